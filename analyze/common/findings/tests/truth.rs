//! Checks findings against synthetic experiments whose true effect is known.

use std::sync::LazyLock;

use findings::bootstrap::{Bootstrap, PhaseIntervals};
use findings::resources::Resources;
use findings::summary::Summarizer;
use findings::text::{Headline, Vocabulary, describe};
use findings::variants::Variant;
use findings::{
    Answer, Assessment, Basis, Certainty, Doubt, Evidence, Finding, MARGIN, Observation, Observations, PhaseLevels,
    Quantity, Reference, RunContext, assess, compare,
};
use rand::{RngExt, SeedableRng};
use rand_distr::{Distribution, StandardNormal};
use rand_xoshiro::Xoshiro256PlusPlus as Random;
use run_folder::operation::{Outcome, Timing};
use run_folder::other_clients::{Leases, OtherClients};
use run_folder::phases::{Phase, Phases};
use run_folder::spec::Pacing;
use run_folder::synthetic::{Shape, write_run};
use run_folder::{FaultEvent, Manifest};

static MANIFEST: LazyLock<Manifest> = LazyLock::new(|| {
    let results = tempfile::tempdir().unwrap();
    write_run(results.path(), &Shape::busy(1, 1), Default::default()).unwrap().manifest().unwrap()
});

const S: i64 = 1_000_000_000;
const PHASE_S: i64 = 8;
const RATE: i64 = 150;
const MEDIAN_MS: f64 = 3.0;
/// Standard deviation of the logarithm of a response time.
const SIGMA: f64 = 0.3;
/// Share of the operations that a tail effect slows down.
const TAIL_SHARE: f64 = 0.05;
const SUBJECT: Vocabulary = Vocabulary { kind: "put", fault: "a slow member", noun: "fault", responder: "the cluster" };

#[derive(Debug, Clone, Copy, PartialEq)]
enum Effect {
    None,
    /// Every operation takes this many times as long.
    Median(f64),
    /// [`TAIL_SHARE`] of the operations take 50 times as long.
    Tail,
    Failures,
    LostLeases,
    /// The members report nothing, and nothing else happens.
    MissingSamples,
}

const EFFECTS: [Effect; 7] = [
    Effect::None,
    Effect::Median(1.5),
    Effect::Median(6.0),
    Effect::Tail,
    Effect::Failures,
    Effect::LostLeases,
    Effect::MissingSamples,
];

impl Effect {
    fn median_factor(self) -> f64 {
        match self {
            Self::Median(factor) => factor,
            // The median of all is the quantile 0.5 / 0.95 of the fast ones.
            Self::Tail => (0.066 * SIGMA).exp(),
            _ => 1.0,
        }
    }

    /// The quantities whose true change exceeds their margin.
    fn changes(self) -> &'static [Quantity] {
        match self {
            Self::None | Self::MissingSamples => &[],
            Self::Median(_) => &[Quantity::MEDIAN, Quantity::P99],
            Self::Tail => &[Quantity::P99],
            Self::Failures => &[Quantity::FAILED],
            Self::LostLeases => &[Quantity::LEASES_LOST],
        }
    }
}

fn fault_headline(findings: &[Finding]) -> String {
    let mut assessment = Assessment::default();
    assessment.findings = findings.to_vec();
    Headline::new(&Evidence::new(&assessment, Basis::Fault), SUBJECT).text
}

fn normal(random: &mut Random) -> f64 {
    StandardNormal.sample(random)
}

struct Run {
    before: Observations,
    during: Observations,
    /// The median that this run's operations under the fault were drawn around.
    median_ms: f64,
}

