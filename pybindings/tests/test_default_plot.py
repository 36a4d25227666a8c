"""The default plot, the words and scales of figures, and curves. Values are read back from the picture."""

import random
import re
import shutil
import subprocess
import xml.etree.ElementTree as ElementTree

import numpy as np
import pandas as pd
import pytest
from conftest import WORKSPACE, unpack
from simulation import CLOSED_LOOP, END_NS, FAULT_NS, MS, replace_run
from test_figures import data_lines, draw, points, styled_texts, ticks
from test_plot_options import SVG, raw_rows, responses_per_second, texts
from used_folder import Builder, edit

import laggard

pytestmark = pytest.mark.filterwarnings("ignore::laggard.LaggardWarning")

BLUE, BLACK = "#0072B2", "#222222"
EPOCH_MS = 1_700_000_000_000


@pytest.fixture(scope="module")
def study(tmp_path_factory):
    """Three repeats of the preset `quick`."""
    return unpack(WORKSPACE / "tests/fixtures/quick.tar.zst", tmp_path_factory.mktemp("study"))


@pytest.fixture(scope="module")
def one_run(study):
    return laggard.open(study, pattern="delay50_mid")[0]


def write_log(path, latency_ms):
    """Writes 20 s of one client in a closed loop."""
    lines, now_ms = ["end_ms,latency_ms"], 0
    while now_ms < 20_000:
        took_ms = latency_ms(now_ms)
        now_ms += took_ms
        lines.append(f"{EPOCH_MS + now_ms},{took_ms}")
    path.write_text("\n".join(lines) + "\n")
    return path


def read_rates(svg, node):
    """Converts points of the lower panel, whose ticks are drawn last, to seconds and rates."""
    x, y = ticks(svg, "x"), ticks(svg, "y")
    return (points(node) - [x[0], y[0]]) / [(x[10] - x[0]) / 10, (y[100] - y[0]) / 100]


def lines(svg, colour):
    return [node for node in data_lines(svg) if node.get("stroke") == colour]


def test_repeats_are_their_median_within_their_range(study):
    svg = draw(laggard.open(study, pattern="loss5_mid"), None)
    rates = [responses_per_second(run)[:15] for run in study.glob("*_loss5_mid")]
    (line,) = lines(svg, BLACK)
    lower, upper = np.split(read_rates(svg, svg.find(f"{SVG}polygon[@fill='{BLACK}']")), 2)
    for drawn, combine in [(read_rates(svg, line), np.median), (lower, np.min), (upper[::-1], np.max)]:
        assert np.interp(np.arange(15) + 0.5, *drawn.T) == pytest.approx(combine(rates, axis=0), abs=1)
    assert len(lines(svg, BLUE)) == 1


@pytest.mark.parametrize(("kind", "by"), [(None, None), ("throughput", None), (None, "label")])
@pytest.mark.parametrize("start_s", [5.2, 5.5, 5.8])
def test_no_line_falls_before_its_cause(analyze, tmp_path, kind, by, start_s):
    log = write_log(tmp_path / "log.csv", lambda now_ms: 10 if now_ms < 1000 * start_s else 100)
    analyze("import", log, "--dir", tmp_path / "runs", "--fault", "delay 45ms", "--inject-at", start_s)
    svg = draw(laggard.open(tmp_path / "runs"), kind, by=by)
    times_s, rates = read_rates(svg, data_lines(svg)[-1]).T
    assert np.interp(np.linspace(0, start_s - 0.02), times_s, rates).min() > 97
    if by is None:
        assert np.interp(start_s + 0.02, times_s, rates) < 13


