"""What else a results folder holds, and how results are selected or written, changes no number and hides nothing.

LAGGARD_SEED chooses other folders.
"""

import functools
import html
import io
import itertools
import json
import os
import random
import re
import shlex
import shutil
import subprocess
from typing import NamedTuple

import pandas as pd
import pytest
from conftest import FIXTURES
from used_folder import EARLIER_SWEEP, SWEEP, Builder, edit, external

import laggard

SEED = int(os.environ.get("LAGGARD_SEED", "1"))
RULES = 'of = "label"\n[[rule]]\nrule = "p99 <= 100ms"\n[[rule]]\nrule = "during.p50 <= 3 * baseline"\n'
PER_RUN = ["list", "summary", "throughput", "cdf", "samples --metric cpu_cores", "detection", "check", "query 'SELECT * FROM faults'"]
WITH_REFERENCES = ["delta", "severity", "placement", "causes", "verdict", "verdict --findings", "verdict --overview", "gate rules.toml"]
ACROSS_EXPERIMENTS = ["etcd", "app", "severity --crossings"]
TABLES = [*PER_RUN, *WITH_REFERENCES, *ACROSS_EXPERIMENTS, "recovery", "summary --by label"]
KINDS = ["throughput", "latency", "cdf", "delta", "phases", "recovery", "severity", "placement", "timeouts", "app-severity", "settings"]
KINDS += ["requests", "histogram", "overview"]
PLOTS = ["plot", *(f"plot --kind {kind}" for kind in KINDS)]
KINDS_PER_RUN = ["members", "app"]
TESTED_SEPARATELY = {"plot", "report", "compare", "bundle", "import"}
WITHOUT_A_FOLDER = {"diagnose", "columns", "diagram"}
# These grow by what tells an experiment from the unrelated ones.
NAMES = {"experiment", "subject", "curve", "setting"}
LABELS = re.compile(r"\b(baseline|slow|lossy|lasting|null_mid|newer|keys1\d|app\d)\b")


class Output(NamedTuple):
    code: int
    text: str
    stderr: str

    @property
    def warnings(self):
        return re.findall(r"^warning: (.*)", self.stderr, re.MULTILINE)


def words(text):
    """The text of a table, a picture or a page, without its line breaks."""
    return " ".join(html.unescape(re.sub(r"<(desc|title).*?</\1>|</?[a-z][^>]*>", " ", text, flags=re.DOTALL)).split())


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    root = tmp_path_factory.mktemp("folders")
    (root / "rules.toml").write_text(RULES)
    return root


@pytest.fixture(scope="module")
def builder(root):
    """Writes a study as `sweep` and as `loose` runs, and both again with clutter."""
    builder = Builder(root / "sources", random.Random(SEED))
    builder.join_sweep(builder.study(root / "sweep"), SWEEP)
    builder.study(root / "loose")
    for name in ["sweep", "loose"]:
        builder.clutter(shutil.copytree(root / name, root / f"used_{name}"))
    return builder


@pytest.fixture(scope="module")
def run(analyzer, root, builder):
    def run(command, folder, output=None):
        args = [analyzer, *shlex.split(command), "--dir", folder, *(["--output", output] if output else [])]
        done = subprocess.run(args, cwd=root, capture_output=True, encoding="utf-8", check=False)
        is_text_file = output and not output.endswith((".parquet", ".zst"))
        return Output(done.returncode, (root / output).read_text("utf-8") if is_text_file else done.stdout, done.stderr)

    return run


@pytest.fixture(scope="module")
def cached(run):
    @functools.cache
    def cached(*args):
        output = run(*args)
        assert output.code in (0, 4, 5), output.stderr
        return output

    return cached


@pytest.fixture(scope="module")
def rows(cached):
    return lambda command, folder: json.loads(cached(f"{command} --format json", folder).text)


def assert_contained(part, whole, ignored):
    assert part
    # Which settings are appended depends on the selected runs, and a row keeps each of them.
    assert set(part[0]) <= set(whole[0])
    columns = [column for column in part[0] if not ignored(column)]
    present = {tuple(row[column] for column in columns) for row in whole}
    for row in part:
        assert tuple(row[column] for column in columns) in present, row


