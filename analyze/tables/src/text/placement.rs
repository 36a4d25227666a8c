//! Prints placements: a table, and a sentence for each comparison of slow and healthy members.

use crate::effects::placement::PlacementRow;
use analyze_read::numbers::ratio_in_words;
use findings::design::RatioTo;
use findings::{Finding, IntervalKind, Quantity};
use run_folder::manifest::Role;
use run_folder::spec::{Attachment, ClientPlace, Direction, Scope, Target};

use super::answers;
use super::delta::{NOTE_BOUND, NOTE_WITHIN_RUN};
use crate::layout::{Importance, MISSING, TextTable};

/// The times in the sentences and the printed table, with their names.
const TIMES: [(Quantity, &str); 2] = [(Quantity::MEDIAN, "p50"), (Quantity::P99, "p99")];

/// Returns the printed table: ratios with their intervals, grouped by fault.
pub fn table(rows: &[PlacementRow]) -> TextTable {
    let has_sweeps = rows.iter().any(|row| row.sweep != rows[0].sweep);
    let has_places = rows.iter().any(|row| row.client_at != rows[0].client_at);
    let mut text = TextTable::for_groups(rows, |row| group_title(row, has_sweeps, has_places))
        .text("slow", |row| row.target.to_string())
        .text("traffic", traffic)
        .text("clients at", |row| row.attachment.to_string())
        .right("runs", |row| format!("{}{}", row.runs, if row.leader_changes > 0 { "†" } else { "" }))
        .right("ratio", |row| ratio(&row.throughput))
        .under("throughput");
    for (metric, name) in TIMES {
        let above = format!("response {name}");
        text = text
            .number("ms", |row| row.time(metric).value)
            .under(&above)
            .right("ratio", |row| ratio(&row.time(metric).finding))
            .under(&above)
            .right("95 %", |row| answers::interval(&row.time(metric).finding))
            .under(&above);
    }
    let mut text = text.table().with_importance(Importance::Low, &["95 %"]);
    sentences(rows).iter().for_each(|sentence| text.note(sentence));
    add_legends(&mut text, rows);
    text.hint("use --wide for all columns, or --format csv for full precision");
    text
}

fn ratio(finding: &Finding) -> String {
    let Some(ratio) = finding.known_ratio() else { return MISSING.to_owned() };
    let bound = if finding.is_lower_bound() { ">=" } else { "" };
    let mark = match finding.answer {
        answer if answer.doubt().is_some() || !finding.is_supported() => '?',
        answer if answer.is_change() => ' ',
        _ => '~',
    };
    format!("{bound}{}{mark}", ratio_in_words(ratio.value))
}

fn add_legends(text: &mut TextTable, rows: &[PlacementRow]) {
    text.legend("latencies are measured during the fault; ratios compare with the same clients without the fault");
    if rows.iter().any(|row| row.interval == Some(IntervalKind::WithinRun)) {
        text.legend(NOTE_WITHIN_RUN);
    }
    text.legend(
        "~: the verdict found no change; ?: it cannot tell, or there are too few operations; see `analyze delta`",
    );
    let mut findings = rows.iter().flat_map(|row| TIMES.map(|(metric, _)| &row.time(metric).finding));
    if findings.any(Finding::has_adjusted_interval) {
        text.legend(answers::NOTE_INTERVALS);
    }
    if rows.iter().any(|row| row.response_due_bound_from.is_some()) {
        text.legend(NOTE_BOUND);
    }
    if rows.iter().any(|row| row.leader_changes > 0) {
        text.legend("†: the leader changed in these runs, so they are excluded from the comparisons");
    }
}

/// Returns sentences about how much more clients at the slow member are affected than clients at a healthy one: one for
/// each fault, target and traffic with both. Empty without such a comparison.
pub fn sentences(placements: &[PlacementRow]) -> Vec<String> {
    let is_asked = |row: &&PlacementRow| row.run_role == Role::Experiment;
    let sentences = Vec::from_iter(
        placements.iter().filter(is_asked).filter_map(|row| Some((sentence(row)?, row.sweep.as_deref()))),
    );
    let has_sweeps = sentences.iter().any(|(_, sweep)| *sweep != sentences[0].1);
    sentences.into_iter().map(|(sentence, sweep)| sentence + &super::sweep_suffix(sweep, has_sweeps)).collect()
}

