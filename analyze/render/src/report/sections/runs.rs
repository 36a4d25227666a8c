//! Section: a list of all runs, each with the evidence that it is what it claims to be, from its manifest and fault
//! rows.

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::percentiles::Percentiles;
use analyze_measure::per_run::summary::SummaryRow;
use analyze_measure::per_run::{runs, seconds};
use analyze_measure::table_row::TableRow;
use analyze_read::numbers::{counted, grouped};
use analyze_read::{Result, load};
use analyze_tables::text;
use analyze_tables::text::workload;
use maud::{Html, html};
use run_folder::spec::Shape;
use run_folder::{FaultEvent, Manifest};

use super::experiments::list_findings;
use super::setup::time;
use crate::plots;
use crate::plots::context::render_run;
use crate::plots::{Figure, PlottedRun};
use crate::report::detail::RUNS_MAX;
use crate::report::exports::Export;
use crate::report::writer::{CaptionedSvg, Writer};
use crate::report::{Part, anchors, commands};

pub(super) fn section(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let table = text::runs::table(&runs::rows(part.runs().map(|run| &run.listed)), &[]);
    let detailed: Vec<_> = part.detailed_runs().collect();
    let figure = part.figure();
    let plots = load::each(&detailed, |run| draw(part, run, &figure));
    Ok(Some(html! {
        p {
            "Times are seconds since the end of the warm-up. Latencies are in milliseconds. They cover all \
             operations that were due, unless stated otherwise. A value marked >= is a lower bound, because some \
             operations got no response."
        }
        details .topic { summary { "Table of all runs" }
            (writer.table(&table, "Fault, target and the fault's measured start and end, for each run.", Export::List))
        }
        @if !part.detail.has_all_runs {
            p {
                "With over " (RUNS_MAX) " runs, only the first repeats of the worst experiments have a section. For another, run "
                code { "analyze report RUN --dir DIR" } "."
            }
        }
        div .runs { @for (run, plots) in detailed.iter().zip(plots) { (details(part, writer, run, &plots?)?) } }
    }))
}

/// Returns what a reader must know before relying on a run.
pub(super) fn flags(run: &RunAnalysis) -> Vec<String> {
    let manifest = &run.listed.manifest;
    let flags = [
        (!run.leader_changes.is_empty(), "leader changed".to_owned()),
        (runs::client_saturated(manifest).is_some(), "client saturated".to_owned()),
        (manifest.disturbed_by().is_some(), "disturbed".to_owned()),
        (!manifest.warnings.is_empty(), counted(manifest.warnings.len(), "warning")),
    ];
    flags.into_iter().filter(|(applies, _)| *applies).map(|(_, flag)| flag).collect()
}

/// Draws the requests of a run, and its members if they were read.
fn draw(part: &Part, run: &RunAnalysis, figure: &Figure) -> Result<Vec<CaptionedSvg>> {
    let mut plots = Vec::new();
    if let Some(picture) = part.requests.get(run.name()).cloned() {
        plots.push(CaptionedSvg::new(picture, commands::for_runs("plot --kind requests", part, &[run])));
    }
    if let Some(sampled) = run.results.members.if_requested() {
        let clients = PlottedRun::new(run, run.results.throughput.to_vec());
        plots.push(CaptionedSvg {
            svg: render_run(figure, &run.listed, |figure| plots::members::draw_svg(&clients, sampled, &[], figure))?
                .svg,
            caption: "Each member's view of the leader, its disk and peer latency, and its replication lag.".to_owned(),
            command: commands::for_runs("plot --kind members", part, &[run]),
        });
    }
    Ok(plots)
}

