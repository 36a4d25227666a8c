//! Lists runs: one row for each run folder, including those that cannot be analysed.

use analyze_read::load::{Listed, imported};
use chrono::{DateTime, SecondsFormat};
use findings::text::fault::describe_faults;
use findings::text::interference;
use run_folder::interference::Interference;
use run_folder::manifest::Role;
use run_folder::phases::Phases;
use run_folder::spec::{Effect, FaultSpec};
use run_folder::{FaultEvent, Manifest, Status};

use crate::table_row::{cells_by, table_row};

cells_by!(ToString::to_string, Status);

table_row! {
    /// A run in the table of `analyze list`.
    pub struct RunRow {
        run: String, "text", "run folder name, which identifies the run";
        label: String, "text", "the run's label, shared by its repeats";
        status: Status, "text", "running, finished, or failed followed by the reason";
        started: Option<String>, "UTC", "wall-clock time when the warm-up ended; null if it never did";
        duration_s: Option<f64>, "s", "length of the workload, excluding the warm-up; null if it never ended";
        fault: Option<String>, "text",
            "the first fault, such as 'delay 20ms (ramp:5s)', and the number of other faults; null without faults";
        fault_kind: Option<&'static str>, "text", "kind of the first fault, such as delay, loss, cpu or fsync";
        fault_value: Option<f64>, "number",
            "strength of the first fault: ms for delay and fsync, Mbit/s for rate, otherwise percent";
        target_members: Option<String>, "text",
            "names of the members that the fault hit; the requested target if it was never injected";
        target_role: Option<String>, "text", "the target's role at injection: leader or follower; null if unknown";
        from_s: Option<f64>, "s", "measured start of the fault, from the end of the warm-up";
        to_s: Option<f64>, "s", "measured end of the fault, from the end of the warm-up";
        confirmed: Option<bool>, "yes/no", "whether measurements confirm the fault; null if not checked, or if it had nothing to act on";
        attachment: Option<String>, "text", "the members that clients send requests to";
        #[wide] client_saturated: Option<String>, "text",
            "evidence that the load generator was saturated; null if there is none";
        #[wide] leader_start: Option<String>, "text", "leader before the warm-up";
        #[wide] leader_injection: Option<String>, "text", "leader when the fault was injected";
        #[wide] leader_end: Option<String>, "text", "leader at the end of the run";
        operations: u64, "count", "rows in operations.parquet, including the warm-up";
        #[wide] backend: Option<String>, "text", "how the members ran: sandbox, docker, hosts or endpoints";
        etcd_version: Option<String>, "text", "etcd version reported by the members";
        #[wide] earlier_runs: Option<u64>, "count", "number of earlier runs on the same cluster";
        #[wide] seed: Option<u64>, "number", "the run's random seed";
        warnings: u64, "count", "warnings recorded for the run";
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        #[wide] number: Option<u64>, "number", "number of the run in its sweep, from 1";
        repeat: Option<u64>, "number", "repeat number, from 1";
        run_role: Option<Role>, "text",
            "experiment, baseline (no fault), control (no effect expected) or capacity (measures maximum throughput)";
        #[wide] reproduces: Option<String>, "text", "name of the run that this run reproduces";
        imported: Option<String>, "text", "source of an imported run; null for recorded runs";
        disturbed: Option<bool>, "yes/no", "whether other programs loaded the machine during the run; null if not measured";
        #[wide] interference: Option<String>, "text", "the load that disturbed the run; null if it was not disturbed or not measured";
    }
}

/// Lists runs, one row each, in the order given. Of imported runs, what the older files do not contain is missing.
pub fn rows<'a>(runs: impl IntoIterator<Item = &'a Listed>) -> Vec<RunRow> {
    runs.into_iter().map(row).collect()
}

