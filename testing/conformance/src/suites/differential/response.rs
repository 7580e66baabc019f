//! Decodes responses into comparable trees, and updates the run context from them.

use bytes::{Buf, Bytes};
use kafka_protocol::messages::fetch_response::FetchResponse;
use kafka_protocol::messages::{
    ApiKey, DescribeLogDirsResponse, DescribeQuorumResponse, LeaveGroupResponse, ProduceResponse,
    ResponseHeader, ResponseKind,
};
use kafka_protocol::protocol::{Decodable, StrBytes};
use records::{Batch, TimestampType};
use types::Timestamp;

use super::context::{MARKER_TOPIC, Producer, RunContext};
use super::spec::{GroupRequest, MemberRef, ProduceSpec, RequestSpec, Sequence, Session};
use super::transactions;
use super::tree::Value;
use crate::Failure;

const MAX_DECOMPRESSED_BYTES: u64 = 64 << 20;

/// The result of sending one request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum RequestOutcome {
    /// A normalized response.
    Message(Value),
    /// The broker closed the connection.
    Closed,
    /// No response arrived in time.
    TimedOut,
    /// The response could not be decoded.
    Unreadable(String),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Exchange {
    /// API name and version, such as `Produce v9`.
    pub(crate) request: String,
    pub(crate) outcome: RequestOutcome,
}

impl Exchange {
    #[must_use]
    pub(crate) fn new(key: ApiKey, version: i16, outcome: RequestOutcome) -> Self {
        Self {
            request: format!("{key:?} v{version}"),
            outcome,
        }
    }
}

/// Decodes a response frame without its length prefix. Trailing bytes are an error.
pub(crate) fn decode(key: ApiKey, version: i16, mut frame: Bytes) -> Result<ResponseKind, Failure> {
    let with_context = |error: &dyn std::fmt::Display| format!("{key:?} v{version}: {error}");
    ResponseHeader::decode(&mut frame, key.response_header_version(version))
        .map_err(|error| with_context(&error))?;
    let response =
        ResponseKind::decode(key, &mut frame, version).map_err(|error| with_context(&error))?;
    match frame.remaining() {
        0 => Ok(response),
        left => Err(with_context(&format!("{left} bytes are left"))),
    }
}

/// Converts a response to a tree, decoding any record batches.
#[must_use]
pub(crate) fn to_tree(response: ResponseKind) -> Value {
    match response {
        ResponseKind::Fetch(response) => fetch_tree(response),
        ResponseKind::DescribeLogDirs(response) => log_dirs_tree(response),
        ResponseKind::DescribeQuorum(response) => quorum_tree(response),
        other => Value::from_debug(&other),
    }
}

/// Masks the paths and disk sizes, and drops the internal topics, which each implementation writes
/// differently.
fn log_dirs_tree(mut response: DescribeLogDirsResponse) -> Value {
    for directory in &mut response.results {
        directory.log_dir = StrBytes::from_static_str("<directory>");
        directory.total_bytes = directory.total_bytes.signum();
        directory.usable_bytes = directory.usable_bytes.signum();
        let is_internal = |name: &str| name.starts_with("__") || name == MARKER_TOPIC;
        directory
            .topics
            .retain(|topic| !is_internal(topic.name.as_str()));
        // Batches that the broker recompresses differ in size.
        let topics = directory.topics.iter_mut();
        for partition in topics.flat_map(|topic| &mut topic.partitions) {
            partition.partition_size = partition.partition_size.signum();
        }
    }
    Value::from_debug(&response)
}

/// Masks the leader, epoch, offsets, timestamps and ports, which differ between any two quorums.
fn quorum_tree(mut response: DescribeQuorumResponse) -> Value {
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
    Value::from_debug(&response)
}

fn fetch_tree(mut response: FetchResponse) -> Value {
    let partitions = response
        .responses
        .iter_mut()
        .flat_map(|topic| &mut topic.partitions);
    let mut records: Vec<Value> = partitions
        .map(|partition| {
            let records = partition.records.take();
            records.map_or(Value::leaf("None"), |records| {
                batches_tree(records, partition.high_watermark)
            })
        })
        .collect();
    records.reverse();
    let mut tree = Value::from_debug(&response);
    insert_records(&mut tree, &mut records);
    tree
}

/// Puts the decoded records back into the tree. `records` is in reverse partition order.
fn insert_records(tree: &mut Value, records: &mut Vec<Value>) {
    match tree {
        Value::Leaf(_) => {}
        Value::List(items) => items
            .iter_mut()
            .for_each(|item| insert_records(item, records)),
        Value::Fields(fields) => {
            for (name, value) in fields {
                match name.as_str() {
                    "records" => *value = records.pop().unwrap_or_else(|| Value::leaf("lost")),
                    _ => insert_records(value, records),
                }
            }
        }
    }
}

