"""Opens and filters runs."""

from __future__ import annotations

import builtins
import difflib
import errno
import functools
import json
import operator
import os
import re
import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatch
from html import escape
from pathlib import Path
from typing import Any, overload

from laggard import _core, errors
from laggard._filter import label_globs, matching_names
from laggard._hints import explain_arguments
from laggard._plot import check_report_path, write_text
from laggard._table import Table
from laggard._tables import Tables, words
from laggard.errors import AmbiguousLabelError, ArgumentError, FolderNotFoundError, LaggardWarning, NoRunsError

__all__ = ["Run", "Runs", "open"]

_StrPath = str | os.PathLike[str]


@explain_arguments
def open(  # noqa: A001
    path: _StrPath | Iterable[_StrPath] = "etcd_bench_results",
    pattern: str | Iterable[str] | None = None,
    *,
    sweep: str | None = None,
    include_failed: bool = False,
    of: str | None = None,
) -> Runs:
    """Opens recorded runs.

    Args:
        path: A results folder, one run folder, or a bundle from ``analyze bundle``. A list of them is read as one folder.
        pattern: Label globs, such as ``"loss*_mid"``; selects runs that match any of them. Default: all runs.
        sweep: The id of a sweep, or ``"latest"``.
        include_failed: Whether to include failed runs whose files are complete.
        of: The kind of operation to analyze, such as ``"lease"`` or ``"watch"``. Default: all client requests.

    Returns:
        The runs, oldest first. Skipped runs cause a warning and are listed in ``left_out``.

    Raises:
        FolderNotFoundError: There is no such folder or file.
        PatternError: No label can match the pattern.
        NoRunsError: Nothing matches; the message suggests similar labels.
        UnfinishedRunError, FailedRunError, NewerFormatError, UnreadableRunError: No run is usable; this is the first run's error.
        BundleError: The file is not a bundle, or is incomplete.
    """
    paths = [path] if isinstance(path, (str, os.PathLike)) else list(path)
    _check_paths(paths)
    patterns = words("pattern", os.fspath(pattern) if isinstance(pattern, os.PathLike) else pattern)
    source = _Source(paths, include_failed, of)
    try:
        found, left_out, error_class = source.select(set(), patterns, sweep).find()
    except (NoRunsError, errors.PatternError) as error:
        if not patterns or not all(map(os.path.exists, patterns)):
            raise
        folders = [os.fspath(folder) for folder in paths] + list(patterns)
        hint = f"pass several folders as a list: laggard.open({folders!r})"
        raise type(error)(f"{str(error).splitlines()[0]}\nhint: {hint}") from None
    if not found:
        if left_out:
            raise getattr(errors, error_class)(left_out[0])
        raise NoRunsError(f"no matching runs in {source}")
    for message in left_out:
        warnings.warn(message, LaggardWarning, stacklevel=3)
    return Runs(source, [Run(run, source) for run in found], patterns, left_out)


def _check_paths(paths: Sequence[_StrPath]) -> None:
    if not paths:
        raise ArgumentError("path=[]: the list is empty\nhint: pass at least one results folder")
    for path in paths:
        expanded = Path(os.path.expanduser(path))
        if not expanded.exists():
            missing = FolderNotFoundError(f"{path} does not exist\nhint: {_path_hint(expanded)}")
            missing.errno, missing.filename = errno.ENOENT, str(path)
            raise missing


def _path_hint(path: Path) -> str:
    """The next step for a path that does not exist, and may end in a label."""
    for folder in (path.parent, path.parent / "etcd_bench_results"):
        if any(fnmatch(manifest.parent.name, f"*_{path.name}") for manifest in folder.glob("*/manifest.json")):
            return f"select labels with laggard.open({str(folder)!r}, pattern={path.name!r})"
    return "pass the results folder that `recorder` wrote to, a run folder, or a bundle"


