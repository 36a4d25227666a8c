//! Confirms a relay's delay by the member's responses. Probes do not suffice, because the relay itself ends them.

use run_folder::FaultEvent;
use run_folder::spec::{Direction, Effect, FaultSpec};

use super::{StatusAnswer, Window};
use crate::faults::delay_distribution::DEVIATION_MAX;

/// A request on a new connection takes one round trip for the handshake, and at least one for its data.
const ROUND_TRIPS_MIN: f64 = 2.0;

/// Adds the fastest response across the delayed link to the evidence, and revokes the confirmation if it was too fast.
pub fn check_response_times(
    event: &mut FaultEvent,
    fault: &FaultSpec,
    window: &Window<'_>,
    responses: &[StatusAnswer],
) {
    let Effect::Delay { delay_us, jitter_us, .. } = fault.effect else { return };
    let during = responses.iter().filter(|response| {
        response.member == window.member
            && response.sent_ns >= window.applied_ns
            && response.received_ns <= window.whole_until_ns
    });
    let Some(fastest_ns) = during.map(|response| response.received_ns - response.sent_ns).min() else { return };
    let fastest_ms = fastest_ns as f64 / 1e6;
    let directions = if fault.direction == Direction::Both { 2.0 } else { 1.0 };
    let least_ms = ROUND_TRIPS_MIN * directions * (delay_us as f64 - DEVIATION_MAX * jitter_us as f64) / 1e3;
    let measurement = format!("etcd's fastest response on a new connection took {fastest_ms:.1} ms");
    if fastest_ms >= least_ms {
        event.evidence += &format!("; {measurement}");
    } else {
        event.confirmed = Some(false);
        event.confirmed_ns = None;
        event.evidence = format!("{measurement}, but with the delay it would take at least {least_ms:.1} ms");
    }
}

#[cfg(test)]
mod tests {
    use run_folder::spec::Target;

    use super::*;

    #[test]
    fn fast_response_during_the_delay_revokes_the_confirmation() {
        const MS: i64 = 1_000_000;
        let fault = FaultSpec::new(Effect::delay(50_000), Target::Leader);
        let window = Window {
            no_fsync_reason: None,
            is_slow_and_lossy: false,
            member: 0,
            targets: &[0],
            peers: &[],
            peer: None,
            applied_ns: 1000 * MS,
            whole_until_ns: 2000 * MS,
            cleared_ns: 2000 * MS,
            others: &[],
        };
        for (sent_ms, received_ms, is_confirmed) in
            [(1100, 1201, true), (1100, 1151, false), (990, 1041, true), (1990, 2001, true)]
        {
            let mut event = FaultEvent { confirmed: Some(true), ..FaultEvent::default() };
            let response = StatusAnswer { member: 0, sent_ns: sent_ms * MS, received_ns: received_ms * MS };
            check_response_times(&mut event, &fault, &window, &[response]);
            assert_eq!(event.confirmed, Some(is_confirmed), "{sent_ms} to {received_ms} ms");
        }
    }
}
