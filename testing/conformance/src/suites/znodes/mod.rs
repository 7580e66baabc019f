//! Runs the same operations on Kafka 3.9 and on Highwater in ZooKeeper mode, and compares the
//! resulting znodes as ZooKeeper's shell shows them. The submodules test corrupt znodes, ZooKeeper
//! ACLs and TLS.

mod acls;
mod compare;
mod corrupt;
mod tls;

use std::time::Duration;

pub use compare::{Difference, IntendedDifference, differences};

use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Admin, Cluster, Layout, NewTopic, until};
use crate::report::Outcome;
use crate::tools::{Java, Tree};

const TIMEOUT: Duration = Duration::from_secs(60);
/// The broker that is killed and restarted. It is not the controller, because broker 0 starts
/// first.
const KILLED_BROKER: i32 = 2;

pub const INTENDED_DIFFERENCES: [IntendedDifference; 10] = [
    IntendedDifference {
        step: "",
        path: "/feature",
        field: "features.needs-export-zookeeper-of-highwater-0.4",
        allows: |kafka, _| kafka.is_null(),
        reason: "Kafka's brokers exit at an unknown feature, and so cannot take over the cluster",
    },
    IntendedDifference {
        step: "",
        path: "/config/brokers/-1",
        field: "",
        allows: |kafka, _| kafka.is_null(),
        reason: "Highwater records the history of the metadata, which reveals a restore",
    },
    IntendedDifference {
        step: "",
        path: "/latest_producer_id_block",
        field: "block_start",
        allows: is_higher_producer_id,
        reason: "producer IDs start from the clock, so that none is reused after a restore",
    },
    IntendedDifference {
        step: "",
        path: "/latest_producer_id_block",
        field: "block_end",
        allows: is_higher_producer_id,
        reason: "as for the start of the block",
    },
    IntendedDifference {
        step: "",
        path: "/config/topics/*",
        field: "topic_id",
        allows: |kafka, ours| kafka.is_null() && ours.is_string(),
        reason: "the settings name their topic, so that a restored topic does not inherit those of \
                 another with the same name",
    },
    IntendedDifference {
        step: "",
        path: "/config/changes/*",
        field: "",
        allows: |_, ours| ours.is_null(),
        reason: "Kafka writes config change notifications and removes them after 15 minutes; \
                 Highwater reads the configs directly",
    },
    IntendedDifference {
        step: "",
        path: "/config/brokers/<default>",
        field: "config.min.insync.replicas",
        allows: |kafka, ours| kafka.is_null() && ours == "1",
        reason: "with eligible leaders (KIP-966) the setting must be cluster-wide, and is \
                 recorded when the cluster is created",
    },
    IntendedDifference {
        step: "",
        path: "/brokers/topics/*/partitions/*/state",
        field: "leader_epoch",
        allows: |kafka, ours| {
            (0..kafka.as_i64().unwrap_or(0)).contains(&ours.as_i64().unwrap_or(-1))
        },
        reason: "removing or moving a follower does not bump the leader epoch, as in Kafka 4; \
                 Kafka 3.9 on ZooKeeper bumps it",
    },
    IntendedDifference {
        step: LAST_STEP,
        path: "/brokers/topics/*/partitions/*/state",
        field: "isr",
        allows: |kafka, ours| {
            let count = |value: &serde_json::Value| value.as_array().map(Vec::len);
            count(kafka) == Some(1) && count(ours) == Some(0)
        },
        reason: "the last replica to shut down cleanly moves to the ELR (KIP-966), which is \
                 stored under /highwater",
    },
    IntendedDifference {
        step: LAST_STEP,
        path: "/brokers/topics/*/partitions/*/state",
        field: "leader",
        allows: |kafka, ours| kafka.as_i64() >= Some(0) && *ours == -1,
        reason: "as for the ISR: a replica that has shut down is not a leader",
    },
];

fn is_higher_producer_id(kafka: &serde_json::Value, ours: &serde_json::Value) -> bool {
    let id = |value: &serde_json::Value| value.as_str()?.parse::<i64>().ok();
    id(kafka).is_some_and(|it| (it..1 << 53).contains(&id(ours).unwrap_or(-1)))
}

/// A cluster, and the ZooKeeper shell that reads its znodes.
struct Fixture<'a> {
    shell: &'a Java,
    cluster: Cluster,
}

