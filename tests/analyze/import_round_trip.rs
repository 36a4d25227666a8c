//! Writes simulated requests as logs in many forms. The import must return them, or name the options that do.

use std::collections::BTreeMap;

use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus as Random;

use super::planted_log::{Import, NOT_OFFERED, PlantedLog, Request};

const EPOCH_US: i64 = 1_760_000_000_000_000;
const UNITS: [&str; 4] = ["s", "ms", "us", "ns"];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Pacing {
    Closed,
    Fixed,
    Poisson,
}

/// Returns each request with its client. Most runs stall late, for all clients or for the first one.
fn simulate(random: &mut Random, has_failures: bool) -> Vec<(Request, i64)> {
    let clients = 2_f64.powf(random.random_range(0.0..6.02)) as i64;
    let pacing = *[Pacing::Closed, Pacing::Closed, Pacing::Fixed, Pacing::Poisson].choose(random).unwrap();
    let usual_us = 10_f64.powf(random.random_range(3.0..5.5));
    let tick_us = *[1, 1, 1000].choose(random).unwrap();
    let noise: f64 = random.random_range(0.1..1.0);
    let pause_us = usual_us * [0.0, 0.02, 0.2, 3.0].choose(random).unwrap();
    let step_us = if pacing == Pacing::Closed { usual_us + pause_us } else { random.random_range(2e5..1e6) };
    let length_us = step_us * 2_f64.powf(random.random_range(7.0..10.6)) / clients as f64;
    let stall_from_us = length_us * random.random_range(0.7..0.95);
    let stall_us = stall_from_us..stall_from_us + random.random_range(1e6..5e6);
    let stalled_clients = *[0, 1, clients, clients].choose(random).unwrap();
    let end_us = if stalled_clients == clients { length_us + stall_us.end - stall_us.start } else { length_us };
    let mut requests = Vec::new();
    for client in 0..clients {
        let mut now_us = step_us * client as f64 / clients as f64;
        while now_us < end_us {
            let mut latency_us = usual_us * (noise * random.random_range(-1.0..1.0)).exp();
            if client < stalled_clients && stall_us.contains(&now_us) {
                latency_us += stall_us.end - now_us;
            }
            let [start, end] = [now_us, now_us + latency_us].map(|us| us as i64 / tick_us * tick_us);
            let has_failed = has_failures && now_us > stall_from_us && random.random_bool(0.3);
            requests.push((Request { latency_us: end - start, has_failed, start_us: start }, client));
            now_us += match pacing {
                Pacing::Closed => latency_us + pause_us * random.random_range(0.8..1.2),
                Pacing::Fixed => step_us,
                Pacing::Poisson => -step_us * random.random_range(1e-9..1.0_f64).ln(),
            };
        }
    }
    requests
}

/// Moves the requests to where a clock with this step puts them.
fn truncate_times(requests: &mut [(Request, i64)], step_us: i64, logs_starts: bool) {
    for (request, _) in requests {
        let time_us = if logs_starts { request.start_us } else { request.end_us() };
        request.start_us -= time_us % step_us;
    }
}

/// Orders the lines as clients write them, or as a spreadsheet sorts them. Returns whether their times still show an order.
fn order_lines(requests: &mut [(Request, i64)], random: &mut Random) -> bool {
    let order = random.random_range(0..10);
    match order {
        0..4 => requests.sort_by_key(|(request, _)| request.end_us()),
        4..6 => requests.sort_by_key(|(request, _)| request.start_us),
        6 => requests.sort_by_key(|(request, client)| (*client, request.start_us)),
        7 => requests.sort_by_key(|(request, _)| -request.end_us()),
        8 => requests.sort_by_key(|(request, _)| request.latency_us),
        _ => requests.shuffle(random),
    }
    order < 8
}

/// Returns columns that have no bearing on the requests, each with its name first.
fn list_decoys(requests: &[(Request, i64)], random: &mut Random) -> Vec<Vec<String>> {
    let names = ["number", "bytes", "connection", "revision", "is_leader", "keys", "timeout_ms", "region"];
    let mut columns = names.map(|name| vec![name.to_owned()]);
    let mut ends_us: Vec<i64> = requests.iter().map(|(request, _)| request.end_us()).collect();
    ends_us.sort_unstable();
    for (row, (request, client)) in requests.iter().enumerate() {
        let revision = 71_000 + ends_us.partition_point(|end_us| *end_us < request.end_us());
        let cells = [
            row.to_string(),
            random.random_range(100..2000).to_string(),
            client.to_string(),
            revision.to_string(),
            u8::from(client % 3 == 0).to_string(),
            random.random_range(1..30).to_string(),
            "5000".to_owned(),
            ["east", "west"][row % 2].to_owned(),
        ];
        columns.iter_mut().zip(cells).for_each(|(column, cell)| column.push(cell));
    }
    columns.into_iter().filter(|_| random.random_bool(0.25)).collect()
}

fn format_in(unit: &str, us: i64) -> String {
    match unit {
        "s" if us % 1_000_000 == 0 => (us / 1_000_000).to_string(),
        "s" => format!("{}.{:06}", us / 1_000_000, us % 1_000_000),
        "ms" if us % 1000 == 0 => (us / 1000).to_string(),
        "ms" => format!("{}.{:03}", us / 1000, us % 1000),
        "us" => us.to_string(),
        _ => (us * 1000).to_string(),
    }
}

