//! Turns one combination of a plan's values into a run, and finds the line that an error is about.

use std::collections::BTreeSet;

use recorder_system::error::{Error, OptionError, Result};
use recorder_system::units::Millis;
use run_folder::Label;
use run_folder::spec::{Attachment, ClientPlace, FaultKind, Mechanism, RunSpec};

use super::labels;
use crate::cli::RunOptions;
use crate::plan::file::{Block, CLIENT_AT, PlanFile, WINDOW};
use crate::plan::{self, etcd};

/// A key of a plan with one of its values. Labels show the value as it is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Setting<'a> {
    pub(super) key: &'a str,
    pub(super) text: &'a str,
    pub(super) line: usize,
    /// Whether the key is a flag of etcd instead of an option.
    pub(super) is_etcd_flag: bool,
}

impl Setting<'_> {
    /// Returns it as a value of `--etcd-flag`, if it is a flag.
    fn etcd_flag(&self) -> Option<String> {
        self.is_etcd_flag.then(|| format!("{}={}", self.key, self.text))
    }

    pub(super) fn is_cause_of(&self, error: &OptionError) -> bool {
        match error.option.strip_prefix("--") {
            Some("etcd-flag") if self.is_etcd_flag => error.value == self.etcd_flag(),
            Some("etcd-flag") => self.key == "etcd-flag" && error.value.as_deref() == Some(self.text),
            Some("at" | "for") if self.key == WINDOW => true,
            option => option == Some(self.key),
        }
    }
}

/// The settings of one run of a block.
#[derive(Debug)]
pub(super) struct Combination<'a> {
    pub(super) file: &'a PlanFile,
    pub(super) block: &'a Block,
    pub(super) settings: Vec<Setting<'a>>,
}

