//! Fits warnings below a plot, so that they stay with it wherever it is pasted.

use analyze_read::Message;
use plotters::style::RGBColor;

use super::canvas::{Font, elided, wrapped_anywhere};
use super::{counted, group_by_key};

pub(super) const FONT: Font = Font::new(11.0, RGBColor(0x9A, 0x3F, 0x00));
const LINES_MAX: usize = 2;
const SHOWN_MAX: usize = 6;

pub(super) fn summary(warning: &Message) -> String {
    warning.summary.map_or_else(|| warning.to_string(), str::to_owned)
}

/// Returns the lines to draw. A summary replaces a text that is too long, and several texts about the same problem.
pub(super) fn lines(warnings: &[Message], width: f64) -> Vec<String> {
    let problems = group_by_key(warnings.iter().map(|warning| (summary(warning), warning)));
    let mut lines = Vec::new();
    for (summary, warnings) in problems.iter().take(SHOWN_MAX) {
        let full = wrapped_anywhere(&format!("warning: {}", warnings[0]), FONT, width);
        let fits = warnings.len() == 1 && full.len() <= LINES_MAX;
        lines.extend(if fits { full } else { truncate(&format!("warning: {summary}"), width) });
    }
    if problems.len() > SHOWN_MAX {
        let more = counted(problems.len() - SHOWN_MAX, "more warning");
        lines.extend(truncate(&format!("and {more} in the command's output"), width));
    }
    lines
}

fn truncate(text: &str, width: f64) -> Vec<String> {
    let mut lines = wrapped_anywhere(text, FONT, width);
    if lines.len() > LINES_MAX {
        let rest = lines.split_off(LINES_MAX - 1).join(" ");
        lines.push(elided(&rest, FONT, width));
    }
    lines
}
