//! Lets polars read the recorded tables of many runs. It says which columns and how many rows it needs.

use std::any::Any;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, ThreadId};

use analyze_read::interruption::{self, Interruption};
use analyze_read::load::{self, Kinds, Run};
use analyze_read::{Error, Result};
use polars::prelude::*;

use super::recorded::Recorded;

/// The runs of a query, shared by its scans.
pub(super) struct RunSet {
    pub(super) runs: Vec<Run>,
    /// The thread that runs the query; others belong to the pool of polars.
    caller: ThreadId,
    interruption: Option<Interruption>,
    /// Errors of runs that are left out.
    errors: Mutex<Vec<Error>>,
}

impl RunSet {
    pub(super) fn new(runs: &[Run]) -> Arc<Self> {
        Arc::new(Self {
            runs: runs.to_vec(),
            caller: thread::current().id(),
            interruption: interruption::current(),
            errors: Mutex::default(),
        })
    }

    pub(super) fn take_errors(&self) -> Vec<Error> {
        std::mem::take(&mut self.errors.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Concatenates the rows that `read` returns for each of these runs, up to the limit of the scan.
    pub(super) fn concat(
        &self,
        runs: Range<usize>,
        args: &AnonymousScanArgs,
        read: impl Fn(usize) -> Result<DataFrame> + Sync,
    ) -> PolarsResult<DataFrame> {
        let rows_max = args.n_rows.unwrap_or(usize::MAX);
        // A thread of the pool must not wait for threads that need the pool.
        let is_parallel = args.n_rows.is_none() && thread::current().id() == self.caller;
        let results: Box<dyn Iterator<Item = Result<DataFrame>>> = if is_parallel {
            Box::new(load::each(&runs.collect::<Vec<_>>(), |&run| read(run)).into_iter())
        } else {
            Box::new(runs.map(|run| interruption::under(self.interruption.clone(), || read(run))))
        };
        let mut rows = DataFrame::empty_with_schema(&projected_schema(args)?);
        for result in results {
            match result {
                // Appending to an empty frame would write out the factors of a single run.
                Ok(frame) if rows.height() == 0 => rows = frame,
                Ok(frame) => rows.vstack_mut_owned(frame).map(drop)?,
                Err(Error::Table(error)) => return Err(error),
                Err(Error::Interrupted) => polars_bail!(ComputeError: "interrupted"),
                Err(error) => self.errors.lock().unwrap_or_else(PoisonError::into_inner).push(error),
            }
            if rows.height() >= rows_max {
                return Ok(rows.head(args.n_rows));
            }
        }
        Ok(rows)
    }
}

/// Returns the columns that polars needs from a scan.
pub(super) fn projected_schema(args: &AnonymousScanArgs) -> PolarsResult<Schema> {
    match &args.with_columns {
        Some(columns) => args.schema.try_project(columns.iter()),
        None => Ok(args.schema.as_ref().clone()),
    }
}

pub(super) fn lazy_frame(scan: impl AnonymousScan + 'static, schema: SchemaRef) -> PolarsResult<LazyFrame> {
    LazyFrame::anonymous_scan(Arc::new(scan), ScanArgsAnonymous { schema: Some(schema), ..Default::default() })
}

/// Returns the `rows` for which a condition on `inputs` holds. It uses one thread, because runs are read in parallel.
pub(crate) fn filter_rows(rows: &DataFrame, inputs: &DataFrame, condition: Expr) -> PolarsResult<DataFrame> {
    let mask = inputs.clone().lazy().select([condition]).collect()?;
    rows.filter_seq(mask[0].bool()?)
}

/// Reads a recorded table of some runs of a set.
#[derive(Clone)]
pub(super) struct TableScan {
    pub(super) table: Recorded,
    /// The columns that the query sees.
    pub(super) schema: SchemaRef,
    pub(super) set: Arc<RunSet>,
    pub(super) runs: Range<usize>,
    /// A row-wise condition, applied to each part as it is read.
    pub(super) filter: Option<Expr>,
}

impl TableScan {
    /// Reads all rows of all runs.
    pub(super) fn new(table: Recorded, schema: Schema, set: &Arc<RunSet>) -> Self {
        Self { table, schema: Arc::new(schema), set: Arc::clone(set), runs: 0..set.runs.len(), filter: None }
    }

    pub(super) fn lazy(self) -> PolarsResult<LazyFrame> {
        let schema = Arc::clone(&self.schema);
        lazy_frame(self, schema)
    }

    /// Reads `columns` of a run, and stops early once there are `rows_max` rows.
    fn read(&self, run: &Run, columns: &[&str], rows_max: usize) -> Result<DataFrame> {
        let own = self.table.own_columns(columns);
        let filtered: Vec<PlSmallStr> =
            self.filter.iter().flat_map(|filter| filter.clone().meta().root_names()).collect();
        let needed: BTreeSet<&str> = filtered.iter().map(PlSmallStr::as_str).chain(own.iter().copied()).collect();
        let needed = Vec::from_iter(needed);
        let info = run.info()?;
        let mut rows = DataFrame::empty();
        for part in self.table.read(run, &info, Kinds::All, &needed)? {
            let part = part?;
            let mut kept = part.select(own.iter().copied())?;
            if let Some(filter) = &self.filter {
                kept = filter_rows(&kept, &part, filter.clone())?;
            }
            rows.vstack_mut_owned(kept)?;
            if rows.height() >= rows_max {
                break;
            }
        }
        Ok(self.table.with_factors(rows, run, columns)?)
    }
}

impl AnonymousScan for TableScan {
    fn as_any(&self) -> &dyn Any {
        self
    }

    fn allows_projection_pushdown(&self) -> bool {
        true
    }

    fn scan(&self, args: AnonymousScanArgs) -> PolarsResult<DataFrame> {
        let schema = projected_schema(&args)?;
        let columns: Vec<&str> = schema.iter_names().map(PlSmallStr::as_str).collect();
        let rows_max = args.n_rows.unwrap_or(usize::MAX);
        self.set.concat(self.runs.clone(), &args, |run| self.read(&self.set.runs[run], &columns, rows_max))
    }
}
