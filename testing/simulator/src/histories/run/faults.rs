//! Injects and reverts transient faults.
//!
//! A fault is skipped if it could lose more data than the plan's durability model tolerates. The
//! functions that inject faults return whether they did, so that only effective faults are counted.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::{Crash, DiskDelay, DiskFault, DiskOperation};
use metadata::internal_topics::{CONSUMER_OFFSETS, SHARE_GROUP_STATE};
use types::{BrokerId, PartitionIndex};

use super::network::Direction;
use super::{Action, DataLoss, Run, Shutdown};
use crate::clients::{AdminOperation, TABLE_TOPIC};
use crate::histories::fault::{Fault, Target, TransientDiskFault};
use crate::histories::plan::Durability;
use crate::histories::share_and_streams::QUEUE_TOPIC;
use crate::histories::tiering::FORKED_TOPIC;

/// Time allowed for a graceful shutdown, after which the node is killed.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(20);
/// An upper bound on the simulated duration of a history.
const HISTORY_DURATION_MAX: Duration = Duration::from_secs(300);
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

impl Run {
    pub(super) fn perform_action(&mut self, action: Action) {
        match action {
            Action::InjectPlanned(number) => {
                let fault = self.plan.faults[number].1.clone();
                self.inject_fault(&fault);
            }
            Action::Inject(fault) => self.inject_fault(&fault),
            Action::Start(member) => self.start(member),
            Action::RestoreLinks(links) => {
                for (from, to) in links {
                    self.cluster.simulation.heal_one_way(from, to);
                }
            }
            Action::RestoreNetwork => self.restore_network(),
            Action::RestoreZookeeper => self.restore_zookeeper(),
            Action::EndStoreFaults => self.update_store_faults(self.now()),
            Action::RestoreSpeed(member) => {
                let process = self.cluster.process(member);
                self.cluster
                    .simulation
                    .set_slowness(process, Duration::ZERO);
            }
            Action::ClearDiskFaults(member) => {
                let process = self.cluster.process(member);
                self.cluster.simulation.disk(process).clear_faults();
            }
            Action::DeleteTopic(topic) => {
                self.clients.submit(AdminOperation::DeleteTopic { topic })
            }
            Action::ContinueRollingRestart(member) => {
                if member < self.plan.nodes {
                    let is_in_sync = self.is_fully_in_sync();
                    if is_in_sync {
                        self.restart_and_continue_roll(member);
                    } else {
                        self.schedule(
                            Duration::from_millis(500),
                            Action::ContinueRollingRestart(member),
                        );
                    }
                }
            }
            Action::RecreateTopic => self.recreate_topic(),
            Action::CopyDisks => {
                for member in 0..self.plan.nodes {
                    let process = self.cluster.process(member);
                    let copy = self.cluster.simulation.disk(process).copy();
                    self.disk_copies.insert(member, copy);
                }
            }
        }
    }

    /// Returns whether all replicas are in sync and all brokers are active.
    pub(super) fn is_fully_in_sync(&self) -> bool {
        let view = self.view();
        let Some(image) = view.newest_image() else {
            return false;
        };
        let in_service = view.nodes.iter().all(|node| image.is_active(node.id));
        let mut partitions = image
            .topics()
            .iter()
            .flat_map(|topic| topic.partitions.iter());
        in_service && partitions.all(|(_, it)| it.in_sync.len() >= it.replicas.len())
    }

