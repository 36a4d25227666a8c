"""Tables: the numbers of the command line, in every library."""

from __future__ import annotations

import csv
import io
import json
import math
import re
from functools import partial
from pathlib import Path

import duckdb
import pandas
import polars
import pyarrow
import pytest

import laggard
from laggard import errors

COUNTS_SQL = "SELECT run, member_name, COUNT(*) AS count FROM operations GROUP BY run, member_name ORDER BY run, member_name"

QUESTIONS = [
    ("list", {}, ["list"]),
    ("summary", {}, ["summary"]),
    ("throughput", {}, ["throughput"]),
    ("throughput", {"by": "member"}, ["throughput", "--by", "member"]),
    ("throughput", {"bin": 0.25}, ["throughput", "--bin", "250ms"]),
    ("cdf", {}, ["cdf"]),
    ("delta", {}, ["delta"]),
    ("delta", {"by": "run"}, ["delta", "--by", "run"]),
    ("summary", {"by": "member"}, ["summary", "--by", "member"]),
    ("summary", {"by": "label, role", "where": "kind = 'put'"}, ["summary", "--by", "label,role", "--where", "kind = 'put'"]),
    ("throughput", {"by": ["run", "outcome"], "to_s": 4}, ["throughput", "--by", "run,outcome", "--to", "4"]),
    ("cdf", {"by": ("label", "role"), "where": "phase = 'during'"}, ["cdf", "--by", "label,role", "--where", "phase = 'during'"]),
    ("delta", {"by": "label"}, ["delta", "--by", "label"]),
    ("delta", {"by": "role", "where": "kind = 'put'"}, ["delta", "--by", "role", "--where", "kind = 'put'"]),
    ("query", {"sql": COUNTS_SQL}, ["query", COUNTS_SQL]),
    ("recovery", {}, ["recovery"]),
    ("recovery", {"by": "run", "hold_s": 1.0, "share": 90.0}, ["recovery", "--by", "run", "--hold", "1", "--share", "90"]),
    ("severity", {}, ["severity"]),
    ("severity", {"crossings": True, "begins": 20.0, "metric": "ops_per_s"}, ["severity", "--crossings", "--begins", "20", "--metric", "ops_per_s"]),
    ("placement", {}, ["placement"]),
    ("detection", {}, ["detection"]),
    ("causes", {}, ["causes"]),
    ("verdict", {}, ["verdict"]),
    ("overview", {}, ["verdict", "--overview"]),
    ("findings", {}, ["verdict", "--findings"]),
    ("verdict", {"by": "sweep"}, ["verdict", "--by", "sweep"]),
    ("verdict", {"by": "run"}, ["verdict", "--by", "run"]),
    ("member_samples", {"metric": "raft_lag_max_entries"}, ["samples", "--metric", "raft_lag_max_entries"]),
    ("check", {}, ["check"]),
    ("gate", {"rules": "during.put.p50 <= 1.1 * before"}, ["gate", "--rule", "during.put.p50 <= 1.1 * before"]),
]

SINGLE = [("summary", {}), ("summary", {"by": "member"}), ("cdf", {"by": "role"}), ("delta", {"by": "run"}), ("recovery", {"by": "run"}), ("verdict", {"by": "run"}), ("check", {}), ("member_samples", {})]


def rows_of(analyze, *typed: object) -> list[dict[str, object]]:
    """The rows that the command line gives; it says by its exit code what a gate or a check found."""
    return json.loads(analyze(*typed, "--format", "json"))


def same(python: object, typed: object) -> bool:
    """Whether two cells are the same; JSON has no other numbers than floats."""
    if isinstance(python, float) and isinstance(typed, (int, float)):
        return math.isclose(python, typed, rel_tol=1e-15)
    return python == typed


