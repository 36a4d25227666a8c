//! Formats counts, ratios, sizes and durations, and makes foreign text safe to print.

/// Formats a count with its thousands apart, as in `12,345`.
pub fn grouped(count: u64) -> String {
    let digits = count.to_string();
    let groups: Vec<_> = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
    groups.join(",")
}

/// Formats a count with its noun, as in `1 run` and `1,200 runs`. A negative count is 0.
pub fn counted(count: impl TryInto<u64>, noun: &str) -> String {
    let count = count.try_into().unwrap_or(0);
    format!("{} {noun}{}", grouped(count), if count == 1 { "" } else { "s" })
}

/// Formats how often something happened, as in `once` and `3 times`.
pub fn times(count: u64) -> String {
    if count == 1 { "once".to_owned() } else { counted(count, "time") }
}

/// Formats a ratio with three digits, which keep the ends of an interval apart: `0.012`, `0.87`, `12.3`, `145`.
pub fn ratio_in_words(ratio: f64) -> String {
    let decimals = match ratio {
        0.0 => 0,
        ..0.001 => return "<0.001".to_owned(),
        ..0.3 => 3,
        ..10.0 => 2,
        ..100.0 => 1,
        9999.5.. => return ">9999".to_owned(),
        _ => 0,
    };
    format!("{ratio:.decimals$}")
}

/// Formats a ratio more roughly, for findings: `x1.25`, `x44`.
pub fn factor(ratio: f64) -> String {
    match ratio {
        9.95.. => format!("x{ratio:.0}"),
        2.0.. => format!("x{ratio:.1}"),
        0.01.. => format!("x{ratio:.2}"),
        _ => format!("x{ratio:.4}"),
    }
}

/// Formats a size, as in `20 kB` or `33.6 MB`.
pub fn bytes_in_words(bytes: u64) -> String {
    match bytes {
        ..1000 => counted(bytes, "byte"),
        1000..999_500 => format!("{:.0} kB", bytes as f64 / 1e3),
        999_500..999_950_000 => format!("{:.1} MB", bytes as f64 / 1e6),
        _ => format!("{:.1} GB", bytes as f64 / 1e9),
    }
}

/// Formats a measured duration with two or three digits, as in `7.8 s` or `455 ms`.
pub fn duration(seconds: f64) -> String {
    match seconds {
        ..0.00995 => format!("{:.1} ms", seconds * 1e3),
        ..0.9995 => format!("{:.0} ms", seconds * 1e3),
        ..9.95 => format!("{seconds:.1} s"),
        ..180.0 => format!("{seconds:.0} s"),
        ..10_800.0 => format!("{:.0} min", seconds / 60.0),
        _ => format!("{:.0} h", seconds / 3600.0),
    }
}

/// Formats a requested duration, without rounding.
pub fn exact_duration(us: u64) -> String {
    if us < 1_000_000 { format!("{} ms", us as f64 / 1e3) } else { format!("{} s", us as f64 / 1e6) }
}

/// Replaces the characters that could control a terminal, or reverse its text, with `?`. The result is one line.
pub fn printable(text: &str) -> String {
    text.replace(is_unprintable, "?")
}

/// Like [`printable`], but keeps line ends and tabs.
pub fn printable_lines(text: &str) -> String {
    text.replace(|character| is_unprintable(character) && !matches!(character, '\n' | '\t'), "?")
}

fn is_unprintable(character: char) -> bool {
    character.is_control() || matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_have_thousands_and_plurals() {
        assert_eq!(
            [0, 1, 999, 1_234_567].map(|count| counted(count, "run")),
            ["0 runs", "1 run", "999 runs", "1,234,567 runs"]
        );
    }

    #[test]
    fn undefined_ratio_is_not_called_large() {
        let ratios = [0.012, 12.34, 145.2, 1e5, f64::NAN].map(ratio_in_words);
        assert_eq!(ratios, ["0.012", "12.3", "145", ">9999", "NaN"]);
    }

    #[test]
    fn sizes_do_not_round_up_to_a_thousand() {
        let sizes = [999, 20_480, 999_600, 33_554_432, 999_990_000].map(bytes_in_words);
        assert_eq!(sizes, ["999 bytes", "20 kB", "1.0 MB", "33.6 MB", "1.0 GB"]);
    }

    #[test]
    fn escapes_and_changes_of_direction_are_replaced() {
        assert_eq!(printable("é\u{1b}[2J\u{202e}a\n"), "é?[2J?a?");
        assert_eq!(printable_lines("é\u{1b}[2J\u{202e}a\n\t"), "é?[2J?a\n\t");
    }
}
