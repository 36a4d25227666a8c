//! Checks the allowed dependencies between packages, and between the modules of each program.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use end_to_end::{cargo, run, workspace};

/// What `cargo tree` says of `selected` and of everything it depends on, a line a package in `format`.
fn tree(selected: &[&str], edges: &str, format: &str) -> Vec<String> {
    let mut tree = cargo();
    tree.args(["tree", "--offline", "--edges", edges, "--prefix", "none", "--format", format]);
    let finished = run(tree.args(selected).current_dir(workspace())).expect_code(0);
    // `(*)` marks a package whose dependencies were listed before.
    let lines = finished.stdout.lines().filter(|line| !line.is_empty());
    lines.map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

/// Names of everything that `package` depends on, itself included.
fn dependencies(package: &str) -> Vec<String> {
    let lines = tree(&["--package", package], "normal,build", "{p}");
    lines.iter().filter_map(|line| Some(line.split(' ').next()?.to_owned())).collect()
}

fn check(package: &str, forbidden: &[&str]) {
    let dependencies = dependencies(package);
    assert!(dependencies.iter().any(|name| name == "run-folder"), "{package} reads and writes through run-folder");
    for name in forbidden {
        let found =
            dependencies.iter().find(|dependency| *dependency == name || dependency.starts_with(&format!("{name}-")));
        assert_eq!(found, None, "{package} must not depend on {name}");
    }
}

#[test]
fn the_recorder_builds_without_the_analysis() {
    check("recorder", &["polars", "plotters", "analyze"]);
}

#[test]
fn the_analysis_never_touches_a_cluster() {
    check("analyze", &["recorder", "etcd-client", "bollard", "tonic", "nix"]);
}

#[test]
fn the_bindings_record_nothing() {
    check("pybindings", &["recorder", "etcd-client", "bollard", "tonic", "nix"]);
}

#[test]
fn findings_can_be_shared_by_both_programs() {
    check("findings", &["recorder", "analyze", "polars", "plotters", "tokio"]);
}

#[test]
fn tables_leave_statistics_to_findings() {
    let direct = tree(&["--package", "analyze-tables", "--depth", "1"], "normal", "{p}");
    assert!(direct.iter().any(|package| package.starts_with("findings ")), "{direct:?}");
    assert!(direct.iter().all(|package| !package.starts_with("stats ")), "{direct:?}");
}

#[test]
fn folders_of_the_programs_share_only_the_common_crates() {
    let folder = |path: &str| format!("({}/", workspace().join(path).display());
    for package in tree(&["--package", "recorder"], "normal,build", "{p}") {
        assert!(!package.contains(&folder("analyze")) || package.contains(&folder("analyze/common")), "{package}");
    }
    let of_analyzer = tree(&["--package", "analyze"], "normal,build", "{p}");
    assert!(of_analyzer.iter().any(|package| package.contains(&folder("analyze/common"))), "{of_analyzer:?}");
    assert!(of_analyzer.iter().all(|package| !package.contains(&folder("recorder"))), "{of_analyzer:?}");
}

#[test]
fn a_diagnosis_contacts_nothing() {
    let dependencies = dependencies("diagnosis");
    for name in ["recorder", "analyze", "polars", "tokio", "hyper"] {
        assert!(!dependencies.contains(&name.to_owned()), "diagnosis must not depend on {name}");
    }
}

#[test]
fn the_format_needs_little() {
    check("run-folder", &["recorder", "analyze", "polars", "plotters", "tokio", "nix"]);
}

/// The source files in a folder and below it.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    entries.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] }).collect()
}

/// Returns the first segment of a path, or of each path in a group: `a` and `d` for `{a::{b, c}, d}`.
fn first_segments(path: &str) -> Vec<&str> {
    let Some(group) = path.strip_prefix('{') else { return vec![leading_identifier(path)] };
    let mut segments = vec![leading_identifier(group)];
    let mut depth = 0;
    for (at, character) in group.char_indices() {
        match character {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => segments.push(leading_identifier(&group[at + 1..])),
            _ => {}
        }
    }
    segments.retain(|segment| !segment.is_empty());
    segments
}

