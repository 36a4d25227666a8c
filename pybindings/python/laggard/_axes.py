"""Draws one graph of a plot into matplotlib's axes. Every value comes from the plot's description."""

from __future__ import annotations

import math
from typing import Any, Literal

import matplotlib
import numpy
from matplotlib.axes import Axes
from matplotlib.font_manager import FontProperties
from matplotlib.lines import Line2D
from matplotlib.path import Path
from matplotlib.textpath import TextPath
from matplotlib.ticker import FuncFormatter, LogLocator, NullFormatter
from matplotlib.transforms import Affine2D, BboxTransformTo, ScaledTranslation, blended_transform_factory

from laggard._scene import Axis, Bars, Graph, Key, Lane, Mark, Scene, Shape, Style

POINTS_PER_PIXEL = 0.75
INK = "#222222"
GREY = "#666666"
LANE_HEIGHT_IN = 0.12
# A logarithmic axis with this many inches for a factor of ten also has labels at 2 and 5.
_DENSE_DECADE_IN = {"x": 1.5, "y": 0.7}
_LATEX = str.maketrans(
    {character: "\\" + character for character in "%$&#_{}"}
    | {"\\": r"\textbackslash{}", "^": r"\^{}", "~": r"\~{}", "<": "$<$", ">": "$>$", "|": "$|$", "≥": r"$\geq$"}
)


def literal(text: str) -> str:
    """Keeps matplotlib from reading a user's text as a formula, or as a hidden entry of a legend."""
    if matplotlib.rcParams["text.usetex"]:
        return text.translate(_LATEX)
    return (" " if text.startswith("_") else "") + text.replace("$", r"\$")


def draw_graph(ax: Axes, graph: Graph, scene: Scene) -> None:
    """Draws shapes and axes. A line's ``gid`` is its text in the legend."""
    # What was drawn here before, or into axes that share a range with these, must stay visible.
    has_x, has_y = (any(other.has_data() for other in shared.get_siblings(ax)) for shared in (ax.get_shared_x_axes(), ax.get_shared_y_axes()))
    x_range = _widen(graph["x"]["range"], ax.get_xlim() if has_x else ())
    y_range = _widen(graph["y"]["range"], ax.get_ylim() if has_y and not scene["has_y_limits"] else ())
    for shape in graph["shapes"]:
        _draw_shape(ax, shape, scene["legend"])
    if graph["lanes"]:
        _draw_lanes(ax, graph["lanes"])
    _set_axis(ax, "x", graph["x"])
    _set_axis(ax, "y", graph["y"])
    # With autoscaling left on, the axes also grow for what the user adds.
    ax.set_xlim(x_range, auto=True)
    ax.set_ylim(y_range, auto=not scene["has_y_limits"])
    ax.set_axisbelow(True)


def legend_title(legend: list[Key]) -> str | None:
    return literal(" ".join(key["text"] for key in legend if key["kind"] == "title").removesuffix(":")) or None


def legend_handles(legend: list[Key]) -> list[Line2D]:
    """Returns lines without data, which stand for the keys."""
    handles = []
    for key in legend:
        label = literal(key["text"])
        if key["kind"] == "line":
            handles.append(Line2D([], [], label=label, **_pen(key["style"])))
        elif key["kind"] == "area":
            handles.append(Line2D([], [], label=label, color=key["colour"], alpha=key["alpha"], linewidth=6, solid_capstyle="butt"))
        elif key["kind"] == "mark":
            handles.append(Line2D([], [], label=label, **_symbol(key["symbol"], INK)))
        elif key["kind"] == "interval":
            handles.append(Line2D([], [], label=label, linestyle="none", marker="|", markersize=10, color=GREY))
    return handles


def _pen(style: Style) -> dict[str, Any]:
    return {"color": style["colour"], "linestyle": style["stroke"], "linewidth": POINTS_PER_PIXEL * style["width"]}


def _dot(colour: str) -> dict[str, Any]:
    return {"linestyle": "none", "marker": "o", "markersize": 2, "markeredgewidth": 0, "color": colour}


def _symbol(symbol: str, colour: str) -> dict[str, Any]:
    # The user's font may lack the symbol, but matplotlib always has this one.
    outline = TextPath((0, 0), symbol, prop=FontProperties(family="DejaVu Sans"))
    box = outline.get_extents()
    marker: Path = outline.transformed(Affine2D().translate(-(box.x0 + box.x1) / 2, -(box.y0 + box.y1) / 2))
    size = 3 if symbol == "•" else 6.5
    return {"linestyle": "none", "marker": marker, "markersize": size, "markeredgewidth": 0.3, "color": colour}


def _draw_shape(ax: Axes, shape: Shape, legend: list[Key]) -> None:
    if shape["kind"] == "line":
        marker = "." if len(shape["x"]) == 1 else ""
        ax.plot(shape["x"], shape["y"], marker=marker, gid=_find_name(shape["style"], legend), **_pen(shape["style"]))
    elif shape["kind"] == "band":
        ax.fill_between(shape["x"], shape["lower"], shape["upper"], color=shape["colour"], alpha=shape["alpha"], linewidth=0)
    elif shape["kind"] == "bars":
        _draw_bars(ax, shape)
    elif shape["kind"] == "dot":
        size = 2 * POINTS_PER_PIXEL * shape["radius"]
        ax.scatter(shape["x"], shape["y"], s=size**2, color=shape["colour"], alpha=shape["alpha"], linewidths=0, zorder=3)
    elif shape["kind"] == "points":
        style = _symbol(shape["symbol"], shape["colour"]) | {"markersize": 4} if shape["symbol"] else _dot(shape["colour"])
        ax.plot(shape["x"], shape["y"], **style)
    elif shape["kind"] == "mark":
        _draw_mark(ax, shape)
    elif shape["kind"] == "span":
        colours: dict[str, Any] = {"facecolor": shape["colour"], "edgecolor": shape["edge"], "alpha": shape["alpha"]}
        ax.axvspan(shape["start"], shape["end"], linewidth=0.5, zorder=0, **colours)
    else:
        draw_rule = ax.axhline if shape["direction"] == "horizontal" else ax.axvline
        draw_rule(shape["value"], gid=_find_name(shape["style"], legend), **_pen(shape["style"]))


