//! Names the files of plots and reports.

use std::fs;
use std::path::{Path, PathBuf};

use analyze_measure::grouped::Grouping;
use analyze_read::load::{self, Selection, SweepChoice};
use analyze_read::{Error, Result};
use run_folder::RunFolder;
use sha2::{Digest, Sha256};

use super::{Drawn, PlotOptions};

/// Returns the default path of a picture, and stamps the picture with a hash of what it shows. Names are short, so
/// different selections can have the same one: if another's picture is there, the hash becomes part of the name.
pub(super) fn claim_default_path(selection: &Selection, options: &PlotOptions, drawn: &mut Drawn) -> Result<PathBuf> {
    const STAMP: &str = "<!-- selection ";
    let hash = selection_hash(selection, options, drawn.run.as_deref());
    let stamp = format!("{STAMP}{hash} -->");
    drawn.picture.svg = drawn.picture.svg.replace("</svg>", &format!("{stamp}</svg>"));
    let subject = drawn.run.clone().unwrap_or_else(|| file_name(selection));
    let mut path = path_beside(&selection.dir, "plots", subject, |name| {
        format!("{}_{name}{}.svg", options.kind.unwrap_or_default(), suffix(&options.grouping))
    })?;
    let is_taken =
        path.is_file() && fs::read_to_string(&path).is_ok_and(|svg| svg.contains(STAMP) && !svg.contains(&stamp));
    // A zoom, an application or a choice of metrics never takes the plain name.
    if is_taken || options.app || !options.metrics.is_empty() || options.range().is_zoomed() {
        path.set_file_name(format!("{}_{hash}.svg", path.file_stem().unwrap_or_default().display()));
    }
    Ok(path)
}

/// Words, width, notes, limits and scales of axes are left out, so that adjusting them replaces the picture.
fn selection_hash(selection: &Selection, options: &PlotOptions, run: Option<&str>) -> String {
    let bundle = selection.dir.file_name().filter(|_| selection.dir.is_file()).unwrap_or_default();
    let runs = run.map_or_else(|| selection.options(&bundle.to_string_lossy()), str::to_owned);
    let named = (run.is_none() && !(selection.names.is_empty() && selection.other_dirs.is_empty()))
        .then(|| format!("{:?}{:?}", selection.names, selection.other_dirs));
    let runs = runs + &named.unwrap_or_default();
    let PlotOptions { kind, scale, grouping, app, from_ns, to_ns, metrics, .. } = options;
    let condition = grouping.condition.as_ref().map(|condition| condition.as_str());
    let shown =
        (runs, selection.of_kind, kind, scale.unwrap_or_default(), suffix(grouping), condition, app, from_ns, to_ns);
    hex::encode(&Sha256::digest(format!("{shown:?}{}", metrics.join(",")))[..4])
}

/// Returns the end of a file name that keeps a grouped picture from replacing the ordinary one.
fn suffix(grouping: &Grouping) -> String {
    let keys: String = grouping.by.iter().map(|key| format!("_{}", key.column())).collect();
    let by = if keys.is_empty() { "" } else { "_by" };
    let filtered = if grouping.condition.is_some() { "_where" } else { "" };
    format!("{by}{keys}{filtered}")
}

/// Returns the path of a table beside its picture. The name of a further table is appended.
pub(super) fn data_path(picture: &Path, name: Option<&str>) -> PathBuf {
    let mut file = picture.file_stem().unwrap_or_default().to_owned();
    file.push(name.map_or(".csv".to_owned(), |name| format!("_{name}.csv")));
    picture.with_file_name(file)
}

/// Returns the path of a picture or page in a folder beside the runs, and creates the folder. `name` makes the file's
/// name from that of the run, if `dir` is one, else from `subject`.
pub(in crate::commands) fn path_beside(
    dir: &Path,
    folder: &str,
    subject: String,
    name: impl FnOnce(String) -> String,
) -> Result<PathBuf> {
    let run = RunFolder::open(dir).ok().filter(|run| run.manifest_json().exists()).map(|run| run.name());
    // Run folders are not changed: what is made of one run goes beside its folder.
    let folder = results_dir(dir).join(folder);
    fs::create_dir_all(&folder).map_err(Error::output(&folder))?;
    Ok(folder.join(name(run.unwrap_or(subject))))
}

/// Returns the folder that contains the run folders: the selected one, or the parent of a single run.
fn results_dir(dir: &Path) -> PathBuf {
    match RunFolder::open(dir) {
        // `dir` is a bundle: files go beside it.
        _ if dir.is_file() => dir.parent().unwrap_or(Path::new("")).to_path_buf(),
        Ok(run) if run.manifest_json().exists() => {
            // A path such as `.` has no name to remove.
            dir.file_name().and(dir.parent()).map_or_else(|| dir.join(".."), Path::to_path_buf)
        }
        _ => dir.to_path_buf(),
    }
}

const NAME_CHARS_MAX: usize = 100;

/// Returns the selection as part of a file name that is valid on every system.
pub(in crate::commands) fn file_name(selection: &Selection) -> String {
    // A folder may have several bundles.
    let bundle = selection.dir.file_name().filter(|_| selection.dir.is_file()).unwrap_or_default().to_string_lossy();
    let mut words: Vec<&str> = bundle.split('.').next().filter(|name| !name.is_empty()).into_iter().collect();
    words.extend(match &selection.sweep {
        Some(SweepChoice::Id(id)) => Some(id.as_str()),
        Some(SweepChoice::Latest) => Some("latest"),
        None => None,
    });
    words.extend(selection.patterns.iter().map(load::Pattern::as_str));
    words.extend(selection.other_dirs.iter().filter_map(|dir| dir.file_name()?.to_str()));
    words.extend(selection.names.iter().map(String::as_str));
    let mut name = String::new();
    for c in words.join("_").chars() {
        let c = if c.is_ascii_alphanumeric() || "-+=,.".contains(c) { c } else { '_' };
        if c != '_' || !name.ends_with('_') {
            name.push(c);
        }
    }
    name.truncate(NAME_CHARS_MAX);
    let name = name.trim_matches(['_', '.']);
    if name.is_empty() { "all".to_owned() } else { name.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_become_file_names() {
        for (patterns, expected) in [
            (&[][..], "all"),
            (&["*"], "all"),
            (&["loss*_mid"], "loss_mid"),
            (&["delay1?0_mid", "baseline"], "delay1_0_mid_baseline"),
        ] {
            let patterns = patterns.iter().map(|text| text.parse().expect("a pattern")).collect();
            let selection = Selection { patterns, ..Selection::of(PathBuf::new()) };
            assert_eq!(file_name(&selection), expected);
        }
    }

    #[test]
    fn data_lie_beside_their_picture() {
        let picture = Path::new("plots/delta_delay1.5.svg");
        assert_eq!(data_path(picture, None), Path::new("plots/delta_delay1.5.csv"));
        assert_eq!(data_path(picture, Some("runs")), Path::new("plots/delta_delay1.5_runs.csv"));
    }
}
