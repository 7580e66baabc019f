//! Replays a metadata log written by Kafka, and compares the result with Kafka's snapshot.

use bytes::Bytes;
use metadata::{Image, Position, Record, replay};
use types::{BrokerId, ControllerEpoch, Offset};

const KAFKA_LOG_FIXTURE: &str = include_str!("../kafka/metadata-log-4.3.1.txt");
const EPOCH: ControllerEpoch = ControllerEpoch(1);
/// Exclusive end offset of Kafka's snapshot.
const SNAPSHOT_END: Offset = Offset(48);

/// Returns the offset and value of each fixture line that starts with `kind`.
fn fixture_entries(kind: &str) -> impl Iterator<Item = (Offset, Bytes)> {
    let byte = |digits: &[u8]| {
        let digits = std::str::from_utf8(digits).expect("ASCII");
        u8::from_str_radix(digits, 16).expect("hexadecimal")
    };
    KAFKA_LOG_FIXTURE.lines().filter_map(move |line| {
        let (offset, value) = line.strip_prefix(kind)?.trim().split_once(' ')?;
        let offset = Offset(offset.parse().expect("a number"));
        Some((offset, value.as_bytes().chunks(2).map(byte).collect()))
    })
}

fn replayed_until(end: Offset) -> Image {
    fixture_entries("log")
        .filter(|(offset, _)| *offset < end)
        .fold(Image::empty(), |image, (offset, value)| {
            let record = Record::decode(value).expect("a record");
            replay(&image, offset, EPOCH, &[record])
                .expect("replay succeeds")
                .0
        })
}

#[test]
fn replaying_kafka_log_yields_expected_image() {
    let image = replayed_until(Offset::MAX);
    let topics: Vec<_> = image
        .topics()
        .iter()
        .map(|topic| (topic.name.to_string(), topic.partition_count()))
        .collect();
    let has_topic = |name: &str, count: usize| topics.contains(&(name.to_owned(), count));
    assert!(has_topic("foo", 1) && has_topic("bar", 2), "{topics:?}");
    let broker = image.broker(BrokerId(1)).expect("registered");
    assert_eq!(broker.rack.as_deref(), Some("r1"));
    // The broker was active at the snapshot, and shut down at the end of the log.
    assert!(replayed_until(SNAPSHOT_END).is_active(BrokerId(1)) && broker.fenced);
    assert_eq!(image.feature_level("metadata.version"), 30);
    assert!(image.eligible_leader_replicas_enabled());
    assert_eq!(image.next_producer_id().0, 1_000);
    // The first topic named `foo` was deleted together with its configuration.
    assert!(image.topic_config("foo").is_none());
    let security = image.security_and_quotas();
    assert_eq!(
        (
            security.scram_credentials.len(),
            security.client_quotas.len()
        ),
        (1, 1)
    );
    assert_eq!(image.controllers().len(), 1);
}

#[test]
fn snapshot_has_same_records_as_kafka_snapshot() {
    let image = replayed_until(SNAPSHOT_END);
    let encoded = |record: &Record| record.encode().expect("short");
    let ours: Vec<_> = image.records().map(|record| encoded(&record)).collect();
    let records =
        fixture_entries("snapshot").map(|(_, value)| Record::decode(value).expect("a record"));
    let theirs: Vec<_> = records
        .map(|record| encoded(&with_sorted_features(record)))
        .collect();
    let sorted = |values: &[Bytes]| {
        let mut values = values.to_vec();
        values.sort();
        values
    };
    assert_eq!(sorted(&ours), sorted(&theirs));
    // Kafka orders topics and features by hash, so only the order of record types is compared.
    let kinds = |values: &[Bytes]| {
        let mut kinds: Vec<_> = values
            .iter()
            .map(|value| record_type_name(value.clone()))
            .collect();
        kinds.dedup();
        kinds
    };
    let collapse_topics = |kinds: Vec<&'static str>| {
        let mut kinds: Vec<_> = kinds
            .into_iter()
            .filter(|kind| *kind != "PartitionRecord")
            .collect();
        kinds.dedup();
        kinds
    };
    assert_eq!(
        collapse_topics(kinds(&ours)),
        collapse_topics(kinds(&theirs))
    );
    assert_eq!(ours.first(), theirs.first());
    // Loading Kafka's snapshot yields the same image.
    let position = Position {
        epoch: EPOCH,
        offset: Offset(SNAPSHOT_END.0 - 1),
    };
    let records = theirs
        .into_iter()
        .map(|value| Record::decode(value).expect("a record"));
    let loaded = Image::from_snapshot(position, records).expect("snapshot is consistent");
    assert_eq!(loaded.to_records(), image.to_records());
}

/// Sorts a node's features, which Kafka writes in hash order.
fn with_sorted_features(mut record: Record) -> Record {
    match &mut record {
        Record::RegisterBroker(broker) => broker
            .features
            .sort_by(|left, right| left.name.cmp(&right.name)),
        Record::RegisterController(controller) => {
            controller
                .features
                .sort_by(|left, right| left.name.cmp(&right.name));
        }
        _ => {}
    }
    record
}

fn record_type_name(value: Bytes) -> &'static str {
    Record::decode(value)
        .as_ref()
        .map(Record::name)
        .expect("a record")
}
