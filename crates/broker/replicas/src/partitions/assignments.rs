//! Applies metadata changes to the replicas on this broker.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::{
    ConfigResource, Delta, Image, PartitionChange, PartitionRegistration, TopicRemoval,
    UNACCEPTED_ROLLBACK,
};
use partition_log::{Disposal, LogDirectory};
use replica_core::{Assignment, Impairment, LeaderRecovery};
use types::{LeaderEpoch, PartitionIndex, Timestamp, TopicId, TopicPartition};

use super::HostedPartition;
use super::opening::NewReplica;
use super::origin::is_rolled_back;
use crate::disks::directories::HostingError;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::shared::ImageView;
use crate::{PartitionKey, Replicas};

/// Why a broker stops hosting a partition.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Removal {
    TopicDeleted,
    Reassigned,
    /// The metadata lacks the replica, but does not prove that its records were meant to go.
    Unconfirmed,
}

impl Replicas {
    /// Opens, updates and closes replicas according to a metadata delta.
    pub fn apply(&self, cx: &mut Context<'_>, image: &Image, delta: &Delta) {
        // Partitions whose role may change although their metadata does not.
        let mut affected = self.apply_configs(cx, image, delta);
        self.substitutes.apply(self.shared.id, image, delta);
        if delta.sets_cluster_default(image, metadata::ACCEPTED_GAPS_SETTING) {
            self.accept_losses(cx);
        }
        if delta.sets_cluster_default(image, metadata::ACCEPTED_LOGS_SETTING) {
            self.accept_size_differences(cx);
        }
        let records_rewinds = image.is_in_recorded_term();
        affected.extend(self.substitutes.set_rewinds_recorded(records_rewinds));
        for (id, removal) in &delta.removed_topics {
            self.host_deferred_replicas(cx, image, &removal.last_state);
            let cause = match removal.deletes_logs() {
                true => Removal::TopicDeleted,
                false => Removal::Unconfirmed,
            };
            for (&index, _) in removal.last_state.partitions.iter() {
                self.stop_hosting(cx, *id, index, cause);
            }
            self.requested_directories.remove_topic(*id);
            if removal.is_recorded() {
                self.mark_strays_for_deletion(cx, *id);
            }
        }
        let defaults = delta.configs.get(&ConfigResource::all_brokers());
        if image.has_unaccepted_rollback()
            && defaults.is_some_and(|it| it.contains(UNACCEPTED_ROLLBACK))
        {
            self.cancel_topic_deletions();
        }
        if delta.topics.values().any(|it| it.created) {
            self.keep_undeleted_logs(image);
        }
        self.host_new_replicas(cx, image, delta);
        for (id, change) in &delta.topics {
            for (index, partition) in &change.partitions {
                self.apply_partition(cx, image, *id, *index, partition);
            }
            for &index in change.absent_partitions.keys() {
                self.stop_hosting(cx, *id, index, Removal::Unconfirmed);
            }
        }
        for (id, index) in affected {
            if let Some(after) = image
                .topics()
                .by_id(id)
                .and_then(|it| it.partitions.get(&index))
                .cloned()
            {
                let before = Some(Arc::clone(&after));
                self.apply_partition(cx, image, id, index, &PartitionChange { before, after });
            }
        }
        if !delta.brokers.is_empty() {
            self.expand_isrs(cx);
            self.check_directories_after_upgrade(image, delta);
        }
        self.send_fetches(cx, delta);
        self.remove_departure_markers(cx, image);
        self.schedule_removal_checks(cx);
        self.schedule_postponed_logs(cx);
        self.save_removals(cx);
        self.save_substitutes(cx);
    }

    /// Returns whether `directory` may have had records of the topic that now has this name.
    fn may_have_hosted(
        &self,
        image: &Image,
        directory: &LogDirectory,
        name: &TopicPartition,
    ) -> bool {
        let (local, topic) = (self.shared.id, image.topic(name.topic.as_str()));
        let partition = topic.and_then(|it| it.partition(name.partition));
        partition
            .filter(|it| it.replicas.contains(&local))
            .is_some_and(|partition| {
                let may_be_here = partition
                    .directory(local)
                    .is_none_or(|it| it.is_reserved() || it == directory.id());
                may_be_here && partition.counts_as_complete(local)
                    || directory.last_topic_id(name) == topic.map(|it| it.id)
            })
    }

