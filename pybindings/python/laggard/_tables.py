"""Makes the tables and plots of runs."""

from __future__ import annotations

import os
import warnings
from collections.abc import Callable, Iterable, Mapping, Sized
from datetime import timedelta
from numbers import Real
from typing import TYPE_CHECKING, Any

from laggard import _core
from laggard._hints import explain_method_arguments, unknown_attribute
from laggard._plot import Plot, list_axes
from laggard._table import Table
from laggard.errors import ArgumentError, LaggardWarning

if TYPE_CHECKING:
    from laggard._runs import Run, Runs, _Source

__all__ = ["Tables", "words"]

_StrPath = str | os.PathLike[str]
_Keys = str | Iterable[str] | None
_Time = float | str | timedelta
# The kinds that can show several experiments in a single panel.
_HAVE_ONE_PANEL = ("cdf", "throughput", "latency", "overview", "settings")


def words(name: str, given: str | Iterable[str] | None) -> list[str]:
    """One or several words, none for None; an empty list is an error, because it would mean all of them."""
    if given is None:
        return []
    found = [given] if isinstance(given, str) else list(given)
    if not found:
        raise ArgumentError(f"{name}=[]: the list is empty\nhint: omit the argument to use the default")
    return found


def _keys(by: _Keys) -> list[str]:
    """The keys of a grouping; each string may hold several, separated by commas."""
    if by is None:
        return []
    return [key.strip() for key in ",".join(words("by", by)).split(",")]


def _format_time(time: _Time) -> str:
    return f"{time.total_seconds()}s" if isinstance(time, timedelta) else str(time)


def _window(from_s: _Time | None, to_s: _Time | None) -> tuple[str | None, str | None]:
    return (None if from_s is None else _format_time(from_s), None if to_s is None else _format_time(to_s))


def _percentiles(given: float | Iterable[float] | None) -> list[float]:
    percents = [] if given is None else list(given) if isinstance(given, Iterable) else [given]
    if not all(isinstance(percent, Real) for percent in percents):
        raise ArgumentError(f"percentiles={given!r}: expected numbers\nhint: use percentages, such as [50, 75, 99.9]")
    return [float(percent) for percent in percents]


def _limits(limit: _Time | Iterable[_Time] | None) -> list[str]:
    if limit is None:
        return []
    if isinstance(limit, Mapping):
        return [f"{name}={text}" for name, value in limit.items() for text in _limits(value)]
    if isinstance(limit, Iterable) and not isinstance(limit, str):
        return [text for one in limit for text in _limits(one)]
    return [_format_time(limit)]


