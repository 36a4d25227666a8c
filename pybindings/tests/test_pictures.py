"""Plots and reports."""

from __future__ import annotations

import xml.etree.ElementTree as ElementTree
from pathlib import Path

import matplotlib.image
import pytest

import laggard
from laggard import errors

SVG = "{http://www.w3.org/2000/svg}"


@pytest.mark.parametrize("kind", ["throughput", "latency", "cdf", "delta", "phases", "recovery", "severity", "placement"])
def test_plots_are_pictures_with_their_numbers(runs: laggard.Runs, kind: str, tmp_path: Path) -> None:
    chosen = runs.filter(label="delay*_mid", spec__fault__target="follower")
    plot = chosen.plot(kind)
    tree = ElementTree.fromstring(plot.svg)
    assert tree.tag == f"{SVG}svg" and plot._repr_svg_() == plot.svg
    described = tree.find(f"{SVG}desc")
    assert described is not None and described.text
    assert len(next(iter(plot.data.values()))) > 0
    assert "delay5_mid" in plot.svg
    path = plot.save(tmp_path / "plot.svg")
    assert path.read_text(encoding="utf-8") == plot.svg
    assert [entry.name for entry in tmp_path.iterdir()] == ["plot.svg"]


def test_pictures_of_one_run(runs: laggard.Runs) -> None:
    few = runs.filter(label="delay20_mid")
    with pytest.raises(errors.ArgumentError, match=r"3 are selected\nhint: .* runs\[0\]"):
        few.plot("members")
    assert "members" in few[0].plot("members").data
    with pytest.raises(errors.ArgumentError, match='kind="latencies": expected one of'):
        few.plot("latencies")
    with pytest.raises(errors.ArgumentError, match="^scale only applies to kind cdf"):
        few.plot("latency", scale="nines")
    assert few.plot("cdf", scale="linear").svg != few.plot("cdf").svg
    with pytest.raises(errors.OutputError, match="cannot write /nowhere/plot.svg"):
        few.plot("cdf").save("/nowhere/plot.svg")


def test_saving_keeps_recordings_and_other_files(generate, tmp_path, monkeypatch):
    generate(tmp_path, "--runs", "1", "--rows", "2000")
    runs = laggard.open(tmp_path)
    run = runs[0]
    plot = run.plot("cdf")
    for save, name in [(plot.save, "plot.svg"), (plot.save, "plot.png"), (runs.report, "report.html")]:
        assert save(tmp_path / name) == save(tmp_path / name)
    (tmp_path / "notes").write_text("notes")
    (tmp_path / "link.svg").symlink_to(run.path / "operations.parquet")
    monkeypatch.setattr(laggard._core, "report", lambda *_: pytest.fail("the report was made before the refusal"))
    for save in (plot.save, runs.report):
        for name, cause in [("notes", "another type"), ("link.svg", "a recording")]:
            before = (tmp_path / name).read_bytes()
            with pytest.raises(errors.OutputError, match=f"{name} would .*{cause}.*\nhint: "):
                save(tmp_path / name)
            assert (tmp_path / name).read_bytes() == before


def test_saving_through_a_link_to_a_full_disk_fails(runs, tmp_path):
    link = tmp_path / "plot.svg"
    link.symlink_to("/dev/full")
    with pytest.raises(errors.OutputError, match="No space left on device"):
        runs[:1].plot("cdf").save(link)
    assert link.is_symlink()


def test_reports_need_nothing_else(runs: laggard.Runs, tmp_path: Path) -> None:
    few = runs.filter(label="delay20_mid")
    path = few.report(tmp_path / "report.html", note="Staging <b>only</b>")
    page = path.read_text(encoding="utf-8")
    assert page.startswith("<!DOCTYPE html>") and all(run.name in page for run in few)
    assert page.count("<script") == 1 and '<p class="note">Staging &lt;b&gt;only&lt;/b&gt;</p>' in page
    assert laggard.report(few[0], tmp_path / "one.html").exists()


def test_plots_are_saved_in_the_format_of_their_suffix(runs, tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    plot = runs[:1].plot("cdf")
    width = int(ElementTree.fromstring(plot.svg).get("width"))
    assert matplotlib.image.imread(plot.save(tmp_path / "plot.png")).shape[1] == 2 * width
    assert plot.save(tmp_path / "plot.PDF").read_bytes().startswith(b"%PDF-")
    with pytest.raises(errors.ArgumentError, match=r"\.svg, \.png or \.pdf"):
        plot.save(tmp_path / "plot.jpg")
    assert sorted(path.name for path in tmp_path.iterdir()) == ["plot.PDF", "plot.png"]


def test_pdf_has_its_width_and_font_and_reports_missing_glyphs(runs, tmp_path):
    unassigned = "\U00050000"
    plot = runs[:1].plot("cdf", width="85mm", title=f"Latency {unassigned}")
    with pytest.warns(laggard.LaggardWarning, match="missing glyphs.*50000"):
        pdf = plot.save(tmp_path / "plot.pdf").read_bytes()
    points = float(pdf.split(b"/MediaBox [")[1].split()[2])
    assert points == pytest.approx(85 / 25.4 * 72, abs=0.01)
    assert b"/FontFile2" in pdf and b"/ToUnicode" in pdf and b"DejaVuSans" in pdf
