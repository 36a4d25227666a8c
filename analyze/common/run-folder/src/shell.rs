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

/// Quotes a word for this system's shells.
pub fn quoted(word: &str) -> String {
    if cfg!(windows) { quoted_for_windows(word) } else { quoted_for_unix(word) }
}

/// Only double quotes work in both cmd.exe and PowerShell.
fn quoted_for_windows(word: &str) -> String {
    if !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || r"-_=.:/\+".contains(c)) {
        return word.to_owned();
    }
    // A backslash at the end of a path would escape the quote.
    let end = if word.ends_with('\\') { "." } else { "" };
    format!("\"{}{end}\"", word.replace('"', "\"\""))
}

fn quoted_for_unix(word: &str) -> String {
    // shlex would also quote `20%` and `a=1,b=2`, which the manual writes without quotes.
    if !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_=,.:/%+".contains(c)) {
        return word.to_owned();
    }
    shlex::Quoter::new().allow_nul(true).quote(word).expect("every character is allowed").into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_gets_double_quotes() {
        assert_eq!(quoted_for_windows(r"C:\Résultats\run1"), r"C:\Résultats\run1");
        assert_eq!(quoted_for_windows(r"My runs\"), r#""My runs\.""#);
        assert_eq!(quoted_for_windows("kind = 'put'"), r#""kind = 'put'""#);
    }

    #[test]
    fn words_survive_a_shell() {
        assert_eq!(quoted_for_unix("pulse:500ms/400ms"), "pulse:500ms/400ms");
        assert_eq!(quoted_for_unix("kill target=etcd1"), "'kill target=etcd1'");
        assert_eq!(quoted_for_unix("it's"), r#""it's""#);
        assert_eq!(quoted_for_unix(""), "''");
    }
}
