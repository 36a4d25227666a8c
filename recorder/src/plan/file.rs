//! Parses plan files: TOML with the line number of each value, for messages. [`super::sweep`] interprets the values.

mod print;

use std::cell::Cell;
use std::collections::BTreeMap;

use std::io::ErrorKind;
use std::ops::Range;
use std::path::Path;

use itertools::Itertools;
use recorder_system::error::{Error, Result};
use run_folder::manifest::Role;
use run_folder::units::Scale;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::range;
use crate::cli::{ClusterKind, Places, RunOptions, host_name};

/// Limit on the size of a plan file.
const PLAN_MAX_MIB: u64 = 1;
/// Limit on the values that all ranges of a plan expand to.
const RANGE_VALUES_MAX: u64 = 100_000;
/// Limit on the length of the template of a label.
const TEMPLATE_BYTES_MAX: usize = 1_000;
const RANGE_WORDS: [&str; 4] = ["from", "to", "count", "scale"];
/// Keys of a block besides the options of `recorder run`.
const BLOCK_WORDS: [&str; 3] = ["label", "combine", WINDOW];
/// Keys at the top level of a plan.
const TOP_WORDS: [&str; 9] =
    ["repeat", "seed", "baselines", "shuffle", "hosts", "run", "etcd", "experiment", "control"];
/// The factor that places the clients.
pub(crate) const CLIENT_AT: &str = "client-at";
/// The factor that places a fault relative to the length of the run.
pub(crate) const WINDOW: &str = "window";
/// The line of a value that an option has replaced.
pub(super) const COMMAND_LINE: usize = 0;
/// The label of the options in `[run]`, which are the experiment of a plan with only `[[etcd]]` blocks.
const LABEL_OF_RUN: &str = "run";

/// A value and its line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Located {
    /// The value as text, without quotes.
    pub text: String,
    /// Its line, counted from 1.
    pub line: usize,
}

/// An option and its values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Factor {
    /// The option's name, without dashes.
    pub name: String,
    /// Its values; a single one if there is neither a list nor a range.
    pub values: Vec<Located>,
}

impl Factor {
    /// Returns one whose values are from the command line.
    pub(super) fn typed(name: &str, texts: impl IntoIterator<Item = String>) -> Self {
        let values = texts.into_iter().map(|text| Located { text, line: COMMAND_LINE });
        Self { name: name.to_owned(), values: values.collect() }
    }

    /// Returns the part of a template that gives labels such as `rate100` or `attach-pinned`.
    pub(super) fn placeholder_with_name(&self) -> String {
        let separator = label_separator(self.values.iter().map(|value| value.text.as_str()));
        format!("{0}{separator}{{{0}}}", self.name)
    }
}

/// Returns what stands between a key and these values in labels.
pub(super) fn label_separator<'a>(mut values: impl Iterator<Item = &'a str>) -> &'static str {
    if values.all(|value| value.starts_with(|c: char| c.is_ascii_digit())) { "" } else { "-" }
}

/// How the lists of a block are combined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Combine {
    /// Every value with every value of the others.
    Cross,
    /// The first values together, the second ones, and so on.
    Zip,
}

/// A block of runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Block {
    /// The line of its header.
    pub line: usize,
    /// Whether its faults are experiments, or controls that must show no effect.
    pub role: Role,
    /// Template for the labels.
    pub label: Located,
    /// How its lists are combined.
    pub combine: Combine,
    /// Its options in the order of the file.
    pub factors: Vec<Factor>,
}

