//! Plans a benchmark: an ordinary run for each kind of operation, because in a mix they would wait for each other.

use recorder_cluster::etcd::quota;
use recorder_engine::workload::initial_keys::KEY_BYTES_MAX;
use recorder_engine::workload::operation_generator::key_digits_min;
use recorder_system::error::{OptionError, Result};
use run_folder::Label;
use run_folder::spec::{
    Attachment, ClientPlace, ClusterSpec, KeyDistribution, Mix, Pacing, PendingDefaults, RunSpec, WatchKind,
    WorkloadSpec,
};
use run_folder::units::TIME_MS_MAX;

use super::parts::{self, CONNECTIONS_MAX, in_range};
use super::{check_operations, check_rate, drawn_seed, value_size};
use crate::cli::bench::BenchCommand;
use crate::cli::values::Nodes;

/// Key prefix of all benchmarks, and of nothing else, so that the next one removes the keys of one that was killed. Leases
/// would do that too, but are extra work for the measured cluster.
pub(crate) const KEY_PREFIX: &str = "laggard/bench/";
/// Default number of operations of each kind.
const DEFAULT_OPERATIONS: u64 = 1000;
/// Number of keys of a benchmark with a time limit.
const TIMED_KEYS: u32 = 1000;
/// Maximum number of keys; more operations reuse them.
const KEYS_MAX: u32 = 1_000_000;
/// The subcommand that the manifests of a benchmark name.
pub(crate) const COMMAND: &str = "bench";
/// The same as for `recorder run`.
const KEEPALIVE_MS: Option<u64> = Some(10_000);
/// Number of kinds that write.
const WRITING_KINDS: u64 = 2;

/// A kind of operation that a benchmark measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BenchKind {
    /// Unconditional writes.
    Put,
    /// Linearizable reads.
    Get,
    /// Compare-and-swap.
    Transaction,
}

impl BenchKind {
    /// In the order in which they are measured: each uses the keys that the previous one has written.
    pub(crate) const ALL: [Self; 3] = [Self::Put, Self::Get, Self::Transaction];

    /// Returns its name in results.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Put => "put",
            Self::Get => "get",
            Self::Transaction => "transaction",
        }
    }
}

/// Plans the run of each kind, in the order of [`BenchKind::ALL`]. The cluster is chosen later.
pub(crate) fn bench(typed: &BenchCommand) -> Result<Vec<RunSpec>> {
    let length = Length::new(typed)?;
    value_size::check_range(typed.value_size.0, 1)?;
    let concurrency = parts::concurrency(typed.concurrency, length.pacing, typed.value_size.0)?;
    in_range("--connections", typed.connections, 1, CONNECTIONS_MAX)?;
    let keys = length.keys();
    let digits = key_digits_min(keys);
    let key_bytes_min = KEY_PREFIX.len() as u32 + digits;
    if typed.key_size.0 < key_bytes_min {
        let hint = format!(
            "use at least {key_bytes_min} bytes, to fit the prefix {KEY_PREFIX} and a {digits}-digit key number"
        );
        return Err(OptionError::new("--key-size", format!("{} is too small", typed.key_size.0)).hint(hint).into());
    }
    in_range("--key-size", typed.key_size.0, key_bytes_min, KEY_BYTES_MAX)?;
    // Members at endpoints are checked against their own quota, which may be larger.
    if typed.endpoints.is_none() {
        length.check_room(u64::from(typed.key_size.0) + u64::from(typed.value_size.0))?;
    }
    let deadline_ms = parts::deadline_ms(typed.deadline)?;
    let warm_up_ms = typed.warm_up.0;
    let seed = typed.seed.unwrap_or_else(drawn_seed);
    let spec = |kind| {
        let (label, mix) = match kind {
            BenchKind::Put => ("bench_put", Mix::PUTS),
            BenchKind::Get => ("bench_get", Mix { get: 1, ..Mix::default() }),
            BenchKind::Transaction => ("bench_txn", Mix { txn: 1, ..Mix::default() }),
        };
        RunSpec {
            label: Label::new(label).expect("these labels are valid"),
            seed,
            cluster: ClusterSpec::sandbox(typed.nodes.unwrap_or(Nodes::default().0)),
            workload: WorkloadSpec {
                pacing: length.pacing,
                duration_ms: length.duration_ms,
                operations: length.operations,
                concurrency,
                defaults: PendingDefaults { concurrency: typed.concurrency.is_none(), ..PendingDefaults::default() },
                filled: mix.needs_keys(),
                mix,
                rate_per_s: if length.pacing == Pacing::Constant { typed.rate } else { None },
                load: None,
                connections: typed.connections,
                keys,
                key_distribution: KeyDistribution::Sequential,
                key_bytes: typed.key_size.0,
                key_prefix: KEY_PREFIX.to_owned(),
                value_bytes: typed.value_size.0,
                deadline_ms,
                warm_up_ms,
                attachment: Attachment::RoundRobin,
                client_at: ClientPlace::Auto,
                keepalive_ms: KEEPALIVE_MS,
                keepalive_timeout_ms: None,
                sample_interval_ms: None,
                leases: None,
                lock: None,
                watchers: 0,
                app: None,
                watch_kind: WatchKind::Etcd,
                on_timeout: None,
            },
            fault: None,
            also: Vec::new(),
        }
    };
    Ok(BenchKind::ALL.map(spec).into())
}

