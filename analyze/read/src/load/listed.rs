//! A run's manifest and faults.

use findings::HeldBack;
use run_folder::{FaultEvent, Manifest};

/// Optional columns of `faults` that the list shows, or that decide on the window of the fault.
pub(super) const FAULT_COLUMNS_NEEDED: [&str; 10] = [
    "number",
    "shape",
    "delay_us",
    "loss_percent",
    "peer",
    "asked_clear_ns",
    "applied_ns",
    "cleared_ns",
    "confirmed",
    "evidence",
];

/// A run in the list.
#[derive(Debug, Clone, PartialEq)]
pub struct Listed {
    /// Name of the run folder.
    pub run: String,
    /// The run's label.
    pub label: String,
    /// The manifest.
    pub manifest: Manifest,
    /// The faults; empty when the run has none or they cannot be read yet.
    pub faults: Vec<FaultEvent>,
    /// The requests that the limit on requests in flight delayed. `analyze list` does not read them.
    pub held_back: Option<HeldBack>,
}

impl Listed {
    /// Returns the rows of a fault by its number in the run's spec, in the order in which members were affected.
    pub fn faults_of(&self, number: i64) -> impl Iterator<Item = &FaultEvent> {
        // Older recorders supported only one fault and wrote no numbers.
        self.faults.iter().filter(move |event| event.number.unwrap_or(0) == number)
    }

    /// Returns the first row of the run's main fault, by which runs are named and compared.
    pub fn first_fault(&self) -> Option<&FaultEvent> {
        self.faults_of(0).next()
    }
}
