//! Broker and group settings of share groups and of the share coordinator.

use environment_sim::Crash;
use protocol::ErrorCode;

use super::*;

/// Asserts what `observe` sees by default, and with a group setting from each source.
pub(crate) fn assert_effect<T: PartialEq + std::fmt::Debug>(
    (key, value): (&str, &str),
    (default, changed): (T, T),
    observe: impl Fn(&ConfigSource) -> T,
) {
    assert_eq!(observe(&ConfigSource::Unset), default, "{key}");
    for source in ConfigSource::for_group_setting(key, value) {
        assert_eq!(observe(&source), changed, "{source:?}");
    }
}

#[test]
fn share_membership_follows_the_settings() {
    assert_effect(
        ("share.heartbeat.interval.ms", "7000"),
        (5000, 7000),
        |source| join(&mut start_with("", source), "a").heartbeat_interval_ms,
    );
    assert_effect(
        ("share.session.timeout.ms", "55000"),
        (ErrorCode::UnknownMemberId.code(), 0),
        |source| {
            let fixture = &mut start_with("", source);
            let epoch = join(fixture, "a").member_epoch;
            fixture.run_for_ms(50_000);
            heartbeat(fixture, "a", epoch).error_code
        },
    );
    assert_effect(
        ("share.assignment.interval.ms", "10000"),
        (1, 0),
        |source| {
            let fixture = &mut start_with("", source);
            join(fixture, "a");
            fixture.run_for_ms(2000);
            heartbeat(fixture, "b", 0)
                .assignment
                .unwrap()
                .topic_partitions
                .len()
        },
    );
    let fixture = &mut start_with("group.share.max.size=1\n", &ConfigSource::Unset);
    join(fixture, "a");
    assert_eq!(
        heartbeat(fixture, "b", 0).error_code,
        ErrorCode::GroupMaxSizeReached.code()
    );
}

#[test]
fn share_delivery_follows_the_settings() {
    assert_effect(
        ("share.record.lock.duration.ms", "15000"),
        (0, 1),
        |source| {
            let fixture = &mut start_queue("", source, 1);
            Session::new("a").fetch(fixture, 10);
            fixture.run_for_ms(16_000);
            Session::new("b").fetch(fixture, 10).len()
        },
    );
    assert_effect(("share.delivery.count.limit", "3"), (5, 3), |source| {
        let (fixture, mut session) = (&mut start_queue("", source, 1), Session::new("a"));
        let mut deliver = || {
            !session.fetch(fixture, 1).is_empty()
                && session.acknowledge(fixture, (0, 0), RELEASE) == 0
        };
        (0..20).take_while(|_| deliver()).count()
    });
    assert_effect(
        ("share.partition.max.record.locks", "100"),
        (299, 99),
        |source| Session::new("a").fetch(&mut start_queue("", source, 300), 500)[0].1,
    );
    assert_effect(
        ("share.renew.acknowledge.enable", "false"),
        (0, ErrorCode::InvalidRecordState.code()),
        |source| {
            let (fixture, mut session) = (&mut start_queue("", source, 1), Session::new("a"));
            session.fetch(fixture, 1);
            session.acknowledge(fixture, (0, 0), RENEW)
        },
    );
    let fixture = &mut start_queue(
        "group.share.max.share.sessions=1\n",
        &ConfigSource::Unset,
        1,
    );
    Session::new("a").fetch(fixture, 1);
    let request = Session::new("b").fetch_request(fixture, 1);
    assert_eq!(
        fixture.send(2, &request).error_code,
        ErrorCode::ShareSessionLimitReached.code()
    );
}

#[test]
fn new_share_group_starts_where_the_offset_reset_says() {
    for (value, start) in [
        ("latest", 3),
        ("earliest", 0),
        ("by_duration:P1D", 0),
        ("by_duration:PT1S", 3),
    ] {
        let fixture = &mut start_with("", &ConfigSource::Unset);
        set_group_config(fixture, "share.auto.offset.reset", value);
        produce(fixture, 3);
        join(fixture, "a");
        Session::new("a").fetch(fixture, 1);
        assert_eq!(progress(fixture).0, start, "{value}");
    }
}

#[test]
fn share_group_skips_aborted_records_with_read_committed() {
    use protocol::messages::init_producer_id::InitProducerIdRequest;
    let expected = (vec![(0, 1, 1), (3, 3, 1)], vec![(0, 0, 1), (3, 3, 1)]);
    assert_effect(
        ("share.isolation.level", "read_committed"),
        expected,
        |source| {
            let fixture = &mut start_queue("transaction.state.log.num.partitions=1\n", source, 1);
            fixture.send(3, &find_coordinator_request(TRANSACTION_KEY, "t"));
            let init = InitProducerIdRequest {
                transactional_id: Some("t".into()),
                transaction_timeout_ms: 60_000,
                ..Default::default()
            };
            let mut attempts = (0..20).map(|_| {
                fixture.run_for_ms(200);
                fixture.send(4, &init)
            });
            let producer = attempts.find(|it| it.error_code == 0).unwrap();
            let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
            let builder = BatchBuilder::new(Offset::ZERO).producer(
                types::ProducerId(producer_id),
                types::ProducerEpoch(producer_epoch),
                0,
            );
            let mut builder = builder.transactional();
            builder.append(Timestamp(START_TIME_MS), None, Some(b"aborted"), &[]);
            let mut request = produce_request(TOPIC, 0, builder.build());
            request.transactional_id = Some("t".into());
            fixture.send(12, &request);
            let abort = end_txn_request("t", (producer_id, producer_epoch), TxnResult::Abort);
            fixture.send(5, &abort);
            fixture.run_for_ms(1000);
            produce(fixture, 1);
            Session::new("a").fetch(fixture, 10)
        },
    );
}

