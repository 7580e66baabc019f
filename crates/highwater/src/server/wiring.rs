//! Connects a node to the operating system: clock, disk, entropy, listeners, and the driver that runs it.

use std::fmt::Display;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use broker::ListenerSecurity;
use environment::{Clock as _, Endpoint};
use environment_os::{
    AskLogins, Bound, ConnectionLimits, Driver, DriverSettings, Ended, Hosted, ListenerSpec,
    NodeLogins, NodeTls, OsClock, OsDisk, OsEntropy, PeerLimits, raise_open_files_limit,
};
use partition_log::LogDirectory;
use settings::{BrokerConfig, ClientAuth, Properties};

use crate::server::certificates::{Certificates, Expiries};
use crate::server::dynamic_security::{self, OsSecurity, Restored};
use crate::server::http::{self, Sources};
use crate::server::lifecycle;
use crate::server::oauth::{FetchedKeys, OwnTokens};
use crate::server::request_metrics::{Watch, Watched};

mod check;
mod own_address;

use check::check;
pub(crate) use check::{check_all, check_token_keys};

/// Timeout for a graceful shutdown.
const STOP_GRACE: Duration = Duration::from_secs(30);

/// Returns the host name of this machine, or `localhost` if it is unknown.
pub(crate) fn host_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    match name.trim() {
        "" => "localhost".to_owned(),
        name => name.to_owned(),
    }
}

/// Returns the node ID stored in the log directories, if any.
// RENAME known_node stored_node_id
pub(crate) fn known_node(config: &BrokerConfig) -> Option<String> {
    config.log_dirs.iter().find_map(|directory| {
        let text = std::fs::read_to_string(directory.join("meta.properties")).ok()?;
        let properties = Properties::parse(&text).ok()?;
        properties
            .get("node.id")
            .or_else(|| properties.get("broker.id"))
            .map(str::to_owned)
    })
}

/// Runs a node until it receives a stop signal or fails.
pub(crate) fn run(mut config: BrokerConfig) -> Result<(), String> {
    lifecycle::on_start(&config);
    let clock = OsClock::new();
    let Restored { saved, warnings } = dynamic_security::restore(&mut config)?;
    saved.log_use();
    let found = check(&config);
    for warning in warnings.iter().chain(&found.warnings) {
        tracing::warn!("{warning}");
    }
    if !found.errors.is_empty() {
        return Err(found.errors.join("\n       "));
    }
    limit_open_logs(&mut config, raise_open_files_limit());
    let certificates = Arc::new(Certificates::open(&config)?);
    let tls = node_tls(&config, &certificates);
    let bound = bind(&mut config, &certificates)?;
    let at_startup = Arc::new(config.clone());
    let scraped = config.metrics_listener.as_ref();
    let scraped = scraped.map(|(host, port)| http::bind(host, *port));
    let scraped = scraped.transpose()?;
    let settings = driver_settings(&config);
    let listeners = config.listeners.iter().map(|it| it.name.clone());
    let watch = Arc::new(Watch::new(listeners.collect(), settings.data_workers));
    let (keys, tokens) = (FetchedKeys::default(), OwnTokens::begin(&config));
    keys.begin(&config);
    let ports = node::Ports {
        disk: Arc::new(OsDisk),
        entropy: Arc::new(OsEntropy),
        clock: Arc::new(clock),
        now: clock.now(),
        key_servers: Arc::new(keys),
        security: Arc::new(OsSecurity::new(Arc::clone(&certificates), saved)),
    };
    let (mut hosted, mut sources, kept) = host(config, &ports, bound, &watch)?;
    sources.certificates = certificates.expiries.clone();
    let security = sources.broker.as_ref().map(|it| it.listener_security());
    if !at_startup.secured_listeners().is_empty() {
        dynamic_security::start_reloading(certificates, security.clone()).map_err(text)?;
    }
    let logins = own_logins(Arc::clone(&at_startup), security.clone(), tokens);
    for hosted in &mut hosted {
        hosted.tls = tls.clone();
        hosted.logins = logins.clone();
    }
    if scraped.is_some() {
        watch_all(&mut hosted, &watch);
    }
    let driver = Driver::start(hosted, clock, settings).map_err(text)?;
    if let Some(listener) = scraped {
        let address = http::serve(listener, sources).map_err(text)?;
        tracing::info!("metrics are at http://{address}/metrics");
    }
    if !at_startup.roles.broker || driver.wait_for_ready() {
        let closed = security.map(|it| it.closed_listeners()).unwrap_or_default();
        lifecycle::on_ready(&lifecycle::describe_ready(&at_startup, &closed));
    }
    let ended = driver.wait();
    lifecycle::on_stopping();
    let clean = driver.stop(STOP_GRACE);
    drop(kept);
    match ended {
        Ended::Signal => {
            lifecycle::on_stopped(clean);
            Ok(())
        }
        Ended::Exit(reason) => Err(reason),
    }
}

