//! MirrorMaker 2: copies a topic and a group's offset in both directions between the cluster under
//! test and a Kafka broker.

mod offsets;

use std::time::Duration;

use super::{Fixture, InstalledProgram};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::cluster::{Admin, NewTopic, until};
use crate::tools::{JavaProgram, Kcat, Missing, java_jars};

const VERSION: &str = "4.3.1";
const TOPIC: &str = "orders";
const RECORDS_PER_PHASE: u64 = 100;
const TIMEOUT: Duration = Duration::from_secs(300);
/// Settings of the worker. Its aliases for the two clusters are `tested` and `kafka`.
const SETTINGS: &str = "clusters=tested,kafka
tested->kafka.enabled=true
kafka->tested.enabled=true
topics=orders
offset.lag.max=0
emit.heartbeats.enabled=false
sync.topic.acls.enabled=false
sync.group.offsets.enabled=true
sync.group.offsets.interval.seconds=1
emit.checkpoints.interval.seconds=1
refresh.groups.interval.seconds=1
offset.flush.interval.ms=1000
session.timeout.ms=6000
heartbeat.interval.ms=2000
scheduled.rebalance.max.delay.ms=1000
plugin.discovery=service_load
offset.storage.partitions=1
status.storage.partitions=1
";

pub(super) fn find(_: &Clients) -> Result<InstalledProgram, Missing> {
    let artifacts = ["connect-mirror", "connect-runtime"];
    let artifacts = artifacts.map(|name| ["org.apache.kafka", name, VERSION]);
    let program = java_jars("mirror", &artifacts)?;
    let version = format!("MirrorMaker {VERSION}");
    Ok(InstalledProgram::custom(version, move |kind, clients| {
        run(kind, clients, &program)
    }))
}

/// One direction of the replication.
struct Flow<'a> {
    kcat: &'a Kcat,
    source: &'a str,
    target: &'a str,
    /// The topic's name in the target cluster.
    copy: String,
}

impl Flow<'_> {
    /// Writes the numbers `from..to` in a transaction. Its marker is not copied, so later records
    /// have different offsets in the two clusters.
    fn write(&self, from: u64, to: u64) -> Result<(), Failure> {
        let lines: String = (from..to).map(|number| format!("{number}\n")).collect();
        // kcat's default timeout of 5 s is too short for a new or failed transaction coordinator.
        let run = self.kcat.run(self.source).args(["-m", "50"]);
        let run = run.args(["-P", "-t", TOPIC, "-X", "transactional.id=writer"]);
        run.stdin(lines).output()?.require_success().map(drop)
    }

    /// Returns the offset and the number of each record.
    fn read(&self, bootstrap: &str, topic: &str) -> Result<Vec<(i64, u64)>, Failure> {
        let run = self.kcat.run(bootstrap);
        let run = run.args(["-C", "-t", topic, "-o", "beginning", "-e", "-f", "%o %s\\n"]);
        let text = run.output()?.require_success()?.text();
        let record = |line: &str| {
            let (offset, number) = line.split_once(' ')?;
            Some((offset.parse().ok()?, number.parse().ok()?))
        };
        Ok(text.lines().filter_map(record).collect())
    }

    fn wait_for_copies(&self, count: u64) -> Result<(), Failure> {
        until(TIMEOUT, &format!("{} has all records", self.copy), || {
            let copies = self.read(self.target, &self.copy)?;
            let is_copied = |number| copies.iter().any(|(_, copy)| *copy == number);
            Ok((0..count).all(is_copied).then_some(()))
        })
    }

    /// Commits the position after the last record in the source, and waits until the group has the
    /// position after that record's copy in the target.
    fn check_offset_translation(&self) -> Result<String, Failure> {
        let end = |bootstrap, topic| {
            let last = self.read(bootstrap, topic)?.pop().ok_or("no records")?;
            Ok::<_, Failure>(last.0 + 1)
        };
        let committed = end(self.source, TOPIC)?;
        until(TIMEOUT, "the offset is committed", || {
            offsets::commit(self.source, TOPIC, committed).map(Some)
        })?;
        until(TIMEOUT, "the offset is translated", || {
            let expected = end(self.target, &self.copy)?;
            match offsets::fetch(self.target, &self.copy)? {
                actual if actual == expected => Ok(Some(format!("{committed} became {actual}"))),
                actual => Err(format!("it is {actual} instead of {expected}")),
            }
        })
    }
}

