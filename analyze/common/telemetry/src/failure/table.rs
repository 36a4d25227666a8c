//! The table of signatures and advice. The signatures come from the log calls and errors of etcd, its Raft library,
//! bbolt and Go. In advice, an indented line is a command or a link.
//!
//! `advice` is safe whether or not the failure is real. A `repair` can lose data if it is not. The steps of most repairs
//! depend on how etcd is deployed, so they link to etcd's guide; only [`FREE_QUOTA`] has commands, which a test runs.

use serde::Serialize;
use strum::EnumIter;

macro_rules! failures {
    ($($name:ident { title: $title:literal, signatures: $signatures:expr, advice: $advice:expr, $(repair: [$($repair:expr),*],)? })*) => {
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

            /// Returns what to check or do about it, without a risk to data.
            pub fn advice(self) -> &'static str {
                match self { $(Self::$name => $advice,)* }
            }

            /// Returns the paragraphs about steps that change the cluster, if there are any.
            pub fn repair(self) -> &'static [&'static str] {
                match self { $(Self::$name => &[$($($repair),*)?],)* }
            }

            pub(super) fn signatures(self) -> &'static [&'static str] {
                match self { $(Self::$name => &$signatures,)* }
            }
        }
    };
}

const REPLACE_MEMBER: &str = "\
If a majority has a leader without this member, replace it. k3s, Talos and operators have their own procedures; etcd's is:
  https://etcd.io/docs/v3.6/op-guide/data_corruption/#replace-member
Keep its supervisor from restarting it meanwhile. Move its data folder away instead of deleting it, and its WAL folder too \
if that is separate. Before it starts again, set initial-cluster to all members and initial-cluster-state to existing where \
the member is configured: in its flags, configuration file or manifest. Otherwise it can start a second, empty cluster.";

const RESTORE_CLUSTER: &str = "\
Only if a majority is lost for good, copy all data folders and restore the cluster. Do not restore from the database of a \
member with damaged, missing or inconsistent data: that can succeed and still lose every key. Use the file member/snap/db \
of an undamaged member (with --skip-hash-check), which may lack the last writes, or else a backup, which lacks all later \
ones. First compare the revisions and key counts of these files:
  etcdutl snapshot status -w table FILE
If clients watch keys, as Kubernetes does, restore with --bump-revision and --mark-compacted:
  https://etcd.io/docs/v3.6/op-guide/recovery/#restoring-a-cluster";

const FREE_QUOTA: &str = "\
These commands back up, compact, defragment and disarm the alarm, and stop at the first failure. They discard all old \
revisions, and each member stalls while it is defragmented. Set etcdctl's ETCDCTL_ variables first.
  ! etcdctl alarm list | grep CORRUPT &&
  ETCDCTL_ENDPOINTS=\"${ETCDCTL_ENDPOINTS%%,*}\" etcdctl snapshot save \"backup-$(date +%s).db\" &&
  revision=$(etcdctl endpoint status -w json | jq -e '.[0].Status.header.revision') &&
  etcdctl compact --physical --command-timeout 1h \"$revision\" &&
  etcdctl defrag --cluster --command-timeout 1h &&
  etcdctl alarm disarm
If that revision has already been compacted, run only the last two. If the database stays large, raise \
--quota-backend-bytes. --auto-compaction-retention keeps the history short.";

const CHECK_QUOTA: &str = "\
See whether an alarm is active, and how large the databases are:
  etcdctl alarm list
  etcdctl endpoint status --cluster -w table
etcd's guide explains the quota:
  https://etcd.io/docs/v3.6/op-guide/maintenance/#space-quota";

const READ_ITS_LOG: &str = "Find out why the member exited: systemctl status etcd, kubectl describe pod, dmesg.";

