//! Measures the highest rate at which every packet is delayed correctly.

use std::time::Duration;

use recorder_system::error::Result;
use run_folder::spec::Effect;

use crate::numbers::{quantile, row, table};
use crate::options::Options;
use crate::traffic::Ground;
use crate::{bare, shaped};

const RATES_PER_S: [u32; 12] =
    [5_000, 10_000, 20_000, 30_000, 40_000, 60_000, 80_000, 100_000, 130_000, 160_000, 200_000, 250_000];
/// If one in a hundred packets is later than this, the rate is too high.
const LATE_MAX_MS: f64 = 1.0;
/// A sender that reaches less than this share of a rate cannot test it.
const REACHED_MIN: f64 = 0.98;

pub(crate) fn measure(ground: &Ground, options: &Options, _faults: &mut Vec<String>) -> Result<()> {
    for delay_ms in [10, 1000] {
        table(
            &format!("Highest rate with a delay of {delay_ms} ms"),
            &format!(
                "Rates go up until a packet is lost, comes early (the kernel lets packets pass when the queue is full) or 1 % come more \
                 than {LATE_MAX_MS} ms late, or until the sender's own limit: it shares the cores with the shaper, the receiver and the \
                 kernel's forwarding. Held at once: packets a second times the delay."
            ),
            &[
                "packets/s",
                "sent/s without",
                "lost without",
                "sent/s",
                "lost",
                "early",
                "p99 error ms",
                "held at once",
                "verdict",
            ],
        );
        let rates = options.either(&RATES_PER_S[..2], &RATES_PER_S[..]);
        let lasts = Duration::from_millis(options.either(300, 3_000));
        for &rate_per_s in rates {
            if step(ground, rate_per_s, delay_ms, lasts)? != "held" {
                break;
            }
        }
    }
    Ok(())
}

fn step(ground: &Ground, rate_per_s: u32, delay_ms: u64, lasts: Duration) -> Result<&'static str> {
    let without = bare(ground, rate_per_s, lasts / 3)?;
    let (turn, _) = shaped(ground, Effect::delay(delay_ms * 1000), rate_per_s, lasts, || ())?;
    let under_way_ms = turn.under_way_ms();
    let early = under_way_ms.partition_point(|ms| *ms < delay_ms as f64);
    let error_ms = quantile(&under_way_ms, 0.99) - delay_ms as f64 - quantile(&without.under_way_ms(), 0.5);
    let reached = |sent_per_s: f64| sent_per_s >= REACHED_MIN * f64::from(rate_per_s);
    let verdict = if without.lost() > 0 || !reached(without.sent_per_s) {
        "the sender's limit"
    } else if turn.lost() > 0 || early > 0 || error_ms > LATE_MAX_MS {
        "too high"
    } else if !reached(turn.sent_per_s) {
        "the sender's limit"
    } else {
        "held"
    };
    row(&[
        rate_per_s.to_string(),
        format!("{:.0}", without.sent_per_s),
        without.lost().to_string(),
        format!("{:.0}", turn.sent_per_s),
        turn.lost().to_string(),
        early.to_string(),
        format!("{error_ms:.3}"),
        format!("{:.0}", turn.sent_per_s * delay_ms as f64 / 1000.0),
        verdict.to_owned(),
    ]);
    Ok(verdict)
}
