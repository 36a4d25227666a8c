//! Composes the names of a quantity from its measure, its subject and its period.

use std::fmt;

use super::catalogue::Measure;
use super::quantity::{Period, Quantity, Subject};

impl Quantity {
    /// Returns the name in tables, as in `app_p50_after`.
    pub fn name(self) -> String {
        let entry = self.measure.entry();
        let name = match self.other_subject() {
            None => entry.name.column.to_owned(),
            Some(subject @ (Subject::Application | Subject::Watches)) => {
                format!("{}_{}", subject.prefix(), entry.short.column)
            }
            Some(subject) => format!("{}_{}", subject.prefix(), entry.name.column),
        };
        match self.other_period() {
            None => name,
            Some(Period::SinceFault) => format!("{name}_since_fault"),
            Some(Period::During) => format!("{name}_during"),
            Some(Period::After) => format!("{name}_after"),
            Some(Period::Stretch) => format!("stretch_{name}"),
        }
    }

    /// Returns its column in the summary of requests, as in `response_due_p99_ms`.
    pub fn column(self) -> String {
        let entry = self.measure.entry();
        if self.subject == Subject::SentRequests {
            format!("service_{}_ms", entry.short.column)
        } else {
            entry.column.to_owned()
        }
    }

    /// Returns the name that it has next to other subjects or times, as `p99` in `service_p99_ms`.
    pub fn short_name(self) -> &'static str {
        self.measure.entry().short.column
    }

    /// Returns the names of its measure in the rules of a gate.
    pub fn rule_names(self) -> &'static [&'static str] {
        self.measure.entry().rule_names
    }

    /// Returns the heading of its axis or its group of columns, as in `response p99`.
    pub fn heading(self) -> String {
        if self.is_latency() {
            format!("response {}", self.short_name().replace('_', "."))
        } else if self.is_failed_share() {
            "not acknowledged (%)".to_owned()
        } else {
            self.title()
        }
    }

    /// Returns the name of a line or column in text, as in `app median afterwards`.
    pub fn title(self) -> String {
        let entry = self.measure.entry();
        let title = match self.other_subject() {
            None if self.other_period().is_none() => entry.name.title.to_owned(),
            None if self.is_failed_share() && self.period == Period::Stretch => "failures".to_owned(),
            None => entry.short.title.to_owned(),
            Some(Subject::SlowestGroup) if self.measure == Measure::Median => "worst group".to_owned(),
            Some(subject) => format!("{} {}", subject.prefix(), entry.short.title),
        };
        match self.other_period() {
            None => title,
            Some(Period::SinceFault) => format!("{title} since the fault"),
            Some(Period::During) => format!("{title} in the fault"),
            Some(Period::After) => format!("{title} afterwards"),
            Some(Period::Stretch) => format!("stretch {title}"),
        }
    }

    /// Returns what explains its value in a list.
    pub fn gloss(self) -> Option<&'static str> {
        self.measure.entry().gloss
    }

    /// Returns the name in a sentence, as in `the application's median latency after the fault`.
    pub fn noun(self) -> String {
        let entry = self.measure.entry();
        let title = entry.short.title;
        let noun = match self.other_subject() {
            None => entry.noun.to_owned(),
            Some(Subject::Application) => format!("the application's {}", entry.noun.trim_start_matches("the ")),
            Some(Subject::Watches) if self.measure == Measure::Median => "the median lateness of watches".to_owned(),
            Some(Subject::Watches) => "the lateness of the slowest watch events".to_owned(),
            Some(subject) => format!("the {title} of {}", subject.noun()),
        };
        match self.other_period() {
            None => noun,
            Some(Period::SinceFault) => format!("{noun} since the fault began"),
            Some(Period::During) => format!("{noun} during the fault"),
            Some(Period::After) => format!("{noun} after the fault"),
            Some(Period::Stretch) => format!("{noun} in one stretch"),
        }
    }
}

/// Writes [`Quantity::column`].
impl fmt::Display for Quantity {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.column())
    }
}

impl Subject {
    fn prefix(self) -> &'static str {
        match self {
            Self::Requests => "request",
            Self::SentRequests => "service",
            Self::SlowestGroup => "group",
            Self::PinnedClients => "pinned",
            Self::Leases => "lease",
            Self::Lock => "lock",
            Self::Watches => "watch",
            Self::Application => "app",
            Self::Cluster => "cluster",
        }
    }

    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::Requests => "all requests",
            Self::SentRequests => "the sent requests",
            Self::SlowestGroup => "the slowest group",
            Self::PinnedClients => "the slowest member's clients",
            Self::Leases => "the leases",
            Self::Lock => "the lock",
            Self::Watches => "the watches",
            Self::Application => "the application",
            Self::Cluster => "the cluster",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use strum::VariantArray;

    use super::*;

    /// Returns each measure of each subject in each period that it can have.
    fn all_quantities() -> BTreeSet<Quantity> {
        let mut quantities = BTreeSet::new();
        for &measure in Measure::VARIANTS {
            for &subject in Subject::VARIANTS {
                quantities.extend(Period::VARIANTS.iter().map(|&period| Quantity { measure, subject, period }));
            }
        }
        // Only the requests of the whole fault have a rate to achieve.
        quantities.retain(|&quantity| quantity.measure != Measure::AchievedRate || quantity == Quantity::ACHIEVED_RATE);
        quantities
    }

    /// The file lists the quantities that verdicts export, the most serious first.
    #[test]
    fn exported_names_and_their_order_are_kept() {
        let expected: Vec<_> = include_str!("../../tests/quantities.txt").lines().collect();
        let mut lines: Vec<_> =
            all_quantities().iter().map(|quantity| format!("{}: {}", quantity.name(), quantity.title())).collect();
        lines.retain(|line| expected.contains(&line.as_str()));
        assert_eq!(lines, expected);
    }
}
