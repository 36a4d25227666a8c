//! Parses rules such as `during.put.response.p99 <= 3 * before`.
//!
//! ```text
//! rule      = quantity op limit
//! quantity  = [phase "."] [kind "."] [time "."] metric | [phase "."] health
//! phase     = "before" | "during" | "after" | "all"                          default: all
//! kind      = a kind of operation, as in "put" or "lease" | "all"            default: all of the mix together
//! time      = "response" | "service" | "response_due" | "delay"              default: response
//! metric    = a name of METRICS, with or without its unit, as in p99 or p99_ms
//! health    = a name of HEALTH_METRICS, likewise
//! op        = "<=" | "<" | ">=" | ">" | "=="
//! limit     = number [unit] | [factor "*"] reference
//! reference = phase | "baseline"
//! ```

use std::str::FromStr;
use std::sync::Arc;

use analyze_measure::per_run::metric::Metric;
use run_folder::operation::{Kind, Outcome};
use run_folder::phases::Phase;
use run_folder::units::{self, ParseError};

use super::{
    AppMetric, Condition, HealthMetric, Limit, Of, Op, Quantity, RecoveryMetric, Reference, Rule, Source, Unit,
};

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
/// Metrics of a latency.
const LATENCIES: [&str; 7] = ["p50", "p90", "p95", "p99", "p99_9", "mean", "max"];

/// The other metrics, with their source, column and unit.
const METRICS: [(&str, Source, &str, Unit); 24] = [
    ("ops_per_s", Source::Summary(Metric::Throughput), "ops_per_s", Unit::PerS),
    ("throughput", Source::Summary(Metric::Throughput), "ops_per_s", Unit::PerS),
    ("count", Source::Summary(Metric::Count(None)), "count", Unit::Count),
    ("ok", Source::Summary(Metric::Count(Some(Outcome::Ok))), "ok", Unit::Count),
    ("failed", Source::Summary(Metric::Failed), "failed", Unit::Count),
    ("failed_not_applied", Source::Summary(Metric::Count(Some(Outcome::Failed))), "failed_not_applied", Unit::Count),
    ("lost", Source::Summary(Metric::Count(Some(Outcome::Failed))), "failed_not_applied", Unit::Count),
    ("failed_unknown", Source::Summary(Metric::Count(Some(Outcome::Unknown))), "failed_unknown", Unit::Count),
    ("unknown", Source::Summary(Metric::Count(Some(Outcome::Unknown))), "failed_unknown", Unit::Count),
    ("failed_unsent", Source::Summary(Metric::Count(Some(Outcome::Unsent))), "failed_unsent", Unit::Count),
    ("unsent", Source::Summary(Metric::Count(Some(Outcome::Unsent))), "failed_unsent", Unit::Count),
    ("not_ok_share", Source::Summary(Metric::NotOkShare), "not_ok_share", Unit::Share),
    ("error_rate", Source::Summary(Metric::NotOkShare), "not_ok_share", Unit::Share),
    ("recovery", Source::Recovery(RecoveryMetric::Clients), "recovery_s", Unit::S),
    ("throughput_recovery", Source::Recovery(RecoveryMetric::Throughput), "throughput_recovery_s", Unit::S),
    ("first_write", Source::Recovery(RecoveryMetric::FirstWrite), "first_write_s", Unit::S),
    ("response_p50_recovery", Source::Recovery(RecoveryMetric::P50), "response_p50_recovery_s", Unit::S),
    ("response_p99_recovery", Source::Recovery(RecoveryMetric::P99), "response_p99_recovery_s", Unit::S),
    ("backlog_drained", Source::Recovery(RecoveryMetric::Backlog), "backlog_drained_s", Unit::S),
    ("member_caught_up", Source::Recovery(RecoveryMetric::CatchUp), "member_caught_up_s", Unit::S),
    ("longest_gap", Source::Recovery(RecoveryMetric::LongestGap), "longest_gap_s", Unit::S),
    ("unavailable", Source::Recovery(RecoveryMetric::Unavailable), "unavailable_s", Unit::S),
    ("ops_shortfall", Source::Recovery(RecoveryMetric::OpsLost), "ops_shortfall", Unit::Count),
    ("ops_lost", Source::Recovery(RecoveryMetric::OpsLost), "ops_shortfall", Unit::Count),
];

