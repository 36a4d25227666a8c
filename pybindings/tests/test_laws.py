"""Every command reports what the reference computes from the rows, and worse rows never look better.

LAGGARD_SEED chooses other simulated runs.
"""

import json
import os
import random
import re
import shutil
import statistics
from typing import NamedTuple

import pandas as pd
import pytest
from conftest import FIXTURES, unpack
from reference import MIX, Run, S, percentile, ranked_ms
from simulation import DEADLINE_NS, plant_stalls, simulate, worsen

SEED = int(os.environ.get("LAGGARD_SEED", "1"))
COLUMNS = {"ops_per_s": "throughput", "response_due_p50_ms": 50, "response_due_p99_ms": 99}
FINDINGS = {"throughput": "throughput", "response_p50": 50, "response_p99": 99}
PERCENTS = {"p50": 50, "p90": 90, "p95": 95, "p99": 99, "p99_9": 99.9, "max": 100, None: 101}
RULES = {"during.throughput >= 80": "throughput", "during.p50 <= 500ms": 50, "during.p99 <= 1s": 99}
WITHOUT_THESE_NUMBERS = {"list", "diagnose", "samples", "columns", "detection", "recovery", "causes", "check", "diagram", "bundle", "import"}
TESTED_SEPARATELY = {"app", "etcd", "report"}


class Claim(NamedTuple):
    """A number that a command reports. `is_bound` is None where its table has no such column."""

    label: str
    quantity: str | float
    phase: str | tuple[int, int]
    kind: str | None
    member: str | None
    value: float | None
    is_bound: bool | None = None


def claim(row, quantity, phase, value, is_bound=None):
    return Claim(row["label"], quantity, phase, row.get("kind"), row.get("member"), value, is_bound)


def wide_claims(row, phase, suffix="", bound_from="response_due_bound_from"):
    for column, quantity in COLUMNS.items():
        is_bound = quantity != "throughput" and quantity >= PERCENTS[row[bound_from]]
        yield claim(row, quantity, phase, row[column + suffix], is_bound)


def span(from_s, length_s):
    return round(from_s * S), round((from_s + length_s) * S)


def summary(table, runs):
    for row in table("summary") + table("summary", "--by", "member") + table("summary", "--by", "label"):
        yield from wide_claims(row, row["phase"])


def query(table, runs):
    for row in table("query", "SELECT * FROM summary"):
        yield from wide_claims(row, row["phase"])


def throughput(table, runs):
    for row in table("throughput") + table("throughput", "--by", "member") + table("throughput", "--bin", "700ms"):
        yield claim(row, "throughput", span(row["from_s"], row["length_s"]), row["ops_per_s"])


def cdf(table, runs):
    for row in table("cdf") + table("cdf", "--by", "member", "--where", "member = 'etcd1'"):
        if row["fraction"] in (0.5, 0.99):
            yield claim(row, round(row["fraction"] * 100), row["phase"], row["response_due_ms"], row["response_due_ms"] is None)


def ratio_claims(row):
    yield from wide_claims(row, row["compared"], "_ratio")
    if PERCENTS[row["response_due_bound_from"]] <= 99:
        assert row["response_due_p99_ms_ratio_high"] is None, "a lower bound has no upper limit"


def effects(rows):
    for row in rows:
        if row["compared"] is None:
            continue
        phase, reference = row["compared"].split("/")
        yield from wide_claims(row, phase)
        yield from wide_claims(row, reference, "_reference", "response_due_reference_bound_from")
        yield from wide_claims(row, "after", "_after", "response_due_after_bound_from")
        yield from ratio_claims(row)


def delta(table, runs):
    return effects(table("delta") + table("delta", "--by", "member"))


def placement(table, runs):
    for row in table("placement", "--wide"):
        yield from ratio_claims(row)
        for column in ["response_due_p50_ms", "response_due_p99_ms"]:
            yield claim(row, COLUMNS[column], "during", row[column], COLUMNS[column] >= PERCENTS[row["response_due_bound_from"]])


def severity(table, runs):
    for row in table("severity", "--wide"):
        if quantity := COLUMNS.get(row["metric"]):
            row["label"] = row["run_names"].split("_", 2)[2]
            yield claim(row, quantity, row["compared"], row["ratio"], row["is_at_least"])
            yield claim(row, quantity, row["compared"].split("/")[0], row["value"])


