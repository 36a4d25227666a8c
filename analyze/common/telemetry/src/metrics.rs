//! Parses metrics as text: Prometheus' exposition format, OpenMetrics, and the output of `promtool tsdb dump`.

mod known;
pub mod probers;
pub mod prometheus;

use serde::{Deserialize, Serialize};

pub use self::known::Metric;
use crate::time::from_unix_seconds;

/// Larger timestamps are in milliseconds, smaller ones in seconds, as in OpenMetrics.
const MILLISECONDS_FROM: f64 = 1e11;
const SCRAPE_PREFIX: &str = "# laggard scrape ";

/// A line with a value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sample<'a> {
    /// Name of the metric, with a suffix such as `_bucket`.
    pub name: &'a str,
    /// The text between the braces.
    labels: &'a str,
    /// The value, which is finite.
    pub value: f64,
    /// The line's timestamp.
    pub unix_ns: Option<i64>,
}

impl<'a> Sample<'a> {
    /// Parses a line; `None` for comments, values that are not finite, and anything else.
    pub fn parse(line: &'a str) -> Option<Self> {
        let (name, rest) = line.split_at(line.find(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != ':')?);
        let (labels, rest) = match rest.strip_prefix('{') {
            Some(labels) => split_labels(labels)?,
            None => ("", rest),
        };
        // An exemplar follows a `#`.
        let mut words = rest.strip_prefix([' ', '\t'])?.split_whitespace().take_while(|word| *word != "#");
        let value = words.next()?.parse().ok().filter(|value: &f64| value.is_finite())?;
        let unix_ns = match words.next() {
            Some(timestamp) => Some(parse_timestamp(timestamp)?),
            None => None,
        };
        let sample = Self { name, labels, value, unix_ns };
        let name = if name.is_empty() { sample.label("__name__")? } else { name };
        words.next().is_none().then_some(Self { name, ..sample })
    }

    /// Returns the names and values of the labels. Escapes in values are kept.
    pub fn labels(&self) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let mut rest = self.labels;
        std::iter::from_fn(move || {
            let (label, tail) = split_label(rest)?;
            rest = tail;
            Some(label)
        })
    }

    /// Returns the value of a label.
    pub fn label(&self, name: &str) -> Option<&'a str> {
        self.labels().find(|(key, _)| *key == name).map(|(_, value)| value)
    }
}

/// Returns the samples of a page.
pub fn samples(page: &str) -> impl Iterator<Item = Sample<'_>> {
    page.lines().filter_map(Sample::parse)
}

/// Returns the samples of a page whose names begin with `prefix`.
pub fn samples_with_prefix<'a>(page: &'a str, prefix: &str) -> std::vec::IntoIter<Sample<'a>> {
    samples_with_prefixes(page, &[prefix]).into_iter()
}

/// Returns the samples of a page whose names begin with one of `prefixes`, without parsing the others.
///
/// The recorder calls it during a run. A lazy iterator would be compiled with the caller, which may not be optimised.
pub fn samples_with_prefixes<'a>(page: &'a str, prefixes: &[&str]) -> Vec<Sample<'a>> {
    let lines = page.lines().filter(|line| prefixes.iter().any(|prefix| line.starts_with(prefix)));
    lines.filter_map(Sample::parse).collect()
}

fn parse_timestamp(text: &str) -> Option<i64> {
    let number: f64 = text.parse().ok()?;
    from_unix_seconds(if number >= MILLISECONDS_FROM { number / 1e3 } else { number })
}

/// Splits `name="value"` off the start of a list of labels.
fn split_label(text: &str) -> Option<((&str, &str), &str)> {
    let (name, rest) = text.trim_start_matches([',', ' ']).split_once("=\"")?;
    let end = crate::log::closing_quote(rest)?;
    (!name.contains('}')).then(|| ((name, &rest[..end]), &rest[end + 1..]))
}

/// Splits the text after an opening brace into the labels and the text after the closing brace.
fn split_labels(text: &str) -> Option<(&str, &str)> {
    let mut rest = text;
    while let Some((_, tail)) = split_label(rest) {
        rest = tail;
    }
    Some((&text[..text.len() - rest.len()], rest.trim_start_matches([',', ' ']).strip_prefix('}')?))
}

/// When and from which member a page was fetched. The recorder writes it as a comment above each page that it saves.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Scrape {
    /// The time of the request, as in RFC 3339.
    pub time: String,
    /// The member's name.
    pub member: Option<String>,
}

impl Scrape {
    /// Parses the comment.
    pub fn parse(line: &str) -> Option<Self> {
        serde_json::from_str(line.strip_prefix(SCRAPE_PREFIX)?).ok()
    }

    /// Returns the comment, the two metrics that Prometheus adds to a scrape, and the page, if there was a response.
    pub fn with_page(&self, page: Option<&str>, duration_s: f64) -> String {
        let comment = serde_json::to_string(self).expect("a scrape has only strings");
        let up = u8::from(page.is_some());
        let page = page.unwrap_or_default().trim_end();
        format!("{SCRAPE_PREFIX}{comment}\nup {up}\nscrape_duration_seconds {duration_s:.4}\n{page}\n")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn timestamp_is_not_taken_for_the_value() {
        for line in [
            r#"m{job="etcd"} 3 1772413323456"#,
            r#"m{job="etcd",} 3e+00 1772413323.456 # {trace="a"} 7"#,
            r#"{__name__="m", job="etcd"} 3 1772413323456"#,
        ] {
            let sample = Sample::parse(line).unwrap();
            let parsed = (sample.name, sample.label("job"), sample.value, sample.unix_ns);
            assert_eq!(parsed, ("m", Some("etcd"), 3.0, Some(1_772_413_323_456_000_000)), "{line}");
        }
    }

    #[test]
    fn ignores_other_lines() {
        for line in ["", "# HELP m 3", "m", "m NaN", "m{a=\"b} 3", "m{a} 3", "took 3 seconds", "m 1 2 3", "{} 1"] {
            assert_eq!(Sample::parse(line), None, "{line}");
        }
    }

    #[test]
    fn saved_scrape_has_its_comment_and_samples() {
        let scrape = Scrape { time: "2026-03-02T01:02:03Z".into(), member: Some("a\"\nb".into()) };
        let text = scrape.with_page(Some("m 5"), 0.25);
        assert_eq!(Scrape::parse(text.lines().next().unwrap()), Some(scrape));
        let values: Vec<_> = samples(&text).map(|sample| (sample.name, sample.value)).collect();
        assert_eq!(values, [("up", 1.0), ("scrape_duration_seconds", 0.25), ("m", 5.0)]);
    }

    proptest! {
        #![proptest_config(crate::seeded())]

        #[test]
        fn reads_any_labels(labels in prop::collection::vec(("[a-z]{1,3}", r#"([a-zé{}=, #]|\\"|\\\\){0,6}"#), 0..4), value in -1e9..1e9) {
            let written: Vec<_> = labels.iter().map(|(name, value)| format!("{name}=\"{value}\"")).collect();
            let line = format!("m{{{}}} {value:e}", written.join(","));
            let sample = Sample::parse(&line).unwrap();
            prop_assert_eq!(sample.value, value);
            prop_assert!(sample.labels().eq(labels.iter().map(|(name, value)| (name.as_str(), value.as_str()))));
        }

        #[test]
        fn damaged_line_does_not_panic(line in r#"[mé{}="\\, 0-9.e#]{0,24}"#) {
            if let Some(sample) = Sample::parse(&line) {
                prop_assert!(sample.value.is_finite() && sample.labels().count() <= line.len());
            }
        }
    }
}
