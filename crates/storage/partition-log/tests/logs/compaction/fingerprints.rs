//! Segments whose first batch does not tell them from other ones.

use types::{Offset, ProducerId};

use super::returned_files::{append_marker, append_transaction};
use super::{CompactionFixture, OPTIONS, config};
use crate::support::scrubbing::scrub_log;
use crate::support::{Rng, open_as_kafka, segment_path};

/// The size of a transaction marker.
const MARKER_BYTES: usize = 78;

fn roll(fixture: &mut CompactionFixture) {
    fixture.log().roll_before_next_append();
    fixture.append(&[(Some(9), Some("last".into()))]);
    fixture.flush();
}

fn clean(fixture: &mut CompactionFixture) {
    roll(fixture);
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
}

fn first_segment(fixture: &CompactionFixture) -> Vec<u8> {
    fixture.disk.disk.content(&segment_path(0, "log"))
}

fn set_first_segment(fixture: &CompactionFixture, content: Vec<u8>) {
    (fixture.disk.disk).set_content(&segment_path(0, "log"), content);
}

/// Returns a log whose first segment starts with a marker, and then has `value`.
fn log_with_marker_first(value: &str) -> CompactionFixture {
    let mut fixture = CompactionFixture::new(config());
    append_transaction(&mut fixture, 7, true, 0);
    fixture.append(&[(Some(0), Some(value.into()))]);
    fixture.append(&[(Some(1), Some(value.into()))]);
    clean(&mut fixture);
    fixture
}

#[test]
fn segment_of_another_log_is_noticed_although_it_starts_with_the_same_marker() {
    for value in ["b", "bbb", "bbbbb"] {
        for is_running in [true, false] {
            let mut fixture = log_with_marker_first("aaa");
            let other = first_segment(&log_with_marker_first(value));
            assert_eq!(
                other[..MARKER_BYTES],
                first_segment(&fixture)[..MARKER_BYTES]
            );
            fixture.restart_clean();
            if is_running {
                set_first_segment(&fixture, other);
                let now = fixture.now;
                assert!(fixture.log().segment_check(..).finds_loss().unwrap());
                assert!(fixture.log().isolate_missing_files(now).is_err());
                (fixture.log, fixture.directory) = (None, None);
                fixture.disk.disk.crash_process();
            } else {
                fixture.close_clean();
                set_first_segment(&fixture, other);
            }
            let recovery = fixture.open_corrupt();
            assert!(recovery.foreign_segments.is_some(), "{value} {is_running}");
        }
    }
}

#[test]
fn first_data_is_known_although_the_segment_was_reloaded_or_truncated() {
    for step in ["restart", "truncation", "import"] {
        let [mut fixture, other] = ["a", "b"].map(|value| {
            let mut fixture = CompactionFixture::new(config());
            append_marker(&mut fixture, ProducerId(7), true);
            if step == "truncation" {
                fixture.append(&[(Some(0), None)]);
                let now = fixture.now;
                fixture.log().truncate_to(Offset(1), now).unwrap();
            }
            fixture.append(&[(Some(0), Some(value.into()))]);
            if step == "restart" {
                fixture.restart_clean();
            }
            roll(&mut fixture);
            if step == "import" {
                fixture.close_clean();
                open_as_kafka(&fixture.disk.disk);
                fixture.open();
                scrub_log(fixture.log(), 1 << 20);
            }
            fixture
        });
        fixture.close_clean();
        set_first_segment(&fixture, first_segment(&other));
        assert!(fixture.open_corrupt().foreign_segments.is_some(), "{step}");
    }
}

#[test]
fn corrupt_or_shortened_segment_that_starts_with_a_marker_is_not_foreign() {
    let own = first_segment(&log_with_marker_first("aaa"));
    for at in MARKER_BYTES..own.len() {
        let mut corrupt = own.clone();
        corrupt[at] ^= 1;
        for content in [corrupt, own[..at].to_vec()] {
            let mut fixture = log_with_marker_first("aaa");
            fixture.close_clean();
            set_first_segment(&fixture, content);
            assert!(fixture.open_corrupt().foreign_segments.is_none(), "{at}");
        }
    }
}

