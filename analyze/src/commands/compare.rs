//! `analyze compare`: compares two runs or two sets of runs, and reports whether they agree.

mod side;

use std::path::{Path, PathBuf};

use clap::Args;
use findings::text::load;
use polars::prelude::DataFrame;
use run_folder::RunFolder;

use super::{Answer, TableOutput, acknowledged, find_metrics, metrics_of_data};
use crate::conclusions::compare::Conclusion;
use crate::effects::compare::pairing::Pairing;
use crate::effects::compare::{self, CompareRow, differences, sets};
use crate::effects::delta::METRICS;
use crate::load::{Catalog, Selection};
use crate::model::select::one;
use crate::model::{Analysis, Need, Needs};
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
effects.

An effect is the value during or after the fault divided by the value before it. If the fault lasts the whole run, the \
baselines of the same set are used instead. With no reference (`compared` is `all` or `during`), the effect is the \
absolute value in ops/s or ms. For not_ok_share, the effects, B - A and the margin are differences in percentage \
points.

The verdict depends on the 95 % interval of B/A, and does not affect the exit code:
  agree        the interval is entirely between 1/margin and margin (see --margin)
  differ       the interval is entirely outside that range
  cannot tell  neither
A lower bound (>=) never agrees, and differs only from an exact effect below it. Effects do not differ if the fault \
added the same time on both sides, and latencies agree if the intervals of these times show it. Under random loss or \
corruption of packets, a single run never differs from runs with the \
same fault, and from those with another fault only beyond a factor of 10.

For two runs, the margin is widened if necessary to cover the normal variation of either. The intervals come from a block bootstrap \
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
        let sides = [self.load("A", &a, messages)?, self.load("B", &b, messages)?];
        let pairing = Pairing::new(sides.each_ref());
        let conclusion = Conclusion::new(&pairing, self.margin);
        messages.warn_all(describe_shared_runs(&pairing));
        messages.warn_all(describe_different_loads(&pairing));
        let (mut answer, effects) = if a.run.is_some() && b.run.is_some() {
            self.two_runs(&pairing, messages)?
        } else {
            self.two_sets(&pairing, [&a.name, &b.name], &conclusion, metrics, messages)?
        };
        if self.findings {
            return Answer::from_findings(&conclusion.rows());
        }
        if pairing.runs().concat().iter().any(|run| run.is_open_loop()) {
            answer.text.legend(load::FIXED_RATE_NOTE);
        }
        let all_metrics = metrics_of_data(metrics, &sets::USUAL);
        answer.hides_failures = sides.iter().any(|side| acknowledged::differs_in_runs(side, &all_metrics));
        let sentences = conclusion.sentences(&effects);
        answer.text.leads.splice(..0, [sentences.clone(), conclusion.lines(), vec![String::new()]].concat());
        answer.text.hint("use --findings to list all findings, or --format csv for all numbers");
        messages.note_all(sentences);
        Ok(answer)
    }

    fn load(&self, letter: &str, side: &Resolved, messages: &mut Messages) -> Result<Analysis> {
        let mut needs = Needs { kinds: KindDetail::Each, ..Needs::for_findings(Rule::default()) };
        needs.parts.extend(self.plot.is_some().then_some(Need::Cdf));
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

    fn two_runs(&self, pairing: &Pairing<'_>, messages: &mut Messages) -> Result<(Answer, Vec<CompareRow>)> {
        // Two single runs always form a pair, whatever their labels.
        let arms @ [arm_a, arm_b] = &pairing.pairs[0];
        let [a, b] = [arm_a.runs[0], arm_b.runs[0]];
        let mut rows = compare::compare_runs(a, b, self.margin, |ratio| {
            let noises =
                arms.iter().filter_map(|arm| arm.analysis.noise_without(arm.runs[0], ratio, &[a.name(), b.name()]));
            noises.reduce(f64::max)
        });
        let frame = compare::frame_of_runs(&rows)?;
        rows.retain(|row| !Metric::ACKNOWLEDGED.contains(&row.metric));
        warn_of_left_out(&[arm_a.unmatched_parts(arm_b), arm_b.unmatched_parts(arm_a)].map(Vec::from_iter), messages);
        if let Some(path) = &self.plot {
            write_plot(&rows, (a.name(), b.name()), pairing, path, messages)?;
        }
        messages.note_all((!self.findings).then(|| text::compare::overall(&rows)));
        let text = text::compare::table(&rows, &differences::of_runs(&a.listed, &b.listed));
        Ok((Answer::new(frame, text), rows))
    }

    fn two_sets(
        &self,
        pairing: &Pairing<'_>,
        names: [&str; 2],
        conclusion: &Conclusion,
        metrics: &[Metric],
        messages: &mut Messages,
    ) -> Result<(Answer, Vec<CompareRow>)> {
        let mut compared = sets::compare_sets(pairing, names, &metrics_of_data(metrics, &sets::USUAL), self.margin);
        let frame = CompareRow::frame(&compared.rows)?;
        compared.rows.retain(|row| metrics.contains(&row.metric));
        // Effects are not compared where the leader changed on one side only, but that is itself a difference.
        let [changed_a, changed_b] = pairing.runs().map(|runs| runs.iter().any(|run| run.has_leader_change()));
        if compared.rows.is_empty() && !(changed_a != changed_b && conclusion.has_difference()) {
            return Err(Error::nothing(nothing_in_common(names, &compared.left_out)));
        }
        if compared.rows.is_empty() && self.plot.is_some() {
            return Err(Error::nothing(
                "nothing to plot: A and B are not comparable, because the leader changed in only one of them\n\
                 hint: omit --plot to see what differs",
            ));
        }
        // Findings cover all runs of each pair.
        warn_of_left_out(&if self.findings { pairing.unpaired_names() } else { compared.left_out.clone() }, messages);
        if let Some(path) = &self.plot {
            write_plot(&compared.rows, names.into(), pairing, path, messages)?;
        }
        let [a, b] = pairing.runs().map(|runs| Vec::from_iter(runs.iter().map(|run| run.listed.clone())));
        let text = text::compare_sets::table(
            &compared,
            (a.len(), b.len()),
            &differences::of_sets(&a, &b),
            &differences::varying(&a, &b),
        );
        messages.note_all((!self.findings).then(|| text::compare_sets::overall(&compared)));
        let matching = text::compare_sets::describe_matching(pairing.match_by);
        Ok((Answer::new(frame, text).with_notes(matching.map(str::to_owned), messages), compared.rows))
    }
}

