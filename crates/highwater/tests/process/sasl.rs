//! Tests SASL authentication of clients and nodes, and the errors that it reports.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use crate::nodes::{Node, assert_rejected, ca, free_port, named, signed, trusting};
use crate::polling::retry;
use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use protocol::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::{Request, decode_response, encode_request};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

/// Returns the settings of a client that authenticates with a password.
fn sasl_client_settings(encryption: &str, mechanism: &str, password: &str) -> String {
    let (module, user) = match mechanism {
        "PLAIN" => (PLAIN, "alice"),
        _ => (SCRAM, "node"),
    };
    let protocol = encryption.replace("security.protocol=SSL", "security.protocol=SASL_SSL");
    format!(
        "{protocol}sasl.mechanism={mechanism}\nsasl.jaas.config={module} username=\"{user}\" \
         password=\"{password}\";\n"
    )
}

#[test]
fn plain_accepts_only_valid_credentials() {
    let trusted_ca = ca("Known");
    let users = format!(
        "listener.security.protocol.map=CLIENTS:SASL_SSL\n\
         sasl.enabled.mechanisms=PLAIN\n\
         listener.name.clients.plain.sasl.jaas.config={PLAIN} user_alice=\"hunter2\" \
         user_bob=\"x\";\n\
         sasl.server.max.receive.size=2000\n\
         connection.failed.authentication.delay.ms=1\n\
         connections.max.reauth.ms=600000"
    );
    let mut node = Node::start(&signed(&trusted_ca, &["127.0.0.1"], 2100), &users);
    let client_settings = trusting(&node, "known.pem", &trusted_ca.pem());
    assert_eq!(
        node.list(&sasl_client_settings(&client_settings, "PLAIN", "hunter2")),
        Ok(())
    );
    let wrong = sasl_client_settings(&client_settings, "PLAIN", "hunter3");
    assert_rejected(node.list(&wrong), "Invalid username or password");
    let message = node.wait_for("login failed");
    assert!(
        message.contains("alice") && !message.contains("hunter"),
        "{message}"
    );
    let scram = sasl_client_settings(&client_settings, "SCRAM-SHA-512", "hunter2");
    assert_rejected(node.list(&scram), "the listener has PLAIN");
    assert!(node.list(&client_settings).is_err(), "without a login");
    node.wait_for("before it logged in");
    let long = "x".repeat(3000);
    assert!(
        node.list(&sasl_client_settings(&client_settings, "PLAIN", &long))
            .is_err()
    );
    node.wait_for("sasl.server.max.receive.size");
}

#[test]
fn nodes_authenticate_to_each_other_with_scram() {
    let trusted_ca = ca("Known");
    let trust = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(trust.path(), trusted_ca.pem()).expect("written");
    let controller = free_port();
    let node = |id: u16, roles: &str, listener: &str, password: &str| {
        let user = format!("{SCRAM} username=\"node\" password=\"{password}\";");
        format!(
            "node.id={id}\n\
             process.roles={roles}\n\
             controller.quorum.voters=1@127.0.0.1:{controller}\n\
             controller.listener.names=CONTROLLER\n\
             listeners=CLIENTS://127.0.0.1:{}{listener}\n\
             listener.security.protocol.map=CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL\n\
             inter.broker.listener.name=CLIENTS\n\
             sasl.enabled.mechanisms=SCRAM-SHA-256\n\
             sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\n\
             sasl.mechanism.controller.protocol=SCRAM-SHA-256\n\
             listener.name.clients.scram-sha-256.sasl.jaas.config={user}\n\
             listener.name.controller.scram-sha-256.sasl.jaas.config={user}\n\
             ssl.truststore.location={}\n",
            free_port(),
            trust.path().display()
        )
    };
    let key_store = signed(&trusted_ca, &["127.0.0.1"], 2100);
    let listener = format!(",CONTROLLER://127.0.0.1:{controller}");
    let first = Node::start(
        &key_store,
        &node(1, "broker,controller", &listener, "hunter2"),
    );
    let _second = Node::start(&key_store, &node(2, "broker", "", "hunter2"));
    let client = trusting(&first, "known.pem", &trusted_ca.pem());
    let client = sasl_client_settings(&client, "SCRAM-SHA-256", "hunter2");
    let create = ["topic", "create", "orders", "--replication-factor", "2"];
    assert_eq!(first.run(&client, &create), Ok(()));
    retry(|| first.run(&client, &["cluster", "health"]));

    let mut unauthenticated = Node::spawn(&key_store, &node(3, "broker", "", "hunter3"));
    let message = unauthenticated.wait_for("cannot log in at node");
    assert!(message.contains("invalid credentials"), "{message}");
    assert!(!message.contains("hunter"), "{message}");
}

