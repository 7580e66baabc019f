//! Decides whether there is an active controller, and which voters keep up with it.

use client::{BrokerReports, ClientError, Quorum, QuorumReplica, RegisteredBroker};

use crate::humanize;

/// A voter that has not fetched or caught up for this long is not counted toward the majority. A
/// healthy voter fetches at least every 500 ms.
const VOTER_TIMEOUT_MS: i64 = 3000;

/// The state of the controllers, combined from the responses of all brokers.
#[derive(Clone, Debug)]
pub enum QuorumStatus {
    Active(Quorum),
    /// Brokers respond, but none of them reaches an active controller.
    NoController,
    /// The cluster is Kafka in ZooKeeper mode, which has no quorum. Contains the controller ID from
    /// the Metadata response.
    NotSupported(i32),
    /// No broker responds, or the request is denied.
    Unknown(ClientError),
}

/// Returns whether a DescribeQuorum error means that the broker cannot reach an active controller.
/// In that case the broker either holds the request until it times out, or forwards a standby
/// controller's error.
pub(super) fn is_controller_unreachable(error: &ClientError) -> bool {
    error.is_retriable() || matches!(error, ClientError::TimedOut { .. })
}

impl QuorumStatus {
    /// Combines the brokers' reports. `metadata_controller` is the controller ID from a Metadata
    /// response, which is an arbitrary broker in KRaft mode.
    pub(super) fn from_reports(reports: &BrokerReports, metadata_controller: i32) -> Self {
        let results = || reports.values().flatten().map(|report| &report.quorum);
        // A deposed leader may not know of its successor yet.
        if let Some(quorum) = results().flatten().max_by_key(|quorum| quorum.epoch) {
            return Self::Active(quorum.clone());
        }
        let errors = || results().filter_map(|result| result.as_ref().err());
        if errors().any(ClientError::is_unsupported) {
            return match metadata_controller {
                ..0 => Self::NoController,
                controller => Self::NotSupported(controller),
            };
        }
        let other = errors().find(|error| !is_controller_unreachable(error));
        if other.is_none() && errors().next().is_some() {
            return Self::NoController;
        }
        match other.or_else(|| reports.values().find_map(|report| report.as_ref().err())) {
            Some(error) => Self::Unknown(error.clone()),
            None => Self::Unknown(ClientError::Protocol {
                context: "DescribeQuorum".to_owned(),
                reason: "all brokers are fenced".to_owned(),
            }),
        }
    }

    /// Removes observers that are not registered brokers and have stopped fetching. The leader
    /// keeps reporting a broker after it was unregistered.
    pub(super) fn remove_departed_observers(&mut self, brokers: &[RegisteredBroker]) {
        if let Self::Active(quorum) = self
            && let Some(now) = leader_time(quorum)
        {
            quorum.observers.retain(|observer| {
                let is_fetching = observer.last_fetch >= now.saturating_sub(VOTER_TIMEOUT_MS);
                is_fetching || brokers.iter().any(|member| member.broker.id == observer.id)
            });
        }
    }

    pub(super) fn description(&self) -> Option<&Quorum> {
        match self {
            Self::Active(quorum) => Some(quorum),
            Self::NoController | Self::NotSupported(_) | Self::Unknown(_) => None,
        }
    }

    /// Returns the active controller's ID, -1 if there is none, or `None` if it is unknown.
    pub(super) fn controller(&self) -> Option<i32> {
        match self {
            Self::Active(quorum) => Some(quorum.leader),
            Self::NoController => Some(-1),
            Self::NotSupported(controller) => Some(*controller),
            Self::Unknown(_) => None,
        }
    }

    /// Returns how many more voter failures the quorum tolerates, or `None` if it has no majority
    /// or the voters' fetch times are unknown.
    pub(super) fn failures_tolerated(&self) -> Option<usize> {
        let quorum = self.description()?;
        leader_time(quorum)?;
        let current = voters_in(quorum, VoterState::Current).len();
        current.checked_sub(quorum.voters.len() / 2 + 1)
    }

    /// Formats [`Self::failures_tolerated`] as a line of output.
    pub fn tolerance_as_text(&self) -> String {
        let is_known = matches!(self, Self::NoController) || self.has_fetch_times();
        let count = match self.failures_tolerated() {
            Some(count) => count.to_string(),
            None if is_known => "none (no working majority)".to_owned(),
            None => "unknown".to_owned(),
        };
        format!("Controller failures tolerated: {count}\n")
    }

    /// Returns whether the voters' fetch times are known. ZooKeeper mode and Kafka versions before
    /// 3.3 do not report them.
    pub(super) fn has_fetch_times(&self) -> bool {
        self.description().and_then(leader_time).is_some()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum VoterState {
    Current,
    /// Not fetching from the leader.
    Silent,
    /// Fetching, but missing committed records.
    Lagging,
    /// Fetching, but not accepting connections at its address, so it cannot vote.
    Unreachable,
}

/// Describes the controllers that belong to a second quorum, if there are any.
pub(super) fn conflict_finding(quorum: &Quorum) -> Option<String> {
    (!quorum.conflicting.is_empty()).then(|| {
        format!(
            "second quorum: the metadata of {} conflicts with that of the active controller {}; \
             stop the side that is wrong, and run `highwater storage rejoin -c FILE` there",
            humanize::nodes("controller", &quorum.conflicting),
            quorum.leader
        )
    })
}

/// Describes the node IDs that two controllers use.
pub(super) fn duplicate_findings(quorum: &Quorum) -> impl Iterator<Item = String> {
    quorum.duplicates.iter().map(|id| {
        format!(
            "duplicate controller: two running processes have node.id={id}, which can lose \
             metadata; stop the copy"
        )
    })
}

impl VoterState {
    pub(super) fn of(voter: &QuorumReplica, quorum: &Quorum) -> Self {
        let now = leader_time(quorum);
        let is_old = |time: i64| now.is_some_and(|now| time < now.saturating_sub(VOTER_TIMEOUT_MS));
        if voter.log_end_offset < 0 || is_old(voter.last_fetch) {
            Self::Silent
        } else if voter.log_end_offset < quorum.high_watermark && is_old(voter.last_caught_up) {
            Self::Lagging
        } else if quorum.unreachable.contains(&voter.id) {
            Self::Unreachable
        } else {
            Self::Current
        }
    }
}

/// Returns the IDs of the voters in `state`.
pub(super) fn voters_in(quorum: &Quorum, state: VoterState) -> Vec<i32> {
    let voters = quorum
        .voters
        .iter()
        .filter(|it| VoterState::of(it, quorum) == state);
    voters.map(|voter| voter.id).collect()
}

/// Returns the leader's clock at the time of the response, which the leader reports as its own last
/// fetch time. Using it keeps comparisons independent of this machine's clock.
fn leader_time(quorum: &Quorum) -> Option<i64> {
    let leader = quorum.voters.iter().find(|it| it.id == quorum.leader)?;
    Some(leader.last_fetch).filter(|time| *time >= 0)
}
