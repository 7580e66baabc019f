//! Parses partition arguments: `orders` selects all partitions of a topic, and `orders-3` selects
//! one.

use std::collections::BTreeSet;
use std::fmt::Display;

use client::{PartitionName, TopicState};

use crate::failure::REJECTED;
use crate::{Failure, humanize};

/// Resolves arguments to partitions. An existing topic name takes precedence over
/// `TOPIC-PARTITION`.
pub fn partitions(
    arguments: &[String],
    topics: &[TopicState],
) -> Result<BTreeSet<PartitionName>, Failure> {
    let mut resolved = BTreeSet::new();
    for argument in arguments {
        if let Some(topic) = topics.iter().find(|topic| topic.name == *argument) {
            resolved.extend(all_partitions(topic));
        } else {
            resolved.insert(partition(argument, topics)?);
        }
    }
    Ok(resolved)
}

pub fn all_partitions(topic: &TopicState) -> impl Iterator<Item = PartitionName> {
    topic.partitions.iter().map(|partition| PartitionName {
        topic: topic.name.clone(),
        index: partition.index,
    })
}

/// Resolves `TOPIC-PARTITION` to an existing partition.
pub fn partition(argument: &str, topics: &[TopicState]) -> Result<PartitionName, Failure> {
    let unknown = |name: &str| {
        Failure::new(
            REJECTED,
            format!("topic {name} does not exist"),
            "`highwater topic list` shows the topics.",
        )
    };
    let find_topic = |name: &str| topics.iter().find(|topic| topic.name == name);
    let name = parse_partition_name(argument);
    let topic = name.as_ref().and_then(|name| find_topic(&name.topic));
    if let (None, Some(whole_topic)) = (topic, find_topic(argument)) {
        let count = humanize::count(whole_topic.partitions.len(), "partition");
        return Err(Failure::new(
            REJECTED,
            format!("topic {argument} has {count}; specify one, such as {argument}-0"),
            format!("`highwater topic describe {argument}` shows the state of all of them."),
        ));
    }
    let name = name.ok_or_else(|| unknown(argument))?;
    let topic = topic.ok_or_else(|| unknown(&name.topic))?;
    if topic.partitions.iter().any(|it| it.index == name.index) {
        return Ok(name);
    }
    Err(unknown_partition_error(
        &name.topic,
        name.index,
        topic.partitions.len(),
    ))
}

/// Returns the failure for a partition index that is out of range.
pub fn unknown_partition_error(topic: &str, index: impl Display, count: usize) -> Failure {
    Failure::new(
        REJECTED,
        format!(
            "topic {topic} has no partition {index}: it has {}, numbered from 0",
            humanize::count(count, "partition")
        ),
        format!("`highwater topic describe {topic}` shows them."),
    )
}

/// Parses `TOPIC-PARTITION` or `TOPIC:PARTITION`.
pub fn parse_partition_name(argument: &str) -> Option<PartitionName> {
    let (topic, index) = argument.rsplit_once(['-', ':'])?;
    let index: i32 = index.parse().ok().filter(|index| *index >= 0)?;
    Some(PartitionName {
        topic: topic.to_owned(),
        index,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::partition as state;

    fn topic(name: &str, partitions: i32) -> TopicState {
        let partitions = (0..partitions).map(|index| {
            let mut state = state(1, &[1], &[]);
            state.index = index;
            state
        });
        TopicState {
            name: name.to_owned(),
            id: String::new(),
            internal: false,
            partitions: partitions.collect(),
        }
    }

    fn resolve_names(arguments: &[&str]) -> Vec<String> {
        let topics = [topic("a", 2), topic("a-1", 1)];
        let arguments: Vec<String> = arguments
            .iter()
            .map(|argument| (*argument).to_owned())
            .collect();
        match partitions(&arguments, &topics) {
            Ok(resolved) => resolved.iter().map(ToString::to_string).collect(),
            Err(failure) => vec![failure.to_string()],
        }
    }

    #[test]
    fn argument_selects_topic_or_single_partition() {
        assert_eq!(resolve_names(&["a"]), ["a-0", "a-1"]);
        assert_eq!(resolve_names(&["a-0", "a:1", "a-0"]), ["a-0", "a-1"]);
        // `a-1` is also a topic name, which takes precedence.
        assert_eq!(resolve_names(&["a-1"]), ["a-1-0"]);
    }

    #[test]
    fn topic_without_partition_index_is_not_reported_as_missing() {
        for name in ["orders", "orders-2026"] {
            let failure = partition(name, &[topic(name, 3)]).expect_err("no index");
            let expected = format!("topic {name} has 3 partitions; specify one, such as {name}-0");
            assert_eq!(failure.to_string(), expected);
        }
    }

    #[test]
    fn unknown_topic_or_partition_is_reported() {
        assert_eq!(resolve_names(&["b"]), ["topic b does not exist"]);
        assert_eq!(resolve_names(&["b-2"]), ["topic b does not exist"]);
        assert_eq!(
            resolve_names(&["a-7"]),
            ["topic a has no partition 7: it has 2 partitions, numbered from 0"]
        );
    }
}