def verdict(table, runs):
    for row in table("verdict", "--overview", "--wide"):
        if "closed" in row["load"]:
            yield claim(row, "throughput", "during/before", row["kept"])
        for phase in ["before", "during", "after"]:
            yield from wide_claims({name.removeprefix(f"{phase}_"): value for name, value in row.items()}, phase)
    for row in table("verdict", "--findings"):
        if row["quantity"] in FINDINGS and row["value"] is not None:
            yield claim({"label": row["subject"]}, FINDINGS[row["quantity"]], "during", row["value"], row["at_least"])
            yield claim({"label": row["subject"]}, FINDINGS[row["quantity"]], "during/before", row["ratio"], row["at_least"])


def compare(table, runs):
    # A run cannot be compared with itself, so each gets a twin with another seed.
    folder = next(iter(runs.values())).folder.parent
    twins = folder.with_name(f"{folder.name}_twins")
    if not twins.exists():
        for path in shutil.copytree(folder, twins).glob("*/manifest.json"):
            manifest = json.loads(path.read_text("utf-8"))
            manifest["spec"]["seed"] ^= 1
            path.write_text(json.dumps(manifest), "utf-8")
    rows = []
    for run in list(runs.values())[::3]:
        rows += [{**row, "label": run.label} for row in table("compare", run.folder, twins / run.folder.name, "--wide")]
    rows += [{**row, "label": row["experiment_a"]} for row in table("compare", folder, twins, "--wide")]
    for row in rows:
        if quantity := COLUMNS.get(row["metric"]):
            yield claim(row, quantity, "during", row["value_a"], row["value_a_is_at_least"])
            yield claim(row, quantity, "during/before", row["effect_a"], row["value_a_is_at_least"])
            assert not (row["value_a_is_at_least"] and row["effect_agreement"] == "agree"), row


def gate(table, runs):
    for row in table("gate", *(f"--rule={rule}" for rule in RULES)):
        if row["observed"] is not None:
            yield claim(row, RULES[row["text"]], "during", row["observed"], row["observed_is_bound"])
            is_broken = row["observed"] < row["limit"] if row["op"] == ">=" else row["observed"] > row["limit"]
            assert (row["verdict"] == "fail") == is_broken, row


def plot(table, runs):
    for row in table("plot"):
        yield claim(row, "throughput", span(row["second"], row["length_s"]), row["ops_per_s"])
    for row in table("plot", "--kind", "latency")[::7] + table("plot", "--kind", "latency", "--by", "member")[::7]:
        yield claim(row, 50, span(row["from_s"], row["length_s"]), row["response_due_p50_ms"])
    for row in table("plot", "--kind", "phases"):
        yield claim(row, PERCENTS[row["quantile"]], row["phase"], row["response_due_ms"], row["is_at_least"])
    yield from effects(table("plot", "--kind", "delta"))


COMMANDS = [summary, query, throughput, cdf, delta, placement, severity, verdict, compare, gate, plot]


class Results:
    """A results folder, with the reference of each run that has a fault."""

    def __init__(self, folder, analyze):
        self.folder = folder
        self.analyze = analyze
        runs = (Run(path.parent) for path in sorted(folder.glob("*/manifest.json")))
        self.runs = {run.label: run for run in runs if "during" in run.spans}
        self.printed = {}

    def table(self, *args):
        if args not in self.printed:
            self.printed[args] = self.analyze(*args, "--dir", self.folder, "--format", "json")
        return json.loads(self.printed[args])

    def covers(self, found):
        if found.label not in self.runs or found.kind not in [None, "all", *MIX] or found.phase is None:
            return False
        return isinstance(found.phase, tuple) or set(found.phase.split("/")) <= set(self.runs[found.label].spans)

    def claims(self, command):
        return [found for found in command(self.table, self.runs) if self.covers(found)]


@pytest.fixture(scope="module")
def results(analyze, tmp_path_factory):
    root = tmp_path_factory.mktemp("laws")
    folders = {name: unpack(FIXTURES / f"{name}.tar.zst", root / name) for name in ["overload", "recorded"]}
    folders["simulated"] = root / "simulated"
    simulate(next(folders["overload"].glob("*loss30_mid")), folders["simulated"], SEED)
    folders["stalls"] = root / "stalls"
    plant_stalls(next(folders["overload"].glob("*loss30_mid")), folders["stalls"], SEED)
    folders["worse"] = shutil.copytree(folders["simulated"], root / "worse")
    rng = random.Random(SEED)
    for run in sorted(folders["worse"].iterdir()):
        worsen(run / "operations.parquet", Run(run).spans["during"], DEADLINE_NS, rng)
    return {name: Results(folder, analyze) for name, folder in folders.items()}


