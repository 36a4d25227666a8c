//! Incidents that tests/benches/diagnose recorded, each with the fault that was injected.

use std::fs;
use std::path::{Path, PathBuf};

use end_to_end::Workplace;
use serde_json::Value;

use super::{answers, findings, unpack};

const MEMBERS: [&str; 3] = ["etcd0", "etcd1", "etcd2"];

fn incidents(place: &Workplace) -> Vec<(PathBuf, Value)> {
    let mut folders: Vec<_> = fs::read_dir(place.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
    folders.sort();
    let label = |folder: &Path| serde_json::from_slice(&fs::read(folder.join("label.json")).unwrap()).unwrap();
    folders.into_iter().map(|folder| (folder.clone(), label(&folder))).collect()
}

fn is_right(finding: &Value, label: &Value) -> bool {
    let name = finding["member"].as_str().and_then(|id| label["names"].get(id)).unwrap_or(&finding["member"]);
    finding["cause"] == label["cause"] && *name == label["member"]
}

#[test]
fn whole_input_gives_the_injected_member_and_cause() {
    let place = unpack("recorded");
    let incidents = incidents(&place);
    assert!(incidents.len() >= 8);
    for (folder, label) in incidents {
        fs::remove_file(folder.join("label.json")).unwrap();
        let findings = findings(&folder, ".");
        assert!(is_right(&findings[0], &label), "{label}: {findings:#?}");
    }
}

#[test]
fn command_to_reproduce_has_the_injected_member_and_about_its_strength() {
    let place = unpack("recorded");
    let mut commands = String::new();
    for (folder, label) in incidents(&place) {
        let findings = findings(&folder, ".");
        let command = findings[0]["reproduce"].as_str().unwrap_or("nothing");
        if let Some(injected) = label["fault"].as_str().and_then(|fault| fault.strip_prefix("fsync ")) {
            let estimated = command.split(' ').skip_while(|word| *word != "--value").nth(1).unwrap();
            let [injected_ms, estimated_ms] =
                [injected, estimated].map(|time| time.replace("ms", "").parse::<f64>().unwrap());
            assert!((0.7..1.4).contains(&(estimated_ms / injected_ms)), "{label}: {command}");
        }
        commands += &format!("{} on {}: {command}\n", label["fault"], label["member"]);
    }
    insta::assert_snapshot!(commands);
}

#[test]
fn part_of_the_input_is_never_confidently_wrong() {
    let place = unpack("recorded");
    let mut table = String::new();
    for (folder, label) in incidents(&place) {
        let all = ["metrics", "log"].map(|kind| MEMBERS.map(|member| format!("{member}.{kind}")));
        let parts = all.iter().map(|files| files.join(" ")).chain(all.iter().flatten().cloned());
        // A member that logged nothing has no file.
        for part in parts.filter(|part| part.split(' ').all(|file| folder.join(file).exists())) {
            let wrong = findings(&folder, &part).into_iter().filter(|finding| !is_right(finding, &label));
            assert!(wrong.into_iter().all(|finding| finding["confidence"] == "possible"), "{label} from {part}");
            let incident = folder.file_name().unwrap().to_string_lossy();
            table += &format!("{incident}, {part}: {}\n", answers(&folder, &part)[0]);
        }
    }
    insta::assert_snapshot!(table);
}
