//! Requests that the controller rejects to prevent data loss.

use protocol::messages::delete_topics::DeleteTopicsRequest;
use protocol::messages::delete_topics::request::DeleteTopicState;

use super::*;

#[test]
fn disconnected_broker_keeps_its_id_until_session_expires() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut fixture = Fixture::start(directory.path(), 0);
    let epoch = fixture.register(3).broker_epoch;
    fixture.heartbeat(epoch);
    let duplicate = ErrorCode::DuplicateBrokerRegistration.code();
    assert_eq!(fixture.register(4).error_code, duplicate);
    let ended = Event::Disconnected(ConnectionId(1));
    fixture.controller.on(fixture.now, ended, &mut fixture.out);
    fixture.process_outputs();
    // A missed wake-up for the write of the epoch history would count as a pause.
    fixture.advance(Duration::from_secs(1));
    fixture.advance(Duration::from_millis(1_999));
    assert_eq!(fixture.register(4).error_code, duplicate);
    fixture.advance(Duration::from_millis(1));
    assert_eq!(fixture.register(4).error_code, 0);
}

#[test]
fn delete_topics_fails_when_deletion_is_disabled() {
    let directory = tempfile::tempdir().expect("a directory");
    let disable = |settings: &mut ControllerSettings| settings.delete_topics = false;
    let mut fixture = Fixture::start_with(directory.path(), 0, disable);
    let epoch = fixture.register(3).broker_epoch;
    fixture.heartbeat(epoch);
    let topic_id = fixture.create_topic("orders").topics[0].topic_id;
    let by_name = DeleteTopicsRequest {
        topic_names: vec!["orders".into()],
        ..DeleteTopicsRequest::default()
    };
    let state = |name: Option<&str>, topic_id| DeleteTopicsRequest {
        topics: vec![DeleteTopicState {
            name: name.map(Into::into),
            topic_id,
        }],
        ..DeleteTopicsRequest::default()
    };
    let disabled = ErrorCode::TopicDeletionDisabled;
    for (version, request, error) in [
        (1, &by_name, ErrorCode::InvalidRequest),
        (2, &by_name, ErrorCode::InvalidRequest),
        (3, &by_name, disabled),
        (5, &by_name, disabled),
        (6, &state(Some("orders"), Uuid::ZERO), disabled),
        (6, &state(None, topic_id), disabled),
    ] {
        let response = fixture.call(version, request);
        let codes: Vec<_> = response.responses.iter().map(|it| it.error_code).collect();
        assert_eq!(codes, [error.code()], "version {version}");
    }
    assert!(fixture.controller.image().topic("orders").is_some());
}
