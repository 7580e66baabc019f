//! Tests that periodic tasks never flush, and never block on a partition that is locked during a
//! flush.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use environment::{Call, Lane, Output};
use environment_sim::{DiskFault, DiskOperation};
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use protocol::messages::broker_registration::BrokerRegistrationResponse;
use protocol::{ApiKey, decode_request, decode_request_header};
use replicas::partitions::HostedPartition;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use types::{Instant, Now, PartitionIndex, Timestamp, Uuid};

use super::fixture::{Fixture, topic_records};
use super::maintenance::read_checkpoint;
use super::partition::{
    COMPACTED_SETTINGS, add_topic, consume, fetch, fixture_with_records, produce, with_offsets,
};
use super::run_single_threaded;
use crate::admin::describe_log_dirs::sizes_by_directory;

const HIGH_WATERMARK_FILE: &str = "replication-offset-checkpoint";
const PERIODIC_TASKS: [Task; 7] = [
    Task::Flush,
    Task::Lag,
    Task::Retention,
    Task::Compact,
    Task::Scrub,
    Task::Checkpoint,
    Task::Transactions,
];

fn hosted_partition(fixture: &Fixture, name: &str) -> Arc<HostedPartition> {
    let id = fixture.broker.image().topic(name).expect("a topic").id;
    let partitions = &fixture.broker.replicas.partitions;
    partitions.get(id, PartitionIndex(0)).expect("a replica")
}

#[test]
fn periodic_tasks_do_not_flush_on_the_calling_thread() {
    run_single_threaded(|| {
        let settings = [
            ("cleanup.policy", "compact,delete"),
            ("retention.bytes", "140"),
            ("retention.ms", "-1"),
        ];
        let fixture = fixture_with_records(&settings, b"abcd");
        add_topic(
            &fixture,
            "other",
            Uuid::from_u128(0x8000),
            &COMPACTED_SETTINGS,
            b"aab",
        );
        // The fixture panics if the broker takes its log directory offline.
        fixture.disk.inject(DiskFault {
            operation: DiskOperation::Flush,
            path_contains: String::new(),
            error: ErrorKind::Other,
            times: u32::MAX,
        });
        for task in PERIODIC_TASKS {
            fixture.fire_timer(task);
        }
        assert_eq!(fetch(&fixture, 3).offset(), 2, "the log start offset");
        fixture.disk.clear_faults();
        fixture.run_jobs();
        assert_eq!(read_checkpoint(&fixture, HIGH_WATERMARK_FILE), Some(4));
    });
}

#[test]
fn log_directory_has_at_most_one_checkpoint_in_flight() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&[], b"ab");
        fixture.fire_timer(Task::Checkpoint);
        produce(&fixture, b"c");
        fixture.fire_timer(Task::Checkpoint);
        assert_eq!(fixture.pending().jobs.len(), 1);
        fixture.run_jobs();
        assert_eq!(read_checkpoint(&fixture, HIGH_WATERMARK_FILE), Some(3));
        fixture.fire_timer(Task::Checkpoint);
        assert_eq!(fixture.pending().jobs.len(), 1);
    });
}

#[test]
fn locked_partition_does_not_block_periodic_tasks() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&COMPACTED_SETTINGS, b"aab");
        let limits = [("retention.bytes", "140"), ("retention.ms", "-1")];
        add_topic(&fixture, "other", Uuid::from_u128(0x8000), &limits, b"abcd");
        fixture.fire_timer(Task::Checkpoint);
        fixture.run_jobs();
        let partition = hosted_partition(&fixture, "topic");
        // A task that waits for this lock deadlocks, which the scheduler reports.
        let stalled = partition.lock();
        for task in PERIODIC_TASKS {
            fixture.fire_timer(task);
            fixture.run_jobs();
        }
        assert_eq!(
            hosted_partition(&fixture, "other")
                .lock()
                .log
                .log_start_offset()
                .0,
            2
        );
        assert_eq!(read_checkpoint(&fixture, HIGH_WATERMARK_FILE), Some(3));
        fixture.commit_metadata(&topic_records("late", Uuid::from_u128(0x9000)));
        assert!(fixture.broker.image().topic("late").is_some());
        drop(stalled);
        assert_eq!(consume(&fixture, 0), with_offsets(b"aab"));
        fixture.fire_timer(Task::Compact);
        fixture.run_jobs();
        assert_eq!(consume(&fixture, 0), [(1, b'a'), (2, b'b')]);
    });
}

