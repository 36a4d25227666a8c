//! Renders each finding as one line of a list.

use super::clause::{main_reason, since_restart, stale_reads, watchers, when};
use super::headline::is_implied;
use super::numbers::{self, counted, factor};
use super::{app, enumerate, join};
use crate::flow::Backlog;
use crate::quantity::Scale;
use crate::{Answer, Certainty, Doubt, Finding, Level, Quantity, Unit};

/// Shorter recoveries are immediate.
const IMMEDIATE_MS: f64 = 50.0;

/// Whether a finding gets a line. Those about rare events get one only if there is something to report.
pub fn is_listed(finding: &Finding) -> bool {
    use Quantity::*;
    let is_routine = matches!(
        finding.quantity,
        WrongAnswers
            | AppOverlap
            | AppExits
            | AppInactive
            | AppFailovers
            | AppEvents
            | AppFailed
            | AppP99
            | AppP90
            | AppThroughput
            | AppRecovery
            | AppMedian
            | LockLost
            | LeasesLost
            | Failed
            | P99
            | P90
            | Median
            | Throughput
            | GroupMedian
            | MemberAway
            | WatchLate
            | WatchDelay
            | Cpu
            | CpuPerRequest
            | PeakMemory
            | Alerts
            | StaleReads
            | LeaderChanges
            | Recovery
            | Fsync
    );
    let is_better = matches!(finding.answer, Answer::Better(_)) && finding.quantity.measure() != Median;
    is_routine || is_better || finding.is_suspect() || matches!(finding.answer, Answer::Worse(_))
}

/// Returns the title and the description of each listed finding. If several are uncertain for lack of repeats or because
/// of noise, a single line says why.
pub fn lines(findings: &[Finding]) -> Vec<(&'static str, String)> {
    let listed = findings.iter().filter(|finding| is_listed(finding) && !is_redundant(finding, findings));
    let open = Vec::from_iter(listed.clone().filter(|finding| shared_doubt(finding).is_some()));
    let mut lines = Vec::from_iter(listed.map(|finding| {
        let is_brief = open.len() > 1 && open.contains(&finding);
        (finding.quantity.title(), if is_brief { format!("{} (uncertain)", sizes(finding)) } else { describe(finding) })
    }));
    if let [first, _, ..] = open[..] {
        let titles = Vec::from_iter(open.iter().map(|finding| finding.quantity.title()));
        let verb = if first.compares_variants { "differs" } else { "changed" };
        lines
            .push(("cannot tell", format!("whether {} {verb} ({})", join(&titles, titles.len(), "or"), doubts(&open))));
    }
    lines
}

/// Whether a line would only repeat the headline or another line.
fn is_redundant(finding: &Finding, findings: &[Finding]) -> bool {
    let worse =
        Vec::from_iter(findings.iter().take_while(|other| other.is_harm() && other.quantity != finding.quantity));
    let alike = Vec::from_iter(worse.into_iter().filter(|other| other.quantity.is_app() == finding.quantity.is_app()));
    match finding.quantity.measure() {
        _ if finding.compares_variants => false,
        Quantity::FellBehind => !alike.is_empty(),
        Quantity::Slowest => is_implied(finding, &alike),
        _ => finding.level.as_ref().is_some_and(Level::has_failed_early),
    }
}

fn shared_doubt(finding: &Finding) -> Option<(Doubt, Option<u32>)> {
    use Doubt::{ClientSaturated, Incomplete, RunsVary, TooFewOperations, TooFewRuns, WithinNoise};
    let Answer::CannotTell { doubt, more_repeats } = finding.answer else { return None };
    let is_shared =
        matches!(doubt, ClientSaturated | Incomplete | RunsVary | TooFewOperations | TooFewRuns | WithinNoise);
    (is_shared && finding.level.is_some() && !is_plain_count(finding)).then_some((doubt, more_repeats))
}

/// Whether no request failed and there is no reference, so that there is no change to be uncertain about.
fn is_plain_count(finding: &Finding) -> bool {
    finding.quantity.is_failed_share() && finding.reference.is_none() && finding.severity() == 0.0
}

/// Gives each reason of uncertain findings once, and the fewest repeats that may settle one of them.
pub(super) fn doubts(findings: &[&Finding]) -> String {
    let doubts = findings.iter().filter_map(|finding| shared_doubt(finding));
    let mut reasons = Vec::from_iter(doubts.clone().map(|(doubt, _)| doubt.as_str()));
    reasons.sort_unstable();
    reasons.dedup();
    let repeats = Vec::from_iter(doubts.map(|(_, more)| more));
    let advice = repeats.iter().flatten().min().map(|&fewest| {
        let settled = if repeats.iter().all(|more| *more == Some(fewest)) { "it" } else { "part of it" };
        format!("; {} may settle {settled}", counted(fewest.into(), "more repeat"))
    });
    reasons.join(", or ") + &advice.unwrap_or_default()
}

/// Returns [`lines`] indented, with their descriptions aligned.
pub fn list(findings: &[Finding]) -> Vec<String> {
    let lines = lines(findings);
    let width = lines.iter().map(|(title, _)| title.len()).max().unwrap_or(0);
    lines.iter().map(|(title, text)| format!("  {title:width$}  {text}")).collect()
}

