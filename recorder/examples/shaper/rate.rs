//! Measures a limited rate.

use std::time::Duration;

use recorder_system::error::Result;
use run_folder::spec::Effect;

use crate::numbers::{row, table};
use crate::options::Options;
use crate::shaped;
use crate::traffic::{FRAME_BYTES, Ground};

pub(crate) fn measure(ground: &Ground, options: &Options, faults: &mut Vec<String>) -> Result<()> {
    table(
        "Rate",
        &format!(
            "Twice as much is sent as may leave, in frames of {FRAME_BYTES} bytes; achieved is what came between the first arrival and \
             the last."
        ),
        &["asked Mbit/s", "packets", "lost", "overtaken", "achieved Mbit/s", "error %"],
    );
    let lasts = Duration::from_millis(options.either(400, 2_000));
    for mbit_per_s in [0.5, 2.0, 8.0] {
        let frame_bits = f64::from(FRAME_BYTES) * 8.0;
        let bit_per_s = (mbit_per_s * 1e6) as u64;
        let rate_per_s = (2.0 * mbit_per_s * 1e6 / frame_bits) as u32;
        let (turn, _) = shaped(ground, Effect::Rate { bit_per_s }, rate_per_s, lasts, || ())?;
        let arrived_ns = turn.arrivals.iter().map(|arrival| arrival.sent_ns + arrival.under_way_ns);
        let took_ns = arrived_ns.clone().max().unwrap_or(0) - arrived_ns.min().unwrap_or(0);
        let achieved = turn.arrivals.len().saturating_sub(1) as f64 * frame_bits / took_ns as f64 * 1000.0;
        row(&[
            mbit_per_s.to_string(),
            turn.sent.to_string(),
            turn.lost().to_string(),
            turn.overtaken().to_string(),
            format!("{achieved:.4}"),
            format!("{:+.2}", 100.0 * (achieved / mbit_per_s - 1.0)),
        ]);
        if turn.lost() > 0 || turn.overtaken() > 0 {
            faults.push(format!(
                "rate {mbit_per_s} Mbit/s: {} packets lost, {} overtaken",
                turn.lost(),
                turn.overtaken()
            ));
        }
    }
    Ok(())
}
