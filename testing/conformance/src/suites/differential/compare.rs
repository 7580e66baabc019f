//! Finds the fields in which the responses of Kafka and Highwater differ.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::response::{Exchange, RequestOutcome};
use super::tree::Value;

/// One field that differs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Difference {
    /// API name and version, such as `Produce v9`.
    pub(crate) request: String,
    /// Field path without array indexes, such as `responses.partition_responses.error_code`.
    pub(crate) field: String,
    pub(crate) kafka: String,
    pub(crate) highwater: String,
    /// The structure in Kafka's response that contains the field.
    pub(crate) parent: String,
}

impl Difference {
    /// Returns a key that identifies this difference and stays the same while the sequence is
    /// shrunk.
    #[must_use]
    pub(crate) fn signature(&self) -> String {
        let name = self.request.split(' ').next().unwrap_or_default();
        let short = |text: &str| match text.len() {
            ..=12 => text.to_owned(),
            _ => "…".to_owned(),
        };
        format!(
            "{name} {}: {} {}",
            self.field,
            short(&self.kafka),
            short(&self.highwater)
        )
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            request,
            field,
            kafka,
            highwater,
            parent,
        } = self;
        write!(
            f,
            "{request}, {field}: Kafka {kafka}, Highwater {highwater}"
        )?;
        match parent.is_empty() {
            true => Ok(()),
            false => write!(f, "\n  in {parent}"),
        }
    }
}

/// Returns all differences between the responses to one step.
#[must_use]
pub(crate) fn differences(kafka: &[Exchange], highwater: &[Exchange]) -> Vec<Difference> {
    let mut diffs = Vec::new();
    for (kafka, highwater) in kafka.iter().zip(highwater) {
        if kafka.request != highwater.request {
            break;
        }
        diffs.extend(compare_outcomes(
            &kafka.request,
            &kafka.outcome,
            &highwater.outcome,
        ));
    }
    let requests = |exchange: &[Exchange]| {
        let requests: Vec<&str> = exchange
            .iter()
            .map(|exchange| exchange.request.as_str())
            .collect();
        requests.join(", ")
    };
    // Follow-up requests depend on earlier responses, so the request lists can differ too.
    if diffs.is_empty() && requests(kafka) != requests(highwater) {
        diffs.push(Difference {
            request: kafka
                .first()
                .map_or("nothing", |exchange| &exchange.request)
                .to_owned(),
            field: "requests that follow".to_owned(),
            kafka: requests(kafka),
            highwater: requests(highwater),
            parent: String::new(),
        });
    }
    diffs
}

/// Returns all differences between two outcomes of `request`.
pub(super) fn compare_outcomes(
    request: &str,
    kafka: &RequestOutcome,
    highwater: &RequestOutcome,
) -> Vec<Difference> {
    let mut diffs = Vec::new();
    match (kafka, highwater) {
        (RequestOutcome::Message(kafka), RequestOutcome::Message(highwater)) => {
            compare_values(request, "", (kafka, highwater), &mut diffs);
        }
        _ if kafka == highwater => {}
        _ => diffs.push(Difference {
            request: request.to_owned(),
            field: "answer".to_owned(),
            kafka: describe_outcome(kafka),
            highwater: describe_outcome(highwater),
            parent: String::new(),
        }),
    }
    diffs
}

fn describe_outcome(outcome: &RequestOutcome) -> String {
    match outcome {
        RequestOutcome::Message(value) => value.to_string(),
        RequestOutcome::Closed => "closed".to_owned(),
        RequestOutcome::TimedOut => "silence".to_owned(),
        RequestOutcome::Unreadable(reason) => format!("unreadable: {reason}"),
    }
}

fn compare_values(request: &str, path: &str, pair: (&Value, &Value), diffs: &mut Vec<Difference>) {
    let before = diffs.len();
    let child_path = |name: &str| match path {
        "" => name.to_owned(),
        _ => format!("{path}.{name}"),
    };
    if let (Value::List(kafka), Value::List(highwater)) = pair
        && (is_keyed_by_name(path) || kafka.len() != highwater.len())
        && let (Some(kafka), Some(highwater)) = (index_by_name(kafka), index_by_name(highwater))
    {
        return compare_by_name(request, path, (&kafka, &highwater), diffs);
    }
    match pair {
        (Value::List(kafka), Value::List(highwater)) if kafka.len() == highwater.len() => {
            for pair in kafka.iter().zip(highwater) {
                compare_values(request, path, pair, diffs);
            }
        }
        (Value::Fields(kafka), Value::Fields(highwater))
            if kafka.len() == highwater.len()
                && kafka
                    .iter()
                    .zip(highwater)
                    .all(|(one, other)| one.0 == other.0) =>
        {
            // If the error codes differ, differences in the other fields are only a consequence.
            let is_error = |name: &str| name == "error_code";
            let fields = kafka.iter().zip(highwater);
            let errors_differ = fields
                .clone()
                .any(|(one, other)| is_error(&one.0) && one != other);
            for ((name, kafka), (_, highwater)) in fields {
                if !errors_differ || is_error(name) {
                    compare_values(request, &child_path(name), (kafka, highwater), diffs);
                }
            }
            for difference in diffs.iter_mut().skip(before) {
                if difference.parent.is_empty() {
                    difference.parent = pair.0.to_string();
                }
            }
        }
        (kafka, highwater) if kafka == highwater => {}
        (kafka, highwater) => diffs.push(Difference {
            request: request.to_owned(),
            field: path.to_owned(),
            kafka: kafka.to_string(),
            highwater: highwater.to_string(),
            parent: String::new(),
        }),
    }
}

