//! Opens the paths that a user gives as the place of runs, and says what to do if one has none.

use std::path::{Path, PathBuf};

use cli_help::suggest;
use run_folder::shell::{dir_option, quoted};
use run_folder::{DEFAULT_RESULTS_DIR, RunFolder};

use super::catalog::{Catalog, is_run_folder};
use super::matches::describe_skipped;
use crate::{Error, Message, OptionName, Result, bundle, import};

/// Lists the runs in results folders or bundles, each of which must have some. A single `dir` may also be a run.
pub fn open_catalog(dir: &Path, other_dirs: &[PathBuf]) -> Result<Catalog> {
    let first = open_one(dir)?;
    if other_dirs.is_empty() {
        return Ok(first);
    }
    let mut dirs = vec![first.dir];
    for other in other_dirs {
        dirs.push(open_one(other)?.dir);
    }
    Catalog::read_all(&dirs)
}

fn open_one(dir: &Path) -> Result<Catalog> {
    if !dir.exists() {
        return Err(no_runs(dir, "no such folder", suggest_folder(dir).into()));
    }
    check_file(dir)?;
    let catalog = Catalog::read(&bundle::results(dir)?)?;
    if catalog.entries.is_empty() {
        let skipped = describe_skipped(&catalog.skipped).into_iter().reduce(|all, hint| all + "\nhint: " + hint);
        let hint = skipped.or_else(|| import::hint(dir).map(Message::from));
        let hint = hint.unwrap_or(
            format!("record some with `recorder sweep quick{}`, or specify another folder", dir_option(dir)).into(),
        );
        return Err(no_runs(dir, "no runs found", hint));
    }
    Ok(catalog)
}

/// Refuses a file that is mistaken for a bundle: a part of a run, or a log of the older scripts.
pub fn check_file(path: &Path) -> Result<()> {
    if !path.is_file() || bundle::is_compressed(path) {
        return Ok(());
    }
    let parent = parent_dir(path);
    let hint = if is_run_folder(parent) {
        Some(format!("pass the run's folder: {}", quoted(&parent.to_string_lossy())))
    } else {
        import::hint(path)
    };
    hint.map_or(Ok(()), |hint| Err(Error::bundle(path, format!("not a folder or a bundle\nhint: {hint}"))))
}

/// Returns the folder that contains `path`, which is `.` for a bare name.
pub fn parent_dir(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn no_runs(dir: &Path, problem: &str, hint: Message) -> Error {
    Error::nothing(OptionName::Dir + format!(" {}: {problem}\nhint: ", dir.display()) + hint)
}

/// Looks for runs around a folder that does not exist.
fn suggest_folder(missing: &Path) -> String {
    let parent = parent_dir(missing);
    let mut siblings = Vec::from_iter(parent.read_dir().into_iter().flatten().flatten().map(|entry| entry.file_name()));
    let wanted = missing.file_name().unwrap_or_default().to_string_lossy();
    siblings.retain(|name| {
        wanted == DEFAULT_RESULTS_DIR
            || name == DEFAULT_RESULTS_DIR
            || suggest(&wanted, &[&name.to_string_lossy()]).is_some()
    });
    siblings.sort_unstable();
    let found = [parent.to_owned()]
        .into_iter()
        .chain(siblings.iter().map(|name| missing.with_file_name(name)))
        .find(|dir| is_run_folder(dir) || RunFolder::list(dir).is_ok_and(|runs| !runs.is_empty()));
    match found {
        Some(dir) => format!("there are runs in another folder: use --dir {}", quoted(&dir.to_string_lossy())),
        None => import::hint(parent).filter(|_| wanted == DEFAULT_RESULTS_DIR).unwrap_or_else(|| {
            "specify the folder that `recorder` wrote to, or a file created by `analyze bundle`".to_owned()
        }),
    }
}
