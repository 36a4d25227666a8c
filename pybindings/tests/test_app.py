"""Runs with an application: their rows, tables, gates and plots."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path

import pyarrow
import pyarrow.parquet
import pytest

import laggard
from laggard import errors

S = 1_000_000_000
SCHEMA = pyarrow.schema(
    [
        ("kind", pyarrow.string()),
        ("name", pyarrow.string()),
        ("program", pyarrow.string()),
        ("copy", pyarrow.int32()),
        ("intended_ns", pyarrow.int64()),
        ("end_ns", pyarrow.int64()),
        ("outcome", pyarrow.string()),
        ("detail", pyarrow.string()),
    ]
)
# The fault lasts from 3 s to 6 s.
ROWS = [
    {"kind": "probe", "name": "update", "copy": 0, "intended_ns": 1 * S, "end_ns": 2 * S, "outcome": "ok"},
    {"kind": "probe", "name": "update", "copy": 0, "intended_ns": 4 * S, "end_ns": 5 * S, "outcome": "failed", "detail": "503"},
    {"kind": "exit", "name": "server", "program": "server", "copy": 0, "intended_ns": 5 * S, "end_ns": 5 * S},
]


@pytest.fixture
def results(generate: Callable[..., None], tmp_path: Path) -> Path:
    """A sweep whose run `delay5_mid` has an application."""
    generate(tmp_path, "--sweep", "slow", "--only", "delay5_mid", "--seconds", "9", "--rate", "100")
    (path,) = tmp_path.glob("*_delay5_mid/manifest.json")
    pyarrow.parquet.write_table(pyarrow.Table.from_pylist(ROWS, SCHEMA), path.with_name("app.parquet"), compression="zstd")
    manifest = json.loads(path.read_text())
    manifest["spec"]["workload"]["app"] = {"name": "shop"}
    manifest["rows"]["app"] = len(ROWS)
    path.write_text(json.dumps(manifest))
    return tmp_path


def test_rows_are_those_of_the_file(results: Path) -> None:
    run = laggard.open(results)["delay5_mid"]
    assert run.app().columns == SCHEMA.names
    assert run.app(["kind"], rows=slice(1, 3)).to_arrow().to_pylist() == [{"kind": "probe"}, {"kind": "exit"}]
    assert run.query("SELECT phase FROM app").to_polars()["phase"].to_list() == ["before", "during", "during"]


@pytest.mark.parametrize("by", ["label", "run"])
def test_summary_equals_the_command_line(results: Path, analyze: Callable[..., str], by: str) -> None:
    rows = laggard.open(results).app_summary(by).to_arrow().to_pylist()
    assert rows == json.loads(analyze("app", "--dir", results, "--by", by, "--format", "json"))
    (during,) = [row for row in rows if row["name"] is None and row["phase"] == "during"]
    assert (during["failed"], during["exits"], during["failovers"]) == (1, 1, None)


def test_gates_and_plots(results: Path) -> None:
    runs = laggard.open(results)
    assert runs["delay5_mid"].gate("app.exits <= 0").to_polars()["verdict"].to_list() == ["fail"]
    assert "1 of 2 failed" in runs["delay5_mid"].plot("app").svg
    with pytest.raises(errors.ArgumentError, match="draws one run"):
        runs.plot("app")


def test_run_without_an_application_is_refused(runs: laggard.Runs) -> None:
    for method in (runs[0].app, runs[0].app_summary):
        with pytest.raises(errors.NoRunsError, match="recorder run --app"):
            method()
