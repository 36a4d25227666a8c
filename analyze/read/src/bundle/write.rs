//! Writes bundles. Every file is read twice, once for its checksum and once for the archive, and never held in memory.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufWriter, Read, Seek, Write};
use std::path::{Path, PathBuf};

use run_folder::folder::MANIFEST;
use run_folder::output::OutputFile;
use run_folder::{DEFAULT_RESULTS_DIR, Manifest, RunFolder, Status, SweepManifest, manifest, output};
use sha2::{Digest, Sha256};
use tar::{Builder, EntryType, Header};

use super::contents::{BUNDLE_VERSION, BundledFile, BundledRun, Contents, Reason, VERSION_WITHOUT_STUDY, in_archive};
use super::{BUFFER_BYTES, BUNDLE_JSON, ENVIRONMENT, README, REPORT, SHA256SUMS, checksum, hex, sha256, texts};
use crate::study_file::{Decisions, STUDY_FILE};
use crate::{Error, Result};

/// Higher levels take longer and gain nothing, since tables are compressed already.
const COMPRESSION_LEVEL: i32 = 3;
const NS_PER_S: i64 = 1_000_000_000;

/// The content of a bundle.
#[derive(Debug, Clone)]
pub struct Parts {
    /// The results folder of the runs.
    pub results: PathBuf,
    /// The runs, in any state.
    pub runs: Vec<(RunFolder, Reason)>,
    /// The sweeps of these runs, and those whose plans are needed although none of their runs is there.
    pub sweeps: BTreeSet<String>,
    /// What the author decided about these runs and sweeps.
    pub decisions: Decisions,
    /// Files and runs that are left out, each with the reason; must not contain paths of this machine.
    pub left_out: Vec<String>,
    /// The report, as HTML.
    pub report: Option<Vec<u8>>,
}

/// The result of writing a bundle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Written {
    /// Its table of contents.
    pub contents: Contents,
    /// Length of the file.
    pub size_bytes: u64,
    /// SHA-256 of the file, in hexadecimal.
    pub sha256: String,
}

/// Refuses to replace an earlier bundle, which may be the only copy of its runs.
pub fn check_is_new(file: &OutputFile) -> Result<()> {
    let target = output::end_of_links(file.path());
    if target.exists() && output::is_replaceable(&target) { Err(already_exists(file)) } else { Ok(()) }
}

fn already_exists(file: &OutputFile) -> Error {
    Error::usage(format!(
        "--output {}: the file already exists\nhint: choose another name, or use --force to overwrite it",
        file.path().display()
    ))
}

/// Writes a bundle, first under a temporary name, so that a partial bundle is never visible. An existing file is replaced
/// only with `replace`.
pub fn write(parts: Parts, destination: &OutputFile, replace: bool) -> Result<Written> {
    let to = &output::end_of_links(destination.path());
    let (contents, entries) = plan(parts)?;
    let json = serde_json::to_string_pretty(&contents).expect("all keys are strings") + "\n";
    let sums = contents.sha256sums(json.as_bytes());

    let folder = to.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."));
    let cannot_write = |error: io::Error| Error::output(to)(error);
    let is_replaceable = output::is_replaceable(to);
    let file = if is_replaceable { temporary(folder) } else { temporary(&std::env::temp_dir()) };
    let mut file = file.map_err(cannot_write)?;
    let newest = entries.iter().filter_map(|entry| entry.time_s).max().unwrap_or(0);
    let write = || -> Result<(u64, String)> {
        let mut encoder = zstd::Encoder::new(Hashed::new(BufWriter::new(&file)), COMPRESSION_LEVEL)
            .and_then(|mut encoder| encoder.include_checksum(true).map(|()| encoder))
            .map_err(cannot_write)?;
        let mut archive = Builder::new(&mut encoder);
        for (path, text) in [(BUNDLE_JSON, &json), (SHA256SUMS, &sums)] {
            append(&mut archive, path, newest, text.len() as u64, text.as_bytes()).map_err(cannot_write)?;
        }
        for (entry, listed) in entries.iter().zip(&contents.files) {
            append_entry(&mut archive, &entry.from, listed, entry.time_s.unwrap_or(newest), to)?;
        }
        archive.finish().map_err(cannot_write)?;
        drop(archive);
        let mut whole = encoder.finish().map_err(cannot_write)?;
        whole.inner.flush().map_err(cannot_write)?;
        Ok((whole.bytes, hex(whole.digest)))
    };
    let (size_bytes, sha256) = write()?;
    file.as_file().sync_all().map_err(cannot_write)?;
    if !is_replaceable {
        // `to` is a pipe or a device.
        file.rewind()
            .and_then(|()| io::copy(&mut file, &mut File::options().append(true).open(to)?))
            .or_else(|error| if error.kind() == io::ErrorKind::BrokenPipe { Ok(0) } else { Err(error) })
            .map_err(cannot_write)?;
    } else if replace {
        file.persist(to).map_err(|error| cannot_write(error.error))?;
    } else {
        // Another process may have created the file meanwhile.
        file.persist_noclobber(to).map_err(|error| match error.error.kind() {
            io::ErrorKind::AlreadyExists => already_exists(destination),
            _ => cannot_write(error.error),
        })?;
    }
    Ok(Written { contents, size_bytes, sha256 })
}

