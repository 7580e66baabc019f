//! Reads the leader's log once before a compacted log is replaced by a copy of it.
//!
//! The copy would stop at any corruption in the leader's log. The leader could not repair that from
//! this replica's old segments, because they are compacted differently.

use metadata::PartitionRegistration;
use protocol::ErrorCode;
use records::Batch;
use types::Offset;

use super::wire::{decode_batches, has_error, repair_request};
use super::{COPY_POLL_ATTEMPTS, FETCH_BYTES_MAX, RepairFetch};
use crate::partitions::{Completeness, CopyReason, HostedPartition};
use crate::reports::directory_assignments::LeadershipBlock;
use crate::runtime::context::Context;
use crate::{Replicas, locked};

impl Replicas {
    /// Marks the log for a copy if the leader can serve all of its offsets. A failed
    /// check resumes with a later repair attempt.
    pub(super) fn check_leader_for_copy(
        &self,
        cx: &mut Context<'_>,
        hosted: &HostedPartition,
        mut fetch: RepairFetch,
    ) {
        if !fetch.is_from_leader || cx.now.instant < hosted.lock().copy.not_before {
            return self.schedule_repair_retry(cx, fetch.key);
        }
        if self.is_needed_for_writes(hosted) {
            // The leader would keep sending consumers here.
            if self.shared.config.replica.reads_by_rack
                && !hosted.lock().log.corrupt_ranges().is_empty()
            {
                self.block_leadership(hosted, LeadershipBlock::Corrupt);
            }
            tracing::warn!(partition = %hosted.name,
                "not copying this replica again, because the ISR would fall below \
                 min.insync.replicas: add a replica with `highwater topic reassign`");
            return self.schedule_repair_retry(cx, fetch.key);
        }
        let checked = locked(&self.repairs.state)
            .get_mut(&fetch.key)
            .and_then(|it| it.checked.take());
        let checked_end = checked
            .filter(|(leader, _)| *leader == fetch.source)
            .map(|(_, end)| end);
        fetch.fetch_offset = checked_end
            .unwrap_or_default()
            .max(hosted.lock().log.local_start_offset());
        let end = hosted.lock().log.log_end_offset();
        self.read_leader(cx, hosted, fetch, end);
    }

    fn read_leader(
        &self,
        cx: &mut Context<'_>,
        hosted: &HostedPartition,
        mut fetch: RepairFetch,
        end: Offset,
    ) {
        let image = self.shared.image.load();
        if image
            .partition(fetch.key.0, fetch.key.1)
            .is_none_or(|it| it.leader != fetch.source)
        {
            return self.schedule_repair_retry(cx, fetch.key);
        }
        if fetch.fetch_offset >= end {
            hosted.lock().completeness = Completeness::Differs(CopyReason::Unrepairable);
            if let Some(state) = locked(&self.repairs.state).get_mut(&fetch.key) {
                state.attempts = COPY_POLL_ATTEMPTS;
            }
            return self.schedule_repair_retry(cx, fetch.key);
        }
        let Some(to) = self.repair_target(fetch.source) else {
            return self.pause_leader_check(cx, fetch);
        };
        self.calls.send(
            cx,
            to,
            repair_request(fetch.key, fetch.fetch_offset, FETCH_BYTES_MAX),
            move |replicas, cx, response| {
                let Some(hosted) = replicas.replica_to_repair(fetch.key, fetch.serial) else {
                    return;
                };
                let has_storage_error = has_error(&response, ErrorCode::KafkaStorageError);
                let batches = decode_batches(&response).unwrap_or_default();
                match valid_end(&batches).filter(|it| *it > fetch.fetch_offset) {
                    Some(next) => {
                        fetch.fetch_offset = next;
                        replicas.read_leader(cx, &hosted, fetch, end);
                    }
                    None => {
                        if has_storage_error || !batches.is_empty() {
                            replicas.on_leader_corrupt(&hosted, &fetch);
                        }
                        replicas.pause_leader_check(cx, fetch);
                    }
                }
            },
        );
    }

    /// Returns whether a follower could serve deleted keys, and its leader may be intact.
    pub(super) fn must_withdraw(
        &self,
        hosted: &HostedPartition,
        registration: &PartitionRegistration,
    ) -> bool {
        let key = (hosted.topic_id, hosted.name.partition);
        let corrupt_leader = locked(&self.repairs.state)
            .get(&key)
            .and_then(|it| it.corrupt_leader);
        corrupt_leader != Some(registration.leader)
            && !self.has_withdrawn(hosted, registration)
            && hosted.lock().log.has_older_segment()
    }

    /// Lets a log with an older segment lead, unless a third replica can.
    fn on_leader_corrupt(&self, hosted: &HostedPartition, fetch: &RepairFetch) {
        let image = self.shared.image.load();
        let has_third = image
            .partition(fetch.key.0, fetch.key.1)
            .is_none_or(|it| self.successors(&image, it).any(|id| id != fetch.source));
        if has_third || !hosted.lock().log.corrupt_ranges().is_empty() {
            return;
        }
        self.unblock_leadership(hosted, LeadershipBlock::Corrupt);
        if let Some(state) = locked(&self.repairs.state).get_mut(&fetch.key) {
            state.corrupt_leader = Some(fetch.source);
        }
    }

    fn pause_leader_check(&self, cx: &mut Context<'_>, fetch: RepairFetch) {
        if let Some(state) = locked(&self.repairs.state).get_mut(&fetch.key) {
            state.checked = Some((fetch.source, fetch.fetch_offset));
        }
        self.schedule_repair_retry(cx, fetch.key);
    }
}

/// Returns the offset after the leading batches with valid checksums.
fn valid_end(batches: &[Batch]) -> Option<Offset> {
    let valid = batches.iter().take_while(|it| it.verify_crc().is_ok());
    valid.last().map(|it| it.header().next_offset())
}
