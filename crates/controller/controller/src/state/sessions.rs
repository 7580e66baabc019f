//! Support for stores that track sessions (ZooKeeper): controller discovery, session expiration and
//! takeover from a dead controller.

use std::collections::BTreeMap;

use environment::Endpoint;
use metadata_store::{BrokerAddress, Effects, SessionEpoch, Store as _};
use quorum_core::{QuorumDescription, ReplicaProgress};
use types::{BrokerEpoch, BrokerId, ControllerEpoch, DirectoryId, LeaderEpoch, Now, Offset};

use super::State;
use crate::handlers::internal::SessionEnded;
use crate::settings::ControllerStore;

impl State {
    /// Returns the controllers' endpoints: the voters and the leader with KRaft, or all nodes that
    /// have a ZooKeeper session.
    pub(crate) fn controllers(&self) -> BTreeMap<BrokerId, Endpoint> {
        let store = match &self.store {
            ControllerStore::Embedded(store) => return store.controllers(),
            ControllerStore::Memory(_) => return self.settings.voters.clone(),
            ControllerStore::Zookeeper(store) => store,
        };
        let addresses = store.addresses();
        let endpoints =
            addresses.filter_map(|(id, address)| Some((id, self.select_endpoint(address)?)));
        endpoints.collect()
    }

    /// Returns the latest epoch, and its leader and endpoint if known. Reports no leader while
    /// another process holds this node's ID, because the active controller would confuse the two
    /// brokers.
    pub(crate) fn active_endpoint(&self) -> (ControllerEpoch, Option<(BrokerId, Endpoint)>) {
        let (epoch, leader) = self.leader();
        let has_id = match &self.store {
            ControllerStore::Zookeeper(store) => store.is_registered(),
            ControllerStore::Embedded(_) | ControllerStore::Memory(_) => true,
        };
        let leader = leader.filter(|_| has_id);
        let leader_endpoint = leader.and_then(|leader| Some((leader, self.endpoint_of(leader)?)));
        (epoch, leader_endpoint)
    }

    pub(super) fn endpoint_of(&self, controller: BrokerId) -> Option<Endpoint> {
        match &self.store {
            ControllerStore::Embedded(store) => store.endpoint_of(controller),
            ControllerStore::Memory(_) => self.settings.voters.get(&controller).cloned(),
            ControllerStore::Zookeeper(store) => self.select_endpoint(store.address(controller)?),
        }
    }

    /// Returns whether a broker with a session uses `listener` as its inter-broker listener, which
    /// is the first that it advertises.
    pub(crate) fn is_inter_broker_listener(&self, listener: &str) -> bool {
        let ControllerStore::Zookeeper(store) = &self.store else {
            return false;
        };
        let mut listeners = store.addresses().map(|(_, address)| &address.endpoints);
        listeners.any(|all| all.first().is_some_and(|first| &*first.name == listener))
    }

    /// Selects a controller's endpoint. Controllers are reached on the inter-broker listener, so
    /// the endpoint with this node's inter-broker listener name is preferred.
    fn select_endpoint(&self, address: &BrokerAddress) -> Option<Endpoint> {
        let endpoints = &address.endpoints;
        let preferred = endpoints
            .iter()
            .find(|endpoint| endpoint.name == self.settings.listener_name);
        let endpoint = preferred.or_else(|| endpoints.first())?;
        Some(Endpoint {
            host: endpoint.host.to_string(),
            port: endpoint.port,
        })
    }

    /// Describes the nodes with a ZooKeeper session as a quorum, for DescribeQuorum. Each node's
    /// log end offset comes from its broker's heartbeats. Returns `None` on a standby, and while
    /// the controller is disconnected from ZooKeeper and therefore cannot change any metadata.
    pub(crate) fn describe_sessions(&self) -> Option<QuorumDescription> {
        let (ControllerStore::Zookeeper(store), Some(epoch)) = (&self.store, self.active_epoch)
        else {
            return None;
        };
        if !store.is_connected() {
            return None;
        }
        let end = self.image.position().offset.next();
        let progress = |replica: BrokerId| ReplicaProgress {
            replica,
            directory: DirectoryId::ZERO,
            log_end_offset: match replica == self.settings.node_id {
                true => Some(end),
                false => self.sessions.applied_offset(replica).map(Offset::next),
            },
            last_fetch: None,
            last_caught_up: None,
        };
        Some(QuorumDescription {
            epoch: LeaderEpoch(epoch.0),
            high_watermark: Some(end),
            voters: store.addresses().map(|(id, _)| progress(id)).collect(),
            observers: Vec::new(),
        })
    }

    /// Handles the start or end of a broker's store session. A start needs no action, because a
    /// registration follows.
    pub(super) fn on_session_changed(&mut self, now: Now, broker: BrokerId, up: bool) {
        if !up && self.active_epoch.is_some() {
            tracing::warn!("the ZooKeeper session of broker {broker} has ended");
            let job = SessionEnded::new(broker, &self.context(now));
            self.driver.push(Box::new(job), now.instant);
        }
    }

    /// Probes the active controller when a broker fetches from this standby instead. The active
    /// controller may have died, and its ZooKeeper session would expire much later.
    pub(crate) fn probe_active_controller(&mut self, now: Now) {
        let ControllerStore::Zookeeper(store) = &self.store else {
            return;
        };
        let leader = store.leader().1.filter(|it| *it != self.settings.node_id);
        let Some(leader) = leader.filter(|_| self.settings.fence_on_refused) else {
            return;
        };
        let session = store.session_epoch(leader);
        if let (SessionEpoch::Session(session), Some(endpoint)) =
            (session, self.endpoint_of(leader))
        {
            let epoch = session.epoch(BrokerEpoch::NONE);
            self.probes.begin(leader, epoch, endpoint, now.instant);
        }
    }

    /// Tries to take over from an active controller that is proven dead.
    pub(super) fn take_over(
        &mut self,
        now: Now,
        dead: BrokerId,
        session: BrokerEpoch,
        effects: &mut Effects,
    ) {
        if let Some(store) = self.store.zookeeper() {
            store.replace_dead_controller(now, dead, session, effects);
        }
    }
}
