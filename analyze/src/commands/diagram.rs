//! `analyze diagram`: draws Raft as in a textbook, or a recorded run, in several diagram languages.

use std::path::PathBuf;

use analyze_measure::model::select;
use analyze_measure::per_run::{runs, writes};
use analyze_read::load::Run;
use analyze_read::{Error, Messages, Result};
use analyze_render::diagrams::recorded::{self, Recorded};
use analyze_render::diagrams::{Drawing, Form, Subject, ascii, graphviz, mermaid, textbook};
use analyze_render::output::{self, CommandFiles, Destination, image};
use analyze_render::plots;
use analyze_tables::text::workload;
use clap::builder::{EnumValueParser, TypedValueParser as _};
use clap::{Args, ValueEnum};
use findings::cluster::replication;
use run_folder::output::{FileType, OutputFormat};

pub(super) const HELP: &str = "\
Without --run, the diagram shows textbook Raft. With --run, it shows the leader and log position that each member \
reported during that run, sampled ten times a second by default. A member counts as the leader while a majority \
reports it as the leader, unless it was killed. Raft messages and votes are not recorded.

Paste Mermaid output into a ```mermaid block in Markdown. Render Graphviz output with `dot -Tsvg`.";

#[derive(Debug, Args)]
pub(crate) struct Diagram {
    /// What to draw: state-machine, log-replication, leader-election or timeline
    #[arg(long = "type", value_name = "TYPE", value_parser = EnumValueParser::<SubjectArg>::new().try_map(subject))]
    subject: Subject,
    /// Output format: mermaid, graphviz, ascii or svg
    ///
    /// Default: the format that the extension of --output names, or else mermaid.
    #[arg(long, value_enum)]
    format: Option<Language>,
    /// Draw this run instead of textbook Raft
    ///
    /// A run folder, the name of a run in --dir, or BUNDLE:NAME.
    #[arg(long, value_name = "RUN")]
    run: Option<String>,
    /// Results folder or bundle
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
    /// How a write is replicated; for a run, also each member's lag
    LogReplication,
    /// The steps from losing a leader to electing the next
    LeaderElection,
    /// Terms, leaders and periods without a leader
    Timeline,
    /// Not supported; use `recorder status` for a running cluster
    #[value(hide = true)]
    ClusterStatus,
}

fn subject(typed: SubjectArg) -> Result<Subject, &'static str> {
    match typed {
        SubjectArg::StateMachine => Ok(Subject::StateMachine),
        SubjectArg::LogReplication => Ok(Subject::LogReplication),
        SubjectArg::LeaderElection => Ok(Subject::LeaderElection),
        SubjectArg::Timeline => Ok(Subject::Timeline),
        SubjectArg::ClusterStatus => Err("analyze cannot draw a running cluster\n\
                 hint: use `recorder status --format ascii`; add --watch to keep it updated"),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Language {
    /// Mermaid, which GitHub renders
    Mermaid,
    /// Graphviz DOT
    Graphviz,
    /// Text, about 96 columns wide
    Ascii,
    /// An SVG image; only for --type timeline
    Svg,
}

impl OutputFormat for Language {
    fn file_types(self) -> &'static [FileType] {
        match self {
            Self::Mermaid => &[FileType::Mermaid],
            Self::Graphviz => &[FileType::Graphviz],
            Self::Ascii => &[FileType::Text],
            Self::Svg => FileType::IMAGES,
        }
    }
}

/// Limit of mermaid's `maxTextSize`, which cannot be raised on GitHub.
const MERMAID_CHARS_MAX: usize = 50_000;

/// Draws the diagram.
pub(super) fn diagram(asked: &Diagram, messages: &mut Messages) -> Result<()> {
    let (destination, language) = CommandFiles::new([&asked.dir]).destination(asked.output.as_deref(), asked.format)?;
    if language == Language::Svg && asked.subject != Subject::Timeline {
        return Err(Error::usage(format!(
            "SVG output is only available for --type timeline, not {}\n\
             hint: use --format graphviz and pipe the output to `dot -Tsvg`",
            asked.subject.as_str()
        )));
    }
    let drawing = match &asked.run {
        None => textbook::drawing(asked.subject),
        Some(run) => {
            let run = select::one(&select::named(run, &asked.dir)?, asked.include_failed)?;
            messages.warn_all(analyze_read::load::warnings::about_runs([&run.listed]));
            recorded::drawing(asked.subject, &recorded_of(&run)?)
        }
    };
    let text = written(&drawing, language)?;
    if language == Language::Mermaid && text.chars().count() > MERMAID_CHARS_MAX {
        messages.note(format!(
            "the diagram exceeds Mermaid's limit of {MERMAID_CHARS_MAX} characters (maxTextSize); use --format \
             graphviz"
        ));
    }
    let bytes = match &destination {
        Destination::File(file) if language == Language::Svg => image::encode(&text, file, messages)?,
        _ => text.into_bytes(),
    };
    output::write_bytes(&bytes, &destination)
}

fn written(drawing: &Drawing, language: Language) -> Result<String> {
    match (language, &drawing.form) {
        (Language::Mermaid, _) => Ok(mermaid::write(drawing)),
        (Language::Graphviz, _) => Ok(graphviz::write(drawing)),
        (Language::Ascii, _) => Ok(ascii::write(drawing)),
        (Language::Svg, Form::Timeline(timeline)) => {
            plots::timeline::draw_svg(&drawing.title, &drawing.notes, timeline).map(|picture| picture.svg)
        }
        (Language::Svg, _) => Err(Error::Plot("SVG output is only available for timelines".to_owned())),
    }
}

/// Returns all data of a run that diagrams use.
fn recorded_of(run: &Run) -> Result<Recorded> {
    let operations = run.operations(&writes::COLUMNS_NEEDED)?;
    let facts = run.info()?;
    let leadership = run.cluster(&facts.phases)?.leadership;
    let manifest = &run.listed.manifest;
    Ok(Recorded {
        fault: runs::fault_in_words(&run.listed),
        windows_s: runs::windows_s(&run.listed, &facts.phases),
        workload: workload::describe([manifest]),
        lags: replication::lags(&leadership, &facts.phases),
        writes: writes::Writes::of(&operations, &facts)?,
        facts,
        leadership,
    })
}
