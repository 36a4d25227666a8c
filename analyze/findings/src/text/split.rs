//! Says who was hurt, and how the others fared.

use std::collections::BTreeSet;

use run_folder::operation::Kind;

use super::clause::main_reason_without;
use super::headline::capitalized;
use super::{enumerate, numbers, operation_noun};
use crate::split::{GroupFindings, Split};
use crate::{Finding, Level, Quantity, Unit};

/// The most members that are named.
const MEMBERS_MAX: usize = 4;

impl Split {
    /// Names the requests that were hurt and the others, as in `puts through etcd1`.
    pub fn names(&self) -> [String; 2] {
        [self.name_hurt(), self.name_others()]
    }

    fn name_hurt(&self) -> String {
        if self.parts(&self.hurt).len() > 1 && self.parts(&self.others).len() == 1 {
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

    /// Describes the groups that were hurt. `finding` is the one of all requests that has this split.
    pub(super) fn hurt_clause(&self, finding: &Finding) -> String {
        let share = count(&self.hurt) as f64 / (count(&self.hurt) + count(&self.others)) as f64;
        let who = format!("the {} ({} of all requests)", self.name_hurt(), numbers::value(Unit::Share, share));
        let reason = finding.level.as_ref().and_then(|level| main_reason_without(level, count_failed(&self.others)));
        let why = reason.map_or(String::new(), |reason| format!(" ({reason})"));
        let latency = self.latency(&self.hurt, self.measure, "instead of").filter(|_| self.measure != Quantity::Failed);
        match (latency, failures(&self.hurt).filter(|_| self.measure != Quantity::P99)) {
            (Some(latency), Some(failures)) => format!("{who} had {latency}, and {failures}{why}"),
            (Some(latency), None) => format!("{who} had {latency}"),
            (None, failures) => format!("of {who}, {}{why}", failures.unwrap_or_default().replace(" of them", "")),
        }
    }

    /// Describes the other groups in a sentence.
    pub(super) fn others_sentence(&self) -> String {
        let who = capitalized(&format!("the {}", self.name_others()));
        let measure = if self.measure == Quantity::Failed { Quantity::Median } else { self.measure };
        let is_clear = self.has_reference
            && count_failed(&self.others) == 0
            && self.others.iter().all(|group| {
                group.get(measure).is_some_and(|finding| finding.reference.is_some())
                    && !group.findings.iter().any(|finding| finding.is_harm() || finding.is_suspect())
            });
        if let Some(latency) = self.latency(&self.others, measure, "against").filter(|_| is_clear) {
            return format!("{who} showed no harm, with {latency}.");
        }
        let has_slow_tail = self.has_reference
            && measure != Quantity::P99
            && self
                .others
                .iter()
                .filter_map(|group| group.get(Quantity::P99))
                .any(|tail| tail.is_harm() || tail.is_suspect());
        let measures = [measure].into_iter().chain(has_slow_tail.then_some(Quantity::P99));
        let latencies =
            Vec::from_iter(measures.filter_map(|measure| self.latency(&self.others, measure, "instead of")));
        let latencies = (!latencies.is_empty()).then(|| format!("had {}", latencies.join(" and ")));
        match (latencies, failures(&self.others)) {
            (Some(latencies), Some(failures)) => format!("{who} {latencies}, and {failures}."),
            (Some(latencies), None) => format!("{who} {latencies}."),
            (None, failures) => {
                format!("{who} have no known latency; {}.", failures.unwrap_or("none failed".to_owned()))
            }
        }
    }

    /// Describes a percentile of groups and of their references, as ranges if the groups differ.
    fn latency(&self, groups: &[GroupFindings], measure: Quantity, link: &str) -> Option<String> {
        let mut findings = Vec::from_iter(groups.iter().filter_map(|group| group.get(measure)));
        findings.retain(|finding| !finding.level.as_ref().is_some_and(Level::has_failed_early));
        // These timed out without the fault too, so their latency is unknown on both sides.
        findings.retain(|finding| !finding.reference.as_ref().is_some_and(Level::is_lower_bound));
        let mut titles = Vec::from_iter(findings.iter().map(|finding| finding.quantity.title()));
        titles.sort_unstable();
        titles.dedup();
        let level = range(findings.iter().filter_map(|finding| finding.level.as_ref()))?;
        let reference = range(findings.iter().filter_map(|finding| finding.reference.as_ref()));
        let reference = reference.filter(|_| self.has_reference).map(|reference| format!(" {link} {reference}"));
        Some(format!("a {} of {level}{}", titles.join(" or "), reference.unwrap_or_default()))
    }
}

fn range<'a>(mut levels: impl Iterator<Item = &'a Level> + Clone) -> Option<String> {
    let values = levels.clone().map(|level| level.value);
    let ends = (values.clone().reduce(f64::min)?, values.reduce(f64::max)?);
    let lowest = numbers::value(Unit::Ms, ends.0);
    let range = if lowest == numbers::value(Unit::Ms, ends.1) { lowest } else { numbers::range(Unit::Ms, ends) };
    Some(if levels.any(Level::is_lower_bound) { format!("at least {range}") } else { range })
}

fn count(groups: &[GroupFindings]) -> u64 {
    groups.iter().filter_map(|group| group.level(Quantity::Failed)).map(Level::count).sum()
}

fn count_failed(groups: &[GroupFindings]) -> u64 {
    groups.iter().filter_map(|group| group.level(Quantity::Failed)).map(Level::events).sum()
}

fn failures(groups: &[GroupFindings]) -> Option<String> {
    let failed = count_failed(groups);
    match failed {
        0 => None,
        _ if failed == count(groups) => Some("none of them was acknowledged".to_owned()),
        _ => Some(format!(
            "{} of them were not acknowledged",
            numbers::value(Unit::Share, failed as f64 / count(groups) as f64)
        )),
    }
}
