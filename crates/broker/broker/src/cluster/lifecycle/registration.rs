//! Registers the broker with the controller.
//!
//! The controller may have accepted a registration even though the process stopped before it
//! received the response. The request is therefore saved in the log directories first. If nothing
//! has changed or been lost, the next process repeats it with the same incarnation ID. The
//! controller treats that as a duplicate request (KIP-631) and does not mistake the outdated
//! previous broker epoch for an unclean shutdown (KIP-966).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use codec::Text;
use environment::{CallError, Output};
use metadata::{Endpoint, HistoryStamp, Lineage};
use partition_log::LogDirectory;
use protocol::ErrorCode;
use protocol::messages::broker_registration::{
    BrokerRegistrationRequest, BrokerRegistrationResponse, Feature, Listener,
};
use replicas::locked;
use replicas::partitions::initial_stamp;
use replicas::runtime::calls::LANE_CONTROL;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use settings::BrokerConfig;
use types::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId, Instant};

use super::join_failure::JoinFailure;
use super::{Lifecycle, LifecycleListener, controller_features};
use crate::cluster::controller_address_setting;

const OBSOLETE_REGISTRATION: &str = "the log directories are an older copy: they had a pending \
    registration that a later run has completed. It is now deleted, so start the broker again";

/// The identity and contents of this process's registration.
#[derive(Debug)]
pub(crate) struct Registration {
    pub(super) incarnation: IncarnationId,
    /// The incarnation ID and the registration's contents, as the single line that is saved on
    /// disk. An incarnation ID is reused only if the contents are identical, because the earlier
    /// process's request may still reach the controller.
    fingerprint: String,
    endpoints: Vec<Endpoint>,
    pub(super) directories: Vec<DirectoryId>,
    /// The broker epoch at the last clean shutdown, or a placeholder after an unclean one.
    previous_epoch: BrokerEpoch,
    last_run_epochs: BTreeMap<DirectoryId, BrokerEpoch>,
    /// The latest epoch in which any directory shows a crash, or `NONE`.
    crashed_epoch: BrokerEpoch,
    /// The newest stamp that any directory had at startup.
    pub(super) stamp: Option<HistoryStamp>,
    /// The earlier runs of the directory with that stamp.
    pub(super) lineage: Lineage,
    /// The older stamps of the other directories, which the controller does not see.
    pub(super) other_stamps: Vec<(PathBuf, HistoryStamp)>,
}

impl Registration {
    /// Reuses the incarnation ID of an identical pending registration if every directory has saved
    /// it. Otherwise uses `fresh`.
    pub(crate) fn new(
        fresh: IncarnationId,
        config: &BrokerConfig,
        endpoints: Vec<Endpoint>,
        directories: &[LogDirectory],
    ) -> Self {
        let ids: Vec<_> = directories.iter().map(LogDirectory::id).collect();
        // This text is stored, so renaming a type or field that it prints changes the format.
        let contents = format!(
            "{endpoints:?} {:?} {ids:?} {:?}",
            config.rack,
            controller_features()
        );
        let saved = directories
            .first()
            .and_then(LogDirectory::pending_registration);
        let is_saved_everywhere = directories
            .iter()
            .all(|it| it.pending_registration() == saved);
        let previous_incarnation = saved
            .filter(|_| is_saved_everywhere)
            .and_then(|saved| saved.split_once(' '))
            .filter(|(_, saved_contents)| *saved_contents == contents)
            .and_then(|(incarnation, _)| incarnation.parse().ok());
        if let Some(incarnation) = previous_incarnation {
            tracing::info!(
                name: "a registration is repeated", %incarnation,
                "repeating the registration of the previous process, which received no response"
            );
        }
        let incarnation = previous_incarnation.unwrap_or(fresh);
        let newest = directories
            .iter()
            .max_by_key(|it| (initial_stamp(it), it.last_run()));
        let stamp = newest.and_then(initial_stamp);
        Self {
            incarnation,
            stamp,
            fingerprint: format!("{incarnation} {contents}"),
            endpoints,
            directories: ids,
            previous_epoch: previous_epoch(directories),
            lineage: Lineage::parse(newest.map_or("", LogDirectory::lineage)),
            other_stamps: directories
                .iter()
                .filter_map(|it| Some((it.path().to_owned(), initial_stamp(it)?)))
                .filter(|(_, other)| Some(*other) != stamp)
                .collect(),
            crashed_epoch: directories
                .iter()
                .filter_map(LogDirectory::crashed_epoch)
                .max()
                .unwrap_or(BrokerEpoch::NONE),
            last_run_epochs: directories
                .iter()
                .map(|it| (it.id(), it.last_run_epoch()))
                .collect(),
        }
    }
}

/// Returns the lowest epoch of the directories, so that an unclean one stands for the whole broker.
fn previous_epoch(directories: &[LogDirectory]) -> BrokerEpoch {
    let epochs = directories.iter().map(|it| it.restart().broker_epoch());
    epochs.min().unwrap_or(BrokerEpoch::NONE)
}

impl Lifecycle {
    /// Saves the registration in the log directories before it is sent for the first time.
    fn save_registration(&self) {
        if std::mem::replace(&mut locked(&self.state).registration_saved, true) {
            return;
        }
        for directory in self.replicas.directories.lock().iter().flatten() {
            if let Err(error) = directory.save_pending_registration(&self.registration.fingerprint)
            {
                tracing::warn!(
                    %error,
                    "cannot save a registration: if this broker restarts before the controller \
                     responds, the restart counts as unclean"
                );
            }
        }
    }

