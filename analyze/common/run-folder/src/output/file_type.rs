//! The types of outputs: their extensions, and whether an existing file has one.
//!
//! For an existing file, the content decides wherever it can, because `--format` allows unknown extensions.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use serde::de::IgnoredAny;
use strum::IntoEnumIterator;

use super::compression::Compression;

/// How much of a file is examined.
const HEAD_BYTES: u64 = 4096;
/// Extensions of settings, source code and metrics, whose content looks like any other text.
const FOREIGN_EXTENSIONS: [&str; 19] = [
    "c", "cfg", "conf", "env", "go", "ini", "ipynb", "js", "metrics", "prom", "py", "r", "rs", "sbatch", "sh", "sql",
    "toml", "yaml", "yml",
];
const FOREIGN_NAMES: [&str; 3] = ["Containerfile", "Dockerfile", "Makefile"];
/// Beginnings of lines in scripts, keys, certificates and pages of metrics.
const FOREIGN_LINES: [&str; 4] = ["#!", "-----BEGIN ", "# HELP ", "# TYPE "];
/// A log line has its time within this many bytes.
const LOG_PREFIX_BYTES: usize = 48;

/// The type of an output's content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, strum::Display, strum::EnumIter)]
pub enum FileType {
    /// Text tables and prose.
    #[strum(to_string = "text")]
    Text,
    /// A Markdown page.
    Markdown,
    /// A table in LaTeX.
    #[strum(to_string = "LaTeX")]
    Latex,
    /// The source of a Mermaid diagram.
    Mermaid,
    /// The source of a Graphviz diagram.
    Graphviz,
    /// CSV with a header row.
    #[strum(to_string = "CSV")]
    Csv,
    /// A single JSON value.
    #[strum(to_string = "JSON")]
    Json,
    /// A Parquet table.
    Parquet,
    /// An SVG image.
    #[strum(to_string = "SVG")]
    Svg,
    /// A PNG image.
    #[strum(to_string = "PNG")]
    Png,
    /// A PDF document.
    #[strum(to_string = "PDF")]
    Pdf,
    /// An HTML page.
    #[strum(to_string = "HTML")]
    Html,
    /// Test results.
    #[strum(to_string = "JUnit XML")]
    Junit,
    /// An interval log of HdrHistogram.
    #[strum(to_string = "a histogram log")]
    HistogramLog,
    /// A bundle of runs.
    #[strum(to_string = "a bundle")]
    Bundle,
}

impl FileType {
    /// The first line of every table in LaTeX.
    pub const LATEX_HEAD: &str =
        "% Written by Laggard. Needs the package booktabs, and graphicx to fit a wide table to the line.";

    /// The types that a picture can have.
    pub const IMAGES: &[Self] = &[Self::Svg, Self::Png, Self::Pdf];

    /// Returns its extensions, the usual one first.
    pub(super) fn extensions(self) -> &'static [&'static str] {
        match self {
            Self::Text => &["txt", "text", "log"],
            Self::Markdown => &["md", "markdown"],
            Self::Latex => &["tex"],
            Self::Mermaid => &["mmd", "mermaid"],
            Self::Graphviz => &["dot", "gv"],
            Self::Csv => &["csv"],
            Self::Json => &["json"],
            Self::Parquet => &["parquet", "pq"],
            Self::Svg => &["svg"],
            Self::Png => &["png"],
            Self::Pdf => &["pdf"],
            Self::Html => &["html", "htm"],
            Self::Junit => &["xml"],
            Self::HistogramLog => &["hlog"],
            Self::Bundle => &["tar"],
        }
    }

    pub(super) fn from_extension(extension: &str) -> Option<Self> {
        Self::iter().find(|file_type| file_type.extensions().contains(&extension))
    }

    pub(super) fn is_binary(self) -> bool {
        matches!(self, Self::Parquet | Self::Png | Self::Pdf | Self::Bundle)
    }

    /// Whether a regular file has this type and compression. An empty file, as from `mktemp`, has every type.
    pub(super) fn matches(self, path: &Path, compression: Option<Compression>) -> io::Result<bool> {
        let file = File::open(path)?;
        let mut head = Vec::new();
        let mut path = path.to_owned();
        match compression {
            Some(compression) if file.metadata()?.len() > 0 => {
                if compression.decoder(file)?.take(HEAD_BYTES).read_to_end(&mut head).is_err() {
                    return Ok(false);
                }
                path.set_extension("");
            }
            _ => drop(file.take(HEAD_BYTES).read_to_end(&mut head)?),
        }
        let extension = path.extension().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_configuration = name.starts_with('.') || FOREIGN_NAMES.contains(&&*name);
        Ok(head.trim_ascii().is_empty() || !is_configuration && self.matches_head(&head, &extension))
    }

    fn matches_head(self, head: &[u8], extension: &str) -> bool {
        let detected = detect(head);
        match (self, detected) {
            // Any other file of this type may be the paper itself.
            (Self::Latex, _) => head.starts_with(Self::LATEX_HEAD.as_bytes()),
            (Self::Markdown | Self::Mermaid | Self::Graphviz, _) => Self::Text.matches_head(head, extension),
            (Self::Text | Self::Csv | Self::Json, _) if FOREIGN_EXTENSIONS.contains(&extension) => false,
            // The header of a query's result can have a single column, or spaces.
            (Self::Csv, Some(Self::Text)) => extension == "csv" || !first_line(head).contains(&b' '),
            _ => detected == Some(self),
        }
    }
}

