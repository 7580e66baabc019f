//! TLS and SASL configuration for test clusters.
//!
//! Each broker keeps its plaintext listener, which the checks use to inspect the cluster.

use std::path::{Path, PathBuf};

use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::process::Run;

/// Name of the secure listener. Clients use it, and so does replication with [`Security::SaslSsl`].
pub(super) const SECURE_LISTENER: &str = "SECURE";
const SECURITY_PACKAGE: &str = "org.apache.kafka.common.security";
const CLIENT_USER: &str = "client";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Security {
    Plaintext,
    /// TLS between clients and brokers.
    Ssl,
    /// TLS and SASL on client and inter-node connections, as in `highwater dev --secure`: PLAIN for
    /// clients and SCRAM between nodes.
    SaslSsl,
}

fn certificate_path(dir: &Path) -> PathBuf {
    dir.join("certificate.pem")
}

impl Security {
    /// Creates a certificate for `hosts` in the cluster's directory, and returns the settings for
    /// all nodes.
    pub(super) fn prepare(
        self,
        kind: &BrokerKind,
        dir: &Path,
        hosts: Vec<String>,
    ) -> Result<String, Failure> {
        let (protocols, replication, sasl) = match self {
            Self::Plaintext => return Ok(String::new()),
            Self::Ssl => ("SSL,CONTROLLER:PLAINTEXT", "PLAINTEXT", String::new()),
            Self::SaslSsl => (
                "SASL_SSL,CONTROLLER:SASL_SSL",
                SECURE_LISTENER,
                sasl_settings(kind),
            ),
        };
        let (tls, _) = create_certificate(dir, hosts)?;
        Ok(format!(
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,{SECURE_LISTENER}:{protocols}\n\
             inter.broker.listener.name={replication}\n\
             {tls}{sasl}"
        ))
    }

    /// Passes the cluster's certificate and the client credentials to a client program.
    pub(super) fn configure_client(self, run: Run, dir: &Path) -> Run {
        let with_truststore = |run: Run| run.env("CLIENT_TRUSTS", certificate_path(dir));
        match self {
            Self::Plaintext => run,
            Self::Ssl => with_truststore(run),
            Self::SaslSsl => with_truststore(run)
                .env("CLIENT_USER", CLIENT_USER)
                .env("CLIENT_PASSWORD", format!("{CLIENT_USER}-secret")),
        }
    }
}

fn sasl_settings(kind: &BrokerKind) -> String {
    // Kafka's controllers cannot use SCRAM with each other.
    let between_nodes = if kind.is_highwater() {
        "SCRAM-SHA-512"
    } else {
        "PLAIN"
    };
    let users = ["node", CLIENT_USER];
    let modules =
        [SECURE_LISTENER, "CONTROLLER"].map(|listener| jaas_settings(listener, "node", &users));
    mechanism_settings(between_nodes) + &modules.concat()
}

/// Writes a self-signed certificate and its key to `dir`. Returns the `ssl.*` settings that make a
/// node present and trust it, and the certificate.
pub(crate) fn create_certificate(
    dir: &Path,
    hosts: Vec<String>,
) -> Result<(String, rcgen::Certificate), Failure> {
    let generated = rcgen::generate_simple_self_signed(hosts).map_err(|error| error.to_string())?;
    let (truststore, keystore) = (certificate_path(dir), dir.join("key.pem"));
    let pem = generated.cert.pem();
    std::fs::write(&truststore, &pem)
        .and_then(|()| std::fs::write(&keystore, generated.signing_key.serialize_pem() + &pem))
        .map_err(|error| format!("{}: {error}", dir.display()))?;
    let settings = format!(
        "ssl.keystore.type=PEM\n\
         ssl.keystore.location={}\n\
         ssl.truststore.type=PEM\n\
         ssl.truststore.location={}\n",
        keystore.display(),
        truststore.display()
    );
    Ok((settings, generated.cert))
}

/// Returns the settings that enable SCRAM and PLAIN, and select the mechanism between nodes.
pub(crate) fn mechanism_settings(between_nodes: &str) -> String {
    format!(
        "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN\n\
         sasl.mechanism.inter.broker.protocol={between_nodes}\n\
         sasl.mechanism.controller.protocol={between_nodes}\n"
    )
}

/// Returns a listener's JAAS settings: nodes authenticate as `node_user`, and `plain_users` may use
/// PLAIN. Each password is the user name followed by `-secret`.
pub(crate) fn jaas_settings(listener: &str, node_user: &str, plain_users: &[&str]) -> String {
    let prefix = format!("listener.name.{}", listener.to_lowercase());
    let login = format!("username=\"{node_user}\" password=\"{node_user}-secret\"");
    let mut settings = format!(
        "{prefix}.scram-sha-512.sasl.jaas.config={SECURITY_PACKAGE}.scram.ScramLoginModule \
         required {login};\n"
    );
    if !plain_users.is_empty() {
        // Include the node's own credentials only if it is one of the PLAIN users.
        let login = plain_users.contains(&node_user).then_some(login);
        let users = plain_users
            .iter()
            .map(|user| format!("user_{user}=\"{user}-secret\""));
        let options = login.into_iter().chain(users).collect::<Vec<_>>().join(" ");
        settings += &format!(
            "{prefix}.plain.sasl.jaas.config={SECURITY_PACKAGE}.plain.PlainLoginModule required \
             {options};\n"
        );
    }
    settings
}
