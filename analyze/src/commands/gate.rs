//! `analyze gate`: checks runs against rules, for CI.

use std::collections::{BTreeSet, HashSet};
use std::path::PathBuf;

use analyze_measure::model::Analysis;
use analyze_measure::model::select::select;
use analyze_measure::sql::run_columns::RunColumns;
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::{self, CapacityRuns, Entry, Matches, Selection};
use analyze_read::{Error, Message, Messages, OptionName, Result, bundle};
use analyze_render::columns::DocumentedTable;
use analyze_render::output::{self, Format};
use analyze_tables::gate::evaluate::{self, GateRow, Verdict};
use analyze_tables::gate::file;
use analyze_tables::gate::rule::{Limit, RULES_MAX, Rule, Unit};
use analyze_tables::text;
use clap::{Args, ValueEnum};
use cli_help::FormatShortcuts;
use run_folder::message::one_line;
use run_folder::output::{FileType, OutputFormat, OutputTypes};

use super::{Answer, CANNOT_TELL, FAILED, Query, RunArgs, TableWriter};

pub(super) const HELP: &str = "\
A rule is QUANTITY OP LIMIT:

  during.put.response.p99 <= 3 * before      put.p99_ms <= 50
  during.throughput >= 0.8 * baseline        error_rate <= 0.1%
  leader_changes == 0                        fsync.p99 < 10ms

  QUANTITY  [PHASE.][KIND.][TIME.]METRIC, or [PHASE.]HEALTH, or [PHASE.]app.APP
    PHASE   before, during, after (the fault), all; default all
    KIND    put, get, get_serializable, txn, delete, list, all; default all of these;
            lease, lock, watch, put_attempt etc. are not included in all
    TIME    response (the default; also response_due) or service; for watch also delay
    METRIC  p50 p90 p95 p99 p99_9 mean max (ms), ops_per_s or throughput,
            count ok failed (for lease and lock: lost) unknown unsent,
            not_ok_share or error_rate;
            without PHASE or TIME, see `analyze recovery`:
            recovery (of all clients), first_write, backlog_drained, member.caught_up,
            throughput_recovery, response_p50_recovery, response_p99_recovery,
            longest_gap, unavailable (s), ops_lost
    HEALTH  leader_changes, elections, leaderless_s;
            alerts, alerts.NAME (how often the application's alerts started firing);
            fsync.p99, commit.p99 (ms) on the slowest member; without PHASE, the higher of
            the whole run and the fault window; only these two take a FACTOR;
            without PHASE, see `analyze verdict`:
            leases_lost, lock_lost, lock_free_s, watch_late_s, watch_missed
    APP     see `analyze app`: exits, restarts, events, failovers, inactive_s,
            overlap_s (time in which several copies claimed to be active),
            failed (the share of requests that failed or were too slow);
            p50, p99 (ms), which take a FACTOR
  OP        <=, <, >=, >, ==
  LIMIT     a number with or without a unit (us, ms, s, ops/s, %),
            or FACTOR * PHASE, or FACTOR * baseline

A rules file is TOML, with at most 1 MiB and 1000 rules. Keys above the first rule are defaults:

  of = \"run\"              # check each run (default), or \"label\" to pool repeats
                          # (longest_gap, unavailable, ops_lost, HEALTH, APP: the worst repeat)
  [[rule]]
  rule = \"during.put.p99 <= 3 * before\"
  name = \"puts stay usable\"
  runs = \"delay*_mid\"     # label pattern or list; by default, rules on a fault's effect
                          # apply to runs with a fault (except controls), others to all runs
  sure = true             # the whole 95 % interval over repeats must meet the limit

With pinned clients in a closed loop, a rule on requests must also hold for each member's clients.

The verdict is `pass` (exit code 0) if the limit is met and `fail` (4) if it is not. It is `cannot tell` (5) if:
  - there is no such run, phase, operation, baseline or application
  - no operation was acknowledged, or a member or the leader was not sampled
  - a run is missing, failed, was cut short, is in a subfolder or was not imported
  - the rule is about a phase, and an imported log's times may be starts instead of ends
  - the limit is met, but is relative to a time that other programs disturbed
  - the limit is met, but an imported log has a longer gap, or lacks most requests of the fault
  - the limit is met, but a percentile has too few requests: p99 needs 100, p99_9 1000
  - the value is only a lower bound that does not settle the rule
  - the limit and the p99 fall in the same bucket of etcd's histogram
  - a latency depends on unacknowledged requests, which rank as the slowest
  - a percentile of a closed loop meets the limit, but may hide stalled clients
  - a run of the label cannot be evaluated, or its recording ended too early
  - `sure` is set and the interval contains the limit";

const ARGS_HELP: &str = "A RULES.toml or quoted rules; also results folders, run folders, bundles or labels";

/// The rules of `analyze gate`.
#[derive(Debug, Default, Args)]
pub struct Gate {
    /// A file with rules.
    #[arg(skip)]
    pub file: Option<PathBuf>,
    /// Rule to check, such as "put.p99 <= 50ms" (repeatable)
    ///
    /// Can be used with or without a rules file.
    #[arg(long = "rule", value_name = "RULE")]
    pub rules: Vec<Rule>,
}

#[derive(Debug, Args)]
#[command(mut_arg("args", |arg| arg.value_name("ARGS").help(ARGS_HELP).long_help(None)))]
pub(crate) struct GateArgs {
    #[command(flatten)]
    gate: Gate,
    #[command(flatten)]
    runs: RunArgs,
    /// Output format
    ///
    /// Default: the format that the extension of --output names, or else table.
    #[arg(long, value_enum)]
    format: Option<GateFormat>,
    #[command(flatten)]
    shortcuts: FormatShortcuts,
    /// Write to this file instead of standard output
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Also write the verdicts as Markdown to this file
    ///
    /// In GitHub Actions, use "$GITHUB_STEP_SUMMARY".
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
    /// CSV with a header row; missing values are empty
    Csv,
    /// Apache Parquet
    Parquet,
    /// Markdown, for the summary of a CI job
    Markdown,
    /// The text table as LaTeX
    Latex,
    /// JUnit XML
    Junit,
}

impl OutputFormat for GateFormat {
    fn file_types(self) -> &'static [FileType] {
        match self {
            Self::Table => &[FileType::Text],
            Self::Json => &[FileType::Json],
            Self::Csv => &[FileType::Csv],
            Self::Parquet => &[FileType::Parquet],
            Self::Markdown => &[FileType::Markdown],
            Self::Latex => &[FileType::Latex],
            Self::Junit => &[FileType::Junit],
        }
    }
}