def _find_name(style: Style, legend: list[Key]) -> str | None:
    keys = [key for key in legend if key["kind"] == "line"]
    matching = (key["text"] for key in keys if (key["style"]["colour"], key["style"]["stroke"]) == (style["colour"], style["stroke"]))
    return next(matching, None)


def _draw_bars(ax: Axes, bars: Bars, bottom: float = 0) -> None:
    # The outline keeps a single failed request visible, also on top of the axis.
    style: dict[str, Any] = {"color": bars["colour"], "edgecolor": bars["colour"], "linewidth": 1, "zorder": 1.5}
    ax.bar(bars["starts"], bars["heights"], bars["widths"], bottom=bottom, align="edge", **style)
    ends = [start + width for start, width in zip(bars["starts"], bars["widths"], strict=True)]
    ax.hlines([bottom] * len(ends), bars["starts"], ends, color=bars["colour"], linewidth=2, zorder=3)


def _draw_mark(ax: Axes, mark: Mark) -> None:
    right, up = (pixels / 96 for pixels in mark["offset"])
    position = ax.get_xaxis_transform() if mark["y"] is None else ax.transData
    transform = position + ScaledTranslation(right, up, ax.figure.dpi_scale_trans)
    y = 1 if mark["y"] is None else mark["y"]
    ax.add_artist(Line2D([mark["x"]], [y], transform=transform, zorder=4, **_symbol(mark["symbol"], mark["colour"])))


def _widen(ends: list[float], others: tuple[float, ...]) -> tuple[float, float]:
    """Returns a range that includes the others, in the direction of ``ends``."""
    # A linear axis may have ended at or below 0, which a logarithmic one cannot.
    values = [*ends, *(other for other in others if other > 0 or min(ends) <= 0)]
    return (min(values), max(values)) if ends[0] < ends[1] else (max(values), min(values))


def _set_axis(ax: Axes, name: Literal["x", "y"], axis: Axis) -> None:
    target, set_scale, length = (ax.xaxis, ax.set_xscale, ax.bbox.width) if name == "x" else (ax.yaxis, ax.set_yscale, ax.bbox.height)
    length_in = length / ax.figure.dpi
    if axis["scale"] == "nines":
        set_scale("function", functions=(_to_nines, _from_nines))
    elif axis["scale"] == "log":
        set_scale("log")
        is_dense = length_in > _DENSE_DECADE_IN[name] * abs(math.log10(axis["range"][1] / axis["range"][0]))
        target.set_major_locator(LogLocator(subs=(1, 2, 5) if is_dense else (1,), numticks=12))
        target.set_major_formatter(FuncFormatter(lambda value, _: f"{value:,.10g}"))
        target.set_minor_formatter(NullFormatter())
    if axis["ticks"]:
        target.set_ticks([value for value, _ in axis["ticks"]], [literal(label) for _, label in axis["ticks"]])
    target.set_label_text(literal(axis["label"]))


def _to_nines(percent: Any) -> Any:
    return -numpy.log10(numpy.maximum(1 - numpy.asarray(percent) / 100, 1e-12))


def _from_nines(nines: Any) -> Any:
    return 100 * (1 - 10.0 ** -numpy.asarray(nines))


def _draw_lanes(ax: Axes, lanes: list[Lane]) -> None:
    """Draws bars of failures and of periods above the axes, with a row for each title and for each lane."""
    rows: list[Lane | str] = []
    for lane in lanes:
        if lane["title"] not in rows:
            rows.append(lane["title"])
        rows.append(lane)
    inches_above = ax.figure.dpi_scale_trans + ScaledTranslation(0, 1, BboxTransformTo(ax.bbox))
    position = blended_transform_factory(ax.transAxes, inches_above)
    inset = ax.inset_axes((0, 0.02, 1, LANE_HEIGHT_IN * len(rows)), transform=position, sharex=ax)
    for bottom, row in enumerate(reversed(rows)):
        if isinstance(row, str):
            inset.text(0, bottom + 0.1, literal(row), transform=inset.get_yaxis_transform(), fontsize=6.5, color=GREY)
            continue
        inset.axhspan(bottom, bottom + 0.8, color=GREY, alpha=0.08, linewidth=0)
        bars = row["bars"]
        heights = [max(0.8 * height, 0.1) for height in bars["heights"]]
        inset.bar(bars["starts"], heights, bars["widths"], bottom=bottom, align="edge", color=bars["colour"], ec=bars["colour"], lw=0.5)
        name = literal(row["name"]) + " "
        inset.text(0, bottom, name, transform=inset.get_yaxis_transform(), ha="right", va="bottom", fontsize=6.5, color=GREY)
    inset.set_ylim(0, len(rows))
    inset.set_axis_off()
    # Otherwise some styles make matplotlib place the title by this axis, and not above the inset.
    inset.xaxis.set_visible(False)
