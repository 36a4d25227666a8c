//! Remembers the messages of a series, whose runs are recorded by separate processes.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;

use nix::sys::memfd::{MFdFlags, memfd_create};

/// An in-memory file that forked children share. Each message ends with a zero byte.
static MESSAGES: OnceLock<File> = OnceLock::new();

/// Begins to remember the messages of this process and its future children.
pub(crate) fn enable() -> io::Result<()> {
    let file = memfd_create("messages", MFdFlags::MFD_CLOEXEC)?;
    MESSAGES.get_or_init(|| file.into());
    Ok(())
}

/// Adds a message, and returns whether it is new. In doubt it is, since a repetition does less harm than a loss.
pub(crate) fn insert(message: &str) -> bool {
    MESSAGES.get().is_none_or(|file| insert_into(file, message).unwrap_or(true))
}

fn insert_into(mut file: &File, message: &str) -> io::Result<bool> {
    let mut known = vec![0; file.metadata()?.len() as usize];
    file.read_exact_at(&mut known, 0)?;
    let is_new = known.split(|byte| *byte == 0).all(|earlier| earlier != message.as_bytes());
    if is_new {
        file.write_all(format!("{message}\0").as_bytes())?;
    }
    Ok(is_new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_is_new_only_once_among_the_handles_of_a_file() {
        let parent = tempfile::tempfile().unwrap();
        let child = parent.try_clone().unwrap();
        let messages = [(&child, "disk is slow"), (&parent, "disk is slow"), (&parent, "disk"), (&child, "disk")];
        assert_eq!(messages.map(|(file, message)| insert_into(file, message).unwrap()), [true, false, true, false]);
    }
}
