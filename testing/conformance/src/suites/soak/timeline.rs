//! Checks the timeline that each node serves after the faults of the soak test.

use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use timeline_core::{Cause, Event, Journal, Kind, Message};

use super::client::{Client, Error, Route, check_error_code, only_element};
use super::{Context, NODES, losses};
use crate::Failure;
use crate::harness::cluster::Cluster;

const BROKER_RESOURCE: i8 = 4;

/// Causes that every run has. The first registrations precede all restarts.
const EXPECTED_CAUSES: [Cause; 4] = [
    Cause::FirstRegistration,
    Cause::BrokerReady,
    Cause::LeaderRequest,
    Cause::OperatorReassignment,
];
/// Causes that no fault of the soak test can produce.
const FORBIDDEN_CAUSES: [Cause; 4] = [
    Cause::DiskFailed,
    Cause::DiskFull,
    Cause::CorruptLog,
    Cause::Unknown,
];

pub(super) fn violations(
    cluster: &mut Cluster,
    context: &Context,
) -> Result<Vec<Failure>, Failure> {
    let restored_at_ms = context.restored_at_ms.get().copied().unwrap_or(i64::MIN);
    let explained = losses::explained_by_restore(cluster, restored_at_ms)?;
    let is_explained = |event: &Event| {
        let names = event.changes.iter().flat_map(|change| {
            (change.partitions.iter()).map(|it| format!("{}-{it}", change.topic))
        });
        let losses = Vec::from_iter(names.map(|name| (event.at_ms, name)));
        !losses.is_empty() && losses.iter().all(|it| explained.contains(it))
    };
    let mut client = Client::new(context, None);
    let mut violations = Vec::new();
    for node in NODES {
        let journal = read(&mut client, node)
            .map_err(|error| format!("cannot read the timeline of node {node}: {error}"))?;
        let events = journal.events();
        println!("  {:>7} timeline events on node {node}", events.len());
        // A long run fills the journal, which then evicts the first registrations.
        let bytes: usize = journal.lines().map(|line| line.text().len()).sum();
        let may_have_evicted = events.len() > 5_000 || bytes > 2 << 20;
        let expected = EXPECTED_CAUSES.into_iter().skip(may_have_evicted.into());
        let missing = expected.filter(|cause| events.iter().all(|it| it.cause != *cause));
        violations.extend(missing.map(|it| format!("node {node} has no event caused by {it:?}")));
        let is_false = |it: &&Event| {
            it.kind == Kind::DataLoss && !is_explained(it) || FORBIDDEN_CAUSES.contains(&it.cause)
        };
        let unexpected = events.iter().find(is_false);
        violations.extend(unexpected.map(|it| format!("node {node} has the event {it:?}")));
    }
    Ok(violations)
}

fn read(client: &mut Client<'_>, node: i32) -> Result<Journal, Error> {
    let mut journal = Journal::default();
    loop {
        let query = Message {
            cursor: journal.cursor().clone(),
            ..Message::default()
        };
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: BROKER_RESOURCE,
                resource_name: "".into(),
                configuration_keys: Some(query.encode().into_iter().map(Into::into).collect()),
            }],
            ..DescribeConfigsRequest::default()
        };
        let response = client.call(&Route::Node(node), 4, &request, |response| {
            let result = only_element(response.results)?;
            check_error_code(result.error_code)?;
            Ok(Message::decode(
                result.configs.iter().filter_map(|it| it.value.as_deref()),
            ))
        })?;
        let response = only_element(response)?;
        for line in response.lines {
            journal.insert(line);
        }
        if !response.has_more {
            return Ok(journal);
        }
    }
}
