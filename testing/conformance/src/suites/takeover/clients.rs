//! Takeover of a Kafka 3.9 cluster with ACLs, SCRAM users and quotas. They must still apply
//! afterwards, as must changes that Kafka's tools write directly to ZooKeeper. Kafka 3.9, restarted
//! on the same znodes, must honour Highwater's changes.

use std::path::PathBuf;

use super::TIMEOUT;
use crate::Failure;
use crate::harness::brokers::{Kind, free_address};
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::tools::Java;

const BROKER: i32 = 0;
const MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
// RENAME ACLS ACL_TOOL
const ACLS: &str = "kafka.admin.AclCommand";
// RENAME CONFIGS CONFIG_TOOL
const CONFIGS: &str = "kafka.admin.ConfigCommand";
/// The harness and the broker itself use the unauthenticated listener.
const SETTINGS: [&str; 5] = [
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:SASL_PLAINTEXT",
    "inter.broker.listener.name=PLAINTEXT",
    "sasl.enabled.mechanisms=SCRAM-SHA-256",
    "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
    "super.users=User:ANONYMOUS",
];

type Step = (&'static str, fn(&mut Fixture<'_>) -> Result<(), Failure>);

const STEPS: [Step; 4] = [
    (
        "after the import SCRAM users can authenticate, and ACLs and quotas match Kafka's",
        import_preserves_security,
    ),
    (
        "ACLs and users that Kafka's tools write to ZooKeeper apply without a restart",
        direct_zookeeper_changes_apply,
    ),
    (
        "Kafka's tools change ACLs, users and quotas through Highwater, which rejects names that \
         ZooKeeper cannot store",
        changes_through_highwater_apply,
    ),
    (
        "Kafka 3.9, restarted on the same znodes, honours Highwater's changes",
        kafka_honours_changes,
    ),
];

/// A single-broker cluster with a plaintext and a SASL listener.
struct Fixture<'a> {
    ours: &'a Kind,
    kafka: &'a Java,
    cluster: Cluster,
    /// Address of the SASL listener.
    sasl_address: String,
    /// The ACLs and quotas that Kafka reported before the takeover.
    kafka_description: [String; 2],
}

/// Fills a Kafka cluster, shuts it down gracefully and takes it over.
pub(super) fn run(ours: &Kind, kafka: &Java) -> Result<Vec<Outcome>, Failure> {
    let theirs = Kind::Kafka(kafka.clone());
    let mut cluster = Cluster::prepare(&theirs, &Layout::in_zookeeper(1, 1))?;
    let clients = free_address()?.to_string();
    let node = cluster.node(BROKER)?;
    let plain = node.bootstrap();
    node.set(&format!(
        "listeners=PLAINTEXT://{plain},CLIENTS://{clients}"
    ))?;
    node.set(&format!(
        "listener.name.clients.scram-sha-256.sasl.jaas.config={MODULE};"
    ))?;
    for line in SETTINGS {
        node.set(line)?;
    }
    cluster.launch()?;
    let mut fixture = Fixture {
        ours,
        kafka,
        cluster,
        sasl_address: clients,
        kafka_description: Default::default(),
    };
    fixture.fill()?;
    fixture.cluster.node(BROKER)?.stop()?;
    let mut outcomes = Vec::new();
    for (name, step) in STEPS {
        let result = step(&mut fixture);
        let goes_on = result.is_ok();
        outcomes.push(Outcome::of(name, result));
        if !goes_on {
            eprintln!("the cluster is kept at {}", fixture.cluster.keep());
            break;
        }
    }
    Ok(outcomes)
}

