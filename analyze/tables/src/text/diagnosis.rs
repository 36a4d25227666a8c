//! Formats a diagnosis for a terminal.

use diagnosis::{Diagnosis, Finding};
use terminal_text::{Width, wrap};

const LABEL_WIDTH: usize = 12;

/// Returns the diagnosis as text.
pub fn render(diagnosis: &Diagnosis, width: Width) -> String {
    let mut text =
        if diagnosis.members.is_empty() { String::new() } else { list("Members", &diagnosis.members, width) + "\n" };
    text.extend(diagnosis.findings.iter().map(|finding| render_finding(finding, width)));
    text += &list("Input", &diagnosis.notes, width);
    if let Some(command) = diagnosis.findings.iter().find_map(|finding| finding.reproduce.as_ref()) {
        let lead = "To reproduce it in a sandbox (adjust values that the input does not reveal, such as the fault's strength):";
        text += &format!("\n{}\n  {command}\n", wrap(lead, width).join("\n"));
    }
    text
}

fn list(heading: &str, items: &[String], width: Width) -> String {
    let mut text = format!("{heading}\n");
    for item in items {
        text += &format!("  {}\n", wrap(item, width.indented(2)).join("\n  "));
    }
    text
}

fn render_finding(finding: &Finding, width: Width) -> String {
    let evidence = finding.evidence.iter().map(|evidence| format!("{} ({})", evidence.text, evidence.place()));
    let mut text = wrap(&finding.summary, width).join("\n") + "\n";
    text += &section("When", [finding.time.clone()], width);
    text += &section("Evidence", evidence, width);
    text += &section("Less likely", finding.against.clone(), width);
    text += &section("Not known", finding.open.clone(), width);
    text += &section("Next", finding.next_step.lines().map(str::to_owned), width);
    text + "\n"
}

/// Puts a label in front of the first of some paragraphs.
fn section(mut label: &str, paragraphs: impl IntoIterator<Item = String>, width: Width) -> String {
    let mut text = String::new();
    for paragraph in paragraphs.into_iter().filter(|paragraph| !paragraph.is_empty()) {
        // An indented line is a command, which must stay in one piece.
        let lines = if paragraph.starts_with(' ') {
            vec![paragraph]
        } else {
            wrap(&paragraph, width.indented(LABEL_WIDTH + 2))
        };
        for line in lines {
            text += &format!("  {:LABEL_WIDTH$}{line}\n", std::mem::take(&mut label));
        }
    }
    text
}
