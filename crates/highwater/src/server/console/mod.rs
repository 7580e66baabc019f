//! Serves the web console from a broker, on `highwater.console.listener`.
//!
//! The console reaches the cluster through a Kafka listener like any other client, with each
//! user's own credentials. It never has the node's password or client certificate.

mod policy;
mod source_addresses;
mod validation;

use std::net::TcpListener;
use std::sync::{Arc, OnceLock};

use broker::Broker;
use client::Options;
use console::{Config, Console, Login};
use settings::{BrokerConfig, format_address};
use views::command::CommandTarget;

use self::policy::BrokerPolicy;
use self::validation::{LISTENER_KEY, ValidatedConfig, validate};
use super::certificates::{Certificates, ConsoleTls};
use super::wiring::bind_error_message;

/// Checks the console's settings without opening a port, and returns the warnings.
pub(super) fn check(node: &BrokerConfig) -> Result<Vec<String>, String> {
    let Some(config) = validate(node)? else {
        return Ok(Vec::new());
    };
    // The caller reports errors in the listeners' own stores.
    if let Ok(certificates) = Certificates::open(node) {
        ConsoleTls::open(&Arc::new(certificates), &config.client_listener.name)?;
    }
    Ok(config.warnings)
}

/// A console that has its port but does not serve requests yet.
pub(super) struct BoundConsole {
    listener: TcpListener,
    config: ValidatedConfig,
    tls: Option<ConsoleTls>,
}

impl BoundConsole {
    /// Returns `None` if the console is disabled. The Kafka listeners must already be bound, so
    /// that their ports are known.
    pub(super) fn bind(
        node: &BrokerConfig,
        certificates: &Arc<Certificates>,
    ) -> Result<Option<Self>, String> {
        let Some(config) = validate(node)? else {
            return Ok(None);
        };
        let tls = ConsoleTls::open(certificates, &config.client_listener.name)?;
        let (host, port) = (&config.settings.host, config.settings.port);
        let listener = environment_os::bind_listener(host, port).map_err(|error| {
            bind_error_message(LISTENER_KEY, &format_address(host, port), &error)
        })?;
        Ok(Some(Self {
            listener,
            config,
            tls,
        }))
    }

    /// Starts serving. The broker must be ready, so that its ACLs and dynamic listener settings
    /// are loaded. If the console cannot start, the broker continues without it.
    pub(super) fn start(self, broker: Arc<Broker>) {
        let Self {
            listener,
            config,
            tls,
        } = self;
        let node = broker.listener_security().config();
        // The advertised address may lead to another cluster.
        let cluster_id = broker.cluster_id().map(|id| OnceLock::from(id.to_owned()));
        let cluster_id = Arc::new(cluster_id.unwrap_or_default());
        let policy = BrokerPolicy::new(broker, &config);
        let kafka = config.client_listener;
        let login = match node.sasl.get(&kafka.name) {
            Some(sasl) => Login::Sasl(sasl.mechanisms.clone()),
            None => Login::None,
        };
        let (server_tls, client_tls) = tls.map(|tls| (tls.server, tls.client)).unzip();
        let bootstrap = format_address(&kafka.host, kafka.port);
        let config = Config {
            target: CommandTarget::new(&bootstrap, None),
            client: Box::new(move || Options {
                bootstrap: bootstrap.clone(),
                cluster_id: Arc::clone(&cluster_id),
                client_id: String::new(),
                timeout: node.request_timeout,
                tls_config: client_tls.as_ref().map(|tls| tls.current()),
                sasl_credentials: None,
            }),
            login,
            tls: server_tls.map(|tls| Box::new(move || tls.current()) as _),
            hosts: config.hosts,
            url: config.url,
            read_only: config.settings.read_only,
            policy: Some(Box::new(policy)),
        };
        match Console::start(listener, config) {
            Ok(console) => tracing::info!(
                "the web console is at {} (bound to {}, using listener {})",
                console.link(),
                console.address(),
                kafka.name
            ),
            Err(error) => tracing::error!("cannot start the web console: {error}"),
        }
    }
}
