//! Parses the options for etcd and its flags, which may be for single members.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use recorder_cluster::etcd::{Program, member_name};
use recorder_system::error::{Error, OptionError, Result};
use recorder_system::etcd_flags;
use run_folder::spec::{EtcdSpec, is_version};

use crate::cli::EtcdOptions;

/// Returns the program for all members without one of their own.
pub(crate) fn program_of_all(options: &EtcdOptions) -> Option<PathBuf> {
    let program = options.program.as_ref()?;
    let Some(text) = program.to_str() else { return Some(program.clone()) };
    let of_all = by_member(text).into_iter().find(|(member, _)| member.is_none()).map(|(_, program)| program.into());
    // Where only single members are named, the others have the default.
    of_all.or_else(|| EtcdOptions::default().with_environment().program)
}

/// Refuses names of members that a new cluster does not have.
pub(crate) fn check_members(etcd: &EtcdSpec, nodes: u8) -> Result<()> {
    let names: Vec<_> = (0..nodes).map(member_name).collect();
    match etcd.members().find(|member| !names.iter().any(|name| name == member)) {
        Some(unknown) => Err(Error::usage(format!("unknown member {unknown} in --etcd or --etcd-flag"))
            .hint(format!("the members are {}", names.join(", ")))),
        None => Ok(()),
    }
}

/// Returns what is asked for single members, and all flags. The program of the other members is left to the machine, so
/// that runs of one version can be compared wherever it lies.
pub(crate) fn spec(options: &EtcdOptions) -> Result<EtcdSpec, OptionError> {
    let mut etcd = EtcdSpec::default();
    let text = options.program.as_deref().and_then(|program| program.to_str()).unwrap_or_default();
    for (member, program) in by_member(text) {
        if let Some(member) = member {
            etcd.set_program(Some(member), &program);
        }
    }
    for text in &options.flags {
        let (member, flag) = split_member(text).unwrap_or((None, text));
        let (name, value) =
            etcd_flags::parse(flag).map_err(|problem| OptionError::invalid("--etcd-flag", problem).value(text))?;
        if member.is_some() && [etcd_flags::TLS, etcd_flags::PEER_TLS, etcd_flags::USERS].contains(&name.as_str()) {
            return Err(OptionError::invalid("--etcd-flag", "this flag must be the same on all members")
                .value(text)
                .hint("remove the member prefix to set it on all members"));
        }
        if !etcd.set_flag(member, &name, &value) {
            return Err(OptionError::invalid("--etcd-flag", format!("{name} is set twice"))
                .value(text)
                .hint("remove one of the values"));
        }
    }
    let short = [
        (options.is_tls, etcd_flags::TLS, "true"),
        (options.is_tls, etcd_flags::PEER_TLS, "true"),
        (options.has_users, etcd_flags::USERS, "simple"),
    ];
    for (_, name, value) in short.into_iter().filter(|(is_typed, ..)| *is_typed) {
        etcd.set_flag(None, name, value);
    }
    Ok(etcd)
}

/// As [`spec`], for a cluster of containers that stays up. A version stands for its image there.
pub(crate) fn spec_for_containers(options: &EtcdOptions) -> Result<EtcdSpec, OptionError> {
    let mut etcd = spec(options)?;
    let Some(text) = &options.program else { return Ok(etcd) };
    for (member, program) in by_member(&text.to_string_lossy()) {
        if !is_version(&program) {
            return Err(OptionError::invalid("--etcd", "containers run the etcd in their image")
                .value(program)
                .hint("use a version such as 3.7.5, or --image"));
        }
        etcd.set_program(member, &program);
    }
    Ok(etcd)
}

