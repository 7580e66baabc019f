//! Builds a `PartitionChangeRecord`, like Kafka's `PartitionChangeBuilder`.
//!
//! The caller sets the target ISR, replicas or exclusions. [`PartitionChange::build`] derives the
//! consequences: reassignment completion, the ELR, the leader and the leader epoch.

use std::collections::BTreeMap;

use metadata::records::PartitionChangeRecord;
use metadata::{LeaderRecoveryState, PartitionRegistration};
use types::{BrokerId, DirectoryId, PartitionIndex, TopicId};

use super::election::{Candidates, Election};
use super::invariants::assert_valid_change;
use super::reassignment::completed_assignment;
use crate::policy::{Cluster, TopicPolicy};

/// The record's `leader` value for no change. Any other value, even the current leader, bumps the
/// leader epoch.
const LEADER_UNCHANGED: i32 = -2;

/// A builder for one partition change. Fields start with the partition's current values.
pub(crate) struct PartitionChange<'a> {
    cluster: Cluster<'a>,
    topic: TopicId,
    index: PartitionIndex,
    before: &'a PartitionRegistration,
    policy: TopicPolicy,
    /// The kind of election that [`PartitionChange::build`] runs.
    pub(crate) election: Election,
    pub(crate) in_sync: Vec<BrokerId>,
    pub(crate) replicas: Vec<BrokerId>,
    pub(crate) adding_replicas: Vec<BrokerId>,
    pub(crate) removing_replicas: Vec<BrokerId>,
    pub(crate) leader_recovery_state: LeaderRecoveryState,
    /// Brokers that must not be elected, regardless of the metadata image.
    pub(crate) excluded_leaders: Vec<BrokerId>,
    /// Brokers that may have lost acknowledged records. They leave the ELR and cannot be elected.
    lost_data: Vec<BrokerId>,
    /// A broker that the same decision unfences.
    pub(crate) unfencing_broker: Option<BrokerId>,
    /// Log directories that brokers have reported for their replicas.
    pub(crate) directories: BTreeMap<BrokerId, DirectoryId>,
    eligible_leaders: Vec<BrokerId>,
}

impl<'a> PartitionChange<'a> {
    /// Starts an empty change. Unclean election is enabled if the topic allows it.
    pub(crate) fn new(
        cluster: Cluster<'a>,
        policy: TopicPolicy,
        topic: TopicId,
        index: PartitionIndex,
        before: &'a PartitionRegistration,
    ) -> Self {
        Self {
            cluster,
            topic,
            index,
            before,
            policy,
            election: if policy.unclean_leader_election {
                Election::Unclean
            } else {
                Election::Online
            },
            in_sync: complete_isr(before).to_vec(),
            replicas: before.replicas.clone(),
            adding_replicas: before.adding_replicas.clone(),
            removing_replicas: before.removing_replicas.clone(),
            leader_recovery_state: before.leader_recovery_state,
            excluded_leaders: Vec::new(),
            lost_data: Vec::new(),
            unfencing_broker: None,
            directories: BTreeMap::new(),
            eligible_leaders: before.eligible_leaders.clone(),
        }
    }

    /// Removes a replica that may have lost acknowledged records from the ISR and the ELR.
    pub(crate) fn mark_data_lost(&mut self, broker: BrokerId) {
        self.in_sync.retain(|&member| member != broker);
        self.lost_data.push(broker);
    }

    /// Returns the change record, or `None` if nothing changes.
    ///
    /// The order matters. A reassignment completes first, because that changes the ISR. The ELR is
    /// derived from the ISR, and the leader is elected from both. An unclean election then resets
    /// both sets.
    pub(crate) fn build(mut self) -> Option<PartitionChangeRecord> {
        self.complete_reassignment();
        self.update_eligible_leaders();
        let mut record = PartitionChangeRecord {
            partition_id: self.index.0,
            topic_id: self.topic,
            ..Default::default()
        };
        let leader = self.elect(&mut record);
        // Electing an ELR member may satisfy the minimum ISR again. With ELR disabled, a partition
        // with a non-empty ISR has no ELR.
        let enabled = self.cluster.image.eligible_leader_replicas_enabled();
        if self.in_sync.len() >= self.effective_min_in_sync()
            || (!enabled && !self.in_sync.is_empty())
        {
            self.eligible_leaders.clear();
        }
        if leader == BrokerId::NONE && (!enabled || self.before.has_no_complete_replica()) {
            self.keep_last_members();
        }
        self.set_isr_and_elr(&mut record);
        self.set_last_known_leader(&mut record);
        self.set_assignment(&mut record);
        if self.leader_recovery_state != self.before.leader_recovery_state {
            record.leader_recovery_state = self.leader_recovery_state.number();
        }
        let empty_change = PartitionChangeRecord {
            partition_id: self.index.0,
            topic_id: self.topic,
            ..Default::default()
        };
        if record == empty_change || self.before.has_exhausted_epoch() {
            return None;
        }
        self.assert_invariants(&record);
        Some(record)
    }

