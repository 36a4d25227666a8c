//! Turns a plot into the image format that a file's name asks for.

use std::path::{Path, PathBuf};

use resvg::tiny_skia::{Color, Pixmap, Transform};
use resvg::usvg::Tree;
use svg2pdf::{ConversionOptions, PageOptions};

use super::fonts;
use crate::{Error, Messages, Result};

/// Twice the size, so that text stays sharp on slides.
const PNG_ZOOM: f32 = 2.0;
/// As defined by SVG.
const PIXELS_PER_INCH: f32 = 96.0;
/// Suffixes that name another image format. Any other name, such as `/dev/stdout`, gets SVG.
const UNSUPPORTED: [&str; 15] =
    ["avif", "bmp", "emf", "eps", "gif", "heic", "ico", "jpeg", "jpg", "ps", "svgz", "tif", "tiff", "webp", "wmf"];

/// A file that a plot can be saved to.
#[derive(Debug, Clone)]
pub struct ImageFile {
    path: PathBuf,
    /// `None` for SVG.
    convert: Option<Converter>,
}

type Converter = fn(&Tree) -> Result<Vec<u8>>;

impl ImageFile {
    /// Chooses the format by the suffix.
    pub fn new(path: &Path) -> Result<Self> {
        let suffix = lowercase_suffix(path);
        let convert: Option<Converter> = match suffix.as_str() {
            "png" => Some(to_png),
            "pdf" => Some(to_pdf),
            other if UNSUPPORTED.contains(&other) => {
                return Err(Error::usage(format!(
                    "{}: cannot save a plot as .{suffix}\nhint: use a name that ends in .svg, .png or .pdf",
                    path.display()
                )));
            }
            _ => None,
        };
        Ok(Self { path: path.to_owned(), convert })
    }

    /// Whether the suffix names an image format, supported or not.
    pub(crate) fn has_image_suffix(path: &Path) -> bool {
        ["svg", "png", "pdf"].iter().chain(&UNSUPPORTED).any(|suffix| *suffix == lowercase_suffix(path))
    }

    /// Returns the file's content for a plot, and warns of characters that it cannot show.
    pub fn encode(&self, svg: &str, messages: &mut Messages) -> Result<Vec<u8>> {
        let Some(convert) = self.convert else { return Ok(svg.as_bytes().to_vec()) };
        let tree = Tree::from_str(svg, &fonts::options()).map_err(failed)?;
        let missing = fonts::missing_glyphs(tree.root());
        if !missing.is_empty() {
            messages.warn(format!(
                "{}: missing glyphs for {:?} appear as boxes; install a font that has them, or save the plot as .svg",
                self.path.display(),
                missing.iter().collect::<String>()
            ));
        }
        convert(&tree)
    }
}

fn lowercase_suffix(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_ascii_lowercase()
}

fn to_png(tree: &Tree) -> Result<Vec<u8>> {
    let [width, height] = [tree.size().width(), tree.size().height()].map(|pixels| (pixels * PNG_ZOOM).ceil() as u32);
    let mut pixmap = Pixmap::new(width, height).ok_or_else(|| failed("it is too large for a PNG"))?;
    pixmap.fill(Color::WHITE);
    resvg::render(tree, Transform::from_scale(PNG_ZOOM, PNG_ZOOM), &mut pixmap.as_mut());
    pixmap.encode_png().map_err(failed)
}

fn to_pdf(tree: &Tree) -> Result<Vec<u8>> {
    svg2pdf::to_pdf(tree, ConversionOptions::default(), PageOptions { dpi: PIXELS_PER_INCH }).map_err(failed)
}

fn failed(cause: impl ToString) -> Error {
    Error::Plot(cause.to_string())
}
