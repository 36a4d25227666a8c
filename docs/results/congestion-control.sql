WITH writes AS (
    SELECT run, label,
        FLOOR((intended_ns / 1000000000.0 - 1) / 10) AS third,
        CASE WHEN outcome = 'ok' THEN 0 ELSE 100 END AS failed,
        CASE WHEN outcome = 'ok' THEN response_ms ELSE 5000 END AS capped_ms
    FROM operations WHERE phase = 'during'
)
SELECT run, label,
    ROUND(AVG(failed) FILTER (WHERE third = 0), 2) AS first_third_failed_percent,
    ROUND(AVG(failed) FILTER (WHERE third = 1), 2) AS middle_third_failed_percent,
    ROUND(AVG(failed) FILTER (WHERE third = 2), 2) AS last_third_failed_percent,
    ROUND(QUANTILE_DISC(capped_ms, 0.5) FILTER (WHERE third = 1), 1) AS middle_third_capped_median_ms,
    ROUND(QUANTILE_DISC(capped_ms, 0.5) FILTER (WHERE third = 2), 1) AS last_third_capped_median_ms
FROM writes GROUP BY run, label ORDER BY label, run
