//! Delivery, sessions and administration on one broker.

use protocol::ErrorCode;
use protocol::messages::delete_groups::DeleteGroupsRequest;

use super::*;

#[test]
fn waiting_fetch_receives_new_and_released_records() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 2);
    let (mut first, mut second) = (Session::new("a"), Session::new("b"));
    assert_eq!(first.fetch(fixture, 10), [(0, 1, 1)]);
    for expected in [(1, 1, 2), (2, 4, 1)] {
        let request = ShareFetchRequest {
            max_wait_ms: 20_000,
            ..second.fetch_request(fixture, 10)
        };
        let pending = fixture.begin_send(0, 2, &request);
        fixture.run_for_ms(1000);
        assert!(!pending.is_finished());
        match expected.2 {
            2 => assert_eq!(first.acknowledge(fixture, (1, 1), RELEASE), 0),
            _ => produce(fixture, 3),
        }
        fixture.run_for_ms(100);
        assert_eq!(acquired(&pending.response().unwrap()), [expected]);
    }
}

#[test]
fn fetch_waits_for_min_bytes() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 1);
    let request = ShareFetchRequest {
        max_wait_ms: 20_000,
        min_bytes: 500,
        ..Session::new("a").fetch_request(fixture, 500)
    };
    let pending = fixture.begin_send(0, 2, &request);
    fixture.run_for_ms(1000);
    assert!(!pending.is_finished());
    produce(fixture, 100);
    fixture.run_for_ms(100);
    assert_eq!(acquired(&pending.response().unwrap()), [(0, 100, 1)]);
}

#[test]
fn closed_connection_releases_its_records() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 3);
    let request = Session::new("a").fetch_request(fixture, 10);
    let pending = fixture.begin_send(0, 2, &request);
    fixture.run_for_ms(500);
    fixture.close_connection(pending);
    fixture.run_for_ms(500);
    assert_eq!(Session::new("b").fetch(fixture, 10), [(0, 2, 2)]);
}

#[test]
fn invalid_sessions_and_acknowledgements_get_kafka_error_codes() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 10);
    let (mut first, mut second) = (Session::new("a"), Session::new("b"));
    first.fetch(fixture, 3);
    second.fetch(fixture, 3);
    for (offsets, error) in [
        ((2, 3), ErrorCode::InvalidRecordState),
        ((6, 6), ErrorCode::InvalidRequest),
        ((1, 0), ErrorCode::InvalidRequest),
    ] {
        assert_eq!(first.acknowledge(fixture, offsets, ACCEPT), error.code());
    }
    for (member, error) in [
        ("a", ErrorCode::InvalidShareSessionEpoch),
        ("c", ErrorCode::ShareSessionNotFound),
    ] {
        let mut session = Session { member, epoch: 99 };
        assert_eq!(session.acknowledge(fixture, (0, 0), ACCEPT), error.code());
    }
    assert_eq!(second.acknowledge(fixture, (3, 5), ACCEPT), 0);
    assert_eq!(progress(fixture), (0, 7));
}

#[test]
fn reset_takes_effect_while_an_old_session_is_open() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 5);
    let mut session = Session::new("a");
    join(fixture, "a");
    session.fetch(fixture, 10);
    assert_eq!(session.acknowledge(fixture, (0, 4), ACCEPT), 0);
    assert_eq!(reset_to(fixture, 2), ErrorCode::NonEmptyGroup.code());
    heartbeat(fixture, "a", -1);
    assert_eq!(reset_to(fixture, 2), 0);
    assert_eq!(Session::new("b").fetch(fixture, 10), [(2, 4, 1)]);
}

#[test]
fn deleted_records_are_skipped_and_a_deleted_group_has_no_state() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 5);
    assert_eq!(fixture.try_delete_records(TOPIC, 3), 0);
    assert_eq!(Session::new("a").fetch(fixture, 10), [(3, 4, 1)]);
    assert_eq!(progress(fixture), (3, 2));
    let request = DeleteGroupsRequest {
        groups_names: vec![GROUP.into()],
    };
    assert_eq!(fixture.send(2, &request).results[0].error_code, 0);
    assert_eq!(progress(fixture), (-1, -1));
}

