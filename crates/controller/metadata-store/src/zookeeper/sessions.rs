//! Tracks broker sessions. `/brokers/ids/N` is ephemeral, and the ID of the ZooKeeper transaction
//! that created it is the broker epoch (KIP-380).

use environment::{Answer, Change, EnsembleError, Operation, Stat, Write};
use types::{BrokerId, Instant, Now};

use super::asking::Asked;
use super::znodes::paths;
use super::znodes::registrations::{self, BrokerAddress};
use super::{Role, Zookeeper};
use crate::{Effects, StoreEvent};

/// A broker with a live session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct BrokerSession {
    /// ID of the transaction that created the broker's znode.
    // RENAME created creation_zxid
    pub(super) created: i64,
    pub(super) address: BrokerAddress,
}

type Result = std::result::Result<Answer, EnsembleError>;

impl Zookeeper {
    /// Creates this node's broker znode.
    pub(super) fn register(&mut self, now: Now, effects: &mut Effects) {
        self.note_session();
        let create = self.own_znode(now);
        self.ask(Asked::Registration, Operation::Write(vec![create]), effects);
    }

    // RENAME own_znode broker_znode_write
    pub(super) fn own_znode(&self, now: Now) -> Write {
        Write::Create {
            path: paths::broker_id(self.settings.node),
            data: registrations::broker_id(&self.settings.address, now.wall.0),
            ephemeral: true,
        }
    }

    pub(super) fn on_registration(&mut self, now: Now, result: Result, effects: &mut Effects) {
        match result {
            Ok(_) => self.registered(now, effects),
            Err(EnsembleError::Refused { .. }) => {
                // The znode already exists. Check which session owns it.
                let path = paths::broker_id(self.settings.node);
                self.get(Asked::OwnRegistration, &path, effects);
            }
            Err(error) => tracing::error!("cannot register this broker in ZooKeeper: {error}"),
        }
    }

    /// Completes the registration. The node may run for controller only after it owns its broker
    /// ID.
    // RENAME registered on_registered
    fn registered(&mut self, now: Now, effects: &mut Effects) {
        self.is_registered = true;
        self.owner = None;
        self.give_up_at = Instant::NEVER;
        self.consider(now, effects);
    }

    // RENAME on_own_registration on_registration_owner
    pub(super) fn on_own_registration(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let own = self.session.map(|(id, _)| id);
        match result {
            Ok(Answer::Node(_, stat)) if Some(stat.owner) == own => self.registered(now, effects),
            Ok(Answer::Node(..)) if self.is_registered => {
                self.fail_as_second("in another ZooKeeper session", effects);
            }
            Ok(Answer::Node(data, stat)) => self.on_id_taken(now, &data, stat, effects),
            // The znode has just been deleted.
            Err(EnsembleError::NoNode) => self.register(now, effects),
            _ => {}
        }
    }

    pub(super) fn on_broker_ids(&mut self, result: Result, effects: &mut Effects) {
        let Ok(Answer::Children(names)) = result else {
            return;
        };
        let ids: Vec<_> = names
            .iter()
            .filter_map(|name| name.parse().ok().map(BrokerId))
            .collect();
        let gone: Vec<_> = self
            .brokers
            .keys()
            .filter(|id| !ids.contains(id))
            .copied()
            .collect();
        for broker in gone {
            self.broker_ended(broker, effects);
        }
        for broker in ids {
            self.get(Asked::Broker(broker), &paths::broker_id(broker), effects);
        }
    }

    pub(super) fn on_broker(&mut self, broker: BrokerId, result: Result, effects: &mut Effects) {
        match result {
            Ok(Answer::Node(data, stat)) => match registrations::read_broker_id(&data) {
                Ok(address) => self.broker_lives(broker, stat, address, effects),
                Err(reason) => tracing::error!(
                    "the znode {} cannot be used: {reason}. Nothing was changed; broker {broker} counts as not running until the znode is \
                     repaired",
                    paths::broker_id(broker)
                ),
            },
            Err(EnsembleError::NoNode) => self.broker_ended(broker, effects),
            _ => {}
        }
    }

    // RENAME broker_lives on_broker_up
    fn broker_lives(
        &mut self,
        broker: BrokerId,
        stat: Stat,
        address: BrokerAddress,
        effects: &mut Effects,
    ) {
        let created = stat.created;
        let known = self.brokers.get(&broker).map(|session| session.created);
        if known.is_some_and(|known| known != created) {
            self.broker_ended(broker, effects);
        }
        self.brokers
            .insert(broker, BrokerSession { created, address });
        if known != Some(created) && matches!(self.role, Role::Active(_)) {
            effects
                .events
                .push(StoreEvent::Session { broker, up: true });
        }
    }

    // RENAME broker_ended on_broker_down
    fn broker_ended(&mut self, broker: BrokerId, effects: &mut Effects) {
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
                self.get(Asked::Broker(broker), &paths::broker_id(broker), effects);
                if broker == self.settings.node && self.is_registered {
                    self.get(Asked::OwnRegistration, &paths::broker_id(broker), effects);
                }
            }
            Change::Deleted => {
                self.broker_ended(broker, effects);
                let waits = self.give_up_at != Instant::NEVER;
                if broker == self.settings.node && (self.is_registered || waits) {
                    // The znode was deleted manually, or the session that this node was waiting for
                    // has expired.
                    self.register(now, effects);
                }
            }
            Change::Children => {}
        }
    }
}
