//! Resolves one side of a comparison, given as a single word, to a run or a set of runs.

use std::path::{Path, PathBuf};

use analyze_measure::model::select::named;
use analyze_read::load::{self, Catalog, Pattern, Selection, SweepChoice};
use analyze_read::{Error, Result, bundle, import};
use run_folder::message::one_line;
use run_folder::shell::quoted;
use run_folder::{RunFolder, SweepManifest, input};

/// Far more than any plan that a sweep was recorded from.
const PLAN_MIB_MAX: u64 = 16;

/// Runs that the caller has selected for one side.
pub struct NamedSelection {
    /// What the name consists of, such as `labels`. Data and errors put it before the name.
    pub kind: String,
    /// Its name in text.
    pub name: String,
    /// The runs.
    pub selection: Selection,
}

/// The runs of a side.
pub(super) struct Resolved {
    /// Its kind and name, for data and errors.
    pub(super) name: String,
    /// As the user named it.
    pub(super) short_name: String,
    pub(super) selection: Selection,
    /// The run, if the side is one run and no set.
    pub(super) run: Option<RunFolder>,
}

impl Resolved {
    pub(super) fn of_run(run: RunFolder, include_failed: bool) -> Self {
        let selection = Selection { include_failed, ..Selection::of(run.dir()) };
        Self { name: format!("run {}", run.name()), short_name: run.name(), selection, run: Some(run) }
    }

    /// A selection of exactly one run is that run; any other is a set.
    pub(super) fn from_selection(NamedSelection { kind, name, selection }: NamedSelection) -> Result<Self> {
        Ok(match &load::find(&selection)?.entries[..] {
            [run] => {
                let mut side = Self::of_run(run.folder.clone(), selection.include_failed);
                side.selection.of_kind = selection.of_kind;
                side
            }
            _ => Self::of_set(format!("{kind} {name}"), selection).named(&name),
        })
    }

    fn of_set(name: String, selection: Selection) -> Self {
        Self { short_name: name.clone(), name, selection, run: None }
    }

    /// Names a set by the word that selected it. A run keeps its own name, which is shorter than its path.
    fn named(self, word: &str) -> Self {
        if self.run.is_some() { self } else { Self { short_name: word.to_owned(), ..self } }
    }
}

/// Returns the names of two sides in text. Of two paths, that is the last part in which they differ.
pub(super) fn short_names(sides: [&Resolved; 2]) -> [String; 2] {
    let [a, b] = sides.map(|side| Path::new(&side.short_name).iter().rev().collect::<Vec<_>>());
    let shared = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
    let names = [a, b].map(|parts| parts.get(shared).map(|part| part.to_string_lossy().into_owned()));
    match names {
        [Some(a), Some(b)] => [a, b],
        _ if sides[0].short_name != sides[1].short_name => sides.map(|side| side.short_name.clone()),
        _ => ["A".to_owned(), "B".to_owned()],
    }
}

/// Finds the runs of side `name`. `typed` is the first of these that exists:
///
/// 1. a run: a run folder, or the name of one in the results folder
/// 2. a results folder or a bundle, with all runs in it
/// 3. a sweep: its manifest (`sweeps/ID.json`), the plan that it was made from (a file; the newest sweep of it), its id,
///    or `latest`
/// 4. a pattern of labels in the results folder
///
/// A word that is a label and also something else is refused.
pub(super) fn resolve(name: &str, typed: &str, dir: &Path, include_failed: bool) -> Result<Resolved> {
    let results = if dir.exists() { bundle::results(dir)? } else { dir.to_path_buf() };
    let pattern: Option<Pattern> = typed.parse().ok();
    let catalog = if results.exists() { Catalog::read(&results)? } else { Catalog::empty(&results) };
    let labelled = catalog
        .entries
        .iter()
        .filter(|run| pattern.as_ref().is_some_and(|pattern| pattern.matches_any(&run.labels())))
        .count();
    let all = |dir: &Path| Selection { include_failed, ..Selection::of(dir) };
    let Some(found) = without_labels(typed, &catalog, all)? else {
        if labelled == 0 {
            return Err(catalog.refuse_excluded(typed).unwrap_or_else(|| nothing(name, typed, &results)));
        }
        let selection = Selection { patterns: pattern.into_iter().collect(), ..all(&results) };
        return Ok(Resolved::of_set(format!("labels {typed}"), selection).named(typed));
    };
    // A run folder may simply be named after its label.
    let is_only_labelled_run = found.run.as_ref().is_some_and(|run| {
        labelled == 1
            && catalog.get(&run.name()).is_some()
            && run.manifest().is_ok_and(|run| run.spec.label.as_str() == typed)
    });
    if labelled > 0 && !typed.contains(['*', '?']) && !is_only_labelled_run {
        let mut wildcard = typed.to_owned();
        wildcard.pop();
        return Err(Error::usage(format!(
            "argument {name} ({typed}) is ambiguous: it is the {}, and a label in {}\n\
             hint: for the label, use a wildcard such as '{wildcard}?'; otherwise use a path with a slash, such as \
             ./{typed} or sweeps/ID.json",
            found.name,
            results.display(),
        )));
    }
    Ok(found.named(typed))
}

