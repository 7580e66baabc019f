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
use replicas::runtime::deadlines::{Due, Task};
use types::{Instant, Now, PartitionIndex, Timestamp, Uuid};

use super::in_one_order;
use super::maintenance::checkpointed;
use super::partition::{COMPACTED, add_topic, consume, fetch, numbered, produce, with_records};
use super::stage::{Stage, topic};

const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
const SCANS: [Task; 7] = [
    Task::Flush,
    Task::Lag,
    Task::Retention,
    Task::Compact,
    Task::Scrub,
    Task::Checkpoint,
    Task::Transactions,
];

fn hosted(stage: &Stage, name: &str) -> Arc<HostedPartition> {
    let id = stage.broker.image().topic(name).expect("a topic").id;
    let partitions = &stage.broker.replicas.partitions;
    partitions.get(id, PartitionIndex(0)).expect("a replica")
}

#[test]
fn periodic_tasks_do_not_flush_on_the_calling_thread() {
    in_one_order(|| {
        let settings = [
            ("cleanup.policy", "compact,delete"),
            ("retention.bytes", "140"),
            ("retention.ms", "-1"),
        ];
        let stage = with_records(&settings, b"abcd");
        add_topic(&stage, "other", Uuid::from_u128(0x8000), &COMPACTED, b"aab");
        // The fixture panics if the broker takes its log directory offline.
        stage.disk.inject(DiskFault {
            operation: DiskOperation::Flush,
            path_contains: String::new(),
            error: ErrorKind::Other,
            times: u32::MAX,
        });
        for task in SCANS {
            stage.fire(task);
        }
        assert_eq!(fetch(&stage, 3).offset(), 2, "the log start offset");
        stage.disk.forgive();
        stage.run_jobs();
        assert_eq!(checkpointed(&stage, HIGH_WATERMARKS), Some(4));
    });
}

#[test]
fn log_directory_has_at_most_one_checkpoint_in_flight() {
    in_one_order(|| {
        let stage = with_records(&[], b"ab");
        stage.fire(Task::Checkpoint);
        produce(&stage, b"c");
        stage.fire(Task::Checkpoint);
        assert_eq!(stage.pending().jobs.len(), 1);
        stage.run_jobs();
        assert_eq!(checkpointed(&stage, HIGH_WATERMARKS), Some(3));
        stage.fire(Task::Checkpoint);
        assert_eq!(stage.pending().jobs.len(), 1);
    });
}

#[test]
fn periodic_scans_skip_stalled_partition_and_serve_others() {
    in_one_order(|| {
        let stage = with_records(&COMPACTED, b"aab");
        let limits = [("retention.bytes", "140"), ("retention.ms", "-1")];
        add_topic(&stage, "other", Uuid::from_u128(0x8000), &limits, b"abcd");
        stage.fire(Task::Checkpoint);
        stage.run_jobs();
        let partition = hosted(&stage, "topic");
        // A task that waits for this lock deadlocks, which the scheduler reports.
        let stalled = partition.lock();
        for task in SCANS {
            stage.fire(task);
            stage.run_jobs();
        }
        assert_eq!(hosted(&stage, "other").lock().log.log_start_offset().0, 2);
        assert_eq!(checkpointed(&stage, HIGH_WATERMARKS), Some(3));
        stage.commit(&topic("late", Uuid::from_u128(0x9000)));
        assert!(stage.broker.image().topic("late").is_some());
        drop(stalled);
        assert_eq!(consume(&stage, 0), numbered(b"aab"));
        stage.fire(Task::Compact);
        stage.run_jobs();
        assert_eq!(consume(&stage, 0), [(1, b'a'), (2, b'b')]);
    });
}

