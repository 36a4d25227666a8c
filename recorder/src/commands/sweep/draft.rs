//! Expands a plan into runs, merges them with an earlier sweep, and turns them into the sweep's manifest.

use recorder_engine::app::secrets;
use recorder_system::error::Result;
use run_folder::spec::{Backend, Loopback};
use run_folder::sweep::{Asked, ClusterChoice, LeftOut, SweepOptions};
use run_folder::{Label, RunSpec, SweepManifest};

use super::resume::Network;
use super::source::PlanSource;
use super::until::{self, Until};
use super::{definition, earlier, left_out, parts, resume, sweep_run};
use crate::cli::SweepCommand;
use crate::plan::precision::Precision;
use crate::plan::sweep::{self, SweepPlan};
use crate::plan::value_size;
use crate::resolve::{ResolvedCluster, requirements};
use crate::ui::terminal;

/// The runs of a sweep before they are fitted to a cluster.
pub(super) struct Draft {
    pub(super) plan: SweepPlan,
    name: Label,
    text: String,
    is_preset: bool,
    options: SweepOptions,
    /// The options that replace values of the plan, including the earlier sweep's.
    overrides: Asked,
    /// `--until` as written, and parsed.
    until: Option<(String, Precision)>,
    /// The sweep that is resumed.
    earlier: Option<SweepManifest>,
    /// The id that all parts of the sweep derive, if it has parts.
    shared_id: Option<String>,
    keeps_host_congestion_control: bool,
    earlier_network: Option<Network>,
}

impl Draft {
    /// Expands the plan. Options that are not given are taken from the sweep that is resumed.
    pub(super) fn new(source: &PlanSource, args: &SweepCommand) -> Result<Self> {
        let results = &args.places.dir;
        let earlier = resume::find_earlier(args, &source.name)?;
        let until = args.until.clone().or_else(|| earlier.as_ref()?.until.clone());
        let until = until.map(|text| Precision::parse(&text).map(|precision| (text, precision))).transpose()?;
        let overrides = resume::overrides(args, earlier.as_ref());
        let text = source.text.clone();
        let common = args.part.map(|part| parts::Common::of(&text, &overrides, part));
        let shared_id = common.as_ref().map(|common| common.id(&source.name));
        let seed = overrides.seed.or(source.file.seed).or_else(|| Some(earlier.as_ref()?.seed));
        if until.is_some() && source.file.repeat.is_some() && args.plan.is_some() {
            terminal::line("warning: --until ignores `repeat` in the plan\nhint: use --repeat to limit the repeats");
        }
        let repeat = match until {
            Some(_) => Some(until::most(overrides.repeat)?.max(earlier.as_ref().map_or(0, |earlier| earlier.repeat))),
            None => overrides.repeat,
        };
        let effective = Asked { seed: seed.or(common.map(|common| common.seed)), repeat, ..overrides.clone() };
        let from_other_parts = shared_id.as_ref().and_then(|id| SweepManifest::read(results, id).ok());
        let begun = earlier.as_ref().or(from_other_parts.as_ref());
        let mut plan = resume::plan(&source.file, &effective, begun)?;
        for warning in sweep::warnings(&source.file, &effective)? {
            terminal::line(format_args!("warning: {warning}"));
        }
        resume::keep_default_concurrency(&mut plan, begun);
        resume::keep_keys_unfilled(&mut plan, begun);
        let keeps_host_congestion_control = resume::predates_congestion_control(&plan, begun);
        let earlier_network = begun.and_then(resume::common_network);
        let name = source.name.clone();
        Ok(Self {
            plan,
            name,
            text,
            is_preset: source.is_preset,
            options: source.options.clone(),
            overrides,
            until,
            earlier,
            shared_id,
            keeps_host_congestion_control,
            earlier_network,
        })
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
        if self.keeps_host_congestion_control {
            self.plan.runs.iter_mut().for_each(|run| run.spec.cluster.congestion_control = None);
        }
        if let Some(earlier) = &self.earlier {
            resume::check_cluster(earlier, cluster, args)?;
        }
        if matches!(cluster.backend(), Backend::Sandbox | Backend::Hosts) {
            self.options = definition::without_credentials(self.options);
        }
        // Containers that are started later must not take its place.
        if cluster.backend() == Backend::Sandbox {
            self.options.cluster = Some(ClusterChoice::Sandbox);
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
            if !self.overrides.changes.is_empty() {
                resume::keep_labels(&mut self.plan, earlier);
            }
            dropped = earlier.find_dropped(&args.places.dir)?;
            self.plan.assign_extensions(&[&earlier.runs[..], &dropped].concat());
            self.options.are_inferred = earlier::options(earlier).are_inferred;
        }
        let mut until =
            self.until.as_ref().map(|(_, precision)| Until::new(*precision, &mut self.plan, self.earlier.as_ref()));
        let plan = &self.plan;
        let manifest = match self.earlier {
            Some(earlier) => resume::merge(earlier, &dropped, plan, args, etcd_version.as_deref())?,
            None => SweepManifest {
                runs: (1..).zip(&plan.runs).map(|(number, run)| sweep_run(number, run)).collect(),
                ..SweepManifest::new(&args.places.dir, self.name, chrono::Utc::now())
            },
        };
        let has_app = plan.runs.iter().any(|run| run.spec.workload.app.is_some());
        if has_app {
            self.overrides.changes.settings.values_mut().flatten().for_each(|text| *text = secrets::hide(text));
        }
        let mut manifest = SweepManifest {
            id: self.shared_id.unwrap_or(manifest.id),
            plan: if has_app { secrets::hide(&self.text) } else { self.text },
            seed: plan.seed,
            repeat: plan.repeat,
            until: self.until.map(|(text, _)| text),
            asked: self.overrides,
            reuse_cluster: args.reuse_cluster || manifest.reuse_cluster,
            etcd_version: etcd_version.unwrap_or_default(),
            options: Some(self.options),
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
        if self.is_preset {
            left_out::remove_unsupported_controls(&mut self.plan, cluster);
        }
        let mut specs: Vec<_> = self.plan.runs.iter_mut().map(|run| &mut run.spec).collect();
        if cluster.backend() != Backend::Sandbox {
            return cluster.fit(specs).map(|()| None);
        }
        match self.earlier_network {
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
        let left_out = if self.is_preset && !began_whole { left_out::remove_impossible(&mut self.plan)? } else { None };
        if args.dry_run {
            left_out::warn_of_refusal(&self.plan)?;
        }
        Ok(left_out)
    }

    /// Returns the versions of etcd, unless this is a dry run, which does not need them installed.
    fn check_requirements(&self, args: &SweepCommand) -> Result<Option<String>> {
        let specs = self.specs();
        specs.iter().try_for_each(|spec| value_size::check_request_limit(spec))?;
        if args.dry_run {
            requirements::etcd_flags(specs, &args.places).map(|()| None)
        } else {
            requirements::check_all(specs, &args.places).map(Some)
        }
    }
}