def test_month_of_probes_gets_wide_bins(analyze, tmp_path):
    rows = pd.DataFrame({"end_ms": EPOCH_MS + 60_000 * np.arange(43_200), "latency_ms": 40})
    rows.to_csv(tmp_path / "log.csv", index=False)
    analyze("import", tmp_path / "log.csv", "--dir", tmp_path / "runs", "--fault", "none")
    plot = laggard.open(tmp_path / "runs").plot()
    assert len(plot.svg) < 10**6 and max(map(len, plot.data.values())) < 200
    assert plot.data["latency"].to_pandas().ok.sum() == len(rows)
    assert "time (days)" in plot.svg and "covers 6 h" in plot.caption and "failures unknown" in plot.svg


def test_log_without_timestamps_gets_its_distribution(analyze, tmp_path):
    (tmp_path / "log.csv").write_text("latency_ms\n" + "10\n12\n" * 100)
    analyze("import", tmp_path / "log.csv", "--dir", tmp_path / "runs", "--fault", "none")
    runs = laggard.open(tmp_path / "runs")
    assert runs.plot().svg == runs.plot("cdf").svg
    assert list(runs.plot().data)[0] == "seconds"


def test_leader_and_follower_share_their_colours_and_names(runs):
    svg = draw(runs.filter(label="delay50_*_clients_round-robin"), None)
    assert len(lines(svg, BLUE)) == 2
    assert [text for text in texts(svg) if " through the f" in text] == ["median of puts through the follower with the fault"]


@pytest.mark.parametrize("kind", [None, "throughput", "latency", "cdf", "requests", "histogram", "phases", "recovery", "delta"])
def test_label_and_axis_can_be_renamed(study, kind):
    runs = laggard.open(study, pattern="loss*").filter(sweep__repeat=1)
    shown = texts(draw(runs, kind, rename={"loss5_mid": "<mild & n=3>"}, xlabel="Zeit", title=""))
    assert {"<mild & n=3>", "Zeit"} <= set(shown) and "loss5_mid" not in " ".join(shown)


def test_command_line_has_the_same_words(analyze, one_run, tmp_path):
    options = ["--ylabel", "ms", "--ylabel", "puts/s", "--rename", "p99=q=0.99", "--rename", "fault="]
    analyze("plot", one_run.path, *options, "--output", tmp_path / "plot.svg")
    shown = texts(ElementTree.parse(tmp_path / "plot.svg"))
    assert shown == texts(draw(one_run, None, ylabel=["ms", "puts/s"], rename={"p99": "q=0.99", "fault": ""}))
    assert {"ms", "puts/s", "q=0.99"} <= set(shown) and not {"p99", "fault", "requests/s"} & set(shown)


@pytest.mark.parametrize(
    ("kind", "options", "message"),
    [
        (None, {"rename": {"p98": "tail"}}, 'no legend entry, panel or axis named "p98"\nhint: it has .*"p99"'),
        (None, {"rename": ["p99"]}, "expected a dict"),
        (None, {"ylabel": "ms"}, 'got 1 label, but the plot has "response time'),
        (None, {"xscale": "log"}, "begins after 0\nhint: set from_s"),
        (None, {"yscale": "symlog"}, 'expected one of "linear", "log"'),
        ("delta", {"ylabel": "fault"}, "has no such label"),
        ("throughput", {"yscale": "log", "y_min": 0}, "logarithmic"),
    ],
)
def test_words_and_scales_without_a_place_are_refused(one_run, kind, options, message):
    with pytest.raises(laggard.errors.ArgumentError, match=message):
        one_run.plot(kind, **options)


