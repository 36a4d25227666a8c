//! `analyze plot`: draws runs, and writes the plotted tables.
//!
//! Each kind of plot is a function in [`kinds`] that returns [`Drawn`]s. Where they are written, and whether the
//! picture, its data or both, is the same for all kinds and decided here.

mod app;
mod baselines;
mod files;
mod groups;
mod kinds;
mod options;
pub(super) mod over_time;
mod ratios;
pub(super) mod requests;
mod size;
mod trends;

use std::path::{Path, PathBuf};

use analyze_measure::model::RunAnalysis;
use analyze_measure::model::select::all;
use analyze_measure::sql::run_columns::RunColumns;
use analyze_read::load::{Run, Selection, SweepChoice};
use analyze_read::{Error, Messages, Result};
use analyze_render::output::image;
use analyze_render::output::{self, CommandFiles, Destination, Format};
use analyze_render::plots::{Figure, LimitLines, Picture, Wording, YLimits};
use analyze_tables::layout;
use analyze_tables::layout::TextTable;
use clap::Args;
/// Lists and parses the kinds of plots.
pub use clap::ValueEnum;
use cli_help::FormatShortcuts;
pub(super) use files::{file_name, path_beside};
pub use kinds::PlotKind;
pub(super) use kinds::latency_bin_ns;
pub use options::{PlotOptions, parse_time_ns, parse_y_limit};
use polars::prelude::*;
use run_folder::output::{FileType, OutputFile, OutputFormat, OutputTypes};

use super::{Answer, RunArgs, TableWriter};

#[derive(Debug, Args)]
pub(crate) struct Plot {
    #[command(flatten)]
    runs: RunArgs,
    #[command(flatten)]
    options: Box<PlotOptions>,
    /// Write the plot (svg) or only its data
    ///
    /// Default: the format that the extension of --output names, or else svg.
    #[arg(long, value_enum)]
    format: Option<PlotFormat>,
    #[command(flatten)]
    shortcuts: FormatShortcuts,
    /// Also write the plotted data as CSV next to the plot
    #[arg(long)]
    with_data: bool,
    /// File to write: .svg, .png or .pdf
    ///
    /// By default, a plot goes to DIR/plots/ and data goes to standard output.
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum PlotFormat {
    /// The plot
    Svg,
    /// The plotted data as text
    Table,
    /// The plotted data as a JSON array of objects
    Json,
    /// The plotted data as CSV with a header
    Csv,
    /// The plotted data as Apache Parquet
    Parquet,
    /// The plotted data as Markdown
    Markdown,
    /// The plotted data as LaTeX
    Latex,
}

impl PlotFormat {
    /// Returns the format of the plotted data; `None` for the plot itself.
    fn table_format(self) -> Option<Format> {
        match self {
            Self::Svg => None,
            Self::Table => Some(Format::Table),
            Self::Json => Some(Format::Json),
            Self::Csv => Some(Format::Csv),
            Self::Parquet => Some(Format::Parquet),
            Self::Markdown => Some(Format::Markdown),
            Self::Latex => Some(Format::Latex),
        }
    }
}

impl OutputFormat for PlotFormat {
    fn file_types(self) -> &'static [FileType] {
        self.table_format().map_or(FileType::IMAGES, Format::file_types)
    }
}

/// A picture and its tables.
pub struct Drawn {
    /// The SVG and its caption.
    pub picture: Picture,
    /// The run, for kinds that draw one picture per run; part of the file name.
    pub run: Option<String>,
    /// The tables; `--format csv` and the like write the first one.
    pub tables: Vec<Data>,
}

/// Draws a plot of the selected runs, with its warnings: one picture, or one per run.
pub fn draw(selection: &Selection, options: &PlotOptions, messages: &mut Messages) -> Result<Vec<Drawn>> {
    options.check()?;
    let options = &options.with_window();
    let figure = Figure {
        title: options.title.clone(),
        width: options.width,
        range: options.range(),
        y_limits: YLimits::new(options.y_min, options.y_max),
        limit_lines: LimitLines::new(&options.limits, options.limit_unit())?,
        x_scale: options.xscale,
        y_scale: options.yscale,
        wording: Wording::new(options.renames.clone(), options.xlabels.clone(), options.ylabels.clone()),
        has_notes: !options.no_notes,
        ..Figure::new(subject(selection))
    };
    let pictures = kinds::draw(selection, options, &figure, messages)?;
    figure.wording.check_used()?;
    figure.y_limits.check_used()?;
    figure.limit_lines.check_used()?;
    for Drawn { picture, .. } in &pictures {
        if let Some(note) = size::describe_height(picture, options) {
            messages.note(note);
        }
        if options.no_notes {
            messages.note(format!("caption: {}", picture.caption));
        }
    }
    Ok(pictures)
}

fn find_run<'a>(opened: &'a [Run], run: &RunAnalysis) -> &'a Run {
    opened.iter().find(|opened| opened.listed.run == run.name()).expect("a selected run was opened")
}

/// A plotted table.
pub struct Data {
    /// Name of the content, as part of a file name.
    pub name: &'static str,
    /// Its rows.
    pub frame: DataFrame,
    /// The same as text; without it every column is shown.
    text: Option<TextTable>,
}

