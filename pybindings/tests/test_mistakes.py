"""Ordinary mistakes: each one works, or gets a next step that works. INSTA_UPDATE=always rewrites the snapshot."""

import functools
import json
import os
import shutil
import subprocess
import warnings
from pathlib import Path

import pytest
from conftest import WORKSPACE, unpack

import laggard

RESULTS = "etcd_bench_results"
NAME = "20261229_103148_loss5_mid"
RUN = f"{RESULTS}/{NAME}"
RECORD = "recorder run --cluster sandbox"
# One recording follows all advice about the recorder's options.
RECORD_AS_ADVISED = (
    f"{RECORD} x --fault delay --value 100ms --concurrency 10 --mix put=1,get=4 "
    "--at 0 --duration 2 --rate 50 --warm-up 0 --dir new"
)

# Each mistake, and the command that its message leads to; None if it works as it is.
MISTAKES = [
    ("analyze sumary", "analyze summary"),
    (f"analyze summary {RESULTS}", None),
    (f"analyze verdict {RUN}", None),
    ("analyze plot loss5_mid", None),
    (f"cd {RESULTS} && analyze list", f"cd {RESULTS} && analyze list --dir ."),
    (f"cd {RESULTS} && analyze summary --pattern *loss*", None),
    ("touch loss.png && analyze summary --pattern loss*", "analyze summary --pattern 'loss*'"),
    (f"analyze summary --dir {RESULTS}/*_mid", None),
    (f"analyze summary --pattern {NAME}", None),
    ("analyze summary --pattern loss5_mid,loss20_mid", "analyze summary --pattern loss5_mid --pattern loss20_mid"),
    ("analyze summary --pattern 'loss[0-9]+_mid'", "analyze summary --pattern 'loss*'"),
    ("analyze summary --dir .", f"analyze summary --dir ./{RESULTS}"),
    ("analyze summary --dir etcd_bench_result", f"analyze summary --dir {RESULTS}"),
    (f"analyze summary --dir {RUN}/operations.parquet", f"analyze summary --dir {RUN}"),
    ("analyze summary --sweep follower", "analyze summary --sweep 20261229_103126_follower"),
    ("analyze summary --json", None),
    ("analyze summary -o out.csv && cat out.csv", None),
    ("analyze plot --format png", "analyze plot loss5_mid --output FILE.png"),
    ("analyze plot --kind histogram", None),
    ('analyze summary --where "member = etcd1"', "analyze summary --where \"member = 'etcd1'\""),
    ("analyze gate 'p99 < 50ms'", None),
    ("analyze gate --rule 'error_rate < 1'", None),
    ("analyze compare loss5_mid loss20mid", "analyze compare loss5_mid loss20_mid"),
    ("analyze query 'select avg(latency) from operations'", "analyze query 'select avg(response_ms) from operations'"),
    (f"{RECORD} x --fault delay --value 20", RECORD_AS_ADVISED),
    (f"{RECORD} x --fault latency", RECORD_AS_ADVISED),
    (RECORD, RECORD_AS_ADVISED),
    (f"{RECORD} x --delay 20ms", RECORD_AS_ADVISED),
    (f"{RECORD} x --clients 10", RECORD_AS_ADVISED),
    (f"{RECORD} x --fault delay --value 20ms --at 60 --duration 30", RECORD_AS_ADVISED),
    (f"{RECORD} x --mix put:1,get:4", RECORD_AS_ADVISED),
    ("recorder sweep quick --dry-run --cluster sandbox 2>/dev/null | grep -o -m1 baseline", None),
    (f">>> laggard.open('{RESULTS}/*loss*')", f">>> laggard.open('{RESULTS}', pattern='*loss*')"),
    (">>> bool(runs.gate('p99<1ms'))", None),
    (">>> runs.summary()['response_due_p99_ms']", ">>> runs.summary().to_pandas()['response_due_p99_ms']"),
    (">>> runs.summary().to_csv('a.csv')", ">>> runs.summary().to_pandas().to_csv('a.csv')"),
    (">>> runs.operations(['latency_ms'])", ">>> runs.operations(['response_ms'])"),
    (">>> runs.filter(fault='loss')", ">>> runs.filter(fault_kind='loss')"),
    (">>> runs.delta(pattern='loss*')", f">>> laggard.open('{RESULTS}', pattern='loss*').delta()"),
    (">>> runs.plot('latency.png')", ">>> runs.plot('latency').save('latency.png')"),
]


