//! Random access to the partitions of one topic, with bounded memory and time.
//!
//! Unlike [`crate::Fetcher`], the reader keeps no positions, never waits for records and reports
//! errors per partition. It opens its own connections with a short timeout, so a hung broker delays
//! the other partitions only briefly.

use std::borrow::BorrowMut;
use std::collections::BTreeMap;
use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use bytes::{Buf as _, Bytes};
use protocol::ErrorCode;
use protocol::messages::fetch::{
    AbortedTransaction, FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData,
};
use records::BatchHeader;

use crate::admin::{check_error_code, offsets_request};
use crate::connection::Connection;
use crate::connection::bounded::BoundedResponse;
use crate::{ClientError, Cluster, IsolationLevel};

/// Size of the largest batch that a [`TopicReader`] always receives, in bytes.
pub const READER_BATCH_BYTES_MAX: usize = 4 << 20;
/// Maximum size of the batches in a response with more than one batch, in bytes.
pub const READER_FETCH_BYTES_MAX: usize = 2 << 20;
/// The last Fetch version with fixed-width fields, which [`find_oversized_batch`] relies on.
const FETCH_VERSION: i16 = 11;
/// Allowance for the parts of a Fetch response other than records, in bytes.
const RESPONSE_OVERHEAD_BYTES: usize = 256 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// Time for which a broker is not contacted after a timeout.
const TIMEOUT_BACKOFF: Duration = Duration::from_secs(5);

/// Results by partition index.
pub type ResultsByPartition<T> = BTreeMap<i32, Result<T, ClientError>>;

/// One partition of a Fetch request.
#[derive(Clone, Copy, Debug)]
pub struct PartitionFetch {
    pub partition: i32,
    pub offset: i64,
    pub bytes_max: usize,
}

/// One partition of a Fetch response.
#[derive(Debug)]
pub enum FetchedBatches {
    /// Batches, of which the last may be incomplete, and the transactions to omit from them.
    Data {
        batches: Bytes,
        aborted: Vec<AbortedTransaction>,
    },
    /// A batch above [`READER_BATCH_BYTES_MAX`], which was not received.
    Oversized {
        offsets: Range<i64>,
        timestamp: i64,
        bytes: usize,
    },
}

/// The connection to one leader.
#[derive(Default, Debug)]
struct LeaderConnection {
    connection: Option<Connection>,
    last_timeout: Option<(Instant, ClientError)>,
}

impl LeaderConnection {
    /// Runs `query`, connecting first if necessary. A failure closes the connection.
    fn run<T>(
        &mut self,
        cluster: &Cluster,
        leader: i32,
        query: impl FnOnce(&mut Connection) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        if let Some((time, error)) = &self.last_timeout
            && time.elapsed() < TIMEOUT_BACKOFF
        {
            return Err(error.clone());
        }
        let Some(broker) = cluster.broker(leader) else {
            let code = ErrorCode::LeaderNotAvailable.code();
            return Err(ClientError::rejected(
                "offline",
                code,
                Some("there is no leader"),
            ));
        };
        let started = Instant::now();
        let open = || cluster.dialer(CONNECT_TIMEOUT).connect(broker);
        let existing = self.connection.take().filter(|it| !it.is_stale());
        let result = existing.map_or_else(open, Ok).and_then(|mut connection| {
            let response = query(&mut connection)?;
            self.connection = Some(connection);
            Ok(response)
        });
        if let Err(error) = &result
            && started.elapsed() >= CONNECT_TIMEOUT
        {
            self.last_timeout = Some((Instant::now(), error.clone()));
        }
        result
    }
}

/// Lists offsets and fetches batches of one topic. It never creates the topic.
#[derive(Debug)]
pub struct TopicReader<C> {
    /// An owned or borrowed [`Cluster`].
    cluster: C,
    topic: String,
    topic_id: String,
    partition_count: i32,
    isolation: IsolationLevel,
    leaders: BTreeMap<i32, LeaderConnection>,
}

impl<C: BorrowMut<Cluster>> TopicReader<C> {
    pub fn open(cluster: C, topic: &str, isolation: IsolationLevel) -> Result<Self, ClientError> {
        let mut reader = Self {
            cluster,
            topic: topic.to_owned(),
            topic_id: String::new(),
            partition_count: 0,
            isolation,
            leaders: BTreeMap::new(),
        };
        reader.load_metadata()?;
        Ok(reader)
    }

    /// Reloads the topic's ID, partitions and leaders.
    pub fn refresh(&mut self) -> Result<(), ClientError> {
        self.cluster.borrow_mut().revalidate()?;
        self.load_metadata()
    }

    fn load_metadata(&mut self) -> Result<(), ClientError> {
        if let Some(topic) = self
            .cluster
            .borrow_mut()
            .topics(Some(std::slice::from_ref(&self.topic)))?
            .pop()
        {
            self.partition_count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
            self.topic_id = topic.id;
        }
        Ok(())
    }

    pub fn topic_id(&self) -> &str {
        &self.topic_id
    }

    pub fn partition_count(&self) -> i32 {
        self.partition_count
    }

    /// Returns the cached leader of a partition, or -1 if there is none.
    pub fn leader(&self, partition: i32) -> i32 {
        self.cluster.borrow().leader(&self.topic, partition)
    }

