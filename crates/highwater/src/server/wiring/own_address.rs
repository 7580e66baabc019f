//! Checks that listener and bootstrap addresses belong to this machine where that is required.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket};

use serde_json::Value;
use settings::BrokerConfig;

use super::host_name;

const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";
const VOTERS: &str = "controller.quorum.voters";

/// The machine that a host name resolves to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HostLocation {
    This,
    Other,
    /// The name does not resolve.
    Unknown,
}

/// What a controller does whose only bootstrap server looks like its own address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bootstrap {
    /// The settings hold as they are.
    AsConfigured,
    /// The address is another node's, so this one joins that node's cluster.
    Join,
    /// The address is wrong, but the node has already led a cluster.
    Outdated,
    /// The address does not resolve, and nothing shows that the node is meant to join a cluster.
    Unresolved,
}

/// Keeps a new controller from starting its own cluster if its bootstrap server is another machine.
pub(super) fn join_if_bootstrap_is_remote(config: &mut BrokerConfig) {
    if classify(config, |host| locate_host(host, &host_name())) == Bootstrap::Join {
        config.quorum.voters.clear();
    }
}

/// Returns a warning or an error if the only bootstrap server of a controller is unusable.
pub(super) fn check_bootstrap(config: &BrokerConfig) -> Result<Option<String>, String> {
    let server = config.static_value(BOOTSTRAP).unwrap_or_default();
    match classify(config, |host| locate_host(host, &host_name())) {
        Bootstrap::AsConfigured | Bootstrap::Join => Ok(None),
        Bootstrap::Outdated => Ok(Some(format!(
            "{BOOTSTRAP}={server} is not an address of this machine: list the controller listeners \
             of all controllers there, including this one"
        ))),
        Bootstrap::Unresolved => Err(format!(
            "{BOOTSTRAP}={server} does not resolve, and {VOTERS} is not set. To join a cluster, \
             list its controllers in {BOOTSTRAP}; to begin a new cluster, set it to the controller \
             listener of this node"
        )),
    }
}

/// Returns an error for each listener whose host is not an address of this machine.
pub(super) fn check_listeners(config: &BrokerConfig) -> Vec<String> {
    let listeners = config.listeners.iter();
    let listeners = listeners.map(|it| ("listeners", format!("{}://", it.name), &it.host, it.port));
    let metrics = config.metrics_listener.iter();
    let metrics =
        metrics.map(|(host, port)| ("highwater.metrics.listener", String::new(), host, *port));
    let console = config.console.iter();
    let console = console.map(|it| {
        (
            "highwater.console.listener",
            String::new(),
            &it.host,
            it.port,
        )
    });
    let listener_error = |(key, name, host, port): (&str, String, &String, u16)| {
        let problem = bind_problem(host)?;
        let address = settings::format_address(host, port);
        Some(format!(
            "{key}={name}{address}: {host} {problem}. Set {key} to an address of this machine, or \
             to {name}0.0.0.0:{port} for all of them"
        ))
    };
    listeners
        .chain(metrics)
        .chain(console)
        .filter_map(listener_error)
        .collect()
}

/// Returns the reason why a listener cannot bind to `host`, or `None` if no problem is detected.
fn bind_problem(host: &str) -> Option<&'static str> {
    if host.is_empty() {
        return None;
    }
    let Ok(mut addresses) = (host, 0).to_socket_addrs() else {
        return Some("is a host name that does not resolve");
    };
    // Binding a UDP socket sends no packets.
    let is_elsewhere = |address: SocketAddr| {
        UdpSocket::bind(address).is_err_and(|error| error.kind() == ErrorKind::AddrNotAvailable)
    };
    addresses
        .all(is_elsewhere)
        .then_some("is not an address of this machine")
}

fn classify(config: &BrokerConfig, machine: impl Fn(&str) -> HostLocation) -> Bootstrap {
    let is_set = |key| {
        config
            .static_value(key)
            .is_some_and(|value| !value.is_empty())
    };
    let is_sole_controller =
        config.roles.controller && config.zookeeper.is_none() && !is_set(VOTERS);
    let server = config.quorum.voters.first();
    let Some(server) = server.filter(|_| is_sole_controller && is_set(BOOTSTRAP)) else {
        return Bootstrap::AsConfigured;
    };
    let host = server.host.as_str();
    let listeners = config.listeners.iter();
    let advertised = config.advertised_listeners.iter();
    let advertised = advertised.chain(&config.advertised_controller_listeners);
    let mut local_listeners = listeners.chain(advertised);
    if local_listeners.any(|listener| listener.host.eq_ignore_ascii_case(host)) {
        return Bootstrap::AsConfigured;
    }
    match machine(host) {
        HostLocation::This => Bootstrap::AsConfigured,
        _ if has_led_quorum(config) => Bootstrap::Outdated,
        HostLocation::Unknown if !is_formatted(config) && !config.quorum.joins_automatically => {
            Bootstrap::Unresolved
        }
        HostLocation::Other | HostLocation::Unknown => Bootstrap::Join,
    }
}