impl<'a> Combination<'a> {
    fn get(&self, key: &str) -> Option<&Setting<'a>> {
        self.settings.iter().find(|setting| setting.key == key && !setting.is_etcd_flag)
    }

    /// Plans the run with its fault. Its label ends with those of `etcd_keys` that the template does not name.
    pub(super) fn experiment(&self, etcd_keys: &BTreeSet<&str>) -> Result<RunSpec> {
        let options = self.options_with_window()?;
        let mut settings = self.settings.clone();
        let texts;
        if let (Some(_), Some(at), Some(lasting)) = (self.get(WINDOW), options.at, options.lasting) {
            // For `{at}` and `{for}` in the label.
            texts = [("at", at), ("for", lasting)].map(|(key, time)| (key, format!("{}ms", time.0)));
            let line = self.block.line;
            settings.extend(texts.iter().map(|(key, text)| Setting { key, text, line, is_etcd_flag: false }));
        }
        self.plan(&labels::fill(self.file, &self.block.label, &settings, etcd_keys)?, &options)
    }

    /// Parses all settings.
    pub(super) fn options_with_window(&self) -> Result<RunOptions> {
        let mut options = self.options()?;
        if let Some((at, lasting)) = self.window(&options)? {
            options.at.get_or_insert(at);
            options.lasting.get_or_insert(lasting);
        }
        Ok(options)
    }

    /// Parses the settings, except for `window`.
    fn options(&self) -> Result<RunOptions> {
        let flags: Vec<_> = self.settings.iter().map(Setting::etcd_flag).collect();
        let values = self.settings.iter().zip(&flags).map(|(setting, flag)| match flag {
            Some(flag) => ("etcd-flag", flag.as_str()),
            None => (setting.key, setting.text),
        });
        let mut options = RunOptions::from_keys(&values.collect::<Vec<_>>()).map_err(|error| self.locate(&error))?;
        options.shared.places.cluster = self.file.cluster.clone();
        options.shared.places.endpoints.clone_from(&self.file.endpoints);
        Ok(options)
    }

    /// Checks `window`. Returns the start and the length of a fault in the middle of the run, which `at` and `for` replace.
    fn window(&self, options: &RunOptions) -> Result<Option<(Millis, Millis)>> {
        let Some(window) = self.get(WINDOW) else { return Ok(None) };
        if self.get("fault").is_none() {
            return Err(self.file.error(
                window.line,
                Error::new(format!("`{WINDOW}` sets the timing of a fault, but this block has no fault"))
                    .hint(format!("set `fault`, or remove `{WINDOW}`")),
            ));
        }
        if options.fault == FaultKind::None {
            return Ok(None);
        }
        match (window.text, options.duration) {
            ("full", _) => Ok(None),
            ("mid", Some(Millis(run_ms))) => Ok(Some((Millis(run_ms / 3), Millis(run_ms / 3)))),
            ("wide", Some(Millis(run_ms))) => Ok(Some((Millis(run_ms / 5), Millis(run_ms / 5 * 3)))),
            (name @ ("mid" | "wide"), None) => Err(self.file.error(
                window.line,
                Error::new(format!("{WINDOW} = {name:?} requires a run duration"))
                    .hint("set one, for example duration = \"30s\""),
            )),
            (other, _) => Err(self
                .file
                .error(window.line, format!("{WINDOW} must be \"full\", \"mid\" or \"wide\", not {other:?}"))),
        }
    }

    /// Plans the run as `recorder run` would.
    fn plan(&self, label: &Label, options: &RunOptions) -> Result<RunSpec> {
        let mut spec = plan::run(label, options).map_err(|error| self.locate(&error))?.spec;
        let requested = &options.shared.places.etcd;
        spec.cluster.etcd = etcd::spec(requested).map_err(|error| self.locate(&error))?;
        // The program of all members belongs to the machine, unless the plan names it.
        if let Some(program) = etcd::program_of_all(requested) {
            spec.cluster.etcd.set_program(None, &program.to_string_lossy());
        }
        Ok(spec)
    }

    /// Adds the line of the error's option, or of the block if the plan does not set that option.
    pub(super) fn locate(&self, error: &OptionError) -> Error {
        let causes = self.settings.iter().filter(|setting| setting.is_cause_of(error));
        let setting = causes.min_by_key(|setting| setting.key == WINDOW);
        self.file.error(setting.map_or(self.block.line, |setting| setting.line), error.clone())
    }

    /// Returns the baseline: the settings without the fault's, with the clients at the same members.
    pub(super) fn baseline(&self, label: &Label, experiment: &RunSpec) -> Result<Baseline<'a>> {
        let mut settings = self.settings.clone();
        settings.retain(|setting| !RunOptions::is_fault_key(setting.key) && setting.key != WINDOW);
        // The relay is part of the cluster.
        if experiment.cluster.loopback.is_some() {
            settings.push(Setting {
                key: "mechanism",
                text: Mechanism::Relay.as_str(),
                line: self.block.line,
                is_etcd_flag: false,
            });
        }
        settings.sort_by_key(|setting| setting.key);
        let base = Self { settings, ..*self };

        let own = self.options_with_window()?;
        let target = match &experiment.fault {
            Some(task) if own.fault == FaultKind::None => task.target.clone(),
            _ => own.target,
        };
        let options = RunOptions { target: target.clone(), ..base.options()? };
        let spec = RunSpec { seed: 0, ..base.plan(label, &options)? };
        Ok(Baseline { spec, settings: base.settings, target: target.to_string() })
    }
}

/// A run without the fault of an experiment.
#[derive(Debug)]
pub(super) struct Baseline<'a> {
    pub(super) spec: RunSpec,
    settings: Vec<Setting<'a>>,
    /// The target of that fault.
    target: String,
}

impl Baseline<'_> {
    /// Returns its settings, with the member that `target` stands for unless that is the default one.
    pub(super) fn settings_for_label(&self) -> Vec<Setting<'_>> {
        let workload = &self.spec.workload;
        let mut settings: Vec<Setting<'_>> = self.settings.clone();
        for setting in settings.iter_mut().filter(|setting| setting.text == "target") {
            match setting.key {
                "attach" if workload.attachment != Attachment::Target => setting.text = &self.target,
                CLIENT_AT if workload.client_at != ClientPlace::Target => setting.text = &self.target,
                _ => {}
            }
        }
        settings
    }
}
