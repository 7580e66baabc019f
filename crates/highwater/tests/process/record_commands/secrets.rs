//! Tests that commands do not print the secrets in their arguments.

use super::*;

#[test]
fn config_set_hides_only_sensitive_values() {
    let broker = TestBroker::start();
    let set = "config set broker 1 plugin.token=hunter2 log.retention.ms=7";
    for options in ["", " --dry-run", " -o json", " --dry-run -o json"] {
        let output = broker.run(&format!("{set}{options}"));
        assert!(!output.contains("hunter2"), "{output}");
        assert!(output.contains("plugin.token=(hidden)"), "{output}");
        assert!(output.contains("log.retention.ms=7"), "{output}");
    }
    let setting = "listener.name.clients.max.connections=90";
    let output = broker.run(&format!("config set broker 1 {setting}"));
    assert_eq!(output, format!("changed: {setting}\n"));
}

#[test]
fn config_describe_hides_url_credentials() {
    let key = "sasl.oauthbearer.token.endpoint.url";
    let broker = TestBroker::start_with(&format!("{key}=https://a:hunter2@b.invalid"));
    let output = broker.run("config describe broker 1");
    assert!(
        output.contains(key) && !output.contains("hunter2"),
        "{output}"
    );
}

#[test]
fn usage_errors_hide_secrets() {
    let broker = TestBroker::start();
    for arguments in [
        "config set broker 1 ssl.key.password= hunter2",
        "config set broker 1 ssl.key.password= hunter2==",
        "config set broker 1 plugin.token= hunter2=",
        "config set broker 1 log.retention.ms=5,ssl.key.password=hunter2",
        "config set broker 1 ssl.key.password:hunter2==",
        "config set broker 1 log.retention.ms=5;plugin.token=hunter2",
        "config set broker ssl.key.password=hunter2",
        "config delete broker 1 ssl.key.password=hunter2",
        "config delete broker 1 ssl.key.password:hunter2",
        "config set topic ssl.key.password=hunter2 a=b",
        "config describe broker 1 ssl.key.password=hunter2",
        "config ssl.key.password=hunter2",
        "config check file ssl.key.password=hunter2",
        "config check file --override ssl.key.password:hunter2",
        "config check file --override log.dirs=/a,ssl.key.password=hunter2",
        "topic create a --config ssl.key.password:hunter2",
        "topic config a --set retention.ms=5,plugin.token=hunter2",
        "user add alice hunter2",
    ] {
        let output = broker.run_with_input(arguments, "");
        assert_eq!(output.status.code(), Some(USAGE), "{output:?}");
        assert!(!format!("{output:?}").contains("hunter2"), "{output:?}");
    }
}

fn check_file(lines: &str, options: &[&str]) -> std::process::Output {
    let dir = tempfile::tempdir().expect("a directory");
    let (file, data) = (dir.path().join("file"), dir.path().join("data"));
    let data = data.display();
    let text = format!("listeners=PLAINTEXT://127.0.0.1:0\nlog.dirs={data}\n{lines}");
    std::fs::write(&file, text).expect("written");
    let mut command = nodes::highwater();
    command.args(["config", "check"]).arg(file).args(options);
    command.output().expect("a process")
}

#[test]
fn config_check_hides_misplaced_secrets() {
    for (lines, hint) in [
        (
            "sasl.oauthbearer.token.endpoint.url=https://a:hunter2@b.invalid",
            "endpoint.url",
        ),
        (
            "log.retention.ms=5,plugin.token=hunter2",
            "log.retention.ms",
        ),
        (
            "ssl.keystore.location=/a ssl.key.password=hunter2",
            "separately",
        ),
        ("num.io.threads=8ssl.key.password=hunter2", "separately"),
        ("ssl.key.password=\nhunter2", "backslash"),
        ("ssl.key.password=\nhunter2.a", "backslash"),
        ("ssl.key.password=\nhunter2:a", "backslash"),
        ("num.io.threads=8plugin.token=hunter2", "num.io.threads"),
        (
            "ssl.keystore.key=-----BEGIN KEY-----\nhunter2\\\n-----END KEY-----",
            "backslash",
        ),
        (
            "ssl.keystore.key=-----BEGIN KEY-----\nhunter2==\n-----END KEY-----",
            "backslash",
        ),
    ] {
        let output = format!("{:?}", check_file(lines, &[]));
        assert!(
            output.contains(hint) && !output.contains("hunter2"),
            "{output}"
        );
    }
}

#[test]
fn valid_value_may_resemble_setting() {
    let output = check_file("", &["--override", "broker.rack=topology.zone=a"]);
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn stored_key_with_separator_can_be_deleted() {
    let broker = TestBroker::start_with("plugin.a\\:b=c");
    assert!(
        broker
            .run("config delete broker 1 plugin.a:b")
            .contains("deleted")
    );
}
