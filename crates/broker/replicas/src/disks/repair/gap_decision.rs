//! Decides what happens to a gap in an imported log, from the responses of its sources: the other
//! replicas and the object store.
//!
//! The first source that has a record at the start of the gap supplies the repair. Otherwise the
//! offsets up to the lowest next record are accepted, but only once the object store and every
//! replica from the time of the import have responded. The operator can end that wait, except for
//! a replica that is down and still assigned.
//!
//! A gap before compacted records is never filled. One replica that lacks its offsets too shows
//! that they were compacted. If all other replicas have the records, the whole log is copied again.

use std::ops::Range;

use partition_log::{ImportedGap, TransactionOutcomes};
use records::Batch;
use types::{BrokerId, Offset, ProducerId};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    Replica(BrokerId),
    Store,
}

/// The response of a source that continues after the start of the gap, but lacks its first offsets.
#[derive(Debug)]
pub(super) struct Missing {
    pub(super) source: Source,
    /// The first offset that the source may have.
    pub(super) next: Offset,
    pub(super) transactions: Transactions,
}

/// What a source shows of the transactions that began before the gap.
#[derive(Debug)]
pub(super) enum Transactions {
    /// All have ended, and those of these producers are aborted.
    Ended(Vec<ProducerId>),
    /// The source cannot tell.
    Unknown,
    /// The source must be asked again.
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

/// The responses of one attempt. A source that is unavailable, empty or too short gives none.
#[derive(Debug, Default)]
pub(super) struct Responses {
    /// The first source that has the start of the gap, and its batches.
    pub(super) records: Option<(Source, Vec<Batch>)>,
    pub(super) missing: Vec<Missing>,
    /// The replicas from the time of the import that remain assigned, and could not be reached.
    pub(super) absent: Vec<BrokerId>,
}

#[derive(Debug)]
pub(super) enum Decision {
    Fill {
        source: Source,
        batches: Vec<Batch>,
        /// Applies if the batches do not fit into the log.
        fallback: Option<Acceptance>,
    },
    Accept(Acceptance),
    Wait,
}

/// The arguments of [`partition_log::PartitionLog::accept_imported_gap`].
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Acceptance {
    pub(super) offsets: Range<Offset>,
    pub(super) outcomes: Option<TransactionOutcomes>,
}

impl Responses {
    /// Returns whether no further response can change the decision.
    pub(super) fn are_sufficient(&self, gap: &ImportedGap) -> bool {
        self.records.is_some() && !gap.is_compacted
    }

    /// Returns whether the operator must accept the loss again. An absent replica may have the
    /// records, and may not serve them in its first responses after a restart.
    pub(super) fn revoke_accepted_loss(&self, gap: &ImportedGap) -> bool {
        !self.absent.is_empty() && !self.are_sufficient(gap)
    }

    /// `is_loss_accepted` means that the operator has ended the wait for further responses.
    pub(super) fn decide(&mut self, gap: &ImportedGap, is_loss_accepted: bool) -> Decision {
        let accepts_loss = is_loss_accepted && self.absent.is_empty();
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
            Some((source, batches)) => Decision::Fill {
                source,
                batches,
                fallback: accepts_loss.then(|| self.acceptance(gap)),
            },
            None => Decision::Wait,
        }
    }

    /// Returns the first offsets of `gap` that are missing in all sources that lack its start.
    fn acceptance(&self, gap: &ImportedGap) -> Acceptance {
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

#[cfg(test)]
mod tests {
    use records::BatchBuilder;
    use types::Timestamp;

    use super::*;

    const FIRST: Source = Source::Replica(BrokerId(1));
    const SECOND: Source = Source::Replica(BrokerId(2));

    fn gap(is_compacted: bool) -> ImportedGap {
        ImportedGap {
            offsets: Offset(10)..Offset(20),
            is_compacted,
            replicas: vec![BrokerId(1), BrokerId(2)],
        }
    }

    fn missing_in(sources: &[(Source, i64)]) -> Responses {
        let missing = sources.iter().map(|&(source, next)| Missing {
            source,
            next: Offset(next),
            transactions: Transactions::Unknown,
        });
        Responses {
            missing: missing.collect(),
            ..Responses::default()
        }
    }

    fn with_records(mut responses: Responses) -> Responses {
        let mut builder = BatchBuilder::new(Offset(10));
        builder.append(Timestamp(0), None, Some(b"x"), &[]);
        let batch = Batch::parse_first(&builder.build()).unwrap();
        responses.records = Some((SECOND, vec![batch]));
        responses
    }

    fn accepted_end(decision: Decision) -> Option<i64> {
        match decision {
            Decision::Accept(it) => Some(it.offsets.end.0),
            Decision::Fill { .. } | Decision::Wait => None,
        }
    }

    #[test]
    fn gap_is_accepted_up_to_lowest_record_once_all_sources_have_responded() {
        let all = [(FIRST, 25), (SECOND, 15), (Source::Store, 20)];
        assert_eq!(
            accepted_end(missing_in(&all).decide(&gap(false), false)),
            Some(15)
        );
        for omitted in 0..all.len() {
            let mut responses = missing_in(&all);
            responses.missing[omitted].transactions = Transactions::Pending;
            assert!(matches!(
                responses.decide(&gap(false), false),
                Decision::Wait
            ));
            responses.missing.remove(omitted);
            assert!(matches!(
                responses.decide(&gap(false), false),
                Decision::Wait
            ));
        }
    }

    #[test]
    fn accepted_loss_is_revoked_while_assigned_replica_is_absent() {
        let mut responses = missing_in(&[(FIRST, 20)]);
        assert!(!responses.revoke_accepted_loss(&gap(false)));
        assert_eq!(accepted_end(responses.decide(&gap(false), true)), Some(20));
        responses.absent.push(BrokerId(2));
        assert!(responses.revoke_accepted_loss(&gap(false)));
        assert!(matches!(
            responses.decide(&gap(false), true),
            Decision::Wait
        ));
    }

    #[test]
    fn records_take_precedence_over_accepted_loss() {
        for is_loss_accepted in [false, true] {
            let decision = with_records(missing_in(&[])).decide(&gap(false), is_loss_accepted);
            assert!(matches!(decision,
                Decision::Fill { fallback, .. } if fallback.is_some() == is_loss_accepted));
        }
    }

    #[test]
    fn compacted_gap_is_accepted_if_one_replica_has_it_too() {
        let mut responses = with_records(missing_in(&[(FIRST, 20)]));
        assert_eq!(accepted_end(responses.decide(&gap(true), false)), Some(20));
    }
}
