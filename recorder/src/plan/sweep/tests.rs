//! Plans as written against the runs that they make.

use clap::Parser;
use run_folder::spec::{Attachment, Effect, Pacing, Peer, Scope, Target};

use super::*;
use crate::cli::{Cli, Command, Preset};

fn try_plan(text: &str) -> Result<SweepPlan> {
    let file = PlanFile::parse("plan.toml", text)?;
    SweepPlan::new(&PlanFile { seed: file.seed.or(Some(1)), ..file })
}

fn plan(text: &str) -> SweepPlan {
    try_plan(text).unwrap_or_else(|error| panic!("{error}"))
}

fn labels(plan: &SweepPlan) -> Vec<&str> {
    plan.runs.iter().map(|run| run.spec.label.as_str()).collect()
}

fn sorted(plan: &SweepPlan, role: Role) -> Vec<&str> {
    let mut labels: Vec<_> =
        plan.runs.iter().filter(|run| run.role == role).map(|run| run.spec.label.as_str()).collect();
    labels.sort_unstable();
    labels
}

/// Returns the message for an invalid plan.
fn refused(text: &str) -> String {
    try_plan(text).expect_err(text).to_string()
}

fn planned_ms(plan: &SweepPlan) -> u64 {
    plan.runs.iter().map(|run| length_ms(&run.spec)).sum()
}

#[test]
fn leader_or_follower_takes_under_eight_minutes() {
    let plan = plan(Preset::LeaderOrFollower.text());
    assert_eq!(sorted(&plan, Role::Experiment).len(), (3 * 3 + 2 * 2) * 4);
    assert!(
        plan.runs.iter().all(|run| run.spec.workload.pacing == Pacing::Closed && run.spec.workload.concurrency == 6)
    );
    let between_runs_ms = 2_500;
    assert!(planned_ms(&plan) + between_runs_ms * (plan.runs.len() as u64) < 8 * 60_000);
}

#[test]
fn lists_are_crossed_or_zipped() {
    let head = "shuffle = false\nbaselines = 0\n[[experiment]]\nfault = \"delay\"\n";
    let lists = "label = \"d{value}_c{concurrency}\"\nvalue = [\"1ms\", \"2ms\"]\nconcurrency = [1, 2]\n";
    assert_eq!(labels(&plan(&format!("{head}{lists}"))), ["d1ms_c1", "d1ms_c2", "d2ms_c1", "d2ms_c2"]);
    assert_eq!(labels(&plan(&format!("{head}combine = \"zip\"\n{lists}"))), ["d1ms_c1", "d2ms_c2"]);
}

#[test]
fn benchmarks_need_no_label_and_get_baselines_only_on_request() {
    let watchers = "shuffle = false\n[[experiment]]\nwatchers = [0, 8, 64]\n";
    assert_eq!(labels(&plan(watchers)), ["watchers0", "watchers8", "watchers64"]);
    assert_eq!(sorted(&plan(&format!("baselines = 1\n{watchers}")), Role::Baseline).len(), 3);
    let flags = plan("shuffle = false\n[[etcd]]\nunsafe-no-fsync = [false, true]\n");
    assert_eq!(labels(&flags), ["run_unsafe-no-fsync-false", "run_unsafe-no-fsync-true"]);
}

#[test]
fn a_range_is_the_list_that_it_stands_for() {
    let head = "shuffle = false\nbaselines = 0\n[[experiment]]\nfault = \"delay\"\nlabel = \"d{value.number}_{value}\"\nvalue = ";
    let runs = |value: &str| plan(&format!("{head}{value}\n")).runs;
    let list = runs("[\"1ms\", \"2.51ms\", \"6.31ms\", \"15.8ms\", \"39.8ms\", \"100ms\"]");
    let range = runs("{ from = \"1ms\", to = \"0.1s\", count = 6, scale = \"log\" }");
    assert_eq!(range, list);
    assert_eq!(range[1].spec.label.as_str(), "d2.51_2.51ms");
    // A range can be zipped like any list, and takes plain numbers where options do.
    let zipped = "shuffle = false\nbaselines = 0\n[[experiment]]\nlabel = \"r{rate}_c{concurrency}\"\ncombine = \"zip\"\n\
                  rate = { from = 100, to = 200, count = 3 }\nconcurrency = [1, 2, 3]\n";
    assert_eq!(labels(&plan(zipped)), ["r100_c1", "r150_c2", "r200_c3"]);
}

