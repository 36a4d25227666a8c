//! Options for the etcd of a cluster that is made.

use std::path::PathBuf;

use clap::Args;

/// The etcd of a cluster that is made.
#[derive(Debug, Clone, Default, Args)]
pub struct EtcdOptions {
    /// The etcd to run: a program, or a version that is installed here (3.7); etcd1:3.6 for one member [default: $ETCD, else etcd
    /// on PATH]
    #[arg(id = "etcd", long = "etcd", value_name = "PROGRAM", help_heading = "Cluster")]
    pub program: Option<PathBuf>,
    /// Exactly this version of etcd, or an error [default: $ETCD_VERSION, else any]
    #[arg(id = "etcd_version", long = "etcd-version", value_name = "VERSION", help_heading = "Cluster")]
    pub version: Option<String>,
    /// A flag of etcd, as in election-timeout=5s, --election-timeout=5000 or ETCD_ELECTION_TIMEOUT=5000; etcd1:NAME=VALUE
    /// for one member; repeat it for several
    #[arg(
        id = "etcd_flag",
        long = "etcd-flag",
        value_name = "NAME=VALUE",
        allow_hyphen_values = true,
        help_heading = "Cluster"
    )]
    pub flags: Vec<String>,
    /// Encrypt all connections, with certificates that are generated for the cluster; short for --etcd-flag auto-tls=true --etcd-flag peer-auto-tls=true
    #[arg(long = "tls", help_heading = "Cluster")]
    pub is_tls: bool,
    /// Ask clients for a user, which is root with the password laggard; short for --etcd-flag auth-token=simple
    #[arg(long = "users", help_heading = "Cluster")]
    pub has_users: bool,
    /// Image of the members' containers, when some have to be made [default: $ETCD_IMAGE, else the public one, else that of
    /// `make images`]
    #[arg(long, value_name = "IMAGE", help_heading = "Cluster")]
    pub image: Option<String>,
}

impl EtcdOptions {
    /// Returns the names of the options that were typed, without `--etcd-version`, which also fits a cluster that runs.
    pub fn typed(&self) -> impl Iterator<Item = &'static str> {
        let typed = [
            ("--etcd", self.program.is_some()),
            ("--etcd-flag", !self.flags.is_empty()),
            ("--tls", self.is_tls),
            ("--users", self.has_users),
            ("--image", self.image.is_some()),
        ];
        typed.into_iter().filter(|(_, is_typed)| *is_typed).map(|(option, _)| option)
    }

    /// Returns the options with `$ETCD` and `$ETCD_VERSION` where nothing was typed.
    pub fn with_environment(self) -> Self {
        let of = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
        Self {
            program: self.program.or_else(|| of("ETCD").map(PathBuf::from)),
            version: self.version.or_else(|| Some(of("ETCD_VERSION")?.to_string_lossy().into_owned())),
            ..self
        }
    }
}
