//! Keeps a replica's previous log while it copies the leader's, so that it can be restored.
//!
//! The previous log and the copy are never joined. They may be compacted differently, so the result
//! could lack keys, or have aborted records without their markers.
//!
//! The segments, indexes and snapshots get the suffix of [previous
//! segments](crate::previous_segments). [`PREVIOUS_LOG_FILE`] lists them, and contains the log's
//! small files and checkpoint entries. Renaming it to [`RESTORING_LOG_FILE`] commits the restore,
//! which the next open of the log performs, and repeats after a crash.

use std::collections::BTreeMap;
use std::path::PathBuf;

use types::{LeaderEpoch, Now, Offset};

use crate::compaction::contiguity::CONTIGUITY_FILE;
use crate::directory::strays::{Stray, StrayTail, TailCause};
use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{
    FileKind, INCOMPLETE_MARKER, LOST_FILES_MARKER, PREVIOUS_LOG_FILE, PREVIOUS_SUFFIX,
    RESTORING_LOG_FILE, describes_records, describes_start, parse_file_name, parse_segment,
};

/// The sizes of the files in the log's directory, by name.
type FileSizes = BTreeMap<String, u64>;

/// The content of [`PREVIOUS_LOG_FILE`].
#[derive(PartialEq, Eq, Debug)]
struct SavedLog {
    start: Offset,
    high_watermark: Offset,
    end: Offset,
    /// The entry of the cleaner's checkpoint, or `NONE`.
    cleaner_offset: Offset,
    /// The epoch of the last record, or `NONE`.
    last_epoch: LeaderEpoch,
    /// The content of each file, or `None` if it was renamed.
    files: BTreeMap<String, Option<Vec<u8>>>,
}

impl SavedLog {
    fn encode(&self) -> Vec<u8> {
        let Self {
            start,
            high_watermark,
            end,
            cleaner_offset,
            last_epoch,
            files,
        } = self;
        let header = format!("0\n{start} {high_watermark} {end} {cleaner_offset} {last_epoch}\n");
        let mut bytes = header.into_bytes();
        for (name, content) in files {
            let len = content.as_ref().map(|it| format!(" {}", it.len()));
            bytes.extend(format!("{name}{}\n", len.unwrap_or_default()).bytes());
            bytes.extend(content.iter().flatten());
        }
        bytes
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut rest = bytes.strip_prefix(b"0\n")?;
        let mut numbers = take_line(&mut rest)?.split(' ');
        let mut offset = || numbers.next()?.parse().ok().map(Offset);
        let mut saved = Self {
            start: offset()?,
            high_watermark: offset()?,
            end: offset()?,
            cleaner_offset: offset()?,
            last_epoch: LeaderEpoch(numbers.next()?.parse().ok()?),
            files: BTreeMap::new(),
        };
        while !rest.is_empty() {
            let line = take_line(&mut rest)?;
            let (name, content) = match line.split_once(' ') {
                Some((name, len)) => (name, Some(rest.split_off(..len.parse().ok()?)?.to_vec())),
                None => (line, None),
            };
            describes_records(name).then_some(())?;
            saved.files.insert(name.to_owned(), content);
        }
        Some(saved)
    }

    fn renamed_files(&self) -> impl Iterator<Item = &str> {
        let renamed = self.files.iter().filter(|(_, content)| content.is_none());
        renamed.map(|(name, _)| name.as_str())
    }
}

fn take_line<'a>(bytes: &mut &'a [u8]) -> Option<&'a str> {
    let len = bytes.iter().position(|it| *it == b'\n')?;
    let line = bytes.split_off(..=len)?;
    str::from_utf8(&line[..len]).ok()
}

fn previous_name(name: &str) -> String {
    format!("{name}{PREVIOUS_SUFFIX}")
}

impl PartitionLog {
    /// Returns the size of the previous log, if [`Self::close_for_previous_log`] can restore it.
    #[must_use]
    pub fn previous_log_bytes(&self) -> Option<u64> {
        self.previous_log_bytes
    }

