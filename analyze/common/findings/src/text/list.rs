//! Renders each finding as one line of a list.

use terminal_text::TextTable;

use super::doubts::{doubt, doubts, is_plain_count, shared_doubt, with_reason};
use super::numbers::{self, factor};
use super::phrases::{in_runs, main_reason, recorded, since_restart, stale_reads, watchers, when};
use super::{app, enumerate, join, stretches};
use crate::claims::relevance::{is_listed, is_redundant};
use crate::compare::{Answer, Certainty, Doubt, Finding, Level};

use crate::observe::entry::Scale;
use crate::observe::{Measure, Period, Quantity, Rate, Subject, Unit};

/// Shorter recoveries are immediate.
const IMMEDIATE_MS: f64 = 50.0;

/// Returns the title and the description of each listed finding. If several are uncertain for lack of repeats or because
/// of noise, a single line says why.
pub fn lines(findings: &[Finding]) -> Vec<(String, String)> {
    let listed = findings.iter().filter(|finding| is_listed(finding) && !is_redundant(finding, findings));
    let open = Vec::from_iter(listed.clone().filter(|finding| shared_doubt(finding).is_some()));
    let mut lines = Vec::from_iter(listed.map(|finding| {
        let is_brief = open.len() > 1 && open.contains(&finding);
        (finding.quantity.title(), if is_brief { format!("{} (uncertain)", sizes(finding)) } else { describe(finding) })
    }));
    if let [first, _, ..] = open[..] {
        let titles = Vec::from_iter(open.iter().map(|finding| finding.quantity.title()));
        let verb = if first.compares_variants { "differs" } else { "changed" };
        lines.push((
            "cannot tell".to_owned(),
            format!("whether {} {verb} ({})", join(&titles, titles.len(), "or"), doubts(&open)),
        ));
    }
    lines
}

/// Indents titled lines, and aligns their texts.
pub fn titled(lines: &[(String, String)]) -> TextTable {
    TextTable::for_rows(lines).text("", |(title, _)| format!("  {title}")).prose("", |(_, text)| text.clone()).table()
}

fn shown_reference(finding: &Finding) -> Option<&Level> {
    let is_counted = finding.answer.certainty() == Some(Certainty::Observed);
    if finding.quantity == Quantity::ACHIEVED_RATE && !finding.compares_variants {
        return None;
    }
    finding.reference.as_ref().filter(|reference| !is_counted || reference.value > 0.0)
}

