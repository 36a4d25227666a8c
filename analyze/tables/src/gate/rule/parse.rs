//! Parses rules such as `during.put.response.p99 <= 3 * before`.
//!
//! ```text
//! rule      = operand op limit
//! operand   = [phase "."] [kind "."] [time "."] metric | [phase "."] (health | "alerts." name)
//! phase     = "before" | "during" | "after" | "all"                          default: all
//! kind      = a kind of operation, as in "put" or "lease" | "all"            default: all of the mix together
//! time      = "response" | "service" | "response_due" | "delay"              default: response
//! metric    = a name that the catalogue gives a measure of requests, with or without its unit: p99 or p99_ms
//! health    = the name of any other measure, likewise
//! op        = "<=" | "<" | ">=" | ">" | "=="
//! limit     = number [unit] | [factor "*"] reference
//! reference = phase | "baseline"
//! ```

use analyze_read::toml_file::near;
use std::convert::identity;
use std::str::FromStr;
use std::sync::Arc;

use findings::{Quantity, Subject};
use run_folder::operation::Kind;
use run_folder::phases::Phase;
use run_folder::units::{self, ParseError};

use super::{Condition, Limit, Of, Op, Operand, Reference, Rule, Source, Unit, has_phases, has_reference};

impl FromStr for Rule {
    type Err = String;

    /// Parses a rule's text, with defaults for everything else.
    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let condition = text.parse()?;
        Ok(Self {
            name: text.to_owned(),
            text: text.to_owned(),
            runs: Arc::default(),
            of: Of::Run,
            is_sure: false,
            condition,
        })
    }
}

const PHASES: [Phase; 4] = [Phase::Before, Phase::During, Phase::After, Phase::All];
const TIMES: [&str; 4] = ["response", "service", "response_due", DELAY];
/// Another name for the response time, which fits events of watches.
const DELAY: &str = "delay";

/// The measures of requests that rules can limit for the application, with their names.
const APP_REQUESTS: [(&str, Quantity); 3] =
    [("app.failed", Quantity::FAILED), ("app.p50", Quantity::MEDIAN), ("app.p99", Quantity::P99)];

/// Returns each name that a rule may have, with its quantity.
fn metrics() -> impl Iterator<Item = (&'static str, Quantity)> + Clone {
    let mut quantities: Vec<Quantity> = Quantity::all().collect();
    // Hints list the names in this order.
    quantities.sort_by_key(|&quantity| {
        let percentile = Quantity::RESPONSE_TIMES.iter().position(|&time| time == quantity);
        (Source::new(quantity), percentile.unwrap_or(usize::MAX))
    });
    let named =
        quantities.into_iter().flat_map(|quantity| quantity.rule_names().iter().map(move |&name| (name, quantity)));
    named.chain(APP_REQUESTS.map(|(name, quantity)| (name, quantity.with_subject(Subject::Application))))
}

/// Returns the first name of a quantity that rules can limit.
pub(super) fn rule_name(quantity: Quantity) -> &'static str {
    metrics().find(|(_, known)| *known == quantity).map_or("", |(name, _)| name)
}

/// Returns the kinds of operation, and `all`.
fn kinds() -> impl Iterator<Item = &'static str> {
    Kind::ALL.iter().map(|kind| kind.as_str()).chain(["all"])
}

impl FromStr for Condition {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Op::ALL.into_iter().filter_map(|op| Some((text.find(op.as_str())?, op))).min_by_key(|(at, _)| *at);
        let Some((at, op)) = found else {
            return Err("missing comparison operator (<=, <, >=, > or ==)\n\
                 hint: write a rule such as during.put.p99 <= 3 * before"
                .to_owned());
        };
        let (operand, names_phase) = parse_operand(text[..at].trim())?;
        let limit = parse_limit(text[at + op.as_str().len()..].trim(), &operand)?;
        if let Limit::Relative { to, .. } = limit
            && !has_reference(operand.quantity)
        {
            let examples = operand.unit().examples();
            return Err(format!(
                "{} cannot be compared with {:?}\nhint: use an absolute limit such as {examples}",
                operand.name(),
                to.as_str()
            ));
        }
        if let Limit::Relative { to: Reference::Phase(phase), .. } = limit {
            if !names_phase {
                return Err(format!(
                    "a comparison with {0:?} needs a phase on the left side\n\
                     hint: write a rule such as during.p99 <= 3 * {0}",
                    phase.as_str()
                ));
            }
            if operand.phase == phase {
                return Err(format!(
                    "the phase {:?} is compared with itself\nhint: use two different phases",
                    phase.as_str()
                ));
            }
        }
        Ok(Self { operand, op, limit })
    }
}