    pub(super) fn resolve_target(&mut self, target: Target) -> usize {
        let view = self.view();
        let image = view.newest_image();
        let (name, index) = match target {
            Target::TableLeader(index) | Target::TableFollower(index) => (TABLE_TOPIC, index),
            Target::Coordinator(index) => (CONSUMER_OFFSETS, index),
            Target::QueueLeader(index) => (QUEUE_TOPIC, index),
            Target::ShareCoordinator(index) => (SHARE_GROUP_STATE, index),
            Target::ForkedLeader | Target::ForkedFollower => (FORKED_TOPIC, 0),
            _ => (self.plan.topics[0].name.as_str(), 0),
        };
        let topic = image.and_then(|image| image.topic(name));
        let partition = topic.and_then(|topic| topic.partition(PartitionIndex(index)));
        let broker = match target {
            Target::Node(member) => return member,
            Target::Leader
            | Target::TableLeader(_)
            | Target::Coordinator(_)
            | Target::QueueLeader(_)
            | Target::ForkedLeader
            | Target::ShareCoordinator(_) => partition.map(|it| it.leader),
            Target::Follower | Target::TableFollower(_) | Target::ForkedFollower => partition
                .and_then(|it| {
                    let follows = |id: &&BrokerId| **id != it.leader;
                    it.in_sync.iter().find(follows).copied()
                }),
            Target::Behind => partition.and_then(|it| {
                let lags = |id: &&BrokerId| !it.in_sync.contains(*id);
                it.replicas.iter().find(lags).copied()
            }),
            Target::Eligible => partition.and_then(|it| it.eligible_leaders.first().copied()),
            Target::Controller => self.find_controller(true),
            Target::Standby => self.find_controller(false),
        };
        let member = broker.and_then(|id| usize::try_from(id.0 - 1).ok());
        let any = usize::try_from(self.random.below(self.plan.nodes as u64)).unwrap_or(0);
        member
            .filter(|member| *member < self.plan.nodes)
            .unwrap_or(any)
    }

    /// Returns a running controller whose active state matches `is_active`.
    fn find_controller(&self, is_active: bool) -> Option<BrokerId> {
        let member = (0..self.plan.nodes).find(|member| {
            let controller = self.cluster.controller(*member);
            controller.is_some_and(|it| it.is_active() == is_active)
        })?;
        BrokerId(i32::try_from(member).ok()? + 1).into()
    }

    fn inject_fault(&mut self, fault: &Fault) {
        self.note(format!("fault: {fault:?}"));
        if self.try_inject(fault) {
            self.increment_counter(fault.class());
        } else if matches!(fault, Fault::Retried(_)) {
            self.schedule(RETRY_INTERVAL, Action::Inject(fault.clone()));
        } else {
            self.increment_counter("a fault is skipped");
        }
    }

    fn try_inject(&mut self, fault: &Fault) -> bool {
        match fault {
            Fault::Retried(fault) => self.try_inject(fault),
            Fault::Crash(target, crash, down) => {
                let member = self.resolve_target(*target);
                self.crash(member, *crash, *down)
            }
            Fault::AllCrash(crash, down) => self.crash_all(*crash, *down),
            Fault::Stop(target, down) => {
                let member = self.resolve_target(*target);
                self.stop(member, *down)
            }
            Fault::RollingRestart => self.restart_and_continue_roll(0),
            Fault::Pause(target, time) => {
                let member = self.resolve_target(*target);
                let process = self.cluster.process(member);
                self.cluster.simulation.pause(process, *time);
                true
            }
            Fault::Slow(target, slowness, time) => {
                let member = self.resolve_target(*target);
                let process = self.cluster.process(member);
                self.cluster.simulation.set_slowness(process, *slowness);
                self.schedule(*time, Action::RestoreSpeed(member));
                true
            }
            Fault::Isolate(target, time) => self.isolate(*target, *time, Direction::Both),
            Fault::Deaf(target, time) => self.isolate(*target, *time, Direction::Inbound),
            Fault::Mute(target, time) => self.isolate(*target, *time, Direction::Outbound),
            Fault::CutPair(one, other, time) => self.partition_pair(*one, *other, *time),
            Fault::CutFollower(time) => {
                let (one, other) = (
                    self.resolve_target(Target::Leader),
                    self.resolve_target(Target::Follower),
                );
                self.partition_pair(one, other, *time)
            }
            Fault::CutFollowers(time) => self.partition_followers(*time),
            Fault::Unheard(target, time) => self.cut_link_to_controller(*target, *time),
            Fault::LateProposals => self.cluster.simulation.repeat_requests() > 0,
            Fault::StaleExpansion => self.delay_expansion(),
            Fault::Bridge(time) => self.partition_with_bridge(*time),
            Fault::Reset(target) => {
                let member = self.resolve_target(*target);
                self.reset_connections(member)
            }
            Fault::BadNetwork(time) => {
                self.degrade_network(*time);
                true
            }
            Fault::Disk(target, disk_fault) => {
                let member = self.resolve_target(*target);
                self.inject_transient_disk_fault(member, *disk_fault)
            }
            Fault::IsolatedCorruption(target, fault, time) => {
                let member = self.resolve_target(*target);
                self.inject_corruption(member, *fault)
                    && self.isolate(Target::Node(member), *time, Direction::Both)
            }
            Fault::Ensemble(disk_fault) => self.inject_zookeeper_fault(*disk_fault),
            Fault::Deposed => self.cluster.depose_controller(),
            Fault::ClockStep(..) | Fault::Drift(..) => self.inject_clock_fault(fault),
            Fault::Balancer(event) => self.inject_balancer_event(*event),
            Fault::Directory(member, event) => self.inject_directory_event(*member, *event),
            Fault::StopCheck(member) => self.check_stop(*member),
            Fault::Store(target, fault, time) => self.inject_store_fault(*target, *fault, *time),
            change => self.submit_admin_change(change),
        }
    }

