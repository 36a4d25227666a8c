//! Writes results to standard output, and to files that are replaced atomically.
//!
//! Both programs and the Python module open every output as an [`OutputFile`], which makes the content match the
//! name, and protects the user's other files.

mod compression;
mod file_type;
mod naming;

use std::ffi::OsStr;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use compression::Compression;
pub use file_type::FileType;
pub use naming::{OutputFormat, OutputTypes};
use tempfile::NamedTempFile;

use crate::folder::is_recording_file;

/// Longest chain of symbolic links that is followed; operating systems allow fewer.
const LINKS_MAX: usize = 40;
/// Environment variable with the file to which steps of a GitHub job append their summaries.
const JOB_SUMMARY: &str = "GITHUB_STEP_SUMMARY";

/// Why an output cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Writing it would destroy data, or its name would mislead.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// It is not writable.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Why an output is refused. The message follows the output's path.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// It is another file of the same command.
    #[error("would overwrite an input or another output")]
    InUse,
    /// It is a file of a run, or a sweep's manifest.
    #[error("would change a recording")]
    Recording,
    /// Its extension is unknown, or stands for a type that the output cannot have.
    #[error("does not end in an extension that fits this output")]
    Name {
        /// Lists the accepted extensions.
        hint: String,
    },
    /// It exists, and is not of the output's type.
    #[error("would replace a file of another type with {0}")]
    OtherType(FileType),
}

impl Refusal {
    /// Returns the next step for the user.
    pub fn hint(&self) -> &str {
        match self {
            Self::InUse => "choose a different file name",
            Self::Recording => "choose a path outside the recording",
            Self::Name { hint } => hint,
            Self::OtherType(_) => "choose a different file name, or delete the file first",
        }
    }
}

/// A path that a result may be written to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutputFile {
    path: PathBuf,
    file_type: FileType,
    compression: Option<Compression>,
}

impl OutputFile {
    /// Checks that `path` is writable and named like one of `types`, and is not a file of a recording, an existing file of
    /// another type, or one of the command's inputs and other outputs, which are `in_use`. Call it before the work. It
    /// leaves no file behind.
    pub fn open(path: &Path, types: &OutputTypes, in_use: &[PathBuf]) -> Result<Self, OpenError> {
        let target = end_of_links(path);
        if target.is_dir() {
            return Err(io::Error::from(io::ErrorKind::IsADirectory).into());
        }
        let is_regular = is_replaceable(&target);
        // A run's file may itself be a link, as with git-annex.
        if is_regular && follow_links(path).any(|step| is_recording_file(&resolve_folder(&step))) {
            return Err(Refusal::Recording.into());
        }
        let is_job_summary = std::env::var_os(JOB_SUMMARY).is_some_and(|summary| is_same(summary.as_ref(), &target));
        let is_replaced = is_regular && !is_job_summary;
        if is_replaced && in_use.iter().any(|other| is_same(other, &target)) {
            return Err(Refusal::InUse.into());
        }
        let (file_type, compression) = types.select(path)?;
        if is_replaced && target.exists() && !file_type.matches(&target, compression)? {
            return Err(Refusal::OtherType(file_type).into());
        }
        if is_regular {
            check_writable(&target)?;
        }
        Ok(Self { path: path.to_owned(), file_type, compression })
    }

    /// The type that its content must have.
    pub fn file_type(&self) -> FileType {
        self.file_type
    }

    /// The path as the user gave it.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Writes the file atomically: after an error the old content is still there. Links are followed. Pipes, devices and
    /// open streams (`/dev/stdout`) are written to directly. The summary of a GitHub job is appended to, because several
    /// steps write it. The content is compressed if the name says so.
    pub fn write(&self, bytes: &[u8]) -> io::Result<()> {
        let compressed = self.compression.map(|compression| compression.compress(bytes)).transpose()?;
        let bytes = compressed.as_deref().unwrap_or(bytes);
        write_at(&end_of_links(&self.path), bytes, std::env::var_os(JOB_SUMMARY).as_deref())
    }
}

fn check_writable(target: &Path) -> io::Result<()> {
    match temporary_file_for(target) {
        Ok(_) => Ok(()),
        Err(error) if must_stay(target, &error) => OpenOptions::new().append(true).open(target).map(drop),
        Err(error) => Err(error),
    }
}

fn write_at(at: &Path, bytes: &[u8], job_summary: Option<&OsStr>) -> io::Result<()> {
    match stream(at) {
        // Uses the stream that is open already: opening the file behind it again would start at another offset.
        Some(1) => return to_stdout(bytes).map(drop),
        Some(2) => return io::stderr().lock().write_all(bytes),
        _ => {}
    }
    if !is_replaceable(at) {
        return OpenOptions::new().append(true).open(at)?.write_all(bytes);
    }
    if job_summary.is_some_and(|summary| is_same(Path::new(summary), at)) {
        return add(at, bytes);
    }
    match replace(at, bytes) {
        Err(error) if must_stay(at, &error) => fs::write(at, bytes),
        done => done,
    }
}

