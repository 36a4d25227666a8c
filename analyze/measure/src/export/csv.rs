//! Writes a frame as comma-separated values with a header.

use std::io::{self, Write};

use polars::prelude::*;
use serde_json::Number;

/// Writes the frame, one row a line. A missing value is empty, so empty text is quoted.
pub fn write(frame: &DataFrame, out: &mut Vec<u8>) -> PolarsResult<()> {
    let names = frame.columns().iter().map(|column| Ok(AnyValue::String(column.name())));
    write_line(names, out)?;
    (0..frame.height()).try_for_each(|row| write_line(frame.columns().iter().map(|column| column.get(row)), out))
}

fn write_line<'a>(cells: impl Iterator<Item = PolarsResult<AnyValue<'a>>>, out: &mut Vec<u8>) -> PolarsResult<()> {
    for (at, cell) in cells.enumerate() {
        if at > 0 {
            out.push(b',');
        }
        write_cell(&cell?, out)?;
    }
    out.push(b'\n');
    Ok(())
}

fn write_cell(cell: &AnyValue<'_>, out: &mut Vec<u8>) -> io::Result<()> {
    if let Some(text) = cell.get_str() {
        // A spreadsheet would run such text as a formula; the apostrophe marks it as text.
        let guard = if text.trim_start().starts_with(['=', '+', '-', '@']) { "'" } else { "" };
        return if text.is_empty() || text.contains(['"', ',', '\n', '\r']) {
            write!(out, "\"{guard}{}\"", text.replace('"', "\"\""))
        } else {
            write!(out, "{guard}{text}")
        };
    }
    match cell {
        AnyValue::Null => Ok(()),
        // Numbers are formatted as in JSON, which has only finite ones.
        AnyValue::Float64(value) => match Number::from_f64(*value) {
            Some(number) => write!(out, "{number}"),
            None => write!(out, "{value}"),
        },
        other => write!(out, "{other}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
