//! `--until`: repeats a sweep until the effects of its experiments are known exactly enough.
//!
//! After a first stage, each repeat is followed by another one until the 95 % interval of every effect is narrow. Such a
//! *purely sequential* procedure (Y. S. Chow and H. Robbins, "On the asymptotic theory of fixed-width sequential
//! confidence intervals for the mean", Annals of Mathematical Statistics 36(2), 1965) tends to end when the runs happen
//! to agree, so its intervals contain the truth a little less often than they claim: in the simulations below 92 % of
//! the time at worst. C. Stein's two-stage procedure (ibid. 16(3), 1945) is exact, but ignores all runs after the first
//! stage when it estimates their variation, and needs about twice as many.

mod effects;

use std::path::Path;

use findings::{Contrast, REPEATS_MAX};
use recorder_system::error::{OptionError, Result, exit_code};
use recorder_system::units;
use run_folder::in_words::counted;
use run_folder::message::with_hints;
use run_folder::{Label, SweepManifest};

use self::effects::{Effects, EffectsReader};
use crate::cli::aim::metric_name;
use crate::plan::precision::Precision;
use crate::plan::sweep::{Planned, SweepPlan};
use crate::ui::terminal;

/// Number of repeats in the first stage.
const FIRST: u32 = 5;
/// Number of repeats after which a sweep ends unless `--repeat` is given.
const MOST: u32 = 30;

/// Returns the largest number of repeats.
pub(super) fn most(asked: Option<u32>) -> Result<u32> {
    match asked {
        Some(repeat) if repeat < FIRST => {
            let cause = format!("must be at least {FIRST} with --until, where it sets the maximum number of repeats");
            Err(OptionError::invalid("--repeat", cause).value(repeat).into())
        }
        asked => Ok(asked.unwrap_or(MOST)),
    }
}

/// The repeats of a sweep that ends when its effects are known exactly enough.
#[derive(Debug)]
pub(super) struct Until {
    precision: Precision,
    reader: EffectsReader,
    /// The runs of the following repeats, in order.
    later: Vec<Planned>,
    /// The expected number of repeats, as far as it can be told.
    expected: Option<u32>,
    /// The highest number that a run of this sweep had, also one that is no longer in the plan.
    last_number: usize,
    /// What was last said of experiments whose effect cannot be measured.
    left_out: String,
    is_reached: bool,
}

impl Until {
    /// Removes all but the first `repeats` from the plan, which are made later if they are needed.
    pub(super) fn new(precision: Precision, plan: &mut SweepPlan, earlier: Option<&SweepManifest>) -> Self {
        plan.repeat = earlier.map_or(FIRST, |earlier| earlier.repeat);
        let first = plan.runs.partition_point(|run| run.repeat <= plan.repeat);
        Self {
            precision,
            reader: EffectsReader::new(precision.metric),
            later: plan.runs.split_off(first),
            expected: None,
            last_number: earlier.map_or(0, highest_number),
            left_out: String::new(),
            is_reached: false,
        }
    }

    /// Returns the runs that may follow.
    pub(super) fn later(&self) -> &[Planned] {
        &self.later
    }

    /// Returns those of them that are expected to follow.
    pub(super) fn expected(&self) -> &[Planned] {
        &self.later[..self.later.partition_point(|run| Some(run.repeat) <= self.expected)]
    }

    fn most(&self, made: u32) -> u32 {
        self.later.last().map_or(made, |run| run.repeat)
    }

    /// Adds the next repeat to the sweep; at the beginning the first ones.
    pub(super) fn add_repeats(&mut self, sweep: &mut SweepManifest) {
        let repeat = FIRST.max(sweep.repeat + 1).min(self.most(sweep.repeat));
        let number = self.last_number.max(highest_number(sweep)) + 1;
        let added = self.later.drain(..self.later.partition_point(|run| run.repeat <= repeat));
        sweep.runs.extend((number..).zip(added).map(|(number, run)| super::sweep_run(number, &run)));
        sweep.repeat = repeat;
    }

    /// Adds what the first stage lacks, when a sweep with fewer repeats is resumed.
    pub(super) fn complete_first_stage(&mut self, sweep: &mut SweepManifest) {
        if sweep.repeat < FIRST {
            self.add_repeats(sweep);
        }
    }

    /// Returns what is known beforehand of the number of repeats. An earlier finished sweep of the same plan tells how
    /// many are probably needed.
    pub(super) fn outlook(&mut self, sweep: &SweepManifest, results: &Path, repeat_ms: u64) -> String {
        let (most, first) = (self.most(sweep.repeat), sweep.repeat);
        let mut text = format!(
            "starting with {first} repeats, then adding more until each experiment's effect on {} is measured to \
             within {}\nthe limit is {most} repeats, which would take about {}",
            metric_name(self.precision.metric),
            self.precision,
            time(most, repeat_ms)
        );
        if let Some((earlier, needed)) = self.needed_earlier(sweep, results) {
            self.expected = Some(needed.map_or(most, |needed| needed.min(most)));
            text += &format!("\n{}, based on sweep {earlier}", estimate(needed, "total repeat", repeat_ms));
        }
        text
    }

