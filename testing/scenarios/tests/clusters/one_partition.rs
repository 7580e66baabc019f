//! A cluster with a single partition whose files tests can read and modify. The topic is compacted
//! unless the test overrides `cleanup.policy`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use environment::{Disk, OpenMode};
use environment_sim::Crash;
use records::Batch;
use scenarios::{
    Fixture, Layout, TIMEOUT, TOPIC_RESOURCE, broker_id, delete_records_request, member_index,
    produce_request,
};
use types::Offset;

pub(crate) const TOPIC: &str = "users";
pub(crate) const FOLLOWER: usize = 2;
const PROPERTIES: &str = "log.cleaner.backoff.ms=100\nlog.initial.task.delay.ms=100\n";
const EAGER_COMPACTION: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("segment.ms", "100"),
    ("min.cleanable.dirty.ratio", "0"),
    ("flush.messages", "1"),
];

pub(crate) type KeyValues = BTreeMap<Bytes, Option<Bytes>>;

pub(crate) fn partition_dir() -> PathBuf {
    Path::new("/data").join(format!("{TOPIC}-0"))
}

pub(crate) fn segment_path(base: i64) -> PathBuf {
    partition_dir().join(format!("{base:020}.log"))
}

pub(crate) fn incomplete_copy_marker() -> PathBuf {
    partition_dir().join("incomplete-copy")
}

/// Starts three nodes that clean their logs frequently, and creates the topic.
pub(crate) fn start_partition(replicas: &[i32], configs: &[(&str, &str)]) -> Fixture {
    start_partition_in(Layout::Combined(3), PROPERTIES, replicas, configs)
}

/// Starts a cluster and creates the topic.
pub(crate) fn start_partition_in(
    layout: Layout,
    properties: &str,
    replicas: &[i32],
    configs: &[(&str, &str)],
) -> Fixture {
    create_partition(Fixture::new(layout, properties), replicas, configs)
}

/// Like [`start_partition`] with three replicas, and with the seed of all random choices.
pub(crate) fn start_seeded_partition(seed: u64, configs: &[(&str, &str)]) -> Fixture {
    let fixture = Fixture::with_seed(seed, Layout::Combined(3), PROPERTIES);
    create_partition(fixture, &[1, 2, 3], configs)
}

fn create_partition(mut fixture: Fixture, replicas: &[i32], configs: &[(&str, &str)]) -> Fixture {
    fixture.start_nodes();
    fixture.run_for_secs(10);
    let configs: BTreeMap<_, _> = EAGER_COMPACTION.iter().chain(configs).copied().collect();
    fixture.create_assigned_topic(TOPIC, &[replicas], &Vec::from_iter(configs));
    fixture.run_for_secs(1);
    fixture
}

/// Returns whether the controller considers the replica's directory offline, which makes the
/// replica unelectable.
pub(crate) fn is_unelectable(fixture: &Fixture, member: usize) -> bool {
    let (image, id) = (fixture.image(), broker_id(member));
    let directory = fixture
        .partition(TOPIC, 0)
        .directory(id)
        .expect("a replica");
    !image
        .broker(id)
        .expect("a registered broker")
        .has_online_directory(directory)
}

pub(crate) fn log_start(fixture: &Fixture, member: usize) -> Offset {
    fixture.broker(member).replica_views()[0].log_start
}

pub(crate) fn set_cleanup_policy(fixture: &mut Fixture, policy: &str) {
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "cleanup.policy", policy);
    fixture.run_for_secs(1);
}

pub(crate) fn delete_records(fixture: &mut Fixture, offset: i64) {
    let request = delete_records_request(TOPIC, offset);
    let leader = member_index(fixture.partition(TOPIC, 0).leader);
    let response = fixture.send_to(leader, 2, &request);
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
}

/// Restarts the follower without its first segment, and runs until it has cleared its log to
/// rebuild it.
pub(crate) fn start_follower_rebuild(fixture: &mut Fixture) {
    put(fixture, "first", Some("1"));
    write_filler_records(fixture);
    lose_first_segment(fixture, FOLLOWER);
    start_follower_until_it_copies(fixture);
}

/// Starts [`FOLLOWER`], and returns as soon as it begins to copy its leader's log again.
pub(crate) fn start_follower_until_it_copies(fixture: &mut Fixture) {
    fixture.start_node(FOLLOWER);
    let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
    assert!(simulation.run_until(TIMEOUT, |_| disk.exists(&incomplete_copy_marker())));
}

