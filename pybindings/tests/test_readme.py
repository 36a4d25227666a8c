"""The README's sweep, plot and Python lines work as typed, with the programs that pip installed."""

import os
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pandas
import pytest
from conftest import run_notebook

README = (Path(__file__).resolve().parents[2] / "README.md").read_text(encoding="utf-8")
LOSSES = [f"loss{percent}_mid" for percent in (5, 10, 20, 30, 40, 50)]


def type_line(start, more=""):
    """Runs the README's first command that begins with `start`."""
    line = re.search(rf"^    ({start}[^#\n]*)", README, re.MULTILINE)[1]
    finished = subprocess.run(f"{line} {more}", shell=True, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert finished.returncode == 0, finished.stderr
    return finished


def find_row(summary, series, level):
    """Returns the cells of a level in the table of a series."""
    table = summary.split(f"\n{series}: ")[1]
    return re.split("  +", re.search(rf"^{level}(?:, leader changed)? +(.*)", table, re.MULTILINE)[1])


@pytest.mark.live
def test_readme_lines_work_as_typed(tmp_path, monkeypatch):
    programs = Path(sys.executable).parent
    assert (programs / "recorder").exists() and (programs / "analyze").exists()
    monkeypatch.setenv("PATH", str(programs), prepend=os.pathsep)
    monkeypatch.setenv("DOCKER_HOST", "unix:///nonexistent/docker.sock")
    monkeypatch.chdir(tmp_path)

    output = type_line("recorder sweep", "--duration 3").stderr
    assert output.index("--preset slow-follower") < output.index("[ 1/30]")
    assert "next: analyze plot --kind overview --sweep " in output

    plot = type_line("analyze plot").stdout.strip()
    assert plot == "etcd_bench_results/plots/throughput_latest_loss_mid.svg"
    texts = {text.strip() for text in ElementTree.parse(plot).getroot().itertext()}
    assert {*LOSSES, "p99", "median", "throughput"} <= texts

    names = {}
    exec(re.search(r"```python\n(.*?)```", README, re.DOTALL)[1], names)
    assert sorted(names["runs"].labels) == sorted(LOSSES)

    # The sweep's table against pandas on the recorded rows.
    (run,) = Path("etcd_bench_results").glob("*_delay100_mid")
    fault = pandas.read_parquet(run / "faults.parquet").iloc[0]
    operations = pandas.read_parquet(run / "operations.parquet").query("outcome == 'ok'")
    during = operations[operations.intended_ns.between(fault.applied_ns, fault.cleared_ns)]
    median_ms = float(find_row(output, "delay*_mid", "100 ms")[0].split()[0])
    assert median_ms == pytest.approx((during.end_ns - during.intended_ns).median() / 1e6, rel=0.1)
    assert median_ms >= 100

    summary = subprocess.check_output(["analyze", "verdict", "--by", "sweep"], text=True)
    for series, level in [("delay*_mid", "100 ms"), ("delay*_full", "100 ms"), ("loss*_mid", "50 %"), ("loss*_mid", "none")]:
        assert find_row(output, series, level) == find_row(summary, series, level)

    run_notebook("1_quick_start.ipynb", tmp_path / "etcd_bench_results")

    for command in re.findall(r"analyze .*", output.split("next: ")[1]):
        subprocess.run(f"{command} --pattern delay100_mid", shell=True, check=True, capture_output=True)
