//! Inter-broker requests that a well-behaved broker never sends: they carry a stale epoch or a
//! foreign cluster ID, or arrive on a client listener. Each must be rejected and leave the
//! partition state unchanged.

use std::time::Duration;

use codec::Text;
use protocol::messages::alter_partition::request::{PartitionData, TopicData};
use protocol::messages::alter_partition::{AlterPartitionRequest, BrokerState};
use protocol::messages::assign_replicas_to_dirs::AssignReplicasToDirsRequest;
use protocol::messages::assign_replicas_to_dirs::request::DirectoryData;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::broker_registration::BrokerRegistrationRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, ReplicaState};
use protocol::messages::vote::{VoteRequest, request as vote};
use protocol::{ErrorCode, Uuid};

use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Cluster, FIRST_CONTROLLER_ID, Layout, NewTopic, PartitionView};
use crate::report::Outcome;

const TOPIC: &str = "t";
/// Timeout for a response or a leader election.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Name of a listener that is not used for inter-broker traffic.
const CLIENT_LISTENER: &str = "CLIENTS";

/// The cluster under test and the partition that the forged requests refer to.
struct Fixture {
    cluster: Cluster,
    /// Address of the initial leader's client-only listener.
    client_address: String,
    topic_id: Uuid,
    view: PartitionView,
}

type InvalidRequestCase = (&'static str, fn(&mut Fixture) -> Result<(), Failure>);

const CASES: [InvalidRequestCase; 9] = [
    (
        "a replica's fetch from a listener for clients",
        replica_fetch_on_client_listener,
    ),
    (
        "a controller's request at a listener for clients",
        alter_partition_on_client_listener,
    ),
    ("a fetch with a stale leader epoch", |stage| {
        fetch_with_epoch_delta(stage, -1, ErrorCode::FencedLeaderEpoch)
    }),
    ("a fetch with a leader epoch that nobody has", |stage| {
        fetch_with_epoch_delta(stage, 1, ErrorCode::UnknownLeaderEpoch)
    }),
    (
        "an in-sync set of a stale broker epoch",
        stale_alter_partition,
    ),
    ("a heartbeat of a stale broker epoch", stale_heartbeat),
    ("a registration with a foreign cluster id", |stage| {
        expect_registration_error(
            stage,
            "another-cluster-of-theirs",
            ErrorCode::InconsistentClusterId,
        )
    }),
    (
        "a vote with a foreign cluster id",
        vote_with_wrong_cluster_id,
    ),
    (
        "directories of a stale broker epoch",
        stale_directory_assignment,
    ),
];

/// Starts a Highwater cluster and sends it every forged request. Fails if the cluster does not
/// start.
pub fn run(kind: &BrokerKind) -> Result<Vec<Outcome>, Failure> {
    let mut cluster = Cluster::prepare(kind, &Layout::separate(3, 1))?;
    let clients = free_address()?.to_string();
    for id in cluster.brokers() {
        let address = if id == 0 {
            clients.clone()
        } else {
            free_address()?.to_string()
        };
        cluster.node(id)?.add_listener(CLIENT_LISTENER, &address)?;
    }
    cluster.launch()?;
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(TOPIC, &[&[0, 1, 2]]))?;
    let view = cluster.admin().topic(TOPIC)?;
    let partition = view.partitions.into_iter().next().ok_or("no partition")?;
    let mut fixture = Fixture {
        cluster,
        client_address: clients,
        topic_id: view.id,
        view: partition,
    };
    let mut outcomes = Vec::new();
    for (name, send) in CASES {
        outcomes.push(Outcome::of(
            format!("from brokers: {name} is refused"),
            send(&mut fixture),
        ));
    }
    let after = fixture.cluster.admin().partition(TOPIC);
    let same = after.and_then(|after| match after == fixture.view {
        true => Ok(()),
        false => Err(format!("{:?} became {after:?}", fixture.view)),
    });
    outcomes.push(Outcome::of(
        "from brokers: leader, epoch and in-sync set are as before",
        same,
    ));
    Ok(outcomes)
}

/// Checks that the broker returned an error code or closed the connection. `result` must come from
/// an established connection, because a failure to connect is not a rejection.
fn expect_rejected(result: Result<i16, Failure>) -> Result<(), Failure> {
    match result {
        Ok(0) => Err("the request was accepted".to_owned()),
        Ok(_) => Ok(()),
        Err(reason) if reason.contains("temporarily unavailable") => {
            Err("the request timed out".to_owned())
        }
        Err(_) => Ok(()),
    }
}

fn expect_error(actual: Result<i16, Failure>, expected: ErrorCode) -> Result<(), Failure> {
    let actual = actual?;
    if actual == expected.code() {
        return Ok(());
    }
    Err(format!("error {actual} instead of {}", expected.code()))
}

impl Fixture {
    fn controller(&mut self) -> Result<Connection, Failure> {
        Connection::open_with_timeout(
            &self.cluster.node(FIRST_CONTROLLER_ID)?.controller_address(),
            TIMEOUT,
        )
    }