/// Simulates the operations of a run, and summarises them as the programs do. A noisy machine differs more from run to
/// run and from phase to phase, and sometimes stalls for 100 ms.
fn simulate(effect: Effect, is_noisy: bool, random: &mut Random) -> Run {
    let fault = FaultEvent { asked_ns: PHASE_S * S, applied_ns: Some(PHASE_S * S), ..FaultEvent::default() };
    let phases = Phases::derive(&[fault], 0, 2 * PHASE_S * S);
    let bootstrap = Bootstrap::new(phases, false, Pacing::Constant);
    let mut tally = bootstrap.tally();
    let mut summarizer = Summarizer::default();
    let (run_drift, phase_drift, stall_chance) = if is_noisy { (0.15, 0.06, 0.2) } else { (0.03, 0.01, 0.0) };
    let speed = MEDIAN_MS * (run_drift * normal(random)).exp();
    let mut median_ms = 0.0;
    for (phase, effect) in [Effect::None, effect].into_iter().enumerate() {
        let base_ms = speed * (phase_drift * normal(random)).exp();
        median_ms = base_ms * effect.median_factor();
        let stall = random.random_bool(stall_chance).then(|| random.random_range(0..PHASE_S * RATE));
        for number in 0..PHASE_S * RATE {
            let factor = match effect {
                Effect::Median(factor) => factor,
                Effect::Tail if random.random_bool(TAIL_SHARE) => 50.0,
                _ => 1.0,
            };
            let waiting = stall.map(|stall| number - stall).filter(|since| (0..RATE / 10).contains(since));
            let stalled_ms = waiting.map_or(0.0, |since| 100.0 - (since * 1000 / RATE) as f64);
            let took_ms = base_ms * factor * (SIGMA * normal(random)).exp() + stalled_ms;
            let intended_ns = phase as i64 * PHASE_S * S + number * S / RATE;
            let outcome =
                if effect == Effect::Failures && random.random_bool(0.04) { Outcome::Unknown } else { Outcome::Ok };
            let timing =
                Timing { intended_ns, start_ns: intended_ns, end_ns: intended_ns + (took_ms * 1e6) as i64, outcome };
            summarizer.add(&phases, timing);
            bootstrap.add(&mut tally, timing);
        }
    }
    let intervals: Vec<(Phase, PhaseIntervals)> = bootstrap.intervals(&tally, 5000.0);
    let summaries = summarizer.finish();
    let [before, mut during] = [Phase::Before, Phase::During].map(|phase| {
        let summary = &summaries[&phase];
        let intervals = intervals.iter().find(|(known, _)| *known == phase).unwrap().1;
        Observations::from_phase(&PhaseLevels::new(&phases, phase, summary, intervals, 5000.0).unwrap(), false)
    });
    let lost = if effect == Effect::LostLeases { random.random_range(8..=12) } else { 0 };
    during.set_other_clients(
        &OtherClients { leases: Some(Leases { lost, count: 12 }), ..OtherClients::default() },
        &MANIFEST,
    );
    for quantity in [Quantity::LEADER_CHANGES, Quantity::FSYNC] {
        during.try_set(quantity, (effect != Effect::MissingSamples).then(|| Observation::new(0.0)), "no samples");
    }
    Run { before, during, median_ms }
}

struct Experiment {
    effect: Effect,
    is_noisy: bool,
    runs: Vec<Run>,
    findings: Vec<Finding>,
}

impl Experiment {
    fn finding(&self, quantity: Quantity) -> &Finding {
        self.findings.iter().find(|finding| finding.quantity == quantity).unwrap()
    }

    fn headline(&self) -> String {
        fault_headline(&self.findings)
    }

    fn name(&self) -> String {
        format!("{:?}, noisy {}, {} repeats: {}", self.effect, self.is_noisy, self.runs.len(), self.headline())
    }
}

/// Six experiments of each effect, number of repeats and kind of machine: 420 in all.
static EXPERIMENTS: LazyLock<Vec<Experiment>> = LazyLock::new(|| {
    std::thread::scope(|scope| {
        let threads: Vec<_> =
            EFFECTS.into_iter().zip(1..).map(|(effect, seed)| scope.spawn(move || experiments(effect, seed))).collect();
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    })
});

