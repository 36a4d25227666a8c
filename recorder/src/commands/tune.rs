//! `recorder tune`: finds the shortest timeouts of etcd with which a cluster keeps its leader through given disturbances.
//!
//! Every pair of timeouts is tried in recorded runs, which all belong to one sweep. [`search`] chooses the next election
//! timeout from the results so far; [`crate::plan::tune`] says what happens in a run; [`run_folder::disturbances`] judges
//! it.

mod report;
mod search;
mod surroundings;

use std::time::{Duration, Instant};

use findings::text::interference;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_engine::run::PlannedRun;
use recorder_system::error::{Error, OptionError, Result, exit_code};
use recorder_system::units;
use run_folder::disturbances::{Disturbances, Resilience};
use run_folder::manifest::Role;
use run_folder::operation::Outcome;
use run_folder::sample::metric::RAFT_TERM;
use run_folder::shell::quoted;
use run_folder::{Label, Manifest, RunFolder, SweepManifest, reader};
use terminal_text::Width;

use self::report::Report;
use self::search::Search;

use crate::cli::{ClusterKind, Places, TuneCommand};
use crate::commands::like::Imitation;
use crate::commands::severity_search::as_typed;
use crate::commands::sweep::BETWEEN_RUNS_MS;
use crate::launch::Stop;
use crate::launch::progress::{Estimate, SweepProgress};
use crate::plan::tune::{ETCD_DEFAULTS, Timeouts, TunePlan};
use crate::plan::{drawn_seed, sweep};
use crate::resolve::{self, Purpose, Request, ResolvedCluster, requirements};
use crate::series::Series;
use crate::ui::terminal;

/// Rounds without a needless election that timeouts need: at most 10 % of the disturbances cause one then, with 95 %
/// probability.
const ROUNDS: u64 = 30;
/// With fewer rounds, every second disturbance could cause an election.
const ROUNDS_MIN: u64 = 5;
/// Further attempts after a failed run.
const RETRIES: u32 = 2;
/// Time to start a cluster, beside that between two runs.
const STARTING_MS: u64 = 2_000;

/// Makes the trials, prints the result, and returns the exit code. Must be called while the process has a single thread.
pub(crate) fn record(typed: &TuneCommand) -> Result<u8> {
    let mut places = Places { cluster: ClusterKind::Sandbox, endpoints: None, ..typed.places.clone() };
    let budget = Duration::from_millis(typed.budget.0);
    let mut nodes = typed.nodes;
    let mut imitation = (!typed.like.is_empty()).then(|| Imitation::read(&typed.like)).transpose()?;
    if let Some(imitation) = &mut imitation {
        imitation.set_version(&mut places.etcd);
        imitation.set_nodes(&mut nodes);
        imitation.print();
    }
    let found = surroundings::find(typed, imitation.as_ref().map(|imitation| &imitation.description))?;
    let plan = TunePlan::new(found.surroundings, typed.survive.clone(), nodes.unwrap_or_default(), places.clone())?;
    let rounds = rounds_within(&plan, budget)?;
    let seed = typed.seed.unwrap_or_else(drawn_seed);
    let mut first = plan.run_at(plan.first(), 1, seed)?;
    let cluster = resolve::cluster(&Request::new(&places, Purpose::Record), &[&first.spec])?;
    cluster.fit([&mut first.spec])?;
    let etcd_version = requirements::check_all([&first.spec], &places)?;
    requirements::create_folders(&places)?;
    let series = Series::start(&places, || SweepManifest {
        plan: as_typed(),
        seed,
        etcd_version: etcd_version.clone(),
        ..SweepManifest::new(&places.dir, Label::new("tune").expect("a valid label"), chrono::Utc::now())
    })?;
    let tuning = Tuning {
        plan: &plan,
        cluster: &cluster,
        random: Xoshiro256PlusPlus::seed_from_u64(seed),
        series,
        ends: Instant::now() + budget,
        rounds,
        tried: Vec::new(),
        finished: Vec::new(),
    };
    let about = [found.network, found.disk, format!("etcd {etcd_version}")];
    tuning.execute(budget, typed.json, about)
}

/// Returns how many rounds a pair of timeouts gets, so that there is time for these and for a run of the next ones.
fn rounds_within(plan: &TunePlan, budget: Duration) -> Result<u64> {
    let needed = |rounds: u64| {
        rounds_time(plan, plan.first(), rounds) + run_time(plan, plan.first(), rounds.min(plan.rounds_max()))
    };
    let rounds = (ROUNDS_MIN..=ROUNDS).rev().find(|rounds| needed(*rounds) <= budget);
    rounds.ok_or_else(|| {
        let cause = format!(
            "is too short: the shortest search, which tests two election timeouts {ROUNDS_MIN} times each, takes {}",
            units::in_words(needed(ROUNDS_MIN).as_secs() + 1)
        );
        OptionError::new("--budget", cause).hint("raise --budget to at least that duration").into()
    })
}

