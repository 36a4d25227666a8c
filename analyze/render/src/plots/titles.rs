//! Names the panels of a plot, and decides which of them share a row.

use analyze_read::load::Factors;

use super::{Figure, PlottedRun, Wording, distinct, group_by_key, shared};

/// What can be said about the runs of a panel.
pub(super) struct PanelName<'a> {
    pub(super) factors: &'a Factors,
    /// The name of one of its runs.
    pub(super) run: &'a str,
    pub(super) fault: String,
    pub(super) label: String,
    /// What tells the experiment from others with its label.
    pub(super) details: Option<String>,
    /// As in [`Title`].
    pub(super) numbers: Vec<String>,
}

impl<'a> PanelName<'a> {
    /// Names the runs of one experiment.
    pub(super) fn new<T>(runs: &[&'a PlottedRun<T>], numbers: Vec<String>) -> Self {
        let fault = shared(runs.iter().map(|run| run.planned_fault.as_str())).unwrap_or("different faults");
        let PlottedRun { run, factors, experiment, .. } = runs[0];
        Self {
            factors,
            run,
            fault: fault.to_owned(),
            label: factors.label.clone(),
            details: experiment.details(),
            numbers,
        }
    }

    /// Puts in bold what tells the panel from the others, or the user's name for it.
    fn title(&self, all: &[Self], faults_differ: bool, wording: &Wording) -> Title {
        let mut names = vec![wording.readable(&self.label)];
        names.extend(self.details.iter().flat_map(|details| details.split(", ")).map(|detail| wording.name(detail)));
        let repeat = self.label.strip_prefix(&self.factors.label).unwrap_or_default();
        let shared_name = wording.find(&[&self.factors.label, &self.fault]).map(|name| name + repeat);
        let title = Title { numbers: self.numbers.clone(), run: Some(self.run.to_owned()), ..Title::default() };
        if let Some(name) = wording.find(&[&self.label]).or(shared_name) {
            Title { bold: vec![name], plain: names.split_off(1), ..title }
        } else if faults_differ {
            Title { bold: vec![self.fault.clone()], plain: names, ..title }
        } else if names.len() > 1 && all.iter().all(|other| other.label == self.label) {
            Title { plain: vec![names.remove(0), self.fault.clone()], bold: names, ..title }
        } else {
            Title { bold: names, plain: vec![self.fault.clone()], ..title }
        }
    }
}

/// The texts above a panel. Each begins a line.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Title {
    pub(super) bold: Vec<String>,
    pub(super) plain: Vec<String>,
    /// Counts or results, in wordings from long to short.
    pub(super) numbers: Vec<String>,
    /// Room between the title and the panel.
    pub(super) clearance: f64,
    /// A run whose experiment the panel shows.
    pub(super) run: Option<String>,
}

impl Title {
    /// Returns its lines for a [`super::Scene`].
    pub(super) fn scene_lines(&self) -> Vec<String> {
        let mut lines = vec![self.bold.join(", "), self.plain.join(", ")];
        lines.extend(self.numbers.first().cloned());
        lines.retain(|line| !line.is_empty());
        lines
    }
}

pub(super) struct Arrangement {
    pub(super) titles: Vec<Title>,
    /// Indices of titles. Each section begins a row.
    pub(super) sections: Vec<Vec<usize>>,
    /// The panels in a row, as long as each has `width_min`.
    pub(super) columns: usize,
    pub(super) width_min: f64,
}

impl Arrangement {
    /// A single panel, which the heading describes.
    pub(super) fn untitled() -> Self {
        Self::in_rows([(&Title::default(), 1)])
    }

    pub(super) fn is_untitled(&self) -> bool {
        self.titles == [Title::default()]
    }

    /// Gives each title a row with a number of panels.
    pub(super) fn in_rows<'a>(rows: impl IntoIterator<Item = (&'a Title, usize)>) -> Self {
        let mut titles = Vec::new();
        let mut sections = Vec::new();
        for (title, length) in rows {
            sections.push((titles.len()..titles.len() + length).collect());
            titles.extend((0..length).map(|column| if column == 0 { title.clone() } else { Title::default() }));
        }
        Self { titles, columns: sections.iter().map(Vec::len).fold(1, usize::max), sections, width_min: 160.0 }
    }

    pub(super) fn by_family(names: &[PanelName<'_>], figure: &Figure) -> Self {
        let mut sections = group_families(names);
        // Long families begin a row each, so that equal strengths stand above each other.
        if sections.len() < 2 || sections[..2].iter().any(|panels| panels.len() < 3) {
            sections = vec![sections.concat()];
        }
        let faults_differ = faults_differ(names);
        Self {
            titles: names.iter().map(|name| name.title(names, faults_differ, &figure.wording)).collect(),
            columns: count_columns(&sections, figure.columns_max),
            // With many panels, small ones are better than a picture that is higher than a page.
            width_min: if names.len() > 3 { 100.0 } else { 160.0 },
            sections,
        }
    }
}

/// Groups the panels: each family of several labels stays together, and all other labels come last.
fn group_families(names: &[PanelName<'_>]) -> Vec<Vec<usize>> {
    let mut sections = group_by_key(names.iter().enumerate().map(|(index, name)| {
        let family = &name.factors.section;
        let relatives = names.iter().filter(|other| other.factors.section == *family);
        let has_several = distinct(relatives.map(|other| &other.factors.label)).len() > 1;
        (has_several.then_some(family), index)
    }));
    sections.sort_by_key(|(family, _)| family.is_none());
    sections.into_iter().map(|(_, indices)| indices).collect()
}

/// Returns the number of panels in a row that leaves the fewest places empty.
fn count_columns(sections: &[Vec<usize>], columns_max: usize) -> usize {
    match sections.concat().len() {
        count @ 0..=3 => count.max(1),
        4 => 2,
        _ => {
            let choices = (columns_max.max(4) - 1..=columns_max.max(4)).rev();
            choices
                .min_by_key(|&columns| {
                    sections.iter().map(|panels| panels.len().next_multiple_of(columns)).sum::<usize>()
                })
                .unwrap_or(1)
        }
    }
}

/// Whether the fault and the details tell each panel from the others.
fn faults_differ(names: &[PanelName<'_>]) -> bool {
    let has_several = names.len() == 1 || names.iter().any(|name| name.fault != names[0].fault);
    has_several && distinct(names.iter().map(|name| (&name.fault, &name.details))).len() == names.len()
}
