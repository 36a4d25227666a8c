//! Reads the ids, names and addresses of members from a line.

use super::fields::Fields;
use super::wrapper::is_name;
use super::{Event, EventKind, between, word_after};
use crate::parse_id;

/// What a line says about who is who.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Identity<'a> {
    /// Id of the member that wrote it.
    pub id: Option<u64>,
    /// Name of that member.
    pub name: Option<&'a str>,
    /// Id of its cluster.
    pub cluster: Option<u64>,
    /// Id and host of another member.
    pub peer: Option<(u64, &'a str)>,
    /// The names and peer URLs of the members, as in `--initial-cluster`.
    pub initial_cluster: Option<&'a str>,
}

impl<'a> Identity<'a> {
    pub(super) fn recognize(message: &'a str, fields: &Fields<'a>, event: Option<&Event>) -> Self {
        let mut identity = Self {
            id: fields.member.and_then(parse_id),
            name: fields.attributes.and_then(|attributes| between(attributes, "{Name:", ' ')),
            cluster: fields.cluster.and_then(parse_id),
            peer: fields.peer.and_then(parse_id).zip(fields.peer_urls.and_then(url_host)),
            initial_cluster: fields.initial_cluster.or(message.strip_prefix("initial cluster = ")),
        };
        match event.map(|event| event.kind) {
            Some(EventKind::Election | EventKind::LeaderElected | EventKind::LeaderLost | EventKind::BecameLeader) => {
                identity.id = message.trim_start_matches("raft.node: ").split(' ').next().and_then(parse_id);
            }
            Some(EventKind::PeerUnhealthy | EventKind::PeerDown | EventKind::PeerLost | EventKind::PeerRefused) => {
                let address = word_after(fields.error.unwrap_or(message), "dial tcp ");
                let host = address.and_then(|address| without_port(address.trim_end_matches(':')));
                identity.peer = event.and_then(|event| event.peer).zip(host);
            }
            Some(EventKind::Started) => identity.name = fields.name.or(message.strip_prefix("name = ")),
            Some(EventKind::PeerAdded) if identity.peer.is_none() => {
                identity.peer = event.and_then(|event| event.peer).zip(between(message, " [", ']').and_then(url_host));
            }
            None if message.starts_with("starting member ") || message.starts_with("restarting member ") => {
                identity.id = word_after(message, " member ").and_then(parse_id);
                identity.cluster = word_after(message, " in cluster ").and_then(parse_id);
            }
            None if message == "closed etcd server" => identity.name = fields.name,
            None if message.starts_with("published {") => identity.name = between(message, "{Name:", ' '),
            _ => {}
        }
        Self { name: identity.name.filter(|name| is_name(name)), ..identity }
    }

    /// Returns the name and the host of each member of [`Self::initial_cluster`].
    pub fn initial_members(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let members = self.initial_cluster.into_iter().flat_map(|list| list.split(','));
        members.filter_map(|member| {
            let (name, url) = member.split_once('=')?;
            is_name(name).then_some((name, url_host(url)?))
        })
    }
}

fn url_host(urls: &str) -> Option<&str> {
    without_port(urls.split_once("://")?.1.split(['"', ' ']).next()?)
}

fn without_port(address: &str) -> Option<&str> {
    Some(address.rsplit_once(':')?.0.trim_matches(['[', ']'])).filter(|host| is_name(host))
}
