//! The danger zone: the fault strengths at which a given share of performance is lost, found by interpolation.
//!
//! Between measured values, the loss (the logarithm of the ratio) is assumed to change linearly with the value. The
//! crossing is the first value at which it reaches the threshold. Nothing is extrapolated: when the threshold is
//! already reached at the mildest value, the crossing is below it (between no fault and that value), and when it is
//! never reached, the crossing is above the most severe value.
//!
//! The interval of a crossing results from inverting tests: it contains every value of the fault at which a t test
//! would not distinguish the loss from the threshold. These are the values where the pointwise 95 % band around the
//! interpolated line contains the threshold (as E. C. Fieller inverts a test for the interval of a ratio, "Some
//! problems in interval estimation", Journal of the Royal Statistical Society B 16(2), 1954). Between two values, the
//! band has the variance of the weighted mean of both and the degrees of freedom of F. E. Satterthwaite ("An
//! approximate distribution of estimates of variance components", Biometrics Bulletin 2(6), 1946). Where there is one
//! run at a value, its within-run interval is used, assuming a normal distribution. No random numbers are involved.
//! Simulated sweeps with three runs per value show that these intervals contain the true value in about 95 % of cases.

use analyze_measure::model::Analysis;
use analyze_measure::table_row::{named_enum, table_row};
use findings::{Contrast, IntervalKind, Quantity};

use super::{Curve, CurveName, Point, curves, ratio};

/// Default thresholds, in percent lost: the ends of the danger zone.
pub const USUAL_PERCENT: (f64, f64) = (10.0, 50.0);
/// Steps in which a band is followed from one measured value to the next, before its crossing is located exactly.
const STEPS: usize = 64;

named_enum! {
    /// Where something lies, relative to the measured values.
    pub enum Side {
        /// Milder than all of them.
        Milder = "milder",
        /// Between them, or at one.
        Within = "within",
        /// Beyond all of them.
        Beyond = "beyond",
    }
}

table_row! {
    /// Where a curve reaches a threshold.
    pub struct CrossingRow {
        curve: CurveName;
        threshold_percent: f64, "percent", "performance loss threshold, set by --begins or --certain";
        crossing: Option<f64>, "fault_unit",
            "fault strength at which performance loss reaches the threshold; null if outside the tested range";
        crossing_side: Option<Side>, "text",
            "whether the performance loss threshold is reached 'within' the tested fault strengths, at weaker ones \
             ('milder') or only at stronger ones ('beyond')";
        crossing_low: Option<f64>, "fault_unit",
            "weakest fault in the 95 % confidence interval of 'crossing'; null if outside the tested range";
        low_side: Option<Side>, "text",
            "whether crossing_low is 'within' the tested fault strengths, weaker ('milder') or stronger ('beyond'); \
             null without a confidence interval";
        crossing_high: Option<f64>, "fault_unit",
            "strongest fault in the 95 % confidence interval of 'crossing'; if out of range, the strength at which \
             every operation failed, or null";
        high_side: Option<Side>, "text",
            "whether crossing_high is 'within' the tested fault strengths, weaker ('milder') or stronger ('beyond')";
        interval: Option<IntervalKind>, "text",
            "confidence interval type, if any: between-run, or within-run if a fault strength has only one run";
        value_mildest: Option<f64>, "fault_unit", "mildest fault strength used";
        value_severest: Option<f64>, "fault_unit", "most severe fault strength used";
        runs: u64, "count", "runs used, over all fault strengths";
        reversals: Vec<String>, "text", "fault strengths that cost less performance than a milder fault, if any";
        nothing_acknowledged: Vec<String>, "text",
            "fault strengths excluded because no operation succeeded. A milder fault may already reach the loss \
             threshold";
        may_lose_more: Vec<String>, "text",
            "fault strengths excluded because their performance loss may be underestimated. A milder fault may \
             already reach the loss threshold";
        leader_changed as "with_leader_change": Vec<String>, "text",
            "fault strengths at which runs with a leader change were excluded, if any";
        title as "curve": String, "text", "the family, followed by what differs if it has several curves";
    }
    unprinted {
        /// The threshold as a ratio to the value without the fault.
        threshold_ratio: f64,
        /// The number of fault strengths used.
        values: u64,
    }
}

