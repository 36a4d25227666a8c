//! Expands a plan into runs, merges them with an earlier sweep, and turns them into the sweep's manifest.

use recorder_engine::app::secrets;
use recorder_system::error::{ErrorKind, Result};
use run_folder::spec::{Backend, Loopback};
use run_folder::sweep::{Definition, LeftOut, PlanOrigin};
use run_folder::{RunSpec, SweepManifest};

use super::resume::Network;
use super::source::PlanSource;
use super::until::{self, Until};
use super::{left_out, parts, resume, sweep_run};
use crate::cli::{CredentialOptions, SweepCommand};
use crate::plan::precision::Precision;
use crate::plan::sweep::{self, SweepPlan};
use crate::plan::value_size;
use crate::resolve::{ResolvedCluster, requirements};
use crate::ui::terminal;

/// The runs of a sweep before they are fitted to a cluster.
pub(super) struct Draft<'a> {
    pub(super) plan: SweepPlan,
    source: &'a PlanSource,
    definition: Definition,
    precision: Option<Precision>,
    /// The sweep that is resumed.
    earlier: Option<SweepManifest>,
    /// The id that all parts of the sweep have, if it has parts.
    shared_id: Option<String>,
}

impl<'a> Draft<'a> {
    /// Expands the plan.
    pub(super) fn new(source: &'a PlanSource, args: &SweepCommand) -> Result<Self> {
        let earlier = resume::read_earlier(source, args)?;
        let begun = earlier.as_ref().or(source.begun.as_ref());
        let precision = args.until.as_deref().map(Precision::parse).transpose()?;
        let common = args.part.map(|part| parts::Common::new(&source.file, part));
        let shared_id = common.as_ref().map(|common| begun.map_or(common.id(&source.name), |sweep| sweep.id.clone()));

        let mut file = source.file.with_versions_in_labels();
        file.seed = file.seed.or(begun.map(|sweep| sweep.seed)).or(common.map(|common| common.seed));
        file.earlier_baselines = begun.and_then(resume::count_baselines);
        if precision.is_some() {
            if file.repeat.is_some() && args.repeat.is_none() && matches!(source.definition.origin, PlanOrigin::File(_))
            {
                terminal::line(
                    "warning: --until ignores `repeat` in the plan\nhint: use --repeat to limit the repeats",
                );
            }
            file.repeat = Some(until::most(args.repeat)?.max(begun.map_or(0, |sweep| sweep.repeat)));
        }
        let plan = SweepPlan::new(&file)?;
        for warning in sweep::warnings(&file)? {
            terminal::line(format_args!("warning: {warning}"));
        }
        for label in &plan.duplicates {
            terminal::line(format_args!("note: {label} is left out, because its settings equal another experiment's"));
        }
        Ok(Self { plan, source, definition: source.definition.clone(), precision, earlier, shared_id })
    }

    pub(super) fn specs(&self) -> Vec<&RunSpec> {
        self.plan.runs.iter().map(|run| &run.spec).collect()
    }

    /// Fits the runs to the cluster and checks their requirements. Returns the manifest and, with `--until`, the repeats
    /// that may follow.
    pub(super) fn finish(
        mut self,
        cluster: &ResolvedCluster,
        args: &SweepCommand,
    ) -> Result<(SweepManifest, Option<Until>)> {
        let left_out = self.fit(cluster, args)?;
        if let Some(earlier) = &self.earlier {
            resume::check_cluster(earlier, cluster, args)?;
        }
        if matches!(cluster.backend(), Backend::Sandbox | Backend::Hosts) {
            self.definition.options.remove(&CredentialOptions::STORED);
        }
        // Containers that are started later must not take its place.
        if cluster.backend() == Backend::Sandbox {
            self.definition.options.set("cluster", "sandbox");
        }
        let etcd_version = self.check_requirements(args)?;
        let (manifest, until) = self.into_manifest(args, etcd_version)?;
        Ok((SweepManifest { left_out, ..manifest }, until))
    }

