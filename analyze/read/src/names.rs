//! Puts the names that an author gave to labels and sweeps into what people read. Exports keep the labels. Also finds
//! the names that are nearest to a mistyped one.

use std::collections::BTreeMap;

use terminal_text::TextTable;

/// The name of each label and sweep that has one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Names(pub(crate) BTreeMap<String, String>);

impl Names {
    /// Returns the name of a label or a sweep.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Replaces the labels and sweeps in a text. A label that is a plain word, such as `baseline`, may also be prose, so
    /// it is replaced only where it heads the text, as in `baseline` or `baseline (3 members)`.
    pub fn apply(&self, text: &str) -> String {
        let mut result = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(start) = rest.find(is_label_char) {
            result.push_str(&rest[..start]);
            rest = &rest[start..];
            let word = &rest[..rest.find(|c| !is_label_char(c)).unwrap_or(rest.len())];
            let key = word.trim_end_matches(['.', ',']);
            let after = &rest[key.len()..];
            let is_heading = result.trim().is_empty() && (!after.starts_with(' ') || after.starts_with(" ("));
            match self.get(key) {
                Some(name) if is_heading || !key.chars().all(char::is_alphabetic) => result.push_str(name),
                _ => result.push_str(key),
            }
            result.push_str(&word[key.len()..]);
            rest = &rest[word.len()..];
        }
        result + rest
    }

    /// Replaces them in the headings, cells and opening sentences of a table. Its notes and hints keep the labels, which
    /// commands need.
    pub fn apply_to_table(&self, table: &mut TextTable) {
        if self.0.is_empty() {
            return;
        }
        let headings = table.columns.iter_mut().flat_map(|column| [&mut column.heading, &mut column.above]);
        let cells = table.rows.iter_mut().flat_map(|row| row.group.iter_mut().chain(&mut row.cells));
        for text in headings.chain(cells).chain(&mut table.leads) {
            *text = self.apply(text);
        }
        for appendix in &mut table.appendices {
            self.apply_to_table(appendix);
        }
    }
}

/// Sorts names by their similarity to a text, the most similar one first.
pub fn sort_by_likeness(names: &mut [impl AsRef<str>], text: &str) {
    let likeness = |name: &str| strsim::jaro_winkler(text, name);
    names.sort_by(|a, b| likeness(b.as_ref()).total_cmp(&likeness(a.as_ref())));
}

fn is_label_char(c: char) -> bool {
    c.is_alphanumeric() || "_-+=,.".contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_whole_labels_and_leaves_prose() {
        let pairs = [("loss5_mid", "mild loss"), ("baseline", "healthy"), ("loss0.5_mid", "loss5_mid")];
        let names = Names(pairs.map(|(label, name)| (label.to_owned(), name.to_owned())).into());
        for (text, expected) in [
            ("loss5_mid", "mild loss"),
            ("loss0.5_mid, loss5_mid and loss5_mid_leader.", "loss5_mid, mild loss and loss5_mid_leader."),
            ("20270102_115357_loss5_mid", "20270102_115357_loss5_mid"),
            ("baseline (3 members)", "healthy (3 members)"),
            ("baseline: no fault", "healthy: no fault"),
            (
                "baseline runs are missing, so there is no baseline",
                "baseline runs are missing, so there is no baseline",
            ),
            ("… 5 % ...", "… 5 % ..."),
        ] {
            assert_eq!(names.apply(text), expected);
        }
    }
}
