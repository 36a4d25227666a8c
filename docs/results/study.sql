SELECT run, label, ops_per_s, response_due_p50_ms AS median_ms, response_due_p99_ms AS p99_ms
FROM summary WHERE phase = 'during' OR (phase = 'all' AND label = 'baseline') ORDER BY label, run
