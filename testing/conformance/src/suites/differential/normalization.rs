//! Normalizes responses by masking the values that differ between any two clusters: IDs, ports,
//! wall-clock times and error message texts.

use super::context::RunContext;
use super::tree::Value;

/// Fields that depend only on the machine's load.
const IGNORED_FIELDS: [&str; 1] = ["throttle_time_ms"];
/// Human-readable fields, of which only the presence is compared.
const MESSAGE_FIELDS: [&str; 3] = [
    "error_message",
    "batch_index_error_message",
    "documentation",
];
/// Length of a member ID that a consumer group generates.
const BASE64_UUID_LENGTH: usize = 22;
/// Common prefix of the resource names of all runs.
pub(crate) const RUN_PREFIX: &str = "run";

/// Returns a form of `value` that is equal for two brokers with the same behavior.
#[must_use]
pub(crate) fn normalize(value: Value, context: &RunContext) -> Value {
    normalize_field("", value, context)
}

fn normalize_field(name: &str, value: Value, context: &RunContext) -> Value {
    match value {
        Value::Leaf(text) => Value::Leaf(normalize_leaf(name, text, context)),
        Value::List(items) => {
            let items = items
                .into_iter()
                .filter(|item| !is_unrelated_to_run(item, context));
            let mut items: Vec<Value> = items
                .map(|item| normalize_field(name, item, context))
                .collect();
            // Brokers return most lists in hash table order. Only the order of records and replicas
            // is significant.
            let is_any_order = ["isr_nodes", "subscribed_topic_names", PARTITIONS_FIELD]
                .contains(&name)
                || items.iter().all(|item| matches!(item, Value::Fields(_)));
            if name != "records" && is_any_order {
                items = merge_topics(items);
                // Sort by the identifying fields first, because the error codes may differ.
                items.sort_by(|one, other| {
                    let by_identity = identifying_fields(one).cmp(&identifying_fields(other));
                    by_identity.then_with(|| one.cmp(other))
                });
            }
            Value::List(items)
        }
        Value::Fields(fields) => {
            let kept = fields.into_iter().filter(|(name, value)| {
                let is_empty = matches!(value, Value::Fields(fields) if fields.is_empty());
                !(IGNORED_FIELDS.contains(&name.as_str())
                    || name == "unknown_tagged_fields" && is_empty)
            });
            Value::Fields(
                kept.map(|(name, value)| {
                    let value = normalize_field(&name, value, context);
                    (name, value)
                })
                .collect(),
            )
        }
    }
}

fn identifying_fields(item: &Value) -> Vec<&(String, Value)> {
    const IDENTIFYING_FIELDS: [&str; 8] = [
        "name",
        "topic",
        "topic_id",
        "partition",
        "partition_index",
        "index",
        "resource_type",
        "resource_name",
    ];
    match item {
        Value::Fields(fields) => {
            let fields = fields.iter();
            fields
                .filter(|(name, _)| IDENTIFYING_FIELDS.contains(&name.as_str()))
                .collect()
        }
        _ => Vec::new(),
    }
}

/// Merges entries for the same topic. Kafka splits a topic's partitions over several entries if
/// other topics come between them.
fn merge_topics(items: Vec<Value>) -> Vec<Value> {
    let mut merged: Vec<Value> = Vec::new();
    for item in items {
        let part = partitions(&item);
        let existing = merged
            .iter_mut()
            .find(|other| part.is_some() && equal_except_partitions(other, &item));
        match (existing.and_then(partitions_mut), part) {
            (Some(all), Some(part)) => {
                all.extend(part.iter().cloned());
                all.sort();
            }
            _ => merged.push(item),
        }
    }
    merged
}

const PARTITIONS_FIELD: &str = "partitions";

fn partitions(item: &Value) -> Option<&Vec<Value>> {
    let Value::Fields(fields) = item else {
        return None;
    };
    match fields.iter().find(|(name, _)| name == PARTITIONS_FIELD)? {
        (_, Value::List(partitions)) => Some(partitions),
        _ => None,
    }
}

