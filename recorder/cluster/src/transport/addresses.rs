//! Parses lists of endpoints, in the forms that etcdctl takes and as people paste them.

use std::net::{Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::path::Path;

use nix::sys::socket::UnixAddr;
use recorder_system::CLIENT_PORT;
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};

use crate::access::Access;
use crate::access::credentials::Credentials;

/// The port at which kubeadm, k3s and RKE2 serve etcd's metrics.
const METRICS_PORT: u16 = 2381;

/// An address at which etcd responds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    /// Host and port as typed, without the scheme; for a Unix socket, `unix://` and its path.
    pub name: String,
    /// The resolved address.
    pub address: Address,
    /// Whether its scheme asks for TLS or refuses it.
    pub is_tls: Option<bool>,
    /// Ids of the members that responded there; empty before a survey.
    pub member_ids: Vec<u64>,
    /// Whether a survey has found etcd's grpc-proxy there.
    pub is_grpc_proxy: bool,
}

impl Endpoint {
    /// Returns an endpoint without a scheme.
    pub fn new(name: String, address: impl Into<Address>) -> Self {
        Self { name, address: address.into(), is_tls: None, member_ids: Vec::new(), is_grpc_proxy: false }
    }

    /// Whether it is known to lead to several members, as a load balancer does.
    pub fn is_shared(&self) -> bool {
        self.member_ids.len() > 1
    }

    /// Returns the host that its certificate must name. Like etcdctl, takes the file name of a socket for one.
    pub fn host(&self) -> &str {
        let name = self.name.rsplit('/').next().unwrap_or(&self.name);
        name.rsplit_once(':').map_or(name, |(host, _)| host).trim_matches(['[', ']'])
    }
}

/// Returns how the members at these endpoints are spoken to. Without a scheme, an option for TLS decides.
pub fn access(endpoints: &[Endpoint], credentials: &Credentials) -> Result<Access> {
    let with_tls = endpoints.iter().filter(|endpoint| endpoint.is_tls.unwrap_or(credentials.uses_tls()));
    Access::new(credentials, with_tls.map(|endpoint| (endpoint.address, endpoint.host().to_owned())).collect())
}

/// Returns the TCP addresses of the endpoints; `None` if one is a Unix socket.
pub fn tcp_addresses(endpoints: &[Endpoint]) -> Option<Vec<SocketAddr>> {
    endpoints.iter().map(|endpoint| endpoint.address.tcp()).collect()
}

/// Parses the value of `--endpoints`. Names are resolved, IPv4 first.
pub fn parse(text: &str) -> Result<Vec<Endpoint>> {
    parse_list(&split_list(text), CLIENT_PORT).map_err(|error| Error::usage(error).context("--endpoints"))
}

/// Parses a list of addresses of metrics. Without a scheme they speak plain HTTP, even if clients need TLS.
pub fn parse_metrics(text: &str) -> Result<Vec<Endpoint>> {
    let entries: Vec<_> = split_list(text).into_iter().map(|entry| entry.trim_end_matches("/metrics")).collect();
    let mut endpoints = parse_list(&entries, METRICS_PORT)?;
    for endpoint in &mut endpoints {
        endpoint.is_tls.get_or_insert(false);
    }
    Ok(endpoints)
}

fn parse_list(entries: &[&str], default_port: u16) -> Result<Vec<Endpoint>> {
    let advice = format!("use a list such as node1:{default_port},node2:{default_port}");
    if entries.is_empty() {
        return Err(Error::new("the list is empty").hint(advice));
    }
    // Checked first, because a password with a comma or a blank is spread over several entries.
    if entries.iter().any(|entry| entry.contains('@') && !entry.starts_with("unix:") && !entry.starts_with("unixs:")) {
        return Err(
            Error::new("an address must not contain a user or a password").hint("remove them, and log in with --user")
        );
    }
    let mut endpoints: Vec<Endpoint> = Vec::new();
    for entry in entries {
        let endpoint = parse_endpoint(entry, default_port)
            .map_err(|problem| Error::new(format!("{entry:?} {problem}")).hint(&advice))?;
        if let Some(known) = endpoints.iter().find(|known| known.address == endpoint.address) {
            return Err(if known.name == endpoint.name {
                Error::new(format!("{} is listed twice", known.name)).hint("remove the duplicate")
            } else {
                Error::new(format!("{} and {} are the same address", known.name, endpoint.name))
                    .hint("remove one of them")
            });
        }
        endpoints.push(endpoint);
    }
    Ok(endpoints)
}

/// Splits a list that may have been copied from JSON, YAML, Python, a log of etcd, or the help of etcdctl.
fn split_list(text: &str) -> Vec<&str> {
    let text = text.trim_matches(|c: char| c == ',' || c.is_whitespace() || is_quote(c));
    let inner = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    // Brackets also enclose IPv6 addresses, as in `[::1],[::2]`.
    let first = text.trim_start_matches('[').split([']', '%']).next().unwrap_or(text);
    let is_ipv6 = !text.starts_with("[[") && first.parse::<Ipv6Addr>().is_ok();
    let list = inner.filter(|_| !is_ipv6).unwrap_or(text);
    let entries = list.split(|c: char| c == ',' || c.is_whitespace()).map(|entry| entry.trim_matches(is_quote));
    entries.filter(|entry| !entry.is_empty()).collect()
}

fn is_quote(c: char) -> bool {
    matches!(c, '"' | '\'' | '“' | '”' | '‘' | '’')
}

