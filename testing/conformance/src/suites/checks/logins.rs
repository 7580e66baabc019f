//! Checks SASL authentication for every client and mechanism, with valid and invalid credentials.

use super::authorization::AuthorizationServer;
use super::{Clients, expect};
use crate::Failure;
use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::target;
use crate::tools::{self, Java, Missing};

const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const USER: &str = "alice";
const PASSWORD: &str = "alice-secret";
const OAUTH_MODULE: &str =
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const MECHANISMS: &[&str] = &["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", OAUTH_MECHANISM];
/// Prefix of the JVM properties (`.urls`, `.files`) that list the URLs and files allowed in OAuth
/// settings.
const ALLOW_LIST_PROPERTY: &str = "org.apache.kafka.sasl.oauthbearer.allowed";
const OAUTH_MECHANISM: &str = "OAUTHBEARER";
/// Maximum length of client output in a failure message.
const MAX_OUTPUT_CHARS: usize = 300;

/// Builds a client command from the mechanism, user and password.
type ClientCommandBuilder<'a> = Box<dyn Fn(&str, &str, &str) -> Run + 'a>;

/// Starts a broker of the same implementation with SASL enabled and runs all clients against it.
pub(super) fn suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    let java = match &clients.java {
        Ok(java) => java,
        Err(missing) => return vec![Outcome::skipped("logins", missing)],
    };
    let server = AuthorizationServer::start(&target().join("brokers"));
    let started = server.and_then(|server| Ok((start_sasl_broker(broker, &server)?, server)));
    let (secure, server) = match started {
        Ok(started) => started,
        Err(reason) => return vec![Outcome::of::<()>("logins: a broker with SASL", Err(reason))],
    };
    let mut outcomes = vec![Outcome::of(
        "logins: kafka-configs makes users of SCRAM",
        create_scram_users(java, &secure),
    )];
    for (client, program) in programs(clients, &secure) {
        for mechanism in MECHANISMS {
            let forged = server.forged_token();
            let passwords = match *mechanism {
                OAUTH_MECHANISM => [
                    (&*server.token, "IN", "a token"),
                    (&forged, "REFUSED", "a forged token"),
                ],
                _ => [
                    (PASSWORD, "IN", "the right password"),
                    ("wrong", "REFUSED", "a wrong password"),
                ],
            };
            for (password, expected, description) in passwords {
                let name = format!("logins: {client}, {mechanism}, {description}");
                outcomes.push(match &program {
                    Ok(program) => {
                        let run = program(mechanism, USER, password).timeout_seconds(60);
                        Outcome::of(
                            name,
                            run.output()
                                .and_then(|it| expect_authentication(&it, expected)),
                        )
                    }
                    Err(missing) => Outcome::skipped(name, missing),
                });
            }
        }
    }
    outcomes
}

fn start_sasl_broker(template: &Broker, server: &AuthorizationServer) -> Result<Broker, Failure> {
    let plain = format!(
        "listener.name.plaintext.plain.sasl.jaas.config={PLAIN_MODULE} username=\"admin\" \
         password=\"admin-secret\" user_admin=\"admin-secret\" user_{USER}=\"{PASSWORD}\";"
    );
    let scram_setting = |hash: &str| {
        format!("listener.name.plaintext.scram-sha-{hash}.sasl.jaas.config={SCRAM_MODULE};")
    };
    let mechanism_settings = [
        scram_setting("256"),
        scram_setting("512"),
        format!("listener.name.plaintext.oauthbearer.sasl.jaas.config={OAUTH_MODULE};"),
        "listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=org.apache.kafka.\
         common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"
            .to_owned(),
        format!("sasl.oauthbearer.jwks.endpoint.url={}", server.jwks_url),
        format!("{ALLOW_LIST_PROPERTY}.urls={}", server.jwks_url),
        "sasl.oauthbearer.expected.audience=kafka".to_owned(),
        format!("sasl.oauthbearer.expected.issuer={}", server.issuer),
    ];
    let mut settings = vec![
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        &plain,
    ];
    settings.extend(mechanism_settings.iter().map(String::as_str));
    // Kafka reads this setting only from a JVM system property.
    let kind = match template.kind() {
        BrokerKind::Kafka(java) => BrokerKind::Kafka(
            java.with_option(format!("-D{ALLOW_LIST_PROPERTY}.urls={}", server.jwks_url)),
        ),
        ours @ BrokerKind::Highwater(_) => ours.clone(),
    };
    Broker::start(kind, &settings)
}

