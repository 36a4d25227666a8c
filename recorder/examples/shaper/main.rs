//! Measures how exactly the user-space queue shaper works, independently of its own code: UDP packets with numbers and
//! send times are sent from one namespace across a router to another, and the receiving kernel's timestamps date their
//! arrival. Run `make bench-shaper`, or
//!
//!     cargo run --release --package recorder --example shaper -- --only delay,edges
//!
//! Prints Markdown tables. Measure on an idle machine. Exit code 1 means that a packet was
//! wrongly lost, early, or overtaken, which a busy machine does not explain.

mod cost;
mod delay;
mod edges;
mod highest;
mod jitter;
mod loss;
mod numbers;
mod options;
mod place;
mod rate;
mod traffic;

use std::time::Duration;

use clap::Parser;
use options::{Options, Part};
use recorder::ui::terminal;
use recorder_faults::faults::prepare;
use recorder_faults::faults::protocol::Counters;
use recorder_faults::sandbox;
use recorder_system::error::Result;
use run_folder::spec::Effect;
use traffic::{Ground, Turn};

/// How much later than its delay the last packet may arrive before it counts as lost.
const PATIENCE: Duration = Duration::from_secs(1);

fn main() -> std::process::ExitCode {
    recorder_system::reporter::install(recorder::ui::terminal::report);
    let options = Options::parse();
    let code = sandbox::run_inside(|| match measure(&options) {
        Ok(faults) if faults.is_empty() => 0,
        Ok(faults) => {
            eprintln!("error: {}", faults.join("; "));
            1
        }
        Err(error) => {
            terminal::error(&error);
            error.code()
        }
    });
    std::process::ExitCode::from(code.unwrap_or_else(|error| {
        terminal::error(&error);
        error.code()
    }))
}

/// Measures one part, prints it, and adds errors that a busy machine does not explain.
type Measure = fn(&Ground, &Options, &mut Vec<String>) -> Result<()>;

/// Measures all requested parts; returns the errors that a busy machine does not explain.
fn measure(options: &Options) -> Result<Vec<String>> {
    let place = place::Place::look();
    let ground = Ground::build()?;
    let parts: [(Part, Measure); 7] = [
        (Part::Delay, delay::measure),
        (Part::Jitter, jitter::measure),
        (Part::Loss, loss::measure),
        (Part::Rate, rate::measure),
        (Part::Edges, edges::measure),
        (Part::Cost, cost::measure),
        (Part::Highest, highest::measure),
    ];
    let mut faults = Vec::new();
    for (_, part) in parts.iter().filter(|(part, _)| options.wants(*part)) {
        part(&ground, options, &mut faults)?;
    }
    place.judge();
    Ok(faults)
}

/// Measures a flow without the shaper.
fn bare(ground: &Ground, rate_per_s: u32, lasts: Duration) -> Result<Turn> {
    ground.start(rate_per_s, lasts)?.finish(PATIENCE)
}

/// Measures a flow with the shaper, and returns the shaper's counters; `before_heal` is called while it is still
/// active.
fn shaped(
    ground: &Ground,
    effect: Effect,
    rate_per_s: u32,
    lasts: Duration,
    before_heal: impl FnOnce(),
) -> Result<(Turn, Counters)> {
    let longest = match effect {
        Effect::Delay { delay_us, jitter_us, .. } => Duration::from_micros(delay_us + 4 * jitter_us),
        // Twice as much is sent as the rate allows.
        Effect::Rate { .. } => lasts * 2,
        _ => Duration::ZERO,
    };
    let mut fault = prepare(&ground.injection(effect, SEED))?;
    fault.inject()?;
    let turn = ground.start(rate_per_s, lasts)?.finish(PATIENCE + longest)?;
    before_heal();
    let (_, counters) = fault.heal()?;
    Ok((turn, counters[0]))
}

/// Seed of the shaper, so that the same packets are dropped each time.
const SEED: u64 = 20_261_123;
