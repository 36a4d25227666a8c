//! The versions of etcd that the recorder supports.

use run_folder::known_faults::version_numbers;

use crate::error::{Error, Result};

/// Earlier versions lack flags that every member gets, such as `--logger`, and values in their status that runs record.
const OLDEST: [u32; 3] = [3, 4, 0];

/// Whether the recorder works with this version. One that cannot be parsed is tried.
pub fn is_supported(version: &str) -> bool {
    version_numbers(version).is_none_or(|version| version >= OLDEST)
}

/// Refuses an old version. `subject` is the program, image or member that has it.
pub fn check(subject: impl std::fmt::Display, version: &str) -> Result<()> {
    if is_supported(version) {
        return Ok(());
    }
    let [major, minor, _] = OLDEST;
    Err(Error::environment(format!("{subject} is etcd {version}, but {major}.{minor} or later is required")))
}

/// Explains etcd's refusal of its flags if that shows its age. An image does not tell its version in advance.
pub fn explain_refusal(reason: &str) -> Option<String> {
    let [major, minor, _] = OLDEST;
    reason
        .ends_with("not defined: -logger")
        .then(|| format!("its etcd is too old, since {major}.{minor} or later is required"))
}

/// As [`check`], for a member that is running.
pub fn check_member(name: &str, version: &str) -> Result<()> {
    check(name, version).map_err(|error| error.hint("upgrade the cluster, or use --cluster sandbox with a newer etcd"))
}
