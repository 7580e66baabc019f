//! The deletion of a topic spares the records that an operator has put into its logs.

use std::time::Duration;

use environment::Disk as _;
use partition_log::StrayReason;
use types::{Instant, Offset, TimeRange, Timestamp, TopicId};

use crate::foreign_files::{copy_segment, open_with_strays, other_log};
use crate::support::scrubbing::flushed_log;
use crate::support::{Fixture, log_path, partition};

const TOPIC: TopicId = TopicId::from_u128(4711);

/// Lets all strays of the topic expire, and returns the number of those that remain.
fn count_kept_strays(fixture: &Fixture) -> usize {
    let directory = fixture.directory();
    (directory.mark_strays_removed(TOPIC, fixture.now)).unwrap();
    directory.delete_strays(fixture.now, 0).unwrap();
    directory.handle().strays(|_| true).len()
}

fn remove_unopened_log(fixture: &Fixture) {
    let (directory, name, now) = (fixture.directory(), &partition(), fixture.now);
    let is_kept = directory.protect_unopened_log(name, TOPIC, fixture.config.clone(), now);
    match is_kept.unwrap() {
        true => directory.mark_stray(name, TOPIC, StrayReason::Unassigned, now),
        false => directory.delete_unopened_log(name, TOPIC, now.instant),
    }
    .unwrap();
}

#[test]
fn deletion_keeps_a_log_only_if_it_has_a_foreign_segment() {
    for state in ["open", "set aside", "not open"] {
        for is_foreign in [false, true] {
            let fixture = &mut flushed_log(40);
            if state != "open" {
                fixture.close_clean();
            }
            if is_foreign {
                copy_segment(&other_log(60), fixture, 0);
            }
            match state {
                "set aside" => open_with_strays(fixture).unwrap(),
                "not open" => fixture.directory = Some(fixture.open_directory()),
                _ => {}
            }
            let now = fixture.now;
            fixture.directory().handle().note_deleted_topic(TOPIC);
            match &mut fixture.log {
                Some(log) => log.delete(now).unwrap(),
                None => remove_unopened_log(fixture),
            }
            assert!(!fixture.directory().has_log(&partition()), "{state}");
            let expected = usize::from(is_foreign);
            assert_eq!(count_kept_strays(fixture), expected, "{state}");
        }
    }
}

#[test]
fn deletion_keeps_records_that_the_log_never_touches() {
    for is_nested in [false, true] {
        let fixture = &mut flushed_log(40);
        let now = fixture.now;
        fixture.log().advance_log_start(Offset(60), now).unwrap();
        match is_nested {
            true => (fixture.disk.create_dir_all(&log_path().join("other-0"))).unwrap(),
            false => copy_segment(&other_log(60), fixture, 0),
        }
        fixture.log().delete(now).unwrap();
        let handle = fixture.directory().handle();
        handle.delete_due(Instant::NEVER).unwrap();
        assert_eq!(count_kept_strays(fixture), 1, "{is_nested}");
    }
}

#[test]
fn segment_that_does_not_adjoin_the_start_of_a_log_never_expires() {
    let fixture = &mut flushed_log(40);
    let now = fixture.now;
    fixture.log().advance_log_start(Offset(60), now).unwrap();
    fixture.close_clean();
    copy_segment(&other_log(60), fixture, 0);
    open_with_strays(fixture).unwrap();
    assert_eq!(count_kept_strays(fixture), 1);
}

#[test]
fn deletion_keeps_an_unopened_log_with_an_unlisted_segment() {
    for is_before_start in [true, false] {
        let fixture = &mut flushed_log(40);
        let now = fixture.now;
        if is_before_start {
            fixture.log().advance_log_start(Offset(60), now).unwrap();
        }
        fixture.close_clean();
        let path = log_path().join(format!("{:020}.log", u8::from(!is_before_start)));
        fixture.disk.write_atomically(&path, b"records").unwrap();
        fixture.directory = Some(fixture.open_directory());
        remove_unopened_log(fixture);
        assert_eq!(count_kept_strays(fixture), 1, "{is_before_start}");
    }
}

#[test]
fn stray_is_dated_by_the_clocks_of_most_nodes() {
    const DAY_MS: i64 = 86_400_000;
    let fixture = &mut flushed_log(40);
    let mut now = fixture.now;
    let (earliest, latest) = (Timestamp(now.wall.0 + DAY_MS), Timestamp(i64::MAX));
    let time = TimeRange { earliest, latest };
    fixture.log().clock().set_cluster_time(time, 2, now);
    fixture.directory().handle().note_deleted_topic(TOPIC);
    fixture.log().mark_stray(now).unwrap();
    for expected in [0, 0, 1] {
        assert_eq!(
            fixture.directory().delete_strays(now, DAY_MS).unwrap(),
            expected
        );
        now.instant = now.instant + Duration::from_hours(24);
        now.wall.0 += DAY_MS;
    }
}

#[test]
fn log_that_cannot_be_checked_is_checked_before_it_expires() {
    for is_foreign in [false, true] {
        let fixture = &mut flushed_log(40);
        let now = fixture.now;
        if is_foreign {
            copy_segment(&other_log(60), fixture, 0);
        }
        fixture.disk.limit_descriptors(1);
        assert!(fixture.log().delete(now).is_err());
        assert!(fixture.directory().mark_strays_removed(TOPIC, now).is_err());
        assert!(fixture.directory().delete_strays(now, 0).is_err());
        fixture.disk.limit_descriptors(0);
        assert_eq!(fixture.directory().delete_strays(now, 1).unwrap(), 0);
        let deleted = fixture.directory().delete_strays(now, 0).unwrap();
        assert_eq!(deleted, usize::from(!is_foreign));
        assert_eq!(count_kept_strays(fixture), usize::from(is_foreign));
    }
}

#[test]
fn deletion_keeps_a_segment_that_replaces_a_shortened_one() {
    let fixture = &mut flushed_log(40);
    let now = fixture.now;
    let path = log_path().join(format!("{:020}.log", 0));
    fixture.disk.set_content(&path, vec![0; 10]);
    fixture.log().isolate_missing_files(now).unwrap();
    let foreign = other_log(60).disk.content(&path);
    fixture.disk.set_content(&path, foreign[..300].to_vec());
    fixture.log().delete(now).unwrap();
    assert_eq!(count_kept_strays(fixture), 1);
}
