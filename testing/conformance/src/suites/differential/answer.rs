//! What a side answers, and what a client learns from it.

use bytes::{Buf, Bytes};
use kafka_protocol::messages::fetch_response::FetchResponse;
use kafka_protocol::messages::{
    ApiKey, DescribeLogDirsResponse, DescribeQuorumResponse, LeaveGroupResponse, ProduceResponse,
    ResponseHeader, ResponseKind,
};
use kafka_protocol::protocol::{Decodable, StrBytes};
use records::{Batch, TimestampType};
use types::Timestamp;

use super::ask::{Ask, GroupAsk, Part, Sequence, Session, Who};
use super::known::{Known, MARKER, Producer};
use super::transactions;
use super::tree::Value;
use crate::Failure;

/// Records of a batch may inflate to so many bytes.
const INFLATED_BYTES_MAX: u64 = 64 << 20;

/// What came back for one request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Answer {
    /// A message, without what differs between any two brokers.
    Message(Value),
    /// The connection ended.
    Closed,
    /// Nothing came in time.
    Silence,
    /// Something that is no answer to this request.
    Unreadable(String),
}

/// An answer with its request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Said {
    /// The request, as `Produce v9`.
    pub(crate) request: String,
    /// The answer.
    pub(crate) answer: Answer,
}

impl Said {
    /// The answer to a request.
    #[must_use]
    pub(crate) fn new(key: ApiKey, version: i16, answer: Answer) -> Self {
        Self {
            request: format!("{key:?} v{version}"),
            answer,
        }
    }
}

/// Reads a frame without its length.
///
/// # Errors
/// It is not an answer to such a request.
pub(crate) fn decode(key: ApiKey, version: i16, mut frame: Bytes) -> Result<ResponseKind, Failure> {
    let say = |error: &dyn std::fmt::Display| format!("{key:?} v{version}: {error}");
    ResponseHeader::decode(&mut frame, key.response_header_version(version))
        .map_err(|error| say(&error))?;
    let response = ResponseKind::decode(key, &mut frame, version).map_err(|error| say(&error))?;
    match frame.remaining() {
        0 => Ok(response),
        left => Err(say(&format!("{left} bytes are left"))),
    }
}

/// The message as a tree, with the records of batches read.
#[must_use]
pub(crate) fn tree(response: ResponseKind) -> Value {
    match response {
        ResponseKind::Fetch(response) => fetched(response),
        ResponseKind::DescribeLogDirs(response) => directories(response),
        ResponseKind::DescribeQuorum(response) => quorum(response),
        other => Value::of(&other),
    }
}

/// Each broker has directories of its own on one disk, and its own way to write the topics of coordinators.
fn directories(mut response: DescribeLogDirsResponse) -> Value {
    for directory in &mut response.results {
        directory.log_dir = StrBytes::from_static_str("<directory>");
        directory.total_bytes = directory.total_bytes.signum();
        directory.usable_bytes = directory.usable_bytes.signum();
        let is_own = |name: &str| name.starts_with("__") || name == MARKER;
        directory
            .topics
            .retain(|topic| !is_own(topic.name.as_str()));
        // Batches that the broker compresses again have another size.
        let topics = directory.topics.iter_mut();
        for partition in topics.flat_map(|topic| &mut topic.partitions) {
            partition.partition_size = partition.partition_size.signum();
        }
    }
    Value::of(&response)
}

/// How far the metadata is, and since when, and where controllers listen, is different everywhere.
fn quorum(mut response: DescribeQuorumResponse) -> Value {
    let partitions = response.topics.iter_mut();
    for partition in partitions.flat_map(|topic| &mut topic.partitions) {
        partition.leader_id = partition.leader_id.0.min(0).into();
        partition.leader_epoch = partition.leader_epoch.signum();
        partition.high_watermark = partition.high_watermark.signum();
        let voters = partition.current_voters.iter_mut();
        for state in voters.chain(&mut partition.observers) {
            state.log_end_offset = state.log_end_offset.signum();
            state.last_fetch_timestamp = state.last_fetch_timestamp.signum();
            state.last_caught_up_timestamp = state.last_caught_up_timestamp.signum();
        }
    }
    let listeners = response
        .nodes
        .iter_mut()
        .flat_map(|node| &mut node.listeners);
    listeners.for_each(|listener| listener.port = 0);
    Value::of(&response)
}

fn fetched(mut response: FetchResponse) -> Value {
    let partitions = response
        .responses
        .iter_mut()
        .flat_map(|topic| &mut topic.partitions);
    let mut records: Vec<Value> = partitions
        .map(|partition| {
            let records = partition.records.take();
            records.map_or(Value::leaf("None"), |records| {
                batches(records, partition.high_watermark)
            })
        })
        .collect();
    records.reverse();
    let mut tree = Value::of(&response);
    restore(&mut tree, &mut records);
    tree
}

/// Puts the records of each partition in their place; the last one is that of the first partition.
fn restore(tree: &mut Value, records: &mut Vec<Value>) {
    match tree {
        Value::Leaf(_) => {}
        Value::List(items) => items.iter_mut().for_each(|item| restore(item, records)),
        Value::Fields(fields) => {
            for (name, value) in fields {
                match name.as_str() {
                    "records" => *value = records.pop().unwrap_or_else(|| Value::leaf("lost")),
                    _ => restore(value, records),
                }
            }
        }
    }
}

