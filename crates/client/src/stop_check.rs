//! Collects the facts that decide whether nodes can stop, using only Kafka's own APIs.
//!
//! Every broker is asked for its metadata. A response proves that the broker is running, and a
//! replica counts as in sync only if all brokers agree, so one stale broker cannot cause a yes.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use maintenance_core::{
    Assessment, Controllers, Partition, QuorumSample, StopCheck, VoterSample, VoterWatch,
};
use protocol::ErrorCode;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataResponsePartition};
use types::BrokerId;

use crate::admin::check_error_code;
use crate::connection::Connection;
use crate::{Broker, ClientError, Cluster, PartitionName, Quorum, QuorumReplica};

/// Time that a broker has to respond, and that the voters have to fetch.
const TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The effects of stopping some nodes.
#[derive(Clone, Debug)]
pub struct StopReport {
    pub assessment: Assessment<PartitionName>,
    /// The brokers that are fenced or did not respond.
    pub unavailable_brokers: Vec<i32>,
}

/// The missing information that prevents a decision.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StopCheckError {
    #[error("the cluster has no broker or controller with ID {0}")]
    UnknownNode(i32),
    #[error("broker {0} has replicas of topics that this user may not describe")]
    HiddenTopics(i32),
    #[error("no active controller reports the state of the quorum")]
    NoController,
    #[error("topic {0} reports no min.insync.replicas")]
    NoMinInSync(String),
    #[error(transparent)]
    Request(#[from] ClientError),
}

/// The most pessimistic combination of all brokers' views of a partition.
#[derive(Debug)]
struct PartitionView {
    has_leader: bool,
    replicas: Vec<BrokerId>,
    adding: Vec<BrokerId>,
    in_sync: Vec<BrokerId>,
}

/// The brokers whose disks are checked for topics that ACLs hide.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DiskQuery {
    StoppingBrokers,
    AllBrokers,
}

/// The metadata of one broker, and the topics on its disks if the [`DiskQuery`] includes it.
struct BrokerView {
    connection: Connection,
    visible_topics: BTreeSet<String>,
    stored_topics: BTreeSet<String>,
    /// The partitions with a replica on a stopping node.
    partitions: Vec<(PartitionName, PartitionView)>,
}

impl Cluster {
    /// Determines what would become unavailable if `nodes` stopped now.
    pub fn check_stop(&mut self, nodes: &[i32]) -> Result<StopReport, StopCheckError> {
        let stopping: BTreeSet<BrokerId> = broker_ids(nodes).into_iter().collect();
        let registered = self.registered_brokers()?;
        let unfenced = registered.iter().filter(|it| !it.fenced);
        // The topics of a fenced broker can only be found on the disks of the other brokers.
        let mut fenced = registered.iter().filter(|it| it.fenced);
        let disks = match fenced.any(|it| nodes.contains(&it.broker.id)) {
            true => DiskQuery::AllBrokers,
            false => DiskQuery::StoppingBrokers,
        };
        let mut views = BTreeMap::new();
        for (id, view) in self.query_brokers(unfenced.map(|it| &it.broker), &stopping, disks) {
            match view {
                Ok(view) => drop(views.insert(id, view)),
                // Without the topics on its disks, hidden ones would go unnoticed.
                Err(error) if stopping.contains(&id) || error.is_denied() => {
                    return Err(error.into());
                }
                Err(_) => {}
            }
        }
        self.check_visibility(&views)?;
        let brokers: BTreeSet<_> = registered.iter().map(|it| BrokerId(it.broker.id)).collect();
        let live_brokers: BTreeSet<BrokerId> = views.keys().copied().collect();
        let unavailable = &brokers - &live_brokers;
        let excluded = &stopping | &unavailable;
        let controllers = self.confirm_controllers(&mut views, &brokers, &excluded)?;
        let mut partitions = merge_views(views.into_values());
        let is_known = |id: &BrokerId| {
            brokers.contains(id)
                || matches!(&controllers, Controllers::Quorum { voters, .. } if voters.contains(id))
                || partitions.values().any(|it| it.replicas.contains(id))
        };
        if let Some(unknown) = stopping.iter().find(|id| !is_known(id)) {
            return Err(StopCheckError::UnknownNode(unknown.0));
        }
        for reassignment in self.reassignments(None)? {
            if let Some(partition) = partitions.get_mut(&reassignment.partition) {
                partition.adding = broker_ids(&reassignment.adding);
            }
        }
        let unavailable_brokers = unavailable.iter().map(|id| id.0).collect();
        let check = StopCheck {
            stopping,
            live_brokers,
            unavailable,
            controllers,
        };
        Ok(StopReport {
            assessment: self.assess_partitions(&check, &partitions)?,
            unavailable_brokers,
        })
    }

