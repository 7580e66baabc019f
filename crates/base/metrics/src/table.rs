//! The table of all metrics, from which `docs/METRICS.md` is generated.
//!
//! A metric that Kafka also has uses the name that the standard Prometheus JMX exporter rules give
//! it, so Kafka dashboards and alerts work unchanged. Highwater-specific metrics start with
//! `highwater_`, and standard process metrics with `process_`.

use std::fmt::Write as _;

/// The Prometheus metric type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Starts at zero when the process starts and only increases.
    Counter,
    /// A current value, which can go up or down.
    Gauge,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Metric {
    pub name: &'static str,
    pub kind: Kind,
    pub labels: &'static [&'static str],
    /// Description, used in the `HELP` line and in the manual.
    pub help: &'static str,
    /// Suggested alert condition; empty if there is none.
    pub alert: &'static str,
}

macro_rules! metrics {
    ($($constant:ident: $kind:ident $name:literal [$($label:literal),*] $help:literal,
        $alert:literal;)*) => {
        /// One constant per metric.
        #[allow(missing_docs, reason = "each metric has a help text")]
        pub mod metric {
            use super::{Kind, Metric};
            $(pub const $constant: Metric = Metric {
                name: $name,
                kind: Kind::$kind,
                labels: &[$($label),*],
                help: $help,
                alert: $alert,
            };)*
        }

        /// All metrics, in the order of the manual.
        pub const ALL: &[Metric] = &[$(metric::$constant),*];
    };
}

