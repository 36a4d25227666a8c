//! The options that select runs: a folder, label patterns and a sweep.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use run_folder::operation::Kind;
use run_folder::shell::{dir_option, quoted};
use wildmatch::WildMatch;

use crate::names::sort_by_likeness;
use crate::{Error, Message};

/// A glob over labels: `*` matches any text, `?` one character, everything else itself.
#[derive(Debug, Clone, PartialEq)]
pub struct Pattern {
    glob: WildMatch,
    text: String,
}

impl Pattern {
    /// Whether the whole label matches.
    pub fn matches(&self, label: &str) -> bool {
        self.glob.matches(label)
    }

    /// Whether any of a run's labels matches.
    pub fn matches_any(&self, labels: &[String]) -> bool {
        labels.iter().any(|label| self.matches(label))
    }

    /// Returns the pattern that matches `loss5_mid_leader` instead of `loss5_mid`: a sweep appends what it varies to the
    /// labels that end in a window. It keeps the text that was typed.
    pub fn for_variants(&self) -> Option<Self> {
        let ends_in_window = ["_mid", "_full"].iter().any(|window| self.text.ends_with(window));
        ends_in_window.then(|| Self { glob: WildMatch::new(&format!("{}_*", self.text)), text: self.text.clone() })
    }

    /// The pattern as typed.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl FromStr for Pattern {
    type Err = String;

    /// Refuses characters that no label can contain, because such a pattern would silently match nothing.
    fn from_str(text: &str) -> std::result::Result<Self, String> {
        // cmd.exe passes single quotes on to the program.
        let text = text.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')).unwrap_or(text);
        let never = text.chars().find(|c| !(c.is_ascii_alphanumeric() || "_-+=,.*?".contains(*c)));
        match never {
            Some(c) => Err(format!(
                "labels cannot contain {c:?}\nhint: use letters, digits, _ - + = , . and the wildcards * and ?"
            )),
            None if text.is_empty() => Err("the pattern is empty\nhint: omit it to select all runs".to_owned()),
            None => Ok(Self { glob: WildMatch::new(text), text: text.to_owned() }),
        }
    }
}

/// Selects runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Selection {
    /// A results folder, a run folder or a bundle.
    pub dir: PathBuf,
    /// More results folders or bundles, which are read as if their runs were in `dir`.
    pub other_dirs: Vec<PathBuf>,
    /// How the user wrote these paths, where they have been resolved or unpacked since.
    pub given_paths: BTreeMap<PathBuf, PathBuf>,
    /// Names of runs; empty for all runs.
    pub names: BTreeSet<String>,
    /// One entry for each filter that chose `names`, with the labels that it lets pass. A filter sees only recorded runs,
    /// so these decide which missing runs belong to the selection.
    pub filters: Vec<Vec<Pattern>>,
    /// Runs outside `names` whose tables are damaged. Like failed runs, they count as missing where `names` implies them.
    pub damaged: BTreeSet<String>,
    /// Patterns of labels; empty for all labels.
    pub patterns: Vec<Pattern>,
    /// The sweep; `None` for all runs.
    pub sweep: Option<SweepChoice>,
    /// Whether to include failed runs whose files are complete.
    pub include_failed: bool,
    /// The kind of operation; `None` for all kinds of the mix.
    pub of_kind: Option<Kind>,
}

/// Parses a kind of operation.
///
/// # Errors
/// The kinds that there are.
pub fn parse_kind(text: &str) -> std::result::Result<Kind, String> {
    let known = || Kind::ALL.iter().map(|kind| kind.as_str()).collect::<Vec<_>>().join(", ");
    Kind::named(text).ok_or_else(|| format!("unknown operation kind\nhint: use one of {}", known()))
}

impl Selection {
    /// Selects all runs of a results folder or a bundle, or the one run of a run folder, without failed ones.
    pub fn of(dir: impl Into<PathBuf>) -> Self {
        Self {
            dir: dir.into(),
            other_dirs: Vec::new(),
            given_paths: BTreeMap::new(),
            names: BTreeSet::new(),
            filters: Vec::new(),
            damaged: BTreeSet::new(),
            patterns: Vec::new(),
            sweep: None,
            include_failed: false,
            of_kind: None,
        }
    }

