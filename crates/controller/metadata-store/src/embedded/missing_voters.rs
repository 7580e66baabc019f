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
    pub(super) is_dynamic: bool,
    pub(super) is_voter: bool,
}

/// Tracks the voters whose last request failed, and when the next warning is due.
#[derive(Debug, Default)]
pub(super) struct MissingVoters {
    failures: BTreeMap<BrokerId, CallError>,
    next_warning_at: Option<Instant>,
}

/// Completes a sentence whose subject is the node that a call failed to reach.
pub(super) fn describe_failure(failure: &CallError) -> &'static str {
    match failure {
        CallError::Refused => "refuses connections",
        CallError::Disconnected => "cannot be reached",
        CallError::TimedOut => "does not respond in time",
        CallError::Unsupported => "has no request version in common with this controller",
    }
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
        endpoint_of: impl Fn(BrokerId) -> Option<Endpoint>,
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
                let endpoint = endpoint_of(*voter)?;
                let reason = describe_failure(failure);
                Some(match *voter < BrokerId(0) {
                    true => format!("bootstrap server {endpoint} {reason}"),
                    false => format!("controller {voter} at {endpoint} {reason}"),
                })
            })
            .collect();
        if status.is_dynamic || !status.is_voter {
            return Some(dynamic_quorum_warning(status, &missing));
        }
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

fn dynamic_quorum_warning(status: QuorumStatus, missing: &[String]) -> String {
    let advice = match (status.is_voter, status.is_log_empty) {
        (true, true) => "The first election of a new cluster needs all initial controllers",
        (true, false) => {
            "An election needs a majority of the voters. If their addresses have changed, list the \
             new ones in controller.quorum.voters. If it is lost for good, see `highwater cluster \
             recover-quorum --help`"
        }
        (false, true) => {
            "This controller waits to join the cluster at controller.quorum.bootstrap.servers. To \
             start a new cluster instead, set controller.quorum.voters, or use `highwater storage \
             format`"
        }
        (false, false) => {
            "This controller is not a voter. Check controller.quorum.bootstrap.servers. A log from \
             a static quorum needs controller.quorum.voters instead"
        }
    };
    let missing = String::from_iter(missing.iter().map(|it| format!("; {it}")));
    format!("this controller knows no leader{missing}. {advice}")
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
        let endpoint_of = |id| voters.get(&id).cloned();
        let mut missing = MissingVoters::default();
        let begin = Instant(0);
        let leaderless = QuorumStatus {
            has_leader: false,
            is_log_empty: true,
            is_dynamic: false,
            is_voter: true,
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
            if let Some(line) = missing.poll_warning(now, leaderless, endpoint_of) {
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
        assert_eq!(missing.poll_warning(later, elected, endpoint_of), None);
        assert_eq!(missing.poll_warning(later, leaderless, endpoint_of), None);
    }
}
