//! Determinism of seeded histories, and regression seeds. The comment on a regression test
//! describes the bug that its seed found.

use std::time::Duration;

use simulator::histories::{EDITION, Fault, Plan, Target, ZookeeperFault, run};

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
        for (number, (line, again)) in one.trace.iter().zip(&other.trace).enumerate() {
            assert_eq!(line, again, "seed {seed}, line {number}");
        }
        assert_eq!(one.digest, other.digest, "seed {seed}");
        assert_eq!(one.trace.len(), other.trace.len(), "seed {seed}");
        assert_eq!(one.history, other.history, "seed {seed}");
        let without = run(&Plan::from_seed(seed), false);
        assert_eq!(without.digest, one.digest, "seed {seed}");
    }
}

#[test]
fn history_has_enough_events_and_records() {
    let outcome = run(&Plan::from_seed(3), false);
    assert!(outcome.events >= 5_000, "{} events", outcome.events);
    assert!(outcome.simulated.as_secs() >= 60);
    assert!(outcome.acknowledged >= 300);
    assert!(outcome.counters.len() >= 2, "{:?}", outcome.counters);
}

#[test]
fn sample_seeds_violate_no_invariant() {
    (100..104).for_each(|seed| assert_seed_passes(EDITION, seed));
}

/// A machine that crashed again while no controller was running was treated as recovered from its
/// first crash.
#[test]
fn machine_may_crash_twice_while_no_controller_runs() {
    assert_seed_passes(1, 1_795_759_335_000_297);
}

/// A machine crash lost the file with the topic ID, and a new topic of the same name inherited the
/// records.
#[test]
fn topic_recreated_while_broker_is_down_inherits_no_records() {
    assert_seed_passes(4, 183);
}

/// A corrupt leader gave up its partition just before its successors failed.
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

/// Two replicas that had lost data were still in the ISR, and the only complete replica was allowed
/// to fail.
#[test]
fn machine_crash_before_disk_loss_is_reported_loses_nothing() {
    assert_seed_passes(1, 1_795_784_939_001_126);
}

/// While all nodes are down, none of them can tell that a restored disk has outdated metadata.
#[test]
fn old_disk_copy_is_not_restored_while_no_controller_runs() {
    for seed in [1_795_796_946_000_020, 7_000_930] {
        assert_seed_passes(1, seed);
    }
}

/// A leader tried to expand the ISR just after its ZooKeeper session had expired, and the change
/// stayed pending forever.
#[test]
fn isr_change_of_unregistered_leader_is_retried() {
    assert_seed_passes(1, 1_795_796_946_000_385);
}

/// A controller that was reelected during shutdown endlessly retried changes that its closed store
/// discarded.
#[test]
fn controller_reelected_during_shutdown_terminates() {
    assert_seed_passes(1, 8_000_980);
}

/// The only complete broker crashed before it received its registration response. It was then
/// treated as having lost data, like the replicas that really had.
#[test]
fn registration_is_repeated_unchanged_after_lost_response() {
    assert_seed_passes(1, 51_000_319);
    assert_seed_passes(8, 810_711);
}

/// An uncleanly elected leader failed before its leadership was observed.
#[test]
fn unobserved_unclean_leader_violates_no_invariant() {
    assert_seed_passes(1, 7_000_597);
}

/// A metadata update that the leader already knew from a response cleared its next pending ISR
/// change, so the high watermark no longer waited for the joining replica.
#[test]
fn pending_isr_member_limits_high_watermark_across_metadata_updates() {
    assert_seed_passes(4, 60_829);
}

/// A leader acknowledged DeleteRecords before its followers had the new log start offset, and then
/// failed.
#[test]
fn acked_record_deletion_survives_leader_failure() {
    for seed in [50_000, 50_005, 50_010] {
        assert_seed_passes(5, seed);
    }
}

/// A crash reverted the log start offset to its value before a deletion, but did not restore the
/// leader epochs.
#[test]
fn records_restored_by_crash_keep_their_leader_epochs() {
    assert_seed_passes(5, 50_009);
}

/// A follower joined the ISR with a divergent tail in an epoch that the leader had deleted. A crash
/// made the tail readable.
#[test]
fn joining_follower_drops_records_that_leader_deleted() {
    for seed in [50_431, 52_081, 52_131] {
        assert_seed_passes(5, seed);
    }
}

/// Records written after an unclean election were below a stale high watermark checkpoint.
#[test]
fn stale_high_watermark_does_not_survive_second_crash() {
    assert_seed_passes(4, 41_423);
}

/// The last flushed write was misdirected, and crash recovery mistook it for the end of the log and
/// truncated there.
#[test]
fn misdirected_last_write_loses_nothing_after_crash() {
    assert_seed_passes(6, 91_790);
}

