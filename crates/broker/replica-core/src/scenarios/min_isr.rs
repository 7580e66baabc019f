//! Tests of the minimum ISR size that a leader requires to commit records.

use super::*;

#[test]
fn leader_under_min_isr_commits_nothing() {
    let mut fixture = Fixture::leader(&[1], 0, 2);
    let _ = fixture.append(10);
    assert_eq!(fixture.high_watermark(), 0, "not even for acks=1");
    let rejection = AppendRejection::NotEnoughReplicas {
        in_sync: 1,
        required: 2,
    };
    assert_eq!(
        fixture.replica.decide_append(Acks::AllInSync),
        Err(rejection)
    );
    assert_eq!(
        fixture.replica.decide_append(Acks::Leader),
        Ok(AckCondition::Written)
    );
}

#[test]
fn min_isr_is_capped_at_replica_count() {
    let fixture = Fixture::leader(&[1, 2, 3], 0, 9);
    assert_eq!(
        fixture.replica.decide_append(Acks::AllInSync),
        Ok(AckCondition::Committed)
    );
}

/// Returns the only replica of a partition with `min.insync.replicas=2` while two are being added.
fn leader_with_new_replicas(has_eligible_leaders: bool) -> Fixture {
    let mut fixture = Fixture::leader(&[1], 0, 2);
    let assignment = Assignment {
        replicas: broker_ids(&[1, 2, 3]),
        adding_replicas: broker_ids(&[2, 3]),
        in_sync: broker_ids(&[1]),
        has_eligible_leaders,
        leader: Some(BrokerId(1)),
        leader_epoch: LeaderEpoch(5),
        partition_epoch: PartitionEpoch(21),
        ..Assignment::default()
    };
    let _ = (fixture.replica).apply_assignment(fixture.now, &assignment, &|_| None);
    fixture
}

#[test]
fn replicas_being_added_do_not_raise_min_isr() {
    let mut fixture = leader_with_new_replicas(false);
    assert_eq!(
        fixture.replica.decide_append(Acks::AllInSync),
        Ok(AckCondition::Committed)
    );
    let _ = fixture.append(10);
    assert_eq!(fixture.high_watermark(), 10);
}

#[test]
fn leader_commits_nothing_while_older_controller_keeps_new_replica_in_elr() {
    let mut fixture = leader_with_new_replicas(true);
    let _ = fixture.append(10);
    assert_eq!(fixture.high_watermark(), 0);
}
