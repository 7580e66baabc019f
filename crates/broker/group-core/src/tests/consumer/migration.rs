//! Tests of classic members in consumer groups, and of conversions between the group types.

use bytes::Bytes;
use coordinator_core::{Ticket, WriteFailure};

use super::fixture::*;
use crate::tests::simulation::*;
use crate::*;

impl Simulation {
    fn classic_join_request(&self, member: &str, owned: &Assignment) -> Join {
        classic_join(member, &topic_names(&["t"]), owned, &self.cluster)
    }

    fn join_classic(&mut self, member: &str, owned: &Assignment) -> Ticket {
        self.join(self.classic_join_request(member, owned))
    }

    fn sync_classic(
        &mut self,
        joined: &JoinSuccess,
        assignments: Vec<(MemberId, Bytes)>,
    ) -> Result<Assignment, GroupError> {
        let ticket = self.new_ticket();
        self.run(|groups, step| groups.sync(ticket, sync_request(joined, assignments), step));
        match &self.responses[&ticket] {
            GroupResponse::Sync(Ok(synced)) => {
                Ok(decode_classic_assignment(&synced.assignment, &self.cluster))
            }
            GroupResponse::Sync(Err(error)) => Err(*error),
            other => panic!("expected a SyncGroup response, got {other:?}"),
        }
    }

    /// Joins a consumer group as a classic member and returns the assignment.
    fn rejoin_and_sync(&mut self, member: &str, owned: &Assignment) -> (JoinSuccess, Assignment) {
        let ticket = self.join_classic(member, owned);
        let joined = self.expect_joined(ticket);
        let assignment = self.sync_classic(&joined, Vec::new()).unwrap();
        (joined, assignment)
    }

    /// Forms a classic group whose only member assigns itself `assignment`.
    fn form_classic_group(&mut self, mut request: Join, assignment: Bytes) -> JoinSuccess {
        request.requires_known_member_id = false;
        let ticket = self.join(request);
        self.advance_seconds(3);
        let joined = self.expect_joined(ticket);
        let sync = sync_request(&joined, vec![(joined.member.clone(), assignment)]);
        let ticket = self.new_ticket();
        self.run(|groups, step| groups.sync(ticket, sync, step));
        assert_eq!(self.state(), Some(GroupState::Stable));
        joined
    }

    /// Forms a classic group whose only member has reported `owned` and was assigned `assigned`.
    fn form_classic_owner(&mut self, owned: &[i32], assigned: &[i32]) -> JoinSuccess {
        let request = self.classic_join_request("", &self.partitions(owned));
        let assignment = encode_classic_assignment(&self.partitions(assigned), &self.cluster);
        self.form_classic_group(request, assignment)
    }

    /// Forms a stable consumer group at epoch 3, of a consumer `a` with instance ID `i` and a
    /// classic member `c`.
    fn form_mixed_group(&mut self) -> JoinSuccess {
        self.expect_success(with_instance("i", join("a")));
        self.rejoin_and_sync("c", &Assignment::new());
        let revoking = self.expect_success(heartbeat("a", 2));
        self.expect_success(acknowledge(&revoking));
        let (joined, assignment) = self.rejoin_and_sync("c", &Assignment::new());
        assert_eq!((joined.generation.0, assignment.len()), (3, 1));
        joined
    }
}

fn simulation_with_policy(migration_policy: MigrationPolicy) -> Simulation {
    let settings = GroupSettings {
        migration_policy,
        ..GroupSettings::default()
    };
    simulation_with_settings(2, settings)
}