/// Returns the type of a file that begins with `head`, or `None` if Laggard writes no such outputs.
fn detect(head: &[u8]) -> Option<FileType> {
    match head {
        [b'P', b'A', b'R', b'1', ..] => Some(FileType::Parquet),
        [b'%', b'P', b'D', b'F', ..] => Some(FileType::Pdf),
        [0x89, b'P', b'N', b'G', ..] => Some(FileType::Png),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Some(FileType::Bundle),
        _ if is_binary(head) => None,
        _ => detect_text(String::from_utf8_lossy(head).trim_start_matches('\u{feff}').trim_start()),
    }
}

fn is_binary(head: &[u8]) -> bool {
    // The head may end within a character.
    head.contains(&0) || str::from_utf8(head).is_err_and(|error| error.error_len().is_some())
}

fn detect_text(text: &str) -> Option<FileType> {
    if text.starts_with('<') {
        let text = text.to_ascii_lowercase();
        // A page may contain images, so the order matters.
        let roots = [("<html", FileType::Html), ("<svg", FileType::Svg), ("<testsuite", FileType::Junit)];
        return roots.into_iter().find(|(tag, _)| text.contains(tag)).map(|(_, file_type)| file_type);
    }
    if text.starts_with("#[Histogram log") {
        return Some(FileType::HistogramLog);
    }
    if text.starts_with(['[', '{']) {
        let is_one_value = serde_json::from_str::<IgnoredAny>(text).err().is_none_or(|error| error.is_eof());
        return is_one_value.then_some(FileType::Json);
    }
    let header = first_line(text.as_bytes());
    if header.contains(&b',') && !header.contains(&b' ') {
        return Some(FileType::Csv);
    }
    let is_foreign = text.lines().any(|line| FOREIGN_LINES.iter().any(|start| line.starts_with(start)));
    if is_foreign || is_log(text) { None } else { Some(FileType::Text) }
}

fn first_line(head: &[u8]) -> &[u8] {
    head.split(|&byte| byte == b'\n').next().unwrap_or_default()
}

/// Whether most lines are log records. The rows of a table may have times too, but follow a header of aligned columns.
fn is_log(text: &str) -> bool {
    let has_table_header = text.lines().next().is_some_and(|line| line.contains("  ") && !is_log_record(line));
    let records = text.lines().filter(|line| is_log_record(line)).count();
    !has_table_header && 2 * records > text.lines().count()
}

fn is_log_record(line: &str) -> bool {
    let prefix = &line.as_bytes()[..line.len().min(LOG_PREFIX_BYTES)];
    let has_time = prefix.windows(8).any(|bytes| match bytes {
        [h1, h2, b':', m1, m2, b':', s1, s2] => [h1, h2, m1, m2, s1, s2].into_iter().all(u8::is_ascii_digit),
        _ => false,
    });
    has_time || line.contains("{\"")
}

#[cfg(test)]
mod tests {
    use super::FileType::*;
    use super::*;

    #[test]
    fn detects_types_by_content() {
        let cases: [(&[u8], _); 19] = [
            (b"run  p99_ms\na       1.5\n", Some(Text)),
            (b"Slow, but no request failed.\n", Some(Text)),
            (b"time      n\n10:00:00  1\n10:00:01  2\n", Some(Text)),
            (b"cut within \xc3", Some(Text)),
            (b"run,p99_ms\na,1.5\n", Some(Csv)),
            (b"[\n{\"a\":1},\n{\"a", Some(Json)),
            (b"\xef\xbb\xbf{}\n", Some(Json)),
            (b"<!DOCTYPE html>\n<HTML><svg>", Some(Html)),
            (b"<?xml version=\"1.0\"?>\n<svg>", Some(Svg)),
            (b"<?xml version=\"1.0\"?>\n<testsuites>", Some(Junit)),
            (b"<?xml version=\"1.0\"?>\n<project>", None),
            (b"[[rule]]\n", None),
            (b"{\"level\":\"info\"}\n{\"level\":\"warn\"}\n", None),
            (b"Jan  5 10:00:00 host etcd[1]: ready\n", None),
            (b"Defaulted container \"etcd\"\n{\"level\":\"info\"}\n{\"level\":\"warn\"}\n", None),
            (b"# HELP up Whether it is up.\nup 1\n", None),
            (b"Bag Attributes\n-----BEGIN PRIVATE KEY-----\n", None),
            (b"\x1f\x8b\x08", None),
            (b"a\0b", None),
        ];
        for (head, expected) in cases {
            assert_eq!(detect(head), expected, "{}", String::from_utf8_lossy(head));
        }
    }

    #[test]
    fn configuration_without_an_extension_is_no_text_of_ours() {
        let folder = tempfile::tempdir().unwrap();
        for (name, is_text) in [("notes", true), (".env", false), ("test.env", false), ("Dockerfile", false)] {
            let path = folder.path().join(name);
            std::fs::write(&path, "A=1\n").unwrap();
            assert_eq!(Text.matches(&path, None).unwrap(), is_text, "{name}");
        }
    }

    #[test]
    fn extension_decides_where_content_cannot() {
        assert!(Text.matches_head(b"repeat = 3\n", "log") && !Text.matches_head(b"repeat = 3\n", "toml"));
        assert!(Json.matches_head(b"{}", "json") && !Json.matches_head(b"{}", "ipynb"));
        assert!(Csv.matches_head(b"p99 in ms\n", "csv") && !Csv.matches_head(b"p99 in ms\n", "txt"));
        assert!(Csv.matches_head(b"count\n3\n", "txt"));
    }
}
