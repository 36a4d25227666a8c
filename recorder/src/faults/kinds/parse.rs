//! Parses the strength of each kind of fault.

use run_folder::spec::{Distribution, Effect, FaultKind, Maintenance};
use run_folder::units::Quantity;

use crate::system::error::{Error, Result};
use crate::system::units;

/// Parses the strength of a fault, typed as `value` of the option `name`; `None` if it means no fault, which is
/// impossible for kinds without a strength. `jitter_us` and `distribution` go into the kinds that have them.
///
/// # Errors
/// Usage errors that name the option.
pub fn parse(
    kind: FaultKind,
    name: &str,
    value: Option<&str>,
    jitter_us: u64,
    distribution: Distribution,
) -> Result<Option<Effect>> {
    let is_zero = value
        .is_some_and(|value| value == "none" || Quantity::parse_non_negative(value).is_some_and(Quantity::is_zero));
    let given = |example: &str| {
        value.ok_or_else(|| Error::usage(format!("{name} is missing; give the strength, as in {example}")))
    };
    let time = |example: &str| units::time_us(name, given(example)?);
    let percent = |example: &str| units::percent(name, given(example)?);
    let without_value = |effect| match value.is_none() || is_zero {
        true => Ok(effect),
        false => Err(Error::usage(format!("{name}: a fault of this kind has no strength; leave it out, or give 0"))),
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
            let to = given("3.7")?.parse().map_err(|problem| Error::usage(format!("{name}: {problem}")))?;
            Effect::Maintain { task: Maintenance::Upgrade { to } }
        }
        _ if is_zero => return Ok(None),
        FaultKind::Delay => Effect::Delay { delay_us: time("100ms")?, jitter_us, distribution },
        FaultKind::Fsync => Effect::Fsync { delay_us: time("20ms")?, jitter_us, distribution },
        FaultKind::Loss => Effect::Loss { loss_percent: percent("20%")? },
        FaultKind::Gemodel => parse_gemodel(name, given("1%,10%")?)?,
        FaultKind::Rate => Effect::Rate { bit_per_s: units::bit_per_s(name, given("1mbit")?)? },
        FaultKind::Duplicate => Effect::Duplicate { duplicate_percent: percent("5%")? },
        FaultKind::Corrupt => Effect::Corrupt { corrupt_percent: percent("1%")? },
        FaultKind::Reorder => parse_reorder(name, given("25%,10ms")?)?,
        FaultKind::Cpu => Effect::Cpu { cpu_percent: percent("10%")? },
    };
    Ok(Some(effect))
}

/// Parses bursts of loss in netem's format: `P,R[,1-H[,1-K]]`.
fn parse_gemodel(name: &str, text: &str) -> Result<Effect> {
    let shares = text.split(',').map(|share| units::percent(name, share.trim())).collect::<Result<Vec<_>>>()?;
    let (enter_percent, leave_percent, bad_loss_percent, good_loss_percent) = match shares[..] {
        [enter, leave] => (enter, leave, 100.0, 0.0),
        [enter, leave, bad_loss] => (enter, leave, bad_loss, 0.0),
        [enter, leave, bad_loss, good_loss] => (enter, leave, bad_loss, good_loss),
        _ => {
            return Err(Error::usage(format!(
                "{name}: {text:?} is not P,R or P,R,1-H,1-K as of netem's gemodel, as in 1%,10% or 1%,10%,70%,0.1%"
            )));
        }
    };
    if enter_percent <= 0.0 || leave_percent <= 0.0 {
        return Err(Error::usage(format!(
            "{name}: with 0% the link would stay good or bad for ever; both must be more"
        )));
    }
    if bad_loss_percent <= 0.0 && good_loss_percent <= 0.0 {
        return Err(Error::usage(format!("{name}: {text:?} loses nothing, be the link good or bad")));
    }
    Ok(Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent })
}

/// Parses reordering: the share of packets that overtake others, and the delay of the others.
fn parse_reorder(name: &str, text: &str) -> Result<Effect> {
    let (share, time) = text.split_once(',').ok_or_else(|| {
        Error::usage(format!("{name}: {text:?} lacks how long the others are held; write it as in 25%,10ms"))
    })?;
    let (reorder_percent, delay_us) = (units::percent(name, share.trim())?, units::time_us(name, time.trim())?);
    if delay_us == 0 || reorder_percent >= 100.0 {
        return Err(Error::usage(format!("{name}: where none is held, none can be overtaken")));
    }
    Ok(Effect::Reorder { reorder_percent, delay_us })
}
