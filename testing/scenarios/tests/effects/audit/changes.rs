//! Checks the audit lines of every API that changes state. Where possible, each request also
//! includes an item that fails.

use bytes::Bytes;
use protocol::messages::*;
use protocol::messages::{
    alter_share_group_offsets as alter, delete_share_group_offsets as delete,
};
use protocol::{ApiKey, Request, decode_response, encode_principal, encode_request};
use scenarios::{
    ACL_CLUSTER, ACL_TOPIC, BROKER_PORT, BROKER_RESOURCE, CONTROLLER_PORT, DESCRIBE, Fixture,
    Layout, READ, SAFE_DOWNGRADE, STORES, Store, TOPIC, TOPIC_RESOURCE, UPGRADE, allow_user,
    delete_topic_request, reassign_request, replace_configs_request, update_feature_request,
};
use types::Principal;

use super::requests::{SECRET, commit_offset, quota_request, scram_request};
use super::{capture_audit, served_apis, start_permissive_cluster};

/// The user whose quotas the tests change.
pub(super) const QUOTA_USER: &str = "dave";
/// A topic on which the client is denied every operation except `Describe`.
const PROTECTED_TOPIC: &str = "payroll";

/// Sends a request and asserts the summaries of its audit lines.
#[track_caller]
fn assert_audit_lines<R: Request>(
    fixture: &mut Fixture,
    version: i16,
    request: &R,
    expected: &[&str],
) {
    let summaries = capture_audit(fixture, R::KEY, |fixture| {
        drop(fixture.send(version, request))
    });
    assert_eq!(summaries, expected, "{}", R::KEY);
}

fn check_auto_creation(fixture: &mut Fixture) {
    let topic = |name: &str| metadata::MetadataRequestTopic {
        name: Some(name.into()),
        ..Default::default()
    };
    // Allow only Alter, ClusterAction and AlterConfigs on the cluster, because Create and Delete on
    // the cluster would override the topic ACLs.
    let mut creations = [7, 9, 11]
        .map(|operation| allow_user(ACL_CLUSTER, "User:*", operation))
        .to_vec();
    creations.push(allow_user((ACL_TOPIC, "reserved"), "User:*", DESCRIBE));
    fixture.send(3, &create_acls::CreateAclsRequest { creations });
    let request = metadata::MetadataRequest {
        topics: Some(["reserved", "automatic", TOPIC].map(topic).to_vec()),
        ..Default::default()
    };
    assert_audit_lines(
        fixture,
        9,
        &request,
        &[
            "denied CREATE TOPIC reserved",
            "auto_create_topic TOPIC automatic",
        ],
    );
}

fn check_create_topics(fixture: &mut Fixture) {
    let topic = |name: &str| create_topics::CreatableTopic {
        name: name.into(),
        num_partitions: 2,
        replication_factor: 1,
        configs: vec![create_topics::CreatableTopicConfig {
            name: "retention.ms".into(),
            value: Some(SECRET.into()),
        }],
        ..Default::default()
    };
    let mut request = create_topics::CreateTopicsRequest {
        topics: ["new", TOPIC].map(topic).to_vec(),
        timeout_ms: 2000,
        validate_only: true,
    };
    assert_audit_lines(fixture, 7, &request, &[]);
    request.validate_only = false;
    assert_audit_lines(
        fixture,
        7,
        &request,
        &[
            "create_topic TOPIC new partitions=2",
            "set_config TOPIC new setting=retention.ms",
        ],
    );
}

fn check_delete_topics(fixture: &mut Fixture) {
    fixture.create_topic("obsolete", 1, &[]);
    let image = fixture.broker(0).image();
    let by_id = |name| delete_topics::DeleteTopicState {
        name: None,
        topic_id: image.topic(name).expect("a topic").id,
    };
    let mut request = delete_topic_request("missing");
    request
        .topics
        .extend(["obsolete", PROTECTED_TOPIC].map(by_id));
    assert_audit_lines(
        fixture,
        6,
        &request,
        &["denied DELETE TOPIC payroll", "delete_topic TOPIC obsolete"],
    );
}

fn check_create_partitions(fixture: &mut Fixture) {
    fixture.create_topic("growing", 1, &[]);
    let topic = |name: &str| create_partitions::CreatePartitionsTopic {
        name: name.into(),
        count: 3,
        assignments: None,
    };
    let topics = ["growing", "missing"].map(topic).to_vec();
    let mut request = create_partitions::CreatePartitionsRequest {
        topics,
        timeout_ms: 2000,
        validate_only: true,
    };
    assert_audit_lines(fixture, 3, &request, &[]);
    request.validate_only = false;
    assert_audit_lines(
        fixture,
        3,
        &request,
        &["create_partitions TOPIC growing partitions=3"],
    );
}

