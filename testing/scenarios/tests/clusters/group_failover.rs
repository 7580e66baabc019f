//! A coordinator failover does not disturb a stable group.

use std::time::Duration;

use environment_sim::{Crash, SimZookeeperSettings, SimulationSettings};
use group_workload::{
    BROKER_SETTINGS, Check, GroupPlan, MemberPlan, Membership, Protocol, ProtocolSchedule,
    Subscription, Workload,
};
use metadata::Image;
use metadata::internal_topics::CONSUMER_OFFSETS;
use simulator::clients::{AdminOperation, GroupHandle, Recorder};
use simulator::{Cluster, ClusterSettings};
use types::PartitionIndex;

use crate::workload_fixture::{NODES, member_index};

const TOPIC: &str = "orders";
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

struct Fixture {
    cluster: Cluster,
    group: GroupHandle,
}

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

fn newest_image(cluster: &Cluster) -> Image {
    let images = (0..NODES).filter_map(|node| Some(cluster.broker(node)?.image()));
    images.max_by_key(Image::position).expect("a broker runs")
}

impl Fixture {
    fn start(new_cluster: fn(&ClusterSettings) -> Cluster, protocols: [Protocol; 4]) -> Self {
        simulator::logging::install(None);
        let mut cluster = new_cluster(&ClusterSettings {
            nodes: NODES,
            properties: format!(
                "offsets.topic.num.partitions=1\n\
                 log.roll.ms=3000\n\
                 log.initial.task.delay.ms=1000\n\
                 log.cleaner.backoff.ms=1000\n\
                 log.cleaner.min.cleanable.ratio=0.01\n\
                 {}",
                BROKER_SETTINGS.join("\n")
            ),
            simulation: SimulationSettings::default(),
        });
        for node in 0..NODES {
            cluster.start(node).expect("the node starts");
        }
        let (_, clients) = cluster.start_clients(Recorder::default());
        clients.submit(AdminOperation::CreateTopic {
            topic: TOPIC.into(),
            partitions: 8,
            replication_factor: 3,
            configs: Vec::new(),
        });
        cluster.simulation.run_for(Duration::from_secs(10));
        let group = clients.start_group_members(group_plan(protocols));
        group.update_topics(&newest_image(&cluster), &[TOPIC]);
        cluster.simulation.run_for(Duration::from_secs(20));
        Self { cluster, group }
    }

    fn coordinator(&self) -> usize {
        let image = newest_image(&self.cluster);
        let topic = image.topic(CONSUMER_OFFSETS).expect("the topic exists");
        let partition = topic.partition(PartitionIndex(0));
        member_index(partition.expect("the partition exists").leader)
    }

    /// Asserts that the memberships never change, and that all members keep committing.
    fn assert_undisturbed(&mut self, expected: &[Membership]) {
        let end = self.cluster.simulation.now() + OBSERVATION_TIME;
        while self.cluster.simulation.now() < end {
            self.cluster.simulation.run_for(POLL_INTERVAL);
            assert_eq!(self.group.lock().memberships(), expected);
        }
        self.group.settle(self.cluster.simulation.now());
        let has_converged = self.cluster.simulation.run_until(OBSERVATION_TIME, |_| {
            self.group.lock().convergence_problems().is_empty()
        });
        let group = self.group.lock();
        assert!(has_converged, "{:?}", group.convergence_problems());
        assert_eq!(group.violations(), [""; 0]);
    }
}

/// Crashes the coordinator, and then restarts it and shuts its successor down.
fn assert_failovers_cause_no_rebalance(
    new_cluster: fn(&ClusterSettings) -> Cluster,
    protocols: [Protocol; 4],
) {
    let mut fixture = Fixture::start(new_cluster, protocols);
    let before = fixture.group.lock().memberships();
    let partition_counts: Vec<usize> = before.iter().map(|it| it.partitions.len()).collect();
    assert_eq!(partition_counts, [2; 4], "{before:?}");

    let first = fixture.coordinator();
    fixture.cluster.crash(first, Crash::Process);
    fixture.assert_undisturbed(&before);

    fixture.cluster.start(first).expect("the node restarts");
    fixture.assert_undisturbed(&before);

    let second = fixture.coordinator();
    assert!(fixture.cluster.stop(second, Duration::from_secs(30)));
    fixture.assert_undisturbed(&before);

    let counts = fixture.group.lock().check_counts();
    assert!(counts[&Check::CoordinatorChange] >= 8, "{counts:?}");
}

fn zookeeper_cluster(settings: &ClusterSettings) -> Cluster {
    Cluster::on_zookeeper(settings, SimZookeeperSettings::default())
}

#[test]
fn failover_changes_no_epoch_or_assignment() {
    assert_failovers_cause_no_rebalance(Cluster::new, CONSUMER_ONLY);
}

#[test]
fn failover_changes_no_epoch_or_assignment_in_mixed_group() {
    assert_failovers_cause_no_rebalance(Cluster::new, MIXED);
}

#[test]
fn failover_changes_no_epoch_or_assignment_with_zookeeper() {
    assert_failovers_cause_no_rebalance(zookeeper_cluster, MIXED);
}
