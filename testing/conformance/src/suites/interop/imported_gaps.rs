//! Highwater takes over replicas whose logs have got gaps under Kafka.

use std::io::ErrorKind;

use super::{Fixture, Step, TIMEOUT, TOPIC, run_steps, start_and_await_unfencing};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{NewTopic, until};
use crate::report::Outcome;

const SETTINGS: &str = "log.cleaner.backoff.ms=100\nlog.segment.delete.delay.ms=0";

/// Runs each case on a Kafka cluster of its own, in which broker 0 switches to Highwater.
pub fn import_gaps(
    ours: &BrokerKind,
    kafka: &BrokerKind,
    clients: &Clients,
) -> Result<Vec<Outcome>, Failure> {
    let cases: [[Step; 2]; 2] = [
        [
            ("all replicas lose a commit marker", lose_marker),
            ("a new Java replica serves the transaction", copy_to_kafka),
        ],
        [
            ("Kafka copies a compacted log and crashes", copy_and_crash),
            ("the copy serves the last value of each key", lead_with_copy),
        ],
    ];
    let mut outcomes = Vec::new();
    for steps in cases {
        let fixture = Fixture::before_switch((ours, kafka), clients, 3, SETTINGS)?;
        outcomes.extend(run_steps("imported gaps", &steps, fixture));
    }
    Ok(outcomes)
}

/// Creates a topic that has a segment for each batch.
fn create_topic(fixture: &Fixture<'_>, replicas: &[i32], policy: &str) -> Result<(), Failure> {
    let topic = NewTopic::with_assignment(TOPIC, &[replicas])
        .with_config("internal.segment.bytes", "120")
        .with_config("min.insync.replicas", "1")
        .with_config("min.cleanable.dirty.ratio", "0")
        .with_config("cleanup.policy", policy);
    fixture.cluster.admin().create_topic(&topic)
}

fn lose_marker(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    create_topic(fixture, &[0, 1], "delete")?;
    fixture.produce_lines("0\n".to_owned(), &["-X", "transactional.id=writer"])?;
    fixture.acked_count = 1;
    fixture.verify_records()?;
    for _ in 0..2 {
        fixture.produce_records(1)?;
    }
    for id in [0, 1] {
        let node = fixture.cluster.node(id)?;
        node.stop()?;
        let segments = node.segments(TOPIC, 0)?;
        let [_, marker, _, _] = &segments[..] else {
            return Err(format!("expected a segment for each batch: {segments:?}"));
        };
        for suffix in ["log", "index", "timeindex", "snapshot"] {
            match std::fs::remove_file(marker.with_extension(suffix)) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error.to_string()),
                _ => {}
            }
        }
    }
    for id in [1, 0] {
        start_and_await_unfencing(fixture, id)?;
    }
    fixture.wait_for_isr(&[0, 1])
}

fn copy_to_kafka(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    for replicas in [[0, 1], [2, 0]] {
        fixture.move_leadership(&replicas)?;
        fixture.verify_records()?;
    }
    Ok(())
}

fn copy_and_crash(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    create_topic(fixture, &[1, 2], "compact")?;
    for line in ["a:0", "b:x", "c:1", "b:y", "b:2", "d:3"] {
        fixture.produce_lines(format!("{line}\n"), &["-K:"])?;
    }
    fixture.acked_count = 4;
    until(TIMEOUT, "both replicas are compacted", || {
        let first = fixture.cluster.node(1)?.log_bytes(TOPIC, 0)?;
        let second = fixture.cluster.node(2)?.log_bytes(TOPIC, 0)?;
        let count = records::Batch::split_stored(first.clone().into()).count();
        Ok((first == second && count == fixture.acked_count).then_some(()))
    })?;
    (fixture.cluster.admin()).set_topic_config(TOPIC, "cleanup.policy", "delete")?;
    fixture.move_leadership(&[1, 2, 0])?;
    fixture.cluster.node(0)?.kill();
    fixture.wait_for_isr(&[1, 2])
}

fn lead_with_copy(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    start_and_await_unfencing(fixture, 0)?;
    fixture.wait_for_isr(&[0, 1, 2])?;
    fixture.move_leadership(&[0, 1, 2])?;
    fixture.produce_records(1)?;
    fixture.verify_records()
}
