//! Znode paths. Metadata for which Kafka has no znode is stored under `/highwater`.

use environment::AclPolicy;
use metadata::ConfigResourceType;
use metadata::{ConfigResource, Record};
use types::{BrokerId, PartitionIndex};

pub(crate) const CLUSTER_ID: &str = "/cluster/id";
pub(crate) const CONTROLLER: &str = "/controller";
pub(crate) const CONTROLLER_EPOCH: &str = "/controller_epoch";
pub(crate) const KAFKA_FEATURES: &str = "/feature";
pub(crate) const BROKER_IDS: &str = "/brokers/ids";
pub(crate) const TOPICS: &str = "/brokers/topics";
pub(crate) const TOPIC_CONFIGS: &str = "/config/topics";
pub(crate) const BROKER_CONFIGS: &str = "/config/brokers";
pub(crate) const BROKER_DEFAULTS: &str = "/config/brokers/<default>";
pub(crate) const CONFIGS: &str = "/config";
pub(crate) const CLIENT_CONFIGS: &str = "/config/clients";
pub(crate) const USER_CONFIGS: &str = "/config/users";
pub(crate) const IP_CONFIGS: &str = "/config/ips";
pub(crate) const CONFIG_CHANGES: &str = "/config/changes";
pub(crate) const CONFIG_CHANGE_PREFIX: &str = "/config/changes/config_change_";
pub(crate) const ACLS: &str = "/kafka-acl";
pub(crate) const ACL_CHANGES: &str = "/kafka-acl-changes";
pub(crate) const EXTENDED_ACLS: &str = "/kafka-acl-extended";
pub(crate) const EXTENDED_ACL_CHANGES: &str = "/kafka-acl-extended-changes";
pub(crate) const PRODUCER_IDS: &str = "/latest_producer_id_block";
pub(crate) const DELETIONS: &str = "/admin/delete_topics";
pub(crate) const HIGHWATER_ROOT: &str = "/highwater";
/// Identifies the last commit. Every commit updates it, so the outcome can be determined after a
/// lost response.
pub(crate) const COMMIT: &str = "/highwater/commit";
pub(crate) const BROKERS: &str = "/highwater/brokers";
pub(crate) const CONTROLLERS: &str = "/highwater/controllers";
pub(crate) const FEATURES: &str = "/highwater/features";
/// Backup of the next producer ID, because an operator may delete Kafka's znode or restore an older
/// version.
pub(crate) const NEXT_PRODUCER_ID: &str = "/highwater/producer_ids";
/// An empty znode that shows that [`BROKER_DEFAULTS`] must exist.
pub(crate) const HAS_DEFAULTS: &str = "/highwater/has_defaults";
pub(crate) const TOPIC_EXTRAS: &str = "/highwater/topics";
pub(crate) const OTHER_CONFIGS: &str = "/highwater/config";
pub(crate) const SECURITY: &str = "/highwater/security";

/// The state of the latest migration to a controller quorum.
pub(crate) const MIGRATION: &str = "/highwater/migration";
/// An ephemeral znode of the leader of a quorum that is waiting for a migration.
pub(crate) const QUORUM_OFFER: &str = "/highwater/quorum";

/// Kafka's name for a default entity, such as the cluster-wide broker configuration.
pub(crate) const DEFAULT_ENTITY: &str = "<default>";

/// Persistent znodes that every cluster starts with, parents first.
pub(crate) const INITIAL_ZNODES: [&str; 28] = [
    "/cluster",
    "/brokers",
    BROKER_IDS,
    TOPICS,
    "/brokers/seqid",
    CONFIGS,
    TOPIC_CONFIGS,
    BROKER_CONFIGS,
    CLIENT_CONFIGS,
    USER_CONFIGS,
    IP_CONFIGS,
    CONFIG_CHANGES,
    "/admin",
    DELETIONS,
    "/consumers",
    "/isr_change_notification",
    "/log_dir_event_notification",
    PRODUCER_IDS,
    HIGHWATER_ROOT,
    COMMIT,
    BROKERS,
    CONTROLLERS,
    FEATURES,
    TOPIC_EXTRAS,
    OTHER_CONFIGS,
    "/highwater/config/client-metrics",
    "/highwater/config/groups",
    SECURITY,
];

