//! The state of the cluster, the events that change it, and its invariants.

use std::collections::BTreeSet;
use std::sync::Arc;

use replica_core::{BrokerView, Replica};
use types::{BrokerId, LeaderEpoch};

use crate::broker::{Broker, LATER, NOW};
use crate::controller::Controller;

/// The number of events of each kind that may still happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Budget {
    pub(crate) records: u8,
    /// Crashes that lose nothing, a tail or the whole log.
    pub(crate) crashes: u8,
    /// Crashes of all machines at once, in which one loses its disk.
    pub(crate) power_failures: u8,
    /// Sessions of running brokers that expire.
    pub(crate) false_timeouts: u8,
    /// Removals of lagging followers from the ISR.
    pub(crate) shrinks: u8,
    /// Brokers whose metadata can be late by any number of commits.
    pub(crate) late_brokers: u8,
    pub(crate) minimum_changes: u8,
    pub(crate) reassignments: u8,
}

/// An event. The first field is a broker, unless it has a name.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Action {
    Fetch(usize),
    DeliverRequest(usize, usize),
    DeliverResponse(usize, usize),
    DeliverMetadata(usize),
    CheckIsr(usize),
    Fence(usize),
    FenceAllStopped,
    Unfence(usize),
    Start(usize),
    CompareLogs,
    Produce(usize),
    Shrink(usize),
    KillProcess(usize),
    CrashMachine { broker: usize, records_kept: usize },
    FailPower { lost_disk: usize },
    ExpireSession(usize),
    DelayMetadata(usize),
    SetMinimum { minimum: usize },
    Reassign,
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) struct State {
    controller: Controller,
    brokers: Vec<Arc<Broker>>,
    budget: Budget,
    /// The offsets and epochs of the records that a leader's high watermark has passed.
    committed: BTreeSet<(usize, LeaderEpoch)>,
}

impl State {
    pub(crate) fn new(controller: Controller, budget: Budget) -> Self {
        let metadata = &controller.metadata;
        let brokers = (0..).zip(&metadata.brokers).map(|(id, (epoch, _))| {
            let mut broker = Broker::new(BrokerId(id));
            broker.start(*epoch, metadata);
            Arc::new(broker)
        });
        let mut state = Self {
            brokers: brokers.collect(),
            controller,
            budget,
            committed: BTreeSet::new(),
        };
        state.publish_metadata();
        state
    }

    /// Returns the events with which the cluster makes progress.
    pub(crate) fn protocol_actions(&self) -> Vec<Action> {
        let mut actions = Vec::new();
        for (index, broker) in self.brokers.iter().enumerate() {
            let is_active = self.is_active(broker);
            actions.extend((0..broker.requests.len()).map(|it| Action::DeliverRequest(index, it)));
            let Some(process) = &broker.process else {
                actions.push(Action::Start(index));
                actions.extend(is_active.then_some(Action::Fence(index)));
                continue;
            };
            let responses = 0..process.responses.len();
            actions.extend(responses.map(|it| Action::DeliverResponse(index, it)));
            let late = process.late_metadata.as_ref().filter(|it| !it.is_empty());
            actions.extend(late.map(|_| Action::DeliverMetadata(index)));
            actions.extend(process.replica.follower().map(|_| Action::Fetch(index)));
            actions.extend(process.replica.leader().map(|_| Action::CheckIsr(index)));
            actions.extend((!is_active).then_some(Action::Unfence(index)));
        }
        if self.stopped_unfenced_brokers().len() > 1 {
            actions.push(Action::FenceAllStopped);
        }
        if !self.controller.partition().has_leader() {
            actions.push(Action::CompareLogs);
        }
        actions
    }

