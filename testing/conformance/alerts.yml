# Tests for the alert rules in docs/monitor.md, run with `promtool test rules`. Each fault starts at
# minute 5.
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series: [{series: 'up{job="highwater",instance="a"}', values: 1x4 0x10}]
    alert_rule_test:
      - {alertname: NodeDown, eval_time: 4m}
      - {alertname: NodeDown, eval_time: 7m, exp_alerts: [{exp_labels: {job: highwater, instance: a}}]}
  - interval: 1m
    input_series: [{series: 'kafka_controller_kafkacontroller_activecontrollercount', values: 1x4 0x10}]
    alert_rule_test:
      - {alertname: NoActiveController, eval_time: 4m}
      - {alertname: NoActiveController, eval_time: 7m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'kafka_controller_kafkacontroller_activecontrollercount', values: 1x4 stale}]
    alert_rule_test:
      - {alertname: NoActiveController, eval_time: 4m}
      - {alertname: NoActiveController, eval_time: 7m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'highwater_controller_voter_lag_seconds{voter="3"}', values: 0.5x4 30+60x10}]
    alert_rule_test:
      - {alertname: VoterMissing, eval_time: 4m}
      - {alertname: VoterMissing, eval_time: 7m, exp_alerts: [{exp_labels: {voter: "3"}}]}
  - interval: 1m
    input_series: [{series: 'kafka_controller_kafkacontroller_fencedbrokercount', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: BrokerFenced, eval_time: 4m}
      - {alertname: BrokerFenced, eval_time: 11m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'kafka_controller_kafkacontroller_offlinepartitionscount', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: PartitionsOffline, eval_time: 4m}
      - {alertname: PartitionsOffline, eval_time: 7m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'kafka_server_replicamanager_underminisrpartitioncount', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: WritesRefused, eval_time: 4m}
      - {alertname: WritesRefused, eval_time: 7m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'kafka_server_replicamanager_underreplicatedpartitions', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: PartitionsUnderReplicated, eval_time: 4m}
      - {alertname: PartitionsUnderReplicated, eval_time: 11m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'highwater_log_directory_full{directory="/a"}', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: DiskFullOrFailed, eval_time: 4m}
      - {alertname: DiskFullOrFailed, eval_time: 5m, exp_alerts: [{exp_labels: {directory: /a}}]}
  - interval: 1m
    input_series: [{series: 'kafka_log_logmanager_offlinelogdirectorycount', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: DiskFullOrFailed, eval_time: 4m}
      - {alertname: DiskFullOrFailed, eval_time: 5m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'highwater_log_directory_free_bytes{directory="/a"}', values: 100000x4 100000-1000x40}]
    alert_rule_test:
      - {alertname: DiskFullSoon, eval_time: 4m}
      - {alertname: DiskFullSoon, eval_time: 30m, exp_alerts: [{exp_labels: {directory: /a}}]}
  - interval: 1m
    input_series: [{series: 'highwater_replicamanager_problem_replicas{problem="disk_slow"}', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: DiskSlow, eval_time: 4m}
      - {alertname: DiskSlow, eval_time: 7m, exp_alerts: [{exp_labels: {problem: disk_slow}}]}
  - interval: 1m
    input_series: [{series: 'highwater_replicamanager_problem_replicas{problem="stalled"}', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: DiskSlow, eval_time: 4m}
      - {alertname: DiskSlow, eval_time: 7m, exp_alerts: [{exp_labels: {problem: stalled}}]}
  - interval: 1m
    input_series: [{series: 'highwater_replicamanager_problem_replicas{problem="corrupt"}', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: RecordsCorrupt, eval_time: 4m}
      - {alertname: RecordsCorrupt, eval_time: 7m, exp_alerts: [{exp_labels: {problem: corrupt}}]}
  - interval: 1m
    input_series: [{series: 'highwater_replicamanager_problem_replicas{problem="rejects_writes"}', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: ReplicasFailing, eval_time: 4m}
      - {alertname: ReplicasFailing, eval_time: 11m, exp_alerts: [{exp_labels: {problem: rejects_writes}}]}
  - interval: 1m
    input_series: [{series: 'highwater_remote_failing_partitions', values: 0x4 1x10}]
    alert_rule_test:
      - {alertname: RemoteStorageFailing, eval_time: 4m}
      - {alertname: RemoteStorageFailing, eval_time: 11m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'highwater_replicamanager_lostrecords_total', values: 0x4 40x10}]
    alert_rule_test:
      - {alertname: RecordsLost, eval_time: 4m}
      - {alertname: RecordsLost, eval_time: 5m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'highwater_transactioncoordinator_oldeststarttime_seconds', values: 300x30}]
    alert_rule_test:
      - {alertname: TransactionOpenForLong, eval_time: 4m}
      - {alertname: TransactionOpenForLong, eval_time: 21m, exp_alerts: [{exp_labels: {}}]}
  - interval: 1m
    input_series: [{series: 'kafka_server_socket_server_metrics_failed_authentication_total{listener="CLIENTS"}', values: 0 1x3 10+10x10}]
    alert_rule_test:
      - {alertname: LoginsFailing, eval_time: 4m}
      - {alertname: LoginsFailing, eval_time: 7m, exp_alerts: [{exp_labels: {listener: CLIENTS}}]}
  - interval: 1m
    input_series: [{series: 'highwater_certificate_remaining_days{listener="CLIENTS"}', values: 30x4 29x10}]
    alert_rule_test:
      - {alertname: CertificateExpiring, eval_time: 4m}
      - {alertname: CertificateExpiring, eval_time: 5m, exp_alerts: [{exp_labels: {listener: CLIENTS}}]}
  - interval: 1m
    input_series:
      - {series: 'highwater_group_lag_seconds{group="stuck",topic="t"}', values: 0x4 400x20}
      - {series: 'highwater_group_catch_up_seconds{group="stuck",topic="t"}', values: 0x4 Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf}
      - {series: 'highwater_group_lag_seconds{group="draining",topic="t"}', values: 900x20}
      - {series: 'highwater_group_catch_up_seconds{group="draining",topic="t"}', values: 600x20}
    alert_rule_test:
      - {alertname: ConsumerBehind, eval_time: 14m}
      - {alertname: ConsumerBehind, eval_time: 16m, exp_alerts: [{exp_labels: {group: stuck, topic: t}}]}
  - interval: 1m
    input_series:
      - {series: 'highwater_group_retention_remaining_seconds{group="late",topic="t"}', values: 90000x4 3000x10}
      - {series: 'highwater_group_lag_seconds{group="late",topic="t"}', values: 80000x14}
      - {series: 'highwater_group_retention_remaining_seconds{group="current",topic="t"}', values: 3600x14}
      - {series: 'highwater_group_lag_seconds{group="current",topic="t"}', values: 5x14}
    alert_rule_test:
      - {alertname: UnreadRecordsExpireSoon, eval_time: 4m}
      - {alertname: UnreadRecordsExpireSoon, eval_time: 7m, exp_alerts: [{exp_labels: {group: late, topic: t}}]}
  - interval: 1m
    input_series:
      - {series: 'highwater_group_catch_up_seconds{group="no-age",topic="t"}', values: 0x4 Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf}
      - {series: 'highwater_group_retention_remaining_seconds{group="no-age",topic="t"}', values: 3600x20}
      - {series: 'highwater_group_catch_up_seconds{group="current",topic="t"}', values: 0x20}
      - {series: 'highwater_group_retention_remaining_seconds{group="current",topic="t"}', values: 3600x20}
    alert_rule_test:
      - {alertname: ConsumerBehind, eval_time: 14m}
      - {alertname: ConsumerBehind, eval_time: 16m, exp_alerts: [{exp_labels: {group: no-age, topic: t}}]}
      - {alertname: UnreadRecordsExpireSoon, eval_time: 4m}
      - {alertname: UnreadRecordsExpireSoon, eval_time: 7m, exp_alerts: [{exp_labels: {group: no-age, topic: t}}]}
  - interval: 1m
    input_series:
      - {series: 'highwater_group_lost_records{group="g",topic="t"}', values: 0x4 9x10}
    alert_rule_test:
      - {alertname: UnreadRecordsDeleted, eval_time: 4m}
      - {alertname: UnreadRecordsDeleted, eval_time: 5m, exp_alerts: [{exp_labels: {group: g, topic: t}}]}
  - interval: 1m
    input_series:
      - {series: 'highwater_group_lag_unknown_partitions{group="g",topic="t"}', values: _x5 1x20}
    alert_rule_test:
      - {alertname: ConsumerLagUnknown, eval_time: 19m}
      - {alertname: ConsumerLagUnknown, eval_time: 21m, exp_alerts: [{exp_labels: {group: g, topic: t}}]}