class _Source:
    """Where runs were opened. It keeps bundles unpacked."""

    __slots__ = ("folders", "include_failed", "of", "paths", "places")

    def __init__(self, paths: _StrPath | Sequence[_StrPath], include_failed: bool, of: str | None = None) -> None:
        self.paths = [paths] if isinstance(paths, (str, os.PathLike)) else paths
        self.include_failed = include_failed
        self.of = of
        expanded = [Path(os.path.expanduser(path)) for path in self.paths]
        # A folder is read later, perhaps from another working directory.
        self.places = [_core.Place(path.resolve() if path.is_dir() else path) for path in expanded]
        self.folders = [Path(place.path) for place in self.places]

    def select(self, names: set[str], patterns: Iterable[str] = (), sweep: str | None = None) -> _core.Selection:
        folders = self.folders if len(self.folders) > 1 else self.folders[0]
        selection = _core.Selection(folders, names, list(patterns), sweep, self.include_failed, self.of)
        given = dict(zip(self.folders, map(Path, self.paths), strict=True))
        # A run folder is read as a part of the folder around it.
        return selection.with_given_paths({folder.parent: path.parent for folder, path in given.items()} | given)

    def find_place(self, run: Path) -> _core.Place:
        """The place that must stay open while this run folder is read."""
        return next((place for place in self.places if run.is_relative_to(place.path)), self.places[0])

    def __str__(self) -> str:
        return ", ".join(os.fspath(path) for path in self.paths)

    def __reduce__(self) -> tuple[Callable[..., object], tuple[object, ...]]:
        return _Source, ([os.path.abspath(os.path.expanduser(path)) for path in self.paths], self.include_failed, self.of)


class Run(Tables):
    """One recorded run.

    Attributes:
        name: Its time and label; also the name of its folder, unless that was renamed.
        label: Its label, such as ``loss20_mid``; repeats share it.
        path: Its folder.
    """

    __slots__ = ("_fields", "_source", "_text", "label", "name", "path")

    def __init__(self, found: _core.FoundRun, source: _Source) -> None:
        self._source = source
        self._text: str = found.manifest.removeprefix("\N{BYTE ORDER MARK}")
        self._fields: dict[str, Any] = {}
        self.name: str = found.name
        self.label: str = found.label
        self.path: Path = Path(found.path)

    def __reduce__(self) -> tuple[Callable[..., object], tuple[object, ...]]:
        return _run_again, (self._source, self.name)

    def _selected(self) -> _core.Selection:
        if len(self._source.folders) > 1:
            # Its baselines may be in another folder.
            return self._source.select({self.name})
        return _core.Selection(self.path, set(), [], None, self._source.include_failed, self._source.of)

    def _names(self) -> list[tuple[str, str]]:
        exact = ("run", f"{self.name} in {self._source}")
        return [("run", self.name), exact, exact]

    @property
    def manifest(self) -> dict[str, Any]:
        """A copy of `manifest.json`: the run's settings, cluster and host."""
        manifest: dict[str, Any] = json.loads(self._text)
        return manifest

    def _by_field(self) -> dict[str, Any]:
        """Label, name, and every value of the manifest by the dotted name of its field."""
        if not self._fields:
            self._fields = {"label": self.label, "name": self.name, **dict(_flattened(self.manifest))}
        return self._fields

    @property
    def faults(self) -> Table:
        """One row for each fault: scheduled and measured start and end (ns after the warm-up), parameters, evidence.

        Raises:
            UnreadableRunError: The file is damaged or missing.
        """
        return self._recorded("faults", None, None)

    def operations(self, columns: Iterable[str] | None = None, *, rows: slice | None = None) -> Table:
        """One row for each scheduled operation, including failed and unsent ones, in order of completion.

        Times are nanoseconds since the end of the warm-up. The recorded columns are followed by those that
        :meth:`Runs.operations` adds, such as ``phase`` and ``response_due_ms``.

        Args:
            columns: The columns to read, returned in the order of the whole table. Default: all.
            rows: The rows to read, such as ``slice(0, 1_000_000)``. Only these are decoded.

        Raises:
            ArgumentError: A column is unknown, or ``rows`` is invalid.
            UnreadableRunError: The file is damaged or missing.
        """
        return self._recorded("operations", columns, rows)

    def samples(self, columns: Iterable[str] | None = None, *, rows: slice | None = None) -> Table:
        """One row for each sampled value: ``time_ns`` (after the warm-up), ``member`` (index), ``metric``, ``label``, ``value`` in the metric's unit.

        The run, ``phase``, ``since_fault_s`` and ``member_name`` follow. For per-second values as in `analyze samples`, use
        :meth:`member_samples`.

        Raises:
            ArgumentError: A column is unknown, or ``rows`` is invalid.
            UnreadableRunError: The file is damaged or missing.
        """
        return self._recorded("samples", columns, rows)

    def app(self, columns: Iterable[str] | None = None, *, rows: slice | None = None) -> Table:
        """The application's history. Each row is a request, an exit, a restart, a logged event or a change of the active copy.

        For a summary by phase as in `analyze app`, use :meth:`app_summary`.

        Args:
            columns, rows: As in :meth:`operations`.

        Raises:
            NoRunsError: The run has no application.
            ArgumentError: A column is unknown, or ``rows`` is invalid.
            UnreadableRunError: The file is damaged or missing.
        """
        if "app" not in self.manifest["rows"]:
            raise NoRunsError(f"run {self.name} has no application\nhint: record one with `recorder run --app`")
        return self._recorded("app", columns, rows)

    def final_state(self) -> Table:
        """One row for each key that existed at the end of the run. Older recordings lack this table.

        Raises:
            UnreadableRunError: The final state was not recorded, or cannot be read.
        """
        return self._recorded("final_state", None, None)

    def _recorded(self, table: str, columns: Iterable[str] | None, rows: slice | None) -> Table:
        start, stop = _bounds(rows)
        recorded = _core.Rows(self._source.find_place(self.path), self.path, table, words("columns", columns), start, stop)
        if recorded.warning:
            warnings.warn(recorded.warning, LaggardWarning, stacklevel=3)
        return Table(table, recorded, source=self._source)

    def __repr__(self) -> str:
        return f"<laggard.Run {self.name}>"

    def _repr_html_(self) -> str:
        return _core.list_runs(self._selected(), False).html

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Run) and self.path == other.path

    def __hash__(self) -> int:
        return hash(self.path)