fn check_delete_records(fixture: &mut Fixture) {
    assert!(fixture.write(0, 10) && fixture.write(0, 10));
    let topic = |name: &str| delete_records::DeleteRecordsTopic {
        name: name.into(),
        partitions: [0, 7]
            .map(|partition_index| delete_records::DeleteRecordsPartition {
                partition_index,
                offset: -1,
            })
            .to_vec(),
    };
    let request = delete_records::DeleteRecordsRequest {
        topics: [PROTECTED_TOPIC, TOPIC].map(topic).to_vec(),
        timeout_ms: 2000,
    };
    let denied = "denied DELETE TOPIC payroll";
    assert_audit_lines(
        fixture,
        2,
        &request,
        &[
            denied,
            "delete_records TOPIC orders before_offset=2 partition=0",
        ],
    );
    // Nothing is left to delete.
    assert_audit_lines(fixture, 2, &request, &[denied]);
}

/// Moves the group coordinator to the first broker, which receives the test's requests.
fn commit_at_first_broker(fixture: &mut Fixture, group: &str) {
    commit_offset(fixture, group);
    fixture.send(0, &reassign_request("__consumer_offsets", &[0], &[1]));
    fixture.run_for_ms(3000);
}

fn check_delete_groups(fixture: &mut Fixture) {
    commit_at_first_broker(fixture, "billing");
    let request = delete_groups::DeleteGroupsRequest {
        groups_names: vec!["missing".into(), "billing".into()],
    };
    assert_audit_lines(fixture, 2, &request, &["delete_group GROUP billing"]);
}

fn check_delete_offsets(fixture: &mut Fixture) {
    commit_at_first_broker(fixture, "shipping");
    let topic = |name: &str| offset_delete::OffsetDeleteRequestTopic {
        name: name.into(),
        partitions: vec![Default::default()],
    };
    let request = offset_delete::OffsetDeleteRequest {
        group_id: "shipping".into(),
        topics: [TOPIC, "missing"].map(topic).to_vec(),
    };
    assert_audit_lines(
        fixture,
        0,
        &request,
        &["delete_offset GROUP shipping partition=0 topic=orders"],
    );
}

fn check_delete_share_offsets(fixture: &mut Fixture) {
    // The groups of this test have one coordinator.
    commit_at_first_broker(fixture, "shipping");
    let topics = vec![alter::AlterShareGroupOffsetsRequestTopic {
        topic_name: TOPIC.into(),
        partitions: vec![Default::default()],
    }];
    let group_id = || "queue".into();
    let created = fixture.send(
        0,
        &alter::AlterShareGroupOffsetsRequest {
            group_id: group_id(),
            topics,
        },
    );
    assert_eq!(created.error_code, 0);
    let topics = [TOPIC, "missing"].map(|it| delete::DeleteShareGroupOffsetsRequestTopic {
        topic_name: it.into(),
    });
    let request = delete::DeleteShareGroupOffsetsRequest {
        group_id: group_id(),
        topics: topics.to_vec(),
    };
    assert_audit_lines(
        fixture,
        0,
        &request,
        &["delete_offset GROUP queue topic=orders"],
    );
}

fn check_acl_changes(fixture: &mut Fixture) {
    let details = "TOPIC invoices acl_host=* acl_principal=User:bob operation=READ \
                   pattern=LITERAL permission=ALLOW";
    let creations = vec![
        allow_user((ACL_TOPIC, "invoices"), "User:bob", READ),
        allow_user((ACL_TOPIC, "invalid"), "bob", READ),
    ];
    assert_audit_lines(
        fixture,
        3,
        &create_acls::CreateAclsRequest { creations },
        &[&format!("create_acl {details}")],
    );
    let filters = vec![delete_acls::DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: Some("User:bob".into()),
        host_filter: None,
        operation: 1,
        permission_type: 1,
    }];
    assert_audit_lines(
        fixture,
        3,
        &delete_acls::DeleteAclsRequest { filters },
        &[&format!("delete_acl {details}")],
    );
}

