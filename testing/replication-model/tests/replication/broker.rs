//! A broker: a log, and the real state machine of its replica while the process runs.

use std::sync::Arc;
use std::time::Duration;

use controller_core::LogReport;
use log_state::LeaderEpochs;
use replica_core::{
    Acks, BrokerView, DivergingEpoch, Durability, EpochCheck, FollowerAction, FollowerFetch,
    IsrProposal, ProposalOutcome, Replica, ReplicaEffects, ReplicaOffsets, ReplicaSettings,
};
use types::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Offset};

use crate::controller::Metadata;

/// The time of all events except the periodic checks.
pub(crate) const NOW: Instant = Instant(0);
/// A time at which every follower that is behind has lagged for too long.
pub(crate) const LATER: Instant = Instant(1 << 50);

#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) struct Broker {
    pub(crate) id: BrokerId,
    /// The leader epoch of each record. With the offset, it identifies the record.
    pub(crate) log: Vec<LeaderEpoch>,
    epochs: LeaderEpochs,
    /// Whether the machine has crashed since the last registration.
    pub(crate) has_lost_data: bool,
    pub(crate) process: Option<Process>,
    /// The AlterPartition requests in the network. They outlive their process.
    pub(crate) requests: Vec<(BrokerEpoch, IsrProposal)>,
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) struct Process {
    pub(crate) epoch: BrokerEpoch,
    pub(crate) replica: Replica,
    metadata: Arc<Metadata>,
    /// The commits that have not been applied, or `None` if metadata arrives at once.
    pub(crate) late_metadata: Option<Vec<Arc<Metadata>>>,
    pub(crate) responses: Vec<(IsrProposal, ProposalOutcome)>,
}

fn settings(metadata: &Metadata) -> ReplicaSettings {
    ReplicaSettings {
        min_in_sync: metadata.min_in_sync,
        lag_max: Duration::from_secs(1),
        commit_delay_max: Duration::from_secs(1),
        durability: Durability::PageCache,
    }
}

impl Broker {
    pub(crate) fn new(id: BrokerId) -> Self {
        Self {
            id,
            log: Vec::new(),
            epochs: LeaderEpochs::new(),
            has_lost_data: false,
            process: None,
            requests: Vec::new(),
        }
    }

    pub(crate) fn replica(&self) -> Option<&Replica> {
        Some(&self.process.as_ref()?.replica)
    }

    pub(crate) fn start(&mut self, epoch: BrokerEpoch, metadata: &Arc<Metadata>) {
        let offsets = ReplicaOffsets {
            log_end: self.end(),
            ..ReplicaOffsets::default()
        };
        self.has_lost_data = false;
        self.process = Some(Process {
            epoch,
            replica: Replica::new(self.id, offsets, settings(metadata)),
            metadata: Arc::clone(metadata),
            late_metadata: None,
            responses: Vec::new(),
        });
    }

    /// Calls the replica if the process runs, and sends the proposal that results.
    pub(crate) fn update(&mut self, call: impl FnOnce(&mut Replica, &Metadata) -> ReplicaEffects) {
        if let Some(process) = &mut self.process
            && let Some(proposal) = call(&mut process.replica, &process.metadata).proposal
            && !self.requests.contains(&(process.epoch, proposal.clone()))
        {
            self.requests.push((process.epoch, proposal));
        }
    }

    pub(crate) fn apply_metadata(&mut self, metadata: Arc<Metadata>) {
        let process = self.process.as_mut().expect("a running broker");
        let mut assignment = metadata.assignment.clone();
        if !assignment.replicas.contains(&self.id) {
            assignment.leader = None;
        }
        process.metadata = metadata;
        self.update(|replica, it| replica.apply_settings(NOW, settings(it), it));
        self.update(|replica, it| replica.apply_assignment(NOW, &assignment, it));
        if let Some(leader) = self.replica().filter(|it| it.leader().is_some()) {
            let (epoch, end) = (leader.leader_epoch(), self.end());
            self.epochs.assign(epoch, end);
            self.update(|replica, _| replica.decide_recovered());
        }
    }

    /// Appends a new record. `acks=1` lets it through also while the ISR is too small.
    pub(crate) fn produce(&mut self) -> Option<()> {
        self.replica()?.decide_append(Acks::Leader).ok()?;
        self.append(self.replica()?.leader_epoch());
        Some(())
    }

    /// Fetches at most one record. Returns `None` if the leader rejects the request.
    pub(crate) fn fetch_from(&mut self, leader: &mut Self) -> Option<()> {
        let (epoch, offset) = (self.replica()?.leader_epoch(), self.end());
        leader
            .replica()
            .filter(|it| it.check_epoch(epoch) == EpochCheck::Current)?
            .leader()?;
        let diverging = self.epochs.latest().and_then(|last| {
            let end = leader.epochs.end_offset_for(last.epoch, leader.end());
            let end = end.expect("no follower is ahead of its leader's epoch");
            (end.epoch < last.epoch || end.end_offset < offset).then_some(DivergingEpoch {
                epoch: end.epoch,
                end_offset: end.end_offset,
            })
        });
        let replica = self.replica()?;
        let start = Offset::ZERO;
        match replica.decide_on_fetch_response(epoch, offset, diverging, None, start, &self.epochs)
        {
            FollowerAction::Truncate(end) => {
                self.truncate(end.0 as usize);
                self.process.as_mut()?.replica.on_truncated(start, end);
            }
            FollowerAction::Append => {
                let fetch = FollowerFetch {
                    broker: self.id,
                    broker_epoch: self.process.as_ref()?.epoch,
                    offset,
                    log_start: start,
                };
                leader
                    .update(|it, view| it.on_follower_fetch(NOW, &fetch, view).unwrap_or_default());
                if let Some(&record) = leader.log.get(self.log.len()) {
                    self.append(record);
                }
                let high_watermark = leader.replica()?.offsets().high_watermark;
                let replica = &mut self.process.as_mut()?.replica;
                replica.on_leader_watermark(high_watermark, start);
            }
            other => panic!("unexpected action {other:?}"),
        }
        Some(())
    }

    pub(crate) fn log_report(&self) -> Option<LogReport> {
        let process = self.process.as_ref()?;
        process.metadata.eligible_epoch(self.id)?;
        Some(LogReport {
            broker_epoch: process.epoch,
            leader_epoch: process.replica.leader_epoch(),
            last_epoch: self.log.last().copied().unwrap_or(LeaderEpoch::NONE),
            end_offset: self.end(),
            has_lost_files: false,
            is_old_duplicate: false,
            has_returned: false,
            is_being_copied: false,
        })
    }

    pub(crate) fn truncate(&mut self, length: usize) {
        self.log.truncate(length);
        self.epochs.truncate_from_end(self.end());
    }

    fn append(&mut self, epoch: LeaderEpoch) {
        self.epochs.assign(epoch, self.end());
        self.log.push(epoch);
        let end = self.end();
        self.update(|replica, metadata| replica.on_appended(NOW, end, metadata));
    }

    fn end(&self) -> Offset {
        Offset(self.log.len() as i64)
    }
}
