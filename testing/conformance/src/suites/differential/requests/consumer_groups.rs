//! Builds ConsumerGroupHeartbeat requests, and the SyncGroup requests of classic members that may
//! be upgraded.

use bytes::{BufMut, BytesMut};
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::consumer_protocol_assignment::TopicPartition;
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerProtocolAssignment, GroupId, RequestKind, TopicName,
};
use kafka_protocol::protocol::{Encodable, StrBytes};

use super::groups::{REBALANCE_TIMEOUT_MS, instance_id, sync};
use crate::Failure;
use crate::suites::differential::context::RunContext;
use crate::suites::differential::spec::{
    ClassicJoin, ConsumerHeartbeat, EpochSpec, Identity, OwnedPartitions, RegexSpec,
    STABLE_TOPIC_PARTITIONS,
};

pub(in crate::suites::differential) fn consumer_heartbeat(
    spec: &ConsumerHeartbeat,
    context: &RunContext,
) -> RequestKind {
    let member_epoch = match spec.epoch {
        EpochSpec::Join(_) => 0,
        EpochSpec::Delta(delta) => (context.member(spec.member).generation + delta).max(1),
        EpochSpec::Leave(epoch) => epoch,
    };
    let group_id = match spec.identity {
        Identity::EmptyGroupId => StrBytes::new(),
        _ => context.group(spec.member.group),
    };
    let instance_id = match spec.identity {
        Identity::EmptyInstanceId => Some(StrBytes::new()),
        Identity::NoInstanceId => None,
        _ => instance_id(spec.member),
    };
    let topics = spec.topics.as_ref().map(|topics| {
        let names = topics.iter().map(|topic| TopicName(context.topic(*topic)));
        names.collect()
    });
    let regex = spec.regex.map(|regex| match regex {
        RegexSpec::Valid => format!("{}t[01]", context.prefix),
        RegexSpec::Invalid => "(".to_owned(),
        RegexSpec::Empty => String::new(),
    });
    let rebalance_timeout_ms = match spec.has_rebalance_timeout {
        true => REBALANCE_TIMEOUT_MS,
        false => -1,
    };
    RequestKind::ConsumerGroupHeartbeat(
        ConsumerGroupHeartbeatRequest::default()
            .with_group_id(GroupId(group_id))
            .with_member_id(StrBytes::from_string(member_id(spec, context)))
            .with_member_epoch(member_epoch)
            .with_instance_id(instance_id)
            .with_rack_id(spec.rack.map(StrBytes::from_static_str))
            .with_rebalance_timeout_ms(rebalance_timeout_ms)
            .with_subscribed_topic_names(topics)
            .with_subscribed_topic_regex(regex.map(StrBytes::from_string))
            .with_server_assignor(spec.assignor.map(StrBytes::from_static_str))
            .with_topic_partitions(owned_partitions(spec, context)),
    )
}

fn member_id(spec: &ConsumerHeartbeat, context: &RunContext) -> String {
    let index = spec.member.index;
    match (spec.identity, spec.epoch, context.members.get(&spec.member)) {
        (Identity::EmptyMemberId, ..) => String::new(),
        (Identity::UnknownMemberId, ..) => "unknown".to_owned(),
        (_, EpochSpec::Join(restart), _) if spec.member.is_static() => {
            format!("member-{index}-{restart}")
        }
        (_, _, Some(member)) => member.id.clone(),
        (_, _, None) => format!("member-{index}"),
    }
}

fn owned_partitions(
    spec: &ConsumerHeartbeat,
    context: &RunContext,
) -> Option<Vec<TopicPartitions>> {
    let owned = match spec.owned? {
        OwnedPartitions::Empty => Vec::new(),
        OwnedPartitions::Assigned => context.member(spec.member).assignment,
        OwnedPartitions::WholeTopic => {
            vec![(context.topic_id(0), (0..STABLE_TOPIC_PARTITIONS).collect())]
        }
    };
    let topics = owned.into_iter().map(|(topic_id, partitions)| {
        TopicPartitions::default()
            .with_topic_id(topic_id.parse().unwrap_or_default())
            .with_partitions(partitions)
    });
    Some(topics.collect())
}

/// Builds a SyncGroup request. If the member leads a classic group, it assigns all partitions of
/// topic 0 to itself, in the format that an upgrade to a consumer group requires.
pub(in crate::suites::differential) fn sync_sole_member(
    join: &ClassicJoin,
    context: &RunContext,
) -> Result<RequestKind, Failure> {
    const ASSIGNMENT_VERSION: i16 = 0;
    let topic = TopicPartition::default()
        .with_topic(TopicName(context.topic(0)))
        .with_partitions((0..STABLE_TOPIC_PARTITIONS).collect());
    let mut encoded = BytesMut::new();
    encoded.put_i16(ASSIGNMENT_VERSION);
    ConsumerProtocolAssignment::default()
        .with_assigned_partitions(vec![topic])
        .encode(&mut encoded, ASSIGNMENT_VERSION)
        .map_err(|error| error.to_string())?;
    let member = context.member(join.member);
    let mut request = sync(join.member, join.sync_version, &member, context);
    if let RequestKind::SyncGroup(request) = &mut request {
        for entry in &mut request.assignments {
            entry.assignment = encoded.clone().freeze();
        }
    }
    Ok(request)
}