/// Supplies the credentials for outgoing connections. They follow the dynamic settings if the node has a broker.
// RENAME own_logins outgoing_credentials
fn own_logins(
    at_startup: Arc<BrokerConfig>,
    security: Option<Arc<ListenerSecurity>>,
    tokens: OwnTokens,
) -> AskLogins {
    Arc::new(move || {
        let config = match &security {
            Some(security) => security.config(),
            None => Arc::clone(&at_startup),
        };
        tokens.complete(&config, node::node_logins(&config))
    })
}

/// Limits open log files to half of the process's file descriptors, leaving the rest for
/// connections.
fn limit_open_logs(config: &mut BrokerConfig, descriptors: u64) {
    let half = u32::try_from(descriptors / 2).unwrap_or(u32::MAX);
    let wanted = config.log.open_files_max;
    if half >= wanted {
        return;
    }
    config.log.open_files_max = half;
    tracing::warn!(
        "highwater.open.files.max is {half} instead of {wanted}, because this process may have only {descriptors} open files and \
         half of them are for connections. Raise the hard limit to {} or more (ulimit -Hn, LimitNOFILE of systemd)",
        u64::from(wanted) * 2
    );
}

/// Bound listeners, by role.
struct BoundListeners {
    broker: Vec<Bound>,
    controller: Vec<Bound>,
}

/// Binds all listeners, and records their actual ports in `config`.
fn bind(config: &mut BrokerConfig, certificates: &Certificates) -> Result<BoundListeners, String> {
    let mut bound_listeners = BoundListeners {
        broker: Vec::new(),
        controller: Vec::new(),
    };
    // An IPv6 listener may share its port with one at 0.0.0.0, which then has to fall back to IPv4.
    let mut listeners = config.listeners.clone();
    listeners.sort_by_key(|listener| listener.host == "0.0.0.0");
    for listener in listeners {
        let controllers = config.controller_listener_names.contains(&listener.name);
        let tls = config.tls.get(&listener.name);
        let privileged = config.is_node_listener(&listener.name);
        let spec = ListenerSpec {
            name: listener.name.as_str().into(),
            host: listener.host.clone(),
            port: listener.port,
            privileged,
            tls: certificates.accepting(&listener.name),
            has_sasl: listener.protocol.has_sasl(),
            names: tls.map(|tls| tls.names.clone()).unwrap_or_default().into(),
        };
        let shown = listener.to_string();
        let mut bound = Bound::bind(spec).map_err(|error| unbound("listeners", &shown, &error))?;
        config.note_bound_port(&listener.name, bound.address().port());
        let reported = match controllers {
            true => &config.advertised_controller_listeners,
            false => &config.advertised_listeners,
        };
        lifecycle::on_bound(&listener, reported, &bound);
        for reported in reported
            .iter()
            .filter(|reported| reported.name == listener.name)
        {
            bound.also_known_as(Endpoint {
                host: reported.host.clone(),
                port: reported.port,
            });
        }
        let tls = config.tls.get(&listener.name);
        let is_authenticated = listener.protocol.has_sasl()
            || tls.is_some_and(|tls| tls.client_auth == ClientAuth::Required);
        if privileged && !is_authenticated && !bound.address().ip().is_loopback() {
            tracing::warn!(
                "Listener {} ({}) has no authentication: any client can act as a broker. Restrict network access",
                listener.name,
                bound.address()
            );
        }
        if controllers {
            &mut bound_listeners.controller
        } else {
            &mut bound_listeners.broker
        }
        .push(bound);
    }
    Ok(bound_listeners)
}

/// Returns the TLS configuration for outgoing connections. In ZooKeeper mode, the controller is
/// reached through the inter-broker listener.
fn node_tls(config: &BrokerConfig, certificates: &Certificates) -> NodeTls {
    let brokers = certificates.connecting(&config.inter_broker_listener_name);
    let named = config.controller_listener_names.first();
    NodeTls {
        controllers: match named {
            Some(name) => certificates.connecting(name),
            None => brokers.clone(),
        },
        brokers,
    }
}

/// Returns the error message for a failure to bind `address`, which comes from the setting `key`.
// RENAME unbound bind_error_message
pub(crate) fn unbound(key: &str, address: &str, error: &std::io::Error) -> String {
    let (why, remedy) = match error.kind() {
        ErrorKind::AddrInUse => (
            "another process uses this port".to_owned(),
            format!("Stop that process (`ss -ltnp` shows it), or set another port in {key}"),
        ),
        ErrorKind::PermissionDenied => (
            "this user may not listen on ports below 1024".to_owned(),
            format!("Set a higher port in {key}, or give the service CAP_NET_BIND_SERVICE"),
        ),
        _ => (error.to_string(), format!("Correct {key}")),
    };
    format!("cannot listen on {address}: {why}. {remedy}")
}

