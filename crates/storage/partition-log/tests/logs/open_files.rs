//! Logs of a process that has too few file descriptors.

use crate::support::*;
use partition_log::{FlushScope, LogError, ReadRequest};
use types::Offset;

#[test]
fn cached_files_are_closed_when_no_descriptor_is_left() {
    let mut stage = Stage::new(small_config());
    stage.close_clean();
    stage.open_files_max = 1000;
    stage.open();
    stage.disk.limit_descriptors(20);
    for _ in 0..5 {
        fill_with_pairs(&mut stage, 50);
        stage.flush();
    }
    assert!(stage.log().segment_count() > 15);
    stage.restart_clean();
    assert_eq!(stage.values().len(), 500);
}

#[test]
fn too_many_open_files_are_no_failure_of_the_disk() {
    let mut stage = Stage::new(small_config());
    fill_with_pairs(&mut stage, 60);
    stage.restart_clean();
    let at = |offset: i64| ReadRequest {
        from: Offset(offset),
        up_to: Offset(offset + 2),
        bytes_max: 1,
        at_least_one: true,
    };
    let read = stage.log().read(&at(0)).unwrap();
    // The reader still has the file of the first segment open.
    stage.disk.limit_descriptors(1);
    let error = stage.log().read(&at(60)).unwrap_err();
    assert!(
        matches!(error, LogError::TooManyOpenFiles { .. }),
        "{error}"
    );
    assert!(!error.is_disk_failure());
    drop(read);
    let read = stage.log().read(&at(60)).unwrap();
    assert_eq!(read.next_offset, Offset(62));
}

#[test]
fn leader_epochs_are_flushed_when_there_are_descriptors_again() {
    let mut stage = Stage::new(small_config());
    stage.append(3, &["a"]);
    stage.log().release_memory().unwrap();
    stage.disk.limit_descriptors(1);
    let error = stage.log().begin_flush(FlushScope::All).unwrap_err();
    assert!(
        matches!(error, LogError::TooManyOpenFiles { .. }),
        "{error}"
    );
    stage.disk.limit_descriptors(0);
    stage.flush();
    let path = log_path().join("leader-epoch-checkpoint");
    let expected = stage.disk.content(&path);
    for seed in 0..20 {
        let disk = stage.disk.copy();
        disk.crash_machine(&mut Dice::new(seed));
        assert_eq!(disk.content(&path), expected, "seed {seed}");
    }
}