    /// Returns how to remove a deleted topic's log from `directory`, or `None` to leave it alone.
    fn removal_of_deleted_log(
        &self,
        image: &Image,
        directory: &LogDirectory,
        deletion: &TopicRemoval,
        name: &TopicPartition,
    ) -> Option<Removal> {
        let topic = deletion.last_state.id;
        let removal = if self.may_have_hosted(image, directory, name) {
            // A backup may have replaced the successor's log. Opening that reveals the loss.
            None
        } else if !directory.has_log_of(name, topic).unwrap_or(false) {
            return None;
        } else if !is_rolled_back(directory, image) && deletion.deletes_logs() {
            Some(Removal::TopicDeleted)
        } else {
            // The topic may have got records in a history without this deletion.
            Some(Removal::Unconfirmed)
        };
        directory.handle().note_deleted_topic(topic);
        removal
    }

    /// Deletes the logs of a topic that was deleted while this broker was down.
    pub fn delete_logs_of_removed_topic(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        deletion: &TopicRemoval,
    ) {
        let topic = &deletion.last_state;
        self.mark_strays_for_deletion(cx, topic.id);
        let settings = self.shared.partition_settings(image, topic.name.as_str());
        for (&index, registration) in topic.partitions.iter() {
            let name = TopicPartition {
                topic: topic.name.clone(),
                partition: index,
            };
            let removal = self
                .directories
                .lock()
                .iter()
                .flatten()
                .map(|it| self.removal_of_deleted_log(image, it, deletion, &name))
                // Each directory must note the deletion, so this does not stop at the first log.
                .fold(None, Option::or);
            let replica = NewReplica {
                topic_id: topic.id,
                name,
                registration,
                settings: settings.clone(),
            };
            let Some(removal) = removal else { continue };
            if let Err(HostingError::Log(directory, error)) = self.host_replica(cx.now, &replica) {
                self.postpone_log(topic.id, &replica.name, directory, &error);
            }
            self.stop_hosting(cx, topic.id, index, removal);
        }
    }

    pub(super) fn apply_partition(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        topic_id: TopicId,
        index: PartitionIndex,
        change: &PartitionChange,
    ) {
        let after = &change.after;
        if after.leader == self.shared.id
            && let Some(before) = &change.before
        {
            self.shared.counters.count_isr_change(before, after);
        }
        if !after.replicas.contains(&self.shared.id) {
            self.stop_hosting(cx, topic_id, index, Removal::Reassigned);
            return;
        }
        let Some(hosted) = self.abandon_copy_if_elected(cx, image, (topic_id, index), after) else {
            // Its log is deferred, or could not be opened.
            if self.offline_directories.contains_replica(topic_id, index) {
                self.report_offline_replica(image, (topic_id, index));
            } else if after.replicas.len() > 1 && !self.deferred_logs.contains((topic_id, index)) {
                self.withdraw_unopened_replica((topic_id, index));
            }
            return;
        };
        let must_yield = self.must_yield(cx, &hosted, image, after);
        let epoch_ahead = hosted.check_epoch_ahead(self.shared.id, after);
        // A fetch can complete the log at any time. In this order, every block has its repair.
        if hosted.needs_repair() {
            cx.effects.repairs.push(Arc::clone(&hosted));
        }
        self.check_directory(&hosted, image, after);
        self.request_election((topic_id, index), image, change);
        let loss = image.last_loss(after);
        let mut state = hosted.lock();
        state.may_complete_reassignment =
            !after.removing_replicas.is_empty() && !after.in_sync.contains(&self.shared.id);
        state.copy.has_successor =
            after.leader == self.shared.id && self.can_transfer_leadership(image, after);
        state.in_doubt.set_loss_epoch(loss);
        state.is_rewound &= state.replica.leader().is_none();
        state.is_rewound |= after.awaits_branch_of_rewind();
        let has_skipped_gaps = !state.log.skipped_gaps().is_empty();
        let updated = (state.log).update_compared_replicas(self.shared.id, &after.replicas);
        let needs_comparison = state.log.needs_comparison(after.leader);
        drop(state);
        if let Err(error) = updated {
            cx.effects.note_disk_failure(&hosted, &error);
        }
        if needs_comparison {
            self.schedule_size_comparison(cx, (topic_id, index));
        }
        if has_skipped_gaps {
            self.schedule_gap_search(cx, (topic_id, index));
        }
        let assignment = to_assignment(image, after, must_yield || epoch_ahead.is_some());
        let applied =
            hosted.apply_assignment(cx.now, &assignment, &ImageView(image), &mut cx.effects);
        match applied {
            Ok(true) => self.start_remote_recovery(cx, &hosted),
            Ok(false) => {}
            Err(error) => cx.effects.fail_replica(&hosted, &error),
        }
        self.update_reports(&hosted, change, epoch_ahead, cx.now.wall);
        let (now, broker_id) = (cx.now.instant, self.shared.id);
        self.elr_ages
            .update(now, broker_id, (topic_id, index), change);
        self.fetcher
            .update_isr((topic_id, index), self.shared.id, after);
        self.update_fetch_position(&hosted, &mut cx.effects);
        if after.leader == self.shared.id {
            self.start_tier_maintenance(cx, &hosted);
            if loss > LeaderEpoch(0) && !hosted.transactions_in_doubt().is_empty() {
                let event = TimerEvent::Task(Task::TransactionOutcomes);
                self.shared.deadlines.schedule(now, event, cx.out);
            }
        }
    }

