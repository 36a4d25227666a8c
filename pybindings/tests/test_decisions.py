"""What an author writes into study.toml reaches every reader, also through a bundle."""

import re
import shutil
import subprocess
from xml.etree import ElementTree

import pytest
from conftest import FIXTURES, WORKSPACE, unpack
from used_folder import edit

import laggard

BAD_RUN = "20270102_115357_loss2_mid"
RULE = ["--rule", "during.p99 < 5s"]
MARKUP = "<b>mild</b> & \"light\""
STUDY = f"""\ufefftitle = "Loss <i>study</i>"
note = "Second machine."

[exclude]
{BAD_RUN} = "slow before its fault"
20270102_115216_loss50_mid = "private reason"

[names]
loss2_mid = '{MARKUP}'

[notes]
loss2_mid = "noisy afternoon"
loss50_mid = "private remark"
""".replace("\n", "\r\n")


@pytest.fixture
def results(tmp_path):
    return unpack(WORKSPACE / "docs/pictures/levels.tar.zst", tmp_path / "levels")


@pytest.fixture
def run(analyzer, tmp_path):
    return lambda *args: subprocess.run([analyzer, *args], cwd=tmp_path, capture_output=True, encoding="utf-8", check=False)


def test_list_marks_the_repeat_that_was_slow_before_its_fault(results, run):
    marked = [line.split()[0] for line in run("list", results).stdout.splitlines() if "finished !" in line]
    rows = laggard.open(results, "loss2_mid").operations().to_pandas().query("phase == 'before'")
    p99_ms = rows.groupby("run").response_due_ms.quantile(0.99, interpolation="higher")
    assert marked == [p99_ms.idxmax()] == [BAD_RUN]
    assert any(f"{BAD_RUN}: its p99 latency before its fault was 232.7 ms" in note for note in laggard.open(results).list().notes)


def test_names_are_text_for_readers_and_exports_keep_labels(results, run, tmp_path):
    (results / "study.toml").write_text(STUDY, "utf-8")
    runs = laggard.open(results, "loss2*")
    table = runs.delta()
    assert MARKUP in repr(table) and MARKUP in run("delta", results).stdout
    assert "<b>mild" not in table._repr_html_()
    assert "loss2_mid" in set(table.to_pandas().label) and MARKUP not in run("delta", results, "--csv").stdout
    assert BAD_RUN not in set(runs.operations(["run"]).to_pandas().run)
    assert MARKUP in "".join(ElementTree.fromstring(runs.plot("cdf", by="label").svg).itertext())
    page = ElementTree.fromstring(runs.report(tmp_path / "report.html").read_text("utf-8"))
    assert page.findtext(".//h1") == "Loss <i>study</i>"
    text = "".join(page.itertext())
    assert all(part in text for part in [MARKUP, "Second machine.", "noisy afternoon", f"excluded {BAD_RUN}: slow before"])


def test_reader_of_a_bundle_sees_the_decisions_and_misses_nothing(results, run, tmp_path):
    (results / "study.toml").write_text(STUDY, "utf-8")
    chosen = ["--pattern", "loss2_mid", "--pattern", "loss10_mid"]
    assert run("bundle", results, *chosen, "-o", "paper.tar.zst").returncode == 0
    unpacked = unpack(tmp_path / "paper.tar.zst", tmp_path / "reader")
    assert run("bundle", unpacked, "--no-report", "-o", "again.tar.zst").returncode == 0
    for bundle in ["paper.tar.zst", "again.tar.zst", FIXTURES / "bundle2.tar.zst"]:
        gate = run("gate", bundle, *RULE)
        text = " ".join(gate.stdout.split())
        assert gate.returncode == 0 and "missing" not in text + gate.stderr
        assert all(part in text for part in ["Second machine.", "noisy afternoon", f"excluded {BAD_RUN}: slow before", "loss1_mid"])
        assert run("delta", bundle, *chosen, "--csv").stdout == run("delta", results, *chosen, "--csv").stdout
    assert not [path for path in unpacked.parent.rglob("*.*") if re.search(b"private (remark|reason)", path.read_bytes())]
    assert "is missing" not in (unpacked.parent / "report.html").read_text("utf-8")


@pytest.mark.parametrize("mishap", ["failed", "deleted"])
def test_lost_run_stays_missing_until_it_is_excluded(results, run, mishap):
    if mishap == "failed":
        edit(results / BAD_RUN, {"status": {"state": "failed", "reason": "no space"}})
    else:
        shutil.rmtree(results / BAD_RUN)
    for text, expected in [("", 5), (f"[exclude]\n{BAD_RUN} = 'lost'", 0)]:
        (results / "study.toml").write_text(text)
        assert run("bundle", results, "--pattern", "loss2_mid", "--no-report", "--force", "-o", "b.tar.zst").returncode == 0
        assert run("gate", results, "--pattern", "loss2_mid", *RULE).returncode == expected
        assert run("gate", "b.tar.zst", *RULE).returncode == expected


def test_rule_with_no_run_left_cannot_pass(results, run):
    labels = {folder.name.split("_", 2)[2] for folder in results.glob("2*_loss*")}
    (results / "study.toml").write_text("[exclude]\n" + "".join(f"{label} = 'all bad'\n" for label in labels))
    for run_folder in [*results.glob("2*_null_mid"), *results.glob("2*_unusedlink_mid")]:
        (results / "excluded").mkdir(exist_ok=True)
        shutil.move(run_folder, results / "excluded")
    assert run("gate", results, *RULE).returncode == 5
    named = run("gate", results, "--pattern", "loss2_mid", *RULE)
    assert named.returncode == 3 and "all bad" in named.stderr


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        ("[exclude]\n\nloss2_mdi = 'x'", ["study.toml:3:", "the nearest name is loss2_mid"]),
        ("[exclude]\n20270102_115358_loss2_mid = 'x'", ["study.toml:2:", f"the nearest name is {BAD_RUN}"]),
        ("\n[exlude]", ["study.toml:2:", "did you mean exclude?"]),
        (f"[names]\n{BAD_RUN} = 'x'", ["study.toml:2:", "no label or sweep"]),
        ("[exclude]\nloss2_mid = true", ["study.toml:2:", "write the reason"]),
        ("[notes]\ntitle = 'x'", ["study.toml:2:", "above the first [section]"]),
    ],
)
def test_mistake_gets_one_message_with_its_line(results, run, text, parts):
    (results / "study.toml").write_text(text)
    done = run("summary", results)
    assert (done.returncode, done.stdout, done.stderr.count("error:")) == (2, "", 1)
    assert all(part in done.stderr for part in parts), done.stderr
    with pytest.raises(laggard.errors.ArgumentError, match=parts[0]):
        laggard.open(results)


def test_getting_started_ends_with_a_note_and_an_exclusion_that_its_reader_sees(analyzer, tmp_path):
    folder = unpack(WORKSPACE / "docs/pictures/start.tar.zst", tmp_path).parent
    section = (WORKSPACE / "docs/start.md").read_text("utf-8").split("## 7.")[1]
    script = "\n".join(line.removeprefix("    ") for line in section.splitlines() if line.startswith("    "))
    done = subprocess.run(["bash", "-ec", f'PATH="{analyzer.parent}:$PATH"\n{script}'], cwd=folder, capture_output=True, text=True, check=True)
    assert "note: Recorded while following" in done.stdout and "note: excluded unusedlink_mid: one kind" in done.stdout
