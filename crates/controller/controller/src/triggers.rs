//! Determines the causes of decisions for the timeline.

use metadata::{Image, Record};
use protocol::ApiKey;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::broker_registration::BrokerRegistrationRequest;
use timeline::{CommittedDecision, Trigger};
use timeline_core::Cause;
use types::{BrokerId, Now};

use crate::job::Job;

/// A decision that enters the timeline once it is committed.
#[derive(Debug)]
pub(crate) struct PendingEvent {
    trigger: Trigger,
    before: Image,
    /// `None` if only a prefix of the records was committed.
    pub(crate) after: Option<Image>,
}

impl PendingEvent {
    /// Returns `None` if the records change neither a broker nor an existing partition.
    pub(crate) fn new(
        job: &dyn Job,
        records: &[Record],
        before: &Image,
        after: &Image,
    ) -> Option<Self> {
        let is_relevant = |record: &Record| {
            matches!(
                record,
                Record::PartitionChange(_)
                    | Record::RegisterBroker(_)
                    | Record::BrokerRegistrationChange(_)
                    | Record::UnregisterBroker(_)
            )
        };
        records.iter().any(is_relevant).then(|| Self {
            trigger: job.trigger(before),
            before: before.clone(),
            after: Some(after.clone()),
        })
    }

    /// Completes the decision. `image` is the metadata after its commit.
    pub(crate) fn into_committed(self, now: Now, image: &Image) -> CommittedDecision {
        CommittedDecision {
            at: now.wall,
            trigger: self.trigger,
            before: self.before,
            after: self.after.unwrap_or_else(|| image.clone()),
            committed_at: image.position(),
        }
    }
}

/// Returns the trigger of a request whose cause follows from its API.
pub(crate) fn of_api(api: ApiKey) -> Trigger {
    let cause = match api {
        ApiKey::AlterPartition => Cause::LeaderRequest,
        ApiKey::ElectLeaders => Cause::OperatorElection,
        ApiKey::AlterPartitionReassignments => Cause::OperatorReassignment,
        _ => Cause::Operator,
    };
    Trigger::new(cause, &[])
}

pub(crate) fn of_registration(request: &BrokerRegistrationRequest, image: &Image) -> Trigger {
    let id = BrokerId(request.broker_id);
    // Older request versions list no directories.
    let is_missing = |it| !request.log_dirs.is_empty() && !request.log_dirs.contains(it);
    let cause = match image.broker(id) {
        None => Cause::FirstRegistration,
        Some(old) if old.incarnation_id == request.incarnation_id => Cause::NewSession,
        Some(old) if old.log_dirs.iter().any(is_missing) => Cause::DirectoryMissing,
        Some(old) if old.epoch.0 != request.previous_broker_epoch => Cause::UncleanRestart,
        Some(old) if old.is_active() => Cause::UncontrolledRestart,
        Some(_) => Cause::Restart,
    };
    Trigger::new(cause, &[id])
}

/// Returns why a heartbeat changed the metadata. The order matches `decide_heartbeat`.
pub(crate) fn of_heartbeat(request: &BrokerHeartbeatRequest, image: &Image) -> Trigger {
    let id = BrokerId(request.broker_id);
    let is_offline = |directory| request.offline_log_dirs.contains(directory);
    let cause = match image.broker(id) {
        Some(broker) if broker.log_dirs.iter().any(is_offline) => Cause::DiskFailed,
        Some(broker) if broker.fenced => Cause::BrokerReady,
        Some(broker) if broker.in_controlled_shutdown => Cause::ControlledShutdown,
        _ if request.want_shut_down => Cause::ControlledShutdown,
        _ if request.want_fence => Cause::FenceRequested,
        _ => Cause::StaleMetadata,
    };
    Trigger::new(cause, &[id])
}