/// Maps those values of `etcd` that contain a binary's path to their text in labels, which has its version instead. If
/// a version is already taken by another path or by a literal version, a number is added: `3.7.4+2`.
pub(crate) fn label_texts(values: &[&str]) -> BTreeMap<String, String> {
    let programs: Vec<_> = values.iter().flat_map(|value| by_member(value)).map(|(_, program)| program).collect();
    let mut taken: BTreeSet<String> = programs.iter().cloned().collect();
    let mut names = BTreeMap::new();
    for path in programs.iter().filter(|program| program.contains('/')) {
        if names.contains_key(path) {
            continue;
        }
        // An image keeps its name, and a missing binary is reported before the first run.
        let Ok(Program { version, .. }) = Program::find(Some(Path::new(path)), None) else { continue };
        let mut name = version.clone();
        let mut number = 1;
        while !taken.insert(name.clone()) {
            number += 1;
            name = format!("{version}+{number}");
        }
        names.insert(path, name);
    }
    let mut texts = BTreeMap::new();
    for value in values {
        let parts = by_member(value);
        if parts.iter().any(|(_, program)| names.contains_key(program)) {
            let parts = parts.iter().map(|(member, program)| {
                let name = names.get(program).unwrap_or(program);
                member.map_or_else(|| name.clone(), |member| format!("{member}: {name}"))
            });
            texts.insert((*value).to_owned(), parts.collect::<Vec<_>>().join(", "));
        }
    }
    texts
}

/// Splits `3.7, etcd1: 3.6` into what is for all members and for single ones. Paths may contain commas.
fn by_member(text: &str) -> Vec<(Option<&str>, String)> {
    let mut parts: Vec<(Option<&str>, String)> = Vec::new();
    for part in text.split(',') {
        match (split_member(part), parts.last_mut()) {
            (Some((member, rest)), _) => parts.push((member, rest.to_owned())),
            (None, Some(last)) if !is_version(part.trim()) => last.1 += &format!(",{part}"),
            (None, _) => parts.push((None, part.trim().to_owned())),
        }
    }
    parts
}

/// Splits a text such as `etcd1: 3.6`.
pub(super) fn split_member(text: &str) -> Option<(Option<&str>, &str)> {
    let (member, rest) = text.trim().split_once(':')?;
    let number = member.strip_prefix("etcd")?;
    (!number.is_empty() && number.chars().all(|c| c.is_ascii_digit())).then(|| (Some(member), rest.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(program: &str, flags: &[&str]) -> EtcdOptions {
        let flags = flags.iter().map(|flag| (*flag).to_owned()).collect();
        EtcdOptions { program: Some(program.into()), flags, ..EtcdOptions::default() }
    }

    #[test]
    fn programs_and_flags_can_be_for_single_members() {
        for (program, of_all, of_members) in [
            ("3.7", Some("3.7"), ""),
            ("/opt/a,b/etcd", Some("/opt/a,b/etcd"), ""),
            ("quay.io/coreos/etcd:v3.6.4", Some("quay.io/coreos/etcd:v3.6.4"), ""),
            ("etcd1: etcd-new", None, "etcd1: etcd-new"),
            ("etcd1: etcd-new, 3.7", Some("3.7"), "etcd1: etcd-new"),
            ("3.7, etcd1: ./etcd,etcd2:/opt/etcd", Some("3.7"), "etcd1: ./etcd, etcd2: /opt/etcd"),
        ] {
            let options = options(program, &[]);
            assert_eq!(program_of_all(&options), of_all.map(PathBuf::from), "{program}");
            assert_eq!(spec(&options).unwrap().settings(), of_members, "{program}");
        }
        let both = spec(&options("3.7", &["election-timeout=5000", "--etcd2:max-wals=1", "etcd2:max-wals=1"]));
        assert!(both.is_err(), "dashes come before a flag, not before a member");
        let both = spec(&options("3.7", &["--election-timeout=5000", "etcd2:max-wals=1"])).unwrap();
        assert_eq!(both.settings(), "election-timeout=5000, etcd2: max-wals=1");
        for wrong in [&["election-timeout"][..], &["data-dir=/"], &["max-wals=1", "max-wals=2"]] {
            assert!(spec(&options("3.7", wrong)).is_err(), "{wrong:?}");
        }
    }
}