impl CrossingRow {
    /// Whether it is about throughput, and the cluster kept its fixed rate at every strength.
    pub fn has_kept_rate(&self) -> bool {
        self.curve.is_fixed_rate() && self.curve.kept_rate == Some(true)
    }
}

/// Where a curve reaches a threshold.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Place {
    /// Already at the mildest value.
    Before,
    /// Between measured values, or at one.
    At(f64),
    /// At no measured value.
    Beyond,
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct Crossing {
    place: Place,
    interval: Option<(Place, Place)>,
}

/// Returns the crossings, one row for each curve, metric and threshold; the two thresholds of a curve are neighbours.
pub fn rows(analysis: &Analysis, metrics: &[Quantity], thresholds: (f64, f64)) -> Vec<CrossingRow> {
    let curves = curves(analysis, metrics);
    curves.iter().flat_map(|curve| [thresholds.0, thresholds.1].map(|percent| row(curve, percent))).collect()
}

/// Returns where a curve through `points` (position and loss, from mild to severe) first reaches a loss.
fn first(points: &[(f64, f64)], threshold: f64) -> Place {
    const ROUNDING_ERROR: f64 = 1e-12;
    let Some(at) = points.iter().position(|&(_, loss)| loss >= threshold - ROUNDING_ERROR) else {
        return Place::Beyond;
    };
    if at == 0 {
        return Place::Before;
    }
    let ((from, below), (to, above)) = (points[at - 1], points[at]);
    Place::At(from + (threshold - below) / (above - below) * (to - from))
}

fn as_loss(percent: f64) -> f64 {
    -(1.0 - percent / 100.0).ln()
}

/// Returns the crossing of a curve, with positions in the order of severity; `None` for a curve without points.
fn crossing(curve: &Curve, percent: f64) -> Option<Crossing> {
    let threshold = as_loss(percent);
    let steady: Vec<_> = curve.telling(threshold).collect();
    let place = |value: f64| curve.place(value);
    let points: Vec<(f64, &Contrast)> =
        steady.iter().filter_map(|point| Some((place(point.value), point.loss.as_ref()?))).collect();
    let measured: Vec<(f64, f64)> = points.iter().map(|(place, loss)| (*place, loss.difference)).collect();
    let &(last, _) = measured.last()?;
    let interval = points.iter().all(|(_, loss)| IntervalKind::from_contrast(loss).is_some()).then(|| {
        let line = Line(points);
        // The first position at which the loss may be this large, and the first at which it must be.
        let (low, high) = (line.reaches(1.0, threshold), line.reaches(-1.0, threshold));
        let lost = curve.points.iter().filter(|point| point.is_lost()).map(|point| place(point.value));
        // Where nothing is acknowledged, every share is lost.
        let surely = lost.filter(|&lost| lost > last).reduce(f64::min);
        (low, if high == Place::Beyond { surely.map_or(high, Place::At) } else { high })
    });
    Some(Crossing { place: first(&measured, threshold), interval })
}

/// A line through points: position and loss.
struct Line<'a>(Vec<(f64, &'a Contrast)>);

impl Line<'_> {
    /// Returns the upper (`side` 1) or lower (-1) end of the 95 % interval of the loss, at this share of the distance
    /// between two points.
    fn end(&self, from: usize, share: f64, side: f64) -> f64 {
        let next = (from + 1).min(self.0.len() - 1);
        let ((_, below), (_, above)) = (self.0[from], self.0[next]);
        let (low, high) = below.interval_towards(above, share);
        if side > 0.0 { high } else { low }
    }

    fn reaches(&self, side: f64, threshold: f64) -> Place {
        if self.end(0, 0.0, side) >= threshold {
            return Place::Before;
        }
        for from in 0..self.0.len() - 1 {
            let share = |step: usize| step as f64 / STEPS as f64;
            let reaches = |share: f64| self.end(from, share, side) >= threshold;
            let Some(step) = (1..=STEPS).find(|&step| reaches(share(step))) else { continue };
            let (mut low, mut high) = (share(step - 1), share(step));
            for _ in 0..24 {
                let middle = (low + high) / 2.0;
                if reaches(middle) { high = middle } else { low = middle }
            }
            let (from, to) = (self.0[from].0, self.0[from + 1].0);
            return Place::At(from + high * (to - from));
        }
        Place::Beyond
    }
}

