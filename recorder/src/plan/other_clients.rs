//! Plans what clients do besides sending the operations of the mix, and what they do without an answer.

use recorder_system::error::OptionError;
use recorder_system::units::Millis;
use run_folder::spec::{LeaseSpec, LockKind, LockSpec, TimeoutSpec};

use super::first_given;
use super::parts::in_range;
use crate::cli::SharedOptions;
use crate::cli::values::Lock;

const LEASES_MAX: u32 = 10_000;
const CANDIDATES_MAX: u32 = 100;
const WATCHERS_MAX: u32 = 1_000;
const TTL_DEFAULT: Millis = Millis(15_000);
const TTL_MS_MAX: u64 = 3_600_000;
/// Shorter ones would send most operations twice.
const ATTEMPT_MS_MIN: u64 = 10;

pub(super) fn leases(shared: &SharedOptions) -> Result<Option<LeaseSpec>, OptionError> {
    let Some(count) = shared.leases else {
        let given = first_given([
            ("--ttl", shared.ttl.is_some()),
            ("--renew", shared.renew.is_some()),
            ("--lease-kind", shared.lease_kind.is_some()),
        ]);
        return given.map_or(Ok(None), |option| Err(OptionError::new(option, "requires --leases")));
    };
    in_range("--leases", count, 0, LEASES_MAX)?;
    let ttl_s = ttl_s("--ttl", shared.ttl.unwrap_or(TTL_DEFAULT))?;
    let renew_ms = renew_ms(["--renew", "--ttl"], shared.renew, ttl_s)?;
    Ok((count > 0).then(|| LeaseSpec { count, kind: shared.lease_kind.unwrap_or_default(), ttl_s, renew_ms }))
}

pub(super) fn watchers(shared: &SharedOptions) -> Result<u32, OptionError> {
    let Some(watchers) = shared.watchers else {
        return shared.watch_kind.map_or(Ok(0), |_| Err(OptionError::new("--watch-kind", "requires --watchers")));
    };
    in_range("--watchers", watchers, 0, WATCHERS_MAX)?;
    Ok(watchers)
}

/// Returns the candidates and their lock.
pub(super) fn lock(shared: &SharedOptions) -> Result<Option<LockSpec>, OptionError> {
    let Some(candidates) = shared.candidates else {
        return shared.lock.map_or(Ok(None), |_| Err(OptionError::new("--lock", "requires --candidates")));
    };
    in_range("--candidates", candidates, 0, CANDIDATES_MAX)?;
    let lock = shared.lock.unwrap_or(Lock::new(LockKind::Etcd));
    let lock = lock_spec(candidates, lock).map_err(|error| OptionError::invalid("--lock", error))?;
    Ok((candidates > 0).then_some(lock))
}

fn lock_spec(candidates: u32, lock: Lock) -> Result<LockSpec, OptionError> {
    let ttl_s = ttl_s("ttl", lock.ttl)?;
    let renew_ms = renew_ms(["renew", "ttl"], lock.renew, ttl_s)?;
    // As etcd's client, which counts from the last answer.
    let give_up = lock.give_up.unwrap_or(Millis(lock.ttl.0 - renew_ms));
    if !(1..lock.ttl.0).contains(&give_up.0) {
        return Err(OptionError::new("give-up", format!("{give_up} is out of range")).hint(format!(
            "use a value greater than 0 and less than the lock's ttl ({ttl_s}s), or raise ttl= in --lock"
        )));
    }
    Ok(LockSpec { candidates, kind: lock.kind, ttl_s, renew_ms, give_up_ms: give_up.0 })
}

pub(super) fn on_timeout(shared: &SharedOptions) -> Result<Option<TimeoutSpec>, OptionError> {
    let Some(then) = shared.on_timeout else { return Ok(None) };
    let Millis(after_ms) = shared.attempt_timeout;
    if after_ms < ATTEMPT_MS_MIN {
        return Err(OptionError::new("--attempt-timeout", format!("must be at least {ATTEMPT_MS_MIN}ms")));
    }
    Ok(Some(TimeoutSpec { then, after_ms }))
}

fn ttl_s(option: &str, ttl: Millis) -> Result<u32, OptionError> {
    if !(1000..=TTL_MS_MAX).contains(&ttl.0) || !ttl.0.is_multiple_of(1000) {
        return Err(
            OptionError::invalid(option, "must be a whole number of seconds, from 1 second to 1 hour").value(ttl)
        );
    }
    Ok((ttl.0 / 1000) as u32)
}

fn renew_ms([option, ttl]: [&str; 2], renew: Option<Millis>, ttl_s: u32) -> Result<u64, OptionError> {
    let ttl_ms = u64::from(ttl_s) * 1000;
    // As etcd's client.
    let renew = renew.unwrap_or(Millis(ttl_ms / 3));
    if !(1..ttl_ms).contains(&renew.0) {
        let hint = format!("use a value greater than 0 and less than {ttl} (currently {ttl_s}s)");
        return Err(OptionError::new(option, format!("{renew} is out of range")).hint(hint));
    }
    Ok(renew.0)
}
