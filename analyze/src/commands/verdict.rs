//! `analyze verdict`: states the findings of a run, a label or a sweep.

use analyze_measure::model::{Analysis, Needs, Pooling};
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::Selection;
use analyze_read::{Error, Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::conclusions::finding_rows::{self, FindingRow};
use analyze_tables::conclusions::overview::{self, OverviewRow};
use analyze_tables::conclusions::summary;
use analyze_tables::conclusions::variant_rows;
use analyze_tables::conclusions::verdict::{self, Verdict as VerdictRow};
use analyze_tables::effects::repeats;
use analyze_tables::text;
use clap::{Args, ValueEnum};
use run_folder::manifest::Role;

use super::recovery::RecoveryOptions;
use super::{Answer, Query};

pub(super) const HELP: &str = "\
The headline has at most two sentences, and opens with the largest harm: an incident such as incorrect responses or lost \
leases, or else what cost the clients most, during the fault or after it. With several faults, it gives the worst stretch of \
time. Each line below it is one finding, compared with the value before the fault, or with the baselines if the fault lasts \
the whole run. A sweep's experiments without a fault are compared with each other. Several experiments end with a summary, \
which says where the harm begins, and sets variants side by side. --by sweep prints only that, and exports its experiments \
with the columns of --overview --wide. With --findings too, it exports each value of the tables of variants.

Latency or throughput counts as changed if it moved by more than x1.25 and beyond normal variation, with p < 0.01 \
over the repeats. A large effect in every run also counts as a change. A value counts as unchanged only if its entire \
95 % interval is within x1.25. Otherwise the line is marked as uncertain, and `cannot tell` gives the reason. Each interval refers to \
the number before it. For details on incorrect responses, recovery and disks, use `analyze check`, `analyze recovery` \
and `analyze causes`.";

/// The options of `analyze verdict`.
#[derive(Debug, Default, Args)]
pub struct Verdict {
    /// Show one verdict per run, label or sweep
    #[arg(long, value_enum, default_value_t)]
    pub by: VerdictBy,
    /// List each measured quantity and whether it changed
    #[arg(long)]
    pub findings: bool,
    /// Show only one row per experiment: throughput, latency and failures by phase
    #[arg(long, conflicts_with_all = ["by", "findings", "hold_s", "share"])]
    pub overview: bool,
    /// What counts as recovered.
    #[command(flatten)]
    pub rule: RecoveryOptions,
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
}

/// What a headline of `analyze verdict` is about.
#[derive(Debug, Clone, Copy, Default, PartialEq, ValueEnum)]
pub enum VerdictBy {
    /// One verdict per run
    Run,
    /// One verdict per label, with its repeats pooled and 95 % intervals
    #[default]
    Label,
    /// The summary of each sweep; runs outside any sweep form one group
    Sweep,
}

impl Query for Verdict {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "verdict",
                "analyze verdict",
                "what the fault did, in words; one row per label or run. With --by sweep, it has all columns of overview",
                &[&VerdictRow::describe()],
            ),
            DocumentedTable::new(
                "findings",
                "analyze verdict, etcd or compare with --findings",
                "one row per finding: whether a fault changed a quantity, or whether two variants differ in it",
                &[&FindingRow::describe()],
            ),
            DocumentedTable::new(
                "overview",
                "analyze verdict --overview",
                "throughput, latency and failures before, during and after the fault; one row per experiment",
                &[&OverviewRow::describe()],
            )
            .with("{phase}", &overview::PHASE_NAMES),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let needs = Needs::for_findings(self.rule.rule()?);
        let analysis = super::load_ratios(selection, &needs, messages)?;
        let pooling = if self.by == VerdictBy::Run { Pooling::Run } else { Pooling::Repeats };
        if self.by == VerdictBy::Sweep {
            return if self.findings { Self::answer_variants(&analysis) } else { Self::answer_summaries(&analysis) };
        }
        let verdicts = verdict::by_repeats(&analysis, pooling);
        if self.overview {
            let ranked = overview::ranked(&analysis, &verdicts);
            let mut tables = text::overview::tables(&ranked);
            let mut text = tables.next().unwrap_or_default();
            text.appendices.extend(tables);
            let frame = OverviewRow::frame(&overview::rows(&analysis))?;
            return Ok(Answer::new(frame, text).with_width(OverviewRow::describe(), self.wide));
        }
        if self.findings {
            return Answer::from_findings(&verdicts.iter().flat_map(list_findings).collect::<Vec<_>>());
        }
        let mut text = text::verdict::table(&verdicts);
        if summary::has_several_experiments(&analysis) {
            text.appendices.push(text::verdict::summaries(&summary::by_sweep(&analysis)));
        }
        Ok(Answer::new(repeats::frame(&verdicts, pooling)?, text).with_width(VerdictRow::describe(), self.wide))
    }
}

impl Verdict {
    fn answer_variants(analysis: &Analysis) -> Result<Answer> {
        let summaries = summary::by_sweep(analysis);
        let rows = variant_rows::rows(&summaries);
        if rows.is_empty() {
            return Err(Error::nothing(
                "the summary has no table of variants, so there are no such findings\n\
                 hint: for the findings of each experiment, leave out --by sweep",
            ));
        }
        Ok(Answer::new(FindingRow::frame(&rows)?, text::verdict::summaries(&summaries)))
    }

    /// A summary has rows for baselines and controls only if its sweep has nothing else.
    fn answer_summaries(analysis: &Analysis) -> Result<Answer> {
        let summaries = summary::by_sweep(analysis);
        let mut rows = overview::rows(analysis);
        rows.retain(|OverviewRow { repeats, .. }| {
            let mut runs = analysis.selected().filter(|run| run.factors.sweep == repeats.sweep);
            repeats.run_role == Role::Experiment || runs.all(|run| run.factors.role != Role::Experiment)
        });
        let data_notes = summaries.iter().flat_map(|(_, summary)| summary.sentences()).collect();
        Ok(Answer { data_notes, ..Answer::new(OverviewRow::frame(&rows)?, text::verdict::summaries(&summaries)) })
    }
}

fn list_findings(verdict: &VerdictRow) -> impl Iterator<Item = FindingRow> {
    let subject = verdict.run.clone().unwrap_or_else(|| verdict.repeats.experiment.within_sweep());
    let rows = finding_rows::rows(&subject, verdict.repeats.sweep.as_deref(), &verdict.findings);
    rows.into_iter().zip(&verdict.findings).map(|(row, finding)| FindingRow {
        against: verdict.against.clone().filter(|_| finding.compares_variants),
        ..row
    })
}
