//! Each background task runs against concurrent produce and fetch requests.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use environment::Lane;
use metadata::internal_topics::CONSUMER_OFFSETS;
use metadata::records::PartitionChangeRecord;
use protocol::ErrorCode;
use replicas::runtime::deadlines::Task;
use types::Uuid;

use super::partition::{
    COMPACTED, add_topic, consume, fetch, numbered, produce, request, segment_files, spawn,
    with_records,
};
use super::requests::Ask;
use super::stage::{LEADER, Stage};
use super::{ended, in_many_orders};

/// Long enough for the removal of deleted logs and the first repair attempt to become due.
const SOON: Duration = Duration::from_millis(500);

#[test]
fn compaction_keeps_the_latest_record_of_each_key() {
    in_many_orders("compaction, produce and fetch", || {
        let stage = with_records(&COMPACTED, b"abab");
        ended(vec![
            spawn(&stage, |stage| {
                stage.fire(Task::Compact);
                stage.run_jobs();
            }),
            spawn(&stage, |stage| {
                produce(stage, b"ca");
                stage.run_flushes();
            }),
            spawn(&stage, |stage| {
                let (seen, produced) = (consume(stage, 0), numbered(b"ababca"));
                assert!(seen.is_sorted_by(|a, b| a.0 < b.0), "{seen:?}");
                assert!(
                    seen.iter().all(|record| produced.contains(record)),
                    "{seen:?}"
                );
                // No newer record of these keys ever leaves the active segment.
                assert!(
                    seen.contains(&(2, b'a')) && seen.contains(&(3, b'b')),
                    "{seen:?}"
                );
            }),
        ]);
        stage.fire(Task::Compact);
        stage.run_jobs();
        assert_eq!(
            consume(&stage, 0),
            [(2, b'a'), (3, b'b'), (4, b'c'), (5, b'a')]
        );
    });
}

#[test]
fn retention_deletes_only_a_prefix_of_the_log() {
    in_many_orders("retention, produce and fetch", || {
        // Two batches fit into the limit, and three do not.
        let limits = [("retention.bytes", "140"), ("retention.ms", "-1")];
        let stage = with_records(&limits, b"abcd");
        ended(vec![
            spawn(&stage, |stage| stage.fire(Task::Retention)),
            spawn(&stage, |stage| {
                produce(stage, b"ef");
                stage.run_flushes();
            }),
            spawn(&stage, |stage| {
                for (offset, key) in numbered(b"abcd") {
                    let response = fetch(stage, offset);
                    if response.error() == ErrorCode::OffsetOutOfRange {
                        assert!(fetch(stage, 4).offset() > offset);
                    } else {
                        assert_eq!(response.keys().first(), Some(&(offset, key)));
                    }
                }
            }),
        ]);
        stage.fire(Task::Retention);
        stage.run_flushes();
        stage.fire(Task::Retention);
        assert_eq!(fetch(&stage, 3).error(), ErrorCode::OffsetOutOfRange);
        assert_eq!(consume(&stage, 4), [(4, b'e'), (5, b'f')]);
        assert_eq!(segment_files(&stage).len(), 2);
    });
}

/// Reads the partition's entry in a checkpoint file.
pub(super) fn checkpointed(stage: &Stage, file: &str) -> Option<i64> {
    let text = stage
        .disk
        .look_at(&Path::new("/data").join(file), <[u8]>::to_vec)?;
    let text = String::from_utf8(text).expect("text");
    let offset = text
        .lines()
        .find_map(|line| line.strip_prefix("topic 0 "))?;
    Some(offset.parse().expect("an offset"))
}

