//! How long a group coordinator reads a partition of a million commits before it answers.

use std::thread;
use std::time::{Duration, Instant};

use codec::Text;
use conformance::Failure;
use conformance::clients::wire::Connection;
use conformance::harness::brokers::{Broker, Kind};
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};

use crate::brokers::{highwater, kafka};
use crate::requests::{batch, make_topic};

const COMMITS: i64 = 1_000_000;
/// Groups that commit in turn.
const GROUPS: i64 = 1000;
/// Connections, and commits that each sends ahead of the answers.
const CLIENTS: i64 = 4;
const DEPTH: i64 = 200;
const TOPIC: &str = "commits";
/// All groups in one partition. Nobody comes, so that nobody has to be waited for.
const SETTINGS: [&str; 1] = ["offsets.topic.num.partitions=1"];
/// Versions with topic names and a group for each request.
const COMMIT: i16 = 8;
const FETCH: i16 = 7;
const LIMIT: Duration = Duration::from_secs(120);

/// Seconds from a start of a broker until it answers what a group has committed, by broker.
pub(crate) fn run() -> Result<Vec<(String, f64)>, Failure> {
    let kinds = [Ok(highwater()), kafka()];
    kinds.into_iter().flatten().map(measure).collect()
}

fn measure(kind: Kind) -> Result<(String, f64), Failure> {
    let name = kind.name();
    let mut broker = Broker::start(kind, &SETTINGS)?;
    let bootstrap = broker.bootstrap();
    make_topic(&bootstrap, TOPIC, 1, &batch())?;
    find_coordinator(&bootstrap)?;
    until_committed(&bootstrap, None)?;
    thread::scope(|scope| {
        let bootstrap = &bootstrap;
        let clients: Vec<_> = (0..CLIENTS)
            .map(|client| scope.spawn(move || commit_all(bootstrap, client)))
            .collect();
        let ended = clients.into_iter().map(|client| client.join());
        ended
            .map(|ended| ended.map_err(|_| "a client failed".to_owned())?)
            .collect::<Result<Vec<()>, Failure>>()
    })?;
    broker.stop()?;
    let began = Instant::now();
    broker.up()?;
    until_committed(&bootstrap, Some(COMMITS - GROUPS))?;
    Ok((name, began.elapsed().as_secs_f64()))
}

fn commit(number: i64) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition {
        partition_index: 0,
        committed_offset: number,
        committed_metadata: Some(Text::EMPTY),
        ..OffsetCommitRequestPartition::default()
    };
    OffsetCommitRequest {
        group_id: Text::from(&*format!("group-{}", number % GROUPS)),
        topics: vec![OffsetCommitRequestTopic {
            name: Text::from(TOPIC),
            partitions: vec![partition],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    }
}

/// Commits what falls to a client. The commits of a group are all its own, so that they stay in order.
fn commit_all(bootstrap: &str, client: i64) -> Result<(), Failure> {
    let mut connection = Connection::open(bootstrap)?;
    let mut waiting = 0;
    let receive = |connection: &mut Connection| -> Result<(), Failure> {
        let answer = connection.receive::<OffsetCommitRequest>(COMMIT)?;
        let mut partitions = answer.topics.iter().flat_map(|topic| &topic.partitions);
        match partitions.find(|it| it.error_code != 0) {
            Some(refused) => Err(format!("a commit: error {}", refused.error_code)),
            None => Ok(()),
        }
    };
    for number in (0..COMMITS).filter(|number| number % GROUPS % CLIENTS == client) {
        if waiting == DEPTH {
            receive(&mut connection)?;
            waiting -= 1;
        }
        connection.send(COMMIT, &commit(number))?;
        waiting += 1;
    }
    (0..waiting).try_for_each(|_| receive(&mut connection))
}

/// Asks for what the first group has committed until that is answered; and compares it.
fn until_committed(bootstrap: &str, expected: Option<i64>) -> Result<(), Failure> {
    let request = OffsetFetchRequest {
        group_id: Text::from("group-0"),
        topics: Some(vec![OffsetFetchRequestTopic {
            name: Text::from(TOPIC),
            partition_indexes: vec![0],
        }]),
        ..OffsetFetchRequest::default()
    };
    let end = Instant::now() + LIMIT;
    loop {
        let answer = Connection::open(bootstrap)?.call(FETCH, &request)?;
        let mut partitions = answer.topics.iter().flat_map(|topic| &topic.partitions);
        let found = partitions.next().map(|it| it.committed_offset);
        match (answer.error_code, expected) {
            (0, None) => return Ok(()),
            (0, Some(expected)) if found == Some(expected) => return Ok(()),
            (0, Some(expected)) => {
                return Err(format!("{found:?} is committed, and not {expected}"));
            }
            (code, _) if Instant::now() > end => return Err(format!("no answer but error {code}")),
            _ => thread::sleep(Duration::from_millis(1)),
        }
    }
}

/// A client that looks for a coordinator first creates the topic of all commits.
fn find_coordinator(bootstrap: &str) -> Result<(), Failure> {
    let end = Instant::now() + LIMIT;
    loop {
        let find = FindCoordinatorRequest {
            key: Text::from("group-0"),
            ..FindCoordinatorRequest::default()
        };
        let found = Connection::open(bootstrap)?.call(3, &find)?;
        if found.error_code == ErrorCode::None.code() {
            return Ok(());
        }
        if Instant::now() > end {
            return Err(format!("no coordinator: error {}", found.error_code));
        }
        thread::sleep(Duration::from_millis(10));
    }
}
