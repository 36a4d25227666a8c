//! Reads the fields of an X.509 certificate that rustls keeps to itself.

use tokio_rustls::rustls::CertificateError;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, SignatureVerificationAlgorithm, UnixTime};
use x509_cert::certificate::{CertificateInner, Raw, Version};
use x509_cert::der::oid::AssociatedOid;
use x509_cert::der::oid::db::rfc5280::{self, ANY_EXTENDED_KEY_USAGE, ID_KP_SERVER_AUTH};
use x509_cert::der::{self, Decode, Encode, EncodeValue};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{BasicConstraints, ExtendedKeyUsage, KeyUsage, NameConstraints, SubjectAltName};

/// The extensions that Go lets be critical.
const KNOWN_EXTENSIONS: [der::oid::ObjectIdentifier; 10] = [
    BasicConstraints::OID,
    ExtendedKeyUsage::OID,
    KeyUsage::OID,
    NameConstraints::OID,
    SubjectAltName::OID,
    rfc5280::ID_CE_CERTIFICATE_POLICIES,
    rfc5280::ID_CE_CRL_DISTRIBUTION_POINTS,
    rfc5280::ID_CE_INHIBIT_ANY_POLICY,
    rfc5280::ID_CE_POLICY_CONSTRAINTS,
    rfc5280::ID_CE_POLICY_MAPPINGS,
];

/// A parsed certificate of any version.
#[derive(Debug)]
pub(super) struct Certificate {
    pub(super) der: CertificateDer<'static>,
    fields: CertificateInner<Raw>,
    constraints: Option<BasicConstraints>,
    key_usage: Option<KeyUsage>,
    purposes: Option<ExtendedKeyUsage>,
}

impl Certificate {
    pub(super) fn parse(der: &CertificateDer<'_>) -> Result<Self, CertificateError> {
        Self::decode(der).map_err(|_| CertificateError::BadEncoding)
    }

    fn decode(der: &CertificateDer<'_>) -> der::Result<Self> {
        let fields = CertificateInner::<Raw>::from_der(der)?;
        let signed = fields.tbs_certificate();
        Ok(Self {
            der: der.clone().into_owned(),
            constraints: signed.get_extension()?.map(|(_, value)| value),
            key_usage: signed.get_extension()?.map(|(_, value)| value),
            purposes: signed.get_extension()?.map(|(_, value)| value),
            fields,
        })
    }

    pub(super) fn check_dates(&self, now: UnixTime) -> Result<(), CertificateError> {
        let validity = self.fields.tbs_certificate().validity();
        if now.as_secs() < validity.not_before.to_unix_duration().as_secs() {
            return Err(CertificateError::NotValidYet);
        }
        if now.as_secs() > validity.not_after.to_unix_duration().as_secs() {
            return Err(CertificateError::Expired);
        }
        Ok(())
    }

    /// Whether it may sign other certificates. Those before version 3 have no means to say so.
    pub(super) fn is_authority(&self) -> bool {
        let is_ca = self.says_ca() || self.fields.tbs_certificate().version() != Version::V3;
        is_ca && self.key_usage.is_none_or(|usage| usage.key_cert_sign())
    }

    fn says_ca(&self) -> bool {
        self.constraints.as_ref().is_some_and(|constraints| constraints.ca)
    }

    /// Returns how many authorities may stand between this one and a member's certificate.
    pub(super) fn max_intermediates(&self) -> usize {
        let limit = self.constraints.as_ref().and_then(|constraints| constraints.path_len_constraint);
        limit.map_or(usize::MAX, usize::from)
    }

    pub(super) fn is_for_servers(&self) -> bool {
        self.has_purpose(ID_KP_SERVER_AUTH) || self.has_purpose(ANY_EXTENDED_KEY_USAGE)
    }

    /// Whether rustls accepts this kind of certificate from a server.
    pub(super) fn suits_rustls(&self) -> bool {
        !self.says_ca() && self.has_purpose(ID_KP_SERVER_AUTH)
    }

    /// A certificate that lists no purposes has all.
    fn has_purpose(&self, purpose: der::oid::ObjectIdentifier) -> bool {
        self.purposes.as_ref().is_none_or(|purposes| purposes.0.contains(&purpose))
    }

    pub(super) fn names_hosts(&self) -> bool {
        self.has_extension::<SubjectAltName>()
    }

