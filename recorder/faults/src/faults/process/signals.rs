//! Pauses and kills members' processes with signals.

use std::sync::Arc;
use std::time::Duration;

use recorder_system::clock::monotonic_ns;
use recorder_system::error::Result;

use super::ProcessFault;
use super::proc::Proc;
use super::watch::Watch;
use crate::faults::protocol::ProcessCounters;

/// Time within which a killed process ends, unless it waits for the disk.
const DEATH_NS: i64 = 2_000_000_000;

/// A process that is stopped while the strength is above 0.
pub(super) struct Pause {
    process: Proc,
    watch: Arc<Watch>,
    is_stopped: bool,
    stops: u64,
}

impl Pause {
    pub(super) fn prepare(process: Proc) -> Result<Self> {
        let watch = Watch::start(&process, Proc::is_stopped)?;
        Ok(Self { process, watch, is_stopped: false, stops: 0 })
    }
}

impl ProcessFault for Pause {
    fn begin(&mut self, strength: f64) -> Result<()> {
        self.set_strength(strength)?;
        self.watch.begin();
        Ok(())
    }

    fn set_strength(&mut self, strength: f64) -> Result<()> {
        let stops = strength > 0.0;
        if stops != self.is_stopped {
            self.watch.look();
            if stops {
                self.process.stop()?
            } else {
                self.process.resume()?
            }
            self.is_stopped = stops;
            self.stops += u64::from(stops);
            self.watch.look();
        }
        Ok(())
    }

    fn release(&mut self) -> Result<()> {
        self.watch.end();
        self.process.resume()?;
        self.is_stopped = false;
        Ok(())
    }

    fn finish(&mut self, released_ns: i64) -> Result<ProcessCounters> {
        Ok(ProcessCounters { times: self.stops, ..self.watch.finish(released_ns) })
    }

    fn commands(&self) -> String {
        format!("kill -STOP {}", self.process.signalled())
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        if self.is_stopped {
            // Nothing more can be done about an error.
            let _ = self.process.resume();
        }
    }
}

/// A process that is killed. The recorder, its parent, starts it again.
pub(super) struct Kill {
    process: Proc,
    watch: Arc<Watch>,
}

impl Kill {
    pub(super) fn prepare(process: Proc) -> Result<Self> {
        let watch = Watch::start(&process, |process| process.state().is_none())?;
        Ok(Self { process, watch })
    }
}

impl ProcessFault for Kill {
    fn begin(&mut self, _strength: f64) -> Result<()> {
        self.process.kill()?;
        self.watch.begin();
        Ok(())
    }

    /// Killing has no strength.
    fn set_strength(&mut self, _strength: f64) -> Result<()> {
        Ok(())
    }

    fn release(&mut self) -> Result<()> {
        let deadline_ns = monotonic_ns() + DEATH_NS;
        // A window may be shorter than the time that the process takes to end.
        while self.process.state().is_some() && monotonic_ns() < deadline_ns {
            std::thread::sleep(Duration::from_millis(1));
        }
        self.watch.end();
        Ok(())
    }

    fn finish(&mut self, _released_ns: i64) -> Result<ProcessCounters> {
        Ok(ProcessCounters { times: 1, ..self.watch.counters() })
    }

    fn commands(&self) -> String {
        format!("kill -KILL {}", self.process.signalled())
    }
}
