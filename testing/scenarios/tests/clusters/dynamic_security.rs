//! Dynamic SASL settings with KRaft and ZooKeeper: which node validates them, and how ZooKeeper
//! stores passwords.

use std::time::Duration;

use environment::Write;
use protocol::ErrorCode;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use scenarios::{
    BROKER_RESOURCE, Destination, Fixture, STORES, Store, alter_configs_request,
    create_topic_request, replace_configs_request,
};
use types::PartitionIndex;

const JAAS: &str = "listener.name.users.plain.sasl.jaas.config";
const SCRAM_JAAS: &str = "listener.name.users.scram-sha-256.sasl.jaas.config";
const MECHANISMS: &str = "listener.name.users.sasl.enabled.mechanisms";
const NODES: usize = 2;

/// Returns a login module whose only user has the password `hunter2`.
fn plain_login_module(user: &str) -> String {
    format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_{user}=\"hunter2\";"
    )
}

/// Starts two brokers whose static configuration has the user `file`. With ZooKeeper, each has its
/// own encoder secret.
fn start_cluster(store: Store) -> Fixture {
    let properties = format!(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=PLAIN\n\
         {JAAS}={}\n",
        plain_login_module("file")
    );
    let mut fixture = Fixture::new(store.layout(NODES, 1), &properties);
    for member in 0..NODES {
        let id = member + 1;
        let extra = match (store, member) {
            (Store::Kraft, 0) => ",CONTROLLER://n1:9093".to_owned(),
            (Store::Kraft, _) => String::new(),
            (Store::Zookeeper, _) => format!("\npassword.encoder.secret=secret{id}"),
        };
        let lines = format!("listeners=PLAINTEXT://n{id}:9092,USERS://n{id}:9095{extra}");
        fixture.cluster.configure(member, &lines);
        fixture.start_node(member);
    }
    fixture.run_for_secs(10);
    fixture
}

/// Restarts all nodes, with additional settings for broker 2.
fn restart_cluster(fixture: &mut Fixture, lines: &str) {
    for member in (0..NODES).rev() {
        fixture.cluster.stop(member, Duration::from_secs(30));
    }
    fixture.cluster.configure(1, lines);
    fixture.start_nodes();
    fixture.run_for_secs(20);
}

/// Returns the PLAIN users of a broker, or `None` if its listener is closed.
fn plain_users(fixture: &Fixture, member: usize) -> Option<String> {
    let security = fixture.broker(member).listener_security();
    let users = security.sasl("USERS")?.users;
    assert!(users.values().all(|password| password.matches("hunter2")));
    Some(users.into_keys().collect())
}

/// Returns a request that sets the keys that have a value and deletes the others.
fn alter_request(broker: &str, values: &[(&str, Option<&str>)]) -> IncrementalAlterConfigsRequest {
    alter_configs_request((BROKER_RESOURCE, broker), values)
}

fn to_result(code: i16, message: Option<protocol::Text>) -> Result<(), String> {
    if code == ErrorCode::None.code() {
        return Ok(());
    }
    assert_eq!(code, ErrorCode::InvalidRequest.code(), "{message:?}");
    Err(message.unwrap_or_default().to_string())
}

fn send(
    fixture: &mut Fixture,
    to: impl Destination,
    request: &IncrementalAlterConfigsRequest,
) -> Result<(), String> {
    let response = fixture.send_to(to, 1, request).responses.remove(0);
    to_result(response.error_code, response.error_message)
}

/// Makes `user` the only user of a broker.
fn set_user(fixture: &mut Fixture, member: usize, user: &str) -> Result<(), String> {
    let request = alter_request(
        &(member + 1).to_string(),
        &[(JAAS, Some(&plain_login_module(user)))],
    );
    send(fixture, member, &request)
}