/// Paths that Kafka leaves writable by anyone, because old consumers create znodes under them.
const WORLD_WRITABLE_PATHS: [&str; 1] = ["/consumers"];
/// Paths that may contain credentials, keys or broker passwords.
const SECRET_PATHS: [&str; 4] = [
    USER_CONFIGS,
    BROKER_CONFIGS,
    "/delegation_token/tokens",
    SECURITY,
];

/// Returns the znode ACL policy for `zookeeper.set.acl`. As in Kafka 3.9, brokers have full access,
/// and other clients can read all paths that are not secret.
pub fn secure_access(chroot: &str) -> AclPolicy {
    let below = |paths: &[&str]| {
        let paths = paths.iter().map(|path| format!("{chroot}{path}"));
        paths.collect()
    };
    AclPolicy::Secure {
        open_paths: below(&WORLD_WRITABLE_PATHS),
        secret_prefixes: below(&SECRET_PATHS),
    }
}

/// Paths that every node watches, besides the shared ones.
pub(crate) const WATCHED_PATHS: [&str; 4] = [TOPICS, PRODUCER_IDS, HIGHWATER_ROOT, CONFIG_CHANGES];
/// Paths that change with every commit, and are therefore read only after an election.
pub(crate) const WRITTEN_BY_COMMITS: [&str; 2] = [HIGHWATER_ROOT, COMMIT];
/// Paths without which every commit and election fails.
pub(crate) const CHECKED_BY_COMMITS: [&str; 2] = [CONTROLLER_EPOCH, COMMIT];
/// Paths of ACLs, users and quotas.
pub(crate) const SECURITY_PATHS: [&str; 5] = [
    ACLS,
    EXTENDED_ACLS,
    USER_CONFIGS,
    CLIENT_CONFIGS,
    IP_CONFIGS,
];
/// Paths below which a write by another program is a request to the controller.
pub(crate) const REQUEST_PATHS: [&str; 3] = [TOPIC_CONFIGS, BROKER_CONFIGS, DELETIONS];
/// Parents of the change notifications that Kafka-compatible readers watch.
pub(crate) const NOTIFICATION_PATHS: [&str; 3] =
    [ACL_CHANGES, EXTENDED_ACL_CHANGES, CONFIG_CHANGES];

/// Returns the paths below which Kafka's tools change znodes while a controller is active.
pub(crate) fn shared_roots() -> impl Iterator<Item = &'static str> {
    SECURITY_PATHS.into_iter().chain(REQUEST_PATHS)
}

/// Returns the paths at which a recursive read of all metadata starts.
pub(crate) fn metadata_roots() -> impl Iterator<Item = &'static str> {
    let roots = [
        HIGHWATER_ROOT,
        COMMIT,
        TOPICS,
        DELETIONS,
        PRODUCER_IDS,
        BROKERS,
        CONTROLLERS,
        FEATURES,
        NEXT_PRODUCER_ID,
        HAS_DEFAULTS,
        TOPIC_EXTRAS,
        SECURITY,
    ];
    roots
        .into_iter()
        .chain(SECURITY_PATHS)
        .chain(config_parents())
}

/// Returns the part of `path` below `root`, or `None` if it is not below it.
pub(crate) fn below<'a>(path: &'a str, root: &str) -> Option<&'a str> {
    path.strip_prefix(root)?.strip_prefix('/')
}

/// Returns the ancestors of `path` except the root, parents first.
pub(crate) fn ancestors(path: &str) -> impl Iterator<Item = &str> {
    let ends = path.match_indices('/').skip(1);
    ends.filter_map(|(end, _)| path.get(..end))
}

pub(crate) fn broker_id(broker: BrokerId) -> String {
    format!("{BROKER_IDS}/{broker}")
}

