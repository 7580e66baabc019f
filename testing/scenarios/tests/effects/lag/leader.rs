//! What a leader reports about an offset.

use environment_sim::{Crash, DiskOperation};
use lag_core::{FirstUnread, KEYS_PER_REQUEST_MAX, RetentionLimit};
use protocol::ErrorCode;

use super::*;
use crate::transactions::{
    SINGLE_STATE_PARTITION, TRANSACTIONAL_ID, begin_transaction, transactional_request,
    wait_for_coordinator, write_transactional,
};

const FREQUENT_RETENTION: &str =
    "log.initial.task.delay.ms=100\nlog.retention.check.interval.ms=500\n";

fn status_at(fixture: &mut Fixture, offset: i64) -> PartitionStatus {
    query_status(fixture, fixture.first_broker, offset).expect("a leader")
}

fn age_seconds(fixture: &mut Fixture, offset: i64) -> Option<f64> {
    match status_at(fixture, offset).first_unread {
        FirstUnread::Age(age) => Some(age.as_secs_f64()),
        FirstUnread::None | FirstUnread::Unknown => None,
    }
}

fn write_at(fixture: &mut Fixture, time_ms: i64) {
    let response = fixture.produce(TOPIC, single_record_batch(time_ms, b"value"));
    assert_eq!(response.error_code, 0);
}

#[test]
fn age_is_that_of_first_unread_batch() {
    let mut fixture = start_cluster(Layout::Combined(1), "", &[]);
    assert_eq!(status_at(&mut fixture, 0).first_unread, FirstUnread::None);
    let now = now_ms(&fixture);
    for time in [now - 90_000, now - 30_000, -1, now + 600_000] {
        write_at(&mut fixture, time);
    }
    assert_near(age_seconds(&mut fixture, 0), 90.0, 1.0);
    assert_near(age_seconds(&mut fixture, 1), 30.0, 1.0);
    for offset in [2, 3] {
        let status = status_at(&mut fixture, offset);
        assert_eq!(status.first_unread, FirstUnread::Unknown);
    }
    for offset in [4, i64::MAX] {
        let status = status_at(&mut fixture, offset);
        assert_eq!(status.high_watermark, Offset(4));
        assert_eq!(status.first_unread, FirstUnread::None);
        assert_eq!(status.retention, None);
    }
    fixture.run_for_ms(10_000);
    assert_near(age_seconds(&mut fixture, i64::MIN), 100.0, 1.0);
}

#[test]
fn log_append_time_overrides_producer_clock() {
    let configs = [("message.timestamp.type", "LogAppendTime")];
    let mut fixture = start_cluster(Layout::Combined(1), "", &configs);
    write_at(&mut fixture, 1000);
    fixture.run_for_ms(7000);
    assert_near(age_seconds(&mut fixture, 0), 7.0, 1.0);
}

#[test]
fn transaction_markers_are_not_unread_records() {
    let fixture = start_cluster(Layout::Combined(1), SINGLE_STATE_PARTITION, &[]);
    let mut fixture = wait_for_coordinator(fixture);
    let producer = begin_transaction(&mut fixture, 60_000);
    let producer = (producer.producer_id, producer.producer_epoch);
    let now = now_ms(&fixture);
    let error = write_transactional(&mut fixture, 9, producer, now);
    assert_eq!(error, 0);
    let open = status_at(&mut fixture, 0);
    assert_eq!((open.last_stable.0, open.high_watermark.0), (0, 1));

    let request = end_txn_request(TRANSACTIONAL_ID, producer, TxnResult::Commit);
    assert_eq!(fixture.send(3, &request).error_code, 0);
    fixture.run_for_ms(20_000);
    let at_marker = status_at(&mut fixture, 1);
    assert_eq!(
        (at_marker.last_stable.0, at_marker.high_watermark.0),
        (2, 2)
    );
    assert_eq!(at_marker.first_unread, FirstUnread::None);
    assert_eq!(at_marker.retention, None);
    assert_near(age_seconds(&mut fixture, 0), 20.0, 1.0);

    write_records(&mut fixture, 1);
    assert_near(age_seconds(&mut fixture, 1), 0.0, 1.0);
}

