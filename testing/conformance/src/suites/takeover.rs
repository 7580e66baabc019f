//! Migration from Kafka 3.9 on ZooKeeper. The test fills a Kafka cluster, stops or kills it, runs
//! `cluster import-zookeeper`, and starts Highwater on the same ZooKeeper and log directories.

mod clients;

use std::time::Duration;

use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::tools::{Java, Kcat};

const TIMEOUT: Duration = Duration::from_secs(60);
const TOPICS: [&str; 2] = ["idempotent", "plain"];
const RECORDS: usize = 1000;
/// Number of records that the group has consumed and committed.
const COMMITTED_RECORDS: usize = 300;
const GROUP: &str = "readers";

type Step = (&'static str, fn(&mut Takeover<'_>) -> Result<(), Failure>);

const STEPS: [Step; 5] = [
    (
        "before the import a Highwater broker exits and names the import command",
        start_fails_before_import,
    ),
    (
        "a dry run lists every topic and changes no znode",
        dry_run_changes_nothing,
    ),
    (
        "after the import all partitions are in sync and topic configs are preserved",
        import_succeeds,
    ),
    (
        "kcat and Kafka's tools see all records and committed offsets, but not the deleted topic",
        data_is_preserved,
    ),
    (
        "the group and a producer resume where they stopped",
        clients_resume,
    ),
];

const STEPS_AFTER_A_KILL: [Step; 3] = [
    (
        "after kill -9 the import fails while the sessions are alive, and names the brokers",
        import_fails_while_sessions_are_alive,
    ),
    (
        "after the sessions expire the import reports the unclean shutdowns, and all partitions \
         are in sync",
        import_succeeds_after_kill,
    ),
    (
        "every acknowledged record and committed offset survives the kill, and the deleted topic \
         stays deleted",
        data_is_preserved,
    ),
];

struct Takeover<'a> {
    ours: &'a BrokerKind,
    kafka: &'a Java,
    kcat: &'a Kcat,
    cluster: Cluster,
}

/// Takes over a Kafka cluster with ACLs, users and quotas.
pub fn run_with_clients(ours: &BrokerKind, kafka: &Java) -> Result<Vec<Outcome>, Failure> {
    clients::run(ours, kafka)
}

/// Takes over one Kafka cluster that was shut down gracefully and one that was killed.
pub fn run(ours: &BrokerKind, kafka: &Java, kcat: &Kcat) -> Result<Vec<Outcome>, Failure> {
    let mut outcomes = Vec::new();
    let scenarios: [(&[Step], bool); 2] = [(&STEPS, false), (&STEPS_AFTER_A_KILL, true)];
    for (steps, is_killed) in scenarios {
        let mut cluster = Cluster::start(
            &BrokerKind::Kafka(kafka.clone()),
            &Layout::in_zookeeper(3, 1),
        )?;
        populate_cluster(&cluster, kafka, kcat)?;
        for id in [2, 1, 0] {
            let node = cluster.node(id)?;
            match is_killed {
                true => node.kill(),
                false => node.stop()?,
            }
        }
        cluster.set_kind(ours);
        let takeover = Takeover {
            ours,
            kafka,
            kcat,
            cluster,
        };
        outcomes.extend(run_steps(takeover, steps));
    }
    Ok(outcomes)
}

/// Runs the steps until one fails.
fn run_steps(mut takeover: Takeover<'_>, steps: &[Step]) -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    for (name, step) in steps {
        let result = step(&mut takeover);
        let passed = result.is_ok();
        outcomes.push(Outcome::of(*name, result));
        if !passed {
            let kept = takeover.cluster.keep();
            eprintln!("the cluster is kept at {kept}");
            break;
        }
    }
    outcomes
}

fn lines(topic: &str, first: usize, count: usize) -> String {
    let numbers = first..first + count;
    numbers
        .map(|number| format!("{topic}-{number}\n"))
        .collect()
}

