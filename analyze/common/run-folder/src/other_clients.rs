//! Sums up what became of a run's leases, lock and watches, whose clients are beside those of the mix.

use std::collections::{BTreeSet, HashMap};
use std::ops::Add;

use arrow_array::Array;
use arrow_array::cast::AsArray;
use arrow_array::types::{Int8Type, Int32Type, Int64Type};

use crate::operation::{ErrorKind, Kind, Outcome};
use crate::{Manifest, Result, RunFolder, reader};

/// What became of the other clients of a run, or of several runs together. After the warm-up, except for leases.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct OtherClients {
    /// Absent without leases.
    pub leases: Option<Leases>,
    /// Absent without candidates.
    pub lock: Option<Lock>,
    /// Absent without watchers.
    pub watches: Option<Watches>,
}

/// Leases that clients kept alive.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Leases {
    /// Those that were lost, each counted once.
    pub lost: u64,
    /// All of them.
    pub count: u64,
}

/// A lock for which candidates competed.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Lock {
    /// How often its holder lost it.
    pub lost: u64,
    /// Time in which no candidate had it.
    pub free_ns: i64,
}

/// Clients that watched the keys.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Watches {
    /// The longest time from when the first client knew of a write until a watcher was told of it.
    pub late_ns: i64,
    /// The longest time from when a write was sent until a watcher was told of it. For a write without a response, it
    /// counts from when the first client knew of it.
    pub delay_ns: i64,
    /// Writes that some watcher was never told of, counted for each watcher.
    pub missed: u64,
    /// The member whose watchers had the latest event, and [`Self::late_ns`] of the other members' watchers, if any.
    pub worst_member: Option<(u8, i64)>,
}

impl OtherClients {
    /// Reads what became of a run's other clients. Nothing is read where the run has none.
    ///
    /// # Errors
    /// When the operations cannot be read.
    pub fn of(folder: &RunFolder, manifest: &Manifest) -> Result<Self> {
        let workload = &manifest.spec.workload;
        let mut found = Self {
            leases: workload.leases.map(|leases| Leases { lost: 0, count: leases.count.into() }),
            lock: workload.lock.map(|_| Lock::default()),
            watches: (workload.watchers > 0).then(Watches::default),
        };
        if found == Self::default() {
            return Ok(found);
        }
        let mut lost = BTreeSet::new();
        let mut late_ns_by_member: HashMap<i8, i64> = HashMap::new();
        let columns = ["worker", "kind", "intended_ns", "end_ns", "outcome", "error", "member"];
        for batch in reader::operations(folder, &columns)? {
            let batch = batch?;
            let [kinds, outcomes, errors] = ["kind", "outcome", "error"].map(|name| batch[name].as_string::<i32>());
            let [intended_ns, end_ns] = ["intended_ns", "end_ns"].map(|name| batch[name].as_primitive::<Int64Type>());
            let workers = batch["worker"].as_primitive::<Int32Type>();
            let members = batch["member"].as_primitive::<Int8Type>();
            for row in 0..batch.num_rows() {
                let is_ok = outcomes.value(row) == Outcome::Ok.as_str();
                let took_ns = end_ns.value(row).saturating_sub(intended_ns.value(row).max(0));
                let is_measured = end_ns.value(row) >= 0;
                match (Kind::named(kinds.value(row)), &mut found) {
                    (Some(Kind::Lease), _) if errors.value(row) == ErrorKind::LeaseLost.as_str() => {
                        lost.insert(workers.value(row));
                    }
                    (Some(Kind::Lock), Self { lock: Some(lock), .. }) if is_measured => {
                        match errors.value(row) == ErrorKind::LockLost.as_str() {
                            true => lock.lost += 1,
                            false => lock.free_ns += took_ns,
                        }
                    }
                    (Some(Kind::Watch), Self { watches: Some(watches), .. }) if is_measured => {
                        watches.missed += u64::from(!is_ok);
                        watches.late_ns = watches.late_ns.max(if is_ok { took_ns } else { 0 });
                        if is_ok && members.is_valid(row) {
                            let late_ns = late_ns_by_member.entry(members.value(row)).or_default();
                            *late_ns = took_ns.max(*late_ns);
                        }
                    }
                    _ => {}
                }
            }
        }
        if let Some(leases) = &mut found.leases {
            leases.lost = lost.len() as u64;
        }
        if let Some(watches) = &mut found.watches {
            watches.delay_ns = watches.late_ns.max(longest_watch_delay_ns(folder)?);
            let mut members = Vec::from_iter(late_ns_by_member);
            members.sort_by_key(|(_, late_ns)| *late_ns);
            if let [.., (_, others_late_ns), (member, _)] = members[..] {
                watches.worst_member = u8::try_from(member).ok().map(|member| (member, others_late_ns));
            }
        }
        Ok(found)
    }
}

