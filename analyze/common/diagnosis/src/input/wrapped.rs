//! Joins a JSON record that a terminal or a web page has wrapped over several lines.

use serde::de::IgnoredAny;
use telemetry::log::is_record_start;

use super::file::Location;

/// A record with more lines was cut off, and other text follows it.
const LINES_MAX: usize = 40;

/// The lines since the beginning of a record that has not ended.
#[derive(Debug, Default)]
pub(super) struct WrappedRecord(Vec<(Location, String)>);

impl WrappedRecord {
    /// Whether a line must go through [`Self::push`].
    pub(super) fn wants(&self, line: &str) -> bool {
        !self.0.is_empty() || begins_record(line)
    }

    /// Adds a line, and returns those that are ready: the whole record, or the lines as they were if they form none.
    pub(super) fn push(&mut self, location: Location, line: &str) -> Vec<(Location, String)> {
        let mut ready = if is_record_start(line) { self.finish() } else { Vec::new() };
        self.0.push((location, line.to_owned()));
        if let Some(record) = self.join() {
            ready.push((self.finish()[0].0, record));
        } else if self.0.len() == LINES_MAX || !begins_record(&self.0[0].1) {
            ready.extend(self.finish());
        }
        ready
    }

    /// Returns the lines that are still held.
    pub(super) fn finish(&mut self) -> Vec<(Location, String)> {
        std::mem::take(&mut self.0)
    }

    fn join(&self) -> Option<String> {
        self.0.last().filter(|(_, last)| self.0.len() > 1 && last.trim_end().ends_with('}'))?;
        let text = String::from_iter(self.0.iter().map(|(_, line)| line.as_str()));
        serde_json::from_str::<IgnoredAny>(&text[text.find("{\"level\"")?..]).ok().map(|_| text)
    }
}

fn begins_record(line: &str) -> bool {
    !line.trim_end().ends_with('}') && is_record_start(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    const RECORD: &str = r#"Mar 02 cp1: {"level":"warn","msg":"slow fdatasync","took":"1.5s","steps":{"a":"b c"}}"#;

    fn read(lines: &[&str]) -> Vec<String> {
        let mut record = WrappedRecord::default();
        let mut ready = Vec::from_iter(lines.iter().flat_map(|line| record.push(Location::default(), line)));
        ready.extend(record.finish());
        ready.into_iter().map(|(_, line)| line).collect()
    }

    #[test]
    fn joins_a_record_at_any_width_and_keeps_other_lines() {
        for cut in 22..RECORD.len() - 1 {
            let (head, tail) = RECORD.split_at(cut);
            assert_eq!(read(&[head, tail, "other"]), [RECORD, "other"]);
            assert_eq!(read(&[head, "other", RECORD]), [head, "other", RECORD]);
        }
    }
}