fn experiments(effect: Effect, seed: u64) -> Vec<Experiment> {
    let mut random = Random::seed_from_u64(seed);
    let mut experiments = Vec::new();
    for repeats in 1..=5 {
        for is_noisy in [false, true].repeat(6) {
            let runs: Vec<Run> = (0..repeats).map(|_| simulate(effect, is_noisy, &mut random)).collect();
            let before: Vec<_> = runs.iter().map(|run| run.before.clone()).collect();
            let during: Vec<_> = runs.iter().map(|run| run.during.clone()).collect();
            let findings = assess(&during, Reference::Paired(&before), |_| None);
            experiments.push(Experiment { effect, is_noisy, runs, findings });
        }
    }
    experiments
}

/// Returns the runs of an effect on one kind of machine.
fn pool(effect: Effect, is_noisy: bool) -> Vec<&'static Observations> {
    let experiments =
        EXPERIMENTS.iter().filter(|experiment| experiment.effect == effect && experiment.is_noisy == is_noisy);
    experiments.flat_map(|experiment| &experiment.runs).map(|run| &run.during).collect()
}

/// Draws different runs from a pool.
fn draw(pool: &[&Observations], count: usize, random: &mut Random) -> Vec<Observations> {
    let mut left = pool.to_vec();
    (0..count).map(|_| left.swap_remove(random.random_range(0..left.len())).clone()).collect()
}

fn share(hits: impl Iterator<Item = bool>) -> f64 {
    let hits: Vec<bool> = hits.collect();
    assert!(hits.len() >= 30, "only {} cases", hits.len());
    hits.iter().filter(|hit| **hit).count() as f64 / hits.len() as f64
}

/// One test, because every test is a process and the experiments take half a minute.
#[test]
fn findings_agree_with_the_experiments() {
    a_true_change_is_never_called_unchanged();
    the_headline_names_the_harm();
    a_small_change_is_found_or_left_open_with_the_repeats_that_it_needs();
    harmless_faults_rarely_raise_an_alarm_and_are_often_shown_harmless();
    missing_samples_are_unknown_and_not_none();
    intervals_cover_at_their_stated_rate();
    an_interval_is_no_wider_than_the_spread_of_its_runs_requires();
    answers_can_be_read_from_their_intervals();
    identical_variants_rarely_differ();
    three_repeats_name_the_worse_variant_and_the_reason();
    harm_is_ranked_from_wrong_answers_to_the_median();
}

fn a_true_change_is_never_called_unchanged() {
    for experiment in EXPERIMENTS.iter() {
        for &quantity in experiment.effect.changes() {
            let answer = experiment.finding(quantity).answer;
            assert!(!matches!(answer, Answer::Unchanged { .. }), "{quantity:?} in {}", experiment.name());
        }
    }
}

fn the_headline_names_the_harm() {
    for experiment in EXPERIMENTS.iter() {
        let (quantity, words) = match experiment.effect {
            Effect::Median(6.0) => (Quantity::MEDIAN, "the median put took"),
            Effect::Tail => (Quantity::P99, "the slowest 1 % "),
            Effect::Failures => (Quantity::FAILED, "of puts were not acknowledged"),
            Effect::LostLeases => (Quantity::LEASES_LOST, "leases were lost"),
            _ => continue,
        };
        assert!(experiment.headline().to_lowercase().contains(words), "{}", experiment.name());
        // A stall before the fault can make a slow tail uncertain; it must then be named as possible harm.
        let finding = experiment.finding(quantity);
        assert!(finding.is_harm() || (experiment.is_noisy && finding.is_suspect()), "{}", experiment.name());
    }
}

fn a_small_change_is_found_or_left_open_with_the_repeats_that_it_needs() {
    let small = || EXPERIMENTS.iter().filter(|experiment| experiment.effect == Effect::Median(1.5));
    for experiment in small() {
        let answer = experiment.finding(Quantity::MEDIAN).answer;
        assert!(
            matches!(answer, Answer::Worse(_) | Answer::CannotTell { more_repeats: Some(_), .. }),
            "{}",
            experiment.name()
        );
        assert!(
            experiment.findings[0].is_harm() || !experiment.headline().contains("did not rise"),
            "{}",
            experiment.name()
        );
    }
    let found = small()
        .filter(|experiment| experiment.runs.len() >= 3)
        .map(|experiment| experiment.finding(Quantity::MEDIAN).is_harm());
    assert!(share(found) >= 0.8);
}