/// A run, folded.
fn details(part: &Part, writer: &Writer<'_>, run: &RunAnalysis, plots: &[CaptionedSvg]) -> Result<Html> {
    let name = &run.listed.run;
    let rows: Vec<_> = run.summary_rows().cloned().collect();
    let table = text::summary::table(&SummaryRow::frame(&rows)?, false, Percentiles::default())?.bare();
    let verdict = part.tables.verdicts_by_run.iter().find(|verdict| verdict.run.as_ref() == Some(name));
    let anchor = anchors::run_anchor(run);
    Ok(html! {
        details .run {
            summary {
                b { (name) }
                " " (runs::fault_in_words(&run.listed))
                @for flag in flags(run) { " " span .flag { (flag) } }
            }
            div id=(anchor) {
                @if let Some(verdict) = verdict { p .verdict { (&verdict.headline) } (list_findings(verdict)) }
                @for plot in plots { (writer.figure(plot)) }
                (evidence(run))
                (writer.table(&table, &format!("Counts and percentiles of {name}."), Export::Summary))
                dl .facts {
                    div { dt { "Experiment" } dd {
                        a href={ "#" (writer.anchors.experiment_anchor(run)) } { (run.experiment) }
                    } }
                    div { dt { "Link" } dd { a href={ "#" (anchor) } { "#" (anchor) } } }
                }
            }
        }
    })
}

/// The evidence of a run, without its numbers.
fn evidence(run: &RunAnalysis) -> Html {
    let manifest = &run.listed.manifest;
    html! {
        @if !manifest.warnings.is_empty() {
            ul .warnings { @for warning in &manifest.warnings { li { b { "Warning: " } (warning) } } }
        }
        dl .facts {
            @if let Some(place) = &manifest.sweep {
                (fact("Role in sweep", &format!("{}, run {}, repeat {}", place.role.as_str(), place.number, place.repeat)))
            }
            (fact("End of warm-up", &time(manifest.clock.origin_unix_ns)))
            (fact("Measured", &measured(run)))
            (fact("Workload", &workload::describe([manifest])))
            @if let Some(imported) = &manifest.imported {
                (fact("Imported", &format!("from {}, files {}", imported.source, imported.files.join(", "))))
                (fact("Unknown", &imported.unknown.join(", ")))
            }
            @if manifest.knows("spec.seed") { (fact("Seed", &manifest.spec.seed.to_string())) }
            @if let Some(original) = &manifest.reproduces { (fact("Reproduces", original)) }
            @if manifest.knows("leaders") { (fact("Leader", &leaders(run))) }
            @if let Some(generator) = &manifest.generator {
                (fact("Recorder", &format!(
                    "{:.1} responses per second; requests sent late by: median {:.2} ms, p99 {:.2} ms, max {:.1} ms",
                    generator.achieved_rate_per_s, generator.lag_p50_us / 1e3, generator.lag_p99_us / 1e3, generator.lag_max_us / 1e3
                )))
            }
            @if let Some(why) = runs::client_saturated(manifest) { (fact("Client saturated", why)) }
            @if manifest.knows("host") {
                (fact("Host", &format!(
                    "load average {:.2} at the start, {:.2} at the end; steal {:.2} %",
                    manifest.host.load_average[0], manifest.host.load_average[1], manifest.host.steal_percent
                )))
            }
            (fact("Rows", &format!(
                "{}, {}, {}",
                counted(manifest.rows.operations, "operation"),
                counted(manifest.rows.faults, "fault"),
                counted(manifest.rows.samples, "sample")
            )))
            @if run.listed.faults.is_empty() { (fact("Fault", if manifest.knows("spec.fault") { "none" } else { "unknown" })) }
        }
        @for fault in &run.listed.faults { (fault_row(fault, manifest)) }
    }
}

fn measured(run: &RunAnalysis) -> String {
    match run.listed.manifest.imported {
        Some(_) => format!("{:.3} s", seconds(run.info.phases.end_ns())),
        None => {
            let warm_up_s = run.listed.manifest.spec.workload.warm_up_ms as f64 / 1e3;
            format!("{:.3} s after a warm-up of {warm_up_s:.1} s", seconds(run.info.phases.end_ns()))
        }
    }
}

fn fact(name: &str, value: &str) -> Html {
    html! { div { dt { (name) } dd { (value) } } }
}

