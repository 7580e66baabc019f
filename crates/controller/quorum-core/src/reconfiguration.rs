//! Changes of the voter set (KIP-853).
//!
//! A voter set takes effect on each member as soon as it is in that member's log, and is reverted
//! if it is truncated. This is safe because a leader adds or removes one voter at a time, and only
//! after it has committed both a record of its own epoch and the previous change.

use types::{BrokerId, DirectoryId, Instant, Offset};

use crate::quorum::Role;
use crate::{LogView, Quorum, ReplicaKey, VoterSet};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum VoterChange {
    Add(ReplicaKey),
    Remove(ReplicaKey),
}

/// The reason why the voter set cannot be changed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ChangeError {
    /// This member is not the leader, or has not committed a record of its epoch.
    NotLeader,
    /// The voters come from the settings.
    StaticQuorum,
    /// The previous change is not committed.
    ChangeInProgress,
    /// This voter already has the ID.
    Duplicate(ReplicaKey),
    NotFound,
    LastVoter,
    /// This replica fetches without a directory ID, so it runs a release that ignores changes.
    OlderRelease(BrokerId),
    /// The new voter is not fetching.
    NotFetching,
    /// The new voter is fetching, but lacks this many committed records.
    Lagging(i64),
    /// Without these silent or lagging voters, the new set has no majority.
    NoMajority(Vec<BrokerId>),
}

impl ChangeError {
    /// Returns whether the next fetches may resolve the error.
    #[must_use]
    pub fn awaits_fetches(&self) -> bool {
        matches!(
            self,
            Self::NotFetching | Self::Lagging(_) | Self::NoMajority(_)
        )
    }
}

impl Quorum {
    /// Returns the latest voter set of the log, or the configured one if the log has none.
    #[must_use]
    pub fn voters(&self) -> &VoterSet {
        &self.voters
    }

    /// Returns whether the voters come from the log.
    #[must_use]
    pub fn is_dynamic(&self) -> bool {
        self.voters_offset.is_some()
    }

    #[must_use]
    pub fn is_voter(&self) -> bool {
        self.voters.contains(self.settings.key())
    }

    #[must_use]
    pub fn is_sole_voter(&self) -> bool {
        self.voters.len() == 1 && self.is_voter()
    }

    /// Returns whether the current voter set is known to be committed.
    #[must_use]
    pub fn are_voters_committed(&self) -> bool {
        let committed = self.high_watermark.unwrap_or(Offset::ZERO);
        self.voters_offset.is_none_or(|offset| offset < committed)
    }

    /// Returns whether this member may become the leader. A removed voter may until its removal is
    /// committed, because it can be the only member that has the record.
    pub(crate) fn may_campaign(&self) -> bool {
        self.is_voter() || self.was_voter && !self.are_voters_committed()
    }

    pub(crate) fn other_voters(&self) -> Vec<BrokerId> {
        let others = self.voters.ids();
        others.filter(|id| *id != self.settings.node).collect()
    }

    /// Returns a voter's directory ID, which is zero in a static quorum.
    pub(crate) fn directory_of(&self, voter: BrokerId) -> DirectoryId {
        (self.voters.get(voter)).map_or(DirectoryId::ZERO, |it| it.directory)
    }

    /// Applies the log's latest voter set.
    pub(crate) fn reload_voters(&mut self, now: Instant, log: &dyn LogView) {
        let (latest, earlier) = log.voter_sets().split_last().unzip();
        let offset = latest.map(|(offset, _)| *offset);
        let voters = latest.map_or(&self.settings.voters, |(_, voters)| voters);
        if offset == self.voters_offset && *voters == self.voters {
            return;
        }
        if self.is_leader() {
            assert!(
                *voters == self.voters || self.check_may_write_voters().is_ok(),
                "the voters changed before the previous change or the epoch was committed"
            );
            assert!(voters.overlaps(&self.voters), "several voters changed");
        }
        let previous = earlier.and_then(<[_]>::last);
        self.was_voter = previous.is_some_and(|(_, set)| set.contains(self.settings.key()));
        (self.voters, self.voters_offset) = (voters.clone(), offset);
        if let Role::Leader(leader) = &mut self.role {
            leader.set_voters(self.settings.node, &self.voters, now);
        }
    }

