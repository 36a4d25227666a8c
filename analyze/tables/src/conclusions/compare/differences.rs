//! Lists the differences between the manifests of runs.

use std::collections::{BTreeMap, BTreeSet};

use analyze_read::load::Listed;
use findings::design::flatten_json;
use serde_json::{Value, json};

/// A field in which the manifests of two runs, or of two sets of runs, differ.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    /// Name of the field.
    pub field: String,
    /// Its value in A; absent where A has no such field.
    pub a: Option<String>,
    /// The same in B.
    pub b: Option<String>,
}

/// Lists the fields in which two sets of runs differ, with the value that all runs of a set share, or the number of
/// values with the first four, shortened. Fields that vary in the same way in both sets, and fields that are different
/// in every run, are not listed: [`varying`] returns them.
pub fn of_sets(a: &[Listed], b: &[Listed]) -> Vec<Difference> {
    let shown = |values: &[String]| match values {
        [] => None,
        [only] => Some(only.clone()),
        several => {
            let more = if several.len() > VALUES_MAX { " | ..." } else { "" };
            let named: Vec<String> = several.iter().take(VALUES_MAX).map(|value| shortened(value)).collect();
            Some(format!("{} values: {}{more}", several.len(), named.join(" | ")))
        }
    };
    let fields = compared(a, b).into_iter().filter(|field| field.differs && !field.is_own);
    fields.map(|field| Difference { a: shown(&field.a), b: shown(&field.b), field: field.name }).collect()
}

const VALUES_MAX: usize = 4;

fn shortened(value: &str) -> String {
    const CHARS_MAX: usize = 40;
    match value.chars().count() > CHARS_MAX {
        true => format!("{}...", value.chars().take(CHARS_MAX - 3).collect::<String>()),
        false => value.to_owned(),
    }
}

/// Returns the names of the fields that vary within the sets without distinguishing one from the other.
pub fn varying(a: &[Listed], b: &[Listed]) -> Vec<String> {
    let is_it = |field: &Field| field.varies() && (!field.differs || field.is_own);
    compared(a, b).into_iter().filter(is_it).map(|field| field.name).collect()
}

/// A field with its values in each set.
struct Field {
    name: String,
    a: Vec<String>,
    b: Vec<String>,
    differs: bool,
    /// Whether it is different in every run, like a seed.
    is_own: bool,
}

impl Field {
    fn varies(&self) -> bool {
        self.a.len() > 1 || self.b.len() > 1
    }
}

fn compared(a: &[Listed], b: &[Listed]) -> Vec<Field> {
    // A missing field counts as a value of its own.
    let all = |runs: &[Listed]| runs.iter().map(fields).collect::<Vec<_>>();
    let (of_a, of_b) = (all(a), all(b));
    let names: BTreeSet<&String> = of_a.iter().chain(&of_b).flat_map(BTreeMap::keys).collect();
    let values = |runs: &[BTreeMap<String, String>], name: &str| -> BTreeSet<String> {
        runs.iter().map(|run| run.get(name).cloned().unwrap_or_default()).collect()
    };
    let field = |name: &String| {
        let (a, b) = (values(&of_a, name), values(&of_b, name));
        let is_own = a.len() > 1 && b.len() > 1 && a.len() == of_a.len() && b.len() == of_b.len();
        let differs = a != b;
        let shown = |values: BTreeSet<String>| values.into_iter().filter(|value| !value.is_empty()).collect();
        Field { name: name.clone(), differs, is_own, a: shown(a), b: shown(b) }
    };
    names.into_iter().map(field).collect()
}

fn fields(run: &Listed) -> BTreeMap<String, String> {
    let manifest = &run.manifest;
    let leader = |index: Option<usize>| index.map(|index| manifest.leader_name(index));
    let targets: Vec<&str> = manifest.fault_targets.iter().map(|&index| manifest.member_name(index)).collect();
    let whole = json!({
        "spec": manifest.spec,
        "status": manifest.status.to_string(),
        "tool_version": manifest.tool_version,
        "tool_commit": manifest.tool_commit,
        "etcd_version": manifest.cluster.etcd_version,
        "flags": flags(&manifest.cluster.flags),
        "data_file_system": manifest.cluster.data_file_system_name(),
        "earlier_runs": manifest.cluster.earlier_runs,
        "kernel": manifest.host.kernel,
        "cpu": manifest.host.cpu,
        "cores": manifest.host.cores,
        "memory_bytes": manifest.host.memory_bytes,
        "settings": manifest.host.settings,
        "container_settings": manifest.cluster.container_settings,
        "congestion_control": manifest.congestion_control(),
        "interference": findings::text::interference::describe(manifest),
        "mechanism": run.first_fault().map(|fault| &fault.mechanism),
        "fault_targets": targets,
        "target_role": run.first_fault().map(|fault| &fault.role),
        "leader_start": leader(manifest.leaders.start),
        "leader_injection": leader(manifest.leaders.injection),
        "leader_end": leader(manifest.leaders.end),
        "client_saturated": manifest.generator.as_ref().map(|generator| &generator.client_saturated),
        "warnings": manifest.warnings,
    });
    let mut fields = flatten_json(&whole);
    // A text that contains the name of its own run is no difference.
    fields.values_mut().for_each(|value| *value = value.replace(&run.run, "<run>"));
    fields
}

/// Returns the first member's flags by name, without the data directory, which is different in every run. One without a
/// value is a switch that is on.
fn flags(flags: &[String]) -> Value {
    let named = flags.iter().filter_map(|flag| flag.split_once('=').or(Some((flag, "true"))));
    named.filter(|(name, _)| *name != "--data-dir").map(|(name, value)| (name.to_owned(), Value::from(value))).collect()
}
