//! Renders the worst findings as sentences: what was done, what happened meanwhile, and what happened afterwards.

use std::collections::BTreeSet;

use super::clause::clause;
use super::list::{doubt, is_listed};
use super::numbers::{self, factor};
use super::{Subject, app, join};
use crate::{Answer, Doubt, Finding, Level, Period, Quantity};

/// The most findings in a sentence.
pub(super) const NAMED_MAX: usize = 2;

/// Returns the headline of a fault's findings, which must be in the order of harm.
pub fn fault_headline(findings: &[Finding], subject: Subject<'_>) -> String {
    let setting = match subject.fault {
        "" => "without an injected fault".to_owned(),
        fault => format!("with {fault}"),
    };
    let mut sentences = if findings.iter().any(|finding| finding.quantity.is_app()) {
        app_sentences(findings, subject, &setting)
    } else {
        etcd_sentences(findings, subject, &setting)
    };
    add_remarks(&mut sentences, findings, subject);
    let mut earlier: Vec<Finding> = findings.iter().filter_map(app::earlier).collect();
    earlier.sort_by_key(|finding| finding.quantity);
    if !earlier.is_empty() {
        sentences.push(format!("Before the {}, {}.", subject.noun, clauses(earlier.iter().take(NAMED_MAX), subject)));
    }
    sentences.join(" ")
}

/// Returns the headline of runs without a fault that are not compared with their own parts: their harm, if any, and the
/// range of their throughput and latency over the runs.
pub fn levels_headline(findings: &[Finding], subject: Subject<'_>) -> String {
    whole_run_headline(findings, subject, "without an injected fault", "Without a fault")
}

/// As [`levels_headline`], for runs in which the time of the fault is unknown.
pub fn untimed_headline(findings: &[Finding], subject: Subject<'_>) -> String {
    let levels = whole_run_headline(findings, subject, "in the whole run", "Over the whole run");
    format!("{levels} The effect of {} cannot be judged without its start and end.", subject.fault)
}

fn whole_run_headline(findings: &[Finding], subject: Subject<'_>, setting: &str, title: &str) -> String {
    let mut sentences = harm_sentences(findings, subject, setting);
    let ranges = [Quantity::Throughput, Quantity::Median, Quantity::P99, Quantity::P90].map(|quantity| {
        let level = findings.iter().find(|finding| finding.quantity == quantity)?.level.as_ref()?;
        if level.has_failed_early() {
            return None;
        }
        let at_least = if level.is_lower_bound() { "at least " } else { "" };
        Some(format!("{} {at_least}{}", quantity.title(), numbers::range(quantity.unit(), level.range())))
    });
    let ranges = Vec::from_iter(ranges.into_iter().flatten());
    sentences.push(format!("{title}: {}.", if ranges.is_empty() { "unknown".to_owned() } else { ranges.join(", ") }));
    add_remarks(&mut sentences, findings, subject);
    sentences.join(" ")
}

/// Adds what is no harm of a fault, but must not be missed.
fn add_remarks(sentences: &mut Vec<String>, findings: &[Finding], subject: Subject<'_>) {
    for finding in findings {
        let Some(clause) = clause(finding, subject).map(|clause| capitalized(&clause) + ".") else { continue };
        match (finding.quantity, finding.answer, &finding.split) {
            (Quantity::Alerts, ..) | (Quantity::Snapshots | Quantity::StaleReads, Answer::Worse(_), _) => {
                sentences.push(clause)
            }
            (_, Answer::CannotTell { doubt: Doubt::NoReference, .. }, Some(split))
                if !findings.iter().any(|other| other.is_harm() && other.split.is_some()) =>
            {
                sentences.insert(0, format!("{clause} {}", split.others_sentence()));
            }
            _ => {}
        }
    }
}

/// Leads with wrong answers and the application's outcome.
fn app_sentences(findings: &[Finding], subject: Subject<'_>, setting: &str) -> Vec<String> {
    let (leading, others): (Vec<Finding>, Vec<Finding>) = findings
        .iter()
        .cloned()
        .partition(|finding| finding.quantity.is_app() || finding.quantity == Quantity::WrongAnswers);
    let mut sentences = harm_sentences(&leading, subject, setting);
    let harms = distinct_harms(&leading);
    let has_survived = !harms.iter().any(|finding| {
        (Quantity::AppOverlap..=Quantity::AppLongestGap).contains(&finding.quantity)
            && finding.quantity != Quantity::AppEvents
    });
    if has_survived && sentences.is_empty() {
        sentences.push(format!("{}, {}.", capitalized(setting), app::survival(&leading)));
    } else if has_survived {
        sentences.push(format!("{}.", capitalized(&app::survival(&leading))));
    }
    if leading.iter().any(|finding| finding.quantity == Quantity::AppEvents && finding.level.is_none()) {
        sentences.push("Log events could not be counted, because an application process printed nothing.".to_owned());
    }
    sentences.extend(etcd_sentences(&others, subject, "at etcd itself"));
    sentences
}

