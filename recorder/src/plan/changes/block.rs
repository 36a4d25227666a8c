//! Reads and replaces the keys of a block, and keeps its label unique.

use clap::ValueEnum;
use itertools::Itertools;
use recorder_system::error::OptionError;
use run_folder::manifest::Role;
use run_folder::spec::{FaultKind, Target};

use super::Result;
use crate::plan::file::{Block, Combine, Factor};
use crate::plan::sweep::number_for_label;

impl Block {
    pub(super) fn values(&self, key: &str) -> Vec<&str> {
        let values = self.factors.iter().filter(|factor| factor.name == key).flat_map(|factor| &factor.values);
        values.map(|value| value.text.as_str()).collect()
    }

    /// Unknown kinds are reported when the block is planned.
    pub(super) fn fault_kinds(&self) -> Vec<FaultKind> {
        let kinds = self.values("fault").into_iter().filter_map(|text| FaultKind::from_str(text, false).ok());
        kinds.filter(|kind| *kind != FaultKind::None).collect()
    }

    pub(super) fn has_experimental_fault(&self) -> bool {
        self.role == Role::Experiment && !self.fault_kinds().is_empty()
    }

    /// Returns its only target if the label has it as a fixed word.
    pub(super) fn target_in_label(&self) -> Option<Target> {
        let target = match self.values("target")[..] {
            ["leader"] => Target::Leader,
            [] | ["follower"] => Target::Follower,
            _ => return None,
        };
        self.label.text.contains(&target.to_string()).then_some(target)
    }

    /// Replaces the values of a key. The label gets a placeholder if there are several.
    pub(super) fn set(&mut self, key: &str, values: &[impl ToString]) -> Result<()> {
        let texts: Vec<_> = values.iter().map(ToString::to_string).unique().collect();
        if self.combine == Combine::Zip && (texts.len() > 1 || self.values(key).len() > 1) {
            let cause = format!("the block at line {} pairs its lists with combine = \"zip\"", self.line);
            return Err(OptionError::invalid(&format!("--{key}"), cause).into());
        }
        if key == "value" && !texts.iter().map(|text| number_for_label(text)).all_unique() {
            // 1mbit and 1gbit differ only in their units.
            self.label.text = self.label.text.replace("{value.number}", "{value}");
        }
        let has_placeholder = ['}', '.'].iter().any(|end| self.label.text.contains(&format!("{{{key}{end}")));
        let typed = Factor::typed(key, texts);
        if typed.values.len() > 1 && !has_placeholder {
            let speaks_for_itself = matches!(key, "value" | "target");
            self.label.text += "_";
            self.label.text += &if speaks_for_itself { format!("{{{key}}}") } else { typed.placeholder_with_name() };
        }
        match self.factors.iter_mut().find(|factor| factor.name == key) {
            Some(factor) => *factor = typed,
            None => self.factors.push(typed),
        }
        Ok(())
    }

    /// Removes a key, and its placeholders from the label.
    pub(super) fn remove(&mut self, key: &str) {
        self.factors.retain(|factor| factor.name != key);
        let label = &mut self.label.text;
        for placeholder in [format!("{{{key}}}"), format!("{{{key}.number}}")] {
            *label = label.replace(&format!("_{placeholder}"), "").replace(&placeholder, "");
        }
    }
}
