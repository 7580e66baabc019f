//! Derives the web console's TLS configurations from the stores of its Kafka listener.
//!
//! The listener's own configurations are not suitable: its server side may request a certificate
//! from browsers, and its client side would authenticate every console user as this node.

use std::sync::Arc;

use fail_stop::Mutex;
use tls::rustls::{ClientConfig, ServerConfig};
use tls::{ClientTls, ServerTls, client_config, server_config};

use super::rules::enabled_protocols;
use super::stores::trusted_certificates;
use super::{Certificates, LoadedStores};

type Build<T> = fn(&LoadedStores) -> Result<Arc<T>, String>;

pub(crate) struct ConsoleTls {
    /// The configuration for connections from browsers.
    pub(crate) server: DerivedConfig<ServerConfig>,
    /// The configuration for connections to brokers.
    pub(crate) client: DerivedConfig<ClientConfig>,
}

impl ConsoleTls {
    /// Returns `None` if the listener does not use TLS.
    pub(crate) fn open(
        certificates: &Arc<Certificates>,
        listener: &str,
    ) -> Result<Option<Self>, String> {
        if !certificates.listeners.contains_key(listener) {
            return Ok(None);
        }
        Ok(Some(Self {
            server: DerivedConfig::new(certificates, listener, build_server)?,
            client: DerivedConfig::new(certificates, listener, build_client)?,
        }))
    }
}

/// A configuration that is rebuilt on first use after the listener has reloaded a store.
pub(crate) struct DerivedConfig<T> {
    certificates: Arc<Certificates>,
    listener: String,
    build: Build<T>,
    /// The stores of the last attempt, and the last usable configuration.
    cached: Mutex<(Arc<LoadedStores>, Arc<T>)>,
}

impl<T> DerivedConfig<T> {
    fn new(
        certificates: &Arc<Certificates>,
        listener: &str,
        build: Build<T>,
    ) -> Result<Self, String> {
        let loaded = certificates.listeners[listener].snapshot();
        let config = build(&loaded)
            .map_err(|reason| format!("the console cannot use listener {listener}: {reason}"))?;
        Ok(Self {
            certificates: Arc::clone(certificates),
            listener: listener.to_owned(),
            build,
            cached: Mutex::new((loaded, config)),
        })
    }

    pub(crate) fn current(&self) -> Arc<T> {
        let mut cached = self.cached.lock();
        let (source, config) = &mut *cached;
        let loaded = self.certificates.listeners[&self.listener].snapshot();
        if loaded.config != source.config || !loaded.stores.is_same_version(&source.stores) {
            match (self.build)(&loaded) {
                Ok(rebuilt) => *config = rebuilt,
                Err(reason) => {
                    tracing::error!("the console keeps its previous certificates: {reason}");
                }
            }
            *source = loaded;
        }
        Arc::clone(config)
    }
}

fn build_server(loaded: &LoadedStores) -> Result<Arc<ServerConfig>, String> {
    let identity = loaded.stores.identity.clone();
    server_config(ServerTls {
        identity: identity.ok_or("it has no key store")?,
        trusted: Vec::new(),
        revocation_lists: None,
        requires_certificate: false,
        offered: enabled_protocols(&loaded.config),
    })
}

/// Trusts the listener's trust store and its own certificate chain. The chain is included because
/// a listener that only serves clients often has no trust store.
fn build_client(loaded: &LoadedStores) -> Result<Arc<ClientConfig>, String> {
    let LoadedStores { config, stores, .. } = loaded;
    let mut trusted = match &config.trust {
        _ if !stores.trusted.is_empty() => stores.trusted.clone(),
        Some(_) => trusted_certificates(config)?,
        // A container may have no system trust store.
        None => trusted_certificates(config).unwrap_or_default(),
    };
    trusted.extend(stores.identity.iter().flat_map(|it| it.chain.clone()));
    client_config(ClientTls {
        trusted,
        revocation_lists: stores.revocation_lists.clone(),
        identity: None,
        verifies_host: config.verifies_host,
        offered: enabled_protocols(config),
    })
}
