//! TLS connections to members, with the checks that etcdctl makes.

use std::collections::HashMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::WantsClientCert;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{CryptoProvider, aws_lc_rs};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::{
    AlertDescription, CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, Error as TlsError,
    InvalidMessage, RootCertStore, SignatureScheme,
};

use super::{Protocol, Socket};
use crate::cluster::address::Address;
use crate::system::access_options::AccessOptions;
use crate::system::error::{Error, Result};

/// A secured connection.
pub(super) type Stream = tokio_rustls::client::TlsStream<Socket>;

/// Problem of a member that closes the connection before TLS begins.
pub(super) const CLOSED: &str =
    "it closes the connection: it is down, or speaks no TLS (then write http:// before its address)";
/// How the TLS library calls a certificate that is its own authority.
const SELF_SIGNED: &str = "CaUsedAsEndEntity";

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
    pub(super) fn new(options: &AccessOptions, hosts: HashMap<Address, String>) -> Result<Self> {
        let named = |(address, host): (Address, String)| {
            let name = ServerName::try_from(host.clone());
            name.map(|name| (address, name))
                .map_err(|_| Error::usage(format!("{host:?}: no certificate names such a host")))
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

    pub(super) fn is_spoken_at(&self, address: Address) -> bool {
        self.hosts.contains_key(&address)
    }

    /// Secures a connection to an address at which TLS is spoken.
    pub(super) async fn connect(&self, stream: Socket, at: Address, protocol: Protocol) -> io::Result<Stream> {
        let connector = if protocol == Protocol::Grpc { &self.grpc } else { &self.http };
        let host = self.hosts[&at].clone();
        // A member that speaks no TLS closes the connection without an answer.
        connector.connect(host, stream).await.map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => {
                io::Error::other(TlsError::General(CLOSED.to_owned()))
            }
            _ => error,
        })
    }
}

fn config(options: &AccessOptions) -> Result<ClientConfig> {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let builder = ClientConfig::builder_with_provider(provider.clone());
    let builder = builder.with_safe_default_protocol_versions().expect("the provider has these versions");
    let builder = match options.insecure_skip_tls_verify {
        true => builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyCertificate(provider))),
        false => builder.with_root_certificates(authorities(options.cacert.as_deref())?),
    };
    with_own_certificate(builder, options.cert.as_deref(), options.key.as_deref())
}

/// Returns the authorities of a file, else those that this machine trusts.
fn authorities(file: Option<&Path>) -> Result<RootCertStore> {
    let mut store = RootCertStore::empty();
    match file {
        Some(file) => {
            for certificate in certificates("--cacert", file)? {
                store.add(certificate).map_err(|error| unreadable("--cacert", file, &error))?;
            }
        }
        // Without any, the message at the first connection names the option.
        None => drop(store.add_parsable_certificates(rustls_native_certs::load_native_certs().certs)),
    }
    Ok(store)
}

fn with_own_certificate(
    builder: ConfigBuilder<ClientConfig, WantsClientCert>,
    certificate: Option<&Path>,
    key: Option<&Path>,
) -> Result<ClientConfig> {
    let (certificate, key) = match (certificate, key) {
        (None, None) => return Ok(builder.with_no_client_auth()),
        (Some(certificate), Some(key)) => (certificate, key),
        (Some(_), None) => return Err(Error::usage("--cert needs the file of its private key: --key FILE")),
        (None, Some(_)) => return Err(Error::usage("--key needs the file of its certificate: --cert FILE")),
    };
    let private = PrivateKeyDer::from_pem_file(key).map_err(|error| unreadable("--key", key, &error))?;
    builder.with_client_auth_cert(certificates("--cert", certificate)?, private).map_err(|error| match error {
        TlsError::InconsistentKeys(_) => Error::usage(format!(
            "--key {}: does not belong to the certificate in --cert {}; name the files of one pair",
            key.display(),
            certificate.display()
        )),
        error => unreadable("--key", key, &error),
    })
}

fn certificates(option: &str, file: &Path) -> Result<Vec<CertificateDer<'static>>> {
    let read = CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<std::result::Result<Vec<_>, _>>);
    match read {
        Ok(none) if none.is_empty() => Err(unreadable(option, file, &"it has no certificate")),
        read => read.map_err(|error| unreadable(option, file, &error)),
    }
}

fn unreadable(option: &str, file: &Path, problem: &dyn std::fmt::Display) -> Error {
    Error::usage(format!("{option} {}: cannot be used: {problem}; name a PEM file", file.display()))
}

/// Returns what is wrong with a TLS connection, and the option that may mend it.
pub(super) fn problem(error: &TlsError) -> String {
    match error {
        TlsError::InvalidCertificate(certificate) => match certificate {
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
                "its certificate has expired; renew it, or add --insecure-skip-tls-verify".into()
            }
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
                "its certificate is not valid yet; check the clocks of both machines".into()
            }
            CertificateError::NotValidForName => "its certificate is for another host".into(),
            CertificateError::NotValidForNameContext { expected, presented } => format!(
                "its certificate is not for {}, only for {}; use such a name, or add --insecure-skip-tls-verify",
                expected.to_str(),
                presented.join(", ")
            ),
            CertificateError::UnknownIssuer => {
                "its certificate is signed by an unknown authority; name the authority's certificate by --cacert FILE"
                    .into()
            }
            other if format!("{other:?}").contains(SELF_SIGNED) => {
                "it signed its certificate itself, so that there is nothing to check it by; --insecure-skip-tls-verify accepts it".into()
            }
            other => format!("its certificate is not accepted ({other}); --insecure-skip-tls-verify accepts any"),
        },
        TlsError::General(closed) if closed == CLOSED => CLOSED.into(),
        TlsError::InvalidMessage(InvalidMessage::InvalidContentType) => {
            "it speaks no TLS; write http:// before its address, or leave out the options for TLS".into()
        }
        TlsError::AlertReceived(AlertDescription::CertificateRequired) => {
            "it asks for a client's certificate; add --cert FILE and --key FILE".into()
        }
        TlsError::AlertReceived(alert) => {
            format!("it refuses TLS with this client ({alert:?}); --cert and --key must be signed by its authority")
        }
        other => format!("TLS fails: {other}"),
    }
}

/// Accepts every certificate, and so every signature made with one.
#[derive(Debug)]
struct AnyCertificate(Arc<CryptoProvider>);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _certificate: &CertificateDer<'_>,
        _chain: &[CertificateDer<'_>],
        _host: &ServerName<'_>,
        _ocsp: &[u8],
        _now: UnixTime,
    ) -> std::result::Result<ServerCertVerified, TlsError> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> std::result::Result<HandshakeSignatureValid, TlsError> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> std::result::Result<HandshakeSignatureValid, TlsError> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}
