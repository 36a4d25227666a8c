//! Finds where control groups for CPU time are mounted, and which group a process is in.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use procfs::process::{MountInfo, Process};
use procfs::{FromRead, ProcessCGroups};
use recorder_system::error::{Error, Result};

/// Search depth for groups; systemd nests them five deep, containers in containers a few more.
const DEPTH_MAX: usize = 12;
/// File that lists and sets the controllers which a version 2 group enables for its children.
pub(super) const CONTROL: &str = "cgroup.subtree_control";

/// A mounted hierarchy of control groups that has the CPU controller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Hierarchy {
    /// Whether it is version 2, the unified hierarchy.
    pub(super) is_unified: bool,
    /// Where it is mounted.
    mount: PathBuf,
    /// The group that is mounted there.
    root: String,
}

impl Hierarchy {
    /// Finds this machine's hierarchy.
    pub(super) fn find() -> Result<Self> {
        let mounts = Process::myself()
            .and_then(|process| process.mountinfo())
            .map_err(|error| Error::environment(format!("/proc/self/mountinfo: {error}")))?;
        // A controller is in one hierarchy only; later mounts hide earlier ones.
        let has_cpu = |found: &Self| !found.is_unified || lists(&found.mount.join("cgroup.controllers"), "cpu");
        mounts
            .into_iter()
            .rev()
            .filter_map(Self::from_mount)
            .find(has_cpu)
            .ok_or_else(|| Error::environment("no cgroup hierarchy with the cpu controller is mounted"))
    }

    /// Returns `None` for other mounts.
    fn from_mount(mount: MountInfo) -> Option<Self> {
        let is_unified = mount.fs_type == "cgroup2";
        let is_version_1 = mount.fs_type == "cgroup" && mount.super_options.contains_key("cpu");
        (is_unified || is_version_1).then_some(Self { is_unified, mount: mount.mount_point, root: mount.root })
    }

    /// Returns the folder of the group that a process is in.
    ///
    /// # Errors
    /// An environment error when the group is outside of the mounted part.
    pub(super) fn folder_of(&self, pid: i32) -> Result<PathBuf> {
        let file = format!("/proc/{pid}/cgroup");
        let groups =
            ProcessCGroups::from_file(&file).map_err(|error| Error::environment(format!("{file}: {error}")))?;
        let path = self.path_in(&groups);
        path.filter(|folder| folder.is_dir()).ok_or_else(|| {
            Error::environment(format!("the cgroup listed in {file} is not visible under {}", self.mount.display()))
        })
    }

    /// Returns the folder for this hierarchy's entry in `/proc/PID/cgroup`.
    fn path_in(&self, groups: &ProcessCGroups) -> Option<PathBuf> {
        let group = groups.into_iter().find(|group| {
            if self.is_unified {
                group.controllers.is_empty()
            } else {
                group.controllers.iter().any(|name| name == "cpu")
            }
        })?;
        let below = Path::new(&group.pathname).strip_prefix(&self.root).ok()?;
        // `..` would be outside of the namespace.
        below.components().all(|part| matches!(part, std::path::Component::Normal(_))).then(|| self.mount.join(below))
    }

    /// Returns the nearest group, from this one upwards, below which a group with a CPU limit can be created, and
    /// whether CPU control was enabled there by this call: [`stop_dividing`] disables it again.
    ///
    /// In version 2 a group with processes has no such children, except for the root.
    pub(super) fn place_near(&self, folder: &Path) -> Result<(PathBuf, bool)> {
        if !self.is_unified {
            return Ok((folder.to_owned(), false));
        }
        let above = || folder.ancestors().take_while(|above| above.starts_with(&self.mount));
        if let Some(place) = above().find(|above| lists(&above.join(CONTROL), "cpu")) {
            return Ok((place.to_owned(), false));
        }
        // If CPU control is enabled nowhere yet, this tries to enable it.
        let place = above().find(|above| is_told(above, "+cpu")).ok_or_else(|| {
            Error::environment(format!(
                "cannot enable the cpu controller in {CONTROL} of any parent of cgroup {}",
                folder.display()
            ))
        })?;
        Ok((place.to_owned(), true))
    }

    /// Returns the folders of all groups whose name has this prefix.
    pub(super) fn folders_named(&self, prefix: &str) -> Vec<PathBuf> {
        let mut found = Vec::new();
        let mut waiting = vec![(self.mount.clone(), 0)];
        while let Some((folder, depth)) = waiting.pop() {
            // A group may be removed during the search.
            for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
                if !entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    continue;
                }
                if entry.file_name().to_string_lossy().starts_with(prefix) {
                    found.push(entry.path());
                } else if depth < DEPTH_MAX {
                    waiting.push((entry.path(), depth + 1));
                }
            }
        }
        found
    }
}

