//! Reads facts about the machine for the manifest and the samples.

use std::collections::BTreeMap;
use std::fs;

use procfs::process::Process;
use run_folder::manifest::Host;
use sha2::{Digest, Sha256};

/// The variables of Go's runtime that members inherit.
pub const GO_VARIABLES: [&str; 2] = ["GOMAXPROCS", "GODEBUG"];

/// Kernel settings that apply in a new network namespace too. Its other TCP settings are the kernel's defaults.
const SETTING_FILES: [(&str, &str); 4] = [
    ("tcp_rmem", "/proc/sys/net/ipv4/tcp_rmem"),
    ("tcp_wmem", "/proc/sys/net/ipv4/tcp_wmem"),
    ("cpu_governor", "/sys/devices/system/cpu/cpu0/cpufreq/scaling_governor"),
    ("transparent_hugepages", "/sys/kernel/mm/transparent_hugepage/enabled"),
];

/// Makers of ARM processors by their code in `/proc/cpuinfo`.
const ARM_MAKERS: [(&str, &str); 8] = [
    ("0x41", "Arm"),
    ("0x46", "Fujitsu"),
    ("0x48", "HiSilicon"),
    ("0x4e", "NVIDIA"),
    ("0x51", "Qualcomm"),
    ("0x61", "Apple"),
    ("0x6d", "Microsoft"),
    ("0xc0", "Ampere"),
];

/// Returns the machine's facts; those that cannot be read stay empty.
pub fn facts() -> Host {
    Host {
        id: id(),
        kernel: nix::sys::utsname::uname()
            .map_or_else(|_| String::new(), |name| name.release().to_string_lossy().into()),
        architecture: std::env::consts::ARCH.to_owned(),
        cpu: cpu_name(&fs::read_to_string("/proc/cpuinfo").unwrap_or_default()),
        cores: std::thread::available_parallelism().map_or(0, std::num::NonZero::get),
        memory_bytes: memory_bytes().unwrap_or(0),
        load_average: [load_average(); 2],
        steal_percent: 0.0,
        settings: inherited_settings(),
    }
}

fn cpu_name(cpuinfo: &str) -> String {
    if let Some(model) = field(cpuinfo, "model name") {
        return model.to_owned();
    }
    // A 64-bit ARM kernel prints only codes.
    let (Some(code), Some(part)) = (field(cpuinfo, "CPU implementer"), field(cpuinfo, "CPU part")) else {
        return String::new();
    };
    match ARM_MAKERS.iter().find(|(known, _)| *known == code) {
        Some((_, maker)) => format!("{maker} part {part}"),
        None => format!("maker {code} part {part}"),
    }
}

fn memory_bytes() -> Option<u64> {
    let meminfo = fs::read_to_string("/proc/meminfo").ok()?;
    let kib: u64 = field(&meminfo, "MemTotal")?.trim_end_matches(" kB").parse().ok()?;
    Some(kib * 1024)
}

/// Returns the size of a page of memory, which is 16 or 64 KiB with some ARM kernels.
pub fn page_bytes() -> u64 {
    procfs::page_size()
}

fn inherited_settings() -> BTreeMap<String, String> {
    let files = SETTING_FILES.map(|(name, file)| (name, fs::read_to_string(file).ok()));
    let variables = GO_VARIABLES.map(|name| (name, std::env::var(name).ok()));
    let nice = Process::myself().and_then(|process| process.stat()).ok().map(|stat| stat.nice.to_string());
    let settings = files.into_iter().chain(variables).chain([("nice", nice)]);
    settings.filter_map(|(name, value)| Some((name.to_owned(), value?.trim().replace('\t', " ")))).collect()
}

/// Returns a number that tells this machine from others, and does not reveal its name or id. Both go into it, because
/// cloned machines differ only in their names.
pub(crate) fn id() -> String {
    let machine = fs::read_to_string("/etc/machine-id").unwrap_or_default();
    let name = nix::sys::utsname::uname().map(|names| names.nodename().to_owned()).unwrap_or_default();
    let hash = Sha256::digest([machine.as_bytes(), name.as_encoded_bytes()].concat());
    hex::encode(&hash[..4])
}

/// Returns the one-minute load average.
pub fn load_average() -> f64 {
    // procfs parses it as an f32, which would put 0.52 into the manifest as 0.5199999809.
    let text = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    text.split(' ').next().and_then(|first| first.parse().ok()).unwrap_or(0.0)
}

