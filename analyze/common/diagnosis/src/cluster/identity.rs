//! Decides which sources are the same member, and whether all are of one cluster.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use itertools::Itertools;

use crate::error::Error;
use crate::input::marks::Mark;
use crate::input::{FileSummary, Listing, Source};

/// Returns the id of a source that is one member.
fn single_id(source: &Source) -> Option<u64> {
    source.ids.iter().copied().exactly_one().ok()
}

/// Returns the names under which a source may occur elsewhere. Static pods are named `etcd-NODE`.
fn aliases<'a>(source: &'a Source, listings: &'a BTreeMap<u64, Listing>) -> impl Iterator<Item = &'a str> {
    let listing = single_id(source).and_then(|id| listings.get(&id));
    let listed = listing.into_iter().flat_map(|listing| [&listing.name, &listing.host]);
    let names = [&source.name, &source.origin, &source.stem].into_iter().chain(listed).flatten();
    let file_name = source.stem.as_deref().and_then(|stem| Some(stem.rsplit_once('/')?.1));
    // `a/etcd.log` and `b/etcd.log` differ, but `logs/cp1.log` is the member cp1.
    let known_name = file_name.filter(|name| name.contains(|c: char| c.is_ascii_digit()) && name.len() > 1);
    names.map(String::as_str).chain(known_name).map(short_name)
}

fn short_name(name: &str) -> &str {
    let name = name.strip_prefix("etcd-").unwrap_or(name);
    name.rsplit_once(':').filter(|(host, _)| !host.contains(':')).map_or(name, |(host, _port)| host)
}

/// Names the members whose host has only one name in `--initial-cluster`, and no other member.
pub(super) fn complete_names(
    listings: &mut BTreeMap<u64, Listing>,
    names_by_host: &BTreeMap<String, BTreeSet<String>>,
) {
    let members_by_host = listings.values().filter_map(|listing| listing.host.clone()).counts();
    for listing in listings.values_mut().filter(|listing| listing.name.is_none()) {
        let names =
            listing.host.as_ref().filter(|host| members_by_host[*host] == 1).and_then(|host| names_by_host.get(host));
        listing.name = names.and_then(|names| names.iter().exactly_one().ok()).cloned();
    }
}

/// Gives an id to sources without one: by a member list, or as the only member that a source does not probe. OpenShift
/// does not keep `etcd_server_id`.
pub(super) fn complete_ids(sources: &mut [Source], listings: &BTreeMap<u64, Listing>) {
    let probed: BTreeSet<u64> = sources.iter().flat_map(peers).collect();
    let endpoints = sources.iter().filter_map(|source| Some((source.origin.clone()?, single_id(source)?)));
    let listed = listings.iter().filter_map(|(id, listing)| Some((listing.endpoint.clone()?, *id)));
    let by_endpoint: HashMap<String, u64> = endpoints.chain(listed).collect();
    for source in sources.iter_mut().filter(|source| source.is_etcd && source.ids.is_empty()) {
        let own_peers = peers(source);
        let named = listings.iter().filter(|(_, listing)| {
            let mut names = [&listing.name, &listing.host].into_iter().flatten();
            listing.location.is_some() && names.any(|name| aliases(source, listings).contains(&short_name(name)))
        });
        let endpoint = source.origin.as_ref().filter(|_| !source.statuses.is_empty());
        let id = endpoint
            .and_then(|endpoint| by_endpoint.get(endpoint))
            .or(named.map(|(id, _)| id).exactly_one().ok())
            .or(probed.difference(&own_peers).exactly_one().ok().filter(|_| !own_peers.is_empty()));
        source.ids.extend(id);
    }
}

