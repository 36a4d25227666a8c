//! Prints the differences between manifests.

use crate::conclusions::compare::differences::Difference;

use crate::layout::{MISSING, TextTable};

/// Returns the differences as printed lines: short values in columns, long ones below each other.
pub fn describe(differences: &[Difference], [a, b]: &[String; 2]) -> Vec<String> {
    const SHORT: usize = 22;
    if differences.is_empty() {
        return vec!["the runs have the same settings and environment, as far as recorded".to_owned()];
    }
    let is_short =
        |row: &&Difference| [&row.a, &row.b].into_iter().flatten().all(|value| value.chars().count() <= SHORT);
    let (short, long): (Vec<&Difference>, Vec<&Difference>) = differences.iter().partition(is_short);
    let mut lines = vec![String::new(), "differences in settings and environment:".to_owned()];
    let value = |value: &Option<String>| value.clone().unwrap_or(MISSING.to_owned());
    if !short.is_empty() {
        let table = TextTable::for_rows(&short)
            .text("field", |row| row.field.clone())
            .text(a, |row| value(&row.a))
            .text(b, |row| value(&row.b));
        lines.extend(table.table().to_string().lines().map(str::to_owned));
    }
    for row in long {
        lines.extend([
            format!("{}:", row.field),
            format!("  {a}: {}", value(&row.a)),
            format!("  {b}: {}", value(&row.b)),
        ]);
    }
    lines
}