/// Returns timeouts that users compare the result with: etcd's own, and the costs of longer and shorter ones.
fn others(plan: &TunePlan, held: Timeouts) -> impl Iterator<Item = Timeouts> {
    let [longer, shorter] = [2 * held.election_ms, Search::election_ms(held.election_ms, -1)];
    [plan.rule_of_thumb(), ETCD_DEFAULTS, plan.with_election(longer), plan.with_election(shorter)]
        .into_iter()
        .filter(|timeouts| plan.can_keep_leader(*timeouts))
}

/// Returns the time of the runs that a number of rounds takes.
fn rounds_time(plan: &TunePlan, timeouts: Timeouts, rounds: u64) -> Duration {
    let (whole, rest) = (rounds / plan.rounds_max(), rounds % plan.rounds_max());
    let last = if rest > 0 { run_time(plan, timeouts, rest) } else { Duration::ZERO };
    run_time(plan, timeouts, plan.rounds_max()) * whole as u32 + last
}

fn run_time(plan: &TunePlan, timeouts: Timeouts, rounds: u64) -> Duration {
    // Runs are planned with valid options here, and one that is not has no length.
    let length_ms = plan.run_at(timeouts, rounds, 0).map_or(0, |planned| sweep::length_ms(&planned.spec));
    Duration::from_millis(length_ms + BETWEEN_RUNS_MS + STARTING_MS)
}

/// Timeouts with the results of their runs.
#[derive(Debug, Clone)]
struct Tried {
    timeouts: Timeouts,
    resilience: Resilience,
}

impl Tried {
    fn has_held(&self) -> bool {
        self.resilience.needless == 0 && self.resilience.disturbed >= ROUNDS_MIN
    }
}

/// Why the trials ended early.
enum End {
    /// The next run would not fit into the budget.
    OutOfTime,
    /// After a signal, or because something is missing on the machine.
    Early(Stop),
    /// Several runs at the same timeouts failed.
    Failed,
    /// The results cannot be stored, or no run can be started.
    Broken(Error),
}

/// The state of running trials.
struct Tuning<'a> {
    plan: &'a TunePlan,
    cluster: &'a ResolvedCluster,
    random: Xoshiro256PlusPlus,
    series: Series,
    /// When the budget is used up.
    ends: Instant,
    /// Rounds that timeouts get.
    rounds: u64,
    tried: Vec<Tried>,
    finished: Vec<Manifest>,
}

