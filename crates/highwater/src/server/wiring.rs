//! Connects a node to the operating system: clock, disk, entropy, listeners, and the driver that
//! runs it.

use std::fmt::Display;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use broker::ListenerSecurity;
use environment::{Clock as _, Endpoint};
use environment_os::{
    BoundListener, ConnectionLimits, CredentialsProvider, Driver, DriverSettings, ExitReason,
    HostedNodeSpec, ListenerSpec, NodeCredentials, NodeTls, OsClock, OsDisk, OsEntropy, PeerLimits,
    raise_open_files_limit,
};
use node::StopChecker;
use partition_log::LogDirectory;
use settings::{BrokerConfig, ClientAuth, Properties};

use crate::server::certificates::{CertificateExpiries, Certificates};
use crate::server::console::BoundConsole;
use crate::server::dynamic_security::{self, OsSecurity, RestoredSettings};
use crate::server::http::{HttpServer, MetricSources};
use crate::server::lifecycle;
use crate::server::oauth::{KeySetCache, NodeTokens};
use crate::server::request_metrics::{MeteredNode, RequestMetrics};

mod check;
mod own_address;

use check::check;
pub(crate) use check::{check_all, check_token_keys, offline_environment};

const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the host name of this machine, or `localhost` if it is unknown.
pub(crate) fn host_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    match name.trim() {
        "" => "localhost".to_owned(),
        name => name.to_owned(),
    }
}

/// Returns the node ID stored in the log directories, if any.
pub(crate) fn stored_node_id(config: &BrokerConfig) -> Option<String> {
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
    let RestoredSettings { saved, warnings } = dynamic_security::restore(&mut config)?;
    saved.log_if_present();
    own_address::join_if_bootstrap_is_remote(&mut config);
    validate_config(&config, &warnings)?;
    limit_open_logs(&mut config, raise_open_files_limit());
    let certificates = Arc::new(Certificates::open(&config)?);
    let tls = node_tls(&config, &certificates);
    let bound = bind(&mut config, &certificates)?;
    let at_startup = Arc::new(config.clone());
    let http = start_http_server(&config)?;
    let console = BoundConsole::bind(&config, &certificates)?;
    let settings = driver_settings(&config)?;
    let listeners = config.listeners.iter().map(|it| it.name.clone());
    let request_metrics = Arc::new(RequestMetrics::new(
        listeners.collect(),
        settings.data_workers,
    ));
    let (keys, tokens) = (KeySetCache::default(), NodeTokens::start(&config));
    keys.preload(&config);
    let environment = node::NodeEnvironment {
        disk: Arc::new(OsDisk),
        entropy: Arc::new(OsEntropy),
        clock: Arc::new(clock),
        now: clock.now(),
        key_servers: Arc::new(keys),
        security: Arc::new(OsSecurity::new(Arc::clone(&certificates), saved)),
        diagnostics: Some(Arc::new(super::log_levels::ProcessDiagnostics)),
    };
    let (mut hosted, mut sources, shared_directories) =
        assemble_nodes(config, &environment, bound, &request_metrics)?;
    sources.certificates = certificates.expiries.clone();
    let console = console.zip(sources.broker.clone());
    let security = sources.broker.as_ref().map(|it| it.listener_security());
    if !at_startup.secured_listeners().is_empty() {
        dynamic_security::start_reloading(certificates, security.clone())
            .map_err(error_to_string)?;
    }
    let credentials = outgoing_credentials(Arc::clone(&at_startup), security.clone(), tokens);
    let mut stop_checker = None;
    if let Some(http) = &http {
        add_request_metrics(&mut hosted, &request_metrics);
        stop_checker = Some(add_stop_checker(&mut hosted, &at_startup, &sources));
        http.on_assembled(sources);
    }
    for hosted in &mut hosted {
        hosted.tls = tls.clone();
        hosted.credentials = credentials.clone();
    }
    let driver = Driver::start(hosted, clock, settings).map_err(error_to_string)?;
    if let (Some(http), Some((checker, index))) = (&http, stop_checker) {
        http.on_started(driver.handle(), checker, index);
    }
    if !at_startup.roles.broker || driver.wait_for_ready() {
        http.iter().for_each(HttpServer::on_serving);
        if let Some((console, broker)) = console {
            console.start(broker);
        }
        let closed = security.map(|it| it.closed_listeners()).unwrap_or_default();
        lifecycle::on_ready(&lifecycle::describe_ready(&at_startup, &closed));
    }
    run_until_exit(driver, http.as_ref(), shared_directories)
}

