//! Writes a frame as a JSON array of objects, with the keys in the order of the columns.

use polars::prelude::*;
use serde::Serializer as _;
use serde_json::{Serializer, Value};

/// Writes the frame, one row a line. Numbers that are not finite become null, because JSON has none.
pub fn write(frame: &DataFrame, out: &mut Vec<u8>) {
    out.push(b'[');
    for row in 0..frame.height() {
        out.extend_from_slice(if row == 0 { b"\n" } else { b",\n" });
        let cells = frame.columns().iter().map(|column| (column.name().as_str(), value(column, row)));
        Serializer::new(&mut *out).collect_map(cells).expect("the keys are text");
    }
    out.extend_from_slice(b"\n]\n");
}

fn value(column: &Column, row: usize) -> Value {
    match column.get(row).expect("the row is in the frame") {
        AnyValue::Null => Value::Null,
        AnyValue::Boolean(value) => value.into(),
        AnyValue::UInt64(value) => value.into(),
        AnyValue::Int64(value) => value.into(),
        AnyValue::Float64(value) => value.into(),
        other => other.str_value().into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_and_endless_values_are_null_and_keys_keep_their_order() {
        let frame = df!("z" => [Some(1.5), None, Some(f64::NAN)], "a" => ["x\"y", "é", ""]).expect("a frame");
        let mut out = Vec::new();
        write(&frame, &mut out);
        let text = String::from_utf8(out).expect("text");
        assert_eq!(text, "[\n{\"z\":1.5,\"a\":\"x\\\"y\"},\n{\"z\":null,\"a\":\"é\"},\n{\"z\":null,\"a\":\"\"}\n]\n");
        assert!(serde_json::from_str::<Value>(&text).is_ok());
    }

    #[test]
    fn no_rows_are_an_empty_array() {
        let mut out = Vec::new();
        write(&DataFrame::empty(), &mut out);
        assert_eq!(serde_json::from_slice::<Value>(&out).expect("json"), Value::Array(Vec::new()));
    }
}