fn harmless_faults_rarely_raise_an_alarm_and_are_often_shown_harmless() {
    let harmless = || EXPERIMENTS.iter().filter(|experiment| experiment.effect.changes().is_empty());
    let alarms = share(harmless().map(|experiment| experiment.findings[0].is_harm()));
    assert!(alarms <= 0.05, "{alarms}");
    let medians = harmless()
        .filter(|experiment| experiment.runs.len() >= 3)
        .map(|experiment| experiment.finding(Quantity::MEDIAN));
    let unchanged = share(medians.map(|finding| matches!(finding.answer, Answer::Unchanged { margin: MARGIN, .. })));
    assert!(unchanged >= 0.8, "{unchanged}");
}

fn missing_samples_are_unknown_and_not_none() {
    for experiment in EXPERIMENTS.iter() {
        for quantity in [Quantity::LEADER_CHANGES, Quantity::FSYNC] {
            let expected = if experiment.effect == Effect::MissingSamples {
                Answer::CannotTell { doubt: Doubt::NotMeasured, more_repeats: None }
            } else {
                Answer::Unchanged { margin: 0.0, certainty: Certainty::Observed }
            };
            assert_eq!(experiment.finding(quantity).answer, expected, "{}", experiment.name());
        }
    }
    let runs = [pool(Effect::None, false)[0].clone(), pool(Effect::MissingSamples, false)[0].clone()];
    let findings = assess(&runs, Reference::Independent(&[]), |_| None);
    let elections = findings.iter().find(|finding| finding.quantity == Quantity::LEADER_CHANGES).unwrap();
    assert_eq!(elections.answer.certainty(), None, "one run of two did not measure it");
}

fn intervals_cover_at_their_stated_rate() {
    let covers =
        |interval: Option<(f64, f64)>, truth: f64| interval.is_some_and(|(low, high)| (low..=high).contains(&truth));
    let repeated = || EXPERIMENTS.iter().filter(|experiment| experiment.runs.len() > 1);
    let times = share(repeated().map(|experiment| {
        let level = experiment.finding(Quantity::MEDIAN).level.as_ref().unwrap();
        covers(level.interval, MEDIAN_MS * experiment.effect.median_factor())
    }));
    let ratios = share(repeated().map(|experiment| {
        covers(experiment.finding(Quantity::MEDIAN).ratio.unwrap().interval, experiment.effect.median_factor())
    }));
    let runs = || EXPERIMENTS.iter().filter(|experiment| !experiment.is_noisy).flat_map(|experiment| &experiment.runs);
    let within = share(runs().map(|run| covers(run.during.get(Quantity::MEDIAN).unwrap().interval, run.median_ms)));
    // The 99th percentile of a normal distribution lies 2.326 standard deviations above its median.
    let untouched = quiet_runs_except(Effect::Tail)
        // Where it falls among failed requests, it has no interval.
        .filter(|run| run.during.get(Quantity::FAILED).unwrap().value == 0.0)
        .map(|run| covers(run.during.get(Quantity::P99).unwrap().interval, run.median_ms * (2.326 * SIGMA).exp()));
    let tail = share(untouched);
    for (name, coverage) in [("times", times), ("ratios", ratios), ("within a run", within), ("p99 within a run", tail)]
    {
        assert!((0.91..=0.985).contains(&coverage), "{name}: {coverage}");
    }
}

/// Returns the runs on a quiet machine of all effects but one.
fn quiet_runs_except(except: Effect) -> impl Iterator<Item = &'static Run> {
    let experiments = EXPERIMENTS.iter().filter(move |experiment| !experiment.is_noisy && experiment.effect != except);
    experiments.flat_map(|experiment| &experiment.runs)
}

