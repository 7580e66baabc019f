//! One side of the comparison: a Kafka or Highwater cluster that runs sequences of steps.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::{
    ApiKey, ApiVersionsRequest, DescribeConfigsRequest, DescribeGroupsRequest, GroupId,
    IncrementalAlterConfigsRequest, RequestKind, ResponseKind,
};
use kafka_protocol::protocol::StrBytes;

use super::clients::Clients;
use super::connection::RawConnection;
use super::context::{MARKER_TOPIC, RunContext};
use super::requests::request;
use super::response::{Exchange, RequestOutcome};
use super::spec::{ConfigResource, RequestSpec, Step};
use super::transactions;
use crate::Failure;
use crate::harness::cluster::{Admin, Cluster, NewTopic, until};

/// Timeout for a change to reach all brokers.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(180);
/// The config of the [`MARKER_TOPIC`] that serves as a metadata barrier.
const MARKER_CONFIG: &str = "retention.ms";
const CONSUMER_OFFSETS: &str = "__consumer_offsets";
const TRANSACTION_STATE: &str = "__transaction_state";
/// Config resource type of topics.
const TOPIC_RESOURCE: i8 = 2;

#[derive(Debug)]
pub(crate) struct ClusterUnderTest {
    cluster: Cluster,
    brokers: Vec<SocketAddr>,
    marker_value: i64,
}

/// The exchanges of a group of pipelined steps.
#[derive(Debug)]
pub(crate) struct StepResult {
    pub(crate) steps: usize,
    pub(crate) exchanges: Vec<Exchange>,
}

impl StepResult {
    pub(crate) fn has_timeout(&self) -> bool {
        let mut exchange = self.exchanges.iter();
        exchange.any(|exchange| exchange.outcome == RequestOutcome::TimedOut)
    }
}

impl ClusterUnderTest {
    /// Prepares a running cluster: creates the marker topic and waits for the coordinators.
    pub(crate) fn new(cluster: Cluster) -> Result<Self, Failure> {
        let brokers = cluster.bootstrap();
        let brokers = brokers.split(',').map(|address| address.parse());
        let brokers: Result<Vec<SocketAddr>, _> = brokers.collect();
        let brokers = brokers.map_err(|error| error.to_string())?;
        let admin = cluster.admin();
        admin.create_topic(&NewTopic::with_assignment(MARKER_TOPIC, &[&[0]]))?;
        until(SETTLE_TIMEOUT, "groups have coordinators", || {
            admin.coordinator(MARKER_TOPIC).map(Some)
        })?;
        until(SETTLE_TIMEOUT, "transactions have coordinators", || {
            transactions::coordinators_ready(&brokers)
        })?;
        if brokers.len() > 1 {
            reassign_internal_topic(&cluster, CONSUMER_OFFSETS)?;
            reassign_internal_topic(&cluster, TRANSACTION_STATE)?;
        }
        until(SETTLE_TIMEOUT, "the coordinators have loaded", || {
            let transactions = transactions::coordinators_ready(&brokers)?;
            Ok(transactions.and(group_coordinators_ready(&brokers)?))
        })?;
        // Each broker must get a block of producer IDs from the controller before it can assign
        // one.
        for broker in &brokers {
            Admin::from_addresses(vec![broker.to_string()]).allocate_producer_id()?;
        }
        Ok(Self {
            cluster,
            brokers,
            // The value is used as `retention.ms`, so it must be too large to delete anything.
            marker_value: 1 << 40,
        })
    }

    /// Returns the API keys that the first broker advertises.
    pub(crate) fn supported_apis(&self) -> Result<Vec<i16>, Failure> {
        let first = self.brokers.first().ok_or("no broker")?;
        let request = RequestKind::ApiVersions(ApiVersionsRequest::default());
        let response = RawConnection::open(*first)?.call(ApiKey::ApiVersions, 0, &request)?;
        let ResponseKind::ApiVersions(response) = response else {
            return Err("no versions".to_owned());
        };
        Ok(response.api_keys.iter().map(|api| api.api_key).collect())
    }

