//! Says who was hurt, and how the others fared.

use std::collections::BTreeSet;

use run_folder::operation::Kind;

use super::phrases::main_reason_without;
use super::{enumerate, numbers, operation_noun};
use crate::Unit;
use crate::headline::groups::{GroupFact, GroupLatency, GroupOutcome};
use crate::split::{GroupFindings, Split};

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
pub(super) fn sentences(fact: &GroupFact<'_>, follows_whole_group: bool) -> Vec<String> {
    let split = fact.split;
    let who = if !fact.is_hurt {
        format!("the {}", split.name_others())
    } else if split.is_named_by_exception() {
        format!("the requests (not counting {})", split.name_others())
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
        GroupOutcome::Latency(latency) => vec![latency_clause(fact, &who, latency, " instead of")],
        GroupOutcome::Unharmed(latency) => {
            vec![format!("{who} showed no harm"), latency_clause(fact, "they", latency, ", against the usual")]
        }
        GroupOutcome::LatencyUnknown => vec![format!("the latency of {who} is unknown")],
        GroupOutcome::Share(share) if split.is_named_by_exception() => {
            vec![share_clause(&format!("the {}", split.name_others()), 1.0 - share)]
        }
        GroupOutcome::Share(share) => {
            // Otherwise "they" could mean only the failed or the slowest requests.
            let who = if follows_whole_group { "they" } else { &who };
            vec![share_clause(who, *share)]
        }
    }
}

fn share_clause(who: &str, share: f64) -> String {
    format!("{who} made up {} of all requests", numbers::value(Unit::Share, share))
}

/// `link` introduces the reference.
fn latency_clause(fact: &GroupFact<'_>, who: &str, latency: &GroupLatency<'_>, link: &str) -> String {
    let split = fact.split;
    let group = split.name(std::slice::from_ref(latency.group));
    let title = latency.quantity.title();
    let size = numbers::level(latency.quantity, latency.level);
    let mut clause = if !latency.is_worst_of_several {
        format!("{who} had a {title} of {size}")
    } else if latency.is_upper_limit {
        format!("{who} had a {title} of up to {size}")
    } else if fact.is_hurt {
        format!("the {group} had a {title} of {size}")
    } else {
        format!("among the other requests, the {group} had a {title} of {size}")
    };
    if split.has_reference
        && let Some(reference) = latency.reference
    {
        clause += &format!("{link} {}", numbers::level(latency.quantity, reference));
    }
    clause
}
