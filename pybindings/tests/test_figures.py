"""The three figures of a report. Values are read back from the picture, and compared with the raw rows."""

import random
import re
import subprocess
import xml.etree.ElementTree as ElementTree

import numpy as np
import pandas as pd
import pytest
from conftest import WORKSPACE, unpack
from test_plot_options import SVG, assert_legible, raw_rows, responses_per_second, texts
from used_folder import Builder, edit, manifest

import laggard

pytestmark = pytest.mark.filterwarnings("ignore::laggard.LaggardWarning")

LEVELS = [1, 2, 5, 10, 15, 20, 25, 30, 40, 50]
COLUMN = {"width": "85mm", "title": ""}
FIGURES = [("throughput", None), ("throughput", "value"), ("latency", "value"), ("cdf", "label"), ("overview", None)]
BASELINE_GREY = "#AAAAAA"
WARNING_BROWN = "#9A3F00"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """Ten levels of loss with three repeats, in a closed loop."""
    return unpack(WORKSPACE / "tests/fixtures/studies/levels.tar.zst", tmp_path_factory.mktemp("levels"))


@pytest.fixture(scope="module")
def builder(tmp_path_factory):
    return Builder(tmp_path_factory.mktemp("sources"), random.Random(1))


def draw(runs, kind, **options):
    return ElementTree.fromstring(runs.plot(kind, **options).svg)


def points(node):
    return np.array([point.split(",") for point in node.get("points").split()], dtype=float)


def data_lines(svg):
    return [node for node in svg.iter(f"{SVG}polyline") if len(points(node)) > 8]


def ticks(svg, axis):
    """The position of each numbered tick."""
    nodes = svg.findall(f"{SVG}text[@text-anchor='{'end' if axis == 'y' else 'middle'}']")
    return {float(node.text.replace(",", "")): float(node.get(axis)) for node in nodes if re.fullmatch(r"[\d,.]+", node.text.strip())}


def read_line(svg, node, scale_x=np.array):
    x, y = ticks(svg, "x"), ticks(svg, "y")
    to_x, to_y = np.polyfit(list(x.values()), scale_x(list(x)), 1), np.polyfit(list(y.values()), list(y), 1)
    return np.polyval(to_x, points(node)[:, 0]), np.polyval(to_y, points(node)[:, 1])


def styled_texts(svg, attribute, value):
    return [node.text.strip() for node in svg.findall(f"{SVG}text[@{attribute}='{value}']")]


def fault_window_ns(run):
    fault = pd.read_parquet(run / "faults.parquet").iloc[0]
    return fault.applied_ns, fault.cleared_ns


@pytest.mark.parametrize(("kind", "by"), FIGURES)
def test_ten_levels_fit_a_column_even_with_a_warning(tmp_path, kind, by):
    folder = unpack(WORKSPACE / "tests/fixtures/studies/levels.tar.zst", tmp_path)
    edit(next(folder.glob("*_loss5_mid")), {"generator.client_saturated": "it was busy " * 20})
    svg = draw(laggard.open(folder), kind, by=by, **COLUMN)
    assert_legible(svg, 85)
    assert float(svg.get("height").removesuffix("mm")) <= 75
    assert len(styled_texts(svg, "fill", WARNING_BROWN)) == 2


def test_levels_are_means_of_repeats_and_darken_in_order(folder):
    svg = draw(laggard.open(folder, pattern="loss*"), "throughput", by="value")
    assert [text for text in texts(svg) if re.fullmatch(r"\d+ %", text)] == [f"{level} %" for level in LEVELS]
    lines = data_lines(svg)
    lightness = [np.dot(list(bytes.fromhex(line.get("stroke")[1:])), [0.3, 0.59, 0.11]) for line in lines[1:]]
    assert lines[0].get("stroke") == BASELINE_GREY and all(np.diff(lightness) < -8)
    with_failures = []
    for level, line in zip([None, *LEVELS], lines, strict=True):
        runs = list(folder.glob(f"*_loss{level}_mid" if level else "*_baseline"))
        rows = pd.concat(map(raw_rows, runs))
        expected = sum(responses_per_second(run)[:18] for run in runs) / 3
        assert np.interp(np.arange(18) + 0.5, *read_line(svg, line)) == pytest.approx(expected, abs=0.2)
        if (rows.outcome != "ok").any():
            with_failures.append(f"at {level} %")
    assert [text for text in texts(svg) if text.startswith("at ")] == with_failures != []