/// Writes to standard output. Returns `false` when the reader has closed it, as `head` does, which is no error.
pub fn to_stdout(bytes: &[u8]) -> io::Result<bool> {
    let mut out = io::stdout().lock();
    match out.write_all(bytes).and_then(|()| out.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(error),
    }
}

/// Resolves symbolic links in a path, whose target may not exist.
pub fn end_of_links(path: &Path) -> PathBuf {
    follow_links(path).last().expect("the chain begins with the path")
}

/// Returns a path, and the target of each symbolic link in the chain that it begins.
fn follow_links(path: &Path) -> impl Iterator<Item = PathBuf> {
    let chain = std::iter::successors(Some(path.to_owned()), |link| {
        // The link of a stream leads to the file behind it, which is not the stream.
        if stream(link).is_some() {
            return None;
        }
        Some(link.parent()?.join(fs::read_link(link).ok()?))
    });
    chain.take(LINKS_MAX)
}

/// Makes the folder of a path canonical. The file itself may be missing or a link.
fn resolve_folder(path: &Path) -> PathBuf {
    let folder = path.parent().and_then(|folder| Path::new(".").join(folder).canonicalize().ok());
    folder.zip(path.file_name()).map_or_else(|| path.to_owned(), |(folder, name)| folder.join(name))
}

/// Whether the path may be replaced by another file: it does not exist, or is a regular file.
pub fn is_replaceable(at: &Path) -> bool {
    stream(at).is_none() && at.metadata().map_or(true, |found| found.is_file())
}

/// Returns the number of the open stream of this process that a path names.
fn stream(at: &Path) -> Option<u32> {
    let folder = at.parent()?;
    let is_one = ["/dev/fd", "/proc/self/fd"].iter().any(|streams| folder == Path::new(streams));
    at.file_name()?.to_str()?.parse().ok().filter(|_| is_one)
}

/// Whether two paths lead to the same file, which may not exist yet.
fn is_same(one: &Path, other: &Path) -> bool {
    // The comparison opens both, which would block on a pipe.
    if one.is_file() && other.is_file() {
        return same_file::is_same_file(one, other).unwrap_or(false);
    }
    resolve_folder(&end_of_links(one)) == resolve_folder(&end_of_links(other))
}

/// Appends a paragraph to a text file.
fn add(at: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().create(true).append(true).open(at)?;
    let before = fs::read(at)?;
    let gap = match before.as_slice() {
        [] | [.., b'\n', b'\n'] => "",
        [.., b'\n'] => "\n",
        _ => "\n\n",
    };
    // One write, so that text that others append at the same time is not mixed with it.
    file.write_all(&[gap.as_bytes(), bytes].concat())
}

/// Replaces a file atomically, also with respect to power cuts. It keeps its permissions.
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut temporary = temporary_file_for(path)?;
    let file = temporary.as_file_mut();
    if let Ok(old) = path.metadata() {
        file.set_permissions(old.permissions())?;
    }
    file.write_all(bytes)?;
    file.sync_all()?;
    temporary.persist(path)?;
    Ok(())
}

/// Whether the file must be written in place, because its folder is not writable. That would also change its hard links,
/// which may be files of a run, so it must have none.
fn must_stay(at: &Path, error: &io::Error) -> bool {
    let Ok(metadata) = at.metadata() else { return false };
    #[cfg(unix)]
    if std::os::unix::fs::MetadataExt::nlink(&metadata) > 1 {
        return false;
    }
    error.kind() == io::ErrorKind::PermissionDenied && metadata.is_file()
}

