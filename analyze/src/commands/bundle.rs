//! `analyze bundle`: packs recordings into one checksummed file, or verifies one.

use std::collections::BTreeSet;
use std::path::PathBuf;

use analyze_measure::model::select;
use analyze_read::bundle::{self, Parts, Reason};
use analyze_read::load::{self, CapacityRuns, Catalog, Entry, MissingRun, Run, Selection, Terms};
use analyze_read::{Error, Messages, Result};
use analyze_render::output::{self, Destination};
use analyze_render::report;
use clap::Args;
use run_folder::output::{FileType, OutputTypes};
use run_folder::shell::quoted;
use run_folder::{RunFolder, Status};
use terminal_text::counted;

use super::RunArgs;

pub(super) const HELP: &str = "\
A bundle is a single file that contains runs, their sweep's plan, machine and version details, a report, and a SHA-256 \
checksum of each file. The runs needed for comparison (baselines, null fault runs, originals of reruns) are included, \
so the bundle yields the same numbers. It has failed runs and the manifests of unfinished ones too, so a gate treats \
it like the folder; --include-failed also uses failed runs in its report. A damaged run is an error. Its study.toml \
has what yours says about these runs, and names those that you excluded or did not select. The same runs \
always produce an identical file.

You can use a bundle in place of a results folder (`analyze delta --dir FILE`), and refer to a run in it as FILE:RUN. \
It is verified and unpacked to a temporary folder in $TMPDIR, which is deleted when the command exits. To unpack it \
yourself, run `zstd -d < FILE | tar x`, then `sha256sum -c SHA256SUMS` in laggard-bundle/. Unpack it before you use \
`recorder reproduce` on one of its runs.

A bundle reveals the machine's kernel, CPU model, cores, memory and load; etcd's version, flags (including the data \
directory) and member addresses; the container image and engine; the plan and the sweep's options; and the iptables \
and tc commands. For an application, it has the commands, and the rows with their error texts, but not the logs or the \
values of variables, files and headers. Passwords and tokens are masked. It has no etcd values, and of the environment \
only a few settings such as GOMAXPROCS. Host and user names appear only where a plan, an option or a path has them. \
The checksums detect corruption but do not prove who wrote the bundle, so publish the printed SHA-256 as well.";

#[derive(Debug, Args)]
pub(crate) struct Bundle {
    #[command(flatten)]
    runs: RunArgs,
    /// Bundle file to write, such as paper.tar.zst
    #[arg(long, short, value_name = "FILE", required_unless_present = "verify")]
    output: Option<PathBuf>,
    /// Replace an existing bundle
    #[arg(long)]
    force: bool,
    /// Omit the HTML report
    ///
    /// The report takes up half of a small bundle, and `analyze report` can regenerate it.
    #[arg(long)]
    no_report: bool,
    /// Verify this bundle instead of writing one
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with_all = ["args", "patterns", "sweep", "include_failed", "output", "force", "no_report"]
    )]
    verify: Option<PathBuf>,
}

