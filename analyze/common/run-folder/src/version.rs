//! The version and the commit of the running program.

use std::sync::{LazyLock, OnceLock};

/// The version of all of Laggard's packages.
pub const NUMBER: &str = env!("CARGO_PKG_VERSION");

static COMMIT: OnceLock<Option<&str>> = OnceLock::new();

/// Sets the commit. Each program calls this first, so that a new commit recompiles no library.
pub fn set_commit(commit: Option<&'static str>) {
    COMMIT.get_or_init(|| commit);
}

/// Returns the commit, if it is known.
pub fn commit() -> Option<String> {
    COMMIT.get()?.map(str::to_owned)
}

/// Describes the running program as [`describe`] does.
pub fn current() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| describe(NUMBER, commit().as_deref()));
    &TEXT
}

/// Describes a version, as in `0.2.0 (commit 54560f3d12)`.
pub fn describe(number: &str, commit: Option<&str>) -> String {
    commit.map_or(number.to_owned(), |commit| format!("{number} (commit {commit})"))
}
