//! Tests that only one cleaning runs per log, and that a stale cleaning changes nothing.

use std::path::Path;

use environment::{Disk as _, Job as _};
use partition_log::{Cleaning, CleaningProgress};
use types::Offset;

use super::{CompactionFixture, OPTIONS, filled_log, latest_values, log_with_batches};
use crate::support::{ROOT, log_path};

const CLEANED_FILE: &str = "00000000000000000000.log.cleaned";

pub(super) fn start_cleaning(fixture: &mut CompactionFixture) -> Cleaning {
    let now = fixture.now;
    let cleanable = fixture.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    fixture
        .log()
        .begin_cleaning(&cleanable, &OPTIONS, now)
        .unwrap()
}

pub(super) fn run_cleaning_step(
    fixture: &mut CompactionFixture,
    cleaning: &Cleaning,
) -> CleaningProgress {
    cleaning.run().unwrap();
    let now = fixture.now;
    fixture.log().continue_cleaning(cleaning, now).unwrap()
}

pub(super) fn finish_cleaning(
    fixture: &mut CompactionFixture,
    cleaning: &Cleaning,
) -> CleaningProgress {
    loop {
        match run_cleaning_step(fixture, cleaning) {
            CleaningProgress::Continue(_) => {}
            end => return end,
        }
    }
}

#[test]
fn second_concurrent_cleaning_is_rejected() {
    let mut fixture = filled_log();
    let (now, before) = (fixture.now, fixture.records());
    let cleanable = fixture.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    let first = start_cleaning(&mut fixture);
    run_cleaning_step(&mut fixture, &first);
    assert!(
        fixture
            .log()
            .begin_cleaning(&cleanable, &OPTIONS, now)
            .is_err()
    );
    let end = finish_cleaning(&mut fixture, &first);
    assert!(matches!(end, CleaningProgress::Done(_)), "{end:?}");
    assert!(latest_values(&fixture.records()) == latest_values(&before));
}

#[test]
fn new_cleaning_can_start_after_previous_one_is_dropped() {
    let mut fixture = filled_log();
    drop(start_cleaning(&mut fixture));
    assert!(fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().is_some());
}

#[test]
fn segments_are_kept_if_cleaned_file_is_missing_or_truncated() {
    for is_missing in [true, false] {
        let mut fixture = filled_log();
        let (now, before) = (fixture.now, fixture.records());
        let cleaning = start_cleaning(&mut fixture);
        run_cleaning_step(&mut fixture, &cleaning);
        cleaning.run().unwrap();
        let output = log_path().join(CLEANED_FILE);
        if is_missing {
            fixture.disk.disk.remove_file(&output).unwrap();
        } else {
            fixture.disk.disk.set_content(&output, Vec::new());
        }
        assert!(fixture.log().continue_cleaning(&cleaning, now).is_err());
        assert!(fixture.records() == before && !fixture.has_leftover_files());
    }
}

#[test]
fn stale_cleaning_does_not_mark_replaced_log_as_clean() {
    let replacements: [fn(&mut CompactionFixture); 2] = [
        |fixture| {
            let now = fixture.now;
            fixture.log().delete(now).unwrap();
        },
        |fixture| {
            let now = fixture.now;
            let emptied = fixture.log().truncate_fully_and_start_at(Offset::ZERO, now);
            emptied.unwrap();
        },
    ];
    let mut steps = 0;
    let mut counted = log_with_batches(20);
    let cleaning = start_cleaning(&mut counted);
    while matches!(
        run_cleaning_step(&mut counted, &cleaning),
        CleaningProgress::Continue(_)
    ) {
        steps += 1;
    }
    for replace in replacements {
        let mut fixture = log_with_batches(20);
        let cleaning = start_cleaning(&mut fixture);
        for _ in 0..steps {
            run_cleaning_step(&mut fixture, &cleaning);
        }
        replace(&mut fixture);
        fixture.append(&[(Some(1), Some("new".into()))]);
        let end = run_cleaning_step(&mut fixture, &cleaning);
        assert!(matches!(end, CleaningProgress::Abandoned(_)), "{end:?}");
        let root = Path::new(ROOT);
        let name = "cleaner-offset-checkpoint".to_owned();
        assert!(!fixture.disk.disk.file_names(root).contains(&name));
    }
}
