//! Wraps prose at words.

use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter};

use crate::Width;

/// A line never begins with one of these, because it belongs to the number before it.
const UNITS: [&str; 3] = ["ms", "s", "%"];

/// Wraps a paragraph. All lines but the first are indented by two more than it, and a word that does not fit stays whole.
pub fn wrap(paragraph: &str, width: Width) -> Vec<String> {
    let text = paragraph.trim_start_matches(' ');
    let indent = &paragraph[..paragraph.len() - text.len()];
    let hanging_indent = format!("{indent}  ");
    let options = Options::new(width.prose)
        .initial_indent(indent)
        .subsequent_indent(&hanging_indent)
        .break_words(false)
        .word_separator(WordSeparator::Custom(split_words))
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::wrap(text, options).into_iter().map(String::from).collect()
}

/// Wraps a message on standard error. Hints and indented lines stay whole, because users copy commands from them.
pub fn wrap_message(message: &str, width: Width) -> String {
    let lines = message.split('\n').flat_map(|line| {
        let is_verbatim = width == Width::UNLIMITED || line.starts_with(' ') || line.starts_with("hint: ");
        if is_verbatim { vec![line.to_owned()] } else { wrap(line, width) }
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Splits at spaces, except before a unit and within a `command`.
fn split_words(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let mut words = Vec::new();
    let mut start = 0;
    let mut is_in_command = false;
    for (index, character) in line.char_indices() {
        let rest = &line[index..];
        if character != ' ' && line[..index].ends_with(' ') && !is_in_command && !begins_with_unit(rest) {
            words.push(Word::from(&line[start..index]));
            start = index;
        }
        if character == '`' {
            is_in_command = !is_in_command && rest[1..].contains('`');
        }
    }
    words.push(Word::from(&line[start..]));
    Box::new(words.into_iter())
}

fn begins_with_unit(text: &str) -> bool {
    let word = text.split([' ', ',', '.', ';', ':', ')']).next().unwrap_or_default();
    UNITS.contains(&word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn breaks_between_words_and_indents_what_follows() {
        let width = Width::from_columns(9);
        assert_eq!(wrap("one two three four", width), ["one two", "  three", "  four"]);
        assert_eq!(wrap("  A: one two", width), ["  A: one", "    two"]);
        assert_eq!(wrap("a  b", width), ["a  b"]);
        assert_eq!(wrap("a well-known-word", width), ["a", "  well-known-word"]);
        assert_eq!(wrap("", width), [""]);
    }

    #[test]
    fn keeps_units_and_commands_together() {
        let width = Width::from_columns(9);
        assert_eq!(wrap("took 481 ms.", width), ["took", "  481 ms."]);
        assert_eq!(wrap("run `recorder down` now", width), ["run", "  `recorder down`", "  now"]);
        assert_eq!(wrap("a `lone mark", width), ["a `lone", "  mark"]);
    }

    #[test]
    fn messages_keep_their_hints_whole() {
        let message = "error: no member\nhint: run: recorder up\n  recorder status";
        let expected = "error: no\n  member\nhint: run: recorder up\n  recorder status";
        assert_eq!(wrap_message(message, Width::from_columns(9)), expected);
        assert_eq!(wrap_message(message, Width::UNLIMITED), message);
    }
}
