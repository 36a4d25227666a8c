//! Checks the documentation: commands exist, and links have targets.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use end_to_end::{Workplace, binaries, run, workspace};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

/// Every page of the workspace: those at its top, and those of the folders that have some.
pub(crate) fn pages() -> Vec<PathBuf> {
    let pages_in = |folder: &str| {
        let entries = std::fs::read_dir(workspace().join(folder)).expect(folder);
        entries
            .map(|entry| entry.expect("an entry").path())
            .filter(|path| path.extension().is_some_and(|end| end == "md"))
    };
    ["", "docs", "docs/results", "compose", "pybindings"].into_iter().flat_map(pages_in).collect()
}

/// Where a page's links and pictures lead, and the anchors of its headings as GitHub makes them.
fn links_and_anchors(page: &Path) -> (Vec<String>, BTreeSet<String>) {
    let text = std::fs::read_to_string(page).expect("a page");
    let (mut links, mut anchors) = (Vec::new(), BTreeSet::new());
    let mut heading: Option<String> = None;
    for event in Parser::new_ext(&text, Options::ENABLE_TABLES) {
        match event {
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                links.push(dest_url.into_string())
            }
            Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
            Event::End(TagEnd::Heading(_)) => {
                let words = heading.take().expect("it has begun").to_lowercase().replace(' ', "-");
                anchors.insert(words.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect());
            }
            Event::Text(words) | Event::Code(words) => {
                if let Some(heading) = &mut heading {
                    *heading += &words;
                }
            }
            _ => {}
        }
    }
    (links, anchors)
}

/// Whether the file of a link exists, and has the heading that the link names. The link is relative to `page`.
fn has_target(page: &Path, link: &str) -> bool {
    let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if path.is_empty() { page.to_owned() } else { page.with_file_name(path) };
    target.exists() && (anchor.is_empty() || links_and_anchors(&target).1.contains(anchor))
}

#[test]
fn links_lead_to_pages_and_headings_that_are_there() {
    let (mut followed, mut broken) = (0, Vec::new());
    for page in pages() {
        for link in links_and_anchors(&page).0.into_iter().filter(|link| !link.starts_with("https://")) {
            followed += 1;
            if !has_target(&page, &link) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(followed > 30, "only {followed} links were found");
    assert!(broken.is_empty(), "{broken:#?}");
}

/// Returns `path`, or all files below it, without installed packages.
pub(crate) fn files(path: PathBuf) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path];
    }
    let entries = std::fs::read_dir(path).expect("a folder").map(|entry| entry.expect("an entry").path());
    entries.filter(|path| !path.ends_with("node_modules")).flat_map(files).collect()
}

/// Returns the paths of the manual's pages that `text` names, with their anchors.
fn named_pages(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && !"_-./#:".contains(c))
        .filter(|word| word.contains(".md") && !word.contains("://"))
        .filter_map(|word| Some(word[word.find("docs/")?..].trim_end_matches(['.', ':'])))
}

#[test]
fn pages_named_in_source_files_exist() {
    let folders = [".ci", ".github", "analyze", "compose", "notebooks", "packaging", "pybindings", "recorder", "tests"];
    let sources = folders.into_iter().chain(["Makefile"]).flat_map(|name| files(workspace().join(name)));
    let readme = workspace().join("README.md");
    let mut named = 0;
    let mut broken = Vec::new();
    for file in sources.chain(pages()) {
        let bytes = std::fs::read(&file).expect("a readable file");
        // Recordings and byte code are not text.
        let Ok(text) = String::from_utf8(bytes) else { continue };
        for page in named_pages(&text) {
            named += 1;
            if !has_target(&readme, page) {
                broken.push(format!("{}: {page}", file.display()));
            }
        }
    }
    assert!(named > 20, "only {named} pages were named");
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_readme_leads_to_every_page_through_the_index() {
    assert!(links_and_anchors(&workspace().join("README.md")).0.contains(&"docs/README.md".to_owned()));
    let docs = workspace().join("docs");
    let index = docs.join("README.md");
    let (links, _) = links_and_anchors(&index);
    let missing: Vec<PathBuf> = files(docs.clone())
        .into_iter()
        .filter(|path| *path != index && path.extension().is_some_and(|extension| extension == "md"))
        .filter(|path| !links.iter().any(|link| docs.join(link) == *path))
        .collect();
    assert!(missing.is_empty(), "{missing:?}");
}

/// Returns the text of each of a page's code blocks.
pub(crate) fn code_blocks(page: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(page).expect("a page");
    let mut blocks = Vec::new();
    let mut current = None;
    for event in Parser::new(&text) {
        match (event, &mut current) {
            (Event::Start(Tag::CodeBlock(_)), _) => current = Some(String::new()),
            (Event::End(TagEnd::CodeBlock), _) => blocks.extend(current.take()),
            (Event::Text(lines), Some(block)) => *block += &lines,
            _ => {}
        }
    }
    blocks
}

/// The commands of ours in a page's blocks of code, each as its words, without what a shell does with it.
pub(crate) fn commands(page: &Path) -> Vec<Vec<String>> {
    let code = code_blocks(page).concat().replace("\\\n", " ");
    let lines = code.lines().map(|line| line.trim_start().trim_start_matches("$ "));
    let ours = lines.filter(|line| line.starts_with("recorder ") || line.starts_with("analyze "));
    let words = ours.map(|line| shlex::split(line).unwrap_or_else(|| panic!("{}: {line}", page.display())));
    let ends = |word: &String| !["|", ">", "&&", "--"].contains(&word.as_str());
    words.map(|words| words.into_iter().take_while(ends).collect()).collect()
}

#[test]
fn commands_have_the_names_options_and_values_that_pages_give_them() {
    let place = Workplace::new();
    let (mut typed, mut refused) = (0, Vec::new());
    // Its drawing of processes begins with the name of a program.
    for page in pages().iter().filter(|page| !page.ends_with("ARCHITECTURE.md")) {
        for words in commands(page) {
            // What comes before `--help` is read first, and refused where it is wrong; then nothing is done.
            let program = if words[0] == "recorder" { &binaries().recorder } else { &binaries().analyze };
            let finished = run(Command::new(program).args(&words[1..]).arg("--help").current_dir(place.path()));
            typed += 1;
            if finished.code != Some(0) {
                refused.push(format!("{}: {}\n{}", page.display(), words.join(" "), finished.stderr));
            }
        }
    }
    assert!(typed > 60, "only {typed} commands were found");
    assert!(refused.is_empty(), "{}", refused.join("\n"));
}
