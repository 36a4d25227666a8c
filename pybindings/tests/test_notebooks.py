"""The notebooks: they run from top to bottom on any sweep, say what their data shows, and are kept with what they put out."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import nbformat
import pandas as pd
import pytest
from conftest import FIXTURES, run_notebook

import laggard

NOTEBOOKS = Path(__file__).resolve().parents[2] / "notebooks"
NAMES = sorted(path.name for path in NOTEBOOKS.glob("*.ipynb"))


def test_there_are_three() -> None:
    assert [name[0] for name in NAMES] == ["1", "2", "3"]


@pytest.mark.parametrize("name", NAMES)
def test_a_notebook_runs(name: str) -> None:
    ran = subprocess.run(
        [sys.executable, str(NOTEBOOKS / "run"), "--check", str(NOTEBOOKS / name)], capture_output=True, text=True, timeout=900
    )
    assert ran.returncode == 0, ran.stderr[-4000:]


@pytest.mark.parametrize("name", NAMES)
def test_a_notebook_is_kept_as_it_ran(name: str) -> None:
    book = nbformat.read(NOTEBOOKS / name, as_version=4)
    code = [cell for cell in book.cells if cell.cell_type == "code"]
    assert [cell.execution_count for cell in code] == list(range(1, len(code) + 1)), "run it with notebooks/run"
    outputs = [output for cell in code for output in cell.outputs]
    assert not any(output.output_type == "error" for output in outputs)
    assert any("image/svg+xml" in output.get("data", {}) for output in outputs), "with its pictures"
    text = nbformat.writes(book)
    for place in ("/root/", "/home/", "/tmp/", "/work/"):
        assert place not in text, f"{place}: a path of the machine that it ran on"


@pytest.mark.parametrize("name", NAMES[1:])
def test_a_notebook_runs_on_part_of_the_default_sweep(name):
    run_notebook(name, FIXTURES / "overload.tar.zst")


@pytest.fixture(scope="module")
def example():
    return laggard.open(NOTEBOOKS / "data/recorded.tar.zst")


def test_example_data_shows_who_is_delayed(example):
    overview = example.filter(label="*50*").overview().to_pandas()
    assert (overview.during_not_ok_share == 0).all()
    medians = overview.set_index(["target", "attachment"]).sort_index().during_response_due_p50_ms
    assert medians[:, "target"].between(90, 130).all()
    assert medians["follower", "healthy-follower"].max() < 25
    assert medians["leader"].min() > 40


def test_example_data_keeps_its_rate_while_the_median_grows(example):
    delays = example.filter(label=["delay*_full", "delay*_mid", "slowleader_*"])
    severity = delays.severity("response_due_p50_ms").to_pandas()
    assert severity.kept_rate.all()
    assert severity.groupby("family").value.is_monotonic_increasing.tolist() == [True] * 3
    assert (severity.ratio > 2).all()


def test_older_files_have_the_same_throughput(example):
    for run in example.filter(label="loss*_mid"):
        # Version 0.3.0 wrote these files, and left the responses to the warm-up out of second 0.
        assert pd.read_csv(run.path / "throughput.csv").ops[1:9].tolist() == run.throughput().to_pandas().ok[1:9].tolist()
