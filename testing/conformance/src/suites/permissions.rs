//! Compares authorization in Kafka and Highwater. A Java program sends the same requests to both
//! under the same ACLs. The other client libraries only check one allowed and one denied write.

mod clients;

use crate::Failure;
use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::process::Output;
use crate::tools::Java;

const LOGIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
/// `admin` is a super user, and `alice` is the principal whose permissions are tested.
const USERS: [&str; 3] = ["admin", "alice", "bob"];

/// Starts a broker, runs all cases against it and returns one result line per case.
pub fn run_cases(kind: &BrokerKind, java: &Java) -> Result<Vec<String>, Failure> {
    let users = USERS.map(|user| format!(" user_{user}=\"{user}-secret\""));
    let users = users.concat();
    let login = format!(
        "listener.name.plaintext.plain.sasl.jaas.config={LOGIN_MODULE} username=\"admin\" \
         password=\"admin-secret\"{users};"
    );
    let settings = [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        // The controller listener does not authenticate clients.
        "super.users=User:admin;User:ANONYMOUS",
        &login,
    ];
    let broker = Broker::start(kind.clone(), &settings)?;
    let run = java.run("Permissions").args([
        write_client_config(&broker, "admin")?,
        write_client_config(&broker, "alice")?,
        "User:alice".to_owned(),
        "User:bob".to_owned(),
    ]);
    let printed = run
        .timeout_seconds(900)
        .output()
        .and_then(Output::require_success)?;
    let mut results: Vec<_> = printed.text().lines().map(str::to_owned).collect();
    results.extend(clients::run_cases(&broker, java)?);
    Ok(results)
}

/// Writes a Java client properties file for `user` and returns its path.
fn write_client_config(broker: &Broker, user: &str) -> Result<String, Failure> {
    let text = format!(
        "bootstrap.servers={}\n\
         security.protocol=SASL_PLAINTEXT\n\
         sasl.mechanism=PLAIN\n\
         sasl.jaas.config={LOGIN_MODULE} username=\"{user}\" password=\"{user}-secret\";\n",
        broker.bootstrap()
    );
    let path = broker
        .data_dir()
        .with_file_name(format!("{user}.client.properties"));
    std::fs::write(&path, text).map_err(|error| error.to_string())?;
    Ok(path.display().to_string())
}

/// Returns the cases in which Highwater differs from Kafka, each with both results.
#[must_use]
pub fn differences(kafka: &[String], ours: &[String]) -> Vec<String> {
    let missing = "(no result)".to_owned();
    let both = (0..kafka.len().max(ours.len())).map(|at| {
        let result_at = |results: &[String]| results.get(at).unwrap_or(&missing).clone();
        (result_at(kafka), result_at(ours))
    });
    let differing = both.filter(|(kafka, ours)| kafka != ours);
    let messages = differing.map(|(kafka, ours)| format!("Kafka: {kafka}\n  Highwater: {ours}"));
    messages.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_and_missing_results_are_reported() {
        let lines = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        assert!(differences(&lines("a b"), &lines("a b")).is_empty());
        assert_eq!(differences(&lines("a b"), &lines("a c d")).len(), 2);
        assert_eq!(differences(&lines("a b"), &[]).len(), 2);
    }
}
