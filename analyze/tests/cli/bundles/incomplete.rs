//! Law 7: a run that failed or is unfinished is missing in a bundle too, and every command treats both alike.

use std::fs;

use analyze::cli::Cli;
use chrono::DateTime;
use clap::CommandFactory;
use rand::SeedableRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_xoshiro::Xoshiro256PlusPlus as Random;
use run_folder::{RunFolder, Status, SweepManifest};

use super::Place;
use crate::planted::{plant, slow_middle, small_sweep};

/// Commands that take no results folder, or do not read it.
const OTHER_COMMANDS: [&str; 4] = ["bundle", "columns", "diagnose", "import"];
const RULE: &str = "during.p50 < 1h";

#[derive(Debug, Clone, Copy)]
enum Mishap {
    Failed,
    /// As after a full disk.
    FailedWithoutRows,
    Unfinished,
}

impl Mishap {
    const ALL: [Self; 3] = [Self::Failed, Self::FailedWithoutRows, Self::Unfinished];

    fn apply(self, run: &RunFolder) {
        let mut manifest = run.manifest().unwrap();
        manifest.status = match self {
            Self::Unfinished => Status::Running,
            _ => Status::Failed { reason: "a member died".to_owned(), recovered: false },
        };
        manifest.write(&run.manifest_json()).unwrap();
        match self {
            Self::Failed => {}
            Self::FailedWithoutRows => fs::remove_file(run.operations_parquet()).unwrap(),
            Self::Unfinished => {
                fs::rename(run.operations_parquet(), run.operations_journal()).unwrap();
                fs::remove_file(run.faults_parquet()).unwrap();
            }
        }
    }
}

/// Returns a call of each command that reads runs.
fn calls(run: &str) -> Vec<Vec<String>> {
    let cli = Cli::command();
    let commands = cli.get_subcommands().map(clap::Command::get_name).filter(|name| !OTHER_COMMANDS.contains(name));
    let calls = commands.map(|command| {
        let args = match command {
            "compare" => vec!["delay5_mid", "delay20_mid", "--format", "csv"],
            "diagram" => vec!["--type", "timeline", "--format", "ascii", "--run", run],
            "gate" => vec![RULE, "p50 <= 1000 * baseline", "--format", "csv"],
            "query" => vec!["SELECT run, count(*) FROM operations GROUP BY run ORDER BY run", "--format", "csv"],
            "report" => vec!["--output", "report.html"],
            _ => vec!["--format", "csv"],
        };
        [command].into_iter().chain(args).map(str::to_owned).collect()
    });
    calls.collect()
}

/// Returns the exit code, the output and the messages, without what depends on where the runs are.
fn outcome(place: &Place, call: &[&str], dir: &str) -> (i32, String, String) {
    let (code, mut out, err) = place.run(&[call, &["--dir", dir]].concat());
    if call[0] == "report" {
        out = fs::read_to_string(place.path("report.html")).unwrap();
    }
    let path = regex::Regex::new(r"\S*(results|all\.tar\.zst)\b").unwrap();
    let next_step = regex::Regex::new("unfinished; (only its manifest is here|if it is .*?`.*?`)").unwrap();
    let [out, err] =
        [out, err].map(|text| path.replace_all(&next_step.replace_all(&text, "unfinished"), "DIR").into_owned());
    (code, out, err)
}

