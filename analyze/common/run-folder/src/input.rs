//! Reads text files up to a size limit.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

/// Reads a file, pipe or device in UTF-8, or in UTF-16 with a byte order mark. More than `limit_mib` MiB is an error of kind [`ErrorKind::FileTooLarge`].
pub fn read_text(path: &Path, limit_mib: u64) -> io::Result<String> {
    let limit = limit_mib << 20;
    let file = File::open(path)?;
    // Pipes and devices report no size, so the read is limited too.
    if file.metadata()?.len() <= limit {
        let mut bytes = Vec::new();
        if file.take(limit + 1).read_to_end(&mut bytes)? as u64 <= limit {
            return decode(&bytes);
        }
    }
    Err(io::Error::new(ErrorKind::FileTooLarge, format!("the file exceeds the size limit of {limit_mib} MiB")))
}

fn decode(bytes: &[u8]) -> io::Result<String> {
    let (text, _, has_errors) = encoding_rs::UTF_8.decode(bytes);
    if !has_errors {
        return Ok(text.into_owned());
    }
    let line = text.chars().take_while(|c| *c != char::REPLACEMENT_CHARACTER).filter(|c| *c == '\n').count() + 1;
    let problem =
        format!("line {line} is in another encoding than UTF-8, such as Windows-1252; save the file as UTF-8");
    Err(io::Error::new(ErrorKind::InvalidData, problem))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unicode_is_read_and_other_encodings_are_named() {
        const MARKED: &str = "\u{feff}a = 1\n# für";
        let little: Vec<u8> = MARKED.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = MARKED.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [MARKED.as_bytes(), &little, &big] {
            assert_eq!(decode(bytes).unwrap(), "a = 1\n# für");
        }
        let problem = decode(b"a = 1\n# f\xfcr").unwrap_err().to_string();
        assert!(problem.starts_with("line 2 ") && problem.ends_with("save the file as UTF-8"), "{problem}");
    }
}
