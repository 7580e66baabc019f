//! A backup is copied into a broker's log directory without a reboot. The intact replicas keep
//! their records.

use std::collections::BTreeMap;
use std::path::Path;

use environment::{Disk as _, OpenMode};
use environment_sim::{Crash, DiskCopy, SimDisk};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE};

use crate::ledger::{
    assert_recovers_with, recover, setups, start_ledger, stored, try_write, write,
};

/// The content of each file by its path.
pub(crate) type Files = BTreeMap<String, Vec<u8>>;

pub(crate) fn read_files(disk: &SimDisk, directory: &str) -> Files {
    let read = |path: String| Some((path.clone(), disk.inspect(path.as_ref(), <[u8]>::to_vec)?));
    let paths = disk.files_below(directory.as_ref());
    paths.into_iter().filter_map(read).collect()
}

/// Copies files into the existing ones, as `cp` does.
pub(crate) fn overwrite(disk: &SimDisk, files: impl IntoIterator<Item = (String, Vec<u8>)>) {
    for (path, content) in files {
        let path = Path::new(&path);
        disk.create_dir_all(path.parent().expect("a parent"))
            .and_then(|()| disk.open(path, OpenMode::Truncate))
            .and_then(|it| it.write_all_at(&[&content], 0))
            .expect("a working disk");
    }
    // The directory itself may be new.
    disk.sync_dir("/".as_ref())
        .and_then(|()| disk.sync_volume("/data".as_ref()))
        .expect("a working disk");
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CopyMethod {
    /// `rm -r DIR/*; cp -a BACKUP/* DIR`
    VisibleFiles,
    /// `find DIR -mindepth 1 -delete; cp -a BACKUP/. DIR`
    AllFiles,
    /// `rsync -a --delete BACKUP/ DIR`
    ChangedFiles,
    /// `cp -a BACKUP/. DIR`
    Overwrite,
}

impl CopyMethod {
    const ALL: [Self; 4] = [
        Self::VisibleFiles,
        Self::AllFiles,
        Self::ChangedFiles,
        Self::Overwrite,
    ];

    pub(crate) fn restore(self, disk: &SimDisk, backup: &DiskCopy) {
        let (source, root) = (SimDisk::new(), Path::new("/data"));
        source.restore(backup);
        let is_skipped = |path: &String| match self {
            Self::VisibleFiles => path.starts_with("/data/."),
            Self::ChangedFiles => disk.read(path.as_ref()).ok() == source.read(path.as_ref()).ok(),
            Self::AllFiles | Self::Overwrite => false,
        };
        if self != Self::Overwrite {
            for path in disk.files_below(root).iter().filter(|it| !is_skipped(it)) {
                disk.remove_file(path.as_ref()).expect("removed");
            }
            for entry in disk.list(root).expect("a directory") {
                let path = root.join(entry.name);
                if entry.is_dir && !source.exists(&path) {
                    disk.remove_dir_all(&path).expect("removed");
                }
            }
        }
        let files = read_files(&source, "/data").into_iter();
        overwrite(disk, files.filter(|(path, _)| !is_skipped(path)));
    }
}

#[test]
fn restore_that_skips_hidden_files_replaces_no_other_replica() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        fixture.stop_node(1);
        let backup = fixture.disk(1).copy();
        recover(fixture);
        write(fixture, 1);
        for member in [3, 2, 1] {
            fixture.stop_node(member);
        }
        CopyMethod::VisibleFiles.restore(&fixture.disk(1), &backup);
        fixture.start_node(1);
        fixture.run_for_secs(10);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn backup_of_running_broker_replaces_no_other_replica() {
    for (method, setup) in CopyMethod::ALL.into_iter().zip(setups()) {
        for is_killed in [false, true] {
            println!("{method:?}, killed: {is_killed}");
            let fixture = &mut start_ledger(1, setup, "");
            let backup = fixture.disk(1).copy();
            write(fixture, 1);
            fixture.stop_node(3);
            fixture.stop_node(2);
            if is_killed {
                // The next checkpoint outdates the backup's canary.
                fixture.run_for_secs(6);
                fixture.cluster.crash(1, Crash::Process);
            } else {
                fixture.stop_node(1);
            }
            method.restore(&fixture.disk(1), &backup);
            fixture.start_node(1);
            fixture.run_for_secs(20);
            assert_recovers_with(fixture, &[0, 1]);
        }
    }
}

#[test]
fn segments_that_are_newer_than_overwriting_backup_are_kept() {
    for is_stopped in [false, true] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        fixture.reassign(TOPIC, &[2]);
        fixture.run_for_secs(6);
        if is_stopped {
            fixture.stop_node(1);
        }
        let backup = fixture.disk(1).copy();
        recover(fixture);
        (1..4).for_each(|number| write(fixture, number));
        fixture.stop_node(1);
        CopyMethod::Overwrite.restore(&fixture.disk(1), &backup);
        recover(fixture);
        assert_eq!(stored(fixture, 1), [0, 2, 3]);
    }
}

/// Starts the broker of a sole replica on an empty directory. Its data is in `/volume`.
fn start_without_volume() -> Fixture {
    let mut fixture = start_ledger(1, setups().next().expect("a setup"), "");
    fixture.reassign(TOPIC, &[2]);
    fixture.stop_node(1);
    rename(&fixture, "/data", "/volume");
    recover(&mut fixture);
    fixture.run_for_secs(1);
    fixture
}

fn rename(fixture: &Fixture, from: &str, to: &str) {
    (fixture.disk(1).rename(from.as_ref(), to.as_ref())).expect("renamed");
}

#[test]
fn broker_exits_if_its_volume_is_mounted_late() {
    let fixture = &mut start_without_volume();
    rename(fixture, "/data", "/hidden");
    rename(fixture, "/volume", "/data");
    fixture.wait_until("an exit", |it| it.exit_reason(1).is_some());
    let reason = fixture.cluster.reap_exited_node(1).unwrap();
    assert!(reason.contains("volume was mounted"), "{reason}");
    recover(fixture);
    assert_eq!(stored(fixture, 1), [0]);
}

#[test]
fn partition_that_is_moved_under_running_broker_is_not_overwritten() {
    let fixture = &mut start_without_volume();
    rename(
        fixture,
        &format!("/volume/{TOPIC}-0"),
        &format!("/data/{TOPIC}-0"),
    );
    assert!(!try_write(fixture, 1));
    fixture.stop_node(1);
    recover(fixture);
    write(fixture, 2);
    assert_eq!(stored(fixture, 1), [0, 2]);
}
