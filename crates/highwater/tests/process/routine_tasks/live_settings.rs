//! Log levels, versions, throttles and delegation tokens.

use std::fs;
use std::io::Write as _;
use std::net::TcpStream;

use rustix::process::Signal;
use serde_json::Value;

use super::{BINARY, assert_outcome, check, command, execute, json, start_node, start_node_with};

/// Closes a connection with an unread response, which resets it. Brokers log that at DEBUG.
fn reset_connection(address: &str) {
    const API_VERSIONS_REQUEST: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0, 0];
    let mut stream = TcpStream::connect(address).expect("a connection");
    stream.write_all(&API_VERSIONS_REQUEST).expect("written");
    assert_eq!(stream.peek(&mut [0]).expect("a response"), 1);
}

#[test]
fn log_level_takes_effect_and_expires() {
    let mut node = start_node();
    check(
        &node,
        "cluster log-level kafka=debug",
        3,
        "The loggers are root, ",
    );
    check(&node, "cluster log-level loud", 3, "LOUD does not exist");
    check(&node, "cluster log-level debug --for 8d", 3, "7 days");
    check(
        &node,
        "cluster log-level debug --broker 9",
        3,
        "not running",
    );
    check(&node, "cluster log-level environment_os=debug", 0, "DEBUG");
    reset_connection(&node.address);
    node.wait_for("DEBUG environment_os");
    assert!(!check(&node, "cluster log-level --reset", 0, "INFO").contains("DEBUG"));
    check(&node, "cluster log-level trace --for 1ms", 0, "root");
    node.wait_for("of root has expired");
    assert!(!check(&node, "cluster log-level", 0, "INFO").contains("TRACE"));
}

#[test]
fn change_that_silences_log_names_its_principal() {
    let mut node = start_node();
    check(&node, "cluster log-level off", 0, "OFF");
    node.signal(Signal::TERM);
    node.wait_for("User:ANONYMOUS");
}

#[test]
fn cluster_describe_shows_version() {
    let description = json(&start_node(), "cluster describe");
    let version = description["brokers"][0]["version"].as_str();
    assert!(version.is_some_and(|it| it.starts_with(env!("CARGO_PKG_VERSION"))));
}

#[test]
fn throttles_are_set_and_cleared() {
    let node = start_node();
    check(&node, "topic create orders", 0, "");
    check(&node, "cluster throttle", 0, "50 MiB/s");
    check(
        &node,
        "config set broker 1 leader.replication.throttled.rate=5",
        0,
        "",
    );
    check(
        &node,
        "cluster throttle set 1MB --topic missing",
        3,
        "no such topic",
    );
    check(
        &node,
        "cluster throttle set 20MB/s --topic orders",
        0,
        "for 1 topic",
    );
    check(&node, "cluster throttle automatic 1.5GB", 0, "1.5 GB/s");
    let throttles = json(&node, "cluster throttle");
    assert_eq!(throttles["brokers"][0]["leader"], 20_000_000);
    assert_eq!(throttles["brokers"][0]["automatic"], 1_500_000_000);
    assert_eq!(throttles["topics"][0]["follower_replicas"], "*");
    check(&node, "cluster throttle clear", 0, "removed");
    check(&node, "cluster throttle automatic --reset", 0, "reset");
    assert!(check(&node, "cluster throttle", 0, "no topic has").contains("50 MiB/s"));
    assert_eq!(
        json(&node, "cluster throttle")["brokers"][0]["leader"],
        Value::Null
    );
}

#[test]
fn token_authenticates_until_it_is_expired_and_acls_guard_log_levels() {
    let address = format!("127.0.0.1:{}", crate::nodes::free_port());
    let node = start_node_with(&format!(
        "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://{address}\n\
         sasl.enabled.mechanisms=SCRAM-SHA-512\ndelegation.token.secret.key=secret\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:ANONYMOUS",
    ));
    let added = execute(
        command(&node, BINARY).args(["user", "add", "alice"]),
        "pw\n",
    );
    assert_outcome(added, 0, "added");
    let run_as = |login: &str, arguments: &str, code, expected| {
        let file = node.path("client.properties");
        let settings = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=\
             org.apache.kafka.common.security.scram.ScramLoginModule required {login};"
        );
        fs::write(&file, settings).expect("written");
        let mut command = command(&node, BINARY);
        command
            .env("HIGHWATER_COMMAND_CONFIG", file)
            .args(["-b", &address]);
        assert_outcome(
            execute(command.args(arguments.split(' ')), ""),
            code,
            expected,
        )
    };
    let alice = "username=\"alice\" password=\"pw\"";
    run_as(
        alice,
        "cluster log-level debug",
        3,
        "CLUSTER_AUTHORIZATION_FAILED",
    );
    check(
        &node,
        "acl add alice alter-configs,describe-configs cluster",
        0,
        "",
    );
    check(
        &node,
        "acl remove alice alter-configs cluster --dry-run",
        0,
        "would remove",
    );
    check(
        &node,
        "acl remove alice alter cluster --dry-run",
        3,
        "no such ACL",
    );
    check(&node, "user remove alice --dry-run", 0, "would remove");
    run_as(alice, "cluster log-level warn", 0, "WARN");

    // The name fits in a request, but not in a metadata record once it has the prefix `User:`.
    let too_long = format!("token create --renewer {}", "x".repeat(32_767));
    run_as(alice, &too_long, 3, "INVALID_REQUEST");
    let created = run_as(
        alice,
        "token create --max-lifetime 2d -o json",
        0,
        "User:alice",
    );
    let token: Value = serde_json::from_str(&created).expect("JSON");
    let (id, hmac) = (token["id"].as_str().expect("an ID"), &token["hmac"]);
    let worker = format!("username=\"{id}\" password={hmac} tokenauth=\"true\"");
    assert!(!run_as(alice, "token list", 0, id).contains(hmac.as_str().expect("text")));
    run_as(
        alice,
        &format!("token renew {id} --for 1h"),
        0,
        "valid until",
    );
    run_as(
        alice,
        &format!("token expire {id} --dry-run"),
        0,
        "would expire",
    );
    run_as(&worker, "topic list", 0, "NAME");
    run_as(alice, &format!("token expire {id}"), 0, "expired");
    run_as(&worker, "topic list", 1, "cannot log in");
}
