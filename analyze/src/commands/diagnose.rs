//! `analyze diagnose`: names the member and the cause of a slow or broken cluster from its logs and metrics.

use std::io::{self, IsTerminal, Write};
use std::path::{Path, PathBuf};

use analyze_read::{Error, Messages, Result, import, interruption, load};
use analyze_render::output::{self, CommandFiles, image};
use analyze_render::{plots, report};
use analyze_tables::layout::Width;
use analyze_tables::text;
use clap::{Args, ValueEnum};
use cli_help::FormatShortcuts;
use diagnosis::Diagnosis;
use run_folder::output::{FileType, OutputFormat, OutputTypes};
use run_folder::shell::quoted;

pub(super) const HELP: &str = "\
Reads logs of etcd 3.3 to 3.7 with any prefix or JSON envelope, saved /metrics pages, raw Prometheus samples, etcdctl \
output and client errors. Files may be in tar or zip archives, and compressed with gzip, xz or zstd. The command makes \
no network connections. Its output contains no keys, values, user names or tokens.

Exit codes:
  0  success, even if the diagnosis is \"cannot tell\"
  1  the result could not be written
  2  invalid arguments, an unreadable path, or input that is too large or from several clusters
  3  the input contains no etcd log lines, metrics or status";

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum DiagnosisFormat {
    /// Findings with their evidence, and a summary of the input
    #[value(alias = "table")]
    Text,
    /// An array with one object per finding; the input summary goes to standard error
    Json,
}

impl OutputFormat for DiagnosisFormat {
    fn file_types(self) -> &'static [FileType] {
        match self {
            Self::Text => &[FileType::Text],
            Self::Json => &[FileType::Json],
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct Diagnose {
    /// Log and metrics files or folders, or - for standard input
    ///
    /// All input must come from the same cluster.
    #[arg(value_name = "PATH", required = true)]
    paths: Vec<PathBuf>,
    /// Output format: text or json
    ///
    /// Default: the format that the extension of --output names, or else text.
    #[arg(long, value_enum)]
    format: Option<DiagnosisFormat>,
    #[command(flatten)]
    shortcuts: FormatShortcuts,
    /// Write to this file instead of standard output
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Also draw a timeline of each member to this file: .svg, .png or .pdf
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// Also write the findings and timeline to this HTML file
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

/// A diagnosis in all its forms.
#[derive(Debug, Clone)]
pub struct RenderedDiagnosis {
    /// For a terminal.
    pub text: String,
    /// The findings as an array.
    pub json: String,
    /// The timeline, or a picture that says why there is none.
    pub svg: String,
    /// The one-page report.
    pub html: String,
    /// What was read, skipped and missing, and the state of each member.
    pub notes: Vec<String>,
}

/// Diagnoses files and folders.
pub fn diagnose(paths: &[PathBuf]) -> Result<RenderedDiagnosis> {
    diagnose_for_width(paths, Width::FILE)
}

fn diagnose_for_width(paths: &[PathBuf], width: Width) -> Result<RenderedDiagnosis> {
    let diagnosis: Diagnosis =
        diagnosis::diagnose(paths, &|| interruption::check().is_err()).map_err(|error| match error {
            diagnosis::Error::Interrupted => Error::Interrupted,
            diagnosis::Error::NoInput(_) => {
                let hint = paths.iter().find_map(|path| hint_for_recordings(path));
                Error::nothing(format!("{error}{}", hint.map_or(String::new(), |hint| format!("\nhint: {hint}"))))
            }
            _ => Error::usage(error.to_string()),
        })?;
    let svg = plots::diagnosis::draw(&diagnosis)?.svg;
    Ok(RenderedDiagnosis {
        text: text::diagnosis::render(&diagnosis, width),
        json: serde_json::to_string_pretty(&diagnosis.findings).expect("findings have only string keys") + "\n",
        html: report::diagnosis::html(&diagnosis, &svg),
        svg,
        notes: [diagnosis.notes, diagnosis.members].concat(),
    })
}

/// Names the command for recorded requests, which are no input of a diagnosis.
fn hint_for_recordings(path: &Path) -> Option<String> {
    if path.is_dir() && load::open_catalog(path, &[]).is_ok() {
        return Some(format!("for recorded runs, use `analyze verdict {}`", quoted(&path.to_string_lossy())));
    }
    import::hint(path)
}

impl Diagnose {
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let mut files = self.files();
        let (destination, format) = files.destination(self.output.as_deref(), self.shortcuts.resolve(self.format))?;
        let images = OutputTypes::by_name(FileType::IMAGES);
        let timeline = self.svg.as_deref().map(|path| files.open("--svg", path, &images)).transpose()?;
        let html = OutputTypes::given(FileType::Html);
        let page = self.html.as_deref().map(|path| files.open("--html", path, &html)).transpose()?;
        if self.reads_stdin() && io::stdin().is_terminal() {
            let _ = writeln!(io::stderr(), "Paste the log, then press Ctrl-D.");
        }
        let rendered = diagnose_for_width(&self.paths, destination.width())?;
        if let Some(file) = &timeline {
            output::write_file(&image::encode(&rendered.svg, file, messages)?, "--svg", file)?;
        }
        if let Some(file) = &page {
            output::write_file(rendered.html.as_bytes(), "--html", file)?;
        }
        let findings = match format {
            DiagnosisFormat::Text => rendered.text,
            DiagnosisFormat::Json => {
                messages.note_all(rendered.notes);
                rendered.json
            }
        };
        output::write_bytes(findings.as_bytes(), &destination)
    }

    fn reads_stdin(&self) -> bool {
        self.paths.iter().any(|path| path == Path::new("-"))
    }

    /// Returns the files that the command reads, or was meant to read.
    fn files(&self) -> CommandFiles {
        let mut inputs = self.paths.clone();
        if self.reads_stdin() {
            inputs.push("/dev/stdin".into());
        }
        // Evidence is text or JSON too. It may be in a folder that is read, or the first match of `--output *.json`.
        if let Some(output) = &self.output
            && output.is_file()
            && diagnosis::has_member_data(output)
        {
            inputs.push(output.clone());
        }
        CommandFiles::new(inputs)
    }
}
