//! Writes a plan as TOML, after options have changed it.

use itertools::Itertools;
use run_folder::manifest::Role;
use toml_writer::{ToTomlKey, ToTomlValue, TomlStringBuilder};

use super::{Combine, Factor, PlanFile};

impl PlanFile {
    /// Returns a text that is parsed to the same runs.
    pub(crate) fn to_toml(&self) -> String {
        let mut lines = Vec::new();
        lines.extend(self.repeat.map(|repeat| format!("repeat = {repeat}")));
        lines.extend(self.seed.map(|seed| format!("seed = {seed}")));
        lines.extend(self.baselines.map(|baselines| format!("baselines = {baselines}")));
        if !self.shuffle {
            lines.push("shuffle = false".to_owned());
        }
        if !self.hosts.is_empty() {
            lines.push(format!("hosts = [{}]", self.hosts.iter().map(|host| quoted(host)).join(", ")));
        }
        lines.push("\n[run]".to_owned());
        lines.extend(self.common.iter().map(assignment));
        for factors in &self.etcd {
            lines.push("\n[[etcd]]".to_owned());
            lines.extend(factors.iter().map(assignment));
        }
        for block in &self.blocks {
            lines.push(if block.role == Role::Control { "\n[[control]]" } else { "\n[[experiment]]" }.to_owned());
            lines.push(format!("label = {}", quoted(&block.label.text)));
            if block.combine == Combine::Zip {
                lines.push("combine = \"zip\"".to_owned());
            }
            lines.extend(block.factors.iter().map(assignment));
        }
        lines.join("\n").trim_start().to_owned()
    }
}

fn assignment(Factor { name, values }: &Factor) -> String {
    let key = name.to_toml_key();
    let texts = values.iter().map(|value| quoted(&value.text)).join(", ");
    if values.len() == 1 { format!("{key} = {texts}") } else { format!("{key} = [{texts}]") }
}

fn quoted(text: &str) -> String {
    TomlStringBuilder::new(text).as_basic().to_toml_value()
}
