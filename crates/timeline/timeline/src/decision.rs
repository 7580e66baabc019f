//! Derives an event from the metadata before and after a controller decision.

use metadata::{BrokerChange, Delta, Image, LeaderRecoveryState, PartitionRegistration, Position};
use timeline_core::{Cause, Change, Election, Event, Kind, LogSpan, PartitionState};
use types::{BrokerId, Timestamp};

/// The reason for a controller decision.
#[derive(Clone, Debug)]
pub struct Trigger {
    pub cause: Cause,
    /// The brokers that the cause refers to.
    pub brokers: Vec<BrokerId>,
}

impl Trigger {
    #[must_use]
    pub fn new(cause: Cause, brokers: &[BrokerId]) -> Self {
        Self {
            cause,
            brokers: brokers.to_vec(),
        }
    }
}

#[derive(Debug)]
pub struct CommittedDecision {
    pub at: Timestamp,
    pub trigger: Trigger,
    pub before: Image,
    pub after: Image,
    /// The end of the commit that contained the decision.
    pub committed_at: Position,
}

impl CommittedDecision {
    /// Returns `None` if the decision changed nothing that the timeline shows.
    pub(crate) fn into_event(self) -> Option<Event> {
        let delta = Delta::between(&self.before, &self.after);
        let brokers = delta.brokers.iter();
        let (mut nodes, kinds): (Vec<BrokerId>, Vec<Kind>) = brokers
            .filter_map(|(id, change)| Some((*id, broker_event(change)?)))
            .unzip();
        let changes: Vec<Change> = partition_changes(&delta).collect();
        if nodes.is_empty() {
            changes.first()?;
            nodes = self.trigger.brokers;
        }
        let kind = kinds.into_iter().min().unwrap_or(Kind::Partitions);
        Some(Event {
            span: Some(log_span(self.before.position(), self.committed_at)),
            changes,
            ..Event::new(self.at.0, kind, self.trigger.cause, ids(&nodes))
        })
    }
}

/// Returns whether the controller records an event for any change in `delta`.
#[must_use]
pub fn has_events(delta: &Delta) -> bool {
    delta.brokers.values().any(|it| broker_event(it).is_some())
        || partition_changes(delta).next().is_some()
}

#[must_use]
pub fn log_span(after: Position, through: Position) -> LogSpan {
    LogSpan {
        after: (after.epoch.0, after.offset.0),
        through: (through.epoch.0, through.offset.0),
    }
}

fn broker_event(change: &BrokerChange) -> Option<Kind> {
    let Some(after) = &change.after else {
        return Some(Kind::BrokerUnregistered);
    };
    let Some(before) = change.before.as_ref().filter(|it| it.epoch == after.epoch) else {
        return Some(Kind::BrokerRegistered);
    };
    match (before.fenced, after.fenced) {
        (false, true) => Some(Kind::BrokerFenced),
        (true, false) => Some(Kind::BrokerUnfenced),
        _ => (before.is_active() && !after.is_active()).then_some(Kind::BrokerStopping),
    }
}

fn partition_changes(delta: &Delta) -> impl Iterator<Item = Change> {
    delta.topics.values().flat_map(|topic| {
        topic.partitions.iter().filter_map(|(index, change)| {
            let old = change.before.as_ref()?;
            let (before, after) = (partition_state(old), partition_state(&change.after));
            let election = election(old, &change.after);
            (before != after || election.is_some()).then(|| Change {
                epoch: old.partition_epoch.0,
                before,
                after,
                election,
                ..Change::of(topic.name.as_str(), index.0)
            })
        })
    })
}

fn election(before: &PartitionRegistration, after: &PartitionRegistration) -> Option<Election> {
    let is_recovering =
        |it: &PartitionRegistration| it.leader_recovery_state == LeaderRecoveryState::Recovering;
    let leader = after.has_leader().then_some(after.leader)?;
    if is_recovering(after) && !is_recovering(before) {
        Some(Election::Unclean)
    } else if leader == before.leader {
        None
    } else if before.eligible_leaders.contains(&leader) {
        Some(Election::Elr)
    } else if is_recovering(after) && !before.in_sync.contains(&leader) {
        Some(Election::Unclean)
    } else {
        Some(Election::Isr)
    }
}

fn partition_state(partition: &PartitionRegistration) -> PartitionState {
    let mut isr = ids(&partition.in_sync);
    isr.sort_unstable();
    PartitionState {
        leader: partition.has_leader().then_some(partition.leader.0),
        isr,
        replicas: ids(&partition.replicas),
        is_reassigning: !partition.adding_replicas.is_empty()
            || !partition.removing_replicas.is_empty(),
    }
}

fn ids(brokers: &[BrokerId]) -> Vec<i32> {
    brokers.iter().map(|id| id.0).collect()
}
