//! `analyze compare`: compares two runs or two sets of runs, and reports whether they agree.

mod side;

use std::path::{Path, PathBuf};

use analyze_measure::model::select::one;
use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::per_run::recovery::Rule;
use analyze_measure::table_row::{Cells, TableRow, without_wide_columns};
use analyze_read::load::Catalog;
use analyze_read::{Error, Message, Messages, OptionName, Result};
use analyze_render::output::{CommandFiles, image};
use analyze_render::{output, plots};
use analyze_tables::conclusions::compare::pairing::Pairing;
use analyze_tables::conclusions::compare::{CompareRow, Conclusion, USUAL, differences};
use analyze_tables::text;
use clap::Args;
use findings::Quantity;
use findings::text::load;
use polars::prelude::DataFrame;
use run_folder::RunFolder;
use run_folder::operation::Kind;
use run_folder::output::{FileType, OutputTypes};
pub use side::NamedSelection;
use side::Resolved;

use super::{Answer, TableOutput, find_metrics};

pub(super) const HELP: &str = "\
A and B can each be any of the following. The first match is used. They must have no run in common.
  - a run: its folder, its name in --dir, or BUNDLE:NAME
  - a results folder or a bundle, with all its runs
  - a sweep: its manifest (sweeps/ID.json), its plan file, its id, or `latest`
  - a pattern that matches labels in --dir, such as 'loss*_mid'

The text sets A and B side by side, as the summary of a sweep does, and marks the quantities in which they differ. These \
are absolute values during the fault, so a slower machine makes its side worse. --plot and --wide compare effects, which \
depend less on the machine.

An effect is the value during the fault divided by the value before it, over all kinds of operation. If the fault lasts \
the whole run, the baselines of the same side are used instead. If a side has no reference, the values themselves are \
compared. For not_ok_share, effects are differences, and agree within one percentage point.

Agreement depends on the 95 % interval of B/A, and does not affect the exit code:
  agree        the interval is entirely between 1/margin and margin (see --margin)
  differ       the interval is entirely outside that range, and beyond normal variation
  cannot tell  neither

A lower bound (>=) never agrees, and differs only from an exact effect below it. Effects do not differ if the fault \
added the same time on both sides, and latencies agree if the intervals of these times show it. Under random loss or \
corruption of packets, a single run never differs from runs with the same fault, and from those with another fault only \
beyond a factor of 10.

Labels are matched by name. Sides with no label in common are matched by fault strength, provided that the labels in \
each differ only in strength. Sides with one label each are compared directly. Intervals use Welch's t on the \
logarithms, over the runs of both sides. A single run with a time before its fault uses its within-run interval, \
marked `w`, which excludes the variation between runs. Other single runs have no interval.";

#[derive(Debug, Args)]
pub(crate) struct CompareArgs {
    /// Run, results folder, sweep or label pattern to compare
    #[arg(value_name = "A")]
    a: String,
    /// Run or set of runs to compare with A
    ///
    /// If omitted, A must be a run from `recorder reproduce`. It is compared with its original, which must be in the
    /// same results folder.
    #[arg(value_name = "B")]
    b: Option<String>,
    /// Results folder or bundle to read
    #[arg(long, value_name = "DIR", default_value = run_folder::DEFAULT_RESULTS_DIR)]
    dir: PathBuf,
    /// Include failed runs whose files are complete
    #[arg(long)]
    include_failed: bool,
    /// Select one operation kind, such as get, lease or watch
    ///
    /// By default, all kinds in the run's --mix are included.
    #[arg(long = "of", value_name = "KIND", value_parser = analyze_read::load::parse_kind)]
    of_kind: Option<Kind>,
    #[command(flatten)]
    options: Compare,
    #[command(flatten)]
    output: TableOutput,
}

/// The options of `analyze compare`.
#[derive(Debug, Args)]
pub struct Compare {
    /// Largest ratio between B and A that counts as equal
    ///
    /// Must be at least 1. For not_ok_share (unacknowledged operations),
    /// a difference of up to one percentage point counts as equal.
    #[arg(long, value_name = "FACTOR", default_value_t = Self::default().margin)]
    pub margin: f64,
    /// Metric whose effects are compared (repeatable)
    ///
    /// One of throughput, p50, p90, p95, p99, p99.9, mean and error_rate, or its column in `analyze summary`. Implies --wide.
    #[arg(long = "metric", value_name = "NAME", default_values_t = Self::default().metrics)]
    pub metrics: Vec<String>,
    /// List how B differs from A, one row per measured quantity
    #[arg(long)]
    pub findings: bool,
    /// Add the effects, which are relative to each side's time without the fault
    #[arg(long)]
    pub wide: bool,
    /// Also plot the comparison to this file: .svg, .png or .pdf
    #[arg(long, value_name = "FILE")]
    pub plot: Option<PathBuf>,
}