pub(crate) fn topic(name: &str) -> String {
    format!("{TOPICS}/{name}")
}

pub(crate) fn partitions(topic: &str) -> String {
    format!("{TOPICS}/{topic}/partitions")
}

pub(crate) fn partition(topic: &str, partition: PartitionIndex) -> String {
    format!("{TOPICS}/{topic}/partitions/{partition}")
}

pub(crate) fn state(topic: &str, partition: PartitionIndex) -> String {
    format!("{TOPICS}/{topic}/partitions/{partition}/state")
}

pub(crate) fn topic_extras(topic: &str) -> String {
    format!("{TOPIC_EXTRAS}/{topic}")
}

pub(crate) fn partition_extras(topic: &str, partition: PartitionIndex) -> String {
    format!("{TOPIC_EXTRAS}/{topic}/{partition}")
}

/// Returns `TOPIC/PARTITION` if `path` is a [`state`] or [`partition_extras`] znode.
pub(crate) fn parse_partition_path(path: &str) -> Option<String> {
    let (topic, index) = match below(path, TOPICS) {
        Some(rest) => rest.strip_suffix("/state")?.split_once("/partitions/")?,
        None => below(path, TOPIC_EXTRAS)?.split_once('/')?,
    };
    Some(format!("{topic}/{index}"))
}

pub(crate) fn topic_config(topic: &str) -> String {
    format!("{TOPIC_CONFIGS}/{topic}")
}

pub(crate) fn deletion(topic: &str) -> String {
    format!("{DELETIONS}/{topic}")
}

pub(crate) fn broker(broker: BrokerId) -> String {
    format!("{BROKERS}/{broker}")
}

pub(crate) fn controller(controller: BrokerId) -> String {
    format!("{CONTROLLERS}/{controller}")
}

/// Returns the parent path for a resource type's configurations, or `None` if the type cannot be
/// stored.
fn config_parent(kind: ConfigResourceType) -> Option<&'static str> {
    match kind {
        ConfigResourceType::TOPIC => Some(TOPIC_CONFIGS),
        ConfigResourceType::BROKER => Some(BROKER_CONFIGS),
        ConfigResourceType::CLIENT_METRICS => Some("/highwater/config/client-metrics"),
        ConfigResourceType::GROUP => Some("/highwater/config/groups"),
        _ => None,
    }
}

/// Resource types whose configuration can be stored.
const CONFIG_KINDS: [ConfigResourceType; 4] = [
    ConfigResourceType::TOPIC,
    ConfigResourceType::BROKER,
    ConfigResourceType::CLIENT_METRICS,
    ConfigResourceType::GROUP,
];

pub(crate) fn config_parents() -> impl Iterator<Item = &'static str> {
    CONFIG_KINDS.into_iter().filter_map(config_parent)
}

pub(crate) fn config(resource: &ConfigResource) -> Option<String> {
    let parent = config_parent(resource.resource_type)?;
    let name = match resource.resource_type {
        _ if resource.name.is_empty() => DEFAULT_ENTITY.to_owned(),
        ConfigResourceType::TOPIC => sanitize(&resource.name),
        _ => escape(&resource.name),
    };
    Some(format!("{parent}/{name}"))
}

/// Returns the resource that a znode configures, or `None` if `path` is not a configuration znode.
pub(crate) fn parse_config_path(path: &str) -> Option<ConfigResource> {
    let (parent, name) = path.rsplit_once('/')?;
    let kind = CONFIG_KINDS
        .into_iter()
        .find(|kind| config_parent(*kind) == Some(parent))?;
    let name = if name == DEFAULT_ENTITY {
        String::new()
    } else {
        unescape(name)
    };
    Some(ConfigResource::new(kind, &name))
}

/// Returns the path of the delegation token that a record creates or removes, or `None` for other
/// records.
pub(crate) fn token(record: &Record) -> Option<String> {
    let id = match record {
        Record::DelegationToken(token) => &token.token_id,
        Record::RemoveDelegationToken(token) => &token.token_id,
        _ => return None,
    };
    Some(format!("{SECURITY}/token:{}", escape(id)))
}

