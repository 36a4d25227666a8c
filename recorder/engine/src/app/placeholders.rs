//! Replaces placeholders such as `{endpoints}` in the texts of an application.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpListener};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use itertools::Itertools;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::Cluster;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::address;
use run_folder::secrets::BRACES;
use strum::{EnumString, VariantNames};

use super::secrets;

/// The value of `{prefix}`. Keys below it are removed from a cluster that outlives the run.
pub const KEY_PREFIX: &str = "/laggard-app/";
/// Below the range from which the kernel picks the ports of outgoing connections.
const PORTS: Range<u16> = 20_000..32_000;
const PORT_TRIES: usize = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "kebab-case")]
enum Variable {
    Endpoints,
    Endpoint,
    Addresses,
    Address,
    Host,
    ClientPort,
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
    /// A value of the member with this number.
    Member(Variable, usize),
    /// A value of every member, with a separator.
    List(Variable, &'static str),
    /// The secret in this environment variable.
    Secret(&'a str),
    /// A named port of the given copy, by default of the current one.
    Port(&'a str, Option<usize>),
}

fn parse(text: &str) -> Result<Vec<Piece<'_>>> {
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
                Error::new(format!("unknown placeholder {braces}"))
                    .hint(format!("valid names include {names}, port.NAME, endpoint.0 and endpoints.space"))
                    .hint(format!("write {{{braces}}} for literal braces"))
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
        ["secret", name] => Some(Piece::Secret(name)),
        ["endpoints", separator] => Some(Piece::List(Variable::Endpoint, parse_separator(separator)?)),
        ["addresses", separator] => Some(Piece::List(Variable::Address, parse_separator(separator)?)),
        [name @ ("endpoint" | "address" | "host" | "client-port"), member] => {
            Some(Piece::Member(name.parse().ok()?, member.parse().ok()?))
        }
        _ => name.parse().ok().map(Piece::Variable),
    }
}

fn parse_separator(name: &str) -> Option<&'static str> {
    match name {
        "comma" => Some(","),
        "space" => Some(" "),
        "semicolon" => Some(";"),
        "newline" => Some("\n"),
        _ => None,
    }
}

/// Returns the names of the secrets that a text refers to.
pub(super) fn secret_names(text: &str) -> impl Iterator<Item = &str> {
    parse(text).into_iter().flatten().filter_map(|piece| match piece {
        Piece::Secret(name) => Some(name),
        _ => None,
    })
}

/// Checks that the secrets and the members that a text refers to exist.
pub(super) fn check_values(text: &str, members: usize) -> Result<(), Error> {
    for piece in parse(text).map_err(Error::usage)? {
        match piece {
            Piece::Secret(name) => drop(secrets::lookup(name).map_err(Error::environment)?),
            Piece::Member(_, member) => check_member(member, members).map_err(Error::usage)?,
            Piece::Text(_) | Piece::Variable(_) | Piece::List(..) | Piece::Port(..) => {}
        }
    }
    Ok(())
}

fn check_member(member: usize, members: usize) -> Result<()> {
    if member < members {
        return Ok(());
    }
    Err(Error::new(format!(
        "a placeholder refers to member {member}, but the members are numbered 0 to {}",
        members - 1
    )))
}

/// Checks the placeholders of a text, and returns whether it has any.
pub(super) fn check(text: &str) -> Result<bool> {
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
    credentials: Credentials,
    dir: PathBuf,

    ports: Mutex<BTreeMap<(String, usize), u16>>,
}

impl Placeholders {
    pub(super) fn new(cluster: &Cluster, credentials: &Credentials, dir: &Path) -> Self {
        let access = cluster.client.sockets().access();
        Self {
            urls: cluster.members.iter().map(|member| access.verifiable_url(member.client_address)).collect(),
            credentials: credentials.clone(),
            dir: dir.to_owned(),

            ports: Mutex::default(),
        }
    }

    pub(super) fn endpoints(&self) -> String {
        self.urls.join(",")
    }

    /// Returns each member's `host:port`.
    fn addresses(&self) -> impl Iterator<Item = String> {
        self.urls.iter().map(|url| address::without_scheme(url))
    }

    pub(super) fn urls(&self) -> &[String] {
        &self.urls
    }

    /// Fills in a text for one copy. Must be called in the clients' network, where it finds free ports.
    pub(super) fn expand(&self, text: &str, copy: usize) -> Result<String> {
        let pieces = parse(text)?.into_iter().map(|piece| match piece {
            Piece::Text(text) => Ok(text.to_owned()),
            Piece::Variable(variable) => Ok(self.value(variable, copy)),
            Piece::Member(variable, member) => {
                check_member(member, self.urls.len()).map(|()| self.value(variable, member))
            }
            Piece::List(variable, separator) => {
                Ok((0..self.urls.len()).map(|member| self.value(variable, member)).join(separator))
            }
            Piece::Secret(name) => secrets::lookup(name),
            Piece::Port(name, other_copy) => self.port(name, other_copy.unwrap_or(copy)).map(|port| port.to_string()),
        });
        pieces.collect()
    }

    fn value(&self, variable: Variable, copy: usize) -> String {
        let credentials = &self.credentials;
        let member = copy % self.urls.len();
        match variable {
            Variable::Endpoints => self.endpoints(),
            Variable::Endpoint => self.urls[member].clone(),
            Variable::Address => self.addresses().nth(member).unwrap_or_default(),
            Variable::Host => address::host(&self.urls[member]).unwrap_or_default(),
            Variable::ClientPort => address::port(&self.urls[member]).map(|port| port.to_string()).unwrap_or_default(),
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
            Variable::Secret => secrets::GENERATED.clone(),
        }
    }

    fn port(&self, name: &str, copy: usize) -> Result<u16> {
        let mut ports = lock(&self.ports);
        let key = (name.to_owned(), copy);
        if let Some(port) = ports.get(&key) {
            return Ok(*port);
        }
        let mut candidates = std::iter::repeat_with(|| rand::random_range(PORTS)).take(PORT_TRIES);
        let port = candidates
            .find(|port| !ports.values().contains(port) && TcpListener::bind((Ipv4Addr::UNSPECIFIED, *port)).is_ok())
            .ok_or_else(|| format!("cannot find a free port between {} and {}", PORTS.start, PORTS.end))?;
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
            credentials: Credentials::default(),
            dir: dir.into(),

            ports: Mutex::default(),
        }
    }

    #[test]
    fn other_braces_stay_as_they_are() {
        let text =
            r#"{"a":{"n":{copy}}} ${dir} {{dir}} {} {scheme} {addresses} {endpoint} [{cacert}] {host} {client-port}"#;
        let expected = r#"{"a":{"n":3}} ${dir} {dir} {} https a:1,[::1]:2 https://[::1]:2 [] ::1 2"#;
        assert_eq!(placeholders("/d").expand(text, 3).unwrap(), expected);
    }

    #[test]
    fn members_can_be_named_singly_or_with_other_separators() {
        let text = "{endpoint.1} {address.0} {host.1} {client-port}|{endpoints.space}|{addresses.semicolon}";
        let expected = "https://[::1]:2 a:1 ::1 1|https://a:1 https://[::1]:2|a:1;[::1]:2";
        assert_eq!(placeholders("/d").expand(text, 0).unwrap(), expected);
        insta::assert_snapshot!(placeholders("/d").expand("{endpoint.2}", 0).unwrap_err(), @"a placeholder refers to member 2, but the members are numbered 0 to 1");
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
