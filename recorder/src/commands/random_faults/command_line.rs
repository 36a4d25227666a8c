//! Plans the run of a timeline, and prints it as a command line of `recorder run`, so that it can be repeated by hand.

use itertools::Itertools;
use recorder_engine::run::PlannedRun;
use recorder_system::error::Result;
use recorder_system::shell::quoted;
use recorder_system::units::Millis;
use run_folder::Label;
use run_folder::spec::{Effect, FaultSpec, Mix, Scope, ms_as_typed, us_as_typed};

use super::random_timeline::Timeline;
use crate::cli::{ClusterKind, Places, RunOptions, name_of};
use crate::plan;

/// Puts, gets and transactions, so that the history can be checked.
const MIX: Mix = Mix { put: 4, get: 3, txn: 3, ..Mix::PUTS };
const KEYS: u32 = 50;
/// A slowed cluster on a busy machine can sustain this.
const RATE_PER_S: f64 = 100.0;
const DEADLINE: Millis = Millis(3_000);
const WARM_UP: Millis = Millis(1_000);

/// Plans the run of a timeline.
pub(super) fn plan(timeline: &Timeline, places: &Places) -> Result<PlannedRun> {
    let duration = Some(Millis(timeline.length_ms));
    let mut options = RunOptions { rate: Some(RATE_PER_S), duration, ..RunOptions::default() };
    options.shared.mix = Some(MIX);
    options.shared.keys = Some(KEYS);
    options.shared.deadline = DEADLINE;
    options.shared.warm_up = WARM_UP;
    options.shared.seed = Some(timeline.seed);
    options.shared.places = places.clone();
    Ok(plan::run_with_faults(&Label::new(&timeline.label)?, &options, timeline.faults.clone())?)
}

/// Returns the shell command that repeats a timeline.
pub(super) fn command_line(timeline: &Timeline, places: &Places) -> String {
    words(timeline, places).iter().map(|word| quoted(word)).join(" ")
}

/// Returns the words of that command.
pub(super) fn words(timeline: &Timeline, places: &Places) -> Vec<String> {
    let mut words = vec!["recorder".to_owned(), "run".to_owned(), timeline.label.clone()];
    for (number, fault) in timeline.faults.iter().enumerate() {
        let options = options(fault);
        if number == 0 {
            words.extend(["--fault".to_owned(), fault.effect.kind().to_owned()]);
            words.extend(fault.effect.typed_value().into_iter().flat_map(|value| ["--value".to_owned(), value]));
            words.extend(options.iter().flat_map(|(name, value)| [format!("--{name}"), value.clone()]));
            words.extend(fault.follow_leader.then(|| "--follow-leader".to_owned()));
        } else {
            let mut also = vec![fault.effect.kind().to_owned()];
            also.extend(fault.effect.typed_value());
            also.extend(options.iter().map(|(name, value)| format!("{name}={value}")));
            also.extend(fault.follow_leader.then(|| "follow-leader".to_owned()));
            words.extend(["--also".to_owned(), also.join(" ")]);
        }
    }
    let workload = [
        ("mix", format!("put={},get={},txn={}", MIX.put, MIX.get, MIX.txn)),
        ("keys", KEYS.to_string()),
        ("rate", RATE_PER_S.to_string()),
        ("deadline", DEADLINE.to_string()),
        ("warm-up", WARM_UP.to_string()),
        ("duration", ms_as_typed(timeline.length_ms)),
        ("seed", timeline.seed.to_string()),
    ];
    words.extend(workload.into_iter().flat_map(|(name, value)| [format!("--{name}"), value]));
    words.extend(place_words(places));
    words
}

fn place_words(places: &Places) -> Vec<String> {
    let mut words = vec!["--dir".to_owned(), places.dir.display().to_string()];
    let mut option = |name: &str, value: Option<String>| {
        words.extend(value.into_iter().flat_map(|value| [format!("--{name}"), value]));
    };
    option("etcd", places.etcd.program.as_ref().map(|path| path.display().to_string()));
    option("etcd-version", places.etcd.version.clone());
    places.etcd.flags.iter().for_each(|flag| option("etcd-flag", Some(flag.clone())));
    option("image", places.etcd.image.clone());
    option("data-dir", places.data_dir.as_ref().map(|path| path.display().to_string()));
    option("cluster", (places.cluster == ClusterKind::Sandbox).then(|| "sandbox".to_owned()));
    words.extend(places.etcd.is_tls.then(|| "--tls".to_owned()));
    words.extend(places.etcd.has_users.then(|| "--users".to_owned()));
    words.extend(places.keep_raw.then(|| "--keep-raw".to_owned()));
    words
}

/// Returns the options that differ from their defaults.
fn options(fault: &FaultSpec) -> Vec<(&'static str, String)> {
    let mut options = vec![("target", fault.target.to_string()), ("at", ms_as_typed(fault.at_ms))];
    options.extend(fault.for_ms.map(|for_ms| ("for", ms_as_typed(for_ms))));
    let mut add = |name, value: &str| options.push((name, value.to_owned()));
    if let Effect::Delay { jitter_us, distribution, .. } | Effect::Fsync { jitter_us, distribution, .. } = fault.effect
        && jitter_us > 0
    {
        add("jitter", &us_as_typed(jitter_us));
        add("distribution", distribution.as_str());
    }
    if fault.effect.is_on_packets() {
        if fault.scope != Scope::All {
            add("scope", &name_of(&fault.scope));
        }
        add("direction", &name_of(&fault.direction));
    }
    if let Some(peer) = &fault.peer {
        add("peer", &peer.to_string());
    }
    if let Some(mechanism) = fault.mechanism {
        add("mechanism", mechanism.as_str());
    }
    if !fault.shape.is_step() {
        add("shape", &fault.shape.to_string());
    }
    options
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::cli::{Cli, Command};

    #[test]
    fn repeat_command_keeps_cluster_and_output_options() {
        let options = "--dir results --etcd 3.6 --etcd-version 3.6.5 --etcd-flag election-timeout=2s --image etcd \
                       --data-dir data --cluster sandbox --tls --users --keep-raw";
        let cli = Cli::parse_from(["recorder", "torture"].into_iter().chain(options.split(' ')));
        let Command::Torture(args) = cli.command else { panic!("expected the torture command") };
        assert_eq!(place_words(&args.places).join(" "), options);
    }
}
