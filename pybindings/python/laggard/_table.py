"""Tables that dataframe libraries can read without copying."""

from __future__ import annotations

import functools
import importlib.util
import operator
import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from html import escape
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, SupportsIndex

from laggard import _core
from laggard._hints import unknown_attribute
from laggard._optional import require
from laggard.errors import ArgumentError, LaggardError, UnreadableRunError

if TYPE_CHECKING:
    import pandas
    import polars
    import pyarrow

    from laggard._runs import _Source

__all__ = ["Table"]

# A recorded table is shown whole up to the first number of rows; of a longer one, the second number is shown.
_SHOWN_ROWS_MAX = 60
_PREVIEW_ROWS = 5
# A longer table of requests gives its rows away to pandas, and reads them again if it is used afterwards.
_RELEASED_ROWS_MIN = 1_000_000
# Each thread holds a column twice.
_CONVERTING_THREADS_MAX = 4
_PHASES = ["warm_up", "before", "during", "after", "edge", "all"]
_OUTCOMES = ["ok", "failed", "unknown", "unsent"]
# The tables that `analyze columns` lists under another name.
DOCUMENTED_AS = {
    "app": "app.parquet",
    "app_summary": "app",
    "delta_by_run": "delta",
    "latency_by_second": "latency",
    "member_samples": "samples",
    "samples": "samples.parquet",
    "severity_crossings": "crossings",
}


