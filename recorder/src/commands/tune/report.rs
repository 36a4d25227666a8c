//! Formats what the trials showed: a table, the recommended flags with their uncertainty, and what they cost.

use recorder_system::error::{Error, Result};
use serde::Serialize;
use stats::intervals::Bounded;
use stats::{probability_at_least, probability_at_most};
use terminal_text::{TextTable, Width, wrap_message};

use super::Tried;
use crate::plan::tune::{ETCD_DEFAULTS, Timeouts, TunePlan};

/// The result of all trials. The field names are those of `--json`.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    /// Id of the sweep with the runs.
    sweep: String,
    network: String,
    disk: String,
    etcd: String,
    /// What the cluster had to survive in every round.
    survive: String,
    /// The shortest timeouts that held; absent when none did.
    recommended: Option<Row>,
    /// Whether the next shorter election timeout was tried and failed.
    is_shortest: bool,
    /// The timeouts of etcd's rule of thumb.
    rule_of_thumb: Timeouts,
    /// All timeouts that were tried, the shortest first.
    tried: Vec<Row>,
    /// The load of other programs that disturbed the runs, if any.
    pub(super) interference: Option<String>,
}

/// Timeouts with their results.
#[derive(Debug, Clone, Serialize)]
struct Row {
    #[serde(flatten)]
    timeouts: Timeouts,
    /// Rounds, and those with a needless election.
    rounds: u64,
    needless: u64,
    /// One-sided 95 % bounds of the probability of a needless election in a round; together a 90 % interval.
    needless_at_least: f64,
    needless_at_most: f64,
    /// Median time that writes waited after a leader's death, with its 95 % interval; absent where it is not known.
    failover_s: Option<f64>,
    failover_low_s: Option<f64>,
    failover_high_s: Option<f64>,
}

impl Row {
    fn of(tried: &Tried) -> Self {
        let resilience = &tried.resilience;
        let mut waits_s: Vec<f64> = resilience.failovers_ns.iter().flatten().map(|ns| *ns as f64 / 1e9).collect();
        let median = Bounded::median(&mut waits_s);
        let interval = median.and_then(|median| median.interval);
        Self {
            timeouts: tried.timeouts,
            rounds: resilience.disturbed,
            needless: resilience.needless,
            needless_at_least: probability_at_least(resilience.needless, resilience.disturbed),
            needless_at_most: probability_at_most(resilience.needless, resilience.disturbed),
            failover_s: median.map(|median| median.value),
            failover_low_s: interval.map(|(low, _)| low),
            failover_high_s: interval.map(|(_, high)| high),
        }
    }

    /// Formats the needless elections, as in `3 of 10` or `none in 30`.
    fn count(&self) -> String {
        match self.needless {
            0 => format!("none in {}", self.rounds),
            needless => format!("{needless} of {}", self.rounds),
        }
    }

    /// Formats the probability of a needless election, as in `at most 10 % with 95 % confidence`. Each bound
    /// is wrong 5 % of the time, so two of them have only 90 % confidence.
    fn probability(&self) -> String {
        let (low, high) = (100.0 * self.needless_at_least, 100.0 * self.needless_at_most);
        match self.needless {
            0 => format!("at most {high:.0} % with 95 % confidence"),
            all if all == self.rounds => format!("at least {low:.0} % with 95 % confidence"),
            _ => format!("{low:.0} to {high:.0} % with 90 % confidence"),
        }
    }

    fn failover(&self) -> String {
        let median = self.failover_s.map_or_else(|| "-".to_owned(), |median_s| format!("{median_s:.1} s"));
        match self.failover_low_s.zip(self.failover_high_s) {
            Some((low_s, high_s)) => format!("{median} ({low_s:.1} to {high_s:.1})"),
            None => median,
        }
    }
}

/// Formats the results of timeouts in a line.
pub(super) fn line(tried: &Tried) -> String {
    let row = Row::of(tried);
    let Timeouts { election_ms, heartbeat_ms } = tried.timeouts;
    format!(
        "election timeout {election_ms} ms, heartbeat {heartbeat_ms} ms: the --survive faults caused an election in \
         {} of {} rounds",
        row.needless, row.rounds
    )
}

impl Report {
    pub(super) fn new(
        plan: &TunePlan,
        [network, disk, etcd]: [String; 3],
        sweep: &str,
        tried: &[Tried],
        held: Option<Timeouts>,
        is_shortest: bool,
    ) -> Self {
        let mut rows: Vec<_> = tried.iter().map(Row::of).collect();
        rows.sort_by_key(|row| row.timeouts);
        Self {
            sweep: sweep.to_owned(),
            network,
            disk,
            etcd,
            survive: plan.survive_in_words(),
            recommended: rows.iter().find(|row| Some(row.timeouts) == held).cloned(),
            is_shortest,
            rule_of_thumb: plan.rule_of_thumb(),
            tried: rows,
            interference: None,
        }
    }

    pub(super) fn json(&self) -> Result<String> {
        serde_json::to_string_pretty(self)
            .map_err(|error| Error::run(format!("cannot format the result as JSON: {error}")))
    }