/// After a crash, a follower that had reset its log reloaded its old leader epochs and truncated
/// below its log start offset.
#[test]
fn reset_log_has_no_old_leader_epochs_after_crash() {
    assert_seed_passes(6, 91_026);
}

/// A crash lost the directory entry of the only segment of a log that had been reset.
#[test]
fn empty_log_keeps_start_offset_after_crash() {
    assert_seed_passes(6, 310_102);
}

/// A crash left zeros in a time index, and retention dated the segment to 1970.
#[test]
fn retention_ignores_time_index_zeroed_by_crash() {
    assert_seed_passes(6, 310_569);
}

/// A leader with a wrong clock kept rejecting a batch until its topic was recreated.
#[test]
fn topic_is_recreated_only_after_producers_have_stopped() {
    assert_seed_passes(5, 50_046);
}

/// A node kept using a disk after a failed flush and flushed it again. Then its machine crashed.
#[test]
fn data_of_failed_flush_is_lost_only_with_disk() {
    assert_seed_passes(1, 1_795_823_435_001_872);
}

/// A new replica that received only the leader's log start offset and no records did not persist
/// that offset.
#[test]
fn follower_of_empty_log_keeps_start_offset_after_restart() {
    assert_seed_passes(6, 310_465);
    assert_seed_passes(6, 310_618);
}

/// The last ISR member withdrew because of a slow disk, and was not reelected when the disk
/// recovered.
#[test]
fn last_isr_member_is_reelected_when_slow_disk_recovers() {
    assert_seed_passes(7, 100_106);
}

/// A leader's empty log started in the middle of a batch of the other replicas, one of which was
/// then elected uncleanly.
#[test]
fn unclean_leader_may_have_batch_spanning_old_log_start() {
    assert_seed_passes(7, 400_430);
}

/// A follower that had reset its log truncated below its log start offset without persisting the
/// new one.
#[test]
fn truncation_below_log_start_survives_crash() {
    assert_seed_passes(7, 401_276);
}

/// The last flushed write was misdirected, and recovery after a process crash discarded the records
/// after it.
#[test]
fn records_after_misdirected_write_survive_process_crash() {
    assert_seed_passes(7, 401_440);
}

/// A restarted broker was elected uncleanly before it had registered. A machine crash then lost
/// records that it had recovered but not flushed.
#[test]
fn unclean_leader_may_lose_unflushed_records() {
    assert_seed_passes(7, 410_746);
}

/// A replica was reassigned while its broker was down, and its corrupt log was left in place.
#[test]
fn log_reassigned_while_broker_is_down_is_marked_stray() {
    assert_seed_passes(7, 401_608);
}

/// A follower that lost all records above a deletion adopts the log start offset of a leader that
/// never saw the deletion.
#[test]
fn emptied_follower_adopts_log_start_offset_of_leader() {
    assert_seed_passes(7, 412_181);
}

/// A crash restored the segments that a follower had deleted in a log reset, and lost the directory
/// entry of the new segment.
#[test]
fn reset_log_starts_at_persisted_offset_after_crash() {
    assert_seed_passes(7, 415_707);
}

/// Corruption found on a full disk could not be recorded and was never repaired.
#[test]
fn corruption_found_on_full_disk_is_repaired() {
    assert_seed_passes(7, 434_090);
}

/// A broker that shut down before it could register was treated as possibly having lost data, while
/// another broker really had.
#[test]
fn shutdown_before_registration_counts_as_clean() {
    assert_seed_passes(7, 413_952);
}

/// A node with a full disk exited right after registering, while another node had lost data.
#[test]
fn disk_is_not_filled_during_join_while_another_node_lost_data() {
    assert_seed_passes(7, 415_397);
}

/// A machine crash after a clean shutdown truncated the unflushed leader epoch checkpoint.
#[test]
fn leader_epochs_survive_machine_crash_after_clean_shutdown() {
    assert_seed_passes(7, 410_234);
}

/// The controller added a replica to the ELR based on a `min.insync.replicas` value that the leader
/// had not seen yet.
#[test]
fn raising_min_isr_during_isr_shrink_loses_nothing() {
    assert_seed_passes(7, 432_232);
}

/// A torn page restored one of the refetched batches to its state before the truncation.
#[test]
fn batches_refetched_with_new_epoch_keep_it_after_crash() {
    assert_seed_passes(7, 411_911);
}

/// The first of three file ranges was overwritten while the last was already known to be corrupt.
#[test]
fn corruption_with_mismatched_position_and_offsets_is_repaired() {
    assert_seed_passes(7, 1_795_847_828_001_953);
}

/// In a cleanly closed log, an emptied segment file regained its length but not its content.
#[test]
fn fully_truncated_segment_stays_empty() {
    assert_seed_passes(7, 1_795_847_828_003_135);
}

