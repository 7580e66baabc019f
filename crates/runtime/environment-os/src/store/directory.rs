//! An object store in a directory, which several brokers may share.
//!
//! Each object is a file at the path of its key, as in Aiven's filesystem backend. It is written in
//! a staging directory, flushed, and then renamed. The root is never created, because its absence
//! may mean that a volume is not mounted.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::{Entropy as _, ObjectInfo, StoreError};

use super::body::Body;
use super::{Result, blocking, within};
use crate::OsEntropy;

/// The directory of unfinished uploads, below the root.
const STAGING: &str = ".highwater-uploads";
/// A staged file that has not changed for this long was left by a crash.
const STAGED_AGE_MAX: Duration = Duration::from_hours(24);
/// A concurrent deletion can remove an empty directory just before a file is renamed into it.
const RENAME_ATTEMPTS: usize = 10;

#[derive(Clone)]
pub(super) struct Directory {
    root: Arc<Path>,
}

/// An unfinished upload. Its file is removed on drop, unless it has been renamed.
struct StagedFile {
    file: File,
    path: PathBuf,
}

impl Drop for StagedFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

impl Directory {
    pub(super) fn new(root: &Path) -> Self {
        Self { root: root.into() }
    }

    pub(super) async fn put(&self, key: String, body: &mut Body, timeout: Duration) -> Result<()> {
        let mut staged = within(timeout, self.run(Self::stage)).await?;
        while body.has_remaining() {
            let part = match body.next_part(timeout).await {
                Ok(part) => part,
                Err(error) => {
                    let remove = move |_: &Self| fs::remove_file(&staged.path);
                    let _ = within(timeout, self.run(remove)).await;
                    return Err(error);
                }
            };
            // Flushing each part keeps the last flush within the timeout.
            let write = move |_: &Self| {
                staged.file.write_all(&part)?;
                staged.file.sync_data().map(|()| staged)
            };
            staged = within(timeout, self.run(write)).await?;
        }
        within(timeout, self.run(move |it| it.publish(&staged, &key))).await
    }

    pub(super) async fn get(&self, key: String, range: Range<u64>) -> Result<Bytes> {
        let read = move |store: &Self| {
            let Some((file, len)) = store.open(&key)? else {
                return Ok(None);
            };
            let end = range.end.min(len);
            if range.start >= end {
                let reason = format!("the range {range:?} is outside the {len} bytes of {key}");
                return Err(io::Error::other(reason));
            }
            let mut buffer = vec![0; (end - range.start) as usize];
            file.read_exact_at(&mut buffer, range.start)?;
            Ok(Some(buffer.into()))
        };
        self.run(read).await?.ok_or(StoreError::NotFound)
    }

    pub(super) async fn head(&self, key: String) -> Result<u64> {
        let size = move |store: &Self| Ok(store.open(&key)?.map(|(_, len)| len));
        self.run(size).await?.ok_or(StoreError::NotFound)
    }

    pub(super) async fn list(&self, prefix: String) -> Result<Vec<ObjectInfo>> {
        self.run(move |store| {
            let directory = &prefix[..prefix.rfind('/').map_or(0, |index| index + 1)];
            let mut objects = Vec::new();
            store.collect(directory, &prefix, &mut objects)?;
            store.require_root().map(|()| objects)
        })
        .await
    }

    pub(super) async fn copy(&self, from: String, to: String) -> Result<()> {
        let copy = move |store: &Self| {
            let Some((mut source, _)) = store.open(&from)? else {
                return Ok(None);
            };
            let mut staged = store.stage()?;
            io::copy(&mut source, &mut staged.file)?;
            store.publish(&staged, &to).map(Some)
        };
        self.run(copy).await?.ok_or(StoreError::NotFound)
    }

    pub(super) async fn delete(&self, key: String) -> Result<()> {
        self.run(move |store| {
            if unless_missing(fs::remove_file(store.root.join(&key)))?.is_none() {
                return store.require_root();
            }
            // Removes the directories that are now empty, and flushes the first one that is not.
            for parent in parents(&key).map(|parent| store.root.join(parent)) {
                let is_kept = *parent == *store.root || fs::remove_dir(&parent).is_err();
                if is_kept && unless_missing(sync_directory(&parent))?.is_some() {
                    break;
                }
            }
            Ok(())
        })
        .await
    }

