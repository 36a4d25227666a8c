//! The parts of a sweep that several machines make: each makes whole repeats, with baselines and controls of their own.

use std::str::FromStr;

use chrono::{DateTime, TimeDelta, Utc};
use serde::{Deserialize, Serialize};

/// One part of a sweep, as in `3/10`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Part {
    /// Its number, from 1.
    pub number: u32,
    /// Number of parts.
    pub of: u32,
}

/// Maximum number of parts. A run's name can be as many seconds late.
pub const PARTS_MAX: u32 = 1_000;

impl Part {
    /// Whether it makes the repeat with this number.
    pub fn has(self, repeat: u32) -> bool {
        repeat % self.of == self.number % self.of
    }

    /// Returns the next time whose second belongs to this part alone, so that the folders of all parts have different
    /// names, whichever machine makes them.
    pub(crate) fn next_second(self, time: DateTime<Utc>) -> DateTime<Utc> {
        let wait_s = (i64::from(self.number) - time.timestamp()).rem_euclid(i64::from(self.of));
        time + TimeDelta::seconds(wait_s)
    }
}

impl std::fmt::Display for Part {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

impl FromStr for Part {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.split_once('/').and_then(|(number, of)| Some((number.parse().ok()?, of.parse().ok()?)));
        match numbers {
            // Kubernetes counts from 0, without a way to add 1.
            Some((0, of)) if (1..=PARTS_MAX).contains(&of) => Ok(Self { number: of, of }),
            Some((number, of)) if (1..=of).contains(&number) && of <= PARTS_MAX => Ok(Self { number, of }),
            _ => Err(format!("expected K/N, such as 3/10 for the third of ten parts (at most {PARTS_MAX} parts)")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_repeat_and_every_second_belong_to_one_part() {
        let parts: Vec<Part> = (1..=3).map(|number| format!("{number}/3").parse().unwrap()).collect();
        for number in 1..=9 {
            assert_eq!(parts.iter().filter(|part| part.has(number)).count(), 1);
            let now = DateTime::from_timestamp(1_800_000_000 + i64::from(number), 0).unwrap();
            let mut seconds: Vec<_> = parts.iter().map(|part| part.next_second(now)).collect();
            seconds.sort();
            assert_eq!(seconds, [0, 1, 2].map(|later| now + TimeDelta::seconds(later)));
        }
        assert_eq!((1..=6).filter(|repeat| parts[0].has(*repeat)).collect::<Vec<_>>(), [1, 4]);
    }

    #[test]
    fn what_is_no_part_is_refused() {
        for text in ["", "3", "4/3", "0/0", "1/0", "1/1001", "-1/3", "1/3/5", "a/b"] {
            assert!(text.parse::<Part>().is_err(), "{text}");
        }
        for text in ["10/10", "0/10"] {
            assert_eq!(text.parse::<Part>().unwrap().to_string(), "10/10");
        }
    }
}
