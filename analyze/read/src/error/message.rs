//! Messages that name options, so that the command line and Python can each use their own names for them.

use std::fmt;
use std::ops::Add;

/// An option that a message refers to. It is displayed as on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[allow(missing_docs, reason = "`--help` describes them")]
pub enum OptionName {
    App,
    Begins,
    Bin,
    By,
    Certain,
    Dir,
    From,
    Hold,
    IncludeFailed,
    Kind,
    Limit,
    Margin,
    Metric,
    Pattern,
    Percentiles,
    Rename,
    Rule,
    Scale,
    Share,
    Sweep,
    SweepLatest,
    Title,
    To,
    Where,
    Width,
    XLabel,
    XScale,
    YLabel,
    YMax,
    YMin,
    YScale,
}

impl fmt::Display for OptionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::App => "--app",
            Self::Begins => "--begins",
            Self::Bin => "--bin",
            Self::By => "--by",
            Self::Certain => "--certain",
            Self::Dir => "--dir",
            Self::From => "--from",
            Self::Hold => "--hold",
            Self::IncludeFailed => "--include-failed",
            Self::Kind => "--kind",
            Self::Limit => "--limit",
            Self::Margin => "--margin",
            Self::Metric => "--metric",
            Self::Pattern => "--pattern",
            Self::Percentiles => "--percentiles",
            Self::Rename => "--rename",
            Self::Rule => "--rule",
            Self::Scale => "--scale",
            Self::Share => "--share",
            Self::Sweep => "--sweep",
            Self::SweepLatest => "--sweep latest",
            Self::Title => "--title",
            Self::To => "--to",
            Self::Where => "--where",
            Self::Width => "--width",
            Self::XLabel => "--xlabel",
            Self::XScale => "--xscale",
            Self::YLabel => "--ylabel",
            Self::YMax => "--y-max",
            Self::YMin => "--y-min",
            Self::YScale => "--yscale",
        })
    }
}

/// The text of an error or a note, built with `+` from strings and [`OptionName`]s. It is displayed for the command
/// line. Messages that only the command line can produce may spell their options out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Message {
    parts: Vec<Part>,
    /// What it is about, which decides where it is shown.
    pub topic: Topic,
    /// Stands for a warning in a plot that has no room for all of it.
    pub summary: Option<&'static str>,
}

/// What a warning is about, which decides whether a plot shows it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub enum Topic {
    /// The result as a whole.
    #[default]
    Result,
    /// Selected runs that give no result.
    Missing,
    /// How certain runs were recorded.
    Recordings,
    /// The baselines that runs are compared with.
    Baselines,
    /// Runs that have no place in the result, and whose absence does not change it.
    Skipped,
    /// A note on what the author decided. It stands in the result, as warnings do.
    Decision,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Part {
    Text(String),
    Option(OptionName),
}

impl Message {
    /// Creates a warning. Its summary must fit two lines of a column in print, which is about 80 characters.
    pub fn warning(topic: Topic, summary: &'static str, text: impl Into<Self>) -> Self {
        Self { topic, summary: Some(summary), ..text.into() }
    }

    /// Creates a warning that selected runs are missing from the result.
    pub fn left_out(text: impl Into<Self>) -> Self {
        Self::warning(Topic::Missing, "some runs are missing or left out", text)
    }

    /// Creates a warning with the topic [`Topic::Skipped`].
    pub fn skipped(text: impl Into<Self>) -> Self {
        Self { topic: Topic::Skipped, ..text.into() }
    }

    /// Creates a note with the topic [`Topic::Decision`].
    pub(crate) fn decision(text: String) -> Self {
        Self { topic: Topic::Decision, ..text.into() }
    }

    /// Returns the text, with options named by `name`.
    pub fn render<N: fmt::Display>(&self, name: impl Fn(OptionName) -> N) -> String {
        let parts = self.parts.iter().map(|part| match part {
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
        Self { parts: vec![Part::Text(text)], ..Self::default() }
    }
}

impl From<&str> for Message {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<OptionName> for Message {
    fn from(option: OptionName) -> Self {
        Self { parts: vec![Part::Option(option)], ..Self::default() }
    }
}

impl<T: Into<Message>> Add<T> for Message {
    type Output = Self;

    fn add(mut self, next: T) -> Self {
        self.parts.extend(next.into().parts);
        self
    }
}

impl<T: Into<Message>> Add<T> for OptionName {
    type Output = Message;

    fn add(self, next: T) -> Message {
        Message::from(self) + next
    }
}