    /// Updates what is known of a replica's lost records, and returns whether they keep it from
    /// leading.
    fn must_yield(
        &self,
        cx: &mut Context<'_>,
        hosted: &HostedPartition,
        image: &Image,
        partition: &PartitionRegistration,
    ) -> bool {
        let (local, key) = (self.shared.id, (hosted.topic_id, hosted.name.partition));
        self.write_opened_substitutes();
        let must_decline = self
            .must_decline_leadership(hosted, image, partition)
            .unwrap_or_else(|error| {
                cx.effects.note_disk_failure(hosted, &error);
                false
            });
        self.substitutes.update(local, hosted, partition);
        self.substitutes.check_branch(local, hosted, partition);
        let awaits_rewind = self.substitutes.awaits_rewind(local, key, partition);
        // Until the rewind, a restart needs the marker if the substitutes could not be saved.
        if !awaits_rewind {
            let confirmed = hosted.lock().confirm_loss(partition);
            if let Err(error) = confirmed {
                cx.effects.note_disk_failure(hosted, &error);
            }
        }
        // A deferred log is elected before it is opened. Groups would skip its new records.
        must_decline || partition.leader == local && awaits_rewind
    }

    /// Updates what heartbeats report about a replica that has just applied `change`.
    fn update_reports(
        &self,
        hosted: &HostedPartition,
        change: &PartitionChange,
        epoch_ahead: Option<LeaderEpoch>,
        now: Timestamp,
    ) {
        let (local, key) = (self.shared.id, (hosted.topic_id, hosted.name.partition));
        let partition = &change.after;
        self.log_reports
            .update(local, hosted, partition, epoch_ahead, &self.substitutes);
        self.branch_reports.update(local, key, change, now);
    }

    /// Stops hosting a partition. The log is deleted only if a metadata record removed the replica.
    /// Otherwise the log moves to a `-stray` directory.
    fn stop_hosting(
        &self,
        cx: &mut Context<'_>,
        topic: TopicId,
        index: PartitionIndex,
        removal: Removal,
    ) {
        self.offline_directories.remove_replica(topic, index);
        self.log_reports.remove((topic, index));
        self.branch_reports.remove((topic, index));
        self.elr_ages.remove((topic, index));
        self.substitutes.set_pending((topic, index), None);
        self.substitutes.set_unopened((topic, index), None);
        self.directory_assignments.remove_replica((topic, index));
        self.remove_postponed_log(cx, (topic, index), removal);
        let Some(hosted) = self.partitions.remove(topic, index) else {
            return;
        };
        self.fetcher.remove_partition((topic, index));
        self.abandon_move(cx, (topic, index));
        if removal == Removal::Unconfirmed {
            tracing::warn!(
                partition = %hosted.name,
                "the cluster's metadata does not contain this replica: moving its log to a -stray \
                 directory"
            );
        }
        let state = hosted.lock();
        let at = cx.now.instant + state.log.config().file_delete_delay_ms;
        let high_watermark = state.replica.offsets().high_watermark;
        drop(state);
        // The leader may not know yet that this replica has the only copy of a remote segment.
        let disposal = match self.lacks_remote_records(&hosted) {
            true => Disposal::Keep,
            false => Disposal::DeleteAt(at),
        };
        let failed = hosted.retire(cx.now, &mut cx.effects, |log| match removal {
            Removal::TopicDeleted => log.delete(cx.now),
            Removal::Reassigned => {
                let log = (hosted.directory(), log);
                self.remove_log(cx.now, log, high_watermark, disposal)
            }
            Removal::Unconfirmed => log.mark_stray(cx.now),
        });
        if let Err(error) = failed {
            tracing::error!(partition = %hosted.name, %error,
                "cannot delete the log of a partition");
        }
    }

