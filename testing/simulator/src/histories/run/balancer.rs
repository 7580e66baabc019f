//! Injects the events that the balancer reacts to, and waits for it to converge after the faults.

use std::time::Duration;

use environment_sim::Crash;
use settings::{BalancerConfig, BalancerRequest};

use super::{Run, broker_id};
use crate::checkers::health_problems;
use crate::clients::AdminOperation;
use crate::cluster::rack;
use crate::histories::balancer::BalancerEvent;

/// The number of planning intervals without a move after which the balancer counts as idle.
const QUIET_INTERVALS: u32 = 3;

impl Run {
    /// Assigns the racks, and keeps the late node from starting.
    pub(super) fn prepare_balancer(&mut self) {
        let Some(balancer) = &self.plan.balancer else {
            return;
        };
        self.absent_nodes.extend(balancer.late_node);
        for member in 0..self.plan.nodes {
            let line = format!("broker.rack={}", rack(member % balancer.racks));
            self.cluster.configure(member, &line);
        }
    }

    /// Returns the reasons why the cluster is not healthy, ignoring the absent nodes.
    pub(super) fn formation_problems(&mut self) -> Vec<String> {
        let mut view = self.view();
        let absent: Vec<_> = self.absent_nodes.iter().map(|it| broker_id(*it)).collect();
        view.nodes.retain(|node| !absent.contains(&node.id));
        health_problems(&view)
    }

    pub(super) fn inject_balancer_event(&mut self, event: BalancerEvent) -> bool {
        let set = |key, value| {
            self.clients
                .submit(AdminOperation::SetClusterConfig { key, value });
        };
        match event {
            BalancerEvent::Drain(member) => {
                set(
                    BalancerConfig::DRAIN_BROKERS,
                    Some(broker_id(member).to_string()),
                );
            }
            BalancerEvent::CancelDrain => set(BalancerConfig::DRAIN_BROKERS, None),
            BalancerEvent::SetMode(mode) => set(BalancerConfig::MODE, Some(mode.name().into())),
            BalancerEvent::RequestBalance => {
                let request = BalancerRequest::Balance;
                set(BalancerConfig::REQUEST, Some(request.to_string()));
            }
            BalancerEvent::RequestRepair => {
                let request =
                    BalancerRequest::Repair((0..self.plan.nodes).map(broker_id).collect());
                set(BalancerConfig::REQUEST, Some(request.to_string()));
            }
            BalancerEvent::Join(member) => {
                self.absent_nodes.remove(&member);
                self.start(member);
            }
            BalancerEvent::Kill(member) => {
                self.absent_nodes.insert(member);
                self.crash(member, Crash::Process, Duration::ZERO);
            }
        }
        true
    }

    pub(super) fn check_moves(&mut self) {
        let rejections = self.clients.take_min_isr_rejections();
        let Some(mut checker) = self.balancer_checker.take() else {
            return;
        };
        let violations = checker.check(&self.view(), rejections);
        self.outcome.violations.extend(violations);
        self.balancer_checker = Some(checker);
    }

    /// Waits until the replicas of the dead nodes have been replaced, and then starts those nodes.
    pub(super) fn await_repairs(&mut self) {
        for member in self.absent_nodes.clone() {
            self.wait_until_resolved("repair", |run| {
                // A corrupt leader cannot be copied if only the dead node could repair it.
                let may_need_dead_node = run.is_other_node_corrupt(member);
                let checker = run
                    .balancer_checker
                    .as_ref()
                    .filter(|_| !may_need_dead_node);
                checker.map_or_else(Vec::new, |it| it.unrepaired_partitions(broker_id(member)))
            });
            self.absent_nodes.remove(&member);
            self.start(member);
        }
    }

    /// Waits until the balancer has met the goals of its mode and has stopped moving replicas.
    pub(super) fn await_balance(&mut self) {
        let Some(balancer) = &self.plan.balancer else {
            return;
        };
        let quiet_period = balancer.config.settle + balancer.config.interval * QUIET_INTERVALS;
        if let Some(checker) = &mut self.balancer_checker {
            checker.limit_further_moves();
        }
        self.wait_until_resolved("the balancer converges", |run| {
            let mut problems = health_problems(&run.view());
            problems.extend(run.unfinished_requests());
            let Some(checker) = &run.balancer_checker else {
                return problems;
            };
            if run.now().since(checker.last_move_at()) < quiet_period {
                problems.push("replicas are still being moved".to_owned());
            }
            let unmet_goals = checker.unmet_goals();
            // After a repair of its disk, a broker gets its share again only on request. The
            // controller rejects that request while the disk is still slow, so it is repeated.
            if problems.is_empty() && !unmet_goals.is_empty() && checker.has_moved_failed_replica()
            {
                run.increment_counter("a balance request after a disk failure");
                run.inject_balancer_event(BalancerEvent::RequestBalance);
            }
            problems.extend(unmet_goals);
            problems
        });
    }
}
