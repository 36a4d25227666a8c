"""Generates queries whose result SQL defines completely, over tables with nulls and ties."""

import random
from dataclasses import dataclass, field


@dataclass
class Source:
    """A FROM clause and its columns. `unique` orders its rows without ties."""

    sql: str
    integers: list
    floats: list
    texts: list
    unique: list = field(default_factory=list)

    def qualified(self, alias):
        lists = (self.integers, self.floats, self.texts, self.unique)
        return Source(f"{self.sql} {alias}", *([f"{alias}.{name}" for name in names] for names in lists))


OPERATIONS = Source("operations", ["second", "member", "raft_term", "op_id"], ["response_ms", "service_ms"], ["run", "phase", "error"], ["run", "op_id"])
THROUGHPUT = Source("throughput", ["second", "ok", "failed_unknown"], ["ops_per_s", "not_ok_share"], ["run", "label"], ["run", "second"])
SUMMARY = Source("summary", ["ok", "in_flight", "failed"], ["ops_per_s", "response_due_p50_ms"], ["run", "phase"], ["run", "kind", "phase"])
FAULTS = Source("faults", ["target", "peer"], ["delay_us"], ["run", "kind"], ["run", "fault_id"])
FACTORS = Source("factors", ["at_ms", "members"], ["fault_value"], ["run", "label", "fault_kind"], ["run"])
SMALL = [THROUGHPUT, SUMMARY, FAULTS, FACTORS]
TABLES = [OPERATIONS, *SMALL]

