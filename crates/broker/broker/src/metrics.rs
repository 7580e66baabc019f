//! Exports the broker's metrics.
//!
//! Updating a counter takes no lock. A scrape briefly locks each partition in turn.

use group_core::{GroupState, ListedState};
use metadata::Image;
use metrics::{Exposition, metric};

use crate::broker::Broker;

impl Broker {
    pub fn expose(&self, text: &mut Exposition) {
        let image = self.shared.image.load();
        let partitions = self.replicas.partitions.all();
        self.replicas.expose(text, &partitions, &image);
        text.value(&metric::BROKER_STATE, broker_state_code(self, &image));
        text.value(&metric::BROKER_METADATA_OFFSET, image.position().offset.0);
        self.shared.counters.expose(text, &partitions);
        self.replicas.expose_tiering(text, &partitions);
        let sessions = &self.fetches.sessions;
        text.value(&metric::FETCH_SESSIONS, sessions.count());
        text.value(&metric::FETCH_SESSION_EVICTIONS, sessions.evictions());
        self.quotas.expose(text);
        expose_groups(self, text);
        self.shares.expose(text);
        self.lag_exporter.expose(text);
        expose_transactions(self, text);
    }
}

/// Returns the value of Kafka's `BrokerState`: 1 (starting), 3 (running) or 6 (pending controlled
/// shutdown).
fn broker_state_code(broker: &Broker, image: &Image) -> u64 {
    if broker.lifecycle.is_stopping() {
        6
    } else if image.is_active(broker.shared.id) {
        3
    } else {
        1
    }
}

fn expose_groups(broker: &Broker, text: &mut Exposition) {
    let mut states = Vec::new();
    // The counts are incomplete while a partition is loading.
    let _ = broker
        .group_coordinator
        .read_all(|groups| states.extend(groups.list().map(|it| it.state)));
    text.value(&metric::GROUPS, states.len());
    for protocol in ["classic", "consumer", "share", "streams"] {
        let count = states
            .iter()
            .filter(|it| it.group_type() == protocol)
            .count();
        text.labelled(&metric::GROUPS_BY_PROTOCOL, &[protocol], count);
    }
    for (metric, state) in [
        (&metric::GROUPS_PREPARING, GroupState::PreparingRebalance),
        (&metric::GROUPS_COMPLETING, GroupState::CompletingRebalance),
        (&metric::GROUPS_STABLE, GroupState::Stable),
        (&metric::GROUPS_EMPTY, GroupState::Empty),
        (&metric::GROUPS_DEAD, GroupState::Dead),
    ] {
        let state = ListedState::Classic(state);
        let count = states.iter().filter(|it| **it == state).count();
        text.value(metric, count);
    }
}

fn expose_transactions(broker: &Broker, text: &mut Exposition) {
    let (mut open, mut oldest) = (0, None);
    let (mut waiting, mut unrecorded) = (0, 0);
    // The counts are incomplete while a partition is loading.
    let _ = broker.txn_coordinator.read_all(|transactions| {
        for transaction in transactions.open_transactions() {
            open += 1;
            let started = transaction.started_at.0 / 1000;
            oldest = Some(oldest.map_or(started, |oldest: i64| oldest.min(started)));
        }
        let backlog = transactions.completion_backlog();
        waiting += backlog.marker_retries;
        unrecorded += backlog.record_retries;
    });
    text.value(&metric::TRANSACTIONS_OPEN, open);
    if let Some(oldest) = oldest {
        text.value(&metric::TRANSACTIONS_OLDEST, oldest);
    }
    text.value(&metric::MARKERS_WITHOUT_LEADER, waiting);
    text.value(&metric::MARKERS_UNRECORDED, unrecorded);
    let backlog = broker.hanging_transactions.late_partitions();
    text.value(&metric::LATE_TRANSACTIONS, backlog);
}
