//! Responses to requests for features that the broker does not support or has not enabled.

use protocol::ErrorCode;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::messages::streams_group_topology_description_update::*;
use scenarios::{Fixture, Layout};
use types::Uuid;

fn start_cluster() -> Fixture {
    let mut fixture = Fixture::new(Layout::Combined(1), "");
    fixture.start_nodes();
    fixture.run_for_secs(1);
    fixture
}

#[test]
fn topology_descriptions_and_sasl_return_errors() {
    let fixture = &mut start_cluster();
    let request = StreamsGroupTopologyDescriptionUpdateRequest::default();
    let response = fixture.send(0, &request);
    assert_eq!(response.error_code, ErrorCode::UnsupportedVersion.code());

    let response = fixture.send(1, &SaslHandshakeRequest::default());
    assert_eq!(response.error_code, ErrorCode::IllegalSaslState.code());
    assert!(response.mechanisms.is_empty());
    let response = fixture.send(2, &SaslAuthenticateRequest::default());
    assert_eq!(response.error_code, ErrorCode::IllegalSaslState.code());
}

#[test]
fn api_versions_v3_omits_features_with_min_version_zero() {
    let fixture = &mut start_cluster();
    let request = ApiVersionsRequest {
        client_software_name: "test".into(),
        client_software_version: "1".into(),
        ..ApiVersionsRequest::default()
    };
    let mut lowest = |version| {
        let features = fixture.send(version, &request).supported_features;
        let levels = features
            .into_iter()
            .map(|it| ((*it.name).to_owned(), it.min_version));
        levels.collect::<Vec<_>>()
    };
    let all = lowest(4);
    assert!(
        all.contains(&("eligible.leader.replicas.version".into(), 0)),
        "{all:?}"
    );
    let older = lowest(3);
    assert!(
        !older.is_empty() && older.iter().all(|(_, lowest)| *lowest > 0),
        "{older:?}"
    );
}

#[test]
fn unknown_topic_id_has_no_authorized_operations() {
    let topic = MetadataRequestTopic {
        topic_id: Uuid([7; 16]),
        ..MetadataRequestTopic::default()
    };
    let request = MetadataRequest {
        topics: Some(vec![topic]),
        include_topic_authorized_operations: true,
        ..MetadataRequest::default()
    };
    let topics = start_cluster().send(13, &request).topics;
    let actual = (topics[0].error_code, topics[0].topic_authorized_operations);
    assert_eq!(actual, (ErrorCode::UnknownTopicId.code(), i32::MIN));
}

#[test]
fn rejected_token_response_includes_owner_and_requester() {
    let fixture = &mut start_cluster();
    for (version, requester) in [(2, ""), (3, "ANONYMOUS")] {
        let response = fixture.send(version, &CreateDelegationTokenRequest::default());
        assert_eq!(
            response.error_code,
            ErrorCode::DelegationTokenRequestNotAllowed.code()
        );
        assert_eq!(response.principal_name.as_str(), "ANONYMOUS");
        assert_eq!(response.token_requester_principal_name.as_str(), requester);
    }
}
