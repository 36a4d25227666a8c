//! Reads the TOML files that users write. Every error names its file and line.

use std::io::ErrorKind;
use std::ops::Range;
use std::path::Path;

use run_folder::input;
use serde::de::DeserializeOwned;

use crate::{Error, Result};

const FILE_MIB_MAX: u64 = 1;

/// An error and its position in the text.
#[derive(Debug)]
pub struct Mistake {
    /// The bytes of the text.
    pub at: Range<usize>,
    /// What is wrong, with any hint.
    pub problem: String,
}

impl Mistake {
    /// Creates the error for a part of the text.
    pub fn new(at: Range<usize>, problem: impl Into<String>) -> Self {
        Self { at, problem: problem.into() }
    }

    /// Returns the error for the file that has this text.
    pub fn in_file(self, path: &Path, text: &str) -> Error {
        let line = text[..self.at.start.min(text.len())].matches('\n').count() + 1;
        Error::usage(format!("{}:{line}: {}", path.display(), self.problem))
    }
}

/// Returns the text of a file. `content` says what it has, as in `the rules`.
pub fn read(path: &Path, content: &str) -> Result<String> {
    input::read_text(path, FILE_MIB_MAX).map_err(|error| {
        let hint =
            if error.kind() == ErrorKind::FileTooLarge { "\nhint: check the path, or split the file" } else { "" };
        Error::usage(format!("{}: cannot read {content}: {error}{hint}", path.display()))
    })
}

/// Parses a text, and suggests the nearest name for an unknown key.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, Mistake> {
    toml::from_str(text).map_err(|error| {
        let message = error.message();
        // serde names the unknown word first and then the known ones, all of them in backticks.
        let mut names = message.split('`').skip(1).step_by(2);
        let unknown = if message.starts_with("unknown") { names.next() } else { None };
        let hint = unknown.map_or(String::new(), |unknown| near(unknown, names));
        Mistake::new(error.span().unwrap_or(0..0), format!("{}{hint}", message.trim_end()))
    })
}

/// Returns a question that suggests the closest known name, where one is close enough.
pub fn near<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    cli_help::suggest(typed, &known.into_iter().collect::<Vec<_>>())
        .map_or(String::new(), |name| format!(" (did you mean {name}?)"))
}
