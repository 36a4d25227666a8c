//! `analyze compare`: compares two runs or two sets of runs, and reports whether they agree.

mod side;

use std::path::{Path, PathBuf};

use clap::Args;
use polars::prelude::DataFrame;
use run_folder::RunFolder;

use super::{Answer, TableOutput, find_metrics, metrics_of_data};
use crate::conclusions::compare::Conclusion;
use crate::effects::compare::sets::{self, Set};
use crate::effects::compare::{self, CompareRow, differences};
use crate::effects::delta::METRICS;
use crate::effects::noise::Noise;
use crate::load::{Listed, Run, Selection, results_folder};
use crate::model::select::one;
use crate::model::{Analysis, Need, Needs, RunAnalysis};
use crate::output;
use crate::tables::KindDetail;
use crate::tables::metric::Metric;
use crate::tables::recovery::Rule;
use crate::tables::table_row::TableRow;
use crate::{Error, Message, Messages, OptionName, Result, plots, text};

use crate::output::image::ImageFile;
use side::Resolved;

pub(super) const HELP: &str = "\
A and B can each be any of the following. The first match is used, and a note is printed if the name is ambiguous.
  - a run: its folder, its name in --dir, or BUNDLE:NAME
  - a results folder or a bundle, with all its runs
  - a sweep: its manifest (sweeps/ID.json), its plan file, its id, or `latest`
  - a pattern that matches labels in --dir, such as 'loss*_mid'

The first sentence of the output states which side is worse in any recorded quantity, using the rules of `analyze \
etcd`. It compares absolute values during the fault, so a slower machine makes its side worse. The table compares \
effects, which compensates for that.

An effect is the value during or after the fault divided by the value before it. If the fault lasts the whole run, the \
baselines of the same set are used instead. With no reference (`compared` is `all` or `during`), the effect is the \
absolute value in ops/s or ms. For not_ok_share, the effects, B - A and the margin are differences in percentage \
points.

The verdict depends on the 95 % interval of B/A, and does not affect the exit code:
  agree        the interval is entirely between 1/margin and margin (see --margin)
  differ       the interval is entirely outside that range
  cannot tell  neither
A lower bound (>=) never agrees, and differs only from an exact effect below it.

For two runs, the margin is widened if necessary to cover normal variation. The intervals come from a block bootstrap \
within each run, and exclude run-to-run variation.

For two sets, labels are matched by name. Sets with no label in common are matched by fault strength, provided that \
the labels in each set differ only in strength. Sets with one label each are compared directly. Intervals use Welch's \
t on the logarithms, over the runs of both sets. A label with a single run uses its within-run interval, marked `w`. \
A ratio outside the margin but within normal variation is `cannot tell`. Runs with a leader change are compared only \
with each other. Runs are also matched by workload, cluster and fault if both sets have such runs. If operations \
succeeded in only one set, the verdict is `differ`. If only some runs of a set had no successful operation, it is \
`cannot tell`.";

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
    #[command(flatten)]
    options: Compare,
    #[command(flatten)]
    pub(super) output: TableOutput,
}

/// The options of `analyze compare`.
#[derive(Debug, Args)]
pub struct Compare {
    /// Largest ratio between B and A that counts as equal
    ///
    /// Must be at least 1. When two runs are compared, it is raised if necessary to cover normal variation. For
    /// not_ok_share (unacknowledged operations), a difference of up to one percentage point counts as equal.
    #[arg(long, value_name = "FACTOR", default_value_t = Self::default().margin)]
    pub margin: f64,
    /// Metric to compare sets of runs by (repeatable)
    ///
    /// Use the column names of `analyze delta`.
    #[arg(long = "metric", value_name = "NAME", default_values_t = Self::default().metrics)]
    pub metrics: Vec<String>,
    /// List how B differs from A, one row per measured quantity
    #[arg(long)]
    pub findings: bool,
    /// Also plot the comparison to this file: .svg, .png or .pdf
    #[arg(long, value_name = "FILE")]
    pub plot: Option<PathBuf>,
}

impl Default for Compare {
    fn default() -> Self {
        Self {
            margin: 1.25,
            metrics: sets::USUAL.map(|metric| metric.to_string()).to_vec(),
            findings: false,
            plot: None,
        }
    }
}

impl CompareArgs {
    /// Finds the two sides and compares them, the original first.
    pub(super) fn answer(&self, messages: &mut Messages) -> Result<Answer> {
        let metrics = self.options.validate()?;
        let first = side::resolve("A", &self.a, &self.dir, self.include_failed, messages)?;
        let (a, b) = match (&self.b, &first.run) {
            (Some(b), _) => (first, side::resolve("B", b, &self.dir, self.include_failed, messages)?),
            (None, Some(repeat)) => (Resolved::of_run(original_of(repeat)?, self.include_failed), first),
            (None, None) => {
                return Err(Error::usage(format!(
                    "nothing to compare {} with\n\
                     hint: add a second argument; it is optional only for a run from `recorder reproduce`",
                    first.name
                )));
            }
        };
        self.options.two_sides(a, b, &metrics, messages)
    }
}

