//! The offsets that a replica tracks for its log.
//!
//! Invariant: `log_start <= high_watermark <= log_end`. `flushed_end` may be on either side of
//! `high_watermark`, because records can be committed while they are only in the page caches of the
//! in-sync replicas.

use types::Offset;

/// When appended records start to count for replication and acknowledgement.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Durability {
    /// As soon as they are in the page cache, as in Kafka.
    #[default]
    PageCache,
    /// Only after they have been flushed (`flush.messages=1`).
    Flushed,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct ReplicaOffsets {
    /// Offset of the oldest retained record.
    pub log_start: Offset,
    /// First offset that is not known to be committed.
    pub high_watermark: Offset,
    /// Offset of the next record to be appended.
    pub log_end: Offset,
    /// First offset that has not been flushed on this broker.
    pub flushed_end: Offset,
}

impl ReplicaOffsets {
    /// Checks the ordering invariant. A violation means that the caller has lost track of the log,
    /// and reads could return records that a later leader truncates.
    ///
    /// # Panics
    /// Unless `log_start <= high_watermark <= log_end` and `flushed_end <= log_end`.
    #[track_caller]
    pub fn assert_ordered(&self) {
        assert!(
            self.log_start <= self.high_watermark && self.high_watermark <= self.log_end,
            "offsets out of order: {self:?}"
        );
        assert!(
            self.flushed_end <= self.log_end,
            "flushed offset is beyond the log end offset: {self:?}"
        );
    }

    /// Returns the end offset used for replication: the log end offset or, with
    /// [`Durability::Flushed`], the end of the flushed records.
    #[must_use]
    pub fn effective_end(&self, durability: Durability) -> Offset {
        match durability {
            Durability::PageCache => self.log_end,
            Durability::Flushed => self.flushed_end.max(self.log_start),
        }
    }
}
