//! Diagrams of textbook Raft and of recorded runs, checked by mermaid's own parser and by Graphviz.
//!
//! Other implementations of mermaid's grammar accept different texts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use end_to_end::recorded::{FIXTURE, Recorded};
use end_to_end::{Workplace, graphviz, mermaid, run};
use run_folder::RunFolder;

/// Types of diagrams, and what mermaid calls that which is drawn.
const TYPES: [(&str, &str); 4] = [
    ("state-machine", "stateDiagram"),
    ("log-replication", "sequence"),
    ("leader-election", "sequence"),
    ("timeline", "gantt"),
];

/// Raft as in a textbook, in the place of a run's name.
const TEXTBOOK: &str = "textbook";

/// Draws every type in a language, of a run or of the textbook.
fn draw(place: &Workplace, of: &str, format: &str) -> [PathBuf; 4] {
    TYPES.map(|(kind, _)| draw_one(place, of, format, kind))
}

fn draw_one(place: &Workplace, of: &str, format: &str, kind: &str) -> PathBuf {
    let file = format!("{of}-{kind}.{format}");
    let run_option = if of == TEXTBOOK { String::new() } else { format!("--run {of}") };
    let arguments = format!("diagram --type {kind} --format {format} --output {file} {run_option}");
    let finished = run(&mut place.analyze(&arguments)).expect_code(0);
    assert!(finished.stdout.is_empty(), "{finished:?}");
    let warning = format!("warning: results may be distorted in {of}: response times include a wait");
    let is_warning = Vec::from_iter(finished.stderr.lines().map(|line| line.starts_with(&warning)));
    assert_eq!(is_warning, if of.ends_with("_election") { vec![true] } else { vec![] }, "{finished:?}");
    place.path().join(file)
}

/// Every type in characters.
fn texts(place: &Workplace, of: &str) -> [String; 4] {
    draw(place, of, "ascii").map(|file| {
        let text = std::fs::read_to_string(file).expect("a text");
        assert!(text.is_ascii() && !text.contains('\u{1b}'), "{text}");
        assert!(text.lines().all(|line| line.len() <= 100), "{text}");
        text
    })
}

/// Demands a sentence of a text, wherever its lines break and lifelines cross it.
#[track_caller]
fn says(text: &str, sentence: &str) {
    let words: Vec<&str> = text.split_whitespace().filter(|word| *word != "|").collect();
    assert!(words.join(" ").contains(sentence), "{sentence:?} is not in this:\n{text}");
}

#[test]
fn every_diagram_is_accepted_by_the_judge_of_its_language() {
    let place = Workplace::with_runs(FIXTURE, &["baseline", "election", "killed"]);
    let of_run = |label: &str| Recorded::labelled(&place.results(), label).folder;
    give_members_names_that_are_not_nice(&of_run("killed"));
    let all = ["baseline", "election", "killed"].map(|label| of_run(label).name());
    let all: Vec<&str> = all.iter().map(String::as_str).chain([TEXTBOOK]).collect();
    let draw_all = |format: &str| -> Vec<PathBuf> { all.iter().flat_map(|of| draw(&place, of, format)).collect() };
    if let Some(finished) = mermaid::parse(&draw_all("mermaid")) {
        let stdout = finished.expect_code(0).stdout;
        let found: Vec<&str> = stdout.lines().filter_map(|line| line.rsplit(": ").next()).collect();
        assert_eq!(found, TYPES.map(|(_, kind)| kind).repeat(all.len()), "{stdout}");
    }
    if let Some(finished) = graphviz::parse(&draw_all("graphviz")) {
        let finished = finished.expect_code(0);
        assert_eq!(finished.stderr, "", "dot has nothing to complain of");
        assert_eq!(finished.stdout.matches("</svg>").count(), TYPES.len() * all.len());
    }
    for of in all {
        let [states, ..] = texts(&place, of);
        assert_eq!(states.contains("votes of a"), of == TEXTBOOK, "{states}");
        let svg = std::fs::read_to_string(draw_one(&place, of, "svg", "timeline")).expect("a picture");
        assert!(svg.starts_with("<svg") && svg.trim_end().ends_with("</svg>"), "{svg}");
    }
}

