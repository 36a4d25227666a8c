//! Declares the options of `recorder run` for `recorder sweep`, where each key of a plan takes a list.

use std::path::PathBuf;

use clap::builder::{PossibleValue, Resettable};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use itertools::Itertools;
use run_folder::sweep::Options;

use super::keys::parse_switch;
use super::{ETCD_KEYS, Places, RunOptions, SweepCommand};

/// Options that are about one call of the program, and so do not define a sweep.
const TRANSIENT: [&str; 10] =
    ["dir", "dry-run", "force", "part", "parts", "preset", "print", "print-plan", "resume", "yes"];

/// The options on the command line that define a sweep, as they were typed.
#[derive(Debug, Clone)]
pub struct TypedOptions {
    /// The results folder.
    pub dir: PathBuf,
    /// Also the options that [`SweepCommand`] declares.
    pub options: Options,
}

impl TypedOptions {
    /// Takes back a word that follows a switch, but is not its value, as in `--tls plan.toml`.
    pub(super) fn take_stray(&mut self) -> Option<String> {
        let mut switches =
            self.options.0.iter_mut().filter(|(key, _)| RunOptions::declaration(key).is_some_and(is_switch));
        switches.find_map(|(_, lists)| lists.pop_if(|list| list.split(',').any(|word| parse_switch(word).is_err())))
    }
}

fn is_switch(arg: &Arg) -> bool {
    !arg.get_action().takes_values() || arg.is_require_equals_set()
}

/// Drops the default and the parser, because a plan has its own defaults, and parses each value of a list.
fn to_list(declared: &Arg) -> Arg {
    let mut arg = declared.clone().default_value(Resettable::Reset).value_delimiter(Resettable::Reset);
    if is_switch(declared) {
        arg = arg.num_args(0..=1).require_equals(false).default_missing_value(Resettable::Reset).value_name("on|off");
    }
    if declared.get_long().is_some_and(|key| !ETCD_KEYS.contains(&key)) {
        let help = declared.get_help().map(ToString::to_string).unwrap_or_default();
        let mut help = help.split(" [default:").next().unwrap_or_default().to_owned();
        arg = arg.help(&help);
        let choices = declared.get_possible_values();
        if !choices.is_empty() && !is_switch(declared) {
            help += &format!("\n\n[possible values: {}]", choices.iter().map(PossibleValue::get_name).join(", "));
        }
        arg = arg.long_help(help);
    }
    arg.value_parser(clap::value_parser!(String)).action(ArgAction::Append).help_heading(
        "Options of `recorder run`; each replaces a key of the plan, and takes a list, as in --nodes 3,5,7",
    )
}

impl Args for TypedOptions {
    fn augment_args(command: Command) -> Command {
        let lists = RunOptions::keys().iter().filter_map(|key| RunOptions::declaration(key)).map(to_list);
        let places = Places::augment_args(Command::new("places"));
        let others = places.get_arguments().filter(|arg| arg.get_long().is_some_and(|key| !RunOptions::is_key(key)));
        command.args(lists).args(others)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for TypedOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut options = Options::default();
        for arg in SweepCommand::augment_args(Command::new("sweep")).get_arguments() {
            let Some(name) = arg.get_long().filter(|name| !TRANSIENT.contains(name)) else { continue };
            options.0.extend(read_values(arg, matches).map(|values| (name.to_owned(), values)));
        }
        Ok(Self { dir: matches.get_one("dir").cloned().unwrap_or_default(), options })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Returns the text of each time that an option was given, or `None` if it was not.
fn read_values(arg: &Arg, matches: &ArgMatches) -> Option<Vec<String>> {
    let id = arg.get_id().as_str();
    if !arg.get_action().takes_values() {
        return matches.get_flag(id).then(Vec::new);
    }
    if matches.value_source(id)? == ValueSource::DefaultValue {
        return None;
    }
    let occurrences = matches.get_raw_occurrences(id)?.filter(|values| values.len() > 0);
    Some(occurrences.map(|values| values.map(|value| value.to_string_lossy()).join(",")).collect())
}
