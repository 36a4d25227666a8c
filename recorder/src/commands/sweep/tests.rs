//! Tests of resuming, with run folders that have only a manifest.

mod lists;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use chrono::DateTime;
use clap::Parser;
use itertools::Itertools;
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use run_folder::manifest::{Role, Status, SweepPlace};
use run_folder::spec::{Effect, PendingDefaults};
use run_folder::synthetic::{Shape, write_run};
use run_folder::{Manifest, RunFolder};

use super::*;
use crate::cli::{Cli, Command, EtcdOptions, Places};

/// Parses and completes a command line, as the program does.
fn parse(words: &[String]) -> Result<SweepCommand> {
    let Cli { command: Command::Sweep(mut args), mut credentials } =
        Cli::parse_from([&["recorder".to_owned()], words].concat())
    else {
        panic!("not a sweep: {words:?}")
    };
    earlier::complete(&mut args, &mut credentials)?;
    args.places.credentials = credentials.resolve("NO_VARIABLES")?;
    Ok(*args)
}

fn split(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}

/// A results folder, and a recorder that writes manifests instead of running anything.
struct Study {
    dir: tempfile::TempDir,
    template: Manifest,
    /// The second in which the next run starts.
    clock_s: i64,
}

impl Study {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let other = tempfile::tempdir().unwrap();
        let template = write_run(other.path(), &Shape::busy(1, 1), DateTime::default()).unwrap().manifest().unwrap();
        Self { dir, template, clock_s: 0 }
    }

    fn results(&self) -> &Path {
        self.dir.path()
    }

    fn plan(&self, options: &str) -> Result<SweepManifest> {
        let (source, args) =
            source::read(&parse(&split(&format!("sweep {options} --dir {}", self.results().display())))?)?;
        let mut draft = Draft::new(&source, &args)?;
        draft.plan.runs.iter_mut().for_each(|run| run.spec.workload.defaults = PendingDefaults::default());
        let (mut sweep, _) = draft.into_manifest(&args, None)?;
        sweep.find_attempts(self.results())?;
        Ok(sweep)
    }

    fn resumed_name(&self) -> Result<String> {
        Ok(self.plan("--resume")?.name.to_string())
    }

    /// Records so many runs, and is interrupted in the next one.
    fn record(&mut self, options: &str, runs: usize) -> SweepManifest {
        let mut sweep = self.plan(options).unwrap();
        for (index, run) in sweep.runs.iter().filter(|run| run.finished().is_none()).enumerate().take(runs + 1) {
            let interrupted = Status::Failed { reason: "interrupted".to_owned(), recovered: false };
            self.write_attempt(&sweep.id, run, if index < runs { Status::Finished } else { interrupted });
        }
        fs::create_dir_all(SweepManifest::folder(self.results())).unwrap();
        sweep.find_attempts(self.results()).unwrap();
        sweep.set_superseded_aside(self.results()).unwrap();
        sweep.ended_unix_ns = sweep.runs.iter().all(|run| run.finished().is_some()).then_some(1);
        sweep.write(self.results()).unwrap();
        sweep
    }

    fn write_attempt(&mut self, id: &str, run: &SweepRun, status: Status) {
        self.clock_s += 1;
        let time = DateTime::from_timestamp(self.clock_s, 0).unwrap();
        let folder = RunFolder::create(self.results(), &run.spec.label, time).unwrap();
        let SweepRun { number, repeat, role, extension, .. } = *run;
        let sweep = Some(SweepPlace { sweep: id.to_owned(), number, repeat, role, part: None, extension });
        let mut manifest = Manifest { spec: run.spec.clone(), sweep, status, ..self.template.clone() };
        manifest.clock.origin_unix_ns = self.clock_s;
        fs::write(folder.manifest_json(), serde_json::to_string(&manifest).unwrap()).unwrap();
    }

    fn finished(&self) -> Vec<(String, Manifest)> {
        let folders = RunFolder::list(self.results()).unwrap();
        let runs = folders.iter().map(|folder| (folder.name(), folder.manifest().unwrap()));
        runs.filter(|(_, manifest)| manifest.status == Status::Finished).collect()
    }
}

/// An edit of the plan, and a command that records it until it is interrupted.
#[derive(Debug, Clone)]
struct Step {
    delays_ms: BTreeSet<u64>,
    is_whole_run: bool,
    repeat: u32,
    runs: usize,
}

