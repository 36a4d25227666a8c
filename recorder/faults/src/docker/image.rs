//! Chooses the members' image, and pulls it if necessary.

use std::time::{Duration, Instant};

use bollard::query_parameters::{CreateImageOptionsBuilder, InspectImageOptions};
use run_folder::known_faults::version_numbers;
use run_folder::spec::is_version;
// bollard returns tonic's streams; this trait reads them.
use recorder_system::error::{Error, Result};
use recorder_system::{etcd_version, reporter};
use tonic::codegen::tokio_stream::StreamExt;

use super::calls::Failure;
use super::{Engine, UpSpec};

/// The public etcd image, used by default.
pub(crate) const PUBLIC_IMAGE: &str = "quay.io/coreos/etcd:v3.7.5";
/// Built by `make images`, for machines without access to the public image's registry.
pub const OWN_IMAGE: &str = "laggard/etcd:latest";

/// Time limit for pulling an image.
const PULL_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// Time limit for the engine's next progress message.
const PULL_SILENCE_MAX: Duration = Duration::from_secs(60);
/// Interval at which the progress is logged.
const PULL_PROGRESS: Duration = Duration::from_secs(5);

impl Engine {
    /// Chooses a member's image, and pulls it if necessary: the image or version of `--etcd`, else `--image`, else
    /// `$ETCD_IMAGE`, else the image of the required version, else the default. Also returns why a default was chosen.
    pub async fn choose_image(&self, spec: &UpSpec, member: &str) -> Result<(String, Option<String>)> {
        let variable = std::env::var("ETCD_IMAGE").ok().filter(|image| !image.is_empty());
        let requests = [
            ("--etcd", spec.etcd.program(member)),
            ("--image", spec.image.as_deref()),
            ("$ETCD_IMAGE", variable.as_deref()),
            ("--etcd-version or $ETCD_VERSION", spec.version.as_deref().filter(|version| is_version(version))),
        ];
        let Some((origin, requested)) = requests.into_iter().find_map(|(origin, value)| Some((origin, value?))) else {
            return self.choose_default_image().await;
        };
        let image = if is_version(requested) {
            self.image_for_version(requested.trim_start_matches('v')).await.map_err(|error| error.context(origin))?
        } else {
            requested.to_owned()
        };
        if self.image_id(&image).await?.is_none() {
            self.pull(&image).await.map_err(|reason| {
                Error::environment(format!(
                    "{origin}: image {image} is not available locally and cannot be pulled: {reason}"
                ))
                .hint("pull or build it, or use --image with one that `docker images` lists")
            })?;
        }
        Ok((image, None))
    }

    /// Returns an image of this version of etcd that the engine has, or else the public one.
    async fn image_for_version(&self, version: &str) -> Result<String> {
        if version_numbers(version).is_none() {
            return Err(Error::usage(format!(
                "cannot choose a Docker image for etcd {version} without a full version number"
            ))
            .hint("use a version such as 3.7.5, or --image"));
        }
        etcd_version::check("the requested image", version)?;
        let own = format!("{}:{version}", name_and_tag(OWN_IMAGE).0);
        if self.image_id(&own).await?.is_some() {
            return Ok(own);
        }
        Ok(format!("{}:v{version}", name_and_tag(PUBLIC_IMAGE).0))
    }

    /// Returns the public image or the one of `make images`, whichever the engine has. Otherwise pulls the public one.
    async fn choose_default_image(&self) -> Result<(String, Option<String>)> {
        if self.image_id(PUBLIC_IMAGE).await?.is_none() {
            if self.image_id(OWN_IMAGE).await?.is_some() {
                let note = format!(
                    "using image {OWN_IMAGE} (built by `make images`), because {PUBLIC_IMAGE} is not available locally"
                );
                return Ok((OWN_IMAGE.to_owned(), Some(note)));
            }
            self.pull(PUBLIC_IMAGE).await.map_err(|reason| {
                Error::environment(format!(
                    "image {PUBLIC_IMAGE} is not available locally and cannot be pulled: {reason}"
                ))
                .hint("use --image or $ETCD_IMAGE with one that `docker images` lists, or use --cluster sandbox")
            })?;
        }
        Ok((PUBLIC_IMAGE.to_owned(), Some(format!("using the default image {PUBLIC_IMAGE}"))))
    }

    /// Returns the id of an image; `None` when the engine does not have it.
    pub async fn image_id(&self, image: &str) -> Result<Option<String>> {
        match self.call(self.docker.inspect_image(image, None::<InspectImageOptions>)).await {
            Ok(found) => Ok(Some(found.id.unwrap_or_else(|| image.to_owned()))),
            Err(failure) if failure.is_not_found() => Ok(None),
            Err(failure) => Err(self.explain(&format!("to inspect image {image}"), &failure)),
        }
    }

    /// Pulls an image and logs the progress.
    async fn pull(&self, image: &str) -> std::result::Result<(), String> {
        let (name, tag) = name_and_tag(image);
        reporter::status(format_args!("pulling image {image}"));
        let options = CreateImageOptionsBuilder::new().from_image(name).tag(tag).build();
        let mut steps = std::pin::pin!(self.docker.create_image(Some(options), None, None));
        let began = Instant::now();
        let mut logged = began;
        loop {
            let left = PULL_TIMEOUT.saturating_sub(began.elapsed());
            let step = match tokio::time::timeout(left.min(PULL_SILENCE_MAX), steps.next()).await {
                Ok(Some(Ok(step))) => step,
                Ok(Some(Err(error))) => return Err(Failure::from(error).message().to_owned()),
                Ok(None) => break,
                Err(_) if left <= PULL_SILENCE_MAX => {
                    return Err(format!("timed out after {} s", PULL_TIMEOUT.as_secs()));
                }
                Err(_) => return Err(format!("Docker reported no progress for {} s", PULL_SILENCE_MAX.as_secs())),
            };
            if let Some(error) = step.error_detail {
                return Err(error.message.unwrap_or_else(|| "Docker gave no reason".into()));
            }
            if logged.elapsed() >= PULL_PROGRESS {
                logged = Instant::now();
                let status = step.status.unwrap_or_default();
                reporter::status(format_args!("pulling image {image}: {} {status}", step.id.unwrap_or_default()));
            }
        }
        match self.image_id(image).await {
            Ok(Some(_)) => Ok(()),
            Ok(None) => Err("the image is still missing after the pull".into()),
            Err(error) => Err(error.one_line()),
        }
    }
}

/// Splits an image's name and tag. Without a tag, the engine would pull all tags.
fn name_and_tag(image: &str) -> (&str, &str) {
    if image.contains('@') {
        return (image, "");
    }
    match image.rsplit_once(':') {
        // A colon before a slash separates a registry's port.
        Some((name, tag)) if !tag.contains('/') => (name, tag),
        _ => (image, "latest"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_always_has_a_tag() {
        assert_eq!(name_and_tag("etcd"), ("etcd", "latest"));
        assert_eq!(name_and_tag("some/etcd:v3"), ("some/etcd", "v3"));
        assert_eq!(name_and_tag("localhost:5000/etcd"), ("localhost:5000/etcd", "latest"));
        assert_eq!(name_and_tag("etcd@sha256:00"), ("etcd@sha256:00", ""));
    }
}
