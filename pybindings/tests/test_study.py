"""The way from a study's runs to a DataFrame has no trap, also after runs were added or excluded."""

import json
import random
import shutil
import statistics
import warnings

import pandas as pd
import pytest
from conftest import FIXTURES, WORKSPACE, unpack
from reference import Run, percentile
from simulation import replace_rows
from used_folder import SWEEP, Builder, edit, manifest

import laggard

LOSS = WORKSPACE / "tests/fixtures/studies/loss.tar.zst"


@pytest.fixture(scope="module")
def builder(tmp_path_factory):
    return Builder(tmp_path_factory.mktemp("sources"), random.Random(1))


@pytest.fixture(scope="module")
def loss():
    return laggard.open(LOSS)


def mean_median(runs, phase):
    return pytest.approx(statistics.geometric_mean(Run(run).measure(50, phase)[0] for run in runs))


def caught(make):
    with warnings.catch_warnings(record=True) as raised:
        warnings.simplefilter("always")
        make()
    return [str(warning.message) for warning in raised]


def test_overview_is_small_and_counts_timeouts(loss):
    frame = loss.filter(label="loss*").overview().to_pandas()
    assert frame.fault_value.tolist() == [5, 10, 20, 30, 40, 50]
    assert len(frame.columns) <= 36
    assert set(frame.attrs["units"]) == set(frame.columns)
    assert frame.during_response_due_p50_ms.is_monotonic_increasing
    assert frame.iloc[-1].during_not_ok_share == pytest.approx(2807 / 3000)
    assert frame.iloc[-1].during_response_due_bound_from == "p50"


def test_verdict_of_many_experiments_ends_with_the_summary(analyze, loss):
    summary = analyze("verdict", "--by", "sweep", loss.folder)
    assert analyze("verdict", loss.folder).endswith(summary)
    assert summary.splitlines()[0] not in analyze("verdict", loss.folder, "loss5_mid")


def test_overview_does_not_invent_failures_of_an_import(analyze, tmp_path):
    analyze("import", FIXTURES / "older_cases/seconds", "--inject-at", "1", "--inject-for", "2", "--dir", tmp_path)
    [row] = laggard.open(tmp_path).overview().to_arrow().to_pylist()
    assert row["during_not_ok_share"] is None and row["during_response_due_p50_ms"] > 0


def test_failures_count_unless_a_condition_excludes_them(loss):
    run = loss["loss50_mid"]
    reference = Run(run.path)
    rows = reference.select_due(reference.rows, "during")
    for where, kept in [(None, rows), ("outcome = 'ok'", rows[rows.outcome == "ok"])]:
        [during] = run.summary(where=where).to_pandas().query("phase == 'during'").itertuples()
        median_ms, is_bound = percentile(kept, 50, reference.deadline_ms)
        assert during.response_due_p50_ms == pytest.approx(median_ms)
        assert (during.failed > 0) == (during.response_due_bound_from == "p50") == is_bound == (where is None)


def test_notes_of_a_frame_do_not_describe_the_printed_table(loss):
    summary = loss["loss50_mid"].summary()
    for legend in ["times in ms", ">="]:
        assert legend in repr(summary) and legend not in " ".join(summary.notes)


def test_only_a_cluster_that_kept_up_has_kept_the_rate():
    runs = laggard.open(FIXTURES / "overload.tar.zst", "*_mid")
    for label, has_kept in [("delay100_mid", True), ("loss30_mid", False)]:
        run = runs[label]
        assert run.severity("ops_per_s").to_pandas().kept_rate.tolist() == [has_kept]
        for table in [run.severity(), run.severity(crossings=True)]:
            assert ("  kept the rate" in repr(table)) == has_kept
        assert ("kept the rate" in run.plot("severity").svg) == has_kept


def test_different_loads_are_named(builder, tmp_path):
    builder.add(tmp_path, "paced", builder.pick("delay5_mid"))
    closed_loop = {"spec.workload.pacing": "closed", "spec.workload.rate_per_s": None, "spec.workload.concurrency": 10}
    builder.add(tmp_path, "closed", builder.pick("delay5_mid"), closed_loop)
    runs = laggard.open(tmp_path)
    for make in [runs.overview, runs.severity, runs.delta, runs.plot, lambda: runs[0].compare(runs[1])]:
        assert any("closed loop, 10 workers in" in text and "open loop, 100 ops/s in" in text for text in caught(make))


@pytest.mark.parametrize("pacing", ["constant", "closed"])
def test_slowing_some_clients_is_not_worse_than_slowing_all_of_them_more(builder, tmp_path, pacing):
    worst = "delay50_mid"
    changes = {"spec.workload.pacing": pacing}
    builder.add(tmp_path, "some", sorted(builder.sweeps.glob("*_delay50_follower_clients_round-robin")), changes)
    builder.add(tmp_path, worst, builder.pick(worst, 3), changes)
    cells = laggard.open(tmp_path).findings(by="sweep").to_pandas()
    medians = cells[cells.quantity == "response_p50"]
    assert medians.subject.tolist() == ["some", worst] and set(medians.answer) == {"established"}
    assert medians.value.tolist() == pytest.approx([3.3, 103], rel=0.02)


