//! A single partition with numbered records, for tests of an operator's mistakes.

use bytes::Bytes;
use environment::Disk as _;
use metadata::Record;
use metadata::records::FeatureLevelRecord;
use protocol::messages::create_partitions::{
    CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsTopic,
};
use records::{Batch, BatchBuilder};
use scenarios::{
    Fixture, Layout, SAFE_DOWNGRADE, TOPIC, broker_id, delete_records_request, fetch_request,
    member_index, produce_request, reassign_request, update_feature_request,
};
use types::{BrokerId, Offset, Timestamp};

/// The members that have the replicas. Member 0 is the controller, and has none.
pub(crate) const REPLICAS: [usize; 3] = [1, 2, 3];

pub(crate) const MONTH_MS: i64 = 31 * 86_400_000;

pub(crate) const SHORT_RETENTION: &str =
    "highwater.stray.retention.ms=1000\nlog.retention.check.interval.ms=1000\n";

/// Leaves no deleted logs that a restore could bring back.
pub(crate) const PROMPT_DELETION: &str = "log.segment.delete.delay.ms=0\n";

#[derive(Clone, Copy, Debug)]
pub(crate) struct Setup {
    pub(crate) layout: Layout,
    pub(crate) has_elr: bool,
    /// Whether `metadata.version` is recent enough to name the replicas' log directories.
    pub(crate) has_directories: bool,
}

pub(crate) const OLD_METADATA: Setup = Setup {
    layout: Layout::Separate(3),
    has_elr: false,
    has_directories: false,
};

/// Returns both metadata stores, with and without the ELR feature. The quorum comes first.
pub(crate) fn setups() -> impl Iterator<Item = Setup> {
    let layouts = [Layout::Separate(3), Layout::Zookeeper(4)].into_iter();
    layouts.flat_map(|layout| {
        [true, false].map(|has_elr| Setup {
            layout,
            has_elr,
            has_directories: true,
        })
    })
}

pub(crate) fn zookeeper_setups() -> impl Iterator<Item = Setup> {
    setups().filter(|it| matches!(it.layout, Layout::Zookeeper(_)))
}

/// Selects `metadata.version` 3.6-IV2 for a new quorum.
fn format_with_old_version(fixture: &Fixture) {
    let level = Record::from(FeatureLevelRecord {
        name: "metadata.version".into(),
        feature_level: 14,
    });
    let mut batch = BatchBuilder::new(Offset::ZERO);
    batch.append(
        Timestamp(0),
        None,
        Some(&level.encode().expect("a valid record")),
        &[],
    );
    let disk = fixture.disk(0);
    disk.create_dir_all("/data".as_ref())
        .expect("a working disk");
    disk.sync_dir("/".as_ref()).expect("a working disk");
    disk.write_atomically("/data/bootstrap.checkpoint".as_ref(), &batch.build())
        .expect("a working disk");
}

/// Starts a cluster, and writes the record 0 to all replicas.
pub(crate) fn start_ledger(seed: u64, setup: Setup, properties: &str) -> Fixture {
    simulator::logging::install(None);
    println!("seed {seed}: {setup:?}");
    let mut fixture = Fixture::with_seed(seed, setup.layout, properties);
    if !setup.has_directories {
        format_with_old_version(&fixture);
    }
    fixture.start_node(0);
    fixture.run_for_secs(3);
    fixture.start();
    if !setup.has_elr && setup.has_directories {
        let request = update_feature_request("eligible.leader.replicas.version", 0, SAFE_DOWNGRADE);
        assert_eq!(fixture.send(1, &request).error_code, 0);
    }
    let configs = [("min.insync.replicas", "1"), ("flush.messages", "1")];
    fixture.create_assigned_topic(TOPIC, &[&REPLICAS.map(|it| broker_id(it).0)], &configs);
    write(&mut fixture, 0);
    fixture
}

/// Returns the member that leads and knows it.
pub(crate) fn leader(fixture: &Fixture) -> Option<usize> {
    let partition = fixture
        .find_partition(TOPIC, 0)
        .filter(|it| it.has_leader())?;
    let member = Some(member_index(partition.leader)).filter(|it| fixture.is_serving(*it))?;
    let replicas = fixture.cluster.broker(member)?.replica_views();
    let mut replicas = replicas.iter().filter(|it| it.name.topic.as_str() == TOPIC);
    replicas
        .any(|it| it.isr_if_leader.is_some() && it.leader_epoch == partition.leader_epoch)
        .then_some(member)
}

/// Returns whether the record was acknowledged.
pub(crate) fn try_write(fixture: &mut Fixture, number: u8) -> bool {
    let mut request = produce_request(TOPIC, 0, fixture.batch(Some(&[number]), Some(&[number])));
    request.timeout_ms = 5_000;
    leader(fixture).is_some_and(|member| {
        let pending = fixture.begin_send(member, 9, &request);
        let response = fixture.try_receive(pending);
        // A write can make the broker notice that it must exit.
        assert!(response.is_ok() || fixture.exit_reason(member).is_some());
        response.is_ok_and(|it| it.responses[0].partition_responses[0].error_code == 0)
    })
}