/// Describes a finding's size and its reference.
fn sizes(finding: &Finding) -> String {
    let Some(level) = &finding.level else { return with_reason(Doubt::NotMeasured.as_str(), finding) };
    let quantity = finding.quantity;
    let reference = shown_reference(finding);
    let mut text = match reference {
        Some(reference) => {
            let source = if finding.compares_variants { "in the other variant" } else { "without a fault" };
            format!("{} against {} {source}", numbers::level(quantity, level), numbers::level(quantity, reference))
        }
        None => observed(finding, level),
    };
    if let Some(gloss) = quantity.gloss() {
        text += &format!(" ({gloss})");
    }
    if quantity == Quantity::GROUP_MEDIAN
        && let Some(split) = &finding.split
        && let Some(group) = split.slowest_group()
    {
        text = format!("median of {}: {text}", split.name(std::slice::from_ref(group)));
    }
    if quantity.subject == Subject::PinnedClients
        && let Some(member) = &level.observations[0].member
    {
        text = format!("worst at {member}: {text}");
    }
    if quantity.period == Period::Stretch
        && let Some(span_ns) = &level.observations[0].span_ns
    {
        text += &format!(", from {}", stretches::span(span_ns));
    }
    if quantity.is_watch_percentile() {
        text += &format!(", for {}", watchers(level));
    }
    if let (Some(ratio), Some(Certainty::BetweenRuns | Certainty::WithinRun)) =
        (finding.known_ratio().filter(|_| !level.is_lower_bound()), finding.answer.certainty())
    {
        text += &format!(", {}", factor(ratio.value));
        if let Some((low, high)) = finding.ratio_interval() {
            text += &format!(" (95 % interval {} to {})", factor(low), factor(high));
        }
    }
    if finding.is_harm() && level.observations.iter().all(|run| run.onset_ms.is_none()) {
        text += &when(level, "fault");
    }
    if reference.is_some()
        && quantity.is_failed_share()
        && let Some(range) = numbers::shares_by_run(level.range())
    {
        text += &format!(" ({range})");
    }
    if let Some(reason) = main_reason(level) {
        text += &format!(", {reason}");
    }
    // Failed requests have the time before the fault as their reference.
    if reference.is_none()
        && let Some(earlier) = finding.before_fault().and_then(|earlier| earlier.level)
    {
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
        _ if finding.level.is_none() || is_plain_count(finding) || quantity == Quantity::ALERTS => text,
        Answer::CannotTell { doubt: Doubt::NoReference, .. } if quantity.is_ratio() => text,
        answer if answer.certainty() == Some(Certainty::UndisturbedPart) => {
            format!("{text}: {}, if the disturbed time is left out", answer.as_str())
        }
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
        Answer::Better(_) | Answer::KeptUp => format!("{text}: {}", finding.answer.as_str()),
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
    match quantity.measure {
        Measure::MemberNotRecovered | Measure::ClientsNotRecovered if level.events() > 0 => {
            let member = level.member().map_or(String::new(), |member| format!("{member}, "));
            format!(
                "{member}not within the {} recorded after the fault{}",
                recorded(level),
                in_runs(level.events() as usize, finding)
            )
        }
        Measure::AchievedRate => {
            let all = Rate::pool(&level.rates()).map_or(size, |rate| format!("{rate} requests a second"));
            match level.lost_rate() {
                Some((rate, runs)) if runs < level.runs() => format!("{all} ({rate}{})", in_runs(runs, finding)),
                _ if finding.answer == Answer::FellShort => format!("{all} (fell short)"),
                _ => all,
            }
        }
        Measure::FellBehind if level.events() > 0 => {
            format!("waits grew{}", in_runs(level.events() as usize, finding))
        }
        Measure::FellBehind if level.is_lower_bound() => {
            "many requests were waiting, but no growing wait was seen".to_owned()
        }
        Measure::FellBehind => "no backlog was found".to_owned(),
        Measure::Alarms => level.names().join(", "),
        Measure::Recovery if level.range().1 < IMMEDIATE_MS && !level.is_lower_bound() => {
            "immediately after the fault".to_owned()
        }
        Measure::Recovery if level.member().is_some() => {
            format!("{size} after the fault, for {}", level.member().unwrap_or_default())
        }
        Measure::Recovery | Measure::CatchUp => format!("{size} after the fault"),
        Measure::WatchLate => format!("up to {highest}"),
        Measure::WatchDelay => format!("up to {highest} after the write was sent"),
        Measure::MemberAway => format!("{size}{}", since_restart(level)),
        Measure::Alerts => super::alerts::describe(finding, level),
        Measure::StaleReads => stale_reads(level).unwrap_or_else(|| "none".to_owned()),
        Measure::Snapshots => format!("sent to {}", enumerate(&level.names(), 3)),
        Measure::AppExits | Measure::AppFailovers | Measure::AppEvents if level.events() > 0 => {
            app::incidents(finding, level, "fault")
        }
        Measure::AppOverlap | Measure::AppInactive if level.value == 0.0 && !level.is_lower_bound() => {
            "never".to_owned()
        }
        _ if quantity.is_failed_share() && level.events() > 0 => {
            let range = numbers::shares_by_run(level.range()).map_or(String::new(), |range| format!("; {range}"));
            format!("{} of {} ({size}{range})", level.events(), level.count())
        }
        _ if quantity.scale() == Scale::Sampled => sampled(finding, level),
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

/// Describes the evidence of [`Certainty::EveryRun`].
fn every_run(finding: &Finding) -> String {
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
        is_cut_off.then_some(
            "\"at least\" marks a lower bound: in at least one run, the percentile falls among requests that timed out",
        ),
        (finding.answer.certainty() == Some(Certainty::WithinRun))
            .then_some("a confidence interval from a single run describes only that run; a repeat may fall outside it"),
    ]
}
