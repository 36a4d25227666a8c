//! Finds options that are valid, but do not do what they seem to. They get warnings, since scripts may pass them.

use recorder_system::error::OptionError;
use run_folder::shell::quoted;
use run_folder::spec::{Attachment, ClientPlace, FaultKind, Mechanism, Scope, Target};

use crate::cli::RunOptions;
use crate::cli::fault::ExtraFault;

const ADD_FAULT: &str = "add a fault, for example --fault delay --value 100ms";

/// Returns the options that have no effect. A fault whose value is 0 is meant to have none.
pub(crate) fn without_effect(options: &RunOptions) -> Vec<OptionError> {
    let shared = &options.shared;
    let mut ignored = Vec::new();
    if options.fault == FaultKind::None {
        ignored.extend(ignored_target(options));
        let network_options = [
            ("--scope", shared.scope != Scope::All),
            ("--direction", shared.direction.is_some()),
            // The relay is part of the cluster.
            ("--mechanism", shared.mechanism.is_some_and(|mechanism| mechanism != Mechanism::Relay)),
        ];
        for (option, _) in network_options.into_iter().filter(|(_, is_given)| *is_given) {
            ignored.push(OptionError::new(option, "is ignored without --fault").hint(ADD_FAULT));
        }
    }
    if shared.on_timeout.is_none() && shared.attempt_timeout != RunOptions::default().shared.attempt_timeout {
        let error = OptionError::new("--attempt-timeout", "is ignored without --on-timeout");
        ignored.push(error.hint("add --on-timeout retry, or use --deadline to limit the time of a request"));
    }
    if shared.on_timeout.is_some() && shared.attempt_timeout.0 >= shared.deadline.0 {
        let error = OptionError::new("--on-timeout", "never applies, because requests reach --deadline first");
        ignored.push(error.hint(format!("use an --attempt-timeout below {}", shared.deadline)));
    }
    ignored
}

fn ignored_target(options: &RunOptions) -> Option<OptionError> {
    let RunOptions { target, tasks, shared, .. } = options;
    let places_clients = shared.attach == Some(Attachment::Target) || shared.client_at == Some(ClientPlace::Target);
    let is_used = match tasks[..] {
        [] => places_clients && matches!(target, Target::Leader | Target::Member(_)),
        _ => tasks.iter().any(|task| task.on_target(target).is_some()),
    };
    if is_used || *target == Target::Follower {
        return None;
    }
    let error = if tasks.is_empty() {
        OptionError::new("--target", "is ignored without a fault")
            .hint(format!("{ADD_FAULT}, or use --attach to choose the clients' member"))
    } else {
        OptionError::new("--target", "is ignored, because no task of --do can take it")
            .hint("choose each task's member with target=, as in --do 'defrag target=leader'")
    };
    Some(error.value(target))
}

/// Returns the further faults and tasks that seem to share the first fault's target or time, but do not.
pub(crate) fn not_inherited(options: &RunOptions) -> Vec<OptionError> {
    if options.fault == FaultKind::None {
        return Vec::new();
    }
    let faults = options.also.iter().map(|fault| ("--also", fault));
    let tasks = options.tasks.iter().map(|task| ("--do", &task.0));
    faults.chain(tasks).filter_map(|(option, fault)| describe_defaults(option, fault, options)).collect()
}

fn describe_defaults(option: &str, fault: &ExtraFault, first: &RunOptions) -> Option<OptionError> {
    let mut candidates = Vec::new();
    if !fault.has_target && first.target != Target::Follower {
        candidates.push(("hits a follower", format!("target={}", first.target)));
    }
    if let Some(at) = first.at.filter(|at| at.0 > 0 && !fault.has_start) {
        let needs_length = fault.spec.for_ms.is_none() && !fault.spec.effect.is_maintenance();
        let window = match first.lasting {
            Some(lasting) if needs_length => format!("at={at} for={lasting}"),
            _ => format!("at={at}"),
        };
        candidates.push(("starts at 0 s", window));
    }
    let mut defaults = Vec::new();
    let mut advice = fault.text.clone();
    for (default, setting) in candidates {
        let extended = format!("{advice} {setting}");
        if can_replace(first, fault, &extended) {
            defaults.push(default);
            advice = extended;
        }
    }
    if defaults.is_empty() {
        return None;
    }
    let error = OptionError::new(option, format!("{}, unlike the first fault", defaults.join(" and ")));
    Some(error.value(quoted(&fault.text)).hint(format!("to match the first fault, write {}", quoted(&advice))))
}

/// Whether writing `text` instead of a further fault would give the recorder no new reason to refuse the run.
fn can_replace(options: &RunOptions, fault: &ExtraFault, text: &str) -> bool {
    let Ok(replacement) = text.parse::<ExtraFault>() else { return false };
    let mut advised = options.clone();
    let further = advised.also.iter_mut().chain(advised.tasks.iter_mut().map(|task| &mut task.0));
    for other in further.filter(|other| *other == fault) {
        other.clone_from(&replacement);
    }
    let label = "advice".parse().expect("a valid label");
    super::run(&label, &advised).is_ok() || super::run(&label, options).is_err()
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;

    use super::*;

    fn warnings(keys: &[(&str, &str)]) -> String {
        let options = RunOptions::from_keys(keys).unwrap();
        [without_effect(&options), not_inherited(&options)].concat().iter().join("\n")
    }

    #[test]
    fn options_without_effect_are_named() {
        let cases: [&[_]; 7] = [
            &[("target", "leader")],
            &[("scope", "peers")],
            &[("direction", "both")],
            &[("mechanism", "queue")],
            &[("attempt-timeout", "200ms")],
            &[("on-timeout", "retry"), ("deadline", "1s")],
            &[("target", "leader"), ("do", "move-leader; defrag target=etcd0")],
        ];
        for keys in cases {
            assert!(warnings(keys).starts_with(&format!("--{} ", keys[0].0)), "{keys:?}: {}", warnings(keys));
        }
    }

    #[test]
    fn options_that_act_get_no_warning() {
        let cases: [&[_]; 6] = [
            &[],
            &[("target", "leader"), ("do", "defrag")],
            &[("target", "leader"), ("attach", "target")],
            &[("mechanism", "relay")],
            &[("fault", "delay"), ("value", "0"), ("target", "leader"), ("scope", "peers")],
            &[("fault", "pause"), ("target", "leader"), ("at", "1"), ("also", "loss 1% target=follower at=0")],
        ];
        for keys in cases {
            assert_eq!(warnings(keys), "", "{keys:?}");
        }
    }

    #[test]
    fn target_is_suggested_only_where_it_is_accepted() {
        let cases = [
            ("leader", "do", "move-leader"),
            ("all", "do", "write-burst 5"),
            ("all", "also", "loss 1% peer=etcd1"),
            // Two faults cannot act on one process.
            ("leader", "also", "cpu 5%"),
        ];
        for (target, option, text) in cases {
            assert_eq!(warnings(&[("fault", "pause"), ("target", target), (option, text)]), "");
        }
    }

    #[test]
    fn further_fault_is_rewritten_with_the_first_target_and_time() {
        let keys = [("fault", "pause"), ("target", "leader"), ("at", "1"), ("for", "2"), ("also", "loss 10%")];
        insta::assert_snapshot!(warnings(&keys), @"
        --also 'loss 10%' hits a follower and starts at 0 s, unlike the first fault
        hint: to match the first fault, write 'loss 10% target=leader at=1s for=2s'
        ");
    }
}
