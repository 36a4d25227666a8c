//! Formats a search as text: a line for each value, then a table and the result.

use recorder_system::error::exit_code;
use run_folder::message::with_hints;
use run_folder::units::Quantity;
use terminal_text::{TextTable, Width};

use super::bisect::{Bracket, Estimate, Search, Stop, Surprise, Verdict};
use super::measured::Measured;
use crate::cli::aim::SearchTarget;
use crate::plan::find::SearchPlan;

/// A value with the results of its runs.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) value: Quantity,
    /// The finished runs.
    pub(super) runs: Vec<Measured>,
    /// Number of failed runs, which have no result.
    pub(super) failed: u32,
}

impl Row {
    pub(super) fn scores(&self, aim: SearchTarget) -> Vec<f64> {
        self.runs.iter().map(|run| aim.score_of(run.level)).collect()
    }

    fn mean(&self, of: impl Fn(&Measured) -> f64) -> f64 {
        self.runs.iter().map(of).sum::<f64>() / self.runs.len() as f64
    }

    fn leader_changed(&self) -> bool {
        self.runs.iter().any(|run| run.leader_changed)
    }
}

/// Formats a mean and its interval, as in `x0.52 (0.47 to 0.58)`.
fn shown(aim: SearchTarget, estimate: &Estimate) -> String {
    let mean = aim.shown(estimate.mean);
    interval(aim, estimate).map_or(mean.clone(), |interval| format!("{mean} ({interval})"))
}

/// Formats an interval, the lower end first.
fn interval(aim: SearchTarget, estimate: &Estimate) -> Option<String> {
    // A t interval says nothing about a few runs that each say yes or no.
    let (low, high) = estimate.interval.filter(|_| !matches!(aim, SearchTarget::App(_)))?;
    // A low score is a long response time.
    let (first, second) = if matches!(aim, SearchTarget::Throughput { .. }) { (low, high) } else { (high, low) };
    Some(format!("{} to {}", aim.shown(first), aim.shown(second)))
}

/// Returns on which side of the target the results of a value are.
fn side(aim: SearchTarget, estimate: &Estimate) -> &'static str {
    match (aim, estimate.mean >= aim.score()) {
        (SearchTarget::Throughput { .. }, true) | (SearchTarget::ResponseTime { .. } | SearchTarget::App(_), false) => {
            "above"
        }
        _ => "below",
    }
}

/// Formats the results at a value in a line.
pub(super) fn line(aim: SearchTarget, row: &Row) -> String {
    let estimate = Estimate::of(&row.scores(aim));
    let failed = if row.failed > 0 { format!("; failed runs: {}", row.failed) } else { String::new() };
    format!(
        "{}: {} {}, {} {}{failed}",
        row.value,
        aim.heading(),
        shown(aim, &estimate),
        side(aim, &estimate),
        aim.level()
    )
}

/// Formats a line for each value, from mild to severe.
pub(super) fn table(plan: &SearchPlan, search: &Search, rows: &[Row], width: Width) -> String {
    let aim = plan.aim;
    let heading = ["value", "runs", "before", "during", &aim.heading(), "95 % interval", ""];
    let mut cells = vec![heading.map(str::to_owned)];
    let mut marks = Vec::new();
    for probe in search.probes() {
        let Some(row) = rows.iter().find(|row| row.value == probe.value) else { continue };
        let estimate = probe.estimate();
        let mark = if row.leader_changed() { "*" } else { "" };
        if row.leader_changed() {
            marks.push(row.value.to_string());
        }
        let side = if estimate.contains(aim.score()) { "within noise of" } else { side(aim, &estimate) };
        cells.push([
            row.value.to_string() + mark,
            row.runs.len().to_string(),
            format!("{:.0}/s", row.mean(|run| run.before_per_s)),
            format!("{:.0}/s", row.mean(|run| run.during_per_s)),
            aim.shown(estimate.mean),
            interval(aim, &estimate).unwrap_or_else(|| "-".to_owned()),
            format!("{side} {}", aim.level()),
        ]);
    }
    let mut text = TextTable::from_cells(&cells, &[1, 2, 3, 4, 5]).render(width);
    if !marks.is_empty() {
        text += &format!("* the leader changed in a run with fault value {}\n", marks.join(", "));
    }
    text
}

/// Describes the result of a search in its first line, and returns the exit code for it.
pub(super) fn verdict(plan: &SearchPlan, search: &Search, verdict: Verdict) -> (String, u8) {
    let aim = plan.aim;
    let at = |value: Quantity| match search.measured(value) {
        Some(probe) => format!("{} at {value}", shown(aim, &probe.estimate())),
        None => value.to_string(),
    };
    let (mild, severe) = (plan.mild, plan.severe);
    let at_bounds = format!("{}, {}", at(mild), at(severe));
    let (text, hint) = match verdict {
        Verdict::Between(bracket, stop) => return (between(plan, bracket, stop, at), 0),
        Verdict::NotReached => {
            let hint = if matches!(aim, SearchTarget::Throughput { .. }) && !plan.is_closed_loop() {
                "at a fixed rate, throughput only drops when requests time out; omit --rate and --load, or use --find \
                 p99=100ms"
            } else {
                "extend the search range to more severe values"
            };
            (format!("{} between {mild} and {severe}: {at_bounds}", aim.never_happens()), hint)
        }
        Verdict::ReachedBefore => {
            (format!("{} even at {mild}: {at_bounds}", aim.happens()), "extend the search range to milder values")
        }
        Verdict::Reversed => (
            format!(
                "cannot find where {}, because the mildest fault value had more impact than the most severe: \
                 {at_bounds}",
                aim.happens()
            ),
            "record the range with `recorder sweep`, then run `analyze severity`",
        ),
    };
    (with_hints(&text, [hint]), exit_code::NOT_ANSWERED)
}

fn between(plan: &SearchPlan, bracket: Bracket, stop: Stop, at: impl Fn(Quantity) -> String) -> String {
    let Bracket { mild, severe } = bracket;
    let (happens, at_bounds) = (plan.aim.happens(), format!("{}, {}", at(mild), at(severe)));
    let why = match stop {
        Stop::Narrow => {
            format!("the search stopped because this range is within --tolerance ({:.0} %)", plan.tolerance * 100.0)
        }
        Stop::Indivisible => "the range cannot be narrowed further".to_owned(),
        Stop::Noise(middle) => {
            return format!(
                "{happens} near {middle}, between {mild} and {severe}: {at_bounds}\n{} is indistinguishable from the \
                 target {}; raise --repeat or --duration to narrow the range",
                at(middle),
                plan.aim.level()
            );
        }
    };
    format!("{happens} between {mild} and {severe}\n{at_bounds}; {why}")
}

/// Describes a milder value with a stronger effect than a more severe one.
pub(super) fn surprise(aim: SearchTarget, search: &Search, surprise: &Surprise) -> String {
    let at = |value: Quantity| match search.measured(value) {
        Some(probe) => format!("{value} ({})", shown(aim, &probe.estimate())),
        None => value.to_string(),
    };
    let doubt = match surprise.is_certain {
        true => "; the --find threshold may be crossed more than once",
        false => ", which may be noise",
    };
    format!(
        "warning: the milder fault value {} had more impact than {}{doubt}",
        at(surprise.milder),
        at(surprise.severer)
    )
}
