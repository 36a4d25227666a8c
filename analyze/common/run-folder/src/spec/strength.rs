//! Parses the strength of each kind of fault, for `recorder --value` and `analyze import --fault`.

use super::{BurstKind, Distribution, Effect, FaultKind, Maintenance};
use crate::units::{Amount, ValueError};

impl Effect {
    /// Returns the effect of a fault with this strength, and without jitter; `None` if it means no fault. A kind
    /// without a strength takes an empty value, or 0.
    pub fn parse(kind: FaultKind, value: &Amount) -> Result<Option<Self>, ValueError> {
        let distribution = Distribution::Uniform;
        let effect = match kind {
            FaultKind::None => return Ok(None),
            FaultKind::Partition => without_strength(Self::Partition, value)?,
            FaultKind::Pause => without_strength(Self::Pause, value)?,
            FaultKind::Kill => without_strength(Self::Kill, value)?,
            FaultKind::Pass => without_strength(Self::Pass, value)?,
            FaultKind::Null => without_strength(Self::Null, value)?,
            FaultKind::Defrag => without_strength(Self::Maintain { task: Maintenance::Defrag }, value)?,
            FaultKind::Compact => without_strength(Self::Maintain { task: Maintenance::Compact }, value)?,
            FaultKind::Snapshot => without_strength(Self::Maintain { task: Maintenance::Snapshot }, value)?,
            FaultKind::MoveLeader => without_strength(Self::Maintain { task: Maintenance::MoveLeader }, value)?,
            FaultKind::Restart => without_strength(Self::Maintain { task: Maintenance::Restart }, value)?,
            FaultKind::Replace => without_strength(Self::Maintain { task: Maintenance::Replace }, value)?,
            FaultKind::Upgrade => {
                let to = value.as_str().parse().map_err(ValueError::new)?;
                Self::Maintain { task: Maintenance::Upgrade { to } }
            }
            _ if is_nothing(value) => return Ok(None),
            FaultKind::WriteBurst => parse_burst(value, BurstKind::Write)?,
            FaultKind::ReadBurst => parse_burst(value, BurstKind::Read)?,
            FaultKind::Delay => Self::delay(value.time_us()?),
            FaultKind::Fsync => Self::Fsync { delay_us: value.time_us()?, jitter_us: 0, distribution },
            FaultKind::Loss => Self::Loss { loss_percent: value.percent()? },
            FaultKind::Gemodel => parse_gemodel(value)?,
            FaultKind::Rate => Self::Rate { bit_per_s: value.bit_per_s()? },
            FaultKind::Duplicate => Self::Duplicate { duplicate_percent: value.percent()? },
            FaultKind::Corrupt => Self::Corrupt { corrupt_percent: value.percent()? },
            FaultKind::Reorder => parse_reorder(value)?,
            FaultKind::Cpu => Self::Cpu { cpu_percent: value.percent()? },
        };
        Ok(Some(effect))
    }
}

fn is_nothing(value: &Amount) -> bool {
    value.as_str() == "none" || value.is_zero()
}

fn without_strength(effect: Effect, value: &Amount) -> Result<Effect, ValueError> {
    if value.as_str().is_empty() || is_nothing(value) {
        return Ok(effect);
    }
    Err(ValueError::new("this kind of fault does not take a value").hint("omit the value, or use 0"))
}

fn parse_burst(value: &Amount, kind: BurstKind) -> Result<Effect, ValueError> {
    let text = value.as_str();
    let clients = text.parse().map_err(|_| ValueError::new(format!("{text:?} is not a possible number of clients")))?;
    Ok(Effect::Maintain { task: Maintenance::Burst { kind, clients } })
}

/// Parses bursts of loss in netem's format: `P,R[,1-H[,1-K]]`.
fn parse_gemodel(value: &Amount) -> Result<Effect, ValueError> {
    let text = value.as_str();
    let shares = value.parts().iter().map(Amount::percent).collect::<Result<Vec<_>, _>>()?;
    let (enter_percent, leave_percent, bad_loss_percent, good_loss_percent) = match shares[..] {
        [enter, leave] => (enter, leave, 100.0, 0.0),
        [enter, leave, bad_loss] => (enter, leave, bad_loss, 0.0),
        [enter, leave, bad_loss, good_loss] => (enter, leave, bad_loss, good_loss),
        _ => {
            return Err(ValueError::new(format!(
                "expected 2 to 4 percentages for bursty loss, such as '1%,10%', not {text:?}"
            ))
            .hint(
                "the first two are the probabilities per packet that a burst starts and ends; the optional third \
                 and fourth are the loss rates during and between bursts",
            ));
        }
    };
    if enter_percent <= 0.0 || leave_percent <= 0.0 {
        return Err(ValueError::new("with a probability of 0%, a burst of packet loss would never start or never end")
            .hint("set the first two percentages above 0%"));
    }
    if bad_loss_percent <= 0.0 && good_loss_percent <= 0.0 {
        return Err(ValueError::new(format!(
            "{text:?} would drop no packets, because the loss is 0% both during and between bursts"
        )));
    }
    Ok(Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent })
}

/// Parses reordering: the share of packets that overtake others, and the delay of the others.
fn parse_reorder(value: &Amount) -> Result<Effect, ValueError> {
    let [share, delay] = &value.parts()[..] else {
        let problem = format!("{:?} is not a percentage and a delay", value.as_str());
        return Err(ValueError::new(problem).hint("use a percentage and a delay, such as '25%,10ms'"));
    };
    let reorder_percent = share.percent()?;
    let delay_us = delay.time_us()?;
    if delay_us == 0 || reorder_percent >= 100.0 {
        return Err(ValueError::new("reorder needs a delay above 0 and a percentage below 100%"));
    }
    Ok(Effect::Reorder { reorder_percent, delay_us })
}
