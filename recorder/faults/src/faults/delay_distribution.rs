//! Draws delays with netem's meaning of delay, jitter and distribution, for mechanisms that hold packets or calls
//! themselves.

use rand::RngExt;
use rand_distr::{Distribution as _, StandardNormal};
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::spec::Distribution;

/// Largest deviation, as in the tables that come with netem.
pub(crate) const DEVIATION_MAX: f64 = 4.0;

/// Returns a random delay in nanoseconds for a mean and a jitter in microseconds; never less than 0.
pub(crate) fn hold_ns(
    delay_us: f64,
    jitter_us: f64,
    distribution: Distribution,
    random: &mut Xoshiro256PlusPlus,
) -> i64 {
    let deviation = if jitter_us == 0.0 { 0.0 } else { deviation(distribution, random) };
    ((delay_us + deviation * jitter_us).max(0.0) * 1000.0) as i64
}

/// Returns a random deviation from the mean delay in units of the jitter: within 1 for the uniform distribution,
/// otherwise with the shape of the tables that come with netem (S. Hemminger, "Network Emulation with NetEm",
/// linux.conf.au 2005).
fn deviation(distribution: Distribution, random: &mut Xoshiro256PlusPlus) -> f64 {
    match distribution {
        Distribution::Uniform => random.random_range(-1.0..=1.0),
        Distribution::Normal => normal(random),
        Distribution::Pareto => pareto(random),
        Distribution::ParetoNormal => 0.25 * normal(random) + 0.75 * pareto(random),
    }
}

fn normal(random: &mut Xoshiro256PlusPlus) -> f64 {
    let deviation: f64 = StandardNormal.sample(random);
    deviation.clamp(-DEVIATION_MAX, DEVIATION_MAX)
}

/// Pareto distribution with exponent 3, shifted to mean 0. The factor is netem's; normalising by the standard deviation
/// would give a smaller one.
fn pareto(random: &mut Xoshiro256PlusPlus) -> f64 {
    let uniform = 1.0 - random.random::<f64>();
    ((uniform.powf(-1.0 / 3.0) - 1.5) * 4.0 / 3.0).min(DEVIATION_MAX)
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    #[test]
    fn deviations_have_the_shapes_that_their_names_say() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(7);
        let mut moments = |distribution| {
            let drawn: Vec<f64> = (0..200_000).map(|_| deviation(distribution, &mut random)).collect();
            let mean = drawn.iter().sum::<f64>() / drawn.len() as f64;
            let variance = drawn.iter().map(|x| (x - mean).powi(2)).sum::<f64>() / drawn.len() as f64;
            let (low, high) = drawn.iter().fold((0.0_f64, 0.0_f64), |(low, high), x| (low.min(*x), high.max(*x)));
            (mean, variance.sqrt(), low, high)
        };
        let near = |value: f64, asked: f64| (value - asked).abs() < 0.02;
        let (mean, deviation, low, high) = moments(Distribution::Uniform);
        assert!(near(mean, 0.0) && near(deviation, 1.0 / 3.0_f64.sqrt()) && low >= -1.0 && high <= 1.0);
        let (mean, deviation, low, high) = moments(Distribution::Normal);
        assert!(near(mean, 0.0) && near(deviation, 1.0) && low >= -4.0 && high <= 4.0);
        let (mean, _, low, high) = moments(Distribution::Pareto);
        // Cutting off the longest delays puts the mean slightly below 0.
        assert!((-0.06..0.0).contains(&mean) && near(low, -2.0 / 3.0) && near(high, 4.0), "{mean} {low} {high}");
        let (_, _, low, high) = moments(Distribution::ParetoNormal);
        assert!(low > -1.6 && high > 3.0, "{low} {high}");
    }
}
