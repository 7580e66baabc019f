//! A cluster of combined nodes under load, whose first nodes form a static quorum.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use environment::{Clock as _, Disk as _};
use environment_sim::{Crash, SimDisk};
use node::NodeEnvironment;
use protocol::ErrorCode;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::describe_quorum::DescribeQuorumRequest;
use protocol::messages::describe_quorum::request::{PartitionData, TopicData};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use scenarios::{
    Fixture, Layout, SAFE_DOWNGRADE, UPGRADE, broker_id, stored_directory_id,
    update_feature_request, workload_settings,
};
use settings::{BrokerConfig, Properties};
use simulator::Cluster;
use types::Uuid;

/// An error code and its message.
pub(super) type Rejection = (ErrorCode, String);

fn to_result(code: i16, message: Option<&str>) -> Result<(), Rejection> {
    match ErrorCode::from_code(code).expect("a known code") {
        ErrorCode::None => Ok(()),
        code => Err((code, message.unwrap_or_default().to_owned())),
    }
}

/// Returns the settings of a combined node that finds the quorum through all `nodes`.
pub(super) fn joining_properties(member: usize, nodes: usize) -> String {
    let id = broker_id(member).0;
    let servers = Vec::from_iter((1..=nodes).map(|it| format!("n{it}:9093"))).join(",");
    format!(
        "node.id={id}\nprocess.roles=broker,controller\nlog.dirs=/data\n\
         listeners=PLAINTEXT://n{id}:9092,CONTROLLER://n{id}:9093\n\
         controller.listener.names=CONTROLLER\ninter.broker.listener.name=PLAINTEXT\n\
         controller.quorum.bootstrap.servers={servers}\n\
         initial.broker.registration.timeout.ms=600000\n"
    )
}

/// Starts `nodes` nodes with the extra `properties`. Those after the first `voters` observe.
pub(super) fn start_static(seed: u64, nodes: usize, voters: usize, properties: &str) -> Fixture {
    let timeout = "initial.broker.registration.timeout.ms=600000";
    let mut fixture = Fixture::with_seed(seed, Layout::Mixed { nodes, voters }, timeout);
    for member in 0..nodes {
        if member >= voters {
            fixture
                .cluster
                .replace_properties(member, &joining_properties(member, nodes));
        }
        fixture.cluster.configure(member, properties);
        fixture.start_node(member);
    }
    let configs = [("flush.messages", "1"), ("min.insync.replicas", "2")];
    fixture.start_workload(workload_settings(2, 3, &configs));
    fixture.set_invariant(Duration::from_millis(10), quorum_invariant());
    fixture.wait_for_acks(20);
    fixture
}

/// Like [`start_static`], and makes the quorum dynamic.
pub(super) fn start_dynamic(seed: u64, nodes: usize, voters: usize, properties: &str) -> Fixture {
    let mut fixture = start_static(seed, nodes, voters, properties);
    assert_eq!(set_kraft_version(&mut fixture, 1), Ok(()));
    fixture
}

/// Returns a check that no node exits and that no epoch has two leaders.
fn quorum_invariant() -> impl FnMut(&mut Cluster) {
    let mut leaders = BTreeMap::new();
    move |cluster| {
        for member in 0..cluster.len() {
            assert_eq!(cluster.reap_exited_node(member), None);
            if let Some((epoch, Some(leader))) = cluster.controller(member).map(|it| it.leader()) {
                assert_eq!(*leaders.entry(epoch).or_insert(leader), leader);
            }
        }
    }
}

/// Waits for an active controller whose broker serves requests, and returns it.
pub(super) fn wait_for_leader(fixture: &mut Fixture) -> usize {
    fixture.wait_until("an active controller", |it| {
        it.find_active_controller()
            .is_some_and(|member| it.is_serving(member))
    });
    fixture.active_controller()
}

/// Returns the active controller's voters, or nothing during an election.
pub(super) fn voter_ids(fixture: &Fixture) -> Vec<i32> {
    let controller = fixture
        .find_active_controller()
        .and_then(|it| fixture.cluster.controller(it));
    Vec::from_iter(
        controller
            .iter()
            .flat_map(|it| it.voters().into_keys())
            .map(|it| it.0),
    )
}