#[test]
#[cfg_attr(windows, ignore = "expects Unix paths")]
fn every_command_treats_a_bundle_like_its_folder() {
    for (seed, is_sweep) in [(1, true), (2, false)] {
        let random = &mut Random::seed_from_u64(seed);
        let place = Place::empty();
        small_sweep(&place.results(), "20270115_080000_slow", 2, 0);
        let mut runs = RunFolder::list(&place.results()).unwrap();
        if !is_sweep {
            for run in &runs {
                run_folder::Manifest { sweep: None, ..run.manifest().unwrap() }.write(&run.manifest_json()).unwrap();
            }
        }
        // The first repeat stays whole.
        let second = &mut runs[5..];
        second.shuffle(random);
        let mishaps = [Mishap::Failed, Mishap::Unfinished, *Mishap::ALL.choose(random).unwrap()];
        mishaps.iter().zip(&*second).for_each(|(mishap, run)| mishap.apply(run));
        let failed = second[0].name();
        place.bundle(&["--no-report"], "all.tar.zst");

        for call in calls(&failed) {
            let mut call: Vec<_> = call.iter().map(String::as_str).collect();
            if !is_sweep && !["gate", "list"].contains(&call[0]) {
                call.push("--include-failed");
            }
            let folder = outcome(&place, &call, "results");
            assert_ne!(folder.0, 2, "{call:?}: {}", folder.2);
            assert!(call[0] != "gate" || folder.0 == 5, "{folder:?}");
            assert_eq!(outcome(&place, &call, "all.tar.zst"), folder, "seed {seed}: {call:?}");
        }
    }
}

#[test]
fn gate_cannot_tell_on_any_bundle_with_an_incomplete_repeat() {
    for mishap in Mishap::ALL {
        let place = Place::empty();
        let [good, bad] = [(); 2].map(|()| plant(&place.results(), "slow", &slow_middle(), true, |_| {}));
        assert_eq!(place.run(&["gate", RULE, "--dir", "results"]).0, 0);
        mishap.apply(&bad);
        for selection in [&[][..], &["--pattern", "slow"], &[good.name().as_str()]] {
            place.bundle(&[&["--force", "--no-report"], selection].concat(), "all.tar.zst");
            assert_eq!(place.run(&[&["gate", RULE, "--dir", "results"], selection].concat()).0, 5);
            let (code, out, _) = place.run(&["gate", RULE, "--dir", "all.tar.zst"]);
            assert!(code == 5 && out.contains(&bad.name()), "{mishap:?}, {selection:?}: {out}");
        }
    }
}

#[test]
fn bundle_keeps_the_plan_of_a_sweep_without_runs() {
    let place = Place::with_two_runs();
    let spec = RunFolder::list(&place.results()).unwrap()[1].manifest().unwrap().spec;
    let mut sweep = SweepManifest::new(&place.results(), "lost".parse().unwrap(), DateTime::default());
    let role = run_folder::manifest::Role::Experiment;
    sweep.runs.push(run_folder::sweep::SweepRun {
        number: 1,
        repeat: 1,
        role,
        extension: None,
        spec,
        attempts: Vec::new(),
    });
    fs::create_dir(place.results().join("sweeps")).unwrap();
    sweep.write(&place.results()).unwrap();
    place.bundle(&["--no-report"], "all.tar.zst");
    assert_eq!(["results", "all.tar.zst"].map(|dir| place.run(&["gate", RULE, "--dir", dir]).0), [5, 5]);

    fs::write(sweep.path(&place.results()), "{").unwrap();
    let (code, _, err) = place.run(&["bundle", "--dir", "results", "--no-report", "-o", "damaged.tar.zst"]);
    assert!(code == 1 && err.contains("invalid manifest") && !place.path("damaged.tar.zst").exists(), "{err}");
}

#[test]
fn run_in_a_subfolder_must_be_excluded_before_bundling() {
    let place = Place::with_two_runs();
    plant(&place.results().join("later"), "slow", &slow_middle(), true, |_| {});
    assert_eq!(place.run(&["gate", RULE, "--dir", "results"]).0, 5);
    let (code, _, err) = place.run(&["bundle", "--dir", "results", "-o", "all.tar.zst"]);
    assert!(code == 3 && err.contains("move them to excluded/") && !place.path("all.tar.zst").exists(), "{err}");
    fs::rename(place.results().join("later"), place.results().join("excluded")).unwrap();
    place.bundle(&["--no-report"], "all.tar.zst");
}
