//! Mixed clusters. A Highwater broker registers with a Kafka controller, follows, leads and hands
//! leadership back. A Kafka broker also runs under a Highwater controller.

use std::time::Duration;

use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::Kind;
use crate::harness::cluster::{Admin, Cluster, FIRST_CONTROLLER, Layout, NewTopic, until};
use crate::harness::process::Output;
use crate::report::Outcome;

const TOPIC: &str = "shared";
/// ID of the Highwater broker in the Kafka cluster.
// RENAME OURS HIGHWATER_BROKER
const OURS: i32 = 2;
// RENAME LIMIT TIMEOUT
const LIMIT: Duration = Duration::from_secs(60);

// RENAME Stage Fixture
struct Stage<'a> {
    clients: &'a Clients,
    cluster: Cluster,
    /// Number of records acknowledged so far.
    written: usize,
}

/// A named step. A failure skips the remaining steps.
type Step = (&'static str, fn(&mut Stage<'_>) -> Result<(), Failure>);

// RENAME AMONG_THEIRS KAFKA_CLUSTER_STEPS
const AMONG_THEIRS: [Step; 8] = [
    (
        "registers with the Java controller and is unfenced",
        registers,
    ),
    ("follows a Java leader and enters the ISR", follows),
    ("has the same bytes as the Java replicas", same_bytes),
    (
        "is elected, and accepts acks=all writes that Java brokers replicate",
        leads,
    ),
    (
        "shrinks the ISR when a Java follower dies, and expands it when the follower returns",
        proposes,
    ),
    ("hands its leadership back when it is stopped", hands_back),
    ("rejoins the ISR after a restart", joins_again),
    (
        "is killed as leader, and a Java broker takes over with all acknowledged records",
        dies,
    ),
];

// RENAME UNDER_OURS HIGHWATER_CLUSTER_STEPS
const UNDER_OURS: [Step; 3] = [
    (
        "a Java broker registers with a Highwater controller",
        registers_under_ours,
    ),
    (
        "a Java broker follows a Highwater leader and enters the ISR",
        follows,
    ),
    (
        "a Java broker leads and is followed by a Highwater broker",
        java_leads,
    ),
];

/// Tests a Highwater broker in a Kafka cluster.
// RENAME among_theirs in_kafka_cluster
pub fn among_theirs(ours: &Kind, kafka: &Kind, clients: &Clients) -> Result<Vec<Outcome>, Failure> {
    let mut layout = Layout::separate(3, 1);
    layout.features = UNSUPPORTED.map(str::to_owned).to_vec();
    let mut cluster = Cluster::prepare(kafka, &layout)?;
    cluster.node(OURS)?.become_kind(ours.clone());
    for id in [FIRST_CONTROLLER, 0, 1] {
        cluster.node(id)?.spawn()?;
    }
    cluster.wait_until_formed()?;
    let fixture = Stage {
        clients,
        cluster,
        written: 0,
    };
    Ok(make("among Java brokers", &AMONG_THEIRS, fixture))
}

/// Feature levels that disable the Kafka features that are unsupported in a mixed cluster.
pub const UNSUPPORTED: [&str; 4] = [
    "group.version=0",
    "share.version=0",
    "streams.version=0",
    "transaction.version=0",
];

/// Tests a Kafka broker in a Highwater cluster.
// RENAME under_ours in_highwater_cluster
pub fn under_ours(ours: &Kind, kafka: &Kind, clients: &Clients) -> Result<Vec<Outcome>, Failure> {
    let mut layout = Layout::separate(2, 1);
    layout.features = UNSUPPORTED.map(str::to_owned).to_vec();
    // Let Kafka format all directories, so that the nodes agree on the cluster ID.
    let mut cluster = Cluster::prepare(kafka, &layout)?;
    for id in [FIRST_CONTROLLER, 0] {
        cluster.node(id)?.become_kind(ours.clone());
        cluster.node(id)?.spawn()?;
    }
    cluster.wait_until_formed()?;
    let fixture = Stage {
        clients,
        cluster,
        written: 0,
    };
    Ok(make("under our controller", &UNDER_OURS, fixture))
}

// RENAME make run_steps
fn make(where_: &str, steps: &[Step], mut fixture: Stage<'_>) -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    for (name, step) in steps {
        let made = step(&mut fixture);
        let failed = made.is_err();
        outcomes.push(Outcome::of(format!("{where_}: {name}"), made));
        if failed {
            break;
        }
    }
    outcomes
}

