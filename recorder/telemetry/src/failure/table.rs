//! The table of signatures and remedies. The signatures come from the log calls and errors of etcd, its Raft library,
//! bbolt and Go. In a remedy, an indented line is a command.

use serde::Serialize;
use strum::EnumIter;

macro_rules! failures {
    ($($name:ident { title: $title:literal, signatures: $signatures:expr, remedy: $remedy:expr, })*) => {
        /// A failure. Causes come before their effects, for matching and in a diagnosis.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, EnumIter)]
        #[serde(rename_all = "snake_case")]
        pub enum Failure {
            $(#[doc = $title] $name,)*
        }

        impl Failure {
            /// Returns its name in a sentence.
            pub fn title(self) -> &'static str {
                match self { $(Self::$name => $title,)* }
            }

            /// Returns what to do about it.
            pub fn remedy(self) -> &'static str {
                match self { $(Self::$name => $remedy,)* }
            }

            pub(super) fn signatures(self) -> &'static [&'static str] {
                match self { $(Self::$name => &$signatures,)* }
            }
        }
    };
}

const REPLACE_MEMBER: &str = "\
Back up a healthy member. Stop the broken member, rename its data folder, and add the member again:
  etcdctl --endpoints HEALTHY snapshot save backup.db
  mv DATA_DIR DATA_DIR.old
  etcdctl --endpoints HEALTHY member remove ID
  etcdctl --endpoints HEALTHY member add NAME --peer-urls PEER_URL
Start it with the settings that the last command prints. etcdctl member list shows its ID and PEER_URL.
Do not do this if the other members have no leader, or if only this member has the data that you need. In those cases, \
copy all data folders, and restore the latest backup with etcdutl snapshot restore, which loses later writes.";

const FREE_QUOTA: &str = "\
Back up, compact, defragment, and disarm the alarm. Do not compact if clients need old revisions.
  etcdctl snapshot save backup.db
  etcdctl compact --physical \"$(etcdctl endpoint status -w json | jq '.[0].Status.header.revision')\"
  etcdctl defrag --cluster --command-timeout 5m
  etcdctl alarm disarm
Each member stalls while it is defragmented. If the database stays large, \
delete keys or raise --quota-backend-bytes. --auto-compaction-retention keeps the history short.";

const READ_ITS_LOG: &str = "Find out why the member exited: systemctl status etcd, kubectl describe pod, dmesg.";

