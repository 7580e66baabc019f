//! A node's process roles and the voters of the controller quorum.

use types::BrokerId;

use crate::broker::QuorumConfig;
use crate::error::ConfigError;
use crate::listeners::split_address;
use crate::node_listeners::NodeListeners;
use crate::read::SettingsReader;
use crate::setting::list;

/// The value of `process.roles`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Roles {
    /// Whether the node hosts partitions.
    pub broker: bool,
    /// Whether the node runs a controller.
    pub controller: bool,
}

/// A member of the controller quorum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Voter {
    /// The node ID. Negative for an entry of `controller.quorum.bootstrap.servers`, whose ID is
    /// unknown.
    pub id: BrokerId,
    pub host: String,
    pub port: u16,
}

impl QuorumConfig {
    /// Returns the configured voters, followed by the bootstrap servers at other addresses.
    pub fn controllers(&self) -> impl Iterator<Item = &Voter> {
        let is_voter = |server: &Voter| {
            let mut voters = self.voters.iter();
            voters.any(|it| (&it.host, it.port) == (&server.host, server.port))
        };
        let servers = self.bootstrap_servers.iter();
        self.voters
            .iter()
            .chain(servers.filter(move |it| !is_voter(it)))
    }
}

const VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";

pub(crate) fn parse_roles(value: Option<&str>) -> Roles {
    let has = |role| value.is_some_and(|value| list(value).any(|entry| entry == role));
    match value.is_none_or(|value| list(value).next().is_none()) {
        true => Roles {
            broker: true,
            controller: true,
        },
        false => Roles {
            broker: has("broker"),
            controller: has("controller"),
        },
    }
}

fn parse_voters(value: &str) -> Result<Vec<Voter>, ConfigError> {
    let mut voters: Vec<Voter> = Vec::new();
    for entry in list(value) {
        let reject = |reason| ConfigError::new(VOTERS, Some(entry), reason);
        let (id, address) = entry
            .split_once('@')
            .ok_or_else(|| reject("Expected id@host:port"))?;
        let id = id
            .parse()
            .map(BrokerId)
            .map_err(|_| reject("The id must be a number"))?;
        let (host, port) = split_address(address).ok_or_else(|| reject("Expected id@host:port"))?;
        if voters.iter().any(|voter| voter.id == id) {
            return Err(reject("Each voter must have a different id"));
        }
        voters.push(Voter {
            id,
            host: host.to_owned(),
            port,
        });
    }
    Ok(voters)
}

/// Parses the controller addresses that a node contacts first. Their IDs are unknown, so they are
/// numbered from -2 downwards, as in Kafka.
fn parse_bootstrap_servers(value: Option<&str>) -> Result<Vec<Voter>, ConfigError> {
    let servers = (2..)
        .zip(list(value.unwrap_or_default()))
        .map(|(number, server)| {
            let reject = || ConfigError::new(BOOTSTRAP, Some(server), "Expected host:port");
            let (host, port) = split_address(server).ok_or_else(reject)?;
            Ok(Voter {
                id: BrokerId(-number),
                host: host.to_owned(),
                port,
            })
        });
    servers.collect()
}

/// Returns the voters of a static quorum, and the bootstrap servers.
pub(crate) fn read_controllers(
    read: &SettingsReader<'_, '_>,
    node: BrokerId,
    roles: Roles,
    listeners: Option<&NodeListeners>,
) -> Result<(Vec<Voter>, Vec<Voter>), ConfigError> {
    let servers = parse_bootstrap_servers(read.static_text(BOOTSTRAP))?;
    let voters = resolve_voters(node, roles, read.static_text(VOTERS), &servers, listeners)?;
    Ok((voters, servers))
}

