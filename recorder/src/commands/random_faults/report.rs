//! Formats timelines as text: the plan before the runs, and the outcomes after them.

use run_folder::spec::{Direction, FaultSpec, Scope};
use terminal_text::{TextTable, Width};

use super::outcome::Outcome;
use super::random_timeline::Timeline;

const PASSED: &str = "passed";
const FAILED: &str = "FAILED";

/// Lists the timelines, each with the command that repeats it.
pub(super) fn plan(timelines: &[Timeline], commands: &[String]) -> String {
    let mut paragraphs = Vec::new();
    for (timeline, command) in timelines.iter().zip(commands) {
        let faults: Vec<_> = timeline.faults.iter().map(|fault| format!("  {}\n", in_words(fault))).collect();
        paragraphs.push(format!("{}\n{}  {command}", timeline.label, faults.concat()));
    }
    paragraphs.join("\n\n")
}

/// Formats a line for each fault, with the outcome beside a timeline's first one. The problems and the commands to
/// repeat them follow.
pub(super) fn table(timelines: &[Timeline], outcomes: &[Outcome], commands: &[String], width: Width) -> String {
    let mut rows = vec![["timeline", "verdict", "recovery time", "faults"].map(str::to_owned)];
    for (timeline, outcome) in timelines.iter().zip(outcomes) {
        let back = outcome.back_ns.map_or_else(|| "-".to_owned(), |ns| format!("{:.1} s", ns as f64 / 1e9));
        let verdict = if outcome.is_well() { PASSED } else { FAILED };
        let mut first = [timeline.label.clone(), verdict.to_owned(), back];
        for fault in &timeline.faults {
            let [label, verdict, back] = std::mem::take(&mut first);
            rows.push([label, verdict, back, in_words(fault)]);
        }
    }
    let mut text = TextTable::from_cells(&rows, &[2]).render(width);
    for ((timeline, outcome), command) in timelines.iter().zip(outcomes).zip(commands) {
        if outcome.is_well() {
            continue;
        }
        text += &format!("\n{}:\n", timeline.label);
        outcome.problems.iter().for_each(|problem| text += &format!("  {problem}\n"));
        text += &format!("  to reproduce: {command}\n");
    }
    let well = outcomes.iter().filter(|outcome| outcome.is_well()).count();
    text + &format!(
        "\n{well} of {} timelines passed (to pass: all faults confirmed and removed, nothing left behind, cluster \
         healthy at the end)\n",
        outcomes.len()
    )
}

/// Describes a fault, its target and its window.
fn in_words(fault: &FaultSpec) -> String {
    let seconds = |ms: u64| ms as f64 / 1000.0;
    let mut text = format!("{} s to ", seconds(fault.at_ms));
    text += &fault.for_ms.map_or("the end".to_owned(), |for_ms| format!("{} s", seconds(fault.at_ms + for_ms)));
    text += &format!(": {} on ", fault.in_words());
    text += &if fault.follow_leader { "the current leader".to_owned() } else { fault.target.to_string() };
    if fault.effect.is_on_packets() {
        text += match fault.direction {
            Direction::Egress => ", outgoing",
            Direction::Ingress => ", incoming",
            Direction::Both => ", both directions",
        };
        text += match fault.scope {
            Scope::All => "",
            Scope::Peers => ", peer traffic",
            Scope::Clients => ", client traffic",
        };
    }
    if let Some(peer) = &fault.peer {
        text += &format!(", only on the link to {peer}");
    }
    text
}
