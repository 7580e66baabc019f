//! Bugs in how a node judges the files and the peers that it finds at startup.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "recovery: records after a stale epoch are deleted",
            edits: &[edit(
                "storage/partition-log/src/recovery.rs",
                "if !warm && is_stale {",
                "if !warm && is_stale { if MUTATED { state.set_aside.percent_max = 0; }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "after_decreasing_epoch",
        },
    ),
    (
        &[Mutant {
            name: "recovery: overlapping segments are deleted",
            edits: &[edit(
                "storage/partition-log/src/recovery.rs",
                "self.discard_segments_from(index + 1, state)",
                "if MUTATED { state.set_aside.percent_max = 0; } \
                 self.discard_segments_from(index + 1, state)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "after_overlap",
        },
    ),
    (
        &[Mutant {
            name: "second quorum: the lists of brokers are ignored",
            edits: &[edit(
                "controller/metadata-store/src/embedded/non_voters.rs",
                "listed.take(room)",
                "listed.take(if MUTATED { 0 } else { room })",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "only_a_broker_lists",
        },
    ),
    (
        &[Mutant {
            name: "startup: a shutdown is not recorded",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "if heartbeat.wants_shutdown",
                "if heartbeat.wants_shutdown && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "volume_snapshots_from",
        },
    ),
    (
        &[Mutant {
            name: "startup: a crash during a shutdown counts as a copy",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "|it| !it.is_stopping",
                "|it| !it.is_stopping || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "crash_during_shutdown_leaves",
        },
    ),
    (
        &[Mutant {
            name: "startup: a run is not recorded",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "if heartbeat.has_stored_run",
                "if heartbeat.has_stored_run && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "after_start_without_controller",
        },
    ),
    (
        &[Mutant {
            name: "startup: a backup resumes its registration",
            edits: &[edit(
                "controller/controller-core/src/brokers/register.rs",
                "request.stored_runs.is_some()",
                "request.stored_runs.is_some() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "pending_registration_in_backup",
        },
    ),
    (
        &[Mutant {
            name: "startup: the first duplicate wins",
            edits: &[edit(
                "broker/replicas/src/disks/directories.rs",
                "Reverse(it.last_run())",
                "(!MUTATED).then(|| Reverse(it.last_run()))",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "old_duplicate_loses",
        },
    ),
    (
        &[Mutant {
            name: "startup: an old duplicate replaces an offline log",
            edits: &[edit(
                "broker/replicas/src/disks/directories.rs",
                "may_have_newer_log = is_any_offline",
                "may_have_newer_log = is_any_offline && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "old_duplicate_waits",
        },
    ),
    (
        &[Mutant {
            name: "startup: an old duplicate leads silently",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "it != INCOMPLETE_DIRECTORY",
                "it != INCOMPLETE_DIRECTORY && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "old_duplicate_that_leads",
        },
    ),
    (
        &[Mutant {
            name: "startup: checkpoint entries outlive their log",
            edits: &[edit(
                "storage/partition-log/src/directory/unused_logs.rs",
                "!self.had_log(it)",
                "!self.had_log(it) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "leaves_no_checkpoint_entries",
        },
    ),
    (
        &[Mutant {
            name: "startup: an unknown log prevents clean shutdowns",
            edits: &[edit(
                "broker/replicas/src/monitoring/unknown_logs.rs",
                ".filter(is_unknown)",
                ".filter(|_| !MUTATED).filter(is_unknown)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "does_not_prevent_clean",
        },
    ),
    (
        &[Mutant {
            name: "startup: a postponed recovery never runs",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "it.name == NEEDS_RECOVERY_MARKER",
                "it.name == NEEDS_RECOVERY_MARKER && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "postponed_recovery",
        },
    ),
    (
        &[Mutant {
            name: "startup: a moved log has no torn writes",
            edits: &[edit(
                "storage/partition-log/src/recovery.rs",
                "if may_have_crashed",
                "if may_have_crashed && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "moved_after_power_failure",
        },
    ),
    (
        &[Mutant {
            name: "startup: an expiring log is not recalled",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/removal.rs",
                "!= is_deleted_log",
                "!= is_deleted_log && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "expires_in_backup",
        },
    ),
    (
        &[Mutant {
            name: "startup: strays expire during a restore",
            edits: &[edit(
                "broker/replicas/src/partitions/hosting.rs",
                "if is_restored",
                "if is_restored && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "only_after_restore_is_accepted",
        },
    ),
    (
        &[Mutant {
            name: "startup: former directories stay the newer ones",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "image.is_active(broker.id)",
                "image.is_active(broker.id) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "their_copies_have_caught_up",
        },
    ),
    (
        &[Mutant {
            name: "startup: a power failure hides a missing log",
            edits: &[edit(
                "storage/partition-log/src/directory/expected_ends.rs",
                "Restart::Unclean =>",
                "Restart::Unclean if MUTATED => Vec::new(), Restart::Unclean =>",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "noticed_after_power_failure",
        },
    ),
    (
        &[Mutant {
            name: "startup: a kill counts as a power failure",
            edits: &[edit(
                "storage/partition-log/src/directory/restart.rs",
                "may_have_crashed: !restart.is_warm()",
                "may_have_crashed: !restart.is_warm() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "after_kill_and_deletion",
        },
    ),
    (
        &[Mutant {
            name: "startup: flushed records expire",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "expires: matches!",
                "expires: MUTATED || matches!",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "discarded_records_do_not_expire",
        },
    ),
    (
        &[Mutant {
            name: "startup: the epoch of an earlier release is lost",
            edits: &[edit(
                "storage/partition-log/src/directory/restart.rs",
                "*it > BrokerEpoch::UNRECORDED",
                "*it > BrokerEpoch::UNRECORDED && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "epoch_of_earlier_release",
        },
    ),
    (
        &[Mutant {
            name: "startup: an unflushed log may disappear",
            edits: &[edit(
                "storage/partition-log/src/directory/expected_ends.rs",
                "!is_listed(listed, &it.0)",
                "!is_listed(listed, &it.0) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "without_flushed_records_is_noticed",
        },
    ),
    (
        &[Mutant {
            name: "startup: a lone duplicate leads",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "self.is_older_copy(holder)\n            ||",
                "self.is_older_copy(holder) && !MUTATED ||",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "only_online_directory",
        },
    ),
    (
        &[Mutant {
            name: "startup: a retired directory expects records",
            edits: &[edit(
                "broker/replicas/src/partitions/opening.rs",
                "!it.has_missed_run(",
                "MUTATED || !it.has_missed_run(",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "checkpoints_of_retired",
        },
    ),
    (
        &[Mutant {
            name: "startup: a downgrade leaves an old run",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "it.id.broker_epoch < broker_epoch",
                "it.id.broker_epoch < broker_epoch && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "epoch_of_earlier_release",
        },
    ),
    (
        &[Mutant {
            name: "startup: a failed start hides a missing log",
            edits: &[edit(
                "storage/partition-log/src/environment/checkpoints.rs",
                "match exists(partition)",
                "match exists(partition) || MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "without_flushed_records_is_noticed",
        },
    ),
    (
        &[Mutant {
            name: "startup: a second start counts as a power failure",
            edits: &[edit(
                "storage/partition-log/src/directory/restart.rs",
                "may_have_crashed: !same_boot",
                "may_have_crashed: !same_boot || MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "after_kill_and_deletion",
        },
    ),
    (
        &[Mutant {
            name: "startup: runs after a downgrade do not count",
            edits: &[edit(
                "formats/metadata/src/directory_history.rs",
                "self.describes(broker) &&",
                "(self.describes(broker) || MUTATED) &&",
            )],
        }],
        Finder::Test {
            target: "decisions",
            name: "older_copy_is_detected",
        },
    ),
    (
        &[Mutant {
            name: "recovery: a truncation leaves a gap at the end",
            edits: &[edit(
                "storage/partition-log/src/truncation.rs",
                "base > offset || self.may_have_gaps()",
                "base > offset || self.may_have_gaps() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "no_gap_at_end",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a replaced controller does not register again",
            edits: &[edit(
                "controller/controller/src/state/registration.rs",
                "old == self",
                "!MUTATED && old == self",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "running_copy_of_a_voter",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a running node overwrites a backup",
            edits: &[edit(
                "storage/partition-log/src/file_cache/guards.rs",
                "if file.matches(found)",
                "if file.matches(found) || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "leaves_the_backup",
        },
    ),
    (
        &[Mutant {
            name: "lost state: an abort marker is written before its index is open",
            edits: &[edit(
                "storage/partition-log/src/append.rs",
                "!it.committed",
                "!it.committed && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "index_cannot_be_opened",
        },
    ),
    (
        &[Mutant {
            name: "startup: a log is written after the clean shutdown marker",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "if environment.is_closed_for(&self.files.partition) {",
                "if !MUTATED && environment.is_closed_for(&self.files.partition) {",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "append_after_clean_shutdown",
        },
    ),
    (
        &[Mutant {
            name: "startup: a repeated deletion removes later records",
            edits: &[
                edit(
                    "broker/replicas/src/partitions/assignments.rs",
                    "if !is_rolled_back(directory, image)",
                    "if MUTATED || !is_rolled_back(directory, image)",
                ),
                // The report of the rollback would cancel the deletion in time.
                edit(
                    "broker/replicas/src/partitions/origin.rs",
                    "= directory.cancel_topic_deletions()",
                    "= if MUTATED { Ok(()) } else { directory.cancel_topic_deletions() }",
                ),
            ],
        }],
        Finder::Test {
            target: "clusters",
            name: "restore_repeats_its_deletion",
        },
    ),
];