fn check_alter_configs(fixture: &mut Fixture) {
    fixture.create_topic("configured", 1, &[("segment.ms", SECRET)]);
    let mut request = replace_configs_request((TOPIC_RESOURCE, "configured"), &[]);
    request.validate_only = true;
    assert_audit_lines(fixture, 2, &request, &[]);
    request.validate_only = false;
    assert_audit_lines(
        fixture,
        2,
        &request,
        &["delete_config TOPIC configured setting=segment.ms"],
    );
}

fn check_incremental_alter_configs(fixture: &mut Fixture) {
    use incremental_alter_configs::*;
    let resource = |(resource_type, name, key): (i8, &str, &str)| AlterConfigsResource {
        resource_type,
        resource_name: name.into(),
        configs: vec![AlterableConfig {
            name: key.into(),
            config_operation: 0,
            value: Some(SECRET.into()),
        }],
    };
    let resources = [
        (2, PROTECTED_TOPIC, "retention.ms"),
        (2, TOPIC, "retention.ms"),
        (BROKER_RESOURCE, "", "log.retention.ms"),
    ];
    let request = IncrementalAlterConfigsRequest {
        resources: resources.map(resource).to_vec(),
        validate_only: false,
    };
    let expected = [
        "denied ALTER_CONFIGS TOPIC payroll",
        "set_config TOPIC orders setting=retention.ms",
        "set_config BROKER setting=log.retention.ms",
    ];
    assert_audit_lines(fixture, 1, &request, &expected);
}

fn check_reassignment(fixture: &mut Fixture) {
    fixture.create_topic("moving", 1, &[]);
    assert_audit_lines(
        fixture,
        0,
        &reassign_request("moving", &[0], &[2]),
        &["reassign_partition TOPIC moving partition=0 replicas=2"],
    );
    fixture.run_for_ms(3000);
}

fn check_elect_leaders(fixture: &mut Fixture) {
    fixture.create_topic("elected", 2, &[]);
    fixture.send(0, &reassign_request("elected", &[0], &[2, 1]));
    let topics = [TOPIC, "elected"].map(|name| elect_leaders::TopicPartitions {
        topic: name.into(),
        partitions: vec![0],
    });
    let request = elect_leaders::ElectLeadersRequest {
        topic_partitions: Some(topics.to_vec()),
        ..Default::default()
    };
    assert_audit_lines(
        fixture,
        2,
        &request,
        &["change_leader TOPIC elected leader=2 partition=0"],
    );
}

fn check_log_dir_change(fixture: &mut Fixture) {
    use alter_replica_log_dirs::*;
    fixture.create_topic("elsewhere", 1, &[]);
    fixture.send(0, &reassign_request("elsewhere", &[0], &[2]));
    fixture.run_for_ms(3000);
    let topics = ["elsewhere", TOPIC].map(|name| AlterReplicaLogDirTopic {
        name: name.into(),
        partitions: vec![0],
    });
    let dirs = vec![AlterReplicaLogDir {
        path: "/data".into(),
        topics: topics.to_vec(),
    }];
    assert_audit_lines(
        fixture,
        2,
        &AlterReplicaLogDirsRequest { dirs },
        &["set_log_dir TOPIC elsewhere log_dir=/data partition=0"],
    );
}

fn check_quota_changes(fixture: &mut Fixture) {
    for (remove, action) in [(false, "set_quota"), (true, "delete_quota")] {
        let expected = format!("{action} QUOTA dave entity_types=user setting=producer_byte_rate");
        assert_audit_lines(
            fixture,
            1,
            &quota_request(&[QUOTA_USER.to_owned()], remove),
            &[&expected],
        );
    }
}

fn check_credential_changes(fixture: &mut Fixture) {
    assert_audit_lines(
        fixture,
        0,
        &scram_request(&["carol".to_owned()], &["missing"]),
        &["set_credential USER carol mechanism=SCRAM-SHA-256"],
    );
    assert_audit_lines(
        fixture,
        0,
        &scram_request(&[], &["carol"]),
        &["delete_credential USER carol mechanism=SCRAM-SHA-256"],
    );
}

/// Sends a request to the active controller in an envelope, as a forwarding broker would. This is
/// needed because simulated clients cannot authenticate here.
fn send_forwarded<R: Request>(
    (fixture, port): (&mut Fixture, u16),
    version: i16,
    request: &R,
    expected: &str,
) -> R::Response {
    let frame = encode_request(version, 1, None, request).expect("a valid request");
    let envelope = envelope::EnvelopeRequest {
        request_data: frame.into_bytes().expect("in memory"),
        request_principal: Some(encode_principal(&Principal::anonymous()).expect("a short name")),
        client_host_address: Bytes::from_static(&[127, 0, 0, 1]),
    };
    let mut data = None;
    let summaries = capture_audit(fixture, R::KEY, |fixture| {
        data = fixture.send_to((0, port), 0, &envelope).response_data
    });
    assert_eq!(summaries, [expected]);
    decode_response::<R>(version, data.expect("a response"))
        .expect("a valid response")
        .1
}

