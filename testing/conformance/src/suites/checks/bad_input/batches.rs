//! Malformed record batches and invalid produce requests.

use bytes::Bytes;
use codec::{Records, Text};
use protocol::ErrorCode;
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::{Batch, BatchBuilder, Compression, HEADER_LEN};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use super::Responses;
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::Broker;

const TOPIC: &str = "bad-input";
const COMPACTED_TOPIC: &str = "bad-input-compacted";
/// A Produce version with topic names, per-record errors and flexible encoding.
const PRODUCE_VERSION: i16 = 9;
/// A Produce version without per-record errors or flexible encoding.
const OLD_VERSION: i16 = 3;

/// Destination and parameters of a produce request.
#[derive(Clone)]
struct ProduceTarget {
    topic: &'static str,
    partition: i32,
    acks: i16,
    version: i16,
}

const DEFAULT_TARGET: ProduceTarget = ProduceTarget {
    topic: TOPIC,
    partition: 0,
    acks: -1,
    version: PRODUCE_VERSION,
};

/// Sends each case and records the error code in the response.
pub(super) fn run_cases(broker: &Broker) -> Result<Responses, Failure> {
    let bootstrap = &broker.bootstrap();
    create_topics(broker)?;
    let mut responses = Vec::new();
    for (name, target, batch) in cases() {
        let response =
            produce(bootstrap, &target, batch).unwrap_or_else(|reason| describe_io_error(&reason));
        responses.push((format!("batch, {name}"), response));
    }
    Ok(responses)
}

/// Maps an I/O error to its golden file value: `closed`, or `silence` for a timeout.
pub(super) fn describe_io_error(error: &str) -> String {
    if error.contains("fill whole buffer") || error.contains("reset") {
        "closed".to_owned()
    } else if error.contains("temporarily unavailable") {
        "silence".to_owned()
    } else {
        error.to_owned()
    }
}

fn create_topics(broker: &Broker) -> Result<(), Failure> {
    let bootstrap = &broker.bootstrap();
    let topic = |name: &str, configs: Vec<CreatableTopicConfig>| CreatableTopic {
        name: Text::from(name),
        num_partitions: 1,
        replication_factor: 1,
        configs,
        ..CreatableTopic::default()
    };
    let compact = CreatableTopicConfig {
        name: Text::from("cleanup.policy"),
        value: Some(Text::from("compact")),
    };
    let request = CreateTopicsRequest {
        topics: vec![
            topic(TOPIC, Vec::new()),
            topic(COMPACTED_TOPIC, vec![compact]),
        ],
        timeout_ms: 10_000,
        validate_only: false,
    };
    let response = Connection::open(bootstrap)?.call(5, &request)?;
    if let Some(topic) = response.topics.iter().find(|topic| topic.error_code != 0) {
        return Err(format!("cannot create {}: {topic:?}", topic.name));
    }
    // Retry until the new partitions have a leader.
    for topic in [TOPIC, COMPACTED_TOPIC] {
        broker.take_leadership(topic)?;
        let target = ProduceTarget {
            topic,
            ..DEFAULT_TARGET
        };
        let deadline = std::time::Instant::now() + std::time::Duration::from_secs(20);
        while produce(bootstrap, &target, Some(uncompressed_batch().build()))? != "NONE" {
            if std::time::Instant::now() > deadline {
                return Err(format!("{topic} has no leader"));
            }
            std::thread::sleep(std::time::Duration::from_millis(50));
        }
    }
    Ok(())
}

fn produce(
    bootstrap: &str,
    target: &ProduceTarget,
    batch: Option<Bytes>,
) -> Result<String, Failure> {
    let partition = PartitionProduceData {
        index: target.partition,
        records: batch.map(Records::from),
    };
    let topic = TopicProduceData {
        name: Text::from(target.topic),
        partition_data: vec![partition],
        ..TopicProduceData::default()
    };
    let request = ProduceRequest {
        acks: target.acks,
        timeout_ms: 5000,
        topic_data: vec![topic],
        ..ProduceRequest::default()
    };
    let response = Connection::open(bootstrap)?.call(target.version, &request)?;
    let partition = response
        .responses
        .first()
        .and_then(|topic| topic.partition_responses.first());
    let partition = partition.ok_or("no partition in the response")?;
    let code = ErrorCode::from_code(partition.error_code);
    let mut answer = code.map_or(partition.error_code.to_string(), |code| {
        code.name().to_owned()
    });
    for error in &partition.record_errors {
        answer.push_str(&format!(", record {}", error.batch_index));
    }
    Ok(answer)
}

fn now() -> Timestamp {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    Timestamp(since.map_or(0, |since| i64::try_from(since.as_millis()).unwrap_or(0)))
}