fn row(run: &Listed) -> RunRow {
    let Listed { manifest, .. } = run;
    let (cluster, workload, leaders) = (&manifest.cluster, &manifest.spec.workload, &manifest.leaders);
    let (fault, event, place) = (manifest.spec.fault.as_ref(), run.first_fault(), manifest.sweep.as_ref());
    let (from_s, to_s) = phases(run).window().map(|window| window.seconds()).unzip();
    let leader = |index: Option<usize>| index.map(|index| manifest.leader_name(index));
    RunRow {
        run: run.run.clone(),
        label: run.label.clone(),
        status: manifest.status.clone(),
        started: started(manifest),
        duration_s: Some(manifest.clock.workload_end_ns).filter(|&end_ns| end_ns > 0).map(|end_ns| end_ns as f64 / 1e9),
        fault: match manifest.knows("spec.fault") {
            true => fault.map(|fault| fault.in_words() + &also(run)),
            false => Some("unknown".to_owned()),
        },
        fault_kind: fault.map(fault_kind),
        target_members: fault.and_then(|fault| known(run, "spec.fault.target", target(run, fault))),
        target_role: event.and_then(|event| said(&event.role)),
        from_s,
        to_s,
        confirmed: all_confirmed(&run.faults),
        attachment: known(run, "spec.workload.attachment", workload.attachment.to_string()),
        client_saturated: client_saturated(manifest).map(str::to_owned),
        disturbed: manifest.interference.as_ref().map(Interference::is_disturbed),
        interference: interference::describe(manifest),
        leader_start: leader(leaders.start),
        leader_injection: leader(leaders.injection),
        leader_end: leader(leaders.end),
        operations: manifest.rows.operations,
        backend: Some(cluster.backend.clone()),
        etcd_version: known(run, "cluster.etcd_version", cluster.etcd_version.clone()),
        earlier_runs: known(run, "cluster.earlier_runs", cluster.earlier_runs.into()),
        seed: known(run, "spec.seed", manifest.spec.seed),
        warnings: manifest.warnings.len() as u64,
        sweep: place.map(|place| place.sweep.clone()),
        number: place.map(|place| place.number as u64),
        repeat: place.map(|place| place.repeat.into()),
        run_role: place.map(|place| place.role),
        reproduces: manifest.reproduces.clone(),
        imported: manifest.imported.as_ref().map(|imported| imported.source.clone()),
        fault_value: fault.and_then(|fault| fault.effect.severity()),
    }
}

/// Returns the cell of the column `fault_kind`. pandas would read the text `null` as a missing value.
pub(crate) fn fault_kind(fault: &FaultSpec) -> &'static str {
    if fault.effect == Effect::Null { "null fault" } else { fault.effect.kind() }
}

/// Returns the fault's requested target, if known.
pub(crate) fn target_asked(manifest: &Manifest) -> Option<String> {
    manifest.spec.fault.as_ref().filter(|_| manifest.knows("spec.fault.target")).map(|fault| fault.target.to_string())
}

/// Returns which part of the run the fault covers, if known.
pub fn window(manifest: &Manifest) -> Option<&'static str> {
    let fault = manifest.spec.fault.as_ref().filter(|_| manifest.knows("spec.fault.at_ms"))?;
    let duration_ms = manifest.spec.workload.duration_ms;
    let lasts = fault.for_ms.is_none_or(|for_ms| duration_ms.is_some_and(|duration_ms| for_ms >= duration_ms));
    Some(if fault.at_ms == 0 && lasts { "full" } else { "mid" })
}

/// Returns a value if the manifest marks its field as known.
fn known<T>(run: &Listed, field: &str, value: T) -> Option<T> {
    run.manifest.knows(field).then_some(value)
}

