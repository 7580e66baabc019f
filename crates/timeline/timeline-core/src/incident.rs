//! Combines the events of all nodes into incidents.
//!
//! The controller knows what changed, but for a broker's request only that broker knows why. The
//! first step therefore replaces general causes with those that the brokers recorded. The second
//! merges events that have the same cause and nodes and follow each other closely.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Cause, Change, Event, EventId, Kind, LogSpan};

/// Maximum time between two events of an incident.
const PAUSE_MS_MAX: u64 = 5_000;
/// Maximum duration of an incident.
const DURATION_MS_MAX: u64 = 60_000;
/// Maximum time between a change and its explanation, including clock skew.
const EXPLANATION_DISTANCE_MS_MAX: u64 = 600_000;
/// Maximum number of replicas that leave an ISR at once and get separate incidents. Each incident
/// has a copy of the ISR, so the memory is quadratic in this number.
const SPLIT_REPLICAS_MAX: usize = 16;

/// One cause and its effects, such as a broker failure and the resulting elections.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Incident {
    /// The first event. It can start several incidents, which differ in their cause or nodes.
    pub first_event: EventId,
    pub start_ms: i64,
    pub end_ms: i64,
    pub kinds: BTreeSet<Kind>,
    pub cause: Cause,
    /// The nodes that the cause refers to.
    pub nodes: Vec<i32>,
    pub new_controller: Option<i32>,
    pub details: BTreeSet<String>,
    pub changes: Vec<Change>,
    pub omitted_partitions: usize,
}

impl Incident {
    fn accepts(&self, event: &Event) -> bool {
        // The lines of a split event repeat its kind, but have the same time.
        let is_repetition = (event.kind.changes_broker() || event.kind.changes_controller())
            && self.kinds.contains(&event.kind)
            && event.at_ms != self.end_ms;
        !is_repetition
            && event.at_ms.abs_diff(self.end_ms) <= PAUSE_MS_MAX
            && event.at_ms.abs_diff(self.start_ms) <= DURATION_MS_MAX
    }

    fn add(&mut self, event: Event) {
        self.end_ms = event.at_ms;
        self.kinds.insert(event.kind);
        if event.kind == Kind::ControllerElected {
            self.new_controller = Some(event.id.node);
        }
        if !event.detail.is_empty() {
            self.details.insert(event.detail);
        }
        self.changes.extend(event.changes);
        self.omitted_partitions += event.omitted_partitions;
    }
}

/// Groups events into incidents, oldest first.
#[must_use]
pub fn group_events(mut events: Vec<Event>) -> Vec<Incident> {
    events.extend(sequence_gaps(&events));
    events.sort_by_key(|event| (event.at_ms, event.id));
    let evidence = Evidence::collect(&events);
    let mut grouping = Grouping::default();
    for event in events.into_iter().flat_map(|it| evidence.explain(it)) {
        grouping.add(event);
    }
    grouping.incidents
}

/// The incidents so far. The other fields hold indexes into `incidents`.
#[derive(Default)]
struct Grouping {
    incidents: Vec<Incident>,
    /// The incidents that may accept more events, by nodes and cause.
    open: BTreeMap<Vec<i32>, BTreeMap<Cause, usize>>,
    /// The last incident that changed each partition.
    last_changes: BTreeMap<String, BTreeMap<i32, usize>>,
    /// The gap that lasts until a controller with a timeline is elected.
    unsupported_gap: Option<usize>,
}

impl Grouping {
    fn add(&mut self, event: Event) {
        if event.kind == Kind::ControllerElected
            && let Some(index) = self.unsupported_gap.take()
            && let Some(gap) = self.incidents.get_mut(index)
        {
            gap.end_ms = event.at_ms;
        }
        let index = self.find_incident(&event).unwrap_or_else(|| {
            self.incidents.push(Incident {
                first_event: event.id,
                start_ms: event.at_ms,
                cause: event.cause,
                nodes: event.nodes.clone(),
                ..Incident::default()
            });
            self.incidents.len() - 1
        });
        let by_cause = self.open.entry(event.nodes.clone()).or_default();
        if event.kind.changes_broker() {
            by_cause.clear();
        }
        by_cause.insert(event.cause, index);
        if event.cause == Cause::ControllerUnsupported {
            self.unsupported_gap = Some(index);
        }
        for change in &event.changes {
            let topic = self.last_changes.entry(change.topic.clone()).or_default();
            topic.extend(change.partitions.iter().map(|it| (*it, index)));
        }
        if let Some(incident) = self.incidents.get_mut(index) {
            incident.add(event);
        }
    }

