//! Remembers the logs that stand in for better ones, which may still exist.
//!
//! Only the first start can recognize such a *substitute*. It is *pending* until its replica has
//! caught up. If the partition instead gets a leader without its last complete log, that is a
//! *loss*, of which health warns until the operator accepts it.

mod file;
mod rewinds;

use std::collections::{BTreeMap, BTreeSet};

use metadata::{ACCEPTED_LOGS_SETTING, Delta, Image, PartitionRegistration};
use partition_log::{EndPosition, LogDirectory};
use types::{BrokerEpoch, BrokerId, DirectoryId, LeaderEpoch, Offset, TopicId, TopicPartition};

use super::HostedPartition;
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

/// Stands for a missing directory that the metadata does not name.
pub(super) const UNKNOWN_ORIGINAL: DirectoryId = DirectoryId::from_u128(u128::MAX);

/// Why a log stands in for another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cause {
    /// The log is empty or a former one, and the assigned directory is gone. That volume may just
    /// not be mounted.
    MissingDirectory,
    /// The log ends below the offsets that were checkpointed for it.
    MissingEnd,
    /// The broker has used another copy since it last used this one.
    OlderCopy,
    /// The directory was restored from a backup without this log.
    NotRestored,
}

impl Cause {
    /// Returns the kind and the text of the warning.
    pub(crate) fn warning(self) -> (&'static str, &'static str) {
        match self {
            Self::MissingDirectory => (
                "set_aside_volume",
                "it was the last complete replica, and its former log directory is missing. If \
                 that volume still exists, stop the broker and mount it",
            ),
            Self::MissingEnd => (
                "set_aside_files",
                "it was the last complete replica, and the broker has started without the files \
                 of its newest records",
            ),
            Self::OlderCopy => (
                "set_aside_outdated",
                "the broker has started with an older copy of its log than in the run before, or \
                 with a snapshot: records that were written only to the other copy are missing",
            ),
            Self::NotRestored => (
                "set_aside_backup",
                "it started empty after the restore, because no backup had its log",
            ),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Substitute {
    pub(crate) cause: Cause,
    /// The directory of the better log, if that directory is gone.
    pub(super) original: Option<DirectoryId>,
    /// The broker's run before the original went missing, or `NONE`.
    pub(super) previous_epoch: BrokerEpoch,
    /// Where the log ended when it became a substitute.
    pub(super) end: EndPosition,
    pub(super) end_offset: Offset,
    /// Whether no other replica was known to be complete.
    pub(crate) is_last_copy: bool,
}

impl Substitute {
    /// Returns whether the ISR or the ELR has this log. Until the controller knows its directory,
    /// they refer to the original.
    fn counts_as_complete(self, local: BrokerId, partition: &PartitionRegistration) -> bool {
        partition.counts_as_complete(local)
            && self
                .original
                .is_none_or(|it| partition.directory(local) != Some(it))
    }

    /// Returns whether nothing was appended to a log that ends at `end`. It may have rolled.
    pub(super) fn is_unchanged(self, end: EndPosition) -> bool {
        end == self.end || (end.segment, end.bytes) == (self.end_offset, 0)
    }

    /// Returns whether `directory` may be that of the better log.
    pub(super) fn may_await(self, directory: &LogDirectory) -> bool {
        self.original
            .is_some_and(|it| it == directory.id() || it == UNKNOWN_ORIGINAL)
    }

    /// Returns whether the log was left behind when its replica moved to another directory.
    pub(crate) fn is_old_duplicate(self) -> bool {
        self.cause == Cause::OlderCopy && self.original.is_some()
    }
}

/// The origin of a log that could not be opened. A restart would erase the evidence.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Unopened {
    Outdated,
    /// The operator has declared a restore.
    Restored,
}

#[derive(Debug, Default)]
pub(crate) struct Substitutes {
    /// A leaf lock.
    state: Mutex<State>,
    /// Held while the files are written.
    write_lock: Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    pending: BTreeMap<PartitionKey, Substitute>,
    /// The losses of each partition, oldest first.
    losses: BTreeMap<PartitionKey, Vec<Substitute>>,
    /// The replicas that had left this broker before a restore. They show that a partition that is
    /// in no backup had a log.
    moves: BTreeSet<PartitionKey>,
    /// The leaderless partitions whose log is back after a run without its directory.
    returned: BTreeSet<PartitionKey>,
    unopened: BTreeMap<PartitionKey, Unopened>,
    /// The leader epochs in which this run first requested rewinds.
    rewinds: BTreeMap<PartitionKey, LeaderEpoch>,
    /// Whether the active controller records rewinds. Kafka and earlier releases do not.
    are_rewinds_recorded: bool,
    /// Whether any metadata has been applied.
    has_metadata: bool,
    /// Whether the files are outdated.
    has_changed: bool,
    /// Whether a substitute was opened since the last blocking write.
    has_opened_log: bool,
    /// Whether a write is scheduled, and has not begun.
    is_write_queued: bool,
}

impl State {
    fn len(&self) -> usize {
        let keys = self.moves.len() + self.returned.len() + self.unopened.len();
        self.pending.len() + self.losses.len() + keys
    }

    fn add_loss(&mut self, key: PartitionKey, loss: Substitute) {
        let losses = self.losses.entry(key).or_default();
        losses.retain(|it| (it.cause, it.original) != (loss.cause, loss.original));
        losses.push(loss);
    }
}

/// Replaces or removes an entry, and returns whether the map has changed.
fn set_entry<T: Copy + PartialEq>(
    map: &mut BTreeMap<PartitionKey, T>,
    key: PartitionKey,
    value: Option<T>,
) -> bool {
    let before = match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
    before != value
}

impl Substitutes {
    pub(crate) fn pending(&self, key: PartitionKey) -> Option<Substitute> {
        locked(&self.state).pending.get(&key).copied()
    }

    /// Returns the losses of a partition, and then its pending substitute.
    pub(crate) fn all(&self, key: PartitionKey) -> Vec<Substitute> {
        let state = locked(&self.state);
        let losses = state.losses.get(&key).into_iter().flatten();
        losses.chain(state.pending.get(&key)).copied().collect()
    }

    pub(crate) fn was_moved(&self, key: PartitionKey) -> bool {
        locked(&self.state).moves.contains(&key)
    }

    pub(crate) fn has_returned(&self, key: PartitionKey) -> bool {
        locked(&self.state).returned.contains(&key)
    }

    pub(super) fn set_returned(&self, key: PartitionKey, has_returned: bool) {
        let mut state = locked(&self.state);
        state.has_changed |= match has_returned {
            true => state.returned.insert(key),
            false => state.returned.remove(&key),
        };
    }

    pub(super) fn unopened(&self, key: PartitionKey) -> Option<Unopened> {
        locked(&self.state).unopened.get(&key).copied()
    }

    pub(super) fn set_unopened(&self, key: PartitionKey, unopened: Option<Unopened>) {
        let state = &mut *locked(&self.state);
        state.has_changed |= set_entry(&mut state.unopened, key, unopened);
    }

    pub(super) fn add_move(&self, key: PartitionKey) {
        let mut state = locked(&self.state);
        state.has_changed |= state.moves.insert(key);
    }

    /// Returns the one of `holders` with the longest log, if the `assigned` one has a substitute to
    /// which nothing was written.
    pub(crate) fn returned_original(
        &self,
        (topic, name): (TopicId, &TopicPartition),
        holders: &[(usize, &LogDirectory)],
        assigned: Option<usize>,
    ) -> Option<usize> {
        let key = (topic, name.partition);
        let substitute = self
            .all(key)
            .into_iter()
            .rfind(|it| it.original.is_some())?;

        let is_unchanged = match holders.iter().find(|(index, _)| Some(*index) == assigned) {
            Some((_, holder)) => substitute.is_unchanged(holder.end_position(name).ok()?),
            None => assigned.is_some() || self.pending(key).is_some(),
        };
        let others = holders.iter().filter(|(index, _)| Some(*index) != assigned);
        let (end, is_original, index) = others
            .filter_map(|(index, it)| {
                Some((
                    it.end_position(name).ok()?,
                    substitute.may_await(it),
                    *index,
                ))
            })
            .max()?;
        // An original of the same length shows that nothing was lost.
        let is_as_good = is_original
            && end == substitute.end
            && self.pending(key).is_some_and(|it| {
                it.cause == Cause::MissingDirectory || it.original == Some(UNKNOWN_ORIGINAL)
            });
        (is_unchanged && (end > substitute.end || is_as_good)).then_some(index)
    }

    /// Replaces or removes the pending substitute of a partition.
    pub(super) fn set_pending(&self, key: PartitionKey, substitute: Option<Substitute>) {
        let state = &mut *locked(&self.state);
        state.has_changed |= set_entry(&mut state.pending, key, substitute);
    }

    pub(super) fn remove_losses(&self, key: PartitionKey, matches: impl Fn(&Substitute) -> bool) {
        let state = &mut *locked(&self.state);
        if let Some(losses) = state.losses.get_mut(&key) {
            state.has_changed |= losses.extract_if(.., |it| matches(it)).count() > 0;
        }
    }

    /// Updates the pending substitute of a replica that has just applied `partition`.
    pub(super) fn update(
        &self,
        local: BrokerId,
        hosted: &HostedPartition,
        partition: &PartitionRegistration,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        if partition.has_leader() {
            self.set_returned(key, false);
        }
        let Some(mut substitute) = self.pending(key) else {
            return;
        };
        let is_sole = partition.replicas == [local];
        let was_last_leader =
            partition.has_no_complete_replica() && partition.last_leader() == Some(local);
        let is_new_last_copy = !substitute.is_last_copy
            && match substitute.cause {
                // Another broker's backup may have the log.
                Cause::NotRestored => partition.leader == local,
                _ => is_sole || was_last_leader,
            };
        substitute.is_last_copy |= is_new_last_copy;
        if !substitute.is_last_copy {
            if substitute.counts_as_complete(local, partition)
                && !hosted.lock().log.has_lost_files()
            {
                self.set_pending(key, None);
            }
            return;
        }
        // A restore needs no rewind, and its backup also lacks the logs that were never written.
        if substitute.cause != Cause::NotRestored && (is_new_last_copy || !partition.has_leader()) {
            self.request_rewind(hosted, partition, substitute.cause);
        }
        if is_sole || partition.has_leader() {
            locked(&self.state).add_loss(key, substitute);
        }
        let is_pending = !partition.has_leader() || self.awaits_rewind(local, key, partition);
        self.set_pending(key, is_pending.then_some(substitute));
    }

    /// Forgets the entries that a change of the metadata makes obsolete. A broker that was down
    /// ignores an acceptance, because the operator could not see its losses.
    pub(super) fn apply(&self, local: BrokerId, image: &Image, delta: &Delta) {
        let mut state = locked(&self.state);
        let count = state.len();
        let is_first = !std::mem::replace(&mut state.has_metadata, true);
        if is_first || !delta.removed_topics.is_empty() {
            state
                .losses
                .retain(|key, _| image.partition(key.0, key.1).is_some());
            state
                .moves
                .retain(|key| image.partition(key.0, key.1).is_some());
            let is_hosted = |key: &PartitionKey| {
                image
                    .partition(key.0, key.1)
                    .is_some_and(|it| it.replicas.contains(&local))
            };
            state.pending.retain(|key, _| is_hosted(key));
            state.returned.retain(is_hosted);
            state.unopened.retain(|key, _| is_hosted(key));
        }
        if delta.sets_cluster_default(image, ACCEPTED_LOGS_SETTING) && !is_first {
            state.losses.clear();
            state.moves.clear();
        }
        state.has_changed |= state.len() < count;
    }
}

impl Replicas {
    /// Returns whether a log that ends at `end` is the only one, and an unwritten substitute for
    /// one in a missing directory.
    pub fn awaits_original(&self, hosted: &HostedPartition, end: Offset) -> bool {
        let key = (hosted.topic_id, hosted.name.partition);
        self.substitutes
            .all(key)
            .last()
            .is_some_and(|it| it.original.is_some() && it.end_offset == end)
            && self
                .shared
                .image
                .load()
                .partition(key.0, key.1)
                .is_some_and(|it| it.replicas.len() == 1)
    }
}