    /// Drops the traffic from `target` to the active controller, but not in the other direction.
    fn cut_link_to_controller(&mut self, target: Target, time: Duration) -> bool {
        let (from, to) = (
            self.resolve_target(target),
            self.resolve_target(Target::Controller),
        );
        let link = (self.cluster.process(from), self.cluster.process(to));
        self.partition_links(vec![link], time);
        from != to
    }

    /// Returns whether any node crashed.
    fn crash_all(&mut self, crash: Crash, down: Duration) -> bool {
        let crashes: Vec<bool> = (0..self.plan.nodes)
            .map(|member| self.crash(member, crash, down))
            .collect();
        crashes.contains(&true)
    }

    fn inject_clock_fault(&mut self, fault: &Fault) -> bool {
        let (Fault::ClockStep(target, amount) | Fault::Drift(target, amount)) = fault else {
            return false;
        };
        let member = self.resolve_target(*target);
        let process = self.cluster.process(member);
        let amount_ahead = u64::try_from(*amount).unwrap_or(0);
        let ahead = if matches!(fault, Fault::Drift(..)) {
            self.cluster.simulation.set_drift(process, *amount);
            HISTORY_DURATION_MAX / 1_000_000 * u32::try_from(amount_ahead).unwrap_or(0)
        } else {
            self.cluster.simulation.set_wall_error_ms(process, *amount);
            Duration::from_millis(amount_ahead)
        };
        self.max_clock_skew = self.max_clock_skew.max(ahead);
        true
    }

    /// Returns whether a node may lose its disk now. This is not allowed while another node is
    /// recovering from data loss.
    pub(super) fn may_lose_disk(&mut self, member: usize) -> bool {
        if self.plan.durability == Durability::ProcessesOnly {
            return false;
        }
        self.clear_recovered_losses();
        self.data_losses.keys().all(|lost| *lost == member)
            && !self.is_other_node_corrupt(member)
            && self.are_other_voters_caught_up(member)
            && (self.data_losses.contains_key(&member) || self.is_fully_in_sync())
    }

