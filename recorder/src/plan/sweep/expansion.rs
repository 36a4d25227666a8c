//! Combines the values of a plan's lists. The combinations are counted before any is made.

use std::collections::BTreeSet;

use itertools::{Either, Itertools};
use recorder_system::error::{Error, Result};

use super::combination::{Combination, Setting};
use super::{RUNS_MAX, labels};
use crate::cli::ETCD_KEYS;
use crate::plan::file::{Block, Combine, Factor, PlanFile};

/// The values of one key.
type List<'a> = Vec<Setting<'a>>;

/// The lists of a plan.
pub(super) struct Expansion<'a> {
    file: &'a PlanFile,
    /// Each block with its lists and the options of all runs.
    blocks: Vec<(&'a Block, Vec<List<'a>>)>,
    /// The combinations of the `[[etcd]]` blocks; a single empty one if there are none.
    etcds: Vec<Vec<Setting<'a>>>,
    /// The keys in which those combinations differ.
    pub(super) etcd_keys: BTreeSet<&'a str>,
    /// The number of combinations.
    pub(super) count: usize,
}

impl<'a> Expansion<'a> {
    /// Counts the combinations, and refuses too many.
    pub(super) fn new(file: &'a PlanFile) -> Result<Self> {
        let etcd_lists: Vec<Vec<_>> = file.etcd.iter().map(|factors| factors.iter().map(etcd_list).collect()).collect();
        let etcd_count = etcd_lists.iter().map(|lists| product(lists)).fold(0, usize::saturating_add).max(1);
        let mut blocks = Vec::new();
        let mut count: usize = 0;
        for block in &file.blocks {
            let lists = block_lists(file, block)?;
            let rows = match block.combine {
                Combine::Cross => product(&lists),
                Combine::Zip => zipped_length(file, &lists)?,
            };
            count = count.saturating_add(rows.saturating_mul(etcd_count));
            if count > RUNS_MAX {
                let problem = Error::new(format!("the lists of option values expand to more than {RUNS_MAX} runs"))
                    .hint("use fewer values, or set combine = \"zip\"");
                return Err(file.error(block.line, problem));
            }
            blocks.push((block, lists));
        }
        let mut etcds: Vec<_> = etcd_lists.iter().flat_map(|lists| crossed(lists)).collect();
        if etcds.is_empty() {
            etcds.push(Vec::new());
        }
        let etcd_keys = labels::differing_keys(etcds.iter().map(Vec::as_slice));
        Ok(Self { file, blocks, etcds, etcd_keys, count })
    }

    /// Returns the combinations in the order of the file.
    pub(super) fn combinations(&self) -> impl Iterator<Item = Combination<'a>> {
        self.blocks.iter().flat_map(|(block, lists)| {
            let rows = match block.combine {
                Combine::Cross => Either::Left(crossed(lists)),
                Combine::Zip => Either::Right(zipped(lists)),
            };
            rows.cartesian_product(&self.etcds).map(|(row, etcd)| Combination {
                file: self.file,
                block,
                settings: [&row[..], etcd].concat(),
            })
        })
    }
}

fn block_lists<'a>(file: &'a PlanFile, block: &'a Block) -> Result<Vec<List<'a>>> {
    let common = file.common.iter().filter(|common| block.factors.iter().all(|own| own.name != common.name));
    let lists: Vec<_> = common.chain(&block.factors).map(list).collect();
    let has_program = file.etcd.iter().flatten().any(|factor| factor.name == "etcd");
    match lists.iter().map(|list| list[0]).find(|setting| setting.key == "etcd") {
        Some(Setting { line, .. }) if has_program => Err(file.error(
            line,
            Error::new("`etcd` cannot be set here, because the plan has [[etcd]] blocks")
                .hint("move the setting to the [[etcd]] blocks"),
        )),
        _ => Ok(lists),
    }
}

fn list(factor: &Factor) -> List<'_> {
    let values = factor.values.iter();
    values
        .map(|value| Setting { key: &factor.name, text: &value.text, line: value.line, is_etcd_flag: false })
        .collect()
}

/// Returns a list of an `[[etcd]]` block, where keys other than [`ETCD_KEYS`] are flags of etcd.
fn etcd_list(factor: &Factor) -> List<'_> {
    let is_etcd_flag = !ETCD_KEYS.contains(&factor.name.as_str());
    list(factor).into_iter().map(|setting| Setting { is_etcd_flag, ..setting }).collect()
}

fn product(lists: &[List<'_>]) -> usize {
    lists.iter().map(Vec::len).fold(1, usize::saturating_mul)
}

/// Combines every value with every value of the other lists.
fn crossed<'a>(lists: &[List<'a>]) -> impl Iterator<Item = Vec<Setting<'a>>> {
    lists.iter().map(|list| list.iter().copied()).multi_cartesian_product()
}

fn longest(lists: &[List<'_>]) -> usize {
    lists.iter().map(Vec::len).max().unwrap_or(1)
}

fn zipped_length(file: &PlanFile, lists: &[List<'_>]) -> Result<usize> {
    let longest = longest(lists);
    let Some(odd) = lists.iter().find(|list| ![1, longest].contains(&list.len())) else { return Ok(longest) };
    let problem = Error::new(format!("{} has {} values, but another list has {longest}", odd[0].key, odd.len()))
        .hint("combine = \"zip\" requires lists of the same length");
    Err(file.error(odd[0].line, problem))
}

/// Combines the first values, the second ones, and so on. A single value goes with all.
fn zipped<'a>(lists: &[List<'a>]) -> impl Iterator<Item = Vec<Setting<'a>>> {
    (0..longest(lists)).map(|row| lists.iter().map(|list| list[row.min(list.len() - 1)]).collect())
}