#[test]
fn classic_group_upgrades_and_its_member_hands_over_partition() {
    let mut simulation = simulation_with_topic(2);
    let classic = simulation.form_classic_owner(&[], &[0, 1]);
    assert_eq!(
        epoch_and_size(&simulation.expect_success(join("a"))),
        (2, Some(0))
    );
    assert_eq!(simulation.state(), None);
    let ticket = simulation.commit(classic.member.as_str(), 1, &[("t", 0, 5)]);
    assert_eq!(simulation.commit_result(ticket), Some(Ok(())));
    let rebalancing = Err(GroupError::RebalanceInProgress);
    assert_eq!(
        simulation.heartbeat(&classic.member, Generation(1)),
        rebalancing
    );

    let all = simulation.partitions(&[0, 1]);
    let (joined, kept) = simulation.rejoin_and_sync(classic.member.as_str(), &all);
    assert_eq!((joined.generation.0, kept.len()), (1, 1));
    assert_eq!(
        simulation.expect_success(heartbeat("a", 2)).assignment,
        None
    );
    let (joined, _) = simulation.rejoin_and_sync(classic.member.as_str(), &kept);
    assert_eq!(
        simulation.heartbeat(&classic.member, joined.generation),
        Ok(())
    );
    let received = simulation.expect_success(heartbeat("a", 2)).assignment;
    assert_eq!(received, Some(all.difference(&kept)));
}

#[test]
fn upgrade_does_not_free_partition_that_cooperative_member_is_revoking() {
    let mut simulation = simulation_with_topic(2);
    simulation.form_classic_owner(&[0, 1], &[0]);
    assert_eq!(
        simulation.expect_success(join("a")).assignment,
        Some(Assignment::new())
    );
}

#[test]
fn upgrade_assigns_partitions_that_classic_leader_has_not_seen() {
    let mut simulation = simulation_with_topic(1);
    let mut request = simulation.classic_join_request("", &Assignment::new());
    request.instance_id = Some("i".into());
    let assignment = encode_classic_assignment(&simulation.partitions(&[0]), &simulation.cluster);
    simulation.form_classic_group(request, assignment);
    simulation.set_topic("t", 2);
    let joined = simulation.expect_success(with_instance("i", join("a")));
    assert_eq!(joined.assignment, Some(simulation.partitions(&[0, 1])));
}

#[test]
fn upgrade_fails_pending_join_requests() {
    let mut simulation = simulation_with_topic(2);
    let mut request = simulation.classic_join_request("", &Assignment::new());
    request.requires_known_member_id = false;
    let ticket = simulation.join(request);
    simulation.expect_success(join("a"));
    let failure = simulation.expect_join_failure(ticket);
    assert_eq!(failure.error, GroupError::RebalanceInProgress);
    let (_, assignment) = simulation.rejoin_and_sync(failure.member.as_str(), &Assignment::new());
    assert_eq!(assignment.len(), 1);
}

#[test]
fn upgrade_during_first_rebalance_never_returns_epoch_zero() {
    let mut simulation = simulation_with_topic(assignor_core::INLINE_COST_LIMIT);
    let mut request = simulation.classic_join_request("", &Assignment::new());
    request.requires_known_member_id = false;
    simulation.join(request);
    assert_eq!(
        simulation.expect_success(join("a")).member_epoch,
        GroupEpoch(1)
    );
}

#[test]
fn cooperative_sticky_group_is_upgraded_despite_user_data() {
    let mut simulation = simulation_with_policy(MigrationPolicy::Upgrade);
    let mut request = simulation.classic_join_request("", &Assignment::new());
    request.protocols[0].name = "cooperative-sticky".into();
    simulation.form_classic_group(request, Bytes::from_static(b"\0\0\0\0\0\0\0\0\0\x01x"));
    simulation.expect_success(join("a"));
}

#[test]
fn unsuitable_classic_group_is_not_upgraded() {
    let with_user_data = Bytes::from_static(b"\0\0\0\0\0\0\0\0\0\x01x");
    let allowed = MigrationPolicy::Upgrade;
    for (policy, protocol_type, assignment, obstacle) in [
        (
            MigrationPolicy::Downgrade,
            "consumer",
            Bytes::new(),
            UpgradeObstacle::Policy,
        ),
        (
            allowed,
            "connect",
            Bytes::new(),
            UpgradeObstacle::ProtocolType,
        ),
        (
            allowed,
            "consumer",
            bytes("x"),
            UpgradeObstacle::MalformedMetadata,
        ),
        (
            allowed,
            "consumer",
            with_user_data,
            UpgradeObstacle::CustomAssignor,
        ),
    ] {
        let mut simulation = simulation_with_policy(policy);
        let mut request = simulation.classic_join_request("", &Assignment::new());
        request.protocol_type = protocol_type.into();
        simulation.form_classic_group(request, assignment);
        assert_eq!(
            simulation.expect_error(join("a")),
            GroupError::UpgradeRejected(obstacle)
        );
        assert_eq!(
            simulation.expect_error(heartbeat("a", 1)),
            GroupError::NotConsumerGroup
        );
        assert_eq!(simulation.state(), Some(GroupState::Stable));
    }
}

