//! What the two plots of single requests share: their data, headings and colours.

pub mod histogram;
pub mod scatter;

use analyze_measure::grouped::requests::{Cell, FASTEST_MS, Grid, Layer};
use plotters::style::RGBColor;
use run_folder::operation::Outcome;

use super::axis::extent;
use super::heading::{Heading, Swatch};
use super::marks::Mark;
use super::panels::join_notes;
use super::titles::{Arrangement, PanelName};
use super::{DAGGER, Figure, PlottedRun, compact_count, counted, grouped};

/// The colours of groups. The first four differ in lightness, for print in grey.
pub const COLOURS: [RGBColor; 8] = [
    RGBColor(0x2B, 0x8C, 0xCB),
    RGBColor(0xF0, 0xA0, 0x10),
    RGBColor(0x33, 0x10, 0x66),
    RGBColor(0xB0, 0x30, 0x10),
    RGBColor(0x00, 0x9E, 0x73),
    RGBColor(0xCC, 0x79, 0xA7),
    RGBColor(0x88, 0xCC, 0xEE),
    RGBColor(0x77, 0x77, 0x77),
];

/// The requests of one run, or of pooled repeats.
#[derive(Default)]
pub struct RequestPanel {
    /// The runs that it shows.
    pub runs: Vec<PlottedRun>,
    /// Their counted requests.
    pub layers: Vec<Layer>,
}

impl RequestPanel {
    fn count(&self, is_counted: impl Fn(Outcome) -> bool) -> u64 {
        self.layers.iter().map(|layer| layer.count(&is_counted)).sum()
    }

    fn captions(&self) -> Vec<String> {
        let due = self.count(|_| true);
        if due == 0 {
            return vec!["no requests".to_owned()];
        }
        let failed = self.count(|outcome| outcome != Outcome::Ok);
        let share = format!("{} of {} failed", grouped(failed), grouped(due));
        let with_runs = (self.runs.len() > 1).then(|| format!("{}, {share}", counted(self.runs.len(), "run")));
        with_runs.into_iter().chain([share, format!("{} failed", compact_count(failed))]).collect()
    }
}

/// The counted requests of a picture.
pub struct RequestCounts {
    /// One for each run or pool.
    pub panels: Vec<RequestPanel>,
    /// The cells that all panels share.
    pub grid: Grid,
    /// The keys whose values get a colour.
    pub keys: Vec<&'static str>,
    /// Those values, in the order of [`COLOURS`].
    pub groups: Vec<String>,
    /// Says which requests are shown, unless they are all that went to etcd.
    pub scope: Option<String>,
    /// Whether the requests are an application's.
    pub is_app: bool,
}

impl RequestCounts {
    fn runs(&self) -> Vec<PlottedRun> {
        self.panels.iter().flat_map(|panel| panel.runs.clone()).collect()
    }

    fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.panels.iter().flat_map(|panel| &panel.layers).flat_map(|layer| layer.counts.keys())
    }

    fn group_index(&self, layer: &Layer) -> usize {
        let name = layer.name(&self.keys);
        self.groups.iter().position(|group| *group == name).unwrap_or_default()
    }

    /// Returns a range of log10 of milliseconds that has these cells and at least one power of ten.
    fn latency_axis(&self, is_shown: impl Fn(&Cell) -> bool) -> (f64, f64) {
        let rows = self.cells().filter(|cell| is_shown(cell)).filter_map(|cell| cell.row);
        let edges = rows.flat_map(|row| [row, row + 1]).map(|row| self.grid.log_ms(row));
        let (low, high) = extent(edges).unwrap_or((0.0, 3.0));
        let room = ((1.3 - (high - low)) / 2.0).max(0.03 * (high - low));
        (low - room, high + room)
    }

    fn heading(&self, title: &str, figure: &Figure) -> Heading {
        let mut description = format!("{title} for {}.", figure.subject);
        for panel in &self.panels {
            let runs = Vec::from_iter(panel.runs.iter().map(|run| format!("{} ({})", run.run, run.fault)));
            let ok = grouped(panel.count(|outcome| outcome == Outcome::Ok));
            description += &format!(" {}: {ok} of {} succeeded.", runs.join(", "), grouped(panel.count(|_| true)));
        }
        let mut heading = Heading::from_runs(title, &self.runs(), description, figure);
        for (name, colour) in self.groups.iter().zip(COLOURS) {
            heading = heading.key_if(!self.keys.is_empty(), Swatch::Area(colour, 1.0), name);
        }
        heading.mark_if(self.is_pooled() && self.runs().iter().any(PlottedRun::has_changes), Mark::ChangedRun, "")
    }

    fn is_pooled(&self) -> bool {
        self.panels.iter().any(|panel| panel.runs.len() > 1)
    }

    /// Surrounds a plot's notes with those that both plots need.
    fn caption(&self, [first, second]: [Option<&str>; 2]) -> String {
        let is_clamped = self.cells().any(|cell| cell.row == Some(self.grid.row(0.0)));
        let clamped = is_clamped.then(|| format!("Times below {FASTEST_MS} ms are drawn at that value."));
        join_notes([self.scope.as_deref(), first, second, clamped.as_deref()])
    }

    /// Names the panels, and tells apart those of one experiment.
    fn arrange(&self, figure: &Figure) -> Arrangement {
        let titles = self.panels.iter().enumerate().map(|(index, panel)| {
            let first = &panel.runs[0];
            let mut title = PanelName::new(&panel.runs.iter().collect::<Vec<_>>(), panel.captions());
            let [earlier, all] = [&self.panels[..index], &self.panels]
                .map(|panels| panels.iter().filter(|other| other.runs[0].experiment == first.experiment).count());
            if all > 1 && !self.is_pooled() {
                title.label += &format!(" #{}", earlier + 1);
            } else if self.is_pooled() && first.has_changes() {
                title.label += &format!(" {DAGGER}");
            }
            title
        });
        Arrangement::by_family(&titles.collect::<Vec<_>>(), figure)
    }
}
