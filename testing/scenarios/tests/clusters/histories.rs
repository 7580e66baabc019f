//! Determinism of seeded histories, and regression tests that replay seeds which once found a bug.

use std::time::Duration;

use simulator::histories::{Fault, LATEST_EDITION, Plan, Target, ZookeeperFault, run};

/// Runs the history of a seed and asserts that it violates no invariant.
fn assert_seed_passes(edition: u32, seed: u64) {
    let outcome = run(&Plan::from_edition(edition, seed), false);
    assert_eq!(
        outcome.violations, [""; 0],
        "edition {edition}, seed {seed}"
    );
}

#[test]
fn same_seed_produces_same_trace() {
    for seed in [1, 2] {
        let (one, other) = (
            run(&Plan::from_seed(seed), true),
            run(&Plan::from_seed(seed), true),
        );
        for (number, (line, other_line)) in one.trace.iter().zip(&other.trace).enumerate() {
            assert_eq!(line, other_line, "seed {seed}, line {number}");
        }
        assert_eq!(one.digest, other.digest, "seed {seed}");
        assert_eq!(one.trace.len(), other.trace.len(), "seed {seed}");
        assert_eq!(one.history, other.history, "seed {seed}");
        let untraced = run(&Plan::from_seed(seed), false);
        assert_eq!(untraced.digest, one.digest, "seed {seed}");
    }
}

#[test]
fn simulation_generates_enough_events_and_records() {
    let outcome = run(&Plan::from_seed(3), false);
    assert!(outcome.events >= 5_000, "{} events", outcome.events);
    assert!(outcome.simulated.as_secs() >= 60);
    assert!(outcome.acknowledged >= 300);
    assert!(outcome.counters.len() >= 2, "{:?}", outcome.counters);
}

#[test]
fn sample_seeds_violate_no_invariant() {
    (100..104).for_each(|seed| assert_seed_passes(LATEST_EDITION, seed));
}

/// Regression test: a machine crashed twice while no controller was running, and was wrongly
/// treated as having recovered from the first crash.
#[test]
fn repeated_machine_crash_without_controller_loses_no_records() {
    assert_seed_passes(1, 1_795_759_335_000_297);
}

/// Regression test: a machine crash lost the file with the topic ID, and a new topic of the same
/// name inherited the records.
#[test]
fn topic_recreated_while_broker_is_down_inherits_no_records() {
    assert_seed_passes(4, 183);
}

/// Regression test: a leader with a corrupt log stepped down just before the other replicas failed.
#[test]
fn corrupt_replica_is_reelected_if_no_other_replica_can_lead() {
    assert_seed_passes(14, 108_627_864_804_072);
}

/// Covers corruption at the start of a leader epoch, a misdirected write and a lost write.
#[test]
fn corruption_is_repaired_at_any_position() {
    for seed in [147, 164, 178] {
        assert_seed_passes(3, seed);
    }
}

/// Regression test: two ISR members had lost data, and the simulator crashed the only replica that
/// still had all records.
#[test]
fn machine_crash_after_unreported_disk_loss_loses_no_records() {
    assert_seed_passes(1, 1_795_784_939_001_126);
}

/// Regression test: the simulator restored an old disk while all nodes were down, so no node could
/// tell that its metadata was outdated.
#[test]
fn simulator_does_not_restore_stale_disk_without_controller() {
    for seed in [1_795_796_946_000_020, 7_000_930] {
        assert_seed_passes(1, seed);
    }
}

/// Regression test: a leader tried to expand the ISR just after its ZooKeeper session had expired,
/// and the change stayed pending forever.
#[test]
fn isr_change_is_retried_after_leader_session_expires() {
    assert_seed_passes(1, 1_795_796_946_000_385);
}

/// Regression test: a controller was reelected during shutdown. Its store was already closed and
/// discarded every change, so the controller retried forever.
#[test]
fn shutdown_completes_when_controller_is_reelected() {
    assert_seed_passes(1, 8_000_980);
}

/// Regression test: the only broker with all records crashed before it received its registration
/// response. The controller then assumed that it had lost data too.
#[test]
fn broker_resends_same_registration_after_lost_response() {
    assert_seed_passes(1, 51_000_319);
    assert_seed_passes(8, 810_711);
}

