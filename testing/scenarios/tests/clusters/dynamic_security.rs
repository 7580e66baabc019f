//! Dynamic SASL settings with KRaft and ZooKeeper: which node validates them, and how ZooKeeper
//! stores passwords.

use std::time::Duration;

use environment::Write;
use environment_sim::{SimZookeeperSettings, SimulationSettings};
use protocol::ErrorCode;
use protocol::messages::alter_configs::{self, AlterConfigsRequest};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::create_topics::request::CreatableTopic;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use simulator::{Cluster, ClusterSettings};
use types::PartitionIndex;

use crate::test_client::{send_request, start_request};

const BROKER_RESOURCE_TYPE: i8 = 4;
const JAAS: &str = "listener.name.users.plain.sasl.jaas.config";
const SCRAM_JAAS: &str = "listener.name.users.scram-sha-256.sasl.jaas.config";
const MECHANISMS: &str = "listener.name.users.sasl.enabled.mechanisms";
const NODES: usize = 2;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum MetadataStore {
    Kraft,
    Zookeeper,
}

/// Returns a login module whose only user has the password `hunter2`.
fn plain_login_module(user: &str) -> String {
    format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_{user}=\"hunter2\";"
    )
}

/// Starts two brokers whose static configuration has the user `file`. With ZooKeeper, each has its
/// own encoder secret.
fn start_cluster(store: MetadataStore) -> Cluster {
    let settings = ClusterSettings {
        nodes: NODES,
        properties: format!(
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT\n\
             sasl.enabled.mechanisms=PLAIN\n\
             {JAAS}={}\n",
            plain_login_module("file")
        ),
        simulation: SimulationSettings::default(),
    };
    let mut cluster = match store {
        MetadataStore::Kraft => Cluster::with_controllers(&settings, 1),
        MetadataStore::Zookeeper => {
            Cluster::on_zookeeper(&settings, SimZookeeperSettings::default())
        }
    };
    for member in 0..NODES {
        let id = member + 1;
        let extra = match (store, member) {
            (MetadataStore::Kraft, 0) => ",CONTROLLER://n1:9093".to_owned(),
            (MetadataStore::Kraft, _) => String::new(),
            (MetadataStore::Zookeeper, _) => format!("\npassword.encoder.secret=secret{id}"),
        };
        let lines = format!("listeners=PLAINTEXT://n{id}:9092,USERS://n{id}:9095{extra}");
        cluster.configure(member, &lines);
        cluster.start(member).expect("the node starts");
    }
    cluster.simulation.run_for(Duration::from_secs(10));
    cluster
}

/// Restarts all nodes, with additional settings for broker 2.
fn restart_cluster(cluster: &mut Cluster, lines: &str) {
    for member in (0..NODES).rev() {
        cluster.stop(member, Duration::from_secs(30));
    }
    cluster.configure(1, lines);
    for member in 0..NODES {
        cluster.start(member).expect("the node starts");
    }
    cluster.simulation.run_for(Duration::from_secs(20));
}

/// Returns the PLAIN users of a broker, or `None` if its listener is closed.
fn plain_users(cluster: &Cluster, member: usize) -> Option<String> {
    let security = cluster.broker(member).expect("running").listener_security();
    let users = security.sasl("USERS")?.users;
    assert!(users.values().all(|password| password.matches("hunter2")));
    Some(users.into_keys().collect())
}

/// Returns a request that sets the keys that have a value and deletes the others.
fn alter_request(broker: &str, values: &[(&str, Option<&str>)]) -> IncrementalAlterConfigsRequest {
    let configs = values.iter().map(|(key, value)| AlterableConfig {
        name: (*key).into(),
        config_operation: i8::from(value.is_none()),
        value: value.map(Into::into),
    });
    IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: BROKER_RESOURCE_TYPE,
            resource_name: broker.into(),
            configs: configs.collect(),
        }],
        validate_only: false,
    }
}