fn leading_identifier(code: &str) -> &str {
    code.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

/// Returns the items of the crate's root that `source` names through `crate::` or `super::`. `file_depth` is 1 for the
/// file of a top-level module. Inline modules are recognised by rustfmt's layout.
fn root_items_used(source: &str, file_depth: usize) -> BTreeSet<String> {
    let lines: Vec<&str> = source.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let mut used = BTreeSet::new();
    let mut inline_module_indents = Vec::new();
    for (number, line) in lines.iter().enumerate() {
        let indent = line.len() - line.trim_start().len();
        if line.ends_with(" {") && line.split_whitespace().rev().nth(2) == Some("mod") {
            inline_module_indents.push(indent);
        } else if line.trim() == "}" && inline_module_indents.last() == Some(&indent) {
            inline_module_indents.pop();
        }
        let supers_to_root = "super::".repeat(file_depth + inline_module_indents.len());
        for (at, prefix) in line.match_indices("crate::").chain(line.match_indices(&supers_to_root)) {
            // A group may continue on the next lines.
            let code = lines[number..].join("\n");
            used.extend(first_segments(&code[at + prefix.len()..]).into_iter().map(str::to_owned));
        }
    }
    used
}

/// Checks that each top-level module uses only the modules that `lib.rs` lists below it.
fn check_module_order(source_dir: &str) {
    let root = workspace().join(source_dir);
    let lib = std::fs::read_to_string(root.join("lib.rs")).expect("lib.rs is readable");
    let modules: Vec<_> = lib.lines().filter_map(|line| line.strip_prefix("//! - ")?.split('`').nth(1)).collect();
    let declared = lib.lines().filter_map(|line| line.strip_suffix(';')?.split_once("mod ")).map(|(_, name)| name);
    assert_eq!(BTreeSet::from_iter(modules.clone()), declared.collect(), "{source_dir}/lib.rs must list every module");
    let mut upward = Vec::new();
    for source in sources(&root) {
        let path = source.strip_prefix(&root).expect("a path below the root");
        let module = path.components().next().expect("a name").as_os_str().to_string_lossy();
        let Some(at) = modules.iter().position(|name| *name == module.trim_end_matches(".rs")) else { continue };
        let file_depth = path.components().count() - usize::from(path.ends_with("mod.rs"));
        let used = root_items_used(&std::fs::read_to_string(&source).expect("a source"), file_depth);
        let used_above = modules[..at].iter().filter(|above| used.contains(**above));
        upward.extend(used_above.map(|above| format!("{} uses {above}", path.display())));
    }
    assert!(upward.is_empty(), "{upward:#?}");
}

#[test]
fn recorder_modules_use_only_those_below_them() {
    for folder in ["src", "engine/src", "cluster/src", "faults/src"] {
        check_module_order(&format!("recorder/{folder}"));
    }
}

#[test]
fn recorder_libraries_neither_parse_options_nor_print() {
    for library in ["engine", "cluster", "faults", "system"] {
        let folder = workspace().join("recorder").join(library);
        let manifest = std::fs::read_to_string(folder.join("Cargo.toml")).unwrap();
        assert!(!manifest.contains("clap"), "{library} must not depend on clap");
        for path in sources(&folder.join("src")).iter().filter(|path| !path.ends_with("tests.rs")) {
            let source = std::fs::read_to_string(path).unwrap();
            let code = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
            for forbidden in ["println!", "io::stderr", "\\nhint: "] {
                assert!(!code.contains(forbidden), "{} contains {forbidden}; use the reporter", path.display());
            }
        }
    }
}

#[test]
fn analyzer_modules_use_only_those_below_them() {
    for folder in ["src", "render/src", "tables/src", "measure/src", "read/src"] {
        check_module_order(&format!("analyze/{folder}"));
    }
}

#[test]
fn diagnosis_modules_use_only_those_below_them() {
    check_module_order("analyze/common/diagnosis/src");
}

#[test]
fn stages_of_findings_use_only_earlier_ones() {
    check_module_order("analyze/common/findings/src");
    // The names that the root exports would hide which stage they come from.
    for source in sources(&workspace().join("analyze/common/findings/src")) {
        let used = root_items_used(&std::fs::read_to_string(&source).unwrap(), 9);
        let stages = ["observe", "compare", "claims", "text"];
        assert!(used.iter().all(|item| stages.contains(&item.as_str())), "{} uses {used:?}", source.display());
    }
}

#[test]
fn module_order_check_sees_groups_and_super_paths() {
    let source = "\
use crate::{
    a::{nested, other},
    b,
};
use super::sibling;
// crate::comment
mod tests {
    use super::super::sibling;
    use super::super::super::c;
}
fn call() {
    super::super::d::run(crate::e::VALUE);
}";
    let used = root_items_used(source, 2);
    assert_eq!(Vec::from_iter(used), ["a", "b", "c", "d", "e"]);
}

