"""`analyze query` agrees with DuckDB, or refuses. LAGGARD_QUERIES=5000 runs more random queries."""

import decimal
import math
import os
import resource
import shlex
import subprocess
from collections.abc import Callable
from pathlib import Path

import duckdb
import pyarrow
import pytest
from conftest import FIXTURES, unpack
from pyarrow import parquet
from random_sql import TABLES, Generator

EVERYDAY = [
    "SELECT COUNT(*) / 9.0 FROM operations WHERE phase <> 'warm_up'",
    "SELECT COUNT(*) > 0 FROM operations WHERE response_ms > 100",
    "SELECT COUNT(*) FROM (SELECT run FROM operations UNION ALL SELECT run FROM faults) t",
    "SELECT DISTINCT run, QUANTILE_DISC(response_ms, 0.99) OVER (PARTITION BY run) FROM operations",
    "SELECT phase, 100.0 * COUNT(*) / SUM(COUNT(*)) OVER (), SUM(1) FROM operations GROUP BY phase",
    "WITH operations AS (SELECT * FROM operations WHERE phase = 'during') SELECT COUNT(*) FROM operations",
    "SELECT AVG(ok) OVER w, SUM(ok) OVER w FROM throughput WINDOW w AS (ORDER BY second)",
    "SELECT phase FROM operations GROUP BY phase ORDER BY COUNT(*) DESC, phase LIMIT 2",
    "SELECT run, MIN(response_ms), MAX(response_ms) FROM operations GROUP BY ALL",
    "SELECT phase, COUNT(*) AS n FROM operations GROUP BY phase HAVING phase = 'during' AND n > 1",
    "SELECT PERCENTILE_CONT(0.9) WITHIN GROUP (ORDER BY ok), PERCENTILE_DISC(0.5) WITHIN GROUP (ORDER BY ok) FROM summary",
    "SELECT QUANTILE_DISC(response_ms, 0.99) FILTER (WHERE phase = 'during') FROM operations",
    "SELECT O.RUN, MAX(OK) AS OK FROM THROUGHPUT o GROUP BY RUN",
    "SELECT -ok AS ok FROM throughput t ORDER BY t.ok LIMIT 3",
    "SELECT run FROM factors r WHERE NOT EXISTS (SELECT 1 FROM faults f WHERE f.run = r.run)",
    "SELECT a.run, b.kind FROM factors a, faults b WHERE a.run = b.run",
    "SELECT phase, QUANTILE_DISC(LENGTH(phase) / 4, 0.25) FROM summary GROUP BY phase",
    "SELECT 1 + 1, 'two''''s', 1 - -2, - -3",
    "SELECT QUANTILE_DISC(op_id, 0.07), PERCENTILE_DISC(0.28) WITHIN GROUP (ORDER BY op_id DESC) FROM operations WHERE op_id < 100 GROUP BY run",
    "SELECT DISTINCT QUANTILE_DISC(op_id, 0.07) OVER (PARTITION BY run) FROM operations WHERE op_id < 100",
    "SELECT op_id % 3 * 2, SUM(op_id + 1), COUNT(DISTINCT op_id * 2) FROM operations GROUP BY 1",
    "SELECT DISTINCT second - 1 FROM throughput EXCEPT SELECT second FROM throughput",
    "SELECT COUNT(b.ok) FROM throughput a LEFT JOIN throughput b ON a.second + 1 = b.second",
    "SELECT COUNT(*) FROM throughput a CROSS JOIN throughput b WHERE a.second * 2 = b.second * 3",
    "SELECT SUM(ok) OVER (PARTITION BY second % 2 ORDER BY -second) FROM throughput",
]
# Each would wrap around in polars. In DuckDB, `{wide}` casts to 128 bits.
LARGE = "9000000000000000000"
WIDENED = [
    "SELECT SQRT(AVG(end_ns{wide} * end_ns * 100)) FROM operations GROUP BY run, phase",
    "SELECT MAX(end_ns{wide} * end_ns * 100 % 1000003), MAX(POW(end_ns, 3)), POW(2, 64), POW(2, -1) FROM operations",
    f"SELECT MAX((op_id{{wide}} + {LARGE} + {LARGE}) // 4), MIN((-op_id{{wide}} - {LARGE} - {LARGE}) / 4) FROM operations",
    "SELECT ABS(CAST(-128 AS TINYINT){wide}), -CAST(-128 AS TINYINT){wide}, CAST(-128 AS TINYINT){wide} // -1, 2147483647{wide} + 1",
    "SELECT ABS(CAST(-9223372036854775807 - 1 AS BIGINT){wide}) // 2",
    "SELECT MIN(CAST(op_id AS UBIGINT){wide} - CAST(5 AS UBIGINT)), MAX(CAST(op_id AS INT){wide} * CAST(2000000000 AS INT)) FROM operations",
    f"SELECT SUM({LARGE} - op_id) OVER (PARTITION BY run) / 2, SUM({LARGE} - op_id) OVER (ORDER BY op_id) / 2 FROM operations",
    f"SELECT COUNT(*) FROM operations WHERE op_id{{wide}} * {LARGE} < 0",
    f"SELECT MAX(CASE WHEN op_id < 2 THEN op_id{{wide}} * {LARGE} END) FROM operations",
    f"SELECT COUNT(*) FROM operations a JOIN operations b ON a.run = b.run AND a.op_id = b.op_id AND a.op_id{{wide}} * {LARGE} < b.op_id",
    f"SELECT COUNT(*) FROM faults WHERE 0 IN (SELECT op_id FROM operations WHERE op_id{{wide}} * {LARGE} < 1) AND target >= 0",
]
TOO_LARGE = [
    f"SELECT {LARGE} + {LARGE}",
    f"SELECT {LARGE} * {LARGE} * {LARGE} / 2",
    f"SELECT op_id * {LARGE} // 1 FROM operations",
    "SELECT 1e30 // 1",
    f"SELECT SUM({LARGE} - op_id) FROM operations",
    f"SELECT SUM({LARGE} - op_id) FROM operations GROUP BY run",
    f"SELECT SUM({LARGE} - op_id) OVER (ORDER BY op_id) FROM operations",
    f"SELECT ARRAY_SUM([{LARGE}, {LARGE}])",
    "SELECT COUNT(*) FROM faults a JOIN faults b ON (a.target + 1) * 4294967296 * 4294967296 = b.target * 0",
    "SELECT CAST(end_ns AS INT) FROM operations",
    f"SELECT CAST(op_id * {LARGE} AS BIGINT) FROM operations",
    "SELECT ROUND(1.55, 4294967296)",
]
type RunQuery = Callable[[str], pyarrow.Table | str]
REFUSED = {
    "SELECT COUNT(*) FROM factors a LEFT JOIN faults b ON a.run = b.run AND a.members < b.target": "only with =",
    "SELECT run, ARG_MAX(op_id, end_ns) FROM operations GROUP BY run": "arg_max",
    "SELECT run FROM faults FULL JOIN factors USING (run)": "COALESCE",
    "SELECT MEDIAN(ok) OVER (ORDER BY second) FROM throughput WHERE label <> 'killed'": "window function median",
    "SELECT run, COUNT(*) FROM faults GROUP BY ROLLUP (run)": "ROLLUP",
}