@explain_method_arguments
class Tables:
    """The tables of `analyze` for one or more runs, with the same names, columns and values.

    :func:`laggard.columns` describes the columns and their units. Fault-free runs in the same results folder are used
    for comparison, as on the command line.
    """

    __slots__ = ()
    _source: _Source

    # Type checkers would accept every attribute.
    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> object:
            advice = "make a table first, such as runs.summary().to_pandas() or runs.operations().to_pandas()"
            raise unknown_attribute(type(self).__name__, name, dir(type(self)), advice)

    def _selected(self) -> _core.Selection:
        raise NotImplementedError

    def _names(self) -> list[tuple[str, str]]:
        """Descriptions of these runs, each a kind and a name, from the shortest to the most exact."""
        raise NotImplementedError

    def _table(self, name: str, answer: _core.Answer, read_again: Callable[[], _core.Answer] | None = None) -> Table:
        """A table, whose warnings are also raised, because pandas drops ``attrs`` in a merge."""
        for message in answer.warnings:
            warnings.warn(message, LaggardWarning, stacklevel=4)
        return Table(name, answer, source=self._source, read_again=read_again)

    def overview(self, *, wide: bool = False) -> Table:
        """One row for each experiment: throughput, median, p99 and the share of failures in each phase.

        ``kept`` is the share of its throughput that a closed loop kept. ``*_bound_from`` says which percentiles are lower bounds.
        For a fault that lasts the whole run, the ``before_*`` columns show its baselines. Repeats in which the leader changed
        have a separate row.

        Args:
            wide: Whether to add the less usual columns.

        Raises:
            UnreadableRunError: All runs are damaged.
        """
        return self._table("overview", _core.overview(self._selected(), bool(wide)))

    def list(self, *, wide: bool = False) -> Table:
        """One row for each run: fault, target, fault start and end (s after the warm-up), role in its sweep, and caveats.

        Args:
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return self._table("list", _core.list_runs(self._selected(), bool(wide)))

    def factors(self) -> Table:
        """One row for each run with its settings, such as ``fault_kind``, ``fault_value`` and ``rate_per_s``.

        ``fault_value`` is the fault's strength: percent for loss, milliseconds for a delay. Other tables have it too, with
        ``fault_kind``, ``repeat`` and each setting that differs between the runs.
        ``laggard.columns("factors")`` describes all columns.

        Raises:
            UnreadableRunError: All runs are damaged.
        """
        return self._table("factors", _core.query(self._selected(), "SELECT * FROM factors"))

    def summary(
        self,
        by: _Keys = None,
        *,
        where: str | None = None,
        from_s: _Time | None = None,
        to_s: _Time | None = None,
        percentiles: float | Iterable[float] | None = None,
        wide: bool = False,
    ) -> Table:
        """Counts, throughput and exact percentiles, one row for each run, kind of operation and phase.

        ``response_due_*_ms`` is measured from when a request was due, and ``service_*_ms`` from sending it. Both cover all
        requests, and failed ones rank last; ``where="outcome = 'ok'"`` leaves these out. Percentiles are nearest-rank.

        Args:
            by: Keys to group by, such as ``"member"``, ``"label,role"`` or ``["label", "role"]``: ``member``, ``role``, ``kind``,
                ``phase``, ``outcome``, ``error``, ``worker``, ``run``, ``label``, or a column of ``laggard.columns("factors")``.
            where: An SQL condition that operations must meet, such as ``"kind = 'put'"``; see ``laggard.columns("operations")``.
            from_s, to_s: Count only this time after the warm-up, in seconds or as in ``"1m30s"``. Rates are divided by the time
                that remains.
            percentiles: More percentiles of response time, such as ``[75, 99.99]``. These become columns such as
                ``response_due_p99_99_ms``.
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        answer = _core.summary(self._selected(), _keys(by), where, _window(from_s, to_s), _percentiles(percentiles), bool(wide))
        return self._table("summary", answer)

    def throughput(
        self,
        by: _Keys = "run",
        *,
        where: str | None = None,
        from_s: _Time | None = None,
        to_s: _Time | None = None,
        bin: _Time = 1.0,
    ) -> Table:
        """Operations in each bin of time after the warm-up, by outcome; with ``by="member"`` one row for each bin and member.

        ``since_fault_s`` counts from the fault's start. A row that spans its start or end has the ``phase`` "edge".
        :meth:`latency` has the percentiles of each bin.

        Args:
            by, where, from_s, to_s: As in :meth:`summary`.
            bin: The time that each row covers, in seconds or as in ``"200ms"``.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        answer = _core.throughput(self._selected(), _keys(by), where, _window(from_s, to_s), _format_time(bin))
        return self._table("throughput", answer)

    def latency(
        self,
        by: _Keys = "run",
        *,
        where: str | None = None,
        from_s: _Time | None = None,
        to_s: _Time | None = None,
        bin: _Time = 1.0,
    ) -> Table:
        """Percentiles, such as ``response_due_p99_ms``, of the operations that were due in each bin after the warm-up.

        While all clients of a closed loop wait, none is due. Such a bin has no percentiles, and causes a warning.

        Args:
            by, where, from_s, to_s, bin: As in :meth:`throughput`.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        answer = _core.latency(self._selected(), _keys(by), where, _window(from_s, to_s), _format_time(bin))
        return self._table("latency_by_second", answer)

    def cdf(
        self,
        by: _Keys = None,
        *,
        where: str | None = None,
        from_s: _Time | None = None,
        to_s: _Time | None = None,
        wide: bool = False,
    ) -> Table:
        """The distribution of response times by run, kind of operation and phase: ``fraction`` against ``response_due_ms``.

        Args:
            by, where, from_s, to_s: As in :meth:`summary`.
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return self._table("cdf", _core.cdf(self._selected(), _keys(by), where, _window(from_s, to_s), bool(wide)))

    def delta(
        self,
        by: _Keys = "label",
        *,
        where: str | None = None,
        from_s: _Time | None = None,
        to_s: _Time | None = None,
        wide: bool = False,
    ) -> Table:
        """How much each fault changed latency and throughput, with 95 % intervals; one row for each experiment and kind.

        Compares with the time before the fault, or with the baseline runs if the fault lasts the whole run. The columns that end
        in ``_answer`` say whether it is worse, as the verdict does. Those that end in ``_after`` have the values after the fault.

        Args:
            by: ``"label"`` pools repeats (t intervals between runs); ``"run"`` keeps runs separate (within-run block
                bootstrap). Other keys of :meth:`summary`, such as ``"role"``, subdivide these rows, and each part gets its answers.
            where, from_s, to_s: As in :meth:`summary`.
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        keys = _keys(by)
        answer = _core.delta(self._selected(), keys, where, _window(from_s, to_s), bool(wide))
        return self._table("delta_by_run" if "run" in keys else "delta", answer)

    def query(self, sql: str) -> Table:
        """The result of an SQL ``SELECT`` over these runs, as in `analyze query`.

        The tables are ``operations``, ``samples``, ``faults``, ``app``, ``runs``, ``factors``, and computed ones such as ``summary``
        and ``delta``. :func:`laggard.columns` describes their columns.

        Raises:
            ArgumentError: The SQL is invalid, or names an unknown table or column.
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return self._table("query", _core.query(self._selected(), sql))

    def recovery(self, by: str = "label", *, hold_s: float = 2.0, share: float = 95.0, wide: bool = False) -> Table:
        """How runs recovered after their faults; ``lower_bounds`` names the times that had not ended when the recording did.

        Args:
            by: ``"label"`` or ``"run"``.
            hold_s: Seconds for which throughput must stay at the recovered level.
            share: Percentage of the pre-fault throughput that counts as recovered.
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return self._table("recovery", _core.recovery(self._selected(), by, hold_s, share, bool(wide)))

    def severity(
        self,
        metric: str | Iterable[str] | None = None,
        *,
        crossings: bool = False,
        begins: float = 10.0,
        certain: float = 50.0,
        wide: bool = False,
    ) -> Table:
        """Performance loss at each fault strength.

        Args:
            metric: ``ops_per_s``, or a latency such as ``response_due_p99_ms``. Default: throughput, p50 and p99 of response time.
            crossings: Instead, return the fault strengths at which the loss reaches ``begins`` and ``certain``.
            begins, certain: The lower and upper thresholds, in percent of performance lost.
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        name = "severity_crossings" if crossings else "severity"
        answer = _core.severity(self._selected(), words("metric", metric), crossings, begins, certain, bool(wide))
        return self._table(name, answer)

    def etcd(self, *, findings: bool = False, hold_s: float = 2.0, share: float = 95.0) -> Table:
        """Compares etcd versions and flags under the same fault; it is displayed with the variants side by side.

        Args:
            findings: Instead, return one row per pair of etcd configurations and measured quantity, such as p99.
            hold_s, share: As in :meth:`recovery`.

        Raises:
            NoRunsError: No runs with the same fault differ only in etcd version or flags.
            UnreadableRunError: All runs are damaged.
        """
        return self._table("findings" if findings else "etcd", _core.etcd(self._selected(), bool(findings), hold_s, share))

    def detection(self, *, wide: bool = False) -> Table:
        """Seconds from fault injection to each of four events: clients slow down, a member reports a problem, an election
        starts, and throughput recovers.

        Args:
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return self._table("detection", _core.detection(self._selected(), bool(wide)))

    def placement(self, *, wide: bool = False) -> Table:
        """How the effect of a fault depends on which member is slow and which member the clients connect to.

        Args:
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return self._table("placement", _core.placement(self._selected(), bool(wide)))

    def causes(self) -> Table:
        """Member metrics during a fault (fsync, peer latency, replication lag), and whether each one rose.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return self._table("causes", _core.causes(self._selected()))

    def app_summary(self, by: str = "label", *, wide: bool = False) -> Table:
        """What applications did, as in `analyze app`: requests, exits, events, failovers and downtime, by phase of the run.

        Args:
            by: ``"label"`` or ``"run"``.
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has an application.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return self._table("app_summary", _core.app_summary(self._selected(), by, bool(wide)))

    def verdict(self, by: str = "label", *, hold_s: float = 2.0, share: float = 95.0, wide: bool = False) -> Table:
        """Effect of the faults in a headline per ``"run"`` or ``"label"``.

        ``"sweep"`` prints the summary of each sweep. Its rows are those of :meth:`overview`, and its sentences are the ``notes``.

        Args:
            hold_s, share: As in :meth:`recovery`.
            wide: Whether to add the less usual columns.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return self._table("overview" if by == "sweep" else "verdict", _core.verdict(self._selected(), by, hold_s, share, bool(wide)))

    def findings(self, by: str = "label", *, hold_s: float = 2.0, share: float = 95.0) -> Table:
        """Whether the fault changed each measured quantity, such as p99, per ``"run"`` or ``"label"``; worst first.

        ``"sweep"`` gives each value of the tables in which the summary of a sweep compares its variants.

        Args:
            hold_s, share: As in :meth:`recovery`.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return self._table("findings", _core.findings(self._selected(), by, hold_s, share))

    def events(self, *, from_s: _Time | None = None, to_s: _Time | None = None) -> Table:
        """What happened when: starts and ends of faults and tasks, restarts, elections, alarms, and warnings in etcd's logs.

        Args:
            from_s, to_s: As in :meth:`summary`.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return self._table("events", _core.events(self._selected(), _window(from_s, to_s)))

    def member_samples(
        self, metric: str | Iterable[str] | None = None, *, from_s: _Time | None = None, to_s: _Time | None = None
    ) -> Table:
        """The members' sampled metrics by second, as in `analyze samples`: one row per second, member and metric.

        Args:
            metric: Names of metrics; by default all. `analyze samples --help` lists them, with etcd's own names.
            from_s, to_s: As in :meth:`summary`. Seconds that span either end are kept whole.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return self._table("member_samples", _core.samples(self._selected(), words("metric", metric), _window(from_s, to_s)))

    def check(self) -> Table:
        """Whether the cluster's responses are consistent, and whether recordings are complete; see ``Table.verdict``.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return self._table("check", _core.check(self._selected()))

    def gate(self, rules: str | Iterable[str] = (), *, file: _StrPath | None = None) -> Table:
        """Checks the runs against rules, such as ``"during.put.p99 <= 3 * before"``; see ``Table.verdict``.

        Args:
            rules: One or more rules, in the syntax of `analyze gate --rule`.
            file: A file with additional rules.

        Raises:
            ArgumentError: A rule is invalid, or no rule was given.
            NoRunsError: No run can be evaluated.
        """
        file = None if file is None else os.path.expanduser(file)
        return self._table("gate", _core.gate(self._selected(), [rules] if isinstance(rules, str) else list(rules), file))

    def compare(
        self,
        other: Run | Runs,
        *,
        metric: str | Iterable[str] | None = None,
        margin: float = 1.25,
        findings: bool = False,
        wide: bool = False,
    ) -> Table:
        """Whether other runs (B) were worse than these (A) during their faults; one row for each experiment and ``metric``.

        Each row has ``value_a``, ``value_b``, the ``change`` with its 95 % interval, and the ``answer``.

        Args:
            other: The runs to compare with; they may be in another folder.
            metric: Whose effects are compared: ``ops_per_s``, a latency such as ``response_due_p99_ms``, or ``not_ok_share``.
            margin: Two values or effects count as equal if they differ by at most this factor.
            findings: Instead, return one row per measured quantity, such as p99, that says whether B is worse than A.
            wide: Whether to add the effects, which are relative to each side's time without the fault, and their agreement.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        if not isinstance(other, Tables):
            raise ArgumentError(f"other={other!r}: expected runs\nhint: pass laggard.open(path) or runs.filter(label=pattern)")
        pairs = list(zip(self._names(), other._names(), strict=True))
        name, other_name = next((pair for pair in pairs if pair[0] != pair[1]), pairs[0])
        a, b = (*name, self._selected()), (*other_name, other._selected())
        answer = _core.compare(a, b, words("metric", metric), margin, findings, bool(wide))
        return self._table("findings" if findings else "compare", answer)

    def plot(
        self,
        kind: str | None = None,
        *,
        scale: str | None = None,
        by: _Keys = None,
        where: str | None = None,
        app: bool = False,
        from_s: float | str | None = None,
        to_s: float | str | None = None,
        title: str | None = None,
        width: str | float | None = None,
        metric: str | Iterable[str] | None = None,
        y_min: float | str | None = None,
        y_max: float | str | None = None,
        notes: bool = True,
        xscale: str | None = None,
        yscale: str | None = None,
        xlabel: str | Iterable[str] | None = None,
        ylabel: str | Iterable[str] | None = None,
        rename: Mapping[str, str] | None = None,
        limit: _Time | Iterable[_Time] | None = None,
        ax: Any = None,
        legend: bool = True,
    ) -> Plot:
        """Draws a plot. To go on in matplotlib, pass ``ax``, or call :meth:`Plot.to_matplotlib`.

        Args:
            kind: ``requests``, ``histogram``, ``throughput``, ``latency``, ``cdf``, ``delta``, ``phases``, ``recovery``,
                ``overview``, ``severity``, ``placement``, ``timeouts``, ``app-severity``, ``settings``,
                or ``members`` or ``app``, which need a single run.
                The default plot shows median, p99, throughput and failures over time, or the CDF of a log without timestamps.
            scale: For a ``cdf``: ``"nines"`` (90 %, 99 % and 99.9 % evenly spaced) or ``"linear"``.
            by, where: As in :meth:`summary`, with a colour for each group; for the first six kinds.
                ``by="value"`` or ``"label"`` draws all levels of a fault and their baseline on one axis.
            app: For ``requests`` and ``histogram``: draws the application's requests, whose ``kind`` is their name.
            from_s, to_s: The range of the time axis, in seconds or as in ``"1m30s"``.
            title: Replaces the heading; ``""`` removes it.
            width: Lays the plot out for a width, such as ``"85mm"``, ``"7in"`` or ``1200`` pixels.
            metric: The panels of ``overview``, ``settings``, ``severity``, ``delta`` or ``latency``, such as ``"response_due_p99_ms"``.
                Those of ``members`` are ``"throughput"``, ``"latency"``, ``"role"`` and the metrics of :meth:`member_samples`.
            y_min, y_max: The ends of the y axis, in the unit of its labels. ``"2s"``, ``"90%"`` or ``"100/s"`` applies
                to the panels with such a unit.
            notes: Whether notes and warnings are drawn. The plot's ``caption`` has them in either case.
            xscale, yscale: ``"linear"`` or ``"log"``.
            xlabel, ylabel: The label of the axis, or a list if the plot has different ones.
            rename: New names of legend entries, panels and axes, by their text or by the label of their runs.
                ``""`` removes a text.
            limit: Draws a labelled line at a latency or a throughput, such as ``"50ms"``, ``"100/s"`` or ``"SLO=50ms"``.
            ax: matplotlib axes to draw into, one for each panel. Several experiments fit a single one as ``cdf``, ``throughput``,
                ``latency``, ``overview`` or ``settings``; the last three then show p99, unless ``metric`` is given. Notes are not
                drawn there; the result has them as its ``caption``.
            legend: Whether ``ax`` gets a legend. Without one, ``ax.legend()`` or ``figure.legend()`` can place it.

        Raises:
            ArgumentError: The kind is unknown or needs a single run, an argument is invalid, or the plot does not fit.
            NoRunsError: No run has data for this plot.
        """
        if kind in ("members", "app") and isinstance(self, Sized) and len(self) != 1:
            raise ArgumentError(
                f"plot({kind!r}) draws one run, but {len(self)} are selected\nhint: select one, as in runs[0].plot({kind!r})"
            )
        if rename is not None and not isinstance(rename, Mapping):
            raise ArgumentError(f"rename={rename!r}: expected a dict, such as {{'baseline': 'no fault'}}")
        if ax is None and not legend:
            raise ArgumentError("legend=False only applies to ax\nhint: pass ax, or remove single entries with rename={'name': ''}")
        args: dict[str, object] = {"app": app, "title": title, "metric": words("metric", metric), "no_notes": not notes}
        args |= {"xlabel": words("xlabel", xlabel), "ylabel": words("ylabel", ylabel)}
        args["rename"] = [(str(old), str(new)) for old, new in (rename or {}).items()]
        scalars = {"from_s": from_s, "to_s": to_s, "width": width, "y_min": y_min, "y_max": y_max, "xscale": xscale, "yscale": yscale}
        for name, value in scalars.items():
            args[name] = None if value is None else str(value)
        args["limit"] = _limits(limit)
        keys = _keys(by)
        pictures, messages, caveats = _core.draw(self._selected(), kind, scale, keys, where, args)
        plot = Plot(kind or "throughput", pictures[0], messages)
        if ax is not None:
            axes = list_axes(ax)
            if len(axes) == 1 and kind in _HAVE_ONE_PANEL and plot._count_panels() > 1:
                if kind not in ("cdf", "throughput") and metric is None:
                    args["metric"] = ["response_due_p99_ms"]
                if kind not in ("overview", "settings") and by is None:
                    keys = ["label"]
                pictures, messages, caveats = _core.draw(self._selected(), kind, scale, keys, where, args)
                plot = Plot(kind, pictures[0], messages)
            plot._draw_into(axes, title, legend)
        for message in caveats:
            warnings.warn(message, LaggardWarning, stacklevel=3)
        return plot
