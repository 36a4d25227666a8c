//! Writes tables in the requested format, to standard output or to a file.
//!
//! Data go to standard output and everything else to standard error.

mod fonts;
pub mod html;
pub mod image;

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use analyze_measure::export::{csv, json, parquet};
use analyze_read::{Error, Result};
use analyze_tables::{latex, layout, markdown};
use clap::ValueEnum;
use polars::prelude::*;
use run_folder::output::{self, FileType, OpenError, OutputFile, OutputFormat, OutputTypes};

/// Limit on the values of a text table or Markdown page, each of which takes about 60 bytes of memory.
const TEXT_VALUES_MAX: usize = 20_000_000;

/// The format of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Aligned text columns
    Table,
    /// An array of objects; missing values are null
    Json,
    /// CSV with a header row; missing values are empty
    Csv,
    /// Apache Parquet
    Parquet,
    /// The text table as Markdown
    Markdown,
    /// The text table as LaTeX, for the package booktabs
    Latex,
}

impl Format {
    /// Whether it is made from the text table, which has the notes and warnings.
    pub fn is_text(self) -> bool {
        matches!(self, Self::Table | Self::Markdown | Self::Latex)
    }
}

impl OutputFormat for Format {
    fn file_types(self) -> &'static [FileType] {
        match self {
            Self::Table => &[FileType::Text],
            Self::Json => &[FileType::Json],
            Self::Csv => &[FileType::Csv],
            Self::Parquet => &[FileType::Parquet],
            Self::Markdown => &[FileType::Markdown],
            Self::Latex => &[FileType::Latex],
        }
    }
}

/// The files of one command. It opens the outputs, so that none replaces an input or another output.
#[derive(Debug, Default)]
pub struct CommandFiles {
    in_use: Vec<PathBuf>,
}

impl CommandFiles {
    /// Begins with the command's inputs. Arguments that name no file may be among them.
    pub fn new(inputs: impl IntoIterator<Item = impl Into<PathBuf>>) -> Self {
        Self { in_use: inputs.into_iter().map(Into::into).filter(|input| input.is_file()).collect() }
    }

    /// Opens the file that `option` names.
    pub fn open(&mut self, option: &str, path: &Path, types: &OutputTypes) -> Result<OutputFile> {
        let file = OutputFile::open(path, types, &self.in_use).map_err(|error| match error {
            OpenError::Refused(refusal) => {
                Error::usage(format!("{option} {} {refusal}\nhint: {}", path.display(), refusal.hint()))
            }
            OpenError::Io(error) => write_error(option, path, error),
        })?;
        self.in_use.push(path.to_owned());
        Ok(file)
    }

    /// Opens the file of `--output` if there is one, else standard output. Without a `format`, the file's name decides it.
    pub fn destination<F: OutputFormat>(
        &mut self,
        output: Option<&Path>,
        format: Option<F>,
    ) -> Result<(Destination, F)> {
        let types = OutputTypes::from_format(format);
        let file = output.map(|path| self.open("--output", path, &types)).transpose()?;
        let format = F::resolve(format, file.as_ref());
        Ok((file.map_or(Destination::Stdout, Destination::File), format))
    }
}

/// The destination of a result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Destination {
    /// Standard output.
    Stdout,
    /// The file of `--output`.
    File(OutputFile),
}

impl Destination {
    /// Returns the room for text.
    pub fn width(&self) -> layout::Width {
        if *self == Self::Stdout { layout::Width::for_stdout() } else { layout::Width::FILE }
    }

    fn is_terminal(&self) -> bool {
        *self == Self::Stdout && io::stdout().is_terminal()
    }

    /// Whether standard error goes to the same terminal, pipe or file.
    pub fn is_shared_with_stderr(&self) -> bool {
        let is_terminal = io::stdout().is_terminal() && io::stderr().is_terminal();
        let streams = same_file::Handle::stdout().ok().zip(same_file::Handle::stderr().ok());
        *self == Self::Stdout && (is_terminal || streams.is_some_and(|(stdout, stderr)| stdout == stderr))
    }
}

/// Writes a table. `text` is the same table for the formats that are [text](Format::is_text). Only a terminal may get a part
/// of the rows.
///
/// # Errors
/// [`Error::Output`] when it cannot be written, [`Error::Usage`] for Parquet onto a terminal, and for too much text.
pub fn write(frame: &DataFrame, text: &mut layout::TextTable, format: Format, to: &Destination) -> Result<()> {
    if format.is_text() && text.omitted_rows > 0 {
        if format == Format::Table && to.is_terminal() {
            let shown = text.rows.len();
            text.hint(&format!("showing the first {shown} of {} rows; use --output FILE for all", frame.height()));
        } else {
            add_omitted_rows(frame, text)?;
        }
    }
    if format == Format::Parquet && to.is_terminal() {
        return Err(Error::usage("cannot write binary Parquet data to a terminal\nhint: use --output FILE"));
    }
    let mut bytes = Vec::new();
    match format {
        Format::Table => bytes.extend_from_slice(text.render(to.width()).as_bytes()),
        Format::Markdown => bytes.extend_from_slice(markdown::page(text).as_bytes()),
        Format::Latex => bytes.extend_from_slice(latex::page(text).as_bytes()),
        Format::Json => json::write(frame, &mut bytes),
        Format::Csv => csv::write(frame, &mut bytes)?,
        Format::Parquet => parquet::write(frame, &mut bytes).map_err(Error::output("standard output"))?,
    }
    write_bytes(&bytes, to)
}

/// Returns all rows of a table as LaTeX.
pub fn to_latex(frame: &DataFrame, mut text: layout::TextTable) -> Result<String> {
    if text.omitted_rows > 0 {
        add_omitted_rows(frame, &mut text)?;
    }
    Ok(latex::page(&text))
}

/// Completes a table that [`layout::preview`] has made of `frame`.
fn add_omitted_rows(frame: &DataFrame, table: &mut layout::TextTable) -> Result<()> {
    let (rows, columns) = frame.shape();
    if rows * columns > TEXT_VALUES_MAX {
        return Err(Error::usage(format!(
            "{rows} rows of {columns} columns are too many for a text table (at most {} million values)\n\
             hint: use --format csv or --format parquet, or select fewer rows or columns",
            TEXT_VALUES_MAX / 1_000_000
        )));
    }
    table.rows = layout::preview(frame, rows)?.rows;
    table.omitted_rows = 0;
    Ok(())
}

/// Writes bytes to the destination.
///
/// # Errors
/// [`Error::Output`].
pub fn write_bytes(bytes: &[u8], to: &Destination) -> Result<()> {
    match to {
        Destination::Stdout => {
            let hint = "free up disk space, or redirect the output elsewhere".to_owned();
            output::to_stdout(bytes).map(drop).map_err(Error::output_with_hint("standard output", hint))
        }
        Destination::File(file) => write_file(bytes, "--output", file),
    }
}

/// Writes the file that `option` names.
pub fn write_file(bytes: &[u8], option: &str, file: &OutputFile) -> Result<()> {
    file.write(bytes).map_err(|error| write_error(option, file.path(), error))
}

fn write_error(option: &str, path: &Path, error: io::Error) -> Error {
    Error::output_with_hint(path, format!("use {option} to choose another path"))(error)
}