impl Bundle {
    /// Writes or verifies a bundle.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let mut text = String::new();
        if let Some(file) = &self.verify {
            let verified = bundle::verify(file)?;
            let contents = &verified.contents;
            text += &format!(
                "{}: intact: {}, {} files, {} bytes unpacked; bundle version {}, written by analyze {}\n",
                file.display(),
                counted(contents.runs.len(), "run"),
                contents.files.len(),
                verified.unpacked_bytes,
                contents.bundle_version,
                run_folder::version::describe(&contents.tool_version, contents.tool_commit.as_deref())
            );
        }
        if let Some(to) = &self.output {
            let file = self.runs.files().open("--output", to, &OutputTypes::by_name(&[FileType::Bundle]))?;
            if !self.force {
                bundle::check_is_new(&file)?;
            }
            let written = bundle::write(self.parts(messages)?, &file, self.force)?;
            messages.note_all(written.contents.left_out.iter().map(|what| format!("left out {what}")));
            let compared = written.contents.runs.iter().filter(|run| run.reason == Reason::Compared).count();
            messages.note(format!(
                "bundled {} ({compared} added automatically for comparison), {} bytes, sha256 {}",
                counted(written.contents.runs.len(), "run"),
                written.size_bytes,
                written.sha256
            ));
            text += &format!("{}\n", to.display());
        }
        output::write_bytes(text.as_bytes(), &Destination::Stdout)
    }

    /// Returns the selected runs, those that they are compared with, and the report on them.
    fn parts(&self, messages: &mut Messages) -> Result<Parts> {
        if let Some(dir) = self.runs.dir.as_ref().filter(|dir| dir.is_file()) {
            return Err(Error::usage(format!(
                "--dir {} is a file, but runs can only be bundled from a folder\n\
                 hint: if it is a bundle, unpack it first with `zstd -d < {} | tar x`",
                dir.display(),
                quoted(&dir.to_string_lossy())
            )));
        }
        let selection = self.runs.selection(messages)?;
        if let Some(other) = selection.other_dirs.first() {
            return Err(Error::usage(format!(
                "cannot bundle runs from different results folders: {} and {}\n\
                 hint: create one bundle per results folder",
                selection.dir.display(),
                other.display()
            )));
        }
        let matches = load::find(&selection)?;
        matches.report_folders(messages);
        // Commands on the bundle give their own warnings, without paths of this machine.
        let mut unreported = Messages::default();
        let missing = matches.find_missing(&mut unreported)?;
        let matches = matches.in_whole_folder()?;
        let catalog = &matches.catalog;
        let results = catalog.dir.clone();
        let selection = &Selection { dir: results.clone(), names: BTreeSet::new(), ..selection };
        let include_failed = selection.include_failed;
        let terms = Terms { include_failed, capacity: CapacityRuns::Keep, must_be_whole: true, of_kind: None };
        let mut opened = load::open(&matches.entries, terms, &mut unreported);
        messages.errors.append(&mut unreported.errors);
        if opened.is_empty() {
            messages.warnings.append(&mut unreported.warnings);
            return Err(Error::nothing(format!(
                "nothing to bundle: {} matched, but none is complete\n\
                 hint: use {} to see the status of each run",
                counted(matches.entries.len(), "run"),
                selection.suggest("list")
            )));
        }
        // A gate on the bundle would pass without them.
        if !messages.errors.is_empty() {
            return Err(Error::nothing(
                "no bundle was written, because a run cannot be read\n\
                 hint: restore that run, or move it into the subfolder excluded/",
            ));
        }
        if missing.iter().any(|run| run.is_selected && run.is_skipped) {
            return Err(Error::nothing(
                "no bundle was written, because it would not show that runs were left out\n\
                 hint: follow the warnings above, or select a sweep with --sweep",
            ));
        }

        let mut names: BTreeSet<_> = matches.entries.iter().map(|entry| entry.folder.name()).collect();
        names.extend(missing.iter().filter(|run| run.is_selected).filter_map(|run| run.name.clone()));
        let mut runs: Vec<_> = opened.iter().map(|run| (run.folder.clone(), Reason::Selected)).collect();
        let incomplete =
            catalog.entries.iter().filter(|entry| is_incomplete(entry) && names.contains(&entry.folder.name()));
        runs.extend(incomplete.map(|entry| (entry.folder.clone(), Reason::Selected)));
        let mut left_out = describe_superseded(&matches.entries, &runs);
        let report = if self.no_report { None } else { page(selection, &runs, messages)? };
        if report.is_none() {
            let why = if self.no_report { "--no-report was used" } else { "none of the runs can be used in a report" };
            left_out.push(format!("report.html: {why}"));
        }
        // Readers of the bundle may use --include-failed.
        if !include_failed {
            opened.extend(load::describe(&matches)?.into_iter().filter(|run| run.factors.is_failed));
        }
        let references = matches.open_references(&opened, messages)?.into_iter().map(|run| run.folder);
        let originals = opened.iter().filter_map(|run| original(run, catalog));
        let baselines = missing.iter().filter_map(|run| incomplete_baseline(run, &opened, catalog));
        for folder in references.chain(originals).chain(baselines) {
            if !runs.iter().any(|(there, _)| there.name() == folder.name()) {
                runs.push((folder, Reason::Compared));
            }
        }
        let names: BTreeSet<_> = runs.iter().map(|(folder, _)| folder.name()).collect();
        let bundled = catalog.entries.iter().filter(|entry| names.contains(&entry.folder.name()));
        let mut sweeps: BTreeSet<_> = bundled.filter_map(Entry::sweep).map(str::to_owned).collect();
        sweeps.extend(missing.iter().filter(|run| run.is_selected).filter_map(|run| run.sweep.clone()));
        let is_needed =
            |run: &&MissingRun| run.is_selected || opened.iter().any(|other| run.may_be_baseline_of(&other.factors));
        let needed: Vec<_> = missing.iter().filter(is_needed).collect();
        let decisions = matches.decisions_for_bundle(&names, &sweeps, &needed)?;
        Ok(Parts { results, runs, sweeps, decisions, left_out, report })
    }
}

