"""What a pandas user does without SQL."""

import doctest
import shutil

import pandas
import pyarrow.parquet
import pytest
from conftest import FIXTURES, RECORDED

import laggard
from laggard import errors


@pytest.fixture(scope="module")
def losses():
    return laggard.open(RECORDED, "loss*_mid")


def test_operations_of_several_runs_are_the_rows_of_their_files(losses):
    frame = losses.operations().to_pandas()
    assert "response_ms" not in frame
    assert list(frame["run"].unique()) == [run.name for run in losses]
    for run in losses:
        recorded = pandas.read_parquet(run.path / "operations.parquet")
        fault = pandas.read_parquet(run.path / "faults.parquet").iloc[0]
        rows = frame[frame["run"] == run.name]
        assert rows["response_due_ms"].tolist() == ((recorded["end_ns"] - recorded["intended_ns"]) / 1e6).tolist()
        during = rows[rows["phase"] == "during"]
        assert len(during) > 0 and during["end_ns"].min() > fault["applied_ns"]
        assert during["intended_ns"].max() <= fault["cleared_ns"]


def test_operations_reads_only_the_requested_columns(losses, tmp_path):
    folder = shutil.copytree(losses[0].path, tmp_path / losses[0].name)
    path = folder / "operations.parquet"
    metadata = pyarrow.parquet.read_metadata(path)
    chunk = metadata.row_group(0).column(metadata.schema.names.index("revision"))
    with path.open("r+b") as file:
        file.seek(chunk.dictionary_page_offset or chunk.data_page_offset)
        file.write(bytes(chunk.total_compressed_size))
    damaged = laggard.open(folder)
    table = damaged.operations(["response_ms", "phase", "key", "phase"])
    assert table.columns == ["response_ms", "phase", "key"] and len(table) == metadata.num_rows
    with pytest.raises(errors.UnreadableRunError):
        damaged.operations("revision")
    with pytest.raises(errors.ArgumentError, match="unknown column 'run FROM runs --'\nhint: .*response_ms"):
        damaged.operations("run FROM runs --")


def test_factors_join_operations_on_run_and_label(losses):
    factors = losses.factors().to_pandas()
    assert factors["label"].tolist() == [f"loss{value:g}_mid" for value in factors["fault_value"]]
    assert factors["run"].tolist() == [run.name for run in losses]
    assert set(factors) & set(losses.operations().columns) == {"run", "label", "fault_kind", "fault_value", "repeat"}


def test_counts_are_signed(losses, analyze, tmp_path):
    analyze("summary", "--dir", RECORDED, "--pattern", "loss*_mid", "--format", "parquet", "--output", tmp_path / "summary.parquet")
    for frame in (losses.summary().to_pandas(), pandas.read_parquet(tmp_path / "summary.parquet")):
        ok = frame[frame["run"] == losses[0].name].groupby("phase")["ok"].sum()
        assert ok["before"] - ok["all"] < 0
    for table in (losses.list(), losses.throughput(), losses.delta(), losses.summary("member"), *losses.plot().data.values()):
        assert not [name for name, dtype in table.to_pandas().dtypes.items() if dtype.kind == "u"], table.name


def test_frames_keep_notes_and_units(losses):
    table = losses.summary(where="kind = 'put'")
    attrs = table.head(2).to_pandas().attrs
    assert attrs["notes"] == table.notes and any("kind = 'put'" in note for note in attrs["notes"])
    assert attrs["units"]["response_due_p99_ms"] == "ms" and attrs["units"]["ok"] == "count"
    assert losses.query("SELECT response_ms / 1000 FROM operations").units == {}
    run = losses[0]
    for table in (losses.factors(), losses.delta("run"), losses.severity(crossings=True), run.samples(), run.member_samples(), run.faults):
        assert list(table.units) == table.columns, table.name


def test_example_of_the_module_runs(losses, tmp_path, monkeypatch):
    shutil.copytree(losses.folder, tmp_path / "etcd_bench_results")
    monkeypatch.chdir(tmp_path)
    names = {}
    exec(doctest.script_from_examples(laggard.__doc__), names)
    assert (tmp_path / "latency.png").exists() and names["rows"]["fault_value"].nunique() > 1


def test_findings_take_the_rule_of_recovery(losses):
    assert not losses.findings(hold_s=60).to_pandas().equals(losses.findings().to_pandas())


def test_operations_name_disturbed_runs():
    runs = laggard.open(FIXTURES / "neighbours.tar.zst")
    disturbed = [note for note in runs.summary().notes if "other programs" in note]
    assert disturbed and set(disturbed) <= set(runs.operations("response_ms").to_pandas().attrs["notes"])