    pub(super) fn register(&self, cx: &mut Context<'_>) {
        self.save_registration();
        let listeners = self.registration.endpoints.iter().map(|endpoint| Listener {
            name: Text::from(&*endpoint.name),
            host: Text::from(&*endpoint.host),
            port: endpoint.port,
            security_protocol: endpoint.security_protocol.0,
        });
        let features = controller_features()
            .into_iter()
            .map(|(name, min, max)| Feature {
                name: Text::from(name),
                min_supported_version: min,
                max_supported_version: max,
            });
        let stamp = self.history_stamp().map(|it| it.to_string());
        let log_dirs = self.online_directories();
        // The epochs from before the start mean nothing once this process has used the directories.
        let is_first = !self.has_searched_logs();
        let request = BrokerRegistrationRequest {
            broker_id: self.shared.id.0,
            cluster_id: Text::from(self.shared.cluster_id().unwrap_or_default()),
            incarnation_id: self.registration.incarnation,
            listeners: listeners.collect(),
            features: features.collect(),
            rack: self.rack.as_deref().map(Text::from),
            is_migrating_zk_broker: false,
            directory_epochs: log_dirs
                .iter()
                .filter(|_| is_first)
                .map(|id| self.registration.last_run_epochs[id].0)
                .collect(),
            log_dirs,
            previous_broker_epoch: self.registration.previous_epoch.0,
            crashed_epoch: self.registration.crashed_epoch.0,
            lineage: self.registration.lineage.to_string().into(),
            history_stamp: stamp.unwrap_or_default().into(),
        };
        let to = self
            .shared
            .controllers
            .target(LANE_CONTROL, self.session_timeout);
        let controller = to.node;
        self.calls
            .send(cx, to, request, move |listener, cx, result| {
                listener
                    .lifecycle()
                    .on_registered(listener, cx, controller, result);
            });
    }

    fn on_registered(
        &self,
        listener: &dyn LifecycleListener,
        cx: &mut Context<'_>,
        controller: BrokerId,
        call_result: Result<BrokerRegistrationResponse, CallError>,
    ) {
        let error = call_result
            .as_ref()
            .map(|response| ErrorCode::from_code(response.error_code))
            .map_err(Clone::clone);
        match (error, call_result) {
            (Ok(Some(ErrorCode::None)), Ok(response)) => {
                let epoch = BrokerEpoch(response.broker_epoch);
                {
                    let mut state = locked(&self.state);
                    state.is_registering = false;
                    self.shared.controllers.set_broker_epoch(Some(epoch));
                    state.registration_deadline = Instant::NEVER;
                    state.next_heartbeat_at = cx.now.instant;
                    state.join_failures.reset();
                }
                self.replicas.fetcher.restart_sessions();
                tracing::info!(
                    broker_epoch = epoch.0,
                    "registered with controller {controller}"
                );
                listener.on_registered(cx, epoch);
                self.send_due_requests(listener, cx);
                // Send the ISR changes that were queued while the broker had no epoch.
                self.replicas.send_proposals(cx);
            }
            (Ok(Some(ErrorCode::InconsistentClusterId)), _) => {
                let reason = format!(
                    "controller {controller} belongs to another cluster than the log directories, \
                     which belong to cluster {}: check {} and log.dirs",
                    self.shared.cluster_id().unwrap_or_default(),
                    controller_address_setting(&self.shared.config)
                );
                cx.out.push(Output::Exit(reason));
            }
            (Ok(Some(ErrorCode::StaleBrokerEpoch)), _) => {
                self.replicas
                    .directories
                    .lock()
                    .iter()
                    .flatten()
                    .for_each(LogDirectory::remove_pending_registration);
                cx.out.push(Output::Exit(OBSOLETE_REGISTRATION.to_owned()));
            }
            (Ok(Some(error)), _) if error != ErrorCode::NotController => {
                if error == ErrorCode::InvalidRegistration
                    && let Some(reason) = self.describe_fork()
                {
                    return cx.out.push(Output::Exit(reason));
                }
                let failure = JoinFailure::Rejected { controller, error };
                let delay = self.record_join_failure(cx.now, failure);
                self.retry_registration(cx, delay);
            }
            _ => {
                self.shared.controllers.note_not_active(controller, None);
                self.record_join_failure(cx.now, JoinFailure::NoController);
                self.retry_registration(cx, self.shared.controllers.retry_delay());
            }
        }
    }

    /// Returns whether the broker must register again, because an upgrade of `metadata.version` or
    /// of the controller allows storing its log directories. Returns true at most once per version.
    pub(super) fn take_renewal(&self) -> bool {
        let image = self.shared.image.load();
        let Some(own) = image
            .broker(self.shared.id)
            .filter(|it| it.log_dirs.is_empty())
        else {
            return false;
        };
        let (history, level) = (image.directory_history(own.id), image.level());
        let has_new_controller = history.run == own.epoch && !history.describes(own);
        let mut state = locked(&self.state);
        state.was_unfenced
            && !state.stopping
            && (level.has_directories() || has_new_controller)
            && state.renewed_at.replace(level) != Some(level)
    }

    pub(super) fn retry_registration(&self, cx: &mut Context<'_>, delay: Duration) {
        let at = cx.now.instant + delay;
        {
            let mut state = locked(&self.state);
            state.is_registering = false;
            self.shared.controllers.set_broker_epoch(None);
            state.next_registration_at = at;
        }
        self.shared
            .deadlines
            .schedule(at, TimerEvent::Task(Task::Lifecycle), cx.out);
    }
}