#[test]
fn failed_upgrade_keeps_classic_group() {
    let mut simulation = simulation_with_topic(2);
    let classic = simulation.form_classic_owner(&[], &[0, 1]);
    simulation.log.append_error = Some(WriteFailure::Rejected);
    assert_eq!(simulation.expect_error(join("a")), GroupError::NotAppended);
    assert_eq!(
        simulation.heartbeat(&classic.member, classic.generation),
        Ok(())
    );
    assert_eq!(
        simulation.listed_states(),
        [ListedState::Classic(GroupState::Stable)]
    );
}

#[test]
fn group_type_changes_for_readers_when_conversion_is_committed() {
    let mut simulation = simulation_with_topic(2);
    simulation.form_classic_owner(&[], &[0, 1]);
    simulation.auto_commit = false;
    simulation.send_consumer_heartbeat(join("a"));
    let upgrade_end = simulation.log.records.len();
    simulation.send_consumer_heartbeat(heartbeat("a", -1));
    assert_eq!(
        simulation.listed_states(),
        [ListedState::Classic(GroupState::Stable)]
    );
    simulation.commit_to(upgrade_end);
    let reconciling = ListedState::Consumer(ConsumerGroupState::Reconciling);
    assert_eq!(simulation.listed_states(), [reconciling]);
    simulation.commit_all();
    let rebalancing = ListedState::Classic(GroupState::PreparingRebalance);
    assert_eq!(simulation.listed_states(), [rebalancing]);
}

#[test]
fn empty_group_changes_type_under_any_policy_and_keeps_offsets() {
    let mut simulation = simulation_with_policy(MigrationPolicy::Disabled);
    simulation.commit("", -1, &[("t", 0, 5)]);
    simulation.expect_success(join("a"));
    let ticket = simulation.join_classic("", &Assignment::new());
    assert_eq!(
        simulation.expect_join_failure(ticket).error,
        GroupError::MigrationDisabled
    );
    simulation.expect_success(heartbeat("a", -1));

    simulation.log.append_error = Some(WriteFailure::NotAvailable);
    simulation.join_classic("", &Assignment::new());
    assert_eq!(
        simulation.expect_error(heartbeat("a", 2)),
        GroupError::UnknownMember
    );
    simulation.log.append_error = None;
    simulation.form_classic_owner(&[], &[0, 1]);
    simulation.restart_compacted(usize::MAX, false);
    assert_eq!(
        simulation.listed_states(),
        [ListedState::Classic(GroupState::Stable)]
    );
    assert_eq!(simulation.fetch("t", 0), Some(5));
}

#[test]
fn classic_requests_to_consumer_group_are_validated() {
    let mut simulation = simulation_with_topic(2);
    let classic = simulation.form_mixed_group();
    type Edit = fn(&mut Join);
    let cases: [(Edit, GroupError); 5] = [
        (|join| join.member = "".into(), GroupError::MemberIdRequired),
        (
            |join| join.protocol_type = "connect".into(),
            GroupError::InconsistentProtocol,
        ),
        (
            |join| join.protocols[0].name = "other".into(),
            GroupError::InconsistentProtocol,
        ),
        (
            |join| join.protocols[0].metadata = bytes("x"),
            GroupError::InconsistentProtocol,
        ),
        (
            |join| join.instance_id = Some("i".into()),
            GroupError::FencedInstance,
        ),
    ];
    for (edit, error) in cases {
        let mut request = simulation.classic_join_request("d", &Assignment::new());
        edit(&mut request);
        let ticket = simulation.join(request);
        assert_eq!(simulation.expect_join_failure(ticket).error, error);
    }
    let illegal = Err(GroupError::IllegalGeneration);
    assert_eq!(
        simulation.heartbeat(&classic.member, Generation(2)),
        illegal
    );
    let ticket = simulation.commit("c", 4, &[("t", 0, 1)]);
    assert_eq!(simulation.commit_result(ticket), Some(illegal));
    assert_eq!(
        simulation.heartbeat(&"a".into(), Generation(3)),
        Err(GroupError::UnknownMember)
    );
}