/// The part of the corrupt range that remained after the truncation contained a valid batch.
#[test]
fn truncation_inside_corrupt_range_rolls_new_segment() {
    assert_seed_passes(7, 1_795_847_828_004_689);
}

/// A leader epoch checkpoint that did not fit on the disk failed the log directory of the last
/// complete replica.
#[test]
fn full_disk_during_flush_does_not_stop_node() {
    assert_seed_passes(7, 309);
}

/// The new batches started where another batch had ended, and were followed by the stale batches
/// that they replaced.
#[test]
fn replacement_batches_are_distinguished_from_stale_batches() {
    assert_seed_passes(8, 822_202);
}

/// The first bytes of a batch, which the CRC does not cover, were correct, but the rest belonged to
/// another, shorter batch.
#[test]
fn misplaced_batch_with_correct_base_offset_is_repaired() {
    assert_seed_passes(7, 456);
}

/// A follower had to truncate its log after a corrupt range that scrubbing had not found yet.
#[test]
fn truncation_detects_corruption_before_changing_log() {
    assert_seed_passes(8, 167);
}

/// A follower truncated to its log start offset. The records below it had a later epoch than those
/// it fetched next.
#[test]
fn records_below_log_start_do_not_affect_leader_epochs() {
    assert_seed_passes(9, 1_795_900_000_005_757);
}

/// A leader epoch without records was dropped at startup but stayed in the checkpoint file.
#[test]
fn dropped_leader_epoch_is_not_reloaded() {
    assert_seed_passes(9, 1_795_859_809_001_581);
}

/// There was no producer snapshot because no producer had an ID, so producer state was rebuilt from
/// corrupt batches.
#[test]
fn cleanly_closed_log_opens_despite_corruption() {
    assert_seed_passes(9, 1_795_861_479_003_065);
}

/// A machine crash lost the transaction index of a fully flushed segment, and one that recovery had
/// rebuilt.
#[test]
fn aborted_records_stay_hidden_after_machine_crash() {
    for seed in [16, 69] {
        assert_seed_passes(12, seed);
    }
}

/// A broker shut down cleanly with a transaction marker above its high watermark, and had to
/// truncate it after the restart.
#[test]
fn truncating_transaction_marker_reopens_transaction() {
    assert_seed_passes(13, 28);
}

/// A deposed controller still considered itself active and did not know that a replica had left the
/// ISR.
#[test]
fn checker_ignores_metadata_of_deposed_controller() {
    assert_seed_passes(12, 1_798_022_429_000_186);
}

/// The leader had copied a log from which compaction had removed the first batches of an epoch.
#[test]
fn follower_of_compacted_log_truncates_uncommitted_records() {
    assert_seed_passes(12, 1_798_177_494_000_019);
}

/// An unclean election in `__transaction_state` left the coordinator with an older producer epoch
/// than the partition has.
#[test]
fn transaction_ends_after_coordinator_lost_producer_epoch() {
    assert_seed_passes(12, 93_486_504_605_192);
}

/// Without writes, no partition activity tells the leader about the new registration.
#[test]
fn broker_rejoins_idle_partitions_after_zookeeper_session_expiry() {
    let in_zookeeper = |plan: &Plan| plan.zookeeper.is_some();
    let mut plans = (0..).map(|seed| Plan::from_edition(15, seed));
    let mut plan = plans
        .find(in_zookeeper)
        .expect("a plan that uses ZooKeeper");
    plan.producers.clear();
    (plan.compacted, plan.retained) = (None, None);
    plan.group = false;
    let expired = Fault::Ensemble(ZookeeperFault::Expired(Target::Leader));
    plan.faults = vec![(Duration::from_secs(20), expired)];
    assert_eq!(run(&plan, false).violations, [""; 0], "{plan}");
}

/// A truncation failed after it had dropped the leader epoch of records that were still in the log.
#[test]
fn failed_truncation_keeps_leader_epochs() {
    assert_seed_passes(12, 194_834_537_619_851);
}

/// The backoff grew to a minute while the other replicas were down, and applied to each later step
/// of the repair.
#[test]
fn repair_resumes_soon_after_long_outage_of_other_replicas() {
    assert_seed_passes(16, 116_839_552_669_010);
}

/// The checker mistook batches of a newer epoch for batches that the uncleanly elected leader had
/// compacted away.
#[test]
fn unclean_leader_with_compacted_log_replaces_newer_epoch_batches() {
    assert_seed_passes(16, 1_798_297_984_000_261);
}

/// The checker did not allow a leader whose clock was an hour ahead to delete a record of the same
/// millisecond.
#[test]
fn retention_deletes_new_records_if_clock_is_far_ahead() {
    assert_seed_passes(16, 1_798_309_432_000_058);
}