/// Creates a temporary file that is removed unless it gets its final name, with the permissions of any new file.
fn temporary(folder: &Path) -> io::Result<tempfile::NamedTempFile> {
    let mut builder = tempfile::Builder::new();
    builder.prefix(".laggard-bundle-");
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
    builder.tempfile_in(folder)
}

/// An entry to be written.
struct Entry {
    /// Modification time in seconds since the Unix epoch; texts have that of the newest recording.
    time_s: Option<u64>,
    from: Source,
}

enum Source {
    Text(Vec<u8>),
    File(PathBuf),
}

/// Lists all entries in their order, with sizes and checksums.
fn plan(mut parts: Parts) -> Result<(Contents, Vec<Entry>)> {
    parts.runs.sort_by_key(|(folder, _)| folder.name());
    parts.runs.dedup_by_key(|(folder, _)| folder.name());
    let manifests = parts.runs.iter().map(|(run, _)| run.manifest()).collect::<run_folder::Result<Vec<_>>>()?;
    let mut listed =
        vec![text(README, texts::readme(&parts, &manifests)), text(ENVIRONMENT, texts::environment(&manifests))];
    listed.extend(parts.report.map(|report| text(REPORT, report)));
    for ((folder, _), manifest) in parts.runs.iter().zip(&manifests) {
        files_of(folder, manifest, &mut listed, &mut parts.left_out)?;
    }
    let has_study = parts.decisions != Decisions::default();
    if has_study {
        listed.push(text(&format!("{DEFAULT_RESULTS_DIR}/{STUDY_FILE}"), parts.decisions.to_toml().into_bytes()));
    }
    let planned = SweepManifest::ids(&parts.results)?;
    for id in &parts.sweeps {
        // The runs are complete without the sweep's manifest, since each contains its own definition.
        if !planned.contains(id) {
            parts.left_out.push(format!("sweeps/{id}.json: file not found"));
            continue;
        }
        let (sweep, secrets) = SweepManifest::read_with_secrets(&parts.results, id)?;
        let time_s = seconds(sweep.ended_unix_ns.unwrap_or(sweep.started_unix_ns));
        let path = format!("{DEFAULT_RESULTS_DIR}/sweeps/{id}.json");
        listed.push(if secrets.is_empty() {
            file(path, sweep.path(&parts.results), time_s)?
        } else {
            text(&path, manifest::to_json(&sweep))
        });
    }
    let runs = parts.runs.iter().map(|(folder, reason)| BundledRun { run: folder.name(), reason: *reason }).collect();
    let (files, entries): (Vec<_>, Vec<_>) = listed.into_iter().unzip();
    let contents = Contents {
        bundle_version: if has_study { BUNDLE_VERSION } else { VERSION_WITHOUT_STUDY },
        tool_version: run_folder::version::NUMBER.to_owned(),
        tool_commit: run_folder::version::commit(),
        runs,
        left_out: parts.left_out,
        files,
    };
    Ok((contents, entries))
}

