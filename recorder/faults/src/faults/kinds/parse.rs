//! Parses the strength of each kind of fault.

use recorder_system::error::{Error, OptionError};
use recorder_system::units::Amount;
use run_folder::spec::{BurstKind, Distribution, Effect, FaultKind, Maintenance};

/// Returns the effect of a fault whose strength is `value` of the option `name`; `None` if it means no fault, which is
/// impossible for kinds without a strength. `jitter_us` and `distribution` go into the kinds that have them.
pub fn parse(
    kind: FaultKind,
    name: &str,
    value: Option<&Amount>,
    jitter_us: u64,
    distribution: Distribution,
) -> Result<Option<Effect>, OptionError> {
    let strength = Strength { kind, name, value };
    let effect = match kind {
        FaultKind::None => return Ok(None),
        FaultKind::Partition => strength.absent(Effect::Partition)?,
        FaultKind::Pause => strength.absent(Effect::Pause)?,
        FaultKind::Kill => strength.absent(Effect::Kill)?,
        FaultKind::Pass => strength.absent(Effect::Pass)?,
        FaultKind::Null => strength.absent(Effect::Null)?,
        FaultKind::Defrag => strength.absent(Effect::Maintain { task: Maintenance::Defrag })?,
        FaultKind::Compact => strength.absent(Effect::Maintain { task: Maintenance::Compact })?,
        FaultKind::Snapshot => strength.absent(Effect::Maintain { task: Maintenance::Snapshot })?,
        FaultKind::MoveLeader => strength.absent(Effect::Maintain { task: Maintenance::MoveLeader })?,
        FaultKind::Restart => strength.absent(Effect::Maintain { task: Maintenance::Restart })?,
        FaultKind::Replace => strength.absent(Effect::Maintain { task: Maintenance::Replace })?,
        FaultKind::Upgrade => {
            let to = strength.parse(|value| value.as_str().parse().map_err(Error::new))?;
            Effect::Maintain { task: Maintenance::Upgrade { to } }
        }
        _ if strength.is_zero() => return Ok(None),
        FaultKind::WriteBurst => strength.parse(|value| parse_burst(value.as_str(), BurstKind::Write))?,
        FaultKind::ReadBurst => strength.parse(|value| parse_burst(value.as_str(), BurstKind::Read))?,
        FaultKind::Delay => Effect::Delay { delay_us: strength.parse(Amount::time_us)?, jitter_us, distribution },
        FaultKind::Fsync => Effect::Fsync { delay_us: strength.parse(Amount::time_us)?, jitter_us, distribution },
        FaultKind::Loss => Effect::Loss { loss_percent: strength.parse(Amount::percent)? },
        FaultKind::Gemodel => strength.parse(|value| parse_gemodel(value.as_str()))?,
        FaultKind::Rate => Effect::Rate { bit_per_s: strength.parse(Amount::bit_per_s)? },
        FaultKind::Duplicate => Effect::Duplicate { duplicate_percent: strength.parse(Amount::percent)? },
        FaultKind::Corrupt => Effect::Corrupt { corrupt_percent: strength.parse(Amount::percent)? },
        FaultKind::Reorder => strength.parse(|value| parse_reorder(value.as_str()))?,
        FaultKind::Cpu => Effect::Cpu { cpu_percent: strength.parse(Amount::percent)? },
    };
    Ok(Some(effect))
}

/// Returns a typical value of a kind of fault; `None` if it takes no value.
pub fn example(kind: FaultKind) -> Option<&'static str> {
    Some(match kind {
        FaultKind::Delay => "100ms",
        FaultKind::Fsync => "20ms",
        FaultKind::Loss => "20%",
        FaultKind::Gemodel => "1%,10%",
        FaultKind::Rate => "1mbit",
        FaultKind::Duplicate => "5%",
        FaultKind::Corrupt => "1%",
        FaultKind::Reorder => "25%,10ms",
        FaultKind::Cpu => "10%",
        FaultKind::Upgrade => "3.7",
        FaultKind::WriteBurst => "200",
        FaultKind::ReadBurst => "4",
        _ => return None,
    })
}

