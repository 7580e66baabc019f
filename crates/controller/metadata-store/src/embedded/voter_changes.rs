//! The leader's side of changing the voters: adding, removing and updating one, and making a static
//! quorum dynamic.
//!
//! A change is written only after the voters that must commit it have fetched again, so that a
//! voter that has just died is not counted.

use std::collections::BTreeMap;
use std::task::Poll;
use std::time::Duration;

use protocol::ErrorCode;
use quorum_core::{ChangeError, ReplicaKey, VoterChange};
use types::{BrokerId, Instant, LeaderEpoch, Now, Offset};

use super::voter_records::{DYNAMIC_KRAFT_VERSION, version_record, voters_record};
use super::{AddressChecks, ChangeRejection, Embedded, Voter};
use crate::Effects;

/// Time to wait for the voters' next fetches, which is three of their long polls.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_millis(1500);
const LISTENERS_MAX: usize = 16;
/// Maximum length of a listener's name or host, which is that of a DNS name.
const NAME_BYTES_MAX: usize = 255;

/// A requested change of the voter set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum VoterRequest {
    Add {
        voter: Voter,
        /// If false, the request completes as soon as its record is appended.
        waits_for_commit: bool,
    },
    Remove(ReplicaKey),
    /// Sets `kraft.version` to 1.
    MakeDynamic {
        validate_only: bool,
    },
}

#[derive(Debug)]
struct PendingChange {
    request: VoterRequest,
    epoch: LeaderEpoch,
    began_at: Instant,
    /// Whether a new address is being tested.
    awaits_probe: bool,
    /// The offset of the voter set, once it is appended.
    offset: Option<Offset>,
}

#[derive(Debug, Default)]
pub(super) struct VoterChanges {
    pending: Option<PendingChange>,
    result: Option<Result<(), ChangeRejection>>,
    /// What the voters of a static quorum have reported about themselves, and in which epoch.
    announced: BTreeMap<BrokerId, (LeaderEpoch, Voter)>,
}

impl VoterChanges {
    pub(super) fn next_deadline(&self) -> Instant {
        let waiting = (self.pending.as_ref()).filter(|it| it.offset.is_none() && !it.awaits_probe);
        waiting.map_or(Instant::NEVER, |it| it.began_at + CONFIRMATION_TIMEOUT)
    }
}

impl Embedded {
    /// Returns the finalized `kraft.version`.
    #[must_use]
    pub fn kraft_version(&self) -> i16 {
        match self.quorum.is_dynamic() {
            true => DYNAMIC_KRAFT_VERSION,
            false => 0,
        }
    }

    /// Starts a change. Unless it is rejected at once, [`Self::take_change_result`] returns its
    /// result later.
    pub fn begin_voter_change(
        &mut self,
        now: Now,
        request: VoterRequest,
        effects: &mut Effects,
    ) -> Result<(), ChangeRejection> {
        if self.failed || self.quorum.established_epoch().is_none() {
            return Err(ChangeRejection::not_leader());
        }
        if self.changes.pending.is_some() || self.changes.result.is_some() {
            return Err(ChangeRejection::in_progress());
        }
        if let VoterRequest::Add { voter, .. } = &request {
            self.check_voter(voter)?;
            match (self.quorum).check_change(VoterChange::Add(voter.key), now.instant) {
                Err(it) if !it.awaits_fetches() => return Err(ChangeRejection::of(&it, voter.key)),
                _ => {}
            }
        }
        self.address_checks = AddressChecks::default();
        self.changes.pending = Some(PendingChange {
            request,
            epoch: self.quorum.epoch(),
            began_at: now.instant,
            awaits_probe: false,
            offset: None,
        });
        self.execute_actions(now, Vec::new(), effects);
        Ok(())
    }

    /// Returns the result of the last change, once.
    pub fn take_change_result(&mut self) -> Option<Result<(), ChangeRejection>> {
        self.changes.result.take()
    }

