//! Replaces the log of a follower with a new copy of the leader's.
//!
//! The log is emptied only after the controller has recorded that this replica must not lead, and
//! only while another replica leads. Until the replica has reached the leader's high watermark, it
//! can lead only as a last resort, also after a restart. Its previous log is kept meanwhile, in
//! case the leader fails or is corrupt.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::PartitionRegistration;
use partition_log::LogError;
use replica_core::ReplicaEffects;
use types::{Now, Offset, Timestamp};

use crate::Replicas;
use crate::partitions::last_resort::is_known_incomplete;
use crate::partitions::{Completeness, CopyReason, HostedPartition, PartitionState};
use crate::reports::directory_assignments::LeadershipBlock;
use crate::runtime::context::Context;

/// Separates the next attempts of replicas that have left the ISR together. It exceeds the repair's
/// maximum backoff.
const RETRY_INTERVAL: Duration = Duration::from_secs(12);

impl Replicas {
    /// Performs the next step of copying a log again. Returns false if the log does not need a
    /// copy.
    pub(crate) fn advance_copy(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        registration: &PartitionRegistration,
    ) -> bool {
        let id = self.shared.id;
        let image = self.shared.image.load();
        let is_blocked = is_known_incomplete(&image, registration, id);
        let can_block = self.can_block_leadership(&image);
        let has_source = registration.has_other_leader(id);
        let is_needed = self.is_needed_for_writes(hosted);
        if let Err(error) = self.release_old_segments(cx.now, hosted, registration) {
            cx.effects.note_disk_failure(hosted, &error);
            return true;
        }
        let mut state = hosted.lock();
        if !can_block || registration.replicas == [id] {
            // If the marker cannot be removed, it is checked again at the next startup.
            let _ = state.log.clear_older_segment();
        }
        // The settings, the other brokers and the controller can change without the partition.
        if state.replica.leader_epoch() == registration.leader_epoch {
            state.check_last_resort(id, &image, registration);
        }
        let is_incomplete = state.is_incomplete();
        let other_isr_members = registration.in_sync.iter().filter(|it| **it != id).count();
        let is_new_copy = state.log.is_incomplete() || registration.adding_replicas.contains(&id);
        let is_outdated_backup = is_outdated_backup(&mut state, image.restore_time(id));
        match state.completeness {
            // Keep this log: it may be the only intact one if the leader has corrupt records.
            Completeness::Differs(difference @ CopyReason::MissedDeletions)
                if has_source && other_isr_members < 2 && !is_new_copy && !is_outdated_backup =>
            {
                state.completeness = Completeness::Complete;
                warn_not_copied(hosted, difference);
            }
            // The ISR has shrunk meanwhile, so stay in it or return. The repair tries again.
            Completeness::Differs(CopyReason::Unrepairable) if is_needed => {
                let rank = registration
                    .replicas
                    .iter()
                    .take_while(|it| **it != id)
                    .count();
                state.copy.not_before = cx.now.instant + RETRY_INTERVAL * rank as u32;
                state.completeness = Completeness::Complete;
            }
            Completeness::Differs(difference) if can_block && has_source => {
                state.copy.is_leaving_isr |= registration.in_sync.contains(&id)
                    && other_isr_members >= state.settings.topic.min_insync_replicas as usize;
                drop(state);
                let is_new = self.block_leadership(hosted, LeadershipBlock::Incomplete);
                if is_blocked && !is_new && self.is_directory_reported(hosted) {
                    self.begin_copy(cx, hosted, difference);
                }
                return true;
            }
            Completeness::Differs(difference) if !can_block && registration.leader != id => {
                // If the marker cannot be removed, it is checked again at the next startup.
                let _ = state.log.clear_lost_files();
                state.completeness = Completeness::Complete;
                warn_not_copied(hosted, difference);
            }
            // If no other replica leads, this log may be the best copy. Compare it again with the
            // log of the next leader.
            Completeness::Differs(_) => state.completeness = Completeness::Unchecked,
            _ => {}
        }
        state.copy.is_leaving_isr = false;
        let is_copying = state.log.is_incomplete();
        drop(state);
        if !is_incomplete {
            self.unblock_leadership(hosted, LeadershipBlock::Incomplete);
        } else if registration.in_sync.contains(&id) || registration.eligible_leaders.contains(&id)
        {
            // The leader added the replica back to the ISR before it saw the empty log.
            self.report_blocked_again(hosted);
        }
        is_incomplete || is_copying
    }