fn step() -> impl Strategy<Value = Step> {
    (btree_set(1..5_u64, 1..4), any::<bool>(), 1..3_u32, 0..8_usize)
        .prop_map(|(delays_ms, is_whole_run, repeat, runs)| Step { delays_ms, is_whole_run, repeat, runs })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(117), failure_persistence: None, cases: 32, ..Default::default() })]

    #[test]
    fn each_planned_run_ends_with_one_folder_that_has_its_settings(steps in vec(step(), 1..5)) {
        let mut study = Study::new();
        let path = study.results().join("study.toml");
        for (index, step) in steps.iter().enumerate() {
            let values: Vec<_> = step.delays_ms.iter().map(|ms| format!("{ms}ms")).collect();
            let window = if step.is_whole_run { "full" } else { "mid" };
            let block = format!("label = 'delay{{value}}'\nfault = 'delay'\nvalue = {values:?}\nwindow = '{window}'");
            fs::write(&path, format!("baselines = 1\n[[experiment]]\nduration = '3s'\n{block}")).unwrap();
            let options = if index == 0 { "--rate 70 --keep-raw" } else { "--resume --force" };
            study.record(&format!("{} --repeat {} {options}", path.display(), step.repeat), step.runs);
        }
        fs::remove_file(&path).unwrap();
        let sweep = study.record("--resume", 100);

        let last = steps.last().unwrap();
        let finished = study.finished();
        prop_assert!(sweep.definition.as_ref().unwrap().options.contains("keep-raw"));
        for (repeat, delay_ms) in itertools::iproduct!(1..=last.repeat, &last.delays_ms) {
            let matching = finished.iter().filter(|(_, run)| {
                let fault = run.spec.fault.as_ref();
                fault.is_some_and(|fault| fault.effect == Effect::delay(delay_ms * 1000) && (fault.at_ms == 0) == last.is_whole_run)
                    && run.sweep.as_ref().unwrap().repeat == repeat
            });
            prop_assert_eq!(matching.count(), 1, "{} ms in repeat {}", delay_ms, repeat);
        }
        let experiments = sweep.runs.iter().filter(|run| run.role == Role::Experiment);
        prop_assert_eq!(experiments.count(), last.delays_ms.len() * last.repeat as usize);
        for run in &sweep.runs {
            let numbered = finished.iter().filter(|(_, other)| other.sweep.as_ref().unwrap().number == run.number);
            let folders: Vec<_> = numbered.map(|(name, other)| (name.as_str(), &other.spec)).collect();
            prop_assert_eq!(folders, [(run.finished().unwrap(), &run.spec)]);
            prop_assert_eq!(run.spec.workload.rate_per_s, Some(70.0));
        }
    }
}

#[test]
fn folder_with_the_number_of_another_run_does_not_count() {
    let mut study = Study::new();
    let mut sweep = study.record("quick", 100);
    sweep.runs[1].spec.fault.as_mut().unwrap().effect = Effect::delay(1);
    sweep.find_attempts(study.results()).unwrap();
    assert_eq!(sweep.runs.iter().positions(|run| run.finished().is_none()).collect::<Vec<_>>(), [1]);
}

#[test]
fn bare_resume_takes_the_unfinished_sweep_and_asks_if_there_are_several() {
    let mut study = Study::new();
    assert!(study.resumed_name().unwrap_err().message().contains("no sweep found"));
    study.record("--fault loss --value 5%", 100);
    assert_eq!(study.resumed_name().unwrap(), "loss");
    let quick = study.record("quick", 1);
    assert_eq!(study.resumed_name().unwrap(), "quick");
    let placement = study.record("placement", 0);
    let error = study.resumed_name().unwrap_err().to_string();
    assert!(error.contains(&quick.id) && error.contains(&placement.id) && !error.contains("_loss"), "{error}");
}

#[test]
fn any_sweep_is_resumed_by_its_id_or_its_command_and_extended_by_a_longer_list() {
    let commands = [
        "--fault none --rtt 2ms,20ms",
        "--fault none --rtt 2ms,20ms --nodes 3,5",
        "--fault none --rtt 5ms,50ms",
        "--fault pause --rtt 2ms,20ms",
        "quick --fault none --rtt 2ms,20ms",
    ];
    let mut study = Study::new();
    let sweeps = commands.map(|command| study.record(command, 1));
    for (command, sweep) in commands.iter().zip(&sweeps) {
        let path = sweep.path(study.results()).display().to_string();
        for name in [*command, &sweep.id, &path] {
            assert_eq!(study.plan(&format!("{name} --resume")).unwrap().runs, sweep.runs, "{name}");
        }
        let longer = study.plan(&format!("{} --resume", command.replace("0ms", "0ms,70ms"))).unwrap();
        assert_eq!((&longer.id, 2 * longer.runs.len()), (&sweep.id, 3 * sweep.runs.len()), "{command}");
    }
}

