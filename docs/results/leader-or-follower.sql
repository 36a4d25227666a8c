SELECT run, label, b.ops_per_s AS before_ops_per_s, d.ops_per_s / b.ops_per_s AS share
FROM summary b JOIN summary d USING (run, label)
WHERE b.phase = 'before' AND d.phase = 'during' ORDER BY label, run