    /// Lets as many of `replicas` keep their previous logs restorable as their volumes have space
    /// for.
    pub(crate) fn limit_previous_logs<'a>(
        &self,
        cx: &mut Context<'_>,
        replicas: impl Iterator<Item = &'a Arc<HostedPartition>>,
    ) {
        let mut spare_bytes = BTreeMap::new();
        for hosted in replicas {
            let directory = hosted.directory();
            let sampled = || self.free_space.spare_bytes(directory).unwrap_or(u64::MAX);
            let spare = spare_bytes.entry(directory).or_insert_with(sampled);
            let limited = hosted.lock().limit_previous_log(spare);
            if let Err(error) = limited {
                cx.effects.note_disk_failure(hosted, &error);
            }
        }
    }

    /// Sets the segments from before a copy aside if the leader may lack their records, or deletes
    /// them if the copy needs their space and two other replicas can repair each other.
    fn release_old_segments(
        &self,
        now: Now,
        hosted: &HostedPartition,
        registration: &PartitionRegistration,
    ) -> Result<(), LogError> {
        let intact_copies = self
            .successors(&self.shared.image.load(), registration)
            .count();
        let mut state = hosted.lock();
        state.set_old_segments_aside(now)?;
        let elections = self
            .losses
            .elections(hosted.topic_id, hosted.name.partition);
        // An operator may have put a segment back because all replicas lack it.
        if intact_copies >= 2
            && state.log.is_incomplete()
            && state.log.previous_log_bytes().is_none()
            && !state.log.has_older_segment()
            && !state.may_need_previous_segments()
            && elections.last_unclean <= state.copy.epoch
        {
            state.log.drop_previous_below(Offset::MAX, now)?;
        }
        Ok(())
    }

    /// Returns whether a copy must wait, because it would take the ISR below its minimum. A log
    /// without its oldest records is copied anyway.
    pub(crate) fn is_needed_for_writes(&self, hosted: &HostedPartition) -> bool {
        let (image, state) = (self.shared.image.load(), hosted.lock());
        let min_isr = state.settings.topic.min_insync_replicas as usize;
        let partition = image.partition(hosted.topic_id, hosted.name.partition);
        !state.log.is_missing(state.log.log_start_offset())
            && partition.is_some_and(|it| {
                let others = it
                    .in_sync
                    .iter()
                    .filter(|it| **it != self.shared.id)
                    .count();
                match state.copy.is_leaving_isr {
                    true => others < min_isr,
                    false => it.in_sync.contains(&self.shared.id) && others + 1 == min_isr,
                }
            })
    }

    fn begin_copy(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>, reason: CopyReason) {
        let started = hosted.change(cx.now, &mut cx.effects, |state| {
            let started = state.replica.follower().is_some().then(|| {
                let emptied = state.begin_copy(cx.now, Offset::MAX);
                let (start, end) = (state.log.log_start_offset(), state.log.log_end_offset());
                state.replica.on_truncated(start, end);
                emptied.map(|()| state.completeness = Completeness::Complete)
            });
            (started, ReplicaEffects::default())
        });
        match started {
            None => return,
            Some(Ok(())) => tracing::warn!(
                name: "a replica is copied again", partition = %hosted.name,
                "copying this replica from its leader again, because {}", reason.reason()
            ),
            Some(Err(error)) if cx.effects.note_disk_failure(hosted, &error) => return,
            Some(Err(error)) => {
                tracing::warn!(partition = %hosted.name, %error,
                    "cannot empty a replica: trying again");
            }
        }
        self.resume_following(cx, hosted);
    }
}

/// Returns whether a log has missed deletions because it is from a backup. The leader retains
/// tombstones for a replica that is down, but not for its backup.
fn is_outdated_backup(state: &mut PartitionState, restore_time: Timestamp) -> bool {
    state.completeness == Completeness::Differs(CopyReason::MissedDeletions)
        && (state.log.has_lost_files()
            || (state.log.newest_timestamp()).is_ok_and(|it| it < Some(restore_time)))
}

fn warn_not_copied(hosted: &HostedPartition, difference: CopyReason) {
    tracing::warn!(
        partition = %hosted.name,
        "this replica may differ from its leader, because {}. To replace it, reassign the \
         partition", difference.reason()
    );
}
