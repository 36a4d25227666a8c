"""The manual's Python blocks and SQL files give the right results on shipped recordings."""

import doctest
import re

import duckdb
import pandas
import pytest
from conftest import FIXTURES, WORKSPACE, unpack

import laggard

DOCS = WORKSPACE / "docs"
PYTHON_BLOCK = re.compile(r"```python\n(.*?)```", re.DOTALL)
PAGES = sorted(page for page in DOCS.rglob("*.md") if PYTHON_BLOCK.search(page.read_text("utf-8")))

# The studies' own recordings are not shipped, so each query gets one with the same tables.
QUERY_INPUTS = {
    "applications.sql": (FIXTURES / "format7.tar.zst", "*", "app_summary"),
    "congestion-control.sql": (DOCS / "pictures/loss.tar.zst", "loss30_mid", "operations"),
    "leader-or-follower.sql": (DOCS / "pictures/loss.tar.zst", "loss30_mid", "summary"),
    "placement.sql": (DOCS / "pictures/loss.tar.zst", "loss30_mid", "summary"),
    "study.sql": (DOCS / "pictures/loss.tar.zst", "loss30_mid", "summary"),
    "runs.sql": (FIXTURES / "cases.tar.zst", "gateway", "app"),
}


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    """Enters a folder that looks like a clone after Getting started."""
    folder = unpack(DOCS / "pictures/start.tar.zst", tmp_path).parent
    for name in ["docs", "notebooks", "tests"]:
        (folder / name).symlink_to(WORKSPACE / name)
    monkeypatch.chdir(folder)
    return folder


def run_blocks(page):
    names = {}
    exec("".join(PYTHON_BLOCK.findall(page.read_text("utf-8"))), names)
    return names


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_python_blocks_show_their_real_output(page, checkout):
    for block in PYTHON_BLOCK.findall(page.read_text("utf-8")):
        assert any(example.want for example in doctest.DocTestParser().get_examples(block)), f"no result is shown:\n{block}"
    assert doctest.testfile(str(page), module_relative=False, encoding="utf-8").failed == 0


def test_readme_block_gives_each_level_and_each_request(checkout):
    names = run_blocks(WORKSPACE / "README.md")
    assert sorted(names["overview"].fault_value) == [5, 20]
    # Two levels, three repeats, and 16 s at 200 requests a second, including the warm-up.
    assert len(names["requests"]) == 2 * 3 * 16 * 200
    assert "20 % packet loss" in (checkout / "requests.svg").read_text("utf-8")


def test_package_readme_block_opens_the_loss_runs(checkout):
    assert sorted(run_blocks(WORKSPACE / "pybindings/README.md")["runs"].labels) == ["loss20_mid", "loss5_mid"]


@pytest.mark.parametrize("file", sorted(DOCS.rglob("*.sql")), ids=lambda file: file.name)
def test_queries_of_the_studies_agree_with_duckdb(file):
    bundle, pattern, table = QUERY_INPUTS[file.name]
    runs = laggard.open(bundle, pattern=pattern)
    # No shipped application reports operations, so a probe stands in for the study's first client.
    sql = file.read_text("utf-8").replace("'operation'", "'probe'").replace("'1/s'", "'write'")
    database = duckdb.connect()
    database.from_arrow(runs.query(f"SELECT * FROM {table}").to_arrow()).create(table)

    result = runs.query(sql).to_pandas()
    assert result.select_dtypes("number").gt(0).any(axis=None)
    pandas.testing.assert_frame_equal(result, database.sql(sql).df(), check_dtype=False, check_categorical=False)
