//! Prints placements: a table, and a sentence for each comparison of slow and healthy members.

use analyze_judge::effects::delta::{Compared, IntervalKind};
use analyze_judge::effects::placement::{METRICS, Placed, PlacementRow};
use analyze_measure::per_run::metric::Metric;
use analyze_measure::table_row::TableRow;
use analyze_read::numbers::ratio_in_words;
use findings::Estimate;
use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::spec::{Attachment, ClientPlace, Direction, Scope, Target};

use super::delta::{self, NOTE_BOUND};
use crate::output;
use crate::output::text::{Importance, MISSING, TextTable};

/// The times in the sentences and the printed table, with their names.
const TIMES: [(Metric, &str); 2] = [(Metric::P50, "p50"), (Metric::P99, "p99")];

/// Returns the printed table of [`analyze_judge::effects::placement::rows`]: ratios with their intervals, grouped by fault; all columns with
/// `wide`.
pub fn table(placements: &[PlacementRow], wide: bool) -> PolarsResult<TextTable> {
    let first = placements.first().map(|first| &first.placed);
    let has_several = |differs: fn(&Placed, &Placed) -> bool| {
        placements.iter().any(|row| first.is_some_and(|first| differs(&row.placed, first)))
    };
    let has_sweeps = has_several(|a, b| a.sweep != b.sweep);
    let has_places = has_several(|a, b| a.client_at != b.client_at);
    let group = |row: &Placed| group_title(row, has_sweeps, has_places);
    if wide {
        let groups = placements.iter().map(|row| group(&row.placed)).collect();
        return output::text::in_groups(&PlacementRow::frame(placements)?, "label", groups);
    }
    let rows: Vec<&Placed> = placements.iter().map(|row| &row.placed).filter(|row| row.is_total).collect();
    let mut text = TextTable::for_groups(&rows, |row| group(row))
        .text("slow", |row| row.target.to_string())
        .text("traffic", |row| traffic(row))
        .text("clients at", |row| row.attachment.to_string())
        .right("runs", |row| format!("{}{}", row.runs, if row.leader_changes > 0 { "†" } else { "" }))
        .right("ratio", |row| MarkedRatio::cell(marked_ratio(row, Metric::Throughput)))
        .under("throughput");
    for (metric, name) in TIMES {
        let above = format!("response {name}");
        text = text
            .number("ms", |row| row.effect(metric).value)
            .under(&above)
            .right("ratio", |row| MarkedRatio::cell(marked_ratio(row, metric)))
            .under(&above)
            .right("95 %", |row| interval_in_words(row, metric).unwrap_or(MISSING.to_owned()))
            .under(&above);
    }
    let mut text = text.table().with_importance(Importance::Low, &["95 %"]);
    sentences(placements).iter().for_each(|sentence| text.note(sentence));
    notes(&mut text, &rows);
    if rows.len() < placements.len() {
        text.legend(&super::describe_totals(rows.iter().map(|row| row.kind.as_str())));
    }
    text.hint("use --wide for all columns and kinds of operation, or --format csv for full precision");
    Ok(text)
}

/// A ratio with what its marks say about it.
#[derive(Debug, Clone, Copy)]
struct MarkedRatio {
    estimate: Estimate,
    is_within_noise: bool,
}

impl MarkedRatio {
    /// Formats a ratio for a table, where it may be missing.
    fn cell(marked: Option<Self>) -> String {
        let Some(marked) = marked else { return MISSING.to_owned() };
        let mark = match marked {
            _ if !marked.estimate.is_supported => '?',
            Self { is_within_noise: true, .. } => '~',
            _ => ' ',
        };
        format!(
            "{}{}{mark}",
            if marked.estimate.is_lower_bound { ">=" } else { "" },
            ratio_in_words(marked.estimate.value)
        )
    }
}

fn note_marks(text: &mut TextTable, ratios: &[MarkedRatio]) {
    if ratios.iter().any(|ratio| ratio.estimate.is_lower_bound) {
        text.legend(NOTE_BOUND);
    }
    if ratios.iter().any(|ratio| !ratio.estimate.is_supported) {
        text.legend("?: too few operations for this percentile, so the slowest one is used");
    }
}

