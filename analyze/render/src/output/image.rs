//! Turns a plot into the image format that a file's name asks for.

use std::path::Path;

use analyze_read::{Error, Messages, Result};
use resvg::tiny_skia::{Color, Pixmap, Transform};
use resvg::usvg::{Options, Tree};
use run_folder::output::{FileType, OutputFile};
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

/// Returns the content of a file that was opened for [`FileType::IMAGES`], and warns of characters that it cannot show.
pub fn encode(svg: &str, file: &OutputFile, messages: &mut Messages) -> Result<Vec<u8>> {
    match file.file_type() {
        FileType::Pdf => to_pdf(&parse(svg, file.path(), messages)?),
        FileType::Png => {
            let raster = Raster::new(svg)?;
            check_size(&raster, file.path())?;
            raster.encode(&parse(svg, file.path(), messages)?)
        }
        _ => Ok(svg.as_bytes().to_vec()),
    }
}

fn check_size(&Raster { width, height, .. }: &Raster, path: &Path) -> Result<()> {
    if width as f32 * height as f32 <= 1e6 * MEGAPIXELS_MAX {
        return Ok(());
    }
    Err(Error::usage(format!(
        "{}: the PNG would have {width} x {height} pixels (at most {MEGAPIXELS_MAX} million)\n\
         hint: use a name that ends in .svg or .pdf",
        path.display()
    )))
}

fn parse(svg: &str, path: &Path, messages: &mut Messages) -> Result<Tree> {
    let tree = Tree::from_str(svg, &fonts::options()).map_err(failed)?;
    let missing = fonts::missing_glyphs(tree.root());
    if !missing.is_empty() {
        messages.warn(format!(
            "{}: missing glyphs for {:?} appear as boxes; install a font that has them, or save the plot as .svg",
            path.display(),
            missing.iter().collect::<String>()
        ));
    }
    Ok(tree)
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
