//! Extracts from a manifest what runs are grouped, ordered and compared by.

use std::cmp::Ordering;
use std::sync::Arc;

use run_folder::manifest::{Role, Status};
use run_folder::spec::{Backend, ClusterSpec, FaultSpec, RunSpec, Target, WorkloadSpec};
use run_folder::{FaultEvent, Manifest};
use serde_json::json;

use super::order::reading_order;

/// Everything about a run, apart from its faults, that must be equal in the runs that it is compared with.
#[derive(Debug, Clone, PartialEq)]
pub struct Setup {
    /// Clients at the fault's target count as clients at that member, so that runs without a fault can match them.
    pub workload: WorkloadSpec,
    /// The kind of cluster.
    pub cluster: ClusterSpec,
    /// As the members reported it.
    pub etcd_version: String,
    /// As measured.
    pub congestion_control: Option<String>,
    /// Identifies an external or imported cluster. Empty if the recorder started the members, or if they are unknown.
    pub external_members: Vec<ExternalMember>,
}

/// Neither field identifies a member alone: clusters from one template have equal ids, and tunnels equal addresses.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExternalMember {
    pub(super) address: String,
    /// Absent if the address leads to several members.
    pub(super) id: Option<String>,
}

impl Setup {
    fn new(manifest: &Manifest) -> Self {
        let Manifest { spec, cluster, .. } = manifest;
        // Each machine of a sweep in parts has measured its own capacity.
        let is_part = manifest.sweep.as_ref().is_some_and(|place| place.part.is_some());
        let workload = if is_part { spec.as_planned().workload_without_fault() } else { spec.workload_without_fault() };
        let mut external_members = Vec::new();
        if spec.cluster.backend == Backend::Endpoints || manifest.imported.is_some() {
            external_members.extend(cluster.members.iter().enumerate().map(|(index, member)| ExternalMember {
                address: run_folder::address::without_scheme(&member.client_url),
                id: (!cluster.shared_endpoints.contains(&index)).then(|| member.id.clone()),
            }));
            external_members.sort();
        }
        Self {
            workload,
            cluster: spec.cluster.clone(),
            etcd_version: cluster.etcd_version.clone(),
            // The runs that complete an older sweep measured it, but belong with its runs that did not.
            congestion_control: spec.cluster.congestion_control.and_then(|_| manifest.congestion_control()),
            external_members,
        }
    }
}

/// What repeats have in common, apart from their label and sweep.
#[derive(Debug, Clone, PartialEq)]
pub struct Condition {
    /// The workload and the cluster.
    pub setup: Setup,
    /// The main fault first.
    pub faults: Vec<FaultSpec>,
}

impl Condition {
    /// Whether both have the same faults, by whichever mechanisms.
    pub fn has_same_faults(&self, other: &Self) -> bool {
        let [own, others] =
            [self, other].map(|side| side.faults.iter().map(|fault| FaultSpec { mechanism: None, ..fault.clone() }));
        own.eq(others)
    }

    /// An arbitrary order that does not depend on when runs were recorded.
    pub fn order(&self, other: &Self) -> Ordering {
        if self == other { Ordering::Equal } else { self.sort_key().cmp(&other.sort_key()) }
    }

    fn sort_key(&self) -> (String, &[ExternalMember]) {
        let Setup { workload, cluster, etcd_version, congestion_control, external_members } = &self.setup;
        (json!([workload, cluster, etcd_version, congestion_control, self.faults]).to_string(), external_members)
    }
}

/// Returns the faults with the times that the user gave. Imported repeats share them, wherever their logs begin.
fn requested_faults(spec: &RunSpec, manifest: &Manifest) -> Vec<FaultSpec> {
    let lead_ms = manifest.imported.as_ref().and_then(|imported| imported.first_request_ms).unwrap_or(0);
    let mut faults: Vec<_> = spec.faults().cloned().collect();
    for fault in faults.iter_mut().filter(|fault| fault.at_ms > 0) {
        fault.at_ms = fault.at_ms.saturating_add(lead_ms);
    }
    faults
}

/// Runs of a cohort have the same baselines if this is equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BaselineKey<'a> {
    block: Option<&'a (u32, String)>,
    extension: Option<u32>,
}

