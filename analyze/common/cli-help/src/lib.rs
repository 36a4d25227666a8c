//! Adds help in two levels to a clap command: `-h` shows examples and common options, `--help` shows everything.
//!
//! `-h` shows the first paragraph of an option's doc comment, without clap's list of possible values. For a common
//! option, that paragraph must fit on one line and name the values that matter.

mod format;
mod hints;
mod redact;
mod suggest;

use std::io::{self, Write};

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, Command, Parser};

pub use format::FormatShortcuts;
pub use redact::redact;
pub use suggest::suggest;

/// The parts of a program's help that its clap definition does not have.
#[derive(Debug)]
pub struct Help {
    /// Examples for a new user.
    pub examples: &'static [&'static str],
    /// All visible commands, in the order in which they are listed.
    pub groups: &'static [Group],
}

/// Commands with a common purpose.
#[derive(Debug)]
pub struct Group {
    /// The heading, without a colon.
    pub title: &'static str,
    /// One page for each command.
    pub pages: &'static [Page],
}

/// The help of a command and its subcommands. Options are named without dashes.
#[derive(Debug)]
pub struct Page {
    /// The name of the command.
    pub name: &'static str,
    /// Lines of shell.
    pub examples: &'static [&'static str],
    /// The options that `-h` shows, in this order.
    pub common: &'static [&'static str],
    /// Sets of inherited options that do not apply to the command. They are refused, and never shown.
    pub hidden: &'static [&'static [&'static str]],
}

impl Help {
    /// Parses the arguments of this process, or prints help or an error and exits.
    pub fn parse<P: Parser>(&self) -> P {
        // Valid arguments never reach the help, so it cannot slow down or change their parsing.
        self.try_parse().unwrap_or_else(|error| {
            let mut program = self.add_short_help(self.add_long_help(P::command()));
            let mut error = program.try_get_matches_from_mut(std::env::args_os()).err().unwrap_or(error);
            self.replace_tips(&mut error, &program, std::env::args_os().skip(1));
            redact::hide_stray_password(&mut error);
            print_and_exit(&error)
        })
    }

    fn try_parse<P: Parser>(&self) -> Result<P, clap::Error> {
        let mut program = P::command();
        let matches = program.try_get_matches_from_mut(std::env::args_os())?;
        if let Some((name, given)) = matches.subcommand()
            && let Some(command) = program.find_subcommand(name)
            && let Some(page) = self.page(command)
            && let Some(hidden) = command.get_arguments().find(|arg| {
                page.hides(arg) && given.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine)
            })
        {
            let option = hidden.get_long().unwrap_or_default();
            let message = format!("--{option} does not apply to `{} {name}`\nhint: omit it\n", program.get_name());
            return Err(clap::Error::raw(ErrorKind::ArgumentConflict, message));
        }
        P::from_arg_matches(&matches)
    }

    /// Adds the examples and hides options, for `--help` and manual pages.
    pub fn add_long_help(&self, program: Command) -> Command {
        let globals: Vec<Arg> = program.get_arguments().filter(|arg| arg.is_global_set()).cloned().collect();
        add_examples(program, self.examples).mut_subcommands(|command| match self.page(&command) {
            // clap keeps a command's copy of a global option, so the copy can be hidden.
            Some(page) => page.add_long_help(command.args(globals.iter().filter(|arg| page.hides(arg)))),
            None => command,
        })
    }

    fn add_short_help(&self, mut program: Command) -> Command {
        program.build();
        // clap has only one heading for subcommands.
        let template = format!(
            "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{}{}{{options}}{{after-help}}",
            self.format_groups(&program),
            heading(&program, "Options"),
        );
        let footer = format!(
            "{}\nUse `{} <COMMAND> -h` for examples and common options, or --help for everything.",
            format_examples(&program, self.examples),
            program.get_name(),
        );
        program
            .help_template(template)
            .after_help(footer)
            .mut_args(|arg| if arg.is_global_set() { arg.hide_short_help(true) } else { arg })
            .mut_subcommands(|command| match self.page(&command) {
                Some(page) => page.add_short_help(command),
                None => command,
            })
    }

    fn format_groups(&self, program: &Command) -> String {
        let style = program.get_styles().get_literal();
        let width = self.pages().map(|page| page.name.len()).max().unwrap_or(0);
        let mut text = String::new();
        for group in self.groups {
            text += &heading(program, group.title);
            for Page { name, .. } in group.pages {
                let about = program.find_subcommand(name).and_then(Command::get_about).unwrap_or_default();
                text += &format!("  {style}{name:width$}{style:#}  {about}\n");
            }
            text.push('\n');
        }
        text
    }

    fn pages(&self) -> impl Iterator<Item = &Page> {
        self.groups.iter().flat_map(|group| group.pages)
    }

    fn page(&self, command: &Command) -> Option<&Page> {
        self.pages().find(|page| page.name == command.get_name())
    }

    /// Checks the help against the program's definition. For tests, like [`Command::debug_assert`].
    ///
    /// # Panics
    /// If a command is not in exactly one group, an option does not exist, or the program rejects an example.
    pub fn assert_matches(&self, mut program: Command) {
        for name in program.get_subcommands().filter(|command| !command.is_hide_set()).map(Command::get_name) {
            assert_eq!(self.pages().filter(|page| page.name == name).count(), 1, "{name} must be in one group");
        }
        program.build();
        for page in self.pages() {
            let command = program.find_subcommand(page.name).expect(page.name);
            for option in page.common.iter().chain(page.hidden.iter().copied().flatten()) {
                assert!(has_option(command, option), "{} has no --{option}", page.name);
            }
        }
        for example in self.pages().flat_map(|page| page.examples).chain(self.examples) {
            let words = shlex::split(example).expect(example);
            for args in words.split(|word| word == "|" || word == ">") {
                if args.first().is_some_and(|name| name == program.get_name())
                    && let Err(error) = program.try_get_matches_from_mut(args)
                {
                    panic!("{example}\n{error}");
                }
            }
        }
    }
}