impl GateArgs {
    /// Separates the arguments that are rules from those that select runs.
    fn split_args(&self) -> Result<(Gate, RunArgs)> {
        let mut gate = Gate { file: None, rules: self.gate.rules.clone() };
        let mut runs = self.runs.clone();
        for arg in std::mem::take(&mut runs.args) {
            let text = arg.to_string_lossy();
            let is_toml = arg.extension().is_some_and(|extension| extension == "toml");
            if !arg.exists() && (text.contains(['<', '>']) || text.contains("==")) {
                gate.rules.push(text.parse().map_err(|problem| Error::usage(format!("rule {text:?}: {problem}")))?);
            } else if arg.ends_with(load::STUDY_FILE)
                || !is_toml && (arg.is_dir() || !arg.exists() || bundle::is_compressed(&arg))
            {
                runs.args.push(arg);
            } else if let Some(first) = gate.file.replace(arg.clone()) {
                let problem = format!("{} and {text}: only one rules file can be used", first.display());
                return Err(Error::usage(format!("{problem}\nhint: merge them, or run a gate for each")));
            }
        }
        Ok((gate, runs))
    }

    /// Checks the runs and writes the verdicts.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let mut files = self.runs.files();
        let mut destination = files.destination(self.output.as_deref(), self.shortcuts.resolve(self.format));
        let mut reports = Vec::new();
        for (option, path, format) in
            [("--markdown", &self.markdown, GateFormat::Markdown), ("--junit", &self.junit, GateFormat::Junit)]
        {
            let Some(path) = path else { continue };
            match files.open(option, path, &OutputTypes::from_format(Some(format))) {
                Ok(file) => reports.push((option, file, format)),
                Err(error) => destination = destination.and(Err(error)),
            }
        }
        let judged = destination.and_then(|destination| {
            let (gate, runs) = self.split_args()?;
            let selection = runs.selection(messages)?;
            Ok((gate.judge(&selection, messages)?, selection, destination))
        });
        let warnings = &messages.warning_lines(Message::to_string);
        // The files are written first, so that they do not depend on a reader of standard output. They are written after an
        // error too, or a pass from an earlier job would remain in them.
        for (option, file, format) in reports {
            let report = format_report(format, judged.as_ref().map(|(rows, ..)| rows.as_slice()), warnings)?;
            messages.errors.extend(output::write_file(report.as_bytes(), option, &file).err());
        }
        let (rows, selection, (destination, format)) = judged?;
        let format = match format {
            GateFormat::Markdown | GateFormat::Junit => {
                return output::write_bytes(format_report(format, Ok(&rows), warnings)?.as_bytes(), &destination);
            }
            GateFormat::Table => Format::Table,
            GateFormat::Latex => Format::Latex,
            GateFormat::Json => Format::Json,
            GateFormat::Csv => Format::Csv,
            GateFormat::Parquet => Format::Parquet,
        };
        let mut answer = Answer::new(GateRow::frame(&rows)?, text::gate::table(&rows));
        if !format.is_text() {
            answer = answer.with_run_columns(&RunColumns::load(&selection)?)?;
        }
        TableWriter { format, destination }.write(answer, messages)
    }
}