#[test]
fn cleaning_and_scrubbing_resume_after_partition_is_unlocked() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&COMPACTED_SETTINGS, b"aab");
        let partition = hosted_partition(&fixture, "topic");
        fixture.fire_timer(Task::Scrub);
        fixture.fire_timer(Task::Compact);
        while !fixture.pending().jobs.is_empty() {
            let stalled = partition.lock();
            fixture.run_jobs();
            drop(stalled);
            fixture.fire_timer(Task::CompactStep);
            let (id, step) = fixture.pending().jobs.pop_front().expect("a repeated step");
            fixture.deliver_event(environment::Event::JobCompleted(id, step.run()));
        }
        assert_eq!(consume(&fixture, 0), [(1, b'a'), (2, b'b')]);
        fixture.fire_timer(Task::Scrub);
        assert_eq!(fixture.pending().jobs.len(), 1, "the postponed slice");
    });
}

#[test]
fn maintenance_does_not_run_on_the_timer_thread() {
    run_single_threaded(|| {
        let (fixture, mut out) = (Fixture::new(), Vec::new());
        let (instant, wall) = (Instant(0), Timestamp(0));
        let mut cx = Context::new(Now { instant, wall }, &mut out);
        let event = TimerEvent::Task(Task::Retention);
        crate::timers::fire_deadline(&fixture.broker, &mut cx, event);
        assert!(matches!(out[..], [Output::Defer(_)]), "{out:?}");
    });
}

/// Deleting a large topic is slow on all of its brokers at the same time. If the deletion held the
/// directory lock, they would all report a hung disk.
#[test]
fn deleted_logs_are_removed_without_locking_directories() {
    run_single_threaded(|| {
        let fixture = Fixture::new();
        let (instant, wall) = (Instant(0), Timestamp(0));
        let replicas = &fixture.broker.replicas;
        let _watched = replicas.directories.lock();
        replicas.remove_due_files(&mut Context::new(Now { instant, wall }, &mut Vec::new()));
        assert!(!replicas.check_for_hangs());
    });
}

#[test]
fn metrics_do_not_wait_for_a_hung_disk() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&[], b"a");
        let partition = hosted_partition(&fixture, "topic");
        let _hung = (partition.lock(), fixture.broker.replicas.directories.lock());
        fixture.broker.expose(&mut metrics::Exposition::default());
    });
}

#[test]
fn hung_partition_is_described_with_its_last_known_size() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&[], b"ab");
        fixture.fire_timer(Task::Checkpoint);
        let partition = hosted_partition(&fixture, "topic");
        let hung = partition.lock();
        let described = sizes_by_directory(&fixture.broker.replicas, None);
        let size = described[&0]["topic"][0].partition_size;
        assert_eq!(u64::try_from(size), Ok(hung.log.size_bytes()));
    });
}

fn take_heartbeat(fixture: &Fixture) -> Option<Call> {
    let mut calls = std::iter::from_fn(|| fixture.take_call(Lane::Control));
    calls.find(|call| call.request.api_key() == ApiKey::BrokerHeartbeat.code())
}

/// Returns whether the heartbeat sent after `checks` disk checks requests fencing.
fn wants_fence_after(fixture: &Fixture, checks: u32) -> bool {
    let previous = take_heartbeat(fixture).expect("a heartbeat");
    for _ in 0..checks {
        fixture.fire_timer(Task::Lag);
    }
    let unfenced = BrokerHeartbeatResponse {
        is_fenced: false,
        ..Default::default()
    };
    fixture.respond(&previous, ApiKey::BrokerHeartbeat, &unfenced);
    fixture.tick(Duration::from_millis(600));
    let next = take_heartbeat(fixture).expect("another heartbeat");
    let frame = next.request.encode(1, 0).expect("an encodable request");
    let bytes = frame.into_bytes().expect("a frame in memory");
    let (header, reader) = decode_request_header(bytes).expect("a header");
    let request: BrokerHeartbeatRequest = decode_request(&header, reader).expect("a heartbeat");
    fixture.pending().calls.push(next);
    request.want_fence
}

#[test]
fn heartbeats_request_fencing_while_disk_operation_hangs() {
    run_single_threaded(|| {
        let fixture = Fixture::new();
        let call = fixture.take_call(Lane::Control).expect("a registration");
        let registered = BrokerRegistrationResponse {
            broker_epoch: 101,
            ..Default::default()
        };
        fixture.respond(&call, ApiKey::BrokerRegistration, &registered);
        let partition = hosted_partition(&fixture, "topic");
        let hung = partition.lock();
        assert!(!wants_fence_after(&fixture, 3));
        assert!(wants_fence_after(&fixture, 1));
        drop(hung);
        assert!(!wants_fence_after(&fixture, 1));
    });
}
