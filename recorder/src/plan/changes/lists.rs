//! Splits the text of options into the values of lists.

use std::collections::BTreeMap;

use clap::ArgAction;
use itertools::Itertools;
use recorder_system::error::{Error, OptionError};
use recorder_system::etcd_flags;
use run_folder::units::{Quantity, Unit};

use crate::cli::RunOptions;
use crate::cli::key_traits::KeyTraits;
use crate::plan::etcd::split_member;
use crate::plan::file::Factor;
use crate::plan::sweep::RUNS_MAX;

/// Ends of the names of etcd's flags whose one value has commas. So has any value with `=`, such as `A=true,B=false`.
const FLAGS_WITH_COMMAS: [&str; 5] = ["allowed-cn", "allowed-hostname", "cipher-suites", "cors", "host-whitelist"];

/// Splits a list. A name that only the first value has holds for all, as in `east-west=10ms,60ms`. So does a unit that only
/// the last one has, as in `5,10,20%`, unless a bare number already has another unit, which is `bare_unit`.
pub(super) fn split(list: &str, separators: &[char], bare_unit: Option<Unit>) -> Result<Vec<String>, Error> {
    let is_named_once = list.matches('=').count() == 1 && !list.contains(';');
    let (name, list) = list.split_at(if is_named_once { list.find('=').map_or(0, |index| index + 1) } else { 0 });
    let parts: Vec<_> = list.split(separators).map(str::trim).collect();
    let units: Vec<_> = parts.iter().map(|part| part.parse().ok().map(Quantity::unit)).collect();
    let last_unit = match &units[..] {
        [others @ .., last] if others.iter().all(|unit| *unit == Some(Unit::NONE)) => *last,
        _ => None,
    };
    let values = match (last_unit.filter(|unit| *unit != Unit::NONE), bare_unit) {
        (_, Some(bare)) if bare == Unit::NONE => with_unit(&parts, Unit::NONE),
        (Some(last), Some(bare)) if !last.equals(bare) && with_unit(&parts, last) != parts => {
            let [own, borrowed] = [bare, last].map(|unit| with_unit(&parts, unit).join(","));
            return Err(Error::new(format!("{list} is unclear, because only its last number has a unit"))
                .hint(format!("write {own}, or {borrowed}")));
        }
        (Some(last), _) => with_unit(&parts, last),
        // Labels are ordered by their numbers, and a bare time would seem shorter than any other.
        (None, Some(bare)) if bare != Unit::BYTE && units.iter().any(|unit| *unit != Some(Unit::NONE)) => {
            with_unit(&parts, bare)
        }
        (None, _) => with_unit(&parts, Unit::NONE),
    };
    Ok(values.iter().map(|value| format!("{name}{value}")).collect())
}

/// Adds a unit to the bare numbers. Zero needs none.
fn with_unit(parts: &[&str], unit: Unit) -> Vec<String> {
    let values = parts.iter().map(|&part| match part.parse::<Quantity>() {
        Ok(number) if number.is_bare() && !number.is_zero() => format!("{part}{}", unit.name()),
        _ => part.to_owned(),
    });
    values.collect()
}

/// Returns the values of a key of the plan, from each time that its option was typed.
pub(super) fn values(key: &str, texts: &[String]) -> Result<Vec<String>, OptionError> {
    let option = format!("--{key}");
    let (declared, traits) = RunOptions::declaration(key)
        .zip(KeyTraits::find(key))
        .ok_or_else(|| OptionError::new(&option, "is not an option of this version of the recorder"))?;
    if texts.is_empty() {
        return Ok(vec![true.to_string()]);
    }
    let mut lists = Vec::new();
    for text in texts {
        if traits.list_rule.is_one_value(text) {
            lists.push(vec![text.clone()]);
        } else {
            lists.push(split(text, &[','], traits.bare_unit).map_err(|error| OptionError::invalid(&option, error))?);
        }
    }
    match (declared.get_action(), declared.get_value_delimiter()) {
        // As in `recorder run`, each repetition adds to the same run.
        (ArgAction::Append, Some(delimiter)) => {
            if lists.iter().map(Vec::len).fold(1, usize::saturating_mul) > RUNS_MAX {
                return Err(OptionError::new(&option, format!("has lists that give more than {RUNS_MAX} runs"))
                    .hint("use fewer values"));
            }
            Ok(lists.into_iter().multi_cartesian_product().map(|parts| parts.join(&delimiter.to_string())).collect())
        }
        (ArgAction::Append, None) if texts.len() > 1 => {
            Err(OptionError::new(&option, "can be given only once in a sweep")
                .hint("describe the application in a file; `recorder app` prints a template"))
        }
        _ => Ok(lists.concat()),
    }
}

/// Returns the values of `--etcd-flag` as keys of an `[[etcd]]` block.
pub(super) fn flags(texts: &[String]) -> Result<Vec<Factor>, OptionError> {
    let mut flags: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for text in texts {
        let (key, values) = split_flag(text).map_err(|error| OptionError::invalid("--etcd-flag", error).value(text))?;
        flags.entry(key).or_default().extend(values);
    }
    Ok(flags.into_iter().map(|(key, values)| Factor::typed(&key, values)).collect())
}

/// Returns a flag's name with its member, as in `etcd1:metrics`, and its values.
pub(crate) fn split_flag(text: &str) -> Result<(String, Vec<String>), Error> {
    let (member, flag) = split_member(text).unwrap_or((None, text));
    let (name, list) = etcd_flags::split(flag)?;
    let values = if list.contains('=') || FLAGS_WITH_COMMAS.iter().any(|end| name.ends_with(end)) {
        vec![list.to_owned()]
    } else {
        split(list, &[','], etcd_flags::bare_unit(&name))?
    };
    Ok((member.into_iter().chain([name.as_str()]).join(":"), values))
}
