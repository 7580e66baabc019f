//! Registers the broker with the controller.
//!
//! The controller may have accepted a registration even though the process stopped before it
//! received the response. The request is therefore saved in the log directories first. If nothing
//! has changed or been lost, the next process repeats it with the same incarnation ID. The
//! controller treats that as a duplicate request (KIP-631) and does not mistake the outdated
//! previous broker epoch for an unclean shutdown (KIP-966).

use std::time::Duration;

use codec::Text;
use environment::{CallError, Output};
use metadata::Endpoint;
use partition_log::{LogDirectory, Restart};
use protocol::ErrorCode;
use protocol::messages::broker_registration::{
    BrokerRegistrationRequest, BrokerRegistrationResponse, Feature, Listener,
};
use replicas::locked;
use replicas::runtime::calls::LANE_CONTROL;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Due, Task};
use settings::BrokerConfig;
use types::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId, Instant};

use super::obstacle::Obstacle;
use super::{Lifecycle, LifecycleListener, controller_features};
use crate::cluster::finds_controllers_by;

/// The identity and contents of this process's registration.
#[derive(Debug)]
// RENAME Run Registration
pub(crate) struct Run {
    pub(super) incarnation: IncarnationId,
    /// The incarnation ID and the contents of the registration on one line, as saved on disk. A
    /// request from an earlier process may arrive late, so an incarnation ID is reused only with
    /// identical contents.
    // RENAME asks fingerprint
    asks: String,
    endpoints: Vec<Endpoint>,
    pub(super) directories: Vec<DirectoryId>,
    /// The broker epoch at the last clean shutdown, or `NONE` after an unclean one.
    previous_epoch: BrokerEpoch,
}

impl Run {
    /// Reuses the incarnation ID of an identical pending registration if every directory has saved
    /// it. Otherwise uses `fresh`.
    // RENAME of new
    pub(crate) fn of(
        fresh: IncarnationId,
        config: &BrokerConfig,
        endpoints: Vec<Endpoint>,
        directories: &[LogDirectory],
    ) -> Self {
        let ids: Vec<_> = directories.iter().map(LogDirectory::id).collect();
        // RENAME says contents
        let says = format!(
            "{endpoints:?} {:?} {ids:?} {:?}",
            config.rack,
            controller_features()
        );
        let before = directories.first().and_then(LogDirectory::asked);
        let is_known_to_all = directories.iter().all(|it| it.asked() == before);
        let asked = before
            .filter(|_| is_known_to_all)
            .and_then(|before| before.split_once(' '))
            .filter(|(_, said)| *said == says)
            .and_then(|(incarnation, _)| incarnation.parse().ok());
        if let Some(incarnation) = asked {
            tracing::info!(
                name: "a registration is repeated", %incarnation,
                "repeating the registration of the previous process, which received no response"
            );
        }
        let incarnation = asked.unwrap_or(fresh);
        // If any directory was shut down uncleanly, the whole broker reports an unclean shutdown.
        let epochs = directories
            .iter()
            .map(|directory| match directory.restart() {
                Restart::Clean { broker_epoch } | Restart::Warm { broker_epoch } => broker_epoch,
                Restart::New | Restart::Unclean => BrokerEpoch::NONE,
            });
        let previous_epoch = epochs.min().unwrap_or(BrokerEpoch::NONE);

        Self {
            incarnation,
            asks: format!("{incarnation} {says}"),
            endpoints,
            directories: ids,
            previous_epoch,
        }
    }
}

impl Lifecycle {
    /// Saves the registration in the log directories before it is sent for the first time.
    // RENAME note_asked save_registration
    fn note_asked(&self) {
        if std::mem::replace(&mut locked(&self.state).asked, true) {
            return;
        }
        for directory in self.replicas.directories.lock().iter().flatten() {
            if let Err(error) = directory.note_asked(&self.run.asks) {
                tracing::warn!(
                    %error,
                    "cannot save a registration: if this broker restarts before the controller responds, the restart counts as unclean"
                );
            }
        }
    }

    pub(super) fn register(&self, cx: &mut Context<'_>) {
        self.note_asked();
        let listeners = self.run.endpoints.iter().map(|endpoint| Listener {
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
        let request = BrokerRegistrationRequest {
            broker_id: self.shared.id.0,
            cluster_id: Text::from(self.shared.cluster_id().unwrap_or_default()),
            incarnation_id: self.run.incarnation,
            listeners: listeners.collect(),
            features: features.collect(),
            rack: self.rack.as_deref().map(Text::from),
            is_migrating_zk_broker: false,
            log_dirs: self.online_directories(),
            previous_broker_epoch: self.run.previous_epoch.0,
        };
        let to = self
            .shared
            .controllers
            .target(LANE_CONTROL, self.session_timeout);
        let controller = to.node;
        self.calls
            .ask(cx, to, request, move |listener, cx, answer| {
                listener
                    .lifecycle()
                    .on_registered(listener, cx, controller, answer);
            });
    }

    fn on_registered(
        &self,
        listener: &dyn LifecycleListener,
        cx: &mut Context<'_>,
        controller: BrokerId,
        // RENAME answer call_result
        answer: Result<BrokerRegistrationResponse, CallError>,
    ) {
        let error = answer
            .as_ref()
            .map(|response| ErrorCode::from_code(response.error_code))
            .map_err(Clone::clone);
        match (error, answer) {
            (Ok(Some(ErrorCode::None)), Ok(response)) => {
                let epoch = BrokerEpoch(response.broker_epoch);
                {
                    let mut state = locked(&self.state);
                    state.registering = false;
                    self.shared.controllers.set_broker_epoch(Some(epoch));
                    state.give_up_at = Instant::NEVER;
                    state.heartbeat_at = cx.now.instant;
                    state.obstacles.end();
                }
                self.replicas.fetcher.start_again();
                tracing::info!(
                    broker_epoch = epoch.0,
                    "registered with controller {controller}"
                );
                listener.on_registered(cx, epoch);
                self.advance(listener, cx);
                // Send the ISR changes that were queued while the broker had no epoch.
                self.replicas.send_proposals(cx);
            }
            (Ok(Some(ErrorCode::InconsistentClusterId)), _) => {
                let why = format!(
                    "controller {controller} belongs to another cluster than the log directories, which belong to \
                     cluster {}: check {} and log.dirs",
                    self.shared.cluster_id().unwrap_or_default(),
                    finds_controllers_by(&self.shared.config)
                );
                cx.out.push(Output::Exit(why));
            }
            (Ok(Some(error)), _) if error != ErrorCode::NotController => {
                let obstacle = Obstacle::Rejected { controller, error };
                let after = self.note_obstacle(cx.now, obstacle);
                self.retry_registration(cx, after);
            }
            _ => {
                self.shared.controllers.not_active(controller, None);
                self.note_obstacle(cx.now, Obstacle::NoController);
                self.retry_registration(cx, self.shared.controllers.pause());
            }
        }
    }

    pub(super) fn retry_registration(&self, cx: &mut Context<'_>, after: Duration) {
        let at = cx.now.instant + after;
        {
            let mut state = locked(&self.state);
            state.registering = false;
            self.shared.controllers.set_broker_epoch(None);
            state.register_at = at;
        }
        self.shared
            .deadlines
            .enter(at, Due::Task(Task::Lifecycle), cx.out);
    }
}
