//! Tests logs that start with legacy messages (magic 0 or 1), as written by Kafka before 0.11.

use crate::support::*;
use environment::Disk as _;
use partition_log::{LogError, ReadRequest};
use records::Batch;
use types::{Offset, Timestamp};

/// Computes the CRC-32 that gzip and legacy messages use.
fn crc32(bytes: &[u8]) -> u32 {
    !bytes.iter().fold(u32::MAX, |crc, byte| {
        (0..8).fold(crc ^ u32::from(*byte), |crc, _| {
            (crc >> 1) ^ (0xedb8_8320 & (crc & 1).wrapping_neg())
        })
    })
}

fn legacy_message(magic: u8, attributes: u8, offset: i64, time: i64, value: &[u8]) -> Vec<u8> {
    let mut body = vec![magic, attributes];
    if magic == 1 {
        body.extend(time.to_be_bytes());
    }
    // No key.
    body.extend((-1_i32).to_be_bytes());
    body.extend(i32::try_from(value.len()).unwrap().to_be_bytes());
    body.extend(value);
    let mut message = offset.to_be_bytes().to_vec();
    message.extend((i32::try_from(body.len()).unwrap() + 4).to_be_bytes());
    message.extend(crc32(&body).to_be_bytes());
    message.extend(body);
    message
}

/// Wraps `bytes` in a gzip stream without compressing them.
fn gzip(bytes: &[u8]) -> Vec<u8> {
    let len = u16::try_from(bytes.len()).unwrap();
    let mut gzip = vec![0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255, 1];
    gzip.extend(len.to_le_bytes());
    gzip.extend((!len).to_le_bytes());
    gzip.extend(bytes);
    gzip.extend(crc32(bytes).to_le_bytes());
    gzip.extend(u32::from(len).to_le_bytes());
    gzip
}

/// Encodes `pairs` pairs of messages from offset 0 on, optionally compressing each pair. Each
/// timestamp is 1000 times the offset.
fn old_messages(magic: u8, is_compressed: bool, pairs: i64) -> Vec<u8> {
    let value = |offset: i64| format!("old {offset}").into_bytes();
    let mut log = Vec::new();
    for first in (0..pairs).map(|pair| pair * 2) {
        if !is_compressed {
            log.extend(legacy_message(magic, 0, first, first * 1000, &value(first)));
            let second = first + 1;
            log.extend(legacy_message(
                magic,
                0,
                second,
                second * 1000,
                &value(second),
            ));
            continue;
        }
        // With magic 1, inner offsets are relative.
        let offset = |at| if magic == 0 { first + at } else { at };
        let time = |at| (first + at) * 1000;
        let inner =
            [0, 1].map(|at| legacy_message(magic, 0, offset(at), time(at), &value(first + at)));
        log.extend(legacy_message(
            magic,
            1,
            first + 1,
            time(1),
            &gzip(&inner.concat()),
        ));
    }
    log
}

/// Returns a closed log with 20 legacy messages followed by one v2 batch.
fn legacy_log(magic: u8, is_compressed: bool) -> Fixture {
    let mut fixture = Fixture::new(small_config());
    for number in 0..21 {
        fixture.append(0, &[&format!("new {number}")]);
    }
    fixture.close_clean();
    let mut content = old_messages(magic, is_compressed, 10);
    content.extend(batch(20, &["new 20"], 1_000_000).bytes());
    for name in fixture.disk.file_names(&log_path()) {
        if name != "partition.metadata" {
            fixture.disk.remove_file(&log_path().join(name)).unwrap();
        }
    }
    fixture.disk.set_content(&segment_path(0, "log"), content);
    fixture
}

fn read(fixture: &mut Fixture, from: i64) -> Vec<(i64, String)> {
    let request = ReadRequest {
        from: Offset(from),
        up_to: Offset::MAX,
        bytes_max: 1 << 20,
        at_least_one: true,
    };
    let read = fixture.log().read(&request).unwrap().records;
    let mut records_read = Vec::new();
    for batch in Batch::split_stored(read.into_bytes().unwrap()) {
        let batch = batch.unwrap();
        batch.verify_crc().unwrap();
        for record in batch.records(1 << 20).unwrap() {
            let record = record.unwrap();
            let value = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
            records_read.push((record.offset.0, value));
        }
    }
    records_read.retain(|(offset, _)| *offset >= from);
    records_read
}

