//! Stores the vote and the membership in a disk job, and holds back the messages that depend on
//! them.
//!
//! One write is in flight at a time. Changes that arrive meanwhile are combined into the next one.
//! A request or response is released when all changes that preceded it are durable.

use std::io;
use std::mem;
use std::sync::Arc;

use environment::{Disk, File, Job, JobId, Output, Reply, RequestId};
use fail_stop::Mutex;
use quorum_core::{ElectionState, Membership, Request, RequestTag, State};
use types::{BrokerId, Instant, LeaderEpoch, Now};

use super::state::{StateFiles, VoterOverrides};
use super::{Embedded, EmbeddedError};
use crate::Effects;

/// Maximum number of messages that can wait for one write. Only a hung disk reaches this limit.
const HELD_MAX: usize = 1_000;

/// A message that must not be sent before a write has completed.
#[derive(Debug)]
enum HeldMessage {
    Request(RequestTag, BrokerId, Request),
    Response(RequestId, Reply),
}

/// State changes that are not durable yet.
#[derive(Debug, Default)]
pub(super) struct UnsavedState {
    pub(super) election: Option<ElectionState>,
    pub(super) membership: Option<Membership>,
}

impl UnsavedState {
    fn is_empty(&self) -> bool {
        self.election.is_none() && self.membership.is_none()
    }
}

/// A job that writes the state files. Running it again after it has succeeded does nothing.
#[derive(Debug)]
struct StateWrite {
    disk: Arc<dyn Disk>,
    files: StateFiles,
    static_voters: Option<Vec<BrokerId>>,
    overrides: VoterOverrides,
    /// Locked during the write, and empty after it.
    changes: Mutex<UnsavedState>,
}

impl Job for StateWrite {
    fn file(&self) -> Option<&Arc<dyn File>> {
        None
    }

    fn run(&self) -> io::Result<()> {
        let mut changes = self.changes.lock();
        if let Some(election) = changes.election {
            let voters = self.static_voters.as_deref();
            self.files.store_election(&*self.disk, election, voters)?;
        }
        if let Some(membership) = &changes.membership {
            self.files
                .store_membership(&*self.disk, membership, self.overrides)?;
        }
        *changes = UnsavedState::default();
        Ok(())
    }
}

#[derive(Debug)]
struct InFlightWrite {
    job: JobId,
    began_at: Instant,
    epoch: LeaderEpoch,
    write: Arc<StateWrite>,
    held: Vec<HeldMessage>,
}

/// Tracks the in-flight write and the changes queued for the next one.
#[derive(Debug)]
pub(super) struct StateWriter {
    /// The highest epoch that survives a restart.
    pub(super) durable_epoch: LeaderEpoch,
    in_flight: Option<InFlightWrite>,
    pub(super) unsaved: UnsavedState,
    /// Messages that wait until `unsaved` is durable.
    held: Vec<HeldMessage>,
}

impl StateWriter {
    pub(super) fn new(durable_epoch: LeaderEpoch) -> Self {
        Self {
            durable_epoch,
            in_flight: None,
            unsaved: UnsavedState::default(),
            held: Vec::new(),
        }
    }

    /// Returns whether an `EndQuorumEpoch` request waits for a write.
    pub(super) fn holds_end_epoch(&self) -> bool {
        let in_flight = self.in_flight.iter().flat_map(|write| &write.held);
        in_flight
            .chain(&self.held)
            .any(|held| matches!(held, HeldMessage::Request(_, _, Request::EndQuorumEpoch(_))))
    }

    /// Returns the queue in which a new message must wait, or `None` if all changes are durable.
    fn waiting_list(&mut self) -> Option<&mut Vec<HeldMessage>> {
        if self.unsaved.is_empty() {
            self.in_flight.as_mut().map(|write| &mut write.held)
        } else {
            Some(&mut self.held)
        }
    }
}

impl Embedded {
    /// Returns `reply` if the vote and the membership are durable. Otherwise returns
    /// [`Reply::Later`], and sends it as an output when they are.
    pub fn respond_when_stored(&mut self, request: RequestId, reply: Reply) -> Reply {
        match self.state_writer.waiting_list() {
            None => reply,
            Some(held) if held.len() >= HELD_MAX => Reply::Close(format!(
                "{HELD_MAX} messages are waiting for a write of the quorum state: check the disk \
                 of metadata.log.dir"
            )),
            Some(held) => {
                held.push(HeldMessage::Response(request, reply));
                Reply::Later
            }
        }
    }

