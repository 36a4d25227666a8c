//! Words the headline of a comparison of variants.

use super::doubts::{not_ruled_out, uncertain_because};
use super::numbers::{self, factor};
use super::{enumerate, join_clauses};
use crate::claims::variants::{Comparison, WorseVariant, comparisons, margin_of_real_difference};
use crate::compare::variants::Variants;
use crate::compare::{Answer, Doubt, Finding};
use crate::observe::Quantity;

/// Returns the headline of a comparison of two or more variants. `pairs` has each pair in both orders.
pub fn variants_headline(pairs: &[Variants]) -> String {
    comparisons(pairs).iter().map(sentence).collect::<Vec<_>>().join(" ")
}

fn no_difference(pairs: &[Variants]) -> String {
    let beyond = margin_of_real_difference(pairs).map(|margin| format!(" beyond {}", factor(margin)));
    format!("No difference{}", beyond.unwrap_or_default())
}

pub(super) fn sentence(comparison: &Comparison<'_>) -> String {
    match comparison {
        Comparison::Worse(variant) => worse_sentence(variant),
        Comparison::NoDifference { pairs, has_suspect, undecided } => {
            let mut names: Vec<&str> = pairs.iter().map(|pair| pair.name.as_str()).collect();
            names.sort_unstable();
            names.dedup();
            let verb = if *has_suspect { "is certain" } else { "was found" };
            let limit = if undecided.is_empty() {
                String::new()
            } else {
                format!(", but {}", not_ruled_out("difference", undecided))
            };
            let mut findings = pairs.iter().flat_map(|pair| &pair.findings);
            let covers_answers = findings.any(|finding| finding.quantity == Quantity::WRONG_ANSWERS);
            let scope = if covers_answers { "" } else { " in speed or availability" };
            format!("{}{scope} {verb} between {}{limit}.", no_difference(pairs), enumerate(&names, 4))
        }
        Comparison::Suspect(pair, finding) => {
            let doubt = if finding.answer == Answer::cannot_tell(Doubt::SmallShift) {
                Doubt::SmallShift.as_str().to_owned()
            } else {
                format!("this is not certain, {}", uncertain_because(finding))
            };
            format!("{} may be worse than {} in {}; {doubt}.", pair.name, pair.other, difference(finding))
        }
    }
}

fn worse_sentence(variant: &WorseVariant<'_>) -> String {
    let Variants { name, other, .. } = variant.pair;
    let differences: Vec<_> = variant.harms.iter().map(|harm| format!("in {}", difference(harm))).collect();
    let mut sentence = format!("{name} is worse than {other} {}", join_clauses(&differences));
    if variant.harms.iter().any(|harm| harm.level.as_ref().is_some_and(|level| level.runs() == 1)) {
        sentence += " (seen in a single run)";
    }
    if !variant.also_worse_than.is_empty() {
        sentence += &format!("; it is also worse than {}", enumerate(&variant.also_worse_than, 3));
    }
    sentence + "."
}

/// Names a quantity and its size in both variants.
fn difference(finding: &Finding) -> String {
    let sizes = [&finding.level, &finding.reference].into_iter().flatten().map(|level| {
        let size = numbers::level(finding.quantity, level);
        match numbers::shares_by_run(level.range()) {
            Some(range) if finding.quantity.is_failed_share() => format!("{size} ({range})"),
            _ => size,
        }
    });
    format!("{}: {}", finding.quantity.noun(), sizes.collect::<Vec<_>>().join(" against "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::recovery::RecoveryTime::{self, Exactly, Longer};
    use crate::observe::recovery::{NamedRecovery, observe_longest};
    use crate::observe::{Observations, Quantity};

    fn observe(time: RecoveryTime) -> Observations {
        let named = [NamedRecovery { name: Some("etcd1".to_owned()), time }];
        let mut observations = Observations::default();
        observe_longest(&mut observations, [Quantity::CATCH_UP, Quantity::MEMBER_NOT_RECOVERED], &named, 30.0, "");
        observations
    }

    fn headline(caught_up: [RecoveryTime; 3]) -> String {
        let healthy = [6.0, 6.1, 5.2].map(|s| observe(Exactly(s)));
        let findings = crate::compare::compare(&caught_up.map(observe), &healthy, 1, crate::observe::MARGIN);
        variants_headline(&[Variants { name: "3.7.2".to_owned(), other: "3.7.4".to_owned(), findings }])
    }

    #[test]
    fn a_version_whose_member_never_catches_up_is_worse() {
        let never = headline([Longer(28.5), Longer(29.0), Longer(30.0)]);
        assert!(
            never
                .starts_with("3.7.2 is worse than 3.7.4 in runs where a member did not recover: 3 of 3 runs against 0"),
            "{never}"
        );
        let once = headline([Exactly(6.0), Exactly(5.9), Longer(29.0)]);
        assert!(
            once.contains("3.7.2 may be worse than 3.7.4 in runs where a member did not recover: 1 of 3 runs"),
            "{once}"
        );
    }
}
