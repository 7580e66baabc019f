//! Accessors and hooks for the process or simulator that hosts the broker.

use std::sync::Arc;

use environment::{ConnectionInfo, Output};
use log_state::ProducerView;
use replicas::runtime::context::Context;
use replicas::runtime::controllers::{FollowedQuorum, Voter};
use replicas::{Loss, ReplicaView};
use timeline::Timeline;
use types::{Now, PartitionIndex, TopicId};

use crate::api::access;
use crate::broker::Broker;
use crate::security::listeners::ListenerSecurity;

impl Broker {
    /// Returns the incarnation ID that this process registers with.
    #[must_use]
    pub fn incarnation(&self) -> types::IncarnationId {
        self.lifecycle.incarnation()
    }

    /// Returns whether a controller has accepted the registration of this process.
    #[must_use]
    pub fn is_registered(&self) -> bool {
        self.shared.controllers.broker_epoch().is_some()
    }

    /// Returns whether the connection uses the inter-broker listener of this or any other broker.
    pub fn is_inter_broker_connection(&self, from: &ConnectionInfo) -> bool {
        access::is_inter_broker_connection(&self.shared, from)
    }

    /// Sends further controller requests to `active`. This node's own controller calls it as soon
    /// as it learns the result of an election.
    pub fn note_active_controller(&self, now: Now, active: Voter, out: &mut Vec<Output>) {
        let mut cx = Context::new(now, out);
        self.lifecycle.note_active_controller(self, &mut cx, active);
        self.run_effects(&mut cx);
    }

    /// Makes a broker in ZooKeeper mode follow a quorum, or with `None` ZooKeeper again.
    pub fn follow_quorum(&self, now: Now, quorum: Option<FollowedQuorum>, out: &mut Vec<Output>) {
        let mut cx = Context::new(now, out);
        if let Some(quorum) = &quorum {
            self.replicas.write_controller_epoch(quorum.zookeeper_epoch);
        }
        self.shared.controllers.change_source(quorum);
        self.lifecycle.on_controller_changed(self, &mut cx);
        self.run_effects(&mut cx);
    }

    /// Adds controllers to those of the quorum that this broker follows.
    pub fn add_controllers(&self, voters: Vec<Voter>) {
        voters
            .into_iter()
            .for_each(|it| self.shared.controllers.add_voter(it));
    }

    /// Returns the TLS and SASL settings that are in effect.
    #[must_use]
    pub fn listener_security(&self) -> Arc<ListenerSecurity> {
        Arc::clone(&self.security)
    }

    /// Returns a snapshot of every replica that this broker hosts.
    #[must_use]
    pub fn replica_views(&self) -> Vec<ReplicaView> {
        self.replicas.views()
    }

    /// Returns the producers of a replica, or `None` if it is not hosted or they are not loaded.
    #[must_use]
    pub fn producer_views(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
    ) -> Option<Vec<ProducerView>> {
        self.replicas.producer_views(topic, partition)
    }

    /// Returns the memory that counts against `highwater.remote.memory.bytes`.
    #[must_use]
    pub fn remote_memory_bytes(&self) -> u64 {
        self.replicas.remote_memory_bytes()
    }

    /// Returns the most recent data losses since the process started, oldest first.
    pub fn losses(&self) -> Vec<Loss> {
        self.replicas.losses()
    }

    /// Returns the cluster events that this node knows.
    pub fn timeline(&self) -> &Timeline {
        &self.shared.timeline
    }

    /// Returns the number of records lost since the process started.
    pub fn lost_records(&self) -> u64 {
        self.replicas.lost_records()
    }
}
