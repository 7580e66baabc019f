//! Checks that transactions are atomic and that consumers receive only committed records.

use std::collections::BTreeMap;

use history::Value;

use super::{Ending, LEDGER, Ledger, Written};

impl Ledger {
    /// Compares the final read with the transaction outcomes, and returns the violations.
    // RENAME judge check
    pub(crate) fn judge(&self) -> Vec<String> {
        // RENAME found violations
        let mut found = self.contradictions.clone();
        let mut counts: BTreeMap<(Value, i32), usize> = BTreeMap::new();
        for (partition, records) in &self.last {
            for (_, value) in records {
                *counts.entry((*value, *partition)).or_default() += 1;
            }
        }
        let mut newest: BTreeMap<u32, Option<i64>> = BTreeMap::new();
        for written in &self.written {
            let is_there = self.judge_one(written, &counts, &mut found);
            let newest = newest.entry(written.value.0).or_default();
            if is_there && written.offset.is_some() {
                *newest = written.offset;
            }
        }
        for (number, offset) in &self.offsets {
            let expected = newest.get(number).copied().flatten();
            if *offset != expected {
                found.push(format!(
                    "offsets commit with the writes: the group of producer {number} is at {offset:?}, but its last committed transaction has {expected:?}"
                ));
            }
        }
        self.judge_delivered(&mut found);
        found
    }

    /// Checks that a transaction is atomic. Returns whether any of its records are visible.
    // RENAME judge_one check_transaction
    fn judge_one(
        &self,
        written: &Written,
        counts: &BTreeMap<(Value, i32), usize>,
        // RENAME found violations
        found: &mut Vec<String>,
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
        let is_right = match written.ending {
            Ending::Committed => all,
            Ending::Aborted => none,
            Ending::Unknown => all || none,
        };
        if !is_right {
            let seen: Vec<_> = written.counts.keys().map(|it| (*it, there(it))).collect();
            found.push(format!(
                "all or nothing: {written:?}, but its partitions have {seen:?}"
            ));
        }
        !none
    }

    /// Checks that the final read contains every delivered record.
    // RENAME judge_delivered check_delivered
    // RENAME found violations
    fn judge_delivered(&self, found: &mut Vec<String>) {
        for (partition, delivered) in &self.delivered {
            let last = self.last.get(partition).into_iter().flatten();
            let last: BTreeMap<i64, Value> = last.copied().collect();
            let gone = delivered
                .iter()
                .find(|(offset, value)| last.get(offset) != Some(value));
            if let Some((offset, value)) = gone {
                found.push(format!(
                    "read_committed: {LEDGER}-{partition} delivered {value:?} at offset {offset}, which is not committed"
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ledger(ending: Ending, there: &[(i32, i64)], offset: Option<i64>) -> Vec<String> {
        let value = Value(1, 7);
        let mut ledger = Ledger::default();
        ledger.written.push(Written {
            value,
            counts: BTreeMap::from([(0, 1), (1, 1)]),
            offset: Some(7),
            ending,
        });
        for (partition, at) in there {
            let records = ledger.last.entry(*partition).or_default();
            records.push((*at, value));
        }
        ledger.offsets.insert(1, offset);
        ledger.judge()
    }

    #[test]
    fn partially_visible_transaction_is_violation() {
        let whole = [(0, 3), (1, 4)];
        for (ending, there, offset, wrong) in [
            (Ending::Committed, &whole[..], Some(7), 0),
            (Ending::Committed, &whole[..1], Some(7), 1),
            (Ending::Committed, &[(0, 3), (0, 4), (1, 4)], Some(7), 1),
            (Ending::Committed, &whole[..], None, 1),
            (Ending::Aborted, &[], None, 0),
            (Ending::Aborted, &[], Some(7), 1),
            (Ending::Unknown, &whole[..], Some(7), 0),
            (Ending::Unknown, &[], None, 0),
            (Ending::Unknown, &whole[1..], Some(7), 1),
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
