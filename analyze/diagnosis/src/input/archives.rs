//! Decompresses files and walks through archives, without writing to disk.

use std::fs::File;
use std::io::{self, Cursor, Read, Seek};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::read::MultiGzDecoder;
use liblzma::read::XzDecoder;
use liblzma::stream::{CONCATENATED, Stream};
use tar::EntryType;
use zip::ZipArchive;

use super::collected::Input;
use super::file::{FileSummary, ReadError, STDIN};
use super::{documents, text};
use crate::error::Error;
use crate::words::printable;

/// Bytes by which a format is recognized.
const HEAD_BYTES: u64 = 4096;
/// Each compression and each archive is a layer: a `.log.gz` in a `.tar.xz` in a `.zip` has four.
const LAYERS_MAX: usize = 6;
const FILES_MAX: usize = 200_000;
/// Limit on what all archives and compressed files unpack to.
const UNPACKED_BYTES_MAX: u64 = 32 << 30;
/// Limit on xz's window, and on a zip archive in a stream, whose index is at its end.
const MEMORY_BYTES_MAX: u64 = 128 << 20;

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
        let mut file = File::open(path).map_err(|error| ReadError::File(format!("cannot be opened: {error}")))?;
        let head = read_head(&mut file)?;
        if head.starts_with(b"PK\x03\x04") && file.rewind().is_ok() {
            return self.read_zip(file, 1);
        }
        self.read_stream(&mut head.chain(file), 0)
    }

    fn read_stream(&mut self, reader: &mut dyn Read, layers: usize) -> Result<(), ReadError> {
        if layers > LAYERS_MAX {
            return Err(ReadError::File(format!(
                "has more than {LAYERS_MAX} layers of archives or compression; unpack it first"
            )));
        }
        let head = read_head(reader)?;
        let mut reader = head.chain(reader);
        let mut decoder: Box<dyn Read> = match head[..] {
            [0x1f, 0x8b, ..] => Box::new(MultiGzDecoder::new(reader)),
            // The files of pzstd begin with a frame that is skipped.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Box::new(zstd::Decoder::new(reader)?),
            [0xfd, b'7', b'z', b'X', b'Z', ..] => {
                let stream = Stream::new_stream_decoder(MEMORY_BYTES_MAX, CONCATENATED).map_err(io::Error::from)?;
                Box::new(XzDecoder::new_stream(reader, stream))
            }
            // Windows saves text with a byte order mark, and PowerShell as UTF-16.
            [0xef, 0xbb, 0xbf, ..] | [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => {
                Box::new(DecodeReaderBytesBuilder::new().build(reader))
            }
            [b'B', b'Z', b'h', _, b'1', b'A', ..] => {
                return Err(ReadError::File("is compressed with bzip2; unpack it first".into()));
            }
            [b'P', b'K', 3, 4, ..] => return self.read_zip(buffer_zip(reader)?, layers + 1),
            _ if head.get(257..262) == Some(b"ustar") => return self.read_tar(&mut reader, layers + 1),
            _ => return self.read_content(&head, &mut reader, layers > 0),
        };
        let head = read_head(&mut decoder)
            .map_err(|error| ReadError::File(format!("cannot be decompressed ({error}); unpack it first")))?;
        self.read_stream(&mut head.chain(decoder), layers + 1)
    }

    fn read_content(&mut self, head: &[u8], reader: &mut dyn Read, is_packed: bool) -> Result<(), ReadError> {
        let mut limited = reader.take(if is_packed { self.remaining_bytes } else { u64::MAX });
        let result = match documents::Kind::recognize(&String::from_utf8_lossy(head)) {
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
        for entry in tar::Archive::new(reader).entries()? {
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
        Ok(())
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

fn read_head(reader: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    // After a damaged beginning, the error occurs again when the rest is read.
    match reader.take(HEAD_BYTES).read_to_end(&mut head) {
        Err(error) if head.is_empty() => Err(error),
        _ => Ok(head),
    }
}