    /// Checks that a voter's entry is valid, and includes this node's controller listener.
    fn check_voter(&self, voter: &Voter) -> Result<(), ChangeRejection> {
        let invalid = |message: String| ChangeRejection::new(ErrorCode::InvalidRequest, message);
        let (id, listeners) = (voter.key.id, &voter.listeners);
        if id < BrokerId(0) || voter.key.directory.is_reserved() {
            return Err(invalid(format!(
                "{id} with directory {} is not a valid voter. Use node.id and directory.id from \
                 its meta.properties.",
                voter.key.directory
            )));
        }
        let is_valid = |text: &str| {
            (1..=NAME_BYTES_MAX).contains(&text.len())
                && text.bytes().all(|it| it.is_ascii_graphic())
        };
        let mut names = listeners
            .iter()
            .flat_map(|it| [&it.name, &it.endpoint.host]);
        if listeners.len() > LISTENERS_MAX || !names.all(|it| is_valid(it)) {
            return Err(invalid(format!(
                "Controller {id} has {} listeners. A voter may have {LISTENERS_MAX}, with names \
                 and hosts of 1 to {NAME_BYTES_MAX} printable ASCII characters.",
                listeners.len()
            )));
        }
        let name = &self.settings.listener_name;
        let missing = || invalid(format!("Controller {id} has no listener named {name}."));
        voter.endpoint(name).map(drop).ok_or_else(missing)
    }

    fn complete_change(&mut self, result: Result<(), ChangeRejection>) {
        self.changes.pending = None;
        self.changes.result = Some(result);
    }

    /// Completes the pending change if its outcome is known. Returns a voter set to append.
    pub(super) fn poll_voter_changes(
        &mut self,
        now: Now,
        effects: &mut Effects,
    ) -> Option<Vec<Voter>> {
        let Some(pending) = &self.changes.pending else {
            let voters = self.voters_with_own_update()?;
            let is_reachable = self.poll_addresses(now, &voters, effects) == Poll::Ready(Ok(()));
            return is_reachable.then_some(voters);
        };
        let is_same_epoch = self.quorum.epoch() == pending.epoch;
        let is_committed = |offset| self.quorum.high_watermark() > Some(offset);
        let result = if is_same_epoch && pending.offset.is_some_and(is_committed) {
            Ok(())
        } else if self.failed || self.quorum.established_epoch() != Some(pending.epoch) {
            Err(ChangeRejection::not_leader())
        } else if pending.offset.is_some() {
            return None;
        } else {
            let (request, voters) = (pending.request.clone(), self.voters_after(pending));
            let untested = match &request {
                VoterRequest::Add { voter, .. } => std::slice::from_ref(voter),
                _ => voters.as_deref().unwrap_or_default(),
            };
            let probed = self.poll_addresses(now, untested, effects);
            self.changes.pending.as_mut()?.awaits_probe = probed.is_pending();
            match (probed, voters, request) {
                (Poll::Pending, ..) => return None,
                (Poll::Ready(Err(it)), _, VoterRequest::MakeDynamic { .. }) => Err(
                    ChangeRejection::new(ErrorCode::InvalidUpdateVersion, it.message),
                ),
                (Poll::Ready(Err(rejection)), ..) => Err(rejection),
                (_, Ok(_), VoterRequest::MakeDynamic { validate_only }) if validate_only => Ok(()),
                (_, Ok(voters), _) => return Some(voters),
                (_, Err((_, true)), _) if now.instant < self.changes.next_deadline() => {
                    return None;
                }
                (_, Err((rejection, _)), _) => Err(rejection),
            }
        };
        self.complete_change(result);
        None
    }

    /// Returns the new voter set, or a rejection and whether later fetches may resolve it.
    fn voters_after(&self, pending: &PendingChange) -> Result<Vec<Voter>, (ChangeRejection, bool)> {
        let check = |change: VoterChange, subject: ReplicaKey| {
            let checked = self.quorum.check_change(change, pending.began_at);
            checked
                .map_err(|it: ChangeError| (ChangeRejection::of(&it, subject), it.awaits_fetches()))
        };
        let mut voters = self.log.voters.latest().to_vec();
        match &pending.request {
            VoterRequest::Add { voter, .. } => {
                check(VoterChange::Add(voter.key), voter.key)?;
                voters.push(voter.clone());
            }
            VoterRequest::Remove(key) => {
                check(VoterChange::Remove(*key), *key)?;
                voters.retain(|it| it.key != *key);
            }
            VoterRequest::MakeDynamic { .. } => voters = self.announced_voters(pending.began_at)?,
        }
        voters.sort_by_key(|it| it.key);
        Ok(voters)
    }