/// Resolves a word to a run, results folder or sweep; `all` selects all runs of a folder.
fn without_labels(typed: &str, catalog: &Catalog, all: impl Fn(&Path) -> Selection) -> Result<Option<Resolved>> {
    let dir = &catalog.dir;
    let of_run = |run: RunFolder| Ok(Some(Resolved::of_run(run, all(dir).include_failed)));
    let of_sweep = |id: String, dir: &Path| {
        let name = format!("sweep {id}");
        Ok(Some(Resolved::of_set(name, Selection { sweep: Some(SweepChoice::Id(id)), ..all(dir) })))
    };
    for path in [PathBuf::from(typed), dir.join(typed)] {
        if path.is_dir() {
            let is_run = RunFolder::open(&path).is_ok_and(|run| run.manifest_json().exists());
            if !is_run && !Catalog::read(&path)?.entries.is_empty() {
                return Ok(Some(Resolved::of_set(format!("results folder {}", path.display()), all(&path))));
            }
            if let Some(hint) = import::hint(&path) {
                return Err(Error::nothing(format!("{}: no runs found\nhint: {hint}", path.display())));
            }
            if let Ok(run) = RunFolder::open(&path) {
                return of_run(run);
            }
        }
        if path.is_file() {
            if path.extension().is_some_and(|extension| extension == "json" || extension == "toml") {
                let (dir, id) = sweep_of_file(&path, dir)?;
                return of_sweep(id, &dir);
            }
            load::check_file(&path)?;
            return match <[RunFolder; 1]>::try_from(RunFolder::list(&bundle::results(&path)?)?) {
                Ok([run]) => of_run(run),
                Err(_) => Ok(Some(Resolved::of_set(format!("bundle {}", path.display()), all(&path)))),
            };
        }
    }
    if catalog.get(typed).is_some() || typed.rsplit_once(':').is_some_and(|(file, _)| Path::new(file).is_file()) {
        return of_run(named(typed, dir)?);
    }
    let id = if typed == "latest" {
        load::latest_sweep(catalog)?
    } else {
        SweepManifest::ids(dir)?.into_iter().find(|id| id == typed)
    };
    id.map_or(Ok(None), |id| of_sweep(id, dir))
}

/// Returns the results folder and the id of the sweep that a file belongs to, which is the sweep's manifest or its
/// plan.
fn sweep_of_file(path: &Path, dir: &Path) -> Result<(PathBuf, String)> {
    let shown = path.display();
    if path.extension().is_some_and(|extension| extension == "json") {
        let folder = path.canonicalize().ok();
        let folder = folder.as_deref().and_then(Path::parent).filter(|folder| folder.ends_with("sweeps"));
        let id = path.file_stem().and_then(|stem| stem.to_str());
        let (Some(results), Some(id)) = (folder.and_then(Path::parent), id) else {
            return Err(Error::usage(format!(
                "cannot use {shown} as a sweep manifest: it is not in a `sweeps` folder\n\
                 hint: use the file sweeps/ID.json in the results folder"
            )));
        };
        let manifest = SweepManifest::read(results, id)?;
        return Ok((results.to_path_buf(), manifest.id));
    }
    let plan = input::read_text(path, PLAN_MIB_MAX)
        .map_err(|error| Error::nothing(format!("cannot read {shown}: {error}")))?;
    let newest = SweepManifest::list(dir)?.into_iter().rev().find(|sweep| sweep.plan == plan);
    newest.map(|sweep| (dir.to_path_buf(), sweep.id)).ok_or_else(|| {
        Error::nothing(format!(
            "no sweep in {} has the current contents of {shown} as its plan\n\
             hint: pass the sweep's manifest (sweeps/ID.json), or record the sweep with `recorder sweep {}`",
            dir.display(),
            quoted(&path.to_string_lossy())
        ))
    })
}

/// Returns the error for a name that matches nothing, with similar runs and labels.
fn nothing(side: &str, asked: &str, dir: &Path) -> Error {
    let as_run = match named(asked, dir) {
        Err(error) => one_line(&error.to_string()),
        Ok(_) => "the folder contains no runs".to_owned(),
    };
    let as_pattern = match asked.parse::<Pattern>() {
        Ok(pattern) => {
            let selection = Selection { patterns: vec![pattern], include_failed: true, ..Selection::of(dir) };
            load::find(&selection).err().map_or(String::new(), |error| format!("\n  as a label pattern: {error}"))
        }
        Err(problem) => format!("\n  as a label pattern: {problem}"),
    };
    Error::nothing(format!(
        "argument {side} ({asked}) matches no run, results folder, sweep or label\n  as a run: {as_run}{as_pattern}"
    ))
}
