"""What the recorder prints about a member that falls behind equals what the reference computes from the rows."""

import json
import math
import re
import statistics
import subprocess

import pytest
from conftest import FIXTURES, unpack
from reference import S, Run

# Four requests in flight carry at most 40 a second over a delay of 50 ms, which each put meets twice.
BACKLOG = {"fault": "delay", "attach": "target", "rate": 100, "concurrency": 4, "deadline": "1s", "warm-up": "0s"}
OPTIONS = " ".join(f"--{name} {value}" for name, value in BACKLOG.items())
STUDENT_T_FOR_5_RUNS = 2.7764

pytestmark = pytest.mark.live


@pytest.fixture
def record(recorder, tmp_path):
    def run(line, code=0):
        command = [recorder, *line.split(), "--cluster", "sandbox", "--dir", "results"]
        finished = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        assert finished.returncode == code, finished.stderr
        runs = [Run(path.parent) for path in sorted(tmp_path.glob("results/*/manifest.json"))]
        return finished.stdout + finished.stderr, runs

    return run


def assert_printed(pattern, output, value):
    """The pattern's group is the value, rounded to the digits that are shown."""
    found = re.search(pattern, output, re.MULTILINE)
    assert found, output
    digits = len(found[1].partition(".")[2])
    assert float(found[1]) == pytest.approx(value, rel=1e-3, abs=0.51 / 10**digits), output


def test_end_of_a_run(record):
    output, [run] = record(f"run slow {OPTIONS} --value 50ms --duration 3")
    rate, _ = run.measure("throughput", "during")
    # If other programs disturbed the run, only the list has the throughput.
    assert_printed(r"(?:answered only|throughput) +([\d.]+) of 100 (?:puts|requests) a second", output, rate)
    assert_printed(r"(\d+) acknowledged per second", output, rate)
    median_ms, is_bound = run.measure(50, "during")
    assert is_bound
    assert_printed(r"median +at least ([\d.]+) s", output, median_ms / 1000)
    assert "limit of 4 requests in flight" in output and "before the fault was removed" not in output
    assert run.faults.cleared_ns.min() >= run.rows.end_ns.max() > 3.5 * S

    summary = (run.folder / "summary.txt").read_text()
    ok = run.rows[run.rows.outcome == "ok"]
    assert_printed(r"^p50_ms=(.*)", summary, median_ms)
    assert_printed(r"^p50_ms=(.*)", (run.folder / "metadata.txt").read_text(), median_ms)
    assert f"{len(run.rows) - len(ok)} of {len(run.rows)} requests failed" in summary


def test_default_limit_holds_no_request_back(record):
    output, [run] = record("run paused --fault pause --attach target --rate 400 --deadline 2s --warm-up 0 --duration 2")
    assert run.manifest["spec"]["workload"]["concurrency"] == 30_000
    assert run.rows.worker.nunique() > 512 and "in flight" not in output


def test_end_of_a_sweep_with_until(record, tmp_path):
    settings = {**BACKLOG, "value": "50ms", "at": "0.5s", "for": "0.6s", "duration": "1.1s", "deadline": "10s", "label": "slow"}
    lines = [f"{name} = {json.dumps(value)}" for name, value in settings.items()]
    (tmp_path / "plan.toml").write_text("\n".join(["baselines = 0", "[[experiment]]", *lines]))
    output, runs = record("sweep plan.toml --reuse-cluster --repeat 5 --until p50+-0.0001%", code=4)
    logs = [math.log(run.measure(50, "during/before")[0]) for run in runs]
    half_width = STUDENT_T_FOR_5_RUNS * statistics.stdev(logs) / math.sqrt(5)
    if half_width < math.log(11):
        assert_printed(r"slow ±([\d.]+)%", output, 100 * math.expm1(half_width))
    else:
        assert "slow ±1000% or more" in output
    median_ms, rate = (statistics.geometric_mean(run.measure(of, "during")[0] for run in runs) for of in (50, "throughput"))
    is_in_seconds = re.search(r"^slow +[\d.]+ s ", output, re.MULTILINE)
    assert_printed(r"^slow +([\d.]+) m?s ", output, median_ms / 1000 if is_in_seconds else median_ms)
    assert_printed(r"^slow [^%]* % +([\d.]+)", output, rate)


def test_find_counts_responses_when_they_arrive(record):
    output, runs = record(f"run limit {OPTIONS} --value 100ms..200ms --find 50% --repeat 1 --duration 2", code=4)
    assert len(runs) == 2
    for run in runs:
        ratio, _ = run.measure("throughput", "during/before")
        assert_printed(rf"^{run.label.removeprefix('limit_')}: throughput x([\d.]+)", output, ratio)


def test_resume_refuses_a_sweep_whose_version_had_other_defaults(record, tmp_path):
    unpack(FIXTURES / "overload.tar.zst", tmp_path / "bundle").rename(tmp_path / "results")
    output, _ = record("sweep --resume --force --dry-run", code=2)
    assert "Laggard 0.1.0 began sweep" in output and "finish this one with that version" in output