fn batch(codec: Compression) -> BatchBuilder {
    let mut batch = BatchBuilder::new(Offset(0)).compression(codec);
    for n in 0..3 {
        batch.append(
            now(),
            Some(b"key"),
            Some(format!("value {n}").as_bytes()),
            &[(b"h", Some(b"v"))],
        );
    }
    batch
}

fn uncompressed_batch() -> BatchBuilder {
    batch(Compression::None)
}

/// Returns the batch with the bytes at `at` replaced and the CRC recomputed.
fn patch_batch(batch: &Bytes, at: usize, with: &[u8]) -> Bytes {
    let mut bytes = batch.to_vec();
    bytes[at..at + with.len()].copy_from_slice(with);
    with_valid_crc(bytes)
}

fn with_valid_crc(mut bytes: Vec<u8>) -> Bytes {
    let crc = crc32c::crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    bytes.into()
}

/// Returns a compressed three-record batch whose body is replaced with `body`.
fn with_body(codec: Compression, body: &[u8]) -> Bytes {
    let mut bytes = batch(codec).build().to_vec();
    bytes.truncate(HEADER_LEN);
    bytes.extend_from_slice(body);
    let length = u32::try_from(bytes.len() - 12).unwrap_or(0);
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    with_valid_crc(bytes)
}

type ProduceCase = (String, ProduceTarget, Option<Bytes>);

fn cases() -> Vec<ProduceCase> {
    let mut cases = header_cases();
    cases.extend(length_cases());
    cases.extend(record_cases());
    cases.extend(codec_cases());
    cases.extend(producer_cases());
    cases.extend(request_cases());
    cases
}

fn case(name: &str, batch: Bytes) -> ProduceCase {
    (name.to_owned(), DEFAULT_TARGET, Some(batch))
}

fn header_cases() -> Vec<ProduceCase> {
    let good = uncompressed_batch().build();
    let mut wrong_crc = good.to_vec();
    wrong_crc[17] ^= 1;
    let count = |count: i32| patch_batch(&good, 57, &count.to_be_bytes());
    let delta = |delta: i32| patch_batch(&good, 23, &delta.to_be_bytes());
    let attributes = |bits: i16| patch_batch(&good, 21, &bits.to_be_bytes());
    let magic = |magic: u8| patch_batch(&good, 16, &[magic]);
    let empty = patch_batch(&count(0), 23, &(-1_i32).to_be_bytes());
    vec![
        case("a good one", good.clone()),
        case("wrong checksum", wrong_crc.into()),
        case("zero records", count(0)),
        case("zero records and no offsets", empty),
        case("a negative count", count(-3)),
        case("a count of 2 billion", count(i32::MAX)),
        case(
            "one record more than there is",
            patch_batch(&count(4), 23, &3_i32.to_be_bytes()),
        ),
        case(
            "one record fewer than there is",
            patch_batch(&count(2), 23, &1_i32.to_be_bytes()),
        ),
        case("last offset delta too large", delta(9)),
        case("last offset delta negative", delta(-1)),
        case(
            "base offset not zero",
            patch_batch(&good, 0, &5_i64.to_be_bytes()),
        ),
        case(
            "base offset negative",
            patch_batch(&good, 0, &(-5_i64).to_be_bytes()),
        ),
        case("a control batch", attributes(0x20)),
        case("log append time", attributes(0x08)),
        case("unknown codec 5", attributes(5)),
        case("unknown codec 7", attributes(7)),
        case("unknown attribute bits", attributes(0x4000)),
        case("magic 0", magic(0)),
        case("magic 1", magic(1)),
        case("magic 3", magic(3)),
        case("magic -1", magic(0xff)),
    ]
}

fn length_cases() -> Vec<ProduceCase> {
    let good = uncompressed_batch().build();
    let length = |length: i32| patch_batch(&good, 8, &length.to_be_bytes());
    let actual_length = i32::try_from(good.len() - 12).unwrap_or(0);
    vec![
        case("length one too long", length(actual_length + 1)),
        case("length one too short", length(actual_length - 1)),
        case("length of a header only", length(49)),
        case("length less than a header", length(20)),
        case("length zero", length(0)),
        case("length negative", length(-1)),
        case("length of 2 GiB", length(i32::MAX)),
        case("cut short", good.slice(..good.len() - 1)),
        case("cut short in the header", good.slice(..30)),
        case(
            "five bytes after it",
            [good.clone(), vec![0; 5].into()].concat().into(),
        ),
        case(
            "a hundred bytes after it",
            [good.clone(), vec![0; 100].into()].concat().into(),
        ),
        case("two batches", [good.clone(), good.clone()].concat().into()),
        case("no bytes at all", Bytes::new()),
        ("null records".to_owned(), DEFAULT_TARGET, None),
        case(
            "latest time that lies",
            patch_batch(&good, 35, &1_i64.to_be_bytes()),
        ),
    ]
}