#[test]
fn aborted_records_are_not_unread_records() {
    let fixture = start_cluster(Layout::Combined(1), SINGLE_STATE_PARTITION, &[]);
    let mut fixture = wait_for_coordinator(fixture);
    let producer = begin_transaction(&mut fixture, 60_000);
    let producer = (producer.producer_id, producer.producer_epoch);
    for sequence in 0..10 {
        let request = transactional_request(producer, sequence, now_ms(&fixture));
        let response = fixture.send(9, &request);
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
        if sequence == 5 {
            write_records(&mut fixture, 1);
        }
    }
    let find_unread =
        |fixture: &mut Fixture| [0, 7].map(|offset| status_at(fixture, offset).first_unread_offset);
    assert_eq!(
        find_unread(&mut fixture),
        [Some(Offset(0)), Some(Offset(7))]
    );

    let request = end_txn_request(TRANSACTIONAL_ID, producer, TxnResult::Abort);
    assert_eq!(fixture.send(3, &request).error_code, 0);
    fixture.run_for_ms(1000);
    assert_eq!(find_unread(&mut fixture), [Some(Offset(6)), None]);
    assert_eq!(status_at(&mut fixture, 7).first_unread, FirstUnread::None);
}

#[test]
fn compaction_moves_age_to_first_surviving_record() {
    const DAY_MS: i64 = 86_400_000;
    let configs = [
        ("cleanup.policy", "compact"),
        ("segment.ms", "3600000"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    let mut fixture = start_cluster(
        Layout::Combined(1),
        "log.cleaner.backoff.ms=100\n",
        &configs,
    );
    let now = now_ms(&fixture);
    write_at(&mut fixture, now - 9 * DAY_MS);
    assert_near(age_seconds(&mut fixture, 0), 9.0 * 86_400.0, 1.0);
    // Cleaning replaces the first timestamp in a tombstone's header with the delete horizon.
    let mut tombstone = BatchBuilder::new(Offset::ZERO);
    tombstone.append(Timestamp(now - DAY_MS), Some(b"key"), None, &[]);
    assert_eq!(fixture.produce(TOPIC, tombstone.build()).error_code, 0);
    write_at(&mut fixture, now);
    fixture.run_for_ms(100_000);
    assert_near(age_seconds(&mut fixture, 0), 86_500.0, 2.0);
    let status = status_at(&mut fixture, 0);
    assert_eq!((status.log_start, status.retention), (Offset(0), None));
}

#[test]
fn repeated_queries_for_idle_offset_do_not_read_log() {
    let mut fixture = start_cluster(Layout::Combined(1), "", &[]);
    let now = now_ms(&fixture);
    write_at(&mut fixture, now);
    assert_near(age_seconds(&mut fixture, 0), 0.0, 1.0);
    fixture.fail_disk(0, DiskOperation::Read, &format!("{TOPIC}-0/"), 1);
    for seconds in [30.0, 60.0, 90.0, 120.0, 150.0] {
        fixture.run_for_ms(30_000);
        assert_near(age_seconds(&mut fixture, 0), seconds, 2.0);
    }
}

#[test]
fn records_are_deleted_at_reported_time_deadline() {
    let configs = [("retention.ms", "60000")];
    let mut fixture = start_cluster(Layout::Combined(1), FREQUENT_RETENTION, &configs);
    write_records(&mut fixture, 5);
    fixture.run_for_ms(20_000);
    let deadline = status_at(&mut fixture, 2).retention.unwrap();
    assert_eq!(deadline.limit, RetentionLimit::Time);
    assert_near(Some(deadline.remaining.as_secs_f64()), 40.0, 1.0);
    fixture.run_for_ms(38_000);
    assert_eq!(status_at(&mut fixture, 2).log_start, Offset(0));
    fixture.run_for_ms(4000);
    let status = status_at(&mut fixture, 2);
    assert_eq!(status.log_start, Offset(5));
    assert_eq!(status.first_unread, FirstUnread::None);
}

#[test]
fn records_are_deleted_near_reported_size_deadline() {
    let configs = [("segment.bytes", "1048576"), ("retention.bytes", "2000000")];
    let mut fixture = start_cluster(Layout::Combined(1), FREQUENT_RETENTION, &configs);
    let write_for_one_second = |fixture: &mut Fixture| {
        write_records(fixture, 40);
        fixture.run_for_ms(1000);
    };
    for _ in 0..20 {
        write_for_one_second(&mut fixture);
    }
    let (status, asked_at) = (status_at(&mut fixture, 0), now_ms(&fixture));
    assert_near(status.produce_rate, 40.0, 4.0);
    let deadline = status.retention.unwrap();
    assert_eq!(deadline.limit, RetentionLimit::Size);
    while status_at(&mut fixture, 0).log_start == Offset(0) {
        write_for_one_second(&mut fixture);
    }
    let elapsed = (now_ms(&fixture) - asked_at) as f64 / 1000.0;
    assert_near(Some(deadline.remaining.as_secs_f64()), elapsed, 6.0);
}

#[test]
fn only_current_leader_reports_status() {
    let mut fixture = start_cluster(Layout::Separate(2), "", &[]);
    write_records(&mut fixture, 3);
    let written_at = now_ms(&fixture);
    assert_eq!(query_status(&mut fixture, 2, 0), None);
    fixture.cluster.crash(1, Crash::Process);
    fixture.first_broker = 2;
    fixture.run_for_secs(30);
    let elapsed = (now_ms(&fixture) - written_at) as f64 / 1000.0;
    assert_near(age_seconds(&mut fixture, 0), elapsed, 1.0);
    assert_eq!(status_at(&mut fixture, 0).produce_rate, Some(0.0));
}

#[test]
fn concurrent_queries_all_complete() {
    let mut fixture = start_cluster(Layout::Combined(1), "", &[]);
    write_records(&mut fixture, 3);
    let request = describe_configs_request((TOPIC_RESOURCE, TOPIC), Some(&[&offset_key(0)]));
    let pending: Vec<_> = (0..50)
        .map(|_| fixture.begin_send(0, 4, &request))
        .collect();
    for request in pending {
        let response = fixture.receive(request);
        let value = response.results[0].configs[0].value.as_deref().unwrap();
        assert!(PartitionStatus::decode(value).is_some());
    }
}

#[test]
fn invalid_and_oversized_queries_are_rejected_or_ignored() {
    let mut fixture = start_cluster(Layout::Combined(1), "", &[]);
    let key = offset_key(0);
    let (malformed, no_partition) = ("highwater.lag.offset.x", "highwater.lag.offset.7.0");
    let resources = vec![
        resource(TOPIC_RESOURCE, "missing", &[&key]),
        resource(TOPIC_RESOURCE, TOPIC, &[malformed, no_partition, &key]),
    ];
    let results = describe(&mut fixture, 0, resources);
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(results[0].error_code, unknown);
    let entries = results[1].configs.iter();
    let has_value = entries.map(|it| (it.name.as_str(), it.value.as_deref() != Some("")));
    assert_eq!(
        Vec::from_iter(has_value),
        [(no_partition, false), (&key, true)]
    );

    let keys = vec![key.as_str(); KEYS_PER_REQUEST_MAX + 1];
    let mut send = |keys| describe(&mut fixture, 0, vec![resource(TOPIC_RESOURCE, TOPIC, keys)]);
    assert_eq!(send(&keys[1..])[0].configs.len(), KEYS_PER_REQUEST_MAX);
    let rejected = send(&keys).remove(0);
    assert_eq!(rejected.error_code, ErrorCode::InvalidRequest.code());
    let message = rejected.error_message.unwrap();
    assert!(message.contains("10001 lag keys, but the limit is 10000"));
}
