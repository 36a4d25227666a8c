//! Measures random loss.

use std::time::Duration;

use recorder_system::error::Result;
use run_folder::spec::Effect;

use crate::numbers::{row, table, wilson};
use crate::options::Options;
use crate::traffic::Ground;
use crate::{bare, shaped};

pub(crate) fn measure(ground: &Ground, options: &Options, faults: &mut Vec<String>) -> Result<()> {
    let rate_per_s = options.either(5_000, 20_000);
    table(
        "Loss",
        &format!(
            "At {rate_per_s} packets/s, counted by the receiver; the interval (Wilson's) has the true share with 99.9 % confidence. Lost \
             otherwise are packets that did not arrive and that the shaper does not say it dropped."
        ),
        &[
            "asked %",
            "packets",
            "lost without",
            "lost %",
            "interval %",
            "asked is within",
            "lost otherwise",
            "overtaken",
        ],
    );
    let lasts = Duration::from_millis(options.either(1_000, 5_000));
    let asked: &[f64] = options.either(&[1.0, 10.0, 50.0], &[0.1, 0.5, 1.0, 2.0, 5.0, 10.0, 20.0, 30.0, 50.0, 70.0]);
    for &loss_percent in asked {
        let without = bare(ground, rate_per_s, lasts / 10)?.lost();
        let (turn, counters) = shaped(ground, Effect::Loss { loss_percent }, rate_per_s, lasts, || ())?;
        let (low, high) = wilson(turn.lost(), turn.sent);
        let within = (low..=high).contains(&(loss_percent / 100.0));
        let otherwise = turn.lost().abs_diff(counters.dropped);
        row(&[
            loss_percent.to_string(),
            turn.sent.to_string(),
            without.to_string(),
            format!("{:.3}", 100.0 * turn.lost() as f64 / turn.sent as f64),
            format!("{:.3} to {:.3}", 100.0 * low, 100.0 * high),
            if within { "yes" } else { "no" }.to_owned(),
            otherwise.to_string(),
            turn.overtaken().to_string(),
        ]);
        if !within || otherwise > 0 || turn.overtaken() > 0 {
            faults.push(format!(
                "loss {loss_percent} %: within its interval: {within}; {otherwise} packets lost otherwise; {} overtaken",
                turn.overtaken()
            ));
        }
    }
    Ok(())
}
