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
            parent: within,
        } = self;
        write!(
            f,
            "{request}, {field}: Kafka {kafka}, Highwater {highwater}"
        )?;
        match within.is_empty() {
            true => Ok(()),
            false => write!(f, "\n  in {within}"),
        }
    }
}

/// Returns all differences between the responses to one step.
#[must_use]
pub(crate) fn differences(kafka: &[Exchange], highwater: &[Exchange]) -> Vec<Difference> {
    let mut found = Vec::new();
    for (kafka, highwater) in kafka.iter().zip(highwater) {
        if kafka.request != highwater.request {
            break;
        }
        found.extend(compare_outcomes(
            &kafka.request,
            &kafka.outcome,
            &highwater.outcome,
        ));
    }
    let requests = |said: &[Exchange]| {
        let requests: Vec<&str> = said.iter().map(|said| said.request.as_str()).collect();
        requests.join(", ")
    };
    // Follow-up requests depend on earlier responses, so the request lists can differ too.
    if found.is_empty() && requests(kafka) != requests(highwater) {
        found.push(Difference {
            request: kafka
                .first()
                .map_or("nothing", |said| &said.request)
                .to_owned(),
            field: "requests that follow".to_owned(),
            kafka: requests(kafka),
            highwater: requests(highwater),
            parent: String::new(),
        });
    }
    found
}

/// Returns all differences between two outcomes of `request`.
fn compare_outcomes(
    request: &str,
    kafka: &RequestOutcome,
    highwater: &RequestOutcome,
) -> Vec<Difference> {
    let mut found = Vec::new();
    match (kafka, highwater) {
        (RequestOutcome::Message(kafka), RequestOutcome::Message(highwater)) => {
            compare_values(request, "", (kafka, highwater), &mut found);
        }
        _ if kafka == highwater => {}
        _ => found.push(Difference {
            request: request.to_owned(),
            field: "answer".to_owned(),
            kafka: describe_outcome(kafka),
            highwater: describe_outcome(highwater),
            parent: String::new(),
        }),
    }
    found
}

fn describe_outcome(answer: &RequestOutcome) -> String {
    match answer {
        RequestOutcome::Message(value) => value.to_string(),
        RequestOutcome::Closed => "closed".to_owned(),
        RequestOutcome::TimedOut => "silence".to_owned(),
        RequestOutcome::Unreadable(why) => format!("unreadable: {why}"),
    }
}

fn compare_values(request: &str, path: &str, pair: (&Value, &Value), found: &mut Vec<Difference>) {
    let before = found.len();
    let below = |name: &str| match path {
        "" => name.to_owned(),
        _ => format!("{path}.{name}"),
    };
    if let (Value::List(kafka), Value::List(highwater)) = pair
        && (is_named(path) || kafka.len() != highwater.len())
        && let (Some(kafka), Some(highwater)) = (by_name(kafka), by_name(highwater))
    {
        return compare_by_name(request, path, (&kafka, &highwater), found);
    }
    match pair {
        (Value::List(kafka), Value::List(highwater)) if kafka.len() == highwater.len() => {
            for pair in kafka.iter().zip(highwater) {
                compare_values(request, path, pair, found);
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
                    compare_values(request, &below(name), (kafka, highwater), found);
                }
            }
            for difference in found.iter_mut().skip(before) {
                if difference.parent.is_empty() {
                    difference.parent = pair.0.to_string();
                }
            }
        }
        (kafka, highwater) if kafka == highwater => {}
        (kafka, highwater) => found.push(Difference {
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
// RENAME is_named is_keyed_by_name
fn is_named(path: &str) -> bool {
    const NAMED: [&str; 4] = [
        "configs",
        "api_keys",
        "supported_features",
        "finalized_features",
    ];
    let field = path.rsplit('.').next().unwrap_or_default();
    NAMED.contains(&field)
}

/// Indexes elements by their first non-empty field (a topic has either a name or an ID). Returns
/// `None` if that field is not unique.
// RENAME by_name index_by_name
fn by_name(items: &[Value]) -> Option<BTreeMap<String, &Value>> {
    let mut named = BTreeMap::new();
    for item in items {
        let Value::Fields(fields) = item else {
            return None;
        };
        let mut names = fields.iter().map(|(_, name)| name.to_string());
        let name = names.find(|name| name != "\"\"")?;
        if named.insert(name, item).is_some() {
            return None;
        }
    }
    Some(named)
}

/// Compares elements with the same name. For arrays keyed by name, the path includes it:
/// `configs["retention.ms"].value`.
fn compare_by_name(
    request: &str,
    path: &str,
    (kafka, highwater): (&BTreeMap<String, &Value>, &BTreeMap<String, &Value>),
    found: &mut Vec<Difference>,
) {
    let none = Value::leaf("none");
    let all: BTreeSet<&String> = kafka.keys().chain(highwater.keys()).collect();
    for name in all {
        let path = match is_named(path) {
            true => format!("{path}[{name}]"),
            false => path.to_owned(),
        };
        let pair = [kafka, highwater].map(|side| side.get(name).copied().unwrap_or(&none));
        compare_values(request, &path, (pair[0], pair[1]), found);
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
        let found = compare_outcomes("Produce v9", &message(0, 1), &message(3, 1));
        assert_eq!(found.len(), 1);
        assert_eq!(
            found[0].to_string(),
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
            let found = compare_outcomes("ListOffsets v1", &one(0, 5), &one(code, offset));
            found
                .into_iter()
                .map(|difference| difference.field)
                .collect::<Vec<_>>()
        };
        assert_eq!(fields(3, -1), ["error_code"]);
        assert_eq!(fields(0, -1), ["offset"]);
    }

    #[test]
    fn arrays_of_different_length_yield_one_difference() {
        let found = compare_outcomes("Produce v9", &message(0, 2), &message(0, 1));
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].field, "partitions");
        let found = compare_outcomes("Produce v9", &message(0, 1), &message(0, 0));
        let missing = (found[0].kafka.as_str(), found[0].highwater.as_str());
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
        let found = compare_outcomes(
            "DescribeConfigs v4",
            &all(&[("a", 1), ("c", 3)]),
            &all(&[("a", 2), ("b", 2), ("c", 3)]),
        );
        let fields: Vec<&str> = found.iter().map(|found| found.field.as_str()).collect();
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
        let found = compare_outcomes("Fetch v13", &all(&["a", "b", "c"]), &all(&["a", "c"]));
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].kafka, "{topic: \"\", topic_id: b}");
    }

    #[test]
    fn closed_connection_differs_from_timeout() {
        assert_eq!(
            compare_outcomes("Fetch v4", &RequestOutcome::Closed, &RequestOutcome::Closed),
            []
        );
        let found = compare_outcomes(
            "Fetch v4",
            &RequestOutcome::Closed,
            &RequestOutcome::TimedOut,
        );
        assert_eq!(found[0].field, "answer");
    }
}
// RENAME all said exchange
// RENAME all answer outcome
// RENAME all within parent
// RENAME all below child_path
// RENAME all named index
// RENAME all found diffs
// RENAME all why reason