    fn assess_partitions(
        &mut self,
        check: &StopCheck,
        partitions: &BTreeMap<PartitionName, PartitionView>,
    ) -> Result<Assessment<PartitionName>, StopCheckError> {
        let mut topics: Vec<&str> = partitions.keys().map(|it| it.topic.as_str()).collect();
        topics.dedup();
        let min_in_sync = self.min_in_sync(&topics)?;
        let mut states = Vec::new();
        for (name, view) in partitions {
            let missing = || StopCheckError::NoMinInSync(name.topic.clone());
            let partition = Partition {
                has_leader: view.has_leader,
                replicas: &view.replicas,
                adding: &view.adding,
                in_sync: &view.in_sync,
                min_in_sync: *min_in_sync.get(&name.topic).ok_or_else(missing)?,
            };
            states.push((name.clone(), partition));
        }
        Ok(check.assess(states))
    }

    fn query_brokers<'a>(
        &self,
        brokers: impl Iterator<Item = &'a Broker>,
        stopping: &BTreeSet<BrokerId>,
        disks: DiskQuery,
    ) -> Vec<(BrokerId, Result<BrokerView, ClientError>)> {
        thread::scope(|scope| {
            let spawn = |broker: &'a Broker| {
                let id = BrokerId(broker.id);
                scope.spawn(fail_stop::inherit_scope(move || {
                    (id, self.query_broker(broker, stopping, disks))
                }))
            };
            let threads: Vec<_> = brokers.map(spawn).collect();
            let joined = threads.into_iter().map(|thread| thread.join());
            joined
                .map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
                .collect()
        })
    }

    fn query_broker(
        &self,
        broker: &Broker,
        stopping: &BTreeSet<BrokerId>,
        disks: DiskQuery,
    ) -> Result<BrokerView, ClientError> {
        let timeout = self.timeout().min(TIMEOUT);
        let mut connection = self.dialer(timeout).connect(broker)?;
        let mut stored_topics = BTreeSet::new();
        if disks == DiskQuery::AllBrokers || stopping.contains(&BrokerId(broker.id)) {
            // This response is not filtered by topic ACLs. Before version 3, a denial has no error
            // code and returns no directory.
            let response = connection.call(&DescribeLogDirsRequest { topics: None }, i16::MAX)?;
            let error = match (response.error_code, response.results.is_empty()) {
                (0, true) => ErrorCode::ClusterAuthorizationFailed.code(),
                (code, _) => code,
            };
            let context = format!("log directories of broker {}", broker.id);
            check_error_code(context, error, None)?;
            let topics = response.results.iter().flat_map(|it| &it.topics);
            let topics = topics.filter(|topic| !topic.partitions.is_empty());
            stored_topics.extend(topics.map(|topic| topic.name.to_string()));
        }
        let request = MetadataRequest {
            topics: None,
            ..Default::default()
        };
        let (mut visible_topics, mut partitions) = (BTreeSet::new(), Vec::new());
        for topic in connection.call(&request, i16::MAX)?.topics {
            let name = topic.name.as_deref().unwrap_or_default();
            check_error_code(format!("topic {name}"), topic.error_code, None)?;
            visible_topics.insert(name.to_owned());
            for partition in &topic.partitions {
                let mut replicas = partition.replica_nodes.iter();
                if replicas.any(|id| stopping.contains(&BrokerId(*id))) {
                    let (topic, index) = (name.to_owned(), partition.partition_index);
                    partitions.push((PartitionName { topic, index }, partition_view(partition)));
                }
            }
        }
        Ok(BrokerView {
            connection,
            visible_topics,
            stored_topics,
            partitions,
        })
    }

    /// Fails if a broker stores a topic that ACLs hide from this user.
    fn check_visibility(
        &mut self,
        views: &BTreeMap<BrokerId, BrokerView>,
    ) -> Result<(), StopCheckError> {
        for (id, view) in views {
            let unlisted = view.stored_topics.difference(&view.visible_topics);
            if self.count_denied_topics(unlisted)? > 0 {
                return Err(StopCheckError::HiddenTopics(id.0));
            }
        }
        Ok(())
    }

    fn confirm_controllers(
        &self,
        views: &mut BTreeMap<BrokerId, BrokerView>,
        brokers: &BTreeSet<BrokerId>,
        excluded: &BTreeSet<BrokerId>,
    ) -> Result<Controllers, StopCheckError> {
        let brokers = brokers.clone();
        let view = views.values_mut().next();
        let connection = &mut view.ok_or(StopCheckError::NoController)?.connection;
        let first = match connection.describe_quorum() {
            // Kafka in ZooKeeper mode.
            Err(error) if error.is_unsupported() && self.controller_id() >= 0 => {
                return Ok(Controllers::Zookeeper { brokers });
            }
            result => result.map_err(quorum_error)?,
        };
        // Highwater in ZooKeeper mode reports no fetch times. Neither does Kafka before 3.3, but it
        // also reports no addresses.
        if first.voters.iter().all(|it| it.last_fetch < 0) && !first.addresses.is_empty() {
            return Ok(Controllers::Zookeeper { brokers });
        }
        let mut watch = VoterWatch::new(&sample(&first)).ok_or(StopCheckError::NoController)?;
        let deadline = Instant::now() + TIMEOUT;
        while !watch.is_conclusive(excluded) && Instant::now() < deadline {
            thread::sleep(POLL_INTERVAL);
            let quorum = connection.describe_quorum().map_err(quorum_error)?;
            watch.observe(&sample(&quorum));
        }
        Ok(watch.controllers())
    }
}

