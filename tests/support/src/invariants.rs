//! Checks that nothing is left behind and that no row is lost.
//!
//! A busy machine excuses neither, so `.ci/rerun` never repeats a test that panics in this file.

use std::path::Path;
use std::time::Duration;

use arrow_array::Array;
use run_folder::operation::Kind;

use crate::processes::{mentioning, wait_until};
use crate::recorded::Recorded;
use crate::user_home::Home;

/// Checks that no process of a recorder in `place` is left. Namespaces, links and rules end with the last process in
/// them.
///
/// # Panics
/// When something is left.
pub fn assert_nothing_left(place: &Path) {
    wait_until("processes of the run end", Duration::from_secs(5), || {
        mentioning(place, "etcd").is_empty() && mentioning(place, "recorder").is_empty()
    });
}

impl Home {
    /// Checks that no process and no file of a kept cluster is left.
    ///
    /// # Panics
    /// When something is.
    pub fn assert_nothing_left(&self) {
        assert_nothing_left(self.place.path());
        assert!(!self.state_folder().exists(), "the state folder is left");
        assert!(!self.place.results().join(".laggard-data").exists(), "the members' data are left");
    }
}

impl Recorded {
    /// Checks what must hold of every table of operations: numbers from 0 without gaps, times in order, and every row
    /// either acknowledged or with an error.
    ///
    /// # Panics
    /// When it does not.
    pub fn assert_consistent(&self) {
        let rows = self.operations.num_rows();
        assert_eq!(rows as u64, self.manifest.rows.operations, "rows in the table and in the manifest");
        if self.manifest.tool_version == run_folder::version::NUMBER {
            let mut current = self.manifest.clone();
            current.update_checksums(&self.folder).expect("the tables can be read");
            assert_eq!(self.manifest.crc32, current.crc32, "every table has its checksum");
        }
        let mut numbers: Vec<_> = self.longs("op_id").into_iter().flatten().collect();
        numbers.sort_unstable();
        assert!(numbers.iter().copied().eq(0..rows as i64), "operation numbers have gaps or repeat");
        let (intended, start, end) = (self.longs("intended_ns"), self.longs("start_ns"), self.longs("end_ns"));
        let (outcome, error) = (self.texts("outcome"), self.texts("error"));
        for row in 0..rows {
            let lifetime = intended[row].expect("never null")..=end[row].expect("never null");
            assert!(!lifetime.is_empty(), "row {row} ends before it is due");
            assert!(start[row].is_none_or(|start| lifetime.contains(&start)), "row {row}");
            assert_eq!(outcome[row].as_deref() == Some("ok"), error[row].is_none(), "row {row}");
            assert_eq!(outcome[row].as_deref() == Some("unsent"), start[row].is_none(), "row {row}");
        }
        assert_eq!(self.operations.column_by_name("op_id").map(|column| column.null_count()), Some(0));
    }

    /// Checks that the older scripts' files are there and agree with the table.
    ///
    /// # Panics
    /// When they do not.
    pub fn assert_older_files_agree(&self) {
        let (intended, outcome, kind) = (self.longs("intended_ns"), self.texts("outcome"), self.texts("kind"));
        let is_of_mix = |row: usize| kind[row].as_deref().and_then(Kind::named).is_some_and(Kind::is_of_mix);
        let measured = |row: &usize| intended[*row].is_some_and(|ns| ns >= 0) && is_of_mix(*row);
        let rows: Vec<usize> = (0..intended.len()).filter(measured).collect();
        let acknowledged = rows.iter().filter(|row| outcome[**row].as_deref() == Some("ok")).count();
        let lines = |path: std::path::PathBuf| std::fs::read_to_string(path).expect("the file is there");
        let latency = lines(self.folder.latency_log());
        assert_eq!(latency.lines().next(), Some("end_ms,latency_ms"));
        assert_eq!(latency.lines().count() - 1, acknowledged, "lines of latency.log");
        let is_whole = |line: &str| line.bytes().all(|byte| byte.is_ascii_digit() || byte == b',');
        assert!(latency.lines().skip(1).all(is_whole), "older programs take only digits for a number");
        let anomalies = lines(self.folder.anomaly_log());
        assert_eq!(anomalies.lines().count(), rows.len() - acknowledged, "lines of anomaly.log");
        let throughput = lines(self.folder.throughput_csv());
        let counts: Vec<usize> = throughput
            .lines()
            .skip(1)
            .enumerate()
            .map(|(second, line)| {
                let (named, ops) = line.split_once(',').expect("two columns");
                assert_eq!(named.parse(), Ok(second), "every second is present, in order");
                ops.parse().expect("a count")
            })
            .collect();
        let whole_seconds = (self.manifest.clock.workload_end_ns / 1_000_000_000).max(1);
        assert_eq!(counts.len() as i64, whole_seconds, "lines of throughput.csv");
        let end_ns = self.longs("end_ns");
        let in_time = (0..end_ns.len()).filter(|&row| {
            is_of_mix(row)
                && outcome[row].as_deref() == Some("ok")
                && (0..whole_seconds * 1_000_000_000).contains(&end_ns[row].expect("an end"))
        });
        assert_eq!(counts.iter().sum::<usize>(), in_time.count(), "sum of throughput.csv");
        for key in ["label=", "mode=", "leader=", "endpoints=", "inject_at=", "target="] {
            let metadata = lines(self.folder.metadata_txt());
            assert!(metadata.lines().any(|line| line.starts_with(key)), "{key} in metadata.txt:\n{metadata}");
        }
        assert!(lines(self.folder.summary_txt()).contains("p99"), "percentiles in summary.txt");
    }
}
