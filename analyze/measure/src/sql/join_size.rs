//! Stops a join whose result would not fit into memory. A failed allocation would abort the process, which may be a notebook.

use std::fs;
use std::sync::{Mutex, PoisonError};

use polars::prelude::*;
use polars_plan::dsl::{JoinOptionsIR, JoinTypeOptionsIR};
use polars_plan::plans::{ArenaLpIter, FunctionIR, IR};
use sysinfo::{MemoryRefreshKind, RefreshKind, System};

/// Runs a plan. The checks are inserted after optimisation, so that they see only the rows and columns that are really joined.
pub(super) fn collect(frame: LazyFrame) -> PolarsResult<DataFrame> {
    frame._collect_post_opt(|root, steps, expressions, _| {
        for node in PlHashSet::from_iter(steps.iter(root).map(|(node, _)| node)) {
            let mut step = steps.get(node).clone();
            let IR::Join { input_left, input_right, left_on, right_on, options, .. } = &mut step else { continue };
            if options.args.slice.is_some() || matches!(options.args.how, JoinType::Semi | JoinType::Anti) {
                continue;
            }
            let keys = [left_on, right_on].map(|keys| keys.iter().map(|key| key.to_expr(expressions)).collect());
            let filter = match &options.options {
                Some(JoinTypeOptionsIR::CrossAndFilter { predicate }) => Some(predicate.to_expr(expressions)),
                _ => None,
            };
            let join = Arc::new(Join { keys, filter, options: options.clone(), first_input: Mutex::default() });
            for (input, is_left) in [(input_left, true), (input_right, false)] {
                let join = Arc::clone(&join);
                let function = FunctionIR::Opaque {
                    function: Arc::new(move |rows: DataFrame| join.receive(&rows, is_left).map(|()| rows)),
                    schema: None,
                    predicate_pd: false,
                    projection_pd: false,
                    streamable: false,
                    fmt_str: "check the size of a join".into(),
                };
                *input = steps.add(IR::MapFunction { input: *input, function });
            }
            steps.replace(node, step);
        }
        Ok(())
    })
}

struct Join {
    keys: [Vec<Expr>; 2],
    filter: Option<Expr>,
    options: Arc<JoinOptionsIR>,
    /// Waits for the other one.
    first_input: Mutex<Option<DataFrame>>,
}

impl Join {
    fn receive(&self, rows: &DataFrame, is_left: bool) -> PolarsResult<()> {
        let mut first_input = self.first_input.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(other) = first_input.take() else {
            *first_input = Some(rows.clone());
            return Ok(());
        };
        let inputs = if is_left { [rows, &other] } else { [&other, rows] };
        // A row has two indices, and a view for each text. Later steps need as much again.
        let cells = inputs
            .iter()
            .flat_map(|input| input.columns())
            .map(|column| if column.dtype().is_string() { 16.0 } else { 8.0 });
        let row_bytes = 2.0 * (8.0 + cells.sum::<f64>());
        let pairs = rows.height() as f64 * other.height() as f64;
        let memory = memory_bytes() as f64;
        if pairs * row_bytes > memory {
            let count = pairs * self.matching_share(inputs)?;
            polars_ensure!(
                count * row_bytes <= memory,
                SQLInterface: "a join would produce about {:.0} million rows and need {:.0} GB, but the memory limit is \
                    {:.0} GB\nhint: join on more keys, such as run and second, or filter or group the tables first",
                count / 1e6, count * row_bytes / 1e9, memory / 1e9
            );
        }
        Ok(())
    }

    /// Estimates the share of all pairs of rows that match, from a random sample of pairs.
    fn matching_share(&self, inputs: [&DataFrame; 2]) -> PolarsResult<f64> {
        // Equal keys are counted without forming the pairs, so their sample can be larger.
        let is_equality = self.options.options.is_none() && !self.keys[0].is_empty();
        let size = if is_equality { 100_000 } else { 1_000 };
        let mut random = stats::bootstrap::Random::new(1);
        let mut samples = Vec::new();
        for (side, (input, keys)) in inputs.iter().zip(&self.keys).enumerate() {
            let rows = (0..size).map(|_| random.below(input.height() as u64) as IdxSize).collect();
            let named: Vec<Expr> =
                keys.iter().enumerate().map(|(index, key)| key.clone().alias(key_name(side, index))).collect();
            samples.push(input.take(&IdxCa::from_vec(PlSmallStr::EMPTY, rows))?.lazy().with_columns(named));
        }
        let [left, right] = [0, 1].map(|side| samples[side].clone());
        let [left_keys, right_keys]: [Vec<Expr>; 2] =
            [0, 1].map(|side| (0..self.keys[side].len()).map(|index| col(key_name(side, index))).collect());
        let matches = if is_equality {
            let counts = right.group_by(&right_keys).agg([len().cast(DataType::Float64).alias("__matches")]);
            left.join(counts, left_keys, right_keys, JoinType::Inner.into()).select([col("__matches").sum()])
        } else {
            let mut filter = self.filter.clone();
            if let Some(JoinTypeOptionsIR::IEJoin(operators)) = &self.options.options {
                let operators = [operators.operator1].into_iter().chain(operators.operator2);
                let terms =
                    left_keys.into_iter().zip(right_keys).zip(operators).map(
                        |((left, right), operator)| match operator {
                            InequalityOperator::Lt => left.lt(right),
                            InequalityOperator::LtEq => left.lt_eq(right),
                            InequalityOperator::Gt => left.gt(right),
                            InequalityOperator::GtEq => left.gt_eq(right),
                        },
                    );
                filter = terms.reduce(Expr::and);
            }
            let Some(filter) = filter else { return Ok(1.0) };
            left.cross_join(right, self.options.args.suffix.clone()).select([filter.sum()])
        };
        Ok(matches.collect()?[0].get(0)?.try_extract::<f64>()? / f64::from(size).powi(2))
    }
}

fn key_name(side: usize, index: usize) -> String {
    format!("__key{side}_{index}")
}

/// Returns the least of the machine's memory and the limits of the container and the process.
pub(super) fn memory_bytes() -> u64 {
    let system =
        System::new_with_specifics(RefreshKind::nothing().with_memory(MemoryRefreshKind::nothing().with_ram()));
    let machine = Some(system.total_memory()).filter(|bytes| *bytes > 0);
    let container = fs::read_to_string("/sys/fs/cgroup/memory.max").ok().and_then(|limit| limit.trim().parse().ok());
    [machine, container, address_space_limit()].into_iter().flatten().min().unwrap_or(u64::MAX)
}

#[cfg(unix)]
fn address_space_limit() -> Option<u64> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the pointer is valid.
    (unsafe { libc::getrlimit(libc::RLIMIT_AS, &mut limit) } == 0).then_some(limit.rlim_cur)
}

#[cfg(not(unix))]
fn address_space_limit() -> Option<u64> {
    None
}
