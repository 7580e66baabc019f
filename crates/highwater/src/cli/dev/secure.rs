//! `highwater dev --secure`: generates the certificates, credentials and properties files for a
//! SASL_SSL cluster.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use authentication::{Hash, Mechanism};
use environment::Entropy as _;
use environment_os::OsEntropy;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

use crate::cli::Failure;

/// The user names for clients and for inter-node connections.
pub(super) const CLIENT_USER: &str = "admin";
const NODE_USER: &str = "node";
/// The SASL mechanisms of the client listener. [`CLIENT_USER`] uses PLAIN.
pub(super) const MECHANISMS: [Mechanism; 2] = [Mechanism::Scram(Hash::Sha512), Mechanism::Plain];
/// The subject alternative names of the node certificate.
const HOSTS: [&str; 2] = ["localhost", "127.0.0.1"];

/// The generated properties files of a secure cluster.
#[derive(Clone, Debug)]
pub(super) struct SecurityFiles {
    /// Client properties for `--command-config` and Kafka clients.
    pub(super) client: PathBuf,
    /// Security settings shared by all nodes.
    nodes: PathBuf,
}

impl SecurityFiles {
    fn in_directory(directory: &Path) -> Self {
        Self {
            client: directory.join("client.properties"),
            nodes: directory.join("security.properties"),
        }
    }

    /// Returns the files of an earlier run, if they exist.
    pub(super) fn find(directory: &Path) -> Option<Self> {
        let files = Self::in_directory(directory);
        files.nodes.exists().then_some(files)
    }

    /// Generates new certificates, passwords and properties files.
    pub(super) fn generate(directory: &Path) -> Result<Self, Failure> {
        let files = Self::in_directory(directory);
        let (authority, node) = (directory.join("ca.pem"), directory.join("node.pem"));
        let certificates = generate_certificates()
            .map_err(|error| Failure::failed(format!("cannot generate certificates: {error}")))?;
        write_private_file(&authority, &certificates.authority)?;
        write_private_file(&node, &certificates.node)?;
        let (client_password, node_password) = (generate_password(), generate_password());
        let authority = authority.display();
        let client = format!(
            "security.protocol=SASL_SSL\n\
             sasl.mechanism=PLAIN\n\
             sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
             username=\"{CLIENT_USER}\" password=\"{client_password}\";\n\
             ssl.truststore.type=PEM\n\
             ssl.truststore.location={authority}\n"
        );
        write_private_file(&files.client, &client)?;
        let scram = format!(
            "scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
             required username=\"{NODE_USER}\" password=\"{node_password}\";"
        );
        let mechanisms = MECHANISMS.map(Mechanism::name).join(",");
        let nodes = format!(
            "listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL\n\
             security.inter.broker.protocol=SASL_SSL\n\
             sasl.enabled.mechanisms={mechanisms}\n\
             listener.name.controller.sasl.enabled.mechanisms=SCRAM-SHA-512\n\
             sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\n\
             sasl.mechanism.controller.protocol=SCRAM-SHA-512\n\
             listener.name.sasl_ssl.{scram}\n\
             listener.name.controller.{scram}\n\
             listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
             required user_{CLIENT_USER}=\"{client_password}\";\n\
             ssl.keystore.type=PEM\n\
             ssl.keystore.location={}\n\
             ssl.truststore.type=PEM\n\
             ssl.truststore.location={authority}\n",
            node.display()
        );
        write_private_file(&files.nodes, &nodes)?;
        Ok(files)
    }

    /// Reads the security settings shared by all nodes.
    pub(super) fn settings(&self) -> Result<String, Failure> {
        Ok(fs::read_to_string(&self.nodes)?)
    }
}

/// PEM-encoded certificates.
struct Certificates {
    authority: String,
    /// The private key and certificate shared by all nodes.
    node: String,
}

fn generate_certificates() -> Result<Certificates, rcgen::Error> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
        .distinguished_name
        .push(DnType::CommonName, "highwater dev");
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
    let mut params = CertificateParams::new(HOSTS.map(str::to_owned).to_vec())?;
    params
        .distinguished_name
        .push(DnType::CommonName, NODE_USER);
    let key = KeyPair::generate()?;
    let certificate = params.signed_by(&key, &authority)?;
    Ok(Certificates {
        authority: authority.pem(),
        node: format!("{}{}", key.serialize_pem(), certificate.pem()),
    })
}

fn generate_password() -> String {
    let mut random = [0; 18];
    OsEntropy.fill(&mut random);
    authentication::nonce(&random)
}

/// Writes a file that only its owner may read.
fn write_private_file(path: &Path, text: &str) -> Result<(), Failure> {
    let mut options = OpenOptions::new();
    let mut file = options
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(path)?;
    Ok(file.write_all(text.as_bytes())?)
}
