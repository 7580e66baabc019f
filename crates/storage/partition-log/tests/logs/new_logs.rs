//! Logs that are made and closed many at a time: what is flushed for all of them holds as if it were flushed for each.

use std::path::Path;

use crate::support::*;
use partition_log::{LeaderBatch, PartitionLog};
use types::{BrokerEpoch, LeaderEpoch, PartitionIndex, TopicId, TopicPartition};

const ID: TopicId = TopicId::from_u128(4711);

fn numbered(partition: i32) -> TopicPartition {
    TopicPartition {
        partition: PartitionIndex(partition),
        ..crate::support::partition()
    }
}

fn open(stage: &Stage, partition: i32, id: TopicId) -> PartitionLog {
    let config = std::sync::Arc::clone(&stage.config);
    let directory = stage.directory();
    let opened = directory.open_log(&numbered(partition), Some(id), config, stage.now);
    opened.unwrap().0
}

fn append(stage: &Stage, log: &mut PartitionLog) {
    let batch = batch(0, &["value"], 1000);
    let batches = [LeaderBatch::trusted(&batch)];
    log.append_as_leader(&batches, LeaderEpoch(0), stage.now)
        .unwrap();
}

#[test]
fn logs_that_are_named_together_are_made_without_a_flush() {
    let stage = Stage::new(small_config());
    let named: Vec<_> = (1..50).map(|it| (numbered(it), ID)).collect();
    let before = stage.disk.sync_count();
    stage.directory().handle().name_new_logs(&named).unwrap();
    let flushes = stage.disk.sync_count() - before;
    assert!(flushes <= 2, "{flushes} flushes for the names");
    let mut logs: Vec<_> = (1..50).map(|it| open(&stage, it, ID)).collect();
    logs.iter_mut().for_each(|log| append(&stage, log));
    assert_eq!(stage.disk.sync_count() - before, flushes);
    let mut other = open(&stage, 50, ID);
    append(&stage, &mut other);
    assert!(
        stage.disk.sync_count() > before + flushes,
        "nobody named it"
    );
}

#[test]
fn a_crash_of_the_machine_does_not_make_a_log_forget_whose_it_is() {
    let mut forgotten = 0;
    for seed in 0..60 {
        let mut stage = Stage::new(small_config());
        stage
            .directory()
            .handle()
            .name_new_logs(&[(numbered(1), ID)])
            .unwrap();
        let mut log = open(&stage, 1, ID);
        append(&stage, &mut log);
        if seed % 3 == 0 {
            // The process dies before the machine does.
            drop(log);
            stage.die();
            stage.open();
            log = open(&stage, 1, ID);
        }
        drop(log);
        stage.crash_machine(&mut Dice::new(seed));
        let path = Path::new(ROOT).join("orders-1/partition.metadata");
        forgotten += usize::from(
            !stage
                .disk
                .content(&path)
                .ends_with(ID.to_string().as_bytes()),
        );
        stage.open();
        let found = stage.directory().topic_id_of(&numbered(1)).unwrap();
        assert_eq!(found, Some(ID), "seed {seed}");
        // A topic of the same name that came after it gets a log of its own.
        let log = open(&stage, 1, TopicId::from_u128(9));
        assert!(!log.exists(), "seed {seed}");
    }
    assert!(forgotten > 10, "the file was lost {forgotten} times only");
}

#[test]
fn what_is_flushed_by_itself_needs_no_name_any_more() {
    for seed in 0..20 {
        let mut stage = Stage::new(small_config());
        stage
            .directory()
            .handle()
            .name_new_logs(&[(numbered(1), ID)])
            .unwrap();
        let mut log = open(&stage, 1, ID);
        append(&stage, &mut log);
        log.close_clean().unwrap();
        stage.close_clean();
        stage.open();
        let names = stage.disk.names(Path::new(ROOT));
        assert!(
            !names.iter().any(|name| name.contains("new-logs")),
            "{names:?}"
        );
        stage.crash_machine(&mut Dice::new(seed));
        stage.open();
        let found = stage.directory().topic_id_of(&numbered(1)).unwrap();
        assert_eq!(found, Some(ID), "seed {seed}");
    }
}

#[test]
fn a_log_that_was_not_flushed_keeps_the_clean_marker_away() {
    let mut stage = Stage::new(small_config());
    stage.append(0, &["first"]);
    stage.log().begin_close().unwrap();
    stage.log = None;
    let directory = stage.directory.take().unwrap();
    assert!(!directory.close_clean(BrokerEpoch(7)).unwrap());
}
