//! Measures the first and the last packets of a fault's window.

use std::time::Duration;

use recorder_faults::faults::prepare;
use recorder_system::clock::unix_ns;
use recorder_system::error::Result;
use run_folder::spec::Effect;

use crate::numbers::{quantile, row, table};
use crate::options::Options;
use crate::traffic::{Ground, Turn};
use crate::{PATIENCE, SEED};

const RATE_PER_S: u32 = 5_000;
const DELAY_MS: u64 = 20;
const DELAY_NS: i64 = DELAY_MS as i64 * 1_000_000;

/// The measurements of one window.
#[derive(Debug)]
struct Window {
    turn: Turn,
    /// Wall-clock times before and after the injection, and before and after the healing.
    times_ns: [i64; 4],
}

pub(crate) fn measure(ground: &Ground, options: &Options, faults: &mut Vec<String>) -> Result<()> {
    let count = options.either(4, 40);
    let windows: Vec<Window> = (0..count).map(|_| window(ground)).collect::<Result<_>>()?;
    table(
        "Edges",
        &format!(
            "{count} windows of 0.2 s with a delay of {DELAY_MS} ms, at {RATE_PER_S} packets/s (one each 0.2 ms), in milliseconds."
        ),
        &["what", "p50", "max"],
    );
    let line = |what: &str, of: fn(&Window) -> f64| {
        let mut values: Vec<f64> = windows.iter().map(of).filter(|value| value.is_finite()).collect();
        values.sort_unstable_by(f64::total_cmp);
        row(&[what.to_owned(), format!("{:.3}", quantile(&values, 0.5)), format!("{:.3}", quantile(&values, 1.0))]);
    };
    line("from asking for the fault to the first packet that is held", Window::first_held_ms);
    line("from asking for the end to the arrival of the last held packet", Window::last_arrival_ms);
    line("from asking for the end until rules, queue and counters are done with", Window::healed_ms);
    line("longest under way of all sent after asking for the end", Window::longest_after_ms);
    let sum = |of: fn(&Window) -> u64| windows.iter().map(of).sum::<u64>();
    let (sent, lost, overtaken) =
        (sum(|window| window.turn.sent), sum(|window| window.turn.lost()), sum(|window| window.turn.overtaken()));
    let (unheld, held_outside) = (sum(Window::unheld_inside), sum(Window::held_outside));
    let held_overtaken = sum(Window::held_overtaken);
    println!(
        "\nOf {sent} packets: lost {lost}; inside of the window but not held {unheld}, outside of it but held {held_outside}; \
         overtaken of those that were held when the end was asked for {held_overtaken}, of those that came while the rules were taken \
         away {}.",
        overtaken - held_overtaken
    );
    if lost > 0 || unheld > 0 || held_overtaken > 0 {
        faults
            .push(format!("edges: {lost} packets lost, {unheld} not held, {held_overtaken} overtaken that were held"));
    }
    Ok(())
}

fn window(ground: &Ground) -> Result<Window> {
    let mut fault = prepare(&ground.injection(Effect::delay(DELAY_MS * 1000), SEED))?;
    let flow = ground.start(RATE_PER_S, Duration::from_millis(500))?;
    std::thread::sleep(Duration::from_millis(150));
    let asked_ns = unix_ns();
    fault.inject()?;
    let injected_ns = unix_ns();
    std::thread::sleep(Duration::from_millis(200));
    let end_asked_ns = unix_ns();
    fault.heal()?;
    let times_ns = [asked_ns, injected_ns, end_asked_ns, unix_ns()];
    Ok(Window { turn: flow.finish(PATIENCE)?, times_ns })
}

impl Window {
    fn first_held_ms(&self) -> f64 {
        let held = self.turn.arrivals.iter().filter(|arrival| arrival.under_way_ns >= DELAY_NS);
        held.map(|arrival| (arrival.sent_ns - self.times_ns[0]) as f64 / 1e6).fold(f64::INFINITY, f64::min)
    }

    /// Returns the last arrival of the packets that were sent before the end was requested.
    fn last_arrival_ms(&self) -> f64 {
        let before = self.turn.arrivals.iter().filter(|arrival| arrival.sent_ns < self.times_ns[2]);
        before
            .map(|arrival| (arrival.sent_ns + arrival.under_way_ns - self.times_ns[2]) as f64 / 1e6)
            .fold(f64::NEG_INFINITY, f64::max)
    }

    /// Returns the end of the healing: the rules are removed, the queue is empty, the counters are read.
    fn healed_ms(&self) -> f64 {
        (self.times_ns[3] - self.times_ns[2]) as f64 / 1e6
    }

    fn longest_after_ms(&self) -> f64 {
        let after = self.turn.arrivals.iter().filter(|arrival| arrival.sent_ns >= self.times_ns[2]);
        after.map(|arrival| arrival.under_way_ns as f64 / 1e6).fold(f64::NEG_INFINITY, f64::max)
    }

    /// Returns how many packets were sent before the end was requested and arrived after later ones.
    fn held_overtaken(&self) -> u64 {
        self.turn.overtaken_of(|arrival| arrival.sent_ns < self.times_ns[2])
    }

    /// Returns how many packets could have been delayed completely within the window and were not.
    fn unheld_inside(&self) -> u64 {
        let inside = |sent_ns: i64| sent_ns > self.times_ns[1] && sent_ns + DELAY_NS < self.times_ns[2];
        let unheld =
            self.turn.arrivals.iter().filter(|arrival| inside(arrival.sent_ns) && arrival.under_way_ns < DELAY_NS);
        unheld.count() as u64
    }

    /// Returns how many packets were delayed although they were sent outside of the window.
    fn held_outside(&self) -> u64 {
        let outside = |sent_ns: i64| sent_ns + DELAY_NS / 2 < self.times_ns[0] || sent_ns > self.times_ns[2];
        let held =
            self.turn.arrivals.iter().filter(|arrival| outside(arrival.sent_ns) && arrival.under_way_ns >= DELAY_NS);
        held.count() as u64
    }
}
