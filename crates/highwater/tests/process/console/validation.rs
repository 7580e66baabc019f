//! `highwater server` and `highwater config check` reject unsafe console settings.

use std::fs;

use crate::nodes::{ca, highwater, signed};

const PUBLIC: &str = "highwater.console.listener=0.0.0.0:0";
const TWO_LISTENERS: &str = "listeners=A://127.0.0.1:0,B://127.0.0.1:0\n\
                             inter.broker.listener.name=B";

/// The directory of a node whose listener `A` has the given protocol.
struct Configuration(tempfile::TempDir);

impl Configuration {
    fn new(protocol: &str, settings: &str) -> Self {
        let (directory, ca) = (tempfile::tempdir().expect("a directory"), ca("CA"));
        let settings = format!(
            "node.id=1\nlog.dirs=data\nlisteners=A://127.0.0.1:0\n\
             listener.security.protocol.map=A:{protocol},B:PLAINTEXT\n\
             sasl.enabled.mechanisms=SCRAM-SHA-512\n\
             ssl.keystore.location=node.pem\nssl.truststore.location=ca.pem\n\
             highwater.console.listener=127.0.0.1:0\n{settings}\n"
        );
        let keys = signed(&ca, &["127.0.0.1"], 2100);
        for (name, text) in [
            ("settings", settings),
            ("node.pem", keys),
            ("ca.pem", ca.pem()),
        ] {
            fs::write(directory.path().join(name), text).expect("written");
        }
        Self(directory)
    }

    /// Returns whether the command succeeded, and all of its output.
    fn run(&self, command: &[&str]) -> (bool, String) {
        let output = highwater()
            .current_dir(&self.0)
            .args(command)
            .arg("settings")
            .output();
        let output = output.expect("a process");
        let text = String::from_utf8([output.stdout, output.stderr].concat());
        (output.status.success(), text.expect("text"))
    }
}

#[track_caller]
fn assert_rejected(protocol: &str, settings: &str, reason: &str) {
    let configuration = Configuration::new(protocol, settings);
    for command in [&["config", "check"][..], &["server"]] {
        let (is_success, output) = configuration.run(command);
        assert!(!is_success && output.contains(reason), "{output}");
    }
    assert!(!configuration.0.path().join("data").exists());
}

#[track_caller]
fn check(protocol: &str, settings: &str) -> String {
    let (is_success, output) = Configuration::new(protocol, settings).run(&["config", "check"]);
    assert!(is_success, "{output}");
    output
}

#[test]
fn exposed_console_requires_sasl_ssl_unless_insecure() {
    let https = "highwater.console.url=https://console.example";
    for (protocol, setting, missing) in [
        ("PLAINTEXT", PUBLIC, "authentication"),
        ("SSL", "highwater.console.listener=:0", "authentication"),
        ("SASL_PLAINTEXT", PUBLIC, "encryption"),
        ("PLAINTEXT", https, "authentication"),
        (
            "SASL_SSL",
            "highwater.console.url=http://console.example",
            "encryption",
        ),
    ] {
        let reason = format!("{setting} exposes the console to other machines without {missing}");
        assert_rejected(protocol, setting, &reason);
        let accepted = format!("{setting}\nhighwater.console.insecure=true");
        assert!(check(protocol, &accepted).contains(&reason));
    }
    for (protocol, setting) in [("SASL_SSL", PUBLIC), ("SASL_SSL", https), ("PLAINTEXT", "")] {
        assert!(!check(protocol, setting).contains("exposes"));
    }
}

#[test]
fn listener_that_requires_certificates_is_rejected_even_if_insecure() {
    let settings = "listener.name.a.ssl.client.auth=required\nhighwater.console.insecure=true";
    for protocol in ["SSL", "SASL_SSL"] {
        assert_rejected(protocol, settings, "requires client certificates");
    }
}

#[test]
fn inter_broker_listener_is_never_selected_silently() {
    let selecting = |name| format!("{TWO_LISTENERS}\nhighwater.console.client.listener={name}");
    assert_rejected("SASL_SSL", TWO_LISTENERS, "client.listener is required");
    assert_rejected("SASL_SSL", &selecting("C"), "one of: A, B");
    assert!(check("SASL_SSL", &selecting("B")).contains("is the inter-broker listener"));
    assert!(!check("SASL_SSL", &selecting("a")).contains("is the inter-broker listener"));
}

#[test]
fn controller_listener_and_role_are_rejected() {
    let quorum = "controller.listener.names=B\ncontroller.quorum.voters=1@127.0.0.1:26001";
    let controller = format!("{quorum}\nprocess.roles=controller\nlisteners=B://127.0.0.1:26001");
    assert_rejected("PLAINTEXT", &controller, "without the broker role");
    let combined = format!(
        "{quorum}\nprocess.roles=broker,controller\ninter.broker.listener.name=A\n\
         listeners=A://127.0.0.1:0,B://127.0.0.1:26001\nhighwater.console.client.listener=B"
    );
    assert_rejected("PLAINTEXT", &combined, "not an advertised broker listener");
}

#[test]
fn invalid_address_or_url_is_rejected() {
    assert_rejected(
        "PLAINTEXT",
        "highwater.console.url=console",
        "url=console: Expected",
    );
    assert_rejected(
        "PLAINTEXT",
        "highwater.console.listener=9080",
        "Expected HOST:PORT",
    );
    let same_port = "listeners=A://127.0.0.1:26002\nhighwater.console.listener=127.0.0.1:26002";
    assert_rejected("PLAINTEXT", same_port, "both use port 26002");
}
