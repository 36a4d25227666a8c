//! Orders, names and styles lines. Levels of a fault or setting go from light to dark, and baselines are wide and grey.

use analyze_measure::sql::factors::Setting;
use analyze_read::Result;
use analyze_tables::effects::curves::strength_name;
use analyze_tables::effects::severity::is_falling;
use plotters::style::RGBColor;
use run_folder::manifest::Role;

use super::canvas::{Canvas, GREEN, GREY, INK, LineStyle, ORDERED, SERIES, Stroke, interpolate};
use super::heading::{Heading, Swatch};
use super::panels::Panel;
use super::{Figure, PlottedRun, Wording, distinct, shared};

const LINE_WIDTH: f64 = 1.6;

/// How a line is drawn.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Pen {
    pub(super) colour: RGBColor,
    pub(super) stroke: Stroke,
    pub(super) width: f64,
}

impl Pen {
    /// Its width tells it from the lighter levels in grey.
    pub(super) const BASELINE: Self = Self::solid(RGBColor(0xAA, 0xAA, 0xAA), 3.4);

    /// For baselines behind the lines of a small panel.
    pub(super) const BACKGROUND: Self = Self::solid(GREY, 0.9);

    pub(super) const fn solid(colour: RGBColor, width: f64) -> Self {
        Self { colour, stroke: Stroke::Solid, width }
    }

    /// Seven colours and four strokes repeat together only after 28 lines.
    pub(super) fn categorical(index: usize) -> Self {
        Self { colour: SERIES[index % SERIES.len()], stroke: stroke(index), width: LINE_WIDTH }
    }

    fn baseline(index: usize) -> Self {
        let greys = [Self::BASELINE.colour, GREY, INK];
        Self { colour: greys[index / Stroke::ALL.len() % greys.len()], stroke: stroke(index), ..Self::BASELINE }
    }

    /// For a line next to levels that is not one of them, such as a control.
    fn unordered(index: usize) -> Self {
        let colours = [GREEN, SERIES[6], INK];
        Self { colour: colours[index % colours.len()], stroke: stroke(index + 3), width: 1.2 }
    }

    pub(super) fn style(self) -> LineStyle {
        (self.colour, self.stroke)
    }

    pub(super) fn swatch(self) -> Swatch {
        Swatch::Line(self.style(), self.width + 0.4)
    }

    pub(super) fn draw(self, canvas: &Canvas<'_>, panel: &Panel, points: &[(f64, f64)]) -> Result<()> {
        match *points {
            [point] if panel.shows(point.1) => canvas.dot(panel.at(point), self.width, self.colour),
            _ => panel.clipped_line(canvas, points, self.style(), 1.0, self.width),
        }
    }
}

fn stroke(index: usize) -> Stroke {
    Stroke::ALL[index % Stroke::ALL.len()]
}

/// The runs of one line.
pub struct Series<'a, T = ()> {
    /// Its name unless it is a level.
    pub name: String,
    /// The runs that it stands for.
    pub runs: Vec<&'a PlottedRun<T>>,
}

impl<T> Series<'_, T> {
    pub(super) fn has_role(&self, role: Role) -> bool {
        self.runs.iter().all(|run| run.factors.role == role)
    }

    fn strength(&self) -> Option<Level> {
        let strength = self.runs[0].strength.as_ref()?;
        Some(Level {
            varied: strength.fault_kind,
            title: strength_name(strength.fault_kind).to_owned(),
            number: strength.value,
            text: strength.to_string(),
            curve: strength.curve.clone(),
        })
    }

    fn setting(&self, name: &str) -> Option<Level> {
        let setting = self.runs[0].settings.iter().find(|setting| setting.name == name)?;
        Some(Level {
            varied: setting.name,
            title: setting.title(),
            number: setting.number?,
            text: setting.with_unit(),
            curve: String::new(),
        })
    }
}

/// What the lines stand for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LineKey {
    /// Experiments, named by their labels as well as their levels.
    Label,
    /// Experiments, named by their levels.
    Strength,
    /// The values of a factor.
    Factor(&'static str),
    /// Anything without an order.
    Other,
}

impl LineKey {
    /// Whether the lines are experiments.
    pub fn is_experiment(self) -> bool {
        matches!(self, Self::Label | Self::Strength)
    }
}

/// The place of a line on an ordered scale.
struct Level {
    /// A kind of fault, or a setting.
    varied: &'static str,
    /// The same in words.
    title: String,
    number: f64,
    text: String,
    curve: String,
}

/// A line in the legend.
pub(super) struct Entry {
    /// The index of its series.
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) pen: Pen,
}