/// Parses the left side, `[PHASE.][KIND.][TIME.]METRIC`. Returns it, and whether it names a phase.
fn parse_operand(text: &str) -> Result<(Operand, bool), String> {
    let text = normalize_names(text);
    let mut parts: Vec<&str> = text.split('.').map(str::trim).collect();
    let metric = parts.pop().unwrap_or_default();
    let mut prefixes = parts.as_slice();
    let phase = take_one_of(&mut prefixes, PHASES, Phase::as_str);
    if let Some(operand) = parse_health(&[prefixes, &[metric]].concat(), phase.unwrap_or(Phase::All))? {
        return Ok((operand, phase.is_some()));
    }
    let kind = take_one_of(&mut prefixes, kinds(), identity);
    let time = take_one_of(&mut prefixes, TIMES, identity);
    if let Some(&part) = prefixes.first() {
        let known = || PHASES.into_iter().map(Phase::as_str).chain(kinds()).chain(TIMES);
        return Err(match known().any(|known| known == part) {
            true => format!("{part:?} is repeated or out of order\nhint: use the order PHASE.KIND.TIME.METRIC"),
            false => unknown("phase, operation kind or latency type", part, known()),
        });
    }
    let Some((name, mut quantity)) = metrics().find(|&(name, quantity)| is_named(metric, name, quantity)) else {
        return Err(unknown("metric", metric, metrics().map(|(name, _)| name)));
    };
    if let Some(time) = time
        && !quantity.is_latency()
    {
        return Err(format!("{time:?} applies only to latencies, not to {name}\nhint: use {name} or KIND.{name}"));
    }
    if let Some(phase) = phase
        && !has_phases(quantity)
    {
        return Err(format!(
            "{name} does not take a phase, found {:?}\nhint: use {name} or KIND.{name}",
            phase.as_str()
        ));
    }
    if time == Some("service") {
        quantity = quantity.with_subject(Subject::SentRequests);
    }
    Ok((Operand { quantity, phase: phase.unwrap_or(Phase::All), kind, alert: None }, phase.is_some()))
}

/// Rewrites the metrics whose names have a dot that separates no prefix.
fn normalize_names(text: &str) -> String {
    let text = text.replace("p99.9", "p99_9");
    // `member_caught_up` may also be written `member.caught_up`. It is always after the fault, so that phase adds nothing.
    text.replace("after.member.", "member_").replace("member.", "member_")
}

/// Removes the first prefix if it is the name of one of the `choices`, and returns that choice.
fn take_one_of<T: Copy>(
    prefixes: &mut &[&str],
    choices: impl IntoIterator<Item = T>,
    name: impl Fn(T) -> &'static str,
) -> Option<T> {
    let (first, rest) = prefixes.split_first()?;
    let choice = choices.into_iter().find(|&choice| name(choice) == *first)?;
    *prefixes = rest;
    Some(choice)
}

