use std::time::Duration;

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::*;

#[test]
fn spellings_have_their_documented_meaning() {
    for (text, unit, expected) in [
        ("1m30s", Unit::SECOND, 90.0),
        ("9 min 20 s", Unit::SECOND, 560.0),
        ("1h0m0.5s", Unit::MILLISECOND, 3_600_500.0),
        ("-1m30s", Unit::SECOND, -90.0),
        ("-0m30s", Unit::SECOND, -30.0),
        ("+.5 s", Unit::MILLISECOND, 500.0),
        ("5.s", Unit::SECOND, 5.0),
        ("200µs", Unit::MILLISECOND, 0.2),
        ("2000ns", Unit::MICROSECOND, 2.0),
        ("2.5", Unit::SECOND, 2.5),
        ("1e-3", Unit::SECOND, 0.001),
        ("8Gi", Unit::BYTE, 8_589_934_592.0),
        ("1G", Unit::BYTE, 1e9),
        ("100MiB", Unit::BYTE, 104_857_600.0),
        ("100M", Unit::BYTE, 1e8),
        ("1KB", Unit::BYTE, 1000.0),
        ("1kib", Unit::BYTE, 1024.0),
        ("800Kbit", Unit::BIT_PER_SECOND, 8e5),
        ("1GBIT", Unit::BIT_PER_SECOND, 1e9),
        ("0.5 %", Unit::FRACTION, 0.005),
        ("0.5", Unit::FRACTION, 0.5),
        ("100 ops/s", Unit::PER_SECOND, 100.0),
    ] {
        assert_eq!(parse_in(text, unit), Ok(expected), "{text}");
    }
}

#[test]
fn ambiguous_and_malformed_texts_are_refused() {
    for text in ["", "s", "1m30", "30s1m", "1s1s", "1m-30s", "1 30s", "1..5s", "1,5s", "infs", "NaN", "1e999", "1M"] {
        assert!(parse_in(text, Unit::SECOND).is_err(), "{text}");
    }
    for text in ["100m", "1G500M", "1mbit", "1iB", "5%"] {
        assert!(parse_in(text, Unit::BYTE).is_err(), "{text}");
    }
    assert_eq!(Quantity::parse_non_negative("-1ms"), None);
}

const TIME_UNITS: [(&str, Duration); 5] = [
    ("h", Duration::from_secs(3600)),
    ("m", Duration::from_secs(60)),
    ("s", Duration::from_secs(1)),
    ("ms", Duration::from_millis(1)),
    ("us", Duration::from_micros(1)),
];

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(41), failure_persistence: None, cases: 1500, ..Default::default() })]

    #[test]
    fn times_in_several_units_are_the_sum_of_their_parts(
        parts in proptest::array::uniform5(proptest::option::of((0..1000_u32, select(&["", " "][..])))),
    ) {
        let mut text = String::new();
        let mut expected = Duration::ZERO;
        for (part, (name, length)) in parts.into_iter().zip(TIME_UNITS) {
            if let Some((count, space)) = part {
                text += &format!("{count}{space}{name}{space}");
                expected += length * count;
            }
        }
        let expected = (!text.is_empty()).then_some(expected.as_micros() as f64);
        prop_assert_eq!(parse_in(&text, Unit::MICROSECOND).ok(), expected);
    }

    #[test]
    fn sizes_are_powers_of_1000_or_with_an_i_of_1024(
        count in 0..100_000_u64,
        (prefix, power) in select(&[("k", 1), ("K", 1), ("M", 2), ("G", 3), ("g", 3)][..]),
        (infix, base) in select(&[("", 1000_u64), ("i", 1024)][..]),
        suffix in select(&["", "B", "b"][..]),
    ) {
        let text = format!("{count}{prefix}{infix}{suffix}");
        prop_assert_eq!(parse_in(&text, Unit::BYTE), Ok((count * base.pow(power)) as f64));
    }

    #[test]
    fn quantities_survive_formatting(number in -1e15..1e15, unit in select(UNITS)) {
        let parsed: Quantity = Quantity { number, unit, is_whole: false }.to_string().parse().unwrap();
        prop_assert_eq!((parsed.number, parsed.unit), (number, unit));
    }

    #[test]
    fn any_text_is_refused_or_survives_formatting(text in "(0|1|30|999|[-+.e mshµGiB%/]|inf|\\PC){0,6}|[0-9]{1,3}e-?[0-9]{1,3}(h|G|)") {
        if let Ok(quantity) = text.parse::<Quantity>() {
            let again: Quantity = quantity.to_string().parse().unwrap();
            prop_assert!(quantity.size().is_finite());
            prop_assert_eq!((again.number, again.unit), (quantity.number, quantity.unit));
        }
    }
}
