//! Words the statements about an experiment. Each takes one sentence.

use super::clause::{clause, clause_in_context, starts_with_name};
use super::doubts::{doubtful_change, not_ruled_out, uncertain_because};
use super::measurement::MeasurementWording;
use super::numbers::{self, counted};
use super::phrases::{in_runs, late_responses};
use super::{Vocabulary, app, capitalized, fault, interference, join_clauses, load, reference, split, stretches};
use crate::claims::caveats::Caveat;
use crate::claims::headline::{STATEMENTS_MAX, Statement, statements};
use crate::claims::measurement::Measurement;
use crate::claims::shortfall::Shortfall;
use crate::claims::{Basis, Evidence};
use crate::compare::Finding;
use crate::observe::Unit;

/// What is said about an experiment, besides the lines of its findings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Headline {
    /// At most two sentences.
    pub text: String,
    /// The title and the text of each stretch, and of the statements for which the sentences have no room.
    pub lines: Vec<(String, String)>,
}

impl Headline {
    /// Words the evidence.
    pub fn new(evidence: &Evidence<'_>, vocabulary: Vocabulary<'_>) -> Self {
        let narrator = Narrator { evidence, vocabulary };
        let statements = statements(evidence);
        let (first, rest) = statements.split_at(statements.len().min(STATEMENTS_MAX));
        let opening = first.iter().position(|statement| !matches!(statement, Statement::FailingReference(_)));
        let sentences =
            first.iter().enumerate().map(|(index, statement)| narrator.sentence(statement, Some(index) == opening));
        let mut lines = stretches::lines(&evidence.assessment.stretches, narrator.measurement_wording());
        lines.extend(rest.iter().filter_map(|statement| Some((line_title(statement)?, narrator.clause(statement)))));
        let lines = lines.into_iter().map(|(title, text)| (title.to_owned(), text)).collect();
        Self { text: sentences.collect::<Vec<_>>().join(" "), lines }
    }
}

/// Returns `None` for a statement that adds nothing to the other lines.
fn line_title(statement: &Statement<'_>) -> Option<&'static str> {
    Some(match statement {
        Statement::WhoWasHurt(_) => "who was hurt",
        Statement::PinnedClients(..) => "pinned clients",
        Statement::AppSurvived(_) => "application",
        Statement::BeforeFault(_) => "before the fault",
        Statement::AllClear { .. } => "result",
        Statement::Action(_) => "action",
        Statement::LeaderStayed(_) => "leader",
        Statement::Outage(_) => "outage",
        Statement::Disturbance(_) => "other programs",
        Statement::Shortfall(Shortfall { fell_behind: None, late_responses: None, .. }) => return None,
        Statement::Shortfall(_) => "backlog",
        Statement::ClosedLoopWaits => "closed loop",
        Statement::Caveat(Caveat::Incomplete | Caveat::Untimed) => return None,
        Statement::Caveat(_) => "caveat",
        _ => return None,
    })
}

struct Narrator<'a> {
    evidence: &'a Evidence<'a>,
    vocabulary: Vocabulary<'a>,
}

