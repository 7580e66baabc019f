//! Compares the record formats with bytes that Kafka 4.4.0's `GroupCoordinatorRecordSerde` wrote.

use group_core::{Groups, InstanceId};
use types::{TopicId, Uuid};

use super::*;
use crate::coordinator::StoredShard;

const FIRST_TOPIC: TopicId = Uuid::from_u128(7);
const SECOND_TOPIC: TopicId = Uuid::from_u128(8);

fn from_hex(hex: &str) -> Bytes {
    let starts = (0..hex.len()).step_by(2);
    let bytes = starts.map(|start| u8::from_str_radix(&hex[start..start + 2], 16).unwrap());
    bytes.collect()
}

/// Checks both directions. An empty `value` stands for a tombstone.
fn assert_format(record: ConsumerRecord, key: &str, value: &str) {
    let group = GroupId::new("g");
    let record = GroupRecord::Consumer { group, record };
    let (key, value) = (from_hex(key), (!value.is_empty()).then(|| from_hex(value)));
    assert_eq!(
        Groups::encode(&record).unwrap(),
        (key.clone(), value.clone())
    );
    assert_eq!(Groups::decode(key, value).unwrap(), Some(record));
}

fn epochs(entries: &[(TopicId, i32, i32)]) -> PartitionEpochs {
    let entries = entries.iter();
    let entries =
        entries.map(|&(id, index, epoch)| ((id, PartitionIndex(index)), GroupEpoch(epoch)));
    entries.collect()
}

#[test]
fn group_records_match_kafka() {
    let epoch = EpochMetadata {
        epoch: GroupEpoch(5),
        metadata_hash: -2,
    };
    let value = "000000000005010008fffffffffffffffe";
    assert_format(ConsumerRecord::Epoch(Some(epoch)), "0003000167", value);
    assert_format(ConsumerRecord::PartitionMetadata(None), "0004000167", "");
    let target = TargetMetadata {
        epoch: GroupEpoch(4),
        timestamp: Timestamp(1000),
    };
    let value = "00000000000401000800000000000003e8";
    assert_format(
        ConsumerRecord::TargetEpoch(Some(target)),
        "0006000167",
        value,
    );
    let resolved = ResolvedRegex {
        topics: to_topic_names(&["x2".into(), "x1".into()]),
        version: 9,
        timestamp: Timestamp(1000),
    };
    assert_format(
        ConsumerRecord::Regex("x.*".into(), Some(Arc::new(resolved))),
        "00100001670003782e2a",
        "000003037831037832000000000000000900000000000003e800",
    );
}

#[test]
fn member_records_match_kafka() {
    let record = |metadata| ConsumerRecord::Member(MemberId::new("m"), Some(Arc::new(metadata)));
    let key = "000500016700016d";
    let minimal = ConsumerMetadata {
        client_id: "c".into(),
        client_host: "/h".into(),
        topics: to_topic_names(&["b".into(), "a".into()]),
        rebalance_timeout_ms: 300,
        ..ConsumerMetadata::default()
    };
    let value = "000000000263032f680302610262010000012c0001000100";
    assert_format(record(minimal.clone()), key, value);
    let complete = ConsumerMetadata {
        instance_id: Some(InstanceId::new("i")),
        rack: Some("r".into()),
        regex: Some("x.*".into()),
        assignor: Some("range".into()),
        classic: Some(ClassicMetadata {
            session_timeout_ms: 45,
            protocols: vec![JoinProtocol {
                name: "p".into(),
                metadata: Bytes::from_static(&[1, 2]),
            }],
        }),
        ..minimal
    };
    let value = "0000026902720263032f68030261026204782e2a0000012c0672616e6765\
                 01000d010000002d0202700301020000";
    assert_format(record(complete), key, value);
    assert_format(ConsumerRecord::Member(MemberId::new("m"), None), key, "");
}

#[test]
fn assignment_records_match_kafka() {
    let target = [(FIRST_TOPIC, &[0, 2][..]), (SECOND_TOPIC, &[1])];
    assert_format(
        ConsumerRecord::Target(MemberId::new("m"), Some(to_assignment(target.into_iter()))),
        "000700016700016d",
        "00000300000000000000000000000000000007030000000000000002000000000000000000000000000000\
         000802000000010000",
    );
    let current = CurrentAssignment {
        epoch: GroupEpoch(5),
        previous_epoch: GroupEpoch(4),
        state: MemberState::UnrevokedPartitions,
        assigned: epochs(&[(FIRST_TOPIC, 0, 3), (FIRST_TOPIC, 2, 5)]),
        pending_revocation: epochs(&[(SECOND_TOPIC, 1, 2)]),
    };
    assert_format(
        ConsumerRecord::Current(MemberId::new("m"), Some(Arc::new(current))),
        "000800016700016d",
        "00000000000500000004010200000000000000000000000000000007030000000000000002010009030000\
         00030000000502000000000000000000000000000000080200000001010005020000000200",
    );
}

#[test]
fn missing_assignment_epochs_default_to_member_epoch() {
    for (member_epoch, expected) in [(6, 6), (-2, 0)] {
        for assignment_epochs in [None, Some(Vec::new())] {
            let current = current_assignment(CurrentValue {
                member_epoch,
                assigned_partitions: vec![TopicPartitions {
                    topic_id: FIRST_TOPIC,
                    partitions: vec![3],
                    assignment_epochs,
                }],
                ..CurrentValue::default()
            });
            assert_eq!(current.assigned, epochs(&[(FIRST_TOPIC, 3, expected)]));
        }
    }
}