    /// Returns the newest finished sweep of the same plan, and how many repeats it would have needed.
    fn needed_earlier(&mut self, sweep: &SweepManifest, results: &Path) -> Option<(String, Option<u32>)> {
        let ids = SweepManifest::ids(results).ok()?;
        let others = ids.iter().rev().filter(|id| **id != sweep.id && id.ends_with(sweep.name.as_str()));
        let mut others = others.filter_map(|id| SweepManifest::read(results, id).ok());
        let is_same = |other: &SweepManifest| other.is_same_question(sweep) && other.ended_unix_ns.is_some();
        let earlier = others.find(is_same)?;
        let effects = self.reader.read(&earlier, results);
        self.say_left_out(&effects);
        let mut known = effects.values().flatten().peekable();
        known.peek()?;
        let needed = self.needed(known, earlier.repeat);
        Some((earlier.id, needed))
    }

    /// Returns the number of repeats that all these effects need, if it can be estimated.
    fn needed<'a>(&self, effects: impl Iterator<Item = &'a Contrast>, made: u32) -> Option<u32> {
        let needed = effects.map(|effect| repeats_needed(effect, made, self.precision.half_width()));
        needed.collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    /// Reads the effects after a repeat, says how many more are needed, and returns whether one is to be made.
    pub(super) fn goes_on(&mut self, sweep: &SweepManifest, results: &Path, repeat_ms: u64) -> bool {
        let (made, effects) = (sweep.repeat, self.reader.read(sweep, results));
        self.say_left_out(&effects);
        let (precision, name) = (self.precision, metric_name(self.precision.metric));
        let known = || effects.iter().filter_map(|(label, effect)| Some((label, effect.as_ref().ok()?)));
        let mut wide: Vec<(&Label, &Contrast)> =
            known().filter(|(_, effect)| effect.half_width() > precision.half_width()).collect();
        wide.sort_by(|(_, a), (_, b)| b.half_width().total_cmp(&a.half_width()));
        self.is_reached = wide.is_empty() && known().next().is_some();
        if wide.is_empty() {
            terminal::line(match self.is_reached {
                true => format!(
                    "after {made} repeats, every measured effect on {name} has reached the target precision of \
                     {precision}"
                ),
                false => format!(
                    "stopping after {made} repeats: the effect on {name} could not be estimated for any experiment"
                ),
            });
            return false;
        }
        // Failed runs can make the estimate too small.
        let needed = self.needed(wide.iter().map(|(_, effect)| *effect), made).map(|needed| needed.max(made + 1));
        let most = self.most(made);
        self.expected = Some(needed.map_or(most, |needed| needed.min(most)));
        let more = estimate(needed.map(|needed| needed - made), "more repeat", repeat_ms);
        let shown: Vec<String> =
            wide.iter().map(|(label, effect)| format!("{label} ±{}", percent(effect.half_width()))).collect();
        if made < most {
            let is_enough = needed.is_some_and(|needed| needed <= most);
            let limit = if is_enough { String::new() } else { format!("; the limit is {most} repeats") };
            terminal::line(format_args!(
                "after {made} repeats, the least precise {name} result is {}; the sweep {more}{limit}",
                shown[0]
            ));
            return true;
        }
        let advice = match needed {
            Some(needed) => format!("use --resume --repeat {needed} to continue"),
            None => "use a longer --duration or a looser --until".to_owned(),
        };
        let message = format!(
            "reached the limit of {made} repeats before the effect on {name} was measured to within {precision}: {}\n\
             the sweep {more}",
            shown.join(", ")
        );
        terminal::line(with_hints(&message, [advice]));
        false
    }

    fn say_left_out(&mut self, effects: &Effects) {
        let left_out =
            effects.iter().filter_map(|(label, effect)| Some(format!("{label} ({})", effect.as_ref().err()?)));
        let left_out = left_out.collect::<Vec<_>>().join(", ");
        if left_out != self.left_out && !left_out.is_empty() {
            terminal::line(format_args!(
                "note: --until ignores experiments whose effect cannot be measured: {left_out}"
            ));
        }
        self.left_out = left_out;
    }

    /// Returns the exit code of a sweep whose runs are all finished.
    pub(super) fn code(&self) -> u8 {
        if self.is_reached { 0 } else { exit_code::NOT_ANSWERED }
    }
}

/// Returns the number of repeats after which an effect's interval is probably this narrow.
fn repeats_needed(effect: &Contrast, recorded: u32, half_width: f64) -> Option<u32> {
    effect.repeats_needed(recorded, FIRST, |expected| expected.half_width() <= half_width)
}

