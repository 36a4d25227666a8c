//! Refuses plots that would be too large, before their requests are read, and advises on those that exceed a page.

use std::collections::HashSet;

use analyze_measure::model::select::{OpenRuns, select};
use analyze_read::load::{CapacityRuns, Selection};
use analyze_read::{Error, Message, Messages, OptionName, Result};
use analyze_render::plots::{PANELS_MAX, Picture, Width};

use super::{PlotKind, PlotOptions};

const PAGE_MM: f64 = 260.0;

/// Opens the runs of a plot that has a panel for each experiment.
pub(super) fn select_panels(selection: &Selection, options: &PlotOptions, messages: &mut Messages) -> Result<OpenRuns> {
    let runs = select(selection, CapacityRuns::LeaveOut, messages)?;
    let panels = runs.iter().map(|run| run.experiment.to_string()).collect::<HashSet<_>>().len();
    if panels <= PANELS_MAX || options.is_data_only {
        return Ok(runs);
    }
    let problem = Message::from(format!("the plot would have {panels} panels (at most {PANELS_MAX})"));
    let fewer = Message::from("\nhint: select fewer runs with ") + OptionName::Pattern + " or " + OptionName::Sweep;
    Err(Error::usage(problem + fewer + ", or use " + OptionName::Kind + " delta, which has a row for each experiment"))
}

/// Returns a note if a picture for print is too high for a page.
pub(super) fn describe_height(picture: &Picture, options: &PlotOptions) -> Option<Message> {
    if picture.height_mm <= PAGE_MM || !options.width.is_some_and(Width::is_physical) {
        return None;
    }
    let note = Message::from(format!("the plot is {:.0} mm high, which is more than a page", picture.height_mm));
    Some(match options.kind.unwrap_or_default() {
        PlotKind::Members | PlotKind::App => note,
        PlotKind::Overview | PlotKind::AppSeverity => note + "; select fewer runs with " + OptionName::Pattern,
        _ => {
            note + "; select fewer runs, or fit all levels of a fault on a page with " + OptionName::Kind + " overview"
        }
    })
}
