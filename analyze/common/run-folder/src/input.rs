//! Reads text files up to a size limit.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// Reads a UTF-8 file, pipe or device. More than `limit_mib` MiB is an error of kind [`ErrorKind::FileTooLarge`].
pub fn read_text(path: &Path, limit_mib: u64) -> io::Result<String> {
    let limit = limit_mib << 20;
    let file = File::open(path)?;
    // Pipes and devices report no size, so the read is limited too.
    if file.metadata()?.len() <= limit {
        let mut bytes = Vec::new();
        if file.take(limit + 1).read_to_end(&mut bytes)? as u64 <= limit {
            // Editors on Windows add it.
            if bytes.starts_with(BYTE_ORDER_MARK) {
                bytes.drain(..BYTE_ORDER_MARK.len());
            }
            return String::from_utf8(bytes).map_err(|error| io::Error::new(ErrorKind::InvalidData, error));
        }
    }
    Err(io::Error::new(ErrorKind::FileTooLarge, format!("the file exceeds the size limit of {limit_mib} MiB")))
}
