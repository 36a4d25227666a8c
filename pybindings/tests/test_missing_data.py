"""Taking data away never improves a result: a failing gate never passes, and harm never becomes "none".

LAGGARD_REMOVALS=200 tries more random removals for each recording.
"""

import json
import os
import random
import shlex
import shutil
import subprocess

import pytest
from conftest import FIXTURES, RECORDED, unpack
from pyarrow import compute, parquet
from simulation import update_checksum

import laggard

RULES = [
    "during.p99 <= 3 * before", "during.p50 <= 3 * baseline", "p50 < 3ms", "p99 < 50ms", "max < 1s", "mean < 10ms",
    "service.p90 < 10ms", "after.p99 < 20ms", "error_rate <= 0.1%", "unknown == 0", "recovery < 0.5s", "longest_gap < 0.5s",
    "member.caught_up < 0.2s", "leader_changes == 0", "during.leader_changes == 0", "leaderless_s < 1", "fsync.p99 <= 16ms",
    "leases_lost == 0",
]
RECORDINGS = {
    "elections": (FIXTURES / "recorded.tar.zst", ["election", "killed"]),
    "leases": (FIXTURES / "regressions.tar.zst", ["stall_etcd3.5.12"]),
    "sweep": (RECORDED, ["slowleader_full2ms", "loss5_mid"]),
}
TRIPLED = "during.put.p99 <= 3 * before"


def edit_json(path, change):
    content = json.loads(path.read_text())
    change(content)
    path.write_text(json.dumps(content))


def keep_rows(run, table, condition):
    path = run / f"{table}.parquet"
    rows = parquet.read_table(path).filter(condition)
    parquet.write_table(rows, path, compression="zstd")
    update_checksum(path)
    edit_json(run / "manifest.json", lambda manifest: manifest["rows"].update({table: len(rows)}))


def remove_something(run, rng):
    """Damages a run, and says how."""
    manifest = json.loads((run / "manifest.json").read_text())
    # Shorter gaps are within what a timed-out status request leaves.
    start = rng.randrange(manifest["clock"]["workload_end_ns"] - 2_000_000_000)
    is_earlier = compute.field("time_ns") < start
    # Outside of a sweep, nothing records that a run existed.
    part = rng.choice(["late samples", "middle samples", "member", "scrapes", "end", "workload"] + ["run"] * 2 * bool(manifest.get("sweep")))
    if part == "run":
        shutil.rmtree(run)
    elif part == "middle samples":
        keep_rows(run, "samples", is_earlier | (compute.field("time_ns") > start + rng.randrange(2, 9) * 1_000_000_000))
    elif part == "member":
        keep_rows(run, "samples", is_earlier | (compute.field("member") != rng.randrange(3)))
    elif part == "scrapes":
        keep_rows(run, "samples", is_earlier | ~compute.starts_with(compute.field("metric"), "etcd_"))
    else:
        keep_rows(run, "samples", is_earlier)
    if part in ("end", "workload"):
        keep_rows(run, "operations", compute.field("end_ns") < start)
    if part == "workload":
        edit_json(run / "manifest.json", lambda manifest: manifest["clock"].update(workload_end_ns=start))
    return f"{run.name}: {part} from {start / 1e9:.1f} s"


def judge(analyze, folder, label, rules):
    """Returns the set of answers to each rule, and about each quantity."""
    answers = {}
    selection = ["--dir", folder, "--pattern", label, "--format", "json"]
    for row in json.loads(analyze("gate", rules, *selection)):
        answers.setdefault((row["text"], row["of"]), set()).add(row["verdict"])
    for row in json.loads(analyze("verdict", "--findings", *selection)):
        answers.setdefault(row["quantity"], set()).add(row["answer"])
    return answers


@pytest.mark.parametrize("name", RECORDINGS)
def test_removing_data_never_improves_a_result(analyze, name, tmp_path):
    bundle, labels = RECORDINGS[name]
    whole = unpack(bundle, tmp_path / "whole")
    for manifest in list(whole.glob("*/manifest.json")):
        if not manifest.parent.name.endswith((*labels, "baseline")):
            shutil.rmtree(manifest.parent)
    rules = tmp_path / "rules.toml"
    rules.write_text("".join(f'[[rule]]\nrule = "{rule}"\nof = "{of}"\n' for rule in RULES for of in ("run", "label")))
    harms = {label: [key for key, answers in judge(analyze, whole, label, rules).items() if answers & {"fail", "worse"}] for label in labels}
    assert all(len(keys) > 3 for keys in harms.values()), harms

    problems = []
    for seed in range(int(os.environ.get("LAGGARD_REMOVALS", "10"))):
        rng = random.Random(seed)
        label = rng.choice(labels)
        damaged = shutil.copytree(whole, tmp_path / "damaged")
        runs = sorted(damaged.glob(f"*_{label}"))
        runs = rng.sample(runs, rng.randint(1, len(runs))) + [run for run in sorted(damaged.glob("*_baseline")) if rng.random() < 0.1]
        removed = [remove_something(run, rng) for run in runs]
        if any(damaged.glob(f"*_{label}")):
            answers = judge(analyze, damaged, label, rules)
            if improved := [key for key in harms[label] if answers.get(key, {"absent"}) <= {"pass", "unchanged", "better"}]:
                problems.append(f"seed {seed}: {improved} after removing {removed}")
        shutil.rmtree(damaged)
    assert not problems, "\n".join(problems)


