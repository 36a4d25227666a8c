//! Turns the arguments that name runs into a [`Selection`].

use std::path::{Path, PathBuf};

use analyze_measure::model::select;
use analyze_read::load::{
    self, Catalog, Entry, Pattern, Selection, SweepChoice, is_run_folder, open_catalog, parent_dir,
};
use analyze_read::{Error, Messages, Result, bundle};
use analyze_render::output::CommandFiles;
use clap::{Args, ValueEnum};
use run_folder::folder::split_stamp;
use run_folder::operation::Kind;
use run_folder::shell::dir_option;
use run_folder::{DEFAULT_RESULTS_DIR, RunFolder};

use super::PlotKind;

/// The folders and files next to the runs, which the shell includes in `RESULTS/*`.
const NOT_RUNS: [&str; 5] = ["plots", "reports", "sweeps", load::EXCLUDED, load::STUDY_FILE];

#[derive(Debug, Clone, Args)]
pub(super) struct RunArgs {
    /// Results folders, run folders, bundles or labels [default: all runs in --dir]
    ///
    /// Also names of runs, BUNDLE:NAME, the id of a sweep, or `latest`. Several folders are read as if they were one.
    /// Labels work like --pattern.
    #[arg(value_name = "RUNS")]
    pub(super) args: Vec<PathBuf>,
    /// Results folder, run folder or bundle [default: etcd_bench_results]
    #[arg(long, value_name = "DIR")]
    pub(super) dir: Option<PathBuf>,
    /// Select runs by label, such as 'loss*_mid'
    ///
    /// Supports the wildcards * and ?. Can be repeated.
    #[arg(long = "pattern", value_name = "GLOB")]
    patterns: Vec<Pattern>,
    /// Select the runs of one sweep: its id, or `latest`
    #[arg(long, value_name = "ID")]
    sweep: Option<SweepChoice>,
    /// Include failed runs whose files are complete
    #[arg(long)]
    include_failed: bool,
    /// Select one operation kind, such as get, lease or watch
    ///
    /// By default, all kinds in the run's --mix are included.
    #[arg(long = "of", value_name = "KIND", value_parser = load::parse_kind)]
    of_kind: Option<Kind>,
}

/// The arguments by their kind.
#[derive(Default)]
struct SortedArgs {
    /// Results folders and bundles.
    dirs: Vec<PathBuf>,
    runs: Vec<NamedRun>,
    /// Labels, and names of runs and sweeps.
    words: Vec<Pattern>,
}

struct NamedRun {
    /// Its results folder or bundle.
    dir: PathBuf,
    name: String,
    /// Its own folder, if the user gave that.
    path: Option<PathBuf>,
}

impl RunArgs {
    /// Returns the files that the arguments name, for opening the outputs.
    pub(super) fn files(&self) -> CommandFiles {
        CommandFiles::new(self.args.iter().chain(&self.dir))
    }

    pub(super) fn selection(&self, messages: &mut Messages) -> Result<Selection> {
        // In a results folder, the shell expands `--pattern *loss*` to names of runs.
        let (run_names, patterns): (Vec<_>, Vec<_>) =
            self.patterns.iter().cloned().partition(|pattern| self.is_run_name(pattern.as_str()));
        let mut selection = Selection {
            patterns,
            sweep: self.sweep.clone(),
            include_failed: self.include_failed,
            of_kind: self.of_kind,
            ..Selection::of(self.results_dir())
        };
        if self.args.is_empty() && run_names.is_empty() {
            return Ok(selection);
        }
        let mut sorted = SortedArgs::default();
        for arg in self.args.iter().map(PathBuf::as_path).chain(run_names.iter().map(|name| name.as_str().as_ref())) {
            self.sort(arg, &mut sorted, messages)?;
        }
        // `--dir` has the first of the paths that the shell expanded.
        match &self.dir {
            Some(dir) if is_run_folder(dir) && !(sorted.runs.is_empty() && sorted.dirs.is_empty()) => {
                sorted.runs.insert(0, NamedRun::from_folder(dir)?);
            }
            Some(dir) if !sorted.dirs.is_empty() => sorted.dirs.insert(0, dir.clone()),
            _ => {}
        }
        if let Some(dir) = self.dir.as_ref().filter(|_| sorted.words.is_empty() && sorted.dirs.is_empty())
            && !is_run_folder(dir)
            && sorted.runs.iter().any(|run| !is_same_dir(&run.dir, dir))
        {
            messages
                .warn(format!("--dir {} is not read as a whole; pass it as an argument to include it", dir.display()));
        }
        sorted.apply(&mut selection)?;
        Ok(selection)
    }

