//! Each figure of a report has the panels and the warnings of the command below it.

use std::collections::BTreeSet;
use std::fs;

use end_to_end::recorded::SWEEPS;
use end_to_end::{Workplace, run, unwrapped, workspace};
use roxmltree::{Document, Node, ParsingOptions};
use run_folder::RunFolder;

/// The colour of warnings in plots.
const WARNING_COLOUR: &str = "#9A3F00";

/// What a picture shows.
#[derive(Debug, PartialEq)]
struct Content {
    /// Its description for screen readers, which has the numbers of each panel.
    panels: Vec<String>,
    warnings: BTreeSet<String>,
}

impl Content {
    fn new(svg: Node<'_, '_>, caption: &str) -> Self {
        let description = text(svg.children().find(|node| node.tag_name().name() == "desc").unwrap());
        // The first sentence and the context name the selection, in the words of the page or of the command.
        let sentences = description.split(". ").skip(1).flat_map(|sentence| sentence.split("; "));
        let clauses = sentences.filter(|clause| !clause.contains("sweep "));
        let drawn = svg.descendants().filter(|node| node.attribute("fill") == Some(WARNING_COLOUR)).map(text);
        let captioned = caption.split("Warning: ").skip(1).map(|rest| rest.split('.').next().unwrap().to_owned());
        Self { panels: clauses.map(str::to_owned).collect(), warnings: drawn.chain(captioned).collect() }
    }
}

fn text(node: Node<'_, '_>) -> String {
    node.descendants().filter(Node::is_text).filter_map(|node| node.text()).collect()
}

fn draw(place: &Workplace, command: &str, dir: &str, has_caption: bool) -> Content {
    let args = command.split(' ').skip(1).map(|arg| if arg == "DIR" { dir } else { arg.trim_matches('\'') });
    let mut analyze = place.analyze("");
    analyze.args(args).args(["--output", "plot.svg"]);
    if has_caption {
        analyze.args(["--no-notes", "--title", ""]);
    }
    let printed = run(&mut analyze).expect_code(0).stderr;
    let caption = printed.split_once("caption: ").map_or("", |(_, caption)| caption);
    let svg = fs::read_to_string(place.path().join("plot.svg")).unwrap();
    Content::new(Document::parse(&svg).unwrap().root_element(), &unwrapped(caption))
}

/// Compares each figure with its command, and returns what they show.
fn compare_figures(place: &Workplace, dir: &str) -> Vec<Content> {
    run(place.analyze("report --output report.html --dir").arg(dir)).expect_code(0);
    let page = fs::read_to_string(place.path().join("report.html")).unwrap();
    let options = ParsingOptions { allow_dtd: true, ..ParsingOptions::default() };
    let page = Document::parse_with_options(&page, options).unwrap();
    let mut all = Vec::new();
    for figure in page.descendants().filter(|node| node.has_tag_name("figure")) {
        let pictures: Vec<_> = figure.descendants().filter(|node| node.tag_name().name() == "svg").collect();
        let commands: Vec<_> = figure.descendants().filter(|node| node.attribute("class") == Some("command")).collect();
        assert_eq!(pictures.len(), commands.len(), "{}", text(figure));
        for (svg, command) in pictures.into_iter().zip(commands) {
            let caption = text(command.parent().unwrap());
            // A picture without a title leaves its notes and warnings to its caption, which is saved with it.
            let title = text(svg.children().find(|node| node.tag_name().name() == "title").unwrap());
            let shown = Content::new(svg, &caption);
            assert_eq!(shown, draw(place, &text(command), dir, caption.contains(&format!("{title} ("))), "{caption}");
            all.push(shown);
        }
    }
    all
}

#[test]
fn figures_of_disturbed_runs_have_the_warnings_of_their_commands() {
    let bundle = workspace().join("tests/fixtures/disturbed-before.tar.zst");
    let figures = compare_figures(&Workplace::new(), bundle.to_str().unwrap());
    let warned = figures.iter().filter(|figure| figure.warnings.iter().any(|warning| warning.contains("other ")));
    assert!(warned.count() >= 6, "{figures:#?}");
}

#[test]
fn figures_of_an_incomplete_sweep_with_a_whole_run_fault_equal_their_commands() {
    let place = Workplace::with_runs(SWEEPS, &["baseline", "slowleader_full20ms", "slowleader_mid20ms"]);
    for folder in RunFolder::list(&place.results()).unwrap() {
        let position = folder.manifest().unwrap().sweep.unwrap();
        if position.sweep != "20261224_020448_leader" || position.repeat > 1 {
            fs::remove_dir_all(folder.dir()).unwrap();
        }
    }
    let figures = compare_figures(&place, place.results().to_str().unwrap());
    assert!(figures.len() >= 12 && figures.iter().all(|figure| !figure.panels.is_empty()), "{figures:#?}");
    assert!(figures.iter().any(|figure| !figure.warnings.is_empty()), "{figures:#?}");
}