    /// Checks that this member may append a voter set, even one with unchanged members.
    pub fn check_may_write_voters(&self) -> Result<(), ChangeError> {
        if self.established_epoch().is_none() {
            return Err(ChangeError::NotLeader);
        }
        if !self.are_voters_committed() {
            return Err(ChangeError::ChangeInProgress);
        }
        Ok(())
    }

    /// Checks that a change is safe, and that the new set can commit it. Only replicas that have
    /// caught up after `since` count as alive.
    pub fn check_change(&self, change: VoterChange, since: Instant) -> Result<(), ChangeError> {
        self.check_may_write_voters()?;
        let Role::Leader(leader) = &self.role else {
            return Err(ChangeError::NotLeader);
        };
        if !self.is_dynamic() {
            return Err(ChangeError::StaticQuorum);
        }
        let voters = self.voters_after(change)?;
        let (VoterChange::Add(subject) | VoterChange::Remove(subject)) = change;
        let recently = since - self.settings.fetch_timeout;
        if let Some(id) = leader.replica_without_directory(subject.id, recently) {
            return Err(ChangeError::OlderRelease(id));
        }
        // Kafka does not fetch while it waits for the response to its own request to join.
        let is_alive = |replica: ReplicaKey| {
            let since = if replica == subject { recently } else { since };
            let progress = leader.progress_of(replica);
            replica == self.settings.key() || progress.is_some_and(|it| it.had_committed(since))
        };
        if change == VoterChange::Add(subject) && !is_alive(subject) {
            let progress = leader.progress_of(subject);
            let progress = progress.filter(|it| it.last_fetch >= Some(recently));
            let committed = self.high_watermark.unwrap_or(Offset::ZERO);
            return Err(progress.map_or(ChangeError::NotFetching, |it| {
                ChangeError::Lagging(committed.0 - it.position.unwrap_or(Offset::ZERO).0)
            }));
        }
        let missing = Vec::from_iter(voters.keys().filter(|it| !is_alive(*it)).map(|it| it.id));
        if voters.len() - missing.len() < voters.majority() {
            return Err(ChangeError::NoMajority(missing));
        }
        Ok(())
    }

    /// Returns the other voters that have not caught up after `since` with a release that supports
    /// changes. Returns all of them if this member is not the leader.
    #[must_use]
    pub fn unconfirmed_voters(&self, since: Instant) -> Vec<BrokerId> {
        let is_confirmed = |voter: ReplicaKey| match &self.role {
            Role::Leader(leader) => (leader.progress_of(voter))
                .is_some_and(|it| it.had_committed(since) && !it.omits_directory),
            _ => false,
        };
        let others = self.voters.keys().filter(|it| it.id != self.settings.node);
        others
            .filter(|it| !is_confirmed(*it))
            .map(|it| it.id)
            .collect()
    }

    fn voters_after(&self, change: VoterChange) -> Result<VoterSet, ChangeError> {
        let voters = self.voters.keys();
        match change {
            VoterChange::Add(new) => match self.voters.get(new.id) {
                Some(existing) => Err(ChangeError::Duplicate(existing)),
                None => Ok(voters.chain([new]).collect()),
            },
            VoterChange::Remove(old) if self.voters.get(old.id) != Some(old) => {
                Err(ChangeError::NotFound)
            }
            VoterChange::Remove(_) if self.voters.len() == 1 => Err(ChangeError::LastVoter),
            VoterChange::Remove(old) => Ok(voters.filter(|it| *it != old).collect()),
        }
    }
}
