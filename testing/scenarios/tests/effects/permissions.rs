//! Every API denies an unauthorized client without revealing which resources exist.

use std::fmt::Debug;

use protocol::messages::*;
use protocol::{ApiKey, ErrorCode, Request};
use scenarios::{
    ACL_CLUSTER, ACL_TOPIC, ALL_OPERATIONS, Fixture, GROUP, Layout, START_TIME_MS, TOPIC,
    TOPIC_RESOURCE, TxnResult, allow_host, allow_other_user, alter_configs_request,
    alter_log_dir_request, create_topic_request, delete_records_request, delete_topic_request,
    describe_configs_request, fetch_request, list_offsets_request, metadata_request,
    offset_commit_request, replace_configs_request, single_record_batch, txn_marker_request,
};

pub(crate) const AUTHORIZER: &str =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
/// Allows access to resources without ACLs, so that a test can create its topics and ACLs.
pub(crate) const ALLOW_IF_NO_ACL: &str = "allow.everyone.if.no.acl.found=true\n";

const TOPIC_DENIED: ErrorCode = ErrorCode::TopicAuthorizationFailed;
const GROUP_DENIED: ErrorCode = ErrorCode::GroupAuthorizationFailed;
const TXN_ID_DENIED: ErrorCode = ErrorCode::TransactionalIdAuthorizationFailed;
const CLUSTER_DENIED: ErrorCode = ErrorCode::ClusterAuthorizationFailed;

/// Creates ACLs that allow only the node's own host, which denies everything to the test client.
pub(crate) fn deny_test_client(fixture: &mut Fixture) {
    let all = [(2, "*"), (3, "*"), ACL_CLUSTER, (5, "*")];
    fixture.create_acls(all.map(|it| allow_host(it, "n1", ALL_OPERATIONS)));
    fixture.run_for_ms(1000);
}

/// Asserts that `error` is the only error code in a response.
fn assert_only_error(api: ApiKey, response: &impl Debug, error: ErrorCode) {
    let text = format!("{response:?}");
    let codes = text.split("error_code: ").skip(1);
    let codes = codes.map(|rest| rest.split([',', ' ', '}']).next().unwrap_or_default());
    let mut codes: Vec<&str> = codes.filter(|code| *code != "0").collect();
    codes.dedup();
    assert_eq!(codes, [error.code().to_string()], "{api}: {text}");
}

/// Whether the test client is expected to be authorized.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Allowed,
    Denied,
}

pub(crate) struct ApiCheck<'a> {
    fixture: &'a mut Fixture,
    pub(crate) api: ApiKey,
    access: Access,
}

impl ApiCheck<'_> {
    pub(crate) fn send<R: Request>(&mut self, version: i16, request: &R, error: ErrorCode)
    where
        R::Response: Debug,
    {
        assert_eq!(R::KEY, self.api);
        let response = self.fixture.send(version, request);
        if self.access == Access::Denied {
            assert_only_error(self.api, &response, error);
        }
    }
}