def test_every_command_and_plot_is_covered(analyze):
    commands = re.findall(r"^  ([a-z]+)  ", analyze("--help"), re.MULTILINE)
    assert set(commands) == {table.split()[0] for table in TABLES} | TESTED_SEPARATELY | WITHOUT_A_FOLDER
    kinds = analyze("plot", "--help").split("--kind <KIND>")[1].split("--scale")[0]
    assert set(re.findall(r"- ([a-z-]+):", kinds)) == {*KINDS, *KINDS_PER_RUN}


@pytest.mark.parametrize("command", TABLES)
def test_formats_have_the_same_numbers_and_warnings(cached, rows, root, command):
    text = cached(command, "sweep")
    others = [cached(f"{command} --format {name}", "sweep") for name in ["json", "csv"]]
    others.append(cached(f"{command} --format parquet", "sweep", "table.parquet"))
    assert set(cached("list", "sweep").warnings) <= set(text.warnings)
    assert any("other programs used" in warning for warning in text.warnings)
    assert all(other.warnings == text.warnings and other.code == text.code for other in others)
    assert all(warning in words(text.text) for warning in text.warnings)
    numbers = pd.read_parquet(root / "table.parquet").select_dtypes("number").astype(float)
    for frame in [pd.DataFrame(rows(command, "sweep")), pd.read_csv(io.StringIO(others[1].text))]:
        pd.testing.assert_frame_equal(frame[numbers.columns].astype(float), numbers)


@pytest.mark.parametrize("command", [*PLOTS, "report"])
def test_pictures_and_pages_carry_their_warnings(cached, command):
    output = cached(command, "sweep", "out.html" if command == "report" else "out.svg")
    assert set(cached("list", "sweep").warnings) <= set(output.warnings)
    if command == "report":
        assert all(warning in words(output.text) for warning in output.warnings)
        return
    # The disturbed run is a baseline, and these kinds do not draw it.
    is_drawn = not command.endswith(("timeouts", "app-severity", "settings"))
    (disturbance,) = (warning for warning in output.warnings if "other programs used" in warning)
    assert words(output.text).count(disturbance) == is_drawn
    if not command.endswith(("app-severity", "settings")):
        assert words(output.text).count("different loads") == words(output.text).count("different machines") == 1
    assert "skipped" not in words(output.text)


@pytest.mark.parametrize("kind", KINDS_PER_RUN)
def test_picture_of_one_run_has_only_its_warnings(builder, run, tmp_path, kind):
    first, _ = builder.add(tmp_path, "app", builder.other("cases", "gateway") * 2)
    edit(first, {"generator.client_saturated": "it was busy"})
    paths = sorted(run(f"plot --kind {kind}", tmp_path).text.splitlines())
    assert ["it was busy" in words((tmp_path / path).read_text("utf-8")) for path in paths] == [True, False]


@pytest.mark.parametrize("method", ["summary", "delta", "verdict", "plot"])
def test_python_raises_the_same_warnings(cached, root, method):
    with pytest.warns(laggard.LaggardWarning) as raised:
        getattr(laggard.open(root / "sweep"), method)()
    assert [str(warning.message) for warning in raised] == cached(f"{method} --format json", "sweep").warnings


# The bins of the latency plot, and the axis of the plot of settings, depend on the selection.
@pytest.mark.parametrize("command", [*TABLES, *(plot for plot in PLOTS[1:] if not plot.endswith(("latency", "settings")))])
def test_other_runs_change_no_row(rows, command):
    for folder in ["sweep"] if command in PER_RUN else ["sweep", "loose"]:
        assert_contained(rows(command, folder), rows(command, f"used_{folder}"), lambda name, f=folder: name == "curve" or (f == "loose" and name in NAMES))


