//! The reasons why settings are ignored or rejected. Each follows the setting's name in a message,
//! and is also a value in the JSON output of `config check`.

pub(super) const ASSIGNOR_OFFLOAD: &str =
    "large assignments are always computed in the background, and small ones immediately";
pub(super) const AUTHORIZER: &str =
    "clients are named as Kafka does by default; with an authorizer, another class stops the start";
pub(super) const BUFFERS: &str = "the operating system gives a connection the buffer that it needs";
pub(super) const QUEUED_BYTES: &str =
    "requests in flight are limited by queued.max.request.bytes instead";
pub(super) const CLASSES: &str = "Java classes cannot be loaded";
pub(super) const COMPACTION: &str = "compaction reads and writes 1 MiB at a time";
pub(super) const CHECKPOINTS: &str =
    "it is written with the high watermarks, every replica.high.watermark.checkpoint.interval.ms";
pub(super) const COORDINATOR: &str = "coordinators append what has arrived and do not linger";
pub(super) const CONNECT_TIMEOUT: &str =
    "every attempt may take socket.connection.setup.timeout.ms, and no longer";
pub(super) const EARLY_START: &str =
    "all listeners open at once, and requests of clients wait until the ACLs are known";
pub(super) const EXPIRATION: &str = "expired producers are removed together with expired \
                                     segments, every log.retention.check.interval.ms";
pub(super) const FETCHERS: &str =
    "one fetch session per leader serves in-sync replicas, and another those that catch up";
pub(super) const IDLE: &str =
    "followers and brokers hear from the controller with every fetch; an idle one writes nothing";
pub(super) const JVM: &str = "it configures a Java virtual machine";
pub(super) const LZ4_LEVEL: &str = "lz4 has one level here, the fastest";
pub(super) const LINGER: &str =
    "records are gathered while the last batch is on its way, and wait for nothing else";
pub(super) const LOGGING: &str = "it only configures logging";
pub(super) const QUORUM_TIMEOUT: &str =
    "requests between controllers have the timeout controller.quorum.fetch.timeout.ms";
pub(super) const DIRECTORIES: &str =
    "moves between log directories are paced step by step, without samples";
pub(super) const REMOTE_CUSTOM_METADATA: &str = "no custom metadata is attached to new segments";
pub(super) const REMOTE_INDEX_CACHE: &str =
    "remote indexes are cached in memory, within highwater.remote.memory.bytes";
pub(super) const REMOTE_JITTER: &str = "the jitter of retries is not configurable";
pub(crate) const REMOTE_METADATA_CLIENT: &str =
    "brokers access __remote_log_metadata over the inter-broker listener, with its settings";
pub(super) const REMOTE_METADATA_MANAGER: &str = "segment metadata is always stored in \
    __remote_log_metadata; with tiered storage enabled, another class is an error";
pub(super) const REMOTE_METADATA_PREFIX: &str = "only the prefix rlmm.config. is recognized";
pub(super) const REMOTE_METADATA_RETENTION: &str = "__remote_log_metadata has unlimited \
    retention; with tiered storage enabled, a limit is an error";
pub(super) const REMOTE_QUOTA_WINDOWS: &str = "remote transfers are paced without sample windows";
pub(super) const REMOTE_READ_QUEUE: &str =
    "remote reads wait for their turn and are never rejected because of a full queue";
pub(super) const REMOTE_THREADS: &str = "followers track uploads without dedicated threads";
pub(super) const SASL: &str =
    "it is for Kerberos, or for ways to get and renew tokens that are not supported";
pub(super) const INLINE_ASSIGNOR: &str = "these assignments are always computed immediately";
pub(super) const ONE_ASSIGNOR: &str = "Java classes cannot be loaded, and one assignor is built in";
pub(super) const SNAPSHOTS: &str =
    "a new snapshot of the metadata replaces older snapshots and the records that it contains";
pub(super) const TELEMETRY: &str = "client metrics are not supported yet";
pub(super) const TESTING: &str = "it exists for tests";
pub(super) const THREADS: &str = "threads follow the number of cores";
pub(super) const TIMEOUTS: &str = "other time limits cover this";
pub(super) const TWO_PHASE: &str = "producers cannot ask for two-phase commit yet, as in Kafka 4.4";
pub(super) const UNSTABLE: &str = "versions in development are never offered";
pub(super) const PURGATORY: &str = "a request stops waiting at once and leaves nothing to tidy";
pub(super) const ZOOKEEPER_IN_FLIGHT: &str = "a session asks without waiting for answers";
pub(super) const ZOOKEEPER_REVOCATION: &str = "whether a certificate was revoked is not looked up";
pub(super) const ZOOKEEPER_SOCKET: &str =
    "one client speaks to ZooKeeper, plain or encrypted as zookeeper.ssl.client.enable says";
pub(super) const ZOOKEEPER_SUITES: &str = "suites cannot be chosen: those of TLS 1.3 are offered, \
                                           and those of TLS 1.2 with forward secrecy";
pub(super) const ZOOKEEPER_VERSION: &str =
    "the newest version is taken that zookeeper.ssl.enabled.protocols and the server allow";
pub(super) const VERSIONS: &str = "ssl.enabled.protocols names the versions of TLS";
