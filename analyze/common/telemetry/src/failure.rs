//! The ways in which etcd fails: how each is recognized, and what to do about it.

mod table;

use strum::IntoEnumIterator;

pub use self::table::Failure;

/// A part of an error message that identifies a failure. It is our text, so printing it reveals nothing of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Signature {
    /// What it means.
    pub failure: Failure,
    /// The words.
    pub text: &'static str,
}

impl Signature {
    /// Returns the first signature of the table that any of the texts contains.
    pub fn find(texts: &[&str]) -> Option<Self> {
        Self::all().find(|signature| texts.iter().any(|text| text.contains(signature.text)))
    }

    fn all() -> impl Iterator<Item = Self> {
        Failure::iter().flat_map(|failure| failure.signatures().iter().map(move |text| Self { failure, text }))
    }
}

impl Failure {
    /// Whether another failure or a slow member can bring it about, so that it is reported only without such a cause.
    pub fn is_secondary(self) -> bool {
        self >= Self::CertificateRejected
    }

    /// Whether it can keep a member from starting, although etcd may only warn of it.
    pub fn can_prevent_start(self) -> bool {
        matches!(
            self,
            Self::Configuration | Self::DamagedData | Self::DataLocked | Self::ListenAddress | Self::Permissions
        )
    }

    /// Whether it is a failed TLS handshake.
    pub fn is_tls(self) -> bool {
        (Self::CertificateExpired..=Self::CertificateRejected).contains(&self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_signature_is_hidden_by_an_earlier_one() {
        for signature in Signature::all() {
            assert_eq!(Signature::find(&[signature.text]), Some(signature));
        }
    }

    #[test]
    fn restoring_excludes_a_damaged_database_before_it_names_a_source() {
        for failure in [Failure::DamagedData, Failure::QuorumLost] {
            let repair = failure.repair().concat();
            let (before, _) = repair.split_once("member/snap/db").unwrap();
            assert!(before.contains("Do not restore from the database of a member with damaged"), "{repair}");
        }
    }

    #[test]
    fn only_the_tested_repair_has_commands_that_change_a_cluster() {
        let changes = [
            "member remove",
            "member add",
            "snapshot restore",
            "etcdctl compact",
            "defrag ",
            "alarm disarm",
            "mv ",
            "rm ",
        ];
        for failure in Failure::iter() {
            let repair = if failure == Failure::QuotaReached { &[] } else { failure.repair() };
            for text in repair.iter().chain([&failure.advice()]) {
                assert!(!changes.iter().any(|change| text.contains(&format!(" {change}"))), "{text}");
            }
        }
    }
}