@pytest.fixture
def gate(analyzer, tmp_path):
    """Runs a gate, and checks that Markdown and JUnit agree with its exit code."""

    def run(folder, *arguments):
        markdown, junit = tmp_path / "gate.md", tmp_path / "gate.xml"
        command = [analyzer, "gate", *arguments, "--dir", folder, "--markdown", markdown, "--junit", junit]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert ("all pass" in markdown.read_text()) == (done.returncode == 0)
        assert ("<error" in junit.read_text() or "<failure" in junit.read_text()) == (done.returncode != 0)
        return done.returncode, " ".join((done.stdout + done.stderr).split())

    return run


@pytest.fixture
def sweeps(tmp_path):
    return unpack(RECORDED, tmp_path / "sweeps")


@pytest.fixture
def elections(tmp_path):
    return unpack(FIXTURES / "recorded.tar.zst", tmp_path / "my o'd runs")


@pytest.mark.filterwarnings("ignore::laggard.LaggardWarning")
def test_gate_cannot_tell_for_absent_runs_unless_it_does_not_select_them(gate, sweeps):
    for run in list(sweeps.glob("*_clients_*")):
        if not run.name.endswith("_follower_clients_healthy-follower"):
            shutil.rmtree(run)
    code, output = gate(sweeps, "--sweep", "latest", "--rule", TRIPLED)
    assert code == 5 and "cannot tell: 15 of 18" in output
    assert gate(sweeps, "--pattern", "*_follower_clients_healthy-follower", "--rule", TRIPLED)[0] == 0
    verdicts = laggard.open(sweeps, sweep="latest").gate(TRIPLED).to_pandas()["verdict"]
    assert verdicts.value_counts().to_dict() == {"cannot tell": 15, "pass": 3}


@pytest.mark.filterwarnings("ignore::laggard.LaggardWarning")
def test_gate_counts_an_absent_experiment_however_the_others_were_selected(gate, sweeps):
    rule = "error_rate <= 100%"
    absent = laggard.open(sweeps, "*_follower_clients_target")
    for run in absent:
        shutil.rmtree(run.path)
    runs = laggard.open(sweeps)
    for selection in [
        runs.filter(label="*_follower_clients_*"),
        runs.filter(fault_kind="delay", target="follower"),
        runs.filter(lambda run: "_follower_clients_" in run.label),
        runs.filter(sweep="latest", repeat=1),
        laggard.open(sweeps, "*_follower_clients_*").filter(fault_kind="delay"),
        laggard.open(list(sweeps.glob("*_follower_clients_*"))),
    ]:
        rows = selection.gate(rule).to_pandas()
        assert set(rows[rows.verdict == "cannot tell"].label) == set(absent.labels), selection
    for selection in [
        runs.filter(label="*_leader_clients_*").filter(fault_kind="delay"),
        laggard.open(sweeps, "*_leader_clients_*").filter(repeat=1),
        runs.filter(fault_kind="loss"),
    ]:
        assert selection.gate(rule).verdict == "pass", selection
    code, output = gate(runs.filter(label="*_leader_clients_*")[0].path, "--rule", rule)
    assert code == 0 and "only the named runs were checked" in output


def test_rule_on_a_label_needs_the_repeats_of_a_single_named_run(gate, sweeps, tmp_path):
    kept, removed, _ = sweeps.glob("*_follower_clients_target")
    rules = tmp_path / "rules.toml"
    rules.write_text("[[rule]]\nof = 'label'\nrule = 'error_rate <= 100%'")
    assert gate(kept, str(rules))[0] == 0
    shutil.rmtree(removed)
    assert gate(kept, str(rules))[0] == 5


def test_filter_treats_sweep_and_status_as_text(sweeps):
    runs = laggard.open(sweeps)
    latest = laggard.open(sweeps, sweep="latest")
    assert runs.filter(sweep="latest") == runs.filter(sweep=lambda name: name.endswith("_placement")) == latest != runs
    assert runs.filter(status=lambda status: status == "finished") == runs
    with pytest.raises(laggard.errors.NoRunsError, match=r"values of sweep are '\d+_"):
        runs.filter(sweep="last")


