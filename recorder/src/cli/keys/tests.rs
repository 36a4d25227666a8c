use clap::{CommandFactory, Parser};

use super::*;
use crate::cli::{Cli, Command};

fn parse_args(args: &[&str]) -> Option<RunOptions> {
    match Cli::try_parse_from(["recorder", "run", "x"].iter().chain(args)).ok()?.command {
        Command::Run(run) => Some(run.options),
        other => panic!("{other:?}"),
    }
}

#[test]
fn every_option_of_run_is_a_plan_key_or_a_known_exception() {
    let machine = ["dir", "keep-raw", "data-dir", "cluster", "hosts", "image", "etcd-version"];
    let external_members = ["endpoints", "allow-remote", "metrics-endpoints", "quota"];
    let chosen_by_the_sweep = ["seed", "find", "repeat", "tolerance"];
    let sets_other_options = ["like"];
    let exceptions = [&machine[..], &external_members, &chosen_by_the_sweep, &sets_other_options].concat();
    let cli = Cli::command();
    let options = cli.find_subcommand("run").unwrap().get_arguments().filter_map(Arg::get_long);
    assert_eq!(
        options.sorted().collect_vec(),
        RunOptions::keys().iter().copied().chain(exceptions).sorted().collect_vec()
    );
}

#[test]
fn defaults_match_the_command_line() {
    assert_eq!(format!("{:?}", RunOptions::default()), format!("{:?}", parse_args(&[]).unwrap()));
}

/// Fails for an option whose `value_parser` or `requires` does something that its type does not.
#[test]
fn keys_accept_the_same_values_as_options() {
    let samples = [
        "",
        "0",
        "3",
        "9",
        "1.5",
        "20ms",
        "5%",
        "2MB",
        "true",
        "leader",
        "ramp:5s",
        "get=2",
        "etcd",
        "defrag; compact",
        "east=etcd0; west=etcd1",
    ];
    for arg in ARGS.values().filter(|arg| RunOptions::keys().contains(&arg.get_long().unwrap())) {
        let key = arg.get_long().unwrap();
        if !arg.get_action().takes_values() {
            let from_args = parse_args(&[&format!("--{key}")]);
            assert_eq!(
                format!("{:?}", RunOptions::from_keys(&[(key, "true")]).ok()),
                format!("{from_args:?}"),
                "{key}"
            );
            continue;
        }
        let choices = arg.get_possible_values();
        let mut accepted = 0;
        for text in choices.iter().map(|choice| choice.get_name()).chain(samples) {
            let from_args = parse_args(&[&format!("--{key}={text}")]);
            let from_key = RunOptions::from_keys(&[(key, text)]).ok();
            assert_eq!(format!("{from_key:?}"), format!("{from_args:?}"), "{key} = {text:?}");
            accepted += usize::from(from_key.is_some());
        }
        assert!(accepted > 0, "add a valid value of --{key} to the samples");
    }
}
