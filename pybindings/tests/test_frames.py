"""Frames can be grouped and plotted without a join. Expected values come from the recorded files and from `factors`."""

import io
import shutil
from datetime import timedelta

import numpy
import pandas
import polars
import pytest
from conftest import FIXTURES, RECORDED, WORKSPACE, unpack
from reference import Run, S

import laggard
from laggard import errors

LOSS = WORKSPACE / "docs/pictures/loss.tar.zst"
SETTINGS = FIXTURES / "settings.tar.zst"
MIXED = FIXTURES / "recorded.tar.zst"
LEVELS = [5, 10, 20, 30, 40, 50]


@pytest.fixture(scope="module")
def losses():
    return laggard.open(LOSS)


@pytest.fixture(scope="module")
def repeats():
    return laggard.open(RECORDED, "loss*_mid")


def fault_start_ns(run):
    return pandas.read_parquet(run.path / "faults.parquet").applied_ns.min()


@pytest.mark.parametrize("method", ["list", "summary", "throughput", "latency", "cdf", "member_samples", "operations", "check"])
def test_rows_of_runs_have_their_fault_and_repeat(repeats, method):
    frame = getattr(repeats, method)().to_pandas()
    found = frame[["run", "fault_kind", "fault_value", "repeat"]].drop_duplicates().sort_values("run")
    levels = {"loss5_mid": 5, "loss20_mid": 20}
    expected = [[run.name, "loss", levels[run.label], run.manifest["sweep"]["repeat"]] for run in repeats]
    assert found.to_numpy().tolist() == expected


def test_rows_of_experiments_have_their_level(repeats):
    tables = [repeats.delta(), repeats.verdict(), repeats.recovery(), repeats.summary("label"), repeats.plot().data["labels"]]
    for table in [*tables, repeats.gate("during.p99 < 1ms"), repeats.findings(), repeats.placement()]:
        frame = table.to_pandas()
        labels = frame.subject if table.name == "findings" else frame.label
        assert (labels == frame.fault_kind + frame.fault_value.map("{:g}_mid".format)).all(), table.name


def test_each_setting_that_varies_is_appended():
    runs = laggard.open(SETTINGS)
    factors = runs.factors().to_pandas().set_index("run")
    summary = runs.summary().to_pandas().drop_duplicates("run").set_index("run")
    for setting in ["members", "election_timeout_ms", "sweep"]:
        assert factors[setting].nunique() > 1
        pandas.testing.assert_series_equal(summary[setting], factors[setting])
    assert factors.key_size.nunique() == 1 and "key_size" not in summary
    assert runs.operations(["key_size"]).to_pandas().key_size.unique().tolist() == [factors.key_size.iloc[0]]


def test_a_pool_has_only_the_values_that_its_runs_share(repeats):
    by_kind = repeats.summary("fault_kind").to_pandas()
    assert by_kind.fault_value.isna().all() and "repeat" not in by_kind
    by_value = repeats.throughput("fault_value").to_pandas()
    assert (by_value.fault_kind == "loss").all() and by_value.since_fault_s.notna().all()


@pytest.mark.parametrize("command", [["summary"], ["throughput"], ["query", "SELECT * FROM operations"]], ids=lambda words: words[0])
def test_exports_equal_frames(repeats, analyze, command):
    exported = pandas.read_csv(io.StringIO(analyze(*command, RECORDED, "--pattern", "loss*_mid", "--format", "csv")))
    frame = (repeats.operations() if command[0] == "query" else getattr(repeats, command[0])()).to_pandas()
    # SQL has every column, and so both response times.
    assert [name for name in exported if name != "response_ms"] == list(frame)
    pandas.testing.assert_series_equal(exported.fault_value, frame.fault_value)


def test_a_query_on_one_table_can_name_settings(repeats):
    by_level = repeats.query("SELECT fault_value, rate_per_s, COUNT(*) AS operations FROM operations GROUP BY ALL HAVING operations > 0")
    assert by_level.to_pandas().set_index("fault_value").operations.to_dict() == repeats.operations().to_pandas().groupby("fault_value").size().to_dict()
    joined = repeats.query("SELECT * FROM summary JOIN factors USING (run, label)")
    assert [name for name in joined.columns if name.startswith("fault_value")] == ["fault_value"]


