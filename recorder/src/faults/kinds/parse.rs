//! Parses the strength of each kind of fault.

use run_folder::spec::{Distribution, Effect, FaultKind, Maintenance};

use crate::system::error::{OptionError, ValueError};
use crate::system::units::Amount;

/// Returns the effect of a fault whose strength is `value` of the option `name`; `None` if it means no fault, which is
/// impossible for kinds without a strength. `jitter_us` and `distribution` go into the kinds that have them.
pub fn parse(
    kind: FaultKind,
    name: &str,
    value: Option<&Amount>,
    jitter_us: u64,
    distribution: Distribution,
) -> Result<Option<Effect>, OptionError> {
    let is_zero = value.is_some_and(|value| value.as_str() == "none" || value.is_zero());
    let given = |example: &str| {
        value.ok_or_else(|| OptionError::new(name, "is missing").hint(format!("give the strength, as in {example}")))
    };
    let named = |error: ValueError| error.for_option(name);
    let time = |example: &str| given(example)?.time_us().map_err(named);
    let percent = |example: &str| given(example)?.percent().map_err(named);
    let without_value = |effect| {
        if value.is_none() || is_zero {
            return Ok(effect);
        }
        Err(OptionError::invalid(name, "a fault of this kind has no strength").hint("leave it out, or give 0"))
    };
    let effect = match kind {
        FaultKind::None => return Ok(None),
        FaultKind::Partition => without_value(Effect::Partition)?,
        FaultKind::Pause => without_value(Effect::Pause)?,
        FaultKind::Kill => without_value(Effect::Kill)?,
        FaultKind::Pass => without_value(Effect::Pass)?,
        FaultKind::Null => without_value(Effect::Null)?,
        FaultKind::Defrag => without_value(Effect::Maintain { task: Maintenance::Defrag })?,
        FaultKind::Compact => without_value(Effect::Maintain { task: Maintenance::Compact })?,
        FaultKind::Snapshot => without_value(Effect::Maintain { task: Maintenance::Snapshot })?,
        FaultKind::MoveLeader => without_value(Effect::Maintain { task: Maintenance::MoveLeader })?,
        FaultKind::Restart => without_value(Effect::Maintain { task: Maintenance::Restart })?,
        FaultKind::Replace => without_value(Effect::Maintain { task: Maintenance::Replace })?,
        FaultKind::Upgrade => {
            let to = given("3.7")?.as_str().parse().map_err(|problem: String| OptionError::invalid(name, problem))?;
            Effect::Maintain { task: Maintenance::Upgrade { to } }
        }
        _ if is_zero => return Ok(None),
        FaultKind::Delay => Effect::Delay { delay_us: time("100ms")?, jitter_us, distribution },
        FaultKind::Fsync => Effect::Fsync { delay_us: time("20ms")?, jitter_us, distribution },
        FaultKind::Loss => Effect::Loss { loss_percent: percent("20%")? },
        FaultKind::Gemodel => parse_gemodel(given("1%,10%")?.as_str()).map_err(named)?,
        FaultKind::Rate => Effect::Rate { bit_per_s: given("1mbit")?.bit_per_s().map_err(named)? },
        FaultKind::Duplicate => Effect::Duplicate { duplicate_percent: percent("5%")? },
        FaultKind::Corrupt => Effect::Corrupt { corrupt_percent: percent("1%")? },
        FaultKind::Reorder => parse_reorder(given("25%,10ms")?.as_str()).map_err(named)?,
        FaultKind::Cpu => Effect::Cpu { cpu_percent: percent("10%")? },
    };
    Ok(Some(effect))
}

/// Parses bursts of loss in netem's format: `P,R[,1-H[,1-K]]`.
fn parse_gemodel(text: &str) -> Result<Effect, ValueError> {
    let shares = text.split(',').map(|share| Amount::from(share.trim()).percent()).collect::<Result<Vec<_>, _>>()?;
    let (enter_percent, leave_percent, bad_loss_percent, good_loss_percent) = match shares[..] {
        [enter, leave] => (enter, leave, 100.0, 0.0),
        [enter, leave, bad_loss] => (enter, leave, bad_loss, 0.0),
        [enter, leave, bad_loss, good_loss] => (enter, leave, bad_loss, good_loss),
        _ => {
            return Err(ValueError::new(format!(
                "{text:?} is not P,R or P,R,1-H,1-K as of netem's gemodel, as in 1%,10% or 1%,10%,70%,0.1%"
            )));
        }
    };
    if enter_percent <= 0.0 || leave_percent <= 0.0 {
        return Err(ValueError::new("with 0% the link would stay good or bad for ever").hint("both must be more"));
    }
    if bad_loss_percent <= 0.0 && good_loss_percent <= 0.0 {
        return Err(ValueError::new(format!("{text:?} loses nothing, be the link good or bad")));
    }
    Ok(Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent })
}

/// Parses reordering: the share of packets that overtake others, and the delay of the others.
fn parse_reorder(text: &str) -> Result<Effect, ValueError> {
    let (share, time) = text.split_once(',').ok_or_else(|| {
        ValueError::new(format!("{text:?} lacks how long the others are held")).hint("write it as in 25%,10ms")
    })?;
    let reorder_percent = Amount::from(share.trim()).percent()?;
    let delay_us = Amount::from(time.trim()).time_us()?;
    if delay_us == 0 || reorder_percent >= 100.0 {
        return Err(ValueError::new("reorder needs a delay above 0 and a share below 100%"));
    }
    Ok(Effect::Reorder { reorder_percent, delay_us })
}