def _run_again(source: _Source, name: str) -> Run:
    """The same run in another process."""
    found, _, _ = source.select({name}).find()
    if not found:
        raise NoRunsError(f"run {name} is no longer in {source}")
    return Run(found[0], source)


def _bounds(rows: slice | None) -> tuple[int, int | None]:
    """The first row, and the one after the last."""
    if rows is None:
        return 0, None
    most = 2**63
    try:
        start = 0 if rows.start is None else operator.index(rows.start)
        stop = None if rows.stop is None else operator.index(rows.stop)
        if rows.step in (None, 1) and 0 <= start and (stop is None or start <= stop):
            return min(start, most), None if stop is None else min(stop, most)
    except (AttributeError, TypeError):
        pass
    raise ArgumentError(f"rows={rows!r}: expected a slice with 0 <= start <= stop and no step, such as slice(0, 1_000_000)")


class Runs(Tables, Sequence["Run"]):
    """Recorded runs, oldest first.

    ``runs[0]`` is a run, ``runs[:3]`` are runs, ``runs["loss20_mid"]`` is the run with this label or name. ``left_out`` lists the
    runs that :func:`open` skipped, with the reasons.
    """

    __slots__ = ("_source", "_patterns", "_filters", "_runs", "left_out")

    def __init__(
        self, source: _Source, runs: Sequence[Run], patterns: Iterable[str] = (), left_out: Iterable[str] = ()
    ) -> None:
        self._source = source
        self._runs = tuple(runs)
        # They say which these are, as long as they are all that match.
        self._patterns = tuple(patterns)
        # The labels that each earlier filter lets pass, so that a gate knows which missing runs belong here.
        self._filters: builtins.list[builtins.list[str]] = []
        self.left_out: tuple[str, ...] = tuple(left_out)

    def _selected(self) -> _core.Selection:
        if not self._runs:
            raise NoRunsError("this selection contains no runs")
        return self._source.select({run.name for run in self}, self._patterns).with_filters(self._filters)

    def _names(self) -> list[tuple[str, str]]:
        labels = _some(self._patterns or self.labels)
        return [("labels", labels), ("labels", f"{labels} in {self._source}"), ("runs", _some([run.name for run in self]))]

    def _subset(self, runs: Sequence[Run], globs: Sequence[str] = ()) -> Runs:
        """Some of these runs. If a filter chose them, ``globs`` are the labels that it lets pass."""
        subset = Runs(self._source, runs)
        subset._filters = self._filters + [builtins.list(labels) for labels in (self._patterns, globs) if labels]
        return subset

    @property
    def folder(self) -> Path:
        """The first results folder. For a bundle, a temporary folder that exists as long as these runs are in use."""
        return self._source.folders[0]

    @property
    def labels(self) -> builtins.list[str]:
        """The distinct labels in alphabetical order, with numbers by their value."""
        return sorted({run.label for run in self._runs}, key=lambda label: (_split_numbers(label), label))

    def __len__(self) -> int:
        return len(self._runs)

    def __iter__(self) -> Iterator[Run]:
        return iter(self._runs)

    @overload
    def __getitem__(self, index: int | str) -> Run: ...
    @overload
    def __getitem__(self, index: slice) -> Runs: ...
    def __getitem__(self, index: int | str | slice) -> Run | Runs:
        """Returns one run by index, label or name, or several runs by slice.

        Raises:
            IndexError: The index is out of range.
            NoRunsError: No run has this label; the message suggests similar ones.
            AmbiguousLabelError: Several runs have this label.
        """
        if isinstance(index, slice):
            return self._subset(self._runs[index])
        if not isinstance(index, str):
            return self._runs[index]
        found = [run for run in self._runs if index in (run.label, run.name)]
        if len(found) == 1:
            return found[0]
        if found:
            raise AmbiguousLabelError(
                f"{len(found)} runs have the label {index}\nhint: select all with runs.filter(label={index!r}), or one with "
                f"runs[{found[0].name!r}]"
            )
        near = difflib.get_close_matches(index, self.labels, n=3, cutoff=0.3) or self.labels[:3] or ["none"]
        raise NoRunsError(f"no run has the label or name {index!r}\nhint: the closest labels are {', '.join(near)}")

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Runs) and self._runs == other._runs

    def __hash__(self) -> int:
        return hash(self._runs)

    def filter(
        self,
        condition: Callable[[Run], object] | Mapping[str, object] | None = None,
        /,
        **fields: object,
    ) -> Runs:
        """Returns the runs that match all conditions, as in ``filter(fault_kind="loss", fault_value=[5, 20])``.

        Args:
            condition: A predicate that takes a run, or a mapping like ``fields``, such as ``{"spec.fault.target": "leader"}``.
            fields: Columns of :meth:`factors` or :meth:`list`, or manifest fields with ``__`` for dots. Each takes a value, a
                sequence or column of alternatives, or a predicate. ``label`` takes globs and ``sweep`` takes
                ``"latest"``, as in :func:`open`.

        Raises:
            UnknownFieldError: No run has such a field; the message suggests similar ones.
            PatternError: No label can match.
            NoRunsError: No run matches.
        """
        wanted: dict[str, object] = {name.replace("__", "."): value for name, value in fields.items()}
        chosen: Sequence[Run] = self._runs
        if isinstance(condition, Mapping):
            wanted.update(condition)
        elif callable(condition):
            chosen = [run for run in chosen if condition(run)]
        elif condition is not None:
            raise ArgumentError("filter() needs the name of a setting\nhint: name it, as in filter(label='loss*') or filter(run=frame.run)")
        for field, value in wanted.items():
            names = matching_names(self, chosen, field, value)
            chosen = [run for run in chosen if run.name in names]
        if not chosen:
            raise NoRunsError(f"no run matches the filter\nhint: the available labels are {', '.join(self.labels)}")
        return self._subset(chosen, label_globs(wanted.get("label")))

    @explain_arguments
    def operations(self, columns: str | Iterable[str] | None = None) -> Table:
        """One row for each scheduled operation of these runs, including failed and unsent ones, and the warm-up.

        Percentiles of ``response_due_ms`` agree with Laggard's tables, up to interpolation:

            >>> requests = runs.operations().to_pandas(categories=True)
            >>> requests.query("phase == 'during'").groupby("fault_value").response_due_ms.quantile(0.99)

        In that column, a request that was not acknowledged counts as the deadline, so a percentile that reaches the deadline
        is a lower bound.

        Next to the recorded columns, such as ``kind`` (``put``, ``get``, ...) and ``outcome`` (``ok`` if acknowledged), there are:

        - ``run``, ``label``, ``fault_kind``, ``fault_value``, ``repeat``, and each setting that differs between the runs;
        - ``phase``: ``warm_up``, ``before``, ``during``, ``after`` or ``edge``; ``all`` in a run without a fault;
        - ``since_fault_s``: when the operation was due, counted from the fault's start;
        - ``second``: the second in which it finished;
        - ``member_name`` and ``role``, such as ``slow follower``, of the member that it was sent to.

        ``laggard.columns("operations")`` describes all columns.

        Args:
            columns: The columns to return, in this order. Only these are read into memory. They may include any column of
                :meth:`factors`; ``intended_time``, the time in UTC at which the operation was due; and ``response_ms``, the time
                until it succeeded or failed.

        Raises:
            ArgumentError: A column is unknown.
            UnreadableRunError: All runs are damaged.
        """
        read = functools.partial(_core.operations, self._selected(), words("columns", columns))
        return self._table("operations", read(), read_again=read)

    def report(self, path: _StrPath, *, title: str | None = None, note: str | None = None) -> Path:
        """Writes a report of these runs to one HTML file; see :func:`laggard.report`."""
        return write_report(self, path, title, note)

    def __repr__(self) -> str:
        runs = "1 run" if len(self) == 1 else f"{len(self)} runs"
        return f"<laggard.Runs: {runs} in {self._source}, labels {', '.join(self.labels)}>"

    def _repr_html_(self) -> str:
        left_out = "".join(f"<li>{escape(message)}</li>" for message in self.left_out)
        html = _core.list_runs(self._selected(), False).html
        if self._is_sweep():
            html = f"{self._summary_html()}<details><summary>{len(self)} runs</summary>{html}</details>"
        return html + (f"<p>Skipped:</p><ul>{left_out}</ul>" if left_out else "")

    def _is_sweep(self) -> bool:
        """Whether these are several experiments of one sweep."""
        places = [run.manifest.get("sweep") or {} for run in self]
        labels = {run.label for run, place in zip(self, places, strict=True) if place.get("role") == "experiment"}
        return len(labels) > 1 and len({place.get("sweep") for place in places}) == 1

    def _summary_html(self) -> str:
        try:
            with warnings.catch_warnings(record=True) as raised:
                warnings.simplefilter("always", LaggardWarning)
                summary = self.verdict("sweep")._repr_html_()
            return "".join(f"<p>warning: {escape(str(warning.message))}</p>" for warning in raised) + summary
        except errors.LaggardError as error:
            return f"<p>cannot show the summary: {escape(str(error))}</p>"


def _some(names: Sequence[str], shown: int = 3) -> str:
    return ", ".join(names[:shown]) + (f" and {len(names) - shown} more" if len(names) > shown else "")


def _split_numbers(label: str) -> list[str | float]:
    return [float(part) if index % 2 else part for index, part in enumerate(re.split(r"(\d+(?:\.\d+)?)", label))]


def _flattened(fields: Mapping[str, Any], before: str = "") -> Iterator[tuple[str, Any]]:
    """Each field with its dotted name, also those that hold others."""
    for name, value in fields.items():
        yield f"{before}{name}", value
        if isinstance(value, Mapping):
            yield from _flattened(value, f"{before}{name}.")


def write_report(runs: Run | Runs, path: _StrPath, title: str | None = None, note: str | None = None) -> Path:
    """Writes a report; a warning of it is about the line that called who calls this."""
    check_report_path(path)
    page, _, caveats = _core.report(runs._selected(), title or None, note or None)
    for message in caveats:
        warnings.warn(message, LaggardWarning, stacklevel=3)
    return write_text(path, page)
