"""Time windows, chosen percentiles and events, against pandas on the recorded rows."""

import json
import random

import pandas as pd
import pytest
import reference
from conftest import FIXTURES, WORKSPACE, unpack
from reference import S

import laggard

PERCENTS = [10, 50, 75, 99, 99.99]


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    return unpack(WORKSPACE / "tests/fixtures/quick.tar.zst", tmp_path_factory.mktemp("start"))


def measure(run, phase, from_s, to_s):
    """Returns the rows of a phase that were due in a window, and its throughput there."""
    rows = run.select_due(run.rows, phase)
    start_ns, end_ns = run.spans[phase]
    span_ns = max(start_ns, round(from_s * S)), min(end_ns, round(to_s * S))
    rate = run.measure("throughput", span_ns)[0] if span_ns[0] < span_ns[1] else None
    return rows[rows.intended_ns.between(round(from_s * S), round(to_s * S), "left")], rate


@pytest.mark.parametrize("seed", range(6))
def test_summary_of_a_window_equals_pandas(results, seed):
    from_s, to_s = sorted(tenths / 10 for tenths in random.Random(seed).sample(range(150), 2))
    frame = laggard.open(results, "loss*").summary(from_s=from_s, to_s=f"{to_s}s", percentiles=PERCENTS).to_pandas()
    assert "warm_up" not in set(frame.phase)
    for name, rows in frame.groupby("run"):
        run = reference.Run(results / name)
        for phase in run.spans:
            due, rate = measure(run, phase, from_s, to_s)
            found = rows[rows.phase == phase]
            assert found["count"].sum() == len(due)
            assert found.ops_per_s.dropna().tolist() == ([] if rate is None else [pytest.approx(rate)])
            for percent in PERCENTS if len(due) else []:
                value_ms, is_bound = reference.percentile(due, percent, run.deadline_ms)
                assert found[f"response_due_p{str(percent).replace('.', '_')}_ms"].item() == pytest.approx(value_ms)
                bound_from = found.response_due_bound_from.fillna("p101").item().replace("max", "p100")
                assert is_bound == (float(bound_from[1:].replace("_", ".")) <= percent)


def test_delta_and_bins_of_a_window_equal_pandas(results):
    runs = laggard.open(results, "loss5_mid")
    for row in runs.delta(by="run", from_s=2, to_s=8.5).to_pandas().itertuples():
        run = reference.Run(results / row.run)
        (before, before_rate), (during, during_rate) = (measure(run, phase, 2, 8.5) for phase in ["before", "during"])
        assert row.ops_per_s_ratio == pytest.approx(during_rate / before_rate)
        medians_ms = [reference.percentile(rows, 50, run.deadline_ms)[0] for rows in [before, during]]
        assert row.response_due_p50_ms_ratio == pytest.approx(medians_ms[1] / medians_ms[0])
    bins = runs[0].throughput(from_s=2.25, to_s=5.5).to_pandas()
    assert list(zip(bins.from_s, bins.length_s, strict=True)) == [(2.25, 0.75), (3, 1), (4, 1), (5, 0.5)]
    run = reference.Run(results / runs[0].name)
    for row in bins.itertuples():
        assert row.ops_per_s == pytest.approx(run.measure("throughput", (row.from_s * S, (row.from_s + row.length_s) * S))[0])


@pytest.mark.parametrize("method", ["delta", "throughput", "latency", "member_samples", "events"])
def test_window_around_the_whole_run_changes_nothing(results, method):
    table = getattr(laggard.open(results), method)
    pd.testing.assert_frame_equal(table(to_s=1000).to_pandas(), table().to_pandas())


def test_plots_without_a_time_axis_are_cut_as_their_tables(results):
    runs = laggard.open(results, "loss5_mid")
    for kind, column in [("cdf", "response_due_ms"), ("delta", "ops_per_s_ratio")]:
        plot = runs.plot(kind, by="label", from_s=2, to_s=7)
        drawn = next(iter(plot.data.values())).to_pandas()
        assert set(drawn[column]) <= set(getattr(runs, kind)(by="label", from_s=2, to_s=7).to_pandas()[column])
        assert len(drawn) and "from 2 s" in plot.svg


