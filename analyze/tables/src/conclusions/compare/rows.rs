//! The export of a comparison. For each pair of experiments, it has the routine quantities and the rows of their table of
//! variants.

use analyze_measure::table_row::table_row;
use findings::agreement::{Agreement, EffectComparison};
use findings::text::remark;
use findings::text::summary::VariantRow;
use findings::{Answer, Doubt, Finding, Level, Quantity};

use super::{B_AGAINST_A, Conclusion, LabelFindings};

/// What every comparison exports, in this order.
const ROUTINE: [Quantity; 7] = [
    Quantity::MEDIAN,
    Quantity::P90,
    Quantity::P99,
    Quantity::THROUGHPUT,
    Quantity::ACHIEVED_RATE,
    Quantity::PINNED_THROUGHPUT,
    Quantity::FAILED,
];

table_row! {
    /// A quantity in an experiment of A, and in its counterpart in B.
    pub struct CompareRow {
        experiment_a: String, "text", "the experiment in A, the first side";
        experiment_b: String, "text", "the experiment in B that it is compared with";
        runs_a: u64, "count", "its number of runs in A";
        runs_b: u64, "count", "the same in B";
        metric: String, "text", "a column of delta, such as response_due_p99_ms, or else a quantity of findings";
        unit: &'static str, "text", "unit of the values";
        value_a: Option<f64>, "number", "the metric in A during any fault, over all repeats and kinds of operation";
        value_b: Option<f64>, "number", "the same in B";
        value_a_is_at_least: Option<bool>, "yes/no", "whether value_a is a lower bound";
        value_b_is_at_least: Option<bool>, "yes/no", "the same for value_b";
        change: Option<f64>, "factor", "value_b / value_a; latency and throughput only";
        change_low: Option<f64>, "factor", "lower end of the change's interval, as in delta";
        change_high: Option<f64>, "factor", "upper end of that interval";
        answer: Option<Answer>, "text",
            "how value_b compares with value_a: worse, better, unchanged or cannot tell; null if they could not be \
             compared, and in a row that --wide adds for an effect alone";
        reason: Option<Doubt>, "text", "why the answer is \"cannot tell\"";
        remark: Option<String>, "text",
            "in a word or two, what the answer rests on if its interval does not show that";
        #[wide] effect_a: Option<f64>, "number",
            "what the fault did in A: the ratio to the value without it, or the difference of shares. The value itself if \
             a side has no time without a fault";
        #[wide] effect_b: Option<f64>, "number", "the same in B";
        #[wide] effect_change: Option<f64>, "number",
            "effect_b / effect_a; for a share, effect_b - effect_a. Null if either is a lower bound";
        #[wide] effect_change_low: Option<f64>, "number", "lower 95 % confidence limit of that change";
        #[wide] effect_change_high: Option<f64>, "number", "upper 95 % confidence limit of that change";
        #[wide] effect_agreement: Option<Agreement>, "text", "whether the effects match: agree, differ or cannot tell";
        #[wide] effect_reason: Option<&'static str>, "text", "the reason for that, if the interval does not explain it";
    }
}

impl Conclusion {
    /// Returns the rows of the values and, if it `is_wide`, of the other effects.
    pub fn rows(&self, is_wide: bool) -> Vec<CompareRow> {
        let mut all = Vec::new();
        for (label, section) in self.labels.iter().zip(&self.summary.sections) {
            let findings = &label.pair.findings;
            let routine = ROUTINE.iter().filter_map(|&quantity| findings.iter().find(|own| own.quantity == quantity));
            let mut rows: Vec<_> =
                routine.map(|finding| CompareRow::new(label, finding.quantity, Some(finding))).collect();
            let mut others: Vec<_> = section.rows.iter().map(|row| CompareRow::from_table(label, row)).collect();
            if is_wide {
                others.extend(label.effects.iter().map(|&(metric, _)| CompareRow::new(label, metric, None)));
            }
            for other in others {
                if rows.iter().all(|row| row.metric != other.metric) {
                    rows.push(other);
                }
            }
            all.extend(rows);
        }
        all
    }
}

/// Returns the metric whose effects belong into the row of a quantity.
fn as_metric(quantity: Quantity) -> Option<Quantity> {
    let metric = if quantity == Quantity::ACHIEVED_RATE { Quantity::THROUGHPUT } else { quantity };
    Quantity::METRICS.contains(&metric).then_some(metric)
}

impl CompareRow {
    fn from_table(label: &LabelFindings, row: &VariantRow) -> Self {
        let compared = row.findings.iter().find(|compared| [compared.variant, compared.other] == B_AGAINST_A);
        let finding = compared.map(|compared| &compared.finding);
        let metric = if row.is_part { None } else { as_metric(row.quantity) };
        let [level_a, level_b] = [0, 1].map(|side| row.cells[side].as_ref().map(|cell| &cell.level));
        Self {
            metric: metric.map_or_else(|| row.name.clone(), Quantity::column),
            value_a: level_a.map(|level| level.value),
            value_b: level_b.map(|level| level.value),
            value_a_is_at_least: level_a.map(Level::is_lower_bound),
            value_b_is_at_least: level_b.map(Level::is_lower_bound),
            ..Self::with_metric(label, row.quantity, metric, finding)
        }
    }

    fn new(label: &LabelFindings, quantity: Quantity, finding: Option<&Finding>) -> Self {
        Self::with_metric(label, quantity, as_metric(quantity), finding)
    }

    /// `metric` selects the effects.
    fn with_metric(
        label: &LabelFindings,
        quantity: Quantity,
        metric: Option<Quantity>,
        finding: Option<&Finding>,
    ) -> Self {
        let level_a = finding.and_then(|finding| finding.reference.as_ref());
        let level_b = finding.and_then(|finding| finding.level.as_ref());
        let (change_low, change_high) = finding.and_then(Finding::ratio_interval).unzip();
        let effect = label.effects.iter().find(|(known, _)| Some(*known) == metric).map(|(_, effect)| effect);
        let EffectComparison { effects: [effect_a, effect_b], change, interval, reason, .. } =
            effect.cloned().unwrap_or_default();
        let (effect_change_low, effect_change_high) = interval.unzip();
        Self {
            experiment_a: label.names[0].clone(),
            experiment_b: label.names[1].clone(),
            runs_a: label.runs[0] as u64,
            runs_b: label.runs[1] as u64,
            metric: metric.map_or_else(|| quantity.name(), Quantity::column),
            unit: quantity.unit().as_str(),
            value_a: level_a.map(|level| level.value),
            value_b: level_b.map(|level| level.value),
            value_a_is_at_least: level_a.map(Level::is_lower_bound),
            value_b_is_at_least: level_b.map(Level::is_lower_bound),
            change: finding.and_then(Finding::known_ratio).map(|ratio| ratio.value),
            change_low,
            change_high,
            answer: finding.map(|finding| finding.answer),
            reason: finding.and_then(|finding| finding.answer.doubt()),
            remark: finding.and_then(remark),
            effect_a,
            effect_b,
            effect_change: change,
            effect_change_low,
            effect_change_high,
            effect_agreement: effect.map(|effect| effect.agreement),
            effect_reason: reason,
        }
    }
}
