//! The broker's life with its controller: fetch metadata, register, send signs of life, stop in order.
//!
//! STARTING until the metadata that it has applied contains its own registration; then it asks to be unfenced; RUNNING once
//! the controller says so. Nothing here waits for a timer that an event could replace: an applied registration causes the
//! next heartbeat at once.

mod identity;
mod obstacle;
mod registration;
pub(crate) mod startup_deadline;

use std::time::Duration;

use environment::{CallError, Output};
use metadata::Endpoint;
use partition_log::{LogDirectory, Restart};
use protocol::ErrorCode;
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::controllers::Voter;
use replicas::runtime::deadlines::{Due, Task};
use replicas::runtime::sync::Mutex;
use settings::BrokerConfig;
use types::{BrokerEpoch, BrokerId, ControllerEpoch, DirectoryId, IncarnationId, Instant, Now};

use self::obstacle::Obstacles;
use self::registration::Run;
use super::metadata_log::{self, MetadataFetcher};
use crate::background;
use crate::broker::Broker;
use crate::startup_gate::{self, StartupGate};

pub(crate) use self::obstacle::{Obstacle, note_obstacle};

/// Heartbeats while the broker waits to be let in.
const HEARTBEAT_WHILE_STARTING: Duration = Duration::from_millis(10);

/// Where the broker stands with its controller. Its lock comes before that of [`replicas::runtime::controllers::Controllers`].
#[derive(Debug)]
pub(crate) struct Lifecycle {
    pub(crate) gate: StartupGate,
    pub(crate) metadata_log: MetadataFetcher,
    run: Run,
    endpoints: Vec<Endpoint>,
    directories: Vec<DirectoryId>,
    previous_epoch: BrokerEpoch,
    heartbeat_interval: Duration,
    session_timeout: Duration,
    /// How long the first registration may take before the process gives up.
    first_registration_within: Duration,
    /// How long a failed directory may stay unknown to the controller.
    directory_failure_reported_within: Duration,
    rack: Option<String>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    begun: bool,
    /// Whether it is written down what is asked for.
    asked: bool,
    registering: bool,
    register_at: Instant,
    /// When the process gives up; never, once it was registered.
    give_up_at: Instant,
    /// What keeps this broker out of the cluster.
    obstacles: Obstacles,
    /// How many failed directories the heartbeat under way names, and how many the controller knows of.
    directories_named: usize,
    directories_reported: usize,
    heartbeat_under_way: bool,
    heartbeat_at: Instant,
    heartbeat_again: bool,
    /// When the controller last answered a heartbeat, or the broker was asked to stop.
    answered_at: Instant,
    applied_own_registration: bool,
    /// Whether the applied metadata ever had this broker as one that serves.
    let_in: bool,
    running: bool,
    stopping: bool,
    stopped: bool,
}

impl Lifecycle {
    pub(crate) fn new(
        config: &BrokerConfig,
        fresh: IncarnationId,
        endpoints: Vec<Endpoint>,
        directories: &[LogDirectory],
    ) -> Self {
        // One directory that was not left in order makes the whole broker's word about its past worthless.
        let epochs = directories
            .iter()
            .map(|directory| match directory.restart() {
                Restart::Clean { broker_epoch } | Restart::Warm { broker_epoch } => broker_epoch,
                Restart::New | Restart::Unclean => BrokerEpoch::NONE,
            });
        let previous_epoch = epochs.min().unwrap_or(BrokerEpoch::NONE);
        let written = directories.iter().map(LogDirectory::controller_epoch);
        let controller_epoch = written.max().unwrap_or(ControllerEpoch::NONE);
        let state = State {
            begun: false,
            asked: false,
            registering: false,
            register_at: Instant(0),
            give_up_at: Instant::NEVER,
            obstacles: Obstacles::default(),
            directories_named: 0,
            directories_reported: 0,
            heartbeat_under_way: false,
            heartbeat_at: Instant(0),
            heartbeat_again: false,
            answered_at: Instant(0),
            applied_own_registration: false,
            let_in: false,
            running: false,
            stopping: false,
            stopped: false,
        };
        Self {
            gate: StartupGate::default(),
            metadata_log: MetadataFetcher::of(controller_epoch),
            run: Run::of(fresh, config, &endpoints, directories),
            endpoints,
            directories: directories.iter().map(LogDirectory::id).collect(),
            previous_epoch,
            heartbeat_interval: config.heartbeat_interval,
            session_timeout: config.session_timeout,
            first_registration_within: config.initial_registration_timeout,
            directory_failure_reported_within: config.log.directory_failure_timeout,
            rack: config.rack.clone(),
            state: Mutex::new(state),
        }
    }

