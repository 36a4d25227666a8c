//! Decides what a warning or an error means: a known failure, something harmless, or something unrecognized.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{IpAddr, SocketAddr};

use super::event::{Event, EventKind, find_peer};
use super::record::{Level, Record};
use super::{between, word_after};
use crate::failure::{Failure, Signature};
use crate::time::{Timestamp, parse_duration};

/// Messages that contain a signature and are no failure.
const LOOKALIKES: [&str; 8] = [
    "connect: permission denied",
    "alarm disarmed",
    "auth: permission denied",
    "etcdserver: permission denied",
    "failed to detect default host",
    "check file permission",
    "addrConn.",
    "failed to notify systemd",
];

/// Advice, the noise of a start or a shutdown, mistakes of clients, and lines that accompany a recognized one.
#[rustfmt::skip]
const HARMLESS: &[&str] = &[
    "not cryptographically signed", "recommended", "eprecated", "unrecognized environment variable", "using default",
    "are present; ignoring", "files are presented", "is enabled; ignoring", "auto TLS since certs given",
    "found invalid file", "ignored file", "non-snap file", "skipped unexpected non snapshot", "Type=notify",
    "quota exceeds the maximum", "higher-versioned member", "has a higher version", "is not up-to-date",
    "missing term information", "missing confstate information", "Failed to detect storage schema",
    "consistent index was never saved", "ETCD_UNSUPPORTED_ARCH is set", "grpc service status changed",
    "use of closed network connection", "erver closed", "server has stopped", "because server is stop",
    "closed TCP streaming", "closed an existing TCP", "closed the TCP", "closing peer listener", "closing client listener",
    "context canceled", "transport is closing", "client disconnected", "; CANCEL", "waiting for it to exit",
    "required revision has been compacted", "lease not found", "already removed", "it was removed",
    "from removed member", "member isn't a leader", "server is likely overloaded",
    "request stats", "cannot get FDUsage on", "consistent index never saved", "found orphaned .snap.db",
];

/// Errors of a client that say that etcd was in trouble, and not why.
const CLIENT_ERRORS: &[&str] = &[
    "etcdserver: request timed out",
    "etcdserver: leader changed",
    "etcdserver: too many requests",
    "etcdserver: unhealthy cluster",
    "not enough started members",
    "etcd cluster is not healthy",
    "etcd is waiting to join the cluster",
    "connection refused",
    "context deadline exceeded",
];

/// Whose problem a line reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject {
    /// The program that wrote the line.
    Writer,
    /// The member with this id.
    Member(u64),
    /// Whoever connected from this address.
    Caller(IpAddr),
    /// The other end of a connection, which the line does not name.
    Unknown,
}

/// What a line reports. It holds no text of the line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ProblemKind {
    /// A failure of the table.
    Known(Signature, Subject),
    /// A failed request, in these words.
    RequestFailed(&'static str),
    /// A message without a rule, with a hash that is the same for its repetitions.
    Unrecognized(u64),
}

/// A line that needs an explanation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Problem {
    /// What it reports.
    pub kind: ProblemKind,
    /// Its level.
    pub level: Level,
    /// When a certificate expired, or how much two clocks differ.
    pub value_ns: Option<i64>,
    /// The address of a member in the member list, and the different one that its host has.
    pub addresses: Option<[IpAddr; 2]>,
}

impl Problem {
    /// Returns a problem of level error.
    pub fn new(kind: ProblemKind) -> Self {
        Self { kind, level: Level::Error, value_ns: None, addresses: None }
    }

    /// Returns the failure, if it is a known one.
    pub fn failure(&self) -> Option<Failure> {
        if let ProblemKind::Known(signature, _) = self.kind { Some(signature.failure) } else { None }
    }

    pub(super) fn recognize(record: &Record<'_>, event: Option<&Event>) -> Option<Self> {
        let is_rejection = record.message.starts_with("rejected connection");
        // etcd logs a few failures at level info.
        let is_routine = record.level == Level::Info && !is_rejection && !is_failure_at_info(record.message);
        if is_routine || event.is_some_and(|event| !has_error_text(event.kind)) {
            return None;
        }
        let fields = &record.fields;
        let texts = [without_request(fields.msg.unwrap_or(record.message)), fields.error.unwrap_or_default()];
        let is_fatal = record.level == Level::Fatal;
        if !is_fatal && contains_any(&texts, &LOOKALIKES) {
            return None;
        }
        if let Some(signature) = Signature::find(&texts) {
            let kind = ProblemKind::Known(signature, subject(record, signature.failure, &texts));
            // etcd exits after this warning.
            let level = if record.message == "failed to verify flags" { Level::Fatal } else { record.level };
            return Some(Self { level, value_ns: value_ns(record, &texts), ..Self::new(kind) });
        }
        // Health checks connect without a handshake.
        let is_probe = is_rejection && contains_any(&texts, &["EOF", "connection reset by peer"]);
        let is_known = event.is_some() || is_probe || contains_any(&texts, HARMLESS);
        let kind = ProblemKind::Unrecognized(hash_words(record.message));
        let level = if is_rejection { Level::Warning } else { record.level };
        (is_fatal || !is_known && level >= Level::Warning).then_some(Self { level, ..Self::new(kind) })
    }