/// Returns the longest time from sending an acknowledged write until its event, after the warm-up.
fn longest_watch_delay_ns(folder: &RunFolder) -> Result<i64> {
    // When each write was sent, and when its last event arrived. Either row may come first.
    let mut writes: HashMap<(i64, i32), [Option<i64>; 2]> = HashMap::new();
    for batch in
        reader::operations(folder, &["kind", "start_ns", "end_ns", "outcome", "revision", "key", "txn_succeeded"])?
    {
        let batch = batch?;
        let [kinds, outcomes] = ["kind", "outcome"].map(|name| batch[name].as_string::<i32>());
        let [start_ns, end_ns, revisions] =
            ["start_ns", "end_ns", "revision"].map(|name| batch[name].as_primitive::<Int64Type>());
        let keys = batch["key"].as_primitive::<Int32Type>();
        let has_swapped = batch["txn_succeeded"].as_boolean();
        for row in (0..batch.num_rows()).filter(|&row| outcomes.value(row) == Outcome::Ok.as_str()) {
            let write = (revisions.value(row), keys.value(row));
            match Kind::named(kinds.value(row)) {
                Some(Kind::Watch) => {
                    let [_, received_ns] = writes.entry(write).or_default();
                    *received_ns = (*received_ns).max(Some(end_ns.value(row)));
                }
                Some(kind) if kind.is_write() && (kind != Kind::Txn || has_swapped.value(row)) => {
                    // Deleting a key that is already gone returns the revision of the earlier write.
                    let [sent_ns, _] = writes.entry(write).or_default();
                    *sent_ns = Some(sent_ns.unwrap_or(i64::MAX).min(start_ns.value(row).max(0)));
                }
                _ => {}
            }
        }
    }
    Ok(writes
        .values()
        .filter_map(|&[sent_ns, received_ns]| Some(received_ns?.saturating_sub(sent_ns?)))
        .max()
        .unwrap_or(0))
}

impl Add for OtherClients {
    type Output = Self;

    /// Sums up two runs.
    fn add(self, other: Self) -> Self {
        fn both<T>(one: Option<T>, other: Option<T>, add: impl Fn(T, T) -> T) -> Option<T> {
            match (one, other) {
                (Some(one), Some(other)) => Some(add(one, other)),
                (one, other) => one.or(other),
            }
        }
        Self {
            leases: both(self.leases, other.leases, |one, other| Leases {
                lost: one.lost + other.lost,
                count: one.count + other.count,
            }),
            lock: both(self.lock, other.lock, |one, other| Lock {
                lost: one.lost + other.lost,
                free_ns: one.free_ns + other.free_ns,
            }),
            watches: both(self.watches, other.watches, |one, other| Watches {
                late_ns: one.late_ns.max(other.late_ns),
                delay_ns: one.delay_ns.max(other.delay_ns),
                missed: one.missed + other.missed,
                worst_member: None,
            }),
        }
    }
}
