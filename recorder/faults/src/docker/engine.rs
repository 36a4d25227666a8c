//! Connects to a Docker engine, and reads its properties.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bollard::models::{SystemInfo, SystemVersion};
use bollard::{API_DEFAULT_VERSION, Docker};
use recorder_system::error::{Error, Result};
use tracing::debug;

use super::calls::{CALL_TIMEOUT, Failure};

/// The oldest API version with all features that are used here: that of engine 20.10.
const API_MIN: (u32, u32) = (1, 41);

/// The default socket.
const SOCKET: &str = "/var/run/docker.sock";

/// Time limit for the engine's first answer.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A connected Docker engine.
#[derive(Clone)]
pub struct Engine {
    pub(super) docker: Docker,
    socket: String,
    version: SystemVersion,
    info: SystemInfo,
}

impl std::fmt::Debug for Engine {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Engine").field("socket", &self.socket).field("version", &self.version()).finish()
    }
}

impl Engine {
    /// Connects to the engine in `DOCKER_HOST`, else to that of the user's Docker context, else to the system's engine,
    /// else to the user's rootless one.
    pub async fn connect() -> Result<Self> {
        let set = |variable: &str| std::env::var(variable).ok().filter(|value| !value.is_empty());
        if let Some(host) = set("DOCKER_HOST") {
            return Self::connect_to(Some(&host)).await;
        }
        let settings =
            set("DOCKER_CONFIG").map(PathBuf::from).or_else(|| Some(Path::new(&set("HOME")?).join(".docker")));
        let context = settings.map(|folder| context(&folder, set("DOCKER_CONTEXT"))).transpose()?;
        let Some((name, host)) = context.flatten() else { return Self::connect_to(None).await };
        let connected = Self::connect_to(Some(&host)).await;
        connected.map_err(|error| {
            Error::environment(error)
                .context(format_args!("cannot use Docker context {name} ({host})"))
                .hint("switch to the default context with `docker context use default`")
        })
    }

    /// Connects to an engine by an address in the format of `DOCKER_HOST`; `None` searches as [`Self::connect`] does.
    pub async fn connect_to(host: Option<&str>) -> Result<Self> {
        let path = match host {
            Some(host) => named_socket(host)?,
            None => usual_socket(),
        };
        try_socket(&path, host.is_some()).await?;
        let socket = format!("unix://{}", path.display());
        let docker = Docker::connect_with_unix(&socket, CALL_TIMEOUT.as_secs(), API_DEFAULT_VERSION)
            .map_err(|error| Error::environment(format!("cannot connect to the Docker engine at {socket}: {error}")))?;
        // An engine refuses a version of the API that is newer than its own.
        let docker = first_answer(&socket, docker.negotiate_version()).await?;
        // Checked first, because the other answers of an engine that is too old may be unreadable.
        let version: SystemVersion = first_answer(&socket, docker.version()).await?;
        check_version(&socket, &version)?;
        let info = first_answer(&socket, docker.info()).await?;
        debug!(socket, version = version.version, "connected to the Docker engine");
        Ok(Self { docker, socket, version, info })
    }

    /// Returns its address in the format of `DOCKER_HOST`.
    pub fn socket(&self) -> &str {
        &self.socket
    }

    /// Returns its version, as in `20.10.24`.
    pub fn version(&self) -> &str {
        self.version.version.as_deref().unwrap_or("unknown")
    }

    /// Returns its storage driver, as in `overlay2`.
    pub fn storage_driver(&self) -> &str {
        self.info.driver.as_deref().unwrap_or("unknown")
    }

    /// Whether it runs without root. Its networks are then not reachable from the host: clients need published ports or
    /// a container.
    pub fn is_rootless(&self) -> bool {
        self.has_security_option("rootless")
    }

    /// Whether it confines containers by SELinux, which denies them access to the host's files.
    pub(super) fn has_selinux(&self) -> bool {
        self.has_security_option("selinux")
    }

    /// Returns the security options of every container. Docker's snap cannot start one with `no-new-privileges`, which
    /// forbids its change of AppArmor profile.
    pub(super) fn security_options(&self) -> Vec<String> {
        let is_snap = self.info.docker_root_dir.as_ref().is_some_and(|folder| folder.starts_with("/var/snap/"))
            || self.info.operating_system.as_ref().is_some_and(|system| system.starts_with("Ubuntu Core"));
        if is_snap { Vec::new() } else { vec!["no-new-privileges".to_owned()] }
    }