fn to_result(code: i16, message: Option<protocol::Text>) -> Result<(), String> {
    if code == ErrorCode::None.code() {
        return Ok(());
    }
    assert_eq!(code, ErrorCode::InvalidRequest.code(), "{message:?}");
    Err(message.unwrap_or_default().to_string())
}

fn send(
    cluster: &mut Cluster,
    member: usize,
    request: &IncrementalAlterConfigsRequest,
) -> Result<(), String> {
    let response = send_request(cluster, member, 1, request)
        .responses
        .remove(0);
    to_result(response.error_code, response.error_message)
}

/// Makes `user` the only user of a broker.
fn set_user(cluster: &mut Cluster, member: usize, user: &str) -> Result<(), String> {
    let request = alter_request(
        &(member + 1).to_string(),
        &[(JAAS, Some(&plain_login_module(user)))],
    );
    send(cluster, member, &request)
}

/// Replaces all dynamic settings of broker 2 with AlterConfigs.
fn replace_configs(cluster: &mut Cluster, jaas: &str, validate_only: bool) -> Result<(), String> {
    let request = AlterConfigsRequest {
        resources: vec![alter_configs::request::AlterConfigsResource {
            resource_type: BROKER_RESOURCE_TYPE,
            resource_name: "2".into(),
            configs: vec![alter_configs::request::AlterableConfig {
                name: JAAS.into(),
                value: Some(jaas.into()),
            }],
        }],
        validate_only,
    };
    let response = send_request(cluster, 1, 2, &request).responses.remove(0);
    to_result(response.error_code, response.error_message)
}

#[track_caller]
fn assert_rejected(outcome: Result<(), String>, reason: &str) {
    let message = outcome.expect_err("rejected");
    assert!(message.contains(reason), "{message}");
}

fn read_config_znode(cluster: &Cluster, broker: usize) -> String {
    let zookeeper = cluster.simulation.zookeeper().expect("an ensemble");
    let znode = zookeeper.get(&format!("/config/brokers/{broker}"));
    String::from_utf8_lossy(&znode.expect("a znode").0).into_owned()
}

/// Writes a JAAS configuration for broker 2 to ZooKeeper, as a release without validation would
/// have.
fn store_unvalidated(cluster: &mut Cluster, jaas: &str) {
    let plaintext = serde_json::json!({"version": 1, "config": {JAAS: jaas}});
    let write = Write::Set {
        path: "/config/brokers/2".to_owned(),
        data: plaintext.to_string().into(),
        version: None,
    };
    let simulation = &mut cluster.simulation;
    let written =
        simulation.with_zookeeper(|zookeeper, now| zookeeper.write_as_operator(now, &[write]));
    assert!(written.is_ok());
}

/// Returns a login module for a node that authenticates as `username` and accepts `users`.
fn node_login_module(username: &str, users: &[&str]) -> String {
    let users = users.iter().map(|it| format!("user_{it}=\"hunter2\""));
    format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"{username}\" \
         password=\"hunter2\" {};",
        users.collect::<Vec<_>>().join(" ")
    )
}

/// Starts two brokers whose inter-broker listener is `USERS`, with the user `a`.
fn start_with_inter_broker_sasl(store: MetadataStore) -> Cluster {
    let mut cluster = start_cluster(store);
    let lines = format!(
        "inter.broker.listener.name=USERS\nsasl.mechanism.inter.broker.protocol=PLAIN\n{JAAS}={}",
        node_login_module("a", &["a"])
    );
    cluster.configure(0, &lines);
    restart_cluster(&mut cluster, &lines);
    cluster
}

