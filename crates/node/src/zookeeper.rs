//! Derives the ZooKeeper client settings from a node's configuration.

use std::path::PathBuf;
use std::time::Duration;

use environment::{
    AclPolicy, Endpoint, ZookeeperClientSettings, ZookeeperClientTls, ZookeeperCredentials,
    ZookeeperStoreFile,
};
use metadata_store::secure_access;
use settings::{Secret, ZookeeperConfig};

/// Minimum timeout for the first connection, long enough for ZooKeeper servers that start at the
/// same time as the node. With default settings it expires before the broker's registration
/// timeout, so that the operator gets an error that mentions ZooKeeper.
const FIRST_CONNECT_TIMEOUT_MIN: Duration = Duration::from_secs(50);

/// Returns the client settings for the servers in `zookeeper.connect`. Used by nodes and by
/// commands that read ZooKeeper.
#[must_use]
pub fn zookeeper_client_settings(config: &ZookeeperConfig) -> ZookeeperClientSettings {
    let servers = config.servers.iter();
    let servers = servers.map(|(host, port)| Endpoint {
        host: host.clone(),
        port: *port,
    });
    let store = |path: &PathBuf, password: &Option<Secret>| ZookeeperStoreFile {
        path: path.clone(),
        password: password.as_ref().map(|it| it.0.clone()),
    };
    ZookeeperClientSettings {
        servers: servers.collect(),
        session_timeout: config.session_timeout,
        connection_timeout: config.connection_timeout.max(FIRST_CONNECT_TIMEOUT_MIN),
        acl_policy: match config.set_acl {
            true => secure_access(&config.chroot),
            false => AclPolicy::Open,
        },
        login: config.login.as_ref().map(|login| ZookeeperCredentials {
            user: login.user.clone(),
            password: login.password.clone(),
        }),
        tls: config.tls.as_ref().map(|tls| {
            Box::new(ZookeeperClientTls {
                truststore: store(&tls.trust, &tls.trust_password),
                keystore: tls
                    .identity
                    .as_ref()
                    .map(|it| store(it, &tls.identity_password)),
                verifies_host: tls.verifies_host,
                allows_tls_1_2: tls.allows_1_2,
                allows_tls_1_3: tls.allows_1_3,
            })
        }),
    }
}
