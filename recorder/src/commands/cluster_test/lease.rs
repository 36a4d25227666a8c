//! Checks that a lease's key exists as long as the lease: for its time to live, longer with keepalives, and not after
//! it is revoked.

use std::time::{Duration, Instant};

use super::client::{Answered, Member, Read};
use super::context::CheckContext;
use super::finding::{CheckError, Finding, in_words};

/// Requested time to live. etcd grants no less than one and a half election timeouts, which is 2 s by default.
const TTL_S: i64 = 2;
/// Longest time to live that the test waits for.
const TTL_S_MAX: i64 = 10;
/// Tolerance for the removal of an expired key: members look for expired leases twice a second, and the removal is a
/// write.
const LATENESS_MAX: Duration = Duration::from_secs(3);
/// Number of keepalives within the time to live.
const KEEP_ALIVES: u32 = 3;
/// Number of times to live for which the keepalives continue.
const KEPT_TIMES: u32 = 2;
const POLL: Duration = Duration::from_millis(50);

/// Lets one lease expire, keeps one alive beyond its time to live, and revokes one, each through different members.
pub(super) async fn check(context: &CheckContext<'_>) -> Finding {
    let [first, second, third] = [0, 1, 2].map(|number| &context.members[number % context.members.len()]);
    let ((ttl, late), kept, ()) = tokio::try_join!(
        check_expiry(context, first, second),
        check_keep_alive(context, second, third),
        check_revocation(context, third, first)
    )?;
    Ok(format!(
        "a key was deleted after its {} lease expired ({} later); keep-alives preserved a key for {}; revoking a \
         lease deleted its key",
        in_words(ttl),
        in_words(late),
        in_words(kept)
    ))
}

/// A key with a lease of its own.
struct LeasedKey {
    key: String,
    lease: i64,
    ttl: Duration,
}

impl LeasedKey {
    async fn create(context: &CheckContext<'_>, member: &Member, name: &str) -> Answered<Self> {
        let key = context.key(name);
        let (lease, ttl_s) = context.test.lease(member, TTL_S).await?;
        if ttl_s > TTL_S_MAX {
            return Err(CheckError::NotMade(format!(
                "the cluster's minimum lease TTL of {ttl_s} s (1.5 × the election timeout) is too long for this check"
            )));
        }
        member.put(&key, "on a lease", lease).await?;
        Ok(Self { key, lease, ttl: Duration::from_secs(ttl_s.unsigned_abs()) })
    }

    /// Whether the key exists, read through a member.
    async fn exists(&self, member: &Member) -> Answered<bool> {
        Ok(!member.get(&self.key, Read::Linearizable).await?.kvs().is_empty())
    }
}

/// Waits until a lease expires. Returns its time to live, and how late its key was removed.
async fn check_expiry(context: &CheckContext<'_>, member: &Member, reader: &Member) -> Answered<(Duration, Duration)> {
    let asked = Instant::now();
    let leased = LeasedKey::create(context, member, "runs-out").await?;
    let granted = Instant::now();
    let (key, ttl) = (&leased.key, leased.ttl);
    let known = reader.time_to_live(leased.lease).await?;
    if !known.keys().iter().any(|its| its.as_slice() == key.as_bytes()) || known.ttl() > ttl.as_secs() as i64 {
        return Err(CheckError::at(
            &reader.name,
            format!("the lease has a TTL of at most {}, and key {key} is attached to it", in_words(ttl)),
            format_args!("TTL {} s, {} keys attached", known.ttl(), known.keys().len()),
        ));
    }
    loop {
        let exists = leased.exists(reader).await?;
        match judge_expiry(&reader.name, ttl, asked.elapsed(), granted.elapsed(), exists)? {
            Some(late) => return Ok((ttl, late)),
            None => tokio::time::sleep(POLL).await,
        }
    }
}

/// Returns how late the key was removed, or `None` while it may still exist. The lease began after it was requested and
/// before it was granted; both are given as the time since then.
fn judge_expiry(
    reader: &str,
    ttl: Duration,
    since_asked: Duration,
    since_granted: Duration,
    exists: bool,
) -> Answered<Option<Duration>> {
    let latest = ttl + LATENESS_MAX;
    let seen = match exists {
        false if since_asked < ttl => format!("the key expired after only {}", in_words(since_asked)),
        false => return Ok(Some(since_granted.saturating_sub(ttl))),
        true if since_granted > latest => format!("the key still existed after {}", in_words(since_granted)),
        true => return Ok(None),
    };
    let expected =
        format!("a leased key expires between {} and {} after its lease is granted", in_words(ttl), in_words(latest));
    Err(CheckError::at(reader, expected, seen))
}

/// Keeps a lease alive, and returns for how long.
async fn check_keep_alive(context: &CheckContext<'_>, member: &Member, reader: &Member) -> Answered<Duration> {
    let leased = LeasedKey::create(context, member, "kept-alive").await?;
    let began = Instant::now();
    let mut keeping = member.keep_alive(leased.lease).await?;
    let mut sent = began;
    while began.elapsed() < leased.ttl * KEPT_TIMES {
        tokio::time::sleep(leased.ttl / KEEP_ALIVES).await;
        let last_sent = std::mem::replace(&mut sent, Instant::now());
        let (at, what) = match keeping.again().await? {
            ..=0 => (member, "the lease expired"),
            _ if !leased.exists(reader).await? => (reader, "the key disappeared"),
            _ => continue,
        };
        if last_sent.elapsed() >= leased.ttl {
            return Err(CheckError::NotMade("this machine was too busy to send lease keep-alives on time".into()));
        }
        let ttl = in_words(leased.ttl);
        return Err(CheckError::at(
            &at.name,
            format!("the key exists as long as its {ttl} lease is renewed {KEEP_ALIVES} times per TTL"),
            format_args!("{what} after {}", in_words(began.elapsed())),
        ));
    }
    Ok(began.elapsed())
}

async fn check_revocation(context: &CheckContext<'_>, member: &Member, through: &Member) -> Answered<()> {
    let leased = LeasedKey::create(context, member, "revoked").await?;
    through.revoke(leased.lease).await?;
    for reader in &context.members {
        if leased.exists(reader).await? {
            let expected = "the key is deleted when its lease is revoked";
            return Err(CheckError::at(&reader.name, expected, "the key still exists"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_goes_neither_early_nor_late() {
        let judge = |since_asked, since_granted, exists| {
            let [ttl, since_asked, since_granted] = [2_000, since_asked, since_granted].map(Duration::from_millis);
            judge_expiry("etcd1", ttl, since_asked, since_granted, exists)
        };
        let seen = |judged| match judged {
            Err(CheckError::Failed(failure)) => failure.seen,
            other => panic!("{other:?}"),
        };
        assert_eq!(judge(1_990, 1_950, true), Ok(None));
        assert_eq!(judge(2_400, 2_390, false), Ok(Some(Duration::from_millis(390))));
        // The lease may have started when it was requested.
        assert_eq!(judge(2_010, 1_950, false), Ok(Some(Duration::ZERO)));
        assert_eq!(seen(judge(1_500, 1_490, false)), "etcd1: the key expired after only 1.5 s");
        assert_eq!(judge(4_990, 4_980, true), Ok(None));
        assert_eq!(seen(judge(5_200, 5_100, true)), "etcd1: the key still existed after 5.1 s");
    }
}
