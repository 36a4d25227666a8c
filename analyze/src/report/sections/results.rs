//! Sections with the tables and plots of a part: from what the faults changed to what members did.

use maud::{Markup, html};

use crate::check::Verdict;
use crate::conclusions::check::{self, CheckRow};
use crate::conclusions::verdict;
use crate::effects::levels;
use crate::effects::severity::crossings;
use crate::effects::{recovery_by_label, reference_cdf};
use crate::numbers::counted;
use crate::output::text::TextTable;
use crate::plots::PlottedRun;
use crate::plots::cdf::Scale;
use crate::report::Part;
use crate::report::figures::Numbers;
use crate::tables::detection::DetectionRow;
use crate::tables::recovery::Rule;
use crate::tables::{latency, runs, throughput};
use crate::{Result, plots, text};

pub(super) fn verdicts(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let verdicts = &part.tables.verdicts;
    Ok((!verdicts.is_empty()).then(|| html! {
        @if !part.tables.variants.is_empty() {
            (numbers.table(&text::etcd::table(&part.tables.variants), "Versions and flags of etcd under the same fault."))
        }
        dl .verdicts { @for verdict in verdicts { div {
            dt { (verdict.title()) }
            dd { (verdict.headline()) details { summary { "All findings" } (list(verdict)) } }
        } } }
        @for note in findings::text::notes(verdicts.iter().flat_map(|verdict| &verdict.findings)) { p .aside { (note) } }
    }))
}

/// Returns the findings of a verdict, one per line.
pub(super) fn list(verdict: &verdict::Verdict) -> Markup {
    html! { dl .facts { @for (title, text) in &verdict.lines { div { dt { (title) } dd { (text) } } } } }
}

pub(super) fn effects(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let labels = &part.tables.effects;
    if labels.is_empty() {
        return Ok(None);
    }
    let mut table = text::delta::by_label(labels, false)?;
    part.tables.notes.iter().for_each(|note| table.note(note));
    runs::saturation_note(part.analysis.listed()).iter().for_each(|note| table.note(note));
    let svg = plots::delta::draw_svg(labels, &part.tables.effects_by_run, &part.subject())?;
    Ok(Some(html! {
        p {
            "Each number under (and after) the fault, divided by the same number before it; where the fault lasts all the \
             time, by the baselines that were recorded in between. 1 is no effect. Grey numbers with a ~ lie within the noise \
             floor: runs that should show nothing showed as much. Bold ones with a * are significant."
        }
        (numbers.figure(
            &svg,
            "Ratios by label; grey bands are the noise floor.",
        ))
        (numbers.table(&table, "Effects by label: repeats pooled."))
    }))
}

pub(super) fn severity(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let tables = &part.tables;
    if tables.severity.is_empty() {
        return Ok(None);
    }
    let (begins, certain) = crossings::USUAL_PERCENT;
    let svg = plots::severity::draw_svg(&tables.severity, &tables.crossings, &tables.effects_by_run, &part.subject())?;
    let caption = format!("The danger zone: values of the fault at which {begins} % and {certain} % are lost.");
    Ok(Some(html! {
        p {
            "Lost is what the fault took: half the throughput, or twice the time, is 50 %. The danger zone begins at the value of \
             the fault at which " (begins) " % are lost, and is certain at " (certain) " %."
        }
        (numbers.figure(&svg, "Performance lost at each value of the fault."))
        (numbers.table(&text::severity::crossings(&tables.crossings, false)?, &caption))
        details { summary { "What is lost at each value" }
            (numbers.table(&text::severity::table(&tables.severity, false)?, "What is lost at each value of a fault."))
        }
    }))
}

pub(super) fn detection(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let detected: Vec<DetectionRow> = part.runs().filter_map(|run| run.results.detection.clone()).collect();
    let by_run = text::detection::table(&detected, false)?;
    Ok((!detected.is_empty()).then(|| html! {
        p {
            "From the injection of a fault to when its clients felt it, to the first thing that a member itself noticed, to an \
             election, and to throughput as it was before. Where a member noticed nothing, the cluster could not have raised an alert."
        }
        (numbers.table(&by_run, "Detection, run by run."))
    }))
}

pub(super) fn recovery(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let rule = Rule::default();
    let rows: Vec<_> = part.runs().flat_map(|run| run.results.recovery.clone()).collect();
    let mut runs = PlottedRun::all(&part.analysis, |run| (run.recovery_curve.clone(), run.recovery.clone()));
    runs.retain(|run| !run.table.0.is_empty());
    let draw = || plots::recovery::draw_svg(&runs, &rule, &part.subject());
    let svg = (!runs.is_empty()).then(draw).transpose()?;
    let by_label = text::recovery::by_label(&recovery_by_label(&part.analysis)?, false, &rule)?;
    let by_run = text::recovery::by_run(&rows, false, &rule)?;
    Ok(Some(html! {
        p {
            "Back to normal is throughput: the first moment after the fault's end from which on " (rule.share_percent) " % of what \
             was acknowledged before was held for " (rule.hold_s) " s. What was not seen to come back is no number: it took longer \
             than was recorded."
        }
        @if let Some(svg) = svg {
            (numbers.figure(
                &svg,
                "Throughput and backlog around the end of the fault.",
            ))
        }
        (numbers.table(&by_label, "Recovery and availability by label."))
        details { summary { "Recovery of each run" }
            (numbers.table(&by_run, "Recovery and availability, run by run."))
        }
    }))
}

