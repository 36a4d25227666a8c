//! The plots of applications, and the tables that they draw.

use analyze_measure::model::select::{all, map};
use analyze_measure::model::{Analysis, Need, Needs, Pooling};
use analyze_measure::sql::recorded::Recorded;
use analyze_measure::table_row::TableRow;
use analyze_read::load::{Kinds, Selection};
use analyze_read::{Error, Messages, OptionName, Result};
use analyze_render::plots;
use analyze_render::plots::context::render_run;
use analyze_render::plots::{Figure, PlottedRun, Plotter};
use analyze_tables::effects::app::severity::{self, AppSeverityRow};
use analyze_tables::effects::{app, repeats};
use analyze_tables::text;

use super::kinds::check_picture_count;
use super::{Data, Drawn, PlotKind};
use crate::commands::app::select_with_app;

const ROW_COLUMNS: [&str; 11] =
    ["run", "kind", "name", "program", "copy", "intended_ns", "end_ns", "outcome", "detail", "phase", "response_ms"];

/// Draws one picture for each run that has an application.
pub(super) fn draw_runs(selection: &Selection, figure: &Figure, messages: &mut Messages) -> Result<Vec<Drawn>> {
    let runs = select_with_app(selection, messages)?;
    check_picture_count(PlotKind::App, runs.len())?;
    let analysis = Analysis::from_runs(&runs, &Needs::new(&[Need::Rates, Need::App]), messages)?;
    let loaded = analysis.selected().filter_map(|analysed| {
        Some((runs.iter().find(|run| run.listed.run == analysed.name())?, analysed, analysed.results.app.as_ref()?))
    });
    let pictures = map(&loaded.collect::<Vec<_>>(), messages, |&(run, analysed, summary)| {
        let info = analysed.info.clone();
        let plotted = PlottedRun::new(analysed, ());
        let rows = run.app_rows()?;
        let picture = render_run(figure, &run.listed, |figure| {
            plots::app::draw_svg(&plotted, summary, &rows, info.members.len(), figure)
        });
        let rows = all(Recorded::App.read(run, &info, Kinds::All, &ROW_COLUMNS)?.collect::<Result<_>>()?)?;
        let totals = app::rows(&[analysed], Some(&info.run));
        let totals = Data::with_text("phases", repeats::frame(&totals, Pooling::Run)?, text::app::table(&totals));
        // An unreadable run is skipped, but a picture that cannot be drawn as requested ends the command.
        Ok(picture.map(|picture| Drawn { picture, run: Some(info.run), tables: vec![Data::new("rows", rows), totals] }))
    })?;
    pictures.into_iter().collect()
}

/// Draws the applications' outcomes over the values of faults.
pub(super) fn draw_severity(selection: &Selection, figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let runs = select_with_app(selection, messages)?;
    let analysis = Analysis::from_runs(&runs, &Needs::new(&[Need::References, Need::App]), messages)?;
    let rows = severity::rows(&analysis);
    if rows.is_empty() {
        return Err(Error::nothing(
            OptionName::Kind
                + " app-severity needs application runs that differ only in fault strength, but none were found\n\
                     hint: record a sweep with an application and several fault values",
        ));
    }
    let picture = Plotter::new(&analysis, figure, messages).app_severity(&rows)?;
    Ok(Drawn { picture, run: None, tables: vec![Data::new("points", AppSeverityRow::frame(&rows)?)] })
}
