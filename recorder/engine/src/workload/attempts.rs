//! Sends an operation again when its answer takes too long. The operation has one row, for the time until its answer. If it
//! needed several attempts, each of them has a row too.
//!
//! A write may then be done twice: an attempt without an answer may still have reached its member.

use std::pin::pin;
use std::time::Duration;

use futures_util::future::{Either, select};
use recorder_cluster::transport::unary::UnaryClient;
use recorder_system::clock::ms_to_ns;
use run_folder::Operation;
use run_folder::operation::{ErrorKind, Outcome};
use run_folder::spec::{OnTimeout, TimeoutSpec};

use super::client::Due;
use super::requests::RunningRequests;

/// Pause after an attempt that failed at once, as of a member without a leader.
const PAUSE: Duration = Duration::from_millis(25);

impl RunningRequests {
    /// Performs an operation and returns its row.
    pub(super) async fn operate(&self, due: Due, client: &UnaryClient) -> Operation {
        let deadline_ns = due.intended_ns + self.context.deadline_ns();
        match self.spec().on_timeout {
            None if !self.requests.clients.is_balanced() => self.attempt(due, client, deadline_ns).await,
            // Boxed, because they would make every operation's task larger.
            None => Box::pin(self.attempt_at(due, due.endpoint, deadline_ns)).await,
            Some(TimeoutSpec { then: OnTimeout::Hedge, after_ms }) => {
                Box::pin(self.hedge(due, deadline_ns, Duration::from_millis(after_ms))).await
            }
            Some(on_timeout) => Box::pin(self.repeat(due, deadline_ns, on_timeout)).await,
        }
    }

    /// Sends the operation again each time that an attempt has no answer.
    async fn repeat(&self, due: Due, deadline_ns: i64, TimeoutSpec { then, after_ms }: TimeoutSpec) -> Operation {
        let (mut endpoint, mut attempts) = (due.endpoint, Vec::new());
        loop {
            let until_ns = deadline_ns.min(self.context.clock.now_ns() + ms_to_ns(after_ms));
            let attempt = self.attempt_at(due, endpoint, until_ns).await;
            let is_last = is_final(&attempt) || self.context.clock.now_ns() + PAUSE.as_nanos() as i64 >= deadline_ns;
            if !is_last || !attempts.is_empty() {
                self.record_attempt(&attempt);
            }
            attempts.push(attempt);
            if is_last {
                return whole(due, &attempts);
            }
            if attempt.error != Some(ErrorKind::Deadline) {
                tokio::time::sleep(PAUSE).await;
            }
            // A balancer may have sent the attempt to another member than intended.
            endpoint = attempt.endpoint.into();
            if then == OnTimeout::NextMember {
                endpoint = self.next_member(endpoint);
            }
        }
    }

    /// Sends the operation to the next member too when the first one takes too long, and takes the first answer.
    async fn hedge(&self, due: Due, deadline_ns: i64, after: Duration) -> Operation {
        let first_ns = self.context.clock.now_ns();
        let mut first = pin!(self.attempt_at(due, due.endpoint, deadline_ns));
        let early = tokio::time::timeout(after, &mut first).await.ok();
        if let Some(first) = early.filter(is_final) {
            return first;
        }
        let (endpoint, second_ns) = (self.next_member(due.endpoint), self.context.clock.now_ns());
        if second_ns >= deadline_ns {
            return early.unwrap_or_else(|| self.cut_short(due, first_ns, ErrorKind::Deadline));
        }
        let second = pin!(self.attempt_at(due, endpoint, deadline_ns));
        let cancelled = |endpoint, start_ns| self.cut_short(Due { endpoint, ..due }, start_ns, ErrorKind::Cancelled);
        let attempts = match early {
            Some(first) => [first, second.await],
            None => match select(first, second).await {
                Either::Left((first, _)) if is_final(&first) => [cancelled(endpoint, second_ns), first],
                Either::Left((first, second)) => [first, second.await],
                Either::Right((second, _)) if is_final(&second) => [cancelled(due.endpoint, first_ns), second],
                Either::Right((second, first)) => [second, first.await],
            },
        };
        attempts.iter().for_each(|attempt| self.record_attempt(attempt));
        whole(due, &attempts)
    }

    /// Makes one attempt at `endpoint`. A balancer skips it if it is not ready, and waits while no member is.
    async fn attempt_at(&self, due: Due, endpoint: usize, until_ns: i64) -> Operation {
        let clients = &self.requests.clients;
        let due = Due { endpoint, ..due };
        let Some(balancer) = clients.balancer(due.number) else {
            return self.attempt(due, clients.of_operation(due.number, endpoint), until_ns).await;
        };
        let start_ns = self.context.clock.now_ns();
        let endpoint = tokio::select! {
            biased;
            endpoint = balancer.ready_member(endpoint) => endpoint,
            () = self.context.clock.sleep_until(until_ns) => {
                return Operation { outcome: Outcome::Failed, ..self.cut_short(due, start_ns, ErrorKind::Connect) };
            }
        };
        let row = self.attempt(Due { endpoint, ..due }, clients.of_operation(due.number, endpoint), until_ns).await;
        // The wait is service time, as connecting is without a balancer. Otherwise it would count as the generator's lag.
        Operation { start_ns: row.start_ns.and(Some(start_ns)), ..row }
    }

    fn next_member(&self, endpoint: usize) -> usize {
        (endpoint + 1) % self.requests.clients.members()
    }

    /// Records an attempt, which was due when it was sent.
    fn record_attempt(&self, attempt: &Operation) {
        self.context.sink.operation(Operation {
            op_id: self.context.next_op_id(),
            kind: attempt.kind.attempt(),
            intended_ns: attempt.start_ns.unwrap_or(attempt.intended_ns),
            ..*attempt
        });
    }
}

/// Whether there is no point in another attempt.
fn is_final(attempt: &Operation) -> bool {
    let is_refused = matches!(attempt.error, Some(ErrorKind::Refused | ErrorKind::NoSpace));
    attempt.outcome == Outcome::Ok || is_refused
}

/// Returns the row of an operation from its attempts, the last of which decides. Without an answer, it may have been done by
/// any of them.
fn whole(due: Due, attempts: &[Operation]) -> Operation {
    // After the deadline, the last one may not have been sent.
    let sent = attempts.iter().rfind(|attempt| attempt.outcome != Outcome::Unsent);
    let last = *sent.unwrap_or(&attempts[0]);
    let may_be_done = last.outcome != Outcome::Ok && attempts.iter().any(|attempt| attempt.outcome == Outcome::Unknown);
    Operation {
        op_id: due.op_id,
        start_ns: attempts.iter().filter_map(|attempt| attempt.start_ns).min(),
        outcome: if may_be_done { Outcome::Unknown } else { last.outcome },
        ..last
    }
}