/// Returns the worker's settings. Topics have three replicas only in the cluster under test.
fn settings(tested: &str, kafka: &str) -> String {
    format!(
        "{SETTINGS}tested.bootstrap.servers={tested}\n\
         kafka.bootstrap.servers={kafka}\n\
         kafka.config.storage.replication.factor=1\n\
         kafka.offset.storage.replication.factor=1\n\
         kafka.status.storage.replication.factor=1\n\
         kafka->tested.replication.factor=3\n\
         kafka->tested.offset-syncs.topic.replication.factor=1\n\
         tested->kafka.replication.factor=1\n\
         tested->kafka.checkpoints.topic.replication.factor=1\n\
         tested->kafka.heartbeats.topic.replication.factor=1\n\
         tested->kafka.sync.topic.configs.enabled=false\n"
    )
}

fn run(kind: &BrokerKind, clients: &Clients, program: &JavaProgram) -> Result<String, Failure> {
    let java = clients.java.clone().map_err(|it| it.to_string())?;
    let kcat = clients.kcat.as_ref().map_err(ToString::to_string)?;
    let mut fixture = Fixture::new(kind, clients)?;
    let peer = Broker::start(BrokerKind::Kafka(java), &[])?;
    let (tested, kafka) = (fixture.bootstrap(), peer.bootstrap());
    let admin = fixture.cluster.admin();
    admin.create_topic(&NewTopic::auto_assigned(TOPIC, 1, 3))?;
    Admin::from_addresses(peer.addresses()).create_topic(&NewTopic::auto_assigned(TOPIC, 1, 1))?;
    let flows = [("tested", &tested, &kafka), ("kafka", &kafka, &tested)];
    let flows = flows.map(|(alias, source, target)| Flow {
        kcat,
        source,
        target,
        copy: format!("{alias}.{TOPIC}"),
    });
    let (file, log) = (fixture.path("mirror.properties"), fixture.workers_log());
    std::fs::write(&file, settings(&tested, &kafka)).map_err(|error| error.to_string())?;
    let start_worker = || {
        let run = program.run("org.apache.kafka.connect.mirror.MirrorMaker");
        run.args([&file]).start(&log)
    };
    let mut written = 0;
    let mut write_and_await_copies = || {
        let from = written;
        written += RECORDS_PER_PHASE;
        flows.iter().try_for_each(|it| it.write(from, written))?;
        flows.iter().try_for_each(|it| it.wait_for_copies(written))
    };
    let check_offsets = || {
        let [outgoing, incoming] = &flows;
        let outgoing = outgoing.check_offset_translation()?;
        Ok::<_, Failure>((outgoing, incoming.check_offset_translation()?))
    };

    let mut worker = start_worker()?;
    write_and_await_copies()?;
    worker.kill();
    let _worker = start_worker()?;
    write_and_await_copies()?;
    check_offsets()?;
    let coordinator = admin.coordinator(offsets::GROUP)?;
    fixture.cluster.node(coordinator)?.kill();
    write_and_await_copies()?;
    check_offsets().map_err(|reason| format!("while the coordinator is down: {reason}"))?;
    fixture.cluster.node(coordinator)?.start()?;
    write_and_await_copies()?;
    let (outgoing, incoming) = check_offsets()?;
    Ok(format!(
        "{written} records copied each way; offset {outgoing} to Kafka, and {incoming} from Kafka"
    ))
}