/// Returns whether the array at `path` is keyed by name. For configs, API versions and features,
/// one side may have more entries than the other.
fn is_keyed_by_name(path: &str) -> bool {
    const KEYED_ARRAYS: [&str; 4] = [
        "configs",
        "api_keys",
        "supported_features",
        "finalized_features",
    ];
    let field = path.rsplit('.').next().unwrap_or_default();
    KEYED_ARRAYS.contains(&field)
}

/// Indexes elements by their first non-empty field (a topic has either a name or an ID). Returns
/// `None` if that field is not unique.
fn index_by_name(items: &[Value]) -> Option<BTreeMap<String, &Value>> {
    let mut index = BTreeMap::new();
    for item in items {
        let Value::Fields(fields) = item else {
            return None;
        };
        let mut names = fields.iter().map(|(_, name)| name.to_string());
        let name = names.find(|name| name != "\"\"")?;
        if index.insert(name, item).is_some() {
            return None;
        }
    }
    Some(index)
}

/// Compares elements with the same name. For arrays keyed by name, the path includes it:
/// `configs["retention.ms"].value`.
fn compare_by_name(
    request: &str,
    path: &str,
    (kafka, highwater): (&BTreeMap<String, &Value>, &BTreeMap<String, &Value>),
    diffs: &mut Vec<Difference>,
) {
    let none = Value::leaf("none");
    let all: BTreeSet<&String> = kafka.keys().chain(highwater.keys()).collect();
    for name in all {
        let path = match is_keyed_by_name(path) {
            true => format!("{path}[{name}]"),
            false => path.to_owned(),
        };
        let pair = [kafka, highwater].map(|side| side.get(name).copied().unwrap_or(&none));
        compare_values(request, &path, (pair[0], pair[1]), diffs);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(code: i16, partitions: usize) -> RequestOutcome {
        let partition =
            Value::fields([("index", Value::leaf(0)), ("error_code", Value::leaf(code))]);
        RequestOutcome::Message(Value::fields([(
            "partitions",
            Value::List(vec![partition; partitions]),
        )]))
    }

    #[test]
    fn difference_names_field_and_both_values() {
        assert_eq!(
            compare_outcomes("Produce v9", &message(0, 1), &message(0, 1)),
            []
        );
        let diffs = compare_outcomes("Produce v9", &message(0, 1), &message(3, 1));
        assert_eq!(diffs.len(), 1);
        assert_eq!(
            diffs[0].to_string(),
            "Produce v9, partitions.error_code: Kafka 0, Highwater 3\n  in {index: 0, error_code: \
             0}"
        );
    }

    #[test]
    fn different_error_code_hides_other_differences() {
        let one = |code: i16, offset: i64| {
            let fields = [
                ("offset", Value::leaf(offset)),
                ("error_code", Value::leaf(code)),
            ];
            RequestOutcome::Message(Value::fields(fields))
        };
        let fields = |code, offset| {
            let diffs = compare_outcomes("ListOffsets v1", &one(0, 5), &one(code, offset));
            diffs
                .into_iter()
                .map(|difference| difference.field)
                .collect::<Vec<_>>()
        };
        assert_eq!(fields(3, -1), ["error_code"]);
        assert_eq!(fields(0, -1), ["offset"]);
    }

    #[test]
    fn arrays_of_different_length_yield_one_difference() {
        let diffs = compare_outcomes("Produce v9", &message(0, 2), &message(0, 1));
        assert_eq!(diffs.len(), 1);
        assert_eq!(diffs[0].field, "partitions");
        let diffs = compare_outcomes("Produce v9", &message(0, 1), &message(0, 0));
        let missing = (diffs[0].kafka.as_str(), diffs[0].highwater.as_str());
        assert_eq!(missing, ("{index: 0, error_code: 0}", "none"));
    }

    #[test]
    fn configs_are_matched_by_name() {
        let all = |settings: &[(&str, i32)]| {
            let settings = settings.iter().map(|(name, value)| {
                Value::fields([("name", Value::leaf(name)), ("value", Value::leaf(value))])
            });
            RequestOutcome::Message(Value::fields([(
                "configs",
                Value::List(settings.collect()),
            )]))
        };
        let diffs = compare_outcomes(
            "DescribeConfigs v4",
            &all(&[("a", 1), ("c", 3)]),
            &all(&[("a", 2), ("b", 2), ("c", 3)]),
        );
        let fields: Vec<&str> = diffs.iter().map(|diffs| diffs.field.as_str()).collect();
        assert_eq!(fields, ["configs[a].value", "configs[b]"]);
    }

    #[test]
    fn unnamed_topics_are_matched_by_id() {
        let all = |ids: &[&str]| {
            let topics = ids.iter().map(|id| {
                let name = Value::leaf("\"\"");
                Value::fields([("topic", name), ("topic_id", Value::leaf(id))])
            });
            RequestOutcome::Message(Value::fields([(
                "responses",
                Value::List(topics.collect()),
            )]))
        };
        let diffs = compare_outcomes("Fetch v13", &all(&["a", "b", "c"]), &all(&["a", "c"]));
        assert_eq!(diffs.len(), 1);
        assert_eq!(diffs[0].kafka, "{topic: \"\", topic_id: b}");
    }

    #[test]
    fn closed_connection_differs_from_timeout() {
        assert_eq!(
            compare_outcomes("Fetch v4", &RequestOutcome::Closed, &RequestOutcome::Closed),
            []
        );
        let diffs = compare_outcomes(
            "Fetch v4",
            &RequestOutcome::Closed,
            &RequestOutcome::TimedOut,
        );
        assert_eq!(diffs[0].field, "answer");
    }
}
