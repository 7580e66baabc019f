//! Takeover of a Kafka 3.9 cluster with ACLs, SCRAM users and quotas. They must still apply
//! afterwards, as must changes that Kafka's tools write directly to ZooKeeper. Kafka 3.9, restarted
//! on the same znodes, must honour Highwater's changes.

use std::path::PathBuf;

use super::TIMEOUT;
use crate::Failure;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::tools::Java;

const BROKER: i32 = 0;
const LOGIN_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const ACL_TOOL: &str = "kafka.admin.AclCommand";
const CONFIG_TOOL: &str = "kafka.admin.ConfigCommand";
/// Broker settings. The test harness and inter-broker traffic use the unauthenticated listener.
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
    ours: &'a BrokerKind,
    kafka: &'a Java,
    cluster: Cluster,
    /// Address of the SASL listener.
    sasl_address: String,
    /// The ACLs and quotas that Kafka reported before the takeover.
    kafka_description: [String; 2],
}

/// Fills a Kafka cluster, shuts it down gracefully and takes it over.
pub(super) fn run(ours: &BrokerKind, kafka: &Java) -> Result<Vec<Outcome>, Failure> {
    let theirs = BrokerKind::Kafka(kafka.clone());
    let mut cluster = Cluster::prepare(&theirs, &Layout::in_zookeeper(1, 1))?;
    let clients = free_address()?.to_string();
    let node = cluster.node(BROKER)?;
    let plain = node.bootstrap();
    node.append_setting(&format!(
        "listeners=PLAINTEXT://{plain},CLIENTS://{clients}"
    ))?;
    node.append_setting(&format!(
        "listener.name.clients.scram-sha-256.sasl.jaas.config={LOGIN_MODULE};"
    ))?;
    for line in SETTINGS {
        node.append_setting(line)?;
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
        let passed = result.is_ok();
        outcomes.push(Outcome::of(name, result));
        if !passed {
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
            admin.create_topic(&NewTopic::auto_assigned(topic, 1, 1))?;
        }
        self.create_user("alice")?;
        self.create_user("bob")?;
        self.add_allow_acl("alice", "orders", "literal")?;
        self.add_allow_acl("bob", "pay", "prefixed")?;
        self.set_quota("alice", "producer_byte_rate=1048576")?;
        self.kafka_description = self.describe_acls_and_quotas()?;
        Ok(())
    }

    fn create_user(&self, user: &str) -> Result<(), Failure> {
        let credentials = format!("SCRAM-SHA-256=[iterations=4096,password={user}-secret]");
        let words = ["--alter", "--entity-type", "users", "--entity-name", user];
        let run = self.tool(CONFIG_TOOL).args(words);
        let run = run.args(["--add-config", &credentials]);
        run.output()?.require_success().map(drop)
    }

    fn set_quota(&self, user: &str, quota: &str) -> Result<(), Failure> {
        let words = ["--alter", "--entity-type", "users", "--entity-name", user];
        let run = self
            .tool(CONFIG_TOOL)
            .args(words)
            .args(["--add-config", quota]);
        run.output()?.require_success().map(drop)
    }

    fn add_allow_acl(&self, user: &str, topic: &str, pattern: &str) -> Result<(), Failure> {
        let run = self
            .tool(ACL_TOOL)
            .args(acl_arguments("--add", user, topic, pattern));
        run.output()?.require_success().map(drop)
    }

    /// Returns all ACLs and alice's quotas, as Kafka's tools print them.
    fn describe_acls_and_quotas(&self) -> Result<[String; 2], Failure> {
        let acls = self
            .tool(ACL_TOOL)
            .args(["--list"])
            .output()?
            .require_success()?;
        let words = ["--describe", "--entity-type", "users"];
        let run = self.tool(CONFIG_TOOL).args(words);
        let quotas = run
            .args(["--entity-name", "alice"])
            .output()?
            .require_success()?;
        let sorted = |output: Output| {
            let text = output.text();
            let mut lines: Vec<_> = text.lines().map(str::trim).collect();
            lines.sort_unstable();
            lines.join("\n")
        };
        Ok([sorted(acls), sorted(quotas)])
    }

    /// Lists the topics that a user can see. Fails if authentication fails.
    fn visible_topics(&mut self, user: &str, password: &str) -> Result<String, Failure> {
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\n\
             sasl.mechanism=SCRAM-SHA-256\n\
             sasl.jaas.config={LOGIN_MODULE} username=\"{user}\" password=\"{password}\";\n"
        );
        let path: PathBuf = self.cluster.dir().join("client.properties");
        std::fs::write(&path, text).map_err(|error| error.to_string())?;
        let run = self.kafka.run("org.apache.kafka.tools.TopicCommand");
        let run = run.args(["--bootstrap-server", &self.sasl_address, "--list"]);
        let run = run.args(["--command-config", &path.display().to_string()]);
        let output = run.timeout_seconds(90).output()?.require_success()?;
        let text = output.text();
        Ok(text.split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// Waits until `user` sees exactly `topics`.
    fn wait_for_topics(&mut self, user: &str, topics: &str) -> Result<(), Failure> {
        let password = format!("{user}-secret");
        let mut last = String::new();
        let visible = until(TIMEOUT, "the topics of a user", || {
            last = self
                .visible_topics(user, &password)
                .unwrap_or_else(|reason| reason);
            Ok((last == topics).then_some(()))
        });
        visible.map_err(|reason| format!("{reason}: {user} sees {last}, and not {topics}"))
    }
}

/// Returns the `kafka-acls` arguments that add or remove an ACL.
fn acl_arguments(change: &str, user: &str, topic: &str, pattern: &str) -> Vec<String> {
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
    let BrokerKind::Highwater(program) = fixture.ours else {
        return Err("only Highwater takes a cluster over".to_owned());
    };
    let file = fixture.cluster.node(BROKER)?.dir();
    let file = file.join("server.properties");
    let run = Run::new(program).args(["cluster", "import-zookeeper"]);
    let reported = run.args([file]).output()?.require_success()?.text();
    for part in ["2 ACLs", "2 SCRAM users", "1 quota"] {
        if !reported.contains(part) {
            return Err(format!("the import does not name {part}: {reported}"));
        }
    }
    fixture.cluster.set_kind(fixture.ours);
    fixture.cluster.launch()?;
    fixture.wait_for_topics("alice", "orders")?;
    fixture.wait_for_topics("bob", "payments")?;
    let rejected = fixture.visible_topics("alice", "wrong");
    if !matches!(&rejected, Err(reason) if reason.contains("uthentication failed")) {
        return Err(format!(
            "unexpected result for a wrong password: {rejected:?}"
        ));
    }
    let reported = fixture.describe_acls_and_quotas()?;
    match reported == fixture.kafka_description {
        true => Ok(()),
        false => Err(format!(
            "Kafka reported {:?}, Highwater reports {reported:?}",
            fixture.kafka_description
        )),
    }
}

fn direct_zookeeper_changes_apply(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let connect = fixture.cluster.zookeeper()?.plaintext_connect_string();
    for (change, visible) in [("--add", "orders payments"), ("--remove", "orders")] {
        let run = fixture
            .kafka
            .run(ACL_TOOL)
            .args(["--authorizer-properties"]);
        let run = run.args([format!("zookeeper.connect={connect}")]);
        let run = run.args(acl_arguments(change, "alice", "payments", "literal"));
        run.timeout_seconds(90).output()?.require_success()?;
        fixture.wait_for_topics("alice", visible)?;
    }
    let run = fixture
        .kafka
        .run(CONFIG_TOOL)
        .args(["--zookeeper", &connect]);
    let run = run.args(["--alter", "--entity-type", "users", "--entity-name", "bob"]);
    let credentials = "SCRAM-SHA-256=[iterations=4096,password=another]";
    let run = run.args(["--add-config", credentials]).timeout_seconds(90);
    run.output()?.require_success()?;
    let visible = until(TIMEOUT, "the new password is accepted", || {
        Ok(fixture.visible_topics("bob", "another").ok())
    })?;
    match (
        visible.as_str(),
        fixture.visible_topics("bob", "bob-secret"),
    ) {
        ("payments", Err(_)) => Ok(()),
        other => Err(format!("with another password bob sees {other:?}")),
    }
}

fn changes_through_highwater_apply(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.create_user("carol")?;
    fixture.add_allow_acl("carol", "ord", "prefixed")?;
    fixture.wait_for_topics("carol", "orders")?;
    let removal = acl_arguments("--remove", "alice", "orders", "literal");
    fixture
        .tool(ACL_TOOL)
        .args(removal)
        .output()?
        .require_success()?;
    fixture.wait_for_topics("alice", "")?;
    fixture.add_allow_acl("alice", "payments", "literal")?;
    fixture.set_quota("carol", "consumer_byte_rate=2097152")?;
    let words = ["--add", "--allow-principal", "User:carol", "--operation"];
    let run = fixture.tool(ACL_TOOL).args(words);
    let rejected = run.args(["Read", "--group", "a/b"]).output()?;
    match rejected
        .combined_text()
        .contains("ZooKeeper cannot store an ACL")
    {
        true => Ok(()),
        false => Err(format!("a name with a slash: {}", rejected.combined_text())),
    }
}

fn kafka_honours_changes(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let reported = fixture.describe_acls_and_quotas()?;
    let dir = fixture.cluster.dir().join("kafka-again");
    let node = fixture.cluster.node(BROKER)?;
    node.stop()?;
    node.append_setting(&format!("log.dirs={}", dir.display()))?;
    fixture
        .cluster
        .set_kind(&BrokerKind::Kafka(fixture.kafka.clone()));
    fixture.cluster.launch()?;
    fixture.wait_for_topics("alice", "payments")?;
    fixture.wait_for_topics("carol", "orders")?;
    let again = fixture.describe_acls_and_quotas()?;
    match again == reported {
        true => Ok(()),
        false => Err(format!(
            "Highwater reported {reported:?}, Kafka reports {again:?}"
        )),
    }
}
