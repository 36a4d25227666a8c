//! The section about the applications of a part's runs.

use analyze_measure::model::Pooling;
use analyze_read::Result;
use analyze_tables::effects::app;
use analyze_tables::text;
use maud::{Html, html};

use crate::plots;
use crate::plots::PlottedRun;
use crate::plots::context::render_run;
use crate::report::exports::Export;
use crate::report::writer::{CaptionedSvg, Writer};
use crate::report::{Part, commands};

pub(super) fn section(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let rows = app::by_repeats(&part.analysis, Pooling::Repeats);
    if rows.is_empty() {
        return Ok(None);
    }
    let points = app::severity::rows(&part.analysis);
    let severity = (!points.is_empty())
        .then(|| part.plot(&part.figure(), |plotter| plotter.app_severity(&points)))
        .transpose()?
        .map(|picture| picture.svg);
    let severity = severity.map(|svg| writer.plot("app-severity", svg, "Application outcome at each fault strength."));
    let mut timelines = Vec::new();
    for run in part.runs() {
        let (Some(app), Some(Some(rows))) = (&*run.results.app, run.results.app_rows.if_requested()) else { continue };
        let plotted = PlottedRun::new(run, ());
        let svg = render_run(&part.figure(), &run.listed, |figure| {
            plots::app::draw_svg(&plotted, app, rows, run.info.members.len(), figure)
        })?
        .svg;
        let caption = format!("The application in {}.", run.name());
        let command = commands::for_runs("plot --kind app", part, &[run]);
        timelines.push((run.name(), writer.figure(&CaptionedSvg { svg, caption, command })));
    }
    Ok(Some(html! {
        p {
            "Application requests are the recorder's probes and the operations that the application reported. A \
             request counts as failed if it did not succeed or was too slow. The sections below cover the recorder's \
             own requests to etcd. To plot any run, use " code { "analyze plot --kind app --pattern LABEL" } "."
        }
        @if let Some(figure) = severity { (figure) }
        @for (run, figure) in &timelines {
            details open=[(timelines.len() == 1).then_some("open")] { summary { (run) } (figure) }
        }
        (writer.table(&text::app::table(&rows), "Application results by label, with repeats pooled.", Export::App))
    }))
}
