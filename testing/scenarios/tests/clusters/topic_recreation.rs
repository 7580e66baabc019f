//! Topic recreation after a machine crash that loses unflushed directory entries.

use std::path::Path;
use std::sync::Arc;

use environment::Disk as _;
use environment_sim::{Crash, Random, SimDisk, SimEntropy};
use partition_log::{
    ClusterIdentity, FileCache, LeaderBatch, LogConfig, LogDirectory, PartitionLog,
};
use records::{Batch, BatchBuilder};
use types::{
    BrokerId, Instant, LeaderEpoch, Now, Offset, PartitionIndex, Timestamp, TopicId, TopicName,
    TopicPartition,
};

const DATA: &str = "/data";
const NOW: Now = Now {
    instant: Instant(1),
    wall: Timestamp(1_000_000),
};

fn open_log(disk: &SimDisk, topic: u128) -> (LogDirectory, PartitionLog) {
    let files = Arc::new(FileCache::new(Arc::new(disk.clone()), 4));
    let identity = ClusterIdentity {
        cluster_id: Some("cluster".into()),
        node_id: BrokerId(1),
    };
    let entropy = SimEntropy::new(Random::new(7));
    let directory = LogDirectory::open(files, &entropy, Path::new(DATA), &identity);
    let directory = directory.expect("it opens");
    let partition = TopicPartition {
        topic: TopicName::new("orders").expect("a name"),
        partition: PartitionIndex(0),
    };
    let topic = Some(TopicId::from_u128(topic));
    let opened = directory.open_log(&partition, topic, Arc::new(LogConfig::default()), NOW);
    (directory, opened.expect("it opens").0)
}

#[test]
fn recreated_topic_never_inherits_old_records() {
    let mut survived = 0;
    for seed in 0..200 {
        let disk = SimDisk::new();
        disk.create_dir_all(Path::new(DATA)).expect("created");
        disk.sync_dir(Path::new("/")).expect("flushed");
        let (directory, mut log) = open_log(&disk, 1);
        disk.sync_dir(Path::new(DATA)).expect("flushed");
        let mut builder = BatchBuilder::new(Offset(0));
        builder.append(NOW.wall, None, Some(b"first"), &[]);
        let batch = Batch::parse_first(&builder.build()).expect("a batch");
        let batches = [LeaderBatch::trusted(&batch)];
        log.append_as_leader(&batches, LeaderEpoch(0), NOW)
            .expect("there is space");
        drop((directory, log));
        disk.crash(Crash::Machine, &mut Random::new(seed));
        let path = Path::new(DATA).join("orders-0/00000000000000000000.log");
        survived += usize::from(disk.exists(&path));
        let (_directory, log) = open_log(&disk, 2);
        assert_eq!(log.log_end_offset(), Offset(0), "seed {seed}");
    }
    assert!(survived > 10, "{survived} of 200 logs outlived the crash");
}
