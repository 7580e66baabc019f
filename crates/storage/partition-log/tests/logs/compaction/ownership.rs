//! A log has at most one cleaning, which changes nothing that it does not own.

use std::path::Path;

use environment::{Disk as _, Job as _};
use partition_log::{Cleaning, CleaningProgress};
use types::Offset;

use super::{Bench, TERMS, filled, filled_with, newest};
use crate::support::{ROOT, log_path};

const OUTPUT: &str = "00000000000000000000.log.cleaned";

pub(super) fn begin(bench: &mut Bench) -> Cleaning {
    let now = bench.now;
    let cleanable = bench.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    bench.log().begin_cleaning(&cleanable, &TERMS, now).unwrap()
}

pub(super) fn step(bench: &mut Bench, cleaning: &Cleaning) -> CleaningProgress {
    cleaning.run().unwrap();
    let now = bench.now;
    bench.log().continue_cleaning(cleaning, now).unwrap()
}

pub(super) fn finish(bench: &mut Bench, cleaning: &Cleaning) -> CleaningProgress {
    loop {
        match step(bench, cleaning) {
            CleaningProgress::Continue(_) => {}
            end => return end,
        }
    }
}

#[test]
fn second_cleaning_of_a_log_is_rejected() {
    let mut bench = filled();
    let (now, before) = (bench.now, bench.records());
    let cleanable = bench.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    let first = begin(&mut bench);
    step(&mut bench, &first);
    assert!(bench.log().begin_cleaning(&cleanable, &TERMS, now).is_err());
    let end = finish(&mut bench, &first);
    assert!(matches!(end, CleaningProgress::Done(_)), "{end:?}");
    assert!(newest(&bench.records()) == newest(&before));
}

#[test]
fn dropped_cleaning_releases_the_log() {
    let mut bench = filled();
    drop(begin(&mut bench));
    assert!(bench.clean(i64::MAX, &TERMS).unwrap().is_some());
}

#[test]
fn missing_or_short_output_replaces_no_segment() {
    for is_missing in [true, false] {
        let mut bench = filled();
        let (now, before) = (bench.now, bench.records());
        let cleaning = begin(&mut bench);
        step(&mut bench, &cleaning);
        cleaning.run().unwrap();
        let output = log_path().join(OUTPUT);
        if is_missing {
            bench.disk.disk.remove_file(&output).unwrap();
        } else {
            bench.disk.disk.set_content(&output, Vec::new());
        }
        assert!(bench.log().continue_cleaning(&cleaning, now).is_err());
        assert!(bench.records() == before && !bench.has_leftovers());
    }
}

#[test]
fn last_step_of_a_cleaning_does_not_mark_a_replaced_log_as_clean() {
    let replacements: [fn(&mut Bench); 2] = [
        |bench| {
            let now = bench.now.instant;
            bench.log().delete(now).unwrap();
        },
        |bench| {
            let now = bench.now;
            let emptied = bench.log().truncate_fully_and_start_at(Offset::ZERO, now);
            emptied.unwrap();
        },
    ];
    let mut steps = 0;
    let mut counted = filled_with(20);
    let cleaning = begin(&mut counted);
    while matches!(step(&mut counted, &cleaning), CleaningProgress::Continue(_)) {
        steps += 1;
    }
    for replace in replacements {
        let mut bench = filled_with(20);
        let cleaning = begin(&mut bench);
        for _ in 0..steps {
            step(&mut bench, &cleaning);
        }
        replace(&mut bench);
        bench.append(&[(Some(1), Some("new".into()))]);
        let end = step(&mut bench, &cleaning);
        assert!(matches!(end, CleaningProgress::Abandoned(_)), "{end:?}");
        let root = Path::new(ROOT);
        let name = "cleaner-offset-checkpoint".to_owned();
        assert!(!bench.disk.disk.names(root).contains(&name));
    }
}