/// Writes one record, and waits long enough that the next record starts a new segment.
pub(crate) fn put(fixture: &mut Fixture, key: &str, value: Option<&str>) {
    assert_eq!(try_put(fixture, key, value), 0);
}

/// Like [`put`], but returns the error code.
pub(crate) fn try_put(fixture: &mut Fixture, key: &str, value: Option<&str>) -> i16 {
    let batch = fixture.batch(Some(key.as_bytes()), value.map(str::as_bytes));
    let mut request = produce_request(TOPIC, 0, batch);
    request.timeout_ms = 5000;
    let leader = member_index(fixture.partition(TOPIC, 0).leader);
    let response = fixture.produce_to(leader, &request);
    fixture.run_for_ms(300);
    response.error_code
}

pub(crate) fn write_filler_records(fixture: &mut Fixture) {
    for number in 0..10 {
        put(fixture, "busy", Some(&number.to_string()));
    }
}

pub(crate) fn partition_files(fixture: &Fixture, member: usize) -> BTreeMap<PathBuf, Vec<u8>> {
    let disk = fixture.disk(member);
    let entries = disk
        .list(&partition_dir())
        .expect("the directory exists")
        .into_iter();
    let paths = entries.map(|entry| partition_dir().join(entry.name));
    paths
        .map(|path| (path.clone(), disk.read(&path).expect("a readable file")))
        .collect()
}

pub(crate) fn write_file(fixture: &Fixture, member: usize, path: &Path, content: &[u8]) {
    let file = fixture
        .disk(member)
        .open(path, OpenMode::Truncate)
        .expect("the file opens");
    file.write_all_at(&[content], 0)
        .expect("the write succeeds");
    file.sync_data().expect("the flush succeeds");
}

/// Returns the latest stored value of each key, including tombstones.
pub(crate) fn stored_values(fixture: &Fixture, member: usize) -> KeyValues {
    let mut table = KeyValues::new();
    let files = partition_files(fixture, member).into_iter();
    for (_, content) in files.filter(|(path, _)| path.extension().unwrap_or_default() == "log") {
        for batch in Batch::split_lenient(content.into()) {
            let batch = batch.expect("a valid batch");
            batch.verify_crc().expect("a valid checksum");
            for record in batch.records(1 << 20).expect("valid records") {
                let record = record.expect("a valid record");
                table.insert(record.key.expect("a key"), record.value);
            }
        }
    }
    table
}

fn live_keys(fixture: &Fixture, member: usize) -> Vec<Bytes> {
    let stored = stored_values(fixture, member).into_iter();
    stored
        .filter_map(|(key, value)| value.map(|_| key))
        .collect()
}

pub(crate) fn kill_and_settle(fixture: &mut Fixture, member: usize) {
    fixture.cluster.crash(member, Crash::Process);
    fixture.run_for_secs(15);
}

pub(crate) fn start_and_settle(fixture: &mut Fixture, member: usize) {
    fixture.start_node(member);
    fixture.run_for_secs(20);
}

pub(crate) fn restart_with(fixture: &mut Fixture, member: usize, properties: &str) {
    kill_and_settle(fixture, member);
    fixture.cluster.configure(member, properties);
    start_and_settle(fixture, member);
}

pub(crate) fn corrupt_segment(fixture: &Fixture, member: usize, base: i64) {
    let path = segment_path(base);
    let mut content = fixture
        .disk(member)
        .read(&path)
        .expect("the segment exists");
    *content.last_mut().expect("the segment has records") ^= 1;
    write_file(fixture, member, &path, &content);
}

pub(crate) fn assert_replicas_serve(fixture: &Fixture, keys: &[&str]) {
    let partition = fixture.partition(TOPIC, 0);
    let replicas = &partition.replicas;
    assert_eq!(partition.in_sync.len(), replicas.len(), "{partition:?}");
    for member in replicas.iter().copied().map(member_index) {
        assert!(!is_unelectable(fixture, member), "node {member}");
        assert_eq!(live_keys(fixture, member), keys, "node {member}");
    }
}

/// Silently deletes the files of the segment at offset 0, as a compaction race in release 0.2.0
/// did.
pub(crate) fn lose_first_segment(fixture: &mut Fixture, member: usize) {
    fixture.cluster.crash(member, Crash::Process);
    for suffix in ["log", "index", "timeindex"] {
        let path = partition_dir().join(format!("{:020}.{suffix}", 0));
        let removed = fixture.disk(member).remove_file(&path);
        removed.expect("the file exists");
    }
}
