//! Formats a diagnosis for a terminal.

use diagnosis::{Diagnosis, Finding};

use crate::output::text::wrapped;

const WIDTH: usize = 110;
const LABEL_WIDTH: usize = 12;

pub(crate) fn render(diagnosis: &Diagnosis) -> String {
    let mut text =
        if diagnosis.members.is_empty() { String::new() } else { list("Members", &diagnosis.members) + "\n" };
    text.extend(diagnosis.findings.iter().map(render_finding));
    text += &list("Input", &diagnosis.notes);
    if let Some(command) = diagnosis.findings.iter().find_map(|finding| finding.reproduce.as_ref()) {
        text += &format!(
            "\nTo reproduce it in a sandbox (adjust values that the input does not reveal, such as the fault's \
             strength):\n  {command}\n"
        );
    }
    text
}

fn list(heading: &str, items: &[String]) -> String {
    let mut text = format!("{heading}\n");
    for item in items {
        text += &format!("  {}\n", wrapped(item, WIDTH - 4).join("\n  "));
    }
    text
}

fn render_finding(finding: &Finding) -> String {
    let evidence = finding.evidence.iter().map(|evidence| format!("{} ({})", evidence.text, evidence.place()));
    let mut text = format!("{}\n", finding.summary);
    text += &section("When", [finding.time.clone()]);
    text += &section("Evidence", evidence);
    text += &section("Less likely", finding.against.clone());
    text += &section("Not known", finding.open.clone());
    text += &section("Next", finding.next_step.lines().map(str::to_owned));
    text + "\n"
}

/// Puts a label in front of the first of some paragraphs.
fn section(mut label: &str, paragraphs: impl IntoIterator<Item = String>) -> String {
    let mut text = String::new();
    for paragraph in paragraphs.into_iter().filter(|paragraph| !paragraph.is_empty()) {
        // An indented line is a command, which must stay in one piece.
        let lines =
            if paragraph.starts_with(' ') { vec![paragraph] } else { wrapped(&paragraph, WIDTH - LABEL_WIDTH - 4) };
        for (index, line) in lines.iter().enumerate() {
            let indent = if index == 0 { "" } else { "  " };
            text += &format!("  {:LABEL_WIDTH$}{indent}{line}\n", std::mem::take(&mut label));
        }
    }
    text
}
