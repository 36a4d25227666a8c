//! Selects runs by label patterns and sweeps, and finds the runs that they are compared with.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::Args;
use run_folder::manifest::Role;
use run_folder::operation::Kind;
use run_folder::shell::quoted;
use run_folder::{RunFolder, Status};
use wildmatch::WildMatch;

use super::{CapacityRuns, Run, Terms, open};
use crate::load::Factors;
use crate::{Error, Message, Messages, OptionName, Result, bundle};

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

    /// The pattern as typed.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl FromStr for Pattern {
    type Err = String;

    /// Refuses characters that no label can contain, because such a pattern would silently match nothing.
    fn from_str(text: &str) -> std::result::Result<Self, String> {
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
#[derive(Debug, Clone, PartialEq, Args)]
pub struct Selection {
    /// Results folder, run folder or bundle to read
    #[arg(long, value_name = "DIR", default_value = run_folder::DEFAULT_RESULTS_DIR)]
    pub dir: PathBuf,
    /// Names of run folders; empty for all runs.
    #[arg(skip)]
    pub names: BTreeSet<String>,
    /// Select runs by label, such as 'loss*_mid'
    ///
    /// Supports the wildcards * and ?. Can be repeated.
    #[arg(long = "pattern", value_name = "GLOB")]
    pub patterns: Vec<Pattern>,
    /// Select the runs of one sweep: its id, or `latest`
    #[arg(long, value_name = "ID")]
    pub sweep: Option<SweepChoice>,
    /// Include failed runs whose files are complete
    #[arg(long)]
    pub include_failed: bool,
    /// Select one operation kind, such as get, lease or watch
    ///
    /// By default, all kinds in the run's --mix are included.
    #[arg(long = "of", value_name = "KIND", value_parser = parse_kind)]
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
            names: BTreeSet::new(),
            patterns: Vec::new(),
            sweep: None,
            include_failed: false,
            of_kind: None,
        }
    }

    /// Returns the selection as options for a shell, without the names of runs, which have no option.
    pub(crate) fn options(&self, dir: &str) -> String {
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

    /// Whether the patterns select this label.
    pub(crate) fn has_label(&self, label: &str) -> bool {
        self.patterns.is_empty() || self.patterns.iter().any(|pattern| pattern.matches(label))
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
    type Err = std::convert::Infallible;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        Ok(if text == "latest" { Self::Latest } else { Self::Id(text.to_owned()) })
    }
}

/// Finds the selected run folders, ordered by time, whatever their status. If there is none, the error has similar labels.
pub fn find(selection: &Selection) -> Result<Vec<RunFolder>> {
    let dir = &selection.dir;
    if !dir.exists() {
        return Err(Error::nothing(
            OptionName::Dir
                + format!(
                    " {}: no such folder\n\
                     hint: specify the folder that `recorder` wrote to, or a file created by `analyze bundle`",
                    dir.display()
                ),
        ));
    }
    let results = bundle::results(dir)?;
    let all = match RunFolder::open(&results) {
        Ok(run) if run.manifest_json().exists() => vec![run],
        _ => RunFolder::list(&results)?,
    };
    if all.is_empty() {
        return Err(Error::nothing(
            OptionName::Dir
                + format!(
                    " {}: no runs found\nhint: record one with `recorder slow-follower`, or specify another folder",
                    dir.display()
                ),
        ));
    }
    for pattern in &selection.patterns {
        if !all.iter().any(|run| pattern.matches(run.label().as_str())) {
            return Err(no_match(
                OptionName::Pattern.into(),
                pattern,
                all.iter().map(|run| run.label().as_str()).collect(),
                dir,
            ));
        }
    }
    let is_wanted = |run: &RunFolder| {
        (selection.names.is_empty() || selection.names.contains(&run.name()))
            && selection.has_label(run.label().as_str())
    };
    let wanted = all.into_iter().filter(is_wanted).collect();
    match &selection.sweep {
        Some(sweep) => of_sweep(wanted, sweep, dir),
        None => Ok(wanted),
    }
}

