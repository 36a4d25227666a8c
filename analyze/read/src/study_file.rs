//! Reads and writes `study.toml`, which holds an author's decisions about the runs of a results folder.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use serde::{Deserialize, Serialize};
use toml::{Spanned, Value};

use crate::Result;
use crate::names::sort_by_likeness;
use crate::toml_file::{self, Mistake};

/// The file's name in a results folder.
pub const STUDY_FILE: &str = "study.toml";

/// A longer name would not fit a legend.
const NAME_CHARS_MAX: usize = 100;

/// The decisions. Keys are names of runs, labels, or ids of sweeps.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Decisions {
    /// The title of reports and bundles.
    pub title: Option<String>,
    /// A remark on all runs.
    pub note: Option<String>,
    /// The reason for each exclusion.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub exclude: BTreeMap<String, String>,
    /// What labels and sweeps are called in text.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub names: BTreeMap<String, String>,
    /// Remarks on some runs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub notes: BTreeMap<String, String>,
    /// What a bundle was made without, on purpose.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub omitted: Vec<RunKeys>,
}

/// Identifies a run, or without `run` all runs of a label in a sweep.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunKeys {
    /// Its name.
    pub run: Option<String>,
    /// Its label.
    pub label: String,
    /// The id of its sweep.
    pub sweep: Option<String>,
    /// Its number in that sweep.
    pub number: Option<usize>,
}

impl RunKeys {
    /// Returns the keys that refer to it, the most exact one first.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.run.iter().chain([&self.label]).chain(&self.sweep).map(String::as_str)
    }

    pub(crate) fn has_key(&self, key: &str) -> bool {
        self.keys().any(|own| own == key)
    }
}

impl Decisions {
    /// Returns the reason why a run is excluded, if it is.
    pub(crate) fn find_exclusion(&self, run: &RunKeys) -> Option<&str> {
        run.keys().find_map(|key| self.exclude.get(key)).map(String::as_str)
    }

    /// Returns the text of the file.
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("all values are texts and small numbers")
    }
}

/// The decisions about one results folder.
#[derive(Debug, Clone, Default)]
pub(crate) struct StudyFile {
    /// The results folder.
    pub(crate) dir: PathBuf,
    /// Empty if the folder has no such file.
    pub(crate) decisions: Decisions,
    text: String,
    /// In the order of the text.
    references: Vec<Reference>,
}

/// A key that must refer to runs.
#[derive(Debug, Clone)]
struct Reference {
    key: String,
    section: Section,
    at: Range<usize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Section {
    Exclude,
    Names,
    Notes,
}

type Entries = BTreeMap<Spanned<String>, Value>;

/// The structure of the file.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Document {
    title: Option<String>,
    note: Option<String>,
    exclude: Entries,
    names: Entries,
    notes: Entries,
    omitted: Vec<RunKeys>,
}

impl StudyFile {
    /// Reads the file of a results folder, if it has one.
    pub(crate) fn read(dir: &Path) -> Result<Self> {
        let path = dir.join(STUDY_FILE);
        if !path.is_symlink() && !path.exists() {
            return Ok(Self { dir: dir.to_owned(), ..Self::default() });
        }
        let text = toml_file::read(&path, "the decisions")?;
        let file = Self::parse(&text).map_err(|mistake| mistake.in_file(&path, &text))?;
        Ok(Self { dir: dir.to_owned(), text, ..file })
    }

    fn parse(text: &str) -> Result<Self, Mistake> {
        let document: Document = toml_file::parse(text)?;
        let mut file = Self::default();
        file.decisions.title = document.title.map(|title| to_one_line(&title)).filter(|title| !title.is_empty());
        file.decisions.note = document.note.map(|note| to_one_line(&note)).filter(|note| !note.is_empty());
        file.decisions.omitted = document.omitted;
        for RunKeys { run, label, sweep, .. } in &mut file.decisions.omitted {
            for text in run.iter_mut().chain([label]).chain(sweep) {
                *text = to_one_line(text);
            }
        }
        let sections =
            [(Section::Exclude, document.exclude), (Section::Names, document.names), (Section::Notes, document.notes)];
        for (section, entries) in sections {
            for (key, value) in entries {
                let at = key.span();
                file.add(Reference { key: key.into_inner(), section, at }, value)?;
            }
        }
        file.references.sort_by_key(|reference| reference.at.start);
        Ok(file)
    }