impl Tuning<'_> {
    fn execute(mut self, budget: Duration, is_json: bool, about: [String; 3]) -> Result<u8> {
        let first = self.plan.first();
        let compared = others(self.plan, first).map(|other| run_time(self.plan, other, self.plan.rounds_max()));
        let expected = rounds_time(self.plan, first, self.rounds) + compared.sum::<Duration>();
        terminal::line(format_args!(
            "tune {}: {}\ntesting each election timeout up to {} times with {}\nthis takes about {} if a {} ms \
             election timeout is enough; the time limit is {}",
            self.series.manifest.id,
            about.join(", "),
            self.rounds,
            self.plan.survive_in_words(),
            units::in_words(expected.min(budget).as_secs()),
            first.election_ms,
            units::in_words(budget.as_secs())
        ));
        let (mut end, held) = self.search();
        let is_shortest = end.is_none();
        if matches!(end, None | Some(End::OutOfTime)) {
            end = self.compare(held);
        }
        self.series.end()?;
        let mut report = Report::new(self.plan, about, &self.series.manifest.id, &self.tried, held, is_shortest);
        report.interference = interference::describe_runs(&self.finished.iter().collect::<Vec<_>>(), "run");
        let mut printed = Ok(());
        if !self.tried.is_empty() {
            printed = terminal::data(if is_json { report.json()? } else { report.text(Width::for_stdout()) });
            let dir = quoted(&self.series.results().to_string_lossy());
            terminal::verbatim(format_args!("next: analyze plot --dir {dir} --sweep latest --kind timeouts"));
        }
        let outcome = match end {
            Some(End::Early(ended)) => Ok(ended.code()),
            Some(End::Broken(error)) => Err(error),
            _ if held.is_some() => Ok(0),
            Some(End::Failed) => Err(Error::run(
                "tuning stopped because several runs with the same timeouts failed; see the errors above",
            )),
            _ => {
                if self.tried.is_empty() {
                    terminal::error(
                        &Error::new("no run finished within --budget").hint("fix any errors above, or raise --budget"),
                    );
                }
                Ok(exit_code::NOT_ANSWERED)
            }
        };
        terminal::fail_if_unprinted(outcome, printed)
    }

    /// Searches the shortest election timeout that holds. Returns the reason if it ended early, and the best timeouts.
    fn search(&mut self) -> (Option<End>, Option<Timeouts>) {
        let first_ms = self.plan.first().election_ms;
        let mut search = Search::new(first_ms, self.plan.election_range_ms());
        let at = |plan: &TunePlan, step| plan.with_election(Search::election_ms(first_ms, step));
        let mut end = None;
        while let (Some(step), None) = (search.next(), &end) {
            let timeouts = at(self.plan, step);
            end = self.try_for(timeouts, self.rounds);
            let has_failed = matches!(end, Some(End::Failed));
            if has_failed && self.tried.iter().any(|tried| tried.timeouts != timeouts) {
                // Other timeouts worked, so it is these that make the runs fail.
                end = None;
            }
            if end.is_none() {
                search.add(step, !has_failed && self.tried(timeouts).is_some_and(Tried::has_held));
            }
        }
        // Without one that had all its rounds, the one with most of them.
        let most = self.tried.iter().filter(|tried| tried.has_held()).max_by_key(|tried| tried.resilience.disturbed);
        let held = search.held().map(|step| at(self.plan, step));
        (end, held.or(most.map(|tried| tried.timeouts)))
    }

    /// Tries the timeouts that users compare the result with, as far as there is time. Returns the reason if no further
    /// runs are possible.
    fn compare(&mut self, held: Option<Timeouts>) -> Option<End> {
        for timeouts in others(self.plan, held.unwrap_or_else(|| self.plan.first())) {
            if self.tried(timeouts).is_some() {
                continue;
            }
            match self.try_for(timeouts, self.rounds.min(self.plan.rounds_max())) {
                Some(End::OutOfTime | End::Failed) | None => {}
                early => return early,
            }
        }
        None
    }

    fn tried(&self, timeouts: Timeouts) -> Option<&Tried> {
        self.tried.iter().find(|tried| tried.timeouts == timeouts)
    }

    /// Tries timeouts until they had this many rounds or a needless election. Returns the reason if it ended early.
    fn try_for(&mut self, timeouts: Timeouts, rounds: u64) -> Option<End> {
        let mut resilience = Resilience::default();
        let end = self.make_rounds(timeouts, rounds, &mut resilience).unwrap_or_else(|error| Some(End::Broken(error)));
        if resilience.disturbed > 0 {
            let tried = Tried { timeouts, resilience };
            terminal::line(report::line(&tried));
            self.tried.push(tried);
        }
        end
    }

    fn make_rounds(&mut self, timeouts: Timeouts, rounds: u64, sum: &mut Resilience) -> Result<Option<End>> {
        let (mut runs, mut failed) = (0, 0);
        while sum.needless == 0 && sum.disturbed < rounds {
            let of_run = (rounds - sum.disturbed).min(self.plan.rounds_max());
            if Instant::now() + run_time(self.plan, timeouts, of_run) > self.ends {
                return Ok(Some(End::OutOfTime));
            }
            runs += 1;
            let (ended, folder) = self.make(timeouts, of_run, runs)?;
            self.finished.extend(folder.as_ref().map(RunFolder::manifest).transpose()?);
            match folder.map(|folder| measured(&folder)).transpose()? {
                Some(run) if run.disturbed > 0 => {
                    sum.disturbed += run.disturbed;
                    sum.needless += run.needless;
                    sum.failovers_ns.extend(run.failovers_ns);
                }
                // The run has printed its error.
                _ => failed += 1,
            }
            if let Some(ended) = ended {
                return Ok(Some(End::Early(ended)));
            }
            if failed > RETRIES {
                return Ok(Some(End::Failed));
            }
        }
        Ok(None)
    }

    /// Makes a run. Returns the reason if it was the last one, and the run's folder if it has finished.
    fn make(&mut self, timeouts: Timeouts, rounds: u64, repeat: u32) -> Result<(Option<Stop>, Option<RunFolder>)> {
        let mut planned: PlannedRun = self.plan.run_at(timeouts, rounds, u64::from(self.random.random::<u32>()))?;
        self.cluster.fit([&mut planned.spec])?;
        let number = self.series.manifest.runs.len() + 1;
        let left = self.ends.saturating_duration_since(Instant::now());
        // The number of runs depends on their results; at this length, the budget has room for so many.
        let room = left.as_millis() / run_time(self.plan, timeouts, rounds).as_millis().max(1);
        let sweep_progress = SweepProgress {
            number,
            total: number - 1 + (room as usize).max(1),
            failed: self.series.count_unfinished(),
            left: Estimate::from_ms(left.as_millis() as u64),
            after: Estimate::from_ms(left.saturating_sub(run_time(self.plan, timeouts, rounds)).as_millis() as u64),
        };
        let run = self.series.append(planned, Role::Experiment, repeat, sweep_progress)?;
        Ok((run.stop, run.into_finished()))
    }
}

/// Judges a finished run.
fn measured(folder: &RunFolder) -> Result<Resilience> {
    let mut disturbances = Disturbances::new(&reader::faults(folder)?);
    reader::each_sample(folder, |sample| {
        if sample.metric == RAFT_TERM {
            disturbances.add_term(sample.time_ns, sample.value as u64);
        }
    })?;
    reader::each_operation(folder, |operation| {
        if let (Outcome::Ok, true, Some(sent_ns)) = (operation.outcome, operation.kind.is_write(), operation.start_ns) {
            disturbances.add_write(sent_ns, operation.end_ns);
        }
    })?;
    Ok(disturbances.judge())
}
