//! Arranges the tables of [`analyze_measure::grouped`] as lines: one for each pool of runs, or for each group of their requests.

mod values;

use analyze_measure::grouped::{Grouping, cell_text};
use analyze_measure::per_run::group_by;
use analyze_measure::sql::factors::Factor;
use analyze_read::{Error, Message, OptionName, Result};
use findings::Quantity;
use findings::design::group_order;
use findings::text::enumerate;
use polars::prelude::*;
use run_folder::manifest::Role;

use self::values::{Content, Facet, LineRows};
use super::cdf::Scale;
use super::heading::Heading;
use super::legend::{Entry, Legend, LineKey, Series};
use super::lines::{LinePlot, XAxis};
use super::panels::{WIDTH, join_notes};
use super::throughput::describe_failures;
use super::titles::{Arrangement, Title};
use super::{Figure, Picture, PlottedRun, counted, counted_repeats, distinct, group_by_key, shared};

/// Limits beyond which a picture cannot be read.
pub const LINES_MAX: usize = 20;
const ROWS_MAX: usize = 100;
const REFERENCE: &str = "before the fault";

/// The kinds of plots that have groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Chart {
    /// Latency over time.
    Latency,
    /// Throughput over time.
    Throughput,
    /// The distribution of latency.
    Cdf(Scale),
}

/// A row of panels.
struct Row {
    title: Title,
    facets: Vec<Facet>,
}

/// The data of a plot with `--by` or `--where`.
pub struct GroupedPlot<'a> {
    /// What is drawn.
    pub chart: Chart,
    /// The keys and the condition.
    pub grouping: &'a Grouping,
    /// What the pools stand for, if they are the lines. Otherwise, each has a row of panels.
    pub key: Option<LineKey>,
    /// The runs whose requests are grouped together.
    pub pools: Vec<Series<'a>>,
    /// The rows of each pool.
    pub tables: Vec<DataFrame>,
    /// The percentiles of a plot of latency.
    pub metrics: &'a [Quantity],
    /// The length of a bin of time.
    pub bin_s: f64,
}

