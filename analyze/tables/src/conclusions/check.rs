//! The table of `analyze check`.

use analyze_measure::check::{Check, Finding, Verdict};
use analyze_measure::table_row::table_row;

table_row! {
    /// The result of a check of a run.
    pub struct CheckRow {
        run: String, "text", "name of the run folder";
        label: String, "text", "the run's label";
        check: Check, "text", "the check's name";
        guarantee: &'static str, "text", "what the check guarantees if it passes";
        result: Verdict, "text",
            "result of the check: \"held\" (passed), \"violated\", \"not checkable\" (not enough data) or \"not \
             applicable\" (nothing to check)";
        operations: u64, "count", "operations that were checked";
        kinds: String, "text", "number of checked operations of each kind (put, get, ...)";
        violations: u64, "count", "number of violations found";
        examples: Option<String>, "text", "the first violations, one per line; null if there are none";
        detail: Option<String>, "text", "why the check was not possible, or other details";
    }
}

/// Returns the results of all checks of a run.
pub fn rows(run: &str, label: &str, findings: &[Finding]) -> Vec<CheckRow> {
    let some = |text: String| Some(text).filter(|text| !text.is_empty());
    let row = |finding: &Finding| CheckRow {
        run: run.to_owned(),
        label: label.to_owned(),
        check: finding.check,
        guarantee: finding.check.guarantee(),
        result: finding.verdict,
        operations: finding.on.total(),
        kinds: finding.on.to_string(),
        violations: finding.violations,
        examples: some(finding.examples.join("\n")),
        detail: some(finding.detail.clone()),
    };
    findings.iter().map(row).collect()
}
