//! Tests of the cluster checker's verdict on constructed logs and elections.

use std::path::Path;
use std::time::Duration;

use environment::Disk as _;
use environment_sim::SimDisk;
use metadata::records::{PartitionRecord, TopicRecord};
use metadata::{Image, UNASSIGNED_DIRECTORY, replay};
use records::BatchBuilder;
use types::{ControllerEpoch, Instant, Offset, PartitionEpoch, Timestamp, Uuid};

use super::*;
use crate::checkers::{ClusterChecker, NodeView, SegmentCache};

const TOPIC: TopicId = Uuid::from_u128(7);
const PARTITION: PartitionIndex = PartitionIndex(0);
const MISSING_RECORDS: &str = "ISR and ELR have all committed records";

/// Returns a partition on brokers 1 and 2 whose leader is alone in the ISR. The leader epoch equals
/// the leader's ID.
fn led_by(leader: i32) -> PartitionRecord {
    PartitionRecord {
        topic_id: TOPIC,
        partition_id: PARTITION.0,
        replicas: vec![1, 2],
        directories: vec![UNASSIGNED_DIRECTORY; 2],
        isr: vec![leader],
        leader,
        leader_epoch: leader,
        ..PartitionRecord::default()
    }
}

fn recovering() -> PartitionRecord {
    PartitionRecord {
        leader_recovery_state: LeaderRecoveryState::Recovering.number(),
        ..led_by(2)
    }
}

/// Writes one batch per letter. Lowercase letters have leader epoch 1, uppercase letters epoch 2.
fn disk_with(log: &str) -> SimDisk {
    let mut segment = Vec::new();
    for (offset, letter) in (0..).zip(log.bytes().filter(u8::is_ascii_alphabetic)) {
        let epoch = LeaderEpoch(1 + i32::from(letter.is_ascii_uppercase()));
        let mut batch = BatchBuilder::new(Offset(offset)).leader_epoch(epoch);
        batch.append(Timestamp(0), None, Some(&[letter]), &[]);
        segment.extend(batch.build());
    }
    let (disk, directory) = (
        SimDisk::new(),
        Path::new(crate::log_dirs::FIRST).join("t-0"),
    );
    disk.create_dir_all(&directory).unwrap();
    disk.write_atomically(&directory.join("0.log"), &segment)
        .unwrap();
    disk
}

fn replica_view(image: &Image, id: BrokerId, log: &str) -> ReplicaView {
    let partition = image.partition(TOPIC, PARTITION).unwrap();
    let high_watermark = Offset(log.find('|').unwrap() as i64);
    let log_end = Offset(log.len() as i64 - 1);
    ReplicaView {
        topic_id: TOPIC,
        name: TopicPartition {
            topic: image.topic("t").unwrap().name.clone(),
            partition: PARTITION,
        },
        leader_epoch: partition.leader_epoch,
        partition_epoch: PartitionEpoch(0),
        isr_if_leader: (partition.leader == id).then(|| vec![id]),
        log_start: Offset::ZERO,
        high_watermark,
        last_stable_offset: high_watermark,
        log_end,
        flushed_end: log_end,
        epochs: None,
    }
}

/// Checks the logs of brokers 1 and 2, in which `|` marks the high watermark.
fn check(checker: &mut ClusterChecker, partition: PartitionRecord, logs: [&str; 2]) {
    let offset = Offset(partition.leader_epoch.into());
    let topic = TopicRecord {
        name: "t".into(),
        topic_id: TOPIC,
    };
    let records = [topic.into(), partition.into()];
    let (image, _) = replay(&Image::empty(), offset, ControllerEpoch(1), &records).unwrap();
    let storage = logs.map(|log| (log, disk_with(log), SegmentCache::default()));
    let ids = (1..).map(BrokerId);
    let nodes = ids.zip(&storage).map(|(id, (log, disk, cache))| NodeView {
        id,
        is_running: true,
        replicas: vec![replica_view(&image, id, log)],
        disk,
        has_second_directory: false,
        newest_image: Some(image.clone()),
        segment_cache: cache,
        batch_cache: Default::default(),
        image: Some(image.clone()),
        is_active: id == BrokerId(1),
        quorum_leader: None,
        incarnation: None,
        has_stopped: false,
        has_lost_data: false,
        compacts_offsets_topic: false,
    });
    checker.check(&ClusterView {
        nodes: nodes.collect(),
        now: Instant(0),
        wall: Timestamp(0),
        max_clock_skew: Duration::ZERO,
        deletions: Default::default(),
        retention: None,
        tiered_topics: &[],
    });
}

