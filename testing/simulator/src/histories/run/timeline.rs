//! Feeds the timeline checker, and checks that events reach every broker and survive a restart.

use std::collections::BTreeSet;
use std::path::Path;

use environment_sim::Crash;
use timeline_core::{Event, EventId, Journal, Line};
use types::IncarnationId;

use super::Run;
use crate::checkers::TimelineObservation;
use crate::histories::Fault;
use crate::log_dirs;

impl Run {
    fn incarnation_of(&self, member: usize) -> Option<IncarnationId> {
        let is_running = self
            .cluster
            .simulation
            .is_running(self.cluster.process(member));
        self.cluster
            .broker(member)
            .filter(|_| is_running)
            .map(|it| it.incarnation())
    }

    fn running_brokers(&self) -> BTreeSet<IncarnationId> {
        (0..self.plan.nodes)
            .filter_map(|it| self.incarnation_of(it))
            .collect()
    }

    pub(super) fn observe_timeline(&mut self) {
        let stopping = Vec::from_iter(
            self.shutdowns
                .keys()
                .filter_map(|it| self.incarnation_of(*it)),
        );
        self.timeline_checker.stopped.extend(stopping);
        let running = self.running_brokers();
        self.timeline_checker.set_running(&running);
        let Some(image) = self.newest_image() else {
            return;
        };
        let position = image.position();
        let active = (0..self.plan.nodes).find(|member| {
            self.cluster.controller(*member).is_some_and(|it| {
                it.is_active() && it.position() == position && it.leader().0 == position.epoch
            })
        });
        // With the in-memory store, a controller does not share the journal of its broker.
        let active = active.filter(|_| self.plan.memory_store_faults.is_none());
        let observation = TimelineObservation {
            image,
            running,
            recorder: active.and_then(|it| self.incarnation_of(it)),
        };
        self.timeline_checker.observe(observation);
    }

    fn events_of(&self, member: usize) -> Vec<Event> {
        let broker = self.cluster.broker(member);
        broker
            .map(|it| it.timeline().with_journal(Journal::events))
            .unwrap_or_default()
    }

    fn stored_event_ids(&self, member: usize) -> BTreeSet<EventId> {
        let disk = self.cluster.simulation.disk(self.cluster.process(member));
        let ids = |content: &[u8]| Vec::from_iter(Line::decode_file(content).map(|it| it.id()));
        let paths = log_dirs::BOTH.map(|it| Path::new(it).join(".highwater-timeline"));
        paths
            .iter()
            .filter_map(|path| disk.inspect(path, ids))
            .flatten()
            .collect()
    }

    /// Runs last, because it restarts a node.
    pub(super) fn check_timeline(&mut self) {
        let members =
            Vec::from_iter((0..self.plan.nodes).filter(|it| self.incarnation_of(*it).is_some()));
        let Some(&first) = members.first() else {
            return;
        };
        let mut faults = self.plan.faults.iter();
        self.timeline_checker.has_false_refusals = self.plan.network.refuse_per_million > 0
            || faults.any(|(_, fault)| matches!(fault, Fault::BadNetwork(_)));
        self.timeline_checker.has_unknown_outcomes = self.plan.zookeeper.is_some();
        let all = members.iter().flat_map(|it| self.events_of(*it));
        let all: BTreeSet<EventId> = all.map(|it| it.id).collect();
        self.wait_until_resolved("timeline reaches every disk", |run| {
            let lacking = members
                .iter()
                .filter(|it| !all.is_subset(&run.stored_event_ids(**it)));
            lacking
                .map(|it| format!("n{} lacks events", it + 1))
                .collect()
        });
        self.wait_until_resolved("timeline is complete", |run| {
            run.timeline_checker
                .missing_events(&run.events_of(first), &run.running_brokers())
        });
        let violations = self.timeline_checker.violations(&self.events_of(first));
        self.outcome.violations.extend(violations);
        if self.has_violations() {
            return;
        }
        self.cluster.crash(first, Crash::Process);
        let started = self.cluster.start(first);
        if !all.is_subset(&self.events_of(first).iter().map(|it| it.id).collect()) {
            let node = first + 1;
            self.report_violation(format!("timeline survives restarts: n{node}, {started:?}"));
        }
    }
}
