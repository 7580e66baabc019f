//! Moves a Kafka cluster with default feature levels to Highwater and back, one node at a time,
//! while a classic group, a consumer group, a share group and a streams group are active.

use std::collections::BTreeSet;
use std::time::Duration;

use protocol::messages::list_groups::ListGroupsRequest;

use super::run_steps;
use crate::Failure;
use crate::clients::Clients;
use crate::clients::wire::Connection;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, FIRST_CONTROLLER_ID, Layout, until};
use crate::harness::process::BackgroundProcess;
use crate::report::Outcome;
use crate::suites::programs::{self, INPUT_TOPIC, WordCount};

const TIMEOUT: Duration = Duration::from_secs(240);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const BROKERS: [i32; 3] = [0, 1, 2];
/// The groups of `Members.java`, which are named after their types.
const READING_GROUPS: [&str; 3] = ["classic", "consumer", "share"];
const INTERNAL_TOPICS: [&str; 3] = [
    "__consumer_offsets",
    "__share_group_state",
    "__transaction_state",
];

struct Fixture<'a> {
    highwater: &'a BrokerKind,
    kafka: &'a BrokerKind,
    members: BackgroundProcess,
    word_count: WordCount<'a>,
}

type Step = (&'static str, fn(&mut Fixture<'_>) -> Result<(), Failure>);

const STEPS: [Step; 6] = [
    ("groups of all four types run on Kafka", |fixture| {
        fixture.verify_progress()
    }),
    ("Highwater replaces the brokers", |fixture| {
        fixture.replace(&BROKERS, fixture.highwater)
    }),
    ("Highwater replaces the controller", |fixture| {
        fixture.replace(&[FIRST_CONTROLLER_ID], fixture.highwater)
    }),
    ("Kafka replaces the controller", |fixture| {
        fixture.replace(&[FIRST_CONTROLLER_ID], fixture.kafka)
    }),
    ("Kafka replaces the brokers", |fixture| {
        fixture.replace(&BROKERS, fixture.kafka)
    }),
    ("no record is lost and the counts are exact", |fixture| {
        let lines = fixture.word_count.stop_producer()?;
        fixture.verify_deliveries(lines)?;
        println!("{}", fixture.word_count.verify_counts(lines)?);
        Ok(())
    }),
];

/// Tests that groups of all types keep working during a migration without preparation.
pub fn move_all_groups(
    highwater: &BrokerKind,
    kafka: &BrokerKind,
    clients: &Clients,
) -> Result<Vec<Outcome>, Failure> {
    let program = WordCount::install().map_err(|missing| missing.to_string())?;
    let cluster = Cluster::start(kafka, &Layout::separate(BROKERS.len(), 1))?;
    let environment = programs::Fixture::from_cluster(cluster, clients)?;
    let members = program.run("Members").args([environment.bootstrap()]);
    let fixture = Fixture {
        highwater,
        kafka,
        members: members.start(&environment.path("members.log"))?,
        word_count: WordCount::start(environment, clients, program, "streams")?,
    };
    Ok(run_steps("all group types", &STEPS, fixture))
}

