//! Compares one effect of set B with the same effect of set A.

use analyze_read::numbers::counted;
use findings::Scale;
use stats::intervals::Bounded;

use super::effects::Effects;
use crate::effects::compare::pairing::Arm;
use crate::effects::compare::{CompareRow, Verdict};
use crate::effects::delta::IntervalKind;

/// Largest difference between shares that counts as equal: one in a hundred operations.
const SHARE_MARGIN: f64 = 0.01;

/// Returns the comparison of an effect in two sets with these names; `margin` is the one for factors.
pub(super) fn row([a, b]: &[Effects; 2], arms: [&Arm<'_>; 2], names: [&str; 2], margin: f64) -> CompareRow {
    let is_share = a.key.metric.scale() == Scale::Linear;
    let sweeps = |of: &Effects| {
        let listed = of.sweeps.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        Some(listed).filter(|listed| !listed.is_empty())
    };
    let (effect_a_low, effect_a_high) = a.interval().unzip();
    let (effect_b_low, effect_b_high) = b.interval().unzip();
    let both = a.effect().zip(b.effect());
    let mut row = CompareRow {
        a: names[0].to_owned(),
        b: names[1].to_owned(),
        label_a: Some(arms[0].factors().label.clone()),
        label_b: Some(arms[1].factors().label.clone()),
        experiment_a: Some(arms[0].name.clone()),
        experiment_b: Some(arms[1].name.clone()),
        is_total: arms.iter().any(|arm| arm.runs[0].main_kind() == a.key.kind),
        sweeps_a: sweeps(a),
        sweeps_b: sweeps(b),
        kind: a.key.kind.clone(),
        compared: a.key.compared,
        metric: a.key.metric,
        runs_a: a.runs as u64,
        runs_b: b.runs as u64,
        lost_a: a.lost as u64,
        lost_b: b.lost as u64,
        leader_changes_a: a.leader_changes,
        leader_changes_b: b.leader_changes,
        effect_a: a.effect(),
        effect_a_low,
        effect_a_high,
        effect_b: b.effect(),
        effect_b_low,
        effect_b_high,
        difference: both.map(|(a, b)| b - a),
        ratio: both.and_then(|(a, b)| (a > 0.0 && !is_share).then(|| b / a)),
        margin: if is_share { SHARE_MARGIN } else { margin },
        noise: a.noise.into_iter().chain(b.noise).reduce(f64::max),
        ..CompareRow::default()
    };
    if let (Some(of_a), Some(of_b)) = (a.estimate(), b.estimate()) {
        let contrast = of_b.minus(of_a);
        row.interval = IntervalKind::from_contrast(&contrast);
        let difference_interval = if is_share {
            // The difference of two shares is between -1 and 1.
            contrast.interval().map(|(low, high)| (low.max(-1.0), high.min(1.0)))
        } else {
            row.ratio = Some(contrast.difference.exp());
            (row.ratio_low, row.ratio_high) = contrast.interval().map(|(low, high)| (low.exp(), high.exp())).unzip();
            let level = |log: f64, effects: &Effects| Bounded { value: log.exp(), interval: effects.interval() };
            level(of_b.difference, b).less(level(of_a.difference, a)).interval
        };
        (row.difference_low, row.difference_high) = difference_interval.unzip();
    }
    (row.verdict, row.because) = verdict((a, b), &row);
    row.rejudge_by_added_time([a.added.as_ref(), b.added.as_ref()])
        .allow_for_random_loss(arms.map(|arm| &arm.factors().condition.faults[..]))
        .allow_for_disturbance(arms.map(|arm| &arm.runs[..]))
        .with_bounds([a.is_lower_bound, b.is_lower_bound])
}

/// Returns the verdict, and the reason where the interval does not explain it.
///
/// A noise floor does not widen the margin: effects within the noise are not known to be equal. It only prevents the
/// verdict that they differ.
fn verdict((a, b): (&Effects, &Effects), row: &CompareRow) -> (Verdict, Option<String>) {
    if a.lost + b.lost > 0 {
        let lost = |name: &str, of: &Effects| {
            (of.lost > 0)
                .then(|| format!("{} of {} of {name} had no successful operations", of.lost, counted(of.runs, "run")))
        };
        let why = Some([lost("A", a), lost("B", b)].into_iter().flatten().collect::<Vec<_>>().join(", "));
        let is_whole = |of: &Effects| of.lost == 0 || of.is_nothing();
        return match is_whole(a) && is_whole(b) && !a.key.metric.is_latency() {
            true if a.is_nothing() && b.is_nothing() => (Verdict::Agree, why),
            true => (Verdict::Differ, why),
            false => (Verdict::CannotTell, why),
        };
    }
    if row.is_share() {
        let interval = row.difference_low.zip(row.difference_high);
        return (Verdict::of(interval, -row.margin, row.margin), None);
    }
    let interval = row.ratio_low.zip(row.ratio_high);
    let beyond_noise = Verdict::of_ratio(interval, row.noise.unwrap_or(1.0).max(row.margin));
    match (Verdict::of_ratio(interval, row.margin), beyond_noise) {
        (Verdict::Agree, _) => (Verdict::Agree, None),
        (_, Verdict::Agree) => (Verdict::CannotTell, Some("within normal variation".to_owned())),
        (_, other) => (other, None),
    }
}
