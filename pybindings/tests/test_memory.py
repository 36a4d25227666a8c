"""What the module remembers, and what it gives away."""

import json
import os
import shutil

import pandas
import pytest
from pyarrow import compute, parquet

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


def test_released_table_is_described_without_its_files(generate, tmp_path, monkeypatch):
    generate(tmp_path / "results", "--runs", "1", "--rows", "3000")
    monkeypatch.setattr(_table, "_RELEASED_ROWS_MIN", 1)
    table = laggard.open(tmp_path / "results").operations()
    description = (table.shape, repr(table), table.notes)
    table.to_pandas()
    shutil.rmtree(tmp_path / "results")
    assert (table.shape, repr(table), table.notes) == description
    with pytest.raises(laggard.errors.UnreadableRunError, match="freed this table's rows"):
        table.to_arrow()


def test_edit_that_keeps_size_and_time_is_noticed(generate, tmp_path):
    generate(tmp_path, "--runs", "1", "--rows", "3000")
    (manifest_path,) = tmp_path.glob("*/manifest.json")
    manifest = json.loads(manifest_path.read_text())
    del manifest["crc32"]
    manifest_path.write_text(json.dumps(manifest))
    path = manifest_path.with_name("operations.parquet")
    rows = parquet.read_table(path)
    files, medians = [], []
    for later_ns in [0, 1_000_000]:
        ends_ns = compute.add(rows["end_ns"], later_ns)
        edited = rows.set_column(rows.column_names.index("end_ns"), rows.field("end_ns"), ends_ns)
        parquet.write_table(edited, path, compression="none", use_dictionary=False)
        os.utime(path, (0, 0))
        files.append(path.stat().st_size)
        medians.append(laggard.open(tmp_path).summary().to_pandas().response_due_p50_ms.iloc[-1])
    assert files[0] == files[1]
    assert medians[1] == pytest.approx(medians[0] + 1, abs=0.01)
