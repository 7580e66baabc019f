//! Delivers the records of the partitions that this broker leads to share groups.
//!
//! Each group has one lock, which covers its sessions, its share partitions and its waiting
//! requests, and is taken before a partition's lock. Every event changes the group and then runs
//! [`Group::advance`], which completes the requests that can be completed. Requests to other
//! brokers are sent after the lock is released.
//!
//! A request first waits until its acknowledgements are stored, and then for records.

mod acquire;
mod batches;
mod dead_letters;
mod group;
pub(crate) mod handlers;
mod partitions;
mod response;
mod sessions;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use environment::ConnectionId;
use metrics::{Counter, Exposition, metric};
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::sync::Mutex;

use self::group::{Group, Turn};
use super::{PartitionKey, Shares};

/// The groups that have sessions or unfinished work on this broker.
#[derive(Default)]
pub(super) struct Registry {
    groups: BTreeMap<Arc<str>, Arc<Mutex<Group>>>,
    /// The group and member of each session, by the connection that used it last.
    sessions: BTreeSet<(ConnectionId, Arc<str>, Arc<str>)>,
    last_serial: u64,
}

#[derive(Default)]
pub(super) struct Counters {
    delivered: Counter,
    accepted: Counter,
    released: Counter,
    rejected: Counter,
    dead_letters: Counter,
    dropped_dead_letters: Counter,
}

impl Shares {
    /// Runs `act` on a group, and then everything that follows from it.
    fn with_group<T>(
        self: &Arc<Self>,
        cx: &mut Context<'_>,
        id: &str,
        act: impl FnOnce(&mut Group, &mut Turn<'_, '_>) -> T,
    ) -> T {
        loop {
            let entry = {
                let groups = &mut locked(&self.registry).groups;
                groups.get(id).cloned().unwrap_or_else(|| {
                    let group = Arc::new(Mutex::new(Group::new(id.into())));
                    groups.insert(id.into(), Arc::clone(&group));
                    group
                })
            };
            let mut group = locked(&entry);
            if group.is_removed {
                continue;
            }
            let mut turn = group.begin_turn(self, cx);
            let result = act(&mut group, &mut turn);
            group.advance(&mut turn);
            if group.is_unused() {
                group.is_removed = true;
                locked(&self.registry).groups.remove(id);
            }
            let id = Arc::clone(&group.id);
            drop(group);
            turn.send_requests(&id);
            return result;
        }
    }

    /// Lets the waiting requests of a group read a partition that has changed.
    pub(crate) fn on_partition_changed(
        self: &Arc<Self>,
        cx: &mut Context<'_>,
        id: &str,
        key: PartitionKey,
    ) {
        self.with_group(cx, id, |group, _| group.on_partition_changed(key));
    }

    /// Ends the sessions of a closed connection, which releases their records.
    pub(crate) fn remove_connection(
        self: &Arc<Self>,
        cx: &mut Context<'_>,
        connection: ConnectionId,
    ) {
        let sessions: Vec<_> = {
            let sessions = &locked(&self.registry).sessions;
            if sessions.is_empty() {
                return;
            }
            let from_connection = sessions.range((connection, "".into(), "".into())..);
            from_connection
                .take_while(|it| it.0 == connection)
                .cloned()
                .collect()
        };
        for (_, id, member) in sessions {
            self.with_group(cx, &id, |group, turn| {
                group.on_disconnected(&member, connection, turn)
            });
        }
    }

    pub(crate) fn expose(&self, text: &mut Exposition) {
        text.value(
            &metric::SHARE_SESSIONS,
            locked(&self.registry).sessions.len(),
        );
        let counters = &self.counters;
        text.value(&metric::SHARE_DELIVERED, counters.delivered.sum());
        for (kind, counter) in [
            ("Accept", &counters.accepted),
            ("Release", &counters.released),
            ("Reject", &counters.rejected),
        ] {
            text.labelled(&metric::SHARE_ACKNOWLEDGEMENTS, &[kind], counter.sum());
        }
        text.value(&metric::SHARE_DEAD_LETTERS, counters.dead_letters.sum());
        text.value(
            &metric::SHARE_DROPPED_DEAD_LETTERS,
            counters.dropped_dead_letters.sum(),
        );
    }
}