/// Names of members that are written to break whatever draws them.
fn give_members_names_that_are_not_nice(folder: &RunFolder) {
    let mut manifest = folder.manifest().expect("a manifest");
    let names = [
        "end\n---\n\u{1b}[2J\"\\",
        "x --> y : z; #35; %% {{{ <b>&amp;</TD>]]> -->",
        "\u{65e5}\u{672c} | [label=\"z\"]; } graph",
    ];
    for (member, name) in manifest.cluster.members.iter_mut().zip(names) {
        name.clone_into(&mut member.name);
    }
    manifest.write(&folder.manifest_json()).expect("it can be written");
}

#[test]
fn a_recorded_election_is_told_as_the_answers_have_it() {
    let place = Workplace::with_runs(FIXTURE, &["election"]);
    let recorded = Recorded::only_one_in(&place.results());
    let [states, replication, elections, timeline] = &texts(&place, &recorded.folder.name());

    // What the answers to operations say of terms, which the diagrams do not look at.
    let terms: BTreeSet<i64> = recorded.longs("raft_term").into_iter().flatten().collect();
    let (first, last) = (terms.first().expect("a term"), terms.last().expect("a term"));
    assert!(last > first, "the fault made no election: {terms:?}");
    let manifest = &recorded.manifest;
    let member = |at: Option<usize>| manifest.member_name(at.expect("a leader"));
    let (old, end) = (member(manifest.leaders.injection), member(manifest.leaders.end));

    says(elections, &format!("Election 1: {old} in term {first}, then etcd"));
    says(elections, &format!("{end} in term {last}"));
    says(elections, "No write was acknowledged from");
    assert!(!elections.contains("No election"), "{elections}");
    says(timeline, &format!("{old} in term {first} led from -"));
    says(timeline, &format!("{end}, term {last}"));
    says(states, &format!("--> leader first sample: {old}"));
    for sentence in
        ["Before the fault, 0.00 s to ", "During the fault, ", "After the fault, ", "lag: median ", " acknowledged, "]
    {
        says(replication, sentence);
    }
}

#[test]
fn a_run_without_an_election_says_so() {
    let place = Workplace::with_runs(FIXTURE, &["baseline"]);
    let recorded = Recorded::only_one_in(&place.results());
    let leader = recorded.manifest.member_name(recorded.manifest.leaders.start.expect("a leader"));
    for text in &texts(&place, &recorded.folder.name())[2..] {
        says(text, &format!("No election: {leader}"));
        says(text, "was the leader throughout");
    }
}

fn written(dir: &Path, name: &str, text: &str) -> PathBuf {
    let path = dir.join(name);
    std::fs::write(&path, text).expect("a file can be written");
    path
}

#[test]
fn the_judges_tell_a_broken_diagram_from_a_whole_one() {
    let place = Workplace::new();
    let good = written(place.path(), "good.mmd", "stateDiagram-v2\n    follower --> candidate : election timeout\n");
    let bad = written(place.path(), "bad.mmd", "stateDiagram-v2\n    follower --> --> candidate\n");
    if let Some(finished) = mermaid::parse(&[good, bad]) {
        let finished = finished.expect_code(1);
        assert!(finished.stderr.contains("bad.mmd: Error at line 2"), "{finished:?}");
        assert!(finished.stdout.contains("good.mmd: stateDiagram"), "the other one is whole: {finished:?}");
    }

    let good = written(place.path(), "good.dot", "digraph { follower -> candidate [label=\"election timeout\"] }\n");
    let bad = written(place.path(), "bad.dot", "digraph { follower -> -> candidate }\n");
    if let Some(finished) = graphviz::parse(&[good, bad]) {
        assert_ne!(finished.code, Some(0), "{finished:?}");
        assert!(finished.stdout.contains("<svg"), "the other one is drawn: {finished:?}");
        assert!(finished.stderr.contains("bad.dot") && finished.stderr.contains("syntax error"), "{finished:?}");
    }
}