fn highest_number(sweep: &SweepManifest) -> usize {
    sweep.runs.iter().map(|run| run.number).max().unwrap_or(0)
}

/// Says how many repeats are needed; `None` are more than can be estimated.
fn estimate(needed: Option<u32>, noun: &str, repeat_ms: u64) -> String {
    match needed {
        Some(needed) => format!("probably needs {}, about {}", counted(needed, noun), time(needed, repeat_ms)),
        None => format!("probably needs over {REPEATS_MAX} {noun}s"),
    }
}

fn time(repeats: u32, repeat_ms: u64) -> String {
    units::in_words(u64::from(repeats) * repeat_ms / 1000)
}

/// Formats the distance to the upper end of an interval on the logarithmic scale.
fn percent(half_width: f64) -> String {
    match half_width.exp_m1() * 100.0 {
        percent if percent < 1000.0 => format!("{percent:.1}%"),
        _ => "1000% or more".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand_distr::{Distribution, StandardNormal};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    /// The effect of runs against themselves, or against baselines.
    fn contrast(sides: &[&[f64]]) -> Option<Contrast> {
        let sides: Vec<Vec<_>> = sides.iter().map(|side| side.iter().map(|&value| value.into()).collect()).collect();
        let against = if sides.len() > 1 { findings::Against::Shared(&sides[1..]) } else { findings::Against::Nothing };
        Contrast::new(&sides[0], against, findings::Scale::Linear)
    }

    /// Logarithms of ratios whose true mean is 0, with this standard deviation.
    fn logs(deviation: f64, random: &mut Xoshiro256PlusPlus) -> impl FnMut() -> f64 {
        move || {
            let normal: f64 = StandardNormal.sample(random);
            deviation * normal
        }
    }

    #[test]
    fn intervals_contain_the_truth_about_as_often_as_they_say() {
        const SWEEPS: usize = 1_000;
        let narrow = Precision::parse("p99 ±10%").unwrap().half_width();
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        // From effects that the first stage tells to those that need dozens of repeats.
        for deviation in [0.5, 1.0, 1.5, 2.0, 3.0] {
            let (mut right, mut repeats) = (0, 0);
            for _ in 0..SWEEPS {
                let mut next = logs(deviation * narrow, &mut random);
                let mut found: Vec<f64> = (0..FIRST).map(|_| next()).collect();
                let half_width = loop {
                    let effect = contrast(&[&found]).unwrap();
                    if effect.half_width() <= narrow {
                        break effect.half_width();
                    }
                    found.push(next());
                };
                let mean = found.iter().sum::<f64>() / found.len() as f64;
                right += usize::from(mean.abs() <= half_width);
                repeats += found.len();
            }
            let share = right as f64 / SWEEPS as f64;
            assert!((0.9..0.98).contains(&share), "{share} of the intervals at {deviation}, {repeats} repeats");
        }
    }

    #[test]
    fn the_number_of_repeats_is_that_which_makes_the_interval_narrow() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(2);
        let mut next = logs(0.2, &mut random);
        let mut some = |count: usize| (0..count).map(|_| next()).collect::<Vec<f64>>();
        // Against itself before, and against two baselines in each repeat.
        let (alone, baselines) = (some(400), some(800));
        for sides in [vec![&alone[..]], vec![&alone[..], &baselines[..]]] {
            let effect = contrast(&sides).unwrap();
            assert_eq!(repeats_needed(&effect, 400, effect.half_width() * 1.000_001), Some(400));
            assert_eq!(repeats_needed(&effect, 400, 100.0), Some(FIRST));
            assert_eq!(repeats_needed(&effect, 400, effect.half_width() / 9.0), None);
            // Two thirds of the width take 9/4 of the runs, and those after 400 tell which interval 40 have.
            let needed = repeats_needed(&effect, 400, effect.half_width() / 1.5).unwrap();
            assert!((895..=900).contains(&needed), "{needed}");
            let early: Vec<&[f64]> = sides.iter().map(|side| &side[..side.len() / 10]).collect();
            let early = contrast(&early).unwrap().half_width();
            let needed = repeats_needed(&effect, 400, early).unwrap();
            assert!((25..60).contains(&needed), "{needed}");
        }
        let same = contrast(&[&[0.5, 0.5, 0.5]]).unwrap();
        assert_eq!((same.half_width(), repeats_needed(&same, 3, 0.01)), (0.0, Some(FIRST)));
    }

    #[test]
    fn the_most_repeats_are_no_fewer_than_the_first() {
        assert_eq!((most(None).unwrap(), most(Some(5)).unwrap()), (MOST, 5));
        assert!(most(Some(4)).unwrap_err().to_string().contains("--repeat 4"));
    }
}
