//! Checks whether members form one cluster, from the ids that they report.

use recorder_system::error::Error;
/// The ids that a member reports.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Identity {
    /// etcd's id of the member; 0 for an endpoint that leads to several.
    pub member: u64,
    /// etcd's id of its cluster.
    pub cluster: u64,
    /// Number of members that it lists, itself included; 0 if it did not answer.
    pub listed: usize,
}

/// Whether several members are independent clusters of one: each lists only itself. The ids do not show it, because all
/// members that are started without `--initial-cluster` have the same ones.
pub(crate) fn are_alone(members: &[Identity]) -> bool {
    members.len() > 1 && members.iter().all(|its| its.listed == 1)
}

/// Returns why these members do not form one cluster; `None` when they do, or when nothing contradicts it.
pub(crate) fn problem(members: &[(&str, Identity)]) -> Option<Error> {
    let names = |of: &dyn Fn(&Identity) -> bool| {
        let names: Vec<_> = members.iter().filter(|(_, its)| of(its)).map(|(name, _)| *name).collect();
        names.join(", ")
    };
    if are_alone(&members.iter().map(|(_, its)| *its).collect::<Vec<_>>()) {
        let error = Error::new(format!(
            "{} are not one cluster: each lists itself as the only member",
            names(&|_| true)
        ))
        .hint(
            "start them with an --initial-cluster that lists all members (in a Compose `environment` list, write \
                 ETCD_INITIAL_CLUSTER=..., not ETCD_INITIAL_CLUSTER: ...)",
        )
        .hint("if these addresses all belong to a single member, use only one of them");
        return Some(error);
    }
    let (_, first) = members.first()?;
    if members.iter().any(|(_, its)| its.cluster != first.cluster) {
        return Some(
            Error::new(format!(
                "{} and {} belong to different clusters",
                names(&|its| its.cluster == first.cluster),
                names(&|its| its.cluster != first.cluster)
            ))
            .hint("list the members of only one cluster"),
        );
    }
    let twice = members.iter().enumerate().find_map(|(at, (_, its))| {
        members[..at].iter().any(|(_, earlier)| its.member != 0 && earlier.member == its.member).then_some(its.member)
    })?;
    Some(
        Error::new(format!("{} are the same member", names(&|its| its.member == twice)))
            .hint("list each member only once"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(members: &[(&str, u64, u64, usize)]) -> Option<Error> {
        let members = members.iter().map(|(name, member, cluster, listed)| {
            (*name, Identity { member: *member, cluster: *cluster, listed: *listed })
        });
        problem(&members.collect::<Vec<_>>())
    }

    #[test]
    fn members_that_list_each_other_are_one_cluster() {
        assert_eq!(judged(&[("a", 1, 9, 3), ("b", 2, 9, 3), ("c", 3, 9, 3)]), None);
        assert_eq!(judged(&[("a", 1, 9, 1)]), None, "a cluster of one");
        assert_eq!(judged(&[("a", 1, 9, 0), ("b", 2, 9, 0)]), None, "those that do not list members");
        assert_eq!(judged(&[]), None);
    }

    #[test]
    fn others_are_named() {
        type Members<'a> = &'a [(&'a str, u64, u64, usize)];
        let cases: [(Members<'_>, &str); 4] = [
            // As etcd is when it is started without --initial-cluster: the same ids everywhere.
            (&[("a", 1, 9, 1), ("b", 1, 9, 1), ("c", 1, 9, 1)], "a, b, c are not one cluster"),
            (&[("a", 1, 7, 1), ("b", 2, 8, 1)], "a, b are not one cluster"),
            (&[("a", 1, 7, 3), ("b", 4, 8, 3), ("c", 2, 7, 3)], "a, c and b belong to different clusters"),
            (&[("a", 1, 7, 3), ("b", 2, 7, 3), ("c", 1, 7, 3)], "a, c are the same member"),
        ];
        for (members, expected) in cases {
            let problem = judged(members).expect(expected);
            assert!(problem.message().starts_with(expected), "{problem}");
        }
    }
}
