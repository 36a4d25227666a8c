//! Describes the machine, and detects other load during the measurement.

use std::time::Duration;

use recorder_system::clock::{monotonic_ns, unix_ns};
use recorder_system::host_info;

/// Length of the time in which the machine is observed while the benchmark is idle.
const LOOK: Duration = Duration::from_secs(1);
/// If other programs use more than this share of all CPUs, the results are affected.
const OTHERS_MAX_PERCENT: f64 = 3.0;
const STEAL_MAX_PERCENT: f64 = 1.0;
/// Both ends use the wall clock; if it was set by more than this, the results are affected.
const STEP_MAX_NS: i64 = 20_000;

/// The state of the machine at the beginning.
#[derive(Debug)]
pub(crate) struct Place {
    ticks: (u64, u64),
    clocks_apart_ns: i64,
    others_percent: f64,
}

impl Place {
    /// Reads the machine's state and prints a description.
    pub(crate) fn look() -> Self {
        let facts = host_info::facts();
        println!("- Kernel {}, {} cores of {}", facts.kernel, facts.cores, facts.cpu);
        println!("- Load average before: {:.2}", facts.load_average[0]);
        let others_percent = busy_percent(|| std::thread::sleep(LOOK));
        println!("- CPU that others used before: {others_percent:.1} %");
        println!(
            "- Build: {}",
            if cfg!(debug_assertions) { "debug; numbers are of a release build" } else { "release" }
        );
        Self {
            ticks: host_info::cpu_ticks().expect("/proc/stat can be read"),
            clocks_apart_ns: unix_ns() - monotonic_ns(),
            others_percent,
        }
    }

    /// Prints what disturbed the measurement, if anything did.
    pub(crate) fn judge(&self) {
        let (steal, total) = host_info::cpu_ticks().expect("/proc/stat can be read");
        let steal_percent = 100.0 * (steal - self.ticks.0) as f64 / (total - self.ticks.1).max(1) as f64;
        let step_ns = (unix_ns() - monotonic_ns() - self.clocks_apart_ns).abs();
        println!("\nSteal while it was measured: {steal_percent:.2} %.");
        let mut disturbed = Vec::new();
        if self.others_percent > OTHERS_MAX_PERCENT {
            disturbed.push(format!("other programs used {:.1} % of the CPUs", self.others_percent));
        }
        if steal_percent > STEAL_MAX_PERCENT {
            disturbed.push(format!("the machine's host took {steal_percent:.1} % of them away"));
        }
        if step_ns > STEP_MAX_NS {
            disturbed.push(format!("the wall clock was set by {:.3} ms", step_ns as f64 / 1e6));
        }
        if disturbed.is_empty() {
            println!("The machine was quiet.");
        } else {
            println!("**The machine was not quiet: {}. Measure again on an idle one.**", disturbed.join("; "));
        }
    }
}

/// Returns the share of all CPUs' time that was used during a call.
fn busy_percent(done: impl FnOnce()) -> f64 {
    let idle_and_total = || {
        let text = std::fs::read_to_string("/proc/stat").unwrap_or_default();
        let line = text.lines().next().unwrap_or_default();
        let ticks: Vec<u64> = line.split_whitespace().skip(1).flat_map(str::parse).take(8).collect();
        // user nice system idle iowait irq softirq steal
        (ticks.iter().skip(3).take(2).sum::<u64>(), ticks.iter().sum::<u64>())
    };
    let before = idle_and_total();
    done();
    let after = idle_and_total();
    let total = (after.1 - before.1).max(1) as f64;
    100.0 * (1.0 - (after.0 - before.0) as f64 / total).max(0.0)
}