/// Sends a topic request. Existing and missing topics must be denied in the same way. Returns
/// `false` for other APIs.
fn check_topic_api(check: &mut ApiCheck<'_>, name: &str) -> bool {
    match check.api {
        ApiKey::Produce => {
            let batch = single_record_batch(START_TIME_MS, b"value");
            let response = check.fixture.produce(name, batch);
            assert_eq!(
                response.error_code == TOPIC_DENIED.code(),
                check.access == Access::Denied
            );
        }
        ApiKey::Fetch => check.send(12, &fetch_request(name, 0, 0), TOPIC_DENIED),
        ApiKey::ListOffsets => check.send(5, &list_offsets_request(name, 0), TOPIC_DENIED),
        ApiKey::Metadata => check.send(9, &metadata_request(name), TOPIC_DENIED),
        ApiKey::CreateTopics => check.send(5, &create_topic_request(name, 1, 1), TOPIC_DENIED),
        ApiKey::DeleteTopics => check.send(6, &delete_topic_request(name), TOPIC_DENIED),
        ApiKey::DeleteRecords => check.send(2, &delete_records_request(name, 0), TOPIC_DENIED),
        ApiKey::OffsetForLeaderEpoch => {
            let partitions = vec![offset_for_leader_epoch::OffsetForLeaderPartition::default()];
            let topics = vec![offset_for_leader_epoch::OffsetForLeaderTopic {
                topic: name.into(),
                partitions,
            }];
            let request = offset_for_leader_epoch::OffsetForLeaderEpochRequest {
                topics,
                ..Default::default()
            };
            check.send(4, &request, TOPIC_DENIED);
        }
        ApiKey::DescribeConfigs => {
            let request = describe_configs_request((TOPIC_RESOURCE, name), None);
            check.send(4, &request, TOPIC_DENIED);
        }
        ApiKey::AlterConfigs => {
            let request = replace_configs_request((TOPIC_RESOURCE, name), &[]);
            check.send(2, &request, TOPIC_DENIED);
        }
        ApiKey::IncrementalAlterConfigs => {
            let request = alter_configs_request((TOPIC_RESOURCE, name), &[]);
            check.send(1, &request, TOPIC_DENIED);
        }
        ApiKey::CreatePartitions => {
            let topics = vec![create_partitions::CreatePartitionsTopic {
                name: name.into(),
                count: 5,
                assignments: None,
            }];
            let request = create_partitions::CreatePartitionsRequest {
                topics,
                ..Default::default()
            };
            check.send(3, &request, TOPIC_DENIED);
        }
        ApiKey::DescribeProducers => check_describe_producers(check, name),
        ApiKey::DescribeTopicPartitions => {
            let topics = vec![describe_topic_partitions::TopicRequest { name: name.into() }];
            let request = describe_topic_partitions::DescribeTopicPartitionsRequest {
                topics,
                ..Default::default()
            };
            check.send(0, &request, TOPIC_DENIED);
        }
        _ => return false,
    }
    true
}

/// Naming producers, as a coordinator does, gives a client no further access.
fn check_describe_producers(check: &mut ApiCheck<'_>, name: &str) {
    let producer_ids = Vec::from_iter((name == TOPIC).then_some(7));
    let topics = vec![describe_producers::TopicRequest {
        name: name.into(),
        partition_indexes: vec![0],
    }];
    check.send(
        0,
        &describe_producers::DescribeProducersRequest {
            topics,
            producer_ids,
        },
        TOPIC_DENIED,
    );
}

fn check_offset_api(check: &mut ApiCheck<'_>) -> bool {
    let group_id = || GROUP.into();
    match check.api {
        ApiKey::OffsetCommit => {
            let request = offset_commit_request(GROUP, TOPIC, 0);
            check.send(7, &request, GROUP_DENIED);
        }
        ApiKey::OffsetFetch => {
            let groups = vec![offset_fetch::OffsetFetchRequestGroup {
                group_id: group_id(),
                topics: None,
                ..Default::default()
            }];
            let request = offset_fetch::OffsetFetchRequest {
                groups,
                ..Default::default()
            };
            check.send(8, &request, GROUP_DENIED);
        }
        ApiKey::OffsetDelete => {
            let request = offset_delete::OffsetDeleteRequest {
                group_id: group_id(),
                ..Default::default()
            };
            check.send(0, &request, GROUP_DENIED);
        }
        _ => return false,
    }
    true
}