/// Regression test: an uncleanly elected leader failed before the checker saw it lead.
#[test]
fn checker_handles_unclean_leader_that_fails_immediately() {
    assert_seed_passes(1, 7_000_597);
}

/// Regression test: the leader learned of an ISR change from a response, and then again from the
/// metadata. The duplicate cleared the next pending ISR change, so the high watermark advanced
/// without the joining replica.
#[test]
fn high_watermark_waits_for_joining_replica_after_metadata_update() {
    assert_seed_passes(4, 60_829);
}

/// Regression test: a leader acknowledged DeleteRecords before its followers had the new log start
/// offset, and then failed.
#[test]
fn acked_record_deletion_survives_leader_failure() {
    for seed in [50_000, 50_005, 50_010] {
        assert_seed_passes(5, seed);
    }
}

/// Regression test: a crash reverted the log start offset to its value before a deletion, but did
/// not restore the leader epochs.
#[test]
fn leader_epochs_match_log_start_offset_reverted_by_crash() {
    assert_seed_passes(5, 50_009);
}

/// Regression test: a follower joined the ISR with divergent records from an epoch that the leader
/// had already deleted. After a crash those records became readable.
#[test]
fn follower_discards_deleted_records_before_joining_isr() {
    for seed in [50_431, 52_081, 52_131] {
        assert_seed_passes(5, seed);
    }
}

/// Regression test: a stale high watermark checkpoint covered new records that were written after
/// an unclean election.
#[test]
fn stale_high_watermark_checkpoint_is_not_used_after_second_crash() {
    assert_seed_passes(4, 41_423);
}

/// Regression test: the last flushed write was misdirected, and crash recovery mistook it for the
/// end of the log and truncated there.
#[test]
fn crash_recovery_loses_no_records_if_last_write_was_misdirected() {
    assert_seed_passes(6, 91_790);
}

/// Regression test: after a crash, a follower that had reset its log reloaded its old leader epochs
/// and truncated below its log start offset.
#[test]
fn crash_after_log_reset_does_not_restore_old_leader_epochs() {
    assert_seed_passes(6, 91_026);
}

/// Regression test: a crash after a log reset lost the directory entry of the log's only segment.
#[test]
fn empty_log_keeps_start_offset_after_crash() {
    assert_seed_passes(6, 310_102);
}

/// Regression test: a crash left zeros in a time index, and retention dated the segment to 1970.
#[test]
fn retention_ignores_time_index_zeroed_by_crash() {
    assert_seed_passes(6, 310_569);
}

/// Regression test: a leader with a skewed clock kept rejecting a batch, so the producer was still
/// retrying when the topic was recreated.
#[test]
fn simulator_recreates_topic_only_after_producers_stop() {
    assert_seed_passes(5, 50_046);
}

/// Regression test: a node kept using a disk after a failed flush, and its machine then crashed.
#[test]
fn simulator_does_not_crash_machine_after_failed_flush() {
    assert_seed_passes(1, 1_795_823_435_001_872);
}

/// Regression test: a new replica received the leader's log start offset but no records, and did
/// not persist that offset.
#[test]
fn empty_follower_keeps_log_start_offset_after_restart() {
    assert_seed_passes(6, 310_465);
    assert_seed_passes(6, 310_618);
}

/// Regression test: the last ISR member gave up leadership because of a slow disk, and was not
/// reelected when the disk recovered.
#[test]
fn last_isr_member_is_reelected_when_slow_disk_recovers() {
    assert_seed_passes(7, 100_106);
}

/// Regression test: the leader's log was empty, and its start offset fell in the middle of a batch
/// on the other replicas. One of those replicas was then elected uncleanly.
#[test]
fn unclean_election_tolerates_log_start_offset_inside_batch() {
    assert_seed_passes(7, 400_430);
}

/// Regression test: a follower reset its log and then truncated below its log start offset, but did
/// not persist the new start offset.
#[test]
fn truncation_below_log_start_survives_crash() {
    assert_seed_passes(7, 401_276);
}

