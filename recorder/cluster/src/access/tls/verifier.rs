//! Verifies members' certificates as etcdctl does, by the rules of Go's `crypto/x509`.
//!
//! rustls follows the rules of browsers. Unlike Go, it refuses a server whose certificate says `CA:TRUE`, as
//! `openssl req -x509` writes it, and it trusts an authority without looking at its dates or its constraints.

use std::sync::Arc;

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, Error as TlsError, OtherError, RootCertStore, SignatureScheme,
};

use super::certificate::Certificate;

/// Reasons to refuse a member for which rustls has no error.
#[derive(Debug, Clone, Copy, thiserror::Error)]
pub(super) enum Rejection {
    #[error("the member's certificate is self-signed")]
    SelfSigned,
    #[error("the member's certificate contains no host name")]
    NoHost,
    #[error("the member's certificate is not valid for server authentication")]
    NotForServers,
    #[error("the CA certificate has expired or is not valid yet")]
    AuthorityOutOfDate,
    #[error(
        "the issuer of the member's certificate is not allowed to sign server certificates (it needs CA:TRUE and \
         keyCertSign)"
    )]
    NoAuthority,
    #[error("cannot check the CA's name constraints unless the member's certificate has CA:FALSE and serverAuth")]
    NameConstraints,
    #[error("the CA certificate has an unknown critical extension")]
    CriticalExtension,
}

impl Rejection {
    pub(super) fn hint(&self) -> &'static str {
        match self {
            Self::SelfSigned => "pass that certificate to --cacert, or use --insecure-skip-tls-verify",
            Self::NoHost => "issue one with a subjectAltName, or use --insecure-skip-tls-verify",
            Self::NotForServers => "issue one with serverAuth, or use --insecure-skip-tls-verify",
            Self::AuthorityOutOfDate => "pass a valid CA certificate to --cacert",
            Self::NoAuthority | Self::NameConstraints | Self::CriticalExtension => {
                "pass the member's own certificate to --cacert"
            }
        }
    }
}

impl From<Rejection> for TlsError {
    fn from(rejection: Rejection) -> Self {
        CertificateError::Other(OtherError(Arc::new(rejection))).into()
    }
}

/// A trusted certificate: an authority, or the certificate of a member itself.
#[derive(Debug)]
pub(super) struct Trusted {
    certificate: Certificate,
    /// A store with this certificate alone, because rustls does not say which one ends a chain.
    store: RootCertStore,
}

impl Trusted {
    pub(super) fn new(der: CertificateDer<'static>) -> Result<Self, TlsError> {
        let certificate = Certificate::parse(&der)?;
        let mut store = RootCertStore::empty();
        store.add(der)?;
        Ok(Self { certificate, store })
    }
}

/// Checks the certificates of members.
#[derive(Debug)]
pub(super) struct Verifier {
    /// `None` accepts every certificate, and so every signature made with one.
    pub(super) trusted: Option<Vec<Trusted>>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Checks that a member's certificate is trusted itself, or that its chain leads to a trusted one.
    fn verify_trust(
        &self,
        member: &Certificate,
        chain: &[CertificateDer<'_>],
        trusted: &[Trusted],
        now: UnixTime,
    ) -> Result<(), TlsError> {
        if trusted.iter().any(|trusted| trusted.certificate.der == member.der) {
            return Ok(());
        }
        let chain: Vec<_> = chain.iter().map(Certificate::parse).collect::<Result<_, _>>()?;
        let chain: Vec<_> = chain.into_iter().filter(Certificate::is_authority).collect();
        let is_self_signed = member.is_signed_by(member, self.algorithms.all);
        let mut error =
            if is_self_signed { Rejection::SelfSigned.into() } else { CertificateError::UnknownIssuer.into() };
        for authority in trusted {
            match self.verify_chain(member, &chain, authority, now) {
                Ok(()) => return Ok(()),
                // It is another authority, perhaps with the same name.
                Err(TlsError::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature)) => {
                }
                Err(other) => error = other,
            }
        }
        Err(error)
    }

    fn verify_chain(
        &self,
        member: &Certificate,
        chain: &[Certificate],
        trusted: &Trusted,
        now: UnixTime,
    ) -> Result<(), TlsError> {
        let authority = &trusted.certificate;
        if !chain.iter().chain([member]).any(|certificate| certificate.names_issuer(authority)) {
            return Err(CertificateError::UnknownIssuer.into());
        }
        let chain = &chain[..chain.len().min(authority.max_intermediates())];
        if member.suits_rustls() {
            let chain: Vec<_> = chain.iter().map(|certificate| certificate.der.clone()).collect();
            let member = ParsedCertificate::try_from(&member.der)?;
            verify_server_cert_signed_by_trust_anchor(&member, &trusted.store, &chain, now, self.algorithms.all)?;
        } else {
            self.follow_chain(member, chain, authority, now)?;
        }
        check_issuer(authority, now)
    }

    /// Follows a chain in the order in which it was sent, for a certificate that rustls would refuse. Only rustls checks
    /// name constraints, so a chain that has them is refused.
    fn follow_chain(
        &self,
        member: &Certificate,
        chain: &[Certificate],
        authority: &Certificate,
        now: UnixTime,
    ) -> Result<(), TlsError> {
        let mut subject = member;
        for (intermediates, issuer) in chain.iter().enumerate() {
            if subject.is_signed_by(authority, self.algorithms.all) {
                break;
            }
            if !subject.is_signed_by(issuer, self.algorithms.all) || intermediates > issuer.max_intermediates() {
                continue;
            }

            check_issuer(issuer, now)?;
            subject = issuer;
        }
        if !subject.is_signed_by(authority, self.algorithms.all) {
            return Err(CertificateError::UnknownIssuer.into());
        }
        if chain.iter().chain([authority]).any(Certificate::has_name_constraints) {
            return Err(Rejection::NameConstraints.into());
        }
        Ok(())
    }
}

fn check_issuer(issuer: &Certificate, now: UnixTime) -> Result<(), TlsError> {
    issuer.check_dates(now).map_err(|_| Rejection::AuthorityOutOfDate)?;
    if issuer.has_unknown_critical_extension() {
        return Err(Rejection::CriticalExtension.into());
    }
    if issuer.is_authority() && issuer.is_for_servers() { Ok(()) } else { Err(Rejection::NoAuthority.into()) }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, TlsError> {
        let Some(trusted) = &self.trusted else { return Ok(ServerCertVerified::assertion()) };
        let member = Certificate::parse(der)?;
        if !member.names_hosts() {
            return Err(Rejection::NoHost.into());
        }
        if !member.is_for_servers() {
            return Err(Rejection::NotForServers.into());
        }
        member.check_dates(now)?;
        self.verify_trust(&member, chain, trusted, now)?;
        let parsed = ParsedCertificate::try_from(der)?;
        if !member.has_wildcard_for(host) {
            verify_server_name(&parsed, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        match self.trusted {
            Some(_) => verify_tls12_signature(message, certificate, signature, &self.algorithms),
            None => Ok(HandshakeSignatureValid::assertion()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        match self.trusted {
            Some(_) => verify_tls13_signature(message, certificate, signature, &self.algorithms),
            None => Ok(HandshakeSignatureValid::assertion()),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