fn etcd_sentences(findings: &[Finding], subject: Subject<'_>, setting: &str) -> Vec<String> {
    let sentences = harm_sentences(findings, subject, setting);
    if sentences.is_empty() { vec![no_harm(findings, subject, setting)] } else { sentences }
}

/// Returns the harms that do not merely repeat a worse one.
fn distinct_harms(findings: &[Finding]) -> Vec<&Finding> {
    let mut harms = Vec::new();
    for finding in findings.iter().filter(|finding| finding.is_harm()) {
        if !is_implied(finding, &harms) && !is_part_of_recovery(finding, findings) {
            harms.push(finding);
        }
    }
    harms
}

/// Whether a finding says nothing new, such as the timeout of failed requests, or the slowest of many slow ones.
pub(super) fn is_implied(finding: &Finding, harms: &[&Finding]) -> bool {
    let Some(level) = &finding.level else { return false };
    let repetitions = [
        (Quantity::MemberNotRecovered, Quantity::CatchUp),
        (Quantity::ClientsNotRecovered, Quantity::Recovery),
        (Quantity::WatchLate, Quantity::WatchDelay),
    ];
    // It gets a sentence of its own.
    if finding.quantity == Quantity::FellBehind {
        return !harms.is_empty();
    }
    if harms.iter().any(|harm| {
        repetitions.contains(&(harm.quantity, finding.quantity))
            || (finding.quantity.is_watch_percentile()
                && matches!(harm.quantity, Quantity::WatchLate | Quantity::WatchMedian))
            || harm.split.as_ref().is_some_and(|split| split.covers(finding.quantity))
    }) {
        return true;
    }
    let mut others = harms.iter().filter(|harm| harm.quantity.is_about_requests() && is_late(harm) == is_late(finding));
    let is_slowest = finding.quantity.measure() == Quantity::Slowest;
    others.any(|harm| {
        if harm.quantity.is_failed_share() {
            (is_slowest || finding.quantity.quantile().is_some()) && level.is_lower_bound()
        } else {
            is_slowest
                && harm.quantity.unit() == finding.quantity.unit()
                && harm.level.as_ref().is_some_and(|other| 3.0 * other.value > level.value)
        }
    })
}

/// Whether a latency after the fault is explained by a slow recovery, and so would wrongly look lasting.
fn is_part_of_recovery(finding: &Finding, findings: &[Finding]) -> bool {
    let quantity = finding.quantity;
    let mut recoveries =
        findings.iter().filter(|other| other.is_harm() && other.quantity.measure() == Quantity::Recovery);
    quantity != quantity.during()
        && quantity.measure() == Quantity::Median
        && recoveries.any(|recovery| recovery.level.as_ref().is_some_and(|level| !level.is_lower_bound()))
}

/// Whether a harm began only when the fault had ended.
fn is_late(finding: &Finding) -> bool {
    use Quantity::{CatchUp, ClientsNotRecovered, MemberNotRecovered, Recovery};
    finding.quantity != finding.quantity.during()
        || matches!(finding.quantity.measure(), CatchUp | ClientsNotRecovered | MemberNotRecovered | Recovery)
        || finding.level.as_ref().map(Level::periods).is_some_and(|periods| periods.first() > Some(&Period::During))
}

/// Returns a sentence each about the harm during the fault, after it, and suspected harm, as far as there is any.
fn harm_sentences(findings: &[Finding], subject: Subject<'_>, setting: &str) -> Vec<String> {
    let harms = distinct_harms(findings);
    let (late, during): (Vec<&Finding>, Vec<&Finding>) = harms.iter().partition(|finding| is_late(finding));
    let mut parts = [("Also".to_owned(), &late), (format!("During the {}", subject.noun), &during)];
    if !harms.first().is_some_and(|worst| is_late(worst)) {
        parts.reverse();
    }
    let explanation = explain_throughput(findings, &harms, subject);
    let mut sentences = Vec::new();
    for (opening, harms) in parts.into_iter().filter(|(_, harms)| !harms.is_empty()) {
        let (opening, count) = if sentences.is_empty() { (capitalized(setting), NAMED_MAX) } else { (opening, 1) };
        let (worst, rest) = harms.split_at(count.min(harms.len()));
        // These may rank low as harm, but often explain the rest.
        let explaining = rest.iter().filter(|harm| harm.split.is_some() || harm.quantity == Quantity::MemberAway);
        let election =
            rest.iter().find(|harm| matches!(harm.quantity, Quantity::LeaderChanges | Quantity::Reelections));
        let named = worst.iter().chain(explaining).chain(election).copied();
        sentences.push(format!("{opening}, {}.", clauses(named, subject)));
        sentences.extend(harms.iter().find_map(|harm| Some(harm.split.as_ref()?.others_sentence())));
        sentences.extend(explanation.clone().filter(|_| during.is_empty() || !is_late(harms[0])));
    }
    let suspect = findings.iter().find(|finding| {
        finding.is_suspect()
            && !subject.fault.is_empty()
            && !is_implied(finding, &harms)
            && !is_part_of_recovery(finding, findings)
    });
    if let Some(suspect) = suspect.filter(|suspect| {
        harms.is_empty()
            || suspect.quantity < harms[0].quantity
            || (during.len() < NAMED_MAX && suspect.quantity.measure() != Quantity::Slowest)
    }) {
        let opening = if harms.is_empty() { format!("Possible harm {setting}") } else { "Possibly also".to_owned() };
        sentences.extend(
            clause(suspect, subject).map(|clause| format!("{opening}: {clause} (not certain: {}).", doubt(suspect))),
        );
    }
    sentences
}

