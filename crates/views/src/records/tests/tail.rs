//! The rate limit and recovery of a live tail.

use super::model::ModelLog;
use super::*;
use crate::records::tail::TailState;

fn start(topic: &mut ModelTopic, now: Instant) -> TailState {
    let mut tail = TailState::new(topic, &query(RecordOrder::Newest), now).unwrap();
    assert_eq!(tail.poll(topic, now).unwrap().records, []);
    tail
}

#[test]
fn tail_sends_200_records_per_second_and_counts_rest() {
    let (mut topic, now) = (ModelTopic::new(1), Instant::now());
    topic.logs[0].append(10, b"old");
    let mut tail = start(&mut topic, now);
    for (elapsed_ms, expected, skipped) in [
        (0, 10..160, 0),
        (250, 260..310, 100),
        (500, 0..0, 0),
        (1250, 410..610, 100),
    ] {
        topic.logs[0].append(150, b"new");
        let update = tail
            .poll(&mut topic, now + Duration::from_millis(elapsed_ms))
            .unwrap();
        assert_eq!(offsets(&update.records), Vec::from_iter(expected));
        assert_eq!(update.skipped_offsets, skipped);
    }
}

#[test]
fn tail_resumes_after_failure_and_finds_new_partitions() {
    let (mut topic, now) = (ModelTopic::new(1), Instant::now());
    let mut tail = start(&mut topic, now);
    topic.logs[0].append(2, b"v");
    topic.logs[0].failing_fetches = 3;
    for is_offline in [true, false] {
        topic.logs[0].is_offline = is_offline;
        let update = tail.poll(&mut topic, now).unwrap();
        assert_eq!(update.unavailable[0].partitions, [0]);
        assert_eq!((update.records.len(), update.skipped_offsets), (0, 0));
    }
    topic.logs.push(ModelLog::default());
    topic.logs[1].append(1, b"v");
    assert_eq!(
        offsets(&tail.poll(&mut topic, now).unwrap().records),
        [0, 0, 1]
    );

    topic.id = "recreated";
    assert!(tail.poll(&mut topic, now + Duration::from_secs(5)).is_err());
}
