//! Names the right that a user lacks when etcd answers "permission denied".
//!
//! The versions are those whose `api/v3rpc/maintenance.go`, `key.go` and `member.go` ask for the role root. They are
//! listed in `docs/endpoints.md` too.

use recorder_system::error::Error;
use run_folder::shell::quoted;
use run_folder::spec::Maintenance;

/// etcd's messages for a missing right. Before 3.6, some maintenance requests return the second one.
const DENIALS: [&str; 2] = ["etcdserver: permission denied", "auth: permission denied"];

/// A request that needs a right.
#[derive(Debug, Clone, Copy)]
pub enum Request<'a> {
    /// Reading and writing the keys with this prefix, and their leases and watches.
    Keys(&'a str),
    /// The status. Versions that deny the member list deny the status too, which is requested first.
    Status,
    /// The hash of a member's content.
    Hash,
    /// A maintenance task.
    Maintenance(Maintenance),
}

impl Request<'_> {
    /// Returns the missing right and how to get it, if `reason` is etcd's denial of this request.
    pub(crate) fn missing_right(self, reason: &str) -> Option<Error> {
        if !DENIALS.iter().any(|denial| reason.contains(denial)) {
            return None;
        }
        let (request, versions) = match self {
            Self::Keys(prefix) => {
                let quoted_prefix = quoted(prefix);
                return Some(
                    Error::new(format!(
                        "the etcd user has no permission to read and write keys with the prefix {prefix} ({reason})"
                    ))
                    .hint(format!(
                        "run `etcdctl role grant-permission ROLE --prefix readwrite {quoted_prefix}`, or use another \
                     --user"
                    )),
                );
            }
            Self::Status => (
                "reading a member's status",
                " in etcd 3.4.42 and later 3.4 releases, 3.5.28 to 3.5.31, and 3.6.0 to 3.6.11",
            ),
            Self::Hash => ("the replication check (which '--skip replication' disables)", ""),
            Self::Maintenance(Maintenance::Compact) => (
                "compaction needs read permission on the key prefix laggard/; it also",
                " since etcd 3.4.42, 3.5.28 and 3.6.9",
            ),
            Self::Maintenance(Maintenance::MoveLeader) => ("move-leader", " since etcd 3.4.42, 3.5.28 and 3.6.0"),
            // It uses the keys of the workload, whose rights were checked before the run.
            Self::Maintenance(Maintenance::Burst { .. }) => return None,
            Self::Maintenance(Maintenance::Defrag) => ("defrag", ""),
            Self::Maintenance(Maintenance::Snapshot) => ("snapshot", ""),
            Self::Maintenance(Maintenance::Restart | Maintenance::Upgrade { .. } | Maintenance::Replace) => {
                ("changing the cluster's membership", "")
            }
        };
        Some(
            Error::new(format!("{request} needs the root role{versions} ({reason})"))
                .hint("run `etcdctl user grant-role USER root`, or use another --user"),
        )
    }

    /// Adds the missing right to `reason` if it is a denial, and returns any other reason as it is.
    pub fn explain(self, reason: String) -> String {
        match self.missing_right(&reason) {
            Some(advice) => advice.one_line(),
            None => reason,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_denials_by_etcd_are_explained() {
        insta::assert_snapshot!(Request::Status.explain("etcdserver: permission denied".into()), @"reading a member's status needs the root role in etcd 3.4.42 and later 3.4 releases, 3.5.28 to 3.5.31, and 3.6.0 to 3.6.11 (etcdserver: permission denied); run `etcdctl user grant-role USER root`, or use another --user");
        for reason in ["permission denied", "open member/snap/db.tmp: permission denied", "no answer within 2 s"] {
            assert_eq!(Request::Maintenance(Maintenance::Defrag).explain(reason.into()), reason);
        }
    }
}
