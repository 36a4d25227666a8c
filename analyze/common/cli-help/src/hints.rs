//! Replaces clap's tips, which go by spelling alone, with what the user probably meant.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command, Error};

use crate::Help;
use crate::suggest::{find_spelling, find_synonym, suggest};

/// The commands that people look for in the wrong program.
const PROGRAMS: [(&str, &[&str]); 2] = [
    ("analyze", &["analyze", "compare", "diagnose", "gate", "import", "list", "plot", "report", "summary", "verdict"]),
    ("recorder", &["bench", "collect", "doctor", "run", "status", "sweep", "test"]),
];

impl Help {
    pub(crate) fn replace_tips(&self, error: &mut Error, program: &Command, args: impl Iterator<Item = OsString>) {
        let invalid = context(error, ContextKind::InvalidArg);
        let parsed = args.take_while(|arg| arg.to_string_lossy().split('=').next() != Some(invalid));
        let command = parsed.fold(program, |command, arg| command.find_subcommand(arg).unwrap_or(command));
        let tip = match error.kind() {
            ErrorKind::UnknownArgument if command.has_subcommands() => {
                Some(format!("options follow the command; '{} -h' lists the commands", full_name(command)))
            }
            // A program and its arguments need clap's advice about `--`.
            ErrorKind::UnknownArgument if command.get_arguments().any(Arg::is_last_set) => return,
            ErrorKind::UnknownArgument => {
                // clap has put its own guess into the usage.
                error.insert(ContextKind::Usage, ContextValue::StyledStr(command.clone().render_usage()));
                Some(self.argument_tip(context(error, ContextKind::InvalidArg), command, program))
            }
            ErrorKind::InvalidSubcommand => Some(command_tip(context(error, ContextKind::InvalidSubcommand), command)),
            ErrorKind::InvalidValue => value_tip(error, command),
            ErrorKind::MissingRequiredArgument => self.example(command, program),
            _ => return,
        };
        use ContextKind::{Suggested, SuggestedArg, SuggestedSubcommand, SuggestedValue};
        for kind in [Suggested, SuggestedArg, SuggestedSubcommand, SuggestedValue] {
            error.remove(kind);
        }
        if let Some(tip) = tip {
            error.insert(Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        }
    }

    fn argument_tip(&self, arg: &str, command: &Command, program: &Command) -> String {
        let options = option_names(command);
        let options = Vec::from_iter(options.iter().map(String::as_str));
        let word = arg.trim_start_matches('-');
        let is_number = word.starts_with(|c: char| c.is_ascii_digit());
        if is_number && word != arg {
            return "join a negative value to its option with '='".to_owned();
        }
        if is_number && options.contains(&"--value") {
            return format!("for the level of a fault, use '--value {arg}'");
        }
        let replacement = find_synonym(word, &options)
            .map(str::to_owned)
            .or_else(|| option_with_value(command, word))
            .or_else(|| find_spelling(word, &options).map(str::to_owned));
        if let Some(replacement) = replacement {
            return format!("use '{replacement}'");
        }
        if command.get_positionals().any(|positional| positional.get_id() == word) {
            return format!("pass the {word} without '{arg}'");
        }
        let owners = program.get_subcommands().filter(|other| option_names(other).iter().any(|name| name == arg));
        let owners = Vec::from_iter(owners.take(3).map(full_name));
        if !owners.is_empty() {
            return format!("'{arg}' is an option of '{}'", owners.join("', '"));
        }
        let example = self.example(command, program).map_or(String::new(), |example| format!("; {example}"));
        format!("'{} -h' lists the common options{example}", full_name(command))
    }

    fn example(&self, command: &Command, program: &Command) -> Option<String> {
        let start = format!("{} {} ", program.get_name(), command.get_name());
        let example = self.page(command)?.examples.iter().find(|example| example.starts_with(&start))?;
        Some(format!("for example: {}", example.split(" #").next()?.trim_end()))
    }
}

fn command_tip(word: &str, parent: &Command) -> String {
    let program = full_name(parent);
    let commands = Vec::from_iter(parent.get_subcommands().filter(|command| !command.is_hide_set()));
    let names = Vec::from_iter(commands.iter().map(|command| command.get_name()));
    if let Some((other, _)) = PROGRAMS.iter().find(|(_, names)| names.contains(&word)) {
        return if *other == word {
            format!("'{other}' is a separate program")
        } else {
            format!("use '{other} {word}'")
        };
    }
    let replacement = suggest(word, &names).map(str::to_owned).or_else(|| {
        commands
            .iter()
            .find_map(|command| Some(format!("{} {}", command.get_name(), option_with_value(command, word)?)))
    });
    match replacement {
        Some(replacement) => format!("use '{program} {replacement}'"),
        None if names.contains(&"verdict") => {
            format!("begin with a command, such as 'verdict'; '{program} -h' lists them")
        }
        None => format!("begin with a command; '{program} -h' lists them"),
    }
}

fn value_tip(error: &Error, command: &Command) -> Option<String> {
    let value = context(error, ContextKind::InvalidValue);
    let ContextValue::Strings(valid) = error.get(ContextKind::ValidValue)? else { return None };
    let mut known = Vec::from_iter(valid.iter().map(String::as_str));
    // Image formats are chosen by the file's name.
    known.extend(known.contains(&"svg").then_some("--output"));
    let replacement = suggest(value, &known).map(str::to_owned).or_else(|| option_with_value(command, value))?;
    Some(format!("use '{replacement}'"))
}

/// Returns the option that takes this value, as in `--format csv`.
fn option_with_value(command: &Command, value: &str) -> Option<String> {
    let mut options = command.get_opts().filter(|option| !option.is_hide_set());
    let option = options.find(|option| option.get_possible_values().iter().any(|known| known.get_name() == value))?;
    Some(format!("--{} {value}", option.get_long()?))
}

fn option_names(command: &Command) -> Vec<String> {
    let options = command.get_arguments().filter(|option| !option.is_hide_set() && !command.is_hide_set());
    options.filter_map(Arg::get_long).map(|name| format!("--{name}")).collect()
}

fn full_name(command: &Command) -> &str {
    command.get_bin_name().unwrap_or(command.get_name())
}

fn context(error: &Error, kind: ContextKind) -> &str {
    if let Some(ContextValue::String(text)) = error.get(kind) { text } else { "" }
}
