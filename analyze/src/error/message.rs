//! Messages that name options, so that the command line and Python can each use their own names for them.

use std::fmt;
use std::ops::Add;

/// An option that a message refers to. It is displayed as on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[allow(missing_docs, reason = "`--help` describes them")]
pub enum OptionName {
    App,
    Begins,
    By,
    Certain,
    Dir,
    From,
    Hold,
    IncludeFailed,
    Kind,
    Margin,
    Metric,
    Pattern,
    Rule,
    Scale,
    Share,
    Sweep,
    Title,
    To,
    Where,
    Width,
}

impl fmt::Display for OptionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::App => "--app",
            Self::Begins => "--begins",
            Self::By => "--by",
            Self::Certain => "--certain",
            Self::Dir => "--dir",
            Self::From => "--from",
            Self::Hold => "--hold",
            Self::IncludeFailed => "--include-failed",
            Self::Kind => "--kind",
            Self::Margin => "--margin",
            Self::Metric => "--metric",
            Self::Pattern => "--pattern",
            Self::Rule => "--rule",
            Self::Scale => "--scale",
            Self::Share => "--share",
            Self::Sweep => "--sweep",
            Self::Title => "--title",
            Self::To => "--to",
            Self::Where => "--where",
            Self::Width => "--width",
        })
    }
}

/// The text of an error or a note, built with `+` from strings and [`OptionName`]s. It is displayed for the command
/// line. Messages that only the command line can produce may spell their options out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Message(Vec<Part>);

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Part {
    Text(String),
    Option(OptionName),
}

impl Message {
    /// Returns the text, with options named by `name`.
    pub fn render<N: fmt::Display>(&self, name: impl Fn(OptionName) -> N) -> String {
        let parts = self.0.iter().map(|part| match part {
            Part::Text(text) => text.clone(),
            Part::Option(option) => name(*option).to_string(),
        });
        parts.collect()
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.render(|option| option))
    }
}

impl From<String> for Message {
    fn from(text: String) -> Self {
        Self(vec![Part::Text(text)])
    }
}

impl From<&str> for Message {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<OptionName> for Message {
    fn from(option: OptionName) -> Self {
        Self(vec![Part::Option(option)])
    }
}

impl<T: Into<Message>> Add<T> for Message {
    type Output = Self;

    fn add(mut self, next: T) -> Self {
        self.0.extend(next.into().0);
        self
    }
}

impl<T: Into<Message>> Add<T> for OptionName {
    type Output = Message;

    fn add(self, next: T) -> Message {
        Message::from(self) + next
    }
}
