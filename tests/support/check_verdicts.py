#!/usr/bin/env python3
"""Checks each run's verdict against its raw rows, without any code of the analyzer. Exits with 1 on a contradiction.

    check_verdicts.py ANALYZE RESULTS_FOLDER
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pandas as pd

WRITES = ["put", "txn", "delete"]
REQUESTS = [*WRITES, "get", "get_serializable", "list"]
# Requests this close to an edge of the fault, in seconds, may count for either side.
EDGE = 0.05
NOUNS = {"put": "puts", "txn": "transactions", "delete": "deletes", "get": "gets", "get_serializable": "serializable gets", "list": "lists"}


@dataclass
class Run:
    """The rows of a run, with times in seconds. Without a fault, its window is the whole run."""

    requests: pd.DataFrame
    app: pd.DataFrame | None
    terms: pd.Series
    start: float
    stop: float
    end: float
    members: list[str]
    others: pd.DataFrame

    @property
    def before(self) -> pd.DataFrame:
        return self.requests[self.requests.ended < self.start - EDGE]

    def due_in(self, start: float, stop: float) -> pd.DataFrame:
        return self.requests[self.requests.due.between(start, stop)]


@dataclass
class Verdict:
    # With the lines below it.
    headline: str
    findings: dict[str, dict]

    def is_worse(self, quantity: str) -> bool:
        return self.findings.get(quantity, {}).get("answer") == "worse"

    def value(self, quantity: str) -> float | None:
        return self.findings.get(quantity, {}).get("value")


def read_rows(path: Path) -> pd.DataFrame:
    rows = pd.read_parquet(path)
    rows = rows.assign(due=rows.intended_ns / 1e9, ended=rows.end_ns / 1e9, ok=rows.outcome == "ok")
    return rows.assign(ms=(rows.ended - rows.due) * 1e3).sort_values("due", kind="stable")


def last_in_force(fault: pd.Series, end: float) -> float:
    """Returns when a fault was removed, or when its last pulse ended."""
    stop = min(end, fault.cleared_ns / 1e9)
    shape = str(fault.get("shape"))
    if stop == end or not shape.startswith("pulse:"):
        return stop
    on, off = (pd.Timedelta(time).value for time in shape.removeprefix("pulse:").split("/"))
    starts = range(int(fault.asked_ns), int(fault.asked_clear_ns), on + off)
    return min(stop, (starts[-1] + on) / 1e9)


def read_run(folder: Path) -> Run:
    manifest = json.loads((folder / "manifest.json").read_text())
    end = manifest["clock"]["workload_end_ns"] / 1e9
    members = [member["name"] for member in manifest["cluster"]["members"]]
    faults = pd.read_parquet(folder / "faults.parquet").dropna(subset="applied_ns")
    window = (faults.applied_ns.min() / 1e9, max(last_in_force(fault, end) for _, fault in faults.iterrows())) if len(faults) else (0, end)
    rows = read_rows(folder / "operations.parquet")
    samples = pd.read_parquet(folder / "samples.parquet").query("metric == 'raft_term'").sort_values("time_ns")
    terms = pd.Series(samples.value.cummax().to_numpy(), index=samples.time_ns.to_numpy() / 1e9)
    app = read_rows(folder / "app.parquet") if (folder / "app.parquet").exists() else None
    return Run(rows[rows.kind.isin(REQUESTS) & (rows.due >= 0)], app, terms, *window, end, members, rows[rows.kind.isin(["lease", "watch"])])


def read_verdicts(analyze: Path, results: Path) -> dict[str, Verdict]:
    command = [analyze, "verdict", "--dir", results, "--by", "run", "--format", "json", "--include-failed"]
    verdicts = {row["run"]: Verdict(f"{row['headline']} {row['sentence']}", {}) for row in json.loads(subprocess.check_output(command))}
    for row in json.loads(subprocess.check_output([*command, "--findings"])):
        verdicts[row["subject"]].findings[row["quantity"]] = row
    return verdicts


def check_leadership(run: Run, verdict: Verdict) -> Iterator[str]:
    writes = run.requests[run.requests.ok & run.requests.kind.isin(WRITES)]
    gaps = pd.Series(sorted([0, *writes.ended[writes.ended < run.end], run.end])).diff()
    # A status request times out after a second, so samples can show an outage that much longer.
    possible = (gaps[gaps > 0.15] + 1).sum()
    if verdict.is_worse("leaderless") and verdict.value("leaderless") / 1e3 > possible:
        yield "writes were acknowledged in the time without a leader"
    if verdict.is_worse("longest_gap") and verdict.value("longest_gap") / 1e3 > gaps.max() + EDGE:
        if not verdict.findings["longest_gap"]["at_least"]:
            yield "writes were acknowledged in the time without a write"
    if run.terms.loc[run.start : run.end - 0.5].nunique() > 1:
        if verdict.value("leader_changes") == 0 and not verdict.is_worse("reelections"):
            yield "the term rose, but no election is reported"
    elections = run.terms[run.terms.diff() > 0].loc[run.start :].index
    for quantity in filter(verdict.is_worse, ["leader_changes", "reelections"]):
        is_placed_later = any(words in verdict.findings[quantity]["text"] for words in ["ended", "after"])
        if len(elections) and (elections.max() < run.stop - 1 if is_placed_later else elections.min() > run.stop + 1):
            yield "an election is placed in a phase that had none"


def check_recovery(run: Run, verdict: Verdict) -> Iterator[str]:
    recovery = verdict.value("recovery")
    if recovery is None or len(run.before) < 10 or not run.before.ok.all():
        return
    if re.search("for (lease holders|watchers)", verdict.findings["recovery"]["text"]):
        late = run.others[run.others.ended > run.stop + recovery / 1e3 / 2]
        if verdict.is_worse("recovery") and late.ok.all() and not (late.ms > 100).any():
            yield "lease holders or watchers are called slow to recover, but were served normally"
        return
    usual = run.before.ms.median()
    later = run.due_in(run.stop + recovery / 1e3, run.end)
    if not verdict.findings["recovery"]["at_least"] and ((later.ms > 3 * usual) | ~later.ok).mean() > 0.8:
        yield "clients are called recovered, but their requests stay slow"
    earlier = run.due_in(run.stop, run.stop + recovery / 1e3)
    has_usual_rate = len(earlier) > 0.8 * len(run.before) / run.start * recovery / 1e3
    is_normal = earlier.ok.all() and earlier.ms.median() < 1.4 * usual and earlier.ms.max() < usual + 20
    if verdict.is_worse("recovery") and has_usual_rate and is_normal:
        yield "clients are called slow to recover, but their requests were normal"


def check_all_clear(run: Run, verdict: Verdict) -> Iterator[str]:
    if "no harm was found" not in verdict.headline.lower():
        return
    since = run.due_in(run.start + EDGE, run.end)
    if not since.ok.all():
        yield "no harm, but requests failed"
    if since.ms.max() > max(1000, 5 * run.before.ms.max()):
        yield "no harm, but a request stalled"
    for rows in [run.due_in(run.start + EDGE, run.stop - 10 * EDGE), run.due_in(run.stop + EDGE, run.end)]:
        if min(len(rows), len(run.before)) >= 10:
            if rows.ms.min() > run.before.ms.max() or rows.ms.median() > 3 * run.before.ms.median():
                yield "no harm, but the requests got slower"


def check_phases(run: Run, verdict: Verdict) -> Iterator[str]:
    during = run.requests[(run.requests.ended > run.start - EDGE) & (run.requests.due < run.stop + EDGE)]
    for suffix, rows in [("", during), ("_after", run.due_in(run.stop - EDGE, run.end))]:
        if verdict.is_worse(f"not_ok_share{suffix}") and rows.ok.all():
            yield "failures are placed in a phase that had none"
        for quantity in [f"response_{name}{suffix}" for name in ["p50", "p90", "p99", "max"]]:
            # A percentile among requests that failed early is the deadline, and its text has to say that they failed.
            has_failed = "requests failed" in verdict.findings.get(quantity, {}).get("text", "") and not rows.ok.all()
            if verdict.is_worse(quantity) and not has_failed and not (rows.ms >= 0.99 * verdict.value(quantity)).any():
                yield "slow requests are placed in a phase that had none"
    p99 = verdict.value("response_p99")
    if p99 and run.start > 0 and (run.due_in(run.start, run.stop).ms > 2 * p99).mean() > 0.03:
        yield "the tail leaves out the slowest requests"


def check_groups(run: Run, verdict: Verdict) -> Iterator[str]:
    during = run.due_in(run.start + EDGE, run.stop - EDGE)
    for column, pattern in [("endpoint", "through [^.(]*{}"), ("kind", "[Tt]he [^.(]*{}")]:
        sides = [rows.groupby(column, observed=True).ms.agg(["median", "size"]) for rows in [during, run.before]]
        now, usual = (side.loc[side["size"] >= 20, "median"] for side in sides)
        slow = now[(now / usual).reindex(now.index).ge(4) & (now >= 4 * now.min())]
        if slow.empty or not (now / usual).le(2).any():
            continue
        # "All other requests" names the slow ones by naming the rest.
        groups = now.index.difference(slow.index) if "all other requests" in verdict.headline else slow.index
        names = [NOUNS[group] if column == "kind" else run.members[group] for group in groups]
        if "of all requests" not in verdict.headline or not any(re.search(pattern.format(name), verdict.headline) for name in names):
            yield f"the requests of one {'kind' if column == 'kind' else 'member'} got several times slower, but are not named"


def check_app(run: Run, verdict: Verdict) -> Iterator[str]:
    if run.app is None:
        return
    changes = run.app[run.app.kind.isin(["active", "inactive"])]
    copies = (2 * (changes.kind == "active") - 1).cumsum()
    lengths = changes.due.shift(-1).fillna(run.end) - changes.due
    overlap = lengths[(copies > 1) & (changes.due >= run.start)].sum()
    if abs(overlap - (verdict.value("app_overlap") or 0) / 1e3) > EDGE:
        yield "the time with several active copies is wrong"
    has_failed = (run.app.outcome.isin(["failed", "timed_out", "unsent"]) & (run.app.due >= run.start)).any()
    if has_failed and "none of its" in verdict.headline:
        yield "requests of the application failed, but none is reported"


def contradictions(run: Run, verdict: Verdict) -> list[str]:
    checks = [check_leadership, check_recovery, check_all_clear, check_phases, check_groups, check_app]
    return [contradiction for check in checks for contradiction in check(run, verdict)]


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    analyze, results = map(Path, sys.argv[1:])
    verdicts = read_verdicts(analyze, results)
    wrong = 0
    for name, verdict in verdicts.items():
        if found := contradictions(read_run(results / name), verdict):
            print(f"{name}: {'; '.join(found)}\n  {verdict.headline}")
            wrong += 1
    print(f"{wrong} of {len(verdicts)} verdicts contradict their rows")
    return min(wrong, 1)


if __name__ == "__main__":
    sys.exit(main())