#[test]
fn jaas_config_change_is_applied_only_if_valid() {
    for store in [MetadataStore::Kraft, MetadataStore::Zookeeper] {
        let cluster = &mut start_cluster(store);
        let invalid = plain_login_module("alice").replace(';', "");
        for validate_only in [true, false] {
            let request = IncrementalAlterConfigsRequest {
                validate_only,
                ..alter_request("2", &[(JAAS, Some(&invalid))])
            };
            assert_rejected(send(cluster, 1, &request), "semicolon");
            assert_rejected(
                replace_configs(cluster, &invalid, validate_only),
                "semicolon",
            );
        }
        assert_eq!(
            replace_configs(cluster, &plain_login_module("alice"), true),
            Ok(())
        );
        assert_eq!(plain_users(cluster, 1).as_deref(), Some("file"));
        assert_eq!(
            replace_configs(cluster, &plain_login_module("alice"), false),
            Ok(())
        );
        assert_eq!(plain_users(cluster, 1).as_deref(), Some("alice"));
        assert_eq!(set_user(cluster, 1, "bob"), Ok(()));
        assert_eq!(plain_users(cluster, 1).as_deref(), Some("bob"));
        restart_cluster(cluster, "");
        assert_eq!(plain_users(cluster, 1).as_deref(), Some("bob"));
        assert_eq!(plain_users(cluster, 0).as_deref(), Some("file"));
    }
}

#[test]
fn deletion_that_leaves_invalid_settings_is_rejected() {
    let cluster = &mut start_cluster(MetadataStore::Kraft);
    // The SCRAM login module is invalid, but it is unused while the listener enables only PLAIN.
    let plain = plain_login_module("alice");
    let request = alter_request(
        "2",
        &[(MECHANISMS, Some("PLAIN")), (SCRAM_JAAS, Some(&plain))],
    );
    assert_eq!(send(cluster, 1, &request), Ok(()));
    let request = alter_request("2", &[("sasl.enabled.mechanisms", Some("SCRAM-SHA-256"))]);
    assert_eq!(send(cluster, 1, &request), Ok(()));
    let deletion = alter_request("2", &[(MECHANISMS, None)]);
    assert_rejected(send(cluster, 1, &deletion), "ScramLoginModule");
}

#[test]
fn security_settings_can_be_set_only_through_the_affected_broker() {
    for (store, port) in [
        (MetadataStore::Kraft, 9092),
        (MetadataStore::Kraft, 9093),
        (MetadataStore::Zookeeper, 9092),
    ] {
        let cluster = &mut start_cluster(store);
        let alice = plain_login_module("alice");
        let both = alter_request("2", &[(JAAS, Some(&alice)), (MECHANISMS, Some("PLAIN"))]);
        assert_eq!(send(cluster, 1, &both), Ok(()));
        let mut send_to_node_1 = |request: &IncrementalAlterConfigsRequest| {
            let sent = start_request(cluster, (0, port), 1, request);
            let mut response = sent.wait::<IncrementalAlterConfigsRequest>(cluster);
            let response = response.responses.remove(0);
            to_result(response.error_code, response.error_message)
        };
        assert_rejected(send_to_node_1(&both), "Only broker 2");
        assert_rejected(
            send_to_node_1(&alter_request("2", &[(JAAS, None)])),
            "Only broker 2",
        );
        let default = alter_request("", &[(JAAS, Some(&alice))]);
        assert_rejected(send_to_node_1(&default), "default cluster level");
        assert_eq!(
            send_to_node_1(&alter_request("2", &[("max.connections", Some("99"))])),
            Ok(())
        );
        assert_eq!(
            send_to_node_1(&alter_request("2", &[(JAAS, None), (MECHANISMS, None)])),
            Ok(())
        );
        cluster.simulation.run_for(Duration::from_secs(2));
        assert_eq!(plain_users(cluster, 1).as_deref(), Some("file"));
    }
}

#[test]
fn unauthorized_change_is_denied_before_validation() {
    let cluster = &mut start_cluster(MetadataStore::Kraft);
    // Only broker 2 has an authorizer, so the controller would store whatever is forwarded.
    let authorizer =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    restart_cluster(cluster, authorizer);
    for jaas in [plain_login_module("alice"), "invalid".to_owned()] {
        let request = alter_request("2", &[(JAAS, Some(&jaas))]);
        let response = send_request(cluster, 1, 1, &request).responses.remove(0);
        let denied = ErrorCode::ClusterAuthorizationFailed.code();
        assert_eq!(
            (response.error_code, response.error_message),
            (denied, None)
        );
    }
    assert_eq!(plain_users(cluster, 1).as_deref(), Some("file"));
}