# A template's fields are expanded by the methods of `Generator` with their names.
INTEGERS = [
    "({integer} + {integer})", "({integer} - {small})", "({integer} * {small})", "(({integer} - 5) % 3)", "(-{integer})",
    "ABS({integer} - 4)", "COALESCE({integer}, {small})", "NULLIF({integer}, {small})", "GREATEST({integer}, {integer})",
    "LENGTH({text})", "CASE WHEN {condition} THEN {integer} END", "CASE WHEN {condition} THEN 1 ELSE 0 END",
    "CASE {integer} WHEN 1 THEN 7 WHEN {integer} THEN 8 ELSE {integer} END",
]
FLOATS = ["({integer} / 4)", "({float} * 2)", "({float} - {integer})", "FLOOR({float})", "ROUND({integer} / 2)", "COALESCE({float}, 0.5)"]
TEXTS = ["UPPER({text})", "({text} || '/' || {text})", "CONCAT({text}, 'x')", "SUBSTR({text}, 2, 3)", "COALESCE({text}, 'it''s')"]
CONDITIONS = [
    "{integer} {comparison} {small}", "{integer} {comparison} {integer}", "{float} {comparison} 3.5", "{value} IS NULL",
    "{value} IS NOT NULL", "{text} = 'during'", "{text} {maybe_not} LIKE '%e_'", "{integer} {maybe_not} IN (0, 2, 3)",
    "{integer} {maybe_not} IN (1, NULL)", "{integer} {maybe_not} BETWEEN 1 AND {integer}",
    "({integer} IS DISTINCT FROM {integer})", "({condition} AND {condition})", "({condition} OR {condition})",
    "(NOT {condition})", "(({condition}) IS NOT TRUE)",
]
SUBQUERIES = [
    "{integer} {maybe_not} IN (SELECT in_flight FROM summary)", "{text} {maybe_not} IN (SELECT run FROM faults)",
    "{integer} {maybe_not} IN (SELECT target FROM faults WHERE target > {small})", "{integer} > (SELECT MIN(target) FROM faults)",
]
# These are exact, so they can be sorted and compared.
COUNTS = ["COUNT(*)", "COUNT(*)", "COUNT({value})", "SUM({integer})", "SUM({small})", "MIN({integer})", "MAX({integer})"]
AGGREGATES = [
    *COUNTS, "AVG({number})", "SUM({float})", "MAX({float})", "MIN({text})", "COUNT(DISTINCT {value})", "MEDIAN({number})",
    "STDDEV({integer})", "QUANTILE_DISC({number}, 0.75)", "QUANTILE_CONT({number}, 0.9)",
]
PERCENTILES = [
    "PERCENTILE_DISC(0.25) WITHIN GROUP (ORDER BY {number} {direction})",
    "PERCENTILE_CONT(0.9) WITHIN GROUP (ORDER BY {number} {direction})",
]
POSITIONAL = ["ROW_NUMBER()", "LAG({value})", "LEAD({value}, 2)", "FIRST_VALUE({value})", "LAST_VALUE({value})"]
FRAMES = ["", "", "ROWS UNBOUNDED PRECEDING", "ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING"]


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.source = OPERATIONS
        self.depth = 0

    def __getitem__(self, name):
        return getattr(self, name)()

    def chance(self, probability):
        return self.random.random() < probability

    def pick(self, *templates):
        self.depth += 1
        text = self.random.choice(templates).format_map(self)
        self.depth -= 1
        return text

    def several(self, template, least, most):
        return list(dict.fromkeys(self.pick(template) for _ in range(self.random.randint(least, most))))

    def term(self, columns, templates):
        if self.depth < 7 and self.chance(0.3):
            return self.pick(*templates)
        return self.pick(*columns).upper() if self.chance(0.05) else self.pick(*columns)

    def small(self):
        return self.pick("0", "1", "2", "3", "100")

    def comparison(self):
        return self.pick("=", "<>", "<", ">=")

    def maybe_not(self):
        return self.pick("", "NOT")

    def direction(self):
        return self.pick("", "DESC")

    def sorting(self):
        return self.pick("{direction}", "{direction} NULLS FIRST", "{direction} NULLS LAST")

    def integer(self):
        return self.term(self.source.integers, INTEGERS)

    def float(self):
        return self.term(self.source.floats, FLOATS)

    def text(self):
        return self.term(self.source.texts, TEXTS)

    def number(self):
        return self.pick("{integer}", "{float}")

    def key(self):
        return self.pick("{integer}", "{text}")

    def value(self):
        return self.pick("{integer}", "{float}", "{text}")

    def condition(self):
        return self.pick(*CONDITIONS)

    def where(self):
        return "WHERE " + self.pick(*SUBQUERIES) if self.chance(0.08) else self.pick("", "WHERE {condition}")

    def filter(self):
        return self.pick("", "", "", " FILTER (WHERE {condition})")

    def count(self):
        return self.pick(*COUNTS) + self.filter()

    def aggregate(self):
        if self.chance(0.25):
            return self.pick(
                "{count} / 9.0", "{count} > 0", "{count} - {count}", "{count} - SUM({count}) OVER ()",
                "RANK() OVER (ORDER BY {count} {sorting})", "CASE WHEN {count} > 2 THEN 'many' END",
            )
        return self.pick(*AGGREGATES, *PERCENTILES) + self.filter()

    def window(self):
        partition = self.pick("", "PARTITION BY {key}", "PARTITION BY {key}, {text}")
        order = self.several("{value} {sorting}", 1, 2)
        if self.source.unique and self.chance(0.4):
            function = self.pick(*POSITIONAL, "{count}")
            return f"{function} OVER ({partition} ORDER BY {', '.join(order + self.source.unique)} {self.pick(*FRAMES)})"
        if self.chance(0.4):
            return f"{self.pick(*AGGREGATES)}{self.filter()} OVER ({partition})"
        return f"{self.pick('RANK()', 'DENSE_RANK()', '{count}', '{count}', 'AVG({number})')} OVER ({partition} ORDER BY {', '.join(order)})"

    def table(self):
        self.source = self.random.choice(TABLES)
        return self.source

    def join(self):
        left = (self.subquery() if self.chance(0.2) else self.table()).qualified("a")
        right = self.random.choice(SMALL[2:] if "operations" in left.sql else SMALL).qualified("b")
        first = self.pick(*left.integers)
        second = self.pick(*right.integers)
        constraint = self.pick(
            "USING (run)", "ON a.run = b.run", "ON b.run = a.run", f"ON {first} = {second}",
            f"ON a.run = b.run AND {first} {{comparison}} {second} + 1", f"ON a.run = b.run AND {second} {{comparison}} 1",
            f"ON a.run = b.run AND {first} = 1",
        )
        kind = self.pick("", "", "LEFT", "LEFT", "RIGHT", "FULL", "CROSS")
        sql = f"{left.sql} {kind} JOIN {right.sql} {'' if kind == 'CROSS' else constraint}"
        texts = left.texts + right.texts + (["run"] if sql.endswith("USING (run)") else [])
        unique = left.unique + right.unique if left.unique else []
        return Source(sql, left.integers + right.integers, left.floats + right.floats, texts, unique)

    def branch(self):
        source = self.table()
        return self.pick(
            f"SELECT run, {{integer}} AS ok, {{float}} AS x FROM {source.sql} {{where}}",
            f"SELECT DISTINCT {{text}} AS run, {{integer}} AS ok, 1.5 AS x FROM {source.sql}",
            f"SELECT run, {{count}} AS ok, MAX({{float}}) AS x FROM {source.sql} {{where}} GROUP BY run, {{key}}",
            f"SELECT run, RANK() OVER (ORDER BY {{key}}) AS ok, {{float}} AS x FROM {source.sql}",
        )

    def subquery(self):
        operator = self.pick("UNION", "UNION ALL", "EXCEPT", "INTERSECT")
        sql = self.pick("({branch})", f"({{branch}} {operator} {{branch}})", "({branch} ORDER BY 3 {sorting}, ok, 1 LIMIT 9)")
        return Source(sql, ["ok"], ["x"], ["run"])

    def query(self):
        """Returns a query, and whether the order of its rows is defined."""
        prefix = ""
        self.source = self.random.choice([self.table, self.table, self.join, self.subquery])()
        if self.source.integers == ["ok"]:
            name = self.pick("t", "operations", "summary")
            prefix = f"WITH {name} AS {self.source.sql} " if self.chance(0.6) else ""
            self.source.sql = name if prefix else f"{self.source.sql} t"

        clauses = self.where()
        if self.chance(0.5):
            keys = self.several("{key}", 0, 2)
            items = keys + self.several("{aggregate}", 1, 3)
            if keys:
                clauses += " GROUP BY " + ", ".join(self.pick(key, key, str(index + 1)) for index, key in enumerate(keys))
            clauses += self.pick("", "", " HAVING {count} > 1", *(f" HAVING {key} IS NOT NULL" for key in keys))
            order = self.several("{count} {sorting}", 0, 1) + keys
        else:
            items = self.several("{value}", 0, 2) + [self.pick("{window}", "{window}", "{condition}", "{small}")]
            if self.chance(0.1):
                clauses += self.pick(" QUALIFY RANK() OVER (PARTITION BY {key} ORDER BY {value} {sorting}) <= 2")
            order = self.several("{value} {sorting}", 0, 2) + self.source.unique if self.source.unique else []
        is_ordered = bool(order) and self.chance(0.5)
        if is_ordered:
            clauses += f" ORDER BY {', '.join(order)} {self.pick('', 'LIMIT 5', 'LIMIT 3 OFFSET 2')}"
        named = (self.pick(item, f"{item} AS c{index}", f"{item} AS C{index}") for index, item in enumerate(items))
        return f"{prefix}SELECT {', '.join(named)} FROM {self.source.sql} {clauses}", is_ordered