/// The length of each kind's run.
#[derive(Debug, Clone, Copy)]
struct Length {
    pacing: Pacing,
    operations: Option<u64>,
    duration_ms: Option<u64>,
    /// Number of operations, if it can be computed in advance.
    expected: Option<f64>,
}

impl Length {
    fn new(typed: &BenchCommand) -> Result<Self, OptionError> {
        check_operations(typed.operations)?;
        let duration_ms = typed.duration.map(|duration| duration.0);
        if duration_ms == Some(0) {
            return Err(OptionError::new("--duration", "must be greater than 0")
                .hint("set how long to benchmark each operation type, for example --duration 30s"));
        }
        let default = duration_ms.is_none().then_some(DEFAULT_OPERATIONS);
        let operations = typed.operations.or(default);
        let Some(rate) = typed.rate else {
            let expected = operations.map(|operations| operations as f64);
            return Ok(Self { pacing: Pacing::Closed, operations, duration_ms, expected });
        };
        check_rate(rate, duration_ms)?;
        match (operations, duration_ms) {
            (Some(_), Some(_)) => {
                Err(OptionError::invalid("--rate", "cannot be used with both --operations and --duration")
                    .hint("remove one of --rate, --operations and --duration"))
            }
            (_, Some(duration_ms)) => {
                let expected = Some(rate * duration_ms as f64 / 1000.0);
                Ok(Self { pacing: Pacing::Constant, operations: None, duration_ms: Some(duration_ms), expected })
            }
            (operations, None) => {
                let operations = operations.unwrap_or(DEFAULT_OPERATIONS);
                let seconds = operations as f64 / rate;
                if seconds * 1000.0 > TIME_MS_MAX as f64 {
                    return Err(OptionError::new(
                        "--operations",
                        "is too high for this --rate: the benchmark would take more than 24 hours",
                    ));
                }
                let duration_ms = Some(((seconds * 1000.0).round() as u64).max(1));
                let expected = Some(operations as f64);
                Ok(Self { pacing: Pacing::Even, operations: Some(operations), duration_ms, expected })
            }
        }
    }

    /// Returns the number of keys: one for each operation, so that concurrent operations never share one.
    fn keys(&self) -> u32 {
        match (self.operations, self.expected) {
            (Some(operations), _) => operations.min(u64::from(KEYS_MAX)) as u32,
            (None, Some(expected)) => (expected as u32).clamp(1, TIMED_KEYS),
            (None, None) => TIMED_KEYS,
        }
    }

