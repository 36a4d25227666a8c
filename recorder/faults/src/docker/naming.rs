//! Names of a cluster's containers.

use std::fmt;

use itertools::Itertools;

/// Maximum number of members.
pub(super) const MEMBERS_MAX: u8 = 7;
/// Number of members that is assumed if the containers do not say it.
pub(super) const MEMBERS_USUAL: u8 = 3;

/// The names of the members' containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Naming {
    /// This prefix and a number from 0 on, the recorder's own pattern.
    Numbered(String),
    /// Any names, of containers that the recorder did not create.
    Listed(Vec<String>),
}

impl Naming {
    /// `etcd0`, `etcd1`, ...
    pub fn etcd() -> Self {
        Self::Numbered("etcd".into())
    }

    /// Returns the name of a member by index.
    pub fn member(&self, index: u8) -> String {
        match self {
            Self::Numbered(prefix) => format!("{prefix}{index}"),
            Self::Listed(names) => names.get(usize::from(index)).cloned().unwrap_or_default(),
        }
    }

    /// Returns the index of the member with this container name.
    pub(super) fn index_of(&self, name: &str) -> Option<u8> {
        match self {
            Self::Numbered(_) => (0..MEMBERS_MAX).find(|index| self.member(*index) == name),
            Self::Listed(names) => names.iter().position(|known| known == name)?.try_into().ok(),
        }
    }

    /// Returns the name that stands for the whole cluster: that of its first member.
    pub fn cluster(&self) -> String {
        self.member(0)
    }

    /// Returns the names of the first `count` members, for a message.
    pub fn members(&self, count: u8) -> String {
        (0..count).map(|index| self.member(index)).join(", ")
    }
}

impl fmt::Display for Naming {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Numbered(_) => write!(formatter, "{}, ...", self.members(2)),
            Self::Listed(names) => formatter.write_str(&names.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_found_by_their_exact_names() {
        let names = Naming::etcd();
        assert_eq!((names.index_of("etcd2"), names.members(3)), (Some(2), "etcd0, etcd1, etcd2".to_owned()));
        for other in ["etcd", "etcd02", "etcd7", "etcd-node1", "my-etcd0", "etcd0-data"] {
            assert_eq!(names.index_of(other), None, "{other}");
        }
        let listed = Naming::Listed(vec!["infra-a".into(), "infra-b".into()]);
        assert_eq!(["infra-b", "infra-c", ""].map(|name| listed.index_of(name)), [Some(1), None, None]);
    }
}
