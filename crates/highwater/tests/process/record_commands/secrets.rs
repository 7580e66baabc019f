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
        "config set broker 1 log.retention.ms=5,ssl.key.password=hunter2",
        "config set broker 1 ssl.key.password:hunter2==",
        "config set broker 1 log.retention.ms=5;plugin.token=hunter2",
        "config set broker ssl.key.password=hunter2",
        "config delete broker 1 ssl.key.password=hunter2",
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

#[test]
fn config_check_hides_url_credentials_joined_lines_and_pem_text() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let settings = "listeners=PLAINTEXT://127.0.0.1:0\n\
                    sasl.oauthbearer.token.endpoint.url=https://a:hunter2@b.invalid\n\
                    log.retention.ms=5,plugin.token=hunter2\n\
                    log.dirs=/proc/a ssl.key.password=hunter2\n\
                    ssl.keystore.key=-----BEGIN KEY-----\nhunter2\n-----END KEY-----";
    std::fs::write(&file, settings).expect("written");
    let mut command = nodes::highwater();
    command.args(["config", "check"]).arg(file.path());
    let output = format!("{:?}", command.output().expect("a process"));
    assert!(!output.contains("hunter2"), "{output}");
    assert!(output.contains("backslash"), "{output}");
}
