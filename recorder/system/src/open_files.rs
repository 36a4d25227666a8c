//! The limit on this process's open files.

use nix::sys::resource::{Resource, getrlimit, setrlimit};

use super::error::{Error, Result};

/// Raises the soft limit to `needed` as far as the hard limit allows, and returns the new soft limit.
pub fn raise_limit(needed: u64) -> Result<u64> {
    let failed = |errno| Error::environment(format!("cannot raise the open file limit to {needed}: {errno}"));
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).map_err(failed)?;
    let raised = needed.min(hard).max(soft);
    if raised > soft {
        setrlimit(Resource::RLIMIT_NOFILE, raised, hard).map_err(failed)?;
    }
    Ok(raised)
}
