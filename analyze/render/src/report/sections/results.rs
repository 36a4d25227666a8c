//! Sections with the tables and plots of a part: from what the faults changed to what members did.

use analyze_measure::check::Verdict;
use analyze_measure::model::Pooling;
use analyze_measure::per_run::detection::DetectionRow;
use analyze_measure::per_run::recovery::Rule;
use analyze_read::Result;
use analyze_read::numbers::counted;
use analyze_tables::conclusions::check::{self, CheckRow};
use analyze_tables::conclusions::{overview, summary};
use analyze_tables::effects::recovery;
use analyze_tables::effects::severity::{USUAL, crossings};
use analyze_tables::layout::TextTable;
use analyze_tables::text;
use maud::{Html, html};

use crate::plots;
use crate::plots::PANELS_MAX;
use crate::report::detail::RUNS_MAX;
use crate::report::exports::Export;
use crate::report::writer::{CaptionedSvg, Writer};
use crate::report::{Part, commands};

fn has_faults(part: &Part) -> bool {
    part.runs().any(|run| run.factors.fault.is_some())
}

/// Whether the part compares experiments without a fault, whose thirds are of no interest.
fn is_benchmark(part: &Part) -> bool {
    !has_faults(part) && part.runs().any(|run| run.is_benchmark())
}

pub(super) fn timelines(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let opening = writer.opening_timelines.get();
    if opening.is_some_and(|experiments| plots::shared(experiments.iter()).is_none())
        || !summary::has_several_experiments(&part.analysis)
    {
        return Ok(None);
    }
    if !part.detail.has_all_runs {
        return Ok(Some(omitted(part, "plot")));
    }
    let runs = part.default_plot(PANELS_MAX);
    if runs.is_empty() {
        return Ok(None);
    }
    let mut figure = writer.linked_figure().embedded(1000.0);
    // They are in each experiment's own plot.
    figure.wording.omits_hints = true;
    let drawn = CaptionedSvg::new(part.draw_over_time(&runs, &figure)?, commands::for_experiments("plot", part));
    Ok(Some(writer.figure(&drawn)))
}

pub(super) fn overview(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let overviews = findings::text::overview::tables(&overview::ranked(&part.analysis, &part.tables.verdicts));
    Ok(has_faults(part).then(|| {
        html! { @for table in &overviews { (writer.table(&table.to_text(), &format!("{}.", table.caption), Export::Overview)) } }
    }))
}

pub(super) fn effects(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    if is_benchmark(part) {
        return Ok(None);
    }
    let labels = &part.tables.effects;
    if labels.iter().all(|row| row.compared.is_none()) {
        return Ok(has_faults(part).then(|| {
            html! {
                p { "The faults' effects were not measured. Either no operations ran during the fault, or there is no \
                     fault-free period or baseline run to compare with." }
                @for note in &part.tables.notes { p .aside { (note) } }
            }
        }));
    }
    let table = text::delta::table(labels, false);
    let svg =
        part.plot(&writer.linked_figure(), |plotter| plotter.delta(labels, &part.tables.effects_by_run, &USUAL))?.svg;
    Ok(Some(html! {
        p {
            "Each ratio is the value during (or after) the fault divided by the value before it. If the fault lasts \
             the whole run, the baseline runs are the reference."
        }
        (writer.plot("delta", svg, "Latency and throughput relative to no fault; grey bands show normal variation."))
        @for note in &part.tables.notes { p .aside { (note) } }
        details { summary { "Table of ratios" } (writer.table(&table, "Latency and throughput with each fault, relative to no fault, with repeats pooled.", Export::Delta)) }
    }))
}

pub(super) fn severity(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let tables = &part.tables;
    // With one strength of each fault, this would repeat the effects.
    if tables
        .crossings
        .iter()
        .all(|row| row.values < 2 && row.nothing_acknowledged.is_empty() && row.may_lose_more.is_empty())
    {
        return Ok(None);
    }
    let (begins, certain) = crossings::USUAL_PERCENT;
    let picture = part.plot(&writer.linked_figure(), |plotter| {
        plotter.severity(&tables.severity, &tables.crossings, &tables.effects_by_run)
    })?;
    let caption = format!("Fault strengths that cause a {begins} % and a {certain} % performance loss.");
    Ok(Some(html! {
        p {
            "A performance loss of 50 % means half the throughput or twice the latency. The danger zone is the range of \
             fault strengths over which the loss grows from " (begins) " % to " (certain) " %."
        }
        (writer.plot("severity", picture.svg, "Performance loss at each fault strength."))
        details { summary { "Tables of performance loss by fault strength" }
            (writer.table(&text::severity::crossings(&tables.crossings), &caption, Export::Crossings))
            (writer.table(&text::severity::table(&tables.severity), "Performance loss at each fault strength.", Export::Severity))
        }
    }))
}

pub(super) fn detection(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    if !part.detail.has_all_runs {
        return Ok(has_faults(part).then(|| omitted(part, "detection")));
    }
    let detected: Vec<DetectionRow> = part.runs().map(|run| DetectionRow::clone(&run.results.detection)).collect();
    let by_run = text::detection::table(&detected);
    Ok((has_faults(part) && !detected.is_empty()).then(|| {
        html! {
            p {
                "Time from fault injection to each of four events: clients slow down, a member reports a problem, an \
                 election starts, and throughput recovers."
            }
            (writer.table(&by_run, "Time from fault injection to each symptom, by run.", Export::Detection))
        }
    }))
}