fn record_cases() -> Vec<ProduceCase> {
    let good = uncompressed_batch().build();
    // Record layout: length, attributes, timestamp delta, offset delta, key, value, headers. Here,
    // each field before the key takes one byte.
    let record = HEADER_LEN;
    let offset = |delta: u8| patch_batch(&good, record + 3, &[delta << 1]);
    let byte = |at: usize, value: u8| patch_batch(&good, record + at, &[value]);
    let mut future = BatchBuilder::new(Offset(0));
    future.append(Timestamp(now().0 + 7_200_000), Some(b"k"), None, &[]);
    let mut large = BatchBuilder::new(Offset(0));
    large.append(now(), Some(b"k"), Some(&vec![b'x'; 1_100_000]), &[]);
    let descending = {
        let second = record + usize::from(good[record] >> 1) + 1;
        let third = second + usize::from(good[second] >> 1) + 1;
        patch_batch(&patch_batch(&good, record + 3, &[4]), third + 3, &[0])
    };
    vec![
        case("first offset delta not zero", offset(1)),
        case("first offset delta beyond the last", offset(50)),
        case("first offset delta negative", byte(3, 1)),
        case("descending offsets", descending),
        case("record length too long", byte(0, good[record] + 2)),
        case("record length too short", byte(0, good[record] - 2)),
        case("record length negative", byte(0, 1)),
        case(
            "record length of 2 GiB",
            patch_batch(&good, record, &[0xfe, 0xff, 0xff, 0xff, 0x0f]),
        ),
        case(
            "record length of seven bytes",
            patch_batch(&good, record, &[0xff; 6]),
        ),
        case("key length -5", byte(4, 9)),
        case("key length beyond the record", byte(4, 0x7e)),
        case("record attributes set", byte(1, 0xff)),
        case("two hours in the future", future.build()),
        case("above max.message.bytes", large.build()),
        (
            "a record without a key in a compacted topic".to_owned(),
            ProduceTarget {
                topic: COMPACTED_TOPIC,
                ..DEFAULT_TARGET
            },
            {
                let mut keyless = BatchBuilder::new(Offset(0));
                keyless.append(now(), Some(b"k"), None, &[]);
                keyless.append(now(), None, Some(b"v"), &[]);
                Some(keyless.build())
            },
        ),
    ]
}

fn codec_cases() -> Vec<ProduceCase> {
    let plain = uncompressed_batch().build().slice(HEADER_LEN..);
    let mut cases = Vec::new();
    for codec in [
        Compression::Gzip,
        Compression::Snappy,
        Compression::Lz4,
        Compression::Zstd,
    ] {
        let codec_case = |description: &str, body: &[u8]| {
            case(
                &format!("{}, {description}", codec.name()),
                with_body(codec, body),
            )
        };
        let good = batch(codec).build().slice(HEADER_LEN..);
        let mut noise = good.to_vec();
        let middle = noise.len() / 2;
        for byte in noise.iter_mut().skip(middle) {
            *byte ^= 0x5a;
        }
        cases.push(codec_case("a good one", &good));
        cases.push(codec_case("nothing", &[]));
        cases.push(codec_case("plain records", &plain));
        cases.push(codec_case("noise from the first byte", &[0x9b; 50]));
        cases.push(codec_case("noise in the middle", &noise));
        cases.push(codec_case("cut short", &good[..middle]));
        let mut bomb = BatchBuilder::new(Offset(0)).compression(codec);
        for n in 0..4_u8 {
            // The header counts only the first three records. The fourth is a decompression bomb.
            let zeros = if n == 3 {
                vec![0; 64 << 20]
            } else {
                Vec::new()
            };
            bomb.append(now(), Some(b"k"), Some(&zeros), &[]);
        }
        let bomb = bomb.build().slice(HEADER_LEN..);
        if bomb.len() < 1_000_000 {
            cases.push(codec_case("64 MiB behind the last record", &bomb));
        }
    }
    cases
}

