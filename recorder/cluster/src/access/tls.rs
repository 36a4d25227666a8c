//! TLS connections to members, with the checks that etcdctl makes.

mod certificate;
mod verifier;

use std::collections::HashMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use tokio::net::{TcpStream, UnixStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::{CryptoProvider, aws_lc_rs};
use tokio_rustls::rustls::pki_types::pem::{self, PemObject};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use tokio_rustls::rustls::{AlertDescription, CertificateError, ClientConfig, Error as TlsError, InvalidMessage};
use tokio_util::either::Either;

use self::certificate::Certificate;
use self::verifier::{Rejection, Trusted, Verifier};
use crate::access::credentials::Credentials;

/// A connection to a member, below TLS.
pub type Socket = Either<TcpStream, UnixStream>;
/// A secured connection.
pub(super) type Stream = tokio_rustls::client::TlsStream<Socket>;

/// Problem of a PEM file whose certificate cannot be parsed.
const MALFORMED: &str = "it contains a malformed certificate";

/// Protocol of a connection, which TLS negotiates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// HTTP/2, for gRPC.
    Grpc,
    /// HTTP/1.1, for metrics.
    Http,
}

/// Why TLS with a member fails, and what to do about it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TlsProblem {
    /// The member closed the connection before TLS began, which may be temporary.
    #[error("the member closed the connection: it is down or does not use TLS (try an http:// address)")]
    Closed,
    /// The member expects TLS, and the client sent plain text.
    #[error("the member requires TLS")]
    Expected,
    /// One side refused the other's protocol or certificate.
    #[error("{}", .0.message())]
    Refused(Error),
}

impl TlsProblem {
    /// Returns the problem that caused an error, if TLS is the cause.
    pub(crate) fn from_io(error: &io::Error) -> Option<Self> {
        let cause = error.get_ref()?;
        cause.downcast_ref::<Self>().cloned().or_else(|| Some(Self::Refused(problem(cause.downcast_ref()?))))
    }
}

impl From<TlsProblem> for Error {
    fn from(problem: TlsProblem) -> Self {
        match problem {
            TlsProblem::Closed => Self::new(problem.to_string()),
            TlsProblem::Expected => Self::new(problem.to_string())
                .hint("use --cacert FILE with the cluster's CA certificate, or --insecure-skip-tls-verify"),
            TlsProblem::Refused(error) => error,
        }
    }
}

/// Settings for the members of a cluster.
pub(super) struct Tls {
    grpc: TlsConnector,
    http: TlsConnector,
    /// The host that the certificate must name, for each address at which TLS is spoken.
    hosts: HashMap<Address, ServerName<'static>>,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tls").field("hosts", &self.hosts).finish_non_exhaustive()
    }
}

impl Tls {
    /// Reads the files that the options name.
    pub(super) fn new(options: &Credentials, hosts: HashMap<Address, String>) -> Result<Self> {
        let named = |(address, host): (Address, String)| {
            let name = ServerName::try_from(host.clone());
            name.map(|name| (address, name))
                .map_err(|_| Error::usage(format!("{host:?} is not a valid host name for TLS")))
        };
        let config = config(options)?;
        let for_protocol = |names: &[&[u8]]| {
            let mut config = config.clone();
            config.alpn_protocols = names.iter().map(|name| name.to_vec()).collect();
            TlsConnector::from(Arc::new(config))
        };
        let hosts = hosts.into_iter().map(named).collect::<Result<_>>()?;
        Ok(Self { grpc: for_protocol(&[b"h2"]), http: for_protocol(&[]), hosts })
    }

    /// Returns the host name that the certificate at an address must have, unless it is to name an IP address.
    pub(super) fn dns_name(&self, address: Address) -> Option<&str> {
        if let ServerName::DnsName(name) = self.hosts.get(&address)? { Some(name.as_ref()) } else { None }
    }

    pub(super) fn is_spoken_at(&self, address: Address) -> bool {
        self.hosts.contains_key(&address)
    }

    /// Secures a connection to an address at which TLS is spoken.
    pub(super) async fn connect(&self, stream: Socket, at: Address, protocol: Protocol) -> io::Result<Stream> {
        let connector = if protocol == Protocol::Grpc { &self.grpc } else { &self.http };
        let host = self.hosts[&at].clone();
        // A member that speaks no TLS closes the connection without an answer.
        connector.connect(host, stream).await.map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => io::Error::other(TlsProblem::Closed),
            _ => error,
        })
    }
}

fn config(options: &Credentials) -> Result<ClientConfig> {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let trusted = if options.insecure_skip_tls_verify { None } else { Some(trusted(options.cacert.as_deref())?) };
    let verifier = Verifier { trusted, algorithms: provider.signature_verification_algorithms };
    let builder = ClientConfig::builder_with_provider(provider.clone());
    let builder = builder.with_safe_default_protocol_versions().expect("the provider has these versions");
    let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
    match (&options.cert, &options.key) {
        (None, None) => Ok(builder.with_no_client_auth()),
        (Some(certificate), Some(key)) => {
            let pair = SingleCertAndKey::from(client_pair(certificate, key, &provider)?);
            Ok(builder.with_client_cert_resolver(Arc::new(pair)))
        }
        (Some(_), None) => Err(Error::usage("--cert needs a private key").hint("add --key FILE")),
        (None, Some(_)) => Err(Error::usage("--key needs a certificate").hint("add --cert FILE")),
    }
}

