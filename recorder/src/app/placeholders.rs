//! Replaces placeholders such as `{endpoints}` in the texts of an application.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpListener};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex};

use itertools::Itertools;
use regex::bytes::Regex;
use strum::{EnumString, VariantNames};

use super::log::compile;
use crate::cluster::Cluster;
use crate::system::access_options::AccessOptions;
use crate::system::lock;

/// The value of `{prefix}`. Keys below it are removed from a cluster that outlives the run.
pub const KEY_PREFIX: &str = "/laggard-app/";
/// Below the range from which the kernel picks the ports of outgoing connections.
const PORTS: Range<u16> = 20_000..32_000;
const PORT_TRIES: usize = 100;

/// Matches a shell's `${name}`, an escaped `{{name}}`, and a placeholder. Other braces, as in JSON, are plain text.
static BRACES: LazyLock<Regex> =
    LazyLock::new(|| compile(r"\$\{\w+\}|\{\{[a-z][\w.-]*\}\}|\{[a-z][\w.-]*\}").expect("the pattern is valid"));

#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "kebab-case")]
enum Variable {
    Endpoints,
    Endpoint,
    Addresses,
    Scheme,
    Cacert,
    Cert,
    Key,
    User,
    Password,
    Prefix,
    Dir,
    Copy,
    Secret,
}

/// A part of a text.
#[derive(Debug, PartialEq, Eq)]
enum Piece<'a> {
    Text(&'a str),
    Variable(Variable),
    /// A named port of the given copy, by default of the current one.
    Port(&'a str, Option<usize>),
}

fn parse(text: &str) -> Result<Vec<Piece<'_>>, String> {
    let mut pieces = Vec::new();
    let mut position = 0;
    for found in BRACES.find_iter(text.as_bytes()) {
        pieces.push(Piece::Text(&text[position..found.start()]));
        position = found.end();
        let braces = &text[found.range()];
        let inner = &braces[1..braces.len() - 1];
        pieces.push(match braces.as_bytes() {
            [b'$', ..] => Piece::Text(braces),
            [b'{', b'{', ..] => Piece::Text(inner),
            _ => parse_name(inner).ok_or_else(|| {
                let names = Variable::VARIANTS.join(", ");
                format!(
                    "there is no placeholder {braces}; there are {names} and port.NAME, and {{{braces}}} is plain text"
                )
            })?,
        });
    }
    pieces.push(Piece::Text(&text[position..]));
    Ok(pieces)
}

fn parse_name(name: &str) -> Option<Piece<'_>> {
    match name.split('.').collect::<Vec<_>>()[..] {
        ["port", port] if !port.is_empty() => Some(Piece::Port(port, None)),
        ["port", port, copy] => Some(Piece::Port(port, Some(copy.parse().ok()?))),
        _ => name.parse().ok().map(Piece::Variable),
    }
}

/// Checks the placeholders of a text, and returns whether it has any.
pub(super) fn check(text: &str) -> Result<bool, String> {
    Ok(parse(text)?.iter().any(|piece| !matches!(piece, Piece::Text(_))))
}

/// Whether a text has `{prefix}`.
pub(super) fn has_prefix(text: &str) -> bool {
    parse(text).is_ok_and(|pieces| pieces.contains(&Piece::Variable(Variable::Prefix)))
}

/// The values of the placeholders in one run.
#[derive(Debug)]
pub(super) struct Placeholders {
    /// URL of each member.
    urls: Vec<String>,
    credentials: AccessOptions,
    dir: PathBuf,
    secret: String,
    ports: Mutex<BTreeMap<(String, usize), u16>>,
}

impl Placeholders {
    pub(super) fn new(cluster: &Cluster, credentials: &AccessOptions, dir: &Path) -> Self {
        let access = cluster.client.sockets().access();
        Self {
            urls: cluster.members.iter().map(|member| access.verifiable_url(member.client_address)).collect(),
            credentials: credentials.clone(),
            dir: dir.to_owned(),
            // Not from the run's seed, which is public.
            secret: format!("s{:032x}", rand::random::<u128>()),
            ports: Mutex::default(),
        }
    }

    pub(super) fn endpoints(&self) -> String {
        self.urls.join(",")
    }

    /// Returns each member's `host:port`.
    fn addresses(&self) -> impl Iterator<Item = &str> {
        self.urls.iter().filter_map(|url| Some(url.split_once("://")?.1))
    }

