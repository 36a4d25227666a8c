//! `analyze bundle`: packs recordings into one checksummed file, or verifies one.

use std::path::{Path, PathBuf};

use clap::Args;
use run_folder::{RunFolder, Status};

use crate::bundle::{self, Parts, Reason};
use crate::load::{self, CapacityRuns, Run, Selection, Terms};
use crate::model::select;
use crate::output::{self, Destination};
use crate::{Error, Messages, Result};

pub(super) const HELP: &str = "\
A bundle is one file with recordings, the plan of their sweep, machines and versions, a report, and a SHA-256 of each. The \
runs that the chosen ones are compared with (baselines, controls, the original of a repeated run) come along, so that \
every number is the same when it is opened. Unfinished runs are left out and named, failed ones too without \
--include-failed. The same runs make the same bytes.

Every command takes it in the place of a folder, as in `analyze delta --dir FILE`, and a run in it as FILE:RUN. It is \
verified first and unpacked to a temporary folder ($TMPDIR), which goes with the command. Without Laggard: \
`zstd -d < FILE | tar x`, then `sha256sum -c SHA256SUMS` in laggard-bundle/. To have `recorder reproduce` repeat a run of \
it, open it so first.

What it tells of you: kernel, CPU model, cores, memory and load of the machine; etcd's version, flags (with the folder \
of its data) and the members' addresses; container image and engine; the plan's text; iptables and tc commands. No host \
name, user name, environment variable or etcd value. Checksums tell damage, not who wrote a bundle: publish the SHA-256 \
that is printed.";

#[derive(Debug, Args)]
pub(crate) struct Bundle {
    /// Runs to pack, by name within --dir or as folders; default: those that --pattern and --sweep select
    #[arg(value_name = "RUN", conflicts_with_all = ["patterns", "sweep"])]
    names: Vec<String>,
    #[command(flatten)]
    runs: Selection,
    /// The bundle to write, as in paper.tar.zst
    #[arg(long, short, value_name = "FILE", required_unless_present = "verify")]
    output: Option<PathBuf>,
    /// Replace an existing file
    #[arg(long)]
    force: bool,
    /// Leave out the report, which is half of a small bundle and can be made again
    #[arg(long)]
    no_report: bool,
    /// Verify this bundle instead of writing one
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with_all = ["names", "patterns", "sweep", "include_failed", "output", "force", "no_report"]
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
                "{}: whole: {}, {} files, {} bytes unpacked; bundle version {}, written by analyze {}\n",
                file.display(),
                runs(contents.runs.len()),
                contents.files.len(),
                verified.unpacked_bytes,
                contents.bundle_version,
                contents.tool_version
            );
        }
        if let Some(to) = &self.output {
            let written = bundle::write(self.parts(messages)?, to, self.force)?;
            messages.note_all(written.contents.left_out.iter().map(|what| format!("left out {what}")));
            let compared = written.contents.runs.iter().filter(|run| run.reason == Reason::Compared).count();
            messages.note(format!(
                "{} ({compared} of them to compare with), {} bytes, sha256 {}",
                runs(written.contents.runs.len()),
                written.size_bytes,
                written.sha256
            ));
            text += &format!("{}\n", to.display());
        }
        output::write_bytes(text.as_bytes(), &Destination::Stdout)
    }

    /// Returns the selected runs, those that they are compared with, and the report on them.
    fn parts(&self, messages: &mut Messages) -> Result<Parts> {
        let dir = &self.runs.dir;
        if dir.is_file() {
            return Err(Error::usage(format!(
                "--dir {}: is a file; what goes into a bundle is taken from a folder: open it first, with `zstd -d | tar x`",
                dir.display()
            )));
        }
        let found = match &self.names[..] {
            [] => load::find(&self.runs)?,
            names => names.iter().map(|name| select::named(name, dir)).collect::<Result<_>>()?,
        };
        let results = results_of(&found)?;
        let selection = &Selection { dir: results.clone(), ..self.runs.clone() };
        let include_failed = selection.include_failed;
        let terms = Terms { include_failed, capacity: CapacityRuns::Keep, must_be_whole: true, of_kind: None };
        // The bundle has its own notes on runs that are left out, without paths of this machine.
        let mut of_opening = Messages::default();
        let opened = load::open(&found, terms, &mut of_opening);
        messages.errors.append(&mut of_opening.errors);
        if opened.is_empty() {
            messages.notes.append(&mut of_opening.notes);
            let found = runs(found.len());
            return Err(Error::nothing(format!("nothing to bundle: none of the {found} that match is whole")));
        }
        let is_out = |folder: &&RunFolder| !opened.iter().any(|run| run.folder.name() == folder.name());
        let mut left_out: Vec<String> =
            found.iter().filter(is_out).map(|folder| format!("{}: {}", folder.name(), reason(folder))).collect();
        let companions = load::companions(selection, &opened, messages)?;
        let report = if self.no_report { None } else { page(selection, &opened, messages)? };
        if report.is_none() {
            let why = if self.no_report { "asked for without" } else { "none of the runs is one to report on" };
            left_out.push(format!("report.html: {why}"));
        }
        let mut runs: Vec<_> = opened.iter().map(|run| (run.folder.clone(), Reason::Selected)).collect();
        let originals = opened.iter().filter_map(|run| original(&run.folder));
        for folder in companions.into_iter().map(|run| run.folder).chain(originals) {
            if !runs.iter().any(|(there, _)| there.name() == folder.name()) {
                runs.push((folder, Reason::Compared));
            }
        }
        Ok(Parts { results, runs, left_out, report })
    }
}