    /// Returns whether every voter except `member` has all committed metadata. Only then may the
    /// disk of `member` be restored from an old copy, which silently drops metadata records that
    /// `member` had acknowledged.
    fn are_other_voters_caught_up(&self, member: usize) -> bool {
        if self.plan.zookeeper.is_some() || self.plan.memory_store_faults.is_some() {
            return true;
        }
        let voters = 0..self.plan.controllers;
        let position_of = |voter| self.cluster.controller(voter).map(|it| it.position());
        let Some(newest) = voters.clone().filter_map(position_of).max() else {
            return false;
        };
        let mut others = voters.filter(|voter| *voter != member);
        others.all(|voter| position_of(voter) == Some(newest))
    }

    /// Returns whether a machine can lose its unflushed data now without losing committed records.
    ///
    /// Each of its partitions needs another intact ISR or ELR member. The controller must also know
    /// of all earlier data losses; otherwise two replicas that lost data could satisfy the minimum
    /// ISR on their own.
    fn may_lose_unflushed(&mut self, member: usize) -> bool {
        // Skip disks that lost pages in a failed flush: later flushes report success although that
        // data was never written.
        let process = self.cluster.process(member);
        let has_lost_pages = self.cluster.simulation.disk(process).has_lost_pages();
        if self.plan.durability == Durability::ProcessesOnly || has_lost_pages {
            return false;
        }
        self.clear_recovered_losses();
        if self.plan.allows_unclean_election {
            return true;
        }
        let unreported = |(index, loss): (&usize, &DataLoss)| *index != member && !loss.is_reported;
        if self.data_losses.iter().any(unreported) {
            return false;
        }
        let view = self.view();
        let id = view.nodes[member].id;
        // The ISR and ELR must come from an up-to-date image.
        let image = view.active_image();
        let Some(image) = image.filter(|image| Some(image.position()) >= self.traced_position)
        else {
            return false;
        };
        let mut partitions = image
            .topics()
            .iter()
            .flat_map(|topic| topic.partitions.iter());
        partitions.all(|(_, it)| {
            let is_complete = |holder: &BrokerId| {
                let index = usize::try_from(holder.0 - 1).unwrap_or(usize::MAX);
                index != member && !self.data_losses.contains_key(&index) && self.is_intact(index)
            };
            let mut holders = it.in_sync.iter().chain(&it.eligible_leaders);
            !holders.clone().any(|holder| *holder == id) || holders.any(is_complete)
        })
    }

    /// Clears the data losses once they have been reported and all replicas are in sync again.
    pub(super) fn clear_recovered_losses(&mut self) {
        if !self.data_losses.is_empty() && self.is_fully_in_sync() && self.are_losses_reported() {
            self.data_losses.clear();
        }
    }

    /// Returns whether every node that lost data has registered again since the loss.
    fn are_losses_reported(&self) -> bool {
        self.data_losses.values().all(|loss| loss.is_reported)
    }

    pub(super) fn record_data_loss(&mut self, member: usize) {
        let incarnation = self.cluster.broker(member).map(|it| it.incarnation());
        let is_reported = false;
        self.data_losses.insert(
            member,
            DataLoss {
                incarnation,
                is_reported,
            },
        );
    }

    /// Returns whether it is unsafe to fill this node's disk, because the controller could wrongly
    /// conclude that the node lost data while another node really has.
    ///
    /// An unregistered broker with a full disk cannot save its registration request, which looks
    /// like a data loss. If all replicas appear to have lost data, the controller elects the last
    /// known leader (KIP-966), which may lose records.
    fn would_appear_to_lose_data(&self, member: usize) -> bool {
        let broker = self.cluster.broker(member);
        !self.data_losses.is_empty() && broker.is_none_or(|broker| !broker.is_registered())
    }

    /// Returns whether the plan allows a node to lose its page cache now, and if so records the
    /// loss.
    pub(super) fn try_record_page_cache_loss(&mut self, member: usize) -> bool {
        // Committed records are already flushed, unless there was an unclean election. But do not
        // crash a node with a corrupt marker, which recovery could truncate as a torn write.
        if self.plan.durability == Durability::Flushed && !self.plan.allows_unclean_election {
            return self.plan.table.is_none() || !self.is_corrupt(member);
        }
        let is_allowed = self.may_lose_unflushed(member);
        if is_allowed {
            self.record_data_loss(member);
        }
        is_allowed
    }

