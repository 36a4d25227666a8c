//! Rounds and formats numbers for sentences, tables and axes.

pub use terminal_text::{counted, grouped, number, number_or_bound, ratio_in_words};

/// Multiples of 1, 2 or 5 times a power of ten within a range, at most `most` steps, and the decimals that they need.
pub fn round_values((from, to): (f64, f64), most: usize) -> (impl Iterator<Item = f64>, usize) {
    let least = (to - from).max(f64::MIN_POSITIVE) / most.max(1) as f64;
    let decade = 10_f64.powf(least.log10().floor());
    let steps = [1.0, 2.0, 5.0].map(|digit| digit * decade);
    let step = steps.into_iter().find(|&step| step >= least * (1.0 - 1e-9)).unwrap_or(10.0 * decade);
    let (first, last) = ((from / step - 1e-9).ceil() as i64, (to / step + 1e-9).floor() as i64);
    ((first..=last).map(move |at| at as f64 * step), (-step.log10().floor()).max(0.0) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_keep_four_digits() {
        let shown: Vec<_> = [0.0, 0.1234, 9.8765, 12.345, 123.45, 1234.5].map(number).into();
        assert_eq!(shown, ["0.000", "0.123", "9.877", "12.35", "123.5", "1234"]);
        assert_eq!([0, 999, 1_234_567].map(grouped), ["0", "999", "1,234,567"]);
        assert_eq!([counted(1, "run"), counted(1200, "run")], ["1 run", "1,200 runs"]);
    }
}