fn driver_settings(config: &BrokerConfig) -> DriverSettings {
    let size = |bytes: u32| usize::try_from(bytes).unwrap_or(usize::MAX);
    let network = &config.network;
    let voters = config.quorum.voters.iter();
    let other_voters = voters.filter(|voter| voter.id != config.node_id);
    DriverSettings {
        connection_limits: ConnectionLimits {
            request_bytes_max: size(network.request_bytes_max),
            idle_max: network.idle_max.unwrap_or(Duration::MAX),
            login_bytes_max: size(network.login_bytes_max),
            refusal_delay: network.refused_login_delay,
            ..ConnectionLimits::default()
        },
        request_bytes_in_flight_max: network.queued_request_bytes_max,
        connections_max: size(network.connections_max),
        connections_per_ip_max: size(network.connections_per_ip_max),
        send_buffer_bytes: network.send_buffer_bytes,
        receive_buffer_bytes: network.receive_buffer_bytes,
        listen_backlog: network.listen_backlog,
        peer_limits: PeerLimits {
            dial_max: network.connect_timeout,
            ..PeerLimits::default()
        },
        prefetched_hosts: other_voters.map(|voter| voter.host.clone()).collect(),
        flush_parallelism: size(config.log.flush_parallelism),
        catch_signals: true,
        ..DriverSettings::default()
    }
}

/// Wraps each node to collect request metrics.
// RENAME watch_all add_request_metrics
fn watch_all(hosted: &mut [Hosted], watch: &Arc<Watch>) {
    for hosted in hosted {
        hosted.node = Arc::new(Watched {
            node: Arc::clone(&hosted.node),
            watch: Arc::clone(watch),
        });
    }
}

/// Log directories that belong to the process instead of one node. They are dropped last.
// RENAME Kept SharedDirectories
type Kept = Vec<LogDirectory>;

/// Makes the controller's listeners also known by its voter address. A controller without a
/// listener gets an in-memory one.
fn complete_controller_listeners(config: &BrokerConfig, listeners: &mut Vec<Bound>) {
    if let Some(endpoint) = node::in_memory_controller(config) {
        listeners.push(Bound::in_memory("CONTROLLER".into(), endpoint));
    }
    let own = |voter: &&settings::Voter| voter.id == config.node_id;
    for voter in config.quorum.voters.iter().filter(own) {
        for bound in &mut *listeners {
            bound.also_known_as(Endpoint {
                host: voter.host.clone(),
                port: voter.port,
            });
        }
    }
}

/// Assembles the broker and the controller, and gives each its listeners.
// RENAME host assemble_nodes
fn host(
    config: BrokerConfig,
    ports: &node::Ports,
    mut bound_listeners: BoundListeners,
    watch: &Arc<Watch>,
) -> Result<(Vec<Hosted>, Sources, Kept), String> {
    complete_controller_listeners(&config, &mut bound_listeners.controller);
    let sasl = config.sasl.clone();
    let mut assembled = node::assemble(config, ports).map_err(text)?;
    for warning in &assembled.warnings {
        tracing::warn!("{warning}");
    }
    lifecycle::on_directories(&assembled.log_dirs);
    let sources = Sources {
        broker: assembled.broker.clone(),
        controller: assembled.controller.as_ref().map(|it| it.node.clone()),
        watch: Arc::clone(watch),
        certificates: Expiries::default(),
    };
    if let (Some(node), Some(broker), Some(controller)) = (
        assembled.combined,
        &assembled.broker,
        &mut assembled.controller,
    ) {
        let hosted = Hosted {
            name: "node",
            node: node::guard_broker(node, broker, ports),
            first: std::mem::take(&mut controller.first),
            listeners: bound_listeners.broker,
            control: false,
            tls: NodeTls::default(),
            logins: Arc::new(NodeLogins::default),
        };
        return Ok((vec![hosted], sources, assembled.kept));
    }
    let mut hosted = Vec::new();
    // List the broker first so that it stops first. It needs a controller to hand over its
    // leaderships.
    hosted.extend(assembled.broker.as_ref().map(|broker| Hosted {
        name: "broker",
        node: node::guard_broker(broker.clone(), broker, ports),
        first: Vec::new(),
        listeners: bound_listeners.broker,
        control: false,
        tls: NodeTls::default(),
        logins: Arc::new(NodeLogins::default),
    }));
    hosted.extend(assembled.controller.map(|controller| Hosted {
        name: "controller",
        node: node::guard_controller(controller.node, sasl, assembled.broker.as_deref(), ports),
        first: controller.first,
        listeners: bound_listeners.controller,
        control: true,
        tls: NodeTls::default(),
        logins: Arc::new(NodeLogins::default),
    }));
    Ok((hosted, sources, assembled.kept))
}

fn text(error: impl Display) -> String {
    error.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_settings_are_passed_to_driver() {
        let text = "socket.send.buffer.bytes=30000\nsocket.receive.buffer.bytes=40000\nsocket.listen.backlog.size=7\n\
                    socket.connection.setup.timeout.ms=2500\nqueued.max.request.bytes=200000000\nhighwater.flush.parallelism=3\n";
        let properties = Properties::parse(text).expect("properties");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("settings");
        let settings = driver_settings(&config);
        assert_eq!(settings.send_buffer_bytes, Some(30_000));
        assert_eq!(settings.receive_buffer_bytes, Some(40_000));
        assert_eq!(settings.listen_backlog, 7);
        assert_eq!(settings.peer_limits.dial_max, Duration::from_millis(2500));
        assert_eq!(settings.request_bytes_in_flight_max, 200_000_000);
        assert_eq!(settings.flush_parallelism, 3);
    }
}