fn row(curve: &Curve, percent: f64) -> CrossingRow {
    let (found, threshold) = (crossing(curve, percent), as_loss(percent));
    let measured: Vec<&Point> = curve.telling(threshold).collect();
    let (low, high) = found.and_then(|found| found.interval).unzip();
    let value = |place: Option<Place>| match place? {
        Place::At(place) => Some(curve.place(place)),
        Place::Before | Place::Beyond => None,
    };
    let side = |place: Place| match place {
        Place::Before => Side::Milder,
        Place::At(_) => Side::Within,
        Place::Beyond => Side::Beyond,
    };
    let place = found.map(|found| found.place);
    let kinds = measured.iter().filter_map(|point| IntervalKind::from_contrast(point.loss.as_ref()?));
    let values = |is_wanted: &dyn Fn(&Point) -> bool| -> Vec<String> {
        curve.points.iter().filter(|point| is_wanted(point)).map(|point| point.value.to_string()).collect()
    };
    let reversals = (0..curve.points.len()).filter(|&at| curve.is_reversal(at) == Some(true));
    CrossingRow {
        title: curve.name.title.clone(),
        curve: curve.name.clone(),
        threshold_percent: percent,
        threshold_ratio: ratio(curve.name.metric, threshold),
        crossing: value(place),
        crossing_side: place.map(side),
        crossing_low: value(low),
        low_side: low.map(side),
        crossing_high: value(high),
        high_side: high.map(side),
        // Within-run where one of them is.
        interval: kinds.max().filter(|_| low.is_some()),
        values: measured.len() as u64,
        value_mildest: measured.first().map(|point| point.value),
        value_severest: measured.last().map(|point| point.value),
        runs: measured.iter().map(|point| point.runs.len() as u64).sum(),
        reversals: reversals.map(|at| curve.points[at].value.to_string()).collect(),
        nothing_acknowledged: values(&|point| point.lost > 0 && point.leader_changes == 0),
        may_lose_more: values(&|point| {
            point.leader_changes == 0 && point.is_bound && point.loss_value().is_some_and(|loss| loss < threshold)
        }),
        leader_changed: values(&|point| point.leader_changes > 0),
    }
}

#[cfg(test)]
mod tests {
    use findings::Answer;
    use findings::design::RatioTo;
    use stats::intervals::Spread;

    use super::*;

    /// Losses at these delays, so that 10 % are lost at 23.8 ms and 50 % at 65.9 ms.
    const PLANTED: [(f64, f64); 4] = [(10.0, 0.02), (20.0, 0.05), (50.0, 0.48), (100.0, 1.15)];

    fn curve(points: Vec<Point>, fault_kind: &'static str) -> Curve {
        let name = CurveName {
            load: String::new(),
            kept_rate: None,
            legend: String::new(),
            title: String::new(),
            sweep: None,
            family: "delay#_mid".to_owned(),
            target: "leader".to_owned(),
            fault_kind,
            compared: RatioTo::Before,
            metric: Quantity::THROUGHPUT,
            fault_unit: "",
        };
        Curve { name, points }
    }

    fn point(value: f64, losses: &[f64]) -> Point {
        let count = losses.len();
        let loss = losses.iter().sum::<f64>() / count as f64;
        let spreads = Spread::of(losses).map(|own| vec![own]);
        Point {
            value,
            runs: vec![String::new(); count],
            leader_changes: 0,
            level: None,
            loss: Some(Contrast { difference: loss, spreads, within: Some((loss - 0.1, loss + 0.1)) }),
            ratio_interval: None,
            has_adjusted_interval: false,
            is_bound: false,
            lost: 0,
            answer: Answer::KeptUp,
            kept_rate: None,
            noise: Some(1.02),
        }
    }

    /// Normally distributed random numbers: the sum of twelve uniform ones from a multiplicative congruential
    /// generator, minus six.
    struct Normals(u64);