impl Fixture<'_> {
    /// Returns a command that runs a Kafka tool as a super user.
    fn tool(&self, class: &str) -> Run {
        let bootstrap = self.cluster.bootstrap();
        let run = self.kafka.run(class).timeout_seconds(90);
        run.args(["--bootstrap-server", &bootstrap])
    }

    fn fill(&mut self) -> Result<(), Failure> {
        let admin = self.cluster.admin();
        for topic in ["orders", "payments"] {
            admin.create(&NewTopic::spread(topic, 1, 1))?;
        }
        self.create_user("alice")?;
        self.create_user("bob")?;
        self.allow("alice", "orders", "literal")?;
        self.allow("bob", "pay", "prefixed")?;
        self.set_quota("alice", "producer_byte_rate=1048576")?;
        self.kafka_description = self.describe_acls_and_quotas()?;
        Ok(())
    }

    fn create_user(&self, user: &str) -> Result<(), Failure> {
        let credentials = format!("SCRAM-SHA-256=[iterations=4096,password={user}-secret]");
        let words = ["--alter", "--entity-type", "users", "--entity-name", user];
        let run = self.tool(CONFIGS).args(words);
        let run = run.args(["--add-config", &credentials]);
        run.output()?.success().map(drop)
    }

    fn set_quota(&self, user: &str, quota: &str) -> Result<(), Failure> {
        let words = ["--alter", "--entity-type", "users", "--entity-name", user];
        let run = self.tool(CONFIGS).args(words).args(["--add-config", quota]);
        run.output()?.success().map(drop)
    }

    fn allow(&self, user: &str, topic: &str, pattern: &str) -> Result<(), Failure> {
        let run = self.tool(ACLS).args(acl("--add", user, topic, pattern));
        run.output()?.success().map(drop)
    }

    /// Returns all ACLs and alice's quotas, as Kafka's tools print them.
    fn describe_acls_and_quotas(&self) -> Result<[String; 2], Failure> {
        let acls = self.tool(ACLS).args(["--list"]).output()?.success()?;
        let words = ["--describe", "--entity-type", "users"];
        let run = self.tool(CONFIGS).args(words);
        let quotas = run.args(["--entity-name", "alice"]).output()?.success()?;
        let sorted = |output: Output| {
            let text = output.text();
            let mut lines: Vec<_> = text.lines().map(str::trim).collect();
            lines.sort_unstable();
            lines.join("\n")
        };
        Ok([sorted(acls), sorted(quotas)])
    }

    /// Lists the topics that a user can see. Fails if authentication fails.
    fn topics_of(&mut self, user: &str, password: &str) -> Result<String, Failure> {
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\n\
             sasl.mechanism=SCRAM-SHA-256\n\
             sasl.jaas.config={MODULE} username=\"{user}\" password=\"{password}\";\n"
        );
        let path: PathBuf = self.cluster.dir().join("client.properties");
        std::fs::write(&path, text).map_err(|error| error.to_string())?;
        let run = self.kafka.run("org.apache.kafka.tools.TopicCommand");
        let run = run.args(["--bootstrap-server", &self.sasl_address, "--list"]);
        let run = run.args(["--command-config", &path.display().to_string()]);
        let output = run.timeout_seconds(90).output()?.success()?;
        let text = output.text();
        Ok(text.split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// Waits until `user` sees exactly `topics`.
    fn until_visible(&mut self, user: &str, topics: &str) -> Result<(), Failure> {
        let password = format!("{user}-secret");
        let mut last = String::new();
        let seen = until(TIMEOUT, "the topics of a user", || {
            last = self.topics_of(user, &password).unwrap_or_else(|why| why);
            Ok((last == topics).then_some(()))
        });
        seen.map_err(|why| format!("{why}: {user} sees {last}, and not {topics}"))
    }
}

/// Returns the `kafka-acls` arguments that add or remove an ACL.
// RENAME acl acl_arguments
fn acl(change: &str, user: &str, topic: &str, pattern: &str) -> Vec<String> {
    let principal = format!("User:{user}");
    let words = [
        change,
        "--force",
        "--allow-principal",
        &principal,
        "--operation",
        "Describe",
        "--topic",
        topic,
        "--resource-pattern-type",
        pattern,
    ];
    words.map(str::to_owned).to_vec()
}