/// Replaces all dynamic settings of broker 2 with AlterConfigs.
fn replace_configs(fixture: &mut Fixture, jaas: &str, validate_only: bool) -> Result<(), String> {
    let mut request = replace_configs_request((BROKER_RESOURCE, "2"), &[(JAAS, jaas)]);
    request.validate_only = validate_only;
    let response = fixture.send_to(1, 2, &request).responses.remove(0);
    to_result(response.error_code, response.error_message)
}

#[track_caller]
fn assert_rejected(outcome: Result<(), String>, reason: &str) {
    let message = outcome.expect_err("rejected");
    assert!(message.contains(reason), "{message}");
}

fn read_config_znode(fixture: &Fixture, broker: usize) -> String {
    let zookeeper = fixture.cluster.simulation.zookeeper().expect("an ensemble");
    let znode = zookeeper.get(&format!("/config/brokers/{broker}"));
    String::from_utf8_lossy(&znode.expect("a znode").0).into_owned()
}

/// Writes a JAAS configuration for broker 2 to ZooKeeper, as a release without validation would
/// have.
fn store_unvalidated(fixture: &mut Fixture, jaas: &str) {
    let plaintext = serde_json::json!({"version": 1, "config": {JAAS: jaas}});
    fixture.write_znode(Write::Set {
        path: "/config/brokers/2".to_owned(),
        data: plaintext.to_string().into(),
        version: None,
    });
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
fn start_with_inter_broker_sasl(store: Store) -> Fixture {
    let mut fixture = start_cluster(store);
    let lines = format!(
        "inter.broker.listener.name=USERS\nsasl.mechanism.inter.broker.protocol=PLAIN\n{JAAS}={}",
        node_login_module("a", &["a"])
    );
    fixture.cluster.configure(0, &lines);
    restart_cluster(&mut fixture, &lines);
    fixture
}

#[test]
fn jaas_config_change_is_applied_only_if_valid() {
    for store in STORES {
        let fixture = &mut start_cluster(store);
        let invalid = plain_login_module("alice").replace(';', "");
        for validate_only in [true, false] {
            let request = IncrementalAlterConfigsRequest {
                validate_only,
                ..alter_request("2", &[(JAAS, Some(&invalid))])
            };
            assert_rejected(send(fixture, 1, &request), "semicolon");
            assert_rejected(
                replace_configs(fixture, &invalid, validate_only),
                "semicolon",
            );
        }
        assert_eq!(
            replace_configs(fixture, &plain_login_module("alice"), true),
            Ok(())
        );
        assert_eq!(plain_users(fixture, 1).as_deref(), Some("file"));
        assert_eq!(
            replace_configs(fixture, &plain_login_module("alice"), false),
            Ok(())
        );
        assert_eq!(plain_users(fixture, 1).as_deref(), Some("alice"));
        assert_eq!(set_user(fixture, 1, "bob"), Ok(()));
        assert_eq!(plain_users(fixture, 1).as_deref(), Some("bob"));
        restart_cluster(fixture, "");
        assert_eq!(plain_users(fixture, 1).as_deref(), Some("bob"));
        assert_eq!(plain_users(fixture, 0).as_deref(), Some("file"));
    }
}

#[test]
fn deletion_that_leaves_invalid_settings_is_rejected() {
    let fixture = &mut start_cluster(Store::Kraft);
    // The SCRAM login module is invalid, but it is unused while the listener enables only PLAIN.
    let plain = plain_login_module("alice");
    let request = alter_request(
        "2",
        &[(MECHANISMS, Some("PLAIN")), (SCRAM_JAAS, Some(&plain))],
    );
    assert_eq!(send(fixture, 1, &request), Ok(()));
    let request = alter_request("2", &[("sasl.enabled.mechanisms", Some("SCRAM-SHA-256"))]);
    assert_eq!(send(fixture, 1, &request), Ok(()));
    let deletion = alter_request("2", &[(MECHANISMS, None)]);
    assert_rejected(send(fixture, 1, &deletion), "ScramLoginModule");
}

#[test]
fn security_settings_can_be_set_only_through_the_affected_broker() {
    for (store, port) in [
        (Store::Kraft, 9092),
        (Store::Kraft, 9093),
        (Store::Zookeeper, 9092),
    ] {
        let fixture = &mut start_cluster(store);
        let alice = plain_login_module("alice");
        let both = alter_request("2", &[(JAAS, Some(&alice)), (MECHANISMS, Some("PLAIN"))]);
        assert_eq!(send(fixture, 1, &both), Ok(()));
        let mut send_to_node_1 = |request: &_| send(fixture, (0, port), request);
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
        fixture.run_for_secs(2);
        assert_eq!(plain_users(fixture, 1).as_deref(), Some("file"));
    }
}

#[test]
fn unauthorized_change_is_denied_before_validation() {
    let fixture = &mut start_cluster(Store::Kraft);
    // Only broker 2 has an authorizer, so the controller would store whatever is forwarded.
    let authorizer =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    restart_cluster(fixture, authorizer);
    for jaas in [plain_login_module("alice"), "invalid".to_owned()] {
        let request = alter_request("2", &[(JAAS, Some(&jaas))]);
        let response = fixture.send_to(1, 1, &request).responses.remove(0);
        let denied = ErrorCode::ClusterAuthorizationFailed.code();
        assert_eq!(
            (response.error_code, response.error_message),
            (denied, None)
        );
    }
    assert_eq!(plain_users(fixture, 1).as_deref(), Some("file"));
}

#[test]
fn zookeeper_passwords_are_encrypted_with_per_broker_secret() {
    let fixture = &mut start_cluster(Store::Zookeeper);
    let algorithms = "password.encoder.cipher.algorithm=AES/GCM/NoPadding\n\
                      password.encoder.key.length=256\n\
                      password.encoder.keyfactory.algorithm=PBKDF2WithHmacSHA256\n\
                      password.encoder.iterations=1024";
    restart_cluster(fixture, algorithms);
    for (member, fields) in [
        "PBKDF2WithHmacSHA512,cipherAlgorithm:AES/CBC/PKCS5Padding,keyLength:128,iterations:4096,",
        "PBKDF2WithHmacSHA256,cipherAlgorithm:AES/GCM/NoPadding,keyLength:256,iterations:1024,",
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(set_user(fixture, member, "alice"), Ok(()));
        let stored = read_config_znode(fixture, member + 1);
        assert!(
            stored.contains(fields) && !stored.contains("hunter2"),
            "{stored}"
        );
        assert_eq!(plain_users(fixture, member).as_deref(), Some("alice"));
    }

    // With a wrong secret, the listener does not fall back to the static configuration. Setting the
    // value again repairs it.
    restart_cluster(fixture, "password.encoder.secret=secret1");
    assert_eq!(plain_users(fixture, 1), None);
    assert_eq!(set_user(fixture, 1, "bob"), Ok(()));
    assert_eq!(plain_users(fixture, 1).as_deref(), Some("bob"));
}

#[test]
fn old_encoder_secret_is_needed_for_one_restart_only() {
    let fixture = &mut start_cluster(Store::Zookeeper);
    assert_eq!(set_user(fixture, 1, "alice"), Ok(()));
    restart_cluster(
        fixture,
        "password.encoder.secret=new\npassword.encoder.old.secret=secret2",
    );
    assert_eq!(plain_users(fixture, 1).as_deref(), Some("alice"));
    restart_cluster(fixture, "password.encoder.old.secret=");
    assert_eq!(plain_users(fixture, 1).as_deref(), Some("alice"));
}

#[test]
fn setting_a_password_is_rejected_without_encoder_secret() {
    let fixture = &mut start_cluster(Store::Zookeeper);
    assert_eq!(set_user(fixture, 1, "alice"), Ok(()));
    store_unvalidated(fixture, &plain_login_module("bob"));
    restart_cluster(fixture, "password.encoder.secret=");
    assert_eq!(plain_users(fixture, 1).as_deref(), Some("bob"));
    assert_rejected(
        set_user(fixture, 1, "carol"),
        "password.encoder.secret is not configured",
    );
    assert_eq!(
        send(
            fixture,
            1,
            &alter_request("2", &[(MECHANISMS, Some("PLAIN"))])
        ),
        Ok(())
    );
}

#[test]
fn inter_broker_listener_ignores_invalid_stored_settings() {
    for invalid in ["invalid".to_owned(), node_login_module("a", &["b"])] {
        let fixture = &mut start_with_inter_broker_sasl(Store::Zookeeper);
        let valid = node_login_module("a", &["a", "b"]);
        assert_eq!(
            send(fixture, 1, &alter_request("2", &[(JAAS, Some(&valid))])),
            Ok(())
        );
        store_unvalidated(fixture, &invalid);
        // A simulated broker has no locally cached copy of its settings, like a broker that has
        // just been upgraded.
        restart_cluster(fixture, "");
        assert_eq!(plain_users(fixture, 1).as_deref(), Some("a"));
        assert_eq!(
            send(fixture, 1, &alter_request("2", &[(JAAS, None)])),
            Ok(())
        );
    }
}

#[test]
fn change_that_breaks_inter_broker_authentication_is_rejected() {
    let fixture = &mut start_with_inter_broker_sasl(Store::Kraft);
    let mut set = |jaas: String| send(fixture, 1, &alter_request("2", &[(JAAS, Some(&jaas))]));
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
    let fixture = &mut start_cluster(Store::Kraft);
    for name in ["USERS", "user"] {
        let key = JAAS.replace("users", name);
        let request = alter_request("2", &[(&key, Some(&plain_login_module("alice")))]);
        assert_rejected(send(fixture, 1, &request), "does not name a listener");
        assert_eq!(
            send(fixture, 1, &alter_request("2", &[(&key, None)])),
            Ok(())
        );
    }
}

#[test]
fn concurrent_changes_are_validated_together() {
    let fixture = &mut start_cluster(Store::Kraft);
    let scram = "org.apache.kafka.common.security.scram.ScramLoginModule required;";
    let request = alter_request("2", &[(SCRAM_JAAS, Some(scram))]);
    assert_eq!(send(fixture, 1, &request), Ok(()));
    // Each change is valid alone: the SCRAM module is only parsed while its mechanism is enabled.
    let requests = [
        alter_request("2", &[(MECHANISMS, Some("PLAIN,SCRAM-SHA-256"))]),
        alter_request("2", &[(SCRAM_JAAS, Some(&plain_login_module("alice")))]),
    ];
    let sent = requests.map(|request| fixture.begin_send(1, 1, &request));
    let accepted = sent.map(|sent| {
        let mut response = fixture.receive(sent);
        let response = response.responses.remove(0);
        to_result(response.error_code, response.error_message).is_ok()
    });
    assert_ne!(accepted[0], accepted[1]);
    restart_cluster(fixture, "");
    assert_eq!(plain_users(fixture, 1).as_deref(), Some("file"));
}

#[test]
fn broker_with_closed_listener_does_not_become_leader() {
    let fixture = &mut start_cluster(Store::Zookeeper);
    assert_eq!(set_user(fixture, 1, "alice"), Ok(()));
    restart_cluster(fixture, "password.encoder.secret=wrong");
    assert_eq!(plain_users(fixture, 1), None);
    let request = create_topic_request("orders", 2, 2);
    assert_eq!(fixture.send(5, &request).topics[0].error_code, 0);
    let leaders_after = |fixture: &mut Fixture, seconds| {
        fixture.run_for_secs(seconds);
        let image = fixture.broker(0).image();
        let topic = image.topic("orders").expect("a topic").id;
        let partition = |index| image.partition(topic, PartitionIndex(index));
        let mut leaders = [0, 1].map(|index| partition(index).expect("a partition").leader.0);
        leaders.sort_unstable();
        leaders
    };
    assert_eq!(leaders_after(fixture, 10), [1, 1]);
    assert_eq!(set_user(fixture, 1, "bob"), Ok(()));
    assert_eq!(leaders_after(fixture, 330), [1, 2]);
}
