//! A certificate authority for the members of one cluster, so that applications can verify all of them with one file.
//!
//! With `--auto-tls`, etcd signs its certificate itself only if its data folder has none.

use std::io;
use std::net::Ipv4Addr;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, KeyUsagePurpose};
use recorder_system::error::{Error, Result};

const CERTIFICATE_FILE: &str = "ca.pem";

/// An authority whose key exists only in memory.
#[derive(Debug)]
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

/// The certificate that a member shows to its clients, and its key, as PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MemberCertificate {
    certificate: String,
    key: String,
}

impl Authority {
    /// Generates an authority, and writes its certificate into the cluster's data folder.
    pub(crate) fn generate(data: &Path) -> Result<Self> {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, "Laggard sandbox");
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let issuer = KeyPair::generate().and_then(|key| CertifiedIssuer::self_signed(params, key)).map_err(failed)?;
        let path = data.join(CERTIFICATE_FILE);
        std::fs::write(&path, issuer.pem()).map_err(run_folder::Error::io(&path, "cannot be written"))?;
        Ok(Self(issuer))
    }

    /// Returns the file with the authority's certificate, if the cluster with this data folder has one.
    pub fn certificate_file(data: &Path) -> Option<PathBuf> {
        data.join(CERTIFICATE_FILE).canonicalize().ok()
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
        let folder = data_dir.join("fixtures/client");
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
        std::fs::write(folder.join("cert.pem"), &self.certificate)?;
        std::fs::write(folder.join("key.pem"), &self.key)
    }
}

fn failed(error: rcgen::Error) -> Error {
    Error::run(format!("cannot generate the members' certificates: {error}"))
}
