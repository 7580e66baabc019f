//! Graceful shutdown of a controller.

use std::time::Duration;

use environment::Output;
use metadata_store::Effects;
use timeline_core::Cause;
use types::{Instant, Now};

use super::State;
use crate::settings::ControllerStore;

/// Maximum time that shutdown waits for the other controllers to learn of the resignation.
const LEADERSHIP_TRANSFER_TIMEOUT: Duration = Duration::from_millis(500);

impl State {
    /// Resigns if active. `finish_stop` completes the shutdown after the leadership transfer.
    pub(super) fn begin_stop(&mut self, now: Now, effects: &mut Effects) {
        self.stop_deadline = Some(now.instant + LEADERSHIP_TRANSFER_TIMEOUT);
        self.campaign_at = Instant::NEVER;
        if let Some(epoch) = self.active_epoch {
            self.store.as_store_mut().resign(now, epoch, effects);
            self.settings.timeline.convert_decisions();
            self.record_resignation(now, epoch, Cause::ControlledShutdown);
            self.hand_over_events(now, None, effects);
        } else if let Some(epoch) = self.migration.elected_epoch {
            self.store.as_store_mut().resign(now, epoch, effects);
        }
        self.migration.end_term(effects);
    }

    pub(super) fn finish_stop(&mut self, now: Now, out: &mut Vec<Output>) {
        let Some(until) = self.stop_deadline else {
            return;
        };
        let is_transferring = match &self.store {
            ControllerStore::Embedded(store) => store.is_handing_over(),
            ControllerStore::Zookeeper(store) => store.is_handing_over(),
            ControllerStore::Memory(_) => false,
        };
        if (is_transferring || self.succession.is_handing_over()) && until > now.instant {
            return out.push(Output::WakeAt(until));
        }
        let started_at = *self.save_started_at.get_or_insert(now.instant);
        if let Some(at) = self
            .settings
            .timeline
            .poll_save(started_at, now.instant, out)
        {
            return out.push(Output::WakeAt(at));
        }
        let mut effects = Effects::default();
        if self.active_epoch.is_some() {
            // A closed store would commit nothing, so jobs would be retried forever.
            self.become_standby(now, &mut effects);
        }
        if !self.prepare_exit(now, &mut effects) {
            return out.append(&mut effects.outputs);
        }
        self.stop_deadline = None;
        match &mut self.store {
            ControllerStore::Embedded(store) => {
                if let Err(error) = store.close() {
                    tracing::error!(
                        "cannot close the metadata log cleanly: {error}. The next start recovers \
                         it"
                    );
                }
            }
            ControllerStore::Zookeeper(store) => store.close(&mut effects),
            ControllerStore::Memory(_) => {}
        }
        out.append(&mut effects.outputs);
        out.push(Output::Stopped);
    }
}
