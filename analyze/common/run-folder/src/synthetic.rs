//! Generates realistic finished runs, for tests and benchmarks of programs that read recordings.
//!
//! A closed loop of workers sends requests to a simulated cluster whose service times are log-normal, and longer while
//! a fault is in force. The same [`Shape`] always gives the same tables.
//!
//! The module is always compiled. Behind a feature that only tests turn on, every crate above this one would be
//! compiled twice.

mod manifest;
mod planned;
mod random;
mod stream;
mod tables;

use std::path::Path;

use chrono::{DateTime, Utc};

pub use planned::{SweepShape, planned};
pub use stream::Stream;

use crate::manifest::SweepPlace;
use crate::spec::Effect;
use crate::{FaultsWriter, Label, Operation, OperationsWriter, Result, RunFolder, SamplesWriter, Status, older_files};

/// The parameters of a synthetic run.
#[derive(Debug, Clone, PartialEq)]
pub struct Shape {
    /// The run's label.
    pub label: Label,
    /// Operations due after time 0; those of the warm-up are added.
    pub operations: u64,
    /// Workers of the closed loop.
    pub concurrency: u32,
    /// Length of the warm-up.
    pub warm_up_ms: u64,
    /// Median service time without a fault.
    pub median_service_ns: u64,
    /// The fault, if any.
    pub fault: Option<Fault>,
    /// Seed of all randomness.
    pub seed: u64,
    /// Its place in a sweep.
    pub place: Option<SweepPlace>,
    /// Time after which no operation becomes due; absent when their number alone ends the workload.
    pub duration_ms: Option<u64>,
    /// Whether the fault hits only the link between two followers, which no client request depends on.
    pub is_unused_link: bool,
    /// When another member becomes the leader.
    pub leader_change_ms: Option<u64>,
}

/// A synthetic fault on the leader.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Fault {
    /// What it does.
    pub effect: Effect,
    /// Start of its window after time 0.
    pub at_ms: u64,
    /// Length of its window; absent when it lasts to the end.
    pub for_ms: Option<u64>,
}

impl Shape {
    /// The run for measurements of cost: 128 workers, 5 ms.
    pub fn busy(operations: u64, seed: u64) -> Self {
        Self::steady("busy", operations, 128, 5_000_000, seed)
    }

    /// A run without a fault. Its warm-up is a tenth of it, and at most 3 s.
    fn steady(label: &str, operations: u64, concurrency: u32, median_service_ns: u64, seed: u64) -> Self {
        let shape = Self {
            label: Label::new(label).expect("a valid label"),
            operations,
            concurrency,
            warm_up_ms: 0,
            median_service_ns,
            fault: None,
            seed,
            place: None,
            duration_ms: None,
            is_unused_link: false,
            leader_change_ms: None,
        };
        Self { warm_up_ms: (shape.healthy_ms() / 10).min(3000), ..shape }
    }

    /// Approximate length of the run without a fault.
    fn healthy_ms(&self) -> u64 {
        self.operations * self.median_service_ns / u64::from(self.concurrency) / 1_000_000
    }

    /// Returns the fault if clients notice it.
    fn felt(&self) -> Option<Fault> {
        self.fault.filter(|_| !self.is_unused_link)
    }
}

/// Shapes of a sweep: baselines, delays and losses, in the middle third and all the time, with the labels of the older
/// scripts. From the ninth run on they repeat with other seeds.
pub fn sweep(runs: usize, operations: u64, seed: u64) -> Vec<Shape> {
    let delay = |ms: u64| Some(Effect::delay(ms * 1000));
    let loss = |loss_percent: f64| Some(Effect::Loss { loss_percent });
    let kinds = [
        ("baseline", None),
        ("loss20_mid", loss(20.0)),
        ("delay100_full", delay(100)),
        ("delay10_mid", delay(10)),
        ("baseline", None),
        ("loss5_full", loss(5.0)),
        ("delay50_mid", delay(50)),
        ("slowleader_mid20ms", delay(20)),
    ];
    // Each lasts 60 seconds without a fault, or less when that would leave the workers idle.
    let median_service_ns = (16 * 60 * 1_000_000_000 / operations.max(1)).clamp(200_000, 20_000_000);
    let shape = |((label, effect), run): (&(&str, Option<Effect>), u64)| {
        let shape = Shape::steady(label, operations, 16, median_service_ns, seed.wrapping_add(run));
        let Some(effect) = *effect else { return shape };
        if label.ends_with("_full") {
            // More workers, since each completes little.
            return Shape { fault: Some(Fault { effect, at_ms: 0, for_ms: None }), concurrency: 128, ..shape };
        }
        let third_ms = (shape.healthy_ms() / 3).max(1);
        Shape { fault: Some(Fault { effect, at_ms: third_ms, for_ms: Some(third_ms) }), ..shape }
    };
    kinds.iter().cycle().zip(0..runs as u64).map(shape).collect()
}

/// Writes a finished run into a new folder below `results`, as a recorder would have at `now`.
pub fn write_run(results: &Path, run: &Shape, now: DateTime<Utc>) -> Result<RunFolder> {
    let folder = RunFolder::create(results, &run.label, now)?;
    let mut manifest = manifest::new(run, now);
    manifest.write(&folder.manifest_json())?;

    let mut operations = OperationsWriter::create(&folder)?;
    let mut last_end_ns = 0;
    let mut stream = Stream::new(run);
    let mut batch: Vec<Operation> = Vec::with_capacity(1024);
    loop {
        batch.clear();
        batch.extend(stream.by_ref().take(1024));
        let Some(last) = batch.last() else { break };
        last_end_ns = last.end_ns;
        operations.push(&batch)?;
    }
    manifest.rows.operations = operations.finish()?;
    let end_ns = run.duration_ms.map_or(last_end_ns, |ms| ms as i64 * 1_000_000);

    let mut faults = FaultsWriter::create(&folder)?;
    if let Some(event) = tables::fault_event(run, end_ns) {
        faults.push(&event)?;
    }
    manifest.rows.faults = faults.finish()?;

    let mut samples = SamplesWriter::create(&folder)?;
    tables::samples(run, end_ns, |rows| samples.push(rows))?;
    manifest.rows.samples = samples.finish()?;
    manifest.update_checksums(&folder)?;

    manifest.clock.workload_end_ns = end_ns;
    manifest.clock.ended_unix_ns = manifest.clock.origin_unix_ns + last_end_ns.max(end_ns);
    manifest.status = Status::Finished;
    older_files::write(&folder, &manifest)?;
    manifest.write(&folder.manifest_json())?;
    folder.remove_journals()?;
    Ok(folder)
}
