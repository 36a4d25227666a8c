"""Load, analyze and plot recordings of etcd clusters with slow members.

    >>> import laggard
    >>> runs = laggard.open("etcd_bench_results", pattern="loss*_mid")
    >>> print(runs.verdict())                       # what each fault did, in words
    >>> runs.overview().to_pandas()                 # one row for each experiment
    >>> runs.summary(by="label,member").to_pandas() # percentiles for each label and member
    >>> runs.plot("latency").save("latency.png")    # or .svg, .pdf

`open` takes a results folder, a run folder, a bundle, or a list of them. `pattern` selects runs by label, where `_mid` marks a fault
in the middle of a run; without it, all runs are opened, and `runs.labels` lists them. `help(laggard.open)` has its other options.

For your own analysis, take the requests. This is p99 by packet loss and member:

    >>> rows = runs.operations().to_pandas(categories=True).query("phase == 'during'")
    >>> rows.groupby(["fault_value", "role"]).response_due_ms.quantile(0.99).unstack()

In `response_due_ms`, a request that failed or timed out counts as the deadline, as in Laggard's tables. A percentile that reaches
the deadline is a lower bound. The example tells members apart by `role`, such as "slow follower" or "healthy leader", because the
slow member can have another `member_name` in each run.

Tables have the same names, columns and values as in `analyze`; `laggard.columns("summary")` describes one table's
columns. Long calls release the GIL and can be interrupted.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from laggard import _core
from laggard import errors as errors
from laggard._diagnosis import Diagnosis, diagnose
from laggard._hints import unknown_attribute
from laggard._plot import Plot
from laggard._runs import Run, Runs, write_report
from laggard._runs import open as open
from laggard._table import DOCUMENTED_AS, Table
from laggard.errors import LaggardError, LaggardWarning

# Not `open`: `from laggard import *` is not to take the place of the builtin.
__all__ = ["Diagnosis", "LaggardError", "LaggardWarning", "Plot", "Run", "Runs", "Table", "columns", "diagnose", "errors", "report"]

__version__: str = _core.VERSION
__commit__: str | None = _core.COMMIT


def columns(table: str | None = None) -> Table:
    """Describes the columns of a table and their units; by default, of all tables.

    Raises:
        ArgumentError: The table is unknown; the message lists the valid names.
    """
    # `app` and `samples` keep the meaning that they have in `analyze columns`.
    if table in DOCUMENTED_AS and table not in DOCUMENTED_AS.values():
        table = DOCUMENTED_AS[table]
    return Table("columns", _core.columns(table))


def report(runs: Runs | Run, path: str | os.PathLike[str] = "report.html", *, title: str | None = None, note: str | None = None) -> Path:
    """Writes a report of the runs to one self-contained HTML file, and returns its path.

    ``title`` heads the page, and ``note`` is a paragraph below it.

    Raises:
        NoRunsError: None of the runs is usable.
        OutputError: The file cannot be written.
    """
    return write_report(runs, path, title, note)


# Type checkers would accept every attribute.
if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        method = name if hasattr(Runs, name) else "summary"
        raise unknown_attribute("laggard", name, ["open", *__all__], f"open the runs first, as in laggard.open(path).{method}()")
