//! Property tests of whole imports.

use std::fs;
use std::path::Path;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use run_folder::operation::{self, Kind, Outcome};
use run_folder::{RunFolder, reader};

use super::number::NS_MAX;
use super::*;
use crate::Error;

const NS_PER_US: i64 = 1000;
const NS_PER_MS: i64 = 1_000_000;
const EPOCH_MS: i64 = 1_723_995_000_000;

fn config(cases: u32) -> ProptestConfig {
    ProptestConfig { rng_seed: RngSeed::Fixed(41), failure_persistence: None, cases, ..Default::default() }
}

/// How a program saved a log.
#[derive(Debug, Clone)]
struct Dialect {
    delimiter: &'static str,
    quote: &'static str,
    line_end: &'static str,
    byte_order_mark: &'static str,
    is_utf16: bool,
}

impl Dialect {
    fn encode(&self, rows: impl Iterator<Item = [String; 2]>) -> Vec<u8> {
        let Self { delimiter, quote, line_end, byte_order_mark, is_utf16 } = self;
        let mut text = (*byte_order_mark).to_owned();
        text.extend(
            rows.map(|[left, right]| format!("{quote}{left}{quote}{delimiter}{quote}{right}{quote}{line_end}")),
        );
        if *is_utf16 { text.encode_utf16().flat_map(u16::to_le_bytes).collect() } else { text.into_bytes() }
    }
}

prop_compose! {
    fn dialect()(
        delimiter in select(&[",", ";", "\t", ", "]),
        quote in select(&["", "\""]),
        line_end in select(&["\n", "\r\n", "\r", "\n\n"]),
        byte_order_mark in select(&["", "\u{feff}"]),
        is_utf16: bool,
    ) -> Dialect {
        Dialect { delimiter, quote, line_end, byte_order_mark, is_utf16 }
    }
}

/// Ordinary numbers, and those at the limits of integer types, in nanoseconds and in milliseconds.
fn number() -> impl Strategy<Value = String> {
    let extremes = "0 1e-2147483648 1e30 9223372036854 4611686018427387903 9223372036854775807 18446744073709551615 \
                    99999999999999999999999 -1 nan";
    prop_oneof![
        "[0-9]{1,3}([.,][0-9])?",
        "17239950[0-9]{5}",
        select(extremes.split(' ').map(str::to_owned).collect::<Vec<_>>()),
    ]
}

fn log() -> impl Strategy<Value = String> {
    let header = select(&["", "end_ms,latency_ms\n", "start_ns,latency_ns\n", "latency_ms\n", "start,end,latency\n"]);
    let columns = (1..4_usize).prop_flat_map(|count| vec(vec(number(), count), 0..6));
    (header, columns).prop_map(|(header, rows)| {
        header.to_owned() + &rows.iter().map(|cells| cells.join(",") + "\n").collect::<String>()
    })
}

/// A well-formed log with extreme times and latencies, so that the other files are read too.
fn extreme_log() -> impl Strategy<Value = String> {
    (select(&[0, EPOCH_MS * NS_PER_MS, NS_MAX, i64::MAX]), select(&[0, NS_PER_MS, NS_MAX]), any::<bool>()).prop_map(
        |(end_ns, latency_ns, is_timed)| {
            if is_timed {
                format!("end_ns,latency_ns\n{end_ns},0\n{end_ns},0\n{end_ns},{latency_ns}\n")
            } else {
                "latency_ms\n1\n1\n1\n1\n".to_owned() + &format!("{}\n", latency_ns / NS_PER_MS).repeat(3)
            }
        },
    )
}

fn metadata() -> impl Strategy<Value = String> {
    let keys = "inject_at inject_for duration elapsed_ms started_unix_ns throughput p99_ms fault_value follower nodes";
    let pair = prop_oneof![
        4 => (select(keys.split(' ').collect::<Vec<_>>()), number(), select(&["", "", "s", "ms", "%"]))
            .prop_map(|(key, number, unit)| format!("{key}={number}{unit}\n")),
        1 => "(label|fault|mode|target|endpoints|status)=(delay|loss|slow|failed|ms|[0-9 ,:/.ä]){0,6}\n",
    ];
    vec(pair, 0..12).prop_map(|pairs| pairs.concat())
}

/// Imports a folder into `results` in it, and returns the run folder.
fn import_folder(dir: &Path) -> RunFolder {
    match import(&find(dir).unwrap().sources[0], &dir.join("results"), &Options::default(), &mut Known::default())
        .unwrap()
    {
        Imported::Made { folder, .. } => folder,
        Imported::Known { run } => panic!("{run} was imported before"),
    }
}

/// Reads a folder with these files, which may fail only with an error that names the folder.
fn read_or_refuse(files: &[(&str, &[u8])], is_lenient: bool) {
    let dir = tempfile::tempdir().unwrap();
    for (name, content) in files {
        fs::write(dir.path().join(name), content).unwrap();
    }
    match run::read(&find(dir.path()).unwrap().sources[0], "", &Options { is_lenient, ..Options::default() }) {
        Ok(older) => {
            let end_ns = older.manifest.clock.workload_end_ns;
            for row in older.operations.in_order() {
                assert!(row.intended_ns <= row.end_ns.min(end_ns), "{row:?} in a run until {end_ns}");
            }
        }
        Err(error) => assert!(matches!(&error, Error::Import { path, .. } if path.starts_with(&dir)), "{error}"),
    }
}

