//! Tests of `server --from-environment` with the variables of Kafka's container images.

use std::net::TcpListener;
use std::process::Command;

use crate::nodes::highwater;

/// Returns the exit code and log of a node. Its port is in use, so it exits with code 1 if it
/// accepts its configuration.
fn start_node(variables: &[(&str, &str)]) -> (Option<i32>, String) {
    let directory = tempfile::tempdir().expect("a directory");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");
    let output = highwater()
        .args(["server", "--from-environment"])
        .env_clear()
        .env("KAFKA_LISTENERS", format!("PLAINTEXT://{address}"))
        .env("KAFKA_LOG_DIRS", directory.path())
        .envs(variables.iter().copied())
        .output()
        .expect("a process");
    (
        output.status.code(),
        String::from_utf8_lossy(&output.stderr).into_owned(),
    )
}

#[test]
fn variables_of_other_images_prevent_startup() {
    for (name, remedy) in [
        ("KAFKA_CFG_LISTENERS", "KAFKA_LISTENERS"),
        ("KAFKA_CFG_AUTHORIZER_CLASS_NAME", "KAFKA_AUTHORIZER_CLASS"),
        ("KAFKA_CLIENT_PASSWORDS", "SASL_JAAS_CONFIG"),
        ("KAFKA_INTER_BROKER_PASSWORD_FILE", "SASL_JAAS_CONFIG"),
        (
            "KAFKA_TLS_EXTERNAL_CLIENT_AUTH",
            "<LISTENER>_SSL_CLIENT_AUTH",
        ),
        (
            "KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH",
            "use KAFKA_LISTENER_NAME_SASL__SSL_SSL_CLIENT_AUTH",
        ),
        ("KAFKA_TLS_TYPE", "KAFKA_SSL_CLIENT_AUTH=required"),
        ("KAFKA_TLS_TRUSTSTORE_FILE", "KAFKA_SSL_TRUSTSTORE"),
        ("KAFKA_ZOOKEEPER_PROTOCOL", "KAFKA_ZOOKEEPER_SSL"),
        ("KAFKA_CREATE_TOPICS", "topic create"),
    ] {
        let (code, log) = start_node(&[(name, "hunter2")]);
        assert_eq!(code, Some(2), "{log}");
        assert!(log.contains(name) && log.contains(remedy), "{log}");
        assert!(!log.contains("hunter2"), "{log}");
    }
}

#[test]
fn log4j_variables_are_applied_or_reported() {
    let (root, loggers) = ("KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_LOG4J_LOGGERS");
    let (code, log) = start_node(&[(root, "WARN"), (loggers, "kafka=DEBUG")]);
    assert_eq!(code, Some(1), "{log}");
    assert!(
        !log.contains("starts with variables") && log.contains(loggers),
        "{log}"
    );
    let (_, log) = start_node(&[(root, "LOUD")]);
    assert!(
        log.contains("starts with variables") && log.contains(root),
        "{log}"
    );
}

#[test]
#[ignore = "needs unprivileged mount namespaces"]
fn file_mounted_for_other_image_is_rejected() {
    let script = r#"mount -t tmpfs tmpfs /opt && mount -t tmpfs tmpfs /etc &&
        install -D /dev/null "$1" &&
        exec "$0" config check --from-environment /opt/missing.properties"#;
    for (path, is_rejected) in [
        ("/opt/bitnami/kafka/config/server.properties", true),
        ("/opt/bitnami/kafka/conf/server.properties", true),
        ("/opt/kafka/config/kraft/server.properties", true),
        ("/etc/kafka/server.properties", true),
        ("/opt/kafka.properties", true),
        ("/opt/kafka/config/log4j.properties", false),
    ] {
        let output = Command::new("unshare")
            .args(["--user", "--map-root-user", "--mount", "sh", "-c", script])
            .args([env!("CARGO_BIN_EXE_highwater"), path])
            .env("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:0")
            .env("KAFKA_LOG_DIRS", "/opt/data")
            .output()
            .expect("util-linux is installed");
        assert_eq!(output.status.success(), !is_rejected, "{output:?}");
        assert_eq!(format!("{output:?}").contains(path), is_rejected);
    }
}

#[test]
fn dangling_link_to_settings_is_rejected() {
    let directory = tempfile::tempdir().expect("a directory");
    let link = directory.path().join("node.properties");
    std::os::unix::fs::symlink("missing", &link).expect("a link");
    let mut command = highwater();
    command
        .args(["config", "check", "--from-environment"])
        .arg(link);
    assert_eq!(command.output().expect("a process").status.code(), Some(2));
}