impl GroupedPlot<'_> {
    /// Draws the plot.
    pub fn draw_svg(&self, figure: &Figure) -> Result<Picture> {
        let (legend, rows) = match self.key {
            Some(key) => self.compare_pools(key, figure)?,
            None => self.compare_groups(figure)?,
        };
        if rows.len() > ROWS_MAX {
            let problem = format!("the plot would have {} rows of panels (at most {ROWS_MAX})", rows.len());
            let advice = Message::from("\nhint: select fewer runs with ")
                + OptionName::Pattern
                + ", or pool repeats by adding `label` to "
                + OptionName::By;
            return Err(Error::usage(Message::from(problem) + advice));
        }
        let (subject, x) = match self.chart {
            Chart::Latency => ("Latency", XAxis::time("scheduled time", self.runs(), figure)?),
            Chart::Throughput => ("Throughput", XAxis::time("time", self.runs(), figure)?),
            Chart::Cdf(_) => ("Latency distribution", XAxis::ResponseTime),
        };
        let title = match &self.line_keys()[..] {
            [] => subject.to_owned(),
            keys => {
                let keys: Vec<_> =
                    keys.iter().map(|&key| Factor::find(key).map_or(key.replace('_', " "), Factor::title)).collect();
                format!("{subject} by {}", keys.join(" and "))
            }
        };
        let workload = &figure.workload;
        let context = format!("{}; {}{workload}", counted(self.runs().count(), "run"), figure.filter);
        let names: Vec<&str> = legend.entries.iter().map(|entry| entry.name.as_str()).collect();
        let description = format!("{title}, {context}. Lines: {}.", names.join("; "));
        let heading =
            legend.add_keys(Heading::for_figure(&title, description, WIDTH, &figure.compact()).context(&context));
        let empty = self.pools.iter().zip(&self.tables).filter(|(_, table)| table.height() == 0).map(|(pool, _)| pool);
        let notes =
            join_notes([Some(&self.notes(&rows, figure)), list_pools("No matching requests", empty).as_deref()]);
        let arrangement = Arrangement::in_rows(rows.iter().map(|row| (&row.title, row.facets.len())));
        let graphs = rows.into_iter().flat_map(|row| row.facets).map(|facet| facet.graph).collect();
        let mut plot = LinePlot::new(arrangement, x, graphs, figure)?;
        if let [metric] = self.metrics {
            plot.main.title = format!("{} (ms)", metric.heading());
        } else if self.chart == Chart::Throughput && plot.arrangement.columns > 1 {
            plot.main.title = "requests per second".to_owned();
        }
        plot.draw(heading, notes.trim())
    }

    /// Returns a panel with these lines for each named content.
    fn facets(&self, contents: Vec<(String, Content)>, lines: &[LineRows<'_>], figure: &Figure) -> Result<Vec<Facet>> {
        let facets = contents.into_iter().map(|(name, content)| {
            let mut facet = content.read(lines, self.bin_s)?;
            facet.graph.remark.extend((!name.is_empty()).then(|| figure.wording.name(&name)));
            Ok(facet)
        });
        facets.collect()
    }

    fn runs(&self) -> impl Iterator<Item = &PlottedRun> + Clone {
        self.pools.iter().flat_map(|pool| pool.runs.iter().copied())
    }

    fn line_keys(&self) -> Vec<&'static str> {
        if self.key.is_some() {
            self.grouping.factors().iter().map(|factor| factor.name).collect()
        } else {
            self.grouping.key_columns()
        }
    }

    /// Puts all pools into one panel. If there are too many experiments, each family of labels gets one.
    fn compare_pools(&self, key: LineKey, figure: &Figure) -> Result<(Legend, Vec<Row>)> {
        let mut legend = Legend::new(&self.pools, key, figure);
        let has_reference = self.has_reference_line();
        if has_reference {
            legend.push_reference(0, REFERENCE);
        }
        let is_split = self.pools.len() > LINES_MAX && key.is_experiment();
        let families =
            if is_split { self.split_families(&legend) } else { vec![("", legend.entries.iter().collect())] };
        let mut rows = Vec::new();
        for (family, entries) in families {
            let baselines =
                entries.iter().filter(|entry| is_split && self.pools[entry.index].has_role(Role::Baseline)).count();
            check_line_count(entries.len() - baselines, &self.line_keys())?;
            let lines = entries.into_iter().map(|entry| {
                let pool = &self.pools[entry.index];
                let is_reference = has_reference && std::ptr::eq(entry, &legend.entries[0]);
                let phase = if is_reference { "before" } else { self.compared_phase(pool) };
                let rows = &self.tables[entry.index];
                LineRows { entry, runs: &pool.runs, rows, pool_rows: rows, phase: Some(phase) }
            });
            let mut title = Title::default();
            title.bold.extend(is_split.then(|| figure.wording.name(&family.replace('#', "*"))));
            rows.push(Row { title, facets: self.facets(self.contents(), &lines.collect::<Vec<_>>(), figure)? });
        }
        Ok((legend, rows))
    }

    /// Whether the first pool's time before the fault stands in for a missing baseline.
    fn has_reference_line(&self) -> bool {
        matches!(self.chart, Chart::Cdf(_))
            && (1..LINES_MAX).contains(&self.pools.len())
            && self.pools.iter().all(|pool| self.compared_phase(pool) == "during")
            && self.tables[0].column("phase").and_then(Column::str).is_ok_and(|phases| phases.equal("before").any())
    }

    /// Groups the lines by their family. Baselines join every family that they are the reference of.
    fn split_families<'a>(&self, legend: &'a Legend) -> Vec<(&str, Vec<&'a Entry>)> {
        let factors: Vec<_> = self.pools.iter().map(|pool| &pool.runs[0].factors).collect();
        let mut members = Vec::new();
        for entry in &legend.entries {
            let own = factors[entry.index];
            let dependents = factors
                .iter()
                .filter(|other| own.role == Role::Baseline && other.role != Role::Baseline && other.is_comparable(own));
            let mut families = distinct(dependents.map(|other| other.section.as_str()));
            if families.is_empty() {
                families.push(&own.section);
            }
            members.extend(families.into_iter().map(|family| (family, entry)));
        }
        group_by_key(members.into_iter())
    }

    fn filters_by(&self, column: &str) -> bool {
        self.grouping.condition.iter().flat_map(|condition| condition.columns()).any(|name| name == column)
    }

    /// Returns the phase whose distribution stands for a pool: its fault, unless the condition chooses the phases.
    fn compared_phase(&self, pool: &Series<'_>) -> &'static str {
        let has_fault = pool.runs.iter().any(|run| !run.windows_s.is_empty());
        if has_fault && !self.filters_by("phase") { "during" } else { "all" }
    }

    /// Gives each pool a row of panels, with a line for each group of its requests.
    fn compare_groups(&self, figure: &Figure) -> Result<(Legend, Vec<Row>)> {
        let keys = self.line_keys();
        let groups = self.tables.iter().map(|table| split(table, &keys)).collect::<PolarsResult<Vec<_>>>()?;
        let mut names: Vec<String> = groups.iter().flatten().map(|(name, _)| name.clone()).collect();
        names.sort_by(|a, b| group_order(a, b));
        names.dedup();
        check_line_count(names.len(), &keys)?;
        let legend = Legend::unordered(&names, &figure.wording);
        let faults: Vec<_> =
            self.pools.iter().map(|pool| shared(pool.runs.iter().map(|run| run.planned_fault.clone()))).collect();
        let faults_differ = distinct(faults.iter().flatten()).len() == faults.len();

        let mut rows = Vec::new();
        for (index, pool) in self.pools.iter().enumerate().filter(|(index, _)| self.tables[*index].height() > 0) {
            let fault = faults[index].as_deref().unwrap_or_default();
            let texts = if faults_differ { [fault, &pool.name] } else { [&pool.name, fault] };
            let [bold, plain] = texts.map(|text| vec![figure.wording.name(text)]);
            let lines = legend.entries.iter().filter_map(|entry| {
                let (_, rows) = groups[index].iter().find(|(name, _)| *name == names[entry.index])?;
                Some(LineRows { entry, runs: &pool.runs, rows, pool_rows: &self.tables[index], phase: None })
            });
            let facets = self.facets(self.group_contents(&self.tables[index])?, &lines.collect::<Vec<_>>(), figure)?;
            rows.push(Row { title: Title { bold, plain, ..Title::default() }, facets });
        }
        Ok((legend, rows))
    }

    /// Returns the title and the content of each panel of a row.
    fn contents(&self) -> Vec<(String, Content)> {
        match (self.chart, self.metrics) {
            (Chart::Throughput, _) => vec![(String::new(), Content::Throughput)],
            (Chart::Cdf(scale), _) => vec![(String::new(), Content::Distribution(scale, None))],
            (Chart::Latency, &[metric]) => vec![(String::new(), Content::Latency(metric))],
            (Chart::Latency, metrics) => {
                metrics.iter().map(|&metric| (metric.heading(), Content::Latency(metric))).collect()
            }
        }
    }

    /// As [`Self::contents`], for the groups of one pool.
    fn group_contents(&self, table: &DataFrame) -> PolarsResult<Vec<(String, Content)>> {
        let is_by_outcome = ["outcome", "error"].iter().any(|key| self.grouping.has(key) || self.filters_by(key));
        Ok(match self.chart {
            // The share of failures is always 0 or 1 in such groups, so only a rate shows how many there were.
            Chart::Throughput if is_by_outcome && table.column("not_ok_share")?.f64()?.max() > Some(0.0) => vec![
                ("acknowledged".to_owned(), Content::Throughput),
                ("failed, timed out or not sent".to_owned(), Content::FailureRate),
            ],
            Chart::Cdf(scale) if !self.grouping.has("phase") => {
                let recorded = distinct(table.column("phase")?.str()?.iter().flatten());
                let phases = ["before", "during", "after", "all"].into_iter().filter(|phase| recorded.contains(phase));
                phases.map(|phase| (phase.to_owned(), Content::Distribution(scale, Some(phase)))).collect()
            }
            _ => self.contents(),
        })
    }

    fn notes(&self, rows: &[Row], figure: &Figure) -> String {
        let mut facets = rows.iter().flat_map(|row| &row.facets);
        let has_gaps = facets.clone().any(|facet| facet.has_gaps);
        let counts: Vec<usize> = self.pools.iter().map(|pool| pool.runs.len()).collect();
        let repeats = counted_repeats(&counts);
        let is_pooled = counts.iter().any(|&count| count > 1);
        let pooled = is_pooled.then(|| format!("Each line pools {repeats}."));
        match self.chart {
            Chart::Throughput => {
                let has_all_requests =
                    self.grouping.condition.iter().all(|condition| condition.for_operations().is_none());
                let failures = if has_all_requests { describe_failures(self.runs(), figure) } else { None };
                join_notes([is_pooled.then_some(&format!("Mean of {repeats}.")), failures.as_deref()])
            }
            Chart::Latency => join_notes([
                pooled.as_deref(),
                facets.any(|facet| facet.has_failures).then_some("Failures count as the deadline."),
                has_gaps.then_some("Gaps: no matching request was due."),
                self.metrics.contains(&Quantity::P99).then_some("Below 100 requests in a bin, p99 is the maximum."),
            ]),
            Chart::Cdf(scale) => {
                let is_cut = scale == Scale::Nines || has_gaps;
                let is_during =
                    self.key.is_some() && self.pools.iter().any(|pool| self.compared_phase(pool) == "during");
                let whole = list_pools(
                    "Whole runs",
                    self.pools.iter().filter(|pool| {
                        is_during && self.compared_phase(pool) == "all" && !pool.has_role(Role::Baseline)
                    }),
                );
                let changed = list_pools(
                    "With a leader change",
                    self.pools.iter().filter(|pool| pool.runs.iter().any(|run| run.has_changes())),
                );
                let has_reference = is_during && self.has_reference_line();
                let reference =
                    list_pools("Grey, before the fault", self.pools.iter().take(usize::from(has_reference)));
                join_notes([
                    is_during.then_some("During the fault."),
                    reference.as_deref(),
                    whole.as_deref(),
                    pooled.as_deref(),
                    is_cut.then_some("Lines end where requests are too few."),
                    changed.as_deref(),
                ])
            }
        }
    }
}

