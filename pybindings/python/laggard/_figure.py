"""Lays a plot out with matplotlib, in the user's axes or in a new figure."""

from __future__ import annotations

import textwrap
import warnings
from typing import Any

import matplotlib
from matplotlib import pyplot
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.layout_engine import ConstrainedLayoutEngine
from matplotlib.legend import Legend
from matplotlib.text import Text

from laggard._axes import GREY, INK, LANE_HEIGHT_IN, draw_graph, legend_handles, legend_title, literal
from laggard._scene import Graph, Scene, panels
from laggard.errors import ArgumentError, LaggardWarning

# Figures below this width are meant for a column of a paper.
_COLUMN_IN = 5.2
_MARGIN_IN = 0.06
_KEY_CHARS = 24
# The least share of the height that the title, the legend and the notes must leave to the panels.
_PANELS_SHARE_MIN = 0.2
_WIDE_AXES_IN = 3.2
_TIER_RATIOS = [3, 2]
_WARNING = "#B03010"


def draw_into(scene: Scene, axes: list[Axes], title: str | None, has_legend: bool) -> None:
    """Draws into one axes for each panel or for each graph. The first ones get the legend and the user's title."""
    graphs = [(panel, graph) for panel in panels(scene) for graph in panel["graphs"]]
    if len(axes) < len(graphs):
        axes = [part for ax in axes for part in _split(ax)]
    if {key["text"] for key in scene["legend"]} & {line.get_gid() for line in axes[0].lines}:
        advice = "to compare experiments, select them together, and use one call with by='label'"
        warnings.warn(f"these axes already have lines with the same names and colours; {advice}", LaggardWarning, stacklevel=5)
    for ax, (panel, graph) in zip(axes, graphs, strict=True):
        draw_graph(ax, graph, scene)
        if panel["title"] and graph is panel["graphs"][0] and not ax.get_title():
            ax.set_title(literal(panel["title"][0]))
        if graph["remark"]:
            ax.set_title(literal(graph["remark"]), loc="right", size="x-small")
    if title is not None:
        axes[0].set_title(literal(title))
    # As artists of the axes, the keys are there for the user's own call of legend().
    for handle in legend_handles(scene["legend"]):
        handle.set_label(textwrap.fill(str(handle.get_label()), _KEY_CHARS))
        axes[0].add_line(handle)
    if has_legend and scene["legend"]:
        _add_legend(axes[0], scene)


def _add_legend(ax: Axes, scene: Scene) -> None:
    style: dict[str, Any] = {"fontsize": "x-small", "title_fontsize": "x-small", "labelspacing": 0.3}
    # Lines over time leave no corner free. Only a figure with a layout engine makes room next to the axes.
    is_wide = ax.bbox.width / ax.figure.dpi > _WIDE_AXES_IN
    if scene["is_over_time"] and is_wide and ax.figure.figure.get_layout_engine():
        style |= {"loc": "upper left", "bbox_to_anchor": (1, 1), "frameon": False}
    ax.legend(title=legend_title(scene["legend"]), **style)


def _split(ax: Axes) -> list[Axes]:
    """Moves the axes up in their place, and adds a second one below them."""
    place = ax.get_subplotspec()
    if place is None:
        raise ArgumentError("ax: this plot has two graphs, and only a subplot can be divided\nhint: pass two axes")
    grid = place.subgridspec(2, 1, height_ratios=_TIER_RATIOS)
    ax.set_subplotspec(grid[0])
    ax.tick_params(labelbottom=False)
    ax.xaxis.label.set_visible(False)
    return [ax, ax.figure.add_subplot(grid[1], sharex=ax)]


def create_figure(scene: Scene, options: dict[str, Any]) -> Figure:
    """Draws the whole plot. ``options`` go to ``pyplot.figure``."""
    width = options["figsize"][0] if "figsize" in options else scene["width_in"]
    height = _panels_height(scene, width)
    is_low = "figsize" in options and options["figsize"][1] < height + 1
    with matplotlib.rc_context({"font.size": 7.0 if width < _COLUMN_IN or is_low else 9.0}):
        sized: dict[str, Any] = {"figsize": (width, height), **options}
        figure = pyplot.figure(**sized)
        _draw_panels(figure, scene, has_short_titles=is_low)
        layout = _Layout(figure, scene)
    margins_in = sum(layout.place_margins(figure))
    if "figsize" not in options:
        figure.set_figheight(height + margins_in)
    elif margins_in > (1 - _PANELS_SHARE_MIN) * figure.get_figheight():
        pyplot.close(figure)
        raise ArgumentError(
            f"figsize: the title, the legend and the notes take {margins_in:.1f} in, which leaves no room for the plot\n"
            f"hint: use a height of {height + margins_in:.1f} in, or pass notes=False and title='' to plot()"
        )
    figure.set_layout_engine(layout)
    return figure


def _panels_height(scene: Scene, width: float) -> float:
    """Estimates the inches that the panels need with their titles and lanes."""
    height = 0.0
    for row in scene["rows"]:
        is_pair = len(row[0]["graphs"]) > 1
        graphs_height = min(max((0.9 if is_pair else 0.55) * width / _count_columns(scene), 1.4), 3.0)
        lanes = max(len(panel["graphs"][0]["lanes"]) for panel in row)
        height += graphs_height + LANE_HEIGHT_IN * lanes + 0.15 * max(len(panel["title"]) for panel in row) + 0.4
    return height


