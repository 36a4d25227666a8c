//! Checks that a build knows its version and its commit.

use std::fs;
use std::path::Path;
use std::process::Command;

use end_to_end::requirements::has_programs;
use end_to_end::{Finished, Workplace, cargo, run, workspace};
use run_folder::version::{NUMBER, describe};

#[test]
fn programs_manifests_and_reports_name_the_same_release() {
    let place = Workplace::new();
    fs::write(place.path().join("probe.csv"), "timestamp_ms,latency_ms\n1800000000000,2\n1800000001000,3\n").unwrap();
    let folder = run(&mut place.analyze("import probe.csv --fault none")).expect_code(0).stdout;
    let manifest = fs::read(place.path().join(folder.trim()).join("manifest.json")).unwrap();
    let manifest: serde_json::Value = serde_json::from_slice(&manifest).unwrap();
    assert_eq!(manifest["tool_version"], NUMBER);
    let commit = manifest["tool_commit"].as_str();
    if let Some(expected) = std::env::var("LAGGARD_COMMIT").ok().filter(|commit| !commit.is_empty()) {
        assert_eq!(commit, Some(expected.as_str()));
        let recorder = run(&mut place.recorder("--version")).expect_code(0).stdout;
        assert_eq!(recorder, format!("recorder {NUMBER} (commit {expected})\n"));
    }

    let release = format!("analyze {}", describe(NUMBER, commit));
    assert_eq!(run(&mut place.analyze("--version")).expect_code(0).stdout.trim(), release);
    run(&mut place.analyze("report --output report.html")).expect_code(0);
    assert!(fs::read_to_string(place.path().join("report.html")).unwrap().contains(&release));
}

#[test]
fn changelog_begins_with_this_version() {
    let changelog = fs::read_to_string(workspace().join("CHANGELOG.md")).unwrap();
    assert_eq!(changelog.lines().find_map(|line| line.strip_prefix("## ")), Some(NUMBER));
}

#[test]
fn default_image_has_the_tested_etcd() {
    let read = |file: &str| fs::read_to_string(workspace().join(file)).unwrap();
    let makefile = read("Makefile");
    let tested = makefile.lines().find_map(|line| line.strip_prefix("CURRENT_ETCD := ")).unwrap();
    for file in [
        "recorder/faults/src/docker/image.rs",
        "compose/docker-compose-etcd.yml",
        "compose/docker-compose-etcd-5.yml",
        "compose/README.md",
    ] {
        assert!(read(file).contains(&format!("quay.io/coreos/etcd:v{tested}")), "{file}");
    }
    assert_eq!(run_folder::known_faults::in_version(tested).count(), 0);
}

fn git(dir: &Path, args: &str) -> String {
    let mut git = Command::new("git");
    git.args(["-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"]);
    run(git.args(args.split(' ')).current_dir(dir)).expect_code(0).stdout.trim().to_owned()
}

/// Commits the staged files, and returns the commit.
fn commit(dir: &Path) -> String {
    git(dir, "commit --allow-empty --message test");
    git(dir, "rev-parse --short=10 HEAD")
}

fn build_and_run(package: &Path) -> Finished {
    let mut cargo = cargo();
    cargo.args(["run", "--offline", "--verbose", "--target-dir", "target"]).env_remove("LAGGARD_COMMIT");
    run(cargo.current_dir(package)).expect_code(0)
}

#[test]
fn new_commit_recompiles_the_program_but_not_its_library() {
    if !has_programs("git", "git") {
        return;
    }
    let place = Workplace::new();
    let root = place.path().join("sources");
    let package = root.join("probe");
    fs::create_dir_all(package.join("src")).unwrap();
    let manifest = format!(
        "[workspace]\n[package]\nname = 'probe'\nedition = '2024'\n[dependencies]\nbuild-commit.path = {:?}\n",
        workspace().join("analyze/common/build-commit")
    );
    let main = r#"fn main() { print!("{}", build_commit::commit!().unwrap_or("unknown")); }"#;
    fs::write(package.join("Cargo.toml"), manifest).unwrap();
    fs::write(package.join("src/lib.rs"), "").unwrap();
    fs::write(package.join("src/main.rs"), main).unwrap();

    git(place.path(), "init");
    commit(place.path());
    assert_eq!(build_and_run(&package).stdout, "unknown", "the enclosing repository is not Laggard's");

    git(&root, "init");
    git(&root, "add probe/src");
    let first = commit(&root);
    fs::write(package.join("src/lib.rs"), "\n").unwrap();
    let modified = build_and_run(&package);
    assert_eq!(modified.stdout, format!("{first}-modified"));
    assert!(modified.stderr.contains("--crate-type lib"), "{}", modified.stderr);

    git(&root, "add probe/src");
    let second = commit(&root);
    let rebuilt = build_and_run(&package);
    assert_eq!(rebuilt.stdout, second);
    assert!(!rebuilt.stderr.contains("--crate-type lib"), "{}", rebuilt.stderr);
}