    /// The registration is open again, from `at` on.
    pub(crate) fn register_no_earlier(&self, at: Instant) {
        let mut state = locked(&self.state);
        state.registering = false;
        state.register_at = at;
    }

    /// Whether the process was asked to end.
    pub(crate) fn is_stopping(&self) -> bool {
        locked(&self.state).stopping
    }

    /// Whether the logs are closed: nothing is acted on any more.
    pub(crate) fn has_stopped(&self) -> bool {
        locked(&self.state).stopped
    }

    /// Names this run of the process, or with it those before that have asked for the same registration in vain.
    pub(crate) fn incarnation(&self) -> IncarnationId {
        self.run.incarnation
    }
}

/// Begins the broker's life with its first tick.
pub(crate) fn begin_once(broker: &Broker, cx: &mut Context<'_>) {
    let give_up_at = cx.now.instant + broker.lifecycle.first_registration_within;
    {
        let mut state = locked(&broker.lifecycle.state);
        if std::mem::replace(&mut state.begun, true) {
            return;
        }
        state.give_up_at = give_up_at;
    }
    broker
        .shared
        .deadlines
        .enter(give_up_at, Due::Task(Task::Lifecycle), cx.out);
    broker.replicas.enter_regular_tasks(cx);
    advance(broker, cx);
}

/// Sends what is due: a registration, a heartbeat, the next fetch of metadata.
pub(crate) fn advance(broker: &Broker, cx: &mut Context<'_>) {
    if locked(&broker.lifecycle.state).stopped {
        return;
    }
    if is_forgotten_while_stopping(broker, cx.now) {
        tracing::warn!(
            "no controller has answered within broker.session.timeout.ms: stopping without transferring leadership"
        );
        return finish_stop(broker, cx);
    }
    if let Some(why) = startup_deadline::fatal_timeout(broker, cx.now) {
        return cx.out.push(Output::Exit(why));
    }
    let known = broker.shared.cluster_id().is_some();
    if known {
        metadata_log::fetch_if_idle(broker, cx);
    }
    let (register, heartbeat) = {
        let mut state = locked(&broker.lifecycle.state);
        let is_registered = broker.shared.controllers.broker_epoch().is_some();
        let register = !is_registered && !state.registering && cx.now.instant >= state.register_at;
        let is_due = cx.now.instant >= state.heartbeat_at;
        let heartbeat = is_registered && !state.heartbeat_under_way && is_due;
        state.registering |= register;
        state.heartbeat_under_way |= heartbeat;
        (register, heartbeat)
    };
    if register && known {
        registration::register(broker, cx);
    } else if register {
        identity::ask_cluster_id(broker, cx);
    }
    if heartbeat {
        send_heartbeat(broker, cx);
    }
}

fn send_heartbeat(broker: &Broker, cx: &mut Context<'_>) {
    let life = &broker.lifecycle;
    let offline_log_dirs = broker.replicas.offline.ids();
    let image = broker.shared.image.load();
    // Only an active broker can be elected, and the others send heartbeats in quick succession.
    let (log_ends, has_more_reports) = match image.is_active(broker.shared.id) {
        true => broker.replicas.log_reports.next_batch(&image),
        false => (Vec::new(), false),
    };
    let unreachable = broker.replicas.leader_probes.unreachable();
    let metadata_stalled = life.metadata_log.is_stalled();
    let yields_to_elr =
        !metadata_stalled && broker.replicas.elr_ages.are_all_recent(cx.now.instant);
    let request = {
        let mut state = locked(&life.state);
        state.heartbeat_again |= has_more_reports;
        state.directories_named = offline_log_dirs.len();
        let epoch = broker.shared.controllers.broker_epoch();
        BrokerHeartbeatRequest {
            broker_id: broker.shared.id.0,
            broker_epoch: epoch.unwrap_or(BrokerEpoch::NONE).0,
            current_metadata_offset: broker.shared.image.load().position().offset.0,
            want_fence: !state.applied_own_registration || broker.replicas.hung_disks.is_hung(),
            want_shut_down: state.stopping,
            offline_log_dirs,
            log_ends,
            unreachable_brokers: unreachable.iter().map(|id| id.0).collect(),
            heartbeat_interval_ms: i32::try_from(life.heartbeat_interval.as_millis())
                .unwrap_or(i32::MAX),
            metadata_stalled,
            yields_to_elr,
            ..BrokerHeartbeatRequest::default()
        }
    };
    let to = broker.shared.controllers.short_request();
    let controller = to.node;
    broker
        .calls
        .ask(cx, to, request, move |broker, cx, answer| {
            on_heartbeat_answered(broker, cx, controller, answer);
        });
}

