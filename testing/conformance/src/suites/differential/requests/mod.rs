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

use super::ask::{Ask, Place};
use super::known::Known;
use crate::Failure;

pub(super) use groups::{join, sync};

/// Timeout field of requests. It exceeds any broker stall on a loaded machine.
const TIMEOUT_MS: i32 = 50_000;

/// Encodes a request and its header, without the length prefix. Fails if `version` cannot represent
/// the request.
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
pub(crate) fn request(
    // RENAME ask spec
    ask: &Ask,
    version: i16,
    client: u8,
    // RENAME known context
    known: &Known,
) -> Result<RequestKind, Failure> {
    Ok(match ask {
        Ask::Produce { acks, parts } => records::produce(*acks, parts, version, known)?,
        Ask::Fetch { .. } => records::fetch(ask, version, client, known),
        Ask::ListOffsets { of, committed } => records::list_offsets(of, *committed, version, known),
        Ask::DeleteRecords(of) => records::delete_records(of, known),
        Ask::InitProducer { producer, again } => {
            records::init_producer(*producer, *again, version, known)
        }
        Ask::EpochEnd(of) => records::epoch_end(of, known),
        Ask::DescribeProducers(of) => records::describe_producers(of, known),
        Ask::CreateTopic { .. } => topics::create(ask, known),
        Ask::DeleteTopics { topics, by_id } => topics::delete(topics, *by_id, version, known),
        Ask::Grow { .. } => topics::grow(ask, known),
        Ask::Reassign(place, brokers) => topics::reassign(*place, brokers.as_deref(), known),
        Ask::ListMoves(of) => topics::moves(of.as_deref(), known),
        Ask::Elect { of, unclean } => topics::elect(of.as_deref(), *unclean, version, known),
        Ask::Metadata {
            topics,
            by_id,
            operations,
        } => topics::metadata(topics.as_deref(), *by_id, *operations, version, known),
        Ask::DescribePartitions {
            topics,
            limit,
            cursor,
        } => topics::describe(topics, *limit, *cursor, known),
        Ask::DescribeCluster { operations } => topics::cluster(*operations),
        Ask::Versions => RequestKind::ApiVersions(
            ApiVersionsRequest::default()
                .with_client_software_name(StrBytes::from_static_str("differential"))
                .with_client_software_version(StrBytes::from_static_str("1")),
        ),
        Ask::DescribeConfigs { .. } => settings::describe(ask, version, known),
        Ask::Configure { of, only_check } => settings::change(of, *only_check, known),
        Ask::Replace { of, only_check } => settings::replace(of, *only_check, known),
        // RENAME ask spec
        Ask::Group(ask) => groups::request(ask, version, known),
        // RENAME ask spec
        Ask::Broker(ask) => brokers::request(ask, version, known),
        // RENAME ask spec
        Ask::Security(ask) => security::request(ask, known),
        // RENAME ask spec
        Ask::Transaction(ask) => transactions::request(ask, version, known),
    })
}

/// Groups items by topic number.
// RENAME things items
fn by_topic<T: Clone>(things: &[T], place: impl Fn(&T) -> Place) -> BTreeMap<u8, Vec<T>> {
    let mut topics: BTreeMap<u8, Vec<T>> = BTreeMap::new();
    for thing in things {
        topics
            .entry(place(thing).topic)
            .or_default()
            .push(thing.clone());
    }
    topics
}
