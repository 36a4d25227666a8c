//! A cluster's status for tests, here and in the program.

use std::collections::BTreeMap;

use chrono::DateTime;
use run_folder::spec::Backend;

use super::{ClusterStatus, MemberStatusRow, Role};

/// Rows of three members: etcd0 leads, etcd1 is 34 entries behind, etcd2 does not answer.
pub fn rows() -> Vec<MemberStatusRow> {
    let leader = MemberStatusRow {
        member: "etcd0".into(),
        member_id: Some("a0".into()),
        cluster_id: Some("c".into()),
        address: "10.77.0.2:2379".into(),
        listener: Some("127.0.0.1:2379".into()),
        role: Role::Leader,
        raft_term: Some(2),
        leader_id: Some("a0".into()),
        raft_index: Some(1234),
        raft_applied_index: Some(1234),
        db_size_bytes: Some(20_480),
        version: Some("3.4.23".into()),
        ..MemberStatusRow::default()
    };
    let follower = MemberStatusRow {
        member: "etcd1".into(),
        member_id: Some("a1".into()),
        address: "10.77.1.2:2379".into(),
        listener: Some("127.0.0.1:2380".into()),
        role: Role::Follower,
        raft_index: Some(1200),
        raft_applied_index: Some(1199),
        ..leader.clone()
    };
    vec![leader, follower, MemberStatusRow::unreachable("etcd2", "10.77.2.2:2379", "connection refused".into())]
}

/// The status that these rows make.
pub fn status(rows: Vec<MemberStatusRow>) -> ClusterStatus {
    ClusterStatus::new(DateTime::UNIX_EPOCH, Backend::Sandbox, String::new(), rows, &BTreeMap::new())
}
