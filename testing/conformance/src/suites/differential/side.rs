//! One side: a cluster of one kind, its clients, and what they learn while they send a sequence of requests.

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

use super::answer::{Answer, Said};
use super::ask::{Ask, Step, Target};
use super::clients::Clients;
use super::known::{Known, MARKER};
use super::link::Link;
use super::requests::request;
use super::transactions;
use crate::Failure;
use crate::harness::cluster::{Admin, Cluster, NewTopic, until};

/// Longest wait until a change is visible everywhere.
const SETTLE_LIMIT: Duration = Duration::from_secs(180);
/// The setting of [`MARKER`].
const MARKED: &str = "retention.ms";
/// Where coordinators of groups keep their state.
const CONSUMER_OFFSETS: &str = "__consumer_offsets";
/// Where those of transactions do.
const TRANSACTION_STATE: &str = "__transaction_state";
/// `DescribeConfigs` and its relatives: a topic.
const TOPIC: i8 = 2;

/// A cluster that gets the requests.
#[derive(Debug)]
pub(crate) struct Side {
    cluster: Cluster,
    brokers: Vec<SocketAddr>,
    marks: i64,
}

/// Steps that were taken together, with their answers.
#[derive(Debug)]
pub(crate) struct Taken {
    pub(crate) steps: usize,
    pub(crate) said: Vec<Said>,
}

impl Taken {
    /// Whether an answer did not come in time.
    pub(crate) fn is_silent(&self) -> bool {
        let mut said = self.said.iter();
        said.any(|said| said.answer == Answer::Silence)
    }
}

impl Side {
    /// Prepares a running cluster.
    ///
    /// # Errors
    /// It does not create a topic.
    pub(crate) fn of(cluster: Cluster) -> Result<Self, Failure> {
        let brokers = cluster.bootstrap();
        let brokers = brokers.split(',').map(|address| address.parse());
        let brokers: Result<Vec<SocketAddr>, _> = brokers.collect();
        let brokers = brokers.map_err(|error| error.to_string())?;
        let admin = cluster.admin();
        admin.create(&NewTopic::placed(MARKER, &[&[0]]))?;
        until(SETTLE_LIMIT, "groups have coordinators", || {
            admin.coordinator(MARKER).map(Some)
        })?;
        until(SETTLE_LIMIT, "transactions have coordinators", || {
            transactions::coordinators_serve(&brokers)
        })?;
        if brokers.len() > 1 {
            place_coordinators(&cluster, CONSUMER_OFFSETS)?;
            place_coordinators(&cluster, TRANSACTION_STATE)?;
        }
        until(SETTLE_LIMIT, "the coordinators have loaded", || {
            let transactions = transactions::coordinators_serve(&brokers)?;
            Ok(transactions.and(coordinators_serve(&brokers)?))
        })?;
        // Each broker has to get producer ids from the controller before it can give one out.
        for broker in &brokers {
            Admin::of(vec![broker.to_string()]).producer_id()?;
        }
        Ok(Self {
            cluster,
            brokers,
            // Far above what retention would delete.
            marks: 1 << 40,
        })
    }

    /// The keys of the requests that a broker offers.
    ///
    /// # Errors
    /// It does not answer.
    pub(crate) fn offered(&self) -> Result<Vec<i16>, Failure> {
        let first = self.brokers.first().ok_or("no broker")?;
        let request = RequestKind::ApiVersions(ApiVersionsRequest::default());
        let answer = Link::open(*first)?.call(ApiKey::ApiVersions, 0, &request)?;
        let ResponseKind::ApiVersions(answer) = answer else {
            return Err("no versions".to_owned());
        };
        Ok(answer.api_keys.iter().map(|offer| offer.api_key).collect())
    }

    /// Sends the steps with new clients: the answers of each.
    ///
    /// # Errors
    /// A request cannot be encoded, or a change does not arrive.
    pub(crate) fn play(
        &mut self,
        prefix: &str,
        now: i64,
        steps: &[&Step],
    ) -> Result<Vec<Taken>, Failure> {
        let mut clients = Clients::new(&self.brokers, prefix, now);
        let mut answers = Vec::new();
        for together in steps.chunk_by(|before, step| step.goes_with(before)) {
            answers.push(Taken {
                steps: together.len(),
                said: clients.take(together)?,
            });
            let mut asks = together.iter().filter_map(|step| step.ask());
            if asks.clone().any(Ask::ends_transaction) {
                clients.wait_for_transactions()?;
            }
            if asks.clone().any(Ask::changes_metadata) {
                self.settle()?;
                if asks.clone().any(Ask::changes_brokers) {
                    clients.reconnect();
                }
                clients.learn_topics()?;
            }
            if asks.any(|ask| ask.changes_metadata() || ask.changes_records()) {
                clients.wait_for_replicas()?;
            }
        }
        self.clean(steps, clients.known())?;
        Ok(answers)
    }

    /// Waits until every broker has applied all changes of the metadata: the second mark is published after everything that came
    /// with the first one or before.
    fn settle(&mut self) -> Result<(), Failure> {
        // The end of a reassignment is a change too, so it comes before the marks.
        if self.brokers.len() > 1 {
            let admin = self.cluster.admin();
            until(SETTLE_LIMIT, "the replicas have moved", || {
                Ok((admin.moving()? == 0).then_some(()))
            })?;
        }
        for _ in 0..2 {
            self.marks += 1;
            let mark = StrBytes::from_string(self.marks.to_string());
            let config = AlterableConfig::default()
                .with_name(StrBytes::from_static_str(MARKED))
                .with_value(Some(mark.clone()));
            let resource = AlterConfigsResource::default()
                .with_resource_type(TOPIC)
                .with_resource_name(StrBytes::from_static_str(MARKER))
                .with_configs(vec![config]);
            let change = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
            let change = RequestKind::IncrementalAlterConfigs(change);
            let answer = self.call(ApiKey::IncrementalAlterConfigs, 1, &change)?;
            if let ResponseKind::IncrementalAlterConfigs(answer) = answer
                && let Some(refused) = answer.responses.iter().find(|it| it.error_code != 0)
            {
                return Err(format!("a change of the metadata is refused: {refused:?}"));
            }
            for broker in &self.brokers {
                wait_for_mark(*broker, &mark)?;
            }
        }
        Ok(())
    }

