//! Chooses an output format when `--format` is not given.

use std::path::Path;

use clap::{Args, ValueEnum};

/// The other ways to choose a format, for a command that has `--format json`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Args)]
pub struct FormatShortcuts {
    /// Same as --format json
    #[arg(long, conflicts_with = "format")]
    json: bool,
}

impl FormatShortcuts {
    /// Returns the format that `--format`, `--json` or the extension of `--output` chooses, in this order.
    pub fn resolve<F: ValueEnum>(self, format: Option<F>, output: Option<&Path>) -> Option<F> {
        if self.json { F::from_str("json", false).ok() } else { format.or_else(|| format_from_extension(output?)) }
    }
}

/// Returns the format that a file's extension names.
pub fn format_from_extension<F: ValueEnum>(path: &Path) -> Option<F> {
    let extension = path.extension()?.to_str()?.to_ascii_lowercase();
    let name = match extension.as_str() {
        "dot" | "gv" => "graphviz",
        "md" => "markdown",
        "mmd" => "mermaid",
        "pq" => "parquet",
        "xml" => "junit",
        other => other,
    };
    F::from_str(name, false).ok()
}

/// Returns a note if `--output` is named after a format, but gets the command's `default` one.
pub fn misleading_file_name(path: &Path, default: &str) -> Option<String> {
    const FORMATS: [&str; 14] =
        ["csv", "html", "json", "jsonl", "md", "parquet", "pdf", "png", "svg", "tex", "tsv", "xlsx", "xml", "yaml"];
    // kubectl's users write `-o json`.
    let named = path.extension().unwrap_or(path.as_os_str()).to_str()?.to_ascii_lowercase();
    (FORMATS.contains(&named.as_str()) && !named.eq_ignore_ascii_case(default))
        .then(|| format!("--output: the file {} gets {default}, not {named}", path.display()))
}