/// A parsed plan file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PlanFile {
    /// Its name in messages, as in `plan.toml`.
    pub name: String,
    /// Whether the user named neither a file nor a preset.
    pub is_default: bool,
    /// Number of times that each run is repeated.
    pub repeat: Option<u32>,
    /// Seed for the order and for the runs' seeds.
    pub seed: Option<u64>,
    /// Number of baselines in each repeat, spread evenly.
    pub baselines: Option<u32>,
    /// Whether the runs are shuffled; otherwise they follow the order of the file.
    pub shuffle: bool,
    /// The hosts of `--hosts`, if it is not typed.
    pub hosts: Vec<String>,
    /// `--cluster` and `--endpoints`, which decide whether the names of the members are known in advance.
    pub cluster: ClusterKind,
    pub endpoints: Option<String>,
    /// Options of every run.
    pub common: Vec<Factor>,
    /// The etcd versions and flags of its `[[etcd]]` blocks; every run is made with each.
    pub etcd: Vec<Vec<Factor>>,
    /// The blocks, experiments first.
    pub blocks: Vec<Block>,
    /// Replacements for values of `etcd` in labels; empty until [`Self::with_versions_in_labels`].
    pub etcd_label_texts: BTreeMap<String, String>,
    /// Replaces the default of `baselines`, which would otherwise change as a resumed sweep grows.
    pub earlier_baselines: Option<usize>,
}

impl PlanFile {
    /// Reads the text of a plan file.
    pub(crate) fn read_text(path: &Path) -> Result<String> {
        run_folder::input::read_text(path, PLAN_MAX_MIB).map_err(|error| {
            let is_too_large = error.kind() == ErrorKind::FileTooLarge;
            Error::usage(format!("cannot read the plan {}: {error}", path.display()))
                .hints(is_too_large.then_some("use ranges instead of long lists, or split the plan"))
        })
    }

    /// Returns the places with the plan's hosts, unless another cluster was typed.
    pub(crate) fn places(&self, typed: &Places) -> Places {
        let is_other = !typed.hosts.is_empty() || typed.endpoints.is_some() || typed.cluster != ClusterKind::Auto;
        Places { hosts: if is_other { typed.hosts.clone() } else { self.hosts.clone() }, ..typed.clone() }
    }

    /// Returns the plan with the versions of etcd binaries in its labels instead of their paths. Runs the binaries.
    pub(crate) fn with_versions_in_labels(&self) -> Self {
        let values = self.factors().filter(|factor| factor.name == "etcd").flat_map(|factor| &factor.values);
        let values: Vec<_> = values.map(|value| value.text.as_str()).collect();
        Self { etcd_label_texts: super::etcd::label_texts(&values), ..self.clone() }
    }

    /// Gives an option one value in all runs.
    pub(crate) fn set_for_all(&mut self, key: &str, text: &str) {
        let blocks = self.blocks.iter_mut().map(|block| &mut block.factors);
        blocks.chain([&mut self.common]).for_each(|factors| factors.retain(|factor| factor.name != key));
        self.common.push(Factor::typed(key, [text.to_owned()]));
    }

    /// Whether any block has this option.
    pub(crate) fn sets(&self, option: &str) -> bool {
        self.factors().any(|factor| factor.name == option)
    }

    fn factors(&self) -> impl Iterator<Item = &Factor> {
        let in_blocks = self.blocks.iter().flat_map(|block| &block.factors);
        self.common.iter().chain(self.etcd.iter().flatten()).chain(in_blocks)
    }

    /// Returns an error at a line of the plan.
    pub(super) fn error(&self, line: usize, problem: impl Into<Error>) -> Error {
        let error = Error::usage(problem);
        if line == COMMAND_LINE || self.is_default {
            error
        } else {
            error.context(format_args!("{}:{line}", self.name))
        }
    }

    /// Returns the place of all runs' clients.
    pub(crate) fn client_at(&self) -> Option<&str> {
        let factor = self.common.iter().find(|factor| factor.name == CLIENT_AT)?;
        factor.values.first().map(|value| value.text.as_str())
    }