@pytest.mark.parametrize(("method", "arguments", "typed"), QUESTIONS, ids=lambda value: " ".join(value) if isinstance(value, list) else None)
def test_numbers_are_those_of_the_command_line(runs: laggard.Runs, analyze, method, arguments, typed) -> None:
    chosen = laggard.open(runs.folder, pattern=["delay*_mid", "loss20_mid"])
    table = getattr(chosen, method)(**arguments)
    patterns = ["--pattern", "delay*_mid", "--pattern", "loss20_mid"]
    agree(table, rows_of(analyze, *typed, "--dir", runs.folder, *patterns))


@pytest.mark.parametrize("method", "list summary cdf delta recovery severity placement detection verdict overview".split())
def test_wide_equals_the_export_and_only_adds_columns(runs: laggard.Runs, analyze, method: str) -> None:
    make = getattr(laggard.open(runs.folder, pattern="loss*_mid"), method)
    command = ["verdict", "--overview"] if method == "overview" else [method]
    default, wide = make(), make(wide=True)
    agree(wide, rows_of(analyze, *command, "--wide", "--dir", runs.folder, "--pattern", "loss*_mid"))
    assert set(default.columns) < set(wide.columns)
    assert wide.to_arrow().select(default.columns).equals(default.to_arrow())


def agree(table: laggard.Table, rows: list[dict[str, object]]) -> None:
    python = table.to_arrow().to_pylist()
    assert len(python) == len(rows) == len(table) > 0
    for mine, theirs in zip(python, rows, strict=True):
        assert list(mine) == list(theirs) == table.columns
        assert all(same(mine[name], theirs[name]) for name in mine), (mine, theirs)


@pytest.mark.parametrize(("method", "arguments"), SINGLE, ids=lambda value: value if isinstance(value, str) else "")
def test_one_run_has_the_same_tables(runs: laggard.Runs, analyze, method: str, arguments: dict[str, str]) -> None:
    run = runs.filter(label="delay20_mid")[0]
    typed = ["samples" if method == "member_samples" else method, *(word for name in arguments for word in ("--by", arguments[name]))]
    agree(getattr(run, method)(**arguments), rows_of(analyze, *typed, "--dir", run.path))


def test_comparisons_are_those_of_the_command_line(runs: laggard.Runs, analyze) -> None:
    follower, leader = (laggard.open(runs.folder, pattern=labels) for labels in ("delay*_mid", "slowleader_mid*"))
    metrics = ["--metric", "response_due_p50_ms", "--metric", "not_ok_share"]
    rows = rows_of(analyze, "compare", "delay*_mid", "slowleader_mid*", "--dir", runs.folder, *metrics, "--wide")
    agree(follower.compare(leader, metric=["response_due_p50_ms", "not_ok_share"], wide=True), rows)
    agree(follower.compare(leader), rows_of(analyze, "compare", "delay*_mid", "slowleader_mid*", "--dir", runs.folder))


def test_every_column_is_documented(runs: laggard.Runs) -> None:
    rows = laggard.columns().to_arrow().to_pylist()
    few = runs.filter(label="delay20_mid")
    tables = [few.summary(), few.delta(), few.recovery(), few.detection(), few.severity(), few.placement(), few.verdict(), few.throughput(), few.cdf(), few.check()]
    factors = [row for row in rows if row["table"] == "factors" and row["column"] in ("fault_kind", "fault_value", "repeat")]
    appended = factors + [row for row in rows if row["table"] == "appended"]
    for table in tables:
        own = [row for row in rows if row["table"] == table.name]
        known = [re.sub(r"\\{[a-z_]+\\}", "[a-z0-9_]+", re.escape(row["column"])) for row in own + appended]
        assert own, table.name
        unknown = [name for name in table.columns if not any(re.fullmatch(column, name) for column in known)]
        assert not unknown, (table.name, unknown)
    with pytest.raises(errors.ArgumentError, match='unknown table "sumary"\nhint: .* summary'):
        laggard.columns("sumary")


