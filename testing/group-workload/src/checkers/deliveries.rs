//! Checks the deliveries of one share partition.
//!
//! The group starts at the end of the log, so it must deliver every record from the lowest offset
//! that any member has received. A record is *lost* if the group stops delivering it although no
//! member has accepted or rejected it, and it cannot have reached the delivery limit.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// `group.share.delivery.count.limit`.
const DELIVERY_COUNT_MAX: usize = 10;
/// A record is delivered only when all records this far before it are complete. It is
/// `group.share.partition.max.record.locks` plus more than one batch.
const IN_FLIGHT_MAX: i64 = 110;
/// Maximum time between the failure of a request and its arrival at the broker.
const REQUEST_DELAY_MAX: Duration = Duration::from_secs(30);

/// A successful response to an acceptance or a rejection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Confirmation {
    pub(crate) broker: i32,
    pub(crate) at: Duration,
}

#[derive(Debug)]
struct DeliveredRecord {
    first_delivered_at: Duration,
    delivery_count: usize,
    /// Whether a broker may have applied an acceptance or a rejection.
    may_be_complete: bool,
    confirmation: Option<Confirmation>,
}

#[derive(Debug, Default)]
pub(crate) struct DeliveryChecker {
    delivered: BTreeMap<i64, DeliveredRecord>,
    /// The time when each acknowledged record was sent to the leader.
    produced_at: BTreeMap<i64, Duration>,
    /// The periods in which brokers may have delivered records that no member received.
    unanswered_fetches: Vec<Range<Duration>>,
    pub(crate) last_confirmed_at: Option<Duration>,
}

impl DeliveryChecker {
    pub(crate) fn on_produced(&mut self, offsets: Range<i64>, sent_at: Duration) {
        self.produced_at.extend(offsets.map(|it| (it, sent_at)));
    }

    pub(crate) fn on_unanswered_fetch(&mut self, sent_at: Duration, now: Duration) {
        let period = sent_at..now + REQUEST_DELAY_MAX;
        self.unanswered_fetches.push(period);
    }

    /// Records a delivery. Returns the record's confirmation if it precedes the fetch.
    pub(crate) fn on_delivered(
        &mut self,
        offset: i64,
        delivery_count: i16,
        fetch: Range<Duration>,
    ) -> Option<Confirmation> {
        let record = self.delivered.entry(offset).or_insert(DeliveredRecord {
            first_delivered_at: fetch.end,
            delivery_count: 0,
            may_be_complete: false,
            confirmation: None,
        });
        let delivery_count = usize::try_from(delivery_count).unwrap_or(0);
        record.delivery_count = record.delivery_count.max(delivery_count);
        record.confirmation.filter(|it| it.at < fetch.start)
    }

    /// Records an acceptance or a rejection that was confirmed, or whose outcome is unknown.
    pub(crate) fn on_completed(&mut self, offset: i64, confirmation: Option<Confirmation>) {
        if let Some(record) = self.delivered.get_mut(&offset) {
            record.may_be_complete = true;
            record.confirmation = record.confirmation.or(confirmation);
        }
        self.last_confirmed_at = self.last_confirmed_at.max(confirmation.map(|it| it.at));
    }

    fn expected_offsets(&self) -> Range<i64> {
        let Some(&first) = self.delivered.keys().next() else {
            return 0..0;
        };
        let produced = self.produced_at.keys().next_back();
        let last = produced.max(self.delivered.keys().next_back());
        first..last.map_or(first, |last| last + 1)
    }

    /// Returns whether the known deliveries and those in lost responses can add up to the limit.
    fn may_have_reached_limit(&self, offset: i64) -> bool {
        let produced = self.produced_at.range(..=offset).next_back();
        let start = produced.map_or(Duration::ZERO, |(_, at)| *at);
        let successor = self.delivered.range(offset + IN_FLIGHT_MAX..).next();
        let end = successor.map_or(Duration::MAX, |(_, it)| it.first_delivered_at);
        let fetches = self.unanswered_fetches.iter();
        let unseen_count = fetches.filter(|it| it.start <= end && start <= it.end);
        let known_count = self.delivered.get(&offset).map(|it| it.delivery_count);
        known_count.unwrap_or(0) + unseen_count.count() >= DELIVERY_COUNT_MAX
    }

    /// Returns the offsets that the group must still deliver.
    pub(crate) fn outstanding_offsets(&self) -> Vec<i64> {
        let is_complete = |it: &i64| self.delivered.get(it).is_some_and(|it| it.may_be_complete);
        let offsets = self.expected_offsets();
        let offsets = offsets.filter(|it| !is_complete(it) && !self.may_have_reached_limit(*it));
        offsets.collect()
    }

    /// Returns the number of records whose loss would be detected.
    pub(crate) fn checked_count(&self) -> usize {
        let offsets = self.expected_offsets();
        let offsets = offsets.filter(|it| !self.may_have_reached_limit(*it));
        offsets.count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(period: Range<u64>) -> Range<Duration> {
        Duration::from_secs(period.start)..Duration::from_secs(period.end)
    }

    #[test]
    fn records_from_first_delivery_on_are_outstanding_until_completed() {
        let mut checker = DeliveryChecker::default();
        checker.on_produced(0..5, Duration::ZERO);
        for offset in [1, 3] {
            checker.on_delivered(offset, 1, seconds(1..2));
        }
        checker.on_completed(3, None);
        assert_eq!(checker.outstanding_offsets(), [1, 2, 4]);
    }

    #[test]
    fn unanswered_fetches_count_towards_delivery_limit() {
        let mut checker = DeliveryChecker::default();
        checker.on_produced(0..2, Duration::ZERO);
        checker.on_produced(2..3, Duration::from_secs(60));
        checker.on_delivered(0, 9, seconds(1..2));
        checker.on_delivered(2, 9, seconds(61..62));
        checker.on_unanswered_fetch(Duration::from_secs(3), Duration::from_secs(4));
        assert_eq!(checker.outstanding_offsets(), [1, 2]);
    }

    #[test]
    fn only_fetch_sent_after_confirmation_is_a_redelivery() {
        let mut checker = DeliveryChecker::default();
        checker.on_delivered(0, 1, seconds(1..2));
        let at = Duration::from_secs(5);
        checker.on_completed(0, Some(Confirmation { broker: 1, at }));
        assert!(checker.on_delivered(0, 2, seconds(4..6)).is_none());
        assert!(checker.on_delivered(0, 2, seconds(6..7)).is_some());
    }
}
