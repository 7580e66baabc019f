//! Sets the tail of a log aside in a `-stray` directory before it is truncated.
//!
//! A disk job copies the tail in steps, outside the partition lock, and the log does not change
//! until the copy is durable. The copy is built in a `-delete` directory, so that a restart removes
//! an unfinished one. The final name is derived from the records, so that a crash between the
//! rename and the truncation does not cause a second copy.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use environment::{File, Job, OpenMode};
use fail_stop::Mutex;
use types::{Instant, Now, Offset, TopicId};

use crate::directory::strays::{Stray, StrayTail, TailCause};
use crate::error::{IoContext, LogError};
use crate::files::LogFiles;
use crate::log::PartitionLog;
use crate::names::{DirectoryKind, FileKind, file_path, marked_directory_name};
use crate::segment::Segment;

/// Number of bytes that one step copies. Other jobs of the disk run between the steps.
const STEP_BYTES: u64 = 4 << 20;

#[derive(Clone, Copy, Debug)]
pub struct SetAsideOptions {
    pub cause: TailCause,
    /// Whether the copy may be deleted without an operator.
    pub expires: bool,
    /// The share of the volume that all tails together may take.
    pub percent_max: u32,
}

impl SetAsideOptions {
    /// Returns the options for a precaution that does not expire.
    pub(crate) fn precaution(percent_max: u32) -> Self {
        Self {
            cause: TailCause::Precaution,
            expires: false,
            percent_max,
        }
    }

    pub(crate) fn expiring_precaution(percent_max: u32) -> Self {
        Self {
            expires: true,
            ..Self::precaution(percent_max)
        }
    }
}

#[derive(Debug)]
pub enum SetAsideProgress {
    /// The caller must run this job until [`TailCopy::is_finished`], and then call again.
    Started(Arc<TailCopy>),
    Copying,
    /// The log may be truncated. There is no directory if the tail has no local records.
    Done(Option<PathBuf>),
    /// The tail needs more bytes than the limit or the volume has left.
    NoSpace {
        needed: u64,
        available: u64,
    },
}

/// The part of one segment that belongs to the tail.
#[derive(Clone, Debug)]
pub(crate) struct Piece {
    pub(crate) segment: Offset,
    /// Base offset of the copy.
    pub(crate) base: Offset,
    pub(crate) bytes: Range<u64>,
    pub(crate) copied: u64,
}

impl Piece {
    pub(crate) fn whole(segment: &Segment) -> Self {
        Self {
            segment: segment.base,
            base: segment.base,
            bytes: 0..segment.size,
            copied: 0,
        }
    }
}

pub(crate) fn total_bytes(pieces: &VecDeque<Piece>) -> u64 {
    pieces.iter().map(|it| it.bytes.end - it.bytes.start).sum()
}

/// A disk job that copies the next part of a tail each time that it runs.
#[derive(Debug)]
pub struct TailCopy {
    files: LogFiles,
    /// Identifies the disk.
    file: Arc<dyn File>,
    stray: Stray,
    temporary_path: PathBuf,
    bytes: u64,
    /// The log's count when the copy began. If it changes, the file positions are invalid.
    replacement_count: u64,
    /// This lock is never held during I/O.
    state: Mutex<CopyState>,
}

#[derive(Debug)]
struct CopyState {
    remaining: VecDeque<Piece>,
    is_finished: bool,
    error: Option<LogError>,
}

