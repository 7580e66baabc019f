//! The certificate, users and security settings of the soak test.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;

use rustls::{ClientConfig, RootCertStore};

use crate::Failure;

/// The user that may write. Its password, like the consumer's, is the name followed by `-secret`.
pub(super) const PRODUCER: &str = "producer";
/// The user that may read.
pub(super) const CONSUMER: &str = "consumer";

/// Writes a certificate into `folder`. Returns the settings of every node and the TLS configuration of clients.
pub(super) fn prepare(folder: &Path) -> Result<(String, Arc<ClientConfig>), Failure> {
    let client = create_certificate(folder)
        .map_err(|error| format!("cannot create a certificate: {error}"))?;
    let folder = folder.display();
    let modules = "org.apache.kafka.common.security";
    let scram = format!("scram-sha-512.sasl.jaas.config={modules}.scram.ScramLoginModule required");
    let users =
        format!("user_{PRODUCER}=\"{PRODUCER}-secret\" user_{CONSUMER}=\"{CONSUMER}-secret\"");
    let settings = format!(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL,SASL:SASL_SSL\n\
         inter.broker.listener.name=SASL\n\
         ssl.keystore.type=PEM\nssl.keystore.location={folder}/node.pem\n\
         ssl.truststore.type=PEM\nssl.truststore.location={folder}/trusted.pem\n\
         sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN\n\
         sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\n\
         sasl.mechanism.controller.protocol=SCRAM-SHA-512\n\
         listener.name.controller.sasl.enabled.mechanisms=SCRAM-SHA-512\n\
         listener.name.controller.{scram} username=\"controller\" password=\"controller-secret\";\n\
         listener.name.sasl.{scram} username=\"node\" password=\"node-secret\";\n\
         listener.name.sasl.plain.sasl.jaas.config={modules}.plain.PlainLoginModule required {users};"
    );
    Ok((settings, Arc::new(client)))
}

fn create_certificate(folder: &Path) -> Result<ClientConfig, Box<dyn Error>> {
    let node = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
    std::fs::write(folder.join("trusted.pem"), node.cert.pem())?;
    std::fs::write(
        folder.join("node.pem"),
        node.signing_key.serialize_pem() + &node.cert.pem(),
    )?;
    let mut roots = RootCertStore::empty();
    roots.add(node.cert.der().clone())?;
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    Ok(ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth())
}
