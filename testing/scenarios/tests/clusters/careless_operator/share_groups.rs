//! Random histories in which a share group reads a partition whose log is replaced, loses its end,
//! or returns. The group receives every record.

use std::collections::BTreeSet;

use protocol::messages::alter_share_group_offsets::*;
use protocol::messages::share_fetch::{
    AcknowledgementBatch, FetchPartition, FetchTopic, ShareFetchRequest,
};
use scenarios::{Fixture, GROUP, TOPIC, seeds};

use super::branches::Operator;
use crate::ledger::{leader, read_all, setups, try_write};
use crate::restored_groups::start_with_group;

const ACCEPT: i8 = 1;
const FINAL_EPOCH: i32 = -1;

fn start_at_first_record(fixture: &mut Fixture) {
    fixture.create_assigned_topic("__share_group_state", &[&[2]], &[]);
    let request = AlterShareGroupOffsetsRequest {
        group_id: GROUP.into(),
        topics: vec![AlterShareGroupOffsetsRequestTopic {
            topic_name: TOPIC.into(),
            partitions: vec![Default::default()],
        }],
    };
    fixture.wait_until("a start offset", |it| {
        it.send_to(1, 0, &request)
            .responses
            .first()
            .is_some_and(|it| it.partitions[0].error_code == 0)
    });
}

/// Acquires and accepts records in a new session, and returns their offsets.
fn consume(fixture: &mut Fixture, max_records: i32) -> Vec<i64> {
    let member = leader(fixture).expect("a leader");
    let topic_id = fixture.image().topic(TOPIC).expect("created").id;
    let mut request = ShareFetchRequest {
        group_id: Some(GROUP.into()),
        member_id: Some("member".into()),
        max_wait_ms: 2000,
        min_bytes: 1,
        max_records,
        share_acquire_mode: 1,
        topics: vec![FetchTopic {
            topic_id,
            partitions: vec![FetchPartition::default()],
        }],
        ..Default::default()
    };
    let response = fixture.send_to(member, 2, &request);
    let ranges = response
        .responses
        .iter()
        .flat_map(|it| &it.partitions[0].acquired_records);
    let offsets = Vec::from_iter(ranges.flat_map(|it| it.first_offset..=it.last_offset));
    let accept = |offset: &i64| AcknowledgementBatch {
        first_offset: *offset,
        last_offset: *offset,
        acknowledge_types: vec![ACCEPT],
    };
    request.share_session_epoch = FINAL_EPOCH;
    request.topics[0].partitions[0].acknowledgement_batches = offsets.iter().map(accept).collect();
    assert_eq!(fixture.send_to(member, 2, &request).error_code, 0);
    offsets
}

#[test]
fn share_group_skips_no_record() {
    for (seed, setup) in seeds(2).flat_map(|seed| setups().map(move |it| (seed, it))) {
        let fixture = &mut start_with_group(seed, setup);
        let mut operator = Operator::new(fixture);
        let (mut numbers, mut read) = (1..u8::MAX, BTreeSet::new());
        start_at_first_record(fixture);
        for _ in 0..10 {
            operator.make_mistake(fixture);
            for number in numbers.by_ref().take(fixture.random_index(5)) {
                assert!(try_write(fixture, number));
            }
            let log = read_all(fixture, leader(fixture).unwrap());
            let Some(&max_records) = [2, 100, 100].get(fixture.random_index(4)) else {
                continue;
            };
            let offsets = consume(fixture, max_records);
            println!("the group gets {offsets:?} of {log:?}, and has read {read:?}");
            read.extend(offsets.iter().map(|it| log[*it as usize]));
            if max_records as usize > log.len() {
                assert!(log.iter().all(|it| read.contains(it)));
                assert_eq!(consume(fixture, max_records), [0; 0]);
            }
        }
    }
}