fn check_group_api(check: &mut ApiCheck<'_>) -> bool {
    let group_id = || GROUP.into();
    match check.api {
        ApiKey::FindCoordinator => {
            let request = find_coordinator::FindCoordinatorRequest {
                coordinator_keys: vec![group_id()],
                ..Default::default()
            };
            check.send(4, &request, GROUP_DENIED);
        }
        ApiKey::JoinGroup => {
            let request = join_group::JoinGroupRequest {
                group_id: group_id(),
                session_timeout_ms: 10_000,
                ..Default::default()
            };
            check.send(5, &request, GROUP_DENIED);
        }
        ApiKey::Heartbeat => {
            let request = heartbeat::HeartbeatRequest {
                group_id: group_id(),
                ..Default::default()
            };
            check.send(4, &request, GROUP_DENIED);
        }
        ApiKey::LeaveGroup => {
            let request = leave_group::LeaveGroupRequest {
                group_id: group_id(),
                ..Default::default()
            };
            check.send(4, &request, GROUP_DENIED);
        }
        ApiKey::SyncGroup => {
            let request = sync_group::SyncGroupRequest {
                group_id: group_id(),
                ..Default::default()
            };
            check.send(4, &request, GROUP_DENIED);
        }
        ApiKey::DescribeGroups => {
            let request = describe_groups::DescribeGroupsRequest {
                groups: vec![group_id()],
                ..Default::default()
            };
            check.send(5, &request, GROUP_DENIED);
        }
        ApiKey::ConsumerGroupHeartbeat => {
            let request = consumer_group_heartbeat::ConsumerGroupHeartbeatRequest {
                group_id: group_id(),
                ..Default::default()
            };
            check.send(1, &request, GROUP_DENIED);
        }
        ApiKey::ConsumerGroupDescribe => {
            let request = consumer_group_describe::ConsumerGroupDescribeRequest {
                group_ids: vec![group_id()],
                ..Default::default()
            };
            check.send(1, &request, GROUP_DENIED);
        }
        ApiKey::DeleteGroups => {
            let groups_names = vec![group_id()];
            let request = delete_groups::DeleteGroupsRequest { groups_names };
            check.send(2, &request, GROUP_DENIED);
        }
        _ => return false,
    }
    true
}

fn check_transaction_api(check: &mut ApiCheck<'_>) -> bool {
    let id = || "payments".into();
    match check.api {
        ApiKey::AddPartitionsToTxn => {
            let topics = vec![add_partitions_to_txn::AddPartitionsToTxnTopic {
                name: TOPIC.into(),
                partitions: vec![0],
            }];
            let request = add_partitions_to_txn::AddPartitionsToTxnRequest {
                v3_and_below_transactional_id: id(),
                v3_and_below_topics: topics,
                ..Default::default()
            };
            check.send(3, &request, TXN_ID_DENIED);
            // Brokers use version 5, which needs a cluster permission instead.
            let request = add_partitions_to_txn::AddPartitionsToTxnRequest::default();
            check.send(5, &request, CLUSTER_DENIED);
        }
        ApiKey::AddOffsetsToTxn => {
            let request = add_offsets_to_txn::AddOffsetsToTxnRequest {
                transactional_id: id(),
                group_id: GROUP.into(),
                ..Default::default()
            };
            check.send(3, &request, TXN_ID_DENIED);
        }
        ApiKey::EndTxn => {
            let request = end_txn::EndTxnRequest {
                transactional_id: id(),
                ..Default::default()
            };
            check.send(3, &request, TXN_ID_DENIED);
        }
        ApiKey::TxnOffsetCommit => {
            let partitions = vec![txn_offset_commit::TxnOffsetCommitRequestPartition::default()];
            let topics = vec![txn_offset_commit::TxnOffsetCommitRequestTopic {
                name: TOPIC.into(),
                partitions,
                ..Default::default()
            }];
            let request = txn_offset_commit::TxnOffsetCommitRequest {
                transactional_id: id(),
                group_id: GROUP.into(),
                topics,
                ..Default::default()
            };
            check.send(3, &request, TXN_ID_DENIED);
        }
        ApiKey::DescribeTransactions => {
            let transactional_ids = vec![id()];
            let request = describe_transactions::DescribeTransactionsRequest { transactional_ids };
            check.send(0, &request, TXN_ID_DENIED);
        }
        ApiKey::WriteTxnMarkers => {
            let request = txn_marker_request(TOPIC, (0, 0), TxnResult::Abort);
            check.send(1, &request, CLUSTER_DENIED);
        }
        _ => return false,
    }
    true
}

