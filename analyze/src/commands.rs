//! Runs the commands: each loads what it needs of the model, computes its result, and writes it.

mod answer;
mod app;
mod bin_width;
mod bundle;
mod causes;
mod check;
mod columns;
mod compare;
mod delta;
mod detection;
mod diagnose;
mod diagram;
mod etcd;
mod events;
mod gate;
mod grouped;
mod import;

mod latency;
mod operations;
mod options;
mod per_run;
mod placement;
mod plot;
mod query;
mod recovery;
mod report;
mod run_args;
mod samples;
mod severity;
mod time_window;
mod verdict;

use std::path::PathBuf;
use std::sync::LazyLock;

use analyze_measure::model::{Analysis, Needs};
use analyze_measure::sql::run_columns::RunColumns;
use analyze_read::bundle::Session;
use analyze_read::load::Selection;
use analyze_read::{Error, Message, Messages, OptionName, Result, Topic};
use analyze_render::columns::{DocumentedTable, other_tables};
use analyze_render::output::{self, CommandFiles, Destination, Format};
pub use analyze_tables::gate::rule::Rule as GateRule;
pub use answer::Answer;
pub use app::{App, AppBy};
pub use bin_width::BinWidth;
pub use causes::Causes;
pub use check::Check;
use clap::{Args, Subcommand};
use cli_help::FormatShortcuts;
pub use columns::describe_columns;
pub use compare::{Compare, NamedSelection};
pub use delta::Delta;
pub use detection::Detection;
pub use diagnose::{RenderedDiagnosis, diagnose};
pub use etcd::Etcd;
pub use events::Events;
use findings::Quantity;
pub use gate::Gate;
pub use latency::Latency;
pub use operations::operations;
pub use per_run::{Cdf, List, Summary, Throughput};
pub use placement::Placements;
pub use plot::{Data, Drawn, PlotKind, PlotOptions, ValueEnum, draw, parse_time_ns, parse_y_limit};
pub use query::Sql;
pub use recovery::{Recovery, RecoveryBy, RecoveryOptions};
pub use report::page;
use run_args::RunArgs;
pub use run_args::select_paths;
pub use samples::Samples;
pub use severity::Severity;
pub use time_window::TimeWindow;
pub use verdict::{Verdict, VerdictBy};

/// Exit code when a rule of a gate does not hold, or a checked guarantee is violated.
const FAILED: u8 = 4;
/// Exit code when none failed, but some could not be decided.
const CANNOT_TELL: u8 = 5;

/// The exit codes, as `--help` shows them.
pub const EXIT_CODES: &str = "\
Exit codes:
  0  success; any unfinished or failed runs that were skipped are listed on standard error
  1  a run could not be read, or the result could not be written
  2  invalid arguments
  3  nothing to analyze: the folder does not exist, no run matches, or no run is finished
  4  gate: a rule does not hold; check: a guarantee is violated
  5  gate, check: nothing failed, but some results could not be decided

Data goes to standard output, everything else to standard error. Text and plots also carry the warnings.";

/// Returns the text below the options of a command that has more to explain.
fn with_exit_codes(help: &str) -> String {
    format!("{help}\n\n{EXIT_CODES}")
}

/// A command as typed.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Table(TableCommand),
    /// Compare two runs or two sets of runs
    #[command(after_long_help = with_exit_codes(compare::HELP))]
    Compare(compare::CompareArgs),
    /// Find which member is slow or broken, and why, from logs and metrics
    #[command(after_long_help = diagnose::HELP)]
    Diagnose(diagnose::Diagnose),
    /// Plot runs as SVG, PNG or PDF, and print the file's path
    #[command(after_long_help = EXIT_CODES)]
    Plot(plot::Plot),
    /// Draw how Raft works, or the terms, elections and replication lag of a run
    #[command(after_long_help = with_exit_codes(diagram::HELP))]
    Diagram(diagram::Diagram),
    /// Fail a CI job when runs break a rule, such as a limit on p99 latency
    #[command(after_long_help = with_exit_codes(gate::HELP))]
    Gate(gate::GateArgs),
    /// Describe the columns of each table, with their units
    #[command(after_long_help = EXIT_CODES)]
    Columns(columns::Columns),
    /// Write all results to one self-contained HTML file, and print its path
    #[command(after_long_help = with_exit_codes(report::HELP))]
    Report(report::Report),
    /// Pack runs into one checksummed file that --dir accepts, or verify such a file
    #[command(after_long_help = with_exit_codes(bundle::HELP))]
    Bundle(bundle::Bundle),
    /// Convert latency logs and the older scripts' results to run folders
    #[command(after_long_help = with_exit_codes(import::HELP))]
    Import(import::Import),
}