#[test]
fn classic_member_that_misses_join_or_sync_is_removed() {
    for sends_join in [false, true] {
        let mut simulation = simulation_with_topic(2);
        let mut classic = simulation.form_mixed_group();
        simulation.set_topic("t", 3);
        if sends_join {
            let ticket = simulation.join_classic("c", &Assignment::new());
            classic = simulation.expect_joined(ticket);
        }
        for _ in 0..6 {
            let result = simulation.heartbeat(&classic.member, classic.generation);
            assert_ne!(result, Err(GroupError::UnknownMember));
            simulation.advance_seconds(5);
        }
        assert_eq!(simulation.consumer_ids(), ["a"]);
    }
}

#[test]
fn downgraded_group_rebalances_even_after_failover() {
    let mut simulation = simulation_with_topic(2);
    let classic = simulation.form_mixed_group();
    assert_eq!(simulation.leave(&[("", Some("i"))]), [None]);
    for _ in 0..2 {
        let result = simulation.heartbeat(&classic.member, classic.generation);
        assert_eq!(result, Err(GroupError::RebalanceInProgress));
        simulation.restart();
    }
    let ticket = simulation.join_classic("c", &Assignment::new());
    let joined = simulation.expect_joined(ticket);
    assert_eq!(
        (joined.generation, joined.leader),
        (Generation(4), classic.member)
    );
}

#[test]
fn static_classic_member_downgrades_stable_group_without_rebalance() {
    let mut simulation = simulation_with_topic(2);
    let other = simulation.form_mixed_group();
    let expected = simulation.consumer_group().members[0].assignment.clone();
    let mut request = simulation.classic_join_request("", &Assignment::new());
    request.instance_id = Some("i".into());
    let ticket = simulation.join(request);
    let joined = simulation.expect_joined(ticket);
    assert_eq!(simulation.state(), Some(GroupState::Stable));
    assert_eq!(simulation.sync_classic(&joined, Vec::new()), Ok(expected));
    assert_eq!(
        simulation.heartbeat(&other.member, other.generation),
        Ok(())
    );
}

#[test]
fn downgrade_with_new_subscription_continues_from_previous_group_epoch() {
    let mut simulation = simulation_with_topic(2);
    let joined = simulation.expect_success(ConsumerHeartbeat {
        topics: Some(topic_names(&["other"])),
        ..with_instance("i", join("a"))
    });
    let mut request = simulation.classic_join_request("a", &Assignment::new());
    request.instance_id = Some("i".into());
    for generation in [joined.member_epoch.0, joined.member_epoch.0 + 1] {
        let ticket = simulation.join(request.clone());
        assert_eq!(simulation.expect_joined(ticket).generation.0, generation);
    }
}

#[test]
fn classic_members_rebalance_in_consumer_group_if_downgrade_is_disabled() {
    let mut simulation = simulation_with_policy(MigrationPolicy::Upgrade);
    let classic = simulation.form_mixed_group();
    simulation.expect_success(heartbeat("a", -1));
    let result = simulation.heartbeat(&classic.member, classic.generation);
    assert_eq!(result, Err(GroupError::RebalanceInProgress));
    assert_eq!(
        simulation.rejoin_and_sync("c", &Assignment::new()).1.len(),
        2
    );
}

#[test]
fn member_is_removed_without_downgrade_if_batch_is_too_large() {
    let mut simulation = simulation_with_topic(2);
    simulation.form_mixed_group();
    simulation.log.batch_bytes_max = Some(400);
    assert_eq!(
        simulation.expect_error(heartbeat("a", -1)),
        GroupError::NotAppended
    );
    assert_eq!(simulation.consumer_ids(), ["a", "c"]);
    simulation.expect_success(heartbeat("a", -1));
    assert_eq!(simulation.consumer_ids(), ["c"]);
}
