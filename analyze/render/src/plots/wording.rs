//! The names and axis labels that a user chose for a figure.

use std::collections::HashMap;
use std::str::FromStr;
use std::sync::{Arc, Mutex, MutexGuard};

use analyze_read::{Error, Message, Names, OptionName, Result};
use findings::text::enumerate;

use super::counted;

/// The most names that an error lists.
const LISTED_MAX: usize = 40;

/// A new name for a legend entry, a panel or an axis.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rename {
    /// The text that is drawn by default, or the label of the runs.
    pub old: String,
    /// An empty one removes the text.
    pub new: String,
}

impl FromStr for Rename {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.match_indices('=').find(|&(index, _)| !text[..index].ends_with('\\')) {
            Some((index @ 1.., _)) => {
                Ok(Self { old: text[..index].replace("\\=", "="), new: text[index + 1..].to_owned() })
            }
            _ => Err("expected OLD=NEW, such as \"baseline=no fault\"".to_owned()),
        }
    }
}

/// The default texts that a plot has, in the order of drawing.
#[derive(Debug, Default)]
struct DefaultTexts {
    names: Vec<String>,
    x_labels: Vec<String>,
    y_labels: Vec<String>,
}

/// Replaces texts, and notes which ones a plot has, so that a replacement without effect can be refused.
#[derive(Debug, Clone, Default)]
pub struct Wording {
    renames: Vec<Rename>,
    x_labels: Vec<String>,
    y_labels: Vec<String>,
    /// What the author calls labels and sweeps, unless they are renamed.
    pub(super) names: Names,
    /// Readable forms of generated labels, which may be part of a longer text.
    pub(super) generated_labels: Vec<Rename>,
    /// In a report, the anchor of each experiment, by its name and by the names of its runs.
    pub(crate) anchors: Arc<HashMap<String, String>>,
    /// Leaves out the words under the pointer, which are most of a large picture.
    pub(crate) omits_hints: bool,
    /// Shared by all copies of a figure.
    defaults: Arc<Mutex<DefaultTexts>>,
}

impl Wording {
    /// Collects what the options gave.
    pub fn new(renames: Vec<Rename>, x_labels: Vec<String>, y_labels: Vec<String>) -> Self {
        Self { renames, x_labels, y_labels, ..Self::default() }
    }

    fn defaults(&self) -> MutexGuard<'_, DefaultTexts> {
        self.defaults.lock().expect("nothing panics with the lock")
    }

    /// Returns the user's name for something that has these default names. The first one with a new name counts.
    pub(super) fn find(&self, names: &[&str]) -> Option<String> {
        let mut found = None;
        for name in
            names.iter().filter(|name| !name.is_empty()).flat_map(|&name| [self.readable(name), name.to_owned()])
        {
            insert(&mut self.defaults().names, &name);
            found = found.or(self.renames.iter().rfind(|rename| rename.old == name));
        }
        let by_author = names.iter().find_map(|name| self.names.get(name));
        found.map(|rename| rename.new.as_str()).or(by_author).map(str::to_owned)
    }

    /// Returns the text of a legend entry or of a panel's title.
    pub(super) fn name(&self, default: &str) -> String {
        self.find(&[default]).unwrap_or_else(|| self.readable(default))
    }

    pub(super) fn readable(&self, text: &str) -> String {
        let text = self.names.apply(text);
        let labels = self.generated_labels.iter().filter(|label| text.contains(&label.old));
        labels.max_by_key(|label| label.old.len()).map_or(text.clone(), |label| text.replace(&label.old, &label.new))
    }

    pub(super) fn x_label(&self, default: &str) -> String {
        let index = insert(&mut self.defaults().x_labels, default);
        self.x_labels.get(index).cloned().unwrap_or_else(|| self.name(default))
    }

    pub(super) fn y_label(&self, default: &str) -> String {
        let index = insert(&mut self.defaults().y_labels, default);
        self.y_labels.get(index).cloned().unwrap_or_else(|| self.name(default))
    }

    /// Fails unless everything that was given has its place in the finished plot.
    pub fn check_used(&self) -> Result<()> {
        let defaults = self.defaults();
        check_label_count(OptionName::XLabel, &self.x_labels, &defaults.x_labels)?;
        check_label_count(OptionName::YLabel, &self.y_labels, &defaults.y_labels)?;
        if let Some(Rename { old, .. }) = self.renames.iter().find(|rename| !defaults.names.contains(&rename.old)) {
            let problem = format!(": the plot has no legend entry, panel or axis named {old:?}");
            return Err(Error::usage(OptionName::Rename + problem + "\nhint: it has " + quote(&defaults.names)));
        }
        Ok(())
    }
}

/// Adds a text unless it is known, and returns its index.
fn insert(texts: &mut Vec<String>, text: &str) -> usize {
    texts.iter().position(|known| known == text).unwrap_or_else(|| {
        texts.push(text.to_owned());
        texts.len() - 1
    })
}

fn check_label_count(option: OptionName, given: &[String], defaults: &[String]) -> Result<()> {
    if given.is_empty() || given.len() == defaults.len() {
        return Ok(());
    }
    let problem = if defaults.is_empty() {
        Message::from(": the plot has no such label\nhint: change its other texts with ")
    } else {
        Message::from(format!(": got {}, but the plot has {}", counted(given.len(), "label"), quote(defaults)))
            + "\nhint: give one for each, in this order, or change a single one with "
    };
    Err(Error::usage(option + problem + OptionName::Rename))
}

fn quote(texts: &[String]) -> String {
    enumerate(&texts.iter().map(|text| format!("{text:?}")).collect::<Vec<_>>(), LISTED_MAX)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(102), ..Default::default() })]

        #[test]
        fn both_names_may_contain_equals_signs(old in "[a=é ]{1,6}", new in "[a=é\\\\ ]{0,6}") {
            let escaped = old.replace('=', "\\=");
            prop_assert!(escaped.parse::<Rename>().is_err());
            prop_assert_eq!(format!("{escaped}={new}").parse(), Ok(Rename { old, new }));
        }
    }
}
