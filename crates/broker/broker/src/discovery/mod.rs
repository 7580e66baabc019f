//! Requests with which clients discover brokers, partition leaders and coordinators.

pub(crate) mod describe_cluster;
pub(crate) mod describe_topic_partitions;
pub(crate) mod find_coordinator;
pub(crate) mod leader_queries;
pub(crate) mod metadata;
pub(crate) mod topic_creation;

use std::sync::Arc;

use environment::ConnectionId;
use replicas::Replicas;
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::shared::Shared;

use self::leader_queries::LeaderQueries;
use self::topic_creation::TopicCreation;

/// Metadata and FindCoordinator requests that wait for a leader election or for a new topic.
pub(crate) struct Discovery {
    shared: Arc<Shared>,
    replicas: Arc<Replicas>,
    pub(crate) calls: Calls<Self>,
    pub(crate) leader_queries: LeaderQueries,
    topic_creation: TopicCreation,
}

impl Discovery {
    pub(crate) fn new(shared: &Arc<Shared>, replicas: &Arc<Replicas>, calls: &CallIds) -> Self {
        Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            leader_queries: LeaderQueries::default(),
            topic_creation: TopicCreation::default(),
        }
    }

    /// Drops the waiting requests of a closed connection.
    pub(crate) fn remove_connection(&self, connection: ConnectionId) {
        self.leader_queries.remove_connection(connection);
        self.topic_creation.remove_connection(connection);
    }
}
