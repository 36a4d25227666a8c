//! Finds the *settings* in which experiments differ.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use run_folder::spec::{Attachment, FaultSpec, Mix, Pacing, Target};
use run_folder::units::{self, Unit};
use serde_json::json;

use super::names::flatten_json;
use super::{Condition, group, reading_order};

/// Settings that take their default from another one.
const FOLLOWERS: [(&str, &str); 8] = [
    ("concurrency", "pacing"),
    ("concurrency", "value_bytes"),
    ("filled", "mix"),
    ("keys", "value_bytes"),
    ("on_timeout.after_ms", "on_timeout.then"),
    ("rate_per_s", "load.percent"),
    ("watch_kind", "watchers"),
    ("leases.renew_ms", "leases.ttl_s"),
];
/// With more independent settings than this, labels name experiments better.
const SETTINGS_MAX: usize = 4;
/// The settings that say where the first fault is.
const PLACE_KEYS: [&str; 4] = ["target", "scope", "direction", "peer"];
/// Flags of etcd whose numbers are milliseconds.
const FLAGS_IN_MS: [&str; 2] = ["election-timeout", "heartbeat-interval"];
/// The flags that `--tls` stands for.
const TLS_FLAGS: [&str; 2] = ["auto-tls", "peer-auto-tls"];
/// Starts the key of a setting that stands for a name. No field or flag has it.
const NAME_PREFIX: &str = "name:";

/// A setting with its value. The key is a field of the spec, and ends in its unit, or is a flag of etcd.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Setting {
    pub(crate) key: String,
    /// `None` if the experiment lacks it, or has etcd's default.
    pub(crate) value: Option<String>,
}

impl Setting {
    /// Stands for the settings of a variant that is known only by its name. Both texts are printed as they are.
    pub(crate) fn from_name(heading: &str, name: &str) -> Self {
        Self { key: format!("{NAME_PREFIX}{heading}"), value: Some(name.to_owned()) }
    }

    /// Returns the heading that [`Self::from_name`] was given.
    pub(crate) fn given_heading(&self) -> Option<&str> {
        self.key.strip_prefix(NAME_PREFIX)
    }

    pub(crate) fn from_mix(mix: &Mix) -> Self {
        let weights = flatten_json(&json!(mix)).into_iter().filter(|(_, weight)| weight != "0");
        let weights: Vec<_> = weights.map(|(kind, weight)| format!("{kind}={weight}")).collect();
        Self { key: "mix".to_owned(), value: Some(weights.join(",")) }
    }

    pub(crate) fn is_place(&self) -> bool {
        PLACE_KEYS.contains(&self.key.as_str())
    }

    pub(crate) fn is_attachment(&self) -> bool {
        self.key == "attach"
    }

    pub(crate) fn is_fault_length(&self) -> bool {
        self.key == "fault_length_ms"
    }

    pub(crate) fn number(&self) -> Option<f64> {
        self.value.as_ref()?.parse().ok()
    }

    fn order(&self, other: &Self) -> Ordering {
        match (self.number(), other.number()) {
            (Some(own), Some(other)) => own.total_cmp(&other),
            _ => reading_order(self.value.as_deref().unwrap_or_default(), other.value.as_deref().unwrap_or_default()),
        }
    }
}

/// An experiment's value in one *dimension*: of one setting, or of several that change together.
pub(crate) type Choice = Vec<Setting>;

/// Returns each experiment's choices, or `None` unless a few settings alone tell the experiments apart. The place of the
/// fault comes first, and the dimension with the most values last.
pub(crate) fn find_choices(conditions: &[&Condition]) -> Option<Vec<Vec<Choice>>> {
    let faults: Vec<_> = conditions.iter().map(|condition| faults_without_settings(condition)).collect();
    let mut values: Vec<_> = conditions.iter().map(|condition| list_values(condition)).collect();
    unify_attachments(&mut values);
    let mut dimensions = find_dimensions(&values);
    if faults.iter().any(|own| *own != faults[0])
        || conditions.iter().any(|own| own.setup.external_members != conditions[0].setup.external_members)
        || !(1..=SETTINGS_MAX).contains(&dimensions.concat().len())
        || partition(&values, &dimensions.concat()).len() < conditions.len()
    {
        return None;
    }
    dimensions.sort_by_key(|keys| (!keys.contains(&"target"), partition(&values, keys).len()));
    Some(values.iter().map(|own| dimensions.iter().map(|keys| pick(own, keys)).collect()).collect())
}

type Values = BTreeMap<String, String>;

/// Clients on a slow leader and clients on a slow follower have one setting, unless others stay on a healthy leader.
fn unify_attachments(values: &mut [Values]) {
    let is_on_healthy_leader = |own: &Values| has_value(own, "attach", "leader") && !has_value(own, "target", "leader");
    if values.iter().any(|own| has_value(own, "attach", "target")) && !values.iter().any(is_on_healthy_leader) {
        for own in values.iter_mut().filter(|own| has_value(own, "attach", "leader")) {
            own.insert("attach".to_owned(), "target".to_owned());
        }
    }
}

fn has_value(values: &Values, key: &str, value: &str) -> bool {
    values.get(key).is_some_and(|own| own == value)
}

/// Orders experiments by their values, numbers by size.
pub(crate) fn choice_order(own: &[Choice], other: &[Choice]) -> Ordering {
    let pairs = own.iter().flatten().zip(other.iter().flatten());
    pairs.map(|(own, other)| own.order(other)).fold(Ordering::Equal, Ordering::then)
}