fn on_heartbeat_answered(
    broker: &Broker,
    cx: &mut Context<'_>,
    controller: BrokerId,
    answer: Result<BrokerHeartbeatResponse, CallError>,
) {
    let error = match &answer {
        Ok(response) => ErrorCode::from_code(response.error_code),
        Err(_) => Some(ErrorCode::NetworkException),
    };
    let mut next = Duration::ZERO;
    let mut shut_down = false;
    let lacks_metadata = broker.lifecycle.metadata_log.is_stalled();
    {
        let mut state = locked(&broker.lifecycle.state);
        state.heartbeat_under_way = false;
        if let (Some(ErrorCode::None), Ok(response)) = (error, &answer) {
            state.answered_at = cx.now.instant;
            broker.shared.controllers.note_active();
            if !response.is_fenced {
                let isolation = &broker.replicas.leader_isolation;
                isolation.note_heartbeat(cx.now.instant);
            }
            state.obstacles.end();
            state.directories_reported = state.directories_named;
            if state.running == response.is_fenced {
                log_fencing(response.is_fenced, lacks_metadata);
            }
            state.running = !response.is_fenced;
            shut_down = state.stopping && response.should_shut_down;
            let is_impaired =
                state.let_in && (lacks_metadata || broker.replicas.hung_disks.is_hung());
            let waits = (!state.running && !is_impaired) || state.stopping;
            next = if waits {
                HEARTBEAT_WHILE_STARTING
            } else {
                broker.lifecycle.heartbeat_interval
            };
            if std::mem::take(&mut state.heartbeat_again) {
                next = Duration::ZERO;
            }
        }
    }
    match error {
        Some(ErrorCode::None) if shut_down => return finish_stop(broker, cx),
        Some(ErrorCode::None) => {}
        Some(ErrorCode::StaleBrokerEpoch | ErrorCode::BrokerIdNotRegistered) => {
            locked(&broker.lifecycle.state).applied_own_registration = false;
            return registration::retry_registration(broker, cx, broker.shared.controllers.pause());
        }
        _ => {
            broker.shared.controllers.not_active(controller, None);
            obstacle::note_obstacle(broker, cx.now, Obstacle::NoController);
            next = broker.shared.controllers.pause();
        }
    }
    let at = cx.now.instant + next;
    locked(&broker.lifecycle.state).heartbeat_at = at;
    if next.is_zero() {
        return advance(broker, cx);
    }
    broker
        .shared
        .deadlines
        .enter(at, Due::Task(Task::Lifecycle), cx.out);
}

/// Looks whether the applied metadata contains this registration; when it does for the first time, a heartbeat says so
/// at once.
pub(crate) fn note_applied(broker: &Broker, cx: &mut Context<'_>) {
    let image = broker.shared.image.load();
    let registered = image.broker(broker.shared.id).map(|known| known.epoch);
    let (caught_up, let_in) = {
        let mut state = locked(&broker.lifecycle.state);
        let epoch = broker.shared.controllers.broker_epoch();
        let own = epoch.is_some() && registered == epoch;
        let first = own && !state.applied_own_registration;
        state.applied_own_registration |= own;
        let fenced = image
            .broker(broker.shared.id)
            .is_some_and(|known| known.fenced);
        if own && !fenced && !state.running {
            state.running = true;
            log_fencing(false, false);
        }
        if first {
            state.heartbeat_at = cx.now.instant;
            state.heartbeat_again = state.heartbeat_under_way;
        }
        let serves = own && !fenced;
        let let_in = serves && !state.let_in;
        state.let_in |= serves;
        (first, let_in)
    };
    if caught_up {
        broker.replicas.mark_reassigned_logs_stray(cx.now);
        if let Some(registered) = registered {
            broker.replicas.write_broker_epoch(registered);
        }
        advance(broker, cx);
    }
    if let_in {
        startup_gate::admit(broker, cx);
    }
}

