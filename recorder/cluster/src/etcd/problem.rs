//! Why a member is not healthy.

use std::fmt;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

/// Why a member is not healthy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The alarms that it raises, as in `NOSPACE`.
    pub alarms: Vec<String>,
    /// The other causes, the most important first.
    pub causes: Vec<String>,
    /// A quotation from its log, as [`recorder_faults::docker::logs::quoted`] returns it.
    pub log: String,
}

impl Problem {
    /// Returns a problem with a single cause.
    pub fn new(cause: impl Into<String>) -> Self {
        Self { causes: vec![cause.into()], ..Self::default() }
    }

    /// Returns the problem in one line, without a quotation that takes several.
    pub fn summary(&self) -> String {
        let log = if self.log.contains('\n') { String::new() } else { self.log.clone() };
        Self { log, ..self.clone() }.to_string().lines().next().unwrap_or_default().to_owned()
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let alarms = self.alarms.iter().map(|alarm| format!("alarm {alarm}"));
        write!(f, "{}{}", alarms.chain(self.causes.iter().cloned()).format("; "), self.log)
    }
}

/// Serializes an optional problem as a string, which is what JSON output has.
pub(crate) mod as_text {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::Problem;

    pub(crate) fn serialize<S: Serializer>(problem: &Option<Problem>, serializer: S) -> Result<S::Ok, S::Error> {
        problem.as_ref().map(Problem::to_string).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Problem>, D::Error> {
        Ok(Option::<String>::deserialize(deserializer)?.map(Problem::new))
    }
}
