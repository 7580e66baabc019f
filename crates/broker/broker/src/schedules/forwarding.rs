//! Responses to forwarded requests, which race with the metadata that they wait for.

use std::sync::Arc;

use environment::Lane;
use protocol::messages::create_topics::{CreatableTopicResult, CreateTopicsResponse};
use protocol::messages::envelope::EnvelopeResponse;
use protocol::messages::fetch::response::PartitionData;
use protocol::{ApiKey, ErrorCode, encode_response};
use shuttle::thread;
use types::{PartitionIndex, Uuid};

use super::explore_interleavings;
use super::fixture::{Fixture, topic_records};
use super::requests::{CREATE_TOPICS_VERSION, TestRequest};

const NEW_TOPIC_ID: Uuid = Uuid::from_u128(0x8000);

fn confirm_creation(fixture: &Fixture) {
    let created = CreateTopicsResponse {
        topics: vec![CreatableTopicResult::default()],
        ..Default::default()
    };
    let frame = encode_response(ApiKey::CreateTopics, CREATE_TOPICS_VERSION, 1, &created);
    let response = EnvelopeResponse {
        response_data: frame.expect("it fits").into_bytes().ok(),
        ..Default::default()
    };
    let call = fixture.take_call(Lane::Forward).expect("an envelope");
    fixture.respond(&call, ApiKey::Envelope, &response);
}

fn receive_end_offset_while_applying_topic() {
    let fixture = Fixture::new();
    fixture.send_request(1, 0, &TestRequest::create_topic("new"));
    confirm_creation(&fixture);
    let end_offset_call = fixture.pending().calls.pop().expect("a fetch");
    let end_offset = PartitionData {
        high_watermark: fixture.broker.image().position().offset.next().0 + 2,
        ..Default::default()
    };

    let applier = Arc::clone(&fixture);
    let applier =
        thread::spawn(move || applier.commit_metadata(&topic_records("new", NEW_TOPIC_ID)));
    fixture.respond_to_fetch(&end_offset_call, end_offset);
    if fixture.has_responses() {
        let partitions = &fixture.broker.replicas.partitions;
        assert!(partitions.get(NEW_TOPIC_ID, PartitionIndex(0)).is_some());
    }
    applier.join().expect("the thread must not panic");
    // No deadline has passed.
    assert_eq!(fixture.only_response(1, 0).error(), ErrorCode::None);
}

#[test]
fn topic_creation_is_confirmed_only_after_log_is_open() {
    explore_interleavings(
        "the metadata end offset arrives while a new topic is applied",
        receive_end_offset_while_applying_topic,
    );
}
