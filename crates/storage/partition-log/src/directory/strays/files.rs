//! The files of one stray directory. Reading and deleting them needs no lock on the log directory.

use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};

use environment::{Disk, Entry, OpenMode};
use log_state::EpochEnd;
use records::Batch;
use types::{LeaderEpoch, Offset, Timestamp, TopicId, TopicPartition};

use super::PendingRemoval;
use crate::directory::read_if_present;
use crate::error::{IoContext, LogError, allow_shortage};
use crate::names::{
    CHANGED_FILES_MARKER, DirectoryKind, FileKind, PARTITION_METADATA, file_path,
    parse_directory_name, parse_segment,
};
use crate::owner_marker::other_owner;
use crate::previous_segments::parse_previous_segment;
use crate::scan::BatchScan;
use crate::text_files::{self, find_property, write_properties};

pub(in crate::directory) const STATE_FILE: &str = ".highwater-stray";
const UNASSIGNED: &str = "unassigned";
/// The `set.aside.ms` of a stray that does not expire. Earlier releases set `removed=true` for all
/// strays of a removed replica, but preserve this time, so their retention never ends.
const KEPT_MS: i64 = i64::MAX;

/// A `-stray` directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stray {
    pub path: PathBuf,
    /// The partition. A very long topic name may be shortened.
    pub name: TopicPartition,
    /// `None` if `partition.metadata` is missing. No metadata record can then match the directory.
    pub topic_id: Option<TopicId>,
    /// When the records were set aside. Without a state file, this is `None` until the first
    /// retention check.
    pub since: Option<Timestamp>,
    /// Whether the broker deletes the directory after `highwater.stray.retention.ms`.
    pub expires: bool,
    /// Whether it expires only because its topic was deleted, which a restore can undo.
    pub(crate) is_topic_deleted: bool,
    /// Whether this is a whole log that was in use until the metadata no longer assigned it.
    pub is_unassigned: bool,
    /// For a whole log, the offset below which it was flushed.
    pub(crate) recovery_point: Offset,
    /// Set while the log of a removed replica awaits the leader's confirmation.
    pub removal: Option<PendingRemoval>,
    /// `None` if the directory is a whole log.
    pub tail: Option<StrayTail>,
}

/// Records that a replica has set aside because its leader lacks them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StrayTail {
    pub cause: TailCause,
    pub offsets: Range<Offset>,
    pub bytes: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TailCause {
    /// The records were committed, or predate an unclean election.
    LostElection,
    /// The broker cannot rule out that the records were committed.
    Precaution,
    /// The records are a log from before it was copied again, and the copy may lack some of them.
    PreviousLog,
    /// The records are an unfinished copy of a leader's log, and the last one has this epoch.
    AbandonedCopy(LeaderEpoch),
}

impl StrayTail {
    /// Returns the size that counts toward the limit for all tails. The files of the other causes
    /// were only renamed, and may be as large as a whole log.
    pub(super) fn limited_bytes(&self) -> u64 {
        match self.cause {
            TailCause::PreviousLog | TailCause::AbandonedCopy(_) => 0,
            TailCause::LostElection | TailCause::Precaution => self.bytes,
        }
    }
}

impl TailCause {
    /// Returns the stable name that the state file and the command line use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::LostElection => "lost_election",
            Self::Precaution => "precaution",
            Self::PreviousLog => "previous_log",
            Self::AbandonedCopy(_) => "abandoned_copy",
        }
    }
}

impl Stray {
    /// Returns the stray directories in a log directory.
    pub fn list(disk: &dyn Disk, log_directory: &Path) -> Result<Vec<Self>, LogError> {
        let entries = disk.list(log_directory);
        let entries = entries.context(|| format!("listing {}", log_directory.display()))?;
        let paths = entries
            .iter()
            .filter(|it| it.is_dir)
            .map(|it| log_directory.join(&it.name));
        paths
            .filter_map(|path| Self::open(disk, &path).transpose())
            .collect()
    }

    /// Returns `None` if `path` does not exist or is not named like a stray directory.
    pub fn open(disk: &dyn Disk, path: &Path) -> Result<Option<Self>, LogError> {
        Self::open_as(disk, path, DirectoryKind::Stray)
    }