/// Returns the runs of one sweep. Those with an unreadable manifest are kept, because they may belong to it, and are
/// reported later.
fn of_sweep(folders: Vec<RunFolder>, choice: &SweepChoice, dir: &Path) -> Result<Vec<RunFolder>> {
    let sweep_of = |folder: &RunFolder| folder.manifest().map(|manifest| manifest.sweep.map(|place| place.sweep));
    let sweeps: Vec<_> = folders.iter().map(sweep_of).collect();
    let ids: BTreeSet<&String> = sweeps.iter().flatten().flatten().collect();
    // Runs are in order of time, so the sweep whose first run comes last is the latest.
    let first_run =
        |id: &&&String| sweeps.iter().position(|sweep| sweep.as_ref().is_ok_and(|of| of.as_ref() == Some(**id)));
    let (typed, wanted) = match choice {
        SweepChoice::Latest => ("latest", ids.iter().max_by_key(first_run)),
        SweepChoice::Id(id) => (id.as_str(), ids.get(id)),
    };
    let Some(&wanted) = wanted else {
        let advice = if ids.is_empty() {
            Message::from("none of these runs belongs to a sweep, so omit ") + OptionName::Sweep
        } else {
            format!("available sweeps: {}", ids.into_iter().cloned().collect::<Vec<_>>().join(", ")).into()
        };
        let problem = format!(" {typed}: no such sweep among the matching runs in {}\nhint: ", dir.display());
        return Err(Error::nothing(OptionName::Sweep + problem + advice));
    };
    let is_wanted =
        |sweep: &run_folder::Result<Option<String>>| sweep.as_ref().map_or(true, |id| id.as_ref() == Some(wanted));
    Ok(folders.into_iter().zip(&sweeps).filter(|(_, sweep)| is_wanted(sweep)).map(|(folder, _)| folder).collect())
}

/// Returns the runs that the selected ones are compared with: finished ones without a fault, or with a null fault, of a
/// cohort in `runs`. They are in the same results folder, whether or not a pattern matches them.
pub fn companions(selection: &Selection, runs: &[Run], messages: &mut Messages) -> Result<Vec<Run>> {
    let dir = results_folder(selection)?;
    let cohorts: BTreeSet<&str> = runs.iter().map(|run| run.factors.cohort.as_str()).collect();
    let selected: HashSet<&str> = runs.iter().map(|run| run.listed.run.as_str()).collect();
    let is_companion = |folder: &RunFolder| {
        if selected.contains(folder.name().as_str()) {
            return false;
        }
        let Ok(manifest) = folder.manifest() else { return false };
        let factors = Factors::of(folder.label().as_str(), &manifest);
        let is_compared_with = factors.is_null() && factors.role != Role::Capacity;
        manifest.status == Status::Finished && is_compared_with && cohorts.contains(factors.cohort.as_str())
    };
    let folders: Vec<RunFolder> = RunFolder::list(&dir)?.into_iter().filter(is_companion).collect();
    let terms = Terms {
        include_failed: false,
        capacity: CapacityRuns::LeaveOut,
        must_be_whole: true,
        of_kind: selection.of_kind,
    };
    Ok(open(&folders, terms, messages))
}

/// Returns the folder that contains the selected runs, also if the selection names a single run or a bundle.
pub fn results_folder(selection: &Selection) -> Result<PathBuf> {
    let dir = bundle::results(&selection.dir)?;
    Ok(match RunFolder::open(&dir) {
        Ok(run) if run.manifest_json().exists() => run.dir().parent().map(Path::to_path_buf).unwrap_or_default(),
        _ => dir,
    })
}

/// Sorts names by their similarity to a text, the most similar one first.
pub fn sort_by_likeness(names: &mut [impl AsRef<str>], text: &str) {
    let likeness = |name: &str| strsim::jaro_winkler(text, name);
    names.sort_by(|a, b| likeness(b.as_ref()).total_cmp(&likeness(a.as_ref())));
}

const NEAR_MISSES: usize = 5;

/// Returns the error for a pattern that matches none of `labels`. `origin` says where it was written.
pub fn no_match(origin: Message, pattern: &Pattern, mut labels: Vec<&str>, dir: &Path) -> Error {
    labels.sort_unstable();
    labels.dedup();
    let count = labels.len();
    sort_by_likeness(&mut labels, &pattern.as_str().replace(['*', '?'], ""));
    labels.truncate(NEAR_MISSES);
    let more =
        if count > labels.len() { format!(" ({count} labels in total; see `analyze list`)") } else { String::new() };
    Error::nothing(
        origin
            + format!(
                " {:?} matches no label in {}\nhint: the closest labels are {}{more}",
                pattern.as_str(),
                dir.display(),
                labels.join(", ")
            ),
    )
}
