//! Turns a plot into the image format that a file's name asks for.

use std::path::{Path, PathBuf};

use analyze_read::{Error, Messages, Result};
use resvg::tiny_skia::{Color, Pixmap, Transform};
use resvg::usvg::{Options, Tree};
use run_folder::output::FileType;
use svg2pdf::{ConversionOptions, PageOptions};

use super::fonts;

/// Twice the size, so that text stays sharp on slides.
const PNG_ZOOM: f32 = 2.0;
/// For a width in millimetres or inches.
const PRINT_DPI: f32 = 300.0;
const INCHES_PER_METRE: f32 = 1000.0 / 25.4;
/// Each takes 4 MB of memory.
const MEGAPIXELS_MAX: f32 = 100.0;
/// As defined by SVG.
const PIXELS_PER_INCH: f32 = 96.0;
/// Suffixes that name another image format. Any other name, such as `/dev/stdout`, gets SVG.
const UNSUPPORTED: [&str; 15] =
    ["avif", "bmp", "emf", "eps", "gif", "heic", "ico", "jpeg", "jpg", "ps", "svgz", "tif", "tiff", "webp", "wmf"];

/// A file that a plot can be saved to.
#[derive(Debug, Clone)]
pub struct ImageFile {
    path: PathBuf,
    format: ImageFormat,
}

#[derive(Debug, Clone, Copy)]
enum ImageFormat {
    Svg,
    Png,
    Pdf,
}

impl ImageFile {
    /// Chooses the format by the suffix.
    pub fn new(path: &Path) -> Result<Self> {
        let suffix = lowercase_suffix(path);
        let format = match suffix.as_str() {
            "png" => ImageFormat::Png,
            "pdf" => ImageFormat::Pdf,
            other if UNSUPPORTED.contains(&other) => {
                return Err(Error::usage(format!(
                    "{}: cannot save a plot as .{suffix}\nhint: use a name that ends in .svg, .png or .pdf",
                    path.display()
                )));
            }
            _ => ImageFormat::Svg,
        };
        Ok(Self { path: path.to_owned(), format })
    }

    /// Returns the type of the file's content.
    pub fn file_type(&self) -> FileType {
        match self.format {
            ImageFormat::Svg => FileType::Svg,
            ImageFormat::Png => FileType::Png,
            ImageFormat::Pdf => FileType::Pdf,
        }
    }

    /// Whether the suffix names an image format, supported or not.
    pub fn has_image_suffix(path: &Path) -> bool {
        ["svg", "png", "pdf"].iter().chain(&UNSUPPORTED).any(|suffix| *suffix == lowercase_suffix(path))
    }

    /// Returns the file's content for a plot, and warns of characters that it cannot show.
    pub fn encode(&self, svg: &str, messages: &mut Messages) -> Result<Vec<u8>> {
        match self.format {
            ImageFormat::Svg => Ok(svg.as_bytes().to_vec()),
            ImageFormat::Pdf => to_pdf(&self.parse(svg, messages)?),
            ImageFormat::Png => {
                let raster = Raster::new(svg)?;
                self.check_size(&raster)?;
                raster.encode(&self.parse(svg, messages)?)
            }
        }
    }

    fn check_size(&self, &Raster { width, height, .. }: &Raster) -> Result<()> {
        if width as f32 * height as f32 <= 1e6 * MEGAPIXELS_MAX {
            return Ok(());
        }
        Err(Error::usage(format!(
            "{}: the PNG would have {width} x {height} pixels (at most {MEGAPIXELS_MAX} million)\n\
             hint: use a name that ends in .svg or .pdf",
            self.path.display()
        )))
    }

    fn parse(&self, svg: &str, messages: &mut Messages) -> Result<Tree> {
        let tree = Tree::from_str(svg, &fonts::options()).map_err(failed)?;
        let missing = fonts::missing_glyphs(tree.root());
        if !missing.is_empty() {
            messages.warn(format!(
                "{}: missing glyphs for {:?} appear as boxes; install a font that has them, or save the plot as .svg",
                self.path.display(),
                missing.iter().collect::<String>()
            ));
        }
        Ok(tree)
    }
}

fn lowercase_suffix(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_ascii_lowercase()
}

/// The pixels of a PNG.
struct Raster {
    width: u32,
    height: u32,
    zoom: f32,
    is_for_print: bool,
}

impl Raster {
    /// Reads only the opening tag, because laying out all texts of a large picture takes long.
    fn new(svg: &str) -> Result<Self> {
        let (tag, _) = svg.split_once('>').ok_or_else(|| failed("it is not SVG"))?;
        let size = Tree::from_str(&format!("{tag}/>"), &Options::default()).map_err(failed)?.size();
        let width = tag.split_once(" width=\"").and_then(|(_, rest)| rest.split('"').next()).unwrap_or_default();
        let is_for_print = ["mm", "cm", "in"].iter().any(|unit| width.ends_with(unit));
        let zoom = if is_for_print { PRINT_DPI / PIXELS_PER_INCH } else { PNG_ZOOM };
        let [width, height] = [size.width(), size.height()].map(|pixels| (pixels * zoom).round() as u32);
        Ok(Self { width, height, zoom, is_for_print })
    }

    fn encode(&self, tree: &Tree) -> Result<Vec<u8>> {
        let mut pixmap = Pixmap::new(self.width, self.height).ok_or_else(|| failed("it has no pixels"))?;
        // Opaque pixels are the same with and without premultiplied alpha.
        pixmap.fill(Color::WHITE);
        resvg::render(tree, Transform::from_scale(self.zoom, self.zoom), &mut pixmap.as_mut());

        let mut content = Vec::new();
        let mut encoder = png::Encoder::new(&mut content, self.width, self.height);
        encoder.set_color(png::ColorType::Rgba);
        if self.is_for_print {
            let per_metre = (PRINT_DPI * INCHES_PER_METRE).round() as u32;
            encoder.set_pixel_dims(Some(png::PixelDimensions {
                xppu: per_metre,
                yppu: per_metre,
                unit: png::Unit::Meter,
            }));
        }
        let mut writer = encoder.write_header().map_err(failed)?;
        writer.write_image_data(pixmap.data()).map_err(failed)?;
        writer.finish().map_err(failed)?;
        Ok(content)
    }
}

fn to_pdf(tree: &Tree) -> Result<Vec<u8>> {
    svg2pdf::to_pdf(tree, ConversionOptions::default(), PageOptions { dpi: PIXELS_PER_INCH }).map_err(failed)
}

fn failed(cause: impl ToString) -> Error {
    Error::Plot(cause.to_string())
}