fn partitions_mut(item: &mut Value) -> Option<&mut Vec<Value>> {
    let Value::Fields(fields) = item else {
        return None;
    };
    match fields
        .iter_mut()
        .find(|(name, _)| name == PARTITIONS_FIELD)?
    {
        (_, Value::List(partitions)) => Some(partitions),
        _ => None,
    }
}

fn equal_except_partitions(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Fields(one), Value::Fields(other)) => {
            let rest = |fields: &[(String, Value)]| -> Vec<(String, Value)> {
                let rest = fields.iter().filter(|(name, _)| name != PARTITIONS_FIELD);
                rest.cloned().collect()
            };
            rest(one) == rest(other)
        }
        _ => false,
    }
}

fn normalize_leaf(name: &str, text: String, context: &RunContext) -> String {
    let number = || text.parse::<i64>().ok();
    match name {
        _ if MESSAGE_FIELDS.contains(&name) => match text.as_str() {
            "None" | "\"\"" => "None".to_owned(),
            _ => "said".to_owned(),
        },
        "cluster_id" if text != "None" => "<cluster>".to_owned(),
        "port" => match context
            .ports
            .iter()
            .position(|port| port.to_string() == text)
        {
            Some(broker) => format!("<port of {broker}>"),
            None => text,
        },
        // If clients cannot connect to the controller, brokers report an arbitrary broker instead.
        "controller_id" if context.ports.len() > 1 && text != "-1" => "<broker>".to_owned(),
        "session_id" if text != "0" => "<session>".to_owned(),
        // The generator's future timestamps are whole minutes ahead of `now`, so any other future
        // timestamp was assigned by the broker.
        "timestamp" | "last_timestamp"
            if number().is_some_and(|ms| ms > context.now && (ms - context.now) % 60_000 != 0) =>
        {
            "<now>".to_owned()
        }
        "log_append_time_ms" | "transaction_start_time_ms" if number().is_some_and(|ms| ms > 0) => {
            "<now>".to_owned()
        }
        "producer_id" => {
            let mut transactors = context.transactional_producers.iter();
            let transactor = transactors.find(|(_, producer)| Some(producer.id) == number());
            if let Some((number, _)) = transactor {
                return format!("<producer of x{number}>");
            }
            let existing = context
                .producers
                .iter()
                .find(|(_, producer)| Some(producer.id) == number());
            existing.map_or(text.clone(), |(number, _)| format!("<producer {number}>"))
        }
        _ => {
            if let Some((topic, _)) = context.topics.iter().find(|(_, id)| **id == text) {
                return format!("<id of t{topic}>");
            }
            let is_match = |id: &str| !id.is_empty() && text == format!("{id:?}");
            if let Some((member_ref, _)) = context
                .members
                .iter()
                .find(|(_, member)| is_match(&member.id))
            {
                return format!("<member {} of g{}>", member_ref.index, member_ref.group);
            }
            // After a static member is replaced, JoinGroup names its former ID as the leader.
            if name == "leader" && text.trim_matches('"').len() == BASE64_UUID_LENGTH {
                return "<uuid>".to_owned();
            }
            mask_uuid(&text.replace(&context.prefix, ""))
        }
    }
}

/// Masks a broker-generated UUID, alone or as a suffix:
/// `client-01234567-89ab-4def-8123-456789abcdef`.
fn mask_uuid(text: &str) -> String {
    const UUID_LENGTH: usize = 36;
    let (name, end) = text
        .strip_suffix('"')
        .map_or((text, ""), |name| (name, "\""));
    let parts = name
        .len()
        .checked_sub(UUID_LENGTH)
        .and_then(|at| name.split_at_checked(at));
    match parts {
        Some((before, uuid)) if is_generated_uuid(uuid) => format!("{before}<uuid>{end}"),
        _ => text.to_owned(),
    }
}