#[test]
fn checkpoints_never_run_ahead_of_the_log() {
    in_many_orders("checkpoints, produce and fetch", || {
        let stage = with_records(&[], b"ab");
        ended(vec![
            spawn(&stage, |stage| {
                stage.fire(Task::Checkpoint);
                stage.run_jobs();
                let watermark = checkpointed(stage, "replication-offset-checkpoint");
                let readable = consume(stage, 0).len();
                let watermark = usize::try_from(watermark.expect("an entry")).expect("an offset");
                assert!(
                    (2..=readable).contains(&watermark),
                    "{watermark} of {readable}"
                );
            }),
            spawn(&stage, |stage| produce(stage, b"cd")),
            spawn(&stage, |stage| {
                assert!(consume(stage, 0).starts_with(&numbered(b"ab")))
            }),
        ]);
        // Only the first segment has been flushed.
        let recovery_point = checkpointed(&stage, "recovery-point-offset-checkpoint");
        assert_eq!(recovery_point, Some(1));
        stage.run_flushes();
        stage.fire(Task::Checkpoint);
        stage.run_jobs();
        assert_eq!(
            checkpointed(&stage, "replication-offset-checkpoint"),
            Some(4)
        );
        assert_eq!(
            checkpointed(&stage, "recovery-point-offset-checkpoint"),
            Some(3)
        );
        assert_eq!(consume(&stage, 0), numbered(b"abcd"));
    });
}

fn scrub(stage: &Stage) {
    for _ in 0..4 {
        stage.fire(Task::Scrub);
        stage.run_jobs();
    }
}

#[test]
fn scrubbing_finds_no_corruption_in_a_log_that_is_being_compacted() {
    in_many_orders("scrubbing, compaction, produce and fetch", || {
        let stage = with_records(&COMPACTED, b"aab");
        ended(vec![
            spawn(&stage, scrub),
            spawn(&stage, |stage| {
                stage.fire(Task::Compact);
                stage.run_jobs();
            }),
            spawn(&stage, |stage| {
                produce(stage, b"c");
                stage.run_flushes();
            }),
            spawn(&stage, |stage| {
                assert!(consume(stage, 0).contains(&(1, b'a')))
            }),
        ]);
        stage.run_jobs();
        stage.tick(SOON);
        assert!(stage.take_call(Lane::Repair).is_none());
        assert_eq!(consume(&stage, 0), [(1, b'a'), (2, b'b'), (3, b'c')]);
    });
}

/// Flips a bit in the record at offset 1.
fn corrupt_second_segment(stage: &Stage) {
    let files = segment_files(stage);
    let path = Path::new(files.get(1).expect("a second segment"));
    stage.disk.flip_bit(path, 70, 0).expect("a record");
}

#[test]
fn scrubbing_finds_corruption_during_produce_and_fetch() {
    in_many_orders("scrubbing of a corrupt log, produce and fetch", || {
        let stage = with_records(&[], b"abc");
        corrupt_second_segment(&stage);
        ended(vec![
            spawn(&stage, scrub),
            spawn(&stage, |stage| produce(stage, b"de")),
            spawn(&stage, |stage| {
                assert_eq!(consume(stage, 2).first(), Some(&(2, b'c')))
            }),
        ]);
        assert_ne!(fetch(&stage, 1).error(), ErrorCode::None);
        assert_eq!(consume(&stage, 2), [(2, b'c'), (3, b'd'), (4, b'e')]);
        stage.tick(SOON);
        assert!(stage.take_call(Lane::Repair).is_some());
    });
}

#[test]
fn repair_restores_records_and_never_exposes_corrupt_ones() {
    in_many_orders("repair, produce and fetch", || {
        let stage = with_records(&[], b"abc");
        let intact = fetch(&stage, 1).batches();
        corrupt_second_segment(&stage);
        scrub(&stage);
        stage.tick(SOON);
        let call = stage.take_call(Lane::Repair).expect("a repair fetch");
        ended(vec![
            spawn(&stage, move |stage| {
                stage.respond_with_records(&call, intact);
                stage.run_flushes();
            }),
            spawn(&stage, |stage| produce(stage, b"de")),
            spawn(&stage, |stage| {
                for _ in 0..2 {
                    let response = fetch(stage, 1);
                    if response.error() == ErrorCode::None {
                        assert_eq!(response.keys().first(), Some(&(1, b'b')));
                    }
                }
            }),
        ]);
        stage.run_flushes();
        assert_eq!(consume(&stage, 0), numbered(b"abcde"));
    });
}