/// Regression test: the last flushed write was misdirected, and recovery after a process crash
/// discarded the records after it.
#[test]
fn records_after_misdirected_write_survive_process_crash() {
    assert_seed_passes(7, 401_440);
}

/// Regression test: a restarted broker was elected uncleanly before it had registered. A machine
/// crash then lost records that it had recovered but not flushed.
#[test]
fn unclean_leader_may_lose_unflushed_records() {
    assert_seed_passes(7, 410_746);
}

/// Regression test: a replica was moved off a stopped broker, which kept the corrupt log.
#[test]
fn broker_marks_log_as_stray_if_reassigned_while_down() {
    assert_seed_passes(7, 401_608);
}

/// Regression test: a follower lost all records above the `DeleteRecords` offset. It must adopt the
/// log start offset of its new leader, which never saw the deletion.
#[test]
fn empty_follower_adopts_log_start_offset_of_leader() {
    assert_seed_passes(7, 412_181);
}

/// Regression test: a crash restored the segments that a follower had deleted in a log reset, and
/// lost the directory entry of the new segment.
#[test]
fn crash_after_log_reset_keeps_new_start_offset() {
    assert_seed_passes(7, 415_707);
}

/// Regression test: corruption on a full disk could not be recorded and was never repaired.
#[test]
fn corruption_found_on_full_disk_is_repaired() {
    assert_seed_passes(7, 434_090);
}

/// Regression test: a broker that shut down before it could register was suspected of data loss,
/// while another broker had really lost data.
#[test]
fn shutdown_before_registration_counts_as_clean() {
    assert_seed_passes(7, 413_952);
}

/// Regression test: a node with a full disk exited right after registering, while another node had
/// lost data.
#[test]
fn simulator_skips_full_disk_fault_on_unregistered_broker() {
    assert_seed_passes(7, 415_397);
}

/// Regression test: a machine crash after a clean shutdown truncated the unflushed leader epoch
/// checkpoint.
#[test]
fn leader_epochs_survive_machine_crash_after_clean_shutdown() {
    assert_seed_passes(7, 410_234);
}

/// Regression test: the controller added a replica to the ELR based on a `min.insync.replicas`
/// value that the leader had not seen yet.
#[test]
fn raising_min_isr_while_isr_shrinks_loses_no_records() {
    assert_seed_passes(7, 432_232);
}

/// Regression test: after a truncation, a torn page write reverted a refetched batch to its old
/// content.
#[test]
fn refetched_batches_keep_new_leader_epoch_after_crash() {
    assert_seed_passes(7, 411_911);
}

/// Regression test: a segment had three corrupt ranges. The first became corrupt after the
/// corruption in the last had been detected.
#[test]
fn multiple_corrupt_ranges_in_one_segment_are_repaired() {
    assert_seed_passes(7, 1_795_847_828_001_953);
}

/// Regression test: after a clean shutdown, a segment file that had been truncated to zero
/// reappeared with its old length but without its content.
#[test]
fn fully_truncated_segment_stays_empty() {
    assert_seed_passes(7, 1_795_847_828_003_135);
}

/// Regression test: a truncation inside a corrupt range left a valid batch in the rest of that
/// range.
#[test]
fn log_rolls_new_segment_after_truncating_inside_corrupt_range() {
    assert_seed_passes(7, 1_795_847_828_004_689);
}

/// Regression test: writing the leader epoch checkpoint failed on a full disk. This took the log
/// directory offline, and with it the only replica that had all records.
#[test]
fn full_disk_during_flush_does_not_stop_node() {
    assert_seed_passes(7, 309);
}

/// Regression test: new batches overwrote old ones starting at a batch boundary, and the remaining
/// stale batches still followed them in the file.
#[test]
fn replacement_batches_are_distinguished_from_stale_batches() {
    assert_seed_passes(8, 822_202);
}

/// Regression test: a batch had the correct header fields before the CRC, but its remaining bytes
/// came from a different, shorter batch.
#[test]
fn misdirected_write_is_repaired_even_if_base_offset_is_correct() {
    assert_seed_passes(7, 456);
}

