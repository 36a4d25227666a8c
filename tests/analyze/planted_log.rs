//! Imports a log whose requests are known, follows the import's advice, and compares the run with these requests.

use std::fs;

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};
use run_folder::operation::Outcome;

/// The manual's tolerance for starts that are read as ends.
const TOLERANCE_US: i64 = 500_000;
pub(super) const NOT_OFFERED: &str = "the true reading is not offered";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Request {
    pub(super) latency_us: i64,
    pub(super) has_failed: bool,
    pub(super) start_us: i64,
}

impl Request {
    pub(super) fn end_us(self) -> i64 {
        self.start_us + self.latency_us
    }
}

/// How the planted requests came back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Import {
    Right,
    /// Right, but with the warning that its times may be starts.
    RightAndWarned,
    /// Only with the option in that warning.
    Warned,
    /// Only with a command that a refusal offered.
    Asked,
    /// Only with options that a refusal did not offer.
    NotOffered,
}

pub(super) struct PlantedLog {
    pub(super) file_name: &'static str,
    pub(super) text: String,
    pub(super) requests: Vec<Request>,
    /// Parts of the true command: the unit of the times, and the meaning of the latency's column.
    pub(super) answers: [String; 2],
}

impl PlantedLog {
    /// Fails if the import returns other requests without a warning, or if its advice does not help.
    pub(super) fn import(&self) -> Result<Import, String> {
        let place = Workplace::new();
        fs::write(place.path().join(self.file_name), &self.text).unwrap();
        let command = format!("import {} --fault none", self.file_name);
        let first = run(&mut place.analyze(&command));
        if first.code == Some(0) {
            return self.judge(&place, &command, &first.stderr)?.ok_or(format!("other requests: {}", first.stderr));
        }
        let offers = first.stderr.lines().filter_map(|line| line.strip_prefix("    analyze "));
        for offer in offers.filter(|offer| self.answers.iter().all(|answer| offer.contains(answer))) {
            let answered = run(&mut place.analyze(offer));
            if answered.code != Some(0) {
                return Err(format!("`{offer}` does not settle it: {}", answered.stderr));
            }
            if self.judge(&place, offer, &answered.stderr)?.is_some() {
                return Ok(Import::Asked);
            }
        }
        Err(format!("{NOT_OFFERED}: {}", first.stderr))
    }

    /// Returns how the run that a command has imported gives the planted requests; `None` if it does not.
    fn judge(&self, place: &Workplace, command: &str, messages: &str) -> Result<Option<Import>, String> {
        let advice = messages.split_once("import it again with ").and_then(|(_, rest)| rest.split_once(','));
        Ok(match (self.take_run(place), advice) {
            (true, None) => Some(Import::Right),
            (true, Some(_)) => Some(Import::RightAndWarned),
            (false, None) => None,
            (false, Some((option, _))) => {
                self.is_right_with(place, &format!("{command} {option}"))?.then_some(Import::Warned)
            }
        })
    }

    fn is_right_with(&self, place: &Workplace, command: &str) -> Result<bool, String> {
        let finished = run(&mut place.analyze(command));
        if finished.code != Some(0) || finished.stderr.contains("warning") {
            return Err(format!("`{command}` does not settle it: {}", finished.stderr));
        }
        Ok(self.take_run(place))
    }

    /// Removes the imported run, and returns whether it had the planted requests.
    fn take_run(&self, place: &Workplace) -> bool {
        let rows = Recorded::only_one_in(&place.results()).rows();
        fs::remove_dir_all(place.results()).unwrap();
        let imported = rows.iter().map(|row| {
            let start_ns = row.start_ns.unwrap_or(row.end_ns);
            let has_failed = row.outcome != Outcome::Ok;
            Request { latency_us: (row.end_ns - start_ns) / 1000, has_failed, start_us: start_ns / 1000 }
        });
        let [imported, planted] = [imported.collect(), self.requests.clone()].map(normalize);
        imported.len() == planted.len()
            && imported.iter().zip(planted).all(|(one, other)| {
                (one.start_us - other.start_us).abs() <= TOLERANCE_US
                    && *one == Request { start_us: one.start_us, ..other }
            })
    }
}

fn normalize(mut requests: Vec<Request>) -> Vec<Request> {
    let first_us = requests.iter().map(|request| request.start_us).min().unwrap();
    for request in &mut requests {
        request.start_us -= first_us;
    }
    requests.sort_unstable();
    requests
}
