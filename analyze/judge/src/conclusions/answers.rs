//! Finds the verdict's answers for the rows of `delta`, so that both say the same about what is real.

use analyze_measure::model::{Analysis, Need, Pooling, ids};
use findings::design::ExperimentName;
use findings::{Finding, Quantity};

use super::verdict::Verdict;
use crate::effects::delta::DeltaRow;

/// The findings of one run, or of repeats.
#[derive(Debug)]
struct Judged {
    experiment: ExperimentName,
    run: Option<String>,
    has_leader_change: bool,
    findings: Vec<Finding>,
}

/// The findings about the requests of runs. The default has none, as for groups of requests, which get no verdict.
#[derive(Debug, Default)]
pub struct Answers(Vec<Judged>);

impl Answers {
    /// What [`Self::new`] reads besides [`Need::EFFECTS`].
    pub const NEEDS: &[Need] = &[Need::Recording, Need::MissingRuns];

    /// Judges only the requests, which takes less time than a whole verdict.
    pub fn new(analysis: &Analysis, pooling: Pooling) -> Self {
        let groups = analysis.repeats(pooling).into_iter().map(|runs| {
            let is_incomplete = analysis.describe_gaps(&runs, pooling).is_some();
            Judged {
                experiment: runs[0].experiment.clone(),
                run: (pooling == Pooling::Run).then(|| runs[0].name().to_owned()),
                has_leader_change: runs[0].has_leader_change(),
                findings: analysis.study().assess(&ids(&runs), pooling, is_incomplete).findings,
            }
        });
        Self(groups.collect())
    }

    /// Takes the findings of verdicts that exist already.
    pub fn from_verdicts(verdicts: &[Verdict]) -> Self {
        let judged = verdicts.iter().map(|verdict| Judged {
            experiment: verdict.row.experiment.clone(),
            run: verdict.row.run.clone(),
            has_leader_change: verdict.row.leader_changes > 0,
            findings: verdict.findings.clone(),
        });
        Self(judged.collect())
    }

    /// Returns the finding that compares a quantity of a row's runs with their time without the fault.
    pub fn find(&self, row: &DeltaRow, quantity: Quantity) -> Option<&Finding> {
        let judged = self.0.iter().find(|judged| {
            judged.experiment == row.experiment
                && judged.run == row.run
                && judged.has_leader_change == (row.leader_changes > 0)
        })?;
        let mut findings = judged.findings.iter();
        findings
            .find(|finding| finding.quantity == quantity && finding.reference.is_some() && !finding.compares_variants)
    }
}
