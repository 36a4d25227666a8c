//! Formats counts, and makes foreign text safe to print.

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
    fn escapes_and_changes_of_direction_are_replaced() {
        assert_eq!(printable("é\u{1b}[2J\u{202e}a\n"), "é?[2J?a?");
        assert_eq!(printable_lines("é\u{1b}[2J\u{202e}a\n\t"), "é?[2J?a\n\t");
    }
}