#[test]
fn topic_deletion_during_maintenance_removes_all_segments() {
    in_many_orders("topic deletion, maintenance, produce and fetch", || {
        let stage = with_records(&COMPACTED, b"aab");
        let succeeds_or_is_unknown = |ask: Ask| {
            move |stage: &Stage| {
                let error = request(stage, &ask).error();
                let expected = [
                    ErrorCode::None,
                    ErrorCode::UnknownTopicId,
                    ErrorCode::UnknownTopicOrPartition,
                    ErrorCode::NotLeaderOrFollower,
                ];
                assert!(expected.contains(&error), "{error:?}");
            }
        };
        // The fixture panics if the broker takes its log directory offline.
        ended(vec![
            spawn(&stage, Stage::remove),
            spawn(&stage, |stage| {
                for task in [
                    Task::Compact,
                    Task::Scrub,
                    Task::Checkpoint,
                    Task::Retention,
                ] {
                    stage.fire(task);
                }
            }),
            spawn(&stage, Stage::run_jobs),
            spawn(&stage, succeeds_or_is_unknown(Ask::produce())),
            spawn(&stage, succeeds_or_is_unknown(Ask::read(1))),
        ]);
        stage.run_jobs();
        stage.run_flushes();
        stage.tick(SOON);
        stage.fire(Task::Checkpoint);
        stage.run_jobs();
        assert_eq!(segment_files(&stage), [""; 0]);
        assert_eq!(checkpointed(&stage, "replication-offset-checkpoint"), None);
        assert_eq!(fetch(&stage, 0).error(), ErrorCode::UnknownTopicId);
    });
}

/// Returns a broker that has begun to load a group with the committed offsets 1, 2 and 3.
fn loading_coordinator() -> Arc<Stage> {
    let topic_id = Uuid::from_u128(0x9000);
    let stage = with_records(&[], b"a");
    add_topic(
        &stage,
        CONSUMER_OFFSETS,
        topic_id,
        &[("internal.segment.bytes", "1000")],
        b"",
    );
    for offset in 1..=3 {
        assert_eq!(
            request(&stage, &Ask::commit_offset(offset)).error(),
            ErrorCode::None
        );
    }
    let new_epoch = PartitionChangeRecord {
        topic_id,
        partition_id: 0,
        leader: LEADER,
        ..Default::default()
    };
    stage.commit(&[new_epoch.into()]);
    let error = request(&stage, &Ask::fetch_offsets()).error();
    assert_eq!(error, ErrorCode::CoordinatorLoadInProgress);
    stage
}

#[test]
fn coordinator_serves_no_offsets_until_loading_completes() {
    in_many_orders(
        "coordinator loading, offset requests, produce and fetch",
        || {
            let stage = loading_coordinator();
            ended(vec![
                spawn(&stage, |stage| {
                    for step in 1..=3 {
                        stage.tick(Duration::from_millis(20) * step);
                    }
                }),
                spawn(&stage, |stage| {
                    for _ in 0..3 {
                        let response = request(stage, &Ask::fetch_offsets());
                        if response.error() != ErrorCode::CoordinatorLoadInProgress {
                            assert_eq!(response.error(), ErrorCode::None);
                            assert!(response.offset() >= 3, "stale offset {}", response.offset());
                        }
                    }
                }),
                spawn(&stage, |stage| {
                    produce(stage, b"b");
                    assert_eq!(consume(stage, 0), numbered(b"ab"));
                    stage.ask(1, 0, &Ask::commit_offset(4));
                }),
            ]);
            let expected = match stage.only(1, 0).error() {
                ErrorCode::None => 4,
                ErrorCode::CoordinatorLoadInProgress => 3,
                error => panic!("the commit failed with {error:?}"),
            };
            assert_eq!(request(&stage, &Ask::fetch_offsets()).offset(), expected);
        },
    );
}