    impl Normals {
        fn next(&mut self) -> f64 {
            let mut uniform = || {
                self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                (self.0 >> 11) as f64 / (1_u64 << 53) as f64
            };
            (0..12).map(|_| uniform()).sum::<f64>() - 6.0
        }
    }

    fn truth(percent: f64) -> f64 {
        let Place::At(at) = first(&PLANTED, -(1.0 - percent / 100.0_f64).ln()) else { panic!("no crossing") };
        at
    }

    fn covers((low, high): (Place, Place), truth: f64) -> bool {
        let is_above = |place: Place| matches!(place, Place::Beyond) || matches!(place, Place::At(at) if at >= truth);
        let is_below = |place: Place| matches!(place, Place::Before) || matches!(place, Place::At(at) if at <= truth);
        is_below(low) && is_above(high)
    }

    #[test]
    fn intervals_cover_the_planted_crossing() {
        // In the simulated sweeps, the variation between runs is the same at each value, or grows with it.
        for (runs, spread, spread_more) in [(3, 0.06, 0.0), (5, 0.06, 0.0), (5, 0.02, 0.2), (3, 0.02, 0.15)] {
            let mut normals = Normals(7 + runs);
            let mut covered = [0_u32; 2];
            const SWEEPS: u32 = 400;
            for _ in 0..SWEEPS {
                let points = PLANTED.map(|(value, loss)| {
                    let losses: Vec<f64> =
                        (0..runs).map(|_| loss + normals.next() * (spread + spread_more * loss)).collect();
                    point(value, &losses)
                });
                let curve = curve(points.into(), "delay");
                for (at, percent) in [10.0, 50.0].into_iter().enumerate() {
                    let found = crossing(&curve, percent).and_then(|found| found.interval).expect("an interval");
                    covered[at] += u32::from(covers(found, truth(percent)));
                }
            }
            for covered in covered {
                let share = f64::from(covered) / f64::from(SWEEPS);
                assert!((0.90..=0.99).contains(&share), "{runs} runs, {spread} {spread_more}: {share}");
            }
        }
    }

    #[test]
    fn where_nothing_is_acknowledged_every_share_is_lost() {
        let lost = |lost: usize| Point { loss: None, lost, ..point(200.0, &[0.0, 0.0, 0.0]) };
        let end = |last: Point| {
            let points = vec![point(10.0, &[0.01, 0.02, 0.03]), point(100.0, &[0.20, 0.21, 0.22]), last];
            crossing(&curve(points, "delay"), 50.0)
        };
        let found = end(lost(3)).expect("a crossing");
        assert_eq!((found.place, found.interval), (Place::Beyond, Some((Place::Beyond, Place::At(200.0)))));
        let found = end(lost(2)).expect("a crossing");
        assert_eq!(found.interval, Some((Place::Beyond, Place::Beyond)), "one run acknowledged something");
    }

    #[test]
    fn a_bound_tells_only_what_is_reached() {
        let bound = |value, loss| Point { is_bound: true, ..point(value, &[loss, loss, loss]) };
        let place = |last: Point| {
            let points = vec![point(10.0, &[0.0; 3]), point(20.0, &[0.1; 3]), last];
            crossing(&curve(points, "loss"), 50.0).map(|found| found.place)
        };
        assert_eq!(place(bound(40.0, 0.2)), Some(Place::Beyond), "more may be lost there");
        let Some(Place::At(at)) = place(bound(40.0, 2.0)) else { panic!("it is lost there") };
        assert!((20.0..40.0).contains(&at));
        let curve = curve(vec![point(20.0, &[0.1; 3]), bound(40.0, 0.2)], "loss");
        let found = row(&curve, 50.0);
        assert_eq!((found.value_severest, found.may_lose_more), (Some(20.0), vec!["40".to_owned()]));
    }

