//! The options of `analyze import`, which take precedence over everything in the files.

use clap::Args;
use run_folder::Label;
use run_folder::spec::Target;
use run_folder::units::{self, Unit};

use super::duplicates::Duplicates;
use super::fault::FaultEnd;
use super::fault_names::{self, Fault};
use super::header::ColumnMeaning;
use super::number::DecimalMark;

/// What the user says about the files.
#[derive(Debug, Clone, Default, Args)]
pub struct Options {
    /// Skip invalid lines unless they are most of a file
    #[arg(long = "lenient")]
    pub(super) is_lenient: bool,
    /// What a column holds, as in took=latency_ms
    ///
    /// COLUMN is a name in the header, or a position from 1. Repeat the option for other columns.
    #[arg(long = "column", value_name = "COLUMN=MEANING")]
    pub(super) columns: Vec<ColumnMeaning>,
    /// Decimal mark of the log's numbers
    #[arg(long, value_name = "MARK")]
    pub(super) decimal: Option<DecimalMark>,
    /// What to do if the log has its requests twice
    #[arg(long, value_name = "ACTION")]
    pub(super) duplicates: Option<Duplicates>,
    /// The fault, as in "delay 20ms"; none for a baseline
    ///
    /// Also the recorder's other kinds, as in kill, "loss 5%" or "rate 1mbit"; or `unknown` for any other fault.
    #[arg(long, value_parser = fault_names::parse_option)]
    pub(super) fault: Option<Fault>,
    /// Target of the fault: leader, follower, all, or a member's name
    #[arg(long, value_parser = fault_names::parse_target)]
    pub(super) target: Option<Target>,
    /// When the fault started, in seconds on the log's clock
    ///
    /// If that clock is beyond 60 s at the first request, as the time of day is, the seconds count from that request.
    /// 0 without --inject-for means the whole run.
    #[arg(long = "inject-at", value_name = "SECONDS", value_parser = parse_ns)]
    pub(super) start_ns: Option<i64>,
    /// Duration of the fault in seconds, or `end`
    ///
    /// [default: what the files say, or else `end` if --inject-at is set]
    #[arg(long = "inject-for", value_name = "SECONDS", value_parser = parse_end)]
    pub(super) end: Option<FaultEnd>,
    /// Label of the runs, which makes several logs repeats of one experiment
    ///
    /// [default: the name of each log or folder]
    #[arg(long)]
    pub(super) label: Option<Label>,
    /// Whether the options are for several recordings.
    #[arg(skip)]
    pub is_batch: bool,
    /// The command line, to which a hint adds its answers.
    #[arg(skip)]
    pub command: String,
}

impl Options {
    pub(super) fn has_window(&self) -> bool {
        self.start_ns.is_some() || self.end.is_some()
    }

    /// Whether any option could change the run that an earlier import created.
    pub fn describes_run(&self) -> bool {
        self.has_window()
            || self.fault.is_some()
            || self.target.is_some()
            || self.label.is_some()
            || self.decimal.is_some()
            || self.duplicates.is_some()
            || !self.columns.is_empty()
    }
}

/// Parses a time, by default in seconds.
fn parse_ns(text: &str) -> Result<i64, &'static str> {
    match units::parse_in(text, Unit::SECOND) {
        Ok(seconds) if (0.0..=1e9).contains(&seconds) => Ok((seconds * 1e9).round() as i64),
        _ => Err("expected a number of seconds or a duration, such as 2.5 or 1m30s"),
    }
}

fn parse_end(text: &str) -> Result<FaultEnd, &'static str> {
    if text == "end" { Ok(FaultEnd::WithRun) } else { parse_ns(text).map(FaultEnd::AfterNs) }
}
