//! Setting the tail of a log aside.

use std::ops::ControlFlow;
use std::path::PathBuf;

use environment::{Disk as _, Job as _};
use partition_log::{SetAsideOptions, SetAsideProgress, Stray, TailCause};
use types::Offset;

use crate::support::scrubbing::*;
use crate::support::*;

/// Returns `None` if there is no space.
fn set_aside(fixture: &mut Fixture, offset: i64, expires: bool) -> Option<PathBuf> {
    let options = SetAsideOptions {
        cause: TailCause::LostElection,
        expires,
        percent_max: 1,
    };
    fixture.now.wall.0 += 1;
    let now = fixture.now;
    loop {
        match fixture
            .log()
            .set_aside(Offset(offset), options, now)
            .unwrap()
        {
            SetAsideProgress::Started(copy) => {
                while !copy.is_finished() {
                    copy.run().unwrap();
                }
            }
            SetAsideProgress::Copying => panic!("the copy has finished"),
            SetAsideProgress::Done(path) => return path,
            SetAsideProgress::NoSpace { .. } => return None,
        }
    }
}

fn list(fixture: &Fixture) -> Vec<Stray> {
    fixture
        .directory()
        .handle()
        .delete_due(fixture.now.instant)
        .unwrap();
    Stray::list(&fixture.disk, ROOT.as_ref()).unwrap()
}

#[test]
fn tail_is_copied_once_from_its_first_batch() {
    for offset in [0, 7, 79] {
        let mut fixture = flushed_log(40);
        // This batch takes two steps.
        fixture.append(3, &[&"x".repeat(5 << 20)]);
        fixture.flush();
        let path = set_aside(&mut fixture, offset, false);
        fixture.crash_machine(&mut Rng::new(1));
        fixture.open();
        assert_eq!(set_aside(&mut fixture, offset, false), path);
        let mut bases = Vec::new();
        for stray in list(&fixture) {
            let files = stray.segment_files(&fixture.disk).unwrap();
            let read = partition_log::read_segments(&fixture.disk, &files, |batch| {
                bases.push(batch.header().base_offset.0);
                ControlFlow::Continue(())
            });
            assert_eq!(read.unwrap(), 0);
        }
        assert_eq!(bases, Vec::from_iter((offset / 2 * 2..=80).step_by(2)));
    }
}

#[test]
fn only_the_oldest_expiring_tails_make_room() {
    for expires in [false, true] {
        let mut fixture = flushed_log(40);
        let paths = [10, 20].map(|offset| set_aside(&mut fixture, offset, expires).unwrap());
        for path in &paths {
            // Pretend that each takes half of the limit.
            let file = path.join(".highwater-stray");
            let mut state = format!("bytes={}\n", (1_u64 << 40) / 200).into_bytes();
            state.extend(fixture.disk.content(&file));
            fixture.disk.set_content(&file, state);
        }
        fixture.restart_clean();
        assert_eq!(set_aside(&mut fixture, 30, false).is_some(), expires);
        assert_eq!(list(&fixture).len(), 2);
        assert!(fixture.disk.exists(&paths[1]));
    }
}

/// Release 0.3 lets all strays of a removed replica expire, and preserves only `set.aside.ms`.
#[test]
fn kept_records_do_not_expire_in_or_after_a_downgrade() {
    let mut fixture = flushed_log(40);
    let file = (set_aside(&mut fixture, 10, false).unwrap()).join(".highwater-stray");
    fixture.restart_clean();
    assert_eq!(list(&fixture)[0].since, Some(fixture.now.wall));
    let state = String::from_utf8(fixture.disk.content(&file)).unwrap();
    let mut lines = state.lines();
    let since = (lines.find_map(|it| it.strip_prefix("set.aside.ms="))).unwrap();
    assert_eq!(since.parse(), Ok(i64::MAX));
    let rewritten = format!("version=1\nset.aside.ms={since}\nremoved=true\n");
    fixture.disk.set_content(&file, rewritten.into_bytes());
    fixture.restart_clean();
    assert!(!list(&fixture)[0].expires);
}

#[test]
fn stray_tail_does_not_hide_loss_of_partition_directory() {
    let mut fixture = flushed_log(40);
    set_aside(&mut fixture, 10, false);
    fixture.close_clean();
    fixture.disk.remove_dir_all(&log_path()).unwrap();
    fixture.open();
    assert!(fixture.log().has_lost_files());
}

#[test]
fn range_that_starts_below_first_segment_counts_all_local_records() {
    let mut fixture = flushed_log(40);
    let (start, now) = (segment_bases(&fixture)[2], fixture.now);
    fixture.log().advance_log_start(Offset(start), now).unwrap();
    let stats = fixture.log().range_stats(Offset(0)..Offset(80)).unwrap();
    assert_eq!(stats.records, (80 - start) as u64);
}

#[test]
fn abandoned_copy_leaves_room_for_truncated_records() {
    let mut fixture = flushed_log(40);
    let path = set_aside(&mut fixture, 70, false).unwrap();
    fixture.close_clean();
    // The directory now looks like a copy that is as large as the volume.
    let state = path.join(".highwater-stray");
    let text = String::from_utf8(fixture.disk.content(&state)).unwrap();
    let text = text.replace("bytes=", "copy.epoch=0\nbytes=1000000000");
    fixture.disk.set_content(&state, text.into_bytes());
    fixture.open();
    assert!(set_aside(&mut fixture, 60, false).is_some());
}