    /// Asks the first broker, on a new connection. One that ends threads ends their connections too: then it is asked again.
    fn call(
        &self,
        key: ApiKey,
        version: i16,
        request: &RequestKind,
    ) -> Result<ResponseKind, Failure> {
        let first = *self.brokers.first().ok_or("no broker")?;
        until(SETTLE_LIMIT, "the first broker answers", || {
            Link::open(first)?.call(key, version, request).map(Some)
        })
    }

    /// Deletes what the run created, and takes back what it changed for all runs.
    fn clean(&mut self, steps: &[&Step], known: &Known) -> Result<(), Failure> {
        let topics = known.topics.keys().copied().collect();
        let gone = Ask::DeleteTopics {
            topics,
            by_id: false,
        };
        self.call(ApiKey::DeleteTopics, 6, &request(&gone, 6, 0, known)?)?;
        let mut asks = steps.iter().filter_map(|step| step.ask());
        let undone = asks.clone().filter_map(|ask| match ask {
            Ask::Security(ask) => ask.undo().map(Ask::Security),
            _ => None,
        });
        let mut is_undone = false;
        for undo in undone {
            let version = undo.key().valid_versions().max;
            self.call(undo.key(), version, &request(&undo, version, 0, known)?)?;
            is_undone = true;
        }
        if is_undone {
            self.settle()?;
        }
        if asks.any(Ask::changes_brokers) {
            // A request that would remove the cluster's minimum is refused as a whole.
            let minimum = vec![("min.insync.replicas", Some("1"))];
            for of in [(Target::Broker(0), Vec::new()), (Target::Cluster, minimum)] {
                let reset = Ask::Replace {
                    of: vec![of],
                    only_check: false,
                };
                self.call(ApiKey::AlterConfigs, 2, &request(&reset, 2, 0, known)?)?;
            }
            self.settle()?;
        }
        Ok(())
    }
}

/// Has the same brokers lead the partitions of a coordinators' topic in every cluster.
fn place_coordinators(cluster: &Cluster, topic: &str) -> Result<(), Failure> {
    const PLACES: [[i32; 3]; 4] = [[0, 1, 2], [1, 2, 0], [2, 0, 1], [0, 1, 2]];
    let admin = cluster.admin();
    let moves: Vec<(i32, &[i32])> = (0..).zip(PLACES.iter().map(<[i32; 3]>::as_slice)).collect();
    admin.reassign(topic, &moves)?;
    until(SETTLE_LIMIT, "the replicas have moved", || {
        Ok((admin.moving()? == 0).then_some(()))
    })?;
    admin.elect_preferred(topic, &[0, 1, 2, 3])?;
    until(SETTLE_LIMIT, "the preferred replicas lead", || {
        let led = admin.topic(topic)?.partitions;
        let as_placed = led
            .iter()
            .all(|view| view.replicas.first() == Some(&view.leader));
        Ok(as_placed.then_some(()))
    })
}

/// Whether some broker coordinates each group, in all partitions of the offsets topic.
fn coordinators_serve(brokers: &[SocketAddr]) -> Result<Option<()>, Failure> {
    /// Still loading, not available, another one is.
    const NOT_HERE: [i16; 3] = [14, 15, 16];
    let names: Vec<StrBytes> = (0..30)
        .map(|number| StrBytes::from_string(format!("{MARKER}-{number}")))
        .collect();
    let mut missing = names.clone();
    for broker in brokers {
        let groups = names.iter().cloned().map(GroupId).collect();
        let request = DescribeGroupsRequest::default().with_groups(groups);
        let request = RequestKind::DescribeGroups(request);
        let answer = Link::open(*broker)?.call(ApiKey::DescribeGroups, 5, &request)?;
        let ResponseKind::DescribeGroups(answer) = answer else {
            return Ok(None);
        };
        for group in answer.groups {
            if !NOT_HERE.contains(&group.error_code) {
                missing.retain(|name| *name != group.group_id.0);
            }
        }
    }
    Ok(missing.is_empty().then_some(()))
}

fn wait_for_mark(broker: SocketAddr, mark: &StrBytes) -> Result<(), Failure> {
    let mut link = Link::open(broker)?;
    let resource = DescribeConfigsResource::default()
        .with_resource_type(TOPIC)
        .with_resource_name(StrBytes::from_static_str(MARKER))
        .with_configuration_keys(Some(vec![StrBytes::from_static_str(MARKED)]));
    let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
    let request = RequestKind::DescribeConfigs(request);
    let end = Instant::now() + SETTLE_LIMIT;
    while Instant::now() < end {
        let Ok(answer) = link.call(ApiKey::DescribeConfigs, 4, &request) else {
            link = Link::open(broker)?;
            continue;
        };
        let ResponseKind::DescribeConfigs(answer) = answer else {
            return Err("no settings".to_owned());
        };
        let mut configs = answer.results.iter().flat_map(|result| &result.configs);
        if configs.any(|config| config.value.as_ref() == Some(mark)) {
            return Ok(());
        }
        // Every change of a sequence waits here.
        std::thread::sleep(Duration::from_millis(1));
    }
    Err(format!("{broker} does not see a change of the metadata"))
}
