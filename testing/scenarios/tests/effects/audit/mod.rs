//! Sends every API, both allowed and denied, and compares the audit log with the actual changes.

mod changes;
mod lines;
mod requests;
mod standby;

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use metadata_store::MemoryFaults;
use protocol::messages::*;
use protocol::{ApiKey, Request};
use scenarios::{
    ACL_GROUP, ACL_TOPIC, BROKER_PORT, CONTROLLER_PORT, DESCRIBE, Fixture, Layout, READ, STORES,
    Store, TOPIC, allow_user, fetch_request,
};

use crate::permissions::{
    ALLOW_IF_NO_ACL, AUTHORIZER, Access, UNCHECKED_APIS, deny_test_client, send_requests,
};
use lines::{field, summarize};

/// Starts a cluster whose authorizer allows access to resources without ACLs.
pub(crate) fn start_permissive_cluster(store: Store, nodes: usize) -> Fixture {
    let common = format!(
        "{ALLOW_IF_NO_ACL}offsets.topic.num.partitions=1\noffsets.topic.replication.factor=1\n\
         delegation.token.secret.key=secret\n"
    );
    let authorizer = match store {
        Store::Kraft => AUTHORIZER,
        Store::Zookeeper => "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n",
    };
    let mut fixture = Fixture::start_new(store.layout(nodes, 1), &(common + authorizer));
    fixture.create_topic(TOPIC, 1, &[]);
    fixture.run_for_ms(1000);
    fixture
}

fn served_apis(fixture: &mut Fixture, port: u16) -> Vec<ApiKey> {
    let response = fixture.send_to((0, port), 0, &api_versions::ApiVersionsRequest::default());
    let keys = response.api_keys.iter();
    keys.map(|it| ApiKey::from_code(it.api_key).expect("a known API"))
        .collect()
}

/// Returns the administrative state in the metadata as `(resource name, description)` pairs.
fn metadata_snapshot(fixture: &Fixture) -> BTreeSet<(String, String)> {
    let image = fixture.broker(0).image();
    let security = image.security_and_quotas();
    let mut entries = BTreeSet::new();
    let mut add = |name: &dyn ToString, description: &dyn Debug| {
        entries.insert((name.to_string(), format!("{description:?}")));
    };
    for topic in image.topics().iter() {
        for (index, it) in topic.partitions.iter() {
            add(&topic.name, &(index, &it.replicas, it.leader));
        }
    }
    for (resource, config) in image.configs().iter() {
        add(&resource.name, config);
    }
    for entry in security.access_control_entries.values() {
        add(&entry.resource_name, entry);
    }
    for credential in security.scram_credentials.values() {
        add(&credential.name, credential);
    }
    for token in security.delegation_tokens.values() {
        add(&token.owner.trim_start_matches("User:"), token);
    }
    for (name, level) in image.features() {
        add(name, level);
    }
    for id in fixture
        .cluster
        .controller(0)
        .iter()
        .flat_map(|it| it.voters().into_keys())
    {
        add(&id, &"voter");
    }
    add(
        &"kraft.version",
        &fixture.cluster.controller(0).map(|it| it.kraft_version()),
    );
    for id in image.brokers().keys().chain(image.controllers().keys()) {
        add(
            id,
            &(
                image.broker(*id).is_some(),
                image.controllers().contains_key(id),
            ),
        );
    }
    for (key, value) in security.client_quotas.iter() {
        add(&changes::QUOTA_USER, &(key, value));
    }
    entries
}

/// Runs `send`, checks that the resulting audit lines list exactly the resources whose metadata
/// changed, and returns a summary of each line.
fn capture_audit(
    fixture: &mut Fixture,
    api: ApiKey,
    send: impl FnOnce(&mut Fixture),
) -> Vec<String> {
    let before = metadata_snapshot(fixture);
    lines::take_captured();
    send(fixture);
    fixture.run_for_ms(200);
    let lines = lines::take_captured();
    let after = metadata_snapshot(fixture);
    assert_eq!(lines.log.len(), lines.audit.len(), "{api}: {lines:?}");
    assert!(
        !format!("{lines:?}").contains(requests::SECRET),
        "{api}: {lines:?}"
    );
    let outside_metadata = [
        "delete_records",
        "delete_group",
        "delete_offset",
        "set_log_dir",
    ];
    let mut logged = BTreeSet::new();
    let mut summaries = Vec::new();
    for line in &lines.audit {
        if line["event"] == "changed" && !outside_metadata.contains(&field(line, "action")) {
            logged.insert(field(line, "resources"));
        }
        // The controller attributes automatic topic creation to the broker.
        if line["request"] != "CreateTopics" || api == ApiKey::CreateTopics {
            assert_eq!(line["request"], api.name(), "{line}");
            assert_eq!(line["principal"], "User:ANONYMOUS", "{line}");
            summaries.push(summarize(line));
        }
    }
    let changed = before.symmetric_difference(&after);
    let changed: BTreeSet<_> = changed.map(|(resource, _)| resource.as_str()).collect();
    assert_eq!(logged, changed, "{api}: {lines:?}");
    summaries
}

