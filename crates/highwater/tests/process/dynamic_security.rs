//! Dynamic TLS and SASL settings with real files: validation, config providers, and restarts.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use crate::nodes::{self, Ca, Node, assert_rejected, ca, free_port, signed, trusting};

const JAAS_CONFIG_KEY: &str = "listener.name.clients.plain.sasl.jaas.config";
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const READY_MESSAGE: &str = "is ready for clients";
const CLOSED_MESSAGE: &str = "has started, but rejects all connections on CLIENTS://";
const SAVED_SETTINGS_FILE: &str = "data/.highwater-security";

fn node_key(ca: &Ca) -> String {
    signed(ca, &["127.0.0.1"], 2100)
}

/// Writes a file into the node's directory, and returns its path.
fn write_file(node: &Node, name: &str, content: &str) -> String {
    let path = node.path(name);
    fs::write(&path, content).expect("written");
    path.display().to_string()
}

/// Changes settings of broker 1.
fn set_broker_config(node: &Node, client: &str, settings: &[&str]) -> Result<(), String> {
    node.run(
        client,
        &[&["config", "set", "broker", "1"], settings].concat(),
    )
}

/// The settings of a client that trusts `server` and has a certificate from `issuer`.
fn client_settings(node: &Node, name: &str, server: &Ca, issuer: &Ca) -> String {
    let key = write_file(node, name, &signed(issuer, &["client"], 2100));
    let trust = trusting(node, "server.pem", &server.pem());
    format!("{trust}ssl.keystore.location={key}\n")
}

fn fixed_port() -> String {
    format!("listeners=CLIENTS://127.0.0.1:{}\n", free_port())
}

/// Returns settings for a client listener with `protocol`, and a separate inter-broker listener on
/// `internal_port`.
fn two_listeners(protocol: &str, internal_port: u16) -> String {
    format!(
        "listeners=CLIENTS://127.0.0.1:{},INSIDE://127.0.0.1:{internal_port}\n\
         inter.broker.listener.name=INSIDE\n\
         listener.security.protocol.map=CLIENTS:{protocol},INSIDE:PLAINTEXT\n",
        free_port()
    )
}

/// Runs a command without client settings, and returns its exit code and output.
fn highwater(arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = nodes::highwater();
    let output = command.args(arguments).output().expect("it runs");
    let text = [output.stdout, output.stderr].concat();
    (
        output.status.code(),
        String::from_utf8_lossy(&text).into_owned(),
    )
}

#[test]
fn unusable_store_is_rejected_with_reason() {
    let ca = ca("Known");
    let node = Node::start(&node_key(&ca), "");
    let client = trusting(&node, "ca.pem", &ca.pem());
    let text = write_file(&node, "text", "not a key store");
    let dir = node.path("data").display().to_string();
    for (setting, reason) in [
        (
            format!("ssl.keystore.location={text}.missing"),
            "cannot be read",
        ),
        (format!("ssl.keystore.location={text}"), "cannot be used"),
        (format!("ssl.keystore.location={dir}"), "not a regular file"),
        ("ssl.keystore.key=half".to_owned(), "must not both be set"),
        (
            "ssl.principal.mapping.rules=DEFAULT".to_owned(),
            "restart the broker",
        ),
    ] {
        let setting = format!("listener.name.clients.{setting}");
        assert_rejected(set_broker_config(&node, &client, &[&setting]), reason);
    }
    assert!(!node.path(SAVED_SETTINGS_FILE).exists());
    assert_eq!(node.list(&client), Ok(()));
}