@pytest.fixture(scope="module")
def query(analyzer, tmp_path_factory):
    """Returns the result of a query, or the message that refuses it."""
    folder = unpack(FIXTURES / "recorded.tar.zst", tmp_path_factory.mktemp("sql") / "it's here")

    def run(sql):
        done = subprocess.run([analyzer, "query", sql, "--dir", folder, "--format", "parquet"], capture_output=True, check=False)
        assert done.returncode in (0, 2), (sql, done.stderr)
        return done.stderr.decode() if done.returncode else parquet.ParquetFile(pyarrow.BufferReader(done.stdout)).read()

    return run


@pytest.fixture(scope="module")
def database(query):
    connection = duckdb.connect(config={"threads": 1})
    for table in TABLES:
        connection.from_arrow(query(f"SELECT * FROM {table.sql}")).create(table.sql)
    return connection


def is_number(value):
    return isinstance(value, int | float | decimal.Decimal)


def sort_key(row):
    """Orders rows by rounded numbers first, so that rounding errors in one column do not outweigh the next."""
    rounded = [(1, round(float(value) + math.pi, 5)) if is_number(value) else (0, str(value)) for value in row]
    return rounded, [float(value) for value in row if is_number(value)]


def difference(table, expected, is_ordered=False):
    rows = list(zip(*(column.to_pylist() for column in table.columns), strict=True))
    if len(rows) != len(expected):
        return f"{len(rows)} rows, DuckDB {len(expected)}"
    if not is_ordered:
        rows, expected = sorted(rows, key=sort_key), sorted(expected, key=sort_key)
    for row, other in zip(rows, expected, strict=True):
        for a, b in zip(row, other, strict=True):
            if a != b and not (is_number(a) and is_number(b) and math.isclose(a, b, abs_tol=1e-7)):
                return f"{row}, DuckDB {other}"
    return None


