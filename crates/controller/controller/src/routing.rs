//! Selects the controller's requests on a listener that a broker and a controller share.

use bytes::Bytes;
use codec::DecodeError;
use metadata::internal_topics::CLUSTER_METADATA_ID;
use protocol::{ApiKey, RequestHeader, decode_request_header};

/// The DescribeCluster endpoint type for controllers (KIP-919).
const CONTROLLER_ENDPOINT_TYPE: i8 = 2;

/// Returns whether a request is for the controller rather than the broker on the same listener.
/// This covers controller-only APIs, metadata log fetches and DescribeCluster for controllers.
/// Returns `false` if the request cannot be decoded.
#[must_use]
pub fn is_for_controller(request: &Bytes) -> bool {
    let Some(code) = request.first_chunk().copied().map(i16::from_be_bytes) else {
        return false;
    };
    match ApiKey::from_code(code) {
        Some(
            ApiKey::BrokerRegistration
            | ApiKey::BrokerHeartbeat
            | ApiKey::AlterPartition
            | ApiKey::AllocateProducerIds
            | ApiKey::AssignReplicasToDirs
            | ApiKey::ControllerRegistration
            | ApiKey::FetchSnapshot
            | ApiKey::Envelope,
        ) => true,
        Some(ApiKey::Fetch) => request_matches(request, fetches_metadata),
        Some(ApiKey::DescribeCluster) => request_matches(request, describes_controllers),
        _ => false,
    }
}

/// Returns whether a request is CreateTopics, which a broker sends to the controller to create a
/// topic on demand.
#[must_use]
pub fn creates_topics(request: &Bytes) -> bool {
    request.starts_with(&ApiKey::CreateTopics.code().to_be_bytes())
}

fn request_matches(
    request: &Bytes,
    predicate: fn(&RequestHeader, codec::Reader) -> Result<bool, DecodeError>,
) -> bool {
    decode_request_header(request.clone())
        .ok()
        .and_then(|(header, reader)| predicate(&header, reader).ok())
        .unwrap_or(false)
}

/// Decodes only up to the first topic, because an ordinary fetch request can be large.
fn fetches_metadata(
    header: &RequestHeader,
    mut reader: codec::Reader,
) -> Result<bool, DecodeError> {
    // Topic IDs exist since version 13, and brokers never fetch metadata with an older version.
    if header.api_version < 13 {
        return Ok(false);
    }
    if header.api_version < 15 {
        reader.i32("ReplicaId")?;
    }
    for field in ["MaxWaitMs", "MinBytes", "MaxBytes"] {
        reader.i32(field)?;
    }
    reader.i8("IsolationLevel")?;
    reader.i32("SessionId")?;
    reader.i32("SessionEpoch")?;
    // A compact array stores its length plus one: 0 is null and 1 is empty.
    if reader.uvarint("Topics")? < 2 {
        return Ok(false);
    }
    Ok(reader.uuid("TopicId")? == CLUSTER_METADATA_ID)
}

fn describes_controllers(
    header: &RequestHeader,
    mut reader: codec::Reader,
) -> Result<bool, DecodeError> {
    if header.api_version < 1 {
        return Ok(false);
    }
    reader.bool("IncludeClusterAuthorizedOperations")?;
    Ok(reader.i8("EndpointType")? == CONTROLLER_ENDPOINT_TYPE)
}

#[cfg(test)]
mod tests {
    use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
    use protocol::messages::describe_cluster::DescribeClusterRequest;
    use protocol::messages::fetch::request::{FetchPartition, FetchRequest, FetchTopic};
    use protocol::messages::metadata::MetadataRequest;
    use protocol::{Request, encode_request};
    use types::Uuid;

    use super::*;

    fn routing_by_version<R: Request>(request: &R) -> Vec<bool> {
        let versions = R::KEY.versions();
        let frames = (versions.lowest..=versions.highest).map(|version| {
            let frame = encode_request(version, 7, Some("test"), request);
            frame.map(|frame| is_for_controller(&frame.into_bytes().expect("bytes")))
        });
        frames.filter_map(Result::ok).collect()
    }

    fn fetch_request(topics: &[Uuid]) -> FetchRequest {
        let topic = |&topic_id: &Uuid| FetchTopic {
            topic_id,
            partitions: vec![FetchPartition::default()],
            ..FetchTopic::default()
        };
        FetchRequest {
            topics: topics.iter().map(topic).collect(),
            ..FetchRequest::default()
        }
    }

    #[test]
    fn only_metadata_fetches_go_to_controller() {
        let is_routed = routing_by_version(&fetch_request(&[CLUSTER_METADATA_ID]));
        assert!(
            is_routed.iter().rev().take(5).all(|is_routed| *is_routed),
            "{is_routed:?}"
        );
        for other in [vec![], vec![Uuid::from_u128(77)]] {
            assert!(
                routing_by_version(&fetch_request(&other))
                    .iter()
                    .all(|is_routed| !is_routed)
            );
        }
    }

    #[test]
    fn only_controller_apis_are_routed_to_controller() {
        assert!(
            routing_by_version(&BrokerHeartbeatRequest::default())
                .iter()
                .all(|is_routed| *is_routed)
        );
        assert!(
            routing_by_version(&MetadataRequest::default())
                .iter()
                .all(|is_routed| !is_routed)
        );
        assert!(
            routing_by_version(&DescribeClusterRequest::default())
                .iter()
                .all(|is_routed| !is_routed)
        );
        let describe_controllers = DescribeClusterRequest {
            endpoint_type: CONTROLLER_ENDPOINT_TYPE,
            ..DescribeClusterRequest::default()
        };
        assert!(
            routing_by_version(&describe_controllers)
                .iter()
                .all(|is_routed| *is_routed)
        );
        assert!(!is_for_controller(&Bytes::from_static(b"\0")));
    }
}