fn leaders(run: &RunAnalysis) -> String {
    let manifest = &run.listed.manifest;
    let name = |index: Option<usize>| index.map_or("unknown".to_owned(), |index| manifest.leader_name(index));
    let leaders = &manifest.leaders;
    let mut words = format!("{} at the start", name(leaders.start));
    if manifest.spec.fault.is_some() {
        words += &format!(", {} at injection", name(leaders.injection));
    }
    words += &format!(", {} at the end", name(leaders.end));
    match PlottedRun::new(run, ()).leader_changes.as_slice() {
        [] if run.gaps.unsampled.overlaps(0, run.info.phases.end_ns()) => {
            words + "; samples are missing in between, so a change may have been missed"
        }
        [] if manifest.spec.workload.sample_interval().is_none() => {
            words + "; not measured in between, because sampling was off"
        }
        [] => words + "; no change seen",
        changes => {
            let changes =
                changes.iter().map(|change| format!("{} to {} at {:.2} s", change.from, change.to, change.at_s));
            format!("{words}; changed: {}", changes.collect::<Vec<_>>().join(", "))
        }
    }
}

/// A fault: asked against achieved, with everything that shows it.
fn fault_row(fault: &FaultEvent, manifest: &Manifest) -> Html {
    let member = |index: i8| usize::try_from(index).map_or("?", |index| manifest.member_name(index)).to_owned();
    html! {
        div .fault {
            p .subheading {
                "Fault on " (member(fault.target)) @if !fault.role.is_empty() { " (" (fault.role) ")" }
            }
            dl .facts {
                (fact("Requested", &asked_of(fault)))
                @if let Some(peer) = fault.peer { (fact("Limited to peer", &member(peer))) }
                @if !fault.mechanism.is_empty() { (fact("Mechanism", &fault.mechanism)) }
                @if manifest.imported.is_none() { (fact("Active", &edges(fault))) }
                (fact("Confirmed", match fault.confirmed {
                    Some(true) => "yes",
                    Some(false) => "no",
                    None => "unknown",
                }))
                @if !fault.evidence.is_empty() { (fact("Evidence", &fault.evidence)) }
                @if let Some(probes) = probes(fault) { (fact("TCP connects", &probes)) }
                @if let Some(packets) = packets(fault) { (fact("Packets", &packets)) }
                @if let Some(process) = process(fault) { (fact("Process", &process)) }
            }
            @if !fault.commands.is_empty() { pre { (fault.commands) } }
        }
    }
}

