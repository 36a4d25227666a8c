"""The plots of single requests, and the zoom, title and width of all plots. Expected values come from the raw rows."""

import io
import itertools
import re
import shlex
import shutil
import subprocess
import xml.etree.ElementTree as ElementTree
import zlib

import matplotlib.image
import numpy as np
import pandas as pd
import pytest
from conftest import WORKSPACE, unpack
from matplotlib.font_manager import FontProperties
from matplotlib.textpath import text_to_path
from matplotlib.transforms import Bbox
from simulation import replace_rows

import laggard

SVG = "{http://www.w3.org/2000/svg}"
FIXTURES = WORKSPACE / "tests/fixtures"
LOSS = "--pattern loss30_mid"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """Recordings under heavy loss, with an election, and with an application."""
    root = tmp_path_factory.mktemp("plots")
    results = unpack(FIXTURES / "overload.tar.zst", root / "overload")
    for bundle, label in [("recorded", "election"), ("format7", "stacked")]:
        shutil.move(find(unpack(FIXTURES / f"{bundle}.tar.zst", root / bundle), label), results)
    return results


@pytest.fixture
def plot(analyzer, folder):
    def run(options, directory=folder, code=0):
        done = subprocess.run([analyzer, "plot", "--dir", directory, *shlex.split(options)], capture_output=True, text=True)
        assert done.returncode == code, done.stderr
        return done.stderr if code else done.stdout

    return run


@pytest.fixture
def picture(plot):
    return lambda options, **more: ElementTree.fromstring(plot(f"{options} --output /dev/stdout", **more).rsplit("/dev/stdout")[0])


@pytest.fixture
def data(plot):
    return lambda options, **more: pd.read_csv(io.StringIO(plot(f"{options} --format csv", **more)))


def find(folder, label):
    (run,) = folder.glob(f"2*[0-9]_{label}")
    return run


