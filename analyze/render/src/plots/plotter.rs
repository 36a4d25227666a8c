//! Draws the kinds of plot that both `analyze plot` and the report have, so that their panels and warnings are the same.

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::recovery::Rule;
use analyze_measure::per_run::runs::windows_s;
use analyze_measure::per_run::throughput::ThroughputRow;
use analyze_read::{Messages, Result};
use analyze_tables::conclusions::trends::Trend;
use analyze_tables::effects::app::severity::AppSeverityRow;
use analyze_tables::effects::delta::DeltaRow;
use analyze_tables::effects::levels;
use analyze_tables::effects::severity::SeverityRow;
use analyze_tables::effects::severity::crossings::CrossingRow;
use findings::Quantity;
use polars::prelude::DataFrame;

use super::cdf::Scale;
use super::context::{References, annotate};
use super::over_time::Series;
use super::requests::RequestCounts;
use super::{Figure, Picture, PlottedRun, app, cdf, delta, over_time, phases, recovery, severity, throughput, trends};

/// The runs of a plot, and how it is presented.
pub struct Plotter<'a> {
    analysis: &'a Analysis,
    /// The selected runs, or some of them.
    runs: Vec<&'a RunAnalysis>,
    figure: &'a Figure,
    /// Has the warnings about the selection, and receives notes.
    messages: &'a mut Messages,
}

impl<'a> Plotter<'a> {
    /// Plots all selected runs.
    pub fn new(analysis: &'a Analysis, figure: &'a Figure, messages: &'a mut Messages) -> Self {
        Self { analysis, runs: analysis.selected().collect(), figure, messages }
    }

    /// Plots only these runs.
    pub fn with_runs(self, runs: &[&'a RunAnalysis]) -> Self {
        Self { runs: runs.to_vec(), ..self }
    }

    /// Leaves out the runs that a kind of plot has no place for.
    pub fn filter(mut self, is_drawn: impl Fn(&RunAnalysis) -> bool) -> Self {
        self.runs.retain(|run| is_drawn(run));
        self
    }

    /// Draws any kind of plot, with the warnings about its runs and their `references`.
    pub fn draw(self, references: References, draw: impl Fn(&Figure) -> Result<Picture>) -> Result<Picture> {
        annotate(self.figure, self.analysis, &self.runs, references, self.messages).fit(draw)
    }

    /// Draws the default plot.
    pub fn over_time(self, series: &[PlottedRun<Series>]) -> Result<Picture> {
        self.draw(References::Baselines, |figure| over_time::draw_svg(series, figure))
    }

    /// Draws `--kind throughput`.
    pub fn throughput(self, rates: &[PlottedRun<Vec<ThroughputRow>>]) -> Result<Picture> {
        self.draw(References::Baselines, |figure| throughput::draw_svg(rates, figure))
    }

    /// Draws `--kind cdf`. There is one of the `references` for each curve.
    pub fn cdf(
        self,
        curves: &[PlottedRun<DataFrame>],
        references: &[Option<DataFrame>],
        scale: Scale,
    ) -> Result<Picture> {
        self.draw(References::Baselines, |figure| cdf::draw_svg(curves, references, scale, figure))
    }

    /// Draws `--kind requests` or `--kind histogram`.
    pub fn requests(
        self,
        counts: &RequestCounts,
        draw: impl Fn(&RequestCounts, &Figure) -> Result<Picture>,
    ) -> Result<Picture> {
        self.draw(References::None, |figure| draw(counts, figure))
    }

    /// Draws `--kind delta`.
    pub fn delta(self, labels: &[DeltaRow], runs: &[DeltaRow], metrics: &[Quantity]) -> Result<Picture> {
        self.draw(References::All, |figure| delta::draw_svg(labels, runs, metrics, figure))
    }

    /// Draws `--kind severity`.
    pub fn severity(self, points: &[SeverityRow], crossings: &[CrossingRow], runs: &[DeltaRow]) -> Result<Picture> {
        let plotter = self.filter(|run| run.factors.has_strength());
        plotter.draw(References::All, |figure| severity::draw_svg(points, crossings, runs, figure))
    }

    /// Draws `--kind app-severity`.
    pub fn app_severity(self, points: &[AppSeverityRow]) -> Result<Picture> {
        let plotter = self.filter(|run| run.results.app.is_some());
        plotter.draw(References::All, |figure| app::severity::draw_svg(points, figure))
    }

    /// Draws `--kind phases`.
    pub fn phases(self) -> Result<Picture> {
        let labels = levels::by_label(self.analysis);
        let runs = levels::by_run(self.analysis);
        self.draw(References::Baselines, |figure| phases::draw_svg(&labels, &runs, figure))
    }

    /// Draws `--kind recovery` of the runs that have data before and after their fault. There must be one.
    pub fn recovery(self) -> Result<Picture> {
        let mut curves =
            PlottedRun::all(self.analysis, |results| (results.recovery_curve.to_vec(), results.recovery.to_vec()));
        for (curve, run) in curves.iter_mut().zip(self.analysis.selected()) {
            curve.windows_s = windows_s(&run.listed, &run.compared_info().phases);
        }
        curves.retain(|curve| !curve.table.0.is_empty());
        let plotter = self.filter(|run| !run.results.recovery_curve.is_empty());
        plotter.draw(References::None, |figure| recovery::draw_svg(&curves, &Rule::default(), figure))
    }

    /// Draws `--kind overview`.
    pub fn by_strength(self, all: &[Trend], quantities: &[Quantity]) -> Result<Picture> {
        let plotter = self.filter(|run| run.factors.has_strength());
        plotter.draw(References::Baselines, |figure| trends::draw_by_strength(all, quantities, figure))
    }

    /// Draws `--kind settings`.
    pub fn by_setting(self, trend: &Trend, quantities: &[Quantity]) -> Result<Picture> {
        let plotter = self.filter(|run| trend.points.iter().any(|point| point.name == run.experiment));
        plotter.draw(References::None, |figure| trends::draw_by_setting(trend, quantities, figure))
    }
}