def test_every_library_takes_a_table(runs: laggard.Runs) -> None:
    summary = runs[:4].summary()
    arrow = summary.to_arrow()
    assert isinstance(arrow, pyarrow.Table) and arrow.equals(pyarrow.table(summary))
    assert arrow.shape == summary.shape
    assert polars.DataFrame(summary).equals(summary.to_polars())
    assert summary.to_polars().shape == summary.shape
    frame = summary.to_pandas()
    assert isinstance(frame, pandas.DataFrame) and frame.shape == summary.shape
    if hasattr(pandas.DataFrame, "from_arrow"):
        assert pandas.DataFrame.from_arrow(summary).shape == summary.shape
    counted = duckdb.sql("select sum(ok) as ok from summary").fetchall()
    assert counted[0][0] == sum(arrow["ok"].to_pylist())
    assert frame["response_due_p99_ms"].tolist() == summary.to_polars()["response_due_p99_ms"].to_list()


def test_percentiles_are_those_of_plain_pandas(runs: laggard.Runs) -> None:
    run = runs.filter(label="null_mid")[0]
    operations = run.operations(["kind", "intended_ns", "start_ns", "end_ns", "outcome"]).to_pandas()
    ok = operations[(operations["outcome"] == "ok") & (operations["intended_ns"] >= 0)]
    summary = run.summary(wide=True).to_pandas()
    row = summary[summary["phase"] == "all"].iloc[0]
    for time, began in [("response_due", "intended_ns"), ("service", "start_ns")]:
        took_ms = (ok["end_ns"] - ok[began]).sort_values().to_numpy() / 1e6
        for name, q in [("p50", 0.5), ("p90", 0.9), ("p95", 0.95), ("p99", 0.99), ("p99_9", 0.999)]:
            rank = max(math.ceil(q * len(took_ms)), 1) - 1
            assert row[f"{time}_{name}_ms"] == pytest.approx(took_ms[rank], abs=1e-9), (time, name)
    assert row["ok"] == len(ok)
    with open(run.path / "throughput.csv", newline="") as file:
        written = sum(int(line["ops"]) for line in csv.DictReader(file))
    whole_seconds = run.manifest["clock"]["workload_end_ns"] // 10**9
    assert written == (ok["end_ns"] < whole_seconds * 10**9).sum()


def test_missing_is_null(runs: laggard.Runs) -> None:
    baseline = runs.filter(label="baseline")[:1]
    delta = baseline.delta().to_arrow()
    assert delta.column("fault_value").null_count == delta.num_rows
    assert not any(isinstance(value, float) and math.isnan(value) for row in delta.to_pylist() for value in row.values())


def test_comparisons(runs: laggard.Runs) -> None:
    follower, leader = runs.filter(label="delay*_mid"), runs.filter(label="slowleader_mid*")
    table = follower.compare(leader, wide=True)
    rows = table.to_arrow().to_pylist()
    effects = [row["effect_agreement"] for row in rows if row["effect_agreement"]]
    assert set(effects) <= {"agree", "differ", "cannot tell"} and len(effects) > 8
    assert any(note.startswith(("agree", "differ", "cannot tell")) for note in table.notes)
    single = follower[0].compare(follower[1])
    assert set(single.to_polars()["experiment_a"]) == {follower[0].label} and follower[0].name in repr(single)
    with pytest.raises(errors.ArgumentError, match="margin=0.5"):
        follower.compare(leader, margin=0.5)
    with pytest.raises(errors.ArgumentError, match='metric="tail": unknown metric\nhint: '):
        follower.compare(leader, metric="tail")
    effects = follower.compare(leader, metric="p99", wide=True).to_polars().drop_nulls("effect_agreement")
    assert set(effects["metric"]) == {"response_due_p99_ms"}


def test_gates_and_checks(runs: laggard.Runs) -> None:
    some = runs.filter(label="delay50_mid")
    assert some.gate("put.p99 <= 100s").verdict == "pass"
    assert some.gate(["during.put.p50 <= 1.1 * before"]).verdict == "fail"
    assert some.gate(["leader_changes == 0", "fsync.p99 < 10s"]).verdict == "pass"
    assert some.gate("leases_lost == 0").verdict == "cannot tell"
    assert some.summary().verdict is None
    with pytest.raises(errors.ArgumentError, match='rule="put": missing comparison operator'):
        some.gate("put")
    checked = some[:1].check()
    assert checked.verdict in ("pass", "cannot tell") and "real_time_order" in checked.to_polars()["check"].to_list()