#[test]
fn delegation_tokens_survive_a_restart_and_their_audit_lines_include_owner() {
    check_delegation_tokens(Store::Kraft, CONTROLLER_PORT);
    check_delegation_tokens(Store::Zookeeper, BROKER_PORT);
}

fn check_delegation_tokens(store: Store, port: u16) {
    let fixture = &mut start_permissive_cluster(store, 1);
    let creations = vec![allow_user((7, "User:root"), "User:other", 13)];
    fixture.send(3, &create_acls::CreateAclsRequest { creations });
    let create = |owner: &str| create_delegation_token::CreateDelegationTokenRequest {
        owner_principal_type: Some("User".into()),
        owner_principal_name: Some(owner.into()),
        renewers: vec![create_delegation_token::CreatableRenewers {
            principal_type: "User".into(),
            principal_name: "ANONYMOUS".into(),
        }],
        max_lifetime_ms: -1,
    };
    send_forwarded(
        (fixture, port),
        3,
        &create("root"),
        "denied CREATE_TOKENS USER User:root",
    );
    let hmac = send_forwarded(
        (fixture, port),
        3,
        &create("erin"),
        "create_token USER erin",
    )
    .hmac;
    fixture.stop_node(0);
    fixture.start_node(0);
    fixture.run_for_ms(5_000);
    let renew = renew_delegation_token::RenewDelegationTokenRequest {
        hmac: hmac.clone(),
        renew_period_ms: 60_000,
    };
    send_forwarded((fixture, port), 2, &renew, "set_token_expiry USER erin");
    let expire = expire_delegation_token::ExpireDelegationTokenRequest {
        hmac,
        expiry_time_period_ms: -1,
    };
    send_forwarded((fixture, port), 2, &expire, "delete_token USER erin");
}

fn check_update_features(fixture: &mut Fixture) {
    let request = update_feature_request("transaction.version", 1, SAFE_DOWNGRADE);
    assert_audit_lines(
        fixture,
        1,
        &request,
        &["set_feature FEATURE transaction.version level=1"],
    );
}

#[test]
fn audit_line_of_unregistration_includes_node_id() {
    let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
    let member = (1..3)
        .find(|member| fixture.find_active_controller() != Some(*member))
        .unwrap();
    fixture.stop_node(member);
    fixture.run_for_ms(1000);
    let id = i32::try_from(member).unwrap() + 1;
    let request = unregister_broker::UnregisterBrokerRequest { broker_id: id };
    assert_audit_lines(fixture, 0, &request, &[&format!("unregister BROKER {id}")]);
    let request = unregister_controller::UnregisterControllerRequest { controller_id: id };
    assert_audit_lines(
        fixture,
        0,
        &request,
        &[&format!("unregister CONTROLLER {id}")],
    );
}

#[test]
fn audit_line_of_voter_change_includes_node_id() {
    let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
    let upgrade = update_feature_request("kraft.version", 1, UPGRADE);
    assert_audit_lines(
        fixture,
        2,
        &upgrade,
        &["set_feature FEATURE kraft.version level=1"],
    );
    let directory = fixture
        .broker(2)
        .image()
        .broker(types::BrokerId(3))
        .unwrap()
        .log_dirs[0];
    let line = |action: &str| format!("{action} CONTROLLER 3 directory_id={directory}");
    let remove = remove_raft_voter::RemoveRaftVoterRequest {
        cluster_id: None,
        voter_id: 3,
        voter_directory_id: directory,
    };
    assert_audit_lines(fixture, 0, &remove, &[&line("remove_voter")]);
    let add = add_raft_voter::AddRaftVoterRequest {
        cluster_id: None,
        voter_id: 3,
        voter_directory_id: directory,
        listeners: vec![add_raft_voter::Listener {
            name: "CONTROLLER".into(),
            host: "n3".into(),
            port: 9093,
        }],
        ..Default::default()
    };
    assert_audit_lines(fixture, 1, &add, &[&line("add_voter")]);
}