#[derive(Default)]
pub(super) struct Legend {
    /// In the order of drawing.
    pub(super) entries: Vec<Entry>,
    /// The number of entries that are on an ordered scale, and the number of curves that they form.
    pub(super) levels: usize,
    pub(super) curves: usize,
    keys: Vec<Key>,
}

struct Key {
    swatch: Swatch,
    text: String,
    /// The name of its series; empty if it stands for several.
    label: String,
}

impl Legend {
    pub(super) fn unordered(names: &[String], wording: &Wording) -> Self {
        let mut legend = Self::default();
        for (index, name) in names.iter().enumerate() {
            legend.push(index, name, name, Pen::categorical(index));
        }
        legend.rename_entries(|index| &names[index], wording);
        legend
    }

    pub(super) fn new<T>(series: &[Series<'_, T>], key: LineKey, figure: &Figure) -> Self {
        let is_narrow = figure.is_narrow();
        // Outside of sweeps, every run without a fault is a baseline. Among themselves, they need colours.
        let has_others = series.iter().any(|line| !line.has_role(Role::Baseline));
        let (baselines, mut others): (Vec<usize>, Vec<usize>) =
            (0..series.len()).partition(|&index| has_others && series[index].has_role(Role::Baseline));
        let levels = find_levels(series, &others, key);
        others.retain(|index| levels.iter().all(|(ordered, _)| ordered != index));

        let mut legend = Self { levels: levels.len(), curves: curves(&levels).len(), ..Self::default() };
        legend.push_levels(series, &levels, key, is_narrow);
        let faults = distinct(series.iter().map(|line| &line.runs[0].planned_fault));
        let names_faults =
            key.is_experiment() && !is_narrow && levels.is_empty() && (2..=SERIES.len()).contains(&faults.len());
        for (number, &index) in others.iter().enumerate() {
            let pen = if levels.is_empty() { Pen::categorical(number) } else { Pen::unordered(number) };
            let Series { name, runs } = &series[index];
            let text = if names_faults { format!("{} ({name})", runs[0].planned_fault) } else { name.clone() };
            legend.keys.push(Key { swatch: pen.swatch(), text, label: name.clone() });
            legend.entries.push(Entry { index, name: name.clone(), pen });
        }
        for (number, &index) in baselines.iter().enumerate() {
            legend.push(index, &series[index].name, &series[index].name, Pen::baseline(number));
        }
        // Baselines are named last, but lie below the other lines.
        legend.entries.rotate_right(baselines.len());
        legend.rename_entries(|index| &series[index].name, &figure.wording);
        legend
    }

    /// Adds a line that looks like a baseline, for another phase of one series. It becomes the first entry.
    pub(super) fn push_reference(&mut self, index: usize, name: &str) {
        self.push(index, name, "", Pen::BASELINE);
        self.entries.rotate_right(1);
    }

    /// Gives rows of bars and tooltips the names that the keys will have.
    fn rename_entries<'a>(&mut self, label: impl Fn(usize) -> &'a str, wording: &Wording) {
        for entry in &mut self.entries {
            let key = self.keys.iter().find(|key| key.label == label(entry.index));
            let name = key.and_then(|key| wording.find(&[&key.label, &key.text]));
            entry.name = name.filter(|name| !name.is_empty()).unwrap_or_else(|| wording.readable(&entry.name));
        }
    }

    fn push(&mut self, index: usize, name: &str, label: &str, pen: Pen) {
        self.keys.push(Key { swatch: pen.swatch(), text: name.to_owned(), label: label.to_owned() });
        self.entries.push(Entry { index, name: name.to_owned(), pen });
    }