#[test]
fn share_overrides_are_limited_by_the_broker() {
    for (limit, value, outside) in [
        ("group.share.min.session.timeout.ms", 10_000, -1),
        ("group.share.max.session.timeout.ms", 90_000, 1),
        ("group.share.min.heartbeat.interval.ms", 500, -1),
        ("group.share.max.heartbeat.interval.ms", 20_000, 1),
        ("group.share.min.assignment.interval.ms", 500, -1),
        ("group.share.max.assignment.interval.ms", 20_000, 1),
        ("group.share.min.record.lock.duration.ms", 2000, -1),
        ("group.share.max.record.lock.duration.ms", 90_000, 1),
        ("group.share.min.delivery.count.limit", 4, -1),
        ("group.share.max.delivery.count.limit", 20, 1),
        ("group.share.min.partition.max.record.locks", 500, -1),
        ("group.share.max.partition.max.record.locks", 5000, 1),
    ] {
        let name = &limit["group.share.min.".len()..];
        assert_limit(limit, value, &format!("share.{name}"), outside);
    }
}

/// Asserts that a group may set `key` to the value of a limit, but not one step outside it.
pub(crate) fn assert_limit(limit: &str, value: i64, key: &str, outside: i64) {
    let mut fixture = Fixture::single_node(&format!("{limit}={value}\n"), &ConfigSource::Unset);
    let mut set =
        |value: i64| fixture.try_alter_config((GROUP_RESOURCE, GROUP), key, &value.to_string());
    assert_eq!(set(value).0, 0, "{limit}");
    assert!(set(value + outside).1.contains(limit), "{limit}");
}

fn accept_one_by_one(fixture: &mut Fixture, count: i64) {
    let mut session = Session::new("a");
    for offset in 0..count {
        session.fetch(fixture, 1);
        assert_eq!(session.acknowledge(fixture, (offset, offset), ACCEPT), 0);
    }
}

#[test]
fn share_state_is_written_as_configured() {
    let lines = "share.coordinator.snapshot.update.records.per.snapshot=2\n\
                 share.coordinator.state.topic.compression.codec=1\n";
    for (lines, expected) in [("", (2, false)), (lines, (4, true))] {
        let fixture = &mut start_queue(lines, &ConfigSource::Unset, 6);
        accept_one_by_one(fixture, 6);
        let batches = read_batches(fixture, STATE_TOPIC, 0).0;
        let records = batches.iter().flat_map(|it| it.records(1 << 20).unwrap());
        let snapshots = records.filter(|it| it.as_ref().unwrap().key.as_ref().unwrap()[1] == 0);
        assert_eq!(
            (snapshots.count(), batches[0].header().is_compressed()),
            expected
        );
    }
}

#[test]
fn share_state_survives_pruning_and_a_restart() {
    let pruned = "share.coordinator.state.topic.prune.interval.ms=20000\n";
    let slow = "share.coordinator.load.buffer.size=1\n";
    for (lines, log_start, is_slow) in [("", 0, false), (pruned, 303, false), (slow, 0, true)] {
        let fixture = &mut start_queue(lines, &ConfigSource::Unset, 301);
        accept_one_by_one(fixture, 300);
        fixture.run_for_ms(25_000);
        assert_eq!(
            read_batches(fixture, STATE_TOPIC, 303).1,
            log_start,
            "{lines}"
        );
        fixture.cluster.crash(0, Crash::Process);
        fixture.start();
        let started = fixture.now();
        assert_eq!(progress(fixture), (300, 1), "{lines}");
        let elapsed = fixture.now().since(started);
        assert_eq!(
            elapsed.as_millis() > 1000,
            is_slow,
            "simulated {elapsed:?} with {lines}"
        );
    }
}

#[test]
fn share_state_write_fails_after_the_write_timeout() {
    use protocol::messages::initialize_share_group_state::*;
    for (line, error) in [
        ("", ErrorCode::None),
        (
            "share.coordinator.write.timeout.ms=200\n",
            ErrorCode::CoordinatorNotAvailable,
        ),
    ] {
        let properties = format!("{ONE_STATE_PARTITION}{line}");
        let fixture =
            &mut Fixture::with_replicas(Layout::Separate(2), 2, &properties, &ConfigSource::Unset);
        progress(fixture);
        let image = fixture.broker(fixture.first_broker).image();
        let state = image
            .topic(STATE_TOPIC)
            .unwrap()
            .partition(types::PartitionIndex(0))
            .unwrap();
        let [leader, follower] =
            [0, 1].map(|it| usize::try_from(state.replicas[it].0 - 1).unwrap());
        let partitions = vec![PartitionData {
            partition: 0,
            state_epoch: 1,
            start_offset: 0,
        }];
        let topics = vec![InitializeStateData {
            topic_id: topic_id(fixture),
            partitions,
        }];
        let request = InitializeShareGroupStateRequest {
            group_id: GROUP.into(),
            topics,
        };
        let follower = fixture.cluster.process(follower);
        fixture
            .cluster
            .simulation
            .pause(follower, std::time::Duration::from_secs(60));
        let pending = fixture.begin_send(leader, 0, &request);
        fixture.run_for_ms(1000);
        fixture.cluster.simulation.resume_paused(follower);
        let response = fixture.receive(pending);
        assert_eq!(
            response.results[0].partitions[0].error_code,
            error.code(),
            "{line}"
        );
    }
}
