//! What an operator does to the brokers' disks.

use std::path::Path;

use bytes::Bytes;
use environment::{Disk as _, OpenMode};
use environment_sim::{DiskCopy, SimDisk};
use records::Batch;
use scenarios::{Fixture, TOPIC};
use types::Offset;

use crate::ledger::{REPLICAS, numbers_in, stored};
use crate::restored_files::CopyMethod::{AllFiles, ChangedFiles, Overwrite, VisibleFiles};

pub(super) fn directory() -> String {
    format!("/data/{TOPIC}-0")
}

/// Wipes, restores or partly deletes the disks of random replicas.
pub(super) fn damage(fixture: &mut Fixture, backups: &[DiskCopy], may_be_sole_replica: bool) {
    let directory = directory();
    for member in REPLICAS {
        let disk = fixture.disk(member);
        let files = disk.files_below(Path::new(&directory));
        let action = match fixture.random_index(9) {
            0 => {
                disk.wipe();
                "wiped the disk"
            }
            1 | 5 if !files.is_empty() => {
                let method = [VisibleFiles, AllFiles, ChangedFiles][fixture.random_index(3)];
                method.restore(&disk, &backups[member]);
                &format!("restored with {method:?}")
            }
            2 => {
                disk.restore(&backups[member]);
                "restored the disk"
            }
            3 if !files.is_empty() => {
                disk.remove_dir_all(Path::new(&directory)).expect("removed");
                "removed the partition"
            }
            // A sole replica would keep the offsets as unreadable until they are deleted.
            4 if !may_be_sole_replica => {
                remove_files(fixture, member, &directory);
                "emptied the partition"
            }
            _ => continue,
        };
        println!("member {member}: {action}");
    }
}

/// Removes one segment of a replica, with or without its indexes, or all of them, or copies a
/// backup over them. Another of `replicas` must have those records.
pub(super) fn damage_segments(
    fixture: &mut Fixture,
    backups: &[DiskCopy],
    replicas: &[usize],
    is_compacted: bool,
) {
    let member = REPLICAS[fixture.random_index(REPLICAS.len())];
    let disk = fixture.disk(member);
    // A compacted log is repaired by copying a whole log.
    let is_complete =
        |it: &usize| *it != member && end_offset(fixture, *it) >= end_offset(fixture, member);
    if is_compacted && !replicas.iter().any(is_complete) {
        return;
    }
    let has_copy = |fixture: &Fixture, numbers: &[u8]| {
        let mut others = replicas.iter().filter(|it| **it != member);
        others.any(|other| {
            let log = stored(fixture, *other);
            numbers.iter().all(|it| log.contains(it))
        })
    };
    let mut segments = disk.files_below(Path::new(&directory()));
    segments.retain(|path| {
        let numbers = disk.inspect(Path::new(path), |it| numbers_in(Bytes::copy_from_slice(it)));
        path.ends_with(".log") && has_copy(fixture, &numbers.unwrap_or_default())
    });
    let own = stored(fixture, member);
    if fixture.random_index(3) == 0 && has_copy(fixture, &own) {
        println!("member {member}: removed all segments");
        remove_files(fixture, member, &format!("{}/0", directory()));
    } else if fixture.random_index(2) == 0 && has_copy(fixture, &own) {
        println!("member {member}: overwrote its files");
        Overwrite.restore(&disk, &backups[member]);
    } else if fixture.random_index(3) == 0 && has_copy(fixture, &own) && !segments.is_empty() {
        println!("member {member}: added the files of a backup, and overwrote the indexes");
        let backup = SimDisk::new();
        backup.restore(&backups[member]);
        for path in backup.files_below(Path::new(&directory())) {
            if path.ends_with("index") || !disk.exists(Path::new(&path)) {
                let content = backup.read(Path::new(&path)).expect("read");
                disk.write_atomically(Path::new(&path), &content)
                    .expect("written");
            }
        }
    } else if !segments.is_empty() {
        let path = &segments[fixture.random_index(segments.len())];
        let prefix = [path, path.trim_end_matches("log")][fixture.random_index(2)];
        println!("member {member}: removed {prefix}*");
        remove_files(fixture, member, prefix);
    }
}

fn end_offset(fixture: &Fixture, member: usize) -> Option<Offset> {
    let disk = fixture.disk(member);
    let files = disk.files_below(Path::new(&directory()));
    let segments = files.iter().filter(|it| it.ends_with(".log"));
    let batches = segments.flat_map(|it| {
        Batch::split(disk.read(Path::new(it)).expect("read").into()).map_while(Result::ok)
    });
    batches.map(|it| it.header().next_offset()).max()
}

pub(super) fn shorten_last_segment(fixture: &mut Fixture, member: usize) {
    let disk = fixture.disk(member);
    let files = disk.files_below(Path::new(&directory()));
    let path = files
        .iter()
        .filter(|it| it.ends_with(".log"))
        .max()
        .expect("a segment");
    let file = disk
        .open(Path::new(path), OpenMode::ReadWrite)
        .expect("opened");
    let len = file.len().expect("a length") * fixture.random_index(4) as u64 / 4;
    println!("member {member}: shortened {path} to {len} bytes");
    file.set_len(len).expect("shortened");
}

pub(super) fn remove_files(fixture: &Fixture, member: usize, prefix: &str) {
    let disk = fixture.disk(member);
    let files = disk.files_below(Path::new(&directory()));
    for path in files.iter().filter(|it| it.starts_with(prefix)) {
        disk.remove_file(Path::new(path)).expect("removed");
    }
}
