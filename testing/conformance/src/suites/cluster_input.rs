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
use crate::harness::brokers::{Kind, free_address};
use crate::harness::cluster::{Cluster, FIRST_CONTROLLER, Layout, NewTopic, PartitionView};
use crate::report::Outcome;

const TOPIC: &str = "t";
/// Timeout for a response or a leader election.
// RENAME LIMIT TIMEOUT
const LIMIT: Duration = Duration::from_secs(10);
/// Name of a listener that is not used for inter-broker traffic.
// RENAME CLIENTS CLIENT_LISTENER
const CLIENTS: &str = "CLIENTS";

/// The cluster under test and the partition that the forged requests refer to.
// RENAME Stage Fixture
struct Stage {
    cluster: Cluster,
    /// Address of the initial leader's client-only listener.
    // RENAME clients client_address
    clients: String,
    // RENAME id topic_id
    id: Uuid,
    view: PartitionView,
}

type Forgery = (&'static str, fn(&mut Stage) -> Result<(), Failure>);

const FORGERIES: [Forgery; 9] = [
    (
        "a replica's fetch from a listener for clients",
        replica_fetch_of_a_client,
    ),
    (
        "a controller's request at a listener for clients",
        alter_partition_at_a_broker,
    ),
    ("a fetch with a stale leader epoch", |stage| {
        fetch_at(stage, -1, ErrorCode::FencedLeaderEpoch)
    }),
    ("a fetch with a leader epoch that nobody has", |stage| {
        fetch_at(stage, 1, ErrorCode::UnknownLeaderEpoch)
    }),
    (
        "an in-sync set of a stale broker epoch",
        stale_alter_partition,
    ),
    ("a heartbeat of a stale broker epoch", stale_heartbeat),
    ("a registration with a foreign cluster id", |stage| {
        register(
            stage,
            "another-cluster-of-theirs",
            ErrorCode::InconsistentClusterId,
        )
    }),
    ("a vote with a foreign cluster id", foreign_vote),
    ("directories of a stale broker epoch", wrong_directory),
];

/// Starts a Highwater cluster and sends it every forged request. Fails if the cluster does not
/// start.
pub fn run(kind: &Kind) -> Result<Vec<Outcome>, Failure> {
    let mut cluster = Cluster::prepare(kind, &Layout::separate(3, 1))?;
    let clients = free_address()?.to_string();
    for id in cluster.brokers() {
        let address = if id == 0 {
            clients.clone()
        } else {
            free_address()?.to_string()
        };
        cluster.node(id)?.add_listener(CLIENTS, &address)?;
    }
    cluster.launch()?;
    cluster
        .admin()
        .create(&NewTopic::placed(TOPIC, &[&[0, 1, 2]]))?;
    let view = cluster.admin().topic(TOPIC)?;
    let partition = view.partitions.into_iter().next().ok_or("no partition")?;
    // RENAME stage fixture
    let mut stage = Stage {
        cluster,
        clients,
        id: view.id,
        view: partition,
    };
    let mut outcomes = Vec::new();
    for (name, forge) in FORGERIES {
        outcomes.push(Outcome::of(
            format!("from brokers: {name} is refused"),
            forge(&mut stage),
        ));
    }
    let after = stage.cluster.admin().partition(TOPIC);
    let same = after.and_then(|after| match after == stage.view {
        true => Ok(()),
        false => Err(format!("{:?} became {after:?}", stage.view)),
    });
    outcomes.push(Outcome::of(
        "from brokers: leader, epoch and in-sync set are as before",
        same,
    ));
    Ok(outcomes)
}

/// Checks that the broker returned an error code or closed the connection.
// RENAME refused expect_rejected
// RENAME said result
fn refused(said: Result<i16, Failure>) -> Result<(), Failure> {
    match said {
        Ok(0) => Err("the request was accepted".to_owned()),
        Ok(_) => Ok(()),
        Err(why) if why.contains("temporarily unavailable") => {
            Err("the request timed out".to_owned())
        }
        Err(_) => Ok(()),
    }
}

/// Checks that the broker returned exactly the `expected` error.
// RENAME refused_with expect_error
fn refused_with(said: Result<i16, Failure>, expected: ErrorCode) -> Result<(), Failure> {
    let said = said?;
    if said == expected.code() {
        return Ok(());
    }
    Err(format!("error {said} instead of {}", expected.code()))
}

impl Stage {
    fn controller(&mut self) -> Result<Connection, Failure> {
        Connection::open_within(&self.cluster.node(FIRST_CONTROLLER)?.controller(), LIMIT)
    }

    // RENAME fetch fetch_request
    fn fetch(&self, replica_id: i32, leader_epoch: i32) -> FetchRequest {
        FetchRequest {
            replica_state: ReplicaState {
                replica_id,
                replica_epoch: -1,
            },
            max_wait_ms: 100,
            max_bytes: 1 << 20,
            session_epoch: -1,
            topics: vec![FetchTopic {
                topic_id: self.id,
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

    /// Sends a fetch request and returns the first error code in the response, or 0.
    // RENAME fetched fetch_error_code
    fn fetched(&self, address: &str, request: &FetchRequest) -> Result<i16, Failure> {
        let answer = Connection::open_within(address, LIMIT)?.call(17, request)?;
        let partitions = answer.responses.iter().flat_map(|topic| &topic.partitions);
        let errors = std::iter::once(answer.error_code)
            .chain(partitions.map(|partition| partition.error_code));
        Ok(errors.into_iter().find(|error| *error != 0).unwrap_or(0))
    }

    // RENAME in_sync shrink_isr_request
    fn in_sync(&self, broker_epoch: i64) -> AlterPartitionRequest {
        let alone = BrokerState {
            broker_id: 1,
            broker_epoch: -1,
        };
        AlterPartitionRequest {
            broker_id: 1,
            broker_epoch,
            topics: vec![TopicData {
                topic_id: self.id,
                partitions: vec![PartitionData {
                    leader_epoch: self.view.leader_epoch,
                    new_isr_with_epochs: vec![alone],
                    ..PartitionData::default()
                }],
            }],
        }
    }
}

// RENAME replica_fetch_of_a_client replica_fetch_on_client_listener
// RENAME stage fixture
fn replica_fetch_of_a_client(stage: &mut Stage) -> Result<(), Failure> {
    let request = stage.fetch(1, stage.view.leader_epoch);
    refused(stage.fetched(&stage.clients, &request))
}

// RENAME alter_partition_at_a_broker alter_partition_on_client_listener
// RENAME stage fixture
fn alter_partition_at_a_broker(stage: &mut Stage) -> Result<(), Failure> {
    let request = stage.in_sync(1);
    let answer = Connection::open_within(&stage.clients, LIMIT)?.call(3, &request);
    refused(answer.map(|answer| answer.error_code))
}

// RENAME fetch_at fetch_with_epoch_delta
// RENAME ahead epoch_delta
// RENAME stage fixture
fn fetch_at(stage: &mut Stage, ahead: i32, expected: ErrorCode) -> Result<(), Failure> {
    let request = stage.fetch(-1, stage.view.leader_epoch + ahead);
    let address = stage.cluster.node(0)?.bootstrap();
    if stage.view.leader_epoch + ahead < 0 {
        // The first leader epoch is 0, and -1 means "unknown", so no stale epoch exists yet. Force
        // an election to create one.
        stage.cluster.admin().reassign(TOPIC, &[(0, &[1, 0, 2])])?;
        stage.cluster.admin().elect_preferred(TOPIC, &[0])?;
        stage.view = stage
            .cluster
            .admin()
            .until_partition(TOPIC, LIMIT, "1 leads", |view| view.leader == 1)?;
        let leader = stage.cluster.node(1)?.bootstrap();
        let request = stage.fetch(-1, stage.view.leader_epoch + ahead);
        return refused_with(stage.fetched(&leader, &request), expected);
    }
    let address = match stage.view.leader {
        0 => address,
        leader => stage.cluster.node(leader)?.bootstrap(),
    };
    refused_with(stage.fetched(&address, &request), expected)
}

// RENAME stage fixture
fn stale_alter_partition(stage: &mut Stage) -> Result<(), Failure> {
    let request = stage.in_sync(0);
    let answer = stage.controller()?.call(3, &request);
    refused_with(
        answer.map(|answer| answer.error_code),
        ErrorCode::StaleBrokerEpoch,
    )
}

// RENAME stage fixture
fn stale_heartbeat(stage: &mut Stage) -> Result<(), Failure> {
    let request = BrokerHeartbeatRequest {
        broker_id: 1,
        broker_epoch: 0,
        want_fence: true,
        ..BrokerHeartbeatRequest::default()
    };
    let answer = stage.controller()?.call(1, &request);
    refused_with(
        answer.map(|answer| answer.error_code),
        ErrorCode::StaleBrokerEpoch,
    )
}

// RENAME stage fixture
fn register(stage: &mut Stage, cluster: &str, expected: ErrorCode) -> Result<(), Failure> {
    let request = BrokerRegistrationRequest {
        broker_id: 1,
        cluster_id: Text::from(cluster),
        incarnation_id: Uuid::from_u128(77),
        log_dirs: vec![Uuid::from_u128(1 << 100)],
        previous_broker_epoch: -1,
        ..BrokerRegistrationRequest::default()
    };
    let answer = stage.controller()?.call(4, &request);
    refused_with(answer.map(|answer| answer.error_code), expected)
}

// RENAME stage fixture
fn foreign_vote(stage: &mut Stage) -> Result<(), Failure> {
    let request = VoteRequest {
        cluster_id: Some(Text::from("another-cluster-of-theirs")),
        voter_id: FIRST_CONTROLLER,
        topics: vec![vote::TopicData {
            topic_name: Text::from("__cluster_metadata"),
            partitions: vec![vote::PartitionData {
                replica_epoch: 1_000,
                replica_id: FIRST_CONTROLLER + 1,
                last_offset: 1_000,
                ..vote::PartitionData::default()
            }],
        }],
    };
    let answer = stage.controller()?.call(2, &request);
    refused_with(
        answer.map(|answer| answer.error_code),
        ErrorCode::InconsistentClusterId,
    )
}

// RENAME wrong_directory stale_directory_assignment
// RENAME stage fixture
fn wrong_directory(stage: &mut Stage) -> Result<(), Failure> {
    let directory = DirectoryData {
        id: Uuid::from_u128(1 << 100),
        topics: Vec::new(),
    };
    let request = AssignReplicasToDirsRequest {
        broker_id: 1,
        broker_epoch: 0,
        directories: vec![directory],
    };
    let answer = stage.controller()?.call(0, &request);
    refused_with(
        answer.map(|answer| answer.error_code),
        ErrorCode::StaleBrokerEpoch,
    )
}
