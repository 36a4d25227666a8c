//! `analyze compare`: compares two runs or two sets of runs, and reports whether they agree.

mod side;

use std::path::{Path, PathBuf};

use clap::Args;
use polars::prelude::DataFrame;
use run_folder::RunFolder;

use super::evidence::Evidence;
use super::open_runs::{map, map_compared, measure, measured, one};
use super::per_run::cdf_of_run;
use super::{Answer, TableOutput, find_metrics};
use crate::conclusions::compare::Conclusion;
use crate::load::{self, Listed, Run, Selection};
use crate::output::{self, Destination};
use crate::tables::compare::sets::{self, Set};
use crate::tables::compare::{self, CompareRow, differences};
use crate::tables::delta::{self, METRICS};
use crate::tables::recovery::Rule;
use crate::tables::table_row::TableRow;
use crate::{Error, Message, Messages, OptionName, Result, plots, text};

use side::Resolved;

pub(super) const HELP: &str = "\
A and B are each the first of these that there is: a run (its folder, its name within --dir, or BUNDLE:NAME); a results folder or a bundle, with \
all its runs; a sweep (its manifest sweeps/ID.json, the file of its plan, its id, or `latest`); a pattern of labels within --dir, as in \
'loss*_mid'. Where a name could be two of these, the choice is said on standard error.

The first sentence says which side is worse in anything that was recorded, by the rules of `analyze etcd`. It compares the \
values under the fault themselves, so a slower machine makes its side worse; the table compares effects, which allow for that.

Effects (during and after the fault relative to before, of full runs relative to the baselines of their own set; the level itself \
where there is nothing to relate it to) are put in relation. agree: the whole 95 % interval of that ratio lies within the margin; \
differ: wholly outside; cannot tell: neither. Of two runs a larger noise floor widens the margin; of two sets it does not, and what is \
outside of the margin but within the floor cannot be told. The exit code does not depend on the verdict.

Of two runs the intervals are within-run: a block bootstrap in time. They do not contain what runs differ by from one to the next.

Of two sets, labels of the same name are compared; where none is in both, labels with the same value of their fault, if each \
set is one family; or the two labels, if each set has one. Intervals are Welch's t over the runs of both. Where a label has one \
run in a set, its within-run interval takes the place, which is marked. Runs in which the leader changed are compared with such only, and so are runs of \
other workloads, clusters or faults, where both sets have some. Where all runs of one set acknowledged nothing, and those of the other did, they differ; where \
only some did not, it cannot be told.";

#[derive(Debug, Args)]
pub(crate) struct CompareArgs {
    /// The original side: a run, a results folder, a sweep, or a pattern of labels
    #[arg(value_name = "A")]
    a: String,
    /// The other side; without it A must be a run that repeats another one, which is found beside it
    #[arg(value_name = "B")]
    b: Option<String>,
    /// Folder with the run folders, or a bundle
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
    /// Largest ratio of two effects that counts as the same, at least 1; of two runs a larger noise floor takes its place. Of
    /// not_ok_share it is always one percentage point
    #[arg(long, value_name = "FACTOR", default_value_t = Self::default().margin)]
    pub margin: f64,
    /// The metric to compare sets by, as its column in `analyze delta` is named; can be given several times
    #[arg(long = "metric", value_name = "NAME", default_values_t = Self::default().metrics)]
    pub metrics: Vec<String>,
    /// Print one row for each finding of B against A instead
    #[arg(long)]
    pub findings: bool,
    /// Also draw the comparison into this SVG file
    #[arg(long, value_name = "FILE")]
    pub plot: Option<PathBuf>,
}

impl Default for Compare {
    fn default() -> Self {
        Self { margin: 1.25, metrics: sets::USUAL.map(String::from).to_vec(), findings: false, plot: None }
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
                    "{}: is no run that repeats another; name what to compare it with as a second argument",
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
    fn validate(&self) -> Result<Vec<&'static str>> {
        if !(self.margin >= 1.0 && self.margin.is_finite()) {
            return Err(Error::invalid_value(
                OptionName::Margin,
                self.margin,
                "is no factor of at least 1, as in 1.25",
            ));
        }
        find_metrics(&self.metrics, &METRICS)
    }

