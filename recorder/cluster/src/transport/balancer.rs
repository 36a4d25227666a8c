//! Balances requests as gRPC's `round_robin` policy does, which etcd's Go client uses: it stays connected to all members,
//! and takes turns among those whose connection is ready.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_system::lock;
use tokio::sync::Notify;
use tokio_util::task::AbortOnDropHandle;

use super::channel::Channel;
use super::unary::UnaryClient;

// gRPC's backoff between attempts to connect.
const BACKOFF_FIRST: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(120);
const BACKOFF_FACTOR: f64 = 1.6;
const BACKOFF_JITTER: f64 = 0.2;
/// Time limit for [`Balancer::wait_for_all`]. A member of an external cluster may be down from the start.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Chooses the members for the requests of one client. It reconnects in the background until it is dropped.
pub struct Balancer {
    channels: Vec<Channel>,
    /// The member whose turn it is, if it is ready.
    turn: Mutex<usize>,
    became_ready: Arc<Notify>,
    _tasks: Vec<AbortOnDropHandle<()>>,
}

impl Balancer {
    /// Starts to connect to `members`. `seed` determines the first member and the jitter of the backoff.
    pub fn new(members: &[UnaryClient], seed: u64) -> Self {
        let channels: Vec<_> = members.iter().map(|member| member.channel.clone()).collect();
        let became_ready = Arc::new(Notify::new());
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut tasks = Vec::new();
        for channel in &channels {
            let task = stay_connected(channel.clone(), became_ready.clone(), Xoshiro256PlusPlus::from_rng(&mut random));
            tasks.push(AbortOnDropHandle::new(channel.runtime().spawn(task)));
        }
        let turn = Mutex::new((seed % channels.len() as u64) as usize);
        Self { channels, turn, became_ready, _tasks: tasks }
    }

    /// Waits for a limited time until all members of `balancers` are ready, so that the first requests and streams do
    /// not all go to the member that responded first.
    pub async fn wait_for_all(balancers: impl IntoIterator<Item = &Self>) {
        let waits = balancers
            .into_iter()
            .map(|balancer| balancer.wait_until(|| balancer.channels.iter().all(Channel::is_ready).then_some(())));
        // A member that is not ready by then joins the rotation later.
        let _ = tokio::time::timeout(STARTUP_TIMEOUT, join_all(waits)).await;
    }

    /// Returns the next member that is ready; if none is, the next of all.
    pub fn next_member(&self) -> usize {
        let mut turn = lock(&self.turn);
        let member = self.first_ready(*turn).unwrap_or(*turn);
        *turn = (member + 1) % self.channels.len();
        member
    }

    /// Returns `preferred` if it is ready, or else the first ready member after it. Waits while there is none, as
    /// etcd's client does (gRPC's "wait for ready").
    pub async fn ready_member(&self, preferred: usize) -> usize {
        self.wait_until(|| self.first_ready(preferred)).await
    }

    fn first_ready(&self, start: usize) -> Option<usize> {
        (start..self.channels.len()).chain(0..start).find(|member| self.channels[*member].is_ready())
    }

    async fn wait_until<T>(&self, check: impl Fn() -> Option<T>) -> T {
        loop {
            // Created before the check, so that no notification is missed.
            let became_ready = self.became_ready.notified();
            if let Some(value) = check() {
                return value;
            }
            became_ready.await;
        }
    }
}

/// Reconnects immediately when a connection closes, and with a growing backoff after failed attempts.
async fn stay_connected(channel: Channel, became_ready: Arc<Notify>, mut random: Xoshiro256PlusPlus) {
    let mut backoff = BACKOFF_FIRST;
    loop {
        if let Some(closed) = channel.establish().await {
            became_ready.notify_waiters();
            closed.await;
            backoff = BACKOFF_FIRST;
        } else {
            tokio::time::sleep(backoff.mul_f64(1.0 + random.random_range(-BACKOFF_JITTER..BACKOFF_JITTER))).await;
            backoff = backoff.mul_f64(BACKOFF_FACTOR).min(BACKOFF_MAX);
        }
    }
}
