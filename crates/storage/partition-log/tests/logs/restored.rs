//! Log directories whose files were restored from a backup or left by Kafka.

use std::path::Path;

use environment::Disk as _;
use types::Offset;

use crate::support::{ROOT, Stage, fill_with_pairs, log_path, small_config};

#[test]
fn log_restored_from_an_older_backup_is_recovered_and_accepts_writes() {
    // The backup replaces the directory, or is copied over its files.
    for (added, replaces) in [(2, true), (2, false), (40, true)] {
        let mut stage = Stage::new(small_config());
        fill_with_pairs(&mut stage, 3);
        let old = stage.values();
        stage.close_clean();
        let backup = stage.disk.copy();
        stage.open();
        fill_with_pairs(&mut stage, added);
        let end = stage.log().log_end_offset();
        stage.close_clean();
        if replaces {
            stage.disk.remove_dir_all(&log_path()).unwrap();
            stage.disk.create_dir_all(&log_path()).unwrap();
        }
        for name in backup.names(&log_path()) {
            let path = log_path().join(name);
            stage.disk.set_content(&path, backup.content(&path));
        }
        stage.open();
        // The missing offsets are reported for repair, and are not assigned again.
        assert_eq!(stage.recovery.damaged, [Offset(6)..end]);
        assert_eq!(stage.append(0, &["new"]).first_offset, end);
        stage.restart_clean();
        assert_eq!(stage.values_in(0, 6), old);
        assert_eq!(stage.values_in(end.0, end.0 + 1), [(end.0, "new".into())]);
    }
}

#[test]
fn empty_checkpoint_is_not_reported_as_corrupt() {
    let mut stage = Stage::new(small_config());
    stage.close_clean();
    let path = Path::new(ROOT).join("cleaner-offset-checkpoint");
    stage.disk.set_content(&path, Vec::new());
    assert_eq!(stage.open_directory().warnings(), [] as [String; 0]);
    stage.disk.set_content(&path, b"garbage".to_vec());
    assert_eq!(stage.open_directory().warnings().len(), 1);
}