metrics! {
    UNDER_REPLICATED: Gauge "kafka_server_replicamanager_underreplicatedpartitions" []
        "Number of partitions led by this broker that have out-of-sync replicas",
        "above 0 for several minutes";
    UNDER_MIN_ISR: Gauge "kafka_server_replicamanager_underminisrpartitioncount" []
        "Number of partitions led by this broker whose ISR is below min.insync.replicas, so that \
         writes with acks=all are rejected",
        "above 0";
    AT_MIN_ISR: Gauge "kafka_server_replicamanager_atminisrpartitioncount" []
        "Number of partitions led by this broker that will reject writes with acks=all if one more \
         replica leaves the ISR",
        "above 0 for several minutes, if the replication factor exceeds min.insync.replicas";
    OFFLINE_REPLICAS: Gauge "kafka_server_replicamanager_offlinereplicacount" []
        "Number of replicas in this broker's failed log directories", "above 0";
    PROBLEM_REPLICAS: Gauge "highwater_replicamanager_problem_replicas" ["problem"]
        "Number of replicas on this broker, by problem: corrupt (includes a lost segment), \
         incomplete, disk_full, disk_slow, stalled (blocked in I/O), leader_unreachable, not_open, \
         rejects_writes, diverged (no space to set records aside)",
        "above 0";
    LOG_DIRECTORY_FULL: Gauge "highwater_log_directory_full" ["directory"]
        "1 while partitions in this log directory reject records because its volume is full", "1";
    LOG_DIRECTORY_FREE_BYTES: Gauge "highwater_log_directory_free_bytes" ["directory"]
        "Free space on the volume of this log directory, including highwater.disk.reserve.bytes",
        "it is about to run out";
    REASSIGNING: Gauge "kafka_server_replicamanager_reassigningpartitions" []
        "Number of partitions led by this broker that are being reassigned", "";
    PARTITIONS: Gauge "kafka_server_replicamanager_partitioncount" []
        "Number of replicas on this broker", "";
    LEADERS: Gauge "kafka_server_replicamanager_leadercount" []
        "Number of partitions led by this broker", "very different from other brokers";
    ISR_SHRINKS: Counter "kafka_server_replicamanager_isrshrinks_total" []
        "Replicas removed from the ISR of partitions led by this broker",
        "increasing although no broker is restarting";
    ISR_EXPANDS: Counter "kafka_server_replicamanager_isrexpands_total" []
        "Replicas added to the ISR of partitions led by this broker",
        "increasing more slowly than isrshrinks";
    FAILED_ISR_UPDATES: Counter "kafka_server_replicamanager_failedisrupdates_total" []
        "ISR changes that the controller rejected", "steadily increasing";
    PARTITION_UNDER_REPLICATED: Gauge "kafka_cluster_partition_underreplicated" ["topic",
        "partition"]
        "1 if the partition has out-of-sync replicas, otherwise 0. Reported by the leader", "";
    PARTITION_UNDER_MIN_ISR: Gauge "kafka_cluster_partition_underminisr" ["topic", "partition"]
        "1 if the partition's ISR is below min.insync.replicas, otherwise 0. Reported by the \
         leader", "";
    PARTITION_AT_MIN_ISR: Gauge "kafka_cluster_partition_atminisr" ["topic", "partition"]
        "1 if the partition will reject writes with acks=all when one more replica leaves the ISR, \
         otherwise 0. Reported by the leader",
        "";
    PARTITION_REPLICAS: Gauge "kafka_cluster_partition_replicascount" ["topic", "partition"]
        "Number of replicas of the partition. Reported by the leader", "";
    PARTITION_IN_SYNC: Gauge "kafka_cluster_partition_insyncreplicascount" ["topic", "partition"]
        "Number of in-sync replicas of the partition. Reported by the leader", "";
    LOG_SIZE: Gauge "kafka_log_log_size" ["topic", "partition"]
        "Size of the partition's log on this broker, in bytes", "";
    OFFLINE_LOG_DIRECTORIES: Gauge "kafka_log_logmanager_offlinelogdirectorycount" []
        "Number of failed log directories on this broker", "above 0";
    MAX_DIRTY: Gauge "kafka_log_logcleanermanager_max_dirty_percent" []
        "Highest percentage of uncompacted data in any compacted partition on this broker",
        "near 100 for hours";
    UNCLEANABLE: Gauge "kafka_log_logcleanermanager_uncleanable_partitions_count" ["logdirectory"]
        "Number of partitions whose last compaction failed. The broker logs the reason", "above 0";
    MAX_CLEAN_TIME: Gauge "kafka_log_logcleaner_max_clean_time_secs" []
        "Duration of the most recent compaction, in seconds", "";
    RECOPIED: Gauge "kafka_log_logcleaner_cleaner_recopy_percent" []
        "Percentage of bytes that the most recent compaction retained", "";
    MAX_LAG: Gauge "kafka_server_replicafetchermanager_maxlag" ["clientid"]
        "Maximum number of records by which a replica on this broker lags behind its leader's high \
         watermark", "steadily increasing";
    LOST_RECORDS: Counter "highwater_replicamanager_lostrecords_total" []
        "Records that replicas on this broker truncated because an uncleanly elected leader does \
         not have them", "any increase";
    LOSS: Gauge "highwater_replicamanager_loss" [
        "topic", "partition", "leader_epoch", "first_offset", "last_offset", "bytes",
        "first_timestamp", "last_timestamp"
    ]
        "Number of records lost in one truncation after an unclean election. Lists the latest 100 \
         since the process started", "";
    BYTES_IN: Counter "kafka_server_brokertopicmetrics_bytesin_total" ["topic"]
        "Bytes appended by producers", "";
    MESSAGES_IN: Counter "kafka_server_brokertopicmetrics_messagesin_total" ["topic"]
        "Records appended by producers", "";
    BYTES_OUT: Counter "kafka_server_brokertopicmetrics_bytesout_total" ["topic"]
        "Bytes fetched by consumers", "";
    REPLICATION_BYTES_IN: Counter
        "kafka_server_brokertopicmetrics_replicationbytesin_total" ["topic"]
        "Bytes that this broker fetched from leaders", "";
    REPLICATION_BYTES_OUT: Counter
        "kafka_server_brokertopicmetrics_replicationbytesout_total" ["topic"]
        "Bytes that followers fetched from this broker", "";
    PRODUCE_REQUESTS: Counter "kafka_server_brokertopicmetrics_totalproducerequests_total" ["topic"]
        "Produce requests, counted once per partition", "";
    FAILED_PRODUCE_REQUESTS: Counter
        "kafka_server_brokertopicmetrics_failedproducerequests_total" ["topic"]
        "Failed produce requests, counted once per partition",
        "a sustained fraction of totalproducerequests";
    FETCH_REQUESTS: Counter "kafka_server_brokertopicmetrics_totalfetchrequests_total" ["topic"]
        "Consumer fetch responses, counted once per partition", "";
    FAILED_FETCH_REQUESTS: Counter
        "kafka_server_brokertopicmetrics_failedfetchrequests_total" ["topic"]
        "Failed consumer and follower fetches, counted once per partition",
        "a sustained fraction of totalfetchrequests";
    REQUESTS: Counter "kafka_network_requestmetrics_requests_total" ["request"]
        "Requests received, by type. Fetch requests are also counted as FetchConsumer or \
         FetchFollower", "";
    REQUEST_TIMES: Gauge "kafka_network_requestmetrics_totaltimems" ["request", "quantile"]
        "Quantiles of the total request time over the last few minutes, in milliseconds",
        "the 0.99 quantile of Produce is far above normal";
    REQUEST_TIMES_WORKED: Gauge "kafka_network_requestmetrics_localtimems" ["request", "quantile"]
        "Quantiles of the request processing time, excluding waiting, in milliseconds",
        "the 0.99 quantile of Produce is far above normal: check the disks";
    REQUEST_TIMES_WAITED: Gauge "kafka_network_requestmetrics_remotetimems" ["request", "quantile"]
        "Quantiles of the time that requests waited for replicas, records or group members, in \
         milliseconds",
        "the 0.99 quantile of Produce is far above normal: check the followers";
    FETCH_SESSIONS: Gauge "kafka_server_fetchsessioncache_numincrementalfetchsessions" []
        "Number of consumer and follower fetch sessions", "";
    FETCH_SESSION_EVICTIONS: Counter
        "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total" []
        "Consumer fetch sessions evicted to make room for another consumer",
        "steadily increasing: raise max.incremental.fetch.session.cache.slots";
    NETWORK_IDLE: Gauge "kafka_network_socketserver_networkprocessoravgidle_percent" []
        "Fraction of time (0 to 1) that request threads were idle in the last few minutes",
        "below 0.3";
    HANDLER_IDLE: Gauge "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent" []
        "Same as networkprocessoravgidle_percent, because the same threads read and handle \
         requests", "below 0.3";
    CONNECTIONS: Gauge "kafka_server_socket_server_metrics_connection_count" ["listener"]
        "Number of open connections that have sent a request", "near max.connections";
    CONNECTIONS_OF_CLIENTS: Gauge "kafka_server_socket_server_metrics_connections" [
        "client_software_name", "client_software_version", "listener"
    ]
        "Number of open connections, by the client software that they report", "";
    PRODUCE_RATE: Gauge "kafka_server_produce_byte_rate" ["user", "client_id"]
        "Recent produce rate of the clients that share a quota, in bytes per second. An empty \
         label means all users or client IDs", "";
    PRODUCE_THROTTLE_TIME: Gauge "kafka_server_produce_throttle_time" ["user", "client_id"]
        "Current throttle time under the produce quota, in milliseconds",
        "above 0 for a client that should not be throttled: raise its producer_byte_rate";
    FETCH_RATE: Gauge "kafka_server_fetch_byte_rate" ["user", "client_id"]
        "Recent fetch rate of the clients that share a quota, in bytes per second", "";
    FETCH_THROTTLE_TIME: Gauge "kafka_server_fetch_throttle_time" ["user", "client_id"]
        "Current throttle time under the fetch quota, in milliseconds",
        "above 0 for a client that should not be throttled: raise its consumer_byte_rate";
    REQUEST_TIME_RATE: Gauge "kafka_server_request_request_time" ["user", "client_id"]
        "Recent request processing time of the clients that share a quota, as a percentage of one \
         thread", "";
    REQUEST_THROTTLE_TIME: Gauge "kafka_server_request_throttle_time" ["user", "client_id"]
        "Current throttle time under the request quota, in milliseconds",
        "above 0 for a client that should not be throttled: raise its request_percentage";
    CONNECTIONS_BEGUN: Gauge
        "kafka_server_socket_server_metrics_connection_creation_rate" ["listener"]
        "Connections opened per second over the last few minutes",
        "far above normal: clients may be reconnecting for every request";
    CONNECTIONS_ENDED: Gauge "kafka_server_socket_server_metrics_connection_close_rate" ["listener"]
        "Connections closed per second over the last few minutes", "";
    GROUPS: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroups" []
        "Number of groups that this broker coordinates", "";
    GROUPS_PREPARING: Gauge
        "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance" []
        "Number of groups waiting for members to join (PreparingRebalance)",
        "above 0 for several minutes";
    GROUPS_COMPLETING: Gauge
        "kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance" []
        "Number of groups waiting for their assignment (CompletingRebalance)",
        "above 0 for several minutes";
    GROUPS_STABLE: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsstable" []
        "Number of groups whose members have their assignments (Stable)", "";
    GROUPS_EMPTY: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsempty" []
        "Number of groups without members (Empty)", "";
    GROUPS_DEAD: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsdead" []
        "Number of groups that are being deleted (Dead)", "";
    GROUPS_BY_PROTOCOL: Gauge "kafka_server_group_coordinator_metrics_group_count" ["protocol"]
        "Number of classic, consumer, share or streams groups that this broker coordinates", "";
    REMOTE_COPY_BYTES: Counter "kafka_server_brokertopicmetrics_remotecopybytes_total" []
        "Bytes of segments copied to remote storage", "";
    REMOTE_COPY_REQUESTS: Counter "kafka_server_brokertopicmetrics_remotecopyrequests_total" []
        "Attempts to copy a segment to remote storage", "";
    REMOTE_COPY_ERRORS: Counter "kafka_server_brokertopicmetrics_remotecopyerrors_total" []
        "Failed attempts to copy a segment",
        "increasing: local disks fill up";
    REMOTE_FETCH_BYTES: Counter "kafka_server_brokertopicmetrics_remotefetchbytes_total" []
        "Bytes downloaded from remote storage", "";
    REMOTE_FETCH_REQUESTS: Counter "kafka_server_brokertopicmetrics_remotefetchrequests_total" []
        "Downloads of blocks, indexes and manifests", "";
    REMOTE_FETCH_ERRORS: Counter "kafka_server_brokertopicmetrics_remotefetcherrors_total" []
        "Downloads that failed or were corrupt",
        "increasing";
    REMOTE_DELETE_REQUESTS: Counter
        "kafka_server_brokertopicmetrics_remotedeleterequests_total" []
        "Attempts to delete an object",
        "";
    REMOTE_DELETE_ERRORS: Counter "kafka_server_brokertopicmetrics_remotedeleteerrors_total" []
        "Failed attempts to delete an object",
        "increasing";
    REMOTE_REBUILD_REQUESTS: Counter
        "kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total" []
        "Attempts of followers to continue after the remote records",
        "";
    REMOTE_REBUILD_ERRORS: Counter
        "kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total" []
        "Failed attempts of followers to continue after the remote records",
        "increasing";
    REMOTE_LOG_SIZE: Gauge "kafka_server_brokertopicmetrics_remotelogsizebytes" ["topic"]
        "Size of the remote segments of the partitions that this broker leads", "";
    REMOTE_METADATA_COUNT: Gauge
        "kafka_server_brokertopicmetrics_remotelogmetadatacount" ["topic"]
        "Catalogued segments of the partitions that this broker leads",
        "";
    REMOTE_COPY_LAG_BYTES: Gauge "kafka_server_brokertopicmetrics_remotecopylagbytes" ["topic"]
        "Size of the sealed segments that this broker has yet to copy",
        "keeps growing";
    REMOTE_COPY_LAG_SEGMENTS: Gauge
        "kafka_server_brokertopicmetrics_remotecopylagsegments" ["topic"]
        "Number of sealed segments that this broker has yet to copy",
        "";
    REMOTE_OLDEST_UNCOPIED: Gauge "highwater_remote_oldest_uncopied_timestamp_seconds" []
        "Unix time of the oldest record that this broker has yet to copy", "";
    REMOTE_PROBLEMS: Gauge "highwater_remote_failing_partitions" []
        "Replicas whose remote storage fails, or lacks objects",
        "above 0: run highwater cluster health";
    REMOTE_MEMORY: Gauge "highwater_remote_memory_bytes" []
        "Memory in use for the cache, unsent responses and uploads of tiered storage", "";
    SHARE_SESSIONS: Gauge "kafka_server_sharesessioncache_sharesessionscount" []
        "Number of share sessions", "close to group.share.max.share.sessions";
    SHARE_DELIVERED: Counter "highwater_share_delivered_records_total" []
        "Records delivered to share groups, including repeated deliveries", "";
    SHARE_ACKNOWLEDGEMENTS: Counter "kafka_server_sharegroupmetrics_recordacknowledgements_total"
        ["acktype"] "Records that members of share groups have accepted, released or rejected", "";
    SHARE_DEAD_LETTERS: Counter "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total" []
        "Records written to dead-letter topics", "";
    SHARE_DROPPED_DEAD_LETTERS: Counter "highwater_share_dropped_dead_letters_total" []
        "Records archived without a dead letter, because the dead-letter topic was unusable",
        "increasing: the broker's log gives the reason";
    GROUP_LAG_RECORDS: Gauge "highwater_group_lag_records" ["group", "topic"]
        "Offsets between the group's committed offsets and the high watermarks", "";
    GROUP_LAG_SECONDS: Gauge "highwater_group_lag_seconds" ["group", "topic"]
        "Age of the oldest record that the group has not read, or 0 if there is none",
        "above the delay that the application tolerates";
    GROUP_CONSUME_RATE: Gauge "highwater_group_consumed_records_per_second" ["group", "topic"]
        "Growth of the group's committed offsets over the last 30 to 60 seconds",
        "0 while the lag grows";
    GROUP_PRODUCE_RATE: Gauge "highwater_group_produced_records_per_second" ["group", "topic"]
        "Growth of the high watermarks of the group's partitions over the last 30 to 60 seconds",
        "";
    GROUP_CATCH_UP: Gauge "highwater_group_catch_up_seconds" ["group", "topic"]
        "Estimated time until the group has caught up, or +Inf if its backlog is not shrinking",
        "";
    GROUP_RETENTION_REMAINING: Gauge "highwater_group_retention_remaining_seconds"
        ["group", "topic"]
        "Estimated time until retention may delete a record that the group has not read",
        "below a few hours and below the lag in seconds";
    GROUP_LOST_RECORDS: Gauge "highwater_group_lost_records" ["group", "topic"]
        "Offsets after the group's committed offsets that have already been deleted. A single \
         offset of a partition does not count, because it may be a transaction marker",
        "above 0";
    GROUP_UNKNOWN_PARTITIONS: Gauge "highwater_group_lag_unknown_partitions" ["group", "topic"]
        "Number of partitions that the group's lag metrics omit because no leader responded. \
         Absent if there are none",
        "present for several minutes";
    GROUP_OMITTED_TOPICS: Gauge "highwater_group_lag_omitted_topics" []
        "Number of pairs of a group and a topic that have no lag metrics, because there are more \
         than 20,000 or the group ID is longer than 512 bytes",
        "above 0";
    TRANSACTIONS_OPEN: Gauge "highwater_transactioncoordinator_numopentransactions" []
        "Number of open transactions that this broker coordinates", "";
    TRANSACTIONS_OLDEST: Gauge "highwater_transactioncoordinator_oldeststarttime_seconds" []
        "Start time of the oldest open transaction, as Unix time in seconds. It blocks consumers \
         with isolation.level=read_committed",
        "several minutes old: see `highwater transaction list --open`";
    MARKERS_WITHOUT_LEADER: Gauge
        "kafka_coordinator_transaction_transactionmarkerchannelmanager_unknowndestinationqueuesize"
        []
        "Number of transaction markers that partition leaders have not been able to write yet",
        "above 0 for several minutes";
    MARKERS_UNRECORDED: Gauge
        "kafka_coordinator_transaction_transactionmarkerchannelmanager_logappendretryqueuesize" []
        "Number of transactions whose markers are all written, but whose completion the \
         coordinator has not been able to log yet",
        "above 0 for several minutes";
    LATE_TRANSACTIONS: Gauge "kafka_server_replicamanager_partitionswithlatetransactionscount" []
        "Number of partitions led by this broker with an open transaction that has been idle for \
         transaction.max.timeout.ms plus 5 minutes",
        "above 0 for several minutes: see `highwater transaction list --open`";
    BROKER_STATE: Gauge "kafka_server_kafkaserver_brokerstate" []
        "Broker state: 1 starting, 3 running, 6 shutting down", "not 3 for several minutes";
    BROKER_METADATA_OFFSET: Gauge
        "kafka_server_broker_metadata_metrics_last_applied_record_offset" []
        "Offset of the last metadata record that this broker has applied",
        "constant while the controllers' offset increases";
    ACTIVE_CONTROLLERS: Gauge "kafka_controller_kafkacontroller_activecontrollercount" []
        "1 if this controller is the active one", "the sum over all controllers is not 1";
    OFFLINE_PARTITIONS: Gauge "kafka_controller_kafkacontroller_offlinepartitionscount" []
        "Number of partitions in the cluster without a leader", "above 0";
    PREFERRED_IMBALANCE: Gauge "kafka_controller_kafkacontroller_preferredreplicaimbalancecount" []
        "Number of partitions in the cluster that are not led by their preferred replica",
        "above 0 for longer than leader.imbalance.check.interval.seconds";
    ACTIVE_BROKERS: Gauge "kafka_controller_kafkacontroller_activebrokercount" []
        "Number of registered, unfenced brokers", "lower than expected";
    FENCED_BROKERS: Gauge "kafka_controller_kafkacontroller_fencedbrokercount" []
        "Number of registered, fenced brokers", "above 0 for several minutes";
    TOPICS: Gauge "kafka_controller_kafkacontroller_globaltopiccount" []
        "Number of topics in the cluster", "";
    GLOBAL_PARTITIONS: Gauge "kafka_controller_kafkacontroller_globalpartitioncount" []
        "Number of partitions in the cluster", "";
    CONTROLLER_METADATA_OFFSET: Gauge "kafka_controller_kafkacontroller_lastappliedrecordoffset" []
        "Offset of the last metadata record that this controller has applied",
        "far behind the active controller";
    RAFT_EPOCH: Gauge "kafka_server_raft_metrics_current_epoch" []
        "Current controller epoch as seen by this node", "steadily increasing";
    RAFT_LEADER: Gauge "kafka_server_raft_metrics_current_leader" []
        "ID of the active controller as seen by this node, or -1 if there is none",
        "-1 for several seconds";
    VOTER_LAG: Gauge "highwater_controller_voter_lag_seconds" ["voter"]
        "Seconds since this voter was last caught up with the metadata log, or infinity if it has \
         not caught up since the election. Reported only by the active KRaft controller",
        "above 3";
    LEADER_ELECTIONS: Counter "highwater_controller_leaderelections_total" []
        "Partition leader changes that this controller has replayed", "";
    ELR_ELECTIONS: Counter
        "kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total" []
        "Elections of an eligible leader replica, which is outside the ISR but has all committed \
         records (KIP-966)", "";
    UNCLEAN_ELECTIONS: Counter "kafka_controller_controllerstats_uncleanleaderelections_total" []
        "Unclean leader elections, which may have lost acknowledged records", "any increase";
    BALANCER_MOVES_IN_PROGRESS: Gauge "highwater_balancer_moves_in_progress" []
        "Ongoing reassignments, including manual ones. Zero on a standby controller", "";
    BALANCER_MOVES_REMAINING: Gauge "highwater_balancer_moves_remaining" []
        "Planned partition moves that have not started", "";
    BALANCER_REMAINING_BYTES: Gauge "highwater_balancer_remaining_bytes" []
        "Bytes that the ongoing and planned moves have yet to copy", "";
    BALANCER_OBSTACLES: Gauge "highwater_balancer_obstacles" []
        "Conditions that keep the balancer from meeting a goal", "above 0 for an hour";
    BALANCER_DRAINING_BROKERS: Gauge "highwater_balancer_draining_brokers" []
        "Brokers that are being drained or have been drained", "";
    BALANCER_MOVES_STARTED: Counter "highwater_balancer_moves_started_total" ["reason"]
        "Reassignments that this controller's balancer has started", "";
    FAILED_AUTHENTICATIONS: Counter
        "kafka_server_socket_server_metrics_failed_authentication_total" ["listener"]
        "Failed SASL authentications. Failed TLS handshakes are not counted", "steadily increasing";
    CERTIFICATE_DAYS: Gauge "highwater_certificate_remaining_days" ["listener"]
        "Whole days until this listener's certificate expires", "below 30";
    BUILD: Gauge "highwater_build_info" ["version"]
        "Always 1. The label has the Highwater version", "";
    START_TIME: Gauge "process_start_time_seconds" []
        "Start time of the process, as Unix time in seconds",
        "it changes without a planned restart";
    CPU_SECONDS: Counter "process_cpu_seconds_total" []
        "CPU time used by the process, in seconds", "";
    RESIDENT_BYTES: Gauge "process_resident_memory_bytes" []
        "Resident memory of the process, in bytes", "";
    DISK_READ_BYTES: Gauge "kafka_server_kafkaserver_linux_disk_read_bytes" []
        "Bytes that the process has read from disk since it started", "";
    DISK_WRITE_BYTES: Gauge "kafka_server_kafkaserver_linux_disk_write_bytes" []
        "Bytes that the process has written to disk since it started", "";
    OPEN_FILES: Gauge "process_open_fds" []
        "Number of open file descriptors, including sockets", "near process_max_fds";
    OPEN_FILES_MAX: Gauge "process_max_fds" []
        "Maximum number of open file descriptors", "";
}

