//! Reads and writes bundles: recordings in one checksummed file, which can be attached to a paper or a bug report and
//! analysed directly.
//!
//! A bundle is a tar archive compressed with zstd, so that it can be opened without this program in twenty years. All
//! entries are in one folder, `laggard-bundle/`:
//!
//! | entry | content |
//! |---|---|
//! | `bundle.json` | version of the format, version of the tool, the runs and why they are in it, what was left out and why, and each file with its size and SHA-256 ([`Contents`]) |
//! | `SHA256SUMS` | the same checksums as `sha256sum -c` takes them, with that of `bundle.json` |
//! | `README.txt` | what this is and how to open it |
//! | `environment.json` | hosts, clusters and versions of the recordings, put together from their manifests |
//! | `report.html` | the report, where there is one |
//! | `etcd_bench_results/` | run folders, `sweeps/` and `study.toml`, as in any results folder; failed runs too, and the manifests of unfinished ones |
//!
//! The same recordings make the same bytes: entries are in the order of `bundle.json`, owners are 0, and times are
//! those of the recordings. No content is used before the whole bundle is verified, and no content is trusted: see
//! [`read`]. A bundle is unpacked and not read in place, because Parquet's footer is at the end of a file and the
//! archive is a stream.

mod contents;
mod interrupt;
mod read;
mod texts;
mod unpacked;
mod write;

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

pub use contents::Reason;
pub use read::verify;
use sha2::{Digest, Sha256};
pub use unpacked::{Session, Unpacked, results};
use write::Hashed;
pub use write::{Parts, check_is_new, write};

/// The archive's only top-level folder.
const TOP: &str = "laggard-bundle/";
const BUNDLE_JSON: &str = "bundle.json";
const SHA256SUMS: &str = "SHA256SUMS";
const README: &str = "README.txt";
const ENVIRONMENT: &str = "environment.json";
const REPORT: &str = "report.html";

const BUFFER_BYTES: usize = 1 << 18;

/// The first bytes of every zstd frame.
const MAGIC: [u8; 4] = [0x28, 0xB5, 0x2F, 0xFD];

/// Returns the path of a run within a bundle.
pub fn path_of_run(name: &str) -> PathBuf {
    Path::new(TOP).join(run_folder::DEFAULT_RESULTS_DIR).join(name)
}

/// Returns the length and the SHA-256 of a file.
pub(crate) fn checksum(path: &Path) -> io::Result<(u64, String)> {
    let mut hashed = Hashed::new(io::sink());
    let bytes = io::copy(&mut File::open(path)?, &mut hashed)?;
    Ok((bytes, hex(hashed.digest)))
}

/// Formats a SHA-256 in hexadecimal.
pub(crate) fn hex(digest: Sha256) -> String {
    hex::encode(digest.finalize())
}

fn sha256(bytes: &[u8]) -> String {
    hex(Sha256::new_with_prefix(bytes))
}

/// Whether a path is a regular file that is compressed like a bundle, or named so.
pub fn is_compressed(path: &Path) -> bool {
    let mut magic = [0; 4];
    path.extension().is_some_and(|extension| extension == "zst")
        || path.is_file()
            && std::fs::File::open(path).and_then(|mut file| std::io::Read::read_exact(&mut file, &mut magic)).is_ok()
            && u32::from_le_bytes(magic) == zstd::zstd_safe::MAGICNUMBER
}
