//! `analyze gate`: checks runs against rules, for CI.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use run_folder::sample::etcd::{BACKEND_COMMIT, WAL_FSYNC};

use super::causes::seen_by;
use super::open_runs::{map_compared, measured, unmeasured};
use super::recovery::recoveries;
use super::{Answer, CANNOT_TELL, FAILED, Query};
use crate::gate::evaluate::{self, GateRow, Health, Verdict};
use crate::gate::file;
use crate::gate::rule::{Limit, RULES_MAX, Reference, Rule, Source};
use crate::load::{self, Run, Selection};
use crate::output::{self, Destination, Format};
use crate::tables::delta::Measured;
use crate::tables::disk_latency::DiskHistogram;
use crate::tables::recovery::{self, RecoveryRow};
use crate::tables::samples;
use crate::tables::table_row::TableRow;
use crate::{Error, Message, Messages, OptionName, Result, text};

pub(super) const HELP: &str = "\
A rule is QUANTITY OP LIMIT:

  during.put.response.p99 <= 3 * before      put.p99_ms <= 50
  during.throughput >= 0.8 * baseline        error_rate <= 0.1%
  leader_changes == 0                        fsync.p99 < 10ms

  QUANTITY  [PHASE.][KIND.][TIME.]METRIC, or [PHASE.]HEALTH, or [PHASE.]app.APP
    PHASE   before, during, after (the fault), all; default all
    KIND    put, get, get_serializable, txn, delete, list, all; default all of these;
            lease, lock, watch, and put_attempt and the like, which are in no total
    TIME    response, service, response_due; default response; of watch also delay
    METRIC  p50 p90 p95 p99 p99_9 mean max (ms), ops_per_s or throughput,
            count ok failed (of lease and lock: lost) unknown unsent, not_ok_share or error_rate;
            of no PHASE and no TIME, see `analyze recovery`:
            recovery, first_write, backlog_drained, member.caught_up, response_p50_recovery,
            response_p99_recovery, longest_gap, unavailable (s), ops_lost
    HEALTH  leader_changes, leaderless_s;
            fsync.p99, commit.p99 (ms): of the slowest member; without a PHASE the higher of
            the whole run and the time under the fault; only these two take a FACTOR;
            of no PHASE, see `analyze verdict`:
            leases_lost, lock_lost, lock_free_s, watch_late_s, watch_missed
    APP     see `analyze app`: exits, restarts, events, failovers, inactive_s,
            failed (the share of requests that failed or were too slow);
            p50, p99 (ms), which take a FACTOR
  OP        <=, <, >=, >, ==
  LIMIT     a number with or without a unit (us, ms, s, ops/s, %),
            or FACTOR * PHASE, or FACTOR * baseline

A rules file is TOML, with at most 1 MiB and 1000 rules. Keys above the first rule are defaults:

  of = \"run\"              # each run by itself (the default), or \"label\": its repeats pooled
                           # (longest_gap, unavailable, ops_lost, HEALTH, APP: the worst of them)
  [[rule]]
  rule = \"during.put.p99 <= 3 * before\"
  name = \"puts stay usable\"
  runs = \"delay*_mid\"     # labels, or a list of them; without it, rules about what a fault did
                          # are about runs with a fault that are no controls, others about all
  sure = true             # the whole 95 % interval over repeats has to keep the limit

pass: the limit is kept. fail: it is not. cannot tell: there is no value (no such part or operation, nothing \
acknowledged, no baseline, no application, no run, a run that failed or is unfinished, a member or leader that was not sampled), \
only a lower bound that does not decide, a limit inside the bucket of etcd's histogram that holds the p99, a latency \
whose response_due is a lower bound, a label of which some run cannot be judged or was not seen to end, or, with `sure`, an \
interval around the limit. The exit code says which: 0, 4 or 5.";

/// The rules of `analyze gate`.
#[derive(Debug, Default, Args)]
pub struct Gate {
    /// Rules file; without one at least one --rule is needed
    #[arg(value_name = "RULES.toml")]
    pub file: Option<PathBuf>,
    /// A rule, as in 'put.p99_ms <= 50'; can be given several times, instead of a file or in addition to it
    #[arg(long = "rule", value_name = "RULE")]
    pub rules: Vec<Rule>,
}

#[derive(Debug, Args)]
pub(crate) struct GateArgs {
    #[command(flatten)]
    gate: Gate,
    #[command(flatten)]
    runs: Selection,
    /// Format of the verdicts
    #[arg(long, value_enum, default_value = "table")]
    format: GateFormat,
    /// File to write instead of standard output
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Also write the verdicts as Markdown to this file, as in "$GITHUB_STEP_SUMMARY"
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
    /// Also write the verdicts as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum GateFormat {
    /// Aligned text columns
    Table,
    /// An array of objects; missing values are null
    Json,
    /// With a header; missing values are empty
    Csv,
    /// Apache Parquet
    Parquet,
    /// Markdown, for the summary of a CI job
    Markdown,
    /// JUnit XML
    Junit,
}