/// Whether a run failed or is unfinished.
fn is_incomplete(entry: &Entry) -> bool {
    entry.manifest.as_ref().is_some_and(|manifest| manifest.status != Status::Finished)
}

/// Returns the folder of a failed or unfinished run that these runs would be compared with.
fn incomplete_baseline(missing: &MissingRun, runs: &[Run], catalog: &Catalog) -> Option<RunFolder> {
    let folder = catalog.get(missing.name.as_ref()?)?;
    let is_baseline = !missing.is_skipped && runs.iter().any(|run| missing.may_be_baseline_of(&run.factors));
    is_baseline.then(|| folder.clone())
}

/// Returns the run that this one reproduces, if it is complete and in the same folder: the two are compared with each
/// other.
fn original(run: &Run, catalog: &Catalog) -> Option<RunFolder> {
    let original = catalog.get(run.listed.manifest.reproduces.as_ref()?)?;
    select::one(original, false).ok().map(|run| run.folder)
}

/// Names the selected runs that are not bundled, because another recording counts instead.
fn describe_superseded(selected: &[Entry], bundled: &[(RunFolder, Reason)]) -> Vec<String> {
    let names: BTreeSet<_> = bundled.iter().map(|(folder, _)| folder.name()).collect();
    let superseded = selected.iter().filter(|entry| !names.contains(&entry.folder.name()));
    superseded.map(|entry| format!("{}: its part of the sweep was recorded twice", entry.folder.name())).collect()
}

/// Returns the report on the selected runs; `None` when none is an experiment, as after a capacity measurement alone.
fn page(selection: &Selection, runs: &[(RunFolder, Reason)], messages: &mut Messages) -> Result<Option<Vec<u8>>> {
    let names = runs.iter().map(|(folder, _)| folder.name()).collect();
    let mut matches = load::find(&Selection { names, sweep: None, ..selection.clone() })?;
    // They are not in the bundle, and their warnings have paths of this machine.
    matches.catalog.forget_skipped();
    // The same holds for the rows of unfinished runs.
    for entry in &mut matches.entries {
        if let Some(manifest) = entry.manifest.as_ref().filter(|manifest| manifest.status == Status::Running) {
            entry.folder = RunFolder::from_manifest(&bundle::path_of_run(&entry.folder.name()), manifest);
        }
    }
    // Runs that the report leaves out are listed in it.
    let mut of_page = Messages::default();
    let page = super::report::read(matches, selection, &mut of_page).and_then(|content| report::html(&content));
    messages.errors.append(&mut of_page.errors);
    match page {
        Ok(page) => Ok(Some(page.into_bytes())),
        Err(Error::Nothing(_)) => Ok(None),
        Err(error) => Err(error),
    }
}
