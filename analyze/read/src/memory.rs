//! Remembers results of runs, so that a notebook's next table does not compute them again.
//!
//! The limit is for the whole process, and the oldest results go first. A result is used only while its runs have the
//! same manifests, which include the checksums of their tables, and their files the same sizes and times.

use std::any::Any;
use std::ffi::OsString;
use std::fmt::Debug;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::SystemTime;

use polars::prelude::PlIndexMap;

use crate::Result;
use crate::load::Run;

/// docs/python.md states it.
const BYTES_MAX: usize = 256_000_000;
/// What an entry takes for each of its runs.
const RUN_BYTES: usize = 20_000;

static MEMORY: OnceLock<Mutex<Memory>> = OnceLock::new();

/// Starts to remember. A command computes each result once, and so does without.
pub fn enable() {
    MEMORY.get_or_init(Mutex::default);
}

/// Returns the result of `compute`, which depends only on the runs and on `options`. `bytes` estimates its size.
pub fn remember<T: Clone + Send + Sync + 'static>(
    runs: &[&Run],
    options: &dyn Debug,
    bytes: fn(&T) -> usize,
    compute: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let Some(memory) = MEMORY.get() else { return compute() };
    let Ok(sources) = runs.iter().map(|run| Source::read(run)).collect::<io::Result<Vec<_>>>() else {
        return compute();
    };
    let key = (runs.iter().map(|run| run.folder.dir().to_owned()).collect(), format!("{options:?}"));
    let known = memory.lock().unwrap_or_else(PoisonError::into_inner).get(&key, &sources);
    if let Some(value) = known.as_deref().and_then(|value| value.downcast_ref::<T>()) {
        return Ok(value.clone());
    }
    let value = compute()?;
    let entry = Entry { bytes: bytes(&value) + RUN_BYTES * runs.len(), value: Arc::new(value.clone()), sources };
    memory.lock().unwrap_or_else(PoisonError::into_inner).insert(key, entry);
    Ok(value)
}

/// The folders of the runs, and the options.
type Key = (Vec<PathBuf>, String);

#[derive(Default)]
struct Memory {
    entries: PlIndexMap<Key, Entry>,
    bytes: usize,
}

struct Entry {
    value: Arc<dyn Any + Send + Sync>,
    bytes: usize,
    sources: Vec<Source>,
}

impl Memory {
    fn get(&self, key: &Key, sources: &[Source]) -> Option<Arc<dyn Any + Send + Sync>> {
        self.entries.get(key).filter(|entry| entry.sources == sources).map(|entry| Arc::clone(&entry.value))
    }

    fn insert(&mut self, key: Key, entry: Entry) {
        self.bytes -= self.entries.shift_remove(&key).map_or(0, |outdated| outdated.bytes);
        if entry.bytes > BYTES_MAX {
            return;
        }
        self.bytes += entry.bytes;
        self.entries.insert(key, entry);
        while self.bytes > BYTES_MAX
            && let Some((_, oldest)) = self.entries.shift_remove_index(0)
        {
            self.bytes -= oldest.bytes;
        }
    }
}

/// A run as it was opened, with the name, the size and the time of the last change of each file.
#[derive(PartialEq)]
struct Source {
    run: Run,
    files: Vec<(OsString, u64, SystemTime)>,
}

impl Source {
    fn read(run: &Run) -> io::Result<Self> {
        let mut files = Vec::new();
        for entry in std::fs::read_dir(run.folder.dir())? {
            let entry = entry?;
            let metadata = std::fs::metadata(entry.path())?;
            files.push((entry.file_name(), metadata.len(), metadata.modified()?));
        }
        Ok(Self { run: run.clone(), files })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_results_make_room() {
        let key = |name: &str| (Vec::new(), name.to_owned());
        let mut memory = Memory::default();
        for (name, percent) in [("a", 40), ("b", 40), ("b", 50), ("too large", 101), ("c", 40)] {
            let entry = Entry { value: Arc::new(()), bytes: BYTES_MAX / 100 * percent, sources: Vec::new() };
            memory.insert(key(name), entry);
        }
        let is_kept = ["a", "b", "too large", "c"].map(|name| memory.get(&key(name), &[]).is_some());
        assert_eq!(is_kept, [false, true, false, true]);
        assert_eq!(memory.bytes, BYTES_MAX / 100 * 90);
    }
}