/// The option that gives a fault's strength.
struct Strength<'a> {
    kind: FaultKind,
    name: &'a str,
    value: Option<&'a Amount>,
}

impl Strength<'_> {
    fn is_zero(&self) -> bool {
        self.value.is_some_and(|value| value.as_str() == "none" || value.is_zero())
    }

    /// Parses the value, and suggests one if it is missing.
    fn parse<T>(&self, parse: impl Fn(&Amount) -> Result<T, Error>) -> Result<T, OptionError> {
        let Some(value) = self.value else {
            let example = example(self.kind).unwrap_or_default();
            return Err(OptionError::new(self.name, "is missing").hint(format!("add a value such as {example}")));
        };
        parse(value).map_err(|error| OptionError::invalid(self.name, error))
    }

    /// Returns `effect`, which has no strength, unless one was given.
    fn absent(&self, effect: Effect) -> Result<Effect, OptionError> {
        if self.value.is_none() || self.is_zero() {
            return Ok(effect);
        }
        Err(OptionError::invalid(self.name, "this kind of fault does not take a value")
            .hint("omit the value, or use 0"))
    }
}

/// Parses the number of clients of a burst of load.
fn parse_burst(text: &str, kind: BurstKind) -> Result<Effect, Error> {
    // Each reader holds up to 32 MiB, in etcd and in the recorder.
    let clients_max = if kind == BurstKind::Read { 64 } else { 10_000 };
    match text.parse() {
        Ok(clients) if clients <= clients_max => Ok(Effect::Maintain { task: Maintenance::Burst { kind, clients } }),
        _ => Err(Error::new(format!("the number of clients must be from 1 to {clients_max}, not {text:?}"))),
    }
}

/// Parses bursts of loss in netem's format: `P,R[,1-H[,1-K]]`.
fn parse_gemodel(text: &str) -> Result<Effect, Error> {
    let shares = text.split(',').map(|share| Amount::from(share.trim()).percent()).collect::<Result<Vec<_>, _>>()?;
    let (enter_percent, leave_percent, bad_loss_percent, good_loss_percent) = match shares[..] {
        [enter, leave] => (enter, leave, 100.0, 0.0),
        [enter, leave, bad_loss] => (enter, leave, bad_loss, 0.0),
        [enter, leave, bad_loss, good_loss] => (enter, leave, bad_loss, good_loss),
        _ => {
            return Err(Error::new(format!(
                "expected 2 to 4 percentages for bursty loss, such as '1%,10%', not {text:?}"
            ))
            .hint(
                "the first two are the probabilities per packet that a burst starts and ends; the optional third \
                 and fourth are the loss rates during and between bursts",
            ));
        }
    };
    if enter_percent <= 0.0 || leave_percent <= 0.0 {
        return Err(Error::new("with a probability of 0%, a burst of packet loss would never start or never end")
            .hint("set the first two percentages above 0%"));
    }
    if bad_loss_percent <= 0.0 && good_loss_percent <= 0.0 {
        return Err(Error::new(format!(
            "{text:?} would drop no packets, because the loss is 0% both during and between bursts"
        )));
    }
    Ok(Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent })
}

/// Parses reordering: the share of packets that overtake others, and the delay of the others.
fn parse_reorder(text: &str) -> Result<Effect, Error> {
    let (share, time) = text.split_once(',').ok_or_else(|| {
        Error::new(format!("{text:?} is missing the delay")).hint("use a percentage and a delay, such as '25%,10ms'")
    })?;
    let reorder_percent = Amount::from(share.trim()).percent()?;
    let delay_us = Amount::from(time.trim()).time_us()?;
    if delay_us == 0 || reorder_percent >= 100.0 {
        return Err(Error::new("reorder needs a delay above 0 and a percentage below 100%"));
    }
    Ok(Effect::Reorder { reorder_percent, delay_us })
}
