//! Builds requests about brokers.

use bytes::Bytes;
use kafka_protocol::messages::alter_replica_log_dirs_request::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic,
};
use kafka_protocol::messages::describe_log_dirs_request::DescribableLogDirTopic;
use kafka_protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::{
    AlterReplicaLogDirsRequest, ConsumerGroupHeartbeatRequest, DescribeLogDirsRequest,
    DescribeQuorumRequest, GroupId, ListConfigResourcesRequest, RequestKind,
    SaslAuthenticateRequest, SaslHandshakeRequest, TopicName, UnregisterBrokerRequest,
    UpdateFeaturesRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::group_by_topic;
use crate::suites::differential::context::RunContext;
use crate::suites::differential::spec::{BrokerRequest, PartitionRef};

pub(super) fn request(spec: &BrokerRequest, version: i16, context: &RunContext) -> RequestKind {
    match spec {
        BrokerRequest::DescribeLogDirs(requested) => {
            let topics = requested.as_ref().map(|requested| {
                let topics = group_by_topic(requested, |partition_ref| *partition_ref).into_iter();
                let topics = topics.map(|(topic, partition_refs)| {
                    DescribableLogDirTopic::default()
                        .with_topic(TopicName(context.topic(topic)))
                        .with_partitions(partition_indexes(&partition_refs))
                });
                topics.collect()
            });
            RequestKind::DescribeLogDirs(DescribeLogDirsRequest::default().with_topics(topics))
        }
        BrokerRequest::AlterLogDirs(partition_refs) => {
            let topics = group_by_topic(partition_refs, |partition_ref| *partition_ref).into_iter();
            let topics = topics.map(|(topic, partition_refs)| {
                AlterReplicaLogDirTopic::default()
                    .with_name(TopicName(context.topic(topic)))
                    .with_partitions(partition_indexes(&partition_refs))
            });
            let dir = AlterReplicaLogDir::default()
                .with_path(StrBytes::from_static_str("/no/such/directory"))
                .with_topics(topics.collect());
            RequestKind::AlterReplicaLogDirs(
                AlterReplicaLogDirsRequest::default().with_dirs(vec![dir]),
            )
        }
        BrokerRequest::DescribeQuorum(topic, partition) => {
            let partition = PartitionData::default().with_partition_index(*partition);
            let topic = TopicData::default()
                .with_topic_name(TopicName(StrBytes::from_static_str(topic)))
                .with_partitions(vec![partition]);
            RequestKind::DescribeQuorum(DescribeQuorumRequest::default().with_topics(vec![topic]))
        }
        BrokerRequest::Unregister(id) => RequestKind::UnregisterBroker(
            UnregisterBrokerRequest::default().with_broker_id((*id).into()),
        ),
        BrokerRequest::UpdateFeature(feature, level) => {
            let update = FeatureUpdateKey::default()
                .with_feature(StrBytes::from_static_str(feature))
                .with_max_version_level(*level);
            RequestKind::UpdateFeatures(
                UpdateFeaturesRequest::default().with_feature_updates(vec![update]),
            )
        }
        BrokerRequest::ListConfigResources(kinds) => {
            // Version 0 has no resource type field.
            let kinds = kinds.iter().copied().filter(|_| version > 0).collect();
            RequestKind::ListConfigResources(
                ListConfigResourcesRequest::default().with_resource_types(kinds),
            )
        }
        BrokerRequest::SaslHandshake(mechanism) => RequestKind::SaslHandshake(
            SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str(mechanism)),
        ),
        BrokerRequest::SaslAuthenticate => RequestKind::SaslAuthenticate(
            SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from_static(b"\0me\0word")),
        ),
        BrokerRequest::ConsumerGroupHeartbeat => RequestKind::ConsumerGroupHeartbeat(
            ConsumerGroupHeartbeatRequest::default()
                .with_group_id(GroupId(context.group(0)))
                .with_member_id(StrBytes::from_static_str("AAAAAAAAAAAAAAAAAAAAAQ"))
                .with_rebalance_timeout_ms(60_000)
                .with_subscribed_topic_names(Some(vec![TopicName(context.topic(0))]))
                .with_topic_partitions(Some(Vec::new())),
        ),
    }
}

fn partition_indexes(partition_refs: &[PartitionRef]) -> Vec<i32> {
    partition_refs
        .iter()
        .map(|partition_ref| partition_ref.index)
        .collect()
}