    /// Returns the incident that `event` can join without reordering any partition's changes.
    fn find_incident(&self, event: &Event) -> Option<usize> {
        if event.cause == Cause::ControllerUnsupported {
            return self.unsupported_gap;
        }
        let index = *self.open.get(&event.nodes)?.get(&event.cause)?;
        let is_in_order = event.changes.iter().all(|change| {
            let topic = self.last_changes.get(&change.topic);
            let mut last = change.partitions.iter().filter_map(|it| topic?.get(it));
            last.all(|it| *it <= index)
        });
        (is_in_order && self.incidents.get(index)?.accepts(event)).then_some(index)
    }
}

/// Returns a gap for each hole in a node's sequence numbers.
fn sequence_gaps(events: &[Event]) -> Vec<Event> {
    let times: BTreeMap<EventId, i64> = events.iter().map(|it| (it.id, it.at_ms)).collect();
    let pairs = times.iter().zip(times.keys().skip(1));
    let holes = pairs
        .filter(|((id, _), next)| id.has_same_source(**next) && next.sequence - id.sequence > 1);
    let gaps = holes.map(|((id, at_ms), _)| Event {
        id: id.with_sequence(id.sequence + 1),
        ..Event::new(*at_ms, Kind::Gap, Cause::EventsLost, Vec::new())
    });
    gaps.collect()
}

/// A broker's reason for requesting the removal of a replica from the ISR.
struct Explanation {
    replica: i32,
    at_ms: i64,
    epoch: i32,
    cause: Cause,
}

/// The facts in some events that explain other events.
#[derive(Default)]
struct Evidence {
    explanations: BTreeMap<String, BTreeMap<i32, Vec<Explanation>>>,
    /// The times at which each broker detected a hung disk.
    hangs: BTreeMap<i32, Vec<i64>>,
    /// The times at which each broker registered with a new ZooKeeper session.
    new_sessions: BTreeMap<i32, Vec<i64>>,
    /// The cause of each resignation, by controller epoch.
    resignations: BTreeMap<i32, Cause>,
    described_spans: Vec<LogSpan>,
}

impl Evidence {
    fn collect(events: &[Event]) -> Self {
        let mut evidence = Self::default();
        for event in events {
            match (event.kind, event.nodes.as_slice()) {
                (Kind::Explanation, &[replica]) => evidence.add_explanations(replica, event),
                (Kind::Disk, &[broker]) if event.cause == Cause::DiskHung => {
                    evidence.hangs.entry(broker).or_default().push(event.at_ms);
                }
                (Kind::BrokerRegistered, &[broker]) if event.cause == Cause::NewSession => {
                    evidence
                        .new_sessions
                        .entry(broker)
                        .or_default()
                        .push(event.at_ms);
                    evidence.described_spans.extend(event.span);
                }
                // If the leadership was lost, the successor has the more specific cause.
                (Kind::ControllerResigned, _) if event.cause != Cause::LeadershipLost => {
                    let resignation = event.ended_epoch.map(|epoch| (epoch, event.cause));
                    evidence.resignations.extend(resignation);
                }
                (Kind::Gap, _) => {}
                _ => evidence.described_spans.extend(event.span),
            }
        }
        evidence
    }

    fn add_explanations(&mut self, replica: i32, event: &Event) {
        for change in &event.changes {
            let topic = self.explanations.entry(change.topic.clone()).or_default();
            for &partition in &change.partitions {
                topic.entry(partition).or_default().push(Explanation {
                    replica,
                    at_ms: event.at_ms,
                    epoch: change.epoch,
                    cause: event.cause,
                });
            }
        }
    }

