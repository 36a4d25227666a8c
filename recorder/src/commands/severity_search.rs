//! `recorder run --find`: searches for the value at which a fault has the requested effect.
//!
//! Each value is measured by ordinary recorded runs in child processes, which all belong to one sweep, so that tables
//! and plots can use them. [`bisect`] chooses the next value from the results that [`measured`] reads in the run
//! folders. An interrupted search cannot be resumed: it takes minutes only, and each value depends on all results
//! before it.

mod bisect;
pub(crate) mod measured;
mod report;

use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_cluster::access::credentials;
use recorder_engine::app::secrets;
use recorder_engine::run::PlannedRun;
use recorder_system::error::{Error, Result, exit_code};
use recorder_system::units;
use run_folder::Label;
use run_folder::manifest::Role;
use run_folder::shell::quoted;
use run_folder::units::Quantity;
use run_folder::{RunFolder, SweepManifest};
use terminal_text::Width;

use crate::cli::RunOptions;
use crate::cli::aim::SearchTarget;
use crate::commands::sweep::BETWEEN_RUNS_MS;
use crate::launch::Stop;
use crate::launch::progress::{Estimate, SweepProgress};
use crate::plan::find::SearchPlan;
use crate::plan::load::at_load;
use crate::plan::sweep::length_ms;
use crate::resolve::{self, Purpose, Request, ResolvedCluster, requirements};
use crate::series::Series;
use crate::ui::terminal;
use bisect::{Bracket, Next, Search, Verdict};
use measured::Measured;
use report::Row;

/// Records a search and returns the exit code. Must be called while the process has a single thread.
pub(crate) fn record(label: &Label, aim: SearchTarget, options: &RunOptions) -> Result<u8> {
    let plan = SearchPlan::new(label, aim, options)?;
    let places = &options.shared.places;
    let mut first = plan.first()?;
    // The milder bound may be 0, whose run has no real fault.
    let mut severe = plan.run_at(plan.severe, plan.seed)?.1.spec;
    let request = Request { sets_nodes: options.shared.nodes.is_some(), ..Request::new(places, Purpose::Record) };
    let cluster = resolve::cluster(&request, &[&first, &severe])?;
    cluster.fit([&mut first, &mut severe])?;
    let etcd_version = requirements::check_all([&first, &severe], places)?;
    requirements::create_folders(places)?;
    let series = Series::start(&cluster.pin(places), || SweepManifest {
        plan: as_typed(),
        seed: plan.seed,
        repeat: plan.repeat,
        etcd_version,
        ..SweepManifest::new(&places.dir, plan.name.clone(), chrono::Utc::now())
    })?;
    let bounds = Bracket { mild: plan.mild, severe: plan.severe };
    let search = RunningSearch {
        search: Search::new(plan.aim.score(), bounds, plan.scale, plan.tolerance),
        random: Xoshiro256PlusPlus::seed_from_u64(plan.seed),
        series,
        plan: &plan,
        cluster: &cluster,
        capacity: None,
        rows: Vec::new(),
        run_ms: length_ms(&first) + BETWEEN_RUNS_MS,
    };
    search.execute()
}

/// Returns the command line as a comment, which is stored in place of a plan file.
pub(super) fn as_typed() -> String {
    // A line break in an argument would end the comment.
    format!(
        "# a search: recorder {}\n",
        secrets::hide(&credentials::arguments().join(" ")).replace(char::is_control, " ")
    )
}

/// The state of a running search.
struct RunningSearch<'a> {
    plan: &'a SearchPlan,
    cluster: &'a ResolvedCluster,
    search: Search,
    random: Xoshiro256PlusPlus,
    series: Series,
    /// The run that measured the cluster's capacity, if the load is a share of it.
    capacity: Option<RunFolder>,
    rows: Vec<Row>,
    /// Length of a run, including the time until the next one, in milliseconds.
    run_ms: u64,
}

/// Why a search ended.
enum End {
    /// It has a result.
    Answered(Verdict),
    /// After a signal, or because something is missing on the machine.
    Early(Stop),
    /// No run at a value succeeded.
    Failed(String),
    /// The results cannot be stored, or no run can be started.
    Broken(Error),
}