    fn results_dir(&self) -> &Path {
        self.dir.as_deref().unwrap_or(Path::new(DEFAULT_RESULTS_DIR))
    }

    fn is_run_name(&self, text: &str) -> bool {
        split_stamp(text).is_some() && !text.contains(['*', '?']) && !self.is_label(Path::new(text))
    }

    fn is_label(&self, arg: &Path) -> bool {
        arg.to_str().and_then(|text| text.parse().ok()).is_some_and(|pattern| {
            open_catalog(self.results_dir(), &[]).is_ok_and(|catalog| has_label(&catalog, &pattern))
        })
    }

    fn sort(&self, arg: &Path, sorted: &mut SortedArgs, messages: &mut Messages) -> Result<()> {
        let text = arg.to_string_lossy();
        if is_run_folder(arg) {
            sorted.runs.push(NamedRun::from_folder(arg)?);
        } else if arg.exists() && self.args.len() > 1 && NOT_RUNS.iter().any(|name| arg.ends_with(name)) {
            messages.note(format!("ignored {text}, which is not a run"));
        } else if arg.exists() && self.is_label(arg) {
            if open_catalog(arg, &[]).is_ok() {
                messages.note(format!("{text} is both a folder and a label; for the label, use --pattern {text}"));
                sorted.dirs.push(arg.to_owned());
            } else {
                sorted.words.extend(text.parse());
            }
        } else if arg.is_dir() || bundle::is_compressed(arg) {
            sorted.dirs.push(arg.to_owned());
        } else if let Some((file, _)) = text.rsplit_once(':').filter(|(file, _)| Path::new(file).is_file()) {
            let name = select::named(&text, self.results_dir())?.name();
            sorted.runs.push(NamedRun { dir: file.into(), name, path: None });
        } else {
            load::check_file(arg)?;
            sorted.words.push(text.parse().map_err(|_| unusable_path(arg))?);
        }
        Ok(())
    }
}

/// Selects the runs in several results folders, bundles or run folders, as the arguments of a command do.
pub fn select_paths(paths: &[PathBuf]) -> Result<Selection> {
    let mut sorted = SortedArgs::default();
    for path in paths {
        if is_run_folder(path) {
            sorted.runs.push(NamedRun::from_folder(path)?);
        } else {
            sorted.dirs.push(path.clone());
        }
    }
    let mut selection = Selection::of(DEFAULT_RESULTS_DIR);
    sorted.apply(&mut selection)?;
    Ok(selection)
}

impl SortedArgs {
    fn apply(mut self, selection: &mut Selection) -> Result<()> {
        set_dirs(selection, &self.dirs);
        if !self.words.is_empty() {
            self.look_up_words(selection)?;
        }
        match &self.runs[..] {
            [] => {}
            [NamedRun { path: Some(path), .. }] if self.dirs.is_empty() => selection.dir.clone_from(path),
            runs => {
                selection.names.extend(runs.iter().map(|run| run.name.clone()));
                for dir in &self.dirs {
                    selection.names.extend(open_catalog(dir, &[])?.entries.iter().map(|entry| entry.folder.name()));
                }
                set_dirs(selection, self.dirs.iter().chain(runs.iter().map(|run| &run.dir)));
            }
        }
        Ok(())
    }