def test_compare_opens_with_effects_that_differ(analyze, builder, tmp_path):
    sources = builder.pick("delay20_mid", 3)
    builder.add(tmp_path, "first", sources)
    # The same times under the fault, but slower ones outside of it.
    for run in builder.add(tmp_path, "second", sources):
        rows = pd.read_parquet(run / "operations.parquet", dtype_backend="pyarrow")
        rows.loc[rows.intended_ns < Run(run).spans["before"][1], "end_ns"] += 20_000_000
        replace_rows(run / "operations.parquet", rows)
    text = analyze("compare", "first", "second", "--dir", tmp_path)
    assert "Of 4 effects" in text and "and 2 differ." in text, text
    rows = json.loads(analyze("compare", "first", "second", "--dir", tmp_path, "--findings", "--json"))
    assert {(row["subject"], row["against"]) for row in rows} == {("B, second", "A, first")}


def test_open_reads_several_folders_as_one(builder, tmp_path):
    baselines = builder.add(tmp_path / "old", "baseline", builder.pick("baseline", 2))
    lasting, _ = builder.add(tmp_path / "new", "lasting", builder.pick("delay5_full", 2))
    assert len(laggard.open([tmp_path / "old", tmp_path / "new", tmp_path / "old"])) == 4
    runs = laggard.open([tmp_path / "old", lasting, LOSS], ["lasting", "loss5_mid"])
    assert runs["lasting"].overview().to_pandas().before_response_due_p50_ms.item() == mean_median(baselines, "all")
    rows = runs["loss5_mid"].operations()
    del runs
    assert len(rows.to_pandas()) > 5000, "the rows keep their bundle unpacked"
    with pytest.raises(laggard.LaggardError, match="as a list"):
        laggard.open(tmp_path / "old", tmp_path / "new")


def test_repeats_share_the_mechanism_that_was_used(builder, tmp_path):
    _, reproduced, other = builder.add(tmp_path, "net", builder.pick("delay20_mid", 3))
    edit(reproduced, {"spec.fault.mechanism": "queue"})
    faults = pd.read_parquet(other / "faults.parquet", dtype_backend="pyarrow")
    replace_rows(other / "faults.parquet", faults.assign(mechanism="netem"))
    runs = laggard.open(tmp_path)
    assert runs.overview().to_pandas().set_index("experiment").runs.to_dict() == {"net (mechanism queue)": 2, "net (mechanism netem)": 1}
    for table in [runs.severity("ops_per_s"), runs.placement()]:
        assert sorted(table.to_pandas().runs) == [1, 2]


def test_excluded_runs_count_nowhere_and_are_named(builder, tmp_path):
    baselines = builder.add(tmp_path, "baseline", builder.pick("baseline", 3))
    lasting = builder.add(tmp_path, "lasting", builder.pick("delay5_full", 3))
    builder.join_sweep(baselines + lasting, SWEEP)
    assert "still serve as references" in " ".join(laggard.open(tmp_path)[1:].delta().notes)
    (tmp_path / "excluded").mkdir()
    for run in [baselines[0], lasting[0]]:
        shutil.move(run, tmp_path / "excluded")

    runs = laggard.open(tmp_path, "lasting")
    frame = runs.overview().to_pandas()
    assert frame.before_response_due_p50_ms.item() == mean_median(baselines[1:], "all")
    assert frame.during_response_due_p50_ms.item() == mean_median(lasting[1:], "during")
    for text in [" ".join(frame.attrs["notes"]), runs.report(tmp_path / "report.html").read_text("utf-8")]:
        assert baselines[0].name in text and lasting[0].name in text
    assert "warning" not in runs.plot("severity").svg and "missing" not in repr(runs.verdict())


def test_added_fault_is_compared_with_its_own_baselines(tmp_path):
    results = unpack(FIXTURES / "format12.tar.zst", tmp_path)
    old, *fresh = sorted(results.glob("*_baseline"))
    for label, baselines in [("delay10ms", [old]), ("delay20ms", fresh)]:
        runs = laggard.open(results, label)
        assert runs.delta().to_pandas().response_due_p50_ms_reference.item() == mean_median(baselines, "all")
        assert runs.overview().to_pandas().before_response_due_p50_ms.item() == mean_median(baselines, "all")

    clock = manifest(old)["clock"]
    edit(old, {f"clock.{name}": clock[name] - 3600 * 10**9 for name in ["origin_unix_ns", "ended_unix_ns"]})
    for label, is_distant in [("delay10ms", True), ("delay20ms", False)]:
        assert ("60 minutes lie between" in " ".join(laggard.open(results, label).delta().notes)) == is_distant
