//! Settings that Kafka does not have.

use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::highwater_only("highwater.audit.log", Kind::Text, "").doc(
        "Path of the audit log, which gets one line of JSON for each successful or failed \
         authentication, denied request and administrative change. It is reopened after log \
         rotation.",
    ),
    Setting::highwater_only("highwater.console.client.listener", Kind::Text, "").doc(
        "Name of the Kafka listener that the console connects to, with each user's own \
         credentials. Required if the broker has more than one listener.",
    ),
    Setting::highwater_only("highwater.console.insecure", Kind::Boolean, "false").doc(
        "Whether the console may be reachable from other machines although its Kafka listener \
         does not use SASL_SSL.",
    ),
    Setting::highwater_only("highwater.console.listener", Kind::Text, "").doc(
        "HOST:PORT on which a broker serves the web console and the HTTP API. If not set, they \
         are disabled.",
    ),
    Setting::highwater_only("highwater.console.read.only", Kind::Boolean, "false")
        .doc("Whether the console and the HTTP API reject all changes."),
    Setting::highwater_only("highwater.console.url", Kind::Text, "").doc(
        "URL at which browsers reach the console behind a proxy or load balancer, such as \
         https://kafka.example.com/console.",
    ),
    Setting::highwater_only("highwater.disk.reserve.bytes", Kind::Long, "268435456")
        .at_least(0)
        .doc(
            "Free space to reserve on each log directory's volume, capped at 2 % of the volume. \
             When free space falls below this, the broker rejects writes. Reads, deletions and \
             metadata updates continue.",
        ),
    Setting::highwater_only("highwater.fence.on.refused", Kind::Boolean, "true")
        .doc("Whether a broker is fenced immediately when its port refuses connections."),
    Setting::highwater_only("highwater.flush.parallelism", Kind::Int, "8")
        .between(1, 1024)
        .doc("Number of files per log directory that are flushed concurrently."),
    Setting::broker("highwater.gaps.accepted", Kind::Long, None)
        .dynamic_only()
        .doc(
            "When `highwater cluster accept-logs --accept-loss` last ran, in Unix milliseconds. A \
             new value lets the running brokers skip the gaps of imported logs and the corrupt \
             offsets of compacted topics that no available replica can repair, in the partitions \
             whose assigned replicas are all running.",
        ),
    Setting::broker("highwater.logs.accepted", Kind::Long, None)
        .dynamic_only()
        .doc(
            "When `highwater cluster accept-logs` last ran, in Unix milliseconds. A new value ends \
             the warnings about partitions that have continued with an empty or older log, or \
             whose replicas differ.",
        ),
    Setting::highwater_only("highwater.metrics.listener", Kind::Text, "").doc(
        "HOST:PORT on which Prometheus metrics are served at /metrics. If not set, no metrics are \
         served.",
    ),
    Setting::highwater_only("highwater.open.files.max", Kind::Int, "10000")
        .between(64, 1_000_000)
        .doc("Maximum number of segment and index files that are kept open."),
    Setting::highwater_only("highwater.recovery.wait.ms", Kind::Int, "300000")
        .at_least(0)
        .doc(
            "How long a partition without a complete replica waits for the replicas that are \
             down, once its last leader is up with its records. Set it on the controllers.",
        ),
    Setting::highwater_only("highwater.scrub.bytes.per.second", Kind::Long, "20971520")
        .at_least(1)
        .doc("Maximum read rate of the background scan for corruption."),
    Setting::highwater_only("highwater.scrub.interval.ms", Kind::Long, "604800000")
        .at_least(0)
        .doc("How often all flushed data is scanned for corruption. 0 disables the scan."),
    Setting::highwater_only("highwater.ssl.crl.location", Kind::Text, "")
        .per_broker()
        .doc(
            "PEM or DER file with a certificate revocation list for every trusted CA. It is \
             reloaded when it changes. If not set, revocation is not checked.",
        ),
    Setting::highwater_only("highwater.stray.max.percent", Kind::Int, "10")
        .between(0, 100)
        .cluster_wide()
        .doc(
            "Share of a log directory's volume for records that replicas set aside because a new \
             leader lacks them. A replica whose committed records do not fit waits instead of \
             truncating. 0 deletes such records.",
        ),
    Setting::highwater_only("highwater.stray.retention.ms", Kind::Long, "604800000")
        .at_least(0)
        .doc(
            "How long the broker keeps a -stray directory that may expire: the log of a removed \
             replica, or truncated records that were not known to be committed or whose topic \
             allows unclean elections.",
        ),
    Setting::broker("highwater.unaccepted.rollback", Kind::Long, None)
        .dynamic_only()
        .doc(
            "When the metadata was found to be restored, in Unix milliseconds. The controller sets \
             it, and the cluster is unhealthy until `highwater cluster accept-history` removes it.",
        ),
    Setting::highwater_only("highwater.zookeeper.sasl.password", Kind::Password, "")
        .doc("Password of highwater.zookeeper.sasl.username. It is never sent over the network."),
    Setting::highwater_only("highwater.zookeeper.sasl.username", Kind::Text, "").doc(
        "User name with which this node authenticates to ZooKeeper (SASL DIGEST-MD5). Overrides \
         the Client section of the JAAS file.",
    ),
];