fn an_interval_is_no_wider_than_the_spread_of_its_runs_requires() {
    // Student's 97.5 % quantiles for 2 to 5 runs, from the NIST/SEMATECH e-Handbook of Statistical Methods.
    const T: [f64; 4] = [12.706, 4.303, 3.182, 2.776];
    for experiment in EXPERIMENTS.iter().filter(|experiment| experiment.runs.len() > 1) {
        let logs: Vec<f64> =
            experiment.runs.iter().map(|run| run.during.get(Quantity::MEDIAN).unwrap().value.ln()).collect();
        let count = logs.len() as f64;
        let mean = logs.iter().sum::<f64>() / count;
        let variance = logs.iter().map(|log| (log - mean).powi(2)).sum::<f64>() / (count - 1.0);
        let required = 2.0 * T[logs.len() - 2] * (variance / count).sqrt();
        let (low, high) = experiment.finding(Quantity::MEDIAN).level.as_ref().unwrap().interval.unwrap();
        assert!((high / low).ln() <= 1.01 * required, "{}", experiment.name());
    }
}

fn answers_can_be_read_from_their_intervals() {
    let findings: Vec<_> = EXPERIMENTS.iter().flat_map(|experiment| &experiment.findings).collect();
    for finding in &findings {
        let Some((low, high)) = finding.ratio_interval() else { continue };
        let ratio = finding.ratio.unwrap().value;
        let suggests_change = (low > 1.0 || high < 1.0) && !(1.0 / MARGIN..=MARGIN).contains(&ratio);
        assert_eq!(finding.answer.is_change(), suggests_change, "{finding:?}");
    }
    assert!(findings.iter().any(|finding| finding.has_extended_interval()));
}

/// Returns the quantities in which the first variant is found to be worse.
fn worse_in(one: &[Observations], other: &[Observations]) -> Vec<Quantity> {
    let findings = compare(one, other, 1, MARGIN);
    findings.iter().filter(|finding| finding.is_harm()).map(|finding| finding.quantity).collect()
}

fn identical_variants_rarely_differ() {
    let mut random = Random::seed_from_u64(1);
    for is_noisy in [false, true] {
        for repeats in 1..=5 {
            let alarms = share(EFFECTS.repeat(60).into_iter().map(|effect| {
                let runs = draw(&pool(effect, is_noisy), 2 * repeats, &mut random);
                let (one, other) = runs.split_at(repeats);
                !(worse_in(one, other).is_empty() && worse_in(other, one).is_empty())
            }));
            assert!(alarms <= 0.05, "{alarms} with {repeats} repeats, noisy {is_noisy}");
        }
    }
}

fn three_repeats_name_the_worse_variant_and_the_reason() {
    let mut random = Random::seed_from_u64(2);
    for (effect, reason) in [
        (Effect::Median(6.0), Quantity::MEDIAN),
        (Effect::Tail, Quantity::P99),
        (Effect::Failures, Quantity::FAILED),
        (Effect::LostLeases, Quantity::LEASES_LOST),
    ] {
        let named = share([false, true].repeat(30).into_iter().map(|is_noisy| {
            let worse = draw(&pool(effect, is_noisy), 3, &mut random);
            let healthy = draw(&pool(Effect::None, is_noisy), 3, &mut random);
            worse_in(&worse, &healthy).contains(&reason)
        }));
        assert!(named >= 0.95, "{effect:?}: {named}");
    }
}

#[test]
fn two_runs_with_a_large_effect_each_are_reported_with_their_range() {
    let phase = |median_ms: f64| {
        let mut observations = Observations::default();
        observations.set(Quantity::MEDIAN, Observation { count: 1000, ..Observation::new(median_ms) });
        observations
    };
    let findings = assess(&[phase(75.0), phase(192.0)], Reference::Paired(&[phase(4.0), phase(4.0)]), |_| None);
    assert_eq!(findings[0].answer, Answer::Worse(Certainty::EveryRun));
    assert_eq!(findings[0].ratio_interval(), Some((18.75, 48.0)));
    assert_eq!(fault_headline(&findings), "With a slow member, the median put took 120 ms instead of 4.0 ms.");
    assert!(describe(&findings[0]).contains("in each of 2 runs: 75 to 192 ms"));
}

