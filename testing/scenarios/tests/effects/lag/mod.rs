//! Consumer lag: the queries that leaders and coordinators answer, and the metrics built on them.

mod coordinator;
mod gauges;
mod leader;
mod permissions;
mod rebalances;

use lag_core::{OffsetQuery, PartitionStatus};
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResult,
};
use records::BatchBuilder;
use scenarios::{
    ACL_CLUSTER, ACL_GROUP, ACL_TOPIC, BROKER_RESOURCE, CLUSTER_ACTION, DESCRIBE, DESCRIBE_CONFIGS,
    Fixture, GROUP, GROUP_KEY, GROUP_RESOURCE, Layout, TOPIC, TOPIC_RESOURCE, TxnResult,
    allow_host, describe_configs_request, end_txn_request, fetch_request, find_coordinator_request,
    offset_commit_request, single_record_batch,
};
use types::{Offset, PartitionIndex, Timestamp};

/// Long enough for a refresh of the metrics to start and finish.
const REFRESH_MS: u64 = 17_000;

/// Starts a cluster in which the first broker leads [`TOPIC`] and all brokers replicate it.
fn start_cluster(layout: Layout, properties: &str, configs: &[(&str, &str)]) -> Fixture {
    let brokers = layout.brokers();
    let properties = format!(
        "offsets.topic.num.partitions=1\noffsets.topic.replication.factor={brokers}\n{properties}"
    );
    let mut fixture = Fixture::start_new(layout, &properties);
    fixture.create_topic(TOPIC, brokers.try_into().expect("a small number"), configs);
    fixture.run_for_ms(1000);
    fixture
}

/// Returns the index of the node that coordinates all groups, once it has loaded them.
fn find_coordinator(fixture: &mut Fixture) -> usize {
    let request = find_coordinator_request(GROUP_KEY, GROUP);
    for _ in 0..100 {
        let response = fixture.send(3, &request);
        fixture.run_for_ms(500);
        if response.error_code == 0 {
            return usize::try_from(response.node_id - 1).expect("a broker ID");
        }
    }
    panic!("there is no coordinator");
}

fn commit(fixture: &mut Fixture, coordinator: usize, (group, topic): (&str, &str), offset: i64) {
    let request = offset_commit_request(group, topic, offset);
    let response = fixture.send_to(coordinator, 8, &request);
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
}

fn now_ms(fixture: &Fixture) -> i64 {
    fixture.cluster.simulation.wall().0
}

/// Writes a batch of `count` records to [`TOPIC`], with the current time.
fn write_records(fixture: &mut Fixture, count: usize) {
    let mut batch = BatchBuilder::new(Offset::ZERO);
    for _ in 0..count {
        batch.append(Timestamp(now_ms(fixture)), None, Some(&[b'.'; 1000]), &[]);
    }
    assert_eq!(fixture.produce(TOPIC, batch.build()).error_code, 0);
}

fn resource(resource_type: i8, name: &str, keys: &[&str]) -> DescribeConfigsResource {
    DescribeConfigsResource {
        resource_type,
        resource_name: name.into(),
        configuration_keys: Some(keys.iter().map(|key| (*key).into()).collect()),
    }
}

fn describe(
    fixture: &mut Fixture,
    member: usize,
    resources: Vec<DescribeConfigsResource>,
) -> Vec<DescribeConfigsResult> {
    let request = DescribeConfigsRequest {
        resources,
        ..DescribeConfigsRequest::default()
    };
    fixture.send_to(member, 4, &request).results
}

/// Returns the items of a key whose entries form a list.
fn describe_list<T>(
    fixture: &mut Fixture,
    member: usize,
    resource: DescribeConfigsResource,
    decode: fn(&str) -> Option<T>,
) -> Vec<T> {
    describe_list_with_header(fixture, member, resource, "", decode)
}

/// Like [`describe_list`], but expects `header` as the first entry.
fn describe_list_with_header<T>(
    fixture: &mut Fixture,
    member: usize,
    resource: DescribeConfigsResource,
    header: &str,
    decode: fn(&str) -> Option<T>,
) -> Vec<T> {
    let result = describe(fixture, member, vec![resource]).remove(0);
    assert_eq!(result.error_code, 0, "{result:?}");
    let mut values = result
        .configs
        .iter()
        .map(|it| it.value.as_deref().expect("a value"));
    assert_eq!(values.next(), Some(header));
    values
        .map(|value| decode(value).expect("a valid item"))
        .collect()
}

fn offset_key(offset: i64) -> String {
    let (partition, offset) = (PartitionIndex(0), Offset(offset));
    OffsetQuery { partition, offset }.encode()
}

/// Asks a node for the status of [`TOPIC`] at an offset.
fn query_status(fixture: &mut Fixture, member: usize, offset: i64) -> Option<PartitionStatus> {
    let topic = resource(TOPIC_RESOURCE, TOPIC, &[&offset_key(offset)]);
    let result = describe(fixture, member, vec![topic]).remove(0);
    assert_eq!((result.error_code, result.configs.len()), (0, 1));
    PartitionStatus::decode(result.configs[0].value.as_deref().expect("a value"))
}

/// Scrapes a node, waits for the next refresh and scrapes it again.
fn scrape_after_refresh(fixture: &mut Fixture, member: usize) -> String {
    fixture.scrape(member);
    fixture.run_for_ms(REFRESH_MS);
    fixture.scrape(member)
}

/// Returns the value of `highwater_group_NAME` for [`GROUP`] and [`TOPIC`].
fn gauge(text: &str, name: &str) -> Option<f64> {
    let series = format!("highwater_group_{name}{{group=\"{GROUP}\",topic=\"{TOPIC}\"}} ");
    let value = text.lines().find_map(|line| line.strip_prefix(&series));
    value.map(|value| value.parse().expect("a number"))
}

#[track_caller]
fn assert_near(actual: Option<f64>, expected: f64, tolerance: f64) {
    let is_near = actual.is_some_and(|actual| (actual - expected).abs() <= tolerance);
    assert!(is_near, "{actual:?} is not {expected} ± {tolerance}");
}
