//! Executes the quorum's actions: persists state, appends, flushes and notifies the controller.

use std::collections::VecDeque;
use std::fmt::Display;
use std::sync::Arc;

use environment::{JobId, Output};
use metadata::{METADATA_VERSION, MetadataVersion, Record};
use partition_log::LogError;
use quorum_core::{Action, LogPosition, LogView as _};
use types::{BrokerId, ControllerEpoch, LeaderEpoch, Now, Offset};

use super::log::leader_change_record;
use super::voter_records::{version_record, voters_record};
use super::{Embedded, EmbeddedError, snapshot_event};
use crate::{Effects, StoreEvent};

impl Embedded {
    /// Executes `actions` in order, notifies the quorum of the resulting log changes, and repeats
    /// with any new actions.
    pub(crate) fn execute_actions(
        &mut self,
        now: Now,
        actions: Vec<Action>,
        effects: &mut Effects,
    ) {
        let mut queue: VecDeque<Action> = actions.into();
        loop {
            let (mut appended, mut truncated) = (false, false);
            while let Some(action) = queue.pop_front() {
                if self.failed {
                    return;
                }
                match self.execute_action(now, action, effects) {
                    Ok(LogChange::Nothing) => {}
                    Ok(LogChange::Appended) => appended = true,
                    Ok(LogChange::Truncated) => truncated = true,
                    Err(error) => return self.fail(&error, effects),
                }
            }
            let mut more = Vec::new();
            if truncated {
                self.quorum.on_truncated(now.instant, &self.log, &mut more);
            }
            if appended {
                self.quorum.on_appended(now.instant, &self.log, &mut more);
            }
            if more.is_empty() {
                break;
            }
            queue.extend(more);
        }
        if !self.failed {
            self.maybe_store_state(now, effects);
        }
        if let Err(error) = self.maybe_flush(now, effects) {
            self.fail(&error, effects);
        }
        if let Some(voters) = self
            .poll_voter_changes(now, effects)
            .filter(|_| !self.failed)
        {
            self.write_voters(now, &voters, effects);
        }
    }

    fn execute_action(
        &mut self,
        now: Now,
        action: Action,
        effects: &mut Effects,
    ) -> Result<LogChange, EmbeddedError> {
        match action {
            Action::PersistElection(election) => {
                if election.voted == Some(self.quorum.settings().key()) && election.leader.is_none()
                {
                    tracing::info!(name: "a voter becomes a candidate",
                        "this controller stands for election at epoch {}", election.epoch);
                }
                self.state_writer.unsaved.election = Some(election);
            }
            Action::PersistMembership(membership) => {
                if let (true, Some(cluster_id)) =
                    (membership.is_cluster_id_committed, &membership.cluster_id)
                {
                    self.log.set_cluster_id(cluster_id)?;
                }
                self.state_writer.unsaved.membership = Some(membership);
            }
            Action::Send { tag, to, request } => {
                self.send_when_stored(now, tag, to, request, effects);
            }
            Action::AppendLeaderChange {
                epoch,
                voters,
                granting,
            } => {
                self.append_leader_change(now, epoch, &voters, &granting)?;
                return Ok(LogChange::Appended);
            }
            // No state needs persisting first: the epoch and cluster ID were durable at fetch time.
            Action::AppendFetched => return self.append_fetched(now),
            Action::Truncate(to) => {
                self.log.truncate(to, now)?;
                self.cap_in_flight_flush(self.log.end().offset);
                return Ok(LogChange::Truncated);
            }
            Action::WriteSnapshotChunk {
                snapshot,
                position,
                last,
            } => return self.write_snapshot_chunk(now, snapshot, position, last, effects),
            Action::HighWatermark(high_watermark) => {
                self.history_writer.schedule(now.instant);
                self.report_committed(high_watermark, effects);
            }
            Action::LeaderChanged { epoch, leader } => {
                let epoch = ControllerEpoch(epoch.0);
                effects
                    .events
                    .push(StoreEvent::LeaderChanged { epoch, leader });
            }
            Action::LeadershipEstablished(epoch) => {
                let epoch = ControllerEpoch(epoch.0);
                self.elected_epoch = Some(epoch);
                effects.events.push(StoreEvent::Elected { epoch });
            }
            Action::LeadershipLost(_) => self.report_leadership_lost(effects),
            Action::LeaderRejected(leader) => {
                self.record_conflict(now, leader, "it leads, but lacks committed records");
            }
            Action::Fail(reason) => return Err(EmbeddedError::Corrupt(reason)),
        }
        Ok(LogChange::Nothing)
    }

    fn append_leader_change(
        &mut self,
        now: Now,
        epoch: LeaderEpoch,
        voters: &[BrokerId],
        granting: &[BrokerId],
    ) -> Result<(), EmbeddedError> {
        // This rarely blocks, because a candidate persists its vote before it requests
        // votes. Only a sole voter, or a cluster's first leader (which chooses the cluster
        // ID), has unsaved changes here.
        self.store_state_blocking()?;
        let mut records = vec![leader_change_record(self.settings.node, voters, granting)];
        if self.log.has_only_initial_voters() {
            records.extend([version_record(), voters_record(self.log.voters.latest())]);
        }
        self.log.append_control(epoch, &records, now).map(drop)
    }