    pub(super) fn text(&self, width: Width) -> String {
        let heading = ["election", "heartbeat", "needless elections (probability)", "write stall on failover", ""];
        let mut cells = vec![heading.map(str::to_owned)];
        let recommended = self.recommended.as_ref().map(|row| row.timeouts);
        for row in &self.tried {
            let Timeouts { election_ms, heartbeat_ms } = row.timeouts;
            let notes = [
                (recommended == Some(row.timeouts), "recommended"),
                (self.rule_of_thumb == row.timeouts, "etcd's rule of thumb"),
                (ETCD_DEFAULTS == row.timeouts, "etcd's default"),
            ];
            let notes: Vec<_> = notes.into_iter().filter(|(is_it, _)| *is_it).map(|(_, note)| note).collect();
            cells.push([
                format!("{election_ms} ms"),
                format!("{heartbeat_ms} ms"),
                format!("{} ({})", row.count(), row.probability()),
                row.failover(),
                notes.join(", "),
            ]);
        }
        let mut table = TextTable::from_cells(&cells, &[0, 1]).render(width);
        if let Some(load) = &self.interference {
            let warning = format!("warning: {load}, which can cause needless elections and longer stalls");
            table += &format!("{}\n", wrap_message(&warning, width));
        }
        format!("{table}\n{}", self.conclusion())
    }

    fn conclusion(&self) -> String {
        let rule = self.rule_of_thumb;
        let by_rule = format!(
            "etcd's rule of thumb (10 × heartbeat): --heartbeat-interval={} --election-timeout={}",
            rule.heartbeat_ms, rule.election_ms
        );
        let Some(row) = &self.recommended else {
            return format!(
                "No election timeout has been shown to withstand {}; raise --budget, or use a milder --survive \
                 fault.\n{by_rule}",
                self.survive
            );
        };
        let Timeouts { election_ms, heartbeat_ms } = row.timeouts;
        let untested = if self.is_shortest { "" } else { " Shorter timeouts may also work; the search stopped early." };
        let mut lines =
            vec![format!("recommended: --heartbeat-interval={heartbeat_ms} --election-timeout={election_ms}")];
        // The table labels the rule of thumb if it was tried.
        if self.tried.iter().all(|row| row.timeouts != rule) {
            lines.push(by_rule);
        }
        let failover = row
            .failover_s
            .map(|wait_s| format!(" Writes stall for about {wait_s:.1} s if the leader dies."))
            .unwrap_or_default();
        lines.push(format!(
            "Needless elections: {} test rounds, each with {}.{failover}{untested}",
            row.count(),
            self.survive
        ));
        lines.push(dependent_limits(row.timeouts));
        if election_ms < rule.election_ms {
            lines.push(
                "etcd's rule of thumb (10 × heartbeat) gives a longer election timeout, which leaves a margin for \
                 occasional network delays."
                    .to_owned(),
            );
        }
        lines.join("\n")
    }
}

/// Describes the limits that etcd derives from the election timeout.
fn dependent_limits(timeouts: Timeouts) -> String {
    format!(
        "With this election timeout, etcd's minimum lease TTL is {} s and its request timeout is {:.1} s (by default \
         {} s and {:.1} s).",
        timeouts.shortest_lease_s(),
        timeouts.request_timeout().as_secs_f64(),
        ETCD_DEFAULTS.shortest_lease_s(),
        ETCD_DEFAULTS.request_timeout().as_secs_f64()
    )
}

#[cfg(test)]
mod tests {
    use run_folder::disturbances::Resilience;

    use super::*;

    #[test]
    fn recommendation_names_the_shortest_lease_and_the_request_timeout() {
        let timeouts = Timeouts { election_ms: 5000, heartbeat_ms: 500 };
        let row = Row::of(&Tried { timeouts, resilience: Resilience { disturbed: 30, ..Resilience::default() } });
        let report = Report {
            sweep: String::new(),
            network: String::new(),
            disk: String::new(),
            etcd: String::new(),
            survive: String::new(),
            recommended: Some(row),
            is_shortest: true,
            rule_of_thumb: timeouts,
            tried: Vec::new(),
            interference: Some("other programs used 1.9 of 2 CPUs".to_owned()),
        };
        assert!(report.text(Width::FILE).contains("\nwarning: other programs used 1.9 of 2 CPUs, which can cause"));
        insta::assert_snapshot!(report.text(Width::FILE).lines().last().unwrap(), @"With this election timeout, etcd's minimum lease TTL is 8 s and its request timeout is 15.0 s (by default 2 s and 7.0 s).");
    }

    #[test]
    fn counts_have_their_probability() {
        let row = |needless, disturbed| {
            let failovers_ns = (1..=disturbed as i64).map(|wait| Some(wait * 100_000_000)).collect();
            Row::of(&Tried { timeouts: ETCD_DEFAULTS, resilience: Resilience { disturbed, needless, failovers_ns } })
        };
        let shown = |row: Row| [row.count(), row.probability(), row.failover()];
        assert_eq!(shown(row(0, 30)), ["none in 30", "at most 10 % with 95 % confidence", "1.5 s (1.0 to 2.1)"]);
        assert_eq!(shown(row(3, 10)), ["3 of 10", "9 to 61 % with 90 % confidence", "0.5 s (0.2 to 0.9)"]);
        assert_eq!(shown(row(5, 5)), ["5 of 5", "at least 55 % with 95 % confidence", "0.3 s"]);
    }
}