def test_cdf_without_baselines_has_the_time_before_the_fault():
    runs = laggard.open(WORKSPACE / "tests/fixtures/pinned.tar.zst")
    svg = draw(runs, "cdf", by="label", scale="linear")
    reference, *others = data_lines(svg)
    assert reference.get("stroke") == BASELINE_GREY and len(others) == 2 and "before the fault" in texts(svg)
    log_ms, _ = read_line(svg, reference, np.log10)
    # The round trip is 10 ms, and the fault adds 200 ms.
    assert 10 < 10 ** max(log_ms) < 100


def test_cdf_has_the_requests_of_the_fault_and_ends_before_failures(folder):
    svg = draw(laggard.open(folder, pattern="loss50_mid"), "cdf", by="value", scale="linear")
    baseline, line = data_lines(svg)
    assert baseline.get("stroke") == BASELINE_GREY and "the rest failed" in texts(svg)
    during = []
    for run in folder.glob("*_loss50_mid"):
        start_ns, end_ns = fault_window_ns(run)
        during.append(raw_rows(run).query(f"end_ns > {start_ns} and intended_ns < {end_ns}"))
    rows = pd.concat(during)
    times_ms = rows.response_ms.where(rows.outcome == "ok", np.inf)
    log_ms, percents = read_line(svg, line, np.log10)
    assert percents[-1] == pytest.approx(100 * np.isfinite(times_ms).mean(), abs=2)
    assert 10 ** np.interp(50, percents, log_ms) == pytest.approx(times_ms.median(), rel=0.1)


def test_baseline_and_failures_take_no_room_if_absent(folder):
    svg = draw(laggard.open(folder, pattern="loss?_mid"), "throughput", by="value", where="label <> 'baseline'")
    assert len(data_lines(svg)) == 3 and "failed" not in " ".join(texts(svg))


def test_overview_has_t_intervals_over_repeats(folder):
    plot = laggard.open(folder, pattern="loss10_mid").plot("overview", metric="ops_per_s")
    logs = []
    for run in folder.glob("*_loss10_mid"):
        start_ns, end_ns = fault_window_ns(run)
        logs.append(np.log(raw_rows(run).query("outcome == 'ok'").end_ns.between(start_ns, end_ns).sum() / (end_ns - start_ns) * 1e9))
    expected = np.exp(np.mean(logs) + np.array([-1, 0, 1]) * 4.303 * np.std(logs, ddof=1) / np.sqrt(3))
    assert plot.data["points"].to_pandas()[["low", "value", "high"]].to_numpy()[0] == pytest.approx(expected, rel=0.01)
    svg = ElementTree.fromstring(plot.svg)
    (bar,) = svg.findall(f"{SVG}polyline[@stroke='#0072B2'][@stroke-width='10']")
    y = ticks(svg, "y")
    assert np.interp(expected[[0, 2]], list(y), list(y.values())) == pytest.approx(points(bar)[:, 1], abs=20)


def test_burst_is_clipped_in_an_overlay():
    runs = laggard.open(WORKSPACE / "tests/fixtures/studies/loss.tar.zst")
    svg = draw(runs, "throughput", by="value")
    assert max(ticks(svg, "y")) < 400 and f"peak {runs.throughput().to_pandas().ok.max():,}" in texts(svg)