    fn add(&mut self, reference: Reference, value: Value) -> Result<(), Mistake> {
        let Reference { key, section, at } = reference.clone();
        let text = match value {
            Value::String(text) => to_one_line(&text),
            // TOML splits a key such as `loss0.5_mid` at its dot.
            Value::Table(parts) if !parts.is_empty() => {
                return parts.into_iter().try_for_each(|(part, value)| {
                    self.add(Reference { key: format!("{key}.{part}"), ..reference.clone() }, value)
                });
            }
            _ => String::new(),
        };
        let (texts, content) = match section {
            Section::Exclude => (&mut self.decisions.exclude, "the reason"),
            Section::Names => (&mut self.decisions.names, "the name"),
            Section::Notes => (&mut self.decisions.notes, "the note"),
        };
        if text.is_empty() {
            return Err(Mistake::new(at, format!("{key:?} has no text\nhint: write {content} after =, in quotes")));
        }
        if section == Section::Names && text.chars().count() > NAME_CHARS_MAX {
            let problem = format!("the name has over {NAME_CHARS_MAX} characters\nhint: move the details to [notes]");
            return Err(Mistake::new(at, problem));
        }
        texts.insert(key, text);
        self.references.push(reference);
        Ok(())
    }

    /// Refuses a key that refers to none of these runs, because a typo would keep a run in the results.
    pub(crate) fn check_keys(&self, runs: &[RunKeys]) -> Result<()> {
        for Reference { key, section, at } in &self.references {
            let is_name = *section == Section::Names;
            let keys = runs.iter().flat_map(|run| run.keys().skip(usize::from(is_name && run.run.is_some())));
            let mut known: Vec<&str> = keys.collect();
            if known.contains(&key.as_str()) {
                continue;
            }
            sort_by_likeness(&mut known, key);
            let kinds = if is_name { "label or sweep" } else { "run, label or sweep" };
            let hint = match known.first() {
                _ if ["title", "note"].contains(&key.as_str()) => "move this line above the first [section]".to_owned(),
                Some(nearest) => format!("the nearest name is {nearest}"),
                None => "the folder has no runs".to_owned(),
            };
            let mistake = Mistake::new(at.clone(), format!("{key:?} is no {kinds} of this folder\nhint: {hint}"));
            return Err(mistake.in_file(&self.dir.join(STUDY_FILE), &self.text));
        }
        Ok(())
    }

    /// Whether any key must refer to runs.
    pub(crate) fn has_keys(&self) -> bool {
        !self.references.is_empty()
    }
}

/// The file of a bundle comes from someone else, so control characters must not reach a terminal.
fn to_one_line(text: &str) -> String {
    text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty()).join(" ")
}

#[cfg(test)]
mod tests {
    use proptest::collection::btree_map;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn texts() -> impl Strategy<Value = BTreeMap<String, String>> {
        btree_map("[a-z0-9_.+=,-]{1,12}", "[!-~äß€]{1,8}( [!-~]{1,8})?", 0..4)
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn written_decisions_are_read_back(exclude in texts(), names in texts(), notes in texts()) {
            let omitted = vec![RunKeys { run: None, label: "a".to_owned(), sweep: Some("b".to_owned()), number: None }];
            let decisions = Decisions { title: names.values().next().cloned(), note: None, exclude, names, notes, omitted };
            prop_assert_eq!(StudyFile::parse(&decisions.to_toml()).unwrap().decisions, decisions);
        }

        #[test]
        fn any_text_is_parsed_or_has_a_position(text in r#"(\[(exclude|names|ä)\]\n|[a-zä.]{1,4} ?=|"[a-z ]*"|[\[\]{}\n1])*"#) {
            if let Err(mistake) = StudyFile::parse(&text) {
                prop_assert!(mistake.in_file(Path::new("f"), &text).to_string().starts_with("f:"));
            }
        }
    }

    #[test]
    fn label_with_a_dot_needs_no_quotes() {
        let file = StudyFile::parse("[names]\r\nloss0.5_mid = 'a'\r\nloss0.1_mid = \"b\\n\\u001bc\"").unwrap();
        let names: Vec<_> = file.decisions.names.iter().map(|(key, name)| format!("{key}={name}")).collect();
        assert_eq!(names, ["loss0.1_mid=b c", "loss0.5_mid=a"]);
    }
}