    /// Returns the first voter set of a static quorum, if every voter has reported its entry.
    fn announced_voters(&self, since: Instant) -> Result<Vec<Voter>, (ChangeRejection, bool)> {
        if self.quorum.is_dynamic() {
            return Err((ChangeRejection::in_progress(), false));
        }
        let own = self.own_voter();
        if own.listeners.is_empty() {
            let message = "This controller has no listener for other controllers. Set \
                           controller.listener.names=CONTROLLER, add it to listeners and restart.";
            let rejection = ChangeRejection::new(ErrorCode::InvalidUpdateVersion, message);
            return Err((rejection, false));
        }
        let mut unconfirmed = self.quorum.unconfirmed_voters(since);
        let mut voters = vec![own];
        for id in self
            .quorum
            .voters()
            .ids()
            .filter(|it| *it != self.settings.node)
        {
            match self.changes.announced.get(&id) {
                Some((epoch, voter)) if *epoch == self.quorum.epoch() => voters.push(voter.clone()),
                _ if unconfirmed.contains(&id) => {}
                _ => unconfirmed.push(id),
            }
        }
        match unconfirmed.is_empty() {
            true => Ok(voters),
            false => Err((ChangeRejection::unconfirmed(&unconfirmed), true)),
        }
    }

    /// Returns the voter set with this leader's current listeners, if they differ from its entry.
    fn voters_with_own_update(&self) -> Option<Vec<Voter>> {
        if !self.quorum.is_dynamic() || self.quorum.check_may_write_voters().is_err() {
            return None;
        }
        let own = self.own_voter();
        self.voters_with_update(&own)
            .filter(|_| !own.listeners.is_empty())
    }

    /// Returns the voter set with `voter` in place of its entry, or `None` if nothing would change.
    fn voters_with_update(&self, voter: &Voter) -> Option<Vec<Voter>> {
        let mut voters = self.log.voters.latest().to_vec();
        let entry = voters
            .iter_mut()
            .find(|it| it.key == voter.key && *it != voter)?;
        entry.clone_from(voter);
        Some(voters)
    }

    fn append_voters(&mut self, now: Now, voters: &[Voter]) -> Result<(), super::EmbeddedError> {
        let version = (!self.quorum.is_dynamic()).then(version_record);
        let records = Vec::from_iter(version.into_iter().chain([voters_record(voters)]));
        let offset = self
            .log
            .append_control(self.quorum.epoch(), &records, now)?;
        let describe = |it: &Voter| match it.endpoint(&self.settings.listener_name) {
            Some(endpoint) => format!("{}@{endpoint}", it.key.id),
            None => it.key.id.to_string(),
        };
        tracing::info!(name: "the voters change", %offset,
            "changing the voters to {}", Vec::from_iter(voters.iter().map(describe)).join(","));
        if let Some(pending) = &mut self.changes.pending {
            pending.offset = Some(offset);
            if matches!(
                pending.request,
                VoterRequest::Add {
                    waits_for_commit: false,
                    ..
                }
            ) {
                self.complete_change(Ok(()));
            }
        }
        Ok(())
    }

    /// Handles a voter's report of its listeners and supported versions (UpdateRaftVoter).
    pub fn update_voter(
        &mut self,
        now: Now,
        epoch: LeaderEpoch,
        voter: Voter,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        if self.failed || self.quorum.established_epoch().is_none() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        match epoch.cmp(&self.quorum.epoch()) {
            std::cmp::Ordering::Less => return Err(ErrorCode::FencedLeaderEpoch),
            std::cmp::Ordering::Greater => return Err(ErrorCode::UnknownLeaderEpoch),
            std::cmp::Ordering::Equal => {}
        }
        self.check_voter(&voter).map_err(|it| it.code)?;
        let (lowest, highest) = voter.kraft_versions;
        if !(lowest..=highest).contains(&DYNAMIC_KRAFT_VERSION) {
            return Err(ErrorCode::InvalidRequest);
        }
        if !self.quorum.voters().contains(voter.key) || voter.key.id == self.settings.node {
            return Err(ErrorCode::VoterNotFound);
        }
        if !self.quorum.is_dynamic() {
            self.changes.announced.insert(voter.key.id, (epoch, voter));
        } else if let Some(voters) = self.voters_with_update(&voter) {
            if self.changes.pending.is_some()
                || !self.quorum.are_voters_committed()
                || self.poll_addresses(now, &voters, effects) != Poll::Ready(Ok(()))
            {
                return Err(ErrorCode::RequestTimedOut);
            }
            self.write_voters(now, &voters, effects);
        }
        self.execute_actions(now, Vec::new(), effects);
        Ok(())
    }

    /// Appends a voter set and applies it.
    pub(super) fn write_voters(&mut self, now: Now, voters: &[Voter], effects: &mut Effects) {
        if let Err(error) = self.append_voters(now, voters) {
            return self.fail(&error, effects);
        }
        let mut actions = Vec::new();
        (self.quorum).on_appended(now.instant, &self.log, &mut actions);
        self.execute_actions(now, actions, effects);
    }
}