@pytest.mark.parametrize("command", [*(table for table in TABLES if table not in PER_RUN), *PLOTS])
def test_other_runs_hide_no_experiment(cached, command):
    file = ["out.svg"] if command in PLOTS else []
    clean, used = (words(cached(command, folder, *file).text) for folder in ["sweep", "used_sweep"])
    # The warning about loads names selected runs, whether or not they are shown.
    clean, used = (re.sub(r"ops/s in \w+(, \w+| and \w+)*", "", text) for text in [clean, used])
    assert set(LABELS.findall(clean)) <= set(LABELS.findall(used))
    if re.search(r"\blossy\b", clean):
        assert used.count(SWEEP) > clean.count(SWEEP), "the sweeps must be told apart"


@pytest.mark.parametrize("command", [*TABLES, *PLOTS])
def test_selecting_a_sweep_gives_its_rows(rows, command):
    assert rows(f"{command} --sweep latest", "used_sweep") == rows(command, "sweep")


@pytest.mark.parametrize("command", [table for table in TABLES if table not in ACROSS_EXPERIMENTS])
def test_selecting_labels_is_filtering(cached, rows, command):
    narrower = f"{command} --pattern lossy --pattern lasting"
    assert_contained(rows(narrower, "sweep"), rows(command, "sweep"), lambda name: False)
    is_warned = any("_baseline: other programs" in warning for warning in cached(f"{narrower} --format json", "sweep").warnings)
    assert is_warned == (command in WITH_REFERENCES)


@pytest.fixture(scope="module")
def decided(root, builder):
    """Copies the loose runs as `removed`, without a baseline and a repeat, and as `decided`, which excludes these."""
    names = [min(root.glob(f"loose/2*_{label}")).name for label in ["baseline", "slow"]]
    shutil.copytree(root / "loose", root / "removed", ignore=shutil.ignore_patterns(*names))
    shutil.copytree(root / "loose", root / "decided")
    (root / "decided/study.toml").write_text("[exclude]\n" + "".join(f"{name} = 'a backup ran'\n" for name in names))
    return f"excluded {', '.join(sorted(names))}: a backup ran"


@pytest.mark.parametrize("command", [*TABLES, *PLOTS])
def test_excluded_runs_change_no_row_and_are_named(cached, rows, decided, command):
    assert rows(command, "decided") == rows(command, "removed")
    assert decided in cached(f"{command} --format json", "decided").stderr
    assert command in PLOTS or decided in words(cached(command, "decided").text)


@pytest.mark.parametrize("command", ["summary", "cdf", "throughput", "delta", "samples --metric cpu_cores"])
def test_selecting_is_filtering_in_a_window(rows, command):
    cut = f"{command} --from 1.5 --to 7"
    assert rows(cut, "sweep") != rows(command, "sweep")
    assert_contained(rows(f"{cut} --pattern lossy --pattern lasting", "sweep"), rows(cut, "sweep"), lambda name: False)
    assert rows(f"{cut} --sweep latest", "used_sweep") == rows(cut, "sweep")


def test_pdflatex_compiles_every_table(run, root, builder, tmp_path):
    folder = shutil.copytree(root / "sweep", root / "named")
    name = r"[50% of a_b & #1] {x} $y$ ^~ <|> \stop"
    (folder / "study.toml").write_text(f"note = '{name}'\n[names]\nslow = '{name}'\n")
    commands = [*TABLES, "verdict --by sweep", "plot --kind cdf", "compare slow lossy", "query 'SELECT * FROM events'"]
    for index, command in enumerate(commands):
        assert r"\toprule" in run(f"{command} --format latex", folder, str(tmp_path / f"{index}.tex")).text, command
    assert r"[50\% of a\_b \& \#1]" in run("delta --format latex", folder).text.split("footnotesize")[0]
    tables = "".join(rf"\begin{{table}}\input{{{index}}}\end{{table}}\clearpage" for index in range(len(commands)))
    (tmp_path / "paper.tex").write_text(rf"\documentclass{{article}}\usepackage{{booktabs,graphicx}}\begin{{document}}{tables}\end{{document}}")
    if not shutil.which("pdflatex") and not os.environ.get("LAGGARD_REQUIRE_ALL"):
        pytest.skip("pdflatex is not installed")
    done = subprocess.run(["pdflatex", "-interaction=nonstopmode", "paper.tex"], cwd=tmp_path, capture_output=True, check=False)
    assert done.returncode == 0, re.findall(rb"^!.*\n.*\n.*", done.stdout, re.MULTILINE)
    assert all(float(excess) < 60 for excess in re.findall(rb"Overfull \\hbox \(([\d.]+)pt", done.stdout)), "a table runs off the page"


