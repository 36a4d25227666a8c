//! Has etcd check the user's flags before a cluster starts, and translates names that changed between versions.

use std::collections::BTreeMap;
use std::process::Stdio;

use recorder_system::error::{Error, Result};
use recorder_system::etcd_flags::{self, EXPERIMENTAL, UNKNOWN_FLAG};
use run_folder::shell::quoted;
use run_folder::units::{Quantity, Unit};

use super::Program;

const FEATURE_GATES: &str = "feature-gates";
/// Obsolete flags that etcd accepts and ignores, in newer versions without a warning.
const IGNORED: [&str; 13] = [
    "cluster-active-size",
    "cluster-remove-delay",
    "cluster-sync-interval",
    "config",
    "force",
    "max-result-buffer",
    "max-retry-attempts",
    "peer-election-timeout",
    "peer-heartbeat-interval",
    "retry-interval",
    "snapshot",
    "v",
    "vv",
];

/// What etcd's flag parser says about one flag.
#[derive(PartialEq, Eq)]
enum Parsed {
    Accepted,
    UnknownName,
    InvalidValue(String),
}

impl Program {
    /// Returns the same program with these flags, under the names that they have in its version. Fails with etcd's
    /// reason if it would not start with them.
    pub fn with_flags(self, asked: &BTreeMap<&str, &str>) -> Result<Self> {
        if asked.is_empty() {
            return Ok(self);
        }
        let mut flags: BTreeMap<String, String> = BTreeMap::new();
        for (name, value) in asked {
            let (name, value) = self.translate(name, value)?;
            match flags.get_mut(&name) {
                Some(gates) if name == FEATURE_GATES => *gates += &format!(",{value}"),
                Some(_) => {
                    return Err(Error::usage(format!(
                        "--etcd-flag {name} is set twice, under two names that etcd uses for the same setting"
                    ))
                    .hint("remove one of them"));
                }
                None => {
                    flags.insert(name, value);
                }
            }
        }
        let flags: Vec<_> = flags.iter().map(|(name, value)| format!("--{name}={value}")).collect();
        self.validate(&flags)?;
        Ok(Self { flags, ..self })
    }

    /// Returns a flag as this version takes it. Between minor releases, flags lose `experimental-` or become feature
    /// gates.
    fn translate(&self, name: &str, value: &str) -> Result<(String, String)> {
        let plain = name.strip_prefix(EXPERIMENTAL).unwrap_or(name);
        let other_name = if plain == name { format!("{EXPERIMENTAL}{name}") } else { plain.to_owned() };
        for candidate in [name, &other_name] {
            match self.parse_flag(candidate, value)? {
                Parsed::Accepted => return Ok((candidate.to_owned(), value.to_owned())),
                Parsed::UnknownName => {}
                Parsed::InvalidValue(reason) => {
                    let advice = self.advise(candidate, value)?;
                    let version = &self.version;
                    return Err(Error::usage(format!(
                        "--etcd-flag {name}: etcd {version} rejected the value: {reason}"
                    ))
                    .hint(advice));
                }
            }
        }
        match find_gate(&self.output(&["--help"])?, plain) {
            Some(gate) => Ok((FEATURE_GATES.to_owned(), format!("{gate}={value}"))),
            None => Err(Error::usage(format!("--etcd-flag {name}: etcd {} has no such flag", self.version))
                .hint(format!("run `{} --help` to list its flags", quoted(&self.to_string())))),
        }
    }

    /// Tries a flag on etcd, which parses its flags before it prints its version. `--help` omits some flags.
    fn parse_flag(&self, name: &str, value: &str) -> Result<Parsed> {
        let output = self.output(&[&format!("--{name}={value}"), "--version"])?;
        Ok(match etcd_flags::refusal(&output) {
            Some(reason) if !reason.starts_with(UNKNOWN_FLAG) => Parsed::InvalidValue(reason),
            None if output.contains("etcd Version: ") && !IGNORED.contains(&name) => Parsed::Accepted,
            _ => Parsed::UnknownName,
        })
    }

    /// Returns the next step after etcd refused a value. It suggests another value only if etcd accepts that.
    fn advise(&self, name: &str, value: &str) -> Result<String> {
        if name != FEATURE_GATES && value.contains('=') {
            return Ok("use a separate --etcd-flag for each flag".to_owned());
        }
        let time = Quantity::parse_non_negative(value).and_then(|quantity| match quantity.number_in(Unit::SECOND) {
            None if quantity.is_bare() => Some(format!("{quantity}s")),
            seconds => Some(format!("{}s", seconds?)),
        });
        if let Some(time) = time
            && self.parse_flag(name, &time)? == Parsed::Accepted
        {
            return Ok(format!("write the duration as {name}={time}"));
        }
        Ok(format!("run `{} --help` to see the valid values", quoted(&self.to_string())))
    }

    /// Has etcd check the flags together, such as the ratio of its timeouts.
    fn validate(&self, flags: &[String]) -> Result<()> {
        // etcd validates its flags, then exits because it cannot list this folder, before it opens any port.
        let mut args: Vec<_> = flags.iter().map(String::as_str).collect();
        args.extend(["--logger=zap", "--data-dir=/dev/null"]);
        match etcd_flags::refusal(&self.output(&args)?) {
            Some(reason) => {
                Err(Error::usage(format!("--etcd-flag: etcd {} rejected {}: {reason}", self.version, flags.join(" ")))
                    .hint("change these flags, or add any flag that etcd's message asks for"))
            }
            None => Ok(()),
        }
    }

    /// Runs etcd and returns all that it prints; versions differ in which stream they use.
    fn output(&self, args: &[&str]) -> Result<String> {
        let output = self.command().args(args).stdin(Stdio::null()).output();
        let output = output.map_err(|error| Error::environment(format!("cannot run {self}: {error}")))?;
        Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }
}

/// Returns the feature gate in etcd's help that replaced a flag. Gates have the flag's words in their own
/// capitalisation, without `enable`.
fn find_gate<'a>(help: &'a str, flag: &str) -> Option<&'a str> {
    let words = flag.trim_start_matches("enable-").trim_end_matches("-enabled").replace('-', "");
    let mut gates = help.split_whitespace().filter_map(|word| word.strip_suffix("=true|false"));
    gates.find(|gate| gate.eq_ignore_ascii_case(&words))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_flag_that_became_a_gate_is_found() {
        let replaced = [
            ("stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"),
            ("initial-corrupt-check", "InitialCorruptCheck"),
            ("compact-hash-check-enabled", "CompactHashCheck"),
            ("txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer"),
            ("enable-lease-checkpoint-persist", "LeaseCheckpointPersist"),
            ("enable-lease-checkpoint", "LeaseCheckpoint"),
        ];
        let help = replaced.map(|(_, gate)| format!("    {gate}=true|false (ALPHA - default=false)\n")).concat();
        for (flag, gate) in replaced {
            assert_eq!(find_gate(&help, flag), Some(gate));
        }
        assert_eq!(find_gate(&help, "enable-v2"), None);
    }
}