failures! {
    DiskFull {
        title: "a full disk",
        signatures: ["no space left on device", "disk quota exceeded", "not enough space on the disk"],
        advice: "Free up space on the data volume (df -h, df -i) or expand it, then start the member. Do not delete \
             files in member/wal or member/snap.",
    }
    DiskError {
        title: "a failing or read-only disk",
        signatures: ["input/output error", "read-only file system", "structure needs cleaning", "stale NFS file handle"],
        advice: "Look for disk errors in dmesg, and check how the data folder is mounted. Copy the folder before you \
             repair the file system.",
    }
    OutOfMemory {
        title: "insufficient memory",
        signatures: ["out of memory", "Out of memory", "cannot allocate memory", "oom-kill"],
        advice: "Raise the member's memory limit, and look for large reads and many watchers. Before etcd 3.6, a lower \
                 --snapshot-count keeps fewer entries in memory.",
    }
    FileLimit {
        title: "file descriptor exhaustion",
        signatures: ["too many open files", "file descriptors are used", "file descriptor limit is used",
                     "of etcd process is too low"],
        advice: "Raise the limit (LimitNOFILE in systemd, or ulimit -n), and see who holds the connections: ss -tnp.",
    }
    Permissions {
        title: "missing file permissions",
        signatures: ["permission denied", "desired file permission", "error listing data dir", "cannot access data directory"],
        advice: "The log line listed above names the path. The etcd user must own the data folder (mode 700) and be \
             able to read the certificates. With SELinux, check the labels too.",
    }
    DataLocked {
        title: "a locked or slow-to-open data folder",
        signatures: ["flocked by another process", "holds the file lock", "file already locked"],
        advice: "See whether another process uses the data folder: fuser -v DATA_DIR/member/snap/db. If none does, \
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
        advice: "Copy the member's data folder before you change anything. See whether the other members have a \
                 leader:\n  etcdctl endpoint status --cluster -w table",
        repair: [REPLACE_MEMBER, RESTORE_CLUSTER],
    }
    InconsistentData {
        title: "inconsistent data",
        signatures: ["CORRUPT", "corrupt cluster", "hash mismatch", "found different hash", "hashes must match",
                     "found data inconsistency", "checkInitialHashKV failed", "mismatched hashes", "'s hash "],
        advice: "Copy every member's data folder. Then compare the members' hashes at one revision:\n  \
                 etcdctl endpoint hashkv --cluster -w json --rev \"$(etcdctl endpoint status --cluster -w json | \
                 jq '[.[].Status.header.revision] | min')\"\n\
                 Healthy members differ too if their compact_revision differs; in that case, repeat the command.",
        repair: ["Go on only if the same member differs from a majority in two comparisons, and if the majority has your \
                  latest writes. Disarm the alarm after the member is replaced.", REPLACE_MEMBER],
    }
    QuotaReached {
        title: "a database at its quota (NOSPACE)",
        signatures: ["NOSPACE", "database space exceeded", "exceeded backend quota", "etcdserver: no space"],
        advice: CHECK_QUOTA,
        repair: [FREE_QUOTA],
    }
    ClusterIdMismatch {
        title: "a cluster ID mismatch",
        signatures: ["request cluster ID mismatch", "request received was ignored (cluster ID", "cluster ID mismatch"],
        advice: "Compare the cluster_id and the revision of all members:\n  \
                 etcdctl endpoint status -w json --endpoints HOST1:2379,HOST2:2379,HOST3:2379",
        repair: ["Go on only if the majority has your keys: if it was set up anew, the odd member has the only copy. That \
                  member may also have accepted writes that no other has, so copy its data folder.", REPLACE_MEMBER],
    }
    MemberRemoved {
        title: "revoked cluster membership",
        signatures: ["permanently removed from the cluster", "used by this member must be removed"],
        advice: "See who the members are: etcdctl member list. A removed member cannot return with its old data. If it \
                 should be a member, it must join as a new one:\n  \
                 https://etcd.io/docs/v3.6/op-guide/runtime-configuration/#add-a-new-member",
    }
    MembershipMismatch {
        title: "a cluster membership mismatch",
        signatures: ["member count is unequal", "error validating peerURLs", "has already been bootstrapped",
                     "streaming request; ID mismatch", "ignored (ID mismatch", "message to mismatch member",
                     "failed to find local ID", "duplicated name", "previously registered with discovery",
                     "discovery token was already used", "two members with the given name",
                     "not a member of the etcd cluster", "duplicate node name found", "Peer URLs already exists"],
        advice: "Compare --name, --initial-advertise-peer-urls and --initial-cluster with etcdctl member list. If a \
                 host's address has changed, give it the old one again, or see:\n  \
                 https://etcd.io/docs/v3.6/op-guide/runtime-configuration/#update-advertise-peer-urls",
        repair: ["Go on only if the member is listed and has lost its data. A wrong --data-dir or a volume that is not \
                  mounted looks the same.", REPLACE_MEMBER],
    }
    VersionMismatch {
        title: "an incompatible version",
        signatures: ["invalid downgrade", "cannot be downgraded", "version incompatib", "member is not compatible",
                     "incompatible with current running cluster", "illegal v2store content", "Failed to validate schema",
                     "disallowed custom content in v2store"],
        advice: "Start the version that last ran on this data. Upgrade by one minor version at a time:\n  \
                 https://etcd.io/docs/v3.6/upgrades/",
    }
    ListenAddress {
        title: "an unusable listen address",
        signatures: ["address already in use", "bind: cannot assign requested address", "expected IP in URL for binding"],
        advice: "Check that the addresses in --listen-peer-urls and --listen-client-urls belong to the host (ip \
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
        advice: "The log line listed above names the setting. Check the flags, the ETCD_ variables and the \
             configuration file against etcd --help for this version.",
    }
    CertificateExpired {
        title: "an expired or not-yet-valid certificate",
        signatures: ["certificate has expired or is not yet valid", "tls: expired certificate"],
        advice: "Check the hosts' clocks, and the validity dates of the certificate and its CA (with kubeadm: kubeadm \
                 certs check-expiration). Renew the certificate, and restart the member or client that uses it.\n  \
                 openssl x509 -noout -dates -in FILE",
    }
    CertificateName {
        title: "a certificate with the wrong host name or IP address",
        signatures: ["certificate is valid for", "certificate is not valid for any names", "contain any IP SANs",
                     "does not match any of DNSNames", "relies on legacy Common Name", "certificate authentication failed"],
        advice: "Reissue the certificate with every name and IP address that the member uses. To list the current \
             ones:\n  openssl x509 -noout -ext subjectAltName -in FILE",
    }
    CertificateAuthority {
        title: "a certificate from an untrusted CA",
        signatures: ["signed by unknown authority", "unknown certificate authority"],
        advice: "Check the certificate against the other side's --peer-trusted-ca-file, --trusted-ca-file or --cacert:\
                  \n  openssl verify -CAfile CA_FILE FILE",
    }
    TlsSettings {
        title: "mismatched TLS settings",
        signatures: ["does not look like a TLS handshake", "HTTP response to HTTPS client", "oversized record received",
                     "didn't provide a certificate", "tls: certificate required", "incompatible key usage",
                     "no cipher suite supported", "offered only unsupported versions"],
        advice: "Check that both sides use https, that the client sends a certificate, and that members' certificates \
                 allow both serverAuth and clientAuth.",
    }
    CertificateRejected {
        title: "a rejected certificate",
        signatures: ["tls: bad certificate", "tls: unknown certificate", "x509: "],
        advice: "The side that rejected the certificate logs why. Check the certificate's dates, names and authority:\
              \n  openssl x509 -noout -dates -issuer -ext subjectAltName -in FILE",
    }
    Crash {
        title: "a crashed or killed process",
        signatures: ["code=killed, status=9", "code=dumped", "status=1/FAILURE", "status=2/INVALID"],
        advice: READ_ITS_LOG,
    }
    RestartLoop {
        title: "a restart loop",
        signatures: [],
        advice: READ_ITS_LOG,
    }
    NameResolution {
        title: "a DNS lookup failure",
        signatures: ["no such host", "server misbehaving", "failed to resolve", "could not resolve host"],
        advice: "On the host that logged the error, check that the name resolves: getent hosts NAME. In Kubernetes, a \
             pod's name resolves only once the pod is ready, unless its service sets publishNotReadyAddresses.",
    }
    QuorumLost {
        title: "loss of quorum (no leader)",
        signatures: ["etcdserver: no leader", "; no leader", "RAFT NO LEADER"],
        advice: "Start the missing members, or open their peer port: a majority elects a leader automatically. Do not \
                 remove members or delete data meanwhile.",
        repair: [RESTORE_CLUSTER],
    }
    MemberDown {
        title: "a member that is not running",
        signatures: ["connection refused"],
        advice: "Find out why the member is not running or not listening (systemctl status etcd, kubectl describe \
             pod), then start it.",
    }
    MemberUnreachable {
        title: "an unresponsive member",
        signatures: ["no route to host", "network is unreachable", "cannot fetch cluster info from peer urls"],
        advice: "Check that the member's host is up, etcd is running, and no firewall blocks its ports 2379 and 2380: \
                 nc -vz HOST PORT. Also check that `etcdctl member list` has the host's current address.",
    }
    LeaderChanges {
        title: "an unstable leader",
        signatures: [],
        advice: "Check the members' disk sync times and network round trips. --election-timeout should be at least ten \
             times the round-trip time.",
    }
    StuckLearner {
        title: "a learner that is not promoted",
        signatures: ["can only promote a learner member which is in sync", "too many learner members",
                     "rpc not supported for learner", "learner is not ready", "stalled at RaftAppliedIndex"],
        advice: "A learner gets a vote only after it has caught up, and further members cannot join until then. See \
                 whether it is running, whether its Raft index grows, and whether it and the leader can reach each \
                 other's peer URL:\n  etcdctl member list -w table\n  etcdctl endpoint status --cluster -w table",
    }
    ClockDrift {
        title: "clock skew",
        signatures: ["high clock drift", "clock difference against peer"],
        advice: "Check the time synchronization of both hosts: timedatectl, chronyc tracking.",
    }
    QuotaNearlyReached {
        title: "a database close to its quota",
        signatures: [],
        advice: CHECK_QUOTA,
    }
}