    fn append_fetched(&mut self, now: Now) -> Result<LogChange, EmbeddedError> {
        let payload = self.response_payload.take().unwrap_or_default();
        match self.log.append_fetched(payload, self.quorum.epoch(), now) {
            Ok(()) => Ok(LogChange::Appended),
            // Nothing was appended, so the next fetch requests the same records. While this disk is
            // full, the other voters commit without it.
            Err(
                error @ (EmbeddedError::InvalidRecords(_)
                | EmbeddedError::Log(
                    LogError::DiskFull { .. } | LogError::TooManyOpenFiles { .. },
                )),
            ) => Ok(self.retry_fetch_after(now, &error)),
            Err(error) if self.log.has_lost_files() => Ok(self.retry_fetch_after(now, &error)),
            Err(error) => Err(error),
        }
    }

    fn retry_fetch_after(&mut self, now: Now, error: &EmbeddedError) -> LogChange {
        tracing::warn!(
            "cannot replicate the metadata log from the active controller: {error}. Trying again"
        );
        self.quorum.on_append_rejected(now.instant);
        LogChange::Nothing
    }

    fn write_snapshot_chunk(
        &mut self,
        now: Now,
        snapshot: LogPosition,
        position: u64,
        last: bool,
        effects: &mut Effects,
    ) -> Result<LogChange, EmbeddedError> {
        let payload = self.response_payload.take().unwrap_or_default();
        let disk = Arc::clone(&self.log.disk);
        self.log
            .checkpoints
            .write_part(&*disk, snapshot, position, &payload)?;
        if !last {
            return Ok(LogChange::Nothing);
        }
        let history = self.snapshot_history.take();
        let records = match self.log.install_snapshot(snapshot, history.as_ref(), now) {
            Err(error @ EmbeddedError::InvalidRecords(_)) => {
                return Ok(self.retry_fetch_after(now, &error));
            }
            installed => installed?,
        };
        tracing::info!(
            name: "a voter loads a snapshot", epoch = %snapshot.epoch, offset = %snapshot.offset,
            "the active controller no longer has the next records of the metadata log: loaded its \
             snapshot"
        );
        self.update_metadata_version(&records);
        self.cap_in_flight_flush(Offset::ZERO);
        effects.events.push(snapshot_event(snapshot, records));
        Ok(LogChange::Truncated)
    }

    /// Lowers the end offset of the in-flight flush after a truncation, because the flush does not
    /// cover records that replace the truncated ones.
    fn cap_in_flight_flush(&mut self, to: Offset) {
        if let Some((_, up_to)) = &mut self.in_flight_flush {
            *up_to = to.min(*up_to);
        }
    }

    pub(crate) fn next_job_id(&mut self) -> JobId {
        let job = JobId(self.next_job_number);
        self.next_job_number += 1;
        job
    }

    fn maybe_flush(&mut self, now: Now, effects: &mut Effects) -> Result<(), EmbeddedError> {
        if self.in_flight_flush.is_some() || self.failed {
            return Ok(());
        }
        if let Some(flush) = self.log.begin_flush()? {
            let job = self.next_job_id();
            self.in_flight_flush = Some((job, flush.up_to));
            self.flush_began_at = now.instant;
            effects.outputs.push(Output::Flush(job, flush.files));
        }
        Ok(())
    }

    fn report_committed(&mut self, high_watermark: Offset, effects: &mut Effects) {
        if self.quorum.established_epoch().is_some() {
            self.note_own_membership();
        }
        for batch in self.log.take_committed(high_watermark) {
            let last_offset = batch.last_offset;
            self.update_metadata_version(&batch.records);
            effects.events.push(StoreEvent::Batch(batch));
            while let Some((ticket, last)) = self.pending_commits.front().copied() {
                if last > last_offset {
                    break;
                }
                self.pending_commits.pop_front();
                effects.events.push(StoreEvent::Committed {
                    ticket,
                    last_offset: last,
                });
            }
        }
    }

    pub(super) fn update_metadata_version(&mut self, records: &[Record]) {
        let levels = records.iter().filter_map(|record| match record {
            Record::FeatureLevel(feature) if feature.name.as_str() == METADATA_VERSION => {
                Some(MetadataVersion(feature.feature_level))
            }
            _ => None,
        });
        self.metadata_version = levels.last().or(self.metadata_version);
    }

    fn report_leadership_lost(&mut self, effects: &mut Effects) {
        for (ticket, _) in self.pending_commits.drain(..) {
            effects.events.push(StoreEvent::OutcomeUnknown { ticket });
        }
        if let Some(epoch) = self.elected_epoch.take() {
            effects.events.push(StoreEvent::LeadershipLost { epoch });
        }
    }

    /// Stops the member after a fatal error and asks the process to exit. Pending commits are
    /// reported with an unknown outcome.
    pub(crate) fn fail(&mut self, error: &dyn Display, effects: &mut Effects) {
        if !self.failed {
            self.failed = true;
            self.report_leadership_lost(effects);
            effects.outputs.push(Output::Exit(error.to_string()));
        }
    }
}

enum LogChange {
    Nothing,
    Appended,
    Truncated,
}
