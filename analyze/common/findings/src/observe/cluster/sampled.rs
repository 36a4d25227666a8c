//! Reads the samples of some metrics.

use arrow_array::cast::AsArray;
use arrow_array::types::{Float64Type, Int8Type, Int64Type};
use arrow_array::{Array, RecordBatch};

/// The columns of `samples` that a [`Sampled`] comes from.
pub const SAMPLE_COLUMNS: [&str; 5] = ["time_ns", "member", "metric", "label", "value"];

/// A sampled value; rows without a time, a metric or a finite value are skipped.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sampled<'a> {
    /// In nanoseconds after time 0.
    pub time_ns: i64,
    /// The member, as an index; `None` for samples of the machine.
    pub member: Option<i8>,
    /// The metric's name.
    pub metric: &'a str,
    /// etcd's labels; empty without any.
    pub label: &'a str,
    /// Its value.
    pub value: f64,
}

impl Sampled<'_> {
    /// Returns the member if its index is below `members`.
    pub fn member_of(&self, members: usize) -> Option<usize> {
        self.member.and_then(|member| usize::try_from(member).ok()).filter(|&member| member < members)
    }
}

/// Returns the samples of these metrics. The batches have [`SAMPLE_COLUMNS`].
pub(super) fn select<'a>(batches: &'a [RecordBatch], wanted: &[&str]) -> Vec<Sampled<'a>> {
    let mut samples = Vec::new();
    for batch in batches {
        let [metrics, labels] = ["metric", "label"].map(|name| batch[name].as_string::<i32>());
        let times_ns = batch["time_ns"].as_primitive::<Int64Type>();
        let members = batch["member"].as_primitive::<Int8Type>();
        let values = batch["value"].as_primitive::<Float64Type>();
        for row in 0..batch.num_rows() {
            let metric = metrics.value(row);
            if wanted.contains(&metric) && values.is_valid(row) && values.value(row).is_finite() {
                samples.push(Sampled {
                    time_ns: times_ns.value(row),
                    member: members.is_valid(row).then(|| members.value(row)),
                    metric,
                    label: labels.value(row),
                    value: values.value(row),
                });
            }
        }
    }
    samples
}
