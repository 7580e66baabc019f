//! Decides what happens to a gap in an imported log, from the answers of the other copies.
//!
//! The first copy that has a record at the start of the gap supplies the repair. Otherwise the
//! offsets up to the lowest answer are accepted, but only once the object store and every replica
//! from the time of the import have answered. The operator can end that wait, except for a replica
//! that is down and still assigned: it could return to the ISR with records that the others skip.
//!
//! A gap before compacted records is never filled. One replica that lacks its offsets too shows
//! that they were compacted. If all others have them, the repair copies the whole log again.

use std::ops::Range;

use partition_log::{ImportedGap, TransactionOutcomes};
use records::Batch;
use types::{BrokerId, Offset, ProducerId};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    Replica(BrokerId),
    Store,
}

/// The answer of a copy that continues after the start of the gap, but lacks its first offsets.
#[derive(Debug)]
pub(super) struct Missing {
    pub(super) source: Source,
    /// The first offset that it may have.
    pub(super) next: Offset,
    pub(super) transactions: Transactions,
}

/// What a copy shows of the transactions that began before the gap.
#[derive(Debug)]
pub(super) enum Transactions {
    /// All have ended, and those of these producers are aborted.
    Ended(Vec<ProducerId>),
    /// The copy cannot tell.
    Unknown,
    /// The copy must be asked again.
    Pending,
}

impl Missing {
    fn aborted(&self) -> Option<&[ProducerId]> {
        match &self.transactions {
            Transactions::Ended(aborted) => Some(aborted),
            Transactions::Unknown | Transactions::Pending => None,
        }
    }
}

/// The answers of one attempt. A copy that is unavailable, empty or too short gives none.
#[derive(Debug, Default)]
pub(super) struct Answers {
    /// The first copy that has the start of the gap, and its batches.
    pub(super) records: Option<(Source, Vec<Batch>)>,
    pub(super) missing: Vec<Missing>,
}

#[derive(Debug)]
pub(super) enum Decision {
    Fill(Source, Vec<Batch>),
    Accept(Acceptance),
    Wait,
}

/// The arguments of [`partition_log::PartitionLog::accept_imported_gap`].
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Acceptance {
    pub(super) offsets: Range<Offset>,
    pub(super) outcomes: Option<TransactionOutcomes>,
}

impl Answers {
    /// Returns whether no further answer can change the decision.
    pub(super) fn are_sufficient(&self, gap: &ImportedGap) -> bool {
        self.records.is_some() && !gap.is_compacted
    }

    /// `accepts_loss` means that the operator has ended the wait for absent copies.
    pub(super) fn decide(&mut self, gap: &ImportedGap, accepts_loss: bool) -> Decision {
        let is_final = |it: &&Missing| !matches!(it.transactions, Transactions::Pending);
        let is_missing_in =
            |source| (self.missing.iter().filter(is_final)).any(|it| it.source == source);
        let mut replicas = gap.replicas.iter().copied().map(Source::Replica);
        let is_confirmed = match gap.is_compacted {
            true => gap.replicas.is_empty() || !self.missing.is_empty(),
            false => replicas.all(is_missing_in) && is_missing_in(Source::Store),
        };
        if (is_confirmed || accepts_loss) && !self.are_sufficient(gap) {
            return Decision::Accept(self.acceptance(gap));
        }
        match self.records.take() {
            Some((source, batches)) => Decision::Fill(source, batches),
            None => Decision::Wait,
        }
    }

    /// Returns the first offsets of `gap` that are missing in all copies that lack its start.
    pub(super) fn acceptance(&self, gap: &ImportedGap) -> Acceptance {
        let partial = || self.missing.iter().filter(|it| it.next < gap.offsets.end);
        let end = partial().map(|it| it.next).min();
        let aborted = Vec::from_iter(self.missing.iter().filter_map(Missing::aborted));
        let outcomes = TransactionOutcomes {
            have_ended: !aborted.is_empty(),
            aborted: aborted.concat(),
        };
        Acceptance {
            offsets: gap.offsets.start..end.unwrap_or(gap.offsets.end),
            outcomes: partial()
                .all(|it| it.aborted().is_some())
                .then_some(outcomes),
        }
    }
}
