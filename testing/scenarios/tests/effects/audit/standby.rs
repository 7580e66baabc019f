//! In a ZooKeeper cluster, only the active controller has the metadata, including the ACLs.

use protocol::ErrorCode;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::envelope::EnvelopeRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::fetch::request::{FetchPartition, FetchTopic};
use protocol::messages::fetch_snapshot::FetchSnapshotRequest;
use scenarios::{Fixture, Store};

use super::{lines, start_permissive_cluster};
use crate::permissions::deny_test_client;

/// Sends the requests that a broker sends to a controller, and returns their error codes.
fn send_broker_requests(fixture: &mut Fixture, node: usize) -> [i16; 4] {
    let fetch = FetchRequest {
        topics: vec![FetchTopic {
            topic_id: metadata::internal_topics::CLUSTER_METADATA_ID,
            partitions: vec![FetchPartition::default()],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    };
    [
        fixture.send_to(node, 15, &fetch).error_code,
        fixture
            .send_to(node, 0, &FetchSnapshotRequest::default())
            .error_code,
        fixture
            .send_to(node, 0, &BrokerHeartbeatRequest::default())
            .error_code,
        fixture
            .send_to(node, 0, &EnvelopeRequest::default())
            .error_code,
    ]
}

#[test]
fn zookeeper_standby_returns_not_controller_instead_of_authorization_error() {
    let mut fixture = start_permissive_cluster(Store::Zookeeper, 2);
    let standby = 1 - fixture.active_controller();
    lines::take_captured();
    let not_controller = ErrorCode::NotController.code();
    assert_eq!(
        send_broker_requests(&mut fixture, standby),
        [not_controller; 4]
    );
    let audit = lines::take_captured().audit;
    assert!(audit.is_empty(), "{audit:?}");
}

#[test]
fn active_zookeeper_controller_denies_clients_without_cluster_action() {
    let mut fixture = start_permissive_cluster(Store::Zookeeper, 1);
    deny_test_client(&mut fixture);
    lines::take_captured();
    let denied = ErrorCode::ClusterAuthorizationFailed.code();
    assert_eq!(send_broker_requests(&mut fixture, 0), [denied; 4]);
    assert_eq!(lines::take_captured().audit.len(), 4);
}
