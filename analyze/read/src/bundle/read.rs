//! Verifies and unpacks a bundle in one pass, without trusting its content.
//!
//! The archive is read as a stream, so memory is bounded by a few buffers, however large the runs are. Entries must be
//! regular files, exactly those that `bundle.json` lists, in its order, and with the listed sizes and checksums. So an
//! entry that would leave the folder, replace another file or grow without end is refused when it begins. Headers are
//! read raw: tar extensions that could rename an entry are treated as entries, and refused.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::Path;

use sha2::{Digest, Sha256};
use tar::{Archive, EntryType};

use super::contents::{BundledFile, Contents, Place, place, refused};
use super::interrupt::is_interrupted;
use super::{BUFFER_BYTES, BUNDLE_JSON, MAGIC, SHA256SUMS, TOP, hex};
use crate::{Error, Result, interruption};

/// Limit on the size of `bundle.json`; with 10,000 runs it has about 15 MB.
const JSON_BYTES_MAX: u64 = 64 << 20;
/// Limit on the compression ratio. Recordings shrink little, since their tables are compressed already; a decompression
/// bomb reaches a thousand.
const GROWTH_MAX: u64 = 200;
const GROWTH_FREE_BYTES: u64 = 64 << 20;
/// Limit on the decompression window: 8 MiB. The writer needs 2.
const WINDOW_LOG_MAX: u32 = 23;
/// Limit on padding. Tar ends in zeros, which some programs pad to a block of 10 KiB.
const PADDING_BYTES_MAX: usize = 1 << 20;

/// A bundle with correct checksums.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verified {
    /// Its table of contents.
    pub contents: Contents,
    /// Length of the file.
    pub size_bytes: u64,
    /// Total size of its files.
    pub unpacked_bytes: u64,
}

/// Verifies a bundle without unpacking it.
pub fn verify(bundle: &Path) -> Result<Verified> {
    read(bundle, |_, _| Ok(None))
}

/// Whether a file begins like a bundle.
fn begins_as_bundle(path: &Path) -> io::Result<bool> {
    let mut magic = Vec::new();
    File::open(path)?.take(MAGIC.len() as u64).read_to_end(&mut magic)?;
    Ok(magic == MAGIC)
}

/// Reads a bundle. For each file, `unpack` returns the path to write it to, if any. The written files may be used only
/// when this function succeeds.
pub(super) fn read(
    bundle: &Path,
    mut unpack: impl FnMut(&BundledFile, Place) -> Result<Option<File>>,
) -> Result<Verified> {
    let cannot_open = |error: io::Error| Error::bundle(bundle, format!("cannot open the bundle: {error}"));
    if !bundle.is_file() || !begins_as_bundle(bundle).map_err(cannot_open)? {
        return Err(Error::bundle(bundle, "not a Laggard bundle\nhint: use a file created by `analyze bundle`"));
    }
    let file = File::open(bundle).map_err(cannot_open)?;
    let size_bytes = file.metadata().map_err(cannot_open)?.len();
    let mut decoder = zstd::Decoder::with_buffer(BufReader::with_capacity(BUFFER_BYTES, file)).map_err(cannot_open)?;
    decoder.window_log_max(WINDOW_LOG_MAX).map_err(cannot_open)?;
    let mut archive = Archive::new(decoder);
    let mut entries = Entries { bundle, entries: archive.entries().map_err(damaged(bundle))?.raw(true) };

    let json = entries.text(BUNDLE_JSON)?;
    let contents = Contents::parse(bundle, &json)?;
    let unpacked_bytes = unpacked_bytes(bundle, &contents, size_bytes)?;
    if entries.text(SHA256SUMS)? != contents.sha256sums(&json).as_bytes() {
        return Err(Error::bundle(
            bundle,
            format!("{SHA256SUMS} does not match {BUNDLE_JSON}\nhint: download or copy the bundle again"),
        ));
    }
    let mut buffer = vec![0; BUFFER_BYTES];
    for (at, file) in contents.files.iter().enumerate() {
        let mut entry = entries.next(&file.path, &contents.files[at..])?;
        if entry.size() != file.size_bytes {
            let problem = format!("has {} bytes, but {BUNDLE_JSON} lists {}", entry.size(), file.size_bytes);
            return Err(refused(bundle, &file.path, &problem));
        }
        let kind = place(&file.path).map_err(|problem| refused(bundle, &file.path, problem))?;
        let mut to = unpack(file, kind)?;
        let mut digest = Sha256::new();
        loop {
            let count = entry.read(&mut buffer).map_err(damaged(bundle))?;
            if count == 0 {
                break;
            }
            if is_interrupted() {
                return Err(Error::bundle(bundle, "interrupted"));
            }
            interruption::check()?;
            digest.update(&buffer[..count]);
            if let Some(to) = &mut to {
                to.write_all(&buffer[..count]).map_err(cannot_unpack(bundle))?;
            }
        }
        // An archive that ends within this entry has a different checksum too.
        if hex(digest) != file.sha256 {
            let problem = format!("entry {} does not match its checksum in {BUNDLE_JSON}", file.path);
            return Err(Error::bundle(
                bundle,
                format!("{problem}: it was modified or damaged\nhint: download or copy the bundle again"),
            ));
        }
    }
    entries.end()?;
    // Only padding may follow the end of the archive. Reading it also makes zstd check its own checksum.
    let mut rest = archive.into_inner().take(PADDING_BYTES_MAX as u64 + 1);
    let mut padding = Vec::new();
    rest.read_to_end(&mut padding).map_err(damaged(bundle))?;
    if padding.len() > PADDING_BYTES_MAX || padding.iter().any(|&byte| byte != 0) {
        return Err(Error::bundle(
            bundle,
            "invalid bundle: unexpected data after the end of the archive\n\
             hint: recreate the bundle with `analyze bundle`",
        ));
    }
    Ok(Verified { contents, size_bytes, unpacked_bytes })
}

