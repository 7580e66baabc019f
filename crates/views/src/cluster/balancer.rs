//! The balancer's status and settings.

use std::borrow::Cow;

pub use balancer_core::{Activity, DrainStatus, Obstacle, Status};
use client::{Cluster, Resource};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use settings::BalancerConfig;

use crate::failure::REJECTED;
use crate::{Failure, humanize};

/// The balancer's state as of its latest plan, in the controller's own encoding.
#[derive(Clone, Debug, Serialize)]
pub struct BalancerStatus(pub Status);

/// Infers the schema from a sample, so that the planner does not depend on `schemars`.
impl JsonSchema for BalancerStatus {
    fn schema_name() -> Cow<'static, str> {
        "BalancerStatus".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let mut schema = schemars::schema_for_value!(Status {
            drains: vec![DrainStatus::default()],
            obstacles: vec![Obstacle::default()],
            unmet_request: vec![Obstacle::default()],
            ..Status::default()
        });
        for key in ["$schema", "title", "examples"] {
            schema.remove(key);
        }
        schema
    }
}

/// Reads the status. Call it before changing a setting, which a cluster without a balancer would
/// accept and ignore.
pub fn read_status(cluster: &mut Cluster) -> Result<Status, Failure> {
    let status = cluster.balancer_status(cluster.timeout())?;
    status.ok_or_else(no_balancer_error)
}

pub fn no_balancer_error() -> Failure {
    Failure::new(
        REJECTED,
        "this cluster has no balancer: a node runs Apache Kafka or an earlier Highwater release",
        "Upgrade all nodes, or save the output of `--dry-run -o json` and apply it with \
         `highwater topic reassign --plan FILE`.",
    )
}

/// Returns the brokers that are marked as draining. Needs no active controller.
pub fn draining_brokers(cluster: &mut Cluster) -> Result<Vec<i32>, Failure> {
    let config = override_config(&BalancerConfig::default(), &Resource::AllBrokers, cluster)?;
    Ok(config.drain_brokers.iter().map(|id| id.0).collect())
}

/// Returns `config` with the balancer settings of `resource` applied to it.
pub fn override_config(
    config: &BalancerConfig,
    resource: &Resource,
    cluster: &mut Cluster,
) -> Result<BalancerConfig, Failure> {
    let entries = cluster.describe_configs(resource)?;
    let lookup = |key: &str| entries.iter().find(|it| it.name == key)?.value.as_deref();
    Ok(config.with_overrides(lookup))
}

pub fn describe_activity(status: &Status) -> String {
    match status.activity {
        Activity::Starting => "the controller is making a plan".to_owned(),
        Activity::Off => "nothing is planned or moved".to_owned(),
        Activity::Idle => "idle".to_owned(),
        Activity::Moving | Activity::Unknown => describe_progress(status),
        Activity::Waiting => "waiting".to_owned(),
        Activity::Blocked => "blocked".to_owned(),
    }
}

pub fn describe_drain(drain: &DrainStatus) -> String {
    match drain.replicas {
        0 => describe_empty_broker(drain),
        replicas => format!(
            "broker {} is draining: {} left, {}",
            drain.broker,
            count(replicas, "replica"),
            humanize::bytes(drain.bytes)
        ),
    }
}

pub fn describe_progress(status: &Status) -> String {
    format!(
        "{} in progress, {} planned, {} left to copy",
        count(status.ongoing_moves, "move"),
        status.remaining_moves,
        humanize::bytes(status.ongoing_bytes.saturating_add(status.remaining_bytes))
    )
}

pub fn describe_empty_broker(drain: &DrainStatus) -> String {
    let broker = drain.broker;
    let cancel = format!("`highwater cluster drain {broker} --cancel`");
    if drain.is_unregistered {
        return format!(
            "broker {broker} is empty and unregistered\n  Run {cancel}, or a new broker with this \
             ID will get no replicas."
        );
    }
    let removal = match drain.is_voter {
        true => "It is also a controller voter: stopping it for good reduces the quorum's fault \
                 tolerance."
            .to_owned(),
        false => format!("To remove it, stop it and run `highwater cluster unregister {broker}`."),
    };
    format!("broker {broker} is empty\n  {removal}\n  To use it again, run {cancel}.")
}

/// Like [`humanize::count`], for the counters of a status.
pub fn count(number: u64, noun: &str) -> String {
    humanize::count(usize::try_from(number).unwrap_or(usize::MAX), noun)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unregistering_is_suggested_only_for_registered_broker_that_is_not_a_voter() {
        for (is_voter, is_unregistered) in [(false, false), (true, false), (false, true)] {
            let text = describe_empty_broker(&DrainStatus {
                is_voter,
                is_unregistered,
                ..DrainStatus::default()
            });
            let is_suggested = text.contains("cluster unregister");
            assert_eq!(is_suggested, !is_voter && !is_unregistered, "{text}");
        }
    }
}
