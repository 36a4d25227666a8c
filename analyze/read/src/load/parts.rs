//! Sweeps whose parts were made separately: what is missing of them, what was made twice, and which had another etcd.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use findings::design::group;
use run_folder::manifest::{Role, SweepPlace};
use run_folder::{Manifest, Part, Status, SweepManifest};

use super::Entry;
use crate::load::Listed;
use crate::numbers::counted;

/// A repeat of a part: its sweep, its part and its number. Runs that measure the capacity belong to none.
type Repeat = (String, Part, Option<u32>);

fn repeat(place: &SweepPlace) -> Option<Repeat> {
    Some((place.sweep.clone(), place.part?, (place.role != Role::Capacity).then_some(place.repeat)))
}

/// The finished runs of a machine in one repeat: their numbers and names.
#[derive(Debug, Default)]
struct OfMachine {
    host: String,
    runs: BTreeMap<usize, String>,
}

/// Chooses the runs that count in each repeat. Machines differ, so they are those of a single one: that with the most
/// finished runs, the earlier one if equal. `runs` are names and manifests in order of time.
fn choose<'a>(runs: impl Iterator<Item = (String, &'a Manifest)>) -> BTreeMap<Repeat, OfMachine> {
    let mut made: BTreeMap<Repeat, Vec<OfMachine>> = BTreeMap::new();
    for (name, manifest) in runs.filter(|(_, manifest)| manifest.status == Status::Finished) {
        let Some((place, repeat)) = manifest.sweep.as_ref().and_then(|place| Some((place, repeat(place)?))) else {
            continue;
        };
        let machines = made.entry(repeat).or_default();
        let host = &manifest.host.id;
        if !machines.iter().any(|machine| machine.host == *host) {
            machines.push(OfMachine { host: host.clone(), ..OfMachine::default() });
        }
        let machine = machines.iter_mut().find(|machine| machine.host == *host);
        machine.expect("added above").runs.entry(place.number).or_insert(name);
    }
    // `max_by_key` returns the last of equal ones.
    let most = |machines: Vec<OfMachine>| machines.into_iter().rev().max_by_key(|machine| machine.runs.len());
    made.into_iter().filter_map(|(repeat, machines)| Some((repeat, most(machines)?))).collect()
}

/// Marks the runs of parts that were recorded more than once, as by a part that was started on two machines.
pub(super) fn mark_superseded(entries: &mut [Entry]) {
    let chosen = choose(entries.iter().filter_map(|entry| Some((entry.folder.name(), entry.manifest.as_deref()?))));
    for entry in entries {
        let Some(Manifest { sweep: Some(place), host, .. }) = entry.manifest.as_deref() else { continue };
        let Some(machine) = repeat(place).and_then(|repeat| chosen.get(&repeat)) else { continue };
        entry.is_superseded =
            machine.runs.get(&place.number).map_or(host.id != machine.host, |name| *name != entry.folder.name());
    }
}

/// Says how many runs of each part are superseded.
pub(super) fn describe_superseded(entries: &[Entry]) -> impl Iterator<Item = String> {
    let superseded = entries.iter().filter(|entry| entry.is_superseded);
    let repeats = superseded.filter_map(|entry| repeat(entry.manifest.as_ref()?.sweep.as_ref()?));
    group(repeats.map(|(sweep, part, _)| (sweep, part)), PartialEq::eq).into_iter().map(|runs| {
        let (sweep, part) = &runs[0];
        let runs = if runs.len() == 1 { "1 run is".to_owned() } else { format!("{} runs are", runs.len()) };
        format!("part {part} of sweep {sweep} was recorded twice: {runs} left out to avoid double counting")
    })
}

