//! Sections with the tables and plots of a part: from what the faults changed to what members did.

use analyze_judge::conclusions::check::{self, CheckRow};
use analyze_judge::conclusions::{overview, verdict};
use analyze_judge::effects::severity::{USUAL, crossings};
use analyze_judge::effects::{levels, recovery_by_label, reference_cdf};
use analyze_measure::check::Verdict;
use analyze_measure::per_run::detection::DetectionRow;
use analyze_measure::per_run::recovery::Rule;
use analyze_read::Result;
use analyze_read::numbers::counted;
use maud::{Markup, html};
use polars::prelude::DataFrame;

use crate::output::text::TextTable;
use crate::plots::PlottedRun;
use crate::plots::cdf::Scale;
use crate::report::Part;
use crate::report::figures::Numbers;
use crate::{plots, text};

pub(super) fn verdicts(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let verdicts = &part.tables.verdicts;
    Ok((!verdicts.is_empty()).then(|| html! {
        @if !part.tables.variants.is_empty() {
            (numbers.table(&text::etcd::table(&part.tables.variants), "etcd versions and flags compared under the same fault."))
        }
        dl .verdicts { @for verdict in verdicts { div {
            dt { (verdict.title()) }
            dd { (verdict.headline()) @if !verdict.lines.is_empty() { details { summary { "All findings" } (list(verdict)) } } }
        } } }
        @for note in findings::text::notes(verdicts.iter().flat_map(|verdict| &verdict.findings)) { p .aside { (note) } }
    }))
}

/// Returns the findings of a verdict, one per line.
pub(super) fn list(verdict: &verdict::Verdict) -> Markup {
    html! { dl .facts { @for (title, text) in &verdict.lines { div { dt { (title) } dd { (text) } } } } }
}

fn has_faults(part: &Part) -> bool {
    part.runs().any(|run| run.factors.fault.is_some())
}

/// Whether the part compares experiments without a fault, whose thirds are of no interest.
fn is_benchmark(part: &Part) -> bool {
    !has_faults(part) && part.runs().any(|run| run.is_benchmark())
}

pub(super) fn overview(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let overviews = findings::text::overview::tables(&overview::ranked(&part.analysis, &part.tables.verdicts));
    Ok(has_faults(part).then(|| {
        html! { @for table in &overviews { (numbers.table(&table.to_text(), &format!("{}.", table.caption))) } }
    }))
}

pub(super) fn effects(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    if is_benchmark(part) {
        return Ok(None);
    }
    let labels = &part.tables.effects;
    if labels.is_empty() {
        return Ok(has_faults(part).then(|| {
            html! {
                p { "The faults' effects were not measured. Either no operations ran during the fault, or there is no \
                     fault-free period or baseline run to compare with." }
                @for note in &part.tables.notes { p .aside { (note) } }
            }
        }));
    }
    let table = text::delta::table(labels);
    let svg = plots::delta::draw_svg(labels, &part.tables.effects_by_run, &USUAL, &part.figure())?.svg;
    Ok(Some(html! {
        p {
            "Each ratio is the value during (or after) the fault divided by the value before it. If the fault lasts \
             the whole run, the baseline runs are the reference."
        }
        (numbers.figure(&svg, "Latency and throughput relative to no fault; grey bands show normal variation."))
        @for note in &part.tables.notes { p .aside { (note) } }
        details { summary { "Table of ratios" } (numbers.table(&table, "Latency and throughput with each fault, relative to no fault, with repeats pooled.")) }
    }))
}

pub(super) fn severity(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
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
    let svg =
        plots::severity::draw_svg(&tables.severity, &tables.crossings, &tables.effects_by_run, &part.figure())?.svg;
    let caption = format!("Fault strengths that cause a {begins} % and a {certain} % performance loss.");
    Ok(Some(html! {
        p {
            "A performance loss of 50 % means half the throughput or twice the latency. The danger zone is the range of \
             fault strengths over which the loss grows from " (begins) " % to " (certain) " %."
        }
        (numbers.figure(&svg, "Performance loss at each fault strength."))
        details { summary { "Tables of performance loss by fault strength" }
            (numbers.table(&text::severity::crossings(&tables.crossings, false)?, &caption))
            (numbers.table(&text::severity::table(&tables.severity, false)?, "Performance loss at each fault strength."))
        }
    }))
}

pub(super) fn detection(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let detected: Vec<DetectionRow> = part.runs().map(|run| DetectionRow::clone(&run.results.detection)).collect();
    let by_run = text::detection::table(&detected, false)?;
    Ok((has_faults(part) && !detected.is_empty()).then(|| {
        html! {
            p {
                "Time from fault injection to each of four events: clients slow down, a member reports a problem, an \
                 election starts, and throughput recovers."
            }
            (numbers.table(&by_run, "Time from fault injection to each symptom, by run."))
        }
    }))
}