def test_compare_is_symmetric(cached, rows, root):
    # The last run has no baselines, so only the other side knows the normal variation.
    runs = [path.relative_to(root).as_posix() for label in ["slow", "lossy"] for path in sorted(root.glob(f"sweep/*_{label}"))]
    runs.append(max(root.glob("used_loose/2*_lossy")).relative_to(root).as_posix())
    pairs = itertools.combinations(runs[1:], 2)
    for a, b in [*pairs, ("sweep", "used_loose")]:
        forth, back = (
            {(row[f"experiment_{side}"], row["metric"]): row for row in rows(f"{command} --wide", "sweep")}
            for command, side in [(f"compare '{a}' '{b}'", "a"), (f"compare '{b}' '{a}'", "b")]
        )
        assert forth and forth.keys() == back.keys()
        for key, row in forth.items():
            assert (row["effect_agreement"], row["effect_a"]) == (back[key]["effect_agreement"], back[key]["effect_b"])
            assert row["value_a"] == back[key]["value_b"]
            assert row["answer"] == {"worse": "better", "better": "worse"}.get(back[key]["answer"], back[key]["answer"])
    for command in ["compare 'sweep' 'used_loose'", "compare 'used_loose' 'sweep'"]:
        [left_out] = [warning for warning in cached(f"{command} --format json", "sweep").warnings if "not compared" in warning]
        assert left_out.startswith("only in used_loose") and "lossy (cluster staging0:2379" in left_out and f"slow (sweep {EARLIER_SWEEP})" in left_out


def move(run, name):
    (run.parent / name).parent.mkdir(parents=True, exist_ok=True)
    return run.rename(run.parent / name)


MISHAPS = {
    "suffix": (4, lambda run: move(run, f"{run.name}_old")),
    "any name": (4, lambda run: move(run, "bad disk")),
    "subfolder": (5, lambda run: move(run, f"archive/{run.name}")),
    "excluded": (0, lambda run: move(run, f"excluded/{run.name}")),
    "unpacked bundle": (5, lambda run: move(run, f"bundle/etcd_bench_results/{run.name}")),
    "same name as another": (5, lambda run: move(run, f"{min(run.parent.glob('2*')).name} (2)")),
    "failed": (5, lambda run: edit(run, {"status": {"state": "failed", "reason": "no space"}})),
    "unfinished": (5, lambda run: edit(run, {"status": {"state": "running"}})),
    "no manifest": (1, lambda run: (run / "manifest.json").unlink()),
    "no manifest, renamed": (5, lambda run: (move(run, "slow one") / "manifest.json").unlink()),
    "truncated": (1, lambda run: (run / "operations.parquet").write_bytes(b"PAR1")),
}


@pytest.mark.parametrize("is_sweep", [False, True])
@pytest.mark.parametrize("mishap", MISHAPS)
def test_gate_never_passes_because_a_run_is_left_out(builder, run, tmp_path, mishap, is_sweep):
    runs = builder.add(tmp_path, "slow", builder.pick("delay5_mid") + builder.pick("delay50_mid"))
    gate = "gate --pattern slow --rule 'during.p50 <= 50ms'"
    if is_sweep:
        builder.join_sweep(runs, SWEEP)
        gate += " --sweep latest"
    assert run(gate, runs[0]).code == 0
    before = set(tmp_path.iterdir())
    code, happen = MISHAPS[mishap]
    happen(runs[1])
    judged = run(gate, tmp_path)
    assert judged.code == code
    assert code != 0 or f"excluded {runs[1].name}" in words(judged.text)
    [folder] = set(tmp_path.iterdir()) - before or [runs[1]]
    for command in random.Random(f"{SEED}{mishap}{is_sweep}").sample(TABLES[1:] + PLOTS, 3):
        assert folder.name in run(command, tmp_path).stderr, command