/// A package and the features it is built with, for each way in which `selected` builds it: what runs while building (macros) is built
/// by itself.
fn builds(selected: &[&str], edges: &str) -> BTreeMap<String, BTreeSet<Vec<String>>> {
    let mut builds = BTreeMap::<_, BTreeSet<_>>::new();
    for line in tree(selected, edges, "{p}|{f}") {
        let (package, features) = line.split_once('|').expect("the format asked for");
        // Our own packages, which have a path here, are small, and examples need features that a wheel must not have.
        if !package.contains('/') {
            let features = features.split(',').filter(|name| !name.is_empty()).map(str::to_owned).collect();
            builds.entry(package.to_owned()).or_default().insert(features);
        }
    }
    builds
}

/// Otherwise polars is compiled a second time for `make wheel`, which takes minutes of CI.
#[test]
fn the_wheel_is_made_of_what_the_programs_are_made_of() {
    let programs = builds(&["--workspace"], "normal,build,dev");
    let wheel = builds(&["--package", "pybindings"], "normal,build");
    let most = |builds: &BTreeSet<Vec<String>>| builds.iter().map(Vec::len).max();
    let differing: Vec<_> = wheel
        .iter()
        .filter(|(package, builds)| {
            let beside = &programs[*package];
            !builds.is_subset(beside) || most(builds) != most(beside)
        })
        .map(|(package, builds)| format!("{package}: {builds:?} where the programs have {:?}", programs[package]))
        .collect();
    assert!(differing.is_empty(), "list these in pybindings/Cargo.toml with the programs' features: {differing:#?}");
}

/// `cargo install` builds a program alone, without the features that only other packages of the workspace enable.
#[test]
fn programs_alone_have_the_features_that_they_are_tested_with() {
    const LINKED: &str = "normal,no-proc-macro";
    let tested = builds(&["--workspace"], LINKED);
    for program in ["recorder", "analyze"] {
        let packages = tree(&["--package", program], LINKED, "{p}");
        let ours = packages.iter().filter(|line| line.contains('/')).filter_map(|line| line.split(' ').next());
        let selection: Vec<_> =
            ours.flat_map(|name| ["--package", name]).chain(["--depth", "1", "--no-dedupe"]).collect();
        let direct_dependencies = builds(&selection, LINKED);
        assert!(direct_dependencies.len() > 20, "{program}: {direct_dependencies:?}");
        let differing: Vec<_> = direct_dependencies
            .iter()
            .filter(|(package, features)| **features != tested[*package])
            .map(|(package, features)| format!("{package}: {features:?} instead of {:?}", tested[package]))
            .collect();
        assert!(differing.is_empty(), "enable the missing features in the manifests of {program}: {differing:#?}");
    }
}

/// At levels 1, "s" and "z", a crate calls its dependencies' instances of generics instead of compiling them again.
#[test]
fn lightly_optimised_packages_depend_on_no_unoptimised_one() {
    let manifest: toml::Table = std::fs::read_to_string(workspace().join("Cargo.toml")).unwrap().parse().unwrap();
    let mut packages = toml::Table::new();
    // The second profile inherits the levels of the first.
    for profile in ["release", "distribution"] {
        packages.extend(manifest["profile"][profile]["package"].as_table().unwrap().clone());
        check_levels(profile, &packages);
    }
}

fn check_levels(profile: &str, packages: &toml::Table) {
    let mut unoptimised = Vec::new();
    let mut lightly_optimised = Vec::new();
    for (package, settings) in packages {
        match settings["opt-level"].as_integer() {
            // Bindings only declare functions.
            Some(0) if !package.ends_with("-sys") => unoptimised.push(package),
            Some(1) | None => lightly_optimised.push(package),
            Some(_) => {}
        }
    }
    assert!(!unoptimised.is_empty() && !lightly_optimised.is_empty());
    for package in lightly_optimised {
        for line in tree(&["--package", package], "normal,no-proc-macro", "{p}") {
            let is_unoptimised = unoptimised.iter().any(|name| line.starts_with(&format!("{name} ")));
            assert!(!is_unoptimised, "{line} slows {package} down; optimise it in the profile `{profile}`");
        }
    }
}
