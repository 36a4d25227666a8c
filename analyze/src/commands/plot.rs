//! `analyze plot`: draws runs, and writes the plotted tables.
//!
//! Each kind of plot is a function in [`kinds`] that returns [`Drawn`]s. Where they are written, and whether the
//! picture, its data or both, is the same for all kinds and decided here.

mod app;
mod groups;
mod kinds;
pub(super) mod over_time;

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use polars::prelude::*;
use run_folder::RunFolder;

use super::{Answer, TableOutput};
use crate::grouped::Grouping;
use crate::load::{self, Listed, Selection, SweepChoice};
use crate::model::select::all;
use crate::output::text::TextTable;
use crate::output::{self, Destination, Format};
use crate::plots::cdf::Scale;
use crate::{Error, Message, Messages, Result, plots};

use crate::output::image::ImageFile;
/// Lists and parses the kinds of plots.
pub use clap::ValueEnum;
pub use kinds::PlotKind;
pub(super) use kinds::latency_bin_ns;

#[derive(Debug, Args)]
pub(crate) struct Plot {
    #[command(flatten)]
    runs: Selection,
    /// Kind of plot: throughput, latency, cdf, delta, members, recovery, ...
    ///
    /// The default is throughput, plus median and p99 latency for runs at a fixed rate, or if only some requests were hurt.
    #[arg(long, value_enum)]
    kind: Option<PlotKind>,
    /// Percentile axis scale for --kind cdf [default: nines]
    #[arg(long, value_enum)]
    scale: Option<Scale>,
    #[command(flatten)]
    grouping: Grouping,
    /// Write the plot (svg) or only its data
    #[arg(long, value_enum, default_value = "svg")]
    format: PlotFormat,
    /// Also write the plotted data as CSV next to the plot
    #[arg(long)]
    with_data: bool,
    /// File to write: .svg, .png or .pdf
    ///
    /// PNG and PDF need rsvg-convert. By default, a plot goes to DIR/plots/ and data goes to standard output.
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
}

/// A picture and its tables.
pub struct Drawn {
    /// The SVG text.
    pub svg: String,
    /// The run, for kinds that draw one picture per run; part of the file name.
    pub run: Option<String>,
    /// The tables; `--format csv` and the like write the first one.
    pub tables: Vec<Data>,
}

/// Draws a plot of the selected runs, with its warnings: one picture, or one per run. Without a kind it draws throughput,
/// and for runs at a fixed rate also latency.
pub fn draw(
    selection: &Selection,
    kind: Option<PlotKind>,
    scale: Option<Scale>,
    grouping: &Grouping,
    messages: &mut Messages,
) -> Result<Vec<Drawn>> {
    let mut pictures = kinds::draw(selection, kind, scale, grouping, messages)?;
    for picture in pictures.iter_mut().filter(|picture| picture.run.is_none()) {
        picture.svg =
            plots::add_warnings(std::mem::take(&mut picture.svg), &messages.warning_lines(Message::to_string))?;
    }
    Ok(pictures)
}

impl Drawn {
    /// Creates the picture of a single run, with only that run's warnings.
    fn for_run(run: &Listed, svg: String, tables: Vec<Data>) -> Result<Self> {
        let mut messages = Messages::default();
        messages.warn_all(load::warnings::about_runs([run]));
        let svg = plots::add_warnings(svg, &messages.warning_lines(Message::to_string))?;
        Ok(Self { svg, run: Some(run.run.clone()), tables })
    }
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
        Self { name, frame, text: Some(text) }
    }

    /// Returns the text table.
    ///
    /// # Errors
    /// [`Error::Table`] never in practice.
    pub fn text(&self) -> Result<TextTable> {
        Ok(self.text.clone().map_or_else(|| TextTable::by_run(&self.frame), Ok)?)
    }
}

impl Plot {
    /// Draws the plot and writes the output.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let format = match self.format {
            PlotFormat::Svg => None,
            PlotFormat::Table => Some(Format::Table),
            PlotFormat::Json => Some(Format::Json),
            PlotFormat::Csv => Some(Format::Csv),
            PlotFormat::Parquet => Some(Format::Parquet),
        };
        if self.with_data && format.is_some() {
            return Err(Error::usage(
                "--with-data only works with --format svg\nhint: remove --format to get the plot and CSV files",
            ));
        }
        if let (Some(path), None) = (&self.output, format) {
            // Fails before the runs are read.
            ImageFile::new(path)?;
        }
        let drawn = draw(&self.runs, self.kind, self.scale, &self.grouping, messages)?;
        match format {
            Some(format) => self.write_table(drawn, format, messages),
            None => self.write_pictures(drawn),
        }
    }

    /// Writes the first table of each picture.
    fn write_table(&self, drawn: Vec<Drawn>, format: Format, messages: &mut Messages) -> Result<()> {
        let first: Vec<Data> = drawn.into_iter().filter_map(|drawn| drawn.tables.into_iter().next()).collect();
        let mut text = TextTable::default();
        if format == Format::Table {
            let texts = first.iter().map(Data::text).collect::<Result<Vec<_>>>()?;
            text = texts.into_iter().reduce(TextTable::followed_by).unwrap_or_default();
        }
        let frame = all(first.into_iter().map(|data| data.frame).collect())?;
        TableOutput { format, output: self.output.clone() }.write(Answer::new(frame, text), messages)
    }

    /// Writes pictures, and their tables if requested, and prints the path of each file.
    fn write_pictures(&self, drawn: Vec<Drawn>) -> Result<()> {
        if self.output.is_some() && drawn.len() > 1 {
            return Err(Error::usage(format!(
                "--output names one file, but --kind {} writes one per run and {} runs match\n\
                 hint: remove --output, or pass a single run folder to --dir",
                self.kind.unwrap_or_default(),
                drawn.len()
            )));
        }
        for drawn in drawn {
            let path = match &self.output {
                Some(path) => path.clone(),
                None => {
                    let subject = drawn.run.unwrap_or_else(|| file_name(&self.runs));
                    path_beside(&self.runs.dir, "plots", subject, |name| {
                        format!("{}_{name}{}.svg", self.kind.unwrap_or_default(), suffix(&self.grouping))
                    })?
                }
            };
            write_file(&ImageFile::new(&path)?.encode(&drawn.svg)?, &path)?;
            for (at, data) in drawn.tables.into_iter().enumerate().filter(|_| self.with_data) {
                let path = data_path(&path, (at > 0).then_some(data.name));
                let to = Destination::File(path.clone());
                output::write(&data.frame, &TextTable::default(), Format::Csv, &to)?;
                print_path(&path)?;
            }
        }
        Ok(())
    }
}

