//! Builds the warning that lists unresponsive voters while the quorum has no leader.

use std::collections::BTreeMap;
use std::time::Duration;

use environment::{CallError, Endpoint};
use types::{BrokerId, Instant};

/// Delay before the first warning. A normal election is faster, even if nodes start one after
/// another.
const WARNING_DELAY: Duration = Duration::from_secs(3);
/// Interval between repeated warnings.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug)]
pub(super) struct QuorumStatus {
    pub(super) has_leader: bool,
    pub(super) is_log_empty: bool,
}

/// Tracks the voters whose last request failed, and when the next warning is due.
#[derive(Debug, Default)]
pub(super) struct MissingVoters {
    failures: BTreeMap<BrokerId, CallError>,
    next_warning_at: Option<Instant>,
}

impl MissingVoters {
    pub(super) fn record_result(&mut self, voter: BrokerId, failure: Option<&CallError>) {
        match failure {
            Some(failure) => self.failures.insert(voter, failure.clone()),
            None => self.failures.remove(&voter),
        };
    }

    /// Returns the warning to log, if one is due.
    pub(super) fn poll_warning(
        &mut self,
        now: Instant,
        status: QuorumStatus,
        voters: &BTreeMap<BrokerId, Endpoint>,
    ) -> Option<String> {
        if status.has_leader {
            self.next_warning_at = None;
            return None;
        }
        let log_at = *self.next_warning_at.get_or_insert(now + WARNING_DELAY);
        if now < log_at {
            return None;
        }
        self.next_warning_at = Some(now + WARNING_INTERVAL);
        let missing: Vec<_> = self
            .failures
            .iter()
            .filter_map(|(voter, failure)| {
                let endpoint = voters.get(voter)?;
                let reason = match failure {
                    CallError::Refused => "refuses connections",
                    CallError::Disconnected => "cannot be reached",
                    CallError::TimedOut => "does not respond in time",
                    CallError::Unsupported => {
                        "has no request version in common with this controller"
                    }
                };
                Some(format!("controller {voter} at {endpoint} {reason}"))
            })
            .collect();
        let needed = match status.is_log_empty {
            true => {
                "The first election of a new cluster needs all controllers of \
                 controller.quorum.voters"
            }
            false => "An election needs a majority of controller.quorum.voters",
        };
        Some(match missing.is_empty() {
            true => format!(
                "this controller knows no leader, although no request to another voter has \
                 failed. Either the others have a leader that cannot reach this node: check that \
                 controller.quorum.voters is the same on all nodes, and has this node's current \
                 address. Or too many voters have an empty metadata log, and cannot vote until \
                 they have copied it. {needed}"
            ),
            false => format!(
                "the controllers cannot elect a leader: {}. {needed}",
                missing.join(", ")
            ),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unresponsive_voters_are_logged_until_leader_is_elected() {
        let voters: BTreeMap<_, _> = (1..=3)
            .map(|id| {
                let host = if id == 2 {
                    "::1".to_owned()
                } else {
                    format!("host-{id}")
                };
                (BrokerId(id), Endpoint { host, port: 9093 })
            })
            .collect();
        let mut missing = MissingVoters::default();
        let begin = Instant(0);
        let leaderless = QuorumStatus {
            has_leader: false,
            is_log_empty: true,
        };
        let elected = QuorumStatus {
            has_leader: true,
            ..leaderless
        };
        missing.record_result(BrokerId(1), Some(&CallError::Refused));
        missing.record_result(BrokerId(2), Some(&CallError::TimedOut));
        missing.record_result(BrokerId(1), None);
        let mut logged = Vec::new();
        for after in 0..40 {
            let now = begin + Duration::from_secs(after);
            if let Some(line) = missing.poll_warning(now, leaderless, &voters) {
                assert!(line.contains("controller 2 at [::1]:9093"), "{line}");
                assert!(
                    !line.contains("host-1") && !line.contains("host-3"),
                    "{line}"
                );
                logged.push(after);
            }
        }
        assert_eq!(logged, [3, 33]);
        let later = begin + Duration::from_secs(100);
        assert_eq!(missing.poll_warning(later, elected, &voters), None);
        assert_eq!(missing.poll_warning(later, leaderless, &voters), None);
    }
}