pub(super) fn causes(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let rows: Vec<_> = part.runs().flat_map(|run| run.results.causes.clone()).collect();
    let table = text::causes::table(&rows, false)?;
    Ok((!rows.is_empty()).then(|| html! {
        p {
            "What else changed with the fault, as the members said of themselves: disks, links, how far they were behind, \
             elections, CPU. Something that is raised need not be a cause."
        }
        details { summary { "What members' samples show in each run" }
            (numbers.table(&table, "What is raised under the fault, beside what is normal."))
        }
    }))
}

pub(super) fn checks(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let checks: Vec<CheckRow> =
        part.runs().flat_map(|run| check::rows(run.name(), &run.listed.label, &run.results.checks)).collect();
    let bad: Vec<CheckRow> = checks.iter().filter(|row| row.result == Verdict::Violated).cloned().collect();
    let undecided = checks.iter().filter(|row| row.result == Verdict::NotCheckable).count();
    Ok((!checks.is_empty()).then(|| html! {
        p {
            "The rows themselves were checked, run by run: that none is missing, that revisions and terms never go back in real \
             time, that reads and comparisons saw the newest write, that every acknowledged write is there at the end, and that \
             members counted what clients counted. "
            @if bad.is_empty() { b { "Nothing is violated" } } @else { b { (counted(bad.len(), "check")) " violated" } }
            " among " (counted(checks.len(), "check")) " of " (counted(part.runs().count(), "run"))
            @if undecided > 0 { "; " (undecided) " could not be told" } "."
        }
        @if !bad.is_empty() { (numbers.table(&text::check::table(&bad, false), "What is violated.")) }
        (numbers.table(&by_check(&checks), "Checks: in how many runs each held. Run by run: analyze check."))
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
    let text = TextTable::of_rows(&first)
        .text("check", |row| row.check.as_str().to_owned())
        .text("guarantee", |row| row.guarantee.to_owned());
    let count = |check, result| checks.iter().filter(|row| (row.check, row.result) == (check, result)).count() as u64;
    let results = Verdict::ALL.into_iter();
    results.fold(text, |text, result| text.count(result.as_str(), |row| Some(count(row.check, result)))).table()
}

pub(super) fn levels(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let by_run = &part.tables.effects_by_run;
    if by_run.is_empty() {
        return Ok(None);
    }

    let svg =
        plots::phases::draw_svg(&levels::by_label(&part.analysis)?, &levels::by_run(&part.analysis), &part.subject())?;
    let table = text::delta::by_run(by_run, false)?;
    Ok(Some(html! {
        (numbers.figure(&svg, "Response time before, during and after the fault."))
        p {
            "Both sides of each comparison, run by run. Every run's percentiles by kind of operation and phase stand with \
             its evidence, below."
        }
        details { summary { "Levels of each run" }
            (numbers.table(&table, "Levels: from what, to what, and their ratio."))
        }
    }))
}

pub(super) fn throughput(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let runs = PlottedRun::all(&part.analysis, |run| run.throughput.clone());
    let across = plots::combine_repeats(&runs, throughput::across);
    let svg = plots::throughput::draw_svg(&runs, &across, &part.subject())?;
    Ok(Some(numbers.figure(&svg, "Operations acknowledged in each second; late responses make a peak after a dip.")))
}

pub(super) fn latency(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let runs = PlottedRun::all(&part.analysis, |run| run.latency.clone());
    let across = plots::combine_repeats(&runs, latency::across);
    let summaries: Vec<_> = part.runs().map(|run| run.summary_rows().cloned().collect()).collect();
    let svg = plots::latency::draw_svg(&runs, &summaries, &across, &part.subject())?;
    Ok(Some(numbers.figure(&svg, "Latency over time; the fault is shaded.")))
}

pub(super) fn distribution(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let runs = PlottedRun::all(&part.analysis, |run| run.cdf.clone());
    let references: Vec<_> = part.runs().map(|run| reference_cdf(&part.analysis, run)).collect::<Result<_, _>>()?;
    let svg = plots::cdf::draw_svg(&runs, &references, Scale::default(), &part.subject())?;
    Ok(Some(numbers.figure(&svg, "Distribution of response time by phase.")))
}

/// One run of each label with a fault.
pub(super) fn members(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let mut figures = Vec::new();
    for run in part.runs() {
        let Some(sampled) = &run.results.members else { continue };
        let svg = plots::members::draw_svg(&PlottedRun::new(run, run.results.throughput.clone()), sampled)?;
        let caption = format!("Members and clients of {}.", run.listed.run);
        figures.push((&run.listed.run, numbers.figure(&svg, &caption)));
    }
    Ok((!figures.is_empty()).then(|| html! {
        p {
            "What the members themselves tell each second: who led as each of them saw it, how long its disk and its peers took, how \
             far its log was behind. One run of each label with a fault; of any other: "
            code { "analyze plot --kind members --pattern LABEL" } "."
        }
        @for (run, figure) in &figures {
            details { summary { (run) } (figure) }
        }
    }))
}
