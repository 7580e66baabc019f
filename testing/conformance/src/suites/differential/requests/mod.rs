//! Converts request specs to `kafka-protocol` messages, using the IDs in one cluster's run context.

mod brokers;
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

pub(super) use groups::{join, sync};

/// Timeout field of requests. It exceeds any broker stall on a loaded machine.
const TIMEOUT_MS: i32 = 50_000;

/// Encodes a request and its header, without the length prefix. Fails if `version` cannot represent
/// the request.
// RENAME frame encode_frame
pub(crate) fn frame(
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
// RENAME local place partition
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
            partitions: of,
            read_committed: committed,
        } => records::list_offsets(of, *committed, version, context),
        RequestSpec::DeleteRecords(of) => records::delete_records(of, context),
        RequestSpec::InitProducer {
            producer,
            bump_epoch: again,
        } => records::init_producer(*producer, *again, version, context),
        RequestSpec::OffsetForLeaderEpoch(of) => records::offset_for_leader_epoch(of, context),
        RequestSpec::DescribeProducers(of) => records::describe_producers(of, context),
        RequestSpec::CreateTopic { .. } => topics::create(spec, context),
        RequestSpec::DeleteTopics { topics, by_id } => {
            topics::delete(topics, *by_id, version, context)
        }
        RequestSpec::CreatePartitions { .. } => topics::create_partitions(spec, context),
        RequestSpec::Reassign(place, brokers) => {
            topics::reassign(*place, brokers.as_deref(), context)
        }
        RequestSpec::ListReassignments(of) => topics::list_reassignments(of.as_deref(), context),
        RequestSpec::ElectLeaders {
            partitions: of,
            unclean,
        } => topics::elect(of.as_deref(), *unclean, version, context),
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
        RequestSpec::DescribeCluster { operations } => topics::cluster(*operations),
        RequestSpec::ApiVersions => RequestKind::ApiVersions(
            ApiVersionsRequest::default()
                .with_client_software_name(StrBytes::from_static_str("differential"))
                .with_client_software_version(StrBytes::from_static_str("1")),
        ),
        RequestSpec::DescribeConfigs { .. } => settings::describe(spec, version, context),
        RequestSpec::IncrementalAlterConfigs {
            resources: of,
            validate_only: only_check,
        } => settings::incremental_alter(of, *only_check, context),
        RequestSpec::AlterConfigs {
            resources: of,
            validate_only: only_check,
        } => settings::alter(of, *only_check, context),
        RequestSpec::Group(spec) => groups::request(spec, version, context),
        RequestSpec::Broker(spec) => brokers::request(spec, version, context),
        RequestSpec::Security(spec) => security::request(spec, context),
        RequestSpec::Transaction(spec) => transactions::request(spec, version, context),
    })
}

/// Groups items by topic number.
// RENAME local place partition_of
fn by_topic<T: Clone>(items: &[T], place: impl Fn(&T) -> PartitionRef) -> BTreeMap<u8, Vec<T>> {
    let mut topics: BTreeMap<u8, Vec<T>> = BTreeMap::new();
    for thing in items {
        topics
            .entry(place(thing).topic)
            .or_default()
            .push(thing.clone());
    }
    topics
}
// RENAME all of entries
// RENAME all again bump_epoch
// RENAME all only_check validate_only
// RENAME all thing item
// RENAME all committed read_committed