/// Returns the files of one run. Other files in its folder are left out and reported.
fn files_of(
    folder: &RunFolder,
    manifest: &Manifest,
    listed: &mut Vec<(BundledFile, Entry)>,
    left_out: &mut Vec<String>,
) -> Result<()> {
    let clock = &manifest.clock;
    let time_s = seconds(clock.ended_unix_ns.max(clock.origin_unix_ns));
    let run = folder.name();
    // Its files may still change, and no command reads its rows.
    if manifest.status == Status::Running {
        listed.push(text(&format!("{DEFAULT_RESULTS_DIR}/{run}/{MANIFEST}"), manifest::to_json(manifest)));
        left_out.push(format!("the rows of {run}: the run is unfinished"));
        return Ok(());
    }
    let problem = "cannot list the run folder";
    let mut there = BTreeSet::new();
    for entry in fs::read_dir(folder.dir()).map_err(run_folder::Error::io(folder.dir(), problem))? {
        let entry = entry.map_err(run_folder::Error::io(folder.dir(), problem))?;
        there.insert(entry.file_name().to_string_lossy().into_owned());
    }
    let mut names: Vec<&str> = RunFolder::RECORDED.into_iter().chain(RunFolder::OLDER).collect();
    names.sort_unstable();
    let mut masked = folder.masked_files()?;
    for name in names {
        if there.remove(name) {
            let path = format!("{DEFAULT_RESULTS_DIR}/{run}/{name}");
            let original = folder.dir().join(name);
            listed.push(match masked.remove(&original) {
                Some(content) => text(&path, content),
                None => file(path, original, time_s)?,
            });
        } else if !RunFolder::OPTIONAL.contains(&name) {
            left_out.push(format!("{run}/{name}: file not found"));
        }
    }
    if folder.app_logs().file_name().is_some_and(|logs| there.remove(logs.to_string_lossy().as_ref())) {
        left_out.push(format!("{run}/app: the application's logs may contain secrets"));
    }
    left_out.extend(there.into_iter().map(|name| format!("{run}/{name}: not part of a recording")));
    Ok(())
}

fn seconds(unix_ns: i64) -> u64 {
    u64::try_from(unix_ns / NS_PER_S).unwrap_or(0)
}

fn text(path: &str, bytes: Vec<u8>) -> (BundledFile, Entry) {
    let file = BundledFile { path: path.to_owned(), size_bytes: bytes.len() as u64, sha256: sha256(&bytes) };
    (file, Entry { time_s: None, from: Source::Text(bytes) })
}

fn file(path: String, from: PathBuf, time_s: u64) -> Result<(BundledFile, Entry)> {
    let (size_bytes, sha256) = checksum(&from).map_err(run_folder::Error::io(&from, "cannot read"))?;
    Ok((BundledFile { path, size_bytes, sha256 }, Entry { time_s: Some(time_s), from: Source::File(from) }))
}

fn append_entry(
    archive: &mut Builder<impl Write>,
    from: &Source,
    listed: &BundledFile,
    time_s: u64,
    to: &Path,
) -> Result<()> {
    let (path, size_bytes) = (&listed.path, listed.size_bytes);
    match from {
        Source::Text(text) => append(archive, path, time_s, size_bytes, text.as_slice()).map_err(Error::output(to)),
        Source::File(from) => {
            let file = File::open(from).map_err(run_folder::Error::io(from, "cannot read"))?;
            let mut read = Hashed::new(file.take(size_bytes));
            append(archive, path, time_s, size_bytes, &mut read).map_err(Error::output(to))?;
            if read.bytes == size_bytes && hex(read.digest) == listed.sha256 {
                return Ok(());
            }
            Err(Error::unreadable(from)("the file changed while it was being added to the bundle"))
        }
    }
}

fn append(
    archive: &mut Builder<impl Write>,
    path: &str,
    time_s: u64,
    size_bytes: u64,
    from: impl Read,
) -> io::Result<()> {
    let mut header = Header::new_ustar();
    header.set_path(in_archive(path))?;
    header.set_entry_type(EntryType::Regular);
    header.set_size(size_bytes);
    header.set_mtime(time_s);
    header.set_mode(0o644);
    header.set_uid(0);
    header.set_gid(0);
    header.set_cksum();
    archive.append(&header, io::BufReader::with_capacity(BUFFER_BYTES, from))
}

/// A reader or writer that computes the checksum of the bytes that pass.
pub(super) struct Hashed<T> {
    inner: T,
    pub(super) digest: Sha256,
    bytes: u64,
}

impl<T> Hashed<T> {
    pub(super) fn new(inner: T) -> Self {
        Self { inner, digest: Sha256::new(), bytes: 0 }
    }

    fn add(&mut self, bytes: &[u8]) {
        self.digest.update(bytes);
        self.bytes += bytes.len() as u64;
    }
}

impl<W: Write> Write for Hashed<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = self.inner.write(bytes)?;
        self.add(&bytes[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<R: Read> Read for Hashed<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.add(&buffer[..count]);
        Ok(count)
    }
}
