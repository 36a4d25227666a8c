//! Reads run folders independently of the analyzer, and gives access to the recordings in this repository.

use std::fs::{self, File};
use std::path::Path;

use arrow_array::cast::AsArray;
use arrow_array::types::{Float64Type, Int8Type, Int64Type};
use arrow_array::{Array, RecordBatch};
use arrow_select::concat::concat_batches;
use run_folder::folder::split_stamp;
use run_folder::operation::Outcome;
use run_folder::sample::Sample;
use run_folder::{FaultEvent, Manifest, Operation, RunFolder, operation, reader};

use crate::{Workplace, workspace};

/// Runs of every kind of operation, an election, a killed member, a slow follower: see `tests/fixtures/record`.
pub const FIXTURE: &str = "tests/fixtures/recorded.tar.zst";
/// Sweeps of puts under delay and loss, with repeats and baselines, as commit 06873d94 released them.
pub const SWEEPS: &str = "tests/fixtures/sweeps/recorded.tar.zst";
/// A paused leader, a stalled disk and a slow follower: see `tests/fixtures/record-rules`.
pub const RULES: &str = "tests/fixtures/rules.tar.zst";

/// Two runs of the first version of the format.
pub const FORMAT_1: &str = "tests/fixtures/format1.tar.zst";

/// A run of the third version, with leases and a defragmentation.
pub const FORMAT_3: &str = "tests/fixtures/format3.tar.zst";

/// A run of the fourth version, with a lock, a watch, lists, repeated requests and a replaced member.
pub const FORMAT_4: &str = "tests/fixtures/format4.tar.zst";

/// A run of the fifth version, with members on three hosts and a paused follower.
pub const FORMAT_5: &str = "tests/fixtures/format5.tar.zst";

/// A run of the sixth version, through a grpc-proxy in front of three members.
pub const FORMAT_6: &str = "tests/fixtures/format6.tar.zst";
/// A run of stacked Kubernetes whose controller manager exits, in format 7.
pub const FORMAT_7: &str = "tests/fixtures/format7.tar.zst";
/// A run with a burst of writes and a burst of reads, in format 8.
pub const FORMAT_8: &str = "tests/fixtures/format8.tar.zst";
/// A run with zones, round trips and slow disks, in format 9.
pub const FORMAT_9: &str = "tests/fixtures/format9.tar.zst";
/// A run in which the links between two zones are cut, in format 10.
pub const FORMAT_10: &str = "tests/fixtures/format10.tar.zst";
/// A run with packet loss under BBR, in format 11.
pub const FORMAT_11: &str = "tests/fixtures/format11.tar.zst";
/// A sweep with `--attach follower`, to which `delay20ms` was added with `--resume`, in format 12.
pub const FORMAT_12: &str = "tests/fixtures/format12.tar.zst";
/// Six pinned clients while a follower is `delayed` or `paused`, or delayed for the `whole` run, in format 13.
pub const FORMAT_13: &str = "tests/fixtures/format13.tar.zst";
/// The preset `quick` on a machine without namespaces, in format 14: through the relay, and without its packet loss.
pub const FORMAT_14: &str = "tests/fixtures/format14.tar.zst";
/// A sweep without a fault of values with 256 bytes and 4 KiB, to which 64 KiB were added with `--resume`, in format 15.
pub const FORMAT_15: &str = "tests/fixtures/format15.tar.zst";
/// A sweep of version 0.7.0, which recorded the values of its application `tests/fixtures/apps/values.toml`.
pub const RECORDED_VALUES: &str = "tests/fixtures/values.tar.zst";

impl Workplace {
    /// A new one whose results are the runs with these labels in a bundle of this repository, and its sweeps.
    ///
    /// # Panics
    /// When there is no run with one of the labels.
    pub fn with_runs(bundle: &str, labels: &[&str]) -> Self {
        let place = Self::new();
        let file = File::open(workspace().join(bundle)).expect("the bundle is there");
        let mut archive = tar::Archive::new(zstd::Decoder::new(file).expect("it is compressed"));
        let mut missing = labels.to_vec();
        for entry in archive.entries().expect("it is an archive") {
            let mut entry = entry.expect("an entry can be read");
            let path = entry.path().expect("it has a path").into_owned();
            let Ok(inside) = path.strip_prefix("laggard-bundle/etcd_bench_results") else { continue };
            let folder = inside.iter().next().and_then(|folder| folder.to_str()).expect("a folder");
            let label = split_stamp(folder).map(|(_, label)| label);
            if label.is_none_or(|label| labels.contains(&label)) {
                let to = place.results().join(inside);
                fs::create_dir_all(to.parent().expect("a folder")).expect("a folder can be made");
                entry.unpack(to).expect("a file can be written");
                missing.retain(|missing| Some(*missing) != label);
            }
        }
        assert!(missing.is_empty(), "{bundle} has no runs {missing:?}");
        place
    }
}

