//! The order in which labels, faults and groups of requests are listed.

use std::cmp::Ordering;

use run_folder::phases::Phase;
use run_folder::spec::Effect;
use run_folder::units::Quantity;

/// Orders labels for reading: by words, and by value where they contain numbers, so that `delay20` comes before
/// `delay100`, and `size256` before `size4KiB`.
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

/// Splits a text into pairs of words and the number that follows them. Numbers are thousandths of their base unit.
fn words_and_numbers(mut text: &str) -> Vec<(&str, u128)> {
    let mut parts = Vec::new();
    while let Some(start) = text.find(|c: char| c.is_ascii_digit()) {
        let (words, rest) = text.split_at(start);
        let (size, length) = leading_number(rest);
        parts.push((words, (size * 1e3) as u128));
        text = &rest[length..];
    }
    parts.push((text, 0));
    parts
}

/// Returns the size and the length of the number that a text begins with. Without a unit, a dot ends it, as in `3.5.10`.
fn leading_number(text: &str) -> (f64, usize) {
    let word = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '.').next().unwrap_or_default();
    if word.ends_with(char::is_alphabetic)
        && let Ok(quantity) = word.parse::<Quantity>()
    {
        return (quantity.size(), word.len());
    }
    let digits = text.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
    (digits.parse().unwrap_or_default(), digits.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_ordered_by_their_value_in_any_unit() {
        let sorted: [&[&str]; 4] = [
            &["size256_x", "size1kB_x", "size4KiB_x", "size64KiB_x", "size1MB_x"],
            &["rtt0", "rtt500us", "rtt0.75ms", "rtt100ms", "rtt1s", "rtt2.5s", "rtt1m30s"],
            &["etcd3.5.9", "etcd3.5.10", "etcd3.10"],
            &["baseline", "delay20_full", "delay20_mid", "delay100_mid"],
        ];
        for labels in sorted {
            assert!(labels.is_sorted_by(|a, b| reading_order(a, b).is_lt()), "{labels:?}");
        }
    }
}
