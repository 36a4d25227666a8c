"""Recorded rows, as they are in the files."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import duckdb
import polars
import polars.testing
import pyarrow
import pyarrow.parquet
import pytest

import laggard
from laggard import errors


def test_operations_are_those_of_the_file(runs: laggard.Runs) -> None:
    run = runs[0]
    there = pyarrow.parquet.read_table(run.path / "operations.parquet")
    assert run.operations().columns[: there.num_columns] == there.column_names
    table = run.operations(there.column_names)
    assert table.columns == there.column_names and len(table) == there.num_rows
    assert table.to_arrow().to_pylist() == there.to_pylist()
    assert polars.DataFrame(table).rows() == polars.DataFrame(there).rows()
    assert len(run.samples()) == run.manifest["rows"]["samples"]
    assert {"mod_revision", "version"} <= set(run.final_state().columns)
    fault = runs.filter(label="delay20_mid")[0].faults.to_polars()
    assert fault["kind"].to_list() == ["delay"] and fault["confirmed"].to_list() == [True]


def test_one_run_has_the_columns_of_several(runs):
    selected = runs.filter(label="delay20_mid")[:1]
    expected = selected.operations().to_polars()
    found = selected[0].operations().to_polars()
    assert set(expected.columns) <= set(found.columns)
    for name in expected.columns:
        assert found[name].to_list() == expected[name].to_list(), name
    assert selected[0].operations(["response_ms", "op_id"]).columns == ["op_id", "response_ms"]


def test_columns_and_rows_can_be_chosen(generated) -> None:
    # More than one row group, and rows from the middle of one to that of another.
    folder = generated(1, 600_000)
    run = laggard.open(folder)[0]
    # Warm-up included, there are some more rows than asked for.
    there = pyarrow.parquet.read_table(run.path / "operations.parquet", columns=["op_id", "end_ns"])
    chosen = run.operations(["end_ns", "op_id"], rows=slice(200_000, 550_000))
    assert chosen.columns == ["op_id", "end_ns"] and len(chosen) == 350_000
    assert chosen.to_arrow().equals(there.slice(200_000, 350_000))
    assert chosen.to_arrow().equals(chosen.to_arrow()), "a table can be taken more than once"
    whole = run.operations(["op_id"]).to_arrow()
    assert whole.equals(there.select(["op_id"]))
    for rows, count in [(slice(0, 0), 0), (slice(len(there) - 1, None), 1), (slice(10**9, None), 0), (slice(None, 5), 5)]:
        assert len(run.operations(rows=rows)) == run.operations(["op_id"], rows=rows).to_arrow().num_rows == count
    assert len(run.operations(rows=slice(0, 2**70))) == len(there)
    assert [batch.num_rows for batch in run.operations(["op_id"], rows=slice(0, 300_000)).batches()] == [262_144, 37_856]
    for rows in [slice(-5, None), slice(0, 10, 2), slice(5, 1), slice(0, 1.5), (0, 10)]:
        with pytest.raises(errors.ArgumentError, match="^rows=.*: expected a slice"):
            run.operations(rows=rows)
    with pytest.raises(errors.ArgumentError, match="unknown column 'latency'\nhint: use 'response_due_ms'"):
        run.operations(["latency"])


def test_a_damaged_file_is_an_error_and_no_crash(tmp_path: Path, runs: laggard.Runs) -> None:
    run = runs[0]
    place = tmp_path / run.name
    shutil.copytree(run.path, place)
    opened = laggard.open(place)[0]
    path = place / "operations.parquet"
    content = bytearray(path.read_bytes())
    content[4 : len(content) // 2] = bytes(len(content) // 2 - 4)
    path.write_bytes(content)
    for take in ("to_arrow", "to_pandas", "to_polars"):
        with pytest.raises(errors.UnreadableRunError, match="damaged"):
            getattr(opened.operations(), take)()
    assert "damaged" in repr(opened.operations())
    with pytest.raises(errors.UnreadableRunError, match=r"operations\.parquet"):
        opened.summary()
    (place / "operations.parquet").unlink()
    with pytest.raises(errors.UnreadableRunError):
        opened.operations()


@pytest.mark.parametrize("table", ["operations", "samples", "faults"])
def test_flipped_bit_is_an_error(tmp_path: Path, generate, table: str) -> None:
    generate(tmp_path, "--runs", "2", "--rows", "2000")
    runs = laggard.open(tmp_path)
    run = runs[1]
    assert runs.gate("p99 < 1h").verdict == "pass"
    path = run.path / f"{table}.parquet"
    content = bytearray(path.read_bytes())
    content[100] ^= 1
    path.write_bytes(content)
    read_rows = {"operations": run.operations, "samples": run.samples, "faults": lambda: run.faults}[table]
    for read in (read_rows, run.summary, run.verdict, run.check):
        with pytest.raises(errors.UnreadableRunError, match=f"{path.name}.*checksum"):
            read()
    for selected in (runs, laggard.open(tmp_path)):
        assert selected.gate("p99 < 1h").verdict == "cannot tell"
        assert selected.filter(label=runs[0].label).gate("p99 < 1h").verdict == "pass"


def test_polars_gets_the_rows_of_all_runs(runs: laggard.Runs) -> None:
    selected = runs.filter(label="delay20_mid")
    operations = selected.operations()
    for frame in (operations.to_polars(), polars.DataFrame(operations)):
        assert frame.height == len(operations) and frame["run"].n_unique() == len(selected) > 1


def test_a_name_of_a_column_is_text_and_no_page(tmp_path: Path, runs: laggard.Runs) -> None:
    place = tmp_path / runs[0].name
    shutil.copytree(runs[0].path, place)
    path = place / "operations.parquet"
    there = pyarrow.parquet.read_table(path)
    pyarrow.parquet.write_table(there.append_column("<img src=x>", pyarrow.array([1] * there.num_rows)), path)
    page = laggard.open(place)[0].operations()._repr_html_()
    assert "&lt;img src=x&gt;" in page and "<img" not in page


@pytest.mark.live
def test_other_readers_take_every_table(tmp_path, recorder):
    """DuckDB and fastparquet do not know every encoding of Parquet."""
    import fastparquet

    options = "run other --fault delay --value 100ms --at 1 --for 1 --duration 3 --warm-up 0 --rate 100 --mix put=1,get=1"
    command = [recorder, *options.split(), "--cluster", "sandbox", "--dir", tmp_path]
    subprocess.run(command, check=True, capture_output=True)
    tables = sorted(tmp_path.glob("*/*.parquet"))
    assert [table.stem for table in tables] == ["faults", "final_state", "operations", "samples"]
    for table in tables:
        expected = pyarrow.parquet.read_table(table)
        rows = duckdb.sql(f"select * from '{table}'").fetchall()
        frame = fastparquet.ParquetFile(str(table)).to_pandas()
        assert len(rows) == len(frame) == expected.num_rows > 0, table
        assert list(frame.columns) == expected.column_names
        for number, name in enumerate(expected.column_names):
            assert [row[number] for row in rows] == expected[name].to_pylist(), f"{table.stem}.{name}"


def test_recorded_tables_show_their_first_rows(runs):
    operations = runs[0].operations(rows=slice(100, None))
    expected = pyarrow.parquet.read_table(runs[0].path / "operations.parquet").slice(100)
    assert operations.head(7).to_arrow().select(expected.column_names).equals(expected.slice(0, 7))
    assert len(operations.head(10**30)) == len(expected) and operations.head(0).to_arrow().num_rows == 0
    times = [str(time) for time in expected["end_ns"].to_pylist()]
    for shown in (repr(operations), operations._repr_html_()):
        assert times[4] in shown and times[5] not in shown and f"{len(expected)} rows" in shown
    assert times[19] in repr(operations.head(20)) and "end_ns" in repr(operations.head(0))
    for n in (-1, 1.5, "3"):
        with pytest.raises(errors.ArgumentError, match="^n=.*whole number"):
            operations.head(n)


def test_to_polars_needs_no_pyarrow(runs, monkeypatch):
    tables = [runs[0].operations(), runs[0].faults, runs[0].samples(rows=slice(0, 0)), runs[0].summary()]
    expected = [polars.from_arrow(table.to_arrow()) for table in tables]
    monkeypatch.setitem(sys.modules, "pyarrow", None)
    for table, frame in zip(tables, expected, strict=True):
        polars.testing.assert_frame_equal(table.to_polars(), frame)
