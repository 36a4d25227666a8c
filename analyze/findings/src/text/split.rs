//! Says who was hurt, and how the others fared.

use std::collections::BTreeSet;

use run_folder::operation::Kind;

use super::phrases::main_reason_without;
use super::{enumerate, numbers, operation_noun};
use crate::headline::groups::{GroupFact, GroupOutcome};
use crate::split::{GroupFindings, Split};
use crate::{Finding, Level, Unit};

/// The most members that are named.
const MEMBERS_MAX: usize = 4;

impl Split {
    /// Names the requests that were hurt and the others, as in `puts through etcd1`.
    pub fn names(&self) -> [String; 2] {
        [self.name_hurt(), self.name_others()]
    }

    /// Whether the hurt requests are easier to name by what they do not include.
    fn is_named_by_exception(&self) -> bool {
        self.parts(&self.hurt).len() > 1 && self.parts(&self.others).len() == 1
    }

    fn name_hurt(&self) -> String {
        if self.is_named_by_exception() {
            return format!("requests other than {}", self.name(&self.others));
        }
        self.name(&self.hurt)
    }

    pub(super) fn name(&self, groups: &[GroupFindings]) -> String {
        let parts = self.parts(groups).into_iter().map(|(kinds, members)| {
            let through = if members.is_empty() { "" } else { " through " };
            format!("{}{through}{}", enumerate(&kinds, kinds.len()), enumerate(&members, MEMBERS_MAX))
        });
        Vec::from_iter(parts).join(" and the ")
    }

    fn name_others(&self) -> String {
        if self.parts(&self.others).len() == 1 { self.name(&self.others) } else { "other requests".to_owned() }
    }

    /// Returns the kinds of `groups` that share their members, with these members unless they are all.
    fn parts<'a>(&self, groups: &'a [GroupFindings]) -> Vec<(Vec<String>, Vec<&'a str>)> {
        let all = Vec::from_iter(self.hurt.iter().chain(&self.others));
        let has_serializable = all.iter().any(|group| group.kind == Kind::GetSerializable);
        let mut parts: Vec<(Vec<String>, Vec<&str>)> = Vec::new();
        for &kind in Kind::ALL {
            let own = Vec::from_iter(groups.iter().filter(|group| group.kind == kind));
            if own.is_empty() {
                continue;
            }
            let is_everywhere = own.len() == all.iter().filter(|group| group.kind == kind).count();
            let mut members = Vec::from_iter(own.iter().filter_map(|group| group.member.as_deref()));
            members.retain(|_| !is_everywhere);
            members.sort_unstable();
            members.dedup();
            let prefix = if kind == Kind::Get && has_serializable { "linearizable " } else { "" };
            let noun = format!("{prefix}{}s", operation_noun(Some(kind)));
            match parts.iter_mut().find(|(_, known)| *known == members) {
                Some((kinds, _)) => kinds.push(noun),
                None => parts.push((vec![noun], members)),
            }
        }
        let kind_count = BTreeSet::from_iter(all.iter().map(|group| group.kind as usize)).len();
        if let [(kinds, _)] = &mut parts[..]
            && kind_count > 1
            && kinds.len() == kind_count
        {
            *kinds = vec!["requests".to_owned()];
        }
        parts
    }
}

/// Returns the sentences of a fact.
pub(super) fn sentences(fact: &GroupFact<'_>, follows_latency: bool) -> Vec<String> {
    let split = fact.split;
    let who = if !fact.is_hurt {
        format!("the {}", split.name_others())
    } else if split.is_named_by_exception() {
        "the worst-hit requests".to_owned()
    } else {
        format!("the {}", split.name_hurt())
    };
    match &fact.outcome {
        GroupOutcome::Failed { share, reasons, failed_elsewhere } => {
            let reason = reasons.and_then(|level| main_reason_without(level, *failed_elsewhere));
            let why = reason.map_or(String::new(), |reason| format!(" ({reason})"));
            if *share == 1.0 {
                vec![format!("none of {who} was acknowledged{why}")]
            } else {
                vec![format!("{} of {who} were not acknowledged{why}", numbers::value(Unit::Share, *share))]
            }
        }
        GroupOutcome::Latency(findings) => {
            let usual = reference(split, findings).map_or(String::new(), |usual| format!(" instead of {usual}"));
            let varies = fact.is_hurt && split.is_named_by_exception();
            let spread = if varies { ", depending on the kind and the member" } else { "" };
            vec![format!("{who} had {}{usual}{spread}", latency(findings))]
        }
        GroupOutcome::Unharmed(findings) => {
            let usual =
                reference(split, findings).map_or(String::new(), |usual| format!(", against the usual {usual}"));
            vec![format!("{who} showed no harm"), format!("they had {}{usual}", latency(findings))]
        }
        GroupOutcome::LatencyUnknown => vec![format!("the latency of {who} is unknown")],
        GroupOutcome::Share(share) => {
            // After failures, "they" could mean only the requests that failed.
            let who = if follows_latency { "they" } else { &who };
            let mut sentence = format!("{who} made up {} of all requests", numbers::value(Unit::Share, *share));
            if split.is_named_by_exception() {
                sentence += &format!(": everything other than the {}", split.name_others());
            }
            vec![sentence]
        }
    }
}

/// Describes a percentile of groups, as a range if they differ.
fn latency(findings: &[&Finding]) -> String {
    let mut titles: Vec<_> = findings.iter().map(|finding| finding.quantity.title()).collect();
    titles.sort_unstable();
    titles.dedup();
    let level = range(findings.iter().filter_map(|finding| finding.level.as_ref()));
    format!("a {} of {}", titles.join(" or "), level.unwrap_or_default())
}

fn reference(split: &Split, findings: &[&Finding]) -> Option<String> {
    if !split.has_reference {
        return None;
    }
    range(findings.iter().filter_map(|finding| finding.reference.as_ref()))
}

fn range<'a>(mut levels: impl Iterator<Item = &'a Level> + Clone) -> Option<String> {
    let lowest = levels.clone().min_by(|a, b| a.value.total_cmp(&b.value))?;
    let highest_ms = levels.clone().map(|level| level.value).reduce(f64::max)?;
    let low = numbers::value(Unit::Ms, lowest.value);
    let high = numbers::value(Unit::Ms, highest_ms);
    let has_bound = levels.any(Level::is_lower_bound);
    Some(if has_bound && (lowest.is_lower_bound() || low == high) {
        format!("at least {low}")
    } else if has_bound {
        format!("{low} to at least {high}")
    } else if low == high {
        low
    } else {
        numbers::range(Unit::Ms, (lowest.value, highest_ms))
    })
}