def test_gate_on_one_part_expects_only_its_runs(gate, sweeps):
    edit_json(next(sweeps.glob("sweeps/*_placement.json")), lambda plan: plan.update(parts=3))
    for manifest in list(sweeps.glob("*_clients_*/manifest.json")):
        edit_json(manifest, lambda content: content["sweep"].update(part={"number": 2, "of": 3}))
        if json.loads(manifest.read_text())["sweep"]["repeat"] != 2:
            shutil.rmtree(manifest.parent)
    code, output = gate(sweeps, "--sweep", "latest", "--rule", "error_rate < 1%")
    assert code == 0 and "6 verdicts" in output and "only part 2/3" in output
    shutil.rmtree(next(sweeps.glob("*_clients_*")))
    assert gate(sweeps, "--sweep", "latest", "--rule", "error_rate < 1%")[0] == 5


def test_misspelt_label_is_an_error_and_replaces_an_earlier_pass(gate, elections, tmp_path):
    rules = tmp_path / "rules.toml"
    rules.write_text('[[rule]]\nrule = "count > 0"\nruns = ["delay60_mid", "election"]\n')
    assert gate(elections, rules, "--pattern", "delay60_mid")[0] == 0
    rules.write_text(rules.read_text().replace("election", "eletcion"))
    code, output = gate(elections, rules)
    assert code == 3 and '"eletcion" matches no label' in output and "closest labels are election" in output


def test_leadership_is_unknown_after_the_last_sample(gate, analyze, elections):
    run = next(elections.glob("*_election"))
    keep_rows(run, "samples", compute.field("time_ns") < 2_000_000_000)
    code, output = gate(run, "--rule", "leader_changes == 0", "--rule", "leaderless_s < 1")
    assert code == 5 and "cannot tell: 2 of 2" in output
    assert "leader changes not measured" in " ".join(analyze("verdict", "--dir", run).split())


def test_latency_rules_count_unacknowledged_requests(gate, elections):
    code, output = gate(elections, "--pattern", "killed", "--rule", "during.p50 < 10ms")
    assert code == 4 and " 199.8 ms" in output
    for rule, expected in [("during.service.p50 < 10ms", 4), ("during.service.p90 < 10s", 5), ("during.mean < 10s", 5)]:
        assert gate(elections, "--pattern", "killed", "--rule", rule)[0] == expected, rule


def test_unreadable_manifest_is_no_pass(gate, elections):
    next(elections.glob("*_killed/manifest.json")).write_text("{")
    assert gate(elections, "--rule", "count > 0")[0] == 1


def test_suggested_recovery_is_quoted(gate, elections):
    run = next(elections.glob("*_killed"))
    edit_json(run / "manifest.json", lambda manifest: manifest.update(status={"state": "running"}))
    assert shlex.split(gate(elections, "--rule", "count > 0")[1].split("`")[1]) == ["recorder", "recover", str(run)]


def test_failed_baseline_is_not_drawn_as_a_reference(analyze, sweeps, tmp_path):
    selection = ["--dir", sweeps, "--sweep", "20261224_020448_leader", "--pattern", "*_full20ms", "--pattern", "baseline", "--include-failed"]
    for is_failed in (False, True):
        written = analyze("plot", "--kind", "cdf", "--with-data", "--output", tmp_path / "cdf.svg", *selection)
        assert ("cdf_baselines.csv" in written) != is_failed
        levels = json.loads(analyze("plot", "--kind", "phases", "--format", "json", *selection))
        assert any(row["phase"] == "baseline" != row["label"] for row in levels) != is_failed
        for manifest in sweeps.glob("*_baseline/manifest.json"):
            edit_json(manifest, lambda content: content.update(status={"state": "failed", "reason": "interrupted", "recovered": False}))


def test_tables_agree_on_an_interval_and_have_none_against_a_single_baseline(analyze, sweeps):
    def upper_limits():
        selection = ["--dir", sweeps, "--pattern", "slowleader_full20ms", "--format", "json"]
        ends = [json.loads(analyze(table, *selection))[0]["response_due_p50_ms_ratio_high"] for table in ("delta", "placement")]
        return {*ends, json.loads(analyze("severity", "--metric", "response_due_p50_ms", *selection))[0]["ratio_high"]}

    [limit] = upper_limits()
    assert limit is not None
    for run in list(sweeps.glob("*_baseline")):
        if run.name != "20261224_020700_baseline":
            shutil.rmtree(run)
    assert upper_limits() == {None}