proptest! {
    #![proptest_config(config(32))]

    #[test]
    fn operations_round_trip_in_every_dialect(
        dialect in dialect(),
        steps in vec((1..50_i64, 100..250_000_i64), 1..40),
        failures in 0..3_usize,
    ) {
        let mut rows = vec![["end_ms".to_owned(), "latency_ms".to_owned()]];
        let mut expected = Vec::new();
        let mut end_ms = EPOCH_MS;
        for (gap_ms, latency_us) in steps {
            end_ms += gap_ms;
            rows.push([end_ms.to_string(), format!("{}.{:03}", latency_us / 1000, latency_us % 1000)]);
            expected.push((end_ms * NS_PER_MS, Some(latency_us * NS_PER_US), Outcome::Ok));
        }
        expected.extend(vec![((end_ms + 1) * NS_PER_MS, None, Outcome::Unknown); failures]);
        let anomalies = vec![[(end_ms + 1).to_string(), "PUT_FAILED".to_owned()]; failures];
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("latency.log"), dialect.encode(rows.into_iter())).unwrap();
        fs::write(dir.path().join("anomaly.log"), dialect.encode(anomalies.into_iter())).unwrap();

        let folder = import_folder(dir.path());

        let origin_ns = folder.manifest().unwrap().clock.origin_unix_ns;
        let imported: Vec<_> = reader::operations(&folder, &[])
            .unwrap()
            .flat_map(|batch| operation::from_batch(&batch.unwrap()).unwrap())
            .map(|row| (origin_ns + row.end_ns, row.start_ns.map(|start_ns| row.end_ns - start_ns), row.outcome))
            .collect();
        prop_assert_eq!(imported, expected);
    }
}

proptest! {
    #![proptest_config(config(200))]

    #[test]
    fn failures_and_kinds_survive_extra_empty_and_quoted_cells(
        delimiter in select(b",;\t"),
        quote_style in select(&[csv::QuoteStyle::Necessary, csv::QuoteStyle::Always]),
        order in Just([0, 1, 2, 3, 4]).prop_shuffle(),
        (status, success, failure) in select(&[
            ("error", "", "rpc error: \"lost\",\nretrying; later"),
            ("Status", "SUCCESS", "DeadlineExceeded"),
            ("status_code", "200", "503"),
            ("success", "1", "0"),
            ("exit_code", "0", "1"),
        ]),
        rows in vec((100..90_000_i64, any::<[bool; 3]>(), "[a-c1,;\t\" |\n]{0,6}"), 1..30),
    ) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("latency.csv");
        let mut writer = csv::WriterBuilder::new().delimiter(delimiter).quote_style(quote_style).from_path(path).unwrap();
        writer.write_record(order.map(|column| ["end_ms", "Latency (µs)", status, "operation", "remark"][column])).unwrap();
        let mut expected = Vec::new();
        for (end_ms, (latency_us, [is_ok, is_read, is_timed], remark)) in (EPOCH_MS..).step_by(10).zip(rows) {
            let latency_us = (is_ok || is_timed).then_some(latency_us);
            let (outcome, word) = if is_ok { (Outcome::Ok, success) } else { (Outcome::Unknown, failure) };
            let (kind, name) = if is_read { (Kind::Get, "READ") } else { (Kind::Put, "put") };
            let cells = [&end_ms.to_string(), &latency_us.map_or(String::new(), |us| us.to_string()), word, name, &remark];
            writer.write_record(order.map(|column| cells[column])).unwrap();
            expected.push((latency_us, outcome, kind));
        }
        writer.flush().unwrap();

        let older = run::read(&find(dir.path()).unwrap().sources[0], "", &Options::default()).unwrap();

        let rows = older.operations.in_order();
        let imported = rows.map(|row| (row.start_ns.map(|ns| (row.end_ns - ns) / NS_PER_US), row.outcome, row.kind));
        prop_assert_eq!(Vec::from_iter(imported), expected);
        prop_assert!(older.manifest.has_all_failures());
        prop_assert!(older.manifest.warnings.iter().any(|note| note == r#"latency.csv: ignored columns: "remark""#));
    }
}

proptest! {
    #![proptest_config(config(600))]

    #[test]
    fn no_text_in_a_log_panics(text in "(end_ms|latency_ms|status|phase|fault|NaN|17239950|[,;\t\n\r\".e9| ä\u{feff}-]){0,60}", is_lenient: bool) {
        read_or_refuse(&[("latency.log", text.as_bytes())], is_lenient);
    }

    #[test]
    fn no_bytes_in_any_file_panic(name in select(&RunFolder::OLDER), bytes in vec(any::<u8>(), 0..100)) {
        read_or_refuse(&[("latency.log", b"100,2\n"), (name, &bytes)], true);
    }

    #[test]
    fn no_numbers_in_a_log_panic(log in log(), is_lenient: bool) {
        read_or_refuse(&[("latency.log", log.as_bytes())], is_lenient);
    }

    #[test]
    fn no_numbers_in_the_other_files_panic(log in extreme_log(), metadata in metadata(), time in number(), ops in number()) {
        read_or_refuse(
            &[
                ("latency.log", log.as_bytes()),
                ("metadata.txt", metadata.as_bytes()),
                ("anomaly.log", format!("{time},PUT_FAILED\n").as_bytes()),
                ("throughput.csv", format!("second,ops\n0,{ops}\n").as_bytes()),
            ],
            true,
        );
    }
}