/// Parses one endpoint. The error continues a sentence that begins with its text.
pub fn parse_endpoint(text: &str, default_port: u16) -> std::result::Result<Endpoint, String> {
    let (rest, is_tls) = match text.split_once(':') {
        Some(("unix", path)) => return parse_socket(path, None),
        Some(("unixs", path)) => return parse_socket(path, Some(true)),
        Some(("http", rest)) if rest.starts_with("//") => (&rest[2..], Some(false)),
        Some(("https", rest)) if rest.starts_with("//") => (&rest[2..], Some(true)),
        _ if text.contains("://") => {
            return Err("has an unsupported scheme (expected http, https, unix or unixs)".into());
        }
        _ => (text, None),
    };
    let rest = rest.strip_suffix('/').unwrap_or(rest);
    if rest.is_empty() || rest.contains(['/', '@', '?', '#']) {
        return Err("is not a valid address".into());
    }
    // In an IPv6 address only what follows the bracket is a port.
    let has_port = rest.rsplit_once(':').is_some_and(|(host, _)| !host.contains(':') || host.ends_with(']'));
    let name = if has_port { rest.to_owned() } else { format!("{rest}:{default_port}") };
    let addresses = name.to_socket_addrs().map_err(|error| format!("cannot be resolved ({error})"))?;
    let address = addresses.min_by_key(SocketAddr::is_ipv6).ok_or("does not resolve to any address")?;
    if address.port() == 0 {
        return Err("has the invalid port 0".into());
    }
    Ok(Endpoint { is_tls, ..Endpoint::new(name, address) })
}

/// Parses what follows `unix:`, which is a path with or without `//` before it.
fn parse_socket(text: &str, is_tls: Option<bool>) -> std::result::Result<Endpoint, String> {
    let path = text.strip_prefix("//").unwrap_or(text);
    if path.is_empty() {
        return Err("is missing the socket path".into());
    }
    let socket =
        UnixAddr::new(Path::new(path)).map_err(|errno| format!("is not a valid socket path ({})", errno.desc()))?;
    let address = Address::Unix(socket);
    Ok(Endpoint { is_tls, ..Endpoint::new(address.to_string(), address) })
}

#[cfg(test)]
mod tests {
    use rand::seq::IndexedRandom;
    use rand::{RngExt, SeedableRng};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    const FORMS: [(&str, &str, Option<bool>); 9] = [
        ("127.0.0.1:2380", "127.0.0.1:2380", None),
        ("http://127.0.0.2:2380/", "127.0.0.2:2380", Some(false)),
        ("https://127.0.0.3:2380", "127.0.0.3:2380", Some(true)),
        ("127.0.0.1", "127.0.0.1:2379", None),
        ("[::1]:2381", "[::1]:2381", None),
        ("[::1]", "[::1]:2379", None),
        ("unix://clients.sock:1", "unix://clients.sock:1", None),
        ("unix:relative/etcd.sock", "unix://relative/etcd.sock", None),
        ("unixs:///run/etcd.sock", "unix:///run/etcd.sock", Some(true)),
    ];

    #[test]
    fn pasted_lists_parse_like_plain_ones() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..2000 {
            let count = random.random_range(1..4);
            let forms: Vec<_> = FORMS.sample(&mut random, count).collect();
            let quote = ["", "\"", "'"].choose(&mut random).unwrap();
            let entries: Vec<_> = forms.iter().map(|form| format!("{quote}{}{quote}", form.0)).collect();
            let list = entries.join([",", ", ", " ", ",\n  "].choose(&mut random).unwrap());
            let frame = ["@", "[@]", " [ @, ]\n", "@,", "\"@\"", "'[@]',"].choose(&mut random).unwrap();
            let text = frame.replace('@', &list);
            let parsed = parse(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
            let parsed: Vec<_> = parsed.iter().map(|it| (it.address.to_string(), it.is_tls)).collect();
            let expected: Vec<_> = forms.iter().map(|form| (form.1.to_owned(), form.2)).collect();
            assert_eq!(parsed, expected, "{text}");
        }
    }

    #[test]
    fn splitting_keeps_every_other_character() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(2);
        let alphabet: Vec<char> = "[]\"'“, \n:%1é/".chars().collect();
        for _ in 0..5000 {
            let text: String = (0..random.random_range(0..12)).map(|_| alphabet.choose(&mut random).unwrap()).collect();
            let kept = [':', '%', '1', 'é', '/'];
            assert_eq!(split_list(&text).concat().matches(kept).count(), text.matches(kept).count(), "{text}");
        }
    }

    #[test]
    fn certificates_name_the_host_or_the_socket_file() {
        let endpoints = parse("localhost:1,[::1]:2,unixs://sockets/node1:2379,unixs:///run/node2").unwrap();
        assert_eq!(endpoints.iter().map(Endpoint::host).collect::<Vec<_>>(), ["localhost", "::1", "node1", "node2"]);
    }

    #[test]
    fn metrics_endpoints_default_to_plain_http_at_2381() {
        let endpoints = parse_metrics("127.0.0.1,https://127.0.0.2:9979/metrics").unwrap();
        let parsed: Vec<_> = endpoints.iter().map(|it| (it.name.as_str(), it.is_tls)).collect();
        assert_eq!(parsed, [("127.0.0.1:2381", Some(false)), ("127.0.0.2:9979", Some(true))]);
    }

    #[test]
    fn errors_name_the_option_and_the_problem() {
        let long_path = format!("unix:///{}", "x".repeat(200));
        let cases = [
            "",
            "[ , ]",
            "tcp://127.0.0.1",
            "unix://",
            &long_path,
            "127.0.0.1:0",
            "127.0.0.1:70000",
            "127.0.0.1:2379/v3",
            "127.0.0.1:2379,http://127.0.0.1",
            "127.0.0.1:2379,localhost:2379",
        ];
        let messages = cases.map(|text| format!("{text:?}: {}", parse(text).expect_err(text)));
        insta::assert_snapshot!(messages.join("\n").replace(&long_path, "LONG_PATH"));
    }
}
