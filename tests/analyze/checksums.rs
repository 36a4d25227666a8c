//! A flipped bit in a table of a new recording gets an error, and never a result.

use std::fs;
use std::path::Path;
use std::time::UNIX_EPOCH;

use end_to_end::{Workplace, run};
use findings::recording::Recording;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::spec::Effect;
use run_folder::synthetic::{self, Fault, Shape};
use run_folder::{Label, RunFolder};

const CAUSE: &str = "does not match its checksum";

/// Flipping the same bit again restores the file.
fn flip_bit(path: &Path, bit: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[bit / 8] ^= 1 << (bit % 8);
    fs::write(path, bytes).unwrap();
}

fn write_run(place: &Workplace, label: &str, fault: Option<Fault>) -> RunFolder {
    let shape = Shape {
        label: Label::new(label).unwrap(),
        concurrency: 4,
        median_service_ns: 20_000_000,
        fault,
        ..Shape::busy(600, 1)
    };
    synthetic::write_run(&place.results(), &shape, UNIX_EPOCH.into()).unwrap()
}

#[test]
fn no_flipped_bit_of_an_import_gets_a_verdict() {
    let place = Workplace::new();
    let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
    let mut log = "start_us,latency_us,status\n".to_owned();
    for row in 0..4000_u64 {
        let latency_us = random.random_range(1000..3000) * if row < 2000 { 1 } else { 20 };
        log += &format!("{},{latency_us},ok\n", 1_700_000_000_000_000 + row * 5000);
    }
    fs::write(place.path().join("probe.csv"), log).unwrap();
    run(place.analyze("import probe.csv --inject-at 10 --fault").arg("delay 20ms")).expect_code(0);
    let table = RunFolder::list(&place.results()).unwrap()[0].operations_parquet();
    let bits = 8 * fs::read(&table).unwrap().len();
    for _ in 0..40 {
        let bit = random.random_range(0..bits);
        flip_bit(&table, bit);
        let finished = run(&mut place.analyze("verdict")).expect_code(1);
        assert!(finished.stdout.is_empty() && finished.stderr.contains(CAUSE), "bit {bit}: {finished:?}");
        flip_bit(&table, bit);
    }
    run(&mut place.analyze("verdict")).expect_code(0);
}

#[test]
fn every_reader_names_a_damaged_table_once() {
    let place = Workplace::new();
    write_run(&place, "baseline", None);
    let fault = Fault { effect: Effect::delay(20_000), at_ms: 1000, for_ms: Some(1000) };
    let folder = write_run(&place, "damaged", Some(fault));
    let commands = [
        "summary",
        "summary --format csv",
        "verdict",
        "check",
        "gate --rule p99<1h",
        "plot --kind cdf",
        "report",
        "bundle --output all.tar.zst",
        "compare baseline damaged",
        &format!("diagram --type timeline --run {}", folder.name()),
    ];
    for table in [folder.operations_parquet(), folder.faults_parquet(), folder.samples_parquet()] {
        flip_bit(&table, 800);
        let mut readers = Vec::from(commands.map(|args| place.analyze(args)));
        readers.push(place.recorder(&format!("recover {}", folder.dir().display())));
        let mut query = place.analyze("query");
        query.arg("SELECT count(*) FROM operations");
        readers.push(query);
        for mut reader in readers {
            let stderr = run(&mut reader).expect_code(1).stderr;
            let errors: Vec<_> =
                stderr.lines().filter(|line| line.starts_with("error: ") && line.contains(CAUSE)).collect();
            assert_eq!(errors.len(), 1, "{reader:?}: {stderr}");
            assert!(errors[0].contains(table.file_name().unwrap().to_str().unwrap()), "{reader:?}: {stderr}");
        }
        assert!(!place.path().join("all.tar.zst").exists());
        // The recorder's own summaries.
        assert!(Recording::read(&folder).is_err_and(|error| error.to_string().contains(CAUSE)));
        flip_bit(&table, 800);
    }
}

#[test]
fn gate_reports_no_pass_without_a_damaged_run() {
    let place = Workplace::new();
    let baseline = write_run(&place, "baseline", None);
    let other = write_run(&place, "other", None);
    let gate = "gate --rule p99<1h --markdown gate.md";
    let heading = || fs::read_to_string(place.path().join("gate.md")).unwrap().lines().next().unwrap().to_owned();
    run(&mut place.analyze(gate)).expect_code(0);
    let passed = heading();
    for folder in [baseline, other] {
        flip_bit(&folder.operations_parquet(), 800);
        run(&mut place.analyze(gate)).expect_code(1);
        assert_ne!(heading(), passed);
    }
}
