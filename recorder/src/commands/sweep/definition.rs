//! Converts between the arguments of `recorder sweep` and what its manifest stores of them.

use std::path::Path;

use recorder_faults::docker::Selection;
use recorder_system::error::{Error, Result};
use run_folder::sweep::{Asked, ClusterChoice, PlanOrigin, SweepOptions};
use run_folder::{Label, SweepManifest};

use super::default_plan;
use crate::cli::{ClusterKind, Places, SweepCommand, name_of};

/// Returns a sweep without a plan and runs, which has the name and the options of these arguments.
pub(crate) fn from_args(args: &SweepCommand) -> Result<SweepManifest> {
    let changes = args.changes.clone().into();
    Ok(SweepManifest {
        asked: Asked { duration: args.duration.clone(), repeat: args.repeat, seed: args.seed, changes },
        until: args.until.clone(),
        reuse_cluster: args.reuse_cluster,
        options: Some(options(args)),
        ..SweepManifest::new(&args.places.dir, name(args)?, chrono::Utc::now())
    })
}

/// Returns the name of the sweep, which is the name of its plan.
pub(crate) fn name(args: &SweepCommand) -> Result<Label> {
    match &args.plan {
        Some(path) => name_from_path(path),
        None => Ok(Label::new(name_of(&args.preset.unwrap_or(default_plan::PRESET)))?),
    }
}

fn name_from_path(path: &Path) -> Result<Label> {
    let stem = path.file_stem().and_then(|stem| stem.to_str()).unwrap_or_default();
    let name: String = stem.chars().map(|c| if Label::may_hold(c) { c } else { '-' }).collect();
    Label::new(name).map_err(|_| {
        Error::usage(format!("cannot derive a sweep name from the file name {}", path.display()))
            .hint("rename the file, for example to plan.toml")
    })
}

/// Returns the options that are not part of the plan.
pub(crate) fn options(args: &SweepCommand) -> SweepOptions {
    // Every field is named, so that a new option cannot be forgotten.
    let Places {
        dir: _,
        keep_raw,
        etcd,
        data_dir,
        cluster,
        endpoints,
        hosts,
        allow_remote,
        external,
        credentials,
        containers: _,
    } = args.places.clone();
    let plan = match (&args.plan, args.preset) {
        (Some(path), _) => PlanOrigin::File(path.clone()),
        (None, Some(_)) => PlanOrigin::Preset,
        (None, None) => PlanOrigin::Default,
    };
    SweepOptions {
        plan,
        are_inferred: false,
        cluster: cluster_choice(&cluster),
        endpoints,
        hosts,
        allow_remote,
        metrics_endpoints: external.metrics_endpoints,
        quota_bytes: external.quota,
        etcd: etcd.program,
        etcd_version: etcd.version,
        etcd_flags: etcd.flags,
        tls: etcd.is_tls,
        users: etcd.has_users,
        image: etcd.image,
        data_dir,
        keep_raw,
        keep_disturbed: args.keep_disturbed,
        cacert: credentials.cacert,
        cert: credentials.cert,
        key: credentials.key,
        insecure_skip_tls_verify: credentials.insecure_skip_tls_verify,
        user: credentials.user.and_then(|user| user.0.split(':').next().map(str::to_owned)),
    }
}

/// Returns the options of a sweep whose members the recorder starts, and which therefore needs no credentials.
pub(crate) fn without_credentials(options: SweepOptions) -> SweepOptions {
    SweepOptions { cacert: None, cert: None, key: None, insecure_skip_tls_verify: false, user: None, ..options }
}

fn cluster_choice(kind: &ClusterKind) -> Option<ClusterChoice> {
    match kind {
        ClusterKind::Auto => None,
        ClusterKind::Sandbox => Some(ClusterChoice::Sandbox),
        ClusterKind::Docker(Selection::Named(name)) => Some(ClusterChoice::NamedDocker(name.clone())),
        ClusterKind::Docker(_) => Some(ClusterChoice::Docker),
    }
}

/// Completes the arguments from the options of the sweep that is resumed. Options that are given win.
pub(super) fn inherit(args: &mut SweepCommand, earlier: SweepOptions) {
    args.keep_disturbed |= earlier.keep_disturbed;
    let places = &mut args.places;
    if places.cluster == ClusterKind::Auto && places.endpoints.is_none() && places.hosts.is_empty() {
        places.cluster = match earlier.cluster {
            None => ClusterKind::Auto,
            Some(ClusterChoice::Sandbox) => ClusterKind::Sandbox,
            Some(ClusterChoice::Docker) => ClusterKind::Docker(Selection::Any),
            Some(ClusterChoice::NamedDocker(name)) => ClusterKind::Docker(Selection::Named(name)),
        };
        places.endpoints.clone_from(&earlier.endpoints);
        places.hosts = earlier.hosts;
    }
    // The permission for load, and the quota, hold only for the same members.
    if places.endpoints == earlier.endpoints {
        places.allow_remote |= earlier.allow_remote;
        places.external.metrics_endpoints = places.external.metrics_endpoints.take().or(earlier.metrics_endpoints);
        places.external.quota = places.external.quota.or(earlier.quota_bytes);
    }
    places.data_dir = places.data_dir.take().or(earlier.data_dir);
    places.keep_raw |= earlier.keep_raw;
    let etcd = &mut places.etcd;
    etcd.program = etcd.program.take().or(earlier.etcd);
    etcd.version = etcd.version.take().or(earlier.etcd_version);
    etcd.image = etcd.image.take().or(earlier.image);
    etcd.is_tls |= earlier.tls;
    etcd.has_users |= earlier.users;
    if etcd.flags.is_empty() {
        etcd.flags = earlier.etcd_flags;
    }
}