#[test]
fn principal_mapping_rules_and_config_providers_are_applied() {
    let trusted_ca = ca("Known");
    let trust = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(trust.path(), trusted_ca.pem()).expect("written");
    let secrets = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(secrets.path(), "trust=none.pem\n").expect("written");
    let settings = format!(
        "ssl.client.auth=required\n\
         ssl.truststore.location=${{secrets:{}:trust}}\n\
         ssl.principal.mapping.rules=RULE:^CN=alice$/$0/\n\
         config.providers=secrets\n\
         config.providers.secrets.class=org.apache.kafka.common.config.provider.FileConfigProvider",
        secrets.path().display()
    );
    let key_store = signed(&trusted_ca, &["127.0.0.1"], 2100);
    Node::spawn(&key_store, &settings).wait_for("ssl.truststore.location=none.pem");
    let path = trust.path().display();
    std::fs::write(secrets.path(), format!("trust={path}\n")).expect("written");
    let mut node = Node::start(&key_store, &settings);
    let client_settings = trusting(&node, "known.pem", &trusted_ca.pem());
    let with_name = |name: &str| {
        let key = node.path(&format!("{name}.pem"));
        std::fs::write(&key, named(&trusted_ca, name)).expect("written");
        format!("{client_settings}ssl.keystore.location={}\n", key.display())
    };
    let (alice, bob) = (with_name("alice"), with_name("bob"));
    assert_eq!(node.list(&alice), Ok(()));
    assert!(node.list(&bob).is_err());
    node.wait_for("no rule of ssl.principal.mapping.rules applies");
}

/// Uses typical Kafka properties files, with only the hosts, ports and paths adapted.
#[test]
fn node_starts_with_typical_secured_kafka_configs() {
    let trusted_ca = ca("Known");
    let files = [
        include_str!("secured/scram.properties"),
        include_str!("secured/plain.properties"),
        include_str!("secured/certificates.properties"),
    ];
    for file in files {
        let dir = tempfile::tempdir().expect("a directory");
        let secrets = dir.path().join("etc/kafka/secrets");
        std::fs::create_dir_all(&secrets).expect("created");
        for (name, text) in [
            (
                "kafka-1.keystore.jks",
                signed(&trusted_ca, &["127.0.0.1"], 2100),
            ),
            ("kafka.truststore.jks", trusted_ca.pem()),
            (
                "passwords.properties",
                "keystore=a\ntruststore=b\n".to_owned(),
            ),
        ] {
            std::fs::write(secrets.join(name), text).expect("written");
        }
        let root = dir.path().display().to_string();
        let mut text = file.replace("kafka-1.example.com", "127.0.0.1");
        for path in ["/etc/kafka", "/var/lib/kafka"] {
            text = text.replace(path, &format!("{root}{path}"));
        }
        for port in ["9092", "9093", "9094"] {
            text = text.replace(&format!(":{port}"), &format!(":{}", free_port()));
        }
        std::fs::write(dir.path().join("server.properties"), text).expect("written");
        Node::run_in(dir).wait_for("is ready for clients");
    }
}

fn call<R: Request>(stream: &mut TcpStream, version: i16, request: &R) -> R::Response {
    let frame = encode_request(version, 1, None, request).expect("a request");
    let frame = frame.into_bytes().expect("in memory");
    let mut length = u32::try_from(frame.len()).expect("short").to_be_bytes();
    stream
        .write_all(&[&length[..], &frame].concat())
        .expect("sent");
    stream.read_exact(&mut length).expect("a response");
    let mut response = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut response).expect("a response");
    decode_response::<R>(version, response.into())
        .expect("a response")
        .1
}

#[test]
fn clients_of_every_version_create_and_describe_delegation_tokens() {
    let settings = format!(
        "listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=PLAIN\n\
         listener.name.clients.plain.sasl.jaas.config={PLAIN} user_alice=\"hunter2\";\n\
         delegation.token.secret.key=secret"
    );
    let node = Node::start("", &settings);
    let stream = &mut TcpStream::connect(&node.address).expect("connected");
    call(
        stream,
        1,
        &SaslHandshakeRequest {
            mechanism: "PLAIN".into(),
        },
    );
    call(
        stream,
        2,
        &SaslAuthenticateRequest {
            auth_bytes: "\0alice\0hunter2".into(),
        },
    );
    for version in 1..=3 {
        let created = call(stream, version, &CreateDelegationTokenRequest::default());
        assert_eq!(
            (created.error_code, created.principal_name.as_str()),
            (0, "alice")
        );
        let described = call(
            stream,
            version,
            &DescribeDelegationTokenRequest { owners: None },
        );
        assert!(
            described
                .tokens
                .iter()
                .any(|token| token.token_id == created.token_id)
        );
    }
}
