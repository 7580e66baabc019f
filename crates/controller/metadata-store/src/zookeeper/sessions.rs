//! Tracks broker sessions. `/brokers/ids/N` is ephemeral, and the ID of the ZooKeeper transaction
//! that created it [determines the broker epoch](crate::StoreSession::epoch).

use environment::{Change, Operation, OperationResponse, Stat, Write, ZookeeperError};
use types::{BrokerId, Instant, Now};

use super::operations::OperationPurpose;
use super::znodes::paths;
use super::znodes::registrations::{self, BrokerAddress};
use super::{Role, Zookeeper};
use crate::{Effects, StoreEvent};

/// A broker with a live session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct BrokerSession {
    /// ID of the transaction that created the broker's znode.
    pub(super) creation_zxid: i64,
    pub(super) address: BrokerAddress,
}

type Result = std::result::Result<OperationResponse, ZookeeperError>;

impl Zookeeper {
    /// Creates this node's broker znode.
    pub(super) fn register(&mut self, now: Now, effects: &mut Effects) {
        self.save_session_id();
        let create = self.broker_znode_write(now);
        self.submit(
            OperationPurpose::Registration,
            Operation::Write(vec![create]),
            effects,
        );
    }

    pub(super) fn broker_znode_write(&self, now: Now) -> Write {
        Write::Create {
            path: paths::broker_id(self.settings.node),
            data: registrations::encode_broker_address(&self.settings.address, now.wall.0),
            ephemeral: true,
        }
    }

    pub(super) fn on_registration(&mut self, now: Now, result: Result, effects: &mut Effects) {
        match result {
            Ok(_) => self.on_registered(now, effects),
            Err(ZookeeperError::WriteFailed { .. }) => {
                // The znode already exists. Check which session owns it.
                let path = paths::broker_id(self.settings.node);
                self.read_znode(OperationPurpose::RegistrationOwner, &path, effects);
            }
            Err(error) => tracing::error!("cannot register this broker in ZooKeeper: {error}"),
        }
    }

    /// Completes the registration. The node may run for controller only after it owns its broker
    /// ID.
    fn on_registered(&mut self, now: Now, effects: &mut Effects) {
        self.is_registered = true;
        self.id_owner = None;
        self.id_conflict_deadline = Instant::NEVER;
        self.maybe_start_election(now, effects);
    }

    pub(super) fn on_registration_owner(
        &mut self,
        now: Now,
        result: Result,
        effects: &mut Effects,
    ) {
        let session_id = self.session.map(|(id, _)| id);
        match result {
            Ok(OperationResponse::Node(_, stat)) if Some(stat.ephemeral_owner) == session_id => {
                self.on_registered(now, effects)
            }
            Ok(OperationResponse::Node(..)) if self.is_registered => {
                self.fail_duplicate_id("in another ZooKeeper session", effects);
            }
            Ok(OperationResponse::Node(data, stat)) => self.on_id_taken(now, &data, stat, effects),
            // The znode has just been deleted.
            Err(ZookeeperError::NoNode) => self.register(now, effects),
            _ => {}
        }
    }

    pub(super) fn on_broker_ids(&mut self, result: Result, effects: &mut Effects) {
        let Ok(OperationResponse::Children(names)) = result else {
            return;
        };
        let ids: Vec<_> = names
            .iter()
            .filter_map(|name| name.parse().ok().map(BrokerId))
            .collect();
        let expired: Vec<_> = self
            .brokers
            .keys()
            .filter(|id| !ids.contains(id))
            .copied()
            .collect();
        for broker in expired {
            self.on_broker_down(broker, effects);
        }
        for broker in ids {
            self.read_znode(
                OperationPurpose::Broker(broker),
                &paths::broker_id(broker),
                effects,
            );
        }
    }

    pub(super) fn on_broker_znode(
        &mut self,
        broker: BrokerId,
        result: Result,
        effects: &mut Effects,
    ) {
        match result {
            Ok(OperationResponse::Node(data, stat)) => {
                match registrations::read_broker_address(&data) {
                    Ok(address) => self.on_broker_up(broker, stat, address, effects),
                    Err(reason) => tracing::error!(
                        "the znode {} cannot be used: {reason}. Nothing was changed; broker \
                         {broker} counts as not running until the znode is repaired",
                        paths::broker_id(broker)
                    ),
                }
            }
            Err(ZookeeperError::NoNode) => self.on_broker_down(broker, effects),
            _ => {}
        }
    }

    fn on_broker_up(
        &mut self,
        broker: BrokerId,
        stat: Stat,
        address: BrokerAddress,
        effects: &mut Effects,
    ) {
        let created = stat.created_zxid;
        let previous_zxid = self
            .brokers
            .get(&broker)
            .map(|session| session.creation_zxid);
        if previous_zxid.is_some_and(|previous_zxid| previous_zxid != created) {
            self.on_broker_down(broker, effects);
        }
        self.brokers.insert(
            broker,
            BrokerSession {
                creation_zxid: created,
                address,
            },
        );
        if previous_zxid != Some(created) && matches!(self.role, Role::Active(_)) {
            effects
                .events
                .push(StoreEvent::Session { broker, up: true });
        }
    }

    fn on_broker_down(&mut self, broker: BrokerId, effects: &mut Effects) {
        if self.brokers.remove(&broker).is_some() && matches!(self.role, Role::Active(_)) {
            effects
                .events
                .push(StoreEvent::Session { broker, up: false });
        }
    }

    pub(super) fn on_broker_changed(
        &mut self,
        now: Now,
        broker: BrokerId,
        change: Change,
        effects: &mut Effects,
    ) {
        match change {
            Change::Created | Change::Data => {
                self.read_znode(
                    OperationPurpose::Broker(broker),
                    &paths::broker_id(broker),
                    effects,
                );
                if broker == self.settings.node && self.is_registered {
                    self.read_znode(
                        OperationPurpose::RegistrationOwner,
                        &paths::broker_id(broker),
                        effects,
                    );
                }
            }
            Change::Deleted => {
                self.on_broker_down(broker, effects);
                let is_waiting = self.id_owner.is_some();
                if broker == self.settings.node && (self.is_registered || is_waiting) {
                    // The znode was deleted manually, or the session that this node was waiting for
                    // has expired.
                    self.register(now, effects);
                }
            }
            Change::Children => {}
        }
    }
}
