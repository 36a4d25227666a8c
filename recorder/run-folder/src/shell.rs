//! Quotes words in the commands that messages suggest.

use std::path::Path;

use crate::DEFAULT_RESULTS_DIR;

/// Returns ` --dir DIR` for a suggested command, or nothing for the default results folder.
pub fn dir_option(results: &Path) -> String {
    if results == Path::new(DEFAULT_RESULTS_DIR) {
        return String::new();
    }
    format!(" --dir {}", quoted(&results.to_string_lossy()))
}

/// Quotes a word for a shell.
pub fn quoted(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_=,.:/%+".contains(c));
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_survive_a_shell() {
        assert_eq!(quoted("pulse:500ms/400ms"), "pulse:500ms/400ms");
        assert_eq!(quoted("kill target=etcd1"), "'kill target=etcd1'");
        assert_eq!(quoted("it's"), r"'it'\''s'");
        assert_eq!(quoted(""), "''");
    }
}