/// Creates topics with different producer settings, a deleted topic, and a group with a committed
/// offset.
fn populate_cluster(cluster: &Cluster, kafka: &Java, kcat: &Kcat) -> Result<(), Failure> {
    let admin = cluster.admin();
    let bootstrap = cluster.bootstrap();
    let settings = [
        ["enable.idempotence=true", "compression.codec=zstd"],
        ["enable.idempotence=false", "compression.codec=lz4"],
    ];
    for (topic, settings) in TOPICS.iter().zip(settings) {
        let new = NewTopic::auto_assigned(topic, 3, 3)
            .with_config("min.insync.replicas", "2")
            .with_config("retention.ms", "-1");
        admin.create_topic(&new)?;
        produce_records(kcat, &bootstrap, topic, lines(topic, 0, RECORDS), &settings)?;
    }
    admin.create_topic(&NewTopic::auto_assigned("gone", 2, 3))?;
    produce_records(kcat, &bootstrap, "gone", lines("gone", 0, 10), &[])?;
    admin.delete_topic("gone")?;
    let read = read_as_group(kafka, &bootstrap, COMMITTED_RECORDS)?.require_success()?;
    match read.text().lines().count() {
        COMMITTED_RECORDS => Ok(()),
        count => Err(format!(
            "the group read {count} records of {COMMITTED_RECORDS}"
        )),
    }
}

fn produce_records(
    kcat: &Kcat,
    bootstrap: &str,
    topic: &str,
    lines: String,
    settings: &[&str],
) -> Result<(), Failure> {
    kcat.run(bootstrap)
        .args(["-P", "-t", topic, "-p", "0", "-X", "acks=all"])
        .args(settings.iter().flat_map(|setting| ["-X", setting]))
        .stdin(lines)
        .timeout_seconds(60)
        .output()?
        .require_success()
        .map(drop)
}

fn read_as_group(kafka: &Java, bootstrap: &str, count: usize) -> Result<Output, Failure> {
    kafka
        .run("org.apache.kafka.tools.consumer.ConsoleConsumer")
        .args(["--bootstrap-server", bootstrap, "--topic", TOPICS[0]])
        .args([
            "--group",
            GROUP,
            "--from-beginning",
            "--timeout-ms",
            "20000",
        ])
        .args(["--max-messages", &count.to_string()])
        .timeout_seconds(60)
        .output()
}

impl Takeover<'_> {
    fn run_import(&mut self, more: &[&str]) -> Result<Output, Failure> {
        let BrokerKind::Highwater(program) = self.ours else {
            return Err("only a Highwater broker takes a cluster over".to_owned());
        };
        let mut files = Vec::new();
        for id in self.cluster.brokers() {
            files.push(self.cluster.node(id)?.dir().join("server.properties"));
        }
        Run::new(program)
            .args(["cluster", "import-zookeeper"])
            .args(files)
            .args(more)
            .timeout_seconds(60)
            .output()
    }

    fn dump_znodes(&mut self) -> Result<String, Failure> {
        let connect = self.cluster.zookeeper()?.plaintext_connect_string();
        Ok(format!("{:?}", self.kafka.read_znode_tree(&connect)?))
    }
}

fn start_fails_before_import(takeover: &mut Takeover<'_>) -> Result<(), Failure> {
    let node = takeover.cluster.node(0)?;
    node.spawn()?;
    until(TIMEOUT, "the broker has stopped by itself", || {
        Ok((!node.is_alive()).then_some(()))
    })?;
    let log = node.log_text();
    match log.contains("import-zookeeper") {
        true => Ok(()),
        false => Err("its log does not name the command that takes a cluster over".to_owned()),
    }
}

fn dry_run_changes_nothing(takeover: &mut Takeover<'_>) -> Result<(), Failure> {
    let before = takeover.dump_znodes()?;
    let reported = takeover
        .run_import(&["--dry-run"])?
        .require_success()?
        .text();
    let missing = TOPICS.iter().find(|topic| !reported.contains(**topic));
    if let Some(topic) = missing {
        return Err(format!("the dry run does not list {topic}: {reported}"));
    }
    match takeover.dump_znodes()? == before {
        true => Ok(()),
        false => Err("the dry run changed the znodes".to_owned()),
    }
}

fn import_fails_while_sessions_are_alive(takeover: &mut Takeover<'_>) -> Result<(), Failure> {
    let output = takeover.run_import(&[])?;
    let reported = output.combined_text();
    let parts = ["/brokers/ids/0: broker 0 runs", "nothing was changed"];
    if output.is_success() || parts.iter().any(|part| !reported.contains(part)) {
        return Err(format!("unexpected output: {reported}"));
    }
    match takeover.dump_znodes()?.contains("/highwater") {
        false => Ok(()),
        true => Err("the tree has znodes of Highwater".to_owned()),
    }
}

