#!/usr/bin/env python3
"""Prints the figures of remedies.toml's sweep, which must be the newest one."""

from __future__ import annotations

import csv
import statistics
import subprocess
from collections import defaultdict
from dataclasses import dataclass

QUERY = "SELECT run, label, name, intended_ns, response_ms, outcome FROM app"
SLOW_MS = 50
# One second after the fault's start, when a move of the leader is over.
FROM_S = 2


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


def main() -> None:
    runs = read_runs()
    print("label", "hurt, % (range of the runs)", "median, ms", "hurt puts, their median", "hurt gets", sep="\t")
    for label, by_run in sorted(runs.items()):
        print_figures(label, list(by_run.values()))


if __name__ == "__main__":
    main()