fn list_pools<'a>(title: &str, pools: impl Iterator<Item = &'a Series<'a>>) -> Option<String> {
    let names: Vec<&str> = pools.map(|pool| pool.name.as_str()).collect();
    (!names.is_empty()).then(|| format!("{title}: {}.", enumerate(&names, 3)))
}

/// Refuses a plot with too many groups.
pub fn check_line_count(lines: usize, keys: &[&str]) -> Result<()> {
    if lines <= LINES_MAX {
        return Ok(());
    }
    let problem = format!(" {}: the plot would have {lines} lines (at most {LINES_MAX})", keys.join(","));
    let advice = Message::from("\nhint: narrow the selection with ")
        + OptionName::Where
        + " or "
        + OptionName::Pattern
        + ", or group by fewer keys";
    Err(Error::usage(OptionName::By + problem + advice))
}

fn group_name(rows: &DataFrame, keys: &[&str]) -> PolarsResult<String> {
    let cells = keys.iter().map(|key| Ok(cell_text(rows.column(key)?, 0))).collect::<PolarsResult<Vec<_>>>()?;
    Ok(if cells.is_empty() { "operations".to_owned() } else { cells.join(", ") })
}

/// Splits a table into named groups.
fn split(table: &DataFrame, keys: &[&str]) -> PolarsResult<Vec<(String, DataFrame)>> {
    let parts = group_by::split(table, keys)?;
    parts.into_iter().map(|part| Ok((group_name(&part, keys)?, part))).collect()
}
