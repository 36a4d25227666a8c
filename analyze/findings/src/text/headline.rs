//! Renders the worst one or two findings as sentences.

use std::collections::BTreeSet;

use super::list::{doubt, every_run, in_runs, is_listed, recorded};
use super::numbers::{self, counted, factor, times};
use super::{Subject, app, enumerate, join};
use crate::{Answer, Certainty, Doubt, Finding, Level, Quantity};

/// The most findings in a headline.
const NAMED_MAX: usize = 2;

/// Returns the headline of a fault's findings, which must be in the order of harm.
pub fn fault_headline(findings: &[Finding], subject: Subject<'_>) -> String {
    let setting = match subject.condition {
        "" => "without an injected fault".to_owned(),
        condition => format!("when {condition}"),
    };
    if findings.iter().any(|finding| finding.quantity.is_app()) {
        app_headline(findings, subject, &setting)
    } else {
        etcd_headline(findings, subject, &setting)
    }
}

/// Leads with wrong answers and the application's outcome. The rest follows if these are not two harms already.
fn app_headline(findings: &[Finding], subject: Subject<'_>, setting: &str) -> String {
    let (leading, others): (Vec<Finding>, Vec<Finding>) = findings
        .iter()
        .cloned()
        .partition(|finding| finding.quantity.is_app() || finding.quantity == Quantity::WrongAnswers);
    let mut sentences = harm_sentences(&leading, subject, setting);
    let harms = worst_harms(&leading);
    let has_survived = !leading.iter().any(|finding| {
        finding.is_harm()
            && !matches!(finding.quantity, Quantity::WrongAnswers | Quantity::AppEvents | Quantity::AppMedian)
    });
    if has_survived && sentences.is_empty() {
        sentences.push(format!("{}, {}.", capitalized(setting), app::survival(&leading)));
    } else if has_survived {
        sentences.push(format!("{}.", capitalized(&app::survival(&leading))));
    }
    let mut earlier: Vec<Finding> = leading.iter().filter_map(app::earlier).collect();
    earlier.sort_by_key(|finding| finding.quantity);
    let clauses: Vec<String> = earlier.iter().filter_map(|finding| clause(finding, subject)).take(NAMED_MAX).collect();
    if !clauses.is_empty() {
        sentences.push(format!("Before the fault, {}.", clauses.join(", and ")));
    }
    if harms.len() < NAMED_MAX || has_survived {
        sentences.push(etcd_headline(&others, subject, "at etcd itself"));
    }
    sentences.join(" ")
}

fn etcd_headline(findings: &[Finding], subject: Subject<'_>, setting: &str) -> String {
    let sentences = harm_sentences(findings, subject, setting);
    if sentences.is_empty() { no_harm(findings, subject, setting) } else { sentences.join(" ") }
}

fn worst_harms(findings: &[Finding]) -> Vec<&Finding> {
    let mut harms: Vec<&Finding> = findings.iter().filter(|finding| finding.is_harm()).collect();
    // Failures that outlast the fault are no second kind of harm.
    harms.dedup_by_key(|finding| finding.quantity.during());
    harms.truncate(NAMED_MAX);
    harms
}

/// Returns a sentence about the worst harms, and one about suspected harm, as far as there are any.
fn harm_sentences(findings: &[Finding], subject: Subject<'_>, setting: &str) -> Vec<String> {
    let harms = worst_harms(findings);
    let suspect = findings.iter().find(|finding| finding.is_suspect() && !subject.condition.is_empty());
    let mut sentences = Vec::new();
    if !harms.is_empty() {
        let clauses: Vec<String> = harms.iter().filter_map(|finding| clause(finding, subject)).collect();
        sentences.push(format!("{}, {}.", capitalized(setting), clauses.join(", and ")));
    }
    if let Some(suspect) = suspect.filter(|suspect| harms.len() < NAMED_MAX || suspect.quantity < harms[0].quantity) {
        let opening = if harms.is_empty() { format!("Possible harm {setting}") } else { "Possibly also".to_owned() };
        sentences.extend(
            clause(suspect, subject).map(|clause| format!("{opening}: {clause} (not certain: {}).", doubt(suspect))),
        );
    }
    sentences
}