    /// Returns the events that use up the budget.
    pub(crate) fn budgeted_actions(&self) -> Vec<Action> {
        let mut actions = vec![Action::Reassign];
        let minimums = (1..=3).filter(|it| *it != self.controller.metadata.min_in_sync);
        actions.extend(minimums.map(|minimum| Action::SetMinimum { minimum }));
        for (index, broker) in self.brokers.iter().enumerate() {
            let Some(process) = &broker.process else {
                continue;
            };
            if process.replica.leader().is_some() {
                actions.extend([Action::Produce(index), Action::Shrink(index)]);
            }
            let is_current = process.late_metadata.is_none();
            actions.extend(is_current.then_some(Action::DelayMetadata(index)));
            actions.extend(
                self.is_active(broker)
                    .then_some(Action::ExpireSession(index)),
            );
            actions.push(Action::KillProcess(index));
            actions.push(Action::FailPower { lost_disk: index });
            actions.extend(
                (0..=broker.log.len()).map(|records_kept| Action::CrashMachine {
                    broker: index,
                    records_kept,
                }),
            );
        }
        actions.retain(|action| self.budget.after(*action).is_some());
        actions
    }

    /// Returns the state after `action`, or `None` if it changes nothing.
    pub(crate) fn after(&self, action: Action) -> Option<Self> {
        let mut next = self.clone();
        next.apply(action)?;
        next.record_commits();
        next.publish_metadata();
        let budget = self.budget.after(action)?;
        (next != *self).then_some(Self { budget, ..next })
    }

    /// Returns whether every replica that leads, or can be elected cleanly, has all committed
    /// records. The controller learns of a loss before such a replica can serve again.
    pub(crate) fn are_candidates_complete(&self) -> bool {
        let partition = self.controller.partition();
        let mut candidates = partition.in_sync.iter().chain(&partition.eligible_leaders);
        partition.has_no_complete_replica()
            || candidates.all(|id| {
                let broker = &self.brokers[id.0 as usize];
                broker.has_lost_data || self.committed.iter().all(|it| has_record(broker, it))
            })
    }

    /// Returns whether all replicas are in sync, with equal logs that are committed to the end.
    pub(crate) fn is_fully_replicated(&self) -> bool {
        let partition = self.controller.partition();
        partition.has_leader()
            && !partition.is_reassigning()
            && partition.replicas.iter().all(|id| {
                let broker = &self.brokers[id.0 as usize];
                let offsets = broker.replica().map(Replica::offsets);
                partition.in_sync.contains(id)
                    && broker.log == self.brokers[partition.leader.0 as usize].log
                    && offsets.is_some_and(|it| it.high_watermark == it.log_end)
            })
    }

    pub(crate) fn has_survived_all_faults(&self) -> bool {
        self.budget == Budget::default() && !self.committed.is_empty() && self.is_fully_replicated()
    }

    fn apply(&mut self, action: Action) -> Option<()> {
        match action {
            Action::Fetch(index) => {
                let leader = self.brokers[index].replica()?.follower()?.leader();
                let both = self.brokers.get_disjoint_mut([index, leader.0 as usize]);
                let [follower, leader] = both.expect("two brokers").map(Arc::make_mut);
                follower.fetch_from(leader)?;
            }
            Action::DeliverRequest(index, request) => self.deliver_request(index, request),
            Action::DeliverResponse(index, response) => {
                let broker = self.broker(index);
                let (proposal, outcome) = broker.process.as_mut()?.responses.remove(response);
                broker.update(|it, view| it.on_proposal_outcome(NOW, &proposal, outcome, view));
            }
            Action::DeliverMetadata(index) => {
                let broker = self.broker(index);
                let metadata = broker.process.as_mut()?.late_metadata.as_mut()?.remove(0);
                broker.apply_metadata(metadata);
            }
            Action::CheckIsr(index) => {
                let broker = self.broker(index);
                broker.update(|replica, metadata| replica.decide_join(LATER, metadata));
                broker.update(|replica, _| replica.decide_elr_refresh());
            }
            Action::Fence(index) | Action::ExpireSession(index) => {
                self.controller.fence(&[self.brokers[index].id]);
            }
            Action::FenceAllStopped => self.controller.fence(&self.stopped_unfenced_brokers()),
            Action::Unfence(index) => self.controller.unfence(self.brokers[index].id),
            Action::Start(index) => {
                let broker = Arc::make_mut(&mut self.brokers[index]);
                let epoch = self.controller.register(broker.id, broker.has_lost_data);
                broker.start(epoch, &self.controller.metadata);
                self.controller.unfence(broker.id);
            }
            Action::CompareLogs => self.compare_logs(),
            Action::Produce(index) => self.broker(index).produce()?,
            Action::Shrink(index) => self.broker(index).update(|it, _| it.decide_shrink(LATER)),
            Action::KillProcess(index) => self.broker(index).process = None,
            Action::CrashMachine {
                broker,
                records_kept,
            } => {
                let broker = self.broker(broker);
                (broker.process, broker.has_lost_data) = (None, true);
                broker.truncate(records_kept);
            }
            Action::FailPower { lost_disk } => {
                for broker in self.brokers.iter_mut().map(Arc::make_mut) {
                    (broker.process, broker.has_lost_data) = (None, true);
                }
                self.broker(lost_disk).truncate(0);
            }
            Action::DelayMetadata(index) => {
                self.broker(index).process.as_mut()?.late_metadata = Some(Vec::new());
            }
            Action::SetMinimum { minimum } => self.controller.set_minimum(minimum),
            Action::Reassign => self.controller.reassign(),
        }
        Some(())
    }

