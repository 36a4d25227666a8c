//! `--print`: writes the file by which a scheduler makes a sweep in parts.

use std::path::Path;

use recorder_system::error::{OptionError, Result};
use recorder_system::shell::quoted;
use run_folder::manifest::Role;
use run_folder::sweep::PlanOrigin;
use run_folder::{Label, Part};
use serde_json::json;

use super::BETWEEN_RUNS_MS;
use super::source::PlanSource;
use crate::cli::{Scheduler, SweepCommand};
use crate::plan::sweep::{SweepPlan, length_ms};

/// How many times its expected time a part may take before Slurm ends it.
const PATIENCE: u64 = 2;

/// Returns the file for a sweep in `of` parts.
pub(super) fn text(
    source: &PlanSource,
    typed: &SweepCommand,
    scheduler: Scheduler,
    plan: &SweepPlan,
    of: u32,
) -> Result<String> {
    let PlanSource { name, definition, .. } = source;
    if let Some(folder) = plan_file(source).and_then(Path::parent).filter(|folder| !folder.as_os_str().is_empty()) {
        let folder = quoted(&folder.to_string_lossy());
        return Err(OptionError::invalid(
            "--print",
            "the plan must be in the current directory, where the generated jobs will look for it",
        )
        .hint(format!("run `cd {folder}` and pass only the plan's file name"))
        .into());
    }
    let words =
        [vec!["recorder".to_owned()], definition.arguments(&typed.places.dir), vec!["--yes".to_owned()]].concat();
    let command = words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
    Ok(match scheduler {
        Scheduler::Slurm => {
            // Members would measure the network file system that the folder is on.
            let place = if typed.places.data_dir.is_none() { " --data-dir \"${TMPDIR:-/tmp}\"" } else { "" };
            slurm(&format!("{command}{place}"), name, minutes(plan, of), of)
        }
        Scheduler::Parallel => parallel(&command, source, typed, of),
        Scheduler::Kubernetes => {
            let members = plan.runs.iter().map(|run| run.spec.cluster.nodes).max().unwrap_or(1);
            kubernetes(words, source, typed, members, of)
        }
    })
}

fn plan_file(source: &PlanSource) -> Option<&Path> {
    match &source.definition.origin {
        PlanOrigin::File(path) => Some(path),
        PlanOrigin::Default | PlanOrigin::Preset(_) => None,
    }
}

/// Returns the time after which a part has certainly failed; `None` where a run is limited by its operations alone.
fn minutes(plan: &SweepPlan, of: u32) -> Option<u64> {
    if plan.runs.iter().any(|run| run.spec.planned_ms().is_none()) {
        return None;
    }
    // The first part has as many repeats as any other.
    let first = Part { number: 1, of };
    let runs = plan.runs.iter().filter(|run| run.role == Role::Capacity || first.has(run.repeat));
    let expected_ms: u64 = runs.map(|run| length_ms(&run.spec) + BETWEEN_RUNS_MS).sum();
    Some((PATIENCE * expected_ms).div_ceil(60_000).next_multiple_of(10))
}

fn slurm(command: &str, name: &Label, minutes: Option<u64>, of: u32) -> String {
    let time = minutes.map_or(String::new(), |minutes| format!("#SBATCH --time={minutes}\n"));
    format!(
        "#!/bin/bash
# Runs sweep {name} in {of} parts. Save this as {name}.sbatch next to the plan, on a shared file system, and submit it:
#     sbatch {name}.sbatch
# Every node needs the recorder and etcd. To resume an interrupted part, submit it again, for example:
#     sbatch --array=3 {name}.sbatch
#SBATCH --job-name={name}
#SBATCH --array=1-{of}
#SBATCH --nodes=1
#SBATCH --exclusive
{time}#SBATCH --requeue
#SBATCH --open-mode=append
#SBATCH --output={name}-%a.log
exec {command} --part \"$SLURM_ARRAY_TASK_ID/{of}\""
    )
}

fn parallel(command: &str, source: &PlanSource, typed: &SweepCommand, of: u32) -> String {
    let name = &source.name;
    let plan = plan_file(source).map(|plan| format!(" --basefile {}", quoted(&plan.to_string_lossy())));
    let (plan, results) = (plan.unwrap_or_default(), quoted(&typed.places.dir.to_string_lossy()));
    let command = quoted(&format!("{command} --part {{}}/{of}"));
    format!(
        "#!/bin/bash
# Runs sweep {name} in {of} parts over SSH with GNU parallel. List the hosts in a file named `hosts`, one per line
# (use localhost, not `:`, for this machine). Each needs the recorder, etcd and rsync. Results are copied back to
# this folder. Rerun this script to resume after a failure, or delete {name}.joblog to start over.
exec parallel --sshloginfile hosts --jobs 1 --joblog {name}.joblog --resume-failed --workdir laggard-{name}{plan} --return {results} \\
    {command} ::: {{1..{of}}}"
    )
}

/// The folder that the parts are started in, in their containers.
const IN_CONTAINER: &str = "/sweep";

fn kubernetes(mut command: Vec<String>, source: &PlanSource, typed: &SweepCommand, members: u8, of: u32) -> String {
    let name = &source.name;
    let in_container = |path: &Path| json!(Path::new(IN_CONTAINER).join(path));
    let job = job_name(name);
    let [config_map, plan_mount, plan_volume] = plan_file(source).map_or_else(Default::default, |plan| {
        let lines: String = source.text.lines().map(|line| format!("    {line}\n")).collect();
        [
            // The 2 gives the indentation, because a plan may begin with spaces.
            format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {job}\ndata:\n  plan: |2+\n{lines}---\n"),
            format!("        - {{name: plan, mountPath: {}, subPath: plan}}\n", in_container(plan)),
            format!("      - {{name: plan, configMap: {{name: {job}}}}}\n"),
        ]
    });
    let data = match &typed.places.data_dir {
        Some(folder) => in_container(folder),
        None => {
            command.extend(["--data-dir".to_owned(), "/data".to_owned()]);
            json!("/data")
        }
    };
    command.extend(["--part".to_owned(), format!("$(JOB_COMPLETION_INDEX)/{of}")]);
    let text = format!(
        include_str!("kubernetes.yaml"),
        name = name,
        of = of,
        job = job,
        config_map = config_map,
        folder = IN_CONTAINER,
        command = json!(command),
        members = members,
        results = in_container(&typed.places.dir),
        data = data,
        plan_mount = plan_mount,
        plan_volume = plan_volume,
    );
    text.trim_end().to_owned()
}

/// Returns a name that Kubernetes accepts, also with the number of a part after it.
fn job_name(name: &Label) -> String {
    const CHARS_MAX: usize = 50;
    let name = name.as_str().to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    format!("laggard-{name}").chars().take(CHARS_MAX).collect::<String>().trim_end_matches('-').to_owned()
}
