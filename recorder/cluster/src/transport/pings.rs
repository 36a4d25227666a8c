//! Pings a member when etcd's Go client would: after data, to size the flow-control window, and after silence, to detect
//! a broken connection. Both the extra packets and the window change what a fault does to requests.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::OptionFuture;
use h2::{Ping, PingPong};
use tokio::sync::watch;
use tokio::time::Instant;

use super::channel::Keepalive;
use super::http2_stream::Arrivals;

/// The range of a connection's window: HTTP/2's default, and grpc-go's limit.
const WINDOW_BYTES_MIN: u32 = 65_535;
pub(super) const WINDOW_BYTES_MAX: u32 = 16 << 20;
/// The window grows when a round trip has used this share of it.
const USED_SHARE_MIN: f64 = 0.66;
/// So many round trips are averaged; each later one gets this weight.
const AVERAGED_ROUND_TRIPS: u32 = 9;
const ROUND_TRIP_WEIGHT: f64 = 0.9;

/// Sizes the window by the rule of grpc-go. It grows only at the highest bandwidth so far, so a connection that was fast
/// before a delay keeps its small window.
#[derive(Debug)]
struct WindowSizer {
    window_bytes: u32,
    round_trips: u32,
    round_trip_s: f64,
    highest_bytes_per_s: f64,
}

impl WindowSizer {
    fn new() -> Self {
        Self { window_bytes: WINDOW_BYTES_MIN, round_trips: 0, round_trip_s: 0.0, highest_bytes_per_s: 0.0 }
    }

    /// Takes the data that arrived during a ping. Returns the new window if it grows.
    fn update(&mut self, bytes: u64, round_trip: Duration) -> Option<u32> {
        self.round_trips = self.round_trips.saturating_add(1);
        let weight = if self.round_trips <= AVERAGED_ROUND_TRIPS {
            1.0 / f64::from(self.round_trips)
        } else {
            ROUND_TRIP_WEIGHT
        };
        self.round_trip_s += weight * (round_trip.as_secs_f64() - self.round_trip_s);
        let bytes_per_s = bytes as f64 / self.round_trip_s;
        if bytes_per_s < self.highest_bytes_per_s {
            return None;
        }
        self.highest_bytes_per_s = bytes_per_s;
        if (bytes as f64) < USED_SHARE_MIN * f64::from(self.window_bytes) {
            return None;
        }
        self.window_bytes = (2 * bytes).min(WINDOW_BYTES_MAX.into()) as u32;
        Some(self.window_bytes)
    }
}

/// Sends the pings of one connection.
pub(super) struct Pinger {
    pings: PingPong,
    arrivals: watch::Receiver<Arrivals>,
    keepalive: Option<Keepalive>,
    /// Each request in flight holds a clone.
    in_flight: Arc<()>,
    sizer: WindowSizer,
}

impl Pinger {
    pub(super) fn new(
        pings: PingPong,
        arrivals: watch::Receiver<Arrivals>,
        keepalive: Option<Keepalive>,
        in_flight: Arc<()>,
    ) -> Self {
        Self { pings, arrivals, keepalive, in_flight, sizer: WindowSizer::new() }
    }

    /// Pings until the window has to grow, and returns its size; `None` when the connection is lost.
    pub(super) async fn next_window(&mut self) -> Option<u32> {
        let mut arrivals = self.arrivals.clone();
        loop {
            let may_grow = self.sizer.window_bytes < WINDOW_BYTES_MAX;
            let silence = OptionFuture::from(self.keepalive.map(|keepalive| self.wait_for_silence(keepalive)));
            let has_data = tokio::select! {
                biased;
                _ = arrivals.wait_for(|new| may_grow && new.data_bytes > new.data_bytes_at_pong) => true,
                Some(()) = silence => false,
            };
            let earlier_bytes = arrivals.borrow().data_bytes_at_pong;
            let sent = Instant::now();
            self.ping().await?;
            let bytes = arrivals.borrow().data_bytes_at_pong - earlier_bytes;
            if has_data && let Some(window_bytes) = self.sizer.update(bytes, sent.elapsed()) {
                return Some(window_bytes);
            }
        }
    }

    /// Waits until the member has been silent during a request. etcd refuses keepalive pings without a request.
    async fn wait_for_silence(&self, keepalive: Keepalive) {
        loop {
            let due = self.arrivals.borrow().last_heard + keepalive.interval;
            if due > Instant::now() {
                tokio::time::sleep_until(due).await;
            } else if Arc::strong_count(&self.in_flight) > 1 {
                return;
            } else {
                tokio::time::sleep(keepalive.interval / 10).await;
            }
        }
    }

    /// Waits for the response to a ping. Any data from the member restart the wait: on a slow link, the response queues
    /// behind them.
    async fn ping(&mut self) -> Option<h2::Pong> {
        let mut pong = pin!(self.pings.ping(Ping::opaque()));
        let Some(keepalive) = self.keepalive else { return pong.await.ok() };
        let mut deadline = Instant::now() + keepalive.timeout;
        loop {
            if let Ok(result) = tokio::time::timeout_at(deadline, &mut pong).await {
                return result.ok();
            }
            deadline = self.arrivals.borrow().last_heard + keepalive.interval + keepalive.timeout;
            if deadline <= Instant::now() {
                return None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_grows_on_a_long_link_unless_the_link_was_faster_before() {
        let slow = Duration::from_millis(100);
        let mut sizer = WindowSizer::new();
        let windows = [1_000, 65_535, 131_070, 1 << 30].map(|bytes| sizer.update(bytes, slow));
        assert_eq!(windows, [None, Some(131_070), Some(262_140), Some(WINDOW_BYTES_MAX)]);

        let mut sizer = WindowSizer::new();
        assert_eq!(sizer.update(1_000, Duration::from_micros(100)), None);
        assert_eq!(sizer.update(65_535, slow), None);
    }
}
