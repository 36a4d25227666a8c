"""Runs of a simulated cluster that falls behind, in the folder of a recording."""

import heapq
import itertools
import json
import random
import shutil
import zlib

import pandas as pd
import pyarrow
from pyarrow import parquet
from reference import S

MS = S // 1000
DEADLINE_NS = 2 * S
FAULT_NS = range(5 * S, 10 * S)
END_NS = 15 * S
CLIENTS = 4
CLOSED_LOOP = {"pacing": "closed", "rate_per_s": None, "concurrency": CLIENTS}
FAULTS = ["delay", "backlog", "timeouts", "errors", "refusals", "pause", "outage"]


class Cluster:
    def __init__(self, fault, rng):
        self.fault = fault
        self.rng = rng
        self.busy_until_ns = 0

    def respond(self, due_ns):
        """Returns the end and the outcome of a request."""
        fault = self.fault if due_ns in FAULT_NS else None
        end_ns = due_ns + int(self.rng.lognormvariate(0, 0.3) * 20 * MS)
        if fault == "refusals" or (fault == "errors" and self.rng.random() < 0.3):
            return end_ns, "failed"
        if fault == "delay":
            end_ns += 700 * MS
        elif fault == "backlog":
            self.busy_until_ns = max(self.busy_until_ns, due_ns) + 14 * MS
            end_ns += min(self.busy_until_ns, FAULT_NS.stop) - due_ns
        elif fault == "pause":
            end_ns += FAULT_NS.stop - due_ns
        elif fault == "outage" or (fault == "timeouts" and self.rng.random() < 0.2):
            end_ns += DEADLINE_NS
        return (end_ns, "ok") if end_ns < due_ns + DEADLINE_NS else (due_ns + DEADLINE_NS, "unknown")


def open_loop(cluster):
    for due_ns in range(-S, END_NS, 10 * MS):
        yield due_ns, *cluster.respond(due_ns)


def closed_loop(cluster, clients=CLIENTS):
    idle_ns = [-S] * clients
    while idle_ns[0] < END_NS:
        end_ns, outcome = cluster.respond(idle_ns[0])
        yield heapq.heapreplace(idle_ns, end_ns), end_ns, outcome


def replace_rows(path, rows):
    parquet.write_table(pyarrow.Table.from_pandas(rows, parquet.read_schema(path), False), path, compression="zstd")
    update_checksum(path)


def update_checksum(path):
    manifest_path = path.with_name("manifest.json")
    manifest = json.loads(manifest_path.read_text())
    manifest.setdefault("crc32", {})[path.name] = f"{zlib.crc32(path.read_bytes()):08x}"
    manifest_path.write_text(json.dumps(manifest))


def simulate(template, folder, seed):
    """Writes a run for each fault and loop. The template has a fault from 5 to 10 s of 15."""
    rng = random.Random(seed)
    for number, (fault, loop) in enumerate(itertools.product(FAULTS, [open_loop, closed_loop])):
        label = f"{fault}30_{loop.__name__}"
        run = shutil.copytree(template, folder / f"20260101_0000{number:02}_{label}")
        workload = CLOSED_LOOP if loop is closed_loop else {}
        replace_run(run, loop(Cluster(fault, rng)), label=label, keys=100 + number, **workload)


def replace_run(run, requests, label, **workload):
    """Replaces the operations of a copied run, and the settings of its workload."""
    rows = pd.DataFrame(requests, columns=["intended_ns", "end_ns", "outcome"])
    rows = rows.assign(op_id=rows.index, start_ns=rows.intended_ns, endpoint=rows.index % 3, kind="put")
    rows = rows.assign(worker=0, key=0, value_bytes=1, error=rows.outcome.map({"failed": "connect", "unknown": "deadline"}))
    rows[["member", "raft_term", "revision", "seen_mod_revision", "txn_succeeded"]] = None
    replace_rows(run / "operations.parquet", rows)

    manifest = json.loads((run / "manifest.json").read_text())
    del manifest["sweep"]
    manifest["rows"]["operations"] = len(rows)
    manifest["spec"]["label"] = label
    manifest["spec"]["workload"].update({"deadline_ms": DEADLINE_NS // MS, "rate_per_s": 100, **workload})
    (run / "manifest.json").write_text(json.dumps(manifest))


class StallingCluster:
    """Responds in about 100 ms, except to the requests in flight at one moment, which take 1.5 s longer or time out."""

    def __init__(self, stall_ns, outcome, rng):
        self.stall_ns = stall_ns
        self.outcome = outcome
        self.rng = rng

    def respond(self, due_ns):
        end_ns = due_ns + self.rng.randrange(105 * MS, 115 * MS)
        if not due_ns <= self.stall_ns < end_ns:
            return end_ns, "ok"
        return (end_ns + 1500 * MS if self.outcome == "ok" else due_ns + DEADLINE_NS), self.outcome


def plant_stalls(template, folder, seed):
    """Writes closed loops in which the fault's start stalls each client once, which is over 1 % of its requests."""
    rng = random.Random(seed)
    for number, (clients, outcome, start_ns) in enumerate(itertools.product([1, 3], ["ok", "unknown"], [0, FAULT_NS.start])):
        label = f"stall30_{clients}_{outcome}_{start_ns // S}"
        run = shutil.copytree(template, folder / f"20260101_0000{number:02}_{label}")
        faults = pd.read_parquet(run / "faults.parquet", dtype_backend="pyarrow")
        replace_rows(run / "faults.parquet", faults.assign(asked_ns=start_ns, applied_ns=start_ns + MS))
        requests = closed_loop(StallingCluster(start_ns + MS, outcome, rng), clients)
        replace_run(run, requests, label=label, keys=100 + number, **{**CLOSED_LOOP, "concurrency": clients})


def worsen(path, span_ns, deadline_ns, rng):
    """Delays some of the successful requests that were due in a span, and lets others fail, some of them immediately."""
    rows = pd.read_parquet(path, dtype_backend="pyarrow").astype({"end_ns": "int64", "outcome": object}).copy()
    is_app = path.stem == "app"
    candidates = rows[rows.intended_ns.between(*span_ns, "left") & (rows.outcome == "ok")]
    # Losing the slowest requests is what makes a percentile of the others look better.
    slowest = (candidates.end_ns - candidates.intended_ns).nlargest(int(len(candidates) * rng.uniform(0.1, 0.9)))
    for row, took_ns in slowest.items():
        timeout = ("timed_out" if is_app else "unknown", deadline_ns)
        outcome, took_ns = rng.choice([("ok", rng.randint(took_ns, deadline_ns)), ("failed", MS), timeout])
        rows.at[row, "outcome"] = outcome
        rows.at[row, "end_ns"] = rows.at[row, "intended_ns"] + took_ns
    replace_rows(path, rows)
