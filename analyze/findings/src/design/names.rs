//! Names experiments: by their label, and by what differs if the label is not unique.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::{Value, json};

use super::{Condition, Factors, Setup, group};

/// Longer values, such as an application's commands, would not fit into a name.
const VALUE_CHARS_MAX: usize = 40;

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
        let sweep = self.sweep.as_ref().map_or("no sweep".to_owned(), |sweep| format!("sweep {sweep}"));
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
            for (&run, differences) in sweep.iter().zip(differences) {
                names[run].differences = differences;
                names[run].needs_sweep = sweeps.len() > 1;
            }
        }
    }
    names
}

/// Returns for each condition a few settings that tell it from the others, such as `delay 50ms`; none if all are equal.
pub fn describe_differences<'a>(conditions: impl IntoIterator<Item = &'a Condition>) -> Vec<Vec<String>> {
    let conditions = Vec::from_iter(conditions);
    let faults = distinguish(&conditions, |a, b| a.faults == b.faults, fault_settings);
    let setups = distinguish(&conditions, |a, b| a.setup == b.setup, |condition| setup_settings(&condition.setup));
    faults.into_iter().zip(setups).map(|(faults, setup)| [faults, setup].concat()).collect()
}

/// The name and the description of each setting, the most telling one first.
type Settings = Vec<(String, String)>;

/// Describes each condition by the first settings that tell unequal ones apart, or by a number if none do.
fn distinguish(
    conditions: &[&Condition],
    are_equal: fn(&Condition, &Condition) -> bool,
    list_settings: fn(&Condition) -> Settings,
) -> Vec<Vec<String>> {
    let variants = group(0..conditions.len(), |&a, &b| are_equal(conditions[a], conditions[b]));
    let mut by_condition = vec![Vec::new(); conditions.len()];
    if variants.len() == 1 {
        return by_condition;
    }
    let settings = Vec::from_iter(variants.iter().map(|variant| list_settings(conditions[variant[0]])));
    let mut descriptions = vec![Vec::new(); variants.len()];
    for same_name in group(settings.iter().flatten().map(|(name, _)| name), PartialEq::eq) {
        let mut longer = descriptions.clone();
        for (description, settings) in longer.iter_mut().zip(&settings) {
            let setting = settings.iter().find(|(name, _)| name == same_name[0]);
            description.push(setting.map_or_else(|| format!("no {}", same_name[0]), |(_, text)| text.clone()));
        }
        if BTreeSet::from_iter(&longer).len() > BTreeSet::from_iter(&descriptions).len() {
            descriptions = longer;
        }
    }
    let is_ambiguous = BTreeSet::from_iter(&descriptions).len() < variants.len();
    for ((variant, mut description), number) in variants.into_iter().zip(descriptions).zip(1..) {
        description.extend(is_ambiguous.then(|| format!("variant {number}")));
        variant.into_iter().for_each(|index| by_condition[index].clone_from(&description));
    }
    by_condition
}

fn fault_settings(condition: &Condition) -> Settings {
    let Some(first) = condition.faults.first() else { return Vec::new() };
    let faults = Vec::from_iter(condition.faults.iter().map(|fault| fault.in_words()));
    let leading = [("fault", crate::text::enumerate(&faults, 2)), ("target", format!("on {}", first.target))];
    leading.into_iter().map(|(name, text)| (name.to_owned(), text)).chain(field_settings(&json!(first))).collect()
}

fn setup_settings(setup: &Setup) -> Settings {
    let member = setup.external_members.first();
    let mut mix = flatten_json(&json!(setup.workload.mix));
    mix.retain(|_, weight| weight != "0");
    let etcd_settings = setup.cluster.etcd.settings();
    let in_order = [
        json!({ "cluster": member.map(|member| member.address.as_str()) }),
        json!({ "mix": Vec::from_iter(mix.iter().map(|(kind, weight)| format!("{kind}={weight}"))).join(",") }),
        json!({ "rate": setup.workload.rate_per_s.map(|rate| format!("{rate:.0}/s")) }),
        json!({ "app": setup.workload.app.as_ref().map(|app| &app.name), "etcd": setup.etcd_version }),
        json!({ "with": if etcd_settings.is_empty() { "etcd's defaults" } else { &etcd_settings } }),
        json!(BTreeMap::from_iter(setup.cluster.conditions.options())),
        json!(setup.cluster),
        json!(setup.workload),
        json!({ "member": member.map(|member| &member.id), "tcp": setup.congestion_control }),
    ];
    in_order.iter().flat_map(field_settings).collect()
}

fn field_settings(fields: &Value) -> Settings {
    let mut fields = flatten_json(fields);
    fields.retain(|name, value| name == "cluster" || value.len() <= VALUE_CHARS_MAX);
    fields.into_iter().map(|(name, value)| (name.clone(), format!("{name} {value}"))).collect()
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
