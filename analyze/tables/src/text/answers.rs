//! What the texts of findings in tables share: the interval of a change, and the meaning of the verdict's answers.

use std::collections::BTreeSet;

use findings::design::with_details;
use findings::text::numbers::factor;
use findings::text::{REMARKS, remark};
use findings::{Answer, Doubt, Finding, IntervalKind};

use crate::layout::{MISSING, TextTable};

const NOTE_EXTENDED: &str = "an interval is extended to 1 until the change is certain";

/// Explains the intervals of a table that has no column for remarks.
pub(super) const NOTE_INTERVALS: &str =
    "intervals are extended to 1 until a change is certain; if only the single runs show it, they are their range";

/// Formats the interval of a ratio, in parentheses if it covers only the recorded run.
pub(super) fn interval(finding: &Finding) -> String {
    let Some((low, high)) = finding.ratio_interval() else { return MISSING.to_owned() };
    let is_within_run = finding.interval_kind() == Some(IntervalKind::WithinRun);
    let [low, high] = [low, high].map(|end| match end {
        ..0.01 => "<0.01".to_owned(),
        9999.5.. => ">9999".to_owned(),
        _ => factor(end).trim_start_matches('x').to_owned(),
    });
    if is_within_run { format!("({low}..{high})") } else { format!("{low}..{high}") }
}

/// Formats an answer, with its remark.
pub(super) fn cell(finding: &Finding) -> String {
    with_details(finding.answer.as_str(), remark(finding).as_slice())
}

/// Says below a table what its answers and remarks mean.
pub(super) fn explain(text: &mut TextTable, findings: &[&Finding]) {
    let mut margins = findings.iter().filter_map(|finding| match finding.answer {
        Answer::Unchanged { margin, .. } if finding.quantity.is_ratio() => Some(margin),
        _ => None,
    });
    if let Some(margin) = margins.next() {
        text.legend(&format!("unchanged: the whole interval is within {}", factor(margin)));
    }
    if findings.iter().any(|finding| finding.answer == Answer::FellShort) {
        text.legend("fell short: the fixed rate was not kept; that is harm only below 90 % of it");
    }
    let doubts: BTreeSet<_> = findings.iter().filter_map(|finding| finding.answer.doubt()).map(Doubt::as_str).collect();
    if !doubts.is_empty() {
        text.legend(&format!("cannot tell: {}", doubts.into_iter().collect::<Vec<_>>().join(", or ")));
    }
    if findings.iter().any(|finding| finding.has_extended_interval()) {
        text.legend(NOTE_EXTENDED);
    }
    let remarks: BTreeSet<_> = findings.iter().copied().filter_map(remark).collect();
    for (remark, meaning) in REMARKS {
        if remarks.contains(remark) {
            text.legend(&format!("{remark}: {meaning}"));
        }
    }
}
