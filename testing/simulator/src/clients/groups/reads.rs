//! Checks that fetched offsets are never lower than acknowledged commits, unless a stale
//! coordinator returned them.

use std::collections::BTreeMap;

use types::BrokerId;

/// The fetched offsets and the suspected violations.
///
/// A coordinator that is partitioned from the cluster cannot know that it was replaced, and returns
/// outdated offsets. This loses nothing, because it cannot accept commits either. An outdated read
/// is therefore only a suspected violation. Any up-to-date read clears it. It is confirmed if the
/// same broker accepts a commit, or if it is never cleared.
#[derive(Debug, Default)]
pub(super) struct CommittedReads {
    latest_offsets: BTreeMap<i32, i64>,
    suspicions: BTreeMap<BrokerId, Vec<String>>,
    /// Number of successful offset fetches.
    pub(super) count: u64,
}

impl CommittedReads {
    /// Checks the offsets that a broker returned. `acknowledged` has the commits acknowledged
    /// before the request was sent.
    pub(super) fn on_read(
        &mut self,
        from: BrokerId,
        offsets: &BTreeMap<i32, i64>,
        acknowledged: &BTreeMap<i32, i64>,
    ) {
        self.count += 1;
        let mut stale = Vec::new();
        for (partition, offset) in offsets {
            let latest = self.latest_offsets.entry(*partition).or_insert(-1);
            let committed = acknowledged.get(partition).copied().unwrap_or(-1);
            if *offset < *latest {
                stale.push(format!(
                    "partition {partition}: read {latest} first and {offset} later, from broker {}",
                    from.0
                ));
            }
            if *offset < committed {
                stale.push(format!(
                    "partition {partition}: {committed} was acknowledged, and {offset} read from \
                     broker {}",
                    from.0
                ));
            }
            *latest = (*latest).max(*offset);
        }
        match stale.is_empty() {
            true => self.suspicions.clear(),
            false => self.suspicions.entry(from).or_default().append(&mut stale),
        }
    }

    /// Handles a commit that a broker accepted. This proves that the broker is the coordinator, so
    /// its suspected violations are confirmed and returned.
    pub(super) fn on_commit(&mut self, broker: BrokerId) -> Vec<String> {
        self.suspicions.remove(&broker).unwrap_or_default()
    }

    /// Returns the suspected violations that have not been cleared.
    pub(super) fn unresolved_suspicions(&self) -> impl Iterator<Item = &String> {
        self.suspicions.values().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: BrokerId = BrokerId(1);
    const OTHER: BrokerId = BrokerId(2);

    fn at(offset: i64) -> BTreeMap<i32, i64> {
        BTreeMap::from([(0, offset)])
    }

    #[test]
    fn stale_coordinator_may_return_outdated_offsets() {
        let mut reads = CommittedReads::default();
        reads.on_read(ONE, &at(41), &at(41));
        reads.on_read(OTHER, &at(29), &at(41));
        assert!(reads.on_commit(ONE).is_empty());
        assert_eq!(reads.unresolved_suspicions().count(), 2);
        reads.on_read(ONE, &at(41), &at(41));
        assert_eq!(reads.unresolved_suspicions().count(), 0);
    }

    #[test]
    fn stale_read_is_a_violation_if_same_broker_later_accepts_a_commit() {
        let mut reads = CommittedReads::default();
        reads.on_read(OTHER, &at(29), &at(41));
        assert_eq!(reads.on_commit(OTHER).len(), 1);
    }

    #[test]
    fn stale_read_is_a_violation_if_no_up_to_date_read_follows() {
        let mut reads = CommittedReads::default();
        reads.on_read(ONE, &at(41), &at(41));
        reads.on_read(OTHER, &at(29), &at(40));
        reads.on_read(OTHER, &at(29), &at(41));
        assert_eq!(reads.unresolved_suspicions().count(), 4);
    }
}
