//! The plots of applications, and the tables that they draw.

use super::kinds::check_picture_count;
use super::{Data, Drawn, PlotKind, notes, plotted, subject};
use crate::commands::app::{read_app_run, select_with_app};
use crate::commands::open_runs::{all, map};
use crate::commands::severity::aims;
use crate::load::{Kinds, Selection};
use crate::sql::recorded::Recorded;
use crate::tables::app::severity::{self, AppSeverityRow};
use crate::tables::table_row::TableRow;
use crate::tables::{app, throughput};
use crate::{Error, Messages, OptionName, Result, plots, text};

const ROW_COLUMNS: [&str; 11] =
    ["run", "kind", "name", "program", "copy", "intended_ns", "end_ns", "outcome", "detail", "phase", "response_ms"];

/// Draws one picture for each run that has an application.
pub(super) fn draw_runs(selection: &Selection, messages: &mut Messages) -> Result<Vec<Drawn>> {
    let runs = select_with_app(selection, messages)?;
    check_picture_count(PlotKind::App, runs.len())?;
    map(&runs, messages, |run| {
        let operations = run.operations(&throughput::COLUMNS_NEEDED)?;
        let info = run.facts(&operations)?;
        let app_run = read_app_run(run)?;
        let svg = plots::app::draw_svg(
            &plotted(run, &operations, &info, ())?,
            &app_run.summary,
            &run.app_rows()?,
            info.members.len(),
        )?;
        let rows = all(Recorded::App.read(run, &info, Kinds::All, &ROW_COLUMNS)?.collect::<Result<_>>()?)?;
        let totals = app::by_run(&[app_run]);
        let totals = Data::with_text("phases", app::frame(&totals, true)?, text::app::table(&totals));
        Ok(Drawn { svg, run: Some(info.run), tables: vec![Data::new("rows", rows), totals], notes: Vec::new() })
    })
}

/// Draws the applications' outcomes over the values of faults.
pub(super) fn draw_severity(selection: &Selection, messages: &mut Messages) -> Result<Drawn> {
    let runs = select_with_app(selection, messages)?;
    let rows = severity::rows(&map(&runs, messages, read_app_run)?, &aims(&runs))?;
    if rows.is_empty() {
        return Err(Error::nothing(
            OptionName::Kind
                + " app-severity: no runs with an application differ only in the value of their fault; record a sweep \
                   with several values",
        ));
    }
    let svg = plots::app::severity::draw_svg(&rows, &subject(selection))?;
    Ok(Drawn { svg, run: None, tables: vec![Data::new("points", AppSeverityRow::frame(&rows)?)], notes: notes(&runs) })
}
