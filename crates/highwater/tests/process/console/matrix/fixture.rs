//! A secured cluster with three users, confidential data, and markup in all stored text.
//!
//! The restricted user may read the topics and describe the groups whose names start with `public`,
//! and may describe but not read the topic `listed`. Everything that they must not see starts with
//! [`HIDDEN`]. Broker 3 is down, so there are findings, events and a stalled reassignment.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use authentication::{Credentials, Mechanism, Secret};
use client::{Cluster, Membership, Options};
use rustix::process::Signal;
use serde_json::json;

use super::cases::{CHANGES, ChangeCase};
use super::checks::{HIDDEN, MARKUP, load};
use crate::console::harness::{Browser, Form, TestCluster, client_tls, wait_until};

/// The labels that precede [`MARKUP`] in the stored data.
pub(super) const STORED_MARKUP: [&str; 13] = [
    "rack",
    "key",
    "value",
    "json",
    "header",
    "header-value",
    "group",
    "client",
    "principal",
    "resource",
    "user",
    "quota",
    "setting",
];

/// Commands that are run in order. `%` stands for [`MARKUP`].
const SETUP: &[&str] = &[
    "topic create public --replication-factor 2",
    "topic create listed --replication-factor 2",
    "topic create public-grow --replication-factor 1",
    "topic create public-delete --replication-factor 1",
    "topic create public-move --replication-factor 1",
    "topic create public-moving --replication-factor 1",
    "topic reassign public-moving --replicas 1,2,3",
    "acl add restricted read,describe-configs topic:public --prefixed",
    "acl add restricted describe group:public --prefixed",
    "acl add restricted describe,describe-configs topic:listed",
    "acl add removed read topic:public",
    "acl add hidden-principal read topic:public",
    "acl add User:principal% read group:resource%",
    "quota set user:hidden-quota producer_byte_rate=1000000",
    "quota set client-id:quota% producer_byte_rate=1000000",
    "group reset-offsets public --topic public --topic hidden-topic --to earliest",
    "group reset-offsets public-delete --topic public --to earliest",
    "group reset-offsets hidden-group --topic public --to earliest",
    "group reset-offsets group% --topic public --to earliest",
];

pub(super) struct Fixture {
    /// Dropping this stops the group member.
    _member: Sender<()>,
    pub(super) cluster: TestCluster,
    pub(super) anonymous: Browser,
    pub(super) restricted: Browser,
    pub(super) admin: Browser,
}

impl Fixture {
    pub(super) fn start() -> Self {
        let cluster = TestCluster::start_secure(
            3,
            &[
                "highwater.balancer.mode=off",
                "offsets.topic.replication.factor=2",
                &format!("broker.rack=rack{MARKUP}"),
                &format!("sasl.oauthbearer.expected.issuer=setting{MARKUP}"),
            ],
        );
        for user in ["restricted", "hidden-user", &format!("user{MARKUP}")] {
            cluster.add_user(user);
        }
        cluster.run(&["topic", "create", "hidden-topic", "--partitions", "3"]);
        cluster.signal_broker(3, Signal::KILL);
        wait_until("broker 3 leaves the ISR", || {
            let output = cluster
                .command(&["topic", "describe", "--under-replicated"])
                .output();
            String::from_utf8_lossy(&output.expect("a process").stdout).contains("hidden-topic")
        });
        for command in SETUP {
            let words: Vec<_> = command
                .split(' ')
                .map(|it| it.replace('%', MARKUP))
                .collect();
            cluster.run(&words.iter().map(String::as_str).collect::<Vec<_>>());
        }
        // The tests compare this topic's description before and after their requests.
        wait_until("both live brokers are in the ISR", || {
            let topics = cluster.json(&["topic", "describe", "public-moving"]);
            topics[0]["partitions"][0]["in_sync"][1].is_number()
        });
        for topic in ["listed", "hidden-topic"] {
            cluster.run_with_input(&["produce", topic], format!("{HIDDEN}record").as_bytes());
        }
        let fixture = Self {
            _member: join_group(&cluster),
            anonymous: cluster.browser(),
            restricted: cluster.sign_in("restricted"),
            admin: cluster.sign_in("admin"),
            cluster,
        };
        fixture.produce_markup();
        fixture
    }

    pub(super) fn produce_markup(&self) {
        let header = format!("header{MARKUP}=header-value{MARKUP}");
        let json = json!({ MARKUP: format!("json{MARKUP}") });
        let input = format!("key{MARKUP}|value{MARKUP}\n{json}\n");
        let command = ["produce", "public", "-k", "|", "-H", &header];
        self.cluster.run_with_input(&command, input.as_bytes());
    }

    /// Returns the state that `change` would alter. It is empty if the resource does not exist.
    pub(super) fn observe(&self, change: &ChangeCase) -> String {
        let words: Vec<&str> = change.observer.split(' ').collect();
        let output = self.cluster.command(&words).output().expect("a process");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    pub(super) fn observe_all(&self) -> Vec<String> {
        let lists = ["topic", "acl"].map(|command| self.cluster.run(&[command, "list"]));
        CHANGES
            .iter()
            .map(|it| self.observe(it))
            .chain(lists)
            .collect()
    }

    /// Returns the administrator's form for `change`, ready for the preview.
    pub(super) fn fill_form(&self, change: &ChangeCase) -> Form {
        let page = load(&self.admin, change.form).assert_status(200);
        let form = page.form(change.form).with(change.fields);
        // ACLs are selected by an identifier that only the page knows.
        let tags = page.tags();
        let checkbox = tags.iter().find(|it| it.attribute("name") == Some("acl"));
        match checkbox.and_then(|it| it.attribute("value")) {
            Some(acl) => form.with(&[("acl", acl)]),
            None => form,
        }
    }
}

/// Keeps a member with markup in its client ID in a group, until the result is dropped.
fn join_group(cluster: &TestCluster) -> Sender<()> {
    let ca = std::fs::read_to_string(cluster.path("ca.pem")).expect("a file");
    let options = Options {
        bootstrap: cluster.bootstrap().to_owned(),
        cluster_id: Default::default(),
        client_id: format!("client{MARKUP}"),
        timeout: Duration::from_secs(30),
        tls_config: Some(client_tls(&ca)),
        sasl_credentials: Some(Credentials {
            mechanism: Mechanism::Plain,
            user: "admin".to_owned(),
            password: Secret(cluster.password("admin")),
            is_token: false,
        }),
    };
    let mut client = Cluster::connect(options).expect("connected");
    let member = Membership::join(&mut client, "public-active", &["public".to_owned()]);
    let mut member = member.expect("joined");
    let (sender, stop) = channel();
    std::thread::spawn(move || {
        while stop.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
            let _ = member.heartbeat(&mut client);
        }
    });
    sender
}