    /// Returns its architecture, as in `x86_64`.
    pub(super) fn architecture(&self) -> &str {
        self.info.architecture.as_deref().unwrap_or_default()
    }

    /// Returns its architecture as images name it, as in `amd64`.
    pub(super) fn image_architecture(&self) -> &str {
        self.version.arch.as_deref().unwrap_or_default()
    }

    fn has_security_option(&self, name: &str) -> bool {
        let wanted = format!("name={name}");
        let options = self.info.security_options.as_deref().unwrap_or_default();
        options.iter().any(|option| option.split(',').any(|part| part == wanted || part == name))
    }
}

/// Returns name and address of the Docker context that a variable or the user's settings select; `None` for the default
/// one. Fails if the selected one cannot be read, since the default engine has other containers.
fn context(settings: &Path, asked: Option<String>) -> Result<Option<(String, String)>> {
    // Like Docker's client, ignores a damaged config.json.
    let name = asked.or_else(|| Some(read_json(&settings.join("config.json"))?["currentContext"].as_str()?.to_owned()));
    let Some(name) = name.filter(|name| !name.is_empty() && name != "default") else { return Ok(None) };
    let folders = std::fs::read_dir(settings.join("contexts/meta")).into_iter().flatten().flatten();
    let mut contexts = folders.filter_map(|folder| read_json(&folder.path().join("meta.json")));
    let meta = contexts.find(|meta| meta["Name"] == name.as_str());
    match meta.as_ref().and_then(|meta| meta["Endpoints"]["docker"]["Host"].as_str()) {
        Some(host) => Ok(Some((name, host.to_owned()))),
        None => Err(Error::environment(format!("cannot find Docker context {name} in {}", settings.display()))
            .hint("run `docker context use default`, or unset DOCKER_CONTEXT")),
    }
}

fn read_json(path: &Path) -> Option<serde_json::Value> {
    serde_json::from_slice(&std::fs::read(path).ok()?).ok()
}

/// Returns the socket in `DOCKER_HOST`.
fn named_socket(host: &str) -> Result<PathBuf> {
    match host.split_once("://") {
        Some(("unix", path)) => Ok(PathBuf::from(path)),
        Some(_) => Err(Error::environment(format!(
            "DOCKER_HOST={host} is a network address, but injecting and timing faults needs a Docker engine on this \
             machine"
        ))
        .hint(format!("unset DOCKER_HOST, or set it to a local socket such as unix://{SOCKET}"))),
        None => Err(Error::environment(format!("DOCKER_HOST={host} is not a valid address"))
            .hint(format!("set it to a local socket such as unix://{SOCKET}"))),
    }
}

/// Returns the socket of the system's engine, or of the user's rootless one.
fn usual_socket() -> PathBuf {
    let own = std::env::var_os("XDG_RUNTIME_DIR").map(|folder| Path::new(&folder).join("docker.sock"));
    let accepts = |path: &Path| std::os::unix::net::UnixStream::connect(path).is_ok();
    match own {
        Some(own) if !accepts(Path::new(SOCKET)) && accepts(&own) => own,
        _ => PathBuf::from(SOCKET),
    }
}

/// Connects once without the client library, because the system's error is clearer than the library's.
async fn try_socket(path: &Path, named: bool) -> Result<()> {
    let place = format!("unix://{}", path.display());
    let connecting = tokio::time::timeout(CONNECT_TIMEOUT, tokio::net::UnixStream::connect(path)).await;
    let Ok(connected) = connecting else {
        return Err(
            Error::environment(format!("timed out connecting to the Docker engine at {place}")).hint("restart Docker")
        );
    };
    let Err(error) = connected else { return Ok(()) };
    let other = "or use --cluster sandbox, which does not need Docker";
    Err(Error::environment(match error.kind() {
        ErrorKind::PermissionDenied => {
            Error::new(format!("cannot connect to the Docker engine at {place}: permission denied"))
                .hint(format!("join the docker group (`sudo usermod -aG docker $USER`, then log in again), {other}"))
        }
        ErrorKind::NotFound | ErrorKind::ConnectionRefused | ErrorKind::NotADirectory if named => {
            Error::new(format!("no Docker engine is listening at DOCKER_HOST={place}: {error}"))
                .hint(format!("start Docker, or unset DOCKER_HOST, {other}"))
        }
        ErrorKind::NotFound | ErrorKind::ConnectionRefused => Error::new(format!(
            "no Docker engine is running at {place}: {error}"
        ))
        .hint(format!(
            "start it (`sudo systemctl start docker`), install it (Debian, Ubuntu: `sudo apt install docker.io`), {other}"
        )),
        _ => Error::new(format!("cannot connect to the Docker engine at {place}: {error}"))
            .hint(format!("set DOCKER_HOST to its socket, {other}")),
    }))
}

