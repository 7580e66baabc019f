//! Logins by SASL: each client with each mechanism that it has, once with the right password or token and once with a wrong one.

use super::authorization::Authorization;
use super::{Clients, expect};
use crate::Failure;
use crate::harness::brokers::{Broker, Kind};
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::target;
use crate::tools::{self, Java, Missing};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const USER: &str = "alice";
const PASSWORD: &str = "alice-secret";
const TOKENS: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const ALL: &[&str] = &["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", BEARER];
/// What URLs and files settings may name; `urls` or `files` follows.
const ALLOWED: &str = "org.apache.kafka.sasl.oauthbearer.allowed";
const BEARER: &str = "OAUTHBEARER";
/// Of what a client prints, this much is shown.
const SHOWN_CHARACTERS: usize = 300;

/// How a client program is called; none where the client is missing.
type Program<'a> = Box<dyn Fn(&str, &str, &str) -> Run + 'a>;

/// A broker of the same kind whose clients have to log in.
pub(super) fn suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    let java = match &clients.java {
        Ok(java) => java,
        Err(missing) => return vec![Outcome::skipped("logins", missing)],
    };
    let server = Authorization::start(&target().join("brokers"));
    let started = server.and_then(|server| Ok((start(broker, &server)?, server)));
    let (secure, server) = match started {
        Ok(started) => started,
        Err(why) => return vec![Outcome::of::<()>("logins: a broker with SASL", Err(why))],
    };
    let mut outcomes = vec![Outcome::of(
        "logins: kafka-configs makes users of SCRAM",
        make_users(java, &secure),
    )];
    for (client, mechanisms, program) in programs(clients, &secure) {
        for mechanism in mechanisms {
            let forged = server.forged();
            let passwords = match *mechanism {
                BEARER => [
                    (&*server.token, "IN", "a token"),
                    (&forged, "REFUSED", "a forged token"),
                ],
                _ => [
                    (PASSWORD, "IN", "the right password"),
                    ("wrong", "REFUSED", "a wrong password"),
                ],
            };
            for (password, expected, what) in passwords {
                let name = format!("logins: {client}, {mechanism}, {what}");
                outcomes.push(match &program {
                    Ok(program) => {
                        let run = program(mechanism, USER, password).limit_seconds(60);
                        Outcome::of(name, run.output().and_then(|it| says(&it, expected)))
                    }
                    Err(missing) => Outcome::skipped(name, missing),
                });
            }
        }
    }
    outcomes
}

fn start(beside: &Broker, server: &Authorization) -> Result<Broker, Failure> {
    let plain = format!(
        "listener.name.plaintext.plain.sasl.jaas.config={PLAIN} username=\"admin\" password=\"admin-secret\" \
         user_admin=\"admin-secret\" user_{USER}=\"{PASSWORD}\";"
    );
    let of_scram =
        |hash: &str| format!("listener.name.plaintext.scram-sha-{hash}.sasl.jaas.config={SCRAM};");
    let of_mechanisms = [
        of_scram("256"),
        of_scram("512"),
        format!("listener.name.plaintext.oauthbearer.sasl.jaas.config={TOKENS};"),
        "listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=\
         org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"
            .to_owned(),
        format!("sasl.oauthbearer.jwks.endpoint.url={}", server.keys),
        format!("{ALLOWED}.urls={}", server.keys),
        "sasl.oauthbearer.expected.audience=kafka".to_owned(),
        format!("sasl.oauthbearer.expected.issuer={}", server.issuer),
    ];
    let mut settings = vec![
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        &plain,
    ];
    settings.extend(of_mechanisms.iter().map(String::as_str));
    // Kafka reads this from the virtual machine alone.
    let kind = match beside.kind() {
        Kind::Kafka(java) => {
            Kind::Kafka(java.with_option(format!("-D{ALLOWED}.urls={}", server.keys)))
        }
        ours @ Kind::Highwater(_) => ours.clone(),
    };
    Broker::start(kind, &settings)
}