fn is_generated_uuid(uuid: &str) -> bool {
    let has_form = uuid.chars().enumerate().all(|(at, c)| match at {
        8 | 13 | 18 | 23 => c == '-',
        _ => c.is_ascii_hexdigit(),
    });
    // The nil UUID means "no ID" and must be compared.
    has_form && uuid.chars().any(|c| !matches!(c, '-' | '0'))
}

/// Returns whether an element is irrelevant to this run, for example because another run created
/// it.
fn is_unrelated_to_run(item: &Value, context: &RunContext) -> bool {
    let Value::Fields(fields) = item else {
        return false;
    };
    // In multi-broker clusters, the internal topics are reassigned differently on each side, so
    // their metadata is not comparable.
    const INTERNAL_TOPICS: [&str; 2] = ["\"__consumer_offsets\"", "\"__transaction_state\""];
    let is_internal_topic = |(_, value): &(String, Value)| {
        matches!(value,
        Value::Leaf(text) if INTERNAL_TOPICS.contains(&text.as_str()))
    };
    if context.ports.len() > 1 && fields.iter().any(is_internal_topic) {
        return true;
    }
    // The response to an election of all partitions may contain topics without results.
    let is_empty_result = |(name, value): &(String, Value)| {
        name == "partition_result" && *value == Value::List(Vec::new())
    };
    fields.iter().any(|(_, value)| match value {
        Value::Leaf(text) => {
            let name = text.strip_prefix('"').unwrap_or(text);
            name.starts_with(RUN_PREFIX) && !name.starts_with(&context.prefix)
        }
        Value::List(_) | Value::Fields(_) => false,
    }) || fields.iter().any(is_empty_result)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suites::differential::context::Producer;

    fn test_context() -> RunContext {
        let mut context = RunContext::new("run7.", 0, vec![9092]);
        context
            .topics
            .insert(0, "11111111-2222-4333-8444-555555555555".to_owned());
        context.producers.insert(1, Producer { id: 4000, epoch: 0 });
        context
    }

    fn normalized(name: &str, text: &str) -> String {
        normalize_leaf(name, text.to_owned(), &test_context())
    }

    #[test]
    fn generated_values_are_replaced_with_placeholders() {
        assert_eq!(normalized("name", "\"run7.t0\""), "\"t0\"");
        assert_eq!(
            normalized("topic_id", "11111111-2222-4333-8444-555555555555"),
            "<id of t0>"
        );
        assert_eq!(
            normalized("topic_id", "99999999-2222-4333-8444-555555555555"),
            "<uuid>"
        );
        let nil = "00000000-0000-0000-0000-000000000000";
        assert_eq!(normalized("topic_id", nil), nil);
        assert_eq!(
            normalized("member_id", "\"c-01234567-89ab-4def-8123-456789abcdef\""),
            "\"c-<uuid>\""
        );
        assert_eq!(normalized("port", "9092"), "<port of 0>");
        assert_eq!(normalized("producer_id", "4000"), "<producer 1>");
        assert_eq!(normalized("error_message", "\"No.\""), "said");
        assert_eq!(normalized("error_code", "3"), "3");
    }

    #[test]
    fn entries_for_same_topic_are_merged() {
        let part = |name: &str, partition: i32| {
            let partition = Value::fields([("index", Value::leaf(partition))]);
            Value::fields([
                ("topic", Value::leaf(name)),
                ("partitions", Value::List(vec![partition])),
            ])
        };
        let parts = Value::List(vec![part("a", 2), part("b", 0), part("a", 1)]);
        let actual = normalize(parts, &test_context()).to_string();
        let expected = "[{topic: a, partitions: [{index: 1}, {index: 2}]}, {topic: b, partitions: \
                      [{index: 0}]}]";
        assert_eq!(actual, expected);
    }

    #[test]
    fn resources_of_other_runs_are_dropped() {
        let group = |name: &str| Value::fields([("group_id", Value::leaf(format!("{name:?}")))]);
        let list = Value::List(vec![group("run7.g0"), group("run70.g0"), group("other")]);
        let expected = Value::List(vec![group("g0"), group("other")]);
        assert_eq!(normalize(list, &test_context()), expected);
    }
}
