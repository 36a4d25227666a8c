//! What defines a sweep besides the text of its plan, and the commands that repeat or continue it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::SweepManifest;
use crate::DEFAULT_RESULTS_DIR;
use crate::shell::{dir_option, quoted};

/// Options of `recorder sweep` by their names without dashes, each with its values as they were typed. A switch has none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Options(pub BTreeMap<String, Vec<String>>);

impl Options {
    /// Whether an option is given.
    pub fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Returns the values of an option; none if it is not given.
    pub fn get(&self, name: &str) -> &[String] {
        self.0.get(name).map_or(&[], Vec::as_slice)
    }

    /// Gives an option this value, instead of those that it had.
    pub fn set(&mut self, name: &str, value: &(impl ToString + ?Sized)) {
        self.0.insert(name.to_owned(), vec![value.to_string()]);
    }

    /// Removes these options.
    pub fn remove(&mut self, names: &[&str]) {
        self.0.retain(|name, _| !names.contains(&name.as_str()));
    }

    /// Returns each option with each of its values, beginning with the fault and its strength.
    pub fn pairs(&self) -> Vec<(&str, Option<&str>)> {
        let mut pairs = Vec::new();
        for (name, values) in &self.0 {
            pairs.extend(values.iter().map(|value| (name.as_str(), Some(value.as_str()))));
            if values.is_empty() {
                pairs.push((name.as_str(), None));
            }
        }
        pairs.sort_by_key(|(name, _)| !matches!(*name, "fault" | "value"));
        pairs
    }

    /// Returns them as the words of a command line.
    pub fn arguments(&self) -> Vec<String> {
        let words = self.pairs().into_iter().flat_map(|(name, value)| match value {
            None => vec![format!("--{name}")],
            Some(value) if value.starts_with('-') => vec![format!("--{name}={value}")],
            Some(value) => vec![format!("--{name}"), value.to_owned()],
        });
        words.collect()
    }
}

/// Where a sweep's plan came from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PlanOrigin {
    /// Neither a preset nor a file was named.
    #[default]
    Default,
    /// The preset with this name.
    Preset(String),
    /// A file, as the user named it.
    File(PathBuf),
}

/// The command line of a sweep, without passwords, and the plan that it resolves to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definition {
    /// Where [`SweepManifest::plan`] came from.
    pub origin: PlanOrigin,
    /// The options that replace keys of that plan.
    pub changes: Options,
    /// The other options: repeats, the seed, and those about this machine.
    pub options: Options,
    /// The plan with the changes, in TOML. Absent before format 15.
    pub resolved_plan: Option<String>,
}

impl Definition {
    /// Returns the arguments of `recorder` that start such a sweep in `results`.
    pub fn arguments(&self, results: &Path) -> Vec<String> {
        let mut words = vec!["sweep".to_owned()];
        match &self.origin {
            PlanOrigin::Default => {}
            PlanOrigin::Preset(name) => words.extend(["--preset".to_owned(), name.clone()]),
            PlanOrigin::File(path) => words.push(path.display().to_string()),
        }
        words.extend(self.changes.arguments());
        words.extend(self.options.arguments());
        if results != Path::new(DEFAULT_RESULTS_DIR) {
            words.extend(["--dir".to_owned(), results.display().to_string()]);
        }
        words
    }

    /// Returns the command that starts such a sweep in `results`.
    pub fn command(&self, results: &Path) -> String {
        let words: Vec<_> = self.arguments(results).iter().map(|word| quoted(word)).collect();
        format!("recorder {}", words.join(" "))
    }
}

impl SweepManifest {
    /// Returns the plan with the options that changed it, or else as it was written.
    pub fn resolved_plan(&self) -> &str {
        self.definition.as_ref().and_then(|definition| definition.resolved_plan.as_deref()).unwrap_or(&self.plan)
    }

    /// Returns the command that records the same runs in the same order, from a copy of [`Self::resolved_plan`].
    pub fn command_to_repeat(&self) -> Option<String> {
        let mut same = self.definition.clone()?;
        if same.resolved_plan.is_some() {
            same.changes = Options::default();
        } else if same.origin == PlanOrigin::Default && same.changes.contains("fault") {
            // Earlier versions changed more of the default plan than these options do in a copy.
            return None;
        }
        same.origin = PlanOrigin::File(format!("{}.toml", self.name).into());
        same.options.set("seed", &self.seed);
        same.options.set("repeat", &self.repeat);
        same.options.remove(&["until"]);
        Some(same.command(Path::new(DEFAULT_RESULTS_DIR)))
    }

    /// Returns the command that continues the sweep; `None` if only its scheduler knows that command, or if it cannot be
    /// continued.
    pub fn command_to_resume(&self, results: &Path) -> Option<String> {
        let definition = self.definition.as_ref().filter(|_| !self.is_too_old_to_resume())?;
        match (self.part, self.parts) {
            (Some(part), _) => Some(format!("{} --part {}/{}", definition.command(results), part.number, part.of)),
            (None, None) => Some(format!("recorder sweep {} --resume{}", quoted(&self.id), dir_option(results))),
            (None, Some(_)) => None,
        }
    }

    /// Whether both have the same plan, with the same changes.
    pub fn is_same_question(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|sweep| sweep.definition.as_ref().map(|definition| &definition.changes));
        self.plan == other.plan && own == others
    }

    /// Whether it lacks its resolved plan, as before format 15. Its options may mean something else now.
    pub fn is_too_old_to_resume(&self) -> bool {
        self.definition.as_ref().is_some_and(|definition| definition.resolved_plan.is_none())
    }
}
