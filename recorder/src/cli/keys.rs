//! Reads [`RunOptions`] from keys and values, as plan files have them.
//!
//! A struct in [`options!`] is declared once. clap's derive reads its fields from the command line, and the macro reads the
//! same fields from keys, with the names, defaults and delimiters of the `#[arg]` attributes. So a field's type has to do
//! its parsing ([`FromText`]), and checks that involve two options belong in [`crate::plan`], not in `requires`.

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::LazyLock;

use clap::{Arg, Args, Command};
use itertools::Itertools;
use recorder_cluster::access::credentials::Credentials;
use recorder_system::error::{Error, OptionError};
use run_folder::spec::{Mechanism, OnTimeout};

use super::key_traits::{Group, KeyTraits};
use super::places::{host_name, parse_quota};
use super::values::{FromText, optional_choice};
use super::{AUTO, EtcdOptions, ExternalOptions, Places, RunOptions, WAIT};

/// The keys that `[[etcd]]` blocks vary.
pub const ETCD_KEYS: [&str; 2] = ["etcd", "etcd-flag"];
/// With these, the options of [`Places`] that a plan may vary; the others describe this machine.
const ETCD_SWITCHES: [&str; 2] = ["tls", "users"];
/// Other options that are not keys: a sweep draws each run's seed, makes no searches, and reads no other files.
const NOT_KEYS: [&str; 5] = ["seed", "find", "repeat", "tolerance", "like"];

/// The declarations of all options, by the name of their field.
static ARGS: LazyLock<HashMap<String, Arg>> = LazyLock::new(|| {
    let command = RunOptions::augment_args(Command::new("run"));
    command.get_arguments().map(|arg| (arg.get_id().to_string(), arg.clone())).collect()
});