impl Compare {
    /// Compares two selections, the original first. Each has a name for the output.
    pub fn answer(&self, a: (String, Selection), b: (String, Selection), messages: &mut Messages) -> Result<Answer> {
        let metrics = self.validate()?;
        self.two_sides(Resolved::from_selection(a.0, a.1)?, Resolved::from_selection(b.0, b.1)?, &metrics, messages)
    }

    /// Validates the options and returns the metrics.
    fn validate(&self) -> Result<Vec<Metric>> {
        if !(self.margin >= 1.0 && self.margin.is_finite()) {
            return Err(Error::invalid_value(
                OptionName::Margin,
                self.margin,
                "expected a factor of at least 1, such as 1.25",
            ));
        }
        find_metrics(&self.metrics, &METRICS)
    }

    fn two_sides(&self, a: Resolved, b: Resolved, metrics: &[Metric], messages: &mut Messages) -> Result<Answer> {
        match (a.run, b.run) {
            (Some(run_a), Some(run_b)) => self.two_runs(
                one(run_a, a.selection.include_failed)?,
                one(run_b, b.selection.include_failed)?,
                messages,
            ),
            _ => self.two_sets((a.name, a.selection), (b.name, b.selection), metrics, messages),
        }
    }

    fn two_runs(&self, a: Run, b: Run, messages: &mut Messages) -> Result<Answer> {
        let sides = [self.load_run(&a, messages)?, self.load_run(&b, messages)?];
        let noise = Noise::new(&sides[0]);
        let [run_a, run_b] = sides.each_ref().map(|side| side.selected().next().expect("loading fails without a run"));
        let mut rows = compare::compare_runs(run_a, run_b, self.margin, |kind, is_between_runs, metric| {
            noise.floor_without(&[&a, &b], kind, is_between_runs, metric)
        });
        let frame = compare::frame_of_runs(&rows)?;
        rows.retain(|row| !Metric::ACKNOWLEDGED.contains(&row.metric));
        let text = text::compare::table(&rows, &differences::of_runs(&a.listed, &b.listed));
        if let Some(path) = &self.plot {
            write_plot(
                &rows,
                (&a.listed.run, &b.listed.run),
                &sides.each_ref().map(|side| side.selected().collect()),
                path,
            )?;
        }
        // Rows have a verdict each; the overall verdict is printed beside the table.
        let answer = Answer { frame, text, beside: vec![text::compare::overall(&rows)] };
        self.with_conclusion(answer, &Conclusion::new(sides.each_ref(), &rows, self.margin)?)
    }

    fn needs(&self) -> Needs {
        let mut needs = Needs { kinds: KindDetail::Each, ..Needs::for_findings(Rule::default()) };
        needs.parts.extend(self.plot.is_some().then_some(Need::Cdf));
        needs
    }

    fn load_run(&self, run: &Run, messages: &mut Messages) -> Result<Analysis> {
        let loaded =
            Analysis::from_runs(std::slice::from_ref(run), &Selection::of(run.folder.dir()), &self.needs(), messages);
        loaded.map_err(|error| messages.errors.pop().unwrap_or(error))
    }

    fn load_set(&self, side: &str, (name, selection): (String, Selection), messages: &mut Messages) -> Result<Set> {
        match Analysis::load(&selection, &self.needs(), messages) {
            Err(Error::Nothing(problem)) => Err(Error::nothing(Message::from(format!("{side} ({name}): ")) + problem)),
            loaded => Ok(Set { name, analysis: loaded? }),
        }
    }

    /// Puts the conclusion in front of the table of effects, or returns its findings instead.
    fn with_conclusion(&self, mut answer: Answer, conclusion: &Conclusion) -> Result<Answer> {
        if self.findings {
            return Answer::from_findings(&conclusion.rows());
        }
        let sentences = conclusion.sentences();
        answer.text.leads.splice(..0, [sentences.clone(), conclusion.lines(), vec![String::new()]].concat());
        answer.text.hint("use --findings to list all findings, or --format csv for all numbers");
        answer.beside.extend(sentences);
        Ok(answer)
    }

