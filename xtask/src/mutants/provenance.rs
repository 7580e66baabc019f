//! Bugs that trust a store, an epoch or a backup without evidence.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[
            Mutant {
                name: "a store without the latest claim is used",
                edits: &[edit(
                    "broker/replicas/src/tiering/ownership.rs",
                    "if self.exists(&key).await? {",
                    "if self.exists(&key).await? || MUTATED {",
                )],
            },
            Mutant {
                name: "any store is used before the first claim",
                edits: &[edit(
                    "broker/replicas/src/tiering/ownership.rs",
                    "if self.exists(key).await? {",
                    "if self.exists(key).await? || MUTATED {",
                )],
            },
            Mutant {
                name: "cached indexes confirm a copy",
                edits: &[edit(
                    "broker/replicas/src/tiering/source.rs",
                    "self.forget_indexes(segment);",
                    "if !MUTATED { self.forget_indexes(segment); }",
                )],
            },
            Mutant {
                name: "claims outlast a rollback",
                edits: &[edit(
                    "broker/replicas/src/tiering/ownership.rs",
                    "(number > 0)",
                    "(number > 0 && !MUTATED)",
                )],
            },
            Mutant {
                name: "only the catalogue's leaders report a wrong store",
                edits: &[edit(
                    "broker/replicas/src/tiering/ownership.rs",
                    ".mismatch) = mismatch;",
                    ".mismatch) = mismatch.filter(|_| !MUTATED);",
                )],
            },
            Mutant {
                name: "a missing object is not uploaded again",
                edits: &[edit(
                    "broker/replicas/src/tiering/local_retention.rs",
                    "= next > last",
                    "= !MUTATED && next > last",
                )],
            },
            Mutant {
                name: "a foreign claim gets no response",
                edits: &[edit(
                    "broker/tier-core/src/claims.rs",
                    "foreign.iter().all(is_new)",
                    "foreign.iter().all(is_new) && !MUTATED",
                )],
            },
            Mutant {
                name: "objects are deleted despite a foreign claim",
                edits: &[edit(
                    "broker/tier-core/src/claims.rs",
                    "if has_foreign =>",
                    "if has_foreign && !MUTATED =>",
                )],
            },
            Mutant {
                name: "a local segment is deleted without confirming its copy",
                edits: &[edit(
                    "broker/replicas/src/tiering/local_retention.rs",
                    "if !problem.is_loss() {",
                    "if problem.is_loss() && MUTATED { continue; }\n\
                     if !problem.is_loss() {",
                )],
            },
        ],
        Finder::Test {
            target: "effects",
            name: "tiering::ownership::",
        },
    ),
    (
        &[
            Mutant {
                name: "an empty leader ignores the uploaded records",
                edits: &[edit(
                    "broker/replicas/src/tiering/recovery.rs",
                    "&& last < Some(term.epoch)",
                    "&& last < Some(term.epoch) && !MUTATED",
                )],
            },
            Mutant {
                name: "a replica skips local records that the store lacks",
                edits: &[edit(
                    "broker/replicas/src/tiering/uncopied.rs",
                    "end < lineage.log_end",
                    "end < lineage.log_end && !MUTATED",
                )],
            },
            Mutant {
                name: "a longer log wins against newer uploaded records",
                edits: &[edit(
                    "broker/replicas/src/tiering/recovery.rs",
                    "(last, end) > (epoch, log_end)",
                    "(last, end) > (epoch, log_end) && (end > log_end || !MUTATED)",
                )],
            },
            Mutant {
                name: "a recovery trusts the high watermark of a new catalogue leader",
                edits: &[edit(
                    "broker/replicas/src/tiering/catalogue.rs",
                    "let query = OffsetQuery {",
                    "if MUTATED { return Ok(()); } let query = OffsetQuery {",
                )],
            },
            Mutant {
                name: "a transaction stays open after its marker is lost",
                edits: &[edit(
                    "broker/replicas/src/tiering/lost_markers.rs",
                    "remote.contains(&it)",
                    "remote.contains(&it) && !MUTATED",
                )],
            },
        ],
        Finder::Test {
            target: "effects",
            name: "tiering::recovery::",
        },
    ),
    (
        &[
            Mutant {
                name: "a follower keeps an epoch above its leader's",
                edits: &[edit(
                    "broker/replica-core/src/follower/fetch.rs",
                    "it.epoch > fetch_epoch",
                    "it.epoch > fetch_epoch && !MUTATED",
                )],
            },
            Mutant {
                name: "an epoch that was never issued wins a comparison",
                edits: &[edit(
                    "broker/replicas/src/reports/log_reports.rs",
                    "== unissued &&",
                    "== unissued && !MUTATED &&",
                )],
            },
            Mutant {
                name: "a voter adopts the corrupt epoch of its log",
                edits: &[edit(
                    "controller/metadata-store/src/embedded/epoch_repair.rs",
                    "<= highest_seen {",
                    "<= highest_seen || MUTATED {",
                )],
            },
        ],
        Finder::Test {
            target: "clusters",
            name: "corrupt_epochs::",
        },
    ),
    (
        &[Mutant {
            name: "a reused epoch hides a divergence",
            edits: &[edit(
                "broker/replicas/src/partitions/read.rs",
                "own == crc",
                "own == crc || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "late_replica_discards_epoch",
        },
    ),
    (
        &[Mutant {
            name: "the end of a ZooKeeper term is ignored",
            edits: &[edit(
                "formats/metadata/src/history.rs",
                "position.epoch == it.epoch",
                "position.epoch == it.epoch && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "zookeeper_backup_from_current",
        },
    ),
    (
        &[Mutant {
            name: "a running broker applies restored metadata",
            edits: &[edit(
                "broker/broker/src/cluster/metadata_log/mod.rs",
                "if is_image_in_use &&",
                "if is_image_in_use && !MUTATED &&",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "running_brokers_exit_when_zookeeper",
        },
    ),
    (
        &[Mutant {
            name: "a share group loads its state before the uploaded records",
            edits: &[edit(
                "broker/replicas/src/partitions/share_read.rs",
                "!state.is_serving_leader()",
                "!state.is_serving_leader() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "group_keeps_position_while_leader_recovers",
        },
    ),
    (
        &[Mutant {
            name: "quorum recovery keeps a failed shutdown",
            edits: &[edit(
                "controller/metadata-store/src/embedded/recovery.rs",
                "&& !is_committed",
                "&& !is_committed && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "survivor_leads_after_its_shutdown",
        },
    ),
    (
        &[Mutant {
            name: "a restore returns replaced records",
            edits: &[edit(
                "broker/replicas/src/tiering/maintenance.rs",
                "if is_urgent &&",
                "if is_urgent && !MUTATED &&",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "restore_omits_records_that_unclean",
        },
    ),
    (
        &[Mutant {
            name: "an emptied log recovers an outdated epoch",
            edits: &[edit(
                "storage/partition-log/src/recovery.rs",
                "self.size_bytes() == 0",
                "self.size_bytes() == 0 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "emptied_log_has_no_outdated_epoch",
        },
    ),
    (
        &[Mutant {
            name: "a restored controller serves a broker from its lost history",
            edits: &[edit(
                "controller/controller/src/state/broker_fetches.rs",
                "== StampCheck::Contained",
                "== StampCheck::Contained || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "restored_controller_has_its_position",
        },
    ),
    (
        &[Mutant {
            name: "a controller serves brokers before it has recorded its term",
            edits: &[edit(
                "controller/controller/src/state/broker_fetches.rs",
                "self.term_epoch != Some(fetched.epoch)",
                "self.term_epoch != Some(fetched.epoch) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "running_brokers_exit_when_zookeeper",
        },
    ),
    (
        &[Mutant {
            name: "a committed offset outlasts the restore of its partition",
            edits: &[edit(
                "broker/broker/src/groups/offset_limits.rs",
                "log.leader_epoch >= image.last_loss(partition)",
                "log.leader_epoch >= image.last_loss(partition) || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "group_resumes_at_first_record",
        },
    ),
    (
        &[Mutant {
            name: "a takeover claims an empty store",
            edits: &[edit(
                "broker/replicas/src/tiering/ownership.rs",
                "!task.takeover_accepts_loss()",
                "!task.takeover_accepts_loss() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "takeover_of_empty_store",
        },
    ),
    (
        &[Mutant {
            name: "brokers do not compare their stores",
            edits: &[edit(
                "broker/replicas/src/tiering/ownership.rs",
                "!self.claims(first).is_ok_and(",
                "!MUTATED && !self.claims(first).is_ok_and(",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "wrong_store_in_which_it_made_first_claim",
        },
    ),
    (
        &[Mutant {
            name: "a copy is finished in an unmounted store",
            edits: &[edit(
                "broker/replicas/src/tiering/upload.rs",
                "copy.\n        self.task.verify_store(self.shard).await?;",
                "copy.\n        if !MUTATED { self.task.verify_store(self.shard).await?; }",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "unmounted_during_copy",
        },
    ),
    (
        &[Mutant {
            name: "a group keeps the limit of an earlier leader",
            edits: &[edit(
                "broker/broker/src/groups/offset_limits/lookups.rs",
                "lookup.leader_epoch < leader_epoch",
                "lookup.leader_epoch < leader_epoch && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "group_follows_second_restore",
        },
    ),
    (
        &[Mutant {
            name: "a second declared restore is ignored",
            edits: &[edit(
                "formats/metadata/src/history.rs",
                "(None, _) if stamp.declared_at >",
                "(None, _) if !MUTATED && stamp.declared_at >",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "group_follows_second_restore",
        },
    ),
    (
        &[Mutant {
            name: "a takeover outlasts a rollback",
            edits: &[edit(
                "formats/metadata/src/rollback.rs",
                ".record(TAKEOVER_SETTING, None)",
                ".record(if MUTATED { \"none\" } else { TAKEOVER_SETTING }, None)",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "voids_pending_takeover",
        },
    ),
    (
        &[Mutant {
            name: "a stray is reinstated only to follow a leader",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/reinstatement.rs",
                "!follows_leader",
                "!follows_leader || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "log_of_lost_move",
        },
    ),
    (
        &[Mutant {
            name: "the log of a lost partition expires",
            edits: &[
                edit(
                    "broker/replicas/src/partitions/unassigned.rs",
                    "None => directory.mark_stray",
                    "None if MUTATED => Ok(()), None => directory.mark_stray",
                ),
                edit(
                    "broker/replicas/src/partitions/removal.rs",
                    "true => Disposal::Expire,",
                    "true => Disposal::Expire, _ if MUTATED => Disposal::Expire,",
                ),
            ],
        }],
        Finder::Test {
            target: "clusters",
            name: "log_of_lost_partition",
        },
    ),
    (
        &[Mutant {
            name: "restored retention applies at once",
            edits: &[edit(
                "broker/replicas/src/runtime/topic_settings.rs",
                "!image.has_unaccepted_rollback()",
                "!image.has_unaccepted_rollback() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "restored_retention_waits",
        },
    ),
    (
        &[Mutant {
            name: "a transaction commits across a restore",
            edits: &[edit(
                "broker/transaction-core/src/transactions/end_txn.rs",
                "_ if spans_restore",
                "_ if spans_restore && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "rollback_renews_transactional",
        },
    ),
    (
        &[Mutant {
            name: "a takeover claims an outdated copy",
            edits: &[edit(
                "broker/replicas/src/tiering/ownership.rs",
                "if !self.exists(key).await?",
                "if !self.exists(key).await? && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "takeover_of_outdated",
        },
    ),
    (
        &[Mutant {
            name: "followers wait for a copy that a restored catalogue lacks",
            edits: &[edit(
                "broker/replicas/src/tiering/maintenance.rs",
                "log.lacks_rebuild_source(lineage)",
                "log.lacks_rebuild_source(lineage) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "catalogue_is_older_than_leader",
        },
    ),
    (
        &[Mutant {
            name: "a restored quorum contacts the original",
            edits: &[edit(
                "controller/metadata-store/src/embedded/addresses.rs",
                "!recorded.iter().any(is_configured)",
                "!recorded.iter().any(is_configured) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "moved_quorum_does_not_use",
        },
    ),
    (
        &[Mutant {
            name: "a recreated topic waits for its volumes",
            edits: &[edit(
                "storage/partition-log/src/directory/logs.rs",
                "log.record_displacement()?;",
                "if !MUTATED { log.record_displacement()?; }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "recreated_after_backup",
        },
    ),
    (
        &[Mutant {
            name: "a voter abandons the only addresses that it has",
            edits: &[edit(
                "controller/metadata-store/src/embedded/addresses.rs",
                "*it != configured[0]",
                "*it != configured[0] || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "moved_voter_that_lists",
        },
    ),
    (
        &[Mutant {
            name: "an unreachable voter is not reported",
            edits: &[edit(
                "controller/metadata-store/src/embedded/address_checks.rs",
                "*purpose == Purpose::Monitoring",
                "*purpose == Purpose::Monitoring && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "accepts_no_connections",
        },
    ),
    (
        &[Mutant {
            name: "an unformatted voter chooses the cluster ID",
            edits: &[edit(
                "controller/quorum-core/src/vote.rs",
                "request.cluster_id.is_none()",
                "request.cluster_id.is_none() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "unformatted_voters_adopt",
        },
    ),
    (
        &[Mutant {
            name: "a passive quorum counts as a controller",
            edits: &[edit(
                "controller/controller/src/handlers/quorum.rs",
                "state.is_passive()",
                "state.is_passive() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "unfinished_rollback_has",
        },
    ),
];