/// The content of a run folder.
#[derive(Debug)]
pub struct Recorded {
    /// The folder.
    pub folder: RunFolder,
    /// Its manifest.
    pub manifest: Manifest,
    /// Its operations.
    pub operations: RecordBatch,
    /// Its faults.
    pub faults: Vec<FaultEvent>,
}

impl Recorded {
    /// Reads the only run below `results`.
    ///
    /// # Panics
    /// When there is not exactly one, or it is not whole.
    pub fn only_one_in(results: &Path) -> Self {
        Self::of(only_folder_in(results))
    }

    /// Reads the first run with this label below `results`.
    ///
    /// # Panics
    /// When there is none, or it is not whole.
    pub fn labelled(results: &Path, label: &str) -> Self {
        let folders = RunFolder::list(results).expect("the results folder can be read");
        let found = folders.into_iter().find(|folder| folder.label().as_str() == label);
        Self::of(found.unwrap_or_else(|| panic!("no run {label}")))
    }

    /// Reads a run.
    ///
    /// # Panics
    /// When it is not whole.
    pub fn of(folder: RunFolder) -> Self {
        let manifest = folder.manifest().expect("the manifest is whole");
        reader::check(&folder, &manifest).expect("the tables are whole");
        let schema = operation::schema();
        let columns: Vec<_> = schema.fields().iter().map(|field| field.name().as_str()).collect();
        let batches = reader::operations(&folder, &columns).expect("operations can be read");
        let batches: Vec<_> = batches.map(|batch| batch.expect("a batch can be read")).collect();
        let operations = match batches.first() {
            Some(first) => concat_batches(&first.schema(), &batches).expect("batches have one schema"),
            None => RecordBatch::new_empty(schema),
        };
        let faults = reader::faults(&folder).expect("faults can be read");
        Self { folder, manifest, operations, faults }
    }

    /// The operations, one by one.
    ///
    /// # Panics
    /// When a value is not known.
    pub fn rows(&self) -> Vec<Operation> {
        operation::from_batch(&self.operations).expect("all values are known")
    }

    /// An integer column of the operations; absent values are `None`.
    ///
    /// # Panics
    /// When there is no such column of 64-bit integers.
    pub fn longs(&self, column: &str) -> Vec<Option<i64>> {
        let column = self.operations.column_by_name(column).expect("the column is there");
        column.as_primitive::<Int64Type>().iter().collect()
    }

    /// A text column of the operations.
    ///
    /// # Panics
    /// When there is no such column of text.
    pub fn texts(&self, column: &str) -> Vec<Option<String>> {
        let column = self.operations.column_by_name(column).expect("the column is there");
        column.as_string::<i32>().iter().map(|text| text.map(str::to_owned)).collect()
    }

    /// Service times in milliseconds of operations that became due in `[from_s, to_s)` and were sent to the member of this index,
    /// whether acknowledged or not; the longest last.
    ///
    /// # Panics
    /// When there are none.
    pub fn times_at(&self, member: u8, from_s: f64, to_s: f64) -> Vec<f64> {
        let (intended, start, end) = (self.longs("intended_ns"), self.longs("start_ns"), self.longs("end_ns"));
        let endpoint = self.operations.column_by_name("endpoint").expect("the column is there");
        let endpoint = endpoint.as_primitive::<Int8Type>();
        let mut times: Vec<f64> = (0..intended.len())
            .filter(|row| endpoint.value(*row) as u8 == member)
            .filter(|row| (from_s..to_s).contains(&(intended[*row].expect("never null") as f64 / 1e9)))
            .filter_map(|row| Some((end[row].expect("never null") - start[row]?) as f64 / 1e6))
            .collect();
        assert!(!times.is_empty(), "no operation at member {member} between {from_s} and {to_s} s");
        times.sort_by(f64::total_cmp);
        times
    }

    /// Number of operations that became due at or after time 0.
    pub fn due_after_warm_up(&self) -> usize {
        self.longs("intended_ns").iter().filter(|intended| intended.is_some_and(|ns| ns >= 0)).count()
    }

    /// Median service time in milliseconds of acknowledged operations that became due in `[from_s, to_s)`.
    ///
    /// # Panics
    /// When there are none.
    pub fn median_ms(&self, from_s: f64, to_s: f64) -> f64 {
        self.median_if_any_ms(from_s, to_s).unwrap_or_else(|| panic!("no operation between {from_s} and {to_s} s"))
    }

    /// The lowest median of any quarter of a second in `[from_s, to_s)`: the service time without faults. A stall of
    /// the machine, or of the disk that concurrent tests share, can raise the median of a whole window.
    ///
    /// # Panics
    /// When no operation was acknowledged.
    pub fn calm_median_ms(&self, from_s: f64, to_s: f64) -> f64 {
        const SLICE_S: f64 = 0.25;
        (0..((to_s - from_s) / SLICE_S) as u32)
            .map(|slice| from_s + f64::from(slice) * SLICE_S)
            .filter_map(|start_s| self.median_if_any_ms(start_s, start_s + SLICE_S))
            .min_by(f64::total_cmp)
            .unwrap_or_else(|| panic!("no operation between {from_s} and {to_s} s"))
    }