/// Gives an id to the only endpoint without a status, if one log names exactly the other endpoints as its peers.
pub(super) fn identify_silent_endpoint(sources: &mut [Source], marks: &[Mark]) {
    let endpoints = sources.iter().filter(|source| !source.statuses.is_empty());
    let responding: BTreeSet<u64> = endpoints.filter_map(single_id).collect();
    let others = sources.iter().filter_map(single_id).filter(|id| !responding.contains(id));
    let Ok(id) = others.unique().exactly_one() else { return };
    let mentioned: BTreeSet<u64> = marks.iter().filter_map(|mark| mark.peer).filter(|peer| *peer != id).collect();
    let silent = sources.iter_mut().filter(|source| source.ids.is_empty() && !source.statuses.is_empty());
    if let Ok(silent) = silent.exactly_one()
        && responding.len() > 1
        && mentioned == responding
    {
        silent.ids.insert(id);
    }
}

fn peers(source: &Source) -> BTreeSet<u64> {
    source.scrapes.values().chain(&source.page).flat_map(|page| page.peers()).collect()
}

/// Returns the indices of each member's sources. Sources with an id are grouped by it. Others join the member with the
/// same name, unless several have that name.
pub(super) fn group(sources: &[Source], listings: &BTreeMap<u64, Listing>) -> Vec<Vec<usize>> {
    let of_etcd = sources.iter().enumerate().filter(|(_, source)| source.is_etcd);
    let (with_id, without_id): (Vec<_>, Vec<_>) = of_etcd.partition(|(_, source)| !source.ids.is_empty());
    let mut groups: Vec<Vec<usize>> = Vec::new();
    let mut by_ids: HashMap<&BTreeSet<u64>, usize> = HashMap::new();
    let mut by_alias: HashMap<&str, BTreeSet<usize>> = HashMap::new();
    for (index, source) in with_id.into_iter().chain(without_id) {
        let named: BTreeSet<_> = aliases(source, listings).filter_map(|alias| by_alias.get(alias)).flatten().collect();
        let known = if source.ids.is_empty() {
            // Targets of Prometheus on one host differ in their ports.
            named
                .into_iter()
                .copied()
                .exactly_one()
                .ok()
                .filter(|group| groups[*group].iter().all(|other| !are_distinct_targets(source, &sources[*other])))
        } else {
            by_ids.get(&source.ids).copied()
        };
        let group = known.unwrap_or(groups.len());
        if group == groups.len() {
            groups.push(Vec::new());
        }
        groups[group].push(index);
        by_ids.insert(&source.ids, group);
        for alias in aliases(source, listings) {
            by_alias.entry(alias).or_default().insert(group);
        }
    }
    groups
}

fn are_distinct_targets(one: &Source, other: &Source) -> bool {
    let are_scraped = !one.scrapes.is_empty() && !other.scrapes.is_empty();
    (are_scraped || !one.statuses.is_empty() && !other.statuses.is_empty()) && one.origin != other.origin
}

/// Fails if the sources have different cluster ids, or pages whose members and peers have no id in common.
pub(super) fn check_one_cluster(sources: &[Source], files: &[FileSummary]) -> Result<(), Error> {
    // One log has several ids if its cluster was restored or created again.
    let clusters = sources
        .iter()
        .filter(|source| source.clusters.len() == 1)
        .flat_map(|source| source.clusters.iter().map(move |cluster| (cluster, source)));
    let by_id = clusters.collect::<BTreeMap<_, _>>().into_values().next_tuple();
    let with_peers = sources.iter().filter_map(|source| {
        let page = source.scrapes.values().chain(&source.page).find(|page| page.peers().next().is_some())?;
        Some((page.peers().chain(source.ids.iter().copied()).collect::<BTreeSet<_>>(), source))
    });
    let mut memberships = with_peers.filter(|(_, source)| !source.ids.is_empty());
    let by_peers = memberships.next().and_then(|(first_ids, first)| {
        memberships.find(|(ids, _)| ids.is_disjoint(&first_ids)).map(|(_, other)| (first, other))
    });
    match by_id.or(by_peers) {
        Some((one, other)) => Err(Error::SeveralClusters { one: describe(one, files), other: describe(other, files) }),
        None => Ok(()),
    }
}

fn describe(source: &Source, files: &[FileSummary]) -> String {
    let path = &files[source.file].path;
    source.origin.as_ref().map_or_else(|| path.clone(), |origin| format!("{origin} in {path}"))
}