#[test]
fn another_question_does_not_extend_a_sweep_unless_that_is_named() {
    let mut study = Study::new();
    let sweep = study.record("--fault none --watchers 0,4", 1);
    for other in ["--fault none --tls on,off", "--fault pause --watchers 0,4"] {
        assert!(study.plan(&format!("{other} --resume")).unwrap_err().message().contains("has these options"));
    }
    assert_eq!(study.plan(&format!("{} --tls on,off --resume", sweep.id)).unwrap().runs.len(), 4);
}

#[test]
fn value_that_is_added_to_a_sweep_without_a_fault_is_an_extension() {
    let mut study = Study::new();
    study.record("--fault none --nodes 3,5", 100);
    let sweep = study.plan("--resume --nodes 3,5,7 --repeat 2").unwrap();
    assert_eq!(sweep.runs.len(), 6);
    assert!(sweep.runs.iter().all(|run| run.extension == (run.spec.cluster.nodes == 7).then_some(1)));
}

#[test]
fn typed_options_replace_the_stored_ones_that_they_contradict() {
    let stored = "--fault loss --value 5% --rate 50 --etcd-flag max-wals=1 --etcd-flag election-timeout=2s \
                  --endpoints a:1 --allow-remote --repeat 2";
    let definition =
        source::read(&parse(&split(&format!("sweep {stored} --keep-disturbed"))).unwrap()).unwrap().0.definition;
    let merge = |typed: &str| {
        let args = parse(&split(&format!("sweep {typed}"))).unwrap();
        earlier::merge_options(&definition, &args.typed.options).arguments().join(" ")
    };
    assert_eq!(merge(stored), merge(""));
    assert_eq!(
        merge("--fault pause --concurrency 4 --etcd-flag ETCD_MAX_WALS=1,2 --endpoints b:1 --until 10%"),
        "--fault pause --concurrency 4 --endpoints b:1 --etcd-flag ETCD_MAX_WALS=1,2 --etcd-flag election-timeout=2s \
         --keep-disturbed --until 10%"
    );
}

#[test]
fn every_option_comes_back_from_the_manifest_except_the_password() {
    let common = "--fault gemodel,pause --value 1%,9% --target leader,etcd1 --seed 3 --repeat 9 --duration 3s \
                  --reuse-cluster --keep-raw --keep-disturbed --rate 5,7.5 --concurrency 4 --until 10%";
    let clusters = [
        "--cluster docker:a --image b --etcd c --etcd-version 3.7.4 --etcd-flag a=1 --etcd-flag b=2 --tls --users",
        "--hosts a,b,c --data-dir d",
        "--endpoints a:1 --allow-remote --metrics-endpoints a:2 --quota 8GiB --cacert a --cert b --key c \
         --insecure-skip-tls-verify --user root:hunter2",
    ];
    for cluster in clusters {
        let typed = split(&format!("sweep --preset quick {common} {cluster} --dir results"));
        let (source, args) = source::read(&parse(&typed).unwrap()).unwrap();
        let printed = source.definition.arguments(Path::new("results"));
        let without_password = typed.iter().map(|word| word.replace(":hunter2", ""));
        assert_eq!(printed.iter().cloned().sorted().collect_vec(), without_password.sorted().collect_vec());

        let Command::Run(run) =
            Cli::parse_from(split(&format!("recorder run x {cluster} --keep-raw --dir results"))).command
        else {
            panic!("not a run")
        };
        let mut expected = Places { credentials: args.places.credentials.clone(), ..run.options.shared.places };
        // These are in the plan.
        expected.etcd = EtcdOptions { flags: Vec::new(), is_tls: false, has_users: false, ..expected.etcd };
        assert_eq!(format!("{:?}", args.places), format!("{expected:?}"));
    }
}

fn labels(sweep: &SweepManifest) -> String {
    sweep.runs.iter().map(|run| run.spec.label.as_str()).sorted().join(" ")
}

fn specs(sweep: SweepManifest) -> Vec<run_folder::spec::RunSpec> {
    sweep.runs.into_iter().map(|run| run.spec).collect()
}