def responses_per_second(run):
    """Counts each acknowledgement where it arrived, whenever its request was due."""
    return np.bincount(pd.read_parquet(run / "operations.parquet").query("outcome == 'ok' and end_ns >= 0").end_ns // 10**9)


def raw_rows(run, table="operations"):
    rows = pd.read_parquet(run / f"{table}.parquet").query("intended_ns >= 0")
    return rows.assign(due_s=rows.intended_ns / 1e9, response_ms=(rows.end_ns - rows.intended_ns) / 1e6)


def texts(svg):
    return [node.text.strip() for node in svg.iter(f"{SVG}text") if node.text.strip()]


@pytest.mark.parametrize("kind", ["requests", "histogram"])
@pytest.mark.parametrize(
    ("label", "options", "selected"),
    [
        ("loss30_mid", "", "due_s >= 0"),
        ("loss50_full", "--by outcome", "due_s >= 0"),
        ("election", "--by member --from 3.21 --to 9500ms", "3.21 <= due_s < 9.5"),
        ("switch", "--by role,kind --where 'response_ms > 3'", "response_ms > 3"),
    ],
)
def test_each_request_is_in_exactly_one_cell(folder, data, kind, label, options, selected):
    rows = raw_rows(find(folder, label)).query(f"kind not in ['lease', 'lock', 'watch'] and {selected}")
    cells = data(f"--kind {kind} --pattern {label} {options}")
    keys = [key for key in ["outcome", "member"] if key in cells]
    rows["member"] = "etcd" + rows.endpoint.astype(str)
    columns = {name: rows[name].to_numpy() for name in [*keys, "due_s", "response_ms"]}
    cells = cells.fillna({"from_ms": 0, "to_ms": np.inf}).groupby([*keys, "from_s", "to_s", "from_ms", "to_ms"])["count"].sum()
    hits = np.zeros(len(rows))
    for (*values, from_s, to_s, from_ms, to_ms), count in cells.items():
        inside = (from_s <= columns["due_s"]) & (columns["due_s"] < to_s)
        inside &= (from_ms <= columns["response_ms"]) & (columns["response_ms"] < to_ms)
        for key, value in zip(keys, values, strict=True):
            inside &= columns[key] == value
        assert inside.sum() == count
        hits += inside
    assert set(hits) == {1}


def test_histogram_has_the_phases_of_the_summary(folder, analyze, data):
    summary = pd.read_csv(io.StringIO(analyze("summary", "--dir", folder, "--pattern", "switch", "--format", "csv")))
    counts = data("--kind histogram --pattern switch").groupby("phase")["count"].sum()
    expected = summary.set_index("phase")["count"]
    assert counts.sum() == expected["all"]
    assert all(counts[phase] == expected[phase] for phase in ["before", "during", "after"])


def test_histogram_shows_a_stall_that_only_requests_at_the_edge_had(folder, tmp_path, picture):
    path = shutil.copytree(find(folder, "delay100_mid"), tmp_path / "run") / "operations.parquet"
    assert "at the edges" not in texts(picture("--kind histogram --where \"phase <> 'edge'\"", directory=tmp_path))
    rows = pd.read_parquet(path, dtype_backend="pyarrow").astype({"outcome": object})
    # Due just after the removal began, so they may not have met the fault.
    rows.loc[rows.intended_ns.between(9.95e9, 10e9), ["intended_ns", "end_ns"]] = [10_001_000_000, 14_000_000_000]
    rows.loc[rows.intended_ns.between(7e9, 7.1e9), "outcome"] = "failed"
    replace_rows(path, rows)
    assert "at the edges" in texts(picture("--kind histogram", directory=tmp_path))


def test_imported_run_with_an_unknown_fault_is_not_called_healthy(analyze, tmp_path, picture):
    analyze("import", FIXTURES / "older_runs/20231114_230000_loss20_mid", "--dir", tmp_path)
    assert "whole run" in texts(picture("--kind histogram", directory=tmp_path))
    roles = analyze("query", "SELECT COUNT(role) AS known FROM operations", "--dir", tmp_path, "--format", "csv")
    assert roles.split() == ["known", "0"]


def test_application_requests_are_counted_by_name(folder, data):
    rows = raw_rows(find(folder, "stacked"), "app").query("kind in ['probe', 'operation'] and outcome != 'interrupted'")
    cells = data("--kind requests --pattern stacked --app --by kind")
    assert cells.groupby("kind")["count"].sum().to_dict() == rows.name.astype(str).value_counts().to_dict()


def test_single_requests_stay_visible_among_many(generate, tmp_path, plot, picture):
    generate(tmp_path, "--runs", "1", "--rows", "200000")
    (path,) = tmp_path.glob("*/operations.parquet")
    rows = pd.read_parquet(path, dtype_backend="pyarrow").astype({"outcome": object}).assign(outcome="ok")
    rows["end_ns"] = rows.intended_ns + np.random.default_rng(1).integers(1_000_000, 3_000_000, len(rows))
    slow, failed, unsent = 60_000, 110_000, 160_000
    rows.loc[[slow, failed], "end_ns"] = rows.intended_ns[[slow, failed]] + [1_000_000_000, 100_000_000]
    rows.loc[[failed, unsent], "outcome"] = ["failed", "unsent"]
    replace_rows(path, rows)
    options = f"--kind requests --to {rows.intended_ns.max() / 1e9}"
    plot(f"{options} --output {tmp_path}/plot.png", tmp_path)
    image = matplotlib.image.imread(tmp_path / "plot.png")[..., :3].mean(axis=2)
    svg = picture(options, directory=tmp_path)
    # The image has two pixels for ten units of the view box.
    labels = {node.text.strip(): (float(node.get("x")) / 5, float(node.get("y")) / 5) for node in svg.iter(f"{SVG}text")}
    left, right = labels["0"][0], 2 * 976
    top = labels["1,000"][1]
    for row, (low, high) in {slow: (top - 6, top + 6), failed: np.add(labels["100"][1], [-6, 6]), unsent: (top - 40, top - 15)}.items():
        dark = np.flatnonzero((image[int(low) : int(high), int(left) + 3 : right - 3] < 0.56).any(axis=0)) + left + 3
        expected = left + (right - left) * rows.intended_ns[row] / rows.intended_ns.max()
        assert len(dark) >= 1 and np.abs(dark - expected).max() < 14


@pytest.mark.parametrize("options", ["", "--by outcome", "--kind latency", "--kind latency --by outcome"])
def test_zoom_makes_shorter_bins(folder, data, options):
    rows = raw_rows(find(folder, "loss30_mid")).query("outcome == 'ok'")
    bins = data(f"{LOSS} --from 4 --to 6 {options}")
    assert set(bins.length_s) == {0.1}
    times_ns = rows.intended_ns if "latency" in options else rows.end_ns
    expected = (times_ns // 100_000_000).value_counts().reindex(range(40, 60), fill_value=0)
    assert bins.groupby("from_s").ok.sum().to_dict() == {tenth / 10: count for tenth, count in expected.items()}


@pytest.mark.parametrize("kind", ["", "--by member", *(f"--kind {kind}" for kind in ["requests", "throughput", "latency", "members"])])
def test_zoom_hides_the_fault_and_elections_outside_it(picture, kind):
    whole, zoomed = (picture(f"--pattern election {kind} {zoom}") for zoom in ["", "--from 1 --to 2"])
    assert "1.4" in texts(zoomed) and "1.4" not in texts(whole)
    shade, marker = f"{SVG}rect[@fill='#ECECEC']", f"{SVG}polygon[@fill='#222222'][@opacity='1']"
    assert whole.findall(shade) and not zoomed.findall(shade) and not zoomed.findall(marker)


def test_burst_is_clipped_and_labelled(folder, picture):
    peak = (raw_rows(find(folder, "loss30_mid")).query("outcome == 'ok'").end_ns // 10**9).value_counts().max()
    shown = texts(picture(LOSS))
    assert peak > 800 and f"peak {peak:,}" in shown
    assert "200" in shown and "500" not in shown


def text_box(node):
    """Measures a text in DejaVu Sans, which is wider than the other common sans-serif fonts."""
    x, y, size = (float(node.get(name)) for name in ["x", "y", "font-size"])
    font = FontProperties(family="DejaVu Sans", weight=node.get("font-weight", "normal"), size=size)
    width = text_to_path.get_text_width_height_descent(node.text.strip(), font, False)[0]
    if node.get("transform"):
        return Bbox.from_bounds(x - size / 2, y - width / 2, size, width)
    return Bbox.from_bounds(x - width * {"start": 0, "middle": 0.5, "end": 1}[node.get("text-anchor")], y - 0.45 * size, width, 0.9 * size)


def assert_legible(svg, width_mm):
    assert svg.get("width") == f"{width_mm}mm"
    view = Bbox.from_bounds(*map(float, svg.get("viewBox").split()))
    nodes = [node for node in svg.iter(f"{SVG}text") if re.search(r"\w", node.text)]
    assert min(float(node.get("font-size")) for node in nodes) * width_mm / view.width * 72 / 25.4 >= 7
    boxes = [(node.text, text_box(node)) for node in nodes]
    assert [text for text, box in boxes if view.count_contains(box.corners()) < 4] == []
    assert [(a, b) for (a, first), (b, second) in itertools.combinations(boxes, 2) if first.fully_overlaps(second)] == []


@pytest.mark.parametrize("runs", ["--pattern election", "--pattern 'loss*' --pattern 'delay*'"])
@pytest.mark.parametrize("kind", ["", "requests --by role", "histogram", "cdf", "latency", "latency --by member", "throughput", "delta"])
def test_plots_fit_one_column_of_a_paper(picture, kind, runs):
    assert_legible(picture(f"{runs} --width 85mm {kind and '--kind ' + kind}"), 85)


@pytest.mark.parametrize("kind", ["members", "cdf", "placement"])
def test_refusal_names_a_width_that_works(plot, picture, tmp_path, kind):
    error = plot(f"{LOSS} --kind {kind} --width 40mm --output {tmp_path}/plot.svg", code=2)
    assert not list(tmp_path.iterdir())
    width_mm = int(re.search(r"--width 40mm is too narrow.*\nhint: it fits a width of (\d+)mm", error)[1])
    assert_legible(picture(f"{LOSS} --kind {kind} --width {width_mm}mm"), width_mm)


@pytest.mark.parametrize(("width", "points"), [("85mm", 240.9), ("7in", 504), ("800", 600)])
def test_pdf_has_the_requested_width(plot, tmp_path, width, points):
    plot(f"{LOSS} --width {width} --output {tmp_path}/plot.pdf")
    pdf = (tmp_path / "plot.pdf").read_bytes()
    # Newer versions of cairo compress the page's description.
    pdf += b"".join(zlib.decompressobj().decompress(part) for part in re.findall(rb"/ObjStm.*?stream\r?\n(.*?)endstream", pdf, re.S))
    assert float(re.search(rb"/MediaBox \[ ?0 0 ([\d.]+)", pdf)[1]) == pytest.approx(points, abs=0.3)


@pytest.mark.parametrize("title", ["<script>a & b</script></svg>", 'stroke-width="x" width="1" 延迟'])
def test_title_replaces_the_heading_as_text(picture, title):
    usual, titled, bare = (picture(f"--pattern switch {option}") for option in ["", f"--title {shlex.quote(title)}", "--title ''"])
    start = texts(usual).index("Latency and throughput: switch")
    before, after = texts(usual)[:start], texts(usual)[start + 2 :]
    assert texts(titled) == [*before, title, *after] and texts(bare) == before + after
    assert int(bare.get("height")) < int(titled.get("height"))


@pytest.mark.parametrize("kind", ["cdf", "delta", "requests"])
def test_filter_stays_visible_under_any_title(picture, kind):
    shown = texts(picture(f"{LOSS} --kind {kind} --where 'response_ms < 500' --title 'Wait…' --width 120mm"))
    assert "Wait…" in shown and "where response_ms < 500" in " ".join(shown)


def test_selections_keep_their_own_default_files(plot):
    selections = ["--pattern 'loss*_mid'", "--pattern 'loss??_mid'", LOSS]
    selections += [f"{LOSS} {more}" for more in ["--of put", "--to 5", "--to 6", "--where 'key < 9'", "--where 'key > 9'"]]
    paths = [plot(selection) for selection in selections]
    assert len(set(paths)) == len(paths) and paths[0].endswith("/throughput_loss_mid.svg\n")
    assert [plot(f"{selection} --title Again") for selection in selections] == paths


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--from 99", "--from 99 is beyond the plot's end at 15.0 s"),
        ("--kind members --from 99", "--from 99 is beyond"),
        ("--from 5 --to 2", "--to must be at least 1 ms after --from"),
        ("--from -1", "--from is in the warm-up"),
        ("--kind recovery --to -99", "time counts from the fault's end"),
        ("--to nan", "expected a time such as"),
        ("--kind phases --to 3", "--to only applies to --kind requests"),
        ("--width 85", "such as 85mm"),
        ("--kind requests --by value", "a panel for each run or label"),
        ("--kind requests --app --by member --pattern stacked", "an application's requests have no member"),
    ],
)
def test_mistakes_are_explained(plot, options, message):
    assert message in plot(f"{LOSS} {options}", code=2)


def test_python_draws_the_same(folder, picture):
    runs = laggard.open(folder, pattern="election")
    drawn = runs.plot("requests", by="member", from_s=3, to_s=9.5, title="An election", width="85mm")
    expected = picture("--pattern election --kind requests --by member --from 3 --to 9.5 --title 'An election' --width 85mm")
    paths = [[node.get("d") for node in svg.iter(f"{SVG}path")] for svg in [ElementTree.fromstring(drawn.svg), expected]]
    assert paths[0] == paths[1] != []
    with pytest.raises(laggard.errors.ArgumentError, match="^to_s must be at least 1 ms after from_s"):
        runs.plot(from_s=2, to_s=1)


def test_python_takes_the_units_of_the_command_line(folder):
    runs = laggard.open(folder, pattern="election")
    assert runs.plot("latency", from_s="2sec", to_s="0.1min", y_max="2s").svg == runs.plot("latency", from_s=2, to_s=6, y_max=2000).svg