fn check_security_api(check: &mut ApiCheck<'_>) -> bool {
    match check.api {
        ApiKey::DescribeAcls => {
            let request = describe_acls::DescribeAclsRequest {
                resource_type_filter: 1,
                pattern_type_filter: 1,
                operation: 1,
                permission_type: 1,
                ..Default::default()
            };
            check.send(3, &request, CLUSTER_DENIED);
        }
        ApiKey::CreateAcls => {
            let creations = vec![create_acls::AclCreation::default()];
            check.send(
                3,
                &create_acls::CreateAclsRequest { creations },
                CLUSTER_DENIED,
            );
        }
        ApiKey::DeleteAcls => {
            let filters = vec![delete_acls::DeleteAclsFilter::default()];
            check.send(
                3,
                &delete_acls::DeleteAclsRequest { filters },
                CLUSTER_DENIED,
            );
        }
        ApiKey::AlterUserScramCredentials => {
            let deletions = vec![alter_user_scram_credentials::ScramCredentialDeletion::default()];
            let request = alter_user_scram_credentials::AlterUserScramCredentialsRequest {
                deletions,
                ..Default::default()
            };
            check.send(0, &request, CLUSTER_DENIED);
        }
        _ => return false,
    }
    true
}

fn check_cluster_api(check: &mut ApiCheck<'_>) -> bool {
    macro_rules! whole {
        ($version:literal, $request:path) => {
            check.send($version, &<$request>::default(), CLUSTER_DENIED)
        };
    }
    match check.api {
        ApiKey::InitProducerId => {
            let request = init_producer_id::InitProducerIdRequest {
                transactional_id: None,
                producer_id: -1,
                producer_epoch: -1,
                ..Default::default()
            };
            check.send(4, &request, CLUSTER_DENIED);
        }
        ApiKey::AlterReplicaLogDirs => {
            let request = alter_log_dir_request(TOPIC, &[0], "/data");
            check.send(2, &request, CLUSTER_DENIED);
        }
        ApiKey::DescribeLogDirs => whole!(4, describe_log_dirs::DescribeLogDirsRequest),
        ApiKey::ElectLeaders => whole!(2, elect_leaders::ElectLeadersRequest),
        ApiKey::AlterPartitionReassignments => {
            whole!(
                0,
                alter_partition_reassignments::AlterPartitionReassignmentsRequest
            )
        }
        ApiKey::ListPartitionReassignments => {
            whole!(
                0,
                list_partition_reassignments::ListPartitionReassignmentsRequest
            )
        }
        ApiKey::DescribeQuorum => whole!(1, describe_quorum::DescribeQuorumRequest),
        ApiKey::UpdateFeatures => whole!(1, update_features::UpdateFeaturesRequest),
        ApiKey::UnregisterBroker => whole!(0, unregister_broker::UnregisterBrokerRequest),
        ApiKey::DescribeClientQuotas => {
            whole!(1, describe_client_quotas::DescribeClientQuotasRequest)
        }
        ApiKey::AlterClientQuotas => {
            let entries = vec![alter_client_quotas::request::EntryData::default()];
            let request = alter_client_quotas::AlterClientQuotasRequest {
                entries,
                ..Default::default()
            };
            check.send(1, &request, CLUSTER_DENIED);
        }
        ApiKey::DescribeUserScramCredentials => {
            whole!(
                0,
                describe_user_scram_credentials::DescribeUserScramCredentialsRequest
            )
        }
        ApiKey::UnregisterController => {
            whole!(0, unregister_controller::UnregisterControllerRequest)
        }
        ApiKey::AddRaftVoter => whole!(1, add_raft_voter::AddRaftVoterRequest),
        ApiKey::RemoveRaftVoter => whole!(0, remove_raft_voter::RemoveRaftVoterRequest),
        ApiKey::ListConfigResources => {
            whole!(1, list_config_resources::ListConfigResourcesRequest)
        }
        _ => return false,
    }
    true
}

/// APIs that need no permission or are not supported yet.
pub(crate) const UNCHECKED_APIS: [ApiKey; 11] = [
    ApiKey::ApiVersions,
    ApiKey::SaslHandshake,
    ApiKey::SaslAuthenticate,
    // These APIs omit the resources that the client may not describe.
    ApiKey::ListGroups,
    ApiKey::ListTransactions,
    ApiKey::DescribeCluster,
    // These APIs reject all unauthenticated clients.
    ApiKey::CreateDelegationToken,
    ApiKey::RenewDelegationToken,
    ApiKey::ExpireDelegationToken,
    ApiKey::DescribeDelegationToken,
    ApiKey::StreamsGroupTopologyDescriptionUpdate,
];