    /// Like [`Self::open`], for a directory of the given kind.
    pub fn open_as(
        disk: &dyn Disk,
        path: &Path,
        kind: DirectoryKind,
    ) -> Result<Option<Self>, LogError> {
        match path
            .file_name()
            .and_then(|it| parse_directory_name(it.to_str()?))
        {
            Some((name, found)) if found == kind && disk.exists(path) => {
                Self::load(disk, path.to_owned(), &name).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Creates a stray that has no date, and does not expire.
    pub(crate) fn without_state(
        path: PathBuf,
        name: &TopicPartition,
        topic_id: Option<TopicId>,
    ) -> Self {
        Self {
            path,
            name: name.clone(),
            topic_id,
            since: None,
            expires: false,
            is_topic_deleted: false,
            is_unassigned: false,
            recovery_point: Offset::ZERO,
            removal: None,
            tail: None,
        }
    }

    pub(in crate::directory) fn load(
        disk: &dyn Disk,
        path: PathBuf,
        name: &TopicPartition,
    ) -> Result<Self, LogError> {
        let metadata = read_if_present(disk, &path.join(PARTITION_METADATA))?;
        let topic_id = match metadata
            .as_deref()
            .and_then(text_files::read_partition_metadata)
        {
            // Files of two topics must not expire with one of them.
            Some(id) if other_owner(disk, &path, id)?.is_some() => None,
            id => id,
        };
        let state = read_if_present(disk, &path.join(STATE_FILE))?.unwrap_or_default();
        let state = String::from_utf8_lossy(&state);
        let time = |key| find_property(&state, key)?.parse().ok();
        let is_kept = time("set.aside.ms") == Some(KEPT_MS);
        let since = time(if is_kept { "kept.ms" } else { "set.aside.ms" });
        Ok(Self {
            path,
            name: name.clone(),
            topic_id,
            since: since.map(Timestamp),
            expires: !is_kept && find_property(&state, "removed") == Some("true"),
            is_topic_deleted: find_property(&state, "topic.deleted") == Some("true"),
            is_unassigned: find_property(&state, "cause") == Some(UNASSIGNED),
            recovery_point: parse_offset(&state, "recovery.point").unwrap_or_default(),
            removal: parse_removal(&state),
            tail: parse_tail(&state),
        })
    }

    /// Returns whether this stray may have records of another topic. It then does not expire when
    /// its own topic is deleted.
    pub(super) fn may_be_foreign(&self, disk: &dyn Disk) -> bool {
        match &self.tail {
            Some(tail) => tail.cause == TailCause::Precaution,
            None => disk.exists(&self.path.join(CHANGED_FILES_MARKER)),
        }
    }

    /// Creates `directory` with this stray's topic ID and state (blocking).
    pub(crate) fn create_at(&self, disk: &dyn Disk, directory: &Path) -> Result<(), LogError> {
        let creating = || format!("creating {}", directory.display());
        disk.create_dir_all(directory).context(creating)?;
        if let Some(content) = self.topic_id.map(text_files::write_partition_metadata) {
            let path = directory.join(PARTITION_METADATA);
            disk.write_atomically(&path, &content).context(creating)?;
        }
        self.write_state(disk, directory)
    }

    pub(super) fn write_state(&self, disk: &dyn Disk, directory: &Path) -> Result<(), LogError> {
        let path = directory.join(STATE_FILE);
        disk.write_atomically(&path, &self.encode_state())
            .context(|| format!("writing {}", path.display()))
    }

    /// For changes of many strays at once. A stray that loses its state is kept.
    pub(super) fn write_state_unflushed(&self, disk: &dyn Disk) -> Result<(), LogError> {
        let path = self.path.join(STATE_FILE);
        let file = disk.open(&path, OpenMode::Truncate);
        let written = file.and_then(|it| it.write_all_at(&[&self.encode_state()], 0));
        allow_shortage(written.context(|| format!("writing {}", path.display()))).map(drop)
    }

    fn encode_state(&self) -> Vec<u8> {
        let since = self.since.map(|it| it.0.to_string()).unwrap_or_default();
        let mut content =
            write_properties(&[("version", "1"), ("removed", &self.expires.to_string())]);
        content.extend(match self.expires {
            true => write_properties(&[("set.aside.ms", &since)]),
            false => {
                write_properties(&[("set.aside.ms", &KEPT_MS.to_string()), ("kept.ms", &since)])
            }
        });
        if self.is_topic_deleted {
            content.extend(write_properties(&[("topic.deleted", "true")]));
        }
        if self.is_unassigned {
            content.extend(write_properties(&[
                ("cause", UNASSIGNED),
                ("recovery.point", &self.recovery_point.to_string()),
            ]));
        }
        if let Some(tail) = &self.tail {
            content.extend(write_properties(&[
                ("cause", tail.cause.name()),
                ("start.offset", &tail.offsets.start.to_string()),
                ("end.offset", &tail.offsets.end.to_string()),
                ("bytes", &tail.bytes.to_string()),
            ]));
            if let TailCause::AbandonedCopy(epoch) = tail.cause {
                content.extend(write_properties(&[("copy.epoch", &epoch.to_string())]));
            }
        }
        if let Some(PendingRemoval {
            end,
            committed,
            last_batch_crc,
            is_pinned,
            was_compacted,
            required_start,
        }) = self.removal
        {
            content.extend(write_properties(&[
                (
                    "required.crc",
                    &last_batch_crc.map_or(-1, i64::from).to_string(),
                ),
                (
                    "required.start",
                    &required_start.map(|it| it.to_string()).unwrap_or_default(),
                ),
                ("pinned", &is_pinned.to_string()),
                ("compacted", &was_compacted.to_string()),
                ("committed.offset", &committed.end_offset.to_string()),
                ("committed.epoch", &committed.epoch.to_string()),
                ("required.offset", &end.end_offset.to_string()),
                ("required.epoch", &end.epoch.to_string()),
            ]));
        }
        content
    }

    /// Returns the base offset and the size of each segment, in order.
    pub(super) fn segments(&self, disk: &dyn Disk) -> Result<Vec<(Offset, u64)>, LogError> {
        let entries = self.entries(disk)?;
        let segments = (entries.iter()).filter_map(|it| Some((parse_segment(&it.name)?, it.len)));
        Ok(segments.collect())
    }

    fn entries(&self, disk: &dyn Disk) -> Result<Vec<Entry>, LogError> {
        let entries = disk.list(&self.path);
        entries.context(|| format!("listing {}", self.path.display()))
    }

    /// Returns the paths of the segments that end at or below `offset`, except for the last one.
    pub(super) fn segments_below(
        &self,
        disk: &dyn Disk,
        offset: Offset,
    ) -> Result<Vec<PathBuf>, LogError> {
        let segments = self.segments(disk)?;
        let below = segments.windows(2).filter(|pair| pair[1].0 <= offset);
        Ok(below
            .map(|pair| file_path(&self.path, pair[0].0, FileKind::Log))
            .collect())
    }

    /// Returns the total size of the segments.
    pub fn size_bytes(&self, disk: &dyn Disk) -> Result<u64, LogError> {
        Ok(self.segments(disk)?.iter().map(|(_, size)| size).sum())
    }

    /// Returns the base offsets and paths of the segments, in order. If the log was being copied
    /// again, the segments of its previous log follow.
    pub fn segment_files(&self, disk: &dyn Disk) -> Result<Vec<(Offset, PathBuf)>, LogError> {
        let entries = self.entries(disk)?;
        let find = |parse: fn(&str) -> Option<Offset>| {
            (entries.iter())
                .filter_map(move |it| Some((parse(&it.name)?, self.path.join(&it.name))))
        };
        let previous = find(parse_previous_segment);
        Ok(find(parse_segment).chain(previous).collect())
    }

    pub fn delete(&self, disk: &dyn Disk) -> Result<(), LogError> {
        disk.remove_dir_all(&self.path)
            .context(|| format!("removing {}", self.path.display()))
    }
}

/// Calls `visit` for each valid batch in the segment `files`, until it breaks. Returns the number
/// of corrupt bytes that were skipped.
pub fn read_segments(
    disk: &dyn Disk,
    files: &[(Offset, PathBuf)],
    mut visit: impl FnMut(&Batch) -> ControlFlow<()>,
) -> Result<u64, LogError> {
    let mut corrupt_bytes = 0;
    for &(base, ref path) in files {
        let opening = || format!("opening {}", path.display());
        let file = disk.open(path, OpenMode::Read).context(opening)?;
        let size = file.len().context(opening)?;
        let mut scan = BatchScan::new(file, 0, size);
        while let Some(next) = scan.next(base, base)? {
            match next {
                Ok(batch) if visit(&batch).is_break() => return Ok(corrupt_bytes),
                Ok(_) => {}
                Err(invalid) => {
                    scan.seek(invalid.position);
                    let valid = scan.find_next_valid(base, base)?;
                    let valid = valid.filter(|it| *it > invalid.position).unwrap_or(size);
                    corrupt_bytes += valid - invalid.position;
                    scan.seek(valid);
                }
            }
        }
    }
    Ok(corrupt_bytes)
}

fn parse_offset(state: &str, key: &str) -> Option<Offset> {
    find_property(state, key)?.parse().ok().map(Offset)
}

fn parse_removal(state: &str) -> Option<PendingRemoval> {
    let parse_end = |epoch_key, offset_key| {
        Some(EpochEnd {
            epoch: LeaderEpoch(find_property(state, epoch_key)?.parse().ok()?),
            end_offset: parse_offset(state, offset_key)?,
        })
    };
    Some(PendingRemoval {
        end: parse_end("required.epoch", "required.offset")?,
        committed: parse_end("committed.epoch", "committed.offset")?,
        last_batch_crc: find_property(state, "required.crc")?.parse().ok(),
        is_pinned: find_property(state, "pinned")?.parse().ok()?,
        required_start: parse_offset(state, "required.start"),
        was_compacted: find_property(state, "compacted") == Some("true"),
    })
}

fn parse_tail(state: &str) -> Option<StrayTail> {
    let number = |key| {
        find_property(state, key)?
            .parse::<i64>()
            .ok()
            .filter(|it| *it >= 0)
    };
    let copy_epoch = find_property(state, "copy.epoch").and_then(|it| it.parse().ok());
    Some(StrayTail {
        cause: match (find_property(state, "cause")?, copy_epoch) {
            (_, Some(epoch)) => TailCause::AbandonedCopy(LeaderEpoch(epoch)),
            (name, None) if name == TailCause::Precaution.name() => TailCause::Precaution,
            (name, None) if name == TailCause::PreviousLog.name() => TailCause::PreviousLog,
            (_, None) => TailCause::LostElection,
        },
        offsets: Offset(number("start.offset")?)..Offset(number("end.offset")?),
        bytes: number("bytes")?.unsigned_abs(),
    })
}