/// Returns the denials that [`send_requests`] causes for a client without permissions.
fn expected_denials(api: ApiKey) -> Vec<String> {
    use ApiKey::*;
    let topics = |operation| {
        [TOPIC, "missing"]
            .map(|it| format!("denied {operation} TOPIC {it}"))
            .to_vec()
    };
    let group = |operation| vec![format!("denied {operation} GROUP billing")];
    let transaction = |operation| vec![format!("denied {operation} TRANSACTIONAL_ID payments")];
    let cluster = |operation| vec![format!("denied {operation} CLUSTER kafka-cluster")];
    match api {
        Produce => topics("WRITE"),
        Fetch | DescribeProducers => topics("READ"),
        ListOffsets | Metadata | OffsetForLeaderEpoch | DescribeTopicPartitions => {
            topics("DESCRIBE")
        }
        CreateTopics => topics("CREATE"),
        DeleteTopics | DeleteRecords => topics("DELETE"),
        CreatePartitions => topics("ALTER"),
        DescribeConfigs => topics("DESCRIBE_CONFIGS"),
        AlterConfigs | IncrementalAlterConfigs => topics("ALTER_CONFIGS"),
        OffsetCommit | JoinGroup | Heartbeat | LeaveGroup | SyncGroup | ConsumerGroupHeartbeat => {
            group("READ")
        }
        OffsetFetch | FindCoordinator | DescribeGroups | ConsumerGroupDescribe => group("DESCRIBE"),
        DeleteGroups | OffsetDelete => group("DELETE"),
        AddPartitionsToTxn => [transaction("WRITE"), cluster("CLUSTER_ACTION")].concat(),
        AddOffsetsToTxn | EndTxn | TxnOffsetCommit => transaction("WRITE"),
        DescribeTransactions => transaction("DESCRIBE"),
        WriteTxnMarkers => cluster("CLUSTER_ACTION"),
        InitProducerId => cluster("IDEMPOTENT_WRITE"),
        DescribeAcls
        | DescribeLogDirs
        | ListPartitionReassignments
        | DescribeQuorum
        | DescribeUserScramCredentials => cluster("DESCRIBE"),
        CreateAcls
        | DeleteAcls
        | AlterReplicaLogDirs
        | ElectLeaders
        | AlterPartitionReassignments
        | UpdateFeatures
        | UnregisterBroker
        | UnregisterController
        | AddRaftVoter
        | RemoveRaftVoter
        | AlterUserScramCredentials => cluster("ALTER"),
        DescribeClientQuotas | ListConfigResources => cluster("DESCRIBE_CONFIGS"),
        AlterClientQuotas => cluster("ALTER_CONFIGS"),
        ShareGroupHeartbeat
        | ShareFetch
        | ShareAcknowledge
        | AlterShareGroupOffsets
        | StreamsGroupHeartbeat => group("READ"),
        ShareGroupDescribe | DescribeShareGroupOffsets | StreamsGroupDescribe => group("DESCRIBE"),
        DeleteShareGroupOffsets => group("DELETE"),
        InitializeShareGroupState
        | ReadShareGroupState
        | WriteShareGroupState
        | DeleteShareGroupState
        | ReadShareGroupStateSummary => cluster("CLUSTER_ACTION"),
        _ if UNCHECKED_APIS.contains(&api) => Vec::new(),
        _ => panic!("{api} is served but missing from the table of denials"),
    }
}

