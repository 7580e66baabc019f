//! Starts nodes and runs commands with the files and environment variables of real Kafka
//! deployments.

use std::fs;
use std::process::Output;

use crate::nodes::{self, Node, ca, free_port, signed};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

/// A directory with `server.properties`, a JAAS file and certificates.
struct Deployment {
    dir: tempfile::TempDir,
    root: String,
    client_address: String,
}

impl Deployment {
    /// Creates a deployment from `properties`, replacing only its hosts, ports and paths. All key
    /// stores are in PEM format, which is detected from their content.
    fn new(properties: &str) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let root = dir.path().display().to_string();
        let client_port = free_port();
        let mut text = properties
            .replace("kafka-1.example.com", "127.0.0.1")
            .replace("//0.0.0.0:", "//127.0.0.1:")
            .replace("//:", "//127.0.0.1:")
            .replace("/opt/kafka", &root)
            .replace("/var/lib/kafka", &root);
        for (from, to) in [
            (9090, free_port()),
            (9091, free_port()),
            (9092, client_port),
        ] {
            text = text.replace(&format!(":{from}"), &format!(":{to}"));
        }
        let authority = ca("Cluster");
        let store = signed(&authority, &["127.0.0.1"], 2100);
        let (key, certificate) =
            store.split_at(store.find("-----BEGIN CERT").expect("a certificate"));
        fs::create_dir(dir.path().join("init")).expect("created");
        for (name, content) in [
            ("node.keystore", store.as_str()),
            ("node.key", key),
            ("node.crt", certificate),
            ("ca.crt", &authority.pem()),
            ("init/rack.id", "zone-a\n"),
            ("jaas.conf", include_str!("secured/jaas.conf")),
        ] {
            fs::write(dir.path().join(name), content).expect("written");
            text = text.replace(
                &format!("<{name}>"),
                &content.trim_end().replace('\n', "\\n\\\n"),
            );
        }
        fs::write(dir.path().join("server.properties"), text).expect("written");
        Self {
            dir,
            root,
            client_address: format!("127.0.0.1:{client_port}"),
        }
    }

    fn start(self, variables: &[(&str, &str)]) -> Node {
        let mut node = Node::run_with_variables(self.dir, variables);
        node.wait_for("is ready for clients");
        node.address = self.client_address;
        node
    }

    fn jvm_options(&self) -> String {
        let root = &self.root;
        format!(
            "-Xmx1G -Djava.security.auth.login.config={root}/jaas.conf \
             -Djavax.net.ssl.trustStore={root}/ca.crt"
        )
    }
}

fn highwater(arguments: &[&str], variables: &[(&str, &str)]) -> Output {
    let mut command = nodes::highwater();
    command.args(arguments).envs(variables.iter().copied());
    command.output().expect("it runs")
}

#[test]
fn node_starts_with_strimzi_and_bitnami_config_files() {
    for properties in [
        include_str!("secured/strimzi.properties"),
        include_str!("secured/bitnami-chart.properties"),
        include_str!("secured/bitnami-image.properties"),
    ] {
        Deployment::new(properties).start(&[
            ("CERTS_STORE_PASSWORD", "store-secret"),
            (
                "KAFKA_OPTS",
                "-Dcom.redhat.fips=false -javaagent:/agent.jar=/agent.properties",
            ),
        ]);
    }
}

#[test]
fn node_and_commands_use_the_jaas_file_and_the_jvm_trust_store() {
    let deployment = Deployment::new(include_str!("secured/jaas.properties"));
    let options = deployment.jvm_options();
    let node = deployment.start(&[("KAFKA_OPTS", &options)]);
    let list_topics = |extra_settings: &str| {
        let file = node.path("client.properties").display().to_string();
        fs::write(
            &file,
            format!("security.protocol=sasl_ssl\nsasl.mechanism=PLAIN\n{extra_settings}"),
        )
        .expect("written");
        let arguments = [
            "-b",
            &node.address,
            "--command-config",
            &file,
            "topic",
            "list",
        ];
        let output = highwater(
            &arguments,
            &[("KAFKA_OPTS", &options), ("PASSWORD", "hunter2")],
        );
        (
            output.status.success(),
            String::from_utf8_lossy(&output.stderr).into_owned(),
        )
    };
    let provider = format!(
        "config.providers=env\n\
         config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
         sasl.jaas.config={PLAIN} username=\"alice\" password=\"${{env:PASSWORD}}\";"
    );
    for accepted in ["", &provider] {
        let (succeeded, error) = list_topics(accepted);
        assert!(succeeded, "{error}");
    }
    // One user is commented out, and the other belongs to other listeners.
    for (user, password) in [("bob", "removed"), ("node", "n-secret")] {
        let (_, error) = list_topics(&format!(
            "sasl.jaas.config={PLAIN} username=\"{user}\" password=\"{password}\";"
        ));
        assert!(error.contains("Invalid username or password"), "{error}");
    }
}

#[test]
fn revocation_option_without_crl_fails_config_check_and_startup() {
    let deployment = Deployment::new(include_str!("secured/bitnami-image.properties"));
    let variables = [(
        "JAVA_TOOL_OPTIONS",
        "-Dcom.sun.net.ssl.checkRevocation=true",
    )];
    let expected = "com.sun.net.ssl.checkRevocation in JAVA_TOOL_OPTIONS is not supported";
    let file = format!("{}/server.properties", deployment.root);
    let check = highwater(&["config", "check", &file], &variables);
    let report = String::from_utf8_lossy(&check.stdout);
    assert_eq!(check.status.code(), Some(2), "{report}");
    assert!(
        report.contains(expected) && report.contains("highwater.ssl.crl.location"),
        "{report}"
    );
    Node::run_with_variables(deployment.dir, &variables).wait_for(expected);
}

#[test]
fn jaas_syntax_error_causes_no_follow_on_errors_in_config_check() {
    let deployment = Deployment::new(include_str!("secured/jaas.properties"));
    let jaas = include_str!("secured/jaas.conf").replacen("};", "}", 1);
    fs::write(deployment.dir.path().join("jaas.conf"), jaas).expect("written");
    let file = format!("{}/server.properties", deployment.root);
    let check = highwater(
        &["config", "check", &file],
        &[("KAFKA_OPTS", &deployment.jvm_options())],
    );
    let report = String::from_utf8_lossy(&check.stdout);
    assert!(
        report.contains("jaas.conf cannot be used: line 14: Expected a semicolon"),
        "{report}"
    );
    assert!(report.ends_with(": 1 error.\n"), "{report}");
}

#[test]
fn test_nodes_never_get_the_same_port() {
    let ports: std::collections::BTreeSet<u16> = (0..500).map(|_| free_port()).collect();
    assert_eq!(ports.len(), 500);
}
