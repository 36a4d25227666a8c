//! Generates the kind, key and value of each operation from the run's seed and the operation's number, so that a seed
//! gives the same operations whatever their timing.

use rand::{Rng, RngExt, SeedableRng};
use rand_distr::{Distribution, Zipf};
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::operation::Kind;
use run_folder::spec::{KeyDistribution, Mix, WorkloadSpec};

/// Size of the pool of random bytes beyond one value, so that consecutive values differ.
const POOL_SLACK_BYTES: usize = 64 * 1024;

/// The digits of a key's number, in ascending order. Letters are used only if a key is too short for a decimal number.
const DIGITS: &[u8] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// Returns the fewest bytes after the prefix that can tell this many keys apart.
pub fn key_digits_min(keys: u32) -> u32 {
    count_digits(keys, DIGITS.len())
}

fn count_digits(keys: u32, radix: usize) -> u32 {
    keys.saturating_sub(1).max(1).ilog(radix as u32) + 1
}

/// The content of one operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OperationContent {
    /// Kind of operation.
    pub kind: Kind,
    /// Index of the key.
    pub key: i32,
    value_at: usize,
}

/// The generator.
#[derive(Debug)]
pub(crate) struct OperationGenerator {
    seed: u64,
    kinds: Vec<(u64, Kind)>,
    total_weight: u64,
    keys: u32,
    key_choice: KeyChoice,
    key_prefix: Vec<u8>,
    key_bytes: usize,
    radix: usize,
    value_bytes: usize,
    pool: Vec<u8>,
}

impl OperationGenerator {
    /// Returns the generator for a workload.
    pub(crate) fn new(seed: u64, spec: &WorkloadSpec) -> Self {
        let value_bytes = spec.value_bytes as usize;
        let mut pool = vec![0; value_bytes + POOL_SLACK_BYTES];
        Xoshiro256PlusPlus::seed_from_u64(seed).fill_bytes(&mut pool);
        let mut total_weight = 0;
        let kinds = weights(&spec.mix)
            .into_iter()
            .filter(|(weight, _)| *weight > 0)
            .map(|(weight, kind)| {
                total_weight += u64::from(weight);
                (total_weight, kind)
            })
            .collect();
        let (key_prefix, key_bytes) = (spec.key_prefix.clone().into_bytes(), spec.key_bytes as usize);
        let key_choice = KeyChoice::new(spec);
        let is_decimal = key_prefix.len() + count_digits(spec.keys, 10) as usize <= key_bytes;
        let radix = if is_decimal { 10 } else { DIGITS.len() };
        Self { seed, kinds, total_weight, keys: spec.keys, key_choice, key_prefix, key_bytes, radix, value_bytes, pool }
    }