/// The settings of a Java client, in a file.
fn client_file(broker: &Broker, mechanism: &str, user: &str, password: &str) -> String {
    let path = broker.data().with_file_name("client.properties");
    let secret = match mechanism {
        BEARER => {
            let token = token_file(broker);
            drop(std::fs::write(&token, password));
            format!(
                "{TOKENS};\nsasl.oauthbearer.token.endpoint.url=file://{token}\n\
                 sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"
            )
        }
        "PLAIN" => format!("{PLAIN} username=\"{user}\" password=\"{password}\";"),
        _ => format!("{SCRAM} username=\"{user}\" password=\"{password}\";"),
    };
    let text = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={secret}\n"
    );
    // What cannot be written is found by who reads it.
    drop(std::fs::write(&path, text));
    path.display().to_string()
}

/// Where the token of a Java client is.
fn token_file(broker: &Broker) -> String {
    let path = broker.data().with_file_name("token");
    path.display().to_string()
}

/// One mechanism after the other: the tool cannot add both at once.
fn make_users(java: &Java, broker: &Broker) -> Result<(), Failure> {
    let admin = client_file(broker, "PLAIN", "admin", "admin-secret");
    for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
        java.run("org.apache.kafka.tools.ConfigCommand")
            .args(["--bootstrap-server", &broker.bootstrap()])
            .args(["--command-config", &admin, "--entity-type", "users"])
            .args(["--entity-name", USER, "--alter", "--add-config"])
            .args([format!("{mechanism}=[password={PASSWORD}]")])
            .output()?
            .success()?;
    }
    Ok(())
}

/// Each client with the mechanisms that it has.
fn programs<'a>(
    clients: &'a Clients,
    broker: &'a Broker,
) -> Vec<(
    &'static str,
    &'static [&'static str],
    Result<Program<'a>, Missing>,
)> {
    let bootstrap = broker.bootstrap();
    let java = clients.java.as_ref().map(|java| -> Program<'a> {
        Box::new(move |mechanism, user, password| {
            let file = client_file(broker, mechanism, user, password);
            let token = token_file(broker);
            let java = java
                .with_option(format!("-D{ALLOWED}.urls=file://{token}"))
                .with_option(format!("-D{ALLOWED}.files={token}"));
            java.run("org.apache.kafka.tools.TopicCommand")
                .args(["--bootstrap-server", &broker.bootstrap()])
                .args(["--command-config", &file, "--list"])
        })
    });
    let of_go = |word: &'static str| {
        let bootstrap = bootstrap.clone();
        clients.go.as_ref().map(move |go| -> Program<'a> {
            Box::new(move |mechanism, user, password| {
                go.run().args([word, &bootstrap, mechanism, user, password])
            })
        })
    };
    let of_python = |word: &'static str| {
        let bootstrap = bootstrap.clone();
        clients.python.as_ref().map(move |python| -> Program<'a> {
            Box::new(move |mechanism, user, password| {
                let words = [word, &bootstrap, mechanism, user, password];
                python.run("login.py").args(words)
            })
        })
    };
    let node = {
        let bootstrap = bootstrap.clone();
        tools::node().map(move |node| -> Program<'a> {
            Box::new(move |mechanism, user, password| {
                let words = [&*bootstrap, mechanism, user, password];
                node.run("login.js").args(words)
            })
        })
    };
    vec![
        ("java", ALL, java.map_err(Clone::clone)),
        (
            "librdkafka",
            ALL,
            of_python("confluent").map_err(Clone::clone),
        ),
        ("franz-go", ALL, of_go("login").map_err(Clone::clone)),
        (
            "kafka-python",
            ALL,
            of_python("kafka-python").map_err(Clone::clone),
        ),
        ("sarama", ALL, of_go("login-sarama").map_err(Clone::clone)),
        ("kafkajs", ALL, node),
    ]
}

/// Whether a client was let in or refused, as expected. The Java tools say so in their own words.
fn says(output: &Output, expected: &str) -> Result<(), Failure> {
    let text = output.all();
    let is_refused = [
        "REFUSED",
        "SaslAuthenticationException",
        "Authentication failed",
    ]
    .iter()
    .any(|words| text.contains(words));
    let said = match (output.is_success(), is_refused) {
        (_, true) => "REFUSED",
        (true, false) => "IN",
        (false, false) => return Err(output.complaint()),
    };
    let shown: String = text.chars().take(SHOWN_CHARACTERS).collect();
    expect(said == expected, format!("{said}: {shown}"))
}
