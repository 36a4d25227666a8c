//! Parses the words in a log's columns of status, kind and phase. An unknown word is an error, never a success.

use std::collections::HashMap;
use std::sync::LazyLock;

use http::StatusCode;
use run_folder::operation::Kind;

use super::operations::LoggedPhase;

const SUCCESS: &str = "ok pass passed succeeded success successful true yes";
const FAILURE: &str = "aborted canceled cancelled deadline err error fail failed failure false ko no refused timed \
                       timeout unavailable unknown unsent";
const NO_ERROR: &str = "0 false n n_a na nan nil no no_error noerror none null ok success undefined";
const UNKNOWN_WORD: &str =
    "write ok or failed in that column, or name its word for a success with --column NAME=status:WORD";
const KINDS: [(Kind, &str); 6] = [
    (Kind::Put, "insert put set update write"),
    (Kind::Get, "get range read"),
    (Kind::GetSerializable, "get_serializable"),
    (Kind::Txn, "cas transaction txn"),
    (Kind::Delete, "del delete"),
    (Kind::List, "list scan"),
];

/// The HTTP status for each of its spellings in snake case, such as `no_content` and `204_no_content`.
static HTTP_STATUSES: LazyLock<HashMap<String, i64>> = LazyLock::new(|| {
    let mut statuses = HashMap::new();
    for code in 200..600 {
        if let Some(reason) = StatusCode::from_u16(code).ok().and_then(|status| status.canonical_reason()) {
            statuses.insert(snake_case(reason), i64::from(code));
            statuses.insert(snake_case(&format!("{code} {reason}")), i64::from(code));
        }
    }
    statuses
});

/// How a column says whether a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StatusColumn {
    /// By a word or an HTTP status. Its 0 and 1 could each mean either.
    Status,
    /// True or 1 for a success.
    Success,
    /// True or 1 for a failure.
    Failed,
    /// 0 for a success.
    ExitCode,
    /// Empty, false, 0 or an HTTP status of success for a success.
    Error,
}

/// What a cell says about its request. Of several columns' reports, the greatest counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Report {
    /// An empty cell that should have a value.
    Blank,
    /// An empty cell in a column of errors. A request can also fail without a message.
    NoError,
    /// A number such as HTTP's 302.
    UnknownCode,
    Success,
    /// It may name an error that the other columns do not show.
    UnknownWord,
    Failure,
}

impl Report {
    /// Returns whether the request failed, if this tells.
    pub(super) fn is_failure(self) -> Option<bool> {
        match self {
            Self::Failure => Some(true),
            Self::Success | Self::NoError => Some(false),
            Self::Blank | Self::UnknownCode | Self::UnknownWord => None,
        }
    }
}

impl StatusColumn {
    pub(super) fn report(self, cell: &str) -> Report {
        match self.is_failure(cell) {
            Ok(true) => Report::Failure,
            Ok(false) if cell.is_empty() => Report::NoError,
            Ok(false) => Report::Success,
            Err(_) if cell.is_empty() => Report::Blank,
            Err(_) if cell.parse::<i64>().is_ok() => Report::UnknownCode,
            Err(_) => Report::UnknownWord,
        }
    }

    pub(super) fn from_name(name: &str) -> Option<Self> {
        let names = [
            (Self::Status, "code http_code http_status outcome response_code result status status_code"),
            (Self::Success, "is_ok ok succeeded success"),
            (Self::ExitCode, "exit exit_code exit_status grpc_code rc return_code"),
            (Self::Error, "err error error_code error_message error_msg errors exception failure"),
            (Self::Failed, "failed is_error"),
        ];
        names.into_iter().find(|(_, names)| is_among(name, names)).map(|(column, _)| column)
    }