@pytest.mark.filterwarnings("ignore::laggard.LaggardWarning")
def test_scraped_metrics_during_a_fault_have_no_time_outside_of_it(results):
    samples = laggard.open(results, "delay50_mid").member_samples(["wal_fsync_mean_ms", "status_median_ms"]).to_pandas()
    seconds = samples[samples.phase == "during"].groupby("metric").second.agg(["min", "max"])
    # The fault lasts from 5 to 10 s, and the scrapes around a second are up to 1 s outside of it.
    assert seconds.loc["status_median_ms"].tolist() == [5, 9] and seconds.loc["wal_fsync_mean_ms"].tolist() == [6, 8]


def test_condition_on_time_gives_no_rate(results):
    runs = laggard.open(results, "loss5_mid")
    condition = "intended_ns >= 2e9"
    filtered, cut = runs.delta(where=condition).to_pandas(), runs.delta(from_s=2).to_pandas()
    assert filtered.ops_per_s_ratio.isna().all() and runs.summary(where=condition).to_pandas().ops_per_s.isna().all()
    assert filtered.response_due_p99_ms_ratio.item() == cut.response_due_p99_ms_ratio.item()
    assert runs.summary(where="phase = 'before'").to_pandas().dropna(subset="ops_per_s").phase.unique().tolist() == ["before"]
    with pytest.raises(laggard.errors.ArgumentError, match="use from_s and to_s"):
        runs.throughput(where=condition)


@pytest.mark.parametrize("window", [{"from_s": -1}, {"from_s": 5, "to_s": 5}, {"from_s": "2m"}, {"to_s": 0}])
def test_window_without_any_time_is_refused(results, window):
    with pytest.raises(laggard.errors.ArgumentError, match="end of the warm-up"):
        laggard.open(results).summary(**window)


@pytest.mark.filterwarnings("ignore::laggard.LaggardWarning")
@pytest.mark.parametrize("fixture", ["failover", "cases"])
def test_events_and_roles_agree_with_the_recorded_files(tmp_path, fixture):
    folder = unpack(FIXTURES / f"{fixture}.tar.zst", tmp_path)
    elections = 0
    for run in laggard.open(folder):
        events = run.events().to_pandas()
        manifest = json.loads((folder / run.name / "manifest.json").read_text())
        names = [member["name"] for member in manifest["cluster"]["members"]]
        faults = pd.read_parquet(folder / run.name / "faults.parquet").dropna(subset="applied_ns")
        starts = events[events.event.str.endswith("_start")]
        assert {(round(row.applied_ns / S, 6), names[row.target]) for row in faults.itertuples()} <= set(
            zip(starts.time_s.round(6), starts.member, strict=True)
        )
        samples = pd.read_parquet(folder / run.name / "samples.parquet")
        assert (events.event == "log").sum() == samples.metric.str.startswith("sign_").sum()
        assert set(events.detail[events.event == "alarm"]) == set(samples.label[samples.metric == "alarm"])
        assert events.time_s.is_monotonic_increasing
        leaders = manifest["leaders"]
        if leaders["end"] is not None and leaders["end"] != leaders["start"]:
            elections += 1
            assert events.member[events.event == "election"].iloc[-1] == names[leaders["end"]]
        shares = run.member_samples("leads_share").to_pandas()
        assert set(shares.role[shares.value == 0]).isdisjoint({"leader"}) and "follower" not in set(shares.role[shares.value == 1])
        assert shares.role.iloc[leaders["start"]] == "leader"
    assert elections


def test_requests_and_members_are_drawn_into_axes(results):
    pyplot = pytest.importorskip("matplotlib.pyplot")
    run = laggard.open(results, "loss20_mid")[0]
    figure, (left, right) = pyplot.subplots(1, 2)
    run.plot("requests", ax=left)
    rows = run.operations().to_pandas().query("intended_ns >= 0 and outcome == 'ok'")
    heights_ms = [y for line in left.lines if line.get_marker() == "o" for y in line.get_ydata()]
    assert (min(heights_ms), max(heights_ms)) == pytest.approx((rows.response_due_ms.min(), rows.response_due_ms.max()), rel=0.05)
    run.plot("members", metric="cpu_cores", ax=right)
    drawn = {y for line in right.lines if line.get_gid() for y in line.get_ydata()}
    assert drawn == set(run.member_samples("cpu_cores").to_pandas().value.dropna())
    pyplot.close(figure)
