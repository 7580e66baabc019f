//! The broker lifecycle: registration, heartbeats and controlled shutdown.
//!
//! The broker is STARTING until its metadata image contains its own registration. It then requests
//! to be unfenced, and is RUNNING once the controller agrees. Transitions are driven by events
//! wherever possible: for example, applying the registration triggers a heartbeat immediately.

mod clocks;
mod history;
mod identity;
mod join_failure;
mod last_run;
mod registration;
mod startup_deadline;

use std::sync::Arc;
use std::time::Duration;

use environment::{CallError, Output};
use protocol::ErrorCode;
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::controllers::Voter;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};
use types::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId, Instant, Now};

use self::join_failure::{JoinFailure, JoinFailures};
use self::last_run::LastRunWrite;
use super::metadata_log::MetadataFetcher;
use crate::admin::topics::static_min_isr;

pub(crate) use self::registration::Registration;

/// Heartbeat interval while the broker is waiting to be unfenced or to shut down.
const FAST_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(10);

/// Receives the transitions of a [`Lifecycle`]. No lock is held during these calls.
pub(crate) trait LifecycleListener {
    /// Returns the lifecycle, so that a response handler can reach it.
    fn lifecycle(&self) -> &Lifecycle;

    /// The controller has accepted the registration under `epoch`.
    fn on_registered(&self, cx: &mut Context<'_>, epoch: BrokerEpoch);

    /// The metadata shows this broker as unfenced for the first time. Called once.
    fn on_started(&self, cx: &mut Context<'_>);

    /// The controlled shutdown has finished or was skipped. Called once.
    fn on_stopped(&self, cx: &mut Context<'_>);
}

/// Manages the broker's session with the controller. A thread that needs both this lock and the
/// [`replicas::runtime::controllers::Controllers`] lock must acquire this one first.
pub(crate) struct Lifecycle {
    shared: Arc<Shared>,
    replicas: Arc<Replicas>,
    metadata_log: Arc<MetadataFetcher>,
    pub(crate) calls: Calls<dyn LifecycleListener>,
    registration: Registration,
    heartbeat_interval: Duration,
    session_timeout: Duration,
    /// Time allowed for the first registration before the process exits.
    initial_registration_timeout: Duration,
    /// Time allowed for reporting a failed log directory to the controller before the process
    /// exits.
    directory_failure_timeout: Duration,
    rack: Option<String>,
    /// The latest metadata that was applied to the log directories. A leaf lock.
    stamp: Mutex<Option<metadata::HistoryStamp>>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    initialized: bool,
    /// Whether the pending registration has been saved in the log directories.
    registration_saved: bool,
    is_registering: bool,
    /// The `metadata.version` at which the registration was last repeated after an upgrade.
    renewed_at: Option<metadata::MetadataVersion>,
    next_registration_at: Instant,
    /// Deadline for the first registration; the process exits if it is missed. `NEVER` once the
    /// broker has registered.
    registration_deadline: Instant,
    join_failures: JoinFailures,
    /// Number of failed log directories in the latest heartbeat. `directories_reported` is the
    /// number that the controller has acknowledged.
    directories_in_heartbeat: usize,
    directories_reported: usize,
    heartbeat_in_flight: bool,
    next_heartbeat_at: Instant,
    needs_another_heartbeat: bool,
    /// Time of the last successful heartbeat response, or of the shutdown request if that is later.
    last_response_at: Instant,
    applied_own_registration: bool,
    /// Whether heartbeats list the unassigned logs, which the controller needs before unfencing.
    has_searched_logs: bool,
    /// Whether the metadata image has ever shown this process as unfenced.
    was_unfenced: bool,
    running: bool,
    stopping: bool,
    last_run_write: Option<LastRunWrite>,
    stopped: bool,
}

impl Lifecycle {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        replicas: &Arc<Replicas>,
        metadata_log: &Arc<MetadataFetcher>,
        calls: &CallIds,
        registration: Registration,
    ) -> Self {
        let config = &shared.config;
        let state = State {
            initialized: false,
            registration_saved: false,
            is_registering: false,
            renewed_at: None,
            next_registration_at: Instant(0),
            registration_deadline: Instant::NEVER,
            join_failures: JoinFailures::default(),
            directories_in_heartbeat: 0,
            directories_reported: 0,
            heartbeat_in_flight: false,
            next_heartbeat_at: Instant(0),
            needs_another_heartbeat: false,
            last_response_at: Instant(0),
            applied_own_registration: false,
            has_searched_logs: false,
            was_unfenced: false,
            running: false,
            stopping: false,
            last_run_write: None,
            stopped: false,
        };
        Self {
            stamp: Mutex::new(registration.stamp),
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            metadata_log: Arc::clone(metadata_log),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            registration,
            heartbeat_interval: config.heartbeat_interval,
            session_timeout: config.session_timeout,
            initial_registration_timeout: config.initial_registration_timeout,
            directory_failure_timeout: config.log.directory_failure_timeout,
            rack: config.rack.clone(),
            state: Mutex::new(state),
        }
    }

    pub(crate) fn schedule_registration(&self, at: Instant) {
        let mut state = locked(&self.state);
        state.is_registering = false;
        state.next_registration_at = at;
    }

    pub(crate) fn is_stopping(&self) -> bool {
        locked(&self.state).stopping
    }

    /// Returns whether the shutdown has finished. Metadata changes are no longer acted on after
    /// that.
    pub(crate) fn has_stopped(&self) -> bool {
        locked(&self.state).stopped
    }

    /// Returns the incarnation ID, which may be inherited from an earlier process that never
    /// received a registration response.
    pub(crate) fn incarnation(&self) -> IncarnationId {
        self.registration.incarnation
    }

    /// Starts the lifecycle on the first call and does nothing on later calls.
    pub(crate) fn start_once(&self, listener: &dyn LifecycleListener, cx: &mut Context<'_>) {
        let deadline = cx.now.instant + self.initial_registration_timeout;
        {
            let mut state = locked(&self.state);
            if std::mem::replace(&mut state.initialized, true) {
                return;
            }
            state.registration_deadline = deadline;
        }
        self.shared
            .deadlines
            .schedule(deadline, TimerEvent::Task(Task::Lifecycle), cx.out);
        self.replicas.schedule_periodic_tasks(cx);
        self.send_due_requests(listener, cx);
    }

    /// Sends any registration, heartbeat or metadata fetch that is due.
    pub(crate) fn send_due_requests(&self, listener: &dyn LifecycleListener, cx: &mut Context<'_>) {
        if locked(&self.state).stopped {
            return;
        }
        if self.session_expired_during_shutdown(cx.now) {
            tracing::warn!(
                "no controller has answered within broker.session.timeout.ms: stopping without \
                 transferring leadership"
            );
            return self.finish_shutdown(listener, cx);
        }
        if let Some(reason) = self.fatal_timeout(cx.now) {
            return cx.out.push(Output::Exit(reason));
        }
        let has_cluster_id = self.shared.cluster_id().is_some();
        if has_cluster_id {
            self.metadata_log.fetch_if_idle(cx);
        }
        let (register, heartbeat) = {
            let mut state = locked(&self.state);
            let is_registered = self.shared.controllers.broker_epoch().is_some();
            let register = !is_registered
                && !state.is_registering
                && cx.now.instant >= state.next_registration_at;
            let is_due = cx.now.instant >= state.next_heartbeat_at;
            let heartbeat = is_registered
                && !state.heartbeat_in_flight
                && is_due
                && !self.update_last_run(&mut state, cx);
            state.is_registering |= register;
            state.heartbeat_in_flight |= heartbeat;
            (register, heartbeat)
        };
        if register && has_cluster_id {
            self.register(cx);
        } else if register {
            self.request_cluster_id(cx);
        }
        if heartbeat {
            self.send_heartbeat(cx);
        }
    }

    pub(crate) fn has_searched_logs(&self) -> bool {
        locked(&self.state).has_searched_logs
    }

    fn send_heartbeat(&self, cx: &mut Context<'_>) {
        let offline_log_dirs = self.replicas.offline_directories.ids();
        let image = self.shared.image.load();
        // Only an active broker can be elected leader, so only active brokers report log end
        // offsets. Inactive brokers also send heartbeats too often for such large reports.
        let (log_ends, has_more_reports) = match image.is_active(self.shared.id) {
            true => self.replicas.log_reports.next_batch(),
            false => (Vec::new(), false),
        };
        let has_searched_logs = self.has_searched_logs();
        let (removed_logs, is_complete) = self.replicas.removed_logs.report();
        let (rewound_logs, branches) = (self.replicas.rewound_logs(), self.replicas.new_branches());
        let cordoned_log_dirs = self.replicas.cordoned_directories_to_report(&image);
        let unreachable = self.replicas.leader_probes.unreachable();
        let metadata_offset = self.metadata_log.applied_offset();
        let metadata_stalled = self.metadata_log.is_stalled();
        let yields_to_elr =
            !metadata_stalled && self.replicas.elr_ages.are_all_recent(cx.now.instant);
        let request = {
            let mut state = locked(&self.state);
            state.needs_another_heartbeat |= has_more_reports;
            state.directories_in_heartbeat = offline_log_dirs.len();
            let epoch = self.shared.controllers.broker_epoch();
            // A running broker that only gets a new epoch keeps its leaderships.
            let has_caught_up =
                state.applied_own_registration && has_searched_logs || state.was_unfenced;
            let stored_progress = self.stored_progress(&state);
            BrokerHeartbeatRequest {
                broker_id: self.shared.id.0,
                broker_epoch: epoch.unwrap_or(BrokerEpoch::NONE).0,
                current_metadata_offset: metadata_offset.0,
                want_fence: !has_caught_up || self.replicas.hung_disks.is_hung(),
                want_shut_down: state.stopping,
                has_stored_run: stored_progress.is_some() && offline_log_dirs.is_empty(),
                run_progress: stored_progress.unwrap_or(-1),
                controllers: self.shared.controllers.describe_configured(),
                offline_log_dirs,
                cordoned_log_dirs,
                log_ends,
                removed_logs,
                rewound_logs,
                branches,
                may_have_other_logs: !is_complete,
                unreachable_brokers: unreachable.iter().map(|id| id.0).collect(),
                heartbeat_interval_ms: i32::try_from(self.heartbeat_interval.as_millis())
                    .unwrap_or(i32::MAX),
                metadata_stalled,
                yields_to_elr,
                reports_logs: true,
                clock_ms: cx.now.wall.0,
                static_min_isr: static_min_isr(&self.shared).unwrap_or(0),
                retention_defaults: self.shared.retention_defaults.clone(),
            }
        };
        let to = self.shared.controllers.short_request_target();
        let controller = to.node;
        self.calls
            .send(cx, to, request, move |listener, cx, result| {
                listener
                    .lifecycle()
                    .on_heartbeat_response(listener, cx, controller, result);
            });
    }

    fn on_heartbeat_response(
        &self,
        listener: &dyn LifecycleListener,
        cx: &mut Context<'_>,
        controller: BrokerId,
        call_result: Result<BrokerHeartbeatResponse, CallError>,
    ) {
        let error = match &call_result {
            Ok(response) => ErrorCode::from_code(response.error_code),
            Err(_) => Some(ErrorCode::NetworkException),
        };
        if let (Some(ErrorCode::None), Ok(response)) = (error, &call_result) {
            clocks::apply_cluster_time(&self.shared.clock, response, cx.now);
        }
        let mut delay = Duration::ZERO;
        let mut shut_down = false;
        let lacks_metadata = self.metadata_log.is_stalled();
        {
            let mut state = locked(&self.state);
            state.heartbeat_in_flight = false;
            if let (Some(ErrorCode::None), Ok(response)) = (error, &call_result) {
                state.last_response_at = cx.now.instant;
                self.shared.controllers.note_active();
                if !response.is_fenced {
                    self.replicas.note_heartbeat(controller, cx.now.instant);
                }
                state.join_failures.reset();
                state.directories_reported = state.directories_in_heartbeat;
                match (state.running, response.is_fenced) {
                    (true, true) => log_fenced(lacks_metadata),
                    (false, false) => log_unfenced(),
                    _ => {}
                }
                state.running = !response.is_fenced;
                shut_down = state.stopping && response.should_shut_down;
                let is_impaired =
                    state.was_unfenced && (lacks_metadata || self.replicas.hung_disks.is_hung());
                let awaits_transition = (!state.running && !is_impaired) || state.stopping;
                delay = if awaits_transition {
                    FAST_HEARTBEAT_INTERVAL
                } else {
                    self.heartbeat_interval
                };
                if std::mem::take(&mut state.needs_another_heartbeat) {
                    delay = Duration::ZERO;
                }
            }
        }
        match error {
            Some(ErrorCode::None) if shut_down => return self.finish_shutdown(listener, cx),
            Some(ErrorCode::None) if self.take_renewal() => {
                return self.retry_registration(cx, Duration::ZERO);
            }
            Some(ErrorCode::None) => {}
            Some(ErrorCode::StaleBrokerEpoch | ErrorCode::BrokerIdNotRegistered) => {
                locked(&self.state).applied_own_registration = false;
                return self.retry_registration(cx, self.shared.controllers.retry_delay());
            }
            _ => {
                self.shared.controllers.note_not_active(controller, None);
                self.record_join_failure(cx.now, JoinFailure::NoController);
                delay = self.shared.controllers.retry_delay();
            }
        }
        let at = cx.now.instant + delay;
        locked(&self.state).next_heartbeat_at = at;
        if delay.is_zero() {
            return self.send_due_requests(listener, cx);
        }
        self.shared
            .deadlines
            .schedule(at, TimerEvent::Task(Task::Lifecycle), cx.out);
    }

    /// Checks the metadata image for this broker's registration. Sends a heartbeat when it first
    /// appears, and notifies the listener when the broker is first unfenced.
    pub(crate) fn check_own_registration(
        &self,
        listener: &dyn LifecycleListener,
        cx: &mut Context<'_>,
    ) {
        let image = self.shared.image.load();
        let registered = image.broker(self.shared.id).map(|broker| broker.epoch);
        let (is_own_registration, caught_up, newly_unfenced) = {
            let mut state = locked(&self.state);
            let epoch = self.shared.controllers.broker_epoch();
            let is_own_registration = epoch.is_some() && registered == epoch;
            let first = is_own_registration && !state.applied_own_registration;
            state.applied_own_registration |= is_own_registration;
            let fenced = image
                .broker(self.shared.id)
                .is_some_and(|broker| broker.fenced);
            if is_own_registration && !fenced && !state.running {
                state.running = true;
                log_unfenced();
            }
            let is_unfenced = is_own_registration && !fenced;
            let newly_unfenced = is_unfenced && !state.was_unfenced;
            state.was_unfenced |= is_unfenced;
            (is_own_registration, first, newly_unfenced)
        };
        if caught_up {
            self.replicas.mark_reassigned_logs_stray(cx);
            locked(&self.state).has_searched_logs = true;
            if let Some(registered) = registered {
                self.replicas.write_broker_epoch(registered, true);
            }
            self.heartbeat_now(listener, cx);
        }
        if is_own_registration {
            self.advance_history(&image);
        }
        if newly_unfenced {
            listener.on_started(cx);
        }
    }

    fn online_directories(&self) -> Vec<DirectoryId> {
        let offline = self.replicas.offline_directories.ids();
        let all = self.registration.directories.iter().copied();
        all.filter(|id| !offline.contains(id)).collect()
    }

    /// Sends a heartbeat now, or as soon as the one in flight completes.
    pub(crate) fn heartbeat_now(&self, listener: &dyn LifecycleListener, cx: &mut Context<'_>) {
        {
            let mut state = locked(&self.state);
            state.next_heartbeat_at = cx.now.instant;
            state.needs_another_heartbeat = state.heartbeat_in_flight;
        }
        self.send_due_requests(listener, cx);
    }

    /// Starts a controlled shutdown, in which the controller moves leaderships away before the
    /// broker stops. Stops immediately if the broker is unregistered or
    /// `controlled.shutdown.enable` is false.
    pub(crate) fn begin_shutdown(&self, listener: &dyn LifecycleListener, cx: &mut Context<'_>) {
        let registered = {
            let mut state = locked(&self.state);
            state.stopping = true;
            state.last_response_at = cx.now.instant;
            state.next_heartbeat_at = cx.now.instant;
            state.needs_another_heartbeat = state.heartbeat_in_flight;
            self.shared.controllers.broker_epoch().is_some()
        };
        if registered && self.shared.config.controlled_shutdown_enable {
            let session_deadline = cx.now.instant + self.session_timeout;
            self.shared.deadlines.schedule(
                session_deadline,
                TimerEvent::Task(Task::Lifecycle),
                cx.out,
            );
            return self.send_due_requests(listener, cx);
        }
        self.finish_shutdown(listener, cx);
    }

    /// Returns whether the controller has not responded for a full session timeout during shutdown.
    /// By then, any active controller considers the broker dead. This happens when a whole cluster
    /// shuts down and the last nodes have no quorum.
    fn session_expired_during_shutdown(&self, now: Now) -> bool {
        let state = locked(&self.state);
        state.stopping && now.instant.since(state.last_response_at) >= self.session_timeout
    }

    fn finish_shutdown(&self, listener: &dyn LifecycleListener, cx: &mut Context<'_>) {
        let first = {
            let mut state = locked(&self.state);
            state.running = false;
            !std::mem::replace(&mut state.stopped, true)
        };
        if first {
            listener.on_stopped(cx);
        }
    }

    /// Directs all further requests to the controller `active`, and sends any request that is due.
    pub(crate) fn note_active_controller(
        &self,
        listener: &dyn LifecycleListener,
        cx: &mut Context<'_>,
        active: Voter,
    ) {
        self.shared.controllers.switch_to(active);
        self.on_controller_changed(listener, cx);
    }

    /// Sends any request that is due to the controller that is now selected.
    pub(crate) fn on_controller_changed(
        &self,
        listener: &dyn LifecycleListener,
        cx: &mut Context<'_>,
    ) {
        self.metadata_log
            .switch_controller(self.shared.controllers.active().0);
        if locked(&self.state).initialized {
            self.send_due_requests(listener, cx);
        }
    }
}

fn log_fenced(lacks_metadata: bool) {
    if lacks_metadata {
        tracing::warn!(
            name: "a broker without metadata is fenced",
            "the controller fenced this broker, whose metadata fetches fail. Check its link to the \
             controller, also with large packets (MTU)"
        );
    } else {
        tracing::info!(
            "the controller fenced this broker: its partitions have other leaders until it is \
             unfenced"
        );
    }
}

fn log_unfenced() {
    tracing::info!("the controller unfenced this broker");
}

/// Returns the supported features and their version ranges, as reported to the controller and to
/// clients.
///
/// Each entry is `(name, min, max)`. Keep the tuple: [`Registration`] stores its `Debug` output on
/// disk.
pub(crate) fn controller_features() -> Vec<(&'static str, i16, i16)> {
    metadata::supported_features()
        .map(|(name, range)| (name, range.min, range.max))
        .collect()
}
