//! How a node reaches its ensemble, out of its settings.

use std::time::Duration;

use environment::{Access, Endpoint, EnsembleSettings, EnsembleTls, Login};
use metadata_store::secure_access;
use settings::ZookeeperConfig;

/// A node waits so long at least for an ensemble that starts at the same time, and gives up before its broker does, whose message
/// would not name ZooKeeper.
const FIRST_CONNECTION_MIN: Duration = Duration::from_secs(50);

/// The driver's settings for the ensemble of `zookeeper.connect`: the same for a node, and for a command that looks into it.
#[must_use]
pub fn ensemble_settings(config: &ZookeeperConfig) -> EnsembleSettings {
    let servers = config.servers.iter();
    let servers = servers.map(|(host, port)| Endpoint {
        host: host.clone(),
        port: *port,
    });
    EnsembleSettings {
        servers: servers.collect(),
        session_timeout: config.session_timeout,
        connection_timeout: config.connection_timeout.max(FIRST_CONNECTION_MIN),
        access: match config.set_acl {
            true => secure_access(&config.chroot),
            false => Access::Open,
        },
        login: config.login.as_ref().map(|login| Login {
            user: login.user.clone(),
            password: login.password.clone(),
        }),
        tls: config.tls.as_ref().map(|tls| EnsembleTls {
            trust: tls.trust.clone(),
            identity: tls.identity.clone(),
            verifies_host: tls.verifies_host,
            allows_1_2: tls.allows_1_2,
            allows_1_3: tls.allows_1_3,
        }),
    }
}
