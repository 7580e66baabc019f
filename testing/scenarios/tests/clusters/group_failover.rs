//! A coordinator failover does not disturb a stable group.

use std::time::Duration;

use environment_sim::Crash;
use group_workload::{
    BROKER_SETTINGS, Check, GroupPlan, MemberPlan, Membership, Protocol, ProtocolSchedule,
    Subscription, Workload,
};
use metadata::Image;
use metadata::internal_topics::CONSUMER_OFFSETS;
use scenarios::{Fixture, Layout, TOPIC, member_index};
use simulator::clients::{AdminOperation, GroupHandle, Recorder};
use types::PartitionIndex;

const NODES: usize = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Longer than a failover followed by a session timeout or a regular expression refresh.
const OBSERVATION_TIME: Duration = Duration::from_secs(25);

const CONSUMER_ONLY: [Protocol; 4] = [Protocol::Consumer; 4];
const MIXED: [Protocol; 4] = [
    Protocol::Consumer,
    Protocol::Consumer,
    Protocol::Classic,
    Protocol::Classic,
];

/// Returns a plan with dynamic, static, eager and cooperative members, and a regular expression.
fn group_plan(protocols: [Protocol; 4]) -> GroupPlan {
    let members = (0..).zip(protocols).map(|(index, protocol)| MemberPlan {
        protocol: ProtocolSchedule::Fixed(protocol),
        is_static: index % 2 == 0,
        is_cooperative: index == 3,
        assignor: (index == 0).then_some("range"),
        subscriptions: vec![match index {
            1 => Subscription::Prefix("ord"),
            _ => Subscription::Topics(&[TOPIC]),
        }],
    });
    GroupPlan {
        name: "billing",
        members: members.collect(),
        fault_percent: 0,
        recreated_topic: None,
    }
}

fn newest_image(fixture: &Fixture) -> Image {
    let images = (0..NODES).filter_map(|node| Some(fixture.cluster.broker(node)?.image()));
    images.max_by_key(Image::position).expect("a broker runs")
}

fn start_group(layout: Layout, protocols: [Protocol; 4]) -> (Fixture, GroupHandle) {
    simulator::logging::install(None);
    let properties = format!(
        "offsets.topic.num.partitions=1\n\
         log.roll.ms=3000\n\
         log.initial.task.delay.ms=1000\n\
         log.cleaner.backoff.ms=1000\n\
         log.cleaner.min.cleanable.ratio=0.01\n\
         {}",
        BROKER_SETTINGS.join("\n")
    );
    let mut fixture = Fixture::new(layout, &properties);
    fixture.start_nodes();
    let (_, clients) = fixture.cluster.start_clients(Recorder::default());
    clients.submit(AdminOperation::CreateTopic {
        topic: TOPIC.into(),
        partitions: 8,
        replication_factor: 3,
        configs: Vec::new(),
    });
    fixture.run_for_secs(10);
    let group = clients.start_group_members(group_plan(protocols));
    group.update_topics(&newest_image(&fixture), &[TOPIC]);
    fixture.run_for_secs(20);
    (fixture, group)
}

fn coordinator(fixture: &Fixture) -> usize {
    let image = newest_image(fixture);
    let topic = image.topic(CONSUMER_OFFSETS).expect("the topic exists");
    let partition = topic.partition(PartitionIndex(0));
    member_index(partition.expect("the partition exists").leader)
}

/// Asserts that the memberships never change, and that all members keep committing.
fn assert_undisturbed(fixture: &mut Fixture, group: &GroupHandle, expected: &[Membership]) {
    let end = fixture.now() + OBSERVATION_TIME;
    while fixture.now() < end {
        fixture.run_for(POLL_INTERVAL);
        assert_eq!(group.lock().memberships(), expected);
    }
    group.settle(fixture.now());
    let has_converged = fixture.cluster.simulation.run_until(OBSERVATION_TIME, |_| {
        group.lock().convergence_problems().is_empty()
    });
    let group = group.lock();
    assert!(has_converged, "{:?}", group.convergence_problems());
    assert_eq!(group.violations(), [""; 0]);
}

/// Crashes the coordinator, and then restarts it and shuts its successor down.
fn assert_failovers_cause_no_rebalance(layout: Layout, protocols: [Protocol; 4]) {
    let (mut fixture, group) = start_group(layout, protocols);
    let before = group.lock().memberships();
    let partition_counts: Vec<usize> = before.iter().map(|it| it.partitions.len()).collect();
    assert_eq!(partition_counts, [2; 4], "{before:?}");

    let first = coordinator(&fixture);
    fixture.cluster.crash(first, Crash::Process);
    assert_undisturbed(&mut fixture, &group, &before);

    fixture.start_node(first);
    assert_undisturbed(&mut fixture, &group, &before);

    let second = coordinator(&fixture);
    fixture.stop_node(second);
    assert_undisturbed(&mut fixture, &group, &before);

    let counts = group.lock().check_counts();
    assert!(counts[&Check::CoordinatorChange] >= 8, "{counts:?}");
}

#[test]
fn failover_changes_no_epoch_or_assignment() {
    assert_failovers_cause_no_rebalance(Layout::Combined(NODES), CONSUMER_ONLY);
}

#[test]
fn failover_changes_no_epoch_or_assignment_in_mixed_group() {
    assert_failovers_cause_no_rebalance(Layout::Combined(NODES), MIXED);
}

#[test]
fn failover_changes_no_epoch_or_assignment_with_zookeeper() {
    assert_failovers_cause_no_rebalance(Layout::Zookeeper(NODES), MIXED);
}