def test_source_is_the_path_as_it_was_given(tmp_path, monkeypatch, analyze):
    shutil.move(unpack(LOSS, tmp_path / "unpacked"), tmp_path / "old")
    shutil.copy(MIXED, tmp_path / "new.tar.zst")
    monkeypatch.chdir(tmp_path)
    runs = laggard.open(["old", "new.tar.zst"])
    exported = pandas.read_csv(io.StringIO(analyze("summary", "old", "new.tar.zst", "--format", "csv")))
    for frame in (runs.summary().to_pandas(), runs.operations(["label", "source"]).to_pandas(), exported):
        assert (frame.source == numpy.where(frame.label.str.startswith("loss"), "old", "new.tar.zst")).all()
    assert runs.summary("source").to_pandas(categories=True).source.cat.categories.tolist() == ["old", "new.tar.zst"]
    assert len(runs.filter(source="old")) == len(LEVELS)
    assert "source" not in laggard.open("old").summary().columns


def test_times_count_from_the_fault_and_by_the_clock(repeats):
    columns = ["run", "since_fault_s", "intended_time"]
    requests = repeats.operations(columns).to_pandas()
    for run in repeats:
        intended_ns = pandas.read_parquet(run.path / "operations.parquet").intended_ns
        clock = pandas.to_datetime(intended_ns + run.manifest["clock"]["origin_unix_ns"], utc=True)
        for rows in (requests[requests.run == run.name], run.operations(columns).to_pandas()):
            assert rows.since_fault_s.tolist() == ((intended_ns - fault_start_ns(run)) / 1e9).tolist()
            assert rows.intended_time.tolist() == clock.tolist()
        samples = run.samples().to_pandas()
        assert samples.since_fault_s.tolist() == ((samples.time_ns - fault_start_ns(run)) / 1e9).tolist()


def test_seconds_of_repeats_line_up(repeats):
    planned_s = repeats[0].manifest["spec"]["fault"]["at_ms"] / 1000
    for table in (repeats.throughput(), repeats.throughput("label"), repeats.latency(), repeats.member_samples()):
        frame = table.to_pandas()
        assert (frame.since_fault_s == frame.second - planned_s).all(), table.name
    assert laggard.open(MIXED, "baseline").throughput().to_pandas().since_fault_s.isna().all()


@pytest.mark.parametrize("bundle", [LOSS, MIXED, FIXTURES / "clients.tar.zst"], ids=lambda path: path.name)
def test_quantiles_of_response_due_are_the_percentiles(bundle):
    runs = laggard.open(bundle)
    keys = ["run", "kind", "phase"]
    groups = runs.operations([*keys, "response_due_ms"]).to_pandas().groupby(keys).response_due_ms
    summary = runs.summary().to_pandas().set_index(keys)
    assert summary.response_due_bound_from.notna().any()
    for key, times in groups:
        for name, quantile in [("p50", 0.5), ("p99", 0.99)]:
            expected = summary.loc[key, f"response_due_{name}_ms"]
            assert numpy.quantile(times, quantile, method="inverted_cdf") == pytest.approx(expected, rel=1e-3), (key, name)


def test_failures_of_a_log_without_a_deadline_rank_last(tmp_path, analyze):
    rows = [f"{1_700_000_000_000 + 10 * index},{1 if index % 4 == 0 else 20 + index % 7},{'error' if index % 4 == 0 else 'ok'}" for index in range(400)]
    (tmp_path / "load.csv").write_text("\n".join(["start_ms,latency_ms,status", *rows]))
    analyze("import", tmp_path / "load.csv", "--dir", tmp_path / "results")
    requests = laggard.open(tmp_path / "results").operations().to_pandas()
    assert requests[requests.outcome != "ok"].response_due_ms.tolist() == [26] * 100


def test_requests_say_that_failures_are_lower_bounds():
    assert any("lower bound" in note for note in laggard.open(MIXED, "killed").operations("response_due_ms").notes)


def test_lower_bounds_in_the_overview_cause_a_warning(losses, repeats):
    with pytest.warns(laggard.LaggardWarning, match="only lower bounds"):
        losses.overview()
    assert not any("lower bounds, because" in note for note in repeats.overview().notes)