fn import_preserves_security(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let Kind::Highwater(program) = fixture.ours else {
        return Err("only Highwater takes a cluster over".to_owned());
    };
    let file = fixture.cluster.node(BROKER)?.dir();
    let file = file.join("server.properties");
    let run = Run::new(program).args(["cluster", "import-zookeeper"]);
    let said = run.args([file]).output()?.success()?.text();
    for part in ["2 ACLs", "2 SCRAM users", "1 quota"] {
        if !said.contains(part) {
            return Err(format!("the import does not name {part}: {said}"));
        }
    }
    fixture.cluster.set_kind(fixture.ours);
    fixture.cluster.launch()?;
    fixture.until_visible("alice", "orders")?;
    fixture.until_visible("bob", "payments")?;
    let refused = fixture.topics_of("alice", "wrong");
    if !matches!(&refused, Err(why) if why.contains("uthentication failed")) {
        return Err(format!(
            "unexpected result for a wrong password: {refused:?}"
        ));
    }
    let said = fixture.describe_acls_and_quotas()?;
    match said == fixture.kafka_description {
        true => Ok(()),
        false => Err(format!(
            "Kafka reported {:?}, Highwater reports {said:?}",
            fixture.kafka_description
        )),
    }
}

fn direct_zookeeper_changes_apply(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let connect = fixture.cluster.zookeeper()?.connect();
    for (change, seen) in [("--add", "orders payments"), ("--remove", "orders")] {
        let run = fixture.kafka.run(ACLS).args(["--authorizer-properties"]);
        let run = run.args([format!("zookeeper.connect={connect}")]);
        let run = run.args(acl(change, "alice", "payments", "literal"));
        run.timeout_seconds(90).output()?.success()?;
        fixture.until_visible("alice", seen)?;
    }
    let run = fixture.kafka.run(CONFIGS).args(["--zookeeper", &connect]);
    let run = run.args(["--alter", "--entity-type", "users", "--entity-name", "bob"]);
    let credentials = "SCRAM-SHA-256=[iterations=4096,password=another]";
    let run = run.args(["--add-config", credentials]).timeout_seconds(90);
    run.output()?.success()?;
    let seen = until(TIMEOUT, "the new password is accepted", || {
        Ok(fixture.topics_of("bob", "another").ok())
    })?;
    match (seen.as_str(), fixture.topics_of("bob", "bob-secret")) {
        ("payments", Err(_)) => Ok(()),
        other => Err(format!("with another password bob sees {other:?}")),
    }
}

fn changes_through_highwater_apply(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.create_user("carol")?;
    fixture.allow("carol", "ord", "prefixed")?;
    fixture.until_visible("carol", "orders")?;
    let removal = acl("--remove", "alice", "orders", "literal");
    fixture.tool(ACLS).args(removal).output()?.success()?;
    fixture.until_visible("alice", "")?;
    fixture.allow("alice", "payments", "literal")?;
    fixture.set_quota("carol", "consumer_byte_rate=2097152")?;
    let words = ["--add", "--allow-principal", "User:carol", "--operation"];
    let run = fixture.tool(ACLS).args(words);
    let refused = run.args(["Read", "--group", "a/b"]).output()?;
    match refused.all().contains("ZooKeeper cannot store an ACL") {
        true => Ok(()),
        false => Err(format!("a name with a slash: {}", refused.all())),
    }
}

fn kafka_honours_changes(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let said = fixture.describe_acls_and_quotas()?;
    let folder = fixture.cluster.dir().join("kafka-again");
    let node = fixture.cluster.node(BROKER)?;
    node.stop()?;
    node.set(&format!("log.dirs={}", folder.display()))?;
    fixture
        .cluster
        .set_kind(&Kind::Kafka(fixture.kafka.clone()));
    fixture.cluster.launch()?;
    fixture.until_visible("alice", "payments")?;
    fixture.until_visible("carol", "orders")?;
    let again = fixture.describe_acls_and_quotas()?;
    match again == said {
        true => Ok(()),
        false => Err(format!(
            "Highwater reported {said:?}, Kafka reports {again:?}"
        )),
    }
}
// RENAME all goes_on passed
// RENAME all said reported
// RENAME all refused rejected
// RENAME all seen visible
// RENAME all why reason
// RENAME all folder dir