/// Percent-encodes a string as a znode name. Letters, digits, `_`, `-` and non-leading dots are
/// left unchanged.
fn escape(name: &str) -> String {
    let mut escaped = String::with_capacity(name.len());
    for (index, byte) in name.bytes().enumerate() {
        if byte.is_ascii_alphanumeric() || b"_-".contains(&byte) || byte == b'.' && index > 0 {
            escaped.push(char::from(byte));
        } else {
            escaped.push_str(&format!("%{byte:02X}"));
        }
    }
    escaped
}

/// Encodes a user name, client ID or IP address as Kafka does. `.` and `..`, which Kafka cannot
/// store, are escaped.
pub(super) fn sanitize(name: &str) -> String {
    let escaped = escape(name);
    match escaped.strip_prefix("%2E") {
        Some(rest) if name != "." && name != ".." => format!(".{rest}"),
        _ => escaped,
    }
}

pub(super) fn unescape(name: &str) -> String {
    let mut bytes = Vec::with_capacity(name.len());
    let mut rest = name.as_bytes();
    while let [first, after @ ..] = rest {
        let digits = after.get(..2).filter(|_| *first == b'%');
        let digits = digits.and_then(|digits| std::str::from_utf8(digits).ok());
        match digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) => {
                bytes.push(byte);
                rest = after.get(2..).unwrap_or_default();
            }
            None => {
                bytes.push(*first);
                rest = after;
            }
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use environment::ZnodeAcl;

    use super::*;

    #[test]
    fn secure_acl_policy_grants_expected_access_per_path() {
        let access = secure_access("/a");
        assert_eq!(
            access.acl_for("/a/brokers/topics/t"),
            ZnodeAcl::WorldReadable
        );
        assert_eq!(access.acl_for("/a"), ZnodeAcl::WorldReadable);
        assert_eq!(access.acl_for("/a/config/brokers/1"), ZnodeAcl::CreatorOnly);
        assert_eq!(
            access.acl_for("/a/highwater/security"),
            ZnodeAcl::CreatorOnly
        );
        assert_eq!(access.acl_for("/a/consumers"), ZnodeAcl::Open);
        assert_eq!(
            access.acl_for("/a/consumers/group"),
            ZnodeAcl::WorldReadable
        );
        assert_eq!(access.acl_for("/consumers"), ZnodeAcl::WorldReadable);
        assert_eq!(AclPolicy::Open.acl_for("/a/config/users"), ZnodeAcl::Open);
    }

    #[test]
    fn escaped_names_are_valid_and_round_trip() {
        for name in ["plain", "a.b", ".", "..", "with/slash", "ä %41", "-"] {
            let escaped = escape(name);
            assert!(
                !escaped.contains('/') && escaped != "." && escaped != "..",
                "{escaped}"
            );
            assert_eq!(unescape(&escaped), name);
            assert_eq!(unescape(&sanitize(name)), name);
        }
        let kafka_encodings = [
            (".a", ".a"),
            ("..", "%2E."),
            ("CN=a b,O=*", "CN%3Da%20b%2CO%3D%2A"),
        ];
        for (name, sanitized) in kafka_encodings {
            assert_eq!(sanitize(name), sanitized);
        }
        assert_eq!(escape("my.topic-1_x"), "my.topic-1_x");
    }

    #[test]
    fn config_paths_round_trip() {
        let resources = [
            ConfigResource::topic("orders.v1"),
            ConfigResource::broker(BrokerId(4)),
            ConfigResource::all_brokers(),
            ConfigResource::new(ConfigResourceType::GROUP, "a/b"),
        ];
        for resource in resources {
            let path = config(&resource).expect("a storable resource type");
            assert_eq!(parse_config_path(&path), Some(resource));
        }
        assert_eq!(
            config(&ConfigResource::all_brokers()).as_deref(),
            Some("/config/brokers/<default>")
        );
    }
}