/// Decodes the complete batches and ignores a trailing partial one. A batch at or above the high
/// watermark is replaced with a marker text.
fn batches_tree(bytes: Bytes, high_watermark: i64) -> Value {
    let complete = Batch::split_lenient(bytes).map_while(Result::ok);
    let tree = |batch: Batch| match batch.header().base_offset.0 < high_watermark {
        true => batch_tree(&batch),
        false => Value::leaf("a batch above the watermark"),
    };
    Value::List(complete.map(tree).collect())
}

/// Summarizes a record value. Control records are compared by length only, because they contain the
/// coordinator epoch, which differs between clusters.
fn describe_value(value: &[u8], is_marker: bool) -> String {
    let length = value.len();
    match is_marker {
        true => format!("{length} bytes"),
        false => format!("{length} bytes, checksum {:x}", crc32c::crc32c(value)),
    }
}

fn batch_tree(batch: &Batch) -> Value {
    let header = batch.header();
    // Timestamps assigned by the broker differ between the clusters.
    let time = |time: Timestamp| match header.timestamp_type() {
        TimestampType::CreateTime if !header.is_control() => Value::leaf(time.0),
        _ => Value::leaf("<now>"),
    };
    let records = match batch.records(MAX_DECOMPRESSED_BYTES) {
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
                                describe_value(&value, header.is_control())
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

/// Records the IDs, epochs and sequence numbers that later requests need.
pub(crate) fn update_context(
    context: &mut RunContext,
    client: u8,
    spec: &RequestSpec,
    response: &ResponseKind,
) {
    match (spec, response) {
        (RequestSpec::Produce { parts, .. }, ResponseKind::Produce(response)) => {
            for part in parts {
                advance_sequence(context, part, response);
            }
        }
        (RequestSpec::DeleteRecords(target), _) => context
            .truncated_partitions
            .extend(target.iter().map(|(partition, _)| *partition)),
        (RequestSpec::InitProducer { producer, .. }, ResponseKind::InitProducerId(response))
            if response.error_code == 0 =>
        {
            let assigned = Producer {
                id: response.producer_id.0,
                epoch: response.producer_epoch,
            };
            context.producers.insert(*producer, assigned);
            context
                .sequences
                .retain(|(target, ..), _| target != producer);
        }
        (RequestSpec::Fetch { session, .. }, ResponseKind::Fetch(response)) => {
            let (id, epoch) = context.sessions.get(&client).copied().unwrap_or((0, 0));
            match session {
                Session::End => {
                    context.sessions.remove(&client);
                }
                Session::New => {
                    context.sessions.insert(client, (response.session_id, 1));
                }
                Session::Next if response.error_code == 0 => {
                    context.sessions.insert(client, (id, epoch + 1));
                }
                Session::Next | Session::None | Session::Skip(_) | Session::Unknown => {}
            }
        }
        (RequestSpec::Transaction(spec), response) => {
            transactions::update_context(context, spec, response)
        }
        (RequestSpec::Group(GroupRequest::Leave(members)), ResponseKind::LeaveGroup(response)) => {
            remove_members(context, members, response);
        }
        _ => {}
    }
}

/// Forgets the members that left their group successfully.
fn remove_members(context: &mut RunContext, members: &[MemberRef], response: &LeaveGroupResponse) {
    // Old versions have one member and only a top-level error code.
    let codes = response.members.iter().map(|member| member.error_code);
    let codes: Vec<i16> = match response.members.is_empty() {
        true => vec![response.error_code],
        false => codes.collect(),
    };
    let departed = members.iter().zip(codes).filter(|(_, code)| *code == 0);
    for (who, _) in departed {
        context.members.remove(who);
    }
}

/// Advances the producer's sequence number if the batch was appended.
fn advance_sequence(context: &mut RunContext, part: &ProduceSpec, response: &ProduceResponse) {
    let Some((producer, Sequence::Next)) = part.producer else {
        return;
    };
    let (name, id) = (
        context.topic(part.partition.topic),
        context.topic_id(part.partition.topic),
    );
    let is_stored = response
        .responses
        .iter()
        .filter(|topic| topic.name.0 == name || topic.topic_id.to_string() == id)
        .flat_map(|topic| &topic.partition_responses)
        .any(|partition| partition.index == part.partition.index && partition.error_code == 0);
    if is_stored {
        let key = (producer, part.partition.topic, part.partition.index);
        *context.sequences.entry(key).or_insert(0) += part.batch.record_count();
    }
}
