//! Tests which data a simulated disk keeps and loses.

use std::collections::BTreeSet;

use super::*;

fn path(text: &str) -> &Path {
    Path::new(text)
}

#[test]
fn process_crash_loses_no_written_data() {
    let disk = SimDisk::new();
    disk.create_dir_all(path("/d")).expect("created");
    let lock = disk.lock(path("/d/.lock")).expect("free");
    assert!(disk.lock(path("/d/.lock")).is_err());
    let boot = disk
        .boot_and_mount_id(path("/d"))
        .expect("a boot and mount ID");
    disk.open(path("/d/f"), OpenMode::Create)
        .expect("created")
        .write_all_at(&[b"abc"], 2)
        .expect("written");
    disk.crash(Crash::Process, &mut Random::new(1));
    assert_eq!(
        disk.read(path("/d/f")).expect("the file exists"),
        b"\0\0abc"
    );
    assert_eq!(
        disk.boot_and_mount_id(path("/d"))
            .expect("a boot and mount ID"),
        boot
    );
    let _again = disk.lock(path("/d/.lock")).expect("free again");
    drop(lock);
}

#[test]
fn machine_crash_loses_only_unflushed_data() {
    let mut outcomes = BTreeSet::new();
    let mut missing = 0;
    for seed in 0..300 {
        let disk = SimDisk::new();
        disk.create_dir_all(path("/d")).expect("created");
        let file = disk.open(path("/d/f"), OpenMode::Create).expect("created");
        file.write_all_at(&[&[1; 6000]], 0).expect("written");
        file.sync_data().expect("flushed");
        if seed % 2 == 0 {
            disk.sync_dir(path("/d")).expect("flushed");
            disk.sync_dir(path("/")).expect("flushed");
        }
        file.write_all_at(&[&[2; 10_000]], 6000).expect("written");
        disk.crash(Crash::Machine, &mut Random::new(seed));
        match disk.read(path("/d/f")) {
            Ok(content) => {
                assert!(content.len() >= 6000 && content.len() <= 16_000);
                assert!(
                    content[..6000].iter().all(|&b| b == 1),
                    "flushed bytes changed, seed {seed}"
                );
                assert!(content[6000..].iter().all(|&b| b == 2 || b == 0));
                outcomes.insert(content);
            }
            Err(_) => {
                assert_eq!(seed % 2, 1, "a flushed name was lost");
                missing += 1;
            }
        }
    }
    assert!(outcomes.len() > 30, "{} different outcomes", outcomes.len());
    assert!(missing > 20);
}

#[test]
fn unflushed_rename_leaves_old_or_new_content() {
    let mut seen = BTreeSet::new();
    for seed in 0..50 {
        let disk = SimDisk::new();
        disk.write_atomically(path("/f"), b"old").expect("written");
        let file = disk
            .open(path("/f.tmp"), OpenMode::Truncate)
            .expect("created");
        file.write_all_at(&[b"new"], 0).expect("written");
        file.sync_data().expect("flushed");
        disk.rename(path("/f.tmp"), path("/f")).expect("renamed");
        disk.crash(Crash::Machine, &mut Random::new(seed));
        seen.insert(disk.read(path("/f")).expect("one of both"));
    }
    assert_eq!(seen.into_iter().collect::<Vec<_>>(), [b"new", b"old"]);
}