    pub(super) fn crash(&mut self, member: usize, crash: Crash, down: Duration) -> bool {
        let is_running = self
            .cluster
            .simulation
            .is_running(self.cluster.process(member));
        if crash == Crash::Process && !is_running {
            return false;
        }
        if crash == Crash::Machine && !self.try_record_page_cache_loss(member) {
            return false;
        }
        self.shutdowns.remove(&member);
        self.cluster.crash(member, crash);
        self.schedule(down, Action::Start(member));
        true
    }

    /// Shuts a node down gracefully and restarts it after `down`.
    pub(super) fn stop(&mut self, member: usize, down: Duration) -> bool {
        self.begin_shutdown(member, down, false)
    }

    /// Restarts a node, and then continues the rolling restart with the next one.
    fn restart_and_continue_roll(&mut self, member: usize) -> bool {
        self.begin_shutdown(member, Duration::from_millis(100), true)
    }

    fn begin_shutdown(&mut self, member: usize, down: Duration, is_rolling: bool) -> bool {
        let process = self.cluster.process(member);
        if !self.cluster.simulation.is_running(process) || self.shutdowns.contains_key(&member) {
            if is_rolling {
                self.schedule(
                    Duration::from_secs(1),
                    Action::ContinueRollingRestart(member + 1),
                );
            }
            return false;
        }
        let component = self.cluster.component_count(member) - 1;
        self.cluster.simulation.stop(process, component);
        let stopping = Shutdown {
            component,
            since: self.now(),
            downtime: down,
            is_rolling,
        };
        self.shutdowns.insert(member, stopping);
        true
    }

    pub(super) fn advance_shutdowns(&mut self) {
        for (member, stopping) in self.shutdowns.clone() {
            let process = self.cluster.process(member);
            let is_late = self.now().since(stopping.since) > SHUTDOWN_TIMEOUT;
            if self
                .cluster
                .simulation
                .has_stopped(process, stopping.component)
                || is_late
            {
                if stopping.component > 0 && !is_late {
                    let component = stopping.component - 1;
                    self.cluster.simulation.stop(process, component);
                    self.shutdowns.insert(
                        member,
                        Shutdown {
                            component,
                            ..stopping
                        },
                    );
                    continue;
                }
                if is_late {
                    self.increment_counter("a stop that takes too long");
                }
                self.shutdowns.remove(&member);
                self.cluster.crash(member, Crash::Process);
                self.schedule(stopping.downtime, Action::Start(member));
                if stopping.is_rolling {
                    let next = stopping.downtime + Duration::from_secs(1);
                    self.schedule(next, Action::ContinueRollingRestart(member + 1));
                }
            }
        }
    }

    fn inject_transient_disk_fault(
        &mut self,
        member: usize,
        disk_fault: TransientDiskFault,
    ) -> bool {
        let process = self.cluster.process(member);
        match disk_fault {
            TransientDiskFault::Slow(time) => {
                let (operation, flush) = (Duration::from_millis(2), Duration::from_millis(300));
                self.slow_down_disk(member, DiskDelay { operation, flush }, time)
            }
            TransientDiskFault::KeepsNoPace(time) => {
                // The flush delay exceeds `replica.lag.time.max.ms` in every plan.
                let (operation, flush) = (Duration::ZERO, Duration::from_secs(12));
                self.slow_down_disk(member, DiskDelay { operation, flush }, time)
            }
            // An unregistered broker may run out of space and exit right after it registers.
            TransientDiskFault::Full(_) if self.would_appear_to_lose_data(member) => false,
            TransientDiskFault::Full(time) => {
                self.cluster.simulation.set_disk_space(process, 2_000);
                self.schedule(time, Action::ClearDiskFaults(member));
                true
            }
            TransientDiskFault::Remounted(down) => self.remount(member, down),
            TransientDiskFault::LostIndexes(down) => self.lose_indexes(member, down),
            TransientDiskFault::CorruptMarker(down) => self.corrupt_marker(member, down),
            TransientDiskFault::Fails(operation) => self.fail_disk(member, operation),
            TransientDiskFault::BitFlip
            | TransientDiskFault::Misdirected
            | TransientDiskFault::LostWrite => self.inject_corruption(member, disk_fault),
            TransientDiskFault::Gone(time) | TransientDiskFault::Stale(time) => {
                if !self.may_lose_disk(member) {
                    return false;
                }
                self.record_data_loss(member);
                self.shutdowns.remove(&member);
                self.cluster.crash(member, Crash::Machine);
                match (disk_fault, self.disk_copies.get(&member)) {
                    (TransientDiskFault::Stale(_), Some(copy)) => {
                        self.cluster.simulation.restore_disk(process, copy);
                    }
                    _ => self.cluster.simulation.lose_disk(process),
                }
                self.schedule(time, Action::Start(member));
                true
            }
        }
    }