@pytest.mark.parametrize("sql", EVERYDAY)
def test_everyday_forms_work(query, database, sql):
    result = query(sql)
    assert not isinstance(result, str), result
    assert difference(result, database.execute(sql).fetchall()) is None


@pytest.mark.parametrize("sql", WIDENED)
def test_integers_are_widened(query: RunQuery, database: duckdb.DuckDBPyConnection, sql: str) -> None:
    result = query(sql.format(wide=""))
    assert not isinstance(result, str), result
    assert difference(result, database.execute(sql.format(wide="::HUGEINT")).fetchall()) is None


@pytest.mark.parametrize("sql", TOO_LARGE)
def test_integers_that_do_not_fit_are_refused(query: RunQuery, sql: str) -> None:
    result = query(sql)
    assert isinstance(result, str), result
    assert any(cause in result for cause in ("64 bits", "digits", "conversion from")), result


@pytest.mark.parametrize("text", ["LPAD(run, 999999)", "LPAD('a', 999999)"])
def test_text_beyond_memory_is_refused(analyzer: Path, generated: Callable[[int, int], Path], text: str) -> None:
    command = [str(analyzer), "query", f"SELECT {text} AS long, op_id FROM operations", "--format", "csv", "--dir", str(generated(1, 30_000))]
    done = subprocess.run(command, capture_output=True, text=True, check=False, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (8 << 30, 8 << 30)))
    assert (done.returncode, "the memory limit" in done.stderr) == (2, True), done.stderr


def test_columns_keep_their_names_unless_they_collide(query):
    result = query("SELECT run, COUNT(*), SUM(failed), MIN(ok), MAX(ok), 1 AS One FROM throughput GROUP BY run")
    assert result.column_names == ["run", "len", "failed", "min(ok)", "max(ok)", "One"]


@pytest.mark.parametrize("sql", REFUSED)
def test_refusal_names_the_construct_and_its_commands_work(query, database, analyze, sql, tmp_path, monkeypatch):
    problem, commands = query(sql).split("in DuckDB instead:\n")
    *exports, last = commands.strip().splitlines()
    assert REFUSED[sql] in problem
    monkeypatch.chdir(tmp_path)
    for export in exports:
        analyze(*shlex.split(export)[1:])
    assert sorted(duckdb.connect().execute(shlex.split(last)[2]).fetchall(), key=sort_key) == sorted(database.execute(sql).fetchall(), key=sort_key)


@pytest.mark.parametrize(
    ("join", "fits"),
    [("CROSS JOIN operations b", False), ("JOIN operations b USING (run)", False), ("JOIN operations b ON a.end_ns < b.end_ns", False), ("JOIN operations b USING (run, op_id)", True), ("CROSS JOIN operations b WHERE b.op_id < 3", True)],
)
def test_join_beyond_memory_is_refused(analyzer, generated, join, fits):
    command = [analyzer, "query", f"SELECT MAX(a.end_ns - b.start_ns) FROM operations a {join}", "--dir", generated(1, 30_000)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (8 << 30, 8 << 30)))
    assert (done.returncode, "join on more keys" in done.stderr) == (0 if fits else 2, not fits), done.stderr


def test_random_queries_equal_duckdb_or_are_refused(query, database):
    count = int(os.environ.get("LAGGARD_QUERIES", "300"))
    wrong = []
    refused = 0
    for seed in range(count):
        sql, is_ordered = Generator(seed).query()
        result = query(sql)
        if isinstance(result, str):
            refused += 1
            assert "duckdb -c" in result or "with AS" in result, (sql, result)
        elif found := difference(result, database.execute(sql).fetchall(), is_ordered):
            wrong.append(f"{seed}: {sql}: {found}")
    print(f"{count} queries: {refused} refused, {len(wrong)} different")
    assert not wrong, "\n".join(wrong)
    assert refused < count / 10