/// The factors of a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Factors {
    /// The run's label; repeats share it.
    pub label: String,
    /// The label with the fault's value replaced by `#`, as in `delay#_mid`: labels of one family differ only in the
    /// value.
    pub family: String,
    /// The family that the run is listed with: the first one of its curve, after [`super::assign_sections`].
    pub section: String,
    /// Whether it was imported from a log.
    pub is_imported: bool,
    /// The fault in words, as in `delay 20ms (ramp:5s) and pause`; absent without a fault.
    pub fault: Option<String>,
    /// Whether it has a fault other than a null fault, or an unknown one.
    pub has_real_fault: bool,
    /// The first fault's severity, in the unit of its kind; absent for kinds without one.
    pub value: Option<f64>,
    /// What the members run: the version, and what the run asks of etcd; absent where it is not known.
    pub etcd: Option<String>,
    /// The purpose of the run. Outside of sweeps: a baseline without a fault, a control with a null fault.
    pub role: Role,
    /// Whether it failed: such a run is neither a reference nor part of the noise floor.
    pub is_failed: bool,
    /// The sweep of the run.
    pub sweep: Option<String>,
    /// Number of the repeat within the sweep, from 1.
    pub repeat: Option<u32>,
    /// The repeat and the machine, in a sweep whose parts were made separately: only baselines of the same block are
    /// references, because machines differ.
    pub block: Option<(u32, String)>,
    /// Only baselines of the same [extension](run_folder::manifest::SweepPlace::extension) are references.
    pub extension: Option<u32>,
    /// Its results folder or bundle as it was given, if several were.
    pub source: Option<String>,
    /// The target whose network the clients share, with `--client-at target`.
    pub client_target: Option<Target>,
    /// Its setup and faults.
    pub condition: Arc<Condition>,
}

impl Factors {
    /// Reads the factors from a manifest, and the mechanisms that were used from the run's rows of faults.
    pub fn new(manifest: &Manifest, events: &[FaultEvent]) -> Self {
        let spec = &manifest.spec.with_used_mechanisms(events);
        let label = spec.label.as_str();
        let place = manifest.sweep.as_ref();
        let is_known = manifest.knows("spec.fault");
        let family = family(label, spec.fault.as_ref());
        Self {
            label: label.to_owned(),
            section: family.clone(),
            family,
            is_imported: manifest.imported.is_some(),
            // An unknown fault is not the same as none: such a run is no baseline.
            fault: if is_known { spec.faults_in_words() } else { Some("unknown fault".to_owned()) },
            has_real_fault: !is_known || role(spec) == Role::Experiment,
            value: spec.fault.as_ref().and_then(|fault| fault.effect.severity()),
            etcd: etcd(manifest),
            role: match place {
                Some(place) => place.role,
                None if is_known => role(spec),
                None => Role::Experiment,
            },
            is_failed: matches!(manifest.status, Status::Failed { .. }),
            repeat: place.map(|place| place.repeat),
            block: place.filter(|place| place.part.is_some()).map(|place| (place.repeat, manifest.host.id.clone())),
            extension: place.and_then(|place| place.extension),
            source: None,
            client_target: manifest.spec.target_with_clients_inside().cloned(),
            condition: Arc::new(Condition { setup: Setup::new(manifest), faults: requested_faults(spec, manifest) }),
            sweep: place.map(|place| place.sweep.clone()),
        }
    }

    /// Whether both runs are of one cohort.
    pub fn is_comparable(&self, other: &Self) -> bool {
        self.sweep == other.sweep && self.condition.setup == other.condition.setup
    }

    /// Returns what the run shares with its baselines, besides the cohort.
    pub fn baseline_key(&self) -> BaselineKey<'_> {
        BaselineKey { block: self.block.as_ref(), extension: self.extension }
    }

    /// Whether both runs are of one experiment.
    pub fn is_repeat(&self, other: &Self) -> bool {
        self.sweep == other.sweep && self.extension == other.extension && self.is_repeat_across_sweeps(other)
    }

    /// Whether both runs would be of one experiment if they were of one sweep.
    pub(super) fn is_repeat_across_sweeps(&self, other: &Self) -> bool {
        self.label == other.label && self.condition == other.condition
    }

    /// Whether other runs are judged against this one, unless its samples show an election.
    pub fn can_be_reference(&self) -> bool {
        !self.is_failed && !self.has_real_fault && self.role != Role::Capacity
    }

    /// Order for reading: experiments, controls, baselines; each by [`Self::label_order`].
    pub fn reading_order(&self, other: &Self) -> Ordering {
        self.sweep.cmp(&other.sweep).then_with(|| self.order_across_sweeps(other))
    }

    /// Orders labels by their section, and within it by the fault's strength.
    pub fn label_order(&self, other: &Self) -> Ordering {
        reading_order(&self.section, &other.section)
            .then_with(|| self.value.unwrap_or(0.0).total_cmp(&other.value.unwrap_or(0.0)))
            .then_with(|| reading_order(&self.label, &other.label))
    }

    /// As [`Self::reading_order`], which keeps each sweep together, but regardless of the sweep.
    pub fn order_across_sweeps(&self, other: &Self) -> Ordering {
        const ROLES: [Role; 4] = [Role::Experiment, Role::Control, Role::Baseline, Role::Capacity];
        let [rank, other_rank] = [self, other].map(|run| ROLES.iter().position(|role| *role == run.role));
        rank.cmp(&other_rank)
            .then_with(|| self.label_order(other))
            .then_with(|| self.sweep.cmp(&other.sweep))
            .then_with(|| self.extension.cmp(&other.extension))
            .then_with(|| self.condition.order(&other.condition))
    }
}