fn producer_cases() -> Vec<ProduceCase> {
    let from = |id: i64, epoch: i16, sequence: i32| {
        let mut batch =
            BatchBuilder::new(Offset(0)).producer(ProducerId(id), ProducerEpoch(epoch), sequence);
        batch.append(now(), Some(b"k"), Some(b"v"), &[]);
        batch.build()
    };
    vec![
        case("producer id without a sequence", from(77_000, 0, -1)),
        case(
            "first sequence not zero, unknown producer",
            from(77_001, 0, 5),
        ),
        case("sequence in order", from(77_001, 0, 6)),
        case("sequence again", from(77_001, 0, 6)),
        case("sequence with a gap", from(77_001, 0, 9)),
        case("sequence of long ago", from(77_001, 0, 0)),
        case("new epoch not from zero", from(77_001, 1, 7)),
        case("new epoch from zero", from(77_001, 1, 0)),
        case("old epoch", from(77_001, 0, 7)),
        case("negative epoch", from(77_002, -1, 0)),
    ]
}

fn request_cases() -> Vec<ProduceCase> {
    let good = uncompressed_batch().build();
    let to = |name: &str, target: ProduceTarget| (name.to_owned(), target, Some(good.clone()));
    vec![
        to(
            "acks 2",
            ProduceTarget {
                acks: 2,
                ..DEFAULT_TARGET
            },
        ),
        to(
            "acks -2",
            ProduceTarget {
                acks: -2,
                ..DEFAULT_TARGET
            },
        ),
        to(
            "partition 99",
            ProduceTarget {
                partition: 99,
                ..DEFAULT_TARGET
            },
        ),
        to(
            "partition -1",
            ProduceTarget {
                partition: -1,
                ..DEFAULT_TARGET
            },
        ),
        to(
            "unknown topic",
            ProduceTarget {
                topic: "nobody-made-this",
                ..DEFAULT_TARGET
            },
        ),
        to(
            "bad topic name",
            ProduceTarget {
                topic: "not a name",
                ..DEFAULT_TARGET
            },
        ),
        to(
            "no topic name",
            ProduceTarget {
                topic: "",
                ..DEFAULT_TARGET
            },
        ),
        to(
            "an old version",
            ProduceTarget {
                version: OLD_VERSION,
                ..DEFAULT_TARGET
            },
        ),
        (
            "zstd in an old version".to_owned(),
            ProduceTarget {
                version: OLD_VERSION,
                ..DEFAULT_TARGET
            },
            Some(batch(Compression::Zstd).build()),
        ),
    ]
}

/// A topic with a few kilobytes of data that must survive fuzzing intact.
pub(super) const CANARY_TOPIC: &str = "bad-input-witness";
const CANARY_BATCHES: usize = 20;

pub(super) fn write_canary(broker: &Broker) -> Result<(), Failure> {
    let bootstrap = &broker.bootstrap();
    let topic = CreatableTopic {
        name: Text::from(CANARY_TOPIC),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 10_000,
        validate_only: false,
    };
    Connection::open(bootstrap)?.call(5, &request)?;
    broker.take_leadership(CANARY_TOPIC)?;
    let target = ProduceTarget {
        topic: CANARY_TOPIC,
        ..DEFAULT_TARGET
    };
    let mut stored = 0;
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(20);
    while stored < CANARY_BATCHES {
        let response = produce(bootstrap, &target, Some(uncompressed_batch().build()))?;
        stored += usize::from(response == "NONE");
        if std::time::Instant::now() > deadline {
            return Err(format!(
                "{stored} of {CANARY_BATCHES} batches were accepted: {response}"
            ));
        }
    }
    Ok(())
}

/// Checks that the canary topic still has all its records, with valid CRCs.
pub(super) fn verify_canary(bootstrap: &str) -> Result<(), Failure> {
    let partition = FetchPartition {
        partition: 0,
        fetch_offset: 0,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic: Text::from(CANARY_TOPIC),
        partitions: vec![partition],
        ..FetchTopic::default()
    };
    let request = FetchRequest {
        max_bytes: 1 << 20,
        min_bytes: 1,
        max_wait_ms: 1000,
        session_epoch: -1,
        topics: vec![topic],
        ..FetchRequest::default()
    };
    let response = Connection::open(bootstrap)?.call(11, &request)?;
    let partition = response
        .responses
        .into_iter()
        .next()
        .and_then(|t| t.partitions.into_iter().next());
    let partition = partition.ok_or("no partition in the response")?;
    if partition.error_code != 0 {
        return Err(format!(
            "cannot read the canary topic: error {}",
            partition.error_code
        ));
    }
    let bytes = partition
        .records
        .unwrap_or_default()
        .into_bytes()
        .map_err(|error| error.to_string())?;
    let mut records = 0;
    for batch in Batch::split_lenient(bytes) {
        let batch = batch.map_err(|error| error.to_string())?;
        batch.verify_crc().map_err(|error| error.to_string())?;
        records += batch.header().record_count;
    }
    let expected = 3 * CANARY_BATCHES;
    if usize::try_from(records) == Ok(expected) {
        Ok(())
    } else {
        Err(format!("{records} of {expected} records are left"))
    }
}
