//! The one table of all metrics. `docs/METRICS.md` is generated from it.
//!
//! Where Kafka has the metric, it has the name that the usual rules of Prometheus's JMX exporter give it, so that dashboards
//! and alerts for Kafka work unchanged. What Kafka lacks begins with `highwater_`, and what every process has with `process_`.

use std::fmt::Write as _;

/// What a value does over time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// It only grows, from zero at the start of the process.
    Counter,
    /// It is what it is now.
    Gauge,
}

/// One metric.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Metric {
    /// As Prometheus stores it.
    pub name: &'static str,
    /// What its values do.
    pub kind: Kind,
    /// Names of its labels.
    pub labels: &'static [&'static str],
    /// What it is.
    pub help: &'static str,
    /// When a person should look; empty where it is not to be alerted on by itself.
    pub alert: &'static str,
}

macro_rules! metrics {
    ($($constant:ident: $kind:ident $name:literal [$($label:literal),*] $help:literal, $alert:literal;)*) => {
        /// Every metric by a name of its own, for those who write values.
        #[allow(missing_docs, reason = "each has its help")]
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

        /// All of them, in the order of the document.
        pub const ALL: &[Metric] = &[$(metric::$constant),*];
    };
}

metrics! {
    UNDER_REPLICATED: Gauge "kafka_server_replicamanager_underreplicatedpartitions" []
        "Partitions led by this broker with replicas that are not in sync", "above 0 for minutes";
    UNDER_MIN_ISR: Gauge "kafka_server_replicamanager_underminisrpartitioncount" []
        "Partitions led by this broker that reject writes with acks=all", "above 0";
    AT_MIN_ISR: Gauge "kafka_server_replicamanager_atminisrpartitioncount" []
        "Partitions led by this broker that reject writes with acks=all as soon as one more replica falls out of sync", "above 0 for \
         minutes, where replicas outnumber min.insync.replicas";
    OFFLINE_REPLICAS: Gauge "kafka_server_replicamanager_offlinereplicacount" []
        "Replicas of this broker in failed log directories", "above 0";
    PROBLEM_REPLICAS: Gauge "highwater_replicamanager_problem_replicas" ["problem"]
        "Replicas of this broker by problem: corrupt (also a lost segment), incomplete, disk_full, disk_slow, stalled (blocked in \
         I/O), leader_unreachable, not_open, rejects_writes", "above 0";
    LOG_DIRECTORY_FULL: Gauge "highwater_log_directory_full" ["directory"]
        "1 while partitions in this log directory reject records because its volume is full", "1";
    LOG_DIRECTORY_FREE_BYTES: Gauge "highwater_log_directory_free_bytes" ["directory"]
        "Free space on the volume of this log directory, including highwater.disk.reserve.bytes", "it will be used up soon";
    REASSIGNING: Gauge "kafka_server_replicamanager_reassigningpartitions" []
        "Partitions led by this broker that are being reassigned", "";
    PARTITIONS: Gauge "kafka_server_replicamanager_partitioncount" []
        "Replicas on this broker", "";
    LEADERS: Gauge "kafka_server_replicamanager_leadercount" []
        "Partitions led by this broker", "far from the other brokers'";
    ISR_SHRINKS: Counter "kafka_server_replicamanager_isrshrinks_total" []
        "Replicas that fell out of sync, of partitions led by this broker", "it grows while no broker restarts";
    ISR_EXPANDS: Counter "kafka_server_replicamanager_isrexpands_total" []
        "Replicas that came back in sync, of partitions led by this broker", "it grows less than isrshrinks";
    FAILED_ISR_UPDATES: Counter "kafka_server_replicamanager_failedisrupdates_total" []
        "Changes of in-sync replicas that the controller rejected", "it keeps growing";
    PARTITION_UNDER_REPLICATED: Gauge "kafka_cluster_partition_underreplicated" ["topic", "partition"]
        "1 for a partition led by this broker with replicas that are not in sync, else 0", "";
    PARTITION_UNDER_MIN_ISR: Gauge "kafka_cluster_partition_underminisr" ["topic", "partition"]
        "1 for a partition led by this broker that rejects writes with acks=all, else 0", "";
    PARTITION_AT_MIN_ISR: Gauge "kafka_cluster_partition_atminisr" ["topic", "partition"]
        "1 for a partition led by this broker that rejects writes with acks=all as soon as one more replica falls out of sync, else 0", "";
    PARTITION_REPLICAS: Gauge "kafka_cluster_partition_replicascount" ["topic", "partition"]
        "Replicas of a partition led by this broker", "";
    PARTITION_IN_SYNC: Gauge "kafka_cluster_partition_insyncreplicascount" ["topic", "partition"]
        "In-sync replicas of a partition led by this broker", "";
    LOG_SIZE: Gauge "kafka_log_log_size" ["topic", "partition"]
        "Bytes of a partition's log on this broker", "";
    OFFLINE_LOG_DIRECTORIES: Gauge "kafka_log_logmanager_offlinelogdirectorycount" []
        "Failed log directories of this broker", "above 0";
    MAX_DIRTY: Gauge "kafka_log_logcleanermanager_max_dirty_percent" []
        "The largest share of a compacted topic's partition on this broker that was not compacted yet, in percent", "near 100 for hours";
    UNCLEANABLE: Gauge "kafka_log_logcleanermanager_uncleanable_partitions_count" ["logdirectory"]
        "Partitions that could not be compacted when it was tried last; the log says why", "above 0";
    MAX_CLEAN_TIME: Gauge "kafka_log_logcleaner_max_clean_time_secs" []
        "Seconds that the last compaction of a partition took", "";
    RECOPIED: Gauge "kafka_log_logcleaner_cleaner_recopy_percent" []
        "Bytes that the last compaction of a partition kept, in percent", "";
    MAX_LAG: Gauge "kafka_server_replicafetchermanager_maxlag" ["clientid"]
        "Records by which the slowest replica on this broker is behind the high watermark of its leader", "it keeps growing";
    LOST_RECORDS: Counter "highwater_replicamanager_lostrecords_total" []
        "Records that replicas on this broker truncated, because the leader of an unclean election does not have them", "it grows at all";
    LOSS: Gauge "highwater_replicamanager_loss" [
        "topic", "partition", "leader_epoch", "first_offset", "last_offset", "bytes", "first_timestamp", "last_timestamp"
    ]
        "Records of one such loss since the start of the process; the newest 100 are listed", "";
    BYTES_IN: Counter "kafka_server_brokertopicmetrics_bytesin_total" ["topic"]
        "Bytes of batches that producers had appended", "";
    MESSAGES_IN: Counter "kafka_server_brokertopicmetrics_messagesin_total" ["topic"]
        "Records that producers had appended", "";
    BYTES_OUT: Counter "kafka_server_brokertopicmetrics_bytesout_total" ["topic"]
        "Bytes of batches that consumers fetched", "";
    REPLICATION_BYTES_IN: Counter "kafka_server_brokertopicmetrics_replicationbytesin_total" ["topic"]
        "Bytes of batches fetched from leaders", "";
    REPLICATION_BYTES_OUT: Counter "kafka_server_brokertopicmetrics_replicationbytesout_total" ["topic"]
        "Bytes of batches that followers fetched", "";
    PRODUCE_REQUESTS: Counter "kafka_server_brokertopicmetrics_totalproducerequests_total" ["topic"]
        "Partitions in produce requests", "";
    FAILED_PRODUCE_REQUESTS: Counter "kafka_server_brokertopicmetrics_failedproducerequests_total" ["topic"]
        "Partitions in produce requests that were answered with an error", "a share of totalproducerequests that lasts";
    FETCH_REQUESTS: Counter "kafka_server_brokertopicmetrics_totalfetchrequests_total" ["topic"]
        "Partitions in answers to fetches of consumers", "";
    FAILED_FETCH_REQUESTS: Counter "kafka_server_brokertopicmetrics_failedfetchrequests_total" ["topic"]
        "Partitions in fetches of consumers and followers that were answered with an error", "a share of totalfetchrequests that lasts";
    REQUESTS: Counter "kafka_network_requestmetrics_requests_total" ["request"]
        "Requests that arrived, by kind. Those of the kind Fetch are also counted as FetchConsumer or FetchFollower", "";
    REQUEST_TIMES: Gauge "kafka_network_requestmetrics_totaltimems" ["request", "quantile"]
        "Milliseconds to the answer, waits included, that this share of the requests of the last minutes did not exceed",
        "0.99 of Produce is far above what it was";
    REQUEST_TIMES_WORKED: Gauge "kafka_network_requestmetrics_localtimems" ["request", "quantile"]
        "The same, without the time that a request waited", "0.99 of Produce is far above what it was: look at the disks";
    REQUEST_TIMES_WAITED: Gauge "kafka_network_requestmetrics_remotetimems" ["request", "quantile"]
        "The same, only the time that a request waited: for other replicas, for records, or for members of a group",
        "0.99 of Produce is far above what it was: look at the followers";
    FETCH_SESSIONS: Gauge "kafka_server_fetchsessioncache_numincrementalfetchsessions" []
        "Fetch sessions of consumers and followers", "";
    FETCH_SESSION_EVICTIONS: Counter "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total" []
        "Fetch sessions of consumers that gave way to another consumer's",
        "it keeps growing: raise max.incremental.fetch.session.cache.slots";
    NETWORK_IDLE: Gauge "kafka_network_socketserver_networkprocessoravgidle_percent" []
        "The share of the last minutes, from 0 to 1, in which the threads that read and handle requests had none", "below 0.3";
    HANDLER_IDLE: Gauge "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent" []
        "The same: these threads both read and handle requests", "below 0.3";
    CONNECTIONS: Gauge "kafka_server_socket_server_metrics_connection_count" ["listener"]
        "Connections that have sent a request", "near max.connections";
    CONNECTIONS_OF_CLIENTS: Gauge "kafka_server_socket_server_metrics_connections" [
        "client_software_name", "client_software_version", "listener"
    ]
        "The same by the library that clients say they use", "";
    PRODUCE_RATE: Gauge "kafka_server_produce_byte_rate" ["user", "client_id"]
        "Bytes a second that producers with the same quota sent lately. An empty label stands for all", "";
    PRODUCE_THROTTLE_TIME: Gauge "kafka_server_produce_throttle_time" ["user", "client_id"]
        "Milliseconds for which they are throttled now", "above 0 for a client that should not be slowed: raise its producer_byte_rate";
    FETCH_RATE: Gauge "kafka_server_fetch_byte_rate" ["user", "client_id"]
        "The same for bytes that consumers fetched", "";
    FETCH_THROTTLE_TIME: Gauge "kafka_server_fetch_throttle_time" ["user", "client_id"]
        "Milliseconds for which they are throttled now", "above 0 for a client that should not be slowed: raise its consumer_byte_rate";
    REQUEST_TIME_RATE: Gauge "kafka_server_request_request_time" ["user", "client_id"]
        "The same for the time that requests took, in per cent of one thread", "";
    REQUEST_THROTTLE_TIME: Gauge "kafka_server_request_throttle_time" ["user", "client_id"]
        "Milliseconds for which they are throttled now", "above 0 for a client that should not be slowed: raise its request_percentage";
    CONNECTIONS_BEGUN: Gauge "kafka_server_socket_server_metrics_connection_creation_rate" ["listener"]
        "Connections that began, a second of the last minutes", "far above what it was: clients connect again for each request";
    CONNECTIONS_ENDED: Gauge "kafka_server_socket_server_metrics_connection_close_rate" ["listener"]
        "Connections that ended, a second of the last minutes", "";
    GROUPS: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroups" []
        "Groups that this broker coordinates", "";
    GROUPS_PREPARING: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance" []
        "Groups whose members join (PreparingRebalance)", "above 0 for minutes";
    GROUPS_COMPLETING: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance" []
        "Groups whose members wait for their partitions (CompletingRebalance)", "above 0 for minutes";
    GROUPS_STABLE: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsstable" []
        "Groups whose members have their partitions (Stable)", "";
    GROUPS_EMPTY: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsempty" []
        "Groups without members (Empty)", "";
    GROUPS_DEAD: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsdead" []
        "Groups that are being deleted (Dead)", "";
    TRANSACTIONS_OPEN: Gauge "highwater_transactioncoordinator_numopentransactions" []
        "Open transactions that this broker coordinates", "";
    TRANSACTIONS_OLDEST: Gauge "highwater_transactioncoordinator_oldeststarttime_seconds" []
        "When the oldest of them began, in seconds of 1970: consumers with isolation.level=read_committed wait for it",
        "it is minutes ago: see `highwater transaction list --open`";
    MARKERS_WITHOUT_LEADER: Gauge "kafka_coordinator_transaction_transactionmarkerchannelmanager_unknowndestinationqueuesize" []
        "Partitions of transactions that are ending whose leader could not write the marker yet", "above 0 for minutes";
    MARKERS_UNRECORDED: Gauge "kafka_coordinator_transaction_transactionmarkerchannelmanager_logappendretryqueuesize" []
        "Transactions that have ended in all partitions, which the coordinator could not record yet", "above 0 for minutes";
    LATE_TRANSACTIONS: Gauge "kafka_server_replicamanager_partitionswithlatetransactionscount" []
        "Partitions led by this broker with a transaction whose producer has written nothing for 5 minutes longer than \
         transaction.max.timeout.ms",
        "above 0 for minutes: see `highwater transaction list --open`";
    BROKER_STATE: Gauge "kafka_server_kafkaserver_brokerstate" []
        "1 starting, 3 running, 6 stopping", "not 3 for minutes";
    BROKER_METADATA_OFFSET: Gauge "kafka_server_broker_metadata_metrics_last_applied_record_offset" []
        "The last record of the metadata log that this broker has applied", "it stands still while the controllers' grows";
    ACTIVE_CONTROLLERS: Gauge "kafka_controller_kafkacontroller_activecontrollercount" []
        "1 if this controller is the active one", "the sum over all controllers is not 1";
    OFFLINE_PARTITIONS: Gauge "kafka_controller_kafkacontroller_offlinepartitionscount" []
        "Partitions of the cluster without a leader", "above 0";
    PREFERRED_IMBALANCE: Gauge "kafka_controller_kafkacontroller_preferredreplicaimbalancecount" []
        "Partitions of the cluster that another than the preferred replica leads",
        "above 0 for longer than leader.imbalance.check.interval.seconds";
    ACTIVE_BROKERS: Gauge "kafka_controller_kafkacontroller_activebrokercount" []
        "Brokers that are registered and not fenced", "fewer than there should be";
    FENCED_BROKERS: Gauge "kafka_controller_kafkacontroller_fencedbrokercount" []
        "Brokers that are registered and fenced", "above 0 for minutes";
    TOPICS: Gauge "kafka_controller_kafkacontroller_globaltopiccount" []
        "Topics of the cluster", "";
    GLOBAL_PARTITIONS: Gauge "kafka_controller_kafkacontroller_globalpartitioncount" []
        "Partitions of the cluster", "";
    CONTROLLER_METADATA_OFFSET: Gauge "kafka_controller_kafkacontroller_lastappliedrecordoffset" []
        "The last record of the metadata log that this controller has applied", "far behind the active controller's";
    RAFT_EPOCH: Gauge "kafka_server_raft_metrics_current_epoch" []
        "The controller epoch that this node knows", "it keeps growing";
    RAFT_LEADER: Gauge "kafka_server_raft_metrics_current_leader" []
        "The active controller that this node knows; -1 for none", "-1 for seconds";
    VOTER_LAG: Gauge "highwater_controller_voter_lag_seconds" ["voter"]
        "Time since this voter last had the whole metadata log, or infinity if it has not caught up since the election. Only the \
         active controller of a quorum reports it", "above 3";
    LEADER_ELECTIONS: Counter "highwater_controller_leaderelections_total" []
        "Elections that gave a partition another leader, as this controller replayed them", "";
    ELR_ELECTIONS: Counter "kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total" []
        "Elections of a leader that was not in sync but had all committed records (KIP-966)", "";
    UNCLEAN_ELECTIONS: Counter "kafka_controller_controllerstats_uncleanleaderelections_total" []
        "Elections of a leader that may have lacked acknowledged records", "it grows at all";
    FAILED_AUTHENTICATIONS: Counter "kafka_server_socket_server_metrics_failed_authentication_total" ["listener"]
        "Failed SASL authentications. Failed TLS handshakes are not counted", "it keeps growing";
    CERTIFICATE_DAYS: Gauge "highwater_certificate_remaining_days" ["listener"]
        "Whole days for which the certificate of this listener is still valid", "below 30";
    BUILD: Gauge "highwater_build_info" ["version"]
        "Always 1; the label says which version runs", "";
    START_TIME: Gauge "process_start_time_seconds" []
        "When the process started, in seconds of 1970", "it changes without a planned restart";
    CPU_SECONDS: Counter "process_cpu_seconds_total" []
        "Seconds of processor time that the process has used", "";
    RESIDENT_BYTES: Gauge "process_resident_memory_bytes" []
        "Memory of the process that is in use", "";
    DISK_READ_BYTES: Gauge "kafka_server_kafkaserver_linux_disk_read_bytes" []
        "Bytes that the process had disks read since its start", "";
    DISK_WRITE_BYTES: Gauge "kafka_server_kafkaserver_linux_disk_write_bytes" []
        "Bytes that the process had disks write since its start", "";
    OPEN_FILES: Gauge "process_open_fds" []
        "Open files and sockets of the process", "near process_max_fds";
    OPEN_FILES_MAX: Gauge "process_max_fds" []
        "How many the process may open", "";
}

