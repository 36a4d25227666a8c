//! The options that choose a plot, on the command line and in Python.

use analyze_measure::grouped::Grouping;
use analyze_measure::per_run::time_bins::TimeRange;
use analyze_read::{Error, Message, OptionName, Result};
use analyze_render::plots::cdf::Scale;
use analyze_render::plots::{AxisScale, Limit, Rename, Width, shared};
use analyze_tables::conclusions::trends::STRENGTH_METRICS;
use clap::Args;
use run_folder::units::{self, Quantity, Unit};

use super::PlotKind;
use crate::commands::find_metrics;

/// What is plotted of the selected runs, and how.
#[derive(Debug, Clone, Default, Args)]
pub struct PlotOptions {
    /// Kind of plot: throughput, latency, cdf, overview, requests, delta, ...
    ///
    /// By default, each experiment gets its median, p99, throughput and failures over time. Logs without timestamps get cdf.
    #[arg(long, value_enum)]
    pub kind: Option<PlotKind>,
    /// Percentile axis scale for --kind cdf [default: nines]
    #[arg(long, value_enum)]
    pub scale: Option<Scale>,
    /// Panels of --kind overview, settings, severity, delta, latency or members
    ///
    /// Use column names, such as ops_per_s or response_due_p99_ms; the first two kinds also have not_ok_share. May be repeated.
    /// With --kind latency, each panel has a line for each label, unless --by chooses other lines. With --kind
    /// members, use throughput, latency, role, or the metrics of `analyze samples`.
    #[arg(long = "metric", value_name = "NAME", value_delimiter = ',')]
    pub metrics: Vec<String>,
    /// The requests and their groups.
    #[command(flatten)]
    pub grouping: Grouping,
    /// Plot the application's requests, with --kind requests or histogram
    ///
    /// In --by and --where, `kind` is then the name of a request. One that was too slow has failed.
    #[arg(long)]
    pub app: bool,
    /// Start of the time axis, in seconds or as in 1m30s
    ///
    /// The kinds cdf and delta have no such axis, and are cut to this time as their tables are.
    #[arg(long = "from", value_name = "TIME", value_parser = parse_time_ns, allow_hyphen_values = true)]
    pub from_ns: Option<i64>,
    /// End of the time axis
    #[arg(long = "to", value_name = "TIME", value_parser = parse_time_ns, allow_hyphen_values = true)]
    pub to_ns: Option<i64>,
    /// Lower end of the y axis, such as 0, 5ms, 90% or 100/s
    ///
    /// A bare number is in the unit of the axis. If panels have different units, the unit selects among them.
    #[arg(long, value_name = "NUMBER", value_parser = parse_y_limit, allow_hyphen_values = true)]
    pub y_min: Option<Quantity>,
    /// Upper end of the y axis; data outside the axis is marked
    #[arg(long, value_name = "NUMBER", value_parser = parse_y_limit, allow_hyphen_values = true)]
    pub y_max: Option<Quantity>,
    /// Draw a labelled line at a latency or throughput, such as 50ms or 100/s
    ///
    /// To name it, write SLO=50ms. May be repeated.
    #[arg(long = "limit", value_name = "VALUE")]
    pub limits: Vec<Limit>,
    /// Scale of the x axis
    #[arg(long, value_enum, value_name = "SCALE")]
    pub xscale: Option<AxisScale>,
    /// Scale of all y axes
    #[arg(long, value_enum, value_name = "SCALE")]
    pub yscale: Option<AxisScale>,
    /// Label of the x axis; repeat it if the plot has different ones
    #[arg(long = "xlabel", value_name = "TEXT")]
    pub xlabels: Vec<String>,
    /// Label of the y axis; repeat it if the plot has different ones
    #[arg(long = "ylabel", value_name = "TEXT")]
    pub ylabels: Vec<String>,
    /// Rename a legend entry, panel or axis (repeatable)
    ///
    /// OLD is its text, or the label of its runs. Write an equals sign in OLD as \=. An empty NEW removes the text.
    #[arg(long = "rename", value_name = "OLD=NEW")]
    pub renames: Vec<Rename>,
    /// Print notes and warnings for a caption, instead of drawing them
    ///
    /// The caption goes to standard error.
    #[arg(long)]
    pub no_notes: bool,
    /// Replace the heading; an empty text removes it
    #[arg(long, value_name = "TEXT")]
    pub title: Option<String>,
    /// Lay the plot out for a width, such as 85mm, 7in or 1200px
    ///
    /// With mm, cm or in, a PNG has 300 dpi.
    #[arg(long)]
    pub width: Option<Width>,
    /// Whether only the tables are wanted, so that the size of the picture does not matter.
    #[arg(skip)]
    pub is_data_only: bool,
}