    /// Parses the text of a plan; `name` is used in messages.
    pub(crate) fn parse(name: &str, text: &str) -> Result<Self> {
        let source = Source {
            name,
            line_ends: text.bytes().positions(|byte| byte == b'\n').collect(),
            range_values: Cell::new(0),
        };
        let table =
            DeTable::parse(text).map_err(|error| source.error(error.span().unwrap_or_default(), error.message()))?;
        let mut plan = Self {
            name: name.to_owned(),
            is_default: false,
            repeat: None,
            seed: None,
            baselines: None,
            shuffle: true,
            hosts: Vec::new(),
            cluster: ClusterKind::Auto,
            endpoints: None,
            common: Vec::new(),
            etcd: Vec::new(),
            blocks: Vec::new(),
            etcd_label_texts: BTreeMap::new(),
            earlier_baselines: None,
        };
        for (key, value) in in_order(table.get_ref()) {
            match key.get_ref().as_ref() {
                "repeat" => plan.repeat = Some(source.number(value, "repeat", 1, 10_000)? as u32),
                "seed" => plan.seed = Some(source.number(value, "seed", 0, u64::MAX)?),
                "baselines" => plan.baselines = Some(source.number(value, "baselines", 0, 1_000)? as u32),
                "shuffle" => match value.get_ref() {
                    DeValue::Boolean(shuffle) => plan.shuffle = *shuffle,
                    _ => return Err(source.error(value.span(), "shuffle must be true or false")),
                },
                "hosts" => {
                    for host in source.values("hosts", value)? {
                        let name = host_name(&host.text).map_err(|error| {
                            plan.error(host.line, error.context(format_args!("hosts: {:?}", host.text)))
                        })?;
                        plan.hosts.push(name);
                    }
                }
                "run" => plan.common = source.common(value)?,
                "etcd" => plan.etcd = source.blocks("etcd", value, |table, _| source.etcd(table))?,
                "experiment" => {
                    let block = |table: &DeTable<'_>, span| source.block(Role::Experiment, span, table);
                    plan.blocks.extend(source.blocks("experiment", value, block)?);
                }
                "control" => {
                    let block = |table: &DeTable<'_>, span| source.block(Role::Control, span, table);
                    plan.blocks.extend(source.blocks("control", value, block)?);
                }
                word => return Err(source.unknown(key.span(), word, &TOP_WORDS)),
            }
        }
        if let (true, Some(factor)) = (plan.blocks.is_empty(), plan.etcd.iter().flatten().next()) {
            let line = factor.values[0].line;
            let label = Located { text: LABEL_OF_RUN.to_owned(), line };
            plan.blocks.push(Block {
                line,
                role: Role::Experiment,
                label,
                combine: Combine::Cross,
                factors: Vec::new(),
            });
        }
        if plan.blocks.is_empty() {
            return Err(Error::usage(format!("{name}: the plan has no [[experiment]] block"))
                .hint("run `recorder sweep --preset quick --print-plan` to see an example"));
        }
        plan.blocks.sort_by_key(|block| (block.role == Role::Control, block.line));
        Ok(plan)
    }
}

/// Returns the entries of a table in the order of the file.
fn in_order<'a, 'i>(table: &'a DeTable<'i>) -> Vec<(&'a Spanned<toml::de::DeString<'i>>, &'a Spanned<DeValue<'i>>)> {
    table.iter().sorted_by_key(|(key, _)| key.span().start).collect()
}

/// The text of a plan, for messages with line numbers.
struct Source<'a> {
    name: &'a str,
    /// The offset of each line break.
    line_ends: Vec<usize>,
    /// Number of values in the ranges so far.
    range_values: Cell<u64>,
}