def test_every_command_is_covered(analyze):
    commands = re.findall(r"^  ([a-z]+)  ", analyze("--help"), re.MULTILINE)
    assert set(commands) == {command.__name__ for command in COMMANDS} | WITHOUT_THESE_NUMBERS | TESTED_SEPARATELY


@pytest.mark.parametrize("name", ["overload", "recorded", "simulated"])
@pytest.mark.parametrize("command", COMMANDS)
def test_rows_decide(results, command, name):
    claims = [found for found in results[name].claims(command) if found.value is not None or found.is_bound]
    assert claims
    if name == "simulated":
        assert {found.label for found in claims} == set(results[name].runs)
    for found in claims:
        value, is_bound = results[name].runs[found.label].measure(found.quantity, found.phase, found.kind, found.member)
        assert found.value in (None, pytest.approx(value)), found
        assert found.is_bound in (None, is_bound), found


def summary_groups(results):
    """Yields each row of the summary with its requests and their deadline."""
    summary = [row for row in results.table("summary", "--wide") if results.covers(claim(row, 50, row["phase"], None))]
    assert any(row["failed"] for row in summary)
    for row in summary:
        run = results.runs[row["label"]]
        rows = run.rows if row["kind"] == "all" else run.rows[run.rows.kind == row["kind"]]
        yield row, run.select_due(rows, row["phase"]), run.deadline_ms


@pytest.mark.parametrize("name", ["overload", "recorded", "simulated"])
def test_counts_and_service_times_cover_all_requests(results, name):
    for row, rows, deadline_ms in summary_groups(results[name]):
        parts = [(rows.outcome == outcome).sum() for outcome in ["failed", "unknown", "unsent"]]
        assert [row["failed_not_applied"], row["failed_unknown"], row["failed_unsent"], row["failed"]] == [*parts, sum(parts)], row
        for quantile in ["p50", "p99", "max"]:
            expected, _ = percentile(rows, PERCENTS[quantile], deadline_ms, "start_ns")
            assert row[f"service_{quantile}_ms"] == pytest.approx(expected), (quantile, row)


@pytest.mark.parametrize("name", ["overload", "recorded", "simulated"])
def test_means_count_failures_as_percentiles_do(results, name):
    for row, rows, deadline_ms in summary_groups(results[name]):
        for column, since in [("response_due_mean_ms", "intended_ns"), ("service_mean_ms", "start_ns")]:
            assert row[column] == pytest.approx(statistics.fmean(ranked_ms(rows, deadline_ms, since))), (column, row)


@pytest.mark.parametrize("command", [command for command in COMMANDS if command is not throughput])
def test_worse_never_looks_better(results, command):
    original = {found[:5]: found for found in results["simulated"].claims(command) if found.value is not None}
    changes = 0
    for worse in results["worse"].claims(command):
        if worse.phase in ("during", "during/before") and (before := original.get(worse[:5])):
            assert worse.is_bound is not False or not before.is_bound, (before, worse)
            if worse.value is None:
                assert worse.is_bound, (before, worse)
                continue
            harm = before.value - worse.value if worse.quantity == "throughput" else worse.value - before.value
            assert harm > -1e-6, (before, worse)
            changes += harm > 1e-6
    assert changes > 0


@pytest.mark.parametrize("command", [command for command in COMMANDS if command is not throughput])
def test_no_stall_hides_between_phases(results, command):
    least = {"during": 1500, "during/before": 10}
    tails = [found for found in results["stalls"].claims(command) if found.quantity == 99 and found.phase in least]
    tails = [found for found in tails if found.member is None and (found.value is not None or found.is_bound)]
    assert tails
    for found in tails:
        assert found.is_bound or found.value > least[found.phase], found


def test_stalled_clients_have_one_share_of_failures_and_fail_the_gate(results):
    stalls = results["stalls"]
    during = {row["label"]: row for row in stalls.table("summary") if row["phase"] == "during"}
    findings = {row["subject"]: row["value"] for row in stalls.table("verdict", "--findings") if row["quantity"] == "not_ok_share"}
    gate = {row["label"]: row for row in stalls.table("gate", "--rule=during.error_rate <= 1%")}
    for label, run in stalls.runs.items():
        share = (run.rows.outcome != "ok").sum() / during[label]["count"]
        assert [findings[label], gate[label]["observed"]] == pytest.approx([share, share]), label
        assert (gate[label]["verdict"] == "fail") == ("unknown" in label)
    assert {row["verdict"] for row in stalls.table("gate", "--rule=during.max < 1s")} == {"fail"}


