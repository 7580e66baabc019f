//! Converts request specs to `kafka-protocol` messages, using the IDs in one cluster's run context.

mod brokers;
mod consumer_groups;
mod groups;
mod records;
mod security;
mod settings;
mod topics;
mod transactions;

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest, RequestHeader, RequestKind};
use kafka_protocol::protocol::{Encodable, StrBytes};

use super::context::RunContext;
use super::spec::{PartitionRef, RequestSpec};
use crate::Failure;

pub(super) use consumer_groups::{consumer_heartbeat, sync_sole_member};
pub(super) use groups::{join, sync};

/// Timeout field of requests. It exceeds any broker stall on a loaded machine.
const TIMEOUT_MS: i32 = 50_000;

/// Encodes a request and its header, without the length prefix. Fails if `version` cannot represent
/// the request.
pub(crate) fn encode_frame(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    request: &RequestKind,
) -> Result<Bytes, Failure> {
    let mut bytes = BytesMut::new();
    let header = RequestHeader::default()
        .with_request_api_key(key as i16)
        .with_request_api_version(version)
        .with_correlation_id(correlation_id)
        .with_client_id(Some(StrBytes::from_static_str("differential")));
    header
        .encode(&mut bytes, key.request_header_version(version))
        .and_then(|()| request.encode(&mut bytes, version))
        .map_err(|error| format!("{key:?} v{version}: {error}"))?;
    Ok(bytes.freeze())
}

/// Builds the request for `spec` with this cluster's IDs. Fails if its records cannot be encoded.
pub(crate) fn request(
    spec: &RequestSpec,
    version: i16,
    client: u8,
    context: &RunContext,
) -> Result<RequestKind, Failure> {
    Ok(match spec {
        RequestSpec::Produce { acks, parts } => records::produce(*acks, parts, version, context)?,
        RequestSpec::Fetch { .. } => records::fetch(spec, version, client, context),
        RequestSpec::ListOffsets {
            partitions: entries,
            read_committed,
        } => records::list_offsets(entries, *read_committed, version, context),
        RequestSpec::DeleteRecords(entries) => records::delete_records(entries, context),
        RequestSpec::InitProducer {
            producer,
            bump_epoch,
        } => records::init_producer(*producer, *bump_epoch, version, context),
        RequestSpec::OffsetForLeaderEpoch(entries) => {
            records::offset_for_leader_epoch(entries, context)
        }
        RequestSpec::DescribeProducers(entries) => records::describe_producers(entries, context),
        RequestSpec::CreateTopic { .. } => topics::create(spec, context),
        RequestSpec::DeleteTopics { topics, by_id } => {
            topics::delete(topics, *by_id, version, context)
        }
        RequestSpec::CreatePartitions { .. } => topics::create_partitions(spec, context),
        RequestSpec::Reassign(partition, brokers) => {
            topics::reassign(*partition, brokers.as_deref(), context)
        }
        RequestSpec::ListReassignments(entries) => {
            topics::list_reassignments(entries.as_deref(), context)
        }
        RequestSpec::ElectLeaders {
            partitions: entries,
            unclean,
        } => topics::elect_leaders(entries.as_deref(), *unclean, version, context),
        RequestSpec::Metadata {
            topics,
            by_id,
            operations,
        } => topics::metadata(topics.as_deref(), *by_id, *operations, version, context),
        RequestSpec::DescribePartitions {
            topics,
            limit,
            cursor,
        } => topics::describe(topics, *limit, *cursor, context),
        RequestSpec::DescribeCluster { operations } => topics::describe_cluster(*operations),
        RequestSpec::ApiVersions => RequestKind::ApiVersions(
            ApiVersionsRequest::default()
                .with_client_software_name(StrBytes::from_static_str("differential"))
                .with_client_software_version(StrBytes::from_static_str("1")),
        ),
        RequestSpec::DescribeConfigs { .. } => settings::describe(spec, version, context),
        RequestSpec::IncrementalAlterConfigs {
            resources: entries,
            validate_only,
        } => settings::incremental_alter(entries, *validate_only, context),
        RequestSpec::AlterConfigs {
            resources: entries,
            validate_only,
        } => settings::alter(entries, *validate_only, context),
        RequestSpec::Group(spec) => groups::request(spec, version, context),
        RequestSpec::Broker(spec) => brokers::request(spec, version, context),
        RequestSpec::Security(spec) => security::request(spec, context),
        RequestSpec::Transaction(spec) => transactions::request(spec, version, context),
    })
}

/// Groups items by topic number.
fn group_by_topic<T: Clone>(
    items: &[T],
    partition_of: impl Fn(&T) -> PartitionRef,
) -> BTreeMap<u8, Vec<T>> {
    let mut topics: BTreeMap<u8, Vec<T>> = BTreeMap::new();
    for item in items {
        topics
            .entry(partition_of(item).topic)
            .or_default()
            .push(item.clone());
    }
    topics
}
