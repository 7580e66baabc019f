//! Compares the znode tree of Kafka 3.9 with Highwater's.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::tools::{Tree, ZnodeInfo};

/// Timestamps and addresses, which vary between runs.
const VOLATILE_FIELDS: [&str; 5] = ["timestamp", "host", "port", "endpoints", "jmx_port"];
/// Randomly generated IDs.
const RANDOM_ID_FIELDS: [&str; 2] = ["topic_id", "id"];
/// Subtrees that belong to ZooKeeper itself or only to Highwater.
const IGNORED_PREFIXES: [&str; 2] = ["/zookeeper", "/highwater"];

/// A rule that allows an intentional difference.
#[derive(Clone, Copy, Debug)]
pub struct IntendedDifference {
    /// The step after which the rule applies, or empty for every step.
    pub step: &'static str,
    /// Path pattern, in which `*` matches any one component.
    pub path: &'static str,
    /// JSON field, or empty for the whole znode.
    pub field: &'static str,
    /// Returns whether a given pair of Kafka and Highwater values is allowed. A missing value is
    /// null.
    pub allows: fn(&Value, &Value) -> bool,
    pub reason: &'static str,
}

/// A znode or field that differs between the trees. A missing value is null.
#[derive(Clone, PartialEq, Debug)]
pub struct Difference {
    pub path: String,
    /// JSON field, or empty for the whole znode.
    pub field: String,
    pub kafka: Value,
    pub ours: Value,
}

impl std::fmt::Display for Difference {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (kafka, ours) = (&self.kafka, &self.ours);
        write!(
            f,
            "{} {}: Kafka {kafka}, ours {ours}",
            self.path, self.field
        )
    }
}

impl Difference {
    #[must_use]
    pub fn is_allowed_by(&self, rule: &IntendedDifference) -> bool {
        let (path, pattern) = (self.path.split('/'), rule.path.split('/'));
        let same_length = path.clone().count() == pattern.clone().count();
        let part_matches = |(part, expected): (&str, &str)| expected == "*" || part == expected;
        let applies =
            same_length && path.zip(pattern).all(part_matches) && self.field == rule.field;
        applies && (rule.allows)(&self.kafka, &self.ours)
    }
}

/// Returns all differences between Kafka's tree and Highwater's.
#[must_use]
pub fn differences(kafka: &Tree, ours: &Tree) -> Vec<Difference> {
    let is_compared = |path: &&String| {
        !IGNORED_PREFIXES
            .iter()
            .any(|prefix| path.starts_with(prefix))
    };
    let paths: BTreeSet<&String> = kafka
        .keys()
        .chain(ours.keys())
        .filter(is_compared)
        .collect();
    let mut diffs = Vec::new();
    for path in paths {
        let (kafka, ours) = (to_json(kafka.get(path)), to_json(ours.get(path)));
        compare_fields(path, "", &kafka, &ours, &mut diffs);
    }
    diffs
}

/// Converts a znode to JSON, or to null if it does not exist.
fn to_json(znode: Option<&ZnodeInfo>) -> Value {
    let Some(znode) = znode else {
        return Value::Null;
    };
    let text = znode.data.as_deref().unwrap_or_default();
    let content = serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
    match (content, znode.is_ephemeral) {
        (content, false) => content,
        (Value::Object(mut fields), true) => {
            // Mark ephemeral znodes with a field name that Kafka does not use.
            fields.insert("(ends with a session)".to_owned(), Value::Bool(true));
            Value::Object(fields)
        }
        (content, true) => Value::from(format!("{content} (ends with a session)")),
    }
}

fn compare_fields(
    path: &str,
    name: &str,
    kafka: &Value,
    ours: &Value,
    diffs: &mut Vec<Difference>,
) {
    if let (Value::Object(kafka), Value::Object(ours)) = (kafka, ours) {
        let names: BTreeSet<&String> = kafka.keys().chain(ours.keys()).collect();
        for field in names {
            let field_value =
                |object: &Map<String, Value>| object.get(field).cloned().unwrap_or_default();
            let field = match name {
                "" => field.clone(),
                name => format!("{name}.{field}"),
            };
            compare_fields(path, &field, &field_value(kafka), &field_value(ours), diffs);
        }
    } else if !values_match(name, kafka, ours) {
        diffs.push(Difference {
            path: path.to_owned(),
            field: name.to_owned(),
            kafka: kafka.clone(),
            ours: ours.clone(),
        });
    }
}

