//! Tells users of the tables of version 0.6 what replaces a column that is gone. CHANGELOG.md has the same list.

/// Old names, and their new ones in tables that have these.
const RENAMED: [(&str, &str); 13] = [
    ("unknown", "failed_unknown"),
    ("unsent", "failed_unsent"),
    ("not_ok", "failed"),
    ("role", "run_role"),
    ("member_role", "role"),
    ("target", "target_members"),
    ("target", "target_asked"),
    ("value_ms", "response_due_ms"),
    ("within_noise", "answer"),
    ("ops_lost", "ops_shortfall"),
    ("longest_gap_most_s", "longest_gap_s"),
    ("mean_cpu_cores", "cpu_cores"),
    ("mean_memory_peak_mib", "memory_peak_mib"),
];

/// Columns, and what to use instead.
const COLUMNS: &[(&[&str], &str)] = &[
    (&["time"], "response_due_ms or service_ms"),
    (&["has_effect", "not_ok_p"], "harm of the table verdict, or the columns of delta that end in _answer"),
    (&["kind"], "the option --of (in Python: of=) to select a kind of operation"),
    (&["leader_changed"], "leader_changes > 0"),
    (&["ok", "count"], "the table summary"),
    (&["kept"], "the table overview, or the plot severity"),
    (&["not_ok_share"], "the table delta"),
    (&["recovery_s", "longest_gap_s", "unavailable_s"], "the table recovery"),
];

/// The ends of columns' names, and what to use instead.
const SUFFIXES: &[(&[&str], &str)] = &[
    (&["_significant", "_p", "_p_holm", "_within_noise"], "the column of delta that ends in _answer"),
    (&["_censored", "_lower_bound_s"], "lower_bounds, which names the times that are lower bounds"),
    (&["_difference", "_difference_low", "_difference_high"], "the metric minus its column that ends in _reference"),
    (&["_answer", "_reason", "_remark"], "the table delta, or findings"),
];

/// Values of columns that no row has any more, and what to use instead.
pub(crate) const VALUES: [(&str, &str); 2] =
    [("'after/before'", "the columns of delta that end in _after"), ("'null'", "fault_kind = 'null fault'")];

/// Returns the hint for a column that is not among the `known` ones, if an earlier version had it.
pub fn hint(column: &str, known: &[&str]) -> Option<String> {
    if let Some((_, new)) = RENAMED.iter().find(|(old, new)| *old == column && known.contains(new)) {
        let remark =
            if new.starts_with("failed_") { "; failed counts all requests that were not acknowledged" } else { "" };
        return Some(format!("use {new}{remark}"));
    }
    let exact = COLUMNS.iter().find(|(names, _)| names.contains(&column));
    let by_suffix = SUFFIXES.iter().find(|(suffixes, _)| suffixes.iter().any(|suffix| column.ends_with(suffix)));
    if let Some((_, replacement)) = exact.or(by_suffix) {
        return Some(format!("use {replacement}"));
    }
    if let Some(rest) = column.strip_prefix("throughput_ratio") {
        return Some(format!("use ops_per_s_ratio{rest} of the table delta"));
    }
    describe_time(column, known)
}

/// Returns the hint for a percentile or mean.
fn describe_time(column: &str, known: &[&str]) -> Option<String> {
    let prefixes = ["response_due_", "response_", "service_", ""];
    let (prefix, name) = prefixes.into_iter().find_map(|prefix| Some((prefix, column.strip_prefix(prefix)?)))?;
    let (statistic, rest) = name.split_once('_')?;
    if !["min", "p50", "p90", "p95", "p99", "max", "mean"].contains(&statistic) {
        return None;
    }
    if rest.starts_with("ratio") {
        return Some(format!("use response_due_{statistic}_ms_{rest} of the table delta"));
    }
    let new = format!("response_due_{name}");
    Some(match known.iter().rfind(|known| known.ends_with(&new)) {
        Some(new) if prefix != "service_" => format!(
            "use {new}, which covers all requests; `analyze summary --where \"outcome = 'ok'\"` has the acknowledged ones"
        ),
        _ => "use the table summary, which has every percentile of response and service times".to_owned(),
    })
}
