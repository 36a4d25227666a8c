//! Writes a frame as comma-separated values with a header.

use std::borrow::Cow;

use polars::prelude::*;
use polars_io::prelude::{CsvWriter, SerWriter};

/// Writes the frame, one row a line. A missing value is empty, so empty text is quoted.
pub fn write(frame: &DataFrame, out: &mut Vec<u8>) -> PolarsResult<()> {
    let columns = frame.columns().iter().map(|column| {
        let guarded = match column.str() {
            Ok(texts) => texts.apply_values(guard_formula).into_column(),
            Err(_) => column.clone(),
        };
        guarded.with_name(guard_formula(column.name()).as_ref().into())
    });
    // Readers skip an empty line, and so would lose its row.
    let missing = if frame.width() == 1 { r#""""# } else { "" };
    CsvWriter::new(out).with_null_value(missing.into()).finish(&mut DataFrame::new(frame.height(), columns.collect())?)
}

/// Marks text that a spreadsheet would run as a formula with an apostrophe.
fn guard_formula(text: &str) -> Cow<'_, str> {
    if text.trim_start().starts_with(['=', '+', '-', '@']) { format!("'{text}").into() } else { text.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_value_of_a_single_column_is_no_empty_line() {
        let mut out = Vec::new();
        write(&df!("n" => [None, Some(1_i64)]).unwrap(), &mut out).unwrap();
        assert_eq!(out, b"n\n\"\"\n1\n");
    }

    #[test]
    fn empty_text_is_no_missing_value_and_numbers_keep_every_digit() {
        let frame = df!(
            "a,b" => [Some(""), None, Some("x\"y"), Some("line\nbreak"), Some("é; '")],
            "float" => [Some(1.0), Some(0.1 + 0.2), None, Some(f64::NEG_INFINITY), Some(1.5e-9)],
            "bool" => [Some(true), Some(false), None, None, None],
        )
        .expect("a frame");
        let mut out = Vec::new();
        write(&frame, &mut out).expect("csv");
        let expected = "\"a,b\",float,bool\n\"\",1.0,true\n,0.30000000000000004,false\n\"x\"\"y\",,\n\"line\nbreak\",-inf,\n\
                        é; ',1.5e-9,\n";
        assert_eq!(String::from_utf8(out).expect("text"), expected);
    }
}
