//! Words the facts of a headline, one in a sentence.

use super::clause::{clause, starts_with_name};
use super::doubts::{doubt_sentences, not_ruled_out};
use super::phrases::quantity_name;
use super::{Subject, app, capitalized, numbers, split};
use crate::headline::groups::{GroupFact, GroupOutcome};
use crate::headline::{Fact, Scope, fault_facts, whole_run_facts};
use crate::{Doubt, Finding, Level, Quantity, Unit};

/// Returns the headline of a fault's findings, which must be in the order of harm.
pub fn fault_headline(findings: &[Finding], subject: Subject<'_>) -> String {
    let setting = match subject.fault {
        "" => "without an injected fault".to_owned(),
        fault => format!("with {fault}"),
    };
    Narrator { subject, setting: &setting }.render(&fault_facts(findings, !subject.fault.is_empty()))
}

/// Returns the headline of runs without a fault that are not compared with their own parts: their harm, if any, and the
/// range of their throughput and latency over the runs.
pub fn levels_headline(findings: &[Finding], subject: Subject<'_>, experiment: &str) -> String {
    let setting = format!("in the experiment {experiment}, which had no fault");
    Narrator { subject, setting: &setting }.render(&whole_run_facts(findings, false))
}

/// As [`levels_headline`], for runs in which the time of the fault is unknown.
pub fn untimed_headline(findings: &[Finding], subject: Subject<'_>) -> String {
    let levels = Narrator { subject, setting: "over the whole run" }.render(&whole_run_facts(findings, true));
    format!("{levels} The effect of {} cannot be judged without its start and end.", subject.fault)
}

struct Narrator<'a> {
    subject: Subject<'a>,
    /// The words for [`Scope::Experiment`].
    setting: &'a str,
}

impl Narrator<'_> {
    fn render(&self, facts: &[Fact<'_>]) -> String {
        let mut sentences = Vec::new();
        let mut opening = None;
        for (index, fact) in facts.iter().enumerate() {
            if let Fact::Opening(scope) = fact {
                opening = Some(self.scope(*scope));
            }
            for clause in self.clauses(fact, &facts[..index]) {
                let sentence = match (opening.take(), fact) {
                    (Some(opening), _) => format!("{}, {clause}", capitalized(&opening)),
                    (None, Fact::Finding(finding)) if starts_with_name(finding) => clause,
                    (None, _) => capitalized(&clause),
                };
                sentences.push(sentence + ".");
            }
        }
        sentences.join(" ")
    }

    fn scope(&self, scope: Scope) -> String {
        match scope {
            Scope::Experiment => self.setting.to_owned(),
            Scope::Etcd => "at etcd itself".to_owned(),
            Scope::DuringFault => format!("during the {}", self.subject.noun),
        }
    }

    /// Returns the sentences of a fact, without capital and full stop.
    fn clauses(&self, fact: &Fact<'_>, earlier: &[Fact<'_>]) -> Vec<String> {
        let noun = self.subject.noun;
        match fact {
            Fact::Opening(_) => Vec::new(),
            Fact::Finding(finding) => clause(finding, self.subject).into_iter().collect(),
            Fact::BeforeFault(finding) => {
                clause(finding, self.subject).iter().map(|clause| format!("before the {noun}, {clause}")).collect()
            }
            Fact::Doubt(finding) => {
                // The doubt must not seem to cover the certain harm before it.
                let is_first = matches!(earlier, [Fact::Opening(_), _]);
                let effect = if is_first { "this" } else { "this last effect" };
                doubt_sentences(finding, &format!("the {noun} caused {effect}"))
            }
            Fact::Group(group) => {
                let follows_whole_group = matches!(earlier.last(), Some(Fact::Group(GroupFact { outcome: GroupOutcome::Latency(latency), .. })) if !latency.is_worst_of_several);
                split::sentences(group, follows_whole_group)
            }
            Fact::SharesByRun(ends) => {
                vec![format!("in the individual runs, this share ranged from {}", numbers::range(Unit::Share, *ends))]
            }
            Fact::AnsweredAfterFault(share) => vec![format!(
                "a longer {noun} may be worse, since {} of the {}s were answered only after the {noun} ended",
                percent(*share),
                self.subject.operation()
            )],
            Fact::NoStepDown => vec!["the earlier copy had not reported stepping down".to_owned()],
            Fact::ClosedLoopWaits => vec![
                "in a closed loop, every client waits for the slow requests".to_owned(),
                "to keep the load fixed, record with --rate".to_owned(),
            ],
            Fact::AppSurvived(survival) => app::survival(survival),
            Fact::AppPrintedNothing => {
                vec!["log events could not be counted, because an application process printed nothing".to_owned()]
            }
            Fact::FailedBefore => vec![format!("however, {}", Doubt::FailedBefore.as_str())],
            Fact::LatencyUnknown => {
                vec!["latency is unknown: no request is known to have run during that period".to_owned()]
            }
            Fact::NoBaseline => vec!["there is no baseline to compare that with".to_owned()],
            Fact::NoHarm(Scope::Experiment) if self.subject.fault.is_empty() => {
                vec![
                    "no fault was injected".to_owned(),
                    "no harm was found in the middle third of the run, compared with its first third".to_owned(),
                ]
            }
            Fact::NoHarm(scope) => vec![format!("no harm was found {}", self.scope(*scope))],
            Fact::NoHarmAfterwards => vec!["no harm was found afterwards".to_owned()],
            Fact::NotRuledOut(quantities) => vec![not_ruled_out("change", quantities)],
            Fact::LatencyWithin { margin } => {
                vec![format!("latency did not rise by more than {}", percent(margin - 1.0))]
            }
            Fact::Levels(levels) if levels.is_empty() => vec!["throughput and latency are unknown".to_owned()],
            Fact::Levels(levels) => levels.iter().map(|(quantity, level)| level_clause(*quantity, level)).collect(),
        }
    }
}

fn percent(share: f64) -> String {
    numbers::value(Unit::Share, share)
}

fn level_clause(quantity: Quantity, level: &Level) -> String {
    let at_least = if level.is_lower_bound() { "at least " } else { "" };
    let range = numbers::range(quantity.unit(), level.range());
    let runs = if level.runs() > 1 { format!(" across {} runs", level.runs()) } else { String::new() };
    format!("the {} was {at_least}{range}{runs}", quantity_name(quantity))
}
