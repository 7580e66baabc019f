//! Runs the check behind `/can-stop`, and verifies its result.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::{Crash, NodeSpec};
use node::StopChecker;

use super::{Run, broker_id};
use crate::checkers::partitions_blocked_by_stop;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Time after which a stop check must have ended.
const TIMEOUT: Duration = Duration::from_secs(5);

impl Run {
    /// Runs a stop check to its end. Other actions wait, so no node starts or stops meanwhile.
    pub(super) fn check_stop(&mut self, member: usize) -> bool {
        let Some(broker) = self.cluster.broker(member).cloned() else {
            return false;
        };
        let (id, image_before) = (broker_id(member), broker.image());
        let controller = self.cluster.controller(member).cloned();
        let checker = Arc::new(StopChecker::new(id, Some(broker.clone()), controller));
        let number = checker.request();
        let node = NodeSpec {
            name: "can-stop",
            node: checker.clone(),
            initial_outputs: Vec::new(),
            listeners: Vec::new(),
        };
        let process = self.cluster.start_with_credentials_of(member, node);
        let deadline = self.now() + TIMEOUT;
        while checker.result(number).is_none() && self.now() < deadline && !self.has_violations() {
            self.advance_until(self.now() + POLL_INTERVAL);
            self.check_invariants();
        }
        self.cluster.simulation.crash(process, Crash::Process);
        match checker.result(number).as_deref() {
            Some(Ok(assessment)) if assessment.partitions.is_empty() => {
                self.increment_counter("a stop check finds no partition at risk");
                let violations =
                    partitions_blocked_by_stop(&self.view(), id, &broker, &image_before);
                self.outcome.violations.extend(violations);
            }
            None if !self.has_violations() => {
                self.report_violation(format!("the stop check of broker {id} does not end"));
            }
            _ => {}
        }
        true
    }
}
