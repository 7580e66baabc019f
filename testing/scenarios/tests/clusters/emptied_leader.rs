//! A follower's copy ends although the leader's log becomes empty meanwhile.

use std::time::Duration;

use environment::Disk as _;
use scenarios::{TOPIC, delete_records_request};

use crate::ledger::{recover, setups, start_ledger, stored, write};

#[test]
fn copy_ends_if_the_leader_deletes_all_records() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "replica.fetch.max.bytes=1\n");
    fixture.stop_node(3);
    (1..100).for_each(|number| write(fixture, number));
    let marker = format!("/data/{TOPIC}-0/incomplete-copy");
    let disk = fixture.disk(3);
    disk.write_atomically(marker.as_ref(), b"0\n").unwrap();
    fixture.start_node(3);
    let (interval, timeout) = (Duration::from_micros(100), Duration::from_secs(30));
    let started = fixture.poll(interval, timeout, |it| stored(it, 3).len() > 1);
    assert!(started.is_some() && stored(fixture, 3).len() < 90);
    fixture.pause(3, Duration::from_secs(2));
    let _pending = fixture.begin_send(1, 2, &delete_records_request(TOPIC, 100));
    fixture.run_for_secs(5);
    recover(fixture);
    assert!(!disk.exists(marker.as_ref()));
}
