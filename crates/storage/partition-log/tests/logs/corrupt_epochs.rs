//! Recovery of batches with a corrupt leader epoch, which the checksum does not cover.

use records::Batch;
use types::{LeaderEpoch, Offset};

use crate::support::scrubbing::*;
use crate::support::*;

/// The leader epoch of each batch. The log has several segments.
const EPOCHS: [i32; 30] = [
    0, 0, 0, 0, 0, 0, 0, 0, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 5, 5, 5, 5, 5, 5, 5, 5, 5, 5,
];
const END_OF_EPOCH_FIELD: usize = 16;

fn log_with_epochs() -> Fixture {
    let mut fixture = Fixture::new(small_config());
    for epoch in EPOCHS {
        fixture.append(epoch, &[&"x".repeat(62), "second"]);
    }
    assert!(segment_bases(&fixture).len() > 2);
    fixture
}

fn offset_of(batch: usize) -> Offset {
    Offset(2 * i64::try_from(batch).unwrap())
}

fn overwrite_epoch(fixture: &Fixture, batch: usize, epoch: i32) {
    let offset = offset_of(batch).0;
    let base = segment_bases(fixture)
        .into_iter()
        .rfind(|it| *it <= offset)
        .unwrap();
    let path = segment_path(base, "log");
    let mut content = fixture.disk.content(&path);
    let size = Batch::parse_first(&content.clone().into())
        .unwrap()
        .bytes()
        .len();
    let end = usize::try_from((offset - base) / 2).unwrap() * size + END_OF_EPOCH_FIELD;
    assert_eq!(content[end - 4..end], EPOCHS[batch].to_be_bytes());
    content[end - 4..end].copy_from_slice(&epoch.to_be_bytes());
    fixture.disk.set_content(&path, content);
}

fn latest_epoch(fixture: &mut Fixture) -> LeaderEpoch {
    fixture.log().epochs().unwrap().latest().unwrap().epoch
}

#[test]
fn batch_with_higher_epoch_than_following_batches_is_corrupt() {
    let mut intact = log_with_epochs();
    for (batch, epoch) in EPOCHS.into_iter().enumerate().take(EPOCHS.len() - 1) {
        let mut fixture = log_with_epochs();
        fixture.crash_process();
        overwrite_epoch(&fixture, batch, epoch | 256);
        fixture.open();
        assert_eq!(latest_epoch(&mut fixture), LeaderEpoch(5), "batch {batch}");
        let corrupt = offset_of(batch)..offset_of(batch + 1);
        assert_eq!(fixture.log().corrupt_ranges(), [corrupt]);
        repair_all(&mut fixture, &mut intact, 1);
        assert_eq!(fixture.values(), intact.values());
        assert_eq!(
            fixture.log().epochs().unwrap(),
            intact.log().epochs().unwrap()
        );
    }
}

#[test]
fn epoch_of_last_flushed_batch_is_checked_against_checkpoint() {
    let last = EPOCHS.len() - 1;
    let mut fixture = log_with_epochs();
    fixture.flush();
    fixture.directory().write_checkpoints().unwrap();
    fixture.crash_machine(&mut Rng::new(1));
    overwrite_epoch(&fixture, last, 261);
    fixture.open();
    assert_eq!(latest_epoch(&mut fixture), LeaderEpoch(5));
    let corrupt = offset_of(last)..offset_of(last + 1);
    assert_eq!(fixture.log().corrupt_ranges(), [corrupt]);
}

#[test]
fn corrupt_lower_epoch_does_not_invalidate_preceding_batch() {
    let mut fixture = log_with_epochs();
    fixture.crash_process();
    overwrite_epoch(&fixture, 21, 4);
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), []);
    let epochs = fixture.log().epochs().unwrap();
    assert_eq!(epochs.epoch_for_offset(offset_of(20)), Some(LeaderEpoch(5)));
    fixture.flush();
    assert_eq!(
        scrub(&mut fixture, 1 << 20).0,
        [offset_of(21)..offset_of(22)]
    );
}

#[test]
fn scrub_corrects_checkpoint_whose_epochs_are_too_low() {
    for entries in [
        "3\n0 0\n4 30\n5 50\n",
        "2\n0 0\n5 40\n",
        "3\n0 0\n2 16\n5 40\n",
    ] {
        let mut fixture = log_with_epochs();
        let epochs = fixture.log().epochs().unwrap().clone();
        fixture.close_clean();
        fixture.disk.set_content(
            &log_path().join("leader-epoch-checkpoint"),
            format!("0\n{entries}").into(),
        );
        fixture.open();
        assert_eq!(scrub(&mut fixture, 1 << 20).0, []);
        fixture.restart_clean();
        assert_eq!(*fixture.log().epochs().unwrap(), epochs);
    }
}

#[test]
fn checkpoint_without_entries_is_completed_from_batches() {
    let mut fixture = log_with_epochs();
    let epochs = fixture.log().epochs().unwrap().clone();
    fixture.close_clean();
    fixture.disk.set_content(
        &log_path().join("leader-epoch-checkpoint"),
        b"0\n0\n".to_vec(),
    );
    fixture.open();
    assert_eq!(*fixture.log().epochs().unwrap(), epochs);
}

#[test]
fn checkpoint_whose_epochs_are_too_high_is_corrected() {
    let mut intact = log_with_epochs();
    for (entries, needs_repair) in [
        ("3\n1 0\n5 16\n6 40\n", false),
        ("3\n0 0\n4 16\n7 40\n", false),
        ("1\n9 0\n", false),
        ("3\n2 0\n4 16\n5 40\n", true),
        ("3\n0 0\n4 6\n5 30\n", true),
        ("1\n5 0\n", true),
    ] {
        let mut fixture = log_with_epochs();
        fixture.close_clean();
        let path = log_path().join("leader-epoch-checkpoint");
        fixture
            .disk
            .set_content(&path, format!("0\n{entries}").into());
        fixture.open();
        assert_eq!(
            !scrub(&mut fixture, 1 << 20).0.is_empty(),
            needs_repair,
            "{entries}"
        );
        repair_all(&mut fixture, &mut intact, 1);
        fixture.restart_clean();
        assert_eq!(
            fixture.log().epochs().unwrap(),
            intact.log().epochs().unwrap()
        );
        assert_eq!(fixture.values(), intact.values());
    }
}
