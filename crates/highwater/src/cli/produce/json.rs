//! Parses records in the JSON format that `highwater consume -o json` prints.

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Map, Value};
use views::records::decode_hex;

/// A record from one line of input.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct JsonRecord {
    pub(super) partition: Option<usize>,
    pub(super) timestamp_ms: Option<i64>,
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
    pub(super) headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// The fields that must not repeat. A derived `Deserialize` rejects a duplicate field, whereas
/// [`Value`] keeps the last one.
#[derive(Deserialize)]
#[expect(dead_code, reason = "only the deserialization error is used")]
struct UniqueFields {
    partition: Option<IgnoredAny>,
    timestamp: Option<IgnoredAny>,
    key: Option<IgnoredAny>,
    key_hex: Option<IgnoredAny>,
    value: Option<IgnoredAny>,
    value_hex: Option<IgnoredAny>,
    headers: Option<Vec<UniqueFields>>,
}

/// Parses one line, or returns the reason why it is invalid.
///
/// Unknown fields are rejected and the value is required. Otherwise a misspelled field or an
/// unrelated JSON document would become a tombstone.
pub(super) fn parse_record(line: &[u8]) -> Result<JsonRecord, String> {
    let parsed = serde_json::from_slice(line).map_err(|error| describe_error(&error))?;
    let Value::Object(mut object) = parsed else {
        return Err("it is not a JSON object".to_owned());
    };
    let has_value = object.contains_key("value") || object.contains_key("value_hex");
    object.remove("topic");
    object.remove("offset");
    let record = JsonRecord {
        partition: take_integer(&mut object, "partition")?,
        timestamp_ms: take_integer(&mut object, "timestamp")?,
        key: take_bytes(&mut object, "key")?,
        value: take_bytes(&mut object, "value")?,
        headers: match object.remove("headers") {
            None | Some(Value::Null) => Vec::new(),
            Some(Value::Array(headers)) => {
                let headers = headers.into_iter().map(parse_header);
                let headers = headers.collect::<Result<_, _>>();
                headers.map_err(|reason| format!("invalid header: {reason}"))?
            }
            Some(_) => return Err("\"headers\" must be an array".to_owned()),
        },
    };
    reject_remaining_fields(&object)?;
    serde_json::from_slice::<UniqueFields>(line).map_err(|error| describe_error(&error))?;
    match has_value {
        true => Ok(record),
        false => Err("\"value\" is missing; use null for a tombstone".to_owned()),
    }
}

fn describe_error(error: &serde_json::Error) -> String {
    let reason = error.to_string().replace(" at line 1 column", " at column");
    format!("invalid JSON: {reason}")
}

fn parse_header(header: Value) -> Result<(Vec<u8>, Option<Vec<u8>>), String> {
    let Value::Object(mut object) = header else {
        return Err("it is not a JSON object".to_owned());
    };
    let key = take_bytes(&mut object, "key")?;
    let value = take_bytes(&mut object, "value")?;
    reject_remaining_fields(&object)?;
    Ok((key.ok_or("\"key\" is missing or null")?, value))
}

fn reject_remaining_fields(object: &Map<String, Value>) -> Result<(), String> {
    match object.keys().next() {
        Some(name) => Err(format!("unknown field {name:?}")),
        None => Ok(()),
    }
}

fn take_integer<T: TryFrom<i64>>(
    object: &mut Map<String, Value>,
    name: &str,
) -> Result<Option<T>, String> {
    let Some(value) = object.remove(name).filter(|value| !value.is_null()) else {
        return Ok(None);
    };
    let integer = value.as_i64().filter(|integer| *integer >= -1);
    match integer.and_then(|integer| T::try_from(integer).ok()) {
        Some(integer) => Ok(Some(integer)),
        None => Err(format!("{name:?} must be a non-negative integer")),
    }
}

/// Removes the field `name`, which contains text, or `{name}_hex`, which contains arbitrary bytes.
fn take_bytes(object: &mut Map<String, Value>, name: &str) -> Result<Option<Vec<u8>>, String> {
    let hex_name = format!("{name}_hex");
    match (object.remove(name), object.remove(&hex_name)) {
        (Some(_), Some(_)) => Err(format!("it has both {name:?} and {hex_name:?}")),
        (None | Some(Value::Null), None) => Ok(None),
        (Some(Value::String(text)), None) => Ok(Some(text.into_bytes())),
        (Some(_), None) => Err(format!("{name:?} must be a string or null")),
        (None, Some(digits)) => match digits.as_str().and_then(decode_hex) {
            Some(bytes) => Ok(Some(bytes)),
            None => Err(format!("{hex_name:?} must be pairs of hexadecimal digits")),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_fields_are_parsed() {
        let line = br#"{"topic":"t","offset":4,"partition":2,"timestamp":-1,"key_hex":"fF00",
            "value":null,"headers":[{"key":"h","value":""},{"key":"h","value":null}]}"#;
        let expected = JsonRecord {
            partition: Some(2),
            timestamp_ms: Some(-1),
            key: Some(vec![0xff, 0]),
            value: None,
            headers: vec![(b"h".to_vec(), Some(Vec::new())), (b"h".to_vec(), None)],
        };
        assert_eq!(parse_record(line), Ok(expected));
    }

    #[test]
    fn invalid_record_is_rejected_with_field_name() {
        for (line, reason) in [
            (r#"{"value":"a""#, "invalid JSON"),
            (r#"["a"]"#, "not a JSON object"),
            (r#"{"key":"a"}"#, r#""value" is missing"#),
            (r#"{"key":"a","vaule":"b"}"#, r#"unknown field "vaule""#),
            (r#"{"value":{"id":1}}"#, "must be a string"),
            (r#"{"value":"a","value_hex":"61"}"#, "both"),
            (r#"{"value_hex":"616"}"#, "hexadecimal"),
            (r#"{"value_hex":"+6"}"#, "hexadecimal"),
            (r#"{"value":"a","partition":-1}"#, r#""partition" must"#),
            (r#"{"value":"a","timestamp":1.5}"#, r#""timestamp" must"#),
            (r#"{"value":"a","headers":{"h":"v"}}"#, "must be an array"),
            (
                r#"{"value":"a","headers":[{"value":"v"}]}"#,
                "invalid header",
            ),
        ] {
            let error = parse_record(line.as_bytes()).expect_err(line);
            assert!(error.contains(reason), "{line}: {error}");
        }
    }
}
