//! Reads and checks the definitions of applications: shipped ones, TOML files, and command lines.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;

use itertools::Itertools;
use recorder_system::error::{Error, Result};
use run_folder::spec::{AppSpec, Copies, ProbeSpec, ProgramSpec, SHIPPED_APPS};

use super::launcher::find_program;
use super::{log, placeholders, secrets};

const FILE_MIB_MAX: u64 = 1;
/// Limit on programs, on probes, on events, and on the copies of each.
const ITEMS_MAX: usize = 32;
const RATE_PER_S: RangeInclusive<f64> = 0.01..=1000.0;

/// Returns the shipped applications.
pub fn shipped() -> impl Iterator<Item = AppSpec> {
    SHIPPED_APPS.iter().map(|(name, text)| parse(name, text).expect("shipped applications are valid"))
}

/// Reads the value of `--app`: a shipped application, a file, or a command. Returns whether it is a command.
pub fn load(source: &str) -> Result<(AppSpec, bool), Error> {
    if let Some((name, text)) = SHIPPED_APPS.iter().find(|(name, _)| *name == source) {
        return Ok((parse(name, text)?, false));
    }
    let path = Path::new(source);
    // A command may end in the name of its configuration file.
    if source.ends_with(".toml") && (path.exists() || !source.contains(' ')) {
        let spec = read_file(source)
            .map_err(|error| error.hint("run `recorder app patroni` to see an example application file"))?;
        return Ok((spec, false));
    }
    let command = split_command(source)?;
    let name = plain_name(&command[0]);
    let program = ProgramSpec { name: name.clone(), command, ..ProgramSpec::default() };
    Ok((AppSpec { name, programs: vec![program], ..AppSpec::default() }, true))
}

/// Reads an application's file.
pub fn read_file(path: &str) -> Result<AppSpec> {
    run_folder::input::read_text(Path::new(path), FILE_MIB_MAX)
        .map_err(|error| Error::new(error.to_string()))
        .and_then(|text| parse(&plain_name(path.trim_end_matches(".toml")), &text))
        .map_err(|error| error.context(path))
}

/// Parses the value of `--probe` or `--ready`: a URL, or a command.
pub fn probe(text: &str) -> Result<ProbeSpec, Error> {
    let probe = if is_url(text) {
        ProbeSpec { name: text.to_owned(), url: Some(text.to_owned()), ..ProbeSpec::default() }
    } else {
        ProbeSpec { name: text.to_owned(), command: split_command(text)?, ..ProbeSpec::default() }
    };
    check_probe(&probe)?;
    Ok(probe)
}

/// Checks the value of `--event`.
pub fn check_pattern(pattern: &str) -> Result<()> {
    if log::compile(pattern)?.is_match(b"") {
        return Err(Error::new(format!("the pattern {pattern:?} matches an empty line"))
            .hint("use a pattern that matches only the event's log lines"));
    }
    Ok(())
}

fn is_url(text: &str) -> bool {
    text.starts_with("http://") || text.starts_with("https://")
}

/// Splits a command into words as a shell would, without running one.
fn split_command(text: &str) -> Result<Vec<String>, Error> {
    let words = shlex::split(text).ok_or_else(|| Error::new("the command has an unclosed quote"))?;
    if let Some(operator) = words.iter().find(|word| ["|", "||", "&", "&&", ">", "<", "2>&1"].contains(&word.as_str()))
    {
        return Err(Error::new(format!("`{operator}` is not supported, because the command is not run in a shell"))
            .hint("put the command in a shell script"));
    }
    check_command(&words)?;
    Ok(words)
}

/// Returns the last part of a path, with only the characters of names.
fn plain_name(path: &str) -> String {
    let name = path.rsplit('/').next().unwrap_or_default().replace(|c| !is_name_character(c), "_");
    if name.is_empty() { "app".to_owned() } else { name.chars().take(64).collect() }
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.".contains(c)
}

fn parse(default_name: &str, text: &str) -> Result<AppSpec> {
    let text = text.trim_start_matches('\u{feff}');
    let mut spec: AppSpec = toml::from_str(text).map_err(|error| {
        let start = error.span().map_or(0, |span| span.start);
        let line = text.bytes().take(start).filter(|byte| *byte == b'\n').count() + 1;
        format!("line {line}: {}", error.message())
    })?;
    if spec.name.is_empty() {
        default_name.clone_into(&mut spec.name);
    }
    for program in spec.programs.iter_mut().filter(|program| program.name.is_empty()) {
        program.name = plain_name(program.command.first().map_or("", String::as_str));
    }
    check(&spec)?;
    Ok(spec)
}

