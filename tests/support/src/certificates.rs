//! Makes certificates for members and clients, with OpenSSL's program.

use std::path::PathBuf;
use std::process::Command;

use crate::run;

/// Key of the kind that most tools make.
const KEY: &str = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes";
/// What members on the loopback are called.
pub const HERE: &str = "IP:127.0.0.1,DNS:localhost";

/// A folder with an authority, `ca.pem`, and what it has signed.
#[derive(Debug)]
pub struct Certificates(tempfile::TempDir);

impl Certificates {
    /// Makes the authority, and `member` for the loopback.
    ///
    /// # Panics
    /// When OpenSSL cannot.
    pub fn create() -> Self {
        let folder = tempfile::Builder::new().prefix("laggard-").tempdir().expect("a temporary folder can be made");
        let made = Self(folder);
        made.authority("ca");
        made.sign("member", HERE, 1);
        made
    }

    /// Makes another authority.
    ///
    /// # Panics
    /// When OpenSSL cannot.
    pub fn authority(&self, name: &str) {
        self.openssl(&format!("req -x509 {KEY} -subj /CN={name} -days 9 -keyout {name}.key -out {name}.pem"));
    }

    /// Makes `NAME.pem` and `NAME.key` for some hosts, valid for some days from now.
    ///
    /// # Panics
    /// When OpenSSL cannot.
    pub fn sign(&self, name: &str, hosts: &str, days: i32) {
        std::fs::write(self.file("hosts"), format!("subjectAltName={hosts}")).expect("a file can be written");
        self.openssl(&format!("req {KEY} -subj /CN={name} -keyout {name}.key -out {name}.csr"));
        self.openssl(&format!(
            "x509 -req -in {name}.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days {days} -extfile hosts -out {name}.pem"
        ));
    }

    /// Returns the path of a file.
    pub fn file(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs OpenSSL in the folder.
    ///
    /// # Panics
    /// When it fails.
    pub fn openssl(&self, arguments: &str) {
        run(Command::new("openssl").current_dir(self.0.path()).args(arguments.split_whitespace())).expect_code(0);
    }
}