fn import_succeeds_after_kill(takeover: &mut Takeover<'_>) -> Result<(), Failure> {
    let reported = until(TIMEOUT, "the sessions have ended", || {
        let reported = takeover.run_import(&["--dry-run"])?.require_success()?;
        Ok(Some(reported.text()))
    })?;
    let unclean = reported.matches("was not closed in order").count();
    if unclean != takeover.cluster.brokers().len() {
        return Err(format!("{unclean} directories are named: {reported}"));
    }
    import_succeeds(takeover)
}

fn import_succeeds(takeover: &mut Takeover<'_>) -> Result<(), Failure> {
    takeover.run_import(&[])?.require_success()?;
    takeover.cluster.launch()?;
    let admin = takeover.cluster.admin();
    for topic in TOPICS {
        until(TIMEOUT, "all replicas are in sync", || {
            let view = admin.topic(topic)?;
            let is_in_sync = |replicas: usize, isr: usize| replicas == 3 && isr == 3;
            let mut all = view.partitions.iter();
            Ok(all
                .all(|view| is_in_sync(view.replicas.len(), view.isr.len()))
                .then_some(()))
        })?;
    }
    let described = takeover
        .kafka
        .run("org.apache.kafka.tools.TopicCommand")
        .args(["--bootstrap-server", &takeover.cluster.bootstrap()])
        .args(["--describe", "--topic", TOPICS[0]])
        .timeout_seconds(60)
        .output()?
        .require_success()?
        .text();
    let settings = ["min.insync.replicas=2", "retention.ms=-1"];
    match settings
        .iter()
        .find(|setting| !described.contains(**setting))
    {
        None => Ok(()),
        Some(setting) => Err(format!("{setting} is gone: {described}")),
    }
}

fn data_is_preserved(takeover: &mut Takeover<'_>) -> Result<(), Failure> {
    let bootstrap = takeover.cluster.bootstrap();
    for topic in TOPICS {
        let expected = lines(topic, 0, RECORDS);
        let ours = takeover
            .kcat
            .run(&bootstrap)
            .args(["-C", "-t", topic, "-p", "0", "-o", "beginning", "-e", "-q"])
            .timeout_seconds(60)
            .output()?
            .require_success()?
            .text();
        let theirs = takeover
            .kafka
            .run("org.apache.kafka.tools.consumer.ConsoleConsumer")
            .args(["--bootstrap-server", &bootstrap, "--topic", topic])
            .args(["--from-beginning", "--timeout-ms", "20000"])
            .args(["--max-messages", &RECORDS.to_string()])
            .timeout_seconds(60)
            .output()?
            .require_success()?
            .text();
        for (client, read) in [("kcat", ours), ("Kafka's console consumer", theirs)] {
            if read != expected {
                let count = read.lines().count();
                return Err(format!(
                    "{client} reads {count} lines of {topic}, not what was written"
                ));
            }
        }
    }
    if takeover.cluster.admin().topic("gone").is_ok() {
        return Err("the deleted topic has reappeared".to_owned());
    }
    let groups = takeover
        .kafka
        .run("org.apache.kafka.tools.consumer.group.ConsumerGroupCommand")
        .args([
            "--bootstrap-server",
            &bootstrap,
            "--describe",
            "--group",
            GROUP,
        ])
        .timeout_seconds(60)
        .output()?
        .require_success()?
        .text();
    let committed = COMMITTED_RECORDS.to_string();
    let is_listed = groups.lines().any(|line| {
        let mut words = line.split_whitespace();
        words.next() == Some(GROUP)
            && words.next() == Some(TOPICS[0])
            && words.next() == Some("0")
            && words.next() == Some(&committed)
    });
    match is_listed {
        true => Ok(()),
        false => Err(format!(
            "{COMMITTED_RECORDS} is not the committed offset: {groups}"
        )),
    }
}

fn clients_resume(takeover: &mut Takeover<'_>) -> Result<(), Failure> {
    let bootstrap = takeover.cluster.bootstrap();
    let topic = TOPICS[0];
    let more = lines(topic, RECORDS, 10);
    let settings = ["enable.idempotence=true", "compression.codec=zstd"];
    produce_records(takeover.kcat, &bootstrap, topic, more, &settings)?;
    let rest = RECORDS + 10 - COMMITTED_RECORDS;
    let read = read_as_group(takeover.kafka, &bootstrap, rest)?
        .require_success()?
        .text();
    match read == lines(topic, COMMITTED_RECORDS, rest) {
        true => Ok(()),
        false => Err(format!(
            "the group reads {} lines that begin with {:?}, not the {rest} after its offset",
            read.lines().count(),
            read.lines().next()
        )),
    }
}