/// Sends an empty request of an API that only nodes use. Returns `false` for any other API.
fn send_node_request(fixture: &mut Fixture, port: u16, api: ApiKey) -> bool {
    macro_rules! send {
        ($($request:path),*) => {$(
            if <$request>::KEY == api {
                fixture.send_to((0, port), 0, &<$request>::default());
                return true;
            }
        )*};
    }
    send!(
        vote::VoteRequest,
        begin_quorum_epoch::BeginQuorumEpochRequest,
        end_quorum_epoch::EndQuorumEpochRequest,
        fetch_snapshot::FetchSnapshotRequest,
        envelope::EnvelopeRequest,
        broker_registration::BrokerRegistrationRequest,
        broker_heartbeat::BrokerHeartbeatRequest,
        allocate_producer_ids::AllocateProducerIdsRequest,
        controller_registration::ControllerRegistrationRequest,
        update_raft_voter::UpdateRaftVoterRequest,
        assign_replicas_to_dirs::AssignReplicasToDirsRequest
    );
    if api == ApiKey::AlterPartition {
        fixture.send_to(
            (0, port),
            2,
            &alter_partition::AlterPartitionRequest::default(),
        );
    }
    api == ApiKey::AlterPartition
}

#[test]
fn every_denied_api_records_its_operation_and_resource() {
    for (store, ports) in [
        (Store::Kraft, &[BROKER_PORT, CONTROLLER_PORT][..]),
        (Store::Zookeeper, &[BROKER_PORT]),
    ] {
        let mut fixture = start_permissive_cluster(store, 1);
        deny_test_client(&mut fixture);
        for &port in ports {
            for api in served_apis(&mut fixture, port) {
                let mut is_for_nodes = false;
                let denials = capture_audit(&mut fixture, api, |fixture| {
                    is_for_nodes = send_node_request(fixture, port, api);
                    if !is_for_nodes {
                        assert!(
                            send_requests(fixture, api, Access::Denied),
                            "no request for {api}"
                        );
                    }
                });
                match is_for_nodes {
                    true => assert_eq!(
                        denials,
                        ["denied CLUSTER_ACTION CLUSTER kafka-cluster"],
                        "{api}"
                    ),
                    false => assert_eq!(denials, expected_denials(api), "{api}"),
                }
            }
        }
    }
}

#[test]
fn allowed_requests_log_only_actual_changes() {
    for store in STORES {
        let mut fixture = start_permissive_cluster(store, 1);
        for api in served_apis(&mut fixture, BROKER_PORT) {
            let summaries = capture_audit(&mut fixture, api, |fixture| {
                send_requests(fixture, api, Access::Allowed);
            });
            assert!(
                !summaries.iter().any(|it| it.starts_with("denied")),
                "{api}: {summaries:?}"
            );
            if api == ApiKey::DeleteTopics {
                fixture.create_topic(TOPIC, 1, &[]);
            }
        }
    }
}

#[test]
fn filtered_responses_record_no_denial() {
    let mut fixture = start_permissive_cluster(Store::Kraft, 1);
    requests::commit_offset(&mut fixture, "billing");
    deny_test_client(&mut fixture);
    let summaries = capture_audit(&mut fixture, ApiKey::Metadata, |fixture| {
        let all_topics = metadata::MetadataRequest {
            topics: None,
            ..Default::default()
        };
        assert!(fixture.send(12, &all_topics).topics.is_empty());
        assert!(
            fixture
                .send(4, &list_groups::ListGroupsRequest::default())
                .groups
                .is_empty()
        );
        fixture.send(0, &list_transactions::ListTransactionsRequest::default());
        fixture.send(
            0,
            &describe_topic_partitions::DescribeTopicPartitionsRequest::default(),
        );
        fixture.send(
            0,
            &describe_cluster::DescribeClusterRequest {
                include_cluster_authorized_operations: true,
                ..Default::default()
            },
        );
    });
    assert_eq!(summaries, [""; 0]);
}

#[test]
fn denied_fetch_records_one_line_per_resource() {
    let mut fixture = start_permissive_cluster(Store::Kraft, 1);
    deny_test_client(&mut fixture);
    let mut request = fetch_request(TOPIC, 0, 0);
    let second = fetch_request(TOPIC, 1, 0).topics.remove(0);
    request.topics[0].partitions.extend(second.partitions);
    for (replica_id, expected) in [
        (-1, "denied READ TOPIC orders"),
        (2, "denied CLUSTER_ACTION CLUSTER kafka-cluster"),
    ] {
        request.replica_id = replica_id;
        let summaries = capture_audit(&mut fixture, ApiKey::Fetch, |fixture| {
            drop(fixture.send(12, &request))
        });
        assert_eq!(summaries, [expected]);
    }
}

#[test]
fn large_request_logs_every_change_even_without_authorizer() {
    let mut fixture = Fixture::start_new(Layout::Combined(1), "");
    let users: Vec<_> = (0..1_200).map(|number| format!("user-{number}")).collect();
    lines::take_captured();
    fixture.send(1, &requests::quota_request(&users, false));
    let lines = lines::take_captured();
    let logged: BTreeSet<_> = lines
        .audit
        .iter()
        .map(|it| field(it, "resources"))
        .collect();
    assert_eq!(logged, users.iter().map(String::as_str).collect());
    assert_eq!(lines.log.len(), 1_001);
    assert!(
        lines.log[1_000].contains("200 more changes"),
        "{}",
        lines.log[1_000]
    );
}