fn no_harm(findings: &[Finding], subject: Subject<'_>, setting: &str) -> String {
    let Some(median) = findings.iter().find(|finding| finding.quantity == Quantity::Median && finding.level.is_some())
    else {
        return format!("Latency {setting} is unknown: no acknowledged request is known to fall into that time.");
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
fn open_questions<'a>(findings: impl Iterator<Item = &'a Finding>) -> String {
    let open = findings.filter(|finding| is_listed(finding) && matches!(finding.answer, Answer::CannotTell { .. }));
    let quantities: BTreeSet<Quantity> = open.map(|finding| finding.quantity).collect();
    let titles: Vec<&str> = quantities.into_iter().map(Quantity::title).collect();
    join(&titles, 3, "or")
}

/// Returns what happened as a clause; `None` for what was not measured, or is no harm.
fn clause(finding: &Finding, subject: Subject<'_>) -> Option<String> {
    let level = finding.level.as_ref()?;
    let operation = subject.operation();
    let size = numbers::level(finding.quantity, level);
    let events = level.events();
    let runs = in_runs(level.values().filter(|value| *value > 0.0).count(), finding);
    let were = if events == 1 { "was" } else { "were" };
    let member = level.member().unwrap_or("a member");
    Some(match finding.quantity {
        Quantity::WrongAnswers => format!("etcd gave {}{runs}", counted(events, "wrong answer")),
        Quantity::AppExits | Quantity::AppFailovers | Quantity::AppEvents => app::incidents(finding, level),
        Quantity::AppInactive => format!("no {} was active for {}", app::role(level), longest(finding, level)),
        Quantity::AppFailed => format!("{size} of the application's requests failed or were too slow"),
        Quantity::AppFailedAfter => {
            format!("{size} of the application's requests failed or were too slow after the fault")
        }
        Quantity::AppMedian => format!("the application's median request took {}", change(finding, level)),
        Quantity::MemberNotRecovered => {
            format!("{member} did not catch up within the {} recorded afterwards{runs}", recorded(level))
        }
        Quantity::LockLost => format!("the lock was lost {}{runs}", times(events)),
        Quantity::LeasesLost => format!("{size} leases {were} lost"),
        Quantity::WatchMissed => format!("watchers missed {}{runs}", counted(events, "event")),
        Quantity::Failed if events == level.count() => format!("no {operation} was acknowledged"),
        Quantity::Failed => format!("{size} of {operation}s were not acknowledged"),
        Quantity::FailedAfter => format!("{size} of {operation}s were not acknowledged after the fault"),
        Quantity::LongestGap => format!("no write was acknowledged for {}", longest(finding, level)),
        Quantity::P99 => format!("the slowest 1 % of {operation}s took {}", change(finding, level)),
        Quantity::P90 => format!("the slowest 10 % of {operation}s took {}", change(finding, level)),
        Quantity::Median => format!("the median {operation} took {}", change(finding, level)),
        Quantity::Throughput => format!("throughput was {}", change(finding, level)),
        Quantity::ClientsNotRecovered => {
            format!("clients did not recover within the {} recorded afterwards{runs}", recorded(level))
        }
        Quantity::LockFree => format!("the lock had no holder for {}", longest(finding, level)),
        Quantity::WatchLate => {
            format!("writes reached watchers up to {} late", numbers::value(finding.quantity.unit(), level.range().1))
        }
        Quantity::LeaderChanges => format!("the leader changed {}{runs}", times(events)),
        Quantity::Leaderless => format!("no majority reported a leader for {}", longest(finding, level)),
        Quantity::CatchUp => format!("{member} needed {} to catch up", longest(finding, level)),
        Quantity::Recovery => format!("clients needed {} to recover", longest(finding, level)),
        Quantity::Fsync | Quantity::Commit | Quantity::Lag | Quantity::OtherLinks | Quantity::Steal => return None,
    })
}

/// Describes a duration by the run in which it was longest.
fn longest(finding: &Finding, level: &Level) -> String {
    let longest = numbers::value(finding.quantity.unit(), level.range().1);
    match (level.is_lower_bound(), level.runs()) {
        (false, 1) => longest,
        (false, _) => format!("up to {longest}"),
        (true, 1) => format!("at least {longest}"),
        (true, runs) => format!("at least {longest} (worst of {runs} runs)"),
    }
}

/// Describes a latency or throughput with its own interval, and its reference.
fn change(finding: &Finding, level: &Level) -> String {
    let unit = finding.quantity.unit();
    let spread = match (finding.answer.certainty(), level.interval) {
        (Some(Certainty::BetweenRuns), Some(ends)) => Some(("95 % interval ", ends, String::new())),
        (Some(Certainty::WithinRun), Some(ends)) => Some(("95 % interval ", ends, " within this run".to_owned())),
        (Some(_), _) if level.runs() > 1 => Some(("", level.range(), format!(" over {} runs", level.runs()))),
        _ => None,
    };
    let ends = spread.as_ref().map_or((level.value, level.value), |(_, ends, _)| *ends);
    let value = numbers::value_in_range(unit, level.value, ends);
    let mut text = match finding.quantity {
        _ if level.is_lower_bound() => format!("at least {value}"),
        Quantity::P99 | Quantity::P90 => format!("{value} or more"),
        _ => value,
    };
    if let Some((prefix, ends, suffix)) = spread {
        text += &format!(" ({prefix}{}{suffix})", numbers::range(unit, ends));
    }
    if let Some(reference) = &finding.reference {
        text += &format!(" instead of {}", numbers::level(finding.quantity, reference));
    }
    text
}

/// Two variants and how the first differs from the second.
#[derive(Debug, Clone, PartialEq)]
pub struct Variants {
    /// Name of the variant that the findings describe.
    pub name: String,
    /// Name of their reference.
    pub other: String,
    /// The result of [`crate::compare`].
    pub findings: Vec<Finding>,
}

/// Returns the headline of a comparison of two or more variants. `pairs` has each pair in both orders.
pub fn variants_headline(pairs: &[Variants]) -> String {
    let mut ranked: Vec<(&Variants, &Finding)> =
        pairs.iter().flat_map(|pair| pair.findings.iter().map(move |finding| (pair, finding))).collect();
    ranked.sort_by(|(_, a), (_, b)| a.cmp_by_harm(b));
    let mut sentences = Vec::new();
    let mut named: Vec<&str> = Vec::new();
    for (pair, finding) in ranked.iter().filter(|(_, finding)| finding.is_harm()) {
        if named.len() < NAMED_MAX && !named.contains(&pair.name.as_str()) {
            named.push(&pair.name);
            sentences.push(worse(pair, finding.quantity, pairs));
        }
    }
    let worst = ranked.first().map(|(_, finding)| finding.quantity).filter(|_| !named.is_empty());
    if sentences.is_empty() {
        let mut names: Vec<&str> = pairs.iter().map(|pair| pair.name.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        let open = open_questions(pairs.iter().flat_map(|pair| &pair.findings));
        let open = if open.is_empty() { open } else { format!(", but one in {open} cannot be ruled out") };
        sentences.push(format!("No difference was found between {}{open}.", enumerate(&names, 4)));
    }
    let suspect =
        ranked.iter().find(|(_, finding)| finding.is_suspect() && worst.is_none_or(|worst| finding.quantity < worst));
    if let Some((pair, finding)) = suspect {
        let difference = format!("{} {}", finding.quantity.title(), sizes(finding));
        sentences.push(format!(
            "Not settled whether {} is worse than {}: {difference} ({}).",
            pair.name,
            pair.other,
            doubt(finding)
        ));
    }
    sentences.join(" ")
}

/// Says in what a variant is worse than another, and than which others it is worse in `quantity` too.
fn worse(pair: &Variants, quantity: Quantity, pairs: &[Variants]) -> String {
    let harms = pair.findings.iter().filter(|finding| finding.is_harm()).take(NAMED_MAX);
    let reasons: Vec<String> = harms
        .map(|finding| format!("{} {} ({})", finding.quantity.title(), sizes(finding), certainty(finding)))
        .collect();
    let others = pairs.iter().filter(|other| {
        other.name == pair.name
            && other.other != pair.other
            && other.findings.iter().any(|finding| finding.is_harm() && finding.quantity == quantity)
    });
    let others: Vec<&str> = others.map(|other| other.other.as_str()).collect();
    let also =
        if others.is_empty() { String::new() } else { format!(" It is also worse than {}.", enumerate(&others, 3)) };
    format!("{} is worse than {}: {}.{also}", pair.name, pair.other, reasons.join(", and "))
}

fn sizes(finding: &Finding) -> String {
    let sizes = [&finding.level, &finding.reference].into_iter().flatten();
    sizes.map(|level| numbers::level(finding.quantity, level)).collect::<Vec<_>>().join(" against ")
}

fn certainty(finding: &Finding) -> String {
    match (finding.answer.certainty(), finding.ratio.and_then(|ratio| Some((ratio.value, ratio.interval?)))) {
        (Some(Certainty::EveryRun | Certainty::Observed), _) => every_run(finding),
        (_, Some((ratio, (low, high)))) => {
            format!("{}, 95 % interval {} to {}", factor(ratio), factor(low), factor(high))
        }
        _ => "p < 0.01 over the runs".to_owned(),
    }
}

fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or(String::new(), |first| first.to_uppercase().chain(letters).collect())
}
