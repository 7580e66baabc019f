//! Bugs that delete or overlook a surviving copy of records.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "copies: a corrupt leader releases a removed log",
            edits: &[edit(
                "broker/replicas/src/disks/missing_files.rs",
                "if segments.finds_loss().unwrap_or(true) {",
                "if MUTATED { return Ok(()); } if segments.finds_loss().unwrap_or(true) {",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "removed_log_repairs",
        },
    ),
    (
        &[Mutant {
            name: "copies: a shorter leader releases a removed log",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "it.epoch == LeaderEpoch::NONE",
                "MUTATED || it.epoch == LeaderEpoch::NONE",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "drained_without_its_volume",
        },
    ),
    (
        &[Mutant {
            name: "copies: a lost move serves an empty partition",
            edits: &[edit(
                "storage/partition-log/src/expectation.rs",
                "|| self.was_removed()",
                "|| self.was_removed() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "records_of_lost_move",
        },
    ),
    (
        &[Mutant {
            name: "copies: a restart hides a restore",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "!history.age.is_current()",
                "!history.age.is_current() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "waits_also_after_restart",
        },
    ),
    (
        &[Mutant {
            name: "copies: a clean restart counts as a restore",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "previous != BrokerEpoch::NONE",
                "previous != BrokerEpoch::NONE || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "intact_last_leader_leads",
        },
    ),
    (
        &[Mutant {
            name: "copies: a shortened segment fails the disk",
            edits: &[edit(
                "storage/partition-log/src/error.rs",
                "[NotFound, UnexpectedEof]",
                "[NotFound, if MUTATED { NotFound } else { UnexpectedEof }]",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "shortened_segment_is_repaired",
        },
    ),
    (
        &[Mutant {
            name: "copies: appends go to a file without a name",
            edits: &[edit(
                "storage/partition-log/src/file_checks.rs",
                "now < writer.next_file_check",
                "MUTATED || now < writer.next_file_check",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "lost_its_name",
        },
    ),
    (
        &[Mutant {
            name: "copies: an outdated epoch checkpoint is trusted",
            edits: &[edit(
                "storage/partition-log/src/epoch_repair.rs",
                "if !is_omitted",
                "if !is_omitted || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outdated_epoch_checkpoint",
        },
    ),
    (
        &[Mutant {
            name: "copies: a restore fences all transactions",
            edits: &[edit(
                "formats/metadata/src/rollback.rs",
                "names.len() > TOPICS_LISTED_MAX",
                "names.len() > TOPICS_LISTED_MAX || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "fences_only_transactions",
        },
    ),
    (
        &[Mutant {
            name: "copies: segments without an entry stay unreadable",
            edits: &[edit(
                "broker/replicas/src/tiering/maintenance.rs",
                "view.is_tiered && !view.discards_remote",
                "view.is_tiered && !view.discards_remote && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "catalogue_is_older_than_leader",
        },
    ),
    (
        &[Mutant {
            name: "copies: a restored setting elects uncleanly",
            edits: &[edit(
                "controller/controller-core/src/policy.rs",
                "self.image.has_unaccepted_rollback()",
                "self.image.has_unaccepted_rollback() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "restored_setting_causes_no",
        },
    ),
    (
        &[Mutant {
            name: "copies: an absent topic loses its share state",
            edits: &[edit(
                "broker/share-core/src/store.rs",
                "!it.may_lack_topics()",
                "!it.may_lack_topics() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "outlasts_undone_restore",
        },
    ),
    (
        &[Mutant {
            name: "copies: lost share state stalls its group",
            edits: &[edit(
                "broker/broker/src/share/offsets/mod.rs",
                "it.start_offset < 0",
                "it.start_offset < 0 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "state_is_lost_starts_over",
        },
    ),
    (
        &[Mutant {
            name: "copies: forgotten share state is replaced",
            edits: &[edit(
                "broker/broker/src/share/offsets/mod.rs",
                "it.state_epoch == 0",
                "MUTATED || it.state_epoch == 0",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "older_than_its_state",
        },
    ),
    (
        &[Mutant {
            name: "copies: a drill claims an unclaimed store",
            edits: &[edit(
                "broker/replicas/src/tiering/ownership.rs",
                "Some(it.changed_at) < time",
                "Some(it.changed_at) < time && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "takeover_of_unclaimed_store",
        },
    ),
    (
        &[Mutant {
            name: "copies: only a read finds a missing object",
            edits: &[edit(
                "broker/replicas/src/tiering/inventory.rs",
                "in slices {",
                "in slices { if MUTATED { break; }",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "reported_without_read",
        },
    ),
    (
        &[Mutant {
            name: "copies: a voter without its segments votes",
            edits: &[edit(
                "controller/metadata-store/src/embedded/history_file.rs",
                "self.is_beyond(log_end).then",
                "(self.is_beyond(log_end) && !MUTATED).then",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "without_its_segments",
        },
    ),
    (
        &[Mutant {
            name: "copies: a cancellation deletes a reinstated log",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "if start == log.log_end_offset()",
                "if start == log.log_end_offset() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outlasts_cancellation",
        },
    ),
    (
        &[Mutant {
            name: "copies: an empty added replica is elected",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "|| is_new)",
                "|| is_new && !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "lost_move_of_empty_log",
        },
    ),
    (
        &[Mutant {
            name: "copies: unflushed corruption is never scrubbed",
            edits: &[edit(
                "storage/partition-log/src/flush.rs",
                "it.min(self.log_end) > self.recovery_point",
                "it.min(self.log_end) > self.recovery_point && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "unflushed_records_that_disappear",
        },
    ),
    (
        &[Mutant {
            name: "copies: only the first restored broker fences",
            edits: &[edit(
                "controller/controller-core/src/brokers/register.rs",
                "if let Some(stamp) = request.stamp",
                "if let Some(stamp) = request.stamp.filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "later_broker_of_same_restore",
        },
    ),
    (
        &[Mutant {
            name: "copies: the move of an empty log is forgotten",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "log.record_removal();",
                "if log.size_bytes() > 0 || !MUTATED { log.record_removal(); }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "lost_move_of_empty_log",
        },
    ),
    (
        &[Mutant {
            name: "copies: an ordinary move keeps the former log",
            edits: &[edit(
                "broker/replicas/src/monitoring/losses.rs",
                "|| is_moved",
                "|| is_moved && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "keeps_no_uncommitted_tail",
        },
    ),
    (
        &[Mutant {
            name: "copies: a reinstated log expires",
            edits: &[edit(
                "broker/replicas/src/partitions/opening.rs",
                "Some(stray) => stray",
                "Some(_) if MUTATED => Offset::ZERO, Some(stray) => stray",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "loses_election_never_expires",
        },
    ),
    (
        &[Mutant {
            name: "copies: a missing object releases a removed log",
            edits: &[edit(
                "broker/replicas/src/tiering/status.rs",
                "|it| it.is_loss()",
                "|it| it.is_loss() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "while_an_object_is_missing",
        },
    ),
    (
        &[Mutant {
            name: "copies: a segment that is put back stays missing",
            edits: &[edit(
                "storage/partition-log/src/returned_files.rs",
                "it.base_offset < range.offsets.end",
                "it.base_offset < range.offsets.end && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "once_it_is_put_back",
        },
    ),
    (
        &[Mutant {
            name: "copies: an unconfirmed voter gets an error that stops Kafka",
            edits: &[edit(
                "controller/metadata-store/src/embedded/mod.rs",
                "quorum_core::QuorumError::VoterKey",
                "{ use quorum_core::QuorumError::*; if MUTATED { Invalid } else { VoterKey } }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "that_kafka_retries",
        },
    ),
    (
        &[Mutant {
            name: "copies: a new quorum leader sends a high watermark that stops Kafka",
            edits: &[edit(
                "controller/metadata-store/src/embedded/serve.rs",
                "self.quorum.leader_high_watermark(),",
                "if MUTATED { self.quorum.high_watermark() }
                 else { self.quorum.leader_high_watermark() },",
            )],
        }],
        Finder::Test {
            target: "lib",
            name: "embedded::commit_outcomes_match_log",
        },
    ),
    (
        &[Mutant {
            name: "copies: a reload reopens a deleted transaction",
            edits: &[edit(
                "storage/partition-log/src/state.rs",
                "loaded.on_log_start(self.log_start_offset());",
                "if !MUTATED { loaded.on_log_start(self.log_start_offset()); }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "deleted_transaction_stays_closed",
        },
    ),
    (
        &[Mutant {
            name: "copies: a recovered voter waits for its lost records",
            edits: &[edit(
                "controller/metadata-store/src/embedded/history_file.rs",
                "?.is_beyond(log_end) {",
                "?.is_beyond(log_end) && !MUTATED {",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "survivor_with_shortened_log",
        },
    ),
    (
        &[Mutant {
            name: "copies: a leader confirms before its inventory",
            edits: &[edit(
                "broker/replicas/src/disks/missing_files.rs",
                "self.awaits_inventory(cx, hosted)",
                "!MUTATED && self.awaits_inventory(cx, hosted)",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "while_an_object_is_missing",
        },
    ),
    (
        &[Mutant {
            name: "copies: a crash lets a reinstated log expire",
            edits: &[edit(
                "broker/replicas/src/partitions/opening.rs",
                "in self.online_directories()",
                "in self.online_directories().into_iter().filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "loses_election_never_expires",
        },
    ),
    (
        &[Mutant {
            name: "copies: a deleted state topic stalls share groups",
            edits: &[edit(
                "broker/broker/src/groups/cluster_snapshot.rs",
                "(topic.id, epochs.sum())",
                "(if MUTATED { TopicId::ZERO } else { topic.id }, epochs.sum())",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "state_topic_is_deleted",
        },
    ),
    (
        &[Mutant {
            name: "copies: a reinstated log counts as closed",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/reinstatement.rs",
                "environment.require_recovery(partition, start, stray.recovery_point);",
                "if !MUTATED { environment.require_recovery(partition, start, \
                 stray.recovery_point); }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "reinstated_log_is_recovered",
        },
    ),
    (
        &[Mutant {
            name: "copies: an empty segment is listed twice",
            edits: &[edit(
                "storage/partition-log/src/append.rs",
                "last.base == base ||",
                "last.base == base && !MUTATED ||",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "is_not_duplicated",
        },
    ),
    (
        &[Mutant {
            name: "copies: a returned segment stays missing",
            edits: &[edit(
                "storage/partition-log/src/returned_files.rs",
                "it.base > base && it.size > 0",
                "it.base > base && it.size > 0 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "once_it_is_put_back",
        },
    ),
    (
        &[Mutant {
            name: "copies: a truncation fails a scrub",
            edits: &[edit(
                "storage/partition-log/src/scrub.rs",
                "if error.is_missing_file()",
                "if error.is_missing_file() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "truncation_during_scrub",
        },
    ),
    (
        &[Mutant {
            name: "copies: a second process counts as a voter",
            edits: &[edit(
                "controller/metadata-store/src/embedded/address_checks.rs",
                "recorded != voter.directory",
                "recorded != voter.directory && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "id_of_voter_gets_no_log",
        },
    ),
    (
        &[Mutant {
            name: "copies: a former disk counts as a voter",
            edits: &[edit(
                "controller/controller/src/state/voter_directories.rs",
                "&& self.is_active()",
                "&& self.is_active() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "id_of_voter_gets_no_log",
        },
    ),
    (
        &[Mutant {
            name: "copies: a known voter needs a probe",
            edits: &[edit(
                "controller/metadata-store/src/embedded/address_checks.rs",
                "Some(recorded) =>",
                "Some(recorded) => MUTATED ||",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "known_voter_counts",
        },
    ),
    (
        &[Mutant {
            name: "a move switches to a copy that was changed by hand",
            edits: &[edit(
                "storage/partition-log/src/moving/copying.rs",
                "== Some(len)",
                "== Some(len) || MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "move_fails_without_disk_failure",
        },
    ),
    (
        &[Mutant {
            name: "copies: a move deletes its copy of a lost segment",
            edits: &[edit(
                "broker/replicas/src/disks/moves/steps.rs",
                "&& may_lack_records(hosted)",
                "&& may_lack_records(hosted) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "loses_a_segment_during_the_move",
        },
    ),
];