impl Default for Compare {
    fn default() -> Self {
        Self {
            margin: 1.25,
            metrics: USUAL.map(|metric| metric.to_string()).to_vec(),
            findings: false,
            wide: false,
            plot: None,
        }
    }
}

impl CompareArgs {
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let sides = std::iter::once(&self.a).chain(&self.b).map(Path::new);
        let mut files = CommandFiles::new(sides.chain([self.dir.as_path()]));
        let writer = self.output.open(&mut files)?;
        if let Some(path) = &self.options.plot {
            files.open("--plot", path, &OutputTypes::by_name(FileType::IMAGES))?;
        }
        writer.write(self.answer(messages)?, messages)
    }

    /// Finds the two sides and compares them, the original first.
    fn answer(&self, messages: &mut Messages) -> Result<Answer> {
        let metrics = self.options.validate()?;
        let first = side::resolve("A", &self.a, &self.dir, self.include_failed)?;
        let (mut a, mut b) = match (&self.b, &first.run) {
            (Some(b), _) => (first, side::resolve("B", b, &self.dir, self.include_failed)?),
            (None, Some(repeat)) => (Resolved::of_run(original_of(repeat)?, self.include_failed), first),
            (None, None) => {
                return Err(Error::usage(format!(
                    "nothing to compare {} with\n\
                     hint: add a second argument; it is optional only for a run from `recorder reproduce`",
                    first.name
                )));
            }
        };
        a.selection.of_kind = self.of_kind;
        b.selection.of_kind = self.of_kind;
        self.options.two_sides(a, b, &metrics, messages)
    }
}

impl Compare {
    /// Compares two selections, the original first.
    pub fn answer(&self, a: NamedSelection, b: NamedSelection, messages: &mut Messages) -> Result<Answer> {
        let metrics = self.validate()?;
        self.two_sides(Resolved::from_selection(a)?, Resolved::from_selection(b)?, &metrics, messages)
    }

    /// Validates the options and returns the metrics.
    fn validate(&self) -> Result<Vec<Quantity>> {
        if !(self.margin >= 1.0 && self.margin.is_finite()) {
            return Err(Error::invalid_value(
                OptionName::Margin,
                self.margin,
                "expected a factor of at least 1, such as 1.25",
            ));
        }
        find_metrics(&self.metrics, &Quantity::METRICS)
    }

    fn two_sides(&self, a: Resolved, b: Resolved, metrics: &[Quantity], messages: &mut Messages) -> Result<Answer> {
        let sides = [self.load("A", &a, messages)?, self.load("B", &b, messages)?];
        let pairing = Pairing::new(sides.each_ref());
        refuse_shared_runs(&pairing, [&a.name, &b.name])?;
        let conclusion = Conclusion::new(&pairing, side::short_names([&a, &b]), metrics, self.margin);
        if pairing.pairs.is_empty() {
            return Err(Error::nothing(nothing_in_common(&conclusion.sides, &pairing.unpaired_names())));
        }
        messages.warn_all(describe_different_loads(&pairing, &conclusion.sides));
        warn_of_left_out(&pairing.unpaired_names(), &conclusion.sides, messages);
        if let Some(path) = &self.plot {
            write_plot(&conclusion, &pairing, path, messages)?;
        }
        let are_single_runs = a.run.is_some() && b.run.is_some();
        let matching =
            text::compare::describe_matching(pairing.match_by).filter(|_| !are_single_runs).map(str::to_owned);
        messages.note_all(matching.clone());
        if self.findings {
            return Answer::from_findings(&conclusion.finding_rows());
        }
        let mut text = conclusion.summary.to_text();
        text.last_mut().legends.extend(text::compare::count_agreement(&conclusion));
        let mut notes = describe_differences(&pairing, &conclusion.sides);
        notes.extend(matching);
        text.last_mut().notes = notes;
        let is_wide = self.wide || metrics != USUAL;
        if !is_wide {
            text.last_mut()
                .hint("use --wide for the effects, --findings for all findings, or --format csv for intervals");
        }
        let mut frame = CompareRow::frame(&conclusion.rows(is_wide))?;
        let mut data_notes = conclusion.notes();
        if is_wide {
            let mut effects = text::compare::table(&conclusion);
            let has_fixed_rate = pairing.runs().concat().iter().any(|run| run.is_open_loop());
            effects.legends.extend(has_fixed_rate.then(|| load::FIXED_RATE_NOTE.to_owned()));
            text.appendices.push(effects);
            data_notes.push(text::compare::overall(&conclusion));
        } else {
            frame = without_wide_columns(&frame, &CompareRow::describe());
        }
        Ok(Answer { data_notes, ..Answer::new(frame, text) })
    }

