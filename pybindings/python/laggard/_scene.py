"""The description of a plot, as analyze/render/src/plots/scene.rs writes it. Widths and offsets are in CSS pixels."""

from __future__ import annotations

from typing import Literal, TypedDict


class Style(TypedDict):
    colour: str
    stroke: Literal["solid", "dashed", "dotted", "dashdot"]
    width: float


class Line(TypedDict):
    kind: Literal["line"]
    style: Style
    x: list[float]
    y: list[float]


class Band(TypedDict):
    kind: Literal["band"]
    colour: str
    alpha: float
    x: list[float]
    lower: list[float]
    upper: list[float]


class Bars(TypedDict):
    kind: Literal["bars"]
    colour: str
    starts: list[float]
    widths: list[float]
    heights: list[float]


class Dot(TypedDict):
    kind: Literal["dot"]
    colour: str
    alpha: float
    radius: float
    x: float
    y: float


class Points(TypedDict):
    kind: Literal["points"]
    colour: str
    symbol: str | None
    x: list[float]
    y: list[float]


class Mark(TypedDict):
    kind: Literal["mark"]
    colour: str
    symbol: str
    x: float
    y: float | None
    offset: list[float]


class Span(TypedDict):
    kind: Literal["span"]
    colour: str
    edge: str
    alpha: float
    start: float
    end: float


class Rule(TypedDict):
    kind: Literal["rule"]
    direction: Literal["horizontal", "vertical"]
    value: float
    style: Style


Shape = Line | Band | Bars | Dot | Points | Mark | Span | Rule


class Axis(TypedDict):
    label: str
    scale: Literal["linear", "log", "nines"]
    range: list[float]
    ticks: list[tuple[float, str]]


class Lane(TypedDict):
    title: str
    name: str
    bars: Bars


class Graph(TypedDict):
    x: Axis
    y: Axis
    remark: str
    shapes: list[Shape]
    lanes: list[Lane]


class Panel(TypedDict):
    title: list[str]
    graphs: list[Graph]


class Key(TypedDict, total=False):
    kind: Literal["line", "area", "mark", "interval", "title"]
    text: str
    style: Style
    colour: str
    alpha: float
    symbol: str


class Scene(TypedDict):
    title: str
    context: str
    legend: list[Key]
    rows: list[list[Panel]]
    notes: str
    warnings: list[str]
    width_in: float
    has_y_limits: bool
    is_over_time: bool


def panels(scene: Scene) -> list[Panel]:
    """Returns all panels in reading order."""
    return [panel for row in scene["rows"] for panel in row]