def _count_columns(scene: Scene) -> int:
    return max(map(len, scene["rows"]))


def _draw_panels(figure: Figure, scene: Scene, *, has_short_titles: bool) -> None:
    tiers = len(scene["rows"][0][0]["graphs"])
    ratios = _TIER_RATIOS[:tiers] * len(scene["rows"])
    grid = figure.add_gridspec(len(ratios), _count_columns(scene), height_ratios=ratios)
    title_pt = 72 * (figure.get_figwidth() / _count_columns(scene) - 0.45)
    title_chars = max(int(title_pt / (0.49 * matplotlib.rcParams["font.size"])), 10)
    # Graphs with equal axes share them, so that they stay comparable when the user zooms one.
    drawn: list[tuple[Graph, Axes]] = []
    for row_index, row in enumerate(scene["rows"]):
        for column, panel in enumerate(row):
            for tier, graph in enumerate(panel["graphs"]):
                same_x = next((ax for other, ax in drawn if other["x"] == graph["x"]), None)
                same_y = next((ax for other, ax in drawn if other["y"] == graph["y"]), None)
                ax = figure.add_subplot(grid[row_index * tiers + tier, column], sharex=same_x, sharey=same_y)
                drawn.append((graph, ax))
                draw_graph(ax, graph, scene)
                title = panel["title"][: 1 if has_short_titles else None] if tier == 0 else []
                lines = [textwrap.fill(line, title_chars) for line in [*title, graph["remark"]] if line]
                ax.set_title(literal("\n".join(lines)), loc="left", fontsize="small")
                _set_style(ax, shows_x=tier == tiers - 1, shows_y=column == 0 or graph["y"] != row[0]["graphs"][tier]["y"])


def _set_style(ax: Axes, *, shows_x: bool, shows_y: bool) -> None:
    ax.spines[["top", "right"]].set_visible(False)
    ax.grid(axis="y", color="#D8D8D8", linewidth=0.6)
    # Ticks are created when the figure is shown, long after its font size was in force.
    ax.tick_params(labelsize=matplotlib.rcParams["font.size"], labelbottom=shows_x, labelleft=shows_y)
    ax.xaxis.label.set_visible(shows_x)
    ax.yaxis.label.set_visible(shows_y)


class _Layout(ConstrainedLayoutEngine):
    """Keeps the heading and the legend above the panels, and the notes below them, at any size of the figure."""

    def __init__(self, figure: Figure, scene: Scene) -> None:
        super().__init__()
        self._keys = scene["legend"]
        self._font_size: float = matplotlib.rcParams["font.size"]
        self._legend: Legend | None = None
        self._legend_width = 0.0
        self._above = _add_texts(figure, [scene["title"]], color=INK, size="large", weight="bold")
        self._above += _add_texts(figure, [scene["context"]], color=GREY, size="small")
        self._below = _add_texts(figure, [scene["notes"]], color=GREY, size="small")
        self._below += _add_texts(figure, scene["warnings"], color=_WARNING, size="small")

    def execute(self, fig: Figure) -> Any:
        top, bottom = (inches / fig.get_figheight() for inches in self.place_margins(fig))
        self.set(rect=(0, bottom, 1, 1 - top - bottom))
        return super().execute(fig)

    def place_margins(self, figure: Figure) -> tuple[float, float]:
        """Returns the inches that they take at the top and at the bottom."""
        width, height = figure.get_size_inches()
        top = _MARGIN_IN
        for text in self._above:
            text.set_position((_MARGIN_IN / width, 1 - top / height))
            top += _height_in(text, figure)
        if self._keys and self._legend_width != width:
            self._fit_legend(figure)
        if self._legend:
            self._legend.set_bbox_to_anchor((_MARGIN_IN / width, 1 - top / height))
            top += _height_in(self._legend, figure)
        bottom = 0.0
        for text in reversed(self._below):
            text.set_x(_MARGIN_IN / width)
            bottom += _height_in(text, figure)
            text.set_y(bottom / height)
        return top, bottom

    def _fit_legend(self, figure: Figure) -> None:
        """Gives the legend as many columns as fit."""
        handles = legend_handles(self._keys)
        style: dict[str, Any] = {"loc": "upper left", "alignment": "left", "frameon": False, "borderaxespad": 0, "columnspacing": 1}
        style |= {"title": legend_title(self._keys), "fontsize": self._font_size, "title_fontsize": self._font_size}
        self._legend_width = figure.get_figwidth()
        for columns in range(len(handles), 0, -1):
            if self._legend in figure.legends:
                self._legend.remove()
            # matplotlib fills columns first, but keys are read along the rows.
            ordered = [handle for column in range(columns) for handle in handles[column::columns]]
            self._legend = figure.legend(handles=ordered, ncols=columns, **style)
            if self._legend.get_window_extent().width / figure.dpi < self._legend_width - 3 * _MARGIN_IN:
                return


def _add_texts(figure: Figure, texts: list[str], **style: Any) -> list[Text]:
    return [figure.text(0, 0, literal(text), va="top", wrap=True, **style) for text in texts if text]


def _height_in(artist: Text | Legend, figure: Figure) -> float:
    return artist.get_window_extent().height / figure.dpi + _MARGIN_IN