    /// Returns the epoch of the last record and the end offset of the previous log, if all of its
    /// files exist (blocking).
    pub fn read_previous_log_end(&self) -> Result<Option<(LeaderEpoch, Offset)>, LogError> {
        let saved = self.read_saved_log(&self.files.sizes_on_disk()?)?;
        Ok(saved.map(|it| (it.last_epoch, it.end)))
    }

    /// Returns `None` if a file of the previous log is not among `sizes`.
    fn read_saved_log(&self, sizes: &FileSizes) -> Result<Option<SavedLog>, LogError> {
        let saved = SavedLog::decode(&self.read_list(PREVIOUS_LOG_FILE)?);
        Ok(saved.filter(|saved| {
            self.previous_end() == Some(saved.end)
                && (saved.renamed_files()).all(|name| sizes.contains_key(&previous_name(name)))
        }))
    }

    /// Saves everything except the segments, which the caller must keep next (blocking). Does
    /// nothing if there is no space.
    pub(crate) fn save_previous_log(&mut self) -> Result<(), LogError> {
        self.remove_saved_log()?;
        let Some(saved) = allow_shortage(self.write_previous_log())? else {
            return Ok(());
        };
        for name in saved.renamed_files() {
            if let Some((base, kind)) = parse_file_name(name).filter(|it| it.1 != FileKind::Log) {
                self.files.release(base, kind);
                self.files.rename(name, &previous_name(name))?;
            }
        }
        Ok(())
    }

    fn write_previous_log(&mut self) -> Result<SavedLog, LogError> {
        self.flush_all_state()?;
        let mut files = BTreeMap::new();
        for (name, len) in self.files.sizes_on_disk()? {
            let content = match parse_file_name(&name) {
                Some((base, FileKind::Log)) if self.segment_at(base).is_none() => continue,
                Some(file) if file != CONTIGUITY_FILE && len > 0 => None,
                _ if describes_records(&name) => Some(self.read_list(&name)?),
                _ => continue,
            };
            files.insert(name, content);
        }
        let last_epoch = self.read_last_epoch()?;
        let offsets = self.files.environment.log_offsets(self.partition());
        let cleaner_offsets = &self.files.environment.cleaner_offsets;
        let saved = SavedLog {
            start: self.log_start_offset(),
            high_watermark: offsets.high_watermark.unwrap_or_default(),
            end: self.log_end,
            cleaner_offset: (cleaner_offsets.get(self.partition())).unwrap_or(Offset::NONE),
            last_epoch,
            files,
        };
        (self.files).write_atomically(PREVIOUS_LOG_FILE, &saved.encode())?;
        Ok(saved)
    }

    /// Makes the previous log unrestorable, so that its segments can be deleted one by one.
    pub fn discard_previous_log(&mut self) -> Result<(), LogError> {
        match self.previous_log_bytes {
            Some(_) => self.remove_saved_log(),
            None => Ok(()),
        }
    }

    /// Removes the files that [`Self::save_previous_log`] has created.
    pub(crate) fn remove_saved_log(&mut self) -> Result<(), LogError> {
        for name in self.files.sizes_on_disk()?.keys() {
            let file = name.strip_suffix(PREVIOUS_SUFFIX).and_then(parse_file_name);
            if file.is_some_and(|(_, kind)| kind != FileKind::Log) {
                self.files.remove(name)?;
            }
        }
        self.files.remove(PREVIOUS_LOG_FILE)?;
        self.previous_log_bytes = None;
        Ok(())
    }

    /// Closes an unfinished copy, so that the next open finds the previous log instead (blocking).
    /// Returns the directory to which the copied segments were moved, if there were any. It
    /// `expires`, or else stays until a later copy has its records.
    ///
    /// The copy stays if a file of the previous log is missing. After an error, some or all of its
    /// segments may have been moved, and the next open finds them missing.
    pub fn close_for_previous_log(
        &mut self,
        expires: bool,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        allow_shortage(self.remove_torn_write())?;
        let sizes = self.files.sizes_on_disk()?;
        let Some(mut saved) = self.read_saved_log(&sizes)? else {
            self.discard_previous_log()?;
            return self.close_clean().map(|()| None);
        };
        let start = self.log_start_offset();
        if self.starts_after_deletion() && (saved.start.next()..=saved.end).contains(&start) {
            self.copy_log_start(&mut saved, &sizes)?;
            // This needs space, so it comes before the segments are moved.
            (self.files).write_atomically(PREVIOUS_LOG_FILE, &saved.encode())?;
        }
        self.release_files();
        let set_aside = self.set_copy_aside(sizes, expires, now)?;
        self.files.rename(PREVIOUS_LOG_FILE, RESTORING_LOG_FILE)?;
        self.files.sync_directory()?;
        Ok(set_aside)
    }

