//! What a leader knows about one replica's copy of the log.

use types::{Instant, Offset};

use crate::{ReplicaKey, ReplicaProgress};

#[derive(Clone, Copy, Hash, Debug)]
pub(crate) struct Progress {
    pub(crate) position: Option<Offset>,
    /// The replica's position counts towards commits only once it reaches this offset. A voter that
    /// fetches with an empty log may have lost records, so it must first reach the leader's log end
    /// offset at the time of that fetch.
    min_counted_offset: Offset,
    /// Time of the last fetch, or of the election if there has been none.
    pub(crate) last_contact: Instant,
    pub(crate) last_fetch: Option<Instant>,
    /// Whether the last fetch had no directory ID.
    pub(crate) omits_directory: bool,
    last_caught_up: Option<Instant>,
    /// Last time at which the replica had all committed records.
    last_had_committed: Option<Instant>,
}

impl Progress {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            position: None,
            min_counted_offset: Offset::ZERO,
            last_contact: now,
            last_fetch: None,
            omits_directory: false,
            last_caught_up: None,
            last_had_committed: None,
        }
    }

    pub(crate) fn record_contact(&mut self, now: Instant, replica: ReplicaKey) {
        self.last_contact = now;
        self.last_fetch = Some(now);
        self.omits_directory = !replica.has_directory();
    }

    /// Records the end of the replica's log, which is a prefix of the leader's.
    pub(crate) fn record_position(
        &mut self,
        now: Instant,
        position: Offset,
        log_end: Offset,
        high_watermark: Option<Offset>,
    ) {
        if position == Offset::ZERO && self.position != Some(Offset::ZERO) {
            self.min_counted_offset = log_end;
        }
        self.position = Some(position);
        if position >= log_end {
            self.last_caught_up = Some(now);
        }
        if high_watermark.is_some_and(|committed| position >= committed) {
            self.last_had_committed = Some(now);
        }
    }

    /// Returns whether the replica has had all committed records at some time after `since`.
    pub(crate) fn had_committed(&self, since: Instant) -> bool {
        self.last_had_committed >= Some(since)
    }

    pub(crate) fn counted_position(&self) -> Offset {
        self.position
            .filter(|&at| at >= self.min_counted_offset)
            .unwrap_or(Offset::ZERO)
    }

    pub(crate) fn describe(&self, replica: ReplicaKey) -> ReplicaProgress {
        ReplicaProgress {
            replica: replica.id,
            directory: replica.directory,
            log_end_offset: self.position,
            last_fetch: self.last_fetch,
            last_caught_up: self.last_caught_up,
        }
    }
}
