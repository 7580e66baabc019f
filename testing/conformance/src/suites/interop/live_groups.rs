//! Replaces a single Kafka node with Highwater and then with Kafka again, on the same directory and
//! port, while consumers keep running. Each broker must load the other's group records.

use std::collections::BTreeMap;
use std::time::Duration;

use codec::Text;
use protocol::messages::consumer_group_describe::ConsumerGroupDescribeRequest;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;

use super::run_steps;
use crate::Failure;
use crate::clients::wire::Connection;
use crate::clients::{Clients, Worker, require};
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, check_repeatedly, until};
use crate::harness::process::Output;
use crate::report::Outcome;

const TOPIC: &str = "orders";
const REGEX: &str = "^ord.*";
const PARTITIONS: i32 = 4;
const TIMEOUT: Duration = Duration::from_secs(120);
/// Time for several heartbeats of every member, any of which could trigger a rebalance.
const OBSERVATION_TIME: Duration = Duration::from_secs(3);
const SETTINGS: [&str; 5] = [
    "group.consumer.min.heartbeat.interval.ms=500",
    "group.consumer.heartbeat.interval.ms=500",
    "group.consumer.max.session.timeout.ms=300000",
    "group.consumer.session.timeout.ms=300000",
    "group.consumer.assignment.interval.ms=0",
];
const GROUP_ID_NOT_FOUND: i16 = 69;

const KAFKA_GROUP: &str = "joined-on-kafka";
const HIGHWATER_GROUP: &str = "joined-on-highwater";
const UPGRADED_GROUP: &str = "upgraded";
const DOWNGRADED_GROUP: &str = "downgraded";
const DELETED_GROUP: &str = "deleted";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum GroupProtocol {
    Classic,
    Consumer,
}

/// The parts of a group's description that must survive a change of the broker.
#[derive(PartialEq, Eq, Debug)]
struct GroupSnapshot {
    protocol: GroupProtocol,
    state: String,
    /// The group epoch, or `None` for a classic group.
    epoch: Option<i32>,
    /// The epoch, subscription and assignment of each member, by member ID.
    members: BTreeMap<String, String>,
}

struct Fixture<'a> {
    clients: &'a Clients,
    highwater: &'a BrokerKind,
    kafka: &'a BrokerKind,
    /// The running consumers of each group, oldest first.
    members: BTreeMap<&'static str, Vec<Worker>>,
    cluster: Cluster,
    round: usize,
}

type Step = (&'static str, fn(&mut Fixture<'_>) -> Result<(), Failure>);

const STEPS: [Step; 6] = [
    ("consumers join a group on Kafka", |fixture| {
        fixture.start_consumer_group(KAFKA_GROUP)
    }),
    ("Highwater replaces Kafka without a rebalance", |fixture| {
        fixture.replace_broker(fixture.highwater)
    }),
    (
        "groups are joined, upgraded, downgraded and deleted on Highwater",
        change_groups,
    ),
    ("Kafka replaces Highwater without a rebalance", |fixture| {
        fixture.replace_broker(fixture.kafka)
    }),
    ("the deleted group stays deleted", |fixture| {
        match fixture.describe(DELETED_GROUP)? {
            None => Ok(()),
            Some(group) => Err(format!("the group exists: {group:?}")),
        }
    }),
    ("Kafka rebalances Highwater's group", |fixture| {
        fixture.stop_newest_member(HIGHWATER_GROUP)?;
        fixture.wait_until_stable(HIGHWATER_GROUP, GroupProtocol::Consumer)?;
        fixture.verify_consumption()
    }),
];

/// Tests that running groups survive a move from Kafka to Highwater and back.
pub fn move_live_groups(
    highwater: &BrokerKind,
    kafka: &BrokerKind,
    clients: &Clients,
) -> Result<Vec<Outcome>, Failure> {
    let mut layout = Layout::combined(1);
    layout.settings = SETTINGS.map(str::to_owned).to_vec();
    let cluster = Cluster::start(kafka, &layout)?;
    let topic = NewTopic::auto_assigned(TOPIC, PARTITIONS, 1);
    cluster.admin().create_topic(&topic)?;
    let fixture = Fixture {
        clients,
        highwater,
        kafka,
        members: BTreeMap::new(),
        cluster,
        round: 0,
    };
    Ok(run_steps("live groups", &STEPS, fixture))
}

