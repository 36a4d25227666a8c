//! Collects everything that is ambiguous about a log into one error, with one command that answers it.

use std::fmt;
use std::path::Path;

use run_folder::shell::quoted;

use super::Options;
use super::columns::ColumnMeaning;
use super::number::DecimalMark;
use crate::{Error, Result};

const QUESTIONS_MAX: usize = 50;

/// An option that answers a question.
#[derive(Debug, Clone)]
pub(super) enum Answer {
    Column(ColumnMeaning),
    Decimal(DecimalMark),
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Column(meaning) => write!(f, "--column {}", quoted(&meaning.to_string())),
            Self::Decimal(DecimalMark::Point) => f.write_str("--decimal point"),
            Self::Decimal(DecimalMark::Comma) => f.write_str("--decimal comma"),
        }
    }
}

/// Why a log is refused.
#[derive(Debug)]
pub(super) struct Question {
    text: String,
    /// Empty if only a change to the file helps. Of two readings, it is the one with the longer latencies.
    proposal: Vec<Answer>,
}

impl Question {
    pub(super) fn new(text: String, proposal: impl IntoIterator<Item = Answer>) -> Self {
        Self { text, proposal: proposal.into_iter().collect() }
    }

    /// Lists the choices, and proposes the first one.
    pub(super) fn with_choices(problem: &str, choices: &[Answer]) -> Self {
        let options: Vec<String> = choices.iter().map(Answer::to_string).collect();
        Self::new(format!("{problem}\nhint: use either {}", options.join(" or ")), choices.first().cloned())
    }

    pub(super) fn at_line(self, number: usize) -> Self {
        Self { text: format!("line {number} {}", self.text), ..self }
    }

    pub(super) fn into_error(self, path: &Path) -> Error {
        Error::import(path, self.text)
    }
}

impl From<String> for Question {
    fn from(text: String) -> Self {
        Self::new(text, None)
    }
}

impl From<Error> for Question {
    fn from(error: Error) -> Self {
        match error {
            Error::Import { problem, .. } => problem.into(),
            other => other.to_string().into(),
        }
    }
}

/// Reads the log at `path`. After a question it tries again with the proposed answer, but only to find the next question.
pub(super) fn ask_all<T>(path: &Path, options: &Options, read: impl Fn(&Options) -> Result<T, Question>) -> Result<T> {
    let mut question = match read(options) {
        Ok(log) => return Ok(log),
        Err(question) => question,
    };
    let mut trial = options.clone();
    let mut texts = vec![question.text];
    while !question.proposal.is_empty() && texts.len() < QUESTIONS_MAX {
        for answer in question.proposal {
            match answer {
                Answer::Column(meaning) => trial.columns.push(meaning),
                Answer::Decimal(mark) => trial.decimal = trial.decimal.or(Some(mark)),
            }
        }
        question = match read(&trial) {
            Err(next) if !texts.contains(&next.text) => next,
            _ => break,
        };
        texts.push(question.text);
    }
    let mut text = texts.join("\nalso: ");
    let added = added_options(options, &trial);
    if !added.is_empty() {
        text += &format!("\nhint: correct any wrong guess in this command, and run it:\n  {}{added}", options.command);
    }
    Err(Error::import(path, text))
}

/// Returns the options that `trial` adds, with only the last meaning of each column.
fn added_options(given: &Options, trial: &Options) -> String {
    let mut meanings: Vec<ColumnMeaning> = Vec::new();
    for meaning in &trial.columns[given.columns.len()..] {
        meanings.retain(|earlier| earlier.column != meaning.column);
        meanings.push(meaning.clone());
    }
    let decimal = if given.decimal.is_none() { trial.decimal.map(Answer::Decimal) } else { None };
    meanings.into_iter().map(Answer::Column).chain(decimal).map(|answer| format!(" {answer}")).collect()
}