    /// Replaces the start offset and its markers in `saved` with those of the copy.
    fn copy_log_start(&self, saved: &mut SavedLog, sizes: &FileSizes) -> Result<(), LogError> {
        saved.start = self.log_start_offset();
        saved.files.retain(|name, _| !describes_start(name));
        for name in (sizes.keys()).filter(|it| describes_start(it) && describes_records(it)) {
            (saved.files).insert(name.clone(), Some(self.read_list(name)?));
        }
        Ok(())
    }

    /// Moves the segments of the copy to a stray, and returns it unless they are empty.
    fn set_copy_aside(
        &mut self,
        mut sizes: FileSizes,
        expires: bool,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        sizes.retain(|name, len| *len > 0 && parse_segment(name).is_some());
        if sizes.is_empty() {
            return Ok(None);
        }
        let tail = StrayTail {
            cause: TailCause::AbandonedCopy(self.read_last_epoch()?),
            offsets: self.log_start..self.log_end,
            bytes: sizes.values().sum(),
        };
        let stray = Stray {
            expires,
            ..self.describe_tail(tail, now.wall.0, now)
        };
        self.move_to_stray(sizes.keys(), stray, now).map(Some)
    }

    /// Replaces the files of the copy with those of the previous log, which is not open (blocking).
    /// The log must then be recovered, and counts as having lost files.
    pub(crate) fn restore_previous_log(&self) -> Result<(), LogError> {
        let saved = SavedLog::decode(&self.read_list(RESTORING_LOG_FILE)?).ok_or_else(|| {
            LogError::Inconsistent(format!(
                "{} is corrupt: move its directory away, and restart the broker",
                self.files.path(RESTORING_LOG_FILE).display()
            ))
        })?;
        for name in self.files.sizes_on_disk()?.keys() {
            let original = name.strip_suffix(PREVIOUS_SUFFIX).unwrap_or(name);
            if saved.files.get(original) != Some(&None) {
                if describes_records(original) || name == INCOMPLETE_MARKER {
                    self.files.remove(name)?;
                }
            } else if original != name {
                self.files.rename(name, original)?;
            }
        }
        self.write_marker(LOST_FILES_MARKER)?;
        for (name, content) in &saved.files {
            if let Some(content) = content {
                self.files.write_atomically(name, content)?;
            }
        }
        let (environment, partition) = (&self.files.environment, self.partition());
        environment.forget_checkpoints(partition)?;
        let cleaned = Some(saved.cleaner_offset).filter(|it| *it != Offset::NONE);
        (environment.cleaner_offsets).update(environment, partition, |_| cleaned)?;
        environment.require_recovery(partition, Some(saved.start), saved.end);
        environment.restore_high_watermark(partition, saved.high_watermark)?;
        environment.write_checkpoints()?;
        self.files.sync_directory()?;
        self.files.remove(RESTORING_LOG_FILE)?;
        self.files.sync_directory()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saved_log_round_trips_and_names_only_files_of_a_log() {
        let files = [
            ("00000000000000000007.log", None),
            ("leader-epoch-checkpoint", Some(b"0\n1\n3 7\n".to_vec())),
            ("older-segment", Some(Vec::new())),
        ];
        let saved = SavedLog {
            start: Offset(8),
            high_watermark: Offset(9),
            end: Offset(10),
            cleaner_offset: Offset::NONE,
            last_epoch: LeaderEpoch(3),
            files: files.map(|(name, it)| (name.to_owned(), it)).into(),
        };
        let bytes = saved.encode();
        assert_eq!(SavedLog::decode(&bytes), Some(saved));
        assert_eq!(SavedLog::decode(&bytes[..bytes.len() - 1]), None);
        assert_eq!(SavedLog::decode(b"0\n0 0 0 0 0\n../a.start 0\n"), None);
    }
}