    /// Sends a request once the vote and the membership are durable. A leader never waits, because
    /// the state that its requests depend on was durable before its epoch started.
    pub(super) fn send_when_stored(
        &mut self,
        now: Now,
        tag: RequestTag,
        to: BrokerId,
        request: Request,
        effects: &mut Effects,
    ) {
        let is_leader = self.quorum.state() == State::Leader;
        match self.state_writer.waiting_list().filter(|_| !is_leader) {
            Some(held) => held.push(HeldMessage::Request(tag, to, request)),
            None => self.send_request(now, tag, to, &request, effects),
        }
    }

    /// Returns whether election timeouts are suspended. They are suspended while a non-leader
    /// writes its state, because its requests are held back during the write and no response can
    /// arrive.
    pub(super) fn suspends_timeouts(&self) -> bool {
        self.state_writer.in_flight.is_some() && self.quorum.state() != State::Leader
    }

    /// Returns whether a restart would keep the current epoch.
    pub(super) fn is_epoch_durable(&self) -> bool {
        self.quorum.epoch() <= self.state_writer.durable_epoch
    }

    fn take_unsaved(&mut self) -> StateWrite {
        StateWrite {
            disk: Arc::clone(&self.log.disk),
            files: self.files.clone(),
            static_voters: (!self.quorum.is_dynamic())
                .then(|| self.quorum.voters().ids().collect()),
            overrides: self.overrides,
            changes: Mutex::new(mem::take(&mut self.state_writer.unsaved)),
        }
    }

    /// Starts a write of the unsaved changes, unless one is in flight. If
    /// [`Self::store_state_blocking`] has left messages waiting, an empty write releases them.
    pub(super) fn maybe_store_state(&mut self, now: Now, effects: &mut Effects) {
        let is_needed = !self.state_writer.unsaved.is_empty() || !self.state_writer.held.is_empty();
        if !is_needed || self.state_writer.in_flight.is_some() {
            return;
        }
        let (job, write) = (self.next_job_id(), Arc::new(self.take_unsaved()));
        effects.outputs.push(Output::Run(job, write.clone()));
        self.state_writer.in_flight = Some(InFlightWrite {
            job,
            began_at: now.instant,
            epoch: self.quorum.epoch(),
            write,
            held: mem::take(&mut self.state_writer.held),
        });
    }

    /// Makes all changes durable on the calling thread. Does no I/O if they already are.
    pub(super) fn store_state_blocking(&mut self) -> io::Result<()> {
        if let Some(in_flight) = &self.state_writer.in_flight {
            in_flight.write.run()?;
        }
        self.take_unsaved().run()?;
        self.state_writer.durable_epoch = self.quorum.epoch();
        Ok(())
    }

    /// Handles the completion of a job, and returns whether it was the write in flight.
    pub(super) fn on_state_stored(
        &mut self,
        now: Now,
        job: JobId,
        result: &io::Result<()>,
        effects: &mut Effects,
    ) -> bool {
        let Some(write) = self
            .state_writer
            .in_flight
            .take_if(|write| write.job == job)
        else {
            return false;
        };
        if let Err(error) = result {
            let message = format!("storing the quorum state failed: {error}");
            let error = EmbeddedError::Io(io::Error::new(error.kind(), message));
            self.fail(&error, effects);
        }
        if self.failed {
            return true;
        }
        self.state_writer.durable_epoch = self.state_writer.durable_epoch.max(write.epoch);
        self.extend_timeouts(now, write.began_at);
        for message in write.held {
            match message {
                HeldMessage::Response(request, reply) => {
                    effects.outputs.push(Output::Reply(request, reply));
                }
                // The member's role has changed in the meantime, so it would ignore the response.
                HeldMessage::Request(tag, ..) if self.quorum.request_destination(tag).is_none() => {
                }
                HeldMessage::Request(tag, to, request) => {
                    self.send_request(now, tag, to, &request, effects)
                }
            }
        }
        self.maybe_store_state(now, effects);
        true
    }

    fn extend_timeouts(&mut self, now: Now, began_at: Instant) {
        let store_time = now.instant.since(began_at);
        self.quorum.on_state_persisted(store_time);
        if store_time > self.settings.election_timeout / 2 {
            tracing::warn!(
                name: "the metadata disk is slow", path = %self.settings.directory.display(),
                took_ms = store_time.as_millis(),
                "storing the quorum state is slow, which delays elections: check the disk, or put \
                 metadata.log.dir on a faster one"
            );
        }
    }
}