/// Sends the requests of an API and, if access is denied, checks their errors. Returns `false` if
/// this file has no request for the API.
pub(crate) fn send_requests(fixture: &mut Fixture, api: ApiKey, access: Access) -> bool {
    let check = &mut ApiCheck {
        fixture,
        api,
        access,
    };
    check_topic_api(check, TOPIC) && check_topic_api(check, "missing")
        || check_offset_api(check)
        || check_group_api(check)
        || crate::share::permissions::check_api(check)
        || check_transaction_api(check)
        || check_security_api(check)
        || check_cluster_api(check)
        || UNCHECKED_APIS.contains(&api)
}

#[test]
fn every_api_denies_unauthorized_client() {
    let mut fixture = Fixture::start_new(
        Layout::Combined(1),
        &format!("{AUTHORIZER}{ALLOW_IF_NO_ACL}"),
    );
    fixture.create_topic(TOPIC, 1, &[]);
    assert!(fixture.write(0, 10));
    deny_test_client(&mut fixture);
    let served = fixture.send(0, &api_versions::ApiVersionsRequest::default());
    let mut keys = served.api_keys.iter();
    assert!(keys.any(|it| it.api_key == ApiKey::CreateAcls.code()));
    for served in &served.api_keys {
        let api = ApiKey::from_code(served.api_key).expect("a known API");
        assert!(
            send_requests(&mut fixture, api, Access::Denied),
            "{api} is served but has no permission test"
        );
    }
    let all = fixture.send(12, &metadata::MetadataRequest::default());
    assert!(all.topics.is_empty(), "{all:?}");
}

#[test]
fn super_user_needs_no_acl() {
    let properties = format!("{AUTHORIZER}super.users=User:ANONYMOUS\n");
    let mut fixture = Fixture::start_new(Layout::Combined(1), &properties);
    fixture.create_topic(TOPIC, 1, &[]);
    deny_test_client(&mut fixture);
    assert!(fixture.write(0, 10));
}

#[test]
fn list_offsets_from_follower_needs_only_cluster_action() {
    let mut fixture = Fixture::start_new(
        Layout::Combined(1),
        &format!("{AUTHORIZER}{ALLOW_IF_NO_ACL}"),
    );
    fixture.create_topic(TOPIC, 1, &[]);
    // The cluster has no ACL, so ClusterAction stays allowed while the topic is restricted.
    fixture.create_acls([allow_other_user((ACL_TOPIC, TOPIC))]);
    fixture.run_for_ms(1000);
    let mut error_of = |replica_id| {
        let mut request = list_offsets_request(TOPIC, 0);
        request.replica_id = replica_id;
        fixture.send(5, &request).topics[0].partitions[0].error_code
    };
    assert_eq!(error_of(-1), TOPIC_DENIED.code());
    assert_eq!(error_of(2), 0);
}

#[test]
fn repair_fetch_needs_cluster_action_but_not_read() {
    let mut fixture = Fixture::start_new(
        Layout::Combined(1),
        &format!("{AUTHORIZER}{ALLOW_IF_NO_ACL}"),
    );
    fixture.create_topic(TOPIC, 1, &[]);
    let image = fixture.broker(0).image();
    let mut request = fetch_request(TOPIC, 0, 0);
    (request.topics[0].topic_id, request.max_wait_ms) = (image.topic(TOPIC).unwrap().id, 0);
    // Once a resource has an ACL for another user, the test client is denied access to it.
    for (resource_type, name, repair) in [
        (ACL_TOPIC, TOPIC, 0),
        (4, "kafka-cluster", TOPIC_DENIED.code()),
    ] {
        fixture.create_acls([allow_other_user((resource_type, name))]);
        fixture.run_for_ms(1000);
        for (replica_id, expected) in [(-1, TOPIC_DENIED.code()), (-2, repair)] {
            request.replica_state.replica_id = replica_id;
            let response = fixture.send(15, &request);
            assert_eq!(
                response.responses[0].partitions[0].error_code, expected,
                "{name}"
            );
        }
    }
}