fn change_groups(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.start_consumer_group(HIGHWATER_GROUP)?;
    for group in [UPGRADED_GROUP, DOWNGRADED_GROUP] {
        fixture.start_member(group, GroupProtocol::Classic, TOPIC)?;
        fixture.wait_until_stable(group, GroupProtocol::Classic)?;
        fixture.start_member(group, GroupProtocol::Consumer, TOPIC)?;
        fixture.wait_until_stable(group, GroupProtocol::Consumer)?;
    }
    fixture.stop_newest_member(DOWNGRADED_GROUP)?;
    fixture.wait_until_stable(DOWNGRADED_GROUP, GroupProtocol::Classic)?;

    fixture.start_member(DELETED_GROUP, GroupProtocol::Consumer, REGEX)?;
    fixture.wait_until_stable(DELETED_GROUP, GroupProtocol::Consumer)?;
    fixture.verify_consumption()?;
    fixture.stop_newest_member(DELETED_GROUP)?;
    fixture.members.remove(DELETED_GROUP);
    let request = DeleteGroupsRequest {
        groups_names: vec![Text::from(DELETED_GROUP)],
    };
    until(TIMEOUT, "the group is deleted", || {
        Connection::open(&fixture.cluster.bootstrap())?.call(2, &request)?;
        Ok(fixture.describe(DELETED_GROUP)?.is_none().then_some(()))
    })
}

impl Fixture<'_> {
    /// Starts one member with a regular expression and one with a topic name.
    fn start_consumer_group(&mut self, group: &'static str) -> Result<(), Failure> {
        for subscription in [REGEX, TOPIC] {
            self.start_member(group, GroupProtocol::Consumer, subscription)?;
            self.wait_until_stable(group, GroupProtocol::Consumer)?;
        }
        self.verify_consumption()
    }

    fn start_member(
        &mut self,
        group: &'static str,
        protocol: GroupProtocol,
        subscription: &str,
    ) -> Result<(), Failure> {
        let protocol = format!("{protocol:?}").to_lowercase();
        let run = require(&self.clients.python)?.run("group_member.py");
        let run = run.args([&self.cluster.bootstrap(), group, &protocol, subscription]);
        let members = self.members.entry(group).or_default();
        let log_name = format!("{group}-{}.log", members.len());
        members.push(Worker::start(run, &self.cluster.dir().join(log_name))?);
        Ok(())
    }

    fn stop_newest_member(&mut self, group: &str) -> Result<(), Failure> {
        let member = self.members.get_mut(group).and_then(Vec::pop);
        let mut member = member.ok_or_else(|| format!("{group} has no members"))?;
        member.finish(TIMEOUT).map(drop)
    }

    /// Waits until the group is stable and all of its consumers have received partitions.
    fn wait_until_stable(&self, group: &str, protocol: GroupProtocol) -> Result<(), Failure> {
        let members = self.members.get(group).map_or(&[][..], Vec::as_slice);
        let has_partitions = |member: &Worker| {
            let events = rebalance_events(member);
            events.iter().any(|event| event != "assigned 0")
        };
        until(TIMEOUT, &format!("{group} is stable"), || {
            let snapshot = self.describe(group)?.ok_or("the group does not exist")?;
            let is_stable = snapshot.state == "Stable"
                && snapshot.protocol == protocol
                && snapshot.members.len() == members.len()
                && members.iter().all(has_partitions);
            match is_stable {
                true => Ok(Some(())),
                false => Err(format!("{snapshot:?}")),
            }
        })
    }

    /// Restarts the node as `kind`. Fails if a group changes or a consumer sees a rebalance.
    fn replace_broker(&mut self, kind: &BrokerKind) -> Result<(), Failure> {
        let (groups, events) = (self.describe_all()?, self.all_rebalance_events());
        let node = self.cluster.node(0)?;
        node.stop()?;
        node.set_kind(kind.clone());
        node.start()?;
        until(TIMEOUT, "the groups are loaded", || {
            self.describe_all().map(Some)
        })?;
        self.verify_consumption()?;
        check_repeatedly(OBSERVATION_TIME, || match self.describe_all()? {
            current if current == groups => Ok(()),
            current => Err(format!("the groups changed from {groups:?} to {current:?}")),
        })?;
        match self.all_rebalance_events() {
            current if current == events => Ok(()),
            current => Err(format!(
                "the rebalances grew from {events:?} to {current:?}"
            )),
        }
    }

    /// Produces a record to each partition, and waits until every group has committed them all. The
    /// coordinator accepts a commit only with a valid member ID and epoch.
    fn verify_consumption(&mut self) -> Result<(), Failure> {
        self.round += 1;
        let values: Vec<String> = (0..PARTITIONS)
            .map(|partition| format!("{}-{partition}\n", self.round))
            .collect();
        for (partition, value) in values.iter().enumerate() {
            require(&self.clients.kcat)?
                .run(&self.cluster.bootstrap())
                .args(["-P", "-t", TOPIC, "-p", &partition.to_string()])
                .stdin(value.clone())
                .output()
                .and_then(Output::require_success)?;
        }
        for (group, members) in &self.members {
            until(TIMEOUT, &format!("{group} commits all records"), || {
                let output: String = members.iter().map(Worker::output).collect();
                let is_committed = |value| output.contains(&format!("COMMITTED {value}"));
                Ok(values.iter().all(is_committed).then_some(()))
            })?;
        }
        Ok(())
    }

    fn all_rebalance_events(&self) -> Vec<Vec<String>> {
        let members = self.members.values().flatten();
        members.map(rebalance_events).collect()
    }

    fn describe_all(&self) -> Result<Vec<Option<GroupSnapshot>>, Failure> {
        let groups = self.members.keys();
        groups.map(|group| self.describe(group)).collect()
    }

    /// Describes a group of either protocol. Returns `None` if it does not exist.
    fn describe(&self, group: &str) -> Result<Option<GroupSnapshot>, Failure> {
        let mut connection = Connection::open(&self.cluster.bootstrap())?;
        match describe_consumer_group(&mut connection, group)? {
            None => describe_classic_group(&mut connection, group),
            snapshot => Ok(snapshot),
        }
    }
}

