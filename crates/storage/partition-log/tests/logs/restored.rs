//! Log directories whose files were restored from a backup or left by Kafka.

use std::path::Path;

use environment::Disk as _;
use types::Offset;

use crate::support::scrubbing::{flushed_log, segment_bases};
use crate::support::{
    Fixture, ROOT, fill_with_pairs, log_path, partition, segment_path, small_config,
};

#[test]
fn log_restored_from_older_backup_accepts_writes() {
    // The backup replaces the directory, or is copied over its files.
    for (added, replaces) in [(2, true), (2, false), (40, true)] {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 3);
        let old = fixture.values();
        fixture.close_clean();
        let backup = fixture.disk.deep_copy();
        fixture.open();
        fill_with_pairs(&mut fixture, added);
        let end = fixture.log().log_end_offset();
        fixture.close_clean();
        if replaces {
            fixture.disk.remove_dir_all(&log_path()).unwrap();
            fixture.disk.create_dir_all(&log_path()).unwrap();
        }
        for name in backup.file_names(&log_path()) {
            let path = log_path().join(name);
            fixture.disk.set_content(&path, backup.content(&path));
        }
        fixture.open();
        // The missing offsets are reported for repair, and are not assigned again.
        assert_eq!(fixture.log().corrupt_ranges(), [Offset(6)..end]);
        assert_eq!(fixture.append(0, &["new"]).first_offset, end);
        fixture.restart_clean();
        assert_eq!(fixture.values_in(0, 6), old);
        assert_eq!(fixture.values_in(end.0, end.0 + 1), [(end.0, "new".into())]);
    }
}

#[test]
fn empty_checkpoint_is_not_reported_as_corrupt() {
    let mut fixture = Fixture::new(small_config());
    fixture.close_clean();
    let path = Path::new(ROOT).join("cleaner-offset-checkpoint");
    fixture.disk.set_content(&path, Vec::new());
    assert_eq!(fixture.open_directory().warnings(), [] as [String; 0]);
    fixture.disk.set_content(&path, b"garbage".to_vec());
    assert_eq!(fixture.open_directory().warnings().len(), 1);
}

#[test]
fn snapshot_that_overwrites_compacted_segment_leaves_no_silent_gap() {
    for has_older_list in [true, false] {
        let mut fixture = flushed_log(14);
        let (snapshot, base) = (
            fixture.disk.deep_copy(),
            segment_bases(&fixture).pop().unwrap(),
        );
        (0..40).for_each(|_| {
            fixture.append(4, &[&"x".repeat(62), "second"]);
        });
        fixture.flush();
        let mut restored = vec![segment_path(base, "log")];
        if has_older_list {
            fixture.close_clean();
            fixture
                .disk
                .set_content(&Path::new(ROOT).join(".kafka_cleanshutdown"), Vec::new());
            restored.push(log_path().join("segment-list.deleted"));
        } else {
            fixture.crash_process();
        }
        restored
            .iter()
            .for_each(|it| fixture.disk.set_content(it, snapshot.content(it)));
        for (name, offset) in [("recovery-point", 0), ("cleaner", 100)] {
            let content = format!(
                "0\n1\n{} {} {offset}\n",
                partition().topic,
                partition().partition
            );
            fixture.disk.set_content(
                &Path::new(ROOT).join(format!("{name}-offset-checkpoint")),
                content.into(),
            );
        }
        fixture.open();
        assert_eq!(fixture.log().corrupt_ranges()[0].start, Offset(28));
    }
}

#[test]
fn snapshot_that_overwrites_active_segment_is_noticed_at_startup() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 1);
    while segment_bases(&fixture).len() < 2 {
        fill_with_pairs(&mut fixture, 1);
    }
    fixture.flush();
    let (snapshot, end) = (fixture.disk.deep_copy(), fixture.log().log_end_offset());
    fill_with_pairs(&mut fixture, 1);
    fixture.close_clean();
    for path in snapshot
        .file_names(&log_path())
        .iter()
        .map(|it| log_path().join(it))
    {
        fixture.disk.set_content(&path, snapshot.content(&path));
    }
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), [end..end + 2]);
}

#[test]
fn start_offset_that_earlier_release_has_checkpointed_is_kept() {
    let mut fixture = flushed_log(40);
    fixture.crash_process();
    let starts = format!("0\n1\n{} {} 4\n", partition().topic, partition().partition);
    for (name, content) in [
        ("log-start-offset-checkpoint", &*starts),
        (".highwater-running", "version=1\n"),
    ] {
        fixture
            .disk
            .set_content(&Path::new(ROOT).join(name), content.into());
    }
    fixture.open();
    fixture.restart_clean();
    assert_eq!(fixture.log().log_start_offset(), Offset(4));
}

#[test]
fn log_that_names_no_topic_is_trusted_only_after_kafka() {
    for is_from_kafka in [true, false] {
        let mut fixture = flushed_log(3);
        fixture.close_clean();
        for name in fixture
            .disk
            .file_names(&log_path())
            .iter()
            .filter(|it| !it.starts_with('0'))
        {
            fixture.disk.remove_file(&log_path().join(name)).unwrap();
        }
        if is_from_kafka {
            fixture
                .disk
                .set_content(&Path::new(ROOT).join(".kafka_cleanshutdown"), Vec::new());
        }
        fixture.open();
        assert_eq!(fixture.log().has_lost_files(), !is_from_kafka);
    }
}
