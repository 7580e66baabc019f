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

use super::fixture::Fixture;
use super::partition::{
    COMPACTED_SETTINGS, add_topic, consume, fixture_with_records, produce, segment_files, send,
    spawn, with_offsets,
};
use super::requests::TestRequest;
use super::{explore_interleavings, join_all, run_single_threaded};

/// Runs the current log cleaning to completion without running any later one.
fn finish_cleaning(fixture: &Fixture) {
    let (_, cleaning) = fixture.pending().jobs.front().cloned().expect("a cleaning");
    let next_step = || {
        let jobs = &mut fixture.pending().jobs;
        let index = jobs
            .iter()
            .position(|(_, job)| Arc::ptr_eq(job, &cleaning))?;
        jobs.remove(index)
    };
    while let Some((id, step)) = next_step() {
        fixture.deliver_event(Event::JobCompleted(id, step.run()));
    }
}

#[test]
fn concurrent_compaction_triggers_respect_cleaner_thread_limit() {
    explore_interleavings(
        "a cleaning completes while the compaction timer fires",
        || {
            let fixture = fixture_with_records(&COMPACTED_SETTINGS, b"aab");
            fixture.fire_timer(Task::Compact);
            add_topic(
                &fixture,
                "other",
                Uuid::from_u128(0x8000),
                &COMPACTED_SETTINGS,
                b"aab",
            );
            produce(&fixture, b"bcc");
            fixture.run_flushes();
            join_all(vec![
                spawn(&fixture, finish_cleaning),
                spawn(&fixture, |fixture| {
                    for _ in 0..6 {
                        fixture.fire_timer(Task::Compact);
                    }
                }),
            ]);
            assert_eq!(fixture.pending().jobs.len(), 1, "cleanings in flight");
            fixture.run_jobs();
            assert_eq!(
                consume(&fixture, 0),
                [(1, b'a'), (3, b'b'), (4, b'c'), (5, b'c')]
            );
        },
    );
}

fn has_checkpoint(fixture: &Fixture) -> bool {
    let path = Path::new("/data/replication-offset-checkpoint");
    let lists_topic = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains("topic 0");
    fixture.disk.inspect(path, lists_topic) == Some(true)
}

#[test]
fn background_work_is_queued_while_another_task_runs() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&COMPACTED_SETTINGS, b"aab");
        fixture.fire_timer(Task::Compact);
        fixture.while_background_is_busy(|fixture| {
            fixture.fire_timer(Task::Checkpoint);
            fixture.run_jobs();
            fixture.create_topic("late");
            assert!(!has_checkpoint(fixture));
            assert_eq!(consume(fixture, 0), with_offsets(b"aab"));
            assert!(fixture.broker.image().topic("late").is_none());
        });
        fixture.run_jobs();
        assert!(has_checkpoint(&fixture));
        assert_eq!(consume(&fixture, 0), [(1, b'a'), (2, b'b')]);
        assert!(fixture.broker.image().topic("late").is_some());
    });
}

#[test]
fn shutdown_closes_logs_after_the_running_task() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&[], b"ab");
        fixture.while_background_is_busy(|fixture| {
            fixture.deliver_event(Event::Stop);
            assert!(!fixture.pending().has_stopped);
        });
        assert!(fixture.pending().has_stopped);
        assert_eq!(segment_files(&fixture).len(), 2);
    });
}

#[test]
fn flushes_and_fetch_timeouts_do_not_wait_for_background_task() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&[("flush.messages", "1")], b"");
        fixture.while_background_is_busy(|fixture| {
            let producer = send(fixture, &TestRequest::produce());
            assert!(!fixture.pending().flushes.is_empty());
            fixture.run_flushes();
            assert_eq!(fixture.only_response(producer, 0).error(), ErrorCode::None);
            let consumer = send(fixture, &TestRequest::consumer_fetch(1));
            fixture.tick(Duration::from_secs(2));
            assert_eq!(fixture.only_response(consumer, 0).error(), ErrorCode::None);
        });
    });
}

#[test]
fn heartbeats_do_not_wait_for_background_task() {
    run_single_threaded(|| {
        Fixture::new().while_background_is_busy(|fixture| {
            let call = fixture.take_call(Lane::Control).expect("a registration");
            let registered = BrokerRegistrationResponse {
                broker_epoch: 101,
                ..Default::default()
            };
            fixture.respond(&call, ApiKey::BrokerRegistration, &registered);
            for _ in 0..2 {
                let is_heartbeat = |api| api == ApiKey::BrokerHeartbeat.code();
                let mut calls = std::iter::from_fn(|| fixture.take_call(Lane::Control));
                let call = calls.find(|call| is_heartbeat(call.request.api_key()));
                let response = BrokerHeartbeatResponse::default();
                fixture.respond(
                    &call.expect("a heartbeat"),
                    ApiKey::BrokerHeartbeat,
                    &response,
                );
                fixture.tick(Duration::from_secs(5));
            }
        });
    });
}
