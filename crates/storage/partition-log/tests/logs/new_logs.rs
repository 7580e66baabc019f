//! Tests creating and closing logs in bulk, which must be as durable as flushing each log.

use std::path::Path;

use crate::support::*;
use partition_log::{LeaderBatch, PartitionLog};
use types::{BrokerEpoch, LeaderEpoch, PartitionIndex, TopicId, TopicPartition};

const TOPIC_ID: TopicId = TopicId::from_u128(4711);

fn partition_with_index(partition: i32) -> TopicPartition {
    TopicPartition {
        partition: PartitionIndex(partition),
        ..crate::support::partition()
    }
}

fn open(fixture: &Fixture, partition: i32, id: TopicId) -> PartitionLog {
    let config = std::sync::Arc::clone(&fixture.config);
    let directory = fixture.directory();
    let opened = directory.open_log(
        &partition_with_index(partition),
        Some(id),
        config,
        fixture.now,
    );
    opened.unwrap().0
}

fn append(fixture: &Fixture, log: &mut PartitionLog) {
    let batch = batch(0, &["value"], 1000);
    let batches = [LeaderBatch::trusted(&batch)];
    log.append_as_leader(&batches, LeaderEpoch(0), fixture.now)
        .unwrap();
}

#[test]
fn logs_registered_in_bulk_need_no_individual_flush() {
    let fixture = Fixture::new(small_config());
    let new_logs: Vec<_> = (1..50)
        .map(|it| (partition_with_index(it), TOPIC_ID))
        .collect();
    let before = fixture.disk.sync_count();
    fixture
        .directory()
        .handle()
        .register_new_logs(&new_logs)
        .unwrap();
    let flushes = fixture.disk.sync_count() - before;
    assert!(flushes <= 2, "{flushes} flushes to register the logs");
    let mut logs: Vec<_> = (1..50).map(|it| open(&fixture, it, TOPIC_ID)).collect();
    logs.iter_mut().for_each(|log| append(&fixture, log));
    assert_eq!(fixture.disk.sync_count() - before, flushes);
    let mut other = open(&fixture, 50, TOPIC_ID);
    append(&fixture, &mut other);
    assert!(
        fixture.disk.sync_count() > before + flushes,
        "an unregistered log flushes its own topic ID"
    );
}

#[test]
fn topic_id_of_new_log_survives_machine_crash() {
    let mut lost_count = 0;
    for seed in 0..60 {
        let mut fixture = Fixture::new(small_config());
        fixture
            .directory()
            .handle()
            .register_new_logs(&[(partition_with_index(1), TOPIC_ID)])
            .unwrap();
        let mut log = open(&fixture, 1, TOPIC_ID);
        append(&fixture, &mut log);
        if seed % 3 == 0 {
            // The process crashes first, and the machine later.
            drop(log);
            fixture.crash_process();
            fixture.open();
            log = open(&fixture, 1, TOPIC_ID);
        }
        drop(log);
        fixture.crash_machine(&mut Rng::new(seed));
        let path = Path::new(ROOT).join("orders-1/partition.metadata");
        lost_count += usize::from(
            !fixture
                .disk
                .content(&path)
                .ends_with(TOPIC_ID.to_string().as_bytes()),
        );
        fixture.open();
        let topic_id = fixture
            .directory()
            .topic_id_of(&partition_with_index(1))
            .unwrap();
        assert_eq!(topic_id, Some(TOPIC_ID), "seed {seed}");
        // A recreated topic of the same name gets a new log.
        let log = open(&fixture, 1, TopicId::from_u128(9));
        assert!(!log.exists(), "seed {seed}");
    }
    assert!(lost_count > 10, "the file was lost {lost_count} times only");
}

#[test]
fn new_logs_file_is_removed_after_clean_shutdown() {
    for seed in 0..20 {
        let mut fixture = Fixture::new(small_config());
        fixture
            .directory()
            .handle()
            .register_new_logs(&[(partition_with_index(1), TOPIC_ID)])
            .unwrap();
        let mut log = open(&fixture, 1, TOPIC_ID);
        append(&fixture, &mut log);
        log.close_clean().unwrap();
        fixture.close_clean();
        fixture.open();
        let names = fixture.disk.file_names(Path::new(ROOT));
        assert!(
            !names.iter().any(|name| name.contains("new-logs")),
            "{names:?}"
        );
        fixture.crash_machine(&mut Rng::new(seed));
        fixture.open();
        let topic_id = fixture
            .directory()
            .topic_id_of(&partition_with_index(1))
            .unwrap();
        assert_eq!(topic_id, Some(TOPIC_ID), "seed {seed}");
    }
}

#[test]
fn shutdown_is_not_clean_if_a_log_is_unflushed() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(0, &["first"]);
    fixture.log().begin_close().unwrap();
    fixture.log = None;
    let directory = fixture.directory.take().unwrap();
    assert!(!directory.close_clean(BrokerEpoch(7)).unwrap());
}
