"""The diagnosis of a cluster from its logs and metrics."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable
from dataclasses import dataclass
from html import escape
from typing import Any

from laggard import _core


@dataclass(frozen=True, repr=False)
class Diagnosis:
    """What `analyze diagnose` reports. A notebook shows its timeline and its text."""

    findings: list[dict[str, Any]]
    """The findings as in `--format json`, the most important first; `pandas.DataFrame(findings)` makes a table of them."""
    notes: list[str]
    """What was read, what was skipped, and which members are missing."""
    text: str
    """The findings as the command line prints them."""
    svg: str
    """A timeline of each member's symptoms, as SVG."""
    html: str
    """The one-page report."""

    def __repr__(self) -> str:
        return self.text

    def _repr_html_(self) -> str:
        # Not the report, whose style would apply to the whole notebook.
        return f"{self.svg}<pre>{escape(self.text)}</pre>"


def diagnose(paths: str | os.PathLike[str] | Iterable[str | os.PathLike[str]]) -> Diagnosis:
    """Finds the slow member and the likely cause, given files or folders with a cluster's logs and metrics.

    Raises:
        ArgumentError: A path cannot be read, or the input has no etcd logs or metrics, or mixes several clusters.
    """
    named = [paths] if isinstance(paths, (str, os.PathLike)) else list(paths)
    text, findings, svg, html, notes = _core.diagnose([os.path.expanduser(path) for path in named])
    return Diagnosis(json.loads(findings), notes, text, svg, html)
