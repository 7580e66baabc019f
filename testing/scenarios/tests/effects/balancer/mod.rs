//! The balancer in the controller, on both stores.

mod drain;
mod modes;
mod permissions;
mod repair;
mod sizes;
mod status;

use std::collections::BTreeMap;
use std::time::Duration;

use balancer_core::{STATUS_KEY, Status};
use environment_sim::Crash;
use metadata::{ConfigResource, Image, PartitionRegistration};
use protocol::messages::describe_configs::DescribeConfigsResult;
use scenarios::{
    BROKER_RESOURCE, Fixture, START_TIME_MS, Store, TIMEOUT, TOPIC, produce_request,
    single_record_batch,
};
use types::BrokerId;

/// Removes the racks, and the pause after a node starts.
const COMMON: &str = "broker.rack=\nhighwater.balancer.settle.ms=0\n";
/// A rate at which copying the data of [`fill_partitions`] takes several seconds.
const SLOW: &str = "highwater.balancer.bytes.per.second=10000\n";

/// Starts the first `running` of `nodes` nodes. With KRaft, the first three are the voters.
fn start(store: Store, (running, nodes): (usize, usize), properties: &str) -> Fixture {
    let layout = store.layout(nodes, nodes.min(3));
    let mut fixture = Fixture::new(layout, &format!("{COMMON}{properties}"));
    (0..running).for_each(|member| fixture.start_node(member));
    wait_for_image(&mut fixture, "all brokers are active", |image| {
        image.brokers().values().filter(|it| it.is_active()).count() == running
    });
    fixture.run_for_ms(1000);
    fixture
}

fn partitions(image: &Image) -> impl Iterator<Item = &PartitionRegistration> {
    let topics = image.topics().iter();
    topics.flat_map(|topic| topic.partitions.values().map(|it| &**it))
}

fn assignments(image: &Image) -> Vec<Vec<i32>> {
    let ids = |it: &PartitionRegistration| it.replicas.iter().map(|id| id.0).collect();
    partitions(image).map(ids).collect()
}

fn replicas_on(image: &Image, broker: i32) -> usize {
    let hosted = partitions(image).filter(|it| it.replicas.contains(&BrokerId(broker)));
    hosted.count()
}

fn is_moving(image: &Image) -> bool {
    partitions(image).any(PartitionRegistration::is_reassigning)
}

/// Returns whether each partition has `factor` replicas, all in sync.
fn is_replicated(image: &Image, factor: usize) -> bool {
    partitions(image).all(|it| it.replicas.len() == factor && it.in_sync.len() == factor)
}

/// Returns whether the active brokers' replica and leader counts are each within one.
fn is_balanced(image: &Image) -> bool {
    let active = image.brokers().values().filter(|it| it.is_active());
    let mut counts: BTreeMap<BrokerId, [usize; 2]> = active.map(|it| (it.id, [0; 2])).collect();
    for partition in partitions(image) {
        for &replica in &partition.replicas {
            let count = counts.entry(replica).or_default();
            count[0] += 1;
            count[1] += usize::from(partition.leader == replica);
        }
    }
    let is_even = |kind: usize| {
        let counts = || counts.values().map(|it| it[kind]);
        counts().max() <= counts().min().map(|min| min + 1)
    };
    !is_moving(image) && is_even(0) && is_even(1)
}

fn cluster_default(image: &Image, key: &str) -> Option<String> {
    let defaults = image.config(&ConfigResource::all_brokers())?;
    defaults.get(key).map(ToString::to_string)
}

/// Runs the cluster until its metadata meets a condition, for at most a simulated minute.
#[track_caller]
fn wait_for_image(fixture: &mut Fixture, goal: &str, is_met: impl Fn(&Image) -> bool) {
    let is_met = |it: &mut Fixture| it.find_image().is_some_and(|image| is_met(&image));
    let waited = fixture.poll(Duration::from_millis(50), TIMEOUT, is_met);
    if waited.is_none() {
        let replicas = assignments(&fixture.image());
        panic!(
            "never reached: {goal}\n{replicas:?}\n{:?}",
            balancer_status(fixture)
        );
    }
}

#[track_caller]
fn assert_no_moves_for(fixture: &mut Fixture, seconds: u64) {
    let before = assignments(&fixture.image());
    for _ in 0..seconds * 10 {
        fixture.run_for_ms(100);
        if let Some(image) = fixture.find_image() {
            assert_eq!(assignments(&image), before);
        }
    }
}

fn create_assigned(fixture: &mut Fixture, replicas: &[&[i32]]) {
    fixture.create_assigned_topic(TOPIC, replicas, &[]);
    fixture.run_for_ms(500);
}

/// Writes 50 KB to each partition.
fn fill_partitions(fixture: &mut Fixture) {
    let batch = single_record_batch(START_TIME_MS, &[b'.'; 5000]);
    let image = fixture.image();
    for (index, partition) in (0..).zip(partitions(&image)) {
        let request = produce_request(TOPIC, index, batch.clone());
        for _ in 0..10 {
            let response = fixture.send_to(member(partition.leader.0), 9, &request);
            assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
        }
    }
}

fn kill(fixture: &mut Fixture, broker: i32) {
    fixture.cluster.crash(member(broker), Crash::Process);
    wait_for_image(fixture, "the broker is fenced", |it| {
        !it.is_active(BrokerId(broker))
    });
}

fn start_broker(fixture: &mut Fixture, broker: i32) {
    fixture.start_node(member(broker));
    wait_for_image(fixture, "the broker is active", |it| {
        it.is_active(BrokerId(broker))
    });
}

fn stop_broker(fixture: &mut Fixture, broker: i32) {
    fixture.stop_node(member(broker));
}

fn query_status(fixture: &mut Fixture) -> DescribeConfigsResult {
    fixture.describe_config((BROKER_RESOURCE, ""), STATUS_KEY)
}

fn balancer_status(fixture: &mut Fixture) -> Status {
    let result = query_status(fixture);
    assert_eq!(result.error_code, 0, "{result:?}");
    Status::decode(result.configs[0].value.as_deref().expect("a value")).expect("a status")
}

fn member(broker: i32) -> usize {
    usize::try_from(broker - 1).expect("a broker ID")
}
