//! Searches on curves with a known solution, with noise from fixed seeds.

use rand::SeedableRng;
use rand_distr::{Distribution, Normal};
use rand_xoshiro::Xoshiro256PlusPlus;

use super::*;

fn quantity(text: &str) -> Quantity {
    Quantity::parse_non_negative(text).unwrap()
}

fn searched(mild: &str, severe: &str, aim: f64, tolerance: f64) -> Search {
    let severe = quantity(severe);
    let bounds = Bracket { mild: quantity(mild).in_unit_of(severe).unwrap(), severe };
    let scale = if bounds.mild.is_zero() { Scale::Linear } else { Scale::Log };
    Search::new(aim.ln(), bounds, scale, tolerance)
}

/// Runs a search on a curve that maps values (times in microseconds) to ratios. Each run's logarithm has a normally
/// distributed error.
fn search(search: &mut Search, repeat: usize, deviation: f64, seed: u64, ratio: impl Fn(f64) -> f64) -> Verdict {
    let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
    let noise = Normal::new(0.0, deviation).unwrap();
    loop {
        let value = match search.next() {
            Next::Measure(value) => value,
            Next::End(verdict) => return verdict,
        };
        let scores = (0..repeat).map(|_| ratio(value.size()).ln() + noise.sample(&mut random)).collect();
        search.add(value, scores);
        assert!(search.probes.len() < 40, "no end: {:?}", search.probes);
    }
}

/// Throughput of a closed loop whose operations take `base_us` longer than the delay: halved at `base_us`.
fn closed_loop(base_us: f64) -> impl Fn(f64) -> f64 {
    move |delay_us| base_us / (base_us + delay_us)
}

#[test]
fn without_noise_the_answer_is_in_a_bracket_as_narrow_as_asked_for() {
    for (base_us, tolerance) in [(4_400.0, 0.1), (2_100.0, 0.02), (79_000.0, 0.1), (30_000.0, 0.5)] {
        let mut delays = searched("2ms", "80ms", 0.5, tolerance);
        assert_eq!(delays.next(), Next::Measure(quantity("2ms")), "the bounds come first");
        let verdict = search(&mut delays, 1, 0.0, 1, closed_loop(base_us));
        let Verdict::Between(bracket, Stop::Narrow) = verdict else { panic!("{verdict:?}") };
        let (low, high) = (bracket.mild.size(), bracket.severe.size());
        assert!(low <= base_us && base_us <= high, "{base_us} is not in {bracket:?}");
        assert!(high / low <= 1.0 + tolerance + 1e-9, "{bracket:?}");
        assert_eq!(delays.surprises(), []);
        assert_eq!(delays.left(), 0);
    }
}

#[test]
fn halving_takes_as_many_values_as_foretold() {
    let mut delays = searched("1ms", "1000ms", 0.5, 0.1);
    let foretold = delays.left();
    search(&mut delays, 1, 0.0, 1, closed_loop(33_000.0));
    assert_eq!((foretold, delays.probes.len()), (9, 9));
}

#[test]
fn a_rate_is_searched_downwards() {
    // The throughput halves at half of 8 mbit/s.
    let mut rates = searched("100mbit", "1mbit", 0.5, 0.1);
    let verdict = search(&mut rates, 1, 0.0, 1, |bit_per_s| (bit_per_s / 8e6).min(1.0));
    let Verdict::Between(bracket, Stop::Narrow) = verdict else { panic!("{verdict:?}") };
    assert!(bracket.mild.size() >= 4e6 && 4e6 >= bracket.severe.size(), "{bracket:?}");
    let order: Vec<f64> = rates.probes().iter().map(|probe| probe.value.size()).collect();
    assert!(order.is_sorted_by(|a, b| a > b), "from mild to severe: {order:?}");
}

#[test]
fn from_nothing_on_values_are_halved_evenly_and_there_is_an_end() {
    let mut losses = searched("0", "20%", 0.5, 0.1);
    let verdict = search(&mut losses, 1, 0.0, 1, |percent| 1.0 - percent / 10.0 * 0.5);
    let Verdict::Between(bracket, Stop::Narrow) = verdict else { panic!("{verdict:?}") };
    assert!(bracket.mild.size() <= 10.0 && 10.0 <= bracket.severe.size(), "{bracket:?}");
    // Even the smallest value has the full effect, so there is nothing between it and 0.
    let mut delays = searched("0", "100ms", 0.5, 0.1);
    let verdict = search(&mut delays, 1, 0.0, 1, |delay_us| if delay_us > 0.0 { 0.1 } else { 1.0 });
    let Verdict::Between(bracket, Stop::Indivisible) = verdict else { panic!("{verdict:?}") };
    assert_eq!((bracket.mild.size(), bracket.severe.size()), (0.0, 1.0));
}