impl Stage<'_> {
    fn write(&mut self, count: usize) -> Result<(), Failure> {
        let kcat = self.clients.kcat.as_ref().map_err(ToString::to_string)?;
        let lines: String = (self.written..self.written + count)
            .map(|number| format!("{number}\n"))
            .collect();
        kcat.run(&self.cluster.bootstrap())
            .args(["-P", "-t", TOPIC, "-p", "0", "-X", "acks=all"])
            .args(["-X", "message.timeout.ms=30000"])
            .stdin(lines)
            .output()
            .and_then(Output::success)?;
        self.written += count;
        Ok(())
    }

    /// Waits until a consumer reads all written records in order.
    fn read(&self) -> Result<(), Failure> {
        let kcat = self.clients.kcat.as_ref().map_err(ToString::to_string)?;
        until(LIMIT, "a consumer reads all records", || {
            let output = kcat
                .run(&self.cluster.bootstrap())
                .args(["-C", "-t", TOPIC, "-p", "0", "-o", "beginning", "-e", "-q"])
                .output()
                .and_then(Output::success)?;
            let read: Vec<usize> = output
                .text()
                .lines()
                .filter_map(|line| line.parse().ok())
                .collect();
            let all = read.iter().copied().eq(0..self.written);
            if all {
                return Ok(Some(()));
            }
            Err(format!("{} of {} lines", read.len(), self.written))
        })
    }

    fn until_isr(&self, wanted: &[i32]) -> Result<(), Failure> {
        let what = format!("the ISR is {wanted:?}");
        let admin = self.cluster.admin();
        admin
            .until_partition(TOPIC, LIMIT, &what, |view| view.isr == wanted)
            .map(drop)
    }

    fn until_leader(&self, wanted: i32) -> Result<(), Failure> {
        let what = format!("{wanted} leads");
        let admin = self.cluster.admin();
        admin
            .until_partition(TOPIC, LIMIT, &what, |view| view.leader == wanted)
            .map(drop)
    }

    // RENAME have_lead move_leadership
    fn have_lead(&self, order: &[i32]) -> Result<(), Failure> {
        let admin = self.cluster.admin();
        admin.reassign(TOPIC, &[(0, order)])?;
        until(LIMIT, "the reassignment ends", || {
            Ok((admin.moving()? == 0).then_some(()))
        })?;
        admin.elect_preferred(TOPIC, &[0])?;
        self.until_leader(order.first().copied().unwrap_or(-1))
    }
}

// RENAME let_in start_and_await_unfencing
fn let_in(fixture: &mut Stage<'_>, id: i32) -> Result<(), Failure> {
    fixture.cluster.node(id)?.up()?;
    let admin = fixture.cluster.admin();
    until(LIMIT, "the broker is unfenced", || {
        Ok(admin.brokers()?.contains(&id).then_some(()))
    })?;
    let own = Admin::of(vec![fixture.cluster.node(id)?.bootstrap()]);
    until(LIMIT, "the broker sees the other brokers", || {
        Ok((own.brokers()?.len() >= 2).then_some(()))
    })
}

fn registers(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    let_in(fixture, OURS)
}

// RENAME registers_under_ours java_broker_registers
fn registers_under_ours(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    let_in(fixture, 1)
}

fn follows(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    let replicas = fixture.cluster.brokers();
    let topic = NewTopic::placed(TOPIC, &[&replicas]).with("min.insync.replicas", "2");
    fixture.cluster.admin().create(&topic)?;
    fixture.write(500)?;
    fixture.until_isr(&replicas)?;
    fixture.read()
}

// RENAME same_bytes logs_are_identical
fn same_bytes(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    let ids = fixture.cluster.brokers();
    until(LIMIT, "the logs are the same", || {
        let mut logs = Vec::new();
        for id in &ids {
            logs.push(fixture.cluster.node(*id)?.log_bytes(TOPIC, 0)?);
        }
        let lengths: Vec<usize> = logs.iter().map(Vec::len).collect();
        let same = logs.iter().all(|log| Some(log) == logs.first());
        if same {
            return Ok(Some(()));
        }
        Err(format!("{lengths:?} bytes"))
    })
}

fn leads(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.have_lead(&[OURS, 0, 1])?;
    fixture.write(500)?;
    fixture.until_isr(&[0, 1, 2])?;
    fixture.read()?;
    same_bytes(fixture)
}

fn java_leads(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.have_lead(&[1, 0])?;
    fixture.write(500)?;
    fixture.until_isr(&[0, 1])?;
    fixture.read()?;
    same_bytes(fixture)
}

// RENAME proposes shrinks_and_expands_isr
fn proposes(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.cluster.node(1)?.kill();
    fixture.until_isr(&[0, 2])?;
    fixture.write(100)?;
    fixture.cluster.node(1)?.up()?;
    fixture.until_isr(&[0, 1, 2])?;
    fixture.read()
}

// RENAME hands_back hands_over_leadership
fn hands_back(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.cluster.node(OURS)?.stop()?;
    fixture.until_isr(&[0, 1])?;
    fixture.write(100)?;
    fixture.read()
}

// RENAME joins_again rejoins_isr
fn joins_again(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.cluster.node(OURS)?.up()?;
    fixture.until_isr(&[0, 1, 2])?;
    same_bytes(fixture)
}

// RENAME dies fails_over_to_java_broker
fn dies(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.have_lead(&[OURS, 0, 1])?;
    fixture.write(100)?;
    fixture.cluster.node(OURS)?.kill();
    fixture.until_isr(&[0, 1])?;
    fixture.write(100)?;
    fixture.read()?;
    fixture.cluster.node(OURS)?.up()?;
    fixture.until_isr(&[0, 1, 2])?;
    same_bytes(fixture)
}