/// Disables CPU control for a group's children, unless one of them has this prefix and needs it. If others enabled it
/// further down meanwhile, the kernel refuses, and nothing changes.
pub(super) fn stop_dividing(place: &Path, prefix: &str) {
    if !has_named(place, prefix) && is_told(place, "-cpu") && has_named(place, prefix) {
        // A group was created in the meantime.
        is_told(place, "+cpu");
    }
}

/// Whether a folder has an entry with this prefix.
pub(super) fn has_named(folder: &Path, prefix: &str) -> bool {
    let mut entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.any(|entry| entry.file_name().to_string_lossy().starts_with(prefix))
}

/// Enables or disables a controller for a group's children; returns whether that worked.
fn is_told(group: &Path, what: &str) -> bool {
    let file = OpenOptions::new().write(true).open(group.join(CONTROL));
    file.is_ok_and(|mut file| file.write_all(what.as_bytes()).is_ok())
}

/// Whether a file contains a word.
fn lists(file: &Path, word: &str) -> bool {
    std::fs::read_to_string(file).is_ok_and(|text| text.split_whitespace().any(|found| found == word))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_mount(line: &str) -> Option<Hierarchy> {
        Hierarchy::from_mount(MountInfo::from_line(line).unwrap())
    }

    fn parse_groups(text: &str) -> ProcessCGroups {
        ProcessCGroups::from_read(text.as_bytes()).unwrap()
    }

    #[test]
    fn hierarchies_are_told_by_their_mounts() {
        let older =
            parse_mount("33 25 0:29 / /sys/fs/cgroup/cpu,cpuacct rw,nosuid shared:9 - cgroup cgroup rw,cpu,cpuacct");
        let mount = PathBuf::from("/sys/fs/cgroup/cpu,cpuacct");
        assert_eq!(older, Some(Hierarchy { is_unified: false, mount, root: "/".into() }));
        assert_eq!(parse_mount("34 25 0:30 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset"), None);
        let unified = parse_mount("26 25 0:23 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup2 rw,nsdelegate");
        let mount = PathBuf::from("/sys/fs/cgroup");
        assert_eq!(unified, Some(Hierarchy { is_unified: true, mount, root: "/".into() }));
    }

    #[test]
    fn a_process_is_found_in_what_is_mounted() {
        let (mount, root) = (PathBuf::from("/sys/fs/cgroup/cpu"), "/docker/abc".to_owned());
        let older = Hierarchy { is_unified: false, mount, root };
        let path = |groups| older.path_in(&parse_groups(groups)).map(|path| path.display().to_string());
        assert_eq!(path("5:cpuset:/x\n4:cpuacct,cpu:/docker/abc/m\n0::/u"), Some("/sys/fs/cgroup/cpu/m".into()));
        assert_eq!(path("4:cpu:/docker/abc"), Some("/sys/fs/cgroup/cpu/".into()));
        assert_eq!(path("4:cpu:/docker/other"), None, "outside of what is mounted");
        assert_eq!(path("4:cpu:/docker/abc/../other"), None, "outside of the namespace");
        assert_eq!(path("5:cpuset:/x"), None);
        let unified = Hierarchy { is_unified: true, mount: "/sys/fs/cgroup".into(), root: "/".into() };
        assert_eq!(
            unified.path_in(&parse_groups("4:cpu:/a\n0::/user.slice/s")),
            Some("/sys/fs/cgroup/user.slice/s".into())
        );
    }

    #[test]
    fn a_place_is_asked_to_divide_and_does_so_for_as_long_as_it_has_to() {
        // Ordinary files keep what was written last, whereas the kernel's files show the current state.
        let mount = tempfile::tempdir().unwrap();
        let (mount, control) = (mount.path(), mount.path().join(CONTROL));
        let home = mount.join("user.slice/scope");
        std::fs::create_dir_all(&home).unwrap();
        let hierarchy = Hierarchy { is_unified: true, mount: mount.to_owned(), root: "/".into() };
        let (place, says) = (|| hierarchy.place_near(&home), || std::fs::read_to_string(&control).unwrap());
        let says_first = |text: &str| std::fs::write(&control, text).unwrap();

        assert!(place().unwrap_err().to_string().contains(CONTROL));
        says_first("");
        assert_eq!(place().unwrap(), (mount.to_owned(), true));
        assert_eq!(says(), "+cpu");
        says_first("memory cpu\n");
        assert_eq!(place().unwrap(), (mount.to_owned(), false));
        assert_eq!(says(), "memory cpu\n", "others that had it so keep it");

        says_first("");
        std::fs::create_dir(mount.join("ours-1")).unwrap();
        stop_dividing(mount, "ours-");
        assert_eq!(says(), "");
        std::fs::remove_dir(mount.join("ours-1")).unwrap();
        stop_dividing(mount, "ours-");
        assert_eq!(says(), "-cpu");
    }
}