    #[test]
    fn intervals_cover_where_all_runs_share_their_baselines() {
        let mut normals = Normals(11);
        let mut covered = 0_u32;
        const SWEEPS: u32 = 400;
        for _ in 0..SWEEPS {
            let baselines: Vec<f64> = (0..4).map(|_| 0.1 * normals.next()).collect();
            let off = baselines.iter().sum::<f64>() / 4.0;
            let points =
                PLANTED.map(|(value, loss)| point(value, &[(); 3].map(|()| loss - off + 0.03 * normals.next())));
            let mut curve = curve(points.into(), "delay");
            let losses = curve.points.iter_mut().flat_map(|point| &mut point.loss);
            losses.flat_map(|loss| &mut loss.spreads).for_each(|spreads| spreads.extend(Spread::of(&baselines)));
            let found = crossing(&curve, 50.0).and_then(|found| found.interval).expect("an interval");
            covered += u32::from(covers(found, truth(50.0)));
        }
        let share = f64::from(covered) / f64::from(SWEEPS);
        assert!((0.90..=0.99).contains(&share), "{share}");
    }

    #[test]
    fn a_curve_that_is_flat_in_truth_is_seldom_called_not_monotonic() {
        let mut normals = Normals(3);
        let mut flagged = 0;
        for _ in 0..400 {
            let points = PLANTED.map(|(value, _)| point(value, &[(); 3].map(|()| 0.5 + 0.1 * normals.next())));
            let curve = curve(points.into(), "delay");
            flagged += u32::from((0..4).any(|at| curve.is_reversal(at) == Some(true)));
        }
        assert!(flagged <= 20, "{flagged} of 400");
    }

    #[test]
    fn what_lies_outside_of_the_measured_values_is_never_extrapolated() {
        let of = |losses: [f64; 3], percent: f64| {
            let points = [(10.0, losses[0]), (20.0, losses[1]), (40.0, losses[2])];
            let points = points.map(|(value, loss)| point(value, &[loss - 1e-4, loss, loss + 1e-4]));
            crossing(&curve(points.into(), "delay"), percent).expect("a crossing")
        };
        let half = 2_f64.ln();
        assert_eq!(
            of([0.0, 0.01, 0.02], 50.0),
            Crossing { place: Place::Beyond, interval: Some((Place::Beyond, Place::Beyond)) }
        );
        assert_eq!(
            of([1.0, 1.1, 1.2], 50.0),
            Crossing { place: Place::Before, interval: Some((Place::Before, Place::Before)) }
        );
        let found = of([0.0, half / 2.0, half * 1.5], 50.0);
        let Place::At(at) = found.place else { panic!("{found:?}") };
        assert!((at - 30.0).abs() < 0.01, "linear in the logarithm: {at}");
        let Some((Place::At(low), Place::At(high))) = found.interval else { panic!("{found:?}") };
        assert!(low < 30.0 && 30.0 < high && high - low < 0.1, "{low} {high}");
        assert_eq!(crossing(&curve(Vec::new(), "delay"), 50.0), None);
    }

    #[test]
    fn a_rate_is_worse_the_smaller_it_is() {
        let points = [(10.0, 0.0), (5.0, 0.2), (1.0, 1.0)].map(|(value, loss)| point(value, &[loss, loss]));
        let curve = curve(points.into(), "rate");
        let at = row(&curve, 50.0).crossing.expect("a crossing");
        assert!((at - (5.0 - 4.0 * (2_f64.ln() - 0.2) / 0.8)).abs() < 1e-9, "{at}");
    }

    #[test]
    fn one_run_a_value_gives_an_interval_within_it() {
        let points = PLANTED.map(|(value, loss)| point(value, &[loss]));
        let curve = curve(points.into(), "delay");
        let found = crossing(&curve, 50.0).expect("a crossing");
        let Some((Place::At(low), Place::At(high))) = found.interval else { panic!("{found:?}") };
        // A tenth of loss corresponds to 7.5 ms here; the interval is narrower because it combines two independent
        // points.
        assert!((low - (truth(50.0) - 5.6)).abs() < 1.2 && (high - (truth(50.0) + 5.6)).abs() < 1.2, "{low} {high}");
        assert_eq!(row(&curve, 50.0).interval, Some(IntervalKind::WithinRun));
        let without = |loss: Contrast| Contrast { spreads: None, within: None, ..loss };
        let unknown = |point: Point| Point { loss: point.loss.map(without), ..point };
        let unknown: Vec<Point> = curve.points.into_iter().map(unknown).collect();
        assert_eq!(crossing(&super::tests::curve(unknown, "delay"), 50.0).expect("a crossing").interval, None);
    }
}