fn check_changes(fixture: &mut Fixture, store: Store, api: ApiKey) {
    use ApiKey::*;
    match api {
        Metadata => check_auto_creation(fixture),
        FindCoordinator => {
            let request = find_coordinator::FindCoordinatorRequest {
                coordinator_keys: vec!["billing".into()],
                ..Default::default()
            };
            assert_audit_lines(
                fixture,
                4,
                &request,
                &["auto_create_topic TOPIC __consumer_offsets"],
            );
        }
        CreateTopics => check_create_topics(fixture),
        DeleteTopics => check_delete_topics(fixture),
        CreatePartitions => check_create_partitions(fixture),
        DeleteRecords => check_delete_records(fixture),
        DeleteGroups => check_delete_groups(fixture),
        OffsetDelete => check_delete_offsets(fixture),
        DeleteShareGroupOffsets => check_delete_share_offsets(fixture),
        CreateAcls | DeleteAcls => check_acl_changes(fixture),
        AlterConfigs => check_alter_configs(fixture),
        IncrementalAlterConfigs => check_incremental_alter_configs(fixture),
        AlterPartitionReassignments => check_reassignment(fixture),
        ElectLeaders => check_elect_leaders(fixture),
        AlterReplicaLogDirs => check_log_dir_change(fixture),
        AlterClientQuotas => check_quota_changes(fixture),
        AlterUserScramCredentials => check_credential_changes(fixture),
        UpdateFeatures if store == Store::Kraft => check_update_features(fixture),
        // These APIs have their own tests, or need KRaft.
        CreateDelegationToken
        | RenewDelegationToken
        | ExpireDelegationToken
        | UnregisterBroker
        | UnregisterController
        | AddRaftVoter
        | RemoveRaftVoter
        | UpdateFeatures => {}
        _ => assert!(
            is_regular_traffic(api) || is_read_only(api),
            "{api} is served but missing from the table of changes"
        ),
    }
}

/// Returns whether an API carries regular traffic of clients or nodes, which is not audited.
fn is_regular_traffic(api: ApiKey) -> bool {
    use ApiKey::*;
    matches!(
        api,
        Produce
            | Fetch
            | OffsetCommit
            | JoinGroup
            | Heartbeat
            | LeaveGroup
            | SyncGroup
            | InitProducerId
            | AddPartitionsToTxn
            | AddOffsetsToTxn
            | EndTxn
            | WriteTxnMarkers
            | TxnOffsetCommit
            | ConsumerGroupHeartbeat
            | ShareGroupHeartbeat
            | ShareFetch
            | ShareAcknowledge
            | AlterShareGroupOffsets
            | InitializeShareGroupState
            | ReadShareGroupState
            | WriteShareGroupState
            | DeleteShareGroupState
            | StreamsGroupHeartbeat
            | StreamsGroupTopologyDescriptionUpdate
            | SaslHandshake
            | SaslAuthenticate
            | AlterPartition
            | Envelope
            | FetchSnapshot
            | BrokerRegistration
            | BrokerHeartbeat
            | AllocateProducerIds
            | AssignReplicasToDirs
            | ControllerRegistration
    )
}

fn is_read_only(api: ApiKey) -> bool {
    use ApiKey::*;
    matches!(
        api,
        ApiVersions
            | ListOffsets
            | OffsetFetch
            | OffsetForLeaderEpoch
            | DescribeGroups
            | ConsumerGroupDescribe
            | ShareGroupDescribe
            | DescribeShareGroupOffsets
            | ReadShareGroupStateSummary
            | StreamsGroupDescribe
            | ListGroups
            | DescribeAcls
            | DescribeConfigs
            | DescribeLogDirs
            | DescribeDelegationToken
            | ListPartitionReassignments
            | DescribeClientQuotas
            | DescribeUserScramCredentials
            | DescribeQuorum
            | DescribeCluster
            | DescribeProducers
            | DescribeTransactions
            | ListTransactions
            | ListConfigResources
            | DescribeTopicPartitions
    )
}

#[test]
fn every_api_logs_exactly_the_changes_it_makes() {
    for store in STORES {
        let fixture = &mut start_permissive_cluster(store, 2);
        fixture.create_topic(PROTECTED_TOPIC, 1, &[]);
        let creations = vec![allow_user((ACL_TOPIC, PROTECTED_TOPIC), "User:*", DESCRIBE)];
        fixture.send(3, &create_acls::CreateAclsRequest { creations });
        for api in served_apis(fixture, BROKER_PORT) {
            check_changes(fixture, store, api);
        }
    }
}