/// Waits for a stop signal or a failure, and then shuts the node down.
fn run_until_exit(
    driver: Driver,
    http: Option<&HttpServer>,
    shared_directories: SharedDirectories,
) -> Result<(), String> {
    let exit_reason = driver.wait();
    http.into_iter().for_each(HttpServer::on_stopping);
    lifecycle::on_stopping();
    let clean = driver.stop(SHUTDOWN_TIMEOUT);
    drop(shared_directories);
    match exit_reason {
        ExitReason::Signal => {
            lifecycle::on_stopped(clean);
            Ok(())
        }
        ExitReason::Exit(reason) => Err(reason),
    }
}

fn start_http_server(config: &BrokerConfig) -> Result<Option<HttpServer>, String> {
    let Some((host, port)) = &config.metrics_listener else {
        return Ok(None);
    };
    let server = HttpServer::start(host, *port)?;
    tracing::info!("metrics are at http://{}/metrics", server.address);
    Ok(Some(server))
}

/// Adds the node behind `/can-stop`, and returns it with its index.
fn add_stop_checker(
    hosted: &mut Vec<HostedNodeSpec>,
    config: &BrokerConfig,
    sources: &MetricSources,
) -> (Arc<StopChecker>, usize) {
    let (broker, controller) = (sources.broker.clone(), sources.controller.clone());
    let checker = Arc::new(StopChecker::new(config.node_id, broker, controller));
    hosted.push(HostedNodeSpec {
        name: "can-stop",
        node: checker.clone(),
        initial_outputs: Vec::new(),
        listeners: Vec::new(),
        uses_control_thread: false,
        tls: NodeTls::default(),
        credentials: Arc::new(NodeCredentials::default),
    });
    (checker, hosted.len() - 1)
}

/// Logs `warnings` and the configuration's own warnings. Fails if the configuration has errors.
fn validate_config(config: &BrokerConfig, warnings: &[String]) -> Result<(), String> {
    let findings = check(config);
    for warning in warnings.iter().chain(&findings.warnings) {
        tracing::warn!("{warning}");
    }
    if !findings.errors.is_empty() {
        return Err(findings.errors.join("\n       "));
    }
    Ok(())
}

/// Returns the provider of credentials for outgoing connections. If the node has a broker, the
/// credentials reflect its dynamic settings.
fn outgoing_credentials(
    at_startup: Arc<BrokerConfig>,
    security: Option<Arc<ListenerSecurity>>,
    tokens: NodeTokens,
) -> CredentialsProvider {
    Arc::new(move || {
        let config = match &security {
            Some(security) => security.config(),
            None => Arc::clone(&at_startup),
        };
        tokens.add_tokens(&config, node::node_credentials(&config))
    })
}

/// Limits open log files to half of the process's file descriptors, leaving the rest for
/// connections.
fn limit_open_logs(config: &mut BrokerConfig, descriptors: u64) {
    let half = u32::try_from(descriptors / 2).unwrap_or(u32::MAX);
    let configured = config.log.open_files_max;
    if half >= configured {
        return;
    }
    config.log.open_files_max = half;
    tracing::warn!(
        "highwater.open.files.max is {half} instead of {configured}, because this process may have \
         only {descriptors} open files and half of them are for connections. Raise the hard limit \
         to {} or more (ulimit -Hn, LimitNOFILE of systemd)",
        u64::from(configured) * 2
    );
}

/// Bound listeners, by role.
struct BoundListeners {
    broker: Vec<BoundListener>,
    controller: Vec<BoundListener>,
}