class Table:
    """A table of recorded or computed rows.

    It has the Arrow PyCapsule interface, so that ``pyarrow.table(table)``, ``polars.DataFrame(table)``,
    ``pandas.DataFrame.from_arrow(table)`` and DuckDB accept it directly. Column names end in their unit; missing values
    are null, never zero and never NaN. :func:`laggard.columns` describes the columns.

    Recorded tables (``Run.operations()`` and the like) are decoded in batches on every read; the table itself holds no rows.
    """

    __slots__ = ("_length", "_plot_notes", "_read_again", "_rows", "_source", "name")

    def __init__(
        self,
        name: str,
        rows: _core.Answer | _core.Rows,
        plot_notes: Iterable[str] = (),
        source: _Source | None = None,
        read_again: Callable[[], _core.Answer] | None = None,
    ) -> None:
        self.name = name
        self._plot_notes = tuple(plot_notes)
        self._rows = rows
        self._length = len(rows)
        self._source = source
        self._read_again = read_again

    def _load_rows(self) -> _core.Answer | _core.Rows:
        """Returns the rows, which are read again if they were given to pandas."""
        if self._read_again is None or len(self._rows) == self._length:
            return self._rows
        problem = "to_pandas() freed this table's rows, and its runs have changed since\nhint: call operations() again"
        try:
            rows = self._read_again()
        except LaggardError as error:
            raise UnreadableRunError(problem) from error
        if len(rows) != self._length:
            raise UnreadableRunError(problem)
        self._rows = rows
        return rows

    # Type checkers would accept every attribute and index.
    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> object:
            raise unknown_attribute("Table", name, dir(Table), "for a dataframe's methods and columns, call .to_pandas() first")

        def __getitem__(self, key: object) -> object:
            raise TypeError(f"a Table cannot be indexed\nhint: convert it first: table.to_pandas()[{key!r}]")

    @property
    def columns(self) -> list[str]:
        """Names of the columns."""
        return self._rows.columns

    def __len__(self) -> int:
        """Number of rows."""
        return self._length

    def __bool__(self) -> bool:
        """For a gate or a check, whether it passed, so that ``assert runs.gate(...)`` works; otherwise whether it has rows."""
        return len(self) > 0 if self.verdict is None else self.verdict == "pass"

    @property
    def shape(self) -> tuple[int, int]:
        """Number of rows, number of columns."""
        return len(self), len(self.columns)

    @property
    def notes(self) -> list[str]:
        """The notes that qualify the numbers, such as skipped or disturbed runs, and a comparison's overall verdict.

        The recorded tables of a single run have no notes, even if the run was disturbed.
        """
        own = self._rows.notes if isinstance(self._rows, _core.Answer) else []
        return list(dict.fromkeys([*self._plot_notes, *own]))

    @property
    def units(self) -> dict[str, str]:
        """The unit of each column, as in :func:`laggard.columns`. Empty for a query, which may rescale a column and keep its name."""
        if self.name == "query":
            return {}
        table = DOCUMENTED_AS.get(self.name, self.name)
        units = {}
        for column in self.columns:
            by_table = _units_by_column().get(column, {})
            documented = [by_table[name] for name in (table, "appended", "factors") if name in by_table]
            candidates = set(documented[:1] or by_table.values())
            if len(candidates) == 1:
                units[column] = candidates.pop()
        return units

    def head(self, n: int = 5) -> Table:
        """The first ``n`` rows. Of a recorded table, only these are decoded.

        Raises:
            ArgumentError: ``n`` is not a whole number of 0 or more.
        """
        if not isinstance(n, SupportsIndex) or operator.index(n) < 0:
            raise ArgumentError(f"n={n!r}: expected a whole number of 0 or more")
        return Table(self.name, self._load_rows().head(min(operator.index(n), len(self))), self._plot_notes, self._source)

    @property
    def verdict(self) -> str | None:
        """For :meth:`Runs.gate` and :meth:`Runs.check`: ``pass``, ``fail`` or ``cannot tell``; None for other tables."""
        if self.name not in ("gate", "check") or not isinstance(self._rows, _core.Answer):
            return None
        said = {None: "pass", 4: "fail", 5: "cannot tell"}[self._rows.verdict]
        # What could not be read may be what does not pass.
        return "cannot tell" if said == "pass" and self._rows.unreadable else said

    def __arrow_c_stream__(self, requested_schema: object | None = None) -> object:
        """The rows as an Arrow C stream in a PyCapsule."""
        return self._load_rows().__arrow_c_stream__(requested_schema)

    def to_arrow(self) -> pyarrow.Table:
        """The rows as a ``pyarrow.Table``.

        Raises:
            MissingDependencyError: pyarrow is not installed.
            UnreadableRunError: Recorded rows are damaged.
        """
        arrow = require("pyarrow", "to_arrow")
        reader = self._reader(arrow)
        table: pyarrow.Table = arrow.Table.from_batches(list(_read(arrow, reader)), schema=reader.schema)
        return table

    def batches(self) -> Iterator[pyarrow.RecordBatch]:
        """Yields ``pyarrow.RecordBatch``es. Recorded tables keep only one batch (about 260,000 rows) in memory.

        Raises:
            MissingDependencyError: pyarrow is not installed.
            UnreadableRunError: Recorded rows are damaged.
        """
        arrow = require("pyarrow", "batches")
        return _read(arrow, self._reader(arrow))

    def to_pandas(self, *, categories: bool | Sequence[str] | None = False, **options: Any) -> pandas.DataFrame:
        """The rows as a ``pandas.DataFrame``.

        ``frame.attrs["notes"]`` and ``frame.attrs["units"]`` hold :attr:`notes` and :attr:`units`.
        Integer columns with missing values become floats with NaN, as usual in pandas.

        Args:
            categories: If true, text becomes ordered categories, which take far less memory: labels are ordered by the
                fault's strength, and phases by time. Booleans get pandas' nullable type. A list of columns is passed to pyarrow.
            options: Passed to ``pyarrow.Table.to_pandas``; ``split_blocks=True, self_destruct=True`` avoids a second copy.

        Raises:
            MissingDependencyError: pandas or pyarrow is not installed.
            UnreadableRunError: Recorded rows are damaged.
        """
        library = require("pandas", "to_pandas")
        attributes = {"notes": self.notes, "units": self.units}
        if self._read_again is not None and len(self) >= _RELEASED_ROWS_MIN:
            frames = self._release_columns(lambda column: column._convert_to_pandas(library, categories, options))
            frame: pandas.DataFrame = library.DataFrame({name: part[name] for part in frames for name in part}, copy=False)
        else:
            frame = self._convert_to_pandas(library, categories, options)
        frame.attrs.update(attributes)
        return frame

    def _convert_to_pandas(self, library: Any, categories: bool | Sequence[str] | None, options: dict[str, Any]) -> Any:
        if categories is True:
            arrow = require("pyarrow", "to_pandas")
            defaults = {"types_mapper": {arrow.bool_(): library.BooleanDtype()}.get}
            return self._to_arrow_with_categories(arrow).to_pandas(**defaults | options)
        names = [categories] if isinstance(categories, str) else categories or None
        return self.to_arrow().to_pandas(**options | {"categories": names})

    def _release_columns[T](self, convert: Callable[[Table], T]) -> list[T]:
        """Converts the columns in parallel, and frees each after its use, so that the rows are never in memory twice."""
        rows = self._load_rows()
        assert isinstance(rows, _core.Answer)
        columns = dict(enumerate(rows.split_columns()))
        self._rows = rows.without_rows()
        del rows

        def convert_and_free(index: int) -> T:
            converted = convert(Table(self.name, columns.pop(index)))
            _core.release_memory()
            return converted

        with ThreadPoolExecutor(min(os.process_cpu_count() or 1, _CONVERTING_THREADS_MAX)) as pool:
            return list(pool.map(convert_and_free, list(columns)))

    def _to_arrow_with_categories(self, arrow: Any) -> pyarrow.Table:
        rows = self._load_rows()
        views = SimpleNamespace(__arrow_c_stream__=lambda _=None: rows.stream_views()) if isinstance(rows, _core.Answer) else rows
        reader = arrow.RecordBatchReader.from_stream(views)
        texts = [field.name for field in reader.schema if field.type in (arrow.string(), arrow.large_string(), arrow.string_view())]
        batches = [_encode(arrow, batch, texts) for batch in _read(arrow, reader)]
        table = arrow.Table.from_batches(batches or [_encode(arrow, arrow.RecordBatch.from_pylist([], reader.schema), texts)])
        for name in texts:
            column = table[name].combine_chunks()
            values = column.dictionary.to_pylist()
            order = self._rows.sort_categories(name, values)
            rank_by_value = {value: rank for rank, value in enumerate(order)}
            ranks = arrow.array([rank_by_value[value] for value in values], arrow.int8() if len(order) < 128 else arrow.int32())
            ordered = arrow.DictionaryArray.from_arrays(ranks.take(column.indices), arrow.array(order, arrow.string()), ordered=True)
            table = table.set_column(table.column_names.index(name), name, ordered)
        return table

    def _reader(self, arrow: Any) -> Any:
        return arrow.RecordBatchReader.from_stream(self)

    def to_polars(self, *, categories: bool = False) -> polars.DataFrame:
        """The rows as a ``polars.DataFrame``.

        Args:
            categories: If true, phases, outcomes, labels and other settings become ``polars.Enum``, ordered as in
                :meth:`to_pandas`, and other text ``polars.Categorical``. The frames of one folder can be concatenated.

        Raises:
            MissingDependencyError: polars is not installed.
            UnreadableRunError: Recorded rows are damaged.
        """
        library = require("polars", "to_polars")
        if isinstance(self._rows, _core.Answer):
            frame: polars.DataFrame = library.DataFrame(self._load_rows())
        elif importlib.util.find_spec("pyarrow"):
            frame = library.from_arrow(self.to_arrow())
        else:
            # Slower, but polars cannot be interrupted while it reads a file's stream itself.
            frame = library.DataFrame(self._rows.read())
        if categories:
            known = self._list_categories(library)
            for name in frame.select(library.col(library.String)).columns:
                is_known = name in known and set(frame[name].unique().drop_nulls()) <= set(known[name])
                frame = frame.with_columns(frame[name].cast(library.Enum(known[name]) if is_known else library.Categorical))
        return frame

    def to_latex(self) -> str:
        """The printed table as LaTeX, with its bounds, marks and warnings. The document needs the package booktabs.

        Raises:
            ArgumentError: The table has too many cells for text.
            UnreadableRunError: Recorded rows are damaged.
        """
        rows = self._load_rows()
        return (rows if isinstance(rows, _core.Answer) else rows.read()).to_latex()

    def _list_categories(self, polars: Any) -> dict[str, list[str]]:
        """Returns the values that columns have in the whole folder, in order."""
        known = {"phase": _PHASES, "outcome": _OUTCOMES}
        if self._source is not None:
            factors = _core.query(self._source.select(set()), "SELECT * FROM factors")
            for column in polars.DataFrame(factors).select(polars.col(polars.String)):
                known[column.name] = factors.sort_categories(column.name, column.unique().drop_nulls().to_list())
        return known

    def _title(self) -> str:
        rows, columns = self.shape
        return f"{self.name}: {rows} rows, {columns} columns"

    def _preview(self) -> _core.Answer:
        if isinstance(self._rows, _core.Answer):
            return self._rows
        return (self._rows if len(self) <= _SHOWN_ROWS_MAX else self._rows.head(_PREVIEW_ROWS)).read()

    def _describe_failure(self, error: LaggardError) -> str:
        return f"{', '.join(self.columns)}\ncannot show the rows: {error}"

    def __repr__(self) -> str:
        try:
            text = self._preview().text.rstrip()
        except LaggardError as error:
            text = self._describe_failure(error)
        return f"<laggard.Table {self._title()}>\n{text}"

    def _repr_html_(self) -> str:
        if isinstance(self._rows, _core.Answer):
            return self._rows.html
        try:
            html = self._preview().html
        except LaggardError as error:
            html = f"<pre>{escape(self._describe_failure(error))}</pre>"
        return f"<p>{escape(self._title())}</p>{html}"


@functools.cache
def _units_by_column() -> dict[str, dict[str, str]]:
    """For each name of a column, its unit in each table that has it."""
    units: dict[str, dict[str, str]] = {}
    for table, column, unit in _core.column_units():
        units.setdefault(column, {})[table] = unit
    return units


def _encode(arrow: Any, batch: pyarrow.RecordBatch, texts: list[str]) -> pyarrow.RecordBatch:
    """Replaces columns of text by codes."""
    columns = {name: batch[name] for name in batch.schema.names}
    return arrow.record_batch(columns | {name: columns[name].cast(arrow.large_string()).dictionary_encode() for name in texts})


def _read(arrow: Any, reader: Any) -> Iterator[pyarrow.RecordBatch]:
    """The batches, one by one: in between, Ctrl-C is heard."""
    while True:
        try:
            batch = reader.read_next_batch()
        except StopIteration:
            return
        except (arrow.ArrowException, OSError) as problem:
            raise UnreadableRunError(str(problem)) from problem
        yield batch
