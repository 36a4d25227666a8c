"""Repeats of one experiment are not ranked against each other, and both programs choose the same baselines."""

import itertools
import json
import random
import subprocess

import pandas as pd
import pytest
from conftest import RECORDED, WORKSPACE, unpack
from reference import Run
from simulation import replace_rows
from used_folder import Builder, edit


@pytest.fixture(scope="module")
def study(tmp_path_factory):
    return unpack(WORKSPACE / "tests/fixtures/studies/three-sweeps.tar.zst", tmp_path_factory.mktemp("study"))


@pytest.fixture(scope="module")
def copy(study, tmp_path_factory):
    """Copies a label's runs without their sweep, so that normal variation explains nothing."""
    builder = Builder(tmp_path_factory.mktemp("sources"), random.Random(1))
    return lambda label, folder: builder.add(folder, label, sorted(study.glob(f"*[0-9]_{label}")))


def test_single_runs_under_loss_are_not_ranked(analyze, copy, tmp_path):
    repeats = copy("loss20_mid", tmp_path)
    medians = [Run(run).measure(50, "during")[0] for run in repeats]
    assert max(medians) > 4 * min(medians)
    for a, b in itertools.combinations(repeats, 2):
        text = analyze("compare", a, b, "--wide")
        assert "*: the variants differ" not in text and "\ndiffer:" not in text, text
    text = analyze("compare", repeats[0], copy("delay1_mid", tmp_path)[0])
    assert any(line.startswith("  median ") and line.endswith("*") for line in text.splitlines()), text


def test_effects_on_two_machines_agree_if_a_delay_added_the_same_time(analyze, copy, tmp_path):
    copy("delay20_mid", tmp_path / "first")
    builder = Builder(tmp_path / "sources", random.Random(2))
    for label, verdict in [("delay20_mid", "agree"), ("delay2_mid", "differ")]:
        builder.add(tmp_path / label, label, builder.pick(label, 3))
        rows = json.loads(analyze("compare", tmp_path / "first", tmp_path / label, "--wide", "--format", "json"))
        row = next(row for row in rows if row["metric"] == "response_due_p99_ms")
        assert row["effect_agreement"] == verdict and row["effect_change_high"] < 0.8


def test_pooled_failures_show_their_range(analyze, copy, tmp_path):
    runs = copy("loss5_mid", tmp_path)
    for run, tenths in zip(runs, [0, 5, 8], strict=True):
        rows = pd.read_parquet(run / "operations.parquet", dtype_backend="pyarrow").astype({"outcome": object})
        rows.loc[rows.intended_ns.between(*Run(run).spans["during"]) & (rows.op_id.astype(int) % 10 < tenths), "outcome"] = "unknown"
        replace_rows(run / "operations.parquet", rows)
    for command in ["delta", "verdict", "report"]:
        analyze(command, "--dir", tmp_path, "--output", tmp_path / command)
        assert "0 to 80 % by run" in " ".join((tmp_path / command).read_text("utf-8").split()), command
    text = analyze("compare", *runs[1:])
    assert any(line.startswith("  failed requests ") and line.endswith("?") for line in text.splitlines()), text


def test_plot_singles_out_clients_only_if_the_verdict_does(analyze, copy, tmp_path):
    label = "follower_clients_round-robin"
    copy(label, tmp_path)
    for is_expected in [True, False]:
        for command in ["plot", "verdict"]:
            analyze(command, "--dir", tmp_path, "--pattern", label, "--output", tmp_path / command)
            assert ("puts through" in (tmp_path / command).read_text("utf-8")) == is_expected, command
        # A real fault stands for a very noisy control.
        for run in copy("leader_clients_round-robin", tmp_path):
            edit(run, {"spec.fault.effect": {"kind": "null"}})


def test_until_and_delta_ignore_baselines_with_a_reelection(analyze, recorder, tmp_path):
    results = unpack(RECORDED, tmp_path)
    sweep = json.loads(next(results.glob("sweeps/*follower.json")).read_text())
    (tmp_path / "follower.toml").write_text(sweep["plan"])
    until = [recorder, "sweep", "follower.toml", "--until", "p99 ±10%", "--dry-run", "--cluster", "sandbox", "--dir", results]
    assert "comparable baselines" not in subprocess.check_output(until, cwd=tmp_path, stderr=subprocess.STDOUT, text=True)
    for path in results.glob("*_baseline/samples.parquet"):
        samples = pd.read_parquet(path, dtype_backend="pyarrow")
        samples.loc[(samples.metric == "raft_term") & (samples.time_ns > 4e9), "value"] += 1
        replace_rows(path, samples)
    assert "comparable baselines" in subprocess.check_output(until, cwd=tmp_path, stderr=subprocess.STDOUT, text=True)
    text = analyze("delta", "--dir", results, "--pattern", "delay1_full")
    assert "ignored 6 baselines with an election" in text and "no baseline for" in text
