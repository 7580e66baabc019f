//! Dynamic TLS and SASL settings with real files: validation, config providers, and restarts.

mod nodes;

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use nodes::{Ca, Node, assert_refused, ca, free_port, signed, trusting};

const JAAS: &str = "listener.name.clients.plain.sasl.jaas.config";
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const READY: &str = "is ready for clients";
const SAVED: &str = "data/.highwater-security";

fn node_key(ca: &Ca) -> String {
    signed(ca, &["127.0.0.1"], 2100)
}

/// Writes a file into the node's folder, and returns its path.
fn write(node: &Node, name: &str, content: &str) -> String {
    let path = node.path(name);
    fs::write(&path, content).expect("written");
    path.display().to_string()
}

/// Changes settings of broker 1.
fn set(node: &Node, client: &str, settings: &[&str]) -> Result<(), String> {
    node.run(
        client,
        &[&["config", "set", "broker", "1"], settings].concat(),
    )
}

/// The settings of a client that trusts `server` and has a certificate from `issuer`.
fn client_of(node: &Node, name: &str, server: &Ca, issuer: &Ca) -> String {
    let key = write(node, name, &signed(issuer, &["client"], 2100));
    let trust = trusting(node, "server.pem", &server.pem());
    format!("{trust}ssl.keystore.location={key}\n")
}

fn fixed_port() -> String {
    format!("listeners=CLIENTS://127.0.0.1:{}\n", free_port())
}

#[test]
fn unusable_stores_are_rejected_with_the_reason() {
    let ca = ca("Known");
    let node = Node::start(&node_key(&ca), "");
    let client = trusting(&node, "ca.pem", &ca.pem());
    let text = write(&node, "text", "not a key store");
    let folder = node.path("data").display().to_string();
    for (setting, reason) in [
        (
            format!("ssl.keystore.location={text}.missing"),
            "cannot be read",
        ),
        (format!("ssl.keystore.location={text}"), "cannot be used"),
        (
            format!("ssl.keystore.location={folder}"),
            "not a regular file",
        ),
        ("ssl.keystore.key=half".to_owned(), "must not both be set"),
        (
            "ssl.principal.mapping.rules=DEFAULT".to_owned(),
            "restart the broker",
        ),
    ] {
        let setting = format!("listener.name.clients.{setting}");
        assert_refused(set(&node, &client, &[&setting]), reason);
    }
    assert!(!node.path(SAVED).exists());
    assert_eq!(node.list(&client), Ok(()));
}

#[test]
fn setting_the_same_path_again_reloads_the_store_before_the_response() {
    let (first, second) = (ca("First"), ca("Second"));
    let node = Node::start(&node_key(&first), "");
    let old = trusting(&node, "first.pem", &first.pem());
    let setting = format!("ssl.keystore.location={}", node.path("node.pem").display());
    assert_eq!(set(&node, &old, &[&setting]), Ok(()));

    let both = trusting(&node, "both.pem", &(first.pem() + &second.pem()));
    write(&node, "node.pem", &node_key(&second));
    assert_eq!(set(&node, &both, &[&setting]), Ok(()));
    assert!(node.list(&old).is_err());
    assert_eq!(node.list(&both), Ok(()));
}

#[test]
fn connections_wait_for_the_stored_settings_after_a_restart() {
    let (server, trusted, stranger) = (ca("Server"), ca("Trusted"), ca("Stranger"));
    let port = free_port();
    let quorum = format!(
        "controller.quorum.voters=2@127.0.0.1:{port}\ncontroller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CLIENTS:SSL,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
    );
    let controller = format!(
        "{quorum}node.id=2\nprocess.roles=controller\nlisteners=CONTROLLER://127.0.0.1:{port}"
    );
    let mut controller = Node::begin("", &controller);
    let broker = format!(
        "{quorum}process.roles=broker\ninter.broker.listener.name=INSIDE\n\
         listeners=CLIENTS://127.0.0.1:{},INSIDE://127.0.0.1:0\n",
        free_port()
    );
    let mut broker = Node::start(&node_key(&server), &broker);
    let accepted = client_of(&broker, "accepted.pem", &server, &trusted);
    let rejected = client_of(&broker, "rejected.pem", &server, &stranger);
    let store = format!(
        "ssl.truststore.location={}",
        write(&broker, "trust.pem", &trusted.pem())
    );
    assert_eq!(
        set(&broker, &rejected, &[&store, "ssl.client.auth=required"]),
        Ok(())
    );

    // Without its local copy and a controller, the broker knows only the permissive settings of its file.
    broker.kill();
    controller.kill();
    let _ = fs::remove_file(broker.path(SAVED));
    broker.restart();
    broker.wait_for("no active controller found");
    std::thread::scope(|scope| {
        let early = scope.spawn(|| broker.list(&rejected));
        controller.restart();
        assert!(early.join().expect("no panic").is_err());
    });
    broker.wait_for(READY);
    assert!(broker.list(&rejected).is_err());
    assert_eq!(broker.list(&accepted), Ok(()));
}