fn format_report(format: GateFormat, judged: Result<&[GateRow], &Error>, warnings: &[String]) -> Result<String> {
    let report = match (format, judged) {
        (GateFormat::Junit, Ok(rows)) => text::gate::junit(rows, warnings),
        (GateFormat::Junit, Err(error)) => text::gate::junit_error(&error.to_string()),
        (_, Ok(rows)) => Ok(text::gate::markdown(rows, warnings)),
        (_, Err(error)) => Ok(format!(
            "### Gate: error\n\n{}",
            analyze_tables::markdown::table(&["why"], &[vec![one_line(&error.to_string())]])
        )),
    };
    report.map_err(Error::output("JUnit XML"))
}

impl Query for Gate {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "gate",
            "analyze gate",
            "whether each rule passed; one row per rule and run (or label, if repeats are pooled)",
            &[&GateRow::describe()],
        )]
    }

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
                Message::from("no rules to check\nhint: pass a rules file (RULES.toml), or use ")
                    + OptionName::Rule
                    + " with a rule such as \"p99 <= 50ms\"",
            ));
        }
        if rules.len() > RULES_MAX {
            let problem = format!(
                "{} rules exceed the limit of {RULES_MAX}\nhint: remove some from the rules file or from ",
                rules.len()
            );
            return Err(Error::usage(Message::from(problem) + OptionName::Rule));
        }
        messages.warn_all(rules.iter().filter_map(describe_full_share));
        let runs = select(selection, CapacityRuns::LeaveOut, messages)?;
        let analysis = Analysis::from_runs(&runs, &evaluate::needs(&rules), messages)?;
        check_labels(&rules, &runs.matches, &analysis)?;
        messages.warn_all(describe_unnamed(&runs.matches, &analysis));
        let mut rows = evaluate::judge(&rules, &analysis, &runs.matches.entries);
        // An error sets the exit code, so the reports must not say that all is well.
        if rows.iter().all(|row| row.verdict == Verdict::Pass) {
            rows.extend(
                messages.errors.iter().map(|error| evaluate::undecided_row(&rules[0], one_line(&error.to_string()))),
            );
        }
        messages.verdict = match Verdict::overall(rows.iter().map(|row| row.verdict)) {
            Verdict::Pass => None,
            Verdict::Fail => Some(FAILED),
            Verdict::CannotTell => Some(CANNOT_TELL),
        };
        Ok(rows)
    }
}

/// Warns of the missing runs of a sweep that a selection by name leaves out, perhaps only because they have no folder.
fn describe_unnamed(matches: &Matches, analysis: &Analysis) -> Option<Message> {
    let selection = &matches.selection;
    if !selection.patterns.is_empty() || !selection.filters.is_empty() {
        return None;
    }
    let sweeps: HashSet<_> = analysis.selected().filter_map(|run| run.factors.sweep.as_deref()).collect();
    let mut unnamed = analysis.missing().iter().filter(|run| !run.is_selected && run.name.is_none());
    let sweep = unnamed.find_map(|run| sweeps.get(run.sweep.as_deref()?))?;
    let problem =
        format!("only the named runs were checked, and sweep {sweep} is incomplete; to check all of it, use ");
    Some(Message::from(problem) + OptionName::Sweep)
}

/// Warns of a share whose limit is a bare 1, which is easily meant as a percentage.
fn describe_full_share(rule: &Rule) -> Option<String> {
    let is_full = rule.condition.operand.unit() == Unit::Share && rule.condition.limit == Limit::Number(1.0);
    (is_full && !rule.text.contains('%'))
        .then(|| format!("rule {:?}: the limit 1 means 100 %; for one percent, write 1%", rule.text))
}

/// Refuses a name in a rule that matches no run, because a typo would exempt runs in silence. A narrower selection may
/// leave out runs that the rules name.
fn check_labels(rules: &[Rule], matches: &Matches, analysis: &Analysis) -> Result<()> {
    let selection = &matches.selection;
    let mut labels: BTreeSet<String> = matches.entries.iter().flat_map(Entry::labels).collect();
    labels.extend(analysis.missing().iter().flat_map(|run| run.labels.clone()));
    if selection.sweep.is_none() || !selection.patterns.is_empty() {
        labels.extend(matches.in_whole_folder()?.catalog.entries.iter().flat_map(Entry::labels));
    }
    // Rules share the default list of their file, which may be long.
    let mut checked = HashSet::new();
    for rule in rules.iter().filter(|rule| checked.insert(rule.runs.as_ptr())) {
        if let Some(pattern) = rule.runs.iter().find(|pattern| !labels.iter().any(|label| pattern.matches(label))) {
            let origin = format!("rule {:?}: runs =", rule.name);
            return Err(load::no_match(
                origin.into(),
                pattern,
                labels.iter().map(String::as_str).collect(),
                &selection.dir,
            ));
        }
    }
    Ok(())
}