#[track_caller]
pub(crate) fn write(fixture: &mut Fixture, number: u8) {
    fixture.wait_until("a leader", |it| leader(it).is_some());
    assert!(try_write(fixture, number), "record {number}");
}

/// Returns the numbers on a member's disk.
pub(crate) fn stored(fixture: &Fixture, member: usize) -> Vec<u8> {
    numbers_in(fixture.log(member, TOPIC, 0).unwrap_or_default())
}

/// Returns the numbers that a member has set aside.
pub(crate) fn set_aside(fixture: &Fixture, member: usize) -> Vec<u8> {
    set_aside_in(fixture, member, "/data")
}

pub(crate) fn set_aside_in(fixture: &Fixture, member: usize, directory: &str) -> Vec<u8> {
    let disk = fixture.disk(member);
    let files = disk.files_below(directory.as_ref()).into_iter();
    let segments = files.filter(|it| it.contains("-stray/") && it.ends_with(".log"));
    let contents = segments.filter_map(|it| disk.inspect(it.as_ref(), Bytes::copy_from_slice));
    contents.flat_map(numbers_in).collect()
}

pub(crate) fn numbers_in(log: Bytes) -> Vec<u8> {
    let mut numbers = Vec::new();
    for batch in Batch::split_lenient(log).map_while(Result::ok) {
        let records = batch.records(1 << 20).into_iter().flatten().flatten();
        numbers.extend(records.filter_map(|it| it.value?.first().copied()));
    }
    numbers
}

/// Returns the numbers that a consumer can read from a member, starting at offset 0.
pub(crate) fn read_all(fixture: &mut Fixture, member: usize) -> Vec<u8> {
    read_from(fixture, member, 0)
}

pub(crate) fn read_from(fixture: &mut Fixture, member: usize, mut offset: i64) -> Vec<u8> {
    let mut numbers = Vec::new();
    loop {
        let response = fixture.fetch_from(member, &fetch_request(TOPIC, 0, offset));
        let bytes = response.records.and_then(|it| it.into_bytes().ok());
        let bytes = bytes.unwrap_or_default();
        let Some(Ok(last)) = Batch::split_lenient(bytes.clone()).last() else {
            return numbers;
        };
        offset = last.header().next_offset().0;
        numbers.extend(numbers_in(bytes));
    }
}

/// Starts all nodes, and waits until all replicas are in sync.
#[track_caller]
pub(crate) fn recover(fixture: &mut Fixture) {
    fixture.start_nodes();
    fixture.wait_until("a full ISR", |it| {
        let is_current = |member: &usize| {
            let mut replicas = it.broker(*member).replica_views().into_iter();
            replicas.any(|replica| replica.name.topic.as_str() == TOPIC)
        };
        leader(it).is_some() && {
            let partition = it.partition(TOPIC, 0);
            let mut members = partition.replicas.iter().map(|id| member_index(*id));
            members.all(|member| is_current(&member))
                && partition.in_sync.len() == partition.replicas.len()
        }
    });
}

#[track_caller]
pub(crate) fn assert_recovers_with(fixture: &mut Fixture, numbers: &[u8]) {
    recover(fixture);
    for member in REPLICAS {
        assert_eq!(stored(fixture, member), numbers, "member {member}");
    }
}

#[track_caller]
pub(crate) fn elect_uncleanly(fixture: &mut Fixture, via: usize) {
    assert!(fixture.try_elect_uncleanly(via));
}

/// Returns whether the controller has accepted a move to `replicas`.
pub(crate) fn try_reassign(fixture: &mut Fixture, replicas: &[BrokerId]) -> bool {
    let request = reassign_request(TOPIC, &[0], &Vec::from_iter(replicas.iter().map(|it| it.0)));
    leader(fixture).is_some_and(|member| {
        let response = fixture.send_to(member, 0, &request);
        (response.responses.first()).is_some_and(|it| it.partitions[0].error_code == 0)
    })
}

pub(crate) fn has_unaccepted_rollback(fixture: &Fixture) -> bool {
    fixture.image().has_unaccepted_rollback()
}

/// Adds the partition 1.
pub(crate) fn add_partition(fixture: &mut Fixture, replicas: &[i32]) {
    let broker_ids = replicas.to_vec();
    let request = CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: TOPIC.into(),
            count: 2,
            assignments: Some(vec![CreatePartitionsAssignment { broker_ids }]),
        }],
        timeout_ms: 5000,
        validate_only: false,
    };
    assert_eq!(fixture.send(3, &request).results[0].error_code, 0);
    fixture.run_for_secs(1);
}

pub(crate) fn delete_records(fixture: &mut Fixture, below: i64) {
    let member = leader(fixture).expect("a leader");
    let response = fixture.send_to(member, 2, &delete_records_request(TOPIC, below));
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
}