    fn assert_invariants(&self, record: &PartitionChangeRecord) {
        let after = self.before.with_change(record);
        let after = after.expect("the change has a directory for each replica");
        let is_active = |broker| {
            self.cluster
                .may_host_leader(broker, None, self.unfencing_broker)
        };
        assert_valid_change(self.before, &after, is_active, &self.lost_data);
    }

    fn complete_reassignment(&mut self) {
        let completed = completed_assignment(
            &self.replicas,
            &self.adding_replicas,
            &self.removing_replicas,
            &self.in_sync,
            self.cluster.settings.reassignment_waits_for_all,
        );
        // Do not complete if removing replicas would shrink the ISR below the minimum.
        let min_in_sync = self.policy.min_in_sync_replicas;
        let is_isr_large_enough = |replicas: &[BrokerId], in_sync: &[BrokerId]| {
            in_sync.len() >= min_in_sync.min(replicas.len()) || in_sync.len() == self.in_sync.len()
        };
        // A replica can join the ISR before it has reported that it may lead again.
        let may_lead = |id: &BrokerId| {
            self.cluster
                .may_host_leader(*id, self.directory(*id), self.unfencing_broker)
        };
        if let Some((replicas, in_sync)) = completed
            && (in_sync.iter().any(may_lead) || !self.in_sync.iter().any(may_lead))
            && is_isr_large_enough(&replicas, &in_sync)
        {
            self.replicas = replicas;
            self.in_sync = in_sync;
            self.adding_replicas.clear();
            self.removing_replicas.clear();
        }
    }

    /// Returns [`PartitionRegistration::effective_min_in_sync`] for the changed partition.
    fn effective_min_in_sync(&self) -> usize {
        let is_original = |replica: &&BrokerId| !self.adding_replicas.contains(replica);
        let replication_factor = self.replicas.iter().filter(is_original).count();
        let min_in_sync = self.policy.min_in_sync_replicas;
        min_in_sync.min(replication_factor).max(1)
    }

    /// Updates the ELR (KIP-966). Nothing is committed while the ISR is below its minimum size. A
    /// replica that leaves the ISR during that time therefore keeps all committed records, unless
    /// it loses unflushed data.
    ///
    /// If ELR is disabled while the ISR is empty, the existing ELR remains valid until a leader is
    /// elected, because nothing can be committed before then.
    fn update_eligible_leaders(&mut self) {
        let is_elr_valid =
            self.cluster.image.eligible_leader_replicas_enabled() || self.before.in_sync.is_empty();
        if !is_elr_valid || self.in_sync.len() >= self.effective_min_in_sync() {
            self.eligible_leaders.clear();
            return;
        }
        for &member in complete_isr(self.before) {
            if !self.eligible_leaders.contains(&member) {
                self.eligible_leaders.push(member);
            }
        }
        let (in_sync, lost_data, replicas) = (&self.in_sync, &self.lost_data, &self.replicas);
        self.eligible_leaders.retain(|member| {
            !in_sync.contains(member) && !lost_data.contains(member) && replicas.contains(member)
        });
    }

    /// Returns the replica's newly reported log directory, or else the recorded one.
    fn directory(&self, replica: BrokerId) -> Option<DirectoryId> {
        let reported = self.directories.get(&replica).copied();
        reported.or_else(|| self.before.directory(replica))
    }