/// As [`clap::Error::exit`], but fails if the help or the version cannot be written. A closed pipe is not an error.
fn print_and_exit(message: &clap::Error) -> ! {
    if message.use_stderr() {
        let text = message.to_string();
        let redacted = redact(&text);
        // Otherwise clap prints it, in colour.
        if redacted != text {
            let _ = write!(io::stderr(), "{redacted}");
            std::process::exit(message.exit_code());
        }
    }
    if let Err(error) = message.print().and_then(|()| io::stdout().flush())
        && !message.use_stderr()
        && error.kind() != io::ErrorKind::BrokenPipe
    {
        let _ = writeln!(
            io::stderr(),
            "error: cannot write to standard output: {error}\nhint: free up disk space, or redirect the output elsewhere"
        );
        std::process::exit(1);
    }
    std::process::exit(message.exit_code())
}

impl Page {
    fn hides(&self, arg: &Arg) -> bool {
        self.hidden.iter().copied().flatten().any(|name| arg.get_long() == Some(*name))
    }

    fn add_long_help(&self, command: Command) -> Command {
        add_examples(command, self.examples)
            .mut_args(|arg| if self.hides(&arg) { arg.hide(true) } else { arg })
            .mut_subcommands(|subcommand| self.add_long_help(subcommand))
    }

    fn add_short_help(&self, command: Command) -> Command {
        let mut text = format_examples(&command, self.examples);
        if !command.has_subcommands() {
            text += &format!("\n{}", self.format_common_options(command.clone()));
        }
        text += &format!("\nUse `{} --help` for all options and details.", command.get_bin_name().unwrap_or(self.name));
        command
            .after_help(text)
            .mut_args(|arg| arg.hide_short_help(true))
            .mut_subcommands(|subcommand| self.add_short_help(subcommand))
    }

    /// Takes a copy of the command, because clap applies headings, order and possible values to both levels of help.
    fn format_common_options(&self, command: Command) -> String {
        let command = command.mut_args(|arg| match self.common.iter().position(|name| arg.get_long() == Some(*name)) {
            Some(position) => arg.help_heading("Common options").display_order(position).hide_possible_values(true),
            None if arg.is_positional() => arg.hide_possible_values(true),
            None => arg.hide(true),
        });
        command.help_template("{all-args}").render_help().ansi().to_string()
    }
}

fn add_examples(command: Command, examples: &[&str]) -> Command {
    let details = command.get_after_long_help().unwrap_or_default();
    let text = format!("{}\n{details}", format_examples(&command, examples));
    command.after_long_help(text)
}

fn format_examples(command: &Command, examples: &[&str]) -> String {
    format!("{}  {}\n", heading(command, "Examples"), examples.join("\n  "))
}

fn heading(command: &Command, title: &str) -> String {
    let style = command.get_styles().get_header();
    format!("{style}{title}:{style:#}\n")
}

fn has_option(command: &Command, name: &str) -> bool {
    command.get_arguments().any(|arg| arg.get_long() == Some(name))
        || command.get_subcommands().any(|subcommand| has_option(subcommand, name))
}