    /// Returns its meaning for `--column`.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Status => "status",
            Self::Success => "success",
            Self::Failed => "failed",
            Self::ExitCode => "exit_code",
            Self::Error => "error",
        }
    }

    /// Returns whether a cell reports a failure, or else what it should hold.
    pub(super) fn is_failure(self, cell: &str) -> Result<bool, &'static str> {
        let word = snake_case(cell);
        // pandas saves whole numbers as `0.0`.
        let number = cell.strip_suffix(".0").unwrap_or(cell).parse::<i64>();
        let code = match HTTP_STATUSES.get(&word) {
            Some(code) if self != Self::ExitCode => Ok(*code),
            _ => number,
        };
        match (self, code) {
            (Self::Error, Ok(200..300)) => Ok(false),
            (Self::Error | Self::ExitCode, Ok(code)) => Ok(code != 0),
            (Self::Error, _) => Ok(!(cell.chars().all(|c| "-[]{}".contains(c)) || is_among(&word, NO_ERROR))),
            // curl and vegeta write the HTTP status 0 if no response came.
            (Self::Success, Ok(code @ (0 | 1 | 200..300 | 400..600))) => Ok(code == 0 || code >= 400),
            (Self::Failed, _) if is_among(&word, "0 0_0 false no") => Ok(false),
            (Self::Failed, _) if is_among(&word, "1 1_0 true yes") => Ok(true),
            (Self::Failed, _) => Err("write true or false in that column"),
            (Self::Status, Ok(code @ (200..300 | 400..600))) => Ok(code >= 400),
            (Self::Status, Ok(_)) => Err("use --column to call it exit_code if 0 is a success, or success if 1 is"),
            _ if is_among(&word, SUCCESS) => Ok(false),
            // `no` begins both `no leader` and `no change`.
            _ if word.starts_with("no_") => Err(UNKNOWN_WORD),
            _ if mentions_failure(cell) => Ok(true),
            _ => Err(UNKNOWN_WORD),
        }
    }
}

/// Refuses a word that would report a failure if its column were a status.
pub(super) fn check_ignored(cell: &str) -> Result<(), &'static str> {
    let is_failure =
        ["error", "fail", "failed", "failure", "timeout"].iter().any(|word| cell.eq_ignore_ascii_case(word));
    if is_failure { Err("use --column to call it status if it says which requests failed") } else { Ok(()) }
}

/// Whether a cell in the column of latencies stands for a failure. The script for disk delays writes NaN.
pub(super) fn replaces_latency(cell: &str) -> bool {
    cell.eq_ignore_ascii_case("nan") || cell == "-1" || mentions_failure(cell)
}

/// Whether a cell could be an error message, such as `connection refused`.
pub(super) fn mentions_failure(cell: &str) -> bool {
    snake_case(cell).split('_').any(|part| is_among(part, FAILURE))
}

/// Whether a cell that counts as an error could have been meant otherwise, unlike `1`, `true` and `timeout`.
pub(super) fn may_mean_success(cell: &str) -> bool {
    match cell.parse::<f64>() {
        Ok(code) => (200.0..300.0).contains(&code),
        Err(_) => !mentions_failure(cell) && !is_among(&snake_case(cell), "true yes"),
    }
}

/// Whether a cell names a failure, as `timeout` and `READ-FAILED` do.
pub(super) fn names_failure(cell: &str) -> bool {
    check_ignored(cell).is_err() || parse_kind(cell).is_ok_and(|(_, has_failed)| has_failed)
}

/// Returns the kind of a request, and whether its name reports a failure, as YCSB's `UPDATE-FAILED` does.
pub(super) fn parse_kind(cell: &str) -> Result<(Kind, bool), &'static str> {
    let word = snake_case(cell);
    let failed = word.rsplit_once('_').filter(|(_, last)| is_among(last, FAILURE)).map(|(name, _)| name);
    let kind = KINDS.iter().find(|(_, names)| is_among(failed.unwrap_or(&word), names));
    kind.map(|(kind, _)| (*kind, failed.is_some())).ok_or("write put, get, txn, delete or list in that column")
}

pub(super) fn parse_phase(cell: &str) -> Result<LoggedPhase, &'static str> {
    let word = snake_case(cell);
    if is_among(&word, "during fault faulty inject injected injection") {
        Ok(LoggedPhase::Fault)
    } else if is_among(&word, "after baseline before healthy normal post pre recovery") {
        Ok(LoggedPhase::Healthy)
    } else if is_among(&word, "warm_up warmup") {
        Ok(LoggedPhase::WarmUp)
    } else {
        Err("write before, during or after in that column")
    }
}

pub(super) fn is_among(word: &str, words: &str) -> bool {
    words.split(' ').any(|other| other == word)
}

/// Converts `Latency (µs)` and `latencyUs` to `latency_us`.
pub(super) fn snake_case(text: &str) -> String {
    let mut spaced = String::new();
    // A µ in Windows-1252 was decoded as the replacement character. Without it, the unit would be seconds.
    let text = text.replace(['µ', 'μ', char::REPLACEMENT_CHARACTER], "u");
    for c in text.replace("timeStamp", "timestamp").replace("TimeStamp", "timestamp").chars() {
        if c.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c } else { ' ' });
    }
    Vec::from_iter(spaced.split_whitespace()).join("_").to_lowercase()
}