/// Parses the parts after the phase as a metric of the cluster or the application; `None` if they do not name one.
fn parse_health(parts: &[&str], phase: Phase) -> Result<Option<Operand>, String> {
    if let ["alerts", name] = parts {
        return Ok(Some(Operand { quantity: Quantity::ALERTS, phase, kind: None, alert: Some((*name).to_owned()) }));
    }
    let known = metrics().filter(|(_, quantity)| Source::new(*quantity) == Source::Health);
    for (name, quantity) in known.clone() {
        // A name may have several parts itself: in `put.fsync.p99`, the tail is `fsync.p99`, and `put` is a mistake.
        let (prefix, tail) = parts.split_at(parts.len().saturating_sub(name.split('.').count()));
        if !is_named(&tail.join("."), name, quantity) {
            continue;
        }
        if let Some(part) = prefix.first() {
            let expected = if has_phases(quantity) { format!("{name} or PHASE.{name}") } else { name.to_owned() };
            return Err(format!("unexpected {part:?} before {name}\nhint: use {expected}"));
        }
        if phase != Phase::All && !has_phases(quantity) {
            return Err(format!(
                "{name} covers the whole run and does not take a phase\nhint: remove \"{}.\"",
                phase.as_str()
            ));
        }
        return Ok(Some(Operand { quantity, phase, kind: None, alert: None }));
    }
    match parts {
        [disk @ ("fsync" | "commit"), ..] => {
            Err(format!("unknown disk metric {:?}\nhint: use {disk}.p99", parts.join(".")))
        }
        ["app", ..] => {
            let of_app = known.filter(|(_, quantity)| quantity.is_app());
            Err(unknown("application metric", &parts.join("."), of_app.map(|(name, _)| name)))
        }
        _ => Ok(None),
    }
}

/// Whether `text` is this name of a quantity, with or without its unit.
fn is_named(text: &str, name: &str, quantity: Quantity) -> bool {
    text == name || text.strip_suffix(Unit::from_quantity(quantity).suffix()) == Some(name)
}

fn parse_limit(text: &str, operand: &Operand) -> Result<Limit, String> {
    let (factor, rest) = match text.split_once('*') {
        Some((factor, rest)) => (Some(factor.trim()), rest.trim()),
        None => (None, text),
    };
    let reference = PHASES.into_iter().find(|phase| phase.as_str() == rest).map(Reference::Phase);
    let reference = reference.or((rest == "baseline").then_some(Reference::Baseline));
    match (factor, reference) {
        (Some(factor), Some(to)) => match factor.parse::<f64>() {
            Ok(factor) if factor > 0.0 && factor.is_finite() => Ok(Limit::Relative { factor, to }),
            _ => Err(format!("invalid factor {factor:?}\nhint: use a number above 0, as in 3 * {}", to.as_str())),
        },
        (None, Some(to)) => Ok(Limit::Relative { factor: 1.0, to }),
        (Some(_), None) => {
            let known = PHASES.into_iter().map(Phase::as_str).chain(["baseline"]);
            Err(unknown("reference", rest, known))
        }
        (None, None) => parse_number(text, operand).map(Limit::Number),
    }
}

fn parse_number(text: &str, operand: &Operand) -> Result<f64, String> {
    let unit_of = operand.unit();
    let expected = || {
        let (examples, name) = (unit_of.examples(), unit_of.as_str());
        let relative = if has_reference(operand.quantity) { ", or a factor such as 3 * before" } else { "" };
        format!("use a limit such as {examples} (default unit: {name}){relative}")
    };
    let value = units::parse_in(text, unit_of.limit_unit()).map_err(|error| match error {
        ParseError::MissingNumber => {
            let near = near(text, PHASES.into_iter().map(Phase::as_str).chain(["baseline"]));
            format!("invalid limit {text:?}{near}\nhint: {}", expected())
        }
        ParseError::InvalidNumber(number) => format!("invalid number {number:?}\nhint: {}", expected()),
        ParseError::InvalidUnit(unit) => {
            format!("the unit {unit:?} is not valid for {}\nhint: {}", operand.name(), expected())
        }
    })?;
    if value < 0.0 {
        return Err(format!("the limit must not be negative\nhint: {}", expected()));
    }
    if unit_of == Unit::Share && value > 1.0 {
        return Err(format!("the limit must not exceed 1 (100%)\nhint: use a limit such as {}", unit_of.examples()));
    }
    Ok(value)
}