#[test]
fn listener_stays_closed_while_its_stored_trust_store_is_missing() {
    let (server, trusted) = (ca("Server"), ca("Trusted"));
    let mut node = Node::start(&node_key(&server), &fixed_port());
    let client = client_of(&node, "client.pem", &server, &trusted);
    let store = format!(
        "ssl.truststore.location={}",
        write(&node, "trust.pem", &trusted.pem())
    );
    assert_eq!(
        set(&node, &client, &[&store, "ssl.client.auth=required"]),
        Ok(())
    );

    node.kill();
    fs::remove_file(node.path("trust.pem")).expect("removed");
    node.restart();
    node.wait_for(READY);
    assert!(node.list(&client).is_err());
    write(&node, "trust.pem", &trusted.pem());
    node.wait_for("has applied its dynamic settings");
    assert_eq!(node.list(&client), Ok(()));
}

#[test]
fn controller_connections_use_the_stored_settings_after_a_restart() {
    let (known, stranger) = (ca("Known"), ca("Stranger"));
    let trust = tempfile::NamedTempFile::new().expect("a file");
    fs::write(trust.path(), known.pem()).expect("written");
    let port = free_port();
    let quorum = format!(
        "controller.quorum.voters=2@127.0.0.1:{port}\ncontroller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CLIENTS:PLAINTEXT,CONTROLLER:SSL\nssl.client.auth=required\nssl.truststore.location={}\n",
        trust.path().display()
    );
    let controller = format!(
        "{quorum}node.id=2\nprocess.roles=controller\nlisteners=CONTROLLER://127.0.0.1:{port}"
    );
    let _controller = Node::begin(&node_key(&known), &controller);
    let broker = format!(
        "{quorum}process.roles=broker\ninter.broker.listener.name=CLIENTS\n{}",
        fixed_port()
    );
    let mut broker = Node::start(&node_key(&known), &broker);
    let renewed = write(&broker, "renewed.pem", &node_key(&known));
    let setting = format!("listener.name.controller.ssl.keystore.location={renewed}");
    assert_eq!(set(&broker, "", &[&setting]), Ok(()));
    let saved = fs::metadata(broker.path(SAVED)).expect("a local copy");
    assert_eq!(saved.permissions().mode() & 0o777, 0o600);

    // The controller would reject the certificate that the properties file names.
    broker.kill();
    write(&broker, "node.pem", &node_key(&stranger));
    broker.restart();
    broker.wait_for(READY);

    broker.kill();
    fs::remove_file(renewed).expect("removed");
    broker.restart();
    let error = broker.wait_for("the dynamic settings of listener CONTROLLER cannot be used");
    assert!(error.contains(SAVED), "{error}");
}

fn plain_client(user: &str, password: &str) -> String {
    format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
         sasl.jaas.config={PLAIN} username=\"{user}\" password=\"{password}\";\n"
    )
}

#[test]
fn provider_reference_is_resolved_and_never_revealed() {
    let file = format!(
        "{}listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\n\
         {JAAS}={PLAIN} user_alice=\"a\" user_bob=\"b\";\nconnection.failed.authentication.delay.ms=1\n\
         config.providers=file\nconfig.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n",
        fixed_port()
    );
    let mut node = Node::start("", &file);
    let (alice, bob) = (plain_client("alice", "a"), plain_client("bob", "b"));
    let reference = format!(
        "${{file:{}:carol}}",
        write(&node, "secrets", "carol=hunter2")
    );
    for invalid in [
        format!("{JAAS}={reference}"),
        format!("{JAAS}={PLAIN} user_alice=\"a\""),
        format!("{JAAS}={PLAIN} user_carol=\"${{vault:carol}}\";"),
        format!("sasl.enabled.mechanisms={reference}"),
    ] {
        let error = set(&node, &alice, &[&invalid]).expect_err(&invalid);
        assert!(
            error.contains("listener CLIENTS") && !error.contains("hunter2"),
            "{error}"
        );
    }

    let users = format!("{JAAS}={PLAIN} user_alice=\"a\" user_carol=\"{reference}\";");
    assert_eq!(set(&node, &alice, &[&users]), Ok(()));
    assert_eq!(node.list(&plain_client("carol", "hunter2")), Ok(()));
    assert!(node.list(&bob).is_err());
    let saved = fs::read_to_string(node.path(SAVED)).expect("a local copy");
    assert!(!saved.contains("hunter2"), "{saved}");

    // The users of the properties file do not return when the reference can no longer be resolved.
    node.kill();
    fs::remove_file(node.path("secrets")).expect("removed");
    node.restart();
    node.wait_for("rejects all connections");
    node.wait_for(READY);
    assert!(node.list(&bob).is_err());
}
