//! The table of experiments. Each row unfolds to its findings, plots, repeats and evidence.

use analyze_measure::model::{Pooling, RunAnalysis};
use analyze_read::numbers::counted;
use analyze_read::{Result, load};
use analyze_tables::conclusions::verdict::Verdict;
use analyze_tables::effects::reference_cdfs;
use analyze_tables::effects::repeats::Repeats;
use analyze_tables::layout::{TextTable, or_missing};
use findings::text::numbers;
use findings::{Quantity, largest_harm};
use maud::{Html, html};
use polars::prelude::DataFrame;
use run_folder::phases::Phase;

use super::runs::flags;
use crate::plots;
use crate::plots::cdf::Scale;
use crate::plots::{Figure, PlottedRun};
use crate::report::detail::EXPERIMENTS_MAX;
use crate::report::exports::Export;
use crate::report::writer::{CaptionedSvg, Writer};
use crate::report::{Part, commands, has_timestamps};

/// A plot fits a phone. Wider screens enlarge it.
const PLOT_WIDTH: f64 = 350.0;

pub(super) fn section(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let experiments = part.analysis.repeats(Pooling::Experiment);
    let figure = part.figure().embedded(PLOT_WIDTH);
    let opening = writer.opening_timelines.get().and_then(|experiments| plots::shared(experiments.iter()));
    let plots = load::each(&experiments, |runs| draw(part, runs, &figure, opening != Some(&runs[0].experiment)));
    let findings = part.tables.verdicts.iter().flat_map(|verdict| &verdict.findings);
    Ok(Some(html! {
        div .experiments {
            div .line .headings { span { "experiment" } span .num { "runs" } span { "largest harm" } }
            @for (runs, plots) in experiments.iter().zip(plots) { (experiment(part, writer, runs, &plots?)) }
        }
        @for note in findings::text::notes(findings) { p .aside { (note) } }
    }))
}

/// Returns the findings of a verdict, one per line.
pub(super) fn list_findings(verdict: &Verdict) -> Html {
    html! { dl .facts { @for (title, text) in &verdict.lines { div { dt { (title) } dd { (text) } } } } }
}

fn experiment(part: &Part, writer: &Writer<'_>, runs: &[&RunAnalysis], plots: &[CaptionedSvg]) -> Html {
    // Repeats with a leader change have a verdict of their own.
    let verdicts: Vec<_> =
        part.tables.verdicts.iter().filter(|verdict| verdict.repeats.experiment == runs[0].experiment).collect();
    let anchor = writer.anchors.experiment_anchor(runs[0]);
    let detailed: Vec<_> = runs.iter().copied().filter(|run| part.detail.has_run(run)).collect();
    html! {
        details .experiment open=[(runs.len() == part.runs().count()).then_some("open")] {
            summary {
                @for verdict in &verdicts { (row(part, verdict)) }
            }
            div id=(anchor) {
                @for verdict in &verdicts { p .verdict { (&verdict.headline) } }
                div .plots { @for plot in plots { (writer.figure(plot)) } }
                @if !part.detail.has_experiment(runs[0]) {
                    p {
                        "The report has plots only for the " (EXPERIMENTS_MAX) " worst experiments. For this one, run "
                        code { (commands::for_runs("report", part, runs)) } "."
                    }
                }
                @if !detailed.is_empty() {
                    (writer.table(&repeats(part, &detailed), &caption_repeats(&detailed, runs), Export::Summary))
                }
                @for verdict in &verdicts {
                    @if verdicts.len() > 1 { p .subheading { (verdict.title()) } }
                    (list_findings(verdict))
                }
                dl .facts {
                    (evidence(runs))
                    @if let Some(command) = commands::to_record_again(runs[0]) {
                        div { dt { "Record it again" } dd { code { (command) } " (for a bundle, unpack it and use its etcd_bench_results as DIR)" } }
                    }
                    div { dt { "Link" } dd { a href={ "#" (anchor) } { "#" (anchor) } } }
                }
            }
        }
    }
}

fn row(part: &Part, verdict: &Verdict) -> Html {
    let Repeats { experiment, runs, leader_changes, run_names, .. } = &verdict.repeats;
    let own_runs = part.runs().filter(|run| run_names.contains(&run.listed.run));
    let disturbed = own_runs.filter(|run| run.listed.manifest.disturbed_by().is_some()).count();
    html! {
        span .line {
            b { (part.names.apply(&experiment.within_sweep())) @if *leader_changes > 0 { ", leader changed" } } " "
            span .num { (runs) } " "
            span {
                (describe_largest_harm(verdict))
                @if disturbed > 0 { " " span .flag { (disturbed) " disturbed" } }
            }
        }
    }
}

fn describe_largest_harm(verdict: &Verdict) -> String {
    let Some(harm) = largest_harm(&verdict.findings) else {
        let text = match verdict.harm {
            "no" => "none found",
            _ if verdict.factors.fault.is_none() => "no fault",
            _ => "none is certain",
        };
        return text.to_owned();
    };
    let quantity = harm.quantity;
    let mut text = quantity.noun();
    if let Some(level) = &harm.level {
        text += &format!(": {}", numbers::level(quantity, level));
    }
    if let Some(reference) = harm.reference.as_ref().filter(|_| harm.ratio.is_some()) {
        text += &format!(" instead of {}", numbers::level(quantity, reference));
    }
    text
}