#[test]
fn setting_same_store_path_again_reloads_it_synchronously() {
    let (first, second) = (ca("First"), ca("Second"));
    let node = Node::start(&node_key(&first), "");
    let old = trusting(&node, "first.pem", &first.pem());
    let setting = format!("ssl.keystore.location={}", node.path("node.pem").display());
    assert_eq!(set_broker_config(&node, &old, &[&setting]), Ok(()));

    let both = trusting(&node, "both.pem", &(first.pem() + &second.pem()));
    write_file(&node, "node.pem", &node_key(&second));
    assert_eq!(set_broker_config(&node, &both, &[&setting]), Ok(()));
    assert!(node.list(&old).is_err());
    assert_eq!(node.list(&both), Ok(()));
}

#[test]
fn restarted_broker_accepts_no_clients_until_dynamic_settings_apply() {
    let (server, trusted, untrusted) = (ca("Server"), ca("Trusted"), ca("Stranger"));
    let port = free_port();
    let quorum = format!(
        "controller.quorum.voters=2@127.0.0.1:{port}\n\
         controller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CLIENTS:SSL,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
    );
    let controller = format!(
        "{quorum}node.id=2\nprocess.roles=controller\nlisteners=CONTROLLER://127.0.0.1:{port}"
    );
    let mut controller = Node::spawn("", &controller);
    let broker = format!(
        "{quorum}process.roles=broker\n\
         inter.broker.listener.name=INSIDE\n\
         listeners=CLIENTS://127.0.0.1:{},INSIDE://127.0.0.1:0\n",
        free_port()
    );
    let mut broker = Node::start(&node_key(&server), &broker);
    let accepted = client_settings(&broker, "accepted.pem", &server, &trusted);
    let rejected = client_settings(&broker, "rejected.pem", &server, &untrusted);
    let store = format!(
        "ssl.truststore.location={}",
        write_file(&broker, "trust.pem", &trusted.pem())
    );
    assert_eq!(
        set_broker_config(&broker, &rejected, &[&store, "ssl.client.auth=required"]),
        Ok(())
    );

    // With no saved settings and no controller, the broker has only the permissive settings from
    // its properties file.
    broker.kill();
    controller.kill();
    let _ = fs::remove_file(broker.path(SAVED_SETTINGS_FILE));
    broker.restart();
    broker.wait_for("no active controller found");
    std::thread::scope(|scope| {
        let early = scope.spawn(|| broker.list(&rejected));
        controller.restart();
        assert!(early.join().expect("no panic").is_err());
    });
    broker.wait_for(READY_MESSAGE);
    assert!(broker.list(&rejected).is_err());
    assert_eq!(broker.list(&accepted), Ok(()));
}

#[test]
fn listener_stays_closed_while_its_stored_trust_store_is_missing() {
    let (server, trusted) = (ca("Server"), ca("Trusted"));
    let internal_port = free_port();
    let mut node = Node::start(&node_key(&server), &two_listeners("SSL", internal_port));
    let client = client_settings(&node, "client.pem", &server, &trusted);
    let store = format!(
        "ssl.truststore.location={}",
        write_file(&node, "trust.pem", &trusted.pem())
    );
    assert_eq!(
        set_broker_config(&node, &client, &[&store, "ssl.client.auth=required"]),
        Ok(())
    );

    node.kill();
    fs::remove_file(node.path("trust.pem")).expect("removed");
    let file = node.path("server.properties").display().to_string();
    let (_, checked) = highwater(&["config", "check", &file]);
    assert!(
        checked.contains("trust.pem") && checked.contains("listener CLIENTS"),
        "{checked}"
    );
    node.restart();
    node.wait_for(CLOSED_MESSAGE);
    assert!(node.list(&client).is_err());
    let health = || {
        highwater(&[
            "-b",
            &format!("127.0.0.1:{internal_port}"),
            "cluster",
            "health",
        ])
    };
    let (code, report) = health();
    assert_eq!(code, Some(1), "{report}");
    assert!(report.contains("listener CLIENTS rejects all"), "{report}");
    write_file(&node, "trust.pem", &trusted.pem());
    node.wait_for("has applied its dynamic settings");
    assert_eq!(node.list(&client), Ok(()));
    assert_eq!(health().0, Some(0));
}

