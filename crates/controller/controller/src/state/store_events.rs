//! Applies the events of the metadata store: committed records, elections and commit results.

use environment::Output;
use metadata::{Image, Position, replay};
use metadata_store::{CommittedBatch, Effects, StoreEvent};
use protocol::ErrorCode;
use timeline_core::Cause;
use types::{BrokerId, ControllerEpoch, Now};

use super::State;

impl State {
    pub(super) fn handle_store_event(
        &mut self,
        now: Now,
        event: StoreEvent,
        effects: &mut Effects,
    ) {
        match event {
            StoreEvent::Batch(batch) => self.replay(now, batch, effects),
            StoreEvent::Snapshot {
                last_offset,
                epoch,
                records,
            } => {
                let position = Position {
                    epoch,
                    offset: last_offset,
                };
                match Image::from_snapshot(position, records) {
                    Ok(image) => self.image = image,
                    Err(error) => self.exit(&error, effects),
                }
                let offset = last_offset.next();
                self.epoch_start = Position { epoch, offset };
                self.next_recovery_check = now.instant;
            }
            // Elected again during shutdown, so resign again.
            StoreEvent::Elected { epoch } if self.stop_deadline.is_some() => {
                tracing::debug!(name: "a stopping controller is elected", %epoch,
                    "elected during shutdown: resigning");
                self.store.as_store_mut().resign(now, epoch, effects);
            }
            StoreEvent::Elected { epoch } => self.on_elected(now, epoch, effects),
            StoreEvent::LeadershipLost { epoch } => {
                if self.migration.elected_epoch == Some(epoch) {
                    self.migration.end_term(effects);
                }
                if self.active_epoch == Some(epoch) {
                    self.record_resignation(now, epoch, Cause::LeadershipLost);
                    self.become_standby(now, effects);
                }
            }
            StoreEvent::Committed {
                ticket,
                last_offset,
            } => {
                self.migration.on_committed(now, ticket);
                let follow_ups = self.driver.on_committed(ticket, last_offset, effects);
                self.apply_follow_ups(now, follow_ups);
            }
            StoreEvent::PartiallyCommitted { ticket, records } => {
                let last_offset = self.image.position().offset;
                let follow_ups =
                    self.driver
                        .on_partial_commit(ticket, records, last_offset, effects);
                self.apply_follow_ups(now, follow_ups);
            }
            StoreEvent::OutcomeUnknown { ticket } => {
                self.driver.on_unknown_outcome(ticket, effects)
            }
            StoreEvent::Session { broker, up } => self.on_session_changed(now, broker, up),
            StoreEvent::ExternalRequest(request) => {
                self.driver.push(Box::new(request), now.instant);
            }
            StoreEvent::LeaderChanged { epoch, leader } => {
                self.on_leader_changed(now, epoch, leader, effects)
            }
        }
        for event in self.driver.committed_events.drain(..) {
            let decision = event.into_committed(now, &self.image);
            self.settings.timeline.record_decision(decision);
        }
    }

    fn on_leader_changed(
        &mut self,
        now: Now,
        epoch: ControllerEpoch,
        leader: Option<BrokerId>,
        effects: &mut Effects,
    ) {
        self.probe_previous_leader(now, leader);
        self.leader = (epoch, leader);
        self.publisher.reset_high_watermarks();
        self.registration.schedule(now.instant);
        if leader.is_some_and(|leader| leader != self.settings.node_id) {
            self.driver.reject_all(ErrorCode::NotController, effects);
            self.note_other_leader(now, effects);
        }
    }

    fn replay(&mut self, now: Now, batch: CommittedBatch, effects: &mut Effects) {
        let expected = self.driver.take_expected_image(&batch);
        let before = self.image.clone();
        self.has_followed |= self.leader.1.is_some_and(|it| it != self.settings.node_id);
        if batch.epoch != self.epoch_start.epoch {
            let (epoch, offset) = (batch.epoch, batch.base_offset);
            self.epoch_start = Position { epoch, offset };
        }
        if let Some(image) = expected {
            self.image = image;
        } else if batch.records.is_empty() {
            let position = Position {
                epoch: batch.epoch,
                offset: batch.last_offset,
            };
            self.image = self.image.advanced_to(position);
        } else {
            match replay(&self.image, batch.base_offset, batch.epoch, &batch.records) {
                Ok((image, _)) => self.image = image,
                Err(error) => return self.exit(&error, effects),
            }
        }
        self.counters
            .count_elections(&before, &self.image, &batch.records);
        self.check_recoveries_after(now, &batch.records);
        self.check_registrations_after(now, &before);
        if self.is_active() {
            self.balancer
                .observe(&before, &self.image, &batch.records, now.instant);
        }
        self.written_at = batch.written_at;
        self.write_snapshot_if_due(now, effects);
    }

    /// Stops the process because the committed metadata is inconsistent. Continuing would spread
    /// the corruption.
    fn exit(&mut self, error: &dyn std::fmt::Display, effects: &mut Effects) {
        let message = format!(
            "the cluster's committed metadata contradicts itself: {error}. This is a bug in \
             Highwater, or the metadata log is corrupt"
        );
        tracing::error!("{message}");
        effects.outputs.push(Output::Exit(message));
    }
}
