//! Expands ranges in plans to lists of rounded values.

use recorder_system::error::{Error, Result};
use run_folder::units::{Quantity, Scale};

/// Maximum number of values of one option; more are probably a mistake.
pub(super) const COUNT_MAX: u64 = 1_000;

/// Returns `count` values (at least 2) between `from` and `to`, both included exactly, in the unit of `from`. The error
/// lacks the name of the option.
pub(super) fn values(from: &str, to: &str, count: u64, scale: Scale) -> Result<Vec<String>> {
    let quantity = |text: &str| {
        Quantity::parse_non_negative(text)
            .ok_or_else(|| format!("{text:?} is not a number with a unit, such as 20ms, 5%, 1mbit or 16"))
    };
    let (first, last) = (quantity(from)?, quantity(to)?);
    // Zero may be typed without a unit.
    let first = if first.is_zero() { first.in_unit_of(last).unwrap_or(first) } else { first };
    let last = last.in_unit_of(first).ok_or_else(|| {
        Error::new(format!("from = {from:?} and to = {to:?} have incompatible units"))
            .hint("use the same unit for both")
    })?;
    if first.size() >= last.size() {
        return Err(Error::new(format!("from = {from:?} must be less than to = {to:?}")));
    }
    if scale == Scale::Log && first.is_zero() {
        return Err(Error::new(format!("a logarithmic range cannot start at {from:?}"))
            .hint("set `from` above 0, or use scale = \"linear\""));
    }
    let mut values = vec![first];
    for at in 1..count - 1 {
        values.extend(first.towards(last, at as f64 / (count - 1) as f64, scale));
    }
    values.push(last);
    if let Some(pair) = values.windows(2).find(|pair| pair[0].size() >= pair[1].size()) {
        return Err(Error::new(format!(
            "count = {count} is too high for this range: adjacent values round to {} and {}",
            pair[0], pair[1]
        ))
        .hint("lower `count`, or widen the range"));
    }
    Ok(values.iter().map(Quantity::to_string).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_the_list_that_a_person_would_type() {
        let check = |from, to, count, scale, expected: &[&str]| {
            assert_eq!(values(from, to, count, scale).unwrap(), expected, "{from} to {to}");
        };
        check("1ms", "100ms", 6, Scale::Log, &["1ms", "2.51ms", "6.31ms", "15.8ms", "39.8ms", "100ms"]);
        check("10ms", "1s", 3, Scale::Log, &["10ms", "100ms", "1000ms"]);
        check("5%", "20%", 4, Scale::Linear, &["5%", "10%", "15%", "20%"]);
        check("0", "10%", 3, Scale::Linear, &["0%", "5%", "10%"]);
        check("100kbit", "10mbit", 3, Scale::Log, &["100kbit", "1000kbit", "10000kbit"]);
        check("1", "64", 7, Scale::Log, &["1", "2", "4", "8", "16", "32", "64"]);
        check("0.5", "2.5", 3, Scale::Linear, &["0.5", "1.5", "2.5"]);
        // The ends are not rounded.
        check("1.2345ms", "98.765ms", 2, Scale::Log, &["1.2345ms", "98.765ms"]);
    }

    #[test]
    fn ranges_that_make_no_list_are_refused_with_the_reason() {
        let cases = [
            ("0ms", "9ms", 3, Scale::Log),
            ("1ms", "9%", 3, Scale::Linear),
            ("1", "9ms", 3, Scale::Linear),
            ("9ms", "1ms", 3, Scale::Linear),
            ("1s", "1000ms", 3, Scale::Linear),
            ("leader", "follower", 3, Scale::Linear),
            ("1", "3", 5, Scale::Linear),
        ];
        let errors = cases.map(|(from, to, count, scale)| values(from, to, count, scale).expect_err(from));
        insta::assert_snapshot!(errors.map(|error| error.to_string()).join("\n"));
    }
}
