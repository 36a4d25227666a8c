//! Names bundles in messages by the paths that the user gave, instead of their temporary folders.

use std::path::Path;
use std::sync::{PoisonError, RwLock};

/// Temporary folders, each with its bundle.
static GIVEN: RwLock<Vec<[String; 2]>> = RwLock::new(Vec::new());

pub(crate) fn remember(folder: &Path, bundle: &Path) {
    let paths = [folder, bundle].map(|path| path.display().to_string());
    GIVEN.write().unwrap_or_else(PoisonError::into_inner).push(paths);
}

pub(crate) fn restore(message: String) -> String {
    let given = GIVEN.read().unwrap_or_else(PoisonError::into_inner);
    given.iter().fold(message, |message, [folder, bundle]| message.replace(folder, bundle))
}
