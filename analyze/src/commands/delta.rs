//! `analyze delta`: shows the effects of faults.

use analyze_measure::grouped::Grouping;
use analyze_measure::model::Pooling;
use analyze_read::load::Selection;
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::effects::{delta, severity};
use analyze_tables::text;
use clap::Args;
use findings::design::RatioTo;

use super::{Answer, Query, TimeWindow, grouped};

pub(super) const HELP: &str = "\
Each ratio is the value during (or after) the fault divided by the value before it. If the fault lasts the whole run, \
the run is compared with the baselines of its sweep that have the same workload and cluster. Outside a sweep, runs \
without a fault serve as baselines. Baselines are taken from --dir even if --pattern does not match them.

Repeats of a label are pooled: the ratio is their geometric mean, with a 95 % t interval on the logarithms. Against \
baselines, Welch's interval is used, which includes their variation. Runs with a leader change are pooled separately. \
A single run that is compared with itself gets a within-run interval from a block bootstrap, shown in parentheses; \
another run may fall outside it. The interval is extended to 1 until a change is certain. If it includes 1 \
although every run shows a large effect, the range of the runs is shown instead.

Normal variation is the largest ratio among runs that should show no effect: controls, baselines compared with each \
other, and the thirds of each baseline.

Each row is a label, or a run with --by run, and a kind of operation. Other --by keys split the rows into groups, and each group is compared \
with the same group before the fault or in the baselines.

The answer is that of `analyze verdict`: worse, better, unchanged or cannot tell. At a fixed rate, throughput kept up, \
fell short, or is worse because less than 90 % of the rate was answered. In the \
other formats, the answers are in the columns that end in _answer.";

/// The options of `analyze delta`.
#[derive(Debug, Default, Args)]
pub struct Delta {
    /// The operations and their groups.
    #[command(flatten)]
    pub grouping: Grouping,
    /// The time that counts.
    #[command(flatten)]
    pub window: TimeWindow,
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
}

impl Query for Delta {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "delta",
                "analyze delta",
                "how faults changed throughput and latency; one row per label (or run) and operation kind",
                &[&delta::describe()],
            )
            .with("{metric}", &delta::METRICS)
            .with("{ratio}", &severity::USUAL),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let grouping = &self.window.cut(&self.grouping);
        let (analysis, runs) = grouped::load_effects(selection, grouping, messages)?;
        let by_run = self.grouping.has("run");
        let pooling = if by_run { Pooling::Run } else { Pooling::Repeats };
        let rows = delta::rows(&analysis, pooling, &delta::METRICS);
        let frame = delta::frame(&rows, pooling, &delta::METRICS)?;
        let text = text::delta::table(&rows, self.wide);
        let mut notes = grouped::notes(grouping, &runs, frame.height() == 0, !by_run);
        if grouping.window.is_zoomed() && rows.iter().any(|row| row.compared == Some(RatioTo::Baselines)) {
            notes
                .push("without a time before the fault in this window, \"no fault\" is the baselines in it".to_owned());
        }
        if grouping.window.to_ns.is_some() {
            notes.push("a fault that outlasts the window is judged as if it had ended with it".to_owned());
        }
        Ok(Answer::new(frame, text).with_width(delta::describe(), self.wide).with_notes(notes, messages))
    }
}