/// Returns the certificates of a file, else those that this machine trusts.
fn trusted(file: Option<&Path>) -> Result<Vec<Trusted>> {
    let Some(file) = file else {
        // If the one that is needed cannot be read, the message at the first connection names the option.
        let native = rustls_native_certs::load_native_certs().certs;
        return Ok(native.into_iter().filter_map(|der| Trusted::new(der).ok()).collect());
    };
    let certificates = certificates("--cacert", file)?.into_iter();
    certificates.map(|der| Trusted::new(der).map_err(|_| unreadable("--cacert", file, &MALFORMED))).collect()
}

/// Reads the client's certificate and key. They are compared here, because rustls does that for X.509 version 3 only.
fn client_pair(certificate_file: &Path, key_file: &Path, provider: &CryptoProvider) -> Result<CertifiedKey> {
    let chain = certificates("--cert", certificate_file)?;
    let certificate = Certificate::parse(&chain[0]).map_err(|_| unreadable("--cert", certificate_file, &MALFORMED))?;
    let key = private_key(key_file, provider)?;
    if key.public_key().is_some_and(|public| !certificate.has_public_key(&public)) {
        return Err(Error::usage(format!(
            "--key {} does not match the first certificate in --cert {}",
            key_file.display(),
            certificate_file.display()
        ))
        .hint("use the key that the certificate was issued for"));
    }
    Ok(CertifiedKey::new(chain, key))
}

fn private_key(file: &Path, provider: &CryptoProvider) -> Result<Arc<dyn SigningKey>> {
    let text = std::fs::read(file).map_err(|error| unreadable("--key", file, &error))?;
    let key = match PrivateKeyDer::from_pem_slice(&text) {
        Ok(key) => key,
        // The word is in the label of PKCS#8, and in a header of the older formats.
        Err(_) if String::from_utf8_lossy(&text).contains("ENCRYPTED") => {
            return Err(Error::usage(format!("--key {}: encrypted keys are not supported", file.display()))
                .hint("decrypt the key with `openssl pkey -in FILE -out NEW`"));
        }
        Err(pem::Error::NoItemsFound) => return Err(unreadable("--key", file, &"it contains no private key")),
        // The parser's error may quote the key.
        Err(_) => return Err(unreadable("--key", file, &"its PEM format is damaged")),
    };
    // As in etcdctl, the content tells the format, whatever the label says.
    let key = PrivateKeyDer::try_from(key.secret_der().to_vec()).unwrap_or(key);
    provider.key_provider.load_private_key(key).map_err(|_| {
        Error::usage(format!("--key {}: the key is corrupt or of an unsupported type", file.display()))
            .hint("use RSA with 2048 to 8192 bits, P-256, P-384, P-521 or Ed25519")
    })
}

fn certificates(option: &str, file: &Path) -> Result<Vec<CertificateDer<'static>>> {
    let read = CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<std::result::Result<Vec<_>, _>>);
    match read {
        Ok(none) if none.is_empty() => Err(unreadable(option, file, &"it contains no certificate")),
        Err(pem::Error::IllegalSectionStart { .. }) => Err(unreadable(option, file, &"its PEM format is damaged")),
        read => read.map_err(|error| unreadable(option, file, &error)),
    }
}

fn unreadable(option: &str, file: &Path, problem: &dyn std::fmt::Display) -> Error {
    if is_file_content(file) {
        return Error::usage(format!("{option} or its variable has the content of a file instead of its path"))
            .hint("save the content in a file, and give that file's path");
    }
    Error::usage(format!("cannot load {option} {}: {problem}", file.display()))
        .hint("use a readable file in PEM format")
}

/// Whether a supposed path looks like PEM or Base64, and so may be a key.
fn is_file_content(path: &Path) -> bool {
    let text = path.to_string_lossy();
    let is_base64 = text.len() >= 64 && text.chars().all(|c| c.is_ascii_alphanumeric() || "+/= ".contains(c));
    text.contains("-----") || text.trim().contains('\n') || (is_base64 && path.is_relative() && !path.exists())
}

/// Returns what is wrong with a TLS connection, and the option that may mend it.
fn problem(error: &TlsError) -> Error {
    match error {
        TlsError::InvalidCertificate(certificate) => match certificate {
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
                Error::new("the member's certificate has expired").hint("renew it, or use --insecure-skip-tls-verify")
            }
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
                Error::new("the member's certificate is not valid yet").hint("check the clocks of both machines")
            }
            CertificateError::NotValidForName => "the member's certificate was issued for a different host".into(),
            CertificateError::NotValidForNameContext { expected, presented } => Error::new(format!(
                "the member's certificate is not valid for {}, only for {}",
                expected.to_str(),
                presented.join(", ")
            ))
            .hint("connect using one of those names, or use --insecure-skip-tls-verify"),
            CertificateError::UnknownIssuer => Error::new("the member's certificate is signed by an unknown authority")
                .hint("use --cacert FILE with the cluster's CA certificate"),
            CertificateError::Other(other) if let Some(rejection) = other.0.downcast_ref::<Rejection>() => {
                Error::new(rejection.to_string()).hint(rejection.hint())
            }
            other => Error::new(format!("cannot verify the member's certificate ({other})"))
                .hint("use --insecure-skip-tls-verify to skip verification"),
        },
        TlsError::InvalidMessage(InvalidMessage::InvalidContentType) => {
            Error::new("the member does not use TLS").hint("use an http:// address, or omit the TLS options")
        }
        TlsError::AlertReceived(AlertDescription::CertificateRequired) => {
            Error::new("the member requires a client certificate").hint("add --cert FILE and --key FILE")
        }
        TlsError::AlertReceived(alert) => Error::new(format!("the member rejected the TLS connection ({alert:?})"))
            .hint("use --cert FILE and --key FILE with a certificate from a CA that the member trusts"),
        other => Error::new(format!("TLS error: {other}")),
    }
}
