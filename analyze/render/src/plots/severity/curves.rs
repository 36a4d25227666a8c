//! Arranges the tables of severity in panels of curves.

use analyze_tables::effects::curves::strength_unit;
use analyze_tables::effects::delta::DeltaRow;
use analyze_tables::effects::severity::crossings::CrossingRow;
use analyze_tables::effects::severity::{CurveName, SeverityRow};
use analyze_tables::text::severity::{crossing_in_words, crossing_without_unit, interval_in_words};
use findings::design::RatioTo;

use crate::plots::canvas::SERIES;
use crate::plots::marks::{PointShape, PointStyle};
use crate::plots::{counted, distinct};

/// All curves of one sort of fault and one metric.
pub(super) struct Plotted<'a> {
    /// The first of them.
    pub(super) of: &'a CurveName,
    pub(super) curves: Vec<Line<'a>>,
    /// log10 of the ratios at which the danger zone begins and is certain, with their names.
    pub(super) thresholds: Vec<(f64, String)>,
}

/// One curve.
pub(super) struct Line<'a> {
    pub(super) name: String,
    /// How many runs there are at a value, as in ` (3–5 runs)`.
    pub(super) times: String,
    pub(super) style: PointStyle,
    pub(super) rows: Vec<&'a SeverityRow>,
    pub(super) points: Vec<Point<'a>>,
    /// Where the danger zone begins and is certain.
    pub(super) zone: Vec<&'a CrossingRow>,
}

/// A point of a curve. Ratios are log10.
pub(super) struct Point<'a> {
    pub(super) row: &'a SeverityRow,
    pub(super) ratio: f64,
    pub(super) interval: Option<(f64, f64)>,
    pub(super) runs: Vec<f64>,
}

impl<'a> Point<'a> {
    /// `None` without a ratio.
    fn of(row: &'a SeverityRow, runs: &[DeltaRow]) -> Option<Self> {
        let is_own =
            |run: &&DeltaRow| run.run.as_ref().is_some_and(|name| row.run_names.contains(name)) && run.is_total;
        let ratios =
            runs.iter().filter(is_own).filter_map(|run| Some(run.effect(row.curve.metric).during.known_ratio()?.value));
        Some(Self {
            row,
            ratio: row.ratio?.log10(),
            interval: row.ratio_interval().map(|(low, high)| (low.log10(), high.log10())),
            runs: ratios.filter(|&ratio| ratio > 0.0).map(f64::log10).collect(),
        })
    }
}

/// The panels, one for each sort of fault and metric.
pub(super) fn panels<'a>(
    severity: &'a [SeverityRow],
    crossings: &'a [CrossingRow],
    runs: &[DeltaRow],
) -> Vec<Plotted<'a>> {
    let rows: Vec<&SeverityRow> = severity.iter().collect();
    let groups: Vec<&[&SeverityRow]> = rows.chunk_by(|a, b| a.curve == b.curve).collect();
    let names = distinct(groups.iter().map(|group| &group[0].curve.legend));
    let mut panels: Vec<Plotted<'_>> = Vec::new();
    for group in groups {
        let of = &group[0].curve;
        let index = names.iter().take_while(|name| ***name != of.legend).count();
        let line = Line {
            name: of.legend.clone(),
            times: times(group),
            style: PointStyle {
                shape: PointShape::ALL[index % PointShape::ALL.len()],
                colour: SERIES[index % SERIES.len()],
                is_hollow: of.compared == RatioTo::Baselines,
            },
            rows: group.to_vec(),
            points: group.iter().filter_map(|row| Point::of(row, runs)).collect(),
            zone: crossings.iter().filter(|row| row.curve == *of).collect(),
        };
        let is_it = |panel: &Plotted<'_>| (panel.of.fault_kind, panel.of.metric) == (of.fault_kind, of.metric);
        let at = panels.iter().position(is_it).unwrap_or_else(|| {
            let threshold =
                |row: &&CrossingRow| (row.threshold_ratio.log10(), format!("{} % lost", row.threshold_percent));
            let thresholds = line.zone.iter().map(threshold).collect();
            panels.push(Plotted { of, curves: Vec::new(), thresholds });
            panels.len() - 1
        });
        panels[at].curves.push(line);
    }
    panels
}

fn times(group: &[&SeverityRow]) -> String {
    let steady = || group.iter().filter(|row| row.leader_changes == 0).map(|row| row.runs);
    match steady().min().zip(steady().max()) {
        None => String::new(),
        Some((least, most)) if least == most => format!(" ({})", counted(most, "run")),
        Some((least, most)) => format!(" ({least}–{most} runs)"),
    }
}

/// The ratio at a value, with its interval.
pub(super) fn describe_point(row: &SeverityRow) -> String {
    let interval = row.ratio_interval().map_or(String::new(), |(low, high)| format!(" [{low:.3}, {high:.3}]"));
    let changed = if row.leader_changes > 0 { " (leader changed)" } else { "" };
    let ratio = match row.ratio {
        Some(ratio) => format!("{ratio:.3}{interval}"),
        None => "(all requests failed in a run)".to_owned(),
    };
    format!("{} {} {ratio}{changed}", row.fault_value, strength_unit(row.curve.fault_kind))
}

impl Line<'_> {
    /// The name with the number of runs.
    pub(super) fn label(&self) -> String {
        format!("{}{}", self.name, self.times)
    }

    /// The number of runs.
    pub(super) fn runs(&self) -> usize {
        self.rows.iter().map(|row| row.runs as usize).sum()
    }

    /// Values at which a run acknowledged nothing, so that there is no ratio.
    pub(super) fn silent(&self) -> impl Iterator<Item = f64> {
        self.rows.iter().filter(|row| row.ratio.is_none() && row.runs_lost > 0).map(|row| row.fault_value)
    }

    pub(super) fn zone_in_words(&self, separator: &str) -> String {
        let [begins, certain] = self.zone[..] else { return String::new() };
        if certain.has_kept_rate() || crossing_without_unit(begins) == crossing_without_unit(certain) {
            return crossing_in_words(certain);
        }
        format!(
            "{}{separator}{}",
            crossing_without_unit(begins).unwrap_or_else(|| crossing_in_words(begins)),
            crossing_in_words(certain)
        )
    }

    pub(super) fn described(&self) -> String {
        let of = &self.rows[0].curve;
        let is_shown = |row: &&&SeverityRow| row.ratio.is_some() || row.runs_lost > 0;
        let edge = |row: &&CrossingRow| {
            let interval = interval_in_words(row);
            format!(
                "{} % of performance lost at {} (95 % interval {})",
                row.threshold_percent,
                crossing_in_words(row),
                interval.trim_end()
            )
        };
        let points = self.rows.iter().filter(is_shown).map(|row| describe_point(row)).collect::<Vec<_>>().join("; ");
        let edges = match self.zone.first() {
            Some(row) if row.has_kept_rate() => crossing_in_words(row),
            _ => self.zone.iter().map(edge).collect::<Vec<_>>().join(", "),
        };
        format!("{}, {}, {}: {points}; {edges}.", of.fault_kind, self.name, of.metric.heading())
    }
}
