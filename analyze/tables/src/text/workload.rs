//! Describes workloads, as in `closed loop, 16 workers; puts only; clients connected to etcd0`.

use findings::design::group;
use findings::text::load;
use run_folder::Manifest;
use run_folder::in_words::beside_the_mix;
use run_folder::spec::Attachment;

/// More variants of a clause are only counted.
const VARIANTS_MAX: usize = 3;

/// Describes the load, the requests, the clients' members and the standing conditions of some runs, with the alternatives where these differ.
pub fn describe<'a>(runs: impl IntoIterator<Item = &'a Manifest>) -> String {
    let runs: Vec<&Manifest> = runs.into_iter().collect();
    // Baselines have no target, and so name the same member differently.
    let has_faults = runs.iter().any(|run| run.spec.fault.is_some());
    let placed = runs.iter().filter(|run| run.spec.fault.is_some() == has_faults);
    let clauses = [
        join_variants(runs.iter().map(|run| describe_load(run)), "loads"),
        join_variants(runs.iter().map(|run| describe_mix(run)), "mixes of requests"),
        join_variants(placed.map(|run| describe_clients(run)), "placements of clients"),
    ];
    let others = group(runs.iter().map(|run| beside_the_mix(&run.spec.workload)), |a, b| a == b);
    let others = if let [equal] = &others[..] { &equal[0] } else { "; further client settings differ" };
    format!("{}{others}{}", clauses.join("; "), describe_conditions(&runs).unwrap_or_default())
}

/// Returns the clause about the standing conditions, if any run has some.
fn describe_conditions(runs: &[&Manifest]) -> Option<String> {
    let conditions = runs.iter().map(|run| load::describe_conditions(&run.spec.cluster.conditions));
    conditions.clone().flatten().next()?;
    let texts = conditions.map(|own| own.unwrap_or_else(|| "no standing conditions".to_owned()));
    Some(format!("; {}", join_variants(texts, "standing conditions")))
}

fn join_variants(clauses: impl Iterator<Item = String>, plural: &str) -> String {
    let variants: Vec<String> = group(clauses, |a, b| a == b).into_iter().map(|mut equal| equal.remove(0)).collect();
    if variants.len() > VARIANTS_MAX { format!("{} {plural}", variants.len()) } else { variants.join(", or ") }
}

fn describe_load(run: &Manifest) -> String {
    let load = load::describe(&run.spec.workload);
    match run.spec.workload.connections {
        0..=1 => load,
        connections => format!("{load}, {connections} connections to each member"),
    }
}

fn describe_mix(run: &Manifest) -> String {
    if !run.knows("spec.workload.mix") {
        return "unknown mix".to_owned();
    }
    let mix = &run.spec.workload.mix;
    let kinds = [
        ("put", mix.put),
        ("get", mix.get),
        ("serializable get", mix.get_serializable),
        ("txn", mix.txn),
        ("delete", mix.delete),
        ("list", mix.list),
    ];
    let total: u64 = kinds.iter().map(|(_, weight)| u64::from(*weight)).sum();
    let used: Vec<_> = kinds.into_iter().filter(|(_, weight)| *weight > 0).collect();
    let shares = used.iter().map(|(kind, weight)| format!("{:.0} % {kind}", f64::from(*weight) * 100.0 / total as f64));
    match used[..] {
        [(kind, _)] => format!("{kind}s only"),
        _ => shares.collect::<Vec<_>>().join(", "),
    }
}

/// Says which members the clients use.
pub fn describe_clients(run: &Manifest) -> String {
    let member = match &run.spec.workload.attachment {
        _ if !run.knows("spec.workload.attachment") => "unknown members",
        Attachment::RoundRobin => return "clients use all members in turn".to_owned(),
        Attachment::Balanced => return "clients balanced across connected members".to_owned(),
        Attachment::Pinned => return "each client pinned to one member".to_owned(),
        Attachment::Leader => "the leader",
        Attachment::Follower => "a follower",
        Attachment::Target => "the fault target",
        Attachment::HealthyFollower => "a healthy follower",
        Attachment::Member(name) => name,
    };
    format!("clients connected to {member}")
}