    pub(super) fn hosts(&self) -> impl Iterator<Item = &str> {
        self.addresses().filter_map(|address| Some(address.rsplit_once(':')?.0.trim_matches(['[', ']'])))
    }

    /// Fills in a text for one copy. Must be called in the clients' network, where it finds free ports.
    pub(super) fn expand(&self, text: &str, copy: usize) -> Result<String, String> {
        let pieces = parse(text)?.into_iter().map(|piece| match piece {
            Piece::Text(text) => Ok(text.to_owned()),
            Piece::Variable(variable) => Ok(self.value(variable, copy)),
            Piece::Port(name, other_copy) => self.port(name, other_copy.unwrap_or(copy)).map(|port| port.to_string()),
        });
        pieces.collect()
    }

    fn value(&self, variable: Variable, copy: usize) -> String {
        let credentials = &self.credentials;
        match variable {
            Variable::Endpoints => self.endpoints(),
            Variable::Endpoint => self.urls[copy % self.urls.len()].clone(),
            Variable::Addresses => self.addresses().join(","),
            Variable::Scheme => self.urls[0].split(':').next().unwrap_or_default().to_owned(),
            Variable::Cacert => path_or_empty(credentials.cacert.as_deref()),
            Variable::Cert => path_or_empty(credentials.cert.as_deref()),
            Variable::Key => path_or_empty(credentials.key.as_deref()),
            Variable::User => credentials.user.as_ref().map(|user| user.0.clone()).unwrap_or_default(),
            Variable::Password => credentials.password.as_ref().map(|password| password.0.clone()).unwrap_or_default(),
            Variable::Prefix => KEY_PREFIX.to_owned(),
            Variable::Dir => self.dir.display().to_string(),
            Variable::Copy => copy.to_string(),
            Variable::Secret => self.secret.clone(),
        }
    }

    fn port(&self, name: &str, copy: usize) -> Result<u16, String> {
        let mut ports = lock(&self.ports);
        let key = (name.to_owned(), copy);
        if let Some(port) = ports.get(&key) {
            return Ok(*port);
        }
        let mut candidates = std::iter::repeat_with(|| rand::random_range(PORTS)).take(PORT_TRIES);
        let port = candidates
            .find(|port| !ports.values().contains(port) && TcpListener::bind((Ipv4Addr::UNSPECIFIED, *port)).is_ok())
            .ok_or_else(|| format!("no free port was found between {} and {}", PORTS.start, PORTS.end))?;
        ports.insert(key, port);
        Ok(port)
    }
}

fn path_or_empty(path: Option<&Path>) -> String {
    path.map(|path| path.display().to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn placeholders(dir: &str) -> Placeholders {
        Placeholders {
            urls: vec!["https://a:1".into(), "https://[::1]:2".into()],
            credentials: AccessOptions::default(),
            dir: dir.into(),
            secret: String::new(),
            ports: Mutex::default(),
        }
    }

    #[test]
    fn other_braces_stay_as_they_are() {
        let text = r#"{"a":{"n":{copy}}} ${dir} {{dir}} {} {scheme} {addresses} {endpoint} [{cacert}]"#;
        let expected = r#"{"a":{"n":3}} ${dir} {dir} {} https a:1,[::1]:2 https://[::1]:2 []"#;
        assert_eq!(placeholders("/d").expand(text, 3).unwrap(), expected);
        assert!(placeholders("/d").hosts().eq(["a", "::1"]));
    }

    #[test]
    fn each_name_and_copy_has_its_own_port() {
        let placeholders = placeholders("/d");
        let ports = placeholders.expand("{port.api} {port.api.1} {port.api.0} {port.sql}", 1).unwrap();
        let ports: Vec<&str> = ports.split(' ').collect();
        assert_eq!(ports[0], ports[1]);
        assert!(ports[1..].iter().sorted().dedup().count() == 3, "{ports:?}");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(42), failure_persistence: None, ..Default::default() })]

        #[test]
        fn values_are_never_expanded_again(dir in r"(\{copy\}|\{|\}|\$|[a-zé ]){0,12}") {
            prop_assert_eq!(placeholders(&dir).expand("é{dir}é", 0).unwrap(), format!("é{dir}é"));
        }

        #[test]
        fn checked_texts_can_be_expanded(text in r"(\{|\}|\$|\.|copy|port|dir|é|7| ){0,12}") {
            prop_assert_eq!(check(&text).is_ok(), placeholders("/d").expand(&text, 0).is_ok());
        }
    }
}