impl GateArgs {
    /// Checks the runs and writes the verdicts.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let rows = self.gate.judge(&self.runs, messages)?;
        let markdown = || Ok(text::gate::markdown(&rows));
        let junit = || text::gate::junit(&rows).map_err(Error::output("JUnit XML"));
        let write = |text: Result<String>, to: &Destination| output::write_bytes(text?.as_bytes(), to);
        // The files are written first, so that they do not depend on a reader of standard output.
        if let Some(file) = &self.markdown {
            write(markdown(), &Destination::File(file.clone()))?;
        }
        if let Some(file) = &self.junit {
            write(junit(), &Destination::File(file.clone()))?;
        }
        let to = Destination::new(self.output.clone());
        let format = match self.format {
            GateFormat::Markdown => return write(markdown(), &to),
            GateFormat::Junit => return write(junit(), &to),
            GateFormat::Table => Format::Table,
            GateFormat::Json => Format::Json,
            GateFormat::Csv => Format::Csv,
            GateFormat::Parquet => Format::Parquet,
        };
        output::write(&GateRow::frame(&rows)?, &text::gate::table(&rows), format, &to)
    }
}

impl Query for Gate {
    fn answer(&self, runs: &Selection, messages: &mut Messages) -> Result<Answer> {
        let rows = self.judge(runs, messages)?;
        Ok(Answer::new(GateRow::frame(&rows)?, text::gate::table(&rows)))
    }
}

impl Gate {
    /// Checks the runs. Rules are parsed first, so that an error in them is reported before any run is read.
    fn judge(&self, selection: &Selection, messages: &mut Messages) -> Result<Vec<GateRow>> {
        let mut rules = self.file.as_deref().map(file::read).transpose()?.unwrap_or_default();
        rules.extend(self.rules.iter().cloned());
        if rules.is_empty() {
            return Err(Error::usage(
                Message::from("no rules; name a rules file (RULES.toml), or give rules with ")
                    + OptionName::Rule
                    + ", such as 'p99 <= 50ms'",
            ));
        }
        if rules.len() > RULES_MAX {
            let problem = format!("{} rules exceed the limit of {RULES_MAX}; give fewer with ", rules.len());
            return Err(Error::usage(Message::from(problem) + OptionName::Rule));
        }
        let (measured, runs) = measured(selection, messages)?;
        let absent = unmeasured(selection, &measured)?;
        let health = health_by_run(&rules, selection, &runs, messages)?;
        let recoveries = match rules.iter().any(|rule| rule.condition.quantity.source == Source::Recovery) {
            true => recoveries_by_run(runs, &measured, messages)?,
            false => HashMap::new(),
        };
        let rows = evaluate::judge(&rules, &measured, &recoveries, &health, &absent)?;
        messages.verdict = match Verdict::overall(rows.iter().map(|row| row.verdict)) {
            Verdict::Pass => None,
            Verdict::Fail => Some(FAILED),
            Verdict::CannotTell => Some(CANNOT_TELL),
        };
        Ok(rows)
    }
}

/// Reads the health of the runs, and of their baselines, as far as the rules need it.
fn health_by_run(
    rules: &[Rule],
    selection: &Selection,
    runs: &[Run],
    messages: &mut Messages,
) -> Result<HashMap<String, Health>> {
    let conditions = rules.iter().map(|rule| &rule.condition);
    let limits: Vec<Limit> = conditions
        .filter(|condition| matches!(condition.quantity.source, Source::Health(_)))
        .map(|condition| condition.limit)
        .collect();
    if limits.is_empty() {
        return Ok(HashMap::new());
    }
    let needs_baselines = limits.iter().any(|limit| matches!(limit, Limit::Relative { to: Reference::Baseline, .. }));
    // Problems with the baselines were reported when they were measured.
    let baselines =
        if needs_baselines { load::companions(selection, runs, &mut Messages::default())? } else { Vec::new() };
    let health = map_compared(runs, &baselines, messages, |run, _| read_health(run))?;
    Ok(health.into_iter().map(|health| (health.run.run.clone(), health)).collect())
}

fn read_health(run: &Run) -> Result<Health> {
    let info = run.facts_beforehand()?;
    let samples = run.samples(&samples::COLUMNS_NEEDED)?;
    Ok(Health {
        causes: seen_by(run, info.clone(), true)?.rows,
        leader_changes: run.leader_changes(&info)?,
        fsyncs: DiskHistogram::by_member(&samples, WAL_FSYNC, info.members.len())?,
        commits: DiskHistogram::by_member(&samples, BACKEND_COMMIT, info.members.len())?,
        other_clients: run.other_clients()?,
        run: info,
    })
}

/// Returns the recovery of each run that could be measured; there is an error about each of the others already.
fn recoveries_by_run(
    mut runs: Vec<Run>,
    measured: &[Measured],
    messages: &mut Messages,
) -> Result<HashMap<String, Vec<RecoveryRow>>> {
    let measured: HashSet<&str> = measured.iter().map(|run| run.run.as_str()).collect();
    runs.retain(|run| measured.contains(run.listed.run.as_str()));
    let mut by_run: HashMap<String, Vec<RecoveryRow>> = HashMap::new();
    for row in recoveries(&runs, &recovery::Rule::default(), messages)? {
        by_run.entry(row.run.clone()).or_default().push(row);
    }
    Ok(by_run)
}