    fn deliver_request(&mut self, index: usize, request: usize) {
        let broker = Arc::make_mut(&mut self.brokers[index]);
        let (epoch, proposal) = broker.requests.remove(request);
        let outcome = self.controller.alter_partition(broker.id, epoch, &proposal);
        if let (Some(outcome), Some(process)) = (outcome, &mut broker.process) {
            process.responses.push((proposal, outcome));
        }
    }

    /// The winner must have every committed record that any replica still has.
    fn compare_logs(&mut self) {
        let reports = self
            .brokers
            .iter()
            .filter_map(|it| Some((it.id, it.log_report()?)));
        self.controller.compare_logs(reports.collect());
        let partition = self.controller.partition();
        if partition.has_leader() {
            self.committed.retain(|record| {
                let mut replicas = partition.replicas.iter();
                replicas.any(|id| has_record(&self.brokers[id.0 as usize], record))
            });
        }
    }

    fn publish_metadata(&mut self) {
        for metadata in std::mem::take(&mut self.controller.unpublished) {
            let running = self.brokers.iter_mut().filter(|it| it.process.is_some());
            for broker in running.map(Arc::make_mut) {
                match broker
                    .process
                    .as_mut()
                    .and_then(|it| it.late_metadata.as_mut())
                {
                    Some(late) => late.push(Arc::clone(&metadata)),
                    None => broker.apply_metadata(Arc::clone(&metadata)),
                }
            }
            self.record_commits();
        }
    }

    fn record_commits(&mut self) {
        for broker in &self.brokers {
            if let Some(leader) = broker.replica().filter(|it| it.leader().is_some()) {
                let records = &broker.log[..leader.offsets().high_watermark.0 as usize];
                self.committed.extend(records.iter().copied().enumerate());
            }
        }
    }

    fn stopped_unfenced_brokers(&self) -> Vec<BrokerId> {
        let stopped = self.brokers.iter().filter(|it| it.process.is_none());
        stopped
            .filter(|it| self.is_active(it))
            .map(|it| it.id)
            .collect()
    }

    fn is_active(&self, broker: &Broker) -> bool {
        self.controller.metadata.eligible_epoch(broker.id).is_some()
    }

    fn broker(&mut self, index: usize) -> &mut Broker {
        Arc::make_mut(&mut self.brokers[index])
    }
}

impl Budget {
    /// Returns `None` if the budget does not allow `action`.
    fn after(mut self, action: Action) -> Option<Self> {
        let count = match action {
            Action::Produce(_) => &mut self.records,
            Action::Shrink(_) => &mut self.shrinks,
            Action::KillProcess(_) | Action::CrashMachine { .. } => &mut self.crashes,
            Action::FailPower { .. } => &mut self.power_failures,
            Action::ExpireSession(_) => &mut self.false_timeouts,
            Action::DelayMetadata(_) => &mut self.late_brokers,
            Action::SetMinimum { .. } => &mut self.minimum_changes,
            Action::Reassign => &mut self.reassignments,
            _ => return Some(self),
        };
        *count = count.checked_sub(1)?;
        Some(self)
    }
}

fn has_record(broker: &Broker, (offset, epoch): &(usize, LeaderEpoch)) -> bool {
    broker.log.get(*offset) == Some(epoch)
}