/// Binds all listeners, and records their actual ports in `config`.
fn bind(config: &mut BrokerConfig, certificates: &Certificates) -> Result<BoundListeners, String> {
    let mut bound_listeners = BoundListeners {
        broker: Vec::new(),
        controller: Vec::new(),
    };
    // Bind 0.0.0.0 last, because it needs an IPv4-only socket if an IPv6 listener already uses
    // the same port.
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
            tls: certificates.server_config(&listener.name),
            has_sasl: listener.protocol.has_sasl(),
            name_rules: tls.map(|tls| tls.names.clone()).unwrap_or_default().into(),
        };
        let address = listener.to_string();
        let mut bound = BoundListener::bind(spec)
            .map_err(|error| bind_error_message("listeners", &address, &error))?;
        config.set_bound_port(&listener.name, bound.address().port());
        let advertised = match controllers {
            true => &config.advertised_controller_listeners,
            false => &config.advertised_listeners,
        };
        lifecycle::on_bound(&listener, advertised, &bound);
        for advertised in advertised
            .iter()
            .filter(|advertised| advertised.name == listener.name)
        {
            bound.add_alias(Endpoint {
                host: advertised.host.clone(),
                port: advertised.port,
            });
        }
        let tls = config.tls.get(&listener.name);
        let is_authenticated = listener.protocol.has_sasl()
            || tls.is_some_and(|tls| tls.client_auth == ClientAuth::Required);
        if privileged && !is_authenticated && !bound.address().ip().is_loopback() {
            tracing::warn!(
                "Listener {} ({}) has no authentication: any client can act as a broker. Restrict \
                 network access",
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
    let brokers = certificates.client_config(&config.inter_broker_listener_name);
    let controller_listener = config.controller_listener_names.first();
    NodeTls {
        controllers: match controller_listener {
            Some(name) => certificates.client_config(name),
            None => brokers.clone(),
        },
        brokers,
    }
}

/// Returns the error message for a failure to bind `address`, which comes from the setting `key`.
pub(crate) fn bind_error_message(key: &str, address: &str, error: &std::io::Error) -> String {
    let (reason, remedy) = match error.kind() {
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
    format!("cannot listen on {address}: {reason}. {remedy}")
}

fn driver_settings(config: &BrokerConfig) -> Result<DriverSettings, String> {
    let size = |bytes: u32| usize::try_from(bytes).unwrap_or(usize::MAX);
    let network = &config.network;
    let voters = config.quorum.controllers();
    let other_voters = voters.filter(|voter| voter.id != config.node_id);
    let store = config.object_store.as_ref().map(super::object_store::open);
    Ok(DriverSettings {
        connection_limits: ConnectionLimits {
            request_bytes_max: size(network.request_bytes_max),
            idle_timeout: network.idle_max.unwrap_or(Duration::MAX),
            unauthenticated_bytes_max: size(network.unauthenticated_request_bytes_max),
            failed_authentication_delay: network.failed_authentication_delay,
            ..ConnectionLimits::default()
        },
        request_bytes_in_flight_max: network.queued_request_bytes_max,
        connections_max: size(network.connections_max),
        connections_per_ip_max: size(network.connections_per_ip_max),
        send_buffer_bytes: network.send_buffer_bytes,
        receive_buffer_bytes: network.receive_buffer_bytes,
        listen_backlog: network.listen_backlog,
        peer_limits: PeerLimits {
            dial_timeout: network.connect_timeout,
            ..PeerLimits::default()
        },
        prefetched_hosts: other_voters.map(|voter| voter.host.clone()).collect(),
        flush_parallelism: size(config.log.flush_parallelism),
        catch_signals: true,
        store: store.transpose()?.map(Arc::new),
        ..DriverSettings::default()
    })
}

/// Wraps each node to collect request metrics.
fn add_request_metrics(hosted: &mut [HostedNodeSpec], request_metrics: &Arc<RequestMetrics>) {
    for hosted in hosted {
        hosted.node = Arc::new(MeteredNode {
            node: Arc::clone(&hosted.node),
            metrics: Arc::clone(request_metrics),
        });
    }
}

/// Log directories that belong to the process instead of one node. They are dropped last.
type SharedDirectories = Vec<LogDirectory>;

/// Adds the controller's voter address as an alias of its listeners. A controller without a
/// listener gets an in-memory one.
fn complete_controller_listeners(config: &BrokerConfig, listeners: &mut Vec<BoundListener>) {
    if let Some(endpoint) = node::in_memory_controller(config) {
        listeners.push(BoundListener::in_memory("CONTROLLER".into(), endpoint));
        // The voter address is then the broker's own, which must keep reaching the broker.
        return;
    }
    let is_this_node = |voter: &&settings::Voter| voter.id == config.node_id;
    for voter in config.quorum.voters.iter().filter(is_this_node) {
        for bound in &mut *listeners {
            bound.add_alias(Endpoint {
                host: voter.host.clone(),
                port: voter.port,
            });
        }
    }
}

/// Assembles the broker and the controller, and gives each its listeners.
fn assemble_nodes(
    config: BrokerConfig,
    environment: &node::NodeEnvironment,
    mut bound_listeners: BoundListeners,
    request_metrics: &Arc<RequestMetrics>,
) -> Result<(Vec<HostedNodeSpec>, MetricSources, SharedDirectories), String> {
    complete_controller_listeners(&config, &mut bound_listeners.controller);
    let sasl = config.sasl.clone();
    let mut assembled = node::assemble(config, environment).map_err(error_to_string)?;
    for warning in &assembled.warnings {
        tracing::warn!("{warning}");
    }
    lifecycle::on_directories_opened(&assembled.log_dirs);
    let sources = MetricSources {
        broker: assembled.broker.clone(),
        controller: assembled.controller.as_ref().map(|it| it.node.clone()),
        requests: Arc::clone(request_metrics),
        certificates: CertificateExpiries::default(),
    };
    if let (Some(node), Some(broker), Some(controller)) = (
        assembled.combined,
        &assembled.broker,
        &mut assembled.controller,
    ) {
        let hosted = HostedNodeSpec {
            name: "node",
            node: node::guard_broker(node, broker, environment),
            initial_outputs: std::mem::take(&mut controller.initial_outputs),
            listeners: bound_listeners.broker,
            uses_control_thread: false,
            tls: NodeTls::default(),
            credentials: Arc::new(NodeCredentials::default),
        };
        return Ok((vec![hosted], sources, assembled.held_directories));
    }
    let mut hosted = Vec::new();
    // List the broker first so that it stops first. It needs a controller to hand over its
    // leaderships.
    hosted.extend(assembled.broker.as_ref().map(|broker| HostedNodeSpec {
        name: "broker",
        node: node::guard_broker(broker.clone(), broker, environment),
        initial_outputs: Vec::new(),
        listeners: bound_listeners.broker,
        uses_control_thread: false,
        tls: NodeTls::default(),
        credentials: Arc::new(NodeCredentials::default),
    }));
    hosted.extend(assembled.controller.map(|controller| HostedNodeSpec {
        name: "controller",
        node: node::guard_controller(
            controller.node,
            sasl,
            assembled.broker.as_deref(),
            environment,
        ),
        initial_outputs: controller.initial_outputs,
        listeners: bound_listeners.controller,
        uses_control_thread: true,
        tls: NodeTls::default(),
        credentials: Arc::new(NodeCredentials::default),
    }));
    Ok((hosted, sources, assembled.held_directories))
}

fn error_to_string(error: impl Display) -> String {
    error.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_settings_are_passed_to_driver() {
        let text = "socket.send.buffer.bytes=30000\n\
                    socket.receive.buffer.bytes=40000\n\
                    socket.listen.backlog.size=7\n\
                    socket.connection.setup.timeout.ms=2500\n\
                    queued.max.request.bytes=200000000\n\
                    highwater.flush.parallelism=3\n";
        let properties = Properties::parse(text).expect("properties");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("settings");
        let settings = driver_settings(&config).expect("no store to open");
        assert_eq!(settings.send_buffer_bytes, Some(30_000));
        assert_eq!(settings.receive_buffer_bytes, Some(40_000));
        assert_eq!(settings.listen_backlog, 7);
        assert_eq!(
            settings.peer_limits.dial_timeout,
            Duration::from_millis(2500)
        );
        assert_eq!(settings.request_bytes_in_flight_max, 200_000_000);
        assert_eq!(settings.flush_parallelism, 3);
    }
}