impl Data {
    fn new(name: &'static str, frame: DataFrame) -> Self {
        Self { name, frame, text: None }
    }

    fn with_text(name: &'static str, frame: DataFrame, text: TextTable) -> Self {
        Self { text: Some(text), ..Self::new(name, frame) }
    }

    /// Returns the rows as a table with this text.
    pub fn to_answer(&self, text: TextTable, run_columns: &RunColumns) -> Result<Answer> {
        Answer::new(self.frame.clone(), text).with_run_columns(run_columns)
    }

    /// Returns the text table.
    ///
    /// # Errors
    /// [`Error::Table`] never in practice.
    pub fn text(&self) -> Result<TextTable> {
        Ok(self.text.clone().map_or_else(|| layout::by_run(&self.frame), Ok)?)
    }
}

impl Plot {
    /// Draws the plot and writes the output.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let mut files = self.runs.files();
        let (destination, format) = files.destination(self.output.as_deref(), self.shortcuts.resolve(self.format))?;
        let format = format.table_format();
        if self.with_data && format.is_some() {
            return Err(Error::usage(
                "--with-data only works with a picture\nhint: remove --format, and end --output in .svg, .png or .pdf",
            ));
        }
        if let Some(path) = self.output.as_deref().filter(|_| self.with_data) {
            // Fails before the runs are read. The names of further tables are known only afterwards.
            open_data_file(path, None, &mut files)?;
        }
        let selection = self.runs.selection(messages)?;
        let options = PlotOptions { is_data_only: format.is_some(), ..*self.options.clone() };
        let drawn = draw(&selection, &options, messages)?;
        match format {
            Some(format) => Self::write_table(drawn, &selection, &TableWriter { format, destination }, messages),
            None => self.write_pictures(drawn, &selection, messages),
        }
    }

    /// Writes the first table of each picture.
    fn write_table(
        drawn: Vec<Drawn>,
        selection: &Selection,
        writer: &TableWriter,
        messages: &mut Messages,
    ) -> Result<()> {
        let first: Vec<Data> = drawn.into_iter().filter_map(|drawn| drawn.tables.into_iter().next()).collect();
        let mut text = TextTable::default();
        if writer.format.is_text() {
            let texts = first.iter().map(Data::text).collect::<Result<Vec<_>>>()?;
            text = texts.into_iter().reduce(TextTable::followed_by).unwrap_or_default();
        }
        let frame = all(first.into_iter().map(|data| data.frame).collect())?;
        let answer = Answer::new(frame, text).with_run_columns(&RunColumns::load(selection)?)?;
        writer.write(answer, messages)
    }

    /// Writes pictures, and their tables if requested, and prints the path of each file.
    fn write_pictures(&self, drawn: Vec<Drawn>, selection: &Selection, messages: &mut Messages) -> Result<()> {
        if self.output.is_some() && drawn.len() > 1 {
            return Err(Error::usage(format!(
                "--output names one file, but --kind {} writes one per run and {} runs match\n\
                 hint: remove --output, or pass a single run folder to --dir",
                self.options.kind.unwrap_or_default(),
                drawn.len()
            )));
        }
        let run_columns = self.with_data.then(|| RunColumns::load(selection)).transpose()?;
        for mut drawn in drawn {
            let path = match &self.output {
                Some(path) => path.clone(),
                None => files::claim_default_path(selection, &self.options, &mut drawn)?,
            };
            let tables = if self.with_data { drawn.tables.as_slice() } else { &[] };
            let mut files = self.runs.files();
            let picture = files.open("--output", &path, &OutputTypes::from_format(Some(PlotFormat::Svg)))?;
            let mut data_files = Vec::new();
            for (index, data) in tables.iter().enumerate() {
                data_files.push(open_data_file(&path, (index > 0).then_some(data.name), &mut files)?);
            }
            write_file(&image::encode(&drawn.picture.svg, &picture, messages)?, &picture)?;
            let Some(run_columns) = &run_columns else { continue };
            for (data, file) in drawn.tables.into_iter().zip(data_files) {
                let writer = TableWriter { format: Format::Csv, destination: Destination::File(file.clone()) };
                writer.write(data.to_answer(TextTable::default(), run_columns)?, messages)?;
                print_path(file.path())?;
            }
        }
        Ok(())
    }
}

/// Opens the file of a table next to its picture. The main table has no `name`.
fn open_data_file(picture: &Path, name: Option<&str>, files: &mut CommandFiles) -> Result<OutputFile> {
    files.open("--output", &files::data_path(picture, name), &OutputTypes::given(FileType::Csv))
}

/// Writes a file and prints its path.
pub(super) fn write_file(content: &[u8], file: &OutputFile) -> Result<()> {
    output::write_file(content, "--output", file)?;
    print_path(file.path())
}

fn print_path(path: &Path) -> Result<()> {
    output::write_bytes(format!("{}\n", path.display()).as_bytes(), &Destination::Stdout)
}

/// Describes the selected runs.
fn subject(selection: &Selection) -> String {
    let labels = selection.labels().unwrap_or_else(|| "all labels".to_owned());
    match &selection.sweep {
        Some(SweepChoice::Latest) => format!("{labels} in the latest sweep"),
        Some(SweepChoice::Id(id)) => format!("{labels} in sweep {id}"),
        None => labels,
    }
}