/// Returns the end of a file name that keeps a grouped picture from replacing the ordinary one.
fn suffix(grouping: &Grouping) -> String {
    let keys: String = grouping.by.iter().map(|key| format!("_{}", key.column())).collect();
    let by = if keys.is_empty() { "" } else { "_by" };
    let filtered = if grouping.condition.is_some() { "_where" } else { "" };
    format!("{by}{keys}{filtered}")
}

/// Writes a file and prints its path.
pub(super) fn write_file(content: &[u8], path: &Path) -> Result<()> {
    output::write_bytes(content, &Destination::File(path.to_path_buf()))?;
    print_path(path)
}

fn print_path(path: &Path) -> Result<()> {
    output::write_bytes(format!("{}\n", path.display()).as_bytes(), &Destination::Stdout)
}

/// Returns the path of a table beside its picture. The name of a further table is appended.
fn data_path(picture: &Path, name: Option<&str>) -> PathBuf {
    let mut file = picture.file_stem().unwrap_or_default().to_owned();
    file.push(name.map_or(".csv".to_owned(), |name| format!("_{name}.csv")));
    picture.with_file_name(file)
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

/// Returns the path of a picture or page in a folder beside the runs, and creates the folder. `name` makes the file's
/// name from that of the run, if `dir` is one, else from `subject`.
pub(super) fn path_beside(
    dir: &Path,
    folder: &str,
    subject: String,
    name: impl FnOnce(String) -> String,
) -> Result<PathBuf> {
    let run = RunFolder::open(dir).ok().filter(|run| run.manifest_json().exists()).map(|run| run.name());
    // Run folders are not changed: what is made of one run goes beside its folder.
    let folder = results_dir(dir).join(folder);
    fs::create_dir_all(&folder).map_err(Error::output(&folder))?;
    Ok(folder.join(name(run.unwrap_or(subject))))
}

/// Returns the folder that contains the run folders: the selected one, or the parent of a single run.
pub(super) fn results_dir(dir: &Path) -> PathBuf {
    match RunFolder::open(dir) {
        // `dir` is a bundle: files go beside it.
        _ if dir.is_file() => dir.parent().unwrap_or(Path::new("")).to_path_buf(),
        Ok(run) if run.manifest_json().exists() => {
            // A path such as `.` has no name to remove.
            dir.file_name().and(dir.parent()).map_or_else(|| dir.join(".."), Path::to_path_buf)
        }
        _ => dir.to_path_buf(),
    }
}

const NAME_CHARS_MAX: usize = 100;

/// Returns the patterns and the bundle's name as part of a file name that is valid on every system.
pub(super) fn file_name(selection: &Selection) -> String {
    // A folder may have several bundles.
    let bundle = selection.dir.file_name().filter(|_| selection.dir.is_file()).unwrap_or_default().to_string_lossy();
    let mut words: Vec<&str> = bundle.split('.').next().filter(|name| !name.is_empty()).into_iter().collect();
    words.extend(match &selection.sweep {
        Some(SweepChoice::Id(id)) => Some(id.as_str()),
        Some(SweepChoice::Latest) => Some("latest"),
        None => None,
    });
    words.extend(selection.patterns.iter().map(load::Pattern::as_str));
    let mut name = String::new();
    for c in words.join("_").chars() {
        let c = if c.is_ascii_alphanumeric() || "-+=,.".contains(c) { c } else { '_' };
        if c != '_' || !name.ends_with('_') {
            name.push(c);
        }
    }
    name.truncate(NAME_CHARS_MAX);
    let name = name.trim_matches(['_', '.']);
    if name.is_empty() { "all".to_owned() } else { name.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_become_file_names() {
        for (patterns, expected) in [
            (&[][..], "all"),
            (&["*"], "all"),
            (&["loss*_mid"], "loss_mid"),
            (&["delay1?0_mid", "baseline"], "delay1_0_mid_baseline"),
        ] {
            let patterns = patterns.iter().map(|text| text.parse().expect("a pattern")).collect();
            let selection = Selection { patterns, ..Selection::of(PathBuf::new()) };
            assert_eq!(file_name(&selection), expected);
        }
    }

    #[test]
    fn data_lie_beside_their_picture() {
        let picture = Path::new("plots/delta_delay1.5.svg");
        assert_eq!(data_path(picture, None), Path::new("plots/delta_delay1.5.csv"));
        assert_eq!(data_path(picture, Some("runs")), Path::new("plots/delta_delay1.5_runs.csv"));
    }
}
