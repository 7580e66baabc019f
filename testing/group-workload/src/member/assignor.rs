//! The embedded messages of the classic protocol, and the assignor that a classic leader runs.

use bytes::Bytes;
use protocol::records::consumer::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, consumer_protocol_assignment,
    consumer_protocol_subscription,
};
use protocol::records::{decode_value, encode_value};
use protocol::{ErrorCode, Text};

use crate::topics::{Partition, Partitions, Topics, group_indexes};

pub(super) fn encode_subscription(
    version: i16,
    topics: &[&str],
    owned: &Partitions,
    generation_id: i32,
) -> Bytes {
    let owned = group_indexes(owned, |it| it.topic).into_iter();
    let owned = owned.map(
        |(topic, partitions)| consumer_protocol_subscription::TopicPartition {
            topic: topic.into(),
            partitions,
        },
    );
    let subscription = ConsumerProtocolSubscription {
        topics: topics.iter().copied().map(Text::from).collect(),
        // Java's cooperative assignor also sends the generation as user data.
        user_data: Some(Bytes::copy_from_slice(&generation_id.to_be_bytes())),
        owned_partitions: owned.collect(),
        generation_id,
        rack_id: None,
    };
    encode_value(&subscription, version).expect("topic names are short")
}

pub(super) fn encode_assignment(version: i16, assigned: &Partitions) -> Bytes {
    let topics = group_indexes(assigned, |it| it.topic).into_iter();
    let topics = topics.map(
        |(topic, partitions)| consumer_protocol_assignment::TopicPartition {
            topic: topic.into(),
            partitions,
        },
    );
    let assignment = ConsumerProtocolAssignment {
        assigned_partitions: topics.collect(),
        user_data: None,
    };
    encode_value(&assignment, version).expect("topic names are short")
}

pub(super) fn decode_assignment(bytes: Bytes, topics: &Topics) -> Result<Partitions, ErrorCode> {
    let mut partitions = Partitions::new();
    if bytes.is_empty() {
        return Ok(partitions);
    }
    let assignment: ConsumerProtocolAssignment =
        decode_value(bytes).map_err(|_| ErrorCode::CorruptMessage)?;
    for assigned in assignment.assigned_partitions {
        let topic = topics.intern_name(&assigned.topic);
        let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        partitions.extend(assigned.partitions.into_iter().map(|index| Partition {
            topic,
            index,
            topic_id: None,
        }));
    }
    Ok(partitions)
}

/// Assigns the partitions round-robin, and returns one assignment per subscription.
///
/// As the cooperative protocol requires, a partition stays unassigned while another member owns it.
/// That member revokes it and rejoins, and the next round completes the move.
pub(super) fn assign_partitions(
    partitions: &Partitions,
    subscriptions: &[ConsumerProtocolSubscription],
) -> Vec<Partitions> {
    let mut assignments = vec![Partitions::new(); subscriptions.len()];
    for (position, &partition) in partitions.iter().enumerate() {
        let is_subscribed = |member: &usize| {
            let mut topics = subscriptions[*member].topics.iter();
            topics.any(|topic| *topic == partition.topic)
        };
        let is_owner = |member: &usize| {
            let mut owned = subscriptions[*member].owned_partitions.iter();
            owned.any(|it| it.topic == partition.topic && it.partitions.contains(&partition.index))
        };
        let members = 0..subscriptions.len();
        let chosen = members.clone().filter(is_subscribed).cycle().nth(position);
        if let Some(chosen) = chosen
            && members.filter(is_owner).all(|owner| owner == chosen)
        {
            assignments[chosen].insert(partition);
        }
    }
    assignments
}