#[test]
fn cleaning_and_scrubbing_resume_after_a_stall_at_any_step() {
    in_one_order(|| {
        let stage = with_records(&COMPACTED, b"aab");
        let partition = hosted(&stage, "topic");
        stage.fire(Task::Scrub);
        stage.fire(Task::Compact);
        while !stage.pending().jobs.is_empty() {
            let stalled = partition.lock();
            stage.run_jobs();
            drop(stalled);
            stage.fire(Task::CompactStep);
            let (id, step) = stage.pending().jobs.pop_front().expect("a repeated step");
            stage.deliver(environment::Event::Ran(id, step.run()));
        }
        assert_eq!(consume(&stage, 0), [(1, b'a'), (2, b'b')]);
        stage.fire(Task::Scrub);
        assert_eq!(stage.pending().jobs.len(), 1, "the postponed slice");
    });
}

#[test]
fn maintenance_does_not_run_on_the_timer_thread() {
    in_one_order(|| {
        let (stage, mut out) = (Stage::new(), Vec::new());
        let (instant, wall) = (Instant(0), Timestamp(0));
        let mut cx = Context::new(Now { instant, wall }, &mut out);
        crate::broker::fire(&stage.broker, &mut cx, Due::DeletedLogs);
        assert!(matches!(out[..], [Output::Defer(_)]), "{out:?}");
    });
}

/// Removing a large topic is slow on all of its brokers at once, and must not be mistaken for a
/// hung disk.
#[test]
fn deleted_logs_are_removed_without_locking_directories() {
    in_one_order(|| {
        let stage = Stage::new();
        let (instant, wall) = (Instant(0), Timestamp(0));
        let replicas = &stage.broker.replicas;
        let _watched = replicas.directories.lock();
        replicas.remove_deleted_logs(Now { instant, wall });
        assert!(!replicas.check_for_hangs());
    });
}

#[test]
fn metrics_do_not_wait_for_a_hung_disk() {
    in_one_order(|| {
        let stage = with_records(&[], b"a");
        let partition = hosted(&stage, "topic");
        let _hung = (partition.lock(), stage.broker.replicas.directories.lock());
        stage.broker.expose(&mut metrics::Exposition::default());
    });
}

fn take_heartbeat(stage: &Stage) -> Option<Call> {
    let mut calls = std::iter::from_fn(|| stage.take_call(Lane::Control));
    calls.find(|call| call.question.api() == ApiKey::BrokerHeartbeat.code())
}

/// Returns whether the heartbeat sent after `checks` disk checks requests fencing.
fn wants_fence_after(stage: &Stage, checks: u32) -> bool {
    let previous = take_heartbeat(stage).expect("a heartbeat");
    for _ in 0..checks {
        stage.fire(Task::Lag);
    }
    let unfenced = BrokerHeartbeatResponse {
        is_fenced: false,
        ..Default::default()
    };
    stage.respond(&previous, ApiKey::BrokerHeartbeat, &unfenced);
    stage.tick(Duration::from_millis(600));
    let next = take_heartbeat(stage).expect("another heartbeat");
    let frame = next.question.encode(1, 0).expect("an encodable request");
    let bytes = frame.into_bytes().expect("a frame in memory");
    let (header, reader) = decode_request_header(bytes).expect("a header");
    let request: BrokerHeartbeatRequest = decode_request(&header, reader).expect("a heartbeat");
    stage.pending().calls.push(next);
    request.want_fence
}

#[test]
fn heartbeats_request_fencing_while_disk_operation_hangs() {
    in_one_order(|| {
        let stage = Stage::new();
        let call = stage.take_call(Lane::Control).expect("a registration");
        let registered = BrokerRegistrationResponse {
            broker_epoch: 101,
            ..Default::default()
        };
        stage.respond(&call, ApiKey::BrokerRegistration, &registered);
        let partition = hosted(&stage, "topic");
        let hung = partition.lock();
        assert!(!wants_fence_after(&stage, 3));
        assert!(wants_fence_after(&stage, 1));
        drop(hung);
        assert!(!wants_fence_after(&stage, 1));
    });
}