/// Writes a Java client properties file and returns its path.
fn write_client_config(broker: &Broker, mechanism: &str, user: &str, password: &str) -> String {
    let path = broker.data_dir().with_file_name("client.properties");
    let secret = match mechanism {
        OAUTH_MECHANISM => {
            let token = token_file(broker);
            drop(std::fs::write(&token, password));
            format!(
                "{OAUTH_MODULE};\nsasl.oauthbearer.token.endpoint.url=file://{token}\n\
                 sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"
            )
        }
        "PLAIN" => format!("{PLAIN_MODULE} username=\"{user}\" password=\"{password}\";"),
        _ => format!("{SCRAM_MODULE} username=\"{user}\" password=\"{password}\";"),
    };
    let text = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={secret}\n"
    );
    // A failed write surfaces when the client reads the file.
    drop(std::fs::write(&path, text));
    path.display().to_string()
}

fn token_file(broker: &Broker) -> String {
    let path = broker.data_dir().with_file_name("token");
    path.display().to_string()
}

/// Creates SCRAM credentials one mechanism at a time, because the tool cannot add both at once.
fn create_scram_users(java: &Java, broker: &Broker) -> Result<(), Failure> {
    let admin = write_client_config(broker, "PLAIN", "admin", "admin-secret");
    for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
        java.run("org.apache.kafka.tools.ConfigCommand")
            .args(["--bootstrap-server", &broker.bootstrap()])
            .args(["--command-config", &admin, "--entity-type", "users"])
            .args(["--entity-name", USER, "--alter", "--add-config"])
            .args([format!("{mechanism}=[password={PASSWORD}]")])
            .output()?
            .require_success()?;
    }
    Ok(())
}

/// Returns the program of each client library, by name.
fn programs<'a>(
    clients: &'a Clients,
    broker: &'a Broker,
) -> Vec<(&'static str, Result<ClientCommandBuilder<'a>, Missing>)> {
    let bootstrap = broker.bootstrap();
    let java = clients
        .java
        .as_ref()
        .map(|java| -> ClientCommandBuilder<'a> {
            Box::new(move |mechanism, user, password| {
                let file = write_client_config(broker, mechanism, user, password);
                let token = token_file(broker);
                let java = java
                    .with_option(format!("-D{ALLOW_LIST_PROPERTY}.urls=file://{token}"))
                    .with_option(format!("-D{ALLOW_LIST_PROPERTY}.files={token}"));
                java.run("org.apache.kafka.tools.TopicCommand")
                    .args(["--bootstrap-server", &broker.bootstrap()])
                    .args(["--command-config", &file, "--list"])
            })
        });
    let go_program = |word: &'static str| {
        let bootstrap = bootstrap.clone();
        clients
            .go
            .as_ref()
            .map(move |go| -> ClientCommandBuilder<'a> {
                Box::new(move |mechanism, user, password| {
                    go.run().args([word, &bootstrap, mechanism, user, password])
                })
            })
    };
    let python_program = |word: &'static str| {
        let bootstrap = bootstrap.clone();
        clients
            .python
            .as_ref()
            .map(move |python| -> ClientCommandBuilder<'a> {
                Box::new(move |mechanism, user, password| {
                    let words = [word, &bootstrap, mechanism, user, password];
                    python.run("login.py").args(words)
                })
            })
    };
    let node = {
        let bootstrap = bootstrap.clone();
        tools::node().map(move |node| -> ClientCommandBuilder<'a> {
            Box::new(move |mechanism, user, password| {
                let words = [&*bootstrap, mechanism, user, password];
                node.run("login.js").args(words)
            })
        })
    };
    vec![
        ("java", java.map_err(Clone::clone)),
        (
            "librdkafka",
            python_program("confluent").map_err(Clone::clone),
        ),
        ("franz-go", go_program("login").map_err(Clone::clone)),
        (
            "kafka-python",
            python_program("kafka-python").map_err(Clone::clone),
        ),
        ("sarama", go_program("login-sarama").map_err(Clone::clone)),
        ("kafkajs", node),
    ]
}

/// Checks that the client was accepted (`IN`) or rejected (`REFUSED`) as expected. The Java tools
/// report a rejection with their own messages.
fn expect_authentication(output: &Output, expected: &str) -> Result<(), Failure> {
    let text = output.combined_text();
    let is_rejected = [
        "REFUSED",
        "SaslAuthenticationException",
        "Authentication failed",
    ]
    .iter()
    .any(|words| text.contains(words));
    let actual = match (output.is_success(), is_rejected) {
        (_, true) => "REFUSED",
        (true, false) => "IN",
        (false, false) => return Err(output.failure_message()),
    };
    let excerpt: String = text.chars().take(MAX_OUTPUT_CHARS).collect();
    expect(actual == expected, format!("{actual}: {excerpt}"))
}