    /// Merges the fitted runs with the sweep that is resumed.
    pub(super) fn into_manifest(
        mut self,
        args: &SweepCommand,
        etcd_version: Option<String>,
    ) -> Result<(SweepManifest, Option<Until>)> {
        let mut dropped = Vec::new();
        if let Some(earlier) = &self.earlier {
            dropped = earlier.find_dropped(&args.places.dir)?;
            resume::keep_labels(&mut self.plan, earlier);
            self.plan.assign_extensions(&[&earlier.runs[..], &dropped].concat());
        }
        let mut until = self.precision.map(|precision| Until::new(precision, &mut self.plan, self.earlier.as_ref()));
        let plan = &self.plan;
        let manifest = match self.earlier {
            Some(earlier) => resume::merge(earlier, &dropped, plan, args, etcd_version.as_deref())?,
            None => SweepManifest {
                runs: (1..).zip(&plan.runs).map(|(number, run)| sweep_run(number, run)).collect(),
                ..SweepManifest::new(&args.places.dir, self.source.name.clone(), chrono::Utc::now())
            },
        };
        let mut text = self.source.text.clone();
        if plan.runs.iter().any(|run| run.spec.workload.app.is_some()) {
            let texts = self.definition.changes.0.values_mut().flatten().chain(&mut self.definition.resolved_plan);
            texts.chain([&mut text]).for_each(|text| *text = secrets::hide(text));
        }
        let mut manifest = SweepManifest {
            id: self.shared_id.unwrap_or(manifest.id),
            plan: text,
            seed: plan.seed,
            repeat: plan.repeat,
            until: args.until.clone(),
            definition: Some(self.definition),
            reuse_cluster: args.reuse_cluster,
            etcd_version: etcd_version.unwrap_or_default(),
            ..manifest
        };
        if let Some(until) = &mut until {
            until.complete_first_stage(&mut manifest);
        }
        Ok((manifest, until))
    }

    /// Fits the runs to the cluster, and returns the experiments that it leaves out. A sweep keeps the network that it
    /// began with, because its later runs must be comparable with the finished ones.
    fn fit(&mut self, cluster: &ResolvedCluster, args: &SweepCommand) -> Result<Option<LeftOut>> {
        let is_preset = self.source.is_preset();
        if is_preset {
            left_out::remove_unsupported_controls(&mut self.plan, cluster);
        }
        let mut specs: Vec<_> = self.plan.runs.iter_mut().map(|run| &mut run.spec).collect();
        if cluster.backend() != Backend::Sandbox {
            return cluster.fit(specs).map(|()| None);
        }
        match self.source.begun.as_ref().and_then(resume::common_network) {
            Some(Network::Namespaces) if specs.iter().all(|spec| spec.cluster.loopback.is_none()) => {
                if !args.dry_run {
                    resume::require_namespaces()?;
                }
                cluster.fit_keeping_network(specs)?;
            }
            Some(Network::Relay) => {
                specs.iter_mut().for_each(|spec| spec.cluster.loopback = Some(Loopback::Relay));
                cluster.fit(specs)?;
            }
            _ => cluster.fit(specs)?,
        }
        let began_whole = self.earlier.as_ref().is_some_and(|earlier| earlier.left_out.is_none());
        let left_out = if is_preset && !began_whole { left_out::remove_impossible(&mut self.plan)? } else { None };
        if args.dry_run {
            left_out::warn_of_refusal(&self.plan)?;
        }
        Ok(left_out)
    }

    /// Returns the versions of etcd, unless this is a dry run, which does not need them installed.
    fn check_requirements(&self, args: &SweepCommand) -> Result<Option<String>> {
        let specs = self.specs();
        specs.iter().try_for_each(|spec| value_size::check_request_limit(spec))?;
        let checked = if args.dry_run {
            requirements::etcd_flags(specs, &args.places).map(|()| None)
        } else {
            requirements::check_all(specs, &args.places).map(Some)
        };
        let mut blocks = self.source.file.etcd.iter();
        let crosses_lists = blocks.any(|factors| factors.iter().filter(|factor| factor.values.len() > 1).count() > 1);
        checked.map_err(|error| {
            let is_about_flags = crosses_lists && error.kind() == ErrorKind::Usage;
            error.hints(is_about_flags.then_some(
                "lists give every combination; to pair values, save the plan with --print-plan, and write an [[etcd]] \
                 block for each pair",
            ))
        })
    }
}