fn rebalance_events(member: &Worker) -> Vec<String> {
    let output = member.output();
    let lines = output.lines();
    let events = lines.filter_map(|line| line.strip_prefix("REBALANCE "));
    events.map(str::to_owned).collect()
}

/// Returns whether a described group exists. Fails for any other error.
fn check_group_exists(error_code: i16) -> Result<bool, Failure> {
    match error_code {
        0 => Ok(true),
        GROUP_ID_NOT_FOUND => Ok(false),
        code => Err(format!("describing the group failed with error {code}")),
    }
}

fn describe_consumer_group(
    connection: &mut Connection,
    group: &str,
) -> Result<Option<GroupSnapshot>, Failure> {
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec![Text::from(group)],
        include_authorized_operations: false,
    };
    let response = connection.call(1, &request)?;
    let mut group = response.groups.into_iter().next().ok_or("no group")?;
    let members = group.members.iter_mut().map(|member| {
        for assignment in [&mut member.assignment, &mut member.target_assignment] {
            for topic in &mut assignment.topic_partitions {
                topic.partitions.sort_unstable();
            }
        }
        (member.member_id.to_string(), format!("{member:?}"))
    });
    let snapshot = GroupSnapshot {
        protocol: GroupProtocol::Consumer,
        members: members.collect(),
        state: group.group_state.to_string(),
        epoch: Some(group.group_epoch),
    };
    Ok(check_group_exists(group.error_code)?.then_some(snapshot))
}

fn describe_classic_group(
    connection: &mut Connection,
    group: &str,
) -> Result<Option<GroupSnapshot>, Failure> {
    let request = DescribeGroupsRequest {
        groups: vec![Text::from(group)],
        include_authorized_operations: false,
    };
    let response = connection.call(6, &request)?;
    let group = response.groups.first().ok_or("no group")?;
    let members = group.members.iter();
    let snapshot = GroupSnapshot {
        protocol: GroupProtocol::Classic,
        state: group.group_state.to_string(),
        epoch: None,
        members: members
            .map(|member| (member.member_id.to_string(), format!("{member:?}")))
            .collect(),
    };
    Ok(check_group_exists(group.error_code)?.then_some(snapshot))
}
