//! Records the timeline events that only this broker knows: disk problems, data loss, and its
//! reasons for removing replicas from the ISR.

use std::collections::BTreeMap;
use std::path::Path;

use replica_core::{IsrState, Replica};
use timeline_core::{Cause, Change, Event, Kind};
use types::{BrokerId, Instant, Now, TopicPartition};

use crate::reports::directory_assignments::LeadershipBlock;
use crate::reports::withdrawals::HealthTransitions;
use crate::{Loss, Replicas};

fn change_of(name: &TopicPartition) -> Change {
    Change::of(name.topic.as_str(), name.partition.0)
}

/// The reasons for a batch of ISR removals, by removed broker and cause.
#[derive(Default)]
pub(crate) struct Explanations(BTreeMap<(BrokerId, Cause), Vec<Change>>);

impl Explanations {
    /// Explains the shrink that `replica` has just proposed. A follower has stopped fetching if it
    /// sent no fetch in the second half of the time since it was last caught up.
    pub(crate) fn add_shrink(&mut self, name: &TopicPartition, replica: &Replica, now: Instant) {
        let Some(leader) = replica.leader() else {
            return;
        };
        let IsrState::PendingShrink(_, leaving, proposal) = leader.in_sync() else {
            return;
        };
        for (id, progress) in leader.followers().filter(|(id, _)| leaving.contains(id)) {
            let lag = progress.caught_up_at().map(|at| now.since(at));
            let lag = lag.unwrap_or(replica.settings().lag_max);
            let cause = match progress.last_fetch_at() {
                Some(at) if now.since(at) < lag / 2 => Cause::FollowerLagged,
                _ => Cause::FollowerStoppedFetching,
            };
            let change = Change {
                epoch: proposal.partition_epoch.0,
                ..change_of(name)
            };
            self.0.entry((id, cause)).or_default().push(change);
        }
    }

    pub(crate) fn add_withdrawal(
        &mut self,
        name: &TopicPartition,
        broker: BrokerId,
        reason: LeadershipBlock,
    ) {
        let cause = match reason {
            LeadershipBlock::ClosedListener => Cause::ListenerClosed,
            LeadershipBlock::Corrupt => Cause::CorruptLog,
            LeadershipBlock::Frozen => Cause::FilesReplaced,
            LeadershipBlock::FullDisk => Cause::DiskFull,
            LeadershipBlock::Incomplete => Cause::IncompleteLog,
            LeadershipBlock::NoFileDescriptors => Cause::NoFileDescriptors,
            LeadershipBlock::NotOpen => return,
            LeadershipBlock::SlowDisk => Cause::DiskSlow,
        };
        self.0
            .entry((broker, cause))
            .or_default()
            .push(change_of(name));
    }
}

/// Returns the event for a failed log directory. It includes only the operating system's part of
/// the error, because the rest may name a topic.
#[must_use]
pub fn directory_failure(now: Now, broker: BrokerId, path: &Path, error: &str) -> Event {
    let mut parts = error
        .split([':', ';'])
        .filter(|it| it.contains("(os error "));
    let os_error = parts.find_map(|it| it.split_inclusive(')').next());
    let detail = match os_error {
        Some(os_error) => format!("{}: {}", path.display(), os_error.trim()),
        None => path.display().to_string(),
    };
    Event {
        detail,
        ..Event::new(now.wall.0, Kind::Disk, Cause::DiskFailed, vec![broker.0])
    }
}

impl Replicas {
    pub(crate) fn record_explanations(&self, now: Now, explanations: Explanations) {
        for ((broker, cause), changes) in explanations.0 {
            let event = Event::new(now.wall.0, Kind::Explanation, cause, vec![broker.0]);
            self.shared.timeline.record(Event { changes, ..event });
        }
    }

    fn disk_event(&self, now: Now, cause: Cause) -> Event {
        Event::new(now.wall.0, Kind::Disk, cause, vec![self.shared.id.0])
    }

    /// Records the directories in which `problem` has started or ended.
    pub(crate) fn record_disk_health(
        &self,
        now: Now,
        problem: Cause,
        transitions: &HealthTransitions,
    ) {
        let impaired = transitions.impaired.iter().map(|it| (*it, problem));
        let recovered = transitions
            .recovered
            .iter()
            .map(|it| (*it, Cause::DiskRecovered));
        for (index, cause) in impaired.chain(recovered) {
            if let Some(directory) = self.online_directory(index) {
                let detail = directory.path().display().to_string();
                self.shared.timeline.record(Event {
                    detail,
                    ..self.disk_event(now, cause)
                });
            }
        }
    }

    /// Records that a disk operation has started or stopped hanging.
    pub fn record_hang(&self, now: Now) {
        let cause = match self.hung_disks.is_hung() {
            true => Cause::DiskHung,
            false => Cause::DiskRecovered,
        };
        self.shared.timeline.record(self.disk_event(now, cause));
    }

    /// Records the corruption or repair of one log.
    pub(crate) fn record_log_health(&self, now: Now, cause: Cause, name: &TopicPartition) {
        let changes = vec![change_of(name)];
        self.shared.timeline.record(Event {
            changes,
            ..self.disk_event(now, cause)
        });
    }

    pub(crate) fn record_loss(&self, loss: &Loss) {
        let cause = match loss.is_unclean {
            true => Cause::UncleanElection,
            false => Cause::Unknown,
        };
        let (first, last) = (loss.offsets.start, loss.offsets.end.0 - 1);
        let detail = format!(
            "lost offsets {first} to {last} (record count {})",
            loss.extent.records
        );
        self.shared.timeline.record(Event {
            changes: vec![Change {
                detail,
                ..change_of(&loss.partition)
            }],
            ..Event::new(loss.at.0, Kind::DataLoss, cause, vec![self.shared.id.0])
        });
    }
}
