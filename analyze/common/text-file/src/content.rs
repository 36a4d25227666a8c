//! Decompresses a stream and converts it to UTF-8.

use std::io::{self, Cursor, Read};

use encoding_rs::{Encoding, UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::read::MultiGzDecoder;
use liblzma::read::XzDecoder;
use liblzma::stream::{CONCATENATED, Stream};

/// Bytes by which a format is recognized.
const HEAD_BYTES: u64 = 4096;
/// Each compression and each archive is a layer: a `.log.gz` in a `.tar.xz` in a `.zip` has four.
const LAYERS_MAX: usize = 6;
/// Limit on the memory for unpacking one layer.
pub const MEMORY_BYTES_MAX: u64 = 128 << 20;

/// Why a stream cannot be read. Each message continues a sentence that begins with the file's name.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Reading failed.
    #[error("cannot be read: {0}")]
    Read(#[from] io::Error),
    /// Its compressed data is damaged, or needs too much memory.
    #[error("cannot be decompressed ({0}); unpack it first")]
    Decompress(io::Error),
    /// It has a compression for which there is no decoder here.
    #[error("is compressed with {0}; unpack it first")]
    Unsupported(&'static str),
    /// It is nested too deeply.
    #[error("has more than {LAYERS_MAX} layers of archives or compression; unpack it first")]
    TooManyLayers,
}

/// A format that holds several files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Archive {
    /// Spreadsheets have this format too.
    Zip,
    /// A tar archive.
    Tar,
}

/// What a stream holds below its compression: an archive, or else text in UTF-8.
pub struct Content<'a> {
    reader: io::Chain<Cursor<Vec<u8>>, Box<dyn Read + 'a>>,
    /// How many archives, compressions and encodings were around it.
    pub layers: usize,
}

impl<'a> Content<'a> {
    /// Opens a stream that lies below so many `layers`.
    pub fn open(reader: impl Read + 'a, layers: usize) -> Result<Self, Error> {
        let mut content = Self::peek(Box::new(reader), layers)?;
        while content.layers <= LAYERS_MAX {
            let layers = content.layers + 1;
            let decoder: Box<dyn Read> = match *content.head() {
                _ if content.archive().is_some() => return Ok(content),
                [0x1f, 0x8b, ..] => Box::new(MultiGzDecoder::new(content)),
                // The files of pzstd begin with a frame that is skipped.
                [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => {
                    Box::new(zstd::Decoder::new(content)?)
                }
                [0xfd, b'7', b'z', b'X', b'Z', ..] => {
                    let stream = Stream::new_stream_decoder(MEMORY_BYTES_MAX, CONCATENATED).map_err(io::Error::from)?;
                    Box::new(XzDecoder::new_stream(content, stream))
                }
                [b'B', b'Z', b'h', _, b'1', b'A', ..] => return Err(Error::Unsupported("bzip2")),
                [b'7', b'z', 0xbc, 0xaf, ..] => return Err(Error::Unsupported("7-Zip")),
                _ => match encoding(content.head()) {
                    Some(encoding) => Box::new(DecodeReaderBytesBuilder::new().encoding(Some(encoding)).build(content)),
                    None => return Ok(content),
                },
            };
            content = Self::peek(decoder, layers).map_err(Error::Decompress)?;
        }
        Err(Error::TooManyLayers)
    }

    fn peek(mut reader: Box<dyn Read + 'a>, layers: usize) -> io::Result<Self> {
        let mut head = Vec::new();
        let rest = match reader.by_ref().take(HEAD_BYTES).read_to_end(&mut head) {
            Ok(_) => reader,
            Err(error) if head.is_empty() => return Err(error),
            // A decoder need not repeat its error.
            Err(error) => Box::new(FailedRead(error)),
        };
        Ok(Self { reader: Cursor::new(head).chain(rest), layers })
    }

    /// Returns its first few kilobytes.
    pub fn head(&self) -> &[u8] {
        self.reader.get_ref().0.get_ref()
    }

    /// Returns which archive it is, if any.
    pub fn archive(&self) -> Option<Archive> {
        if self.head().starts_with(b"PK\x03\x04") {
            return Some(Archive::Zip);
        }
        (self.head().get(257..262) == Some(b"ustar")).then_some(Archive::Tar)
    }
}

impl Read for Content<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reader.read(buffer)
    }
}

/// The rest of a stream after an error.
struct FailedRead(io::Error);

impl Read for FailedRead {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::new(self.0.kind(), self.0.to_string()))
    }
}

/// Returns the encoding of text that must be converted. In UTF-16 without a byte order mark, every second byte of ASCII is 0.
fn encoding(head: &[u8]) -> Option<&'static Encoding> {
    match head {
        [1..=u8::MAX, 0, 1..=u8::MAX, 0, ..] => Some(UTF_16LE),
        [0, 1..=u8::MAX, 0, 1..=u8::MAX, ..] => Some(UTF_16BE),
        _ => Encoding::for_bom(head).map(|(encoding, _)| encoding),
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::GzEncoder;

    use super::*;

    #[test]
    fn wrong_checksum_is_reported_wherever_its_member_ends() {
        for length in [1, 100, 4095, 4096, 4097, 20_000] {
            let mut file = Vec::new();
            GzEncoder::new(&*vec![b'a'; length], Compression::fast()).read_to_end(&mut file).unwrap();
            let checksum = file.len() - 6;
            file.extend_from_within(..);
            file[checksum] ^= 1;
            let problem = io::read_to_string(Content::open(&*file, 0).unwrap()).unwrap_err().to_string();
            assert!(problem.contains("checksum"), "{length}: {problem}");
        }
    }

    #[test]
    fn text_is_the_same_however_it_is_saved() {
        const TEXT: &str = "a,1\né,2";
        for mark in ["", "\u{feff}"] {
            let marked = format!("{mark}{TEXT}");
            let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for bytes in [marked.as_bytes(), &little, &big] {
                let files: [Box<dyn Read>; 3] = [
                    Box::new(bytes),
                    Box::new(GzEncoder::new(bytes, Compression::fast())),
                    Box::new(zstd::stream::read::Encoder::new(bytes, 1).unwrap()),
                ];
                for file in files {
                    assert_eq!(io::read_to_string(Content::open(file, 0).unwrap()).unwrap(), TEXT, "{bytes:?}");
                }
            }
        }
    }
}