/// Creates a temporary file in the same folder, with the permissions of an ordinary new file.
fn temporary_file_for(path: &Path) -> io::Result<NamedTempFile> {
    let folder = path.parent().ok_or(io::ErrorKind::InvalidFilename)?;
    tempfile::Builder::new().suffix(".new").make_in(folder, |path| File::create_new(path))
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};
    use std::process::Command;

    use super::*;

    fn check(path: &Path) -> Result<OutputFile, OpenError> {
        OutputFile::open(path, &OutputTypes::given(FileType::Text), &[])
    }

    fn write(path: &Path, bytes: &[u8]) -> Result<(), OpenError> {
        Ok(check(path)?.write(bytes)?)
    }

    fn refusal(path: &Path, in_use: &[PathBuf]) -> Option<Refusal> {
        match OutputFile::open(path, &OutputTypes::given(FileType::Text), in_use) {
            Ok(_) => None,
            Err(OpenError::Refused(refusal)) => Some(refusal),
            Err(error) => panic!("{}: {error}", path.display()),
        }
    }

    #[test]
    fn refuses_files_in_use_under_any_name() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        fs::create_dir(path("sub")).unwrap();
        fs::write(path("input"), "text").unwrap();
        fs::hard_link(path("input"), path("hard")).unwrap();
        symlink("input", path("soft")).unwrap();
        symlink("planned", path("dangling")).unwrap();
        let in_use = [path("input"), path("planned")];
        for name in ["input", "hard", "soft", "sub/../input", "planned", "dangling", "sub/../planned"] {
            assert_eq!(refusal(&path(name), &in_use), Some(Refusal::InUse), "{name}");
            assert_eq!(refusal(&path(name), &[path("other")]), None, "{name}");
        }
    }

    #[test]
    fn refuses_files_of_recordings() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        let recorded = [
            "run/manifest.json",
            "run/faults.parquet",
            "run/summary.txt",
            "run/operations.journal",
            "run/raw/etcd0/log",
            "run/app/server.log",
            "older/latency.log",
            "older/metadata.txt",
            "sweeps/20270115_080000_loss.json",
        ];
        let unrelated = ["run/notes.txt", "site/summary.txt", "site/app/notes.txt", "stored"];
        for name in recorded.iter().chain(&unrelated) {
            fs::create_dir_all(path(name).parent().unwrap()).unwrap();
            fs::write(path(name), "text").unwrap();
        }
        fs::write(path("site/manifest.json"), "{}").unwrap();
        OutputFile::open(&path("site/manifest.json"), &OutputTypes::given(FileType::Json), &[]).unwrap();
        symlink("run", path("folder_link")).unwrap();
        symlink("../stored", path("run/throughput.csv")).unwrap();
        symlink("run/throughput.csv", path("file_link")).unwrap();
        let indirect = ["run/app.parquet", "folder_link/summary.txt", "run/throughput.csv", "file_link"];
        for name in recorded.iter().chain(&indirect) {
            assert_eq!(refusal(&path(name), &[]), Some(Refusal::Recording), "{name}");
        }
        for name in unrelated {
            assert_eq!(refusal(&path(name), &[]), None, "{name}");
        }
    }

    #[test]
    fn hard_links_keep_their_content() {
        let dir = tempfile::tempdir().unwrap();
        let original = dir.path().join("original");
        let link = dir.path().join("link");
        fs::write(&original, "old").unwrap();
        assert!(must_stay(&original, &io::ErrorKind::PermissionDenied.into()));
        fs::hard_link(&original, &link).unwrap();
        assert!(!must_stay(&link, &io::ErrorKind::PermissionDenied.into()));
        write(&link, b"new").unwrap();
        assert_eq!(fs::read_to_string(original).unwrap(), "old");
    }

    #[test]
    fn links_and_pipes_stay_and_are_written_through() {
        let place = tempfile::tempdir().unwrap();
        let at = |name: &str| place.path().join(name);
        fs::write(at("target"), "old").unwrap();
        fs::set_permissions(at("target"), fs::Permissions::from_mode(0o600)).unwrap();
        symlink("target", at("link")).unwrap();
        symlink("link", at("link_to_link")).unwrap();
        symlink("new", at("link_to_nothing")).unwrap();
        write(&at("link_to_link"), b"new").unwrap();
        write(&at("link_to_nothing"), b"new").unwrap();
        assert!(["link", "link_to_link", "link_to_nothing"].iter().all(|link| at(link).is_symlink()));
        assert_eq!([at("target"), at("new")].map(|file| fs::read_to_string(file).unwrap()), ["new", "new"]);
        assert_eq!(at("target").metadata().unwrap().permissions().mode() & 0o777, 0o600);

        assert!(Command::new("mkfifo").arg(at("pipe")).status().unwrap().success());
        let pipe = at("pipe");
        let reader = std::thread::spawn(move || fs::read_to_string(pipe));
        check(&at("pipe")).unwrap();
        write(&at("pipe"), b"through").unwrap();
        assert_eq!(reader.join().unwrap().unwrap(), "through");
        assert!(!is_replaceable(Path::new("/dev/null")) && !is_replaceable(Path::new("/dev/fd/1")));
        write(Path::new("/dev/null"), b"gone").unwrap();
        assert_eq!(end_of_links(Path::new("/dev/stdout")), Path::new("/proc/self/fd/1"));
        assert_eq!(fs::read_dir(place.path()).unwrap().count(), 6, "nothing else is left");
    }

    #[test]
    fn a_job_summary_is_added_to() {
        let place = tempfile::tempdir().unwrap();
        let summary = place.path().join("summary.md");
        let write = |text: &str| write_at(&summary, text.as_bytes(), Some(summary.as_os_str())).unwrap();
        fs::write(&summary, "# Built").unwrap();
        write("| a |\n");
        write("| b |\n");
        assert_eq!(fs::read_to_string(&summary).unwrap(), "# Built\n\n| a |\n\n| b |\n");
        let other = place.path().join("other.md");
        write_at(&other, b"1", Some(summary.as_os_str())).unwrap();
        write_at(&other, b"2", Some(summary.as_os_str())).unwrap();
        assert_eq!(fs::read_to_string(&other).unwrap(), "2");
    }

    #[test]
    fn what_cannot_be_written_is_found_out_without_harm() {
        let place = tempfile::tempdir().unwrap();
        for file in [place.path().join("none/file"), place.path().to_owned()] {
            assert!(check(&file).is_err() && write(&file, b"x").is_err(), "{}", file.display());
        }
        let old = place.path().join("old");
        fs::write(&old, "old").unwrap();
        check(&old).unwrap();
        assert_eq!(fs::read_to_string(&old).unwrap(), "old");
        assert_eq!(fs::read_dir(place.path()).unwrap().count(), 1);
    }
}
