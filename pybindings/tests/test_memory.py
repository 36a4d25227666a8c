"""What the module remembers, and what it gives away."""

import os
import shutil

import pandas
import pytest

import laggard
from laggard import _table

pytestmark = pytest.mark.filterwarnings("ignore::laggard.LaggardWarning")

TABLES = ["summary", "throughput", "latency", "cdf", "delta", "overview", "findings", "recovery"]


def bytes_read():
    with open("/proc/self/io") as counters:
        return int(counters.readline().split()[1])


@pytest.mark.parametrize("name", TABLES)
def test_second_call_decodes_no_requests(generate, tmp_path, name):
    generate(tmp_path, "--runs", "2", "--rows", "30000")
    table = getattr(laggard.open(tmp_path), name)
    frames, sizes = [], []
    for _ in range(2):
        start = bytes_read()
        answer = table()
        sizes.append(bytes_read() - start)
        frames.append(answer.to_pandas())
    pandas.testing.assert_frame_equal(*frames)
    # Both calls verify the checksums, but only the first also reads the column end_ns, with over a byte for each request.
    assert sizes[1] < sizes[0] - 60_000


@pytest.mark.parametrize("name", TABLES)
def test_changed_run_is_read_again(generate, tmp_path, name):
    for seed in "12":
        generate(tmp_path / seed, "--runs", "2", "--rows", "3000", "--seed", seed)
    table = getattr(laggard.open(tmp_path / "1"), name)
    before = table().to_pandas()
    assert sorted(os.listdir(tmp_path / "1")) == sorted(os.listdir(tmp_path / "2"))
    shutil.copytree(tmp_path / "2", tmp_path / "1", dirs_exist_ok=True)
    expected = getattr(laggard.open(tmp_path / "2"), name)().to_pandas()
    assert not expected.equals(before)
    pandas.testing.assert_frame_equal(table().to_pandas(), expected)


@pytest.mark.parametrize("categories", [False, True, ["phase"]])
def test_long_table_converts_alike_and_stays_usable(runs, monkeypatch, categories):
    expected = runs.operations().to_pandas(categories=categories)
    monkeypatch.setattr(_table, "_RELEASED_ROWS_MIN", 1)
    table = runs.operations()
    for _ in range(2):
        frame = table.to_pandas(categories=categories)
        pandas.testing.assert_frame_equal(frame, expected)
        assert frame.attrs == expected.attrs
        frame.loc[0, "end_ns"] = 0
    assert len(table) == len(expected)