    fn load(&self, letter: &str, side: &Resolved, messages: &mut Messages) -> Result<Analysis> {
        let mut needs = Needs::for_findings(Rule::default());
        needs.parts.extend(self.plot.is_some().then_some(Need::CdfLine));
        if let Some(run) = &side.run {
            // Fails with the reason why this run cannot be used.
            one(run, side.selection.include_failed)?;
        }
        Analysis::load(&side.selection, &needs, messages).map_err(|error| match error {
            Error::Nothing(_) if side.run.is_some() => messages.errors.pop().unwrap_or(error),
            Error::Nothing(problem) => Error::nothing(Message::from(format!("{letter} ({}): ", side.name)) + problem),
            other => other,
        })
    }
}

/// Says in which settings the sides differ.
fn describe_differences(pairing: &Pairing<'_>, sides: &[String; 2]) -> Vec<String> {
    let [a, b] = pairing.runs().map(|runs| Vec::from_iter(runs.iter().map(|run| run.listed.clone())));
    let mut notes = text::differences::describe(&differences::of_sets(&a, &b), sides);
    let varying = differences::varying(&a, &b);
    if !varying.is_empty() {
        notes.push(format!("settings that vary within the sets rather than between them: {}", varying.join(", ")));
    }
    notes
}

fn warn_of_left_out(left_out: &[Vec<String>; 2], sides: &[String; 2], messages: &mut Messages) {
    let sides = sides.iter().zip(left_out).filter(|(_, names)| !names.is_empty());
    messages.warn_all(sides.map(|(side, names)| format!("only in {side}, not compared: {}", names.join(", "))));
}

fn describe_different_loads(pairing: &Pairing<'_>, [name_a, name_b]: &[String; 2]) -> Option<String> {
    pairing.pairs.iter().find_map(|pair| {
        let [a, b] = pair.each_ref().map(|arm| load::describe(&arm.runs[0].listed.manifest.spec.workload));
        (a != b).then(|| {
            format!(
                "the sides have different loads, which alone can cause differences: {a} in {name_a}; {b} in {name_b}"
            )
        })
    })
}

fn refuse_shared_runs(pairing: &Pairing<'_>, [name_a, name_b]: [&str; 2]) -> Result<()> {
    let [mut shared, runs_b] = pairing.runs();
    shared.retain(|a| runs_b.iter().any(|b| a.listed.manifest == b.listed.manifest));
    let Some(first) = shared.iter().map(|run| run.name()).min() else { return Ok(()) };
    let more = if shared.len() > 1 { format!(" and {} more", shared.len() - 1) } else { String::new() };
    Err(Error::usage(format!(
        "cannot compare runs with themselves: A ({name_a}) and B ({name_b}) both include {first}{more}\n\
         hint: select different runs for each side, such as two labels or two sweeps"
    )))
}

/// Draws the comparison from its tables.
fn write_plot(conclusion: &Conclusion, pairing: &Pairing<'_>, path: &Path, messages: &mut Messages) -> Result<()> {
    let [a, b]: &[Vec<DataFrame>; 2] = &pairing.runs().map(|runs| {
        runs.iter().filter(|_| pairing.pairs.len() == 1).map(|run| DataFrame::clone(&run.results.cdf)).collect()
    });
    let figure = plots::Figure { warnings: messages.plot_warnings(), ..plots::Figure::new("") };
    let svg = plots::compare::draw_svg(conclusion, &text::compare::overall(conclusion), (a, b), &figure)?.svg;
    let file = CommandFiles::default().open("--plot", path, &OutputTypes::by_name(FileType::IMAGES))?;
    output::write_file(&image::encode(&svg, &file, messages)?, "--plot", &file)
}

/// Returns why two sets cannot be compared, with the experiments of each.
fn nothing_in_common([a, b]: &[String; 2], experiments: &[Vec<String>; 2]) -> String {
    let [in_a, in_b] = experiments.each_ref().map(|names| findings::text::enumerate(names, 6));
    format!(
        "the sides have no comparable runs: {a} has {in_a}; {b} has {in_b}\n\
         hint: select runs with the same labels or fault strengths, or one label on each side"
    )
}

/// Returns the run that another one reproduces.
fn original_of(repeat: &RunFolder) -> Result<RunFolder> {
    let Some(original) = repeat.manifest()?.reproduces else {
        return Err(Error::usage(format!(
            "nothing to compare {} with: it is not a reproduction of another run\n\
             hint: pass the other run as a second argument",
            repeat.name()
        )));
    };
    let catalog = Catalog::read(repeat.dir().parent().unwrap_or(Path::new(".")))?;
    let Some(folder) = catalog.get(&original) else {
        return Err(Error::nothing(format!(
            "{} is a reproduction of {original}, which is not in the same results folder\n\
             hint: pass both run folders as arguments, the original first",
            repeat.name()
        )));
    };
    Ok(folder.clone())
}