#[test]
fn ranges_that_cannot_be_name_their_line_and_their_option() {
    let ranges = [
        "{ from = \"1ms\", to = \"9ms\", count = 1 }",
        "{ from = \"0ms\", to = \"9ms\", count = 3, scale = \"log\" }",
        "{ from = \"1ms\", to = \"9%\", count = 3 }",
        "{ from = \"9ms\", to = \"1ms\", count = 3 }",
        "{ from = \"1ms\", to = \"9ms\", count = 3, scale = \"cubic\" }",
        "{ from = \"1ms\", to = \"9ms\", number = 3 }",
        "{ from = \"1ms\", to = \"9ms\" }",
        "{ from = \"1%\", to = \"9%\", count = 3 }",
    ];
    let errors = ranges.map(|value| {
        let text = format!("[[experiment]]\nlabel = \"d{{value}}\"\nvalue = {value}\nfault = \"delay\"\n");
        format!("{value}: {}", refused(&text))
    });
    insta::assert_snapshot!(errors.join("\n"));
    let problem = refused("[run]\nrate = { from = 1, to = 9, count = 3 }\n[[experiment]]\nlabel = \"d\"\n");
    insta::assert_snapshot!(problem, @"
    plan.toml:2: rate cannot be a list or a range in [run]
    hint: move it to an [[experiment]] block to get one run per value
    ");
}

#[test]
fn every_run_is_what_recorder_run_would_make_of_the_same_options() {
    let sweep = plan(
        "baselines = 0\n[run]\nduration = \"30s\"\nmix = \"put=1,get=2\"\n[[control]]\nlabel = \"one\"\nfault = \"delay\"\n\
         value = \"20ms\"\njitter = \"2ms\"\nscope = \"peers\"\npeer = \"leader\"\ntarget = \"etcd2\"\nat = 5\nfor = \"2s\"\n\
         connections = 3\nrate = 10.5\nnodes = 5\nattach = \"leader\"",
    );
    let typed = "recorder run one --duration=30s --mix=put=1,get=2 --fault delay --value 20ms --jitter 2ms --scope peers \
                 --peer leader --target etcd2 --at 5 --for 2s --connections 3 --rate 10.5 --nodes 5 --attach leader";
    let Command::Run(typed) = Cli::try_parse_from(typed.split_whitespace()).unwrap().command else { panic!() };
    let run = &sweep.runs[0];
    let expected = RunSpec { seed: run.spec.seed, ..super::super::run(&typed.label, &typed.options).unwrap().spec };
    assert_eq!(run.spec, expected);
    assert_eq!(run.role, Role::Control);
}

#[test]
fn mid_is_the_middle_third_and_full_lasts_from_the_start_to_the_end() {
    let text = "baselines = 0\nshuffle = false\n[run]\nduration = \"60s\"\n[[experiment]]\nlabel = \"loss{value.number}_{window}\"\n\
                fault = \"loss\"\nvalue = \"2.5%\"\nwindow = [\"mid\", \"full\"]";
    let check = |duration: &str, third_ms| {
        let runs = plan(&text.replace("60s", duration)).runs;
        let window = |at: usize| runs[at].spec.fault.as_ref().map(|fault| (fault.at_ms, fault.for_ms));
        assert_eq!(runs[0].spec.label.as_str(), "loss2.5_mid");
        assert_eq!([window(0), window(1)], [Some((third_ms, Some(third_ms))), Some((0, None))]);
    };
    check("60s", 20_000);
    check("12", 4_000);
}

#[test]
fn repeats_have_an_order_of_their_own_and_the_seed_tells_it() {
    let text = "repeat = 3\nbaselines = 2\n[[experiment]]\nlabel = \"d{value}\"\nfault = \"delay\"\n\
                value = [\"1ms\", \"2ms\", \"3ms\", \"4ms\", \"5ms\", \"6ms\"]";
    let (first, second) = (plan(text), plan(text));
    assert_eq!(first, second, "the same plan and seed give the same runs");
    assert_eq!(first.runs.len(), 3 * (6 + 2));
    let repeats: Vec<Vec<&str>> = labels(&first).chunks(8).map(<[&str]>::to_vec).collect();
    for repeat in &repeats {
        assert_eq!((repeat[0], repeat[7]), ("baseline", "baseline"), "{repeat:?}");
        let mut runs = repeat[1..7].to_vec();
        runs.sort_unstable();
        assert_eq!(runs, ["d1ms", "d2ms", "d3ms", "d4ms", "d5ms", "d6ms"]);
    }
    assert!(repeats[0] != repeats[1] || repeats[1] != repeats[2], "three times the same order: {repeats:?}");
    let mut seeds: Vec<_> = first.runs.iter().map(|run| run.spec.seed).collect();
    seeds.sort_unstable();
    seeds.dedup();
    assert_eq!(seeds.len(), first.runs.len(), "each run has a seed of its own");
    let other = plan(&text.replace("repeat = 3", "seed = 2"));
    assert_eq!((other.repeat, other.runs.len()), (1, 8));
}

#[test]
fn the_first_repeats_do_not_depend_on_how_many_follow() {
    let text = "[[experiment]]\nlabel = \"l{load}\"\nfault = \"delay\"\nvalue = \"1ms\"\nload = [\"50%\", \"70%\"]";
    let repeated = |repeat| plan(&format!("repeat = {repeat}\n{text}")).runs;
    let (few, many) = (repeated(2), repeated(9));
    assert_eq!(few[..], many[..few.len()]);
    assert_eq!(many[few.len()].repeat, 3);
}

#[test]
fn baselines_are_spread_evenly_one_for_each_workload() {
    let runs: Vec<(Role, RunSpec)> = Vec::new();
    assert!(interleaved(&[], &runs, 3).is_empty());
    let text = "shuffle = false\nbaselines = 3\n[[experiment]]\nlabel = \"d{value}_c{concurrency}\"\nfault = \"delay\"\n\
                value = [\"1ms\", \"2ms\"]\nconcurrency = [1, 2]\nattach = \"target\"\ntarget = \"leader\"";
    let plan = plan(text);
    let expected = [
        "baseline_concurrency1",
        "baseline_concurrency2",
        "d1ms_c1",
        "d1ms_c2",
        "baseline_concurrency1",
        "baseline_concurrency2",
        "d2ms_c1",
        "d2ms_c2",
        "baseline_concurrency1",
        "baseline_concurrency2",
    ];
    assert_eq!(labels(&plan), expected);
    let baseline = &plan.runs[0].spec;
    assert!(baseline.fault.is_none());
    assert_eq!(baseline.workload.attachment, Attachment::Leader, "the clients are where the target is");
}

#[test]
fn maintenance_is_left_out_of_baselines_and_finds_the_process_that_it_restarts() {
    let one = |options: &str| format!("baselines = 1\n[[experiment]]\nlabel = \"care\"\nduration = 30\n{options}");
    let made = plan(&one("db-size = \"50MB\"\ndo = \"defrag at=2s\""));
    let baseline = made.runs.iter().find(|run| run.role == Role::Baseline).unwrap();
    assert!(baseline.spec.faults().next().is_none());
    assert!(made.runs.iter().all(|run| !run.spec.has_fault()), "another recorder may slow members meanwhile");
    assert!(baseline.spec.cluster.database.is_some(), "its database is as large");
    let beside = |fault: &str| {
        one(&format!("{fault}\ntarget = \"etcd1\"\nat = 4\nfor = 3\ndo = \"restart target=etcd1 at=5s\""))
    };
    assert!(refused(&beside("fault = \"pause\"")).contains("restart"), "the new process would not be paused");
    plan(&beside("fault = \"delay\"\nvalue = \"5ms\""));
}

#[test]
fn a_load_has_its_capacity_measured_first() {
    let plan = plan(
        "[[experiment]]\nlabel = \"l{load}_{window}\"\nfault = \"delay\"\nvalue = \"1ms\"\nduration = 10\nwindow = \"mid\"\n\
         load = [\"50%\", \"70%\"]",
    );
    assert_eq!(labels(&plan)[0], "capacity");
    assert_eq!(sorted(&plan, Role::Capacity), ["capacity"], "both loads are shares of one capacity");
    assert_eq!(sorted(&plan, Role::Experiment), ["l50_mid", "l70_mid"]);
    let capacity = &plan.runs[0].spec;
    assert_eq!((capacity.workload.pacing, capacity.workload.load.is_none()), (Pacing::Closed, true));
    assert!(plan.runs[1..].iter().all(|run| is_capacity_of(capacity, &run.spec)));
    assert!(!is_capacity_of(
        &RunSpec { cluster: ClusterSpec { nodes: 5, ..capacity.cluster.clone() }, ..capacity.clone() },
        &plan.runs[1].spec
    ));
}

#[test]
fn a_capacity_is_measured_where_the_clients_of_the_run_are() {
    let plan = plan(
        "baselines = 2\n[[experiment]]\nlabel = \"l{load}\"\nfault = \"delay\"\nvalue = \"1ms\"\nload = \"50%\"\n\
         target = \"leader\"\nattach = \"target\"",
    );
    assert_eq!(labels(&plan), ["capacity", "baseline", "l50", "baseline"], "one capacity for a run and its baselines");
    assert!(plan.runs[..2].iter().all(|run| run.spec.workload.attachment == Attachment::Leader));
    assert_eq!(plan.runs[2].spec.attachment_without_fault(), Attachment::Leader);
}

#[test]
fn baselines_are_one_for_each_workload_however_it_is_written() {
    let text = |more: &str| {
        format!(
            "shuffle = false\n[run]\nattach = \"target\"\n[[experiment]]\nlabel = \"a\"\nfault = \"delay\"\nvalue = \"1ms\"\n\
             duration = \"60s\"\n[[experiment]]\nlabel = \"b\"\nfault = \"delay\"\nvalue = \"2ms\"\nduration = \"1m\"\n{more}"
        )
    };
    assert_eq!(labels(&plan(&text(""))), ["baseline", "a", "b", "baseline"]);
    assert_eq!(labels(&plan(&text("concurrency = 16"))), ["baseline", "a", "b", "baseline"], "16 is the default");
    let of_all = plan(&text("target = \"all\""));
    assert_eq!(labels(&of_all), ["baseline", "a", "b", "baseline"], "of several targets clients ask the baseline's");
    let many =
        "[[experiment]]\nlabel = \"c{concurrency}\"\nfault = \"null\"\nconcurrency = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]";
    assert_eq!(plan(many).runs.len(), 10 + 2 * 10, "one before and one after, of each workload");
}

#[test]
fn relay_gets_a_separate_baseline() {
    let plan = plan(
        "baselines = 1\n[[experiment]]\nlabel = '{mechanism}'\nfault = 'delay'\nvalue = '1ms'\nmechanism = ['queue', 'relay']",
    );
    let relayed = plan.runs.iter().filter(|run| run.spec.cluster.loopback.is_some());
    assert_eq!(relayed.map(|run| run.spec.label.as_str()).collect::<Vec<_>>(), ["baseline_mechanism-relay", "relay"]);
    assert_eq!(sorted(&plan, Role::Baseline), ["baseline", "baseline_mechanism-relay"]);
}

#[test]
fn an_experiment_without_a_fault_has_no_window() {
    let plan = plan(
        "baselines = 0\nshuffle = false\n[run]\nduration = 9\nwindow = \"mid\"\n[[experiment]]\nlabel = \"{fault}_{window}\"\n\
         fault = [\"none\", \"null\"]",
    );
    assert_eq!(labels(&plan), ["none_mid", "null_mid"]);
    assert!(
        plan.runs[0].spec.fault.is_none() && plan.runs[1].spec.fault.as_ref().is_some_and(|fault| fault.at_ms == 3000)
    );
}

#[test]
fn presets_have_the_labels_of_the_older_scripts() {
    let plan_of = |preset: Preset| plan(preset.text());
    let follower = plan_of(Preset::SlowFollower);
    let experiments = sorted(&follower, Role::Experiment);
    assert_eq!(experiments.len(), 24);
    for value in [5, 10, 20, 30, 40, 50] {
        for window in ["full", "mid"] {
            assert!(experiments.contains(&format!("loss{value}_{window}").as_str()), "{experiments:?}");
        }
    }
    let leader = plan_of(Preset::SlowLeader);
    let experiments = sorted(&leader, Role::Experiment);
    assert_eq!(experiments.len(), 12);
    for value in [10, 20, 40, 60, 80, 100] {
        for window in ["full", "mid"] {
            assert!(experiments.contains(&format!("slowleader_{window}{value}ms").as_str()), "{experiments:?}");
        }
    }
    let studies = [Preset::SlowFollowerStudy, Preset::SlowLeaderStudy].map(plan_of);
    for study in &studies {
        let experiments = sorted(study, Role::Experiment);
        assert_eq!(experiments.len(), 40);
        assert!(
            ["loss5_full", "loss50_mid", "delay10_mid", "delay100_full"]
                .iter()
                .all(|label| experiments.contains(label))
        );
        let workload = &study.runs[0].spec.workload;
        assert_eq!((workload.pacing, workload.concurrency), (Pacing::Closed, 10), "so that throughput falls");
    }
    let quick = plan_of(Preset::Quick);
    assert_eq!(labels(&quick), ["baseline", "delay50_mid", "loss5_mid", "loss20_mid", "null_mid", "unusedlink_mid"]);
    assert!(planned_ms(&quick) + 6 * 2_500 <= 120_000, "under two minutes");
    let short = plan_of(Preset::SlowFollowerShort);
    assert_eq!(sorted(&short, Role::Experiment), sorted(&follower, Role::Experiment));
    assert!(planned_ms(&short) + short.runs.len() as u64 * 2_500 <= 15 * 60_000, "15 minutes");
    for spec in short.runs.iter().map(|run| &run.spec) {
        let fault_ms = spec.fault.as_ref().and_then(|fault| fault.for_ms).or(spec.workload.duration_ms);
        assert!(fault_ms >= Some(3 * spec.workload.deadline_ms), "{}", spec.label);
    }
    for plan in [follower, short, leader, quick].into_iter().chain(studies) {
        assert_eq!(sorted(&plan, Role::Control), ["null_mid", "unusedlink_mid"]);
        assert!(!sorted(&plan, Role::Baseline).is_empty());
        let control = |label: &str| {
            plan.runs
                .iter()
                .find(|run| run.spec.label.as_str() == label)
                .and_then(|run| run.spec.fault.clone())
                .unwrap()
        };
        assert_eq!(control("null_mid").effect, Effect::Null);
        let link = control("unusedlink_mid");
        assert_eq!((link.target, link.peer), (Target::Follower, Some(Peer::OtherFollower)));
        let first = &plan.runs[0].spec.workload;
        assert!(plan.runs.iter().all(|run| run.spec.workload == *first), "all can be compared with the baselines");
    }
}

#[test]
fn the_paper_preset_has_a_baseline_for_each_run() {
    let runs = plan(Preset::Paper.text()).runs;
    let (baselines, others): (Vec<_>, Vec<_>) = runs.iter().partition(|run| run.role == Role::Baseline);
    assert_eq!(others.iter().filter(|run| run.role == Role::Experiment).count(), (5 + 4 + 4) * 2 * 3);
    for run in others {
        let attachment = run.spec.attachment_without_fault();
        assert!(baselines.iter().any(|baseline| baseline.spec.workload.attachment == attachment), "{}", run.spec.label);
    }
}

#[test]
fn the_placement_preset_crosses_the_fault_with_the_clients() {
    let plan = plan(Preset::Placement.text());
    assert_eq!((plan.runs.len(), plan.runs.iter().filter(|run| run.role == Role::Experiment).count()), (29, 18));
    assert!((7 * 60_000..8 * 60_000).contains(&(planned_ms(&plan) + 29 * 2_500)), "seven to eight minutes");
    assert_eq!(sorted(&plan, Role::Control), ["null-leader_mid", "null_mid", "unusedlink_mid"]);
    let mut placements = Vec::new();
    for run in plan.runs.iter().filter(|run| run.role == Role::Experiment) {
        let (fault, attachment) = (run.spec.fault.as_ref().unwrap(), &run.spec.workload.attachment);
        assert_eq!((fault.effect, fault.at_ms, fault.for_ms), (Effect::delay(20_000), 4_000, Some(4_000)));
        let scope = match fault.scope {
            Scope::All => "all",
            Scope::Peers => "peers",
            Scope::Clients => "clients",
        };
        assert_eq!(run.spec.label.as_str(), format!("slow-{}_{scope}_at-{attachment}", fault.target));
        assert!((&fault.target, attachment) != (&Target::Leader, &Attachment::Leader), "these are at the target");
        placements.push(run.spec.attachment_without_fault());
    }
    // Each workload has two baselines.
    let baselines: Vec<_> = plan.runs.iter().filter(|run| run.role == Role::Baseline).collect();
    assert_eq!(baselines.len(), 8);
    for attachment in placements {
        let same = baselines.iter().filter(|run| run.spec.workload.attachment == attachment);
        assert_eq!(same.count(), 2, "{attachment}");
    }
}

#[test]
fn errors_name_the_line_and_what_is_known() {
    let plans = [
        "repeat = 3\nbaselinse = 2\n",
        "[run]\nduraton = \"3s\"\n",
        "[[experiment]]\nlabel = \"x\"\nfualt = \"delay\"\n",
        "[[experiment]]\nlabel = \"x\"\n\nfault = \"lag\"\n",
        "[[experiment]]\nlabel = \"x\"\nfault = \"delay\"\nvalue = [\n\"1ms\",\n\"fast\",\n]\n",
        "[[experiment]]\nfault = \"delay\"\n",
        "[[experiment]]\nlabel = \"{speed}\"\nfault = \"delay\"\nvalue = \"1ms\"\n",
        "[[experiment]]\nlabel = \"x\"\nfault = \"delay\"\nvalue = [\"1ms\", \"2ms\"]\n",
        "[[experiment]]\nlabel = \"baseline\"\nfault = \"delay\"\nvalue = \"1ms\"\n",
        "[run\n",
        "repeat = 0\n",
        "",
        "[run]\nkeys = [1, 2]\n",
        "[run]\ndir = \"/tmp\"\n",
        "[experiment]\nlabel = \"x\"\n",
        "[run]\nseed = 3\n",
        "[[experiment]]\nfault = \"delay\"\nlabel = [\"x\", \"y\"]\n",
        "[[experiment]]\nfault = \"null\"\nlabel = \"a b\"\n",
        "[[experiment]]\nlabel = \"x\"\nwindow = \"full\"\n",
    ];
    insta::assert_snapshot!(plans.map(|text| format!("{text:?}\n{}\n", refused(text))).join("\n"));
}

#[test]
fn hosts_are_checked_as_on_the_command_line() {
    for host in ["-v", "node:22", "two words"] {
        let problem = refused(&format!("hosts = [\n\"a\",\n\"{host}\",\n]\n"));
        assert!(problem.starts_with(&format!("plan.toml:3: hosts: {host:?}: ")), "{problem}");
    }
}

#[test]
fn errors_about_options_name_the_line_of_the_option() {
    let four_lines = "[[experiment]]\nlabel = \"x\"\nfault = \"delay\"\nvalue = \"1ms\"\n";
    let endings = [
        "window = \"mid\"\n",
        "window = \"middle\"\nduration = 5\n",
        "combine = \"both\"\n",
        "combine = \"zip\"\nkeys = [1, 2]\nnodes = [3, 5, 7]\n",
        "for = \"40s\"\nduration = \"30s\"\n",
        "nodes = 8\n",
        "keys = []\n",
        "keys = 1979-05-27\n",
        "keys = true\n",
        "rate = 5\nload = \"5%\"\n",
        "keys = 5\ndb-history = \"5%\"\n",
        "duration = 3\nwindow = \"mid\"\njitter = \"2ms\"\n",
        "duration = 9\nalso = \"pause; kill at=10s\"\n",
        "do = \"defrag target=etcd9\"\n",
        "mechanism = \"seccomp\"\n",
        "[[etcd]]\nmax-wals = 3\ndata-dir = \"/\"\n",
    ];
    insta::assert_snapshot!(
        endings.map(|text| format!("{text:?}\n{}\n", refused(&format!("{four_lines}{text}")))).join("\n")
    );
}

/// Most of these plans would exhaust memory if they were expanded first.
#[test]
fn oversized_plans_are_refused_before_they_are_expanded() {
    let list = format!("{:?}", (1..=3000).collect::<Vec<_>>());
    let block = "[[experiment]]\nlabel = \"k{keys}\"\n";
    let thousand = "{ from = 1, to = 1000, count = 1000 }";
    let flags = |count| (0..count).map(|flag| format!("flag{flag} = {thousand}\n")).collect::<String>();
    let plans = [
        format!("{block}keys = {list}\nrate = {list}\nconcurrency = {list}\n"),
        format!("{block}keys = {list}\n[[etcd]]\nmax-wals = {list}\n"),
        format!("{block}keys = {list}\n").repeat(34),
        format!("repeat = 10000\n{block}keys = {list}\n"),
        format!("baselines = 1000\n{block}keys = {list}\n"),
        // The product is more than 2^64.
        format!("{block}[[etcd]]\n{}", flags(7)),
        format!("{block}[[etcd]]\n{}", flags(101)),
        format!("[[experiment]]\nlabel = \"{}\"\nkeys = 1\n", "{keys}".repeat(200)),
    ];
    insta::assert_snapshot!(plans.map(|text| refused(&text)).join("\n"));
}

#[test]
fn a_sweep_may_have_exactly_the_largest_number_of_runs() {
    let text = "repeat = 10000\nbaselines = 1\n[[experiment]]\nlabel = \"d{value}\"\nfault = \"delay\"\n\
                value = { from = \"1ms\", to = \"9ms\", count = 9 }";
    assert_eq!(plan(text).runs.len(), RUNS_MAX);
    assert!(try_plan(&text.replace("count = 9", "count = 10")).is_err());
}

#[test]
fn every_run_is_made_with_every_etcd() {
    let runs = "shuffle = false\nbaselines = 1\n[[experiment]]\nlabel = \"pause\"\nfault = \"pause\"\n";
    let etcd = "[[etcd]]\netcd = \"3.5\"\n[[etcd]]\netcd = [\"3.6, etcd1: 3.7\"]\nelection-timeout = [1000, 5000]\n";
    let sweep = plan(&format!("{runs}{etcd}"));
    let names = ["_etcd3.5", "_etcd3.6,etcd1=3.7_election-timeout1000", "_etcd3.6,etcd1=3.7_election-timeout5000"];
    assert_eq!(sorted(&sweep, Role::Experiment), names.map(|name| format!("pause{name}")));
    assert_eq!(sorted(&sweep, Role::Baseline).len(), 3, "each etcd has baselines of its own");
    let last = &sweep.runs.last().unwrap().spec.cluster.etcd;
    assert_eq!(["etcd0", "etcd1"].map(|member| last.program(member)), [Some("3.6"), Some("3.7")]);
    assert_eq!(last.flags("etcd2").get("election-timeout"), Some(&"5000"));
    // What the label names is not added to it.
    let named = runs.replace("pause\"\nfault", "{etcd}_pause\"\nfault");
    assert!(labels(&plan(&format!("{named}{etcd}"))).contains(&"3.5_pause"));
    // Flags that the recorder sets, and etcds in two places.
    assert!(refused(&format!("{runs}[[etcd]]\ndata-dir = \"/\"\n")).contains("plan.toml:7: --etcd-flag data-dir"));
    let both = refused(&format!("{runs}etcd = \"3.5\"\n[[etcd]]\netcd = \"3.6\"\n"));
    insta::assert_snapshot!(both, @"
    plan.toml:6: `etcd` cannot be set here, because the plan has [[etcd]] blocks
    hint: move the setting to the [[etcd]] blocks
    ");
}

#[test]
fn labels_that_would_be_too_long_stay_valid_and_distinct() {
    let commands = ["1", "2"].map(|end| format!("sleep {}{end}", "0".repeat(80)));
    let runs = plan(&format!("baselines = 1\n[[experiment]]\nfault = 'pause'\napp = {commands:?}")).runs;
    assert!(runs.len() == 4 && runs.iter().map(|run| &run.spec.label).all_unique());
    assert!(runs.iter().all(|run| run.spec.label.as_str().contains("app-sleep-000")));
}

#[test]
fn at_and_for_replace_their_part_of_a_window() {
    let block = "baselines = 0\n[[experiment]]\nlabel = 'x'\nfault = 'pause'\nduration = 30\nwindow = 'mid'";
    for (key, expected) in [("at = 3", (3_000, Some(10_000))), ("for = 2", (10_000, Some(2_000)))] {
        let fault = plan(&format!("{block}\n{key}")).runs.remove(0).spec.fault.unwrap();
        assert_eq!((fault.at_ms, fault.for_ms), expected);
    }
}

#[test]
fn target_reaches_tasks_and_baselines() {
    let block = "baselines = 1\nshuffle = false\n[[experiment]]\nlabel = 'x{target}'\ntarget = ['leader', 'follower']\n\
                 attach = 'target'\nclient-at = 'target'\n";
    for fault in ["do = 'defrag at=1s'", "fault = 'pause'", "fault = 'delay'\nvalue = '0ms'"] {
        let runs = plan(&format!("{block}{fault}")).runs;
        let [leader_baseline, follower_baseline, leader, follower] = &runs[..] else { panic!("{fault}: {runs:?}") };
        for (baseline, experiment, target) in
            [(leader_baseline, leader, Target::Leader), (follower_baseline, follower, Target::Follower)]
        {
            assert!(experiment.spec.faults().all(|fault| fault.target == target), "{fault}");
            assert_eq!(baseline.spec.workload_without_fault(), experiment.spec.workload_without_fault(), "{fault}");
            assert_eq!(baseline.spec.target_with_clients_inside(), Some(&target), "{fault}");
            assert_eq!(experiment.spec.target_with_clients_inside(), Some(&target), "{fault}");
        }
    }
}

#[test]
fn baseline_of_a_task_has_its_clients_at_the_tasks_member() {
    let runs = plan("baselines = 1\n[[experiment]]\nlabel = 'x'\nattach = 'target'\ndo = 'defrag target=leader'").runs;
    assert_eq!(runs[0].spec.workload.attachment, Attachment::Leader);
}

fn warned(text: &str) -> Vec<String> {
    let warnings = warnings(&PlanFile::parse("plan.toml", text).unwrap()).unwrap();
    warnings.iter().map(Error::message).collect()
}

#[test]
fn key_gets_a_warning_only_if_it_acts_in_no_run() {
    let idle = "[run]\ntarget = 'leader'\n[[experiment]]\nlabel = 'idle{keys}'\nkeys = [1, 2]\n";
    assert_eq!(warned(idle), ["plan.toml:2: --target leader is ignored without a fault"]);
    assert!(warned(&format!("{idle}[[experiment]]\nlabel = 'x'\nfault = 'pause'")).is_empty());
}