impl RunningSearch<'_> {
    /// Makes runs until there is a result, and returns the exit code.
    fn execute(mut self) -> Result<u8> {
        let runs = self.search.left() * self.plan.repeat as usize;
        terminal::line(format_args!(
            "search {}: finding the fault value at which {}, between {} and {}; at most {runs} runs, about {}",
            self.series.manifest.id,
            self.plan.aim.happens(),
            self.plan.mild,
            self.plan.severe,
            units::in_words(runs as u64 * self.run_ms / 1000)
        ));
        let end = self.search_on().unwrap_or_else(End::Broken);
        self.conclude(end)
    }

    fn search_on(&mut self) -> Result<End> {
        if let Some(end) = self.measure_capacity()? {
            return Ok(end);
        }
        loop {
            match self.search.next() {
                Next::End(verdict) => return Ok(End::Answered(verdict)),
                Next::Measure(value) => {
                    if let Some(end) = self.measure(value)? {
                        return Ok(end);
                    }
                }
            }
        }
    }

    fn measure_capacity(&mut self) -> Result<Option<End>> {
        let Some(mut planned) = self.plan.capacity_run()? else { return Ok(None) };
        planned.spec.seed = u64::from(self.random.random::<u32>());
        let (end, folder) = self.make(planned, Role::Capacity, 1)?;
        if end.is_none() && folder.is_none() {
            return Ok(Some(End::Failed("cannot apply --load because the capacity measurement failed".to_owned())));
        }
        self.capacity = folder;
        Ok(end)
    }

    /// Makes all runs at a value, and keeps the successful ones. Returns the reason if the search ends.
    fn measure(&mut self, value: Quantity) -> Result<Option<End>> {
        let mut row = Row { value, runs: Vec::new(), failed: 0 };
        let mut end = None;
        for repeat in 1..=self.plan.repeat {
            let (role, planned) = self.plan.run_at(value, u64::from(self.random.random::<u32>()))?;
            let (ended, folder) = self.make(planned, role, repeat)?;
            match folder.map(|folder| Measured::of(&folder, self.plan.aim)) {
                Some(Ok(measured)) => row.runs.push(measured),
                Some(Err(error)) => {
                    terminal::error(&error);
                    row.failed += 1;
                }
                // The run has printed its error.
                None => row.failed += 1,
            }
            end = ended;
            if end.is_some() {
                break;
            }
        }
        if row.runs.is_empty() {
            return Ok(end.or_else(|| {
                Some(End::Failed(format!("all runs with fault value {value} failed; see the errors above")))
            }));
        }
        terminal::line(report::line(self.plan.aim, &row));
        self.search.add(value, row.scores(self.plan.aim));
        self.rows.push(row);
        Ok(end)
    }

    /// Makes a run. Returns the reason if the search ends, and the run's folder if it succeeded.
    fn make(&mut self, mut planned: PlannedRun, role: Role, repeat: u32) -> Result<(Option<End>, Option<RunFolder>)> {
        self.cluster.fit([&mut planned.spec])?;
        if let Some(capacity) = self.capacity.as_ref().filter(|_| role != Role::Capacity) {
            planned.spec = at_load(&planned.spec, capacity)?;
        }
        let sweep_progress = self.sweep_progress(repeat, role);
        let run = self.series.append(planned, role, repeat, sweep_progress)?;
        Ok((run.stop.map(End::Early), run.into_finished()))
    }

    /// Returns the position of a run within the maximum number of runs.
    fn sweep_progress(&self, repeat: u32, role: Role) -> SweepProgress {
        let number = self.series.manifest.runs.len() + 1;
        let of_value = if role == Role::Capacity { 0 } else { repeat as usize - 1 };
        let left = (self.search.left() * self.plan.repeat as usize).saturating_sub(of_value).max(1);
        SweepProgress {
            number,
            total: number - 1 + left,
            failed: self.series.count_unfinished(),
            left: Estimate::from_ms(left as u64 * self.run_ms),
            after: Estimate::from_ms((left - 1) as u64 * self.run_ms),
        }
    }

    /// Prints the result and returns the exit code.
    fn conclude(mut self, end: End) -> Result<u8> {
        self.series.end()?;
        let mut printed = Ok(());
        if !self.rows.is_empty() {
            printed = terminal::data(report::table(self.plan, &self.search, &self.rows, Width::for_stdout()));
        }
        for surprise in self.search.surprises() {
            printed = printed.and_then(|()| terminal::data(report::surprise(self.plan.aim, &self.search, &surprise)));
        }
        let Bracket { mild, severe } = self.search.bracket();
        let code = match end {
            End::Answered(verdict) => {
                let (text, code) = report::verdict(self.plan, &self.search, verdict);
                printed = printed.and_then(|()| terminal::data(text));
                code
            }
            End::Early(ended) => {
                if ended == Stop::Interrupted {
                    terminal::line(format_args!("interrupted; remaining search range: {mild} to {severe}"));
                }
                ended.code()
            }
            End::Broken(error) => {
                terminal::error(&error);
                error.code()
            }
            End::Failed(problem) => {
                terminal::error(&Error::run(problem));
                exit_code::RUN_FAILED
            }
        };
        if !self.rows.is_empty() {
            let dir = quoted(&self.series.results().to_string_lossy());
            terminal::line(format_args!(
                "next: analyze severity --dir {dir} --sweep latest; analyze delta --dir {dir} --sweep latest"
            ));
        }
        terminal::fail_if_unprinted(Ok(code), printed)
    }
}
