//! Measures delays with jitter.

use std::time::Duration;

use rand::{RngExt, SeedableRng};
use rand_distr::{Distribution as _, StandardNormal};
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_system::error::Result;
use run_folder::spec::{Distribution, Effect};

use crate::numbers::{deviation, distance, distance_limit, mean, quantile, row, table};
use crate::options::Options;
use crate::traffic::Ground;
use crate::{bare, shaped};

const RATE_PER_S: u32 = 2_000;
const DELAY_MS: u64 = 50;
const JITTER_MS: u64 = 10;
/// Number of samples from the expected distribution.
const REFERENCE: usize = 200_000;

pub(crate) fn measure(ground: &Ground, options: &Options, faults: &mut Vec<String>) -> Result<()> {
    table(
        "Jitter",
        "50 ms with a jitter of 10 ms at 2,000 packets/s, in milliseconds, less the mean without the shaper. Asked is \
         what 200,000 draws of the distribution as netem has it give. The distance is Kolmogorov's and Smirnov's between \
         the two; samples of one distribution stay below the limit 99 times in 100.",
        &[
            "distribution",
            "packets",
            "lost",
            "mean asked",
            "mean",
            "deviation asked",
            "deviation",
            "p1 asked",
            "p1",
            "p99 asked",
            "p99",
            "distance",
            "limit",
        ],
    );
    let lasts = Duration::from_millis(options.either(1_000, 8_000));
    let distributions = [Distribution::Uniform, Distribution::Normal, Distribution::Pareto, Distribution::ParetoNormal];
    for distribution in distributions {
        let without_ms = mean(&bare(ground, RATE_PER_S, lasts / 4)?.under_way_ms());
        let effect = Effect::Delay { delay_us: DELAY_MS * 1000, jitter_us: JITTER_MS * 1000, distribution };
        let (turn, _) = shaped(ground, effect, RATE_PER_S, lasts, || ())?;
        let achieved: Vec<f64> = turn.under_way_ms().iter().map(|ms| ms - without_ms).collect();
        let asked = asked_ms(distribution);
        let ms = |ms: f64| format!("{ms:.3}");
        row(&[
            distribution.as_str().to_owned(),
            turn.sent.to_string(),
            turn.lost().to_string(),
            ms(mean(&asked)),
            ms(mean(&achieved)),
            ms(deviation(&asked)),
            ms(deviation(&achieved)),
            ms(quantile(&asked, 0.01)),
            ms(quantile(&achieved, 0.01)),
            ms(quantile(&asked, 0.99)),
            ms(quantile(&achieved, 0.99)),
            format!("{:.4}", distance(&asked, &achieved)),
            format!("{:.4}", distance_limit(asked.len(), achieved.len())),
        ]);
        if turn.lost() > 0 {
            faults.push(format!("{} jitter: {} packets lost", distribution.as_str(), turn.lost()));
        }
    }
    Ok(())
}

/// Returns delays computed as for netem's tables, independently of the shaper's code.
fn asked_ms(distribution: Distribution) -> Vec<f64> {
    let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
    let mut draw = || {
        let normal: f64 = StandardNormal.sample(&mut random);
        let normal = normal.clamp(-4.0, 4.0);
        // Exponent 3: mean 3/2; netem scales by 4/3 and its tables end at 4.
        let pareto = ((1.0 / (1.0 - random.random::<f64>()).cbrt() - 1.5) / 0.75).min(4.0);
        let deviation = match distribution {
            Distribution::Uniform => 2.0 * random.random::<f64>() - 1.0,
            Distribution::Normal => normal,
            Distribution::Pareto => pareto,
            Distribution::ParetoNormal => normal / 4.0 + pareto * 0.75,
        };
        DELAY_MS as f64 + deviation * JITTER_MS as f64
    };
    let mut drawn: Vec<f64> = (0..REFERENCE).map(|_| draw()).collect();
    drawn.sort_unstable_by(f64::total_cmp);
    drawn
}
