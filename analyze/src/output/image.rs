//! Turns a plot into the image format that a file's name asks for. `rsvg-convert` makes PNG and PDF.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::thread;

use crate::{Error, Result};

const CONVERTER: &str = "rsvg-convert";
const INSTALL_HINT: &str =
    "install it (Debian, Ubuntu: apt install librsvg2-bin; macOS: brew install librsvg), or save the plot as .svg";
/// Suffixes that name another image format. Any other name, such as `/dev/stdout`, gets SVG.
const UNSUPPORTED: [&str; 15] =
    ["avif", "bmp", "emf", "eps", "gif", "heic", "ico", "jpeg", "jpg", "ps", "svgz", "tif", "tiff", "webp", "wmf"];

/// A file that a plot can be saved to.
#[derive(Debug, Clone)]
pub struct ImageFile {
    path: PathBuf,
    /// `None` for SVG.
    converter_args: Option<&'static [&'static str]>,
}

impl ImageFile {
    /// Chooses the format by the suffix, and checks that it can be produced here.
    pub fn new(path: &Path) -> Result<Self> {
        let suffix = lowercase_suffix(path);
        let converter_args: Option<&[&str]> = match suffix.as_str() {
            // Twice the size, so that text stays sharp on slides.
            "png" => Some(&["--format=png", "--zoom=2", "--background-color=white"]),
            "pdf" => Some(&["--format=pdf"]),
            other if UNSUPPORTED.contains(&other) => {
                return Err(Error::usage(format!(
                    "{}: cannot save a plot as .{suffix}\nhint: use a name that ends in .svg, .png or .pdf",
                    path.display()
                )));
            }
            _ => None,
        };
        let file = Self { path: path.to_owned(), converter_args };
        if converter_args.is_some() {
            file.check_output(Command::new(CONVERTER).arg("--version").output())?;
        }
        Ok(file)
    }

    /// Whether the suffix names an image format, supported or not.
    pub(crate) fn has_image_suffix(path: &Path) -> bool {
        ["svg", "png", "pdf"].iter().chain(&UNSUPPORTED).any(|suffix| *suffix == lowercase_suffix(path))
    }

    /// Returns the file's content for a plot.
    pub fn encode(&self, svg: &str) -> Result<Vec<u8>> {
        match self.converter_args {
            Some(args) => self.check_output(convert(svg, args)),
            None => Ok(svg.as_bytes().to_vec()),
        }
    }

    fn check_output(&self, output: io::Result<Output>) -> Result<Vec<u8>> {
        let fallback = "save the plot as .svg";
        let (problem, hint) = match output {
            Ok(output) if output.status.success() => return Ok(output.stdout),
            Ok(output) => {
                let reason = String::from_utf8_lossy(&output.stderr);
                (format!("{CONVERTER} failed ({}): {}", output.status, reason.trim()), fallback)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                (format!("PNG and PDF need the program {CONVERTER}, which is not on PATH"), INSTALL_HINT)
            }
            Err(error) => (format!("cannot run {CONVERTER}: {error}"), fallback),
        };
        Err(Error::output_with_hint(&self.path, hint.to_owned())(problem))
    }
}

fn lowercase_suffix(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_ascii_lowercase()
}

fn convert(svg: &str, args: &[&str]) -> io::Result<Output> {
    let mut child = Command::new(CONVERTER)
        .args(args)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let mut stdin = child.stdin.take().expect("it is piped");
    // On a second thread, because the converter may fill a pipe before it has read everything.
    thread::scope(|scope| {
        // A failed write shows in the converter's exit status.
        scope.spawn(move || stdin.write_all(svg.as_bytes()));
        child.wait_with_output()
    })
}