    fn slow_down_disk(&mut self, member: usize, delay: DiskDelay, time: Duration) -> bool {
        let process = self.cluster.process(member);
        self.cluster.simulation.set_disk_delay(process, delay);
        self.schedule(time, Action::ClearDiskFaults(member));
        true
    }

    fn fail_disk(&mut self, member: usize, operation: DiskOperation) -> bool {
        if !self.may_lose_disk(member) {
            return false;
        }
        self.record_data_loss(member);
        let process = self.cluster.process(member);
        let topic = &self.plan.topics[0].name;
        let fault = DiskFault {
            operation,
            path_contains: format!("/{topic}-"),
            error: std::io::ErrorKind::Other,
            times: 1,
        };
        self.cluster.simulation.inject(process, fault);
        true
    }

    /// Submits an administrative change. Returns false for any other fault.
    fn submit_admin_change(&mut self, fault: &Fault) -> bool {
        let topic: Arc<str> = self.plan.topics[0].name.as_str().into();
        match fault {
            Fault::Reassign => {
                if let Some(checker) = &mut self.balancer_checker {
                    checker.expect_manual_moves(&topic);
                }
                let count = self.plan.nodes as u64;
                let first = self.random.below(count);
                let replicas = (0..3).map(|n| (first + n) % count + 1);
                let replicas = replicas.map(|id| i32::try_from(id).unwrap_or(1)).collect();
                self.clients.submit(AdminOperation::Reassign {
                    partition: (topic, 0),
                    replicas: Some(replicas),
                });
            }
            Fault::CancelReassignment => self.clients.submit(AdminOperation::Reassign {
                partition: (topic, 0),
                replicas: None,
            }),
            Fault::ElectPreferred => self.clients.submit(AdminOperation::ElectPreferredLeaders),
            Fault::MinInSync(minimum) => self.clients.submit(AdminOperation::SetTopicConfig {
                topic,
                key: "min.insync.replicas".into(),
                value: minimum.to_string(),
            }),
            Fault::ShortTopic(time) => {
                let topic: Arc<str> = format!("short{}", self.next_action_id).into();
                self.clients.submit(AdminOperation::CreateTopic {
                    topic: topic.clone(),
                    partitions: 2,
                    replication_factor: 3,
                    configs: Vec::new(),
                });
                self.schedule(*time, Action::DeleteTopic(topic));
            }
            Fault::Grow => self.clients.submit(AdminOperation::CreatePartitions {
                partitions: self.plan.topics[0].partitions + 1,
                topic,
            }),
            Fault::DeleteRecords(percent) => self.clients.delete_records((topic, 0), *percent),
            Fault::Permission(is_granted) => self.set_permission(*is_granted),
            Fault::SubscribedTopic(change) => self.change_subscribed_topic(*change),
            _ => return false,
        }
        true
    }
}
