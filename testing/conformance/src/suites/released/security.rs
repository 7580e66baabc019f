//! ACLs, SCRAM users, quotas and a delegation token.

use std::time::Duration;

use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use protocol::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use serde_json::{Value, json};

use super::data::{binary_path, cli};
use super::{CENTURY_MS, check_error, write};
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::free_address;
use crate::harness::cluster::{Cluster, until};
use crate::harness::process::Run;

/// Commands whose JSON output is recorded.
pub(super) const QUERIES: [&[&str]; 3] = [&["acl", "list"], &["user", "list"], &["quota", "list"]];

const SECURITY_PACKAGE: &str = "org.apache.kafka.common.security";
/// The name, mechanism and password of each SCRAM user.
const USERS: [(&str, &str, &str); 2] = [
    ("alice", "SCRAM-SHA-512", "alice-secret"),
    ("bob", "SCRAM-SHA-256", "bob-secret"),
];
/// Changes to ACLs and quotas. The removals check that a deleted entry stays deleted.
const COMMANDS: [&str; 13] = [
    "acl add alice read,describe topic:long",
    "acl add alice read group:read --prefixed",
    "acl add bob all topic:le --prefixed",
    "acl add bob write transactional-id:*",
    "acl add * write topic:long --deny --host 192.0.2.7",
    "acl add bob describe topic:gzip",
    "acl remove bob describe topic:gzip",
    "quota set user:alice producer_byte_rate=1048576 consumer_byte_rate=2097152",
    "quota set client-id:reports request_percentage=50",
    "quota set ip:192.0.2.7 connection_creation_rate=10",
    "quota set user:bob producer_byte_rate=1024 controller_mutation_rate=5",
    "quota remove user:bob producer_byte_rate",
    "user remove carol",
];
const TIMEOUT: Duration = Duration::from_secs(60);

/// A SASL listener next to the plaintext listener, whose clients are super users.
#[derive(Debug)]
pub(super) struct SaslListener {
    address: String,
    /// Delegation tokens are not supported in ZooKeeper mode.
    has_tokens: bool,
}

impl SaslListener {
    /// Adds the listener and an authorizer to the only node of a cluster that has not started yet.
    pub(super) fn add(cluster: &mut Cluster, in_zookeeper: bool) -> Result<Self, Failure> {
        let address = free_address()?.to_string();
        let authorizer = match in_zookeeper {
            true => "kafka.security.authorizer.AclAuthorizer",
            false => "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        };
        let node = cluster.node(0)?;
        node.add_listener("SASL", &address)?;
        node.append_setting(&format!(
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT\n\
             sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512\n\
             listener.name.sasl.plain.sasl.jaas.config={SECURITY_PACKAGE}.plain.PlainLoginModule \
             required user_alice=\"plain-secret\";\n\
             authorizer.class.name={authorizer}\n\
             super.users=User:ANONYMOUS"
        ))?;
        let has_tokens = !in_zookeeper;
        if has_tokens {
            node.append_setting(&format!(
                "delegation.token.secret.key=token-secret\n\
                 delegation.token.expiry.time.ms={CENTURY_MS}\n\
                 delegation.token.max.lifetime.ms={CENTURY_MS}"
            ))?;
        }
        Ok(Self {
            address,
            has_tokens,
        })
    }

    /// Creates the users, ACLs, quotas and token.
    pub(super) fn fill(&self, cluster: &Cluster) -> Result<(), Failure> {
        let removed = ("carol", "SCRAM-SHA-512", "carol-secret");
        for (name, mechanism, password) in USERS.into_iter().chain([removed]) {
            let add = [
                "user",
                "add",
                name,
                "--mechanism",
                &mechanism.to_lowercase(),
            ];
            cli(cluster, &add, format!("{password}\n"))?;
        }
        for command in COMMANDS {
            let arguments: Vec<&str> = command.split(' ').collect();
            cli(cluster, &arguments, String::new())?;
        }
        if self.has_tokens {
            let request = CreateDelegationTokenRequest::default();
            let response = self.connect_as_alice()?.call(3, &request)?;
            check_error("CreateDelegationToken", response.error_code)?;
        }
        Ok(())
    }

    /// Authenticates with every stored credential, and returns the topics that each can see.
    pub(super) fn snapshot(&self, cluster: &Cluster) -> Result<Value, Failure> {
        let mut snapshot = json!({});
        for (name, mechanism, password) in USERS {
            let options = format!("username=\"{name}\" password=\"{password}\"");
            snapshot[name] = self.list_topics(cluster, mechanism, &options)?;
        }
        if self.has_tokens {
            snapshot["token"] = self.token_snapshot(cluster)?;
        }
        Ok(snapshot)
    }

    fn token_snapshot(&self, cluster: &Cluster) -> Result<Value, Failure> {
        let token = until(TIMEOUT, "the delegation token is listed", || {
            let request = DescribeDelegationTokenRequest { owners: None };
            let mut response = self.connect_as_alice()?.call(3, &request)?;
            check_error("DescribeDelegationToken", response.error_code)?;
            Ok(response.tokens.pop())
        })?;
        let encode = Run::new("base64").args(["--wrap=0"]);
        let hmac = encode
            .stdin(token.hmac.to_vec())
            .output()?
            .require_success()?
            .text();
        let id = &*token.token_id;
        let options = format!("username=\"{id}\" password=\"{hmac}\" tokenauth=\"true\"");
        Ok(json!({
            "id": id,
            "hmac_crc32c": crc32c::crc32c(&token.hmac),
            "owner": &*token.principal_name,
            "issue_timestamp": token.issue_timestamp,
            "expiry_timestamp": token.expiry_timestamp,
            "max_timestamp": token.max_timestamp,
            "topics": self.list_topics(cluster, "SCRAM-SHA-512", &options)?,
        }))
    }

    /// Runs `topic list` with the given options of the SCRAM login module.
    fn list_topics(
        &self,
        cluster: &Cluster,
        mechanism: &str,
        options: &str,
    ) -> Result<Value, Failure> {
        let file = cluster.dir().join("client.properties");
        let properties = format!(
            "security.protocol=SASL_PLAINTEXT\n\
             sasl.mechanism={mechanism}\n\
             sasl.jaas.config={SECURITY_PACKAGE}.scram.ScramLoginModule required {options};\n"
        );
        write(&file, &properties)?;
        let run = Run::new(binary_path(cluster)?)
            .args(["-b", &self.address, "-o", "json", "--command-config"])
            .args([&file])
            .args(["topic", "list"]);
        let text = run.output()?.require_success()?.text();
        serde_json::from_str(&text).map_err(|error| format!("topic list: {error}"))
    }

    /// Opens a connection that is authenticated with PLAIN, which needs no stored credential.
    fn connect_as_alice(&self) -> Result<Connection, Failure> {
        let mut connection = Connection::open(&self.address)?;
        let handshake = SaslHandshakeRequest {
            mechanism: "PLAIN".into(),
        };
        check_error("SaslHandshake", connection.call(1, &handshake)?.error_code)?;
        let authenticate = SaslAuthenticateRequest {
            auth_bytes: "\0alice\0plain-secret".into(),
        };
        let response = connection.call(2, &authenticate)?;
        check_error("SaslAuthenticate", response.error_code)?;
        Ok(connection)
    }
}