/// Returns a checker that has seen these logs before and after the unclean election of broker 2.
fn after_election(allows_unclean_election: bool, logs: [&str; 2]) -> ClusterChecker {
    let mut checker = ClusterChecker::new(allows_unclean_election);
    check(&mut checker, led_by(1), logs);
    assert_no_violation(&checker);
    check(&mut checker, recovering(), logs);
    assert_eq!(checker.unclean_elections(), 1);
    checker
}

fn is_relaxed(checker: &ClusterChecker) -> bool {
    checker.committed.has_accepted_loss(TOPIC, PARTITION)
}

#[track_caller]
fn assert_no_violation(checker: &ClusterChecker) {
    assert_eq!(checker.violations().first(), None);
}

#[track_caller]
fn assert_violation(checker: &ClusterChecker, invariant: &str) {
    let violations = checker.violations();
    assert!(
        violations.iter().any(|it| it.starts_with(invariant)),
        "{violations:?}"
    );
}

#[test]
fn loss_is_violation_if_plan_forbids_unclean_elections() {
    for elected in ["|", "a|", "a|x"] {
        let checker = after_election(false, ["ab|", elected]);
        assert_violation(&checker, MISSING_RECORDS);
        assert!(!is_relaxed(&checker));
    }
}

#[test]
fn loss_is_accepted_if_plan_allows_unclean_elections() {
    let mut checker = after_election(true, ["abc|", "a|"]);
    check(&mut checker, recovering(), ["abc|", "aX|"]);
    assert_no_violation(&checker);
    assert_eq!(checker.lost_records(), 2);
    assert!(is_relaxed(&checker));
}

#[test]
fn election_without_loss_relaxes_no_check() {
    for is_allowed in [false, true] {
        let mut checker = after_election(is_allowed, ["a|bc", "a|b"]);
        check(&mut checker, recovering(), ["a|bc", "abX|"]);
        assert_no_violation(&checker);
        check(&mut checker, recovering(), ["abY|", "abX|"]);
        assert_violation(&checker, "committed never changes");
        assert!(!is_relaxed(&checker));
    }
}

#[test]
fn late_commit_of_deposed_leader_counts_as_loss() {
    for is_allowed in [false, true] {
        let mut checker = after_election(is_allowed, ["a|", "a|"]);
        check(&mut checker, recovering(), ["ab|", "a|"]);
        assert_eq!(checker.violations().is_empty(), is_allowed);
        assert_eq!(is_relaxed(&checker), is_allowed);
    }
}

#[test]
fn loss_in_clean_election_is_always_violation() {
    let mut checker = ClusterChecker::new(true);
    check(&mut checker, led_by(1), ["ab|", "a|"]);
    check(&mut checker, led_by(2), ["ab|", "a|"]);
    assert_violation(&checker, MISSING_RECORDS);
}

#[test]
fn commit_without_elr_member_is_violation() {
    let partition = PartitionRecord {
        eligible_leader_replicas: Some(vec![2]),
        ..led_by(1)
    };
    let mut checker = ClusterChecker::new(false);
    check(&mut checker, partition.clone(), ["a|b", "a|"]);
    assert_no_violation(&checker);
    check(&mut checker, partition, ["ab|", "a|"]);
    assert_violation(&checker, MISSING_RECORDS);
}

fn batch(offsets: Range<i64>, epoch: i32) -> BatchSummary {
    BatchSummary {
        base: offsets.start,
        end: offsets.end,
        epoch,
        crc: 0,
        bytes: 0,
        max_timestamp: Timestamp::NONE,
        producer: None,
    }
}

/// The old leader had an empty log that started inside a batch of the elected replica.
#[test]
fn unclean_election_tolerates_log_start_offset_inside_batch() {
    let mut log = CommittedLog::default();
    assert_eq!(log.compare_and_extend(&[batch(5..7, 2)], 7), None);
    let elected = [batch(0..4, 1), batch(4..6, 1)];
    log.reset_to_leader(&elected, 6);
    assert_eq!(log.compare_and_extend(&elected, 6), None);
    assert_eq!(log.batches_in(0..7), [elected[1]]);
}

/// A batch of a newer epoch cannot have been compacted away before a batch of an older epoch.
#[test]
fn unclean_leader_with_compacted_log_replaces_newer_batches() {
    let mut log = CommittedLog::default();
    let committed = [batch(0..1, 1), batch(1..2, 2), batch(2..3, 2)];
    assert_eq!(log.compare_and_extend(&committed, 3), None);
    assert_eq!(log.reset_to_leader(&[batch(2..3, 1)], 3), 2);
    assert_eq!(log.batches_in(0..3), [committed[0]]);
}