fn warn_of_left_out(left_out: &[Vec<String>; 2], messages: &mut Messages) {
    let sides = ["A", "B"].into_iter().zip(left_out).filter(|(_, names)| !names.is_empty());
    messages.warn_all(sides.map(|(side, names)| format!("only in {side}, not compared: {}", names.join(", "))));
}

fn describe_different_loads(pairing: &Pairing<'_>) -> Option<String> {
    pairing.pairs.iter().find_map(|pair| {
        let [a, b] = pair.each_ref().map(|arm| load::describe(&arm.runs[0].listed.manifest.spec.workload));
        (a != b).then(|| format!("A and B have different loads, which alone can cause differences: {a} in A; {b} in B"))
    })
}

fn describe_shared_runs(pairing: &Pairing<'_>) -> Option<String> {
    let [mut shared, runs_b] = pairing.runs();
    shared.retain(|a| runs_b.iter().any(|b| a.listed.manifest == b.listed.manifest));
    let first = shared.iter().map(|run| run.name()).min()?;
    let more = if shared.len() > 1 { format!(" and {} more", shared.len() - 1) } else { String::new() };
    Some(format!("A and B both include {first}{more}, which makes them look more similar than they are"))
}

/// Draws the comparison from its tables.
fn write_plot(
    rows: &[CompareRow],
    names: (&str, &str),
    pairing: &Pairing<'_>,
    path: &Path,
    messages: &mut Messages,
) -> Result<()> {
    let [a, b]: &[Vec<DataFrame>; 2] = &pairing.runs().map(|runs| {
        runs.iter().filter(|_| pairing.pairs.len() == 1).map(|run| DataFrame::clone(&run.results.cdf)).collect()
    });
    let figure = plots::Figure { warnings: messages.plot_warnings(), ..plots::Figure::new("") };
    let svg = plots::compare::draw_svg(rows, names, &text::compare::overall(rows), (a, b), &figure)?.svg;
    output::write_extra_file(&ImageFile::new(path)?.encode(&svg, messages)?, "--plot", path)
}

/// Returns why two sets cannot be compared, with the experiments of each.
fn nothing_in_common([a, b]: [&str; 2], experiments: &[Vec<String>; 2]) -> String {
    let [in_a, in_b] = experiments.each_ref().map(|names| findings::text::enumerate(names, 6));
    format!(
        "A and B have no comparable runs: A ({a}) has {in_a}; B ({b}) has {in_b}\n\
         hint: select runs with the same labels or fault strengths; they must also match in fault timing (mid-run or \
         whole run) and in whether the leader changed"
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