fn runs(count: usize) -> String {
    if count == 1 { "1 run".to_owned() } else { format!("{count} runs") }
}

/// Returns the folder that contains all of these runs.
fn results_of(runs: &[RunFolder]) -> Result<PathBuf> {
    let parent = |run: &RunFolder| run.dir().parent().map(Path::to_path_buf).unwrap_or_default();
    let results = runs.first().map(parent).unwrap_or_default();
    match runs.iter().find(|run| parent(run) != results) {
        None => Ok(results),
        Some(other) => Err(Error::usage(format!(
            "{}: lies in another folder than {}; the runs of a bundle come from one results folder",
            other.dir().display(),
            results.display()
        ))),
    }
}

/// Returns the run that this one reproduces, if it is complete and in the same folder: the two are compared with each
/// other.
fn original(run: &RunFolder) -> Option<RunFolder> {
    let name = run.manifest().ok()?.reproduces?;
    let original = RunFolder::open(&run.dir().parent()?.join(name)).ok()?;
    select::one(original, false).ok().map(|run| run.folder)
}

/// Returns why a run is not in the bundle.
fn reason(folder: &RunFolder) -> String {
    match folder.manifest().map(|manifest| manifest.status) {
        Ok(Status::Running) => "unfinished".to_owned(),
        Ok(Status::Failed { reason, .. }) => format!("failed: {reason}"),
        Ok(Status::Finished) => "its tables cannot be read".to_owned(),
        Err(_) => "its manifest cannot be read".to_owned(),
    }
}

/// Returns the report on the selected runs; `None` when none is an experiment, as after a capacity measurement alone.
fn page(selection: &Selection, runs: &[Run], messages: &mut Messages) -> Result<Option<Vec<u8>>> {
    let folders = runs.iter().map(|run| run.folder.clone()).collect();
    // Runs that the report leaves out are listed in it.
    let mut of_page = Messages::default();
    let page = super::report::page_of(folders, selection, &mut of_page);
    messages.errors.append(&mut of_page.errors);
    match page {
        Ok(page) => Ok(Some(page.into_bytes())),
        Err(Error::Nothing(_)) => Ok(None),
        Err(error) => Err(error),
    }
}
