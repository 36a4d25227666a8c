//! Reads where a member on this machine serves metrics from its command line, environment or configuration file.

use std::net::SocketAddr;
use std::path::Path;

use procfs::process::Process;
use recorder_system::CLIENT_PORT;
use recorder_system::address::Address;

use crate::discovery::local_process::processes;
use crate::transport::addresses::{self, Endpoint};

/// Larger files are no configuration of etcd.
const CONFIG_BYTES_MAX: u64 = 1 << 20;

/// Returns the addresses for metrics of the processes that are configured to serve clients at `client`.
pub(super) fn metrics_endpoints(client: Address) -> Vec<Endpoint> {
    if !client.is_local() {
        return Vec::new();
    }
    processes().filter_map(Settings::read).flat_map(|settings| settings.metrics_endpoints(client)).collect()
}

/// The settings of an etcd process, as far as this user may read them.
#[derive(Debug, Default)]
struct Settings {
    args: Vec<String>,
    environment: Vec<String>,
    /// The content of `--config-file`, which replaces all other settings.
    config: Option<String>,
}

impl Settings {
    /// Returns `None` for a process that is not etcd, or has exited.
    fn read(process: Process) -> Option<Self> {
        process.stat().ok().filter(|stat| stat.comm.starts_with("etcd"))?;
        // Not procfs's `cmdline`, which drops empty arguments, and so would shift the values of flags.
        let process = Path::new("/proc").join(process.pid.to_string());
        let mut settings = Self {
            args: read_list(&process.join("cmdline"))?,
            // Only the process's own user may read it.
            environment: read_list(&process.join("environ")).unwrap_or_default(),
            config: None,
        };
        if let Some(file) = settings.get("config-file") {
            // Through the process's own root, because it may run in a container.
            let file = file.strip_prefix('/').map_or_else(|| format!("cwd/{file}"), |file| format!("root/{file}"));
            let file = process.join(file);
            file.metadata().ok().filter(|metadata| metadata.is_file() && metadata.len() <= CONFIG_BYTES_MAX)?;
            settings.config = Some(std::fs::read_to_string(file).ok()?);
        }
        Some(settings)
    }

    fn get(&self, flag: &str) -> Option<&str> {
        if let Some(config) = &self.config {
            let value = config.lines().find_map(|line| line.strip_prefix(flag)?.strip_prefix(':'))?;
            return value.split(" #").next();
        }
        let from_args = self.args.iter().enumerate().rev().find_map(|(position, arg)| {
            match arg.strip_prefix('-')?.trim_start_matches('-').strip_prefix(flag)? {
                "" => self.args.get(position + 1).map(String::as_str),
                rest => rest.strip_prefix('='),
            }
        });
        let variable = format!("ETCD_{}=", flag.to_uppercase().replace('-', "_"));
        from_args.or_else(|| self.environment.iter().find_map(|entry| entry.strip_prefix(&variable)))
    }

    fn urls(&self, flag: &str) -> Option<Vec<Endpoint>> {
        addresses::parse_metrics(self.get(flag)?).ok()
    }

    fn metrics_endpoints(&self, client: Address) -> Vec<Endpoint> {
        let serves_client = match self.urls("listen-client-urls") {
            Some(listeners) => listeners.iter().any(|listener| accepts(listener.address, client)),
            None => client.tcp().is_some_and(|client| client.port() == CLIENT_PORT),
        };
        if !serves_client {
            return Vec::new();
        }
        let flags = ["listen-metrics-urls", "listen-client-http-urls"];
        flags.into_iter().filter_map(|flag| self.urls(flag)).flatten().map(|url| with_host(url, client)).collect()
    }
}

fn read_list(file: &Path) -> Option<Vec<String>> {
    Some(String::from_utf8_lossy(&std::fs::read(file).ok()?).split('\0').map(str::to_owned).collect())
}

/// Whether a listener may take connections to `client`.
fn accepts(listener: Address, client: Address) -> bool {
    match (listener, client) {
        (Address::Tcp(listener), Address::Tcp(client)) => {
            listener.port() == client.port() && (listener.ip() == client.ip() || listener.ip().is_unspecified())
        }
        // The paths may be relative to different folders.
        (Address::Unix(listener), Address::Unix(client)) => {
            listener.path().and_then(Path::file_name) == client.path().and_then(Path::file_name)
        }
        _ => false,
    }
}

/// Replaces a host such as 0.0.0.0 with the client's host, which the certificate names.
fn with_host(endpoint: Endpoint, client: Address) -> Endpoint {
    match (endpoint.address, client) {
        (Address::Tcp(listener), Address::Tcp(client)) if listener.ip().is_unspecified() => {
            let address = SocketAddr::new(client.ip(), listener.port());
            Endpoint { is_tls: endpoint.is_tls, ..Endpoint::new(address.to_string(), address) }
        }
        _ => endpoint,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    fn found(settings: &Settings, client: &str) -> Vec<String> {
        let endpoints = settings.metrics_endpoints(Address::Tcp(client.parse().unwrap()));
        endpoints.iter().map(|endpoint| endpoint.address.to_string()).collect()
    }

    #[test]
    fn reads_flags_variables_and_files() {
        let args = "etcd -listen-client-urls http://0.0.0.0:7 --listen-client-http-urls=http://0.0.0.0:9";
        let mut settings = Settings {
            args: words(args),
            environment: words("PATH=/bin ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:8"),
            config: None,
        };
        assert_eq!(found(&settings, "127.0.0.2:7"), ["127.0.0.1:8", "127.0.0.2:9"]);
        assert!(found(&settings, "127.0.0.1:2379").is_empty());

        settings.config = Some("name: a\nlisten-metrics-urls: 'http://127.0.0.1:2381' # for the kubelet\n".into());
        assert_eq!(found(&settings, "127.0.0.1:2379"), ["127.0.0.1:2381"]);
        assert!(found(&settings, "127.0.0.1:7").is_empty());
    }
}