def test_sizes_are_in_numeric_order(builder, tmp_path):
    for label, size in [("v1MB", 10**6), ("v1kB", 1000), ("v64KiB", 65536)]:
        builder.add(tmp_path, label, builder.pick("baseline"), {"spec.workload.value_bytes": size})
    for by in ["label", "value_size"]:
        shown = " ".join(texts(draw(laggard.open(tmp_path), "cdf", by=by)))
        assert re.findall(r"\d+ \w+B", shown) == ["1 kB", "64 KiB", "1 MB"]
    assert set(styled_texts(draw(laggard.open(tmp_path), "cdf", title=""), "font-weight", "bold")) == {"v1MB", "v1kB", "v64KiB"}


def test_leader_and_follower_are_never_pooled(runs):
    both = runs.filter(label="delay50_*_clients_round-robin")
    assert both.plot("throughput", by="value").data["seconds"].to_pandas().label.nunique() == 2
    assert set(both.plot("timeouts").data["timeouts"].to_pandas().setting) == {"on leader", "on follower"}
    assert {"leader", "follower"} <= set(texts(draw(both, "overview")))


@pytest.mark.parametrize("kind", ["overview", "severity", "delta", "latency"])
def test_metric_selects_panels(folder, kind):
    shown = " ".join(texts(draw(laggard.open(folder, pattern="loss1?_mid"), kind, metric="response_due_p99_ms")))
    assert set(re.findall("p50|median|p99|throughput", shown)) == {"p99"}


@pytest.mark.parametrize("kind", ["severity", "delta"])
def test_ratios_of_throughput_are_in_per_cent(folder, kind):
    shown = texts(draw(laggard.open(folder, pattern="loss1?_mid"), kind, metric="ops_per_s"))
    assert {"100 %", "50 %"} <= set(shown) and not [text for text in shown if text[0] in "/×"]


@pytest.mark.parametrize(("kind", "by"), [*FIGURES, *((kind, None) for kind in ["latency", "cdf", "requests", "histogram", "phases"])])
def test_limits_give_the_same_axis_and_mark_the_rest(folder, kind, by):
    options = {"by": by, "y_min": 50, "y_max": 80, "metric": "ops_per_s" if kind == "overview" else None}
    mild, severe = (draw(laggard.open(folder, pattern=label), kind, **options) for label in ["loss1_mid", "loss50_mid"])
    assert set(ticks(mild, "y")) == set(ticks(severe, "y"))
    assert min(ticks(severe, "y")) == 50 and max(ticks(severe, "y")) == 80
    assert "off the axis" in texts(severe)


@pytest.mark.parametrize(
    ("kind", "options", "message"),
    [
        (None, {"y_max": 9}, "different units\nhint: select one with kind throughput"),
        ("overview", {"y_max": 9}, "different units\nhint: select one with metric"),
        ("recovery", {"y_min": 1}, "different units"),
        ("delta", {"y_min": 1}, "lists experiments"),
        ("latency", {"y_min": 0}, "logarithmic"),
        ("cdf", {"y_max": 100}, "never reaches 100"),
        ("throughput", {"y_min": 9000}, "also set y_max"),
        ("throughput", {"y_min": 5, "y_max": 5}, "y_max must be above y_min"),
        ("throughput", {"y_max": float("nan")}, "expected 0, or a number"),
        ("cdf", {"metric": "ops_per_s"}, "metric only applies to kind overview"),
        ("latency", {"metric": "tail"}, "use one of .*response_due_p99_ms"),
    ],
)
def test_mistakes_get_advice(runs, kind, options, message):
    with pytest.raises(laggard.errors.ArgumentError, match=message):
        runs.filter(label="delay5_mid").plot(kind, **options)


def test_warning_is_drawn_once_and_only_with_its_run(builder, tmp_path):
    busy = {"generator.client_saturated": "it was busy"}
    builder.add(tmp_path, "baseline", builder.pick("baseline"), busy)
    builder.add(tmp_path, "calm", builder.pick("delay5_mid"))
    builder.add(tmp_path, "lasting", builder.pick("delay5_full"), busy)
    cases = [("calm", None, None, 0), ("calm", "overview", None, 0), ("calm", "cdf", "value", 1), ("lasting", "cdf", None, 1)]
    for label, kind, by, count in cases:
        assert " ".join(texts(draw(laggard.open(tmp_path, pattern=label), kind, by=by))).count("warning:") == count


