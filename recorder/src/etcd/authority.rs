//! A certificate authority for the members of one cluster, so that applications can verify all of them with one file.
//!
//! With `--auto-tls`, etcd signs its certificate itself only if its data folder has none.

use std::io;
use std::net::Ipv4Addr;
use std::path::Path;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, KeyUsagePurpose};

use crate::system::error::{Error, Result};

/// An authority whose key exists only in memory.
#[derive(Debug)]
pub(crate) struct Authority(CertifiedIssuer<'static, KeyPair>);

/// The certificate that a member shows to its clients, and its key, as PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MemberCertificate {
    certificate: String,
    key: String,
}

impl Authority {
    pub(crate) fn generate() -> Result<Self> {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, "Laggard sandbox");
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        KeyPair::generate().and_then(|key| CertifiedIssuer::self_signed(params, key)).map(Self).map_err(failed)
    }

    /// Returns the authority's certificate as PEM.
    pub(crate) fn certificate(&self) -> String {
        self.0.pem()
    }

    /// Issues the certificate of the member at `address`.
    pub(crate) fn issue(&self, name: &str, address: Ipv4Addr) -> Result<MemberCertificate> {
        let mut params =
            CertificateParams::new([address.to_string(), Ipv4Addr::LOCALHOST.to_string()]).map_err(failed)?;
        params.distinguished_name.push(DnType::CommonName, name);
        // Python refuses certificates without it.
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate().map_err(failed)?;
        let certificate = params.signed_by(&key, &self.0).map_err(failed)?;
        Ok(MemberCertificate { certificate: certificate.pem(), key: key.serialize_pem() })
    }
}

impl MemberCertificate {
    /// Writes the files where etcd looks for them.
    pub(super) fn install(&self, data_dir: &Path) -> io::Result<()> {
        use std::os::unix::fs::DirBuilderExt;
        let folder = data_dir.join("fixtures/client");
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
        std::fs::write(folder.join("cert.pem"), &self.certificate)?;
        std::fs::write(folder.join("key.pem"), &self.key)
    }
}

fn failed(error: rcgen::Error) -> Error {
    Error::run(format!("the members' certificates cannot be generated: {error}"))
}
