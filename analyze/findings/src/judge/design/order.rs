//! The order in which labels are listed.

use std::cmp::Ordering;

/// Orders labels for reading: by words, and by value where they contain numbers, so that `delay20` comes before
/// `delay100`.
pub fn reading_order(a: &str, b: &str) -> Ordering {
    words_and_numbers(a).cmp(&words_and_numbers(b)).then_with(|| a.cmp(b))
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