    /// Sends ListOffsets to all leaders in parallel, and returns a result for every partition.
    pub fn list_offsets(&mut self, partitions: &[i32], timestamp: i64) -> ResultsByPartition<i64> {
        let mut by_leader: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for &partition in partitions {
            let leader = self.leader(partition);
            by_leader.entry(leader).or_default().push(partition);
            self.leaders.entry(leader).or_default();
        }
        let cluster = self.cluster.borrow();
        let mut results = BTreeMap::new();
        thread::scope(|scope| {
            let threads = self.leaders.iter_mut().filter_map(|(&id, leader)| {
                let partitions = by_leader.get(&id)?;
                let mut request = offsets_request(&self.topic, partitions, timestamp);
                request.isolation_level = self.isolation.id();
                let query =
                    move |it: &mut Connection| it.call_within(&request, i16::MAX, REQUEST_TIMEOUT);
                Some((
                    partitions,
                    scope.spawn(fail_stop::inherit_scope(move || {
                        leader.run(cluster, id, query)
                    })),
                ))
            });
            for (partitions, thread) in threads.collect::<Vec<_>>() {
                let response = thread
                    .join()
                    .unwrap_or_else(|it| std::panic::resume_unwind(it));
                let topics = response.iter().flat_map(|it| &it.topics);
                for result in topics.flat_map(|it| &it.partitions) {
                    let outcome =
                        check_error_code("listing offsets".to_owned(), result.error_code, None);
                    results.insert(result.partition_index, outcome.map(|()| result.offset));
                }
                let error = response
                    .err()
                    .unwrap_or_else(|| protocol_error("the response omits the partition"));
                for &partition in partitions {
                    results
                        .entry(partition)
                        .or_insert_with(|| Err(error.clone()));
                }
            }
        });
        results
    }

    /// Fetches from one leader. The result may omit partitions, which can be fetched again.
    pub fn fetch(
        &mut self,
        leader: i32,
        fetches: &[PartitionFetch],
    ) -> Result<ResultsByPartition<FetchedBatches>, ClientError> {
        let partitions = fetches.iter().map(|fetch| FetchPartition {
            partition: fetch.partition,
            fetch_offset: fetch.offset,
            partition_max_bytes: i32::try_from(fetch.bytes_max).unwrap_or(i32::MAX),
            ..Default::default()
        });
        let request = FetchRequest {
            max_bytes: READER_FETCH_BYTES_MAX as i32,
            isolation_level: self.isolation.id(),
            topics: vec![FetchTopic {
                topic: self.topic.as_str().into(),
                partitions: partitions.collect(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let bytes_max = READER_BATCH_BYTES_MAX + RESPONSE_OVERHEAD_BYTES;
        let state = self.leaders.entry(leader).or_default();
        let query = |it: &mut Connection| {
            it.call_bounded(&request, FETCH_VERSION, bytes_max, REQUEST_TIMEOUT)
        };
        match state.run(self.cluster.borrow(), leader, query)? {
            BoundedResponse::Complete(response) => {
                if response.throttle_time_ms > 0 {
                    // The broker mutes this connection, so the next request would time out.
                    state.connection = None;
                }
                convert_response(&self.topic, response)
            }
            BoundedResponse::Prefix(prefix) => {
                state.connection = None;
                let (partition, batch) = find_oversized_batch(&prefix).ok_or_else(|| {
                    protocol_error(format!("the response exceeds {bytes_max} bytes"))
                })?;
                Ok([(partition, Ok(batch))].into())
            }
        }
    }
}

fn protocol_error(reason: impl ToString) -> ClientError {
    ClientError::Protocol {
        context: "reading records".to_owned(),
        reason: reason.to_string(),
    }
}

fn convert_response(
    topic: &str,
    response: FetchResponse,
) -> Result<ResultsByPartition<FetchedBatches>, ClientError> {
    let check = |code| check_error_code(format!("reading topic {topic}"), code, None);
    check(response.error_code)?;
    if response.responses.is_empty() && response.throttle_time_ms > 0 {
        let code = ErrorCode::ThrottlingQuotaExceeded.code();
        return Err(ClientError::rejected(
            format!("reading topic {topic}"),
            code,
            Some("your quota is exceeded"),
        ));
    }
    let convert = |result: PartitionData| {
        check(result.error_code)?;
        let batches = result.records.map(protocol::Records::into_bytes);
        Ok(FetchedBatches::Data {
            batches: batches
                .transpose()
                .map_err(protocol_error)?
                .unwrap_or_default(),
            aborted: result.aborted_transactions.unwrap_or_default(),
        })
    };
    let results = response.responses.into_iter().flat_map(|it| it.partitions);
    Ok(results
        .map(|it| (it.partition_index, convert(it)))
        .collect())
}

/// Finds the batch that made a response too large, given the start of the frame. Only the first
/// batch of a response may exceed the requested size (KIP-74).
fn find_oversized_batch(frame: &[u8]) -> Option<(i32, FetchedBatches)> {
    // Skip the correlation ID, throttle time, error code, session ID and topic count.
    let mut rest = frame.get(18..)?;
    let name_length = usize::from(rest.try_get_u16().ok()?);
    rest = rest.get(name_length..)?;
    for _ in 0..rest.try_get_i32().ok()? {
        let partition = rest.try_get_i32().ok()?;
        // Skip the error code, high watermark, last stable offset and log start offset.
        rest = rest.get(26..)?;
        let aborted_count = usize::try_from(rest.try_get_i32().ok()?).unwrap_or(0);
        // Skip the aborted transactions and the preferred read replica.
        rest = rest.get(aborted_count.checked_mul(16)? + 4..)?;
        if rest.try_get_i32().ok()? > 0 {
            let header = BatchHeader::parse(rest).ok()?;
            let bytes = header.size_in_bytes();
            let batch = FetchedBatches::Oversized {
                offsets: header.base_offset.0..header.next_offset().0,
                timestamp: header.max_timestamp.0,
                bytes,
            };
            return (bytes > READER_BATCH_BYTES_MAX).then_some((partition, batch));
        }
    }
    None
}
