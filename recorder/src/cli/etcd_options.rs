//! Options for the etcd of a cluster that is made.

use std::path::PathBuf;

use clap::Args;

/// The etcd of a cluster that is made.
#[derive(Debug, Clone, Default, Args)]
pub struct EtcdOptions {
    /// Path of an etcd binary, or an installed version such as 3.7
    ///
    /// Use etcd1:3.6 to set it for one member. For new containers, a full version such as 3.7.5 chooses the image.
    /// [default: $ETCD, or etcd on PATH]
    #[arg(id = "etcd", long = "etcd", value_name = "PROGRAM", help_heading = "Cluster")]
    pub program: Option<PathBuf>,
    /// Fail unless etcd has exactly this version [default: $ETCD_VERSION, or any version]
    #[arg(id = "etcd_version", long = "etcd-version", value_name = "VERSION", help_heading = "Cluster")]
    pub version: Option<String>,
    /// etcd flag, such as election-timeout=5s; may be repeated
    ///
    /// Also accepts --election-timeout=5000 and ETCD_ELECTION_TIMEOUT=5000. Use etcd1:NAME=VALUE to set it for one
    /// member.
    #[arg(
        id = "etcd_flag",
        long = "etcd-flag",
        value_name = "NAME=VALUE",
        allow_hyphen_values = true,
        help_heading = "Cluster"
    )]
    pub flags: Vec<String>,
    /// Encrypt all connections with generated certificates; short for --etcd-flag auto-tls=true --etcd-flag
    /// peer-auto-tls=true
    #[arg(long = "tls", help_heading = "Cluster")]
    pub is_tls: bool,
    /// Enable authentication, with user root and password laggard; short for --etcd-flag auth-token=simple
    #[arg(long = "users", help_heading = "Cluster")]
    pub has_users: bool,
    /// Image for new etcd containers [default: $ETCD_IMAGE, or the public image of $ETCD_VERSION or of a current etcd]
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