    /// Runs the steps with new clients, cleans up, and returns the exchanges. Fails if a request
    /// cannot be encoded or a change does not propagate.
    pub(crate) fn run_steps(
        &mut self,
        prefix: &str,
        now: i64,
        steps: &[&Step],
    ) -> Result<Vec<StepResult>, Failure> {
        let mut clients = Clients::new(&self.brokers, prefix, now);
        let mut results = Vec::new();
        for pipelined in steps.chunk_by(|before, step| step.is_pipelined_after(before)) {
            results.push(StepResult {
                steps: pipelined.len(),
                exchanges: clients.execute(pipelined)?,
            });
            let mut specs = pipelined.iter().filter_map(|step| step.spec());
            if specs.clone().any(RequestSpec::ends_transaction) {
                clients.wait_for_transactions()?;
            }
            if specs.clone().any(RequestSpec::changes_metadata) {
                self.wait_for_metadata()?;
                if specs.clone().any(RequestSpec::alters_broker_configs) {
                    clients.reconnect();
                }
                clients.refresh_topic_ids()?;
            }
            if specs.any(|request_spec| {
                request_spec.changes_metadata() || request_spec.changes_records()
            }) {
                clients.wait_for_replicas()?;
            }
        }
        self.clean_up(steps, clients.context())?;
        Ok(results)
    }

    /// Waits until every broker has applied all earlier metadata changes. Updates the marker topic
    /// twice, because a broker may publish the first update before other changes in the same batch.
    fn wait_for_metadata(&mut self) -> Result<(), Failure> {
        // Completing a reassignment changes metadata too, so wait for that first.
        if self.brokers.len() > 1 {
            let admin = self.cluster.admin();
            until(SETTLE_TIMEOUT, "the replicas have moved", || {
                Ok((admin.reassignment_count()? == 0).then_some(()))
            })?;
        }
        for _ in 0..2 {
            self.marker_value += 1;
            let mark = StrBytes::from_string(self.marker_value.to_string());
            let config = AlterableConfig::default()
                .with_name(StrBytes::from_static_str(MARKER_CONFIG))
                .with_value(Some(mark.clone()));
            let resource = AlterConfigsResource::default()
                .with_resource_type(TOPIC_RESOURCE)
                .with_resource_name(StrBytes::from_static_str(MARKER_TOPIC))
                .with_configs(vec![config]);
            let change = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
            let change = RequestKind::IncrementalAlterConfigs(change);
            let response = self.call(ApiKey::IncrementalAlterConfigs, 1, &change)?;
            if let ResponseKind::IncrementalAlterConfigs(response) = response
                && let Some(rejected) = response.responses.iter().find(|it| it.error_code != 0)
            {
                return Err(format!("the marker update was rejected: {rejected:?}"));
            }
            for broker in &self.brokers {
                wait_for_marker(*broker, &mark)?;
            }
        }
        Ok(())
    }

    /// Sends a request to the first broker on a new connection. Retries, because a broker closes
    /// connections when it shrinks its thread pools.
    fn call(
        &self,
        key: ApiKey,
        version: i16,
        request: &RequestKind,
    ) -> Result<ResponseKind, Failure> {
        let first = *self.brokers.first().ok_or("no broker")?;
        until(SETTLE_TIMEOUT, "the first broker answers", || {
            RawConnection::open(first)?
                .call(key, version, request)
                .map(Some)
        })
    }

    /// Deletes the run's topics and reverts its cluster-wide changes.
    fn clean_up(&mut self, steps: &[&Step], context: &RunContext) -> Result<(), Failure> {
        let topics = context.topics.keys().copied().collect();
        let delete = RequestSpec::DeleteTopics {
            topics,
            by_id: false,
        };
        self.call(ApiKey::DeleteTopics, 6, &request(&delete, 6, 0, context)?)?;
        let mut specs = steps.iter().filter_map(|step| step.spec());
        let undone = specs.clone().filter_map(|request_spec| match request_spec {
            RequestSpec::Security(spec) => spec.undo().map(RequestSpec::Security),
            _ => None,
        });
        let mut is_undone = false;
        for undo in undone {
            let version = undo.key().valid_versions().max;
            self.call(undo.key(), version, &request(&undo, version, 0, context)?)?;
            is_undone = true;
        }
        if is_undone {
            self.wait_for_metadata()?;
        }
        if specs.any(RequestSpec::alters_broker_configs) {
            // Set the cluster-level `min.insync.replicas` to 1, because it cannot be removed.
            let minimum = vec![("min.insync.replicas", Some("1"))];
            for resource in [
                (ConfigResource::Broker(0), Vec::new()),
                (ConfigResource::Cluster, minimum),
            ] {
                let reset = RequestSpec::AlterConfigs {
                    resources: vec![resource],
                    validate_only: false,
                };
                self.call(ApiKey::AlterConfigs, 2, &request(&reset, 2, 0, context)?)?;
            }
            self.wait_for_metadata()?;
        }
        Ok(())
    }
}

