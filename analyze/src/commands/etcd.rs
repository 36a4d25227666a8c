//! `analyze etcd`: compares etcd's versions and flags under the same fault.

use clap::Args;

use super::recovery::RecoveryOptions;
use super::{Answer, Query};
use crate::columns::DocumentedTable;
use crate::conclusions::etcd::{self, EtcdRow};
use crate::conclusions::finding_rows;
use crate::load::Selection;
use crate::model::{Analysis, Needs};
use crate::tables::table_row::{Cells, TableRow};
use crate::{Error, Messages, Result, text};

pub(super) const HELP: &str = "\
It takes runs that differ in nothing but etcd, as those of a sweep whose plan has an [[etcd]] block, and compares the variants in \
everything that was recorded: wrong answers, catch-up, locks, leases, watches, failures, latency and elections. The rules are those \
of `analyze verdict`; counted events differ only with three or more repeats. Times in the table are medians over the repeats; \
those that were not seen rank last.";

/// The options of `analyze etcd`.
#[derive(Debug, Default, Args)]
pub struct Etcd {
    /// Print one row for each finding of each pair of variants instead
    #[arg(long)]
    pub findings: bool,
    /// What counts as recovered.
    #[command(flatten)]
    pub rule: RecoveryOptions,
}

impl Query for Etcd {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new("etcd", "analyze etcd", "one row a fault and etcd", &[&EtcdRow::describe()])
                .with(&[("{time}", &["recovery", "member_caught_up"])]),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let analysis = Analysis::load(selection, &Needs::for_findings(self.rule.rule()?), messages)?;
        let experiments = etcd::experiments(&analysis)?;
        if experiments.is_empty() {
            return Err(Error::nothing(
                "no runs with a fault differ in nothing but etcd; record a sweep whose plan has an [[etcd]] block with several \
                 versions or flags, as `recorder sweep --preset versions`",
            ));
        }
        if self.findings {
            let rows = experiments.iter().flat_map(|experiment| {
                experiment
                    .pairs
                    .iter()
                    .flat_map(|pair| finding_rows::variant_rows(pair, experiment.rows[0].sweep.as_deref()))
            });
            return Answer::from_findings(&rows.collect::<Vec<_>>());
        }
        let rows: Vec<EtcdRow> = experiments.iter().flat_map(|experiment| experiment.rows.clone()).collect();
        Ok(Answer::new(EtcdRow::frame(&rows)?, text::etcd::table(&experiments)).with_saturation(analysis.listed()))
    }
}