def test_gate_does_not_pass_without_a_baseline_that_was_moved(builder, run, tmp_path):
    [lasting] = builder.add(tmp_path, "lasting", builder.pick("delay1_full"))
    baseline, _ = builder.add(tmp_path, "baseline", builder.pick("baseline", 2))
    gate = "gate --pattern lasting --rule 'during.p50 <= 100 * baseline'"
    assert run(gate, tmp_path).code == 0
    move(baseline, f"old/{baseline.name}")
    for folder in [tmp_path, lasting]:
        assert run(gate, folder).code == 5
        assert baseline.name in run("delta --pattern lasting", folder).stderr


def test_label_of_a_renamed_folder_still_selects_it(builder, run, tmp_path):
    builder.add(tmp_path, "delay5", builder.pick("delay5_mid"))
    [slow] = builder.add(tmp_path, "test", builder.pick("delay50_mid"))
    slow = move(slow, slow.name.replace("test", "delay50"))
    (tmp_path / "rules.toml").write_text('[[rule]]\nrule = "during.p50 <= 50ms"\nruns = "delay*"')
    gate = f"gate '{tmp_path / 'rules.toml'}' --pattern 'delay*'"
    assert [run(command, tmp_path).code for command in [gate, "compare delay5 delay50"]] == [4, 0]
    edit(slow, {"status": {"state": "running"}})
    assert run(gate, tmp_path).code == 5


@pytest.mark.parametrize("damage", [MISHAPS["unfinished"][1], lambda run: (run / "operations.parquet").unlink()])
def test_complete_copy_is_preferred(builder, run, tmp_path, damage):
    [original] = builder.add(tmp_path, "slow", builder.pick("delay5_mid"))
    shutil.copytree(original, tmp_path / f"{original.name} 2")
    damage(original)
    assert run("gate --rule 'p50 <= 1s'", tmp_path).text.startswith("pass: 1 verdict")


def test_latest_sweep_in_a_subfolder_is_not_replaced_by_an_older_one(builder, run, tmp_path):
    builder.join_sweep(builder.add(tmp_path, "slow", builder.pick("delay5_mid")), EARLIER_SWEEP)
    gate = "gate --sweep latest --rule 'p50 <= 1s'"
    (tmp_path / "sweeps/19700101_000000_damaged.json").write_text("{")
    assert run(gate, tmp_path).code == 0
    builder.join_sweep(builder.add(tmp_path / "new", "slow", builder.pick("delay5_mid")), SWEEP)
    refused = run(gate, tmp_path)
    assert refused.code == 3 and "in the subfolder" in refused.stderr


def test_incomplete_sweep_gets_advice_that_works(builder, run, tmp_path):
    for sweep, label in [(EARLIER_SWEEP, "old"), (SWEEP, "new")]:
        builder.join_sweep(builder.add(tmp_path, label, builder.pick("delay5_mid", 2)), sweep)
    gate = "gate --rule 'p50 <= 1s'"
    stale = run(f"{gate} --sweep latest --pattern old", tmp_path)
    assert stale.code == 3 and f"matches in sweep {EARLIER_SWEEP}" in stale.stderr

    shutil.rmtree(min(tmp_path.glob("*_old")))
    advice = f"sweep {EARLIER_SWEEP} is missing 1 run; its plan was recorded again as {SWEEP}; select that with --sweep"
    for command in TABLES + PLOTS:
        assert advice in run(command, tmp_path).warnings, command
    assert [run(command, tmp_path).code for command in [gate, f"{gate} --sweep {SWEEP}"]] == [5, 0]

    shutil.rmtree(min(tmp_path.glob("*_new")))
    # The plan is of a release whose sweeps cannot be resumed.
    assert f"sweep {SWEEP} is missing 1 run; record it again" in run(f"{gate} --sweep latest", tmp_path).stderr
    shutil.rmtree(min(tmp_path.glob("*_new")))
    assert run(f"{gate} --sweep latest", tmp_path).code == 3


