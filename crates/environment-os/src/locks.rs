//! Which process holds a lock file.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt as _;

use rustix::fs::{major, minor};

/// The process that holds a lock on a file. None if no process does, or the system does not say which: it may run in another
/// container.
pub(crate) fn holder(file: &Metadata) -> Option<u32> {
    let locks = fs::read_to_string("/proc/locks").unwrap_or_default();
    let device = file.dev();
    let wanted = format!("{:02x}:{:02x}:{}", major(device), minor(device), file.ino());
    locks.lines().find_map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            [_, "FLOCK", _, _, process, file, ..] if *file == wanted => process.parse().ok(),
            _ => None,
        }
    })
}

/// The error of a lock that another process holds.
pub(crate) fn held(process: Option<u32>) -> io::Error {
    let holder = process.map_or_else(
        || "another process".to_owned(),
        |process| format!("process {process}"),
    );
    io::Error::new(io::ErrorKind::WouldBlock, holder)
}
