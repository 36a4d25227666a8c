//! `analyze diagram`: draws Raft as in a textbook, or a recorded run, in several diagram languages.

use std::path::PathBuf;

use clap::builder::{EnumValueParser, TypedValueParser as _};
use clap::{Args, ValueEnum};

use crate::diagrams::recorded::{self, Recorded};
use crate::diagrams::{Drawing, Form, Subject, ascii, graphviz, mermaid, textbook};
use crate::load::Run;
use crate::model::select;
use crate::output::{self, Destination};
use crate::plots;
use crate::tables::{replication, runs, writes};
use crate::{Error, Messages, Result};

pub(super) const HELP: &str = "\
Of a run is drawn what its samples show, with its own times: members are asked ten times a second which member is the \
leader, and how far they are. A leader counts while a majority names it. Messages and votes are not recorded.

mermaid: paste it between ```mermaid and ``` into Markdown. graphviz: `dot -Tsvg`.";

#[derive(Debug, Args)]
pub(crate) struct Diagram {
    /// What to draw
    #[arg(long = "type", value_name = "TYPE", value_parser = EnumValueParser::<SubjectArg>::new().try_map(subject))]
    subject: Subject,
    /// Language of the diagram; default: mermaid, and svg where --output ends in .svg
    #[arg(long, value_enum)]
    format: Option<Language>,
    /// The run to draw: a run folder, its name within --dir, or BUNDLE:NAME; without it the textbook's diagram is drawn
    #[arg(long, value_name = "RUN")]
    run: Option<String>,
    /// Folder with the run folders, or a bundle
    #[arg(long, value_name = "DIR", default_value = run_folder::DEFAULT_RESULTS_DIR)]
    dir: PathBuf,
    /// Accept a failed run if its files are complete
    #[arg(long, requires = "run")]
    include_failed: bool,
    /// File to write instead of standard output
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum SubjectArg {
    /// The roles of members and the transitions between them
    StateMachine,
    /// The path of a write to a majority and back; for a run also how far members were behind
    LogReplication,
    /// From the loss of a leader to the next one
    LeaderElection,
    /// Terms, leaders and the times without one
    Timeline,
    /// The current state of a cluster, as an older script drew it: `recorder status` shows that
    #[value(hide = true)]
    ClusterStatus,
}

fn subject(typed: SubjectArg) -> Result<Subject, &'static str> {
    match typed {
        SubjectArg::StateMachine => Ok(Subject::StateMachine),
        SubjectArg::LogReplication => Ok(Subject::LogReplication),
        SubjectArg::LeaderElection => Ok(Subject::LeaderElection),
        SubjectArg::Timeline => Ok(Subject::Timeline),
        SubjectArg::ClusterStatus => {
            Err("a cluster as it is now is drawn by `recorder status --format ascii`, or with --watch again and again")
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Language {
    /// mermaid's language, as GitHub shows it
    Mermaid,
    /// Graphviz' language, for `dot`
    Graphviz,
    /// Text, about 96 columns wide
    Ascii,
    /// A picture; only for a timeline
    Svg,
}

/// Limit of mermaid's `maxTextSize`, which cannot be raised on GitHub.
const MERMAID_CHARS_MAX: usize = 50_000;

/// Draws the diagram.
pub(super) fn diagram(asked: &Diagram, messages: &mut Messages) -> Result<()> {
    let picture = asked.output.as_ref().filter(|file| file.extension().is_some_and(|end| end == "svg"));
    let language = asked.format.unwrap_or(if picture.is_some() { Language::Svg } else { Language::Mermaid });
    if language == Language::Svg && asked.subject != Subject::Timeline {
        return Err(Error::usage(format!(
            "--format svg: only a timeline is drawn as a picture here; write a {} with --format graphviz and have \
             `dot -Tsvg` draw it",
            asked.subject.as_str()
        )));
    }
    if let Some(file) = picture.filter(|_| language != Language::Svg) {
        return Err(Error::usage(format!(
            "--output {}: what --format asks for is text, not a picture; leave --format out, or choose another name",
            file.display()
        )));
    }
    let drawing = match &asked.run {
        None => textbook::drawing(asked.subject),
        Some(run) => {
            let run = select::one(select::named(run, &asked.dir)?, asked.include_failed)?;
            recorded::drawing(asked.subject, &recorded_of(&run)?)
        }
    };
    let text = written(&drawing, language)?;
    if language == Language::Mermaid && text.chars().count() > MERMAID_CHARS_MAX {
        messages.note(format!(
            "this run has more than mermaid draws ({MERMAID_CHARS_MAX} characters, its maxTextSize); take --format graphviz"
        ));
    }
    output::write_bytes(text.as_bytes(), &Destination::new(asked.output.clone()))
}

fn written(drawing: &Drawing, language: Language) -> Result<String> {
    match (language, &drawing.form) {
        (Language::Mermaid, _) => Ok(mermaid::write(drawing)),
        (Language::Graphviz, _) => Ok(graphviz::write(drawing)),
        (Language::Ascii, _) => Ok(ascii::write(drawing)),
        (Language::Svg, Form::Timeline(timeline)) => {
            plots::timeline::draw_svg(&drawing.title, &drawing.notes, timeline)
        }
        (Language::Svg, _) => Err(Error::Plot("only timelines are drawn as pictures".to_owned())),
    }
}

/// Returns all data of a run that diagrams use.
fn recorded_of(run: &Run) -> Result<Recorded> {
    let operations = run.operations(&writes::COLUMNS_NEEDED)?;
    let facts = run.facts(&operations)?;
    let leadership = run.leadership(&run.samples(&[])?, &facts)?;
    let manifest = &run.listed.manifest;
    Ok(Recorded {
        fault: runs::fault_in_words(&run.listed),
        workload: runs::workload_in_words(&manifest.spec.workload),
        lags: replication::lags(&leadership, &facts),
        writes: writes::Writes::of(&operations, &facts)?,
        facts,
        leadership,
    })
}