fn online_directories(broker: &Broker) -> Vec<DirectoryId> {
    let offline = broker.replicas.offline.ids();
    let all = broker.lifecycle.directories.iter().copied();
    all.filter(|id| !offline.contains(id)).collect()
}

/// The controller must know something at once.
pub(crate) fn heartbeat_now(broker: &Broker, cx: &mut Context<'_>) {
    {
        let mut state = locked(&broker.lifecycle.state);
        state.heartbeat_at = cx.now.instant;
        state.heartbeat_again = state.heartbeat_under_way;
    }
    advance(broker, cx);
}

/// Asks the controller to take the leaderships away, unless `controlled.shutdown.enable` is off; ends the process when it
/// has.
pub(crate) fn begin_stop(broker: &Broker, cx: &mut Context<'_>) {
    let registered = {
        let mut state = locked(&broker.lifecycle.state);
        state.stopping = true;
        state.answered_at = cx.now.instant;
        state.heartbeat_at = cx.now.instant;
        state.heartbeat_again = state.heartbeat_under_way;
        broker.shared.controllers.broker_epoch().is_some()
    };
    if registered && broker.shared.config.controlled_shutdown_enable {
        let forgotten_at = cx.now.instant + broker.lifecycle.session_timeout;
        broker
            .shared
            .deadlines
            .enter(forgotten_at, Due::Task(Task::Lifecycle), cx.out);
        return advance(broker, cx);
    }
    finish_stop(broker, cx);
}

/// Whether the broker is to stop and no controller has answered for a whole session: whichever there is takes it for gone.
/// The last of several that stop together finds no majority of controllers.
fn is_forgotten_while_stopping(broker: &Broker, now: Now) -> bool {
    let state = locked(&broker.lifecycle.state);
    state.stopping && now.instant.since(state.answered_at) >= broker.lifecycle.session_timeout
}

fn finish_stop(broker: &Broker, cx: &mut Context<'_>) {
    let first = {
        let mut state = locked(&broker.lifecycle.state);
        state.running = false;
        !std::mem::replace(&mut state.stopped, true)
    };
    if first {
        // A metadata update that is in progress may still open logs and start fetches.
        background::run(broker, cx, |broker, cx| {
            broker.replicas.fetcher.stop();
            broker.replicas.close_logs(cx);
            cx.out.push(Output::Stopped);
        });
    }
}

impl Broker {
    /// This node's own controller has found out which one is active. This broker sends its requests there at once.
    pub fn note_active_controller(&self, now: Now, active: Voter, out: &mut Vec<Output>) {
        self.shared.controllers.turn_to(active);
        self.lifecycle
            .metadata_log
            .turn_to(self.shared.controllers.active().0);
        if locked(&self.lifecycle.state).begun {
            let mut cx = Context::new(now, out);
            advance(self, &mut cx);
            self.carry_out(&mut cx);
        }
    }
}

/// Logs that the controller has fenced this broker, or ended that.
fn log_fencing(is_fenced: bool, lacks_metadata: bool) {
    if is_fenced && lacks_metadata {
        tracing::warn!(
            name: "a broker without metadata is fenced",
            "the controller fenced this broker, whose metadata fetches fail. Check its link to the controller, also with \
             large packets (MTU)"
        );
    } else if is_fenced {
        tracing::info!(
            "the controller fenced this broker: its partitions have other leaders until it is unfenced"
        );
    } else {
        tracing::info!("the controller unfenced this broker");
    }
}

/// The features that this build can serve, with their ranges: what it registers and tells clients.
pub(crate) fn controller_features() -> Vec<(&'static str, i16, i16)> {
    metadata::supported_features()
        .map(|(name, range)| (name, range.min, range.max))
        .collect()
}
