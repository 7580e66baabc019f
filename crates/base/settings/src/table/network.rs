//! Settings of sockets, limits, threads and metrics.

use super::reasons;
use crate::setting::{Check, Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("num.network.threads", Kind::Int, Some("3"))
        .at_least(1)
        .high()
        .cluster_wide()
        .ignored(reasons::THREADS)
        .doc("Number of network threads."),
    Setting::broker("num.io.threads", Kind::Int, Some("8"))
        .at_least(1)
        .high()
        .cluster_wide()
        .ignored(reasons::THREADS)
        .doc("Number of request handler threads."),
    Setting::broker("background.threads", Kind::Int, Some("10"))
        .at_least(1)
        .high()
        .cluster_wide()
        .ignored(reasons::THREADS)
        .doc("Number of threads for background tasks."),
    Setting::broker("socket.send.buffer.bytes", Kind::Int, Some("102400"))
        .at_least(-1)
        .high()
        .doc("Send buffer size of accepted connections; -1 uses the OS default."),
    Setting::broker("socket.receive.buffer.bytes", Kind::Int, Some("102400"))
        .highwater_default("-1")
        .at_least(-1)
        .high()
        .doc("Receive buffer size of accepted connections; -1 uses the OS default."),
    Setting::broker("socket.listen.backlog.size", Kind::Int, Some("50"))
        .highwater_default("1024")
        .at_least(1)
        .doc("Maximum number of connections waiting to be accepted."),
    Setting::broker("socket.request.max.bytes", Kind::Int, Some("104857600"))
        .at_least(1)
        .high()
        .doc("Maximum request size. A connection that sends a larger request is closed."),
    Setting::broker(
        "socket.connection.setup.timeout.ms",
        Kind::Long,
        Some("10000"),
    )
    .doc("Timeout for connecting to another node, including the DNS lookup and TLS handshake."),
    Setting::broker(
        "socket.connection.setup.timeout.max.ms",
        Kind::Long,
        Some("30000"),
    )
    .ignored(reasons::CONNECT_TIMEOUT)
    .doc("Maximum timeout for connecting to another node after repeated failures."),
    Setting::broker("connections.max.idle.ms", Kind::Long, Some("600000"))
        .doc("How long a connection may be idle before it is closed."),
    Setting::broker(
        "connection.failed.authentication.delay.ms",
        Kind::Int,
        Some("100"),
    )
    .at_least(0)
    .low()
    .doc("Delay before a client is notified that authentication failed."),
    Setting::broker("connections.max.reauth.ms", Kind::Long, Some("0")).doc(
        "Lifetime of a SASL session. Clients must re-authenticate before it expires. 0 means no \
         limit.",
    ),
    Setting::broker("max.connections", Kind::Int, Some("2147483647"))
        .at_least(0)
        .cluster_wide()
        .doc(
            "Maximum number of open connections. Additional connections wait until others close. \
             The inter-broker listener is exempt if clients do not use it.",
        ),
    Setting::broker("max.connections.per.ip", Kind::Int, Some("2147483647"))
        .at_least(0)
        .cluster_wide()
        .doc(
            "Maximum number of open connections per IP address. Additional connections are closed \
             immediately.",
        ),
    Setting::broker("max.connections.per.ip.overrides", Kind::Text, Some(""))
        .cluster_wide()
        .check(Check::HostLimits)
        .doc("Overrides of max.connections.per.ip for specific IP addresses or host names."),
    Setting::broker(
        "max.connection.creation.rate",
        Kind::Int,
        Some("2147483647"),
    )
    .at_least(0)
    .cluster_wide()
    .doc(
        "Maximum number of connections accepted per second across all listeners, except a \
         dedicated inter-broker listener. Additional connections wait. Use \
         listener.name.NAME.max.connection.creation.rate to limit one listener.",
    ),
    Setting::broker("queued.max.requests", Kind::Int, Some("500"))
        .at_least(1)
        .high()
        .ignored(reasons::QUEUED_BYTES)
        .doc("Maximum number of queued requests."),
    Setting::broker("queued.max.request.bytes", Kind::Long, Some("-1")).doc(
        "Memory limit for in-flight requests. With -1, it is four times socket.request.max.bytes, \
         capped at 256 MiB, but always enough for one request. Replication and control requests \
         may exceed the limit by 25 %.",
    ),
    Setting::broker("request.timeout.ms", Kind::Int, Some("30000"))
        .high()
        .doc("How long this node waits for a response from another node."),
    Setting::broker("max.request.partition.size.limit", Kind::Int, Some("2000"))
        .at_least(1)
        .doc("Maximum number of partitions in a DescribeTopicPartitions response."),
    Setting::broker("fetch.max.bytes", Kind::Int, Some("57671680"))
        .at_least(1024)
        .doc("Maximum number of bytes in a fetch response."),
    Setting::broker(
        "max.incremental.fetch.session.cache.slots",
        Kind::Int,
        Some("1000"),
    )
    .at_least(0)
    .doc("Maximum number of incremental fetch sessions."),
    Setting::broker(
        "fetch.purgatory.purge.interval.requests",
        Kind::Int,
        Some("1000"),
    )
    .ignored(reasons::PURGATORY)
    .doc("Purge interval of the fetch purgatory, in requests."),
    Setting::broker(
        "producer.purgatory.purge.interval.requests",
        Kind::Int,
        Some("1000"),
    )
    .ignored(reasons::PURGATORY)
    .doc("Purge interval of the produce purgatory, in requests."),
    Setting::broker(
        "delete.records.purgatory.purge.interval.requests",
        Kind::Int,
        Some("1"),
    )
    .ignored(reasons::PURGATORY)
    .doc("Purge interval of the DeleteRecords purgatory, in requests."),
    Setting::broker(
        "share.fetch.purgatory.purge.interval.requests",
        Kind::Int,
        Some("1000"),
    )
    .ignored(reasons::PURGATORY)
    .doc("Purge interval of the share fetch purgatory, in requests."),
    Setting::broker("quota.window.num", Kind::Int, Some("11"))
        .at_least(1)
        .low()
        .doc("Number of samples over which client quotas and connection rates are measured."),
    Setting::broker("quota.window.size.seconds", Kind::Int, Some("1"))
        .at_least(1)
        .low()
        .doc("Duration of each sample for client quotas and connection rates."),
    Setting::broker("replication.quota.window.num", Kind::Int, Some("11"))
        .at_least(1)
        .low()
        .doc("Number of samples over which replication throttles are measured."),
    Setting::broker(
        "replication.quota.window.size.seconds",
        Kind::Int,
        Some("1"),
    )
    .at_least(1)
    .low()
    .doc("Duration of each sample for replication throttles."),
    Setting::broker("controller.quota.window.num", Kind::Int, Some("11"))
        .at_least(1)
        .low()
        .doc(
            "Number of samples over which controller_mutation_rate is measured. A client may use \
             the quota of all samples in one burst.",
        ),
    Setting::broker("controller.quota.window.size.seconds", Kind::Int, Some("1"))
        .at_least(1)
        .low()
        .doc("Duration of each sample for controller_mutation_rate."),
    Setting::broker(
        "alter.log.dirs.replication.quota.window.num",
        Kind::Int,
        Some("11"),
    )
    .at_least(1)
    .low()
    .ignored(reasons::DIRECTORIES)
    .doc("Number of samples for throttling moves between log directories."),
    Setting::broker(
        "alter.log.dirs.replication.quota.window.size.seconds",
        Kind::Int,
        Some("1"),
    )
    .at_least(1)
    .low()
    .ignored(reasons::DIRECTORIES)
    .doc("Duration of each sample for throttling moves between log directories."),
    Setting::broker("client.quota.callback.class", Kind::Class, None)
        .low()
        .rejected(reasons::CLASSES)
        .doc("Class that determines client quotas."),
    Setting::broker(
        "metric.reporters",
        Kind::List,
        Some("org.apache.kafka.common.metrics.JmxReporter"),
    )
    .low()
    .cluster_wide()
    .ignored(reasons::JVM)
    .doc("Classes that report metrics."),
    Setting::broker("metrics.num.samples", Kind::Int, Some("2"))
        .at_least(1)
        .low()
        .ignored(reasons::JVM)
        .doc("Number of samples kept for each metric."),
    Setting::broker("metrics.recording.level", Kind::Text, Some("INFO"))
        .low()
        .ignored(reasons::JVM)
        .doc("Which metrics are recorded."),
    Setting::broker("metrics.sample.window.ms", Kind::Long, Some("30000"))
        .at_least(1)
        .low()
        .ignored(reasons::JVM)
        .doc("Duration of each metric sample."),
    Setting::broker("kafka.metrics.polling.interval.secs", Kind::Int, Some("10"))
        .at_least(1)
        .low()
        .ignored(reasons::JVM)
        .doc("How often metrics are polled."),
    Setting::broker("kafka.metrics.reporters", Kind::List, Some(""))
        .low()
        .ignored(reasons::JVM)
        .doc("Classes that report Yammer metrics."),
    Setting::broker("telemetry.max.bytes", Kind::Int, Some("1048576"))
        .at_least(1)
        .low()
        .ignored(reasons::TELEMETRY)
        .doc("Maximum size of the metrics that a client pushes."),
];
