//! The commands that a page shows. They name the results folder DIR, because its path means nothing to a reader.

use std::collections::BTreeSet;

use analyze_measure::model::RunAnalysis;
use analyze_read::load::Selection;
use run_folder::manifest::Role;
use run_folder::shell::quoted;

use super::Part;

/// Returns a command of `analyze` for a selection, quoted for a shell.
pub(super) fn for_selection(command: &str, selection: &Selection) -> String {
    let mut words = vec![format!("analyze {command}")];
    words.extend(selection.other_dirs.iter().map(|_| "OTHER_DIR".to_owned()));
    words.extend(selection.names.iter().map(|name| quoted(name).to_string()));
    words.push(selection.options("DIR"));
    words.join(" ")
}

/// Returns a command for some repeats of one experiment: by their label if that selects no other runs, or else by name.
pub(super) fn for_runs(command: &str, part: &Part, runs: &[&RunAnalysis]) -> String {
    let label = &runs[0].factors.label;
    let has_others = part.runs().filter(|run| run.factors.label == *label).count() > runs.len();
    let is_whole_label = runs.len() > 1 && !has_others && part.selection.names.is_empty();
    let selection = match label.parse() {
        Ok(pattern) if is_whole_label => Selection { patterns: vec![pattern], ..part.selection.clone() },
        _ => {
            let names = runs.iter().map(|run| run.name().to_owned()).collect();
            Selection { names, patterns: Vec::new(), sweep: None, ..part.selection.clone() }
        }
    };
    for_selection(command, &selection)
}

/// Returns a command for the part without its baselines and controls, unless it has nothing else.
pub(super) fn for_experiments(command: &str, part: &Part) -> String {
    let (experiments, others): (Vec<_>, Vec<_>) = part.runs().partition(|run| run.factors.role == Role::Experiment);
    let labels: BTreeSet<_> = experiments.iter().map(|run| &run.factors.label).collect();
    let mut selection = part.selection.clone();
    if !labels.is_empty() && !others.is_empty() {
        selection.patterns = labels.iter().filter_map(|label| label.parse().ok()).collect();
        selection.names.retain(|name| experiments.iter().any(|run| run.name() == name));
    }
    for_selection(command, &selection)
}

/// Returns the command that records a run again; `None` for an imported run.
pub(super) fn to_record_again(run: &RunAnalysis) -> Option<String> {
    let folder = format!("DIR/{}", run.name());
    run.listed.manifest.imported.is_none().then(|| format!("recorder reproduce {}", quoted(&folder)))
}
