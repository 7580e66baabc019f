//! Measures how long a group coordinator takes to load a million offset commits after a restart.

use std::thread;
use std::time::{Duration, Instant};

use codec::Text;
use conformance::Failure;
use conformance::clients::wire::Connection;
use conformance::harness::brokers::{Broker, BrokerKind};
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};

use crate::brokers::{highwater, kafka};
use crate::requests::{batch, create_topic};

const COMMIT_COUNT: i64 = 1_000_000;
/// Number of groups, which commit in round-robin order.
const GROUP_COUNT: i64 = 1000;
/// Number of connections, each with up to [`MAX_IN_FLIGHT`] commits in flight.
const CLIENT_COUNT: i64 = 4;
const MAX_IN_FLIGHT: i64 = 200;
const TOPIC: &str = "commits";
/// Puts all groups into one partition of `__consumer_offsets`.
const SINGLE_OFFSETS_PARTITION: [&str; 1] = ["offsets.topic.num.partitions=1"];
/// Request versions that use topic names and carry a single group.
const OFFSET_COMMIT_VERSION: i16 = 8;
const OFFSET_FETCH_VERSION: i16 = 7;
const TIMEOUT: Duration = Duration::from_secs(120);

/// Returns, for each broker, its name and the seconds from startup until it serves committed
/// offsets.
pub(crate) fn run() -> Result<Vec<(String, f64)>, Failure> {
    let kinds = [Ok(highwater()), kafka()];
    kinds.into_iter().flatten().map(measure_load_time).collect()
}

fn measure_load_time(kind: BrokerKind) -> Result<(String, f64), Failure> {
    let name = kind.name();
    let mut broker = Broker::start(kind, &SINGLE_OFFSETS_PARTITION)?;
    let bootstrap = broker.bootstrap();
    create_topic(&bootstrap, TOPIC, 1, &batch())?;
    find_coordinator(&bootstrap)?;
    wait_for_committed_offset(&bootstrap, None)?;
    thread::scope(|scope| {
        let bootstrap = &bootstrap;
        let clients: Vec<_> = (0..CLIENT_COUNT)
            .map(|client| scope.spawn(move || commit_all(bootstrap, client)))
            .collect();
        let results = clients.into_iter().map(|client| client.join());
        results
            .map(|results| results.map_err(|_| "a client failed".to_owned())?)
            .collect::<Result<Vec<()>, Failure>>()
    })?;
    broker.stop()?;
    let start = Instant::now();
    broker.start_and_wait()?;
    wait_for_committed_offset(&bootstrap, Some(COMMIT_COUNT - GROUP_COUNT))?;
    Ok((name, start.elapsed().as_secs_f64()))
}

fn commit_request(number: i64) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition {
        partition_index: 0,
        committed_offset: number,
        committed_metadata: Some(Text::EMPTY),
        ..OffsetCommitRequestPartition::default()
    };
    OffsetCommitRequest {
        group_id: Text::from(&*format!("group-{}", number % GROUP_COUNT)),
        topics: vec![OffsetCommitRequestTopic {
            name: Text::from(TOPIC),
            partitions: vec![partition],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    }
}

/// Sends one client's share of the commits. Each group belongs to one client, so that its commits
/// stay in order.
fn commit_all(bootstrap: &str, client: i64) -> Result<(), Failure> {
    let mut connection = Connection::open(bootstrap)?;
    let mut in_flight = 0;
    let receive = |connection: &mut Connection| -> Result<(), Failure> {
        let response = connection.receive::<OffsetCommitRequest>(OFFSET_COMMIT_VERSION)?;
        let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        match partitions.find(|it| it.error_code != 0) {
            Some(failed) => Err(format!(
                "OffsetCommit failed with error {}",
                failed.error_code
            )),
            None => Ok(()),
        }
    };
    for number in (0..COMMIT_COUNT).filter(|number| number % GROUP_COUNT % CLIENT_COUNT == client) {
        if in_flight == MAX_IN_FLIGHT {
            receive(&mut connection)?;
            in_flight -= 1;
        }
        connection.send(OFFSET_COMMIT_VERSION, &commit_request(number))?;
        in_flight += 1;
    }
    (0..in_flight).try_for_each(|_| receive(&mut connection))
}

/// Polls the committed offset of the first group until the request succeeds, and compares it with
/// `expected`.
fn wait_for_committed_offset(bootstrap: &str, expected: Option<i64>) -> Result<(), Failure> {
    let request = OffsetFetchRequest {
        group_id: Text::from("group-0"),
        topics: Some(vec![OffsetFetchRequestTopic {
            name: Text::from(TOPIC),
            partition_indexes: vec![0],
        }]),
        ..OffsetFetchRequest::default()
    };
    let end = Instant::now() + TIMEOUT;
    loop {
        let response = Connection::open(bootstrap)?.call(OFFSET_FETCH_VERSION, &request)?;
        let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        let committed = partitions.next().map(|it| it.committed_offset);
        match (response.error_code, expected) {
            (0, None) => return Ok(()),
            (0, Some(expected)) if committed == Some(expected) => return Ok(()),
            (0, Some(expected)) => {
                return Err(format!(
                    "the committed offset is {committed:?}, expected {expected}"
                ));
            }
            (code, _) if Instant::now() > end => {
                return Err(format!("OffsetFetch keeps failing with error {code}"));
            }
            _ => thread::sleep(Duration::from_millis(1)),
        }
    }
}

/// Waits for a coordinator. The first FindCoordinator request creates `__consumer_offsets`.
fn find_coordinator(bootstrap: &str) -> Result<(), Failure> {
    let end = Instant::now() + TIMEOUT;
    loop {
        let find = FindCoordinatorRequest {
            key: Text::from("group-0"),
            ..FindCoordinatorRequest::default()
        };
        let response = Connection::open(bootstrap)?.call(3, &find)?;
        if response.error_code == ErrorCode::None.code() {
            return Ok(());
        }
        if Instant::now() > end {
            return Err(format!("no coordinator: error {}", response.error_code));
        }
        thread::sleep(Duration::from_millis(10));
    }
}