fn pick(values: &Values, keys: &[&str]) -> Vec<Setting> {
    keys.iter().map(|&key| Setting { key: key.to_owned(), value: values.get(key).cloned() }).collect()
}

/// Groups the positions of the experiments that agree in these settings.
fn partition(values: &[Values], keys: &[&str]) -> Vec<Vec<usize>> {
    group(0..values.len(), |&a, &b| keys.iter().all(|&key| values[a].get(key) == values[b].get(key)))
}

/// Returns the keys that vary, with those together that change together.
fn find_dimensions(values: &[Values]) -> Vec<Vec<&str>> {
    let keys: BTreeSet<&str> = values.iter().flat_map(Values::keys).map(String::as_str).collect();
    let varied: Vec<_> = keys.into_iter().filter(|key| is_varied(values, key)).collect();
    let independent = varied.iter().copied().filter(|key| {
        let mut leaders = FOLLOWERS.iter().filter(|(follower, _)| follower == key);
        !leaders.any(|(_, leader)| partition(values, &[leader, key]) == partition(values, &[leader]))
    });
    group(independent, |a, b| partition(values, &[a]) == partition(values, &[b]))
}

fn is_varied(values: &[Values], key: &str) -> bool {
    // The options of leases and locks are absent if their number is 0, which is no second setting.
    let is_option = ["leases.", "lock."].iter().any(|prefix| key.starts_with(prefix))
        && !["leases.count", "lock.candidates"].contains(&key);
    let given = values.iter().map(|values| values.get(key)).filter(|value| value.is_some() || !is_option);
    given.collect::<BTreeSet<_>>().len() > 1
}

/// Returns the faults without the place and the length of the first.
fn faults_without_settings(condition: &Condition) -> Vec<FaultSpec> {
    let mut faults: Vec<_> =
        condition.faults.iter().map(|fault| FaultSpec { mechanism: None, ..fault.clone() }).collect();
    if let Some(fault) = faults.first_mut() {
        let FaultSpec { effect, shape, follow_leader, at_ms, for_ms, .. } = *fault;
        let for_ms = for_ms.and(Some(0));
        *fault = FaultSpec { shape, follow_leader, at_ms, for_ms, ..FaultSpec::new(effect, Target::Leader) };
    }
    faults
}

/// Lists every field of the workload and the cluster, so that no difference is blamed on another setting.
fn list_values(Condition { setup, faults }: &Condition) -> Values {
    let workload = &setup.workload;
    let conditions = &setup.cluster.conditions;
    let mut values = flatten_json(&json!(workload));
    values.extend(flatten_json(&json!(setup.cluster)));
    let replaced = ["app.", "attachment", "client_at", "conditions.", "defaults.", "etcd.", "load.capacity", "mix."];
    values.retain(|key, _| !replaced.iter().any(|prefix| key.starts_with(prefix)));
    if workload.pacing == Pacing::Closed
        && let Some(clients) = values.remove("concurrency")
    {
        values.insert("clients".to_owned(), clients);
    }
    // In a setup, this attachment stands for any follower.
    let is_follower = workload.attachment == Attachment::Target
        && faults.first().is_none_or(|fault| matches!(fault.target, Target::Leader | Target::Member(_)));
    values.extend(flatten_json(&json!({
        "app": workload.app.as_ref().map(|app| &app.name),
        "attach": if is_follower { &Attachment::Follower } else { &workload.attachment }.to_string(),
        "client_at": workload.client_at.to_string(),
        "congestion_control": setup.congestion_control,
        "etcd": setup.etcd_version,
        "mix": Setting::from_mix(&workload.mix).value,
    })));
    if let Some(fault) = faults.first() {
        values.extend(flatten_json(&json!({
            "fault_length_ms": fault.for_ms,
            "target": fault.target.to_string(),
            "scope": fault.scope,
            "direction": fault.direction,
            "peer": fault.peer.as_ref().map(ToString::to_string),
        })));
    }
    for (option, text) in conditions.options() {
        match units::parse_in(&text, Unit::MILLISECOND) {
            Ok(ms) => values.insert(format!("{option}_ms"), ms.to_string()),
            Err(_) => values.insert(option.to_owned(), text),
        };
    }
    if let Some(leader) = &conditions.leader
        && let Some(zone) = conditions.zones.iter().find(|zone| zone.hosts.contains(leader))
    {
        values.insert("leader".to_owned(), format!("{} ({leader})", zone.name));
    }
    let etcd = &setup.cluster.etcd;
    let common = etcd.flags("");
    for member in etcd.members().chain([""]) {
        let prefix = if member.is_empty() { String::new() } else { format!("{member}'s ") };
        for (flag, value) in etcd.flags(member) {
            let unit = if FLAGS_IN_MS.contains(&flag) { "_ms" } else { "" };
            if member.is_empty() || common.get(flag) != Some(&value) {
                values.insert(format!("{prefix}{flag}{unit}"), value.to_owned());
            }
        }
    }
    let has_tls = TLS_FLAGS.iter().all(|flag| common.get(flag) == Some(&"true"));
    values.retain(|key, _| !(has_tls && TLS_FLAGS.contains(&key.as_str())));
    values.insert("tls".to_owned(), if has_tls { "on" } else { "off" }.to_owned());
    values
}