fn quorum_error(error: ClientError) -> StopCheckError {
    match error.is_denied() {
        true => error.into(),
        false => StopCheckError::NoController,
    }
}

fn sample(quorum: &Quorum) -> QuorumSample {
    let voter = |voter: &QuorumReplica| VoterSample {
        id: BrokerId(voter.id),
        log_end_offset: voter.log_end_offset,
        last_fetch_ms: match quorum.unreachable.contains(&voter.id) {
            true => -1,
            false => voter.last_fetch,
        },
    };
    QuorumSample {
        leader: BrokerId(quorum.leader),
        epoch: quorum.epoch,
        high_watermark: quorum.high_watermark,
        voters: quorum.voters.iter().map(voter).collect(),
    }
}

fn broker_ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

fn partition_view(partition: &MetadataResponsePartition) -> PartitionView {
    let mut in_sync = broker_ids(&partition.isr_nodes);
    in_sync.retain(|id| !partition.offline_replicas.contains(&id.0));
    PartitionView {
        has_leader: partition.leader_id >= 0,
        replicas: broker_ids(&partition.replica_nodes),
        adding: Vec::new(),
        in_sync,
    }
}

fn merge_views(views: impl Iterator<Item = BrokerView>) -> BTreeMap<PartitionName, PartitionView> {
    let mut merged = BTreeMap::<_, PartitionView>::new();
    for (name, view) in views.flat_map(|view| view.partitions) {
        let Some(existing) = merged.get_mut(&name) else {
            merged.insert(name, view);
            continue;
        };
        existing.has_leader &= view.has_leader;
        existing.in_sync.retain(|id| view.in_sync.contains(id));
        for id in view.replicas {
            if !existing.replicas.contains(&id) {
                existing.replicas.push(id);
            }
        }
    }
    merged
}
