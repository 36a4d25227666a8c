//! Finds in etcd's output why it refused its flags.

/// Start of the line with which Go's flag parser refuses a name.
pub const UNKNOWN_FLAG: &str = "flag provided but not defined";
/// Starts of the lines with which it refuses a value.
const INVALID_VALUE: [&str; 2] = ["invalid value ", "invalid boolean value "];
/// Message of the log entry about flags that parse, but are out of range or contradict each other.
const NOT_VERIFIED: &str = "failed to verify flags";

/// Returns etcd's reason for refusing its flags, if its output has one. The usage text that follows hides it otherwise.
pub fn refusal(output: &str) -> Option<String> {
    output.lines().rev().find_map(|line| {
        if line.starts_with(UNKNOWN_FLAG) || INVALID_VALUE.iter().any(|start| line.starts_with(start)) {
            return Some(line.to_owned());
        }
        if !line.contains(NOT_VERIFIED) {
            return None;
        }
        let entry: serde_json::Value = serde_json::from_str(line).ok()?;
        entry["error"].as_str().filter(|_| entry["msg"] == NOT_VERIFIED).map(str::to_owned)
    })
}