impl Fixture<'_> {
    /// Restarts the nodes as `kind`, one at a time. Each broker regains its preferred partitions,
    /// so that leaders and coordinators move between the two products in both directions.
    fn replace(&mut self, ids: &[i32], kind: &BrokerKind) -> Result<(), Failure> {
        for id in ids {
            let cluster = &mut self.word_count.fixture.cluster;
            let node = cluster.node(*id)?;
            node.stop()?;
            node.set_kind(kind.clone());
            node.start()?;
            cluster.wait_until_formed()?;
            restore_preferred_leaders(cluster)
                .and_then(|()| self.verify_progress())
                .map_err(|reason| format!("after node {id}: {reason}"))?;
        }
        Ok(())
    }

    /// Waits until all groups have processed new records, and checks their types.
    fn verify_progress(&mut self) -> Result<(), Failure> {
        let lines = self.word_count.wait_for_progress()?;
        self.verify_deliveries(lines)?;
        let expected = READING_GROUPS.map(|group| format!("{group}: {group}"));
        let mut expected = BTreeSet::from(expected);
        expected.insert("words: streams".to_owned());
        until(TIMEOUT, "all groups are listed", || {
            match list_groups(&self.word_count.fixture.cluster)? {
                groups if groups == expected => Ok(Some(())),
                groups => Err(format!("{groups:?}")),
            }
        })
    }

    /// Waits until each reading group has received the first `count` records. Fails if a record was
    /// delivered again after its commit or acknowledgement was confirmed.
    fn verify_deliveries(&mut self, count: usize) -> Result<(), Failure> {
        for group in READING_GROUPS {
            until(TIMEOUT, &format!("{group} receives all records"), || {
                std::thread::sleep(POLL_INTERVAL);
                let log = self.members.log_text();
                if !self.members.is_alive() {
                    let last: Vec<&str> = log.lines().rev().take(20).collect();
                    return Ok(Some(Err(format!("a consumer failed: {last:?}"))));
                }
                match delivered_records(&log, group) {
                    Ok(delivered) => match (0..count).find(|it| !delivered.contains(it)) {
                        Some(missing) => Err(format!("record {missing} is missing")),
                        None => Ok(Some(Ok(()))),
                    },
                    Err(reason) => Ok(Some(Err(reason))),
                }
            })??;
        }
        Ok(())
    }
}

fn restore_preferred_leaders(cluster: &Cluster) -> Result<(), Failure> {
    let admin = cluster.admin();
    for topic in INTERNAL_TOPICS.into_iter().chain([INPUT_TOPIC]) {
        admin.wait_until_in_sync(topic, TIMEOUT)?;
        until(TIMEOUT, "the preferred replicas lead", || {
            let views = admin.topic(topic)?.partitions;
            let views = views.iter();
            let misplaced = views.filter(|view| view.replicas.first() != Some(&view.leader));
            let partitions: Vec<i32> = misplaced.map(|view| view.partition).collect();
            if partitions.is_empty() {
                return Ok(Some(()));
            }
            admin.elect_preferred(topic, &partitions).map(|()| None)
        })?;
    }
    Ok(())
}

/// Returns `ID: TYPE` for each group.
fn list_groups(cluster: &Cluster) -> Result<BTreeSet<String>, Failure> {
    let mut groups = BTreeSet::new();
    for address in cluster.bootstrap().split(',') {
        let response = Connection::open(address)?.call(5, &ListGroupsRequest::default())?;
        for group in response.groups {
            groups.insert(format!("{}: {}", group.group_id, group.group_type).to_lowercase());
        }
    }
    Ok(groups)
}

/// Parses the complete lines that `Members.java` printed for `group`.
fn delivered_records(log: &str, group: &str) -> Result<BTreeSet<usize>, Failure> {
    let (mut delivered, mut confirmed) = (BTreeSet::new(), BTreeSet::new());
    let events = log.split_inclusive('\n').filter_map(|line| {
        let event = line.strip_prefix(group)?.strip_suffix('\n')?;
        let (event, number) = event.trim_start().split_once(' ')?;
        Some((event, number.parse::<usize>().ok()?))
    });
    for (event, number) in events {
        match event {
            "confirmed" => confirmed.insert(number),
            _ if confirmed.contains(&number) => {
                return Err(format!("{group} received confirmed record {number} again"));
            }
            _ => delivered.insert(number),
        };
    }
    Ok(delivered)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redelivery_is_rejected_only_after_confirmation() {
        let log = "share delivered 1\nshare delivered 1\nshare confirmed 1\nclassic delivered 2\n";
        assert_eq!(delivered_records(log, "share"), Ok(BTreeSet::from([1])));
        assert!(delivered_records(&format!("{log}share delivered 1"), "share").is_ok());
        assert!(delivered_records(&format!("{log}share delivered 1\n"), "share").is_err());
    }
}