fn harm_is_ranked_from_wrong_answers_to_the_median() {
    let experiment =
        EXPERIMENTS.iter().find(|experiment| experiment.effect == Effect::Median(6.0) && !experiment.is_noisy).unwrap();
    let mut during = experiment.runs[0].during.clone();
    during.set(Quantity::FAILED, Observation::share(5, 1000).unwrap());
    during.set(Quantity::LEASES_LOST, Observation::share(1, 12).unwrap());
    during.set(
        Quantity::MEMBER_NOT_RECOVERED,
        Observation { member: Some("etcd2".to_owned()), recorded_ms: Some(30e3), ..Observation::new(1.0) },
    );
    during.set(Quantity::WRONG_ANSWERS, Observation::new(2.0));
    let findings = assess(&[during], Reference::Paired(&[experiment.runs[0].before.clone()]), |_| None);
    let harms: Vec<Quantity> =
        findings.iter().filter(|finding| finding.is_harm()).map(|finding| finding.quantity).collect();
    assert_eq!(harms[..3], [Quantity::WRONG_ANSWERS, Quantity::MEMBER_NOT_RECOVERED, Quantity::LEASES_LOST]);
    assert_eq!(harms[harms.len() - 2..], [Quantity::P99, Quantity::MEDIAN]);
    let headline = fault_headline(&findings);
    let incidents = "With a slow member, etcd gave 2 wrong answers, and etcd2 did not catch up within the 30 s recorded afterwards.";
    assert!(headline.starts_with(&format!("{incidents} During the fault, the median put took")), "{headline}");
}

#[test]
fn a_closed_loop_that_stalls_is_harm_although_no_request_was_due() {
    let phase = |ok: u64| {
        let levels = PhaseLevels { due: ok, ok, ops_per_s: Some(ok as f64 / 2.0), ..PhaseLevels::default() };
        Observations::from_phase(&levels, true)
    };
    let findings = assess(&[phase(0)], Reference::Paired(&[phase(3000)]), |_| None);
    assert!(fault_headline(&findings).starts_with("With a slow member, throughput was 0/s instead of 1500/s"));
    let findings = assess(&[phase(0), phase(20)], Reference::Paired(&[phase(3000), phase(3000)]), |_| None);
    assert_eq!((findings[0].quantity, findings[0].is_harm()), (Quantity::THROUGHPUT, true));
}

#[test]
fn a_closed_loop_that_waits_for_one_member_is_explained_and_not_called_faster() {
    let [before, during] = [[1500.0, 10.0, 10.0], [140.0, 2.0, 300.0]].map(|values| {
        let mut observations = Observations::default();
        for (quantity, value) in
            [Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::GROUP_MEDIAN].into_iter().zip(values)
        {
            observations.set(quantity, Observation { count: 1000, ..Observation::new(value) });
        }
        observations
    });
    let findings = assess(&[during], Reference::Paired(&[before]), |_| None);
    let median = findings.iter().find(|finding| finding.quantity == Quantity::MEDIAN).unwrap();
    assert!(matches!(median.answer, Answer::CannotTell { doubt: Doubt::LowerLoad, .. }), "{median:?}");
    let headline = fault_headline(&findings);
    assert!(headline.contains("every client waits for the slow requests; to keep the load fixed"), "{headline}");
}

#[test]
fn many_more_failures_are_harm_although_requests_failed_before() {
    let phase = |failed: u64| {
        let mut observations = Observations::default();
        observations.set(Quantity::FAILED, Observation::share(failed, 1000).unwrap());
        [observations]
    };
    assert!(assess(&phase(500), Reference::Paired(&phase(300)), |_| None)[0].is_harm());
    assert!(!assess(&phase(320), Reference::Paired(&phase(300)), |_| None)[0].is_harm());
    let fewer = assess(&phase(0), Reference::Paired(&phase(300)), |_| None);
    assert_eq!(fewer[0].answer, Answer::Better(Certainty::Observed), "a fall is a change too");
}

