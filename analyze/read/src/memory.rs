//! Remembers results of runs, so that a notebook's next table does not compute them again.
//!
//! The limit is for the whole process, and the oldest results go first. A result is used only while its runs have the
//! same manifests, and their tables the same checksums.

use std::any::Any;
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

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
    let sources = runs.iter().copied().map(with_checksums).collect::<Result<Vec<_>>>()?;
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
    sources: Vec<Run>,
}

impl Memory {
    fn get(&self, key: &Key, sources: &[Run]) -> Option<Arc<dyn Any + Send + Sync>> {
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

/// Returns a copy with the checksums that its tables have now, which older recordings lack.
fn with_checksums(run: &Run) -> Result<Run> {
    let mut copy = run.clone();
    copy.listed.manifest.update_checksums(&run.folder)?;
    Ok(copy)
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