    /// The colour shows the level, and the stroke shows the curve.
    fn push_levels<T>(&mut self, series: &[Series<'_, T>], levels: &[(usize, Level)], key: LineKey, is_narrow: bool) {
        let curves = curves(levels);
        let varied = shared(curves.iter().map(|(varied, _)| *varied));
        let has_separate_keys = varied.is_some() && (curves.len() == 1 || key == LineKey::Strength);
        if has_separate_keys {
            let varied = &levels[0].1.title;
            let title = match curves[..] {
                [(_, curve)] if !curve.is_empty() => format!("{varied} on {curve}:"),
                _ => format!("{varied}:"),
            };
            self.keys.push(Key { swatch: Swatch::None, text: title, label: String::new() });
        }
        // The labels of one family only repeat the levels.
        let is_family = shared(levels.iter().map(|(index, _)| &series[*index].runs[0].factors.family)).is_some();
        let shows_labels = key == LineKey::Label && !(is_narrow && is_family);
        // Neighbours among many levels have nearly the same colour.
        let alternates = curves.len() == 1 && levels.len() > 6;
        for (rank, (index, level)) in levels.iter().enumerate() {
            let label = &series[*index].name;
            let colour = Pen::solid(level_colour(level, levels), LINE_WIDTH);
            let curve = curves.iter().take_while(|curve| **curve != (level.varied, &level.curve)).count();
            let pen = Pen { stroke: stroke(if alternates { rank % 2 } else { curve }), ..colour };
            if !has_separate_keys {
                let is_only_curve = curves.iter().filter(|(varied, _)| *varied == level.varied).count() == 1;
                let name = if key == LineKey::Strength && is_only_curve {
                    &format!("{} {}", level.varied, level.text)
                } else {
                    label
                };
                self.push(*index, name, label, pen);
                continue;
            }
            let name = if curves.len() == 1 { format!("at {}", level.text) } else { label.clone() };
            self.entries.push(Entry { index: *index, name, pen });
            let text = if shows_labels { format!("{} ({label})", level.text) } else { level.text.clone() };
            self.keys.push(if curves.len() == 1 {
                Key { swatch: pen.swatch(), text, label: label.clone() }
            } else {
                Key { swatch: colour.swatch(), text, label: String::new() }
            });
        }
        if has_separate_keys && curves.len() > 1 {
            self.keys.dedup_by(|a, b| a.text == b.text);
            for (index, (_, curve)) in curves.into_iter().enumerate() {
                let swatch = Swatch::Line((INK, stroke(index)), LINE_WIDTH);
                self.keys.push(Key { swatch, text: curve.to_owned(), label: String::new() });
            }
        }
    }

    pub(super) fn add_keys(&self, heading: Heading) -> Heading {
        self.keys.iter().fold(heading, |heading, key| heading.labelled_key(key.swatch, &key.text, &key.label))
    }
}

fn curves(levels: &[(usize, Level)]) -> Vec<(&'static str, &str)> {
    distinct(levels.iter().map(|(_, level)| (level.varied, level.curve.as_str())))
}

/// Returns the `candidates` that are levels, in numeric order.
fn find_levels<T>(series: &[Series<'_, T>], candidates: &[usize], key: LineKey) -> Vec<(usize, Level)> {
    let setting = match key {
        LineKey::Other => return Vec::new(),
        LineKey::Factor(name) => Some(name),
        LineKey::Label | LineKey::Strength => {
            let experiments =
                candidates.iter().map(|&index| &series[index]).filter(|line| !line.has_role(Role::Control));
            varied_setting(&experiments.map(|line| &line.runs[0].settings[..]).collect::<Vec<_>>())
        }
    };
    let levels = candidates.iter().filter(|&&index| !series[index].has_role(Role::Control)).filter_map(|&index| {
        let line = &series[index];
        Some((index, setting.map_or_else(|| line.strength(), |name| line.setting(name))?))
    });
    let mut levels: Vec<(usize, Level)> = levels.collect();
    levels.sort_by(|(_, a), (_, b)| a.varied.cmp(b.varied).then(a.number.total_cmp(&b.number)));
    let curves = curves(&levels).len();
    let is_ordered = levels.len() > curves || (levels.len() == 1 && key != LineKey::Label);
    if is_ordered && curves <= Stroke::ALL.len() { levels } else { Vec::new() }
}

/// Returns a numeric setting in which all experiments differ, if they agree in their fault and in all other text.
fn varied_setting(experiments: &[&[Setting]]) -> Option<&'static str> {
    let mut varied = Vec::new();
    for (column, first) in experiments.first()?.iter().enumerate() {
        let values = distinct(experiments.iter().map(|settings| &settings[column].text)).len();
        if values > 1 && experiments.iter().any(|settings| settings[column].number.is_none()) {
            return None;
        }
        if values > 1 && values == experiments.len() {
            varied.push(first.name);
        }
    }
    // These often follow from another setting.
    varied.into_iter().min_by_key(|name| ["keys", "rate_per_s", "duration_ms", "operations"].contains(name))
}

/// Spreads the levels evenly over [`ORDERED`]. The most severe one is the darkest.
fn level_colour(level: &Level, levels: &[(usize, Level)]) -> RGBColor {
    let numbers =
        distinct(levels.iter().filter(|(_, other)| other.varied == level.varied).map(|(_, other)| other.number));
    let more_severe = numbers
        .iter()
        .filter(|&&number| if is_falling(level.varied) { number < level.number } else { number > level.number });
    // The palest colour is faint on the shading of a fault, so few levels do without it.
    let span = if numbers.len() < 4 { 0.83 } else { 0.97 };
    interpolate(&ORDERED, 1.0 - span * more_severe.count() as f64 / (numbers.len() - 1).max(1) as f64)
}