/// The registry of tables. An entry gives a [`Query`] its subcommand, its place in `analyze columns` and, after `as`, its
/// name in SQL.
macro_rules! tables {
    ($($(#[$attribute:meta])* $command:ident($options:ty) $(as $sql_name:literal)?,)*) => {
        /// The commands that make a table of runs and have no other output.
        #[derive(Debug, Subcommand)]
        pub(crate) enum TableCommand {
            $($(#[$attribute])* $command(Table<$options>),)*
        }

        impl TableCommand {
            fn write(&self, messages: &mut Messages) -> Result<()> {
                match self {
                    $(Self::$command(table) => table.write(messages),)*
                }
            }
        }

        /// The description of every table.
        pub static TABLES: LazyLock<Vec<DocumentedTable>> =
            LazyLock::new(|| [$(<$options>::describe(),)* Gate::describe(), Latency::describe(), Events::describe(), other_tables()].concat());

        const SQL_TABLES: &[SqlTable] = &[$($(SqlTable {
            name: $sql_name,
            compute: |runs, messages| <$options>::default().answer(runs, messages),
            describe: <$options>::describe,
        },)?)* LATENCY_TABLE, EVENTS_TABLE, FINDINGS_TABLE, OVERVIEW_TABLE];
    };
}

tables! {
    /// List all runs with their status, fault and target
    #[command(after_long_help = EXIT_CODES)]
    List(List) as "runs",
    /// Show counts, throughput and latency percentiles before, during and after a fault
    #[command(after_long_help = with_exit_codes(per_run::SUMMARY_HELP))]
    Summary(Summary) as "summary",
    /// Count operations in each second of each run
    #[command(after_long_help = EXIT_CODES)]
    Throughput(Throughput) as "throughput",
    /// Show how much a fault changed latency and throughput, with 95 % intervals
    #[command(after_long_help = with_exit_codes(delta::HELP))]
    Delta(Delta) as "delta",
    /// Show the latency distribution by run, operation kind and phase
    #[command(after_long_help = EXIT_CODES)]
    Cdf(Cdf) as "cdf",
    /// Query operations and other tables with SQL, or export them, for example to pandas
    #[command(after_long_help = with_exit_codes(query::HELP))]
    Query(Sql),
    /// Show how much performance is lost as a fault gets stronger
    #[command(after_long_help = with_exit_codes(severity::HELP))]
    Severity(Severity) as "severity",
    /// Show how the effect depends on where the fault and the clients are
    #[command(after_long_help = with_exit_codes(placement::HELP))]
    Placement(Placements) as "placement",
    /// Show each member's disk, network, replication and CPU metrics, second by second
    #[command(after_long_help = with_exit_codes(&samples::help()))]
    Samples(Samples) as "samples_by_second",
    /// Show how long recovery took after a fault, and how long no write was acknowledged
    #[command(after_long_help = with_exit_codes(recovery::HELP))]
    Recovery(Recovery) as "recovery",
    /// Show how soon a fault affected clients, appeared in logs, or caused an election
    #[command(after_long_help = with_exit_codes(detection::HELP))]
    Detection(Detection) as "detection",
    /// Compare etcd versions or flags under the same fault
    #[command(after_long_help = with_exit_codes(etcd::HELP))]
    Etcd(Etcd) as "etcd",
    /// Show which member metrics changed during a fault
    #[command(after_long_help = with_exit_codes(causes::HELP))]
    Causes(Causes) as "causes",
    /// Show the effect on an application: failed requests, exits and failovers
    #[command(after_long_help = with_exit_codes(app::HELP))]
    App(App) as "app_summary",
    /// Describe the effect of each fault in a headline and a list of findings
    #[command(after_long_help = with_exit_codes(verdict::HELP))]
    Verdict(Verdict) as "verdict",
    /// Check that responses meet etcd's guarantees and that recordings are complete
    #[command(after_long_help = with_exit_codes(check::HELP))]
    Check(Check),
}

/// A table that SQL sees with all its columns.
struct SqlTable {
    name: &'static str,
    compute: fn(&Selection, &mut Messages) -> Result<Answer>,
    describe: fn() -> Vec<DocumentedTable>,
}

const LATENCY_TABLE: SqlTable = SqlTable {
    name: "latency_by_second",
    compute: |runs, messages| Latency::default().answer(runs, messages),
    describe: Latency::describe,
};
const EVENTS_TABLE: SqlTable = SqlTable {
    name: "events",
    compute: |runs, messages| Events::default().answer(runs, messages),
    describe: Events::describe,
};
const FINDINGS_TABLE: SqlTable = SqlTable {
    name: "findings",
    compute: |runs, messages| Verdict { findings: true, ..Verdict::default() }.answer(runs, messages),
    describe: Verdict::describe,
};
const OVERVIEW_TABLE: SqlTable = SqlTable {
    name: "overview",
    compute: |runs, messages| Verdict { overview: true, wide: true, ..Verdict::default() }.export(runs, messages),
    describe: Verdict::describe,
};

/// The arguments of a command that makes a table of runs.
#[derive(Debug, Args)]
pub(crate) struct Table<Q: Args> {
    #[command(flatten)]
    query: Q,
    #[command(flatten)]
    runs: RunArgs,
    #[command(flatten)]
    output: TableOutput,
}

impl<Q: Args + Query> Table<Q> {
    fn write(&self, messages: &mut Messages) -> Result<()> {
        let writer = self.output.open(&mut self.runs.files())?;
        let selection = self.runs.selection(messages)?;
        let answer = if writer.format.is_text() {
            self.query.answer(&selection, messages)?
        } else {
            self.query.export(&selection, messages)?
        };
        writer.write(answer, messages)
    }
}

/// The options of a table, which the command line and Python both build. `Default` has the command line's defaults.
pub trait Query {
    /// Describes its table, and then any others that its options choose.
    fn describe() -> Vec<DocumentedTable>;

    /// Validates the options and makes the table. Warnings, notes and errors of single runs, are added to `messages`.
    fn answer(&self, runs: &Selection, messages: &mut Messages) -> Result<Answer>;

    /// As [`Self::answer`], with the columns that only files and data frames have.
    fn export(&self, runs: &Selection, messages: &mut Messages) -> Result<Answer> {
        self.answer(runs, messages)?.with_run_columns(&RunColumns::load(runs)?)
    }
}

/// Format and destination of a table.
#[derive(Debug, Clone, PartialEq, Args)]
struct TableOutput {
    /// Output format: table, json, csv, parquet, markdown or latex
    ///
    /// Default: the format that the extension of --output names, or else table.
    #[arg(long, value_enum)]
    format: Option<Format>,
    #[command(flatten)]
    shortcuts: FormatShortcuts,
    /// Write to this file instead of standard output
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

impl TableOutput {
    fn open(&self, files: &mut CommandFiles) -> Result<TableWriter> {
        let (destination, format) = files.destination(self.output.as_deref(), self.shortcuts.resolve(self.format))?;
        Ok(TableWriter { format, destination })
    }
}

/// The opened destination of a table.
struct TableWriter {
    format: Format,
    destination: Destination,
}

impl TableWriter {
    /// Writes a table. Text has the warnings below it. They also stay in `messages`, for standard error, unless the
    /// reader would then see them twice.
    fn write(&self, mut answer: Answer, messages: &mut Messages) -> Result<()> {
        let Self { format, destination } = self;
        if !format.is_text() {
            messages.warn_all(answer.bounds_warning());
            messages.note_all(answer.data_notes);
        }
        let text = &mut answer.text;
        messages.names.apply_to_table(text);
        text.add_warnings(messages.warning_lines(Message::to_string));
        if format.is_text() && destination.is_shared_with_stderr() {
            messages.notes.retain(|note| note.topic != Topic::Decision);
        }
        if format.is_text() && text.has_conclusion() && destination.is_shared_with_stderr() {
            text.add_warnings(messages.notes.drain(..).map(|note| format!("note: {note}")).collect());
        }
        output::write(&answer.frame, text, *format, destination)?;
        if format.is_text() {
            messages
                .notes
                .retain(|note| !text.leads.iter().chain(text.all_notes()).any(|line| *line == note.to_string()));
            if destination.is_shared_with_stderr() {
                messages.warnings.clear();
            }
        }
        Ok(())
    }
}

/// Loads what the ratios of the selected runs are computed from, and warns of runs that have none.
fn load_ratios(selection: &Selection, needs: &Needs, messages: &mut Messages) -> Result<Analysis> {
    let analysis = Analysis::load(selection, needs, messages)?;
    messages.warn_all(analyze_tables::effects::delta::warnings(&analysis));
    Ok(analysis)
}

/// Looks up metrics by the names of their columns, or by their names in rules.
fn find_metrics(names: &[String], known: &[Quantity]) -> Result<Vec<Quantity>> {
    let found = names.iter().map(|name| {
        let rule_name = name.trim_end_matches("_ms").replace('.', "_");
        let metric = known.iter().find(|metric| metric.column() == *name || metric.rule_names().contains(&&*rule_name));
        metric.copied().ok_or_else(|| unknown_metric(name, known.iter().map(|metric| metric.column())))
    });
    found.collect()
}

fn unknown_metric(name: &str, known: impl Iterator<Item = String>) -> Error {
    let problem = format!("unknown metric\nhint: use one of {}", known.collect::<Vec<_>>().join(", "));
    Error::invalid_value(OptionName::Metric, name, problem)
}

/// Runs a command. Its data are written; everything else is in the returned messages.
pub(crate) fn run(command: Command) -> Messages {
    let mut messages = Messages::default();
    // Keeps opened bundles unpacked until the command ends.
    let _bundles = Session;
    let result = write(command, &mut messages);
    messages.errors.extend(result.err());
    messages
}

fn write(command: Command, messages: &mut Messages) -> Result<()> {
    match command {
        Command::Table(command) => command.write(messages),
        Command::Compare(compare) => compare.write(messages),
        Command::Diagnose(args) => args.write(messages),
        Command::Plot(plot) => plot.write(messages),
        Command::Diagram(asked) => diagram::diagram(&asked, messages),
        Command::Gate(gate) => gate.write(messages),
        Command::Columns(columns) => columns.write(),
        Command::Report(report) => report.write(messages),
        Command::Bundle(bundle) => bundle.write(messages),
        Command::Import(import) => import.write(messages),
    }
}