/// Checks everything that does not depend on the machine.
pub fn check(spec: &AppSpec) -> Result<()> {
    if spec.programs.is_empty() {
        return Err("at least one [[program]] block is required".into());
    }
    for (what, count) in
        [("programs", spec.programs.len()), ("probes", spec.probes.len()), ("events", spec.events.len())]
    {
        if count > ITEMS_MAX {
            return Err(Error::new(format!("too many {what}: found {count}, but the limit is {ITEMS_MAX}")));
        }
    }
    check_unique("programs", spec.programs.iter().map(|program| &program.name))?;
    check_unique("probes", spec.probes.iter().map(|probe| &probe.name))?;
    if spec.programs.iter().filter(|program| program.election.is_some()).count() > 1 {
        return Err("only one [[program]] can define an `election`".into());
    }
    if spec.too_slow.ms == 0 || spec.too_slow.ms > spec.deadline.ms {
        return Err(Error::new(format!(
            "`too-slow` ({}) must be greater than 0 and must not exceed `deadline` ({})",
            spec.too_slow, spec.deadline
        )));
    }
    for pattern in &spec.path {
        glob::Pattern::new(pattern).map_err(|error| format!("invalid pattern {pattern:?} in `path`: {}", error.msg))?;
    }
    check_variables(&spec.env)?;
    spec.setup.iter().try_for_each(|command| check_command(command)).map_err(|error| error.context("setup"))?;
    for (name, pattern) in &spec.events {
        check_pattern(pattern).map_err(|error| error.context(format_args!("event {name:?}")))?;
    }
    for program in &spec.programs {
        check_program(program).map_err(|error| error.context(format_args!("program {:?}", program.name)))?;
    }
    for probe in &spec.probes {
        let checked = if probe.name.is_empty() { Err("`name` is required".into()) } else { check_probe(probe) };
        checked.map_err(|error| error.context(format_args!("probe {:?}", probe.name)))?;
    }
    Ok(())
}

fn check_unique<'a>(what: &str, names: impl Iterator<Item = &'a String>) -> Result<()> {
    match names.sorted().tuple_windows().find(|(name, next)| name == next) {
        Some((name, _)) => Err(Error::new(format!("two {what} are named {name:?}, but names must be unique"))),
        None => Ok(()),
    }
}

fn check_program(program: &ProgramSpec) -> Result<()> {
    if !program.name.chars().all(is_name_character) {
        return Err("the name can only contain letters, digits, '-', '_' and '.'".into());
    }
    check_command(&program.command)?;
    check_copies(program.copies)?;
    check_variables(&program.env)?;
    for (name, content) in &program.files {
        if !name.replace("{copy}", "0").chars().all(is_name_character) {
            return Err(Error::new(format!(
                "file {name:?}: the name can only contain letters, digits, '-', '_', '.' and {{copy}}"
            )));
        }
        placeholders::check(content).map_err(|error| error.context(format_args!("file {name:?}")))?;
    }
    if let Some(election) = &program.election {
        [&election.active].into_iter().chain(&election.inactive).try_for_each(|pattern| check_pattern(pattern))?;
    }
    program.ready.iter().try_for_each(check_probe).map_err(|error| error.context("ready"))
}

fn check_probe(probe: &ProbeSpec) -> Result<()> {
    check_copies(probe.copies)?;
    if probe.rate.is_some_and(|rate| !RATE_PER_S.contains(&rate)) {
        return Err(Error::new(format!(
            "`rate` must be between {} and {} per second",
            RATE_PER_S.start(),
            RATE_PER_S.end()
        )));
    }
    let has_http_keys = probe.method.is_some() || !probe.headers.is_empty() || !probe.body.is_empty();
    match (&probe.url, probe.command.is_empty()) {
        (Some(url), true) if is_url(url) => {
            let mut texts = [url, &probe.body].into_iter().chain(probe.headers.values());
            texts.try_for_each(|text| placeholders::check(text).map(drop))
        }
        (Some(url), true) => Err(Error::new(format!("the URL {url:?} must start with http:// or https://"))),
        (None, false) if has_http_keys => Err("`method`, `headers` and `body` can only be used with `url`".into()),
        (None, false) => check_command(&probe.command),
        _ => Err("exactly one of `url` and `command` is required".into()),
    }
}

fn check_command(words: &[String]) -> Result<()> {
    if words.first().is_none_or(String::is_empty) {
        return Err("the command is empty".into());
    }
    words.iter().try_for_each(|word| placeholders::check(word).map(drop))
}

fn check_copies(copies: Copies) -> Result<()> {
    if (1..=ITEMS_MAX).contains(&copies.count(1)) {
        Ok(())
    } else {
        Err(Error::new(format!("`copies` must be between 1 and {ITEMS_MAX}")))
    }
}

fn check_variables(variables: &BTreeMap<String, String>) -> Result<()> {
    for (name, value) in variables {
        placeholders::check(value).map_err(|error| error.context(format_args!("env: {name}")))?;
    }
    Ok(())
}