    /// Whether a name such as `*.etcd` matches the host. Unlike Go, rustls demands two labels after a wildcard.
    pub(super) fn has_wildcard_for(&self, host: &ServerName<'_>) -> bool {
        let ServerName::DnsName(host) = host else { return false };
        let Some((_, domain)) = host.as_ref().trim_end_matches('.').split_once('.') else { return false };
        let Ok(Some((_, SubjectAltName(names)))) = self.fields.tbs_certificate().get_extension() else { return false };
        let wildcard = format!("*.{domain}");
        names
            .iter()
            .any(|name| matches!(name, GeneralName::DnsName(name) if name.as_str().eq_ignore_ascii_case(&wildcard)))
    }

    pub(super) fn has_unknown_critical_extension(&self) -> bool {
        let mut extensions = self.fields.tbs_certificate().extensions().into_iter().flatten();
        extensions.any(|extension| extension.critical && !KNOWN_EXTENSIONS.contains(&extension.extn_id))
    }

    pub(super) fn has_name_constraints(&self) -> bool {
        self.has_extension::<NameConstraints>()
    }

    fn has_extension<T: AssociatedOid>(&self) -> bool {
        self.fields.tbs_certificate().extensions().into_iter().flatten().any(|extension| extension.extn_id == T::OID)
    }

    pub(super) fn names_issuer(&self, issuer: &Self) -> bool {
        self.fields.tbs_certificate().issuer() == issuer.fields.tbs_certificate().subject()
    }

    pub(super) fn is_signed_by(&self, issuer: &Self, algorithms: &[&dyn SignatureVerificationAlgorithm]) -> bool {
        let key = issuer.fields.tbs_certificate().subject_public_key_info();
        let (Ok(message), Ok(key_algorithm), Ok(signature_algorithm)) = (
            self.fields.tbs_certificate().to_der(),
            contents(&key.algorithm),
            contents(self.fields.signature_algorithm()),
        ) else {
            return false;
        };
        let signature = self.fields.signature().raw_bytes();
        self.names_issuer(issuer)
            && algorithms.iter().any(|algorithm| {
                *algorithm.public_key_alg_id() == key_algorithm
                    && *algorithm.signature_alg_id() == signature_algorithm
                    && algorithm.verify_signature(key.subject_public_key.raw_bytes(), &message, signature).is_ok()
            })
    }

    /// Whether it certifies this public key, which is a `SubjectPublicKeyInfo`.
    pub(super) fn has_public_key(&self, key: &[u8]) -> bool {
        self.fields.tbs_certificate().subject_public_key_info().to_der().is_ok_and(|own| own == key)
    }
}

/// Encodes a value without its tag and length, as rustls identifies algorithms.
fn contents(value: &impl EncodeValue) -> der::Result<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(value.value_len()?)?];
    value.encode_value(&mut der::SliceWriter::new(&mut bytes))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use tokio_rustls::rustls::pki_types::pem::PemObject;

    use super::*;

    /// From `openssl req -x509 -newkey ed25519 -subj /CN=m -addext subjectAltName=DNS:*.etcd`.
    const WILDCARD: &str = "\
-----BEGIN CERTIFICATE-----
MIIBPzCB8qADAgECAhQ1R6oEsei8eWB+EWozEnKSS6TpTTAFBgMrZXAwDDEKMAgG
A1UEAwwBbTAeFw0yNzAxMDExNjE1MDJaFw0yNzAxMzExNjE1MDJaMAwxCjAIBgNV
BAMMAW0wKjAFBgMrZXADIQDwDBLTaC6Qc2+Qt8VJxWjdR/tl/NiRruRtAozbdBag
laNmMGQwHQYDVR0OBBYEFGbwMKEk6GLUt/JfzE0Nbkj/DwWIMB8GA1UdIwQYMBaA
FGbwMKEk6GLUt/JfzE0Nbkj/DwWIMA8GA1UdEwEB/wQFMAMBAf8wEQYDVR0RBAow
CIIGKi5ldGNkMAUGAytlcANBAHSL4YmSGxSek0pRoqGEk5mL/APzeVMAofoPGRUR
6oBIHrZ1AG1oxLm8y+Kargw1cc8TG3z9Wl4wF9/EMz3V0QI=
-----END CERTIFICATE-----";

    #[test]
    fn short_wildcard_matches_exactly_one_label() {
        let certificate = Certificate::parse(&CertificateDer::from_pem_slice(WILDCARD.as_bytes()).unwrap()).unwrap();
        let hosts = ["etcd-0.etcd", "A.ETCD", "etcd", "a.b.etcd", "a.etcd.example", "127.0.0.1"];
        assert_eq!(
            hosts.map(|host| certificate.has_wildcard_for(&host.try_into().unwrap())),
            [true, true, false, false, false, false]
        );
    }
}
