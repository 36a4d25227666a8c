"""Plots, and the writing of plots and reports."""

from __future__ import annotations

import json
import os
import warnings
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from laggard import _core
from laggard._hints import unknown_attribute
from laggard._optional import require
from laggard._scene import Scene, panels
from laggard._table import Table
from laggard.errors import ArgumentError, LaggardError, LaggardWarning, OutputError

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

__all__ = ["Plot"]


class Plot:
    """A plot that Jupyter displays inline.

    ``svg`` is the SVG source; its ``<desc>`` has the numbers. ``data`` has the tables that it draws, by name; the first is the
    main one. ``notes`` lists caveats, such as runs in which the load generator was saturated.
    ``caption`` has the picture's context, notes and warnings as one paragraph, for use with ``plot(notes=False)``.
    """

    __slots__ = ("_is_in_axes", "_picture", "caption", "data", "kind", "notes", "svg")

    def __init__(self, kind: str, picture: _core.Picture, notes: list[str]) -> None:
        self._is_in_axes = False
        self._picture = picture
        self.kind = kind
        self.notes = notes
        self.svg: str = picture.svg
        self.caption: str = picture.caption
        self.data: dict[str, Table] = {name: Table(name, rows, notes) for name, rows in picture.tables}

    def save(self, path: str | os.PathLike[str]) -> Path:
        """Writes the plot to a ``.svg``, ``.png`` or ``.pdf`` file and returns its path.

        Raises:
            ArgumentError: The path has another extension.
            OutputError: The file cannot be written, belongs to a recording, or exists with another type of content.
        """
        return _write(_core.write_image, path, self.svg)

    def to_matplotlib(self, **options: Any) -> Figure:
        """Draws the plot as a matplotlib figure, which you can go on to change.

        Its ``axes`` are in real units: seconds, milliseconds, operations per second, and per cent for percentiles and shares.
        So ``figure.axes[0].axhline(50)`` lands at 50 ms on an axis of response time.

        Args:
            options: Passed to ``matplotlib.pyplot.figure``, such as ``figsize``.

        Raises:
            ArgumentError: This kind of plot cannot be drawn with matplotlib.
            MissingDependencyError: matplotlib is not installed.
        """
        scene = self._scene()
        require("matplotlib", "to_matplotlib")
        from laggard._figure import create_figure

        return create_figure(scene, options)

    def _scene(self) -> Scene:
        description = self._picture.scene
        if description is None:
            raise ArgumentError(
                f"plot({self.kind!r}) cannot be drawn with matplotlib; the default plot, throughput, latency, cdf, recovery, "
                f"requests, members, overview and settings can\nhint: draw its numbers yourself, from plot({self.kind!r}).data[{next(iter(self.data))!r}]"
            )
        scene: Scene = json.loads(description)
        return scene

    def _count_panels(self) -> int:
        return len(panels(self._scene()))

    def _draw_into(self, axes: list[Axes], title: str | None, has_legend: bool) -> None:
        from laggard._figure import draw_into

        counts = [len(panel["graphs"]) for panel in panels(self._scene())]
        if len(axes) not in (len(counts), sum(counts)):
            by_kind = dict.fromkeys(("overview", "settings"), "pass metric= or select one kind of fault") | {"members": "pass metric="}
            fewer = by_kind.get(self.kind, "select fewer runs")
            raise ArgumentError(
                f"ax: this plot has {len(counts)} panels, but got {len(axes)} axes\n"
                f"hint: pass one for each panel, {fewer}, or use plot(...).to_matplotlib() without ax"
            )
        draw_into(self._scene(), axes, title, has_legend)
        self._is_in_axes = True

    # Type checkers would accept every attribute.
    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> object:
            raise unknown_attribute("Plot", name, dir(Plot), "pass options to plot(), or change the figure from .to_matplotlib()")

    def _repr_svg_(self) -> str | None:
        # A notebook already shows the user's figure.
        return None if self._is_in_axes else self.svg

    def __repr__(self) -> str:
        if self._is_in_axes:
            return f"<laggard.Plot {self.kind}, drawn into matplotlib's axes>"
        head = f"<laggard.Plot {self.kind}: {len(self.svg)} characters of SVG; save it with .save('{self.kind}.svg')>"
        return "\n".join([head, *self.notes])


def list_axes(ax: object) -> list[Axes]:
    """Flattens the argument ``ax``, which is what ``pyplot.subplots`` returns."""
    if isinstance(ax, require("matplotlib.axes", "plot").Axes):
        return [ax]
    if isinstance(ax, Iterable) and not isinstance(ax, str):
        return [one for item in (ax.values() if isinstance(ax, Mapping) else ax) for one in list_axes(item)]
    raise ArgumentError(f"ax={ax!r}: expected matplotlib axes\nhint: create them with figure, ax = matplotlib.pyplot.subplots()")


def check_report_path(path: str | os.PathLike[str]) -> None:
    """Raises ``OutputError`` if ``write_text`` would refuse the path."""
    _write(lambda place, _: _core.check_file(place), path, "")


def write_text(path: str | os.PathLike[str], text: str) -> Path:
    """Writes an HTML page atomically. Links, pipes and devices are written through."""
    return _write(_core.write_file, path, text)


def _write(write: Callable[[Path, str], list[str] | None], path: str | os.PathLike[str], text: str) -> Path:
    place = Path(os.path.expanduser(path))
    try:
        caveats = write(place, text)
    except LaggardError:
        raise
    except (OSError, ValueError) as problem:
        raise OutputError(f"cannot write {place}: {problem}\nhint: use a path in an existing, writable folder") from problem
    for message in caveats or ():
        warnings.warn(message, LaggardWarning, stacklevel=3)
    return place
