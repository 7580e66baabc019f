//! Checks that no two members own a partition, or the active task that reads it, at the same time.
//!
//! A member that is paused or disconnected still believes that it owns its partitions after the
//! coordinator has removed it, so belief alone is not ownership. A *tenure* starts when the member
//! receives a partition. It ends when the member releases the partition, or at the last time for
//! which the member has proof that the coordinator cannot have removed it, whichever is earlier. A
//! tenure without any proof is ignored.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Check, Report};
use crate::plan::Protocol;
use crate::topics::Partition;

#[derive(Clone, Copy, Debug)]
pub(crate) struct TenureId(usize);

#[derive(Debug)]
struct Tenure {
    partition: Partition,
    member: String,
    protocol: Protocol,
    start: Duration,
    proven_until: Option<Duration>,
    released_at: Option<Duration>,
}

impl Tenure {
    fn end(&self) -> Option<Duration> {
        let released_at = self.released_at.unwrap_or(Duration::MAX);
        Some(self.proven_until?.min(released_at))
    }
}

/// All tenures, in the order in which they started.
#[derive(Debug, Default)]
pub(crate) struct OwnershipChecker {
    tenures: Vec<Tenure>,
}

impl OwnershipChecker {
    pub(crate) fn start_tenure(
        &mut self,
        partition: Partition,
        member: &str,
        protocol: Protocol,
        now: Duration,
    ) -> TenureId {
        self.tenures.push(Tenure {
            partition,
            member: member.to_owned(),
            protocol,
            start: now,
            proven_until: None,
            released_at: None,
        });
        TenureId(self.tenures.len() - 1)
    }

    /// Records that the coordinator cannot have removed the member before `until`.
    pub(crate) fn extend_tenure(&mut self, id: TenureId, until: Duration) {
        let tenure = &mut self.tenures[id.0];
        tenure.proven_until = tenure.proven_until.max(Some(until));
    }

    pub(crate) fn end_tenure(&mut self, id: TenureId, now: Duration) {
        self.tenures[id.0].released_at = Some(now);
    }

    /// Compares each proven tenure with the previous one of its partition.
    pub(crate) fn check(&self, report: &mut Report) {
        let mut latest = BTreeMap::new();
        for tenure in &self.tenures {
            let Some(end) = tenure.end() else { continue };
            let Some((previous, previous_end)) = latest.insert(tenure.partition, (tenure, end))
            else {
                continue;
            };
            if tenure.start < previous_end {
                report.violations.push(format!(
                    "one owner per partition: {:?} member {} received {:?} at {:?}, but {:?} \
                     member {} owned it from {:?} to {previous_end:?}",
                    tenure.protocol,
                    tenure.member,
                    tenure.partition,
                    tenure.start,
                    previous.protocol,
                    previous.member,
                    previous.start
                ));
            }
            if previous.member != tenure.member {
                report.count(match tenure.protocol {
                    Protocol::Streams => Check::TaskHandover,
                    Protocol::Classic | Protocol::Consumer => Check::Handover,
                });
            }
            if previous.protocol != tenure.protocol {
                report.count(Check::HandoverBetweenProtocols);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARTITION: Partition = Partition {
        topic: "orders",
        index: 0,
        topic_id: None,
    };

    /// Checks a first tenure from 0 s and a second, proven tenure from 10 s.
    fn check_handover(proven_until: Option<u64>, released_at: Option<u64>) -> Report {
        let seconds = Duration::from_secs;
        let mut checker = OwnershipChecker::default();
        let first = checker.start_tenure(PARTITION, "a", Protocol::Classic, seconds(0));
        let second = checker.start_tenure(PARTITION, "b", Protocol::Consumer, seconds(10));
        checker.extend_tenure(second, seconds(20));
        if let Some(until) = proven_until {
            checker.extend_tenure(first, seconds(until));
        }
        if let Some(at) = released_at {
            checker.end_tenure(first, seconds(at));
        }
        let mut report = Report::default();
        checker.check(&mut report);
        report
    }

    #[test]
    fn overlapping_tenures_are_a_violation() {
        assert_eq!(check_handover(Some(11), None).violations.len(), 1);
        assert_eq!(check_handover(Some(15), Some(11)).violations.len(), 1);
    }

    #[test]
    fn tenure_ends_with_its_release_or_its_proof() {
        for report in [
            check_handover(Some(15), Some(9)),
            check_handover(Some(9), Some(15)),
        ] {
            assert_eq!(report.violations, [""; 0]);
            assert_eq!(report.counts[&Check::HandoverBetweenProtocols], 1);
        }
    }

    #[test]
    fn unproven_tenure_is_neither_checked_nor_counted() {
        let report = check_handover(None, Some(15));
        assert!(report.violations.is_empty() && report.counts.is_empty());
    }
}
