//! The last complete replica loses its log under Kafka's controller, which compares no logs.

use super::{
    Fixture, HIGHWATER_BROKER, TIMEOUT, TOPIC, logs_are_identical, start_and_await_unfencing,
};
use crate::Failure;
use crate::harness::cluster::until;

/// Stops all brokers, and starts the last leader without its log.
fn lose_last_log(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture
        .cluster
        .admin()
        .set_topic_config(TOPIC, "min.insync.replicas", "1")?;
    for id in [0, 1, HIGHWATER_BROKER] {
        fixture.cluster.node(id)?.stop()?;
    }
    let node = fixture.cluster.node(HIGHWATER_BROKER)?;
    std::fs::remove_dir_all(node.partition_dir(TOPIC, 0)).map_err(|error| error.to_string())?;
    node.start()?;
    until(TIMEOUT, "`explain` reports the loss", || {
        let output = fixture
            .cluster
            .run_command(&["explain", &format!("{TOPIC}-0")])?;
        Ok(output.text().contains("has lost records").then_some(()))
    })
}

pub(super) fn waits_for_intact_replica(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    lose_last_log(fixture)?;
    for id in [0, 1] {
        start_and_await_unfencing(fixture, id)?;
    }
    let elect = |limit| {
        fixture.cluster.run_command(&[
            "cluster",
            "elect-leaders",
            "--all",
            "--type",
            "unclean",
            limit,
        ])
    };
    let rejected = elect("--loss-max=0")?;
    if !String::from_utf8_lossy(&rejected.stderr).contains("a complete log is unavailable") {
        return Err("--loss-max has not rejected an unknown loss".into());
    }
    elect("--accept-loss")?.require_success()?;
    fixture.wait_for_isr(&[0, 1, HIGHWATER_BROKER])?;
    fixture.verify_records()?;
    logs_are_identical(fixture)
}

pub(super) fn leads_as_last_resort(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    lose_last_log(fixture)?;
    fixture
        .cluster
        .admin()
        .set_topic_config(TOPIC, "unclean.leader.election.enable", "true")?;
    fixture.wait_for_leader(HIGHWATER_BROKER)
}
