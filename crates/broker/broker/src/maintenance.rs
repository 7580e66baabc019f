//! The facts about a broker that its readiness probe and its stop check need.

use std::time::Duration;

use environment::{Endpoint, Lane};
use metadata::{Image, PartitionRegistration};
use types::{BrokerId, Instant, PartitionIndex, TopicId};

use crate::api::access::Topics;
use crate::broker::Broker;

impl Broker {
    /// Returns whether the broker has opened all of its logs and begun to serve clients.
    #[must_use]
    pub fn has_started(&self) -> bool {
        self.gate.is_unfenced() && self.replicas.deferred_logs.is_empty()
    }

    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.lifecycle.is_stopping()
    }

    /// Returns whether the shutdown has finished, so that only the logs remain to be closed.
    #[must_use]
    pub fn has_stopped(&self) -> bool {
        self.lifecycle.has_stopped()
    }

    /// Counts the local replicas that have a leader but are not in the ISR. New replicas of a
    /// reassignment, which may be throttled for hours, and replicas in failed directories are
    /// excluded.
    #[must_use]
    pub fn replicas_catching_up(&self) -> usize {
        let (image, id) = (self.shared.image.load(), self.shared.id);
        let mut count = 0;
        for topic in Topics::new(&image).all() {
            for (index, partition) in topic.partitions.iter() {
                let is_behind = partition.has_leader()
                    && partition.replicas.contains(&id)
                    && !partition.in_sync.contains(&id)
                    && !partition.adding_replicas.contains(&id);
                if is_behind && !self.is_replica_offline(&image, topic.id, *index, partition) {
                    count += 1;
                }
            }
        }
        count
    }

    fn is_replica_offline(
        &self,
        image: &Image,
        topic: TopicId,
        index: PartitionIndex,
        partition: &PartitionRegistration,
    ) -> bool {
        if self.replicas.offline_directories.paths().is_empty() {
            return false;
        }
        let registration = image.broker(self.shared.id);
        let directory = registration.zip(partition.directory(self.shared.id));
        directory.is_some_and(|(broker, directory)| !broker.has_online_directory(directory))
            || self.replicas.partitions.get(topic, index).is_none()
    }

    /// Returns a time such that [`Broker::image`] has all records that were committed before it.
    #[must_use]
    pub fn metadata_current_at(&self) -> Instant {
        self.shared.metadata_age.confirmed_at()
    }

    /// Returns the controller that this broker believes to be active.
    #[must_use]
    pub fn active_controller(&self) -> (BrokerId, Endpoint) {
        self.shared.controllers.active()
    }

    /// Returns the address at which this broker reaches another one.
    #[must_use]
    pub fn peer_endpoint(&self, image: &Image, peer: BrokerId) -> Option<Endpoint> {
        let shared = &self.shared;
        let target = shared.broker_target(image, peer, Lane::Probe, Duration::ZERO)?;
        Some(target.endpoint)
    }

    /// Returns a topic's `min.insync.replicas`, including this broker's default.
    #[must_use]
    pub fn min_in_sync(&self, image: &Image, topic: &str) -> usize {
        self.shared.topic_config(image, topic).min_insync_replicas as usize
    }
}