    /// Recognizes an error that a client got from etcd.
    pub fn from_client_error(text: &str) -> Option<Self> {
        // kubeadm's health checks have this in their URL.
        let signature = Signature::find(&[&text.replace("exclude=NOSPACE", "")]).filter(|signature| {
            signature.failure.is_tls()
                || matches!(
                    signature.failure,
                    Failure::QuotaReached
                        | Failure::InconsistentData
                        | Failure::QuorumLost
                        | Failure::MembershipMismatch
                        | Failure::StuckLearner
                )
        });
        let known = signature.map(|signature| ProblemKind::Known(signature, Subject::Unknown));
        let failed = CLIENT_ERRORS.iter().copied().find(|error| text.contains(error)).map(ProblemKind::RequestFailed);
        Some(Self { value_ns: expiry_ns(text), addresses: changed_address(text), ..Self::new(known.or(failed)?) })
    }
}

/// Parses k3s's `Found [NAME=URL ...], expect: NAME=ADDRESS`.
fn changed_address(text: &str) -> Option<[IpAddr; 2]> {
    let (listed, expected) = text.split_once("Found [")?.1.split_once("], expect: ")?;
    let (name, current) = expected.split([' ', '"']).next()?.split_once('=')?;
    let listed = listed.split(' ').find_map(|member| member.strip_prefix(name)?.strip_prefix('='))?;
    let [listed, current] = [listed, current].map(|url| {
        let address = url.rsplit('/').next()?;
        address.parse().or_else(|_| address.parse::<SocketAddr>().map(|socket| socket.ip())).ok()
    });
    Some([listed?, current?]).filter(|[listed, current]| listed != current)
}

fn is_failure_at_info(message: &str) -> bool {
    ["db file is flocked", "http: Accept error", "http: TLS handshake"].iter().any(|start| message.starts_with(start))
}

fn has_error_text(kind: EventKind) -> bool {
    use EventKind::{ClockDrift, PeerError, PeerLost, PeerSilent, PeerUnhealthy, RequestFailed, Snapshot};
    matches!(kind, ClockDrift | PeerError | PeerLost | PeerSilent | PeerUnhealthy | RequestFailed | Snapshot)
}

fn contains_any(texts: &[&str], parts: &[&str]) -> bool {
    parts.iter().any(|part| texts.iter().any(|text| text.contains(part)))
}

/// Returns only the error of a message that quotes a request, since a key can contain any words.
fn without_request(message: &str) -> &str {
    if message.contains("request \"") { message.rsplit_once("err is ").map_or("", |(_, error)| error) } else { message }
}

fn subject(record: &Record<'_>, failure: Failure, texts: &[&str]) -> Subject {
    use Failure::{ClockDrift, ClusterIdMismatch, InconsistentData, MemberDown, MemberUnreachable, NameResolution};
    let is_remote = matches!(failure, ClockDrift | ClusterIdMismatch | MemberDown | MemberUnreachable | NameResolution)
        || failure.is_tls() && !contains_any(texts, &["remote error"]);
    // Any member can notice different hashes, and 3.4's `(got ID want ID)` has the ids of clusters.
    if failure == InconsistentData || is_remote && record.message.contains("(got ") {
        return Subject::Unknown;
    }
    if !is_remote {
        return Subject::Writer;
    }
    let caller = record.fields.remote.or(between(record.message, "connection from \"", '"'));
    match caller.and_then(|caller| caller.parse::<SocketAddr>().ok()) {
        Some(caller) => Subject::Caller(caller.ip()),
        None => find_peer(record.message, &record.fields).map_or(Subject::Unknown, Subject::Member),
    }
}

fn value_ns(record: &Record<'_>, texts: &[&str]) -> Option<i64> {
    let drift_ns = record.fields.drift.or(word_after(record.message, "too high [")).and_then(parse_duration);
    // A slow probe looks like a difference of clocks.
    let round_trip_ns = record.fields.round_trip.and_then(parse_duration).unwrap_or(0);
    drift_ns.filter(|drift_ns| *drift_ns > 10 * round_trip_ns).or_else(|| texts.iter().copied().find_map(expiry_ns))
}

fn expiry_ns(text: &str) -> Option<i64> {
    Some(Timestamp::parse_prefix(text.split_once(" is after ")?.1)?.0.unix_ns)
}

/// Hashes the first plain words of a message. Ids, numbers and quoted text differ between repetitions.
fn hash_words(message: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    let words = message.split(' ').take(4).filter(|word| word.bytes().all(|byte| byte.is_ascii_alphabetic()));
    words.for_each(|word| word.hash(&mut hasher));
    hasher.finish()
}