/// Returns whether this node has voted for itself or been the leader, as the only controller of a
/// cluster would have.
fn has_led_quorum(config: &BrokerConfig) -> bool {
    let log = config.metadata_log_dir.join("__cluster_metadata-0");
    let state = std::fs::read(log.join("quorum-state")).unwrap_or_default();
    let state: Value = serde_json::from_slice(&state).unwrap_or_default();
    let node_id = i64::from(config.node_id.0);
    ["leaderId", "votedId"]
        .iter()
        .any(|field| state[field].as_i64() == Some(node_id))
}

fn is_formatted(config: &BrokerConfig) -> bool {
    let mut directories = config.log_dirs.iter().chain([&config.metadata_log_dir]);
    directories.any(|directory| directory.join("meta.properties").exists())
}

/// Identifies a host by its name or its addresses. It is this machine only if all of its addresses
/// are local.
fn locate_host(host: &str, own_name: &str) -> HostLocation {
    let is_name = host.parse::<IpAddr>().is_err();
    if is_name && are_same_name(host, own_name) {
        return HostLocation::This;
    }
    let Ok(mut addresses) = (host, 0).to_socket_addrs() else {
        return HostLocation::Unknown;
    };
    // Binding succeeds only for local addresses, and sends no packets.
    let is_own =
        |address: SocketAddr| address.ip().is_loopback() || UdpSocket::bind(address).is_ok();
    match addresses.all(is_own) {
        true => HostLocation::This,
        false => HostLocation::Other,
    }
}

/// Returns whether two host names are equal, or one is the other without its domain.
fn are_same_name(one: &str, other: &str) -> bool {
    let (one, other) = (one.to_lowercase(), other.to_lowercase());
    let first_label = |name: &str| name.split('.').next().map(str::to_owned);
    one == other || first_label(&one).as_ref() == Some(&other) || first_label(&other) == Some(one)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use settings::Properties;

    use super::*;

    fn check_host(host: &str, directory: &Path, voters: &str) -> Bootstrap {
        let text = format!(
            "process.roles=broker,controller\n\
             node.id=1\n\
             listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
             controller.listener.names=CONTROLLER\n\
             log.dirs={}\n\
             controller.quorum.voters={voters}\n\
             controller.quorum.bootstrap.servers={host}:9093\n",
            directory.display()
        );
        let properties = Properties::parse(&text).expect("well formed");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("accepted");
        classify(&config, |host| match host {
            "alias" => HostLocation::This,
            "other" => HostLocation::Other,
            _ => HostLocation::Unknown,
        })
    }

    #[test]
    fn new_controller_with_remote_bootstrap_address_starts_no_cluster() {
        let directory = tempfile::tempdir().expect("a directory");
        let directory = directory.path();
        for host in ["box", "BOX", "alias"] {
            assert_eq!(
                check_host(host, directory, ""),
                Bootstrap::AsConfigured,
                "{host}"
            );
        }
        for (host, expected) in [
            ("other", Bootstrap::Join),
            ("unknown", Bootstrap::Unresolved),
        ] {
            assert_eq!(check_host(host, directory, ""), expected);
            assert_eq!(
                check_host(host, directory, "1@localhost:9093"),
                Bootstrap::AsConfigured
            );
        }
        std::fs::write(directory.join("meta.properties"), "node.id=1\n").expect("written");
        assert_eq!(check_host("unknown", directory, ""), Bootstrap::Join);
    }

    #[test]
    fn former_leader_starts_despite_remote_bootstrap_address() {
        let directory = tempfile::tempdir().expect("a directory");
        let directory = directory.path();
        let log = directory.join("__cluster_metadata-0");
        std::fs::create_dir(&log).expect("created");
        let write_leader = |id| {
            let state = format!("{{\"leaderId\":{id},\"leaderEpoch\":3,\"votedId\":-1}}");
            std::fs::write(log.join("quorum-state"), state).expect("written");
        };
        write_leader(2);
        assert_eq!(check_host("other", directory, ""), Bootstrap::Join);
        write_leader(1);
        assert_eq!(check_host("other", directory, ""), Bootstrap::Outdated);
    }

    #[test]
    fn listener_requires_local_address() {
        for host in ["", "0.0.0.0", "127.0.0.1", "localhost"] {
            assert_eq!(bind_problem(host), None, "{host}");
        }
        // A documentation address (RFC 5737), and a name that never resolves (RFC 6761).
        for host in ["192.0.2.1", "broker.invalid"] {
            assert!(bind_problem(host).is_some(), "{host}");
        }
    }

    #[test]
    fn loopback_and_own_host_name_are_local() {
        for host in ["localhost", "127.0.0.1", "::1", "box", "box.example", "Box"] {
            assert_eq!(locate_host(host, "box"), HostLocation::This, "{host}");
        }
        assert_eq!(locate_host("box", "box.example"), HostLocation::This);
        assert!(!are_same_name("box.one.example", "box.two.example"));
    }
}
