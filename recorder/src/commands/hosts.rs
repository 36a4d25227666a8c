//! `recorder doctor --hosts` and `recorder hosts clean`: what hosts can do, and removing what was copied there.

use recorder_cluster::etcd;
use recorder_cluster::hosts::{self, Host};
use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Result, exit_code};
use run_folder::in_words::counted;

use crate::cli::EtcdOptions;
use crate::plan;
use crate::ui::terminal;

/// Time over which clocks are compared.
const CLOCK_TIME: std::time::Duration = std::time::Duration::from_secs(1);

/// Prints what each host can do, and returns the exit code: 0 when each can run a member.
pub(crate) fn examine(names: &[String], options: &EtcdOptions) -> Result<u8> {
    let options = options.clone().with_environment();
    let program = etcd::Program::find(plan::etcd::program_of_all(&options).as_deref(), options.version.as_deref())?;
    let logs = hosts::scratch()?;
    super::block_on(async {
        let mut code = 0;
        for name in names {
            let etcd = [program.path().to_owned()];
            match hosts::connect(std::slice::from_ref(name), &etcd, logs.path(), None).await {
                Ok(connected) => {
                    tokio::time::sleep(CLOCK_TIME).await;
                    connected.iter().try_for_each(|host| print(host, &program.version))?;
                }
                Err(error) => {
                    terminal::error(&error);
                    code = exit_code::ENVIRONMENT;
                }
            }
        }
        Ok(code)
    })
}

fn print(host: &Host, etcd: &str) -> Result<()> {
    let (machine, offset) = (&host.facts.machine, host.clock().offset(monotonic_ns()));
    let mut lines = vec![
        ("address", host.address().to_string()),
        (
            "machine",
            format!("{}, {} GB, Linux {}", counted(machine.cores, "CPU"), machine.memory_bytes >> 30, machine.kernel),
        ),
        ("etcd", format!("{etcd}, copied to the host; data on {}", host.facts.data_file_system)),
        (
            "clock",
            format!(
                "offset {:+.3} s from this machine (±{:.3} ms)",
                offset.ahead_ns as f64 / 1e9,
                offset.error_ns as f64 / 1e6
            ),
        ),
        ("round trip", format!("{:.2} ms over SSH", host.clock().round_trip_ns() as f64 / 1e6)),
        (
            "user",
            if host.facts.is_root {
                "root"
            } else {
                "network faults are unavailable: they need root or passwordless sudo"
            }
            .into(),
        ),
    ];
    let refused = &host.facts.refused;
    lines.extend(
        refused.iter().map(|(mechanism, why)| (mechanism.as_str(), format!("unavailable: {}", why.one_line()))),
    );
    if refused.contains_key("netem") && !refused.contains_key("queue") {
        lines.push(("packets", "without netem, network faults need --scope peers or --direction ingress".into()));
    }
    terminal::data(&host.name)?;
    terminal::data_lines(lines.iter().map(|(what, text)| format!("    {what:<11} {text}")))
}

/// Removes everything of the recorder from each host, and returns the exit code.
pub(crate) fn clean(names: &[String]) -> Result<u8> {
    super::block_on(async {
        let mut code = 0;
        let mut printed = Ok(());
        for name in names {
            match hosts::clean(name).await {
                Ok(done) => printed = printed.and_then(|()| terminal::data(format_args!("{name}: {done}"))),
                Err(error) => {
                    terminal::error(&error);
                    code = exit_code::ENVIRONMENT;
                }
            }
        }
        terminal::fail_if_unprinted(Ok(code), printed)
    })
}