def test_no_notes_prints_a_caption(analyzer, builder, tmp_path):
    builder.add(tmp_path, "slow", builder.pick("delay5_mid", 2), {"generator.client_saturated": "it was busy"})
    args = [analyzer, "plot", "--dir", tmp_path, "--kind", "cdf", "--by", "value", "--no-notes"]
    done = subprocess.run(args, capture_output=True, encoding="utf-8", check=True)
    caption = laggard.open(tmp_path).plot("cdf", by="value", notes=False).caption
    assert "pools 2 runs" in caption and "saturated" in caption
    assert f"caption: {caption}" in done.stderr and "it was busy" in done.stderr
    assert not re.search("pools|warning", " ".join(texts(ElementTree.parse(done.stdout.strip()))))


def test_mixed_sweeps_get_a_hint_and_separate_variation(runs):
    single = runs.filter(label="delay5_mid").plot("severity")
    mixed = runs.filter(label=["delay5_mid", "slowleader_mid5ms"]).plot("severity", metric="response_due_p99_ms")
    assert "sweep='latest'" in " ".join(mixed.notes) and "latest" not in " ".join(single.notes)
    bands = ElementTree.fromstring(mixed.svg).findall(f"{SVG}rect[@opacity='0.18']")
    assert len(bands) == 2 and all(int(band.get("width")) < 50 for band in bands)


def test_many_labels_get_a_panel_for_each_family_with_its_baseline(runs):
    svg = draw(runs.filter(label=["*_mid*", "*_full*"]), "throughput", by="value", title="")
    families = styled_texts(svg, "font-weight", "bold")
    assert "delay*_mid" in families and "baseline" not in families
    assert sum(line.get("stroke") == BASELINE_GREY for line in data_lines(svg)) >= len(families)


def test_faults_that_end_at_different_times_stay_shaded(runs):
    svg = draw(runs.filter(label=["delay5_mid", "delay5_full"]), "throughput", by="label")
    assert len(svg.findall(f"{SVG}rect[@fill='#ECECEC']")) == 2 and "fault periods" in texts(svg)


def test_recovery_has_a_tick_after_the_fault(runs):
    assert max(ticks(draw(runs.filter(label="delay5_mid"), "recovery", from_s=-6, to_s=1.5, **COLUMN), "x")) > 0


def test_comparison_gives_the_reason_of_a_verdict(analyze, tmp_path):
    path = tmp_path / "compare.svg"
    table = analyze("compare", "delay50_mid", "slowleader_mid50ms", "--dir", WORKSPACE / "tests/fixtures/studies/three-sweeps.tar.zst", "--wide", "--plot", path)
    assert re.search(r"agree: fault added .*", table)[0] in texts(ElementTree.parse(path))


def test_legend_mentions_further_faults(builder, tmp_path):
    (source,) = builder.pick("delay5_mid")
    builder.add(tmp_path, "both", [source], {"spec.also": [{**manifest(source)["spec"]["fault"], "target": "leader"}]})
    assert "follower, plus other faults" in texts(draw(laggard.open(tmp_path), "overview"))


def test_filters_keep_the_number_of_failures_visible(folder):
    runs = laggard.open(folder, pattern="loss50_mid")
    rows = pd.concat(map(raw_rows, folder.glob("*_loss50_mid")))
    shown = " ".join(texts(draw(runs, "throughput", by="value", where="label <> 'baseline'")))
    assert f"{(rows.outcome != 'ok').sum()} of {len(rows):,} requests failed" in shown
    assert "failed, timed out or not sent" in texts(draw(runs, "throughput", where="outcome <> 'ok'"))
