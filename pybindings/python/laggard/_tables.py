"""Makes the tables and plots of runs."""

from __future__ import annotations

import os
import warnings
from collections.abc import Iterable, Mapping, Sized
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from laggard import _core
from laggard._hints import explain_method_arguments, unknown_attribute
from laggard._plot import Plot, list_axes
from laggard._table import Table
from laggard.errors import ArgumentError, LaggardWarning

if TYPE_CHECKING:
    from laggard._runs import Run, Runs

__all__ = ["Tables", "computed_table", "words"]

_StrPath = str | os.PathLike[str]
_Keys = str | Iterable[str] | None
_Limit = float | str | timedelta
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


def _limits(limit: _Limit | Iterable[_Limit] | None) -> list[str]:
    if limit is None:
        return []
    if isinstance(limit, Mapping):
        return [f"{name}={text}" for name, value in limit.items() for text in _limits(value)]
    if isinstance(limit, timedelta):
        return [f"{limit.total_seconds()}s"]
    if isinstance(limit, Iterable) and not isinstance(limit, str):
        return [text for one in limit for text in _limits(one)]
    return [str(limit)]


def computed_table(name: str, answer: _core.Answer) -> Table:
    """A table, whose warnings are also raised, because pandas drops ``attrs`` in a merge."""
    for message in answer.warnings:
        warnings.warn(message, LaggardWarning, stacklevel=4)
    return Table(name, answer)


