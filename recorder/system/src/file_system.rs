//! Identifies file systems, and those that distort etcd's write latency.

use std::path::Path;

use nix::sys::statfs::statfs;
use nix::sys::statvfs::statvfs;
use run_folder::shared_folder;

/// Names by the magic numbers of `statfs`.
const LOCAL: [(u32, &str); 5] =
    [(0xef53, "ext4"), (0x5846_5342, "xfs"), (0x9123_683e, "btrfs"), (0x0102_1994, "tmpfs"), (0x794c_7630, "overlay")];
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
    let known = LOCAL.iter().chain(&NETWORK).chain(&shared_folder::FILE_SYSTEMS).find(|(known, _)| *known == magic);
    known.map_or_else(|| format!("{magic:#x}"), |(_, name)| (*name).to_owned())
}

/// Like [`name`], for a path that need not exist yet.
pub fn name_at(path: &Path) -> String {
    let path = std::path::absolute(path).unwrap_or_default();
    path.ancestors().find(|folder| folder.exists()).map(name).unwrap_or_default()
}

/// Describes the file system of a path, which need not exist yet, if a file server provides it.
pub fn file_server_at(path: &Path) -> Option<String> {
    describe_file_server(&name_at(path))
}

/// Returns the space that is available at a path, which need not exist yet; `None` if it is unknown.
pub fn free_bytes(path: &Path) -> Option<u64> {
    let disk = std::path::absolute(path).ok()?.ancestors().find_map(|folder| statvfs(folder).ok())?;
    // Some file systems report no size at all.
    (disk.blocks() > 0).then(|| disk.blocks_available() * disk.fragment_size())
}

fn describe_file_server(name: &str) -> Option<String> {
    if NETWORK.iter().any(|(_, known)| *known == name) {
        Some(format!("a network file system ({name})"))
    } else if shared_folder::is_name(name) {
        Some(format!("a shared folder ({name})"))
    } else {
        None
    }
}

/// Returns a warning if a file system is unfit for members' data.
pub fn warning(name: &str) -> Option<String> {
    if name == "tmpfs" {
        return Some(
            "etcd's data is on a tmpfs, where fsync does nothing, so write latency is unrealistically low".to_owned(),
        );
    }
    let server = describe_file_server(name)?;
    Some(format!(
        "etcd's data is on {server}, so every write waits for the file server; set --data-dir to a local disk"
    ))
}