failures! {
    DiskFull {
        title: "a full disk",
        signatures: ["no space left on device", "disk quota exceeded", "not enough space on the disk"],
        remedy: "Free up space on the data volume (df -h, df -i) or expand it, then start the member. Do not delete \
             files in member/wal or member/snap.",
    }
    DiskError {
        title: "a failing or read-only disk",
        signatures: ["input/output error", "read-only file system", "structure needs cleaning", "stale NFS file handle"],
        remedy: "Look for disk errors in dmesg, and check how the data folder is mounted. Copy the folder before you \
             repair the file system.",
    }
    OutOfMemory {
        title: "insufficient memory",
        signatures: ["out of memory", "Out of memory", "cannot allocate memory", "oom-kill"],
        remedy: "Raise the member's memory limit, and look for large reads and many watchers. A lower --snapshot-count \
                 keeps fewer entries in memory.",
    }
    FileLimit {
        title: "file descriptor exhaustion",
        signatures: ["too many open files", "file descriptors are used", "file descriptor limit is used",
                     "of etcd process is too low"],
        remedy: "Raise the limit (LimitNOFILE in systemd, or ulimit -n), and see who holds the connections: ss -tnp.",
    }
    Permissions {
        title: "missing file permissions",
        signatures: ["permission denied", "desired file permission", "error listing data dir", "cannot access data directory"],
        remedy: "The log line listed above names the path. The etcd user must own the data folder (mode 700) and be \
             able to read the certificates. With SELinux, check the labels too.",
    }
    DataLocked {
        title: "a locked or slow-to-open data folder",
        signatures: ["flocked by another process", "holds the file lock", "file already locked"],
        remedy: "See whether another process uses the data folder: fuser -v DATA_DIR/member/snap/db. If none does, \
                 wait: a large database can take minutes to open.",
    }
    DamagedData {
        title: "damaged or missing data",
        signatures: [
            "crc mismatch", "wal: file not found", "wal: snapshot not found", "wal: snapshot mismatch",
            "wal: max entry size limit exceeded", "wal: slice bounds out of range", "wal: conflicting metadata",
            "cannot be repaired", "failed to repair WAL", "read wal error", "failed to open WAL", "open wal error",
            "snap file is corrupt", "corrupted snapshot file", "snapshot file doesn't exist", "[SNAPSHOT-INDEX]",
            "failed to recover v3 backend", "recovering backend from snapshot error", "of the backend is missing",
            "does not match with snapshot", "failed to get all reachable pages", "Page expected to be",
            "invalid page type", "invalid freelist page", "already freed", "invalid database", "checksum error",
            "file size too small", "failed to find a bucket", "Was the raft log corrupted", "state.commit ",
            "conflict with committed entry", "missing log entry", "unexpected smaller revision",
            "unexpected empty keyIndex", "failed to find revision pair", "range cannot find rev",
            "failed to unmarshal mvccpb", "cannot unmarshal event", "verification of persisted state failed",
            "member/wal: no such file", "member/snap: no such file", "could not repair", "on empty keyIndex",
            "bad wal name",
        ],
        remedy: REPLACE_MEMBER,
    }
    InconsistentData {
        title: "inconsistent data",
        signatures: ["CORRUPT", "corrupt cluster", "hash mismatch", "found different hash", "hashes must match",
                     "found data inconsistency", "checkInitialHashKV failed", "mismatched hashes", "'s hash "],
        remedy: "Back up every member's data folder. Then find the member whose hash differs at the same revision:\n  \
                 etcdctl endpoint hashkv --cluster -w table\nReplace it (etcdctl member remove, empty its data folder, \
                 etcdctl member add), and run etcdctl alarm disarm. Do not do this unless a majority agrees on the hash.",
    }
    QuotaReached {
        title: "a database at its quota (NOSPACE)",
        signatures: ["NOSPACE", "database space exceeded", "exceeded backend quota", "etcdserver: no space"],
        remedy: FREE_QUOTA,
    }
    ClusterIdMismatch {
        title: "a cluster ID mismatch",
        signatures: ["cluster ID mismatch"],
        remedy: REPLACE_MEMBER,
    }
    MemberRemoved {
        title: "revoked cluster membership",
        signatures: ["permanently removed from the cluster", "used by this member must be removed"],
        remedy: "If the member was removed by mistake, rename its data folder. Then run this command, and start the \
             member with the settings that it prints:\n  etcdctl --endpoints HEALTHY member add NAME --peer-urls \
             PEER_URL",
    }
    MembershipMismatch {
        title: "a cluster membership mismatch",
        signatures: ["member count is unequal", "error validating peerURLs", "has already been bootstrapped",
                     "streaming request; ID mismatch", "ignored (ID mismatch", "message to mismatch member",
                     "failed to find local ID", "duplicated name", "previously registered with discovery",
                     "discovery token was already used", "two members with the given name"],
        remedy: "Compare --name, --initial-advertise-peer-urls and --initial-cluster with etcdctl member list. A \
                 member without data must be added as a new member and started with --initial-cluster-state existing.",
    }
    VersionMismatch {
        title: "an incompatible version",
        signatures: ["invalid downgrade", "cannot be downgraded", "version incompatib", "member is not compatible",
                     "incompatible with current running cluster", "illegal v2store content", "Failed to validate schema",
                     "disallowed custom content in v2store"],
        remedy: "Start the version that last ran on this data. Upgrade by one minor version at a time, as etcd's \
                 upgrade guide describes, and downgrade only with etcdctl downgrade.",
    }
    ListenAddress {
        title: "an unusable listen address",
        signatures: ["address already in use", "bind: cannot assign requested address", "expected IP in URL for binding"],
        remedy: "Check that the addresses in --listen-peer-urls and --listen-client-urls belong to the host (ip \
             address), and that no other process uses the ports (ss -ltnp).",
    }
    Configuration {
        title: "a configuration error",
        signatures: [
            "flag provided but not defined", "\" for flag -", "failed to verify flags", "error verifying flags",
            "conflicting environment variable", "couldn't find local name", "but missing from --initial",
            "error setting up initial cluster", "has duplicate url", "forgot to set --initial", "invalid datadir",
            "KeyFile and CertFile", "must be provided for client", "failed to find any PEM data", ".crt: no such file",
            ".pem: no such file", ".key: no such file", "private key does not match", "problem loading JWT options",
            "unsupported platform without", "Refusing to run etcd on unsupported", "could not get certs",
        ],
        remedy: "The log line listed above names the setting. Check the flags, the ETCD_ variables and the \
             configuration file against etcd --help for this version.",
    }
    CertificateExpired {
        title: "an expired or not-yet-valid certificate",
        signatures: ["certificate has expired or is not yet valid", "tls: expired certificate"],
        remedy: "Check the hosts' clocks, and the validity dates of the certificate and its CA. Renew the certificate \
             (with kubeadm: kubeadm certs renew all), and restart the member or client that uses it:\n  openssl x509 \
             -noout -dates -in FILE",
    }
    CertificateName {
        title: "a certificate with the wrong host name or IP address",
        signatures: ["certificate is valid for", "certificate is not valid for any names", "contain any IP SANs",
                     "does not match any of DNSNames", "relies on legacy Common Name", "certificate authentication failed"],
        remedy: "Reissue the certificate with every name and IP address that the member uses. To list the current \
             ones:\n  openssl x509 -noout -ext subjectAltName -in FILE",
    }
    CertificateAuthority {
        title: "a certificate from an untrusted CA",
        signatures: ["signed by unknown authority", "unknown certificate authority"],
        remedy: "Check the certificate against the other side's --peer-trusted-ca-file, --trusted-ca-file or --cacert:\
                  \n  openssl verify -CAfile CA_FILE FILE",
    }
    TlsSettings {
        title: "mismatched TLS settings",
        signatures: ["does not look like a TLS handshake", "HTTP response to HTTPS client", "oversized record received",
                     "didn't provide a certificate", "tls: certificate required", "incompatible key usage",
                     "no cipher suite supported", "offered only unsupported versions"],
        remedy: "Check that both sides use https, that the client sends a certificate, and that members' certificates \
                 allow both serverAuth and clientAuth.",
    }
    CertificateRejected {
        title: "a rejected certificate",
        signatures: ["tls: bad certificate", "tls: unknown certificate", "x509: "],
        remedy: "The side that rejected the certificate logs why. Check the certificate's dates, names and authority:\
              \n  openssl x509 -noout -dates -issuer -ext subjectAltName -in FILE",
    }
    Crash {
        title: "a crashed or killed process",
        signatures: ["code=killed, status=9", "code=dumped", "status=1/FAILURE", "status=2/INVALID"],
        remedy: READ_ITS_LOG,
    }
    RestartLoop {
        title: "a restart loop",
        signatures: [],
        remedy: READ_ITS_LOG,
    }
    NameResolution {
        title: "a DNS lookup failure",
        signatures: ["no such host", "server misbehaving", "failed to resolve", "could not resolve host"],
        remedy: "On the host that logged the error, check that the name resolves: getent hosts NAME. In Kubernetes, a \
             pod's name resolves only once the pod is ready, unless its service sets publishNotReadyAddresses.",
    }
    QuorumLost {
        title: "loss of quorum (no leader)",
        signatures: ["etcdserver: no leader", "; no leader", "RAFT NO LEADER"],
        remedy: "Back up the data folders. Then start the missing members, or open their peer port: a majority elects \
             a leader automatically. If a majority is lost for good, use etcdutl snapshot restore. A restore loses all \
             writes since the backup. Do not restore if those members can be recovered.",
    }
    MemberDown {
        title: "a member that is not running",
        signatures: ["connection refused"],
        remedy: "Find out why the member is not running or not listening (systemctl status etcd, kubectl describe \
             pod), then start it.",
    }
    MemberUnreachable {
        title: "an unresponsive member",
        signatures: ["no route to host", "network is unreachable", "cannot fetch cluster info from peer urls"],
        remedy: "Check that the member's host is up, etcd is running, and no firewall blocks its ports: nc -vz HOST \
             2379 2380.",
    }
    LeaderChanges {
        title: "an unstable leader",
        signatures: [],
        remedy: "Check the members' disk sync times and network round trips. --election-timeout should be at least ten \
             times the round-trip time.",
    }
    ClockDrift {
        title: "clock skew",
        signatures: ["high clock drift", "clock difference against peer"],
        remedy: "Check the time synchronization of both hosts: timedatectl, chronyc tracking.",
    }
    QuotaNearlyReached {
        title: "a database close to its quota",
        signatures: [],
        remedy: FREE_QUOTA,
    }
}
