//! The timeline agrees with the committed metadata, and its causes with the injected faults.

use std::collections::{BTreeMap, BTreeSet};

use metadata::{Delta, Image, PartitionRegistration};
use timeline_core::{Cause, Change, Event, Kind, LogSpan, PartitionState};
use types::{BrokerId, IncarnationId, PartitionIndex};

/// The cluster at the moment when a metadata position was first seen.
#[derive(Debug)]
pub(crate) struct TimelineObservation {
    pub(crate) image: Image,
    pub(crate) running: BTreeSet<IncarnationId>,
    /// The broker process that shares its journal with the controller that committed the image.
    pub(crate) recorder: Option<IncarnationId>,
}

#[derive(Debug, Default)]
pub(crate) struct TimelineChecker {
    observations: BTreeMap<(i32, i64), TimelineObservation>,
    running: BTreeSet<IncarnationId>,
    /// The broker processes that were told to shut down.
    pub(crate) stopped: BTreeSet<IncarnationId>,
    /// Whether the network can refuse connections to a running process.
    pub(crate) has_false_refusals: bool,
    /// Whether an active controller can fail to learn the outcome of its commit.
    pub(crate) has_unknown_outcomes: bool,
}

fn isr_of(partition: &PartitionRegistration) -> BTreeSet<i32> {
    partition.in_sync.iter().map(|id| id.0).collect()
}

/// Returns whether `image` has a partition of the change at `epoch`, but not in `state`.
fn contradicts(image: &Image, change: &Change, epoch: i32, state: &PartitionState) -> bool {
    let topic = image.topic(&change.topic);
    let partitions = change.partitions.iter();
    let partitions = partitions.filter_map(|index| topic?.partition(PartitionIndex(*index)));
    partitions
        .filter(|it| it.partition_epoch.0 == epoch)
        .any(|it| {
            it.leader != state.leader.map_or(BrokerId::NONE, BrokerId)
                || !isr_of(it).iter().eq(&state.isr)
                || !it.replicas.iter().map(|id| &id.0).eq(&state.replicas)
        })
}

impl TimelineChecker {
    pub(crate) fn observe(&mut self, observation: TimelineObservation) {
        let position = observation.image.position();
        let key = (position.epoch.0, position.offset.0);
        self.observations.entry(key).or_insert(observation);
    }

    /// Checks the events that all brokers have at the end of a history.
    pub(crate) fn violations(&self, events: &[Event]) -> Vec<String> {
        let decisions = events.iter().filter(|it| it.kind != Kind::Gap);
        let wrong = decisions.filter_map(|event| {
            let problem = self.check_event(event, event.span?)?;
            Some(format!("{problem}: {event:?}"))
        });
        wrong.collect()
    }

    fn check_event(&self, event: &Event, span: LogSpan) -> Option<&'static str> {
        let after = self.observations.get(&span.through)?;
        let before = self.observations.get(&span.after);
        let is_wrong = |it: &Change| {
            contradicts(&after.image, it, it.epoch + 1, &it.after)
                || before.is_some_and(|before| contradicts(&before.image, it, it.epoch, &it.before))
        };
        if event.changes.iter().any(is_wrong) {
            return Some("timeline agrees with the metadata");
        }
        let process = before?
            .image
            .broker(BrokerId(*event.nodes.first()?))?
            .incarnation_id;
        let is_true = match event.cause {
            Cause::ControlledShutdown => self.stopped.contains(&process),
            Cause::ConnectionRefused if self.has_false_refusals => true,
            Cause::ConnectionRefused
            | Cause::Restart
            | Cause::UncleanRestart
            | Cause::UncontrolledRestart
            | Cause::DirectoryMissing => {
                !after.running.contains(&process) || self.stopped.contains(&process)
            }
            _ => true,
        };
        (!is_true).then_some("timeline causes agree with the faults")
    }

    /// Forgets the recorders that have ended. A process that repeats a registration has the
    /// incarnation ID of its predecessor, but not its unwritten events.
    pub(crate) fn set_running(&mut self, running: &BTreeSet<IncarnationId>) {
        if self.running != *running {
            self.running.clone_from(running);
            for observation in self.observations.values_mut() {
                observation.recorder.take_if(|it| !running.contains(it));
            }
        }
    }

    /// Returns the committed changes that have no event, although their recorder is still running.
    pub(crate) fn missing_events(
        &self,
        events: &[Event],
        running: &BTreeSet<IncarnationId>,
    ) -> Vec<String> {
        let mut missing = Vec::new();
        let pairs = self
            .observations
            .iter()
            .zip(self.observations.iter().skip(1));
        for ((from, before), (to, after)) in pairs {
            if from.0 != to.0 || !after.recorder.is_some_and(|it| running.contains(&it)) {
                continue;
            }
            let overlaps = |span: LogSpan| span.after < *to && *from < span.through;
            let events = Vec::from_iter(events.iter().filter(|it| it.span.is_some_and(overlaps)));
            if !(self.has_unknown_outcomes && events.iter().any(|it| it.kind == Kind::Gap)) {
                let names = unrecorded(&Delta::between(&before.image, &after.image), &events);
                missing.extend(
                    names
                        .iter()
                        .map(|it| format!("no event for {it} at {to:?}")),
                );
            }
        }
        missing
    }
}

/// Returns the brokers and partitions that `delta` changes and `events` do not mention.
fn unrecorded(delta: &Delta, events: &[&Event]) -> Vec<String> {
    let mut names = Vec::new();
    for (id, change) in &delta.brokers {
        let [old, new] = [&change.before, &change.after].map(|it| it.as_ref().map(|it| it.fenced));
        let is_recorded = |it: &&Event| it.kind.changes_broker() && it.nodes.contains(&id.0);
        if old != new && !events.iter().any(is_recorded) {
            names.push(format!("broker {id}"));
        }
    }
    let roles = |it: &PartitionRegistration| (it.leader, isr_of(it), it.replicas.clone());
    for topic in delta.topics.values() {
        for (index, change) in &topic.partitions {
            let mut recorded = events.iter().flat_map(|it| &it.changes);
            if change
                .before
                .as_ref()
                .is_some_and(|it| roles(it) != roles(&change.after))
                && !recorded
                    .any(|it| it.topic == topic.name.as_str() && it.partitions.contains(&index.0))
            {
                names.push(format!("{}-{index}", topic.name));
            }
        }
    }
    names
}
