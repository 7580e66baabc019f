//! Settings of ZooKeeper mode.

use std::fmt;
use std::time::Duration;

use crate::error::{ConfigError, Warning};
use crate::listeners::split_address;
use crate::read::SettingsReader;
use crate::setting::list;
use crate::zookeeper_tls::{KEY_STORE, ZookeeperTls, read_zookeeper_tls};

const CONNECT_KEY: &str = "zookeeper.connect";
const SET_ACL: &str = "zookeeper.set.acl";
pub(crate) const USER: &str = "highwater.zookeeper.sasl.username";
pub(crate) const PASSWORD: &str = "highwater.zookeeper.sasl.password";
const ID_GENERATION: &str = "broker.id.generation.enable";
const RESERVED_MAX_ID: &str = "reserved.broker.max.id";
/// The port used if an address has none, as in ZooKeeper's own clients.
const DEFAULT_PORT: u16 = 2181;
/// KRaft settings, which cannot be combined with `zookeeper.connect`.
const KRAFT_ONLY_KEYS: [&str; 4] = [
    "process.roles",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
    "controller.listener.names",
];

/// Settings of the connection to ZooKeeper.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZookeeperConfig {
    /// Hosts and ports of `zookeeper.connect`; never empty.
    pub servers: Vec<(String, u16)>,
    /// The chroot path without a trailing slash. Empty if there is none.
    pub chroot: String,
    /// `zookeeper.session.timeout.ms`: the requested timeout, which the server may adjust.
    pub session_timeout: Duration,
    /// `zookeeper.connection.timeout.ms`, which defaults to the session timeout.
    pub connection_timeout: Duration,
    /// `broker.id.generation.enable`: whether a broker without an ID gets one from ZooKeeper.
    pub generates_ids: bool,
    /// `reserved.broker.max.id`. Generated IDs are greater than this.
    pub reserved_id_max: i32,
    /// `zookeeper.set.acl`: whether new znodes are writable only by this node's identity.
    pub set_acl: bool,
    /// SASL credentials, if configured.
    pub login: Option<ZookeeperLogin>,
    /// `None` if connections are not encrypted.
    pub tls: Option<ZookeeperTls>,
}

/// SASL credentials for ZooKeeper.
#[derive(Clone, PartialEq, Eq)]
pub struct ZookeeperLogin {
    /// `highwater.zookeeper.sasl.username`.
    pub user: String,
    /// `highwater.zookeeper.sasl.password`.
    pub password: String,
}

impl fmt::Debug for ZookeeperLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ZookeeperLogin")
            .field("user", &self.user)
            .finish_non_exhaustive()
    }
}

fn read_login(
    read: &SettingsReader<'_, '_>,
    errors: &mut Vec<ConfigError>,
) -> Option<ZookeeperLogin> {
    let missing = |key: &str, other: &str| {
        let reason = format!("{key} is missing: {other} is of no use without it");
        ConfigError::new(key, None, reason).remedy(format!("Set {key}, or remove {other}"))
    };
    match (read.static_text(USER), read.static_text(PASSWORD)) {
        (Some(user), Some(password)) => {
            return Some(ZookeeperLogin {
                user: user.to_owned(),
                password: password.to_owned(),
            });
        }
        (Some(_), None) => errors.push(missing(PASSWORD, USER)),
        (None, Some(_)) => errors.push(missing(USER, PASSWORD)),
        (None, None) => {}
    }
    None
}

fn read_set_acl(
    read: &SettingsReader<'_, '_>,
    has_identity: bool,
    errors: &mut Vec<ConfigError>,
) -> bool {
    let set = read.boolean(SET_ACL);
    if set && !has_identity {
        let reason = "ZooKeeper has to know who creates a znode before nobody else may change it";
        let error = ConfigError::new(SET_ACL, Some("true"), reason);
        errors.push(error.remedy(format!(
            "Set {USER} and {PASSWORD}, or {KEY_STORE} for encrypted connections, or remove \
             {SET_ACL}"
        )));
    }
    set
}

