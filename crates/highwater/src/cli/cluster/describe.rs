//! `highwater cluster describe`: the brokers, the controllers and their problems.

use client::Cluster;
use views::cluster::{
    ClusterDescription, ClusterStatus, QuorumDescription, Verdict, degraded_states,
};

use super::zookeeper::negotiate_timeout;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize};

const BROKER_COLUMNS: [&str; 7] = [
    "broker", "address", "rack", "state", "leads", "replicas", "version",
];

/// Prints the cluster description. Unlike `cluster health`, it succeeds even if it finds problems.
pub(super) fn run(cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let status = ClusterStatus::collect(cluster)?;
    let description = ClusterDescription::query(cluster, &status, negotiate_timeout);
    if output.is_json() {
        return output.print_view(&description);
    }
    let mut text = as_text(&description, &status);
    for broker in description.draining.unwrap_or_default() {
        text.push_str(&format!(
            "broker {broker} is draining; `highwater cluster balance --status` shows the progress\n"
        ));
    }
    output::print_text(&text)
}

fn as_text(description: &ClusterDescription, status: &ClusterStatus) -> String {
    let controller = match description.controller {
        None => "the active controller is unknown".to_owned(),
        Some(..0) => "there is no active controller".to_owned(),
        Some(active) => format!("the active controller is node {active}"),
    };
    let mut text = format!(
        "cluster {}: {}, {}\nmetadata is stored in {}; {controller}\n",
        description.cluster_id,
        humanize::count(status.partition_counts.topics, "topic"),
        humanize::count(status.partition_counts.partitions, "partition"),
        description.store,
    );
    let (degraded, findings) = (degraded_states(status.partition_counts), status.findings());
    if !degraded.is_empty() {
        text.push_str(&format!("{}\n", degraded.join(", ")));
    } else if findings.verdict() == Verdict::Healthy {
        text.push_str("all partitions are healthy\n");
    }
    text.push_str(&findings.as_text());
    text.push('\n');
    text.push_str(&output::format_table(
        &BROKER_COLUMNS,
        &output::views_to_rows(&BROKER_COLUMNS, &description.brokers),
    ));
    if let Some(quorum) = &description.quorum {
        text.push('\n');
        text.push_str(&match description.zookeeper {
            Some(_) => sessions_as_text(quorum),
            None => quorum_as_text(quorum),
        });
    }
    text.push_str(&status.quorum.tolerance_as_text());
    text
}

const QUORUM_COLUMNS: [&str; 6] = ["node", "role", "address", "end offset", "lag", "caught up"];

fn quorum_as_text(quorum: &QuorumDescription) -> String {
    format!(
        "metadata log: epoch {}, committed up to {}\n{}",
        quorum.epoch,
        quorum.high_watermark,
        output::format_table(
            &QUORUM_COLUMNS,
            &output::views_to_rows(&QUORUM_COLUMNS, &quorum.replicas)
        )
    )
}

/// Formats the quorum of a ZooKeeper-mode cluster, which lists the nodes that have a ZooKeeper
/// session.
fn sessions_as_text(quorum: &QuorumDescription) -> String {
    format!(
        "controller epoch {}, metadata up to {}; nodes with a session:\n{}",
        quorum.epoch,
        quorum.high_watermark,
        output::format_table(
            &QUORUM_COLUMNS,
            &output::views_to_rows(&QUORUM_COLUMNS, &quorum.replicas)
        )
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use client::{Quorum, QuorumReplica};

    use super::*;

    fn quorum() -> Quorum {
        let replica = |id, log_end_offset| QuorumReplica {
            directory: types::DirectoryId::ZERO,
            id,
            log_end_offset,
            last_fetch: 0,
            last_caught_up: 0,
        };
        Quorum {
            listener_name: None,
            conflicting: Vec::new(),
            duplicates: Vec::new(),
            unreachable: Vec::new(),
            leader: 2,
            epoch: 5,
            high_watermark: 90,
            voters: vec![replica(1, 90), replica(2, 100), replica(3, -1)],
            observers: vec![replica(7, 99)],
            addresses: BTreeMap::from([(2, "c:9093".to_owned())]),
        }
    }

    #[test]
    fn quorum_table_shows_lag_behind_leader() {
        assert_eq!(
            quorum_as_text(&QuorumDescription::new(&quorum())),
            "metadata log: epoch 5, committed up to 90\n\
             NODE  ROLE               ADDRESS  END OFFSET  LAG  CAUGHT UP\n\
             1     standby            -        90          10   1970-01-01T00:00:00.000Z\n\
             2     active controller  c:9093   100         0    -\n\
             3     standby            -        -           -    1970-01-01T00:00:00.000Z\n\
             7     broker             -        99          1    1970-01-01T00:00:00.000Z\n"
        );
    }
}