#[test]
fn what_is_not_within_the_bounds_is_said_after_both_were_measured() {
    let check = |ratio: fn(f64) -> f64, expected: Verdict| {
        let mut delays = searched("2ms", "80ms", 0.5, 0.1);
        assert_eq!(search(&mut delays, 3, 0.01, 5, ratio), expected);
        assert_eq!(delays.probes.len(), 2);
    };
    check(|_| 0.9, Verdict::NotReached);
    check(|_| 0.2, Verdict::ReachedBefore);
    check(|delay_us| if delay_us < 10_000.0 { 0.2 } else { 0.9 }, Verdict::Reversed);
}

#[test]
fn noise_ends_a_search_where_halving_would_follow_it() {
    let mut noisy = 0;
    for seed in 0..200 {
        let mut delays = searched("2ms", "80ms", 0.5, 0.02);
        let verdict = search(&mut delays, 3, 0.08, seed, closed_loop(9_000.0));
        let Verdict::Between(bracket, stop) = verdict else { panic!("{verdict:?}") };
        let around = |slack: f64| bracket.mild.size() / slack <= 9_000.0 && 9_000.0 <= bracket.severe.size() * slack;
        match stop {
            Stop::Noise(middle) => {
                noisy += 1;
                assert!(delays.measured(middle).unwrap().estimate().contains(0.5_f64.ln()));
                assert!(bracket.mild.size() < middle.size() && middle.size() < bracket.severe.size());
            }
            Stop::Narrow => {}
            Stop::Indivisible => panic!("{bracket:?}"),
        }
        // For a wrong step, the mean of three runs must be off by the noise: by a factor of 1.5 in the delay at most.
        assert!(around(1.5), "seed {seed}: {bracket:?}");
    }
    assert!(noisy > 150, "only {noisy} of 200");
}

#[test]
fn a_single_run_a_value_never_ends_for_noise() {
    for seed in 0..20 {
        let mut delays = searched("2ms", "80ms", 0.5, 0.1);
        let verdict = search(&mut delays, 1, 0.05, seed, closed_loop(9_000.0));
        assert!(matches!(verdict, Verdict::Between(_, Stop::Narrow)), "{verdict:?}");
    }
}

#[test]
fn a_milder_fault_that_hurts_more_is_reported() {
    // On the way down to 11 ms, the search measures 5 and 8 ms, where the effect is stronger than just below 11 ms.
    let bump = |delay_us: f64| if (4_500.0..8_000.0).contains(&delay_us) { 0.52 } else { 0.56 };
    let mut delays = searched("2ms", "80ms", 0.5, 0.05);
    let verdict = search(&mut delays, 3, 0.005, 3, |delay_us| if delay_us > 11_000.0 { 0.1 } else { bump(delay_us) });
    assert!(matches!(verdict, Verdict::Between(..)), "{verdict:?}");
    let surprises = delays.surprises();
    assert!(
        surprises.iter().any(|found| found.is_certain && found.milder.size() < found.severer.size()),
        "{surprises:?}"
    );
    // With one run each, it is reported as uncertain.
    let mut alone = searched("2ms", "80ms", 0.5, 0.05);
    search(&mut alone, 1, 0.0, 3, |delay_us| {
        if delay_us > 11_000.0 {
            0.1
        } else if delay_us > 8_500.0 {
            0.9
        } else {
            0.6
        }
    });
    assert!(alone.surprises().iter().any(|found| !found.is_certain), "{:?}", alone.probes);
}

#[test]
fn runs_without_any_answer_are_as_bad_as_can_be() {
    let mut delays = searched("2ms", "80ms", 0.5, 0.1);
    let verdict = search(&mut delays, 3, 0.01, 9, |delay_us| if delay_us > 20_000.0 { 0.0 } else { 0.9 });
    let Verdict::Between(bracket, Stop::Narrow) = verdict else { panic!("{verdict:?}") };
    assert!(bracket.mild.size() <= 20_000.0 && 20_000.0 <= bracket.severe.size(), "{bracket:?}");
    assert_eq!(delays.surprises(), []);
}

#[test]
fn a_single_run_and_one_without_any_answer_have_no_interval() {
    assert_eq!(Estimate::of(&[0.5]), Estimate { mean: 0.5, interval: None });
    let lost = Estimate::of(&[0.5, f64::NEG_INFINITY]);
    assert_eq!(lost, Estimate { mean: f64::NEG_INFINITY, interval: None });
    assert!(!lost.contains(f64::NEG_INFINITY));
}