def test_a_ratio_has_one_interval(results):
    table = results["simulated"].table
    label = "delay30_open_loop"
    found = [
        (row[f"{column}_low"], row[column], row[f"{column}_high"])
        for args, column in [
            (["delta"], "response_due_p50_ms_ratio"),
            (["placement"], "response_due_p50_ms_ratio"),
            (["verdict", "--findings"], "ratio"),
            (["severity", "--metric", "response_due_p50_ms"], "ratio"),
        ]
        for row in table(*args, "--pattern", label, "--wide")
        if row.get("compared") == "during/before" or row.get("quantity") == "response_p50"
    ]
    assert found[0][0] < found[0][1] < found[0][2]
    assert found == [pytest.approx(found[0])] * 4


def test_only_a_growing_backlog_is_called_falling_behind(results, analyze, tmp_path):
    simulated = results["simulated"]
    headlines = {row["label"]: row["headline"] for row in simulated.table("verdict")}
    behind = {row["label"] for row in simulated.table("verdict") if "fell behind" in row["headline"] + row["sentence"]}
    assert behind == {"backlog30_open_loop"}
    # Their waits end at the deadline, as they would under a constant delay, so the failures stand alone.
    assert all("acknowledged (reason: timeout" in headlines[f"{fault}30_open_loop"] for fault in ["timeouts", "pause", "outage"])
    assert " took " not in headlines["refusals30_open_loop"], "requests that failed immediately did not wait"

    rate, _ = simulated.runs["backlog30_open_loop"].measure("throughput", "during")
    for command, name in [("plot", "plot.svg"), ("report", "report.html")]:
        analyze(command, "--dir", simulated.folder, "--pattern", "backlog30_open_loop", "--output", tmp_path / name)
        assert f"{rate:.0f} of 100/s" in (tmp_path / name).read_text()


def test_rows_decide_between_etcd_versions(results, analyze, tmp_path):
    for number, name in enumerate(["simulated", "worse"]):
        run = results[name].runs["timeouts30_closed_loop"]
        copy = shutil.copytree(run.folder, tmp_path / f"2026010{number + 1}_000000_{run.label}")
        cluster = {**run.manifest["cluster"], "etcd_version": f"3.{number + 5}.0"}
        (copy / "manifest.json").write_text(json.dumps({**run.manifest, "cluster": cluster}))
    rows = sorted(Results(tmp_path, analyze).table("etcd"), key=lambda row: row["etcd"])
    for row, folder in zip(rows, sorted(tmp_path.iterdir()), strict=True):
        for column, quantity in COLUMNS.items():
            assert row[f"during_{column}"] == pytest.approx(Run(folder).measure(quantity, "during")[0])
        assert (row["during_response_due_bound_from"] == "p50") == Run(folder).measure(50, "during")[1]


def test_application_requests_follow_both_laws(analyze, tmp_path):
    folder = next(unpack(FIXTURES / "cases.tar.zst", tmp_path).glob("*gateway"))
    fault = Run(folder).faults.iloc[0]
    rng = random.Random(SEED)
    medians = []
    for _ in range(6):
        rows = pd.read_parquet(folder / "app.parquet")
        # A request that the fault's start catches counts for the fault.
        during = rows[(rows.kind == "probe") & (rows.end_ns >= fault.applied_ns) & (rows.intended_ns < fault.cleared_ns)]
        median_ms, is_bound = percentile(during, 50, 3000)
        table = Results(folder, analyze).table
        shown = next(row for row in table("app") if row["phase"] == "during")
        [judged] = table("gate", "--rule", "during.app.p50 <= 1s")
        assert [shown["response_due_p50_ms"], judged["observed"]] == pytest.approx([median_ms] * 2)
        assert (shown["response_due_bound_from"] == "p50") == judged["observed_is_bound"] == is_bound
        assert judged["verdict"] == ("fail" if median_ms > 1000 else "pass")
        medians.append(median_ms)
        worsen(folder / "app.parquet", (fault.applied_ns, fault.cleared_ns), 3 * S, rng)
    assert medians == sorted(medians) and is_bound
