"""No verdict of a recording in this repository contradicts its raw rows."""

import json
import runpy
import subprocess
import sys

import pytest
from conftest import FIXTURES, WORKSPACE, unpack

import laggard

CHECKER = WORKSPACE / "tests" / "support" / "check_verdicts.py"
BUNDLES = [*sorted(FIXTURES.glob("*.tar.zst")), *FIXTURES.glob("sweeps/*.tar.zst"), *WORKSPACE.glob("notebooks/data/*.tar.zst")]


@pytest.mark.parametrize("bundle", BUNDLES, ids=lambda bundle: f"{bundle.parent.name}/{bundle.name}")
def test_verdicts_agree_with_their_rows(bundle, analyzer, tmp_path):
    subprocess.run([sys.executable, CHECKER, analyzer, unpack(bundle, tmp_path)], check=True)


def worse(value, text=""):
    return {"answer": "worse", "value": value, "at_least": False, "text": text}


@pytest.mark.parametrize(
    ("label", "headline", "findings", "expected"),
    [
        ("replaced", "", {"leaderless": worse(3000)}, "in the time without a leader"),
        ("link", "", {"longest_gap": worse(3000)}, "in the time without a write"),
        ("moved", "", {"recovery": worse(0)}, "their requests stay slow"),
        ("link", "", {"recovery": worse(1500)}, "their requests were normal"),
        ("moved", "No harm was found", {}, "the requests got slower"),
        ("fills", "No harm was found", {}, "requests failed"),
        ("link", "", {"not_ok_share_after": worse(0.1)}, "failures are placed in a phase that had none"),
        ("link", "", {"response_p99": worse(900)}, "slow requests are placed in a phase that had none"),
        ("rejoined", "", {"leader_changes": {"value": 0}}, "no election is reported"),
        ("job", "", {}, "several active copies"),
    ],
)
def test_checker_rejects_false_verdicts(label, headline, findings, expected, tmp_path):
    checker = runpy.run_path(str(CHECKER))
    (folder,) = unpack(FIXTURES / "cases.tar.zst", tmp_path).glob(f"*_{label}")
    found = checker["contradictions"](checker["read_run"](folder), checker["Verdict"](headline, findings))
    assert expected in "; ".join(found)


@pytest.mark.parametrize(("label", "expected"), [("members", "one member"), ("kinds", "one kind")])
def test_checker_rejects_a_verdict_that_pools_unequal_clients(label, expected, tmp_path):
    checker = runpy.run_path(str(CHECKER))
    (folder,) = unpack(FIXTURES / "clients.tar.zst", tmp_path).glob(f"2*_{label}")
    pooled = checker["Verdict"]("With a fault on a follower (etcd1), the slowest 1 % of puts and gets took longer.", {})
    assert expected in "; ".join(checker["contradictions"](checker["read_run"](folder), pooled))


def test_disturbed_run_is_named():
    runs = laggard.open(FIXTURES / "neighbours.tar.zst", pattern="all-cpus-during")
    assert "Other programs used 1.3 of 2 CPUs" in runs.verdict().to_pandas()["headline"][0]
    assert "other programs used 1.3 of 2 CPUs" in str(runs.summary())


@pytest.mark.parametrize("bundle", BUNDLES, ids=lambda bundle: f"{bundle.parent.name}/{bundle.name}")
def test_quantities_are_those_of_the_command_line(bundle, analyze):
    """Law 3. tests/analyze/one_value.rs compares these findings with all other commands."""
    expected = json.loads(analyze("verdict", "--findings", "--dir", bundle, "--format", "json"))
    found = laggard.open(bundle).findings().to_arrow().to_pylist()
    assert len(found) == len(expected) > 0
    for row, expected_row in zip(found, expected, strict=True):
        numbers = {name: pytest.approx(cell, rel=1e-12) for name, cell in expected_row.items() if isinstance(cell, float)}
        assert row == expected_row | numbers
