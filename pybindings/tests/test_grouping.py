"""`by`, `where` and SQL queries. test_tables.py compares their rows with the command line's."""

from __future__ import annotations

import json
import math
import subprocess
from pathlib import Path

import numpy
import pandas
import pytest

import laggard
from laggard import errors

GUARD_NS = 5_000_000
PERCENTILES = {"p50": 0.5, "p90": 0.9, "p95": 0.95, "p99": 0.99}


@pytest.fixture(scope="module")
def run(runs: laggard.Runs) -> laggard.Run:
    """A run with a follower that is 50 ms slow, and clients that send to all members in turn."""
    return runs.filter(label="delay50_follower_clients_round-robin")[0]


def test_summary_by_member_shows_the_slow_follower(run: laggard.Run) -> None:
    summary = run.summary(by="member").to_pandas()
    during = summary[summary["phase"] == "during"].set_index("member")["response_due_p50_ms"]
    [target] = run.manifest["fault_targets"]
    slow = run.manifest["cluster"]["members"][target]["name"]
    assert len(during) == 3
    assert during[slow] > 50
    assert (during.drop(slow) < 10).all()


def test_summary_by_member_equals_plain_pandas(run: laggard.Run) -> None:
    members = json.loads((run.path / "manifest.json").read_text())["cluster"]["members"]
    fault = pandas.read_parquet(run.path / "faults.parquet").iloc[0]
    operations = pandas.read_parquet(run.path / "operations.parquet")
    due_ns = operations["intended_ns"]
    phases = {
        "all": due_ns >= 0,
        "during": (operations["end_ns"] > fault["applied_ns"] + GUARD_NS) & (due_ns < fault["asked_clear_ns"] - GUARD_NS),
    }
    summary = run.summary(by="member", wide=True).to_pandas().set_index(["member", "phase"])
    for phase, is_in_phase in phases.items():
        groups = operations[is_in_phase].groupby("endpoint")
        assert len(groups) == 3
        for endpoint, group in groups:
            row = summary.loc[members[endpoint]["name"], phase]
            ok = group[group["outcome"] == "ok"]
            assert (row["count"], row["ok"]) == (len(group), len(ok))
            for time, start in [("response_due", "intended_ns"), ("service", "start_ns")]:
                times_ms = numpy.sort(ok["end_ns"] - ok[start]) / 1e6
                for name, fraction in PERCENTILES.items():
                    nearest_rank = times_ms[math.ceil(round(fraction * len(times_ms), 9)) - 1]
                    assert row[f"{time}_{name}_ms"] == pytest.approx(nearest_rank, abs=1e-9), (phase, time, name)


@pytest.mark.parametrize("kind", ["throughput", "latency", "cdf", "delta"])
def test_grouped_plots_equal_the_command_line(run: laggard.Run, analyze, kind: str, tmp_path: Path) -> None:
    path = tmp_path / "plot.svg"
    analyze("plot", "--kind", kind, "--by", "member", "--where", "kind = 'put'", "--dir", run.path, "--output", path)
    plot = run.plot(kind, by=["member"], where="kind = 'put'")
    assert plot.svg == path.read_text(encoding="utf-8")
    assert set(next(iter(plot.data.values())).to_pandas()["member"]) == {"etcd0", "etcd1", "etcd2"}


@pytest.mark.parametrize(
    ("table", "method"),
    [("runs", "list"), ("samples_by_second", "member_samples")]
    + [(name, name) for name in "summary throughput cdf delta severity placement recovery detection causes verdict findings".split()],
)
def test_queries_see_computed_tables(run: laggard.Run, table: str, method: str) -> None:
    options = {} if method in ("member_samples", "throughput", "causes", "findings") else {"wide": True}
    # Compared by value, because SQL makes unsigned columns signed.
    assert run.query(f"SELECT * FROM {table}").to_arrow().to_pylist() == getattr(run, method)(**options).to_arrow().to_pylist()


@pytest.mark.parametrize(
    ("method", "arguments", "args", "expected"),
    [
        ("summary", {"by": "membr"}, ["--by", "membr"], "did you mean member?"),
        ("delta", {"by": "run,"}, ["--by", "run,"], "unknown key"),
        ("cdf", {"where": "respons_ms > 1"}, ["--where", "respons_ms > 1"], "response_ms"),
        ("throughput", {"where": "kind = = 1"}, ["--where", "kind = = 1"], "line 1, column"),
        ("query", {"sql": "SELECT * FROM operation"}, ["SELECT * FROM operation"], "operations"),
        ("query", {"sql": "SELECT run FROM runs WHERE ) --by"}, ["SELECT run FROM runs WHERE ) --by"], "WHERE ) --by"),
    ],
)
def test_errors_equal_the_command_line(run: laggard.Run, analyzer: Path, method: str, arguments, args, expected: str) -> None:
    with pytest.raises(errors.ArgumentError) as raised:
        getattr(run, method)(**arguments)
    _, problem = str(raised.value).split(": ", 1)
    command = subprocess.run([analyzer, method, *args, "--dir", run.path], capture_output=True, text=True)
    assert command.returncode == 2
    assert expected in problem and problem in command.stderr