fn group_title(placed: &PlacementRow, has_sweeps: bool, has_places: bool) -> String {
    let control = if placed.run_role == Role::Control { "controls (no effect expected): " } else { "" };
    let mut words = format!("{control}{}, {}", placed.title, placed.compared.as_str());
    if has_places {
        words += &match &placed.client_at {
            ClientPlace::Own => ", clients in a separate network".to_owned(),
            ClientPlace::Host => ", clients on the host".to_owned(),
            member => format!(", clients in {member}'s network"),
        };
    }
    match placed.sweep.as_ref().filter(|_| has_sweeps) {
        Some(sweep) => format!("{words} ({sweep})"),
        None => words,
    }
}

fn traffic(placed: &PlacementRow) -> String {
    let scope = match placed.scope {
        _ if placed.peer.is_some() => "one link",
        None => MISSING,
        Some(Scope::All) => "all",
        Some(Scope::Peers) => "peers",
        Some(Scope::Clients) => "clients",
    };
    match placed.direction {
        Some(Direction::Ingress) => format!("{scope}, in"),
        Some(Direction::Both) => format!("{scope}, both"),
        Some(Direction::Egress) | None => scope.to_owned(),
    }
}

/// Returns a sentence as in `delay 20ms on the follower, all traffic: at it response p50 grew 11.2 times as much as
/// at a healthy follower (9.80..12.9), p99 8.40 times as much (5.10..13.9)`; `None` for rows without a comparison.
fn sentence(placed: &PlacementRow) -> Option<String> {
    let healthy = match placed.healthy_attachment.as_ref()? {
        Attachment::HealthyFollower => "a healthy follower".to_owned(),
        Attachment::Leader => "the healthy leader".to_owned(),
        member => format!("the healthy {member}"),
    };
    let mut parts = Vec::new();
    for (metric, name) in TIMES {
        let time = placed.time(metric);
        let Some(factor) = time.times_healthy else { continue };
        let bound = if time.finding.is_lower_bound() { "at least " } else { "" };
        let interval = time.times_healthy_low.zip(time.times_healthy_high).map_or(String::new(), |(low, high)| {
            let doubt = if low <= 1.0 && high >= 1.0 { ", which includes 1" } else { "" };
            format!(" ({}..{}{doubt})", ratio_in_words(low), ratio_in_words(high))
        });
        let factor = format!("{bound}{} times as much", ratio_in_words(factor));
        parts.push(match parts.is_empty() {
            true => format!("response {name} grew {factor} as at {healthy}{interval}"),
            false => format!("{name} {factor}{interval}"),
        });
    }
    if parts.is_empty() {
        return None;
    }
    let target = match &placed.target {
        role @ (Target::Leader | Target::Follower) => format!("the {role}"),
        Target::OtherFollower => "another follower".to_owned(),
        Target::All => "all members".to_owned(),
        Target::AllButLeader => "all members but the leader".to_owned(),
        Target::Used => "the application's member".to_owned(),
        Target::Member(name) => name.clone(),
        Target::Zone { name, .. } => format!("zone {name}"),
    };
    let traffic = match (&placed.peer, placed.scope) {
        (Some(peer), _) => format!(", the link to {peer}"),
        // The fault does not affect packets.
        (None, None) => String::new(),
        (None, Some(Scope::Peers)) => ", traffic with other members".to_owned(),
        (None, Some(Scope::Clients)) => ", traffic with clients".to_owned(),
        (None, Some(Scope::All)) => ", all traffic".to_owned(),
    };
    let direction = match placed.direction {
        Some(Direction::Ingress) => " (incoming)",
        Some(Direction::Both) => " in both directions",
        Some(Direction::Egress) | None => "",
    };
    let lasting = if placed.compared == RatioTo::Baselines { " for the whole run" } else { "" };
    let within = match placed.time(Quantity::MEDIAN).times_healthy_interval {
        Some(IntervalKind::WithinRun) => "; intervals are from single runs",
        _ => "",
    };
    Some(format!(
        "{} on {target}{lasting}{traffic}{direction}: for clients connected there, {}{within}",
        placed.title,
        parts.join(", ")
    ))
}
