//! Plans the application of a run, and checks the options that depend on it.

use recorder_engine::app::{definition, secrets};
use recorder_system::error::OptionError;
use recorder_system::units::Millis;
use run_folder::spec::{AppSpec, Attachment, ClientPlace, FaultSpec, Target, Time, WorkloadSpec};

use super::first_given;
use super::parts::named_members;
use crate::cli::SharedOptions;
use crate::cli::aim::AppHarm;

const READY_TIMEOUT_MS_MAX: u64 = 3_600_000;

/// Returns the application of `--app`, with what the other options add to it.
pub(super) fn spec(shared: &SharedOptions) -> Result<Option<Box<AppSpec>>, OptionError> {
    let Some(source) = &shared.app else {
        let given = first_given([
            ("--ready", shared.ready.is_some()),
            ("--ready-timeout", shared.ready_timeout.is_some()),
            ("--probe", !shared.probe.is_empty()),
            ("--event", !shared.event.is_empty()),
        ]);
        return given.map_or(Ok(None), |option| Err(OptionError::new(option, "requires --app")));
    };
    let (mut app, is_command) = definition::load(source).map_err(|error| OptionError::invalid("--app", error))?;
    if let Some(ready) = &shared.ready {
        if !is_command {
            return Err(OptionError::new("--ready", "can only be used when --app is a command")
                .hint("in an application file, set `ready` in each [[program]]"));
        }
        app.programs[0].ready = Some(definition::probe(ready).map_err(|error| OptionError::invalid("--ready", error))?);
    }
    match shared.ready_timeout {
        Some(Millis(ms @ 1..=READY_TIMEOUT_MS_MAX)) => app.ready_timeout = Time { ms: ms as u32 },
        Some(_) => return Err(OptionError::new("--ready-timeout", "must be greater than 0 and at most 1 hour")),
        None => {}
    }
    for probe in &shared.probe {
        app.probes.push(definition::probe(probe).map_err(|error| OptionError::invalid("--probe", error))?);
    }
    for pattern in &shared.event {
        definition::check_pattern(pattern).map_err(|problem| OptionError::invalid("--event", problem))?;
        app.events.insert(pattern.clone(), pattern.clone());
    }
    definition::check(&app).map_err(|problem| OptionError::invalid("--app", problem))?;
    secrets::hide_in_definition(&mut app, source).map_err(|problem| OptionError::invalid("--app", problem))?;
    Ok(Some(Box::new(app)))
}

/// Checks the faults with `--target used`. Without an application, `used` stays the name of a member.
pub(super) fn check_used_targets(
    faults: &mut [FaultSpec],
    workload: &WorkloadSpec,
    shared: &SharedOptions,
) -> Result<(), OptionError> {
    for fault in faults.iter_mut().filter(|fault| fault.target == Target::Used) {
        if workload.app.is_none() {
            if named_members(shared) > 0 {
                return Err(OptionError::new("--target", "requires --app").value(Target::Used));
            }
            fault.target = Target::Member(Target::Used.to_string());
            continue;
        }
        let conflict = first_given([
            ("--peer", fault.peer.is_some()),
            ("--attach", matches!(workload.attachment, Attachment::Target | Attachment::HealthyFollower)),
            ("--client-at", workload.client_at == ClientPlace::Target),
        ]);
        if let Some(option) = conflict {
            return Err(OptionError::new(
                option,
                "needs to know the target before the run starts, but `--target used` selects it during the run",
            )
            .hint("use a member name as the target, for example --target etcd1"));
        }
    }
    Ok(())
}

/// Refuses a search for harm that the application gives no way to see.
pub(super) fn check_measures(app: Option<&AppSpec>, harm: AppHarm) -> Result<(), OptionError> {
    let lacking = match (app, harm) {
        (None, _) => "--app",
        (Some(app), AppHarm::Failovers | AppHarm::Inactive(_) | AppHarm::Overlap(_)) if app.elected().is_none() => {
            "an application file that defines an `election`"
        }
        (Some(app), AppHarm::Events) if app.events.is_empty() => "--event",
        _ => return Ok(()),
    };
    Err(OptionError::invalid("--find", format!("detecting whether {harm} requires {lacking}")))
}