#[test]
fn trust_store_cannot_be_deleted_while_client_auth_is_required() {
    let (server, trusted) = (ca("Server"), ca("Trusted"));
    let node = Node::start(&node_key(&server), "");
    let client = client_settings(&node, "client.pem", &server, &trusted);
    let key = "ssl.truststore.location";
    let store = format!("{key}={}", write_file(&node, "trust.pem", &trusted.pem()));
    assert_eq!(
        set_broker_config(&node, &client, &[&store, "ssl.client.auth=required"]),
        Ok(())
    );
    let delete = |keys: &[&str]| {
        node.run(
            &client,
            &[&["config", "delete", "broker", "1"], keys].concat(),
        )
    };
    assert_rejected(delete(&[key]), "has no trust store");
    assert_eq!(delete(&[key, "ssl.client.auth"]), Ok(()));
}

#[test]
fn inter_node_listeners_fall_back_to_static_config_without_saved_settings() {
    let ca = ca("Known");
    let (clients, controller) = (free_port(), free_port());
    let trust = tempfile::NamedTempFile::new().expect("a file");
    fs::write(trust.path(), ca.pem()).expect("written");
    let file = format!(
        "process.roles=broker,controller\n\
         controller.quorum.voters=1@127.0.0.1:{controller}\n\
         controller.listener.names=CONTROLLER\n\
         listeners=CLIENTS://127.0.0.1:{clients},CONTROLLER://127.0.0.1:{controller}\n\
         inter.broker.listener.name=CLIENTS\n\
         listener.security.protocol.map=CLIENTS:SSL,CONTROLLER:SSL\n\
         ssl.truststore.location={}\n",
        trust.path().display()
    );
    let mut node = Node::start(&node_key(&ca), &file);
    let client = trusting(&node, "ca.pem", &ca.pem());
    let renewed = write_file(&node, "renewed.pem", &node_key(&ca));
    let key = "ssl.keystore.location";
    assert_eq!(
        set_broker_config(&node, &client, &[&format!("{key}={renewed}")]),
        Ok(())
    );
    node.kill();
    node.restart();
    let line = node.wait_for("using the dynamic TLS and SASL settings in");
    assert!(line.contains(SAVED_SETTINGS_FILE), "{line}");

    node.kill();
    fs::remove_file(renewed).expect("removed");
    node.restart();
    let error = node.wait_for("cannot be used");
    assert!(error.contains(SAVED_SETTINGS_FILE), "{error}");

    // Delete the saved settings, as the error advises. A node is in the same state after an upgrade
    // from a release that did not validate dynamic settings.
    node.kill();
    fs::remove_file(node.path(SAVED_SETTINGS_FILE)).expect("removed");
    for _ in 0..2 {
        node.kill();
        node.restart();
        for listener in ["CLIENTS", "CONTROLLER"] {
            let error = node.wait_for("until its dynamic settings are corrected");
            assert!(
                error.contains(&format!("{listener} keeps its previous")),
                "{error}"
            );
        }
        node.wait_for(READY_MESSAGE);
        assert!(!node.path(SAVED_SETTINGS_FILE).exists());
    }
    assert!(node.run(&client, &["cluster", "health"]).is_err());
    assert_eq!(
        node.run(&client, &["config", "delete", "broker", "1", key]),
        Ok(())
    );
    assert_eq!(node.run(&client, &["cluster", "health"]), Ok(()));
}

