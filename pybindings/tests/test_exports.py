"""Other programs read exported and recorded files, and get the same rows."""

import gzip
import io
from collections.abc import Callable
from pathlib import Path

import duckdb
import fastparquet
import pandas
import polars
import pyarrow
import pytest
from conftest import WORKSPACE, unpack
from pyarrow import parquet

import laggard

LOSS = WORKSPACE / "docs" / "pictures" / "loss.tar.zst"
type Analyze = Callable[..., str]


def test_exported_parquet_can_be_filtered_and_sorted(analyze: Analyze, tmp_path: Path) -> None:
    path = tmp_path / "summary.parquet"
    analyze("summary", LOSS, "--output", path)
    table = parquet.read_table(path)
    # R's arrow cannot read string views at all.
    assert {field.type for field in table.schema} <= {pyarrow.string(), pyarrow.int64(), pyarrow.uint64(), pyarrow.float64(), pyarrow.bool_()}
    assert table.sort_by("label")["label"].to_pylist() == sorted(table["label"].to_pylist())
    during = pandas.read_parquet(path, filters=[("phase", "=", "during")])
    assert len(during) == table["phase"].to_pylist().count("during") > 0


@pytest.mark.parametrize("name", ["a.csv.gz", "a.csv.zst", "a.json.gz", "a.json.zst"])
def test_duckdb_reads_compressed_tables_by_their_names(analyze: Analyze, tmp_path: Path, name: str) -> None:
    analyze("query", "SELECT op_id, end_ns FROM operations", LOSS, "--output", tmp_path / name)
    expected = analyze("query", "SELECT COUNT(*), SUM(end_ns) FROM operations", LOSS, "--format", "csv").split()[1]
    assert duckdb.sql(f"SELECT COUNT(*) || ',' || SUM(end_ns) FROM '{tmp_path / name}'").fetchall() == [(expected,)]


def test_times_with_long_gaps_are_read_correctly(analyze: Analyze, tmp_path: Path) -> None:
    """fastparquet misreads the recorded times, whose differences need more than 28 bits. It reads their export."""
    [path] = unpack(LOSS, tmp_path).glob("*_loss50_mid/operations.parquet")
    expected = parquet.read_table(path)["end_ns"].to_pylist()
    assert polars.read_parquet(path)["end_ns"].to_list() == expected
    assert [time for (time,) in duckdb.execute("SELECT end_ns FROM read_parquet(?)", [str(path)]).fetchall()] == expected
    analyze("query", "SELECT end_ns FROM operations", path.parent, "--output", tmp_path / "export.parquet")
    exported = fastparquet.ParquetFile(io.BytesIO((tmp_path / "export.parquet").read_bytes())).to_pandas()
    assert exported["end_ns"].tolist() == expected


def test_python_follows_the_names_of_files(tmp_path: Path) -> None:
    runs = laggard.open(LOSS, pattern="loss5_mid")
    plot = runs.plot("cdf")
    assert gzip.decompress(plot.save(tmp_path / "cdf.svg.gz").read_bytes()).decode() == plot.svg
    with pytest.raises(laggard.errors.ArgumentError, match=r"\.svg, \.png or \.pdf"):
        plot.save(tmp_path / "cdf.jxl")
    with pytest.raises(laggard.errors.ArgumentError, match=r"\.html"):
        runs.report(tmp_path / "report.pdf")
    assert [path.name for path in tmp_path.iterdir()] == ["cdf.svg.gz"]
