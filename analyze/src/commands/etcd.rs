//! `analyze etcd`: compares etcd's versions and flags under the same fault.

use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::Selection;
use analyze_read::load::imported::{Input, MissingInputs};
use analyze_read::{Error, Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::conclusions::etcd::{Comparison, EtcdRow};
use analyze_tables::text;
use clap::Args;

use super::recovery::RecoveryOptions;
use super::{Answer, Query};

pub(super) const HELP: &str = "\
Uses runs that differ only in etcd's version or flags, such as a sweep whose plan has an [[etcd]] block. The variants \
are compared on everything recorded: incorrect responses, catch-up, locks, leases, watches, failures, latency, \
elections, CPU time and memory. The rules are the same as in `analyze verdict`. A difference in event counts needs at least three repeats.

The text sets the variants side by side, as the summary of a sweep does. The other formats have a row for each variant, \
with its CPU use, memory and times to recover (see `analyze recovery --help`).";

/// The options of `analyze etcd`.
#[derive(Debug, Default, Args)]
pub struct Etcd {
    /// List how each pair of etcd versions or flag sets differs
    #[arg(long)]
    pub findings: bool,
    /// What counts as recovered.
    #[command(flatten)]
    pub rule: RecoveryOptions,
}

impl Query for Etcd {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "etcd",
            "analyze etcd",
            "how etcd versions or flag sets cope with a fault; one row per fault and etcd variant",
            &[&EtcdRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let mut needs = Needs::for_findings(self.rule.rule()?);
        needs.parts.push(Need::Recovery);
        let analysis = Analysis::load(selection, &needs, messages)?;
        let Some(comparison) = Comparison::new(&analysis) else {
            if let Some(missing) = MissingInputs::find(analysis.listed(), &[Input::EtcdVersion]) {
                return Err(
                    missing.into_error("differences between versions of etcd", "recorder sweep --preset versions")
                );
            }

            return Err(Error::nothing(
                "nothing to compare: no fault was recorded with several etcd versions or flag sets under otherwise \
                 identical settings\n\
                 hint: run `recorder sweep --preset versions`, or a plan with several variants in an [[etcd]] block",
            ));
        };
        if self.findings {
            return Answer::from_findings(&comparison.finding_rows());
        }
        Ok(Answer::new(EtcdRow::frame(&comparison.rows.concat())?, text::etcd::table(&comparison)))
    }
}
