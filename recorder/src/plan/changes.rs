//! Sets the keys of a plan that the options of `recorder sweep` replace. How many values an option has affects only the
//! labels, so that the experiments of a list are those of its values.

mod block;
mod faults;
mod lists;

use std::collections::BTreeMap;

use recorder_system::error::{Error, OptionError};
use run_folder::manifest::Role;
use run_folder::spec::{ClientPlace, FaultKind, PendingDefaults, RunSpec, is_version};
use run_folder::sweep::Options;
use run_folder::units::Amount;

pub(crate) use self::lists::split_flag;
use super::file::{Block, Factor, PlanFile, WINDOW};
use super::sweep::SweepPlan;
use crate::cli::values::parse_option;
use crate::cli::{ETCD_KEYS, RunOptions};

/// The keys that make up a load, besides `pacing`.
const LOAD_KEYS: [&str; 4] = ["rate", "concurrency", "load", "operations"];
/// The keys that bring their own load, as they do in `recorder run`.
const KEYS_WITH_LOAD: [&str; 2] = ["app", "profile"];
const PACINGS_WITHOUT_RATE: [&str; 2] = ["closed", "even"];
const TIMING_KEYS: [&str; 2] = ["at", "for"];
/// The keys that only select and shorten the runs of the default plan.
const SELECTING_KEYS: [&str; 3] = ["fault", "value", "duration"];
const WHOLE_RUN: &str = "full";

/// Changes that do not fit the plan.
#[derive(Debug)]
pub(crate) struct UnclearChange {
    pub(crate) error: Error,
    /// Similar changes that fit it, if there are any.
    pub(crate) instead: Option<Options>,
}

impl From<OptionError> for UnclearChange {
    fn from(error: OptionError) -> Self {
        Self { error: error.into(), instead: None }
    }
}

type Result<T> = std::result::Result<T, UnclearChange>;

/// The options that replace keys of a plan, split into their values.
#[derive(Debug)]
pub(crate) struct Changes<'a> {
    typed: &'a Options,
    kinds: Vec<FaultKind>,
    /// All keys of blocks except `fault`, and `value`, whose commas depend on the kind of fault.
    lists: BTreeMap<&'a str, Vec<String>>,
    /// The keys of `[[etcd]]` blocks.
    etcd: Vec<Factor>,
}

/// Whether an option replaces a key of this plan. A single etcd belongs to the machine, unless the plan has versions.
pub(crate) fn is_change(name: &str, texts: &[String], file: &PlanFile) -> bool {
    if name != "etcd" {
        return RunOptions::is_key(name);
    }
    let programs: Vec<_> = texts.iter().flat_map(|text| text.split(',')).collect();
    programs.iter().all(|program| is_version(program.trim())) && (programs.len() > 1 || file.sets("etcd"))
}

impl<'a> Changes<'a> {
    pub(crate) fn parse(typed: &'a Options) -> Result<Self> {
        let mut changes = Self { typed, kinds: Vec::new(), lists: BTreeMap::new(), etcd: Vec::new() };
        for (key, texts) in typed.0.iter().filter(|(key, _)| *key != "value" && !ETCD_KEYS.contains(&key.as_str())) {
            changes.lists.insert(key, lists::values(key, texts)?);
        }
        for kind in changes.lists.remove("fault").unwrap_or_default() {
            changes.kinds.push(parse_option("--fault", &kind)?);
        }
        if typed.contains("etcd") {
            changes.etcd.push(Factor::typed("etcd", lists::values("etcd", typed.get("etcd"))?));
        }
        changes.etcd.extend(lists::flags(typed.get("etcd-flag"))?);
        Ok(changes)
    }

    /// Returns the words for the name of a sweep of the default plan: its faults, if it has others, and what it varies.
    pub(crate) fn describe(&self, plan_name: &str) -> Vec<String> {
        let mut words: Vec<_> = match self.kinds[..] {
            [] => vec![plan_name.to_owned()],
            [FaultKind::None] => vec![faults::HEALTHY.to_owned()],
            _ => self.kinds.iter().map(ToString::to_string).collect(),
        };
        words.extend(self.varied_keys().map(|key| key.replace(':', "-")));
        words
    }

    /// Returns the keys that have a list, apart from the faults and their strengths.
    pub(crate) fn varied_keys(&self) -> impl Iterator<Item = &str> {
        let keys = self.lists.iter().filter(|(_, values)| values.len() > 1).map(|(key, _)| *key);
        keys.chain(self.etcd.iter().filter(|factor| factor.values.len() > 1).map(|factor| factor.name.as_str()))
    }

    /// Returns the plan with the changes.
    pub(crate) fn apply(&self, file: PlanFile) -> Result<PlanFile> {
        let is_question = file.is_default && !self.kinds.is_empty() && self.has_setting(&file);
        let result = self.set_keys(file.clone(), is_question);
        // If the suggestion does not fit either, its problem is the one to solve first.
        if let Err(UnclearChange { instead: Some(instead), .. }) = &result {
            Changes::parse(instead)?.apply(file)?;
        }
        result
    }

    /// Whether the options do more than select and shorten the runs of a plan. One at its default value does nothing.
    fn has_setting(&self, file: &PlanFile) -> bool {
        let mut selecting = self.typed.clone();
        selecting.0.retain(|key, _| SELECTING_KEYS.contains(&key.as_str()));
        if selecting == *self.typed {
            return false;
        }
        let selected = Changes::parse(&selecting).ok().and_then(|changes| changes.plan_specs(file));
        selected.is_none() || selected != self.plan_specs(file)
    }

