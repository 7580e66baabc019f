//! Settings of nodes, their listeners, the quorum and the metadata log.

use super::reasons;
use crate::setting::{Check, Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("node.id", Kind::Int, None)
        .at_least(0)
        .high()
        .doc(
            "ID of this node, shared by its broker and controller roles. If not set, a node with \
             empty log directories uses 1.",
        ),
    Setting::broker("broker.id", Kind::Int, Some("-1"))
        .high()
        .doc("Former name of node.id. If both are set, they must be equal."),
    Setting::broker("process.roles", Kind::List, None)
        .each_of(&["broker", "controller"])
        .high()
        .doc(
            "Roles of this process: broker, controller or both. If not set, the node has both \
             roles and is the only voter.",
        ),
    Setting::broker("broker.rack", Kind::Text, None)
        .doc("Rack of this broker. The replicas of a partition are spread across racks."),
    Setting::broker("listeners", Kind::List, Some("PLAINTEXT://:9092"))
        .check(Check::NotEmpty)
        .high()
        .doc(
            "Addresses to listen on, each as NAME://host:port. An empty host binds all interfaces.",
        ),
    Setting::broker("advertised.listeners", Kind::List, None)
        .check(Check::NotEmpty)
        .high()
        .doc(
            "Addresses that clients and other brokers connect to. Defaults to listeners, with \
             this machine's name for empty hosts.",
        ),
    Setting::broker(
        "listener.security.protocol.map",
        Kind::Text,
        Some("SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT"),
    )
    .check(Check::NotEmpty)
    .low()
    .doc("Security protocol of each listener name: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL."),
    Setting::broker("inter.broker.listener.name", Kind::Text, None)
        .check(Check::NotEmpty)
        .doc("Listener for communication between brokers."),
    Setting::broker(
        "security.inter.broker.protocol",
        Kind::Text,
        Some("PLAINTEXT"),
    )
    .one_of(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"])
    .doc(
        "Security protocol for communication between brokers. Applies if \
         inter.broker.listener.name is not set.",
    ),
    Setting::broker("controller.listener.names", Kind::List, None)
        .high()
        .doc("Names of the controller listeners. Brokers connect to the first one."),
    Setting::broker("controller.quorum.voters", Kind::List, Some(""))
        .high()
        .doc(
            "All controllers of a static quorum, each as id@host:port. A dynamic quorum takes its \
             voters from the metadata log instead.",
        ),
    Setting::broker("controller.quorum.bootstrap.servers", Kind::List, Some(""))
        .high()
        .doc(
            "Controller addresses, each as host:port, through which a node finds the active \
             controller. A new controller that lists only itself starts a cluster as its only \
             voter.",
        ),
    Setting::broker(
        "controller.quorum.election.timeout.ms",
        Kind::Int,
        Some("1000"),
    )
    .highwater_default("500")
    .at_least(0)
    .high()
    .doc("How long a candidate waits for votes before it retries."),
    Setting::broker(
        "controller.quorum.election.backoff.max.ms",
        Kind::Int,
        Some("1000"),
    )
    .at_least(0)
    .high()
    .doc("Maximum backoff after an election without a winner."),
    Setting::broker(
        "controller.quorum.fetch.timeout.ms",
        Kind::Int,
        Some("2000"),
    )
    .highwater_default("1000")
    .at_least(0)
    .high()
    .doc(
        "Maximum time without a successful fetch from the leader before a voter starts an \
         election.",
    ),
    Setting::broker(
        "controller.quorum.request.timeout.ms",
        Kind::Int,
        Some("2000"),
    )
    .at_least(0)
    .ignored(reasons::QUORUM_TIMEOUT)
    .doc("Timeout for requests between controllers."),
    Setting::broker("controller.quorum.retry.backoff.ms", Kind::Int, Some("20"))
        .at_least(0)
        .low()
        .doc("Backoff before a request between controllers is retried."),
    Setting::broker("controller.quorum.append.linger.ms", Kind::Int, Some("25"))
        .at_least(0)
        .ignored(reasons::LINGER)
        .doc("How long the active controller accumulates records before appending them."),
    Setting::broker(
        "controller.quorum.fetch.max.bytes",
        Kind::Int,
        Some("1048576"),
    )
    .at_least(1)
    .low()
    .doc("Maximum number of bytes requested in one fetch of the metadata log."),
    Setting::broker(
        "controller.quorum.fetch.snapshot.max.bytes",
        Kind::Int,
        Some("1048576"),
    )
    .at_least(1)
    .low()
    .doc("Maximum number of bytes requested in one fetch of a metadata snapshot."),
    Setting::broker(
        "controller.quorum.auto.join.enable",
        Kind::Boolean,
        Some("false"),
    )
    .low()
    .doc(
        "Whether a controller that is not a voter adds itself to a dynamic quorum once it has \
         caught up. It first removes the voter with the same ID and another directory, if any.",
    ),
    Setting::broker("broker.heartbeat.interval.ms", Kind::Int, Some("2000"))
        .highwater_default("500")
        .doc("How often a broker sends a heartbeat to the active controller."),
    Setting::broker("broker.session.timeout.ms", Kind::Int, Some("9000"))
        .highwater_default("3000")
        .doc("How long the controller waits for a heartbeat before it fences a broker."),
    Setting::broker(
        "initial.broker.registration.timeout.ms",
        Kind::Int,
        Some("60000"),
    )
    .doc("How long a starting broker tries to register before it gives up."),
    Setting::broker("controlled.shutdown.enable", Kind::Boolean, Some("true"))
        .doc("Whether a broker transfers partition leadership before it shuts down."),
    Setting::broker("metadata.log.dir", Kind::Text, None)
        .check(Check::NotEmpty)
        .high()
        .doc("Directory of the metadata log. Defaults to the first entry of log.dirs."),
    Setting::broker("metadata.log.segment.bytes", Kind::Int, Some("1073741824"))
        .at_least(8388608)
        .legacy_minimum(12)
        .high()
        .doc("Segment size at which the metadata log rolls a new segment."),
    Setting::broker("metadata.log.segment.ms", Kind::Long, Some("604800000"))
        .high()
        .doc("Segment age at which the metadata log rolls a new segment."),
    Setting::broker(
        "metadata.log.max.record.bytes.between.snapshots",
        Kind::Long,
        Some("20971520"),
    )
    .at_least(1)
    .high()
    .doc("Number of bytes of new metadata records after which a snapshot is written."),
    Setting::broker(
        "metadata.log.max.snapshot.interval.ms",
        Kind::Long,
        Some("3600000"),
    )
    .at_least(0)
    .high()
    .doc(
        "Maximum time between snapshots if there are new records. 0 disables time-based snapshots.",
    ),
    Setting::broker("metadata.max.idle.interval.ms", Kind::Int, Some("500"))
        .at_least(0)
        .low()
        .ignored(reasons::IDLE)
        .doc("How often an idle active controller writes a no-op record; 0 means never."),
    Setting::broker(
        "metadata.max.retention.bytes",
        Kind::Long,
        Some("104857600"),
    )
    .high()
    .ignored(reasons::SNAPSHOTS)
    .doc("Size of metadata log and snapshots beyond which old ones are deleted."),
    Setting::broker("metadata.max.retention.ms", Kind::Long, Some("604800000"))
        .high()
        .ignored(reasons::SNAPSHOTS)
        .doc("Age beyond which old metadata segments and snapshots are deleted."),
    Setting::broker("internal.metadata.log.segment.bytes", Kind::Int, None)
        .low()
        .internal()
        .ignored(reasons::TESTING)
        .doc("Segment size of the metadata log in tests."),
    Setting::broker(
        "internal.metadata.max.batch.size.in.bytes",
        Kind::Int,
        Some("8388608"),
    )
    .low()
    .internal()
    .ignored(reasons::TESTING)
    .doc("Largest metadata batch in tests."),
    Setting::broker(
        "internal.metadata.delete.delay.millis",
        Kind::Long,
        Some("60000"),
    )
    .low()
    .internal()
    .ignored(reasons::TESTING)
    .doc("Deletion delay of metadata files in tests."),
    Setting::broker(
        "controller.performance.always.log.threshold.ms",
        Kind::Long,
        Some("2000"),
    )
    .at_least(0)
    .internal()
    .ignored(reasons::LOGGING)
    .doc("Controller events that take longer than this are always logged."),
    Setting::broker(
        "controller.performance.sample.period.ms",
        Kind::Long,
        Some("60000"),
    )
    .at_least(100)
    .internal()
    .ignored(reasons::LOGGING)
    .doc("How often the controller logs how long its events take."),
    Setting::broker("controller.socket.timeout.ms", Kind::Int, Some("30000"))
        .ignored(reasons::TIMEOUTS)
        .doc("Timeout for requests between the controller and brokers."),
    Setting::broker(
        "server.max.startup.time.ms",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(0)
    .internal()
    .ignored(reasons::TIMEOUTS)
    .doc("Maximum startup time."),
    Setting::broker("unstable.api.versions.enable", Kind::Boolean, Some("false"))
        .high()
        .internal()
        .rejected(reasons::UNSTABLE)
        .doc("Whether protocol versions still in development are offered."),
    Setting::broker(
        "unstable.feature.versions.enable",
        Kind::Boolean,
        Some("false"),
    )
    .high()
    .internal()
    .rejected(reasons::UNSTABLE)
    .doc("Whether feature levels still in development are offered."),
    Setting::broker("config.providers", Kind::List, Some(""))
        .low()
        .doc(
            "Names of the configuration providers that resolve references such as \
             ${file:/etc/secrets.properties:key}.",
        ),
];
