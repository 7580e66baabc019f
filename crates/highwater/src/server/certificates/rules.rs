//! Builds the TLS configuration of a listener from its settings and stores.

use std::sync::Arc;

use settings::{ClientAuth, TlsConfig};
use tls::rustls::pki_types::UnixTime;
use tls::rustls::{ClientConfig, ServerConfig};
use tls::{ClientTls, EnabledProtocols, Role, ServerTls, client_config, server_config};

use super::stores::{Store, Stores, verifies_clients};

/// The TLS configuration of a listener.
pub(super) struct TlsConfigs {
    pub(super) server: Option<Arc<ServerConfig>>,
    pub(super) client: Option<Arc<ClientConfig>>,
    /// The expiry of the certificate that the listener presents to clients, in Unix seconds.
    pub(super) expires_at: Option<u64>,
}

/// Reads all stores and builds the configuration.
pub(super) fn load(config: &TlsConfig) -> Result<(Stores, TlsConfigs), String> {
    let stores = Stores::read_all(config)?;
    let configs = build(config, &stores)?;
    check_node_certificate(config, &stores)?;
    Ok((stores, configs))
}

/// Reads one store again, and builds the configuration with the `current` content of the others.
///
/// If several stores have changed, they must be reloaded in [`Store::RELOAD_ORDER`].
pub(super) fn reload(
    config: &TlsConfig,
    current: &Stores,
    store: Store,
) -> Result<(Stores, TlsConfigs), String> {
    let mut stores = current.clone();
    stores.read(store, config)?;
    let configs = build(config, &stores)?;
    // Check only on a key store reload, so that an expired certificate does not block other stores.
    if store == Store::Keys {
        check_node_certificate(config, &stores)?;
    }
    Ok((stores, configs))
}

pub(super) fn enabled_protocols(config: &TlsConfig) -> EnabledProtocols {
    EnabledProtocols {
        tls_1_2: config.allows_1_2,
        tls_1_3: config.allows_1_3,
        cipher_suites: config.cipher_suites.clone(),
    }
}

/// Returns the roles in which other nodes verify this node's certificate, for a listener that has
/// both incoming and outgoing connections.
pub(super) fn node_roles(config: &TlsConfig) -> &'static [Role] {
    if verifies_clients(config) {
        &[Role::Server, Role::Client]
    } else {
        &[Role::Server]
    }
}

fn build(config: &TlsConfig, stores: &Stores) -> Result<TlsConfigs, String> {
    let server_identity = stores.identity.as_ref().filter(|_| config.uses.accepts);
    let server = server_identity.map(|identity| {
        server_config(ServerTls {
            identity: identity.clone(),
            trusted: if verifies_clients(config) {
                stores.trusted.clone()
            } else {
                Vec::new()
            },
            revocation_lists: stores.revocation_lists.clone(),
            requires_certificate: config.client_auth == ClientAuth::Required,
            offered: enabled_protocols(config),
        })
    });
    let client = config.uses.connects.then(|| {
        client_config(ClientTls {
            trusted: stores.trusted.clone(),
            revocation_lists: stores.revocation_lists.clone(),
            identity: stores.identity.clone(),
            verifies_host: config.verifies_host,
            offered: enabled_protocols(config),
        })
    });
    Ok(TlsConfigs {
        server: server.transpose()?,
        client: client.transpose()?,
        expires_at: server_identity.and_then(|it| tls::expires_at(it.chain.first()?)),
    })
}

/// Rejects a certificate that would prevent nodes from connecting to each other. Revocation is not
/// checked, because a revocation list must take effect even if it includes this node's own
/// certificate.
fn check_node_certificate(config: &TlsConfig, stores: &Stores) -> Result<(), String> {
    let is_between_nodes = config.uses.accepts && config.uses.connects;
    let Some(identity) = stores.identity.as_ref().filter(|_| is_between_nodes) else {
        return Ok(());
    };
    node_roles(config)
        .iter()
        .try_for_each(|&role| {
            tls::check_own_certificate(identity, stores.trusted.clone(), role, UnixTime::now())
        })
        .map_err(|reason| {
            format!(
                "nodes connect to each other on this listener, and would reject the certificate \
                 in its key store: {reason}"
            )
        })
}
