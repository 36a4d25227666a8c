//! What the texts of `delta` and `compare` share: the interval of a change, and the meaning of the verdict's answers.

use std::collections::BTreeSet;

use findings::text::numbers::factor;
use findings::{Answer, Finding};

use crate::output::text::TextTable;

/// Formats the interval of a ratio, in parentheses if it covers only the recorded run.
pub(super) fn interval((low, high): (f64, f64), is_within_run: bool) -> String {
    let [low, high] = [low, high].map(|end| match end {
        ..0.01 => "<0.01".to_owned(),
        9999.5.. => ">9999".to_owned(),
        _ => factor(end).trim_start_matches('x').to_owned(),
    });
    if is_within_run { format!("({low}..{high})") } else { format!("{low}..{high}") }
}

/// Says below a table within which margin values are unchanged, and why the runs cannot tell.
pub(super) fn explain<'a>(text: &mut TextTable, findings: impl Iterator<Item = &'a Finding>) {
    let mut margin = None;
    let mut doubts = BTreeSet::new();
    for finding in findings {
        match finding.answer {
            Answer::Unchanged { margin: within, .. } if finding.quantity.is_ratio() => margin = Some(within),
            Answer::CannotTell { doubt, .. } => _ = doubts.insert(doubt.as_str()),
            _ => {}
        }
    }
    if let Some(margin) = margin {
        text.legend(&format!("unchanged: the whole interval is within {}", factor(margin)));
    }
    if !doubts.is_empty() {
        text.legend(&format!("cannot tell: {}", doubts.into_iter().collect::<Vec<_>>().join(", or ")));
    }
}
