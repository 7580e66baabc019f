//! Checks that transactions are atomic and that consumers receive only committed records.

use std::collections::BTreeMap;

use history::Value;

use super::{FinishedTransaction, LEDGER_TOPIC, Ledger, TransactionOutcome};

impl Ledger {
    /// Compares the final read with the transaction outcomes, and returns the violations.
    pub(crate) fn check(&self) -> Vec<String> {
        let mut violations = self.contradictions.clone();
        let mut counts: BTreeMap<(Value, i32), usize> = BTreeMap::new();
        for (partition, records) in &self.final_read {
            for (_, value) in records {
                *counts.entry((*value, *partition)).or_default() += 1;
            }
        }
        let mut newest: BTreeMap<u32, Option<i64>> = BTreeMap::new();
        for transaction in &self.transactions {
            let is_visible = self.check_transaction(transaction, &counts, &mut violations);
            let newest = newest.entry(transaction.value.0).or_default();
            if is_visible && transaction.offset.is_some() {
                *newest = transaction.offset;
            }
        }
        for (number, offset) in &self.offsets {
            let expected = newest.get(number).copied().flatten();
            if *offset != expected {
                violations.push(format!(
                    "offsets commit with the writes: the group of producer {number} is at \
                     {offset:?}, but its last committed transaction has {expected:?}"
                ));
            }
        }
        self.check_delivered(&mut violations);
        violations
    }

    /// Checks that a transaction is atomic. Returns whether any of its records are visible.
    fn check_transaction(
        &self,
        transaction: &FinishedTransaction,
        counts: &BTreeMap<(Value, i32), usize>,
        violations: &mut Vec<String>,
    ) -> bool {
        let visible_count = |partition: &i32| counts.get(&(transaction.value, *partition)).copied();
        let all = transaction
            .counts
            .iter()
            .all(|(partition, count)| visible_count(partition) == Some(*count));
        let none = transaction
            .counts
            .keys()
            .all(|partition| visible_count(partition).is_none());
        let is_atomic = match transaction.outcome {
            TransactionOutcome::Committed => all,
            TransactionOutcome::Aborted => none,
            TransactionOutcome::Unknown => all || none,
        };
        if !is_atomic {
            let visible: Vec<_> = transaction
                .counts
                .keys()
                .map(|it| (*it, visible_count(it)))
                .collect();
            violations.push(format!(
                "all or nothing: {transaction:?}, but its partitions have {visible:?}"
            ));
        }
        !none
    }

    /// Checks that the final read contains every delivered record.
    fn check_delivered(&self, violations: &mut Vec<String>) {
        for (partition, delivered) in &self.delivered {
            let last = self.final_read.get(partition).into_iter().flatten();
            let last: BTreeMap<i64, Value> = last.copied().collect();
            let missing = delivered
                .iter()
                .find(|(offset, value)| last.get(offset) != Some(value));
            if let Some((offset, value)) = missing {
                violations.push(format!(
                    "read_committed: {LEDGER_TOPIC}-{partition} delivered {value:?} at offset \
                     {offset}, which is not committed"
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ledger(
        outcome: TransactionOutcome,
        visible: &[(i32, i64)],
        offset: Option<i64>,
    ) -> Vec<String> {
        let value = Value(1, 7);
        let mut ledger = Ledger::default();
        ledger.transactions.push(FinishedTransaction {
            value,
            counts: BTreeMap::from([(0, 1), (1, 1)]),
            offset: Some(7),
            outcome,
        });
        for (partition, at) in visible {
            let records = ledger.final_read.entry(*partition).or_default();
            records.push((*at, value));
        }
        ledger.offsets.insert(1, offset);
        ledger.check()
    }

    #[test]
    fn partially_visible_transaction_is_violation() {
        let complete = [(0, 3), (1, 4)];
        for (outcome, visible, offset, expected) in [
            (TransactionOutcome::Committed, &complete[..], Some(7), 0),
            (TransactionOutcome::Committed, &complete[..1], Some(7), 1),
            (
                TransactionOutcome::Committed,
                &[(0, 3), (0, 4), (1, 4)],
                Some(7),
                1,
            ),
            (TransactionOutcome::Committed, &complete[..], None, 1),
            (TransactionOutcome::Aborted, &[], None, 0),
            (TransactionOutcome::Aborted, &[], Some(7), 1),
            (TransactionOutcome::Unknown, &complete[..], Some(7), 0),
            (TransactionOutcome::Unknown, &[], None, 0),
            (TransactionOutcome::Unknown, &complete[1..], Some(7), 1),
        ] {
            let violations = ledger(outcome, visible, offset);
            assert_eq!(
                violations.len(),
                expected,
                "{outcome:?} {visible:?} {offset:?}: {violations:?}"
            );
        }
    }
}