    fn two_sides(&self, a: Resolved, b: Resolved, metrics: &[&'static str], messages: &mut Messages) -> Result<Answer> {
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
        let side = |run: &Run| {
            let operations = run.operations(&compare::COLUMNS_NEEDED)?;
            Ok::<_, Error>(compare::Side::new(&operations, &run.facts(&operations)?)?)
        };
        let floors = floors(&a, &b, messages)?;
        let evidence = [run_evidence(&a)?, run_evidence(&b)?];
        let rows = compare::compare_runs(&side(&a)?, &side(&b)?, self.margin, |kind, compared, metric| {
            floors.iter().find(|floor| floor.is_of(kind, compared, metric)).map(|floor| floor.factor)
        });
        let text = text::compare::table(&rows, &differences::of_runs(&a.listed, &b.listed));
        if let Some(path) = &self.plot {
            let curves = (&[cdf_of_run(&a)?][..], &[cdf_of_run(&b)?][..]);
            write_plot(&rows, (&a.listed.run, &b.listed.run), curves, path)?;
        }
        // Rows have a verdict each; the overall verdict is printed beside the table.
        let answer =
            Answer { frame: compare::frame_of_runs(&rows)?, text, beside: vec![text::compare::overall(&rows)] };
        self.with_conclusion(answer, &self.conclude(&evidence, &rows)?)
    }

    fn conclude(&self, sides: &[Evidence; 2], rows: &[CompareRow]) -> Result<Conclusion> {
        Ok(Conclusion::new(sides.each_ref().map(|side| (&side.contexts[..], side.tables())), rows, self.margin)?)
    }

    /// Puts the conclusion in front of the table of effects, or returns its findings instead.
    fn with_conclusion(&self, mut answer: Answer, conclusion: &Conclusion) -> Result<Answer> {
        if self.findings {
            return Answer::from_findings(&conclusion.rows());
        }
        let sentences = conclusion.sentences();
        answer.text.leads.splice(..0, [sentences.clone(), conclusion.lines(), vec![String::new()]].concat());
        answer.text.hint("every finding of B against A: --findings");
        answer.beside.extend(sentences);
        Ok(answer)
    }

    fn two_sets(
        &self,
        a: (String, Selection),
        b: (String, Selection),
        metrics: &[&'static str],
        messages: &mut Messages,
    ) -> Result<Answer> {
        let mut measured = |side: &str, (name, selection): (String, Selection)| -> Result<(Set, Evidence)> {
            let (measured, runs) = measured(&selection, messages).map_err(|error| match error {
                Error::Nothing(problem) => Error::nothing(Message::from(format!("{side}, {name}: ")) + problem),
                other => other,
            })?;
            let mut repeated = Messages::default();
            let evidence = Evidence::complete(&selection, measured.clone(), runs, &Rule::default(), &mut repeated)?;
            repeated.errors.into_iter().for_each(|error| messages.add(error));
            Ok((Set { name, measured }, evidence))
        };
        let (a, evidence_a) = measured("A", a)?;
        let (b, evidence_b) = measured("B", b)?;
        let evidence = [evidence_a, evidence_b];
        let [runs_a, runs_b] = evidence.each_ref().map(|side| side.runs.clone());
        let compared = sets::compare_sets(&a, &b, metrics, self.margin)?;
        let conclusion = self.conclude(&evidence, &compared.rows)?;
        // Effects are not compared where the leader changed on one side only, but that is itself a difference.
        let differ_in_elections =
            evidence[0].has_elections() != evidence[1].has_elections() && conclusion.has_difference();
        let has_effects = !compared.rows.is_empty();
        if !has_effects && !differ_in_elections {
            return Err(Error::nothing(nothing_in_common((&a, &runs_a), (&b, &runs_b))));
        }
        if !has_effects && self.plot.is_some() {
            return Err(Error::nothing(
                "--plot: there are no effects to draw, because the leader changed in the runs of one side only; leave \
                 --plot out to see what differs",
            ));
        }
        let compared_of = |mut runs: Vec<Run>, label: fn(&CompareRow) -> &Option<String>| -> Vec<Run> {
            if has_effects {
                runs.retain(|run| compared.rows.iter().any(|row| label(row).as_ref() == Some(&run.listed.label)));
            }
            runs
        };
        let (runs_a, runs_b) = (compared_of(runs_a, |row| &row.label_a), compared_of(runs_b, |row| &row.label_b));
        let place = |run: &Run| run.folder.dir().canonicalize().ok();
        let places_b: Vec<_> = runs_b.iter().map(place).collect();
        let mut shared = runs_a.iter().filter(|run| places_b.contains(&place(run)));
        if let Some(first) = shared.next() {
            let more = shared.count();
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            let first = &first.listed.run;
            messages.note(format!("both sides have {first}{more}: that a run agrees with itself says nothing"));
        }
        let listed = |runs: &[Run]| -> Vec<Listed> { runs.iter().map(|run| run.listed.clone()).collect() };
        let (listed_a, listed_b) = (listed(&runs_a), listed(&runs_b));
        let text = text::compare_sets::table(
            &compared,
            (listed_a.len(), listed_b.len()),
            &differences::of_sets(&listed_a, &listed_b),
            &differences::varying(&listed_a, &listed_b),
        );
        let mut beside = vec![text::compare_sets::overall(&compared)];
        beside.extend(text::compare_sets::notes(&compared));
        if let Some(path) = &self.plot {
            let has_one = |runs: &[Run]| runs.iter().all(|run| run.listed.label == runs[0].listed.label);
            let (mut curves_a, mut curves_b) = (Vec::new(), Vec::new());
            if has_one(&runs_a) && has_one(&runs_b) {
                curves_a = map(&runs_a, messages, cdf_of_run)?;
                curves_b = map(&runs_b, messages, cdf_of_run)?;
            }
            write_plot(&compared.rows, (&a.name, &b.name), (&curves_a, &curves_b), path)?;
        }
        self.with_conclusion(Answer { frame: CompareRow::frame(&compared.rows)?, text, beside }, &conclusion)
    }
}

/// Loads the tables of a single run; fails if any cannot be read.
fn run_evidence(run: &Run) -> Result<Evidence> {
    let mut messages = Messages::default();
    let selection = Selection { include_failed: true, ..Selection::of(run.folder.dir()) };
    let evidence =
        Evidence::complete(&selection, vec![measure(run, true)?], vec![run.clone()], &Rule::default(), &mut messages);
    evidence.map_err(|error| messages.errors.pop().unwrap_or(error))
}

/// Draws the comparison from its tables.
fn write_plot(
    rows: &[CompareRow],
    names: (&str, &str),
    (a, b): (&[DataFrame], &[DataFrame]),
    path: &Path,
) -> Result<()> {
    let svg = plots::compare::draw_svg(rows, names, &text::compare::overall(rows), (a, b))?;
    output::write_bytes(svg.as_bytes(), &Destination::File(path.to_path_buf()))
}

/// Returns why two sets cannot be compared, with the labels of each.
fn nothing_in_common((a, runs_a): (&Set, &[Run]), (b, runs_b): (&Set, &[Run])) -> String {
    const NAMED: usize = 6;
    let labels = |runs: &[Run]| {
        let mut labels: Vec<&str> = runs.iter().map(|run| run.listed.label.as_str()).collect();
        labels.sort_unstable();
        labels.dedup();
        let more = labels.len().saturating_sub(NAMED);
        labels.truncate(NAMED);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        format!("{}{more}", labels.join(", "))
    };
    format!(
        "A and B have nothing in common that could be compared: A, {}, has {}; B, {}, has {}; labels are matched by name, or \
         by the value of their fault where each side is one family; mid runs are compared with mid ones only, and runs in \
         which the leader changed with such runs only",
        a.name,
        labels(runs_a),
        b.name,
        labels(runs_b)
    )
}

/// Returns the noise floors of the first run's cohort; none if there are no runs to estimate them from.
fn floors(a: &Run, b: &Run, messages: &mut Messages) -> Result<Vec<delta::Floor>> {
    let dir = a.folder.dir().parent().unwrap_or(Path::new("."));
    let pair = [a.clone(), b.clone()];
    let companions = load::companions(&Selection::of(dir), &pair, messages)?;
    let measured = map_compared(&pair, &companions, messages, measure)?;
    Ok(delta::floors(&measured, &a.factors.cohort)?)
}

/// Returns the run that another one reproduces.
fn original_of(repeat: &RunFolder) -> Result<RunFolder> {
    let Some(original) = repeat.manifest()?.reproduces else {
        return Err(Error::usage(format!(
            "{}: repeats no other run; name the run to compare it with as a second argument",
            repeat.name()
        )));
    };
    let beside = repeat.dir().parent().unwrap_or(Path::new(".")).join(&original);
    if !beside.is_dir() {
        return Err(Error::nothing(format!(
            "{} repeats {original}, which is not beside it; name its folder as the first of two arguments",
            repeat.name()
        )));
    }
    Ok(RunFolder::open(&beside)?)
}
