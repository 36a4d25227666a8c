//! What the members of a run's cluster run, where the run asks for a certain etcd or for flags.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Stands for every member that has no entry of its own.
const ALL: &str = "all";

/// The requested etcd of each member, by its name; `all` is for the others. Empty where the machine's default was used.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct EtcdSpec(BTreeMap<String, MemberEtcd>);

/// What one member runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct MemberEtcd {
    /// A version, the path of a program, or an image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    program: Option<String>,
    /// Flags without their dashes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    flags: BTreeMap<String, String>,
}

impl EtcdSpec {
    /// Whether nothing was requested.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Sets the program of a member, or of all without one of their own.
    pub fn set_program(&mut self, member: Option<&str>, program: &str) {
        self.entry(member).program = Some(program.to_owned());
    }

    /// Sets a flag of a member, or of all; false if it has another value already.
    pub fn set_flag(&mut self, member: Option<&str>, name: &str, value: &str) -> bool {
        let flags = &mut self.entry(member).flags;
        flags.entry(name.to_owned()).or_insert_with(|| value.to_owned()) == value
    }

    fn entry(&mut self, member: Option<&str>) -> &mut MemberEtcd {
        self.0.entry(member.unwrap_or(ALL).to_owned()).or_default()
    }

    /// Returns the program that was requested for a member.
    pub fn program(&self, member: &str) -> Option<&str> {
        [member, ALL].into_iter().find_map(|name| self.0.get(name)?.program.as_deref())
    }

    /// Forgets the requested programs, but not the flags.
    pub fn forget_programs(&mut self) {
        self.0.values_mut().for_each(|etcd| etcd.program = None);
        self.0.retain(|_, etcd| !etcd.flags.is_empty());
    }

    /// Returns all requested programs, to be replaced by more exact names.
    pub fn programs_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.0.values_mut().filter_map(|etcd| etcd.program.as_mut())
    }

    pub(crate) fn flags_mut(&mut self) -> impl Iterator<Item = &mut BTreeMap<String, String>> {
        self.0.values_mut().map(|etcd| &mut etcd.flags)
    }

    /// Returns the flags that were requested for a member.
    pub fn flags(&self, member: &str) -> BTreeMap<&str, &str> {
        let entries = [ALL, member].into_iter().filter_map(|name| self.0.get(name));
        entries.flat_map(|etcd| &etcd.flags).map(|(name, value)| (name.as_str(), value.as_str())).collect()
    }

    /// Returns what the version does not tell, as in `election-timeout=5000, etcd1: max-wals=2`: flags, and programs that
    /// are no released version.
    pub fn settings(&self) -> String {
        let words = |(member, etcd): (&String, &MemberEtcd)| {
            let program = etcd.program.clone().filter(|program| !is_version(program));
            let flags = etcd.flags.iter().map(|(name, value)| format!("{name}={value}"));
            let words = program.into_iter().chain(flags).collect::<Vec<_>>().join(" ");
            let member = if member == ALL { String::new() } else { format!("{member}: ") };
            (!words.is_empty()).then(|| member + &words)
        };
        self.0.iter().filter_map(words).collect::<Vec<_>>().join(", ")
    }

    /// Returns the members that have an entry of their own.
    pub fn members(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str).filter(|name| *name != ALL)
    }

    /// Adds what another one requests; fails with the name of what both set differently.
    pub fn add(&mut self, other: &Self) -> Result<(), String> {
        for (member, etcd) in &other.0 {
            let own = self.0.entry(member.clone()).or_default();
            if let Some(program) = &etcd.program
                && own.program.get_or_insert_with(|| program.clone()) != program
            {
                return Err("etcd".to_owned());
            }
            for (name, value) in &etcd.flags {
                if own.flags.entry(name.clone()).or_insert_with(|| value.clone()) != value {
                    return Err(name.clone());
                }
            }
        }
        Ok(())
    }
}

/// A released version of etcd, perhaps without its patch number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Version {
    major: u16,
    minor: u16,
    patch: Option<u16>,
}

impl std::str::FromStr for Version {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.strip_prefix('v').unwrap_or(text).split('.').map(|number| number.parse().ok());
        match numbers.collect::<Option<Vec<u16>>>().as_deref() {
            Some([major, minor]) => Ok(Self { major: *major, minor: *minor, patch: None }),
            Some([major, minor, patch]) => Ok(Self { major: *major, minor: *minor, patch: Some(*patch) }),
            _ => Err(format!("invalid etcd version {text:?}: expected a version such as 3.7 or 3.7.4")),
        }
    }
}

impl TryFrom<String> for Version {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Version> for String {
    fn from(version: Version) -> Self {
        version.to_string()
    }
}

impl std::fmt::Display for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)?;
        self.patch.map_or(Ok(()), |patch| write!(f, ".{patch}"))
    }
}

/// Whether a text is a version, as in `3.7`, `3.7.4` or `v3.7.4`, and not a program's name.
pub fn is_version(text: &str) -> bool {
    let numbers = text.strip_prefix('v').unwrap_or(text).split('-').next().unwrap_or_default();
    numbers.contains('.') && numbers.split('.').all(|number| number.parse::<u32>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_has_its_own_etcd_before_that_of_all() {
        let mut etcd = EtcdSpec::default();
        etcd.set_program(None, "3.7.4");
        assert!(etcd.set_flag(None, "election-timeout", "5000") && etcd.set_flag(None, "max-wals", "9"));
        etcd.set_program(Some("etcd1"), "3.6.17");
        assert!(etcd.set_flag(Some("etcd1"), "max-wals", "2"));
        assert!(!etcd.set_flag(None, "max-wals", "3"), "it is set already");
        assert_eq!((etcd.program("etcd0"), etcd.program("etcd1")), (Some("3.7.4"), Some("3.6.17")));
        let flags = etcd.flags("etcd1");
        assert_eq!(flags.into_iter().collect::<Vec<_>>(), [("election-timeout", "5000"), ("max-wals", "2")]);
        etcd.set_program(Some("etcd2"), "/opt/etcd");
        assert_eq!(etcd.settings(), "election-timeout=5000 max-wals=9, etcd1: max-wals=2, etcd2: /opt/etcd");
        let text = serde_json::to_string(&etcd).unwrap();
        assert_eq!(serde_json::from_str::<EtcdSpec>(&text).unwrap(), etcd);
        let mut other = EtcdSpec::default();
        other.set_flag(None, "max-wals", "3");
        assert_eq!(etcd.add(&other), Err("max-wals".to_owned()));
    }

    #[test]
    fn versions_are_written_as_they_are_typed() {
        for typed in ["3.7", "3.6.17"] {
            assert_eq!(typed.parse::<Version>().unwrap().to_string(), typed);
        }
        assert_eq!("v3.7.4".parse::<Version>().unwrap().to_string(), "3.7.4");
        assert!(
            ["", "3", "3.x", "3.7.4.1", "3.8.0-alpha.0", "70000.1"].iter().all(|text| text.parse::<Version>().is_err())
        );
    }

    #[test]
    fn versions_are_told_from_programs() {
        assert!(["3.7", "3.7.4", "v3.5.9", "3.8.0-alpha.0"].into_iter().all(is_version));
        assert!(!["etcd", "3", "etcd-3.5", "/opt/3.5/etcd", "3.5/etcd", "a.b", "v", ""].into_iter().any(is_version));
    }
}