fn shown_reference(finding: &Finding) -> Option<&Level> {
    let is_counted = finding.answer.certainty() == Some(Certainty::Observed);
    finding.reference.as_ref().filter(|reference| !is_counted || reference.value > 0.0)
}

/// Describes a finding's size and its reference.
fn sizes(finding: &Finding) -> String {
    let Some(level) = &finding.level else { return Doubt::NotMeasured.as_str().to_owned() };
    let quantity = finding.quantity;
    let reference = shown_reference(finding);
    let mut text = match reference {
        Some(reference) => {
            let source = if finding.compares_variants { "in the other variant" } else { "without a fault" };
            format!("{} against {} {source}", numbers::level(quantity, level), numbers::level(quantity, reference))
        }
        None => observed(finding, level),
    };
    if quantity == Quantity::GroupMedian
        && let Some(split) = &finding.split
        && let Some(group) = split.slowest_group()
    {
        text = format!("median of {}: {text}", split.name(std::slice::from_ref(group)));
    }
    if quantity.is_watch_percentile() {
        text += &format!(", for {}", watchers(level));
    }
    if let (Some(ratio), Some(Certainty::BetweenRuns | Certainty::WithinRun)) =
        (finding.known_ratio().filter(|_| !level.is_lower_bound()), finding.answer.certainty())
    {
        text += &format!(", {}", factor(ratio.value));
        if let Some((low, high)) = ratio.interval {
            text += &format!(" (95 % interval {} to {})", factor(low), factor(high));
        }
    }
    if finding.is_harm() && level.observations.iter().all(|run| run.onset_ms.is_none()) {
        text += &when(level, "fault");
    }
    if let Some(reason) = main_reason(level) {
        text += &format!(", {reason}");
    }
    // Failed requests have the time before the fault as their reference.
    if let Some(earlier) = app::earlier(finding).and_then(|earlier| earlier.level).filter(|_| reference.is_none()) {
        text += &format!(" (before the fault: {})", numbers::level(quantity, &earlier));
    }
    text
}

/// Describes a finding without its quantity's title: the size, the reference, and how certain the answer is.
pub fn describe(finding: &Finding) -> String {
    let text = sizes(finding);
    let quantity = finding.quantity;
    let reference = shown_reference(finding);
    match finding.answer {
        _ if finding.level.is_none() || is_plain_count(finding) || quantity == Quantity::Alerts => text,
        Answer::CannotTell { doubt: Doubt::NoReference, .. } if quantity.is_ratio() => text,
        Answer::Worse(Certainty::EveryRun) => format!("{text} ({})", every_run(finding)),
        Answer::Better(Certainty::EveryRun) => format!("{text} ({}): better", every_run(finding)),
        Answer::Unchanged { margin, certainty } if certainty != Certainty::Observed => match quantity.scale() {
            Scale::Ratio { .. } => format!("{text}: unchanged within {}", factor(margin)),
            _ if margin > 0.0 => format!("{text}: unchanged within {}", numbers::value(quantity.unit(), margin)),
            _ => format!("{text}: the same in every run"),
        },
        Answer::Unchanged { margin, .. } if finding.compares_variants && reference.is_some() && margin > 0.0 => {
            format!("{text}: neither exceeds {}", numbers::value(quantity.unit(), margin))
        }
        Answer::Better(_) => format!("{text}: better"),
        Answer::CannotTell { doubt: Doubt::SmallShift, .. } => {
            format!("{text}: cannot tell whether the difference matters ({})", doubt(finding))
        }
        Answer::CannotTell { .. } => {
            let question = if finding.compares_variants { "they differ" } else { "it changed" };
            format!("{text}: cannot tell whether {question} ({})", doubt(finding))
        }
        _ => text,
    }
}