#[test]
fn zookeeper_passwords_are_encrypted_with_per_broker_secret() {
    let cluster = &mut start_cluster(MetadataStore::Zookeeper);
    let algorithms = "password.encoder.cipher.algorithm=AES/GCM/NoPadding\n\
                      password.encoder.key.length=256\n\
                      password.encoder.keyfactory.algorithm=PBKDF2WithHmacSHA256\n\
                      password.encoder.iterations=1024";
    restart_cluster(cluster, algorithms);
    for (member, fields) in [
        "PBKDF2WithHmacSHA512,cipherAlgorithm:AES/CBC/PKCS5Padding,keyLength:128,iterations:4096,",
        "PBKDF2WithHmacSHA256,cipherAlgorithm:AES/GCM/NoPadding,keyLength:256,iterations:1024,",
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(set_user(cluster, member, "alice"), Ok(()));
        let stored = read_config_znode(cluster, member + 1);
        assert!(
            stored.contains(fields) && !stored.contains("hunter2"),
            "{stored}"
        );
        assert_eq!(plain_users(cluster, member).as_deref(), Some("alice"));
    }

    // With a wrong secret, the listener does not fall back to the static configuration. Setting the
    // value again repairs it.
    restart_cluster(cluster, "password.encoder.secret=secret1");
    assert_eq!(plain_users(cluster, 1), None);
    assert_eq!(set_user(cluster, 1, "bob"), Ok(()));
    assert_eq!(plain_users(cluster, 1).as_deref(), Some("bob"));
}

#[test]
fn old_encoder_secret_is_needed_for_one_restart_only() {
    let cluster = &mut start_cluster(MetadataStore::Zookeeper);
    assert_eq!(set_user(cluster, 1, "alice"), Ok(()));
    restart_cluster(
        cluster,
        "password.encoder.secret=new\npassword.encoder.old.secret=secret2",
    );
    assert_eq!(plain_users(cluster, 1).as_deref(), Some("alice"));
    restart_cluster(cluster, "password.encoder.old.secret=");
    assert_eq!(plain_users(cluster, 1).as_deref(), Some("alice"));
}

#[test]
fn setting_a_password_is_rejected_without_encoder_secret() {
    let cluster = &mut start_cluster(MetadataStore::Zookeeper);
    assert_eq!(set_user(cluster, 1, "alice"), Ok(()));
    store_unvalidated(cluster, &plain_login_module("bob"));
    restart_cluster(cluster, "password.encoder.secret=");
    assert_eq!(plain_users(cluster, 1).as_deref(), Some("bob"));
    assert_rejected(
        set_user(cluster, 1, "carol"),
        "password.encoder.secret is not configured",
    );
    assert_eq!(
        send(
            cluster,
            1,
            &alter_request("2", &[(MECHANISMS, Some("PLAIN"))])
        ),
        Ok(())
    );
}

#[test]
fn inter_broker_listener_ignores_invalid_stored_settings() {
    for invalid in ["invalid".to_owned(), node_login_module("a", &["b"])] {
        let cluster = &mut start_with_inter_broker_sasl(MetadataStore::Zookeeper);
        let valid = node_login_module("a", &["a", "b"]);
        assert_eq!(
            send(cluster, 1, &alter_request("2", &[(JAAS, Some(&valid))])),
            Ok(())
        );
        store_unvalidated(cluster, &invalid);
        // A simulated broker has no locally cached copy of its settings, like a broker that has
        // just been upgraded.
        restart_cluster(cluster, "");
        assert_eq!(plain_users(cluster, 1).as_deref(), Some("a"));
        assert_eq!(
            send(cluster, 1, &alter_request("2", &[(JAAS, None)])),
            Ok(())
        );
    }
}

