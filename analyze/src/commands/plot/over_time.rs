//! The plot of throughput over time, and the default plot, which adds latency to it.

use run_folder::spec::Pacing;

use super::kinds::{in_reading_order, plotted};
use super::{Data, Drawn, subject};
use crate::commands::open_runs::map;
use crate::load::{Run, Selection};
use crate::plots::fixed_rate::{self, Series};
use crate::tables::latency::{self, LatencyRow};
use crate::tables::table_row::TableRow;
use crate::tables::throughput::{self, ThroughputRow};
use crate::{Messages, Result, plots};

/// Draws throughput. If `is_default` and any run has a fixed rate, it draws latency too.
pub(super) fn draw(selection: &Selection, is_default: bool, messages: &mut Messages) -> Result<Drawn> {
    let (opened, notes) = in_reading_order(selection, messages)?;
    let has_latency = is_default && opened.iter().any(has_fixed_rate);
    let longest_ns = opened.iter().map(|run| run.listed.manifest.clock.workload_end_ns).max().unwrap_or(0);
    let bin_ns = fixed_rate::bin_ns(longest_ns);
    let columns: &[&str] = if has_latency { &latency::COLUMNS_NEEDED } else { &throughput::COLUMNS_NEEDED };
    let loaded = map(&opened, messages, |run| {
        let operations = run.operations(columns)?;
        let info = run.facts(&operations)?;
        let bins = if has_latency { latency::rows(&operations, &info, bin_ns)? } else { Vec::new() };
        Ok((plotted(run, &operations, &info, throughput::rows(&operations, &info)?)?, bins))
    })?;
    let (runs, bins): (Vec<_>, Vec<_>) = loaded.into_iter().unzip();

    let across = plots::combine_repeats(&runs, throughput::across);
    let seconds: Vec<ThroughputRow> = runs.iter().flat_map(|run| run.table.clone()).collect();
    let mut tables = vec![
        Data::new("seconds", ThroughputRow::frame(&seconds)?),
        Data::new("labels", throughput::RepeatsRow::frame(&across.concat())?),
    ];
    let svg = if has_latency {
        tables.push(Data::new("latency", LatencyRow::frame(&bins.concat())?));
        let series = runs.into_iter().zip(bins).map(|(run, latency)| {
            let throughput = run.table.clone();
            run.with(Series { latency, throughput })
        });
        fixed_rate::draw_svg(&series.collect::<Vec<_>>(), &subject(selection))?
    } else {
        plots::throughput::draw_svg(&runs, &across, &subject(selection))?
    };
    Ok(Drawn { svg, run: None, tables, notes })
}

fn has_fixed_rate(run: &Run) -> bool {
    run.listed.manifest.spec.workload.pacing != Pacing::Closed
}
