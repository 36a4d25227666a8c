//! Measures constant delays.

use std::time::Duration;

use recorder_system::error::Result;
use run_folder::spec::Effect;

use crate::numbers::{mean, quantile, row, table};
use crate::options::Options;
use crate::traffic::Ground;
use crate::{bare, shaped};

const RATE_PER_S: u32 = 1_000;

pub(crate) fn measure(ground: &Ground, options: &Options, faults: &mut Vec<String>) -> Result<()> {
    table(
        "Delay",
        "Milliseconds at 1,000 packets/s. The error is the time under way less the asked delay and less the mean without the \
         shaper, which was measured right before each row.",
        &[
            "asked",
            "packets",
            "lost",
            "early",
            "overtaken",
            "mean without",
            "mean error",
            "p50 error",
            "p99 error",
            "max error",
        ],
    );
    let lasts = Duration::from_millis(options.either(500, 6_000));
    let asked_ms: &[u64] = options.either(&[1, 20, 200], &[1, 2, 5, 10, 20, 50, 100, 200, 500, 1000]);
    for &asked_ms in asked_ms {
        let without_ms = mean(&bare(ground, RATE_PER_S, lasts / 3)?.under_way_ms());
        let (turn, _) = shaped(ground, Effect::delay(asked_ms * 1000), RATE_PER_S, lasts, || ())?;
        let under_way_ms = turn.under_way_ms();
        let early = under_way_ms.partition_point(|ms| *ms < asked_ms as f64);
        let error = |ms: f64| format!("{:.3}", ms - asked_ms as f64 - without_ms);
        row(&[
            asked_ms.to_string(),
            turn.sent.to_string(),
            turn.lost().to_string(),
            early.to_string(),
            turn.overtaken().to_string(),
            format!("{without_ms:.3}"),
            error(mean(&under_way_ms)),
            error(quantile(&under_way_ms, 0.5)),
            error(quantile(&under_way_ms, 0.99)),
            error(quantile(&under_way_ms, 1.0)),
        ]);
        if turn.lost() > 0 || early > 0 || turn.overtaken() > 0 {
            faults.push(format!(
                "delay {asked_ms} ms: {} packets lost, {early} early, {} overtaken",
                turn.lost(),
                turn.overtaken()
            ));
        }
    }
    Ok(())
}