    fn fetch_request(&self, replica_id: i32, leader_epoch: i32) -> FetchRequest {
        FetchRequest {
            replica_state: ReplicaState {
                replica_id,
                replica_epoch: -1,
            },
            max_wait_ms: 100,
            max_bytes: 1 << 20,
            session_epoch: -1,
            topics: vec![FetchTopic {
                topic_id: self.topic_id,
                partitions: vec![FetchPartition {
                    current_leader_epoch: leader_epoch,
                    partition_max_bytes: 1 << 20,
                    ..FetchPartition::default()
                }],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        }
    }

    fn shrink_isr_request(&self, broker_epoch: i64) -> AlterPartitionRequest {
        let sole_member = BrokerState {
            broker_id: 1,
            broker_epoch: -1,
        };
        AlterPartitionRequest {
            broker_id: 1,
            broker_epoch,
            waits_for_elr: false,
            topics: vec![TopicData {
                topic_id: self.topic_id,
                partitions: vec![PartitionData {
                    leader_epoch: self.view.leader_epoch,
                    new_isr_with_epochs: vec![sole_member],
                    ..PartitionData::default()
                }],
            }],
        }
    }
}

/// Sends a fetch request and returns the first error code in the response, or 0.
fn fetch_error_code(connection: &mut Connection, request: &FetchRequest) -> Result<i16, Failure> {
    let response = connection.call(17, request)?;
    let partitions = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partitions);
    let errors = std::iter::once(response.error_code)
        .chain(partitions.map(|partition| partition.error_code));
    Ok(errors.into_iter().find(|error| *error != 0).unwrap_or(0))
}

fn replica_fetch_on_client_listener(fixture: &mut Fixture) -> Result<(), Failure> {
    let request = fixture.fetch_request(1, fixture.view.leader_epoch);
    let mut connection = Connection::open_with_timeout(&fixture.client_address, TIMEOUT)?;
    expect_rejected(fetch_error_code(&mut connection, &request))
}

fn alter_partition_on_client_listener(fixture: &mut Fixture) -> Result<(), Failure> {
    let request = fixture.shrink_isr_request(1);
    let response =
        Connection::open_with_timeout(&fixture.client_address, TIMEOUT)?.call(3, &request);
    expect_rejected(response.map(|response| response.error_code))
}

fn fetch_with_epoch_delta(
    fixture: &mut Fixture,
    epoch_delta: i32,
    expected: ErrorCode,
) -> Result<(), Failure> {
    let request = fixture.fetch_request(-1, fixture.view.leader_epoch + epoch_delta);
    let address = fixture.cluster.node(0)?.bootstrap();
    if fixture.view.leader_epoch + epoch_delta < 0 {
        // The first leader epoch is 0, and -1 means "unknown", so no stale epoch exists yet. Force
        // an election to create one.
        fixture
            .cluster
            .admin()
            .reassign(TOPIC, &[(0, &[1, 0, 2])])?;
        fixture.cluster.admin().elect_preferred(TOPIC, &[0])?;
        fixture.view =
            fixture
                .cluster
                .admin()
                .wait_for_partition(TOPIC, TIMEOUT, "1 leads", |view| view.leader == 1)?;
        let leader = fixture.cluster.node(1)?.bootstrap();
        let request = fixture.fetch_request(-1, fixture.view.leader_epoch + epoch_delta);
        let mut connection = Connection::open_with_timeout(&leader, TIMEOUT)?;
        return expect_error(fetch_error_code(&mut connection, &request), expected);
    }
    let address = match fixture.view.leader {
        0 => address,
        leader => fixture.cluster.node(leader)?.bootstrap(),
    };
    let mut connection = Connection::open_with_timeout(&address, TIMEOUT)?;
    expect_error(fetch_error_code(&mut connection, &request), expected)
}

fn stale_alter_partition(fixture: &mut Fixture) -> Result<(), Failure> {
    let request = fixture.shrink_isr_request(0);
    let response = fixture.controller()?.call(3, &request);
    expect_error(
        response.map(|response| response.error_code),
        ErrorCode::StaleBrokerEpoch,
    )
}

fn stale_heartbeat(fixture: &mut Fixture) -> Result<(), Failure> {
    let request = BrokerHeartbeatRequest {
        broker_id: 1,
        broker_epoch: 0,
        want_fence: true,
        ..BrokerHeartbeatRequest::default()
    };
    let response = fixture.controller()?.call(1, &request);
    expect_error(
        response.map(|response| response.error_code),
        ErrorCode::StaleBrokerEpoch,
    )
}

fn expect_registration_error(
    fixture: &mut Fixture,
    cluster: &str,
    expected: ErrorCode,
) -> Result<(), Failure> {
    let request = BrokerRegistrationRequest {
        broker_id: 1,
        cluster_id: Text::from(cluster),
        incarnation_id: Uuid::from_u128(77),
        log_dirs: vec![Uuid::from_u128(1 << 100)],
        previous_broker_epoch: -1,
        ..BrokerRegistrationRequest::default()
    };
    let response = fixture.controller()?.call(4, &request);
    expect_error(response.map(|response| response.error_code), expected)
}

fn vote_with_wrong_cluster_id(fixture: &mut Fixture) -> Result<(), Failure> {
    let request = VoteRequest {
        epoch_history: Default::default(),
        cluster_id: Some(Text::from("another-cluster-of-theirs")),
        voter_id: FIRST_CONTROLLER_ID,
        topics: vec![vote::TopicData {
            topic_name: Text::from("__cluster_metadata"),
            partitions: vec![vote::PartitionData {
                replica_epoch: 1_000,
                replica_id: FIRST_CONTROLLER_ID + 1,
                last_offset: 1_000,
                ..vote::PartitionData::default()
            }],
        }],
    };
    let response = fixture.controller()?.call(2, &request);
    expect_error(
        response.map(|response| response.error_code),
        ErrorCode::InconsistentClusterId,
    )
}

fn stale_directory_assignment(fixture: &mut Fixture) -> Result<(), Failure> {
    let directory = DirectoryData {
        id: Uuid::from_u128(1 << 100),
        topics: Vec::new(),
    };
    let request = AssignReplicasToDirsRequest {
        broker_id: 1,
        broker_epoch: 0,
        directories: vec![directory],
    };
    let response = fixture.controller()?.call(0, &request);
    expect_error(
        response.map(|response| response.error_code),
        ErrorCode::StaleBrokerEpoch,
    )
}
