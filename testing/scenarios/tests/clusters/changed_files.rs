//! Segments are shortened or replaced while their broker runs.

use environment::{Disk as _, OpenMode};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, sized_fetch_request};

use crate::ledger::{read_all, recover, setups, start_ledger, stored, try_write, write};

fn segment(base: i64) -> String {
    format!("/data/{TOPIC}-0/{base:020}.log")
}

/// Puts a new file with `content` in the place of the first segment of member 1.
fn replace_segment(fixture: &mut Fixture, content: &[u8]) {
    (fixture
        .disk(1)
        .write_atomically(segment(0).as_ref(), content))
    .expect("written");
    fixture.run_for_secs(1);
}

#[test]
fn shortened_segment_is_repaired() {
    for (base, len) in [(0, 0), (0, 100), (2, 0), (2, 100)] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        (1..4).for_each(|number| write(fixture, number));
        let file = fixture
            .disk(1)
            .open(segment(base).as_ref(), OpenMode::ReadWrite);
        file.unwrap().set_len(len).unwrap();
        fixture.run_for_secs(1);
        read_all(fixture, 1);
        fixture.wait_until("a write", |it| try_write(it, 4));
        fixture.wait_until("the repair", |it| stored(it, 1) == stored(it, 2));
        assert_eq!(stored(fixture, 1)[..5], [0, 1, 2, 3, 4]);
    }
}

#[test]
fn records_are_not_written_to_file_that_has_lost_its_name() {
    for (is_current, expected) in [(true, &[0, 1, 2][..]), (false, &[0, 2])] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.reassign(TOPIC, &[2]);
        let old = fixture.disk(1).read(segment(0).as_ref()).unwrap();
        write(fixture, 1);
        let current = fixture.disk(1).read(segment(0).as_ref()).unwrap();
        replace_segment(fixture, if is_current { &current } else { &old });
        fixture.wait_until("a write", |it| try_write(it, 2));
        fixture.stop_node(1);
        recover(fixture);
        assert_eq!(stored(fixture, 1), expected);
    }
}

#[test]
fn unflushed_records_that_disappear_are_repaired() {
    for has_zeros in [true, false] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "1000");
        fixture.run_for_secs(2);
        let file = fixture
            .disk(1)
            .open(segment(0).as_ref(), OpenMode::ReadWrite)
            .unwrap();
        let flushed_len = file.len().unwrap();
        write(fixture, 1);
        let len = file.len().unwrap();
        file.set_len(flushed_len).unwrap();
        if has_zeros {
            file.set_len(len).unwrap();
            write(fixture, 2);
            fixture.fetch_from(1, &sized_fetch_request(TOPIC, 0, 1, 1));
        } else {
            assert!(!try_write(fixture, 2));
            fixture.wait_until("a write", |it| try_write(it, 2));
        }
        fixture.wait_until("the repair", |it| stored(it, 1).starts_with(&[0, 1, 2]));
    }
}
