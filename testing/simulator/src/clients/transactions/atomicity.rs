//! Checks that transactions are atomic and that consumers receive only committed records.

use std::collections::BTreeMap;

use history::Value;

use super::{FinishedTransaction, LEDGER, Ledger, TransactionOutcome};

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
        for written in &self.transactions {
            let is_there = self.check_transaction(written, &counts, &mut violations);
            let newest = newest.entry(written.value.0).or_default();
            if is_there && written.offset.is_some() {
                *newest = written.offset;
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
    // RENAME local there visible_count
    fn check_transaction(
        &self,
        written: &FinishedTransaction,
        counts: &BTreeMap<(Value, i32), usize>,
        violations: &mut Vec<String>,
    ) -> bool {
        let there = |partition: &i32| counts.get(&(written.value, *partition)).copied();
        let all = written
            .counts
            .iter()
            .all(|(partition, count)| there(partition) == Some(*count));
        let none = written
            .counts
            .keys()
            .all(|partition| there(partition).is_none());
        let is_right = match written.outcome {
            TransactionOutcome::Committed => all,
            TransactionOutcome::Aborted => none,
            TransactionOutcome::Unknown => all || none,
        };
        if !is_right {
            let seen: Vec<_> = written.counts.keys().map(|it| (*it, there(it))).collect();
            violations.push(format!(
                "all or nothing: {written:?}, but its partitions have {seen:?}"
            ));
        }
        !none
    }

    /// Checks that the final read contains every delivered record.
    fn check_delivered(&self, violations: &mut Vec<String>) {
        for (partition, delivered) in &self.delivered {
            let last = self.final_read.get(partition).into_iter().flatten();
            let last: BTreeMap<i64, Value> = last.copied().collect();
            let gone = delivered
                .iter()
                .find(|(offset, value)| last.get(offset) != Some(value));
            if let Some((offset, value)) = gone {
                violations.push(format!(
                    "read_committed: {LEDGER}-{partition} delivered {value:?} at offset {offset}, \
                     which is not committed"
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    // RENAME local there visible
    fn ledger(
        ending: TransactionOutcome,
        there: &[(i32, i64)],
        offset: Option<i64>,
    ) -> Vec<String> {
        let value = Value(1, 7);
        let mut ledger = Ledger::default();
        ledger.transactions.push(FinishedTransaction {
            value,
            counts: BTreeMap::from([(0, 1), (1, 1)]),
            offset: Some(7),
            outcome: ending,
        });
        for (partition, at) in there {
            let records = ledger.final_read.entry(*partition).or_default();
            records.push((*at, value));
        }
        ledger.offsets.insert(1, offset);
        ledger.check()
    }

    #[test]
    // RENAME local there visible
    fn partially_visible_transaction_is_violation() {
        let whole = [(0, 3), (1, 4)];
        for (ending, there, offset, wrong) in [
            (TransactionOutcome::Committed, &whole[..], Some(7), 0),
            (TransactionOutcome::Committed, &whole[..1], Some(7), 1),
            (
                TransactionOutcome::Committed,
                &[(0, 3), (0, 4), (1, 4)],
                Some(7),
                1,
            ),
            (TransactionOutcome::Committed, &whole[..], None, 1),
            (TransactionOutcome::Aborted, &[], None, 0),
            (TransactionOutcome::Aborted, &[], Some(7), 1),
            (TransactionOutcome::Unknown, &whole[..], Some(7), 0),
            (TransactionOutcome::Unknown, &[], None, 0),
            (TransactionOutcome::Unknown, &whole[1..], Some(7), 1),
        ] {
            let found = ledger(ending, there, offset);
            assert_eq!(
                found.len(),
                wrong,
                "{ending:?} {there:?} {offset:?}: {found:?}"
            );
        }
    }
}
// RENAME all written transaction
// RENAME all is_there is_visible
// RENAME all is_right is_atomic
// RENAME all seen visible
// RENAME all gone missing
// RENAME all ending outcome
// RENAME all whole complete
// RENAME all wrong expected
// RENAME all found violations