/// Options, and the name and the labels of their sweep.
const SWEEPS_OF_SETTINGS: [(&str, &str, &str); 7] = [
    ("--rtt 2ms,70ms,150ms --fault none", "healthy_rtt", "healthy_rtt150ms healthy_rtt2ms healthy_rtt70ms"),
    ("--nodes 3,5,7 --fault none --concurrency 64", "healthy_nodes", "healthy_nodes3 healthy_nodes5 healthy_nodes7"),
    ("--fault none --tls on,off", "healthy_tls", "healthy_tls-off healthy_tls-on"),
    ("--fault loss --value 15% --target leader,follower", "loss_target", "loss15_mid_follower loss15_mid_leader"),
    (
        "--fault pause --target leader --for 2s --etcd-flag election-timeout=1s,2.5s",
        "pause_election-timeout",
        "pause_mid_election-timeout1s pause_mid_election-timeout2.5s",
    ),
    (
        "--fault none --etcd-flag etcd1:metrics=basic,extensive",
        "healthy_etcd1-metrics",
        "healthy_etcd1-metrics-basic healthy_etcd1-metrics-extensive",
    ),
    (
        "--fault loss --value 20% --attach pinned,round-robin",
        "loss_attach",
        "loss20_mid_attach-pinned loss20_mid_attach-round-robin",
    ),
];

#[test]
fn sweep_of_a_setting_is_named_after_it_and_has_only_a_run_for_each_value() {
    for (options, name, expected) in SWEEPS_OF_SETTINGS {
        let sweep = Study::new().plan(options).unwrap();
        assert_eq!((sweep.name.as_str(), labels(&sweep).as_str()), (name, expected));
    }
}

#[test]
fn sweep_of_a_setting_is_reproduced_by_resume_by_its_command_and_by_its_printed_plan() {
    for (options, ..) in SWEEPS_OF_SETTINGS {
        let options = format!("{options} --seed 1");
        let mut study = Study::new();
        let sweep = study.record(&options, 1);
        let stored_plan = sweep.resolved_plan().to_owned();
        let command = sweep.definition.as_ref().unwrap().arguments(Path::new("etcd_bench_results"))[1..].join(" ");
        let planned = specs(sweep);
        assert_eq!(specs(study.plan("--resume").unwrap()), planned, "{options}");
        assert_eq!(specs(Study::new().plan(&command).unwrap()), planned, "{command}");

        let path = study.results().join("printed.toml");
        fs::write(&path, stored_plan).unwrap();
        assert_eq!(specs(Study::new().plan(&format!("{} --seed 1", path.display())).unwrap()), planned, "{options}");
    }
}

#[test]
fn resume_with_a_longer_list_keeps_the_finished_runs() {
    let mut study = Study::new();
    let first = study.record("quick --rate 100", 100);
    let resumed = study.plan("quick --resume --rate 100,200").unwrap();
    let finished = resumed.runs.iter().filter(|run| run.finished().is_some());
    assert_eq!((finished.count(), resumed.runs.len()), (first.runs.len(), 2 * first.runs.len()));
}

#[test]
fn only_light_runs_may_share_the_machine() {
    for (options, cpus, obstacle) in [
        ("", 1, None),
        ("leader-or-follower", 1, None),
        ("--fault none --rate 1000", 1, Some("up to 1000 requests")),
        ("--fault none --rate 1000", 2, None),
        ("--fault none --rate 500 --nodes 5", 1, Some("the limit is 360")),
        ("--fault none --watchers 8", 1, Some("up to 1800 requests")),
        ("--fault none --value-size 10kB", 8, Some("6.0 MB a second")),
        ("--fault none --concurrency 2", 8, Some("closed loop")),
        ("--fault none --concurrency 2 --rtt 10ms --mix get_serializable", 8, Some("closed loop")),
        ("--fault none --concurrency 64 --rtt 10ms", 2, Some("up to 6400 requests")),
        ("maintenance", 8, Some("fills a database")),
    ] {
        let specs = specs(Study::new().plan(options).unwrap());
        let found = specs.iter().find_map(|spec| demand::find_obstacle(spec, cpus));
        assert_eq!(found.is_some(), obstacle.is_some(), "{options}: {found:?}");
        assert!(found.zip(obstacle).is_none_or(|(found, obstacle)| found.contains(obstacle)), "{options}");
    }
}