/// Declares a struct of options that can also be read from keys.
macro_rules! options {
    ($(#[$attribute:meta])* pub struct $name:ident { $($(#[$field_attribute:meta])* pub $field:ident: $type:ty,)* }) => {
        $(#[$attribute])*
        pub struct $name { $($(#[$field_attribute])* pub $field: $type,)* }

        impl $crate::cli::keys::Field for $name {
            fn read(_: &str, values: &[(&str, &str)]) -> Result<Self, ::recorder_system::error::OptionError> {
                Ok(Self { $($field: $crate::cli::keys::Field::read(stringify!($field), values)?,)* })
            }
        }
    };
}
pub(super) use options;

impl RunOptions {
    /// Returns the options that a plan may vary, without dashes.
    pub fn keys() -> &'static [&'static str] {
        static KEYS: LazyLock<Vec<&str>> = LazyLock::new(|| {
            let places = Places::augment_args(Command::new("places"));
            let args = ARGS.values().filter(|arg| places.get_arguments().all(|place| place.get_id() != arg.get_id()));
            let keys = args.filter_map(Arg::get_long).filter(|key| !NOT_KEYS.contains(key));
            keys.chain(ETCD_KEYS).chain(ETCD_SWITCHES).sorted_unstable().collect()
        });
        &KEYS
    }

    /// Whether an option is among [`Self::keys`].
    pub fn is_key(name: &str) -> bool {
        Self::keys().contains(&name)
    }

    /// Whether a key describes a fault.
    pub fn is_fault_key(key: &str) -> bool {
        KeyTraits::find(key).is_some_and(|traits| traits.group == Group::Fault)
    }

    /// Returns the declaration of a key's option.
    pub(crate) fn declaration(key: &str) -> Option<&'static Arg> {
        ARGS.values().find(|arg| arg.get_long() == Some(key))
    }

    /// Parses the values of options, by their names without dashes. All other options have their defaults.
    pub fn from_keys(values: &[(&str, &str)]) -> Result<Self, OptionError> {
        Self::read("", values)
    }
}

impl Default for RunOptions {
    fn default() -> Self {
        Self::from_keys(&[]).expect("the defaults are valid")
    }
}

/// The type of a field in [`options!`].
pub(super) trait Field: Sized {
    /// Reads the field with the name `id`.
    fn read(id: &str, values: &[(&str, &str)]) -> Result<Self, OptionError>;
}

/// Parses all values of an option, or its default.
fn parse_all<T>(
    id: &str,
    values: &[(&str, &str)],
    parse: impl Fn(&str) -> Result<T, Error>,
) -> Result<Vec<T>, OptionError> {
    let arg = &ARGS[id];
    let key = arg.get_long().unwrap_or(id);
    let mut texts = Vec::new();
    for (_, text) in values.iter().filter(|(name, _)| *name == key) {
        match arg.get_value_delimiter() {
            Some(delimiter) => texts.extend(text.split(delimiter)),
            None => texts.push(text),
        }
    }
    if texts.is_empty() {
        texts.extend(arg.get_default_values().iter().filter_map(|text| text.to_str()));
    }
    texts
        .into_iter()
        .map(|text| parse(text).map_err(|error| OptionError::invalid(&format!("--{key}"), error)))
        .collect()
}

impl<T: FromText> Field for Vec<T> {
    fn read(id: &str, values: &[(&str, &str)]) -> Result<Self, OptionError> {
        parse_all(id, values, T::from_text)
    }
}

impl<T: FromText> Field for Option<T> {
    fn read(id: &str, values: &[(&str, &str)]) -> Result<Self, OptionError> {
        Ok(parse_all(id, values, T::from_text)?.pop())
    }
}

impl<T: FromText> Field for T {
    fn read(id: &str, values: &[(&str, &str)]) -> Result<Self, OptionError> {
        Ok(parse_all(id, values, T::from_text)?.pop().expect("a field that is not an Option has a default"))
    }
}

pub(super) fn parse_switch(text: &str) -> Result<bool, Error> {
    match text.trim() {
        "true" | "on" => Ok(true),
        "false" | "off" => Ok(false),
        _ => Err(Error::new(format!("expected true or false, found {text:?}"))),
    }
}

impl Field for bool {
    fn read(id: &str, values: &[(&str, &str)]) -> Result<Self, OptionError> {
        Ok(parse_all(id, values, parse_switch)?.pop().unwrap_or(false))
    }
}

impl Field for Option<bool> {
    fn read(id: &str, values: &[(&str, &str)]) -> Result<Self, OptionError> {
        let is_given = values.iter().any(|(key, _)| ARGS[id].get_long() == Some(key));
        is_given.then(|| bool::read(id, values)).transpose()
    }
}

impl Field for Option<Mechanism> {
    fn read(id: &str, values: &[(&str, &str)]) -> Result<Self, OptionError> {
        Ok(parse_all(id, values, |text| optional_choice(text, AUTO))?.pop().flatten())
    }
}

impl Field for Option<OnTimeout> {
    fn read(id: &str, values: &[(&str, &str)]) -> Result<Self, OptionError> {
        Ok(parse_all(id, values, |text| optional_choice(text, WAIT))?.pop().flatten())
    }
}

impl Field for Places {
    fn read(_: &str, values: &[(&str, &str)]) -> Result<Self, OptionError> {
        Ok(Self {
            dir: Field::read("dir", values)?,
            keep_raw: Field::read("keep_raw", values)?,
            etcd: EtcdOptions {
                program: Field::read("etcd", values)?,
                version: Field::read("etcd_version", values)?,
                flags: Field::read("etcd_flag", values)?,
                is_tls: Field::read("is_tls", values)?,
                has_users: Field::read("has_users", values)?,
                image: Field::read("image", values)?,
            },
            data_dir: Field::read("data_dir", values)?,
            cluster: Field::read("cluster", values)?,
            endpoints: Field::read("endpoints", values)?,
            hosts: parse_all("hosts", values, host_name)?,
            allow_remote: Field::read("allow_remote", values)?,
            external: ExternalOptions {
                metrics_endpoints: Field::read("metrics_endpoints", values)?,
                quota: parse_all("quota", values, parse_quota)?.pop(),
            },
            credentials: Credentials::default(),
            containers: None,
        })
    }
}
