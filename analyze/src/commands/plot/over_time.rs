//! The plot of throughput over time, and the default plot, which adds latency to it.

use run_folder::spec::Pacing;

use super::kinds::longest_ns;
use super::notes;
use super::{Data, Drawn, subject};
use crate::load::CapacityRuns;
use crate::load::{Run, Selection};
use crate::model::select::select;
use crate::model::{Analysis, Need, Needs};
use crate::plots::PlottedRun;
use crate::plots::fixed_rate::{self, Series};
use crate::tables::latency::LatencyRow;
use crate::tables::table_row::TableRow;
use crate::tables::throughput::{self, ThroughputRow};
use crate::{Messages, Result, plots};

/// Draws throughput. If `is_default` and any run has a fixed rate, it draws latency too.
pub(super) fn draw(selection: &Selection, is_default: bool, messages: &mut Messages) -> Result<Drawn> {
    let opened = select(selection, CapacityRuns::LeaveOut, messages)?;
    let has_latency = is_default && opened.iter().any(has_fixed_rate);
    let mut needs = Needs {
        bin_ns: |_, runs| fixed_rate::bin_ns(longest_ns(runs.iter())),
        ..Needs::new(&[Need::Rates, Need::Throughput])
    };
    needs.parts.extend(has_latency.then_some(Need::Latency));
    let analysis = Analysis::from_runs(&opened, selection, &needs, messages)?;
    let notes = notes(analysis.listed());
    let runs = PlottedRun::all(&analysis, |results| results.throughput.clone());

    let across = plots::combine_repeats(&runs, throughput::across);
    let seconds: Vec<ThroughputRow> = runs.iter().flat_map(|run| run.table.clone()).collect();
    let mut tables = vec![
        Data::new("seconds", ThroughputRow::frame(&seconds)?),
        Data::new("labels", throughput::RepeatsRow::frame(&across.concat())?),
    ];
    let svg = if has_latency {
        let bins: Vec<LatencyRow> = analysis.selected().flat_map(|run| run.results.latency.clone()).collect();
        tables.push(Data::new("latency", LatencyRow::frame(&bins)?));
        let series = PlottedRun::all(&analysis, |results| Series {
            latency: results.latency.clone(),
            throughput: results.throughput.clone(),
        });
        fixed_rate::draw_svg(&series, &subject(selection))?
    } else {
        plots::throughput::draw_svg(&runs, &across, &subject(selection))?
    };
    Ok(Drawn { svg, run: None, tables, notes })
}

fn has_fixed_rate(run: &Run) -> bool {
    run.listed.manifest.spec.workload.pacing != Pacing::Closed
}