/// Parses seconds, or a duration with units. Either may be negative.
pub fn parse_time_ns(text: &str) -> Result<i64, String> {
    /// Sums of such times do not overflow.
    const TIME_MAX_S: f64 = 1e9;
    match units::parse_in(text, Unit::SECOND) {
        Ok(time_s) if time_s.abs() <= TIME_MAX_S => Ok((time_s * 1e9).round() as i64),
        // These options have always taken Go's durations, whose units may come in any order.
        _ => {
            let (sign, time) = text.strip_prefix('-').map_or((1, text), |time| (-1, time));
            Ok(sign * telemetry::time::parse_duration(time).ok_or("expected a time such as 12.5, 800ms or 1m30s")?)
        }
    }
}

/// Parses an end of a y axis.
pub fn parse_y_limit(text: &str) -> Result<Quantity, String> {
    match text.parse::<Quantity>() {
        Ok(limit) if limit.is_zero() || (1e-3..=1e9).contains(&limit.number()) => Ok(limit),
        _ => Err("expected 0, or a number from 0.001 to 1e9, such as 150, 2s, 90% or 100/s".to_owned()),
    }
}

impl PlotOptions {
    /// Moves the range to the grouping if the kind has no time axis.
    pub(super) fn with_window(&self) -> Self {
        if !matches!(self.kind, Some(PlotKind::Cdf | PlotKind::Delta)) {
            return self.clone();
        }
        let grouping = Grouping { window: self.range(), ..self.grouping.clone() };
        Self { grouping, from_ns: None, to_ns: None, ..self.clone() }
    }

    pub(super) fn range(&self) -> TimeRange {
        TimeRange { from_ns: self.from_ns, to_ns: self.to_ns }
    }

    /// A logarithmic axis of percentiles counts nines.
    pub(super) fn cdf_scale(&self) -> Scale {
        if self.yscale == Some(AxisScale::Linear) { Scale::Linear } else { self.scale.unwrap_or_default() }
    }

    /// Returns the unit of a bare number in `--limit`, unless the plot may show both latency and throughput.
    pub(super) fn limit_unit(&self) -> Option<Unit> {
        let metrics = find_metrics(&self.metrics, &STRENGTH_METRICS).unwrap_or_default();
        match self.kind? {
            PlotKind::Throughput => Some(Unit::PER_SECOND),
            PlotKind::Overview | PlotKind::Settings if !metrics.is_empty() => shared(
                metrics.iter().map(|metric| if metric.is_latency() { Unit::MILLISECOND } else { Unit::PER_SECOND }),
            ),
            PlotKind::Overview | PlotKind::Settings | PlotKind::Members => None,
            _ => Some(Unit::MILLISECOND),
        }
    }

    /// Returns the option of a limit that has no unit.
    pub(super) fn find_bare_limit(&self) -> Option<OptionName> {
        let mut limits = [(OptionName::YMin, self.y_min), (OptionName::YMax, self.y_max)].into_iter();
        limits.find(|(_, limit)| limit.is_some_and(Quantity::is_bare)).map(|(option, _)| option)
    }

    /// Refuses limits without a unit, for a plot whose panels differ in theirs. `selector` says how to choose among them.
    pub(super) fn require_units(&self, selector: impl Into<Message>) -> Result<()> {
        let Some(option) = self.find_bare_limit() else { return Ok(()) };
        Err(Error::usage(
            option + " is ambiguous, because the panels have different units\nhint: select one with " + selector,
        ))
    }

    /// Returns the chosen metrics in the order of `known`, or else the default ones.
    pub(super) fn choose_metrics(
        &self,
        known: &[findings::Quantity],
        default: &[findings::Quantity],
    ) -> Result<Vec<findings::Quantity>> {
        let chosen = if self.metrics.is_empty() { default.to_vec() } else { find_metrics(&self.metrics, known)? };
        let metrics: Vec<_> = known.iter().copied().filter(|metric| chosen.contains(metric)).collect();
        if metrics.len() > 1 && !metrics.iter().all(|metric| metric.is_latency()) {
            self.require_units(OptionName::Metric + ", such as ops_per_s, or with the unit of its axis")?;
        }
        Ok(metrics)
    }