pub(super) fn recovery(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    if !has_faults(part) {
        return Ok(None);
    }
    let by_label = text::recovery::table(&recovery::rows(&part.analysis, Pooling::Repeats), &Rule::default());
    let by_label = writer.table(&by_label, "Recovery and availability by label.", Export::Recovery);
    let by_run = if part.detail.has_all_runs { recovery_by_run(part, writer)? } else { omitted(part, "recovery") };
    Ok(Some(html! {
        p {
            "How long throughput, latency, the request backlog, writes and lagging members took to return to normal. \
             For all columns, see "
            code { "analyze recovery --help" } "."
        }
        (by_label)
        details .topic { summary { "Recovery of each run" } (by_run) }
    }))
}

fn recovery_by_run(part: &Part, writer: &Writer<'_>) -> Result<Html> {
    let rule = Rule::default();
    let rows = recovery::rows(&part.analysis, Pooling::Run);
    Ok(html! {
        @if part.runs().any(|run| !run.results.recovery_curve.is_empty()) {
            @let svg = part.plot(&writer.linked_figure(), |plotter| plotter.recovery())?.svg;
            (writer.plot("recovery", svg, "Throughput and backlog around the end of the fault."))
        }
        (writer.table(&text::recovery::table(&rows, &rule), "Recovery and availability by run.", Export::RecoveryByRun))
    })
}

/// Stands for a table with a row for each of too many runs.
fn omitted(part: &Part, command: &str) -> Html {
    html! {
        p {
            "With over " (RUNS_MAX) " runs, the report omits this. To see it, run "
            code { (commands::for_selection(command, &part.selection)) } "."
        }
    }
}

pub(super) fn causes(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    if !part.detail.has_all_runs {
        return Ok(has_faults(part).then(|| omitted(part, "causes")));
    }
    let rows: Vec<_> = part.runs().flat_map(|run| run.results.causes.to_vec()).collect();
    let table = text::causes::table(&rows, false)?;
    Ok(has_faults(part).then(|| {
        html! {
            @if rows.is_empty() {
                p { "Not measured: these runs have no member metrics to compare." }
            } @else {
                p {
                    "Disk latency, network latency, replication lag, elections and CPU use, compared with the period \
                     before the fault or with the baselines. A metric that rose did not necessarily cause a slowdown."
                }
                (writer.table(&table, "Metrics that rose during the fault, and fsync latency.", Export::Causes))
            }
        }
    }))
}

pub(super) fn checks(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let checks: Vec<CheckRow> =
        part.runs().flat_map(|run| check::rows(run.name(), &run.listed.label, &run.results.checks)).collect();
    let bad: Vec<CheckRow> = checks.iter().filter(|row| row.result == Verdict::Violated).cloned().collect();
    let undecided = checks.iter().filter(|row| row.result == Verdict::NotCheckable).count();
    Ok((!checks.is_empty()).then(|| {
        html! {
            p {
                @if bad.is_empty() { b { "No check failed" } } @else { b { (counted(bad.len(), "check")) " failed" } }
            " (" (counted(checks.len(), "check")) " in " (counted(part.runs().count(), "run")) ")"
                @if undecided > 0 { "; " (undecided) " could not be checked with the recorded data" } "."
            }
            @if !bad.is_empty() { (writer.table(&text::check::table(&bad, false), "Failed checks.", Export::Checks)) }
            details { summary { "All checks" }
                (writer.table(&by_check(&checks), "Number of runs with each result, by consistency check. The export has each run.", Export::Checks))
            }
        }
    }))
}

/// Counts the runs by check and result.
fn by_check(checks: &[CheckRow]) -> TextTable {
    let mut first: Vec<&CheckRow> = Vec::new();
    for row in checks {
        if first.iter().all(|known| known.check != row.check) {
            first.push(row);
        }
    }
    let text = TextTable::for_rows(&first)
        .text("check", |row| row.check.as_str().to_owned())
        .text("guarantee", |row| row.guarantee.to_owned());
    let count = |check, result| checks.iter().filter(|row| (row.check, row.result) == (check, result)).count() as u64;
    let results = Verdict::ALL.into_iter();
    results.fold(text, |text, result| text.count(result.as_str(), |row| Some(count(row.check, result)))).table()
}

pub(super) fn levels(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let by_run = &part.tables.effects_by_run;
    if part.tables.effects.is_empty() || is_benchmark(part) {
        return Ok(None);
    }
    if !part.detail.has_all_runs {
        return Ok(Some(omitted(part, "plot --kind phases")));
    }
    let svg = part.plot(&writer.linked_figure(), |plotter| plotter.phases())?.svg;
    let table = text::delta::table(by_run, false);
    Ok(Some(html! {
        (writer.plot("phases", svg, "Response time before, during and after the fault."))
        (writer.table(&table, "Values without and with the fault, and their ratio, for each run.", Export::DeltaByRun))
    }))
}