def test_errors_name_python_arguments(runs: laggard.Runs, run: laggard.Run) -> None:
    with pytest.raises(errors.ArgumentError, match="^kind phases does not support by or where\n"):
        run.plot("phases", by="member")
    with pytest.raises(errors.ArgumentError, match="^by worker,member,phase: .*\nhint: .* with where or pattern,"):
        run.plot("latency", by="worker,member,phase")
    with pytest.raises(errors.ArgumentError, match="hint: .* with pattern, .* `label` to by$"):
        runs.plot("throughput", by="member")
    with pytest.raises(errors.ArgumentError, match=r"^by=\[\]"):
        run.summary(by=[])


def test_user_text_is_unchanged(run: laggard.Run, tmp_path: Path) -> None:
    condition = "kind = 'put' -- not --by or --hold"
    table = run.summary(where=condition)
    assert any(condition in note for note in table.notes)
    assert condition in repr(table) and "--hold" in table._repr_html_()
    assert "--dir" in repr(run.query("SELECT '--dir' AS text FROM runs"))
    folder = tmp_path / "a--dir--pattern"
    folder.mkdir()
    with pytest.raises(errors.NoRunsError, match="^path .*/a--dir--pattern: no runs found"):
        laggard.open(folder)


def test_condition_without_matches_gives_an_empty_table(run: laggard.Run) -> None:
    table = run.summary(by="member", where="response_ms > 60000")
    assert len(table) == 0 and "member" in table.columns
    assert any("no operations match" in note for note in table.notes)


def test_excerpt_counts_all_rows_of_a_long_result(runs: laggard.Runs) -> None:
    table = runs[:15].query("SELECT op_id FROM operations")
    assert len(table) > 10_000
    assert f"the first 60 of {len(table)} rows" in repr(table)


@pytest.mark.parametrize("condition", ["repeat = 1", "repeat = 1 AND outcome = 'ok'", "NOT (repeat > 1 OR outcome <> 'ok')"])
def test_condition_on_a_factor_keeps_the_rates(runs, condition):
    repeats = runs.filter(label="delay50_mid")
    [whole] = repeats.summary(by="label", where=condition).to_pandas().query("phase == 'all'").itertuples()
    assert (whole.runs, round(whole.ops_per_s)) == (1, 100)
    assert repeats.throughput(by="label", where=condition).to_pandas()["ops_per_s"].median() == 100


@pytest.mark.parametrize("condition", ["fault_value = 50", "fault_value = 50 AND kind = 'put'"])
def test_condition_on_a_factor_keeps_the_baselines(runs, condition):
    selected = runs.filter(label="delay*_full").delta(where=condition, wide=True).to_pandas()
    assert list(selected["baselines"]) == [6]
    pandas.testing.assert_frame_equal(selected, runs.filter(label="delay50_full").delta(wide=True).to_pandas())


def test_delta_answers_for_each_role(runs):
    effects = runs.filter(label="delay50_follower_clients_round-robin").delta(by="role").to_pandas().set_index("role")
    assert sorted(effects.index) == ["healthy follower", "healthy leader", "slow follower"]
    assert effects.filter(regex="_answer$").notna().all(axis=None)
    assert effects.query("response_due_p50_ms_answer == 'worse'").index.tolist() == ["slow follower"]
    assert (effects.response_due_p50_ms_reason.notna() == (effects.response_due_p50_ms_answer == "cannot tell")).all()
    assert (effects.ops_per_s_answer == "kept up").all()


@pytest.mark.parametrize("method", ["summary", "throughput", "latency", "cdf", "delta"])
def test_grouping_by_value_keeps_unlike_faults_apart(runs, method):
    both = getattr(runs.filter(label=["delay5_mid", "loss5_mid"]), method)(by="value").to_pandas()
    assert set(both.fault_value) == {5} and set(both.fault_kind) == {"delay", "loss"}
    for kind, rows in both.groupby("fault_kind"):
        alone = getattr(runs.filter(label=f"{kind}5_mid"), method)(by="value").to_pandas().select_dtypes("number")
        pandas.testing.assert_frame_equal(rows[alone.columns].reset_index(drop=True), alone)