/// The fault as asked, without what is not known of it.
fn asked_of(fault: &FaultEvent) -> String {
    let scope = if fault.scope.is_empty() { String::new() } else { format!("{} traffic", fault.scope) };
    let target = if fault.target_asked.is_empty() { String::new() } else { format!("on {}", fault.target_asked) };
    let parts = [format!("{} {target}", asked(fault)).trim_end().to_owned(), scope, fault.direction.clone()];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

fn asked(fault: &FaultEvent) -> String {
    let mut words = fault.kind.clone();
    if let Some(delay_us) = fault.delay_us {
        words += &format!(" {} ms", delay_us / 1e3);
    }
    if let Some(jitter_us) = fault.jitter_us.filter(|&jitter_us| jitter_us > 0.0) {
        words += &format!(" ± {} ms {}", jitter_us / 1e3, fault.distribution.as_deref().unwrap_or_default());
    }
    for percent in [fault.loss_percent, fault.packets_percent, fault.cpu_percent].into_iter().flatten() {
        words += &format!(" {percent} %");
    }
    if let Some(rate) = fault.rate_bit_per_s {
        words += &format!(" {} Mbit/s", rate / 1e6);
    }
    if let Some(shape) = fault.shape.as_deref().filter(|&shape| shape != Shape::Step.to_string()) {
        words += &format!(" ({shape})");
    }
    words
}

/// The edges as asked, and by how much the measured ones came later.
fn edges(fault: &FaultEvent) -> String {
    let s = |ns: i64| ns as f64 / 1e9;
    let late = |measured_ns: i64, asked_ns: i64| format!("{:+.1} ms", (measured_ns - asked_ns) as f64 / 1e6);
    let Some(applied_ns) = fault.applied_ns else { return "never".to_owned() };
    let mut words = format!("from {:.4} s ({} from schedule)", s(applied_ns), late(applied_ns, fault.asked_ns));
    if let Some(confirmed_ns) = fault.confirmed_ns {
        words += &format!(", confirmed at {:.3} s", s(confirmed_ns));
    }
    match (fault.cleared_ns, fault.asked_clear_ns) {
        (Some(cleared_ns), Some(asked_ns)) => {
            words += &format!("; to {:.4} s ({} from schedule)", s(cleared_ns), late(cleared_ns, asked_ns));
        }
        (Some(cleared_ns), None) => words += &format!("; to {:.4} s", s(cleared_ns)),
        (None, _) => words += "; removal not recorded",
    }
    if let Some(drained_ns) = fault.drained_ns.filter(|&drained_ns| Some(drained_ns) > fault.cleared_ns) {
        words += &format!(", queue drained at {:.3} s", s(drained_ns));
    }
    if let Some(gone_ns) = fault.clear_confirmed_ns {
        words += &format!(", removal confirmed at {:.3} s", s(gone_ns));
    }
    words
}

fn probes(fault: &FaultEvent) -> Option<String> {
    let ms = |us: Option<f64>| us.map(|us| format!("{:.2} ms", us / 1e3));
    let parts = [
        ("before", ms(fault.probe_before_us)),
        ("during", ms(fault.probe_during_us)),
        ("after", ms(fault.probe_after_us)),
        ("on an unaffected link during the fault", ms(fault.probe_untouched_us)),
    ];
    let known: Vec<String> = parts.into_iter().filter_map(|(when, time)| Some(format!("{} {when}", time?))).collect();
    let attempts = fault
        .probe_count
        .map(|count| format!("{count} attempts during the fault, {} timed out", fault.probe_timeouts.unwrap_or(0)));
    let known = (!known.is_empty()).then(|| format!("median {}", known.join(", ")));
    let all: Vec<String> = known.into_iter().chain(attempts).collect();
    (!all.is_empty()).then(|| all.join("; "))
}

fn packets(fault: &FaultEvent) -> Option<String> {
    let count = |count: i64| grouped(u64::try_from(count).unwrap_or(0));
    let mut parts = Vec::new();
    parts.extend(fault.packets_matched.map(|packets| format!("{} matched", count(packets))));
    parts.extend(fault.packets_received.map(|packets| format!("{} reached the fault injector", count(packets))));
    if let Some(dropped) = fault.packets_dropped {
        let share = fault.packets_received.filter(|&all| all > 0 && dropped > 0);
        let share = share.map_or(String::new(), |all| format!(" ({:.2} %)", dropped as f64 / all as f64 * 100.0));
        parts.push(format!("{}{share} dropped by the fault", count(dropped)));
    }
    parts.extend(fault.packets_overflowed.map(|packets| format!("{} lost to a full queue", count(packets))));
    parts.extend(fault.bytes_passed.map(|bytes| format!("{} bytes forwarded", count(bytes))));
    parts.extend(fault.backlog_max.map(|packets| format!("at most {} queued", count(packets))));
    if fault.calls_held.is_none() {
        parts.extend(held(fault));
    }
    if let (Some(low), Some(high)) = (fault.loss_low_percent, fault.loss_high_percent) {
        parts.push(format!("drop probability {low:.2} to {high:.2} % (99.9 % Wilson interval)"));
    }
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// How long packets, or calls, were held.
fn held(fault: &FaultEvent) -> Option<String> {
    let ms = |us: f64| format!("{:.2} ms", us / 1e3);
    let most = fault.hold_max_us.map_or(String::new(), |us| format!(", {} at most", ms(us)));
    fault.hold_mean_us.map(|us| format!("delayed by {} on average{most}", ms(us)))
}

/// What the member's process did under a fault that is on itself.
fn process(fault: &FaultEvent) -> Option<String> {
    let mut parts = Vec::new();
    if let Some(calls) = fault.calls_held {
        let calls = grouped(u64::try_from(calls).unwrap_or(0));
        parts.push(format!("{calls} fsync and fdatasync calls {}", held(fault).unwrap_or("delayed".to_owned())));
    }
    if let Some(used) = fault.cpu_used_percent {
        let before =
            fault.cpu_before_percent.map_or(String::new(), |percent| format!(", {percent:.1} % before the fault"));
        parts.push(format!("used {used:.1} % of one CPU{before}"));
    }
    parts.extend(fault.held_still_us.map(|us| format!("paused or throttled for {:.3} s", us / 1e6)));
    parts.extend(fault.answered_ns.map(|ns| format!("responded again at {:.3} s", ns as f64 / 1e9)));
    (!parts.is_empty()).then(|| parts.join("; "))
}