fn describe_choice(shown: &[&RunAnalysis], all: &[&RunAnalysis]) -> String {
    if shown.len() < all.len() {
        format!(" Only the first {} of {} runs.", shown.len(), all.len())
    } else {
        String::new()
    }
}

fn caption_repeats(shown: &[&RunAnalysis], all: &[&RunAnalysis]) -> String {
    let period = if all[0].factors.fault.is_some() { "during the fault" } else { "as a whole" };
    format!("Each run {period}; > marks a lower bound.{}", describe_choice(shown, all))
}

fn repeats(part: &Part, runs: &[&RunAnalysis]) -> TextTable {
    let study = part.analysis.study();
    let rows: Vec<_> = runs.iter().map(|&run| (run, study.experiment(&[run.id], String::new()))).collect();
    let mut table = TextTable::for_rows(&rows).text("run", |(run, _)| run.name().to_owned());
    for (heading, quantity) in [
        ("median", Quantity::MEDIAN),
        ("p99", Quantity::P99),
        ("failed", Quantity::FAILED),
        ("throughput", Quantity::THROUGHPUT),
    ] {
        table = table.right(heading, |(_, levels)| {
            or_missing(levels.level(Phase::During, quantity).map(|level| numbers::cell(quantity, &level)).as_deref())
        });
    }
    if runs.iter().any(|run| !flags(run).is_empty()) {
        table = table.text("remarks", |(run, _)| flags(run).join(", "));
    }
    table.table()
}

/// Returns whether all faults of a run were confirmed; `None` if that is unknown, as in an imported run.
fn confirmation(run: &RunAnalysis) -> Option<bool> {
    let faults = &run.listed.faults;
    if faults.iter().any(|fault| fault.confirmed == Some(false)) {
        return Some(false);
    }
    (!faults.is_empty() && faults.iter().all(|fault| fault.confirmed.is_some())).then_some(true)
}

/// Says in how many runs the faults were confirmed, and shows the evidence of the most doubtful one.
fn evidence(runs: &[&RunAnalysis]) -> Html {
    let mut counts = Vec::new();
    let mut example = runs[0];
    for (state, words) in [(Some(true), "confirmed"), (None, "unknown"), (Some(false), "not confirmed")] {
        let matching: Vec<_> = runs.iter().filter(|run| confirmation(run) == state).collect();
        if let Some(first) = matching.first() {
            counts.push(format!("{words} in {} of {}", matching.len(), counted(runs.len(), "run")));
            example = first;
        }
    }
    let mut faults = example.listed.faults.iter().filter(|fault| !fault.evidence.is_empty());
    let fault = faults.clone().find(|fault| fault.confirmed != Some(true)).or_else(|| faults.next());
    html! {
        @if example.factors.fault.is_some() { div {
            dt { "Evidence of the fault" }
            dd { (counts.join("; ")) }
            @if let Some(fault) = fault { dd { "In " (example.name()) ": " (fault.evidence) } }
        } }
    }
}

/// Draws the timeline and the distribution, unless the experiment is one of too many.
fn draw(part: &Part, runs: &[&RunAnalysis], figure: &Figure, needs_timeline: bool) -> Result<Vec<CaptionedSvg>> {
    if !part.detail.has_experiment(runs[0]) {
        return Ok(Vec::new());
    }
    let mut plots = Vec::new();
    if needs_timeline {
        plots.push(draw_timeline(part, runs, figure)?);
    }
    let examples: Vec<_> = runs.iter().copied().filter(|run| part.detail.has_run(run)).collect();
    if !examples.is_empty() {
        let curves: Vec<_> =
            examples.iter().map(|run| PlottedRun::new(run, DataFrame::clone(&run.results.cdf))).collect();
        let references = reference_cdfs(&part.analysis, examples.iter().copied())?;
        let picture =
            part.plot_runs(&examples, figure, |plotter| plotter.cdf(&curves, &references, Scale::default()))?;
        let mut drawn = CaptionedSvg::new(picture, commands::for_runs("plot --kind cdf", part, &examples));
        drawn.caption += &describe_choice(&examples, runs);
        let lacks_baselines = part.analysis.baselines(runs[0]).any(|run| run.results.cdf.if_requested().is_none());
        if lacks_baselines && references.iter().any(Option::is_some) {
            drawn.caption += " Only the first baselines; the command uses all.";
        }
        plots.push(drawn);
    }
    Ok(plots)
}

fn draw_timeline(part: &Part, runs: &[&RunAnalysis], figure: &Figure) -> Result<CaptionedSvg> {
    if runs.iter().all(|run| has_timestamps(run)) {
        return Ok(CaptionedSvg::new(part.draw_over_time(runs, figure)?, commands::for_runs("plot", part, runs)));
    }
    let rates: Vec<_> = runs.iter().map(|run| PlottedRun::new(run, run.results.throughput_line.to_vec())).collect();
    let picture = part.plot_runs(runs, figure, |plotter| plotter.throughput(&rates))?;
    Ok(CaptionedSvg::new(picture, commands::for_runs("plot --kind throughput", part, runs)))
}