/// Determines the voters of a static quorum. There are none if the node finds its controllers
/// through `servers`. `listeners` are this node's listeners.
fn resolve_voters(
    node: BrokerId,
    roles: Roles,
    voters: Option<&str>,
    servers: &[Voter],
    listeners: Option<&NodeListeners>,
) -> Result<Vec<Voter>, ConfigError> {
    let configured = parse_voters(voters.unwrap_or_default())?;
    if !configured.is_empty() {
        let included = configured.iter().any(|voter| voter.id == node);
        return match (roles.controller, included) {
            (true, false) => Err(ConfigError::new(
                VOTERS,
                voters,
                format!(
                    "The node id {} of this controller must be among the voters",
                    node.0
                ),
            )
            .remedy(
                "Add it, or leave controller out of process.roles. To join a running cluster, set \
                 controller.quorum.bootstrap.servers instead of this key",
            )),
            (false, true) => Err(ConfigError::new(
                VOTERS,
                voters,
                format!(
                    "The node id {} of this broker must not be among the voters",
                    node.0
                ),
            )
            .remedy("Add controller to process.roles, or give this broker another node.id")),
            _ => Ok(configured),
        };
    }
    let is_own =
        |it: &Voter| listeners.is_none_or(|own| own.may_reach_controller(&it.host, it.port));
    let is_alone = roles.controller && matches!(servers, [server] if is_own(server));
    if !servers.is_empty() && !is_alone {
        return Ok(Vec::new());
    }
    if !roles.controller {
        return Err(ConfigError::new(
            VOTERS,
            None,
            "controller.quorum.voters is missing: this broker cannot find its controllers",
        )
        .remedy(
            "Name all controllers there, each as id@host:port, or some of them in \
             controller.quorum.bootstrap.servers, each as host:port",
        ));
    }
    let (host, port) = match servers.first() {
        Some(server) => (server.host.clone(), server.port),
        None => {
            let local = listeners.and_then(NodeListeners::controller_listener);
            local.map_or((String::new(), 0), |local| (local.host.clone(), local.port))
        }
    };
    Ok(vec![Voter {
        id: node,
        host,
        port,
    }])
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, Properties};

    #[test]
    fn broker_needs_only_controller_bootstrap_addresses() {
        let text = "node.id=4\n\
                    process.roles=broker\n\
                    controller.listener.names=CONTROLLER\n\
                    controller.quorum.bootstrap.servers=one:9093, two:9094\n";
        let properties = Properties::parse(text).expect("well formed");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("accepted");
        let controllers = config.quorum.controllers();
        let controllers: Vec<_> = controllers
            .map(|it| (it.id.0, it.host.as_str(), it.port))
            .collect();
        assert_eq!(controllers, [(-2, "one", 9093), (-3, "two", 9094)]);
    }

    fn is_sole_voter(roles: &str, listener: &str, server: &str) -> bool {
        let broker_listener = match roles {
            "controller" => "",
            _ => "PLAINTEXT://:9092,",
        };
        let text = format!(
            "node.id=2\n\
             process.roles={roles}\n\
             listeners={broker_listener}CONTROLLER://{listener}\n\
             controller.listener.names=CONTROLLER\n\
             controller.quorum.bootstrap.servers={server}\n"
        );
        let properties = Properties::parse(&text).expect("well formed");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("accepted");
        !config.quorum.voters.is_empty()
    }

    #[test]
    fn controller_starts_a_cluster_only_if_it_is_its_only_bootstrap_server() {
        for roles in ["controller", "broker,controller"] {
            for (listener, server) in [
                (":9093", "localhost:9093"),
                (":9093", "box.example.com:9093"),
                (":9093", "10.0.0.1:9093"),
                ("10.0.0.1:9093", "10.0.0.1:9093"),
                ("127.0.0.1:9093", "localhost:9093"),
            ] {
                assert!(is_sole_voter(roles, listener, server), "{server}");
            }
            for (listener, server) in [
                (":9093", "localhost:9094"),
                ("127.0.0.1:9093", "127.0.0.1:9094"),
                ("10.0.0.2:9093", "10.0.0.1:9093"),
                (":9093", "one:9093,two:9093"),
            ] {
                assert!(!is_sole_voter(roles, listener, server), "{server}");
            }
        }
    }
}
