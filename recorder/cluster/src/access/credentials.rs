//! Certificates and passwords for members that expect TLS or a user.

use std::path::PathBuf;
use std::str::FromStr;

/// How etcdctl's variables may spell true.
const TRUE: [&str; 6] = ["1", "t", "T", "true", "True", "TRUE"];

/// How to reach members that the recorder did not start.
#[derive(Debug, Clone, Default)]
pub struct Credentials {
    /// CA bundle for verifying the members' certificates.
    pub cacert: Option<PathBuf>,
    /// TLS client certificate.
    pub cert: Option<PathBuf>,
    /// TLS client key.
    pub key: Option<PathBuf>,
    /// Whether TLS is used without checking the members' certificates.
    pub insecure_skip_tls_verify: bool,
    /// etcd user, as `NAME` or `NAME:PASSWORD`.
    pub user: Option<Secret>,
    /// The user's password.
    pub password: Option<Secret>,
}

impl Credentials {
    /// Returns the variables of etcdctl that say the same.
    pub fn variables(self) -> Vec<(&'static str, String)> {
        let Self { cacert, cert, key, insecure_skip_tls_verify, user, password } = self;
        let files = [("ETCDCTL_CACERT", cacert), ("ETCDCTL_CERT", cert), ("ETCDCTL_KEY", key)];
        let files = files.into_iter().filter_map(|(name, file)| Some((name, file?.display().to_string())));
        let secrets = [("ETCDCTL_USER", user), ("ETCDCTL_PASSWORD", password)];
        let secrets = secrets.into_iter().filter_map(|(name, secret)| Some((name, secret?.0)));
        let skips = insecure_skip_tls_verify.then(|| ("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "true".to_owned()));
        files.chain(secrets).chain(skips).collect()
    }

    /// Returns the options with `NAME:PASSWORD` split into the user and the password.
    pub fn with_separate_password(self) -> Self {
        match self.user.as_ref().and_then(|user| user.0.split_once(':')).filter(|_| self.password.is_none()) {
            Some((user, password)) => {
                Self { user: Some(Secret(user.into())), password: Some(Secret(password.into())), ..self }
            }
            None => self,
        }
    }

    /// Whether a user, a password or a client certificate is given.
    pub fn has_identity(&self) -> bool {
        self.user.is_some() || self.password.is_some() || self.cert.is_some()
    }

    /// Returns only the settings that verify the members.
    pub fn without_identity(&self) -> Self {
        Self { cacert: self.cacert.clone(), insecure_skip_tls_verify: self.insecure_skip_tls_verify, ..Self::default() }
    }

    /// Whether any setting for TLS is given, which then applies to endpoints without a scheme.
    pub(crate) fn uses_tls(&self) -> bool {
        self.insecure_skip_tls_verify || self.cacert.is_some() || self.cert.is_some() || self.key.is_some()
    }

    /// Completes the options from variables that are named as etcdctl's, with this prefix.
    pub fn with_variables(self, prefix: &str) -> Self {
        let [cacert, cert, key, insecure, user, password] =
            ["CACERT", "CERT", "KEY", "INSECURE_SKIP_TLS_VERIFY", "USER", "PASSWORD"]
                .map(|name| std::env::var(format!("{prefix}_{name}")).ok().filter(|value| !value.is_empty()));
        Self {
            cacert: self.cacert.or(cacert.map(PathBuf::from)),
            cert: self.cert.or(cert.map(PathBuf::from)),
            key: self.key.or(key.map(PathBuf::from)),
            insecure_skip_tls_verify: self.insecure_skip_tls_verify
                || insecure.is_some_and(|value| TRUE.contains(&value.as_str())),
            user: self.user.or(user.map(Secret)),
            password: self.password.or(password.map(Secret)),
        }
    }
}

/// Returns the arguments of this process, without passwords.
pub fn arguments() -> Vec<String> {
    let mut words: Vec<String> = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    for at in 0..words.len() {
        let (option, value_at) = match words[at].split_once('=') {
            Some((option, _)) => (option.to_owned(), at),
            None => (words[at].clone(), at + 1),
        };
        let Some(value) = words.get_mut(value_at) else { break };
        match option.as_str() {
            "--password" if value_at == at => *value = "--password=***".into(),
            "--password" => *value = "***".into(),
            "--user" => *value = value.split(':').next().unwrap_or_default().to_owned(),
            _ => {}
        }
    }
    words
}

/// Text that is never printed.
#[derive(Clone)]
pub struct Secret(pub String);

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("***")
    }
}

impl FromStr for Secret {
    type Err = !;

    fn from_str(text: &str) -> Result<Self, !> {
        Ok(Self(text.to_owned()))
    }
}
