//! The preallocated append-only files of the floor server and its followers.
//!
//! There is one file per partition. Every append adds the same number of bytes to each of them, so
//! one position describes them all.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use rustix::fs::FallocateFlags;

const RESERVE_BYTES: u64 = 64 << 20;

pub(super) struct Log {
    directory: PathBuf,
    pub(super) files: Vec<File>,
    /// Length of each file.
    pub(super) end_position: u64,
    reserved_bytes: u64,
}

impl Log {
    /// Creates an empty log, replacing any existing one.
    pub(super) fn new(directory: &Path, partitions: usize) -> std::io::Result<Self> {
        let create = |partition| {
            let path = directory.join(format!("floor-{partition}.log"));
            // Delete the file instead of truncating it, which blocks until its pages are freed.
            if path.exists() {
                std::fs::remove_file(&path)?;
            }
            File::create_new(&path)
        };
        Ok(Self {
            directory: directory.to_owned(),
            files: (0..partitions).map(create).collect::<Result<_, _>>()?,
            end_position: 0,
            reserved_bytes: 0,
        })
    }

    pub(super) fn clear(&mut self) -> std::io::Result<()> {
        *self = Self::new(&self.directory.clone(), self.files.len())?;
        Ok(())
    }

    /// Divides `bytes` into one batch per partition, and appends them.
    pub(super) fn append(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        let batch_bytes = bytes.len() / self.files.len();
        let end = self.end_position + batch_bytes as u64;
        if end > self.reserved_bytes {
            self.reserved_bytes = end + RESERVE_BYTES;
            for file in &self.files {
                rustix::fs::fallocate(file, FallocateFlags::KEEP_SIZE, 0, self.reserved_bytes)?;
            }
        }
        for (file, batch) in self.files.iter().zip(bytes.chunks(batch_bytes.max(1))) {
            file.write_all_at(batch, self.end_position)?;
        }
        self.end_position = end;
        Ok(())
    }
}