/// Returns a text of a fault; imported faults have empty texts for unknown fields.
fn said(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

/// Returns the phases of a run, from its manifest and its faults.
pub(crate) fn phases(run: &Listed) -> Phases {
    imported::phases(run, run.manifest.clock.workload_end_ns)
}

/// Returns the times in which a fault was in force, in seconds after time 0.
pub fn windows_s(run: &Listed, phases: &Phases) -> Vec<(f64, f64)> {
    phases.windows_in_force(&run.faults).into_iter().map(|window| window.seconds()).collect()
}

/// Describes the faults of a run with their measured window, as in `20 ms of delay on a follower (etcd1), 40.0 s to 80.0 s`.
pub fn fault_in_words(run: &Listed) -> String {
    let faults = describe_faults(&run.manifest, &run.faults);
    match phases(run).window().map(|window| window.seconds()) {
        _ if faults.is_empty() => "no fault".to_owned(),
        Some((from_s, to_s)) => format!("{faults}, {from_s:.1} s to {to_s:.1} s"),
        None if run.manifest.imported.is_some() => format!("{faults}, at an unknown time"),
        None => format!("{faults}, never injected"),
    }
}

/// Returns the evidence that a run's load generator was saturated. The cluster may have been slow as well.
pub fn client_saturated(manifest: &Manifest) -> Option<&str> {
    manifest.generator.as_ref()?.client_saturated.as_deref()
}

fn started(manifest: &Manifest) -> Option<String> {
    let origin_ns = Some(manifest.clock.origin_unix_ns).filter(|&origin_ns| origin_ns > 0)?;
    Some(DateTime::from_timestamp_nanos(origin_ns).to_rfc3339_opts(SecondsFormat::Millis, true))
}

fn also(run: &Listed) -> String {
    match run.manifest.spec.also.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    }
}

fn target(run: &Listed, spec: &FaultSpec) -> String {
    // An event of an imported run does not name its target, but its manifest may.
    let mut hit: Vec<usize> = run.faults_of(0).filter_map(|event| usize::try_from(event.target).ok()).collect();
    if hit.is_empty() && run.manifest.imported.is_some() {
        hit.clone_from(&run.manifest.fault_targets);
    }
    hit.sort_unstable();
    hit.dedup();
    let hit: Vec<&str> = hit.into_iter().map(|index| run.manifest.member_name(index)).collect();
    if hit.is_empty() { spec.target.to_string() } else { hit.join(" ") }
}

fn all_confirmed(faults: &[FaultEvent]) -> Option<bool> {
    let judged: Vec<bool> = faults.iter().filter_map(|fault| fault.confirmed).collect();
    (!judged.is_empty()).then(|| judged.iter().all(|&confirmed| confirmed))
}

#[cfg(test)]
mod tests {
    use analyze_read::Messages;
    use analyze_read::load::list;
    use chrono::DateTime;
    use run_folder::synthetic::{sweep, write_run};
    use run_folder::{FaultsWriter, reader};

    use super::*;

    #[test]
    fn the_list_is_the_same_as_with_all_columns_of_the_faults() {
        let results = tempfile::tempdir().unwrap();
        let folder = write_run(results.path(), &sweep(4, 100, 1)[3], DateTime::UNIX_EPOCH).unwrap();
        let main = reader::faults(&folder).unwrap().remove(0);
        let main = FaultEvent { fault_id: 1, loss_percent: Some(5.0), peer: Some(2), confirmed: Some(false), ..main };
        let faults = vec![FaultEvent { fault_id: 0, number: Some(1), target: 1, ..main.clone() }, main];
        let mut writer = FaultsWriter::create(&folder).unwrap();
        faults.iter().for_each(|fault| writer.push(fault).unwrap());
        writer.finish().unwrap();
        let mut manifest = folder.manifest().unwrap();
        manifest.update_checksums(&folder).unwrap();
        manifest.write(&folder.manifest_json()).unwrap();
        let listed = list(&[analyze_read::load::Entry::read(folder.dir()).unwrap()], &mut Messages::default());
        assert_ne!(listed[0].faults, faults, "some columns are not read");
        assert_eq!(rows(&listed), rows(&[Listed { faults, ..listed[0].clone() }]));
    }
}