/// The table in Markdown.
#[must_use]
pub fn markdown() -> String {
    let mut out = String::from(
        "# Metrics\n\n\
         Generated from the table in `crates/base/metrics` by `cargo xtask fix`.\n\n\
         `highwater.metrics.listener=HOST:PORT` has a node serve these at `http://HOST:PORT/metrics` in Prometheus's text \
         format. It is off by default. Anyone who reaches the address can read them, so use an internal one.\n\n\
         Names are those that the usual rules of Prometheus's JMX exporter give Kafka's metrics, so that dashboards and \
         alerts for Kafka work. A broker reports the `kafka_server` metrics, a controller the `kafka_controller` ones.\n\n\
         Metrics of `brokertopicmetrics` have a value without a label, which is that of the whole broker, and one for each \
         topic: select `topic=\"\"` or `topic!=\"\"` before you add them up. A broker reports at most 1,000 topics and 2,000 \
         partitions by name: partitions with problems first, then in the order of their names.\n",
    );
    for (title, kind) in [("Gauges", Kind::Gauge), ("Counters", Kind::Counter)] {
        // Writing to a string does not fail.
        let _ = write!(
            out,
            "\n## {title}\n\n| name | meaning | look when |\n|---|---|---|\n"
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
    fn names_are_prometheus_names_and_counters_say_so() {
        let mut names = BTreeSet::new();
        for metric in ALL {
            assert!(names.insert(metric.name), "{} is there once", metric.name);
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
