#!/usr/bin/env python3
"""Prints the figures of remedies.md, and draws its picture, from the newest sweep: remedies.py PICTURE.png"""

from __future__ import annotations

import csv
import statistics
import subprocess
import sys
from collections import defaultdict
from dataclasses import dataclass

from matplotlib.figure import Figure  # type: ignore[import-not-found]

QUERY = "SELECT run, label, name, intended_ns, response_ms, outcome FROM app"
SLOW_MS = 50
# One second after the fault's start, when a move of the leader is over.
FROM_S = 2
STRATEGIES_DRAWN = ["default", "hedged", "least-request"]


@dataclass
class Request:
    kind: str
    due_s: float
    response_ms: float
    is_hurt: bool


def read_runs() -> dict[str, dict[str, list[Request]]]:
    """Returns the requests by label and run."""
    command = ["analyze", "query", "--sweep", "latest", "--format", "csv", QUERY]
    output = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    runs: dict[str, dict[str, list[Request]]] = defaultdict(lambda: defaultdict(list))
    for row in csv.DictReader(output.splitlines()):
        response_ms = float(row["response_ms"])
        is_hurt = response_ms > SLOW_MS or row["outcome"] != "ok"
        runs[row["label"]][row["run"]].append(Request(row["name"], int(row["intended_ns"]) / 1e9, response_ms, is_hurt))
    return runs


def summarize(values: list[float], digits: int) -> str:
    return f"{statistics.mean(values):.{digits}f} ({min(values):.{digits}f} to {max(values):.{digits}f})"


def print_figures(label: str, runs: list[list[Request]]) -> None:
    until_s = 16 if label.startswith("follower-pause_client") else 6
    runs = [[request for request in run if FROM_S <= request.due_s < until_s] for run in runs]
    cells = [
        label,
        summarize([100 * statistics.mean(request.is_hurt for request in run) for run in runs], 1),
        summarize([statistics.median(request.response_ms for request in run) for run in runs], 2),
    ]
    for kind in ["put", "get"]:
        requests = [request for run in runs for request in run if request.kind == kind]
        hurt_ms = [request.response_ms for request in requests if request.is_hurt]
        cells.append(f"{100 * len(hurt_ms) / len(requests):.1f} % at {statistics.median(hurt_ms):.0f} ms" if hurt_ms else "none")
    print(*cells, sep="\t")


def draw(runs: dict[str, dict[str, list[Request]]], path: str) -> None:
    figure = Figure(figsize=(10, 3.4), layout="constrained")
    panels = figure.subplots(1, len(STRATEGIES_DRAWN), sharey=True)
    for panel, strategy in zip(panels, STRATEGIES_DRAWN, strict=True):
        first_run = min(runs[f"follower-delay_client-rate=400-strategy={strategy}"].items())[1]
        panel.axvspan(1, 6, color="0.93", zorder=0)
        for kind, colour, marker in [("get", "#0072b2", "o"), ("put", "#e69f00", "s")]:
            points = [(request.due_s, request.response_ms) for request in first_run if request.kind == kind]
            panel.scatter(*zip(*points), s=4, color=colour, marker=marker, linewidths=0, label=kind)
        panel.set(title=strategy, xlabel="time (s)", xlim=(0, 7), yscale="log")
    panels[0].set(ylabel="response time (ms)")
    panels[0].set_yticks([1, 10, 100], labels=["1", "10", "100"])
    panels[-1].legend(markerscale=3, loc="center right")
    figure.suptitle("Each request at 400 a second; in the grey area a follower has 100 ms of delay")
    figure.savefig(path, dpi=100)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    runs = read_runs()
    print("label", "hurt, % (range of the runs)", "median, ms", "hurt puts, their median", "hurt gets", sep="\t")
    for label, by_run in sorted(runs.items()):
        print_figures(label, list(by_run.values()))
    draw(runs, sys.argv[1])


if __name__ == "__main__":
    main()