@pytest.mark.parametrize(("scale", "transform"), [("linear", np.array), ("log", np.log10)])
def test_lines_have_their_values_on_either_scale(one_run, scale, transform):
    rows = raw_rows(one_run.path)
    median_ms = rows.query("7 <= due_s < 8").response_ms.median()
    rate = (rows.end_ns // 10**9 == 7).sum()
    for kind, options, expected in [("latency", {"metric": "response_due_p50_ms"}, median_ms), ("throughput", {"y_min": 1}, rate)]:
        svg = draw(one_run, kind, yscale=scale, **options)
        x, y = ticks(svg, "x"), ticks(svg, "y")
        drawn = np.interp(x[0] + 0.75 * (x[10] - x[0]), *points(data_lines(svg)[-1]).T)
        assert drawn == pytest.approx(np.polyval(np.polyfit(transform(list(y)), list(y.values()), 1), transform(expected)), abs=10)


@pytest.mark.parametrize("kind", ["overview", "severity"])
@pytest.mark.parametrize(("scale", "transform"), [("linear", np.array), ("log", np.log10)])
def test_points_stand_at_their_strength(runs, kind, scale, transform):
    chosen = runs.filter(label=["delay*_mid", "slowleader_mid*"], sweep__repeat=1)
    svg = draw(chosen, kind, metric="response_due_p50_ms", xscale=scale)
    x = ticks(svg, "x")
    axis = np.polyfit(transform(list(x)), list(x.values()), 1)
    expected = np.polyval(axis, transform(np.unique(chosen.factors().to_pandas().fault_value)))
    for colour in [BLUE, "#D55E00"]:
        curve = max(map(points, svg.findall(f"{SVG}polyline[@stroke='{colour}']")), key=len)
        assert curve[:, 0] == pytest.approx(expected, abs=2)


@pytest.mark.parametrize("kind", [None, "cdf", "overview", "severity", "delta", "phases", "placement", "timeouts"])
def test_caption_has_the_load_and_the_clients(study, kind):
    caption = laggard.open(study, pattern=["delay50_mid", "baseline"]).filter(sweep__repeat=1).plot(kind).caption
    assert "open loop, 200 ops/s" in caption and "clients connected to the fault target" in caption


def test_overview_has_the_runs_behind_its_geometric_means(study):
    plot = laggard.open(study, pattern="loss5_mid").plot("overview", metric="response_due_p99_ms")
    single = plot.data["runs"].to_pandas().value
    assert len(single) == 3 and "geometric mean of 3 runs" in plot.caption
    assert plot.data["points"].to_pandas().value[0] == pytest.approx(np.exp(np.log(single).mean()))


def test_groups_have_plain_names_and_phases_are_in_order(study):
    runs = laggard.open(study, pattern=["delay50_mid", "baseline"]).filter(sweep__repeat=1)
    shown = texts(draw(runs, "cdf", by="target,at,phase"))
    assert "no fault" in shown and not re.search("_|asked", " ".join(shown))
    assert [text for text in shown if text in ["after", "before", "during"]] == ["before", "during", "after"]


def test_generated_labels_are_spelled_out(study, tmp_path):
    run = shutil.copytree(next(study.glob("*_baseline")), tmp_path / "20260101_000000_baseline_attachround-robin")
    edit(run, {"spec.label": "baseline_attachround-robin"})
    shown = " ".join(texts(draw(laggard.open(tmp_path), "cdf")))
    assert "baseline, attach round-robin" in shown and "baseline_attach" not in shown


def test_strengths_are_in_order_whatever_their_labels(analyze, tmp_path):
    builder = Builder(tmp_path / "sources", random.Random(1))
    delays_us = {"v250us": 250, "v500us": 500, "v0.02s": 20_000, "v.1s": 100_000, "heavy": 1_000_000}
    for label, delay_us in delays_us.items():
        builder.add(tmp_path / "runs", label, builder.pick("delay5_mid"), {"spec.fault.effect.delay_us": delay_us})
    runs = laggard.open(tmp_path / "runs")
    for table in [runs.verdict(), runs.delta(), *(runs.summary(by=by) for by in ["label", "value,label", "fault,label"])]:
        assert list(table.to_pandas().label.dropna().unique()) == list(delays_us)
    assert runs.placement().to_pandas().fault_value.is_monotonic_increasing
    assert [text for text in texts(draw(runs, None)) if text in delays_us] == list(delays_us)


@pytest.mark.parametrize(("targets", "curves"), [(["etcd1", "etcd2"], {"different members"}), (["leader", "follower"], {"leader", "follower"})])
def test_imported_runs_form_the_same_curves_everywhere(analyze, tmp_path, targets, curves):
    for loss, target in zip([5, 10, 20, 30], targets * 2, strict=True):
        log = write_log(tmp_path / f"loss{loss}_mid.csv", lambda now_ms: 10 + loss * (now_ms >= 10_000))
        analyze("import", log, "--dir", tmp_path / "runs", "--fault", f"loss {loss}%", "--target", target, "--inject-at", 10)
    runs = laggard.open(tmp_path / "runs")
    assert set(runs.severity().to_pandas().target) == set(runs.plot("overview").data["points"].to_pandas().curve) == curves


def test_slow_connect_times_name_the_slow_member(analyze, one_run, tmp_path):
    slow = f"etcd{pd.read_parquet(one_run.path / 'faults.parquet').target[0]}"
    analyze("samples", one_run.path, "--metric", "connect_median_ms", "--output", tmp_path / "samples.csv")
    rows = pd.read_csv(tmp_path / "samples.csv").query("second == 7")
    assert list(rows.value > 25) == list((rows.member == slow) | (rows.seen_from == slow)) and (rows.value > 25).sum() == 2
    links = [text for text in styled_texts(draw(one_run, "members"), "font-weight", "bold") if "↔" in text]
    assert {f"{row.seen_from} ↔ {row.member}".replace(slow, f"{slow} (fault)") for row in rows.itertuples()} <= set(links)


@pytest.mark.parametrize(
    ("command", "code", "missing"),
    [
        ("severity", 3, "the time of the fault\nhint: .*--inject-at"),
        ("plot --kind severity", 3, "the time of the fault\nhint: .*--inject-at"),
        ("plot --kind recovery", 3, "the time of the fault\nhint: .*--inject-at"),
        ("plot --kind timeouts", 3, "the members' status"),
        ("placement", 3, "the members that the clients used"),
        ("etcd", 3, "the version of etcd"),
        ("plot --kind overview", 0, "the time of the fault"),
        ("causes", 0, "the members' status"),
    ],
)
def test_imported_run_is_told_what_it_lacks(analyze, analyzer, tmp_path, command, code, missing):
    analyze("import", write_log(tmp_path / "log.csv", lambda _: 10), "--dir", tmp_path / "runs", "--fault", "delay 20ms")
    done = subprocess.run([analyzer, *command.split(), "--dir", tmp_path / "runs"], capture_output=True, text=True)
    assert done.returncode == code and re.search(f"_log lack {missing}", done.stderr)


def one_client(slow_ns):
    due_ns = 0
    while due_ns < END_NS:
        end_ns = due_ns + (slow_ns if due_ns in FAULT_NS else 20 * MS)
        yield due_ns, end_ns, "ok"
        due_ns = end_ns


def test_report_opens_with_leader_or_follower_and_the_overview(study, tmp_path):
    for target, delay_ms, slow_ms in [("leader", 20, 80), ("leader", 50, 200), ("follower", 20, 30), ("follower", 50, 60)]:
        for repeat, source in enumerate(sorted(study.glob("*_delay50_mid"))):
            label = f"{target}{delay_ms}"
            run = shutil.copytree(source, tmp_path / f"20260101_00000{repeat}_{label}")
            replace_run(run, one_client((slow_ms + repeat) * MS), label=label, **CLOSED_LOOP)
            edit(run, {"sweep": None, "spec.fault.target": target, "spec.fault.effect.delay_us": 1000 * delay_ms})
    page = laggard.open(tmp_path).report(tmp_path / "report.html").read_text("utf-8")
    opening = " ".join(re.sub("<[^>]*>", " ", page.partition("<figure")[0]).split())
    assert "a follower the leader" in opening and "16/s 4.8/s *" in opening
    figure = re.search("<figure.*?</figure>", page, re.DOTALL)[0]
    assert "Performance by fault strength" in figure and "failed requests" not in figure
