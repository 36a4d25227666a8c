WITH clients AS (
    SELECT run, label, name, copy, AVG(CASE WHEN outcome = 'ok' AND response_ms <= 50 THEN 0 ELSE 100 END) AS slow
    FROM app WHERE kind = 'operation' AND phase = 'during' GROUP BY run, label, name, copy
)
SELECT run, label,
    ROUND(AVG(slow) FILTER (WHERE name = '1/s'), 3) AS rate1_mean_percent,
    ROUND(MAX(slow) FILTER (WHERE name = '1/s'), 3) AS rate1_worst_percent,
    ROUND(AVG(slow) FILTER (WHERE name = '5/s'), 3) AS rate5_mean_percent,
    ROUND(MAX(slow) FILTER (WHERE name = '5/s'), 3) AS rate5_worst_percent,
    ROUND(AVG(slow) FILTER (WHERE name = '20/s'), 3) AS rate20_mean_percent,
    ROUND(MAX(slow) FILTER (WHERE name = '20/s'), 3) AS rate20_worst_percent,
    ROUND(AVG(slow) FILTER (WHERE name = '400/s'), 3) AS rate400_mean_percent,
    ROUND(MAX(slow) FILTER (WHERE name = '400/s'), 3) AS rate400_worst_percent
FROM clients GROUP BY run, label ORDER BY label, run