/// Reads the ZooKeeper settings. Returns `None` if `zookeeper.connect` is not set.
pub(crate) fn read_zookeeper_config(
    read: &SettingsReader<'_, '_>,
    is_migrating: bool,
    errors: &mut Vec<ConfigError>,
) -> Option<ZookeeperConfig> {
    let connect = read.static_text(CONNECT_KEY)?;
    for key in KRAFT_ONLY_KEYS.into_iter().filter(|_| !is_migrating) {
        if let Some(value) = read.static_text(key) {
            let reason = "It belongs to a quorum of controllers, and zookeeper.connect keeps the \
                          cluster in ZooKeeper";
            errors.push(
                ConfigError::new(key, Some(value), reason)
                    .remedy(format!("Remove {key}, or remove zookeeper.connect")),
            );
        }
    }
    let (addresses, chroot) = match connect.split_once('/') {
        Some((addresses, path)) => (addresses, format!("/{path}")),
        None => (connect, String::new()),
    };
    let reject = |part: &str, reason: &str| {
        ConfigError::new(CONNECT_KEY, Some(part), reason)
            .remedy("Write host:port,host:port/path, where the path may be left out")
    };
    let mut servers = Vec::new();
    for entry in list(addresses) {
        // An IPv6 address contains colons even without a port, so the default port is not appended.
        let address = match split_address(entry) {
            Some(address) => Some(address),
            None if !entry.contains(':') => Some((entry, DEFAULT_PORT)),
            None => None,
        };
        match address.filter(|(host, port)| !host.is_empty() && *port != 0) {
            Some((host, port)) => servers.push((host.to_owned(), port)),
            None => errors.push(reject(entry, "Expected host:port")),
        }
    }
    if servers.is_empty() {
        errors.push(reject(connect, "It names no server"));
    }
    let chroot = chroot.trim_end_matches('/').to_owned();
    let is_path = |name: &str| !name.is_empty() && name != "." && name != "..";
    if !chroot.split('/').skip(1).all(is_path) {
        errors.push(reject(
            &chroot,
            "The path of a tree has names between its slashes",
        ));
    }
    let session_timeout = read.duration("zookeeper.session.timeout.ms");
    let connection_timeout = match read.text("zookeeper.connection.timeout.ms") {
        Some(_) => read.duration("zookeeper.connection.timeout.ms"),
        None => session_timeout,
    };
    let generates_ids = read.boolean(ID_GENERATION);
    let reserved_id_max = read.number(RESERVED_MAX_ID);
    let (login, tls) = (read_login(read, errors), read_zookeeper_tls(read, errors));
    let has_identity = login.is_some() || tls.as_ref().is_some_and(|tls| tls.identity.is_some());
    let set_acl = read_set_acl(read, has_identity, errors);
    Some(ZookeeperConfig {
        servers,
        chroot,
        session_timeout,
        connection_timeout,
        generates_ids,
        reserved_id_max,
        set_acl,
        login,
        tls,
    })
}

/// Warns if `broker.id` is in the range that ZooKeeper generates IDs from. Kafka rejects this, but
/// the first Highwater release accepted it. A generated ID is stored in the log directories as
/// `node.id`, so it does not trigger the warning.
pub(crate) fn generated_id_warning(
    config: &ZookeeperConfig,
    read: &SettingsReader<'_, '_>,
) -> Option<Warning> {
    let id = read.static_text("broker.id")?.parse::<i32>().ok()?;
    let max = config.reserved_id_max;
    (config.generates_ids && id > max).then(|| Warning {
        key: "broker.id".to_owned(),
        effect: format!(
            "is above {RESERVED_MAX_ID}={max}, where ZooKeeper generates ids: another broker may \
             get {id}, and does not start then. Raise {RESERVED_MAX_ID}, or set \
             {ID_GENERATION}=false"
        ),
    })
}

/// Requires an explicit ID in ZooKeeper mode, because the default ID could collide with another
/// broker's.
pub(crate) fn require_id(is_set: bool, uses_zookeeper: bool, errors: &mut Vec<ConfigError>) {
    if uses_zookeeper && !is_set {
        let reason = "broker.id is missing: ZooKeeper knows a broker by it";
        errors.push(ConfigError::new("broker.id", None, reason).remedy(
            "Set broker.id (or node.id) to a number that no other broker of the cluster has",
        ));
    }
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, Properties};

    #[test]
    fn broker_id_in_generated_range_causes_warning() {
        let ids = |more: &str| {
            let text = format!("broker.id=1\nzookeeper.connect=zk\n{more}");
            let properties = Properties::parse(&text).expect("properties");
            let config = BrokerConfig::from_properties(&properties, "box");
            config.map(|(config, warnings)| {
                let zookeeper = config.zookeeper.expect("kept in ZooKeeper");
                (zookeeper.generates_ids, zookeeper.reserved_id_max, warnings)
            })
        };
        assert_eq!(ids(""), Ok((true, 1000, Vec::new())));
        let set = "reserved.broker.max.id=20\nbroker.id.generation.enable=False";
        assert_eq!(ids(set), Ok((false, 20, Vec::new())));
        // The last line for a key wins.
        let (_, _, warnings) = ids("broker.id=1001").expect("accepted since the first release");
        assert!(
            warnings[0]
                .to_string()
                .contains("another broker may get 1001")
        );
        for more in [
            "reserved.broker.max.id=1001",
            "broker.id.generation.enable=false",
        ] {
            let (_, _, warnings) = ids(&format!("broker.id=1001\n{more}")).expect("accepted");
            assert_eq!(warnings, [], "{more}");
        }
        let errors = ids("reserved.broker.max.id=-1").expect_err("below the least value");
        let keys: Vec<&str> = errors.iter().map(|error| error.key.as_str()).collect();
        assert_eq!(keys, ["reserved.broker.max.id"]);
    }
}
