//! Says in a word or two what an answer rests on, where its interval does not.

use super::phrases::in_some_runs;
use crate::compare::{Answer, Certainty, Doubt, Finding, Level};
use crate::observe::MARGIN;
use crate::observe::flow::KEPT_SHARE_MIN;

/// A smaller fall of the throughput at a kept rate needs no reason.
const KEPT_RATIO_MIN: f64 = 0.99;

const LARGE_EFFECT: &str = "large effect";
const RANGE_OF_RUNS: &str = "range of runs";
const SMALL: &str = "small";
const DELAYED: &str = "delayed";
const BELOW_RATE: &str = "below the rate";
const UNDISTURBED_PART: &str = "undisturbed part";
const BY_P90: &str = "by p90";
const AS_BEFORE: &str = "as without fault";

/// The remarks that the reason of their answer does not explain, with their meanings.
pub const REMARKS: [(&str, &str); 8] = [
    (LARGE_EFFECT, "it is large enough to need no interval"),
    (RANGE_OF_RUNS, "each run shows a large effect; the interval goes from the lowest to the highest"),
    (SMALL, "the change is probably real, but may be within the margin"),
    (DELAYED, "the last responses arrived just after the fault ended, and do not count as missing"),
    (BELOW_RATE, "less than 90 % of the fixed rate was answered, which needs no interval"),
    (BY_P90, "there are too few requests to judge p99, but p90 is worse"),
    (AS_BEFORE, "the cluster missed the rate as much without the fault"),
    (UNDISTURBED_PART, "the answer rests on the undisturbed repeats and seconds, while the numbers cover all of them"),
];

/// Returns `None` if the answer needs no reason next to the interval of its ratio.
pub fn remark(finding: &Finding) -> Option<String> {
    let confidence = finding.known_ratio().and_then(|ratio| ratio.interval);
    let includes_one = confidence.is_some_and(|(low, high)| low <= 1.0 && high >= 1.0);
    let lost = finding.level.as_ref().filter(|_| finding.quantity.is_ratio()).and_then(Level::lost_rate);
    let ratio = finding.ratio.map_or(1.0, |ratio| ratio.value);
    let remark = match (finding.answer, lost) {
        _ if finding.answer.certainty() == Some(Certainty::UndisturbedPart) => UNDISTURBED_PART,
        (Answer::Worse(Certainty::LowerTail), _) => BY_P90,
        (Answer::CannotTell { doubt: Doubt::NotJudged, .. }, _) => return None,
        (Answer::CannotTell { doubt: Doubt::Disturbed | Doubt::DisturbedReference, .. }, _) => "disturbed",
        (Answer::CannotTell { doubt: Doubt::ClientSaturated, .. }, _) => "saturated",
        (Answer::CannotTell { doubt: Doubt::LogGap, .. }, _) => "gap in the log",
        (Answer::Worse(Certainty::Observed), Some((_, runs))) if runs < finding.runs => {
            return Some(in_some_runs(runs, finding.runs).trim_start().to_owned());
        }
        (Answer::Worse(Certainty::Observed), Some(_)) if includes_one => BELOW_RATE,
        _ if finding.shows_range_of_runs() => RANGE_OF_RUNS,
        (Answer::Worse(_) | Answer::Better(_), _) if includes_one => LARGE_EFFECT,
        (Answer::FellShort, Some(_)) => AS_BEFORE,
        (Answer::FellShort, None) if ratio < KEPT_SHARE_MIN => "few requests",
        (Answer::KeptUp, _) if ratio < KEPT_RATIO_MIN => DELAYED,
        (Answer::CannotTell { doubt, .. }, _) if confidence.is_some() => match doubt {
            Doubt::Stretches => "stretches differ",
            Doubt::SmallShift => "slight shift",
            Doubt::Incomplete | Doubt::NotMeasured => "incomplete",
            Doubt::TooFewOperations => "few requests",
            _ if includes_one => return None,
            Doubt::WithinNoise => "within noise",
            Doubt::LowerLoad => "lower load",
            _ if ratio.ln().abs() <= MARGIN.ln() => SMALL,
            _ => return None,
        },
        _ => return None,
    };
    Some(remark.to_owned())
}
