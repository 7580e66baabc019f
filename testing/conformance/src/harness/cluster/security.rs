//! Clusters whose clients and nodes encrypt their connections, and may have to log in.
//!
//! Each broker keeps its plain listener, on which the checks ask for the state of the cluster.

use std::path::{Path, PathBuf};

use crate::Failure;
use crate::harness::brokers::Kind;
use crate::harness::process::Run;

/// The listener of clients, and of replication where that is protected too.
pub(super) const LISTENER: &str = "SECURE";
const MODULES: &str = "org.apache.kafka.common.security";
const CLIENT: (&str, &str) = ("client", "client-secret");

/// What protects the connections of a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Security {
    /// Nothing.
    Plaintext,
    /// TLS between clients and brokers.
    Ssl,
    /// TLS and logins everywhere, as `highwater dev --secure` has them: PLAIN for clients, and SCRAM between nodes.
    SaslSsl,
}

fn certificate(folder: &Path) -> PathBuf {
    folder.join("certificate.pem")
}

impl Security {
    /// What the names of reports end with.
    #[must_use]
    pub fn suffix(self) -> &'static str {
        match self {
            Self::Plaintext => "",
            Self::Ssl | Self::SaslSsl => "-secure",
        }
    }

    /// Creates a certificate for `hosts` in the folder of a cluster. Returns the settings of every node.
    pub(super) fn prepare(
        self,
        kind: &Kind,
        folder: &Path,
        hosts: Vec<String>,
    ) -> Result<String, Failure> {
        let (protocols, replication, logins) = match self {
            Self::Plaintext => return Ok(String::new()),
            Self::Ssl => ("SSL,CONTROLLER:PLAINTEXT", "PLAINTEXT", String::new()),
            Self::SaslSsl => ("SASL_SSL,CONTROLLER:SASL_SSL", LISTENER, logins(kind)),
        };
        let made = rcgen::generate_simple_self_signed(hosts).map_err(|error| error.to_string())?;
        let (trusted, own) = (certificate(folder), folder.join("key.pem"));
        std::fs::write(&trusted, made.cert.pem())
            .and_then(|()| {
                std::fs::write(&own, made.signing_key.serialize_pem() + &made.cert.pem())
            })
            .map_err(|error| format!("{}: {error}", folder.display()))?;
        Ok(format!(
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,{LISTENER}:{protocols}\n\
             inter.broker.listener.name={replication}\n\
             ssl.keystore.type=PEM\nssl.keystore.location={}\n\
             ssl.truststore.type=PEM\nssl.truststore.location={}\n{logins}",
            own.display(),
            trusted.display()
        ))
    }

    /// Gives a client program the certificate and the login of the cluster in `folder`.
    pub(super) fn admit(self, run: Run, folder: &Path) -> Run {
        let trusting = |run: Run| run.env("CLIENT_TRUSTS", certificate(folder));
        match self {
            Self::Plaintext => run,
            Self::Ssl => trusting(run),
            Self::SaslSsl => trusting(run)
                .env("CLIENT_USER", CLIENT.0)
                .env("CLIENT_PASSWORD", CLIENT.1),
        }
    }
}

fn logins(kind: &Kind) -> String {
    // Kafka's controllers cannot use SCRAM with each other.
    let between_nodes = if kind.is_ours() {
        "SCRAM-SHA-512"
    } else {
        "PLAIN"
    };
    let node = "required username=\"node\" password=\"node-secret\"";
    let (user, password) = CLIENT;
    let modules = [LISTENER, "CONTROLLER"].map(|listener| {
        let prefix = format!("listener.name.{}", listener.to_lowercase());
        format!(
            "{prefix}.scram-sha-512.sasl.jaas.config={MODULES}.scram.ScramLoginModule {node};\n\
             {prefix}.plain.sasl.jaas.config={MODULES}.plain.PlainLoginModule {node} user_node=\"node-secret\" user_{user}=\"{password}\";\n"
        )
    });
    format!(
        "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN\n\
         sasl.mechanism.inter.broker.protocol={between_nodes}\n\
         sasl.mechanism.controller.protocol={between_nodes}\n{}",
        modules.concat()
    )
}
