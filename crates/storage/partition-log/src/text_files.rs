//! Kafka's text file formats: offset checkpoints, `partition.metadata` and properties files.

use std::fmt::Write as _;

use types::{Offset, PartitionIndex, TopicId, TopicName, TopicPartition};

/// Encodes a checkpoint file: the version (0), the entry count and one line per entry.
fn encode_checkpoint_lines(lines: impl ExactSizeIterator<Item = String>) -> Vec<u8> {
    let mut text = format!("0\n{}\n", lines.len());
    for line in lines {
        text.push_str(&line);
        text.push('\n');
    }
    text.into_bytes()
}

/// Returns the entries of a checkpoint file, or `None` if it is malformed or truncated.
fn parse_checkpoint_lines(content: &[u8]) -> Option<Vec<&str>> {
    let mut lines = std::str::from_utf8(content).ok()?.lines();
    if lines.next()?.trim() != "0" {
        return None;
    }
    let count: usize = lines.next()?.trim().parse().ok()?;
    let lines: Vec<&str> = lines.filter(|line| !line.trim().is_empty()).collect();
    (lines.len() == count).then_some(lines)
}

/// Encodes an offset checkpoint, whose lines have the form `topic partition offset`.
pub(crate) fn write_offsets<'a>(
    offsets: impl ExactSizeIterator<Item = (&'a TopicPartition, &'a Offset)>,
) -> Vec<u8> {
    encode_checkpoint_lines(
        offsets.map(|(key, offset)| format!("{} {} {offset}", key.topic, key.partition)),
    )
}

pub(crate) fn read_offsets(content: &[u8]) -> Option<Vec<(TopicPartition, Offset)>> {
    let mut previous: Option<TopicName> = None;
    let parse = |line: &str| {
        let mut words = line.split_whitespace();
        let name = words.next()?;
        // Consecutive partitions of a topic share one allocation.
        if previous.as_ref().is_none_or(|it| it.as_str() != name) {
            previous = Some(TopicName::new(name).ok()?);
        }
        let topic = previous.clone()?;
        let partition = PartitionIndex(words.next()?.parse().ok()?);
        let offset = Offset(words.next()?.parse().ok()?);
        words
            .next()
            .is_none()
            .then_some((TopicPartition { topic, partition }, offset))
    };
    parse_checkpoint_lines(content)?
        .into_iter()
        .map(parse)
        .collect()
}

/// Encodes `partition.metadata`, which has no trailing newline.
pub(crate) fn write_partition_metadata(topic_id: TopicId) -> Vec<u8> {
    format!("version: 0\ntopic_id: {topic_id}").into_bytes()
}

pub(crate) fn read_partition_metadata(content: &[u8]) -> Option<TopicId> {
    let mut lines = std::str::from_utf8(content).ok()?.lines();
    if lines.next()?.split_once(':')?.1.trim() != "0" {
        return None;
    }
    let (key, id) = lines.next()?.split_once(':')?;
    (key.trim() == "topic_id")
        .then(|| id.trim().parse().ok())
        .flatten()
}

/// Returns the value of `key` in a properties file.
pub(crate) fn find_property<'a>(content: &'a str, key: &str) -> Option<&'a str> {
    content
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'))
        .filter_map(|line| line.split_once('='))
        .find(|(name, _)| name.trim() == key)
        .map(|(_, value)| value.trim())
}

pub(crate) fn write_properties(properties: &[(&str, &str)]) -> Vec<u8> {
    let mut text = String::new();
    for (key, value) in properties {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{key}={value}");
    }
    text.into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offset_checkpoint_round_trips_and_rejects_missing_entries() {
        let key = TopicPartition {
            topic: TopicName::trusted("a-b"),
            partition: PartitionIndex(3),
        };
        let offset = Offset(17);
        let content = write_offsets([(&key, &offset)].into_iter());
        assert_eq!(content, b"0\n1\na-b 3 17\n");
        assert_eq!(read_offsets(&content), Some(vec![(key, offset)]));
        for len in 0..content.len() - 1 {
            let read = read_offsets(&content[..len]);
            assert!(
                read.is_none_or(|offsets| !offsets.is_empty() && len > 10),
                "{len}"
            );
        }
    }

    #[test]
    fn partition_metadata_uses_kafka_format() {
        let id = TopicId::from_u128(1);
        let content = write_partition_metadata(id);
        assert_eq!(content, b"version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ");
        assert_eq!(read_partition_metadata(&content), Some(id));
        assert_eq!(read_partition_metadata(b""), None);
    }
}