fn probes(spec: &AppSpec) -> impl Iterator<Item = &ProbeSpec> {
    spec.programs.iter().filter_map(|program| program.ready.as_ref()).chain(&spec.probes)
}

/// Returns all commands of an application.
pub(crate) fn commands(spec: &AppSpec) -> impl Iterator<Item = &Vec<String>> {
    let programs = spec.programs.iter().map(|program| &program.command);
    spec.setup
        .iter()
        .chain(programs)
        .chain(probes(spec).map(|probe| &probe.command))
        .filter(|command| !command.is_empty())
}

/// Returns the commands, variables and files of an application.
fn program_texts(spec: &AppSpec) -> impl Iterator<Item = &String> {
    let texts = spec.programs.iter().flat_map(|program| program.env.values().chain(program.files.values()));
    texts.chain(spec.env.values()).chain(commands(spec).flatten())
}

/// Whether an application is told to keep its keys below `{prefix}`.
pub(crate) fn uses_prefix(spec: &AppSpec) -> bool {
    secrets::restore_values(spec).is_ok_and(|spec| program_texts(&spec).any(|text| placeholders::has_prefix(text)))
}

/// Checks that the placeholders of an application have values, in this environment and with this many members.
pub fn check_placeholders(spec: &AppSpec, members: usize) -> Result<()> {
    let spec = &secrets::restore_values(spec)?;
    let requests = probes(spec).flat_map(|probe| probe.url.iter().chain([&probe.body]).chain(probe.headers.values()));
    let texts: Vec<_> = program_texts(spec).chain(requests).collect();
    secrets::check_hidden(texts.iter().flat_map(|text| placeholders::secret_names(text)))?;
    texts.iter().try_for_each(|text| placeholders::check_values(text, members))
}

/// Checks that the programs of an application are installed.
pub fn check_installed(spec: &AppSpec) -> Result<()> {
    // The path of a program with a placeholder is known only during the run.
    let names = commands(spec).map(|command| &command[0]).filter(|name| placeholders::check(name) == Ok(false));
    let missing =
        names.chain(&spec.needs).filter(|name| find_program(spec, name).is_none()).sorted().dedup().join(", ");
    if missing.is_empty() {
        return Ok(());
    }
    let hint = if spec.install.is_empty() {
        let shipped = SHIPPED_APPS.map(|(name, _)| name).join(", ");
        format!("use a program on PATH, the path to an executable, a .toml file, or one of {shipped}")
    } else {
        spec.install.clone()
    };
    Err(Error::environment(format!("--app {}: command not found: {missing}", spec.name)).hint(hint))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn shipped_applications_survive_the_manifest_and_keep_to_their_prefix() {
        for spec in shipped() {
            assert_eq!(serde_json::from_value::<AppSpec>(serde_json::to_value(&spec).unwrap()).unwrap(), spec);
            assert!(uses_prefix(&spec) && spec.elected().is_some(), "{}", spec.name);
        }
    }

    #[test]
    fn invalid_files_are_refused_with_the_place_and_the_cause() {
        let program = "[[program]]\ncommand = ['server']\n";
        let endings = [
            "copies = 0",
            "copies = 'all'",
            "restart = '5'",
            "files = { '../x' = '' }",
            "env = { A = '{endpont}' }",
            "election = { role = 'x', active = '(' }",
            "[[program]]\ncommand = ['/bin/server']",
            "[[probe]]\nname = 'p'\nurl = 'localhost:80'",
            "[[probe]]\nname = 'p'\ncommand = ['true']\nbody = 'x'",
            "[events]\nall = '.*'",
        ];
        let errors = endings.map(|ending| parse("mine", &format!("{program}{ending}")).unwrap_err());
        insta::assert_snapshot!(errors.iter().join("\n"));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(42), failure_persistence: None, cases: 64, ..Default::default() })]

        #[test]
        fn quoted_words_stay_words(words in prop::collection::vec(r#"[a-z][a-z '"$;*\\é]{0,8}"#, 1..5)) {
            let line = shlex::try_join(words.iter().map(String::as_str)).unwrap();
            prop_assert_eq!(split_command(&line).unwrap(), words);
        }

        #[test]
        fn damaged_files_never_panic(file in 0..SHIPPED_APPS.len(), start in 0..3000_usize, length in 0..40_usize, junk in "\\PC{0,5}") {
            let text = SHIPPED_APPS[file].1;
            let start = start % text.len();
            let damaged = format!("{}{junk}{}", &text[..start], &text[(start + length).min(text.len())..]);
            if let Ok(spec) = parse("mine", &damaged) {
                prop_assert!(spec.programs.iter().all(|program| !program.command.is_empty()));
            }
        }
    }
}
