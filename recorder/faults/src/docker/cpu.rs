//! Reads and sets containers' limits on CPU time.

use bollard::models::ContainerUpdateBody;
use recorder_system::error::Result;
use serde::{Deserialize, Serialize};

use super::Engine;

/// The kernel's default period.
const USUAL_PERIOD_US: i64 = 100_000;
/// Billionths of a CPU in one percent.
const NANO_CPUS_A_PERCENT: f64 = 1e7;

/// A container's limit on CPU time in one of the engine's two forms; 0 and less mean none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CpuLimit {
    /// In billionths of a CPU. The engine refuses a quota where this is set.
    pub nano_cpus: i64,
    /// CPU time in each period, in microseconds.
    pub quota_us: i64,
    /// Length of the period, in microseconds.
    pub period_us: i64,
}

impl CpuLimit {
    /// Returns the limit in percent of one CPU; `None` without a limit.
    pub fn percent(&self) -> Option<f64> {
        let period_us = if self.period_us > 0 { self.period_us } else { USUAL_PERIOD_US };
        match (self.nano_cpus, self.quota_us) {
            (nano_cpus, _) if nano_cpus > 0 => Some(nano_cpus as f64 / NANO_CPUS_A_PERCENT),
            (_, quota_us) if quota_us > 0 => Some(quota_us as f64 / period_us as f64 * 100.0),
            _ => None,
        }
    }

    /// Returns another limit in the form that the container's own has.
    pub(crate) fn replaced_by(&self, quota_us: u64, period_us: u64) -> Self {
        let (quota_us, period_us) = (quota_us as i64, period_us as i64);
        if self.nano_cpus > 0 {
            let percent = quota_us as f64 / period_us as f64 * 100.0;
            Self { nano_cpus: (percent * NANO_CPUS_A_PERCENT) as i64, ..*self }
        } else {
            Self { quota_us, period_us, ..*self }
        }
    }

    /// Returns the update request. The engine takes 0 for "unchanged".
    fn update(&self) -> ContainerUpdateBody {
        if self.nano_cpus > 0 {
            return ContainerUpdateBody { nano_cpus: Some(self.nano_cpus), ..Default::default() };
        }
        ContainerUpdateBody {
            cpu_quota: Some(if self.quota_us > 0 { self.quota_us } else { -1 }),
            cpu_period: Some(if self.period_us > 0 { self.period_us } else { USUAL_PERIOD_US }),
            ..Default::default()
        }
    }
}

impl Engine {
    /// Returns a container's limit on CPU time.
    pub(crate) async fn cpu_limit(&self, container: &str) -> Result<CpuLimit> {
        let inspected = self.inspect(container).await?.and_then(|found| found.host_config).unwrap_or_default();
        Ok(CpuLimit {
            nano_cpus: inspected.nano_cpus.unwrap_or(0),
            quota_us: inspected.cpu_quota.unwrap_or(0),
            period_us: inspected.cpu_period.unwrap_or(0),
        })
    }

    /// Sets or removes a container's limit on CPU time.
    pub(crate) async fn set_cpu_limit(&self, container: &str, limit: CpuLimit) -> Result<()> {
        let call = self.docker.update_container(container, limit.update());
        self.call_to(&format!("to limit the CPU time of container {container}"), call).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_replaced_in_the_way_that_it_was_made_and_taken_back() {
        let none = CpuLimit::default();
        assert_eq!(none.percent(), None);
        let limited = none.replaced_by(5_000, 20_000);
        assert_eq!((limited.percent(), limited.nano_cpus), (Some(25.0), 0));
        let back = none.update();
        assert_eq!((back.cpu_quota, back.cpu_period, back.nano_cpus), (Some(-1), Some(100_000), None));

        let own = CpuLimit { nano_cpus: 1_500_000_000, ..none };
        assert_eq!(own.percent(), Some(150.0));
        let limited = own.replaced_by(5_000, 20_000);
        assert_eq!((limited.percent(), limited.quota_us), (Some(25.0), 0));
        let back = own.update();
        assert_eq!((back.cpu_quota, back.cpu_period, back.nano_cpus), (None, None, Some(1_500_000_000)));
    }
}
