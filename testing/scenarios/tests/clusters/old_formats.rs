//! Partitions that begin with messages of format 0 or 1, as Kafka wrote them before 0.11.

use std::path::Path;
use std::time::Duration;

use environment::{Disk, OpenMode};
use environment_sim::Crash;
use scenarios::{Fixture, Layout};

const TOPIC: &str = "old";

/// A message of format 0 at offset 0, and one of format 1 at offset 1.
const MESSAGES: &[&[u8]] = &[
    b"\0\0\0\0\0\0\0\0\0\0\0\x16\xe0\x8a\x17\x1d\0\0\xff\xff\xff\xff\0\0\0\x08format 0",
    b"\0\0\0\0\0\0\0\x01\0\0\0\x1e\x7d\x98\xfe\x79\x01\0\0\0\0\0\0\0\x03\xe8\xff\xff\xff\xff\0\0\0\x08format 1",
];

fn isr(fixture: &mut Fixture) -> Vec<i32> {
    let partitions = fixture.describe_partitions(0, TOPIC);
    let partition = partitions.into_iter().flatten().next();
    partition.map(|it| it.isr_nodes).unwrap_or_default()
}

#[test]
fn new_replica_copies_legacy_messages_byte_for_byte() {
    let mut fixture = Fixture::new(Layout::Combined(2), "");
    fixture.start_nodes();
    assert_eq!(fixture.try_create_topic(0, TOPIC), 0);
    fixture.run_for_secs(1);
    let &[leader] = &isr(&mut fixture)[..] else {
        panic!("it has one replica");
    };
    let source = usize::try_from(leader - 1).expect("a broker");
    fixture.cluster.crash(source, Crash::Process);
    let disk = fixture.disk(source);
    let directory = Path::new("/data").join(format!("{TOPIC}-0"));
    disk.create_dir_all(&directory).expect("created");
    let path = directory.join("00000000000000000000.log");
    let file = disk.open(&path, OpenMode::Create).expect("opened");
    file.write_all_at(MESSAGES, 0).expect("written");
    drop(file);
    fixture.start_node(source);
    fixture.run_for_secs(5);

    fixture.reassign(TOPIC, &[leader, 3 - leader]);
    fixture.timeout = Duration::from_secs(30);
    fixture.wait_until("the new replica to join the ISR", |it| isr(it).len() >= 2);
    for member in 0..2 {
        let log = fixture.log(member, TOPIC, 0).expect("there is a replica");
        assert_eq!(log, MESSAGES.concat(), "node {member}");
    }
}
