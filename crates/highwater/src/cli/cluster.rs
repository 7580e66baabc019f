//! `highwater cluster`: description, health check, features, leader elections and broker removal.

mod balancer;
pub(super) mod can_stop;
mod controller;
mod describe;
mod elect;
mod events;
mod features;
pub(super) mod health;
pub(super) mod history;
mod kept_records;
mod log_level;
pub(super) mod move_replicas;
pub(super) mod recover_quorum;
mod throttle;
mod wait;
mod zookeeper;

use client::{Cluster, RegisteredBroker, TopicState};
use serde_json::json;

use super::arguments::{ClusterCommand, Confirmation};
use super::confirm::{self, Prompt};
use super::output::Output;
use super::{Failure, failure, humanize};

pub(crate) fn run(
    command: &ClusterCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        ClusterCommand::Describe => describe::run(cluster, output),
        ClusterCommand::Health(_) | ClusterCommand::CanStop(_) => {
            unreachable!("`dispatch` runs the commands that wait for a connection")
        }
        ClusterCommand::Events(command) => events::run(command, cluster, output),
        ClusterCommand::Features(command) => features::run(command, cluster, output),
        ClusterCommand::MoveReplicas(command) => move_replicas::run(command, cluster, output),
        ClusterCommand::ElectLeaders(command) => elect::run(command, cluster, output),
        ClusterCommand::Balance(command) => balancer::balance(command, cluster, output),
        ClusterCommand::Drain(command) => balancer::drain(command, cluster, output),
        ClusterCommand::Unregister {
            broker,
            confirmation,
        } => unregister(*broker, *confirmation, cluster, output),
        ClusterCommand::Throttle(command) => throttle::run(command, cluster, output),
        ClusterCommand::LogLevel(command) => log_level::run(command, cluster, output),
        ClusterCommand::Sizes(command) => super::sizes::cluster_sizes(command, cluster, output),
        ClusterCommand::Controller(command) => controller::run(command, cluster, output),
        ClusterCommand::AcceptHistory { accept_loss } => {
            history::accept(*accept_loss, cluster, output)
        }
        ClusterCommand::AcceptLogs { accept_loss } => {
            history::accept_logs(*accept_loss, cluster, output)
        }
        ClusterCommand::TakeStore {
            accept_loss,
            confirmation,
        } => history::take_store(*accept_loss, *confirmation, cluster, output),
        ClusterCommand::DeclareRestore(_)
        | ClusterCommand::ImportZookeeper(_)
        | ClusterCommand::ExportZookeeper(_)
        | ClusterCommand::MigrateToQuorum(_)
        | ClusterCommand::RecoverQuorum(_) => {
            unreachable!("`dispatch` runs these commands without connecting to a broker")
        }
    }
}

/// Unregisters a broker that is stopped and has no replicas.
fn unregister(
    broker: i32,
    confirmation: Confirmation,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let topics = cluster.describe_topics(None)?;
    let brokers = cluster.registered_brokers()?;
    if let Some(failure) = unregister_error(broker, &topics, &brokers) {
        return Err(failure);
    }
    let member = brokers.iter().find(|member| member.broker.id == broker);
    let state = match member.map(|member| &member.broker) {
        Some(it) => format!("stopped, without replicas, last at {}:{}", it.host, it.port),
        None => "not listed as registered".to_owned(),
    };
    if confirmation.dry_run {
        let text = format!("would unregister broker {broker}: {state}");
        return output.print_result(&text, &json!({"unregistered": broker, "dry_run": true}));
    }
    let prompt = Prompt::new(format!("Unregister broker {broker}?"));
    let prompt = prompt.detail(format!("broker {broker}: {state}"));
    confirm::ask(cluster, confirmation.yes, |_| Ok(Some(prompt)))?;
    cluster.unregister(broker)?;
    output.print_result(
        &format!("unregistered broker {broker}"),
        &json!({"unregistered": broker}),
    )
}

/// Returns an error if the broker still has replicas or is running.
fn unregister_error(
    broker: i32,
    topics: &[TopicState],
    brokers: &[RegisteredBroker],
) -> Option<Failure> {
    let rejected = |reason, remedy| Failure::new(failure::REJECTED, reason, remedy);
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let replica_count = partitions.filter(|partition| partition.replicas.contains(&broker));
    let replica_count = replica_count.count();
    let is_running = |member: &RegisteredBroker| member.broker.id == broker && !member.fenced;
    if replica_count > 0 {
        let replica_count = humanize::count(replica_count, "partition");
        let reason = format!("broker {broker} has replicas of {replica_count}");
        let remedy =
            format!("Move them to other brokers first: `highwater cluster drain {broker} --wait`.");
        return Some(Failure::new(failure::REJECTED, reason, remedy));
    }
    let is_running = brokers.iter().any(is_running);
    is_running.then(|| rejected(format!("broker {broker} is running"), "Stop it first."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::fixtures::{registered_broker, topics};

    #[test]
    fn only_stopped_broker_without_replicas_can_be_unregistered() {
        let brokers = [
            registered_broker(3, true),
            registered_broker(4, false),
            registered_broker(5, true),
        ];
        let reason = |broker| {
            unregister_error(broker, &topics(), &brokers).map(|failure| failure.to_string())
        };
        assert_eq!(
            reason(3).as_deref(),
            Some("broker 3 has replicas of 3 partitions")
        );
        assert_eq!(reason(4).as_deref(), Some("broker 4 is running"));
        assert_eq!(reason(5), None);
    }
}