#[test]
fn flush_covers_only_writes_made_before_it_started() {
    let disk = SimDisk::new();
    let file = disk.open(path("/f"), OpenMode::Create).expect("created");
    disk.sync_dir(path("/")).expect("flushed");
    file.write_all_at(&[&[1; 100]], 0).expect("written");
    let file = file.as_any().downcast_ref::<SimFile>().expect("simulated");
    let flushing = file.begin_flush();
    file.write_all_at(&[&[2; 100]], 50).expect("written");
    file.end_flush(flushing).expect("flushed");
    let mut late = BTreeSet::new();
    for seed in 0..20 {
        let copy = SimDisk::new();
        let state = disk.state();
        *copy.state() = State {
            failure_counts: state.failure_counts.clone(),
            tree: state.tree.clone(),
            contents: state.contents.clone(),
            faults: Vec::new(),
            delayed_fault: None,
            crash_points: None,
            activity: None,
            locks: Vec::new(),
            random: state.random.clone(),
            ..*state
        };
        drop(state);
        copy.crash(Crash::Machine, &mut Random::new(seed));
        let content = copy.read(path("/f")).expect("the file exists");
        assert!(content[..50].iter().all(|&b| b == 1) && content.len() >= 100);
        late.insert(content[50]);
    }
    assert_eq!(late.into_iter().collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn failed_flush_and_full_disk_are_simulated() {
    let disk = SimDisk::new();
    let file = disk.open(path("/f"), OpenMode::Create).expect("created");
    let fault = DiskFault {
        operation: DiskOperation::Flush,
        path_contains: "f".into(),
        error: io::ErrorKind::Other,
        times: 1,
    };
    disk.sync_dir(path("/")).expect("flushed");
    disk.inject(fault);
    file.write_all_at(&[b"abc"], 0).expect("written");
    assert!(file.sync_data().is_err());
    file.sync_data()
        .expect("the second call finds nothing to do");
    let lost = (0..20).any(|seed| {
        let before = disk.state().contents.clone();
        disk.crash(Crash::Machine, &mut Random::new(seed));
        let lost = disk.read(path("/f")).expect("the file exists") != b"abc";
        disk.state().contents = before;
        lost
    });
    assert!(lost, "data must be at risk after a failed flush");
    disk.set_capacity(10);
    assert_eq!(
        file.write_all_at(&[&[0; 20]], 0).expect_err("full").kind(),
        io::ErrorKind::StorageFull
    );
}

#[test]
fn failed_write_leaves_random_prefix() {
    let disk = SimDisk::with_random(Random::new(3));
    let file = disk.open(path("/f"), OpenMode::Create).expect("created");
    let content = || disk.read(path("/f")).expect("the file exists");
    let mut torn = BTreeSet::new();
    for _ in 0..20 {
        file.set_len(0).expect("truncated");
        disk.inject(DiskFault {
            operation: DiskOperation::Write,
            path_contains: "f".into(),
            error: io::ErrorKind::Other,
            times: 1,
        });
        assert!(file.write_all_at(&[b"abc", b"def"], 0).is_err());
        assert!(b"abcdef".starts_with(&content()));
        torn.insert(content().len());
    }
    assert!(torn.len() > 3, "{torn:?}");
}

#[test]
fn remount_loses_unflushed_data_without_reboot() {
    let mut is_any_lost = false;
    for seed in 0..20 {
        let disk = SimDisk::new();
        disk.write_atomically(path("/f"), b"old").expect("written");
        let file = disk
            .open(path("/f"), OpenMode::ReadWrite)
            .expect("the file exists");
        file.write_all_at(&[b"new"], 3).expect("written");
        disk.remount(&mut Random::new(seed));
        let content = disk.read(path("/f")).expect("the file exists");
        assert!(content.starts_with(b"old"));
        is_any_lost |= content != b"oldnew";
        let id = disk
            .boot_and_mount_id(path("/"))
            .expect("a boot and mount ID");
        assert_eq!(id, "boot-1 mount-2");
    }
    assert!(is_any_lost);
}

#[test]
fn disk_can_be_restored_or_wiped() {
    let disk = SimDisk::new();
    disk.write_atomically(path("/f"), b"old").expect("written");
    let (copy, boot) = (
        disk.copy(),
        disk.boot_and_mount_id(path("/"))
            .expect("a boot and mount ID"),
    );
    disk.write_atomically(path("/f"), b"new").expect("written");
    disk.write_atomically(path("/g"), b"more").expect("written");
    assert_eq!(disk.files_below(path("")), ["/f", "/g"]);
    disk.restore(&copy);
    assert_eq!(disk.read(path("/f")).expect("the file exists"), b"old");
    assert_eq!(disk.files_below(path("")), ["/f"]);
    assert_ne!(
        disk.boot_and_mount_id(path("/"))
            .expect("a boot and mount ID"),
        boot
    );
    disk.wipe();
    assert!(disk.list(path("/")).expect("a root").is_empty());
}

#[test]
fn corruption_is_tracked_until_overwritten_or_truncated() {
    let disk = SimDisk::new();
    let written: Vec<u8> = (0..100).collect();
    disk.write_atomically(path("/f"), &written)
        .expect("written");
    let corrupt = |corrupt| {
        disk.corrupt(path("/f"), &corrupt)
            .expect("there is such a range")
    };
    let seen = || {
        let seen = disk.inspect_changes(path("/f"), |_, bytes| bytes.to_vec());
        seen.expect("there is such a file")
    };
    let read = || disk.read(path("/f")).expect("the file exists");
    corrupt(DiskCorruption::BitFlip {
        position: 3,
        bit: 7,
    });
    corrupt(DiskCorruption::LostWrite(10..12));
    corrupt(DiskCorruption::Misdirected {
        range: 20..30,
        to: 50,
    });
    assert_eq!(seen(), written);
    assert_eq!((read()[3], &read()[10..12]), (3 | 128, &[0, 0][..]));
    assert_eq!(
        (&read()[20..30], &read()[50..60]),
        (&[0; 10][..], &written[20..30])
    );
    assert_eq!(disk.corrupted_files(), [("/f".to_owned(), 3)]);
    // The corruption survives a machine crash.
    disk.crash(Crash::Machine, &mut Random::new(1));
    assert_eq!((seen(), read()[3]), (written.clone(), 3 | 128));
    let file = disk
        .open(path("/f"), OpenMode::ReadWrite)
        .expect("the file exists");
    file.write_all_at(&[&written[..40]], 0).expect("written");
    assert_eq!(disk.corrupted_files(), [("/f".to_owned(), 50)]);
    file.set_len(55).expect("truncated");
    assert_eq!(seen(), written[..55]);
    file.set_len(50).expect("truncated");
    assert_eq!(disk.corrupted_files(), []);
    assert_eq!(seen(), written[..50]);
}

#[test]
fn overwritten_corruption_can_reappear_after_crash_unless_flushed() {
    let written: Vec<u8> = (0..6000_u16).map(|it| it.to_le_bytes()[0]).collect();
    let after = |is_flushed: bool, seed| {
        let disk = SimDisk::new();
        disk.write_atomically(path("/f"), &written)
            .expect("written");
        let file = disk
            .open(path("/f"), OpenMode::ReadWrite)
            .expect("the file exists");
        disk.corrupt(path("/f"), &DiskCorruption::LostWrite(1000..3000))
            .expect("damaged");
        file.write_all_at(&[b"more"], 6000).expect("written");
        file.write_all_at(&[&written[500..3500]], 500)
            .expect("written");
        assert_eq!(disk.corrupted_files(), []);
        if is_flushed {
            file.sync_data().expect("flushed");
        }
        disk.crash(Crash::Machine, &mut Random::new(seed));
        let seen = disk.inspect_changes(path("/f"), |_, bytes| bytes[..6000].to_vec());
        assert_eq!(seen.as_ref(), Some(&written), "seed {seed}");
        let is_intact = disk.read(path("/f")).expect("the file exists")[..6000] == written;
        assert_eq!(disk.corrupted_files().is_empty(), is_intact, "seed {seed}");
        is_intact
    };
    let still_corrupt = (0..40).filter(|seed| !after(false, *seed)).count();
    assert!((1..40).contains(&still_corrupt), "{still_corrupt}");
    assert!((0..40).all(|seed| after(true, seed)));
}

#[test]
fn directory_version_changes_with_entries_and_content() {
    let (disk, directory) = (SimDisk::new(), Path::new("/d"));
    disk.create_dir_all(directory).unwrap();
    disk.sync_dir(Path::new("/")).unwrap();
    let (first, second) = (directory.join("a"), directory.join("b"));
    let (file, copy) = (disk.open(&first, OpenMode::Create).unwrap(), disk.copy());
    let changes: [&dyn Fn(); 8] = [
        &|| file.write_all_at(&[b"one"], 0).unwrap(),
        &|| file.write_all_at(&[b"two"], 0).unwrap(),
        &|| file.set_len(1).unwrap(),
        &|| disk.rename(&first, &second).unwrap(),
        &|| disk.remove_file(&second).unwrap(),
        &|| disk.crash(Crash::Machine, &mut Random::new(1)),
        &|| disk.remount(&mut Random::new(1)),
        &|| disk.restore(&copy),
    ];
    let mut versions = Vec::new();
    for change in changes {
        versions.push(disk.directory_version(directory));
        change();
        assert!(!versions.contains(&disk.directory_version(directory)));
    }
}
