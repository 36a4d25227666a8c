//! The plots of performance against what a sweep varied: `overview` and `settings`.

use findings::Quantity;
use run_folder::phases::Phase;

use super::warnings::{References, select_warnings};
use super::{Data, Drawn, PlotOptions, render};
use crate::conclusions::curves::has_strength;
use crate::conclusions::overview;
use crate::conclusions::trends::{self, STRENGTH_METRICS, SettingRow, StrengthRow, Trend};
use crate::effects::severity::describe_skipped;
use crate::load::Selection;
use crate::model::{Analysis, Need, Needs};
use crate::plots::grouped::LINES_MAX;
use crate::plots::{self, Figure};
use crate::tables::table_row::TableRow;
use crate::{Error, Message, Messages, OptionName, Result};

pub(super) fn draw_overview(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let known = STRENGTH_METRICS.map(|(metric, _)| metric);
    let chosen = options.choose_metrics(&known, &known)?;
    let metrics: Vec<_> = STRENGTH_METRICS.into_iter().filter(|(metric, _)| chosen.contains(metric)).collect();
    let analysis = Analysis::load(selection, &Needs::new(&[Need::References, Need::Summary]), messages)?;
    let trends = trends::by_strength(&overview::experiments(&analysis));
    check_curve_count(plots::trends::curves(&trends).len(), selection)?;
    messages.warn_all(describe_skipped(&analysis).map(Message::skipped));

    let mut quantities: Vec<Quantity> = metrics.iter().map(|(_, quantity)| *quantity).collect();
    if options.metrics.is_empty() && !has_failures(&trends) {
        quantities.retain(|quantity| *quantity != Quantity::Failed);
    }
    let warnings = select_warnings(&analysis, has_strength, References::Baselines, messages);
    let picture = render(figure, warnings, |figure| plots::trends::draw_by_strength(&trends, &quantities, figure))?;
    let rows: Vec<_> = trends.iter().flat_map(|trend| StrengthRow::from_trend(trend, &metrics)).collect();
    Ok(Drawn { picture, run: None, tables: vec![Data::new("points", StrengthRow::frame(&rows)?)] })
}

fn check_curve_count(curves: usize, selection: &Selection) -> Result<()> {
    if curves == 0 {
        let problem = format!(
            " overview needs runs whose fault has a strength, such as delay 20ms\n\
             hint: use {} to see the fault of each run",
            selection.suggest("list")
        );
        return Err(Error::nothing(OptionName::Kind + problem));
    }
    if curves > LINES_MAX {
        let problem =
            format!("the plot would have {curves} curves (at most {LINES_MAX})\nhint: select fewer runs with ");
        return Err(Error::usage(Message::from(problem) + OptionName::Pattern + " or " + OptionName::Sweep));
    }
    Ok(())
}

fn has_failures(trends: &[Trend]) -> bool {
    let points = trends.iter().flat_map(|trend| &trend.points);
    points.filter_map(|point| point.experiment.level(Phase::During, Quantity::Failed)).any(|share| share.value > 0.0)
}

pub(super) fn draw_settings(selection: &Selection, figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let analysis = Analysis::load(selection, &Needs::new(&[Need::Summary, Need::Resources, Need::Settings]), messages)?;
    let trend = trends::by_setting(&overview::experiments(&analysis)).ok_or_else(|| {
        Error::nothing(
            OptionName::Kind
                + " settings needs runs without a fault under at least two labels\n\
                     hint: record a sweep whose experiment has a list, such as nodes = [1, 3]",
        )
    })?;
    let warnings = select_warnings(
        &analysis,
        |run| trend.points.iter().any(|point| point.name == run.experiment),
        References::None,
        messages,
    );
    let picture = render(figure, warnings, |figure| plots::trends::draw_by_setting(&trend, figure))?;
    let table = Data::new("labels", SettingRow::frame(&SettingRow::from_trend(&trend))?);
    Ok(Drawn { picture, run: None, tables: vec![table] })
}