    /// Finds out whether each word is a label, a run or a sweep of the selection's folders.
    fn look_up_words(&mut self, selection: &mut Selection) -> Result<()> {
        let catalog = open_catalog(&selection.dir, &selection.other_dirs)?;
        let mut filter = None;
        for word in &self.words {
            let text = word.as_str();
            let run = catalog.entries.iter().map(|entry| &entry.folder).find(|run| run.dir().ends_with(text));
            if let Some(run) = run.or(catalog.get(text)).filter(|_| !has_label(&catalog, word)) {
                let dirs = [&selection.dir].into_iter().chain(&selection.other_dirs);
                self.runs.extend(dirs.map(|dir| NamedRun { dir: dir.clone(), name: run.name(), path: None }));
                // The folders only say where the run is.
                self.dirs.clear();
                continue;
            }
            filter = Some(text);
            if has_label(&catalog, word) {
                selection.patterns.push(word.clone());
            } else if text != "latest" && !catalog.plans()?.contains_key(text) {
                return Err(unknown_word(word, &catalog, &selection.dir));
            } else if std::mem::replace(&mut selection.sweep, text.parse().ok()).is_some() {
                return Err(Error::usage("only one sweep can be selected\nhint: for two, use `analyze compare A B`"));
            }
        }
        match filter.zip(self.runs.first()) {
            Some((filter, run)) => Err(Error::usage(format!(
                "cannot select both the run {} and {filter}\nhint: pass either runs, or labels and a sweep",
                run.name
            ))),
            None => Ok(()),
        }
    }
}

impl NamedRun {
    fn from_folder(path: &Path) -> Result<Self> {
        let run = RunFolder::open(path)?;
        // A path such as `.` has no name to remove.
        let dir = parent_dir(if path.file_name().is_some() { path } else { run.dir() });
        Ok(Self { dir: dir.to_owned(), name: run.name(), path: Some(path.to_owned()) })
    }
}

/// Makes the selection read each of these folders once, if there are any.
fn set_dirs<'a>(selection: &mut Selection, dirs: impl IntoIterator<Item = &'a PathBuf>) {
    let groups = findings::design::group(dirs, |a, b| is_same_dir(a, b));
    let mut distinct = groups.into_iter().map(|same| same[0].clone());
    if let Some(first) = distinct.next() {
        selection.dir = first;
        selection.other_dirs = distinct.collect();
    }
}

fn is_same_dir(a: &Path, b: &Path) -> bool {
    a == b || same_file::is_same_file(a, b).unwrap_or(false)
}

fn has_label(catalog: &Catalog, pattern: &Pattern) -> bool {
    let mut patterns = pattern.for_variants().into_iter().chain([pattern.clone()]);
    patterns.any(|pattern| catalog.entries.iter().any(|entry| pattern.matches_any(&entry.labels())))
}

fn unusable_path(path: &Path) -> Error {
    if matches!(path.to_string_lossy().to_uppercase().split_whitespace().next(), Some("SELECT" | "WITH")) {
        return Error::nothing("RUNS: expected runs, but got a query\nhint: use this order: analyze query SQL RUNS");
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let parent = parent_dir(path);
    let hint = if name.parse::<Pattern>().is_ok() && RunFolder::list(parent).is_ok_and(|runs| !runs.is_empty()) {
        format!("pass the folder and a label separately, as in: {} '{name}'", parent.display())
    } else {
        "pass a results folder, a run folder, a bundle, or a label with the wildcards * and ?".to_owned()
    };
    let problem = if path.exists() { "not a folder or a bundle" } else { "no such folder, bundle or label" };
    Error::nothing(format!("{}: {problem}\nhint: {hint}", path.display()))
}

fn unknown_word(word: &Pattern, catalog: &Catalog, dir: &Path) -> Error {
    let text = word.as_str();
    if let Some(error) = catalog.refuse_excluded(text) {
        return error;
    }
    let is_file_name = text.rsplit_once('.').is_some_and(|(_, extension)| extension.starts_with(char::is_alphabetic));
    let hint = if PlotKind::from_str(text, false).is_ok() {
        format!("for that plot, use `analyze plot --kind {text}{}`", dir_option(dir))
    } else if is_file_name && !Path::new(text).exists() {
        format!("to write that file, use --output {text}")
    } else if split_stamp(text).is_some() {
        format!("`analyze list{}` shows the names of the runs", dir_option(dir))
    } else {
        let labels = catalog.entries.iter().map(Entry::label).collect();
        return load::no_match("the argument".into(), word, labels, dir);
    };
    Error::nothing(format!("{text} is not a folder, or a label or run in {}\nhint: {hint}", dir.display()))
}