@explain_method_arguments
class Tables:
    """The tables of `analyze` for one or more runs, with the same names, columns and values.

    :func:`laggard.columns` describes the columns and their units. Fault-free runs in the same results folder are used
    for comparison, as on the command line.
    """

    __slots__ = ()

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

    def overview(self) -> Table:
        """One row for each experiment: its fault, and throughput, median, p99 and unacknowledged share in each phase.

        Percentiles cover all requests, and ``*_bound_from`` says which are lower bounds. For a fault that lasts the whole run,
        the ``before_*`` columns show its baselines. Repeats in which the leader changed have a separate row.

        Raises:
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("overview", _core.overview(self._selected()))

    def list(self) -> Table:
        """One row for each run: fault, target, fault start and end (s after the warm-up), role in its sweep, and caveats.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("list", _core.list_runs(self._selected()))

    def factors(self) -> Table:
        """One row for each run with its settings, such as ``fault_kind``, ``fault_value`` and ``rate_per_s``.

        ``fault_value`` is the fault's strength: percent for loss, milliseconds for a delay. Other tables have it too, with
        ``fault_kind``, ``repeat`` and each setting that differs between the runs.
        ``laggard.columns("factors")`` describes all columns.

        Raises:
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("factors", _core.query(self._selected(), "SELECT * FROM factors"))

    def summary(self, by: _Keys = None, *, where: str | None = None) -> Table:
        """Counts, throughput and exact percentiles, one row for each run, kind of operation and phase.

        ``service_*_ms`` is measured from sending a request, and ``response_*_ms`` from its scheduled start. Both cover
        acknowledged operations; ``response_due_*_ms`` covers all scheduled ones. Percentiles are nearest-rank.

        Args:
            by: Keys to group by, such as ``"member"``, ``"label,role"`` or ``["label", "role"]``: ``member``, ``role``, ``kind``,
                ``phase``, ``outcome``, ``error``, ``worker``, ``run``, ``label``, or a column of ``laggard.columns("factors")``.
            where: An SQL condition that operations must meet, such as ``"kind = 'put'"``; see ``laggard.columns("operations")``.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("summary", _core.summary(self._selected(), _keys(by), where))

    def throughput(self, by: _Keys = "run", *, where: str | None = None) -> Table:
        """Operations in each second after the warm-up, by outcome; with ``by="member"`` one row for each second and member.

        ``since_fault_s`` counts the seconds from the fault's start. :meth:`latency` has the percentiles of each second.

        Args:
            by, where: As in :meth:`summary`.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("throughput", _core.throughput(self._selected(), _keys(by), where))

    def latency(self, by: _Keys = "run", *, where: str | None = None) -> Table:
        """Percentiles, such as ``response_due_p99_ms``, of the operations that were due in each second after the warm-up.

        While all clients of a closed loop wait, none is due. Such a second has no percentiles, and causes a warning.

        Args:
            by, where: As in :meth:`summary`.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("latency_by_second", _core.latency(self._selected(), _keys(by), where))

    def cdf(self, by: _Keys = None, *, where: str | None = None) -> Table:
        """Distributions of service and response time (ms) by run, kind of operation and phase.

        Args:
            by, where: As in :meth:`summary`.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("cdf", _core.cdf(self._selected(), _keys(by), where))

    def delta(self, by: _Keys = "label", *, where: str | None = None) -> Table:
        """How much each fault changed latency and throughput, with 95 % intervals.

        Compares with the time before the fault, or with the baseline runs if the fault lasts the whole run. The columns that end
        in ``_answer`` say whether it is worse, as the verdict does.

        Args:
            by: ``"label"`` pools repeats (t intervals between runs); ``"run"`` keeps runs separate (within-run block bootstrap,
                never marked significant). Other keys of :meth:`summary` subdivide these rows.
            where: As in :meth:`summary`.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        keys = _keys(by)
        return computed_table("delta_by_run" if "run" in keys else "delta", _core.delta(self._selected(), keys, where))

    def query(self, sql: str) -> Table:
        """The result of an SQL ``SELECT`` over these runs, as in `analyze query`.

        The tables are ``operations``, ``samples``, ``faults``, ``app``, ``runs``, ``factors``, and computed ones such as ``summary``
        and ``delta``. :func:`laggard.columns` describes their columns.

        Raises:
            ArgumentError: The SQL is invalid, or names an unknown table or column.
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("query", _core.query(self._selected(), sql))

    def recovery(self, by: str = "label", *, hold_s: float = 2.0, share: float = 95.0) -> Table:
        """How runs recovered after their faults; the recovery time is null if no recovery was observed.

        Args:
            by: ``"label"`` or ``"run"``.
            hold_s: Seconds for which throughput must stay at the recovered level.
            share: Percentage of the pre-fault throughput that counts as recovered.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("recovery", _core.recovery(self._selected(), by, hold_s, share))

    def severity(
        self,
        metric: str | Iterable[str] | None = None,
        *,
        crossings: bool = False,
        begins: float = 10.0,
        certain: float = 50.0,
    ) -> Table:
        """Performance loss at each fault strength.

        Args:
            metric: ``ops_per_s``, or a latency such as ``response_due_p99_ms``. Default: throughput, p50 and p99 of response time.
            crossings: Instead, return the fault strengths at which the loss reaches ``begins`` and ``certain``.
            begins, certain: The lower and upper thresholds, in percent of performance lost.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        name = "severity_crossings" if crossings else "severity"
        return computed_table(name, _core.severity(self._selected(), words("metric", metric), crossings, begins, certain))

    def etcd(self, *, findings: bool = False, hold_s: float = 2.0, share: float = 95.0) -> Table:
        """Compares etcd versions and flags under the same fault: which is worse, in which metric, and with what confidence.

        Args:
            findings: Instead, return one row per pair of etcd configurations and measured quantity, such as p99.
            hold_s, share: As in :meth:`recovery`.

        Raises:
            NoRunsError: No runs with the same fault differ only in etcd version or flags.
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("findings" if findings else "etcd", _core.etcd(self._selected(), bool(findings), hold_s, share))

    def detection(self) -> Table:
        """Seconds from fault injection to each of four events: clients slow down, a member reports a problem, an election
        starts, and throughput recovers.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("detection", _core.detection(self._selected()))

    def placement(self) -> Table:
        """How the effect of a fault depends on which member is slow and which member the clients connect to.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("placement", _core.placement(self._selected()))

    def causes(self) -> Table:
        """Member metrics during a fault (fsync, peer latency, replication lag), and whether each one rose.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("causes", _core.causes(self._selected()))

    def app_summary(self, by: str = "label") -> Table:
        """What applications did, as in `analyze app`: requests, exits, events, failovers and downtime, by phase of the run.

        Args:
            by: ``"label"`` or ``"run"``.

        Raises:
            NoRunsError: No run has an application.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("app_summary", _core.app_summary(self._selected(), by))

    def verdict(self, by: str = "label", *, hold_s: float = 2.0, share: float = 95.0) -> Table:
        """Effect of the faults in a headline per ``"run"``, ``"label"`` or ``"sweep"``, with its numbers.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("verdict", _core.verdict(self._selected(), by, hold_s, share))

    def findings(self, by: str = "label", *, hold_s: float = 2.0, share: float = 95.0) -> Table:
        """Whether the fault changed each measured quantity, such as p99, per ``"run"`` or ``"label"``; worst first.

        Args:
            hold_s, share: As in :meth:`recovery`.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("findings", _core.findings(self._selected(), by, hold_s, share))

    def member_samples(self, metric: str | Iterable[str] | None = None) -> Table:
        """The members' sampled metrics by second, as in `analyze samples`: one row per second, member and metric.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
            ArgumentError: An argument is invalid.
        """
        return computed_table("member_samples", _core.samples(self._selected(), words("metric", metric)))

    def check(self) -> Table:
        """Whether the cluster's responses are consistent, and whether recordings are complete; see ``Table.verdict``.

        Raises:
            NoRunsError: No run has the required data; the message explains why.
            UnreadableRunError: All runs are damaged.
        """
        return computed_table("check", _core.check(self._selected()))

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
        return computed_table("gate", _core.gate(self._selected(), [rules] if isinstance(rules, str) else list(rules), file))

    def compare(
        self, other: Run | Runs, *, metric: str | Iterable[str] | None = None, margin: float = 1.25, findings: bool = False
    ) -> Table:
        """Whether faults had the same effect in other runs (B) as in these (A).

        Each row has the effect in B divided by the effect in A, its 95 % interval, and a verdict. ``value_a``, ``value_b`` and
        ``answer`` have what `analyze compare` prints: the values during the fault, and whether B is worse.

        Args:
            other: The runs to compare with; they may be in another folder.
            metric: ``ops_per_s``, a latency such as ``response_due_p99_ms``, or ``not_ok_share``. Default: throughput, p50 and p99
                of response time, and the share of unacknowledged operations. Ignored when comparing two single runs.
            margin: Two effects count as equal if they differ by at most this factor.
            findings: Instead, return one row per measured quantity, such as p99, that says whether B is worse than A.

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
        return computed_table("findings" if findings else "compare", _core.compare(a, b, words("metric", metric), margin, findings))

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
        limit: _Limit | Iterable[_Limit] | None = None,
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
