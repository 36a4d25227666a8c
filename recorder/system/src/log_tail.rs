//! Quotes the end of a program's log in an error, with the line that says why it exited.

use std::sync::LazyLock;

use itertools::Itertools;
use regex::bytes::Regex;

const LINES_QUOTED: usize = 5;

/// How zap, logrus, klog, capnslog, flag parsers and the runtimes of Go, Rust, Python, Java and Node report a fatal error.
static FATAL: LazyLock<Regex> = LazyLock::new(|| {
    let patterns = [
        r#"level"?[:=]"?(fatal|panic)"#,
        r"^F\d{4} | C \| |\b(FATAL|CRITICAL)\b",
        r"^(?i:panic|fatal|fatal error|error):|^flag provided but not defined|^thread .* panicked at",
        r"^[\w.]*(Error|Exception)\b",
    ];
    Regex::new(&format!("(?-u){}", patterns.join("|"))).expect("the patterns are valid")
});

/// Whether a line looks like the cause of an exit.
pub fn is_fatal(line: &[u8]) -> bool {
    FATAL.is_match(line)
}

/// Returns the last lines, indented. The last fatal line comes first if a stack trace or a usage text has displaced it.
pub fn quote(lines: &[&str]) -> String {
    let start = lines.len().saturating_sub(LINES_QUOTED);
    // etcd's logger has the error; the runtime's `panic:` after it repeats only the message.
    let mut fatal = lines.iter().positions(|line| is_fatal(line.as_bytes())).rev();
    let cause = fatal.next().map(|last| fatal.next().filter(|earlier| earlier + 1 == last).unwrap_or(last));
    let displaced = cause.filter(|cause| *cause < start).into_iter().flat_map(|cause| [lines[cause], "..."]);
    displaced.chain(lines[start..].iter().copied()).map(|line| format!("\n  {line}")).join("")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_is_quoted_before_a_long_stack_trace() {
        for cause in [
            &[r#"{"level":"panic","msg":"failed to commit","error":"no space left"}"#, "panic: failed to commit"][..],
            &["Error: unknown flag: --etcd"],
            &["Exception in thread \"main\" java.io.IOException: refused"],
            &["F1228 10:00:00.000001 1 main.go:9] leaderelection lost"],
        ] {
            let lines = [&["error: retrying", "started"], cause, &["at frame"; 40]].concat();
            assert_eq!(quote(&lines), format!("\n  {}\n  ...{}", cause[0], "\n  at frame".repeat(5)));
        }
    }
}
