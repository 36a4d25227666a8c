SELECT run, label, response_due_p50_ms AS median_ms, response_due_p90_ms AS p90_ms
FROM summary WHERE phase = 'during' OR (phase = 'all' AND label LIKE 'baseline%')