/// The metrics of the cluster and the application, named as in `analyze verdict`, `causes` and `app`.
const HEALTH_METRICS: [(&str, HealthMetric, Unit); 22] = [
    ("leader_changes", HealthMetric::LeaderChanges, Unit::Events),
    ("elections", HealthMetric::Elections, Unit::Events),
    ("leaderless", HealthMetric::Leaderless, Unit::S),
    ("fsync.p99", HealthMetric::FsyncP99, Unit::Ms),
    ("wal_fsync_p99", HealthMetric::FsyncP99, Unit::Ms),
    ("commit.p99", HealthMetric::CommitP99, Unit::Ms),
    ("backend_commit_p99", HealthMetric::CommitP99, Unit::Ms),
    ("leases_lost", HealthMetric::LeasesLost, Unit::Events),
    ("lock_lost", HealthMetric::LockLost, Unit::Events),
    ("lock_free", HealthMetric::LockFree, Unit::S),
    ("watch_late", HealthMetric::WatchLate, Unit::S),
    ("watch_missed", HealthMetric::WatchMissed, Unit::Events),
    ("alerts", HealthMetric::Alerts, Unit::Events),
    ("app.exits", HealthMetric::App(AppMetric::Exits), Unit::Events),
    ("app.restarts", HealthMetric::App(AppMetric::Restarts), Unit::Events),
    ("app.events", HealthMetric::App(AppMetric::Events), Unit::Events),
    ("app.failovers", HealthMetric::App(AppMetric::Failovers), Unit::Events),
    ("app.inactive", HealthMetric::App(AppMetric::Inactive), Unit::S),
    ("app.overlap", HealthMetric::App(AppMetric::Overlap), Unit::S),
    ("app.failed", HealthMetric::App(AppMetric::Failed), Unit::Share),
    ("app.p50", HealthMetric::App(AppMetric::P50), Unit::Ms),
    ("app.p99", HealthMetric::App(AppMetric::P99), Unit::Ms),
];

/// Returns the kinds of operation, and `all`.
fn kinds() -> impl Iterator<Item = &'static str> {
    Kind::ALL.iter().map(|kind| kind.as_str()).chain(["all"])
}

fn metrics() -> Vec<&'static str> {
    LATENCIES.into_iter().chain(METRICS.map(|metric| metric.0)).chain(HEALTH_METRICS.map(|metric| metric.0)).collect()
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
        let (quantity, limit) = (text[..at].trim(), text[at + op.as_str().len()..].trim());
        let (quantity, names_phase) = parse_quantity(quantity)?;
        let limit = parse_limit(limit, &quantity)?;
        let has_reference = match quantity.source {
            Source::Summary(_) => true,
            Source::Recovery(_) => false,
            Source::Health(metric) => metric.is_latency(),
        };
        if let (Limit::Relative { to, .. }, false) = (limit, has_reference) {
            let examples = quantity.unit.examples();
            return Err(format!(
                "{} cannot be compared with {:?}\nhint: use an absolute limit such as {examples}",
                quantity.column,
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
            if quantity.phase == phase {
                return Err(format!(
                    "the phase {:?} is compared with itself\nhint: use two different phases",
                    phase.as_str()
                ));
            }
        }
        Ok(Self { quantity, op, limit })
    }
}

