//! Says who was hurt, and how the others fared.

use std::collections::BTreeSet;

use run_folder::operation::Kind;

use super::{enumerate, numbers, operation_noun};
use crate::claims::groups::{GroupLatency, GroupOutcome, WhoWasHurt};
use crate::compare::split::{GroupFindings, Split};
use crate::observe::Unit;

/// The most members that are named.
const MEMBERS_MAX: usize = 4;

impl Split {
    /// Names the requests that were hurt and the others, as in `puts through etcd1`.
    pub fn names(&self) -> [String; 2] {
        [self.name_hurt(), self.name_others()]
    }

    /// As [`Self::names`], but by the members' roles if these tell the sides apart, so that experiments share the names.
    pub fn names_by_role(&self, has_leader_change: bool) -> [String; 2] {
        let is_ambiguous = self
            .hurt
            .iter()
            .any(|hurt| self.others.iter().any(|other| hurt.kind == other.kind && hurt.role == other.role));
        let mut split = self.clone();
        for group in split.hurt.iter_mut().chain(&mut split.others) {
            if !is_ambiguous && let Some(role) = group.role {
                group.member =
                    Some(if has_leader_change { format!("what was {role} at first") } else { role.to_owned() });
            }
        }
        split.names()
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

/// Says how both sides of a split fared.
pub(super) fn clause(groups: &WhoWasHurt<'_>) -> String {
    let split = groups.split;
    let [hurt, others] = [&groups.hurt, &groups.others]
        .map(|outcomes| outcomes.iter().map(|outcome| predicate(split, outcome)).collect::<Vec<_>>().join(" and "));
    let link = if matches!(groups.others[..], [GroupOutcome::Failed { .. }, ..]) { ";" } else { ", while" };
    let share = |share| format!("{} of all requests", numbers::value(Unit::Share, share));
    if split.is_named_by_exception() {
        let name = split.name_others();
        format!("the {name} ({}) {others}{link} all other requests {hurt}", share(1.0 - groups.share))
    } else {
        let [hurt_name, other_name] = split.names();
        format!("the {hurt_name} ({}) {hurt}{link} the {other_name} {others}", share(groups.share))
    }
}

fn predicate(split: &Split, outcome: &GroupOutcome<'_>) -> String {
    match outcome {
        GroupOutcome::Failed { share, usual } => {
            let [now, before] = [share, usual].map(|share| numbers::value(Unit::Share, *share));
            let text = if *share == 1.0 { "all failed".to_owned() } else { format!("failed in {now} of cases") };
            if split.has_reference && *usual > 0.0 { format!("{text} ({before} without the fault)") } else { text }
        }
        GroupOutcome::Latency(latency) => latency_predicate(split, latency),
        GroupOutcome::Unharmed => "showed no harm".to_owned(),
        GroupOutcome::LatencyUnknown => "have no known latency".to_owned(),
    }
}

fn latency_predicate(split: &Split, latency: &GroupLatency<'_>) -> String {
    let up_to = if latency.is_worst_of_several && latency.is_upper_limit { "up to " } else { "" };
    let size = numbers::level(latency.quantity, latency.level);
    let mut text = format!("had a {} of {up_to}{size}", latency.quantity.title());
    if split.has_reference
        && let Some(reference) = latency.reference
    {
        text += &format!(" instead of {}", numbers::level(latency.quantity, reference));
    }
    if latency.is_worst_of_several && !latency.is_upper_limit {
        text += &format!(" in their worst group ({})", split.name(std::slice::from_ref(latency.group)));
    }
    text
}
