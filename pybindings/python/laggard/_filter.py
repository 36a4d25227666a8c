"""Selects runs by their settings."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from laggard import _core
from laggard.errors import NoRunsError, UnknownFieldError, UnreadableRunError

if TYPE_CHECKING:
    from laggard._runs import Run, Runs

_VALUES_SHOWN = 12
# Sections of the manifest that are also columns, with the key of the column's value.
_SECTION_NAMES = {"sweep": "sweep", "status": "state"}


def matching_names(runs: Runs, candidates: Iterable[Run], field: str, wanted: object) -> set[str]:
    """Returns the names of the runs in which a field has a wanted value. Predicates see only the candidates."""
    readings = _readings(runs, field)
    if not readings:
        raise UnknownFieldError(f"unknown setting or manifest field {field}\nhint: {_field_hint(runs, field, wanted)}")
    names: set[str] = set()
    for choice in _choices(wanted):
        if callable(choice):
            cells = {run.name: readings[0].get(run.name) for run in candidates if run.name not in names}
            names.update(name for name, value in cells.items() if _has_value(runs, field, value) and choice(value))
        elif field == "label" and isinstance(choice, str):
            labels = _core.matching(choice, runs.labels)
            names.update(run.name for run in runs if run.label in labels)
        elif field == "sweep" and isinstance(choice, str) and choice == "latest":
            latest, _, _ = runs._source.select(set(), sweep="latest").find()
            names.update(run.name for run in latest)
        elif _is_missing(choice):
            names.update(name for name, value in readings[0].items() if value is None)
        else:
            names.update(name for values in readings for name, value in values.items() if value == choice)
    if not names and field != "label":
        known = list(dict.fromkeys(map(repr, readings[0].values())))
        shown = ", ".join(known[:_VALUES_SHOWN]) + (", ..." if len(known) > _VALUES_SHOWN else "")
        kinds = "; fault_kind selects all faults of one kind" if field == "fault" else ""
        members = "; target_members selects by the members that were hit" if field == "target" else ""
        raise NoRunsError(f"no run matches the filter\nhint: the values of {field} are {shown}{kinds}{members}")
    return names


def label_globs(wanted: object) -> list[str]:
    """Returns the labels that a condition on the label may let pass."""
    choices = _choices(wanted)
    globs = [choice for choice in choices if isinstance(choice, str)]
    return globs if globs and len(globs) == len(choices) else ["*"]


def _manifest_value(run: Run, field: str) -> object:
    value = run._by_field().get(field)
    return value[_SECTION_NAMES[field]] if field in _SECTION_NAMES and isinstance(value, Mapping) else value


def _readings(runs: Runs, field: str) -> list[dict[str, object]]:
    """Returns the values by run, for each meaning of a name: a field of the manifest, a factor, and a column of ``list``."""
    readings = []
    if _is_in_manifest(runs, field):
        readings.append({run.name: _manifest_value(run, field) for run in runs})
    if field == "label" or not runs:
        return readings
    if factor := _core.find_factor(field):
        readings.append(_column(_core.query(runs._selected(), "SELECT * FROM factors"), factor))
    if field in _columns_of("list") and field != factor:
        readings.append(_column(_core.list_runs(runs._selected(), True), field))
    return readings


def _is_in_manifest(runs: Runs, field: str) -> bool:
    return any(field in run._by_field() for run in runs)


def _has_value(runs: Runs, field: str, value: object) -> bool:
    """As in pandas, an empty cell meets no predicate. Predicates on the manifest also get None."""
    return value is not None or _is_in_manifest(runs, field)


def _column(answer: _core.Answer, name: str) -> dict[str, object]:
    # A run that dropped out here would be missing from a later gate without a warning.
    if answer.unreadable:
        raise UnreadableRunError(answer.unreadable[0])
    return {row["run"]: row[name] for row in json.loads(answer.to_json())}


def _columns_of(table: str) -> list[str]:
    return [column for name, column, _ in _core.column_units() if name == table]


def _choices(wanted: object) -> list[object]:
    if hasattr(wanted, "to_pylist"):
        return list(wanted.to_pylist())
    if isinstance(wanted, Iterable) and not isinstance(wanted, (str, bytes, Mapping)):
        return [choice for item in wanted for choice in _choices(item)]
    return [wanted]


def _is_missing(value: object) -> bool:
    """Whether a value is None, NaN or pandas' NA."""
    return value is None or (not isinstance(value, str) and str(value) in ("nan", "<NA>"))


def _field_hint(runs: Runs, field: str, wanted: object) -> str:
    """Names a similar setting, a field that has the wanted value, or else the fields with such a name."""
    if field == "role":
        return f"use run_role={wanted!r}"
    if field == "pattern":
        return f"use label={wanted!r}"
    if "." not in field and (setting := _core.suggest(field, _columns_of("factors"))):
        return f"use {setting}={wanted!r}"
    values = [item for run in runs for item in run._by_field().items()]
    near = sorted({name for name, _ in values if field in name or _core.suggest(field, [name, name.rpartition(".")[2]])})
    matching = [name for name, value in values if isinstance(wanted, (str, int, float)) and value == wanted and name in near]
    if matching:
        return f"use {matching[0].replace('.', '__')}={wanted!r}"
    return f"the closest fields are {', '.join(near[:4])}" if near else "runs.factors() shows the settings"