    /// Runs file I/O in the blocking pool.
    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        let store = self.clone();
        blocking(move || {
            work(&store).map_err(|error| {
                let message = format!("{}: {error}", store.root.display());
                match error.kind() {
                    ErrorKind::PermissionDenied => StoreError::Denied(message),
                    _ => StoreError::Failed(message),
                }
            })
        })
        .await
    }

    fn require_root(&self) -> io::Result<()> {
        match fs::metadata(&self.root)?.is_dir() {
            true => Ok(()),
            false => Err(ErrorKind::NotADirectory.into()),
        }
    }

    /// Returns an object's file and size, or `None` if only the object is missing.
    fn open(&self, key: &str) -> io::Result<Option<(File, u64)>> {
        let Some(file) = unless_missing(File::open(self.root.join(key)))? else {
            return self.require_root().map(|()| None);
        };
        let metadata = file.metadata()?;
        Ok(metadata.is_file().then_some((file, metadata.len())))
    }

    /// Creates a staged file, and removes those that crashes have left behind.
    fn stage(&self) -> io::Result<StagedFile> {
        let staging = self.root.join(STAGING);
        create_directory(&staging)?;
        for entry in fs::read_dir(&staging)?.flatten() {
            let modified = entry.metadata().and_then(|it| it.modified());
            if modified.is_ok_and(|it| it.elapsed().is_ok_and(|age| age > STAGED_AGE_MAX)) {
                let _ = fs::remove_file(entry.path());
            }
        }
        let mut random = [0; 16];
        OsEntropy.fill(&mut random);
        let path = staging.join(format!("{:032x}", u128::from_be_bytes(random)));
        let file = File::create_new(&path)?;
        Ok(StagedFile { file, path })
    }

    /// Makes a staged file the object at `key`, durably.
    fn publish(&self, staged: &StagedFile, key: &str) -> io::Result<()> {
        staged.file.sync_all()?;
        let rename = || {
            for (index, _) in key.match_indices('/') {
                create_directory(&self.root.join(&key[..index]))?;
            }
            fs::rename(&staged.path, self.root.join(key))
        };
        let mut result = rename();
        for _ in 1..RENAME_ATTEMPTS {
            match &result {
                Err(error) if error.kind() == ErrorKind::NotFound => result = rename(),
                _ => break,
            }
        }
        result?;
        // Existing directories too, because their creator may not have flushed them yet.
        parents(key).try_for_each(|parent| sync_directory(&self.root.join(parent)))
    }

    /// Adds the objects below `directory` whose keys start with `prefix`.
    fn collect(&self, directory: &str, prefix: &str, out: &mut Vec<ObjectInfo>) -> io::Result<()> {
        let entries = unless_missing(fs::read_dir(self.root.join(directory)))?;
        for entry in entries.into_iter().flatten() {
            let entry = entry?;
            let key = format!("{directory}{}", entry.file_name().to_string_lossy());
            // The root of an ext4 volume has `lost+found`, which only the superuser can read.
            if !key.starts_with(prefix) || key == STAGING || key == "lost+found" {
                continue;
            }
            match unless_missing(entry.metadata())? {
                Some(metadata) if metadata.is_dir() => self.collect(&(key + "/"), prefix, out)?,
                Some(metadata) if metadata.is_file() => out.push(ObjectInfo {
                    key,
                    size: metadata.len(),
                    modified_ms: metadata.mtime() * 1000 + metadata.mtime_nsec() / 1_000_000,
                }),
                _ => {}
            }
        }
        Ok(())
    }
}

/// Returns the directories that contain `key`, from the innermost to the root (an empty path).
fn parents(key: &str) -> impl Iterator<Item = &Path> {
    Path::new(key).ancestors().skip(1)
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        result => result.map(Some),
    }
}

fn create_directory(path: &Path) -> io::Result<()> {
    match fs::create_dir(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        result => result,
    }
}

fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}