pub(super) fn directory_id(fixture: &Fixture, member: usize) -> Uuid {
    stored_directory_id(&fixture.disk(member)).expect("a directory ID")
}

pub(super) fn replace_disk(fixture: &mut Fixture, member: usize) {
    fixture.cluster.crash(member, Crash::Machine);
    let process = fixture.cluster.process(member);
    fixture.cluster.simulation.lose_disk(process);
    fixture.start_node(member);
}

pub(super) fn set_kraft_version(fixture: &mut Fixture, level: i16) -> Result<(), Rejection> {
    let upgrade_type = if level == 0 { SAFE_DOWNGRADE } else { UPGRADE };
    let request = update_feature_request("kraft.version", level, upgrade_type);
    let via = wait_for_leader(fixture);
    let response = fixture.send_to(via, 2, &request);
    to_result(response.error_code, response.error_message.as_deref())
}

pub(super) fn add_request(fixture: &Fixture, member: usize) -> AddRaftVoterRequest {
    AddRaftVoterRequest {
        cluster_id: None,
        voter_id: broker_id(member).0,
        voter_directory_id: directory_id(fixture, member),
        listeners: vec![Listener {
            name: "CONTROLLER".into(),
            host: format!("n{}", broker_id(member).0).into(),
            port: 9093,
        }],
        ..AddRaftVoterRequest::default()
    }
}

pub(super) fn remove_request(fixture: &Fixture, member: usize) -> RemoveRaftVoterRequest {
    RemoveRaftVoterRequest {
        cluster_id: None,
        voter_id: broker_id(member).0,
        voter_directory_id: directory_id(fixture, member),
    }
}

pub(super) fn send_add(
    fixture: &mut Fixture,
    request: &AddRaftVoterRequest,
) -> Result<(), Rejection> {
    let via = wait_for_leader(fixture);
    let response = fixture.send_to(via, 1, request);
    to_result(response.error_code, response.error_message.as_deref())
}

pub(super) fn send_remove(
    fixture: &mut Fixture,
    request: &RemoveRaftVoterRequest,
) -> Result<(), Rejection> {
    let via = wait_for_leader(fixture);
    let response = fixture.send_to(via, 0, request);
    to_result(response.error_code, response.error_message.as_deref())
}

pub(super) fn add_voter(fixture: &mut Fixture, member: usize) -> Result<(), Rejection> {
    send_add(fixture, &add_request(fixture, member))
}

pub(super) fn remove_voter(fixture: &mut Fixture, member: usize) -> Result<(), Rejection> {
    send_remove(fixture, &remove_request(fixture, member))
}

pub(crate) fn describe_request() -> DescribeQuorumRequest {
    DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![PartitionData::default()],
        }],
    }
}

/// Returns the inputs of a command that works on the directories of a stopped node.
pub(crate) fn offline_node(
    fixture: &mut Fixture,
    member: usize,
    properties: &str,
) -> (BrokerConfig, NodeEnvironment) {
    let properties = Properties::parse(properties).expect("well formed");
    let host = format!("n{}", member + 1);
    let (config, _) = BrokerConfig::from_properties(&properties, &host).expect("valid");
    let process = fixture.cluster.process(member);
    let simulated = fixture.cluster.simulation.environment(process);
    let environment = NodeEnvironment {
        disk: Arc::new(simulated.disk),
        entropy: Arc::new(simulated.entropy),
        now: simulated.clock.now(),
        clock: Arc::new(simulated.clock),
        key_servers: Arc::new(node::NoKeyServers),
        security: Arc::new(broker::NoSecurityPlatform),
        diagnostics: None,
    };
    (config, environment)
}

pub(super) fn has_topic(fixture: &Fixture, member: usize, name: &str) -> bool {
    let image = fixture.controller(member).image();
    image.topics().iter().any(|it| it.name.as_str() == name)
}

pub(super) fn copy_directory(disk: &SimDisk, from: &str, to: &str) {
    disk.create_dir_all(to.as_ref()).expect("created");
    for path in disk.files_below(from.as_ref()) {
        let content = disk.read(path.as_ref()).expect("readable");
        (disk.write_atomically(path.replace(from, to).as_ref(), &content)).expect("written");
    }
}
