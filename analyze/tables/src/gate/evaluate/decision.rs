//! Compares a value with its limit.
//!
//! Both are ranges that contain the true number: `x` to `x` if it is exact, and `x` to infinity if it is a lower bound. With
//! `sure = true`, the value's range is its 95 % interval. A rule passes if every value in the range keeps the limit, fails
//! if none does, and is otherwise undecided.

use analyze_read::numbers::number;
use findings::{IntervalKind, Level};

use super::{GateRow, Verdict};
use crate::gate::rule::{Op, Rule};

/// The lowest and the highest that a true number can be.
#[derive(Debug, Clone, Copy)]
pub(super) struct Range {
    pub(super) low: f64,
    pub(super) high: f64,
}

impl Range {
    pub(super) fn new(value: f64, is_lower_bound: bool) -> Self {
        Self { low: value, high: if is_lower_bound { f64::INFINITY } else { value } }
    }

    pub(super) fn from_level(level: &Level) -> Self {
        Self::new(level.value, level.is_lower_bound())
    }

    pub(super) fn scaled(self, factor: f64) -> Self {
        Self { low: factor * self.low, high: factor * self.high }
    }

    pub(super) fn is_lower_bound(self) -> bool {
        self.high.is_infinite()
    }
}

/// The value of a run, or of repeats together, with its limit.
pub(super) struct Pooled {
    pub(super) value: Range,
    pub(super) limit: Range,
    /// The 95 % interval of the value.
    pub(super) interval: Option<((f64, f64), IntervalKind)>,
    /// Why the rule must not pass, even if the value keeps the limit.
    pub(super) doubt: Option<String>,
    /// Why the value or the limit is a lower bound, if it is one.
    pub(super) why_inexact: String,
    /// For the throughput of runs that kept their rate: the factor by which it rises with the responses that a steady delay
    /// moved past the end of the phase. At 100/s for 10 s, a delay of 1 s leaves 900 responses, so the factor is 1000/900.
    pub(super) rate_factor: Option<f64>,
}

impl Pooled {
    /// Adds the numbers and the verdict to `row`.
    pub(super) fn judge(self, rule: &Rule, row: GateRow) -> GateRow {
        let (verdict, why) = match self.why_not_sure(rule, row.runs) {
            Some(why) => (Verdict::CannotTell, Some(why.to_owned())),
            None => self.decide_and_explain(rule),
        };
        let (ends, interval) = self.interval.filter(|_| !self.has_bound()).unzip();
        let (observed_low, observed_high) = ends.unzip();
        GateRow {
            observed: Some(self.value.low),
            observed_is_bound: Some(self.value.is_lower_bound()),
            observed_low,
            observed_high,
            interval,
            limit: Some(self.limit.low),
            verdict,
            why,
            ..row
        }
    }

    fn has_bound(&self) -> bool {
        self.value.is_lower_bound() || self.limit.is_lower_bound()
    }

    /// Returns why `sure = true` cannot be applied.
    fn why_not_sure(&self, rule: &Rule, runs: u64) -> Option<&'static str> {
        if !rule.is_sure || matches!(self.interval, Some((_, IntervalKind::BetweenRun))) {
            None
        } else if runs == 1 {
            Some("\"sure = true\" needs repeats for a confidence interval, but there is only one run")
        } else {
            Some("no confidence interval could be computed from the repeats")
        }
    }

    /// Returns the values that must all keep the limit.
    fn tested_range(&self, rule: &Rule) -> Range {
        match self.interval {
            // The interval of a lower bound does not limit the true value from above.
            Some(((low, _), _)) if rule.is_sure && self.value.is_lower_bound() => Range::new(low, true),
            Some(((low, high), _)) if rule.is_sure => Range { low, high },
            _ => self.value,
        }
    }

    fn decide_and_explain(&self, rule: &Rule) -> (Verdict, Option<String>) {
        let op = rule.condition.op;
        let tested = self.tested_range(rule);
        let as_measured = decide(op, tested, self.limit);
        let with_last_responses = match self.rate_factor {
            Some(factor) if !op.is_upper() => decide(op, tested.scaled(factor), self.limit),
            _ => as_measured,
        };
        // Use the milder verdict. Their order is pass, cannot tell, fail.
        let verdict = as_measured.min(with_last_responses);
        let why = match verdict {
            Verdict::Fail => self.describe_excess(op),
            _ if self.doubt.is_some() => return (Verdict::CannotTell, self.doubt.clone()),
            Verdict::Pass if as_measured == Verdict::Pass => None,
            Verdict::Pass => Some("kept the rate; only its last responses arrived too late to count".to_owned()),
            Verdict::CannotTell if self.has_bound() => {
                Some(format!("{}, so only a lower bound is known", self.why_inexact))
            }
            Verdict::CannotTell => Some("the limit is inside the measured value's 95 % confidence interval".to_owned()),
        };
        (verdict, why)
    }

    /// Says by what factor the value breaks the limit; `None` if either is 0.
    fn describe_excess(&self, op: Op) -> Option<String> {
        if self.value.low <= 0.0 || self.limit.low <= 0.0 {
            return None;
        }
        let times = number(self.value.low / self.limit.low);
        let at_least = if self.value.is_lower_bound() { "at least " } else { "" };
        let excess = match op {
            Op::AtMost | Op::Below => format!("{at_least}{times} times the limit"),
            Op::AtLeast | Op::Above => format!("{times} times the required minimum"),
            Op::Equal => format!("{at_least}{times} times the expected value"),
        };
        Some(if self.value.is_lower_bound() { format!("{excess}; {}", self.why_inexact) } else { excess })
    }
}

pub(super) fn decide(op: Op, value: Range, limit: Range) -> Verdict {
    if op == Op::Equal {
        return decide(Op::AtMost, value, limit).max(decide(Op::AtLeast, value, limit));
    }
    let at_lowest = op.holds(value.low, limit.high);
    let at_highest = op.holds(value.high, limit.low);
    match (at_lowest, at_highest) {
        (true, true) => Verdict::Pass,
        (false, false) => Verdict::Fail,
        _ => Verdict::CannotTell,
    }
}
