//! Tests that background work has one owner at a time and that no other thread blocks on it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use environment::{Event, Lane};
use protocol::messages::broker_heartbeat::BrokerHeartbeatResponse;
use protocol::messages::broker_registration::BrokerRegistrationResponse;
use protocol::{ApiKey, ErrorCode};
use replicas::runtime::deadlines::Task;
use types::Uuid;

use super::partition::{
    COMPACTED, add_topic, consume, numbered, produce, segment_files, send, spawn, with_records,
};
use super::requests::Ask;
use super::stage::Stage;
use super::{ended, in_many_orders, in_one_order};

/// Runs all steps of the pending cleaning, and none of any later cleaning.
fn finish_cleaning(stage: &Stage) {
    let (_, cleaning) = stage.pending().jobs.front().cloned().expect("a cleaning");
    let next_step = || {
        let jobs = &mut stage.pending().jobs;
        let index = jobs
            .iter()
            .position(|(_, job)| Arc::ptr_eq(job, &cleaning))?;
        jobs.remove(index)
    };
    while let Some((id, step)) = next_step() {
        stage.deliver(Event::Ran(id, step.run()));
    }
}

#[test]
fn compaction_timer_and_completion_respect_the_cleaner_thread_limit() {
    in_many_orders(
        "a cleaning completes while the compaction timer fires",
        || {
            let stage = with_records(&COMPACTED, b"aab");
            stage.fire(Task::Compact);
            add_topic(&stage, "other", Uuid::from_u128(0x8000), &COMPACTED, b"aab");
            produce(&stage, b"bcc");
            stage.run_flushes();
            ended(vec![
                spawn(&stage, finish_cleaning),
                spawn(&stage, |stage| {
                    for _ in 0..6 {
                        stage.fire(Task::Compact);
                    }
                }),
            ]);
            assert_eq!(stage.pending().jobs.len(), 1, "cleanings in flight");
            stage.run_jobs();
            assert_eq!(
                consume(&stage, 0),
                [(1, b'a'), (3, b'b'), (4, b'c'), (5, b'c')]
            );
        },
    );
}

fn has_checkpoint(stage: &Stage) -> bool {
    let path = Path::new("/data/replication-offset-checkpoint");
    let lists_topic = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains("topic 0");
    stage.disk.look_at(path, lists_topic) == Some(true)
}

#[test]
fn timers_completions_and_metadata_queue_behind_background_task() {
    in_one_order(|| {
        let stage = with_records(&COMPACTED, b"aab");
        stage.fire(Task::Compact);
        stage.while_background_is_busy(|stage| {
            stage.fire(Task::Checkpoint);
            stage.run_jobs();
            stage.make("late");
            assert!(!has_checkpoint(stage));
            assert_eq!(consume(stage, 0), numbered(b"aab"));
            assert!(stage.broker.image().topic("late").is_none());
        });
        stage.run_jobs();
        assert!(has_checkpoint(&stage));
        assert_eq!(consume(&stage, 0), [(1, b'a'), (2, b'b')]);
        assert!(stage.broker.image().topic("late").is_some());
    });
}

#[test]
fn shutdown_closes_logs_after_the_running_task() {
    in_one_order(|| {
        let stage = with_records(&[], b"ab");
        stage.while_background_is_busy(|stage| {
            stage.deliver(Event::Stop);
            assert!(!stage.pending().has_stopped);
        });
        assert!(stage.pending().has_stopped);
        assert_eq!(segment_files(&stage).len(), 2);
    });
}

#[test]
fn flushes_and_fetch_timeouts_do_not_wait_for_background_task() {
    in_one_order(|| {
        let stage = with_records(&[("flush.messages", "1")], b"");
        stage.while_background_is_busy(|stage| {
            let producer = send(stage, &Ask::produce());
            assert!(!stage.pending().flushes.is_empty());
            stage.run_flushes();
            assert_eq!(stage.only(producer, 0).error(), ErrorCode::None);
            let consumer = send(stage, &Ask::read(1));
            stage.tick(Duration::from_secs(2));
            assert_eq!(stage.only(consumer, 0).error(), ErrorCode::None);
        });
    });
}

#[test]
fn heartbeats_do_not_wait_for_background_task() {
    in_one_order(|| {
        Stage::new().while_background_is_busy(|stage| {
            let call = stage.take_call(Lane::Control).expect("a registration");
            let registered = BrokerRegistrationResponse {
                broker_epoch: 101,
                ..Default::default()
            };
            stage.respond(&call, ApiKey::BrokerRegistration, &registered);
            for _ in 0..2 {
                let is_heartbeat = |api| api == ApiKey::BrokerHeartbeat.code();
                let mut calls = std::iter::from_fn(|| stage.take_call(Lane::Control));
                let call = calls.find(|call| is_heartbeat(call.question.api()));
                let response = BrokerHeartbeatResponse::default();
                stage.respond(
                    &call.expect("a heartbeat"),
                    ApiKey::BrokerHeartbeat,
                    &response,
                );
                stage.tick(Duration::from_secs(5));
            }
        });
    });
}