/// Renders the table as `docs/METRICS.md`.
#[must_use]
pub fn markdown() -> String {
    let mut out = String::from(
        "# Metrics\n\n\
         Generated from the table in `crates/base/metrics` by `cargo xtask fix`.\n\n\
         Set `highwater.metrics.listener=HOST:PORT` to serve these metrics at \
         `http://HOST:PORT/metrics` in the Prometheus text format. The endpoint is disabled by \
         default. It has no authentication, so use an internal address.\n\n\
         The names match those that the standard Prometheus JMX exporter rules give Kafka's \
         metrics, so Kafka dashboards and alerts keep working. Brokers report the `kafka_server` \
         metrics, and controllers the `kafka_controller` metrics.\n\n\
         Each `brokertopicmetrics` metric has one sample per topic and an unlabeled total for the \
         broker. Select `topic=\"\"` or `topic!=\"\"` before summing, to avoid counting twice. A \
         broker reports at most 1,000 topics and 2,000 partitions individually. Partitions with \
         problems come first, and the rest are chosen in name order.\n",
    );
    for (title, kind) in [("Gauges", Kind::Gauge), ("Counters", Kind::Counter)] {
        // Writing to a `String` cannot fail.
        let _ = write!(
            out,
            "\n## {title}\n\n| Name | Description | Alert when |\n|---|---|---|\n"
        );
        for metric in ALL.iter().filter(|metric| metric.kind == kind) {
            let labels = match metric.labels {
                [] => String::new(),
                labels => format!(" {{{}}}", labels.join(", ")),
            };
            let _ = writeln!(
                out,
                "| `{}{labels}` | {} | {} |",
                metric.name, metric.help, metric.alert
            );
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn metric_names_follow_prometheus_conventions() {
        let mut names = BTreeSet::new();
        for metric in ALL {
            assert!(
                names.insert(metric.name),
                "{} is defined twice",
                metric.name
            );
            let valid = |name: &str| {
                name.chars()
                    .all(|it| matches!(it, 'a'..='z' | '0'..='9' | '_'))
            };
            assert!(valid(metric.name), "{}", metric.name);
            assert!(metric.labels.iter().all(|label| valid(label)));
            let total = metric.name.ends_with("_total");
            assert_eq!(total, metric.kind == Kind::Counter, "{}", metric.name);
            assert!(!metric.help.is_empty());
            assert!(markdown().contains(metric.name));
        }
    }
}
