//! Findings as a table, for `--findings`.

use analyze_measure::table_row::table_row;
use findings::variants::Variants;
use findings::{Answer, Finding, Level, text};

table_row! {
    /// A finding.
    pub struct FindingRow {
        subject: String, "text", "the run, label or variant that the finding describes";
        against: Option<String>, "text",
            "what the subject column is compared with, such as another etcd version or experiment; null if it is \
             the time before the fault or the baseline runs";
        sweep: Option<String>, "text",
            "id of the sweep that the runs belong to; null if not part of a sweep, and in `analyze compare`";
        rank: u64, "number",
            "position among the findings for the same run, label or variant, starting at 1 for the most harmful";
        quantity: String, "text",
            "the measured quantity, such as leases_lost or response_p99; with --by sweep also that of some requests, \
             such as slow_member_put_response_p50";
        answer: &'static str, "text",
            "how the measured quantity changed: \"worse\", \"better\", \"unchanged\" or \"cannot tell\"; for \
             throughput at a fixed rate also \"kept up\" or \"fell short\". With --by sweep, whether any two variants \
             differ in it: \"established\", \"may be chance\" or \"not found\"";
        certainty: Option<&'static str>, "text",
            "evidence for the finding: \"observed\" (counted or timed), \"between-run\" (confidence interval over \
             repeats), \"within-run\" (interval from one run), \"every run\" (a large change in each run) or \
             \"undisturbed part\" (the repeats and seconds that were not disturbed); null for \"cannot tell\"";
        reason: Option<&'static str>, "text", "why the answer is \"cannot tell\"";
        more_repeats: Option<u64>, "count",
            "number of additional repeats that may give a conclusive answer; null if they would not help or are not \
             needed";
        margin: Option<f64>, "number",
            "for an \"unchanged\" finding, the largest change that cannot be ruled out: a factor in rows with a \
             ratio, otherwise a difference";
        unit: &'static str, "text", "unit of the values, such as count, share, ms or ops/s";
        value: Option<f64>, "number",
            "mean of the quantity over all runs (geometric for latency and throughput). Shares are pooled, and the \
             longest gap is that of any run. Null if not measured";
        value_low: Option<f64>, "number", "lower bound of the value's 95 % interval; latency and throughput only";
        value_high: Option<f64>, "number", "upper bound of the value's 95 % interval";
        value_min: Option<f64>, "number", "lowest value of the measured quantity in any run";
        value_max: Option<f64>, "number", "highest value of the measured quantity in any run";
        at_least: Option<bool>, "yes/no",
            "whether the true value may be higher, because a timeout or the run's end interrupted the measurement";
        reference: Option<f64>, "number",
            "the value compared against: from before the fault, from baseline runs, or from the runs named in the \
             \"against\" column";
        ratio: Option<f64>, "factor",
            "the measured value divided by the value it is compared against (column \"reference\"); latency and \
             throughput only";
        ratio_low: Option<f64>, "factor", "lower end of the ratio's interval, as in delta";
        ratio_high: Option<f64>, "factor", "upper end of the ratio's interval";
        runs: u64, "count", "number of runs in which the quantity was measured";
        text: String, "text", "the finding as a line of text";
        remark: Option<String>, "text",
            "in a word or two, what the answer rests on if its interval does not show that";
    }
}

/// Returns the rows of one subject's findings.
pub fn rows(subject: &str, sweep: Option<&str>, findings: &[Finding]) -> Vec<FindingRow> {
    findings.iter().zip(1..).map(|(finding, rank)| row(subject, sweep, rank, finding)).collect()
}

/// Returns the rows of a comparison of two variants.
pub fn variant_rows(pair: &Variants, sweep: Option<&str>) -> Vec<FindingRow> {
    let rows = rows(&pair.name, sweep, &pair.findings).into_iter();
    rows.map(|row| FindingRow { against: Some(pair.other.clone()), ..row }).collect()
}

pub(super) fn row(subject: &str, sweep: Option<&str>, rank: u64, finding: &Finding) -> FindingRow {
    let level = finding.level.as_ref();
    let (value_low, value_high) = level.and_then(|level| level.interval).unzip();
    let (value_min, value_max) = level.map(Level::range).unzip();
    let (ratio_low, ratio_high) = finding.ratio_interval().unzip();
    let (reason, more_repeats) = match finding.answer {
        Answer::CannotTell { doubt, more_repeats } => (Some(doubt.as_str()), more_repeats.map(u64::from)),
        _ => (None, None),
    };
    FindingRow {
        subject: subject.to_owned(),
        against: None,
        sweep: sweep.map(str::to_owned),
        rank,
        quantity: finding.quantity.name(),
        answer: finding.answer.as_str(),
        certainty: finding.answer.certainty().map(|certainty| certainty.as_str()),
        reason,
        more_repeats,
        margin: if let Answer::Unchanged { margin, .. } = finding.answer { Some(margin) } else { None },
        unit: finding.quantity.unit().as_str(),
        value: level.map(|level| level.value),
        value_low,
        value_high,
        value_min,
        value_max,
        at_least: level.map(Level::is_lower_bound),
        reference: finding.reference.as_ref().map(|reference| reference.value),
        ratio: finding.known_ratio().map(|ratio| ratio.value),
        ratio_low,
        ratio_high,
        runs: level.map_or(0, Level::runs) as u64,
        text: text::describe(finding),
        remark: text::remark(finding),
    }
}
