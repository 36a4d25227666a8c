//! Archives that other programs made give the same answer as the files in them.

use std::fs;
use std::process::Command;

use end_to_end::requirements::has_programs;
use end_to_end::{Workplace, run};

use super::{answers, diagnose, sample};

fn pack(script: &str) -> Workplace {
    let place = Workplace::new();
    fs::copy(sample("k3s-slow-disk/k3s.journal.log"), place.path().join("log")).unwrap();
    run(Command::new("sh").args(["-ec", script]).current_dir(place.path())).expect_code(0);
    place
}

#[test]
fn nested_archives_are_read() {
    if !has_programs("python3 zstd", "python3 zstd") {
        return;
    }
    let place = pack(
        "gzip log; python3 -m tarfile -c a.tar.xz log.gz; python3 -m zipfile -c b.zip a.tar.xz; tar caf c.tar.zst b.zip",
    );
    for archive in ["a.tar.xz", "b.zip", "c.tar.zst"] {
        assert_eq!(answers(place.path(), archive), ["server-a disk likely"], "{archive}");
    }
    assert!(diagnose(place.path(), "c.tar.zst").stdout.contains("(c.tar.zst/b.zip/a.tar.xz/log.gz:3)"));
}

#[test]
fn archives_beyond_the_limits_are_refused() {
    let place = pack("for n in $(seq 7); do gzip log; mv log.gz log; done");
    let mut header = tar::Header::new_gnu();
    header.set_path("huge.log").unwrap();
    header.set_size(33 << 30);
    header.set_cksum();
    fs::write(place.path().join("huge.tar"), header.as_bytes()).unwrap();
    let messages =
        [("log", 3), ("huge.tar", 2)].map(|(path, code)| diagnose(place.path(), path).expect_code(code).stderr);
    insta::assert_snapshot!(messages.concat());
}

#[test]
fn sparse_files_and_skippable_frames_are_read() {
    if !has_programs("zstd", "zstd") {
        return;
    }
    let place = pack(
        "truncate --size 5M sparse.log; cat log >>sparse.log; tar --sparse -cf sparse.tar sparse.log
         printf '\\120\\052\\115\\030\\0\\0\\0\\0' >framed.zst; zstd -c log >>framed.zst
         zstd --long=30 <log >long.zst",
    );
    for archive in ["sparse.tar", "framed.zst"] {
        assert_eq!(answers(place.path(), archive), ["server-a disk likely"], "{archive}");
    }
    assert!(diagnose(place.path(), "long.zst").expect_code(3).stderr.contains("unpack it first"));
}

#[test]
fn wrong_checksum_after_the_last_entry_is_reported() {
    let place = pack("tar czf whole.tar.gz log");
    let mut archive = fs::read(place.path().join("whole.tar.gz")).unwrap();
    let checksum = archive.len() - 6;
    archive[checksum] ^= 1;
    fs::write(place.path().join("damaged.tar.gz"), archive).unwrap();
    for (path, is_damaged) in [("whole.tar.gz", false), ("damaged.tar.gz", true)] {
        let finished = diagnose(place.path(), path);
        assert_eq!((finished.stdout + &finished.stderr).contains("is damaged"), is_damaged, "{path}");
    }
}
