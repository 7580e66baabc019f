//! Share groups (KIP-932), apart from their membership, which is in `groups`.
//!
//! | Module | This broker's role |
//! |---|---|
//! | `delivery` | Partition leader: hands out records and receives acknowledgements |
//! | `state` | Share coordinator: stores the outcomes in `__share_group_state` |
//! | `offsets` | Group coordinator: initializes, describes, resets and deletes that state |
//! | `client` | Sends the requests between these roles, also within this broker |

mod calls;
mod client;
pub(crate) mod delivery;
pub(crate) mod offsets;
pub(crate) mod state;

use std::collections::BTreeMap;
use std::sync::Arc;

use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::TimerEvent;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};
use types::{Instant, PartitionIndex, TopicId};

use crate::api::quotas::ClientQuotas;
use crate::discovery::Discovery;
use crate::groups::GroupCoordinator;

type PartitionKey = (TopicId, PartitionIndex);
type DelayedTask = Box<dyn FnOnce(&Arc<Shares>, &mut Context<'_>) + Send>;

/// The share groups that use this broker.
pub(crate) struct Shares {
    shared: Arc<Shared>,
    replicas: Arc<Replicas>,
    quotas: Arc<ClientQuotas>,
    discovery: Arc<Discovery>,
    groups: Arc<GroupCoordinator>,
    pub(crate) calls: Calls<Arc<Self>>,
    /// The last timer number, and the tasks of the timers that have not fired. A leaf lock.
    delayed: Mutex<(u64, BTreeMap<u64, DelayedTask>)>,
    /// A leaf lock.
    registry: Mutex<delivery::Registry>,
    counters: delivery::Counters,
}

impl Shares {
    pub(crate) fn new(
        (shared, replicas): (&Arc<Shared>, &Arc<Replicas>),
        quotas: &Arc<ClientQuotas>,
        discovery: &Arc<Discovery>,
        groups: &Arc<GroupCoordinator>,
        calls: &CallIds,
    ) -> Arc<Self> {
        Arc::new(Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            quotas: Arc::clone(quotas),
            discovery: Arc::clone(discovery),
            groups: Arc::clone(groups),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            delayed: Mutex::default(),
            registry: Mutex::default(),
            counters: delivery::Counters::default(),
        })
    }

    /// Runs `task` at the given time, with no lock held.
    fn run_at(
        &self,
        cx: &mut Context<'_>,
        at: Instant,
        task: impl FnOnce(&Arc<Self>, &mut Context<'_>) + Send + 'static,
    ) {
        let number = {
            let (last_number, tasks) = &mut *locked(&self.delayed);
            *last_number += 1;
            tasks.insert(*last_number, Box::new(task));
            *last_number
        };
        self.shared
            .deadlines
            .schedule(at, TimerEvent::Share(number), cx.out);
    }

    pub(crate) fn on_timer(self: &Arc<Self>, cx: &mut Context<'_>, number: u64) {
        let task = locked(&self.delayed).1.remove(&number);
        if let Some(task) = task {
            task(self, cx);
        }
    }
}

/// Groups partitions by topic, in the order of the keys.
fn by_topic<T>(items: impl IntoIterator<Item = (PartitionKey, T)>) -> Vec<(TopicId, Vec<T>)> {
    let mut topics: Vec<(TopicId, Vec<T>)> = Vec::new();
    for ((topic, _), item) in items {
        match topics.last_mut() {
            Some((last, items)) if *last == topic => items.push(item),
            _ => topics.push((topic, vec![item])),
        }
    }
    topics
}