#[test]
fn data_that_follows_a_truncation_is_not_foreign() {
    let mut fixture = CompactionFixture::new(config());
    append_marker(&mut fixture, ProducerId(7), true);
    fixture.append(&[(Some(0), Some("old".into()))]);
    roll(&mut fixture);
    let now = fixture.now;
    fixture.log().truncate_to(Offset(1), now).unwrap();
    fixture.append(&[(Some(0), Some("new".into()))]);
    roll(&mut fixture);
    fixture.close_clean();
    assert!(fixture.open_corrupt().foreign_segments.is_none());
}

#[test]
fn older_segment_that_is_shorter_is_noticed_while_the_log_is_open() {
    let mut fixture = CompactionFixture::new(config());
    for key in [0, 1] {
        fixture.append(&[(Some(key), Some("a".into()))]);
    }
    let older = first_segment(&fixture);
    fixture.append(&[(Some(0), Some("longer".into()))]);
    clean(&mut fixture);
    assert!(older.len() < first_segment(&fixture).len());
    set_first_segment(&fixture, older);
    let now = fixture.now;
    fixture.log().isolate_missing_files(now).unwrap();
    assert!(fixture.log().has_older_segment());
}

/// Returns a log whose only segment has a marker and then `value`. `step` precedes that value.
fn active_segment_with_marker_first(value: &str, step: &str) -> CompactionFixture {
    let mut fixture = CompactionFixture::new(config());
    append_marker(&mut fixture, ProducerId(7), true);
    match step {
        "restart" => fixture.restart_clean(),
        "truncation" => {
            fixture.append(&[(Some(0), None)]);
            fixture.restart_clean();
            let now = fixture.now;
            fixture.log().truncate_to(Offset(1), now).unwrap();
        }
        _ => {}
    }
    fixture.append(&[(Some(0), Some(value.into()))]);
    fixture
}

#[test]
fn active_segment_of_another_log_is_noticed_although_it_starts_with_the_same_marker() {
    for step in ["none", "restart", "truncation", "import", "running"] {
        let [mut fixture, other] = ["a", "b"].map(|it| active_segment_with_marker_first(it, step));
        if step == "import" {
            fixture.close_clean();
            open_as_kafka(&fixture.disk.disk);
            fixture.open();
        }
        fixture.restart_clean();
        if step == "running" {
            set_first_segment(&fixture, first_segment(&other));
            assert!(fixture.log().segment_check(..).finds_loss().unwrap());
        } else {
            fixture.close_clean();
            set_first_segment(&fixture, first_segment(&other));
            assert!(fixture.open_corrupt().foreign_segments.is_some(), "{step}");
        }
    }
}

#[test]
fn data_that_replaces_the_first_of_the_active_segment_is_not_foreign_after_a_crash() {
    for (is_lost, seed) in (0..8).flat_map(|it| [(false, it), (true, it)]) {
        let mut fixture = active_segment_with_marker_first("old", "none");
        fixture.disk.disk.flush_all();
        if is_lost {
            (fixture.log, fixture.directory) = (None, None);
            fixture.disk.disk.crash_machine(&mut Rng::new(seed));
            set_first_segment(&fixture, first_segment(&fixture)[..MARKER_BYTES].to_vec());
            fixture.open();
        } else {
            let now = fixture.now;
            fixture.log().truncate_to(Offset(1), now).unwrap();
        }
        // The next append reaches the disk, but its marker does not.
        let written = first_segment(&active_segment_with_marker_first("new", "none"));
        (fixture.log, fixture.directory) = (None, None);
        fixture.disk.disk.crash_machine(&mut Rng::new(seed));
        set_first_segment(&fixture, written);
        fixture.open();
        assert_eq!(fixture.log().log_end_offset(), Offset(2));
        assert!(!fixture.log().has_lost_files(), "{is_lost} {seed}");
    }
}
