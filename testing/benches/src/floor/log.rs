//! The preallocated append-only file of the floor server and its followers.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use rustix::fs::FallocateFlags;

const RESERVE_BYTES: u64 = 64 << 20;

pub(super) struct Log {
    directory: PathBuf,
    pub(super) file: File,
    pub(super) end_position: u64,
    reserved_bytes: u64,
}

impl Log {
    /// Creates an empty log, replacing any existing one.
    pub(super) fn new(directory: &Path) -> std::io::Result<Self> {
        let path = directory.join("floor.log");
        // Delete the file instead of truncating it: truncation blocks until its pages are freed.
        if path.exists() {
            std::fs::remove_file(&path)?;
        }
        let mut options = File::options();
        let file = options
            .read(true)
            .write(true)
            .create(true)
            .truncate(true)
            .open(&path)?;
        Ok(Self {
            directory: directory.to_owned(),
            file,
            end_position: 0,
            reserved_bytes: 0,
        })
    }

    pub(super) fn clear(&mut self) -> std::io::Result<()> {
        *self = Self::new(&self.directory.clone())?;
        Ok(())
    }

    pub(super) fn append(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        let end = self.end_position + bytes.len() as u64;
        if end > self.reserved_bytes {
            self.reserved_bytes = end + RESERVE_BYTES;
            rustix::fs::fallocate(
                &self.file,
                FallocateFlags::KEEP_SIZE,
                0,
                self.reserved_bytes,
            )?;
        }
        self.file.write_all_at(bytes, self.end_position)?;
        self.end_position = end;
        Ok(())
    }
}
