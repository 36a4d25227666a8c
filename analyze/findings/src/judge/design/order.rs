//! The order in which labels, faults and groups of requests are listed.

use std::cmp::Ordering;

use run_folder::phases::Phase;
use run_folder::spec::Effect;

/// Orders labels for reading: by words, and by value where they contain numbers, so that `delay20` comes before
/// `delay100`.
pub fn reading_order(a: &str, b: &str) -> Ordering {
    words_and_numbers(a).cmp(&words_and_numbers(b)).then_with(|| a.cmp(b))
}

/// Orders faults by their kind, and then by their strength in any unit.
pub fn effect_order(a: Effect, b: Effect) -> Ordering {
    let [own, other] = [a, b].map(|effect| effect.severity().unwrap_or(0.0));
    a.kind().cmp(b.kind()).then(own.total_cmp(&other)).then_with(|| reading_order(&a.to_string(), &b.to_string()))
}

/// Orders names of groups of requests, such as `etcd1, before`, key by key. Phases are in order of time.
pub fn group_order(a: &str, b: &str) -> Ordering {
    let keys = a.split(", ").zip(b.split(", ")).map(|(a, b)| {
        let [own, other] = [a, b].map(|key| Phase::ALL.iter().position(|phase| phase.as_str() == key));
        own.cmp(&other).then_with(|| reading_order(a, b))
    });
    keys.fold(Ordering::Equal, Ordering::then).then_with(|| a.cmp(b))
}

fn words_and_numbers(text: &str) -> Vec<(String, u64)> {
    let mut parts = vec![(String::new(), 0_u64)];
    for c in text.chars() {
        let last = parts.last_mut().expect("there is always a part");
        match c.to_digit(10) {
            Some(digit) => last.1 = last.1.saturating_mul(10).saturating_add(digit.into()),
            None if last.1 > 0 => parts.push((c.to_string(), 0)),
            None => last.0.push(c),
        }
    }
    parts
}