impl TailCopy {
    /// Returns whether the copy is complete or has failed.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.state.lock().is_finished
    }

    fn run_step(&self) -> Result<(), LogError> {
        if self.files.is_closed() {
            return Err(LogError::Closed);
        }
        let Some(mut piece) = self.state.lock().remaining.pop_front() else {
            // This also flushes the directory entries of the segments.
            self.stray
                .create_at(self.files.disk(), &self.temporary_path)?;
            self.state.lock().is_finished = true;
            return Ok(());
        };
        let operation = || format!("copying records to {}", self.temporary_path.display());
        if !self.files.environment.has_spare_space(0) {
            return Err(LogError::DiskFull {
                operation: operation(),
            });
        }
        let len = self.copy_chunk(&piece).context(operation)?;
        if len == STEP_BYTES {
            piece.copied += len;
            self.state.lock().remaining.push_front(piece);
        }
        Ok(())
    }

    fn copy_chunk(&self, piece: &Piece) -> io::Result<u64> {
        let disk = self.files.disk();
        let source = file_path(&self.files.directory(), piece.segment, FileKind::Log);
        let source = disk.open(&source, OpenMode::Read)?;
        // The file of a corrupt segment may be too short.
        let (start, end) = (
            piece.bytes.start + piece.copied,
            piece.bytes.end.min(source.len()?),
        );
        let len = end.saturating_sub(start).min(STEP_BYTES);
        let mut buffer = vec![0; usize::try_from(len).map_err(io::Error::other)?];
        source.read_exact_at(&mut buffer, start.min(end))?;
        disk.create_dir_all(&self.temporary_path)?;
        let target = file_path(&self.temporary_path, piece.base, FileKind::Log);
        let target = disk.open(&target, OpenMode::Create)?;
        target.write_all_at(&[&buffer], piece.copied)?;
        target.sync_data()?;
        Ok(len)
    }

    /// Gives the finished copy its final name, or returns the error that has ended it.
    fn publish(&self) -> Result<(), LogError> {
        if let Some(error) = self.state.lock().error.take() {
            return Err(error);
        }
        let renamed = self
            .files
            .disk()
            .rename(&self.temporary_path, &self.stray.path);
        renamed.context(|| format!("renaming {}", self.temporary_path.display()))?;
        self.files.environment.strays.insert(self.stray.clone());
        Ok(())
    }
}

impl Job for TailCopy {
    fn file(&self) -> Option<&Arc<dyn File>> {
        Some(&self.file)
    }

    /// Never fails. Only the log can tell whether an error matters, because it may have changed.
    fn run(&self) -> io::Result<()> {
        if let Err(error) = self.run_step() {
            let mut state = self.state.lock();
            (state.error, state.is_finished) = (Some(error), true);
        }
        Ok(())
    }
}

impl Drop for TailCopy {
    fn drop(&mut self) {
        let environment = &self.files.environment;
        environment.strays.release(self.bytes);
        environment
            .removals
            .schedule(self.temporary_path.clone(), Instant(0));
    }
}

impl PartitionLog {
    /// Starts or completes a copy of the local records from `offset` on. Flushes the log directory
    /// before it returns [`SetAsideProgress::Done`].
    pub fn set_aside(
        &mut self,
        offset: Offset,
        options: SetAsideOptions,
        now: Now,
    ) -> Result<SetAsideProgress, LogError> {
        if self.tail_copy.as_ref().is_some_and(|it| !it.is_finished()) {
            return Ok(SetAsideProgress::Copying);
        }
        let finished = self.tail_copy.take();
        let offset = offset.max(self.log_start);
        let pieces = self.find_tail(offset)?;
        let Some(first) = pieces.front() else {
            return Ok(SetAsideProgress::Done(None));
        };
        let tail = StrayTail {
            cause: options.cause,
            offsets: first.base..self.log_end,
            bytes: total_bytes(&pieces),
        };
        let checksum = match self.header_at(offset) {
            Err(LogError::Corrupt { .. }) => 0,
            header => header?.map_or(0, |it| it.crc),
        };
        let stray = Stray {
            expires: options.expires,
            ..self.describe_tail(tail, checksum.into(), now)
        };
        if let Some(copy) = finished
            && copy.stray.path == stray.path
            && copy.replacement_count == self.replacement_count
        {
            copy.publish()?;
        }
        let environment = &self.files.environment;
        if environment
            .strays
            .find(self.files.disk(), |it| it.path == stray.path)
            .is_empty()
        {
            return self.begin_tail_copy(stray, pieces, options.percent_max, now);
        }
        environment.sync()?;
        Ok(SetAsideProgress::Done(Some(stray.path)))
    }

    /// Copies `pieces`, which end at the offset `end`. Returns the directory, or `None` if there
    /// are no pieces or no space.
    pub(crate) fn set_aside_blocking(
        &mut self,
        pieces: VecDeque<Piece>,
        end: Offset,
        options: SetAsideOptions,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        let Some(first) = pieces.front() else {
            return Ok(None);
        };
        let tail = StrayTail {
            cause: options.cause,
            offsets: first.base..end,
            bytes: total_bytes(&pieces),
        };
        let stray = Stray {
            expires: options.expires,
            ..self.describe_tail(tail, now.wall.0, now)
        };
        self.begin_tail_copy(stray, pieces, options.percent_max, now)?;
        let Some(copy) = self.tail_copy.take() else {
            return Ok(None);
        };
        while !copy.is_finished() {
            copy.run_step()?;
        }
        copy.publish()?;
        self.files.environment.sync()?;
        Ok(Some(copy.stray.path.clone()))
    }

