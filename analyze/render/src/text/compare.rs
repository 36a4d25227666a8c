//! Describes comparisons: the overall verdict, and the table of two runs.

use analyze_judge::effects::compare::{CompareRow, Verdict, main_rows};
use analyze_read::numbers::{counted, ratio_in_words as words};

use crate::output::text::{MISSING, TextTable};

/// Returns a difference of shares in percentage points, with its sign.
pub(super) fn points(difference: f64) -> String {
    match (difference * 100.0, difference.abs()) {
        (_, 0.0) => "0".to_owned(),
        (points, 0.1..) => format!("{points:+.0}"),
        (points, 0.01..) => format!("{points:+.1}"),
        (points, _) => format!("{points:+.2}"),
    }
}

/// A number with its interval, and how these are written.
pub(super) struct Related {
    pub(super) value: Option<f64>,
    pub(super) interval: Option<(f64, f64)>,
    pub(super) in_words: fn(f64) -> String,
}

/// Returns what the verdict is from: the ratio or, of shares, the difference.
pub(super) fn related(row: &CompareRow) -> Related {
    match row.is_share() {
        true => {
            Related { value: row.difference, interval: row.difference_low.zip(row.difference_high), in_words: points }
        }
        false => Related { value: row.ratio, interval: row.ratio_low.zip(row.ratio_high), in_words: words },
    }
}

/// Largest number of effects that the overall sentence names; beyond it, the sentence gives their number.
const NAMED_MAX: usize = 8;

/// Returns the overall verdict on the main kind of operation (of each label) in a sentence: `differ` when one row
/// differs, `agree` when all agree.
pub fn overall(compared: &[CompareRow]) -> String {
    let rows = main_rows(compared);
    let all = rows.len();
    let lost = match rows.iter().filter(|row| row.lost_a + row.lost_b > 0).count() {
        0 => String::new(),
        count => format!("; runs with no successful operations affect {count} of the comparisons"),
    };
    let of = |wanted: Verdict| rows.iter().copied().filter(|row| row.verdict == wanted).collect::<Vec<_>>();
    let listed = |rows: Vec<&CompareRow>| {
        let more = rows.len().saturating_sub(NAMED_MAX);
        let more = (more > 0).then(|| format!("{more} more"));
        rows.into_iter().take(NAMED_MAX).map(described).chain(more).collect::<Vec<_>>().join(", ")
    };
    let (differing, unclear) = (of(Verdict::Differ), of(Verdict::CannotTell));
    let margins = || rows.iter().filter(|row| !row.is_share()).map(|row| row.margin);
    let (least, most) = (margins().fold(f64::MAX, f64::min), margins().fold(1.0, f64::max));
    let margins = match most > least {
        true => format!("margins {} to {}, widened to cover normal variation", words(least), words(most)),
        false => format!("margin {}", words(most)),
    };
    match Verdict::overall(&rows) {
        _ if all == 0 => "cannot tell: the runs have no comparable phase, and so no effect in common".to_owned(),
        Verdict::Agree => format!("agree: all {all} effects match between A and B ({margins}){lost}"),
        Verdict::CannotTell => {
            let count = unclear.len();
            format!(
                "cannot tell: {count} of {all} comparisons are too uncertain to show whether A and B agree: {}{lost}",
                listed(unclear)
            )
        }
        Verdict::Differ => {
            format!("differ: {} of {all} effects differ between A and B: {}{lost}", differing.len(), listed(differing))
        }
    }
}

/// Says in one line how many effects agree and differ, if any is relative to a time without the fault.
pub fn count_agreement(compared: &[CompareRow]) -> Option<String> {
    let mut rows = main_rows(compared);
    rows.retain(|row| row.compared.contains('/'));
    let [agree, differ] =
        [Verdict::Agree, Verdict::Differ].map(|verdict| rows.iter().filter(|row| row.verdict == verdict).count());
    (!rows.is_empty()).then(|| {
        format!(
            "relative to their time without the fault, the sides agree in {agree} of {}, and differ in {differ}",
            counted(rows.len(), "effect")
        )
    })
}

fn described(row: &CompareRow) -> String {
    let label = row.experiment_a.as_ref().map_or(String::new(), |label| format!("{label} "));
    let subject = format!("{label}{} {}", row.metric, row.compared);
    if let Some(why) = &row.because {
        return format!("{subject} ({why})");
    }
    let Related { value, interval, in_words: number } = related(row);
    let value = value.map_or("?".to_owned(), number);
    let interval =
        interval.map_or("no interval".to_owned(), |(low, high)| format!("{} to {}", number(low), number(high)));
    match row.is_share() {
        true => format!("{subject} {value} points ({interval}; margin {})", row.margin * 100.0),
        false => format!("{subject} {value} times ({interval}; margin {})", words(row.margin)),
    }
}

/// Returns the printed comparison of two runs: the verdict and the effects.
pub fn table(compared: &[CompareRow]) -> TextTable {
    let interval = |row: &CompareRow| {
        let ends = row.ratio_low.zip(row.ratio_high);
        ends.map_or(MISSING.to_owned(), |(low, high)| format!("{} to {}", words(low), words(high)))
    };
    let mut text = TextTable::for_rows(compared)
        .text("kind", |row| row.kind.clone())
        .text("compared", |row| row.compared.to_owned())
        .text("metric", |row| row.metric.to_string())
        .bounded("A", |row| row.effect_a.map(|effect| (effect, row.effect_a_is_at_least)))
        .under("effect")
        .bounded("B", |row| row.effect_b.map(|effect| (effect, row.effect_b_is_at_least)))
        .under("effect")
        .number("B/A", |row| row.ratio)
        .right("95 % within", interval)
        .number("margin", |row| Some(row.margin))
        .text("verdict", |row| match row.because.as_ref().filter(|_| row.ratio.is_some()) {
            Some(why) => format!("{}: {why}", row.verdict.as_str()),
            None => row.verdict.as_str().to_owned(),
        })
        .table();
    if let Some(row) = compared.first() {
        text.lead(&format!("A: {}", row.a));
        text.lead(&format!("B: {}", row.b));
    }
    text.lead(&overall(compared));
    text.lead("");
    text.legend(
        "effect: the value divided by its pre-fault value; shown in ops/s or ms if there is no pre-fault period",
    );
    text.legend(
        "agree: the 95 % interval of B/A is entirely within the tolerance (margin); differ: it is entirely outside",
    );
    text.note("the intervals come from single runs and exclude run-to-run variation");
    if compared.iter().any(|row| row.effect_a_is_at_least || row.effect_b_is_at_least) {
        text.legend(super::delta::NOTE_BOUND);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(compared: &'static str, verdict: Verdict) -> CompareRow {
        CompareRow { compared, verdict, is_total: true, ..CompareRow::default() }
    }

    #[test]
    fn undecided_effects_neither_agree_nor_differ() {
        let verdicts = [Verdict::Agree, Verdict::Agree, Verdict::Differ, Verdict::CannotTell];
        let rows = verdicts.map(|verdict| row("during/before", verdict));
        let sentence = count_agreement(&rows).unwrap();
        assert!(sentence.ends_with("the sides agree in 2 of 4 effects, and differ in 1"), "{sentence}");
    }

    #[test]
    fn agreement_counts_only_relative_effects_on_all_requests() {
        let absolute = row("during", Verdict::Agree);
        let partial = CompareRow { is_total: false, ..row("during/before", Verdict::Agree) };
        assert_eq!(count_agreement(&[absolute, partial]), None);
    }
}