#[test]
fn audit_log_matches_stored_changes_after_partial_commits() {
    let faults = MemoryFaults {
        partial_one_in: 4,
        unknown_one_in: 4,
        ..MemoryFaults::default()
    };
    let properties = format!("{AUTHORIZER}super.users=User:ANONYMOUS\n");
    let mut fixture = Fixture::start_new(Layout::InMemory(faults), &properties);
    lines::take_captured();
    for request in 0..40 {
        let topics = ["a", "b", "c"].map(|name| format!("{name}{request}"));
        let creations = topics
            .map(|topic| allow_user((ACL_TOPIC, &topic), "User:bob", READ))
            .to_vec();
        fixture.send(3, &create_acls::CreateAclsRequest { creations });
    }
    fixture.run_for_ms(1000);
    let lines = lines::take_captured().audit;
    let resources_with = |event: &str| -> BTreeSet<_> {
        let lines = lines.iter().filter(|it| it["event"] == event);
        lines.map(|it| field(it, "resources")).collect()
    };
    let image = fixture.broker(0).image();
    let acls = image.security_and_quotas().access_control_entries.values();
    let stored: BTreeSet<_> = acls.map(|it| it.resource_name.as_str()).collect();
    let (changed, unconfirmed) = (
        resources_with("changed"),
        resources_with("change_unconfirmed"),
    );
    assert!(!changed.is_empty() && !unconfirmed.is_empty());
    assert!(changed.is_subset(&stored));
    let changed_lines = lines.iter().filter(|it| it["event"] == "changed");
    assert_eq!(
        changed_lines.count(),
        changed.len(),
        "a retried change is recorded once"
    );
    assert!(stored.is_subset(&(&changed | &unconfirmed)));
}

#[test]
fn internal_topic_is_created_by_node_principal_without_acl() {
    for store in STORES {
        let mut fixture = start_permissive_cluster(store, 1);
        let creations = vec![allow_user((ACL_GROUP, "billing"), "User:*", DESCRIBE)];
        fixture.send(3, &create_acls::CreateAclsRequest { creations });
        deny_test_client(&mut fixture);
        lines::take_captured();
        let request = find_coordinator::FindCoordinatorRequest {
            coordinator_keys: vec!["billing".into()],
            ..Default::default()
        };
        let response = fixture.send(4, &request);
        let lines = lines::take_captured().audit;
        assert_eq!(response.coordinators[0].error_code, 0, "{lines:?}");
        let principal_of = |action: &str| {
            lines
                .iter()
                .find(|it| it["action"] == action)
                .map(|it| field(it, "principal"))
        };
        assert_eq!(principal_of("create_topic"), Some("Node:1"));
        assert_eq!(principal_of("auto_create_topic"), Some("User:ANONYMOUS"));
    }
}

#[test]
fn group_deletion_is_logged_as_unconfirmed_on_commit_timeout() {
    let properties = "offsets.topic.num.partitions=1\n\
                      offsets.topic.replication.factor=2\n\
                      offsets.commit.timeout.ms=100\n";
    let mut fixture = Fixture::start_new(Layout::Separate(2), properties);
    fixture.create_topic(TOPIC, 1, &[]);
    requests::commit_offset(&mut fixture, "billing");
    let image = fixture.broker(1).image();
    let partition = image
        .topic("__consumer_offsets")
        .unwrap()
        .partitions
        .values()
        .next();
    let (leader, follower) = match partition.unwrap().leader.0 {
        2 => (1, 2),
        _ => (2, 1),
    };
    let request = delete_groups::DeleteGroupsRequest {
        groups_names: vec!["billing".into()],
    };
    lines::take_captured();
    fixture.send_to(follower, 2, &request);
    assert!(
        lines::take_captured().audit.is_empty(),
        "this broker is not the coordinator"
    );

    fixture.pause(follower, Duration::from_secs(1));
    fixture.send_to(leader, 2, &request);
    let lines = lines::take_captured().audit;
    let events: Vec<_> = lines
        .iter()
        .map(|it| (field(it, "event"), summarize(it)))
        .collect();
    assert_eq!(
        events,
        [(
            "change_unconfirmed",
            "delete_group GROUP billing".to_owned()
        )]
    );
}
