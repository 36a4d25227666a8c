//! The recorded tables as SQL sees them: the columns of their files, and columns that are derived from these.

use std::iter;

use analyze_read::load::{Kinds, Run, RunInfo};
use analyze_read::{Error, Result, interruption};
use findings::app::row_phase;
use findings::cluster::leader_periods::Leadership;
use findings::members::slow_members;
use polars::prelude::*;
use run_folder::operation::Outcome;
use run_folder::phases::{Phase, counts_for_throughput};
use run_folder::{app, fault, operation, sample};

use super::factors::{FACTORS, Factor};
use super::response_due::LowerBounds;
use crate::per_run::{NS_PER_S, divide_exactly, integers, seconds};
use crate::table_row::{Documented, documented};

/// The derived columns of `operations`.
pub const OPERATIONS: &[Documented] = documented! {
    "run", "text", "not in the file: name of the run folder";
    "label", "text", "not in the file: the run's label";
    "phase", "text",
        "not in the file: warm_up, before, during, after or edge, as in the summary. Runs without a fault use \"all\"";
    "second", "s",
        "not in the file: second in which the operation finished, counted from the end of the warm-up; null if it \
         finished in the warm-up or after the workload";
    "response_ms", "ms",
        "not in the file: response time (from scheduled start to end) for any outcome; a request that failed immediately \
         has a short one";
    "service_ms", "ms", "not in the file: service time (from sending the request to its end); null for unsent operations";
    "member_name", "text", "not in the file: name of the member that the request was sent to (endpoint); null if unknown";
    "role", "text",
        "not in the file: the member's role when the operation was scheduled, such as \"slow leader\" or \"healthy \
         follower\". \"slow\" means that a fault hit the member at some point in the run";
    "response_due_ms", "ms",
        "not in the file: response time, with the deadline for a request that was not acknowledged, or the slowest \
         response of its kind and phase if that took over 5 % longer. Its quantiles are the response_due percentiles";
    "since_fault_s", "s",
        "not in the file: time from the fault's measured start to the scheduled start; null without a fault";
    "intended_time", "UTC",
        "not in the file: intended_ns by the recording machine's clock; null if unknown; only if it is named";
};

/// The derived columns of `samples`.
pub const SAMPLES: &[Documented] = documented! {
    "run", "text", "not in the file: name of the run folder";
    "phase", "text",
        "not in the file: phase of the run when the sample was taken, such as before, during or after the fault";
    "second", "s", "not in the file: time_ns rounded down to seconds";
    "member_name", "text", "not in the file: name of the member";
    "since_fault_s", "s", "not in the file: time from the fault's measured start to the sample; null without a fault";
};

/// The derived columns of `faults`.
pub const FAULTS: &[Documented] = documented! {
    "run", "text", "not in the file: name of the run folder";
    "label", "text", "not in the file: the run's label";
    "member_name", "text", "not in the file: name of the affected member (target)";
};

/// The derived columns of `app`.
pub const APP: &[Documented] = documented! {
    "run", "text", "not in the file: name of the run folder";
    "label", "text", "not in the file: the run's label";
    "phase", "text",
        "not in the file: phase of the run: before, during or after the fault; \"all\" in a run without a fault; \
         \"warm_up\" for requests in the warm-up";
    "response_ms", "ms",
        "not in the file: response time (from scheduled start to end) for any outcome; 0 for rows that are not requests";
};

/// The derived column that a table has only on request.
pub const INTENDED_TIME: &str = "intended_time";

/// The first and the last sample of the leader also stand for this much time outside of them.
const SAMPLE_REACH_NS: u64 = 1_000_000_000;

/// A table that each run has a file of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recorded {
    /// The requests.
    Operations,
    /// The members' metrics.
    Samples,
    /// The injected faults.
    Faults,
    /// Has no rows in a run without an application.
    App,
}