    fn check_y_limits(&self) -> Result<()> {
        if let Some(max) = self.y_max {
            let min = self.y_min.filter(|min| min.is_bare() && max.is_bare()).map_or(0.0, Quantity::number);
            if max.number() - min < 1e-4 {
                return Err(Error::usage(
                    OptionName::YMax + " must be above " + OptionName::YMin + " and above 0\nhint: raise it",
                ));
            }
        }
        match self.kind.unwrap_or_default() {
            PlotKind::Settings if !self.metrics.is_empty() => Ok(()),
            PlotKind::Members | PlotKind::Settings => self.require_units("a unit, as in 100ms or 500/s"),
            PlotKind::AppSeverity | PlotKind::Timeouts => self.require_units("a unit, as in 50% or 5s"),
            PlotKind::Recovery => self.require_units("a unit, as in 150%"),
            _ => Ok(()),
        }
    }

    /// Refuses scales and limits for an axis that has names instead of numbers.
    fn check_named_axes(&self) -> Result<()> {
        let kind = self.kind.unwrap_or_default();
        let has_rows = matches!(kind, PlotKind::Delta | PlotKind::Placement);
        let has_columns = matches!(kind, PlotKind::Phases | PlotKind::Placement);
        for (is_refused, option, reason) in [
            (has_columns && self.xscale.is_some(), OptionName::XScale, "the x axis has names"),
            (has_rows && self.yscale.is_some(), OptionName::YScale, "the y axis lists experiments"),
            (has_rows && self.y_min.is_some(), OptionName::YMin, "the y axis lists experiments"),
            (has_rows && self.y_max.is_some(), OptionName::YMax, "the y axis lists experiments"),
        ] {
            if is_refused {
                return Err(Error::usage(option + format!(" cannot be used, because {reason}\nhint: remove it")));
            }
        }
        Ok(())
    }

    /// Refuses options that the kind would ignore, and impossible times.
    pub(super) fn check(&self) -> Result<()> {
        use PlotKind::{
            App, Cdf, Delta, Histogram, Latency, Members, Overview, Recovery, Requests, Settings, Severity, Throughput,
        };
        const RANGE_MIN_NS: i64 = 1_000_000;

        let kind = self.kind.unwrap_or_default();
        let over_time = [Requests, Histogram, Throughput, Latency, Members, Recovery, App, Cdf, Delta];
        let restricted: [(bool, OptionName, &[PlotKind]); 5] = [
            (!self.metrics.is_empty(), OptionName::Metric, &[Overview, Settings, Severity, Delta, Latency, Members]),
            (self.scale.is_some(), OptionName::Scale, &[Cdf]),
            (self.app, OptionName::App, &[Requests, Histogram]),
            (self.from_ns.is_some(), OptionName::From, &over_time),
            (self.to_ns.is_some(), OptionName::To, &over_time),
        ];
        if let Some(&(_, option, kinds)) =
            restricted.iter().find(|(is_given, _, kinds)| *is_given && !kinds.contains(&kind))
        {
            let kinds = Vec::from_iter(kinds.iter().map(PlotKind::to_string)).join(", ");
            let problem = option + " only applies to " + OptionName::Kind + format!(" {kinds}, not {kind}");
            return Err(Error::usage(problem + "\nhint: change the kind, or remove " + option));
        }
        if self.from_ns.is_some_and(i64::is_negative) && kind != Recovery {
            return Err(Error::usage(
                OptionName::From + " is in the warm-up, which is not plotted\nhint: use 0 or more",
            ));
        }
        let start_ns = if kind == Recovery { i64::MIN / 2 } else { 0 };
        if self.to_ns.is_some_and(|to_ns| to_ns - self.from_ns.unwrap_or(start_ns) < RANGE_MIN_NS) {
            let problem = OptionName::To + " must be at least 1 ms after " + OptionName::From;
            return Err(Error::usage(problem + "\nhint: both are positions on the time axis, such as 5 and 12"));
        }
        if self.scale.is_some() && self.yscale.is_some() {
            return Err(Error::usage(
                OptionName::Scale + " and " + OptionName::YScale + " set the same axis\nhint: remove one",
            ));
        }
        self.check_lengths()?;
        self.check_named_axes()?;
        self.check_y_limits()
    }

    fn check_lengths(&self) -> Result<()> {
        let names: Vec<String> = self.renames.iter().map(|rename| rename.new.clone()).collect();
        for (option, texts, chars_max) in [
            (OptionName::Title, self.title.as_slice(), 300),
            (OptionName::XLabel, &self.xlabels, 100),
            (OptionName::YLabel, &self.ylabels, 100),
            (OptionName::Rename, &names, 100),
        ] {
            if texts.iter().any(|text| text.chars().count() > chars_max) {
                return Err(Error::usage(option + format!(" has over {chars_max} characters\nhint: shorten it")));
            }
        }
        Ok(())
    }
}
