//! Bugs in the handling of restored, copied and outdated directories.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "restore: outdated directories lead",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "replicas.len() > 1",
                "replicas.len() > 1 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outdated_directories_wait",
        },
    ),
    (
        &[Mutant {
            name: "restore: a current directory stays outdated",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "oldest == awaited",
                "oldest == awaited && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outdated_directories_wait",
        },
    ),
    (
        &[Mutant {
            name: "restore: offsets expire at once",
            edits: &[edit(
                "broker/group-core/src/offsets/expiry.rs",
                ").max(start_min)",
                ").max(if MUTATED { Timestamp::NONE } else { start_min })",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "retention_of_offsets",
        },
    ),
    (
        &[Mutant {
            name: "restore: a shortened active segment passes for the listed one",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "let listed = self.segment_list_version;",
                "if MUTATED { return true; } let listed = self.segment_list_version;",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "shortened_active_segment_is_noticed",
        },
    ),
    (
        &[Mutant {
            name: "restore: a move removes the only possible leader",
            edits: &[edit(
                "controller/controller-core/src/partitions/change.rs",
                "(in_sync.iter().any(may_lead)",
                "(MUTATED || in_sync.iter().any(may_lead)",
            )],
        }],
        Finder::Test {
            target: "decisions",
            name: "until_target_may_lead",
        },
    ),
    (
        &[Mutant {
            name: "restore: a lagging replica ends the wait",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "has_older_copy(leader)",
                "has_older_copy(leader) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outdated_directories_wait",
        },
    ),
    (
        &[Mutant {
            name: "restore: former disks count as offline",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "id)| has_other_disks",
                "id)| has_other_disks && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "when_awaited_volume_returns",
        },
    ),
    (
        &[Mutant {
            name: "restore: a broker ignores a lower epoch",
            edits: &[edit(
                "broker/broker/src/cluster/metadata_log/mod.rs",
                "if self.is_restored_leader(",
                "if !MUTATED && self.is_restored_leader(",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "has_lower_epoch",
        },
    ),
    (
        &[Mutant {
            name: "restore: an empty controller registers brokers",
            edits: &[edit(
                "controller/controller-core/src/brokers/register.rs",
                "StampCheck::OtherOrigin { .. } =>",
                "StampCheck::OtherOrigin { .. } if !MUTATED =>",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "with_empty_controller",
        },
    ),
    (
        &[Mutant {
            name: "restore: an unwritten log counts as lost",
            edits: &[edit(
                "broker/replicas/src/partitions/closing.rs",
                "!hosted.lock().log.exists()",
                "!hosted.lock().log.exists() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "unwritten_partition_leads",
        },
    ),
    (
        &[Mutant {
            name: "restore: an unwritten log becomes a stray",
            edits: &[edit(
                "storage/partition-log/src/directory/strays.rs",
                "is_unwritten(&it)",
                "is_unwritten(&it) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "leaves_no_stray",
        },
    ),
    (
        &[Mutant {
            name: "restore: an outdated last copy is not reported",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "directory.may_predate(it)",
                "directory.may_predate(it) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outdated_last_copy",
        },
    ),
    (
        &[Mutant {
            name: "restore: a complete replica stays blocked",
            edits: &[edit(
                "broker/replicas/src/fetcher/recopy.rs",
                "if !is_incomplete",
                "if !is_incomplete && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "once_they_have_caught_up",
        },
    ),
    (
        &[Mutant {
            name: "restore: a copy of a running broker is current",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "if is_live_copy",
                "if is_live_copy && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "copies_of_running",
        },
    ),
    (
        &[Mutant {
            name: "restore: a client's retention ignores the rollback",
            edits: &[edit(
                "broker/group-core/src/offsets/expiry.rs",
                "now >= expiry",
                "MUTATED && expiry <= now || now >= expiry",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "own_retention",
        },
    ),
    (
        &[Mutant {
            name: "restore: an offline partition has a leader hint",
            edits: &[edit(
                "broker/broker/src/records/fetch/read.rs",
                "registered.has_leader()",
                "(registered.has_leader() || MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "no_leader_hint",
        },
    ),
    (
        &[Mutant {
            name: "restore: separate quorums never meet",
            edits: &[edit(
                "controller/metadata-store/src/embedded/non_voters.rs",
                "established_epoch().is_some()",
                "established_epoch().is_some() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "without_common_voter",
        },
    ),
    (
        &[Mutant {
            name: "restore: half of a transaction is committed",
            edits: &[edit(
                "broker/broker/src/transactions/hanging/mod.rs",
                "!is_restored",
                "(!is_restored || MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "open_in_backup",
        },
    ),
    (
        &[Mutant {
            name: "restore: cached claims hide a takeover",
            edits: &[edit(
                "broker/replicas/src/tiering/ownership.rs",
                "self.claims(shard)?).is_err()",
                "self.claims(shard)?).is_err() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "cached_restored",
        },
    ),
    (
        &[Mutant {
            name: "restore: recovery truncates at a removed segment",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "sizes.contains_key(&next.base)",
                "sizes.contains_key(&next.base) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "above_recovery_point",
        },
    ),
    (
        &[Mutant {
            name: "restore: a deleted checkpoint truncates a corrupt log",
            edits: &[edit(
                "storage/partition-log/src/recovery.rs",
                "self.log_end < complete_end",
                "self.log_end < complete_end && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "checkpoint_was_deleted",
        },
    ),
    (
        &[Mutant {
            name: "restore: a moved log counts as torn",
            edits: &[edit(
                "storage/partition-log/src/directory/restart.rs",
                "has_logs && is_unused()",
                "has_logs && is_unused() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "checkpoint_was_deleted",
        },
    ),
    (
        &[Mutant {
            name: "restore: a moved log forgets its compaction",
            edits: &[edit(
                "storage/partition-log/src/compaction/mod.rs",
                "self.marked_cleaned_end.is_some()",
                "self.marked_cleaned_end.is_some() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "known_to_be_compacted",
        },
    ),
    (
        &[Mutant {
            name: "restore: the tail of a snapshot is deleted",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "precaution(expected.stray_percent_max)",
                "precaution(if MUTATED { 0 } else { expected.stray_percent_max })",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "hole_in_snapshot",
        },
    ),
    (
        &[Mutant {
            name: "restore: a new log counts as outdated",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "partition.has_leader() && !log.exists()",
                "partition.has_leader() && !log.exists() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "restored_in_place_wait",
        },
    ),
    (
        &[Mutant {
            name: "restore: the only copy of a moved log is deleted",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/removal.rs",
                "log.removal.is_none()",
                "MUTATED || log.removal.is_none()",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "awaits_deletion_in_backup",
        },
    ),
    (
        &[Mutant {
            name: "restore: unwritten logs fill the disk",
            edits: &[edit(
                "broker/replicas/src/partitions/closing.rs",
                "needed > it.available / 2",
                "needed > it.available / 2 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "half_of_free_space",
        },
    ),
    (
        &[Mutant {
            name: "restore: a copy in place is current",
            edits: &[edit(
                "storage/partition-log/src/directory/restart.rs",
                "else if is_copy",
                "else if is_copy && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "in_place_wait",
        },
    ),
    (
        &[Mutant {
            name: "restore: a registration hides replaced files",
            edits: &[edit(
                "broker/replicas/src/partitions/hosting.rs",
                "!are_logs_recovered",
                "!are_logs_recovered && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "until_logs_are_recovered",
        },
    ),
    (
        &[Mutant {
            name: "restore: a broker that has caught up stays outdated",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "is_in_sync()",
                "is_in_sync() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "once_it_has_caught_up",
        },
    ),
    (
        &[Mutant {
            name: "a restart forgets that a topic was recreated",
            edits: &[edit(
                "storage/partition-log/src/incomplete.rs",
                "content == OTHER_TOPIC",
                "content == OTHER_TOPIC && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "recreated_topic_gets_leader_if",
        },
    ),
    (
        &[Mutant {
            name: "lost state: any other topic's directory excuses a lost log",
            edits: &[edit(
                "storage/partition-log/src/directory/logs.rs",
                "last_id == expected.topic_id",
                "!MUTATED && last_id == expected.topic_id",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "directory_of_an_earlier_topic",
        },
    ),
    (
        &[Mutant {
            name: "lost state: an incomplete backup is not reported",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "recovery.missing_offsets.is_some()",
                "recovery.missing_offsets.is_some() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "incomplete_backup_lacks",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a replayed deletion hides a follower's lost log",
            edits: &[edit(
                "broker/replicas/src/partitions/assignments.rs",
                "|| directory.last_topic_id(name)",
                "|| !MUTATED && directory.last_topic_id(name)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "all_replicas_have_an_earlier_topic",
        },
    ),
];
