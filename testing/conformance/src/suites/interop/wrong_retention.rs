//! A broker switches to Highwater with a file that has a lower retention than Kafka's brokers.

use super::{Fixture, Step, TIMEOUT, TOPIC, run_steps, start_and_await_unfencing};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{NewTopic, until};
use crate::report::Outcome;

const SETTINGS: &str = "log.retention.hours=1000\nlog.initial.task.delay.ms=100\n\
    log.retention.check.interval.ms=100";
const STEPS: [Step; 2] = [
    (
        "health names the retention of the Java brokers",
        switch_broker,
    ),
    ("the broker leads with all records", lead),
];

/// Runs on a Kafka cluster of its own, in which broker 0 switches to Highwater.
pub fn keep_retention_of_kafka(
    ours: &BrokerKind,
    kafka: &BrokerKind,
    clients: &Clients,
) -> Result<Vec<Outcome>, Failure> {
    let fixture = Fixture::before_switch((ours, kafka), clients, 2, SETTINGS)?;
    Ok(run_steps("wrong retention", &STEPS, fixture))
}

fn switch_broker(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let topic = NewTopic::with_assignment(TOPIC, &[&[0, 1]]);
    fixture.cluster.admin().create_topic(&topic)?;
    fixture.produce_records(10)?;
    let node = fixture.cluster.node(0)?;
    node.stop()?;
    node.append_setting("log.retention.ms=1")?;
    start_and_await_unfencing(fixture, 0)?;
    until(TIMEOUT, "health warns of the retention", || {
        let health = fixture.cluster.run_command(&["cluster", "health"])?.text();
        match health.contains("treated as 3600000000 on broker 0") {
            true => Ok(Some(())),
            false => Err(health),
        }
    })
}

fn lead(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.wait_for_isr(&[0, 1])?;
    fixture.move_leadership(&[0, 1])?;
    fixture.produce_records(10)?;
    fixture.verify_records()
}
