//! Reports a node's startup and shutdown to the log and to the service manager.

mod service_manager;

use std::collections::BTreeSet;

use environment_os::BoundListener;
use node::DirectorySummary;
use settings::{BrokerConfig, Listener};
use tracing::{info, warn};

use crate::server::audit;
use service_manager::ServiceState;

/// Called first during startup. Starts the audit log and logs the node's roles.
pub(crate) fn on_start(config: &BrokerConfig) {
    if let Some(path) = config.static_value("highwater.audit.log") {
        audit::start(path);
    }
    info!("Node {} is a {}", config.node_id.0, describe_roles(config));
}

/// Logs a bound listener, which does not accept connections yet.
pub(crate) fn on_bound(listener: &Listener, advertised: &[Listener], bound: &BoundListener) {
    let advertised = advertised.iter().find(|it| it.name == listener.name);
    let advertised = advertised.map_or_else(String::new, |it| format!(", advertised as {it}"));
    info!(
        "Listener {} is bound to {}{advertised}",
        listener.name,
        bound.address()
    );
}

/// Logs the number of partitions in each opened log directory.
pub(crate) fn on_directories_opened(directories: &[DirectorySummary]) {
    for DirectorySummary { path, partitions } in directories {
        let path = path.display();
        match partitions {
            Ok(1) => info!("Log directory {path} has the log of 1 partition"),
            Ok(count) => info!("Log directory {path} has the logs of {count} partitions"),
            // The broker logs the error.
            Err(_) => {}
        }
    }
}

/// Returns the message for [`on_ready`]. `closed` names the listeners that reject all connections.
pub(crate) fn describe_ready(config: &BrokerConfig, closed: &BTreeSet<String>) -> String {
    let id = config.node_id.0;
    let addresses = |listeners: &[Listener]| {
        let addresses: Vec<String> = listeners.iter().map(Listener::to_string).collect();
        addresses.join(", ")
    };
    let advertised = config.advertised_listeners.iter().cloned();
    let (closed, open): (Vec<_>, Vec<_>) = advertised.partition(|it| closed.contains(&it.name));
    if !closed.is_empty() {
        let closed = addresses(&closed);
        let mut description =
            format!("broker {id} has started, but rejects all connections on {closed}");
        if !open.is_empty() {
            description += &format!(". It accepts clients on {}", addresses(&open));
        }
        return description;
    }
    match config.roles.broker {
        true => format!(
            "broker {id} is ready for clients on {}",
            addresses(&config.advertised_listeners)
        ),
        false => format!(
            "controller {id} is ready on {}",
            addresses(&config.advertised_controller_listeners)
        ),
    }
}

/// Reports that the node is ready: its broker is unfenced, or it is a dedicated controller that can
/// vote, and its listeners accept connections. Called at most once.
pub(crate) fn on_ready(description: &str) {
    info!("{description}");
    service_manager::report(ServiceState::Ready);
}

/// Reports that the shutdown has begun. Called once.
pub(crate) fn on_stopping() {
    info!("stopping");
    service_manager::report(ServiceState::Stopping);
}

/// Reports the end of a shutdown caused by a signal. `is_clean` is whether all logs were closed in
/// time.
pub(crate) fn on_stopped(is_clean: bool) {
    audit::flush();
    match is_clean {
        true => info!("stopped"),
        false => warn!(
            "stopped before all logs were closed: the next start takes longer, because it checks \
             them"
        ),
    }
}

fn describe_roles(config: &BrokerConfig) -> &'static str {
    match (config.roles.broker, config.roles.controller) {
        (true, true) => "broker and controller",
        (true, false) => "broker",
        (false, _) => "controller",
    }
}