/// Returns the message for an unknown name, with the closest known name and all known ones.
fn unknown(what: &str, typed: &str, known: impl IntoIterator<Item = &'static str>) -> String {
    let mut all: Vec<&str> = Vec::new();
    for name in known {
        if !all.contains(&name) {
            all.push(name);
        }
    }
    let near = near(typed, all.iter().copied());
    format!("unknown {what} {typed:?}{near}\nhint: use one of {}", all.join(", "))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::{Index, select};
    use proptest::test_runner::RngSeed;

    use super::*;

    prop_compose! {
        /// A valid condition, and one of its spellings.
        fn spelled_condition()(
            (name, quantity) in select(metrics().collect::<Vec<_>>()),
            phase in select(&PHASES),
            kind in prop::option::of(select(kinds().collect::<Vec<_>>())),
            has_suffix: bool,
            op in select(&Op::ALL),
            quarters in 0..5_u8,
            limit_form in 0..3,
            space in " {0,2}",
        ) -> (String, Condition) {
            let unit = Unit::from_quantity(quantity);
            let (phase, kind) = match Source::new(quantity) {
                Source::Health if has_phases(quantity) => (phase, None),
                Source::Health => (Phase::All, None),
                Source::Recovery => (Phase::All, kind.filter(|kind| *kind != "all")),
                Source::Summary => (phase, kind),
            };
            let number = f64::from(quarters) / 4.0;
            let (limit_text, limit) = match (unit, phase, limit_form) {
                (Unit::Ms, Phase::During, 0) => {
                    ("3 * before".to_owned(), Limit::Relative { factor: 3.0, to: Reference::Phase(Phase::Before) })
                }
                (Unit::Ms, _, 1) => (format!("{number}s"), Limit::Number(number * 1e3)),
                (Unit::S, _, 1) => (format!("{number} min"), Limit::Number(number * 60.0)),
                _ => (number.to_string(), Limit::Number(number)),
            };
            // A leading `all` is the phase, so the kind `all` needs a phase before it.
            let phase_name = (phase != Phase::All || kind == Some("all")).then(|| phase.as_str());
            let path = [phase_name, kind, Some(name)].into_iter().flatten().collect::<Vec<_>>().join(".");
            let suffix = if has_suffix { unit.suffix() } else { "" };
            let text = format!("{path}{suffix}{space}{}{space}{limit_text}", op.as_str());
            (text, Condition { operand: Operand { quantity, phase, kind, alert: None }, op, limit })
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(41),
            failure_persistence: None,
            cases: 2000,
            ..Default::default()
        })]

        #[test]
        fn conditions_round_trip((text, condition) in spelled_condition()) {
            prop_assert_eq!(text.parse(), Ok(condition));
        }

        #[test]
        fn mutated_conditions_are_valid_or_explained(
            (mut text, _) in spelled_condition(),
            start: Index,
            length in 0..4_usize,
            insertion in select(&["", ".", "=", "<", "*", "-", "µ", "fsync.", "inf", "nan", "e999", "9e307min"]),
        ) {
            let start = start.index(text.len() + 1);
            text.replace_range(start..text.len().min(start + length), insertion);
            assert_valid_or_explained(&text);
        }

        #[test]
        fn any_text_is_valid_or_explained(text in "(p99|.{0,8})(<=|==|>)?.{0,8}") {
            assert_valid_or_explained(&text);
        }
    }

    fn assert_valid_or_explained(text: &str) {
        match text.parse::<Condition>().map(|condition| condition.limit) {
            Ok(Limit::Number(number) | Limit::Relative { factor: number, .. }) => {
                assert!(number >= 0.0 && number.is_finite(), "{text}");
            }
            Err(problem) => assert!(problem.contains("\nhint: "), "{text}: {problem}"),
        }
    }

    fn parse(text: &str) -> Condition {
        text.parse().unwrap_or_else(|problem| panic!("{text}: {problem}"))
    }

    #[test]
    fn quantities() {
        for (text, column, phase, kind) in [
            ("p99 <= 1", "response_due_p99_ms", Phase::All, None),
            ("put.p99_ms <= 1", "response_due_p99_ms", Phase::All, Some("put")),
            ("during.put.response.p99 <= 1", "response_due_p99_ms", Phase::During, Some("put")),
            ("after.service.p99.9 <= 1", "service_p99_9_ms", Phase::After, None),
            ("get_serializable.response_due.p99_9_ms<1", "response_due_p99_9_ms", Phase::All, Some("get_serializable")),
            ("all.all.mean < 1", "response_due_mean_ms", Phase::All, Some("all")),
            ("before.throughput >= 1", "ops_per_s", Phase::Before, None),
            ("error_rate <= 1%", "not_ok_share", Phase::All, None),
            ("txn.count > 5", "count", Phase::All, Some("txn")),
            ("recovery <= 5s", "recovery_s", Phase::All, None),
            ("lease.lost == 0", "failed_not_applied", Phase::All, Some("lease")),
            ("during.leaderless_s == 0", "leaderless_s", Phase::During, None),
            ("put.longest_gap_s <= 5", "longest_gap_s", Phase::All, Some("put")),
        ] {
            let operand = parse(text).operand;
            assert_eq!((operand.name().as_str(), operand.phase, operand.kind), (column, phase, kind), "{text}");
        }
    }

    #[test]
    fn limits() {
        let before = Reference::Phase(Phase::Before);
        for (text, op, limit) in [
            ("p99 <= 50", Op::AtMost, Limit::Number(50.0)),
            ("p99 < 0.5 s", Op::Below, Limit::Number(500.0)),
            ("recovery <= 1m30s", Op::AtMost, Limit::Number(90.0)),
            ("max < 1min", Op::Below, Limit::Number(60_000.0)),
            ("p99>=200us", Op::AtLeast, Limit::Number(0.2)),
            ("error_rate <= 0.5 %", Op::AtMost, Limit::Number(0.005)),
            ("not_ok_share <= 0.01", Op::AtMost, Limit::Number(0.01)),
            ("throughput > 100 ops/s", Op::Above, Limit::Number(100.0)),
            ("during.p99 <= 3 * before", Op::AtMost, Limit::Relative { factor: 3.0, to: before }),
            ("after.p99 <= before", Op::AtMost, Limit::Relative { factor: 1.0, to: before }),
            ("p99 <= 1.2*baseline", Op::AtMost, Limit::Relative { factor: 1.2, to: Reference::Baseline }),
        ] {
            let condition = parse(text);
            assert_eq!((condition.op, condition.limit), (op, limit), "{text}");
        }
    }

    #[test]
    fn invalid_rules_are_explained() {
        let texts = [
            "p99 50",
            "leader_changes = 0",
            "leader_change <= 0",
            "put.leader_changes <= 0",
            "leader_changes <= 1s",
            "during.leader_changes <= before",
            "during.leases_lost == 0",
            "app.exit <= 0",
            "app.during.exits <= 0",
            "during.app.exits <= before",
            "fsync.p50 < 10ms",
            "fsync.p99 <= 3 * before",
            "p98 <= 1",
            "throughputt >= 1",
            "durin.p99 <= 1",
            "put.during.p99 <= 1",
            "put.put.p99 <= 1",
            "service.ops_per_s > 1",
            "p99 <= 5%",
            "p99 <= soon",
            "p99 <= befor",
            "p99 <= -1",
            "after.recovery <= 5s",
            "recovery <= 2 * before",
            "recovry <= 5s",
            "p99 <= 1.2.3",
            "p99 <=",
            "error_rate <= 5",
            "during.p99 <= 0 * before",
            "during.p99 <= 3 * befour",
            "p99 <= 3 * before",
            "before.p99 <= 3 * before",
        ];
        let errors = texts.map(|text| format!("{text:?}: {}", text.parse::<Condition>().expect_err(text)));
        insta::assert_snapshot!(errors.join("\n"));
    }
}