    /// Refuses to write more than an empty cluster can store: past its quota, etcd refuses all writes, those of other
    /// users too. What the cluster holds already is checked later.
    fn check_room(&self, operation_bytes: u64) -> Result<(), OptionError> {
        // What a closed loop writes within its time is not known; the quota is watched during the run.
        let Some(expected) = self.expected else { return Ok(()) };
        let room = quota::usable(quota::DEFAULT_QUOTA_BYTES);
        let written = expected * (WRITING_KINDS * operation_bytes) as f64;
        if written <= room as f64 {
            return Ok(());
        }
        let fitting = room / (WRITING_KINDS * operation_bytes);
        let cause = format!(
            "is too high for this --value-size: the benchmark would write {:.1} GB, which does not fit safely in \
             etcd's default storage quota of {:.1} GB",
            written / 1e9,
            quota::DEFAULT_QUOTA_BYTES as f64 / 1e9
        );
        Err(OptionError::new("--operations", cause)
            .hint(format!("use --operations {fitting} or less, or lower --value-size")))
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use recorder_system::error::Error;

    use super::*;
    use crate::cli::{Cli, Command};

    fn planned(options: &str) -> Result<Vec<RunSpec>> {
        let words = ["recorder", "bench"].into_iter().chain(options.split_whitespace());
        match Cli::try_parse_from(words).map_err(|error| Error::usage(error.to_string()))?.command {
            Command::Bench(typed) => bench(&typed),
            other => panic!("{other:?}"),
        }
    }

    fn workload(options: &str) -> WorkloadSpec {
        planned(options).expect(options)[0].workload.clone()
    }

    #[test]
    fn the_kinds_differ_in_what_they_ask_alone() {
        let specs = planned("--seed 7").unwrap();
        let labels: Vec<_> = specs.iter().map(|spec| spec.label.as_str()).collect();
        assert_eq!(labels, ["bench_put", "bench_get", "bench_txn"]);
        let fills: Vec<_> = specs.iter().map(|spec| spec.workload.filled).collect();
        assert_eq!(fills, [false, true, true], "gets and transactions find a value whatever became of the puts");
        for spec in &specs {
            let alike = WorkloadSpec { mix: Mix::PUTS, filled: false, ..spec.workload.clone() };
            assert_eq!((alike, spec.seed), (specs[0].workload.clone(), 7));
        }
        let first = &specs[0].workload;
        assert_eq!((first.operations, first.keys, first.concurrency), (Some(1000), 1000, 16));
        assert_eq!((first.pacing, first.duration_ms, first.warm_up_ms), (Pacing::Closed, None, 500));
    }

    #[test]
    fn what_is_typed_says_how_long() {
        let length = |options| {
            let workload = workload(options);
            (workload.pacing, workload.operations, workload.duration_ms, workload.keys)
        };
        assert_eq!(length("--operations 50000"), (Pacing::Closed, Some(50_000), None, 50_000));
        assert_eq!(length("--duration 10s"), (Pacing::Closed, None, Some(10_000), 1000));
        assert_eq!(length("--duration 2 --operations 10"), (Pacing::Closed, Some(10), Some(2_000), 10));
        assert_eq!(length("--rate 100 --duration 2"), (Pacing::Constant, None, Some(2_000), 200));
        assert_eq!(length("--rate 400"), (Pacing::Even, Some(1000), Some(2_500), 1000));
        assert_eq!(length("--operations 3000000 --value-size 1"), (Pacing::Closed, Some(3_000_000), None, KEYS_MAX));
    }

    #[test]
    fn wrong_options_are_named() {
        let cases = [
            "--concurrency 0",
            "--connections 0",
            "--operations 0",
            "--duration 0",
            "--duration soon",
            "--rate 0",
            "--rate NaN",
            "--rate 0.1 --duration 1",
            "--rate 1 --duration 1 --operations 1",
            "--rate 0.01 --operations 100000",
            "--key-size 0",
            "--key-size 15",
            "--key-size 5000",
            "--value-size 0",
            "--value-size 65MiB",
            "--value-size 1500000",
            "--deadline 0",
            "--warm-up never",
        ];
        insta::assert_snapshot!(cases.map(|text| format!("{text}: {}", planned(text).expect_err(text))).join("\n"));
        assert!(planned("--value-size 1500000 --operations 600").is_ok());
        assert!(planned("--key-size 16").is_ok(), "the prefix and two digits");
    }
}
