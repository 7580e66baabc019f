//! Helpers that set up, produce to and consume from the test partition.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use metadata::records::{ConfigRecord, PartitionChangeRecord};
use metadata::{ConfigResourceType, Record};
use protocol::ErrorCode;
use shuttle::thread::{self, JoinHandle};
use types::Uuid;

use super::requests::{Ask, Reported};
use super::stage::{LEADER, Stage, TOPIC_ID, topic};

/// Settings of a topic that is compacted as soon as any closed segment is dirty.
pub(super) const COMPACTED: [(&str, &str); 2] = [
    ("cleanup.policy", "compact"),
    ("min.cleanable.dirty.ratio", "0"),
];

/// Returns a broker whose partition has one record per segment and only the leader in its ISR.
/// The log contains one flushed record for each of `keys`.
pub(super) fn with_records(settings: &[(&str, &str)], keys: &[u8]) -> Arc<Stage> {
    let stage = Stage::new();
    configure_and_fill(&stage, ("topic", TOPIC_ID), settings, keys);
    stage
}

/// Creates another topic like that of [`with_records`].
pub(super) fn add_topic(
    stage: &Stage,
    name: &str,
    id: Uuid,
    settings: &[(&str, &str)],
    keys: &[u8],
) {
    stage.commit(&topic(name, id));
    configure_and_fill(stage, (name, id), settings, keys);
}

fn configure_and_fill(
    stage: &Stage,
    (topic, id): (&str, Uuid),
    settings: &[(&str, &str)],
    keys: &[u8],
) {
    let common = [
        ("internal.segment.bytes", "100"),
        ("min.insync.replicas", "1"),
    ];
    let settings = common.iter().chain(settings);
    let mut records: Vec<_> = settings
        .map(|(name, value)| setting(topic, name, value))
        .collect();
    records.push(shrink_isr(id));
    stage.commit(&records);
    produce_to(stage, id, keys);
    stage.run_flushes();
}

/// Builds the metadata record that sets a topic config.
fn setting(topic: &str, name: &str, value: &str) -> Record {
    ConfigRecord {
        resource_type: ConfigResourceType::TOPIC.0,
        resource_name: topic.into(),
        name: name.into(),
        value: Some(value.into()),
    }
    .into()
}

/// Builds the metadata record that removes the follower from the ISR.
fn shrink_isr(topic_id: Uuid) -> Record {
    PartitionChangeRecord {
        topic_id,
        partition_id: 0,
        isr: Some(vec![LEADER]),
        ..Default::default()
    }
    .into()
}

/// Sends a request on a new connection, and returns that connection.
pub(super) fn send(stage: &Stage, request: &Ask) -> u64 {
    static NEXT_CONNECTION: AtomicU64 = AtomicU64::new(1000);
    let connection = NEXT_CONNECTION.fetch_add(1, Ordering::Relaxed);
    stage.ask(connection, 0, request);
    connection
}

/// Sends a request that must complete without waiting.
pub(super) fn request(stage: &Stage, request: &Ask) -> Reported {
    stage.only(send(stage, request), 0)
}

/// Produces one record for each key. All must be acknowledged.
pub(super) fn produce(stage: &Stage, keys: &[u8]) {
    produce_to(stage, TOPIC_ID, keys);
}

fn produce_to(stage: &Stage, topic_id: Uuid, keys: &[u8]) {
    for key in keys {
        assert_eq!(
            request(stage, &Ask::produce_key(topic_id, *key)).error(),
            ErrorCode::None
        );
    }
}

/// Fetches from `offset` as a consumer, without waiting for new records.
pub(super) fn fetch(stage: &Stage, offset: i64) -> Reported {
    let Ask::Fetch(mut fetch) = Ask::read(offset) else {
        unreachable!("a fetch");
    };
    fetch.max_wait_ms = 0;
    request(stage, &Ask::Fetch(fetch))
}

/// Returns the offset and key of every record from `offset` to the high watermark.
pub(super) fn consume(stage: &Stage, mut offset: i64) -> Vec<(i64, u8)> {
    let mut all = Vec::new();
    loop {
        let response = fetch(stage, offset);
        assert_eq!(response.error(), ErrorCode::None, "fetch at {offset}");
        let batches = records::Batch::split_stored(response.batches());
        let Some(last) = batches.last() else {
            return all;
        };
        all.extend(response.keys().into_iter().filter(|(at, _)| *at >= offset));
        offset = last.expect("a batch").header().next_offset().0;
    }
}

/// Pairs each key with its offset in a log that starts at zero.
pub(super) fn numbered(keys: &[u8]) -> Vec<(i64, u8)> {
    (0..).zip(keys.iter().copied()).collect()
}

/// The paths of the partition's segment files, including those that await deletion.
pub(super) fn segment_files(stage: &Stage) -> Vec<String> {
    let mut files = stage.disk.files_below(Path::new("/data"));
    files.retain(|path| path.starts_with("/data/topic-0") && path.contains(".log"));
    files.sort();
    files
}

/// Runs `body` on a new thread.
pub(super) fn spawn(
    stage: &Arc<Stage>,
    body: impl FnOnce(&Stage) + Send + 'static,
) -> JoinHandle<()> {
    let stage = Arc::clone(stage);
    thread::spawn(move || body(&stage))
}
