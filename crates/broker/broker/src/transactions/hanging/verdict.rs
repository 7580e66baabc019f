//! Decides from the coordinators' responses whether an open transaction is hanging.

use protocol::messages::describe_transactions::TransactionState;
use types::{PartitionIndex, ProducerEpoch, ProducerId};

use super::unfiltered::{COMMITTED_WITH_EPOCH_BUMP, UNRECONCILED};

/// The state of one transactional id, as its coordinator reported it.
pub(super) struct TransactionDescription {
    pub(super) state: TransactionState,
    /// The coordinator confirmed that it omitted no topic.
    pub(super) is_unfiltered: bool,
}

/// The responses of all coordinators to one lookup.
#[derive(Default)]
pub(super) struct Evidence {
    pub(super) descriptions: Vec<TransactionDescription>,
    /// At least one coordinator did not confirm that it listed every transactional id.
    pub(super) may_omit_ids: bool,
}

/// The conclusion about a transaction that is open in a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Verdict {
    /// Its coordinator will end it.
    Open,
    /// The responses may be incomplete and prove nothing.
    Inconclusive,
    /// No coordinator will end it.
    Hanging { committed: bool },
}

const ABORT: Verdict = Verdict::Hanging { committed: false };

impl Evidence {
    /// Returns the verdict on the transaction that a producer has open in a partition.
    pub(super) fn verdict(
        &self,
        partition: (&str, PartitionIndex),
        producer_id: ProducerId,
        epoch: ProducerEpoch,
    ) -> Verdict {
        let descriptions = self.descriptions.iter();
        let mut matching = descriptions.filter(|it| it.state.producer_id == producer_id.0);
        match (matching.next(), matching.next()) {
            (Some(description), None) => description.verdict(partition, epoch),
            (None, _) if !self.may_omit_ids => ABORT,
            // A producer id belongs to one transactional id, so two entries contradict each other.
            _ => Verdict::Inconclusive,
        }
    }
}

impl TransactionDescription {
    fn verdict(&self, (topic, partition): (&str, PartitionIndex), epoch: ProducerEpoch) -> Verdict {
        let state = &self.state;
        if state.transaction_state == UNRECONCILED {
            return Verdict::Inconclusive;
        }
        // A coordinator commits an epoch before the producer learns it. If the coordinator has only
        // an older epoch, it has lost records in an unclean election and will never end this
        // transaction.
        if state.producer_epoch < epoch.0 {
            return ABORT;
        }
        match &*state.transaction_state {
            // The producer has begun a newer transaction. Abort the old one now, or the newer
            // transaction's marker would end both.
            "Ongoing" if state.producer_epoch > epoch.0 => ABORT,
            "Ongoing" => match state.topics.iter().find(|it| it.topic == topic) {
                Some(topic) if topic.partitions.contains(&partition.0) => Verdict::Open,
                // ACLs may hide a whole topic (never a single partition), so this proves nothing.
                None if !self.is_unfiltered => Verdict::Inconclusive,
                _ => ABORT,
            },
            // Without an epoch bump, `CompleteCommit` does not prove that this transaction
            // committed. It may refer to a later transaction in the same epoch or, after a producer
            // restart, in the next one.
            "Empty" | "CompleteAbort" | "CompleteCommit" | "Dead" => ABORT,
            COMMITTED_WITH_EPOCH_BUMP => Verdict::Hanging {
                committed: epoch.0.checked_add(1) == Some(state.producer_epoch),
            },
            _ => Verdict::Open,
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::messages::describe_transactions::TopicData;

    use super::*;

    /// The state of producer 7, with these partitions of topic `t`.
    fn state(name: &str, epoch: i16, partitions: &[i32]) -> TransactionState {
        let topic = (!partitions.is_empty()).then(|| TopicData {
            topic: "t".into(),
            partitions: partitions.to_vec(),
        });
        TransactionState {
            transaction_state: name.into(),
            producer_id: 7,
            producer_epoch: epoch,
            topics: topic.into_iter().collect(),
            ..TransactionState::default()
        }
    }

    /// The verdict on the transaction of producer 7 with epoch 4 in partition `t-1`.
    fn verdict(is_unfiltered: bool, states: &[TransactionState]) -> Verdict {
        let describe = |state: &TransactionState| TransactionDescription {
            state: state.clone(),
            is_unfiltered,
        };
        let evidence = Evidence {
            descriptions: states.iter().map(describe).collect(),
            may_omit_ids: !is_unfiltered,
        };
        evidence.verdict(("t", PartitionIndex(1)), ProducerId(7), ProducerEpoch(4))
    }

    #[test]
    fn transaction_missing_from_filtered_response_is_not_aborted() {
        for states in [&[][..], &[state("Ongoing", 4, &[])]] {
            assert_eq!(verdict(true, states), ABORT);
            assert_eq!(verdict(false, states), Verdict::Inconclusive);
        }
    }

    #[test]
    fn verdict_for_reported_transaction_does_not_depend_on_filtering() {
        for (state, expected) in [
            (state("Ongoing", 4, &[0, 1]), Verdict::Open),
            (state("Ongoing", 4, &[0]), ABORT),
            (state("Ongoing", 5, &[1]), ABORT),
            (state("PrepareCommit", 5, &[]), Verdict::Open),
            (state("PrepareCommit", 3, &[1]), ABORT),
            (state(UNRECONCILED, 3, &[]), Verdict::Inconclusive),
            (state("CompleteAbort", 5, &[]), ABORT),
            (state("CompleteCommit", 3, &[]), ABORT),
            (state("CompleteCommit", 6, &[]), ABORT),
        ] {
            for is_unfiltered in [false, true] {
                let actual = verdict(is_unfiltered, std::slice::from_ref(&state));
                assert_eq!(actual, expected, "{state:?}");
            }
        }
    }

    #[test]
    fn hanging_transaction_commits_only_if_epoch_bump_proves_commit() {
        for (name, epoch, committed) in [
            (COMMITTED_WITH_EPOCH_BUMP, 5, true),
            (COMMITTED_WITH_EPOCH_BUMP, 4, false),
            (COMMITTED_WITH_EPOCH_BUMP, 6, false),
            ("CompleteCommit", 4, false),
            ("CompleteCommit", 5, false),
        ] {
            let actual = verdict(true, &[state(name, epoch, &[])]);
            assert_eq!(actual, Verdict::Hanging { committed }, "{name} {epoch}");
        }
    }

    #[test]
    fn contradictory_descriptions_are_inconclusive() {
        let states = [state("CompleteCommit", 3, &[]), state("Ongoing", 4, &[1])];
        assert_eq!(verdict(true, &states), Verdict::Inconclusive);
    }
}