    /// Returns the leader after the change.
    fn elect(&mut self, record: &mut PartitionChangeRecord) -> BrokerId {
        let is_up = |replica| {
            let is_excluded =
                self.excluded_leaders.contains(&replica) || self.lost_data.contains(&replica);
            !is_excluded
                && self.cluster.may_host_leader(
                    replica,
                    self.directory(replica),
                    self.unfencing_broker,
                )
        };
        let candidates = Candidates {
            replicas: &self.replicas,
            adding_replicas: &self.adding_replicas,
            in_sync: &self.in_sync,
            eligible_leaders: &self.eligible_leaders,
            leader: self.before.leader,
            needs_comparison: self.leader_recovery_state == LeaderRecoveryState::Recovering
                || self.cluster.image.has_unaccepted_rollback(),
            is_up: &is_up,
        };
        let elected = candidates.elect(self.election);
        if elected.leader != self.before.leader {
            record.leader = elected.leader.0;
            if elected.unclean {
                // The new leader may lack records that other replicas have, so it is alone in the
                // ISR.
                self.in_sync = vec![elected.leader];
                self.eligible_leaders.clear();
                self.leader_recovery_state = LeaderRecoveryState::Recovering;
            } else if self.eligible_leaders.contains(&elected.leader) {
                self.in_sync = vec![elected.leader];
                self.eligible_leaders
                    .retain(|&member| member != elected.leader);
            } else if !self.before.has_leader() {
                let (cluster, unfencing) = (self.cluster, self.unfencing_broker);
                self.in_sync
                    .retain(|&member| cluster.may_host_leader(member, None, unfencing));
            }
        } else if self
            .before
            .replicas
            .iter()
            .any(|replica| !self.replicas.contains(replica))
        {
            // Bump the leader epoch so that a removed replica stops fetching as a follower.
            record.leader = self.before.leader.0;
        }
        elected.leader
    }

    /// Lets the ISR of a leaderless partition take the place of the ELR: members leave it only if
    /// they have lost data. The last one stays even then, but no longer counts as complete.
    fn keep_last_members(&mut self) {
        let members = self.before.in_sync.iter().copied();
        let (intact, lost): (Vec<_>, Vec<_>) = members
            .filter(|member| self.replicas.contains(member))
            .partition(|member| !self.lost_data.contains(member));
        if !intact.is_empty() {
            self.in_sync = intact;
        } else if let Some(&last) = lost.first() {
            self.in_sync = vec![last];
            self.leader_recovery_state = LeaderRecoveryState::Recovering;
        }
    }

    fn set_isr_and_elr(&self, record: &mut PartitionChangeRecord) {
        if self.eligible_leaders != self.before.eligible_leaders {
            record.eligible_leader_replicas = Some(raw_ids(&self.eligible_leaders));
        }
        if self.in_sync != self.before.in_sync {
            record.isr = Some(raw_ids(&self.in_sync));
        }
    }

    /// Records the last leader when the partition becomes leaderless, and clears it after an
    /// election.
    fn set_last_known_leader(&self, record: &mut PartitionChangeRecord) {
        let has_last_known_leader = !self.before.last_known_eligible_leaders.is_empty();
        if record.leader == BrokerId::NONE.0 && !has_last_known_leader && self.before.has_leader() {
            if self.cluster.image.eligible_leader_replicas_enabled() {
                record.last_known_elr = Some(vec![self.before.leader.0]);
            }
        } else if record.leader >= 0 && has_last_known_leader {
            record.last_known_elr = Some(Vec::new());
        }
    }

    fn set_assignment(&self, record: &mut PartitionChangeRecord) {
        let directory = |replica: &BrokerId| {
            self.directory(*replica)
                .unwrap_or_else(|| self.cluster.default_directory(*replica))
        };
        let directories: Vec<_> = self.replicas.iter().map(directory).collect();
        if directories != self.before.directories {
            record.directories = Some(directories);
        }
        if self.replicas != self.before.replicas {
            record.replicas = Some(raw_ids(&self.replicas));
        }
        if self.removing_replicas != self.before.removing_replicas {
            record.removing_replicas = Some(raw_ids(&self.removing_replicas));
        }
        if self.adding_replicas != self.before.adding_replicas {
            record.adding_replicas = Some(raw_ids(&self.adding_replicas));
        }
    }
}

/// Returns the ISR, unless its last member may have lost records.
fn complete_isr(partition: &PartitionRegistration) -> &[BrokerId] {
    match partition.has_no_complete_replica() {
        true => &[],
        false => &partition.in_sync,
    }
}

/// Returns the leader if the record starts a new leader epoch.
pub(crate) fn new_leader(record: &PartitionChangeRecord) -> Option<BrokerId> {
    (record.leader != LEADER_UNCHANGED).then_some(BrokerId(record.leader))
}

pub(crate) fn raw_ids(ids: &[BrokerId]) -> Vec<i32> {
    ids.iter().map(|id| id.0).collect()
}