/// Says which parts of a sweep ran another etcd than the others, so that their runs are no repeats of each other.
pub(super) fn other_etcds<'a>(listed: impl IntoIterator<Item = &'a Listed>) -> Vec<String> {
    // For each sweep and label, because a plan can ask for several versions.
    let mut etcds: BTreeMap<(&str, &str), BTreeMap<String, BTreeSet<Part>>> = BTreeMap::new();
    for run in listed.into_iter().filter(|run| run.manifest.status == Status::Finished) {
        if let Some(SweepPlace { sweep, part: Some(part), .. }) = &run.manifest.sweep {
            let cluster = &run.manifest.cluster;
            let etcd = format!("etcd {} ({})", cluster.etcd_version, cluster.backend);
            etcds.entry((sweep, &run.label)).or_default().entry(etcd).or_default().insert(*part);
        }
    }
    let mut notes: BTreeMap<&str, String> = BTreeMap::new();
    for ((sweep, _), etcds) in etcds.iter().filter(|(_, etcds)| etcds.len() > 1) {
        let in_words = |(etcd, parts): (&String, &BTreeSet<Part>)| {
            format!("{etcd} in {}", parts.iter().map(Part::to_string).collect::<Vec<_>>().join(", "))
        };
        let etcds = etcds.iter().map(in_words).collect::<Vec<_>>().join("; ");
        // One label shows it.
        notes.entry(sweep).or_insert_with(|| {
            format!(
                "the parts of sweep {sweep} were recorded on different clusters, so their runs are not pooled: {etcds}"
            )
        });
    }
    notes.into_values().collect()
}

/// Says which parts of sweeps lack runs, if all runs of a results folder are listed.
pub fn incomplete_parts(results: &Path, listed: &[Listed]) -> Vec<String> {
    let in_parts = listed.iter().filter_map(|run| run.manifest.sweep.as_ref().filter(|place| place.part.is_some()));
    let ids: BTreeSet<&String> = in_parts.map(|place| &place.sweep).collect();
    let chosen = choose(listed.iter().map(|run| (run.run.clone(), &run.manifest)));
    let mut notes = Vec::new();
    for id in ids {
        let Ok(sweep) = SweepManifest::read(results, id) else { continue };
        let of = sweep.parts.unwrap_or(1);
        let lacking = (1..=of).filter_map(|number| {
            let part = Part { number, of };
            let planned = sweep.runs.iter().filter(|run| run.role == Role::Capacity || part.has(run.repeat)).count();
            let of_part = chosen.iter().filter(|((sweep, made, _), _)| sweep == id && *made == part);
            let made: usize = of_part.map(|(_, machine)| machine.runs.len()).sum();
            (made < planned).then(|| format!("part {part} has {made} of {}", counted(planned, "run")))
        });
        let lacking: Vec<String> = lacking.collect();
        if !lacking.is_empty() {
            notes.push(format!("sweep {id} is incomplete: {}", lacking.join(", ")));
        }
    }
    notes
}

#[cfg(test)]
mod tests {
    use chrono::DateTime;
    use run_folder::synthetic::{Shape, write_run};

    use super::*;

    #[test]
    fn a_repeat_has_the_runs_of_the_machine_that_made_most_of_it() {
        let results = tempfile::tempdir().unwrap();
        let part = Part { number: 1, of: 1 };
        // Machine, repeat, number, and whether it counts, in order of time.
        let made = [
            ("a", 1, 1, false),
            ("b", 1, 1, true),
            ("b", 1, 2, true),
            ("a", 1, 2, false),
            ("b", 1, 3, true),
            ("b", 1, 3, false),
            ("b", 2, 4, true),
            ("a", 2, 4, false),
        ];
        let write = |(second, &(host, repeat, number, _)): (i64, &(&str, u32, usize, bool))| {
            let place = SweepPlace {
                sweep: "s".to_owned(),
                number,
                repeat,
                role: Role::Baseline,
                part: Some(part),
                extension: None,
            };
            let shape = Shape { place: Some(place), ..Shape::busy(1, 1) };
            let folder = write_run(results.path(), &shape, DateTime::from_timestamp(second, 0).unwrap()).unwrap();
            let mut manifest = folder.manifest().unwrap();
            manifest.host.id = host.to_owned();
            manifest.write(&folder.manifest_json()).unwrap();
            Entry::read(folder.dir()).unwrap()
        };
        let mut written: Vec<_> = (0..).zip(&made).map(write).collect();
        mark_superseded(&mut written);
        assert_eq!(written.iter().map(|entry| !entry.is_superseded).collect::<Vec<_>>(), made.map(|run| run.3));
        assert_eq!(
            describe_superseded(&written).collect::<Vec<_>>(),
            ["part 1/1 of sweep s was recorded twice: 4 runs are left out to avoid double counting"]
        );
    }
}
