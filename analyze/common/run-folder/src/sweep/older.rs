//! Reads the definition of a sweep from a manifest before format 15, which had a field for each option.

use serde_json::{Map, Value};

use super::{Definition, Options, PlanOrigin, SweepManifest};

/// The options that change the plan. All in `asked.changes` do.
const CHANGES: [&str; 4] = ["duration", "etcd-flag", "tls", "users"];

/// Returns the definition in the JSON of `sweep`; `None` for a search, `tune` or `torture`, whose plan has only comments.
pub(super) fn read_definition(sweep: &SweepManifest, json: &Value) -> Option<Definition> {
    sweep.plan.lines().find(|line| !line.is_empty() && !line.starts_with('#'))?;
    let plan = &json["options"]["plan"];
    let origin = match (plan.as_str(), plan["file"].as_str()) {
        (Some("default"), _) => PlanOrigin::Default,
        (Some(_), _) => PlanOrigin::Preset(sweep.name.to_string()),
        (None, Some(path)) => PlanOrigin::File(path.into()),
        (None, None) => PlanOrigin::File(format!("{}.toml", sweep.name).into()),
    };
    let mut changes = Options::default();
    let mut options = Options::default();
    let asked = &json["asked"];
    for (name, value) in fields(&asked["changes"]).chain(fields(&asked["changes"]["settings"])) {
        add(&mut changes, name, value);
    }
    let top_level = fields(json).filter(|(name, _)| ["until", "reuse_cluster"].contains(&name.as_str()));
    for (field, value) in fields(asked).chain(fields(&json["options"])).chain(top_level) {
        let name = match field.as_str() {
            "changes" | "plan" | "are_inferred" => continue,
            "etcd_flags" => "etcd-flag".to_owned(),
            "quota_bytes" => "quota".to_owned(),
            field => field.replace('_', "-"),
        };
        add(if CHANGES.contains(&name.as_str()) { &mut changes } else { &mut options }, &name, value);
    }
    Some(Definition { origin, changes, options, resolved_plan: None })
}

fn fields(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flat_map(Map::iter)
}

/// Adds an option as it would be typed.
fn add(options: &mut Options, name: &str, value: &Value) {
    let mut texts = match value {
        Value::Null | Value::Bool(false) => return,
        Value::Array(values) if values.is_empty() => return,
        _ if name == "settings" => return,
        Value::Bool(true) => Vec::new(),
        Value::Array(values) => values.iter().map(|value| to_text(name, value)).collect(),
        value => vec![to_text(name, value)],
    };
    if ["fault", "target", "rate", "concurrency", "hosts"].contains(&name) {
        texts = vec![texts.join(",")];
    }
    options.0.entry(name.to_owned()).or_default().extend(texts);
}

fn to_text(name: &str, value: &Value) -> String {
    match (name, value) {
        ("fault" | "target", Value::String(word)) => word.replace('_', "-"),
        (_, Value::String(text)) => text.clone(),
        ("cluster", _) => format!("docker:{}", to_text("", &value["named_docker"])),
        ("target", _) => to_text("", &value["member"]),
        ("quota", _) => format!("{value}B"),
        _ => value.to_string().trim_end_matches(".0").to_owned(),
    }
}