/// Returns the CPU time of all CPUs since boot, in clock ticks: `(steal, total)`; `None` where `/proc/stat` is hidden.
pub fn cpu_ticks() -> Option<(u64, u64)> {
    let text = fs::read_to_string("/proc/stat").ok()?;
    let ticks: Vec<u64> = text.lines().next()?.split_whitespace().skip(1).flat_map(str::parse).collect();
    // The fields are user nice system idle iowait irq softirq steal; the guest time after them is part of user already.
    Some((*ticks.get(7)?, ticks.iter().take(8).sum()))
}

/// Converts clock ticks of `/proc/stat` to seconds.
pub fn ticks_to_s(ticks: u64) -> f64 {
    // The kernel reports them in USER_HZ, which is 100 on every architecture that Rust's std supports.
    ticks as f64 / 100.0
}

/// Returns this process's CPU time in user and system mode, in nanoseconds, and its resident memory in bytes.
pub fn own_usage() -> (u64, u64) {
    let time = nix::time::clock_gettime(nix::time::ClockId::CLOCK_PROCESS_CPUTIME_ID);
    let cpu_ns = time.map_or(0, |time| (time.tv_sec() * 1_000_000_000 + time.tv_nsec()).unsigned_abs());
    let pages = Process::myself().and_then(|process| process.statm()).map_or(0, |statm| statm.resident);
    (cpu_ns, pages * page_bytes())
}

/// Returns how long each of this process's threads named `name` has run or waited for a CPU, in nanoseconds by thread id.
/// It is empty without scheduler statistics.
pub fn thread_times(name: &str) -> BTreeMap<i32, u64> {
    let tasks = Process::myself().and_then(|process| process.tasks()).into_iter().flatten().flatten();
    tasks
        .filter(|task| task.stat().is_ok_and(|stat| stat.comm == name))
        .filter_map(|task| {
            let schedstat = task.schedstat().ok()?;
            Some((task.tid, schedstat.sum_exec_runtime + schedstat.run_delay))
        })
        .collect()
}

fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let (_, value) = text.lines().find_map(|line| line.strip_prefix(name)?.split_once(':'))?;
    Some(value.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_processors_with_and_without_a_model_name() {
        assert_eq!(cpu_name("processor\t: 0\nmodel\t\t: 17\nmodel name\t: AMD EPYC\n"), "AMD EPYC");
        let arm = "processor\t: 0\nCPU implementer\t: 0x41\nCPU architecture: 8\nCPU part\t: 0xd0c\n";
        assert_eq!(cpu_name(arm), "Arm part 0xd0c");
        assert_eq!(cpu_name(&arm.replace("0x41", "0x70")), "maker 0x70 part 0xd0c");
        assert_eq!(cpu_name(""), "");
    }

    #[test]
    fn a_thread_that_works_shows_and_one_that_sleeps_does_not() {
        let work = || {
            // Time on a CPU, because a virtual machine may stand still meanwhile.
            let clock = nix::time::ClockId::CLOCK_THREAD_CPUTIME_ID;
            while std::time::Duration::from(clock.now().unwrap()).as_millis() < 100 {
                std::hint::spin_loop();
            }
            thread_times("test-worker")
        };
        let worker = std::thread::Builder::new().name("test-worker".into()).spawn(work).unwrap();
        let times = worker.join().unwrap();
        let Some(busy_ns) = times.values().next() else { return };
        assert_eq!(times.len(), 1);
        assert!(*busy_ns >= 90_000_000, "{times:?}");
        let sleep = || {
            let started = std::time::Instant::now();
            let before_ns: u64 = thread_times("test-sleeper").into_values().sum();
            std::thread::sleep(std::time::Duration::from_millis(100));
            let after_ns = thread_times("test-sleeper").into_values().next().expect("the worker had times");
            // Waiting for a CPU counts as busy, and adds just as much to the elapsed time.
            started.elapsed().saturating_sub(std::time::Duration::from_nanos(after_ns - before_ns))
        };
        let sleeper = std::thread::Builder::new().name("test-sleeper".into()).spawn(sleep).unwrap();
        let idle = sleeper.join().unwrap();
        assert!(idle.as_millis() >= 50, "{idle:?}");
        assert!(thread_times("no-such-thread").is_empty());
    }
}
