//! Tables that are not whole are refused, with the file and the next step.

use std::fs;
use std::io::{Seek, SeekFrom, Write};

use super::*;
use crate::{Error, synthetic};

fn message_of(folder: &RunFolder) -> String {
    let error = reader::check(folder, &folder.manifest().unwrap()).unwrap_err();
    assert!(matches!(error, Error::Corrupt { .. }), "{error}");
    error.to_string()
}

/// Writes a run as older versions did, whose damage only the Parquet reader can find.
fn write_run_without_checksums(results: &TempDir) -> RunFolder {
    let folder = synthetic::write_run(results.path(), &lossy_shape(100), Default::default()).unwrap();
    let mut manifest = folder.manifest().unwrap();
    manifest.crc32.clear();
    manifest.write(&folder.manifest_json()).unwrap();
    folder
}

#[test]
fn checksum_covers_every_byte_of_every_table() {
    let results = tempfile::tempdir().unwrap();
    let folder = write_run_without_checksums(&results);
    crate::final_state::write(&folder, &[]).unwrap();
    crate::AppWriter::create(&folder).unwrap().finish().unwrap();
    let mut manifest = folder.manifest().unwrap();
    manifest.update_checksums(&folder).unwrap();
    assert_eq!(manifest.crc32.len(), 5);
    for name in manifest.crc32.keys() {
        let path = folder.dir().join(name);
        let mut file = fs::OpenOptions::new().write(true).open(&path).unwrap();
        for (offset, byte) in (0..).zip(fs::read(&path).unwrap()) {
            write_byte(&mut file, offset, byte ^ (1 << (offset % 8)));
            let error = reader::check(&folder, &manifest).unwrap_err().to_string();
            assert!(error.contains(name) && error.contains("checksum"), "byte {offset}: {error}");
            write_byte(&mut file, offset, byte);
        }
    }
    reader::check(&folder, &manifest).unwrap();
}

fn write_byte(file: &mut fs::File, offset: u64, byte: u8) {
    file.seek(SeekFrom::Start(offset)).unwrap();
    file.write_all(&[byte]).unwrap();
}

#[test]
fn a_table_cut_anywhere_is_refused() {
    let results = tempfile::tempdir().unwrap();
    let folder = write_run_without_checksums(&results);
    for table in [folder.operations_parquet(), folder.faults_parquet(), folder.samples_parquet()] {
        let whole = fs::read(&table).unwrap();
        let file = fs::OpenOptions::new().write(true).open(&table).unwrap();
        // Ever shorter: writing anew over an old file makes ext4 wait for the disk each time.
        for len in (0..whole.len() as u64).rev() {
            file.set_len(len).unwrap();
            let message = message_of(&folder);
            assert!(message.starts_with(&table.display().to_string()), "{message}");
            assert!(message.ends_with("record the run again"), "{message}");
        }
        fs::write(&table, whole).unwrap();
    }
    reader::check(&folder, &folder.manifest().unwrap()).unwrap();
}

#[test]
fn the_next_step_is_recovery_while_the_journal_is_there() {
    let results = tempfile::tempdir().unwrap();
    let folder = write_run_without_checksums(&results);
    fs::write(folder.operations_journal(), "").unwrap();
    fs::write(folder.operations_parquet(), "").unwrap();
    let message = message_of(&folder);
    assert!(message.ends_with(&format!("run `recorder recover {}`", folder.dir().display())), "{message}");
}

#[test]
fn rows_and_columns_must_be_those_of_the_manifest_and_the_schema() {
    let results = tempfile::tempdir().unwrap();
    let folder = write_run_without_checksums(&results);
    let mut manifest = folder.manifest().unwrap();
    manifest.rows.operations += 1;
    let error = reader::check(&folder, &manifest).unwrap_err();
    let Error::Corrupt { problem, hint, .. } = error else { panic!("{error}") };
    insta::assert_snapshot!(crate::message::with_hints(&problem, hint), @"
    the file has 856 rows, but the manifest lists 857
    hint: the file cannot be rebuilt (no recovery journal is left), so record the run again
    ");
    fs::copy(folder.faults_parquet(), folder.operations_parquet()).unwrap();
    assert!(message_of(&folder).contains("has no column op_id"));
}

#[test]
fn a_missing_table_is_an_error_of_the_system() {
    let results = tempfile::tempdir().unwrap();
    let folder = synthetic::write_run(results.path(), &lossy_shape(100), Default::default()).unwrap();
    fs::remove_file(folder.samples_parquet()).unwrap();
    let error = reader::check(&folder, &folder.manifest().unwrap()).unwrap_err();
    assert!(matches!(error, Error::Io { .. }), "{error}");
}