def test_what_cannot_be_asked(runs: laggard.Runs) -> None:
    for asked, message in [
        (lambda: runs.recovery(by="kind"), r"by=.kind.: expected one of .label., .run."),
        (lambda: runs.verdict(hold_s=0.0), "^hold_s=0: expected a duration"),
        (lambda: runs.severity(certain=math.nan), "^certain=NaN: expected a percentage"),
        (lambda: runs.gate(), "^no rules.*\nhint: .* the rules argument"),
        (lambda: runs.severity("tail"), "metric="),
        (lambda: runs.severity(begins=60.0), "begins 60 must be less than certain 50"),
        (lambda: runs.recovery(share=20.0), "share=20: expected a percentage from 50 to 100"),
        (lambda: runs.member_samples("nothing"), "unknown metric"),
    ]:
        with pytest.raises(errors.ArgumentError, match=message):
            asked()
    with pytest.raises(errors.NoRunsError, match="needs runs whose fault has a strength"):
        runs.filter(label="baseline").severity()
    with pytest.raises(errors.NoRunsError, match="cannot compare client placements"):
        runs.filter(label="baseline").placement()


def test_unknown_metric_lists_the_known_ones(runs: laggard.Runs) -> None:
    few = runs.filter(label="loss*_mid")
    for method in [few.severity, partial(few[:3].compare, few[3:]), partial(few.plot, "latency"), partial(few.plot, "overview")]:
        with pytest.raises(errors.ArgumentError, match="\nhint: use one of .*response_due_p99_ms"):
            method(metric="response_p99_ms")


def test_versions_of_etcd_are_compared_where_only_they_differ(generate, tmp_path: Path, analyze) -> None:
    generate(tmp_path, "--sweep", "20270115_080000_slow", "--only", "delay5_mid", "--repeats", "2")
    made = sorted(tmp_path.glob("*_delay5_mid/manifest.json"))
    with pytest.raises(errors.NoRunsError, match="no fault was recorded with several etcd versions"):
        laggard.open(tmp_path).etcd()
    manifest = json.loads(made[1].read_text())
    manifest["cluster"]["etcd_version"] = "3.7.4"
    made[1].write_text(json.dumps(manifest))
    rows = laggard.open(tmp_path).etcd().to_arrow().to_pylist()
    assert [row["etcd"] for row in rows] == ["3.5.1", "3.7.4"]
    assert rows == laggard.open(tmp_path).query("SELECT * FROM etcd").to_arrow().to_pylist()
    assert rows == json.loads(analyze("etcd", "--dir", tmp_path, "--format", "json"))
    findings = laggard.open(tmp_path).etcd(findings=True).to_polars()
    assert set(findings["subject"]) == set(findings["against"]) == {"etcd 3.5.1", "etcd 3.7.4"}


def test_what_a_table_looks_like(runs: laggard.Runs) -> None:
    few = runs.filter(label=["delay20_mid", "delay50_mid", "delay20_full"])
    delta = few.delta()
    assert repr(delta).startswith("<laggard.Table delta: ") and "\nmedian\ndelay20_" in repr(delta)
    page = delta._repr_html_()
    assert "<table" in page and "delay20_mid" in page
    # What is said of the command line is not said here.
    tables = [few.list(), few.summary(), few.throughput(), few.cdf(), delta, few.delta("run"), few.recovery(), few.detection(), few.severity(), few.severity(crossings=True), few.placement(), few.causes(), few.verdict(), few.member_samples(), few.check(), few.gate("put.p99 <= 1s"), few[:3].compare(few[3:])]
    for table in tables:
        assert "--" not in repr(table).replace("---", "") and "--" not in table._repr_html_(), table.name
        assert len(repr(table).splitlines()) < 120, table.name
    assert len(list(csv.reader(io.StringIO(",".join(delta.columns))))[0]) == len(delta.columns)