/// Describes a level that stands by itself.
fn observed(finding: &Finding, level: &Level) -> String {
    let quantity = finding.quantity;
    let size = numbers::level(quantity, level);
    let highest = numbers::value(quantity.unit(), level.range().1);
    match quantity {
        Quantity::MemberNotRecovered | Quantity::ClientsNotRecovered if level.events() > 0 => {
            let member = level.member().map_or(String::new(), |member| format!("{member}, "));
            format!(
                "{member}not within the {} recorded after the fault{}",
                recorded(level),
                in_runs(level.events() as usize, finding)
            )
        }
        Quantity::FellBehind => match Backlog::mean(level.observations.iter().filter_map(|run| run.backlog)) {
            Some(backlog) => format!("{backlog} requests a second{}", in_runs(level.events() as usize, finding)),
            None => "no backlog was found".to_owned(),
        },
        Quantity::Alarms => app::names(level).join(", "),
        Quantity::AppRecovery | Quantity::Recovery if level.range().1 < IMMEDIATE_MS && !level.is_lower_bound() => {
            "immediately after the fault".to_owned()
        }
        Quantity::Recovery if level.member().is_some() => {
            format!("{size} after the fault, for {}", level.member().unwrap_or_default())
        }
        Quantity::AppRecovery | Quantity::Recovery | Quantity::CatchUp => format!("{size} after the fault"),
        Quantity::WatchLate => format!("up to {highest} (a delay that watchers share with the writer is not counted)"),
        Quantity::WatchDelay => format!("up to {highest} after the write was sent"),
        Quantity::MemberAway => format!("{size}{}", since_restart(level)),
        Quantity::Alerts => super::alerts::describe(finding, level),
        Quantity::StaleReads => stale_reads(level).unwrap_or_else(|| "none".to_owned()),
        Quantity::Snapshots => format!("sent to {}", enumerate(&app::names(level), 3)),
        Quantity::AppExits | Quantity::AppFailovers | Quantity::AppEvents if level.events() > 0 => {
            app::incidents(finding, level, "fault")
        }
        Quantity::AppOverlap | Quantity::AppInactive if level.value == 0.0 && !level.is_lower_bound() => {
            "never".to_owned()
        }
        _ if quantity.is_failed_share() && level.events() > 0 => {
            let range = numbers::shares_by_run(level.range()).map_or(String::new(), |range| format!("; {range}"));
            format!("{} of {} ({size}{range})", level.events(), level.count())
        }
        _ if !quantity.is_harm() => sampled(finding, level),
        _ if quantity.unit() == Unit::Count && level.events() == 0 => "none".to_owned(),
        _ => size,
    }
}

/// Describes a measurement of the members by its highest value.
fn sampled(finding: &Finding, level: &Level) -> String {
    let unit = finding.quantity.unit();
    let raised: Vec<_> = level.observations.iter().filter(|run| run.is_raised).collect();
    let Some(worst) = raised.iter().max_by(|a, b| a.value.total_cmp(&b.value)) else {
        return format!("not raised (up to {})", numbers::value(unit, level.range().1));
    };
    let at_least = if worst.is_lower_bound { "at least " } else { "" };
    let member = worst.member.as_ref().filter(|_| raised.iter().all(|run| run.member == worst.member));
    let member = member.map_or(String::new(), |member| format!(" on {member}"));
    format!("raised to {at_least}{}{member}{}", numbers::value(unit, worst.value), in_runs(raised.len(), finding))
}

/// Returns the shortest recording after the fault among the runs that did not recover.
pub(super) fn recorded(level: &Level) -> String {
    let shortest_ms = level.observations.iter().filter_map(|run| run.recorded_ms).fold(f64::INFINITY, f64::min);
    numbers::value(Unit::Ms, shortest_ms)
}

/// Says in how many of several runs something happened.
pub(super) fn in_runs(affected: usize, finding: &Finding) -> String {
    if finding.runs > 1 { format!(" in {affected} of {} runs", finding.runs) } else { String::new() }
}

/// Describes the evidence of [`Certainty::EveryRun`].
pub(super) fn every_run(finding: &Finding) -> String {
    let (Some(level), Some(reference)) = (&finding.level, &finding.reference) else { return String::new() };
    let unit = finding.quantity.unit();
    match level.runs() {
        1 => "in a single run".to_owned(),
        runs if numbers::is_duration(finding.quantity) => format!("in each of {runs} runs"),
        runs => format!(
            "in each of {runs} runs: {} against {}",
            numbers::range(unit, level.range()),
            numbers::range(unit, reference.range())
        ),
    }
}

/// Says why a finding cannot be told, and what would settle it.
pub(super) fn doubt(finding: &Finding) -> String {
    let Answer::CannotTell { doubt, more_repeats } = finding.answer else { return String::new() };
    match (doubt, more_repeats) {
        (Doubt::NotMeasured, _) => "not measured in every run".to_owned(),
        (Doubt::LowerBound, _) if matches!(finding.quantity.measure(), Quantity::Recovery | Quantity::CatchUp) => {
            "the recording ended too soon after the fault".to_owned()
        }
        (_, Some(more)) => format!("{}; {} may settle it", doubt.as_str(), counted(more.into(), "more repeat")),
        (Doubt::RunsVary | Doubt::TooFewRuns, None) => "the difference is borderline".to_owned(),
        (Doubt::ShortStall, None) => "stalls this short also occur on healthy machines".to_owned(),
        (_, None) => doubt.as_str().to_owned(),
    }
}

/// Returns the footnotes that these findings need, each once.
pub fn notes<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Vec<&'static str> {
    let mut notes: Vec<&str> =
        findings.into_iter().filter(|finding| is_listed(finding)).flat_map(notes_of).flatten().collect();
    notes.sort_unstable();
    notes.dedup();
    notes
}

fn notes_of(finding: &Finding) -> [Option<&'static str>; 2] {
    let is_cut_off = finding.quantity.quantile().is_some()
        && finding.level.as_ref().is_some_and(|level| level.is_lower_bound() && !level.has_failed_early());
    [
        is_cut_off.then_some("\"at least\" marks a lower bound: the percentile falls among requests that timed out"),
        (finding.answer.certainty() == Some(Certainty::WithinRun))
            .then_some("a confidence interval from a single run describes only that run; a repeat may fall outside it"),
    ]
}
