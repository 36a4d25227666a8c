"""Plots, and the writing of plots and reports."""

from __future__ import annotations

import os
import warnings
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from laggard import _core
from laggard._hints import unknown_attribute
from laggard._table import Table
from laggard.errors import LaggardError, LaggardWarning, OutputError

__all__ = ["Plot"]


class Plot:
    """A plot that Jupyter displays inline.

    ``svg`` is the SVG source; its ``<desc>`` has the numbers. ``data`` has the tables that it draws, by name; the first is the
    main one. ``notes`` lists caveats, such as runs in which the load generator was saturated.
    ``caption`` has the picture's context, notes and warnings as one paragraph, for use with ``plot(notes=False)``.
    """

    __slots__ = ("caption", "data", "kind", "notes", "svg")

    def __init__(self, kind: str, picture: _core.Picture, notes: list[str]) -> None:
        self.kind = kind
        self.notes = notes
        self.svg: str = picture.svg
        self.caption: str = picture.caption
        self.data: dict[str, Table] = {name: Table(name, rows, notes) for name, rows in picture.tables}

    def save(self, path: str | os.PathLike[str]) -> Path:
        """Writes the plot to a ``.svg``, ``.png`` or ``.pdf`` file and returns its path.

        Raises:
            ArgumentError: The suffix names another image format.
            OutputError: The file cannot be written.
        """
        return _write(_core.write_image, path, self.svg)

    # Type checkers would accept every attribute.
    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> object:
            raise unknown_attribute("Plot", name, dir(Plot), "pass options to plot(), or draw its .data yourself")

    def _repr_svg_(self) -> str:
        return self.svg

    def __repr__(self) -> str:
        head = f"<laggard.Plot {self.kind}: {len(self.svg)} characters of SVG; save it with .save('{self.kind}.svg')>"
        return "\n".join([head, *self.notes])


def write_text(path: str | os.PathLike[str], text: str) -> Path:
    """Writes a file atomically. Links, pipes and devices are written through."""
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