impl Source<'_> {
    fn line(&self, at: usize) -> usize {
        self.line_ends.partition_point(|end| *end < at) + 1
    }

    fn error(&self, span: Range<usize>, problem: impl Into<Error>) -> Error {
        Error::usage(problem).context(format_args!("{}:{}", self.name, self.line(span.start)))
    }

    fn unknown(&self, span: Range<usize>, word: &str, known: &[&str]) -> Error {
        if word == "seed" {
            return self.error(
                span,
                Error::new("seed cannot be set inside a block")
                    .hint("move it to the top of the plan; each run's seed is derived from it"),
            );
        }
        // Keys are options without their dashes.
        let options = Vec::from_iter(known.iter().map(|key| format!("--{key}")));
        let option = cli_help::suggest(word, &Vec::from_iter(options.iter().map(String::as_str)));
        if let Some(nearest) = option.and_then(|option| option.trim_start_matches('-').split(' ').next()) {
            return self
                .error(span, Error::new(format!("unknown key {word:?}")).hint(format!("did you mean {nearest:?}?")));
        }
        self.error(
            span,
            Error::new(format!("unknown key {word:?}"))
                .hint(format!("valid keys here are {}", known.iter().sorted().join(", "))),
        )
    }

    fn number(&self, value: &Spanned<DeValue<'_>>, what: &str, min: u64, max: u64) -> Result<u64> {
        let number = match value.get_ref() {
            DeValue::Integer(number) => u64::from_str_radix(number.as_str(), number.radix()).ok(),
            _ => None,
        };
        number
            .filter(|number| (min..=max).contains(number))
            .ok_or_else(|| self.error(value.span(), format!("{what} must be an integer from {min} to {max}")))
    }

    fn common(&self, value: &Spanned<DeValue<'_>>) -> Result<Vec<Factor>> {
        let DeValue::Table(table) = value.get_ref() else {
            return Err(self.error(
                value.span(),
                Error::new("[run] must be a table of `recorder run` options")
                    .hint("write [run] in single brackets, followed by lines such as duration = \"30s\""),
            ));
        };
        let known: Vec<&str> = RunOptions::keys().iter().copied().chain([WINDOW]).collect();
        let mut common = Vec::new();
        for (key, value) in in_order(table) {
            let name = key.get_ref().as_ref();
            if !known.contains(&name) {
                return Err(self.unknown(key.span(), name, &known));
            }
            if let DeValue::Array(_) | DeValue::Table(_) = value.get_ref() {
                let problem = Error::new(format!("{name} cannot be a list or a range in [run]"))
                    .hint("move it to an [[experiment]] block to get one run per value");
                return Err(self.error(value.span(), problem));
            }
            common.push(Factor { name: name.to_owned(), values: vec![self.scalar(name, value)?] });
        }
        Ok(common)
    }

    fn blocks<T>(
        &self,
        word: &str,
        value: &Spanned<DeValue<'_>>,
        block: impl Fn(&DeTable<'_>, Range<usize>) -> Result<T>,
    ) -> Result<Vec<T>> {
        let not_tables = || {
            self.error(
                value.span(),
                Error::new(format!("{word} must be an array of tables"))
                    .hint(format!("start each block with [[{word}]], in double brackets")),
            )
        };
        let DeValue::Array(array) = value.get_ref() else { return Err(not_tables()) };
        let of_value = |value: &Spanned<DeValue<'_>>| match value.get_ref() {
            DeValue::Table(table) => block(table, value.span()),
            _ => Err(not_tables()),
        };
        array.iter().map(of_value).collect()
    }

    fn etcd(&self, table: &DeTable<'_>) -> Result<Vec<Factor>> {
        let factor = |(key, value): (&Spanned<toml::de::DeString<'_>>, &Spanned<DeValue<'_>>)| {
            let name = key.get_ref().to_string();
            if name == "version" {
                return Err(self.error(
                    key.span(),
                    Error::new("unknown key \"version\" in [[etcd]]")
                        .hint("use etcd = \"3.7\" to select a version; all other keys are etcd flags"),
                ));
            }
            if name == "combine" {
                let problem = Error::new("combine cannot be set in [[etcd]], whose lists give every combination");
                return Err(self.error(key.span(), problem.hint("write an [[etcd]] block for each pair of values")));
            }
            Ok(Factor { values: self.values(&name, value)?, name })
        };
        in_order(table).into_iter().map(factor).collect()
    }

    fn block(&self, role: Role, header: Range<usize>, table: &DeTable<'_>) -> Result<Block> {
        let known: Vec<&str> = RunOptions::keys().iter().copied().chain(BLOCK_WORDS).collect();
        let (mut label, mut combine, mut factors) = (None, Combine::Cross, Vec::new());
        for (key, value) in in_order(table) {
            let name = key.get_ref().as_ref();
            match name {
                "label" if matches!(value.get_ref(), DeValue::Array(_) | DeValue::Table(_)) => {
                    let problem = Error::new("label must be a single string")
                        .hint("use a placeholder such as {value} to give each run its own label");
                    return Err(self.error(value.span(), problem));
                }
                "label" => label = Some(self.scalar(name, value)?),
                "combine" => {
                    combine = match self.scalar(name, value)?.text.as_str() {
                        "cross" => Combine::Cross,
                        "zip" => Combine::Zip,
                        _ => return Err(self.error(value.span(), "combine must be \"cross\" or \"zip\"")),
                    }
                }
                _ if !known.contains(&name) => return Err(self.unknown(key.span(), name, &known)),
                _ => factors.push(Factor { name: name.to_owned(), values: self.values(name, value)? }),
            }
        }
        let line = self.line(header.start);
        let missing =
            Error::new("this block has no label").hint("add one, for example label = \"delay{value.number}_{window}\"");
        let varied = factors.iter().filter(|factor| factor.values.len() > 1);
        let template = varied.map(Factor::placeholder_with_name).join("_");
        let label = label.or_else(|| (!template.is_empty()).then_some(Located { text: template, line }));
        let label = label.ok_or_else(|| self.error(header, missing))?;
        if label.text.len() > TEMPLATE_BYTES_MAX {
            let problem = format!("label must be at most {TEMPLATE_BYTES_MAX} characters long");
            return Err(Error::usage(format!("{}:{}: {problem}", self.name, label.line)));
        }
        Ok(Block { line, role, label, combine, factors })
    }

    fn values(&self, name: &str, value: &Spanned<DeValue<'_>>) -> Result<Vec<Located>> {
        match value.get_ref() {
            DeValue::Array(array) if array.is_empty() => {
                Err(self.error(value.span(), format!("{name} must not be an empty list")))
            }
            DeValue::Array(array) => array.iter().map(|value| self.scalar(name, value)).collect(),
            DeValue::Table(table) => self.range(name, value.span(), table),
            _ => Ok(vec![self.scalar(name, value)?]),
        }
    }

    /// Returns the values of a range such as `{ from = "1ms", to = "100ms", count = 6, scale = "log" }`.
    fn range(&self, name: &str, span: Range<usize>, table: &DeTable<'_>) -> Result<Vec<Located>> {
        let problem = |error: Error| self.error(span.clone(), error.context(name));
        let (mut from, mut to, mut count, mut scale) = (None, None, None, Scale::Linear);
        for (key, value) in in_order(table) {
            match key.get_ref().as_ref() {
                "from" => from = Some(self.scalar("from", value)?.text),
                "to" => to = Some(self.scalar("to", value)?.text),
                "count" => {
                    count = Some(self.number(value, &format!("{name}: count"), 2, range::COUNT_MAX)?);
                }
                "scale" => {
                    scale = match self.scalar("scale", value)?.text.as_str() {
                        "linear" => Scale::Linear,
                        "log" => Scale::Log,
                        other => {
                            let problem = format!("{name}: scale must be \"linear\" or \"log\", not {other:?}");
                            return Err(self.error(value.span(), problem));
                        }
                    };
                }
                word => return Err(self.unknown(key.span(), word, &RANGE_WORDS)),
            }
        }
        let (Some(from), Some(to), Some(count)) = (from, to, count) else {
            return Err(problem(
                Error::new("a range requires `from`, `to` and `count`").hint(
                    "use the form { from = \"1ms\", to = \"100ms\", count = 6 }, optionally with scale = \"log\"",
                ),
            ));
        };
        self.range_values.set(self.range_values.get() + count);
        if self.range_values.get() > RANGE_VALUES_MAX {
            return Err(problem(
                Error::new(format!("the plan's ranges expand to more than {RANGE_VALUES_MAX} values"))
                    .hint("lower `count` in the ranges"),
            ));
        }
        let line = self.line(span.start);
        let values = range::values(&from, &to, count, scale).map_err(problem)?;
        Ok(values.into_iter().map(|text| Located { text, line }).collect())
    }

    fn scalar(&self, name: &str, value: &Spanned<DeValue<'_>>) -> Result<Located> {
        let text = match value.get_ref() {
            DeValue::String(text) => text.to_string(),
            DeValue::Integer(number) if number.radix() == 10 => number.as_str().to_owned(),
            DeValue::Float(number) => number.as_str().to_owned(),
            DeValue::Boolean(truth) => truth.to_string(),
            _ => {
                let problem = format!(
                    "{name} must be a string, a decimal number or a boolean (or, in an [[experiment]], a list or a \
                     range)"
                );
                return Err(self.error(value.span(), problem));
            }
        };
        Ok(Located { text, line: self.line(value.span().start) })
    }
}