/// Returns the sum of all sizes, or an error if the compression ratio is implausible.
fn unpacked_bytes(bundle: &Path, contents: &Contents, size_bytes: u64) -> Result<u64> {
    let sum = contents.files.iter().try_fold(0_u64, |sum, file| sum.checked_add(file.size_bytes));
    let most = size_bytes.saturating_mul(GROWTH_MAX).saturating_add(GROWTH_FREE_BYTES);
    match sum {
        Some(sum) if sum <= most => Ok(sum),
        _ => Err(Error::bundle(
            bundle,
            format!(
                "refusing to unpack the bundle: it would expand to more than {GROWTH_MAX} times its size \
                 ({size_bytes} bytes), which is implausible for a recording"
            ),
        )),
    }
}

/// Iterates over the entries of an archive.
struct Entries<'a, R: Read> {
    bundle: &'a Path,
    entries: tar::Entries<'a, R>,
}

impl<'a, R: Read> Entries<'a, R> {
    /// Returns the next entry, which must be a regular file at `path`; `to_come` are the remaining expected files.
    fn next(&mut self, path: &str, to_come: &[BundledFile]) -> Result<tar::Entry<'a, R>> {
        let Some(entry) = self.entries.next() else {
            return Err(Error::bundle(
                self.bundle,
                format!("the bundle is truncated: {path} is missing\nhint: download or copy the bundle again"),
            ));
        };
        let entry = entry.map_err(damaged(self.bundle))?;
        let bytes = entry.path_bytes().into_owned();
        let found = String::from_utf8_lossy(&bytes);
        if entry.header().entry_type() != EntryType::Regular {
            return Err(refused(self.bundle, &found, "is not a regular file"));
        }
        let Some(found) = found.strip_prefix(TOP) else {
            let problem = place(&found).err().unwrap_or("is not in laggard-bundle/");
            return Err(refused(self.bundle, &found, problem));
        };
        if found == path {
            return Ok(entry);
        }
        let problem = match place(found) {
            Err(problem) => problem,
            Ok(_) if to_come.iter().any(|file| file.path == found) => "is not in the order listed in bundle.json",
            Ok(_) => "appears twice, or is not listed in bundle.json",
        };
        Err(refused(self.bundle, found, problem))
    }

    /// Returns the content of the next entry, which must be short.
    fn text(&mut self, path: &str) -> Result<Vec<u8>> {
        let mut entry = self.next(path, &[])?;
        if entry.size() > JSON_BYTES_MAX {
            return Err(refused(self.bundle, path, "is too large"));
        }
        let mut bytes = Vec::new();
        entry.read_to_end(&mut bytes).map_err(damaged(self.bundle))?;
        Ok(bytes)
    }

    /// Returns an error if there are further entries.
    fn end(&mut self) -> Result<()> {
        match self.entries.next() {
            None => Ok(()),
            Some(Err(error)) => Err(damaged(self.bundle)(error)),
            Some(Ok(entry)) => {
                let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
                Err(refused(self.bundle, &path, "appears twice, or is not listed in bundle.json"))
            }
        }
    }
}

fn damaged(bundle: &Path) -> impl Fn(io::Error) -> Error {
    move |error| {
        let problem = match error.kind() {
            io::ErrorKind::UnexpectedEof => "the bundle is truncated".to_owned(),
            _ => format!("the bundle is damaged ({error})"),
        };
        Error::bundle(bundle, format!("{problem}\nhint: download or copy the bundle again"))
    }
}

/// The environment variable that selects the folder for temporary files.
pub(super) const TEMP_VARIABLE: &str = if cfg!(windows) { "TMP" } else { "TMPDIR" };

fn cannot_unpack(bundle: &Path) -> impl Fn(io::Error) -> Error {
    move |error| {
        let folder = std::env::temp_dir();
        Error::bundle(
            bundle,
            format!(
                "cannot unpack the bundle to {}: {error}\nhint: set {TEMP_VARIABLE} to a folder with enough free space",
                folder.display()
            ),
        )
    }
}

/// Creates the file that an entry is unpacked to.
pub(super) fn create(bundle: &Path, path: &Path) -> Result<File> {
    let folder = path.parent().unwrap_or(path);
    std::fs::create_dir_all(folder).and_then(|()| File::create_new(path)).map_err(cannot_unpack(bundle))
}
