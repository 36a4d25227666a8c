//! Walks through archives, without writing to disk.

use std::fs::File;
use std::io::{self, Cursor, Read, Seek};
use std::path::Path;

use tar::EntryType;
use text_file::{Archive, Content, MEMORY_BYTES_MAX};
use zip::ZipArchive;

use super::collected::Input;
use super::file::{FileSummary, ReadError, STDIN};
use super::{documents, text};
use crate::error::Error;
use crate::words::printable;

const FILES_MAX: usize = 200_000;
/// Limit on what all archives and compressed files unpack to.
const UNPACKED_BYTES_MAX: u64 = 32 << 30;

pub(super) struct Unpacker<'a> {
    input: &'a mut Input,
    is_interrupted: &'a dyn Fn() -> bool,
    remaining_bytes: u64,
}

impl<'a> Unpacker<'a> {
    pub(super) fn new(input: &'a mut Input, is_interrupted: &'a dyn Fn() -> bool) -> Self {
        Self { input, is_interrupted, remaining_bytes: UNPACKED_BYTES_MAX }
    }

    /// Reads a file or standard input. `is_named` says whether the user named it, and not only its folder.
    pub(super) fn read_path(&mut self, path: &Path, is_named: bool) -> Result<(), Error> {
        let file = self.input.files.len();
        if path == Path::new(STDIN) {
            self.add_file("standard input", |this| this.read_stream(&mut io::stdin().lock(), 0))?;
        } else {
            self.add_file(&path.to_string_lossy(), |this| this.read_file(path))?;
        }
        let is_archive = self.input.files.len() > file + 1;
        let summary = &mut self.input.files[file];
        summary.is_named = is_named;
        if is_named && is_archive && !summary.has_used_entries {
            summary.problem.get_or_insert("is an archive without etcd logs or metrics".to_owned());
        }
        Ok(())
    }

    fn add_file(&mut self, path: &str, read: impl FnOnce(&mut Self) -> Result<(), ReadError>) -> Result<(), Error> {
        let file = self.input.files.len();
        if file == FILES_MAX {
            return Err(Error::TooLarge { path: printable(path), limit: "200,000 files" });
        }
        self.input.files.push(FileSummary { path: printable(path), ..FileSummary::default() });
        match read(self) {
            Ok(()) => {}
            Err(ReadError::File(problem)) => self.input.files[file].problem = Some(problem),
            Err(ReadError::Fatal(error)) => return Err(error),
        }
        let (summary, entries) = self.input.files[file..].split_first_mut().expect("it was just added");
        summary.has_used_entries = entries.iter().any(FileSummary::is_used);

        Ok(())
    }

    fn read_file(&mut self, path: &Path) -> Result<(), ReadError> {
        let file = File::open(path).map_err(|error| ReadError::File(format!("cannot be opened: {error}")))?;
        let content = Content::open(&file, 0)?;
        // The index of a zip archive is at its end, so only a stream must be held in memory.
        if content.archive() == Some(Archive::Zip) && content.layers == 0 && (&file).rewind().is_ok() {
            return self.read_zip(&file, 1);
        }
        self.read_content(content)
    }

    fn read_stream(&mut self, reader: &mut dyn Read, layers: usize) -> Result<(), ReadError> {
        self.read_content(Content::open(reader, layers)?)
    }

    fn read_content(&mut self, mut content: Content<'_>) -> Result<(), ReadError> {
        let layers = content.layers + 1;
        match content.archive() {
            Some(Archive::Zip) => self.read_zip(buffer_zip(content)?, layers),
            Some(Archive::Tar) => self.read_tar(&mut content, layers),
            None => self.read_text(content),
        }
    }

    fn read_text(&mut self, content: Content<'_>) -> Result<(), ReadError> {
        let kind = documents::Kind::recognize(&String::from_utf8_lossy(content.head()));
        let bytes_max = if content.layers > 0 { self.remaining_bytes } else { u64::MAX };
        let mut limited = content.take(bytes_max);
        let result = match kind {
            Some(kind) => documents::read(self.input, kind, &mut limited),
            None => text::read(self.input, &mut limited, self.is_interrupted),
        };
        self.remaining_bytes = self.remaining_bytes.min(limited.limit());
        self.check_size(0).and(result)
    }

    fn check_size(&mut self, bytes: u64) -> Result<(), ReadError> {
        if bytes < self.remaining_bytes {
            return Ok(());
        }
        Err(ReadError::Fatal(Error::TooLarge {
            path: self.input.summary().path.clone(),
            limit: "32 GiB when unpacked",
        }))
    }

    fn read_tar(&mut self, reader: &mut dyn Read, layers: usize) -> Result<(), ReadError> {
        let archive = self.input.summary().path.clone();
        for entry in tar::Archive::new(&mut *reader).entries()? {
            // The library's message may quote the content.
            let mut entry = entry.map_err(|_| damaged())?;
            self.check_size(entry.size())?;
            if matches!(entry.header().entry_type(), EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse)
            {
                let path =
                    format!("{archive}/{}", String::from_utf8_lossy(&entry.path_bytes()).trim_start_matches("./"));
                self.add_file(&path, |this| this.read_stream(&mut entry, layers)).map_err(ReadError::Fatal)?;
            }
        }
        // The checksum of a compressed archive follows its last entry.
        let rest_bytes = io::copy(&mut reader.take(self.remaining_bytes), &mut io::sink()).map_err(|_| damaged())?;
        self.check_size(rest_bytes)
    }

    fn read_zip(&mut self, reader: impl Read + Seek, layers: usize) -> Result<(), ReadError> {
        let archive = self.input.summary().path.clone();
        let mut zip = ZipArchive::new(reader).map_err(|_| damaged())?;
        self.check_size(zip.decompressed_size().unwrap_or(0).try_into().unwrap_or(u64::MAX))?;
        for index in 0..zip.len() {
            let name = zip.name_for_index(index).and_then(Result::ok).ok_or_else(damaged)?;
            let path = format!("{archive}/{name}");
            if !path.ends_with('/') {
                self.add_file(&path, |this| {
                    this.read_stream(&mut zip.by_index(index).map_err(io::Error::from)?, layers)
                })
                .map_err(ReadError::Fatal)?;
            }
        }
        Ok(())
    }
}

fn damaged() -> ReadError {
    ReadError::File("is damaged or cut off; copy it again".into())
}

fn buffer_zip(reader: impl Read) -> Result<Cursor<Vec<u8>>, ReadError> {
    let mut bytes = Vec::new();
    if reader.take(MEMORY_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > MEMORY_BYTES_MAX {
        return Err(ReadError::File(
            "is a nested or piped zip archive over 128 MiB; extract or save it, and pass its path".into(),
        ));
    }
    Ok(Cursor::new(bytes))
}
