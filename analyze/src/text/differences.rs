//! Prints the differences between manifests.

use crate::effects::compare::differences::Difference;
use crate::output::text::{MISSING, TextTable};

/// Returns the differences as printed lines: short values in columns, long ones below each other.
pub(super) fn lines(differences: &[Difference]) -> Vec<String> {
    const SHORT: usize = 44;
    let is_short =
        |row: &&Difference| [&row.a, &row.b].into_iter().flatten().all(|value| value.chars().count() <= SHORT);
    let (short, long): (Vec<&Difference>, Vec<&Difference>) = differences.iter().partition(is_short);
    let mut lines = Vec::new();
    let value = |value: &Option<String>| value.clone().unwrap_or(MISSING.to_owned());
    if !short.is_empty() {
        let table = TextTable::of_rows(&short)
            .text("field", |row| row.field.clone())
            .text("A", |row| value(&row.a))
            .text("B", |row| value(&row.b));
        lines.extend(table.table().to_string().lines().map(str::to_owned));
    }
    for row in long {
        lines.extend([format!("{}:", row.field), format!("  A: {}", value(&row.a)), format!("  B: {}", value(&row.b))]);
    }
    lines
}
