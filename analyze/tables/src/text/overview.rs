//! Prints the overview.

use findings::Harm;
use findings::overview::Experiment;
use findings::text::overview;

use crate::layout::TextTable;

/// Returns the tables of these experiments, each below its caption.
pub fn tables(experiments: &[(Experiment, Harm)]) -> impl Iterator<Item = TextTable> {
    overview::tables(experiments).into_iter().map(|overview| {
        let mut text = overview.to_text();
        text.lead(&format!("{}:", overview.caption));
        text
    })
}