impl Recorded {
    pub(super) const ALL: [Self; 4] = [Self::Operations, Self::Samples, Self::Faults, Self::App];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Operations => "operations",
            Self::Samples => "samples",
            Self::Faults => "faults",
            Self::App => "app",
        }
    }

    fn file_schema(self) -> arrow_schema::SchemaRef {
        match self {
            Self::Operations => operation::schema(),
            Self::Samples => sample::schema(),
            Self::Faults => fault::schema(),
            Self::App => app::schema(),
        }
    }

    /// Returns the columns. All integers have 64 bits, because sums in polars wrap around in the type of their column.
    pub(super) fn schema(self) -> Schema {
        let file_schema = self.file_schema();
        let recorded = file_schema.fields().iter().map(|field| {
            let dtype = match field.data_type() {
                arrow_schema::DataType::Boolean => DataType::Boolean,
                other if other.is_integer() => DataType::Int64,
                other if other.is_floating() => DataType::Float64,
                _ => DataType::String,
            };
            Field::new(field.name().into(), dtype)
        });
        let derived = self.derived_columns().iter().map(|column| {
            let dtype = match column.unit {
                "s" if column.name == "second" => DataType::Int64,
                "s" | "ms" => DataType::Float64,
                "UTC" => clock_dtype(),
                _ => DataType::String,
            };
            Field::new(column.name.into(), dtype)
        });
        recorded.chain(derived).collect()
    }

    /// Returns the columns that the table has unless others are requested: its own, and then these factors.
    pub fn default_columns(self, factors: &[&Factor]) -> Vec<String> {
        let mut columns: PlIndexSet<String> = self.schema().iter_names().map(ToString::to_string).collect();
        columns.shift_remove(INTENDED_TIME);
        if self == Self::Operations {
            // Its percentiles would be too low, because a request can fail quickly.
            columns.shift_remove("response_ms");
        }
        columns.extend(factors.iter().map(|factor| factor.name.to_owned()));
        columns.into_iter().collect()
    }

    /// Refuses a name that is neither a column of the table nor a factor.
    pub fn check_columns(self, names: &[String]) -> Result<()> {
        let schema = self.schema();
        let own: Vec<&str> = schema.iter_names().map(PlSmallStr::as_str).collect();
        let known: Vec<&str> = own.iter().copied().chain(FACTORS.iter().map(|factor| factor.name)).collect();
        let Some(unknown) = names.iter().find(|name| !known.contains(&name.as_str())) else { return Ok(()) };
        let hint = match cli_help::suggest(unknown, &known) {
            Some(meant) => format!("use '{meant}'"),
            None => format!("the columns are {}, and any column of factors()", own.join(", ")),
        };
        Err(Error::usage(format!("unknown column '{unknown}'\nhint: {hint}")))
    }

    fn derived_columns(self) -> &'static [Documented] {
        match self {
            Self::Operations => OPERATIONS,
            Self::Samples => SAMPLES,
            Self::Faults => FAULTS,
            Self::App => APP,
        }
    }

    /// The column with the index of a row's member or, in an application's rows, of its copy.
    fn member_index(self) -> &'static str {
        match self {
            Self::Operations => "endpoint",
            Self::Samples => "member",
            Self::Faults => "target",
            Self::App => "copy",
        }
    }

    /// Returns the columns of the file that these columns are, or are derived from.
    pub(super) fn file_columns<'a>(self, columns: &[&'a str]) -> Vec<&'a str> {
        let file_schema = self.file_schema();
        let mut needed = Vec::new();
        for &column in columns {
            match column {
                _ if file_schema.index_of(column).is_ok() => needed.push(column),
                "member_name" => needed.push(self.member_index()),
                "phase" | "second" | "since_fault_s" if self == Self::Samples => needed.push("time_ns"),
                "phase" if self == Self::App => needed.extend(["kind", "intended_ns", "end_ns"]),
                "phase" => needed.extend(["intended_ns", "end_ns", "outcome"]),
                "second" | "response_ms" => needed.extend(["intended_ns", "end_ns"]),
                "response_due_ms" => needed.extend(LowerBounds::COLUMNS_NEEDED),
                "since_fault_s" | INTENDED_TIME => needed.push("intended_ns"),
                "service_ms" => needed.extend(["start_ns", "end_ns"]),
                "role" => needed.extend(["endpoint", "intended_ns"]),
                _ => {}
            }
        }
        needed.sort_unstable();
        needed.dedup();
        needed
    }

    /// Reads `columns` of a run's table, which may include factors, in one or more parts.
    pub fn read<'a>(
        self,
        run: &'a Run,
        info: &'a RunInfo,
        kinds: Kinds,
        columns: &'a [&'a str],
    ) -> Result<impl Iterator<Item = Result<DataFrame>>> {
        let needs_roles = self == Self::Operations && columns.contains(&"role");
        let leadership = if needs_roles { run.cluster(&info.phases)?.leadership } else { Leadership::default() };
        let bounds = LowerBounds::default();
        let own = self.own_columns(columns);
        let file_columns = self.file_columns(&own);
        let parts: Box<dyn Iterator<Item = Result<DataFrame>>> = match self {
            Self::Operations => Box::new(run.operation_parts(&file_columns, kinds)?),
            Self::Samples => Box::new(iter::once(run.samples(&file_columns))),
            Self::Faults => Box::new(iter::once(run.faults())),
            Self::App => Box::new(iter::once(run.app_frame(&file_columns))),
        };
        Ok(parts.map(move |part| {
            interruption::check()?;
            let deriver = Deriver { table: self, info, run, leadership: &leadership, bounds: &bounds };
            Ok(self.with_factors(deriver.frame(part?, &own)?, run, columns)?)
        }))
    }

    /// Returns the `columns` that are not factors, but at least one, which gives the number of rows.
    pub(super) fn own_columns<'a>(self, columns: &[&'a str]) -> Vec<&'a str> {
        let own: Vec<&str> = columns.iter().copied().filter(|name| self.factor(name).is_none()).collect();
        if own.is_empty() { vec![self.member_index()] } else { own }
    }

    /// Completes [`Self::own_columns`] to `columns`. This comes last, because concatenating rows would write out a
    /// factor's value for each of them.
    pub(super) fn with_factors(self, rows: DataFrame, run: &Run, columns: &[&str]) -> PolarsResult<DataFrame> {
        let factors = columns.iter().filter_map(|name| self.factor(name));
        let factors: Vec<Column> = factors.map(|factor| factor.column(run, rows.height())).collect();
        rows.hstack(&factors)?.select(columns.iter().copied())
    }

    /// Returns the factor with this name, unless the file has such a column.
    pub(super) fn factor(self, name: &str) -> Option<&'static Factor> {
        Factor::find(name).filter(|_| self.file_schema().index_of(name).is_err())
    }
}

