//! The plots of performance against what a sweep varied: `overview` and `settings`.

use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::table_row::TableRow;
use analyze_read::load::Selection;
use analyze_read::load::imported::{Input, MissingInputs, warn_missing};
use analyze_read::{Error, Message, Messages, OptionName, Result};
use analyze_render::plots::grouped::LINES_MAX;
use analyze_render::plots::{self, Figure, Plotter};
use analyze_tables::conclusions::overview;
use analyze_tables::conclusions::trends::{self, STRENGTH_METRICS, SettingRow, StrengthRow, StrengthRunRow};
use analyze_tables::effects::severity::describe_skipped;

use super::{Data, Drawn, PlotOptions};
use crate::commands::severity::no_severity;

pub(super) fn draw_overview(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let metrics = options.choose_metrics(&STRENGTH_METRICS, &STRENGTH_METRICS)?;
    let analysis = Analysis::load(selection, &Needs::new(&[Need::References, Need::Recording]), messages)?;
    let trends = trends::by_strength(&overview::experiments(&analysis));
    if trends.is_empty() {
        return Err(no_severity(selection, &analysis));
    }
    check_curve_count(plots::trends::curves(&trends).len())?;
    messages.warn_all(warn_missing(analysis.listed(), &[Input::FaultTime]));
    messages.warn_all(describe_skipped(&analysis).map(Message::skipped));

    let quantities =
        if options.metrics.is_empty() { plots::trends::default_quantities(&trends) } else { metrics.clone() };
    let picture = Plotter::new(&analysis, figure, messages).by_strength(&trends, &quantities)?;
    let rows: Vec<_> = trends.iter().flat_map(|trend| StrengthRow::from_trend(trend, &metrics)).collect();
    let runs = StrengthRunRow::frame(&StrengthRunRow::from_analysis(&analysis, &metrics))?;
    let tables = vec![Data::new("points", StrengthRow::frame(&rows)?), Data::new("runs", runs)];
    Ok(Drawn { picture, run: None, tables })
}

fn check_curve_count(curves: usize) -> Result<()> {
    if curves > LINES_MAX {
        let problem =
            format!("the plot would have {curves} curves (at most {LINES_MAX})\nhint: select fewer runs with ");
        return Err(Error::usage(Message::from(problem) + OptionName::Pattern + " or " + OptionName::Sweep));
    }
    Ok(())
}

pub(super) fn draw_settings(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let quantities = options.choose_metrics(&STRENGTH_METRICS, &[])?;
    let needs = Needs::new(&[Need::Recording, Need::RecordedRecovery, Need::Settings]);
    let analysis = Analysis::load(selection, &needs, messages)?;
    let trend = trends::by_setting(&overview::experiments(&analysis)).ok_or_else(|| {
        if let Some(missing) = MissingInputs::find(analysis.listed(), &[Input::Fault]) {
            return missing.into_error("runs without a fault by their settings", "recorder sweep");
        }

        Error::nothing(
            OptionName::Kind
                + " settings needs at least two labels that differ in a setting of the cluster or the clients\n\
                     hint: record a sweep with a list, such as `recorder sweep --fault none --nodes 3,5`",
        )
    })?;
    let picture = Plotter::new(&analysis, figure, messages).by_setting(&trend, &quantities)?;
    let mut tables = vec![Data::new("labels", SettingRow::frame(&SettingRow::from_trend(&trend))?)];
    let kinds = trend.by_kind();
    if !kinds.points.is_empty() {
        tables.push(Data::new("kinds", SettingRow::frame(&SettingRow::from_trend(&kinds))?));
    }
    Ok(Drawn { picture, run: None, tables })
}
