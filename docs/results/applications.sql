SELECT app, label, SUM(requests) AS requests, SUM(failed) AS failed, SUM(exits) AS exits,
    ROUND(SUM(inactive_s), 1) AS inactive_s, MAX(leader_changes) AS leader_changes
FROM app_summary WHERE name IS NULL AND phase <> 'before' GROUP BY app, label ORDER BY label