    /// Allows the `-stray` directories of a deleted topic to be removed once their retention
    /// time has passed.
    fn mark_strays_for_deletion(&self, cx: &mut Context<'_>, topic: TopicId) {
        self.release_removed_logs(topic);
        for directory in self.directories.lock().iter().flatten() {
            if let Err(error) = directory.mark_strays_removed(topic, cx.now) {
                tracing::warn!(%error, "cannot mark a -stray directory for deletion");
            }
        }
    }

    /// Applies changed broker and topic settings to the affected replicas. Returns the leaders that
    /// lack records, which an unclean election may now permit.
    fn apply_configs(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        delta: &Delta,
    ) -> BTreeSet<PartitionKey> {
        let topics: Vec<&str> = delta
            .configs
            .keys()
            .filter(|resource| resource.resource_type == metadata::ConfigResourceType::TOPIC)
            .map(|resource| &*resource.name)
            .collect();
        let brokers = delta.changes_broker_settings();
        if topics.is_empty() && !brokers {
            return BTreeSet::new();
        }
        log_corrected_values(image, delta);
        let (mut by_topic, mut may_lead) = (BTreeMap::new(), BTreeSet::new());
        for hosted in self.partitions.all() {
            if brokers || topics.contains(&hosted.name.topic.as_str()) {
                let settings = by_topic
                    .entry(hosted.topic_id)
                    .or_insert_with(|| {
                        self.shared
                            .partition_settings(image, hosted.name.topic.as_str())
                    })
                    .clone();
                hosted.apply_settings(cx.now, settings, &ImageView(image), &mut cx.effects);
                self.update_fetch_position(&hosted, &mut cx.effects);
                let (topic_id, index) = (hosted.topic_id, hosted.name.partition);
                let leader = image.partition(topic_id, index).map(|it| it.leader);
                if leader == Some(self.shared.id) && hosted.lock().lacks_records() {
                    may_lead.insert((topic_id, index));
                }
            }
        }
        may_lead
    }
}

/// Warns about new topic settings that are out of range, as those from an older Kafka may be.
fn log_corrected_values(image: &Image, delta: &Delta) {
    for (resource, keys) in &delta.configs {
        let config = image.config(resource);
        let is_topic = resource.resource_type == metadata::ConfigResourceType::TOPIC;
        for key in keys.iter().filter(|_| is_topic) {
            let value = config.and_then(|config| config.get(key));
            let corrected = value.and_then(|value| settings::corrected_topic_value(key, value));
            if let (Some(value), Some(corrected)) = (value, corrected) {
                tracing::warn!(topic = %resource.name,
                    "{key}={value} is out of range: using {corrected}");
            }
        }
    }
}

/// Converts a partition registration to an [`Assignment`]. If `must_yield` is set, the assignment
/// has no leader.
fn to_assignment(image: &Image, partition: &PartitionRegistration, must_yield: bool) -> Assignment {
    let impaired = partition
        .replicas
        .iter()
        .filter_map(|&id| match partition.directory(id)? {
            metadata::LOST_DIRECTORY => Some((id, Impairment::Withdrawn)),
            metadata::INCOMPLETE_DIRECTORY => Some((id, Impairment::Incomplete)),
            real => image
                .broker(id)
                .filter(|it| !it.has_online_directory(real))
                .map(|it| (id, Impairment::Offline(it.epoch))),
        });
    Assignment {
        replicas: partition.replicas.clone(),
        adding_replicas: partition.adding_replicas.clone(),
        impaired: impaired.collect(),
        in_sync: partition.in_sync.clone(),
        eligible_leaders: partition.eligible_leaders.clone(),
        leader: (partition.has_leader() && !must_yield).then_some(partition.leader),
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        recovery: match partition.leader_recovery_state {
            metadata::LeaderRecoveryState::Recovered => LeaderRecovery::Recovered,
            metadata::LeaderRecoveryState::Recovering => LeaderRecovery::Recovering,
        },
    }
}
