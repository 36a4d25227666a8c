//! Recognizes the file systems through which a virtual machine or a container reaches its host's folders.

use std::fs::File;

/// Their names by the magic numbers of `statfs`. virtiofs, sshfs and local FUSE mounts all have the first one.
pub const FILE_SYSTEMS: [(u32, &str); 5] = [
    (0x6573_5546, "fuse"),
    (0x6a65_6a63, "fakeowner"),
    (0x786f_4256, "vboxsf"),
    (0x7c7c_6673, "prl_fs"),
    (0xbacb_acbc, "vmhgfs"),
];

/// Whether this is the name of one of them.
pub fn is_name(name: &str) -> bool {
    FILE_SYSTEMS.iter().any(|(_, known)| *known == name)
}

/// Whether a file is on one of them.
#[cfg(target_os = "linux")]
pub(crate) fn contains(file: &File) -> bool {
    use std::os::fd::AsRawFd;

    // SAFETY: the struct holds only integers, and the descriptor stays open while the kernel fills it in.
    let (code, stat) = unsafe {
        let mut stat: libc::statfs64 = std::mem::zeroed();
        (libc::fstatfs64(file.as_raw_fd(), &mut stat), stat)
    };
    code == 0 && FILE_SYSTEMS.iter().any(|(magic, _)| *magic == stat.f_type as u32)
}

/// Only Linux records, so no other system needs to know.
#[cfg(not(target_os = "linux"))]
pub(crate) fn contains(_: &File) -> bool {
    false
}