def test_latency_has_the_percentiles_of_each_second(losses):
    requests = losses.operations(["run", "intended_ns", "response_due_ms"]).to_pandas()
    seconds = requests.groupby(["run", (requests.intended_ns // 10**9).rename("second")]).response_due_ms
    expected = seconds.agg(lambda times: numpy.quantile(times, 0.99, method="inverted_cdf"))
    # A request that the fault caught in flight counts from the fault's start.
    found = losses.latency().to_pandas().query("since_fault_s not in (-1, 0)").set_index(["run", "second"]).response_due_p99_ms
    assert len(found) == len(LEVELS) * 23 and found.max() == 5000
    numpy.testing.assert_allclose(found, expected[found.index], rtol=1e-3)
    assert losses.query("SELECT * FROM latency_by_second").to_arrow().equals(losses.latency().to_arrow())
    with pytest.raises(errors.ArgumentError, match=r"latency\(\)"):
        losses.summary(by="second")


@pytest.mark.parametrize(("width", "width_ns"), [(0.7, 700_000_000), ("2s", 2 * S), (timedelta(seconds=1.3), 1_300_000_000)])
def test_bins_have_their_requests_and_phase(losses, width, width_ns):
    run = losses["loss30_mid"]
    reference = Run(run.path)
    [fault] = reference.faults.itertuples()
    end_ns = reference.spans["all"][1]
    spans = [(start_ns, min(start_ns + width_ns, end_ns)) for start_ns in range(0, end_ns, width_ns)]
    # Faults start and end a moment after their planned times, at which bins may begin.
    start_ns, stop_ns = round(fault.applied_ns, -8), round(fault.cleared_ns, -8)
    phases = numpy.select(
        [[to <= start_ns for _, to in spans], [start_ns <= at and to <= stop_ns for at, to in spans], [at >= stop_ns for at, _ in spans]],
        ["before", "during", "after"],
        "edge",
    )
    assert set(phases) == {"before", "during", "after", "edge"}
    for table, column, quantity in [(run.throughput(bin=width), "ops_per_s", "throughput"), (run.latency(bin=width), "response_due_p99_ms", 99)]:
        bins = table.to_pandas()
        assert bins.phase.tolist() == phases.tolist()
        numpy.testing.assert_allclose(bins[["from_s", "length_s"]], [(at / S, (to - at) / S) for at, to in spans])
        numpy.testing.assert_allclose(bins[column], [reference.measure(quantity, span)[0] for span in spans])


def test_stalled_seconds_have_rows_and_a_warning():
    run = laggard.open(WORKSPACE / "docs/pictures/levels.tar.zst", "loss50_mid")[0]
    due_seconds = set(pandas.read_parquet(run.path / "operations.parquet").intended_ns // 10**9)
    for by in ["run", "member"]:
        with pytest.warns(laggard.LaggardWarning, match="no request was due"):
            seconds = run.latency(by).to_pandas()
        assert seconds.second.tolist() == list(range(18))
        assert set(seconds[seconds.response_due_p99_ms.isna()].second) == set(range(18)) - due_seconds != set()


def test_categories_are_ordered_and_change_no_value(losses):
    for table in (losses.operations(), losses.summary(), losses.query("SELECT label, phase FROM operations")):
        frame = table.to_pandas(categories=True)
        assert frame.label.cat.ordered and frame.label.cat.categories.tolist() == [f"loss{level}_mid" for level in LEVELS]
        assert frame.phase.cat.categories.tolist()[:4] == ["warm_up", "before", "during", "after"]
        plain = table.to_pandas()
        pandas.testing.assert_frame_equal(*(each.astype(object).where(each.notna(), None) for each in (frame, plain)))
        assert table.to_polars(categories=True)["label"].dtype == polars.Enum(frame.label.cat.categories.tolist())
    assert losses.query("SELECT label FROM operations LIMIT 0").to_pandas(categories=True).label.dtype == "category"
    assert losses[0].operations(rows=slice(0, 0)).to_pandas(categories=True).phase.dtype == "category"
    assert losses[0].operations().to_pandas(categories=True).phase.min() == "warm_up"
    assert laggard.open(MIXED).list().to_pandas(categories=True).label.min() == "baseline"
    assert losses.list().to_pandas(categories=["label"]).label.dtype == "category"


def test_polars_frames_of_one_folder_can_be_concatenated(losses):
    parts = [losses.filter(label="loss50_mid"), losses.filter(label="loss5_mid")]
    for method in ["operations", "summary", "throughput", "delta"]:
        joined, plain = (polars.concat(getattr(part, method)().to_polars(categories=flag) for part in parts) for flag in (True, False))
        assert joined.cast(plain.schema).equals(plain), method
        assert joined["label"].unique().sort().to_list() == ["loss5_mid", "loss50_mid"], method


@pytest.mark.parametrize("command", ["list", "summary", "delta", "verdict"])
def test_read_csv_keeps_the_fault_kind_of_a_control(analyze, command):
    exported = pandas.read_csv(io.StringIO(analyze(command, RECORDED, "null_mid", "--format", "csv")))
    assert set(exported.fault_kind) == {"null fault"}