#[test]
fn change_that_breaks_inter_broker_authentication_is_rejected() {
    let cluster = &mut start_with_inter_broker_sasl(MetadataStore::Kraft);
    let mut set = |jaas: String| send(cluster, 1, &alter_request("2", &[(JAAS, Some(&jaas))]));
    for jaas in [
        node_login_module("a", &["b"]),
        node_login_module("b", &["a"]),
        node_login_module("b", &["b"]),
        node_login_module("a", &["a"]).replace("user_a=\"hunter2", "user_a=\"other"),
    ] {
        assert_rejected(set(jaas), "nodes authenticate");
    }
    assert_eq!(set(node_login_module("a", &["a", "b"])), Ok(()));
    assert_eq!(set(node_login_module("b", &["a", "b"])), Ok(()));
    assert_eq!(set(node_login_module("b", &["b"])), Ok(()));
}

#[test]
fn setting_for_unknown_listener_is_rejected() {
    let cluster = &mut start_cluster(MetadataStore::Kraft);
    for name in ["USERS", "user"] {
        let key = JAAS.replace("users", name);
        let request = alter_request("2", &[(&key, Some(&plain_login_module("alice")))]);
        assert_rejected(send(cluster, 1, &request), "does not name a listener");
        assert_eq!(
            send(cluster, 1, &alter_request("2", &[(&key, None)])),
            Ok(())
        );
    }
}

#[test]
fn concurrent_changes_are_validated_together() {
    let cluster = &mut start_cluster(MetadataStore::Kraft);
    let scram = "org.apache.kafka.common.security.scram.ScramLoginModule required;";
    let request = alter_request("2", &[(SCRAM_JAAS, Some(scram))]);
    assert_eq!(send(cluster, 1, &request), Ok(()));
    // Each change is valid alone: the SCRAM module is only parsed while its mechanism is enabled.
    let requests = [
        alter_request("2", &[(MECHANISMS, Some("PLAIN,SCRAM-SHA-256"))]),
        alter_request("2", &[(SCRAM_JAAS, Some(&plain_login_module("alice")))]),
    ];
    let sent = requests.map(|request| start_request(cluster, (1, 9092), 1, &request));
    let accepted = sent.map(|sent| {
        let mut response = sent.wait::<IncrementalAlterConfigsRequest>(cluster);
        let response = response.responses.remove(0);
        to_result(response.error_code, response.error_message).is_ok()
    });
    assert_ne!(accepted[0], accepted[1]);
    restart_cluster(cluster, "");
    assert_eq!(plain_users(cluster, 1).as_deref(), Some("file"));
}

#[test]
fn broker_with_closed_listener_does_not_become_leader() {
    let cluster = &mut start_cluster(MetadataStore::Zookeeper);
    assert_eq!(set_user(cluster, 1, "alice"), Ok(()));
    restart_cluster(cluster, "password.encoder.secret=wrong");
    assert_eq!(plain_users(cluster, 1), None);
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: "orders".into(),
            num_partitions: 2,
            replication_factor: 2,
            ..CreatableTopic::default()
        }],
        timeout_ms: 5000,
        ..CreateTopicsRequest::default()
    };
    assert_eq!(
        send_request(cluster, 0, 5, &request).topics[0].error_code,
        0
    );
    let leaders_after = |cluster: &mut Cluster, seconds| {
        cluster.simulation.run_for(Duration::from_secs(seconds));
        let image = cluster.broker(0).expect("running").image();
        let topic = image.topic("orders").expect("a topic").id;
        let partition = |index| image.partition(topic, PartitionIndex(index));
        let mut leaders = [0, 1].map(|index| partition(index).expect("a partition").leader.0);
        leaders.sort_unstable();
        leaders
    };
    assert_eq!(leaders_after(cluster, 10), [1, 1]);
    assert_eq!(set_user(cluster, 1, "bob"), Ok(()));
    assert_eq!(leaders_after(cluster, 330), [1, 2]);
}
