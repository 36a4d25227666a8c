"""The module follows the habits of pandas."""

import shutil
from pathlib import Path

import pytest

import laggard
from laggard import errors

BUNDLE = Path(__file__).parents[2] / "tests/fixtures/quick.tar.zst"


@pytest.fixture(scope="module")
def study():
    return laggard.open(BUNDLE)


def names(runs):
    return {run.name for run in runs}


def test_filter_selects_what_pandas_selects(study):
    factors = study.factors().to_pandas()
    loss = factors[factors.fault_kind == "loss"]
    for fields, expected in [
        ({"fault_kind": "loss", "fault_value": range(6)}, loss[loss.fault_value <= 5]),
        ({"value": lambda value: value > 5}, factors[factors.fault_value > 5]),
        ({"run": loss.run}, loss),
        ({"label": loss.label.unique()}, loss),
        ({"fault_value": factors.fault_value}, factors),
        ({"sweep": factors.sweep[0]}, factors),
        ({"target": "follower"}, factors[factors.target_asked == "follower"]),
        ({"run_role": "baseline"}, factors[factors.label == "baseline"]),
    ]:
        assert names(study.filter(**fields)) == set(expected.run), fields


def test_settings_have_one_name_in_all_tables(runs):
    settings = ["fault_kind", "fault_value", "target_asked", "window", "attachment"]
    unlike = runs.filter(label=["loss5_mid", "slowleader_full2ms"])
    run = unlike.filter(label="loss5_mid")[:1]
    tables = (unlike.factors(), unlike.list(), unlike.overview())
    factors, listed, overview = (table.to_polars().filter(label="loss5_mid").select(settings).unique().to_dicts() for table in tables)
    assert factors == listed == overview
    assert names(run) <= names(runs.filter(**factors[0]))
    assert set(run.summary(by="target_asked").to_pandas().target_asked) == {"follower"}


def test_paths_take_the_home_sign_and_messages_repeat_them(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    shutil.copy(BUNDLE, tmp_path / "study.tar.zst")
    assert laggard.open("~/study.tar.zst")[0].plot("cdf").save("~/plot.svg") == tmp_path / "plot.svg"
    with pytest.raises(errors.NoRunsError, match=r"no label in \S+study\.tar\.zst\n"):
        laggard.open("~/study.tar.zst", pattern="absent")


def test_comparison_names_its_sides(runs):
    table = runs.filter(label="delay20_mid").compare(runs.filter(label="slowleader_mid20ms"))
    assert "delay20_mid slowleader_mid20ms change" in " ".join(str(table).split())
    assert table.to_polars().select("experiment_a", "experiment_b").unique().rows() == [("delay20_mid", "slowleader_mid20ms")]


def test_labels_are_ordered_by_their_numbers(study):
    assert study.filter(label="loss*").labels == ["loss5_mid", "loss20_mid"]


def test_columns_takes_the_names_of_methods():
    assert str(laggard.columns("member_samples")) == str(laggard.columns("samples"))
