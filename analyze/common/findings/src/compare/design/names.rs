//! Names experiments: by their label, and by what differs if the label is not unique.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use run_folder::in_words::enumerate;
use run_folder::manifest::Role;
use run_folder::spec::FaultSpec;
use serde_json::{Value, json};

use super::{Condition, Factors, group};

/// Longer values, such as an application's commands, are cut.
const VALUE_CHARS_MAX: usize = 60;

/// The name of an experiment, as in `slow (delay 50ms)`. It is unique among the runs that were named together.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExperimentName {
    /// The label of its runs.
    pub label: String,
    /// The sweep of its runs.
    pub sweep: Option<String>,
    /// How it differs from experiments of its sweep with the same label.
    differences: Vec<String>,
    /// Whether the label also occurs outside its sweep.
    needs_sweep: bool,
    /// Its folder, if that tells it from those other runs.
    source: Option<String>,
}

impl ExperimentName {
    /// Names an experiment by its label alone.
    pub fn new(factors: &Factors) -> Self {
        Self { label: factors.label.clone(), sweep: factors.sweep.clone(), ..Self::default() }
    }

    /// Returns the name for use next to a column or heading that names the sweep.
    pub fn within_sweep(&self) -> String {
        with_details(&self.label, &self.differences)
    }

    /// Returns what follows the label, without parentheses.
    pub fn details(&self) -> Option<String> {
        let sweep = self.source.clone().unwrap_or_else(|| describe_sweep(self.sweep.as_deref()));
        let details = self.differences.iter().cloned().chain(self.needs_sweep.then_some(sweep));
        details.reduce(|all, detail| format!("{all}, {detail}"))
    }
}

impl fmt::Display for ExperimentName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&with_details(&self.label, self.details().as_slice()))
    }
}

/// Appends details to a name in parentheses, if there are any.
pub fn with_details(name: &str, details: &[String]) -> String {
    if details.is_empty() { name.to_owned() } else { format!("{name} ({})", details.join(", ")) }
}

/// Returns the name of each run's experiment.
pub fn name_experiments<'a>(runs: impl IntoIterator<Item = &'a Factors>) -> Vec<ExperimentName> {
    let runs = Vec::from_iter(runs);
    let mut names = Vec::from_iter(runs.iter().copied().map(ExperimentName::new));
    for namesakes in group(0..runs.len(), |&a, &b| runs[a].label == runs[b].label) {
        let sweeps = group(namesakes, |&a, &b| runs[a].sweep == runs[b].sweep);
        for sweep in &sweeps {
            let differences = describe_differences(sweep.iter().map(|&run| &*runs[run].condition));
            let source = &runs[sweep[0]].source;
            let is_own_source =
                sweeps.iter().flatten().all(|run| (runs[*run].source == *source) == sweep.contains(run));
            let spans_extensions = sweep.iter().any(|&run| runs[run].extension != runs[sweep[0]].extension);
            for (&run, mut differences) in sweep.iter().zip(differences) {
                if spans_extensions && let Some(number) = runs[run].extension {
                    differences.push(format!("extension {number}"));
                }
                names[run].differences = differences;
                names[run].needs_sweep = sweeps.len() > 1;
                names[run].source = if is_own_source && sweeps.len() > 1 { source.clone() } else { None };
            }
        }
    }
    names
}

/// Returns for each condition a few settings that tell it from the others, such as `delay 50ms`; none if all are equal.
pub fn describe_differences<'a>(conditions: impl IntoIterator<Item = &'a Condition>) -> Vec<Vec<String>> {
    let conditions = Vec::from_iter(conditions);
    let variants = group(0..conditions.len(), |&a, &b| conditions[a] == conditions[b]);
    let mut by_condition = vec![Vec::new(); conditions.len()];
    if variants.len() > 1 {
        let settings = Vec::from_iter(variants.iter().map(|variant| list_settings(conditions[variant[0]])));
        for (index, variant) in variants.iter().enumerate() {
            let description = single_out(index, &settings);
            variant.iter().for_each(|&condition| by_condition[condition].clone_from(&description));
        }
    }
    by_condition
}