    /// Returns the events to show for `event`, each with its most specific cause.
    fn explain(&self, mut event: Event) -> Vec<Event> {
        let is_described = |span| self.described_spans.iter().any(|it| it.overlaps(span));
        match (event.kind, event.cause) {
            (Kind::Explanation, _) => return Vec::new(),
            // The missing events arrived later.
            (Kind::Gap, _) if event.span.is_some_and(is_described) => return Vec::new(),
            // ACLs hide all of the event's topics.
            (Kind::Partitions | Kind::DataLoss, _)
            | (_, Cause::CorruptLog | Cause::IncompleteLog | Cause::LogRepaired)
                if event.changes.is_empty() =>
            {
                return Vec::new();
            }
            (Kind::ControllerElected, _) => {
                let resignation = event.ended_epoch.and_then(|it| self.resignations.get(&it));
                event.cause = resignation.copied().unwrap_or(event.cause);
            }
            (_, Cause::FenceRequested) => event.cause = self.cause_of_fence_request(&event),
            (_, Cause::LeaderRequest | Cause::DirectoryReport) => {
                return self.split_by_cause(event);
            }
            _ => {}
        }
        vec![event]
    }

    /// A broker requests fencing while a disk hangs, and until it has applied its own registration.
    fn cause_of_fence_request(&self, event: &Event) -> Cause {
        let is_near = |times: &BTreeMap<i32, Vec<i64>>, distance_ms| {
            let mut times = event.nodes.iter().filter_map(|it| times.get(it)).flatten();
            times.any(|at_ms| at_ms.abs_diff(event.at_ms) <= distance_ms)
        };
        if is_near(&self.hangs, DURATION_MS_MAX) {
            Cause::DiskHung
        } else if is_near(&self.new_sessions, PAUSE_MS_MAX) {
            Cause::NewSession
        } else {
            Cause::FenceRequested
        }
    }

    /// Splits the result of a broker's request, whose partitions may have different causes.
    fn split_by_cause(&self, mut event: Event) -> Vec<Event> {
        let mut groups: BTreeMap<(Cause, Vec<i32>), Vec<Change>> = BTreeMap::new();
        for mut change in std::mem::take(&mut event.changes) {
            let mut by_cause: BTreeMap<_, Vec<i32>> = BTreeMap::new();
            for partition in std::mem::take(&mut change.partitions) {
                for cause in self.causes_of(&event, &change, partition) {
                    by_cause.entry(cause).or_default().push(partition);
                }
            }
            for (cause, partitions) in by_cause {
                let part = Change {
                    partitions,
                    ..change.clone()
                };
                groups.entry(cause).or_default().push(part);
            }
        }
        let parts = groups.into_iter().map(|((cause, nodes), changes)| Event {
            cause,
            nodes,
            changes,
            omitted_partitions: std::mem::take(&mut event.omitted_partitions),
            ..event.clone()
        });
        parts.collect()
    }

    /// Returns the causes of one partition's change, each with the nodes that it refers to.
    fn causes_of(&self, event: &Event, change: &Change, partition: i32) -> Vec<(Cause, Vec<i32>)> {
        let (is_from_leader, left) = (event.cause == Cause::LeaderRequest, change.left_isr());
        if is_from_leader && change.is_reassignment() {
            return vec![(Cause::ReassignmentCompleted, Vec::new())];
        }
        if left.is_empty() {
            return match is_from_leader {
                true => vec![(Cause::FollowerCaughtUp, change.joined_isr())],
                false => vec![(event.cause, event.nodes.clone())],
            };
        }
        if left.len() > SPLIT_REPLICAS_MAX {
            return vec![(event.cause, left)];
        }
        let topic = self.explanations.get(&change.topic);
        let candidates = topic
            .and_then(|it| it.get(&partition))
            .into_iter()
            .flatten();
        let distance = |it: &&Explanation| it.at_ms.abs_diff(event.at_ms);
        let candidates = candidates.filter(|it| match it.cause {
            _ if distance(it) > EXPLANATION_DISTANCE_MS_MAX => false,
            Cause::FollowerLagged | Cause::FollowerStoppedFetching => {
                is_from_leader && it.epoch == change.epoch
            }
            _ => !is_from_leader,
        });
        let causes = left.into_iter().map(|replica| {
            let own = candidates.clone().filter(|it| it.replica == replica);
            let nearest = own.min_by_key(distance);
            (nearest.map_or(event.cause, |it| it.cause), vec![replica])
        });
        causes.collect()
    }
}