/// Derives columns from the rows of one run's file.
pub(super) struct Deriver<'a> {
    pub(super) table: Recorded,
    pub(super) run: &'a Run,
    pub(super) info: &'a RunInfo,
    pub(super) leadership: &'a Leadership,
    pub(super) bounds: &'a LowerBounds,
}

impl Deriver<'_> {
    pub(super) fn frame(&self, mut rows: DataFrame, columns: &[&str]) -> Result<DataFrame> {
        rows.rechunk_mut();
        let columns = columns.iter().map(|&name| {
            let column = match name {
                "response_due_ms" => self.bounds.response_due_ms(&rows, self.run, self.info)?,
                _ => self.column(&rows, name)?,
            };
            Ok(column.with_name(name.into()))
        });
        Ok(DataFrame::new(rows.height(), columns.collect::<Result<_>>()?)?)
    }

    fn column(&self, rows: &DataFrame, name: &str) -> PolarsResult<Column> {
        // The older scripts did not record these; their imported files have placeholders.
        if self.table == Recorded::Operations
            && ["worker", "endpoint", "key", "value_bytes"].contains(&name)
            && !self.run.listed.manifest.knows(&format!("operations.{name}"))
        {
            return Ok(Column::full_null(name.into(), rows.height(), &DataType::Int64));
        }
        if let Ok(column) = rows.column(name) {
            return if column.dtype().is_integer() { column.cast(&DataType::Int64) } else { Ok(column.clone()) };
        }
        let phases = &self.info.phases;
        let phase_names = Phase::ALL.map(Phase::as_str);
        match (self.table, name) {
            (Recorded::Samples, "phase") => {
                let times_ns = integers(rows, "time_ns")?.into_no_null_iter();
                texts(&phase_names, times_ns.map(|time_ns| phases.of(time_ns) as IdxSize).collect_ca(name.into()))
            }
            (Recorded::Samples, "second") => {
                Ok(integers(rows, "time_ns")?.apply_values(|time_ns| time_ns.div_euclid(NS_PER_S)).into_column())
            }
            (Recorded::App, "phase") => texts(&phase_names, self.app_phases(rows)?),
            (_, "phase") => {
                let succeeded = rows.column("outcome")?.str()?.equal(Outcome::Ok.as_str());
                let operations = due_and_end(rows)?.zip(succeeded.downcast_as_array().values());
                let indices = operations
                    .map(|((due_ns, end_ns), is_ok)| phases.operation_phase(due_ns, end_ns, is_ok) as IdxSize);
                texts(&phase_names, IdxCa::from_vec(name.into(), indices.collect()))
            }
            (_, "second") => {
                let seconds = due_and_end(rows)?
                    .map(|(_, end_ns)| counts_for_throughput(end_ns, phases.end_ns()).then_some(end_ns / NS_PER_S));
                Ok(seconds.collect::<Int64Chunked>().into_column())
            }
            (_, "response_ms") => divide_exactly(&(rows.column("end_ns")? - rows.column("intended_ns")?)?, 1e6),
            (_, "service_ms") => divide_exactly(&(rows.column("end_ns")? - rows.column("start_ns")?)?, 1e6),
            (Recorded::Samples, "since_fault_s") => Ok(self.since_fault_s(integers(rows, "time_ns")?)),
            (_, "since_fault_s") => Ok(self.since_fault_s(integers(rows, "intended_ns")?)),
            (_, INTENDED_TIME) => self.clock_times(integers(rows, "intended_ns")?),
            (_, "member_name") => texts(&self.info.members, self.members(rows)?),
            (_, "role") => self.roles(rows),
            _ => polars_bail!(ColumnNotFound: "{name}"),
        }
    }

    fn since_fault_s(&self, times_ns: &Int64Chunked) -> Column {
        let Some(window) = self.info.phases.window() else {
            return Column::full_null(PlSmallStr::EMPTY, times_ns.len(), &DataType::Float64);
        };
        let times_s = times_ns.data_views().flatten().map(|time_ns| seconds(time_ns.saturating_sub(window.from_ns)));
        Float64Chunked::from_vec(PlSmallStr::EMPTY, times_s.collect()).into_column()
    }

    fn clock_times(&self, times_ns: &Int64Chunked) -> PolarsResult<Column> {
        let manifest = &self.run.listed.manifest;
        let origin_ns = manifest.clock.origin_unix_ns;
        if origin_ns == 0 || !manifest.knows("clock.origin_unix_ns") {
            return Ok(Column::full_null(PlSmallStr::EMPTY, times_ns.len(), &clock_dtype()));
        }
        times_ns.apply_values(|time_ns| origin_ns.saturating_add(time_ns)).into_column().cast(&clock_dtype())
    }

    fn app_phases(&self, rows: &DataFrame) -> PolarsResult<IdxCa> {
        let spec = self.run.listed.manifest.spec.workload.app.as_deref();
        let kinds = rows.column("kind")?.str()?;
        let indices = kinds.iter().zip(due_and_end(rows)?).map(|(kind, (due_ns, end_ns))| {
            Some(row_phase(spec?, &self.info.phases, kind?.parse().ok()?, due_ns..end_ns) as IdxSize)
        });
        Ok(indices.collect())
    }

    /// Returns the index of each row's member, where the manifest has that member.
    fn members(&self, rows: &DataFrame) -> PolarsResult<IdxCa> {
        let indices = rows.column(self.table.member_index())?.i8()?;
        let known = 0..self.info.members.len().min(i8::MAX as usize) as i8;
        if indices.min_max().is_some_and(|(min, max)| known.contains(&min) && known.contains(&max)) {
            return Ok(indices.cast(&IDX_DTYPE)?.idx()?.clone());
        }
        Ok(indices
            .iter()
            .map(|index| index.filter(|index| known.contains(index)).map(|index| index as IdxSize))
            .collect())
    }

    fn roles(&self, rows: &DataFrame) -> PolarsResult<Column> {
        const ROLES: [&str; 6] =
            ["healthy", "healthy leader", "healthy follower", "slow", "slow leader", "slow follower"];
        let slow_members = slow_members(&self.run.listed.manifest, &self.run.listed.faults);
        let (first_ns, last_ns) = self.leadership.known_ns().unwrap_or_default();
        let is_known = knows_slow_members(self.run);
        let members = self.members(rows)?;
        let operations = members.iter().zip(integers(rows, "intended_ns")?.into_no_null_iter());
        let indices = operations.map(|(member, due_ns)| {
            let member = member.filter(|_| is_known)? as usize;
            let sampled_ns =
                Some(due_ns.clamp(first_ns, last_ns)).filter(|time_ns| time_ns.abs_diff(due_ns) <= SAMPLE_REACH_NS);
            let position = match sampled_ns.and_then(|time_ns| self.leadership.leader_at(time_ns)) {
                None => 0,
                Some(leader) if leader == member => 1,
                Some(_) => 2,
            };
            Some(if slow_members.contains(&member) { position + 3 } else { position })
        });
        texts(&ROLES, indices.collect())
    }
}

/// If an import does not say whom its fault hit, no member is known to be healthy.
pub(crate) fn knows_slow_members(run: &Run) -> bool {
    let listed = &run.listed;
    listed.manifest.imported.is_none()
        || run.factors.fault.is_none()
        || !slow_members(&listed.manifest, &listed.faults).is_empty()
}

fn clock_dtype() -> DataType {
    DataType::Datetime(TimeUnit::Nanoseconds, Some(TimeZone::UTC))
}

fn due_and_end(rows: &DataFrame) -> PolarsResult<impl Iterator<Item = (i64, i64)>> {
    let due_ns = integers(rows, "intended_ns")?.cont_slice()?;
    let ends_ns = integers(rows, "end_ns")?.cont_slice()?;
    Ok(due_ns.iter().copied().zip(ends_ns.iter().copied()))
}

/// Looks indices up in a few texts.
fn texts(texts: &[impl AsRef<str>], indices: IdxCa) -> PolarsResult<Column> {
    let texts: Vec<&str> = texts.iter().map(AsRef::as_ref).collect();
    Column::new(PlSmallStr::EMPTY, texts).take(&indices)
}