fn for_each_format(check: impl Fn(Fixture, u8)) {
    for magic in [0, 1] {
        for is_compressed in [false, true] {
            check(legacy_log(magic, is_compressed), magic);
        }
    }
}

fn expected_records(from: i64, end: i64) -> Vec<(i64, String)> {
    let age = |offset| if offset < 20 { "old" } else { "new" };
    (from..end)
        .map(|offset| (offset, format!("{} {offset}", age(offset))))
        .collect()
}

#[test]
fn log_with_legacy_messages_and_v2_batches_is_readable() {
    let check = |mut fixture: Fixture, is_scanned: bool| {
        fixture.open();
        assert_eq!(fixture.recovery.scanned, is_scanned);
        assert_eq!(fixture.log().log_end_offset(), Offset(21));
        for from in 0..21 {
            assert_eq!(read(&mut fixture, from), expected_records(from, 21));
        }
        let appended = fixture.append(0, &["new 21"]);
        assert_eq!(appended.first_offset, Offset(21));
        assert_eq!(read(&mut fixture, 0), expected_records(0, 22));
        fixture.restart_clean();
        assert_eq!(read(&mut fixture, 0), expected_records(0, 22));
    };
    // A small log is scanned only if it has no index file at all.
    for_each_format(|fixture, _| check(fixture, true));
    for_each_format(|fixture, _| {
        fixture.disk.set_content(&segment_path(0, "index"), vec![]);
        check(fixture, false);
    });
}

#[test]
fn legacy_messages_survive_crashes() {
    for_each_format(|mut fixture, _| {
        fixture.open();
        fixture.append(0, &["new 21"]);
        fixture.flush();
        fixture.crash_process();
        fixture.open();
        assert!(fixture.recovery.scanned);
        assert_eq!(fixture.log().corrupt_ranges(), []);
        assert_eq!(read(&mut fixture, 0), expected_records(0, 22));
        fixture.crash_machine(&mut Rng::new(7));
        fixture.open();
        assert_eq!(fixture.log().corrupt_ranges(), []);
        assert_eq!(read(&mut fixture, 0), expected_records(0, 22));
    });
}

#[test]
fn timestamp_lookup_finds_legacy_messages() {
    for_each_format(|mut fixture, magic| {
        fixture.open();
        let records_read = fixture.log().offset_for_timestamp(Timestamp(6500)).unwrap();
        // Magic 0 has no timestamps.
        let offset = if magic == 0 { 20 } else { 7 };
        assert_eq!(records_read.unwrap().offset, Offset(offset));
    });
}

#[test]
fn follower_appends_legacy_messages_unchanged() {
    for_each_format(|mut leader, _| {
        leader.open();
        let content = leader.disk.content(&segment_path(0, "log"));
        let batches: Result<Vec<_>, _> = Batch::split_stored(content.clone().into()).collect();
        let mut follower = Fixture::new(small_config());
        let now = follower.now;
        let batches = batches.unwrap();
        follower.log().append_as_follower(&batches, now).unwrap();
        assert_eq!(follower.disk.content(&segment_path(0, "log")), content);
        assert_eq!(read(&mut follower, 0), expected_records(0, 21));
    });
}

#[test]
fn corrupt_legacy_message_does_not_affect_other_messages() {
    for_each_format(|mut fixture, _| {
        fixture.open();
        fixture.flush();
        fixture.crash_process();
        let path = segment_path(0, "log");
        let mut content = fixture.disk.content(&path);
        let first =
            12 + usize::try_from(u32::from_be_bytes(content[8..12].try_into().unwrap())).unwrap();
        content[first + 40] ^= 1;
        fixture.disk.set_content(&path, content);
        fixture.open();
        let [corrupt] = &fixture.log().corrupt_ranges()[..] else {
            panic!("{:?}", fixture.recovery);
        };
        let (start, end) = (corrupt.start, corrupt.end.0);
        assert_eq!(read(&mut fixture, end), expected_records(end, 21));
        let request = ReadRequest {
            from: start,
            up_to: Offset::MAX,
            bytes_max: 1,
            at_least_one: true,
        };
        let error = fixture.log().read(&request).unwrap_err();
        assert!(matches!(error, LogError::Corrupt { .. }), "{error}");
    });
}
