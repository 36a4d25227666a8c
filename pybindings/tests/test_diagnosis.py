"""`laggard.diagnose` gives what `analyze diagnose` prints."""

import json
from pathlib import Path

import pytest

import laggard

INCIDENT = Path(__file__).resolve().parents[2] / "tests" / "fixtures" / "incidents" / "kubectl-defrag"


def test_diagnosis_equals_the_command_line(analyze):
    diagnosis = laggard.diagnose(INCIDENT)
    assert diagnosis.findings == json.loads(analyze("diagnose", INCIDENT, "--format", "json"))
    assert repr(diagnosis) == analyze("diagnose", INCIDENT)
    assert (diagnosis.findings[0]["member"], diagnosis.findings[0]["cause"]) == ("store-0", "defragmentation")
    assert diagnosis.svg in diagnosis.html and diagnosis.svg in diagnosis._repr_html_()
    assert laggard.diagnose([str(INCIDENT)]) == diagnosis


def test_input_without_etcd_raises(tmp_path):
    with pytest.raises(laggard.errors.ArgumentError, match="no etcd logs or metrics"):
        laggard.diagnose(tmp_path)
    with pytest.raises(laggard.errors.ArgumentError, match="missing"):
        laggard.diagnose(tmp_path / "missing")