const LAST_STEP: &str = "all brokers shut down cleanly";

type Step = (&'static str, fn(&mut Fixture<'_>) -> Result<(), Failure>);

const STEPS: [Step; 6] = [
    ("topics are created, configured and deleted", change_topics),
    ("a producer ID block is allocated", allocate_producer_id),
    ("a broker dies", kill_broker),
    ("the broker restarts", restart_broker),
    ("a replica moves", move_replica),
    (LAST_STEP, stop_all_brokers),
];

impl<'a> Fixture<'a> {
    fn start_cluster(kind: &BrokerKind, shell: &'a Java) -> Result<Self, Failure> {
        let mut cluster = Cluster::prepare(kind, &Layout::in_zookeeper(3, 1))?;
        for id in cluster.brokers() {
            cluster.node(id)?.start()?;
            until(TIMEOUT, "a controller is active", || {
                let controller = cluster.active_controller()?;
                Ok((controller == 0).then_some(()))
            })?;
        }
        cluster.wait_until_formed()?;
        Ok(Self { shell, cluster })
    }

    fn read_tree(&mut self) -> Result<Tree, Failure> {
        let connect = self.cluster.zookeeper()?.plaintext_connect_string();
        until(TIMEOUT, "the tree can be shown", || {
            self.shell.read_znode_tree(&connect).map(Some)
        })
    }

    /// Waits until a znode's data contains every string in `expected`.
    fn wait_for_znode_data(&mut self, path: &str, expected: &[&str]) -> Result<(), Failure> {
        let connect = self.cluster.zookeeper()?.plaintext_connect_string();
        let mut last = String::new();
        let result = until(TIMEOUT, path, || {
            last = self.shell.run_shell(&connect, &format!("get {path}\n"))?;
            let matches = expected.iter().all(|part| last.contains(part));
            Ok(matches.then_some(()))
        });
        result.map_err(|reason| format!("{reason}; last seen {last}"))
    }
}

fn change_topics(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let admin = fixture.cluster.admin();
    let orders = NewTopic::with_assignment("orders", &[&[0, 1, 2], &[1, 2, 0], &[2, 0, 1]])
        .with_config("min.insync.replicas", "2")
        .with_config("retention.ms", "-1");
    admin.create_topic(&orders)?;
    admin.create_topic(&NewTopic::with_assignment(
        "with.dots_1",
        &[&[1, 2], &[2, 1]],
    ))?;
    admin.create_topic(&NewTopic::with_assignment("gone", &[&[0], &[1]]))?;
    admin.set_topic_config("orders", "cleanup.policy", "compact")?;
    admin.set_cluster_config("message.max.bytes", "2000000")?;
    admin.set_broker_config(1, "log.cleaner.threads", "2")?;
    admin.delete_topic("gone")?;
    fixture.wait_until_deleted("/brokers/topics", "gone")
}

impl Fixture<'_> {
    /// Waits until `child` is no longer listed under `path`.
    fn wait_until_deleted(&mut self, path: &str, child: &str) -> Result<(), Failure> {
        let connect = self.cluster.zookeeper()?.plaintext_connect_string();
        until(TIMEOUT, "a znode is gone", || {
            let listed = self.shell.run_shell(&connect, &format!("ls {path}\n"))?;
            Ok((!listed.contains(child)).then_some(()))
        })
    }
}

fn allocate_producer_id(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let address = fixture.cluster.node(1)?.bootstrap();
    Admin::from_addresses(vec![address])
        .allocate_producer_id()
        .map(drop)
}

fn kill_broker(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.cluster.node(KILLED_BROKER)?.kill();
    let state = "/brokers/topics/orders/partitions/2/state";
    fixture.wait_for_znode_data(state, &["\"leader\":0"])?;
    fixture.wait_for_znode_data(
        "/brokers/topics/with.dots_1/partitions/1/state",
        &["\"isr\":[1]"],
    )?;
    // Highwater fences the broker immediately, but its ZooKeeper session expires later.
    fixture.wait_until_deleted("/brokers/ids", &format!(", {KILLED_BROKER}]"))
}

fn restart_broker(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.cluster.node(KILLED_BROKER)?.start()?;
    fixture.cluster.wait_until_formed()?;
    let admin = fixture.cluster.admin();
    for topic in ["orders", "with.dots_1"] {
        until(TIMEOUT, "all replicas are in sync", || {
            let view = admin.topic(topic)?;
            let is_in_sync = |view: &crate::harness::cluster::PartitionView| {
                view.isr.len() == view.replicas.len()
            };
            Ok(view.partitions.iter().all(is_in_sync).then_some(()))
        })?;
    }
    Ok(())
}

