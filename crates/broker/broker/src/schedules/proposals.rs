//! ISR proposals that are made on different threads.

use metadata::records::PartitionChangeRecord;
use protocol::ApiKey;
use replica_core::{IsrProposal, LeaderRecovery};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::Task;
use types::{BrokerEpoch, Instant, LeaderEpoch, Now, PartitionEpoch, Timestamp};

use super::fixture::{FOLLOWER, Fixture, LEADER, TOPIC_ID};
use super::partition::{fixture_with_records, shrink_isr_record, spawn};
use super::requests::TestRequest;
use super::{explore_interleavings, join_all, run_single_threaded, spawn_client};

fn follower_fetch() -> TestRequest {
    let TestRequest::Fetch(mut fetch) = TestRequest::follower_fetch(0) else {
        unreachable!("a fetch");
    };
    fetch.topics[0].partitions[0].log_start_offset = 0;
    TestRequest::Fetch(fetch)
}

fn change_partition_while_follower_joins() {
    let fixture = fixture_with_records(&[], &[]);
    join_all(vec![
        spawn_client(&fixture, 1, [follower_fetch()]),
        spawn(&fixture, |it| {
            it.commit_metadata(&[shrink_isr_record(TOPIC_ID)])
        }),
    ]);
    assert_proposes_in(&fixture, 2);
}

fn assert_proposes_in(fixture: &Fixture, partition_epoch: i32) {
    // Proposals stay queued until the broker is registered.
    fixture
        .broker
        .shared
        .controllers
        .set_broker_epoch(Some(BrokerEpoch(101)));
    fixture.fire_timer(Task::Proposals);
    let calls = std::mem::take(&mut fixture.pending().calls);
    let call = calls
        .iter()
        .find(|it| it.request.api_key() == ApiKey::AlterPartition.code());
    let request = format!("{:?}", call.expect("a proposal").request);
    assert!(
        request.contains(&format!("partition_epoch: {partition_epoch}")),
        "{request}"
    );
}

#[test]
fn outdated_proposal_does_not_replace_pending_one() {
    explore_interleavings(
        "a partition changes while its follower joins the ISR",
        change_partition_while_follower_joins,
    );
}

#[test]
fn proposal_of_retired_replica_does_not_replace_its_successors() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&[], &[]);
        let replicas = &fixture.broker.replicas;
        let retired = replicas.partitions.all().remove(0);
        for leader in [FOLLOWER, LEADER] {
            let change = PartitionChangeRecord {
                topic_id: TOPIC_ID,
                partition_id: 0,
                leader,
                replicas: Some(vec![leader]),
                isr: Some(vec![leader]),
                directories: Some(vec![metadata::UNASSIGNED_DIRECTORY]),
                ..Default::default()
            };
            fixture.commit_metadata(&[change.into()]);
        }
        let now = Now {
            instant: Instant(1_000_000_000),
            wall: Timestamp(1_700_000_000_000),
        };
        for (replica, epoch) in [(replicas.partitions.all().remove(0), 3), (retired, 1)] {
            let proposal = IsrProposal {
                leader_epoch: LeaderEpoch(epoch - 1),
                partition_epoch: PartitionEpoch(epoch),
                members: Vec::new(),
                recovery: LeaderRecovery::Recovered,
            };
            replicas.propose_isr(&mut Context::new(now, &mut Vec::new()), &replica, &proposal);
        }
        assert_proposes_in(&fixture, 3);
    });
}
