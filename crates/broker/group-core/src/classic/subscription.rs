//! The consumer protocol: the subscriptions and assignments that classic consumers exchange through
//! JoinGroup and SyncGroup. Each version only adds fields at the end, so the known fields of a
//! newer version can still be read.

use std::collections::BTreeSet;
use std::sync::Arc;

use assignor_core::Assignment;
use bytes::{Buf, BufMut, Bytes};
use types::{PartitionIndex, TopicName};

use crate::ClusterView;

/// The protocol type whose metadata is a subscription.
pub(crate) const CONSUMER_PROTOCOL_TYPE: &str = "consumer";

const VERSION_MAX: i16 = 3;

/// Returns the topics of a subscription, or `None` if it is malformed. Only the fields of version 0
/// are read.
pub(crate) fn subscribed_topics(metadata: &Bytes) -> Option<BTreeSet<TopicName>> {
    let mut reader = Reader(metadata);
    reader.read_version()?;
    reader.read_array(Reader::read_topic)
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Subscription {
    pub(crate) topics: BTreeSet<TopicName>,
    /// The partitions that a cooperative member keeps consuming during the rebalance.
    pub(crate) owned_partitions: NamedPartitions,
    pub(crate) rack: Option<Arc<str>>,
}

impl Subscription {
    /// Returns `None` if the subscription is malformed.
    pub(crate) fn parse(metadata: &[u8]) -> Option<Self> {
        let mut reader = Reader(metadata);
        let version = reader.read_version()?;
        let mut subscription = Self {
            topics: reader.read_array(Reader::read_topic)?,
            owned_partitions: NamedPartitions(Vec::new()),
            rack: None,
        };
        reader.read_user_data()?;
        if version >= 1 {
            subscription.owned_partitions = reader.read_partitions()?;
        }
        if version >= 2 {
            let _generation = reader.0.try_get_i32().ok()?;
        }
        if version >= 3 {
            let rack = reader.read_nullable_string()?;
            subscription.rack = (!rack.is_empty()).then(|| rack.into());
        }
        Some(subscription)
    }
}

/// The assignment that a leader has computed for one member.
pub(crate) struct ClassicAssignment {
    pub(crate) partitions: NamedPartitions,
    pub(crate) has_user_data: bool,
}

impl ClassicAssignment {
    /// Returns `None` if the assignment is malformed.
    pub(crate) fn parse(assignment: &[u8]) -> Option<Self> {
        let mut reader = Reader(assignment);
        reader.read_version()?;
        Some(Self {
            partitions: reader.read_partitions()?,
            has_user_data: !reader.read_user_data()?.is_empty(),
        })
    }
}

/// Partitions whose topics are identified by name.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct NamedPartitions(Vec<(TopicName, Vec<PartitionIndex>)>);

impl NamedPartitions {
    /// Looks up the topic IDs and skips topics that do not exist.
    pub(crate) fn resolve(&self, cluster: &dyn ClusterView) -> Assignment {
        let topics = self.0.iter();
        let topics = topics.filter_map(|(name, indexes)| Some((cluster.topic_id(name)?, indexes)));
        topics
            .flat_map(|(topic, indexes)| indexes.iter().map(move |index| (topic, *index)))
            .collect()
    }
}

/// Encodes an assignment in the version of the member's subscription. Deleted topics are skipped.
pub(crate) fn encode_assignment(
    assignment: &Assignment,
    subscription: &[u8],
    cluster: &dyn ClusterView,
) -> Bytes {
    let topics: Vec<(TopicName, &[PartitionIndex])> = assignment
        .topics()
        .filter_map(|(topic, indexes)| Some((cluster.topic_name(topic)?, indexes)))
        .collect();
    let encode_count = |count: usize| i32::try_from(count).expect("partition counts fit in an i32");
    let version = Reader(subscription).read_version().unwrap_or_default();
    let mut bytes = Vec::new();
    bytes.put_i16(version.min(VERSION_MAX));
    bytes.put_i32(encode_count(topics.len()));
    for (name, indexes) in topics {
        let name = name.as_str();
        bytes.put_i16(i16::try_from(name.len()).expect("topic names are short"));
        bytes.put_slice(name.as_bytes());
        bytes.put_i32(encode_count(indexes.len()));
        for index in indexes {
            bytes.put_i32(index.0);
        }
    }
    // The user data is null.
    bytes.put_i32(-1);
    bytes.into()
}

/// Reads fields from the front of a slice. Every method returns `None` if its field is malformed.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn read_version(&mut self) -> Option<i16> {
        self.0.try_get_i16().ok().filter(|version| *version >= 0)
    }

    /// Reads an array without trusting its length for an allocation.
    fn read_array<T, C: FromIterator<T>>(
        &mut self,
        mut read_element: impl FnMut(&mut Self) -> Option<T>,
    ) -> Option<C> {
        let count = u32::try_from(self.0.try_get_i32().ok()?).ok()?;
        (0..count).map(|_| read_element(self)).collect()
    }

    /// Reads the content of a field. A negative length stands for null and yields no bytes.
    fn read_content(&mut self, length: i32) -> Option<&'a [u8]> {
        self.0.split_off(..usize::try_from(length).unwrap_or(0))
    }

    fn read_user_data(&mut self) -> Option<&'a [u8]> {
        let length = self.0.try_get_i32().ok()?;
        self.read_content(length)
    }

    fn read_nullable_string(&mut self) -> Option<&'a str> {
        let length = self.0.try_get_i16().ok()?;
        std::str::from_utf8(self.read_content(length.into())?).ok()
    }

    fn read_topic(&mut self) -> Option<TopicName> {
        let length = self.0.try_get_i16().ok().filter(|length| *length >= 0)?;
        let name = std::str::from_utf8(self.read_content(length.into())?).ok()?;
        Some(TopicName::trusted(name))
    }

    fn read_partitions(&mut self) -> Option<NamedPartitions> {
        let read_index = |reader: &mut Self| reader.0.try_get_i32().ok().map(PartitionIndex);
        let topics =
            self.read_array(|reader| Some((reader.read_topic()?, reader.read_array(read_index)?)));
        topics.map(NamedPartitions)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_are_parsed_and_trailing_fields_ignored() {
        let bytes = b"\x00\x03\x00\x00\x00\x02\x00\x01a\x00\x02bc\xff\xff\xff\xff";
        let topics = subscribed_topics(&Bytes::from_static(bytes)).expect("a subscription");
        assert_eq!(
            topics.iter().map(TopicName::as_str).collect::<Vec<_>>(),
            ["a", "bc"]
        );
    }

    #[test]
    fn newer_subscription_is_parsed_and_truncated_one_is_rejected() {
        let bytes = b"\0\x09\0\0\0\x01\0\x01a\0\0\0\x01u\
                      \0\0\0\x01\0\x01a\0\0\0\x01\0\0\0\x07\0\0\0\x05\0\x02r1";
        let topic = TopicName::trusted("a");
        let expected = Subscription {
            topics: [topic.clone()].into(),
            owned_partitions: NamedPartitions(vec![(topic, vec![PartitionIndex(7)])]),
            rack: Some("r1".into()),
        };
        assert_eq!(Subscription::parse(bytes), Some(expected));
        for length in 0..bytes.len() {
            assert_eq!(Subscription::parse(&bytes[..length]), None, "{length}");
        }
    }

    #[test]
    fn malformed_subscription_returns_none() {
        for bytes in [
            &b""[..],
            b"\x00\x00",
            b"\x00\x00\x7f\xff\xff\xff",
            b"\x00\x00\x00\x00\x00\x01\xff\xff",
        ] {
            assert_eq!(
                subscribed_topics(&Bytes::copy_from_slice(bytes)),
                None,
                "{bytes:?}"
            );
        }
    }
}