    /// Returns the folders and bundles as the user named them; none if there is only one.
    pub fn sources(&self) -> Vec<String> {
        if self.other_dirs.is_empty() {
            return Vec::new();
        }
        let dirs = [&self.dir].into_iter().chain(&self.other_dirs);
        dirs.map(|dir| self.given_paths.get(dir).unwrap_or(dir).display().to_string()).collect()
    }

    /// Returns the selection as options for a shell, without the names of runs and the other folders.
    pub fn options(&self, dir: &str) -> String {
        let mut options = Vec::from_iter(self.sweep.as_ref().map(|sweep| match sweep {
            SweepChoice::Latest => "--sweep latest".to_owned(),
            SweepChoice::Id(id) => format!("--sweep {}", quoted(id)),
        }));
        options.extend(self.patterns.iter().map(|pattern| format!("--pattern '{}'", pattern.as_str())));
        options.extend(self.include_failed.then(|| "--include-failed".to_owned()));
        options.extend(self.of_kind.map(|kind| format!("--of {kind}")));
        options.push(format!("--dir {}", quoted(dir)));
        options.join(" ")
    }

    /// Returns a command of `analyze` on the same folder, in backticks, for a hint.
    pub fn suggest(&self, command: &str) -> String {
        format!("`analyze {command}{}`", dir_option(&self.dir))
    }

    /// Whether the patterns select a run with these labels.
    pub(crate) fn has_label(&self, labels: &[String]) -> bool {
        self.patterns.is_empty() || self.patterns.iter().any(|pattern| pattern.matches_any(labels))
    }

    /// Describes the selected labels; `None` when all are selected.
    pub fn labels(&self) -> Option<String> {
        const NAMED_MAX: usize = 6;
        if self.names.is_empty() {
            let patterns: Vec<&str> = self.patterns.iter().map(Pattern::as_str).collect();
            return (!patterns.is_empty()).then(|| format!("labels {}", patterns.join(", ")));
        }
        // A run's name consists of its date, its time and its label.
        let labels: BTreeSet<&str> = self.names.iter().filter_map(|name| name.splitn(3, '_').nth(2)).collect();
        Some(match labels.len() {
            ..=NAMED_MAX => format!("labels {}", labels.into_iter().collect::<Vec<_>>().join(", ")),
            count => format!("{} runs of {count} labels", self.names.len()),
        })
    }
}

/// Which sweep of a results folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SweepChoice {
    /// The one that began last.
    Latest,
    /// The one with this id.
    Id(String),
}

impl FromStr for SweepChoice {
    type Err = !;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        Ok(if text == "latest" { Self::Latest } else { Self::Id(text.to_owned()) })
    }
}

const NEAR_MISSES: usize = 5;

/// Returns the error for a pattern that matches none of `labels`. `origin` says where it was written.
pub fn no_match(origin: Message, pattern: &Pattern, mut labels: Vec<&str>, dir: &Path) -> Error {
    labels.sort_unstable();
    labels.dedup();
    let count = labels.len();
    sort_by_likeness(&mut labels, &pattern.as_str().replace(['*', '?'], ""));
    labels.truncate(NEAR_MISSES);
    let more = if count > labels.len() {
        // Python shows this too, so it names no option.
        format!(" ({count} labels in total; see `analyze list {}`)", quoted(&dir.to_string_lossy()))
    } else {
        String::new()
    };
    let text = pattern.as_str();
    let mistake = if Path::new(text).exists() {
        format!("\nhint: {text} is a path; put a pattern in quotes, so that the shell does not expand it")
    } else if text.contains(',') {
        "\nhint: pass each pattern separately, not joined by commas".to_owned()
    } else if text.contains(".*") {
        format!("\nhint: patterns are not regular expressions; use '{}'", text.replace(".*", "*"))
    } else if labels.iter().any(|label| label.contains(text)) {
        format!("\nhint: a pattern must match the whole label, as '*{text}*' does")
    } else {
        String::new()
    };
    Error::nothing(
        origin
            + format!(
                " {text:?} matches no label in {}{mistake}\nhint: the closest labels are {}{more}",
                dir.display(),
                labels.join(", ")
            ),
    )
}