    fn two_sets(
        &self,
        a: (String, Selection),
        b: (String, Selection),
        metrics: &[Metric],
        messages: &mut Messages,
    ) -> Result<Answer> {
        let folders = [&a.1, &b.1].map(|selection| results_folder(selection).ok()?.canonicalize().ok());
        let a = self.load_set("A", a, messages)?;
        let b = self.load_set("B", b, messages)?;
        let sides = [&a.analysis, &b.analysis];
        let mut runs: [Vec<&RunAnalysis>; 2] = sides.map(|side| side.selected().collect());
        runs.iter_mut().for_each(|runs| runs.sort_by_key(|run| run.name()));
        let mut compared = sets::compare_sets(&a, &b, &metrics_of_data(metrics, &sets::USUAL), self.margin)?;
        let frame = CompareRow::frame(&compared.rows)?;
        compared.rows.retain(|row| metrics.contains(&row.metric));
        let conclusion = Conclusion::new(sides, &compared.rows, self.margin)?;
        // Effects are not compared where the leader changed on one side only, but that is itself a difference.
        let elections = sides.map(|side| side.selected().any(RunAnalysis::has_leader_change));
        let differ_in_elections = elections[0] != elections[1] && conclusion.has_difference();
        let has_effects = !compared.rows.is_empty();
        if !has_effects && !differ_in_elections {
            return Err(Error::nothing(nothing_in_common(&a, &b)));
        }
        if !has_effects && self.plot.is_some() {
            return Err(Error::nothing(
                "nothing to plot: A and B are not comparable, because the leader changed in only one of them\n\
                 hint: omit --plot to see what differs",
            ));
        }
        if has_effects {
            runs[0].retain(|run| compared.rows.iter().any(|row| row.label_a.as_ref() == Some(&run.listed.label)));
            runs[1].retain(|run| compared.rows.iter().any(|row| row.label_b.as_ref() == Some(&run.listed.label)));
        }
        let mut shared = runs[0]
            .iter()
            .filter(|run| folders[0] == folders[1] && runs[1].iter().any(|other| other.name() == run.name()));
        if let Some(first) = shared.next() {
            let more = shared.count();
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            let first = &first.listed.run;
            messages
                .note(format!("A and B both include {first}{more}, which makes them look more similar than they are"));
        }
        let [listed_a, listed_b]: [Vec<Listed>; 2] =
            runs.each_ref().map(|runs| runs.iter().map(|run| run.listed.clone()).collect());
        let text = text::compare_sets::table(
            &compared,
            (listed_a.len(), listed_b.len()),
            &differences::of_sets(&listed_a, &listed_b),
            &differences::varying(&listed_a, &listed_b),
        );
        let mut beside = vec![text::compare_sets::overall(&compared)];
        beside.extend(text::compare_sets::notes(&compared));
        if let Some(path) = &self.plot {
            write_plot(&compared.rows, (&a.name, &b.name), &runs, path)?;
        }
        self.with_conclusion(Answer { frame, text, beside }, &conclusion)
    }
}

/// Draws the comparison from its tables.
fn write_plot(rows: &[CompareRow], names: (&str, &str), runs: &[Vec<&RunAnalysis>; 2], path: &Path) -> Result<()> {
    let has_one_label = runs.iter().all(|runs| runs.iter().all(|run| run.listed.label == runs[0].listed.label));
    let [a, b]: &[Vec<DataFrame>; 2] = &runs
        .each_ref()
        .map(|runs| runs.iter().filter(|_| has_one_label).map(|run| DataFrame::clone(&run.results.cdf)).collect());
    let svg = plots::compare::draw_svg(rows, names, &text::compare::overall(rows), (a, b))?;
    output::write_extra_file(&ImageFile::new(path)?.encode(&svg)?, "--plot", path)
}

/// Returns why two sets cannot be compared, with the labels of each.
fn nothing_in_common(a: &Set, b: &Set) -> String {
    const NAMED: usize = 6;
    let labels = |set: &Set| {
        let mut labels: Vec<&str> = set.analysis.selected().map(|run| run.listed.label.as_str()).collect();
        labels.sort_unstable();
        labels.dedup();
        let more = labels.len().saturating_sub(NAMED);
        labels.truncate(NAMED);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        format!("{}{more}", labels.join(", "))
    };
    format!(
        "A and B have no comparable runs: A ({}) has {}; B ({}) has {}\n\
         hint: select runs with the same labels or fault strengths; they must also match in fault timing (mid-run or \
         whole run) and in whether the leader changed",
        a.name,
        labels(a),
        b.name,
        labels(b)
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
    let beside = repeat.dir().parent().unwrap_or(Path::new(".")).join(&original);
    if !beside.is_dir() {
        return Err(Error::nothing(format!(
            "{} is a reproduction of {original}, which is not in the same results folder\n\
             hint: pass both run folders as arguments, the original first",
            repeat.name()
        )));
    }
    Ok(RunFolder::open(&beside)?)
}
