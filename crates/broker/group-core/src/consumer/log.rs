//! Keeps consumer groups in step with the log and the cluster metadata: loading, appends, commits,
//! rejected batches and topic changes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use coordinator_core::{Step, WriteFailure};
use types::{Instant, TopicName};

use super::ConsumerGroups;
use crate::{ClusterView, ConsumerRecord, GroupId, GroupRecord, Groups, MemberId};

/// Time for which a group starts no jobs after the log has rejected the result of one.
const JOB_PAUSE_AFTER_REJECTION: Duration = Duration::from_secs(10);

impl ConsumerGroups {
    /// Applies a record while the log is being loaded.
    pub(crate) fn replay(&mut self, id: &GroupId, record: &ConsumerRecord) {
        if *record == ConsumerRecord::Epoch(None) {
            // This tombstone is the last of a deletion. Compaction may have removed the others
            // after their values were loaded.
            self.groups.remove(id);
            self.missing_tombstones.remove(id);
        } else {
            let group = self.groups.entry(id.clone()).or_default();
            group.committed.apply(record.clone());
            self.remove_if_unused(id);
        }
    }

    /// Drops a consumer group during loading, because a later record has made it a classic group.
    pub(crate) fn discard_superseded(&mut self, id: &GroupId) {
        if let Some(group) = self.groups.remove(id) {
            let tombstones = self.missing_tombstones.entry(id.clone()).or_default();
            tombstones.extend(group.committed.tombstones());
        }
    }

    /// Returns the tombstones of a superseded consumer group, which would come back once the
    /// classic group's record is gone. They must follow that record's tombstone, because Kafka
    /// fails to load a log in which they apply to a classic group.
    pub(crate) fn missing_tombstones(&self, id: &GroupId) -> impl Iterator<Item = GroupRecord> {
        let tombstones = self.missing_tombstones.get(id).into_iter().flatten();
        tombstones.map(|tombstone| GroupRecord::Consumer {
            group: id.clone(),
            record: tombstone.clone(),
        })
    }

    pub(crate) fn on_written(&mut self, id: &GroupId, record: &ConsumerRecord) {
        if *record == ConsumerRecord::Epoch(None) {
            self.missing_tombstones.remove(id);
        }
        let group = self.groups.entry(id.clone()).or_default();
        group.on_written(record);
    }

    pub(crate) fn on_committed(&mut self, id: &GroupId, record: &ConsumerRecord) {
        if let Some(group) = self.groups.get_mut(id) {
            group.on_committed(record);
        }
        self.remove_if_unused(id);
    }
}

impl Groups {
    /// Replaces the cluster metadata. `changed_topics` must include every topic that was created,
    /// deleted, or has different partitions or racks. The affected groups rebalance at their next
    /// heartbeat.
    pub fn update_cluster(&mut self, cluster: Arc<dyn ClusterView>, changed_topics: &[TopicName]) {
        let is_new_topic = |topic: &TopicName| {
            let id = cluster.topic_id(topic);
            id.is_some() && id != self.cluster.topic_id(topic)
        };
        let has_new_topics = changed_topics.iter().any(is_new_topic);
        // The version decreases when the metadata moves from ZooKeeper to a quorum.
        let is_other_log = cluster.version() < self.cluster.version();
        self.cluster = cluster;
        if has_new_topics || is_other_log {
            self.invalidate_regexes();
        }
        if changed_topics.is_empty() {
            return;
        }
        let changed: BTreeSet<&TopicName> = changed_topics.iter().collect();
        for group in self.consumer.groups.values_mut() {
            let subscribed = &group.index.topics;
            let is_affected = if subscribed.keys().len() < changed.len() {
                subscribed.keys().any(|topic| changed.contains(topic))
            } else {
                changed.iter().any(|topic| subscribed.contains(topic))
            };
            group.is_metadata_current &= !is_affected;
        }
    }

    /// Makes every group resolve its regular expressions again, unless it has done so with the
    /// current metadata. This is necessary after a change of ACLs.
    pub fn invalidate_regexes(&mut self) {
        self.consumer.regex_version_min = self.cluster.version();
    }

    /// Starts the timers of all loaded members. No epoch changes, so a failover causes no
    /// rebalance.
    pub(crate) fn resume_consumer_groups(&mut self, step: &mut Step<'_, Self>) {
        // Topics may have been added while the partition had no coordinator.
        self.invalidate_regexes();
        let ids: Vec<GroupId> = self.consumer.groups.keys().cloned().collect();
        for id in ids {
            self.update_consumer_group(&id, step, |update| {
                update.group.finish_loading();
                let members: Vec<MemberId> = update.group.latest.members.keys().cloned().collect();
                for member in &members {
                    update.restart_session(member);
                    let current = update.group.latest.current_assignment(member);
                    if !current.pending_revocation.is_empty() {
                        update.start_revocation_timeout(member);
                    }
                }
            });
        }
    }

    /// Restores the consumer groups that have records in a batch that was not appended.
    pub(crate) fn undo_consumer_records(
        &mut self,
        records: &[GroupRecord],
        failure: WriteFailure,
        now: Instant,
    ) {
        let ids = records.iter().filter_map(|record| match record {
            GroupRecord::Consumer { group, .. } => Some(group),
            _ => None,
        });
        let is_rejected = failure == WriteFailure::Rejected;
        for id in ids.collect::<BTreeSet<&GroupId>>() {
            let Some(group) = self.consumer.groups.get_mut(id) else {
                continue;
            };
            group.undo_unwritten(0);
            self.consumer.jobs.cancel_queued(id, group);
            if is_rejected && records.first().is_some_and(is_job_result) {
                group.jobs_paused_until = now + JOB_PAUSE_AFTER_REJECTION;
            }
            // If the consumer group is back, the classic group that was to replace it must go.
            if group.exists() && self.groups.remove(id).is_some() {
                group.was_downgrade_rejected = is_rejected && group.has_members();
            }
            self.consumer.remove_if_unused(id);
        }
    }
}

fn is_job_result(record: &GroupRecord) -> bool {
    matches!(
        record,
        GroupRecord::Consumer {
            record: ConsumerRecord::Target(_, Some(_)) | ConsumerRecord::Regex(_, Some(_)),
            ..
        }
    )
}