def test_older_folder_is_named_until_it_is_imported(analyze, builder, run, tmp_path):
    builder.add(tmp_path, "slow", builder.pick("delay5_mid"))
    source = next(FIXTURES.glob("older_runs/*loss20_mid"))
    shutil.copytree(source, tmp_path / source.name)
    before = run("gate --rule 'p50 <= 10s'", tmp_path)
    assert before.code == 5
    analyze(*shlex.split(re.search("`analyze (import .*?)`", before.stderr)[1]))
    after = run("delta", tmp_path)
    assert after.code == 0 and "left out" not in after.stderr and "the time of the fault is unknown" in after.stderr


def test_experiments_are_named_by_what_differs(builder, rows, tmp_path):
    for label, source, changes in [
        ("fault", "delay5_mid", {}),
        ("fault", "delay50_mid", {}),
        ("host", "delay20_mid", external("a")),
        ("host", "delay5_mid", external("a")),
        ("host", "delay5_mid", external("b")),
        ("rate", "delay5_mid", {"spec.workload.rate_per_s": 100}),
        ("rate", "delay5_mid", {"spec.workload.rate_per_s": 300}),
        ("tunnel", "delay5_mid", external("a", 1)),
        ("tunnel", "delay5_mid", external("a", 5)),
    ]:
        builder.add(tmp_path, label, builder.pick(source), changes)
    expected = {"fault (delay 5ms)", "fault (delay 50ms)", "host (delay 20ms)"}
    expected |= {"host (delay 5ms, cluster a0:2379)", "host (delay 5ms, cluster b0:2379)"}
    expected |= {"rate (rate 100/s)", "rate (rate 300/s)", "tunnel (member 1)", "tunnel (member 5)"}
    for command in ["delta", "verdict", "recovery", "summary --by label", "gate rules.toml", "plot --kind phases"]:
        assert {row["experiment"] for row in rows(command, tmp_path)} == expected, command


def test_bundle_of_a_used_folder_has_each_run_once(cached, rows):
    cached("bundle --sweep latest --no-report", "used_sweep", "study.tar.zst")
    assert rows("list", "study.tar.zst") == rows("list", "sweep")


@pytest.mark.parametrize("mishap", ["failed", "unfinished"])
def test_bundle_knows_its_incomplete_runs(builder, run, tmp_path, mishap):
    folder, bundle = tmp_path / "results", tmp_path / "all.tar.zst"
    _, bad = builder.add(folder, "slow", builder.pick("delay5_mid", 2))
    MISHAPS[mishap][1](bad)
    assert run("bundle --no-report", folder, str(bundle)).code == 0
    tables = []
    for path in [folder, bundle]:
        with pytest.warns(match=bad.name):
            gate = laggard.open(path).gate("during.p50 <= 50ms")
        assert gate.verdict == "cannot tell"
        tables.append(gate.to_pandas())
    pd.testing.assert_frame_equal(*tables)


def test_files_stay_in_the_results_folder(analyzer, builder, tmp_path):
    [run] = builder.add(tmp_path, "slow", builder.pick("delay5_mid"))
    for cwd, path in [(tmp_path, run.name), (run, ".")]:
        printed = subprocess.check_output([analyzer, "plot", "--dir", path], cwd=cwd, text=True)
        assert (cwd / printed.strip()).resolve().parent == tmp_path.resolve() / "plots"


def test_warning_appears_once_where_both_streams_meet(analyzer, builder, root):
    printed = subprocess.check_output([analyzer, "list", "--dir", root / "sweep"], stderr=subprocess.STDOUT, text=True)
    assert printed.count("_baseline: other programs") == 1


def test_only_a_passed_gate_is_true(builder, root):
    runs = laggard.open(root / "used_sweep", "slow", sweep="latest")
    gates = [runs.gate(rule) for rule in ["p99 < 10s", "p99 < 1ms", "get.p99 < 10s"]]
    assert [(gate.verdict, bool(gate)) for gate in gates] == [("pass", True), ("fail", False), ("cannot tell", False)]
    assert runs.summary()