#[test]
fn locks_survive_a_new_epoch_of_the_same_leader() {
    let fixture = &mut Fixture::with_replicas(
        Layout::Separate(2),
        2,
        &format!("{ONE_STATE_PARTITION}offsets.topic.num.partitions=1\n"),
        &ConfigSource::Unset,
    );
    produce(fixture, 3);
    let leader_epoch = |fixture: &Fixture| {
        let image = fixture.broker(fixture.first_broker).image();
        let partition = image
            .partition(topic_id(fixture), types::PartitionIndex(0))
            .unwrap();
        (partition.leader.0, partition.leader_epoch.0)
    };
    let (leader, epoch) = leader_epoch(fixture);
    fixture.create_topic("__consumer_offsets", 1, &[]);
    fixture.run_for_ms(1000);
    assert_eq!(reset_to(fixture, 0), 0);
    let mut holder = Session::new("a");
    assert_eq!(holder.fetch(fixture, 10), [(0, 2, 1)]);
    fixture.reassign(TOPIC, &[leader]);
    fixture.run_for_ms(2000);
    assert_eq!(leader_epoch(fixture), (leader, epoch + 1));
    assert_eq!(Session::new("b").fetch(fixture, 10), []);
    assert_eq!(holder.acknowledge(fixture, (0, 2), ACCEPT), 0);
}

#[test]
fn partition_added_to_a_session_sees_a_reset() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 3);
    let (mut old, mut new) = (Session::new("a"), Session::new("b"));
    old.fetch(fixture, 10);
    assert_eq!(old.acknowledge(fixture, (0, 2), ACCEPT), 0);
    assert_eq!(reset_to(fixture, 0), 0);
    let request = ShareFetchRequest {
        topics: vec![],
        ..new.fetch_request(fixture, 10)
    };
    assert_eq!(acquired(&fixture.send(2, &request)), []);
    assert_eq!(new.fetch(fixture, 10), [(0, 2, 1)]);
}

#[test]
fn leader_that_was_fenced_without_noticing_delivers_nothing() {
    use protocol::messages::read_share_group_state::*;
    let fixture = &mut start_queue("", &ConfigSource::Unset, 3);
    let mut session = Session::new("a");
    assert_eq!(session.fetch(fixture, 1), [(0, 0, 1)]);
    // A successor begins by reading the state.
    let partitions = vec![PartitionData {
        partition: 0,
        leader_epoch: 7,
        ..Default::default()
    }];
    let topics = vec![ReadStateData {
        topic_id: topic_id(fixture),
        partitions,
    }];
    fixture.send(
        0,
        &ReadShareGroupStateRequest {
            group_id: GROUP.into(),
            topics,
        },
    );
    fixture.run_for_ms(2000);
    let request = session.fetch_request(fixture, 10);
    let response = fixture.send(2, &request);
    let mut partitions = response.responses.iter().flat_map(|it| &it.partitions);
    assert!(
        partitions.all(|it| it.acquired_records.is_empty()),
        "{response:?}"
    );
}

#[test]
fn deletion_of_state_is_not_retried_because_it_has_no_epoch() {
    let fixture = &mut Fixture::with_replicas(
        Layout::Separate(2),
        1,
        "offsets.topic.num.partitions=1\n",
        &ConfigSource::Unset,
    );
    fixture.create_topic("__consumer_offsets", 1, &[]);
    let other = fixture.first_broker + 1;
    fixture.create_assigned_topic(STATE_TOPIC, &[&[broker_id(other).0]], &[]);
    fixture.run_for_ms(1000);
    assert_eq!(reset_to(fixture, 0), 0);
    let process = fixture.cluster.process(other);
    fixture
        .cluster
        .simulation
        .pause(process, std::time::Duration::from_secs(60));
    fixture.run_for_ms(10_000);
    let request = DeleteGroupsRequest {
        groups_names: vec![GROUP.into()],
    };
    let pending = fixture.begin_send(fixture.first_broker, 2, &request);
    fixture.run_for_ms(1000);
    fixture.cluster.simulation.resume_paused(process);
    fixture.run_for_ms(10_000);
    let response = pending.response().unwrap();
    assert_eq!(
        response.results[0].error_code,
        ErrorCode::CoordinatorNotAvailable.code()
    );
    assert_eq!(progress(fixture).0, 0);
    assert_eq!(fixture.send(2, &request).results[0].error_code, 0);
}

#[test]
fn first_batch_exceeds_any_byte_limit_except_zero() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 3);
    let mut session = Session::new("a");
    for (max_bytes, expected) in [(0, vec![]), (1, vec![(0, 2, 1)])] {
        let request = ShareFetchRequest {
            max_bytes,
            ..session.fetch_request(fixture, 10)
        };
        assert_eq!(acquired(&fixture.send(2, &request)), expected);
    }
}