/// Returns the quantity, and whether it names a phase.
fn parse_quantity(text: &str) -> Result<(Quantity, bool), String> {
    // Removes dots that do not separate parts, and accepts members' metrics with phase `after`, like those of clients.
    let text = text.replace("p99.9", "p99_9").replace("after.member.", "member_").replace("member.", "member_");
    let mut parts: Vec<&str> = text.split('.').map(str::trim).collect();
    let metric = parts.pop().unwrap_or_default();
    let mut parts = parts.into_iter().peekable();
    let phase = PHASES.into_iter().find(|phase| parts.next_if_eq(&phase.as_str()).is_some());
    let rest: Vec<&str> = parts.clone().chain([metric]).collect();
    if let Some(quantity) = parse_health(&rest, phase)? {
        return Ok((quantity, phase.is_some()));
    }
    let kind = kinds().find(|kind| parts.next_if_eq(kind).is_some());
    let time = TIMES.into_iter().find(|time| parts.next_if_eq(time).is_some());
    if let Some(part) = parts.next() {
        let known = || PHASES.into_iter().map(Phase::as_str).chain(kinds()).chain(TIMES);
        return Err(match known().any(|known| known == part) {
            true => format!("{part:?} is repeated or out of order\nhint: use the order PHASE.KIND.TIME.METRIC"),
            false => unknown("phase, operation kind or latency type", part, known()),
        });
    }
    let phase_or_all = phase.unwrap_or(Phase::All);
    if let Some(name) = LATENCIES.into_iter().find(|known| names(metric, known, Unit::Ms)) {
        let column = format!("{}_{name}_ms", if time == Some("service") { "service" } else { "response_due" });
        let source = Source::Summary(Metric::from_column(&column).expect("the summary has every latency"));
        let quantity = Quantity { source, column, unit: Unit::Ms, phase: phase_or_all, kind, alert: None };
        return Ok((quantity, phase.is_some()));
    }
    let known = METRICS.into_iter().find(|(name, _, _, unit)| names(metric, name, *unit));
    let Some((name, source, column, unit)) = known else { return Err(unknown("metric", metric, metrics())) };
    if let Some(time) = time {
        return Err(format!("{time:?} applies only to latencies, not to {name}\nhint: use {name} or KIND.{name}"));
    }
    if let (Some(phase), Source::Recovery(_)) = (phase, source) {
        return Err(format!(
            "{name} does not take a phase, found {:?}\nhint: use {name} or KIND.{name}",
            phase.as_str()
        ));
    }
    Ok((Quantity { source, column: column.to_owned(), unit, phase: phase_or_all, kind, alert: None }, phase.is_some()))
}

/// Parses the parts after the phase as a metric of the cluster; `None` if they do not name one.
fn parse_health(parts: &[&str], phase: Option<Phase>) -> Result<Option<Quantity>, String> {
    if let ["alerts", name] = parts {
        let source = Source::Health(HealthMetric::Alerts);
        let column = parts.join(".");
        return Ok(Some(Quantity {
            source,
            column,
            unit: Unit::Events,
            phase: phase.unwrap_or(Phase::All),
            kind: None,
            alert: Some((*name).to_owned()),
        }));
    }
    for (name, metric, unit) in HEALTH_METRICS {
        let (prefix, tail) = parts.split_at(parts.len().saturating_sub(name.split('.').count()));
        if !names(&tail.join("."), name, unit) {
            continue;
        }
        let expected = if metric.has_phases() { format!("{name} or PHASE.{name}") } else { name.to_owned() };
        if let Some(part) = prefix.first() {
            return Err(format!("unexpected {part:?} before {name}\nhint: use {expected}"));
        }
        let phase = phase.unwrap_or(Phase::All);
        if phase != Phase::All && !metric.has_phases() {
            return Err(format!(
                "{name} covers the whole run and does not take a phase\nhint: remove \"{}.\"",
                phase.as_str()
            ));
        }
        let column = format!("{name}{}", unit.suffix());
        return Ok(Some(Quantity { source: Source::Health(metric), column, unit, phase, kind: None, alert: None }));
    }
    match parts {
        [disk @ ("fsync" | "commit"), ..] => {
            Err(format!("unknown disk metric {:?}\nhint: use {disk}.p99", parts.join(".")))
        }
        ["app", ..] => {
            let known = HEALTH_METRICS.into_iter().filter(|(_, metric, _)| matches!(metric, HealthMetric::App(_)));
            Err(unknown("application metric", &parts.join("."), known.map(|(name, ..)| name)))
        }
        _ => Ok(None),
    }
}