/// Reassigns an internal topic so that its partitions have the same leaders in both clusters.
fn reassign_internal_topic(cluster: &Cluster, topic: &str) -> Result<(), Failure> {
    const ASSIGNMENTS: [[i32; 3]; 4] = [[0, 1, 2], [1, 2, 0], [2, 0, 1], [0, 1, 2]];
    let admin = cluster.admin();
    let moves: Vec<(i32, &[i32])> = (0..)
        .zip(ASSIGNMENTS.iter().map(<[i32; 3]>::as_slice))
        .collect();
    admin.reassign(topic, &moves)?;
    until(SETTLE_TIMEOUT, "the replicas have moved", || {
        Ok((admin.reassignment_count()? == 0).then_some(()))
    })?;
    admin.elect_preferred(topic, &[0, 1, 2, 3])?;
    until(SETTLE_TIMEOUT, "the preferred replicas lead", || {
        let partitions = admin.topic(topic)?.partitions;
        let preferred_leads = partitions
            .iter()
            .all(|view| view.replicas.first() == Some(&view.leader));
        Ok(preferred_leads.then_some(()))
    })
}

/// Returns `Some` once the coordinators of all offsets topic partitions are loaded.
fn group_coordinators_ready(brokers: &[SocketAddr]) -> Result<Option<()>, Failure> {
    /// `COORDINATOR_LOAD_IN_PROGRESS`, `COORDINATOR_NOT_AVAILABLE` and `NOT_COORDINATOR`.
    const COORDINATOR_ERRORS: [i16; 3] = [14, 15, 16];
    let names: Vec<StrBytes> = (0..30)
        .map(|number| StrBytes::from_string(format!("{MARKER_TOPIC}-{number}")))
        .collect();
    let mut missing = names.clone();
    for broker in brokers {
        let groups = names.iter().cloned().map(GroupId).collect();
        let request = DescribeGroupsRequest::default().with_groups(groups);
        let request = RequestKind::DescribeGroups(request);
        let response = RawConnection::open(*broker)?.call(ApiKey::DescribeGroups, 5, &request)?;
        let ResponseKind::DescribeGroups(response) = response else {
            return Ok(None);
        };
        for group in response.groups {
            if !COORDINATOR_ERRORS.contains(&group.error_code) {
                missing.retain(|name| *name != group.group_id.0);
            }
        }
    }
    Ok(missing.is_empty().then_some(()))
}

fn wait_for_marker(broker: SocketAddr, mark: &StrBytes) -> Result<(), Failure> {
    let mut connection = RawConnection::open(broker)?;
    let resource = DescribeConfigsResource::default()
        .with_resource_type(TOPIC_RESOURCE)
        .with_resource_name(StrBytes::from_static_str(MARKER_TOPIC))
        .with_configuration_keys(Some(vec![StrBytes::from_static_str(MARKER_CONFIG)]));
    let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
    let request = RequestKind::DescribeConfigs(request);
    let deadline = Instant::now() + SETTLE_TIMEOUT;
    while Instant::now() < deadline {
        let Ok(response) = connection.call(ApiKey::DescribeConfigs, 4, &request) else {
            connection = RawConnection::open(broker)?;
            continue;
        };
        let ResponseKind::DescribeConfigs(response) = response else {
            return Err("no settings".to_owned());
        };
        let mut configs = response.results.iter().flat_map(|result| &result.configs);
        if configs.any(|config| config.value.as_ref() == Some(mark)) {
            return Ok(());
        }
        // Poll quickly, because every metadata change in a sequence waits here.
        std::thread::sleep(Duration::from_millis(1));
    }
    Err(format!("{broker} did not apply the marker update in time"))
}