/// Compares two values of a field. Volatile and random values only need the same shape.
fn values_match(name: &str, kafka: &Value, ours: &Value) -> bool {
    let kind = |value: &Value| match value {
        Value::String(text) if RANDOM_ID_FIELDS.contains(&name) => text.len(),
        Value::String(_) => 1,
        Value::Number(_) => 2,
        Value::Array(values) => 100 + values.len(),
        _ => 3,
    };
    let sorted = |value: &Value| {
        let mut names: Vec<String> = value
            .as_array()
            .into_iter()
            .flatten()
            .map(Value::to_string)
            .collect();
        names.sort();
        names
    };
    if VOLATILE_FIELDS.contains(&name) || RANDOM_ID_FIELDS.contains(&name) {
        kind(kafka) == kind(ours)
    } else if name == "isr" {
        // The ISR is compared as a set. Its order is irrelevant, because leader election follows
        // the order of the replicas.
        kind(kafka) == kind(ours) && sorted(kafka) == sorted(ours)
    } else {
        kafka == ours
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(nodes: &[(&str, &str)]) -> Tree {
        let znode = |data: &str| ZnodeInfo {
            data: (!data.is_empty()).then(|| data.to_owned()),
            version: 0,
            is_ephemeral: false,
        };
        nodes
            .iter()
            .map(|(path, data)| ((*path).to_owned(), znode(data)))
            .collect()
    }

    fn difference_lines(kafka: &Tree, ours: &Tree) -> Vec<String> {
        let all = differences(kafka, ours);
        all.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn tree_comparison_ignores_only_volatile_values() {
        let kafka = tree(&[
            ("/controller", r#"{"brokerid":0,"timestamp":"1"}"#),
            ("/cluster/id", r#"{"id":"hQgOW922Qku8vVDq8NDs5w"}"#),
            ("/controller_epoch", "1"),
            ("/consumers", ""),
        ]);
        let same = tree(&[
            ("/controller", r#"{"timestamp":"2","brokerid":0}"#),
            ("/cluster/id", r#"{"id":"AQgOW922Qku8vVDq8NDs5w"}"#),
            ("/controller_epoch", "1"),
            ("/consumers", ""),
            ("/highwater/commit", "7"),
        ]);
        assert_eq!(difference_lines(&kafka, &same), [""; 0]);
        let changes = [
            ("/controller", r#"{"brokerid":1,"timestamp":"1"}"#),
            ("/controller", r#"{"brokerid":0,"timestamp":1}"#),
            ("/controller", r#"{"brokerid":0}"#),
            ("/cluster/id", r#"{"id":"short"}"#),
            ("/controller_epoch", "2"),
            ("/consumers", "{}"),
            ("/more", ""),
        ];
        for (path, data) in changes {
            let mut other = kafka.clone();
            other.extend(tree(&[(path, data)]));
            let seen = difference_lines(&kafka, &other);
            assert!(seen.len() == 1 && seen[0].starts_with(path), "{seen:?}");
            assert_eq!(difference_lines(&other, &kafka).len(), 1);
        }
    }

    #[test]
    fn intended_difference_must_match_field_and_values() {
        let rule = IntendedDifference {
            step: "",
            path: "/brokers/topics/*/partitions/*/state",
            field: "leader_epoch",
            allows: |kafka, ours| ours.as_i64() < kafka.as_i64(),
            reason: "",
        };
        let mut difference = Difference {
            path: "/brokers/topics/t/partitions/0/state".to_owned(),
            field: "leader_epoch".to_owned(),
            kafka: Value::from(2),
            ours: Value::from(1),
        };
        assert!(difference.is_allowed_by(&rule));
        std::mem::swap(&mut difference.kafka, &mut difference.ours);
        assert!(!difference.is_allowed_by(&rule));
        std::mem::swap(&mut difference.kafka, &mut difference.ours);
        difference.field = "leader".to_owned();
        assert!(!difference.is_allowed_by(&rule));
    }
}