/// Whether a typed name is a metric's, with or without its unit.
fn names(typed: &str, metric: &str, unit: Unit) -> bool {
    typed == metric || (!unit.suffix().is_empty() && typed.strip_suffix(unit.suffix()) == Some(metric))
}

fn parse_limit(text: &str, quantity: &Quantity) -> Result<Limit, String> {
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
        (None, None) => parse_number(text, quantity).map(Limit::Number),
    }
}

fn parse_number(text: &str, quantity: &Quantity) -> Result<f64, String> {
    let unit_of = quantity.unit;
    let expected = || {
        let (examples, name) = (unit_of.examples(), unit_of.as_str());
        format!("use a limit such as {examples} (default unit: {name}), or a factor such as 3 * before")
    };
    let value = units::parse_in(text, unit_of.limit_unit()).map_err(|error| match error {
        ParseError::MissingNumber => {
            let near = near(text, PHASES.into_iter().map(Phase::as_str).chain(["baseline"]));
            format!("invalid limit {text:?}{near}\nhint: {}", expected())
        }
        ParseError::InvalidNumber(number) => format!("invalid number {number:?}\nhint: {}", expected()),
        ParseError::InvalidUnit(unit) => {
            format!("the unit {unit:?} is not valid for {}\nhint: {}", quantity.column, expected())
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

/// Returns a question that suggests the closest known name, where one is close enough.
pub(in crate::gate) fn near<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    cli_help::suggest(typed, &Vec::from_iter(known)).map_or(String::new(), |name| format!(" (did you mean {name}?)"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::{Index, select};
    use proptest::test_runner::RngSeed;

    use super::*;

    /// Returns every name of a metric, with its source, column and unit.
    fn all_metrics() -> Vec<(&'static str, Source, String, Unit)> {
        let latencies = LATENCIES.map(|name| {
            let column = format!("response_due_{name}_ms");
            (name, Source::Summary(Metric::from_column(&column).unwrap()), column, Unit::Ms)
        });
        let others = METRICS.map(|(name, source, column, unit)| (name, source, column.to_owned(), unit));
        let health = HEALTH_METRICS
            .map(|(name, metric, unit)| (name, Source::Health(metric), format!("{name}{}", unit.suffix()), unit));
        [&latencies[..], &others, &health].concat()
    }

    prop_compose! {
        /// A valid condition, and one of its spellings.
        fn spelled_condition()(
            (name, source, column, unit) in select(all_metrics()),
            phase in select(&PHASES),
            kind in prop::option::of(select(kinds().collect::<Vec<_>>())),
            has_suffix: bool,
            op in select(&Op::ALL),
            quarters in 0..5_u8,
            limit_form in 0..3,
            space in " {0,2}",
        ) -> (String, Condition) {
            let (phase, kind) = match source {
                Source::Health(metric) if metric.has_phases() => (phase, None),
                Source::Health(_) => (Phase::All, None),
                Source::Recovery(_) => (Phase::All, kind.filter(|kind| *kind != "all")),
                Source::Summary(_) => (phase, kind),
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
            (text, Condition { quantity: Quantity { source, column, unit, phase, kind, alert: None }, op, limit })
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
            let quantity = parse(text).quantity;
            assert_eq!((quantity.column.as_str(), quantity.phase, quantity.kind), (column, phase, kind), "{text}");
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