/// Returns the version with what the run asks of etcd, as in `3.7.4 election-timeout=5000`.
fn etcd(manifest: &Manifest) -> Option<String> {
    let (version, settings) = (&manifest.cluster.etcd_version, manifest.spec.cluster.etcd.settings());
    let is_known = manifest.knows("cluster.etcd_version") && !version.is_empty();
    is_known.then(|| format!("{version} {settings}").trim_end().to_owned())
}

fn role(spec: &RunSpec) -> Role {
    if spec.fault.is_none() {
        Role::Baseline
    } else if spec.is_control() {
        Role::Control
    } else {
        Role::Experiment
    }
}

/// Returns the label with the number that is the fault's value replaced, or the unchanged label without such a number.
/// The value may be written in a thousandth or a thousand times its unit. Of several matching numbers, the one after
/// the name of the fault's kind is used.
pub(crate) fn family(label: &str, fault: Option<&FaultSpec>) -> String {
    let Some((effect, value)) = fault.and_then(|fault| Some((fault.effect, fault.effect.severity()?))) else {
        return label.to_owned();
    };
    let is_part = |c: char| c.is_ascii_digit() || c == '.';
    let is = |number: f64| (number - value).abs() <= 1e-9 * value;
    let mut best: Option<((bool, bool), usize, usize)> = None;
    let mut from = 0;
    while let Some(at) = label[from..].find(|c: char| c.is_ascii_digit()).map(|at| from + at) {
        let end = label[at..].find(|c| !is_part(c)).map_or(label.len(), |length| at + length);
        let number = label[at..end].trim_end_matches('.').parse::<f64>().unwrap_or(f64::NAN);
        let likeness = (is(number), label[..at].ends_with(effect.kind()));
        let could_be = is(number) || is(number / 1e3) || is(number * 1e3);
        if could_be && best.is_none_or(|(known, ..)| likeness > known) {
            best = Some((likeness, at, end));
        }
        from = end;
    }
    best.map_or(label.to_owned(), |(_, at, end)| format!("{}#{}", &label[..at], &label[end..]))
}

#[cfg(test)]
mod tests {
    use run_folder::spec::{Effect, Target};

    use super::*;

    #[test]
    fn labels_are_read_by_value() {
        let mut labels = ["loss5_mid", "delay100_mid", "delay20_mid", "baseline", "delay20_full", "slowleader_mid20ms"];
        labels.sort_by(|a, b| reading_order(a, b));
        let expected = ["baseline", "delay20_full", "delay20_mid", "delay100_mid", "loss5_mid", "slowleader_mid20ms"];
        assert_eq!(labels, expected);
    }

    #[test]
    fn a_family_is_the_label_without_the_value_of_its_fault() {
        let delay = |ms: u64| Effect::delay(ms * 1000);
        let loss = |loss_percent| Effect::Loss { loss_percent };
        for (label, effect, expected) in [
            ("delay20_mid", delay(20), "delay#_mid"),
            ("slowleader_mid100ms", delay(100), "slowleader_mid#ms"),
            ("loss0.5_full", loss(0.5), "loss#_full"),
            ("c128_loss5_mid", loss(5.0), "c128_loss#_mid"),
            ("delay1s_mid", delay(1000), "delay#s_mid"),
            ("rate100", Effect::Rate { bit_per_s: 100_000 }, "rate#"),
            ("load20_delay20_mid", delay(20), "load20_delay#_mid"),
            ("slow7_mid", delay(20), "slow7_mid"),
            ("null_mid", Effect::Null, "null_mid"),
        ] {
            let fault = FaultSpec::new(effect, Target::Leader);
            assert_eq!(family(label, Some(&fault)), expected);
        }
        assert_eq!(family("baseline_2", None), "baseline_2");
    }
}
