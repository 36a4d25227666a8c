//! Measures the shaper's CPU time for each packet.

use std::time::Duration;

use recorder_system::error::Result;
use recorder_system::host_info;
use run_folder::spec::Effect;

use crate::numbers::{mean, row, table};
use crate::options::Options;
use crate::traffic::{Ground, Turn};
use crate::{bare, shaped};

pub(crate) fn measure(ground: &Ground, options: &Options, faults: &mut Vec<String>) -> Result<()> {
    let turns = options.either(1, 3);
    table(
        "Cost",
        &format!(
            "CPU time a packet in microseconds with a delay of 10 ms: of everything (sending, the kernel's forwarding, receiving; \
             means of {turns} turns each, by turns), and of the shaper's own thread, which sends a held packet on its way."
        ),
        &["packets/s", "lost", "without", "with", "ratio", "of it the shaper's thread"],
    );
    let lasts = Duration::from_millis(options.either(500, 3_000));
    for rate_per_s in [1_000, 10_000] {
        let (mut without, mut with, mut shapers, mut lost) = (Vec::new(), Vec::new(), Vec::new(), 0);
        for _ in 0..turns {
            let (turn, cpu_us) = costing(|| bare(ground, rate_per_s, lasts))?;
            without.push(cpu_us / turn.sent as f64);
            let mut shaper_us = 0.0;
            let (turn, cpu_us) = costing(|| {
                shaped(ground, Effect::delay(10_000), rate_per_s, lasts, || shaper_us = shaper_cpu_us())
                    .map(|(turn, _)| turn)
            })?;
            with.push(cpu_us / turn.sent as f64);
            shapers.push(shaper_us / turn.sent as f64);
            lost += turn.lost();
        }
        let (without, with) = (mean(&without), mean(&with));
        row(&[
            rate_per_s.to_string(),
            lost.to_string(),
            format!("{without:.1}"),
            format!("{with:.1}"),
            format!("{:.2}", with / without),
            format!("{:.1}", mean(&shapers)),
        ]);
        if lost > 0 {
            faults.push(format!("cost: {lost} packets lost at {rate_per_s}/s"));
        }
    }
    Ok(())
}

/// Measures a flow and this process's CPU time during it, in microseconds.
fn costing(flow: impl FnOnce() -> Result<Turn>) -> Result<(Turn, f64)> {
    let before_ns = host_info::own_usage().0;
    let turn = flow()?;
    Ok((turn, (host_info::own_usage().0 - before_ns) as f64 / 1000.0))
}

/// Returns the CPU time of the shaper's thread since its start, in microseconds; 0 if the kernel has no such
/// statistics.
fn shaper_cpu_us() -> f64 {
    let tasks = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let read = |task: &std::fs::DirEntry, file| std::fs::read_to_string(task.path().join(file)).unwrap_or_default();
    let shapers = tasks.filter(|task| read(task, "comm").starts_with("shaper0"));
    let on_cpu_ns = shapers.filter_map(|task| read(&task, "schedstat").split(' ').next()?.parse::<f64>().ok());
    on_cpu_ns.sum::<f64>() / 1000.0
}
