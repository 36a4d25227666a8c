//! Keeps the members' logs and metrics pages as they are, for `--keep-raw`.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use recorder_system::lock;

/// A folder with files that are named after members. Clones share it.
#[derive(Debug, Clone)]
pub struct MemberFiles {
    folder: PathBuf,
    problems: Arc<Mutex<BTreeSet<String>>>,
}

impl MemberFiles {
    /// Uses a folder, which is created with the first file.
    pub fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), problems: Arc::default() }
    }

    /// Appends to a member's file. An error is kept for [`Self::problems`].
    pub fn append(&self, member: &str, extension: &str, bytes: &[u8]) {
        // Members choose their names.
        let name = member.replace(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c), "_");
        let path = self.folder.join(format!("{name}.{extension}"));
        if let Err(error) = self.write(&path, bytes) {
            lock(&self.problems).insert(format!("{} is incomplete: {error}", path.display()));
        }
    }

    fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        std::fs::create_dir_all(&self.folder)?;
        OpenOptions::new().create(true).append(true).open(path)?.write_all(bytes)
    }

    /// Returns what could not be written, in sentences.
    pub fn problems(&self) -> Vec<String> {
        lock(&self.problems).iter().cloned().collect()
    }
}