#[test]
fn a_stall_in_a_baseline_does_not_hide_a_large_effect() {
    let [before, during] = [4.0, 200.0].map(|ms| {
        let mut observations = Observations::default();
        observations.set(Quantity::MEDIAN, Observation { count: 1000, ..Observation::new(2.0) });
        observations.set(Quantity::P99, Observation { count: 1000, ..Observation::new(ms) });
        vec![observations; 3]
    });
    let findings = assess(&during, Reference::Paired(&before), |_| Some(80.0));
    let headline = fault_headline(&findings);
    assert!(headline.contains("the slowest 1 % of puts took 200 ms or more"), "{headline}");
    assert!(headline.contains("The change in p99 latency is not certain, because"), "{headline}");
}

#[test]
fn only_a_failed_recovery_is_described_as_one() {
    for quantity in [Quantity::CLIENTS_NOT_RECOVERED, Quantity::MEMBER_NOT_RECOVERED] {
        for (failures, expected) in [(0.0, "none"), (1.0, "not within the 5.0 s recorded after the fault")] {
            let mut during = Observations::default();
            during.set(quantity, Observation { recorded_ms: Some(5e3), ..Observation::new(failures) });
            let findings = assess(&[during], Reference::Paired(&[Observations::default()]), |_| None);
            assert_eq!(describe(&findings[0]), expected);
        }
    }
}

#[test]
fn saturated_variant_can_win_but_not_lose() {
    for (repeats, saturated_ms, is_worse) in [(1, 0.0, true), (1, 30.0, false), (3, 30.0, false), (1, 3.0, true)] {
        let [slow, fast] = [30.0, 3.0].map(|ms| {
            let mut observations = Observations::default();
            observations.set(Quantity::MEDIAN, Observation { count: 1000, ..Observation::new(ms) });
            observations.distortion.is_saturated = ms == saturated_ms;
            Variant { runs: vec![observations; repeats], ..Variant::default() }
        });
        assert_eq!(slow.compare(&fast, 1, MARGIN).findings[0].is_harm(), is_worse, "{repeats}, {saturated_ms}");
    }
}

#[test]
fn gain_under_a_fault_names_shared_cpus_only_if_they_were_busy() {
    let mut manifest = MANIFEST.clone();
    manifest.generator = None;
    for (ops_per_s, cores, is_named) in [(3000.0, 1.8, true), (3000.0, 0.3, false), (300.0, 1.8, false)] {
        let [before, during] = [1000.0, ops_per_s].map(|ops_per_s| {
            [Observations::from_phase(&PhaseLevels { ops_per_s: Some(ops_per_s), ..PhaseLevels::default() }, true)]
        });
        let assessment = Assessment::new(&during, Reference::Paired(&before), &[], &[], |_| None);
        let mut resources = Resources::default();
        resources.cpu_cores = Some(cores);
        let runs = vec![RunContext { manifest: &manifest, faults: &[], resources }];
        let headline = Headline::new(&Evidence { runs, ..Evidence::new(&assessment, Basis::Fault) }, SUBJECT).text;
        assert_eq!(headline.contains("shared 2 busy CPUs"), is_named, "{headline}");
    }
}

#[test]
fn a_short_stall_is_suspect_only_where_no_percentile_shows_harm() {
    for (median_ms, is_suspect) in [(2.0, true), (50.0, false)] {
        let [before, during] = [[2.0, 10.0], [median_ms, 400.0]].map(|values| {
            let mut observations = Observations::default();
            for (quantity, value) in [Quantity::MEDIAN, Quantity::SLOWEST].into_iter().zip(values) {
                observations.set(quantity, Observation { count: 1000, ..Observation::new(value) });
            }
            [observations]
        });
        let findings = assess(&during, Reference::Paired(&before), |_| None);
        let slowest = findings.iter().find(|finding| finding.quantity == Quantity::SLOWEST).unwrap();
        assert_eq!(slowest.is_suspect(), is_suspect, "{slowest:?}");
    }
}
