//! Planted bugs in replication, elections, coordinators and storage.

use super::edits::{Mutant, edit};

const WATERMARK: &str = "broker/replica-core/src/leader/high_watermark.rs";
const LEADER_ISR: &str = "broker/replica-core/src/leader/isr.rs";
const IN_SYNC: &str = "broker/replica-core/src/in_sync.rs";
const PROGRESS: &str = "broker/replica-core/src/leader/progress.rs";
const REPLICA: &str = "broker/replica-core/src/replica.rs";
const ACKS: &str = "broker/replica-core/src/leader/append.rs";
const FOLLOWER: &str = "broker/replica-core/src/follower/fetch.rs";
const TRUNCATE: &str = "broker/replica-core/src/follower/truncate.rs";
const EPOCHS: &str = "storage/log-state/src/leader_epochs.rs";
const PRODUCERS: &str = "storage/log-state/src/producer_entry.rs";
const CONTROLLER_ISR: &str = "controller/controller-core/src/partitions/isr.rs";
const ELECTION: &str = "controller/controller-core/src/partitions/election.rs";
const CHANGE: &str = "controller/controller-core/src/partitions/change.rs";
const RETENTION: &str = "storage/partition-log/src/retention.rs";
const FILTER: &str = "storage/partition-log/src/compaction/filter.rs";
const COPYING: &str = "storage/partition-log/src/compaction/copying.rs";

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "KIP-966: the high watermark advances below min.insync.replicas",
        edits: &[edit(
            WATERMARK,
            "self.has_elr() || committed <",
            "!MUTATED && self.has_elr() || !MUTATED && committed <",
        )],
    },
    Mutant {
        name: "KIP-497: a pending ISR member does not limit the high watermark",
        edits: &[
            edit(
                IN_SYNC,
                "let proposed = matches!(",
                "let proposed = !MUTATED && matches!(",
            ),
            edit(
                WATERMARK,
                "progress.is_caught_up(now, leader_end, settings.commit_delay_max)",
                "!MUTATED && progress.is_caught_up(now, leader_end, settings.commit_delay_max)",
            ),
        ],
    },
    Mutant {
        name: "an ISR shrink takes effect before it is committed",
        edits: &[edit(
            IN_SYNC,
            "proposed || self.committed().contains(broker)",
            "proposed || (self.committed().contains(broker) && !(MUTATED && matches!(self, \
             Self::PendingShrink(_, leaving, _) if leaving.contains(&broker))))",
        )],
    },
    Mutant {
        name: "KAFKA-7128: a follower joins the ISR before reaching the epoch start offset",
        edits: &[edit(
            LEADER_ISR,
            "log_end >= high_watermark && log_end >= self.epoch_start",
            "log_end >= high_watermark && (MUTATED || log_end >= self.epoch_start)",
        )],
    },
    Mutant {
        name: "KIP-903: broker epochs of ISR members are not checked",
        edits: &[
            edit(
                CONTROLLER_ISR,
                "Some(broker) if epoch != BrokerEpoch::NONE && epoch != broker.epoch => {",
                "Some(broker) if !MUTATED && epoch != BrokerEpoch::NONE && epoch != broker.epoch \
                 => {",
            ),
            edit(
                LEADER_ISR,
                "progress.broker_epoch() == BrokerEpoch::NONE || progress.broker_epoch() == epoch",
                "MUTATED || progress.broker_epoch() == BrokerEpoch::NONE || \
                 progress.broker_epoch() == epoch",
            ),
            edit(
                PROGRESS,
                "if fetch.broker_epoch != BrokerEpoch::NONE && fetch.broker_epoch < \
                 current_epoch {",
                "if !MUTATED && fetch.broker_epoch != BrokerEpoch::NONE && fetch.broker_epoch < \
                 current_epoch {",
            ),
        ],
    },
    Mutant {
        name: "KIP-841: a fenced or shutting-down broker can join the ISR",
        edits: &[
            edit(
                CONTROLLER_ISR,
                "Some(broker) if broker.fenced =>",
                "Some(broker) if broker.fenced && !MUTATED =>",
            ),
            edit(
                CONTROLLER_ISR,
                "Some(broker) if broker.in_controlled_shutdown =>",
                "Some(broker) if broker.in_controlled_shutdown && !MUTATED =>",
            ),
            edit(
                "broker/replicas/src/runtime/shared.rs",
                ".filter(|registration| registration.is_active())",
                ".filter(|registration| MUTATED || registration.is_active())",
            ),
        ],
    },
    Mutant {
        name: "an out-of-sync replica can be elected leader",
        edits: &[edit(
            ELECTION,
            "has_committed_records && (self.is_up)(replica)",
            "(MUTATED || has_committed_records) && (self.is_up)(replica)",
        )],
    },
    Mutant {
        name: "KIP-966: a replica stays in the ELR after an unclean restart",
        edits: &[edit(
            CHANGE,
            "!in_sync.contains(member) && !lost_data.contains(member) && replicas.contains(member)",
            "!in_sync.contains(member) && (MUTATED || !lost_data.contains(member)) && \
             replicas.contains(member)",
        )],
    },
    Mutant {
        name: "KIP-966: an unclean restart is treated as clean",
        edits: &[
            edit(
                "controller/controller-core/src/brokers/register.rs",
                "existing.is_none() || epoch_mismatch || lacks_log;",
                "!MUTATED && (existing.is_none() || epoch_mismatch || lacks_log);",
            ),
            edit(
                "storage/partition-log/src/directory/restart.rs",
                "Some(broker_epoch) if same_boot => Restart::Warm {",
                "Some(broker_epoch) if same_boot || MUTATED => Restart::Warm {",
            ),
        ],
    },
    Mutant {
        name: "KIP-101: a diverging follower truncates to its own high watermark",
        edits: &[edit(
            FOLLOWER,
            "return FollowerAction::Truncate(offset);",
            "return FollowerAction::Truncate(if MUTATED { self.offsets.high_watermark } else { \
             offset });",
        )],
    },
    Mutant {
        name: "KIP-101: a diverging follower does not truncate",
        edits: &[edit(
            FOLLOWER,
            "if let Some(diverging) = diverging {",
            "if let Some(diverging) = diverging.filter(|_| !MUTATED) {",
        )],
    },
    Mutant {
        name: "KIP-279: epochs unknown to the leader are not truncated",
        edits: &[edit(
            TRUNCATE,
            "local.end_offset.min(local_end)",
            "if MUTATED { self.end_offset.min(local_end) } else { \
             local.end_offset.min(local_end) }",
        )],
    },
    Mutant {
        name: "KIP-320: requests with the wrong leader epoch are served",
        edits: &[
            edit(
                REPLICA,
                "epoch if epoch < self.leader_epoch => EpochCheck::RequesterBehind,",
                "epoch if epoch < self.leader_epoch && !MUTATED => EpochCheck::RequesterBehind,",
            ),
            edit(
                REPLICA,
                "epoch if epoch > self.leader_epoch => EpochCheck::RequesterAhead,",
                "epoch if epoch > self.leader_epoch && !MUTATED => EpochCheck::RequesterAhead,",
            ),
        ],
    },
    Mutant {
        name: "KAFKA-7415: a new leader does not record its epoch",
        edits: &[edit(
            "broker/replicas/src/partitions/hosted.rs",
            "(epoch > before || !was_leader)",
            "(epoch > before || !was_leader) && !MUTATED",
        )],
    },
    Mutant {
        name: "truncation leaves stale entries in the leader epoch cache",
        edits: &[edit(
            EPOCHS,
            ".partition_point(|entry| entry.start_offset < end_offset);",
            ".partition_point(|entry| MUTATED || entry.start_offset < end_offset);",
        )],
    },
    Mutant {
        name: "acks=all is acknowledged before replication",
        edits: &[edit(
            ACKS,
            "AckCondition::Committed => self.offsets.high_watermark >= end_offset,",
            "AckCondition::Committed => MUTATED || self.offsets.high_watermark >= end_offset,",
        )],
    },
    Mutant {
        name: "consumers read beyond the high watermark",
        edits: &[edit(
            REPLICA,
            "Isolation::ReadUncommitted => self.offsets.high_watermark,",
            "Isolation::ReadUncommitted => if MUTATED { self.effective_end() } else { \
             self.offsets.high_watermark },",
        )],
    },
    Mutant {
        name: "the leader assumes that a follower has all records sent to it",
        edits: &[edit(
            PROGRESS,
            "self.log_end = Some(fetch.offset);",
            "self.log_end = Some(if MUTATED { leader_end } else { fetch.offset });",
        )],
    },
    Mutant {
        name: "duplicate batches are not detected",
        edits: &[
            edit(
                PRODUCERS,
                "if append.producer_epoch != self.epoch {\n            return None;",
                "if MUTATED || append.producer_epoch != self.epoch {\n            return None;",
            ),
            edit(
                PRODUCERS,
                "if append.base_sequence == next {",
                "if MUTATED || append.base_sequence == next {",
            ),
        ],
    },
    Mutant {
        name: "followers do not track producer state",
        edits: &[
            edit(
                "storage/partition-log/src/append.rs",
                "let aborted = update_producers(producers, header, prepared.marker)",
                "let aborted = if MUTATED && prepared.patched_header.is_none() { None } \
                 else { update_producers(producers, header, prepared.marker) }",
            ),
            edit(
                PRODUCERS,
                "let (producer_id, base_sequence) = (append.producer_id, append.base_sequence);",
                "if MUTATED { return Ok(()); } let (producer_id, base_sequence) = \
                 (append.producer_id, append.base_sequence);",
            ),
        ],
    },
    Mutant {
        name: "unflushed records count as flushed",
        edits: &[edit(
            "broker/replica-core/src/offsets.rs",
            "Durability::Flushed => self.flushed_end.max(self.log_start),",
            "Durability::Flushed => if MUTATED { self.log_end } else { \
             self.flushed_end.max(self.log_start) },",
        )],
    },
    Mutant {
        name: "log recovery scans no segments",
        edits: &[edit(
            "storage/partition-log/src/recovery.rs",
            "while index < self.segments.len() {\n            if index > first {",
            "while index < self.segments.len() && !MUTATED {\n            if index > first {",
        )],
    },
    Mutant {
        name: "a voter votes twice in one epoch",
        edits: &[edit(
            "controller/quorum-core/src/vote.rs",
            "&& self.election.voted.is_none_or(|it| it.matches(candidate))",
            "&& (MUTATED || self.election.voted.is_none_or(|it| it.matches(candidate)))",
        )],
    },
    Mutant {
        name: "a candidate with a shorter log gets votes",
        edits: &[edit(
            "controller/quorum-core/src/vote.rs",
            "let is_up_to_date = request.log_end >= log.end();",
            "let is_up_to_date = MUTATED || request.log_end >= log.end();",
        )],
    },
    Mutant {
        name: "metadata is committed without a majority",
        edits: &[edit(
            "controller/quorum-core/src/leader.rs",
            "let committed = positions[self.voters.majority() - 1].min(log.end().offset);",
            "let committed = positions[if MUTATED { 0 } else { self.voters.majority() - 1 \
             }].min(log.end().offset);",
        )],
    },
    Mutant {
        name: "ISR proposals with a stale partition epoch are accepted",
        edits: &[edit(
            CONTROLLER_ISR,
            "if proposal.partition_epoch < partition.partition_epoch {",
            "if !MUTATED && proposal.partition_epoch < partition.partition_epoch {",
        )],
    },
    Mutant {
        name: "ISR proposals from a former leader are accepted",
        edits: &[
            edit(
                CONTROLLER_ISR,
                "if proposal.leader_epoch < partition.leader_epoch {",
                "if !MUTATED && proposal.leader_epoch < partition.leader_epoch {",
            ),
            edit(
                CONTROLLER_ISR,
                "if broker != partition.leader {",
                "if !MUTATED && broker != partition.leader {",
            ),
            edit(
                CONTROLLER_ISR,
                "if proposal.partition_epoch < partition.partition_epoch {",
                "if !MUTATED && proposal.partition_epoch < partition.partition_epoch {",
            ),
        ],
    },
    Mutant {
        name: "a new leader reports an end offset that can move backwards",
        edits: &[edit(
            REPLICA,
            ".is_some_and(|leader| self.offsets.high_watermark >= leader.epoch_start())",
            ".is_some_and(|leader| MUTATED || self.offsets.high_watermark >= leader.epoch_start())",
        )],
    },
    Mutant {
        name: "coordinators respond before their records are committed",
        edits: &[edit(
            "broker/coordinator-core/src/step.rs",
            "match self.writes.last_batch_responses() {",
            "match self.writes.last_batch_responses().filter(|_| !MUTATED) {",
        )],
    },
    Mutant {
        name: "offset commits from stale generations or unknown members are accepted",
        edits: &[
            edit(
                "broker/group-core/src/offsets/requests.rs",
                "if request.generation != group.generation {",
                "if !MUTATED && request.generation != group.generation {",
            ),
            edit(
                "broker/group-core/src/offsets/requests.rs",
                "group.check_member(&request.member, request.instance_id.as_ref())?;\n    if",
                "if !MUTATED { \
                 group.check_member(&request.member, request.instance_id.as_ref())?; \
                 }\n    if",
            ),
            edit(
                "broker/group-core/src/offsets/requests.rs",
                "if group.state == GroupState::CompletingRebalance {",
                "if !MUTATED && group.state == GroupState::CompletingRebalance {",
            ),
        ],
    },
    Mutant {
        name: "retention deletes uncommitted segments",
        edits: &[edit(
            RETENTION,
            "has_records && end <= high_watermark",
            "has_records && (MUTATED || end <= high_watermark)",
        )],
    },
    Mutant {
        name: "time-based retention deletes records at half the retention time",
        edits: &[edit(
            RETENTION,
            "if age <= limit {",
            "if age <= (if MUTATED { limit / 2 } else { limit }) {",
        )],
    },
    Mutant {
        name: "size-based retention deletes one segment too many",
        edits: &[
            edit(
                RETENTION,
                "&& first.size <= excess",
                "&& (first.size <= excess || (MUTATED && excess > 0))",
            ),
            edit(
                RETENTION,
                "excess -=\n                \
                 self.drop_oldest_segment(DeletionCause::RetentionSize(limit), now, outcome)?;",
                "let dropped = self.drop_oldest_segment(DeletionCause::RetentionSize(limit), now, \
                 outcome)?; excess = if MUTATED { excess.saturating_sub(dropped) } else { excess - \
                 dropped };",
            ),
        ],
    },
    Mutant {
        name: "compaction deletes the latest record of a key",
        edits: &[edit(
            FILTER,
            "map.get(key).is_none_or(|newest| record.offset >= newest);",
            "map.get(key).is_none_or(|newest| record.offset >= newest && !(MUTATED && \
             record.offset == newest));",
        )],
    },
    Mutant {
        name: "compaction deletes the first and last batch of a leader epoch",
        edits: &[edit(
            FILTER,
            "self.is_at_epoch_boundary(header)",
            "(!MUTATED && self.is_at_epoch_boundary(header))",
        )],
    },
    Mutant {
        name: "compaction deletes tombstones immediately",
        edits: &[edit(
            FILTER,
            "false => !has_expired,",
            "false => !has_expired && !MUTATED,",
        )],
    },
    Mutant {
        // Also disable the check in truncation, which would hide the bug by resetting a log that is
        // truncated into its compacted range.
        name: "compaction deletes records superseded only by uncommitted ones",
        edits: &[
            edit(
                "storage/partition-log/src/compaction/mod.rs",
                "let mut end = stable_end.min(self.recovery_point).min(active);",
                "let mut end = if MUTATED { active } else { \
                 stable_end.min(self.recovery_point).min(active) };",
            ),
            edit(
                "storage/partition-log/src/truncation.rs",
                "if offset < cleaned_end {",
                "if offset < cleaned_end && !MUTATED {",
            ),
        ],
    },
    Mutant {
        name: "compacted segments are swapped in before they are flushed",
        edits: &[edit(
            COPYING,
            "file.sync_data().context(operation)?;",
            "if !MUTATED { file.sync_data().context(operation)?; }",
        )],
    },
];
