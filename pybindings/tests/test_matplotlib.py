"""matplotlib draws the numbers of `Plot.data`, in real units."""

import io
import subprocess
import sys

import matplotlib
import numpy
import pytest
import seaborn
from conftest import FIXTURES, WORKSPACE
from matplotlib import pyplot

import laggard
from laggard import errors

matplotlib.use("Agg")
LOSS = WORKSPACE / "docs/pictures/loss.tar.zst"


@pytest.fixture(scope="module")
def losses():
    return laggard.open(LOSS)


@pytest.fixture
def ax():
    yield pyplot.subplots()[1]
    pyplot.close("all")


def line(ax, name):
    (found,) = [line for line in ax.lines if line.get_gid() == name and len(line.get_xdata()) > 0]
    return numpy.array(found.get_xdata()), numpy.array(found.get_ydata())


def assert_passes_through(ax, name, bins, column):
    """Bins at a fault's edge are drawn only in part, so these are left out."""
    bins = bins[~bins.from_s.between(4, 5) & ~bins.from_s.between(19, 20)]
    assert len(bins) > 15
    numpy.testing.assert_allclose(numpy.interp(bins.from_s + bins.length_s / 2, *line(ax, name)), bins[column])


def test_default_plot_draws_its_data(losses):
    plot = losses["loss30_mid"].plot()
    upper, lower = plot.to_matplotlib().axes
    latency = plot.data["latency"].to_pandas()
    assert_passes_through(upper, "p99", latency, "response_due_p99_ms")
    assert_passes_through(upper, "median", latency, "response_due_p50_ms")
    assert_passes_through(lower, "throughput", plot.data["throughput"].to_pandas(), "ops_per_s")
    failed = latency[latency.failed > 0]
    numpy.testing.assert_allclose([bar.get_height() for bar in lower.containers[0]], failed.failed / failed.length_s)


def test_cdf_draws_its_data_in_milliseconds_and_per_cent(losses, ax):
    plot = losses["loss30_mid"].plot("cdf", ax=ax)
    rows = plot.data["runs"].to_pandas().query("kind == 'put' and fraction < 1").dropna(subset="response_due_ms")
    for phase in ["before", "during", "after"]:
        curve = rows[rows.phase == phase]
        numpy.testing.assert_allclose(line(ax, phase), [curve.response_due_ms, 100 * curve.fraction])
    assert "the rest failed" in [text.get_text() for text in ax.get_legend().get_texts()]
    p90, p99, p999 = ax.transData.transform([(50, 90), (50, 99), (50, 99.9)])[:, 1]
    assert p99 - p90 == pytest.approx(p999 - p99)


def test_overview_draws_its_data(losses):
    plot = losses.plot("overview")
    points = plot.data["points"].to_pandas().sort_values("fault_value")
    metrics = ["ops_per_s", "response_due_p50_ms", "response_due_p99_ms", "not_ok_share"]
    for ax, metric in zip(plot.to_matplotlib().axes, metrics, strict=True):
        rows = points[points.metric == metric]
        numpy.testing.assert_allclose(line(ax, "follower"), [rows.fault_value, rows.value * (100 if metric == "not_ok_share" else 1)])


@pytest.mark.parametrize("kind", ["cdf", "throughput", "latency"])
def test_a_single_ax_gets_a_line_for_each_label(losses, ax, kind):
    plot = losses.plot(kind, ax=ax)
    assert {f"{level} % (loss{level}_mid)" for level in [5, 10, 20, 30, 40, 50]} <= {line.get_gid() for line in ax.lines}
    assert len(ax.child_axes) == (kind != "cdf"), "failures have lanes above the axes"
    assert plot._repr_svg_() is None


@pytest.mark.parametrize(("kind", "limit", "axis", "value"), [("latency", "SLO=20s", 1, 20_000), ("cdf", 0.5, 0, 0.5), ("throughput", 900, 1, 900)])
def test_a_limit_lands_at_its_value(losses, ax, kind, limit, axis, value):
    losses[0].plot(kind, ax=ax, limit=limit)
    name = ax.get_legend().get_texts()[0].get_text()
    assert f" {value} " in name and line(ax, name)[axis].tolist() == [value, value]
    low, high = ax.get_ylim() if axis else ax.get_xlim()
    assert low < value < high


@pytest.mark.parametrize("kind", [None, "throughput", "latency", "cdf", "recovery"])
def test_a_figure_has_the_warnings_and_keeps_text_literal(kind):
    plot = laggard.open(FIXTURES / "recorded.tar.zst", "election").plot(kind, title=r"$\oops$")
    figure = plot.to_matplotlib()
    figure.savefig(io.BytesIO(), format="png", dpi=72)
    assert any(text.get_text().startswith("warning: results may be distorted") for text in figure.texts)
    pyplot.close(figure)


def test_latex_gets_escaped_text(losses, ax):
    with matplotlib.rc_context({"text.usetex": True}):
        losses.plot("overview", metric="ops_per_s", ax=ax, title=r"a_b & \input{x}")
    assert ax.get_xlabel() == r"packet loss (\%)"
    assert ax.get_title() == r"a\_b \& \textbackslash{}input\{x\}"


def test_a_figure_without_room_for_its_panels_is_refused():
    runs = laggard.open(FIXTURES / "overload.tar.zst")
    with pytest.raises(errors.ArgumentError, match="hint: use a height of"):
        runs.plot().to_matplotlib(figsize=(3.3, 2.2))


def test_a_panel_of_two_graphs_divides_its_ax(losses, ax):
    ax.set_title("mine")
    losses[0].plot(ax=ax)
    assert [part.get_ylabel() for part in ax.figure.axes] == ["response time (ms)", "requests/s"] and ax.get_title() == "mine"


def test_shared_axes_keep_earlier_and_later_data_visible(losses):
    _, (left, right) = pyplot.subplots(1, 2, sharey=True)
    losses["loss50_mid"].plot("latency", ax=left)
    losses["loss5_mid"].plot("latency", ax=right)
    assert left.get_ylim()[1] > 5000
    right.axhline(60_000)
    assert left.get_ylim()[1] > 60_000


def test_a_title_stays_above_the_lanes_of_failures(losses):
    with seaborn.axes_style("whitegrid"):
        figure, ax = pyplot.subplots()
        losses.plot("throughput", ax=ax, title="mine", legend=False)
        figure.canvas.draw()
    assert ax.title.get_window_extent().y0 >= ax.child_axes[0].get_window_extent().y1 and ax.get_legend() is None


def test_settings_fit_one_ax(ax):
    plot = laggard.open(FIXTURES / "clients.tar.zst", "nodes*").plot("settings", metric="ops_per_s", ax=ax, limit=350)
    rows = plot.data["labels"].to_pandas()
    numpy.testing.assert_allclose(ax.lines[0].get_data(), [rows.members, rows.ops_per_s])


def test_refusals_name_a_next_step(losses, ax):
    with pytest.raises(errors.ArgumentError, match=r"(?s)cannot be drawn with matplotlib.*\.data\['cells'\]"):
        losses[0].plot("histogram").to_matplotlib()
    with pytest.raises(errors.ArgumentError, match=r"(?s)has 6 panels, but got 1 axes.*select fewer runs"):
        losses.plot("recovery", ax=ax)
    assert not ax.lines


def test_matplotlib_is_optional():
    program = f"import sys, laggard; sys.modules['matplotlib'] = None; laggard.open({str(LOSS)!r})[0].plot('cdf').to_matplotlib()"
    ran = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)
    assert "MissingDependencyError" in ran.stderr and "pip install matplotlib" in ran.stderr