    fn median_if_any_ms(&self, from_s: f64, to_s: f64) -> Option<f64> {
        let (intended, start, end) = (self.longs("intended_ns"), self.longs("start_ns"), self.longs("end_ns"));
        let outcome = self.texts("outcome");
        let mut times: Vec<f64> = (0..intended.len())
            .filter(|row| outcome[*row].as_deref() == Some("ok"))
            .filter(|row| (from_s..to_s).contains(&(intended[*row].expect("never null") as f64 / 1e9)))
            .map(|row| (end[row].expect("never null") - start[row].expect("it was sent")) as f64 / 1e6)
            .collect();
        times.sort_by(f64::total_cmp);
        times.get(times.len() / 2).copied()
    }

    /// Acknowledged operations a second, of those that ended in `[from_s, to_s)`.
    pub fn per_second(&self, from_s: f64, to_s: f64) -> f64 {
        let (end, outcome) = (self.longs("end_ns"), self.texts("outcome"));
        let acknowledged = (0..end.len()).filter(|row| {
            outcome[*row].as_deref() == Some("ok")
                && end[*row].is_some_and(|ns| (from_s..to_s).contains(&(ns as f64 / 1e9)))
        });
        acknowledged.count() as f64 / (to_s - from_s)
    }

    /// The samples of a metric at a member, in the order of their times.
    ///
    /// # Panics
    /// When they cannot be read.
    pub fn samples(&self, metric: &str, member: i8) -> Vec<Sample> {
        let columns = ["time_ns", "member", "metric", "label", "value"];
        let mut found = Vec::new();
        for batch in reader::samples(&self.folder, &columns).expect("samples can be read") {
            let batch = batch.expect("a batch can be read");
            let of = |name: &str| batch.column_by_name(name).expect("the column is there").clone();
            let (times, members, metrics, labels, values) =
                (of("time_ns"), of("member"), of("metric"), of("label"), of("value"));
            let (times, values) = (times.as_primitive::<Int64Type>(), values.as_primitive::<Float64Type>());
            let (members, labels) = (members.as_primitive::<Int8Type>(), labels.as_string::<i32>());
            let metrics = metrics.as_string::<i32>();
            for row in 0..batch.num_rows() {
                if metrics.value(row) == metric && members.is_valid(row) && members.value(row) == member {
                    found.push(Sample {
                        time_ns: times.value(row),
                        member: Some(member),
                        metric: metric.to_owned(),
                        label: labels.is_valid(row).then(|| labels.value(row).to_owned()),
                        value: values.value(row),
                    });
                }
            }
        }
        found.sort_by_key(|sample| sample.time_ns);
        found
    }

    /// Checks that the median request took at least `delay_ms` during the first fault, and that a request before it and
    /// one after it were faster. A busy machine slows down most requests, but hardly all of them.
    ///
    /// # Panics
    /// When that is not so.
    #[track_caller]
    pub fn assert_delayed_only_during_fault(&self, delay_ms: f64) {
        let fault = &self.faults[0];
        let applied_ns = fault.applied_ns.expect("the fault was applied");
        let cleared_ns = fault.cleared_ns.expect("the fault was removed");

        // The end of the fault releases held packets early.
        let during_ms = self.median_ms(applied_ns as f64 / 1e9, cleared_ns as f64 / 1e9 - delay_ms / 1e3);
        assert!(during_ms >= delay_ms, "the median was {during_ms} ms during the fault, expected {delay_ms} ms");

        let mut faster = self.rows();
        faster.retain(|row| row.outcome == Outcome::Ok && (row.end_ns - row.intended_ns) as f64 / 1e6 < delay_ms);
        assert!(faster.iter().any(|row| row.end_ns < applied_ns), "all took {delay_ms} ms or more before the fault");
        assert!(faster.iter().any(|row| row.intended_ns > cleared_ns), "all took {delay_ms} ms or more after it");
    }
}

/// Returns when a fault was really applied and removed, in seconds. On a busy machine, that is later than planned.
///
/// # Panics
/// When it was not.
pub fn window_s(fault: &FaultEvent) -> (f64, f64) {
    let seconds = |ns: Option<i64>| ns.expect("it was in force, and ended") as f64 / 1e9;
    (seconds(fault.applied_ns), seconds(fault.cleared_ns))
}

/// The only run folder below `results`.
///
/// # Panics
/// When there is not exactly one.
pub fn only_folder_in(results: &Path) -> RunFolder {
    let mut folders = RunFolder::list(results).expect("the results folder can be read");
    assert_eq!(folders.len(), 1, "{folders:?}");
    folders.remove(0)
}
