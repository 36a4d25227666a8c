//! Identifies file systems, and those that distort etcd's write latency.

use std::path::Path;

use nix::sys::statfs::statfs;
use nix::sys::statvfs::statvfs;
use procfs::process::Process;
use run_folder::shared_folder;

const OVERLAY: u32 = 0x794c_7630;
/// An overlay that ignores fsync, as `podman run --rm` mounts it.
const VOLATILE_OVERLAY: &str = "volatile overlay";
/// Names by the magic numbers of `statfs`.
const LOCAL: [(u32, &str); 5] =
    [(0xef53, "ext4"), (0x5846_5342, "xfs"), (0x9123_683e, "btrfs"), (0x0102_1994, "tmpfs"), (OVERLAY, "overlay")];
const NETWORK: [(u32, &str); 11] = [
    (0x6969, "nfs"),
    (0xff53_4d42, "cifs"),
    (0xfe53_4d42, "smb2"),
    (0x0bd0_0bd0, "lustre"),
    (0x4750_4653, "gpfs"),
    (0x00c3_6400, "ceph"),
    (0x1983_0326, "beegfs"),
    (0xaad7_aaea, "panfs"),
    (0x5346_414f, "afs"),
    (0x6b41_4653, "afs"),
    (0x0102_1997, "9p"),
];

/// Returns the type of the file system that contains `path`, as in `ext4`; its magic number if the name is unknown, and
/// nothing if the path cannot be reached.
pub fn name(path: &Path) -> String {
    let Ok(stat) = statfs(path) else { return String::new() };
    let magic = stat.filesystem_type().0 as u32;
    if magic == OVERLAY && is_volatile(path) {
        return VOLATILE_OVERLAY.to_owned();
    }
    let known = LOCAL.iter().chain(&NETWORK).chain(&shared_folder::FILE_SYSTEMS).find(|(known, _)| *known == magic);
    known.map_or_else(|| format!("{magic:#x}"), |(_, name)| (*name).to_owned())
}

fn is_volatile(path: &Path) -> bool {
    let Ok(path) = path.canonicalize() else { return false };
    let mounts = Process::myself().and_then(|process| process.mountinfo()).into_iter().flatten();
    let enclosing = mounts.filter(|mount| path.starts_with(&mount.mount_point));
    enclosing.max_by_key(|mount| mount.mount_point.as_os_str().len()).is_some_and(|mount| {
        let options = mount.super_options;
        options.contains_key("volatile") || options.get("fsync").is_some_and(|mode| mode.as_deref() == Some("volatile"))
    })
}

/// Like [`name`], for a path that need not exist yet.
pub fn name_at(path: &Path) -> String {
    let path = std::path::absolute(path).unwrap_or_default();
    path.ancestors().find(|folder| folder.exists()).map(name).unwrap_or_default()
}

/// Describes the file system of a path, which need not exist yet, if it is unfit for members' data.
pub fn describe_unfit_at(path: &Path) -> Option<String> {
    describe_unfit(&name_at(path))
}

/// Returns the space that is available at a path, which need not exist yet; `None` if it is unknown.
pub fn free_bytes(path: &Path) -> Option<u64> {
    let disk = std::path::absolute(path).ok()?.ancestors().find_map(|folder| statvfs(folder).ok())?;
    // Some file systems report no size at all.
    (disk.blocks() > 0).then(|| disk.blocks_available() * disk.fragment_size())
}

fn ignores_fsync(name: &str) -> bool {
    matches!(name, "tmpfs" | VOLATILE_OVERLAY)
}

fn describe_unfit(name: &str) -> Option<String> {
    if NETWORK.iter().any(|(_, known)| *known == name) {
        Some(format!("a network file system ({name})"))
    } else if shared_folder::is_name(name) {
        Some(format!("a shared folder ({name})"))
    } else if ignores_fsync(name) {
        Some(format!("a file system where fsync does nothing ({name})"))
    } else {
        None
    }
}

/// Returns a warning if a file system is unfit for members' data.
pub fn warning(name: &str) -> Option<String> {
    let effect = if ignores_fsync(name) {
        "write latency is unrealistically low"
    } else {
        "every write waits for the file server"
    };
    Some(format!("etcd's data is on {}, so {effect}; set --data-dir to a local disk", describe_unfit(name)?))
}
