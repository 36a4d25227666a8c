//! Checks the application of a recorded run, and finds the values that its manifest omits.

use recorder_engine::app::{definition, secrets};
use recorder_system::error::{Error, Result};
use run_folder::message::one_line;
use run_folder::secrets::fingerprint;
use run_folder::spec::AppSpec;
use run_folder::{Manifest, RunFolder};

/// Makes the run's application ready to be started again. `file` is the value of `--app`.
pub(super) fn prepare(run: &RunFolder, manifest: &Manifest, is_trusted: bool, file: Option<&str>) -> Result<()> {
    let app = manifest.spec.workload.app.as_deref();
    let has_omitted_values = app.and_then(fingerprint).is_some();
    if file.is_some() && !has_omitted_values {
        return Err(Error::usage("--app: this run needs no application file").hint("omit --app"));
    }
    let Some(app) = app else { return Ok(()) };
    let path = run.manifest_json();
    // Anyone may have written the manifest.
    if !is_trusted && !is_shipped(app) {
        return Err(Error::usage("this run uses a custom application, whose commands would run with your privileges")
            .hint(format!("review spec.workload.app in {}, then use --trust-app", path.display())));
    }
    if has_omitted_values {
        supply_values(run, app, file.or(manifest.app_file.as_deref()))?;
    }
    definition::check(&secrets::restore_values(app)?)
        .map_err(|error| Error::usage(error).context(format_args!("{}: spec.workload.app", path.display())))
}

fn is_shipped(app: &AppSpec) -> bool {
    definition::shipped().any(|shipped| AppSpec { ready_timeout: app.ready_timeout, ..shipped } == *app)
}

fn supply_values(run: &RunFolder, app: &AppSpec, file: Option<&str>) -> Result<()> {
    const NEED: &str = "the run needs its application's file, because variables, files and headers are not recorded";
    const NEXT_STEP: &str = "pass the file that the run was recorded with to --app";
    let original = match file {
        Some(file) => {
            definition::read_file(file).map_err(|error| Error::environment(error).context(NEED).hint(NEXT_STEP))?
        }
        // Versions before 0.8.0 recorded the values.
        None => run.secrets()?.restore_values(app).ok_or_else(|| Error::environment(NEED).hint(NEXT_STEP))?,
    };
    if secrets::supply_values(app, original, file) {
        return Ok(());
    }
    let file = one_line(file.unwrap_or(&app.name));
    Err(Error::environment(format!("{file}: its variables, files or headers have changed since the run was recorded"))
        .hint(format!("{NEXT_STEP}, or record a new run with `recorder run`")))
}
