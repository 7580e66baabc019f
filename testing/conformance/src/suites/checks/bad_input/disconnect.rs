//! Checks that the broker releases the connection of a client that disconnects during a delayed
//! fetch.

use std::fs;
use std::time::{Duration, Instant};

use codec::Text;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};

use super::batches::CANARY_TOPIC;
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::Broker;

/// Number of concurrently waiting clients.
const CLIENTS: usize = 40;
/// Number of unrelated files that the broker may open during the check.
const SPARE_FILES: usize = 5;
const FETCH_MAX_WAIT_MS: i32 = 600_000;
/// Time within which the broker must close the sockets.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Sends fetch requests that cannot be satisfied and disconnects. The broker must close the sockets
/// long before the fetches expire.
pub(super) fn run(broker: &Broker) -> Result<(), Failure> {
    let process = broker.process_id().ok_or("the broker is not running")?;
    let mut clients = Vec::with_capacity(CLIENTS);
    for _ in 0..CLIENTS {
        let mut client = Connection::open(&broker.bootstrap())?;
        client.send(11, &long_poll_request())?;
        clients.push(client);
    }
    // Connections are accepted in order, so this response proves that all earlier ones are open.
    Connection::open(&broker.bootstrap())?.call(0, &ApiVersionsRequest::default())?;
    let waiting = count_open_files(process)?;
    drop(clients);
    let end = Instant::now() + CLOSE_TIMEOUT;
    loop {
        let open = count_open_files(process)?;
        if open + CLIENTS <= waiting + SPARE_FILES {
            return Ok(());
        }
        if Instant::now() > end {
            return Err(format!("{open} of {waiting} files are still open"));
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

fn long_poll_request() -> FetchRequest {
    let partition = FetchPartition {
        current_leader_epoch: -1,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic: Text::from(CANARY_TOPIC),
        partitions: vec![partition],
        ..FetchTopic::default()
    };
    FetchRequest {
        max_wait_ms: FETCH_MAX_WAIT_MS,
        min_bytes: 1 << 20,
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: vec![topic],
        ..FetchRequest::default()
    }
}

fn count_open_files(process: u32) -> Result<usize, Failure> {
    let path = format!("/proc/{process}/fd");
    fs::read_dir(&path)
        .map(Iterator::count)
        .map_err(|error| format!("{path}: {error}"))
}