#[test]
fn controller_connections_use_stored_settings_after_restart() {
    let (known, untrusted) = (ca("Known"), ca("Stranger"));
    let trust = tempfile::NamedTempFile::new().expect("a file");
    fs::write(trust.path(), known.pem()).expect("written");
    let port = free_port();
    let quorum = format!(
        "controller.quorum.voters=2@127.0.0.1:{port}\n\
         controller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CLIENTS:PLAINTEXT,CONTROLLER:SSL\n\
         ssl.client.auth=required\n\
         ssl.truststore.location={}\n",
        trust.path().display()
    );
    let controller = format!(
        "{quorum}node.id=2\nprocess.roles=controller\nlisteners=CONTROLLER://127.0.0.1:{port}"
    );
    let _controller = Node::spawn(&node_key(&known), &controller);
    let broker = format!(
        "{quorum}process.roles=broker\ninter.broker.listener.name=CLIENTS\n{}",
        fixed_port()
    );
    let mut broker = Node::start(&node_key(&known), &broker);
    let renewed = write_file(&broker, "renewed.pem", &node_key(&known));
    let setting = format!("listener.name.controller.ssl.keystore.location={renewed}");
    assert_eq!(set_broker_config(&broker, "", &[&setting]), Ok(()));
    let saved = fs::metadata(broker.path(SAVED_SETTINGS_FILE)).expect("a local copy");
    assert_eq!(saved.permissions().mode() & 0o777, 0o600);

    // The controller would reject the certificate that the properties file names.
    broker.kill();
    write_file(&broker, "node.pem", &node_key(&untrusted));
    broker.restart();
    broker.wait_for(READY_MESSAGE);

    broker.kill();
    fs::remove_file(renewed).expect("removed");
    broker.restart();
    let error = broker.wait_for("the dynamic settings of listener CONTROLLER cannot be used");
    assert!(error.contains(SAVED_SETTINGS_FILE), "{error}");
}

fn plain_client(user: &str, password: &str) -> String {
    format!(
        "security.protocol=SASL_PLAINTEXT\n\
         sasl.mechanism=PLAIN\n\
         sasl.jaas.config={PLAIN} username=\"{user}\" password=\"{password}\";\n"
    )
}

#[test]
fn config_provider_secret_is_used_without_being_exposed() {
    let file = format!(
        "{}sasl.enabled.mechanisms=PLAIN\n\
         {JAAS_CONFIG_KEY}={PLAIN} user_alice=\"a\" user_bob=\"b\";\n\
         connection.failed.authentication.delay.ms=1\n\
         config.providers=file\n\
         config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n",
        two_listeners("SASL_PLAINTEXT", 0)
    );
    let mut node = Node::start("", &file);
    let (alice, bob) = (plain_client("alice", "a"), plain_client("bob", "b"));
    let reference = format!(
        "${{file:{}:carol}}",
        write_file(&node, "secrets", "carol=hunter2")
    );
    for invalid in [
        format!("{JAAS_CONFIG_KEY}={reference}"),
        format!("{JAAS_CONFIG_KEY}={PLAIN} user_alice=\"a\""),
        format!("{JAAS_CONFIG_KEY}={PLAIN} user_carol=\"${{vault:carol}}\";"),
        format!("sasl.enabled.mechanisms={reference}"),
    ] {
        let error = set_broker_config(&node, &alice, &[&invalid]).expect_err(&invalid);
        assert!(
            error.contains("listener CLIENTS") && !error.contains("hunter2"),
            "{error}"
        );
    }

    let users = format!("{JAAS_CONFIG_KEY}={PLAIN} user_alice=\"a\" user_carol=\"{reference}\";");
    assert_eq!(set_broker_config(&node, &alice, &[&users]), Ok(()));
    assert_eq!(node.list(&plain_client("carol", "hunter2")), Ok(()));
    assert!(node.list(&bob).is_err());
    let saved = fs::read_to_string(node.path(SAVED_SETTINGS_FILE)).expect("a local copy");
    assert!(!saved.contains("hunter2"), "{saved}");

    // If the reference cannot be resolved, the node must not fall back to the static users.
    node.kill();
    fs::remove_file(node.path("secrets")).expect("removed");
    node.restart();
    node.wait_for(CLOSED_MESSAGE);
    assert!(node.list(&bob).is_err());
}
