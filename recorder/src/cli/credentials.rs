//! The options of etcdctl for members that expect TLS or a user.

use std::io::{self, IsTerminal};
use std::path::PathBuf;

use clap::Args;
use recorder_cluster::access::credentials::{Credentials, Secret};
use recorder_system::error::{Error, Result};
use run_folder::sweep::Options;

use crate::ui::terminal;

const SKIP_VERIFY: &str = "insecure-skip-tls-verify";

/// How to reach members that the recorder did not start.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "TLS and authentication")]
pub struct CredentialOptions {
    /// CA bundle for verifying the members' certificates
    ///
    /// [default: $ETCDCTL_CACERT, or the system's trusted CAs]
    #[arg(long, value_name = "FILE", global = true)]
    cacert: Option<PathBuf>,
    /// TLS client certificate [default: $ETCDCTL_CERT]
    #[arg(long, value_name = "FILE", global = true)]
    cert: Option<PathBuf>,
    /// TLS client key [default: $ETCDCTL_KEY]
    #[arg(long, value_name = "FILE", global = true)]
    key: Option<PathBuf>,
    /// Use TLS without checking the members' certificates
    #[arg(long, global = true)]
    insecure_skip_tls_verify: bool,
    /// etcd user; prompts for the password [default: $ETCDCTL_USER]
    #[arg(long, value_name = "NAME[:PASSWORD]", global = true)]
    user: Option<Secret>,
    /// Password for --user; visible to other users in the process list [default: $ETCDCTL_PASSWORD]
    #[arg(long, value_name = "PASSWORD", global = true, allow_hyphen_values = true)]
    password: Option<Secret>,
}

impl CredentialOptions {
    /// The options that a sweep stores.
    pub(crate) const STORED: [&str; 5] = ["cacert", "cert", "key", SKIP_VERIFY, "user"];

    /// Takes what neither an option nor a variable sets from the sweep that is resumed.
    pub(crate) fn inherit(&mut self, earlier: &Options) {
        let variables = Credentials::default().with_variables("ETCDCTL");
        let paths = [
            ("cacert", &mut self.cacert, variables.cacert),
            ("cert", &mut self.cert, variables.cert),
            ("key", &mut self.key, variables.key),
        ];
        for (name, path, variable) in paths {
            *path = path.take().or(variable).or_else(|| earlier.get(name).last().map(PathBuf::from));
        }
        self.insecure_skip_tls_verify |= earlier.contains(SKIP_VERIFY);
        if self.user.is_none() && variables.user.is_none() {
            self.user = earlier.get("user").last().cloned().map(Secret);
        }
    }

    /// Adds the options that a sweep stores of its credentials, which are all but the password.
    pub(crate) fn store(credentials: &Credentials, options: &mut Options) {
        for (name, path) in [("cacert", &credentials.cacert), ("cert", &credentials.cert), ("key", &credentials.key)] {
            path.iter().for_each(|path| options.set(name, &path.display()));
        }
        if credentials.insecure_skip_tls_verify {
            options.0.insert(SKIP_VERIFY.to_owned(), Vec::new());
        }
        if let Some(user) = &credentials.user {
            options.set("user", user.0.split(':').next().unwrap_or_default());
        }
    }

    /// Completes the options from the variables that begin with `prefix`, and prompts for a missing password.
    pub fn resolve(self, prefix: &str) -> Result<Credentials> {
        let Self { cacert, cert, key, insecure_skip_tls_verify, user, password } = self;
        let user_without_password = user.clone().filter(|user| !user.0.contains(':'));
        if password.is_some() || (user.is_some() && user_without_password.is_none()) {
            terminal::line(format_args!(
                "warning: other users of this machine can see the password in the process list; omit it to be prompted, \
                 or set {prefix}_PASSWORD",
            ));
        }
        let mut credentials =
            Credentials { cacert, cert, key, insecure_skip_tls_verify, user, password }.with_variables(prefix);
        if let (Some(user), None) = (user_without_password, &credentials.password) {
            credentials.password = Some(prompt_for_password(&user.0).ok_or_else(|| {
                Error::usage("--user: cannot prompt for the password without a terminal")
                    .hint(format!("set {prefix}_PASSWORD"))
            })?);
        }
        Ok(credentials)
    }
}

fn prompt_for_password(user: &str) -> Option<Secret> {
    if !io::stdin().is_terminal() {
        return None;
    }
    rpassword::prompt_password(format!("Password for {user}: ")).ok().map(Secret)
}