fn move_replica(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let admin = fixture.cluster.admin();
    admin.reassign("with.dots_1", &[(0, &[1, 0])])?;
    until(TIMEOUT, "the replica has moved", || {
        Ok((admin.reassignment_count()? == 0).then_some(()))
    })
}

fn stop_all_brokers(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    for id in [2, 1, 0] {
        fixture.cluster.node(id)?.stop()?;
    }
    Ok(())
}

/// Runs all steps on a cluster of `kind` and returns the znode tree after each.
fn record_trees(kind: &BrokerKind, shell: &Java) -> Result<Vec<(&'static str, Tree)>, Failure> {
    let mut fixture = Fixture::start_cluster(kind, shell)?;
    let mut trees = Vec::new();
    for (name, step) in STEPS {
        step(&mut fixture).map_err(|reason| format!("{}: {name}: {reason}", kind.name()))?;
        trees.push((name, fixture.read_tree()?));
    }
    Ok(trees)
}

/// A part of the ZooKeeper suite.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Part {
    /// Compare the znodes with Kafka's after every step.
    Trees,
    /// Test corrupt znodes.
    #[value(name = "corrupt")]
    Corruption,
    /// Test SASL authentication and ZooKeeper ACLs.
    Acls,
    /// Test TLS connections to ZooKeeper.
    Tls,
}

pub fn run(part: Part, ours: &BrokerKind, kafka: &Java) -> Result<Vec<Outcome>, Failure> {
    match part {
        Part::Trees => compare_trees(ours, kafka),
        Part::Corruption => corrupt::run(ours, kafka),
        Part::Acls => acls::run(ours, kafka),
        Part::Tls => tls::run(ours, kafka),
    }
}

/// Creates a topic, retrying until it exists. An attempt whose response was lost may already have
/// created it.
fn create_topic(cluster: &Cluster, name: &str) -> Result<(), Failure> {
    let admin = cluster.admin();
    until(TIMEOUT, "a topic is created", || {
        let result = admin.create_topic(&NewTopic::auto_assigned(name, 1, 1));
        result
            .or_else(|reason| admin.topic(name).map(drop).map_err(|_| reason))
            .map(Some)
    })
}

/// Starts broker 0 and checks that it exits and logs every string in `parts`.
fn expect_startup_failure(cluster: &mut Cluster, parts: &[&str]) -> Result<(), Failure> {
    let node = cluster.node(0)?;
    let after = node.log_text().len();
    node.spawn()?;
    until(TIMEOUT, "the broker has stopped by itself", || {
        Ok((!node.is_alive()).then_some(()))
    })?;
    let log = node.log_text();
    let logged = log.get(after..).unwrap_or_default();
    match parts.iter().all(|part| logged.contains(part)) {
        true => Ok(()),
        false => Err(format!("expected {parts:?} in the log: {logged}")),
    }
}

/// Runs the steps on both products and compares the znodes after each.
fn compare_trees(ours: &BrokerKind, kafka: &Java) -> Result<Vec<Outcome>, Failure> {
    let theirs = record_trees(&BrokerKind::Kafka(kafka.clone()), kafka)?;
    let ours = record_trees(ours, kafka)?;
    let mut outcomes = Vec::new();
    for ((name, kafka), (_, ours)) in theirs.iter().zip(&ours) {
        let found = differences(kafka, ours).into_iter();
        let (intended, others): (Vec<_>, Vec<_>) = found.partition(|difference| {
            let rules = INTENDED_DIFFERENCES
                .iter()
                .filter(|intended| intended.step.is_empty() || intended.step == *name);
            rules
                .into_iter()
                .any(|intended| difference.is_allowed_by(intended))
        });
        let reported: Vec<String> = others.iter().map(Difference::to_string).collect();
        let result = match reported.is_empty() {
            true => Ok(()),
            false => Err(reported.join("\n    ")),
        };
        let name = format!(
            "after the step \"{name}\" {} znodes match Kafka's, {} fields differ on purpose",
            kafka.len(),
            intended.len()
        );
        outcomes.push(Outcome::of(name, result));
    }
    Ok(outcomes)
}
