//! Tests of the cluster that a command connects to, and of the commands that it suggests.

use std::net::TcpListener;
use std::{io, thread};

use super::*;

/// Lists the topics with a client properties file, an address variable and further options.
fn list_topics(settings: &str, variable: &str, options: &[&str]) -> Output {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, settings).expect("written");
    nodes::highwater()
        .args(["topic", "list", "--command-config"])
        .arg(file.path())
        .args(options)
        .env("HIGHWATER_BOOTSTRAP_SERVER", variable)
        .output()
        .expect("a process")
}

#[test]
fn client_file_selects_cluster_unless_option_or_variable_does() {
    let brokers = [TestBroker::start(), TestBroker::start()];
    brokers[0].run("topic create first");
    brokers[1].run("topic create second");
    let [first, second] = brokers.each_ref().map(|it| it.0.address.as_str());
    let file = format!("bootstrap.servers=PLAINTEXT://{first}");
    let alias = format!("metadata.broker.list={first}");
    for (output, topic, warns) in [
        (list_topics(&file, "", &[]), "first", false),
        (list_topics(&alias, "", &[]), "first", false),
        (list_topics(&file, second, &[]), "second", true),
        (list_topics(&file, first, &["-b", second]), "second", false),
    ] {
        assert!(
            String::from_utf8_lossy(&output.stdout).contains(topic),
            "{output:?}"
        );
        assert_eq!(output.stderr.starts_with(b"warning"), warns, "{output:?}");
    }
}

#[test]
fn client_file_with_unusable_address_is_rejected() {
    for file in ["bootstrap.servers=", "bootstrap.controllers=a.invalid:1"] {
        let output = list_topics(file, "", &[]);
        assert_eq!(output.status.code(), Some(USAGE), "{output:?}");
    }
}

#[test]
fn errors_warnings_and_results_suggest_commands_for_same_cluster() {
    let broker = TestBroker::start();
    let prefix = format!("`highwater -b {}", broker.0.address);
    broker.assert_fails(
        "topic describe orders --command-config /dev/null",
        "",
        REJECTED,
        &format!("{prefix} --command-config /dev/null topic list`"),
    );
    let record = "`highwater topic list`\n";
    let (_, warning) = broker.run_successfully("produce orders", record);
    assert!(warning.contains(&format!("{prefix} topic ")), "{warning}");
    assert_eq!(broker.run("consume orders --from-beginning -e"), record);
    broker.run("topic create old");
    broker.run_successfully(
        "produce old --input json",
        r#"{"value": "a", "timestamp": 1000000000000}"#,
    );
    broker.run("group reset-offsets billing --topic old --to earliest");
    let report = broker.run_with_input("group explain billing", "").stdout;
    let report = String::from_utf8_lossy(&report);
    assert!(
        report.contains(&format!("{prefix} group delete billing`")),
        "{report}"
    );
}

#[test]
fn command_does_not_follow_advertised_address_into_other_cluster() {
    let other = TestBroker::start();
    other.run("topic create orders");
    let address = format!("127.0.0.1:{}", nodes::free_port());
    let mut broker = TestBroker::start_with(&format!(
        "listeners=CLIENTS://{address}\nadvertised.listeners=CLIENTS://{}",
        other.0.address
    ));
    broker.0.address = address;
    for arguments in ["topic delete orders", "cluster health", "produce orders"] {
        let output = broker.run_with_input(arguments, "a\n");
        assert!(!output.status.success(), "{output:?}");
        assert!(
            format!("{output:?}").contains("belongs to cluster"),
            "{output:?}"
        );
    }
    assert!(other.run("topic list").contains("orders"));
}

#[test]
fn following_events_fails_if_cluster_is_replaced() {
    let settings = format!("listeners=CLIENTS://127.0.0.1:{}", nodes::free_port());
    let broker = TestBroker::start_with(&settings);
    let (follower, _stdout) = broker.spawn_until_output("cluster events --follow");
    drop(broker);
    let _other = TestBroker::start_with(&settings);
    let output = follower.wait_with_output().expect("it exits");
    assert_eq!(output.status.code(), Some(FAILED), "{output:?}");
    assert!(format!("{output:?}").contains("was replaced"), "{output:?}");
}

#[test]
fn waiting_check_rejects_result_of_other_cluster() {
    let brokers = [
        groups::start_cluster_with_stopped_broker(),
        TestBroker::start(),
    ];
    let tunnel = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = tunnel.local_addr().expect("an address").to_string();
    let targets = brokers.each_ref().map(|it| it.0.address.clone());
    // Each attempt opens one connection to the bootstrap address.
    thread::spawn(move || {
        for (target, client) in targets.iter().zip(tunnel.incoming()) {
            let (client, server) = (client.unwrap(), TcpStream::connect(target).unwrap());
            let responses = (server.try_clone().unwrap(), client.try_clone().unwrap());
            for (mut from, mut to) in [(client, server), responses] {
                thread::spawn(move || io::copy(&mut from, &mut to));
            }
        }
    });
    let arguments = ["-b", &address, "cluster", "health", "--wait", "60"];
    let output = nodes::highwater().args(arguments).output().unwrap();
    assert!(!output.status.success(), "{output:?}");
    assert!(
        format!("{output:?}").contains("belongs to cluster"),
        "{output:?}"
    );
}

#[test]
fn waiting_check_keeps_settings_from_pipe() {
    let settings = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
        sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
        username=\"a\" password=\"b\";";
    // The broker has no SASL, so only an attempt without the settings can succeed.
    let arguments = "cluster health --wait 1 --command-config /dev/stdin";
    let output = TestBroker::start().run_with_input(arguments, settings);
    assert_eq!(output.status.code(), Some(FAILED), "{output:?}");
}
