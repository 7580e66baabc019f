//! Names the voters in the log that do not answer while the quorum has no leader.

use std::collections::BTreeMap;
use std::time::Duration;

use environment::{CallError, Endpoint};
use types::{BrokerId, Instant};

/// An election takes less, also where nodes are started one after the other.
const ELECTION_TAKES: Duration = Duration::from_secs(3);
/// The same is logged again after this time.
const LOGGED_AGAIN_AFTER: Duration = Duration::from_secs(30);

/// Which voters did not answer last, and since when nobody leads.
#[derive(Debug, Default)]
pub(super) struct MissingVoters {
    failures: BTreeMap<BrokerId, CallError>,
    log_at: Option<Instant>,
}

impl MissingVoters {
    /// A call to a voter has ended.
    pub(super) fn called(&mut self, voter: BrokerId, failure: Option<&CallError>) {
        match failure {
            Some(failure) => self.failures.insert(voter, failure.clone()),
            None => self.failures.remove(&voter),
        };
    }

    /// Looks at the quorum; what is to be logged now. `is_new` says that the log is empty.
    pub(super) fn look(
        &mut self,
        now: Instant,
        has_leader: bool,
        is_new: bool,
        voters: &BTreeMap<BrokerId, Endpoint>,
    ) -> Option<String> {
        if has_leader {
            self.log_at = None;
            return None;
        }
        let log_at = *self.log_at.get_or_insert(now + ELECTION_TAKES);
        if now < log_at {
            return None;
        }
        self.log_at = Some(now + LOGGED_AGAIN_AFTER);
        let missing: Vec<_> = self
            .failures
            .iter()
            .filter_map(|(voter, failure)| {
                let endpoint = voters.get(voter)?;
                let why = match failure {
                    CallError::Refused => "refuses connections",
                    CallError::Disconnected => "cannot be reached",
                    CallError::TimedOut => "does not answer in time",
                    CallError::Unsupported => "has no version of a request in common with this one",
                };
                Some(format!("controller {voter} at {endpoint} {why}"))
            })
            .collect();
        let needed = match is_new {
            true => {
                "The first election of a new cluster needs all controllers of controller.quorum.voters"
            }
            false => "An election needs a majority of controller.quorum.voters",
        };
        Some(match missing.is_empty() {
            true => format!(
                "this controller knows no leader, although no request to another voter has failed. Either the others have a leader \
                 that cannot reach this node: check that controller.quorum.voters is the same on all nodes, and has this node's \
                 current address. Or too many voters have an empty metadata log, and cannot vote until they have copied it. {needed}"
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
    fn voters_that_do_not_answer_are_named_until_somebody_leads() {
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
        missing.called(BrokerId(1), Some(&CallError::Refused));
        missing.called(BrokerId(2), Some(&CallError::TimedOut));
        missing.called(BrokerId(1), None);
        let mut logged = Vec::new();
        for after in 0..40 {
            let now = begin + Duration::from_secs(after);
            if let Some(line) = missing.look(now, false, true, &voters) {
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
        assert_eq!(missing.look(later, true, true, &voters), None);
        assert_eq!(missing.look(later, false, true, &voters), None);
    }
}