impl Narrator<'_> {
    fn sentence(&self, statement: &Statement<'_>, is_first: bool) -> String {
        let clause = self.clause(statement);
        match statement {
            _ if is_first => format!("{}, {clause}.", self.setting()),
            Statement::Measurement { .. } | Statement::FurtherNumbers(_) if self.has_app() => {
                format!("At etcd itself, {clause}.")
            }
            Statement::Measurement { measurement, .. } if self.has_fault() && measurement.stretch.is_none() => {
                format!("During the {}, {clause}.", self.vocabulary.noun)
            }
            Statement::Findings(findings) if starts_with_name(findings[0]) => format!("{clause}."),
            Statement::Suspect(finding) if starts_with_name(finding) => format!("{clause}."),
            _ => format!("{}.", capitalized(&clause)),
        }
    }

    fn setting(&self) -> String {
        let setting = match self.evidence.basis {
            Basis::Fault => format!("With {}", self.vocabulary.fault),
            Basis::Thirds | Basis::Whole(None) => "Without an injected fault".to_owned(),
            Basis::Whole(Some(experiment)) => format!("In the experiment {experiment}, which had no fault"),
            Basis::Untimed => "Over the whole run".to_owned(),
        };
        match self
            .evidence
            .runs
            .first()
            .and_then(|run| load::describe_conditions(&run.manifest.spec.cluster.conditions))
        {
            Some(conditions) => format!("{setting}, on a cluster with {conditions}"),
            None => setting,
        }
    }

    fn measurement(&self, measurement: &Measurement<'_>, marks_doubts: bool) -> String {
        let numbers = MeasurementWording { marks_doubts, ..self.measurement_wording() }.describe(measurement);
        let Some(time) = measurement.stretch else { return numbers };
        let worst = if measurement.has_failures() { "failures were most frequent" } else { "clients fared worst" };
        format!("{worst} {}: {numbers}", stretches::circumstances(time))
    }

    fn has_fault(&self) -> bool {
        self.evidence.basis == Basis::Fault
    }

    fn has_app(&self) -> bool {
        self.evidence.assessment.findings.iter().any(|finding| finding.quantity.is_app())
    }

    fn measurement_wording(&self) -> MeasurementWording<'_> {
        MeasurementWording {
            vocabulary: self.vocabulary,
            basis: self.evidence.basis,
            has_references: true,
            marks_doubts: false,
        }
    }

    /// Returns the sentence of a statement, without its capital and full stop.
    fn clause(&self, statement: &Statement<'_>) -> String {
        let noun = self.vocabulary.noun;
        match statement {
            Statement::FailingReference(failing) => {
                reference::with_consequence(failing, noun, self.vocabulary.operation())
            }
            Statement::Findings(findings) => self.findings(findings.iter().copied()),
            Statement::AppSurvived(survival) => app::survival(survival),
            Statement::Measurement { measurement, marks_doubts } => self.measurement(measurement, *marks_doubts),
            Statement::FurtherNumbers(measurement) => {
                MeasurementWording { marks_doubts: true, ..self.measurement_wording() }.describe(measurement)
            }
            Statement::LeaderStayed(changes) => {
                format!("the leader was not replaced{}", in_runs(changes.runs, changes))
            }
            Statement::PinnedClients(finding, stretch) => {
                let when = stretch.map(|time| format!("{}, ", stretches::circumstances(time))).unwrap_or_default();
                let doubt = if finding.is_harm() || finding.reference.is_none() { "" } else { " (possibly by chance)" };
                format!(
                    "{when}{}{doubt}; slow clients send fewer requests, so the totals understate their waits",
                    self.findings([*finding])
                )
            }
            Statement::Doubt(findings) => doubtful_change(findings),
            Statement::WhoWasHurt(groups) if self.evidence.assessment.stretches.len() > 1 => {
                format!("over the whole time, {}", split::clause(groups))
            }
            Statement::WhoWasHurt(groups) => split::clause(groups),
            Statement::Action(effect) => stretches::action(effect),
            Statement::Outage(finding) => clause_in_context(finding, self.vocabulary).unwrap_or_default(),
            Statement::Disturbance(disturbance) => interference::clause(disturbance, self.evidence),
            Statement::Shortfall(shortfall) => self.shortfall(shortfall),
            Statement::OtherStretch(measurement) => {
                let numbers = MeasurementWording { has_references: false, ..self.measurement_wording() };
                let time = measurement.stretch.map(stretches::circumstances).unwrap_or_default();
                // Its line has the other numbers.
                format!("{time}, {}", numbers.describe(&measurement.divide().0))
            }
            Statement::Suspect(finding) => {
                format!("{}, but this may be chance, {}", self.findings([*finding]), uncertain_because(finding))
            }
            Statement::Caveat(caveat) => self.caveat(caveat),
            Statement::AllClear { undecided, margin } => {
                let place = if self.has_app() { " at etcd itself" } else { "" };
                let limit = match margin {
                    _ if !undecided.is_empty() => format!(", but {}", not_ruled_out("change", undecided)),
                    Some(margin) => format!(": latency did not rise by more than {}", percent(margin - 1.0)),
                    None => String::new(),
                };
                format!("no harm was found{place}{limit}")
            }
            Statement::BeforeFault(findings) => format!("before the {noun}, {}", self.findings(findings)),
            Statement::ClosedLoopWaits => {
                "in a closed loop, every client waits for the slow requests; to keep the load fixed, record with --rate"
                    .to_owned()
            }
        }
    }

    fn findings<'f>(&self, findings: impl IntoIterator<Item = &'f Finding>) -> String {
        let clauses: Vec<_> = findings.into_iter().filter_map(|finding| clause(finding, self.vocabulary)).collect();
        join_clauses(&clauses)
    }

    fn shortfall(&self, shortfall: &Shortfall<'_>) -> String {
        let responder = self.vocabulary.responder;
        let lost = shortfall.lost_throughput.and_then(|finding| {
            let (rate, runs) = finding.level.as_ref()?.lost_rate()?;
            Some(format!("answered only {rate} {}s a second{}", self.vocabulary.operation(), in_runs(runs, finding)))
        });
        let lost_runs = shortfall.lost_throughput.and_then(|finding| Some(finding.level.as_ref()?.lost_rate()?.1));
        let behind = shortfall.fell_behind.and_then(|finding| {
            let runs = finding.level.as_ref()?.events() as usize;
            Some(format!("fell behind{}", if Some(runs) == lost_runs { String::new() } else { in_runs(runs, finding) }))
        });
        let rate = lost.into_iter().chain(behind).reduce(|lost, behind| format!("{lost}, and {behind}"));
        let late = shortfall.late_responses.map(|late| late_responses(late, self.vocabulary));
        rate.map(|rate| format!("{responder} {rate}")).into_iter().chain(late).collect::<Vec<_>>().join("; ")
    }

    fn caveat(&self, caveat: &Caveat<'_>) -> String {
        match caveat {
            Caveat::Untimed => {
                format!("the effect of {} cannot be judged without its start and end", self.vocabulary.fault)
            }
            Caveat::NoBaseline(None) => "there is no baseline to compare that with".to_owned(),
            Caveat::NoBaseline(Some(difference)) => {
                format!("there is no baseline to compare that with: the most similar one has {difference}")
            }
            Caveat::Incomplete => "the recording is incomplete".to_owned(),
            Caveat::LogGap => "the log has a gap, so these numbers may lack requests that hung or failed".to_owned(),
            Caveat::IdleFault(event) => fault::describe_idle(event),
            Caveat::WeakDelay => {
                "the median rose by less than half of the delay, so that member may not have been the \
                                  leader, or the fault may not have worked"
                    .to_owned()
            }
            Caveat::Unconfirmed => "the imported files do not show whether the fault worked".to_owned(),
            Caveat::BusyCpus(cpus) => format!(
                "the members shared {}, so a slow member leaves more CPU time to the others, which may explain the gain",
                counted(*cpus, "busy CPU")
            ),
            Caveat::HeldBack(held) => held.to_string(),
            Caveat::NoOps(no_ops) => no_ops.warnings().join("; "),
        }
    }
}

fn percent(share: f64) -> String {
    numbers::value(Unit::Share, share)
}
