//! Describes the brokers and controllers.

use client::{Cluster, Quorum, QuorumReplica, RegisteredBroker, TopicState};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    ClusterStatus, PartitionCounts, QuorumStatus, SessionProbe, VoterState, ZookeeperInfo, balancer,
};
use crate::humanize;

/// The brokers, the controllers and their problems.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ClusterDescription {
    pub cluster_id: String,
    /// The active controller: -1 if there is none, and null if it is unknown.
    pub controller: Option<i32>,
    pub controller_failures_tolerated: Option<usize>,
    /// A description of the metadata store.
    pub store: String,
    #[serde(rename = "ensemble")]
    pub zookeeper: Option<ZookeeperInfo>,
    pub brokers: Vec<BrokerDescription>,
    pub quorum: Option<QuorumDescription>,
    pub findings: Vec<String>,
    /// The draining brokers. Null if ACLs deny reading the broker settings.
    pub draining: Option<Vec<i32>>,
    #[serde(flatten)]
    pub counts: PartitionCounts,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BrokerDescription {
    pub broker: i32,
    pub address: String,
    pub rack: Option<String>,
    /// `live` or `fenced`.
    pub state: &'static str,
    /// Number of partitions that the broker leads.
    pub leads: usize,
    pub replicas: usize,
    /// The Highwater release. Null if the broker does not report one.
    pub version: Option<String>,
}

/// The replicas of the metadata log. With ZooKeeper, the nodes that have a session.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct QuorumDescription {
    pub leader: i32,
    pub epoch: i32,
    pub high_watermark: i64,
    pub replicas: Vec<QuorumMember>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct QuorumMember {
    pub node: i32,
    /// `active controller`, `standby` or `broker`.
    pub role: &'static str,
    pub address: Option<String>,
    pub end_offset: Option<i64>,
    /// Number of records behind the active controller.
    pub lag: Option<i64>,
    /// The last time at which the node had no lag, in RFC 3339 format.
    pub caught_up: Option<String>,
    /// `None` for an observer.
    #[serde(skip)]
    pub voter_state: Option<VoterState>,
}

impl ClusterDescription {
    /// Adds the broker versions, the metadata store and the draining brokers to `status`.
    pub fn query(cluster: &mut Cluster, status: &ClusterStatus, probe: SessionProbe) -> Self {
        let describable = status.describable_brokers();
        // After a migration to a quorum, brokers may still have ZooKeeper settings.
        let zookeeper = describable
            .first()
            .filter(|_| !status.quorum.has_fetch_times())
            .and_then(|&id| ZookeeperInfo::query(id, cluster, probe));
        let mut versions = cluster.broker_versions(&describable);
        let draining = match describable.is_empty() {
            true => None,
            false => balancer::draining_brokers(cluster).ok(),
        };
        let brokers = status.members.iter().map(|member| {
            describe_broker(member, &status.topics, versions.remove(&member.broker.id))
        });
        let findings = status.findings();
        Self {
            cluster_id: cluster.cluster_id().to_owned(),
            controller: status.quorum.controller(),
            controller_failures_tolerated: status.quorum.failures_tolerated(),
            store: describe_metadata_store(status, zookeeper.as_ref()),
            zookeeper,
            brokers: brokers.collect(),
            quorum: status.quorum.description().map(QuorumDescription::new),
            findings: findings
                .blocking_findings()
                .into_iter()
                .map(str::to_owned)
                .collect(),
            draining,
            counts: status.partition_counts,
        }
    }
}

fn describe_metadata_store(status: &ClusterStatus, zookeeper: Option<&ZookeeperInfo>) -> String {
    match (zookeeper, &status.quorum) {
        (Some(zookeeper), _) => zookeeper.to_string(),
        (None, QuorumStatus::Active(_)) => "the controllers' own quorum".to_owned(),
        (None, _) => "an unknown store".to_owned(),
    }
}

fn describe_broker(
    member: &RegisteredBroker,
    topics: &[TopicState],
    version: Option<String>,
) -> BrokerDescription {
    let broker = &member.broker;
    let partitions = || topics.iter().flat_map(|topic| &topic.partitions);
    let hosted = partitions().filter(|it| it.replicas.contains(&broker.id));
    BrokerDescription {
        broker: broker.id,
        address: format!("{}:{}", broker.host, broker.port),
        rack: broker.rack.clone(),
        state: if member.fenced { "fenced" } else { "live" },
        leads: partitions().filter(|it| it.leader == broker.id).count(),
        replicas: hosted.count(),
        version,
    }
}

impl QuorumDescription {
    pub fn new(quorum: &Quorum) -> Self {
        let leader = quorum.voters.iter().find(|it| it.id == quorum.leader);
        // A leader with a stalled disk can report a log end offset below the high watermark.
        let end = leader.map(|leader| leader.log_end_offset.max(quorum.high_watermark));
        let describe = |replica: &QuorumReplica, role| {
            let end_offset = Some(replica.log_end_offset).filter(|it| *it >= 0);
            let has_caught_up = replica.id != quorum.leader && replica.last_caught_up >= 0;
            let voter = quorum.voters.iter().find(|it| it.id == replica.id);
            QuorumMember {
                node: replica.id,
                role,
                address: quorum.addresses.get(&replica.id).cloned(),
                end_offset,
                lag: end.zip(end_offset).map(|(end, offset)| end - offset),
                caught_up: has_caught_up.then(|| humanize::timestamp(replica.last_caught_up)),
                voter_state: voter.map(|it| VoterState::of(it, quorum)),
            }
        };
        let voters = quorum.voters.iter().map(|it| match it.id == quorum.leader {
            true => describe(it, "active controller"),
            false => describe(it, "standby"),
        });
        let observers = quorum.observers.iter().map(|it| QuorumMember {
            // A controller with a new disk has the ID of a voter, but not its state.
            voter_state: None,
            ..match quorum.addresses.contains_key(&it.id) {
                true => describe(it, "observer"),
                false => describe(it, "broker"),
            }
        });
        Self {
            leader: quorum.leader,
            epoch: quorum.epoch,
            high_watermark: quorum.high_watermark,
            replicas: voters.chain(observers).collect(),
        }
    }
}