/// Says that an open loop fell behind, or that a closed loop waited for its slow requests.
fn explain_throughput(findings: &[Finding], harms: &[&Finding], subject: Subject<'_>) -> Option<String> {
    let has_slow_group = harms.iter().any(|harm| harm.quantity == Quantity::GroupMedian);
    let is_total_outage = harms.iter().any(|harm| harm.quantity == Quantity::Failed && harm.severity() == 1.0);
    findings.iter().filter(|finding| finding.is_harm()).find_map(|finding| match finding.quantity {
        Quantity::FellBehind if !is_total_outage && !harms.contains(&finding) => {
            Some(capitalized(&clause(finding, subject)?) + ".")
        }
        Quantity::Throughput if has_slow_group => {
            Some("In a closed loop, every client waits for the slow requests; --rate keeps the load fixed.".to_owned())
        }
        _ => None,
    })
}

fn clauses<'a>(findings: impl Iterator<Item = &'a Finding>, subject: Subject<'_>) -> String {
    let mut clauses = Vec::from_iter(findings.filter_map(|finding| clause(finding, subject)));
    if let [_, .., last] = &mut clauses[..] {
        last.insert_str(0, "and ");
    }
    clauses.join(", ")
}

fn no_harm(findings: &[Finding], subject: Subject<'_>, setting: &str) -> String {
    let failed = findings.iter().find(|finding| finding.quantity == Quantity::Failed && finding.severity() > 0.0);
    if let Some(clause) = failed.and_then(|failed| clause(failed, subject)) {
        let is_standing = failed.is_some_and(|failed| failed.answer == Answer::cannot_tell(Doubt::FailedBefore));
        let remark = if is_standing { format!(", but {}", Doubt::FailedBefore.as_str()) } else { String::new() };
        return format!("{}, {clause}{remark}.", capitalized(setting));
    }
    let Some(median) = findings.iter().find(|finding| finding.quantity == Quantity::Median && finding.level.is_some())
    else {
        let has_after =
            findings.iter().any(|finding| finding.quantity == Quantity::MedianAfter && finding.ratio.is_some());
        let after = if has_after { " No harm was found afterwards." } else { "" };
        return format!(
            "{}, latency is unknown: no request is known to have run during that period.{after}",
            capitalized(setting)
        );
    };
    if let (Answer::CannotTell { doubt: Doubt::NoReference, .. }, Some(clause)) =
        (median.answer, clause(median, subject))
    {
        return format!("{}, {clause}; there is no baseline to compare that with.", capitalized(setting));
    }
    let open = open_questions(
        findings.iter().filter(|finding| finding.ratio.is_some() || finding.quantity == Quantity::Failed),
    );
    match median.answer {
        _ if !open.is_empty() => format!("No harm was found {setting}, but a change in {open} cannot be ruled out."),
        Answer::Unchanged { margin, .. } => {
            format!("No harm was found {setting}: latency did not rise by more than {}.", factor(margin))
        }
        _ => format!("No harm was found {setting}."),
    }
}

/// Lists the quantities that cannot be told.
pub(super) fn open_questions<'a>(findings: impl Iterator<Item = &'a Finding>) -> String {
    let open = findings.filter(|finding| is_listed(finding) && matches!(finding.answer, Answer::CannotTell { .. }));
    let quantities: BTreeSet<Quantity> = open.map(|finding| finding.quantity).collect();
    let titles: Vec<&str> = quantities.into_iter().map(Quantity::title).collect();
    join(&titles, 3, "or")
}

/// Makes the first letter a capital.
pub fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or(String::new(), |first| first.to_uppercase().chain(letters).collect())
}
