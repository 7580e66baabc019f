//! The broker state machine driven by heartbeats: unfencing, fencing and controlled shutdown.

use std::sync::Arc;

use metadata::records::BrokerRegistrationChangeRecord;
use metadata::{BrokerRegistration, Record};
use types::{BrokerEpoch, BrokerId, DirectoryId, Offset, Timestamp};

use super::directories::append_directory_failure_records;
use super::directory_age::heartbeat_record;
use super::fence::{UNFENCE, append_fence_records};
use super::{StaleBrokerEpoch, check_broker_epoch};
use crate::decision::Decision;
use crate::partitions::leadership::{
    BrokerTransition, leads_any_partition, update_affected_partitions,
};
use crate::partitions::rewind::{BranchReports, RewindRequests, branch_records, rewind_records};
use crate::policy::Cluster;

/// Value of the `in_controlled_shutdown` field in `BrokerRegistrationChangeRecord`.
const IN_CONTROLLED_SHUTDOWN: i8 = 1;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Heartbeat {
    pub broker: BrokerId,
    pub broker_epoch: BrokerEpoch,
    /// The highest metadata offset that the broker has applied.
    pub metadata_offset: Offset,
    /// Whether the broker asks to be fenced or to remain fenced.
    pub wants_fence: bool,
    pub wants_shutdown: bool,
    /// Whether all log directories have stored `broker_epoch` and `wants_shutdown`.
    pub has_stored_run: bool,
    /// The [progress](metadata::Run::progress) that the online ones have stored.
    pub run_progress: Option<i32>,
    pub rewound_logs: RewindRequests,
    pub branches: BranchReports,
    /// The broker's failed log directories.
    pub offline_log_dirs: Vec<DirectoryId>,
    /// Log directories that accept no new replicas, or `None` if the request version lacks the
    /// field.
    pub cordoned_log_dirs: Option<Vec<DirectoryId>>,
}

/// Liveness information that the active controller tracks outside the metadata log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Liveness {
    /// Whether the broker has a session with the store and is not known to be dead.
    pub may_unfence: bool,
    /// End offset of the records that moved the broker's leaderships, or `None` if this controller
    /// does not know it.
    pub shutdown_offset: Option<Offset>,
    /// The lowest metadata offset reported by any active broker, or [`Offset::MAX`] if there is
    /// none.
    pub lowest_active_offset: Offset,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BrokerState {
    /// Registered, but not serving clients.
    Fenced,
    /// Serving clients.
    Unfenced,
    /// Transferring its leaderships before shutdown.
    ControlledShutdown,
    /// Allowed to shut down.
    ShutdownNow,
}

/// The broker's state transition, from which the heartbeat response is built.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HeartbeatOutcome {
    /// The state before the heartbeat.
    pub before: BrokerState,
    /// The state once the decision is committed.
    pub state: BrokerState,
    /// Whether the broker has applied its own registration record.
    pub is_caught_up: bool,
}

impl HeartbeatOutcome {
    #[must_use]
    pub fn is_fenced(&self) -> bool {
        matches!(self.state, BrokerState::Fenced | BrokerState::ShutdownNow)
    }

    #[must_use]
    pub fn should_shut_down(&self) -> bool {
        self.state == BrokerState::ShutdownNow
    }
}