@pytest.fixture
def home(tmp_path, monkeypatch, analyzer):
    """A working folder with a sweep of six runs."""
    recorded = unpack(WORKSPACE / "tests/fixtures/studies/three-sweeps.tar.zst", tmp_path / "all")
    results = tmp_path / "home" / RESULTS
    (results / "sweeps").mkdir(parents=True)
    for run in recorded.glob("*_loss*_mid"):
        run.rename(results / run.name)
    plan = json.loads((recorded / "sweeps/20261229_103126_follower.json").read_text())
    plan["runs"] = [run for run in plan["runs"] if run["spec"]["label"] in ("loss5_mid", "loss20_mid")]
    (results / f"sweeps/{plan['id']}.json").write_text(json.dumps(plan))
    monkeypatch.chdir(results.parent)
    monkeypatch.setenv("PATH", str(analyzer.parent), prepend=os.pathsep)


def attempt(command):
    """Returns whether a command worked, and its messages with the start of its output."""
    if command.startswith(">>> "):
        try:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore")
                return True, f"{eval(command[4:], {'laggard': laggard, 'runs': laggard.open()})}\n"
        except (laggard.LaggardError, TypeError, AttributeError) as error:
            return False, f"{type(error).__name__}: {error}\n"
    ran = subprocess.run(["bash", "-c", command], capture_output=True, text=True)
    lines = [line[:60].rstrip() for line in ran.stdout.splitlines()[:1]] + ran.stderr.splitlines()
    return ran.returncode in (0, 4), "".join(f"{line}\n" for line in lines if line)


@pytest.mark.live
def test_each_mistake_works_or_gets_a_next_step_that_works(home):
    follow = functools.cache(attempt)
    transcript = []
    for mistake, next_step in MISTAKES:
        has_worked, output = attempt(mistake)
        assert has_worked == (next_step is None), f"{mistake}\n{output}"
        assert has_worked or follow(next_step)[0], f"{output}{next_step}\n{follow(next_step)[1]}"
        transcript.append(f"{mistake}\n{output}")
    snapshot = Path(__file__).with_name("mistakes.snap")
    if os.environ.get("INSTA_UPDATE") == "always":
        snapshot.write_text("\n".join(transcript))
    assert "\n".join(transcript) == snapshot.read_text()


def test_arguments_select_the_same_runs_as_options(home, analyze):
    def summary(*args):
        return [{**row, "source": None} for row in json.loads(analyze("summary", "--json", *args))]

    expected = summary("--pattern", "loss5_mid")
    everything = summary()
    folders = sorted(Path(RESULTS).glob("*_loss5_mid"))
    analyze("bundle", "loss5_mid", "--no-report", "-o", "five.tar.zst")
    for args in [
        ["loss5*"],
        ["latest", "loss5_mid"],
        folders,
        ["--dir", *folders],
        [folder.name for folder in folders],
        ["five.tar.zst"],
        [RESULTS, "five.tar.zst", "loss5_mid"],
        [f"five.tar.zst:{folders[0].name}", *folders[1:]],
    ]:
        assert summary(*args) == expected, args
    assert summary(*Path(RESULTS).iterdir()) == everything

    Path("other").mkdir()
    moved = shutil.move(RUN, "other")
    assert not attempt("analyze gate 'p50 < 5s'")[0]
    for args in [["other", RESULTS], [RESULTS, moved], ["--dir", RESULTS, "other"]]:
        assert summary(*args) == everything, args
        assert "6 verdicts, all pass" in analyze("gate", "p50 < 5s", *args)
    assert not attempt(f"analyze summary {moved} loss20_mid")[0]