/// Every whole batch; what is left at the end is what the limit of bytes cut off. A batch above the watermark is no answer.
fn batches(bytes: Bytes, high_watermark: i64) -> Value {
    let whole = Batch::split_lenient(bytes).map_while(Result::ok);
    let tree = |batch: Batch| match batch.header().base_offset.0 < high_watermark {
        true => batch_tree(&batch),
        false => Value::leaf("a batch above the watermark"),
    };
    Value::List(whole.map(tree).collect())
}

/// The value of a record. That of a marker has the epoch of its coordinator, which each cluster counts by itself.
fn described(value: &[u8], is_marker: bool) -> String {
    let length = value.len();
    match is_marker {
        true => format!("{length} bytes"),
        false => format!("{length} bytes, checksum {:x}", crc32c::crc32c(value)),
    }
}

fn batch_tree(batch: &Batch) -> Value {
    let header = batch.header();
    // Each broker has its own clock.
    let time = |time: Timestamp| match header.timestamp_type() {
        TimestampType::CreateTime if !header.is_control() => Value::leaf(time.0),
        _ => Value::leaf("<now>"),
    };
    let records = match batch.records(INFLATED_BYTES_MAX) {
        Err(error) => Value::leaf(format!("{error:?}")),
        Ok(records) => Value::List(
            records
                .map(|record| match record {
                    Ok(record) => Value::fields([
                        ("offset", Value::leaf(record.offset.0)),
                        ("timestamp", time(record.timestamp)),
                        ("key", Value::leaf(format!("{:?}", record.key))),
                        (
                            "value",
                            Value::leaf(record.value.map_or("None".to_owned(), |value| {
                                described(&value, header.is_control())
                            })),
                        ),
                        ("headers", Value::leaf(format!("{:?}", record.headers))),
                    ]),
                    Err(error) => Value::leaf(format!("{error:?}")),
                })
                .collect(),
        ),
    };
    Value::fields([
        ("base_offset", Value::leaf(header.base_offset.0)),
        ("leader_epoch", Value::leaf(header.leader_epoch.0)),
        (
            "checksum",
            Value::leaf(batch.verify_crc().map_or("wrong", |()| "right")),
        ),
        ("attributes", Value::leaf(header.attributes)),
        ("last_offset_delta", Value::leaf(header.last_offset_delta)),
        (
            "base_timestamp",
            match header.is_control() {
                true => Value::leaf("<now>"),
                false => Value::leaf(header.base_timestamp.0),
            },
        ),
        ("max_timestamp", time(header.max_timestamp)),
        ("producer_id", Value::leaf(header.producer_id.0)),
        ("producer_epoch", Value::leaf(header.producer_epoch.0)),
        ("base_sequence", Value::leaf(header.base_sequence)),
        ("record_count", Value::leaf(header.record_count)),
        ("records", records),
    ])
}

/// Remembers what later requests need.
pub(crate) fn learn(known: &mut Known, client: u8, ask: &Ask, response: &ResponseKind) {
    match (ask, response) {
        (Ask::Produce { parts, .. }, ResponseKind::Produce(response)) => {
            for part in parts {
                stored(known, part, response);
            }
        }
        (Ask::DeleteRecords(of), _) => known.deleted.extend(of.iter().map(|(place, _)| *place)),
        (Ask::InitProducer { producer, .. }, ResponseKind::InitProducerId(response))
            if response.error_code == 0 =>
        {
            let given = Producer {
                id: response.producer_id.0,
                epoch: response.producer_epoch,
            };
            known.producers.insert(*producer, given);
            known.sequences.retain(|(of, ..), _| of != producer);
        }
        (Ask::Fetch { session, .. }, ResponseKind::Fetch(response)) => {
            let (id, epoch) = known.sessions.get(&client).copied().unwrap_or((0, 0));
            match session {
                Session::End => {
                    known.sessions.remove(&client);
                }
                Session::New => {
                    known.sessions.insert(client, (response.session_id, 1));
                }
                Session::Next if response.error_code == 0 => {
                    known.sessions.insert(client, (id, epoch + 1));
                }
                Session::Next | Session::None | Session::Skip(_) | Session::Unknown => {}
            }
        }
        (Ask::Transaction(ask), response) => transactions::learn(known, ask, response),
        (Ask::Group(GroupAsk::Leave(members)), ResponseKind::LeaveGroup(response)) => {
            left(known, members, response);
        }
        _ => {}
    }
}

/// Forgets the members that are not in their group any more.
fn left(known: &mut Known, members: &[Who], response: &LeaveGroupResponse) {
    // Old versions name one member.
    let codes = response.members.iter().map(|member| member.error_code);
    let codes: Vec<i16> = match response.members.is_empty() {
        true => vec![response.error_code],
        false => codes.collect(),
    };
    let gone = members.iter().zip(codes).filter(|(_, code)| *code == 0);
    for (who, _) in gone {
        known.members.remove(who);
    }
}

/// Counts the sequence numbers of a batch that was stored.
fn stored(known: &mut Known, part: &Part, response: &ProduceResponse) {
    let Some((producer, Sequence::Next)) = part.producer else {
        return;
    };
    let (name, id) = (
        known.topic(part.place.topic),
        known.topic_id(part.place.topic),
    );
    let is_stored = response
        .responses
        .iter()
        .filter(|topic| topic.name.0 == name || topic.topic_id.to_string() == id)
        .flat_map(|topic| &topic.partition_responses)
        .any(|partition| partition.index == part.place.partition && partition.error_code == 0);
    if is_stored {
        let key = (producer, part.place.topic, part.place.partition);
        *known.sequences.entry(key).or_insert(0) += part.batch.count();
    }
}