    /// Returns the content of operation `op_id`.
    pub(crate) fn draw(&self, op_id: i64) -> OperationContent {
        // Consecutive seeds give independent streams: seed_from_u64 passes them through SplitMix64.
        let mut random =
            Xoshiro256PlusPlus::seed_from_u64(self.seed ^ (op_id as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let ticket = random.random_range(0..self.total_weight.max(1));
        let kind = self.kinds.iter().find(|(upper, _)| ticket < *upper).map_or(Kind::Put, |(_, kind)| *kind);
        OperationContent {
            kind,
            key: match self.key_choice {
                KeyChoice::Uniform => random.random_range(0..self.keys) as i32,
                KeyChoice::Sequential => (op_id.unsigned_abs() % u64::from(self.keys)) as i32,
                // The distribution counts from 1.
                KeyChoice::Zipfian(zipf) => (zipf.sample(&mut random) as i32 - 1).clamp(0, self.keys as i32 - 1),
            },
            value_at: random.random_range(0..POOL_SLACK_BYTES),
        }
    }

    /// Returns the put that fills a key before the first operation.
    pub(crate) fn filling(&self, key: i32) -> OperationContent {
        OperationContent { kind: Kind::Put, key, ..self.draw(key.into()) }
    }

    /// Returns the bytes of a key: the prefix, and the number padded with zeros to the key length. Keys sort by their
    /// numbers.
    pub(crate) fn key(&self, number: i32) -> Vec<u8> {
        let mut key = vec![b'0'; self.key_bytes];
        let mut rest = number as usize;
        for digit in key.iter_mut().rev() {
            *digit = DIGITS[rest % self.radix];
            rest /= self.radix;
            if rest == 0 {
                break;
            }
        }
        // The plan has checked that both fit.
        for (byte, prefix) in key.iter_mut().zip(&self.key_prefix) {
            *byte = *prefix;
        }
        key
    }

    /// Returns the first possible key after the last one.
    pub(crate) fn end(&self) -> Vec<u8> {
        [self.key(self.keys as i32 - 1), vec![0]].concat()
    }

    /// Returns the number of a key; `None` for a key that is not this workload's.
    pub(crate) fn number(&self, key: &[u8]) -> Option<i32> {
        let number = key.strip_prefix(&self.key_prefix[..])?.iter().try_fold(0_u32, |number, digit| {
            number.checked_mul(self.radix as u32)?.checked_add(DIGITS.binary_search(digit).ok()? as u32)
        })?;
        // Only the exact spelling: keys of other lengths may exist in between.
        (number < self.keys && self.key(number as i32) == key).then_some(number as i32)
    }

    /// Returns the value's bytes.
    pub(crate) fn value(&self, draw: OperationContent) -> Vec<u8> {
        self.pool[draw.value_at..draw.value_at + self.value_bytes].to_vec()
    }
}

/// Skew of the zipfian distribution, the same as in YCSB.
const ZIPF_EXPONENT: f64 = 0.99;

#[derive(Debug, Clone, Copy)]
enum KeyChoice {
    Uniform,
    Sequential,
    Zipfian(Zipf<f64>),
}

impl KeyChoice {
    fn new(spec: &WorkloadSpec) -> Self {
        match spec.key_distribution {
            KeyDistribution::Uniform => Self::Uniform,
            KeyDistribution::Sequential => Self::Sequential,
            // It fails only without keys or for a negative exponent.
            KeyDistribution::Zipfian => {
                Zipf::new(f64::from(spec.keys.max(1)), ZIPF_EXPONENT).map_or(Self::Uniform, Self::Zipfian)
            }
        }
    }
}

fn weights(mix: &Mix) -> [(u32, Kind); 6] {
    [
        (mix.put, Kind::Put),
        (mix.get, Kind::Get),
        (mix.get_serializable, Kind::GetSerializable),
        (mix.txn, Kind::Txn),
        (mix.delete, Kind::Delete),
        (mix.list, Kind::List),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use run_folder::spec::{Attachment, Pacing, WatchKind};

    fn spec(mix: Mix) -> WorkloadSpec {
        WorkloadSpec {
            pacing: Pacing::Closed,
            duration_ms: Some(1000),
            operations: None,
            concurrency: 1,
            rate_per_s: None,
            load: None,
            connections: 1,
            key_distribution: KeyDistribution::Uniform,
            mix,
            keys: 10_000,
            key_bytes: 16,
            key_prefix: String::new(),
            filled: false,
            value_bytes: 256,
            deadline_ms: 5000,
            warm_up_ms: 0,
            attachment: Attachment::RoundRobin,
            client_at: run_folder::spec::ClientPlace::Own,
            keepalive_ms: None,
            keepalive_timeout_ms: None,
            sample_interval_ms: None,
            defaults: Default::default(),
            leases: None,
            lock: None,
            watchers: 0,
            watch_kind: WatchKind::Etcd,
            on_timeout: None,
            app: None,
        }
    }

    #[test]
    fn short_keys_are_distinct_and_sorted() {
        let spec = WorkloadSpec { key_prefix: "a/".into(), key_bytes: 4, keys: 62 * 62, ..spec(Mix::PUTS) };
        let generator = OperationGenerator::new(1, &spec);
        let keys: Vec<_> = (0..62 * 62).map(|number| generator.key(number)).collect();
        assert!(keys.is_sorted_by(|a, b| a < b));
        for (number, key) in (0..).zip(&keys) {
            assert!(key.len() == 4 && key.starts_with(b"a/"));
            assert_eq!(generator.number(key), Some(number));
        }
        assert_eq!([62 * 62, 62 * 62 + 1].map(key_digits_min), [2, 3]);
    }

    #[test]
    fn the_seed_decides_and_nothing_else() {
        let draws = |seed| {
            let draws = OperationGenerator::new(seed, &spec(Mix { put: 6, get: 3, txn: 1, ..Mix::default() }));
            (0..100).map(|op_id| (draws.draw(op_id), draws.value(draws.draw(op_id)))).collect::<Vec<_>>()
        };
        assert_eq!(draws(7), draws(7));
        assert_ne!(draws(7), draws(8));
        // Neither the order of the draws nor earlier ones matter.
        let generator = OperationGenerator::new(7, &spec(Mix { put: 6, get: 3, txn: 1, ..Mix::default() }));
        for (op_id, (draw, value)) in draws(7).into_iter().enumerate().rev().step_by(3) {
            assert_eq!(generator.draw(op_id as i64), draw);
            assert_eq!(generator.value(draw), value);
        }
    }

    #[test]
    fn kinds_come_by_weight_and_keys_evenly() {
        let draws = OperationGenerator::new(1, &spec(Mix { put: 60, get: 30, txn: 10, ..Mix::default() }));
        let all: Vec<_> = (0..100_000).map(|op_id| draws.draw(op_id)).collect();
        let share = |kind| all.iter().filter(|draw| draw.kind == kind).count() as f64 / all.len() as f64;
        // Five standard errors of a share over 100,000 draws are below 0.008.
        assert!((share(Kind::Put) - 0.6).abs() < 0.008);
        assert!((share(Kind::Get) - 0.3).abs() < 0.008);
        assert!((share(Kind::Txn) - 0.1).abs() < 0.008);
        let low = all.iter().filter(|draw| draw.key < 5_000).count() as f64 / all.len() as f64;
        assert!((low - 0.5).abs() < 0.008, "{low}");
    }

    #[test]
    fn keys_follow_their_distribution() {
        let counts = |key_distribution| {
            let draws = OperationGenerator::new(1, &WorkloadSpec { keys: 1000, key_distribution, ..spec(Mix::PUTS) });
            let mut counts = vec![0; 1000];
            (0..100_000).for_each(|op_id| counts[draws.draw(op_id).key as usize] += 1);
            counts
        };
        assert_eq!(counts(KeyDistribution::Sequential), vec![100; 1000]);
        let zipfian = counts(KeyDistribution::Zipfian);
        // Probabilities over 1000 keys: 1 / (k^0.99 * H), H = sum of k^-0.99 = 7.7290.
        for (key, expected) in [(0, 12_938.0), (1, 6_514.0), (9, 1_324.0)] {
            let off: f64 = f64::from(zipfian[key]) - expected;
            assert!(off.abs() < 5.0 * f64::sqrt(expected), "key {key}: {} of {expected}", zipfian[key]);
        }
    }

    #[test]
    fn keys_are_padded_numbers() {
        let draws = OperationGenerator::new(1, &spec(Mix::PUTS));
        let key = |key| String::from_utf8(draws.key(key)).unwrap();
        assert_eq!(key(0), "0000000000000000");
        assert_eq!(key(9_999), "0000000000009999");
    }

    #[test]
    fn a_prefix_is_part_of_the_key_and_numbers_are_found_again() {
        let draws =
            OperationGenerator::new(1, &WorkloadSpec { key_prefix: "a/b/".into(), key_bytes: 8, ..spec(Mix::PUTS) });
        assert_eq!(draws.key(0), b"a/b/0000");
        assert_eq!(draws.key(9_999), b"a/b/9999");
        for number in [0, 7, 9_999] {
            assert_eq!(draws.number(&draws.key(number)), Some(number));
        }
        for other in ["a/b/007", "a/b/00007", "a/c/0007", "a/b/+007", "a/b/-001", "a/b/000x", "a/b/", ""] {
            assert_eq!(draws.number(other.as_bytes()), None, "{other:?}");
        }
        assert_eq!(draws.filling(7), draws.filling(7), "the same seed fills alike");
    }
}
