//! Collects the programs that faults need, with their libraries and data files, from this machine.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use itertools::Itertools;
use recorder_system::error::{Error, Result};
use recorder_system::programs;

/// Where the image has the programs, the extensions of iptables, and netem's distribution tables.
const PROGRAMS: &str = "/usr/sbin";
const XTABLES: &str = "/usr/lib/xtables";
const TC_TABLES: &str = "/usr/lib/tc";

/// Any one of these can send packets to the queue shaper.
const PACKET_FILTERS: [&str; 3] = ["iptables-restore", "iptables-legacy-restore", "nft"];

/// An entry of a tar archive.
#[derive(Debug)]
pub(super) enum Entry {
    Folder { mode: u32 },
    File(Vec<u8>),
    Link(PathBuf),
}

/// The file system of the helper image.
#[derive(Debug, Default)]
pub(super) struct HostFiles {
    /// By their absolute paths in the image, so that folders precede their contents.
    pub(super) entries: BTreeMap<PathBuf, Entry>,
    /// The path in the image of each copied file, by its canonical path on this machine.
    copies: BTreeMap<PathBuf, PathBuf>,
    library_folders: BTreeSet<PathBuf>,
}

impl HostFiles {
    /// Collects the programs, and the libraries that they and `recorder` need.
    pub(super) fn collect(recorder: &Path) -> Result<Self> {
        let tc = find_binary("tc").ok_or_else(|| missing("tc", "iproute2", "iproute-tc"))?;
        find_binary("ip").ok_or_else(|| missing("ip", "iproute2", "iproute"))?;
        let filter = PACKET_FILTERS.into_iter().find_map(find_binary);
        let filter = filter.ok_or_else(|| missing("iptables", "iptables", "iptables-nft"))?;

        let mut files = Self::default();
        files.add_skeleton();
        for name in program_names() {
            if let Some(program) = find_binary(&name) {
                files.copy(&program, &Path::new(PROGRAMS).join(name))?;
            }
        }
        let programs = files.copies.keys().map(PathBuf::as_path).chain([recorder]);
        for library in list_libraries(programs)? {
            files.copy_library(&library)?;
        }
        files.copy_data(&tc, "TC_LIB_DIR", Path::new(TC_TABLES), "dist")?;
        files.copy_data(&filter, "XTABLES_LIBDIR", Path::new(XTABLES), "so")?;
        Ok(files)
    }

    /// Returns the variables with which the programs find their files. The image has no cache of the dynamic loader.
    pub(super) fn environment(&self) -> [String; 4] {
        [
            format!("PATH=/usr/local/bin:{PROGRAMS}:/usr/bin"),
            format!("LD_LIBRARY_PATH={}", self.library_folders.iter().map(|folder| folder.display()).join(":")),
            format!("XTABLES_LIBDIR={XTABLES}"),
            format!("TC_LIB_DIR={TC_TABLES}"),
        ]
    }

    /// Adds what programs expect of any system.
    fn add_skeleton(&mut self) {
        for (folder, mode) in [("/root", 0o700), ("/run", 0o755), ("/tmp", 0o1777), ("/var", 0o755)] {
            self.insert(Path::new(folder), Entry::Folder { mode });
        }
        self.insert(Path::new("/etc/passwd"), Entry::File("root:x:0:0:root:/root:/nonexistent\n".into()));
        self.insert(Path::new("/etc/group"), Entry::File("root:x:0:\n".into()));
    }

    fn insert(&mut self, path: &Path, entry: Entry) {
        for folder in path.ancestors().skip(1).filter(|folder| folder.parent().is_some()) {
            self.entries.entry(folder.to_owned()).or_insert(Entry::Folder { mode: 0o755 });
        }
        self.entries.entry(path.to_owned()).or_insert(entry);
    }

    /// Copies a file, or links to its earlier copy: most commands of iptables are one program.
    fn copy(&mut self, source: &Path, target: &Path) -> Result<()> {
        let source = source.canonicalize().map_err(unreadable(source))?;
        let entry = match self.copies.get(&source) {
            Some(earlier) => Entry::Link(earlier.clone()),
            None => Entry::File(fs::read(&source).map_err(unreadable(&source))?),
        };
        self.copies.entry(source).or_insert_with(|| target.to_owned());
        self.insert(target, entry);
        Ok(())
    }

    /// Copies a library to the same path, because programs name their dynamic loader by its path.
    fn copy_library(&mut self, library: &Path) -> Result<()> {
        // Archives must not have `..`, which relocatable programs use to find their libraries.
        let target: PathBuf = library.components().filter(|part| *part != Component::ParentDir).collect();
        self.library_folders.extend(target.parent().map(Path::to_owned));
        self.copy(library, &target)
    }

