"""docs/definitions.md as a pandas program over the Parquet rows. It shares no code with Laggard."""

import json
import math
from fractions import Fraction

import pandas as pd

S = 1_000_000_000
GUARD_NS = 5_000_000
MIX = ["put", "get", "get_serializable", "txn", "delete", "list"]


def ranked_ms(rows, deadline_ms, since="intended_ns"):
    """Returns the times of all rows in order. Failed ones come last, with a lower bound."""
    ok = rows[rows.outcome == "ok"]
    times_ms = sorted((ok.end_ns - ok[since]) / 1e6)
    bound_ms = max((ms for ms in times_ms if ms > 1.05 * deadline_ms), default=deadline_ms)
    return times_ms + [bound_ms] * (len(rows) - len(ok))


def percentile(rows, percent, deadline_ms, since="intended_ns"):
    """Returns a percentile of all rows in ms, and whether it is a lower bound."""
    rank = max(1, math.ceil(len(rows) * Fraction(str(percent)) / 100))
    return ranked_ms(rows, deadline_ms, since)[rank - 1], rank > (rows.outcome == "ok").sum()


def phase_spans(faults, end_ns):
    """Returns the start and end of each phase, for faults that begin and end together."""
    spans = {"all": (0, end_ns)}
    if not faults.empty:
        start_ns, stop_ns = 0, end_ns
        if faults.asked_ns.min() > 0:
            spans["before"] = (0, faults.asked_ns.min() - GUARD_NS)
            start_ns = faults.applied_ns.max() + GUARD_NS
        if faults.asked_clear_ns.max() < end_ns:
            stop_ns = faults.asked_clear_ns.max() - GUARD_NS
            spans["after"] = (faults.filter(["cleared_ns", "drained_ns"]).max().max() + GUARD_NS, end_ns)
        spans["during"] = (start_ns, stop_ns)
    return spans


def binned_ns(rows, faults, end_ns):
    """Returns the time at which each row counts in latency over time, for faults that begin together."""
    onset_ns = faults.asked_ns.min()
    if faults.empty or onset_ns <= 0:
        return rows.intended_ns
    recent = rows[(rows.intended_ns >= onset_ns - max(S // 2, 5 * (end_ns // len(rows)))) & (rows.end_ns < onset_ns)]
    slowest_ns = max(recent.end_ns - recent.intended_ns, default=0)
    is_caught = rows.intended_ns.between(onset_ns - 2 * slowest_ns, onset_ns, "neither") & (rows.end_ns > onset_ns)
    return rows.intended_ns.mask(is_caught, onset_ns)


class Run:
    def __init__(self, folder):
        self.folder = folder
        self.manifest = json.loads((folder / "manifest.json").read_text())
        self.label = self.manifest["spec"]["label"]
        self.deadline_ms = self.manifest["spec"]["workload"]["deadline_ms"]
        self.faults = pd.read_parquet(folder / "faults.parquet")
        self.spans = phase_spans(self.faults, self.manifest["clock"]["workload_end_ns"])
        rows = pd.read_parquet(folder / "operations.parquet")
        names = dict(enumerate(member["name"] for member in self.manifest["cluster"]["members"]))
        self.rows = rows.assign(member=rows.endpoint.map(names))[rows.kind.isin(MIX)]
        self.binned_ns = binned_ns(self.rows, self.faults, self.spans["all"][1])

    def measure(self, quantity, phase, kind=None, member=None):
        """Returns `throughput` or a percentile, given as a number, and whether it is a lower bound.

        The phase is a name, a pair of times, or a ratio such as `during/before`.
        """
        if "/" in phase:
            changed, normal = (self.measure(quantity, part, kind, member) for part in phase.split("/"))
            return changed[0] / normal[0], changed[1]
        rows = self.rows
        rows = rows[rows.kind == kind] if kind in MIX else rows
        rows = rows[rows.member == member] if member else rows
        if quantity == "throughput":
            start_ns, end_ns = self.spans.get(phase, phase)
            arrived = (rows.outcome == "ok") & rows.end_ns.between(start_ns, end_ns, "left")
            return arrived.sum() * S / (end_ns - start_ns), False
        return percentile(self.select_due(rows, phase), quantity, self.deadline_ms)

    def select_due(self, rows, phase):
        """Returns the rows that count for a phase, or for a pair of times."""
        start_ns, end_ns = self.spans.get(phase, phase)
        times_ns = self.binned_ns[rows.index] if isinstance(phase, tuple) else rows.intended_ns
        is_due = times_ns.between(start_ns, end_ns, "left")
        if phase == "before":
            is_due &= rows.end_ns <= end_ns
        elif phase in ("during", "all") and "during" in self.spans:
            is_due |= self.is_caught_by_fault(rows)
        return rows[is_due]

    def is_caught_by_fault(self, rows):
        """Returns which rows failed near the fault, or were in flight while it was certainly in force."""
        start_ns, stop_ns = self.spans["during"]
        _, before_ns = self.spans.get("before", (0, 0))
        after_ns, _ = self.spans.get("after", (stop_ns, stop_ns))
        has_failed = (rows.outcome != "ok") & (rows.end_ns > before_ns) & (rows.intended_ns < after_ns)
        is_in_flight = (rows.end_ns > max(start_ns, GUARD_NS)) & (rows.intended_ns < stop_ns)
        spans_removal = (rows.end_ns > after_ns) & (rows.intended_ns < stop_ns + GUARD_NS)
        return has_failed | is_in_flight | spans_removal