    /// Discards the copy that [`Self::set_aside`] has started, because the tail stays in the log.
    pub fn cancel_set_aside(&mut self) {
        if let Some(copy) = self.tail_copy.take() {
            copy.state.lock().is_finished = true;
        }
    }

    fn find_tail(&mut self, offset: Offset) -> Result<VecDeque<Piece>, LogError> {
        let first = self.segment_index_for(offset).unwrap_or(0);
        let segments = self.segments.iter().skip(first);
        let mut pieces = VecDeque::from_iter(segments.map(Piece::whole));
        match (self.locate_in_segment(first, offset), pieces.front_mut()) {
            (Ok(Some(location)), Some(piece)) => {
                piece.bytes.start = location.position;
                piece.base = self.header_of(&location)?.base_offset.min(offset);
            }
            (Ok(_), _) => drop(pieces.pop_front()),
            // The position is unknown, so keep the whole segment.
            (Err(LogError::Corrupt { .. }), _) => {}
            (Err(error), _) => return Err(error),
        }
        pieces.retain(|it| !it.bytes.is_empty());
        Ok(pieces)
    }

    /// Returns a stray that does not expire. `salt` distinguishes tails with the same extent.
    pub(crate) fn describe_tail(&self, tail: StrayTail, salt: i64, now: Now) -> Stray {
        let numbers = [
            tail.offsets.start.0,
            tail.offsets.end.0,
            tail.bytes.cast_signed(),
            salt,
        ];
        let path = self.sibling_path(&numbers, DirectoryKind::Stray);
        Stray {
            since: Some(self.clock().corrected(now)),
            tail: Some(tail),
            ..Stray::without_state(path, self.partition(), self.topic_id)
        }
    }

    /// Returns a path whose unique part is the FNV-1a hash of `numbers`, seeded with the topic ID.
    fn sibling_path(&self, numbers: &[i64], kind: DirectoryKind) -> PathBuf {
        const PRIME: u128 = (1 << 88) + 0x13b;
        let seed = u128::from_be_bytes(self.topic_id.unwrap_or(TopicId::ZERO).0);
        let bytes = numbers.iter().flat_map(|it| it.to_le_bytes());
        let hash = bytes.fold(seed, |hash, byte| {
            (hash ^ u128::from(byte)).wrapping_mul(PRIME)
        });
        let name = marked_directory_name(self.partition(), &format!("{hash:032x}"), kind);
        self.files.environment.path.join(name)
    }

    /// Returns the size of this share of the volume.
    pub(crate) fn stray_limit(&self, percent_max: u32) -> u64 {
        let usage = self.files.disk().usage(&self.files.environment.path);
        (usage.map_or(u64::MAX, |it| it.total) / 100).saturating_mul(percent_max.into())
    }

    fn begin_tail_copy(
        &mut self,
        stray: Stray,
        pieces: VecDeque<Piece>,
        percent_max: u32,
        now: Now,
    ) -> Result<SetAsideProgress, LogError> {
        let (environment, disk) = (&self.files.environment, self.files.disk());
        let needed = stray.tail.as_ref().map_or(0, |it| it.bytes);
        let file = self.files.open(self.active_segment_base(), FileKind::Log)?;
        let available = environment.spare_bytes();
        if needed > available {
            return Ok(SetAsideProgress::NoSpace { needed, available });
        }
        let limit = self.stray_limit(percent_max);
        let evicted = match environment.strays.reserve(disk, needed, limit) {
            Ok(evicted) => evicted,
            Err(available) => return Ok(SetAsideProgress::NoSpace { needed, available }),
        };
        for path in evicted {
            environment.removals.schedule(path, Instant(0));
        }
        // The directory of an earlier attempt may be scheduled for removal, so never reuse it.
        let attempt = [
            now.wall.0,
            environment.file_cache.register_log().cast_signed(),
        ];
        let copy = Arc::new(TailCopy {
            files: self.files.clone(),
            file,
            stray,
            temporary_path: self.sibling_path(&attempt, DirectoryKind::Delete),
            bytes: needed,
            replacement_count: self.replacement_count,
            state: Mutex::new(CopyState {
                remaining: pieces,
                is_finished: false,
                error: None,
            }),
        });
        self.tail_copy = Some(Arc::clone(&copy));
        Ok(SetAsideProgress::Started(copy))
    }
}