    /// Copies the files with this extension that a program loads while it runs. Their folder has the name of `target`, and
    /// its location depends on the distribution. Some builds have no such files.
    fn copy_data(&mut self, program: &Path, variable: &str, target: &Path, extension: &str) -> Result<()> {
        let program = program.canonicalize().map_err(unreadable(program))?;
        let prefixes = program.ancestors().nth(2).into_iter().chain([Path::new("/usr")]);
        let mut parents =
            prefixes.cartesian_product(["lib64", "lib", "share"]).map(|(prefix, name)| prefix.join(name)).collect_vec();
        for folder in &self.library_folders {
            parents.push(folder.clone());
            parents.extend(folder.strip_prefix("/").map(|relative| Path::new("/usr").join(relative)));
        }
        let usual = parents.iter().map(|parent| parent.join(target.file_name().unwrap_or_default()));
        let mut folders = std::env::var_os(variable).map(PathBuf::from).into_iter().chain(usual);
        let Some(folder) = folders.find(|folder| folder.is_dir()) else { return Ok(()) };
        let entries: io::Result<Vec<_>> = fs::read_dir(&folder).and_then(Iterator::collect);
        for name in entries.map_err(unreadable(&folder))?.iter().map(fs::DirEntry::file_name).sorted() {
            let source = folder.join(&name);
            if source.extension().is_some_and(|found| found == extension) && source.is_file() {
                self.copy(&source, &target.join(name))?;
            }
        }
        Ok(())
    }
}

fn program_names() -> impl Iterator<Item = String> {
    let iptables = itertools::iproduct!(["iptables", "ip6tables"], ["", "-legacy", "-nft"], ["", "-restore", "-save"]);
    let iptables = iptables.map(|(family, backend, action)| format!("{family}{backend}{action}"));
    ["tc", "ip", "nft"].map(str::to_owned).into_iter().chain(iptables)
}

/// Finds a program, and skips wrapper scripts, because the image has no shell.
fn find_binary(name: &str) -> Option<PathBuf> {
    programs::all(name).find(|path| {
        let mut start = [0; 2];
        File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_err() || start != *b"#!"
    })
}

/// Returns the shared libraries of these programs, including the dynamic loader.
fn list_libraries<'a>(binaries: impl Iterator<Item = &'a Path>) -> Result<BTreeSet<PathBuf>> {
    let ldd = programs::find("ldd").or_else(|| programs::find("/usr/bin/ldd"));
    let ldd = ldd.ok_or_else(|| missing("ldd", "libc-bin", "glibc-common"))?;
    // The exit code is ignored, because ldd fails for a static program, which needs no library.
    let output = Command::new(&ldd).args(binaries).env_remove("LD_PRELOAD").output().map_err(unreadable(&ldd))?;
    Ok(String::from_utf8_lossy(&output.stdout).lines().filter_map(parse_library).map(PathBuf::from).collect())
}

/// Returns the path in a line such as `libc.so.6 => /lib/libc.so.6 (0x7f00)`.
fn parse_library(line: &str) -> Option<&str> {
    let (names, _address) = line.strip_prefix('\t')?.rsplit_once(" (0x")?;
    // The dynamic loader can have two paths, of which programs use the first.
    names.splitn(2, " => ").find(|name| name.starts_with('/'))
}

fn missing(program: &str, debian_package: &str, fedora_package: &str) -> Error {
    Error::environment(format!("recording on containers needs `{program}` on this machine, but it is not on PATH"))
        .hint(format!(
            "run `sudo apt install {debian_package}`, or on Fedora and RHEL `sudo dnf install {fedora_package}`"
        ))
}

fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> Error {
    move |error| {
        Error::environment(format!("cannot use {} for the helper image: {error}", path.display()))
            .hint("make it readable, or use --cluster sandbox")
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand::seq::IndexedRandom;
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn reads_any_path_from_ldd() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..200 {
            let parts = ["/", "lib", " ", "(0x", ")", "é", "..", ".so.6"];
            let path = format!("/{}", parts.sample(&mut random, 5).join(""));
            for line in [
                format!("\tlibc.so.6 => {path} (0x00007f00)"),
                format!("\t{path} (0x00007f00)"),
                format!("\t{path} => /usr/lib64/ld-linux-x86-64.so.2 (0x00007f00)"),
            ] {
                assert_eq!(parse_library(&line), Some(path.as_str()));
            }
            assert_eq!(parse_library(&format!("{path}:")), None);
        }
        for line in ["\tlinux-vdso.so.1 (0x00007f00)", "\tstatically linked", "\tlibx.so => not found"] {
            assert_eq!(parse_library(line), None);
        }
    }
}
