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

fn build() -> Stage {
    let mut stage = Stage::new(small_config());
    for epoch in EPOCHS {
        stage.append(epoch, &[&"x".repeat(62), "second"]);
    }
    assert!(logs(&stage).len() > 2);
    stage
}

fn offset_of(batch: usize) -> Offset {
    Offset(2 * i64::try_from(batch).unwrap())
}

fn overwrite_epoch(stage: &Stage, batch: usize, epoch: i32) {
    let offset = offset_of(batch).0;
    let base = logs(stage).into_iter().rfind(|it| *it <= offset).unwrap();
    let path = segment_path(base, "log");
    let mut content = stage.disk.content(&path);
    let size = Batch::first(&content.clone().into()).unwrap().bytes().len();
    let end = usize::try_from((offset - base) / 2).unwrap() * size + END_OF_EPOCH_FIELD;
    assert_eq!(content[end - 4..end], EPOCHS[batch].to_be_bytes());
    content[end - 4..end].copy_from_slice(&epoch.to_be_bytes());
    stage.disk.set_content(&path, content);
}

fn latest_epoch(stage: &mut Stage) -> LeaderEpoch {
    stage.log().epochs().unwrap().latest().unwrap().epoch
}

#[test]
fn epoch_above_those_of_the_following_batches_is_corrupt() {
    let mut intact = build();
    for (batch, epoch) in EPOCHS.into_iter().enumerate().take(EPOCHS.len() - 1) {
        let mut stage = build();
        stage.die();
        overwrite_epoch(&stage, batch, epoch | 256);
        stage.open();
        assert_eq!(latest_epoch(&mut stage), LeaderEpoch(5), "batch {batch}");
        let corrupt = offset_of(batch)..offset_of(batch + 1);
        assert_eq!(stage.log().damaged(), [corrupt]);
        repair_all(&mut stage, &mut intact, 1);
        assert_eq!(stage.values(), intact.values());
        assert_eq!(
            stage.log().epochs().unwrap(),
            intact.log().epochs().unwrap()
        );
    }
}

#[test]
fn epoch_of_the_last_flushed_batch_is_checked_against_the_epoch_file() {
    let last = EPOCHS.len() - 1;
    let mut stage = build();
    stage.flush();
    stage.directory().write_checkpoints().unwrap();
    stage.crash_machine(&mut Dice::new(1));
    overwrite_epoch(&stage, last, 261);
    stage.open();
    assert_eq!(latest_epoch(&mut stage), LeaderEpoch(5));
    let corrupt = offset_of(last)..offset_of(last + 1);
    assert_eq!(stage.log().damaged(), [corrupt]);
}

#[test]
fn first_batch_of_an_epoch_is_not_blamed_for_a_lowered_epoch_after_it() {
    let mut stage = build();
    stage.die();
    overwrite_epoch(&stage, 21, 4);
    stage.open();
    assert_eq!(stage.log().damaged(), []);
    let epochs = stage.log().epochs().unwrap();
    assert_eq!(epochs.epoch_for_offset(offset_of(20)), Some(LeaderEpoch(5)));
    stage.flush();
    assert_eq!(scrub(&mut stage, 1 << 20).0, [offset_of(21)..offset_of(22)]);
}