    /// Returns the runs of the changed plan, without what only says whether a value was typed; `None` if it is invalid.
    fn plan_specs(&self, file: &PlanFile) -> Option<Vec<RunSpec>> {
        let file = PlanFile { repeat: Some(1), seed: Some(0), ..self.set_keys(file.clone(), false).ok()? };
        let mut specs: Vec<_> = SweepPlan::new(&file).ok()?.runs.into_iter().map(|run| run.spec).collect();
        specs.iter_mut().for_each(fill_in_defaults);
        Some(specs)
    }

    fn has_any(&self, keys: &[&str]) -> bool {
        keys.iter().any(|key| self.typed.contains(key))
    }

    fn set_keys(&self, mut file: PlanFile, is_question: bool) -> Result<PlanFile> {
        let keys = ["fault", "value", "target", "attach", "pacing", WINDOW];
        for key in keys.into_iter().chain(LOAD_KEYS).chain(faults::NETWORK_KEYS) {
            move_into_blocks(&mut file, key);
        }
        faults::apply(&mut file, self)?;
        if is_question {
            self.narrow_to_question(&mut file);
        } else if self.has_any(&TIMING_KEYS) {
            prefer_windows(&mut file);
        }
        if self.has_any(&LOAD_KEYS) || self.has_any(&KEYS_WITH_LOAD) {
            file.blocks.iter_mut().for_each(|block| self.remove_load(block));
        }
        for (&key, values) in &self.lists {
            match key {
                "target" => {}
                "pacing" => self.set_pacings(&mut file, values)?,
                _ => set(&mut file, key, values)?,
            }
        }
        self.etcd.iter().for_each(|factor| set_in_etcd_blocks(&mut file, factor));
        Ok(file)
    }

    /// Keeps only what answers a question about a fault: each run is compared with its own time before the fault.
    fn narrow_to_question(&self, file: &mut PlanFile) {
        prefer_windows(file);
        file.blocks.retain(|block| block.role == Role::Experiment);
        let starts_at_zero = self.lists.get("at").into_iter().flatten().any(|at| Amount::from(at.as_str()).is_zero());
        file.baselines = if starts_at_zero { None } else { Some(0) };
    }

    /// Removes the plan's load, so that the options mean what they mean in `recorder run`.
    fn remove_load(&self, block: &mut Block) {
        let keeps_pacing = self.typed.contains("rate")
            && !block.values("pacing").iter().any(|pacing| PACINGS_WITHOUT_RATE.contains(pacing));
        let keys = LOAD_KEYS.into_iter().chain((!keeps_pacing).then_some("pacing"));
        keys.filter(|key| !self.typed.contains(key)).for_each(|key| block.remove(key));
    }

    /// Gives each pacing its own blocks, because only some can keep the plan's rate.
    fn set_pacings(&self, file: &mut PlanFile, pacings: &[String]) -> Result<()> {
        for mut block in std::mem::take(&mut file.blocks) {
            block.set("pacing", pacings)?;
            for pacing in pacings {
                let mut block = block.clone();
                block.set("pacing", &[pacing])?;
                if PACINGS_WITHOUT_RATE.contains(&pacing.as_str()) {
                    self.remove_load(&mut block);
                }
                file.blocks.push(block);
            }
        }
        Ok(())
    }
}

/// Gives what is left to the cluster the value that it has in the sandbox.
fn fill_in_defaults(spec: &mut RunSpec) {
    spec.workload.defaults = PendingDefaults::default();
    spec.cluster.congestion_control.get_or_insert_default();
    if spec.workload.client_at == ClientPlace::Auto {
        spec.workload.client_at = ClientPlace::default();
    }
}

/// Moves a key from `[run]` into the blocks that lack it, so that each can be changed alone.
fn move_into_blocks(file: &mut PlanFile, key: &str) {
    let Some(common) = file.common.extract_if(.., |factor| factor.name == key).last() else { return };
    for block in file.blocks.iter_mut().filter(|block| block.values(key).is_empty()) {
        block.factors.push(common.clone());
    }
}

fn set(file: &mut PlanFile, key: &str, values: &[String]) -> Result<()> {
    let is_fault_key = RunOptions::is_fault_key(key);
    if let [value] = values
        && !is_fault_key
    {
        file.set_for_all(key, value);
        return Ok(());
    }
    move_into_blocks(file, key);
    // A control keeps its fault, but has it at the same time.
    let is_for_controls = !is_fault_key || TIMING_KEYS.contains(&key);
    let mut blocks = file.blocks.iter_mut().filter(|block| block.role == Role::Experiment || is_for_controls);
    blocks.try_for_each(|block| block.set(key, values))
}

fn set_in_etcd_blocks(file: &mut PlanFile, factor: &Factor) {
    if file.etcd.is_empty() {
        file.etcd.push(Vec::new());
    }
    for factors in &mut file.etcd {
        factors.retain(|other| other.name != factor.name);
        factors.push(factor.clone());
    }
    file.etcd.dedup();
}

/// Leaves out faults for the whole run, if the plan also has them in a window.
fn prefer_windows(file: &mut PlanFile) {
    let mut experiments = file.blocks.iter().filter(|block| block.role == Role::Experiment);
    if experiments.all(|block| block.values(WINDOW).iter().all(|window| *window == WHOLE_RUN)) {
        return;
    }
    file.blocks.retain(|block| block.values(WINDOW) != [WHOLE_RUN]);
    for factor in file.blocks.iter_mut().flat_map(|block| &mut block.factors).filter(|factor| factor.name == WINDOW) {
        factor.values.retain(|window| window.text != WHOLE_RUN);
    }
}