/// Returns the answer to the first request, with errors that explain a failed connection.
async fn first_answer<T>(
    socket: &str,
    call: impl Future<Output = std::result::Result<T, bollard::errors::Error>>,
) -> Result<T> {
    let reason = match tokio::time::timeout(CONNECT_TIMEOUT, call).await {
        Ok(Ok(answer)) => return Ok(answer),
        Ok(Err(error)) => Failure::from(error).message().to_owned(),
        Err(_) => format!("no response within {} s", CONNECT_TIMEOUT.as_secs()),
    };
    Err(Error::environment(format!("{socket} did not return a valid Docker API response: {reason}"))
        .hint("restart Docker, or set DOCKER_HOST to its socket"))
}

fn check_version(socket: &str, version: &SystemVersion) -> Result<()> {
    let api = version.api_version.as_deref().unwrap_or_default();
    let parts = api.split_once('.').and_then(|(major, minor)| Some((major.parse().ok()?, minor.parse().ok()?)));
    match parts {
        Some(parts) if parts >= API_MIN => Ok(()),
        _ => Err(Error::environment(format!(
            "the Docker engine at {socket} is too old (version {}, API {}); 20.10 (API {}.{}) or later is required",
            version.version.as_deref().unwrap_or("unknown"),
            if api.is_empty() { "unknown" } else { api },
            API_MIN.0,
            API_MIN.1
        ))
        .hint("upgrade Docker, or use --cluster sandbox, which does not need it")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn engines_of_other_machines_are_refused() {
        assert_eq!(named_socket("unix:///run/x.sock").unwrap(), Path::new("/run/x.sock"));
        for host in ["tcp://127.0.0.1:2375", "ssh://localhost", "/run/docker.sock"] {
            let message = named_socket(host).unwrap_err().to_string();
            assert!(message.contains(host) && message.contains("unix:///"), "{message}");
        }
    }

    #[test]
    fn the_context_in_use_is_followed() {
        let settings = tempfile::tempdir().unwrap();
        let folder = settings.path();
        let write = |path: &str, text: &str| {
            std::fs::create_dir_all(folder.join(path).parent().unwrap()).unwrap();
            std::fs::write(folder.join(path), text).unwrap();
        };
        assert_eq!(context(folder, None).unwrap(), None);
        for (id, name) in [("a1", "rootless"), ("b2", "far")] {
            let meta = format!(r#"{{"Name":"{name}","Endpoints":{{"docker":{{"Host":"unix:///run/{name}.sock"}}}}}}"#);
            write(&format!("contexts/meta/{id}/meta.json"), &meta);
        }
        assert_eq!(context(folder, None).unwrap(), None);
        let named = |name: &str| Some((name.to_owned(), format!("unix:///run/{name}.sock")));
        write("config.json", r#"{"currentContext":"rootless"}"#);
        assert_eq!(context(folder, None).unwrap(), named("rootless"));
        assert_eq!(context(folder, Some("far".into())).unwrap(), named("far"));
        assert_eq!(context(folder, Some("default".into())).unwrap(), None);
        let error = context(folder, Some("gone".into())).unwrap_err();
        assert!(error.kind() == recorder_system::error::ErrorKind::Environment, "{error}");
        assert!(error.to_string().starts_with("cannot find Docker context gone in "), "{error}");
        write("config.json", "{");
        assert_eq!(context(folder, None).unwrap(), None);
    }

    #[test]
    fn versions_are_compared_as_numbers() {
        let check = |api: &str| {
            let version = SystemVersion { api_version: Some(api.into()), ..Default::default() };
            check_version("unix:///x", &version).is_ok()
        };
        assert!(check("1.41") && check("1.53") && check("2.0"));
        assert!(!check("1.40") && !check("1.9") && !check("") && !check("new"));
    }
}