/// Says what keeps the most similar baseline among `others` from serving a run, as in `rate 200/s instead of rate 100/s`.
/// `None` if there is no baseline, or if that one differs in no setting.
pub fn describe_unused_baseline<'a>(run: &Factors, others: impl IntoIterator<Item = &'a Factors>) -> Option<String> {
    let own = list_settings(&Condition { setup: run.condition.setup.clone(), faults: Vec::new() });
    let baselines = others.into_iter().filter(|other| other.role == Role::Baseline && other.can_be_reference());
    let differences = baselines.map(|baseline| {
        let settings = list_settings(&baseline.condition);
        let keys: BTreeSet<_> = own.keys().chain(settings.keys()).collect();
        let mut differences: Vec<[String; 2]> = Vec::new();
        for key @ (_, name) in keys.into_iter().filter(|key| own.get(key) != settings.get(key)) {
            differences.push([&settings, &own].map(|side| side.get(key).cloned().unwrap_or(format!("no {name}"))));
        }
        if baseline.sweep != run.sweep {
            differences.push([baseline, run].map(|side| describe_sweep(side.sweep.as_deref())));
        }
        differences
    });
    let [theirs, ours] = differences.min_by_key(Vec::len)?.into_iter().next()?;
    Some(format!("{theirs} instead of {ours}"))
}

fn describe_sweep(sweep: Option<&str>) -> String {
    sweep.map_or("no sweep".to_owned(), |sweep| format!("sweep {sweep}"))
}

/// The description of each setting by its rank and name, the most telling one first.
type Settings = BTreeMap<(usize, String), String>;

/// Describes a variant by the first settings that rule out all others, and by its number if some remain.
fn single_out(index: usize, variants: &[Settings]) -> Vec<String> {
    let mut candidates = Vec::from_iter(variants);
    let mut description = Vec::new();
    for key @ (_, name) in BTreeSet::from_iter(variants.iter().flat_map(Settings::keys)) {
        let own = variants[index].get(key);
        if candidates.iter().any(|other| other.get(key) != own) {
            candidates.retain(|other| other.get(key) == own);
            description.push(own.cloned().unwrap_or_else(|| format!("no {name}")));
        }
    }
    description.extend((candidates.len() > 1).then(|| format!("variant {}", index + 1)));
    description
}

fn list_settings(Condition { setup, faults }: &Condition) -> Settings {
    let fault_names = Vec::from_iter(faults.iter().map(FaultSpec::in_words));
    let member = setup.external_members.first();
    let mut mix = flatten_json(&json!(setup.workload.mix));
    mix.retain(|_, weight| weight != "0");
    let etcd_settings = setup.cluster.etcd.settings();
    let in_order = [
        json!({ "fault": (!faults.is_empty()).then(|| enumerate(&fault_names, 2)) }),
        json!({ "on": faults.first().map(|fault| fault.target.to_string()) }),
        json!({ "cluster": member.map(|member| member.address.as_str()) }),
        json!({ "mix": Vec::from_iter(mix.iter().map(|(kind, weight)| format!("{kind}={weight}"))).join(",") }),
        json!({ "keys": if setup.workload.filled { "filled" } else { "not filled" } }),
        json!({ "rate": setup.workload.rate_per_s.map(|rate| format!("{rate:.0}/s")) }),
        json!({ "app": setup.workload.app.as_ref().map(|app| &app.name), "etcd": setup.etcd_version }),
        json!({ "with": if etcd_settings.is_empty() { "etcd's defaults" } else { &etcd_settings } }),
        json!(BTreeMap::from_iter(setup.cluster.conditions.options())),
        json!(faults.first()),
        json!({ "loopback": setup.cluster.loopback }),
        json!(setup.cluster),
        json!({ "app values": setup.workload.app.as_deref().and_then(run_folder::secrets::fingerprint) }),
        json!(setup.workload),
        json!({ "member": member.map(|member| &member.id), "tcp": setup.congestion_control }),
    ];
    let mut settings = Settings::new();
    for (rank, fields) in in_order.iter().enumerate() {
        for (name, value) in flatten_json(fields) {
            let value = value
                .char_indices()
                .nth(VALUE_CHARS_MAX)
                .map_or(value.clone(), |(end, _)| format!("{}...", &value[..end]));
            let description = if name == "fault" { value } else { format!("{name} {value}") };
            settings.insert((rank, name), description);
        }
    }
    settings
}

/// Returns the leaves of a JSON object as text, with their names joined by dots. Lists are leaves, and nulls are omitted.
pub fn flatten_json(object: &Value) -> BTreeMap<String, String> {
    let mut leaves = BTreeMap::new();
    for (name, value) in object.as_object().into_iter().flatten() {
        if value.is_object() {
            leaves.extend(flatten_json(value).into_iter().map(|(leaf, text)| (format!("{name}.{leaf}"), text)));
        } else if !value.is_null() {
            leaves.insert(name.clone(), leaf_text(value));
        }
    }
    leaves
}

fn leaf_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(values) => Vec::from_iter(values.iter().map(leaf_text)).join("; "),
        other => other.to_string(),
    }
}