fn notes(text: &mut TextTable, rows: &[&Placed]) {
    text.legend("latencies are measured during the fault; ratios compare with the same clients without the fault");
    let has = |is: &dyn Fn(&Placed) -> bool| rows.iter().any(|row| is(row));
    if has(&|row| row.interval == Some(IntervalKind::WithinRun)) {
        text.legend(delta::NOTE_WITHIN_RUN);
    }
    let shown = [Metric::Throughput].into_iter().chain(TIMES.map(|(metric, _)| metric));
    let ratios: Vec<MarkedRatio> =
        shown.flat_map(|metric| rows.iter().filter_map(move |row| marked_ratio(row, metric))).collect();
    if ratios.iter().any(|ratio| ratio.is_within_noise && ratio.estimate.is_supported) {
        text.legend("~: within normal variation (the largest ratio in runs without a real fault)");
    }
    note_marks(text, &ratios);
    if has(&|row| row.leader_changes > 0) {
        text.legend("†: the leader changed in these runs, so they are excluded from the comparisons");
    }
}

/// Returns sentences about how much more clients at the slow member are affected than clients at a healthy one: one for
/// each fault, target and traffic with both, of experiments and all operations. Empty without such a comparison.
pub fn sentences(placements: &[PlacementRow]) -> Vec<String> {
    let is_asked = |row: &&PlacementRow| row.placed.is_total && row.placed.role == Role::Experiment;
    let sentences = Vec::from_iter(
        placements.iter().filter(is_asked).filter_map(|row| Some((sentence(row)?, row.placed.sweep.as_deref()))),
    );
    let has_sweeps = sentences.iter().any(|(_, sweep)| *sweep != sentences[0].1);
    sentences.into_iter().map(|(sentence, sweep)| sentence + &super::sweep_suffix(sweep, has_sweeps)).collect()
}

fn group_title(placed: &Placed, has_sweeps: bool, has_places: bool) -> String {
    let control = if placed.role == Role::Control { "controls (no effect expected): " } else { "" };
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

fn traffic(placed: &Placed) -> String {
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

fn marked_ratio(placed: &Placed, metric: Metric) -> Option<MarkedRatio> {
    let effect = placed.effect(metric);
    Some(MarkedRatio { estimate: effect.estimate?, is_within_noise: effect.within_noise == Some(true) })
}

fn interval_in_words(placed: &Placed, metric: Metric) -> Option<String> {
    let (low, high) = placed.effect(metric).ratio_interval()?;
    let words = format!("{}..{}", ratio_in_words(low), ratio_in_words(high));
    Some(if placed.interval == Some(IntervalKind::WithinRun) { format!("({words})") } else { format!("{words} ") })
}

/// Returns a sentence as in `delay 20ms on the follower, all traffic: at it response p50 grew 11.2 times as much as
/// at a healthy follower (9.80..12.9), p99 8.40 times as much (5.10..13.9)`; `None` for rows without a comparison.
fn sentence(row: &PlacementRow) -> Option<String> {
    let placed = &row.placed;
    let healthy = match row.healthy_attachment.as_ref()? {
        Attachment::HealthyFollower => "a healthy follower".to_owned(),
        Attachment::Leader => "the healthy leader".to_owned(),
        member => format!("the healthy {member}"),
    };
    let mut parts = Vec::new();
    for (metric, name) in TIMES {
        let times = METRICS.iter().position(|known| *known == metric).map(|at| row.times_healthy[at])?;
        let Some(factor) = times.times else { continue };
        let bound = if placed.is_at_least(metric) { "at least " } else { "" };
        let interval = times.low.zip(times.high).map_or(String::new(), |(low, high)| {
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
    let lasting = if placed.compared == Compared::DuringBaseline { " for the whole run" } else { "" };
    let within = match row.times_healthy_interval {
        Some(IntervalKind::WithinRun) => "; intervals are from single runs",
        _ => "",
    };
    Some(format!(
        "{} on {target}{lasting}{traffic}{direction}: for clients connected there, {}{within}",
        placed.title,
        parts.join(", ")
    ))
}