/// Regression test: a follower had to truncate its log at a position beyond a corrupt range that
/// scrubbing had not found yet.
#[test]
fn truncation_detects_corruption_before_changing_log() {
    assert_seed_passes(8, 167);
}

/// Regression test: a follower truncated to its log start offset. The records below that offset had
/// a newer epoch than the records it fetched next.
#[test]
fn records_below_log_start_do_not_affect_leader_epochs() {
    assert_seed_passes(9, 1_795_900_000_005_757);
}

/// Regression test: an empty leader epoch was dropped at startup but stayed in the checkpoint file.
#[test]
fn dropped_leader_epoch_is_not_reloaded() {
    assert_seed_passes(9, 1_795_859_809_001_581);
}

/// Regression test: without idempotent producers there was no producer snapshot, so the broker
/// tried to rebuild the producer state from corrupt batches.
#[test]
fn cleanly_closed_log_opens_despite_corruption() {
    assert_seed_passes(9, 1_795_861_479_003_065);
}

/// Regression test: a machine crash lost two transaction indexes, one of a fully flushed segment
/// and one that recovery had rebuilt.
#[test]
fn aborted_records_stay_hidden_after_machine_crash() {
    for seed in [16, 69] {
        assert_seed_passes(12, seed);
    }
}

/// Regression test: a broker shut down cleanly with a transaction marker above its high watermark,
/// and had to truncate the marker after the restart.
#[test]
fn truncating_transaction_marker_reopens_transaction() {
    assert_seed_passes(13, 28);
}

/// Regression test: a deposed controller still considered itself active and did not know that a
/// replica had left the ISR.
#[test]
fn checker_ignores_metadata_of_deposed_controller() {
    assert_seed_passes(12, 1_798_022_429_000_186);
}

/// Regression test: the leader had copied its log from a replica on which compaction had removed
/// the first batches of an epoch.
#[test]
fn follower_of_compacted_log_truncates_uncommitted_records() {
    assert_seed_passes(12, 1_798_177_494_000_019);
}

/// Regression test: after an unclean election in `__transaction_state`, the coordinator had an
/// older producer epoch than the data partition.
#[test]
fn transaction_completes_when_coordinator_has_stale_producer_epoch() {
    assert_seed_passes(12, 93_486_504_605_192);
}

/// The partitions are idle, so the leader must notice the broker's new registration without being
/// triggered by a write.
#[test]
fn broker_rejoins_idle_partitions_after_zookeeper_session_expiry() {
    let uses_zookeeper = |plan: &Plan| plan.zookeeper.is_some();
    let mut plans = (0..).map(|seed| Plan::from_edition(15, seed));
    let mut plan = plans
        .find(uses_zookeeper)
        .expect("a plan that uses ZooKeeper");
    plan.producers.clear();
    (plan.compacted_topic_configs, plan.retention_topic) = (None, None);
    plan.has_consumer_group = false;
    let expired = Fault::Ensemble(ZookeeperFault::Expired(Target::Leader));
    plan.faults = vec![(Duration::from_secs(20), expired)];
    assert_eq!(run(&plan, false).violations, [""; 0], "{plan}");
}

/// Regression test: a truncation failed after it had dropped the leader epoch of records that were
/// still in the log.
#[test]
fn failed_truncation_keeps_leader_epochs() {
    assert_seed_passes(12, 194_834_537_619_851);
}

/// Regression test: the repair backoff grew to a minute while the other replicas were down, and
/// then delayed every later step of the repair.
#[test]
fn repair_resumes_soon_after_long_outage_of_other_replicas() {
    assert_seed_passes(16, 116_839_552_669_010);
}

/// Regression test: the checker mistook batches of a newer epoch for batches that the uncleanly
/// elected leader had compacted away.
#[test]
fn checker_accepts_truncation_by_unclean_leader_with_compacted_log() {
    assert_seed_passes(16, 1_798_297_984_000_261);
}

/// Regression test: a leader whose clock was an hour ahead deleted a record in the millisecond in
/// which it was written, and the checker wrongly reported a violation.
#[test]
fn retention_deletes_new_records_if_clock_is_far_ahead() {
    assert_seed_passes(16, 1_798_309_432_000_058);
}