pub(super) fn recovery(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    if !has_faults(part) {
        return Ok(None);
    }
    let rule = Rule::default();
    let rows: Vec<_> = part.runs().flat_map(|run| run.results.recovery.to_vec()).collect();
    let mut runs = PlottedRun::all(&part.analysis, |run| (run.recovery_curve.to_vec(), run.recovery.to_vec()));
    runs.retain(|run| !run.table.0.is_empty());
    let svg = if runs.is_empty() { None } else { Some(plots::recovery::draw_svg(&runs, &rule, &part.figure())?.svg) };
    let by_label = text::recovery::by_label(&recovery_by_label(&part.analysis)?, false, &rule)?;
    let by_run = text::recovery::by_run(&rows, false, &rule)?;
    Ok(Some(html! {
        p {
            "How long throughput, latency, the request backlog, writes and lagging members took to return to normal. \
             “Lost” is how many fewer operations completed than at the pre-fault rate, and “made up” is how many \
             extra completed afterwards. For all columns, see "
            code { "analyze recovery --help" } "."
        }
        (numbers.table(&by_label, "Recovery and availability by label."))
        details .topic { summary { "Recovery of each run" }
            @if let Some(svg) = svg { (numbers.figure(&svg, "Throughput and backlog around the end of the fault.")) }
            (numbers.table(&by_run, "Recovery and availability by run."))
        }
    }))
}

pub(super) fn causes(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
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
                (numbers.table(&table, "Metrics that rose during the fault, and fsync latency."))
            }
        }
    }))
}

pub(super) fn checks(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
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
            @if !bad.is_empty() { (numbers.table(&text::check::table(&bad, false), "Failed checks.")) }
            details { summary { "All checks" }
                (numbers.table(&by_check(&checks), "Number of runs with each result, by consistency check."))
                p { "For the results of each run, use " code { "analyze check" } "." }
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

pub(super) fn levels(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let by_run = &part.tables.effects_by_run;
    if by_run.is_empty() || is_benchmark(part) {
        return Ok(None);
    }

    let svg =
        plots::phases::draw_svg(&levels::by_label(&part.analysis), &levels::by_run(&part.analysis), &part.figure())?
            .svg;
    let table = text::delta::table(by_run);
    Ok(Some(html! {
        (numbers.figure(&svg, "Response time before, during and after the fault."))
        (numbers.table(&table, "Values without and with the fault, and their ratio, for each run."))
    }))
}

pub(super) fn throughput(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let runs = PlottedRun::all_with_baselines(&part.analysis, |run| run.results.throughput_line.to_vec());
    let svg = plots::throughput::draw_svg(&runs, &part.figure())?.svg;
    Ok(Some(numbers.figure(&svg, "Operations acknowledged per second; late responses cause a peak after a dip.")))
}

pub(super) fn latency(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let runs = PlottedRun::all_with_baselines(&part.analysis, |run| run.results.latency.to_vec());
    let summaries: Vec<_> = part.runs().map(|run| run.summary_rows().cloned().collect()).collect();
    let svg = plots::latency::draw_svg(&runs, &summaries, &part.figure())?.svg;
    Ok(Some(numbers.figure(&svg, "Latency over time; the fault is shaded.")))
}

pub(super) fn requests(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let Some(counts) = &part.requests else { return Ok(None) };
    // Less than a quarter of the rest of a report.
    let bytes_max = 20_000 * (1 + counts.panels.len());
    let svg = plots::requests::scatter::draw_within(counts, &part.figure(), bytes_max)?.svg;
    Ok(Some(numbers.figure(&svg, "Every request in the first run of up to three experiments, chosen by their harm.")))
}

pub(super) fn distribution(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let runs = PlottedRun::all(&part.analysis, |run| DataFrame::clone(&run.cdf));
    let references: Vec<_> = part.runs().map(|run| reference_cdf(&part.analysis, run)).collect::<Result<_, _>>()?;
    let svg = plots::cdf::draw_svg(&runs, &references, Scale::default(), &part.figure())?.svg;
    Ok(Some(numbers.figure(&svg, "Distribution of response time by phase.")))
}

/// One run of each label with a fault.
pub(super) fn members(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let mut figures = Vec::new();
    for run in part.runs() {
        let Some(sampled) = run.results.members.if_requested() else { continue };
        let svg =
            plots::members::draw_svg(&PlottedRun::new(run, run.results.throughput.to_vec()), sampled, &part.figure())?
                .svg;
        let caption = format!("Members and clients of {}.", run.listed.run);
        figures.push((&run.listed.run, numbers.figure(&svg, &caption)));
    }
    Ok((!figures.is_empty()).then(|| {
        html! {
            p {
                "Each member's view of the leader, its disk and peer latency, and its replication lag, for one run of \
                 each experiment (up to 16). To plot other runs, use "
                code { "analyze plot --kind members --pattern LABEL" } "."
            }
            @for (run, figure) in &figures {
                details { summary { (run) } (figure) }
            }
        }
    }))
}
