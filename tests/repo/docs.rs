//! Checks the documentation: the recipe for CI runs as written, commands exist, and links have targets.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use end_to_end::user_home::Home;
use end_to_end::{Finished, NO_ENGINE, Workplace, binaries, run, workspace};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

/// A step of the recipe: its name, and its script.
#[derive(Debug)]
struct Step {
    name: String,
    script: String,
}

/// The steps on the page about CI.
fn steps() -> Vec<Step> {
    let page = std::fs::read_to_string(workspace().join("docs/ci.md")).expect("the page can be read");
    let section = page.split("\n## ").find(|section| section.starts_with("GitHub Actions")).expect("the recipe");
    let mut steps: Vec<Step> = Vec::new();
    for line in section.lines().filter_map(|line| line.strip_prefix("    ")) {
        if let Some(name) = line.strip_prefix("- name: ") {
            steps.push(Step { name: name.into(), script: String::new() });
        } else if let Some(step) = steps.last_mut() {
            match line.trim_start() {
                "run: |" => {}
                line if line.starts_with("if: ") => {}
                line => step.script += &format!("{}\n", line.strip_prefix("run: ").unwrap_or(line)),
            }
        }
    }
    steps
}

/// Runs a script as GitHub Actions does.
fn run_script(home: &Home, script: &str) -> Finished {
    let programs = binaries().recorder.parent().map(Path::to_path_buf).expect("a folder");
    let path = std::env::var("PATH").expect("a PATH");
    let mut shell = Command::new("bash");
    shell.args(["-e", "-o", "pipefail", "-c", script]).current_dir(home.place.path()).stdin(Stdio::null());
    shell.env("PATH", format!("{}:{path}", programs.display())).env("XDG_RUNTIME_DIR", home.runtime_folder());
    shell.env("GITHUB_STEP_SUMMARY", home.place.path().join("summary.md"));
    shell.env("DOCKER_HOST", NO_ENGINE).env_remove("ETCD_VERSION").env_remove("ETCD").env_remove("NODES");
    run(&mut shell)
}

#[test]
fn the_recipe_for_ci_works_as_it_stands() {
    let home = Home::new();
    let steps = steps();
    let step = |word: &str| {
        let step =
            steps.iter().find(|step| step.name.contains(word)).unwrap_or_else(|| panic!("no {word} in {steps:#?}"));
        assert!(!step.script.is_empty(), "{step:?}");
        step.script.clone()
    };
    assert!(step("Install").contains("cargo install"));
    let checked = run_script(&home, &step("check")).expect_code(0);
    assert!(checked.stdout.contains("Node 3: http://localhost:"), "{}", checked.stdout);

    // The limit is replaced: how fast this machine is just now is not what is tested.
    let limited = step("99th");
    let limit = |ms: &str| limited.replace("< 50", &format!("< {ms}"));
    assert_ne!(limit("60000"), limited, "the recipe has another limit");
    run_script(&home, &limit("60000")).expect_code(0);
    let failed = run_script(&home, &limit("0.001")).expect_code(4);
    assert!(failed.stdout.contains("put.p99_ms < 0.001"), "{}", failed.stdout);
    let written = |name: &str| std::fs::read_to_string(home.place.path().join(name)).expect(name);
    // A job's summary has what each step added.
    let summary = written("summary.md");
    assert!(summary.starts_with("### Gate: pass: ") && summary.contains("\n### Gate: fail: "), "{summary}");
    assert!(written("gate.xml").contains("<failure"), "{}", written("gate.xml"));

    // Shorter, and with a limit that always holds.
    let short = step("triples").replace("--duration 60 --at 20 --for 20", "--duration 9 --at 3 --for 3");
    let judged = run_script(&home, &short.replace("3 * before", "1000 * before")).expect_code(0);
    assert!(judged.stdout.contains("during.put.p99 <= 1000 * before"), "{}", judged.stdout);

    run_script(&home, &step("Remove")).expect_code(0);
    home.assert_nothing_left();
}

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