/// Handles a broker heartbeat. Fails if the broker epoch is stale.
pub fn decide_heartbeat(
    cluster: Cluster<'_>,
    heartbeat: &Heartbeat,
    liveness: Liveness,
    now: Timestamp,
) -> Result<Decision<HeartbeatOutcome>, StaleBrokerEpoch> {
    let broker = check_broker_epoch(cluster.image, heartbeat.broker, heartbeat.broker_epoch)?;
    let is_caught_up = heartbeat.metadata_offset >= broker.registered_at;
    let before = broker_state(broker);
    let mut records = Vec::new();
    // Handle a new directory failure on its own, because it moves leaderships and so affects
    // fencing and shutdown. Any such state change is decided on the next heartbeat.
    append_directory_failure_records(cluster, broker, &heartbeat.offline_log_dirs, &mut records);
    // A rewind must precede the elections too.
    if records.is_empty() {
        records = rewind_records(cluster.image, broker.id, &heartbeat.rewound_logs, now);
    }
    if !records.is_empty() {
        let outcome = HeartbeatOutcome {
            before,
            state: before,
            is_caught_up,
        };
        return Ok(Decision::splittable(records, outcome));
    }
    let state = next_state(cluster, broker, heartbeat, liveness, is_caught_up);
    match (before, state) {
        (BrokerState::Unfenced, BrokerState::Fenced | BrokerState::ShutdownNow)
        | (BrokerState::ControlledShutdown, BrokerState::ShutdownNow) => {
            append_fence_records(cluster, &[broker.id], &mut records);
        }
        (_, BrokerState::Unfenced) if before != state => {
            assert!(
                is_caught_up && liveness.may_unfence && !broker.in_controlled_shutdown,
                "broker {} is not ready to be unfenced",
                broker.id
            );
            append_unfence_records(cluster, broker, &mut records)
        }
        (_, BrokerState::ControlledShutdown) if before != state => {
            records.push(registration_change(broker, |change| {
                change.in_controlled_shutdown = IN_CONTROLLED_SHUTDOWN
            }));
            update_affected_partitions(
                cluster,
                BrokerTransition::Offline(&[broker.id]),
                &mut records,
            );
        }
        _ => {}
    }
    // A partition can change only once in a decision. The leader repeats its reports.
    if records.is_empty() {
        records = branch_records(cluster.image, broker.id, &heartbeat.branches);
    }
    records.extend(heartbeat_record(cluster.image, broker, heartbeat));
    if let Some(cordoned) = &heartbeat.cordoned_log_dirs
        && broker.cordoned_log_dirs.as_ref() != Some(cordoned)
    {
        records.push(registration_change(broker, |change| {
            change.cordoned_log_dirs = Some(cordoned.clone())
        }));
    }
    Ok(Decision::splittable(
        records,
        HeartbeatOutcome {
            before,
            state,
            is_caught_up,
        },
    ))
}

fn broker_state(broker: &BrokerRegistration) -> BrokerState {
    match (broker.fenced, broker.in_controlled_shutdown) {
        (true, _) => BrokerState::Fenced,
        (false, true) => BrokerState::ControlledShutdown,
        (false, false) => BrokerState::Unfenced,
    }
}

fn next_state(
    cluster: Cluster<'_>,
    broker: &BrokerRegistration,
    heartbeat: &Heartbeat,
    liveness: Liveness,
    is_caught_up: bool,
) -> BrokerState {
    match broker_state(broker) {
        BrokerState::Fenced if heartbeat.wants_shutdown => BrokerState::ShutdownNow,
        // A broker that has started to shut down must register again before it is unfenced.
        BrokerState::Fenced if broker.in_controlled_shutdown => BrokerState::Fenced,
        BrokerState::Fenced if !heartbeat.wants_fence && is_caught_up && liveness.may_unfence => {
            BrokerState::Unfenced
        }
        BrokerState::Fenced => BrokerState::Fenced,
        BrokerState::Unfenced if heartbeat.wants_fence && heartbeat.wants_shutdown => {
            BrokerState::ShutdownNow
        }
        BrokerState::Unfenced if heartbeat.wants_fence => BrokerState::Fenced,
        BrokerState::Unfenced
            if heartbeat.wants_shutdown && leads_any_partition(cluster, broker.id) =>
        {
            BrokerState::ControlledShutdown
        }
        BrokerState::Unfenced if heartbeat.wants_shutdown => BrokerState::ShutdownNow,
        BrokerState::Unfenced => BrokerState::Unfenced,
        BrokerState::ControlledShutdown | BrokerState::ShutdownNow => {
            // Wait until all active brokers have seen the new leaders, or they would keep sending
            // requests to this broker.
            let is_propagated = liveness
                .shutdown_offset
                .is_some_and(|offset| offset <= liveness.lowest_active_offset);
            if is_propagated && !leads_any_partition(cluster, broker.id) {
                BrokerState::ShutdownNow
            } else {
                BrokerState::ControlledShutdown
            }
        }
    }
}

/// Appends the records that unfence the broker and elect it for leaderless partitions.
fn append_unfence_records(
    cluster: Cluster<'_>,
    broker: &Arc<BrokerRegistration>,
    records: &mut Vec<Record>,
) {
    records.push(registration_change(broker, |change| {
        change.fenced = UNFENCE
    }));
    update_affected_partitions(cluster, BrokerTransition::Unfenced(broker.id), records);
}

pub(super) fn registration_change(
    broker: &BrokerRegistration,
    update: impl FnOnce(&mut BrokerRegistrationChangeRecord),
) -> Record {
    let mut change = BrokerRegistrationChangeRecord {
        broker_id: broker.id.0,
        broker_epoch: broker.epoch.0,
        ..BrokerRegistrationChangeRecord::default()
    };
    update(&mut change);
    change.into()
}
