"""Percentiles of response time by run, phase and member, by DuckDB.

    duckdb_by_member.py RUNS PHASES.csv RESULT.csv [summary]

With `summary` also by kind and of service time, as `analyze summary` does, but without its totals over kinds and phases.
"""

import sys

import duckdb

runs, phases, result, *mode = sys.argv[1:]
kind = "kind" if mode else "'all' as kind"
fractions = "[0.5, 0.9, 0.99, 0.95, 0.999]" if mode else "[0.5, 0.9, 0.99]"
service = f"quantile_disc(if(outcome = 'ok', end_ns - start_ns, deadline_ns), {fractions})" if mode else "null"
duckdb.sql(f"""
    copy (
        with operations as (
            select regexp_extract(filename, '([^/]*)/operations.parquet$', 1) as run, kind, outcome, endpoint, intended_ns, start_ns, end_ns
            from read_parquet('{runs}/*/operations.parquet', filename = true)
        ),
        phases as (
            from read_csv('{phases}', types = {{'before_to_ns': 'BIGINT', 'during_from_ns': 'BIGINT',
                'during_to_ns': 'BIGINT', 'after_from_ns': 'BIGINT', 'deadline_ns': 'BIGINT'}})
        ),
        grouped as (
            select run, {kind}, endpoint, case
                    when outcome <> 'ok' and end_ns > before_to_ns and intended_ns < after_from_ns then 'during'
                    when intended_ns < during_to_ns and end_ns > greatest(during_from_ns, 5000000) then 'during'
                    when intended_ns < during_to_ns + 5000000 and end_ns > after_from_ns then 'during'
                    when intended_ns < 0 then 'warm_up'
                    when during_from_ns is null then 'all'
                    when intended_ns < before_to_ns and end_ns <= before_to_ns then 'before'
                    when intended_ns >= during_from_ns and intended_ns < during_to_ns then 'during'
                    when intended_ns >= after_from_ns then 'after'
                    else 'edge' end as phase,
                count(*) as count, quantile_disc(if(outcome = 'ok', end_ns - intended_ns, deadline_ns), {fractions}) as response_ns,
                {service} as service_ns
            from operations join phases using (run) group by all
        )
        select run, kind, phase, 'etcd' || endpoint as member, count, response_ns[1] / 1e6 as response_due_p50_ms,
            response_ns[2] / 1e6 as response_due_p90_ms, response_ns[3] / 1e6 as response_due_p99_ms, service_ns
        from grouped
    ) to '{result}' (header)
""")