/// Also returns whether a name, an epoch or an order shows which column has the times.
fn write_log(seed: u64) -> (PlantedLog, bool) {
    let random = &mut Random::seed_from_u64(seed);
    let has_status = random.random_bool(0.3);
    let mut requests = simulate(random, has_status);
    let time_unit = *UNITS.choose(random).unwrap();
    let latency_unit = if random.random_bool(0.5) { time_unit } else { *UNITS.choose(random).unwrap() };
    let zero_us = if random.random_bool(0.8) { EPOCH_US } else { 0 };
    let logs_starts = random.random_bool(0.5);
    let logs_both = random.random_bool(0.1);
    let is_ordered = order_lines(&mut requests, random);
    let step_us = *[1, 1, 1, 10_000, 100_000, 1_000_000].choose(random).unwrap();
    let is_coarse = step_us > 1 && !logs_both && requests.iter().any(|(request, _)| request.start_us > 10 * step_us);
    if is_coarse {
        truncate_times(&mut requests, step_us, logs_starts);
    }
    let with_units = [format!("time_{time_unit}"), format!("latency_{latency_unit}")];
    let headers = [["", ""], ["t", "took"], ["timestamp", "latency"], [&with_units[0], &with_units[1]]];
    let names = if logs_both { &[["", ""], ["start", "end"]][..] } else { &headers };
    let [time_name, latency_name] = *names.choose(random).unwrap();

    let mut columns = [vec![time_name.to_owned()], vec![latency_name.to_owned()]].to_vec();
    let mut state = vec!["state".to_owned()];
    let states = *[["ok", "failed"], ["200", "503"], ["0", "1"], ["ok", "NOT_LEADER"]].choose(random).unwrap();
    for (request, _) in &requests {
        let time_us = if logs_starts || logs_both { request.start_us } else { request.end_us() };
        columns[0].push(format_in(time_unit, zero_us + time_us));
        columns[1].push(if logs_both {
            format_in(time_unit, zero_us + request.end_us())
        } else {
            format_in(latency_unit, request.latency_us)
        });
        state.push(states[usize::from(request.has_failed)].to_owned());
    }
    if random.random_bool(0.4) {
        columns.extend(list_decoys(&requests, random));
        if !logs_both {
            columns.shuffle(random);
        }
    }
    if has_status {
        if random.random_bool(0.5) {
            "status".clone_into(&mut state[0]);
        }
        columns.push(state);
    }
    let rows = usize::from(time_name.is_empty())..=requests.len();
    let lines = rows.map(|row| columns.iter().map(|cells| &*cells[row]).collect::<Vec<_>>().join(",") + "\n");
    let log = PlantedLog {
        file_name: "own.csv",
        text: lines.collect(),
        requests: requests.iter().map(|(request, _)| *request).collect(),
        answers: [
            format!("_{time_unit}"),
            if logs_both { format!("=end_{time_unit}") } else { format!("=latency_{latency_unit}") },
        ],
    };
    (log, (is_ordered && !is_coarse) || zero_us > 0 || !["", "t"].contains(&time_name))
}

/// Whether the header names the units, and no column could be a status or a count without saying so.
fn has_clear_header(log: &PlantedLog) -> bool {
    let names: Vec<&str> = log.text.lines().next().unwrap().split(',').collect();
    let has_plain_status = !names.contains(&"status") || log.text.contains(",failed\n") || log.text.contains(",503\n");
    names.iter().any(|name| name.starts_with("latency_"))
        && has_plain_status
        && ["state", "is_leader", "connection", "keys", "revision"].iter().all(|name| !names.contains(name))
}

/// Whether the import asked, and said how to name the columns, but did not offer the true reading.
fn asks_for_columns(problem: &str) -> bool {
    problem.starts_with(NOT_OFFERED) && problem.contains("--column")
}

/// `ROUND_TRIP_SEEDS=0..5000` runs other cases, and `--nocapture` shows how often the import warns or asks.
#[test]
fn import_returns_or_offers_the_planted_requests() {
    let seeds = std::env::var("ROUND_TRIP_SEEDS").unwrap_or_else(|_| "0..40".to_owned());
    let (first, end) = seeds.split_once("..").expect("ROUND_TRIP_SEEDS is a range");
    let mut failures = Vec::new();
    let mut counts = BTreeMap::new();
    // The same for logs without decoys, which may cause questions.
    let mut plain_counts = BTreeMap::from([(Import::Asked, 0)]);
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        let (log, shows_its_clock) = write_log(seed);
        match log.import() {
            Ok(Import::Asked) if has_clear_header(&log) => {
                println!("seed {seed}: asked about {:?}", log.text.lines().next());
                failures.push(seed);
            }
            Ok(import) => {
                *counts.entry(import).or_insert(0) += 1;
                if log.text.lines().next().unwrap().split(',').count() == 2 {
                    *plain_counts.entry(import).or_default() += 1;
                }
            }
            Err(problem)
                if asks_for_columns(&problem) && (!shows_its_clock || problem.contains("too many columns")) =>
            {
                *counts.entry(Import::NotOffered).or_default() += 1;
            }
            Err(problem) => {
                let head: Vec<_> = log.text.lines().take(3).collect();
                println!("seed {seed}, {:?}, {head:?}: {problem}", log.answers);
                failures.push(seed);
            }
        }
    }
    println!("{counts:?}");
    assert!(failures.is_empty(), "wrong for the seeds {failures:?}");
    assert!(2 * plain_counts[&Import::Asked] < plain_counts.values().sum(), "{plain_counts:?}");
}
